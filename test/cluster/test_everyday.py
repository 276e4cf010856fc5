#!/usr/bin/env python3
"""Everyday changes in real pods, with NetworkPolicies enforced: users come and go without a restart, streams replicate, a release whose volumes were
deleted is installed again, and another namespace connects with a copy of a Secret. Status 3: this machine cannot run the bed, or the images are missing."""
import base64
import json
import os
import socket
import ssl
import sys
import unittest
import urllib.request
from typing import Any

import pika
import psycopg2

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "kube"))
import cluster
import layout
import procs
from bed import AS_TENANT, Bed

IMAGES = {"postgresql": "postgres", "redis": "redis", "rabbitmq": "rabbitmq-4.2"}
COMMON = ("mainstay.image.repository=docker.io/mainstay/agent,mainstay.image.tag=dev,mainstay.image.pullPolicy=Never,image.pullPolicy=Never,"
          "instances=2,resources.requests.cpu=10m,resources.requests.memory=64Mi,persistence.whenDeleted=Delete")
MEMBERS = ("db-0", "db-1")


def archives(*names: str) -> list[str]:
    return [os.path.join(layout.images_dir(), f"{name}.tar") for name in names]


class Everyday(unittest.TestCase):
    def begin(self, chart: str, *values: str) -> None:
        self.bed = self.enterContext(Bed.up(1, images=archives("agent", IMAGES[chart])))
        self.bed.enforce_policies()
        self.bed.admit_tenant("default")
        self.chart, self.values = chart, [COMMON]
        self.apply(*values)

    def apply(self, *values: str) -> None:
        self.values += values
        self.bed.helm("upgrade", "--install", "db", f"{layout.ROOT}/helm/{self.chart}", "--set", ",".join(self.values), *AS_TENANT, timeout=300)
        for pod in MEMBERS:
            self.bed.wait_pod(pod, timeout=300)
        # Or the kubelet takes up to 90 s to bring the ConfigMap.
        self.bed.kubectl("annotate", "pods", *MEMBERS, "--overwrite", f"test/sync={len(self.values)}")

    def give(self, secret: str, password: str) -> None:
        self.bed.apply([{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": secret}, "stringData": {"password": password}}])

    def mainstay(self, *words: str) -> str:
        return str(self.bed.kubectl("exec", "db-0", "-c", "mainstay", "--", "mainstay", *words, check=False, timeout=90))

    def http(self, path: str, body: bytes | None = None) -> str:
        url = f"http://{self.bed.pod('db-0')['status']['podIP']}:7401/{path}"
        request = urllib.request.Request(url, body, {"Authorization": f"Basic {base64.b64encode(b'admin:one').decode()}"})
        with self.bed.inside("n1"), urllib.request.urlopen(request, timeout=20) as answer:
            return f"{answer.status} {answer.read().decode()}"

    def reload(self) -> None:
        """Spares the minute until the agents read the Secrets by themselves."""
        for pod in MEMBERS:
            self.mainstay("reload", pod)

    def secret_problems(self) -> str:
        return " ".join(p["text"] for p in json.loads(self.mainstay("status", "-o", "json"))["problems"] if p["id"] == "member.secret-unreadable")

    def revision(self) -> Any:
        return self.bed.get("statefulset", "db")["metadata"]["generation"], [self.bed.pod(pod)["metadata"]["uid"] for pod in MEMBERS]

    def replace(self, pod: str) -> None:
        self.bed.kubectl("delete", "pod", pod, timeout=180)
        self.bed.wait_pod(pod, timeout=180)

    def sql(self, user: str, password: str, text: str = "SELECT 1") -> Any:
        def run() -> Any:
            host = self.bed.get("service", "db")["spec"]["clusterIP"]
            with self.bed.inside("n1"), psycopg2.connect(host=host, user=user, password=password, dbname="shop", connect_timeout=5) as connection:
                cursor = connection.cursor()
                cursor.execute(text)
                return cursor.fetchall()
        return self.bed.wait(f"{user} runs {text}", run, 180, 1)

    def test_postgresql(self) -> None:
        self.begin("postgresql", "image.tag=15,networkPolicy.strict=true")
        self.bed.wait("the placement", lambda: "db-0, db-1 share the node n1" in self.mainstay("status"), 60, 1)
        before = self.revision()
        self.give("shop", "one")
        self.give("blog", "one")
        self.bed.kubectl("create", "configmap", "queries", "--from-literal=queries.yaml=own: {query: SELECT 42 AS answer, metrics: [{answer: {usage: GAUGE, description: A}}]}")
        self.apply("postgresql.databases.shop.owner=shop,postgresql.users.shop.existingSecret=shop,postgresql.users.blog.existingSecret=blog",
                   "mainstay.metrics.existingQueries=queries,mainstay.http.user=admin,mainstay.http.existingSecret=shop")
        self.bed.wait("the query", lambda: "own_answer" in self.http("metrics"), 180, 1)
        self.bed.wait("the user of HTTP", lambda: self.http("reload", b""), 180, 1)
        self.sql("shop", "one", "CREATE TABLE IF NOT EXISTS t (); SELECT 1")
        self.sql("blog", "one")
        self.bed.kubectl("delete", "secret", "blog")
        self.give("shop", "two")
        self.reload()
        self.sql("shop", "two")
        self.bed.wait("the Secret is named", lambda: "Secret blog" in self.secret_problems(), 120, 1)
        self.assertEqual(self.revision(), before)
        self.replace("db-0")
        self.give("blog", "two")
        self.reload()
        self.sql("blog", "two")
        self.bed.wait("the problem ends", lambda: not self.secret_problems(), 120, 1)

        self.bed.helm("uninstall", "db", *AS_TENANT)
        self.apply()
        self.assertEqual(self.sql("shop", "two", "SELECT to_regclass('t')"), [(None,)])

        self.bed.kubectl("create", "quota", "team", "--hard=persistentvolumeclaims=2")
        self.apply("instances=3")
        self.bed.wait("the hint at the quota", lambda: "ResourceQuota" in self.mainstay("status"), 180, 1)

    def test_a_client_in_another_namespace_needs_only_a_copy_of_the_secret(self) -> None:
        user = "postgresql.users.shop"
        self.begin("postgresql", f"image.tag=15,networkPolicy.strict=true,postgresql.databases.shop.owner=shop,{user}.secretLabels.copy-to=shop",
                   f"{user}.secretKeys.readUri=postgresql://{{username}}:{{password}}@db-ro.default.svc:5432/{{dbname}}")
        (original,) = self.bed.get("secrets", selector="copy-to=shop")
        self.bed.kubectl("create", "namespace", "shop")
        self.bed.wait("its account", lambda: self.bed.get("serviceaccount", "default", "shop"))
        client = {"name": "client", "image": "postgres:15", "imagePullPolicy": "Never", "command": ["sleep", "900"], "volumeMounts": [{"name": "login", "mountPath": "/login"}]}
        self.bed.apply([{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "login"}, "data": original["data"]},
                        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "client"},
                         "spec": {"containers": [client], "volumes": [{"name": "login", "secret": {"secretName": "login"}}]}}], "shop")
        self.bed.wait_pod("client", "shop")

        def ask(key: str, more: str = "") -> str:
            script = (f'PATH=/usr/lib/postgresql/15/bin:$PATH; psql "$(cat /login/{key})?sslmode=verify-full&sslrootcert=/login/ca.crt&connect_timeout=5{more}" '
                      '-Atc "SELECT ssl, pg_is_in_recovery() FROM pg_stat_ssl WHERE pid = pg_backend_pid()" 2>&1; true')
            return str(self.bed.kubectl("-n", "shop", "exec", "client", "--", "sh", "-c", script)).strip()
        self.assertIn("timeout expired", ask("uri"))
        before = self.revision()
        self.apply(r"networkPolicy.clients[0].namespaceSelector.matchLabels.kubernetes\.io/metadata\.name=shop")
        for key, expected in (("uri", "t|f"), ("readUri", "t|t")):
            self.bed.wait(f"a login by {key}", lambda key=key, expected=expected: ask(key) == expected, 180, 1)
        self.assertIn("does not match host name", ask("uri", f"&host={self.bed.get('service', 'db')['spec']['clusterIP']}"))

        certificate = self.bed.get("secret", "db-server-tls")["data"]["tls.crt"]
        self.bed.kubectl("annotate", "secret", "db-server-ca", "mainstay.io/renew-at=0")
        self.apply(f"{user}.secretLabels.copy-to=null")
        renewed = self.bed.get("secret", "db-server-tls")["data"]["tls.crt"]
        self.assertNotEqual(renewed, certificate)
        for pod in MEMBERS:
            self.bed.wait(f"{pod} serves the renewed certificate", lambda pod=pod: self.served(pod) == ssl.PEM_cert_to_DER_cert(base64.b64decode(renewed).decode()), 180, 1)
        self.assertEqual((ask("uri"), ask("readUri")), ("t|f", "t|t"))
        self.assertEqual((self.bed.get("secrets", selector="copy-to"), self.revision()), ([], before))

    def served(self, pod: str) -> bytes | None:
        address = self.bed.pod(pod)["status"]["podIP"]
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        with self.bed.inside("n1"), socket.create_connection((address, 5432), 10) as plain:
            plain.sendall(bytes.fromhex("0000000804d2162f"))  # SSLRequest
            plain.recv(1)
            with context.wrap_socket(plain) as connection:
                return connection.getpeercert(True)

    def test_redis(self) -> None:
        self.begin("redis", "image.tag=7.0,redis.users.blog.existingSecret=missing")
        before = self.revision()

        def logs_in(password: str) -> bool:
            return all("PONG" in self.bed.kubectl("exec", pod, "--", "redis-cli", "--user", "shop", "--pass", password, "PING") for pod in MEMBERS)
        self.give("shop", "one")
        self.apply("redis.users.shop.existingSecret=shop")
        self.bed.wait("the new user", lambda: logs_in("one"), 180, 1)
        self.give("shop", "two")
        self.bed.wait("the new password, without a reload", lambda: logs_in("two"), 180, 3)
        self.assertEqual(self.revision(), before)

        self.bed.kubectl("run", "stranger", "--image=redis:7.0", "--image-pull-policy=Never", "--command", "--", "sleep", "600")
        self.bed.wait_pod("stranger")
        address = self.bed.pod("db-0")["status"]["podIP"]
        for port, expected in ((6379, "0"), (7400, "124")):
            script = f"timeout 10 bash -c 'exec 3<>/dev/tcp/{address}/{port}'; echo $?"
            self.assertEqual(self.bed.kubectl("exec", "stranger", "--", "sh", "-c", script).strip(), expected, port)

    def test_rabbitmq(self) -> None:
        topology = "rabbitmq.topology"
        self.begin("rabbitmq", "networkPolicy.strict=true,rabbitmq.defaultVhost=shop")
        before = self.revision()

        def ctl(*words: str) -> list[str]:
            return sorted(self.bed.kubectl("exec", "db-0", "--", "/opt/rabbitmq/sbin/rabbitmqctl", "-s", *words, timeout=120).split())
        self.give("login", "one")
        user, rights = f"{topology}.declared.users[0]", f"{topology}.declared.permissions[0]"
        self.apply(f"{topology}.secrets[0]=login,{user}.name=app,{user}.passwordFile=/etc/mainstay/users/login/password,{rights}.user=app,{rights}.vhost=shop",
                   f"{topology}.apply=true,{topology}.interval=10s,{topology}.declared.vhosts[0].name=shop,rabbitmq.definitions.vhosts[0].name=imported",
                   *(f"{rights}.permissions.{right}=.*" for right in ("configure", "write", "read")))

        def connect(password: str) -> pika.BlockingConnection:
            address = self.bed.pod("db-0")["status"]["podIP"]
            with self.bed.inside("n1"):
                return pika.BlockingConnection(pika.ConnectionParameters(address, 5672, "shop", pika.PlainCredentials("app", password)))
        with self.bed.wait("the new user", lambda: connect("one"), 180, 2) as connection:
            channel = connection.channel()
            channel.queue_declare("log", durable=True, arguments={"x-queue-type": "stream"})
            channel.basic_publish("", "log", "x")
            channel.basic_qos(prefetch_count=1)
            # A consumer sees only what both replicas have.
            self.assertEqual(next(channel.consume("log", arguments={"x-stream-offset": "first"}, inactivity_timeout=90))[2], b"x")
        self.give("login", "two")
        self.reload()
        self.bed.wait("the new password", lambda: connect("two"), 180, 2).close()
        self.assertEqual(self.revision(), before)
        self.bed.wait("the definitions", lambda: ctl("list_vhosts") == ["_mainstay", "imported", "shop"], 180, 2)


if __name__ == "__main__":
    try:
        cluster.check_here()
        cluster.check_archives(archives("agent", *IMAGES.values()))
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    procs.unwind_on_signals()
    unittest.main(warnings="ignore")
