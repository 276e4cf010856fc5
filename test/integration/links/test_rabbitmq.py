#!/usr/bin/env python3
"""TLS between RabbitMQ's brokers and for their clients, judged by captured packets and by handshakes (docs/ENCRYPTION.md).

With MAINSTAY_RELEASED_BUILD, the build folder of an earlier release, the installed cluster begins on those programs; otherwise with `tls.database: false`."""
import contextlib
import os
import socket
import ssl
import sys
import unittest

import pika

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import pki
import procs
from links.rabbit_links import BOUND, BrokersCase, StandIn, context
from links.wire import self_signed
from networks import inside, ip
from rabbit_load import Load
from rabbit_net import PEER
from rabbit_servers import wait

RELEASED = os.environ.get("MAINSTAY_RELEASED_BUILD")
SERVER = "server.shop.mainstay"
PORTS = {"management": (15672, 15671), "stream": (5552, 5551), "mqtt": (1883, 8883), "stomp": (61613, 61614), "web_mqtt": (15675, 15676),
         "web_stomp": (15674, 15673)}


class Members(BrokersCase):
    def greets(self, pod, files):
        """Whether the broker answers the first packet of Erlang's handshake."""
        hello = b"N" + (0xD07DF7FBD).to_bytes(8, "big") + bytes([0, 0, 0, 9, 0, 8]) + b"test@a.b"
        with inside(self.agents.switch.pid), socket.create_connection((pod.address, pod.node.dist_port), 20) as plain:
            with contextlib.suppress(ssl.SSLError, ConnectionError), context(ssl.PROTOCOL_TLS_CLIENT, files).wrap_socket(plain) as secured:
                secured.sendall(len(hello).to_bytes(4, "big") + hello)
                return secured.recv(100) != b""
        return False

    def test_a_new_cluster_is_encrypted_and_verified(self):
        a, b, c = self.make()
        captures = [self.capture(a), self.capture(b)]
        self.start()
        self.wait_links("TLS")
        a.broker_ctl("add_user", "marker-user", "marker-password")
        for kind in ("quorum", "stream"):
            self.publish(a, kind, f"marker-{kind}")
        self.assertEqual([self.greets(a, files) for files in (self.issue(), None, self.issue("other.example"), self_signed(PEER))], [True, False, False, False])

        links = "[C || {N, _} = C <- lists:sort(erlang:system_info(dist_ctrl)), lists:member(N, nodes())]."
        before, renewed = a.broker_ctl("eval", links), self.issue()
        a.secret.write(renewed)
        with inside(a.holder):
            wait("the renewed certificate", lambda: pki.served(a.node.dist_port) == renewed["tls.crt"], 60, 1)
        self.assertEqual(a.broker_ctl("eval", links), before)

        self.stop(c)
        with contextlib.closing(StandIn(c)) as stand_in:
            for files, why in ((None, "handshake"), (self_signed(PEER), "self-signed"), (self.issue("other.example"), "hostname mismatch")):
                stand_in.tls = files and context(ssl.PROTOCOL_TLS_SERVER, files)
                self.wait_problem(a, "rabbitmq.link-fails", why)
                self.assertIn("pang", a.broker_ctl("eval", f"net_adm:ping('{c.node.name}')."))
            self.assertEqual(stand_in.accepted, 0)
        c.start()
        self.wait_links("TLS")
        self.wait_problem(a, "rabbitmq.link-fails", there=False)

        self.agents.lose_disk(c)
        self.wait_links("TLS")
        for capture in captures:
            self.assertGreater(len(capture.packets), 500)
            self.assertFalse(capture.saw("marker-"))

    def switch(self, flag):
        """Kills the leader's agent when the switch is recorded, and all agents when the brokers may start and when one does."""
        starts = len(self.agents.logged("tls.start"))
        self.until_says("started", "broker", "tls", flag, "--yes")
        self.restart_agent(self.agents.leader() or self.pods[0])
        for step in (lambda: len(self.agents.logged("tls.start")) > starts, lambda: any(p.beam() for p in self.pods)):
            wait("the next step", step, BOUND)
            for pod in self.pods:
                self.restart_agent(pod)

    def test_an_installed_cluster_switches_and_switches_back(self):
        a, _, c = self.make()
        for pod in self.pods:
            if RELEASED:
                pod.programs = [os.path.join(RELEASED, "agent", name) for name in ("mainstay", "shim/mainstay-shim")]
            else:
                pod.overrides["tls"]["database"] = False
        self.start()
        load, capture = Load(self.agents.addresses(), where=self.agents.switch.pid), self.capture(a)
        self.addCleanup(load.close)
        for pod in self.pods:
            if pod is c and not RELEASED:
                self.until_says("c cannot use TLS", "broker", "tls", "--enable", "--yes")
            pod.programs = type(pod).programs
            pod.overrides["tls"].pop("database", None)
            if RELEASED or pod is c:
                self.stop(pod)
                pod.start()
            else:
                self.restart_agent(pod)
            self.agents.wait_healthy(BOUND)
        self.wait_links("plain text")
        self.until_says("Add --yes to confirm; nothing was done", "broker", "tls", "--enable")
        for flag, word in (("--enable", "TLS"), ("--disable", "plain text")):
            self.switch(flag)
            self.wait_links(word)
            for kind in ("quorum", "stream"):
                self.publish(a, kind, kind + flag)
            confirmed = load.account()["confirmed"]
            wait("messages are confirmed", lambda n=confirmed: load.account()["confirmed"] > n + 20, BOUND)
            for kind in ("quorum", "stream"):
                self.assertEqual(capture.saw(f"body of {kind}{flag}"), word != "TLS", kind)
        self.assertEqual(load.finish(allow_stalls=True)["lost_count"], 0)

    @unittest.skipUnless(os.path.exists("/proc/net/if_inet6"), "no IPv6")
    def test_ipv6(self):
        a, _ = self.make(2)
        self.use_hosts("127.0.0.1 localhost\n::1 localhost\nfd77::1 a.test\nfd77::2 b.test\n")
        for i, pod in enumerate(self.pods, 1):
            ip(pod.holder, "addr", "add", f"fd77::{i}/64", "dev", "eth0", "nodad")
            pod.node.name = f"rabbit@{pod.name}.test"
            pod.node.env = lambda env={**pod.node.env(), "RABBITMQ_CTL_ERL_ARGS": "-start_epmd false"}: env
            pod.overrides.update({"rabbitmq/ipv6": True, "rabbitmq/bind": "::", "rabbitmq/plugins": ["rabbitmq_management"]})
        self.agents.name_members(self.pods)
        capture = self.capture(a)
        self.start()
        kinds = ("quorum",) if a.status()["database"]["version"].startswith(("3.", "4.0.")) else ("quorum", "stream")
        for word in ("TLS", "plain text"):
            if word != "TLS":
                self.until_says("started", "broker", "tls", "--disable", "--yes")
            self.wait_links(word)
            for kind in kinds:
                self.publish(a, kind, kind + word)
            self.assertIn("rabbit@b.test", a.broker_ctl("eval", "nodes()."))
            self.assertEqual([capture.saw(f"body of {kind}{word}") for kind in kinds], [word != "TLS"] * len(kinds))
        with inside(a.holder):
            wait("the broker's metrics", lambda: a.metrics()["rabbitmq_up"].value() == 1, BOUND, 1)
            for port in (5671, 5672, 15671, 15672):
                socket.create_connection(("fd77::1", port), 20).close()


