"""A cluster with connection pools beside it, and clients that count their errors and waits."""
import itertools
import json
import os
import pathlib
import re
import subprocess
import threading
import time
import unittest

import psycopg2

import pgbouncer
import pki
import procs
from base import BOUND
from harness import APP, Cluster, Member
from pool import pool_clients
from workload import Late, Session


class Pool:
    """PgBouncer and `mainstay pool`. Make it before the cluster starts, or reload the members."""
    http = Member.http

    def __init__(self, cluster, name, **settings):
        self.cluster, self.name = cluster, name
        self.home = pathlib.Path(cluster.scratch.path, name)
        self.home.mkdir(0o700)
        cluster.own(self.home)
        self.port, self.http_port = cluster.ports.take(), cluster.ports.take()
        self.password_file = pathlib.Path(cluster.secrets, "pool")
        self.password_file.write_text("a \"quoted\" pass'word\n")
        cluster.own(self.password_file)
        kind = "replica_pools" if settings.get("target") == "replicas" else "session_pools" if settings.get("mode") == "session" else "pools"
        cluster.overrides.setdefault("postgresql/pools", 0)
        cluster.overrides.update({"postgresql/pool_password_file": str(self.password_file), f"postgresql/{kind}": cluster.overrides.get(f"postgresql/{kind}", 0) + 1})
        self.settings = {"name": name, "members": [f"127.0.0.1:{m.pg_port}" for m in cluster.members], "password_file": str(self.password_file),
                         "run_dir": str(self.home / "run"), "listen": {"port": self.port, "http": f"127.0.0.1:{self.http_port}"}, "log": {"format": "text"}}
        self.configure(**settings)
        self.argv = [os.path.join(cluster.bin, "mainstay"), "pool", "--config", str(self.home / "pool.yaml")]
        self.steerer = self.bouncer = None

    def configure(self, **settings):
        self.settings.update(settings)
        (self.home / "new").write_text(json.dumps(self.settings))
        (self.home / "new").rename(self.home / "pool.yaml")

    def _spawn(self, name, argv):
        c = self.cluster
        return procs.Proc(f"{self.name}/{name}", argv, str(self.home / f"{name}.log"), user=c.user, scratch=c.scratch, env=c.environment())

    def start_bouncer(self):
        subprocess.run([*self.argv, "--prepare"], user=self.cluster.user, check=True, timeout=BOUND)
        self.bouncer = self._spawn("pgbouncer", [*pgbouncer.command(), str(self.home / "run" / "pgbouncer.ini")])

    def start_steerer(self):
        self.steerer = self._spawn("pool", self.argv)

    def start(self):
        self.start_bouncer()
        self.start_steerer()

    def close(self):
        for process in filter(None, (self.steerer, self.bouncer)):
            process.kill()

    def ready(self):
        return self.http("/readyz")[0] == 200

    def url(self, user=APP, password=APP):
        return f"postgresql://{user}:{password}@127.0.0.1:{self.port}/{APP}"

    def metric(self, name):
        found = re.search(rf"(?m)^{re.escape(name)} (\S+)$", self.http("/metrics", 10)[1])
        return found and float(found[1])

    def logs(self):
        return "".join(f"--- {path}\n" + "".join(path.read_text().splitlines(True)[-25:]) for path in self.home.glob("*.log"))


def query(url, sql="SELECT 1"):
    session = Session(url, BOUND)
    try:
        return session.run(sql, timeout=BOUND)
    finally:
        session.close()


class Client(threading.Thread):
    """Writes until it is stopped, and connects again after an error."""
    names = itertools.count()

    def __init__(self, url, pause=0.01):
        super().__init__(name=f"client-{next(self.names)}", daemon=True)
        self.url, self.pause, self.stopping = url, pause, threading.Event()
        self.acked, self.errors, self.longest = [], [], 0.0
        self.start()

    def run(self):
        session, last = None, None
        for n in itertools.count():
            try:
                session = session or Session(self.url, BOUND)
                session.run("INSERT INTO writes VALUES (%s, %s)", (self.name, n), BOUND)
                now = time.monotonic()
                self.longest, last = max(self.longest, now - (last or now)), now
                self.acked.append(n)
            except (psycopg2.Error, Late) as error:
                self.errors.append(repr(error))
                session = session and session.close()
            if self.stopping.wait(self.pause):
                return session and session.close()

    def stop(self):
        self.stopping.set()
        self.join(2 * BOUND)


def settled(c):
    """The primary, once any standby may take over."""
    primary = c.wait_ready(BOUND)
    names = {m.name for m in c.members if m is not primary and m.running()}
    if c.durability != "async":
        c.wait("all standbys vote", lambda: names <= set(c.record().get("voters", [])), BOUND)
    return primary


def start_all(c, pools):
    c.start()
    c.prepare()
    for pool in pools:
        pool.start()
    settled(c).sql(pool_clients.TABLE)
    c.wait("the pools are ready", lambda: all(pool.ready() for pool in pools), BOUND)


def progress(c, clients, count=3):
    goals = [(client, len(client.acked) + count) for client in clients]
    c.wait("all clients write", lambda: all(len(client.acked) >= goal for client, goal in goals), BOUND, 0.05)


class PoolCase(unittest.TestCase):
    def make(self, cluster=None, pools=1, **settings):
        self.c = c = cluster or Cluster(3)
        self.addCleanup(c.close)
        self.pools = [Pool(c, f"pool-{i}", **settings) for i in range(pools)]
        self.pool = self.pools[0]
        for pool in self.pools:
            self.addCleanup(pool.close)
        describe = c.describe
        c.describe = lambda: "\n".join([describe(), *(pool.logs() for pool in self.pools)])
        return c

    def certify(self, files):
        """TLS on both legs. Returns the pools' Secret."""
        servers, pools = (pki.Secret(os.path.join(self.c.secrets, name), self.c.own) for name in ("server-tls", "pool-tls"))
        servers.write(files)
        pools.write(files)
        own = {"ssl": "on", "ssl_cert_file": servers.path("tls.crt"), "ssl_key_file": servers.path("tls.key")}
        self.c.overrides.update({f"postgresql/parameters/{name}": value for name, value in own.items()})
        for pool in self.pools:
            pool.configure(tls=pools.config())
        return pools

    def start(self):
        start_all(self.c, self.pools)
        return self.c.wait_primary()

    def wait(self, what, condition):
        return self.c.wait(what, condition, BOUND)

    def session(self, url=None):
        session = Session(url or self.pool.url(), BOUND)
        self.addCleanup(session.close)
        return session

    def clients(self, count=2):
        out = [Client(pool.url()) for pool in self.pools for _ in range(count)]
        for client in out:
            self.addCleanup(client.stopping.set)
        progress(self.c, out)
        return out

    def finish(self, clients):
        """Every acknowledged write is there once. Returns the errors."""
        progress(self.c, clients)
        for client in clients:
            client.stop()
            stored = [n for n, in query(client.url, f"SELECT n FROM writes WHERE client = '{client.name}'")]
            self.assertEqual(len(stored), len(set(stored)))
            self.assertLessEqual(set(client.acked), set(stored))
        return [error for client in clients for error in client.errors]

    def problems(self):
        status = self.wait("a primary", self.c.announced_primary).status(BOUND)
        return " ".join(f"{p['id']}: {p['text']}" for p in status.get("problems", []) if p["id"].startswith("pool."))

    def wait_problem(self, pattern):
        self.wait(f"the problem '{pattern}'", lambda: re.search(pattern, self.problems()))

    def wait_well(self):
        self.wait("the pools are well", lambda: all(pool.ready() for pool in self.pools) and not self.problems())
