#!/usr/bin/env python3
"""A release is pushed to a registry and installed from there on the test bed, whose nodes have only PostgreSQL's image.

Each node has its own loopback, so each gets a registry at localhost:5000, all on the same files. Helm's has TLS; containerd asks localhost without."""
import json
import os
import shutil
import tempfile
import unittest
from pathlib import Path

import stage
from stage import ROOT, VERSION, layout

import bed
import cluster

REGISTRY = "localhost:5000/ha"
POSTGRES = os.path.join(layout.images_dir(), "postgres-18.tar")


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="mainstay-release-")))
        cls.bed = cls.enterClassContext(bed.Bed.up(3, "rel", [POSTGRES]))
        tls, authority = stage.certificate(cls.folder)
        cls.enterClassContext(stage.serve(cls.folder, 5000, tls, netns=cls.bed.netns("cp")))
        for node in cls.bed.layout.nodes:
            cls.enterClassContext(stage.serve(cls.folder, 5000, netns=node.netns))
        cls.env = stage.environment(cls.folder, SSL_CERT_FILE=authority, KUBECONFIG=cls.bed.kubeconfig)
        done = stage.release(REGISTRY, env=cls.env, netns=cls.bed.netns("cp"))
        assert done.returncode == 0, done.stderr
        cls.image = done.stdout.split()[0].replace(f":{VERSION}@", "@")
        cls.bed.kubectl("label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")

    def helm(self, *words):
        done = stage.run([layout.find("helm"), *words], self.env, self.bed.netns("cp"))
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def install(self, name, *words):
        notes = self.helm("install", name, *words)
        self.addCleanup(self.bed.kubectl, "delete", "pods", "-l", f"mainstay.io/cluster={name}", "--force", "--grace-period=0")
        self.addCleanup(self.helm, "uninstall", name)
        return notes

    def wait_well(self, name):
        """Returns the primary."""
        for pod in (self.bed.wait_pod(f"{name}-{i}", timeout=240) for i in range(3)):
            self.assertEqual([c["imageID"] for c in pod["status"]["initContainerStatuses"] if c["name"] == "mainstay"], [self.image])
        primary = self.bed.wait("a primary", lambda: self.behind_service(name))[0]
        self.bed.wait("two standbys", lambda: self.sql(primary, "SELECT count(*) FROM pg_stat_replication WHERE sync_state <> 'async'") == "2")
        return primary

    def behind_service(self, name):
        slices = self.bed.get("endpointslices", selector=f"kubernetes.io/service-name={name}")
        return [endpoint["targetRef"]["name"] for one in slices for endpoint in one["endpoints"] or []]

    def sql(self, pod, text):
        return self.bed.kubectl("exec", pod, "-c", "postgres", "--", "psql", "-U", "postgres", "-qAtc", text).strip()

    def test_no_other_value(self):
        self.assertNotIn("ErrImageNeverPull", self.install("pg", f"oci://{REGISTRY}/postgresql"))
        self.wait_well("pg")
        self.helm("test", "pg")
        self.assertIn(VERSION, self.bed.kubectl("exec", "pg-0", "-c", "mainstay", "--", "mainstay", "--version"))

    def test_checkout_never_pulls_and_takes_a_loaded_image(self):
        self.assertIn("--set mainstay.image.repository=", self.install("here", ROOT / "helm/postgresql", "--set", "instances=1"))
        self.bed.wait("the Job's pod says why it waits", lambda: "ErrImageNeverPull" in json.dumps(self.bed.get("pods", selector="mainstay.io/secrets-of=here")), 120)
        self.assertNotRegex(self.bed.kubectl("get", "events"), r"Pulling +pod/here-")
        self.bed.load(str(stage.package() / f"mainstay-agent-{VERSION}.oci.tar"))
        self.bed.wait_pod("here-0", timeout=240)

    def test_own_statefulset_fails_over(self):
        """As the example's README says."""
        chart = Path(shutil.copytree(ROOT / "examples/chart", self.folder / "own", ignore=shutil.ignore_patterns("charts")))
        about = chart / "Chart.yaml"
        about.write_text(about.read_text(encoding="utf-8").replace("file://../../helm/mainstay", f"oci://{REGISTRY}"), encoding="utf-8")
        self.helm("dependency", "update", chart)
        self.install("own", chart)
        first = self.wait_well("own")
        self.sql(first, "CREATE TABLE kept AS SELECT generate_series(1, 1000)")
        node = self.bed.pod(first)["spec"]["nodeName"]
        self.bed.power_off(node)
        second = self.bed.wait("the Service leads to another member", lambda: (now := self.behind_service("own")) and first not in now and now)[0]
        self.bed.wait("it takes a write", lambda: self.sql(second, "INSERT INTO kept VALUES (0) RETURNING 1"))
        self.bed.power_on(node)
        self.bed.wait("the former primary follows", lambda: self.sql(first, "SELECT count(*), pg_is_in_recovery() FROM kept") == "1001|t", 240, 1)


if __name__ == "__main__":
    stage.prepare(cluster.check_here, lambda: cluster.check_archives([POSTGRES, os.path.join(layout.images_dir(), "pause.tar")]))
    unittest.main(warnings="ignore")
