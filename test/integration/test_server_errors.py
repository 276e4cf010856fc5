#!/usr/bin/env python3
"""The status reports errors that recur in the server's log, and what must move and does not: docs/POSTGRES_INTERNALS.md, Health checks."""
import time

from base import BOUND, main
from harness import Cluster
from test_witnesses import WitnessCase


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


if __name__ == "__main__":
    main()
