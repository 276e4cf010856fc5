#!/usr/bin/env python3
"""A cluster starts on volumes that hold the data of another server."""
import os
import pwd
import subprocess
import time
import unittest

import disks
from base import BOUND, main
from harness import PG_BIN, Cluster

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


if __name__ == "__main__":
    main()
