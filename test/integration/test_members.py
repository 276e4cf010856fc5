#!/usr/bin/python3
"""Members come and go: founding, single member, one more, one fewer, a diverged old primary, a wiped disk."""
import os
import pwd
import subprocess
import time
import unittest
from unittest import mock

import disks
import procs
from base import BOUND, ClusterCase, main, say
from harness import PG_BIN, Cluster, Member
from procs import now_ns


class Members(ClusterCase):
    def test_member_added_and_removed(self):
        load = self.start_load()
        fresh = self.c.add_member()
        load.add(fresh.name, fresh.dsn())
        self.c.wait_ready(BOUND, self.c.members)
        fresh.stop()
        self.c.members.remove(fresh)
        primary = self.c.wait_ready(BOUND)

        def forgotten():
            primary.ctl("forget", fresh.name, check=False)
            s = primary.status() or {}
            return fresh.name not in [m["name"] for m in s.get("members", []) if m.get("in_record")]
        self.c.wait("it is forgotten", forgotten, BOUND, 1)
        self.c.wait("its slot is gone", lambda: primary.superuser(
            f"SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'ms_{fresh.name}'") == "0", BOUND)
        self.finish(load)

    def test_wiped_disk(self):
        """A member comes back without its data: it is cloned, never founds a second cluster."""
        load, primary = self.start_load(), self.c.primary()
        system = primary.status()["database"]["system_id"]
        for m in (next(m for m in self.c.members if m is not primary), primary):
            since = now_ns()
            m.kill_all()
            self.assertTrue(load.wait_acked(after_ns=since + 50_000_000, count=3, timeout=BOUND), self.c.describe())
            m.wipe()
            m.start()
            self.c.wait_ready(BOUND)
            self.c.wait_probes([m])  # the primary sees it stream before its own agent has looked at the copy
            self.assertEqual(m.status()["database"]["system_id"], system)
        self.finish(load)

    def test_all_stopped_and_started(self):
        """Power cut: everybody comes back with all that was acknowledged."""
        load = self.start_load()
        for m in self.c.members:
            m.kill_all()
        time.sleep(1)
        since = now_ns()
        for m in self.c.members:
            m.start()
        self.assertTrue(load.wait_acked(after_ns=since, count=5, timeout=BOUND), self.c.describe())
        self.finish(load)


class Async(ClusterCase):
    OPTIONS = {"n": 3, "profile": "fast", "durability": "async"}

    def test_diverged_tail(self):
        """An asynchronous primary writes on without its standbys, dies, and comes back after another took over: its tail is not
        on the new timeline, so its data must be rewound or cloned; nobody may keep a row that the others lack."""
        load, old = self.start_load(), self.c.primary()
        load.stop()
        self.load_running = None
        others = [m for m in self.c.members if m is not old]
        for m in others:
            m.pause_database()
        # More than the sockets between them can hold: what is in there still reaches a standby that goes on.
        old.sql("CREATE TABLE filler AS SELECT i, md5(i::text) FROM generate_series(1, 400000) i", timeout=60)
        for i in range(200):
            old.sql("INSERT INTO mainstay_rows (id, member, timeline) VALUES (%s, 'tail', 0)", (10_000_000 + i,))
        old.kill_all()
        for m in others:
            m.resume_database()
        new = self.c.wait_primary(BOUND, other_than=old)
        new.sql("INSERT INTO mainstay_rows (id, member, timeline) VALUES (20000000, 'after', 0)")
        old.start()
        self.c.standbys_have(self.c.wait_ready(BOUND, self.c.members), BOUND)  # a rewound one streams before it accepts sessions
        seen = {}

        def same():
            for m in self.c.members:
                seen[m.name] = m.sql("SELECT count(*), sum(id) FROM mainstay_rows")[0]
            return len(set(seen.values())) == 1
        self.c.wait("all have the same rows", same, BOUND)
        tail = new.sql("SELECT count(*) FROM mainstay_rows WHERE id >= 10000000 AND id < 20000000")[0][0]
        say(f"{self.id()}: {200 - tail} rows of the tail were on the old primary alone, and are gone")
        self.assertLess(tail, 200, "the tail did not diverge: the test proves nothing")
        self.assertEqual(new.sql("SELECT count(*) FROM mainstay_rows WHERE id = 20000000")[0][0], 1)


