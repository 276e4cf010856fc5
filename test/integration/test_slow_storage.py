#!/usr/bin/env python3
"""Slow is not dead: volumes that are throttled, or that pause for all members, for the primary, or only for its agent's own writes."""
import contextlib
import os
import subprocess
import time
import unittest

import disks
from harness import BOUND, Cluster, ClusterCase, main
from harness.redis import RedisCase, RedisCluster
from throttled_volumes import ThrottledVolumes

CAN_RUN = os.geteuid() == 0 and os.path.exists("/dev/loop-control")
PAUSE = 12  # seconds: more than the lease, and twice probe.hung_after


class OwnVolumes:
    """Each member of this cluster has its data on a file system of its own."""
    def start(self):
        shelf = disks.Shelf(self.scratch)
        for m in self.members:
            shelf.disk(m.name, os.path.dirname(m.data_dir), self.user)
        super().start()


class PostgresVolumes(OwnVolumes, Cluster):
    pass


class WalElsewhere(PostgresVolumes):
    """Commits go on while the data's volume, with the agent's files, is frozen."""
    def start(self):
        wal = os.path.join(self.secrets, "wal")  # the shim allows paths below the secrets
        os.mkdir(wal, 0o700)
        self.own(wal)
        self.overrides["postgresql/wal_dir"] = wal
        super().start()


class RedisVolumes(OwnVolumes, RedisCluster):
    pass


@contextlib.contextmanager
def frozen(members):
    """Another process thaws each volume, also if this one is killed: processes that wait for a frozen one cannot be ended."""
    with contextlib.ExitStack() as stack:
        for m in members:
            volume = os.path.dirname(m.data_dir)
            stack.enter_context(subprocess.Popen(["sh", "-c", 'read -r _; fsfreeze --unfreeze "$0"', volume], stdin=subprocess.PIPE, start_new_session=True))
            disks.run("fsfreeze", "--freeze", volume)
        yield


def problems(member):
    return {p["id"]: p["text"] for p in (member.status() or {}).get("problems", [])}


class Checks:
    @contextlib.contextmanager
    def primary_stays(self):
        primary = self.c.primary()
        before = primary.status()["epoch"], primary.postmaster_pid()
        yield primary
        self.c.wait_ready(BOUND)
        self.assertIs(self.c.primary(), primary)
        self.assertEqual((primary.status()["epoch"], primary.postmaster_pid()), before)
        self.assertEqual([line for line in primary.decisions() if "primary.hung" in line or "holder.expired" in line], [])

    def wait_named(self, member):
        text = self.c.wait(f"{member.name} names its storage", lambda: problems(member).get("member.slow-storage"), BOUND)
        self.assertRegex(text, r"took up to \d+\.\d s")

    def wait_quick(self):
        self.c.wait("no storage is slow", lambda: not any("member.slow-storage" in problems(m) for m in self.c.members), 2 * BOUND, 1)


class Pauses(Checks):
    def test_all_volumes_pause(self):
        load = self.start_load()
        with self.primary_stays() as primary, frozen(sorted(self.c.members, key=lambda m: m is primary)):
            self.c.wait_decision([primary], "primary.slow-storage", timeout=BOUND)
            time.sleep(PAUSE)
            for m in self.c.members:
                self.wait_named(m)
        self.finish(load)

    def test_only_the_volume_of_the_primary_pauses(self):
        self.wait_quick()
        old = self.c.primary()
        load = self.start_load()
        with frozen([old]):
            self.c.wait_decision([old], "primary.hung", timeout=BOUND)
        self.c.wait_ready(BOUND)
        self.judge(load)


@unittest.skipUnless(CAN_RUN, "volumes of their own need root and loop devices")
class Postgres(Pauses, ClusterCase):
    CLUSTER = PostgresVolumes
    OPTIONS = {"n": 3}

    def judge(self, load):
        self.finish(load)


@unittest.skipUnless(CAN_RUN, "volumes of their own need root and loop devices")
class Redis(Pauses, RedisCase):
    CLUSTER = RedisVolumes
    OPTIONS = {"n": 3, "parameters": {"appendonly": "yes"}}

    def judge(self, load):
        self.finish(load, allow_loss=True)


