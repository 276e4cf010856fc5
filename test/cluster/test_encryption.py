#!/usr/bin/env python3
"""TLS in real pods, with the charts' default values and versions. Status 3: this machine cannot run the bed, or the images are missing.

With MAINSTAY_RELEASED_COMMIT, the upgrade begins on the charts and programs of that release, which is built once; otherwise with tls.enabled=false."""
import base64
import contextlib
import os
import re
import socket
import ssl
import subprocess
import sys
import types
import unittest
import urllib.parse
from pathlib import Path
from unittest import mock

import pika
import psycopg2

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(TESTS, "kube"), os.path.join(TESTS, "integration")]
import cluster
import layout
import procs
import released_builds
from bed import AS_TENANT
from capture import Capture
from cases_backup import KEYS, _storage
from cases_change import _rolled, _runs, certificate
from engines import ENGINES
from world import NAMESPACE, World

MARKER, COPIES = "text-that-nobody-may-read", 200
RELEASED = os.environ.get("MAINSTAY_RELEASED_COMMIT")


def released_image():
    build = released_builds.build(RELEASED, "release")
    subprocess.run([sys.executable, released_builds.ROOT / "image/image.py", "agent", "--build", build, "--out", build, "--tag", "released"], check=True, timeout=300)
    return f"{build}/agent.tar"


