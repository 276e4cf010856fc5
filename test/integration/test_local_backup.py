#!/usr/bin/env python3
"""Base backups that a member reads from its own files: equal to the server's own, made by a standby's agent, in bounded memory."""
import glob
import json
import os
import subprocess
import time

import procs
from archive_case import PUBLIC, ArchivingCluster, RestoredServer, as_user
from base import BOUND, ClusterCase, main, say
from harness import PG_BIN, Session


def workers(member):
    return [pid for pid in procs.tree(member.agent.pid) if pid != member.agent.pid]


def reading(member):
    """Whether a backup has begun that does not use BASE_BACKUP."""
    return member.superuser("SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'walsender' AND query LIKE '%pg_is_in_recovery()'") == "1"


def files(top):
    return {os.path.relpath(os.path.join(folder, name), top) for folder, dirs, names in os.walk(top) for name in dirs + names}


class Case(ClusterCase):
    CLUSTER = ArchivingCluster

    def tool(self, program, *args):
        out = subprocess.run(as_user(self.c.user) + [os.path.join(PG_BIN, program), *args], capture_output=True, text=True, errors="replace", timeout=300,
                             cwd="/", env=self.c.environment(), check=False)
        self.assertEqual(out.returncode, 0, out.stderr)

    def backups(self):
        return sorted(glob.glob(os.path.join(self.c.backups, "demo", "*", "base", "*", "done.json")))

    def restore(self, name):
        self.c.await_archived()
        to = self.c.folder(name)
        self.c.primary().archive("restore", "--to", to)
        return to

    def answer(self, folder, statement):
        server = RestoredServer(self.c, folder)
        try:
            return server.sql(statement)[0][0]
        finally:
            server.stop()


