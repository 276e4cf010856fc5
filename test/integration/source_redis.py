"""Redis clusters with an outside source: plain servers, real Sentinels, and two sites that name each other."""
import contextlib
import os
import pwd
import shutil
import subprocess
import types

import pki
import procs
from harness import Failure
from redis_harness import REDIS_BIN, RedisCluster, RedisMember
from redis_load import APP, PASSWORD, Prober, RedisLoad, Resp, RespError
from source_sites import Link, Site, SourceCase, TwoSites

VALKEY = bool(shutil.which("valkey-server", path=REDIS_BIN))


class PlainRedis:
    """A server that knows nothing of Mainstay, in the scratch folder of `cluster`. Tests administer it as `default`."""
    info, accepts_writes, keys, ask, inside = RedisMember.info, RedisMember.accepts_writes, RedisMember.keys, RedisMember.ask, RedisMember.inside
    ADMIN = "admin-password"

    def __init__(self, cluster, name="old", *lines, bin_dir=REDIS_BIN, tls=False):
        self.cluster, self.name, self.bin_dir, self.server = cluster, name, bin_dir, None
        self.pg_port, self.tls_port = cluster.ports.take(), cluster.ports.take() if tls else None
        self.folder = os.path.join(cluster.scratch.path, name)
        self.conf = os.path.join(self.folder, "redis.conf")
        os.mkdir(self.folder, 0o700)
        if tls:
            lines += (f"tls-port {self.tls_port}", *(f"{name} {value}" for name, value in cluster.server_tls.items()))
        with open(self.conf, "w", encoding="utf-8") as f:
            f.writelines(line + "\n" for line in (f"port {self.pg_port}", "bind 127.0.0.1", f"dir {self.folder}", *self.defaults(), *lines))
        cluster.own(self.folder)
        cluster.own(self.conf)

    def defaults(self):
        return ('save ""', "repl-diskless-sync-delay 0", "repl-backlog-size 16mb", f"requirepass {self.ADMIN}", f"masterauth {self.ADMIN}",
                f"user {APP} on >{PASSWORD} ~* &* +@all -@admin", f"user watch on >{PASSWORD} +role +info +ping")

    @property
    def address(self):
        return f"localhost:{self.tls_port or self.pg_port}"

    def start(self, *arguments):
        c = self.cluster
        self.server = procs.Proc(self.name, [os.path.join(self.bin_dir, "redis-server"), self.conf, *arguments], os.path.join(self.folder, "log"),
                                 user=c.user, scratch=c.scratch, env=c.environment())

        def answers():
            with contextlib.suppress(OSError, RespError):
                return self.admin("PING")
        c.wait(f"{self.name} answers", answers, 60, 0.02)
        return self

    def kill(self):
        self.server.kill()
        self.server.popen.wait(60)

    def admin(self, *words):
        with contextlib.closing(Resp(self.pg_port, "default", self.ADMIN, 10)) as session:
            return session(*words)

    def prepare(self):
        self.admin(*self.cluster.source_verb("prepare").stdout.split())
        self.admin("CONFIG", "REWRITE")
        return self

    def replica(self, name):
        other = PlainRedis(self.cluster, name, f"replicaof 127.0.0.1 {self.pg_port}").start()
        self.cluster.wait(f"{name} streams", lambda: other.info().get("master_link_status") == "up", 60)
        return other


class Sentinel(PlainRedis):
    def __init__(self, primary, name):
        super().__init__(primary.cluster, name, f"sentinel monitor old 127.0.0.1 {primary.pg_port} 1", f"sentinel auth-pass old {self.ADMIN}",
                         "sentinel down-after-milliseconds old 1000", "sentinel failover-timeout old 5000")
        self.start("--sentinel")

    def defaults(self):
        return (f"requirepass {self.ADMIN}",)

    def replicas(self):
        return {int(fields[fields.index("port") + 1]) for fields in self.admin("SENTINEL", "REPLICAS", "old")}


