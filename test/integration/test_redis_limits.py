#!/usr/bin/env python3
"""A Redis at its limits of time, connections and memory: it is not killed, keeps its keys, and `status` says what is wrong."""
import os
import signal
import subprocess
import threading
import time

import procs
from base import BOUND, main
from redis_case import RedisCase
from redis_harness import RedisCluster, RedisMember
from redis_load import Resp, RespError, leave

MB = 1 << 20


class Limits(RedisCase):
    def same(self, p, seconds):
        """The process stays, and its member keeps the lock."""
        before, end = (p.server_pid(), p.status()["epoch"]), time.monotonic() + seconds
        while time.monotonic() < end:
            self.assertEqual((p.server_pid(), p.status()["epoch"]), before, self.c.describe())
            time.sleep(0.2)


class Busy(Limits):
    """In the default profile, whose lease outlasts a restart of the agent."""
    OPTIONS = {"n": 3, "profile": "default", "parameters": {"save": "", "maxclients": "40"}}

    def restart_agent(self, p):
        pid = p.server_pid()
        p.agent.kill()
        p.start_agent()
        self.c.wait("it leads again", lambda: (p.status() or {}).get("phase") == "primary", BOUND)
        self.assertEqual(p.server_pid(), pid)

    def test_a_long_command(self):
        """The pattern costs a minute or more on this name. Nothing but a kill ends it."""
        p = self.c.primary()
        p.ask("SET", "a" * 400_000, "1")
        session = Resp(p.pg_port, timeout=BOUND)
        session.send("KEYS", "*" + "a" * 200_000 + "b")
        try:
            self.warns(p, "a long command is running")
            self.assertIn("does not answer now", p.ctl("reload", p.name, check=False).stderr)
            self.restart_agent(p)
            self.same(p, 9)  # longer than hung_after and the lease
            self.warns(p, "a long command is running")
        finally:
            p.kill_server()
            leave(session)
        self.c.wait_primary(BOUND, other_than=p).ask("FLUSHALL")

    def test_a_reload_waits_for_a_short_pause(self):
        p = self.c.primary()
        pid = p.server_pid()
        os.kill(pid, signal.SIGSTOP)
        resume = threading.Timer(1.5, os.kill, (pid, signal.SIGCONT))
        resume.start()
        try:
            self.assertIn("configuration read again", p.ctl("reload", p.name).stdout)
        finally:
            resume.join()
        self.same(p, 1)
        self.assertEqual(p.server_pid(), pid)

    def test_no_connection_is_left(self):
        p, held = self.c.primary(), []
        self.addCleanup(lambda: [leave(session) for session in held])

        def leak():
            try:
                while len(held) < 100:
                    held.append(Resp(p.pg_port))
            except (OSError, RespError):
                pass
        leak()
        self.warns(p, "maxclients")
        pid = p.server_pid()
        p.agent.kill()
        leak()  # the agent's own connections
        p.start_agent()
        self.warns(p, "refuses new clients and the agent")
        self.same(p, 9)
        self.assertEqual((p.server_pid(), held[0]("SET", "x", "1")), (pid, "OK"))
        while held:
            leave(held.pop())
        self.quiet()


class OpenFiles(Limits):
    OPTIONS = {"n": 2, "profile": "default", "parameters": {"save": ""}}

    def limit(self, m, files):
        subprocess.run(["prlimit", f"--pid={m.server_pid()}", f"--nofile={files}:"], user=self.c.user, group=os.stat(m.home).st_gid, check=True, timeout=30)

    def test_no_connection_is_accepted(self):
        p = self.c.primary()
        [replica] = self.others(p)

        def reported():
            return any(problem["id"] == "redis.connections-fail" for problem in (p.status() or {}).get("problems", []))
        p.ask("SET", "x", "1")
        self.c.wait_probes(self.c.members)
        self.limit(replica, 3)
        self.limit(p, 3)
        self.c.wait("it is reported", reported, 20 + BOUND, 0.5)
        self.same(p, 3)
        self.limit(replica, 1024)
        self.assertIs(self.c.wait_primary(BOUND, other_than=p), replica)
        self.assertEqual((replica.ask("GET", "x"), replica.ask("SET", "y", "1")), ("1", "OK"))
        self.assertRegex(replica.ctl("why").stdout, rf"Why +{p.name} handed over because the primary accepts no new connection")
        self.limit(p, 1024)
        self.c.wait("it is cleared", lambda: not reported(), BOUND, 0.5)


