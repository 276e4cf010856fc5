#!/usr/bin/env python3
"""What applications do to a pool besides their statements: migrations and bulk loads (docs/POOL.md)."""
import contextlib
import pathlib
import socket
import struct
import subprocess
import time
import urllib.parse

import psycopg2
from harness import BOUND, main, say  # first, since it puts the next ones on the path

import client_libraries
from pool.pool_case import PoolCase, query, settled
from workload import Session

READER = pathlib.Path(__file__).with_name("reader.py")


class Migration(PoolCase):
    def start_reader(self, driver, pool, columns):
        argv = [*client_libraries.python(READER, "psycopg[binary]==3.3.11", "asyncpg==0.32.0"), driver, pool.url(), str(columns)]
        process = self.enterContext(subprocess.Popen(argv, stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        self.assertEqual(process.stdout.readline(), f"{columns - 1}\n")
        return process

    def test_prepared_statements_recover_in_all_pools(self):
        c = self.make(pools=2)
        primary = self.start()
        primary.sql("CREATE TABLE orders AS SELECT 1 AS id")
        clients = self.clients()
        for columns in (2, 3):
            readers = [self.start_reader(driver, pool, columns) for driver in ("psycopg", "asyncpg") for pool in self.pools]
            primary.sql(f"ALTER TABLE orders ADD note_{columns} text")
            began = time.monotonic()
            for reader in readers:
                reader.communicate(timeout=BOUND)
                self.assertEqual(reader.returncode, 0)
            say(f"all had read {columns} columns ten times after {time.monotonic() - began:.1f} s")
        self.assertEqual(self.finish(clients), [], c.describe())

    def test_statements_that_stay_stale_are_reported(self):
        self.make()
        self.start().sql("CREATE TABLE orders AS SELECT 1 AS id")
        with contextlib.closing(Session(self.c.primary().dsn(), BOUND)) as session:
            session.run("PREPARE everything AS SELECT * FROM orders; ALTER TABLE orders ADD note text")

            def reported():
                with self.assertRaisesRegex(psycopg2.Error, "cached plan"):
                    session.run("EXECUTE everything")
                return "pool.stale-statements" in self.problems()
            self.wait("it is reported", reported)
        self.wait_well()

    def test_the_command_renews_the_server_connections_and_keeps_the_clients(self):
        self.make()
        self.start()
        session = self.session()
        before = session.run("SELECT pg_backend_pid()")
        self.assertEqual(session.run("SELECT pg_backend_pid()"), before)
        argv = [*self.pool.argv, "--reconnect"]
        subprocess.run(argv, user=self.c.user, check=True, timeout=BOUND)
        self.assertNotEqual(session.run("SELECT pg_backend_pid()"), before)
        clients = self.clients(8)
        for _ in range(100):  # many meet a login that the one before has caused
            subprocess.run(argv, user=self.c.user, check=True, timeout=BOUND, stdout=subprocess.DEVNULL)
        self.assertEqual(self.finish(clients), [])
        self.pool.close()
        answer = subprocess.run(argv, user=self.c.user, check=False, timeout=BOUND, capture_output=True, text=True)
        self.assertEqual(answer.returncode, 1)
        self.assertIn("PgBouncer could not be asked", answer.stderr)


class SettingsAtLogin(PoolCase):
    def check(self, **settings):
        self.make(parameters={"track_extra_parameters": "statement_timeout"}, **settings)
        self.start().superuser("CREATE ROLE owner; GRANT owner TO app; ALTER ROLE app SET role = owner; REVOKE ALL ON FUNCTION pg_terminate_backend FROM PUBLIC", "app")
        logins = {("one", "0"): "-c search_path=one", ("two", "9s"): "-c search_path=two -c statement_timeout=9s", ('"$user", public', "0"): "",
                  ('"$user", public', "8s"): "-c statement_timeout=8s"}
        for _ in range(3):
            sessions = {expected: self.session(f"{self.pool.url()}?options={urllib.parse.quote(options)}") for expected, options in logins.items()}
            for expected, session in list(sessions.items()) * 5:
                self.assertEqual(session.run("SELECT current_setting('search_path'), current_setting('statement_timeout')"), [expected])
            for session in sessions.values():
                session.close()

    def test_each_client_keeps_its_own_in_transaction_mode(self):
        self.check()
        plain = self.session()
        self.wait("status names the cost", lambda: query(f"{self.pool.url()}?options=-cstatement_timeout%3D9s") and "pool.reconnects" in self.problems())
        self.assertLess(len({plain.run("SELECT pg_backend_pid()")[0] for _ in range(50)}), 10, "others keep their server connections")

    def test_and_in_session_mode_where_all_else_is_discarded_too(self):
        self.check(mode="session")
        query(self.pool.url(), "CREATE TEMP TABLE left_over (); SELECT pg_advisory_lock(1); PREPARE p AS SELECT; SET work_mem = '77MB'")
        left = "SELECT to_regclass('left_over'), (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'), current_setting('work_mem')"
        self.wait("nothing is left", lambda: query(self.pool.url(), left) == [(None, 0, "4MB")])


class BulkLoad(PoolCase):
    def copy_at_once(self):
        """A client that has sent a whole COPY without waiting for the server's consent, as pgx does."""
        connection = psycopg2.connect(self.pool.url(), sslmode="disable")
        self.addCleanup(connection.close)
        connection.autocommit = True
        messages = [(b"Q", b"COPY writes FROM STDIN\0"), (b"d", b"bulk\t1\n"), (b"c", b"")]
        with socket.fromfd(connection.fileno(), socket.AF_INET, socket.SOCK_STREAM) as raw:
            raw.settimeout(BOUND)
            raw.sendall(b"".join(kind + struct.pack("!i", len(body) + 4) + body for kind, body in messages))
            answer = b""
            while not answer.endswith(b"Z\0\0\0\5I"):
                answer += raw.recv(4096) or self.fail(answer)
        return connection

    def test_a_client_without_a_transaction_refuses_no_switchover(self):
        c = self.make()
        primary = self.start()
        clients, loader = self.clients(), self.copy_at_once()
        blocker = self.session(self.pool.url() + "?application_name=nightly-report")
        blocker.run("BEGIN; SELECT 1")
        self.assertIn("nightly-report", primary.ctl("switchover", check=False).stderr)
        loader.cursor().execute("SELECT 1")  # a switchover that is refused disconnects nobody
        blocker.run("COMMIT")
        primary.ctl("switchover")
        self.assertIsNot(settled(c), primary)
        self.assertEqual(query(self.pool.url(), "SELECT n FROM writes WHERE client = 'bulk'"), [(1,)])
        self.assertEqual(self.finish(clients), [], c.describe())


if __name__ == "__main__":
    main()
