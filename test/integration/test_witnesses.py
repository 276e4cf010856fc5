#!/usr/bin/env python3
"""The status follows what clients get, whatever the cause: docs/POSTGRES_INTERNALS.md, Health checks."""
import contextlib
import os
import re
import time

import psycopg2

from base import BOUND, ClusterCase, main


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

    def test_checks_that_every_probe_skips_are_reported(self):
        self.primary.superuser("ALTER ROLE app SUPERUSER")
        with self.transaction(self.primary, "LOCK pg_stat_replication", dbname="postgres"):
            for problem in ("restart-pending-unchecked", "restart-due-unchecked"):
                self.reported(self.primary, problem, "an earlier query of the agent has not returned")
        self.green()
        self.assertIs(self.c.primary(), self.primary)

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
