#!/usr/bin/env python3
"""Backups go on across a major upgrade and its undoing, and the times before stay restorable: docs/BACKUP.md."""
import glob
import json
import os
import shutil

from archive_case import PUBLIC, ArchivingCluster, ArchivingMember, RestoredServer
from base import main, say
from fake_storage import Refused  # archive_case has put it on the path
from upgrade_cluster import UpgradeCase, UpgradeCluster, UpgradeMember

# The load notes the server's version with each row.
ROWS = "SELECT count(*), sum(id) FROM mainstay_rows WHERE timeline / 1000 = {}"
OTHER_KEY = "age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj"


class Member(ArchivingMember, UpgradeMember):
    def last_wal(self):
        return glob.glob(self.data_dir + ".last-wal-*")


class Cluster(ArchivingCluster, UpgradeCluster):
    MEMBER = Member
    held = UpgradeCluster.held

    def listing(self):
        return json.loads(self.wait_primary().archive("backup", "list", "-o", "json").stdout)

    def await_backups(self, archives):
        """The ids of the archives, once there are so many and the last has a base backup."""
        def there():
            found = self.listing()["archives"]
            return len(found) == archives and found[-1]["backups"] and [a["archive"] for a in found]
        return self.wait(f"archive {archives} has a base backup", there, 90, 0.5)

    def restored(self, bin_dir, statement, *arguments):
        """The answer of a server on what `mainstay restore --to` makes."""
        target = os.path.join(self.scratch.path, f"restored-{self.ports.take()}")
        self.wait_primary().archive("restore", "--to", target, *arguments)
        server = RestoredServer(self, target, bin_dir=bin_dir)
        try:
            return server.sql(statement)
        finally:
            server.stop()


