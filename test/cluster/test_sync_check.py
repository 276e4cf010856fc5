#!/usr/bin/env python3
"""The check after a sync on real pods (docs/GITOPS.md), with the permissions of a namespace's admin, under `restricted` and enforced NetworkPolicies.
Status 3: this machine cannot run the bed, or the images are missing (./dev image)."""
import json
import os
import subprocess
import sys
import tempfile
import time
import unittest

import yaml

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(ROOT, "test", "kube"), os.path.join(ROOT, "test", "store")]
import bed
import cluster
import fake_storage
import layout
import procs
import s3_server
import shell

REFUSED, UNKNOWN = 1, 5
HELM = os.environ.get("MAINSTAY_HELM", "").split(":")[0]


def merged(values, more):
    return {**values, **{key: merged(values.get(key, {}), value) if isinstance(value, dict) else value for key, value in more.items()}}


class Story(unittest.TestCase):
    """The release is called db."""
    chart = image = tag = None

    def setUp(self):
        images = [os.path.join(ROOT, "build", "images", f"{name}.tar") for name in ("agent", self.image)]
        if not all(map(os.path.exists, images)):
            self.skipTest(f"images are missing: ./dev image agent pause {self.image}")
        self.bed = self.enterContext(bed.Bed.up(2, images=images))
        self.bed.enforce_policies()
        self.bed.make_tenant_namespace("shop")
        self.kubectl("create", "secret", "generic", "keys", "--from-literal=AWS_ACCESS_KEY_ID=test-id", "--from-literal=AWS_SECRET_ACCESS_KEY=test-secret")
        self.values = {"fullnameOverride": "db", "instances": 2, "image": {"tag": self.tag, "pullPolicy": "Never"}, "resources": {"requests": {"cpu": "50m"}},
                       "check": {"enabled": True}, "mainstay": {"image": {"repository": "docker.io/mainstay/agent", "tag": "dev", "pullPolicy": "Never"}}}

    def kubectl(self, *args, **more):
        return self.bed.kubectl("-n", "shop", *args, **more)

    def serve_storage(self):
        """Returns the value `backup`."""
        node = self.bed.layout.nodes[0]
        with self.bed.inside(node.name):
            self.storage = fake_storage.serve(s3_server.Handler, host=node.address)
        self.addCleanup(self.storage.server_close)
        self.addCleanup(self.storage.shutdown)
        self.dead_storage = {"url": f"s3://backups/all?endpoint=http://{node.address}:9"}
        return {"url": f"s3://backups/all?endpoint=http://{node.address}:{self.storage.server_port}", "existingSecret": "keys"}

    def helm(self, *args):
        began = time.monotonic()
        argv = shell.nsenter(self.bed.layout.control_plane, [HELM or layout.find("helm"), "-n", "shop", *args, *bed.AS_TENANT])
        done = subprocess.run(argv, text=True, capture_output=True, timeout=700, check=False, env=bed.tool_env(self.bed.layout))
        print(f"helm {args[0]}: status {done.returncode} after {time.monotonic() - began:.0f} s", flush=True)
        return done

    def with_values(self, verb, more, *flags):
        with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
            json.dump(merged(self.values, more), file)
            file.flush()
            return self.helm(verb, "db", f"{ROOT}/helm/{self.chart}", "-f", file.name, *flags)

    def result(self):
        result = self.bed.get("configmap", "db-check", "shop")["data"]["result"]
        print(result, flush=True)
        return result

    def ended(self):
        [pod] = self.bed.get("pods", namespace="shop", selector="mainstay.io/check-of=db")
        return pod["status"]["containerStatuses"][0]["state"]["terminated"]

    def accepted(self, more=None, *flags):
        done = self.with_values("upgrade", more or {}, "--install", *flags)
        self.assertEqual(done.returncode, 0, done.stderr)
        result = self.result()
        self.assertIn("db has accepted the change", result)
        return result

    def fails(self, more, sentence, *flags):
        """The sentence is in Helm's output, the termination message and the record."""
        done = self.with_values("upgrade", more, "--install", *flags)
        result = self.result()
        self.assertNotEqual(done.returncode, 0)
        ended = self.ended()
        self.assertRegex((done.stdout + done.stderr).replace('\\"', '"'), sentence)  # Helm 4 quotes the log
        self.assertRegex(result, sentence)
        self.assertEqual((ended["exitCode"], ended["message"]), (REFUSED, result))
        return result

    def status(self):
        return " ".join(self.kubectl("exec", "db-0", "-c", "mainstay", "--", "mainstay", "status", check=False).split())

    def sync(self, more):
        """As Argo CD does it: rendered without the cluster, in phases, each hook made anew. Returns how the check's pod ended."""
        done = self.with_values("template", more, "--skip-tests")
        self.assertEqual(done.returncode, 0, done.stderr)
        objects = [o for o in yaml.safe_load_all(done.stdout) if o]

        def annotation(o, key):
            return (o["metadata"].get("annotations") or {}).get(f"helm.sh/{key}", "")

        def run(phase):
            hooks = sorted((o for o in objects if phase in annotation(o, "hook")), key=lambda o: int(annotation(o, "hook-weight")))
            for hook in hooks:
                name = f"{hook['kind']}/{hook['metadata']['name']}"
                self.kubectl("delete", name, "--ignore-not-found")
                self.kubectl("create", "--as=tenant", "-f", "-", stdin=json.dumps(hook))
                if hook["kind"] in ("Job", "Pod"):
                    self.bed.wait(name, lambda name=name: any(word in self.kubectl("get", name, "--no-headers") for word in ("Complete", "Error", "Failed")), 300, 1)
            return hooks
        for hook in run("pre-upgrade"):
            self.kubectl("delete", hook["kind"], hook["metadata"]["name"])
        self.bed.apply([o for o in objects if not annotation(o, "hook")], "shop")
        hooks = run("post-upgrade")
        self.result()
        ended = self.ended()
        for hook in hooks if ended["exitCode"] == 0 else ():
            self.kubectl("delete", hook["kind"], hook["metadata"]["name"])
        return ended


