#!/usr/bin/env python3
"""The package test/integration/harness: its `wait`, on a clock of the test's own, and what importing it takes."""
import importlib.util
import subprocess
import sys
import unittest
from unittest import mock

from harness import Failure, main, wait


class Clock:
    now = 0

    def monotonic(self):
        return self.now

    def sleep(self, seconds):
        assert seconds >= 0
        self.now += seconds


class Wait(unittest.TestCase):
    def setUp(self):
        self.clock, self.looks = Clock(), []
        patch = mock.patch("harness.waiting.time", self.clock)
        patch.start()
        self.addCleanup(patch.stop)

    def answers(self, *values, takes=0):
        """A condition that returns or raises these in turn, and then the last one again."""
        def condition():
            value = values[min(len(self.looks), len(values) - 1)]
            self.looks.append(self.clock.now)
            self.clock.now += takes
            if isinstance(value, Exception):
                raise value
            return value
        return condition

    def failure(self, *arguments, **options):
        with self.assertRaises(Failure) as caught:
            wait("rain", *arguments, **options)
        return caught.exception

    def test_it_returns_the_first_true_value(self):
        self.assertEqual(wait("rain", self.answers(None, [], "drops"), 10, 1, describe=self.fail), "drops")
        self.assertEqual((self.looks, self.clock.now), ([0, 1, 2], 2))

    def test_the_last_look_is_at_the_deadline(self):
        self.assertEqual(str(self.failure(self.answers(False), 10, 4)), "not within 10 s: rain")
        self.assertEqual(self.looks, [0, 4, 8, 10])

    def test_a_look_that_outlasts_the_deadline_is_not_the_last(self):
        self.assertTrue(wait("rain", self.answers(False, True, takes=30), 10))

    def test_without_time_it_looks_once(self):
        self.failure(self.answers(False, True), 0)
        self.assertEqual(self.looks, [0])

    def test_only_the_named_exceptions_mean_not_yet(self):
        with self.assertRaises(KeyError):
            wait("rain", self.answers(ConnectionError(), ValueError(), KeyError(), True), 10, ignoring=(OSError, ValueError))
        with self.assertRaises(OSError):
            wait("rain", mock.Mock(side_effect=OSError), 10)

    def test_a_failure_has_the_last_value_the_last_error_and_the_state(self):
        error = OSError("second")
        failure = self.failure(self.answers(0, OSError("first"), error, []), 5, 1, ignoring=OSError, describe=lambda: f"dry at {self.clock.now}")
        self.assertEqual(str(failure), "not within 5 s: rain\nlast seen: []\nlast error: OSError: second\ndry at 5")
        self.assertIs(failure.__cause__, error)


class Imports(unittest.TestCase):
    def check(self, program):
        done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=30, check=False)
        self.assertEqual((done.returncode, done.stderr), (0, ""), program)

    def test_waiting_and_rabbitmq_need_no_driver(self):
        for module in ("harness", "harness.rabbitmq"):
            self.check(f"import sys; sys.modules.update(psycopg2=None, pika=None, redis=None); from {module} import Failure, main, wait")

    @unittest.skipUnless(importlib.util.find_spec("psycopg2"), "no psycopg2 here")
    def test_all_names_are_there(self):
        self.check("import harness; [getattr(harness, name) for name in harness._WITH_PSYCOPG2]; assert not hasattr(harness, 'other')")
        self.check("from harness.redis import *")


if __name__ == "__main__":
    main()
