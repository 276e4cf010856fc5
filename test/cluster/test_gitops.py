#!/usr/bin/env python3
"""The Job of the Secrets on real pods, under the Pod Security Standard `restricted`: installed by Helm, by `helm template | kubectl apply`, and
over a release whose Secrets Helm generated. $MAINSTAY_EARLIER_CHARTS names a folder with charts of an earlier version to begin that with, and
$MAINSTAY_EARLIER_TAG their agent's image in the nodes. Status 3: this machine cannot run the bed, or the images are missing (./dev image).
"""
import base64
import functools
import json
import os
import sys
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "test", "kube"))
import bed
import cluster
import layout
import procs

IMAGES = [os.path.join(ROOT, "build", "images", f"{name}.tar") for name in ("agent", "postgres-18", "redis-8.8")]
SERVERS = {"postgresql": "image.tag=18,postgresql.databases.app.owner=app", "redis": "image.tag=8.8"}


class Pods(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.bed = cls.enterClassContext(bed.Bed.up(3, images=IMAGES))
        cls.bed.enforce_policies()

    def setUp(self):
        self.namespace = self.id().rsplit(".", 1)[1].replace("_", "-")[:40].strip("-")
        self.bed.make_tenant_namespace(self.namespace)

    def kubectl(self, *args, **more):
        return self.bed.kubectl("-n", self.namespace, *args, **more)

    def helm(self, verb, name, *more, charts=f"{ROOT}/helm", tag="dev"):
        """The release has its chart's name, but `overview` is a coordinator."""
        if name == "overview":
            chart, values = "coordinator", "replicas=1,clusters[0].name=postgresql,image.repository=docker.io/mainstay/agent,image.tag=" + tag
        else:
            chart, values = name, f"{SERVERS[name]},resources.requests.cpu=50m,mainstay.image.repository=docker.io/mainstay/agent,mainstay.image.tag={tag}"
        if "MAINSTAY_EARLIER_CHARTS" not in os.environ:  # whose Roles only the cluster's admin can grant
            more += bed.AS_TENANT
        return self.bed.helm("-n", self.namespace, verb, name, f"{charts}/{chart}", "--set", values, *more, timeout=300)

    def rolled(self, workload):
        self.kubectl("rollout", "status", workload, "--timeout=240s", timeout=250)

    def secrets(self):
        return {o["metadata"]["name"]: o["data"] for o in self.bed.get("secrets", namespace=self.namespace) if o["type"] != "helm.sh/release.v1"}

    def sql(self, text):
        """As an application, with the Secret's `uri`."""
        uri = base64.b64decode(self.secrets()["postgresql-user-app"]["uri"]).decode()
        script = f"psql -XqAt '{uri}?connect_timeout=3' -c '{text}' 2>/dev/null && echo ok"
        return self.bed.wait(text, lambda: self.kubectl("exec", "-i", "postgresql-0", "-c", "postgres", "--", "sh", stdin=script, check=False).split(), 150, 1)

    def test_applied_ten_times(self):
        def state():
            objects = json.loads(self.kubectl("get", "secrets,statefulsets,pods", "-l", "mainstay.io/cluster", "-o", "json"))["items"]
            return {o["metadata"]["uid"]: o["metadata"]["resourceVersion" if o["kind"] == "Secret" else "generation"] for o in objects}

        rendered = functools.cache(lambda *more: self.helm("template", "redis", "--skip-tests", *more))  # test/helm compares two renderings

        def apply(*more):
            self.kubectl("apply", "-f", "-", stdin=rendered(*more), timeout=120)
            self.kubectl("wait", "job", "--all", "--for=condition=Complete", "--timeout=120s", timeout=130)
        apply()
        self.rolled("statefulset/redis")
        before, secrets = state(), self.secrets()
        for count in range(10):
            if count % 5 == 0:
                self.kubectl("delete", "job", "--all")  # as after their time to live
            apply()
        self.assertEqual(state(), before)
        apply("--set", "resources.requests.cpu=51m")
        self.rolled("statefulset/redis")
        self.assertEqual(self.secrets(), secrets)

    def test_rolled_back_and_installed_again(self):
        self.helm("install", "postgresql", "--set", "instances=1")
        self.sql("CREATE TABLE t AS SELECT 7")
        self.kubectl("patch", "secret", "postgresql-user-app", "-p", json.dumps({"stringData": {"password": "changed"}}))
        self.helm("upgrade", "postgresql", "--set", "instances=1,postgresql.parameters.work_mem=8MB")
        secrets = self.secrets()
        self.assertIn(b":changed@", base64.b64decode(secrets["postgresql-user-app"]["uri"]))
        self.bed.helm("-n", self.namespace, "rollback", "postgresql", "1", *bed.AS_TENANT)
        self.bed.helm("-n", self.namespace, "uninstall", "postgresql", "--wait", *bed.AS_TENANT)
        self.kubectl("wait", "pod/postgresql-0", "--for=delete", "--timeout=100s", timeout=110)
        self.helm("install", "postgresql", "--set", "instances=1")
        self.assertEqual(self.sql("TABLE t"), ["7", "ok"])
        self.assertEqual(self.secrets(), secrets)

    def test_upgraded(self):
        earlier = {"charts": os.environ["MAINSTAY_EARLIER_CHARTS"], "tag": os.environ["MAINSTAY_EARLIER_TAG"]} if "MAINSTAY_EARLIER_CHARTS" in os.environ else {}
        members = ("--set", "instances=2,mainstay.http.user=admin")
        self.helm("install", "postgresql", *members, *(() if earlier else ("--set", "mainstay.secretsJob=false")), **earlier)
        self.helm("install", "overview", *(() if earlier else ("--set", "secretsJob=false")), **earlier)
        self.rolled("statefulset/postgresql")
        self.sql("CREATE TABLE t AS SELECT 7")
        before = self.secrets()
        self.helm("upgrade", "postgresql", *members, "--set", "mainstay.secretsJob=true")
        self.helm("upgrade", "overview", "--set", "secretsJob=true,tls.people.ann=viewer")
        self.rolled("statefulset/postgresql")
        self.rolled("deployment/overview")
        self.assertEqual(self.sql("TABLE t"), ["7", "ok"])
        self.bed.helm("-n", self.namespace, "test", "overview")  # with the certificate of the first of tls.people
        after = self.secrets()
        self.assertEqual({name: {key: after[name][key] for key in data} for name, data in before.items()}, before)


if __name__ == "__main__":
    try:
        cluster.check_here()
        if not all(map(os.path.exists, IMAGES)):
            raise layout.CannotHere("images are missing: ./dev image agent pause postgres-18 redis-8.8")
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    procs.unwind_on_signals()
    unittest.main()
