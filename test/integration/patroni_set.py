"""PostgreSQL under Patroni on this machine: three members and one etcd, with the questions and faults of a Mainstay cluster
(test/integration/harness), so that the same writers and the same judge serve both.

Set up as Patroni's documentation recommends where nothing may be lost: synchronous_mode, pg_rewind, slots, data checksums, the DCS by etcd's
version 3 interface. Its watchdog is left out: it would restart the whole machine, on which all members are. etcd has its data in
memory, so that no fsync of it delays Patroni. The servers have the parameters that Mainstay's have.
"""
import json
import os
import signal
import subprocess
import sys
import urllib.error
import urllib.request

import procs
from harness import APP, PG_BIN, Cluster, Member, PortBook

DEBIAN = ("/usr/bin/patroni",)
PASSWORDS = {"superuser": ("postgres", "super"), "replication": ("replicator", "copy"), "rewind": ("rewinder", "wind")}


def newest(folder: str) -> "tuple[str, str] | None":
    """The newest Patroni of PyPI in that folder, and its version; None when it cannot be had."""
    if not os.path.isdir(os.path.join(folder, "patroni")):
        out = subprocess.run(["/usr/bin/python3", "-m", "pip", "install", "-q", "--no-cache-dir", "--target", folder, "patroni[etcd3]"],
                             capture_output=True, text=True, timeout=600, check=False)
        if out.returncode:
            print(f"the newest Patroni does not install: {out.stderr.strip()[-300:]}", file=sys.stderr)
            return None
    subprocess.run(["chmod", "-R", "a+rX", folder], check=True)
    return folder, version({"PYTHONPATH": folder})


def version(env: "dict[str, str] | None" = None) -> str:
    out = subprocess.run(["/usr/bin/python3", "-m", "patroni", "--version"], capture_output=True, text=True,
                         env={**os.environ, **(env or {})}, check=True)
    return out.stdout.split()[-1]


class PatroniMember:
    sql, superuser, accepts_writes = Member.sql, Member.superuser, Member.accepts_writes

    def __init__(self, cluster: "PatroniSet", name: str) -> None:
        self.cluster, self.name = cluster, name
        self.home = os.path.join(cluster.scratch.path, name)
        self.run_dir = os.path.join(self.home, "run")
        self.data_dir = os.path.join(self.home, "data")
        for path in (self.home, self.run_dir):
            os.mkdir(path, 0o700)
            cluster.own(path)
        self.pg_port, self.http_port = cluster.ports.take(), cluster.ports.take()
        self.agent: "procs.Proc | None" = None

    dsn = Member.dsn

    def config(self) -> dict:
        c = self.cluster
        return {
            "scope": c.name, "name": self.name,
            "restapi": {"listen": f"127.0.0.1:{self.http_port}", "connect_address": f"127.0.0.1:{self.http_port}"},
            "etcd3": {"host": f"127.0.0.1:{c.etcd_port}"},
            "bootstrap": {
                "dcs": {**c.timing, "maximum_lag_on_failover": 1048576, "synchronous_mode": True,
                        "postgresql": {"use_pg_rewind": True, "use_slots": True, "parameters": c.parameters}},
                "initdb": [{"encoding": "UTF8"}, {"locale": "C.UTF-8"}, "data-checksums"]},
            "postgresql": {
                "listen": f"127.0.0.1:{self.pg_port}", "connect_address": f"127.0.0.1:{self.pg_port}", "data_dir": self.data_dir, "bin_dir": PG_BIN,
                "pgpass": os.path.join(self.home, "pgpass"), "parameters": {"unix_socket_directories": self.run_dir},
                "authentication": {what: {"username": user, "password": password} for what, (user, password) in PASSWORDS.items()},
                "pg_hba": ["local all all trust", "host all all 127.0.0.1/32 scram-sha-256",
                           "host replication replicator 127.0.0.1/32 scram-sha-256", *c.more_hba]},
        }

    def start(self) -> None:
        path = os.path.join(self.home, "patroni.yml")
        with open(path, "w", encoding="utf-8") as f:
            json.dump(self.config(), f, indent=1)
        self.cluster.own(path)
        env = {**self.cluster.environment(), **({"PYTHONPATH": self.cluster.program} if self.cluster.program else {})}
        self.agent = procs.Proc(f"{self.name}/patroni", ["/usr/bin/python3", "-m", "patroni", path], os.path.join(self.home, "patroni.log"),
                                user=self.cluster.user, scratch=self.cluster.scratch, env=env)

    def running(self) -> bool:
        return bool(self.agent and self.agent.running())

    def postmaster_pid(self) -> "int | None":
        try:
            with open(os.path.join(self.data_dir, "postmaster.pid"), encoding="ascii") as f:
                pid = int(f.readline())
            return pid if procs.alive(pid) else None
        except (OSError, ValueError):
            return None

    def kill_postmaster(self) -> None:
        pid = self.postmaster_pid()
        assert pid, f"{self.name}'s server does not run"
        os.kill(pid, signal.SIGKILL)

    def kill_all(self) -> None:
        assert self.agent
        pid = self.postmaster_pid()
        procs.send([self.agent.pid, *(procs.tree(pid) if pid else [])], signal.SIGKILL)
        self.agent.popen.wait(10)

    def freeze_agent(self) -> None:
        assert self.agent
        self.agent.pause()

    def http(self, path: str, body: "dict | None" = None, timeout: float = 2.0) -> "tuple[int, str]":
        request = urllib.request.Request(f"http://127.0.0.1:{self.http_port}{path}", data=json.dumps(body).encode() if body else None)
        try:
            with urllib.request.urlopen(request, timeout=timeout) as r:
                return r.status, r.read().decode()
        except urllib.error.HTTPError as e:
            return e.code, e.read().decode()
        except OSError as e:
            return 0, str(e)