class Postgresql(Story):
    chart, image, tag = "postgresql", "postgres-18", "18"

    def test_parameters_and_users(self):
        self.values = merged(self.values, {"networkPolicy": {"strict": True}, "postgresql": {"databases": {"app": {"owner": "app"}}}})
        self.accepted()

        bad = {"postgresql": {"parameters": {"work_mem": "plenty"}}}
        result = self.fails(bad, "work_mem = 'plenty' is refused by PostgreSQL", "--wait")
        self.assertIn(result.splitlines()[1].split(": ", 1)[1], self.status())
        self.fails(bad, "work_mem = 'plenty'")  # a retry is no way around it
        self.assertEqual(self.helm("rollback", "db", "1").returncode, 0)
        self.fails(bad, "work_mem = 'plenty'")  # nor is Flux's, while the members still have the failed revision

        self.fails({"postgresql": {"users": {"shop": {"memberOf": ["nobody"]}}}}, 'role "nobody" does not exist')

        # The mend restarts the members, and Helm itself does not wait for that.
        self.accepted({"postgresql": {"users": {"shop": {}}, "parameters": {"shared_buffers": "40MB"}}})
        for member in ("db-0", "db-1"):
            self.assertEqual(self.kubectl("exec", member, "-c", "postgres", "--", "psql", "-U", "postgres", "-Atc",
                                          "SELECT current_setting('shared_buffers'), 'shop'::regrole").strip(), "40MB|shop")

        self.assertEqual(self.helm("uninstall", "db").returncode, 0)
        self.bed.wait("the record is deleted", lambda: "db-check" not in self.kubectl("get", "configmaps"))

    def test_storage_and_old_warnings(self):
        self.values = merged(self.values, {"backup": self.serve_storage(), "postgresql": {"parameters": {"work_mem": "plenty"}}})
        self.assertEqual(self.with_values("install", {"check": {"enabled": False}}, "--wait").returncode, 0)
        self.bed.wait("the old warning", lambda: "plenty" in self.status(), 60, 1)
        self.assertIn("work_mem = 'plenty'", self.accepted({"postgresql": {"parameters": {"jit": "off"}}}))

        self.assertNotIn("plenty", self.fails({"backup": self.dead_storage}, "WAL archiving has failed"))
        self.accepted()
        self.kubectl("create", "secret", "generic", "wrong", "--from-literal=AWS_ACCESS_KEY_ID=test-id", "--from-literal=AWS_SECRET_ACCESS_KEY=wrong")
        self.fails({"backup": {"existingSecret": "wrong"}}, "403")
        self.accepted()

        self.storage.storage.control({"faults": ["503"] * 100_000})
        self.kubectl("exec", "db-0", "-c", "mainstay", "--", "mainstay", "reload", check=False)
        self.kubectl("exec", "db-1", "-c", "mainstay", "--", "mainstay", "reload", check=False)
        self.bed.wait("the outage", lambda: "backup." in self.status(), 120, 1)
        self.assertIn("503", self.accepted({"postgresql": {"parameters": {"jit": "on"}}}))


