#!/usr/bin/env python3
"""What ./dev torture stands on: a seed's schedule never changes, every step can be done, a disk loses at a power cut what was not synced.
No server, no agent."""
import contextlib
import io
import json
import os
import signal
import subprocess
import sys
import tempfile
import unittest

import procs
import torture_backup
import torture_backup_redis
import torture_report
from harness import Failure
from procs import now_ns
from redis_history import History, State
from redis_load import Ack
from torture import WORLDS
from torture_backup_life import Living
from torture_backup_plan import STEPS, Model, draw_life
from torture_clients import CLIENTS
from torture_faults import Faults
from torture_journal import Journal
from torture_plan import BEFORE, CLIENT_FAULTS, FAULTS, NOT_FOR, SCENES, draw, draw_for_clients
from torture_redis import holds
from torture_verdict import Verdict

DISK = """
import os, procs, disks
disks.private_mounts()
s = procs.Scratch()
folder = os.path.join(s.path, "a")
os.mkdir(folder)
disk = disks.Shelf(s, "64m").disk("a", folder, None, 32 << 20)
for name in ("synced", "not"):
    fd = os.open(os.path.join(folder, name), os.O_WRONLY | os.O_CREAT)
    os.write(fd, b"x")
    if name == "synced": os.fsync(fd)
    os.close(fd)
disk.power_cut()
print(s.path, *sorted(os.listdir(folder)))
"""


class Plan(unittest.TestCase):
    def test_same_seed_same_schedule(self):
        for engine in SCENES:
            rounds = [str(draw(engine, 7, n)) for n in range(1, 200)]
            self.assertEqual(rounds, [str(draw(engine, 7, n)) for n in range(1, 200)])
            self.assertNotEqual(rounds, [str(draw(engine, 8, n)) for n in range(1, 200)])
            self.assertEqual(len(set(rounds)), len(rounds), "each round of its own")

    def test_every_step_comes_and_can_be_done(self):
        for engine, world in WORLDS.items():
            drawn = {step.what for n in range(1, 3000) for step in draw(engine, 1, n).steps}
            self.assertEqual(drawn, set(FAULTS) - set(NOT_FOR.get(engine, ())) | set(BEFORE[engine]) | set(SCENES[engine]) - {"faults"})
            self.assertEqual([what for what in drawn if not hasattr(Faults, what) and not hasattr(world, what)], [])

    def test_left_out(self):
        steps = {step.what for n in range(1, 500) for step in draw("postgresql", 1, n, "abc", ("power_cut", "reinit")).steps}
        self.assertFalse(steps & {"power_cut", "reinit"})
        self.assertIn("accept_loss", steps)


class Clients(unittest.TestCase):
    def test_every_fault_comes_in_turn_and_can_be_done(self):
        for engine, faults in CLIENT_FAULTS.items():
            steps, same, other = ([draw_for_clients(engine, seed, n + 1).steps[0] for n in range(len(faults))] for seed in (7, 7, 8))
            self.assertEqual(steps, same)
            self.assertNotEqual(steps, other)
            self.assertCountEqual([(s.what, s.options) for s in steps if hasattr(CLIENTS[engine], s.what)], faults)

    def test_verdicts(self):
        """Each sample has the time, for how long a client has failed, and whether the status passes."""
        for expected, samples in (("served", [(0, None, True), (2, 1, True), (4, None, False), (7, None, False)]),
                                  ("reported", [(1, 1, True), (29, 29, False), (32, 32, False)]),
                                  ("unnoticed", [(1, 1, False), (2, 2, True), (5, 5, False), (29, 29, True), (30, 30, True)])):
            verdict = Verdict(3)
            self.assertEqual([verdict.add(*sample) for sample in samples], [None] * (len(samples) - 1) + [expected])