class PatroniSet:
    own, wait, environment, load, standbys_have = Cluster.own, Cluster.wait, Cluster.environment, Cluster.load, Cluster.standbys_have
    _replayed = staticmethod(Cluster._replayed)

    def __init__(self, timing: "dict[str, int]", program: "str | None" = None) -> None:
        """`program`: the folder of another Patroni than Debian's."""
        self.name, self.timing, self.program = "demo", timing, program
        self.user = procs.database_user()
        self.scratch = procs.Scratch(self.user, prefix="mainstay-peer-")
        self.state_home = self.scratch.path
        self.ports, self.ids = PortBook(), iter(range(1, 1 << 40))
        self.attempted: "set[int]" = set()
        self.parameters = {"shared_buffers": "32MB", "max_wal_size": "256MB"}
        self.more_hba: "list[str]" = []  # Patroni writes pg_hba.conf anew at each start
        self.etcd_port = self.ports.take()
        self.members = [PatroniMember(self, n) for n in "abc"]

    def start(self) -> None:
        peer, url = f"http://127.0.0.1:{self.ports.take()}", f"http://127.0.0.1:{self.etcd_port}"
        store = os.path.join(self.scratch.path, "etcd")
        os.mkdir(store, 0o700)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=600m,mode=700", "tmpfs", store], check=True)  # the janitor takes it away
        procs.Proc("etcd", ["/usr/bin/etcd", "--data-dir", store, "--listen-client-urls", url, "--advertise-client-urls", url,
                            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"],
                   os.path.join(self.scratch.path, "etcd.log"), scratch=self.scratch)
        for m in self.members:
            m.start()

    def prepare(self) -> None:
        p = self.wait_ready(180)
        p.superuser(f"CREATE ROLE {APP} LOGIN PASSWORD '{APP}'")
        p.superuser(f"CREATE DATABASE {APP} OWNER {APP}")
        for table in ("mainstay_rows", "mainstay_probe"):
            p.superuser(f"CREATE TABLE {table} (id bigint PRIMARY KEY, member text, timeline int); ALTER TABLE {table} OWNER TO {APP}", APP)

    def primary(self) -> "PatroniMember | None":
        return next((m for m in self.members if m.running() and m.http("/primary")[0] == 200), None)

    def wait_ready(self, timeout: float = 120, _members: "list | None" = None) -> PatroniMember:
        """One primary, both others stream, and one of them is synchronous for the server and for Patroni."""
        def ready() -> "PatroniMember | None":
            p = self.primary()
            if p is None or p.postmaster_pid() is None:
                return None
            names = {m.name for m in self.members}
            streams = [s for s in json.loads(p.http("/patroni")[1] or "{}").get("replication", []) if s["application_name"] in names]
            synchronous = any(m.http("/synchronous")[0] == 200 for m in self.members if m is not p)
            complete = len([s for s in streams if s["state"] == "streaming"]) == len(self.members) - 1
            return p if complete and synchronous and any(s["sync_state"] in ("sync", "quorum") for s in streams) else None
        return self.wait("a primary with two standbys under Patroni", ready, timeout, 0.2)

    def switchover(self, old: PatroniMember) -> None:
        """What patronictl switchover sends."""
        self.wait("a switchover", lambda: old.http("/switchover", {"leader": old.name}, 60)[0] in (200, 202), 120, 0.5)

    def describe(self) -> str:
        lines = []
        for m in self.members:
            with open(os.path.join(m.home, "patroni.log"), errors="replace", encoding="utf-8") as f:
                lines += [f"--- {m.name}/patroni", *(line.rstrip()[:240] for line in f.readlines()[-12:])]
        return "\n".join(lines)

    def close(self) -> None:
        self.scratch.close()
