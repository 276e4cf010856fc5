#!/usr/bin/env python3
"""When the alerts fire with their defaults, and when not: `promtool test rules` on what the charts render. No API server.

test/monitoring has them on real faults. `--write` renews the plain rule files of monitoring/prometheus.
"""
import os
import re
import shutil
import subprocess
import sys
import unittest

from helmcase import ROOT, Case, find, sets, skip, yaml

ARCHIVE = 'mainstay_slot_retained_bytes,slot_name="mainstay_archive_1"'
CAP = "pg_settings_max_slot_wal_keep_size_bytes"
OLDEST = "mainstay_archive_oldest_restorable_timestamp_seconds"
PROVEN = "mainstay_restore_proven_timestamp_seconds"
FLAGS = ("archive_failing", "archive_gap", "backup_overdue", "backup_failing", "restore_drill_failing", "restore_drill_overdue", "dump_overdue", "dump_failing")
HELD, WRITABLE, HEALTHY, READY = "mainstay_lease_held", "mainstay_writable", 'mainstay_healthy,member="a"', "mainstay_failover_ready"
PRIMARY = 'mainstay_role,role="primary"'
OTHER = 'mainstay_member_expected,member="b"'
LOSS = 'mainstay_event_timestamp_seconds,row="data.loss"'

# A healthy member `a`. A case replaces series of it, or removes them with None.
WELL = {name: "1x200" for name in ("up", "mainstay_up", PRIMARY, HELD, WRITABLE, HEALTHY, READY, 'mainstay_member_expected,member="a"')}
LEADER, FOLLOWING, LAG = 'mainstay_role,role="standby_leader"', "mainstay_source_following", "mainstay_source_lag_bytes"
FOLLOWER = {PRIMARY: "0x200", WRITABLE: "0x200", LEADER: "1x200", FOLLOWING: "1x200", "mainstay_source_streaming": "1x200", LAG: "0x200",
            "mainstay_lease_epoch": "5x200"}
NOBODY = dict.fromkeys(WELL)
DISK = {'mainstay_disk_size_bytes,volume="data"': "1000x20"}
FREE = 'mainstay_disk_available_bytes,volume="data"'


def problem(topic, text="x"):
    return f'mainstay_problem,member="a",topic="{topic}",text="{text}"'


def broker(name, healthy):
    return {f'mainstay_member_expected,member="{name}"': "1x200", f'mainstay_healthy,member="{name}",instance="{name}"': healthy}


def memory(policy, used):
    return {f'redis_instance_info,role="master",maxmemory_policy="{policy}"': "1x9", "redis_memory_used_bytes": used, "redis_memory_max_bytes": "100x9",
            "redis_mem_not_counted_for_eviction_bytes": "5x9"}


