#!/usr/bin/env python3
"""The connection pool in pods, under strict NetworkPolicies, with drivers that end at their first error (docs/POOL_SETUP.md).
Status 3: this machine cannot run the bed, or the images are missing (./dev image).
"""
import base64
import contextlib
import os
import shutil
import signal
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[1:1] = [str(ROOT / name) for name in ("test/kube", "test/integration", "image")]
import archive
import cluster
import layout
import pgbouncer
import procs
from bed import AS_TENANT, pod_ready
from pool import pool_clients
from test_upgrade_pods import Both, say
from workload import Session
from world import NAMESPACE, World

CA_BUNDLE = "/etc/ssl/certs/ca-certificates.crt"
POOL = "pool.enabled=true,pool.image.repository=docker.io/mainstay/pgbouncer,pool.image.tag=test,pool.image.pullPolicy=Never,pool.drainSeconds=100"


def make_image(folder):
    """A stand-in with what values.yaml asks of an image: Debian testing's PgBouncer, and this machine's sh, sleep and CAs.

    Like the default image, it names a user without a number and has an entrypoint. The chart must override both."""
    layer = archive.Layer(f"{folder}/layer")
    layer.tree(pgbouncer.fetch())
    layer.folder("/bin")
    for program in ("sh", "sleep"):
        layer.file(f"/bin/{program}", shutil.which(program), 0o755)
    layer.file(CA_BUNDLE, CA_BUNDLE)
    layer.close()
    archive.write(folder, "pgbouncer", "mainstay/pgbouncer:test", [layer.path], {"Env": ["PATH=/usr/sbin:/bin"], "User": "pgbouncer", "Entrypoint": ["./entrypoint.sh"]})
    return f"{folder}/pgbouncer.tar"