class Story:
    """With a TestCase. A subclass has `engine`, and `write`, by which a client that has only its Secret writes the marker."""

    links_gain_tls = True

    def setUp(self):
        self.w = (self.engine.world or World).up(None, self.engine, print)
        self.addCleanup(self.w.close)
        self.w.enforce_policies(strict=False)
        self.w.values.update(podAntiAffinity="hard", minReadySeconds=0)

    def wait(self, what, condition):
        print(f"{procs.now():.0f} {what}", flush=True)
        try:
            return self.w.wait(what, condition, 300, 0.5)
        except AssertionError as late:
            self.w.keep_evidence("encryption", str(late))
            raise

    def secret(self, name):
        return {key: base64.b64decode(text).decode() for key, text in self.w.bed.get("secret", name, NAMESPACE)["data"].items()}

    def mainstay(self, pod, *words, check=True):
        return self.w.kubectl("exec", pod, "-c", "mainstay", "--", "mainstay", *words, timeout=300, check=check)

    def wait_links(self, kind="TLS"):
        self.wait(f"all links have {kind}", lambda: not self.w.unwell() and re.search(
            rf"(?m)^Links +{kind} to [^;\n]*$", self.mainstay(self.w.primary(), "status", check=False)))

    def connect(self, address, port):
        login = self.secret(self.engine.secret)
        with self.w.bed.inside("n1"), socket.create_connection((address, port), 10) as plain:
            if port == 5432:
                plain.sendall(bytes.fromhex("0000000804d2162f"))  # SSLRequest
                plain.recv(1)
            return ssl.create_default_context(cadata=login["ca.crt"]).wrap_socket(plain, server_hostname=login["host"])

    def serves(self, pem, pod, port):
        with self.connect(self.w.address(pod), port) as connection:
            return connection.getpeercert(True) == ssl.PEM_cert_to_DER_cert(pem)

    def roll(self):
        self.wait("all pods are replaced", lambda: _rolled(self.w) and not self.w.unwell())

    def check_capture(self, capture):
        w = self.w
        # The control is last, so the capture has also read all that came before it.
        w.kubectl("exec", f"{w.release}-0", "--", "bash", "-c", f"echo plain-control >/dev/tcp/{w.address(f'{w.release}-1')}/7401")
        self.wait("the capture sees plain text", lambda: capture.ports_with("plain-control"))
        self.assertEqual(capture.dropped(), 0)
        self.assertGreater(capture.size(), len(MARKER) * COPIES * 2)
        passwords = [line.rpartition(":")[2] for o in w.bed.get("secrets", namespace=NAMESPACE) for key, text in o["data"].items()
                     if key in ("password", "pgpass", ".erlang.cookie") for line in base64.b64decode(text).decode().splitlines()]
        self.assertEqual([ports for text in (MARKER, *passwords) for ports in capture.ports_with(text)], [])

    def check_renewal(self):
        w, before = self.w, _runs(self.w)
        agents, ca, servers = (f"{w.release}-{end}" for end in ("tls", "server-ca", "server-tls"))
        former = [self.secret(name)["tls.key"] for name in (agents, servers)]
        for step, due in enumerate(((agents, ca), (agents,), (agents,)), 1):
            w.kubectl("annotate", "secret", *due, "--overwrite", "mainstay.io/renew-at=0")
            w.kubectl("create", "job", f"renew-{step}", f"--from=cronjob/{w.release}-renew")
            w.kubectl("wait", f"job/renew-{step}", "--for=condition=Complete", "--timeout=200s", timeout=210)
            w.sync_files()
            self.wait("the agents have the files",
                      lambda step=step: all(w.kubectl("logs", pod, "-c", "mainstay").count("certificates were read again") >= step for pod in before))
        self.assertFalse({self.secret(name)["tls.key"] for name in (agents, servers)} & set(former))
        renewed = self.secret(servers)["tls.crt"]
        self.wait("every port serves the new one", lambda: all(self.serves(renewed, pod, port) for pod in before for port in self.ports))
        self.wait("the agents accept each other", lambda: "does not answer" not in self.mainstay(w.primary(), "status"))
        self.assertEqual(_runs(w), before)

    def other_certificate(self):
        return {}

    def test_defaults(self):
        w = self.w
        w.values["backup"] = {"url": _storage(w, types.SimpleNamespace(undo=self.addCleanup))[0], "existingSecret": KEYS}
        w.values["tls"] = {"renew": True}
        with contextlib.closing(Capture(w.bed)) as capture:
            w.install()
            self.wait("a client writes", self.write)
            self.disturb()
            self.wait("a client writes", self.write)
            self.wait_links()
            self.check_capture(capture)
        self.check_renewal()

        w.values["tls"] = {"required": True, **self.other_certificate()}
        w.helm("upgrade")
        self.roll()
        self.wait("a client writes", self.write)
        for host in (w.service, *map(w.address, w.pods())):
            with w.bed.inside("n1"), self.assertRaises(self.engine.errors):
                self.engine.session(w.target(host), 5.0)
        self.assertEqual(w.helm_test(), [])

    def test_upgrade_and_rollback(self):
        w = self.w
        if RELEASED:
            w.bed.load(released_image())
            # The charts before 0.3 need more than the role `admin`.
            w.kubectl("create", "rolebinding", "former", "--clusterrole=cluster-admin", "--user=tenant")
            chart = f"{released_builds.checkout(RELEASED)}/helm/{self.engine.name}"
            with mock.patch.object(type(self.engine), "chart", chart), mock.patch.dict(w.values["mainstay"]["image"], tag="released"):
                w.install()
        else:
            with mock.patch.dict(w.values, tls={"enabled": False}):
                w.install()
        self.assertEqual(w.prepare(), [])
        login = self.secret(self.engine.secret)
        with mock.patch.object(self.engine, "pools", ()):
            load = w.load().start()
        self.addCleanup(load.stop)
        w.bed.helm("-n", NAMESPACE, "upgrade", w.release, self.engine.chart, "--reuse-values", "--set", "mainstay.image.tag=dev" if RELEASED else "tls.enabled=true", *AS_TENANT)
        self.roll()
        self.wait_links("TLS" if self.links_gain_tls or "ca.crt" in login else "plain text")
        self.wait("a client writes", self.write)
        self.assertLessEqual(login.items(), self.secret(self.engine.secret).items())
        self.check_no_copy()
        w.bed.helm("-n", NAMESPACE, "rollback", w.release, "1", *AS_TENANT)
        self.roll()
        written = len(load.write_acks)
        self.wait("the clients go on", lambda: len(load.write_acks) > written)
        load.stop()
        w.attempted |= load.attempted
        self.assertEqual(w.judge(load), (0, {}, 0, []))
        self.check_no_copy()

    def check_no_copy(self):
        """Only a server that follows a primary copies all data."""