class RedisSite(RedisCluster):
    """A cluster that can be given a source. With `tls` its servers have a port for TLS, and it verifies the source."""
    engine = "valkey" if VALKEY else "redis"
    source_verb, holder, wait_following, ask = Site.source_verb, Site.holder, Site.wait_following, Site.ask
    warnings, wait_warning, wait_green, local_verb = Site.warnings, Site.wait_warning, Site.wait_green, Site.local_verb

    def __init__(self, n=2, name="new", tls=False, authority=None, **options):
        super().__init__(n, **{"profile": "fast", "name": name, **options})
        self.tls, self.other = tls, None
        if not tls:
            return
        self.authority = authority or pki.Authority(os.path.join(self.scratch.path, "pki"), "sites")
        self.overrides["silence"] = ["redis.shared-ca"]  # both sites share it on purpose
        self.secret = pki.Secret(os.path.join(self.scratch.path, "server-tls"), self.own)
        self.secret.write(self.authority.issue(self.authority.folder, name, "localhost"))
        self.server_tls = {"tls-cert-file": self.secret.path("tls.crt"), "tls-key-file": self.secret.path("tls.key"),
                           "tls-ca-cert-file": self.secret.path("ca.crt")}
        for m in self.members:
            m.parameters.update({"tls-port": str(self.ports.take()), **self.server_tls})

    def set_source(self, *addresses):
        self.overrides["source"] = {"address": ",".join(addresses), **(self.secret.config() if self.tls else {"tls": "disable"})}
        return self

    def mainstay(self, *words):
        return subprocess.run([os.path.join(self.bin, "mainstay"), *words], capture_output=True, text=True, timeout=60, env=self.environment(), check=False,
                              cwd="/", user=self.user, group=pwd.getpwnam(self.user).pw_gid if self.user else None)

    def wait_said(self, text):
        """In the status of the cluster, whichever member has it."""
        self.wait(f"the status says '{text}'", lambda: text in " ".join(self.ask("status", check=False).stdout.split()), 60, 0.3)

    def wait_key(self, key, value):
        def has(m):
            with contextlib.suppress(OSError, RespError):
                return m.ask("GET", key) == value
        self.wait(f"{key} is {value} everywhere", lambda: all(has(m) for m in self.members if m.running()), 60)


class TwoRedisSites(TwoSites):
    """`east` has the data and `west` follows it. With `linked` each reaches the other's members through links that can be cut."""

    def __init__(self, n=2, linked=False, tls=False, **options):
        self.east = RedisSite(n, "east", tls, **options)
        self.west = RedisSite(n, "west", tls, self.east.authority if tls else None, **options)
        self.links = []
        for site, other in ((self.east, self.west), (self.west, self.east)):
            ports = [int(m.parameters.get("tls-port", m.pg_port)) for m in other.members]
            links = [Link(site.ports, port) for port in ports] if linked else []
            self.links += links
            site.other, site.password_file = other, self.east.password_file
            site.addresses = [f"localhost:{port}" for port in [link.port for link in links] or ports]

    def start(self):
        """As a user does it: the first site runs, and learns of the second later."""
        self.east.start().wait_ready()
        self.east.set_source(*self.east.addresses)
        for m in self.east.members:
            m.agent.kill()
            m.start_agent()
            self.east.wait(f"{m.name} knows its source", lambda m=m: (m.status() or {}).get("source", {}).get("address"), 60)
        self.east.wait_ready()
        self.west.set_source(*self.west.addresses).start().wait_following()
        return self


def copies(*servers):
    """Full resyncs that these servers have served."""
    return sum(int(s.info("stats")["sync_full"]) for s in servers)


class RedisSourceCase(SourceCase):
    def beside_plain(self, *lines, tls=False, **options):
        """A cluster that has not started yet, and its prepared source with one key."""
        site = self.closing(RedisSite(tls=tls, **options))
        old = PlainRedis(site, "old", *lines, tls=tls).start()
        site.set_source(old.address)
        old.prepare().ask("SET", "before", "the move")
        return site, old

    def two_sites(self, **options):
        return self.closing(TwoRedisSites(**options)).start()

    def writes_to(self, *servers):
        """A load that writes to whichever of these servers accepts writes, and a watch for two that do at once."""
        everybody = types.SimpleNamespace(members=[types.SimpleNamespace(name=f"{s.cluster.name}/{s.name}", pg_port=s.pg_port, inside=s.inside) for s in servers])
        load = RedisLoad(everybody, pause=0.002, wait=0, timeout=10).start()
        load.prober = Prober(everybody, pause=0.002).start()
        self.addCleanup(load.prober.stop)
        self.addCleanup(load.stop)
        servers[-1].cluster.wait_writes(load, 20)
        return load

    def assert_nothing_lost(self, load, *servers):
        """Ends the load. Every acknowledged write reaches each server, and never did two accept writes at once."""
        load.stop()
        load.prober.stop()

        def complete():
            with contextlib.suppress(OSError, RespError):
                return not load.lost(servers)
        try:
            servers[0].cluster.wait("all servers have all writes", complete, 30, 0.3)
        except Failure as failure:
            raise Failure(f"lost: {sorted(load.lost(servers))[:5]}\n{failure}") from None
        self.assertEqual(load.prober.both(), [], "two primaries at the same time")

    def findings(self, site):
        done = site.source_verb("check", check=False)
        self.assertEqual(done.returncode, 1 if "problem: " in done.stdout else 0, done.stdout + done.stderr)
        return done.stdout
