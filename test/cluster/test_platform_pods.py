#!/usr/bin/env python3
"""docs/PLATFORM.md and docs/NETWORK.md in pods: all charts on one node, PostgreSQL from an image that is not upstream's. Every connection that a pod opens
meanwhile is recorded, and must be one that the charts' NetworkPolicies allow in a namespace that denies by default."""
import json
import os
import re
import signal
import subprocess
import sys
import tarfile
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import yaml

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [f"{ROOT}/test/kube", f"{ROOT}/test/store", f"{ROOT}/image"]

import archive  # noqa: E402
import layout  # noqa: E402
import s3_server  # noqa: E402
import shell  # noqa: E402
from bed import AS_TENANT, Bed, tool_env  # noqa: E402
from policies import End, allows, deny_all  # noqa: E402

AGENT = {"repository": "docker.io/mainstay/agent", "tag": "dev", "pullPolicy": "Never"}
SMALL = {"requests": {"cpu": "10m", "memory": "64Mi"}}
COMMON = {"instances": 2, "mainstay": {"image": AGENT}, "resources": SMALL, "networkPolicy": {"strict": True}}
IN_MEMORY = {"persistence": {"enabled": False}}
FROM_SECRET = [{"secretRef": {"name": "variables"}}]
# As PostGIS' script does it.
OF_THE_IMAGE = b'export PGUSER="$POSTGRES_USER"\n"${psql[@]}" --dbname="$POSTGRES_DB" -c "CREATE TABLE steps AS SELECT \'image\' AS step"\n'


def image_with_extension(folder):
    """Its tag tells nothing about PostgreSQL, its user postgres is 70 as on Alpine, and it has a script for new clusters."""
    with tarfile.open(f"{layout.images_dir()}/postgres.tar") as base:
        base.extractall(folder, filter="fully_trusted")
    with open(f"{folder}/manifest.json", encoding="utf-8") as f:
        manifest, = json.load(f)
    with open(f"{folder}/{manifest['Config']}", encoding="utf-8") as f:
        config = json.load(f)["config"]
    top = archive.Layer(f"{folder}/top.tar")
    top.data("etc/passwd", b"root:x:0:0::/root:/bin/sh\npostgres:x:70:70::/var/lib/postgresql:/bin/sh\n")
    top.data("docker-entrypoint-initdb.d/10_extension.sh", OF_THE_IMAGE)
    top.data("docker-entrypoint-initdb.d/data.csv", b"")
    top.close()
    archive.write(folder, "extension", "docker.io/vendor/extension:0.8.1", [*(f"{folder}/{name}" for name in manifest["Layers"]), top.path], config)
    return f"{folder}/extension.tar"


