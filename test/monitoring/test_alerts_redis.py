#!/usr/bin/env python3
"""The Redis chart's alerts beside a real cluster: each fires for its fault, says why, and ends after its remedy."""
import contextlib
import os
import pathlib
import shutil

from alert_case import main
from primary_faults import Calm, Faults, PrimaryCase
from redis_harness import RedisCluster
from resp import Resp, RespError

CLIENTS = 100


class Redis(PrimaryCase):
    CHART, RELEASE, CLUSTER = "redis", "cache", RedisCluster
    OPTIONS = {"parameters": {"maxclients": str(CLIENTS), "maxmemory": "64mb", "maxmemory-policy": "noeviction"}}


class NoFault(Calm, Redis):
    def setUp(self):
        super().setUp()
        self.c.wait_ready().ask("SET", "expires", "1", "EX", "3600")  # or the family of such keys is empty


class WithFaults(Faults, Redis):
    SETTINGS = Faults.COMMON

    @staticmethod
    def crash(member):
        member.kill_server()

    def configure(self, name, value):
        for m in self.c.members:
            m.parameters[name] = value
            m.write_config()
            m.ctl("reload", m.name)

    def write_until_full(self, primary):
        """Down to small values, or only large ones would be refused."""
        for size in (40_000, 500):
            for n in range(2000):
                try:
                    if primary.ask("SET", f"full:{size}:{n}", "x" * size) != "OK":
                        break
                except RespError as e:
                    self.assertIn("OOM", str(e))
                    break

    def test_all_data_are_lost(self):
        self.c.wait_ready().ask("SET", "key", "value")
        for m in self.c.members:
            m.pause_all()
        for m in self.c.members:
            m.kill_all()
            for path in pathlib.Path(m.home, "pg").iterdir():  # a mount point
                (shutil.rmtree if path.is_dir() else os.unlink)(path)
        self.c.start()
        self.fires("WritesLost", "All members have lost their data")
        self.assertRegex(self.c.wait_ready().ctl("status").stdout, r"(?m)^Lost +all members had lost their data")
        self.ends("WritesLost")

    def test_node_dies(self):
        primary = self.c.wait_ready()
        primary.kill_all()
        found = self.fires("WritesLost", f"became primary after {primary.name}, without a handover")
        self.assertEqual(found["labels"]["severity"], "warning")
        primary.start()
        self.ends("WritesLost")

    def test_memory_is_full(self):
        primary = self.c.wait_ready()
        self.write_until_full(primary)
        self.fires("MemoryFull", quoted="the primary refuses writes (OOM)", runbook=True)
        self.fires("NoPrimary", "the primary refuses writes (OOM)")
        self.assertEqual(primary.ctl("status", "--check", check=False).returncode, 1)
        # A cache that can evict is meant to be full.
        self.configure("maxmemory-policy", "allkeys-lru")
        self.write_until_full(primary)
        self.ends("MemoryFull")
        self.ends("NoPrimary")
        self.settle()
        primary.ask("FLUSHALL")
        self.configure("maxmemory-policy", "noeviction")

    def test_connections(self):
        primary = self.c.wait_ready()
        with contextlib.ExitStack() as clients:
            for _ in range(CLIENTS * 92 // 100 - int(primary.info("clients")["connected_clients"]) + 1):
                clients.callback(Resp(primary.pg_port).close)
            self.fires("ConnectionsNearLimit", "% of maxclients")
        self.ends("ConnectionsNearLimit")


if __name__ == "__main__":
    main()
