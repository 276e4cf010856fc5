#!/usr/bin/env python3
"""`mainstay source prepare` and `mainstay source check` against real servers, and the same check in the agent."""
import os
import shutil
import subprocess
from unittest import mock

import base
import pki
import versions
from harness import PG_BIN, Failure
from source_sites import PlainServer, Site, SourceCase


def pg_config(what, bin_dir=PG_BIN):
    return subprocess.run([os.path.join(bin_dir, "pg_config"), what], capture_output=True, text=True, check=True, timeout=30).stdout.strip()


def read(path):
    with open(path, encoding="utf-8", errors="replace") as f:
        return f.read()


MAJOR = int(pg_config("--version").split()[1].split(".")[0])
NO_PROGRAMS = {"postgresql/bin_dir": "/nonexistent/bin"}  # as in the agent's container


class CheckCase(SourceCase):
    def begin(self, *initdb, prepare=True, bin_dir=PG_BIN, **parameters):
        if not hasattr(self, "site"):
            self.site = self.closing(Site(1))
        self.member = self.site.members[0]
        self.old = self.plain("old", bin_dir).create(*initdb, **parameters)
        self.site.set_source(self.old.address)
        if prepare:
            self.prepare()

    def plain(self, name, bin_dir=PG_BIN):
        server = PlainServer(self.site, name, bin_dir)
        self.addCleanup(lambda: server.server and server.server.running() and server.stop(clean=False))
        return server

    def prepare(self):
        self.old.script(self.site.source_verb("prepare").stdout)

    def write(self, path, text):
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
        os.chmod(path, 0o600)
        self.site.own(path)
        return path

    def restart(self, *lines):
        self.old.stop()
        self.old.append("postgresql.conf", *lines)
        self.old.start()

    def hba(self, *lines):
        self.write(os.path.join(self.old.data_dir, "pg_hba.conf"), "\n".join(["local all all trust", *lines, ""]))
        self.restart()

    def findings(self, code):
        """{kind: [each finding with its remedy]}."""
        done = self.site.source_verb("check", check=False)
        self.output = done.stdout + done.stderr
        self.assertEqual(done.returncode, code, self.output)
        out = {"problem": [], "warning": [], "not checked": []}
        for line in done.stdout.replace("\n  ", " => ").splitlines():
            kind, _, text = line.partition(": ")
            if kind in out:
                out[kind].append(text)
        self.assertRegex(done.stdout, rf"(?m)^{len(out['problem'])} problems?, {len(out['warning'])} warnings?, {len(out['not checked'])} not checked$")
        return out

    def expect(self, kind, *patterns, code=None):
        """Exactly these findings of this kind, in this order."""
        found = self.findings(code if code is not None else int(kind == "problem"))
        self.assertEqual(len(found[kind]), len(patterns), self.output)
        for text, pattern in zip(found[kind], patterns):
            self.assertRegex(text, pattern)
        return found

    def expect_nothing(self):
        self.assertEqual(self.findings(0), {"problem": [], "warning": [], "not checked": []}, self.output)

    def image_without(self, *names):
        """Gives the member an installation of its own that lacks these files. PostgreSQL finds its parts relative to its programs."""
        root = os.path.join(self.site.scratch.path, "image")
        for folder in (pg_config("--pkglibdir"), pg_config("--sharedir")):
            shutil.copytree(folder, root + folder, copy_function=os.symlink, ignore=shutil.ignore_patterns("bitcode", *names), dirs_exist_ok=True)
        os.makedirs(root + PG_BIN)
        for program in ("postgres", "initdb", "pg_controldata", "pg_config"):
            shutil.copy(os.path.join(PG_BIN, program), root + PG_BIN)
        if not pg_config("--pkglibdir", root + PG_BIN).startswith(root):
            self.skipTest("this build of PostgreSQL cannot be moved")
        self.site.overrides["postgresql/bin_dir"] = root + PG_BIN

    def with_locale(self, name):
        """While this lasts, servers start with a locale `name` that sorts as en_US does."""
        self.site = self.closing(Site(1))
        folder = os.path.join(self.site.scratch.path, "locales")
        os.mkdir(folder)
        if not os.path.exists("/usr/share/i18n/locales/en_US"):
            self.skipTest("Debian's package locales is not installed")
        subprocess.run(["localedef", "-i", "en_US", "-f", "UTF-8", os.path.join(folder, name)], check=True, timeout=120)
        return mock.patch.object(self.site, "environment", lambda plain=self.site.environment(): {**plain, "LOCPATH": folder})


