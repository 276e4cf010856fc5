#!/usr/bin/env python3
"""postgresql.wal_dir through a cluster's life, and what `status` says of WAL that fills a volume: docs/VOLUMES.md."""
import os
import re
import shutil
import signal
import threading

import disks
import procs
from archive_case import ArchivingCluster
from base import BOUND, ClusterCase, main, say


class SharedWalDir(ArchivingCluster):
    """All members have the same one, which must not make them remove each other's WAL."""

    def __init__(self, **options):
        super().__init__(**options)
        self.wal = self.folder("secrets/wal")  # the shim allows paths below the secrets
        self.overrides["postgresql/wal_dir"] = self.wal


def wal_of(member):
    return os.path.realpath(member.data_dir + "/pg_wal")


class WalDir(ClusterCase):
    CLUSTER = SharedWalDir

    def only_what_is_in_use(self):
        self.c.wait("each member has one folder in wal_dir",
                    lambda: sorted(map(wal_of, self.c.members)) == sorted(f"{self.c.wal}/{name}" for name in os.listdir(self.c.wal)), BOUND)

    def standby(self):
        return next(m for m in self.c.members if m is not self.c.primary())

    def test_failover_rewind_and_fence(self):
        self.only_what_is_in_use()
        load, first = self.start_load(), self.c.primary()
        folder = wal_of(first)
        # WAL that nobody gets, or there would be nothing to rewind.
        procs.send(list(first.processes("walsender")), signal.SIGSTOP)
        first.superuser("SELECT pg_logical_emit_message(false, 'x', repeat('x', 100000)), pg_switch_wal()")
        first.kill_all()
        self.c.wait_primary(BOUND, other_than=first)
        first.start()
        self.c.wait_ready(BOUND)
        self.assertIn("database.rewind", first.agent_text())
        self.assertEqual(wal_of(first), folder, "it was cloned")
        first.ctl("fence", first.name)
        self.c.wait("the server stops", lambda: not first.postmaster_pid(), BOUND)
        first.ctl("unfence", first.name)
        self.finish(load)
        self.only_what_is_in_use()

    def test_reinit_and_lost_volumes(self):
        load, target = self.start_load(), self.standby()
        before = wal_of(target)
        target.ctl("reinit", target.name)
        self.c.wait("the former WAL is gone", lambda: not os.path.exists(before), BOUND)
        self.c.wait_ready(BOUND)
        self.only_what_is_in_use()
        say("the data are lost, the WAL is not")
        target.stop()
        target.wipe()
        target.start()
        self.c.wait_ready(BOUND)
        self.only_what_is_in_use()
        say("the WAL is lost, the data are not")
        target.stop()
        shutil.rmtree(wal_of(target))
        target.start()
        self.c.wait("the agent answers", target.status, BOUND)
        target.ctl("reinit", target.name)
        self.finish(load)
        self.only_what_is_in_use()

    def test_restores(self):
        primary = self.c.primary()
        primary.sql("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        primary.archive("backup")
        when = self.c.restorable_now()
        primary.sql("DELETE FROM orders")
        primary.archive("restore", "--in-place", "--yes", "--time", when)
        self.c.wait_ready(2 * BOUND)
        self.assertEqual(self.c.primary().sql("SELECT count(*) FROM orders"), [(1000,)])
        self.assertEqual({os.path.dirname(wal_of(m)) for m in self.c.members}, {self.c.wal})
        source = {"restore/cluster": "demo", "restore/time": when, **{f"restore/{key}": self.c.overrides[f"backup/{key}"] for key in ("url", "credentials")}}
        with SharedWalDir(n=1, profile="fast", name="next", overrides=source) as fresh:
            fresh.start()
            restored = fresh.wait_primary(2 * BOUND)
            self.assertEqual((restored.sql("SELECT count(*) FROM orders"), os.path.dirname(wal_of(restored))), ([(1000,)], fresh.wal))


class SmallWalDisk(SharedWalDir):
    def __init__(self, **options):
        super().__init__(**options)
        disks.Shelf(self.scratch).disk("wal", self.wal, self.user, 400 << 20)
        self.overrides.update({"postgresql/parameters/archive_mode": "on", "postgresql/parameters/archive_command": f"test ! -e {self.wal}/broken"})


class HeldWal(ClusterCase):
    CLUSTER = SmallWalDisk
    OPTIONS = {"n": 1, "profile": "fast"}
    CAUSES = ("The archive is behind and", "archive_command is behind and", "The replication slot forgotten")

    def causes(self):
        return {cause for warning in self.c.members[0].status()["warnings"] for cause in re.findall(r"^(.*) holds \d+ MB of WAL", warning)}

    def write_segments(self, count):
        for _ in range(count):
            self.c.primary().superuser("SELECT pg_logical_emit_message(true, 'fill', 'x'), pg_switch_wal()")
        self.c.primary().superuser("CHECKPOINT")

    def test_each_cause_is_named_until_it_ends(self):
        primary, storage_back = self.c.primary(), threading.Event()
        self.addCleanup(storage_back.set)
        self.c.await_archived()
        self.c.storage.storage.before = lambda _verb, _path: storage_back.wait(300)
        primary.superuser("SELECT pg_create_physical_replication_slot('forgotten', true)")
        open(self.c.wal + "/broken", "wb").close()
        self.write_segments(7)
        self.c.wait("all causes are named", lambda: self.causes() == set(self.CAUSES), BOUND)
        say(primary.ctl("status", check=False).stdout)
        storage_back.set()
        os.unlink(self.c.wal + "/broken")
        primary.superuser("SELECT pg_reload_conf()")  # wakes the server's archiver, which sleeps for a minute after three failures
        self.c.await_archived(2 * BOUND)
        self.c.wait("only the slot", lambda: self.write_segments(0) or self.causes() == {self.CAUSES[2]}, 2 * BOUND, 2)
        primary.superuser("SELECT pg_drop_replication_slot('forgotten')")
        self.c.wait("none", lambda: not self.causes(), BOUND)


if __name__ == "__main__":
    disks.private_mounts()
    main()