# Series (NAME[,LABELS]: a sample a minute, in promtool's notation), and at some minutes the only alerts that fire.
ALL = [
    ({}, {100: None}),
    ({**DISK, FREE: "100 99x6 500"}, {5: None, 6: "DiskFilling", 8: None}),
    ({problem("certificate"): "1x20 stale"}, {14: None, 15: "StatusWarning", 23: None}),
    ({problem("certificate"): "1x8 stale 1x8"}, {15: "StatusWarning"}),  # a lost scrape
    ({problem("other", "3 times"): "1x8 stale", problem("other", "4 times"): "_x9 1x9"}, {15: "StatusWarning"}),
    ({**DISK, FREE: "1x20", problem("disk"): "1x20", }, {16: "DiskFilling"}),
    ({**DISK, FREE: "1x20", problem("lock"): "1x20", }, {16: "DiskFilling StatusWarning"}),
]
WITH_PRIMARY = [
    ({HELD: "1 0 0 1"}, {1: None, 2: "NoPrimary", 3: None}),
    ({WRITABLE: "1 0 0 1"}, {1: None, 2: "NoPrimary", 3: None}),
    # A first install has a quarter of an hour, also while its founder holds the lock. A cluster with a past has not.
    ({WRITABLE: "0x30"}, {14: None, 16: "NoPrimary"}),
    ({WRITABLE: "0x30", "mainstay_lease_epoch": "5x30"}, {1: "NoPrimary"}),
    # Only a replica is scraped.
    ({HELD: "1 0x9", WRITABLE: "1 0x9", PRIMARY: "1 0x9", HEALTHY: "1x4 0x5"}, {4: None, 6: "NoPrimary"}),
    ({'mainstay_decisions_total,row="primary.crash-reopen"': "1 2 3 4"}, {2: None, 3: "RepeatedFailovers"}),
    # An agent of 0.1.0.
    ({**NOBODY, "up": "1x30", "mainstay_up": "1x30", HELD: "1x20 0x9"}, {20: None, 22: "NoPrimary"}),
    ({**{name: "1 stale" for name in WELL}, "up": "1 0x20"}, {2: "NoPrimary", 16: "NoPrimary MemberUnhealthy"}),
    ({OTHER: "1x20 stale"}, {14: None, 15: "MemberUnhealthy", 21: None}),
    ({'mainstay_member_lag_bytes,member="b"': "268435456 268435457x16 0"}, {15: None, 16: "MemberUnhealthy", 18: None}),
    ({READY: "0x12 1", OTHER: "1x13"}, {9: None, 10: "NoRedundancy", 13: None}),
    ({READY: "0x12"}, {12: None}),  # one instance
    ({LOSS: "_ 60 stale"}, {0: None, 1: "WritesLost", 59: "WritesLost", 62: None}),  # also after its agent has restarted
    ({"mainstay_failovers_total": "0 1 0 1 1 2x70"}, {4: None, 5: "RepeatedFailovers", 65: None}),
]
# Only rules that know their cluster's name can tell that it has no targets.
NO_TARGETS = [({name: "1 stale" for name in WELL}, {1: None, 2: "NoPrimary", 150: "NoPrimary"}), (NOBODY, {14: None, 16: "NoPrimary"})]
DRILLS = [
    ({"mainstay_archive_failing": "0x40 stale 0x60", PROVEN: "_x95 1x5"}, {89: None, 91: "DrillNeverPassed", 96: None}),
]
BACKUPS = [
    ({"mainstay_archive_failing": "1 1 stale 1"}, {2: "ArchiveBehind", 3: "ArchiveBehind"}),  # a lost scrape
    ({f"mainstay_{flag}": "0x70" for flag in FLAGS}, {70: None}),
    ({"mainstay_archive_lag_seconds": "300 300 360 420 5"}, {1: None, 2: None, 3: "ArchiveBehind", 4: None}),
    ({"mainstay_archive_failing": "0 1 0 1 1"}, {1: None, 3: None, 4: "ArchiveBehind"}),
    ({"mainstay_archive_gap": "0 1"}, {0: None, 1: "ArchiveGap"}),
    ({"mainstay_archive_gap": "1x2", OLDEST: "-86340x2"}, {1: "ArchiveGap", 2: None}),  # for a day
    ({"mainstay_archive_gap": "1x2", "mainstay_archive_gap_by_restore": "1 1 0"}, {1: None, 2: "ArchiveGap"}),
    ({"mainstay_backup_overdue": "0 1 0"}, {1: "BackupMissing", 2: None}),
    ({"mainstay_backup_failing": "0 1x64 0"}, {55: None, 65: "BackupMissing", 66: None}),
    ({"mainstay_restore_drill_failing": "0 1 0"}, {1: "RestoreNotProven", 2: None}),
    ({"mainstay_restore_drill_overdue": "0 1 0"}, {1: "RestoreNotProven", 2: None}),
    ({"mainstay_backup_failing": "1 1 0", "mainstay_dump_failing": "1 1 0"}, {1: None}),  # at a first install
]
WITH_SOURCE = [
    (FOLLOWER, {2: None, 100: None}),
    # A standby leader without the lock, without its database, or in a cluster that was promoted and does not open.
    *(({**FOLLOWER, series: "1 0 0 1"}, {1: None, 2: "NoPrimary", 3: None}) for series in (HELD, "mainstay_up", FOLLOWING)),
    ({**FOLLOWER, LEADER: "1 0x9", HELD: "1 0x9", HEALTHY: "1x4 0x5"}, {4: None, 6: "NoPrimary"}),  # a replica that streams vouches for one
    ({**FOLLOWER, problem("writes"): "_ 1 1 stale"}, {1: None, 2: "NoPrimary", 3: None}),  # demoted, and the other site is not promoted
    ({**FOLLOWER, "mainstay_source_streaming": "0x20", LAG: None, problem("other"): "1x20"}, {14: None, 15: "StatusWarning"}),
    ({**FOLLOWER, LAG: "268435456 268435457x16 0"}, {15: None, 16: "MemberUnhealthy", 18: None}),
    # What a demoted primary left of its backups, until it is promoted again.
    ({**FOLLOWER, **{f"mainstay_{flag}": "1x99" for flag in FLAGS}}, {2: None, 95: None}),
]
COPY = problem("writes") + ',id="import.copying"'
COPYING = {**FOLLOWER, LEADER: "0x200", HEALTHY: "0x200", "mainstay_up": "0x200", COPY: "1x200",
           problem("writes") + ',id="cluster.bootstrapping"': "1x200", problem("member") + ',id="member.unhealthy"': "1x200"}
