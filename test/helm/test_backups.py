#!/usr/bin/env python3
"""Keys and certificates of backups reach whoever needs them, at a path that is mounted; Redis' drill is like a member. No API server."""
import json
import os
import unittest
from pathlib import Path

from everyvalues import config_of, copied_secrets
from helmcase import CHART, RABBITMQ, REDIS, Case, by_name, containers, find, sets, yaml

RECIPIENTS = ["age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj", "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"]
STORAGE = {"backup.url": "s3://bucket/db", "backup.existingSecret": "keys"}
BACKUP = {**STORAGE, "backup.drill.schedule": "0 4 * * 0"}


class WithDrill:
    """For a Case with `chart`."""

    def render(self, values, *args):
        objects = self.helm.template(*sets({**BACKUP, **values}), *args, chart=self.chart)
        self.config = config_of(objects)
        self.copies = {file["path"]: file["secret"] for file in copied_secrets(objects)}
        member = find(objects, "StatefulSet")["spec"]["template"]["spec"]
        drill = find(objects, "CronJob")["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        self.pods = {"mainstay": (member, by_name(member["initContainers"], "mainstay")), "drill": (drill, by_name(drill["containers"], "drill"))}

    def of_drill(self, option):
        return [word.partition("=")[2] for word in self.pods["drill"][1]["command"] if word.startswith(option + "=")]

    def source(self, container, path):
        """Secret and key that the container finds at that path."""
        if container == "mainstay" and os.path.dirname(path) in self.copies:
            return self.copies[os.path.dirname(path)], os.path.basename(path)
        pod, container = self.pods[container]
        [volume] = [m["name"] for m in container["volumeMounts"] if m["mountPath"] == os.path.dirname(path)]
        return by_name(pod["volumes"], volume)["secret"]["secretName"], os.path.basename(path)

    def test_the_drills_private_key(self):
        self.render({"backup.drill.identitySecret": "private"})
        self.assertEqual([self.source("drill", path) for path in self.of_drill("--identity")], [("private", "identity")])
        self.assertNotIn("private", [v.get("secret", {}).get("secretName") for v in self.pods["mainstay"][0]["volumes"]])

    def test_restore(self):
        self.render({"restore.cluster": "orders", "restore.time": "2026-12-23T14:03:00Z", "restore.identitySecret": "private"})
        restore = self.config["restore"]
        self.assertEqual((restore["cluster"], restore["time"]), ("orders", "2026-12-23T14:03:00Z"))
        self.assertEqual(self.source("mainstay", restore["identity"]), ("private", "identity"))
        self.assertEqual(self.of_drill("--identity"), [])

    def test_the_drill_of_the_second_storage(self):
        second = {"backup.drill.schedule": "", "backup.drill.existingSecret": "reader", "backup.drill.second.schedule": "0 4 * * 3", "backup.drill.second.every": "24h"}
        self.assertIn("needs backup.second.url", self.helm.refusal(*sets({**BACKUP, **second}), chart=self.chart))
        bucket = {**second, "backup.second.url": "gs://other/db", "backup.second.existingSecret": "other", "backup.second.caKey": "ca.crt"}
        for values, secret in ((bucket, "other"), ({**bucket, "backup.drill.second.existingSecret": "other-reader"}, "other-reader")):
            self.render(values)
            self.assertEqual((self.of_drill("--url"), self.of_drill("--every")), (["gs://other/db"], ["24h"]))
            self.assertEqual(self.config["backup"]["second"]["drill_interval"], "24h")
            self.assertEqual([self.source("drill", path) for path in self.of_drill("--ca")], [(secret, "ca.crt")])
        self.render({**second, "backup.second.url": "file:///backups-second", "backup.second.existingClaim": "shared"})
        pod, drill = self.pods["drill"]
        [mount] = [m for m in drill["volumeMounts"] if "backup" in m["mountPath"]]
        self.assertEqual((mount["mountPath"], by_name(pod["volumes"], mount["name"])["persistentVolumeClaim"]), ("/backups-second", {"claimName": "shared"}))
        both = {**STORAGE, **bucket, "backup.drill.schedule": "0 4 * * 0", **({"backup.drill.dump": True} if self.chart == CHART else {})}
        jobs = [o for o in self.helm.template(*sets(both), chart=self.chart) if o["kind"] == "CronJob"]
        self.assertEqual({o["metadata"]["name"].partition("-drill")[2]: (o["spec"]["schedule"], "--url-is-second" in str(o), "--dump" in str(o)) for o in jobs},
                         {"": ("0 4 * * 0", False, self.chart == CHART), "-second": ("0 4 * * 3", True, False)})

    def test_authorities(self):
        """They come from the Secret, also for a login without keys."""
        keyless = {"backup.url": "s3://bucket/db?login=pod-identity", "backup.caKey": "ca.crt"}
        self.assertIn("backup.caKey needs backup.existingSecret", self.helm.refusal(*sets(keyless), chart=self.chart))
        self.render(keyless)
        self.assertEqual(self.source("mainstay", self.config["backup"]["ca"]), ("keys", "ca.crt"))
        self.assertEqual([self.source("drill", path) for path in self.of_drill("--ca")], [("keys", "ca.crt")])


class Postgresql(WithDrill, Case):
    chart = CHART

    def test_recipients(self):
        """Without them the drill would store its dump in the clear."""
        self.render({"backup.drill.dump": True, **{f"backup.recipients[{i}]": key for i, key in enumerate(RECIPIENTS)}})
        self.assertEqual(self.config["backup"]["recipients"], RECIPIENTS)
        self.assertEqual(self.of_drill("--recipient"), RECIPIENTS)


class Redis(WithDrill, Case):
    chart = REDIS

    def servers(self):
        """A member's and the drill's."""
        return [by_name(containers(pod), "redis") for pod, _ in self.pods.values()]

    def test_settings(self):
        self.render({"backup.spool": "2GB", "backup.idleInterval": "0s", "restore.cluster": "old", "restore.expiry": "shift"})
        self.assertEqual(self.config["backup"], {"url": "s3://bucket/db", "credentials": "/etc/mainstay/backup", "lag": "10s", "interval": "24h",
                                                 "keep": "720h", "idle_interval": "0s", "spool": "2GB"})
        self.assertEqual(self.config["restore"], {"cluster": "old", "time": "", "expiry": "shift"})

    def test_a_larger_spool_restarts_nothing(self):
        """It is raised while the storage is away, when the primary's volume holds the only copy of the stream."""
        before, after = (find(self.helm.template(*sets({**BACKUP, **more}), chart=REDIS), "StatefulSet") for more in ({}, {"backup.spool": "2GB"}))
        self.assertEqual(before, after)

    def test_refusals(self):
        for key, value, word in (("backup.spool", "1Gi", "spool"), ("restore.expiry", "never", "expiry"), ("backup.fullInterval", "1h", "fullInterval"),
                                 ("backup.drill.dump", True, "dump"), ("backup.drill.checks[0]", "app=EXISTS a", "checks")):
            self.assertIn(word, self.helm.refusal(*sets({**BACKUP, key: value}), chart=REDIS))

    def test_the_drills_server_is_like_a_members(self):
        self.render({"engine": "valkey", "resources.limits.memory": "9Gi", "redis.parameters.databases": 64, "redis.parameters.hz": 20,
                     "redis.envFrom[0].secretRef.name": "licence", "backup.drill.checks[0]": "0=EXISTS orders"})
        member, drill = self.servers()
        for key in ("image", "resources", "env", "envFrom"):
            self.assertEqual(member[key], drill[key])
        self.assertEqual({word.partition("=")[0] for word in set(member["command"]) ^ set(drill["command"])}, {"--term-wait", "--stop-timeout"})
        self.assertIn("> /run/redis/options", by_name(self.pods["drill"][0]["initContainers"], "prepare")["command"][-1])
        self.assertEqual((self.of_drill("--parameter"), self.of_drill("--check")), (["databases=64"], ["0=EXISTS orders"]))
        self.render({"backup.drill.resources.limits.memory": "2Gi"})
        self.assertEqual(self.servers()[1]["resources"], {"limits": {"memory": "2Gi"}})

    def test_the_drill_gets_only_the_extras_that_modules_need(self):
        def mounts(*names):
            return [{"name": name, "mountPath": f"/{name}"} for name in names]
        extras = {"extraVolumes": [{"name": name, "emptyDir": {}} for name in ("modules", "source", "mod")], "extraVolumeMounts": mounts("modules", "mod"),
                  "extraInitContainers": [{"name": "copy", "image": "a", "volumeMounts": mounts("modules", "source", "passwords")},
                                          {"name": "other", "image": "a", "volumeMounts": mounts("mod", "data")}]}
        self.render({"redis.modules": False, "redis.parameters.loadmodule": "/modules/a.so SIZE 1"}, *(f"--set-json={k}={json.dumps(v)}" for k, v in extras.items()))
        pod = self.pods["drill"][0]
        self.assertEqual(self.of_drill("--parameter"), ["loadmodule=/modules/a.so SIZE 1"])
        self.assertEqual({c["name"]: [m["name"] for m in c["volumeMounts"]] for c in pod["initContainers"][1:]},
                         {"copy": ["modules", "source"], "redis": ["mainstay-shim", "mainstay-run", "data", "modules"]})
        self.assertEqual({v["name"] for v in pod["volumes"]}, {m["name"] for c in containers(pod) for m in c["volumeMounts"]})

    def test_without_claims(self):
        memory = {"persistence.enabled": False, "persistence.emptyDir.medium": "Memory"}
        self.assertIn("count as the agent's memory", self.helm.refusal(*sets({**BACKUP, **memory}), chart=REDIS))
        self.render({**memory, "mainstay.resources.limits.memory": "2Gi"})
        self.assertEqual(by_name(self.pods["drill"][0]["volumes"], "data"), {"name": "data", "emptyDir": {}})
        self.render({"persistence.enabled": False, "backup.drill.size": "5Gi"})
        self.assertIn("ephemeral", by_name(self.pods["drill"][0]["volumes"], "data"))


class Rabbitmq(Case):
    def test_settings(self):
        config = config_of(self.helm.template(*sets({**STORAGE, "rabbitmq.backup.interval": "5m", "restore.cluster": "old"}), chart=RABBITMQ))
        self.assertEqual(config["backup"], {"url": "s3://bucket/db", "credentials": "/etc/mainstay/backup", "keep": "720h"})
        self.assertEqual(config["restore"], {"cluster": "old", "time": ""})
        self.assertEqual({k: v for k, v in config["rabbitmq"].items() if k.startswith("backup")}, {"backup_interval": "5m"})

    def test_refusals(self):
        self.assertIn("drill", self.helm.refusal(*sets(BACKUP), chart=RABBITMQ))
        claims = {"backup.url": "file:///backups", "backup.existingClaim": "a", "rabbitmq.backup.enabled": True, "rabbitmq.backup.existingClaim": "b"}
        self.assertIn("would both be mounted", self.helm.refusal(*sets(claims), chart=RABBITMQ))


class EveryEngine(Case):
    def test_an_archive_is_named_as_the_agent_lists_it(self):
        for chart, archive in ((CHART, "20261229t090540z_ea6c"), (REDIS, "c0" * 8), (REDIS, "c0" * 20), (RABBITMQ, "c0" * 8),
                               *((chart, "long-term/20261229t090540z_ea6c") for chart in (CHART, REDIS, RABBITMQ))):
            objects = self.helm.template(*sets({**STORAGE, "restore.cluster": f"old/{archive}"}), chart=chart)
            self.assertEqual(config_of(objects)["restore"]["cluster"], f"old/{archive}")

    def test_long_term_backups(self):
        for chart in (CHART, REDIS, RABBITMQ):
            objects = self.helm.template(*sets({**STORAGE, "backup.longTerm.monthly": 13, "backup.longTerm.yearly": 8}), chart=chart)
            self.assertEqual(config_of(objects)["backup"]["long_term"], {"monthly": 13, "yearly": 8})

    def test_a_second_storage(self):
        url = "azure://account/box?endpoint=https://blobs:8443"
        second = {**STORAGE, "backup.second.url": url, "backup.second.existingSecret": "other", "backup.second.caKey": "ca.crt"}
        directory = {**STORAGE, "backup.second.url": "file:///backups-second", "backup.second.existingClaim": "shared"}
        for chart in (CHART, REDIS, RABBITMQ):
            objects = self.helm.template(*sets({**second, "networkPolicy.enabled": True}), chart=chart)
            self.assertEqual(config_of(objects)["backup"]["second"],
                             {"url": url, "credentials": "/etc/mainstay/backup-second", "ca": "/etc/mainstay/backup-second/ca.crt"})
            restore = config_of(self.helm.template(*sets({**second, "restore.cluster": "old", "restore.second": True}), chart=chart))["restore"]
            self.assertEqual(restore, {"cluster": "old", "time": "", **config_of(objects)["backup"]["second"]})
            self.assertIn({"secret": "other", "path": "/etc/mainstay/backup-second"}, copied_secrets(objects))
            self.assertIn('"other"', json.dumps([o["rules"] for o in objects if o["kind"] == "Role"]))
            self.assertIn("8443", json.dumps([o["spec"].get("egress") for o in objects if o["kind"] == "NetworkPolicy"]))
            for values, path in ((directory, "/backups-second"), ({**second, "mainstay.rbac.secrets": False}, "/etc/mainstay/backup-second")):
                pod = find(self.helm.template(*sets(values), chart=chart), "StatefulSet")["spec"]["template"]["spec"]
                self.assertEqual([c["name"] for c in containers(pod) if any(m["mountPath"] == path for m in c["volumeMounts"])], ["mainstay"])
        for values, refusal in (({"backup.second.url": url}, "set that too"), ({**STORAGE, "backup.second.url": url}, "needs backup.second.existingSecret"),
                                ({**STORAGE, "restore.cluster": "old", "restore.second": True}, "restore.second needs backup.second.url"),
                                ({"backup.longTerm.yearly": 7}, "backup.longTerm keeps backups in backup.url"),
                                ({**STORAGE, "backup.second.existingSecret": "other"}, "but no url"),
                                ({**second, "backup.second.url": STORAGE["backup.url"]}, "is the same as backup.url"),
                                ({**directory, "backup.second.url": "file:///backups"}, "a directory as second storage"),
                                ({**STORAGE, "backup.second.url": "file:///backups-second"}, "a directory as second storage")):
            self.assertIn(refusal, self.helm.refusal(*sets(values), chart=CHART))

    def test_only_the_agent_reaches_the_storage(self):
        values = {**STORAGE, "backup.url": "file:///backups", "backup.existingClaim": "shared", "backup.tokenAudience": "sts.amazonaws.com",
                  "restore.cluster": "old", "restore.identitySecret": "private"}
        for chart in (CHART, REDIS, RABBITMQ):
            pod = find(self.helm.template(*sets(values), chart=chart), "StatefulSet")["spec"]["template"]
            for volume in ("backup-storage", "mainstay-secrets", "identity", "restore"):
                self.assertIn(volume, [v["name"] for v in pod["spec"]["volumes"]])
                self.assertEqual([c["name"] for c in containers(pod["spec"]) for m in c["volumeMounts"] if m["name"] == volume], ["mainstay"])
            self.assertEqual(pod["metadata"]["annotations"]["eks.amazonaws.com/skip-containers"].split(","),
                             [c["name"] for c in containers(pod["spec"]) if c["name"] != "mainstay"])
            self.assertIn("needs backup.existingSecret", self.helm.refusal("--set", "backup.url=s3://b/x", chart=chart))

    def test_common_values_have_one_default_and_schema(self):
        def load(chart):
            values, schema = yaml.safe_load(Path(chart, "values.yaml").read_bytes()), json.loads(Path(chart, "values.schema.json").read_bytes())
            return {(section, key): (value, schema["properties"][section]["properties"][key])
                    for section in ("backup", "restore") for key, value in values[section].items() if key not in ("drill", "spool", "expiry")}
        theirs = load(CHART)
        for chart in (REDIS, RABBITMQ):
            for key, ours in load(chart).items():
                self.assertEqual(ours, theirs[key], key)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
