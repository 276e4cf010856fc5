#!/usr/bin/env python3
"""All members are stopped in good order and started again: `Lost` shows every write that is gone, and nothing else."""
import concurrent.futures
import json
import pathlib

import procs
from base import BOUND, ClusterCase, main

HARMLESS = "holds no write of a client"


class Case(ClusterCase):
    def setUp(self):
        super().setUp()
        self.addCleanup(type(self).tearDownClass)  # an agent remembers its losses
        self.old = self.c.primary()
        self.standbys = [m for m in self.c.members if m is not self.old]
        self.old.sql("INSERT INTO mainstay_rows (id, member, timeline) VALUES (1, 'before', 0)")
        self.c.standbys_have(self.old)

    @staticmethod
    def stop(members):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda m: m.stop(BOUND), members))

    def write_alone(self):
        self.old.sql("SET LOCAL synchronous_commit = local; INSERT INTO mainstay_rows (id, member, timeline) VALUES (2, 'alone', 0)")

    def start_standbys(self):
        for m in self.standbys:
            m.start()
        return self.c.wait_primary(BOUND, other_than=self.old)

    def start_the_old_primary(self):
        self.old.start()
        self.c.wait_ready(BOUND, self.c.members)

    def losses(self):
        return [(loss["member"], loss["found"]) for loss in json.loads(self.c.primary().ctl("status", "-o", "json").stdout)["losses"]]

    def assert_no_alarm(self):
        self.assertEqual(self.c.primary().sql("SELECT id FROM mainstay_rows"), [(1,)])
        self.assertEqual(self.losses(), [])
        self.c.wait("status --check=all to pass", lambda: self.old.ctl("status", "--check=all", check=False).returncode == 0, BOUND)


class Guarded(Case):
    def test_all_at_once(self):
        self.stop(self.c.members)
        for m in self.standbys:
            m.start()
        self.start_the_old_primary()
        self.assert_no_alarm()


class Strict(Case):
    """The standbys stop first and stay voters, so the lock's final position is sure to be beyond their WAL."""
    OPTIONS = {**Case.OPTIONS, "durability": "strict"}

    def start_blocked_standbys(self):
        for m in self.standbys:
            m.start()
        self.c.wait_decision(self.standbys, f"{self.old.name} stopped at log position", timeout=BOUND)
        self.assertIsNone(self.c.primary())

    def accept_loss(self):
        """The standbys do not stop at the same instant, so one may have a probe more. Only that one is accepted."""
        newest = max(self.standbys, key=lambda m: m.status()["database"]["offset"])
        newest.ctl("failover", newest.name, "--accept-loss")
        return self.c.wait_primary(BOUND, other_than=self.old)

    def test_the_standbys_wait_for_the_old_primary(self):
        self.stop(self.standbys)
        self.stop([self.old])
        self.start_blocked_standbys()
        self.start_the_old_primary()
        self.assert_no_alarm()

    def test_probes_and_checkpoints_are_no_loss(self):
        self.stop(self.standbys)
        self.stop([self.old])
        self.start_blocked_standbys()
        new = self.accept_loss()
        self.start_the_old_primary()
        self.assertEqual(self.losses(), [(new.name, "takeover")], "the new primary cannot know what it lacks, but the old one does")
        self.assertTrue(HARMLESS in self.old.agent_text(), "no WAL was discarded, so the test shows nothing")

    def test_one_row_is_a_loss(self):
        self.stop(self.standbys)
        self.write_alone()
        self.stop([self.old])
        self.start_blocked_standbys()
        new = self.accept_loss()
        self.start_the_old_primary()
        self.assertCountEqual(self.losses(), [(new.name, "takeover"), (self.old.name, "rejoin")])


class Async(Case):
    OPTIONS = {**Case.OPTIONS, "durability": "async"}

    def test_all_at_once(self):
        self.stop(self.c.members)
        self.c.start()
        self.c.wait_ready(BOUND, self.c.members)
        self.assert_no_alarm()

    def test_the_standbys_wait_for_the_old_primary(self):
        self.stop(self.standbys)
        self.write_alone()
        self.stop([self.old])
        for m in self.standbys:
            m.start()
        self.c.wait_decision(self.standbys, "further than any member that answers", timeout=BOUND)
        self.start_the_old_primary()
        self.assertEqual(self.c.primary().sql("SELECT id FROM mainstay_rows ORDER BY id"), [(1,), (2,)])
        self.assertEqual(self.losses(), [])

    def test_a_loss_shows_even_if_the_old_primary_never_returns(self):
        self.stop(self.standbys)
        self.write_alone()
        self.stop([self.old])
        new = self.start_standbys()
        self.assertEqual(new.sql("SELECT id FROM mainstay_rows"), [(1,)])
        self.assertEqual(self.losses(), [(new.name, "takeover")])
        self.assertIn("nobody has accepted that loss", " ".join(new.ctl("status", "--check=all", check=False).stdout.split()))

    def test_a_switchover_is_no_loss(self):
        self.old.ctl("switchover", self.standbys[0].name)
        self.c.wait_ready(BOUND, self.c.members)
        self.assert_no_alarm()


class Reboot(ClusterCase):
    """Without a process namespace the ids in the lock files of a killed server can be anybody's by now."""
    OPTIONS = {"n": 1, "profile": "fast", "shim_mode": "session"}

    def test_another_process_has_the_id_of_the_postmaster(self):
        m = self.c.members[0]
        m.kill_all()
        other = procs.Proc("other", ["/usr/bin/sleep", "infinity"], "/dev/null", user=self.c.user, scratch=self.c.scratch)
        self.addCleanup(other.kill)
        for lock in (pathlib.Path(m.data_dir, "postmaster.pid"), pathlib.Path(m.run_dir, f".s.PGSQL.{m.pg_port}.lock")):
            rest = lock.read_text(encoding="utf-8").partition("\n")[2]
            lock.write_text(f"{other.pid}\n{rest}", encoding="utf-8")
        m.start()
        self.c.wait("it accepts writes", m.accepts_writes, BOUND)


if __name__ == "__main__":
    main()
