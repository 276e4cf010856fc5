#!/usr/bin/env python3
"""An import with backups and a pool, beside the alerts: none while it copies or follows, and one when it stalls."""
import os

import psycopg2

from alert_case import QUICK, AlertCase, main, small_volume
from archive_case import ArchivingCluster, RestoredServer
from base import say
from managed.providers import RDS, ImportSite
from pool.pool_case import Pool, query


class ArchivingImport(ImportSite, ArchivingCluster):
    pass


class Import(AlertCase):
    CHART, RELEASE, INTERVAL = "postgresql", "pg", 1
    VALUES = {"backup.url": "s3://backups/all", "backup.existingSecret": "keys", "pool.enabled": True}

    def setUp(self):
        self.watch()
        self.c, self.seen = ArchivingImport(2, RDS, 15), 0
        self.addCleanup(self.c.close)
        for m in self.c.members:  # or this machine's free space would decide about an alert
            small_volume(self.c, os.path.dirname(m.data_dir), 2048)
        self.c.overrides["backup/interval"] = "1h"
        self.pool = Pool(self.c, "pool")
        self.addCleanup(self.pool.close)
        self.scrape(self.c.members)

    def status(self):
        done = self.c.members[0].ctl("status", "--check=all", timeout=5, check=False)
        return done.returncode, " ".join((done.stdout + done.stderr).split())

    def test_from_the_install_to_the_cutover(self):
        site, old = self.c, self.c.old
        hold = old.hold_the_copy()
        site.start()
        self.pool.start()
        self.wait("all members were refused", lambda: all("password authentication failed" in m.agent_text() for m in site.members))
        old.prepare()
        site.wait_copying()
        for m in site.members:
            self.wait("status shows the progress", lambda m=m: "left before the indexes" in " ".join(m.ctl("status", check=False).stdout.split()))
        say(site.ask("status", check=False).stdout)
        self.fires("StatusWarning", quoted="The first copy makes no progress")
        self.assertEqual([(a["labels"]["alertname"], a["labels"].get("topic")) for a in self.active(QUICK)], [("MainstayStatusWarning", "other")], self.status())
        self.assertNotIn("password", self.status()[1])
        os.remove(hold)
        leader = site.wait_following()
        self.settle()
        say(site.ask("status").stdout)
        self.wait("a base backup", leader.backup_ids)
        self.wait("the pool is ready", self.pool.ready)
        self.assertRaises(psycopg2.OperationalError, query, self.pool.url())
        self.evaluations(2)  # past the second in which the backup ended
        unfinished = leader.now()

        self.seen = len(self.prometheus.received)
        migration = "ALTER TABLE mainstay_rows ADD more int;"
        old.app(migration + "INSERT INTO mainstay_rows VALUES (1); INSERT INTO keyless DEFAULT VALUES")
        self.fires("StatusWarning", quoted="does not run")
        site.here(migration)
        site.ask("promote")
        query(self.pool.url(), "INSERT INTO mainstay_rows VALUES (2)")
        self.settle()

        refused = leader.archive("restore", "--in-place", "--time", site.restorable_now(), "--yes", check=False)
        self.assertIn("remove the section source", refused.stderr)
        self.assertEqual(refused.stdout, "")
        self.assertIn("remove the section source", leader.archive("restore", "--in-place", "--time", unfinished, "--dry-run", check=False).stderr)
        to = os.path.join(site.folder("restored"), "data")
        leader.archive("restore", "--to", to)
        restored = RestoredServer(site, to)
        self.addCleanup(restored.stop)
        self.assertEqual([restored.sql(f"SELECT count(*) FROM {table}")[0][0] for table in ("large", "mainstay_rows", "keyless")], [5000, 2, 1])
        self.restore_in_place(unfinished)

    def restore_in_place(self, unfinished):
        site = self.c
        site.overrides = {key: value for key, value in site.overrides.items() if not key.startswith("source/")}
        for m in site.members:
            m.agent.kill()
            m.start_agent()
        self.wait("an ordinary cluster", lambda: self.status()[0] == 0)
        site.wait_ready().archive("restore", "--in-place", "--time", unfinished, "--yes")
        site.wait_problem("source.unset")
        self.assertIsNone(site.primary())
        for flag in ("--dry-run", "--yes"):
            refused = site.holder().archive("restore", "--in-place", "--time", unfinished, flag, check=False)
            self.assertIn("promote this one first", refused.stderr)
            self.assertNotIn("are ready", refused.stdout)


if __name__ == "__main__":
    main()
