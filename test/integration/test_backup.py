#!/usr/bin/env python3
"""WAL and base backups on a storage, and what can be restored from them: docs/BACKUP.md."""
import json
import os
import signal
import subprocess

import procs
from archive_case import PRIVATE, PUBLIC, ArchivingCluster, RestoredServer, as_user, restore_by_hand
from base import BOUND, ClusterCase, main, say
from harness import PG_BIN, Session


class Backup(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 2, "profile": "fast"}

    def standby(self):
        return next(m for m in self.c.members if m is not self.c.primary())

    def restore(self, name, *args):
        """A server on what `mainstay restore` makes."""
        target = os.path.join(self.c.scratch.path, name)
        out = self.standby().archive("restore", "--to", target, *args)
        say(out.stdout.strip())
        return RestoredServer(self.c, target)

    def test_any_second(self):
        """The second before a DROP TABLE, while writers go on; then the newest state."""
        load, primary = self.start_load(), self.c.primary()
        primary.sql("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        say(self.standby().archive("backup").stdout.strip())
        primary.sql("INSERT INTO orders SELECT generate_series(1001, 1500)")
        before = primary.now()
        primary.sql("DROP TABLE orders")
        self.c.wait_writes(load, 500)
        self.finish(load)
        self.c.await_archived()
        self.c.await_restorable(before)
        listed = json.loads(self.standby().archive("backup", "list", "-o", "json").stdout)
        self.assertEqual([len(a["backups"]) for a in listed["archives"]], [1], listed)
        self.standby().archive("backup", "verify")

        server = self.restore("100% of it's data", "--time", before)
        self.assertEqual(server.sql("SELECT count(*), max(id) FROM orders"), [(1500, 1500)])
        server.stop()
        server = self.restore("newest")
        self.assertEqual(server.sql("SELECT to_regclass('orders')"), [(None,)])
        rows = "SELECT count(*), sum(id) FROM mainstay_rows"
        self.assertEqual(server.sql(rows), primary.sql(rows))
        server.stop()

        refused = self.standby().archive("restore", "--to", os.path.join(self.c.scratch.path, "x"), "--time", "2020-01-01 00:00Z", check=False)
        self.assertEqual(refused.returncode, 3)
        self.assertIn("there is every second of", refused.stderr)

    def test_failover_while_the_storage_is_away(self):
        """The primary dies with WAL that was not archived: the next one has it, and the archive gets it."""
        self.standby().archive("backup")
        old = self.c.primary()
        self.c.storage.storage.control({"faults": ["503"] * 100000})
        load = self.start_load()
        old.superuser("SELECT pg_switch_wal()")
        self.c.wait_writes(load, 500)
        old.kill_all()
        self.c.wait_primary(BOUND, other_than=old)
        old.start()
        self.finish(load)
        self.c.storage.storage.control({"faults": []})
        self.c.await_archived()
        listed = json.loads(self.standby().archive("backup", "list", "-o", "json").stdout)
        self.assertEqual([a["missing"] for a in listed["archives"]], [""], listed)
        server = self.restore("after-failover")
        rows = "SELECT count(*), sum(id) FROM mainstay_rows"
        self.assertEqual(server.sql(rows), self.c.primary().sql(rows))
        server.stop()

    def test_by_hand(self):
        """The shell lines of docs/BACKUP_FORMAT.md, with zstd, tar and PostgreSQL alone."""
        load = self.start_load()
        self.standby().archive("backup")
        self.c.wait_writes(load, 500)
        self.finish(load)
        self.c.await_archived()
        server = restore_by_hand(self.c)
        rows = "SELECT count(*), sum(id) FROM mainstay_rows"
        self.assertEqual(server.sql(rows), self.c.primary().sql(rows))
        server.stop()

    def test_without_a_storage_any_more(self):
        """What kept WAL for the archive goes, or the disk would fill up to the cap."""
        self.c.await_archived()
        for name in ("url", "credentials"):
            del self.c.overrides[f"backup/{name}"]
        for m in self.c.members:
            m.agent.terminate(20)
            m.start_agent()
        self.c.wait_ready(BOUND)
        for m in self.c.members:
            self.c.wait("its slot is gone", lambda m=m: m.superuser(
                "SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'mainstay_archive%'") == "0", BOUND)


class Dumps(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 2, "profile": "fast"}

    def standby(self):
        return next(m for m in self.c.members if m is not self.c.primary())

    def listed(self):
        return json.loads(self.standby().archive("backup", "list", "-o", "json").stdout)["dumps"]

    def restore(self, member, dump):
        argv = as_user(self.c.user) + [os.path.join(PG_BIN, "pg_restore"), "-h", member.run_dir, "-p", str(member.pg_port), "-U", "postgres"]
        out = subprocess.run(argv + ["--create", "-d", "postgres", dump], capture_output=True, text=True, timeout=60, cwd="/", env=self.c.environment(), check=False)
        self.assertEqual((out.returncode, out.stderr), (0, ""))

    def test_restore_with_the_servers_own_programs(self):
        """Every database in a file, whatever it is called; from the standby, never from the primary."""
        primary = self.c.primary()
        primary.superuser('CREATE DATABASE "Größe & 100 %"')
        primary.superuser("CREATE TABLE t AS SELECT generate_series(1, 5) AS n", "Größe & 100 %")
        primary.sql("CREATE TABLE orders AS SELECT id, repeat(md5(id::text), 30) AS text FROM generate_series(1, 20000) AS id")
        self.c.standbys_have(primary)
        refused = primary.archive("backup", "dump", check=False)
        self.assertEqual(refused.returncode, 1, refused.stderr)
        self.assertIn(f"run this on {self.standby().name}", refused.stderr)
        for _ in range(3):
            say(self.standby().archive("backup", "dump", "--keep", "2").stdout.strip())
        dumps = self.listed()
        self.assertEqual(len(dumps), 2)
        self.assertTrue(dumps[-1]["from_standby"])
        self.assertEqual({f.get("database") for f in dumps[-1]["files"]}, {None, "app", "postgres", "Größe & 100 %"})
        self.assertIn(dumps[-1]["dump"], self.standby().archive("backup", "list").stdout)

        folder = os.path.join(self.c.scratch.path, "fetched")
        told = self.standby().archive("backup", "fetch", "--to", folder).stdout
        self.assertIn("pg_restore --create -d postgres app.dump", told)
        with open(os.path.join(folder, "globals.sql"), encoding="utf-8") as f:
            roles = f.read()
        self.assertIn("CREATE ROLE app", roles)
        self.assertNotIn(" TO ;", roles)  # pg_dumpall's syntax error for an empty list
        expected = primary.sql("SELECT count(*), md5(string_agg(text, '' ORDER BY id)) FROM orders")
        self.assertEqual(expected[0][0], 20000)
        primary.superuser("DROP DATABASE app WITH (FORCE)")
        self.restore(primary, os.path.join(folder, "app.dump"))
        self.assertEqual(primary.sql("SELECT count(*), md5(string_agg(text, '' ORDER BY id)) FROM orders"), expected)
        other = next(f["name"] for f in dumps[-1]["files"] if f.get("database", "").startswith("Gr"))
        primary.superuser('DROP DATABASE "Größe & 100 %"')
        self.restore(primary, os.path.join(folder, other + ".dump"))
        self.assertEqual(primary.superuser("SELECT sum(n) FROM t", "Größe & 100 %"), "15")
        self.assertEqual(self.standby().archive("backup", "fetch", "--to", folder, check=False).returncode, 1, "it overwrites nothing")

    def test_killed_in_the_middle(self):
        """Nothing is listed that cannot be restored, and nothing is left running."""
        primary, standby = self.c.primary(), self.standby()
        before = len(self.listed())
        primary.superuser("CREATE TABLE locked (n int)", "app")
        holder = Session(f"host={primary.run_dir} port={primary.pg_port} user=app password=app dbname=app", 5.0)
        primary.superuser("ALTER TABLE locked OWNER TO app", "app")
        holder.run("BEGIN")
        holder.run("LOCK TABLE locked IN ACCESS EXCLUSIVE MODE")
        primary.superuser("SELECT pg_logical_emit_message(true, 'test', '')")  # its commit flushes the lock's record, too
        self.c.standbys_have(primary)
        dump = standby.begin_archive("backup", "dump")
        running = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'mainstay dump' AND wait_event_type = 'Lock'"
        self.c.wait("pg_dump waits for the lock", lambda: standby.superuser(running) == "1", BOUND, 0.2)
        dump.kill()
        dump.wait(10)
        self.c.wait("pg_dump is gone", lambda: standby.superuser("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'mainstay dump'") == "0", 10)
        self.assertEqual(len(self.listed()), before)
        holder.run("ROLLBACK")
        holder.close()
        standby.archive("backup", "dump")
        self.assertEqual(len(self.listed()), before + 1)
        self.assertEqual([n for n in os.listdir(os.path.dirname(standby.data_dir)) if ".dump-" in n], [], "its pipes")

    def test_pg_dump_is_killed(self):
        """Its pipe ends as after a whole dump: half a file must not be listed."""
        primary, standby = self.c.primary(), self.standby()
        before = self.listed()
        primary.sql("CREATE TABLE noise AS SELECT (SELECT string_agg(md5((i * 16 + j)::text), '') FROM generate_series(1, 16) j) "
                    "FROM generate_series(1, 250000) i", timeout=120)  # several parts
        self.c.standbys_have(primary, BOUND)
        with self.c.held(standby, "PUT", "/app", "backup", "dump") as dump:
            programs = [pid for pid in procs.tree(standby.shim.pid) if procs.status(pid, "Name").strip() == "pg_dump"]
            self.assertEqual(len(programs), 1)
            procs.send(programs, signal.SIGKILL)
        said = dump.communicate(timeout=BOUND)[1]
        self.assertEqual(dump.returncode, 1, said)
        self.assertRegex(said, "pg_dump of the database app: .*signal 9")
        self.assertEqual(self.listed(), before)
        primary.sql("DROP TABLE noise")
        self.c.standbys_have(primary)
        standby.archive("backup", "dump")
        self.assertEqual(len(self.listed()), len(before) + 1)


class Encrypted(ClusterCase):
    """Public keys with the agents; the private one only with who restores."""
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 2, "profile": "fast", "overrides": {"backup/recipients": [PUBLIC]}}

    def test_restore_with_the_private_key(self):
        load, primary = self.start_load(), self.c.primary()
        primary.archive("backup")
        self.c.wait_writes(load, 500)
        self.finish(load)
        self.c.await_archived()
        for name, (content, _) in list(self.c.storage.storage.objects.items()):
            if not name.endswith((".json", ".history", "overwrite-probe", "/file_list-000001.zst")):
                self.assertTrue(name.endswith(".age") and content.startswith(b"age-encryption.org/v1\n"), name)
        rows = "SELECT count(*), sum(id) FROM mainstay_rows"
        expected = primary.sql(rows)

        refused = primary.archive("backup", "verify", check=False)
        self.assertIn("--identity", refused.stderr)
        identity = self.c.identity()
        primary.archive("backup", "verify", "--identity", identity)
        target = os.path.join(self.c.scratch.path, "restored")
        primary.archive("restore", "--to", target, "--identity", identity)
        server = RestoredServer(self.c, target)
        self.assertEqual(server.sql(rows), expected)
        server.stop()

        server = restore_by_hand(self.c, identity=PRIVATE)
        self.assertEqual(server.sql(rows), expected)
        server.stop()


