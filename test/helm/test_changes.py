#!/usr/bin/env python3
"""Everyday changes of a release: new users and members restart no pod, and an install after persistence.whenDeleted=Delete begins a new cluster."""
import os
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor, wait
from typing import Any

from everyvalues import copied_secrets
from helmcase import CHART, RABBITMQ, REDIS, Case, by_name, find, sets
from releases import Releases

BACKUP = {"backup.url": "s3://bucket/db", "backup.existingSecret": "keys"}
DELETE = {"persistence.whenDeleted": "Delete"}
IMAGE = {"mainstay.image.repository": "example.org/agent", "mainstay.image.tag": "1"}
RELOADABLE = {**BACKUP, "backup.keep": "48h", "mainstay.extraConfig.silence[0]": "member.volume-growth"}
CHANGES = ((CHART, {**RELOADABLE, "postgresql.databases.shop.owner": "shop", "backup.interval": "6h", "postgresql.parameters.autovacuum_max_workers": 5},
            ["keys", "pg-user-shop"]),
           (REDIS, {**RELOADABLE, "redis.users.shop.existingSecret": "shop", "backup.lag": "5s"}, ["keys", "pg-user-default", "shop"]),
           (RABBITMQ, {**RELOADABLE, "rabbitmq.topology.secrets[0]": "shop", "rabbitmq.topology.declared.vhosts[0].name": "a", "rabbitmq.topology.apply": True,
                       "rabbitmq.definitions.vhosts[0].name": "b", "rabbitmq.backup.enabled": True}, ["keys", "shop"]))


def mounted_secrets(spec: Any) -> dict[str, tuple[str, str | None]]:
    """Secret and key, or None for all keys, by their path in the agent's container."""
    out: dict[str, tuple[str, str | None]] = {}
    for volume in spec["volumes"]:
        for path in (m["mountPath"] for m in by_name(spec["initContainers"], "mainstay")["volumeMounts"] if m["name"] == volume["name"]):
            if "secret" in volume:
                out[path] = (volume["secret"]["secretName"], None)
            for secret in (s["secret"] for s in volume.get("projected", {}).get("sources", []) if "secret" in s):
                out.update({f"{path}/{item['path']}": (secret["name"], item["key"]) for item in secret.get("items", [])})
    return out


