#!/usr/bin/env python3
"""The gRPC API as people call it. docs/API.md runs as it stands against members with mutual TLS: only places and addresses are others, and helm
and kubectl print their objects instead of applying them. Then grpcurl with its defaults calls the agents of Redis and RabbitMQ."""
import base64
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "test" / "kube"))
import build as kube_build
import conda
import layout
import procs
import versions
from base import BOUND, main
from coordinator_case import Coordinator
from harness import Cluster
from pki import Secret
from rabbit_beside import Beside
from rabbit_servers import Servers
from redis_harness import RedisCluster

PAGE = (ROOT / "docs" / "API.md").read_text(encoding="utf-8")
WITHOUT_KUBERNETES = """
kubectl() { echo --- >> objects.yaml; "$KUBECTL" "$@" --dry-run=client -o yaml >> objects.yaml; }
helm() {  # no Job runs here, so Helm generates the coordinator's certificates
  if [[ $* == */coordinator* ]]; then set -- "$@" --set secretsJob=false; fi
  "$HELM" "${@/#install/template}" >> objects.yaml
}
"""


def blocks(section, language="sh"):
    text = re.search(rf"(?ms)^## {re.escape(section)}\n(.*?)(?=^## |\Z)", PAGE)[1]
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```$", text)


def find_grpcurl():
    folder = os.path.join(versions.CACHE, "grpcurl")
    if not shutil.which("grpcurl") and not os.path.isdir(folder):
        if not conda.tool():
            raise unittest.SkipTest("grpcurl comes from conda-forge: install micromamba")
        problem = conda.install(folder, "--no-deps", "grpcurl")
        if problem:
            shutil.rmtree(folder, ignore_errors=True)
            raise unittest.SkipTest(problem)
    return shutil.which("grpcurl") or os.path.join(folder, "bin", "grpcurl")


def find(finder, *args):
    try:
        return finder(*args)
    except layout.CannotHere as missing:
        raise unittest.SkipTest(str(missing)) from missing


def last_json(text):
    return json.loads(text[text.rfind("\n{\n") + 1:])


def shape(value):
    """A reply's keys, with the values of its enums."""
    if isinstance(value, dict):
        return {key: shape(item) for key, item in value.items()}
    return value if re.fullmatch(r"[A-Z_]{8,}", str(value)) else type(value)


class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        grpcurl, helm, kubectl = find_grpcurl(), find(layout.find, "helm"), find(layout.find, "kubectl")
        cls.c = c = Cluster(3, name="pg", profile="fast")
        cls.addClassCleanup(c.close)
        cls.work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="mainstay-api-")))
        cls.env = {**{k: v for k, v in os.environ.items() if not k.startswith("MAINSTAY_")}, "HELM": helm, "KUBECTL": kubectl, "KUBECONFIG": os.devnull,
                   "PATH": f"{c.bin}:{os.path.dirname(grpcurl)}:/usr/bin:{os.environ['PATH']}", "GOTOOLCHAIN": "local"}
        cls.places = {"oci://REGISTRY/": f"{ROOT}/helm/", "/usr/share/mainstay/proto": f"{ROOT}/proto"}
        install, cls.variables = blocks("A certificate for your application")
        cls.variables += blocks("The .proto files")[0]
        cls.shell(install + blocks("Through a coordinator")[0])
        cls.objects = {(o["kind"], o["metadata"]["name"]): o for o in yaml.safe_load_all((cls.work / "objects.yaml").read_text()) if o}

        pod = yaml.safe_load(blocks("A certificate for your application", "yaml")[0])["spec"]
        cls.places[pod["containers"][0]["volumeMounts"][0]["mountPath"]] = cls.mount(pod["volumes"][0]["secret"]["secretName"]).folder
        cls.places["pg-members.db.svc:7400"] = c.members[0].peer
        volumes = cls.objects["StatefulSet", "pg"]["spec"]["template"]["spec"]["volumes"]
        members = cls.mount(next(v["secret"]["secretName"] for v in volumes if v["name"] == "mainstay-tls"), "pg")
        for m in c.members:
            m.overrides = {"tls": members.config()}
        c.start().prepare()

    @classmethod
    def mount(cls, name, folder=None):
        secret = Secret(os.path.join(cls.c.secrets, folder or name), cls.c.own)
        secret.write({file: base64.b64decode(data).decode() for file, data in cls.objects["Secret", name]["data"].items()})
        return secret

    @classmethod
    def script(cls, lines):
        for place, here in cls.places.items():
            lines = lines.replace(place, here)
        return ["bash", "-euo", "pipefail", "-c", WITHOUT_KUBERNETES + lines]

    @classmethod
    def shell(cls, lines, timeout=120):
        done = subprocess.run(cls.script(lines), cwd=cls.work, env=cls.env, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=timeout, check=False)
        print(done.stdout, done.stderr, file=sys.stderr)
        if done.returncode:
            raise AssertionError(f"exit {done.returncode} of\n{lines}\n{done.stdout}{done.stderr}")
        return done.stdout

    def setUp(self):
        self.primary = self.c.wait_ready(120)
        self.c.wait("all know the primary", lambda: {s and s.get("leader") for s in self.c.statuses().values()} == {self.primary.name}, BOUND)
        self.call = self.variables + blocks("grpcurl")[0].splitlines()[0] + "\n"

    def save(self, section, language):
        """The first line of a program names its file."""
        [program] = blocks(section, language)
        (self.work / program.split()[1]).write_text(program)

    def assert_switched_over(self, request_id):
        self.c.wait_primary(BOUND, other_than=self.primary)

        def audited():
            lines = [json.loads(line) for line in pathlib.Path(self.primary.agent_log).read_text().splitlines() if line.startswith("{") and request_id in line]
            return [(e["action"], e["stage"]) for e in lines if e.get("request", {}).get("id") == request_id and e["actor"]["type"] == "admin"]
        self.c.wait(f"{request_id} in the audit log", lambda: audited() == [("switchover", "started"), ("switchover", "completed")], BOUND)

    def test_the_addresses_are_the_charts(self):
        services = set(re.findall(r"([\w-]+)\.db\.svc:(\d+)", PAGE))
        self.assertEqual(len(services), 2)
        for name, port in services:
            self.assertIn(int(port), [p["port"] for p in self.objects["Service", name]["spec"]["ports"]])

    def test_grpcurl(self):
        said = self.shell(self.variables + "".join(blocks("grpcurl")))
        for expected in ("grpc.health.v1.Health\nmainstay.v1.Agent\n", "string target = 2;", '"status": "SERVING"', f'"leader": "{self.primary.name}"'):
            self.assertIn(expected, said)
        reply = last_json(said)
        self.assertEqual(shape(reply), shape(json.loads(blocks("grpcurl", "json")[0])))
        self.assert_switched_over(reply["id"])
        self.assertIn("rpc Switchover", self.shell(self.call + "call $AGENT describe"))
        self.assertNotIn("grpc.denied", pathlib.Path(self.c.members[0].agent_log).read_text())

    def test_the_role_limits_the_application(self):
        self.assertIn("requires the role admin", self.shell(self.call + "! call $AGENT mainstay.v1.Agent/Reinit 2>&1"))

    def test_a_retry_as_the_page_says_switches_over_once(self):
        request = json.dumps({"meta": {"id": "retried-request", "expected_epoch": self.primary.status()["epoch"]}})

        def ask(member):
            return last_json(self.shell(self.call + f"call -max-time 86400 -d '{request}' {member.peer} mainstay.v1.Agent/Switchover"))
        first = ask(self.primary)
        self.assertEqual(ask(self.primary), first)
        self.assert_switched_over("retried-request")
        successor = self.c.wait_ready(BOUND)
        self.assertRegex(ask(successor)["message"], "^you expected epoch")
        self.assertIs(self.c.primary(), successor)

    def test_python(self):
        self.save("Python", "python")
        self.assertIn("ADMIN_STATUS_DONE", self.shell(self.variables + blocks("Python")[0], 300))
        self.c.wait_primary(BOUND, other_than=self.primary)

    def test_go(self):
        self.env["PATH"] = f"{os.path.dirname(find(kube_build.find_go))}:{self.env['PATH']}"
        self.save("Go", "go")
        self.shell(self.variables + blocks("Go")[0], 600)
        with subprocess.Popen(self.script(self.variables + f"exec timeout {2 * BOUND} ./watcher"), cwd=self.work, env=self.env, stdout=subprocess.PIPE, text=True) as watcher:
            self.assertEqual(watcher.stdout.readline(), f"the primary is {self.primary.name}\n")
            self.shell(self.call + blocks("grpcurl")[1])
            self.assertEqual(watcher.stdout.read(), f"now it is {self.c.wait_primary(BOUND, other_than=self.primary).name}\n")

    def test_coordinator(self):
        c = self.c
        c.sockets = c.coordinator_lock = None  # it has one replica, and is told the agents
        coordinator, address = Coordinator(c, "overview"), f"127.0.0.1:{c.ports.take()}"
        coordinator.more = {"listen": {"grpc": address}, "directory": "", "lock": {}, "agents": [f"pg/{m.peer}" for m in c.members],
                            "tls": {**self.mount("overview-tls").config(), "clusters": c.secrets}}
        self.addCleanup(coordinator.start().proc.terminate, 20)
        self.places.update({"/etc/overview-api": self.mount("overview-app").folder, "overview.db.svc:7400": address})
        lines = blocks("Through a coordinator")[1]
        call = "".join(lines.splitlines(keepends=True)[:2])
        c.wait("the coordinator sees the cluster", lambda: "CLUSTER_HEALTH_OK" in self.shell(call + "call $COORDINATOR mainstay.v1.Coordinator/ListClusters || true"), BOUND, 0.5)
        end = last_json(self.shell(lines))
        self.assertEqual(shape(end), shape(json.loads(blocks("Through a coordinator", "json")[0])))
        self.assert_switched_over(end["planId"] + "-2")
        followed = self.shell(call + f"""call -d '{{"id": "{end["planId"]}"}}' $COORDINATOR mainstay.v1.Coordinator/FollowPlan""")
        self.assertEqual(last_json(followed)["end"]["state"], "STEP_STATE_DONE")
        for method in ("GetCluster", "History", "Why", "Logs", "GetConfig", "ListPlans", "Reload"):
            self.shell(call + f"call $COORDINATOR mainstay.v1.Coordinator/{method} | jq -e 'length > 0' > /dev/null")
        self.assertIn("id: is missing", self.shell(call + "! call $COORDINATOR mainstay.v1.Coordinator/CancelPlan 2>&1"))
        self.places["/etc/overview-api"] = self.mount("overview-admin").folder

        def edit(**more):
            request = json.dumps({"yaml": "log: {level: debug}\n", **more})
            return self.shell(call + f"call -v -d '{request}' $COORDINATOR mainstay.v1.Coordinator/EditConfig 2>&1 || true")
        self.assertIn("version: is missing", edit())
        edited = edit(version=last_json(self.shell(call + "call $COORDINATOR mainstay.v1.Coordinator/GetConfig"))["version"])
        self.assertIn("+ log.level: debug", edited)
        self.assertIn(re.search(r"mainstay-request-id: (\S+)", edited)[1], coordinator.logged())


class OtherEngines(unittest.TestCase):
    def setUp(self):
        self.grpcurl = find_grpcurl()

    def call(self, address, method, *flags):
        done = subprocess.run([self.grpcurl, "-plaintext", *flags, address, f"mainstay.v1.Agent/{method}"], capture_output=True, text=True, timeout=BOUND, check=False)
        self.assertEqual(done.returncode, 0, f"{method}: {done.stderr}")
        return json.loads(done.stdout)

    def read_all(self, address, engine):
        self.assertEqual(self.call(address, "GetStatus")["engine"], engine)
        for method in ("Why", "ListMembers", "TailLog", "GetSettings"):
            self.assertTrue(self.call(address, method), method)

    def test_redis(self):
        with RedisCluster(3, profile="fast") as c:
            c.start()
            primary = c.wait_ready(120)
            self.read_all(primary.peer, "redis")
            self.assertEqual(self.call(primary.peer, "Switchover")["status"], "ADMIN_STATUS_DONE")
            successor = c.wait_primary(BOUND, other_than=primary)
            c.wait_ready(BOUND)
            self.assertEqual(self.call(primary.peer, "Switchover")["message"], f"not the primary: ask {successor.name}")

    def test_rabbitmq(self):
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        self.addCleanup(scratch.close)
        servers = Servers(scratch, 0, start=False)
        self.addCleanup(servers.epmd.kill)
        node = Beside(servers)
        self.addCleanup(node.close)
        node.start()
        node.wait_state("running")
        self.read_all(node.peer, "rabbitmq")
        self.assertEqual(self.call(node.peer, "Reload")["status"], "ADMIN_STATUS_DONE")
        self.assertIn("no primary", self.call(node.peer, "Switchover")["message"])


if __name__ == "__main__":
    main()
