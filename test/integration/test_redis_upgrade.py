#!/usr/bin/env python3
"""Another version of the server, one member after the other, as a rolling update of pods does it: nothing that a replica confirmed is lost.

From Debian's Redis, or $MAINSTAY_REDIS_FROM, to what is in $MAINSTAY_REDIS_BIN (./dev test --versions): folders with the programs."""
import os
import unittest

from base import BOUND, main, say
from procs import now_ns
from redis_case import RedisCase
from redis_harness import server_version

BEFORE = os.environ.get("MAINSTAY_REDIS_FROM", "/usr/bin")
AFTER = os.environ.get("MAINSTAY_REDIS_BIN")


@unittest.skipUnless(AFTER and server_version(AFTER) > server_version(BEFORE), "no MAINSTAY_REDIS_BIN, or nothing newer")
class Upgrade(RedisCase):
    @classmethod
    def make(cls):
        cls.cluster = cls.CLUSTER(**cls.OPTIONS)
        cls.cluster.redis_bin = BEFORE
        cls.cluster.start()
        cls.cluster.wait_ready(120)

    @staticmethod
    def replace(member, programs):
        """Its pod ends, and comes back with another image."""
        member.stop()
        member.redis_bin = programs
        member.engine = "valkey" if os.path.exists(os.path.join(programs, "valkey-server")) else "redis"
        member.start()

    def test_from_the_last_to_the_first(self):
        c, load, before = self.c, self.start_load(wait=1), self.c.primary().info("server")["redis_version"]
        for m in reversed(c.members):
            since = now_ns()
            self.replace(m, AFTER)
            c.wait_ready(BOUND)
            self.assertTrue(load.wait_acked(now_ns(), 20, BOUND), c.describe())
            say(f"{self.id()}: {m.name} replaced, gap {load.gap(since):.3f} s, {c.primary().name} leads")
        versions = {m.status()["database"]["version"] for m in c.members}
        self.assertEqual(len(versions), 1, versions)
        say(f"{self.id()}: from {before} to {versions}")
        self.finish(load)

    def test_not_back(self):
        """(After the other, by its name.)"""
        primary = self.c.wait_ready(BOUND)
        m = self.others(primary)[0]
        self.replace(m, BEFORE)
        self.c.wait("it says why it does not start", lambda: "were saved by" in primary.ctl("status").stdout, BOUND, 0.5)
        self.assertIs(self.c.primary(), primary)
        self.replace(m, AFTER)
        self.c.wait_ready(BOUND)


if __name__ == "__main__":
    main()
