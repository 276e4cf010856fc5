#!/usr/bin/env python3
"""Restores of data whose WAL and tablespaces have volumes of their own, also when the power fails: docs/RESTORE.md."""
import glob
import os
import shutil
import signal
import subprocess

import disks
import procs
from archive_case import ArchivingCluster, RestoredServer
from base import BOUND, ClusterCase, main, say

ORDERS = "SELECT count(*) FROM orders"


class OnDisks(ArchivingCluster):
    """The first member has a disk each for its data, its WAL and a tablespace."""

    def __init__(self, **options):
        super().__init__(**options)
        self.wal, self.fast = self.folder("secrets/wal-disk"), self.folder("fast-disk")  # the shim allows paths below the secrets
        shelf, first = disks.Shelf(self.scratch), self.members[0]
        self.disks = [shelf.disk(str(i), folder, self.user) for i, folder in enumerate((os.path.dirname(first.data_dir), self.wal, self.fast))]
        for folder in (self.wal, self.fast):
            os.rmdir(folder + "/lost+found")
        first.overrides["postgresql/initdb"] = [f"--waldir={self.wal}/wal"]


class Volumes(ClusterCase):
    CLUSTER = OnDisks
    OPTIONS = {"n": 1, "profile": "fast"}

    def setUp(self):
        self.tearDownClass()  # each test counts the folders of a new cluster
        super().setUp()
        self.m = self.c.primary()

    def create(self):
        self.m.superuser(f"CREATE TABLESPACE fast OWNER app LOCATION '{self.c.fast}'")
        self.m.sql("CREATE TABLE orders TABLESPACE fast AS SELECT generate_series(1, 1000) AS id")

    def backed_up(self):
        """The arguments of a restore to 1000 rows; now there are 10."""
        self.create()
        self.m.archive("backup")
        when = self.c.restorable_now()
        self.m.sql("DELETE FROM orders WHERE id > 10")
        return "restore", "--in-place", "--yes", "--time", when

    def rows(self):
        return self.c.wait_primary(BOUND).sql(ORDERS)[0][0]

    def former(self):
        return sorted(glob.glob(self.m.data_dir + ".old-*"))

    def rows_in(self, folder):
        server = RestoredServer(self.c, folder)
        rows = server.sql(ORDERS)[0][0]
        server.stop()
        os.unlink(server.log)
        return rows

    def only_the_present(self):
        links = [self.m.data_dir + "/pg_wal"] + glob.glob(self.m.data_dir + "/pg_tblspc/*")
        self.assertEqual(glob.glob(self.c.wal + "/*") + glob.glob(self.c.fast + "/*"), [os.readlink(link) for link in links])

    def test_each_copy_has_folders_of_its_own(self):
        """Former data stay whole through later restores, and deleting what the command names leaves nothing of them."""
        restore = self.backed_up()
        for rows in (20, 30, 40):
            told = self.m.archive(*restore).stdout
            self.assertEqual(self.rows(), 1000)
            self.assertEqual(os.path.dirname(os.path.realpath(self.m.data_dir + "/pg_wal")), self.c.wal)
            self.m.sql(f"DELETE FROM orders WHERE id > {rows}")
        say(told)
        self.assertEqual([self.rows_in(old) for old in self.former()], [10, 20, 30])
        for folder in told.partition("delete:\n")[2].split():
            self.assertTrue(folder.startswith(self.c.scratch.path + "/"), folder)
            shutil.rmtree(folder)
        self.only_the_present()
        self.assertEqual((self.former(), self.rows()), ([], 40))

    def test_former_data_go_when_it_follows(self):
        self.m.archive(*self.backed_up())
        self.c.add_member()
        self.c.wait_ready(2 * BOUND)
        self.m.ctl("switchover")
        self.c.wait("the former data are gone", lambda: not self.former(), BOUND)
        self.assertEqual((glob.glob(self.c.fast + "/PG_*"), os.listdir(self.c.wal)), ([], ["wal.mainstay-1"]))
        self.assertEqual(self.m.sql(ORDERS), [(1000,)])

    def test_power_cuts(self):
        """The former data or the restored ones, never neither; and the same command goes on."""
        restore, earlier = self.backed_up(), self.m.data_dir + ".earlier"
        steps = [earlier + "/backup_label", self.c.wal + "/wal.mainstay-1", earlier + "/backup_label.old", earlier + "/mainstay.restored",
                 self.m.data_dir + ".old-*"]
        for step in steps:
            pids = self.m.all_pids()
            process = self.m.begin_archive(*restore)
            self.c.wait(step, lambda s=step, p=process: glob.glob(s) or p.poll() is not None, BOUND, 0.001)
            process.kill()
            procs.send(pids, signal.SIGSTOP)
            self.assertIn(process.wait(BOUND), (0, -signal.SIGKILL))
            self.m.kill_all()
            for disk in self.c.disks:
                disk.power_cut()
            self.m.start()
            say(f"cut at {step}: {self.rows()} rows")
            self.assertIn(self.rows(), (1000,) if self.former() else (10, 1000))
        # As after a cut between the two renames of the swap.
        os.rename(self.former()[0], earlier)
        self.m.archive(*restore)
        self.assertEqual(self.rows(), 1000)
        self.assertIn(10, [self.rows_in(old) for old in self.former()])

    def test_interrupted(self):
        """^C gives the room back on all volumes. A second restore leaves the first alone."""
        restore = self.backed_up()
        before = self.folders()
        with self.c.held(self.m, "GET", "/wal/0", *restore) as process:
            self.assertIn("another restore is under way", self.m.archive(*restore, check=False).stderr)
            process.send_signal(signal.SIGINT)
            self.assertIn("nothing was changed", process.communicate(timeout=BOUND)[1])
        self.assertEqual((process.returncode, self.rows()), (130, 10))
        self.assertEqual(self.folders(), before)
        for how in (signal.SIGINT, signal.SIGKILL):
            process = self.m.begin_archive(*restore, output=subprocess.PIPE)
            procs.send([self.c.wait("the replay", self.replaying, BOUND, 0.001)], signal.SIGSTOP)
            process.send_signal(how)
            say(process.communicate(timeout=BOUND)[1])
            if how == signal.SIGINT:
                self.assertEqual(self.folders(), before)
        self.m.archive(*restore)
        self.assertEqual(self.rows(), 1000)

    def test_a_killed_restore_goes_on(self):
        """As when the connection of `kubectl exec` ends. A file that has changed meanwhile is not trusted."""
        restore = self.backed_up()
        for damaged in (False, True):
            with self.c.held(self.m, "GET", "/wal/0", *restore) as process:
                process.send_signal(signal.SIGHUP)
                process.communicate(timeout=BOUND)
            self.c.wait("status tells of the copy", lambda: "restore in place was interrupted" in str(self.m.status()), BOUND)
            if damaged:
                os.truncate(self.m.data_dir + ".earlier/global/pg_control", 0)
            with self.c.parts_read() as parts:
                self.assertEqual("Going on where" in self.m.archive(*restore).stdout, not damaged)
            self.assertEqual((bool(parts), self.rows()), (damaged, 1000))
            self.assertEqual(os.path.dirname(os.path.realpath(self.m.data_dir + "/pg_wal")), self.c.wal)
            self.assertEqual(glob.glob(self.m.data_dir + ".earlier.resume"), [])
            self.m.sql("DELETE FROM orders WHERE id > 10")

    def folders(self):
        return [sorted(glob.glob(disk.folder + "/*/")) for disk in self.c.disks]

    def replaying(self):
        try:
            with open(self.m.data_dir + ".earlier/postmaster.pid", encoding="utf-8") as f:
                return abs(int(f.readline()))
        except (FileNotFoundError, ValueError):
            return None

    def test_a_tablespace_that_is_newer_than_the_backup(self):
        """Its replay would write into the files of the running server."""
        self.m.archive("backup")
        before = self.c.restorable_now()
        self.create()
        when = self.c.restorable_now()
        self.m.sql("DELETE FROM orders WHERE id > 10")
        self.m.superuser("CHECKPOINT")
        space = self.c.folder("space")
        told = [self.m.archive(*args, "--time", when, check=False).stderr for args in (("backup", "drill", "--in", space), ("restore", "--to", space + "/x"))]
        self.m.ctl("restart", self.m.name, "--yes")
        self.assertEqual(self.rows(), 10)
        for text in told + [self.m.archive("restore", "--in-place", "--yes", "--time", when, check=False).stderr]:
            self.assertIn(f"would overwrite the files in {self.c.fast}/PG_", text)
        self.assertEqual(glob.glob(self.m.data_dir + ".earlier*") + os.listdir(space + "/x"), [])
        self.m.archive("restore", "--in-place", "--yes", "--time", before)

    def test_founding(self):
        """pg_wal goes where initdb would have put it, but over nobody's WAL; an interrupted founding begins anew."""
        when = self.backed_up()[-1]
        source = {"restore/cluster": "demo", "restore/time": when, **{f"restore/{key}": self.c.overrides[f"backup/{key}"] for key in ("url", "credentials")}}
        with OnDisks(n=1, profile="fast", name="next", overrides=source) as fresh:
            member, wal = fresh.members[0], fresh.folder("secrets/wal-disk/wal")
            with open(wal + "/000000010000000000000009", "wb") as left:
                fresh.start()
            fresh.wait("a refusal", lambda: "is not empty: move its files away" in member.agent_text(), BOUND)
            os.unlink(left.name)
            for step, files in (("the move of pg_wal", "/*"), ("the replay", "/[0R]*")):
                fresh.wait(step, lambda files=files: glob.glob(wal + files), 2 * BOUND, 0.001)
                member.kill_all()
                member.start()
            self.assertEqual(fresh.wait_primary(2 * BOUND).sql(ORDERS), [(1000,)])
            self.assertEqual(os.readlink(member.data_dir + "/pg_wal"), wal)


if __name__ == "__main__":
    disks.private_mounts()
    main()
