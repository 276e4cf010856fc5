#!/usr/bin/env python3
"""Parts of PostgreSQL that take longer than `start_timeout` or `stop_timeout`: replay after a crash, a hung standby, and the users' archive_command."""
import os
import signal
import time

from base import BOUND, ClusterCase, main
from harness import Failure

LONG = 12  # seconds, more than twice each time-out


class SlowCase(ClusterCase):
    def write_log(self, primary):
        """Enough that its replay is seen."""
        primary.superuser("DROP TABLE IF EXISTS big; CREATE TABLE big AS SELECT i, md5(i::text) FROM generate_series(1, 600000) i")

    def hold_replay(self, member):
        """For so long that nobody would wait for it; gives the server's process."""
        def startup():
            try:
                return member.process("startup")
            except (Failure, OSError):
                return None
        pid = self.c.wait(f"{member.name} replays", startup, BOUND, 0.002)
        os.kill(pid, signal.SIGSTOP)
        server = member.postmaster_pid()
        time.sleep(LONG)
        os.kill(pid, signal.SIGCONT)
        return server


class Alone(SlowCase):
    OPTIONS = {"n": 1, "profile": "fast", "overrides": {"postgresql/start_timeout": "5s", "postgresql/parameters/max_wal_size": "4GB"}}

    def test_crash_recovery_is_not_begun_anew(self):
        load = self.start_load()
        member = self.c.primary()
        self.write_log(member)
        member.kill_all()
        member.start()
        server = self.hold_replay(member)
        self.c.wait_ready(BOUND)
        self.assertEqual(member.postmaster_pid(), server)
        self.finish(load)


class Pair(SlowCase):
    OPTIONS = {"n": 2, "profile": "fast", "overrides": {"postgresql/start_timeout": "5s", "postgresql/parameters/max_wal_size": "4GB"}}

    def test_a_former_primary_is_rewound_when_it_has_replayed(self):
        old = self.c.primary()
        self.write_log(old)
        self.c.standbys_have(old)
        os.kill(old.process("walsender"), signal.SIGSTOP)
        old.superuser("SET synchronous_commit = local; INSERT INTO big SELECT generate_series(1, 1000)")
        data = os.stat(old.data_dir).st_ino
        old.kill_all()
        self.c.wait_primary(BOUND, other_than=old)
        old.start()
        self.hold_replay(old)
        self.c.wait_ready(BOUND)
        self.assertEqual(os.stat(old.data_dir).st_ino, data, "it was cloned")


class Hung(ClusterCase):
    def test_a_standby_is_restarted(self):
        load, standby = self.start_load(), self.c.primary()
        standby.ctl("switchover")
        primary = self.c.wait_ready(BOUND)
        server, data = standby.postmaster_pid(), os.stat(standby.data_dir).st_ino
        standby.pause_database()
        self.c.wait("status says so", lambda: f"{standby.name}: The database is hung" in primary.ctl("status", check=False).stdout, BOUND, 0.5)
        self.c.wait("another server runs", lambda: standby.postmaster_pid() not in (None, server), 150)
        self.finish(load)
        self.assertIs(self.c.primary(), primary)
        self.assertEqual(os.stat(standby.data_dir).st_ino, data, "it was cloned")


class Archive(ClusterCase):
    OPTIONS = {"n": 2, "profile": "fast", "overrides": {
        "postgresql/stop_timeout": "5s", "postgresql/parameters/archive_mode": "on", "postgresql/parameters/archive_command": "sleep 30; false"}}

    def test_switchover_does_not_wait_for_it(self):
        load = self.start_load()
        old = self.c.primary()
        old.superuser("SELECT pg_switch_wal()")
        time.sleep(7)  # since then a file waits for longer than a shutdown may take
        began = time.monotonic()
        old.ctl("switchover")
        self.assertLess(time.monotonic() - began, 4.5)
        self.c.wait_primary(BOUND, other_than=old)
        self.finish(load)


if __name__ == "__main__":
    main()
