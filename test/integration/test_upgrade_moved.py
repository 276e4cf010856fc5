#!/usr/bin/env python3
"""A major upgrade of servers as people have them: made by Docker's image, and with settings in every place."""
import pathlib
import re

import psycopg2

from base import main
from harness import APP
from source_sites import PlainServer, Site
from upgrade_cluster import UpgradeCase, UpgradeCluster


class MovedCluster(UpgradeCluster, Site):
    pass


class DockerServer(PlainServer):
    """Its only role is POSTGRES_USER, with the name as its password."""

    def __init__(self, cluster, role):
        super().__init__(cluster, bin_dir=cluster.old_bin)
        self.role = role
        self.create("--locale=C.UTF-8", "-U", role)
        self.superuser(f"ALTER ROLE {role} PASSWORD '{role}'; CREATE DATABASE {APP}")
        self.superuser("CREATE TABLE mainstay_rows AS SELECT 1 AS id", APP)

    def superuser(self, statement, database="postgres"):
        return self.tool("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-h", self.run_dir, "-p", str(self.pg_port), "-U", self.role, database, stdin=statement).strip()


class FromDocker(UpgradeCase):
    def beside(self, role, n, **options):
        c = MovedCluster(n, old="16", **options)
        self.addCleanup(c.close)
        old = DockerServer(c, role)
        old.superuser(c.set_source(old.address).source_verb("prepare").stdout)
        return c, old

    def check(self, c, code):
        c.overrides["postgresql/bin_dir"] = c.old_bin
        done = c.source_verb("check", check=False)
        del c.overrides["postgresql/bin_dir"]
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout

    def run_remedy(self, c, old):
        old.superuser(re.search(r"CREATE ROLE \S+ SUPERUSER LOGIN", self.check(c, 1))[0])

    def connect(self, server, role, **options):
        client = psycopg2.connect(server.dsn(role), **options)
        client.autocommit = True
        self.addCleanup(client.close)
        client.cursor().execute("UPDATE mainstay_rows SET id = id + 1")
        return client

    def cut_over(self, c, old):
        old.stop()
        c.wait("the cluster has the shutdown", lambda: c.ask("promote", "--source-stopped", "--dry-run", check=False).returncode == 0, 60, 0.5)
        c.ask("promote", "--source-stopped")
        c.wait_ready()
        c.overrides.update({"source/address": None, "source/ca": None})
        c.roll()
        c.wait_probes(c.members)

    def wait_no_rule(self, c):
        c.wait("no member admits the agent as the application", lambda: not any(
            f'"{APP}"' in pathlib.Path(m.data_dir, name).read_text(encoding="utf-8") for m in c.members for name in ("pg_hba.conf", "pg_ident.conf")), 60)

    def test_the_applications_role_created_the_server(self):
        c, old = self.beside(APP, 2, overrides={"postgresql/users": [{"name": APP, "connection_limit": 50}, {"name": "builder"}]})
        old.superuser("CREATE ROLE builder LOGIN CREATEDB")
        self.run_remedy(c, old)
        said = " ".join(self.check(c, 0).split())
        self.assertEqual(re.findall(r"role (\w+) would lose these attributes at the promotion: (\w+)", said), [("builder", "createdb")])
        self.assertIn("trusts no client over TCP: builder", said)
        c.start().wait_following()
        self.cut_over(c, old)
        primary, inodes = c.primary(), [m.inode() for m in c.members]
        c.wait("the role is as configured, and still a superuser", lambda: primary.superuser(
            f"SELECT rolsuper AND rolconnlimit = 50 FROM pg_roles WHERE rolname = '{APP}'") == "t", 60)

        local = self.connect(primary, APP, host=primary.run_dir)
        self.assert_refused(c, because=r"created the cluster, app .*password_file on all members, or end that role's sessions on the unix socket")
        local.close()
        c.ask("upgrade", "--check")
        self.wait_no_rule(c)

        c.upgrade()
        self.connect(c.wait_major(c.new), APP)
        self.assertEqual([m.inode() for m in c.members], inodes)
        self.wait_no_rule(c)
        c.wait_green()

    def test_the_application_logs_in_as_postgres(self):
        c, old = self.beside("postgres", 1, overrides={"postgresql/hba": ["local all postgres trust"]})  # for the harness
        self.assertIn("warning: Applications may log in as postgres", self.check(c, 0))
        old.superuser(f"CREATE ROLE {APP} LOGIN PASSWORD '{APP}'")  # likewise
        self.connect(old, "postgres")
        self.run_remedy(c, old)
        m = c.start().wait_following()
        c.wait_warning("Clients of the source log in as postgres (mainstay-test at 127.0.0.1)", 90)

        c.overrides["postgresql/superuser"] = "mainstay_admin"
        with open(c.password_file, "a", encoding="ascii") as f:
            f.write("*:*:*:mainstay_admin:unused\n")
        m.stop()
        c.start().wait_following()
        self.assertNotIn("locked out", self.check(c, 0))
        self.cut_over(c, old)
        self.connect(m, "postgres")
        c.upgrade()
        self.connect(c.wait_major(c.new), "postgres")
        c.wait_green()


