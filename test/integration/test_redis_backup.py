#!/usr/bin/env python3
"""Backups of Redis in short: a restore to a time, across a failover, and in place. docs/REDIS_BACKUP.md."""
import unittest

from base import main
from redis_archive_case import HAS_STREAM, RecordingCase, needs_stream


@needs_stream
class Backup(RecordingCase):
    def test_to_a_time_and_across_a_failover(self):
        c = self.recording()
        before, when = self.fill(c), c.moment()
        writer = self.writer(c)
        with writer.history.fault():
            c.fail_over()
        self.without_gap(c, writer, when)
        self.assertEqual(c.digest_at(when), before)

    def test_flushall_is_undone_in_place(self):
        c = self.recording()
        before, when = self.fill(c), c.moment()
        c.primary().call("FLUSHALL")
        c.primary().call("SET", "given-up", 1)
        given_up, later = c.common_digest(), c.moment()
        c.restore_in_place(when, "--dry-run")
        self.assertEqual(c.common_digest(), given_up)
        c.restore_in_place(when)
        self.assertEqual(c.common_digest(), before)
        self.assertEqual(self.fill(c), c.digest_at(c.moment()))
        self.assertEqual(c.digest_at(later), given_up)
        self.assertEqual([loss for m in c.members for loss in m.status().get("losses") or []], [], "a restore is no loss")


@unittest.skipIf(HAS_STREAM, "for Redis 6.2")
class SnapshotsOnly(RecordingCase):
    def test_says_so_and_restores_them(self):
        c = self.cluster(2).start()
        primary = c.ready()
        c.wait("the first snapshot", primary.backup_ids, c.bound)
        self.fill(c)
        before = c.common_digest()
        primary.archive("backup")
        primary.call("FLUSHALL")
        self.assertRegex(" ".join(primary.ctl("status").stdout.split()), "only snapshots|snapshots only")
        self.assertEqual(c.objects("stream/*"), [])
        primary.archive("backup", "verify")
        c.drill()
        self.assertEqual(c.digest_at(), before)
        self.assertEqual(self.cluster(1, name="next", overrides=c.as_source()).start().common_digest(), before)
        c.restore_in_place(c.ranges()[-1][1])
        self.assertEqual(c.common_digest(), before)


if __name__ == "__main__":
    main()