class Platform(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        scratch = tempfile.TemporaryDirectory(prefix="mainstay-platform-")
        cls.addClassCleanup(scratch.cleanup)
        cls.folder = scratch.name
        images = [f"{layout.images_dir()}/{name}.tar" for name in ("agent", "redis", "rabbitmq-4.2", "postgres")]
        try:
            if not all(map(os.path.exists, images)):
                raise layout.CannotHere("images are missing: ./dev image agent pause postgres redis rabbitmq-4.2")
            cls.bed = Bed.up(1, images=[*images[:-1], image_with_extension(cls.folder)])
        except layout.CannotHere as e:
            print("skipped:", e)
            raise SystemExit(layout.EXIT_CANNOT) from e
        cls.addClassCleanup(cls.bed.close)
        cls.bed.admit_tenant("default")
        cls.node = cls.bed.layout.nodes[0]
        cls.record("flows", cls.node.netns, ["stdbuf", "-oL", "conntrack", "-E", "-e", "NEW"])
        cls.record("pods", cls.bed.layout.control_plane,
                   [layout.find("kubectl"), "get", "pods", "-w", "-o", 'jsonpath={.status.podIP} {.metadata.labels}{"\\n"}'])
        with cls.bed.inside(cls.node.name):
            cls.storage = s3_server.serve(host=cls.node.address)
        cls.addClassCleanup(cls.storage.shutdown)
        cls.bed.kubectl("create", "secret", "generic", "keys", "--from-literal=AWS_ACCESS_KEY_ID=test-id", "--from-literal=AWS_SECRET_ACCESS_KEY=test-secret")
        cls.bed.kubectl("create", "secret", "generic", "variables", "--from-literal=GREETING=hello")
        cls.charts = {"mq": "rabbitmq", "pg": "postgresql", "rd": "redis", "co": "coordinator"}
        for release, values in cls.values().items():
            with open(f"{cls.folder}/{release}.json", "w", encoding="utf-8") as f:
                json.dump(values, f)
            cls.helm("install", release)
        for name in ("pg", "rd", "mq"):
            for ordinal in range(2):
                cls.bed.wait_pod(f"{name}-{ordinal}", timeout=240)

    @classmethod
    def values(cls):
        postgresql = {"envFrom": FROM_SECRET, "users": {"Reports": {"secretName": "reports.login", "secretKeys": {"URL": "{uri}"}}},
                      "databases": {"Shop": {"owner": "Shop", "schemas": {"public": {"readers": ["Reports"]}}}},
                      "initScripts": {"1.sql": "INSERT INTO steps VALUES ('values');", "2.sh": "docker_process_sql -c \"INSERT INTO steps VALUES ('$GREETING')\""}}
        backup = {"url": f"s3://backups/all?endpoint=http://{cls.node.address}:{cls.storage.server_port}", "existingSecret": "keys",
                  "drill": {"schedule": "0 4 1 1 *", "resources": SMALL}}
        return {"mq": {**COMMON, **IN_MEMORY, "rabbitmq": {"envFrom": FROM_SECRET}, "service": {"client": {"name": "broker"}}},
                "pg": {**COMMON, "global": {"imageRegistry": "docker.io", "storageClass": "local"},
                       "image": {"repository": "ghcr.io/vendor/extension", "pullPolicy": "Never", "tag": "0.8.1"},
                       "postgresql": postgresql, "backup": backup, "service": {"primary": {"name": "shop-rw"}}},
                "rd": {**COMMON, **IN_MEMORY, "image": {"tag": "7.0", "binDir": "/opt/elsewhere"}, "redis": {"envFrom": FROM_SECRET}, "sentinel": {"enabled": True}},
                "co": {"image": AGENT, "clusters": [{"name": name} for name in ("pg", "rd", "mq")], "networkPolicy": {"strict": True}}}

    @classmethod
    def record(cls, name, netns, argv):
        with open(f"{cls.folder}/{name}", "w", encoding="utf-8") as out:
            process = subprocess.Popen(shell.nsenter(netns, argv), stdout=out, env=tool_env(cls.bed.layout))
        cls.addClassCleanup(process.wait, 10)
        cls.addClassCleanup(process.kill)

    @classmethod
    def helm(cls, verb, release, *more):
        return cls.bed.helm(verb, release, f"{ROOT}/helm/{cls.charts[release]}", "-f", f"{cls.folder}/{release}.json", *AS_TENANT, *more)

    def primary(self, release):
        return self.bed.wait("a primary", lambda: self.bed.get("pods", selector=f"mainstay.io/cluster={release},mainstay.io/role=primary"))[0]["metadata"]["name"]

    def agent(self, pod, *words):
        return self.bed.kubectl("exec", pod, "-c", "mainstay", "--", "mainstay", *words, timeout=90)

    def test_a_reader_finds_the_work_of_each_script_once(self):
        url = self.bed.kubectl("get", "secret", "reports.login", "-o", "go-template={{.data.URL | base64decode}}")
        self.assertRegex(url, r"^postgresql://Reports:\w+@shop-rw\.default\.svc:5432/Shop$")
        rows = self.bed.wait("a login", lambda: self.bed.kubectl("exec", "-i", "pg-0", "--", "sh", "-c", 'psql "$(cat)" -Atc "TABLE steps"', stdin=url))
        self.assertEqual(rows.split(), ["image", "values", "hello"])

    def test_variables_reach_the_servers(self):
        for pod, container, program in (("pg-0", "postgres", "/postgres -D"), ("mq-0", "rabbitmq", "beam.smp")):
            with open(f"/proc/{self.bed.find_in(pod, container, program)[0]}/environ", "rb") as f:
                self.assertIn(b"GREETING=hello", f.read().split(b"\0"), pod)

    def test_a_hung_agent_is_restarted_within_90_s(self):
        pod = self.primary("rd")

        def restarts():
            return next(c["restartCount"] for c in self.bed.pod(pod)["status"]["initContainerStatuses"] if c["name"] == "mainstay")
        before, begun = restarts(), time.monotonic()
        self.bed.kill_in(pod, "mainstay", signal_number=signal.SIGSTOP)
        self.bed.wait("the agent is restarted", lambda: restarts() > before, 90, 1)
        print(f"restarted after {time.monotonic() - begun:.0f} s")
        self.bed.wait_pod(pod)

    def flows(self):
        """(source, target, port, protocol), behind the Services. What the node itself opens are the kubelet's probes."""
        with open(f"{self.folder}/pods", encoding="utf-8") as f:
            pods = {address: End("default", json.loads(labels), address) for address, labels in (line.split(" ", 1) for line in f) if address}
        with open(f"{self.folder}/flows", encoding="utf-8") as f:
            seen = set(re.findall(r"\] (tcp|udp) .*? src=(\S+) .* src=(\S+) dst=\S+ sport=(\d+)", f.read()))
        network = self.node.pods.removesuffix("0/24")
        for protocol, source, target, port in sorted(seen):
            if source.startswith(network) and source != f"{network}1":
                yield pods[source], pods.get(target, End(address=target)), int(port), protocol.upper()

    def test_the_policies_allow_every_connection(self):
        self.bed.wait("a base backup", lambda: any(a["backups"] for a in json.loads(self.agent(self.primary("pg"), "backup", "list", "-o", "json"))["archives"]), 120, 2)
        self.bed.kubectl("create", "job", "drill", "--from=cronjob/pg-drill")
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda release: self.bed.helm("test", release, timeout=240), self.charts))
        self.bed.wait("the drill ends", lambda: {"succeeded", "failed"} & set(self.bed.get("job", "drill")["status"]), 180, 1)
        self.assertNotIn("failed", self.bed.get("job", "drill")["status"], self.bed.kubectl("logs", "job/drill", "-c", "drill"))
        for release in ("pg", "rd"):
            self.agent(self.primary(release), "switchover", "--yes")

        def short(end):
            return "/".join(end.labels[f"app.kubernetes.io/{key}"] for key in ("instance", "component")) if end.namespace else "outside"
        flows = list(self.flows())
        named = {(short(source), short(target), port) for source, target, port, _ in flows}
        print(*sorted(named), sep="\n")
        storage = self.storage.server_port
        self.assertLessEqual({("pg/database", "pg/database", 5432), ("rd/database", "rd/database", 6380), ("mq/database", "mq/database", 25672),
                              ("co/coordinator", "mq/database", 7400), ("pg/drill", "outside", storage), ("pg/database", "outside", storage),
                              ("co/test", "co/coordinator", 7400), ("mq/test", "mq/database", 5672)}, named)
        for strict in ("true", "false"):
            policies = [o for release in self.charts for o in yaml.safe_load_all(self.helm("template", release, "--set", f"networkPolicy.strict={strict}"))
                        if o and o["kind"] == "NetworkPolicy"]
            cut = {(short(flow[0]), short(flow[1]), flow[2]) for flow in flows if not allows([*policies, deny_all("default")], *flow)}
            self.assertEqual(cut, set(), f"strict={strict}")


if __name__ == "__main__":
    unittest.main(warnings="ignore")
