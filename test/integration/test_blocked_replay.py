#!/usr/bin/env python3
"""Reports on the standbys hold up their replay for ever, and are retried. Whenever commits need a standby's replay, its clients are disconnected:
writes go on, and none is acknowledged alone. At all other times the reports run undisturbed."""
import threading

import psycopg2
from harness import BOUND, ClusterCase, Late, Session, main
from procs import now_ns

ROUNDS = 25  # of 20,000 rows each: the reports are back long before all of that is replayed
# A report's query, the statements that conflict with it, and what the startup process then waits for.
SNAPSHOT = ("SELECT count(*) FROM hot", ["UPDATE hot SET n = n + 1", "VACUUM hot"], "RecoveryConflictSnapshot")
LOCK = ("SELECT count(*) FROM hot", ["BEGIN; LOCK hot; UPDATE hot SET n = n + 1; COMMIT"], "Lock")
# Nobody needs the aborted row, but a cursor has its page pinned.
PIN = ("DECLARE open CURSOR FOR TABLE page; FETCH open", ["BEGIN; INSERT INTO page VALUES (0); ROLLBACK", "VACUUM page", "UPDATE hot SET n = n + 1"], "Buffer")


class Report(threading.Thread):
    """Keeps a transaction open on a member for as long as that is a standby, and begins the next as soon as it has lost one."""

    def __init__(self, member, query):
        super().__init__(daemon=True)
        self.member, self.query, self.begun, self.over = member, query, 0, threading.Event()

    def run(self):
        while not self.over.wait(0.005):
            session = None
            try:
                session = Session(self.member.dsn(), BOUND)
                if session.run("SELECT pg_is_in_recovery()", timeout=BOUND) == [(False,)]:
                    return
                session.run(f"BEGIN ISOLATION LEVEL REPEATABLE READ; {self.query}", timeout=BOUND)
                self.begun += 1
                while not self.over.wait(0.01):
                    if session.run("SELECT pg_is_in_recovery()", timeout=BOUND) == [(False,)]:
                        return
            except (psycopg2.Error, Late):
                continue
            finally:
                if session:
                    session.close()


class ReportsCase(ClusterCase):
    OPTIONS = {"n": 3, "overrides": {"postgresql/parameters/max_standby_streaming_delay": "-1", "postgresql/parameters/max_standby_archive_delay": "-1"}}

    def setUp(self):
        super().setUp()
        self.primary, self.reports = self.c.wait_ready(BOUND), []
        self.standbys = [m for m in self.c.members if m is not self.primary]
        self.c.wait("both standbys vote", lambda: len(self.c.record()["voters"]) == 2, BOUND)
        for table, rows in (("hot", 20_000), ("page", 10)):
            self.primary.sql(f"DROP TABLE IF EXISTS {table}; CREATE TABLE {table} WITH (autovacuum_enabled = off) AS SELECT generate_series(1, {rows}) n")
        self.c.standbys_have(self.primary, BOUND)
        self.addCleanup(self.end_reports)

    def end_reports(self):
        for report in self.reports:
            report.over.set()

    def block_replay(self, query, statements, event):
        self.reports = [Report(m, query) for m in self.standbys for _ in range(2)]
        for report in self.reports:
            report.start()
        self.c.wait("all reports run", lambda: all(r.begun for r in self.reports), BOUND)
        session = Session(self.primary.dsn(), BOUND)
        for statement in statements * ROUNDS:
            session.run(statement, timeout=BOUND)
        session.close()
        for m in self.standbys:
            self.c.wait(f"{m.name}'s replay waits for {event}", lambda m=m: event in m.superuser(
                "SELECT wait_event_type || wait_event FROM pg_stat_activity WHERE backend_type = 'startup'"), BOUND)

    def writes_go_on(self, fault):
        load, since = self.start_load(), now_ns()
        fault()
        self.c.wait_writes(load, 50)
        self.outage(load, since)
        self.assertEqual(len(load.alone()), 0, "commits that waited for no standby\n" + self.c.describe())
        if not self.primary.running():
            self.primary.start()
        self.c.wait_ready(BOUND, self.c.members)
        self.assertEqual({m.superuser("SHOW max_standby_streaming_delay") for m in self.c.members if m in self.standbys}, {"-1"})
        self.end_reports()
        self.finish(load)


class Reports(ReportsCase):
    def test_the_machine_is_lost_beside_snapshots(self):
        self.block_replay(*SNAPSHOT)
        self.writes_go_on(self.primary.kill_all)

    def test_the_server_is_killed_beside_pinned_buffers(self):
        self.block_replay(*PIN)
        self.writes_go_on(self.primary.kill_postmaster)

    def test_the_primary_restarts_in_place(self):
        """No member is told to follow: the standbys only lose their streams."""
        self.block_replay(*SNAPSHOT)
        self.writes_go_on(lambda: self.primary.ctl("restart", self.primary.name))

    def test_the_machine_is_lost_while_replay_is_paused(self):
        for m in self.standbys:
            m.superuser("SELECT pg_wal_replay_pause()")
        self.writes_go_on(self.primary.kill_all)

    def test_a_standby_that_streams_keeps_its_reports(self):
        """Also when its agent is killed, and the next one has it follow again."""
        self.block_replay(*SNAPSHOT)
        standby = self.standbys[0]
        standby.agent.kill()
        standby.start_agent()
        self.c.wait("it follows", lambda: any("replica.follow" in line for line in standby.decisions()), BOUND)
        self.c.wait_probes(self.standbys, 3)
        self.assertEqual([r.begun for r in self.reports], [1] * 4)


class Feedback(ReportsCase):
    """hot_standby_feedback prevents the conflicts of snapshots, but not those of locks."""
    OPTIONS = {"n": 3, "overrides": {**ReportsCase.OPTIONS["overrides"], "postgresql/parameters/hot_standby_feedback": "on"}}

    def test_a_switchover_beside_locks(self):
        self.block_replay(*LOCK)
        self.writes_go_on(lambda: self.primary.ctl("switchover"))


if __name__ == "__main__":
    main()
