#!/usr/bin/python3
"""The status follows what clients get, whatever the cause: docs/POSTGRES_INTERNALS.md, Health checks."""
import contextlib
import os
import re
import time

import psycopg2

from base import BOUND, ClusterCase, main
from harness import Cluster


class WitnessCase(ClusterCase):
    OPTIONS = {"n": 2, "profile": "fast"}

    def setUp(self):
        super().setUp()
        self.primary = self.c.primary()
        [self.standby] = [m for m in self.c.members if m is not self.primary]

    def problems(self, member):
        return {p["id"]: p["text"] for p in (member.status() or {}).get("problems", [])}

    def reported(self, member, problem, words="", meanwhile=lambda: None, timeout=BOUND):
        def so():
            meanwhile()
            text = self.problems(member).get(f"postgres.{problem}")
            return text and words in text
        self.c.wait(f"{problem} with '{words}'", so, timeout, 0.5)

    def passes(self, check="--check=all"):
        return self.primary.ctl("status", check, check=False).returncode == 0

    def green(self):
        self.c.wait("the check passes", self.passes, BOUND, 0.5)

    def attempt(self, statement, member=None, **login):
        with contextlib.suppress(psycopg2.Error), contextlib.closing(psycopg2.connect((member or self.primary).dsn(), **login)) as session:
            session.autocommit = True
            session.cursor().execute(statement)

    @contextlib.contextmanager
    def transaction(self, member, statement, **login):
        with contextlib.closing(psycopg2.connect(member.dsn(), **login)) as session:
            session.cursor().execute(statement)
            yield f"process {session.get_backend_pid()} "

    @contextlib.contextmanager
    def unreadable(self, file, member):
        path = os.path.join(member.data_dir, file)
        os.chmod(path, 0)
        try:
            yield
        finally:
            os.chmod(path, 0o600)


class Logins(WitnessCase):
    def test_a_locked_catalog_names_its_blocker_and_moves_nothing(self):
        self.primary.superuser("ALTER ROLE app SUPERUSER")
        with self.transaction(self.primary, "LOCK pg_class") as blocker:
            self.reported(self.primary, "no-client-served", blocker)
            self.assertFalse(self.passes("--check"))
        self.green()
        self.assertIs(self.c.primary(), self.primary)

    def test_a_lock_that_holds_up_all_logins_is_no_hang(self):
        self.primary.superuser("ALTER ROLE app SUPERUSER")
        before = [m.postmaster_pid() for m in self.c.members]
        for catalog in ("pg_authid", "pg_class"):
            with self.transaction(self.primary, f"LOCK {catalog}", dbname="postgres"):
                self.reported(self.primary, "login-fails")
                waiting = [len(m.database_pids()) for m in self.c.members]
                time.sleep(15)
                for m, count in zip(self.c.members, waiting):
                    self.assertLess(len(m.database_pids()), count + 6, f"the agents' logins pile up at {m.name} behind {catalog}")
            self.green()
            self.assertEqual([m.postmaster_pid() for m in self.c.members], before, catalog)

    def test_a_primary_hands_over_only_to_a_standby_that_does_better(self):
        file = self.primary.superuser("SELECT format('base/%s/PG_VERSION', oid) FROM pg_database WHERE datname = 'app'")
        self.c.standbys_have(self.primary)
        with self.unreadable(file, self.primary):
            with self.unreadable(file, self.standby):
                self.reported(self.primary, "no-client-served", "Permission denied")
                self.c.wait("the standby was tried", lambda: "the standby fails too" in self.primary.agent_text(), BOUND)
                self.assertEqual(self.primary.superuser("SELECT pg_is_in_recovery()"), "f")
            self.c.wait_primary(other_than=self.primary).sql("CREATE TABLE served ()")
        self.assertRegex(self.standby.ctl("why").stdout, r"Why +\w handed over because the primary refuses all new clients")
        self.green()


class LockedCatalog(WitnessCase):
    def lose_the_primary(self, catalog):
        self.primary.superuser("ALTER ROLE app SUPERUSER")
        with contextlib.closing(psycopg2.connect(self.primary.dsn(), dbname="postgres")) as locker:
            with contextlib.closing(psycopg2.connect(self.primary.dsn())) as writer:
                writer.autocommit = True
                cursor = writer.cursor()
                cursor.execute(f"CREATE TABLE kept_{catalog} (i int); SET synchronous_commit = remote_apply")
                cursor.execute(f"INSERT INTO kept_{catalog} VALUES (1)")  # fills the session's catalog cache
                locker.cursor().execute(f"LOCK {catalog}")
                cursor.execute(f"INSERT INTO kept_{catalog} VALUES (1)")  # so the standby has replayed the lock
                self.primary.kill_all()
        successor = self.c.wait_primary(BOUND, other_than=self.primary)
        self.assertEqual(successor.superuser(f"SELECT count(*) FROM kept_{catalog}", "app"), "2")
        self.primary.start()
        self.c.wait_ready(BOUND)

    def test_failover_while_logins_wait(self):
        self.lose_the_primary("pg_authid")

    def test_failover_while_queries_wait(self):
        self.lose_the_primary("pg_proc")


