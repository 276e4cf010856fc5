#!/usr/bin/env python3
"""test_redis.py with Valkey: its programs are in $MAINSTAY_REDIS_BIN (./dev test --versions), or valkey-server is on the PATH."""
import os
import re
import shutil
import subprocess
import unittest

import test_redis
from base import BOUND, main
from redis_case import RedisCase

SERVER = shutil.which("valkey-server", path=os.environ.get("MAINSTAY_REDIS_BIN")) or shutil.which("valkey-server")


def version():
    told = subprocess.run([SERVER, "--version"], check=True, capture_output=True, text=True, timeout=10).stdout
    return int(re.search(r"v=(\d+)", told)[1])


@unittest.skipUnless(SERVER, "no valkey-server")
class Valkey(test_redis.Redis):
    @classmethod
    def make(cls):
        c = cls.cluster = cls.CLUSTER(**cls.OPTIONS)
        c.engine, c.redis_bin = "valkey", os.path.dirname(SERVER)
        c.start()
        c.wait_ready(120)

    def test_says_what_it_is(self):
        p = self.c.wait_ready(BOUND)
        version = p.info("server")["valkey_version"]
        self.assertEqual(p.status()["engine"], "valkey")
        self.assertEqual(p.status()["database"]["version"], version)
        self.assertRegex(p.http("/metrics")[1], rf'(?m)^redis_instance_info\{{[^}}]*valkey_version="{version}"')


@unittest.skipUnless(SERVER, "no valkey-server")
class InRedisPlace(RedisCase):
    """engine: redis, and Valkey's program under the name redis-server."""

    @classmethod
    def make(cls):
        c = cls.cluster = cls.CLUSTER(**cls.OPTIONS)
        c.redis_bin = os.path.join(c.scratch.path, "valkey")
        os.mkdir(c.redis_bin)
        shutil.copy(SERVER, os.path.join(c.redis_bin, "redis-server"))
        c.start()
        c.wait_ready(120)

    def test_a_crash_and_a_switchover(self):
        load = self.start_load(wait=1)
        for disturb in (lambda old: old.kill_server(), self.switch_over):
            old = self.c.wait_ready(BOUND)
            disturb(old)
            self.c.wait_primary(BOUND, other_than=old)
        self.finish(load)
        self.assertEqual(self.c.primary().status()["engine"], "redis")


@unittest.skipUnless(SERVER, "no valkey-server")
class SecondChannel(RedisCase):
    """Since 8.0 a replica can fetch its copy over a connection of its own, while the first one brings what is written meanwhile."""
    OPTIONS = {"n": 3, "profile": "fast", "parameters": {"dual-channel-replication-enabled": "yes"}}

    @classmethod
    def make(cls):
        if version() < 8:
            raise unittest.SkipTest("this Valkey has one channel")
        c = cls.cluster = cls.CLUSTER(**cls.OPTIONS)
        c.engine, c.redis_bin = "valkey", os.path.dirname(SERVER)
        c.start()
        c.wait_ready(120)

    def test_a_member_is_copied_over_it(self):
        load, primary = self.start_load(wait=1), self.c.wait_ready(BOUND)
        target = self.others(primary)[0]
        asked, copies = self.asked_for_copies(primary), int(primary.info("stats")["sync_full"])
        target.ctl("reinit", target.name)
        self.c.wait("it is copied", lambda: int(primary.info("stats").get("sync_full", 0)) > copies, BOUND)
        self.finish(load)
        self.assertGreater(self.asked_for_copies(primary), asked)

    def test_switched_on_during_a_term(self):
        for value in ("no", "yes"):
            self.switch_over(self.c.wait_ready(BOUND))
            self.c.wait_ready(BOUND)
            for m in self.c.members:
                m.parameters["dual-channel-replication-enabled"] = value
                m.write_config()
                m.ctl("reload", m.name)
        self.test_a_member_is_copied_over_it()

    @staticmethod
    def asked_for_copies(primary):
        """The second channel's command that the server took; PSYNC is the first one's."""
        found = re.match(r"calls=(\d+)", primary.info("commandstats").get("cmdstat_sync", ""))
        return int(found[1]) if found else 0


if __name__ == "__main__":
    main()
