#!/usr/bin/env python3
"""Agent, shim or node die at each step of a major upgrade: one version serves afterwards, with every write."""
import fcntl
import glob
import os
import pathlib
import shutil
import signal
import subprocess

import procs
from base import main, say
from harness import APP
from upgrade_cluster import UpgradeCase

VICTIMS = ("agent", "shim", "node")


def kill_and_restart(member, victim):
    if victim == "agent":
        procs.send([member.agent.pid], signal.SIGKILL)
        member.agent.popen.wait(10)
        procs.send(member.shim_pids(), signal.SIGCONT)
        member.start_agent()
    elif victim == "shim":
        procs.send(procs.tree(member.shim.pid), signal.SIGKILL)
        member.shim.popen.wait(10)
        member.start_shim()
    else:
        member.kill_all()
        member.start()


class Faults(UpgradeCase):
    def gated(self, *arguments, **options):
        return self.cluster(*arguments, **options).add_gates().begin()

    def test_deaths_before_the_commit_leave_the_old_version(self):
        c = self.gated(overrides={"upgrade/hold": "0s"})
        load = self.writes(c)
        for step in ("initdb", "restore", "linked"):
            for victim in VICTIMS:
                say(f"the {victim} dies at {step}")
                primary = c.wait_ready()
                with self.upgrade_waits_at(c, step):
                    self.assertEqual(os.path.exists(os.path.join(primary.data_dir, "global/pg_control")), step != "linked")
                    kill_and_restart(primary, victim)
                c.wait_major("15")
                c.wait_writes(load, 20)
        c.upgrade()
        c.wait_major("18")
        self.assert_nothing_lost(c, load)
        c.amcheck()

    def test_the_locks_of_killed_servers_name_processes_that_live(self):
        """In a new container the process ids begin again, while the locks of the scratch servers' sockets stay on the volume."""
        c = self.cluster(2).begin()
        for m in c.members:
            living = pathlib.Path(m.data_dir, "postmaster.pid").read_text(encoding="ascii")
            for port in (m.pg_port, m.pg_port ^ 0x8000):
                lock = pathlib.Path(m.data_dir).with_name(f".s.PGSQL.{port}.lock")
                lock.write_text(living, encoding="ascii")
                c.own(str(lock))
        c.upgrade()
        c.wait_major("18")

    def test_a_failing_pg_upgrade_is_not_tried_again_by_itself(self):
        c = self.cluster(2, overrides={"upgrade/start": "auto"}).add_gates()
        broken, at = (pathlib.Path(c.gates, f"{name}-linked") for name in ("broken", "at"))
        broken.touch()
        load = self.writes(c.begin())
        c.wait("the upgrade begins by itself", at.exists, 120)
        primary = c.wait_major("15")
        c.wait_writes(load, 20)
        self.assertEqual(primary.leftovers(), [])
        self.assertRegex(c.ask("status").stdout, "(?i)upgrade.*failed")
        at.unlink()
        c.wait_probes(c.members, 100, timeout=120)  # far longer than an automatic upgrade waits
        self.assertFalse(at.exists())
        self.assert_refused(c, because="version 15 opens again")
        broken.unlink()
        c.wait_ready()
        c.upgrade()
        c.wait_major("18")
        self.assert_nothing_lost(c, load)

    def test_deaths_between_the_commit_and_the_swap(self):
        for victim in VICTIMS:
            with self.subTest(victim):
                c = self.gated(2, profile="default")
                load, primary = self.writes(c), c.primary()
                epoch, lock = int(primary.status()["epoch"]), os.open(c.lock_dir, os.O_RDONLY)
                self.addCleanup(os.close, lock)
                with self.upgrade_waits_at(c, "linked") as closed:
                    fcntl.flock(lock, fcntl.LOCK_EX)  # the commit waits until the shim can no longer swap
                    closed.unlink()
                    c.wait("the upgraded data are complete", lambda: glob.glob(primary.data_dir + ".*/mainstay.upgraded"), 60, 0.02)
                    primary.pause_shim()
                    fcntl.flock(lock, fcntl.LOCK_UN)
                    c.wait("the commit", lambda: int(primary.status()["epoch"]) > epoch, 30, 0.02)
                    self.assertEqual(primary.major(), "15")
                    kill_and_restart(primary, victim)
                c.wait_major("18")
                self.assert_nothing_lost(c, load)
                self.doCleanups()

    def test_deaths_at_the_first_start(self):
        for victim in VICTIMS:
            with self.subTest(victim):
                c = self.gated(2)
                load, primary, inodes = self.writes(c), c.primary(), [m.inode() for m in c.members]
                with self.upgrade_waits_at(c, "opening"):
                    self.assertEqual([os.path.basename(path) for path in glob.glob(primary.data_dir + ".*/global/pg_control*")], ["pg_control.old"])
                    kill_and_restart(primary, victim)
                c.wait_major("18")
                self.assert_nothing_lost(c, load)
                self.assertEqual([m.inode() for m in c.members], inodes)
                self.doCleanups()

    def test_the_primary_is_lost_after_the_commit(self):
        c = self.gated()
        load, primary = self.writes(c), c.primary()
        with self.upgrade_waits_at(c, "opening"):
            primary.kill_all()
        held = c.members[-1] if primary is not c.members[-1] else c.members[-2]
        c.wait_probes([held], 40)
        self.assertIsNone(c.primary())
        held.ctl("failover", held.name, "--accept-loss")
        primary.start()
        c.wait_major("15")
        self.assert_nothing_lost(c, load)  # the new version never opened

    def test_a_standby_that_lacks_one_update_clones_and_one_that_died_does_not(self):
        c = self.gated(overrides={"upgrade/hold": "0s"})
        primary = c.primary()
        behind, dying = (m for m in c.members if m is not primary)
        primary.superuser("CREATE TABLE one AS SELECT 'before' AS value", APP)
        c.standbys_have(primary)
        inode, stale = dying.inode("one"), behind.data_dir + "-stale"
        behind.stop()
        shutil.copytree(behind.data_dir, stale)
        behind.start()
        primary.superuser("UPDATE one SET value = 'after'", APP)  # its file keeps its size
        c.wait_ready()
        with self.upgrade_waits_at(c, "initdb"):
            dying.kill_all()
            behind.stop()
            shutil.rmtree(behind.data_dir)
            os.rename(stale, behind.data_dir)
            subprocess.run(["chown", "-R", "--reference", behind.home, behind.data_dir], check=True)
        dying.start()
        behind.start()
        c.wait_major("18")
        self.assertEqual([m.superuser("TABLE one", APP) for m in c.members], ["after"] * 3)
        self.assertEqual((dying.inode("one"), dying.logged("cloning again"), behind.logged("cloning again")), (inode, 0, 1))


if __name__ == "__main__":
    main()
