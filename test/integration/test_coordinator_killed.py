#!/usr/bin/env python3
"""A coordinator is killed (SIGKILL) in the middle of what it does: the other replica finishes it, and no write is lost."""
import os

from base import BOUND, main, say
from coordinator_case import CoordinatorCase, wait_step
from procs import now_ns


def modified(path):
    """When it was; None: it is not there."""
    try:
        return os.stat(path).st_mtime_ns
    except FileNotFoundError:
        return None


class Killed(CoordinatorCase):
    def kill_the_leading_one(self):
        leads = self.c.leading_coordinator()
        self.assertIsNotNone(leads, self.c.describe())
        return leads

    def finished(self, process, leads):
        """The verb ended well, by way of the other replica, which took the plan up."""
        code, out, err = self.wait_for(process, 180)
        self.assertEqual(code, 0, err + out + self.c.describe())
        say(out)
        other = next(c for c in self.c.coordinators if c is not leads)
        return out, other

    def restart_killed_at(self, step):
        load, before, leads = self.start_load(), self.started(), self.kill_the_leading_one()
        former = self.plan().get("id")
        process = self.background("restart", "-y")
        wait_step(self, step, process, former)
        leads.proc.kill()
        _, other = self.finished(process, leads)
        self.assertIn("resuming a plan", other.logged())
        after = self.started()
        self.assertEqual([m for m in before if before[m] == after[m]], [], "not restarted")
        self.assertEqual(self.plan()["state"], "done")
        self.finish(load)

    def test_at_the_first_replica(self):
        self.restart_killed_at(2)

    def test_at_the_handover(self):
        self.restart_killed_at(8)

    def test_in_a_switchover(self):
        load, old, leads = self.start_load(), self.c.primary(), self.kill_the_leading_one()
        target, since = self.standby(), now_ns()
        # The record is what the other one goes by: killed as soon as it is there, while the primary hands over.
        record = os.path.join(self.c.lock_dir, "plan", "lock.json")
        before = modified(record)
        process = self.background("switchover", target.name, "-y")
        self.c.wait("the plan is recorded", lambda: modified(record) != before, BOUND, 0.001)
        leads.proc.kill()
        self.finished(process, leads)
        self.assertTrue(load.wait_acked(target.name, since, 3, BOUND), self.c.describe())
        self.assertIsNot(self.c.primary(), old)
        self.finish(load)

    def test_without_any_coordinator_failover_goes_on(self):
        load, old = self.start_load(), self.c.primary()
        for c in self.c.coordinators:
            c.proc.kill()
        since = now_ns()
        old.kill_all()
        new = self.c.wait_primary(BOUND, other_than=old)
        self.assertTrue(load.wait_acked(new.name, since, 3, BOUND), self.c.describe())
        old.start()
        self.finish(load)


if __name__ == "__main__":
    main()
