#!/usr/bin/env python3
"""What people type, load and revoke: settings and users that the server refuses, a dump with the roles of another cluster, a database
postgres that is gone. The cluster goes on through restarts and failovers, and `mainstay status` names what is wrong."""
import os
import shutil
import subprocess
import unittest
from unittest import mock

from base import BOUND, main
from harness import PG_BIN, Cluster, Failure
from redis_harness import RedisCluster
from resp import Resp, RespError

# Each refused in its own way: unknown, outdated, wrong type, unit or word, out of range, not installed.
REFUSED = {
    "wal_keep_segments": "8", "checkpoint_segments": "32", "hot_standby_feedbak": "on", "work_mem": "8 GBx", "maintenance_work_mem": "lots",
    "log_min_messages": "loud", "autovacuum": "maybe", "random_page_cost": "cheap", "effective_cache_size": "-1GB",
    "default_transaction_isolation": "strict", "timezone": "Mars/Base", "max_wal_size": "1gb", "archive_timeout": "5 fortnights",
    "log_rotation_age": "daily", "shared_preload_libraries": "pg_nosuch", "bgwriter_delay": "1", "wal_compression": "perhaps",
    "log_statement": "everything", "temp_buffers": "8 MB MB",
}
TAKEN = {"log_min_duration_statement": "250ms"}
BAD_HBA = "local all trust"


