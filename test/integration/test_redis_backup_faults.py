#!/usr/bin/env python3
"""The recorder of Redis while members and the storage fail: it leaves no gap or names it, and is never taken for a replica."""
import contextlib
import os
import re
import time

from base import main
from redis_archive import to_time
from redis_archive_case import RecordingCase, needs_stream


@needs_stream
class Members(RecordingCase):
    def goes_on_after(self, c, *faults):
        writer, since, backups = self.writer(c), time.time(), c.primary().backup_ids()
        for fault in faults:
            with writer.history.fault():
                fault()
            writer.writes(40)
        self.without_gap(c, writer, since, 16)
        self.assertEqual(c.primary().backup_ids(), backups, "it needed a new snapshot")
        c.primary().archive("backup", "verify")

    def test_switchovers_and_a_failover(self):
        c = self.recording(storage="s3")
        self.goes_on_after(c, c.switch_over, c.fail_over, c.switch_over)

    def test_restarts_of_the_agent(self):
        c = self.recording()
        self.goes_on_after(c, c.restart_agent, c.restart_agent)

    def test_the_recorded_replicas_die(self):
        c = self.recording()
        primary = c.primary()

        def kill():
            c.wait("a replica is recorded", lambda: [m for m in c.others(primary) if m.running() and m.is_recorded()], c.bound)[0].kill_all()
        self.goes_on_after(c, kill, kill)
        self.assertTrue(primary.is_recorded())
        c.others(primary)[0].start()
        c.wait("the recorder leaves the primary", lambda: not primary.is_recorded(), c.bound)

    def test_lost_writes_stay_lost(self):
        """Although they are in the archive, and in its newest snapshot."""
        c = self.recording()
        before, when = self.fill(c), c.moment()
        with c.doomed_primary() as old:
            old.call("SET", "lost", 1)
            self.assertEqual(c.digest_at(c.moment()), old.digest())
            old.archive("backup")
        self.assertEqual(c.common_digest(), before)
        self.assertEqual(c.digest_at(c.moment()), before)
        after = self.fill(c)
        self.assertEqual([c.digest_at(c.moment()), c.digest_at(), c.digest_at(when)], [after, after, before])

    def test_all_volumes_are_lost(self):
        c = self.recording(storage="s3", lag="3s")
        writer = self.writer(c)
        writer.writes(200)
        lost = time.time()
        c.kill_everything()
        writer.stop()
        for m in c.members:
            m.wipe()
        fresh = self.cluster(overrides={"restore/cluster": c.name})
        fresh.overrides.update({key: c.overrides[key] for key in ("backup/url", "backup/credentials")})
        has = fresh.start().common_digest()
        writer.history.judge(time.time(), has, owed=lost - 3)
        fresh.fail_over()
        self.assertEqual(fresh.common_digest(), has)
        self.assertEqual(self.fill(fresh), fresh.digest_at(fresh.moment()))

    def test_all_volumes_are_lost_and_the_cluster_restores_itself(self):
        c = self.recording(2)
        before = self.fill(c)
        c.moment()
        c.kill_everything()
        c.overrides["restore/cluster"] = c.name
        for m in c.members:
            m.wipe()
        self.assertEqual(c.start().common_digest(), before)
        self.status_says(c, f"restored from the backups of {c.name}")

    def test_all_volumes_are_lost_and_the_cluster_opens_empty(self):
        c = self.recording(2)
        before = self.fill(c)
        c.moment()
        c.kill_everything()
        for m in c.members:
            m.wipe()
            m.start()
        self.assertFalse(c.common_digest())
        self.status_says(c, "began without the data")
        self.status_says(c, "began an empty cluster")
        [advice] = re.findall(r"`mainstay\s+(restore[^`]*)`", c.ready().ctl("status").stdout)
        c.ready().archive(*advice.split(), "--yes")
        self.assertEqual(c.common_digest(), before)
        self.assertEqual(self.fill(c), c.digest_at(c.moment()))
        self.assertFalse(c.archive_status().get("gap"))


