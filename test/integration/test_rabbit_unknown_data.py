#!/usr/bin/env python3
"""A volume that has another chart's RabbitMQ in another folder: no broker starts on an empty directory beside it."""
import os
import unittest

import disks
from harness.rabbitmq import BOOT_BOUND, BOUND, Beside, RabbitAgents, Scratch, Servers, main, wait


def put_node(pod, folder):
    """What a node that has run leaves in its directory."""
    node = os.path.join(pod.volume, folder)
    os.makedirs(os.path.join(node, "msg_stores", "vhosts"))
    for path, _, _ in os.walk(pod.volume):
        pod.own(path)
    return node


@unittest.skipUnless(os.geteuid() == 0, "needs root: a mount")
class UnknownData(unittest.TestCase):
    def setUp(self):
        self.scratch = Scratch(prefix="mainstay-rabbit-")
        self.addCleanup(self.scratch.close)

    @staticmethod
    def warned(pod, words):
        wait(f"{pod.name} warns with '{words}'", lambda: words in " ".join(pod.status().get("warnings", [])), BOUND, ignoring=OSError)

    def test_no_cluster_is_created(self):
        """The Cluster Operator and Bitnami have the node's directory in the volume's root, the official image below mnesia/."""
        agents = RabbitAgents(self.scratch)
        self.addCleanup(agents.close)
        a, b, _ = agents.pods
        disks.make_volume(a.volume)
        beside, below = put_node(a, "rabbit@old-0"), put_node(b, "mnesia/rabbit@old-1")
        agents.start()
        self.warned(a, f"{beside} has")
        self.warned(b, f"{below} has")
        self.assertIn("rabbitmq.unknown-data", [p["id"] for p in a.status()["problems"]])
        wait("they are live, so that no kubelet restarts their containers", lambda: [p.get("/livez")[0] for p in (a, b)] == [200] * 2, BOUND)
        wait("the leader waits", lambda: agents.logged("adopt.boot"), BOUND)
        self.assertEqual([p.beam() for p in agents.pods], [None] * 3)
        self.assertFalse(agents.logged("found.propose"))

        os.rename(below, b.data + ".former")
        with open(a.data + ".mainstay.shared-volume", "w", encoding="ascii"):
            pass
        wait("a broker creates the cluster", lambda: agents.logged("start.found") and any(p.beam() for p in agents.pods), BOOT_BOUND)
        self.assertEqual(os.listdir(beside), ["msg_stores"])

    def test_a_single_node_does_not_start(self):
        servers = Servers(self.scratch, 0, start=False)
        self.addCleanup(servers.epmd.kill)
        pod = Beside(servers)
        self.addCleanup(pod.close)
        below = put_node(pod, "mnesia/rabbit@old")
        pod.start()
        self.warned(pod, f"{below} has")
        self.assertIsNone(pod.beam())


if __name__ == "__main__":
    main()
