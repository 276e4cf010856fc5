#!/usr/bin/env python3
"""A major upgrade gives the same data on all members: whatever writes meanwhile, and whichever indexes it makes stale."""
import os
import pathlib
import subprocess

import procs
from base import main
from harness import APP
from source_sites import Site
from upgrade_cluster import UpgradeCase, UpgradeCluster

LOGINS = """
CREATE TABLE logins (id bigserial PRIMARY KEY, who text, role name DEFAULT session_user, at timestamptz DEFAULT now());
CREATE FUNCTION note_login() RETURNS event_trigger SECURITY DEFINER LANGUAGE plpgsql AS
  'BEGIN IF NOT pg_is_in_recovery() THEN INSERT INTO public.logins (who) VALUES (current_setting(''application_name'')); END IF; END';
CREATE EVENT TRIGGER logins ON login EXECUTE FUNCTION note_login();
ALTER DATABASE app SET event_triggers = on;
"""
GOODS = """
CREATE EXTENSION ltree; CREATE EXTENSION pg_trgm;
CREATE TABLE goods (id serial PRIMARY KEY, path ltree, name text);
INSERT INTO goods (path, name) SELECT ('shop.aisle' || i % 500 || '.item' || i)::ltree, 'item ' || i FROM generate_series(1, 20000) i;
INSERT INTO goods (path, name) SELECT ('shop.Électronique.item' || i)::ltree, 'ΟΔΟΣ İstanbul Baeume ' || i FROM generate_series(1, 300) i;
CREATE INDEX by_path ON goods USING gist (path);
CREATE INDEX by_part ON goods USING gin (name gin_trgm_ops);
CREATE INDEX by_word ON goods USING gin (to_tsvector('simple', name));
CREATE INDEX by_stem ON goods USING gin (to_tsvector('german', name));
"""
SEARCHES = ("path ~ '*.Électronique.*'", "name LIKE '%ΟΔΟΣ%'", "to_tsvector('simple', name) @@ plainto_tsquery('simple', 'İstanbul')",
            "to_tsvector('german', name) @@ plainto_tsquery('german', 'Baeume')")
# Since 17, maintenance does not find tidy().
PLACES = """
CREATE FUNCTION tidy(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower($1)';
CREATE FUNCTION label(text) RETURNS ltree IMMUTABLE LANGUAGE plpgsql SET search_path = public AS 'BEGIN RETURN tidy($1)::public.ltree; END';
CREATE TABLE places AS SELECT 'P' || i AS name FROM generate_series(1, 100) i;
CREATE INDEX by_label ON places (label(name));
ALTER FUNCTION label RESET search_path;
CREATE TABLE after_places AS SELECT 1 AS id;
"""
# For each of the minor releases' bugs an index that it concerns, and in the last lines some that none does.
OF_EVERY_KIND = """
CREATE EXTENSION btree_gist; CREATE EXTENSION unaccent;
CREATE TABLE kinds (span interval, loose bpchar, padded char(3), amount numeric, ratio float8, tags text[], word text, day date);
CREATE FUNCTION plain(text) RETURNS text IMMUTABLE LANGUAGE sql RETURN public.unaccent('public.unaccent', $1);
CREATE INDEX stale_span ON kinds (span); CREATE INDEX stale_loose ON kinds (day, loose); CREATE INDEX stale_brin ON kinds USING brin (amount);
CREATE INDEX stale_tags ON kinds USING gin (tags); CREATE INDEX stale_plain ON kinds (plain(word));
CREATE INDEX stale_normal ON kinds (day) WHERE word IS NORMALIZED; CREATE INDEX stale_lower ON kinds (lower(word COLLATE pg_c_utf8));
ALTER TABLE kinds ADD CONSTRAINT stale_exclusion EXCLUDE USING gist (ratio WITH =);
ALTER TABLE kinds ADD CONSTRAINT stale_check CHECK (word COLLATE pg_c_utf8 ~ '^[[:alpha:]]+$');
ALTER TABLE kinds ADD stale_column tsvector GENERATED ALWAYS AS (to_tsvector('german', word)) STORED;
CREATE MATERIALIZED VIEW stale_view AS SELECT normalize(word) FROM kinds;
CREATE VIEW stems AS SELECT to_tsvector('german', word) FROM kinds; CREATE VIEW outer_stems AS TABLE stems;
CREATE MATERIALIZED VIEW stale_nested AS TABLE outer_stems; CREATE MATERIALIZED VIEW stale_copy AS SELECT stale_column FROM kinds;
CREATE TABLE tree (id int PRIMARY KEY, up int CONSTRAINT stale_key REFERENCES tree) PARTITION BY RANGE (id);
CREATE INDEX fine_padded ON kinds (padded); CREATE INDEX fine_lower ON kinds (lower(word));
ALTER TABLE kinds ADD CONSTRAINT fine_check CHECK (word COLLATE pg_c_utf8 <> '');
ALTER TABLE kinds ADD fine_column tsvector GENERATED ALWAYS AS (to_tsvector('english', word)) STORED;
CREATE MATERIALIZED VIEW fine_copy AS SELECT word, fine_column FROM kinds;
"""


