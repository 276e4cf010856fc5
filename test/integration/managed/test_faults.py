#!/usr/bin/env python3
"""Agent, shim and node are killed at each step of an import: never two writable sides, and never an open cluster that lacks a row."""
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import procs
from base import main, say
from harness import APP
from managed.providers import ImportCase, transaction
from source_sites import assert_nothing_lost

# A lock that stops the cutover at a step, and the statement that then waits for it.
STEPS = (("LOCK keyless IN SHARE MODE", "DELETE FROM ONLY"), (f"ALTER ROLE {APP} CONNECTION LIMIT -1", '" LOGIN'))


def kill(member, what):
    if what == "node":
        member.kill_all()
    elif what == "source":
        member.cluster.old.stop(clean=False)
    elif what == "freeze":
        member.freeze_agent()
    elif what == "agent":
        member.agent.kill()
    else:
        procs.send(member.shim_pids(), signal.SIGKILL)
        member.shim.popen.wait(10)


def revive(member):
    if not member.shim.running():
        member.start_shim()
    if not member.agent.running():
        member.start_agent()


def settled(site):
    def ready():
        leader = site.wait_following(180)
        return leader if len((leader.status() or {}).get("durability", {}).get("voters", [])) == len(site.members) - 1 else None
    return site.wait("all standbys vote", ready, 60)


class Faults(ImportCase):
    def interrupt(self, site, verb, step, what, server=None):
        """Kills while `verb` waits at that step. The lock outlasts the waiting session, so that its commit never happens."""
        leader, (lock, statement) = site.holder(), step
        server = server or leader
        waiting = f"FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND strpos(query, '{statement}') > 0"
        command = [os.path.join(site.bin, "mainstay"), verb, "--yes", "--address", leader.peer]
        with transaction(server, "tester", lock), subprocess.Popen(command, env=site.environment()) as asking:
            site.wait("the cutover waits", lambda: asking.poll() is not None or server.superuser(f"SELECT pid {waiting}"), 60)
            self.assertIsNone(asking.poll())
            asking.kill()  # or it would ask the next leader
            self.assertTrue(site.old.closed())
            kill(leader, what)
            if what == "agent":
                server.superuser(f"SELECT pg_terminate_backend(pid) {waiting}")
        revive(leader)

    def at_each_step(self, what):
        site = self.site(2)
        old = site.old
        old.prepare()
        load = self.writes_to(old, *site.members)
        hold = old.hold_the_copy()
        with transaction(old, APP, "SELECT txid_current()"):
            founder = site.start().wait_copying("open transactions")
            kill(founder, what)
        revive(founder)
        founder = site.wait_copying()
        say(f"{what} in the middle of the copy")
        kill(founder, what)
        os.remove(hold)
        revive(founder)
        settled(site)
        self.assertEqual(len(old.leftovers()), 4)
        site.here("CREATE USER tester SUPERUSER PASSWORD 'tester'")
        site.ask("promote", "--dry-run")
        for step in STEPS:
            say(f"{what} at {step[1]}")
            old.app("INSERT INTO keyless DEFAULT VALUES")
            self.interrupt(site, "promote", step, what)
            site.wait("the source is open again", lambda: not old.closed(), 90)
            settled(site)
            site.wait_writes(load, 20)
            self.assertIsNone(site.primary())
        leader = site.holder()
        site.ask("promote")
        kill(leader, what)
        revive(leader)
        site.wait_ready()
        site.wait_writes(load, 20)
        site.wait("the slots are dropped", lambda: not old.leftovers(), 60)
        self.assertTrue(old.closed())
        assert_nothing_lost(load, *site.members)
        self.assertEqual(site.here("SELECT count(*), (SELECT count(*) FROM large) FROM keyless"), "2|5000")

    def test_agent(self):
        self.at_each_step("agent")

    def test_shim(self):
        self.at_each_step("shim")

    def test_node(self):
        self.at_each_step("node")

    def test_a_deposed_leader_does_not_open_the_source_again(self):
        site = self.site(2)
        old = site.old
        site.begin()
        leader = settled(site)
        other = next(m for m in site.members if m is not leader)
        site.here("CREATE USER tester SUPERUSER PASSWORD 'tester'")
        old.app("INSERT INTO keyless DEFAULT VALUES")
        self.interrupt(site, "promote", STEPS[0], "freeze")
        site.wait("the next leader opens the source", old.accepts_writes, 90)
        old.app("INSERT INTO keyless DEFAULT VALUES")
        site.wait("its own cutover", lambda: other.ctl("promote", check=False).returncode == 0, 90, 1)
        leader.resume_all()
        site.wait("the former one gives up", lambda: "the cutover is given up" in leader.agent_text(), 60)
        self.assertTrue(old.closed())
        site.wait_ready()
        self.assert_equal_contents(site, APP)

    def test_the_source_dies_in_the_cutover(self):
        site = self.site()
        old = site.old
        site.begin()
        site.here("CREATE USER tester SUPERUSER PASSWORD 'tester'")
        old.app("INSERT INTO keyless DEFAULT VALUES")
        self.interrupt(site, "promote", STEPS[0], "source")
        site.wait_problem("source.no-site-writable", "CONNECTION LIMIT -1")
        old.start()
        site.wait("the source is open again", old.accepts_writes, 60)
        site.wait_following()
        old.superuser(f"ALTER ROLE {APP} SUPERUSER")
        with transaction(old, APP, "SELECT"):
            self.assert_refused(site, "promote", because="a session of the superuser app")
        old.superuser(f"ALTER ROLE {APP} NOSUPERUSER")
        site.ask("promote")
        self.assert_equal_contents(site, APP)

    def test_the_node_dies_in_a_rollback(self):
        site = self.site(version=16)
        old, member = site.old, site.members[0]
        site.overrides.update({"source/return_address": f"127.0.0.1:{member.pg_port}", "postgresql/parameters/wal_level": "logical"})
        site.begin()
        site.ask("promote")
        old.superuser("CREATE USER tester SUPERUSER PASSWORD 'tester'")
        site.here("INSERT INTO keyless DEFAULT VALUES; INSERT INTO mainstay_rows VALUES (1)")

        def possible():
            site.wait("a rollback is possible", lambda: site.ask("demote", "--dry-run", check=False).returncode == 0, 60, 1)
        possible()
        self.interrupt(site, "demote", STEPS[0], "node", old)
        site.wait_primary()
        self.assertTrue(old.closed())
        site.here("INSERT INTO mainstay_rows VALUES (2)")
        possible()
        site.ask("demote")
        self.assertEqual((old.accepts_writes(), member.accepts_writes()), (True, False))
        self.assert_equal_contents(site, APP)

    def test_a_failover_loses_rows_that_the_stream_had_confirmed(self):
        site = self.site(2)
        site.durability = "async"
        old, leader = site.old, site.begin()
        standby = next(m for m in site.members if m is not leader)
        os.kill(leader.process("walsender"), signal.SIGSTOP)
        lsn = old.app("INSERT INTO mainstay_rows SELECT generate_series(1, 100); SELECT pg_current_wal_lsn()")
        site.wait("they are confirmed", lambda: old.superuser(f"SELECT max(confirmed_flush_lsn) >= '{lsn}' FROM pg_replication_slots") == "t", 60)
        leader.kill_all()
        say(f"the standby has {standby.superuser('SELECT count(*) FROM mainstay_rows', APP)} of 100 rows")
        site.wait_following(other_than=leader)
        site.ask("promote")
        self.assert_equal_contents(site, APP)


if __name__ == "__main__":
    main()
