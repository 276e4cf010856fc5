#!/usr/bin/env python3
"""The alerts on backups beside a real cluster and storage: each fires for its fault, says why, and ends after its remedy."""
from alert_case import QUICK, main
from archive_case import ArchivingCluster, s3_server
from primary_faults import PrimaryCase

AWAY = {"faults": ["503"] * 1_000_000}
SCHEDULE = 240  # seconds for a backup or dump that is made each minute, and after a failure later


class Backups(PrimaryCase):
    CHART, RELEASE, CLUSTER = "postgresql", "pg", ArchivingCluster
    VALUES = {"backup.url": "s3://backups/all", "backup.existingSecret": "keys", "backup.drill.schedule": "0 4 * * 0"}
    SETTINGS = {"BackupMissing": {"window": "6s"}, "DumpMissing": {"window": "6s"}, "ArchiveGap": {"window": "30s"}}
    OPTIONS = {"n": 2, "interval": "1m", "overrides": {"postgresql/slot_wal_cap": "128MB", "backup/dumps": {"interval": "1m"}}}

    def setUp(self):
        self.storage, self.seen = self.c.storage.storage, 0
        if not self.prometheus.query("mainstay_restore_proven_timestamp_seconds"):
            self.first_install()
        super().setUp()

    def first_install(self):
        """It raises nothing with the defaults, nor do a switchover and a restore. It leaves the first drill to be done."""
        self.wait("the first backup", lambda: self.status()[0] == 0)
        self.fires("DrillNeverPassed", runbook=True)
        self.drill()
        self.ends("DrillNeverPassed", SCHEDULE)
        self.c.wait_ready().ctl("switchover")
        self.c.wait_ready().archive("restore", "--in-place", "--time", self.c.restorable_now(), "--yes", timeout=300)
        self.c.wait_ready(members=self.c.members)
        self.assert_calm()
        self.assert_names_are_scraped()

    def drill(self, check=True):
        self.c.restorable_now()
        space = self.c.folder(f"drill-{next(self.c.ids)}")
        return self.c.wait_ready().archive("backup", "drill", "--in", space, timeout=300, check=check)

    def test_storage_is_away_beyond_the_cap(self):
        """Its name sorts last, because `status` reports the gap for a day."""
        primary = self.c.wait_ready()

        def write_segments(count):
            for _ in range(count):
                primary.superuser("CREATE TABLE IF NOT EXISTS wal (); TRUNCATE wal; SELECT pg_switch_wal()")
        self.storage.control(AWAY)
        write_segments(1)
        self.fires("ArchiveBehind", quoted="WAL archiving has failed since", runbook=True)
        self.assertEqual(self.arrived("ArchiveNearCap", "firing"), [])
        write_segments(4)
        self.fires("ArchiveNearCap", quoted="is waiting to be archived", runbook=True)
        write_segments(16)
        self.c.standbys_have(primary)
        primary.superuser("CHECKPOINT")
        self.storage.control({"faults": []})
        self.fires("ArchiveGap", quoted="cannot be restored", runbook=True)
        for alert in ("ArchiveBehind", "ArchiveNearCap", "ArchiveGap"):
            self.ends(alert, SCHEDULE)

    def test_backups_and_dumps_are_refused(self):
        def refuse(verb, path):
            if verb in ("PUT", "POST") and ("/base/" in path or "/dumps/" in path):
                raise s3_server.Refused(403, "AccessDenied")
        before, self.storage.before = self.storage.before, refuse
        self.fires("BackupMissing", "AccessDenied", quoted="The last base backup failed", runbook=True, timeout=SCHEDULE)
        self.fires("DumpMissing", "AccessDenied", quoted="The last logical dump failed", runbook=True, timeout=SCHEDULE)
        self.storage.before = before
        self.c.wait_ready().archive("backup")
        self.replicas()[0].archive("backup", "dump")
        self.ends("BackupMissing", SCHEDULE)
        self.ends("DumpMissing", SCHEDULE)
        self.settle()  # and no member is blamed for it

    def test_second_storage_is_behind(self):
        def reload(url):
            self.c.overrides.update({"backup/second/url": url, "backup/second/credentials": url and self.c.overrides["backup/credentials"]})
            for m in self.c.members:
                m.write_config()
                m.ctl("reload", m.name)
        second = s3_server.serve()
        self.addCleanup(second.server_close)
        self.addCleanup(second.shutdown)
        self.addCleanup(reload, None)
        reload(f"s3://backups/copy?endpoint=http://127.0.0.1:{second.server_port}")
        self.wait("it has a backup", lambda: any(name.endswith("done.json") for name in list(second.storage.objects)))
        self.settle()

        def refuse(verb, _path):
            if verb == "PUT":
                raise s3_server.Refused(403, "AccessDenied")
        before, second.storage.before = second.storage.before, refuse
        self.c.restorable_now()
        self.fires("StatusWarning", " behind", "has all backups only until 20", "AccessDenied", quoted="The second storage s3://backups/copy is")
        self.c.restorable_now()
        self.assertEqual({a["labels"]["alertname"] for a in self.active(QUICK)}, {"MainstayStatusWarning"})
        second.storage.before = before
        self.ends("StatusWarning")

    def test_drill_finds_damage(self):
        whole = {}

        def flip(verb, path):
            """Whichever backup the drill takes."""
            if verb == "GET" and "/base-000001.tar.zst" in path:
                for name in [n for n in list(self.storage.objects) if n.endswith("/base-000001.tar.zst") and n not in whole]:
                    content, *rest = whole[name] = self.storage.objects[name]
                    self.storage.objects[name] = (content[:1000] + bytes([content[1000] ^ 1]) + content[1001:], *rest)
        before, self.storage.before = self.storage.before, flip
        self.assertEqual(self.drill(check=False).returncode, 1)
        self.storage.before = before
        self.fires("RestoreNotProven", "base-000001.tar.zst", quoted="found a problem", runbook=True, timeout=SCHEDULE)
        self.c.wait_ready().archive("backup", "--full")
        self.drill()
        self.ends("RestoreNotProven", SCHEDULE)
        self.storage.objects.update({name: was for name, was in whole.items() if name in self.storage.objects})
        self.assertEqual([a for a in self.active(QUICK) if a["state"] == "firing"], [])


if __name__ == "__main__":
    main()