def process_titles(postmaster):
    return " ".join(pathlib.Path(f"/proc/{pid}/cmdline").read_text(errors="replace") for pid in procs.tree(postmaster) if os.path.exists(f"/proc/{pid}"))


class Writers(UpgradeCase):
    def test_login_triggers_and_workers_do_not_run(self):
        c = self.cluster(2, old="17", overrides={"postgresql/parameters/shared_preload_libraries": "pg_prewarm"}).add_gates().begin()
        primary = c.primary()
        primary.superuser(LOGINS, APP)
        self.assertIn("autoprewarm", process_titles(primary.postmaster_pid()))
        with self.upgrade_waits_at(c, "dump"):
            self.assertNotIn("autoprewarm", process_titles(primary.postmaster_pid()))
        c.wait_major("18")
        self.assertEqual(primary.superuser("SELECT logins FROM logins WHERE who NOT IN ('psql', 'mainstay-test')", APP), "")  # this test's clients
        self.assertEqual(primary.logged("something wrote"), 0)
        c.amcheck()

    def test_standbys_get_what_is_written_all_the_same(self):
        c = self.cluster(2, old="17").add_gates().begin()
        primary = c.primary()
        primary.superuser("CREATE TABLE notes AS SELECT 'before' AS note; CREATE INDEX ON notes (note)", APP)
        inodes = [m.inode() for m in c.members]
        with self.upgrade_waits_at(c, "dump"):  # as a preloaded library could; the files keep their sizes
            c.as_user(os.path.join(c.old_bin, "psql"), "-h", os.path.dirname(primary.data_dir), "-p", str(primary.pg_port), "-U", "postgres",
                      "-c", "UPDATE notes SET note = 'during'", APP)
        c.wait_major("18")
        self.assertEqual([m.superuser("SET enable_seqscan = off; SELECT * FROM notes WHERE note > ''", APP) for m in c.members], ["during"] * 2)
        self.assertEqual(([m.inode() for m in c.members], primary.logged("something wrote")), (inodes, 1))

    def test_the_old_version_serves_again_if_pg_upgrade_hangs(self):
        c = self.cluster(2).add_gates().begin()
        load, primary = self.writes(c), c.primary()
        with self.upgrade_waits_at(c, "dump"):
            c.wait("the upgrade is given up", lambda: "did not end in time" in " ".join(c.ask("status", check=False).stdout.split()), 280, 1)
            self.assertIs(c.wait_major("15"), primary)
            c.wait_writes(load, 20)
        c.upgrade()
        c.wait_major("18")
        self.assert_nothing_lost(c, load)

    def test_a_logical_slot_on_a_standby(self):
        c = self.cluster(old="16", overrides={"postgresql/parameters/wal_level": "logical"}).begin()
        primary = c.primary()
        standbys = [m for m in c.members if m is not primary]
        making = subprocess.Popen([os.path.join(c.old_bin, "pg_recvlogical"), "-h", standbys[0].run_dir, "-p", str(standbys[0].pg_port), "-U", "postgres",
                                   "-d", APP, "--create-slot", "--slot", "changes"], user=c.user, cwd="/")
        self.addCleanup(making.kill)
        c.wait("the slot is there", lambda: primary.superuser("SELECT pg_log_standby_snapshot()") and making.poll() is not None, 60, 0.5)
        for arguments in (["--check"], []):
            self.assert_refused(c, *arguments, because="slots changes would be lost")
        standbys[0].superuser("SELECT pg_drop_replication_slot('changes')", APP)
        self.assertIn("rehearsal passed", c.ask("upgrade", "--check").stdout)

    def test_the_hold_lasts_while_no_upgraded_standby_streams(self):
        c = self.cluster(durability="strict").begin()
        c.upgrade()
        primary, held = c.primary(), c.held()
        (upgraded,) = (m for m in c.members if m not in (primary, held))

        def status_says(words):
            c.wait(f"the status says '{words}'", lambda: words in " ".join(primary.ctl("status", check=False).stdout.split()), 60, 0.5)
        status_says("is possible for another")  # until its next probe, the primary has not seen the standby stream
        upgraded.kill_all()
        status_says("stays possible while")
        self.assert_refused(c, "--finish", because=f"no upgraded standby streams.*durability guarded` and `mainstay forget {upgraded.name}`")
        for command in (("durability", "guarded"), ("forget", upgraded.name), ("upgrade", "--finish")):
            c.ask(*command)
        c.wait("the held member has upgraded", lambda: held.major() == "18", 60)


