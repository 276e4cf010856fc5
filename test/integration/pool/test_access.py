#!/usr/bin/env python3
"""Logins, TLS, settings, status and metrics of a pool (docs/POOL.md)."""
import os
import re
import resource
import subprocess
import sys

import psycopg2

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import pki
from base import BOUND, main
from harness import PG_BIN, Cluster
from links.wire import authority, intermediate, issue, self_signed
from pool.pool_case import PoolCase, query, settled


def ask(url, sql):
    try:
        return query(url, sql)
    except psycopg2.OperationalError:
        return None


def admits(url):
    return bool(ask(url, "SELECT 1"))


class Access(PoolCase):
    def test_passwords_act_as_without_a_pool(self):
        c, pool = self.make(Cluster(2)), self.pool
        primary = self.start()
        self.assertFalse(admits(pool.url(password="wrong")))
        self.assertFalse(admits(pool.url("nobody")))
        primary.superuser("CREATE ROLE ann LOGIN PASSWORD 'old'")
        self.assertEqual(query(pool.url("ann", "old"), "SELECT current_user"), [("ann",)])
        primary.superuser("ALTER ROLE ann PASSWORD 'new'")
        self.assertFalse(admits(pool.url("ann", "old")))
        for change, back in (("VALID UNTIL '2001-01-01'", "VALID UNTIL 'infinity'"), ("NOLOGIN", "LOGIN"), ("SUPERUSER", "NOSUPERUSER"),
                             ("REPLICATION", "NOREPLICATION"), ("PASSWORD NULL", "PASSWORD 'new'")):
            self.assertTrue(admits(pool.url("ann", "new")), pool.logs())
            primary.superuser(f"ALTER ROLE ann {change}")
            self.assertFalse(admits(pool.url("ann", "new")), change)
            primary.superuser(f"ALTER ROLE ann {back}")
        self.assertEqual(primary.superuser("SELECT usename FROM pg_roles, mainstay_pool.verifier(rolname) ORDER BY 1").split(), ["ann", "app"])
        self.assertFalse(admits(pool.url() + "?dbname=pgbouncer"))

        for value in ("on", "off"):
            primary.superuser(f"ALTER ROLE ann SET default_transaction_read_only = {value}")
            self.wait("new clients get it", lambda: ask(pool.url("ann", "new"), "SHOW transaction_read_only") == [(value,)])

        may_call = "SELECT has_function_privilege('app', to_regproc('mainstay_pool.verifier'), 'EXECUTE')"
        self.assertEqual(primary.superuser(may_call), "f")
        primary.superuser("ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO app; GRANT EXECUTE ON FUNCTION mainstay_pool.verifier TO PUBLIC")
        self.wait("the grant is taken back", lambda: primary.superuser(may_call) == "f")
        function = primary.superuser("SELECT 'mainstay_pool.verifier'::regproc::oid")

        verifier = "SELECT rolpassword FROM pg_authid WHERE rolname = 'mainstay_pool'"
        before = primary.superuser(verifier)
        (pool.home / "password").write_text("another")
        pool.configure(password_file=str(pool.home / "password"))
        self.wait_problem("pool.failing: .*password authentication failed")
        pool.password_file.write_text("another")
        self.wait("the members have it too", lambda: primary.superuser(verifier) != before)
        primary.ctl("restart", primary.name)
        self.assertTrue(admits(pool.url()), pool.logs())
        self.wait_well()
        self.assertEqual(primary.superuser("SELECT 'mainstay_pool.verifier'::regproc::oid"), function, "what is right is left alone")

        self.session(primary.dsn() + " application_name='mainstay hold pause-1'")
        c.wait_probes([primary])
        self.wait("only a superuser can ask for a hold", lambda: pool.metric("mainstay_pool_paused") == 0)
        self.assertLess(pool.metric("mainstay_pool_paused_seconds_total"), 25)

        del c.overrides["postgresql/pool_password_file"]
        primary.write_config()
        primary.ctl("reload", primary.name)
        self.wait("the role is locked", lambda: primary.superuser("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'mainstay_pool'") == "f")

    def test_an_intermediate_ca_needs_no_root(self):
        c, pool = self.make(Cluster(1)), self.pool
        self.certify(issue(intermediate(c.scratch.path, "issuing"), "DNS:localhost"))
        self.start()
        self.assertEqual(query(pool.url(), "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"), [(True,)])

    def test_a_full_pool_names_the_client_and_the_limit(self):
        self.make(Cluster(2))
        self.start()
        for _ in range(8):
            self.session()
        self.pool.configure(max_clients=6)
        self.wait("new clients are refused", lambda: not admits(self.pool.url()))
        self.wait("the warning", lambda: not admits(self.pool.url()) and re.search(r"Raise max_clients .*: 8 of \d+ are role app", self.problems()))
        self.pool.configure(max_clients=50)
        self.wait("new clients are admitted", lambda: admits(self.pool.url()))
        self.c.wait("the refusals of the last minute are forgotten", lambda: not self.problems(), 60 + BOUND, 1)

    def test_certificates_and_settings_change_under_load(self):
        c, pool = self.make(Cluster(2)), self.pool
        files = self_signed("localhost")
        secret = self.certify(files)
        c.overrides["tls/required"] = True
        for m in c.members:
            m.dsn = lambda plain=m.dsn(): plain + " sslmode=require"
        self.start()
        self.wait_problem("admits clients without TLS")
        clients = self.clients()
        self.assertEqual(query(pool.url() + "?sslmode=disable", "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"), [(True,)])
        ca = authority(c.scratch.path, "next")
        renewed = {**issue(ca, "IP:127.0.0.1"), "ca.crt": files["ca.crt"]}
        secret.write({**renewed, "tls.key": files["tls.key"]})
        self.wait_problem("pool.failing: .*tls.key")
        self.assertTrue(admits(f"{pool.url()}?sslmode=verify-ca&sslrootcert={secret.path('ca.crt')}"))
        secret.write(renewed)
        pool.configure(tls={**secret.config(), "required": True})
        self.wait("the new certificate is served", lambda: admits(f"{pool.url()}?sslmode=verify-full&sslrootcert={ca.cert}"))
        self.wait("plain text is refused", lambda: not admits(pool.url() + "?sslmode=disable"))
        for parameters, problem in (({"no_such_thing": "1"}, "PgBouncer refuses"), ({"pool_mode": "session"}, "pool_mode")):
            pool.configure(parameters=parameters)
            self.wait_problem(problem)
            self.assertTrue(pool.ready())
        pool.configure(parameters={"max_user_connections": "77"}, size=1)
        self.wait("the settings are in force", lambda: pool.metric("pgbouncer_config_max_user_connections") == 77)
        self.wait_well()
        hog = self.session()
        hog.run("BEGIN")
        self.wait_problem("pool.saturated")
        self.wait_problem("idle in transaction, for up to")
        hog.run("COMMIT")
        self.assertEqual(self.finish(clients), [])

        pool.configure(parameters={"no_such_thing": "1"})
        pool.close()
        pool.start()
        self.wait("it starts in spite of the typo", pool.ready)
        self.assertEqual(pool.metric("pgbouncer_config_max_user_connections"), 77)

        secret.write({**renewed, "ca.crt": self_signed("other")["ca.crt"]})
        pool.close()
        pool.start()
        self.wait("servers of another CA are refused", lambda: "certificate verify failed" in pool.logs())
        self.assertFalse(pool.ready())

    def test_2000_clients_share_20_connections_and_follow_to_a_member_that_was_not_listed(self):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 8192), hard))
        c, pool = self.make(), self.pool
        pool.configure(members=[f"localhost:{c['a'].pg_port}"])
        primary = self.start()
        if int(primary.superuser("SHOW server_version_num")) >= 160000:
            primary.superuser("SET scram_iterations = 1; ALTER ROLE app PASSWORD 'app'")  # or the logins take most of the time
        clients = [psycopg2.connect(pool.url(), connect_timeout=BOUND) for _ in range(2000)]
        self.wait("status counts them", lambda: "Pool        pool-0 serves 2000 clients" in primary.ctl("status").stdout)
        self.assertEqual(pool.metric('pgbouncer_pools_client_active_connections{database="app",user="app"}'), 2000)
        successor = c["c" if primary.name == "b" else "b"]
        primary.ctl("switchover", successor.name)
        for client in clients:
            client.cursor().execute("SELECT 1")
            client.commit()
            client.close()
        subprocess.run([os.path.join(PG_BIN, "pgbench"), "-n", "-c", "2000", "-t", "1", "-f", "-", pool.url()], check=True, timeout=3 * BOUND, text=True,
                       input="INSERT INTO writes SELECT 'many', pg_backend_pid() FROM pg_sleep(0.01)", stdout=subprocess.DEVNULL)
        rows, backends = settled(c).sql("SELECT count(*), count(DISTINCT n) FROM writes")[0]
        self.assertEqual(rows, 2000)
        self.assertIn(backends, range(2, 21))
        self.assertGreaterEqual(pool.metric('pgbouncer_stats_totals_sql_transactions_pooled_total{database="app"}'), 4000)
        self.assertEqual(pool.metric(f'mainstay_pool_primary{{member="{successor.name}"}}'), 1)
        subprocess.run(["promtool", "check", "metrics"], input=pool.http("/metrics", BOUND)[1], text=True, check=True, timeout=BOUND)