IMPORTS = [
    (COPYING, {2: None, 100: None}),
    ({**COPYING, problem("other") + ',id="import.not-streaming"': "1x20"}, {14: None, 15: "StatusWarning"}),
    ({**COPYING, OTHER: "1x20"}, {14: None, 15: "MemberUnhealthy"}),  # its agent does not answer
    ({**COPYING, COPY: "1x30 stale"}, {30: None, 34: "NoPrimary"}),
]
CASES = {
    "postgresql": ALL + WITH_PRIMARY + WITH_SOURCE + IMPORTS + BACKUPS + [
        ({**FOLLOWER, FOLLOWING: "1x4 0x4", WRITABLE: "0x4 1x4", ARCHIVE: "900x9", CAP: "1000x9"}, {4: None, 6: "ArchiveNearCap"}),
        ({ARCHIVE: "500 500 501 501 16", CAP: "1000x4"}, {1: None, 2: None, 3: "ArchiveNearCap", 4: None}),
        ({ARCHIVE: "900x4", CAP: "-1x4"}, {4: None}),
        ({ARCHIVE: "16x4", 'mainstay_slot_retained_bytes,slot_name="debezium"': "900x4", CAP: "1000x4"}, {4: None}),
        ({"mainstay_dump_overdue": "0 1 0"}, {1: "DumpMissing", 2: None}),
        ({"mainstay_dump_failing": "0 1x64 0"}, {55: None, 65: "DumpMissing", 66: None}),
        ({'pg_stat_database_numbackends,datname="a"': "50x9", 'pg_stat_database_numbackends,datname="b"': "40 41x6 1", "pg_settings_max_connections": "103x9",
          "pg_settings_superuser_reserved_connections": "3x9"}, {5: None, 6: "ConnectionsNearLimit", 8: None}),
        # From PostgreSQL 16 on. Ordinary roles get 24 of these 30 connections.
        ({"pg_stat_database_numbackends": "21 22x6 1", "pg_settings_max_connections": "30x9", "pg_settings_superuser_reserved_connections": "3x9",
          "pg_settings_reserved_connections": "3x9"}, {5: None, 6: "ConnectionsNearLimit", 8: None})],
    "redis": ALL + WITH_PRIMARY + WITH_SOURCE + BACKUPS + [
        ({"mainstay_archive_lag_bytes": "536870912x1 536870913x1 0"}, {1: None, 2: None, 3: "ArchiveNearCap", 4: None}),
        ({"redis_connected_clients": "90 91x6 1", "redis_max_clients": "100x9"}, {5: None, 6: "ConnectionsNearLimit", 8: None}),
        (memory("noeviction", "95 96x6 1"), {5: None, 6: "MemoryFull", 8: None}),
        (memory("volatile-lru", "99x9"), {9: "MemoryFull"}),
        ({**memory("volatile-lru", "99x9"), "redis_db_keys_expiring": "1x9"}, {9: None}),
        (memory("allkeys-lru", "99x9"), {9: None}),
        ({**memory("noeviction", "99x9"), "redis_memory_max_bytes": "0x9"}, {9: None})],
    "rabbitmq": ALL + [
        ({**broker("b", "1 0x20"), **broker("c", "1 1 0x4 1x20")}, {3: None, 4: "NoMajority", 7: None, 16: "MemberUnhealthy"}),
        ({OTHER: "1x9", OTHER.replace('"b"', '"c"'): "1x9", "mainstay_rabbitmq_peers_unreachable": "0x4 2x5"}, {4: None, 7: "NoMajority"}),
        ({HEALTHY: "0x20", READY: "0x20"}, {14: None, 17: "NoMajority MemberUnhealthy"}),
        ({'mainstay_rabbitmq_blocked,resource="disk"': "0 1 1 1 0"}, {2: None, 3: "PublishersBlocked", 4: None}),
        ({problem("queues"): "1x20"}, {4: None, 5: "QueueUnavailable", 20: "QueueUnavailable"}),
        ({**DISK, FREE: "290x9", "rabbitmq_disk_space_available_limit_bytes": "200x9"}, {5: "DiskFilling"})],
}
POOL = 'mainstay_io_cluster="",mainstay_io_pool="pg",job="pool"'
POOL_MISSING, POOL_WAIT = problem("other") + ',id="pool.missing"', f"pgbouncer_pools_client_maxwait_seconds,{POOL}"
POOLS = [
    ({POOL_MISSING: "1x4 stale", 'mainstay_pool_ready,mainstay_io_pool="other"': "1x9"}, {1: None, 2: "PoolUnavailable", 5: None}),
    ({POOL_MISSING: "1x9", f"mainstay_pool_ready,{POOL}": "1x4 0x4"}, {4: None, 7: "PoolUnavailable"}),
    ({POOL_WAIT: "5 6 6 6 0"}, {2: None, 3: "PoolUnavailable", 4: None}),
    ({POOL_WAIT: "60x9", WRITABLE: "1 0x9"}, {5: "NoPrimary"}),
    ({f'{POOL_WAIT},namespace="other"': "60x20", f'up,{POOL},pod="pg-pool-0"': "1x20"}, {20: None}),  # a pool's pod is no member
]
BACKUP = {"backup.url": "s3://bucket/db", "backup.existingSecret": "keys"}
DRILL = {**BACKUP, "backup.drill.schedule": "0 * * * *", "backup.drill.every": "0.75h"}
EVERYTHING = {"postgresql": DRILL, "redis": DRILL, "rabbitmq": {"alerts.rules.MainstayBacklog.enabled": True}}
OF_A_RELEASE = {"postgresql": NO_TARGETS + DRILLS, "redis": NO_TARGETS + DRILLS,
                "rabbitmq": [({"rabbitmq_queue_messages_ready": "100001x16"}, {14: None, 15: "Backlog"}), (NOBODY, {16: None, 17: "NoMajority"})]}