class UpgradeBackups(UpgradeCase):
    def archiving(self, *arguments, gates=False, **options):
        c = Cluster(*arguments, interval="1h", **options)
        self.addCleanup(c.close)
        if os.environ.get("MAINSTAY_KEEP"):
            self.addCleanup(c.keep)
        (c.add_gates() if gates else c).begin(with_new_programs=False)
        c.await_backups(1)  # a switchover in the cluster's first moments may begin a second archive
        c.roll()
        c.wait_green()
        return c

    def test_both_sides_can_be_restored(self):
        c = self.archiving(lag="3s", overrides={"upgrade/hold": "0s", "backup/dumps/interval": "1h", "backup/dumps/keep": 2})
        c.primary().sql("CREATE TABLE orders AS SELECT 1 AS id")
        before = c.restorable_now()
        c.primary().sql("INSERT INTO orders VALUES (2)")
        c.wait("a dump", lambda: c.listing()["dumps"], 60, 0.5)
        load = self.writes(c)
        c.upgrade()
        primary = c.wait_major("18")
        former, _ = c.await_backups(2)
        self.assert_nothing_lost(c, load)
        c.await_archived()
        c.wait("a dump of the upgraded data", lambda: [d["server_version"] // 10000 for d in c.listing()["dumps"]] == [15, 18], 60, 0.5)
        c.wait_green()
        listed = primary.archive("backup", "list").stdout
        say(listed + c.ask("status").stdout)
        self.assertIn(f"Archive {former} is of PostgreSQL 15", listed)
        self.assertNotIn("clusters have written", listed)
        self.assertEqual(primary.last_wal(), [])
        primary.archive("backup", "verify")

        self.assertEqual(c.restored(c.old_bin, ROWS.format(15), "--cluster", f"demo/{former}"), primary.sql(ROWS.format(15)))
        self.assertEqual(c.restored(c.new_bin, ROWS.format(18)), primary.sql(ROWS.format(18)))
        refused = primary.archive("restore", "--in-place", "--time", before, "--yes", check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("Restore it into a new cluster of version 15", refused.stderr)

        drill = ("backup", "drill", "--in", c.folder("drill"), "--bin-dir")
        refused = primary.archive(*drill, c.new_bin, "--time", before, check=False)
        self.assertIn("the backup is of PostgreSQL 15, and the programs here are of 18", refused.stderr)
        primary.archive(*drill, c.old_bin, "--time", before, "--check", "app=SELECT count(*) = 1 FROM orders")
        primary.archive(*drill, c.new_bin, "--check", "app=SELECT count(*) = 2 FROM orders")

        self.assertIn(c.listing()["dumps"][-1]["dump"], primary.archive("backup", "fetch", "--to", c.folder("fetched")).stdout)
        next(m for m in c.members if m is not primary).archive("backup", "dump", "--keep", "2")
        self.assertEqual([d["server_version"] // 10000 for d in c.listing()["dumps"]], [18, 18])

        source = {f"restore/{key}": c.overrides[f"backup/{key}"] for key in ("url", "credentials")}
        fresh = self.cluster(1, name="past", overrides={"restore/cluster": "demo", "restore/time": before, **source}).start()
        self.assertEqual(fresh.wait_primary(120).sql("SELECT id FROM orders"), [(1,)])

    def test_a_long_term_backup_outlasts_the_upgrade_and_its_key(self):
        c = self.archiving(1, storage="directory", overrides={"backup/recipients": [PUBLIC]})
        [m], [former] = c.members, c.await_backups(1)

        def reload(settings):
            c.overrides.update(settings)
            m.write_config()
            m.ctl("reload", m.name)

        def await_kept(*servers):
            c.wait(f"the long-term backups are of {servers}", lambda: tuple(b["server"] for b in c.listing().get("long_term", [])) == servers, 60, 0.5)
        m.sql("CREATE TABLE orders AS SELECT 1 AS id")
        [empty] = m.backup_ids()
        old = c.old_backup(m, 24 * 400)
        shutil.rmtree(f"{c.backups}/demo/{former}/base/{empty}")
        reload({"backup/long_term/yearly": 2})
        await_kept("PostgreSQL 15")
        m.sql("INSERT INTO orders VALUES (2)")
        c.upgrade()
        c.wait_major("18")
        await_kept("PostgreSQL 15", "PostgreSQL 18")
        c.wait("the last WAL is stored", lambda: not m.last_wal(), 60)
        reload({"backup/recipients": [OTHER_KEY]})
        shutil.rmtree(f"{c.backups}/demo/{former}")

        name, key = f"demo/long-term/{old}", c.identity()
        self.assertEqual(c.restored(c.old_bin, "SELECT id FROM orders", "--cluster", name, "--identity", key), [(1,)])
        m.archive("backup", "drill", "--in", c.folder("drill"), "--bin-dir", c.old_bin, "--cluster", name, "--identity", key)
        fresh = self.cluster(1, name="past", overrides={"restore/cluster": name, "restore/url": c.overrides["backup/url"], "restore/identity": key}).start()
        self.assertEqual(fresh.wait_primary(120).sql("SELECT id FROM orders"), [(1,)])
        reload({"backup/long_term/yearly": 1})
        await_kept("PostgreSQL 18")

    def test_the_old_programs_are_removed_from_the_rollback_standby(self):
        c = self.archiving(lag="3s")
        c.primary().sql("CREATE TABLE orders AS SELECT 1 AS id")
        c.upgrade()
        held = c.held()

        def offers_undo():
            return "is possible" in " ".join(c.primary().ctl("status").stdout.split())
        c.wait("the status offers --undo", offers_undo, 60, 0.5)
        c.previous_bin_dir = None
        held.stop()
        held.start()
        c.wait("its agent is back", held.status, 60)
        c.wait("the status no longer offers it", lambda: not offers_undo(), 60, 0.5)
        self.assertNotEqual(c.ask("upgrade", "--undo", "--accept-loss", check=False).returncode, 0)

        c.ask("upgrade", "--finish")
        primary = c.wait_major(c.new)
        c.await_backups(2)
        before = c.restorable_now()
        primary.sql("DELETE FROM orders")
        primary.archive("restore", "--in-place", "--time", before, "--yes")
        self.assertEqual(c.wait_primary().sql("SELECT id FROM orders"), [(1,)])

    def test_undone(self):
        c = self.archiving(lag="3s")
        c.primary().sql("CREATE TABLE orders AS SELECT 1 AS id")
        before = c.restorable_now()
        c.primary().sql("INSERT INTO orders VALUES (2)")
        c.upgrade()
        held = c.held()
        _, upgraded = c.await_backups(2)
        c.wait_green()
        say(c.ask("status").stdout)
        c.primary().sql("INSERT INTO orders VALUES (3)")
        between = c.restorable_now()
        c.primary().sql("INSERT INTO orders VALUES (4)")
        c.ask("upgrade", "--undo", "--accept-loss")
        self.assertIs(c.wait_major("15"), held)
        c.await_backups(3)
        held.sql("INSERT INTO orders VALUES (5)")
        c.await_archived()
        c.wait_green()
        c.wait("the last WAL is stored", lambda: not any(m.last_wal() for m in c.members), 60)
        say(held.archive("backup", "list").stdout + c.ask("status").stdout)

        ids = "SELECT array_agg(id ORDER BY id) FROM orders"
        self.assertEqual(c.restored(c.old_bin, ids), [([1, 2, 5],)])
        self.assertEqual(c.restored(c.new_bin, ids, "--time", between), [([1, 2, 3],)])
        self.assertEqual(c.restored(c.new_bin, ids, "--cluster", f"demo/{upgraded}"), [([1, 2, 3, 4],)])
        self.assertIn("new cluster of version 18", held.archive("restore", "--in-place", "--time", between, "--yes", check=False).stderr)
        held.archive("restore", "--in-place", "--time", before, "--yes")
        self.assertEqual(c.wait_primary().sql(ids), [([1],)])

    def test_the_storage_is_away(self):
        """An upgrade does not begin then, but goes on. A failed attempt leaves the archive whole."""
        c = self.archiving(1, gates=True)
        member, storage = c.members[0], c.storage.storage
        load = self.writes(c)
        storage.control({"faults": ["503"] * 100000})
        c.wait("archiving fails", lambda: member.status()["archive"]["problem"], 90)
        self.assert_refused(c, because="WAL archiving fails")
        storage.control({"faults": []})
        c.wait_green(90)

        broken = os.path.join(c.gates, "broken-linked")
        with open(broken, "w", encoding="ascii"):
            self.assert_refused(c, because="the upgrade failed")
        os.remove(broken)
        c.wait_writes(load, 20)
        c.wait("the copy of the WAL is dropped", lambda: not member.last_wal(), 60)
        self.assertFalse(member.logged("the archive of the former data is complete"))
        c.wait("nothing is in the way", lambda: not member.status()["upgrade"]["obstacle"], 60)

        def fail_once_stopped(_verb, _path):
            if member.last_wal():
                raise Refused(503, "SlowDown")
        usual, storage.before = storage.before, fail_once_stopped
        c.upgrade()
        self.assert_nothing_lost(c, load)
        c.wait("the upload fails", lambda: member.logged("the last WAL of the former data could not be archived"), 90)
        member.agent.kill()
        storage.before = usual
        member.start_agent()
        former, _ = c.await_backups(2)
        c.wait("the last WAL is stored", lambda: not member.last_wal(), 60)
        self.assertEqual(c.restored(c.old_bin, ROWS.format(15), "--cluster", f"demo/{former}"), member.sql(ROWS.format(15)))
        c.wait_green()


if __name__ == "__main__":
    main()
