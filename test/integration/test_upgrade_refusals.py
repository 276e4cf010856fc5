#!/usr/bin/env python3
"""What would break a major upgrade is refused beforehand, with the remedy, and the old version serves on."""
import contextlib
import os
import pathlib
import re
import shutil
import subprocess

import pki
from base import main
from harness import APP, Session
from source_sites import certify
from upgrade_cluster import UpgradeCase, UpgradeCluster


class Refusals(UpgradeCase):
    @classmethod
    def setUpClass(cls):
        cls.c = UpgradeCluster(2, old="14", overrides={"postgresql/parameters/wal_level": "logical", "postgresql/parameters/max_prepared_transactions": "1"})
        cls.addClassCleanup(cls.c.close)
        cls.c.begin()

    def sql(self, statement, undo=None):
        self.c.primary().superuser(statement, APP)
        if undo:
            self.addCleanup(self.sql, undo)
        self.c.standbys_have(self.c.primary())

    def assert_both_refuse(self, because):
        primary = self.c.primary()
        postmaster = primary.postmaster_pid()
        self.assert_refused(self.c, "--check", because=because)
        self.assert_refused(self.c, because=because)
        self.assertEqual(primary.postmaster_pid(), postmaster)
        self.assertEqual([(m.major(), m.leftovers()) for m in self.c.members], [("14", [])] * 2)

    def test_a_view_that_pg_upgrades_own_check_lets_pass(self):
        self.sql("CREATE VIEW written AS SELECT buffers_backend FROM pg_stat_bgwriter", "DROP VIEW written")
        self.assert_both_refuse('rejects the schema of database "app".*buffers_backend does not exist.*CREATE VIEW "public"."written"')

    def test_an_extension_that_the_new_version_lacks(self):
        self.sql("CREATE EXTENSION adminpack", "DROP EXTENSION adminpack")
        self.assert_both_refuse("libraries that are missing.*adminpack.*In database: app")

    def test_a_library_that_a_role_preloads(self):
        others = [f"tenant{i}" for i in range(30)]
        self.sql("".join(f"CREATE ROLE {name}; ALTER ROLE {name} SET session_preload_libraries = auto_explain;" for name in others), "DROP ROLE " + ", ".join(others))
        self.sql("CREATE ROLE clerk; ALTER ROLE clerk SET session_preload_libraries = auto_explain, adminpack", "DROP ROLE clerk")
        self.assert_both_refuse("Logins would fail because of session_preload_libraries for the role clerk: .*adminpack")

    def test_what_changes_without_failing_is_noted(self):
        self.sql("CREATE ROLE manager CREATEROLE", "DROP ROLE manager")
        self.sql("ALTER TABLESPACE pg_default SET (random_page_cost = 1.1)", "ALTER TABLESPACE pg_default RESET (random_page_cost)")
        self.sql("GRANT pg_signal_backend TO pg_monitor", "REVOKE pg_signal_backend FROM pg_monitor")
        self.sql("CREATE FUNCTION one() RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE MATERIALIZED VIEW ones AS SELECT one()", "DROP FUNCTION one CASCADE")
        self.sql("CREATE EXTENSION intagg; UPDATE pg_extension SET extname = 'homemade' WHERE extname = 'intagg'", "DROP EXTENSION homemade")
        said = " ".join(self.c.ask("upgrade", "--check").stdout.split())
        for note in ("ADMIN OPTION", "SET search_path", "lacks the extensions homemade of the database app"):
            self.assertIn(note, said)
        self.assertEqual(re.findall(r"run it again afterwards: (.*?)\. ", said),
                         ["ALTER TABLESPACE pg_default SET (random_page_cost=1.1)", "GRANT pg_signal_backend TO pg_monitor"])

    def test_a_type_that_cannot_be_upgraded(self):
        self.sql("CREATE TABLE jobs (run regproc)", "DROP TABLE jobs")
        self.assert_both_refuse(r"reg\* data types.*public.jobs.run")

    def test_a_parameter_that_was_removed(self):
        def configure(value):
            self.c.overrides["postgresql/parameters/vacuum_defer_cleanup_age"] = value
            for m in self.c.members:
                m.write_config()
                m.ctl("reload", m.name)
        configure("10")
        self.addCleanup(configure, None)
        self.assert_both_refuse('unrecognized configuration parameter "vacuum_defer_cleanup_age".*postgresql.parameters')

    def test_a_prepared_transaction(self):
        self.sql("BEGIN; PREPARE TRANSACTION 'order 7'", "ROLLBACK PREPARED 'order 7'")
        self.assert_both_refuse("prepared: 'order 7' in app. End them with COMMIT PREPARED")

    def test_a_logical_slot(self):
        self.sql("SELECT pg_create_logical_replication_slot('consumer', 'test_decoding')", "SELECT pg_drop_replication_slot('consumer')")
        self.assert_both_refuse("slots consumer would be lost")

    def test_a_member_that_is_down_or_lacks_the_new_programs(self):
        c = self.c
        standby = next(m for m in c.members if m is not c.primary())
        standby.stop()
        self.addCleanup(c.roll)
        self.assert_refused(c, because=f"{standby.name} does not (answer|stream)")
        c.bin_dir, c.previous_bin_dir = c.old_bin, None
        standby.start()
        c.wait_ready()
        self.assert_refused(c, because=f"{standby.name} lacks the programs of both versions")


