"""What the tests of alerts on real faults have in common.

One Prometheus scrapes the cluster twice. In the namespace `db` the chart's rules wait for seconds, so that faults can be short. In `calm` they have
their defaults, and must stay silent through all that is no fault.
"""
import collections
import os
import re
import subprocess
import sys
import tempfile
import unittest

import watching
import disks
import helmcase
import procs
import shown
from base import say
from harness import wait

QUICK, CALM = "db", "calm"
BOUND = 120  # seconds for a fault to arrive, or its remedy
# Absent while all is well.
OF_FAULTS = {"mainstay_problem", "mainstay_event_timestamp_seconds"}
# Only a cluster with a source has these; integration/test_source.py reads them from one.
OF_FOLLOWERS = {"mainstay_source_following", "mainstay_source_lag_bytes"}


def rule_groups(chart, release, namespace, values):
    with tempfile.TemporaryDirectory(prefix="mainstay-helm-") as scratch:
        helm = helmcase.Helm(helmcase.helms()[0], helmcase.environment(scratch))
        objects = helm.template(*helmcase.sets({**values, "alerts.enabled": True, "fullnameOverride": release}), release=release, namespace=namespace,
                                chart=os.path.join(watching.ROOT, "helm", chart))
    return helmcase.find(objects, "PrometheusRule")["spec"]["groups"]


def metric_names(rules):
    texts = [text for rule in rules for text in (rule["expr"], rule.get("annotations", {}).get("description", ""))]
    return {name for text in texts for name in re.findall(r"\b((?:mainstay|pg|redis|rabbitmq)_\w+|up)\{", text)}


def small_volume(member, folder, megabytes):
    """Only root can: without, the volume is as large as it was, and `fill` skips its test."""
    if os.geteuid() == 0:
        disks.run("mount", "-t", "tmpfs", "-o", f"size={megabytes}m,mode=700", "tmpfs", folder)
        member.own(folder)