class Redis(Story):
    chart, image, tag = "redis", "redis-8.8", "8.8"

    def test_synced_like_argo_cd(self):
        bad = {"redis": {"users": {"shop": {"rules": "~* +nonsense"}}}}
        for _ in ("the install", "its retry"):
            ended = self.sync(bad)
            self.assertEqual(ended["exitCode"], REFUSED)
            self.assertRegex(ended["message"], "shop.*nonsense")
        self.assertIn("maxmemory-policy = 'never' is refused", self.sync({"redis": {"parameters": {"maxmemory-policy": "never"}}})["message"])
        self.values["backup"] = self.serve_storage()
        self.assertEqual(self.sync({})["exitCode"], 0)

        replica = self.kubectl("get", "pods", "-l", "mainstay.io/role=replica", "-o", "jsonpath={.items[0].metadata.name}")
        self.kubectl("exec", replica, "-c", "mainstay", "--", "mainstay", "fence", replica, "--yes")
        self.bed.wait("it is not ready", lambda: not bed.pod_ready(self.bed.pod(replica, "shop")))
        ended = self.sync({"redis": {"parameters": {"timeout": "900"}}})
        self.assertEqual(ended["exitCode"], 0)
        self.assertIn(f"{replica} was down before this sync", ended["message"])
        self.kubectl("exec", replica, "-c", "mainstay", "--", "mainstay", "unfence", replica)
        self.bed.wait_pod(replica, "shop")

        ended = self.sync({"check": {"timeout": 20, "kind": "Job"}, "resources": {"requests": {"cpu": "500"}}})
        self.assertEqual(ended["exitCode"], UNKNOWN)
        self.assertRegex(ended["message"], "(?s)Still awaited:.*db-0 has not been restarted.*db-1 is not ready: .*Insufficient cpu")


class Rabbitmq(Story):
    chart, image, tag = "rabbitmq", "rabbitmq-4.2", "4.2-management"

    def test_topology_storage_and_parameter(self):
        self.values = merged(self.values, {"backup": self.serve_storage(),
                                           "rabbitmq": {"topology": {"apply": True, "declared": {"vhosts": [{"name": "shop"}]}}}})
        self.accepted()
        self.fails({"rabbitmq": {"topology": {"declared": {"users": [{"name": "shop", "passwordFile": "/etc/mainstay/users/none/password"}]}}}}, "users/none/password")
        self.fails({"backup": self.dead_storage}, "the definitions cannot be backed up")
        self.fails({"rabbitmq": {"parameters": {"channel_max": "plenty"}}}, "channel_max = 'plenty' is refused")
        self.accepted()


if __name__ == "__main__":
    try:
        cluster.check_here()
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    procs.unwind_on_signals()
    unittest.main()