class Founding(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 2, "profile": "fast", "storage": "directory"}

    @staticmethod
    def content(folder):
        """Each file below it, with its size and time."""
        return {os.path.join(top, name): (os.stat(os.path.join(top, name)).st_size, os.stat(os.path.join(top, name)).st_mtime_ns)
                for top, _, names in os.walk(folder) for name in names}

    def test_a_new_cluster_with_the_data_of_a_lost_one(self):
        """All members and their volumes are gone: others are founded with what the archive has, and archive themselves."""
        load, old = self.start_load(), self.c.primary()
        old.archive("backup")
        self.c.wait_writes(load, 500)
        self.finish(load)
        rows = "SELECT count(*), sum(id) FROM mainstay_rows"
        expected = old.sql(rows)
        self.c.await_archived()
        for m in self.c.members:
            m.kill_all()
            m.wipe()
        parent = self.content(self.c.backups)
        with ArchivingCluster(2, profile="fast", storage="directory", name="next",
                              overrides={"restore/cluster": "demo", "restore/url": f"file://{self.c.backups}"}) as fresh:
            fresh.start()
            primary = fresh.wait_ready(120)
            for m in fresh.members:
                self.assertEqual(m.sql(rows), expected, m.name)
            primary.sql("INSERT INTO mainstay_rows (id, member, timeline) VALUES (-1, 'next', 0)")
            primary.archive("backup")
            listed = json.loads(primary.archive("backup", "list", "-o", "json").stdout)["archives"]
            self.assertEqual([len(a["backups"]) for a in listed], [1], listed)
            self.assertFalse(os.path.exists(primary.data_dir + ".restored.wal"))
            self.assertEqual(self.content(self.c.backups), parent, "nothing is written where the data come from")
        type(self).cluster.close()
        type(self).cluster = None

    def test_a_tablespace_that_is_newer_than_the_backup(self):
        """Its replay must not write over the files of the parent, and needs a folder once they are gone."""
        with ArchivingCluster(1, profile="fast", storage="directory") as parent:
            parent.start()
            parent.prepare()
            old, folder = parent.wait_ready(120), os.path.join(parent.folder("volume"), "fast")
            os.mkdir(folder)
            parent.own(folder)
            old.archive("backup")
            old.superuser(f"CREATE TABLESPACE fast OWNER app LOCATION '{folder}'")
            old.sql("CREATE TABLE orders TABLESPACE fast AS SELECT generate_series(1, 1000)")
            parent.await_archived()
            old.kill_all()
            with ArchivingCluster(1, profile="fast", storage="directory", name="next",
                                  overrides={"restore/cluster": "demo", "restore/url": f"file://{parent.backups}"}) as fresh:
                fresh.start()
                fresh.wait("the refusal", lambda: "would overwrite the files" in fresh.members[0].agent_text(), BOUND)
                os.rename(folder, folder + ".lost")
                self.assertEqual(fresh.wait_ready(120).sql("SELECT count(*) FROM orders"), [(1000,)])


