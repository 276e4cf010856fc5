#!/usr/bin/env python3
"""The test bed does what a Kubernetes does, and leaves nothing: pods, native sidecars, volumes, Services, names, dying nodes.

A bed of its own ('tbed') beside one that a person may have up, of $MAINSTAY_BED_NODES nodes (3). Status 3: this machine cannot, and why.
"""
import os
import socket
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import bed as bed_
import cluster
import layout
import node as node_
import procs
import shell

PREFIX = "tbed"
NODES = int(os.environ.get("MAINSTAY_BED_NODES", "3"))
PASSWORD = "not a secret"
RESTRICTED = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}, "readOnlyRootFilesystem": True}


def sidecar_pod():
    """Main container and native sidecar of the agent's image; the shim is the one program in it that waits without a configuration."""
    image = {"image": "mainstay/agent:dev", "imagePullPolicy": "Never", "securityContext": RESTRICTED}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "sidecar"}, "spec": {
        "restartPolicy": "Never", "terminationGracePeriodSeconds": 2, "volumes": [{"name": "run", "emptyDir": {"medium": "Memory"}}],
        "securityContext": {"runAsNonRoot": True, "runAsUser": 999, "runAsGroup": 999, "fsGroup": 999,
                            "seccompProfile": {"type": "RuntimeDefault"}},
        "initContainers": [{**image, "name": "shim", "restartPolicy": "Always",
                            "command": ["mainstay-shim", "--socket=/run/mainstay/s/shim.sock", "--bin-dir=/bin", "--data-dir=/run/mainstay/d/x"],
                            "volumeMounts": [{"name": "run", "mountPath": "/run/mainstay"}],
                            "startupProbe": {"exec": {"command": ["mainstay", "version"]}, "periodSeconds": 1}}],
        "containers": [{**image, "name": "main", "command": ["mainstay", "version"]}]}}


