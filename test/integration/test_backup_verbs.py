#!/usr/bin/env python3
"""`backup`, `backup verify` and `restore --to` as a person meets them: what they say, interruptions, a storage that deletes nothing."""
import contextlib
import glob
import json
import os
import pty
import select
import shutil
import signal
import subprocess
import threading
import time

from archive_case import ArchivingCluster, RestoredServer, s3_server
from base import BOUND, ClusterCase, main, say
from coordinator_case import ClusterWithCoordinators, CoordinatorCase


class Case(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 1, "profile": "fast"}

    def setUp(self):
        super().setUp()
        self.m, self.storage = self.c.primary(), self.c.storage.storage
        self.addCleanup(setattr, self.storage, "before", self.storage.before)
        self.to = self.c.folder(self.id().rpartition(".")[2]) + "/data"
        self.m.sql("DROP TABLE IF EXISTS orders")
        self.m.sql("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        self.m.archive("backup", "--full")

    def backups(self):
        return [b for a in json.loads(self.m.archive("backup", "list", "-o", "json").stdout)["archives"] for b in a["backups"]]

    def restored(self, *args):
        self.m.archive("restore", "--to", self.to, *args)
        server = RestoredServer(self.c, self.to)
        rows = server.sql("SELECT count(*) FROM orders")[0][0]
        server.stop()
        return rows


class Verbs(Case):
    def interrupt(self, verb, part, args, beforehand):
        for how, code in ((signal.SIGINT, 130), (signal.SIGKILL, -signal.SIGKILL)):
            with self.c.held(self.m, verb, part, *args) as process:
                process.send_signal(how)
                out, err = process.communicate(timeout=BOUND)
            say(out + err)
            self.assertRegex(out, beforehand)
            self.assertEqual((process.returncode, "interrupted" in err), (code, how == signal.SIGINT))

    def test_backup_and_verify_again(self):
        before = len(self.backups())
        self.interrupt("PUT", "/backup_manifest-", ["backup"], r"Backing up demo to s3://.*\nThe last full backup took \d")
        self.assertEqual(len(self.backups()), before)
        self.m.archive("backup")
        self.assertEqual(len(self.backups()), before + 1)
        self.interrupt("GET", "/base-0", ["backup", "verify"], r"Reading .* about \d")
        self.m.archive("backup", "verify")

    def test_restore_again(self):
        restore = ["restore", "--to", self.to]
        for part in ("/base-0", "/wal/0"):
            self.interrupt("GET", part, restore, r"takes +about \d")
        # The first such request may be a late one of the killed process, so it does not show that this one has begun.
        with self.c.holding("GET", "/wal/0", every=True) as reached:
            process = self.m.begin_archive(*restore, output=subprocess.PIPE)
            self.assertTrue(any("an unfinished restore" in line for line in process.stdout) and reached.wait(BOUND))
            self.assertIn("is under way", self.m.archive(*restore, check=False).stderr)
            os.mknod(f"{self.to}/postmaster.pid")  # whatever the directory looks like meanwhile, nobody is told to remove it
            self.assertIn("is under way", self.m.archive(*restore, check=False).stderr)
            os.unlink(f"{self.to}/postmaster.pid")
            process.kill()
            process.communicate()
        os.rename(self.to, self.to + ".aside")
        os.makedirs(self.to + "/somebody's")
        self.c.own(self.to)
        self.assertIn("is not empty", self.m.archive(*restore, check=False).stderr)
        shutil.rmtree(self.to)
        os.rename(self.to + ".aside", self.to)
        for last in ("backup_label", "global/pg_control"):  # as in the middle of a large backup
            os.unlink(f"{self.to}/{last}")
        self.assertEqual(self.restored(), 1000)
        self.assertIn("is not empty", self.m.archive(*restore, check=False).stderr)

    def test_restore_goes_on(self):
        self.c.await_archived()
        with self.c.held(self.m, "GET", "/wal/0", "restore", "--to", self.to) as process:
            process.kill()
            process.communicate()
        with self.c.parts_read() as parts:
            self.assertEqual(self.restored(), 1000)
        self.assertEqual(parts, [])
        self.assertFalse(os.path.exists(self.to + ".resume"))

    def test_a_stalled_restore_says_so(self):
        with self.c.held(self.m, "GET", "/wal/0", "restore", "--to", self.to) as process:
            line = process.stderr.readline() if select.select([process.stderr], [], [], BOUND)[0] else ""
            process.kill()
            process.communicate()
        self.assertRegex(line, r"copying WAL: .* \(stalled for \d")

    @contextlib.contextmanager
    def half_restored(self, terminated=False):
        """A new cluster of three, and its member that went away while it restored."""
        self.c.await_archived()
        source = {"restore/cluster": "demo", **{f"restore/{key}": self.c.overrides[f"backup/{key}"] for key in ("url", "credentials")}}
        with ArchivingCluster(3, profile="fast", name="next", storage="directory", overrides=source) as fresh:
            with self.c.holding("GET", "/wal/0") as reached:
                fresh.start()
                self.assertTrue(reached.wait(BOUND))
                [first] = [m for m in fresh.members if os.path.exists(m.data_dir + ".restored.resume/point")]
                fresh.wait("status has the progress", lambda: "this member creates it (bootstrap: copying" in str(first.status()), BOUND)
                self.assertNotIn("Bring a replica back", str(first.status()))
                if terminated:
                    first.agent.terminate(BOUND)
                    self.assertNotIn("the handover timed out", first.agent_text())
                first.kill_all()
            yield fresh, first

    def test_a_new_cluster_waits_for_the_member_that_has_begun(self):
        for terminated in (False, True):
            with self.subTest(terminated=terminated):
                self.goes_on_when_back(terminated)

    def goes_on_when_back(self, terminated):
        with self.half_restored(terminated) as (fresh, first), self.c.parts_read() as parts:
            other = next(m for m in fresh.members if m is not first)
            waits = f"{first.name} had begun to create it, and does not answer"
            fresh.wait("status says why", lambda: waits in " ".join(other.ctl("status", check=False).stdout.split()), BOUND)
            first.start()
            self.assertIs(fresh.wait_ready(2 * BOUND), first)
            self.assertEqual((parts, first.sql("SELECT count(*) FROM orders")), ([], [(1000,)]))

    def test_another_member_starts_over_if_that_one_may_not(self):
        with self.half_restored() as (fresh, first):
            first.overrides["tags/no_failover"] = True
            first.start()
            self.assertIsNot(fresh.wait_primary(2 * BOUND), first)
            fresh.wait("it has cloned", lambda: first.http("/replica")[0] == 200, BOUND)
            self.assertEqual((glob.glob(first.data_dir + ".restored*"), first.sql("SELECT count(*) FROM orders")), ([], [(1000,)]))

    def test_object_lock(self):
        """No deletion succeeds: archive, backups and restores go on, and what was refused goes when the lock has ended."""
        def locked(verb, _path):
            if verb == "DELETE":
                raise s3_server.Refused(403, "AccessDenied", "Access Denied because object protected by object lock.")
        unlocked, self.storage.before = self.storage.before, locked
        with self.storage.lock:
            part = max(name for name in self.storage.objects if name.endswith("/base-000001.tar.zst"))
            old = part.partition("/base/")[0] + "/base/20200101t000000z_0000/base-000001.tar.zst"
            self.storage.objects[old] = self.storage.objects[part]
        before = len(self.backups())
        self.assertIn("the storage refused", self.m.archive("backup", "--expire", "1h", check=False).stderr)
        self.assertEqual(len(self.backups()), before + 1)
        for _ in range(5):
            self.m.sql("INSERT INTO orders VALUES (0)")
            self.c.await_archived()
        self.assertIn("mainstay_archive_failing 0", self.m.http("/metrics")[1])
        self.m.archive("backup", "verify")
        self.assertEqual(self.restored(), 1005)
        self.storage.before = unlocked
        self.m.archive("backup", "--expire", "1h")
        self.assertNotIn(old, self.storage.objects)

    def test_parent_and_copy_side_by_side(self):
        """Both archive to one storage; each expires only its own backups, and gets its own rows back."""
        shared = {key: self.c.overrides[key] for key in ("backup/url", "backup/credentials")}
        with ArchivingCluster(1, profile="fast", name="copy", storage="directory") as fresh:
            fresh.overrides.update({**shared, "restore/cluster": "demo"})
            fresh.start()
            copy = fresh.wait_ready(2 * BOUND)
            old = {member: [self.c.old_backup(member, hours) for hours in (3, 2)] for member in (copy, self.m)}
            for member, other, rows in ((copy, self.m, 10), (self.m, copy, 20)):
                others = other.backup_ids()
                member.archive("backup", "--expire", "1h")
                self.assertEqual(member.backup_ids() & set(old[member]), {old[member][1]})
                self.assertEqual(other.backup_ids(), others)
                member.sql(f"DELETE FROM orders WHERE id > {rows}")
                member.cluster.await_archived()
            self.assertEqual(self.restored("--cluster", "copy"), 10)
            self.to += "-parent"
            self.assertEqual(self.restored(), 20)


class Fleet(ClusterWithCoordinators, ArchivingCluster):
    pass


class Progress(Case, CoordinatorCase):
    CLUSTER = Fleet
    OPTIONS = {**Case.OPTIONS, "overrides": {"backup/full_interval": "0s"}}  # the size of an increment is not known beforehand

    def on_a_terminal(self, argv):
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        process = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=terminal, stderr=terminal, cwd="/", env=self.c.environment())
        self.addCleanup(process.kill)
        shown, end = "", time.monotonic() + 3 * BOUND
        while process.poll() is None and time.monotonic() < end:
            if select.select([screen], [], [], 0.1)[0]:
                shown += os.read(screen, 1 << 16).decode(errors="replace")
        say(shown.replace("\r\033[K", "\n"))
        self.assertEqual(process.returncode, 0)
        return shown

    def slow_link(self, seconds, concerns):
        """Such requests take that long, one after the other: sending several at a time does not help."""
        link = threading.Lock()

        def pass_link(verb, path):
            if concerns(verb, path):
                with link:
                    time.sleep(seconds)
        self.storage.before = pass_link

    def test_of_objects_that_follow_each_other_quickly(self):
        for _ in range(24):
            self.m.superuser("SELECT pg_logical_emit_message(true, 'a', string_agg(md5(i::text), '')) FROM generate_series(1, 10000) AS i")
            self.m.superuser("SELECT pg_switch_wal()")
        when = self.c.restorable_now()
        self.slow_link(0.5, lambda verb, path: verb == "GET" and path.endswith(".zst") and ".tail/" not in path)
        with self.subTest("a terminal"):
            self.assertRegex(self.on_a_terminal(self.m.archive_argv("backup", "verify")), r"verify: reading: .* of .* left\)")
        with self.subTest("none"):
            self.assertRegex(self.m.archive("backup", "verify").stderr, r"verify: reading: .* of .* left\)")
        with self.subTest("a coordinator"):
            self.assertRegex(self.on_a_terminal(self.c.argv("restore", "--in-place", "--yes", "--time", when, timeout=180)),
                             r"(?s)takes +about \d.*step \d of \d, [^\r]*copying WAL")

    def test_of_a_backup_and_a_new_cluster(self):
        self.m.sql("CREATE TABLE noise AS SELECT sha512(i::text::bytea) FROM generate_series(1, 400000) AS i")
        self.addCleanup(self.m.sql, "DROP TABLE noise")
        self.slow_link(1.5, lambda verb, path: "/base-0" in path)
        self.assertRegex(self.on_a_terminal(self.c.argv("backup", timeout=180)), r"(?s)The last full backup took \d.* left\)")
        shared = {key: self.c.overrides[key] for key in ("backup/url", "backup/credentials")}
        with ArchivingCluster(1, profile="fast", name="copy", storage="directory") as fresh:
            fresh.overrides.update({**shared, "restore/cluster": "demo"})
            fresh.start()
            fresh.wait("status has the time left", lambda: "min left" in fresh.members[0].ctl("status", check=False).stdout, BOUND)
            first = fresh.wait_ready(2 * BOUND).archive_argv("backup")
            self.assertRegex(self.on_a_terminal(first), r"(?s)MB to copy: about \d.* left\)")