class Databases(WitnessCase):
    def test_no_outage_while_any_database_serves(self):
        """Also if it is one that gets no regular visits."""
        def file_of(database):
            return self.primary.superuser(f"SELECT format('base/%s/PG_VERSION', oid) FROM pg_database WHERE datname = '{database}'")
        self.primary.superuser("CREATE DATABASE small CONNECTION LIMIT 2")
        self.addCleanup(self.primary.superuser, "DROP DATABASE small")
        with self.unreadable(file_of("app"), self.primary):
            self.reported(self.primary, "clients-fail", "app")
            self.primary.superuser("CREATE TABLE orders ()")
            self.addCleanup(self.primary.superuser, "DROP TABLE orders")
            with self.unreadable(file_of("small"), self.primary):
                self.primary.superuser("ALTER DATABASE small CONNECTION LIMIT -1")
                self.c.wait("both are named", lambda: "database small" in str(self.primary.status()), BOUND, 0.5)
                self.assertNotIn("postgres.no-client-served", self.problems(self.primary))
        self.green()
        self.assertIs(self.c.primary(), self.primary)

    def test_transaction_ids_that_have_run_out_are_critical_and_move_nothing(self):
        p = self.primary
        p.sql("CREATE TABLE history ()")
        with self.transaction(p, "LOCK history IN SHARE UPDATE EXCLUSIVE MODE"):  # keeps autovacuum from it
            old = f"'{int(p.superuser('SELECT txid_current()')) + 2**31 + 500_000}'"
            p.superuser(f"UPDATE pg_class SET relfrozenxid = {old} WHERE relname = 'history'; UPDATE pg_database SET datfrozenxid = {old} WHERE datname = 'app'", "app")
            p.superuser("VACUUM FREEZE")  # sets the server's limit
            with self.assertRaisesRegex(psycopg2.Error, "not accepting commands"):
                p.sql("INSERT INTO history DEFAULT VALUES")
            self.reported(p, "writes-refused", "wraparound")
            self.assertFalse(self.passes("--check"))
            self.c.wait("the metric", lambda: re.search(r"(?m)^mainstay_writable\S* 0$", p.http("/metrics", 10)[1]), BOUND, 0.5)
            time.sleep(15)  # longer than a handover takes to begin
        p.superuser("VACUUM", "app")
        self.green()
        p.sql("DROP TABLE history")
        self.assertIs(self.c.primary(), p)

    def test_a_scraped_database_can_be_copied_renamed_and_dropped(self):
        def scraped(database):
            self.primary.http("/metrics", 10)
            return self.primary.superuser(f"SELECT 1 FROM pg_stat_activity WHERE datname = '{database}' AND application_name = 'mainstay_metrics'")
        self.primary.superuser("CREATE DATABASE one")
        for database, statement in (("one", "CREATE DATABASE two TEMPLATE one"), ("two", "ALTER DATABASE two RENAME TO three"), ("three", "DROP DATABASE three")):
            self.c.wait(f"a session in {database}", lambda database=database: scraped(database), BOUND)
            self.primary.superuser(statement)
        self.primary.superuser("DROP DATABASE one")


class Relaying(Cluster):
    relay = True