class AlertCase(unittest.TestCase):
    """Subclasses set these, make the cluster in setUpClass after `watch`, and say how `status` is run."""
    CHART = RELEASE = None
    VALUES = {}
    SETTINGS = {}  # of the quick rules, by alert
    INTERVAL = 2
    maxDiff = None

    @classmethod
    def watch(cls):
        """As in a first install, the rules are there before the members."""
        calm = rule_groups(cls.CHART, cls.RELEASE, CALM, cls.VALUES)
        quick = {f"alerts.rules.{r['alert']}.for": f"{2 * cls.INTERVAL}s" for r in calm[0]["rules"] if "for" in r}
        quick["alerts.rules.MainstayStatusWarning.window"] = f"{2 * cls.INTERVAL}s"
        quick.update({f"alerts.rules.Mainstay{alert}.{key}": value for alert, settings in cls.SETTINGS.items() for key, value in settings.items()})
        groups = rule_groups(cls.CHART, cls.RELEASE, QUICK, {**cls.VALUES, **quick})
        cls.rules = groups[0]["rules"]
        cls.prometheus = watching.Prometheus(cls.INTERVAL)
        cls.addClassCleanup(cls.prometheus.close)
        cls.prometheus.start([{**calm[0], "name": CALM}, *groups], routes=(QUICK, CALM))

    @classmethod
    def scrape(cls, members):
        for namespace in (QUICK, CALM):
            cls.prometheus.scrape(None, namespace, members, name=cls.RELEASE)

    def status(self):
        """(exit status, output in one line) of `mainstay status --check=all`."""
        raise NotImplementedError

    def setUp(self):
        say(f"{self.id()}: starts")
        self.settle()
        # Until then the cluster counts as a first install, which raises no alarm.
        self.wait("Prometheus has seen it take writes", lambda: len(self.prometheus.query("max by (namespace) (mainstay_writable) == 1")) == 2)
        self.seen = len(self.prometheus.received)

    def tearDown(self):
        self.assertEqual([a["labels"] for route, a in self.prometheus.received if a["labels"].get("namespace") != route], [])
        errors = {r["name"]: r.get("lastError") for g in self.prometheus.api("rules")["groups"] for r in g["rules"] if r["health"] == "err"}
        self.assertEqual(errors, {})

    def wait(self, what, condition, timeout=BOUND):
        def describe():
            alerts = "\n".join(f"{a['state']} {a['labels']}: {a['annotations']['description']}" for a in self.active(QUICK))
            return f"{alerts}\n{self.status()[1]}"
        return wait(what, condition, timeout, 0.25, describe=describe)

    def active(self, namespace):
        return [a for a in self.prometheus.api("alerts")["alerts"] if a["labels"].get("namespace") == namespace]

    def settle(self):
        """Until `status` passes and no alert is even pending, so none would fire however long it waited."""
        self.wait("status passes, and no alert is pending", lambda: not self.active(QUICK) and self.status()[0] == 0)
        self.evaluations(2)
        self.wait("it stays so", lambda: not self.active(QUICK))

    def evaluations(self, count):
        def last():
            return self.prometheus.api("rules")["groups"][-1]["lastEvaluation"]
        for _ in range(count):
            before = last()
            self.wait("the rules are evaluated", lambda before=before: last() != before)

    def arrived(self, alert, status, words=()):
        return [a for route, a in self.prometheus.received[self.seen:] if route == QUICK and a["status"] == status
                and a["labels"]["alertname"] == f"Mainstay{alert}" and all(w in a["annotations"]["description"] for w in words)]

    def fires(self, alert, *words, quoted=None, runbook=False, timeout=BOUND):
        """Until it arrives at its namespace's route with these words. `quoted`: `status --check=all` fails, and has those too."""
        words = (*words, *filter(None, [quoted]))
        found = self.wait(f"{alert} arrives with {words}", lambda: self.arrived(alert, "firing", words), timeout)[-1]
        labels, annotations = found["labels"], found["annotations"]
        text = f"{annotations['summary']}\n{annotations['description']}"
        say(f"Mainstay{alert}: {text}")
        self.assertEqual((labels["namespace"], labels["mainstay_io_cluster"]), (QUICK, self.RELEASE))
        self.assertTrue(text.startswith(f"{QUICK}/{self.RELEASE} "), text)
        self.assertRegex(text, rf"\nRun `kubectl exec -n {QUICK} statefulset/{self.RELEASE} -c mainstay -- mainstay [^`]+`\.$")
        self.assertNotRegex(text, r"error expanding|no value|%!|[{][{]")
        if quoted:
            self.wait(f"status fails with '{quoted}'", lambda: (status := self.status())[0] and quoted in status[1])
        if runbook:
            self.wait("the runbook shows this text", lambda: any(self.as_in_runbook(a) for a in self.arrived(alert, "firing")), 30)
        return found

    @staticmethod
    def as_in_runbook(alert):
        page = (shown.ROOT / "docs" / "RUNBOOKS.md").read_text(encoding="utf-8")
        section = page.partition(f"\n## {alert['labels']['alertname']}\n")[2].partition("\n## ")[0]
        text = f"{alert['annotations']['summary']}\n{alert['annotations']['description']}"

        def begun(lines):
            """Of either engine. The rest of a member's sentence has names and figures of this run."""
            return re.sub(r"(?m)^([abc]:( \S+){5}).*", r"\1", lines.replace("/cache ", "/pg "))
        return any(not shown.differences(begun(block), begun(text)) for _, block in shown.blocks(section, "text"))

    def ends(self, alert, timeout=BOUND):
        """After the remedy."""
        self.wait(f"{alert} ends", lambda: self.arrived(alert, "resolved") and all(a["labels"]["alertname"] != f"Mainstay{alert}" for a in self.active(QUICK)),
                  timeout)

    def assert_calm(self):
        """Nothing has fired with the defaults so far, and nothing was pending for half of the time that it waits."""
        self.settle()
        self.assertEqual([a for route, a in self.prometheus.received if route == CALM], [])
        waits = {r["name"]: r["duration"] for g in self.prometheus.api("rules")["groups"] if g["name"] == CALM for r in g["rules"] if "duration" in r}
        longest = collections.defaultdict(float)
        for series in self.prometheus.api("query", query=f'ALERTS_FOR_STATE{{namespace="{CALM}"}}[1h]')["result"]:
            name = series["metric"]["alertname"]
            longest[name] = max(longest[name], *(at - float(since) for at, since in series["values"]))
        say("pending at most, in seconds: " + str({name: round(seconds) for name, seconds in longest.items()}))
        self.assertEqual({name for name, seconds in longest.items() if seconds >= waits[name] / 2}, set())

    def assert_names_are_scraped(self, but=()):
        names = metric_names(self.rules)
        self.assertGreater(len(names), 10)
        if self.prometheus.query("pg_settings_server_version_num < 160000"):
            names.discard("pg_settings_reserved_connections")
        self.assertEqual(names - self.prometheus.names() - OF_FAULTS - OF_FOLLOWERS - set(but), set())

    def fill(self, folder, percent_free):
        """Returns the file to delete."""
        if not os.path.ismount(folder):
            self.skipTest("a small volume needs root")
        space = os.statvfs(folder)
        path = os.path.join(folder, "ballast")
        subprocess.run(["fallocate", "-l", str((space.f_bavail - space.f_blocks * percent_free // 100) * space.f_frsize), path], check=True, timeout=30)
        return path


def main():
    if why := watching.missing():
        helmcase.skip(why)
    helmcase.helms()
    if os.geteuid() == 0:
        disks.private_mounts()
    procs.unwind_on_signals()
    sys.exit(not unittest.main(exit=False, warnings="ignore").result.wasSuccessful())
