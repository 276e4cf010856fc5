"""Runs Helm on the charts of this repository and reads what comes out.

Helm is looked for in $MAINSTAY_HELM (several, with ':'), then where `./dev kube build` puts it and in PATH. A test program that finds
none ends with status 3, which ctest reports as skipped.
"""
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "test", "kube"))
import jobs  # noqa: E402
import layout  # noqa: E402

try:
    import yaml
except ImportError:
    yaml = None

CHART = os.path.join(ROOT, "helm", "postgresql")
REDIS = os.path.join(ROOT, "helm", "redis")
RABBITMQ = os.path.join(ROOT, "helm", "rabbitmq")
COORDINATOR = os.path.join(ROOT, "helm", "coordinator")
EXAMPLE = os.path.join(ROOT, "examples", "chart")
LIBRARY = os.path.join(ROOT, "helm", "mainstay")
AS_TENANT = ("--kube-as-user", "tenant")
CI = os.path.join(CHART, "ci")
with open(os.path.join(ROOT, "CMakeLists.txt"), encoding="utf-8") as cmake:
    VERSION = re.search(r"^project\(mainstay VERSION ([\d.]+)", cmake.read(), re.M)[1]


def load_all(text):
    """The objects of a rendered chart. A key that is there twice is an error, as to Flux."""
    class Strict(yaml.CSafeLoader):
        def construct_mapping(self, node, deep=False):
            keys = [self.construct_object(key, deep=True) for key, _ in node.value]
            double = sorted(str(key) for key in set(keys) if keys.count(key) > 1)
            if double:
                raise AssertionError(f"line {node.start_mark.line + 1} of what was rendered: {', '.join(double)} twice")
            return super().construct_mapping(node, deep)
    return [o for o in yaml.load_all(text, Strict) if o]


def of_the_job(o):
    return (o["metadata"].get("labels") or {}).get("app.kubernetes.io/component") == "secrets"


def of_the_renewal(o):
    return (o["metadata"].get("labels") or {}).get("app.kubernetes.io/component") == "renewal"


def skip(reason):
    print("skipped:", reason)
    raise SystemExit(layout.EXIT_CANNOT)


def helms():
    """Every Helm to test with; skips the whole program when there is none."""
    if yaml is None:
        skip("no module yaml: ./dev setup installs it")
    given = [path for path in os.environ.get("MAINSTAY_HELM", "").split(":") if path]
    try:
        return given or [layout.find("helm")]
    except layout.CannotHere as e:
        skip(f"{e}; or name a Helm in $MAINSTAY_HELM")


def environment(scratch):
    """Helm's own folders: nothing of or in the user's home. GOGC spares it a fifth of its time."""
    return {**{k: v for k, v in os.environ.items() if not k.startswith("HELM_") and k != "KUBECONFIG"},
            "HELM_CACHE_HOME": f"{scratch}/cache", "HELM_CONFIG_HOME": f"{scratch}/config", "HELM_DATA_HOME": f"{scratch}/data",
            "KUBECACHEDIR": f"{scratch}/kube", "GOGC": "400"}


class Helm:
    """One Helm program, and the environment that it runs in."""

    def __init__(self, path, env):
        self.path, self.env = path, env
        self.version = self.run("version", "--template", "{{.Version}}").stdout.strip()

    def run(self, *args, check=True, timeout=120, tenant=True):
        """The API servers of these tests have no nodes, so the charts' Jobs run here. What they print is added to stderr.
        Helm acts as the user of admit_tenant, unless `tenant` is false."""
        if tenant and "--kubeconfig" in args:
            args = (*args, *AS_TENANT)
        writes = args[0] in ("install", "upgrade", "rollback") and "--kubeconfig" in args
        with jobs.running(args[args.index("--kubeconfig") + 1]) if writes else contextlib.nullcontext([]) as logs:
            done = subprocess.run([self.path, *args], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=timeout, env=self.env)
        done.stderr += "".join(logs)
        if check and done.returncode:
            raise AssertionError(f"helm {' '.join(args)} ended with {done.returncode}:\n{done.stderr}\n{done.stdout[-2000:]}")
        return done

    def template(self, *args, release="pg", namespace="db", chart=CHART, job=False):
        """The objects, in order; only with `job` also the Job and the CronJob of the Secrets. Helm's own refusals are AssertionErrors."""
        text = self.run("template", release, chart, "--namespace", namespace, *args).stdout
        return [o for o in load_all(text) if job or not (of_the_job(o) or of_the_renewal(o))]

    def secrets(self, *args, chart=CHART, **more):
        """The objects, with the Secrets as Helm generates them. test_gitops.py checks that the Job's are alike."""
        return self.template(*args, "--set", f"{'' if chart == COORDINATOR else 'mainstay.'}secretsJob=false", chart=chart, **more)

    def refusal(self, *args, chart=CHART):
        """What it says when it must refuse."""
        done = self.run("template", "pg", chart, *args, check=False)
        if done.returncode == 0:
            raise AssertionError(f"{args} were not refused")
        return done.stderr


