#!/usr/bin/env python3
"""TLS between Redis' members, judged by what a relay in front of each server sees (docs/ENCRYPTION.md).

With MAINSTAY_RELEASED_BUILD, the build folder of an earlier release, the rolling upgrade begins on those programs; otherwise with `tls.database: false`."""
import os
import socket
import sys

import redis

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import pki
import procs
from base import BOUND, main
from links.redis_links import FRONT, NAME, LinksCase
from links.wire import ending_tls, intermediate, self_signed
from redis_harness import server_version
from redis_load import APP, PASSWORD, Resp

RELEASED = os.environ.get("MAINSTAY_RELEASED_BUILD")
RECORDED = server_version() >= [7]  # 6.2 gets snapshots only
MARKER = "a-marker-on-the-wire"


def drop(client, _server):
    """For Tap.intercept: a firewall."""
    while client.recv(4096):
        pass
    raise ConnectionError


class Links(LinksCase):
    def test_the_wire_shows_no_data_and_no_password(self):
        c = self.cluster(3).start()
        load = self.start_load(c)
        c.wait_links().call("SET", MARKER, 1)
        self.fail_over(c, load)
        c.lead_by(c.others(c.ready())[0])
        primary = c.ready()
        if RECORDED:
            c.wait("a replica is recorded", lambda: any(m.is_recorded() for m in c.others(primary)), BOUND)
            primary.call("SET", MARKER, 2)
            with c.restored(c.moment()) as server:
                self.assertEqual(int(server.call("GET", MARKER)), 2)
        c.wait("a snapshot", lambda: any(archive["backups"] for archive in c.listed()), BOUND, 0.5)
        self.finish(c, load)
        c.wait_links()
        c.wait_green()
        self.assertGreater(sum(m.tls_tap.size() for m in c.members), 10000)
        self.assertEqual([text for text in (MARKER, c.password(), "mainstay-") if c.saw(text)], [])

    def test_rolling_upgrade_and_rollback(self):
        c = self.cluster(3)
        released = RELEASED and procs.copy_binaries(RELEASED, os.path.join(c.scratch.path, "released"))

        def install(member, old):
            member.bin = released if old else None
            member.overrides["tls/database"] = False if old and not released else None
        for m in c.members:
            install(m, old=True)
        c.start().ready().call("SET", MARKER, 1)
        load, olds = self.start_load(c), set(c.members)
        self.assertTrue(c.saw(MARKER) and c.saw(c.password()) and any(m.copies() for m in c.members), "the witnesses work")
        for member in c.members * 2:
            olds ^= {member}
            primary, copies = c.ready(), [m.copies() for m in c.members]
            clients = [Resp(m.pg_port, timeout=BOUND) for m in c.members if not (m is member is primary)]
            install(member, member in olds)
            member.restart_agent()
            if member in olds and not released:  # an earlier agent replaces a TLS link, while this one keeps it until it breaks
                c.ready()
                member.call("CLIENT", "KILL", "TYPE", "master")
            if c.ready() not in olds:
                c.wait_links(plain=olds)
            c.wait_writes(load, 10)
            for client in clients:
                self.assertEqual(client("PING"), "PONG")
                client.close()
            self.assertEqual([m.copies() for m in c.members], copies)
            self.fail_over(c, load)
        self.finish(c, load)
        c.wait_green()

    def test_a_proxy_gets_no_link(self):
        """Not even at the first contact, nor after a lost volume."""
        c = self.cluster(2)
        primary, replica = c.members
        replica.overrides["tags/no_failover"] = True
        primary.tls_tap.intercept(ending_tls(self_signed(NAME)))
        c.start()
        replica.wait_problem("redis.link-fails", "is not trusted")

        def plain(client, _server):
            client.sendall(b"+PONG\r\n")
            return client, socket.create_connection(("127.0.0.1", primary.pg_port))
        for meddle, words in ((plain, "TLS handshake"), (drop, "no answer")):
            replica.kill_all()
            replica.wipe()
            primary.tls_tap.intercept(meddle)
            replica.start()
            replica.wait_problem("redis.link-fails", words)
            self.assertEqual(replica.info()["master_link_status"], "down")
            primary.tls_tap.intercept(None)
            c.ready()
        replica.agent.terminate(BOUND)  # its server still reconnects, and by TLS
        primary.call("CLIENT", "KILL", "TYPE", "replica")
        primary.call("SET", MARKER, 1)
        c.caught_up(primary, [replica])
        self.assertFalse(c.saw(c.password()) or c.saw(MARKER))

    def test_a_restarted_agent_lets_the_server_reconnect(self):
        c = self.cluster(2).start_plain()
        primary = c.wait_links()
        [replica] = c.others(c.ready())
        replica.restart_agent()
        c.wait_probes([replica], 3)
        replica.agent.kill()
        primary.call("CLIENT", "KILL", "TYPE", "replica")
        primary.call("SET", MARKER, 1)
        c.caught_up(primary, [replica])
        self.assertFalse(c.saw(MARKER))

    def test_an_intermediate_ca_needs_no_root(self):
        """a's server gets the member's files; those of b and c are named by parameters, as in the chart."""
        c = self.cluster(3)
        c.ca = intermediate(c.scratch.path, "issuing authority")
        for m in c.members:
            m.secret.write(c.issue())
        for m in c.members[1:]:
            m.serve_own(c.issue())
        load = self.start_load(c.start())
        c.wait_links()
        c["b"].reload()
        self.fail_over(c, load)
        for m in c.members:
            c.lead_by(m)
            c.ready()
            c.wait_links()
        self.finish(c, load)
        c.wait_green()
        self.assertFalse(c.saw(c.password()))
        renewed = c.issue()
        c["b"].own_secret.write({**c.issue(intermediate(c.scratch.path, "other")), "ca.crt": renewed["ca.crt"]})
        c["b"].wait_problem("redis.tls", "tls.crt has no chain")
        c["b"].own_secret.write(renewed)
        c.wait("the new certificate", lambda: pki.served(c["b"].tls_port) == renewed["tls.crt"], BOUND, 0.5)

    def test_the_agent_needs_no_key(self):
        c = self.cluster(2)
        shared = c.authority("Example CA")
        for m in c.members:
            m.serve_own(c.issue(shared))
            key = os.path.join(m.home, "locked.key")
            pki.run("pkey", "-in", m.parameters["tls-key-file"], "-aes128", "-passout", "pass:locked", "-out", key)
            c.own(key)
            m.parameters.update({"tls-key-file": key, "tls-key-file-pass": "locked", "tls-auth-clients": "no"})
            m.overrides["tls/database"] = False
        load = self.start_load(c.start())
        self.fail_over(c, load)
        self.finish(c, load)
        c.wait_links().wait_problem("redis.shared-ca", "Example CA")
        self.assertFalse(c.saw(c.password()))

    def test_bad_files_leave_the_old_certificate(self):
        c = self.cluster(3)
        for m in c.members[1:]:
            m.serve_own(c.issue())
        c.start().wait_links()
        served, good = [pki.served(m.tls_port) for m in c.members], c.issue()
        secrets = [c["a"].secret, c["b"].own_secret, c["c"].own_secret]
        half = ({**good, "tls.crt": good["tls.crt"][:200]}, "tls.crt is no certificate")
        wrong = ({**good, "tls.key": c.issue(kind="ed25519")["tls.key"]}, "tls.key is not the key")
        usage = (c.issue(usage="serverAuth"), "tls.crt lacks the usage clientAuth")
        foreign = ({**c.issue(c.authority("other")), "ca.crt": good["ca.crt"]}, "tls.crt has no chain")
        for faults in ((half, wrong, usage), (wrong, foreign, half)):
            for secret, (files, _) in zip(secrets, faults):
                secret.write(files)
            for m, (_, words) in zip(c.members, faults):
                m.wait_problem("redis.tls", words)
            c["b"].reload()
            c.lead_by(c.others(c.ready())[0])
            c.ready()
            c.wait_links()
            self.assertEqual([pki.served(m.tls_port) for m in c.members], served)
        c["c"].restart_agent()
        c.lead_by(c["c"])
        c.ready()
        pid = c["b"].kill_server()
        c.wait("b has started again", lambda: c["b"].server_pid() not in (None, pid) and c["b"].info(), BOUND)
        c.ready()
        c.wait_links()
        self.assertEqual([pki.served(m.tls_port) for m in c.members], served)
        if RECORDED:
            c.wait("the recorder reaches a replica", lambda: any(m.is_recorded() for m in c.others(c["c"])), BOUND)
        for secret in secrets:
            secret.write(good)
        c.wait("the new certificate", lambda: all(pki.served(m.tls_port) == good["tls.crt"] for m in c.members), BOUND, 0.5)
        c.wait_green()
        self.assertFalse(c.saw(c.password()))

    def test_a_short_certificate_is_renewed_and_another_expires(self):
        c = self.cluster(2)
        for m in c.members:
            m.serve_own(c.issue(seconds=180))
        primary, new, short = c.start().wait_links(), c.issue(kind="ed25519"), c.issue(seconds=35)
        [replica] = c.others(primary)
        files = primary.secret.config()
        client = redis.Redis(FRONT, primary.tls_port, username="root", password=PASSWORD, ssl=True, ssl_ca_certs=files["ca"], ssl_certfile=files["cert"],
                             ssl_keyfile=files["key"], socket_timeout=BOUND)

        def sessions():
            return client.client_id(), [s["id"] for s in client.client_list("replica") if s["user"].startswith("mainstay-repl-")]
        before = sessions()
        primary.own_secret.write(new)
        replica.own_secret.write(short)
        replica.reload()
        c.wait("both are served", lambda: [pki.served(m.tls_port) for m in (primary, replica)] == [new["tls.crt"], short["tls.crt"]], 60, 0.5)
        c.wait("the expiry", lambda: "expired" in replica.problem("redis.links-plain"), 35 + BOUND, 0.5)
        self.assertEqual(sessions(), before)
        self.assertNotEqual(primary.ctl("status", "--check=all", check=False).returncode, 0)
        primary.call("CLIENT", "KILL", "TYPE", "replica")
        replica.wait_problem("redis.link-fails")
        self.assertFalse(c.saw(c.password()))

    def test_a_primary_without_any_port_hands_over(self):
        c = self.cluster(2)
        c["b"].overrides["tls/database"] = False
        c.start().ready()
        c.lead_by(c["b"])
        c.ready().call("SET", MARKER, 1)
        with socket.create_server(("127.0.0.1", c["b"].tls_port)):
            c["b"].overrides.update({"tls/database": None, "tls/required": True})
            c["b"].agent.kill()  # a stop would hand over by itself
            c["b"].start_agent()
            c.wait("a takes over", c["a"].accepts_writes, BOUND)
            self.assertEqual(int(c["a"].call("GET", MARKER)), 1)
            c["b"].wait_problem("redis.links-plain", "tls-port")

    def test_required_closes_plain_text(self):
        c = self.cluster(2).start()
        c.ready()
        c.overrides["tls/required"] = True
        for m in c.members:
            m.restart_agent()
            c.wait("its port is closed", lambda m=m: not m.info(), BOUND)
            c.wait_green()

        def client(member):
            return redis.Redis(FRONT, member.tls_port, username=APP, password=PASSWORD, ssl=True, ssl_ca_certs=c.ca.cert, ssl_check_hostname=True,
                               socket_timeout=BOUND)
        old = c.wait_links()
        self.assertEqual(client(old).pipeline(transaction=False).set(MARKER, 1).wait(1, 30000).execute(), [True, 1])
        old.kill_server()
        c.wait("a failover", lambda: c.announced_primary() in c.others(old), BOUND)
        self.assertEqual(client(c.wait_links()).get(MARKER), b"1")
        for m in c.members:
            self.assertRaises(ConnectionRefusedError, Resp, m.pg_port)
        c.overrides["tls/required"] = None
        for m in c.members:
            c.wait_green()
            m.restart_agent()
            c.wait("its port is open", m.info, BOUND)


