#!/usr/bin/env python3
"""Base backups that have only what changed, with PostgreSQL 17 and later: docs/BACKUP.md, Incremental backups."""
import filecmp
import json
import os
import re
import shutil
import signal
import subprocess
import threading
import time
import unittest

from archive_case import PUBLIC, ArchivingCluster, RestoredServer, as_user, restore_by_hand
from base import BOUND, ClusterCase, main, say
from harness import PG_BIN

MAJOR = int(re.search(r"(\d+)", subprocess.run([os.path.join(PG_BIN, "postgres"), "--version"], check=True, capture_output=True, text=True, timeout=30).stdout)[1])
WHY_NOT = f"PostgreSQL {MAJOR} has no incremental backups"

# What is done to tables before each backup.
STEPS = ["""
CREATE TABLE same AS SELECT id, repeat('s', 100) AS text FROM generate_series(1, 20000) AS id;
CREATE TABLE cut AS SELECT id, repeat('c', 100) AS text FROM generate_series(1, 20000) AS id;
CREATE TABLE gone AS SELECT id, repeat('g', 100) AS text FROM generate_series(1, 20000) AS id;
CREATE TABLE packed AS SELECT id, repeat('p', 100) AS text FROM generate_series(1, 20000) AS id;
CREATE TABLE shrunk AS SELECT id, repeat('k', 100) AS text FROM generate_series(1, 20000) AS id;
CREATE TABLE grown (id int PRIMARY KEY, text text);
INSERT INTO grown SELECT id, repeat('w', 100) FROM generate_series(1, 20000) AS id;
""", """
TRUNCATE cut;
DROP TABLE gone;
CREATE TABLE made AS SELECT id, repeat('m', 100) AS text FROM generate_series(1, 5000) AS id;
DELETE FROM packed WHERE id % 3 = 0;
DELETE FROM shrunk WHERE id > 2000;
UPDATE grown SET text = 'changed' WHERE id % 5000 = 1;
INSERT INTO grown SELECT id, repeat('W', 100) FROM generate_series(20001, 30000) AS id;
""", """
INSERT INTO cut SELECT id, repeat('C', 100) FROM generate_series(1, 3000) AS id;
INSERT INTO shrunk SELECT id, repeat('K', 100) FROM generate_series(50001, 52000) AS id;
UPDATE grown SET text = 'changed again' WHERE id % 7000 = 1;
TRUNCATE made;
INSERT INTO made VALUES (-1, 'new');
"""]
ASIDE = ["""
CREATE TABLE aside TABLESPACE space AS SELECT id, repeat('a', 100) AS text FROM generate_series(1, 20000) AS id;
CREATE TABLE aside_gone TABLESPACE space AS SELECT * FROM aside;
""", """
UPDATE aside SET text = 'changed' WHERE id % 4000 = 1;
DROP TABLE aside_gone;
""", "CREATE TABLE aside_made TABLESPACE space AS SELECT * FROM aside LIMIT 10;"]
VACUUMS = ["VACUUM FULL packed", "VACUUM (TRUNCATE) shrunk"]
TABLES = ("same", "cut", "packed", "shrunk", "grown", "made")


def content(run, tables=TABLES):
    """Each table's rows as one sum."""
    return {t: run(f"SELECT count(*), md5(string_agg(id || text, ',' ORDER BY id)) FROM {t}") for t in tables}


class IncrementalCase(ClusterCase):
    CLUSTER = ArchivingCluster

    def standby(self):
        return next(m for m in self.c.members if m is not self.c.primary())

    def listed(self):
        archives = json.loads(self.c.primary().archive("backup", "list", "-o", "json").stdout)["archives"]
        return [(b["backup"], b.get("builds_on")) for a in archives for b in a["backups"]]

    def end(self, server, target):
        """Slow disks take their time with what is left at the end."""
        server.stop()
        for path in (target, target + ".wal", target + ".tablespaces"):
            shutil.rmtree(path, ignore_errors=True)

    def back_up(self, member, *args):
        out = member.archive("backup", *args).stdout.strip()
        say(out)
        return out

    def chain(self, more=("", "", "")):
        """A full backup and two that build on it; what the tables had at the end of each, and when."""
        primary, seen = self.c.primary(), []
        for t in (*TABLES, "gone"):
            primary.sql(f"DROP TABLE IF EXISTS {t}")
        for number, step in enumerate(STEPS):
            primary.sql(step + more[number])
            if number == 1:
                for statement in VACUUMS:
                    primary.superuser(statement, "app")
            self.back_up(primary, *(["--full"] if number == 0 else []))
            now = self.c.restorable_now()
            seen.append((now, content(primary.sql, [t for t in TABLES if number or t != "made"])))
        (full, nothing), (first, on_full), (second, on_first) = self.listed()[-3:]
        self.assertEqual((nothing, on_full, on_first), (None, full, first), self.listed())
        self.c.await_archived()
        self.c.await_restorable(seen[-1][0])
        return seen, [full, first, second]