class Pool(unittest.TestCase):
    def install(self, engine, values, **first_values):
        """The pool is added to a running release."""
        for name in pool_clients.ALL:
            pool_clients.command(name)  # now, because a node's network has no way out
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        image = make_image(self.folder)
        w = self.w = World.up(None, engine, say)
        self.addCleanup(w.close)
        w.bed.load(image)
        w.enforce_policies(strict=True)
        self.addCleanup(self.keep_evidence)
        w.values.update(first_values)
        w.install()
        members = self.uids(w.pods())
        self.set(values)
        for member in members:
            w.kubectl("annotate", "pod", member, "refresh=now")  # or the kubelet takes a minute to update its files
        self.wait_pools(3 if "placement=node" in values else 2)
        self.assertEqual(self.uids(w.pods()), members)
        self.address = w.bed.get("service", "pg-pool", NAMESPACE)["spec"]["clusterIP"]
        self.login = {key: base64.b64decode(text).decode() for key, text in w.bed.get("secret", "pg-user-app", NAMESPACE)["data"].items()}
        self.url = self.login["poolUri"].replace(self.login["poolHost"], self.address)
        self.nodes = [node.name for node in w.bed.layout.nodes]
        for node in self.nodes:
            w.wait(f"the Service on {node}", lambda: self.sql("SELECT 1", node))
        self.sql(pool_clients.TABLE)
        return w

    def keep_evidence(self):
        folder = self.w.keep_evidence(f"pool-{self._testMethodName}", "at its end")
        logs = self.w.kubectl("logs", "-l", "mainstay.io/pool", "--all-containers", "--prefix", "--tail=3000", "--ignore-errors", check=False)
        Path(folder, "pool.log").write_text(logs, encoding="utf-8")

    def set(self, values):
        say(f"helm upgrade {values}")
        self.w.bed.helm("-n", NAMESPACE, "upgrade", "pg", self.w.engine.chart, "--reuse-values", "--set", values, *AS_TENANT)

    def agent(self, *words):
        self.w.wait_well()
        say(f"mainstay {' '.join(words)}")
        self.w.kubectl("exec", self.w.primary(), "-c", "mainstay", "--", "mainstay", *words, "--yes", timeout=180)

    @staticmethod
    def uids(pods):
        return {name: pod["metadata"]["uid"] for name, pod in pods.items()}

    def pools(self):
        return {pod["metadata"]["name"]: pod for pod in self.w.bed.get("pods", namespace=NAMESPACE, selector="mainstay.io/pool=pg")}

    def endpoints(self):
        slices = self.w.api.get(f"/apis/discovery.k8s.io/v1/namespaces/{NAMESPACE}/endpointslices?labelSelector=kubernetes.io%2Fservice-name%3Dpg-pool")["items"]
        return {e["targetRef"]["name"] for s in slices for e in s.get("endpoints") or [] if e["conditions"]["ready"]}

    def wait_pools(self, count):
        self.w.wait(f"{count} pods in the pool's Service", lambda: len(self.endpoints()) == count, 150, 0.3)

    def connect(self, node, url=None):
        with self.w.bed.inside(node):
            return contextlib.closing(Session(url or self.url, 60))

    def sql(self, statement, node="n1", url=None):
        with self.connect(node, url) as session:
            return session.run(statement, timeout=90)

    def stored(self, what="*"):
        return dict(self.sql(f"SELECT client, count({what}) FROM writes GROUP BY 1"))

    def all_write(self):
        def advanced():
            now = self.stored()
            return all(now.get(d.name, 0) > before.get(d.name, 0) or d.process.poll() for d in self.drivers)
        before = self.stored()
        self.w.wait("writes of every driver", advanced, 90, 0.3)
        for driver in self.drivers:
            driver.check()

    @contextlib.contextmanager
    def no_errors(self):
        """Nor is a write lost or doubled, or a pod of the pool replaced."""
        pools, self.drivers = self.uids(self.pools()), []
        for i, name in enumerate(pool_clients.ALL):
            with self.w.bed.inside(self.nodes[i % 3]):
                self.drivers.append(self.enterContext(contextlib.closing(pool_clients.Driver(name, self.url))))
        self.all_write()
        yield
        self.all_write()
        acknowledged = {driver.name: driver.finish() for driver in self.drivers}
        say(f"acknowledged: {acknowledged}")
        self.assertEqual((self.stored(), self.stored("DISTINCT n"), self.uids(self.pools())), (acknowledged, acknowledged, pools))

    def evict_from(self, node):
        say(f"drain {node}")
        self.w.bed.kubectl("drain", node, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=150s", timeout=160)

    def drain(self, node):
        self.evict_from(node)
        self.all_write()
        self.w.bed.kubectl("uncordon", node)
        self.w.wait_well()

    def lead_on(self, node):
        self.w.wait_well()
        member = next(name for name in self.w.pods() if self.w.node_of(name) == node)
        if member != self.w.primary():
            self.agent("switchover", member)
            self.w.wait(f"{member} leads", lambda: self.w.primary() == member)
            self.w.wait_well()

    def node_dies(self, node, client):
        w = self.w
        w.bed.silence(node)
        began = procs.now()
        w.wait("the Service without pg-pool-0", lambda: self.endpoints() == {"pg-pool-1"})
        say(f"pg-pool-0 left its Service after {procs.now() - began:.1f} s")
        w.wait("the agent's label", lambda: self.pools()["pg-pool-0"]["metadata"]["labels"]["mainstay.io/serving"] == "false")
        w.wait("an answer", lambda: w.engine.sql(w, self.address, "SELECT 1", client))
        w.bed.restore(node)
        self.wait_pools(2)

    def connect_to(self, pod, options=""):
        return self.connect(pod["spec"]["nodeName"], self.url.replace(f"{self.address}:5432", f"{pod['status']['podIP']}:6432") + options)

    def processes_hang(self):
        def restarted(name):
            pod = self.pools()[name]
            return pod_ready(pod) and [c["name"] for c in pod["status"]["containerStatuses"] if c["restartCount"]]
        w, hung = self.w, {"pg-pool-0": "pgbouncer", "pg-pool-1": "mainstay"}
        with self.connect_to(self.pools()["pg-pool-1"]) as session:
            for name, container in hung.items():
                w.bed.kill_in(name, container, "all", NAMESPACE, signal.SIGSTOP)
                began = procs.now()
                w.wait(f"the Service without {name}", lambda: name not in self.endpoints())
                say(f"{name} left its Service {procs.now() - began:.1f} s after {container} froze")
            for name, container in hung.items():
                w.wait(f"a new {container}", lambda: restarted(name) == [container], 120, 1)
            session.run("SELECT 1", timeout=60)
        self.wait_pools(2)

    def pod_is_evicted(self):
        """With the primary. It leaves the Service, is still steered for the client that it has, and ends when that has gone."""
        w, pod = self.w, self.pools()["pg-pool-1"]
        node = pod["spec"]["nodeName"]
        self.lead_on(node)
        with ThreadPoolExecutor() as threads, self.connect_to(pod) as session:
            def write():
                return session.run("INSERT INTO writes VALUES ('last', 1) RETURNING inet_server_addr()", timeout=60)
            first, drained = write(), threads.submit(self.evict_from, node)
            self.wait_pools(1)
            w.wait("a write on another primary", lambda: write() != first)
            session.close()
            drained.result(60)
        w.bed.kubectl("uncordon", node)
        self.wait_pools(2)

    def switch_tls_on(self):
        def encrypted(pod):
            with self.connect_to(pod, "?sslmode=require") as session:
                return session.run("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()", timeout=60) == [(True,)]
        self.set("tls.enabled=true")
        self.w.kubectl("annotate", "pod", *self.pools(), "refresh=now")
        self.w.kubectl("rollout", "status", "statefulset/pg", "--timeout=300s", timeout=310)
        for name, pod in self.pools().items():
            self.w.wait(f"TLS on both legs of {name}", lambda: encrypted(pod), 150, 1)
        self.w.wait_well()

    def test_maintenance(self):
        engine = Both()
        engine.of_version("18")
        w = self.install(engine, POOL)
        Path(self.folder, "ca.crt").write_text(self.login["ca.crt"], encoding="utf-8")
        verified = f"{self.login['poolUri']}?hostaddr={self.address}&sslmode=verify-full&sslrootcert={self.folder}/ca.crt"
        self.assertEqual(self.sql("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()", url=verified), [(True,)])
        self.assertEqual(w.helm_test(), [])
        homes = {name: pod["spec"]["nodeName"] for name, pod in self.pools().items()}
        (free,) = set(self.nodes) - set(homes.values())
        with self.no_errors():
            for _ in range(20):
                self.agent("switchover")
                self.all_write()
            w.wait_well()
            self.agent("restart", w.primary())
            self.all_write()
            w.wait_well()
            self.set("postgresql.parameters.shared_buffers=96MB,pool.resources.requests.cpu=90m")
            w.kubectl("rollout", "status", "statefulset/pg", "--timeout=300s", timeout=310)
            self.all_write()
            self.lead_on(free)
            self.drain(free)
        self.processes_hang()
        for primary in (free, homes["pg-pool-0"]):
            self.lead_on(primary)
            self.node_dies(homes["pg-pool-0"], free)
        self.pod_is_evicted()

    def test_major_upgrade(self):
        w = self.install(Both(), f"{POOL},pool.placement=node", tls={"enabled": False})
        # As in test_upgrade_pods.py.
        w.kubectl("exec", w.primary(), "-c", "postgres", "--", "psql", "-U", "postgres", "app", "-c", "UPDATE pg_attribute SET attoptions = NULL WHERE attrelid >= 16384")
        with self.no_errors():
            self.drain(w.node_of(w.primary()))
            self.switch_tls_on()
            self.set("image.tag=18,upgrade.from=15")
            w.wait("PostgreSQL 18", lambda: self.sql("SHOW server_version_num")[0][0].startswith("18"), 400, 1)


if __name__ == "__main__":
    try:
        cluster.check_here()
        if not all(os.path.exists(os.path.join(layout.images_dir(), f"{name}.tar")) for name in Both.images):
            raise layout.CannotHere("images are missing: ./dev image agent pause postgres postgres-18")
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    procs.unwind_on_signals()
    unittest.main()
