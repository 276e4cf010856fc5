#!/usr/bin/env python3
"""The Sentinel port and the HTTP port answer TLS with the member's certificate, without a setting."""
import socket
import ssl
import urllib.error
import urllib.request

import pki
import procs
from base import main, say
from redis_case import RedisCase
from redis_harness import RedisCluster


class CertifiedCluster(RedisCluster):
    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        self.secret = pki.Secret(f"{self.scratch.path}/tls", self.own)
        self.secret.write(pki.Authority(f"{self.scratch.path}/ca", "ca").issue(self.scratch.path, "a", "localhost", days=29))
        m = self.members[0]
        m.overrides = {"tls": {**self.secret.config(), "peer_name": "localhost", "database": False}, "listen/admin": f"unix:{m.run_dir}/agent.sock"}


class MembersCertificate(RedisCase):
    CLUSTER = CertifiedCluster
    OPTIONS = {"n": 1, "profile": "fast"}

    def context(self):
        return ssl.create_default_context(cafile=self.c.secret.path("ca.crt"))

    def test_subscribers_by_tls_fit_into_their_eight_places(self):
        m, context, kib = self.c.members[0], self.context(), []
        for _ in range(401):
            session = context.wrap_socket(socket.create_connection(("127.0.0.1", m.sentinel_port), 20), server_hostname="localhost")
            self.addCleanup(session.close)
            session.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            session.sendall(b"SUBSCRIBE +switch-master\r\n")
            self.assertIn(b":1", session.recv())
            kib.append(int(procs.status(m.agent.pid, "RssAnon").split()[0]))
        each = (kib[-1] - kib[0]) / 400
        say(f"{each:.1f} KiB each")
        self.assertLess(each, 8 * 3)

    def test_https_serves_metrics_and_allows_no_change(self):
        context, url = self.context(), f"https://127.0.0.1:{self.c.members[0].http_port}"
        context.check_hostname = False
        context.load_cert_chain(self.c.secret.path("tls.crt"), self.c.secret.path("tls.key"))
        client = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
        with client.open(url + "/metrics", timeout=20) as answer:
            self.assertIn(b"mainstay_", answer.read())
        with self.assertRaises(urllib.error.HTTPError) as refused:
            client.open(url + "/reload", b"", timeout=20)
        self.assertIn(b"changes are off", refused.exception.read())


if __name__ == "__main__":
    main()