@needs_stream
class NoReplica(RecordingCase):
    @staticmethod
    def write(primary, replicas):
        """The answers to a write and to WAIT, which outlasts the interval of a replica's acknowledgements."""
        with contextlib.closing(primary.wire()) as wire:
            return str(wire.call("SET", "key", 1)).split()[0], wire.call("WAIT", replicas, 1500)

    def test_for_wait(self):
        c = self.recording(2)
        primary = c.primary()
        self.assertEqual(self.write(primary, 2), ("OK", 1))
        c.others(primary)[0].kill_all()
        c.wait("the primary is recorded", primary.is_recorded, c.bound)
        self.assertEqual(self.write(primary, 1), ("OK", 0))

    def test_for_min_replicas(self):
        c = self.recording(2, min_replicas=1)
        primary = c.primary()
        [replica] = c.others(primary)
        replica.kill_all()
        for _ in range(3):
            c.wait_probes([primary])
            self.assertEqual(self.write(primary, 1), ("NOREPLICAS", 0))
        replica.start()
        c.ready()
        self.assertEqual(self.fill(c), c.digest_at(c.moment()))

    def test_when_min_replicas_is_raised(self):
        c = self.recording(1)
        primary, c.min_replicas = c.primary(), 1
        c.reload({})
        c.wait_probes([primary])
        self.assertEqual(self.write(primary, 1), ("NOREPLICAS", 0))


@needs_stream
class Storage(RecordingCase):
    SMALL = {"repl-backlog-size": "1mb", "client-output-buffer-limit": "replica 4mb 4mb 60"}

    def flood(self, c):
        """More than the servers keep for a replica. The client and the replica notice nothing."""
        with contextlib.closing(c.primary().wire()) as wire:
            wire.sock.settimeout(5)
            for _ in range(240):
                self.assertEqual([wire.call("SET", "noise", os.urandom(100_000)), wire.call("WAIT", 1, 0)], ["OK", 1])
                time.sleep(0.01)  # the length of the fault

    @staticmethod
    def metrics_have(c, *patterns):
        """What the alerts read: their rules are tested on made-up series."""
        for pattern in patterns:
            c.wait(f"the metrics have {pattern}", lambda p=pattern: re.search(f"^{p}$", c.primary().http("/metrics")[1], re.M), c.bound, 0.3)

    def test_silent_within_the_spool(self):
        c = self.recording(2, storage="s3", parameters=self.SMALL)
        since = c.moment()
        with c.holding("PUT", "/stream/") as reached:
            self.fill(c)
            self.assertTrue(reached.wait(c.bound))
            began = time.time()
            self.flood(c)
            self.assertLess(c.claimed(0)[1], began)
        self.assertEqual(c.digest_at(c.moment()), c.common_digest())
        self.assertLessEqual(c.claimed(0)[0], since, "a gap")

    def test_away_beyond_the_spool(self):
        c = self.recording(2, storage="s3", parameters=self.SMALL, overrides={"backup/spool": "1MB"})
        before, when = self.fill(c), c.moment()
        with c.storage_away():
            self.flood(c)
            within = time.time()
            self.flood(c)
            c.wait("status names the problem", lambda: c.archive_status().get("problem"), c.bound)
            self.metrics_have(c, "mainstay_archive_failing 1", "mainstay_archive_lag_bytes [1-9].*", "mainstay_archive_lag_seconds [1-9].*")
        self.assertEqual(c.digest_at(c.moment()), c.common_digest())
        self.status_says(c, "has a gap")
        self.metrics_have(c, "mainstay_archive_failing 0", "mainstay_archive_gap 1", "mainstay_archive_gap_by_restore 0")
        gap = c.archive_status()["gap"]
        self.assertTrue(when <= to_time(gap["from"]) < within < to_time(gap["to"]), gap)
        self.assertGreater(c.claimed(0)[0], within)
        self.refused(c.try_restore(within), "restore")
        self.assertEqual(c.digest_at(when), before)


if __name__ == "__main__":
    main()
