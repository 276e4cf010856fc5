#!/usr/bin/env python3
"""What happens to archives and to those who restore them: lost and damaged objects, volumes that are away or too small, another cluster
in the same place, servers that changed since the backup: docs/BACKUP.md."""
import json
import os
import pathlib
import subprocess
import time

import disks
from archive_case import ArchivingCluster, RestoredServer
from base import BOUND, ClusterCase, main, say

ORDERS = "SELECT count(*) FROM orders"


class Trouble(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 1, "profile": "fast", "storage": "directory"}

    def setUp(self):
        super().setUp()
        self.m = self.c.primary()

    def run_here(self, *args, cwd="/", member=None):
        m = member or self.m
        out = subprocess.run(m.archive_argv(*args), capture_output=True, text=True, timeout=300, stdin=subprocess.DEVNULL, cwd=cwd,
                             env=m.cluster.environment(), check=False)
        say(f"mainstay {' '.join(args)}: exit {out.returncode}: {out.stdout.strip()} {out.stderr.strip()}")
        return out

    def backed_up(self):
        """A table of 1000 rows, a backup with it, and a time after that."""
        self.m.sql("DROP TABLE IF EXISTS orders")
        self.m.sql("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        self.assertEqual(self.run_here("backup", "--full").returncode, 0)
        return self.c.restorable_now()

    def more(self, times):
        for _ in range(times):
            self.m.sql("INSERT INTO orders SELECT generate_series(1, 1000)")
            self.m.superuser("SELECT pg_switch_wal()")
            time.sleep(1.2)
        self.c.await_archived()

    def restored(self, folder):
        server = RestoredServer(self.c, folder)
        rows = server.sql(ORDERS)[0][0]
        server.stop()
        return rows

    def wal(self):
        """The folder of the newest archive's WAL, and the whole segments in it."""
        top = os.path.join(self.c.backups, "demo")
        folder = os.path.join(top, max(n for n in os.listdir(top) if n.startswith("2")), "wal")
        return folder, sorted(n for n in os.listdir(folder) if n.endswith(".zst"))


class Objects(Trouble):
    def test_wal_that_is_damaged_or_lost_later(self):
        """It is no obstacle to a restore to a second before, and is named to all others."""
        when = self.backed_up()
        self.more(4)
        folder, segments = self.wal()
        path = os.path.join(folder, segments[-1])
        with open(path, "rb") as f:
            good = f.read()
        with open(path, "wb") as f:
            f.write(good[:len(good) // 2] + bytes([good[len(good) // 2] ^ 0xff]) + good[len(good) // 2 + 1:])
        space = self.c.folder("damaged")
        self.assertEqual(self.run_here("restore", "--to", f"{space}/a", "--time", when).returncode, 0)
        self.assertEqual(self.restored(f"{space}/a"), 1000)
        for args in (("restore", "--to", f"{space}/b"), ("backup", "verify")):
            out = self.run_here(*args)
            self.assertNotEqual(out.returncode, 0)
            self.assertIn(segments[-1], out.stderr)

        os.unlink(path)
        self.assertIn("can be restored", self.run_here("backup", "list").stdout)
        self.assertNotIn("1969", self.run_here("restore", "--to", f"{space}/c", "--time", "2020-01-01 00:00Z").stderr)
        self.assertEqual(self.run_here("restore", "--to", f"{space}/c", "--time", when).returncode, 0)
        self.assertEqual(self.restored(f"{space}/c"), 1000)
        self.assertIn(segments[-1][:24], self.run_here("backup", "verify").stderr)
        self.backed_up()  # behind it
        self.assertEqual(self.run_here("restore", "--in-place", "--yes", "--time", when).returncode, 0)
        self.m = self.c.wait_primary(BOUND)
        self.assertEqual(self.m.sql(ORDERS), [(1000,)])

    def test_where_to(self):
        """Relative, and with a slash at the end."""
        self.backed_up()
        self.c.await_archived()
        space = self.c.folder("space")
        self.assertEqual(self.run_here("restore", "--to", "restored", cwd=space).returncode, 0)
        self.assertEqual(self.restored(f"{space}/restored"), 1000)
        self.c.folder("space/empty")
        self.assertEqual(self.run_here("restore", "--to", f"{space}/empty/").returncode, 0)
        self.assertTrue(os.path.exists(f"{space}/empty.wal"))
        self.assertEqual(self.restored(f"{space}/empty"), 1000)

    def test_a_database_that_is_half_dropped(self):
        self.m.superuser("CREATE DATABASE half")
        self.m.superuser("UPDATE pg_database SET datconnlimit = -2 WHERE datname = 'half'")
        self.assertEqual(self.run_here("backup", "dump").returncode, 0)
        self.m.superuser("DROP DATABASE half")


class Mount(Trouble):
    def test_a_volume_that_is_away(self):
        """Also when the agent starts meanwhile: WAL waits."""
        self.backed_up()
        for restart in (False, True):
            os.rename(self.c.backups, self.c.backups + ".real")
            os.mkdir(self.c.backups, 0o700)
            self.c.own(self.c.backups)
            if restart:
                self.m.agent.terminate(20)
                self.m.start_agent()
                self.c.wait_primary(BOUND)
            for _ in range(3):
                self.m.sql("INSERT INTO orders SELECT generate_series(1, 1000)")
                self.m.superuser("SELECT pg_switch_wal()")
                time.sleep(1)
            self.c.wait("a warning", lambda: "mount the volume" in " ".join(self.m.ctl("status").stdout.split()), BOUND, 1)
            subprocess.run(["rm", "-r", self.c.backups], check=True)
            os.rename(self.c.backups + ".real", self.c.backups)
            self.more(1)
        self.assertEqual(self.run_here("backup", "verify").returncode, 0)
        folder = self.c.folder("whole")
        self.assertEqual(self.run_here("restore", "--to", f"{folder}/x").returncode, 0)
        self.assertEqual(self.restored(f"{folder}/x"), 9000)


class Prepared(Trouble):
    def test_settings_that_were_raised_since_the_backup(self):
        """Two-phase commits, which the server had no room for when it was backed up; and more connections."""
        self.backed_up()
        self.m.overrides["postgresql/parameters"] = {"max_prepared_transactions": "20", "max_connections": "300"}
        self.m.write_config()
        self.m.ctl("reload", self.m.name)
        pending = "SELECT pending_restart FROM pg_settings WHERE name = 'max_prepared_transactions'"
        self.c.wait("the server has read it", lambda: self.m.superuser(pending) == "t", BOUND)
        self.m.ctl("restart", self.m.name, "--yes")
        self.m = self.c.wait_primary(BOUND)
        self.assertEqual(self.m.superuser("SHOW max_prepared_transactions"), "20")
        for statement in ("BEGIN; INSERT INTO orders VALUES (-1); PREPARE TRANSACTION 'ended'", "COMMIT PREPARED 'ended'",
                          "BEGIN; INSERT INTO orders VALUES (-2); PREPARE TRANSACTION 'open'"):
            self.m.superuser(statement, "app")
        when = self.c.restorable_now()
        self.m.superuser("ROLLBACK PREPARED 'open'", "app")
        self.m.sql("DELETE FROM orders")
        self.more(1)
        folder = self.c.folder("later")
        self.assertEqual(self.run_here("restore", "--to", f"{folder}/x", "--time", when).returncode, 0)
        self.assertEqual(self.restored(f"{folder}/x"), 1001)
        drill = self.run_here("backup", "drill", "--in", folder, "--time", when, "--check", "app=SELECT count(*) = 1001 FROM orders")
        self.assertEqual(drill.returncode, 0)
        self.assertEqual(self.run_here("restore", "--in-place", "--yes", "--time", when).returncode, 0)
        self.m = self.c.wait_primary(BOUND)
        self.assertEqual(self.m.sql(ORDERS), [(1001,)])


class Neighbours(Trouble):
    def test_another_cluster_in_the_same_place(self):
        """Two namespaces with a release of the same name: nobody deletes or restores what is the other's."""
        for hours in (5, 4):  # the first would expire, if it were the neighbour's
            self.c.old_backup(self.m, hours)
        when = self.backed_up()
        own = self.wal()[0].split("/")[-2]
        with ArchivingCluster(1, profile="fast", storage="directory") as other:
            other.overrides["backup/url"] = f"file://{self.c.backups}"
            other.start()
            other.prepare()
            neighbour = other.wait_primary(120)
            neighbour.sql("CREATE TABLE staging AS SELECT 1 AS id")
            expired, _ = [self.c.old_backup(neighbour, hours) for hours in (3, 2)]
            before = self.m.backup_ids()
            self.assertEqual(self.run_here("backup", "--expire", "1h", member=neighbour).returncode, 0)
            self.assertEqual(before - self.m.backup_ids(), {expired})
            time.sleep(3)
            self.assertIn("2 clusters have written here", self.run_here("backup", "list").stdout)
            folder = self.c.folder("both")
            refused = self.run_here("restore", "--to", f"{folder}/x")
            self.assertEqual(refused.returncode, 1)
            self.assertIn(f"--cluster demo/{own}", refused.stderr)
            self.assertEqual(self.run_here("restore", "--to", f"{folder}/x", "--cluster", f"demo/{own}").returncode, 0)
            self.assertEqual(self.restored(f"{folder}/x"), 1000)
            self.m.sql("DELETE FROM orders")
            self.assertEqual(self.run_here("restore", "--in-place", "--yes", "--time", when).returncode, 0)
            self.m = self.c.wait_primary(BOUND)
            self.assertEqual(self.m.sql(ORDERS), [(1000,)])


class Retention(Trouble):
    OPTIONS = {**Trouble.OPTIONS, "interval": "1h", "overrides": {"backup/keep": "5h"}}

    def test_the_agent_deletes_what_is_too_old(self):
        """While backups fail, backup.keep counts from the newest. The last one before backup.keep stays, with its WAL: the oldest seconds are restored from it."""
        self.c.wait("the first backup", lambda: "a base backup is complete" in self.m.agent_text(), 2 * BOUND, 0.5)
        [expired] = self.m.backup_ids()
        self.c.backdate(expired, 9)
        self.m.sql("CREATE TABLE orders (id int)")
        self.more(3)
        needed = self.c.old_backup(self.m, 7)
        self.more(1)
        young = self.c.old_backup(self.m, 3)
        [archive] = pathlib.Path(self.c.backups, "demo").glob("*z_*")
        first_segment = min(archive.glob("wal/*.zst"))
        unreadable = pathlib.Path(self.m.data_dir, "unreadable")
        unreadable.touch(0o000)
        self.m.agent.terminate(30)  # the next one finds that a backup is due
        self.m.start_agent()
        self.c.wait("it fails", lambda: "\nmainstay_backup_failing 1" in self.m.http("/metrics")[1], 2 * BOUND, 0.5)
        time.sleep(2)  # for a deletion that would follow
        self.assertEqual(self.m.backup_ids(), {expired, needed, young}, "5 h before the newest one are kept")
        self.assertTrue(first_segment.exists())
        unreadable.unlink()
        self.m.agent.terminate(30)  # the next one does not wait to try again
        self.m.start_agent()
        self.c.wait("the next backup", lambda: self.m.agent_text().count("a base backup is complete") == 2, 2 * BOUND, 0.5)
        self.c.wait("old WAL is deleted", lambda: not first_segment.exists(), BOUND)
        left = sorted(self.m.backup_ids())
        self.assertEqual(left[:-1], [needed, young])
        self.assertEqual(sorted(os.listdir(archive / "base")), left)
        target = self.c.folder("kept") + "/data"
        self.m.archive("restore", "--to", target, "--backup", needed)
        self.assertEqual(self.restored(target), 4000)


class DamagedStandby(Trouble):
    OPTIONS = {"n": 2, "profile": "fast", "storage": "directory"}

    def backups(self):
        return [b for a in json.loads(self.m.archive("backup", "list", "-o", "json").stdout)["archives"] for b in a["backups"]]

    def test_the_next_member_is_read(self):
        standby = next(m for m in self.c.members if m is not self.m)
        # VACUUM would send the standby whole pages, and so repair the damage.
        self.m.sql("CREATE TABLE orders WITH (autovacuum_enabled = off) AS SELECT id, md5(id::text) FROM generate_series(1, 200000) AS id", timeout=60)
        for m in (self.m, standby):
            self.c.standbys_have(self.m)
            m.superuser("CHECKPOINT")
        with open(os.path.join(standby.data_dir, self.m.superuser("SELECT pg_relation_filepath('orders')", "app")), "r+b") as f:
            f.seek(8192 * 100 + 5000)
            f.write(b"\xff" * 64)
            os.fsync(f.fileno())
        self.c.overrides["backup/interval"] = "1m"  # the first backup is due at once, and is a full one
        for m in (standby, self.m):
            m.write_config()
            m.ctl("reload", m.name)
        self.c.wait("a backup of the primary", lambda: [b for b in self.backups() if not b["from_standby"]], 6 * BOUND, 2)
        self.c.wait("which the status explains", lambda: f"because one could not be read: {standby.name}: " in " ".join(self.m.ctl("status").stdout.split()), BOUND)
        base = os.path.join(os.path.dirname(self.wal()[0]), "base")
        self.assertEqual(sorted(os.listdir(base)), sorted(b["backup"] for b in self.backups()), "parts of what failed")


class Small(Trouble):
    def test_a_volume_without_room(self):
        """Nothing is copied, and the status says how much is missing."""
        self.backed_up()
        self.c.await_archived()
        overrides = {"restore/cluster": "demo", "restore/url": f"file://{self.c.backups}"}
        with ArchivingCluster(1, profile="fast", storage="directory", overrides=overrides) as fresh:
            member = fresh.members[0]
            volume, owner = os.path.dirname(member.data_dir), os.stat(member.home)
            disks.run("mount", "-t", "tmpfs", "-o", f"size=32m,mode=700,uid={owner.st_uid},gid={owner.st_gid}", "tmpfs", volume)
            fresh.start()
            fresh.wait("what is missing", lambda: "MB are missing" in " ".join(member.ctl("status", check=False).stdout.split()), BOUND, 1)
            say(member.ctl("status").stdout)
            self.assertLess(sum(os.path.getsize(os.path.join(top, n)) for top, _, names in os.walk(volume) for n in names), 1 << 20)

    def test_room_for_what_is_copied(self):
        """To a time soon after the backup no more WAL is copied than up to then, however much there is."""
        when = self.backed_up()
        self.m.sql("CREATE TABLE later AS SELECT 1 AS i")
        for _ in range(30):
            self.m.superuser("SELECT pg_logical_emit_message(true, 'a', 'b')")
            self.m.superuser("SELECT pg_switch_wal()")
        self.c.await_archived()
        self.c.await_restorable(when)  # whole segments carry no time
        volume, owner = self.c.folder("small"), os.stat(self.m.home)
        data = int(subprocess.run(["du", "-sm", "--exclude=pg_wal", self.m.data_dir], capture_output=True, text=True, timeout=20, check=True).stdout.split()[0])
        disks.run("mount", "-t", "tmpfs", "-o", f"size={data + 120}m,mode=700,uid={owner.st_uid},gid={owner.st_gid}", "tmpfs", volume)
        self.assertEqual(self.run_here("restore", "--to", f"{volume}/data", "--time", when).returncode, 0)
        self.assertLess(len(os.listdir(f"{volume}/data.wal")), 10)


if __name__ == "__main__":
    disks.private_mounts()
    main()