class Log(WitnessCase):
    CLUSTER = Relaying
    OPTIONS = {**WitnessCase.OPTIONS, "overrides": {"postgresql/hba": ["local all all reject", "host all app all scram-sha-256", "host all all all reject"]}}

    def test_errors_of_the_server_count_while_they_recur(self):
        self.primary.sql("CREATE TABLE orders AS SELECT 1 AS id")
        self.primary.superuser("CHECKPOINT")

        def clients():
            self.attempt("SELECT FROM orders")
            self.attempt("SELECT", user="postgres")
        with self.unreadable(self.primary.sql("SELECT pg_relation_filepath('orders')")[0][0], self.primary):
            self.reported(self.primary, "client-errors", "Permission denied", clients)
            self.reported(self.primary, "superuser-rejected", "", clients)
        self.green()
        self.assertIs(self.c.primary(), self.primary)

    def test_errors_in_a_function_and_short_lock_timeouts_count(self):
        self.primary.sql("CREATE TABLE stock AS SELECT 1 AS id; CREATE TABLE prices ()")
        self.primary.superuser("CHECKPOINT")

        def clients():
            self.attempt("DO 'BEGIN PERFORM FROM stock; END'")
            self.attempt("SET lock_timeout = 1; SELECT FROM prices")
        with self.unreadable(self.primary.sql("SELECT pg_relation_filepath('stock')")[0][0], self.primary), self.transaction(self.primary, "LOCK prices") as blocker:
            self.reported(self.primary, "client-errors", "Permission denied", clients)
            self.reported(self.primary, "table-locked", blocker, clients)
        self.green()

    def test_mistakes_and_closed_databases_are_no_problem(self):
        self.primary.superuser("CREATE DATABASE private")
        self.primary.superuser("REVOKE CONNECT ON DATABASE private FROM PUBLIC")
        self.primary.superuser("CREATE DATABASE closed ALLOW_CONNECTIONS false")
        self.green()
        raised = "DO $$BEGIN RAISE disk_full; END$$"
        end = time.monotonic() + 35  # a round of visits, and the time for which an error must last
        while time.monotonic() < end:
            for statement in (raised, f"SET exit_on_error = on; {raised}", "SELECT 1/0", "SELECT FROM pg_authid", "SET statement_timeout = 1; SELECT pg_sleep(1)"):
                self.attempt(statement)
            self.attempt("SELECT", password="wrong")
            self.attempt("SELECT", dbname="private")
            self.primary.superuser("CREATE DATABASE copy TEMPLATE private")
            time.sleep(2)  # it may get a visit
            self.primary.superuser("DROP DATABASE copy")
            self.assertEqual([p for m in self.c.members for p in self.problems(m) if "client" in p], [])


class LogFile(WitnessCase):
    def test_a_log_without_errors_proves_nothing(self):
        def log_from(level):
            self.primary.overrides["postgresql/parameters/log_min_messages"] = level
            self.primary.write_config()
            self.primary.ctl("reload", self.primary.name)
        log_from("panic")
        self.reported(self.primary, "client-errors", "log_min_messages")
        log_from(None)
        self.c.wait("it is known again", lambda: "postgres.client-errors" not in self.problems(self.primary), BOUND, 0.5)

    def test_a_subscription_that_fails(self):
        self.primary.superuser(f"CREATE SUBSCRIPTION s CONNECTION 'host={self.primary.run_dir} port=1' PUBLICATION p WITH (connect = false, synchronous_commit = on);"
                               "ALTER SUBSCRIPTION s ENABLE")
        self.reported(self.primary, "background-errors", "subscription")
        self.primary.superuser("ALTER SUBSCRIPTION s DISABLE")


class Subscriptions(WitnessCase):
    OPTIONS = {**WitnessCase.OPTIONS, "overrides": {"postgresql/parameters/wal_level": "logical"}}

    def test_one_that_disables_itself(self):
        p = self.primary
        if int(p.superuser("SHOW server_version_num")) < 150000:
            self.skipTest("disable_on_error came with PostgreSQL 15")
        for database in ("app", "postgres"):
            p.superuser("CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1)", database)
        p.superuser("CREATE PUBLICATION p FOR TABLE orders", "app")
        p.superuser("SELECT pg_create_logical_replication_slot('shop', 'pgoutput')", "app")
        p.superuser(f"CREATE SUBSCRIPTION shop CONNECTION 'host={p.run_dir} port={p.pg_port} dbname=app user=postgres' PUBLICATION p"
                    " WITH (create_slot = false, disable_on_error, synchronous_commit = on)")
        self.reported(p, "subscription-stopped", "shop")
        p.superuser("TRUNCATE orders; ALTER SUBSCRIPTION shop ENABLE")
        self.c.wait("it ends", lambda: "postgres.subscription-stopped" not in self.problems(p), BOUND, 0.5)

    def test_one_that_waits_for_a_slot_that_no_standby_uses(self):
        p = self.primary
        if int(p.superuser("SHOW server_version_num")) < 170000:
            self.skipTest("synchronized_standby_slots came with PostgreSQL 17")

        def wait_for(slots):
            p.overrides["postgresql/parameters/synchronized_standby_slots"] = slots
            p.write_config()
            p.ctl("reload", p.name)
        p.superuser("CREATE TABLE events (id int); CREATE PUBLICATION events FOR TABLE events", "app")
        p.superuser("CREATE TABLE events (id int)")
        p.superuser("SELECT pg_create_logical_replication_slot('events', 'pgoutput', failover => true), pg_create_physical_replication_slot('unused', true)", "app")
        p.superuser(f"CREATE SUBSCRIPTION events CONNECTION 'host={p.run_dir} port={p.pg_port} dbname=app user=postgres' PUBLICATION events"
                    " WITH (create_slot = false, copy_data = false, failover, synchronous_commit = on)")
        wait_for("unused")
        self.reported(p, "decoding-waits", "synchronized_standby_slots", lambda: p.superuser("INSERT INTO events VALUES (1)", "app"))
        wait_for(None)
        self.c.wait("it ends", lambda: "postgres.decoding-waits" not in self.problems(p), BOUND, 0.5)
        self.assertEqual(p.superuser("SELECT count(*) FROM events"), p.superuser("SELECT count(*) FROM events", "app"))