@unittest.skipUnless(CAN_RUN, "volumes of their own need root and loop devices")
class PostgresAgent(Checks, ClusterCase):
    CLUSTER = WalElsewhere
    OPTIONS = {"n": 3}

    def test_the_sync_set_waits_for_the_disk_and_commits_do_not(self):
        with self.primary_stays() as primary:
            standby = next(m for m in self.c.members if m is not primary)
            self.c.wait("both standbys vote", lambda: len(primary.status()["durability"]["voters"]) == 2, BOUND)
            with frozen([primary]):
                standby.kill_all()
                self.c.wait_decision([primary], "sync.database", timeout=BOUND)
                time.sleep(PAUSE)
                self.wait_named(primary)
                primary.superuser("SET synchronous_commit = on; SELECT pg_logical_emit_message(true, 'test', '')")
            self.c.wait("one standby votes", lambda: len(primary.status()["durability"]["voters"]) == 1, BOUND)
            standby.start()


@unittest.skipUnless(CAN_RUN, "volumes of their own need root and loop devices")
class Throttled(Checks, unittest.TestCase):
    """All volumes have the same limit, but only the primary's has work. So the standbys' look quick."""

    def setUp(self):
        self.volumes = self.enterContext(contextlib.closing(ThrottledVolumes()))
        self.c = c = self.enterContext(Cluster(3, overrides={"postgresql/parameters/shared_buffers": "256MB"}))
        for m in c.members:
            m.data_dir = os.path.join(m.home, "pg", "data")
            self.volumes.add(os.path.dirname(m.data_dir), c.user, 2 << 30)
        self.addCleanup(self.volumes.lift)
        c.start()
        c.prepare()
        self.primary = c.wait_ready(BOUND, c.members)
        self.primary.sql("CREATE TABLE dirty AS SELECT i, repeat('x', 1000) AS text FROM generate_series(1, 1000) i")
        self.primary.superuser("CHECKPOINT")
        self.primary.sql("INSERT INTO dirty SELECT i, repeat('x', 1000) FROM generate_series(1, 100000) i", timeout=BOUND)
        c.standbys_have(self.primary, BOUND, c.members)
        self.volumes.limit(300, 4 << 20)  # the 110 MB take half a minute

    def test_a_checkpoint_costs_no_primary(self):
        with self.primary_stays():
            self.primary.superuser("CHECKPOINT")
            self.assertRegex("".join(self.primary.decisions()), "primary.slow-storage.*backlog")

    def test_a_switchover_kills_no_server(self):
        c, old = self.c, self.primary
        standbys = {m: m.postmaster_pid() for m in c.members if m is not old}
        target = list(standbys)[-1]
        self.assertIn(old.ctl("switchover", target.name, check=False).returncode, (0, 5))  # 5: it may still happen
        self.assertIs(c.wait_primary(2 * BOUND, other_than=old), target)
        self.assertRegex("".join(old.decisions()), "handover.stopped.*clean, the log ends")
        self.assertEqual({m: m.postmaster_pid() for m in standbys}, standbys)


@unittest.skipUnless(CAN_RUN, "volumes of their own need root and loop devices")
class RedisAgent(Checks, RedisCase):
    """The server writes no file."""
    CLUSTER = RedisVolumes
    OPTIONS = {"n": 3, "parameters": {"appendonly": "no", "save": ""}}

    def test_probes_go_on_while_the_position_cannot_be_saved(self):
        load = self.start_load()
        with self.primary_stays() as primary, frozen([primary]):
            time.sleep(PAUSE)
            self.wait_named(primary)
            self.c.wait_probes([primary])
            self.c.wait_writes(load, 20)
        self.finish(load)

    def test_a_reload_waits_for_the_disk_and_clients_do_not(self):
        load = self.start_load()
        with self.primary_stays() as primary, frozen([primary]):
            primary.parameters["maxmemory-samples"] = "7"
            primary.write_config()
            began = time.monotonic()
            told = primary.ctl("reload", primary.name, timeout=PAUSE, check=False)
            self.assertGreater(time.monotonic() - began, PAUSE / 2, "it did not wait for the disk: " + told.stderr)
            self.assertNotEqual(primary.status()["database"]["verdict"], "hung")
            self.c.wait_writes(load, 20)
        self.finish(load)


if __name__ == "__main__":
    if CAN_RUN:
        disks.private_mounts()
    main()