def input_series(series, **target):
    out = []
    for key, values in series.items():
        name, _, more = key.partition(",")
        labels = {"namespace": "db", "mainstay_io_cluster": "pg", "pod": "a", "instance": "a", **target, **dict(re.findall(r'(\w+)="(.*?)"', more))}
        if values:
            out.append({"series": name + "{" + ",".join(f'{k}="{v}"' for k, v in labels.items()) + "}", "values": values})
    return out


def rule_test(inputs, firing):
    def sample(alert):
        return {"labels": f'{{alertname="Mainstay{alert}", namespace="db", mainstay_io_cluster="pg"}}', "value": 1}
    checks = [{"expr": 'count by (alertname, namespace, mainstay_io_cluster) (ALERTS{alertstate="firing"})', "eval_time": f"{minute}m",
               "exp_samples": [sample(alert) for alert in (alerts or "").split()]} for minute, alerts in firing.items()]
    return {"name": str(firing), "interval": "1m", "input_series": inputs, "promql_expr_test": checks}


def plain_file(engine):
    return os.path.join(ROOT, "monitoring", "prometheus", f"{engine}.rules.yaml")


class Alerts(Case):
    def render(self, engine, values, kind="PrometheusRule"):
        return find([o for o in self.helm.template(*sets({"alerts.enabled": True, "fullnameOverride": "pg", **values}), chart=f"{ROOT}/helm/{engine}")
                     if not o["metadata"]["name"].endswith(("-config", "-mainstay"))], kind)

    def alerts(self, engine, values):
        return {r["alert"]: r for r in self.render(engine, values)["spec"]["groups"][0]["rules"] if "alert" in r}

    def for_all_clusters(self, engine):
        return self.render(engine, {"alerts.selector": f'job="mainstay-{engine}"', **(BACKUP if engine != "rabbitmq" else {})})["spec"]

    def check(self, rules, tests):
        for name, content in (("rules", rules), ("tests", {"rule_files": ["rules.yaml"], "evaluation_interval": "1m", "tests": tests})):
            with open(f"{self.scratch.name}/{name}.yaml", "w", encoding="utf-8") as f:
                yaml.safe_dump(content, f)
        for command in (["check", "rules", "rules.yaml"], ["test", "rules", "tests.yaml"]):
            done = subprocess.run(["promtool", *command], cwd=self.scratch.name, capture_output=True, text=True, timeout=120, check=False)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_fire_and_end(self):
        """Beside neighbours with every fault, and healthy ones."""
        for engine, values in EVERYTHING.items():
            with self.subTest(engine=engine):
                cases = CASES[engine] + OF_A_RELEASE[engine]
                rules = self.render(engine, values)["spec"]
                neighbours = ({"namespace": "other"}, {"mainstay_io_cluster": "other"})
                well = [s for other in neighbours for s in input_series(WELL, **other)]
                tests = [rule_test(input_series({**WELL, **series}) + well, firing) for series, firing in cases]
                for series, firing in cases:
                    ill = [s for other in neighbours for s in input_series({**WELL, **series}, **other)]
                    tests.append(rule_test(input_series(WELL) + ill, dict.fromkeys(firing)))
                self.check(rules, tests)
                tested = {f"Mainstay{alert}" for _, firing in cases for alerts in firing.values() for alert in (alerts or "").split()}
                names = [rule["alert"] for rule in rules["groups"][0]["rules"] if "alert" in rule]
                self.assertEqual(sorted(names), sorted(tested))
                self.assertLessEqual(len(names), 15)

    def test_plain_files(self):
        for engine, cases in CASES.items():
            with self.subTest(engine=engine), open(plain_file(engine), encoding="utf-8") as f:
                rules = yaml.safe_load(f)
                self.assertEqual(rules, self.for_all_clusters(engine), "run test/helm/test_alerts.py --write")
                job = f"mainstay-{engine}"
                others = input_series(WELL, job=job, namespace="other") + input_series({"up": "0x200"}, job="another", mainstay_io_cluster="other")
                self.check(rules, [rule_test(input_series({**WELL, **series}, job=job) + others, firing) for series, firing in cases])

    def test_the_pool(self):
        for rules in (self.render("postgresql", {"pool.enabled": True})["spec"], self.for_all_clusters("postgresql")):
            self.check(rules, [rule_test(input_series({**WELL, **series}, job="mainstay-postgresql"), firing) for series, firing in POOLS])

    def test_as_a_config_map(self):
        data = self.render("redis", {"alerts.kind": "ConfigMap"}, "ConfigMap")["data"]
        self.assertEqual(yaml.safe_load(data["db.pg.rules.yaml"]), self.render("redis", {})["spec"])

    def test_values(self):
        disk, lost = "alerts.rules.MainstayDiskFilling", "alerts.rules.MainstayWritesLost"
        alerts = self.alerts("postgresql", {
            f"{disk}.threshold": 0, f"{disk}.for": "1h30m", f"{disk}.severity": "page", f"{lost}.window": "2d", "alerts.rules.MainstayNoPrimary.enabled": False,
            "alerts.rules.MainstayArchiveGap.enabled": True, "alerts.alertLabels.team": "SELECT", "alerts.runbookUrl": "https://wiki.example/mainstay"})
        self.assertRegex(alerts["MainstayDiskFilling"]["expr"], "< 0$")
        self.assertEqual(alerts["MainstayDiskFilling"]["for"], "1h30m")
        self.assertEqual(alerts["MainstayDiskFilling"]["labels"], {"severity": "page", "team": "SELECT", "topic": "disk"})
        self.assertEqual(alerts["MainstayDiskFilling"]["annotations"]["runbook_url"], "https://wiki.example/mainstay#mainstaydiskfilling")
        self.assertRegex(alerts["MainstayWritesLost"]["expr"], r"\[2d\].* < 172800$")
        self.assertFalse({"MainstayNoPrimary", "MainstayArchiveGap"} & set(alerts))
        self.assertIn("/ 536870912 > 50", self.alerts("redis", {**BACKUP, "backup.spool": "512MB"})["MainstayArchiveNearCap"]["expr"])
        self.assertNotIn("MainstayBacklog", self.alerts("rabbitmq", {}))

    def test_values_without_effect_are_refused(self):
        for engine, key, value, words in (("postgresql", "NoPrimary.enabled", False, "take one of MainstayNoPrimary, "),
                                          ("redis", "MainstayDumpMissing.enabled", False, "this chart has no such alert"),
                                          ("rabbitmq", "MainstayArchiveGap.enabled", False, "this chart has no such alert"),
                                          ("redis", "MainstayNoPrimary.threshold", 3, "this alert has no threshold"),
                                          ("rabbitmq", "MainstayMemberUnhealthy.threshold", 3, "this alert has no threshold"),
                                          ("redis", "MainstayDiskFilling.window", "1h", "this alert has no window"),
                                          ("redis", "MainstayDiskFilling.for", "5 minutes", "for"), ("redis", "MainstayDiskFilling.treshold", 3, "treshold")):
            with self.subTest(key=key):
                self.assertIn(words, self.helm.refusal(*sets({"alerts.enabled": True, f"alerts.rules.{key}": value}), chart=f"{ROOT}/helm/{engine}"))

    def test_each_has_a_row_and_a_runbook(self):
        names = {name for engine, values in (*EVERYTHING.items(), ("postgresql", {"pool.enabled": True})) for name in self.alerts(engine, values)}
        for page, pattern in (("ALERTS.md", r"^\| \[`(\w+)`\]"), ("RUNBOOKS.md", r"^## (\w+)$")):
            with open(os.path.join(ROOT, "docs", page), encoding="utf-8") as f:
                self.assertEqual(set(re.findall(pattern, f.read(), re.M)), names, page)


def write():
    class Dumper(yaml.SafeDumper):
        pass
    Dumper.add_representer(str, lambda d, text: d.represent_scalar("tag:yaml.org,2002:str", text, style="|" if "\n" in text else None))
    Alerts.setUpClass()
    for engine in CASES:
        with open(plain_file(engine), "w", encoding="utf-8") as f:
            f.write(f"# Alerts for all clusters in the job mainstay-{engine} (docs/ALERTS.md). Written by test/helm/test_alerts.py --write from the chart.\n")
            yaml.dump(Alerts().for_all_clusters(engine), f, Dumper, width=10_000)
    Alerts.doClassCleanups()


if __name__ == "__main__":
    if sys.argv[1:] == ["--write"]:
        sys.exit(write())
    if not shutil.which("promtool"):
        skip("no promtool: apt-get install prometheus")
    unittest.main(warnings="ignore")