class Schedule(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 2, "profile": "fast", "storage": "directory", "interval": "1m", "overrides": {"backup/dumps": {"interval": "1m", "keep": 2}}}

    def listed(self, member):
        return json.loads(member.archive("backup", "list", "-o", "json").stdout)["archives"]

    def test_backups_by_themselves(self):
        """The first one at once, from the standby; the next after the interval, also when another member leads then."""
        old = self.c.primary()
        archives = self.c.wait("a first backup", lambda: next((a for a in [self.listed(old)] if a and a[-1]["backups"]), None), BOUND, 1)
        self.assertTrue(archives[-1]["backups"][0]["from_standby"], archives)
        old.ctl("switchover")
        new = self.c.wait_primary(BOUND, other_than=old)
        self.c.wait("a second one", lambda: len(self.listed(new)[-1]["backups"]) == 2, 2 * BOUND, 2)
        self.assertEqual(len(self.listed(new)), 1)

    def test_dumps_by_themselves(self):
        """From the standby, whichever member that is; one that fails is told, and so is its end."""
        def dumps():
            return json.loads(self.c.members[0].archive("backup", "list", "-o", "json").stdout)["dumps"]
        self.c.wait("a first dump", dumps, 2 * BOUND, 2)
        old = self.c.primary()
        old.ctl("switchover")
        self.c.wait_primary(BOUND, other_than=old)
        seen = {d["dump"] for d in dumps()}
        self.c.wait("another one", lambda: {d["dump"] for d in dumps()} - seen, 3 * BOUND, 2)
        self.assertTrue(all(d["from_standby"] for d in dumps()), dumps())
        self.assertLessEqual(len(dumps()), 2)
        folder = os.path.join(self.c.backups, self.c.name, "dumps")
        os.chmod(folder, 0o500)
        self.c.wait("a warning", lambda: "The last logical dump failed" in old.ctl("status").stdout.replace("\n            ", " "), 3 * BOUND, 2)
        self.assertIn("\nmainstay_dump_failing 1", old.http("/metrics")[1])
        os.chmod(folder, 0o700)
        self.c.wait("the end of it", lambda: "mainstay_dump_failing 0" in old.http("/metrics")[1], 4 * BOUND, 2)


if __name__ == "__main__":
    main()