class Inputs(unittest.TestCase):
    def setUp(self):
        self.c = c = Cluster(n=3, profile="fast")
        self.addCleanup(c.close)
        c.start()
        c.prepare()
        c.wait_ready()

    def configure(self):
        for m in self.c.members:
            m.write_config()
            m.ctl("reload", m.name, check=False)

    def told(self):
        return " ".join(self.c.members[0].ctl("status").stdout.split())

    def restart_all(self):
        for m in self.c.members:
            m.kill_all()
        for m in self.c.members:
            m.start()
        return self.c.wait_ready(BOUND * 2)

    def fail_over(self):
        before = self.c.primary()
        before.kill_all()
        self.c.wait_primary(BOUND, other_than=before)
        before.start()
        return self.c.wait_ready(BOUND * 2)

    def test_settings_that_the_server_refuses(self):
        c = self.c
        load = c.load().start()
        c.overrides["postgresql/parameters"] = {"shared_buffers": "32MB", "max_connections": "60", **TAKEN, **REFUSED}
        c.overrides["postgresql/hba"] = ["host all all 10.0.0.0/8 scram-sha-256", BAD_HBA]
        self.configure()
        told = c.wait("all that is refused is named", lambda: t if BAD_HBA in (t := self.told()) else None, BOUND)
        self.assertEqual([name for name in REFUSED if name not in told], [], told)
        self.fail_over()
        primary = self.restart_all()
        self.assertEqual(primary.superuser("SHOW log_min_duration_statement"), "250ms")
        told = c.wait("it is still named", lambda: t if "wal_keep_segments" in (t := self.told()) else None, BOUND)
        self.fail_over()
        load.stop()
        self.assertEqual(c.check(load), 0)
        c.overrides.pop("postgresql/hba")
        c.overrides["postgresql/parameters"] = TAKEN
        self.configure()
        c.wait("nothing is refused any more", lambda: "refused" not in self.told(), BOUND)

    def values(self, name):
        try:
            return {m.superuser(f"SHOW {name}") for m in self.c.members}
        except (Failure, subprocess.TimeoutExpired):
            return None

    def everywhere(self, name, value):
        """On all members, by itself; nobody is asked to do anything about it, no member stays behind."""
        self.c.wait(f"{name} = {value} on all members", lambda: self.values(name) == {value}, BOUND * 2)
        self.c.wait_ready(BOUND)
        self.c.wait("nothing is left to do", lambda: name not in self.told(), BOUND)

    def test_what_standbys_must_have_as_much_of(self):
        """Raised on the primary first, then lowered by a restart of each member, standbys first: both are the wrong order."""
        c = self.c
        load = c.load().start()
        for name, more, less in (("max_connections", "150", "60"), ("max_locks_per_transaction", "100", "70")):
            with self.subTest(name):
                c.overrides["postgresql/parameters"] = {name: more}
                self.configure()
                primary = c.wait_ready(BOUND)
                standby = next(m for m in c.members if m is not primary)
                standby.kill_all()  # it comes back when the primary has more
                c.overrides["postgresql/parameters"] = {}
                primary.ctl("restart", primary.name)
                standby.start()
                self.everywhere(name, more)
                c.overrides["postgresql/parameters"] = {name: less}
                self.configure()
                for m in sorted(c.members, key=lambda m: m is c.primary()):
                    m.stop()
                    m.start()
                    c.wait_ready(BOUND)
                self.everywhere(name, less)
        load.stop()
        self.assertEqual(c.check(load), 0)

    def test_what_would_hurt_is_named_before(self):
        """A library that the servers run with is removed from the machine, and an application's slot needs more log than may be kept."""
        c = self.c
        libraries = os.path.join(c.scratch.path, "lib")
        os.mkdir(libraries)
        os.chmod(libraries, 0o755)
        shutil.copy(os.path.join(os.path.dirname(PG_BIN), "lib", "auth_delay.so"), os.path.join(libraries, "ms_gone.so"))
        c.overrides["postgresql/slot_wal_cap"] = "32MB"
        c.overrides["postgresql/parameters"] = {
            "dynamic_library_path": f"{libraries}:$libdir", "shared_preload_libraries": "ms_gone", "wal_keep_size": "0", "max_wal_size": "64MB"}
        self.configure()
        primary = self.restart_all()
        self.assertEqual(primary.superuser("SHOW shared_preload_libraries"), "ms_gone")
        c.wait_probes(c.members, 8)  # restart_all goes by the primary, and the check also by each standby's own agent
        checked = primary.ctl("status", "--check=all", check=False)
        self.assertEqual(checked.returncode, 0, checked.stdout)
        os.unlink(os.path.join(libraries, "ms_gone.so"))
        c.wait("the library is missed", lambda: "there is no ms_gone" in self.told(), BOUND)
        primary.superuser("SELECT pg_create_physical_replication_slot('mine', true)")
        for _ in range(5):
            primary.superuser("CREATE TABLE fat AS SELECT repeat(md5(i::text), 30) AS t FROM generate_series(1, 20000) i")
            primary.superuser("DROP TABLE fat")
            primary.superuser("SELECT pg_switch_wal()")
            primary.superuser("CHECKPOINT")
        c.wait("the slot is named", lambda: "the replication slot mine is lost" in self.told(), BOUND)
        self.assertEqual(primary.ctl("status", "--check=all", check=False).returncode, 1)
        primary = self.restart_all()
        self.assertEqual(primary.superuser("SHOW shared_preload_libraries"), "", "it starts without it")
        self.assertIn("could not access file", self.told())

    def test_a_file_that_is_no_yaml(self):
        c, m = self.c, self.c.members[0]
        m.agent.terminate(20)
        with open(m.config_file, "r+", encoding="utf-8") as f:
            half = f.read().rstrip().removesuffix("}")
            f.seek(0)
            f.truncate()
            f.write(half)
        write, m.write_config = m.write_config, lambda: None
        m.start_agent()
        c.wait_ready(BOUND)
        c.wait("the file's error is told", lambda: "is not valid YAML" in self.told(), BOUND)
        by_file = subprocess.run([os.path.join(c.bin, "mainstay"), "status", "--config", m.config_file],
                                 capture_output=True, text=True, timeout=BOUND, env=c.environment(), check=False)
        self.assertRegex(by_file.stdout, f"primary {c.primary().name}", by_file.stderr)
        self.assertRegex(by_file.stderr, "(?s)last accepted configuration.*is not valid YAML")
        m.write_config = write
        m.write_config()
        c.wait("the corrected file is in force", lambda: "is not valid YAML" not in self.told(), BOUND)

    def test_files_that_are_empty_or_gone(self):
        """After a power cut, of one member's file; the shared settings are read by all."""
        c, m = self.c, self.c.members[0]
        for damage, told in ((lambda: os.truncate(m.config_file, 0), "the file is empty"), (lambda: os.unlink(m.config_file), "cannot open")):
            m.agent.terminate(20)
            damage()
            with mock.patch.object(m, "write_config"):
                m.start_agent()
            c.wait_ready(BOUND)
            c.wait("the error is told", lambda words=told: words in self.told(), BOUND)
            m.write_config()
            c.wait("the file is in force again", lambda words=told: words not in self.told(), BOUND)
        shared = os.path.join(c.lock_dir, "settings", "lock.json")
        os.mkdir(os.path.dirname(shared), 0o755)
        with open(shared, "w", encoding="utf-8"):
            pass
        for member in c.members:
            member.agent.terminate(20)
        for member in c.members:
            member.start_agent()
        c.wait_ready(BOUND * 2)
        c.wait("the error is told", lambda: "settings/lock.json" in self.told(), BOUND)
        os.unlink(shared)
        c.wait("without them there is no error", lambda: "settings/lock.json" not in self.told(), 60)

    def test_roles_and_rights_of_mainstay_itself(self):
        c = self.c
        primary = c.primary()
        epoch = primary.status()["epoch"]
        primary.superuser("ALTER ROLE mainstay_repl NOREPLICATION PASSWORD 'of another cluster'")
        primary.superuser("ALTER ROLE mainstay_agent PASSWORD 'of another cluster' VALID UNTIL '2001-01-01'")
        primary.superuser("REVOKE CONNECT, TEMPORARY ON DATABASE postgres FROM PUBLIC; "
                          "REVOKE CONNECT ON DATABASE postgres FROM mainstay_agent, mainstay_repl")
        c.wait("they are as before", lambda: primary.superuser(
            "SELECT bool_and(has_database_privilege(r, 'postgres', 'CONNECT')) AND (SELECT rolreplication FROM pg_roles "
            "WHERE rolname = 'mainstay_repl') FROM unnest('{mainstay_agent,mainstay_repl}'::name[]) r") == "t", BOUND)
        standby = next(m for m in c.members if m is not primary)
        standby.kill_all()
        standby.start()
        c.wait_ready(BOUND)
        self.assertEqual(c.primary().status()["epoch"], epoch, "nobody had to take over")

    def test_the_database_postgres_is_dropped(self):
        c = self.c
        primary = c.primary()
        epoch = primary.status()["epoch"]
        load = c.load().start()
        primary.superuser("DROP DATABASE postgres WITH (FORCE)", "app")

        def back():
            try:
                return primary.superuser("SELECT 1") == "1"
            except (Failure, subprocess.TimeoutExpired):
                return False
        c.wait("it is there again", back, BOUND)
        self.assertEqual(c.primary().status()["epoch"], epoch, "nobody had to take over")
        self.fail_over()
        load.stop()
        self.assertEqual(c.check(load), 0)