class Prepare(CheckCase):
    ACCESS = """SELECT rolname, rolsuper, rolinherit, rolcreaterole, rolcreatedb, rolcanlogin, rolreplication, rolconnlimit,
        ARRAY(SELECT unnest(rolconfig) c EXCEPT SELECT c FROM unnest(rolconfig) c WHERE c LIKE 'mainstay.%' ORDER BY 1),
        ARRAY(SELECT roleid::regrole::text FROM pg_auth_members WHERE member = r.oid AND roleid::regrole::text NOT LIKE 'pg_read_all_s%' ORDER BY 1),
        ARRAY(SELECT p.oid::regprocedure::text FROM pg_proc p, aclexplode(proacl) a WHERE grantee = r.oid AND proname <> 'pg_show_all_file_settings' ORDER BY 1),
        ARRAY(SELECT privilege_type FROM pg_database, aclexplode(datacl) WHERE grantee = r.oid AND datname = 'postgres')
        FROM pg_roles r WHERE rolname LIKE 'mainstay%' ORDER BY 1"""

    def test_gives_what_a_cluster_gives_itself_and_refuses_that_cluster(self):
        self.begin(prepare=False)
        printed = self.site.source_verb("prepare")
        self.assertIn(f"Created {self.site.password_file}", printed.stderr)
        self.assertIn("hostssl replication mainstay_repl ADDRESS scram-sha-256", printed.stderr)
        self.assertIn("ignore_slots", printed.stderr)
        for line in read(self.site.password_file).splitlines()[1:]:
            self.assertNotIn(line.rpartition(":")[2], printed.stdout + printed.stderr)
        own = self.closing(Site(1, "own")).start()
        primary = own.wait("a primary", own.announced_primary, 60)
        for _ in range(2):
            self.old.script(printed.stdout)
            self.assertEqual(self.old.superuser(self.ACCESS), primary.superuser(self.ACCESS))
        self.assertIn("pg_read_binary_file", self.old.superuser(self.ACCESS))
        with self.assertRaisesRegex(Failure, "member of a Mainstay cluster"):
            primary.superuser(printed.stdout)

    def test_changes_nothing_in_the_wrong_place(self):
        self.begin(prepare=False)
        script = self.site.source_verb("prepare").stdout
        self.old.superuser("CREATE ROLE replicator LOGIN REPLICATION PASSWORD 'theirs'")
        with self.assertRaisesRegex(Failure, "this is the database template1"):
            self.old.superuser(script, "template1")
        with self.assertRaisesRegex(Failure, "replicator is not a superuser"):
            self.old.script("SET SESSION AUTHORIZATION replicator;" + script)
        with self.assertRaisesRegex(Failure, "this server is a standby"):
            self.plain("standby").copy_of(self.old).script(script)
        os.remove(self.site.password_file)
        self.site.overrides["postgresql/replication_role"] = "replicator"
        with self.assertRaisesRegex(Failure, "replicator exists already"):
            self.prepare()
        self.assertEqual(self.old.superuser(self.ACCESS), "")
        self.old.superuser("DROP ROLE replicator")
        self.prepare()
        self.prepare()
        self.expect_nothing()

    def test_takes_the_passwords_of_password_source_and_works_without_tls(self):
        self.begin(prepare=False, ssl="off")
        secret = self.write(os.path.join(self.site.secrets, "secret"), "*:*:*:postgres:a\n*:*:*:mainstay_agent:b\n*:*:*:mainstay_repl:it's\\:ü\n")
        self.site.overrides.update({"postgresql/password_source": secret, "source/tls": "disable", "source/ca": None})
        self.assertIn(" host all mainstay_repl ADDRESS", self.site.source_verb("prepare").stderr)
        self.prepare()
        self.assertFalse(os.path.exists(self.site.password_file))
        self.expect_nothing()


