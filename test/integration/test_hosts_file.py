#!/usr/bin/env python3
"""Names that only /etc/hosts knows, on a machine whose name server never answers. The test has a network and those files of its own."""
import ctypes
import os
import select
import socket
import subprocess
import sys
import tempfile

from base import BOUND, main
from coordinator_case import ClusterWithCoordinators, CoordinatorCase
from harness import Member
from pki import Authority, Secret

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
FILES = {"hosts": "127.0.0.1 localhost a.test b.test c.test\n", "resolv.conf": "nameserver 127.0.0.1\n", "nsswitch.conf": "hosts: files dns\n"}


class Named(Member):
    @property
    def peer(self):
        return f"{self.name}.test:{self.grpc_port}"

    def config(self):
        self.overrides.update({"listen/grpc": super().peer, "advertise/peer": self.peer})
        return super().config()

    def ctl(self, verb, *args, **options):
        tls = [f"--tls-{key}={path}" for key, path in self.overrides["tls"].items()]
        return super().ctl(verb, *args, *tls, "--tls-name=agent.demo.mainstay", **options)


class NamedCluster(ClusterWithCoordinators):
    MEMBER = Named

    def __init__(self, **options):
        super().__init__(**options)
        self.authority = Authority(os.path.join(self.scratch.path, "authority"), "authority")
        for m in self.members:
            m.overrides["tls"] = self.certify(m.name, "agent.demo.mainstay")
        for c in self.coordinators:
            c.more = {"directory": "", "agents": [f"demo/{m.peer}" for m in self.members], "tls": self.certify(c.name, "coordinator.mainstay")}

    def certify(self, name, dns):
        secret = Secret(os.path.join(self.scratch.path, f"tls-{name}"), self.own)
        secret.write(self.authority.issue(secret.folder, name, dns))
        return secret.config()


class HostsFile(CoordinatorCase):
    CLUSTER = NamedCluster

    @classmethod
    def setUpClass(cls):
        cls.dns = cls.enterClassContext(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        cls.dns.bind(("127.0.0.1", 53))

    def questions(self):
        found = []
        while select.select([self.dns], [], [], 0)[0]:
            found.append(self.dns.recv(512))
        return found

    def test_agents_coordinator_and_command_line_do_not_ask_dns(self):
        old = self.c.primary()
        old.ctl("status", "--check")
        self.c.ask("switchover", self.standby().name, "--yes")
        self.c.wait_primary(BOUND, other_than=old)
        self.assertEqual([question for question in self.questions() if b"\4test" in question], [])

    def test_other_names_go_to_dns_with_a_deadline(self):
        done = subprocess.run([os.path.join(self.c.bin, "mainstay"), "status", "--timeout", "1s", "--address", "other.example:7400"],
                              capture_output=True, timeout=15, check=False)
        self.assertEqual(done.returncode, 4)
        self.assertIn(b"\5other\7example", b"".join(self.questions()))


def leave_the_machine():
    if ctypes.CDLL(None).unshare(CLONE_NEWNS | CLONE_NEWNET):
        print("namespaces need root")
        sys.exit(3)
    for command in ("mount --make-rprivate /", "ip link set lo up"):
        subprocess.run(command.split(), timeout=60, check=True)
    for name, text in FILES.items():
        with tempfile.NamedTemporaryFile("w") as file:
            print(text, end="", file=file, flush=True)
            os.chmod(file.name, 0o644)
            subprocess.run(["mount", "--bind", file.name, f"/etc/{name}"], timeout=60, check=True)


if __name__ == "__main__":
    leave_the_machine()
    main()