# Unknown, outdated, wrong type, unit, word or number of words, out of range, and a library that is not there.
REDIS_REFUSED = {
    "no-such-directive": "1", "vm-enabled": "no", "maxmemory": "64 mb", "timeout": "soon", "hz": "fast", "tcp-keepalive": "-5",
    "loglevel": "loud", "appendfsync": "sometimes", "rdbcompression": "perhaps", "save": "900", "client-output-buffer-limit": "normal 0 0",
    "oom-score-adj-values": "0 200", "notify-keyspace-events": "XYZ", "maxmemory-policy": "lru", "repl-backlog-size": "much",
    "latency-tracking-info-percentiles": "200", "slowlog-log-slower-than": "x", "lfu-log-factor": "-1", "databases": "none",
    "loadmodule": "/no/such/module.so",
}
REDIS_TAKEN = {"slowlog-max-len": "77", "activerehashing": "false", "proc-title-template": "{title} {listen-addr}"}


class RedisInputs(unittest.TestCase):
    def setUp(self):
        self.c = c = RedisCluster(n=3, profile="fast", parameters={"appendonly": "yes", "hz": "20"})
        self.addCleanup(c.close)
        with open(c.users_file, encoding="utf-8") as f:
            self.users = f.read().splitlines()
        c.start()
        c.wait_ready()

    def configure(self, parameters, users):
        self.c.write_users(*users)
        for m in self.c.members:
            m.parameters = {"appendonly": "yes", "hz": "20", **parameters}
            m.write_config()
        for m in self.c.members:
            m.ctl("reload", m.name, check=False)

    def told(self):
        return " ".join(self.c.members[0].ctl("status").stdout.split())

    def fail_over(self):
        before = self.c.primary()
        before.kill_all()
        self.c.wait("another primary", lambda: (p := self.c.primary()) is not None and p is not before, BOUND)
        before.start()
        return self.c.wait_ready(BOUND * 2)

    def lets_in(self, member, user, password):
        try:
            Resp(member.pg_port, user, password).close()
            return True
        except RespError:
            return False

    def test_a_misspelt_name_costs_no_other_parameter(self):
        """Redis 8's parser accepts any name, since it may be a module's."""
        c, typo = self.c, "redis.parameters.slowlog-max-length = '5' is refused"
        self.configure({"slowlog-max-length": "5", "databases": "20", "lua-replicate-commands": "yes"}, self.users)
        checked = subprocess.run([os.path.join(c.bin, "mainstay"), "config", "check", "--config", c.members[0].config_file,
                                  "--set", f"redis.bin_dir={c.redis_bin}"], capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual((checked.returncode, checked.stderr.count("is refused")), (2, 1), checked.stderr)
        self.assertIn(typo, checked.stderr)
        c.wait("the reload refuses it", lambda: typo in self.told(), BOUND)
        for m in c.members:
            m.kill_all()
        for m in c.members:
            m.start()
        self.assertEqual(c.wait_ready(BOUND * 2).ask("SELECT", "19"), "OK")
        c.wait("the start refuses only it", lambda: self.told().count(typo) == self.told().count("redis.parameters") == 3, BOUND)

    def test_settings_and_users_that_the_server_refuses(self):
        c = self.c
        blank, tab = os.path.join(c.secrets, "blank"), os.path.join(c.secrets, "tab")
        for path, password in ((blank, "two words"), (tab, "other\twords")):
            with open(path, "w", encoding="utf-8") as f:
                f.write(f"{password}\n")
            c.own(path)
        load = c.load(wait=1).start()
        self.configure({**REDIS_TAKEN, **REDIS_REFUSED}, [
            *self.users, "user good on >good +ping", "user odd on >odd +nosuchcommand", "usr typo on >x",
            f"user blank on passwords={blank} +ping", f"user tab on passwords={tab} +ping", "user lost on passwords=/no/such/file +ping"])
        wanted = [*REDIS_REFUSED, "odd", "typo", tab, "/no/such/file"]
        wanted.remove("loadmodule")  # only a start tells
        c.wait("all that is refused is named", lambda: all(name in self.told() for name in wanted), BOUND)
        self.fail_over()
        for m in c.members:  # each starts anew, the primary after it has handed over
            if m is c.primary():
                c.wait("a switchover", lambda m=m: m.ctl("switchover", check=False).returncode == 0, BOUND)
                c.wait_ready(BOUND)
            m.ctl("restart", m.name)
            c.wait_ready(BOUND)
        primary = self.fail_over()
        c.wait("it is still named", lambda: all(name in self.told() for name in [*wanted, "/no/such/module.so"]), BOUND)
        self.assertNotRegex(self.told(), "(two|other).{1,2}words")
        info = primary.info("server")
        self.assertEqual(info.get("hz") or info.get("configured_hz"), "20", "the former value")
        for user, password, lets_in in (("good", "good", True), ("odd", "odd", False), ("app", "app-password", True),
                                        ("blank", "two", False), ("blank", "two words", True), ("tab", "other\twords", False)):
            self.assertEqual(self.lets_in(primary, user, password), lets_in, user)
        load.stop()
        self.assertEqual(c.check(load), 0)
        for m in c.members:
            m.kill_all()
        for m in c.members:
            m.start()
        c.wait_ready(BOUND * 2)
        self.configure(REDIS_TAKEN, self.users)
        c.wait("nothing is refused any more", lambda: "refused" not in self.told() and "log in" not in self.told(), BOUND)


if __name__ == "__main__":
    main()
