#!/usr/bin/env python3
"""The remedies that an import prints are followed, with no more rights at the source than the provider's administrator has.

`old.superuser` only makes the trouble, and `old.set_parameters` stands for the provider's console."""
import os
import re

from harness import APP, main  # first, since it puts the next ones on the path

from managed.providers import IMPORTER, RDS, ImportCase, old_minor_version, programs, said, transaction
from source_sites import PlainServer

# pg_restore and REFRESH run it with a search_path in which it does not find the other function.
LOST_FUNCTION = """CREATE FUNCTION helper(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1';
    CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT helper($1)';"""
SEARCH_PATH = "ALTER FUNCTION f SET search_path = public;"


def extension(name, like):
    """The SQL that makes the source seem to have that extension."""
    return f"CREATE EXTENSION {like}; UPDATE pg_extension SET extname = '{name}' WHERE extname = '{like}';"


class Remedies(ImportCase):
    def test_for_the_server(self):
        site = self.site(version=16, bin_dir=old_minor_version(), wal_level="replica", max_slot_wal_keep_size=-1, max_replication_slots=2, timezone="Asia/Tokyo",
                         shared_preload_libraries="pg_stat_statements", **{"pg_stat_statements.track": "all"})
        old, member = site.old, site.members[0]
        old.admin(f"CREATE USER {IMPORTER} PASSWORD 'secret'")
        old.superuser("SELECT pg_create_physical_replication_slot('mainstay_import_other'); REVOKE CONNECT ON DATABASE template1 FROM PUBLIC; DROP DATABASE postgres", APP)
        old.home = APP
        self.assertIn("name its databases in source.databases", said(site.source_verb("check", check=False)))
        site.overrides.update({"source/databases": [APP], "source/return_address": f"127.0.0.1:{member.pg_port}", "postgresql/parameters/max_logical_replication_workers": 0})
        with self.following(
                site,
                ("Logical decoding is off", "rds.logical_replication = 1"),
                ("could not end the source's sessions", "mainstay source prepare"),
                ("lacks the privileges of the database's owner", "mainstay source prepare"),
                ("lacks the privileges of these owners", "mainstay source prepare"),
                ("cannot replicate", "mainstay source prepare"),
                ("can fill the source's disk", "Set a limit there"),
                ("Slots of another import", "drop them as source.user with pg_drop_replication_slot()"),
                ("known faults in logical decoding", "Update it"),
                ("A rollback needs PostgreSQL 16.7", "Update it"),
                ("is Mainstay's superuser here", "set postgresql.superuser"),
                ("The cutover closes all databases", "Create an empty database postgres"),
                ("needs 2 replication slots", "Raise max_replication_slots"),
                ("max_logical_replication_workers is too low", "Set it to 1 in postgresql.parameters"),
                ("needs logical decoding here", "Set wal_level to logical"),
                ("are not imported: TimeZone", "Put its values into postgresql.parameters"),
                ("will record the password", "set pg_stat_statements.track to top"),
                ("may not set session_replication_role", "Grant it a role that may")):
            old.bin_dir = programs(16)
            old.set_parameters(wal_level="logical", max_slot_wal_keep_size="1GB", max_replication_slots=10, **{"pg_stat_statements.track": "top"})
            old.prepare()
            old.admin(f"CREATE DATABASE postgres; GRANT {RDS.group} TO {IMPORTER}")
            old.psql(IMPORTER, "SELECT pg_drop_replication_slot('mainstay_import_other')", APP)
            site.overrides.update({"postgresql/superuser": "mainstay_admin", "postgresql/parameters/max_logical_replication_workers": 1,
                                   "postgresql/parameters/wal_level": "logical", "postgresql/parameters/timezone": "Asia/Tokyo"})

        replica = PlainServer(site, "replica", old.bin_dir)
        replica.tool("pg_basebackup", "-D", replica.data_dir, "-h", old.run_dir, "-p", str(old.pg_port), "-U", RDS.superuser, "-c", "fast", "-R", "-N")
        site.set_source(replica.start().address)
        with self.following(site, ("is a read replica", "Name its primary"), ("because of these roles: postgres", "without login if it is not needed")):
            site.set_source(old.address)
            site.overrides["postgresql/users"].append({"name": "postgres", "login": False})
        replica.stop()
        site.begin()
        self.assertIn("`mainstay demote` goes back", said(site.ask("promote")))

    def test_for_a_database(self):
        site = self.site(version=16)
        old = site.old
        site.overrides.update({"source/databases": [APP], "source/recopy_limit": "100kB"})
        old.prepare()
        old.superuser(extension("timescaledb", "isn") + extension("rare", "seg") + f"""
            CREATE EXTENSION citext; CREATE TABLE settings (); ALTER EXTENSION citext ADD TABLE settings; GRANT SELECT ON settings TO {RDS.group};
            CREATE SCHEMA hidden; CREATE TABLE hidden.settings (); ALTER EXTENSION citext ADD TABLE hidden.settings;
            GRANT USAGE ON SCHEMA hidden TO {RDS.group}; GRANT SELECT ON hidden.settings TO {RDS.group};
            UPDATE pg_extension SET extconfig = '{{settings,hidden.settings}}'::regclass[], extcondition = '{{"",""}}' WHERE extname = 'citext';
            REVOKE EXECUTE ON FUNCTION pg_replication_slot_advance FROM PUBLIC; GRANT EXECUTE ON FUNCTION pg_replication_slot_advance TO {RDS.group};
            CREATE FUNCTION watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'; CREATE EVENT TRIGGER watch ON sql_drop EXECUTE FUNCTION watch();
            UPDATE pg_event_trigger SET evtowner = '{APP}'::regrole; CREATE EXTENSION postgres_fdw; GRANT USAGE ON FOREIGN DATA WRAPPER postgres_fdw TO {APP}""", APP)
        old.app(LOST_FUNCTION + """CREATE INDEX ON keyless (f(n)); CREATE TABLE log AS SELECT generate_series(1, 5000) AS id;
            CREATE TABLE private (id int PRIMARY KEY); INSERT INTO private VALUES (1); ALTER TABLE private ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
            CREATE RULE told AS ON DELETE TO log DO ALSO NOTIFY log; ALTER TABLE log ENABLE ALWAYS RULE told;
            CREATE TABLE parent (a int); CREATE TABLE child (c int) INHERITS (parent); ALTER TABLE parent ADD z int; CREATE TABLE grandchild () INHERITS (child);
            CREATE TABLE late (c int) INHERITS (parent); INSERT INTO child (a, c, z) VALUES (1, 2, 3);
            CREATE TABLE bills (net int, tax int GENERATED ALWAYS AS (helper(net)) STORED);
            CREATE PUBLICATION own; CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw; CREATE USER MAPPING FOR app SERVER far OPTIONS (user 'far')""")
        with self.following(
                site,
                ("cannot read these tables of extensions", "Grant it a role that can"),
                ("may not use these schemas of extensions", "grant source.user the role that you did that with"),
                ("may not call these functions", "Grant it a role that may"),
                ("forced row security hides rows", "NO FORCE ROW LEVEL SECURITY"),
                ("would act a second time", "Use plain ENABLE"),
                ("only a superuser could own these event triggers", "Drop them"),
                ("cannot move the data of these extensions", "source.skip_extensions"),
                ("lacks extensions of the source", "source.skip_extensions"),
                ("with an empty search_path", "ALTER FUNCTION ... SET search_path"),
                ("are computed again", "DROP EXPRESSION"),
                ("app.public.log", "a primary key or REPLICA IDENTITY FULL")):
            old.admin(f"GRANT {RDS.group} TO {IMPORTER}; ALTER TABLE private NO FORCE ROW LEVEL SECURITY; ALTER TABLE log ENABLE RULE told, REPLICA IDENTITY FULL;"
                      "DROP EVENT TRIGGER watch; ALTER TABLE bills ALTER tax DROP EXPRESSION;" + SEARCH_PATH, APP)
            site.overrides["source/skip_extensions"] = ["timescaledb", "rare"]
        old.superuser("DROP EXTENSION citext; DROP SCHEMA hidden", APP)  # the image's citext lacks those tables
        self.assertRegex(said(site.source_verb("check")), "(?=.*in another order: public.child, public.grandchild Name the columns)"
                         "(?=.*are left out: own Create them here after the cutover)(?=.*other options: far Set them here after the cutover)")
        site.start().wait_following()
        site.ask("promote")
        site.here(f"CREATE EVENT TRIGGER watch ON sql_drop EXECUTE FUNCTION watch(); SET ROLE {APP}; CREATE PUBLICATION own;"
                  f"ALTER USER MAPPING FOR {APP} SERVER far OPTIONS (user 'far')")
        self.assertEqual(site.here("TABLE private; TABLE child; SELECT a, c, z FROM child; TABLE late").split(), ["1", "1|3|2", "1|2|3"])

    def test_for_the_first_copy(self):
        site = self.site()
        old, member = site.old, site.members[0]
        old.app(LOST_FUNCTION + "CREATE INDEX ON keyless (f(n))")
        old.app("CREATE TABLE offers (until timestamptz CONSTRAINT ahead CHECK (until >= now()), id int PRIMARY KEY CONSTRAINT fk REFERENCES mainstay_rows)")
        # Checked before "ahead", which then fails while the copy of another table is held.
        old.app("ALTER TABLE offers ADD CONSTRAINT a_pause CHECK (pg_sleep(3)::text = '')")
        old.app("CREATE TABLE wrong (id int REFERENCES mainstay_rows)")
        unchecked = "SET session_replication_role = replica;"  # as a tool for migrations leaves such rows
        old.superuser(unchecked + "INSERT INTO offers VALUES (now(), 1)", APP)
        hold = old.hold_the_copy()
        site.start().wait_copying("run the SQL of `mainstay source prepare`")
        old.prepare()
        site.wait_copying("needs ALTER FUNCTION ... SET search_path")
        old.admin(SEARCH_PATH, APP)

        def add_again(name, definition):
            old.admin(f"ALTER TABLE offers DROP CONSTRAINT {name}, ADD CONSTRAINT {name} {definition} NOT VALID", APP)
        site.wait_copying('violates check constraint "ahead".*add it again as NOT VALID')
        self.assertNotIn("MB copied", str(member.status()))
        add_again("ahead", "CHECK (until >= now())")
        site.wait_copying()
        status = member.status()
        self.assertNotIn("creating the cluster failed", str([status["warnings"], status["members"]]))
        os.remove(hold)
        site.wait_copying('violates foreign key constraint "fk".*add it again as NOT VALID')
        old.superuser(unchecked + "INSERT INTO wrong VALUES (1)", APP)  # not earlier, or either key's error might come first
        add_again("fk", "FOREIGN KEY (id) REFERENCES mainstay_rows")
        site.wait_copying('violates foreign key constraint "wrong_id_fkey".*Correct those rows at the source')
        old.admin("UPDATE wrong SET id = NULL", APP)
        site.wait_following(180)

        section = site.remove_section()
        site.wait_problem("source.unset", "Add the section source again")
        site.overrides.update(section)
        site.restart_agents()
        site.wait_following()
        self.assert_refused(site, "promote", "--source-stopped", because="omit --source-stopped")
        unlogged, publication = "ALTER TABLE mainstay_probe SET UNLOGGED;", old.admin("SELECT min(pubname::text) FROM pg_publication", APP)
        old.psql(IMPORTER, f"BEGIN; ALTER PUBLICATION {publication} DROP TABLE mainstay_probe; {unlogged} INSERT INTO mainstay_probe VALUES (1); COMMIT", APP)
        site.here(unlogged)
        site.ask("promote")
        self.assert_equal_contents(site, APP)

    def test_for_a_trigger_that_has_acted_twice(self):
        site = self.site(version=16)
        old, member = site.old, site.members[0]
        site.overrides.update({"source/return_address": f"127.0.0.1:{member.pg_port}", "postgresql/parameters/wal_level": "logical"})
        old.app("CREATE TABLE audit (id uuid PRIMARY KEY DEFAULT gen_random_uuid());"
                "CREATE FUNCTION audited() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.audit DEFAULT VALUES; RETURN NULL; END';"
                "CREATE TRIGGER audited AFTER INSERT ON mainstay_rows FOR EACH ROW EXECUTE FUNCTION audited()")
        site.begin()

        def source(sql):
            return old.psql(IMPORTER, sql, f"dbname={APP} replication=database")
        for row, (verb, writer, receiver, problem) in enumerate((("promote", source, site.here, "import.not-ready"), ("demote", site.here, source, "source.no-rollback"))):
            for side in (writer, receiver):
                side("ALTER TABLE mainstay_rows ENABLE ALWAYS TRIGGER audited")
            writer(f"INSERT INTO mainstay_rows VALUES ({row})")
            site.wait("it has acted twice", lambda: receiver("SELECT count(*) FROM audit") == str(row + 2), 60)
            site.wait_problem(problem, "Use plain ENABLE")
            for side in (writer, receiver):
                side("ALTER TABLE mainstay_rows ENABLE TRIGGER audited")
            if verb == "demote":  # a table from after the cutover is not streamed, but copied
                for side in (writer, receiver):
                    side("CREATE TABLE later (id int)")
                    side(f"ALTER TABLE later OWNER TO {APP}")
                    side("CREATE TRIGGER audited AFTER INSERT ON later FOR EACH ROW EXECUTE FUNCTION audited()")
                    side("ALTER TABLE later ENABLE ALWAYS TRIGGER audited")
                writer("INSERT INTO later VALUES (1)")
                self.assert_refused(site, verb, because="later. Use plain ENABLE")
                for side in (writer, receiver):
                    side("ALTER TABLE later ENABLE TRIGGER audited")
            site.ask(verb)
            self.assert_equal_contents(site, APP)

    def test_for_the_cutover(self):
        site = self.site(version=16, max_prepared_transactions=1)
        old = site.old
        old.app(LOST_FUNCTION + "CREATE MATERIALIZED VIEW v AS SELECT f(1); INSERT INTO mainstay_rows SELECT generate_series(1, 30000); CREATE TABLE log (id int)")
        old.admin(f"CREATE DATABASE second OWNER {APP}")
        site.overrides["source/recopy_limit"] = "1MB"
        site.begin()
        old.admin("CREATE DATABASE later")
        self.assert_refused(site, "promote", because="were not copied: later. Name only the others in source.databases and restart the agents")
        site.overrides["source/databases"] = [APP]
        site.restart_agents()
        site.wait_problem("import.not-ready", "no longer in source.databases: second. Name them again")
        site.overrides["source/databases"] = [APP, "second"]
        site.restart_agents()
        site.wait("only the view is left", lambda: re.search("refuse: These materialized views.*Refresh them here.*SET search_path", str(site.problems())), 60, 0.3)
        old.admin(SEARCH_PATH, APP)
        site.here(SEARCH_PATH + "REFRESH MATERIALIZED VIEW v")

        old.set_parameters()
        site.wait_problem("import.not-ready", "Run `mainstay source verify`")
        site.wait_following()
        site.verify()
        old.app("INSERT INTO log SELECT generate_series(1, 40000)")
        self.assert_refused(site, "promote", because="again: app.public.log, app.public.keyless. Give tables without a key a primary key")
        for side in (old.admin, site.here):
            side("ALTER TABLE log ADD PRIMARY KEY (id)", APP)
        site.wait_streamed("SELECT count(*) FROM log")
        site.wait_green()

        old.app("BEGIN; PREPARE TRANSACTION 'open'")
        self.assert_refused(site, "promote", because="the prepared transaction open. End them first")
        old.admin(f"SET ROLE {APP}; ROLLBACK PREPARED 'open'", APP)
        reopen = f'ALTER DATABASE "{APP}" CONNECTION LIMIT -1; ALTER DATABASE "second" CONNECTION LIMIT -1'
        old.admin(reopen.replace("-1", "0"))
        self.assert_refused(site, "promote", because="open them: " + reopen)
        old.admin(reopen)
        self.assertIn("without the later writes: " + reopen, said(site.ask("promote")))
        self.assert_equal_contents(site, APP)
        old.admin(reopen)
        site.wait_problem("source.both-writable", "with CONNECTION LIMIT 0")
        old.admin(reopen.replace("-1", "0"))
        site.wait_green()

    def test_for_a_long_pause_and_other_writers(self):
        site = self.site(version=16)
        old = site.old
        old.app("CREATE TABLE log (n int); INSERT INTO keyless VALUES (-1); ALTER TABLE keyless ADD CONSTRAINT positive CHECK (n > 0) NOT VALID;"
                "CREATE FUNCTION slow() RETURNS bool LANGUAGE sql AS 'SELECT session_user = ''app'' OR pg_sleep(6) IS NOT NULL';"
                "ALTER TABLE log ADD CHECK (n >= 0 OR public.slow()); INSERT INTO log SELECT generate_series(1, 40000);"
                "CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM mainstay_rows")
        site.overrides.update({"source/pause_limit": "5s", "source/return_address": f"127.0.0.1:{site.members[0].pg_port}", "postgresql/parameters/wal_level": "logical"})
        site.begin()
        self.assert_refused(site, "promote", because="Correct them, or drop it on both sides")
        for side in (old.admin, site.here):
            side("ALTER TABLE keyless DROP CONSTRAINT positive", APP)

        old.admin(f"CREATE SUBSCRIPTION feed CONNECTION 'host=127.0.0.1 port={old.pg_port} password=none' PUBLICATION p WITH (connect = false);"
                  "ALTER SUBSCRIPTION feed ENABLE", APP)
        self.assert_refused(site, "promote", because="the subscription feed. End them first")
        old.admin("ALTER SUBSCRIPTION feed DISABLE", APP)

        with transaction(old, APP, "SELECT txid_current()"):  # so that the slow row cannot be copied in advance
            old.app("INSERT INTO log VALUES (-1)")
            self.assert_refused(site, "promote", because="app.public.log. Raise that limit, or give tables without a key a primary key or REPLICA IDENTITY FULL")
        for side in (old.admin, site.here):
            side("ALTER TABLE log REPLICA IDENTITY FULL", APP)
        site.wait("the table is streamed", lambda: "a table was copied" in site.members[0].agent_text(), 60)
        with transaction(old, APP, "SELECT txid_current()"):
            old.app("INSERT INTO log VALUES (-2)")
            site.wait_streamed("SELECT count(*) FROM log")
            site.ask("promote")

        site.here("INSERT INTO mainstay_rows VALUES (1)")
        site.wait("a rollback is possible", lambda: site.ask("demote", "--dry-run", check=False).returncode == 0, 60, 1)
        self.assertIn("refresh its materialized views", said(site.ask("demote")))
        self.assertEqual(old.admin("TABLE total; REFRESH MATERIALIZED VIEW total; TABLE total", APP).split(), ["0", "1"])
        self.assert_equal_contents(site, APP)

    def test_for_the_way_back_which_needs_tls(self):
        site = self.site(version=16)
        old, member = site.old, site.members[0]
        tls = {key: site.overrides.pop(key) for key in list(site.overrides) if key.startswith("postgresql/parameters/ssl")}
        # This spelling of 127.0.0.1 does not count as the loopback address.
        site.overrides.update({"source/return_address": f"127.1:{member.pg_port}", "postgresql/parameters/wal_level": "logical"})
        site.begin()
        self.assert_refused(site, "promote", because="in plain text, because this server has no TLS. Give it a certificate")
        self.assertEqual((old.closed(), old.admin("SELECT count(*) FROM pg_subscription")), (False, "0"))

        def reload(ssl):
            site.overrides.update({**tls, "postgresql/parameters/ssl": ssl})
            member.write_config()
            site.ask("reload", member.name)
            site.wait(f"ssl is {ssl}", lambda: site.here("SHOW ssl") == ssl, 60)
        reload("on")
        site.ask("promote")
        senders = "FROM pg_stat_ssl JOIN pg_stat_replication USING (pid) WHERE usename = 'mainstay_rollback'"
        site.wait("the source subscribes with TLS", lambda: site.here(f"SELECT ssl {senders}") == "t", 60)
        reload("off")
        site.here(f"SELECT pg_terminate_backend(pid) {senders}")

        def refuses():
            with open(old.log, encoding="utf-8") as log:
                return "server does not support SSL, but SSL was required" in log.read()
        site.wait("the source refuses plain text", refuses, 60)
        site.wait_problem("import.rollback-stalled", "its log says why")
        reload("on")

        site.here("CREATE DATABASE later")
        site.here("CREATE TABLE t ()", "later")
        self.assert_refused(site, "demote", because="later would stay behind. Move and drop them first")
        site.here("DROP TABLE t", "later")
        migration = f"SET ROLE {APP}; ALTER TABLE mainstay_rows ADD more int;"
        site.here(migration + "INSERT INTO mainstay_rows (id, more) VALUES (1, 1)")
        self.assert_refused(site, "demote", because='source.user gets in with `psql "dbname=NAME replication=database"`')
        old.psql(IMPORTER, migration, f"dbname={APP} replication=database")
        site.wait("the rollback", lambda: site.ask("demote", check=False).returncode == 0, 60, 1)
        self.assert_equal_contents(site, APP)
        self.assertTrue(old.accepts_writes())


if __name__ == "__main__":
    main()
