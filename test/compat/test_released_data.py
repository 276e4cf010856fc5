#!/usr/bin/env python3
"""Today's programs open what a released version wrote: a member's data and state, the lock, and the backup archive.

released_data.tar.xz has a stopped cluster of one member on PostgreSQL 15, written by the programs of 09a8e5b7. Its archive begins in the
clear and goes on encrypted on a later timeline; each half has a base backup, WAL and a dump. expected.json says which rows they hold.

If this test fails, mend the programs, not the file. To write it again, with the build directory of the released version:

    build/venv/bin/python3 test/compat/test_released_data.py --write BUILD
"""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
FILE = HERE / "released_data.tar.xz"
MAX_BYTES = 4_000_000
sys.path.insert(0, str(HERE.parent / "integration"))
import versions

try:  # no other major version opens these data
    os.environ["MAINSTAY_PG_BIN"] = f"{versions.fetch('postgresql', '15') or '/usr/lib/postgresql/15'}/bin"
except versions.NotHere as why:
    print(f"PostgreSQL 15: {why}")
    sys.exit(versions.CANNOT)
from archive_case import PUBLIC, ArchivingCluster, ArchivingMember, RestoredServer
from base import BOUND, KEEP, main, save_logs
from harness import APP, PG_BIN, Session

ROWS = "SELECT id FROM orders ORDER BY id"


def dsn(port):
    """The table is in the database postgres: one more database would add a megabyte to each base backup."""
    return f"host=127.0.0.1 port={port} user={APP} password={APP} dbname=postgres connect_timeout=3 sslmode=disable gssencmode=disable"


def rows(server):
    return [row[0] for row in server.sql(ROWS)]


class OnlyMember(ArchivingMember):
    def dsn(self, user=APP):
        return dsn(self.pg_port)

    def listed(self):
        return json.loads(self.archive("backup", "list", "-o", "json").stdout)

    def timeline(self):
        return int(self.superuser("SELECT pg_walfile_name(pg_current_wal_lsn())")[:8], 16)

    def change_rows(self):
        """Adds some and deletes one, so that no two states are alike. Returns all."""
        self.sql("INSERT INTO orders SELECT (SELECT coalesce(max(id), 0) FROM orders) + generate_series(1, 20)")
        self.sql("DELETE FROM orders WHERE id = (SELECT min(id) FROM orders)")
        return rows(self)


class SmallCluster(ArchivingCluster):
    MEMBER = OnlyMember

    def __init__(self, build=None):
        # With no backup interval the agent deletes nothing, however old the archive gets. The locale C has no collation version.
        super().__init__(1, profile="fast", storage="directory", interval="0s", build=build, overrides={
            "postgresql/initdb": ["--locale=C", "--encoding=UTF8"],
            "postgresql/parameters": {"shared_buffers": "32MB", "autovacuum": "off", "wal_recycle": "off", "wal_keep_size": "0"}})
        self.top = pathlib.Path(self.scratch.path)

    def lead(self):
        self.start().wait("a primary", self.announced_primary, BOUND)
        return self["a"]

    def record(self):
        return json.loads(json.loads(pathlib.Path(self.lock_dir, "lock.json").read_text())["state"])


class Restored(RestoredServer):
    def sql(self, statement, timeout=30.0):
        with contextlib.closing(Session(dsn(self.port), 5.0)) as session:
            return session.run(statement, None, timeout)