class Login(CheckCase):
    def test_unreachable(self):
        self.begin()
        self.site.set_source(f"localhost:{self.site.ports.take()}", self.old.address)
        self.expect("warning", "No login at .*Connection refused")
        self.old.stop()
        found = self.expect("problem", *["No login at .* => Check source.address"] * 2)
        self.assertRegex(found["not checked"][0], "Everything else")

    def test_tls(self):
        self.begin()
        self.site.overrides["source/ca"] = self.write(os.path.join(self.site.secrets, "other.crt"),
                                                      read(pki.Authority(self.site.authority.folder, "other").cert))
        self.expect("problem", "certificate verify failed.* => Put the CA")
        self.site.set_source(f"127.0.0.1:{self.old.pg_port}")
        self.expect("problem", "does not match host name.* => Put a name")
        self.site.overrides["source/tls"] = "verify-ca"
        self.expect_nothing()
        self.restart("ssl = off")
        self.expect("problem", "does not support SSL.* => Turn on ssl")

    def test_password(self):
        self.begin(prepare=False)
        self.expect("problem", "password_file cannot be used")
        self.assertFalse(os.path.exists(self.site.password_file))
        self.site.source_verb("prepare")
        self.expect("problem", "password authentication failed.* => Run the SQL")
        self.prepare()
        self.old.superuser("ALTER ROLE mainstay_repl PASSWORD 'other'")
        self.expect("problem", "password authentication failed.* => Run the SQL")
        self.prepare()
        self.expect_nothing()

    def test_hba(self):
        self.begin()
        self.hba()
        self.expect("problem", "no pg_hba.conf entry.* => Add `hostssl all mainstay_repl ADDRESS scram-sha-256`")
        self.hba("hostssl postgres mainstay_repl 127.0.0.1/32 scram-sha-256")
        found = self.expect("problem", "refuses replication connections.* => Add `hostssl replication mainstay_repl ")
        self.assertRegex(found["not checked"][0], "in template1: the source's pg_hba.conf .* => Add `hostssl all ")
        self.hba(*(line.strip().replace("ADDRESS", "127.0.0.1/32") for line in self.site.source_verb("prepare").stderr.splitlines() if "hostssl" in line))
        self.expect_nothing()

    def test_roles_and_grants(self):
        self.begin()
        self.old.superuser("REVOKE pg_monitor FROM mainstay_agent; REVOKE pg_read_all_stats FROM mainstay_repl;"
                           "REVOKE EXECUTE ON FUNCTION pg_stat_file(text, boolean) FROM mainstay_repl")
        self.expect("problem", "lacks pg_monitor for mainstay_agent, pg_read_all_stats for mainstay_repl, EXECUTE on pg_catalog.pg_stat_file.* => Run the SQL")
        self.prepare()
        self.old.superuser("DROP OWNED BY mainstay_agent; DROP ROLE mainstay_agent; ALTER ROLE mainstay_repl NOREPLICATION")
        self.expect("problem", "lacks the role mainstay_agent, REPLICATION for mainstay_repl", "refuses replication connections.* => Run the SQL")
        self.prepare()
        self.expect_nothing()

    def test_superuser(self):
        self.begin(prepare=False)
        self.site.overrides["postgresql/superuser"] = "boss"
        self.prepare()
        self.expect("problem", "boss, but at the source that role does not exist => Run CREATE ROLE .boss. SUPERUSER LOGIN")
        self.old.superuser("CREATE ROLE boss LOGIN")
        self.expect("problem", "is not a superuser")
        self.old.superuser("ALTER ROLE boss SUPERUSER NOLOGIN")
        self.expect("problem", "may not log in")


