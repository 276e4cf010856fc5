#!/usr/bin/env python3
"""./dev demo rabbitmq as its visitors use it: the tour with its JSON, and an end that leaves nothing behind."""
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest

import procs
import test_demo


class DemoRabbitmq(unittest.TestCase):
    PROGRAM = os.path.join(test_demo.HERE, "demo_rabbitmq.py")
    CONNECT = "amqp://guest:guest@"
    interrupted = test_demo.Demo.interrupted
    ARGUMENTS = []

    def test_tour(self):
        self.tour(["broker", "all", "disk", "restart", "agent"])

    def test_failover(self):
        self.tour(["broker"], "--steps", "broker")

    def tour(self, expected, *options):
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, "tour.json")
            run = subprocess.run([sys.executable, self.PROGRAM, "--tour", "--json", path, *options], stdout=subprocess.PIPE, text=True, timeout=560,
                                 check=False)
            sys.stderr.write(run.stdout)
            self.assertEqual(run.returncode, 0)
            with open(path, encoding="utf-8") as f:
                steps = json.load(f)
        self.assertEqual([s["step"] for s in steps], expected)
        for s in steps:
            self.assertEqual(s["lost"], 0, s)
            self.assertGreater(s["confirmed"], 20)
            self.assertTrue(s["leader"] and s["why"])
        test_demo.assert_readable(self, steps, run.stdout)
        test_demo.assert_tls(self, run.stdout)
        self.assertNotIn("\x1b", run.stdout)
        self.assertNotIn("Warning", run.stdout, "the first status is green")
        scratch = re.search(r"/tmp/mainstay-\w+", run.stdout).group()
        self.assertFalse(os.path.exists(scratch))
        self.assertEqual(test_demo.started_by(scratch), [])

    def test_ctrl_c_leaves_nothing(self):
        self.interrupted(signal.SIGINT)


if __name__ == "__main__":
    procs.unwind_on_signals()
    unittest.main()
