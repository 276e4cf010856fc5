#!/usr/bin/env python3
"""A cluster without clients uploads rarely, and that costs neither a write nor time: docs/BACKUP.md."""
import json
import time

from archive_case import ArchivingCluster, RestoredServer
from base import BOUND, ClusterCase, main, say

INTERVAL = 30


class Idle(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 2, "profile": "fast", "interval": "24h", "overrides": {
        "backup/idle_interval": f"{INTERVAL}s", "postgresql/parameters/autovacuum": "off"}}  # it would write, at a time of its own choice

    def archive(self):
        return json.loads(self.c.primary().ctl("status", "-o", "json").stdout).get("archive", {})

    def await_idle(self):
        """Until the next regular upload is about INTERVAL away."""
        self.c.wait("the archive is idle", lambda: self.archive().get("idle"), BOUND + 3 * INTERVAL, 0.5)

    def await_awake(self):
        """The status follows the archiver a moment later. A regular upload would leave it idle."""
        self.c.wait("the archive is no longer idle", lambda: not self.archive().get("idle"), INTERVAL / 2, 0.2)

    def test_rare_uploads(self):
        primary = self.c.primary()
        standby = next(m for m in self.c.members if m is not primary)
        uploads = []
        self.c.storage.storage.before = lambda verb, path: uploads.append(path) if verb == "PUT" and "/wal/" in path else None
        primary.sql("CREATE TABLE late (n int)")
        primary.superuser("CHECKPOINT")

        self.c.wait("the first base backup", lambda: "restorable_from" in self.archive(), 2 * BOUND, 1)
        self.await_idle()
        uploads.clear()
        primary.superuser("CHECKPOINT")
        time.sleep(INTERVAL / 3)
        text = " ".join(primary.ctl("status").stdout.split())
        self.assertEqual(uploads, [], text)
        self.assertTrue(self.archive().get("idle"))

        # The standby writes no WAL, and its backup needs what was just held back.
        standby.superuser("CHECKPOINT")
        standby.archive("backup")
        self.await_awake()

        self.await_idle()
        text = " ".join(primary.ctl("status").stdout.split())
        say(text)
        self.assertIn("(no writes since)", text)
        primary.sql("INSERT INTO late VALUES (7)")
        self.c.await_archived(INTERVAL / 2)
        self.await_awake()
        target = f"{self.c.scratch.path}/restored"
        primary.archive("restore", "--to", target)
        server = RestoredServer(self.c, target)
        self.assertEqual(server.sql("SELECT n FROM late"), [(7,)])
        server.stop()


if __name__ == "__main__":
    main()
