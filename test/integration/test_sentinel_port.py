#!/usr/bin/env python3
"""The Sentinel port of a real agent: thousands of subscribers, its limit, and the port for TLS."""
import pathlib
import resource

import redis

import pki
import procs
from base import BOUND, main, say
from redis_case import RedisCase
from redis_harness import RedisCluster, RedisMember
from redis_load import APP, PASSWORD, Resp, RespError


class TlsMember(RedisMember):
    def config(self):
        out = super().config()
        out["redis"].update(sentinel_tls_port=True, sentinel_max_clients=3000)
        return out


class TlsCluster(RedisCluster):
    MEMBER = TlsMember

    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        self.server_secret = pki.expired_secret(self.scratch.path, self.own)
        key, certificate = map(self.server_secret.path, ("tls.key", "tls.crt"))
        self.tls_port = self.ports.take()
        self.members[0].parameters.update({"tls-port": str(self.tls_port), "tls-cert-file": certificate, "tls-key-file": key, "tls-auth-clients": "no"})


class Port(RedisCase):
    CLUSTER = TlsCluster
    OPTIONS = {"n": 1, "profile": "default"}

    def told(self):
        session = Resp(self.c.members[0].sentinel_port, None)
        self.addCleanup(session.close)
        return session("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")

    def test_a_client_with_tls_reaches_the_primary(self):
        host, port = self.c.wait("an address", self.told, BOUND)
        self.assertEqual(int(port), self.c.tls_port)
        self.assertTrue(redis.Redis(host, int(port), username=APP, password=PASSWORD, ssl=True, ssl_cert_reqs="none", socket_timeout=20).set("k", 1))

    def test_status_warns_of_the_servers_certificate(self):
        self.c.wait("a warning", lambda: "own certificate expired at" in " ".join(self.c.members[0].ctl("status", check=False).stdout.split()), 2 * BOUND, 0.5)

    def test_subscribers_up_to_the_limit(self):
        m = self.c.members[0]
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)

        def kib():
            return int(procs.status(m.agent.pid, "RssAnon").split()[0])

        def warned():
            return "The Sentinel port has its limit of 2744 subscribers" in " ".join(m.ctl("status", check=False).stdout.split())
        before, sessions = kib(), []
        with self.assertRaisesRegex(RespError, "max number of subscribers"):
            for _ in range(3000):
                sessions.append(Resp(m.sentinel_port, None))
                self.addCleanup(sessions[-1].close)
                sessions[-1]("SUBSCRIBE", "+switch-master")
        each = (kib() - before) / len(sessions)
        say(f"{len(sessions) - 1} subscribers, {each:.1f} KiB each")
        self.assertLess(each, 3)
        self.assertTrue(self.told())
        self.c.wait("a warning", warned, BOUND)
        self.assertNotEqual(m.ctl("status", "--check=all", check=False).returncode, 0)
        for session in sessions:
            session.close()
        self.c.wait("its end", lambda: not warned(), BOUND)


class Renewal(RedisCase):
    CLUSTER = TlsCluster
    OPTIONS = {"n": 1, "profile": "default"}

    def status(self):
        return " ".join(self.c.members[0].ctl("status", check=False).stdout.split())

    def test_a_certificate_is_served_once_it_has_its_key(self):
        secret, new, old = self.c.server_secret, pki.renewed(self.c.scratch.path), pki.served(self.c.tls_port)
        other = pathlib.Path(self.c.scratch.path, "rsa.key")  # Redis itself would accept a key of another algorithm
        pki.run("genrsa", "-out", other, "2048")
        for files, words in (({}, "cannot read the server's certificate"), ({**new, "tls.key": other.read_text()}, "is not the key of the certificate")):
            secret.write(files)
            self.c.wait(words, lambda words=words: words in self.status(), BOUND, 0.5)
            self.assertEqual(pki.served(self.c.tls_port), old)
            self.assertEqual(pki.served(self.c.members[0].sentinel_port), old)
        secret.write(new)
        self.c.wait("the new certificate", lambda: pki.served(self.c.tls_port) == new["tls.crt"], BOUND, 0.5)
        self.c.wait("it on the Sentinel port", lambda: pki.served(self.c.members[0].sentinel_port) == new["tls.crt"], BOUND, 0.5)
        self.c.wait("no warning", lambda: "certificate" not in self.status(), BOUND, 0.5)


if __name__ == "__main__":
    main()