class Lives(unittest.TestCase):
    def test_same_seed_same_lives_and_every_step_can_be_done(self):
        lives = [draw_life(7, n, upgrades=True) for n in range(1, 200)]
        self.assertEqual(lives, [draw_life(7, n, upgrades=True) for n in range(1, 200)])
        self.assertNotEqual(lives, [draw_life(8, n, upgrades=True) for n in range(1, 200)])
        drawn = {name for life in lives for name, _ in life.played()}
        self.assertEqual(drawn, {*STEPS, "upgrade", "keep_long_term", "add_second_storage"})
        self.assertEqual([name for name in drawn if not hasattr(Living, name)], [])

    def test_the_model_knows_each_second(self):
        model = Model()
        for key, adds, sent, acked in (("row1", True, 1, 2), ("table1", True, 3, 4), ("row2", True, 5, None), ("table1", False, 6, 8), ("row3", True, 9, 10)):
            model.sent(key, adds, sent).acked = acked
        for when, has, right in ((2.5, {"row1"}, True), (2.5, set(), False), (2.5, {"row1", "table1"}, False), (5.5, {"row1", "table1"}, True),
                                 (5.5, {"row1", "row2", "table1"}, True), (7, {"row1"}, True), (7, {"row1", "table1"}, True),
                                 (8.5, {"row1", "table1"}, False), (11, {"row1"}, False)):
            self.assertEqual(not model.differences(when, has), right, (when, has))
        self.assertEqual(model.differences(11, {"row1"}, settled=9.5), [])
        self.assertEqual(model.lose({"row1"}), 1)
        model.replaced(12, 14, {"row1"})
        self.assertEqual(model.differences(11, {"row1"}), [])
        self.assertIsNone(model.era_at(13))
        self.assertEqual(model.differences(15, {"row1", "row3"}), ["1 not of that time: ['row3']"])


class RunsOfLives(unittest.TestCase):
    RIGHT = {"upgraded": 0, "steps": 3, "restores": 5}

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def journal(self, commit="aaaa"):
        return Journal(os.path.join(self.folder, "journal"), commit)

    def run_lives(self, play, numbers, commit="aaaa", jobs=1):
        return torture_backup.live_all(play, [draw_life(1, n) for n in numbers], jobs, self.journal(commit), str)

    def test_a_failure_stays_counted_when_its_life_passes_later(self):
        self.assertFalse(self.run_lives(lambda life: None if life.number == 2 else self.RIGHT, (1, 2, 3), jobs=2))
        self.assertEqual(set(self.journal().passed(range(1, 4))), {1, 3})
        self.assertTrue(self.run_lives(lambda life: self.RIGHT, (2,), "bbbb"))
        counts = self.journal().counts(range(1, 4))
        self.assertEqual((counts["lives"], counts["restores"], counts["commits"]), (3, 15, ["aaaa", "bbbb"]))
        self.assertEqual([[(run["life"], run["commit"]) for run in counts[key]] for key in ("failed", "repeated")], [[(2, "aaaa")], [(2, "bbbb")]])
        self.assertRegex(torture_report.row_of_lives({"command": "c", "version": "18", **counts}), r"\| 15 \| 1 \| 1 \| 2\d+-.* \| `aaaa`, `bbbb` \|")

    def test_the_run_ends_when_a_worker_dies(self):
        self.assertFalse(self.run_lives(lambda life: signal.pause() if life.number == 1 else os.kill(os.getpid(), signal.SIGKILL), (1, 2, 3), jobs=2))
        self.assertEqual([(line["life"], line["event"]) for line in self.journal().lines], [(1, "begun"), (2, "begun"), (2, "failed")])

    def test_the_run_ends_on_sigterm(self):
        for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
            self.addCleanup(signal.signal, number, signal.getsignal(number))
        procs.unwind_on_signals()
        self.run_lives(lambda life: os.kill(os.getppid(), signal.SIGTERM) or signal.pause(), (1, 2))
        self.assertEqual([(line["life"], line["event"]) for line in self.journal().lines], [(1, "begun")])

    def test_a_signal_during_the_fork_is_not_lost(self):
        script = ("import os, signal, procs, torture_backup, test_torture\n"
                  "procs.unwind_on_signals()\n"
                  "os.register_at_fork(after_in_parent=lambda: signal.raise_signal(signal.SIGTERM))\n"
                  f"journal = test_torture.Journal({os.path.join(self.folder, 'journal')!r}, '')\n"
                  "torture_backup.live_all(lambda life: None, [test_torture.draw_life(1, 1)], 1, journal, print)")
        done = subprocess.run([sys.executable, "-B", "-c", script], cwd=os.path.dirname(os.path.abspath(__file__)), capture_output=True, text=True,
                              timeout=30, check=True)
        self.assertIn("stopped; --resume goes on", done.stdout)

    def test_arguments_are_checked_before_the_first_life(self):
        for wrong in (["--released", self.folder], ["--jobs", "0"], ["--without", "nothing"], ["--without", ",".join(STEPS)]):
            with self.subTest(wrong), self.assertRaises(SystemExit), contextlib.redirect_stderr(io.StringIO()):
                torture_backup.parse(wrong)

    def test_the_page_shows_the_counts(self):
        with open(torture_report.JSON_FILE, encoding="utf-8") as f, open(torture_report.TEXT_FILE, encoding="utf-8") as page:
            self.assertIn(torture_report.table(json.load(f)), page.read())