class MadeForPlainLinks(LinksCase):
    def test_a_firewall_and_a_port_that_is_taken(self):
        c = self.cluster(3)
        for m in c.members:
            m.tls_tap.intercept(drop)
        with socket.create_server(("127.0.0.1", c["c"].tls_port)):
            c.start_plain().wait_links(plain=c.members)
            c["a"].wait_problem("redis.links-plain", "Links to b")
            c["c"].wait_problem("redis.links-plain", "tls-port")
            load = self.start_load(c)
            self.fail_over(c, load)
            copies = [m.copies() for m in c.members]
        for m in c.members:
            m.tls_tap.intercept(None)
        primary = c.wait_links()
        if RECORDED:
            c.wait("the recorder has TLS", lambda: any(f":{m.tls_port} " in m.call("CLIENT", "LIST", "TYPE", "replica") for m in c.others(primary)), BOUND)
        self.finish(c, load)
        self.assertEqual([m.copies() for m in c.members], copies)
        c.wait_green()
        replica = c.others(primary)[0]  # once TLS has worked, there is no way back
        replica.agent.terminate(BOUND)
        primary.tls_tap.intercept(drop)
        replica.start_agent()
        replica.wait_problem("redis.link-fails", "no answer")
        self.assertEqual(replica.info()["master_link_status"], "down")

    def test_another_ca_and_none(self):
        c = self.cluster(3)
        c.overrides["tls/database"] = False
        c.start().ready()
        del c.overrides["tls/database"]
        for m in c.members[1:]:
            m.serve_own(c.issue(c.authority(f"ca-{m.name}")))
        del c["c"].parameters["tls-ca-cert-file"]
        c["c"].parameters["tls-auth-clients"] = "no"
        for m in c.members:
            m.restart_agent()
            c.ready()
        c.wait_links(plain=c.members)
        c["a"].wait_problem("redis.links-plain", "is not trusted")
        load = self.start_load(c)
        self.fail_over(c, load)
        self.finish(c, load)
        self.assertEqual(c["c"].problem("redis.links-plain"), "")

    def test_an_own_certificate_is_added_by_a_reload_and_expires(self):
        c = self.cluster(2).start_plain()
        primary, files = c.wait_links(), c.issue(seconds=15)
        load = self.start_load(c)
        primary.serve_own(files)
        primary.reload()
        c.wait("it is served", lambda: pki.served(primary.tls_port) == files["tls.crt"], BOUND, 0.5)
        primary.wait_problem("redis.links-plain", "expired")
        primary.call("CLIENT", "KILL", "TYPE", "replica")
        c.wait_links(plain=c.members)
        self.fail_over(c, load)
        self.finish(c, load)


if __name__ == "__main__":
    main()
