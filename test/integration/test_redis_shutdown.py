#!/usr/bin/env python3
"""A primary stops cleanly while its replicas lag. It waits for one of them as long as its grace period lasts, and if that is not enough, the writes that
only it has are kept and reported (docs/REDIS.md). A busy replica is a stopped process here, so the test decides when it goes on."""
import glob
import os
import pathlib
import signal
import threading
import unittest

import procs
from harness import save_logs_if_failed
from harness.redis import BOUND, RedisCluster, Resp, main

WAITS = "no replica has the last writes yet"
KEYS = [f"late:{i}:" for i in range(320)]
VALUE = "v" * 100_000  # together more than the sockets' buffers hold
LONG = "10m"


class Shutdown(unittest.TestCase):
    def start(self, handover, term_wait=0, **parameters):
        """The grace period of an agent's SIGTERM is `handover` and 2 s. The servers keep no files unless `parameters` say so."""
        self.c = c = RedisCluster(3, profile="fast", parameters={"save": "", "repl-backlog-size": "64mb", **parameters})
        self.addCleanup(c.close)
        self.addCleanup(save_logs_if_failed, self, c)
        c.overrides.update({"election/handover": handover, "redis/stop_timeout": "3s"})
        c.shim_more = ("--term-wait", str(term_wait))
        c.start()
        old = c.wait_ready(120)
        return old, [m for m in c.members if m is not old]

    def write_behind(self, old, busy):
        """The primary acknowledges KEYS, which the `busy` members do not read. Returns what lets these go on."""
        pids = [m.server_pid() for m in busy]
        procs.send(pids, signal.SIGSTOP)
        for key in KEYS:
            old.ask("SET", key, VALUE, timeout=BOUND)
        return lambda: procs.send(pids, signal.SIGCONT)

    def assert_waits(self, old):
        """For longer than a lease, a pause of writes and the deadline of a stop, the primary keeps the lock and acknowledges nothing."""
        self.c.wait("the primary waits", lambda: WAITS in old.agent_text(), BOUND)
        writer = Resp(old.pg_port, timeout=9)
        self.addCleanup(writer.close)
        with self.assertRaises(TimeoutError):
            writer("SET", "during the wait", 1)
        self.assertTrue(old.agent.running())
        self.assertTrue(old.accepts_writes(), "it is still the primary")

    def assert_nothing_lost(self, old):
        """The successor has all keys before the former primary returns."""
        new = self.c.wait_primary(BOUND, other_than=old)
        self.assertEqual(new.ask("EXISTS", *KEYS, timeout=BOUND), len(KEYS))
        old.stop(BOUND)
        old.start()
        self.c.caught_up(self.c.wait_ready(BOUND, self.c.members))
        self.assertEqual([m.ask("EXISTS", *KEYS, timeout=BOUND) for m in self.c.members], [len(KEYS)] * 3)
        self.assertEqual(self.kept(old), [])

    @staticmethod
    def kept(member):
        return glob.glob(os.path.join(member.data_dir, "unreplicated-*", "dump.rdb"))

    def test_it_waits_for_replicas_that_have_long_been_busy(self):
        old, replicas = self.start(LONG)
        resume = self.write_behind(old, replicas)
        self.c.wait("they have stopped acknowledging", lambda: all(int(old.info()[f"slave{i}"].split("lag=")[1].split(",")[0]) > 2 for i in (0, 1)), BOUND)
        old.agent.signal(signal.SIGTERM)
        self.assert_waits(old)
        resume()
        self.assert_nothing_lost(old)
        self.assertNotIn("DB saved on disk", pathlib.Path(old.pg_log).read_text().rpartition("User requested shutdown")[2].partition("bye bye")[0])

    def test_a_pod_waits_until_the_shim_would_stop_the_server(self):
        old, replicas = self.start("1s", term_wait=600)
        resume = self.write_behind(old, replicas)
        old.shim.signal(signal.SIGTERM)
        old.agent.signal(signal.SIGTERM)
        self.assert_waits(old)
        resume()
        self.assert_nothing_lost(old)

    def test_a_fence_waits_for_replicas_that_the_primary_has_dropped(self):
        old, replicas = self.start(LONG, **{"client-output-buffer-limit": "replica 2mb 0 0", "repl-backlog-size": "1mb"})
        resume = self.write_behind(old, replicas)
        self.assertEqual(old.info()["connected_slaves"], "0")
        fence = threading.Thread(target=old.ctl, args=("fence", old.name), kwargs={"check": False})
        fence.start()
        self.assert_waits(old)
        resume()
        fence.join()
        self.assertEqual(self.c.wait_primary(BOUND, other_than=old).ask("EXISTS", *KEYS, timeout=BOUND), len(KEYS))

    def test_one_replica_is_enough_if_it_may_become_primary(self):
        old, (busy, _) = self.start(LONG)
        resume = self.write_behind(old, [busy])
        self.assertTrue(old.agent.terminate(BOUND))
        self.c.wait_primary(BOUND, other_than=old)
        resume()
        self.assert_nothing_lost(old)

    def test_a_replica_that_must_not_become_primary_is_not_enough(self):
        old, (busy, reader) = self.start(LONG)
        reader.overrides["tags/no_failover"] = True
        reader.write_config()
        reader.ctl("reload", reader.name)
        self.c.wait("the primary knows the tag", lambda: any(m.get("no_failover") for m in old.status()["members"]), BOUND)
        resume = self.write_behind(old, [busy])
        old.agent.signal(signal.SIGTERM)
        self.assert_waits(old)
        resume()
        self.assert_nothing_lost(old)

    def test_it_does_not_wait_for_stopped_members(self):
        old, replicas = self.start(LONG)
        for m in replicas:
            m.stop(BOUND)
        old.ask("SET", "last", 1)
        self.assertTrue(old.agent.terminate(BOUND))

    def outlast_the_grace_period(self, **parameters):
        old, replicas = self.start("1s", **parameters)
        resume = self.write_behind(old, replicas)
        old.stop(BOUND)
        resume()
        new = self.c.wait_primary(BOUND, other_than=old)
        self.assertLess(new.ask("EXISTS", *KEYS, timeout=BOUND), len(KEYS))
        self.c.wait("the successor reports the loss", lambda: "Lost " in new.ctl("status").stdout, BOUND)
        return old, new

    def assert_kept_and_reported(self, old, new):
        self.c.wait_ready(BOUND, self.c.members)
        [snapshot] = self.kept(old)
        content = pathlib.Path(snapshot).read_bytes()
        self.assertEqual([key for key in KEYS if key.encode() not in content], [])
        self.c.wait("status names the snapshot", lambda: snapshot in new.ctl("status").stdout, BOUND)
        self.assertEqual(new.ctl("status", "--check=all", check=False).returncode, 1)

    def test_writes_that_no_replica_got_are_kept_without_persistence_too(self):
        old, new = self.outlast_the_grace_period()
        old.start()
        self.assert_kept_and_reported(old, new)

    def test_no_resync_begins_before_those_writes_are_kept(self):
        old, new = self.outlast_the_grace_period(appendonly="yes")
        obstacle = os.path.join(old.data_dir, f"unreplicated-{old.data_state()['epoch']}")
        pathlib.Path(obstacle).touch()
        old.start()
        self.c.wait("it refuses to follow", lambda: f"mainstay reinit {old.name}" in old.agent_text(), BOUND)
        connects, log = f"Connecting to MASTER 127.0.0.1:{new.pg_port}", pathlib.Path(old.pg_log)  # a former primary's port is closed until it follows
        self.assertNotIn(connects, log.read_text())
        os.unlink(obstacle)
        self.assert_kept_and_reported(old, new)
        self.assertIn(connects, log.read_text())


if __name__ == "__main__":
    main()
