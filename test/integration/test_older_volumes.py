#!/usr/bin/env python3
"""Volumes come back as older snapshots: nobody opens with less than is known to exist, and no better copy is overwritten."""
import os
import shutil
import subprocess

from harness import BOUND, ClusterCase, main


class Case(ClusterCase):
    def setUp(self):
        super().setUp()
        self.addCleanup(type(self).tearDownClass)  # each test needs a cluster without a past
        self.old = self.c.primary()
        self.standbys = [m for m in self.c.members if m is not self.old]
        self.write(1)

    def write(self, row):
        self.old.sql("INSERT INTO mainstay_rows (id, member, timeline) VALUES (%s, 'x', 0)", (row,))
        self.c.standbys_have(self.old)

    @staticmethod
    def rows(member):
        return [row for (row,) in member.sql("SELECT id FROM mainstay_rows ORDER BY id")]

    def snapshot(self, members):
        """Crash-consistent, and in the middle of the term: only the server stands still for the copy."""
        for m in members:
            volume = os.path.dirname(m.data_dir)
            m.pause_database()
            try:
                subprocess.run(["cp", "-a", volume, volume + ".snapshot"], check=True)
            finally:
                m.resume_database()
        self.assertIs(self.c.wait_ready(BOUND), self.old)

    @staticmethod
    def restore(members):
        for m in members:
            volume = os.path.dirname(m.data_dir)
            shutil.rmtree(volume)
            os.rename(volume + ".snapshot", volume)

    def cut_power(self):
        for m in self.c.members:
            m.pause_all()
        for m in self.c.members:
            m.kill_all()

    def wait_warning(self, member, words):
        self.c.wait(f"{member.name} warns '{words}'", lambda: words in " ".join((member.status() or {}).get("warnings", [])), BOUND)

    def assert_all_have(self, rows):
        primary = self.c.wait_ready(BOUND, self.c.members)
        self.c.standbys_have(primary)
        self.assertEqual([self.rows(m) for m in self.c.members], [rows] * 3)


class LateStandbys:
    def test_standbys_that_return_too_late_keep_what_the_primary_has_lost(self):
        self.snapshot([self.old])
        self.write(2)
        self.cut_power()
        self.restore([self.old])
        self.old.start()
        self.c.wait_primary(BOUND)
        self.assertEqual(self.rows(self.old), [1])
        for m in self.standbys:
            m.start()
        for m in self.standbys:
            self.wait_warning(m, f"has writes that the primary {self.old.name} has lost")
            self.assertEqual(self.rows(m), [1, 2])
        self.assertNotEqual(self.old.ctl("status", "--check=all", check=False).returncode, 0)
        for m in self.standbys:
            m.ctl("reinit", m.name)
        self.assert_all_have([1])


class Guarded(LateStandbys, Case):
    OPTIONS = {**Case.OPTIONS, "profile": "default"}  # a copy may take longer than the fast profile lets a server stand still

    def test_after_a_shutdown_nobody_opens_without_the_final_position(self):
        self.snapshot([self.old])
        self.write(2)
        for m in [*self.standbys, self.old]:
            m.stop(BOUND)
        self.restore([self.old])
        self.c.start()
        for m in self.c.members:
            self.wait_warning(m, f"{self.old.name} stopped at log position")
        self.assertIsNone(self.c.primary())
        self.assertIn("has newer data", self.old.ctl("failover", self.old.name, "--accept-loss", check=False).stderr)
        self.old.ctl("failover", "--accept-loss")
        self.assert_all_have([1, 2])

    def test_after_a_power_cut_the_former_primary_yields(self):
        self.snapshot([self.old])
        self.write(2)
        self.cut_power()
        self.restore([self.old])
        self.c.start()
        self.assert_all_have([1, 2])

    def test_after_a_power_cut_older_standbys_yield(self):
        self.snapshot(self.standbys)
        self.write(2)
        self.cut_power()
        self.restore(self.standbys)
        for m in [*self.standbys, self.old]:
            m.start()
        self.assert_all_have([1, 2])


class Async(LateStandbys, Case):
    OPTIONS = {**Guarded.OPTIONS, "durability": "async"}


if __name__ == "__main__":
    main()