def database():
    """One PostgreSQL of the stand-in image on a volume, with a Service."""
    labels = {"app": "db"}
    container = {
        "name": "postgres", "image": "docker.io/library/postgres:15", "imagePullPolicy": "Never", "securityContext": RESTRICTED,
        "env": [{"name": "POSTGRES_PASSWORD", "value": PASSWORD}, {"name": "PGDATA", "value": "/var/lib/postgresql/data/pgdata"}],
        "readinessProbe": {"exec": {"command": ["pg_isready", "-h", "127.0.0.1"]}, "periodSeconds": 1},
        "volumeMounts": [{"name": "data", "mountPath": "/var/lib/postgresql/data"}, {"name": "run", "mountPath": "/var/run/postgresql"},
                         {"name": "tmp", "mountPath": "/tmp"}]}
    pod = {"containers": [container], "terminationGracePeriodSeconds": 10, "volumes": [{"name": n, "emptyDir": {}} for n in ("run", "tmp")],
           "securityContext": {"runAsNonRoot": True, "runAsUser": 999, "runAsGroup": 999, "fsGroup": 999,
                               "seccompProfile": {"type": "RuntimeDefault"}}}
    return [
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "db"}, "spec": {"selector": labels, "ports": [{"port": 5432}]}},
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "db-all"},
         "spec": {"clusterIP": "None", "selector": labels, "ports": [{"port": 5432}]}},
        {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}, "spec": {
            "serviceName": "db-all", "replicas": 1, "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": {
                "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "30Gi"}}}}]}}]


def snapshot():
    """What a bed could leave on this machine."""
    with open("/proc/mounts", encoding="utf-8") as f:
        mounts = {line.split()[1] for line in f}
    namespaces = set(os.listdir("/run/netns")) if os.path.isdir("/run/netns") else set()
    groups = {os.path.join(b, d) for b in node_.cgroups.hierarchies() for d in os.listdir(b) if os.path.isdir(os.path.join(b, d))}
    interfaces = set(os.listdir("/sys/class/net"))
    return {"mounts": mounts, "namespaces": namespaces, "cgroups": groups, "interfaces": interfaces, "run": set(os.listdir("/run"))}


class TestBed(unittest.TestCase):
    """In the order of the names: the bed is made once."""

    @classmethod
    def setUpClass(cls):
        cls.before = snapshot()
        begun = procs.now()
        images = [os.path.join(layout.images_dir(), f"{n}.tar") for n in ("agent", "postgres")]
        cls.bed = bed_.Bed.up(NODES, PREFIX, images, say=lambda text: print("   ", text, file=sys.stderr))
        cls.seconds = procs.now() - begun

    @classmethod
    def tearDownClass(cls):
        cls.bed.close()

    def query(self, sql, where, address):
        import psycopg2  # of Debian; only the tests that have a database need it
        with self.bed.inside(where):
            connection = psycopg2.connect(host=address, user="postgres", password=PASSWORD, connect_timeout=3)
        connection.autocommit = True
        try:
            with connection.cursor() as cursor:
                cursor.execute(sql)
                return cursor.fetchall() if cursor.description else None
        finally:
            connection.close()

    def service(self):
        return self.bed.get("service", "db")["spec"]["clusterIP"]

    def test_1_up(self):
        self.assertLess(self.seconds, 60)  # 30 s is the aim on an idle machine
        self.assertEqual(len(self.bed.cluster.ready_nodes()), NODES)
        with self.assertRaises(cluster.AlreadyUp):
            cluster.Cluster(PREFIX).up()
        for node in self.bed.layout.nodes:  # each kubelet its own, or one that starts beside another ends
            self.assertTrue(os.path.exists(os.path.join(node.dir, "device-plugins", "kubelet.sock")), node.name)

    def test_2_native_sidecar_of_the_agents_image(self):
        self.bed.wait("default service account", lambda: self.bed.get("serviceaccount", "default"), 20)
        self.bed.apply([sidecar_pod()])
        done = self.bed.wait("pod sidecar done", lambda: (lambda p: p if p["status"]["phase"] == "Succeeded" else None)(self.bed.pod("sidecar")))
        self.assertRegex(self.bed.kubectl("logs", "sidecar", "-c", "main"), r"^mainstay \d+\.\d+")
        sidecar = done["status"]["initContainerStatuses"][0]
        main = done["status"]["containerStatuses"][0]["state"]["terminated"]
        self.assertEqual(main["exitCode"], 0)
        self.assertLessEqual(sidecar["state"]["terminated"]["startedAt"], main["startedAt"])

    def test_3_database_on_a_volume(self):
        self.bed.apply(database())
        self.bed.wait_pod("db-0", timeout=90)
        for node in self.bed.layout.nodes:  # the Service works on every node
            self.bed.wait(f"Service on {node.name}", lambda n=node: self.query("select 1", n.name, self.service()), 10)
        self.query("create table t as select 42 as x", "n1", self.service())
        self.assertTrue(os.path.exists(os.path.join(self.bed.volume_path("data-db-0"), "pgdata", "PG_VERSION")))
        # The server's limit: that of a command in `kubectl exec` is subject to a race in runc (its issue 4195).
        self.assertRegex(self.bed.kubectl("exec", "db-0", "--", "cat", "/proc/1/limits"), r"Max open files +1024 ")

    def test_4_names(self):
        told = self.bed.kubectl("exec", "db-0", "--", "getent", "hosts", "db", "db-0.db-all.default.svc.cluster.local")
        self.assertIn(self.service(), told)
        self.assertIn(self.bed.pod("db-0")["status"]["podIP"], told)
        with self.assertRaisesRegex(shell.Failed, "status 2"):  # getent: no such name
            self.bed.kubectl("exec", "db-0", "--", "getent", "hosts", "nobody.example.org")

    def test_4b_entry_point_as_the_official_image_has_it(self):
        """Started as root, with another user, a password file, shell words for initdb and scripts."""
        scripts = {"1.sql": "create table from_sql as select 1 as x;", "2.sh": "psql -U \"$POSTGRES_USER\" -d \"$POSTGRES_DB\" -c 'create table from_sh()'"}
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "official"}, "spec": {
            "terminationGracePeriodSeconds": 5, "volumes": [
                {"name": "scripts", "configMap": {"name": "scripts"}}, {"name": "password", "secret": {"secretName": "password"}}],
            "containers": [{
                "name": "postgres", "image": "postgres:15", "imagePullPolicy": "IfNotPresent",
                "readinessProbe": {"exec": {"command": ["pg_isready", "-h", "127.0.0.1"]}, "periodSeconds": 1},
                "volumeMounts": [{"name": "scripts", "mountPath": "/docker-entrypoint-initdb.d"}, {"name": "password", "mountPath": "/secret"}],
                "env": [{"name": n, "value": v} for n, v in {
                    "POSTGRES_USER": "app", "POSTGRES_DB": "shop", "POSTGRES_PASSWORD_FILE": "/secret/password",
                    "POSTGRES_INITDB_ARGS": "--data-checksums --locale='en_US.utf8'"}.items()]}]}}
        self.bed.apply([
            {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "scripts"}, "data": scripts},
            {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "password"}, "stringData": {"password": PASSWORD}}, pod])
        self.bed.wait_pod("official")
        psql = ["exec", "official", "--", "env", f"PGPASSWORD={PASSWORD}", "psql", "-h", self.bed.pod("official")["status"]["podIP"], "-U", "app",
                "-d", "shop", "-Atc"]
        self.assertEqual(self.bed.kubectl(*psql, "select x from from_sql").strip(), "1")
        self.assertEqual(self.bed.kubectl(*psql, "select count(*) from from_sh").strip(), "0")
        self.assertEqual(self.bed.kubectl(*psql, "show data_checksums; show lc_collate; select current_setting('listen_addresses')").split(),
                         ["on", "en_US.utf8", "*"])
        self.assertIn("999", self.bed.kubectl("exec", "official", "--", "stat", "-c", "%u", "/proc/1", "/var/lib/postgresql/data/base"))

    def test_5_a_killed_container_comes_back_with_its_data(self):
        before = self.bed.find_in("db-0", "postgres", "main")
        self.assertTrue(self.bed.find_in("db-0", "postgres", "checkpointer"))
        self.assertEqual(self.bed.kill_in("db-0", "postgres", "main"), before)
        self.bed.wait("another process", lambda: self.bed.find_in("db-0", "postgres", "main") not in ([], before))
        self.bed.wait_pod("db-0")
        self.assertEqual(self.bed.wait("the data", lambda: self.query("select x from t", "n1", self.service()), 20), [(42,)])

    def test_6_api_server_outage(self):
        address = self.service()
        self.bed.api_stop()
        self.assertFalse(self.bed.api.ready())
        self.assertEqual(self.query("select x from t", "n1", address), [(42,)])  # what runs goes on
        self.bed.api_start()
        self.bed.api_pause()
        self.assertFalse(self.bed.api.ready())
        self.bed.api_resume()
        self.assertTrue(self.bed.api.wait_ready(10))
        self.assertEqual(set(self.bed.watched), {"nodes", "pods", "services", "endpointslices"})
        self.bed.wait("kubelets and proxies watch again", self.bed.settled, 180, 0.5)

    def reachable(self, where, node):
        """The kubelet's port of a node, from another's namespace."""
        try:
            with self.bed.inside(where):
                connection = socket.create_connection((self.bed.node(node).address, 10250), timeout=1.5)
            connection.close()
            return True
        except OSError:
            return False

    @unittest.skipIf(NODES < 3, "needs three nodes")
    def test_6b_cuts_between_nodes(self):
        self.assertTrue(self.reachable("n1", "n2"))
        self.bed.block("n1", "n2")
        self.assertEqual([self.reachable(*p) for p in (("n1", "n2"), ("n2", "n1"), ("n1", "n3"), ("n3", "n2"))], [False, False, True, True])
        self.bed.unblock("n1")
        self.bed.block("n1", "n2", outgoing=False)  # answers do not come in either, so nothing can be opened
        self.assertEqual([self.reachable("n1", "n2"), self.reachable("n1", "n3")], [False, True])
        self.bed.restore("n1")
        self.bed.silence("n1")
        self.assertFalse(self.reachable("n2", "n1"))
        self.bed.restore("n1")
        self.bed.wait("n1 again", lambda: self.reachable("n2", "n1"), 10)
        self.bed.stop_kubelet("n1")
        self.assertFalse(self.reachable("n2", "n1"))
        self.bed.start_kubelet("n1")
        self.bed.wait("n1's kubelet", lambda: self.reachable("n2", "n1"), 20)

    def test_7_node_without_its_cable(self):
        home = self.bed.pod("db-0")["spec"]["nodeName"]
        if NODES > 1:
            other = next(n.name for n in self.bed.layout.nodes if n.name != home)
            self.bed.cut(home)
            begun = procs.now()
            self.bed.wait_node(home, ready=False, timeout=60)
            print(f"    {home} NotReady {procs.now() - begun:.1f} s after its cable was cut", file=sys.stderr)
            self.bed.wait("no ready endpoint", lambda: not any(
                e["conditions"].get("ready") for s in self.bed.get("endpointslice", selector="kubernetes.io/service-name=db")
                for e in s["endpoints"] or []), 20)
            with self.assertRaises(Exception):
                self.query("select 1", other, self.service())
            self.bed.restore(home)
            self.bed.wait_node(home, timeout=60)
            self.bed.wait_pod("db-0")
            self.assertEqual(self.bed.wait("the data", lambda: self.query("select x from t", other, self.service()), 20), [(42,)])

    def test_8_power_cut_of_a_node(self):
        home = self.bed.pod("db-0")["spec"]["nodeName"]
        first = self.bed.pod("db-0")["status"]["containerStatuses"][0]["containerID"]
        self.bed.reboot(home)
        self.bed.wait("a new container", lambda: self.bed.pod("db-0")["status"]["containerStatuses"][0]["containerID"] != first, 90)
        self.bed.wait_pod("db-0", timeout=90)
        self.assertEqual(self.bed.wait("the data", lambda: self.query("select x from t", home, self.service()), 30), [(42,)])

    def test_8b_volumes_are_given_back(self):
        self.bed.kubectl("scale", "statefulset", "db", "--replicas=0")
        self.bed.wait("no pod", lambda: self.bed.pod("db-0") is None)
        path = self.bed.volume_path("data-db-0")
        self.assertTrue(os.listdir(path))
        self.bed.kubectl("delete", "pvc", "data-db-0", "--timeout=20s")
        volumes = lambda phase: [v for v in self.bed.get("pv") if v["status"]["phase"] == phase]
        self.bed.wait("a released volume", lambda: volumes("Released"), 20)
        self.bed.recycle_volumes()
        self.bed.wait("all volumes free", lambda: len(volumes("Available")) == 4 * NODES + 1, 20)  # and the shared one
        self.assertEqual(os.listdir(path), [])
        self.bed.kubectl("scale", "statefulset", "db", "--replicas=1")
        self.bed.wait_pod("db-0")

    def test_8c_a_volume_fills_up_and_grows(self):
        self.bed.apply([
            {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "small"},
             "spec": {"storageClassName": "expanding", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "4Mi"}}}},
            {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "small"}, "spec": {
                "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "small"}}],
                "containers": [{"name": "main", "image": "docker.io/mainstay/pause:1", "imagePullPolicy": "Never",
                                "volumeMounts": [{"name": "data", "mountPath": "/data"}]}]}}])
        self.bed.wait_pod("small")

        def write():
            with open(f"/proc/{self.bed.find_in('small', 'main')[0]}/root/data/file", "wb") as f:
                f.write(bytes(6 << 20))
        self.assertRaisesRegex(OSError, "No space left", write)
        self.bed.kubectl("patch", "pvc", "small", "-p", '{"spec": {"resources": {"requests": {"storage": "8Mi"}}}}')
        self.bed.wait("it has grown", lambda: self.bed.get("pvc", "small")["status"]["capacity"]["storage"] == "8Mi", 30)
        write()
        self.bed.kubectl("delete", "pod/small", "pvc/small")
        self.bed.wait("its volume is gone", lambda: all(v["spec"]["storageClassName"] != "expanding" for v in self.bed.get("pv")), 30)

    def left_by_a_killed_owner(self):
        """A test that is killed leaves no bed."""
        program = f"import sys; sys.path.insert(0, {layout.HERE!r})\nimport bed\nbed.Bed.up(1, {PREFIX!r})\nprint('up', flush=True)\ninput()"
        owner = subprocess.Popen([sys.executable, "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.assertEqual(owner.stdout.readline(), "up\n")
        owner.kill()
        owner.communicate(timeout=10)
        try:
            self.bed.wait("the janitor", lambda: not self.bed.cluster.leftovers(), 30)
        except shell.Failed:
            pass
        return self.bed.cluster.leftovers()

    def test_9_down_leaves_nothing(self):
        begun = procs.now()
        self.bed.close()
        print(f"    down in {procs.now() - begun:.1f} s", file=sys.stderr)
        self.assertEqual(self.bed.cluster.leftovers(), [])
        after = snapshot()
        self.assertEqual(self.left_by_a_killed_owner(), [])
        for kind, names in after.items():
            extra = {n for n in names - self.before[kind] if PREFIX in n or kind == "interfaces"}
            self.assertEqual(extra, set(), kind)


def main():
    try:
        cluster.check_here()
    except layout.CannotHere as reason:
        print(f"skipped: {reason}", file=sys.stderr)
        return layout.EXIT_CANNOT
    made = subprocess.run([sys.executable, os.path.join(layout.ROOT, "image", "image.py"), "agent", "pause", "postgres", "--build",
                           os.environ.get("MAINSTAY_BUILD", os.path.join(layout.ROOT, "build", "release"))], timeout=600, check=False)
    if made.returncode:
        return layout.EXIT_CANNOT if made.returncode == layout.EXIT_CANNOT else 1
    procs.unwind_on_signals()
    result = unittest.main(argv=[sys.argv[0], "-v", *sys.argv[1:]], exit=False, failfast=True).result
    return 0 if result.wasSuccessful() else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except shell.Failed as failure:
        sys.exit(f"test_bed: {failure}")