class RedisBackups(unittest.TestCase):
    def test_lives_repeat_and_have_every_step(self):
        lives = [torture_backup_redis.draw_life(1, number) for number in range(100)]
        self.assertEqual(lives[7], torture_backup_redis.draw_life(1, 7))
        self.assertEqual({name for life in lives for name, _ in life.played() if hasattr(torture_backup_redis.Living, name)},
                         {*torture_backup_redis.STEPS, "keep_long_term", "add_second_storage"})

    def test_the_history_knows_each_second(self):
        """A failover loses d, and a restore brings r."""
        history = History()
        history.states = [State(frozenset(name), at, at + 0.1) for name, at in (("a", 0), ("b", 10), ("c", 20), ("d", 30))]
        history.faults.append([19, 41])
        history.found(frozenset("c"), 39, 40)
        history.states += [State(frozenset("e"), 50, 50.1), State(frozenset("r"), 60, 62, replaces=True)]

        def passes(when, name, warned):
            try:
                return history.judge(when, frozenset(name), warned) >= 0
            except Failure:
                return False
        for when, warned, right in ((9.9, False, "a"), (10.5, False, "ab"), (15, True, "b"), (25, False, "c"), (25, True, "bc"), (35, False, "cd"),
                                    (40.1, False, "c"), (40.1, True, "bc"), (55, True, "e"), (61, False, "er"), (62.1, False, "r")):
            self.assertEqual("".join(name for name in "abcderx" if passes(when, name, warned)), right, (when, warned))


class Held(unittest.TestCase):
    def test_of_each_kind(self):
        data = {"w:1": "5", "r:1": "7", "l:1": {1, 2}}
        for key, value, held in (("w:1", 5, True), ("w:2", 5, False), ("r:1", 7, True), ("r:1", 8, False), ("l:1", 2, True),
                                 ("l:1", 3, False), ("l:2", 1, False)):
            self.assertEqual(holds(data, Ack(now_ns(), now_ns(), "a", key, value)), held, (key, value))


@unittest.skipUnless(os.geteuid() == 0 and os.path.exists("/dev/loop-control"), "needs root and loop devices")
class Disk(unittest.TestCase):
    def test_power_cut(self):
        """What was synced is there again, the rest is not; and nothing is left behind."""
        out = subprocess.run([sys.executable, "-c", DISK], capture_output=True, text=True, timeout=60,
                             cwd=os.path.dirname(os.path.abspath(__file__)), check=False)
        self.assertEqual(out.returncode, 0, out.stderr)
        path, *names = out.stdout.split()
        self.assertEqual(names, ["lost+found", "synced"])
        self.assertFalse(os.path.exists(path))


if __name__ == "__main__":
    unittest.main()