class Server(CheckCase):
    def test_another_major(self):
        self.begin(bin_dir=versions.bin_dir("postgresql", "17" if MAJOR == 18 else "18"))
        found = self.expect("problem", f"runs PostgreSQL 1[78] and this member {MAJOR}")
        self.assertRegex(found["not checked"][0], "locales")

    def test_wal_level_and_senders(self):
        self.begin(wal_level="minimal", max_wal_senders=0)
        self.expect("problem", "wal_level = minimal", "two WAL senders, but the source has max_wal_senders = 0")
        self.restart("wal_level = replica", "max_wal_senders = 2")
        self.expect_nothing()
        self.plain("standby").copy_of(self.old)
        self.site.wait("the standby streams", lambda: self.old.superuser("SELECT count(*) FROM pg_stat_replication") == "1", 60)
        self.expect("problem", "max_wal_senders = 2 with 1 in use => Raise it to at least 3")

    def test_slots_and_any_synchronous_standby(self):
        self.begin()
        self.restart("max_replication_slots = 1", "synchronous_standby_names = 'ANY 1 (*)'")
        self.old.superuser("SELECT pg_create_physical_replication_slot('theirs')")
        self.expect("problem", "max_replication_slots = 1 with 1 in use", r"'ANY 1 \(\*\)', so this cluster would count")

    def test_room(self):
        self.begin()
        with open(os.path.join(self.old.data_dir, "base", "1", "99999"), "wb") as f:
            f.truncate(shutil.disk_usage(self.member.home).total)  # sparse
        self.expect("problem", "does not fit")
        os.mkdir(self.member.data_dir + ".new")
        self.expect("not checked", "an unfinished one")

    def test_warnings(self):
        self.begin(max_slot_wal_keep_size=-1, work_mem="9MB", statement_timeout="1h", archive_command="send --token=hunter2", timezone="Asia/Tokyo",
                   shared_preload_libraries="pg_stat_statements", **{"app.tenant": "x"})
        self.old.stop()
        self.old.tool("pg_checksums", "-d", "-N", "-D", self.old.data_dir)
        self.old.start().add_application()
        self.old.superuser("CREATE UNLOGGED TABLE cache ()", "app")
        self.old.superuser("SET password_encryption = md5; CREATE ROLE ancient LOGIN PASSWORD 'ancient'")
        files = {name: self.write(os.path.join(self.site.secrets, name), text) for name, text in (("app", "new\n"), ("ancient", "ancient\n"))}
        self.site.overrides["postgresql/users"] = [{"name": name, "password_file": path} for name, path in files.items()]
        self.expect("warning", "stored as md5: ancient =>", "the role app has at the source", "no max_slot_wal_keep_size", "neither wal_log_hints",
                    r"will not apply here: app.tenant, (archive_command, )?statement_timeout, work_mem = 9MB =>", "database app arrive empty: public.cache",
                    "preloads the library pg_stat_statements, and this cluster will not")
        self.assertNotIn("hunter2", self.output)
        self.restart("max_slot_wal_keep_size = 1GB", "wal_log_hints = on")
        self.old.superuser("ALTER TABLE cache SET LOGGED", "app")
        self.write(files["app"], "app\n")
        self.site.overrides["postgresql/hba"] = ["host all all all md5"]
        self.site.overrides.update({f"postgresql/parameters/{name}": value for name, value in {
            "work_mem": "9MB", "statement_timeout": "1h", "app.tenant": "x", "archive_command": "true", "shared_preload_libraries": "pg_stat_statements"}.items()})
        self.expect_nothing()


