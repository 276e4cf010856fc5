#!/usr/bin/env python3
"""Names that people choose: releases, namespaces and Secrets that look like numbers, several charts in one release. No API server."""
import json
import os
import unittest

from helmcase import CHART, COORDINATOR, RABBITMQ, REDIS, Case, find, sets, yaml

# YAML takes these for a number and a truth when they stand without quotes.
TRICKY = ("1234", "true")
HASHES = ("mainstay.io/restart-config", "mainstay.io/pod-template", "mainstay.io/config", "mainstay.io/names")
SECRETS = {
    CHART: {"postgresql.existingSecret": "p@", "postgresql.serverTlsSecret": "s@", "postgresql.users.a.existingSecret": "u@",
            "postgresql.users.a.existingSecretKey": "k@", "mainstay.metrics.existingQueries": "q@", "mainstay.metrics.queriesKey": "y@"},
    REDIS: {"redis.existingSecret": "p@", "redis.existingSecretKey": "k@", "redis.tls.existingSecret": "s@", "redis.users.a@.existingSecret": "u@",
            "redis.users.a@.existingSecretKey": "y@", "sentinel.enabled": True, "sentinel.existingSecret": "n@", "sentinel.existingSecretKey": "e@"},
    RABBITMQ: {"rabbitmq.cookie.existingSecret": "p@", "rabbitmq.cookie.existingSecretKey": "k@", "rabbitmq.defaultUser.existingSecret": "u@",
               "rabbitmq.defaultUser.existingSecretKey": "y@", "rabbitmq.tls.secretName": "s@", "rabbitmq.tls.caSecretName": "c@",
               "rabbitmq.topology.secrets[0]": "t@", "rabbitmq.backup.enabled": True, "rabbitmq.backup.existingClaim": "b@"},
}
COMMON = {"mainstay.tls.existingSecret": "x@", "mainstay.http.user": "h@", "mainstay.http.existingSecret": "w@",
          "mainstay.http.existingSecretKey": "v@", "mainstay.serviceAccount.name": "m@", "priorityClassName": "r@", "schedulerName": "d@",
          "runtimeClassName": "z@", "networkPolicy.enabled": True, "networkPolicy.clients[0].podSelector.matchLabels.a": "b",
          "mainstay.podMonitor.enabled": True}


class TrickyNames(Case):
    """A name is text, whatever it looks like: in the objects nothing but the name itself may differ from those of a plain one."""

    def rendered(self, helm, chart, values, name):
        """With `@` of the values replaced by the name (a plain one: x in front, the same for all)."""
        values = {key.replace("@", name): value.replace("@", name) if isinstance(value, str) else value for key, value in values.items()}
        values = {key: name if isinstance(value, str) and value.endswith(name) else value for key, value in values.items()}
        return helm.secrets(*sets({"fullnameOverride": "pg", **values}), release=name, namespace=name, chart=chart)

    def compare(self, chart, values):
        for helm in self.each():
            for name in TRICKY:
                with self.subTest(chart=os.path.basename(chart), name=name):
                    plain = f"x-{name}"
                    ours, expected = (json.dumps(self.texts(self.rendered(helm, chart, values, n)), indent=1, sort_keys=True) for n in (name, plain))
                    expected = expected.replace(plain, name).splitlines()
                    self.assertEqual([(a, b) for a, b in zip(ours.splitlines(), expected) if a != b], [])
                    self.assertEqual(len(ours.splitlines()), len(expected))

    def texts(self, value):
        """Without hashes and generated passwords, and files of ConfigMaps as what they say: there the same text may have quotes or none."""
        if isinstance(value, list):
            return [self.texts(v) for v in value]
        if not isinstance(value, dict):
            return value
        if value.get("kind") == "Secret":
            value = {**value, "data": {k: type(v).__name__ for k, v in value["data"].items()}}
        return {k: self.texts(yaml.safe_load(v) if k.endswith(".yaml") else v) for k, v in value.items() if k not in HASHES}

    def test_databases(self):
        for chart, values in SECRETS.items():
            self.compare(chart, {**COMMON, **values})

    def test_coordinator(self):
        self.compare(COORDINATOR, {"clusters[0].name": "pg", "clusters[0].namespace": "n@", "clusters[0].tlsSecret": "t@", "tls.existingSecret": "s@",
                                   "serviceAccount.name": "m@", "priorityClassName": "r@", "networkPolicy.enabled": True,
                                   "networkPolicy.clients[0].podSelector.matchLabels.a": "b"})