class ReleasedData(unittest.TestCase):
    """Each test has its own copy, in another folder and with other ports than it was written with."""

    def setUp(self):
        self.c = self.enterContext(SmallCluster())
        with tarfile.open(FILE) as tar:
            tar.extractall(self.c.top, filter="fully_trusted")  # with its permissions and links
            for name in tar.getnames():
                self.c.own(self.c.top / name)
        self.expected = json.loads((self.c.top / "expected.json").read_text())
        self.c.overrides.update({"backup/recipients": [PUBLIC], "restore/identity": self.c.identity()})
        self.member = self.c["a"]
        self.member.write_config()
        if KEEP:
            self.addCleanup(save_logs, self.c, os.path.join(KEEP, self.id()))

    def restored_rows(self, when):
        target = str(self.c.top / f"restored-{next(self.c.ids)}")
        self.member.archive("restore", "--time", when, "--to", target)
        server = Restored(self.c, target)
        try:
            return rows(server)
        finally:
            server.stop()

    def test_the_member_leads_again_and_continues_the_archive(self):
        # An upgrade finds the same directory. The agent knows it by its inode, and would take this one for a copy.
        marker = pathlib.Path(self.member.data_dir, "mainstay.nonce")
        nonce, name, _ = marker.read_text().split()
        marker.write_text(f"{nonce} {name} {marker.parent.stat().st_ino}\n")
        before = self.c.record()
        self.c.lead()
        self.assertEqual(rows(self.member), self.expected["rows"])
        after = self.c.record()
        self.assertGreater(after["epoch"], before["epoch"])
        self.assertEqual(after["history"][:len(before["history"])], before["history"])  # taken over, not recreated
        self.assertEqual((after["cluster_id"], after["members"][0]["data_nonce"]), (before["cluster_id"], nonce))

        added = self.member.change_rows()
        now = self.c.restorable_now()
        [archive] = self.member.listed()["archives"]
        self.assertEqual({backup["backup"] for backup in archive["backups"]}, set(self.expected["backups"]))
        self.assertEqual(self.restored_rows(now), added)  # a released base backup, then the WAL of both versions

    def test_a_new_cluster_follows_the_archive(self):
        self.member.wipe()
        os.unlink(pathlib.Path(self.c.lock_dir, "lock.json"))
        self.c.overrides.update({"source/cluster": self.c.name, "source/url": self.c.overrides.pop("backup/url"), "source/identity": self.c.identity()})
        self.c.start().wait("it replays", lambda: (self.member.status() or {}).get("source", {}).get("streaming"), BOUND)
        last = max(self.expected["dumps"].items())[1]
        self.c.wait("it has the last rows that were archived", lambda: rows(self.member) in (last, self.expected["rows"]), BOUND)

    def test_the_base_backups_verify(self):
        for backup in self.expected["backups"]:
            with self.subTest(backup):
                self.member.archive("backup", "verify", backup)

    def test_each_recorded_time_is_restored(self):
        for when, expected in self.expected["times"].items():
            with self.subTest(when):
                self.assertEqual(self.restored_rows(when), expected)

    def test_the_dumps_are_fetched(self):
        for dump, expected in self.expected["dumps"].items():
            with self.subTest(dump):
                folder = self.c.top / dump
                self.member.archive("backup", "fetch", dump, "--to", str(folder))
                self.assertIn(f"CREATE ROLE {APP};", (folder / "globals.sql").read_text())
                script = subprocess.run([f"{PG_BIN}/pg_restore", "--data-only", "--table=orders", "--file=-", folder / "postgres.dump"],
                                        stdout=subprocess.PIPE, text=True, timeout=60, check=True).stdout
                self.assertEqual(sorted(int(line) for line in script.splitlines() if line.isdigit()), expected)


def bootstrap(c):
    """Without archiving, and with small catalogs: they are nearly all of a base backup, and the file has two."""
    url = c.overrides.pop("backup/url")
    member = c.lead()
    member.superuser("ALTER DATABASE template0 IS_TEMPLATE false")
    member.superuser("DROP DATABASE template0")
    for database in ("template1", "postgres"):
        member.superuser("DROP SCHEMA information_schema CASCADE; DELETE FROM pg_description; DELETE FROM pg_statistic; "
                         "DELETE FROM pg_collation WHERE collversion IS NOT NULL", database)
        member.superuser("VACUUM (FULL, FREEZE)", database)
    member.superuser(f"CREATE ROLE {APP} LOGIN PASSWORD '{APP}'; CREATE TABLE orders (id int PRIMARY KEY); ALTER TABLE orders OWNER TO {APP}")
    member.superuser("SELECT pg_switch_wal()")  # so that none of this is archived
    member.stop()
    c.overrides["backup/url"] = url


def live(c):
    """Two terms of the member, the second one encrypted. Returns what the tests expect."""
    expected = {"times": {}, "dumps": {}}
    timelines = set()

    def record_time():
        present = member.change_rows()
        expected["times"][c.restorable_now()] = present

    for encrypted in (False, True):
        if encrypted:
            c.overrides["backup/recipients"] = [PUBLIC]
        member = c.lead()
        timelines.add(member.timeline())
        c.await_archived()
        if encrypted:
            record_time()  # from the first backup, across the change of timeline and of encryption
        member.archive("backup", "--full")
        member.change_rows()
        member.superuser("SELECT pg_switch_wal()")  # a whole segment, besides the pieces of unfinished ones
        record_time()
        member.archive("backup", "dump")
        [dump] = {d["dump"] for d in member.listed()["dumps"]} - set(expected["dumps"])
        expected["dumps"][dump] = rows(member)
        expected.update(rows=member.change_rows(), backups=sorted(member.backup_ids()))
        member.stop()
    assert len(timelines) == 2, timelines
    return expected


def anonymous(entry):
    entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
    return None if entry.name.endswith("/postmaster.opts") else entry


def write(build):
    with SmallCluster(build) as c:
        bootstrap(c)
        (c.top / "expected.json").write_text(json.dumps(live(c)))
        packed = c.top / FILE.name
        with tarfile.open(packed, "w:xz", preset=9) as tar:
            for name in ("expected.json", "lock", "secrets", "a/pg", "backups"):
                tar.add(c.top / name, name, filter=anonymous)
        assert packed.stat().st_size <= MAX_BYTES, packed.stat().st_size
        shutil.copyfile(packed, FILE)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        write(sys.argv[2])
    else:
        main()
