#!/usr/bin/env python3
"""What the coordinator's chart renders: rights by name, restricted contexts, certificates that say a role. No API server."""
import base64
import glob
import json
import os
import subprocess
import unittest

from helmcase import *  # noqa: F403
from helmcase import COORDINATOR, ROOT, containers, find, pods, sets, yaml

ONE = {"clusters[0].name": "pg"}


class Coordinator(Case):
    def render(self, values=None, *args, release="co"):
        return self.helm.template(*sets({**ONE, **(values or {})}), *args, release=release, chart=COORDINATOR)

    def files(self):
        for helm in self.each():
            for path in sorted(glob.glob(f"{COORDINATOR}/ci/*-values.yaml")):
                with self.subTest(values=os.path.basename(path)):
                    yield path, helm.template("-f", path, "--kube-version", "1.34.0", release="co", chart=COORDINATOR)

    def test_lint(self):
        for path, _ in self.files():
            self.assertIn("0 chart(s) failed", self.helm.run("lint", "--strict", COORDINATOR, "-f", path).stdout)

    def test_pods_are_restricted_and_bounded(self):
        for _, objects in self.files():
            for owner, spec in pods(objects):
                self.assertIs(spec["automountServiceAccountToken"], False)
                self.assertTrue(spec["securityContext"]["runAsNonRoot"])
                for volume in spec["volumes"]:
                    self.assertTrue(set(volume) - {"name"} <= {"configMap", "secret", "projected", "emptyDir"}, volume)
                for c in containers(spec):
                    with self.subTest(pod=owner, container=c["name"]):
                        self.assertIs(c["securityContext"]["allowPrivilegeEscalation"], False)
                        self.assertIs(c["securityContext"]["readOnlyRootFilesystem"], True)
                        self.assertEqual(c["securityContext"]["capabilities"], {"drop": ["ALL"]})
                        self.assertEqual(c["securityContext"]["seccompProfile"], {"type": "RuntimeDefault"})
                        self.assertTrue({"cpu", "memory"} <= set(c["resources"]["requests"]))
                        self.assertIn("memory", c["resources"]["limits"])

    def test_openshift_chooses_the_user(self):
        for _, spec in pods(self.render({"uid": None, "gid": None})):
            for context in (spec["securityContext"], *(c["securityContext"] for c in containers(spec))):
                self.assertFalse({"runAsUser", "runAsGroup", "fsGroup"} & set(context))

    def test_it_is_no_database(self):
        """Agents are found by this label."""
        for _, objects in self.files():
            for o in objects:
                labels = {**o["metadata"].get("labels", {}), **o.get("spec", {}).get("template", {}).get("metadata", {}).get("labels", {})}
                self.assertNotIn("mainstay.io/cluster", labels)

    def test_the_configuration_is_one(self):
        program = os.path.join(os.environ.get("MAINSTAY_BUILD", f"{ROOT}/build/release"), "agent", "mainstay")
        if not os.path.exists(program):
            self.skipTest("no program mainstay in this build")
        for _, objects in self.files():
            config = next(o for o in objects if o["kind"] == "ConfigMap")["data"]["coordinator.yaml"]
            path = os.path.join(self.scratch.name, "coordinator.yaml")
            with open(path, "w", encoding="utf-8") as f:
                f.write(config)
            # There is no API server and no certificate here: it ends there (1), not at the configuration (2).
            done = subprocess.run([program, "coordinator", "--config", path, "--set", "name=co-1"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  text=True, timeout=20, check=False, env={})
            self.assertEqual(done.returncode, 1, done.stdout)

    def test_rights_are_by_name(self):
        for _, objects in self.files():
            for role in [o for o in objects if o["kind"] == "Role"]:
                for rule in role["rules"]:
                    self.assertNotIn("*", rule["verbs"] + rule["resources"] + rule["apiGroups"])
                    self.assertNotIn("delete", rule["verbs"])
                    self.assertIn(rule["resources"], (["configmaps"], ["pods"]))
                    if rule["resources"] == ["configmaps"]:
                        self.assertTrue(rule["resourceNames"])
            self.assertFalse([o for o in objects if o["kind"].startswith("Cluster")])
        objects = self.render({"clusters[1].name": "orders", "clusters[1].namespace": "shop"})
        names = {o["metadata"]["namespace"]: o["rules"][1]["resourceNames"] for o in objects if o["kind"] == "Role" and len(o["rules"]) == 2}
        self.assertEqual(names, {"db": ["pg-mainstay-plan", "pg-mainstay-settings"], "shop": ["orders-mainstay-plan", "orders-mainstay-settings"]})
        config = yaml.safe_load(find(objects, "ConfigMap")["data"]["coordinator.yaml"])
        self.assertEqual(config["kubernetes"]["namespaces"], ["db", "shop"])

    def test_certificates_say_a_role(self):
        objects = self.render({"tls.people.ann": "operator", "secretsJob": False})
        folder = self.scratch.name

        def verifies(secret, purpose, name):
            for key, value in find(objects, "Secret", secret)["data"].items():
                with open(os.path.join(folder, key), "wb") as f:
                    f.write(base64.b64decode(value))
            return "tls.crt: OK" in subprocess.run(["openssl", "verify", "-CAfile", "ca.crt", "-purpose", purpose, "-verify_hostname", name, "tls.crt"],
                                                   cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=20, check=False).stdout
        self.assertTrue(verifies("co-tls", "sslserver", "coordinator.mainstay"))
        self.assertTrue(verifies("co-tls", "sslserver", "co.db.svc"))
        self.assertTrue(verifies("co-admin", "sslclient", "admin.mainstay"))
        self.assertTrue(verifies("co-ann", "sslclient", "operator.mainstay"))
        self.assertFalse(verifies("co-ann", "sslclient", "admin.mainstay"))
        others = json.dumps([o for o in objects if o["kind"] != "Secret"])
        for secret in [o for o in objects if o["kind"] == "Secret"]:
            self.assertNotIn(secret["data"]["tls.key"], others)

    def test_refusals(self):
        for values, word in (({"clusters[0].name": "pg", "clusters[1].name": "pg", "clusters[1].namespace": "x"}, "is there twice"),
                             ({**ONE, "tls.people.ann": "king"}, "people"), ({**ONE, "replcas": 2}, "replcas"),
                             ({**ONE, "tls.certManager.enabled": True}, "issuerRef.name"),
                             ({**ONE, "tls.certManager.enabled": True, "tls.existingSecret": "x"}, "exclude each other"),
                             ({**ONE, "tls.people.ca": "admin"}, "taken by another object"), ({}, "nothing to look after")):
            with self.subTest(values=values):
                self.assertIn(word, self.helm.refusal(*sets(values), chart=COORDINATOR))

    def test_package_stands_alone(self):
        out = os.path.join(self.scratch.name, "packed")
        self.helm.run("package", COORDINATOR, "--destination", out)
        packed = glob.glob(f"{out}/coordinator-*.tgz")
        self.assertEqual(len(packed), 1)
        self.assertEqual([o["kind"] for o in self.helm.template(*sets(ONE), chart=packed[0])], [o["kind"] for o in self.helm.template(*sets(ONE), chart=COORDINATOR)])


if __name__ == "__main__":
    unittest.main(warnings="ignore")
