#!/usr/bin/env python3
"""Faults of the primary, one at a time, on a running three-member cluster (fast profile) under an acknowledging load."""
import os
import time

from base import BOUND, ClusterCase, main
from procs import now_ns


def leads_without_its_shim(case, load, primary):
    """A hung shim causes no failover: its agent reports it and keeps the lock, and only the same database accepts writes."""
    c, epoch, pid = case.c, primary.status()["epoch"], primary.postmaster_pid()
    primary.pause_shim()
    until = time.monotonic() + 15  # the fault's length: five lease durations
    while time.monotonic() < until:
        case.assertEqual([m.name for m in c.members if m.accepts_writes()], [primary.name])
    case.assertTrue(load.wait_acked(primary.name, now_ns(), 5, BOUND), c.describe())
    case.assertIs(c.announced_primary(), primary)
    case.assertEqual((primary.status()["epoch"], primary.postmaster_pid()), (epoch, pid))
    case.assertIn("the shim does not answer", primary.agent_text())


class Faults(ClusterCase):
    def replaced(self, load, old, since, bound=BOUND):
        """Another member acknowledges writes."""
        new = self.c.wait_primary(bound, other_than=old)
        self.assertTrue(load.wait_acked(new.name, since, 3, bound), self.c.describe())
        return new

    def writes(self, load, since=None):
        self.assertTrue(load.wait_acked(after_ns=since or now_ns(), count=5, timeout=BOUND), "no writes\n" + self.c.describe())

    def test_kill_postmaster(self):
        load, old = self.start_load(), self.c.primary()
        since = now_ns()
        old.kill_postmaster()
        self.writes(load, since + 1_000_000)
        self.finish(load)
        self.assertLess(self.outage(load, since), 10)

    def test_pause_postmaster(self):
        """Its backends go on, but nobody can connect any more."""
        load, old = self.start_load(), self.c.primary()
        pid = old.postmaster_pid()
        old.pause_postmaster()
        try:
            new = self.c.wait_primary(BOUND)
            self.writes(load)
        finally:
            if old.postmaster_pid() == pid:
                old.resume_database()
        self.assertIsNotNone(new)
        self.finish(load)

    def test_pause_database(self):
        """All of its processes: neither writes nor replication, while agent and shim are well."""
        load, old = self.start_load(), self.c.primary()
        since = now_ns()
        pid = old.postmaster_pid()
        old.pause_database()
        # Another one, or the same one killed and opened again in place.
        self.assertTrue(load.wait_acked(after_ns=since + 500_000_000, count=5, timeout=BOUND), self.c.describe())
        self.assertNotEqual(old.postmaster_pid(), pid)
        self.finish(load)

    def test_kill_agent(self):
        """A new agent takes the running database up again: no failover, no restart."""
        load, old = self.start_load(), self.c.primary()
        pid, since = old.postmaster_pid(), now_ns()
        old.agent.kill()
        old.start_agent()
        self.c.wait("the agent leads again", lambda: (old.status() or {}).get("role") == "primary", BOUND)
        self.writes(load)
        self.assertIs(self.c.primary(), old)
        self.assertEqual(old.postmaster_pid(), pid)
        self.finish(load)
        self.assertLess(self.outage(load, since), 15)

    def test_agent_restart_keeps_the_database(self):
        """Of a standby as well: same postmaster, and it streams on."""
        load, primary = self.start_load(), self.c.primary()
        standby = next(m for m in self.c.members if m is not primary)
        self.c.wait("it has stored the settings with which it runs", lambda: standby.data_dir + ".settings.json" in standby.settings_files(), BOUND)
        pid, files = standby.postmaster_pid(), standby.settings_files()
        standby.agent.kill()
        time.sleep(1)
        standby.start_agent()
        self.c.wait("its agent answers", lambda: (standby.status() or {}).get("role") == "replica", BOUND)
        self.c.wait_probes([standby], 8)
        self.assertEqual(standby.postmaster_pid(), pid)
        self.assertEqual(standby.settings_files(), files, "on a slow volume, rewriting them takes longer than the lease")
        self.assertIs(self.c.primary(), primary)
        self.finish(load)

    def test_pause_agent(self):
        """The shim fences at the deadline without the agent; then the agent wakes up and rejoins."""
        load, old = self.start_load(), self.c.primary()
        since = now_ns()
        old.freeze_agent()
        try:
            self.replaced(load, old, since)
            self.c.wait("the old primary is fenced", lambda: not old.accepts_writes(), BOUND)
        finally:
            old.agent.resume()
        self.finish(load)

    def test_kill_shim(self):
        """PID 1 of the database's namespace is gone, and with it the database."""
        load, old = self.start_load(), self.c.primary()
        since = now_ns()
        old.shim.kill()
        self.assertTrue(load.wait_acked(after_ns=since + 50_000_000, count=3, timeout=BOUND), self.c.describe())
        old.start_shim()
        self.finish(load)

    def test_pause_shim(self):
        """The primary goes on. What it acknowledges meanwhile is safe, even if the shim kills it on waking up."""
        load, old = self.start_load(), self.c.primary()

        def settled():  # a change of the sync set needs the shim, which reloads the server
            durability = (old.status() or {}).get("durability", {})
            return len(durability.get("voters", [])) == len(durability.get("sync_names", [])) == 2
        self.c.wait("both standbys are synchronous", settled, BOUND)
        self.c.wait_probes([old])
        try:
            leads_without_its_shim(self, load, old)
        finally:
            old.resume_all()
        self.writes(load)
        self.finish(load)

    def test_kill_all(self):
        load, old = self.start_load(), self.c.primary()
        since = now_ns()
        old.kill_all()
        self.replaced(load, old, since)
        old.start()
        self.finish(load)
        self.assertLess(self.outage(load, since), 15)

    def test_pause_all(self):
        """The whole machine sleeps, and wakes up as a primary of the past."""
        load, old = self.start_load(), self.c.primary()
        since = now_ns()
        old.pause_all()
        try:
            self.replaced(load, old, since)
        finally:
            old.resume_all()
        self.c.wait("the old primary is no primary", lambda: not old.accepts_writes(), BOUND)
        self.finish(load)

    def test_kill_a_standby(self):
        """One of two: the other goes on acknowledging; then both are back."""
        load, primary = self.start_load(), self.c.primary()
        standby = next(m for m in self.c.members if m is not primary)
        since = now_ns()
        standby.kill_all()
        self.writes(load)
        self.assertIs(self.c.primary(), primary)
        standby.start()
        self.finish(load)
        self.assertLess(self.outage(load, since), 15)

    def test_lock_deleted(self):
        """Somebody removes the lock: it is made again, the data stay, nothing acknowledged is lost."""
        load = self.start_load()
        path = os.path.join(self.c.lock_dir, "lock.json")
        os.unlink(path)
        self.c.wait("the lock is there again", lambda: os.path.exists(path), BOUND)
        self.c.wait_ready(BOUND)
        self.writes(load)
        self.finish(load)


class AsyncFaults(ClusterCase):
    """Without synchronous standbys nothing but lock and shim keeps a former primary from acknowledging."""
    OPTIONS = {"n": 3, "profile": "fast", "durability": "async"}

    def test_pause_shim(self):
        """Nobody can fence this database now, and it is not hung: it keeps its lock, and nobody else writes."""
        load, old = self.start_load(), self.c.primary()
        try:
            leads_without_its_shim(self, load, old)
            load.stop()  # what is written from here on may go with the database that the shim kills when it wakes up
            self.load_running = None
            self.c.standbys_have(old)
        finally:
            old.resume_all()
        self.assertEqual(self.c.check(load, BOUND, self.c.members), 0)
        self.assertGreater(load.acknowledged(), 20)


if __name__ == "__main__":
    main()
