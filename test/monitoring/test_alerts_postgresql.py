#!/usr/bin/env python3
"""The PostgreSQL chart's alerts beside a real cluster: each fires for its fault, says why, and ends after its remedy."""
import concurrent.futures
import contextlib
import os
import signal
import threading

import psycopg2

from alert_case import main
from harness import Cluster, Failure, Session
from primary_faults import Calm, Faults, PrimaryCase

CONNECTIONS = 40


@contextlib.contextmanager
def all_connections_taken(member):
    """Also those that become free later: standbys give up their sessions on a primary that runs short."""
    done = threading.Event()

    def take():
        with contextlib.ExitStack() as sessions:
            while not done.wait(0.1):
                with contextlib.suppress(psycopg2.OperationalError):
                    sessions.callback(Session(member.dsn(), 5.0).close)
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        taking = thread.submit(take)
        try:
            yield
        finally:
            done.set()
            taking.result()


class Postgresql(PrimaryCase):
    CHART, RELEASE, CLUSTER = "postgresql", "pg", Cluster
    OPTIONS = {"overrides": {"postgresql/parameters/max_connections": str(CONNECTIONS), "postgresql/parameters/max_wal_size": "128MB",
                             "postgresql/initdb": ["--locale=C.UTF-8", "--encoding=UTF8", "--data-checksums"]}}


class NoFault(Calm, Postgresql):
    pass


class OneInstance(Postgresql):
    OPTIONS = {"n": 1}

    def test_is_calm(self):
        self.assert_calm()


class WithFaults(Faults, Postgresql):
    SETTINGS = Faults.COMMON

    @staticmethod
    def crash(member):
        member.kill_postmaster()

    def test_no_quorum_then_an_accepted_loss(self):
        primary, (gone, left) = self.c.wait_ready(), self.replicas()
        self.wait("both count for a failover", lambda: len(primary.status()["durability"]["voters"]) == 2)
        primary.pause_all()
        gone.kill_all()
        primary.kill_all()
        self.fires("NoPrimary", "mainstay failover --accept-loss", quoted="only 1 of the 2 required replicas confirmed", runbook=True)
        left.ctl("failover", left.name, "--accept-loss")
        self.fires("WritesLost", f"{left.name} became primary after {primary.name}, without a handover", runbook=True)
        self.ends("NoPrimary")
        for m in (primary, gone):
            m.start()
        self.ends("WritesLost")

    def test_a_failover_without_loss_wakes_nobody(self):
        primary = self.c.wait_ready()
        load = self.c.load().start()
        self.addCleanup(load.stop)
        self.c.wait_writes(load, 20)
        primary.kill_all()
        self.c.wait_primary(other_than=primary)
        primary.start()
        self.settle()
        self.assertEqual(self.arrived("WritesLost", "firing"), [])

    def test_commits_wait(self):
        """The primary holds the lock, and yet no write ends."""
        primary, replicas = self.c.wait_ready(), self.replicas()
        primary.ctl("durability", "strict")
        for m in replicas:
            m.ctl("fence", m.name)
        primary.superuser("SET synchronous_commit = local; CREATE TABLE IF NOT EXISTS waits (); TRUNCATE waits")
        self.fires("NoPrimary", quoted="Commits wait")
        self.assertEqual(primary.ctl("status", "--check", check=False).returncode, 1)
        for m in replicas:
            m.ctl("unfence", m.name)
        self.ends("NoPrimary")
        primary.ctl("durability", "guarded")

    def test_replica_lags(self):
        primary, m = self.c.wait_ready(), self.replicas()[0]
        receiver = m.process("walreceiver")
        os.kill(receiver, signal.SIGSTOP)
        primary.superuser("CREATE TABLE lags AS SELECT generate_series(1, 100000); DROP TABLE lags")
        self.assertEqual(self.fires("MemberUnhealthy", "behind the primary.")["labels"]["member"], m.name)
        os.kill(receiver, signal.SIGCONT)
        self.ends("MemberUnhealthy")

    def test_replay_stands_still(self):
        primary, m = self.c.wait_ready(), self.replicas()[0]
        m.superuser("SELECT pg_wal_replay_pause()")
        primary.superuser("CREATE TABLE lags AS SELECT generate_series(1, 100000); DROP TABLE lags")
        self.assertEqual(self.fires("MemberUnhealthy", "behind the primary.")["labels"]["member"], m.name)
        m.superuser("SELECT pg_wal_replay_resume()")
        self.ends("MemberUnhealthy")

    def test_connections(self):
        with all_connections_taken(self.c.wait_ready()):
            self.fires("ConnectionsNearLimit", quoted="New clients are refused", runbook=True)
        self.ends("ConnectionsNearLimit")

    def test_damaged_page(self):
        primary, m = self.c.wait_ready(), self.replicas()[0]
        # ANALYZE sets hint bits, for which the primary sends whole pages: they would repair the damage.
        primary.superuser("CREATE TABLE pages WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 1000)")
        path = os.path.join(m.data_dir, primary.superuser("SELECT pg_relation_filepath('pages')"))
        primary.superuser("CHECKPOINT")
        self.c.standbys_have(primary)
        m.superuser("CHECKPOINT")
        m.stop()
        with open(path, "r+b") as f:
            f.seek(8000)
            f.write(b"damage")
        m.start()
        self.c.wait_ready(members=self.c.members)
        with self.assertRaisesRegex(Failure, "invalid page"):
            m.superuser("SELECT count(*) FROM pages")
        self.fires("StatusWarning", "mainstay reinit", quoted="Pages with a wrong checksum")
        m.ctl("reinit", m.name)
        self.ends("StatusWarning")


if __name__ == "__main__":
    main()