class Warnings(PoolCase):
    def test_a_users_role_and_schema_of_the_pools_name_are_left_alone(self):
        c, pool = self.make(Cluster(1)), self.pool
        password_file = c.overrides.pop("postgresql/pool_password_file")
        c.start()
        c.prepare()
        primary = c.wait_primary()
        primary.superuser("CREATE ROLE mainstay_pool LOGIN CREATEDB PASSWORD 'mine'; CREATE SCHEMA mainstay_pool; CREATE TABLE mainstay_pool.t AS SELECT 7")
        role = "SELECT r FROM pg_authid r WHERE rolname = 'mainstay_pool'"
        before = primary.superuser(role)
        c.overrides["postgresql/pool_password_file"] = password_file
        primary.write_config()
        primary.ctl("reload", primary.name)
        pool.start()
        self.wait_problem("pool.role: .*ALTER ROLE mainstay_pool RENAME")
        self.assertEqual(primary.superuser(role), before)
        self.assertTrue(admits(primary.dsn() + " user=mainstay_pool password=mine"))
        primary.superuser("ALTER ROLE mainstay_pool RENAME TO mine")
        self.wait_problem("pool.role: .*ALTER SCHEMA mainstay_pool RENAME")
        primary.superuser("ALTER SCHEMA mainstay_pool RENAME TO mine")
        self.wait_well()
        with self.assertRaisesRegex(psycopg2.OperationalError, "pg_hba.conf rejects"):
            query(primary.dsn() + " user=mainstay_pool")

        primary.superuser("ALTER TABLE mine.t SET SCHEMA mainstay_pool; DROP FUNCTION mainstay_pool.verifier")
        self.wait("the function is back", lambda: primary.superuser("SELECT to_regproc('mainstay_pool.verifier')"))
        primary.superuser("DROP ROLE mainstay_pool_managed; ALTER SCHEMA mainstay_pool OWNER TO app")
        self.wait("the schema is taken back", lambda: primary.superuser("SELECT has_schema_privilege('app', 'mainstay_pool', 'CREATE')") == "f")
        self.assertEqual(primary.superuser("TABLE mainstay_pool.t"), "7")
        self.wait("clients log in", lambda: admits(pool.url()))

    def test_refused_clients_and_too_large_a_size(self):
        self.make(Cluster(1), size=200)
        primary, pool = self.start(), self.pool
        self.wait_problem("pool.oversized: the pools may open 204 server connections")
        pool.configure(parameters={"max_db_connections": "10"})
        self.wait_well()
        primary.superuser("CREATE ROLE ann LOGIN PASSWORD 'app' CONNECTION LIMIT 0; SET password_encryption = md5; CREATE ROLE bob LOGIN PASSWORD 'app'")
        for url, problem in ((pool.url("ann"), "too many connections for role .*user ann, database app"), (pool.url("bob"), "MD5 password.*user bob"),
                             (pool.url() + "?options=-cwork_mem%3D1MB", "unsupported startup parameter")):
            self.wait(problem, lambda: not admits(url) and re.search(f"pool.failing: .*refused clients.*{problem}", self.problems()))
        self.assertTrue(pool.ready(), "it serves the other roles")
        self.wait("the log's copy is emptied", lambda: not (pool.home / "run" / "recent.log").stat().st_size)

    def test_no_client_gets_the_error_of_a_password_that_is_corrected(self):
        self.make(Cluster(1))
        pool, copy = self.pool, self.pool.home / "password"
        copy.write_text(pool.password_file.read_text())
        pool.configure(password_file=str(copy))
        primary = self.start()
        pool.password_file.write_text("another")
        self.wait_problem("a new login to the server fails")
        primary.superuser("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'mainstay_pool' AND application_name <> 'mainstay-pool'")
        self.wait("logins fail", lambda: not admits(pool.url()))
        self.wait_problem("a commit through it fails")
        copy.write_text("another")
        self.wait_well()
        self.assertTrue(admits(pool.url()), pool.logs())

    def test_required_tls_without_a_certificate_admits_nobody(self):
        c, pool = self.make(Cluster(1)), self.pool
        self.start()
        clients, secret = self.clients(), pki.Secret(os.path.join(c.secrets, "late"), c.own)
        pool.configure(tls={"cert": secret.path("tls.crt"), "key": secret.path("tls.key"), "required": True})
        self.wait_problem("pool.failing: .*has no certificate")
        self.assertFalse(admits(pool.url()) or pool.ready())
        secret.write(self_signed("localhost"))
        self.wait_well()
        self.assertEqual([admits(f"{pool.url()}?sslmode={mode}") for mode in ("require", "disable")], [True, False])
        clients += self.clients()
        pool.configure(tls={})
        self.wait("TLS is off again", lambda: admits(pool.url() + "?sslmode=disable"))
        self.assertEqual(self.finish(clients), [])


if __name__ == "__main__":
    main()
