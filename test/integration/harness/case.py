"""What the integration tests have in common: one cluster for a class, a load for each test, a judgement at its end.

A test never asserts on a time shorter than a generous multiple of the target (bench/budgets.json has the targets, `./dev bench`
measures them): machines that run tests are noisy. What must hold exactly: no acknowledged row is lost, and never do two
members accept writes.
"""
import os
import shutil
import time
import unittest

from procs import now_ns

from .cluster import Cluster
from .running import BOUND, say
from .waiting import Failure

KEEP = os.environ.get("MAINSTAY_TEST_LOGS")  # a folder for the logs of what failed


class ClusterCase(unittest.TestCase):
    """Subclasses set OPTIONS (and CLUSTER). Each test gets a healthy cluster: the one of before, or a new one if that is broken."""
    CLUSTER = Cluster
    OPTIONS = {"n": 3, "profile": "fast"}
    cluster = None
    longMessage = True

    @classmethod
    def make(cls):
        cls.cluster = cls.CLUSTER(**cls.OPTIONS)
        cls.cluster.start()
        cls.cluster.prepare()
        cls.cluster.wait_ready(120)

    @classmethod
    def tearDownClass(cls):
        if cls.cluster:
            cls.cluster.close()
            cls.cluster = None

    def setUp(self):
        cls = type(self)
        say(f"{self.id()}: starts")
        self.begun = time.monotonic()
        if cls.cluster is not None:
            try:
                cls.cluster.wait_ready(20, cls.cluster.members)
            except Failure:
                cls.cluster.close()
                cls.cluster = None
        if cls.cluster is None:
            cls.make()
        self.c = cls.cluster
        self.load_running = None

    def tearDown(self):
        if self.load_running:
            self.load_running.stop()
        failed = has_failed(self)
        if failed and type(self).cluster:  # the next one shall not suffer
            save_logs_if_failed(self, type(self).cluster)
            type(self).cluster.close()
            type(self).cluster = None
        say(f"{self.id()}: {'FAILED' if failed else 'ok'} after {time.monotonic() - self.begun:.1f} s")

    # ---- for tests ----
    def start_load(self, **options):
        self.load_running = self.c.load(**options).start()
        if not self.load_running.wait_acked(count=20, timeout=BOUND):
            raise Failure("the load does not get going\n" + self.c.describe())
        return self.load_running

    def finish(self, load, members=None, least=20):
        """Ends the load and judges: nothing lost, one writer at a time, and enough was written for that to mean something."""
        self.c.wait_ready(BOUND, members)
        if not load.wait_acked(after_ns=now_ns(), count=5, timeout=BOUND):
            raise Failure("no writes at the end\n" + self.c.describe())
        load.stop()
        self.load_running = None
        self.assertEqual(self.c.check(load, BOUND, members), 0)
        self.assertGreater(load.acknowledged(), least)

    def outage(self, load, since):
        gap, _ = load.outage(since)
        say(f"{self.id()}: outage {gap:.2f} s")
        return gap


def has_failed(case):
    """So far, or one of its subtests. For tearDown and cleanups."""
    result = case._outcome.result  # pylint: disable=protected-access
    return any(getattr(test, "test_case", test) is case for test, _ in result.failures + result.errors)


def save_logs_if_failed(case, cluster, name=""):
    if KEEP and has_failed(case):
        save_logs(cluster, os.path.join(KEEP, case.id(), name))


def save_logs(cluster, to):
    shutil.rmtree(to, ignore_errors=True)
    for m in cluster.members:
        os.makedirs(os.path.join(to, m.name), exist_ok=True)
        for path in (m.agent_log, m.shim_log, m.pg_log, m.config_file):
            if os.path.exists(path):
                shutil.copy(path, os.path.join(to, m.name))
    if os.path.isdir(cluster.lock_dir):
        shutil.copytree(cluster.lock_dir, os.path.join(to, "lock"), dirs_exist_ok=True)
    say(f"logs: {to}")