class Indexes(UpgradeCase):
    def status(self, c):
        return " ".join(c.ask("status", check=False).stdout.split())

    def test_stale_indexes_are_rebuilt_and_one_that_fails_is_named(self):
        c = self.cluster(2, old="17").begin()  # not every build of 16 has ICU
        primary = c.primary()
        primary.superuser("CREATE DATABASE of_icu TEMPLATE template0 ENCODING UTF8 LOCALE 'C.UTF-8' LOCALE_PROVIDER icu ICU_LOCALE 'und'")
        primary.superuser("CREATE DATABASE of_libc TEMPLATE template0 ENCODING UTF8 LOCALE 'C.UTF-8'")
        for database in ("of_icu", "of_libc"):
            primary.superuser(GOODS, database)
        primary.superuser(PLACES, "of_libc")
        answer = " ".join(c.upgrade().split())
        for name in ("by_path in of_libc", "by_stem in of_libc", "by_path in of_icu", "by_part in of_icu", "by_word in of_icu"):
            self.assertIn(f"the index public.{name}", answer)
        self.assertNotRegex(answer, "goods_pkey|by_word in of_libc")
        c.wait_major("18")
        c.wait("only the failing index is left", lambda: "rebuilt: public.by_label in of_libc. " in self.status(c), 120, 0.5)
        self.assertRegex(self.status(c), r"by_label in of_libc cannot be rebuilt: function tidy\(text\) does not exist")
        self.assertEqual(primary.superuser("SELECT count(*) FROM pg_index WHERE NOT indisvalid", "of_libc"), "0")
        analyzed = "SELECT last_analyze IS NOT NULL FROM pg_stat_user_tables WHERE relname = 'after_places'"
        c.wait("the other tables are analyzed", lambda: primary.superuser(analyzed, "of_libc") == "t", 60)
        c.standbys_have(primary)
        for m in c.members:
            for database in ("of_icu", "of_libc"):
                self.assertEqual([m.superuser(f"SET enable_seqscan = off; SELECT count(*) FROM goods WHERE {s}", database) for s in SEARCHES], ["300"] * 4)

        # The next primary knows what is left.
        primary.superuser("ALTER FUNCTION label SET search_path = public", "of_libc")
        c.ask("switchover")
        successor = c.wait_primary(other_than=primary)
        c.wait("nothing is left", lambda: not any(os.path.exists(os.path.join(m.data_dir, "mainstay.repair")) for m in c.members), 120)
        self.assertLessEqual(successor.logged("rebuilt an index"), 1)
        c.wait_green()

    def test_with_manual_the_status_warns_until_all_is_done(self):
        c = self.cluster(1, old="17", overrides={"upgrade/reindex": "manual"}).begin()
        (m,) = c.members
        m.superuser("CREATE DATABASE kinds TEMPLATE template0 ENCODING UTF8 LOCALE 'C.UTF-8'")
        m.superuser(OF_EVERY_KIND, "kinds")
        self.assertRegex(" ".join(c.ask("upgrade", "--check").stdout.split()), "pg_upgrade warns: .* new version of Unicode.*kinds.*public.stale_lower")
        c.upgrade()
        # As if from 15.0, whose bugs later minor releases have fixed.
        repair = pathlib.Path(m.data_dir, "mainstay.repair")
        m.stop()
        repair.write_text("from 150000\nwarning of its own\n" + repair.read_text().partition("\n")[2])
        m.start()
        c.wait("the objects are named", lambda: "stale_span" in self.status(c), 60, 0.5)
        status = self.status(c)
        indexes = ["span", "brin", "tags", "plain", "normal", "lower", "exclusion"]
        if int(m.superuser("SHOW server_version_num")) >= 180007:
            indexes.append("loose")
        for name in (*indexes, "check", "column", "view", "nested", "copy", "key"):
            self.assertIn(f"stale_{name} in kinds", status)
        self.assertNotRegex(status, r"fine_|\w\.\. ")
        before = repair.read_text()
        self.assertIn("A warning of the upgrade: of its own", status)
        for name in indexes:
            m.superuser(f"REINDEX INDEX stale_{name}", "kinds")
        c.wait("no index is left", lambda: "REINDEX" not in self.status(c), 60, 0.5)
        self.assertNotEqual(c.ask("status", "--check=all", check=False).returncode, 0)
        m.superuser("ALTER ROLE mainstay_agent SET mainstay.upgrade_reviewed = 18")
        c.wait_green()
        self.assertEqual(m.logged("rebuilt an index"), 0)

        # As after a restore to a time before the rebuild: the status warns as soon as the server is open.
        repair.write_text(before.replace("\nend\n", "\n" + m.superuser("SELECT pg_relation_filenode('stale_span')", "kinds") + "\nend\n"))
        c.ask("restart", m.name)
        c.wait_ready()
        c.wait_probes([m])
        self.assertIn("queries may miss rows", self.status(c))

    def test_only_the_tables_that_cannot_be_analyzed_are_tried_again(self):
        c = self.cluster(1, old="16", new="17").begin()
        (m,) = c.members
        m.superuser(f"CREATE EXTENSION ltree; {PLACES} CREATE TABLE towns AS TABLE places; CREATE INDEX ON towns (label(name))", APP)
        c.upgrade()
        c.wait("both are named", lambda: all(f"public.{t} in app (function tidy" in self.status(c) for t in ("places", "towns")), 90, 0.5)
        m.superuser("ALTER FUNCTION label SET search_path = public", APP)
        c.wait("all is analyzed", lambda: not os.path.exists(os.path.join(m.data_dir, "mainstay.analyze")), 120)
        counts = "SELECT string_agg(analyze_count::text, ' ' ORDER BY relname) FROM pg_stat_user_tables WHERE relname ~ 'places'"
        self.assertEqual(m.superuser(counts, APP), "2 1", "after_places roughly and thoroughly, places once it could be")


