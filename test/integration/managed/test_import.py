#!/usr/bin/env python3
"""Imports from imitations of RDS, Cloud SQL and Azure: the copy, what status names, the cutover and the rollback (docs/FROM_MANAGED.md)."""
import contextlib
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import procs
from base import main, say
from harness import APP, Failure
from managed.providers import AZURE, CHANGES, CLOUD_SQL, RDS, SUPABASE, ImportCase, transaction
from source_sites import Link, Site, assert_nothing_lost
from workload import Load, Session


class Import(ImportCase):
    def closing_session(self, server, options=""):
        return self.enterContext(contextlib.closing(Session(f"{server.dsn()} {options}", 30)))

    def test_rds_13_under_writes(self):
        site = self.site(2, RDS, 13, datestyle="sql, dmy", intervalstyle="sql_standard", extra_float_digits=-3)
        old = site.old
        old.add_shop("TEMPLATE template0 ENCODING LATIN1 LOCALE 'C'")
        old.admin(f"ALTER DATABASE {APP} SET DateStyle = ISO")
        load = self.writes_to(old, *site.members)
        leader = site.begin()
        self.assertIn("not imported: DateStyle, IntervalStyle", "".join(m.agent_text() for m in site.members))
        self.assertFalse(leader.accepts_writes())
        self.assertEqual([leader.http(path)[0] for path in ("/primary", "/standby-leader", "/readyz")], [503, 200, 200])
        old.app(CHANGES + "SELECT lo_unlink(7003)", "shop")
        old.admin(f"GRANT readers TO {APP}")
        self.assertRegex(site.verify().stdout, "(?s)count as equal[^\n]*public.prices differs.*shop.public.orders: equal\n")
        site.wait_green()
        self.assertIn("could be promoted", site.ask("promote", "--dry-run").stdout)
        self.assertFalse(old.closed())

        began = procs.now_ns()
        self.assertRegex(" ".join(site.ask("promote").stdout.split()), "last passed.*count as equal")
        site.wait_writes(load, 20)
        say(f"{load.outage(began)[0]:.2f} s without writes")
        self.assertFalse(old.accepts_writes())
        assert_nothing_lost(load, *site.members)
        self.assert_equal_contents(site, "shop")
        self.assertEqual(site.here(f"SELECT current_setting('search_path'), has_table_privilege('readers', 'orders', 'SELECT'), pg_has_role('{APP}', 'readers', 'USAGE'),"
                                   "has_database_privilege('readers', 'shop', 'CONNECT')", "shop"), '"$user", public, "A b"|t|t|f')
        self.assertEqual(site.here("SELECT rolsuper, rolcanlogin, has_function_privilege('rds_superuser', 'pg_read_file(text)', 'EXECUTE')"
                                   " FROM pg_roles WHERE rolname = 'rdsadmin'"), "f|f|f")
        site.wait("the materialized views are refreshed", lambda: site.here("TABLE grand", "shop") == "1010", 60)
        site.wait("the slots are dropped", lambda: not old.leftovers(), 60)
        site.wait_green()
        self.assert_refused(site, "demote", because='"shop" CONNECTION LIMIT 50')
        old.admin(f"ALTER DATABASE {APP} CONNECTION LIMIT -1")
        site.wait_problem("source.both-writable")

    def test_cloud_sql_whose_administrator_owns_tables_in_postgres(self):
        site = self.site(1, CLOUD_SQL, 16)
        old = site.old
        old.admin("CREATE TABLE big (id serial PRIMARY KEY, filler text); INSERT INTO big (filler) SELECT repeat('x', 1000) FROM generate_series(1, 70000)")
        old.prepare()
        self.assertRegex(site.source_verb("check", check=False).stdout, "(?s)name it in source.user.*problem: .*would become one")
        site.overrides.update({"source/user": "postgres", "postgresql/superuser": "mainstay_admin"})
        leader = site.begin()
        self.assert_refused(site, "promote", because="could not log in here: postgres")
        site.overrides["postgresql/users"].append({"name": "postgres", "password_file": site.secret("postgres", "postgres")})
        leader.write_config()
        site.ask("reload", leader.name)
        self.assertIn("has never run", " ".join(site.ask("promote").stdout.split()))
        self.assert_equal_contents(site, "postgres", APP)

        for key in [key for key in site.overrides if key.startswith("source/")]:
            del site.overrides[key]
        site.wait("the slots are dropped", lambda: not old.leftovers(), 60)
        leader.agent.kill()
        leader.start_agent()
        site.wait("an ordinary primary", site.announced_primary, 60)
        self.assertTrue(leader.accepts_writes())

    def test_azure_and_back(self):
        site = self.site(2, AZURE, 17)
        old, link = site.old, Link(site.ports, 0)
        self.addCleanup(link.cut)
        old.add_shop()
        site.overrides.update({"source/return_address": f"127.0.0.1:{link.port}", "postgresql/parameters/wal_level": "logical"})
        site.overrides["postgresql/users"].append({"name": "boss", "login": False})
        load = self.writes_to(old, *site.members)
        link.to = site.ports.take()
        leader = site.begin()
        self.assert_refused(site, "promote", because="cannot subscribe to this cluster")
        self.assertEqual(site.here("SELECT to_regrole('mainstay_rollback'), pg_has_role('boss', 'pg_execute_server_program', 'MEMBER')"), "|f")
        link.to = leader.pg_port
        site.ask("promote")
        site.wait_writes(load, 20)
        site.wait_green(120)
        standby = next(m for m in site.members if m is not leader)
        self.assertEqual(standby.superuser("SELECT count(*) FROM pg_replication_slots WHERE synced AND NOT temporary"), "2")
        site.ask("switchover")
        link.to = standby.pg_port
        site.wait_ready()
        site.here(f"SET ROLE {APP};" + CHANGES, "shop")
        # The source keeps its timeline, so one load would take its two times as primary for one.
        assert_nothing_lost(load, *site.members)
        load = Load(load.targets, writers=1, probe_pause=0.1, ids=load.ids, attempted=load.attempted).start()
        self.addCleanup(load.stop)
        site.wait_writes(load, 20)
        self.assertIn("shop.public.orders: equal", site.verify().stdout)
        site.wait("a rollback is possible", lambda: site.ask("demote", "--dry-run", check=False).returncode == 0, 60, 1)
        site.ask("demote")
        site.wait_writes(load, 20)
        self.assertIsNone(site.primary())
        assert_nothing_lost(load, old)
        self.assert_equal_contents(site, "shop")
        self.assertLessEqual(set(site.here("SELECT id FROM mainstay_rows").split()), set(old.app("SELECT id FROM mainstay_rows").split()))
        site.wait("the source has no subscription", lambda: old.superuser("SELECT count(*) FROM pg_subscription") == "0", 60)
        self.assert_refused(site, "promote", "--accept-loss", because="has handed back")

    def test_a_switchover_right_after_the_cutover_says_that_the_rollback_is_lost(self):
        site = self.site(2, version=16)
        link = Link(site.ports, 0)
        self.addCleanup(link.cut)
        site.overrides.update({"source/return_address": f"127.0.0.1:{link.port}", "postgresql/parameters/wal_level": "logical"})
        leader = site.begin()
        link.to = leader.pg_port
        site.wait_green(120)
        standby = next(m for m in site.members if m is not leader)
        site.ask("promote")
        said = site.ask("switchover").stdout
        kept = standby.superuser("SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'logical'") != "0"
        self.assertTrue(kept or "no usable copy of" in said, said)

    def test_the_password_of_a_rollback_ends_without_the_source(self):
        site = self.site(version=16)
        old, member = site.old, site.members[0]
        site.overrides.update({"source/return_address": f"127.0.0.1:{member.pg_port}", "postgresql/parameters/wal_level": "logical"})
        site.begin()
        self.assertNotIn("password", site.here("SELECT subconninfo FROM pg_subscription"))
        with self.assertRaisesRegex(Failure, "password is required"):
            old.admin("CREATE SUBSCRIPTION s CONNECTION 'passfile=f' PUBLICATION p WITH (connect = false)")
        site.ask("promote")
        site.wait("a rollback is possible", lambda: site.ask("demote", "--dry-run", check=False).returncode == 0, 60, 1)
        old.stop()
        del site.overrides["source/return_address"]
        member.agent.kill()
        member.start_agent()
        site.wait("a primary", site.announced_primary, 60)
        role = "SELECT rolcanlogin, rolpassword FROM pg_authid WHERE rolname = 'mainstay_rollback'"
        site.wait("the password is revoked", lambda: site.here(role) == "f|", 60)
        old.start()
        site.wait("the role is dropped", lambda: not site.here(role), 60)
        self.assertEqual(old.superuser("SELECT count(*) FROM pg_subscription"), "0")

    def test_what_neither_the_dump_nor_the_user_sees(self):
        site = self.site(1, SUPABASE, 16)  # whose administrator has BYPASSRLS
        old = site.old
        # pg_dump omits privileges that it takes for the initial ones.
        old.superuser("GRANT SELECT ON keyless TO PUBLIC; INSERT INTO pg_init_privs SELECT oid, tableoid, 0, 'e', relacl FROM pg_class WHERE relname = 'keyless'", APP)
        # As pg_cron keeps its jobs, in a database that is not imported.
        old.superuser("CREATE DATABASE jobs")
        old.superuser(f"CREATE SCHEMA cron; CREATE TABLE cron.job AS SELECT 7 AS jobid, true AS active, '{APP}' AS database;"
                      "GRANT USAGE ON SCHEMA cron TO PUBLIC; GRANT SELECT, UPDATE ON cron.job TO PUBLIC; ALTER TABLE cron.job ENABLE ROW LEVEL SECURITY", "jobs")
        self.closing_session(old, "dbname=jobs application_name='pg_cron scheduler'")
        site.overrides["source/databases"] = [APP]
        site.begin()
        self.assertIn("pg_cron", site.source_verb("check").stdout)
        site.wait_problem("import.schema-differs", "public.keyless has another owner or other privileges")
        self.assert_refused(site, "promote", because="The schemas differ")
        site.here("GRANT SELECT ON keyless TO PUBLIC")
        self.assert_refused(site, "promote", because="pg_cron that source.user cannot read")
        old.admin("ALTER ROLE mainstay_import BYPASSRLS")
        self.assert_refused(site, "promote", because="closed source: 7")
        old.admin("UPDATE cron.job SET active = false", "jobs")
        site.ask("promote")

    def test_bad_input_changes_nothing(self):
        site = self.site(version=15, max_replication_slots=1)
        old = site.old
        self.assertIn("password authentication failed", site.source_verb("check", check=False).stdout)
        old.superuser("ALTER ROLE rds_replication RENAME TO other")
        self.assertRaisesRegex(Failure, "may replicate already in source.user", old.prepare)
        old.superuser("ALTER ROLE other RENAME TO rds_replication")
        old.prepare()
        old.app("CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1'; CREATE INDEX ON keyless (f(n))")
        old.app("ALTER TABLE keyless ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE EXTENSION citext")
        old.superuser("UPDATE pg_extension SET extname = 'rare' WHERE extname = 'citext'", APP)
        site.overrides["source/recopy_limit"] = "1kB"
        checked = site.source_verb("check", check=False)
        self.assertEqual(checked.returncode, 1)
        for text in ("2 replication slots", "BYPASSRLS", "lacks extensions of the source: rare", "raise source.recopy_limit", "search_path: public.f"):
            self.assertIn(text, checked.stdout)
        site.start()
        site.wait("status names it", lambda: "extensions of the source: rare" in " ".join(site.ask("status", check=False).stdout.split()), 60, 0.5)
        self.assertEqual(old.leftovers(), [])

    def test_changes_of_the_schema(self):
        site = self.site(version=18)
        old = site.old
        old.app("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1); CREATE TABLE u (LIKE t INCLUDING ALL); INSERT INTO u TABLE t;"
                "INSERT INTO mainstay_probe VALUES (1), (2)")
        site.begin()
        site.here("UPDATE mainstay_probe SET id = 3 WHERE id = 2")
        site.here("DELETE FROM u")
        with ThreadPoolExecutor() as pool, contextlib.closing(Session(old.dsn(), 30)) as session:
            verifying = pool.submit(site.verify, check=False)
            while not verifying.done():
                session.run("UPDATE u SET n = n + 1 RETURNING pg_sleep(0.005)", timeout=30)
        verified = verifying.result()
        self.assertIn("public.u: DIFFERS: the copy lacks 1 rows", verified.stdout, verified.stderr)
        self.assertEqual(verified.returncode, 1, verified.stderr)
        self.assertIn("mainstay_probe: DIFFERS: the copy lacks 1 rows, and has 1 others", verified.stdout)

        migration = "CREATE TABLE fresh (id serial PRIMARY KEY); ALTER TABLE mainstay_rows ADD more int; ALTER TABLE u DROP CONSTRAINT u_pkey;"
        old.app(migration + "INSERT INTO fresh DEFAULT VALUES; INSERT INTO mainstay_rows (id, more) VALUES (1, 1);"
                "ALTER TABLE t ALTER n TYPE int USING n + 1")  # leaves the schema as it was, and nothing in the stream
        site.wait_problem("import.schema-differs", "table public.fresh is only at the source")
        site.wait_problem("import.not-streaming")
        old.app("UPDATE u SET n = 2")
        self.assert_refused(site, "promote", "--accept-loss", because="The schemas differ")
        site.here(f"SET ROLE {APP};" + migration)
        site.ask("promote")
        self.assert_equal_contents(site, APP)

    def test_a_column_is_widened_between_the_dump_and_the_snapshot(self):
        site = self.site()
        old, widen = site.old, "ALTER TABLE t ALTER price TYPE numeric(10, 4);"
        old.app("CREATE TABLE t (id int PRIMARY KEY, price numeric(10, 2))")
        old.prepare()
        with transaction(old, APP, "SELECT txid_current()"):
            site.start().wait_copying(f"open transactions to end; the oldest was that of {APP}, pid")
            old.app(widen + "INSERT INTO t VALUES (1, 1.2345)")
        site.wait_following()
        site.here(widen)
        site.ask("promote")
        self.assert_equal_contents(site, APP)

    def test_changes_that_leave_the_schemas_equal(self):
        site = self.site()
        old = site.old
        old.app("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1); INSERT INTO keyless VALUES (-1);"
                "ALTER TABLE keyless ADD CHECK (n > 0) NOT VALID; CREATE TABLE users (id int PRIMARY KEY);"
                "CREATE TABLE events (id int CONSTRAINT fk REFERENCES users, kind varchar CHECK (kind IN ('a', 'b'))) PARTITION BY LIST (id);"
                "CREATE INDEX ON events (id) WHERE kind IN ('a', 'b')")
        old.admin("CREATE USER rds_proxy_user")
        self.assertIn("refer to them: public.users", site.begin().agent_text())
        old.app("TRUNCATE users CASCADE; INSERT INTO users VALUES (1)")
        site.here("ALTER TABLE events DROP CONSTRAINT fk")
        site.wait("the stream has passed", lambda: site.here("TABLE users"), 60)
        partition = "CREATE TABLE today PARTITION OF events DEFAULT;"
        old.app(partition)
        site.here(f"SET ROLE {APP}; {partition} ALTER TABLE events ADD CONSTRAINT fk FOREIGN KEY (id) REFERENCES users; ALTER TABLE t DROP n, ADD n int")
        self.assert_refused(site, "promote", because="could not log in here: rds_proxy_user")
        old.admin("ALTER ROLE rds_proxy_user NOLOGIN")
        self.assert_refused(site, "promote", "--dry-run", because="violate the constraint keyless_n_check")
        old.app("UPDATE keyless SET n = 1")
        old.admin(f"ALTER DATABASE {APP} SET default_transaction_read_only = on; ALTER ROLE rds_proxy_user SET default_transaction_read_only = on")
        self.assertIn("default_transaction_read_only here: rds_proxy_user", " ".join(site.ask("promote").stdout.split()))
        self.assertEqual(site.holder().sql("SHOW transaction_read_only"), [("off",)])
        self.assert_equal_contents(site, APP)

    def test_the_source_goes_back_in_time_and_keeps_its_slots(self):
        site = self.site()
        old = site.old
        site.begin()
        old.stop()
        subprocess.run(["cp", "-a", old.data_dir, old.data_dir + "-earlier"], check=True)
        old.start().app("INSERT INTO mainstay_rows SELECT generate_series(1, 20000)")
        site.wait("the rows arrive", lambda: site.here("SELECT max(id) FROM mainstay_rows"), 60)
        old.stop(clean=False)
        old.data_dir += "-earlier"
        old.start().app("INSERT INTO mainstay_rows VALUES (0)")
        self.assertIn("has lost WAL", site.verify(check=False).stderr)
        # The stream would skip what follows the copy of a new table.
        site.here(f"SET ROLE {APP}; CREATE TABLE newer (id int PRIMARY KEY)")
        old.app("CREATE TABLE newer (id int PRIMARY KEY)")
        site.wait_problem("import.table-behind", "has lost WAL")
        old.app("INSERT INTO newer VALUES (1)")
        old.superuser("SELECT pg_switch_wal()")
        site.wait("the cutover", lambda: site.ask("promote", check=False).returncode == 0, 60, 1)
        self.assert_equal_contents(site, APP)

    def test_the_import_gives_way_to_the_sources_writes(self):
        site = self.site()
        old, member = site.old, site.begin()
        # The lock of CREATE INDEX CONCURRENTLY, which gets its turn before the agent can see that the key is gone.
        dropping, indexing = self.closing_session(old), self.closing_session(old)
        dropping.run("BEGIN; ALTER TABLE mainstay_rows DROP CONSTRAINT mainstay_rows_pkey")
        with ThreadPoolExecutor() as pool:
            locked = pool.submit(indexing.run, "BEGIN; LOCK mainstay_rows IN SHARE UPDATE EXCLUSIVE MODE", timeout=60)
            site.wait("it waits", lambda: old.app("SELECT pid FROM pg_locks WHERE NOT granted AND mode = 'ShareUpdateExclusiveLock'"), 60)
            dropping.run("COMMIT")
            locked.result()
        site.wait_problem("import.broken", "lost its key")
        old.app("UPDATE mainstay_rows SET id = 1")

        member.kill_all()
        again = self.closing(Site(1))
        again.overrides.update({key: value for key, value in site.overrides.items() if key.startswith("source/")}, **{"source/recopy_limit": "1kB"})
        again.start().wait("a new cluster that is refused names the slots", lambda: "slots keep WAL at the source: mainstay_import_" in str(again.statuses()), 60)

    def test_trouble_at_the_source(self):
        site = self.site()
        old = site.old
        old.app("CREATE TABLE t (id serial PRIMARY KEY); CREATE TABLE refers (id int REFERENCES t)")
        site.begin()
        old.superuser(r"ALTER ROLE mainstay_import PASSWORD 'a:b\c'")
        site.wait_problem("import.not-ready", "source.password_file")
        site.secret("source", r"a:b\c")
        old.stop(clean=False)
        old.start()
        old.app("TRUNCATE t CASCADE; INSERT INTO t VALUES (500)")
        site.wait("the stream runs again", lambda: site.here("TABLE t") == "500", 60, 0.5)
        anchor = old.superuser("SELECT min(slot_name::text) FROM pg_replication_slots")
        site.wait("the slot is dropped",
                  lambda: old.superuser(f"SELECT pg_drop_replication_slot(slot_name), 1 FROM pg_replication_slots WHERE slot_name = '{anchor}' AND NOT active"), 60)
        site.wait_problem("import.broken", anchor)
        self.assert_refused(site, "promote", "--accept-loss", because="has lost the replication slot")
        old.stop()
        self.assert_refused(site, "promote", because="--accept-loss")
        site.ask("promote", "--accept-loss")
        self.assertEqual(site.holder().sql("INSERT INTO t DEFAULT VALUES RETURNING id"), [(501,)])
        site.wait_problem("source.slot-left", "mainstay_import_")
        old.start()
        site.wait("the slots are dropped", lambda: not old.leftovers(), 60)


if __name__ == "__main__":
    main()
