#!/usr/bin/env python3
"""The first moments of a term: no commit is acknowledged without a standby, and a second fault loses nothing.

With MAINSTAY_RELEASED_BUILD, the build folder of an earlier release, the last class runs two members on those programs."""
import os
import pathlib
import unittest

import procs
from base import BOUND, ClusterCase, main
from harness import Cluster
from procs import now_ns

RELEASED = os.environ.get("MAINSTAY_RELEASED_BUILD")


class TermCase(ClusterCase):
    OPTIONS = {"n": 3}

    def assert_never_alone(self, load):
        self.assertEqual(len(load.alone()), 0, "commits that waited for no standby\n" + self.c.describe())

    def switch_over(self, load, to=None):
        old = self.c.wait_ready(BOUND)
        new = to or next(m for m in self.c.members if m is not old)
        self.c.wait("both standbys vote", lambda: len(old.status()["durability"]["voters"]) == 2, BOUND)
        since = now_ns()
        old.ctl("switchover", new.name)
        self.assertTrue(load.wait_acked(new.name, since, 1, BOUND), self.c.describe())
        return new

    def lose_after_switchover(self, to=None):
        load = self.start_load()
        new = self.switch_over(load, to)
        new.kill_all()
        third = self.c.wait_primary(BOUND, other_than=new)
        self.assertTrue(load.wait_acked(third.name, now_ns(), 5, BOUND), self.c.describe())
        new.start()
        self.finish(load)
        return [ack for ack in load.alone() if ack.member == new.name], load


class Guarded(TermCase):
    def test_switchovers_and_a_crash(self):
        load = self.start_load()
        for _ in range(2):
            self.switch_over(load)
        old = self.c.wait_ready(BOUND)
        self.c.wait("it has opened", lambda: self.c.announced_primary() is old, BOUND)
        self.assertRegex(old.ctl("why", "-n", "1").stdout,
                         rf"^When .* ago\nWhy +(\w) was asked for a switchover\nWho +{old.name} took over from \1 and was ready \d")
        old.kill_postmaster()
        self.c.wait_writes(load, 20)
        self.finish(load)
        self.assert_never_alone(load)

    def test_shutdown_and_restart_in_place(self):
        load, old = self.start_load(), self.c.primary()
        old.stop()
        new = self.c.wait_primary(BOUND, other_than=old)
        old.start()
        self.c.wait_ready(BOUND)
        new.ctl("restart", new.name)
        self.c.wait_writes(load, 20)
        self.finish(load)
        self.assert_never_alone(load)

    def test_new_primary_is_lost_after_its_first_commit(self):
        _, load = self.lose_after_switchover()
        self.assert_never_alone(load)


class Returning(TermCase):
    def bring_back(self, old):
        """One standby leaves and returns, but has not started its server. Returns it and the other standby.

        The primary refuses new standbys, so that the failover begins after the agent's start however long that takes."""
        away, last = (m for m in self.c.members if m is not old)
        away.stop()
        self.c.wait("one standby votes", lambda: self.c.record()["voters"] == [last.name], BOUND)
        hba = pathlib.Path(old.data_dir, "pg_hba.conf")
        hba.write_text("host all mainstay_repl all reject\nhost replication all all reject\n" + hba.read_text())
        old.superuser("SELECT pg_reload_conf()")
        away.start()
        self.c.wait_probes([away])
        since = now_ns()

        def heard():
            age = next(m for m in last.status()["members"] if m["name"] == away.name)["age"]
            return age * 1e9 < now_ns() - since
        self.c.wait("the other standby hears its agent", heard, BOUND)
        self.assertIsNone(away.postmaster_pid())
        return away, last

    def assert_successor_waits(self, load, old, last):
        self.assertTrue(load.wait_acked(last.name, now_ns(), 20, BOUND), self.c.describe())
        old.agent.resume()
        self.finish(load)
        self.assert_never_alone(load)

    def test_commits_wait_for_a_member_that_returns_during_the_failover(self):
        load, old = self.start_load(), self.c.primary()
        _, last = self.bring_back(old)
        old.freeze_agent()
        old.kill_postmaster()
        self.assert_successor_waits(load, old, last)

    def test_commits_wait_for_a_member_whose_server_starts_too_late_for_the_freeze(self):
        load, old = self.start_load(), self.c.primary()
        away, last = self.bring_back(old)
        away.pause_shim()
        old.freeze_agent()
        old.kill_postmaster()
        self.c.wait("its database opens", lambda: any("open.start" in line for line in last.decisions()), BOUND)
        away.resume_all()
        self.assert_successor_waits(load, old, last)


class Pair(TermCase):
    OPTIONS = {"n": 2}

    def test_the_agent_of_the_only_standby_restarts(self):
        load, primary = self.start_load(), self.c.primary()
        standby = next(m for m in self.c.members if m is not primary)
        for _ in range(2):
            standby.agent.kill()
            standby.start_agent()
            self.c.wait_probes([standby, primary])
        self.finish(load)
        self.assertNotIn("voters nobody", primary.agent_text())
        self.assert_never_alone(load)


class Strict(TermCase):
    OPTIONS = {"n": 3, "profile": "fast", "durability": "strict"}

    def test_new_primary_is_lost_after_its_first_commit(self):
        self.lose_after_switchover()


class Alone(TermCase):
    OPTIONS = {"n": 2, "profile": "fast"}

    def test_status_and_why_name_the_reason_and_the_command(self):
        """The primary began its term without the other member, and is lost."""
        load, old = self.start_load(), self.c.primary()
        old.kill_all()
        new = self.c.wait_primary(BOUND, other_than=old)
        self.assertTrue(load.wait_acked(new.name, now_ns(), 5, BOUND), self.c.describe())
        self.c.wait("the lock has the new term's log", lambda: self.c.record()["base"] == self.c.record()["epoch"], BOUND)
        new.kill_all()
        old.start()
        reason = f"{old.name} has not streamed from {new.name} since epoch"
        self.c.wait("status gives the reason", lambda: reason in old.ctl("status", check=False).stdout, BOUND)
        for verb in ("status", "why"):
            self.assertRegex(" ".join(old.ctl(verb, check=False).stdout.split()), reason + ".*mainstay failover --accept-loss")
        self.assertIsNone(self.c.primary())
        new.start()
        self.finish(load)


class MixedCluster(Cluster):
    def __init__(self, **options):
        super().__init__(**options)
        released = procs.copy_binaries(procs.find_build(RELEASED), os.path.join(self.scratch.path, "released"))
        for m in self.members[1:]:
            m.bin = released


class BesideReleased(TermCase):
    CLUSTER = MixedCluster

    def test_released_members_take_over(self):
        new = self.c["a"]
        if self.c.primary() is new:
            new.ctl("switchover", "b")
        alone, _ = self.lose_after_switchover(to=new)
        self.assertEqual(alone, [])


def load_tests(loader, _tests, _pattern):
    cases = (Guarded, Returning, Pair, Strict, Alone) + ((BesideReleased,) if RELEASED else ())
    return unittest.TestSuite(map(loader.loadTestsFromTestCase, cases))


if __name__ == "__main__":
    main()