class Image(CheckCase):
    def test_missing_locale(self):
        with self.with_locale("xx_XX.UTF-8"):
            self.begin(lc_time="xx_XX.UTF-8")
        self.old.superuser("CREATE DATABASE \"shop's ü\" TEMPLATE template0 LOCALE 'xx_XX.UTF-8'")
        self.old.superuser("CREATE COLLATION unused (locale = 'xx_XX.UTF-8'); CREATE COLLATION used (locale = 'xx_XX.UTF-8'); CREATE TABLE t (a text COLLATE used)")
        self.expect("problem", "lc_time = 'xx_XX.UTF-8', which is unknown here", "The collation used of the database postgres is missing here",
                    "The locale xx_XX.UTF-8 of the database shop's ü is missing here")

    def test_another_order_without_a_version(self):
        with self.with_locale("C.UTF-8"):
            self.begin()
        self.expect("problem", "The locale C.UTF-8 of the databases postgres, template1 sorts differently here")

    def test_collation_versions(self):
        self.begin()
        if self.old.superuser("SELECT count(*) FROM pg_collation WHERE collname = 'de-x-icu'") == "0":
            self.skipTest("this server has no ICU")
        self.old.superuser('CREATE TABLE t (a text COLLATE "de-x-icu" PRIMARY KEY, b text COLLATE "fr-x-icu")')
        self.old.superuser("CREATE DATABASE latin TEMPLATE template0 ENCODING LATIN1 LOCALE 'C'")
        if MAJOR >= 15:
            self.old.superuser("CREATE DATABASE icu TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'sv'" + (" ICU_RULES '&a < ü'" if MAJOR >= 16 else ""))
        if MAJOR >= 17:
            self.old.superuser("CREATE DATABASE own TEMPLATE template0 LOCALE_PROVIDER builtin BUILTIN_LOCALE 'C.UTF-8'")
            self.old.superuser("CREATE TABLE u (a text COLLATE pg_c_utf8 PRIMARY KEY)")
        self.expect_nothing()
        self.old.superuser("UPDATE pg_collation SET collversion = '1.2' WHERE collname IN ('de-x-icu', 'fr-x-icu')")
        expected = ["The collation de-x-icu of the database postgres had version 1.2 when the data were built"]
        if MAJOR >= 15:
            self.old.superuser("UPDATE pg_database SET datcollversion = '3.4' WHERE datname = 'icu'")
            expected.append("The locale sv of ICU .* of the database icu had version 3.4")
        self.expect("problem", *expected)

    def test_extensions_and_libraries(self):
        self.begin(shared_preload_libraries="auth_delay")
        self.old.add_application()
        self.old.superuser("CREATE EXTENSION pg_trgm; CREATE EXTENSION hstore; CREATE EXTENSION citext;"
                           "CREATE FUNCTION mine() RETURNS trigger LANGUAGE c AS '$libdir/autoinc', 'autoinc';"
                           "UPDATE pg_extension SET extversion = '99' WHERE extname = 'citext';"
                           "ALTER ROLE app SET session_preload_libraries = auto_explain", "app")
        self.expect("warning", "preloads the library auth_delay", "citext has version 99 in the database app")
        self.image_without("pg_trgm*", "hstore.so", "autoinc.so", "auth_delay.so", "auto_explain.so")
        others = ["library auto_explain in session_preload_libraries", "The extension pg_trgm of the database app is missing here",
                  r"database app need the library \$libdir/autoinc", r"need the library (\$libdir/)?hstore"]
        self.expect("problem", "preloads the library auth_delay, which is missing here", *others)
        self.site.overrides["postgresql/parameters/shared_preload_libraries"] = "pg_stat_statements"
        self.expect("problem", *others)

    def test_what_only_the_source_has(self):
        self.begin()
        shutil.copy(os.path.join(pg_config("--pkglibdir"), "auth_delay.so"), os.path.join(self.old.run_dir, "own.so"))
        self.restart(f"dynamic_library_path = '{self.old.run_dir}:$libdir'", "shared_preload_libraries = own")
        self.old.superuser("CREATE EXTENSION pg_trgm; CREATE EXTENSION hstore; UPDATE pg_extension SET extname = 'it''s gone' WHERE extname = 'hstore'")
        self.expect("problem", "preloads the library own, which is missing here", "The extension it's gone of the database postgres is missing")
        self.site.overrides["postgresql/parameters/dynamic_library_path"] = f"{self.old.run_dir}:$libdir"
        self.expect("problem", "The extension it's gone")

    def test_closed_databases_are_not_checked(self):
        self.begin()
        self.old.superuser("CREATE DATABASE closed ALLOW_CONNECTIONS false")
        self.old.superuser("CREATE DATABASE private")
        self.old.superuser("REVOKE CONNECT ON DATABASE private FROM PUBLIC")
        self.expect("not checked", "in closed: connections are not allowed", "in private: .* => Run the SQL")
        self.prepare()
        self.expect("not checked", "in closed")