def sets(values):
    """{"a.b": 1} as flags; strings stay strings, None is null."""
    out = []
    for key, value in values.items():
        out += ["--set-string" if isinstance(value, str) else "--set", f"{key}={value if isinstance(value, str) else json.dumps(value)}"]
    return out


def eventually(condition):
    deadline = time.monotonic() + 60
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError("the API server has not caught up within a minute")
        time.sleep(0.05)


def admit_tenant(api, namespace):
    """Gives the user of AS_TENANT Kubernetes' role `admin`. Only a controller-manager would fill that role, so the roles that it aggregates are bound."""
    for part in ("admin", "edit", "view"):
        api.create(f"/apis/rbac.authorization.k8s.io/v1/namespaces/{namespace}/rolebindings", {
            "metadata": {"name": f"tenant-{part}"}, "subjects": [{"kind": "User", "name": "tenant"}],
            "roleRef": {"kind": "ClusterRole", "name": f"system:aggregate-to-{part}"}})
    review = {"spec": {"user": "tenant", "resourceAttributes": {"namespace": namespace, "verb": "get", "resource": "pods"}}}
    eventually(lambda: api.create("/apis/authorization.k8s.io/v1/subjectaccessreviews", review)["status"]["allowed"])


def find(objects, kind, name=None):
    found = [o for o in objects if o["kind"] == kind and name in (None, o["metadata"]["name"])]
    if len(found) != 1:
        raise AssertionError(f"{len(found)} objects {kind} {name or ''} in {[(o['kind'], o['metadata']['name']) for o in objects]}")
    return found[0]


def pods(objects):
    """(owner, pod spec) of everything that makes pods."""
    out = [(o["metadata"]["name"], o["spec"]["template"]["spec"]) for o in objects if o["kind"] in ("StatefulSet", "Deployment", "Job")]
    out += [(o["metadata"]["name"], o["spec"]["jobTemplate"]["spec"]["template"]["spec"]) for o in objects if o["kind"] == "CronJob"]
    return out + [(o["metadata"]["name"], o["spec"]) for o in objects if o["kind"] == "Pod"]


def containers(spec):
    return [*spec.get("initContainers", []), *spec["containers"]]


def by_name(items, name):
    return next(item for item in items if item["name"] == name)


def agent_secret_files(spec, secret):
    """The paths at which the agent's container sees files of this Secret."""
    volumes = {v["name"]: v["secret"] for v in spec["volumes"] if v.get("secret", {}).get("secretName") == secret}
    return [f"{mount['mountPath']}/{item['path']}" for mount in by_name(spec["initContainers"], "mainstay")["volumeMounts"]
            if mount["name"] in volumes for item in volumes[mount["name"]]["items"]]


class Case(unittest.TestCase):
    """Every test runs with every Helm (self.each())."""

    @classmethod
    def setUpClass(cls):
        cls.scratch = tempfile.TemporaryDirectory(prefix="mainstay-helm-")
        cls.addClassCleanup(cls.scratch.cleanup)
        cls.all_helms = [Helm(path, environment(cls.scratch.name)) for path in helms()]
        cls.helm = cls.all_helms[0]

    def each(self):
        for helm in self.all_helms:
            with self.subTest(helm=helm.version):
                yield helm

    def application(self, *dependencies):
        """Folder of a chart with these dependencies, each (chart, alias or None) with a condition, as most charts have them."""
        folder = tempfile.mkdtemp(prefix="shop-", dir=self.scratch.name)
        entries = []
        for chart, alias in dependencies:
            name = os.path.basename(chart)
            if not os.path.exists(f"{folder}/charts/{name}"):
                shutil.copytree(chart, f"{folder}/charts/{name}")
            entries.append({"name": name, "version": VERSION, "condition": f"{alias or name}.enabled", **({"alias": alias} if alias else {})})
        with open(f"{folder}/Chart.yaml", "w", encoding="utf-8") as f:
            yaml.safe_dump({"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": entries}, f)
        return folder