class Alone(Case):
    OPTIONS = {"n": 1, "profile": "default", "storage": "directory", "overrides": {"postgresql/parameters": {"autovacuum": "off"}}}

    def test_the_same_files_as_pg_basebackup(self):
        m = self.c.primary()
        m.sql("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        m.sql("CREATE UNLOGGED TABLE cache AS TABLE orders")
        session = Session(m.dsn(), 15.0)
        self.addCleanup(session.close)
        session.run("CREATE TEMP TABLE scratch AS TABLE orders", None, 15.0)
        for name in (b'a "note"', b"caf\xe9", b"base/pgsql_tmp1"):
            with open(os.path.join(os.fsencode(m.data_dir), name), "wb") as f:
                self.c.own(f.name)
        m.archive("backup", "--full")
        theirs = self.c.folder("theirs")
        self.tool("pg_basebackup", "-h", m.run_dir, "-p", str(m.pg_port), "-U", "postgres", "-c", "fast", "-X", "none", "-N", "-D", theirs)
        ours = self.restore("ours")
        self.assertEqual(files(ours) ^ files(theirs), {"recovery.signal"})  # BASE_BACKUP would have added a tablespace_map
        self.tool("pg_verifybackup", "-w", ours + ".wal", ours)
        self.assertEqual(self.answer(ours, "SELECT (SELECT count(*) FROM orders) || ' ' || count(*) FROM cache"), "1000 0")

    def in_64_mib(self, *verb):
        child, peak, end = self.c.primary().begin_archive(*verb), 0, time.monotonic() + 10 * BOUND
        self.addCleanup(child.kill)
        while child.poll() is None and time.monotonic() < end:
            peak = max(peak, procs.peak_kib(child.pid))
            time.sleep(0.02)
        say(f"{' '.join(verb)}: {peak / 1024:.0f} MiB")
        self.assertEqual(child.returncode, 0)
        self.assertTrue(0 < peak <= 64 * 1024, peak)

    def test_100_gb_in_64_mib(self):
        m = self.c.primary()
        large = os.path.join(m.data_dir, "large")
        with open(large, "wb") as f:
            f.write(os.urandom(50 << 20))  # fills some parts
            f.truncate(100 * 10**9)
        self.addCleanup(os.unlink, large)
        self.c.own(large)
        self.in_64_mib("backup", "--full")
        self.in_64_mib("backup", "verify")

    def test_restore_and_dump_in_64_mib(self):
        """The base backup, the WAL after it and the dump are each larger than that, even compressed."""
        m = self.c.primary()
        m.sql("CREATE TABLE noise AS SELECT (SELECT string_agg(sha512(int4send(i * 16 + j)), '') FROM generate_series(1, 16) j) "
              "FROM generate_series(1, 80000) i", timeout=2 * BOUND)  # 82 MB
        self.addCleanup(m.sql, "DROP TABLE IF EXISTS noise, later")
        m.archive("backup", "--full")
        self.in_64_mib("backup", "dump")
        m.sql("CREATE TABLE later AS TABLE noise", timeout=2 * BOUND)
        self.c.await_archived()
        to = self.c.folder("large")
        self.in_64_mib("restore", "--to", to)
        self.assertEqual(self.answer(to, "SELECT (SELECT count(*) FROM noise) + count(*) FROM later"), 160000)


class Changing(Case):
    OPTIONS = {"n": 3, "profile": "default", "storage": "directory", "overrides": {"postgresql/clone_rate": "3MB"}}

    def test_tables_databases_and_the_primary_change_meanwhile(self):
        old = self.c.primary()
        new, standby = (m for m in self.c.members if m is not old)
        old.sql("CREATE TABLE orders AS SELECT generate_series(1, 100000) AS id, 0 AS round")
        old.superuser("CREATE DATABASE gone")
        self.c.standbys_have(old)
        backup = standby.begin_archive("backup")
        self.addCleanup(backup.kill)
        self.c.wait("the backup reads files", lambda: reading(standby), BOUND)
        old.ctl("switchover", new.name)
        self.c.wait_primary(BOUND, other_than=old)
        new.superuser("DROP DATABASE gone")
        rounds, end = 0, time.monotonic() + 3 * BOUND
        while backup.poll() is None and time.monotonic() < end:
            rounds += 1
            new.sql("UPDATE orders SET round = round + 1", timeout=BOUND)
            new.sql("VACUUM orders" if rounds % 3 else "VACUUM FULL orders", timeout=BOUND)
            for m in (new, standby):
                m.superuser("CHECKPOINT")
        self.assertEqual(backup.returncode, 0)
        to = self.restore("restored")
        with open(os.path.join(to, "backup_manifest"), encoding="utf-8") as f:
            self.assertEqual(len(json.load(f)["WAL-Ranges"]), 2)
        self.tool("pg_verifybackup", "-n", to)
        self.assertEqual(self.answer(to, "SELECT sum(round) FROM orders"), rounds * 100000)


class Scheduled(Case):
    OPTIONS = {"n": 2, "profile": "default", "storage": "directory", "interval": "24h", "overrides": {"postgresql/clone_rate": "3MB"}}

    def setUp(self):
        super().setUp()
        self.primary = self.c.primary()
        self.standby = next(m for m in self.c.members if m is not self.primary)


class ByTheStandby(Scheduled):
    def test_the_primary_only_orders_it(self):
        self.c.wait("the standby's agent reads its files", lambda: reading(self.standby) and workers(self.standby), BOUND)
        self.assertEqual(workers(self.primary), [])
        self.primary.ctl("switchover")
        self.c.wait("the roles change", lambda: workers(self.primary) and not workers(self.standby), 2 * BOUND)
        self.c.wait("the new primary knows of it", lambda: "a base backup is complete" in self.standby.agent_text(), BOUND)
        self.assertEqual(len(self.backups()), 1)
        self.assertEqual(self.answer(self.restore("restored"), "SELECT 1"), 1)


class StandbyDies(Scheduled):
    def test_the_primary_notices_and_does_it_itself(self):
        self.c.wait("the backup runs", lambda: reading(self.standby), BOUND)
        self.standby.kill_all()
        self.c.wait("the failure is told", lambda: f"the agent of {self.standby.name} stopped answering" in self.primary.agent_text(), 2 * BOUND)
        self.c.wait("a backup", self.backups, 5 * BOUND, 1)


class OtherKeys(Scheduled):
    OPTIONS = {"n": 2, "profile": "default", "storage": "directory"}

    def test_a_standby_that_does_not_encrypt_yet(self):
        self.c.overrides.update({"backup/interval": "24h", "backup/recipients": [PUBLIC]})
        self.standby.agent.terminate(30)
        self.standby.start_agent()
        self.c.wait_ready(BOUND)
        self.primary.ctl("switchover")
        done = self.c.wait("a backup", self.backups, 2 * BOUND, 1)[0]
        self.assertIn("backup.recipients differ", self.standby.agent_text())
        self.assertIn("base-000001.tar.zst.age", os.listdir(os.path.dirname(done)))


if __name__ == "__main__":
    main()