class Settings(UpgradeCase):
    def test_what_only_the_new_version_knows_takes_effect(self):
        c = self.cluster(2, old="16", overrides={"postgresql/parameters/io_method": "sync"}).begin()
        self.assertRegex(" ".join(c.ask("upgrade", "--check").stdout.split()), "io_method .* takes effect if version 18 accepts it")
        c.upgrade()
        c.wait_major(c.new)
        self.assertEqual([m.superuser("SHOW io_method") for m in c.members], ["sync"] * 2)
        c.wait_green()

    def test_an_undoing_leaves_it_out_again(self):
        c = self.cluster(old="16", overrides={"postgresql/parameters/io_method": "sync"}).begin()
        c.upgrade()
        c.held()
        c.wait_probes([c.primary()])
        c.ask("upgrade", "--undo", "--accept-loss")
        c.wait_major(c.old)

    def test_a_standby_rehearses_what_alter_system_has_set_on_the_primary(self):
        c = self.cluster(2).begin()
        for m in c.members:
            m.superuser("ALTER SYSTEM SET vacuum_defer_cleanup_age = 0")
        self.assert_refused(c, "--check", because="vacuum_defer_cleanup_age.*ALTER SYSTEM RESET on the primary")
        c.primary().superuser("ALTER SYSTEM RESET vacuum_defer_cleanup_age")
        self.assertNotIn(f"rehearsed on {c.primary().name}", c.ask("upgrade", "--check").stdout)

    def test_the_rehearsal_reads_sequences_as_the_upgrade_does(self):
        c = self.cluster(2, old="17").begin()
        c.primary().superuser("CREATE SEQUENCE tickets; CREATE UNLOGGED SEQUENCE drafts")
        c.standbys_have(c.primary())
        c.ask("upgrade", "--check")
        c.primary().superuser("DROP SEQUENCE drafts")
        c.primary().superuser("CHECKPOINT")
        c.standbys_have(c.primary())
        standby = next(m for m in c.members if m is not c.primary())
        file = pathlib.Path(standby.data_dir, standby.superuser("SELECT pg_relation_filepath('tickets')"))
        standby.stop()
        file.write_bytes(bytes(8192))
        standby.start()
        c.wait_ready()
        c.wait_probes(c.members)
        self.assert_refused(c, "--check", because='sequence "tickets"')

    def test_settings_of_databases_and_roles_stay_or_are_named(self):
        c = self.cluster(1, old="16").begin()
        (m,) = c.members
        m.superuser("CREATE DATABASE shop")
        for setting in ("default_transaction_read_only = on", "default_transaction_isolation = serializable", "search_path = gone", "role = app", "default_tablespace = gone",
                        "statement_timeout = 1", "idle_session_timeout = 1", "client_encoding = LATIN1", "standard_conforming_strings = off", "row_security = off"):
            m.superuser(f"ALTER DATABASE shop SET {setting}; ALTER DATABASE template1 SET {setting}")
        m.superuser("ALTER ROLE app IN DATABASE shop SET work_mem = '9MB'; ALTER ROLE ALL SET work_mem = '7MB'; ALTER ROLE ALL SET shop.signing = 'hunter2'")
        kept = "SELECT datname, setrole::regrole, setconfig FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase ORDER BY 1, 2"
        before = m.superuser(kept)
        lost = "What ALTER ROLE ALL has set is not carried over: work_mem = 7MB, shop.signing"
        self.assertIn(lost + ". Move", " ".join(c.ask("upgrade", "--check").stdout.split()))
        c.upgrade()
        c.wait_major(c.new)
        self.assertEqual((m.superuser(kept), m.superuser("SHOW work_mem")), (before, "4MB"))
        c.wait("the upgrade's warnings are known", lambda: "upgrade_reviewed" in " ".join(m.status().get("warnings", [])), 60, 0.5)
        self.assertIn(lost, " ".join(c.ask("status", check=False).stdout.split()))


if __name__ == "__main__":
    main()