class Limits(UpgradeCase):
    def test_more_subscriptions_than_the_new_default_allows(self):
        c = self.cluster(2, old="17").begin()
        c.primary().superuser("".join(f"CREATE SUBSCRIPTION s{i} CONNECTION '' PUBLICATION p WITH (connect = false);" for i in range(12)), APP)
        c.primary().superuser("SELECT pg_replication_origin_advance(roname, '0/10') FROM pg_replication_origin")
        c.upgrade()
        c.wait_major("18")
        for m in c.members:
            self.assertEqual(m.superuser("SELECT count(*) FROM pg_replication_origin_status WHERE remote_lsn = '0/10'"), "12")
        self.assertEqual(sum(m.logged("upgraded without a copy") for m in c.members), 1)

    def test_two_databases_that_do_not_fit_the_lock_table_together(self):
        c = self.cluster(1, old="17", overrides={"postgresql/parameters/max_locks_per_transaction": "10", "postgresql/parameters/max_connections": "50"}).begin()
        for database in ("postgres", APP):
            c.primary().superuser("DO $$ BEGIN FOR i IN 1..350 LOOP EXECUTE format('CREATE TABLE t%s ()', i); COMMIT; END LOOP; END $$", database)
        said = " ".join(c.ask("upgrade", "--check").stdout.split())
        self.assertIn("upgraded one at a time", said)
        self.assertNotIn("may fail", said)
        c.upgrade()
        c.wait_major("18")