class Promotion(Case):
    OPTIONS = {"n": 2, "profile": "fast"}

    def test_in_the_middle_of_a_backup(self):
        """The standby that is read becomes the primary: that backup is dropped, and another is made."""
        standby = next(m for m in self.c.members if m is not self.m)
        self.c.standbys_have(self.m)
        process = standby.begin_archive("backup", "--full", "--host", standby.run_dir, "--port", str(standby.pg_port), "--user", "postgres",
                                        "--password-file", self.c.password_file, "--rate", str(4 << 20))
        self.addCleanup(process.kill)

        def copies():  # the files themselves, or what the server sends
            with open(f"/proc/{process.pid}/io", encoding="ascii") as f:
                read = int(f.readline().split()[1])
            return read > 2 << 20 or standby.superuser("SELECT count(*) FROM pg_stat_progress_basebackup WHERE backup_streamed > 0") == "1"
        self.c.wait("it copies", copies, BOUND)
        process.send_signal(signal.SIGSTOP)
        self.m.ctl("switchover")
        self.c.wait_primary(BOUND, other_than=self.m)
        process.send_signal(signal.SIGCONT)
        self.assertEqual(process.wait(2 * BOUND), 0)
        self.assertEqual([b["from_standby"] for b in self.backups()], [False, False])
        self.assertEqual({n.split("/")[4] for n in list(self.storage.objects) if "/base/" in n}, {b["backup"] for b in self.backups()})
        self.assertEqual(self.restored(), 1000)


if __name__ == "__main__":
    main()