class Rendered(Case):
    def test_users_and_reloadable_settings_restart_nothing(self) -> None:
        for chart, change, secrets in CHANGES:
            with self.subTest(chart=chart):
                before, after = (self.helm.template(*sets(values), chart=chart) for values in ({}, change))
                self.assertEqual(find(before, "StatefulSet"), find(after, "StatefulSet"))
                self.assertIn({"apiGroups": [""], "resources": ["secrets"], "resourceNames": secrets, "verbs": ["get"]}, find(after, "Role")["rules"])

    def test_a_user_of_http_and_own_queries_restart_nothing(self) -> None:
        before, after = (self.helm.template(*sets(values)) for values in ({}, {"mainstay.http.user": "admin", "mainstay.metrics.existingQueries": "mine"}))
        self.assertEqual(find(before, "StatefulSet"), find(after, "StatefulSet"))
        self.assertIn({"apiGroups": [""], "resources": ["configmaps"], "resourceNames": ["mine"], "verbs": ["get"]}, find(after, "Role")["rules"])

    def test_another_secret_with_the_storages_ca_restarts_the_agents(self) -> None:
        before, after = (self.helm.template(*sets({**BACKUP, "backup.caKey": "ca.crt", "backup.existingSecret": name})) for name in ("old", "new"))
        self.assertNotEqual(find(before, "StatefulSet"), find(after, "StatefulSet"))

    def test_an_image_of_unknown_age_finds_every_secret_without_copying(self) -> None:
        for chart, change, _ in CHANGES:
            with self.subTest(chart=chart), tempfile.TemporaryDirectory() as copies:
                objects = self.helm.template(*sets({**change, "mainstay.image.digest": "sha256:" + "0" * 64}), chart=chart, job=True)
                self.assertEqual(find(objects, "Job")["spec"]["template"]["spec"]["containers"][0]["command"], ["mainstay", "__secrets"])
                spec = find(objects, "StatefulSet")["spec"]["template"]["spec"]
                script = [line.replace("/copies", copies) for line in by_name(spec["initContainers"], "prepare")["command"][2].splitlines() if "/copies" in line]
                subprocess.run(["/bin/sh", "-ec", "\n".join(script)], check=True, timeout=20)
                for file in copied_secrets(objects):
                    self.assertEqual(mounted_secrets(spec)[os.readlink(file["path"].replace("/etc/mainstay", copies))], (file["secret"], file.get("key")))

    def test_no_permission_on_secrets_without_need(self) -> None:
        shop = {"postgresql.databases.shop.owner": "shop"}
        for values in ({}, {**shop, "mainstay.rbac.secrets": False}, {**shop, "mainstay.image.tag": "0.2.0"}):
            self.assertNotIn(["secrets"], [rule["resources"] for rule in find(self.helm.template(*sets(values)), "Role")["rules"]])

    def test_a_single_member_gets_nothing_that_it_cannot_use(self) -> None:
        budget, replicas = ("PodDisruptionBudget", "pg"), ("Service", "pg-ro")
        for chart, values, expected in ((CHART, {}, set()), (RABBITMQ, {}, set()), (REDIS, {"service.replicas.enabled": True}, {replicas}),
                                        (CHART, {"service.replicas.type": "LoadBalancer", "podDisruptionBudget.maxUnavailable": 0}, {budget, replicas}),
                                        (REDIS, {"service.replicas.name": "pg-ro", "podDisruptionBudget.maxUnavailable": "0%"}, {budget, replicas}),
                                        (CHART, {"instances": 2, "service.replicas.enabled": False}, {budget})):
            with self.subTest(chart=chart, values=values):
                objects = self.helm.template(*sets({"instances": 1, **values}), chart=chart)
                self.assertEqual({(o["kind"], o["metadata"]["name"]) for o in objects} & {budget, replicas}, expected)

    def test_the_job_carries_the_remedy_for_an_older_agent(self) -> None:
        (job,) = find(self.helm.template(chart=REDIS, job=True), "Job")["spec"]["template"]["spec"]["containers"]
        self.assertRegex(" ".join(job["command"]), r"--secret-files .*mainstay\.rbac\.secrets=false.* version$")


