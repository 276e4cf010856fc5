#!/usr/bin/env python3
"""./dev demo as its visitors use it: the tour with its JSON, and Ctrl-C that leaves nothing behind."""
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import procs
from tour_reasons import UNKNOWN, maintenance_reason, primary_reason

HERE = os.path.dirname(os.path.abspath(__file__))


def started_by(path):
    """Processes that work in the folder or name it."""
    out = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as f:
                if path.encode() in f.read() or os.readlink(f"/proc/{pid}/cwd").startswith(path):
                    out.append(int(pid))
        except OSError:
            continue
    return out


def assert_readable(test, steps, output):
    """Each step's reason is one short sentence on a line of its own, and its full decisions are in the JSON."""
    for s in steps:
        test.assertRegex(s["why"], r"^[A-Z](?:[^.:;()]|\.\d)+\.$")
        test.assertNotEqual(s["why"], UNKNOWN, s)
        line = re.search(rf"(?m)^{s['step']} .*\n(.*)$", output)[1]
        test.assertEqual(line.strip(), s["why"])
        test.assertLessEqual(len(line), 100, line)
        test.assertTrue(s["decisions"])


def assert_tls(test, output):
    test.assertRegex(output, r"(?m)^Links +TLS to [a-c](, [a-c])+$")
    test.assertNotIn("plain text", output)


class Demo(unittest.TestCase):
    PROGRAM = os.path.join(HERE, "demo.py")
    STEPS = ["crash", "agent_freeze", "node_death", "switchover", "return"]
    CONNECT = "postgresql://"
    ARGUMENTS = ["--profile", "fast"]

    def test_tour(self):
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, "tour.json")
            run = subprocess.run([sys.executable, self.PROGRAM, "--tour", "--profile", "fast", "--json", path], stdout=subprocess.PIPE,
                                 text=True, timeout=200, check=False)
            sys.stderr.write(run.stdout)
            self.assertEqual(run.returncode, 0)
            with open(path, encoding="utf-8") as f:
                steps = json.load(f)
        self.assertEqual([s["step"] for s in steps], self.STEPS)
        for s in steps:
            self.assertEqual((s["lost"], s["overlap_ms"]), (0, 0), s)
            self.assertGreater(s["acknowledged"], 20)
            self.assertLess(s["outage_s"], 30)
            self.assertTrue(s["primary"] and s["why"])
            self.assertRegex(s["why"], rf"[Mm]ember {s['primary']}\b")
        assert_readable(self, steps, run.stdout)
        assert_tls(self, run.stdout)
        self.assertNotIn("\x1b", run.stdout)
        scratch = re.search(r"/tmp/mainstay-\w+", run.stdout).group()
        self.assertFalse(os.path.exists(scratch))
        self.assertEqual(started_by(scratch), [])

    def interrupted(self, sig):
        demo = subprocess.Popen([sys.executable, self.PROGRAM, *self.ARGUMENTS], stdout=subprocess.PIPE, text=True, start_new_session=True)
        text, scratch = "", None
        for line in demo.stdout:
            text += line
            found = re.search(r"/tmp/mainstay-\w+", line)
            scratch = scratch or (found and found.group())
            if "Ctrl-C stops" in line:
                break
        self.assertIn("Try, in another terminal", text)
        self.assertIn(self.CONNECT, text)
        assert_tls(self, text)
        alias = re.search(r"alias mainstay=(\S+)", text)[1]
        assert_tls(self, subprocess.run([alias, "status"], stdout=subprocess.PIPE, text=True, timeout=60, check=False).stdout)
        self.assertGreater(len(started_by(scratch)), 9)
        time.sleep(1)
        demo.send_signal(sig)
        demo.stdout.close()
        demo.wait(40)
        # The processes end at once; then three databases are deleted, for which a busy disk took 5 s, and once over 10.
        end = time.monotonic() + 60
        while time.monotonic() < end and (os.path.exists(scratch) or started_by(scratch)):
            time.sleep(0.1)
        self.assertFalse(os.path.exists(scratch))
        self.assertEqual(started_by(scratch), [])

    def test_ctrl_c_leaves_nothing(self):
        self.interrupted(signal.SIGINT)

    def test_kill_leaves_nothing(self):
        self.interrupted(signal.SIGKILL)


class WithPool(unittest.TestCase):
    PROGRAM, CONNECT, ARGUMENTS = Demo.PROGRAM, "Through the pool", [*Demo.ARGUMENTS, "--pool"]

    def test_ctrl_c_leaves_nothing(self):
        Demo.interrupted(self, signal.SIGINT)


class Reasons(unittest.TestCase):
    """The sentences follow the decisions, also those that a tour seldom meets."""
    TAKE = ("b", "candidate.take", "epoch 2; b frozen at 1:760")

    def reason(self, *decisions, primary="b", old="a"):
        return primary_reason([dict(zip(("member", "row", "facts"), d)) for d in decisions], primary, old)

    def test_a_takeover_names_the_cause_that_was_seen(self):
        released = ("b", "replica.candidate", "released by a")
        for decisions, cause in (
                ([("a", "primary.crash-failover", ""), released], "'s database crashed"),
                ([("a", "primary.hung", ""), released], "'s database hung"),
                ([("a", "handover.start", "to b"), released], " handed over cleanly"),
                ([("c", "primary.hung", ""), released], " released the lock"),
                ([("a", "primary.hung", ""), ("b", "replica.candidate", "unchanged for 10.01s")], " had not renewed the lock for 10.0 s"),
                ([("b", "replica.suspect", "lock silent for 2.97s, stream silent for 1.00s")], " had not renewed the lock for 3.0 s"),
                ([("b", "replica.suspect", "lock silent for 1.28s, stream silent for 0.91s, its node has taken no connection for 0.66s")],
                 "'s node had been unreachable for 0.7 s")):
            self.assertEqual(self.reason(*decisions, self.TAKE), f"Member b took over because the old primary{cause}.")

    def test_the_primary_stays(self):
        self.assertEqual(self.reason(("b", "primary.crash-failover", ""), ("b", "replica.candidate", "released by b"), self.TAKE, old="b"),
                         "Member b became primary again because its database crashed.")
        self.assertIn("began an empty cluster", self.reason(("b", "replica.candidate", "released by b"), ("b", "replica.begin-anew", ""), old="b"))
        self.assertIn("restarted its crashed database", self.reason(("b", "primary.crash-reopen", "try 1"), old="b"))
        self.assertEqual(self.reason(("a", "join.ready", ""), ("a", "replica.follow", "b at b:2, epoch 2"), old="b"), "Member a rejoined as a replica of member b.")

    def test_no_reason_is_claimed_without_a_decision(self):
        self.assertEqual(self.reason(), UNKNOWN)
        self.assertEqual(self.reason(old="b"), UNKNOWN)
        self.assertEqual(self.reason(("a", "join.ready", ""), old="b"), UNKNOWN)
        self.assertEqual(self.reason(("c", "replica.candidate", "released by a"), self.TAKE), "Member b took over; no agent reported why.")
        self.assertEqual(maintenance_reason([]), UNKNOWN)


if __name__ == "__main__":
    procs.unwind_on_signals()
    unittest.main()