class Labels(Case):
    """The user's beside the chart's: each key stands once (helmcase.load_all looks), and what selectors use stays."""

    def test_keys_that_the_charts_use_too(self):
        keys = ["app.kubernetes.io/name", "app.kubernetes.io/part-of", "app.kubernetes.io/managed-by"]
        labels = {f"{where}.{key}".replace("kubernetes.io", r"kubernetes\.io").replace("app.", r"app\."): "shop" for key in keys for where in ("commonLabels", "podLabels")}
        annotations = {r"podAnnotations.mainstay\.io/restart-config": "x", r"podAnnotations.mainstay\.io/config": "x",
                       r"podAnnotations.kubectl\.kubernetes\.io/default-container": "mainstay"}
        monitor = {"mainstay.podMonitor.enabled": True, r"mainstay.podMonitor.labels.app\.kubernetes\.io/instance": "prometheus"}
        backup = {"backup.url": "s3://b/x", "backup.existingSecret": "k", "backup.drill.schedule": "0 4 * * 0"}
        for chart, more in ((CHART, {**monitor, **backup}), (REDIS, {**monitor, **backup}), (RABBITMQ, monitor), (COORDINATOR, {"clusters[0].name": "pg"})):
            for helm in self.each():
                with self.subTest(chart=os.path.basename(chart)):
                    objects = [o for o in helm.secrets(*sets({**labels, **annotations, **more}), chart=chart) if o["kind"] != "Pod"]
                    for o in objects:
                        self.assertEqual([o["metadata"]["labels"][key] for key in keys], [os.path.basename(chart), "shop", "shop"], o["metadata"]["name"])
                    workload = next(o for o in objects if o["kind"] in ("StatefulSet", "Deployment"))["spec"]
                    pod = workload["template"]["metadata"]
                    self.assertTrue(workload["selector"]["matchLabels"].items() <= pod["labels"].items())
                    self.assertEqual(pod["labels"]["app.kubernetes.io/part-of"], "shop")
                    self.assertNotEqual(pod["annotations"]["mainstay.io/config" if chart == COORDINATOR else "mainstay.io/restart-config"], "x")
                    self.assertEqual(pod["annotations"]["kubectl.kubernetes.io/default-container"], "mainstay")
                    for o in objects:
                        if o["kind"] == "PodMonitor":  # by this label Prometheus finds it
                            self.assertEqual(o["metadata"]["labels"]["app.kubernetes.io/instance"], "prometheus")


class Dependencies(Case):
    """The charts as dependencies of an application's chart."""

    def names(self, helm, folder, values=None):
        """Of the StatefulSets and Deployments; no two objects are the same."""
        objects = helm.template(*sets(values or {}), release="shop", chart=folder)
        known = [(o["kind"], o["metadata"]["name"]) for o in objects]
        self.assertEqual(len(known), len(set(known)), sorted(known))
        return sorted(name for kind, name in known if kind in ("StatefulSet", "Deployment"))

    def test_each_chart_has_names_of_its_own(self):
        folder = self.application(*((c, None) for c in (CHART, REDIS, RABBITMQ, COORDINATOR)))
        coordinator = {"coordinator.clusters[0].name": "shop-postgresql"}
        for helm in self.each():
            self.assertEqual(self.names(helm, folder, coordinator), ["shop-coordinator", "shop-postgresql", "shop-rabbitmq", "shop-redis"])
            on = {**coordinator, "postgresql.enabled": True, "redis.enabled": True, "rabbitmq.enabled": False, "coordinator.enabled": False}
            self.assertEqual(self.names(helm, folder, on), ["shop-postgresql", "shop-redis"])
            # Whether the others are there does not change a name that a condition decides about.
            self.assertEqual(self.names(helm, folder, {**on, "redis.enabled": False}), ["shop-postgresql"])
            self.assertEqual(self.names(helm, folder, {**on, "postgresql.fullnameOverride": "orders", "redis.nameOverride": "cache"}),
                             ["orders", "shop-cache"])

    def test_a_chart_alone_keeps_the_releases_name(self):
        """As before there was `enabled`: a cluster that gets another name begins without its data."""
        for chart in (CHART, REDIS, RABBITMQ):
            for helm in self.each():
                self.assertEqual(self.names(helm, self.application((chart, None))), ["shop"])

    def test_one_chart_twice(self):
        folder = self.application((CHART, "orders"), (CHART, "people"))
        for helm in self.each():
            self.assertEqual(self.names(helm, folder, {"orders.enabled": True, "people.enabled": True}), ["shop-orders", "shop-people"])
            text = helm.run("template", "shop", folder, check=False).stderr
            self.assertRegex(text, r'two charts of release shop would both name their objects "shop": set (orders|people)\.fullnameOverride')

    def test_a_default_is_taken_away(self):
        """By "", since Helm 3.14 to 3.16 ignore null for a dependency."""
        folder = self.application((REDIS, None))
        for helm in self.each():
            objects = helm.template(*sets({"redis.nodeLossTolerationSeconds": "", "redis.redis.users.default": ""}), release="shop", chart=folder)
            self.assertNotIn("tolerations", find(objects, "StatefulSet")["spec"]["template"]["spec"])
            self.assertNotIn("user default", find(objects, "ConfigMap")["data"]["users.acl"])

    def test_enabled_is_read_or_refused(self):
        for helm in self.each():
            for chart in (CHART, REDIS, RABBITMQ, COORDINATOR):
                needed = {"clusters[0].name": "pg"} if chart == COORDINATOR else {}
                self.assertIn("enabled: false switches nothing off here", helm.refusal(*sets({"enabled": False, **needed}), chart=chart))
            folder = self.application((REDIS, None))
            with open(f"{folder}/Chart.yaml", encoding="utf-8") as f:
                text = f.read()
            with open(f"{folder}/Chart.yaml", "w", encoding="utf-8") as f:
                f.write(text.replace("condition: redis.enabled", "condition: cache.enabled"))
            self.assertIn("add `condition: redis.enabled` to its entry in dependencies", helm.refusal(*sets({"redis.enabled": False}), chart=folder))


class Refusals(Case):
    def test_names_that_no_service_can_have(self):
        for helm in self.each():
            for chart in (CHART, REDIS, RABBITMQ, COORDINATOR):
                for release in ("2fa", "1234", "a.b"):
                    more = sets({"clusters[0].name": "pg"}) if chart == COORDINATOR else []
                    text = helm.run("template", release, chart, *more, check=False).stderr
                    self.assertIn(f'the name "{release}" cannot be', text)
                    self.assertIn("set fullnameOverride", text)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