class Progress(WitnessCase):
    OPTIONS = {**WitnessCase.OPTIONS, "overrides": {"postgresql/parameters/max_standby_streaming_delay": "-1", "postgresql/parameters/autovacuum_freeze_max_age": "100000"}}

    def test_a_report_that_blocks_replay(self):
        self.primary.sql("CREATE TABLE report (i int)")
        self.c.standbys_have(self.primary)
        with self.transaction(self.standby, "SELECT FROM report") as blocker:
            self.primary.sql("TRUNCATE report; INSERT INTO report SELECT generate_series(1, 100000)")
            self.reported(self.standby, "replay-behind", blocker, timeout=60 + BOUND)
            self.c.wait("the lag is shown", lambda: " MB " in self.primary.ctl("status").stdout, BOUND)
        self.green()

    def test_readers_of_a_standby_wait_for_a_replayed_lock(self):
        self.primary.sql("CREATE TABLE prices ()")
        with self.transaction(self.primary, "LOCK prices"):
            self.reported(self.standby, "table-locked", "on the primary", lambda: self.attempt("SET lock_timeout = '5s'; SELECT FROM prices", self.standby), 30 + BOUND)
        self.green()

    def test_a_forgotten_transaction(self):
        self.primary.sql("CREATE TABLE stock ()")
        with self.transaction(self.primary, "LOCK stock") as blocker:
            self.attempt("DO $$BEGIN FOR i IN 1..26000 LOOP PERFORM txid_current(); ROLLBACK; END LOOP; END$$")
            self.reported(self.primary, "vacuum-horizon")
            self.reported(self.primary, "table-locked", blocker, lambda: self.attempt("SET statement_timeout = '5s'; SELECT FROM stock"))
            time.sleep(5)  # the client pauses, for longer than a round of the check
            self.assertIn("postgres.table-locked", self.problems(self.primary))
        self.green()


class Users(WitnessCase):
    OPTIONS = {**WitnessCase.OPTIONS, "overrides": {"postgresql/users": [{"name": "shop"}], "postgresql/databases": [{"name": "shop", "owner": "shop"}, {"name": "other"}]}}

    def test_a_configured_user_is_locked_out(self):
        self.c.wait("its database", lambda: self.primary.superuser("SELECT 1 FROM pg_database WHERE datname = 'shop'"), BOUND)
        self.primary.superuser("REVOKE CONNECT ON DATABASE shop FROM PUBLIC, shop")
        self.reported(self.primary, "user-locked-out", "CONNECT")
        self.primary.superuser("GRANT CONNECT ON DATABASE shop TO shop; ALTER ROLE shop SET default_transaction_read_only = on")
        self.reported(self.primary, "user-locked-out", "cannot write")
        self.primary.superuser("ALTER ROLE shop IN DATABASE shop SET default_transaction_read_only = off")
        self.green()

    def test_a_users_own_setting_brings_no_text_into_an_alert(self):
        self.primary.sql("ALTER ROLE CURRENT_USER SET local_preload_libraries = phone, '/root/phone'")
        self.reported(self.primary, "session-library", "the role app")
        self.assertNotIn("phone", self.primary.ctl("status", "--check=all", "-o", "json", check=False).stdout)
        self.primary.superuser("ALTER ROLE app RESET ALL")
        self.green()

    def test_configured_names_vanish(self):
        self.c.wait("the databases", lambda: self.primary.superuser("SELECT count(*) FROM pg_database WHERE datname IN ('shop', 'other')") == "2", BOUND)
        self.primary.superuser("ALTER ROLE shop RENAME TO former; ALTER DATABASE other RENAME TO former")
        self.reported(self.primary, "user-locked-out", "user shop")
        self.reported(self.primary, "database-closed", "database other")
        self.primary.superuser("ALTER ROLE former RENAME TO shop; ALTER DATABASE former RENAME TO other")
        self.green()


if __name__ == "__main__":
    main()
