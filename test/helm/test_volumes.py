#!/usr/bin/env python3
"""Volumes that outlive the StatefulSet, in a real API server without nodes: the next one runs the version that wrote them."""
import unittest

from helmcase import CHART, RABBITMQ, REDIS
from releases import CHARTS, MORE, Releases


class Volumes(Releases):
    def forget(self, name):
        """The record on a Secret or ConfigMap: those of 0.1.0 have none."""
        self.server.api.patch(f"/api/v1/namespaces/{self.namespace}/{name}", {"metadata": {"annotations": {"mainstay.io/server": None}}})

    def claim(self, name="data-pg-0"):
        """What the StatefulSet's controller would make."""
        self.server.api.create(f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims", {
            "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})

    def delete_set(self):
        """For another storage class, as docs/VOLUMES.md says."""
        self.server.api.delete(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/pg")

    def uninstall(self):
        self.helm.run("uninstall", "pg", "--namespace", self.namespace, "--kubeconfig", self.server.kubeconfig)

    def test_volumes_that_outlive_the_statefulset_keep_their_version(self):
        for chart, (container, old, _, other, words) in CHARTS.items():
            with self.subTest(chart=container):
                self.setUp()
                self.apply(chart, {"image.tag": old})
                for end in (self.delete_set, self.uninstall):
                    end()
                    self.apply(chart, MORE)
                    self.assertEqual(self.installed(container)[0], old, end.__name__)
                self.uninstall()
                self.claim()
                self.refused(chart, {"image.tag": other}, words.replace("pg runs", "pg ran"), f"--set image.tag={old}")

    def test_a_dependency_keeps_its_name(self):
        """Found by its ConfigMap: the StatefulSet is gone, and the Secrets are the user's own."""
        values = {"postgresql.postgresql.existingSecret": "own"}
        self.apply(self.application((CHART, None)), values)
        self.delete_set()
        self.apply(self.application((CHART, None), (REDIS, None)), values)
        sets = self.server.api.get(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets")["items"]
        self.assertEqual(sorted(o["metadata"]["name"] for o in sets), ["pg", "pg-redis"])

    def test_without_volumes_it_is_a_new_cluster(self):
        """Only a Secret stayed."""
        self.apply(REDIS, {"image.tag": "7.0"})
        self.uninstall()
        self.claim("data-pg-x-0")  # of another cluster
        self.apply(REDIS, {"image.tag": "8.6"})
        self.assertEqual(self.installed("redis")[0], "8.6")

    def test_volumes_of_the_first_release(self):
        """What it left tells no version: its default is what a reinstall gave there, too, and a tag that is given counts."""
        for chart, (container, old, _, other, _) in CHARTS.items():
            secret = {CHART: "pg-passwords", REDIS: "pg-replication", RABBITMQ: "pg-agent-user"}[chart]
            with self.subTest(chart=container):
                self.setUp()
                self.apply(chart, {"image.tag": old, "mainstay.secretsJob": False})
                self.uninstall()
                self.claim()
                for values, tag in ((MORE, old), ({"image.tag": other}, other)):
                    self.forget(f"secrets/{secret}")
                    self.apply(chart, values)
                    self.assertEqual(self.installed(container)[0], tag)
                    self.uninstall()

    def test_all_secrets_are_the_users_own(self):
        """The ConfigMap has the record, too; a reinstall finds volumes that nothing tells about."""
        own = {CHART: {"postgresql.existingSecret": "own"}, REDIS: {"redis.existingSecret": "own", "redis.users.default.existingSecret": "own"}}
        for chart, values in own.items():
            container, old, new, _, _ = CHARTS[chart]
            lock = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "pg-mainstay"}}  # the agents'
            with self.subTest(chart=container):
                self.setUp()
                self.apply(chart, {**values, "image.tag": old})
                self.delete_set()
                self.apply(chart, values)
                self.assertEqual(self.installed(container)[0], old)
                self.uninstall()
                self.server.api.create(f"/api/v1/namespaces/{self.namespace}/configmaps", lock)
                self.claim()
                self.refused(chart, values, "pg has volumes", "set image.tag")
                self.setUp()
                self.server.api.create(f"/api/v1/namespaces/{self.namespace}/secrets", {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "own"}})
                self.apply(chart, values)
                self.assertEqual(self.installed(container)[0], new)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