@unittest.skipUnless(MAJOR >= 17, WHY_NOT)
class Incremental(IncrementalCase):
    OPTIONS = {"n": 2, "profile": "fast"}

    def test_every_table_as_it_was(self):
        """Each backup of a chain restores what the source had then; so do a drill and the shell lines of docs/BACKUP_FORMAT.md."""
        seen, chain = self.chain()
        primary = self.c.primary()
        self.assertEqual(primary.superuser("SHOW summarize_wal"), "on")
        primary.archive("backup", "verify")
        text = primary.archive("backup", "list", "-o", "wide").stdout
        say(text)
        self.assertEqual(text.count(chain[1]), 2, "itself, and the one that builds on it")
        for number, (when, tables) in enumerate(seen):
            target = os.path.join(self.c.scratch.path, f"restored-{number}")
            out = primary.archive("restore", "--to", target, "--time", when).stdout
            self.assertIn(chain[number], out)
            server = RestoredServer(self.c, target)
            self.assertEqual(content(server.sql, tables), tables, when)
            self.assertEqual(server.sql("SELECT to_regclass('gone')"), [("gone" if number == 0 else None,)])
            self.end(server, target)
        checks = [f"--check=app=SELECT md5(string_agg(id || text, ',' ORDER BY id)) = '{rows[0][1]}' FROM {table}" for table, rows in seen[-1][1].items()]
        primary.archive("backup", "drill", "--in", self.c.folder("drill"), *checks, timeout=300)
        drill = json.loads(primary.archive("backup", "list", "-o", "json").stdout)["last_drill"]
        self.assertEqual((drill["backup"], drill["problem"], drill["checks"]), (chain[-1], "", len(TABLES)))
        self.assertGreater(drill["blocks"], 0)
        server = restore_by_hand(self.c)
        self.assertEqual(content(server.sql), seen[-1][1])
        self.end(server, os.path.join(self.c.scratch.path, "by-hand"))

    def test_from_a_standby(self):
        """As the schedule does it: what changed up to its last checkpoint, and everything where there was none since."""
        primary, standby = self.c.primary(), self.standby()
        self.back_up(standby, "--full")
        primary.sql("CREATE TABLE IF NOT EXISTS later AS SELECT id, repeat('l', 100) AS text FROM generate_series(1, 20000) AS id")
        primary.superuser("CHECKPOINT")
        self.c.standbys_have(primary)
        self.assertIn("what changed since", self.back_up(standby))
        self.assertIn("It is a full backup: the server refuses", self.back_up(standby))
        primary.superuser("CHECKPOINT")
        self.c.standbys_have(primary)
        expected = content(primary.sql, ["later"])
        self.assertIn("what changed since", self.back_up(standby))
        self.c.await_archived()
        target = os.path.join(self.c.scratch.path, "of-a-standby")
        standby.archive("restore", "--to", target)
        server = RestoredServer(self.c, target)
        self.assertEqual(content(server.sql, ["later"]), expected)
        self.end(server, target)

    def test_a_backup_that_begins_during_a_full_one(self):
        """It will be the newest, so it must not need the former chain: `--full` is the remedy for a damaged one."""
        primary = self.c.primary()
        self.back_up(primary, "--full")
        time.sleep(1)  # ids are in order only by the second
        with self.c.holding("PUT", "/done.json") as reached:
            full = self.enterContext(primary.begin_archive("backup", "--full"))
            self.assertTrue(reached.wait(BOUND))
            time.sleep(1)
            out = self.back_up(primary)
        self.assertEqual(full.wait(BOUND), 0)
        (replacing, _), (_, parent) = self.listed()[-2:]
        self.assertIsNone(parent)
        self.assertIn(f"It is a full backup: another full backup, {replacing},", out)

    def test_an_increment_that_begins_before_a_full_backup_has_stored_a_part(self):
        """It starts over, and builds on that one."""
        primary, storage = self.c.primary(), self.c.storage.storage
        self.back_up(primary, "--full")
        before = self.listed()
        time.sleep(1)  # ids are in order only by the second
        full_begun, increment_begun, full_ended = (threading.Event() for _ in range(3))

        def hold(verb, path):
            if verb == "PUT" and "/base/" in path:
                reached, go_on = (increment_begun, full_ended) if "/increment/" in path else (full_begun, increment_begun)
                reached.set()
                go_on.wait(BOUND)
        self.addCleanup(setattr, storage, "before", storage.before)
        storage.before = hold
        with primary.begin_archive("backup", "--full") as full:
            self.assertTrue(full_begun.wait(BOUND))
            time.sleep(1)
            increment = self.enterContext(primary.begin_archive("backup"))
        full_ended.set()
        self.assertEqual((full.returncode, increment.wait(BOUND)), (0, 0))
        (replacing, nothing), (_, parent) = self.listed()[len(before):]
        self.assertEqual((nothing, parent), (None, replacing))

    def test_full_after_a_promotion(self):
        """No chain crosses a timeline; and a server that cannot tell what changed costs a full backup, not a failed one."""
        self.back_up(self.c.primary())
        old = self.c.primary()
        old.ctl("switchover")
        new = self.c.wait_primary(BOUND, other_than=old)
        self.c.wait_ready(BOUND)
        self.assertIn("It is a full backup: the server is on timeline", self.back_up(new))
        self.assertIsNone(self.listed()[-1][1])
        self.assertIn("what changed since", self.back_up(new))
        # Another member, whose summaries begin where it was cloned.
        standby = self.standby()
        standby.agent.terminate(20)
        standby.kill_all()
        standby.wipe()
        standby.start()
        self.c.wait_ready(BOUND * 2)
        new.superuser("CHECKPOINT")  # or the server may wait for the next one before it refuses
        self.c.standbys_have(new)
        self.assertIn("It is a full backup: the server refuses", self.back_up(standby))

    def test_in_place(self):
        """The cluster itself goes back to the second state; then another archive begins, with a full backup."""
        seen, _ = self.chain()
        primary = self.c.primary()
        when, tables = seen[1]
        say(primary.archive("restore", "--in-place", "--time", when, "--yes", timeout=300).stdout)
        primary = self.c.wait_primary(BOUND)
        self.assertEqual(content(primary.sql, tables), tables)
        self.c.wait_ready(BOUND * 2)
        self.assertIn("first of its archive", self.back_up(primary))
        self.assertIsNone(self.listed()[-1][1])


