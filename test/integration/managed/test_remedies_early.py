#!/usr/bin/env python3
"""As test_remedies.py, for what keeps an import from beginning: versions, the image, the volume, the login, and a first copy that fails."""
import contextlib
import os
import shutil
import threading

import psycopg2

from harness import APP, Failure, main  # first, since it puts the next ones on the path

import disks
from apps.bed_postgresql import with_extensions
from managed.providers import IMPORTER, RDS, SUPABASE, ImportCase, programs, said, too_old_version, transaction
from source_sites import PlainServer, Site


def upgrade(old, version):
    """As the provider's console does."""
    old.stop()
    former_bin, former_data = old.bin_dir, old.data_dir
    old.bin_dir, old.data_dir = programs(version), f"{former_data}-{version}"
    old.create("--locale=C.UTF-8", "-U", old.provider.superuser, wal_level="logical").stop()
    old.tool(shutil.which("env"), "-C", old.run_dir, f"{old.bin_dir}/pg_upgrade", "-b", former_bin, "-d", former_data, "-D", old.data_dir,
             "-U", old.provider.superuser, "-p", str(old.pg_port), "-P", str(old.pg_port), "--link")
    old.start()


class Remedies(ImportCase):
    def test_for_old_versions(self):
        site = self.site(version=12, bin_dir=too_old_version(), max_slot_wal_keep_size=None)
        old = site.old
        old.admin("CREATE ROLE managers CREATEROLE")
        old.prepare()
        site.use_image(programs(14))
        with self.following(site, ("older than PostgreSQL 13", "Upgrade it to version 13 or later")):
            upgrade(old, 15)
        with self.following(site, ("This image has PostgreSQL 14", "Use an image with PostgreSQL 15 or later")):
            site.use_image(programs(15))
        creators = ("make themselves superusers here: managers", "Import into version 16 or later, or give them createrole: false")
        with self.following(site, creators):
            site.use_image(programs(16))
        site.use_image(programs(15))
        with self.following(site, creators):
            site.overrides["postgresql/users"].append({"name": "managers", "login": False, "createrole": False})
        site.begin()
        site.ask("promote")
        self.assertEqual(site.here("SELECT rolcreaterole FROM pg_roles WHERE rolname = 'managers'"), "f")

    def test_for_the_login_and_the_image(self):
        site = self.site(1, SUPABASE, 17, bin_dir=with_extensions(17))
        old, member = site.old, site.members[0]
        old.prepare()
        site.secret("source", "secret\nand a comment")
        self.assertIn("write only the password into it", said(site.source_verb("check", check=False)))
        site.secret("source", "secret")

        def set_logins(method):
            with open(os.path.join(old.data_dir, "pg_hba.conf"), "w", encoding="utf-8") as hba:
                hba.write(f"local all all trust\nhost all all all {method}\n")
            old.set_parameters()
        set_logins("trust")
        self.assertIn("let source.user log in by password", said(site.source_verb("check", check=False)))
        set_logins("scram-sha-256")

        other = PlainServer(site, "other", old.bin_dir).create()
        other.superuser(f"CREATE USER {IMPORTER} PASSWORD 'secret'")
        site.set_source(other.address)
        with self.following(site, ("has no database to import", "source.address names the right server")):
            site.set_source(old.address)
        other.stop()

        with transaction(old, APP, "LOCK keyless"):
            locked = site.source_verb("check", check=False)
            self.assertEqual(locked.returncode, 5, said(locked))
            self.assertIn("holds a lock, which pg_locks shows; try again when it has ended", said(locked))
            self.assertRegex(site.local_verb("source", "check", "--timeout", "3s", check=False).stdout, "not checked: .*\n  Try again")

        # A locale that only the source's system has.
        locales = os.path.join(site.scratch.path, "locales")
        shutil.copytree("/usr/lib/locale/C.utf8", os.path.join(locales, "xx_XX.utf8"))
        plain = site.environment
        site.environment = with_locale = lambda: {**plain(), "LOCPATH": locales, "MAINSTAY_SHIM_KEEP_ENV": "1"}
        old.set_parameters()
        site.environment = plain
        old.admin(f"CREATE DATABASE foreign_words OWNER {APP} TEMPLATE template0 LOCALE 'xx_XX.utf8'")
        old.superuser("CREATE EXTENSION vector; CREATE SCHEMA kept; CREATE TABLE kept.users (id int PRIMARY KEY);"
                      f"ALTER SCHEMA kept OWNER TO {APP}; ALTER TABLE kept.users OWNER TO {APP}", APP)
        old.superuser(f"REVOKE SET ON PARAMETER session_replication_role FROM {SUPABASE.group}")
        old.app("CREATE TABLE private (id int PRIMARY KEY REFERENCES kept.users); ALTER TABLE private ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
        site.overrides.update({"source/skip_schemas": ["kept"], "source/recopy_limit": "1kB", "source/return_address": f"127.0.0.1:{member.pg_port}"})
        with self.following(
                site,
                ("cannot create a database like the source's", "Use an image with that locale"),
                ("lacks extensions of the source: vector", "Use an image that has them"),
                ("depend on a schema that is left out", "take that schema out of source.skip_schemas"),
                ("forced row security hides rows", "Give source.user BYPASSRLS"),
                ("may not set session_replication_role", "remove source.return_address")):
            site.environment = with_locale
            site.use_image(with_extensions(18))
            member.start_shim()
            site.wait("the shim listens", lambda: os.path.exists(member.shim_socket), 60)
            old.admin(f"ALTER ROLE {IMPORTER} BYPASSRLS")
            del site.overrides["source/skip_schemas"], site.overrides["source/return_address"]
        self.assertRegex(said(site.source_verb("check", check=False)), "problem: The stream does not carry .* raise source.recopy_limit")
        site.overrides["source/recopy_limit"] = "1MB"
        member.start_agent()
        site.wait_following(180)
        site.ask("promote")
        self.assertEqual(site.here("SELECT datcollate FROM pg_database WHERE datname = 'foreign_words'"), "xx_XX.utf8")

    def test_for_an_owner_that_logs_in_with_iam(self):
        site = self.site()
        old = site.old

        def warnings():
            with contextlib.closing(psycopg2.connect(host=old.run_dir, port=old.pg_port, user=RDS.admin, dbname=old.home)) as session, session:
                session.cursor().execute(site.source_verb("prepare").stdout)
                return "".join(session.notices)
        old.admin(f"GRANT rds_iam TO {APP}")
        self.assertRegex(warnings(), "may refuse its password\nHINT: .*Revoke rds_iam from them")
        old.admin(f"REVOKE rds_iam FROM {APP}")
        self.assertNotIn("WARNING", warnings())

    def test_for_a_small_volume(self):
        if os.geteuid() != 0:
            self.skipTest("a volume of its own needs root")
        site = self.site()
        volume = os.path.dirname(site.members[0].data_dir)
        disks.run("mount", "-t", "tmpfs", "-o", f"size=2m,mode=700,uid={os.stat(volume).st_uid}", "tmpfs", volume)
        site.old.prepare()
        site.start().wait_copying("the data volume only 2 MB. Give each member a larger volume")
        disks.run("mount", "-o", "remount,size=1g", volume)
        site.wait_following(180)

    def test_for_a_first_copy_that_fails(self):
        site = self.site(2)
        old = site.old
        old.admin("CREATE ROLE managers CREATEROLE; CREATE ROLE staff")
        old.app("CREATE VIEW backing_up AS SELECT pg_is_in_backup()")  # which version 15 has removed
        old.superuser("CREATE USER root SUPERUSER PASSWORD 'root'; CREATE FUNCTION public.watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';"
                      "CREATE EVENT TRIGGER watch ON sql_drop EXECUTE FUNCTION watch()", APP)
        site.overrides["postgresql/users"].append({"name": "root", "login": False})
        old.prepare()
        self.assertRegex(said(site.source_verb("check")), "(?=.*superusers out of the source: root Stop their clients)(?=.*left out: watch Create those that you need)"
                         "(?=.*change the imported ones: managers After the cutover, grant them the roles that they manage, WITH ADMIN OPTION)")
        site.start().wait_copying("If that names an object, change or drop it at the source")

        def waits():  # through the other member's attempt
            status = said(site.ask("status", check=False))
            self.assertIn("pg_is_in_backup", status)
            self.assertNotIn("mainstay failover", status)
            return "attempts to create it failed. The next try is in" in status
        site.wait("the members wait for their next try", waits, 180)
        self.assert_refused(site, "failover", because="there is no cluster yet")

        deployed = threading.Event()

        def deploy():
            while not deployed.wait(0.05):
                old.app("SELECT format('CREATE OR REPLACE FUNCTION release() RETURNS float8 LANGUAGE sql AS %L', 'SELECT ' || random()) \\gexec")
        deploying = threading.Thread(target=deploy)
        deploying.start()
        for cleanup in (deploying.join, deployed.set):
            self.addCleanup(cleanup)
        old.admin("DROP VIEW backing_up", APP)
        site.wait_copying("changed while it was dumped; pause migrations at the source")
        deployed.set()
        site.wait_following(180)
        site.wait_green()

        with transaction(old, "root", "SELECT"):
            self.assert_refused(site, "promote", because="a session of the superuser root. End them first")
        site.ask("promote")
        site.here("CREATE EVENT TRIGGER watch ON sql_drop EXECUTE FUNCTION watch()")
        managing = "SET ROLE managers; ALTER ROLE staff CONNECTION LIMIT 5"
        self.assertRaisesRegex(Failure, "permission denied", site.here, managing)
        site.here("GRANT staff TO managers WITH ADMIN OPTION;" + managing)

    def test_a_cancelled_first_copy_keeps_the_error_of_the_one_before(self):
        site = self.site()
        old, member = site.old, site.members[0]
        old.app("CREATE VIEW backing_up AS SELECT pg_is_in_backup()")
        hold = old.hold_the_copy()
        old.prepare()
        site.start().wait_copying("pg_is_in_backup")
        old.admin("DROP VIEW backing_up", APP)
        site.wait_copying()

        def problems():
            return {p["id"]: p.get("text", "") for p in member.status()["problems"]}
        site.ask("fence", member.name)
        site.wait("the copy is cancelled", lambda: "import.copying" not in problems(), 60)
        site.ask("unfence", member.name)
        site.wait_copying()
        self.assertIn("pg_is_in_backup", problems().get("import.not-streaming", ""), problems())
        os.remove(hold)
        site.wait_following(180)
        site.wait_green()

    def test_a_source_that_ends_during_the_first_copy_may_keep_slots(self):
        site = self.site()
        old = site.old
        hold = old.hold_the_copy()
        old.prepare()
        site.start().wait_copying()
        old.stop(clean=False)
        os.remove(hold)
        site.wait_copying("could not be asked whether slots of an earlier attempt keep WAL there: .*refused")
        old.start()
        site.wait_following(180)
        self.assert_equal_contents(site, APP)

    def test_for_a_role_that_cannot_replicate_and_a_cluster_of_the_same_name(self):
        site = self.site()
        site.old.superuser("ALTER ROLE rds_replication RENAME TO other; CREATE USER replicator REPLICATION PASSWORD 'secret'")
        self.assertRaisesRegex(Failure, "Name a role that may replicate already in source.user", site.old.prepare)
        site.overrides["source/user"] = "replicator"
        site.begin()

        def beside(name):
            other = self.closing(Site(1, name))
            other.overrides.update({key: value for key, value in site.overrides.items() if key.startswith("source/")})
            return other.start()
        twin = beside(site.name)
        twin.wait("it is refused", lambda: "remove it, or give this one another name" in str(twin.statuses()), 60)
        renamed = beside("other")
        renamed.wait_following()
        site.wait_following()
        site.members[0].kill_all()
        twin.wait_following(180)
        self.assertEqual(len(site.old.leftovers()), 2 * 4)


if __name__ == "__main__":
    main()
