#!/usr/bin/env python3
"""A dead node is replaced before election.suspicion is over, and a node that only stalls is not. Each member has a network of its own.

The suspicion time is far longer here than any fault, so that the decisions show which rule was at work, however slow the machine is.
"""
import contextlib
import os
import pathlib
import re
import unittest

import node_faults
from base import BOUND, ClusterCase, main
from disks import private_mounts
from networks import inside
from procs import now_ns
from torture_postgres import TortureCluster, TortureLoad

SUSPICION, DEAD_NODE = 15, 2
LONGER = 2 * DEAD_NODE
TIMINGS = {"election/lease": "25s", "election/validity": "20s", "election/renew": "6s", "election/suspicion": f"{SUSPICION}s",
           "election/dead_node": f"{DEAD_NODE}s", "probe/hung_after": f"{SUSPICION}s"}
CAN_RUN = os.geteuid() == 0 and os.path.exists("/dev/loop-control")


@unittest.skipUnless(CAN_RUN, "networks and disks of their own need root and loop devices")
class NodeCase(ClusterCase):
    CLUSTER = TortureCluster

    def setUp(self):
        super().setUp()
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        stack.enter_context(inside(self.c.switch.pid))
        self.old = self.c.wait("both replicas vote", self.with_all_voters, BOUND)
        self.others = [m for m in self.c.members if m is not self.old]
        self.load_running = TortureLoad(self.c).start()
        self.c.wait_writes(self.load_running, 20)
        self.before = self.suspicions()

    def with_all_voters(self):
        primary = self.c.wait_ready(BOUND, self.c.members)
        seen = [((m.status() or {}).get("durability") or {}).get("voters") or [] for m in self.c.members]
        return primary if all(len(voters) == 2 for voters in seen) else None

    def suspicions(self):
        return {line for m in self.others for line in m.decisions() if "replica.suspect" in line}

    def replaced(self, death):
        """What the members said when they began to take over."""
        death(self.old)
        self.assertTrue(self.load_running.wait_acked(after_ns=now_ns(), count=20, timeout=BOUND), self.c.describe())
        said = sorted(self.suspicions() - self.before)
        node_faults.comes_back(self.old)
        self.finish(self.load_running, self.c.members)
        self.assertTrue(said)
        return said[0]

    def replaced_early(self, death):
        said = self.replaced(death)
        self.assertIn("its node has taken no connection", said)
        self.assertLess(float(re.search(r"stream silent for ([\d.]+)s", said)[1]), SUSPICION)

    def stays(self, trouble, seconds):
        trouble(self.old, seconds)
        self.c.wait_probes(self.others)
        self.assertEqual(self.suspicions(), self.before)
        self.finish(self.load_running, self.c.members)
        self.assertIs(self.c.primary(), self.old)


class Guarded(NodeCase):
    OPTIONS = {"n": 3, "durability": "guarded", "overrides": TIMINGS}

    def test_dies_silently(self):
        self.replaced_early(node_faults.dies_silently)

    def test_dies_and_refuses_connections(self):
        self.replaced_early(node_faults.dies_refusing)

    def test_all_its_processes_stand_still(self):
        self.stays(node_faults.stands_still, LONGER)

    def test_its_disk_stands_still(self):
        self.stays(node_faults.disk_stops, LONGER)

    def test_short_blackout(self):
        self.stays(node_faults.blackout, DEAD_NODE / 4)

    def test_cut_from_the_members_but_not_from_the_lock(self):
        self.stays(node_faults.cut_from_members, LONGER)

    def test_its_agent_is_away(self):
        def away(m, _seconds):
            m.agent.popen.kill()
            m.agent.popen.wait(10)
            self.c.wait_probes(self.others, LONGER)
            m.start_agent()
        self.stays(away, None)

    def test_the_database_sees_no_probe(self):
        def refused(m, _seconds):
            auto = pathlib.Path(m.data_dir, "postgresql.auto.conf")  # from 17 on, ALTER SYSTEM is turned off
            before = auto.read_text()
            auto.write_text(before + "log_connections = on\n")
            m.superuser("SELECT pg_reload_conf()")
            m.agent.popen.kill()
            m.agent.popen.wait(10)
            self.c.wait_probes(self.others, 3)
            with open(m.pg_log, encoding="utf-8") as log:
                received = [line for line in log if "connection received" in line]
            auto.write_text(before)
            m.superuser("SELECT pg_reload_conf()")
            m.start_agent()
            self.assertTrue(received, "the load's connections are logged")
            self.assertEqual([line for line in received if any(f"host={o.address} " in line for o in self.others)], [])
        self.stays(refused, None)


class TurnedOff(NodeCase):
    OPTIONS = {"n": 3, "durability": "strict", "overrides": {"election/dead_node": "0s"}}

    def test_it_waits_for_the_suspicion_time(self):
        said = self.replaced(node_faults.dies_silently)
        self.assertGreaterEqual(float(re.search(r"stream silent for ([\d.]+)s", said)[1]), 3)


if __name__ == "__main__":
    if CAN_RUN:
        private_mounts()
    main()