class Alone(UpgradeCase):
    def test_new_programs_alone_never_upgrade(self):
        c = self.cluster(1, overrides={"upgrade/start": "auto"}).begin(with_new_programs=False)
        (m,) = c.members
        m.stop()
        own = sorted(f"{m.data_dir}.{name}" for name in ("former", "upgrade"))  # of a user's own attempt
        for folder in own:
            os.mkdir(folder)
            c.own(folder)
        c.bin_dir = c.new_bin
        m.start()
        c.wait("the agent names both versions", lambda: m.logged("are from PostgreSQL 15, the binaries from 18"), 60)
        m.stop()
        c.bin_dir = c.old_bin
        m.start()
        c.wait_ready()
        c.wait_probes([m])
        self.assertEqual((m.major(), sorted(m.leftovers())), ("15", own))

    def test_a_collation_of_another_version(self):
        c = self.cluster(1, old="17").begin()
        c.primary().superuser("CREATE COLLATION german (provider = icu, locale = 'de'); CREATE TABLE words (word text COLLATE german PRIMARY KEY);"
                              "UPDATE pg_collation SET collversion = '1.2' WHERE collname = 'german'", APP)
        self.assert_refused(c, because="corrupt in app: the version of the collation german changes from 1.2 to .*same operating system")

    def test_a_line_of_pg_hba_that_the_new_version_refuses(self):
        line = "hostssl all all 192.0.2.0/24 scram-sha-256 clientcert="
        c = self.cluster(1, old="13", overrides={"postgresql/hba": [line + "1"]})
        parameters, ca = certify(c, pki.Authority(os.path.join(c.scratch.path, "ca"), "ca"))  # without TLS the agent refuses any hostssl line
        c.overrides.update({f"postgresql/parameters/{name}": value for name, value in {**parameters, "ssl_ca_file": ca}.items()})
        (m,) = c.begin().members
        self.assert_refused(c, because="refuses pg_hba.conf: line .*Correct postgresql.hba")

        def configure(value):
            c.overrides["postgresql/hba"] = [line + value]
            m.write_config()
        configure("verify-ca")
        m.ctl("reload", m.name)
        c.upgrade()
        # The agent also notices the file by itself. pg_hba.conf has the new line while it is tried, so let that end first.
        refusals = m.logged("warn admin: postgresql.hba")
        configure("1")
        c.wait("the agent has tried the line", lambda: m.logged("warn admin: postgresql.hba") > refusals, 60)
        refused = m.ctl("reload", m.name, check=False)
        self.assertRegex(" ".join((refused.stdout + refused.stderr).split()), "clientcert=.* is refused by PostgreSQL .* The former lines stay in force")
        self.assertEqual(m.superuser("SELECT count(*) FROM pg_hba_file_rules WHERE address = '192.0.2.0' AND error IS NULL"), "1")

    def test_a_table_that_is_locked_is_analyzed_later(self):
        c = self.cluster(1).begin()
        (m,) = c.members
        c.upgrade()
        pending = pathlib.Path(m.data_dir, "mainstay.analyze")
        c.wait("the databases are analyzed", lambda: not pending.exists(), 60)
        # No client can take the lock before the agent begins, so it has to begin again.
        m.sql("CREATE TABLE locked AS SELECT 1 AS id")
        with contextlib.closing(Session(m.dsn(), 5.0)) as session:
            session.run("BEGIN; LOCK locked", None, 30)
            pending.touch()
            c.wait("ANALYZE waits", lambda: m.superuser("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1", 60)
        c.wait("the databases are analyzed", lambda: not pending.exists(), 60)
        self.assertEqual(m.sql("SELECT attname FROM pg_stats WHERE tablename = 'locked'"), [("id",)])

    def test_no_room(self):
        if os.geteuid() != 0:
            self.skipTest("a small volume needs root")
        c = self.cluster(1)
        volume = os.path.dirname(c.members[0].data_dir)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=200m,mode=700", "tmpfs", volume], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", volume], check=True)
        c.own(volume)
        c.begin()
        self.assert_refused(c, because=r"MB.* free")
        self.assertEqual(c.members[0].leftovers(), [])
        self.assertIsNotNone(c.primary())

    def test_the_status_of_transactions_needs_room_too(self):
        c = self.cluster(1).begin()
        free = shutil.disk_usage(c.members[0].data_dir).free
        with open(os.path.join(c.members[0].data_dir, "pg_xact", "0FFF"), "wb") as sparse:
            sparse.truncate(free * 3 // 4)  # it fits once but not twice, also while other suites free some space
        self.assert_refused(c, "--check", because=r"MB are missing")

    def test_backups_that_a_reload_turned_on_need_room_too(self):
        c = self.cluster(1).begin()
        m = c.members[0]
        with open(os.path.join(m.data_dir, "pg_xact", "0FFF"), "wb") as sparse:  # only a refusal has the figure
            sparse.truncate(shutil.disk_usage(m.data_dir).total // 2)

        def needed():
            answer = c.ask("upgrade", "--check", check=False)
            return int(re.search(r"needs\s+(\d+)\s+MB", answer.stdout + answer.stderr)[1])
        before, backups = needed(), os.path.join(c.scratch.path, "late-backups")
        os.mkdir(backups, 0o700)
        c.own(backups)
        c.overrides.update({"backup/url": f"file://{backups}", "backup/interval": "0s"})
        m.write_config()
        c.ask("reload", m.name)
        c.wait("two WAL segments more are needed", lambda: needed() >= before + 32, 60, 1)


if __name__ == "__main__":
    main()