class WithPrimary(Story):
    def other_certificate(self):
        """Of another CA, so that old and new pods need both."""
        certificate(self.w, "own")
        return {"existingSecret": "own"}

    def disturb(self):
        w, former = self.w, self.w.primary()
        self.mainstay(former, "backup")
        replica = next(pod for pod in w.pods() if pod != former)
        copies = self.copies(replica)
        self.mainstay(former, "reinit", replica, "--yes")
        self.wait("a copy", lambda: self.copies(replica) != copies)
        self.wait_links()
        node = w.node_of(former)
        w.bed.silence(node)
        self.wait("a failover", lambda: w.primary() not in (None, former))
        w.bed.restore(node)

    def copies(self, pod):
        return sorted(line for line in self.w.kubectl("logs", pod, "--all-containers").splitlines() if self.copied in line)

    def check_no_copy(self):
        """Each pod is new, so its log begins with the volume that it found."""
        for pod in self.w.pods():
            self.assertEqual(self.copies(pod), [], pod)


class Postgresql(WithPrimary, unittest.TestCase):
    engine, version, ports, copied = ENGINES["postgresql"], "18", (5432, 7401), "database.clone"

    def write(self):
        login, ca = self.secret(self.engine.secret), Path(self.w.bed.layout.dir, "client-ca.crt")
        ca.write_text(login["ca.crt"], encoding="utf-8")
        with self.w.bed.inside("n1"):
            connection = psycopg2.connect(login["uri"], hostaddr=self.w.service, sslmode="verify-full", sslrootcert=ca, connect_timeout=5)
        with contextlib.closing(connection), connection:
            connection.cursor().execute("CREATE TABLE IF NOT EXISTS marked (t text); INSERT INTO marked SELECT %s FROM generate_series(1, %s)", (MARKER, COPIES))
        return True


class Redis(WithPrimary, unittest.TestCase):
    engine, version, ports, copied = ENGINES["redis"], "8.8", (6380, 26379, 7401), "sync: Loading DB in memory"

    def test_upgrade_and_rollback(self):
        """With the chart's default persistence. An AOF has no replication ID, so any restart from it is a full resync."""
        with mock.patch.dict(self.w.values["redis"]["parameters"], appendonly="no"):
            super().test_upgrade_and_rollback()

    def write(self):
        uri = urllib.parse.urlsplit(self.secret(self.engine.secret)["tlsUri"])
        with self.connect(self.w.service, uri.port) as connection, connection.makefile() as answers:
            connection.sendall(f"AUTH {uri.username} {uri.password}\r\nSET {MARKER} {MARKER * COPIES}\r\nWAIT 2 5000\r\n".encode())
            return [answers.readline().strip() for _ in range(3)] == ["+OK", "+OK", ":2"]


class Rabbitmq(Story, unittest.TestCase):
    engine, version, ports = ENGINES["rabbitmq"], "4.2", (5671, 7401)
    links_gain_tls = False  # Only `mainstay broker tls` switches them.

    def write(self):
        login = self.secret(self.engine.secret)
        parameters = pika.ConnectionParameters(self.w.service, 5671, credentials=pika.PlainCredentials(login["username"], login["password"]),
                                               ssl_options=pika.SSLOptions(ssl.create_default_context(cadata=login["ca.crt"]), login["host"]))
        with self.w.bed.inside("n1"), pika.BlockingConnection(parameters) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            for kind in ("quorum", "stream"):
                channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind})
                channel.basic_publish("", kind, MARKER * COPIES, mandatory=True)
        return True

    def disturb(self):
        """A broker misses messages, and catches up."""
        self.w.kubectl("delete", "pod", self.w.primary(), timeout=300)


if __name__ == "__main__":
    try:
        cluster.check_here()
        for story in (Postgresql, Redis, Rabbitmq):
            story.engine.of_version(story.version)
            cluster.check_archives([os.path.join(layout.images_dir(), f"{name}.tar") for name in story.engine.images])
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    procs.unwind_on_signals()
    unittest.main(warnings="ignore")
