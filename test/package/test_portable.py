#!/usr/bin/env python3
"""The archive of the command line, in root file systems with Debian 11's glibc and with none, and in a network that has only loopback."""
import ctypes
import http.server
import os
import shutil
import socketserver
import sys
import threading

from packaged import NATIVE, ROOT, VERSION, FailoverCase, as_build, output, package, run, scratch, unpack
import debs
from base import main

CLONE_NEWNET = 0x40000000
NAMES = ("by-dns.test", "by-file.test")
TOP = OLD = None


class Dns(socketserver.BaseRequestHandler):
    """by-dns.test is 127.0.0.1, and there is no other name."""
    def handle(self):
        query, socket = self.request
        question = query[12:query.index(0, 12) + 5]
        self.server.questions.append(question)
        known = question.startswith(b"\6by-dns\4test\0")
        answers = [b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4\x7f\0\0\1"] if known and question.endswith(b"\0\1\0\1") else []
        socket.sendto(query[:2] + bytes([0x81, 0x80 if known else 0x83, 0, 1, 0, len(answers), 0, 0, 0, 0]) + question + b"".join(answers), self.client_address)


class Storage(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.hosts.add(self.headers["Host"].partition(":")[0])
        self.send_error(403)

    def log_message(self, *_):
        pass


def setUpModule():
    prepare(package("--arch", NATIVE, "--only", "cli"))


def prepare(out):
    global TOP, OLD
    TOP = unpack(out / f"mainstay-cli-{VERSION}-linux-{NATIVE}.tar.gz")
    OLD = scratch()
    for version, name in (("2", "libc6"), ("247", "libnss-myhostname")):
        if why := debs.unpack(OLD, version, [name], ["bullseye"]):
            print(f"no glibc of Debian 11: {why}")
            sys.exit(3)
    if ctypes.CDLL(None).unshare(CLONE_NEWNET):
        print("a network namespace and chroot need root")
        sys.exit(3)
    output("ip", "link", "set", "lo", "up")


class Portable(FailoverCase):
    OPTIONS = {"n": 3, "profile": "fast"}

    @classmethod
    def setUpClass(cls):
        cls.OPTIONS["build"] = as_build([TOP / "bin/mainstay"], [TOP / "bin/mainstay-shim"])
        cls.storage = http.server.HTTPServer(("127.0.0.1", 0), Storage)
        cls.dns = socketserver.UDPServer(("127.0.0.1", 53), Dns)
        cls.dns.questions = []
        for server in (cls.storage, cls.dns):
            threading.Thread(target=server.serve_forever, daemon=True).start()
            cls.addClassCleanup(server.server_close)
            cls.addClassCleanup(server.shutdown)

    def works_in(self, root):
        shutil.copytree(TOP, root / "usr/local", dirs_exist_ok=True)
        for name, text in (("etc/hosts", "127.0.0.1 by-file.test\n"), ("etc/resolv.conf", "nameserver 127.0.0.1\n"),
                           ("keys/AWS_ACCESS_KEY_ID", "test"), ("keys/AWS_SECRET_ACCESS_KEY", "test")):
            (root / name).parent.mkdir(exist_ok=True)
            (root / name).write_text(text)
            (root / name).chmod(0o600)

        def mainstay(*words):
            return run("chroot", root, "/usr/local/bin/mainstay", *words, env={"PATH": os.environ["PATH"]}, timeout=90)
        self.assertIn(VERSION, mainstay("--version").stdout)
        self.storage.hosts = set()
        for name in NAMES:  # gRPC looks names up with c-ares, the storages' client with glibc
            done = mainstay("status", "--address", f"{name}:{self.c['a'].grpc_port}")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("primary", done.stdout)
            url = f"s3://bucket/x?region=r&endpoint=http://{name}:{self.storage.server_port}"
            done = mainstay("backup", "list", "--credentials", "/keys", "--cluster", "demo", "--url", url)
            self.assertIn(name, self.storage.hosts, f"exit {done.returncode}: {done.stderr}")
        self.assertEqual(mainstay("status", "--timeout", "3s", "--address", "unknown.test:7400").returncode, 4)
        self.assertNotIn(b"by-file", b"".join(self.dns.questions), "without a name server that question would be waited for")

    def test_without_any_glibc(self):
        self.works_in(scratch())

    def test_beside_an_older_glibc_and_its_modules(self):
        (OLD / "etc/nsswitch.conf").write_text("hosts: myhostname files dns\npasswd: compat\n")
        shutil.copy(ROOT / "build/release/agent/mainstay", OLD)
        self.assertRegex(run("chroot", OLD, "/mainstay", "--version").stderr, r"GLIBC_2\.34' not found")
        self.works_in(OLD)

    def test_it_is_an_agent_as_well(self):
        self.fail_over()

    def test_what_comes_with_it(self):
        self.assertIn("which verb?", run(TOP / "bin/kubectl-mainstay").stderr)
        script = f". {TOP}/share/bash-completion/completions/mainstay; COMP_WORDS=({TOP}/bin/mainstay switch) COMP_CWORD=1; _mainstay; echo $COMPREPLY"
        self.assertEqual(output("bash", "-c", script), "switchover\n")
        self.assertTrue((TOP / "share/zsh/site-functions/_mainstay").read_text().startswith("#compdef mainstay"))
        output("protoc", "-I", TOP / "share/mainstay/proto", "-o", os.devnull, "mainstay/v1/agent.proto", "mainstay/v1/coordinator.proto")
        self.assertTrue("The OpenSSL Project" in (TOP / "share/doc/mainstay/THIRD_PARTY").read_text())


if __name__ == "__main__":
    main()