class Founding(unittest.TestCase):
    def test_single_member(self):
        """No standby: guarded goes on alone, crashes are repaired in place, and it survives a restart of everything."""
        with Cluster(1, profile="fast") as c:
            c.start()
            c.prepare()
            load = c.load().start()
            try:
                self.assertTrue(load.wait_acked(count=20, timeout=BOUND))
                for hurt in (c.members[0].kill_postmaster, c.members[0].agent.kill, c.members[0].kill_all):
                    since = now_ns()
                    hurt()
                    if not c.members[0].shim.running():
                        c.members[0].start_shim()
                    if not c.members[0].agent.running():
                        c.members[0].start_agent()
                    self.assertTrue(load.wait_acked(after_ns=since + 50_000_000, count=5, timeout=BOUND), c.describe())
                    say(f"{self.id()}: {hurt.__name__}: outage {load.outage(since)[0]:.2f} s")
            finally:
                load.stop()
            self.assertEqual(c.check(load), 0)

    def test_the_others_come_late(self):
        """One of three founds nothing: the two others might have the data. With a second one that has none either it does; the third
        is cloned."""
        with Cluster(3, profile="fast") as c:
            c.members[0].start()
            time.sleep(8)  # more than twice the lease
            status = c.members[0].status()
            self.assertEqual((status["role"], status["database"]["empty"]), ("replica", True))
            self.assertIn("more than half of the members", " ".join(status["warnings"]))
            c.members[1].start()
            c.prepare()
            c.wait_ready(BOUND, c.members[:2])
            c.members[2].start()
            c.wait_ready(BOUND, c.members)
            # The primary sees the third one stream a moment before that one's own probe has seen its new data.
            ids = lambda: {(m.status() or {}).get("database", {}).get("system_id", "") for m in c.members}  # noqa: E731
            c.wait("all have the data of one cluster", lambda: len(ids()) == 1 and "" not in ids(), 20)


# Left by a restore, by a load of data, and by a distribution that keeps this file elsewhere.
LEFT_OVER = """
wal_level = minimal
max_wal_senders = 0
recovery_target_time = '2001-01-01'
recovery_target_action = 'pause'
recovery_min_apply_delay = '1h'
hba_file = '/nowhere/pg_hba.conf'
include_dir = 'conf.d'
max_connections = 120
"""