class Places(CheckCase):
    def test_nothing_changes(self):
        self.begin(autovacuum="off", log_statement="mod", log_replication_commands="on")
        self.old.add_application()
        folder = os.path.join(self.old.run_dir, "space")
        unfinished = os.path.join(folder, f"mainstay-a-{self.old.superuser('SELECT system_identifier FROM pg_control_system()')}-1")
        os.makedirs(unfinished)  # as a clone that is under way has it
        self.site.own(folder)
        self.old.superuser(f"CREATE TABLESPACE space LOCATION '{folder}'")
        self.site.overrides.update(NO_PROGRAMS)
        self.member.start_shim()
        self.site.wait("the shim listens", lambda: os.path.exists(self.member.shim_socket), 30)

        def state():
            return (self.old.superuser("SELECT pg_current_snapshot(), (SELECT count(*) FROM pg_replication_slots)"), read(self.old.log),
                    read(self.site.password_file), sorted(os.listdir(folder)), os.listdir(os.path.dirname(self.member.data_dir)))
        before = state()
        self.expect("not checked")
        self.assertEqual(state(), before)

    def test_without_shim_and_programs(self):
        self.begin()
        self.site.overrides.update(NO_PROGRAMS)
        self.expect("not checked", "version of PostgreSQL: its shim does not answer", "locales")

    def test_wrong_use(self):
        self.begin()
        if self.site.user:
            with mock.patch.object(self.site, "user", None):
                self.assertIn("as the database's user", self.site.source_verb("check", check=False).stderr)
        self.site.overrides.update({"source/address": None, "source/ca": None})
        done = self.site.source_verb("check", check=False)
        self.assertEqual((done.returncode, done.stdout), (2, ""))
        self.assertIn("set source.address", done.stderr)

    def test_the_agent_refuses_until_it_is_mended(self):
        self.begin(max_replication_slots=0)
        self.old.superuser("CREATE FUNCTION mine() RETURNS trigger LANGUAGE c AS '$libdir/autoinc', 'autoinc';"
                           "UPDATE pg_proc SET probin = '$libdir/gone' WHERE proname = 'mine'")
        self.site.overrides.update(NO_PROGRAMS)
        self.member.start()
        self.site.wait("the agent refuses", lambda: "a copy of the source would not work here" in read(self.member.agent_log), 60)
        self.assertRegex(read(self.member.agent_log), r"max_replication_slots = 0.*\$libdir/gone")
        for _ in range(3):
            self.assertEqual(self.expect("problem", "max_replication_slots = 0", r"\$libdir/gone")["not checked"], [])
        self.assertFalse(os.path.exists(self.member.data_dir))
        self.old.superuser("DROP FUNCTION mine")
        self.restart("max_replication_slots = 1")
        self.site.wait_following()
        self.expect("not checked", "locales.*this member's database is running")
        del self.site.overrides["postgresql/bin_dir"]
        self.expect_nothing()

    def test_a_mainstay_source(self):
        east = self.closing(Site(1, "east"))
        logical = {"postgresql/parameters/wal_level": "logical"}  # brings further presets
        east.overrides.update(logical)
        east.start().prepare()
        self.site = self.closing(Site(1, "west", east.authority))
        self.site.set_source(f"localhost:{east.members[0].pg_port}")
        self.site.overrides.update({**logical, "postgresql/password_file": east.password_file})
        found = self.expect("not checked", "passwords", "shared_preload_libraries", "in app, template1: a Mainstay cluster")
        self.assertEqual(found["warning"], [])


if __name__ == "__main__":
    base.main()