@unittest.skipUnless(MAJOR >= 17, WHY_NOT)
class ServerBugs(IncrementalCase):
    """Increments of some minor releases lack changes."""
    OPTIONS = {"n": 1, "profile": "fast", "storage": "directory", "overrides": {"postgresql/parameters/autovacuum": "off"}}

    def restored(self):
        self.c.await_archived()
        target = os.path.join(self.c.scratch.path, "restored")
        self.c.primary().archive("restore", "--to", target)
        server = RestoredServer(self.c, target)
        self.addCleanup(self.end, server, target)
        return server

    def test_tables_that_shrink_and_grow_again(self):
        """Several, since the order of the summaries in their directory decides which lose rows."""
        primary, tables = self.c.primary(), [f"queue{n}" for n in range(8)]
        for t in tables:
            primary.sql(f"CREATE TABLE {t} AS SELECT id, repeat('o', 100) AS text FROM generate_series(1, 2000) AS id")
        self.back_up(primary, "--full")
        for t in tables:
            for statement in (f"DELETE FROM {t} WHERE id > 1000", f"VACUUM {t}", "CHECKPOINT",
                              f"INSERT INTO {t} SELECT id, repeat('n', 100) FROM generate_series(3001, 4000) AS id"):
                primary.superuser(statement, "app")
        self.back_up(primary)
        self.assertEqual(content(self.restored().sql, tables), content(primary.sql, tables))
        self.assertIn("what changed since", self.back_up(primary))

    def test_an_index_only_scan_finds_no_deleted_row(self):
        primary = self.c.primary()
        primary.sql("CREATE TABLE visible (id int PRIMARY KEY); INSERT INTO visible SELECT generate_series(1, 10000)")
        primary.superuser("VACUUM FREEZE visible", "app")
        self.back_up(primary, "--full")
        primary.sql("DELETE FROM visible WHERE id <= 10")
        self.assertIn("what changed since", self.back_up(primary))
        self.assertEqual(self.restored().sql("SELECT min(id) FROM visible"), [(11,)])