class NearTheLimitOfOpenFiles(Limits):
    OPTIONS = {"n": 1, "profile": "default", "parameters": {"save": ""}}

    def test_status_warns_while_clients_are_still_accepted(self):
        p, held = self.c.primary(), []
        self.addCleanup(lambda: [leave(session) for session in held])
        subprocess.run(["prlimit", f"--pid={p.server_pid()}", "--nofile=400:400"], user=self.c.user, group=os.stat(p.home).st_gid, check=True, timeout=30)
        held += [Resp(p.pg_port) for _ in range(330)]
        self.warns(p, "limit of 400 open files")
        self.warns(p, "raise the hard limit")
        self.assertEqual(held[-1]("SET", "x", "1"), "OK")
        while held:
            leave(held.pop())
        self.c.wait("it is cleared", lambda: all(problem["id"] != "member.open-files" for problem in p.status().get("problems", [])), BOUND, 0.5)


class LastCopy(Limits):
    OPTIONS = {"n": 1, "profile": "fast", "parameters": {"save": ""}}

    def test_it_is_not_killed(self):
        p = self.c.primary()
        p.ask("SET", "only-here", "1")
        pid = p.server_pid()
        procs.send([pid], signal.SIGSTOP)
        try:
            self.c.wait("the decision", lambda: "no other member has all data" in p.ctl("why", p.name).stdout, BOUND)
            self.same(p, 3)
        finally:
            procs.send([pid], signal.SIGCONT)
        self.assertEqual(p.ask("GET", "only-here"), "1")


class CannotSave(Limits):
    OPTIONS = {"n": 3, "profile": "default", "parameters": {"save": "1 1"}}

    def test_nobody_can(self):
        """A folder in the place of dump.rdb makes each save fail."""
        p = self.c.primary()
        folders = [os.path.join(m.data_dir, "dump.rdb") for m in self.c.members]
        for folder in folders:
            if os.path.exists(folder):
                os.unlink(folder)
            os.mkdir(folder)
        p.ask("SET", "x", "1")
        self.warns(p, "MISCONF")
        self.same(p, 8)
        able = self.others(p)[1]
        os.rmdir(os.path.join(able.data_dir, "dump.rdb"))
        self.assertIs(self.c.wait_primary(BOUND, other_than=p), able)
        self.assertEqual((able.ask("GET", "x"), able.ask("SET", "y", "1")), ("1", "OK"))


class Limited(RedisMember):
    memory_limit = "0"

    def config(self):
        out = super().config()
        out["redis"]["memory_limit"] = self.memory_limit
        return out


class WithLimits(RedisCluster):
    MEMBER = Limited


class Memory(Limits):
    CLUSTER = WithLimits
    OPTIONS = {"n": 3, "profile": "default", "parameters": {"save": ""}}

    def limit(self, megabytes):
        for m in self.c.members:
            m.memory_limit = f"{megabytes}MB"
            m.write_config()
            m.agent.kill()
            m.start_agent()
            self.c.wait_ready(BOUND)

    def maxmemory(self, megabytes):
        self.c.wait(f"maxmemory {megabytes} MB", lambda: all(m.info("memory").get("maxmemory") == str(megabytes * MB) for m in self.c.members), BOUND)

    def fill(self, p, keys):
        for i in range(keys):
            p.ask("SET", f"k:{i}", "x" * 100_000)

    def next_primary(self, p):
        self.switch_over(p)
        self.c.wait_primary(BOUND, other_than=p)
        return self.c.wait_ready(BOUND)

    def test_from_an_upgrade_to_a_full_server(self):
        p = self.c.primary()
        self.fill(p, 400)
        self.limit(64)
        self.warns(p, "too much for the default of 32 MB")
        p = self.next_primary(p)
        self.assertEqual((p.ask("SET", "k:0", "still taken"), p.ask("DBSIZE")), ("OK", 400))
        self.maxmemory(0)
        p.ask("FLUSHALL")
        self.maxmemory(32)
        self.assertEqual(p.info()["repl_backlog_size"], str(2 * MB))
        with self.assertRaisesRegex(RespError, "OOM"):
            self.fill(p, 400)
        self.warns(p, "(OOM)")
        replica = self.others(p)[0]
        replica.kill_server()
        self.c.wait("it is back", lambda: replica.info().get("master_link_status") == "up", BOUND)
        p = self.next_primary(self.c.wait_ready(BOUND))
        self.maxmemory(32)


if __name__ == "__main__":
    main()
