#!/usr/bin/env python3
"""Who takes over, and whether writes go on, when the member that lacks a library matters to the election (docs/EXTENSIONS.md)."""
import shutil

from harness import APP, BOUND, main  # first, since it puts the next ones on the path

from extensions.guard_case import RECORD, VECTOR, GuardCase, Pods
from extensions.images import image


class Elections(GuardCase):
    def leave_behind(self, primary, member):
        """Pauses the member, and writes what it cannot have received."""
        member.pause_all()
        primary.superuser("CREATE TABLE filler AS SELECT repeat('x', 1000) FROM generate_series(1, 30000)", APP)  # more than a socket holds

    def test_a_voter_that_alone_has_the_last_write_is_awaited(self):
        a, b, c = self.begin(True, False, True)
        self.c.wait("both vote", lambda: len(a.status()["durability"]["voters"]) == 2, BOUND)
        self.note_terms()
        self.leave_behind(a, c)
        a.superuser(VECTOR, APP)
        a.kill_all()
        c.resume_all()
        self.wait_warning(b)
        self.c.wait_decision([c], "blocked", timeout=BOUND)
        self.assertIsNone(self.c.primary())
        self.assertIn("Make it eligible", " ".join(c.ctl("failover", "c", "--accept-loss", check=False).stderr.split()))
        self.assert_never_led(b)
        b.replace(image("pgvector"))
        self.assertEqual(self.c.wait_primary(BOUND).superuser("TABLE t", APP), "[1,2]")

    def test_async_goes_on_without_the_longest_log(self):
        self.async_goes_on(VECTOR)

    def test_async_goes_on_without_a_member_that_cannot_ask_a_database(self):
        self.async_goes_on("UPDATE pg_database SET datcollate = 'gone' WHERE datname = 'broken'")

    def async_goes_on(self, statement):
        a, b, c = self.begin(True, False, True, durability="async")
        a.superuser("CREATE DATABASE broken")
        a.superuser(statement, APP)
        self.c.standbys_have(a)
        self.note_terms()
        self.leave_behind(a, c)
        self.c.standbys_have(a, members=[b])
        a.kill_all()
        c.resume_all()
        self.assertIs(self.c.wait_primary(BOUND, other_than=a), c)
        self.c.wait_ready()
        self.assert_never_led(b)

    def primary_returns_without(self, durability):
        """It opens its data in place, which makes its log the longest."""
        a, b = self.begin(True, True, durability=durability)
        a.superuser(VECTOR, APP)
        self.c.standbys_have(a)
        b.freeze_agent()
        a.kill_all()
        a.replace()
        self.wait_warning(a)
        b.resume_all()
        self.assertIs(self.c.wait_ready(2 * BOUND, sync=False), b)
        self.assertEqual(b.superuser("TABLE t", APP), "[1,2]")

    def test_a_crashed_primary_returns_without_the_library(self):
        self.primary_returns_without("guarded")

    def test_a_crashed_primary_returns_without_the_library_in_async(self):
        self.primary_returns_without("async")

    def test_a_record_that_was_not_replayed_yet_is_not_missed(self):
        c = self.c = self.closing(Pods(2, profile="fast"))
        for m in c.members:
            m.extensions = (shutil.copytree(image("pgvector"), f"{m.home}/vector", ignore=shutil.ignore_patterns("*.so")),)
        c.start().prepare()
        old = c.wait_ready()
        [new] = [m for m in c.members if m is not old]
        c.standbys_have(old)
        new.superuser("SELECT pg_wal_replay_pause()")
        shutil.copy(f"{image('pgvector')}/lib/vector.so", f"{old.home}/vector/lib")
        c.wait("the record", lambda: old.superuser(RECORD) == "1", BOUND)
        old.superuser(VECTOR, APP)
        old.kill_all()
        self.wait_warning(new, "it lacks the library vector")  # as the primary, or as a standby if the freeze has replayed enough

    def test_strict_writes_go_on_with_a_standby_that_lacks_it(self):
        a, b = self.begin(True, True, durability="strict")
        a.superuser(VECTOR, APP)
        b.replace()
        self.wait_warning(b)
        self.c.wait("the record has it", lambda: any(m.get("no_failover") for m in self.c.record()["members"]), BOUND)
        self.c.wait_probes([a], 10)
        load = self.c.load().start()
        self.addCleanup(load.stop)
        self.c.wait_writes(load, 5)


if __name__ == "__main__":
    main()
