#!/usr/bin/python3
"""When the alerts about backups fire, and when not: `promtool test rules` on what the chart renders. No API server."""
import shutil
import subprocess
import unittest

from helmcase import Case, find, sets, skip, yaml

ARCHIVE = 'mainstay_slot_retained_bytes,slot_name="mainstay_archive_1"'
CAP = "pg_settings_max_slot_wal_keep_size_bytes"
OLDEST = "mainstay_archive_oldest_restorable_timestamp_seconds"
PROVEN = "mainstay_restore_proven_timestamp_seconds"
FLAGS = ("archive_failing", "archive_gap", "backup_overdue", "backup_failing", "restore_drill_failing", "restore_drill_overdue", "dump_overdue", "dump_failing")

# Series (NAME[,LABELS]: a sample a minute, in promtool's notation), and at some minutes the only alert that fires.
CASES = [
    ({f"mainstay_{flag}": "0x70" for flag in FLAGS}, {70: None}),
    ({"mainstay_archive_lag_seconds": "300 300 360 420 5"}, {1: None, 2: None, 3: "ArchiveBehind", 4: None}),
    ({"mainstay_archive_failing": "0 1 0 1 1"}, {1: None, 3: None, 4: "ArchiveBehind"}),
    ({ARCHIVE: "500 500 501 501 16", CAP: "1000x4"}, {1: None, 2: None, 3: "ArchiveNearCap", 4: None}),
    ({ARCHIVE: "900x4", CAP: "-1x4"}, {4: None}),
    ({ARCHIVE: "16x4", 'mainstay_slot_retained_bytes,slot_name="debezium"': "900x4", CAP: "1000x4"}, {4: None}),
    ({"mainstay_archive_gap": "0 1"}, {0: None, 1: "ArchiveGap"}),
    ({"mainstay_archive_gap": "1x2", OLDEST: "-86340x2"}, {1: "ArchiveGap", 2: None}),  # for a day
    ({"mainstay_backup_overdue": "0 1 0"}, {1: "BackupMissing", 2: None}),
    ({"mainstay_backup_failing": "0 1x64 0"}, {55: None, 65: "BackupMissing", 66: None}),
    ({"mainstay_restore_drill_failing": "0 1 0"}, {1: "RestoreNotProven", 2: None}),
    ({"mainstay_restore_drill_overdue": "0 1 0"}, {1: "RestoreNotProven", 2: None}),
    ({"mainstay_archive_failing": "0x40 stale 0x60", PROVEN: "_x95 1x5"}, {89: None, 91: "DrillNeverPassed", 96: None}),
    ({"mainstay_dump_overdue": "0 1 0"}, {1: "DumpMissing", 2: None}),
    ({"mainstay_dump_failing": "0 1x64 0"}, {55: None, 65: "DumpMissing", 66: None}),
]


def rule_test(series, firing, namespace="db", cluster="pg"):
    inputs = []
    for key, values in series.items():
        name, comma, labels = key.partition(",")
        inputs.append({"series": f'{name}{{namespace="{namespace}",mainstay_io_cluster="{cluster}"{comma}{labels}}}', "values": values})
    checks = [{"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": f"{minute}m",
               "exp_samples": [{"labels": f'{{alertname="Mainstay{alert}"}}', "value": 1}] if alert else []} for minute, alert in firing.items()]
    return {"name": str(series), "interval": "1m", "input_series": inputs, "promql_expr_test": checks}


class Alerts(Case):
    def setUp(self):
        values = sets({"alerts.enabled": True, "backup.url": "s3://bucket/db", "backup.existingSecret": "keys",
                       "backup.drill.schedule": "0 * * * *", "backup.drill.every": "0.75h"})
        self.rules = find(self.helm.template(*values), "PrometheusRule")["spec"]

    def check(self, tests):
        for name, content in (("rules", self.rules), ("tests", {"rule_files": ["rules.yaml"], "evaluation_interval": "1m", "tests": tests})):
            with open(f"{self.scratch.name}/{name}.yaml", "w", encoding="utf-8") as f:
                yaml.safe_dump(content, f)
        done = subprocess.run(["promtool", "test", "rules", "tests.yaml"], cwd=self.scratch.name, capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_fire_and_end(self):
        self.check([rule_test(*case) for case in CASES])

    def test_other_clusters_do_not_count(self):
        self.check([rule_test(series, dict.fromkeys(firing), **other) for series, firing in CASES for other in ({"namespace": "other"}, {"cluster": "other"})])

    def test_every_alert_has_a_case(self):
        tested = {f"Mainstay{alert}" for _, firing in CASES for alert in firing.values() if alert}
        self.assertEqual({rule["alert"] for rule in self.rules["groups"][0]["rules"]} - tested, {"MainstayNoPrimary"})


if __name__ == "__main__":
    if not shutil.which("promtool"):
        skip("no promtool: apt-get install prometheus")
    unittest.main(warnings="ignore")
