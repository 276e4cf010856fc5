#!/usr/bin/env python3
"""TLS between PostgreSQL's members, judged by what a relay in front of each server sees (docs/ENCRYPTION.md).

With MAINSTAY_RELEASED_BUILD, the build folder of an earlier release, the rolling upgrade begins on those programs; otherwise with `tls.database: false`."""
import os
import shutil
import subprocess
import sys
import unittest

import psycopg2

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import pki
import procs
from base import BOUND, main
from harness import APP
from links.postgres_links import MARKER, NAME, VERIFIER, LinksCase, denying_tls, with_foreign_certificate
from links.wire import authority, issue, self_signed

RELEASED = os.environ.get("MAINSTAY_RELEASED_BUILD")
PGJDBC = "/usr/share/java/postgresql.jar"


class Links(LinksCase):
    def test_without_a_certificate_all_is_seen_and_nothing_is_wrong(self):
        c = self.make(2, kind=None)
        primary = self.start()
        self.mark(primary)
        c.standbys_have(primary)
        self.assertEqual([c.saw(MARKER), c.saw(VERIFIER)], [True, True])
        self.links_are("plain")
        standby = c.others(primary)[0].name
        self.assertIn(f"\nLinks       plain text to {standby}\n", primary.ctl("status").stdout)
        self.assertIn(f'mainstay_member_link_tls{{member="{standby}"}} 0', primary.http("/metrics", 10)[1])
        self.is_green()

    def test_nothing_is_seen_of_clone_stream_rewind_and_backup(self):
        c = self.make()
        for m in c.members:
            os.chmod(m.secret.path("tls.key"), 0o640)  # PostgreSQL would refuse this
        backups = os.path.join(c.scratch.path, "backups")
        os.mkdir(backups)
        c.own(backups)
        c.overrides.update({"backup/url": f"file://{backups}", "backup/interval": "0s"})
        old = self.start()
        self.links_are("tls")
        self.mark(old)
        for m in c.others(old):  # their agents then refuse the backup, so it is read over the network
            m.reload(**{"backup/url": f"file://{backups}/other"})
        old.reload(**{"backup/interval": "24h"})
        c.wait("a backup", lambda: (old.status() or {}).get("archive", {}).get("newest_backup"), 2 * BOUND, 0.5)
        self.assertGreater(old.tap.size(), 10 << 20)
        self.assertGreater(sum(m.tap.size() for m in c.others(old)), 10 << 20)
        self.assertIn("over the network", old.ctl("backup", "list", "--config", old.config_file).stdout)

        def cut(_client, _server):
            raise ConnectionResetError
        self.settled()
        old.freeze_agent()
        old.tap.intercept(cut)
        c.wait("the streams have ended", lambda: not c.standbys_streaming(old), BOUND)
        old.superuser("SET synchronous_commit = local; INSERT INTO marks VALUES ('only here')")
        old.kill_all()
        old.tap.intercept(None)
        self.mark(c.wait_primary(BOUND, other_than=old))
        old.start()
        self.links_are("tls")
        self.assertIn("rewound", old.agent_text())
        self.assertEqual([c.saw(MARKER), c.saw(VERIFIER)], [False, False])

    def test_a_proxy_gets_no_link(self):
        c = self.make(2, durability="async")
        primary, standby = c.members
        standby.overrides["tags/no_failover"] = True
        primary.tap.intercept(denying_tls)
        c.start()
        self.has_problem(standby, "postgres.link-fails", "channel binding")
        self.assertFalse(c.saw(VERIFIER), "the first clone is protected too")
        primary.tap.intercept(None)
        c.prepare()
        for proxy in (denying_tls, with_foreign_certificate()):
            self.links_are("tls")
            c.wait("no problem", lambda: not standby.problem("postgres.link-fails"), BOUND)
            primary.tap.intercept(proxy)
            self.has_problem(standby, "postgres.link-fails", "channel binding")
            self.mark(primary)
            standby.agent.terminate(20)
            standby.start_agent()
            self.has_problem(standby, "postgres.link-fails", "channel binding")
            self.assertEqual(c.standbys_streaming(primary), set())
            primary.tap.intercept(None)
        c.standbys_have(primary, BOUND)
        self.assertFalse(c.saw(MARKER))

    def test_rolling_upgrade_and_rollback(self):
        c = self.make(profile="fast")
        released = RELEASED and procs.copy_binaries(procs.find_build(RELEASED), os.path.join(c.scratch.path, "released"))

        def install(member, new):
            member.bin = None if new else released
            member.overrides["tls/database"] = None if new or released else False

        def data():
            return [os.stat(m.data_dir).st_ino for m in c.members]  # a clone is another directory
        for m in c.members:
            install(m, False)
        self.start()
        load, before = self.start_load(), data()
        for new in (True, False):
            for m in c.members:
                m.stop()
                install(m, new)
                m.start()
                self.settled()
                if m is not c.members[-1]:
                    # The member whose version no other has is the primary, and then dies.
                    odd = c["a" if m.name == "a" else "c"]
                    if c.primary() is not odd:
                        odd.ctl("switchover", odd.name, "--yes")
                    if released:  # a released agent takes over only once it has seen its stream (docs/UPGRADING.md)
                        c.wait("the standbys know the new primary", lambda: "start" not in c.record(), BOUND)
                    self.fail_over()
                c.wait_writes(load, 5)
            c.wait("the record has followed", lambda: len(c.reporting()) == (3 if new else 0), BOUND)
            if new:
                self.links_are("tls")
        self.finish(load)
        self.assertEqual(data(), before)

    def test_the_servers_own_certificate_comes_and_goes(self):
        """As in a pod, whose server never has the agents' key."""
        c = self.make(overrides={"tls/database": False})
        primary = self.start()
        self.links_are("plain")
        load, epoch = self.start_load(), c.record()["epoch"]
        client = psycopg2.connect(primary.dsn())
        self.addCleanup(client.close)
        turn = psycopg2.connect(primary.dsn(), dbname="postgres")  # as a standby whose stream is changing
        turn.cursor().execute("SELECT pg_advisory_lock(1835101555, 1818848875)")
        secret = pki.expired_secret(c.scratch.path, c.own)
        own = {"ssl": "on", "ssl_cert_file": secret.path("tls.crt"), "ssl_key_file": secret.path("tls.key")}
        primary.reload(**{f"postgresql/parameters/{name}": value for name, value in own.items()})
        c.wait("the primary reports TLS", c.reporting, BOUND)
        c.wait_probes(c.others(primary), 8)
        self.assertFalse(any(m.is_bound() for m in c.others(primary)))
        turn.close()
        self.links_are("tls")
        self.assertEqual(load.alone(), [])

        primary.reload(**{"postgresql/parameters/ssl": "off"})
        primary.tap.intercept(None)
        c.wait("the record has followed", lambda: not c.reporting(), BOUND)
        self.links_are("plain")
        client.cursor().execute("SELECT 1")
        self.assertEqual(c.record()["epoch"], epoch)
        self.finish(load)

    def test_the_primary_comes_back_without_tls(self):
        """The record still says that it has TLS when the standby is told to follow."""
        c = self.make(2, durability="async")
        c["b"].overrides["tags/no_failover"] = True
        primary = self.start()
        self.links_are("tls")
        load = self.start_load()
        primary.kill_all()
        primary.overrides["tls/database"] = False
        primary.start()
        self.links_are("plain")
        self.assertFalse(os.path.exists(primary.data_dir + ".mainstay.tls.pem"))
        self.finish(load)
        c.wait("the next probe ends the problem", lambda: c["b"].status() and not c["b"].problem("postgres.link-fails"), BOUND, 0.2)

    def test_a_bad_certificate_leaves_the_old_one_and_a_good_one_replaces_it(self):
        """a serves the member's certificate, and b one of its own that lasts for three minutes."""
        c = self.make(2, durability="async")
        ca = authority(c.scratch.path, "ca")
        c.certify(issue(ca, f"DNS:{NAME}"))
        secrets = [c["a"].secret, c["b"].serve_own(issue(ca, f"DNS:{NAME}", seconds=180))]
        self.start()
        before, good = [m.served() for m in c.members], issue(ca, f"DNS:{NAME}")
        edwards = self_signed(NAME, "ed25519")
        c["b"].secret.write({**issue(ca, f"DNS:{NAME}"), "ca.crt": good["ca.crt"] + edwards["ca.crt"]})  # a's agent will show it
        for files, words in (({**good, "tls.crt": good["tls.crt"][:300]}, "tls.crt is no certificate"),
                             ({**edwards, "ca.crt": good["ca.crt"] + edwards["ca.crt"]}, "Ed25519"),
                             ({**good, "tls.key": self.files["tls.key"]}, "tls.key is not the key")):
            for secret in secrets:
                secret.write(files)
            c["b"].reload()
            for m in c.members:
                self.has_problem(m, "postgres.tls", words)
            self.assertEqual([m.served() for m in c.members], before)
        for m in c.members:
            pid = m.kill_postmaster()
            c.wait("the server has started again", lambda: m.postmaster_pid() not in (None, pid), BOUND)
            primary = self.settled()
        self.assertEqual([m.served() for m in c.members], before)
        c.wait_probes(c.members, 3)

        clients = [psycopg2.connect(m.dsn(), sslmode="require") for m in c.members]
        stream = primary.superuser("SELECT pid FROM pg_stat_replication")
        for secret in secrets:
            secret.write(good)
        c.wait("the new one is served", lambda: all(m.served() == good["tls.crt"] and not m.problem("postgres.tls") for m in c.members), BOUND, 0.5)
        for client in clients:
            client.cursor().execute("SELECT 1")
            client.close()
        self.assertEqual(primary.superuser("SELECT pid FROM pg_stat_replication"), stream)

    def test_an_unusable_certificate_leaves_the_links_plain(self):
        self.make(2, kind="rsa-pss")
        self.has_problem(self.start(), "postgres.links-plain", "RSA-PSS")
        self.links_are("plain")

    def test_libpq_that_trusts_another_ca_still_replicates(self):
        c = self.make(2, durability="async")
        other = pki.Secret(os.path.join(c.secrets, "other"), c.own)
        other.write(self_signed("other"))
        c["b"].overrides["tags/no_failover"] = True
        c["a"].start()
        c.variables = {"PGSSLROOTCERT": other.path("ca.crt")}
        c["b"].start()
        c.prepare()
        self.links_are("tls")

        c["b"].stop()  # who insists on that CA still gets the check, even by the shim's environment alone
        c["b"].start_agent()
        c.variables["PGSSLMODE"] = "verify-ca"
        c["b"].start_shim()
        self.has_problem(c["b"], "postgres.link-fails", "certificate verify failed")

    def test_the_home_directory_is_not_in_the_way(self):
        """a may not enter its HOME, as after setpriv. b has a client certificate there whose key is missing."""
        c = self.make(2, overrides={"tls/required": True})
        c.sslmode = "require"
        os.mkdir(os.path.join(c.secrets, "home-a"), 0)
        pki.Secret(os.path.join(c.secrets, "home-b/.postgresql"), c.own).write({"postgresql.crt": self_signed("other")["tls.crt"]})
        for m in c.members:
            c.variables = {"HOME": os.path.join(c.secrets, "home-" + m.name)}
            m.start()
        c.variables = {}
        c.prepare()
        self.links_are("tls")
        self.is_green()
        [standby] = c.others(self.settled())
        standby.ctl("switchover", standby.name, "--yes")
        self.links_are("tls")
        self.is_green()

    @unittest.skipUnless(shutil.which("javac") and os.path.exists(PGJDBC), "needs a JDK and libpostgresql-jdbc-java")
    def test_pgjdbc_verifies_with_the_ca_alone(self):
        c = self.make(1, durability="async", overrides={"tls/required": True})
        c.sslmode = "require"
        c.certify(issue(authority(c.scratch.path, "ca"), f"DNS:{NAME},IP:127.0.0.1"))
        m = self.start()
        url = f"jdbc:postgresql://127.0.0.1:{m.pg_port}/{APP}?user={APP}&password={APP}&sslrootcert={m.secret.path('ca.crt')}&sslmode="
        argv = ["java", "-XX:TieredStopAtLevel=1", "-cp", PGJDBC, os.path.join(os.path.dirname(__file__), "Login.java"), url + "verify-full", url + "disable"]
        self.assertRegex(subprocess.run(argv, capture_output=True, text=True, timeout=120, check=True).stdout, "^true\n.*pg_hba.conf rejects")

    def test_required_closes_plain_text(self):
        c = self.make(2, overrides={"postgresql/hba": ["host all all all md5"]})
        c.sslmode, c.variables = "require", {"PGSSLMODE": "verify-ca", "PGSSLROOTCERT": c["a"].secret.path("ca.crt")}
        self.start()

        def refuses(member):
            try:
                psycopg2.connect(member.dsn(), sslmode="disable").close()
            except psycopg2.OperationalError as error:
                return "pg_hba.conf rejects" in str(error)
            return False
        for m in c.members:
            self.assertFalse(refuses(m))
            m.overrides["tls/required"] = True
            m.agent.terminate(20)
            m.start_agent()
            c.wait("plain text is refused", lambda: refuses(m), BOUND, 0.5)
            self.settled()
            psycopg2.connect(m.dsn(), sslmode="verify-full", host=NAME, hostaddr="127.0.0.1", sslrootcert=m.secret.path("ca.crt")).close()
        self.links_are("tls")
        self.is_green()


if __name__ == "__main__":
    main()
