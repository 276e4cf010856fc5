"""PostgreSQL clusters whose members reach each other only through taps."""
import json
import os
import socket
import subprocess
import unittest

import pki
from base import BOUND, KEEP, save_logs
from harness import APP, Cluster, Failure, Member
from links.wire import Tap, ending_tls, self_signed

NAME = "agent.demo.mainstay"
SSL_REQUEST = bytes.fromhex("0000000804d2162f")
MARKER, VERIFIER = b"a-marker-on-the-wire", b"SCRAM-SHA-256$"


class TappedMember(Member):
    def __init__(self, cluster, name):
        super().__init__(cluster, name)
        self.tap = Tap(cluster.ports.take(), self.pg_port)
        self.secret = pki.Secret(os.path.join(self.home, "tls"), cluster.own)
        self.overrides = {"advertise/database": f"127.0.0.1:{self.tap.port}", "listen/admin": f"unix:{self.run_dir}/agent.sock"}

    def dsn(self, user=APP):
        return super().dsn(user) + f" sslmode={self.cluster.sslmode}"

    def ctl(self, verb, *args, timeout=60, check=True):
        out = subprocess.run([os.path.join(self.cluster.bin, "mainstay"), verb, *args], capture_output=True, text=True, timeout=timeout, check=False,
                             stdin=subprocess.DEVNULL, env={**self.cluster.environment(), "MAINSTAY_CONFIG": self.config_file})
        if check and out.returncode:
            raise Failure(f"mainstay {verb}: {out.stderr}{out.stdout}")
        return out

    def reload(self, **overrides):
        self.overrides.update(overrides)
        self.write_config()
        self.ctl("reload", self.name, "--yes")

    def serve_own(self, files):
        """As in a pod, whose server has a certificate of its own. Returns its Secret."""
        secret = pki.Secret(os.path.join(self.home, "server-tls"), self.cluster.own)
        secret.write(files)
        own = {"ssl": "on", "ssl_cert_file": secret.path("tls.crt"), "ssl_key_file": secret.path("tls.key")}
        self.overrides.update({"tls/database": False, **{f"postgresql/parameters/{name}": value for name, value in own.items()}})
        return secret

    def problem(self, wanted):
        return " ".join(p["text"] for p in (self.status() or {}).get("problems", []) if p["id"] == wanted)

    def is_bound(self):
        return "channel_binding=require" in self.superuser("SELECT conninfo FROM pg_stat_wal_receiver WHERE status = 'streaming'")

    def served(self):
        return pki.served(self.pg_port, SSL_REQUEST)


class TappedCluster(Cluster):
    MEMBER = TappedMember
    sslmode = "disable"  # of the tests' own clients
    variables = {}

    def environment(self):
        return {**super().environment(), **self.variables}

    def certify(self, files):
        for m in self.members:
            m.secret.write(files)
            m.overrides.update({f"tls/{key}": path for key, path in m.secret.config().items()})

    def saw(self, text):
        return any(m.tap.saw(text) for m in self.members)

    def others(self, member):
        return [m for m in self.members if m is not member]

    def reporting(self):
        return {m["name"] for m in self.record()["members"] if m.get("db_tls_port")}

    def close(self):
        super().close()
        for m in self.members:
            m.tap.close()


def asks_for_tls(client):
    return client.recv(8, socket.MSG_PEEK | socket.MSG_WAITALL) == SSL_REQUEST


def denying_tls(client, server):
    if asks_for_tls(client):
        client.recv(8)
        client.sendall(b"N")
    return client, server


def with_foreign_certificate():
    end_tls = ending_tls(self_signed(NAME))

    def meddle(client, server):
        if not asks_for_tls(client):
            return client, server
        server.sendall(client.recv(8))
        client.sendall(server.recv(1))
        return end_tls(client, server)
    return meddle


class LinksCase(unittest.TestCase):
    def make(self, n=3, kind="ecdsa", **options):
        self.c = TappedCluster(n, **options)
        self.addCleanup(self.c.close)
        if KEEP:
            self.addCleanup(save_logs, self.c, os.path.join(KEEP, self.id()))
        if kind:
            self.files = self_signed(NAME, kind)
            self.c.certify(self.files)
        return self.c

    def start(self):
        self.c.start().prepare()
        return self.settled()

    def settled(self):
        """The primary, once any standby may take over."""
        c = self.c
        primary = c.wait_ready(BOUND)
        names = {m.name for m in c.others(primary)}
        c.wait("all standbys vote", lambda: c.durability == "async" or names <= set(c.record().get("voters", [])), BOUND)
        return primary

    def links_are(self, link):
        c, primary = self.c, self.settled()

        def shown():
            members = json.loads(primary.ctl("status", "-o", "json", check=False).stdout)["members"]
            return {m.get("link") for m in members if m["name"] != primary.name} == {link}
        c.wait(f"the streams are {link}", lambda: all(m.is_bound() == (link == "tls") for m in c.others(primary)), BOUND, 0.5)
        c.wait(f"status shows {link}", shown, BOUND, 0.5)

    def is_green(self):
        self.c.wait("--check=all passes", lambda: self.c["a"].ctl("status", "--check=all", check=False).returncode == 0, BOUND, 0.5)

    def has_problem(self, member, wanted, words=""):
        self.c.wait(f"{wanted} with '{words}'", lambda: (text := member.problem(wanted)) and words in text, BOUND, 0.3)

    def start_load(self):
        load = self.c.load(pause=0.03, probe_pause=0.3).start()
        self.addCleanup(load.stop)
        self.c.wait_writes(load, 5)
        return load

    def finish(self, load):
        self.c.wait_writes(load, 5)
        load.stop()
        self.assertEqual(self.c.check(load), 0)

    def mark(self, primary):
        primary.superuser(f"CREATE TABLE IF NOT EXISTS marks (t text); INSERT INTO marks VALUES ('{MARKER.decode()}')")

    def fail_over(self):
        old = self.settled()
        old.kill_all()
        self.c.wait_primary(BOUND, other_than=old)
        old.start()
        return self.settled()