class Installed(Releases):
    def leave_lock(self) -> list[str]:
        core, leases = f"/api/v1/namespaces/{self.namespace}/configmaps", f"/apis/coordination.k8s.io/v1/namespaces/{self.namespace}/leases"
        objects = ((core, "pg-mainstay"), (core, "pg-mainstay-memory"), (leases, "pg-mainstay"))
        for where, name in objects:
            self.server.api.create(where, {"metadata": {"name": name}})
        return ["/".join(parts) for parts in objects]

    def leave_claim(self, **metadata: Any) -> str:
        claims = f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims"
        self.server.api.create(claims, {"metadata": {"name": "data-pg-2", **metadata},
                                        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
        return f"{claims}/data-pg-2"

    def left(self, paths: list[str]) -> list[str]:
        return [path for path in paths if self.server.api.request("GET", path)[0] != 404]

    def test_running_brokers_keep_their_ip_family(self) -> None:
        self.apply(RABBITMQ, {"ipFamily": "IPv6"})
        self.apply(RABBITMQ, {"ipFamily": "IPv4"})
        path = f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/pg"
        ready = {**self.server.api.get(path), "status": {"replicas": 3, "readyReplicas": 3}}
        self.assertEqual(self.server.api.request("PUT", path + "/status", ready)[0], 200)
        self.refused(RABBITMQ, {"ipFamily": "IPv6"}, "run on IPv4")
        self.apply(RABBITMQ, {"ipFamily": "IPv4"})

    def test_the_lock_of_deleted_volumes_goes_and_that_of_a_running_release_stays(self) -> None:
        for chart in (CHART, REDIS, RABBITMQ):
            with self.subTest(chart=chart):
                self.setUp()
                lock = self.leave_lock()
                self.apply(chart, DELETE)
                self.assertEqual(self.left(lock), [])
        lock = self.leave_lock()
        self.apply(RABBITMQ, DELETE)
        self.assertEqual(self.left(lock), lock)

    def test_the_lock_stays_with_retain(self) -> None:
        lock = self.leave_lock()
        self.apply(CHART, IMAGE)
        self.assertEqual(self.left(lock), lock)

    def test_the_lock_stays_with_one_claim(self) -> None:
        lock = self.leave_lock()
        self.leave_claim()
        self.apply(CHART, {**IMAGE, **DELETE, "image.tag": "18"})
        self.assertEqual(self.left(lock), lock)

    def test_an_install_waits_for_claims_that_are_being_deleted(self) -> None:
        api, lock = self.server.api, self.leave_lock()
        claim = self.leave_claim(finalizers=["kubernetes.io/pvc-protection"])
        api.delete(claim)
        with ThreadPoolExecutor() as pool:
            install = pool.submit(self.apply, CHART, {**DELETE, "image.tag": "18"})
            while not api.get(f"/api/v1/namespaces/{self.namespace}/pods")["items"] and not install.done():
                wait([install], 0.2)
            wait([install], 3)  # in which nothing may happen
            meanwhile = (install.done(), self.left(lock))
            api.patch(claim, {"metadata": {"finalizers": None}})
            install.result()
        self.assertEqual((meanwhile, self.left(lock)), ((False, lock), []))

    def test_without_the_job_the_install_is_refused(self) -> None:
        self.leave_lock()
        self.refused(CHART, {**DELETE, "mainstay.secretsJob": False}, "delete configmap,lease pg-mainstay pg-mainstay-memory")

    def pod(self) -> Any:
        return self.server.api.get(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/pg")["spec"]["template"]

    def test_from_one_member_to_three_and_back(self) -> None:
        budget, replicas = f"/apis/policy/v1/namespaces/{self.namespace}/poddisruptionbudgets/pg", f"/api/v1/namespaces/{self.namespace}/services/pg-ro"
        pods = []
        for instances, expected in ((1, []), (3, [budget, replicas]), (1, [budget, replicas])):
            notes = self.apply(CHART, {**IMAGE, "instances": instances}).stdout
            self.assertEqual((self.left([budget, replicas]), "pg-ro" in notes), (expected, bool(expected)))
            pods.append(self.pod())
        self.assertEqual(pods, pods[:1] * 3, "no pod restarts")

    def test_an_image_that_ran_with_mounted_secrets_keeps_them(self) -> None:
        newer = {"mainstay.image.tag": "2"}
        for values, volume in (({"mainstay.rbac.secrets": False}, "users"), ({}, "users"), (newer, "mainstay-secrets"), (newer, "mainstay-secrets")):
            self.apply(REDIS, {**IMAGE, **values})
            self.assertIn(volume, [v["name"] for v in self.pod()["spec"]["volumes"]])

    def test_an_image_of_unknown_age_restarts_only_if_its_job_left_no_record(self) -> None:
        for chart, change, secrets in CHANGES:
            with self.subTest(chart=chart):
                self.setUp()
                self.apply(chart, IMAGE)
                before = self.pod()
                self.apply(chart, {**IMAGE, **change})
                self.assertEqual(self.pod(), before)
                path = f"/api/v1/namespaces/{self.namespace}/secrets"
                for secret in self.server.api.get(path)["items"]:
                    self.server.api.patch(f"{path}/{secret['metadata']['name']}", {"metadata": {"annotations": {"mainstay.io/agent-image": None}}})
                self.apply(chart, {**IMAGE, **change})
                self.assertLessEqual(set(secrets), {name for name, _ in mounted_secrets(self.pod()["spec"]).values()})


if __name__ == "__main__":
    unittest.main(warnings="ignore")
