#!/usr/bin/env python3
"""What the charts do when persistence.size changes, in a real API server without nodes. Pods whose volumes grow: test/cluster/test_volumes.py."""
import unittest

from helmcase import CHART, REDIS, sets, yaml
from everyvalues import config_of
from releases import CHARTS, Releases


class Growth(Releases):
    def get(self, group, what):
        return self.server.api.get(f"/{group}/namespaces/{self.namespace}/{what}")

    def state(self):
        """The StatefulSet's spec, the agents' section, and the claims that they may change."""
        rules = self.get("apis/rbac.authorization.k8s.io/v1", "roles/pg")["rules"]
        return (self.get("apis/apps/v1", "statefulsets/pg")["spec"], yaml.safe_load(self.get("api/v1", "configmaps/pg-config")["data"]["mainstay.yaml"]).get("volumes"),
                [name for rule in rules if rule["resources"] == ["persistentvolumeclaims"] for name in rule["resourceNames"]])

    def capacity(self, size):
        self.server.api.patch(f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims/data-pg-1/status",
                              {"status": {"phase": "Bound", "capacity": {"storage": size}}})

    def test_a_new_size_reaches_only_the_agents(self):
        for helm in self.each():
            for chart in CHARTS:
                with self.subTest(chart=chart):
                    self.helm = helm
                    self.setUp()
                    self.apply(chart, {"persistence.size": "1.5Gi"})
                    spec, *growth = self.state()
                    self.assertEqual(growth, [None, []])
                    self.apply(chart, {"persistence.size": "20G"})
                    self.assertEqual(self.state(), (spec, {"data": {"size": "20000000000"}}, [f"data-pg-{i}" for i in range(9)]))
                    helm.run("rollback", "pg", "1", "--namespace", self.namespace, "--kubeconfig", self.server.kubeconfig)
                    self.assertEqual(self.state(), (spec, None, []))
                    self.apply(chart, {"persistence.size": "1536Mi", "persistence.autoGrow.limit": "1Ti"})
                    self.assertEqual((self.state()[0], self.state()[1]["data"]), (spec, {"size": "1536Mi", "limit": "1Ti"}))

    def test_what_kubernetes_cannot_do_is_refused_with_the_remedy(self):
        self.apply(CHART, {"persistence.size": "20Gi"})
        self.refused(CHART, {"persistence.size": "10Gi"}, "cannot shrink: set it to 20Gi or more")
        self.refused(CHART, {"persistence.size": "30Gi", "persistence.initialSize": "10Gi"}, "pg was installed with 20Gi")
        self.refused(CHART, {"persistence.size": "20Gi", "persistence.wal.size": "1Gi"}, "delete statefulset pg --cascade=orphan")
        self.setUp()
        self.apply(CHART, {"persistence.wal.size": "1Gi"})
        self.refused(CHART, {"persistence.wal.size": ""}, "set it to 1Gi or more")
        for chart, values, words in ((CHART, {"persistence.autoGrow.limit": "5Gi"}, "less than persistence.size (10Gi)"),
                                     (CHART, {"persistence.wal.limit": "5Gi"}, "persistence.wal.size is empty"),
                                     (CHART, {"persistence.autoGrow.step": "25"}, "step"),
                                     (REDIS, {"persistence.enabled": False, "persistence.autoGrow.limit": "50Gi"}, "need claims")):
            self.assertIn(words, self.helm.refusal(*sets(values), chart=chart))

    def test_claims_that_are_older_than_the_statefulset(self):
        self.apply(REDIS)
        self.server.api.create(f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims", {
            "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data-pg-1"},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "8Gi"}}}})
        self.capacity("8Gi")
        self.helm.run("uninstall", "pg", "--namespace", self.namespace, "--kubeconfig", self.server.kubeconfig)
        for _ in ("install", "upgrade"):
            self.apply(REDIS, {"persistence.size": "20Gi"})
            self.assertEqual(self.state()[1], {"data": {"size": "20Gi"}})
        self.capacity("20Gi")
        self.apply(REDIS, {"persistence.size": "20Gi"})
        self.assertEqual(self.state()[1:], (None, []))

    def test_without_a_look_at_the_cluster(self):
        for chart in CHARTS:
            first, grown = (self.helm.template(*sets(values), chart=chart) for values in (
                {"persistence.size": "10Gi"}, {"persistence.size": "40Gi", "persistence.initialSize": "10Gi"}))
            self.assertEqual(*([o for o in objects if o["kind"] == "StatefulSet"] for objects in (first, grown)))
            self.assertEqual(config_of(grown)["volumes"], {"data": {"size": "40Gi"}})

    def test_a_volume_for_wal(self):
        self.apply(CHART, {"persistence.storageClass": "large", "persistence.wal.size": "2Gi", "persistence.wal.storageClass": "fast"})
        self.assertEqual([(c["metadata"]["name"], c["spec"]["storageClassName"]) for c in self.state()[0]["volumeClaimTemplates"]],
                         [("data", "large"), ("wal", "fast")])
        self.apply(CHART, {"persistence.wal.limit": "8Gi"}, more=["--reuse-values"])
        self.assertEqual(self.state()[1:], ({"wal": {"size": "2Gi", "limit": "8Gi"}, "threshold": 80, "step": "25%", "pause": "1m"},
                                            [f"wal-pg-{i}" for i in range(9)]))


if __name__ == "__main__":
    unittest.main(warnings="ignore")
