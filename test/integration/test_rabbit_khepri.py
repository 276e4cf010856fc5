#!/usr/bin/env python3
"""RabbitMQ 4.2 keeps its metadata in Khepri, which wants a majority of the members: a member without one is not ready, and when two of three
disks are lost a person brings up the third, with its queues; the others join it.
`./dev test --versions rabbitmq=4.2 --tests rabbit_khepri` runs it."""
import os
import shutil
import signal
import unittest

import pika

import procs
from rabbit_agents import RabbitAgents
from rabbit_servers import LOOPBACK, has_khepri, wait


def off(pod):
    """A power cut of its machine."""
    beam = pod.beam()
    pod.agent.kill()
    if beam:
        os.kill(beam, signal.SIGKILL)
    pod.shim.kill()


@unittest.skipUnless(has_khepri(), "this RabbitMQ keeps its metadata in Mnesia")
class Khepri(unittest.TestCase):
    longMessage = True

    @classmethod
    def setUpClass(cls):
        cls.scratch = procs.Scratch(prefix="mainstay-rabbit-")
        cls.addClassCleanup(cls.scratch.close)
        cls.agents = RabbitAgents(cls.scratch, term_wait=60)
        cls.addClassCleanup(cls.agents.close)
        cls.pods = cls.agents.pods
        cls.agents.start()
        cls.agents.wait_healthy(500)
        cls.pods[0].add_user()
        connection = cls.connect(cls.pods[0])
        channel = connection.channel()
        channel.queue_declare("orders", durable=True, arguments={"x-queue-type": "quorum"})
        channel.confirm_delivery()
        for i in range(100):
            channel.basic_publish("", "orders", str(i).encode(), pika.BasicProperties(delivery_mode=2), mandatory=True)
        connection.close()

    @staticmethod
    def connect(pod):
        return pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, pod.node.port, socket_timeout=5, blocked_connection_timeout=10))

    def ready(self, pod, status, timeout):
        wait(f"/readyz of {pod.name} says {status}", lambda: pod.get("/readyz")[0] == status, timeout)

    def test_1_without_a_majority_no_member_is_ready(self):
        a, *others = self.pods
        self.ready(a, 200, 60)
        for p in others:
            off(p)
        self.ready(a, 503, 30)
        self.assertEqual(a.get("/livez")[0], 200, "a restart would not mend it")
        wait("status says why", lambda: "no majority" in " ".join(a.status().get("warnings", [])), 15)
        others[0].start()
        self.ready(a, 200, 240)
        others[1].start()
        self.agents.wait_healthy(500)

    def test_2_the_last_disk_is_brought_up_by_a_person(self):
        a, *others = self.pods
        for p in self.pods:
            off(p)
        for p in others:
            shutil.rmtree(p.volume)
            os.mkdir(p.volume, 0o700)
            p.own(p.volume)
        for p in self.pods:
            p.start()
        wait("it is known what it waits for", lambda: self.agents.leader() and
             "--accept-loss" in " ".join(self.agents.leader().status()["broker"].get("work", [])), 120)
        code, said = self.agents.mainstay(self.agents.leader(), "failover", a.name, "--accept-loss")
        self.assertEqual(code, 0, said)
        a.wait_state("running", timeout=120)
        connection = self.connect(a)
        self.assertEqual(connection.channel().queue_declare("orders", passive=True).method.message_count, 100)
        connection.close()
        self.agents.wait_healthy(600)
        orders = 'element(2, rabbit_amqqueue:lookup({resource,<<"/">>,queue,<<"orders">>}))'
        wait("a replica on each", lambda: a.node.eval(f"length(maps:get(nodes, amqqueue:get_type_state({orders}))).") == "3", 120, 2)

    def test_no_restart_token_while_a_raft_server_does_not_answer(self):
        """RabbitMQ's list of critical queues waits for the servers of Khepri and of the stream coordinator, on all members."""
        lead = self.agents.leader()
        pod = next(p for p in self.pods if p is not lead)
        lead.node.eval("register(rabbit_stream_coordinator, spawn(fun() -> receive stop -> ok after 300000 -> ok end end)).")
        grants = len(self.agents.logged("token.grant"))
        self.assertEqual(self.agents.mainstay(pod, "fence", pod.name)[0], 0)
        pod.wait_told("cluster maintenance keeps failing", "list_with_minimum_quorum_for_cli")
        self.assertEqual(len(self.agents.logged("token.grant")), grants)
        self.assertIn(f"cannot tell which queues would lose their quorum without {pod.name}", " ".join(lead.status()["broker"]["work"]))
        lead.node.eval("rabbit_stream_coordinator ! stop.")
        pod.wait_state("draining", timeout=60)
        self.assertEqual(self.agents.mainstay(pod, "unfence", pod.name)[0], 0)
        self.agents.wait_healthy()


if __name__ == "__main__":
    procs.unwind_on_signals()
    unittest.main(verbosity=2)