@unittest.skipUnless(MAJOR >= 17, WHY_NOT)
class Stuck(IncrementalCase):
    OPTIONS = {"n": 1, "profile": "fast", "overrides": {"postgresql/slot_wal_cap": "64MB"}}

    def test_a_summarizer_that_does_not_get_on(self):
        """The server would keep all WAL for it until the disk is full: it is told to do without."""
        primary = self.c.primary()
        self.back_up(primary)
        pid = primary.process("walsummarizer")
        os.kill(pid, signal.SIGSTOP)
        try:
            primary.sql("CREATE TABLE much AS SELECT id, repeat('m', 200) AS text FROM generate_series(1, 400000) AS id")
            self.c.wait("it is off", lambda: primary.superuser("SHOW summarize_wal") == "off", BOUND)
            self.c.wait("status says so", lambda: "The WAL summarizer fell behind" in primary.ctl("status", check=False).stdout, BOUND)
            self.c.await_archived()
            primary.superuser("CHECKPOINT")
            self.assertLess(int(primary.superuser("SELECT sum(size) FROM pg_ls_waldir()")), 160 << 20)
        finally:
            os.kill(pid, signal.SIGCONT)
        self.assertIn("It is a full backup: the server refuses", self.back_up(primary))


@unittest.skipUnless(MAJOR >= 17, WHY_NOT)
class Encrypted(IncrementalCase):
    """The cluster cannot read its backups, and builds on them."""
    OPTIONS = {"n": 1, "profile": "fast", "overrides": {"backup/recipients": [PUBLIC]}}

    def test_tablespaces_and_the_servers_own_program(self):
        """The same files as pg_combinebackup makes, also in a tablespace, and none of another content."""
        primary = self.c.primary()
        space = self.c.folder("space")
        primary.superuser(f"CREATE TABLESPACE space LOCATION '{space}'")
        primary.superuser("GRANT CREATE ON TABLESPACE space TO app")
        seen, chain = self.chain(ASIDE)
        tables = {**seen[-1][1], **content(primary.sql, ["aside", "aside_made"])}
        identity = self.c.identity()
        target = os.path.join(self.c.scratch.path, "restored")
        primary.archive("restore", "--to", target, "--identity", identity)
        number = primary.superuser("SELECT oid FROM pg_tablespace WHERE spcname = 'space'")
        combined = self.combine(chain, number, identity)
        self.same_files(combined, target, {"postgresql.auto.conf", "recovery.signal", "backup_manifest", "tablespace_map"})
        self.same_files(combined + ".space", os.path.join(target + ".tablespaces", number), set())
        server = RestoredServer(self.c, target)
        self.assertEqual(content(server.sql, tables), tables)
        server.stop()

    def combine(self, chain, number, identity):
        """What pg_combinebackup makes of the chain, and beside it of the tablespace."""
        folder = self.c.folder("combined")
        objects = {name: value[0] for name, value in self.c.storage.storage.objects.items()}
        parts = []
        for backup in chain:
            into = os.path.join(folder, backup)
            parts.append(into)
            for stream, path in (("base", into), (number, into + ".space")):
                os.makedirs(path, 0o700)
                for name in sorted(n for n in objects if re.search(rf"/base/{backup}/(increment/)?{stream}-\d+\.tar\.zst\.age$", n)):
                    with open(os.path.join(folder, "part.age"), "wb") as f:
                        f.write(objects[name])
                    subprocess.run(f"age -d -i {identity} part.age | zstd -dc >>{path}.tar", shell=True, cwd=folder, check=True, timeout=60)
                subprocess.run(["tar", "-x", "-f", path + ".tar", "-C", path], check=True, timeout=60)
            os.makedirs(os.path.join(into, "pg_tblspc"), exist_ok=True)
            os.symlink(into + ".space", os.path.join(into, "pg_tblspc", number))
        if self.c.user:
            subprocess.run(["chown", "-R", "-h", self.c.user, folder], check=True, timeout=60)
        out = os.path.join(folder, "out")
        subprocess.run([*as_user(self.c.user), os.path.join(PG_BIN, "pg_combinebackup"), "--no-manifest", "-T", f"{parts[-1]}.space={out}.space", "-o", out, *parts],
                       check=True, timeout=120, cwd="/", env=self.c.environment())
        return out

    def same_files(self, one, other, own):
        """All but the names in `own`."""
        trees = [{os.path.relpath(os.path.join(top, n), root) for top, folders, files in os.walk(root) for n in folders + files} - own for root in (one, other)]
        self.assertGreater(len(trees[0]), 5)
        trees = [{n for n in tree if not n.startswith("pg_tblspc/")} for tree in trees]
        self.assertEqual(trees[0], trees[1])
        plain = sorted(n for n in trees[0] if os.path.isfile(os.path.join(one, n)))
        _, different, unread = filecmp.cmpfiles(one, other, plain, shallow=False)
        self.assertEqual((different, unread), ([], []))


if __name__ == "__main__":
    main()