class UpgradeSite(UpgradeCluster, Site):
    pass


class Surroundings(UpgradeCase):
    def test_settings_for_applications_and_old_extensions(self):
        c = self.cluster(2, old="13", overrides={"postgresql/parameters/shared_preload_libraries": "pg_stat_statements"}).begin()
        primary = c.primary()
        primary.superuser("CREATE EXTENSION pg_stat_statements VERSION '1.7'; CREATE EXTENSION pgcrypto")
        primary.superuser("CREATE DATABASE shop")
        for setting in ("role = app", "default_transaction_isolation = serializable", "statement_timeout = 1"):
            primary.superuser(f"ALTER DATABASE shop SET {setting}")
        c.standbys_have(primary)
        self.assertIn("note: pgcrypto now refuses", c.ask("upgrade", "--check").stdout)
        c.upgrade()
        c.wait_major("18")
        c.wait("the statements are scraped", lambda: "\npg_stat_statements_block_read_seconds_total{" in primary.http("/metrics", 20)[1], 90, 1)

    def test_a_site_that_follows(self):
        east = self.enterContext(UpgradeSite(1, name="east")).begin()
        west = self.enterContext(UpgradeSite(1, name="west", authority=east.authority))
        west.overrides["postgresql/password_file"] = west.password_file = east.password_file
        west.shim_options = ["--path", east.secrets]
        west.set_source(f"localhost:{east.members[0].pg_port}").start().wait_following()
        self.assertIn("note: A site that follows this cluster", east.upgrade())
        west.wait_warning("it runs PostgreSQL 18, and no cluster can follow past a major upgrade")
        refused = west.ask("promote", "--accept-loss", check=False)
        self.assertIn("the source accepts writes", refused.stdout + refused.stderr)
        east.members[0].stop()
        west.ask("promote", "--accept-loss")
        west.wait_primary()


if __name__ == "__main__":
    main()