class TakenOver(unittest.TestCase):
    """docs/POSTGRES.md, Take over a data directory."""

    def server(self, c, member, conf="", initdb=()):
        """The data of a server without Mainstay in a member's directory; returns what runs its programs."""
        user = ["/usr/bin/setpriv", "--reuid", c.user, "--regid", str(pwd.getpwnam(c.user).pw_gid), "--init-groups"] if c.user else []

        def run(program, *args):
            subprocess.run([*user, os.path.join(PG_BIN, program), *args], check=True, cwd="/", env=c.environment(), timeout=BOUND,
                           stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        run("initdb", "-D", member.data_dir, "-A", "trust", "-U", "postgres", *initdb)
        with open(os.path.join(member.data_dir, "postgresql.conf"), "a", encoding="utf-8") as f:
            f.write(conf)
        self.by_hand(member, run)
        member.superuser("CREATE TABLE kept AS SELECT 42 AS i")
        return run

    def by_hand(self, member, run, *options):
        run("pg_ctl", "-w", "-D", member.data_dir, "-o", " ".join(["-c listen_addresses=", f"-k {member.run_dir} -p {member.pg_port}", *options]),
            "-l", member.pg_log, "start")

    def test_data_of_another_server(self):
        with Cluster(3, profile="fast") as c:
            a = c.members[0]
            run = self.server(c, a, LEFT_OVER.split("recovery", maxsplit=1)[0], ["--encoding=SQL_ASCII", "--locale=C"])
            a.superuser("SET password_encryption = 'md5'; CREATE ROLE former LOGIN PASSWORD 'former'")
            name = r"convert_from('\x6dfc6c6c6572', 'SQL_ASCII')"  # in Latin-1
            a.superuser(f"SET password_encryption = 'md5'; DO $$ BEGIN EXECUTE format('CREATE ROLE %I LOGIN PASSWORD %L', {name}, 'x'); END $$")
            run("pg_ctl", "-w", "-D", a.data_dir, "stop")
            with open(os.path.join(a.data_dir, "postgresql.conf"), "a", encoding="utf-8") as f:
                f.write(LEFT_OVER)
            c.start()
            c.prepare()
            self.assertIs(c.wait_ready(BOUND), a)
            self.assertEqual([m.superuser("SHOW max_connections") for m in c.members], ["120"] * 3)
            told = lambda words: lambda: words in " ".join(a.ctl("status").stdout.split())  # noqa: E731
            c.wait("the passwords that are of no use are named", told(r"former, m\xfcller."), BOUND)
            a.superuser("CREATE SUBSCRIPTION others CONNECTION 'host=/nowhere' PUBLICATION p WITH (connect = false)")
            a.superuser("ALTER SUBSCRIPTION others ENABLE")
            c.wait("so is a subscription that confirms too early", told("ALTER SUBSCRIPTION others"), BOUND)
            a.superuser("ALTER SUBSCRIPTION others DISABLE")
            a.kill_all()
            c.wait_primary(BOUND, other_than=a)
            a.start()
            c.standbys_have(c.wait_ready(BOUND), BOUND)
            self.assertEqual([m.superuser("SELECT i FROM kept") for m in c.members], ["42"] * 3)

    @unittest.skipUnless(os.geteuid() == 0, "needs root: a mount")
    def test_no_cluster_is_created_beside_another_charts_database(self):
        """The chart's pgdata/ on a volume of Bitnami's chart, of Zalando's operator and of the official image."""
        with Cluster(3, profile="fast") as c:
            a = c.members[0]
            volume = os.path.dirname(a.data_dir)
            disks.make_volume(volume)
            run = self.server(c, a)
            run("pg_ctl", "-w", "-D", a.data_dir, "stop")
            theirs, a.data_dir = a.data_dir, os.path.join(volume, "pgdata")
            for name in ("postgresql.conf", "pg_hba.conf"):  # Bitnami keeps them outside the volume
                os.remove(os.path.join(theirs, name))

            def told(words):
                c.wait(f"a tells '{words}'", lambda: words in " ".join((a.status() or {}).get("warnings", [])), BOUND)
            c.start()
            told(f"{theirs} has")
            told(f"touch {a.data_dir}.mainstay.shared-volume")
            time.sleep(8)  # more than twice the lease
            os.chown(theirs, 1001, 1001)  # Bitnami's user
            told(f"{theirs} may have")
            c.own(theirs)
            for layout in ("pgroot/data", "18/docker"):
                moved = os.path.join(volume, layout)
                os.makedirs(os.path.dirname(moved), 0o755)
                os.rename(theirs, moved)
                theirs = moved
                told(f"{theirs} has")
            self.assertEqual([(m.status()["leader"], os.path.exists(m.data_dir)) for m in c.members], [("", False)] * 3)
            self.assertNotEqual(a.ctl("status", "--check=all", check=False).returncode, 0)

            os.rename(theirs, a.data_dir)
            c.prepare()
            self.assertIs(c.wait_ready(BOUND), a)
            self.assertEqual([m.superuser("SELECT i FROM kept") for m in c.members], ["42"] * 3)

    def test_nothing_is_made_over_data_that_are_not_whole(self):
        """In the wrong folder, left by pg_upgrade, copied as root, restored but not recovered: people are told what to do, and nobody founds
        another cluster meanwhile."""
        with Cluster(3, profile="fast") as c:
            a, b = c.members[:2]
            run = self.server(c, a, "wal_level = logical\n")
            a.superuser("SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')")
            run("pg_ctl", "-w", "-D", a.data_dir, "stop")
            path = lambda *names: os.path.join(a.data_dir, *names)  # noqa: E731
            below = a.data_dir + ".x"
            os.rename(a.data_dir, below)
            os.mkdir(a.data_dir, 0o700)
            c.own(a.data_dir)
            os.rename(below, path("main"))

            def told(member, words):
                c.wait(f"{member.name} tells '{words}'", lambda: words in " ".join((member.status() or {}).get("warnings", [])), BOUND)
            c.start()
            told(a, "/data/main has")
            time.sleep(8)  # more than twice the lease
            self.assertEqual([(m.status()["leader"], m.status()["database"]["empty"]) for m in c.members], [("", False), ("", True), ("", True)])

            os.rename(path("main", "global", "pg_control"), path("main", "global", "pg_control.old"))
            for name in os.listdir(path("main")):
                os.rename(path("main", name), path(name))
            os.rmdir(path("main"))
            told(a, "pg_control.old")
            if c.user:
                subprocess.run(["chown", "-R", "root:root", a.data_dir], check=True)
            with open(path("recovery.signal"), "w", encoding="utf-8"):
                pass
            os.rename(path("global", "pg_control.old"), path("global", "pg_control"))
            if c.user:
                told(a, "chown -R")
                subprocess.run(["chown", "-R", f"{c.user}:", a.data_dir], check=True)
            told(a, "recovery.signal")
            self.by_hand(a, run, "-c restore_command=false")
            c.wait("it accepts writes", lambda: a.superuser("SELECT pg_is_in_recovery()") == "f", BOUND)
            run("pg_ctl", "-w", "-D", a.data_dir, "stop")
            c.prepare()
            self.assertIs(c.wait_ready(BOUND), a)
            self.assertEqual([m.superuser("SELECT i FROM kept") for m in c.members], ["42"] * 3)
            self.assertEqual(a.superuser("SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'logical'"), "cdc")

            b.stop()
            b.wipe()
            os.mkdir(b.data_dir, 0o700)
            with open(os.path.join(b.data_dir, "notes"), "w", encoding="utf-8"):
                pass
            subprocess.run(["chown", "-R", "--reference", os.path.dirname(b.data_dir), b.data_dir], check=True)
            b.start()
            told(b, f"mainstay reinit {b.name}")
            b.ctl("reinit", b.name)
            c.wait_ready(BOUND)
            time.sleep(6)  # a turn of the clean-up
            self.assertEqual([os.listdir(os.path.join(os.path.dirname(b.data_dir), name))
                              for name in os.listdir(os.path.dirname(b.data_dir)) if ".old-" in name], [["notes"]], "somebody's files stay")

            volume = os.path.join(os.path.dirname(b.data_dir), "volume")
            wal = os.path.join(b.data_dir, "pg_wal")
            b.stop()
            os.mkdir(volume, 0o700)
            c.own(volume)
            os.rename(wal, os.path.join(volume, "wal"))
            os.symlink(os.path.join(volume, "wal"), wal)
            b.start()
            c.wait_ready(BOUND)
            b.ctl("reinit", b.name)
            c.wait("the clone's pg_wal is on the same volume, and the former one is gone", lambda: os.listdir(volume) == ["wal.mainstay-1"], BOUND)
            c.wait_ready(BOUND)
            self.assertEqual(os.readlink(wal), os.path.join(volume, "wal.mainstay-1"))


class NamelessMember(Member):
    """Its agent finds no name for its user, as in a container whose image has other users than the database's."""

    def start_agent(self):
        c = self.cluster
        self.write_config()
        user = pwd.getpwnam(c.user)
        script = f"mount --bind {c.names} /etc/passwd && exec setpriv --reuid {user.pw_uid} --regid {user.pw_gid} --clear-groups -- \"$0\" \"$@\""
        argv = ["/usr/bin/unshare", "--mount", "/bin/sh", "-c", script, os.path.join(c.bin, "mainstay"), "agent", "--config", self.config_file]
        self.agent = procs.Proc(f"{self.name}/agent", argv, self.agent_log, scratch=c.scratch, env=c.environment(), **self.outputs("agent"))


class NamelessCluster(Cluster):
    MEMBER = NamelessMember

    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        self.names = os.path.join(self.scratch.path, "passwd")
        with open(self.names, "w", encoding="utf-8") as f:
            f.write("root:x:0:0:root:/:/bin/false\n")


@unittest.skipUnless(os.geteuid() == 0, "needs root: a file of users of its own")
class Nameless(unittest.TestCase):
    def test_a_cluster_whose_agents_have_no_name(self):
        """Nobody can log in by name of the system's user: all use passwords, also while the cluster is founded."""
        with NamelessCluster(2, profile="fast") as c, mock.patch.dict(os.environ, {"PGPASSFILE": c.password_file}):
            c.start()
            c.prepare()
            c.wait_ready(BOUND, c.members)
            for m in c.members:
                self.assertFalse([name for name in os.listdir(os.path.dirname(m.data_dir)) if "password" in name])
                with open(os.path.join(m.data_dir, "pg_hba.conf"), encoding="utf-8") as f:
                    self.assertNotRegex(f.read(), r"(?m)^[^#].*(trust|peer)")
            old = c.primary()
            old.ctl("switchover")
            c.wait("the other one leads", lambda: c.primary() not in (None, old), BOUND)
            c.wait_ready(BOUND, c.members)


if __name__ == "__main__":
    main()
