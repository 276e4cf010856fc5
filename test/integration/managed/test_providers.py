#!/usr/bin/env python3
"""What `mainstay source check` passes, works: roles, providers with objects of their own, and the way back (docs/FROM_MANAGED.md)."""
from harness import APP, Failure, main  # first, since it puts the next ones on the path

from apps.bed_postgresql import with_extensions
from managed.providers import AIVEN, NEON, RDS, SUPABASE, ImportCase, said


class Providers(ImportCase):
    def test_listed_roles_keep_what_the_configuration_does_not_state(self):
        site = self.site()
        old = site.old
        old.admin(f"ALTER ROLE {APP} CREATEDB; CREATE ROLE staff; CREATE USER gateway NOINHERIT CONNECTION LIMIT 3 IN ROLE staff; CREATE USER late IN ROLE staff;"
                  "CREATE USER stated CREATEDB")
        site.overrides["postgresql/users"] += [{"name": "gateway"}, {"name": "late"}, {"name": "stated", "createdb": False}]
        member = site.begin()
        old.admin("ALTER ROLE late NOINHERIT")
        site.here(f"GRANT staff TO {APP}")
        self.assert_refused(site, "promote", because=f"differ from the source's: {APP} (member_of staff)")
        site.here(f"REVOKE staff FROM {APP}")
        self.assertIn("differ from the source's: stated (createdb)", said(site.ask("promote")))
        site.wait("the slots are dropped", lambda: not old.leftovers(), 60)
        site.overrides = {key: value for key, value in site.overrides.items() if not key.startswith("source/")}
        site.overrides["postgresql/users"].append({"name": "last"})
        member.agent.kill()
        member.start_agent()
        site.wait("the users are applied again", lambda: "role last was created" in member.agent_text(), 60)
        roles = f"SELECT rolname, rolinherit, rolcreatedb, rolconnlimit, pg_has_role(oid, 'staff', 'USAGE') FROM pg_roles WHERE rolname IN ('{APP}', 'gateway', 'late') ORDER BY 1"
        self.assertEqual(site.here(roles), old.admin(roles))
        self.assertEqual(site.here("SELECT rolcreatedb FROM pg_roles WHERE rolname = 'stated'"), "f")

    def test_supabase_has_schemas_and_event_triggers_of_its_own(self):
        site = self.site(1, SUPABASE, 16)
        old = site.old
        old.superuser(f"""CREATE SCHEMA realtime; CREATE TABLE realtime.subscription (id serial PRIMARY KEY);
            CREATE SCHEMA "Auth"; CREATE TABLE "Auth".users (id int PRIMARY KEY); ALTER TABLE "Auth".users OWNER TO supabase_auth_admin;
            GRANT USAGE ON SCHEMA "Auth" TO PUBLIC; GRANT REFERENCES ON "Auth".users TO {APP}; ALTER DEFAULT PRIVILEGES IN SCHEMA realtime GRANT ALL ON TABLES TO postgres;
            CREATE SCHEMA extensions; CREATE EXTENSION pgcrypto SCHEMA extensions;
            CREATE FUNCTION extensions.watch() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN NOTIFY api; END $$;
            CREATE EVENT TRIGGER watch ON ddl_command_end EXECUTE FUNCTION extensions.watch(); COMMENT ON EVENT TRIGGER watch IS 'theirs'""", APP)
        old.app('CREATE TABLE profiles (id int PRIMARY KEY CONSTRAINT login REFERENCES "Auth".users); INSERT INTO mainstay_rows VALUES (1)')
        site.overrides.update({"source/user": "postgres", "postgresql/superuser": "mainstay_admin"})
        site.overrides["postgresql/users"].append({"name": "postgres"})
        old.prepare()
        self.assertRegex(said(site.source_verb("check", check=False)), "owners: supabase_auth_admin.*source.skip_schemas")
        site.overrides["source/skip_schemas"] = ["Auth"]
        self.assertIn("depend on a schema that is left out: constraint login", said(site.source_verb("check", check=False)))
        old.admin("ALTER TABLE profiles DROP CONSTRAINT login", APP)
        site.begin()
        self.assertRegex(said(site.ask("promote")), "schemas are left out: (?=.*app.realtime)(?=.*app.Auth)")
        self.assertEqual(site.here("SELECT count(*), to_regnamespace('realtime'), (SELECT count(*) FROM pg_event_trigger) FROM mainstay_rows"), "1||0")

    def test_aiven_has_no_database_postgres(self):
        site = self.site(1, AIVEN, 17)
        old = site.old
        site.overrides.update({"source/user": "avnadmin", "source/databases": [APP]})
        site.overrides["postgresql/users"].append({"name": "avnadmin"})
        old.superuser("REVOKE CONNECT ON DATABASE template1 FROM PUBLIC; DROP DATABASE postgres", APP)
        old.home = APP
        old.app("INSERT INTO keyless DEFAULT VALUES")
        old.prepare()
        self.assertIn("replication=database", said(site.source_verb("check")))
        site.start().wait_following()
        site.ask("promote")
        self.assert_equal_contents(site, APP)
        site.wait("the slots are dropped", lambda: not old.leftovers(), 60)
        old.admin(f"ALTER DATABASE {APP} CONNECTION LIMIT -1", f"dbname={APP} replication=database")
        self.assertTrue(old.accepts_writes())

    def test_neon_takes_no_hashed_password_and_the_rollback_hides_its_own(self):
        site = self.site(1, NEON, 17, shared_preload_libraries="pg_stat_statements", log_statement="all")
        old, member = site.old, site.members[0]
        self.assertRaisesRegex(Failure, "Create the role mainstay_import in the Neon console", old.prepare)
        old.superuser("CREATE USER mainstay_import REPLICATION PASSWORD 'secret' IN ROLE neon_superuser")
        old.superuser(f"GRANT {APP} TO neondb_owner WITH ADMIN OPTION")
        site.overrides.update({"source/return_address": f"127.0.0.1:{member.pg_port}", "postgresql/parameters/wal_level": "logical"})
        site.overrides["postgresql/users"].append({"name": "neondb_owner"})
        site.begin()
        site.ask("promote")
        password = old.superuser(r"SELECT substring(subconninfo FROM 'pass[w]ord=(\w+)') FROM pg_subscription")
        self.assertEqual(len(password), 48)
        self.assertNotIn(password, old.superuser("CREATE EXTENSION pg_stat_statements; SELECT query FROM pg_stat_statements"))
        with open(old.log, encoding="utf-8") as log:
            text = log.read()
        self.assertEqual(("CREATE SUBSCRIPTION" in text, password in text), (True, False))

    def test_the_agent_stops_a_source_from_recording_the_password_where_it_may(self):
        site = self.site(1, RDS, 16, shared_preload_libraries="pg_stat_statements", **{"pg_stat_statements.track": "all"})
        old = site.old
        old.superuser(f"GRANT SET ON PARAMETER pg_stat_statements.track TO {RDS.group}")
        site.overrides.update({"source/return_address": f"127.0.0.1:{site.members[0].pg_port}", "postgresql/parameters/wal_level": "logical"})
        self.assertNotIn("will record the password", site.begin().agent_text())
        site.ask("promote")
        password = old.superuser(r"SELECT substring(subconninfo FROM 'pass[w]ord=(\w+)') FROM pg_subscription")
        recorded = old.superuser("CREATE EXTENSION pg_stat_statements; SELECT query FROM pg_stat_statements")
        self.assertEqual((len(password), "CREATE PUBLICATION" in recorded, password in recorded), (48, True, False))

    def test_contrib_postgis_and_pgvector(self):
        newer = with_extensions(18)
        site = self.site(1, RDS, 17, bin_dir=with_extensions(17))
        old = site.old
        site.use_image(newer)
        old.superuser("SELECT format('CREATE EXTENSION IF NOT EXISTS %I CASCADE', name) FROM pg_available_extensions WHERE name <> 'tcn' \\gexec", APP)
        old.app("CREATE TABLE t (id int PRIMARY KEY, h hstore, c cube, l ltree, g geometry, v vector(2), r raster); CREATE INDEX ON t USING gist (l, g);"
                "CREATE INDEX ON t USING hnsw (v vector_l2_ops); CREATE TABLE no_key (LIKE t); ALTER TABLE no_key REPLICA IDENTITY FULL;"
                "INSERT INTO t VALUES (1, 'a=>b', '(1)', 'a.b', 'POINT(1 1)', '[1,2]', ST_MakeEmptyRaster(1, 1, 0, 0, 1)); INSERT INTO no_key TABLE t")
        old.prepare()
        self.assertRegex(said(site.source_verb("check", check=False)), "cannot read these tables of extensions: public.us_.*source.skip_extensions")
        site.overrides["source/skip_extensions"] = ["address_standardizer_data_us"]  # which grants its tables to nobody
        site.begin()
        old.app("UPDATE t SET id = 2; INSERT INTO t (id, v) VALUES (3, '[5,6]'); UPDATE no_key SET v = '[3,4]'")
        old.superuser("INSERT INTO spatial_ref_sys (srid) VALUES (990000)", APP)
        site.verify()
        site.ask("promote")
        site.here("CREATE EXTENSION address_standardizer_data_us")
        for query in ("TABLE t ORDER BY id", "TABLE no_key", "SELECT count(*) FROM spatial_ref_sys WHERE srid IN (4326, 990000)",
                      f"SELECT extname FROM pg_extension WHERE extname <> '{RDS.extension}' ORDER BY 1"):
            self.assertEqual(site.here(query), old.superuser(query, APP))
        self.assertEqual(site.here("SET enable_seqscan = off; SELECT id FROM t ORDER BY v <-> '[5,5]' LIMIT 1"), "3")


if __name__ == "__main__":
    main()