class Clients(BrokersCase):
    def setUp(self):
        """One broker with a certificate of its own, as in a pod."""
        (self.pod,) = self.make(1)
        self.secret = pki.Secret(os.path.join(self.pod.home, "server"), self.pod.own)
        self.pod.overrides["rabbitmq/tls_dir"] = self.secret.folder
        self.pod.secret.write(self.issue())
        self.enterContext(inside(self.pod.holder))

    def connect(self):
        options = pika.SSLOptions(ssl.create_default_context(cafile=self.agents.authority.cert), SERVER)
        return pika.BlockingConnection(pika.ConnectionParameters(self.pod.address, 5671, ssl_options=options, heartbeat=0))

    def listens(self, port):
        with socket.socket() as s:
            return s.connect_ex((self.pod.address, port)) == 0

    def test_offered_and_then_required(self):
        files = self.issue(SERVER)
        self.secret.write(files)
        self.pod.overrides["rabbitmq/plugins"] = [f"rabbitmq_{name}" for name in PORTS]
        for required in (False, True):
            self.pod.overrides["tls/required"] = required
            self.start()
            self.connect().close()
            for plain, tls in ((5672, 5671), *PORTS.values()):
                self.assertEqual(pki.served(tls), files["tls.crt"], tls)
                self.assertEqual(self.listens(plain), not required, plain)
            if required:
                self.until_says("tls.required is set", "broker", "tls", "--disable", "--yes")
            else:
                self.stop(self.pod)

    def test_bad_files_and_a_renewal(self):
        pod, old, new = self.pod, self.issue(SERVER, seconds=3600), self.issue(SERVER)
        self.secret.write(old)
        self.start()
        self.wait_problem(pod, "member.certificate-expiry")
        for files, why in (({**new, "tls.crt": new["tls.crt"][:300]}, "tls.crt is no certificate"), ({**new, "tls.key": old["tls.key"]}, "tls.key is not the key"),
                           ({**new, "ca.crt": new["ca.crt"][:300]}, "incomplete"), (self.issue(SERVER, kind="ed25519"), "Ed25519"),
                           (self.issue(SERVER, usage="serverAuth"), "clientAuth"), (self.issue("other.example"), "lacks the DNS name"),
                           (self.issue(SERVER, seconds=-60), "expired")):
            self.secret.write(files)
            self.wait_problem(pod, "rabbitmq.tls", why)
        self.stop(pod)
        self.start()
        ports = (5671, pod.node.dist_port)
        self.assertEqual({pki.served(port) for port in ports}, {old["tls.crt"]})
        with self.connect() as client:
            self.secret.write(new)
            wait("the new certificate", lambda: {pki.served(port) for port in ports} == {new["tls.crt"]}, 60, 1)
            client.channel().queue_declare("still-connected", durable=True)
        for problem in ("rabbitmq.tls", "member.certificate-expiry"):
            self.wait_problem(pod, problem, there=False)
        pod.wait_green()

    def test_a_certificate_only_for_clients_and_a_taken_port(self):
        self.secret.write(self.issue(SERVER, usage="serverAuth"))
        self.pod.overrides["rabbitmq/plugins"] = ["rabbitmq_stream"]
        with socket.create_server(("0.0.0.0", 5551)):
            self.start()
        self.connect().close()
        self.wait_problem(self.pod, "rabbitmq.links-plain", "clientAuth")
        self.wait_problem(self.pod, "rabbitmq.tls", "port 5551")
        self.secret.write(self.issue(SERVER))
        self.wait_problem(self.pod, "rabbitmq.links-plain", there=False)
        self.until_says("starting again", "broker", "tls", "--enable", "--yes")
        self.agents.wait_healthy(BOUND)
        self.assertEqual(pki.served(self.pod.node.dist_port), pki.served(5551))


if __name__ == "__main__":
    procs.unwind_on_signals()
    unittest.main(verbosity=2)
