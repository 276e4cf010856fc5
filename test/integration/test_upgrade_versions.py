#!/usr/bin/env python3
"""Each major version goes to the newest under counted writes, in clusters of several shapes; and the way back."""
import os

from audit_case import UNDO_ACTIONS, Page
from base import main
from harness import APP
from upgrade_cluster import UpgradeCase, bin_dir

CONTENTS = """
CREATE TABLE things (id serial PRIMARY KEY, name text UNIQUE, body text);
INSERT INTO things (name, body) SELECT 'n' || i, (SELECT string_agg(md5(i::text || j), '') FROM generate_series(1, 200) j) FROM generate_series(1, 500) i;
DELETE FROM things WHERE id % 7 = 0;
CREATE UNLOGGED TABLE sessions AS SELECT 1 AS id;
CREATE MATERIALIZED VIEW counted AS SELECT count(*) FROM things;
SELECT lo_from_bytea(4711, 'a large object');
"""
DIGEST = "SELECT md5(string_agg(name || body, '' ORDER BY id)), (TABLE counted), lo_get(4711) FROM things"


class Versions(UpgradeCase):
    def upgraded_whole(self, c):
        """Upgrades, and fails over to a member that linked its own files."""
        c.primary().superuser(CONTENTS, APP)
        load, digest = self.writes(c), c.primary().superuser(DIGEST, APP)
        c.standbys_have(c.primary())
        inodes = [m.inode("things") for m in c.members]
        c.upgrade()
        primary = c.wait_major(c.new)
        self.assertEqual(primary.superuser("TABLE sessions", APP), "1")
        self.assertEqual([m.inode("things") for m in c.members], inodes)
        primary.kill_all()
        successor = c.wait_primary(other_than=primary)
        primary.start()
        self.assertGreater(int(successor.superuser("SELECT nextval('things_id_seq')", APP)), 500)
        self.assertEqual(successor.superuser("SELECT count(*) FROM sessions", APP), "0")
        self.assert_nothing_lost(c, load)
        self.assertEqual([m.superuser(DIGEST, APP) for m in c.members], [digest] * len(c.members))
        c.amcheck()
        c.wait("the former directories are gone", lambda: not any(m.leftovers() for m in c.members), 60)

    def test_13_with_large_segments_and_no_hold(self):
        initdb = ["--locale=C.UTF-8", "--encoding=UTF8", "--wal-segsize=64"]
        c = self.cluster(old="13", overrides={"upgrade/hold": "0s", "postgresql/initdb": initdb}).begin()
        # A parameter that the new version lacks, where the primary's rehearsal cannot see it.
        next(m for m in c.members if m is not c.primary()).superuser("ALTER SYSTEM SET operator_precedence_warning = off")
        self.upgraded_whole(c)

    def test_14_of_two_members_in_strict_durability_with_a_frozen_database(self):
        c = self.cluster(2, old="14", durability="strict").begin()
        c.primary().superuser("CREATE DATABASE frozen")
        c.primary().superuser("CREATE TABLE kept AS SELECT 1; ALTER DATABASE frozen SET default_transaction_read_only = on", "frozen")
        self.upgraded_whole(c)
        self.assertEqual(c.primary().superuser("SELECT *, current_setting('transaction_read_only') FROM kept", "frozen"), "1|on")

    def test_16_with_a_tablespace_and_a_volume_for_wal(self):
        c = self.cluster(old="16", overrides={"upgrade/hold": "0s"})
        fast, wal = (os.path.join(c.secrets, name) for name in ("fast", "wal"))
        for folder in (fast, wal):
            os.mkdir(folder, 0o700)
            c.own(folder)
        c.overrides["postgresql/wal_dir"] = wal
        # On one machine the members would share the tablespace's folder, but clones get their own.
        first, *others = c.members
        c.members = [first]
        c.start().prepare()
        first.superuser(f"CREATE TABLESPACE fast LOCATION '{fast}'")
        first.superuser(f"ALTER DATABASE {APP} SET default_tablespace = fast")
        c.members += others
        for m in others:
            m.start()
        c.wait_ready()
        c.roll()
        self.upgraded_whole(c)
        for m in c.members:
            self.assertEqual(os.path.dirname(os.readlink(os.path.join(m.data_dir, "pg_wal"))), wal)
        self.assertEqual(len(os.listdir(wal)), 3)
        self.assertEqual([folder for _, folders, _ in os.walk(fast) for folder in folders if folder.startswith("PG_16")], [])

    def test_17_without_checksums_and_with_logical_wal(self):
        c = self.cluster(2, old="17", overrides={"postgresql/parameters/wal_level": "logical"}).begin(with_new_programs=False)
        for m in c.members:
            m.stop()
        for m in c.members:
            c.as_user(os.path.join(c.old_bin, "pg_checksums"), "--disable", "-D", m.data_dir)
        c.start().wait_ready()
        c.roll()
        self.upgraded_whole(c)
        self.assertEqual(c.primary().superuser("SHOW data_checksums"), "off")

    def test_one_member_by_itself_twice_and_a_new_member_in_between(self):
        c = self.cluster(1, old="13", new="15", overrides={"upgrade/start": "auto"}).begin(with_new_programs=False)
        load = self.writes(c)
        c.roll()
        c.wait_major("15")
        c.overrides["upgrade/start"] = "manual"
        c.old, c.new, c.old_bin, c.new_bin = "15", "18", c.new_bin, bin_dir("18")
        c.roll()
        added = c.add_member()
        load.add(added.name, added.dsn())
        c.wait_ready()
        self.assertEqual(added.major(), "15")
        c.upgrade()
        c.wait_major("18")
        c.roll((c.new_bin, None))
        self.assert_nothing_lost(c, load)
        c.wait("the kit is gone", lambda: not any(os.path.exists(os.path.join(m.data_dir, "mainstay.kit")) for m in c.members), 60)


class WayBack(UpgradeCase):
    def test_undo_and_upgrade_again(self):
        c = self.cluster(overrides={"upgrade/start": "auto"}).begin(with_new_programs=False)
        c.primary().superuser("CREATE TABLE notes AS SELECT 'before' AS note", APP)
        c.roll()
        held = c.held()
        c.primary().superuser("INSERT INTO notes VALUES ('after')", APP)
        held.kill_all()
        held.start()
        c.wait_probes([held], 4)
        self.assertIsNone(held.postmaster_pid())
        self.assert_refused(c, "--undo", because="--accept-loss")

        c.ask("upgrade", "--undo", "--accept-loss")
        self.assertIs(c.wait_major("15"), held)
        self.assertEqual([m.superuser("TABLE notes", APP) for m in c.members], ["before"] * 3)
        load = self.writes(c)
        c.wait_probes(c.members, 100, timeout=120)  # far longer than an automatic upgrade waits
        self.assertEqual(held.logged("rehearsed"), 0)

        c.upgrade()
        c.ask("upgrade", "--finish")
        c.wait_major("18")
        self.assert_nothing_lost(c, load)
        Page().assert_written(UNDO_ACTIONS, c.members, self)

    def test_the_hold_ends_by_itself(self):
        c = self.cluster(overrides={"upgrade/hold": "5s"}).begin()
        load, inodes = self.writes(c), [m.inode() for m in c.members]
        self.assertIn("keeps the former data for", c.upgrade())
        c.wait_major("18")
        self.assert_nothing_lost(c, load)
        self.assertEqual([m.inode() for m in c.members], inodes)


if __name__ == "__main__":
    main()
