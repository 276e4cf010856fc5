#!/usr/bin/env python3
"""Backups in a bucket with object lock in compliance mode, on a real MinIO: docs/BACKUP_STORAGE.md."""
import json
import time
import unittest

from archive_case import ArchivingCluster, RestoredServer
from base import BOUND, main, save_logs_if_failed
from locked_minio import LockedMinio


class ObjectLock(unittest.TestCase):
    def setUp(self):
        self.c = ArchivingCluster(1, profile="fast", storage="directory", lag="3s", overrides={"backup/long_term/yearly": 2})
        self.addCleanup(self.c.close)
        self.addCleanup(save_logs_if_failed, self, self.c, "0")
        self.minio = LockedMinio(self, self.c.folder("minio"), self.c.own)
        self.c.overrides.update(self.minio.storage("all", "backup/"))
        self.c.start()
        self.c.prepare()
        self.m = self.c.wait_primary()

    def restored(self, name, *arguments):
        target = self.c.folder(name) + "/data"
        self.m.archive("restore", "--to", target, *arguments)
        server = RestoredServer(self.c, target)
        try:
            return server.sql("SELECT count(*) FROM orders")[0][0]
        finally:
            server.stop()

    def test_a_life(self):
        m = self.m
        m.sql("CREATE TABLE orders AS SELECT 1 AS id")
        self.c.await_archived()
        m.archive("backup")
        [kept] = json.loads(m.archive("backup", "list", "-o", "json").stdout)["long_term"]
        before = self.c.restorable_now()
        m.sql("INSERT INTO orders VALUES (2)")
        description = f"all/demo/long-term/{kept['backup']}/long-term.json"
        self.assertEqual(self.minio.ask("PUT", f"/{description}", "damaged")[0], 200)
        self.assertIn("is damaged", m.archive("backup", "list").stdout)
        for _ in range(2):
            m.archive("backup", "dump", "--keep", "1")
            time.sleep(1)  # ids are in order by the second
        m.agent.kill()  # the next one finds pieces of WAL that it did not write
        m.start_agent()
        m.archive("backup", "--expire", "1h")
        m.archive("backup", "drill", "--in", self.c.folder("drill"), "--check", "app=SELECT count(*) = 2 FROM orders")
        self.c.wait("status has no warning", lambda: (m.status() or {}).get("archive", {}).get("restorable_to") and not m.status().get("warnings"), BOUND, 0.5)
        self.assertEqual(len(json.loads(m.archive("backup", "list", "-o", "json").stdout)["dumps"]), 1)
        self.assertEqual([(b["backup"], b.get("problem")) for b in json.loads(m.archive("backup", "list", "-o", "json").stdout)["long_term"]], [(kept["backup"], None)])
        m.stop()

        self.minio.assert_written_once(but=[description])
        deleted = self.minio.keys_of("DeleteMarker")
        self.assertTrue(any(".tail/" in key for key in deleted) and any("/dumps/" in key for key in deleted) and description not in deleted, deleted)
        with self.minio.all_deleted():
            self.assertIn("Nothing of demo", m.archive("backup", "list").stdout)
        self.assertEqual([self.restored("newest"), self.restored("before", "--time", before),
                          self.restored("yearly", "--cluster", f"demo/long-term/{kept['backup']}")], [2, 1, 1])


if __name__ == "__main__":
    main()
