#!/usr/bin/env python3
"""What a member takes with it when it leaves: three agents with real RabbitMQ nodes, streams, and a classic queue with messages. Streams keep their
replicas, the last copy of anything is moved or stays where it is, and from three members down to one no confirmed message is lost."""
import os
import time
import unittest

import pika

import procs
from rabbit_agents import RabbitAgents
from rabbit_servers import LOOPBACK, wait

MESSAGES = 50


class Removal(unittest.TestCase):
    longMessage = True

    @classmethod
    def setUpClass(cls):
        cls.scratch = procs.Scratch(prefix="mainstay-rabbit-")
        cls.addClassCleanup(cls.scratch.close)
        cls.agents = RabbitAgents(cls.scratch)
        cls.addClassCleanup(cls.agents.close)
        cls.pods = cls.agents.pods
        cls.agents.start()
        cls.agents.wait_healthy(500)
        cls.leader = cls.agents.leader()
        cls.gone, cls.other = [p for p in cls.pods if p is not cls.leader]

    @staticmethod
    def connect(pod):
        return pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, pod.node.port, socket_timeout=5, blocked_connection_timeout=20))

    def declare(self, pod, name, **arguments):
        """On that member, with confirmed messages."""
        connection = self.connect(pod)
        channel = connection.channel()
        channel.confirm_delivery()
        locator = "x-queue-leader-locator" if "x-queue-type" in arguments else "x-queue-master-locator"
        channel.queue_declare(name, durable=True, arguments={locator: "client-local", **arguments})
        for i in range(MESSAGES):
            channel.basic_publish("", name, str(i).encode(), pika.BasicProperties(delivery_mode=2), mandatory=True)
        connection.close()

    def read(self, pod, name):
        """How many messages a stream has."""
        connection = self.connect(pod)
        channel = connection.channel()
        channel.basic_qos(prefetch_count=10)
        got = 0
        for method, _properties, _body in channel.consume(name, inactivity_timeout=10, arguments={"x-stream-offset": "first"}):
            if method is None:
                break
            got += 1
            channel.basic_ack(method.delivery_tag)
            if got == MESSAGES:
                break
        connection.close()
        return got

    def replicas(self, name):
        """Nodes, as the leader's broker has them on record."""
        text = self.leader.node.eval(f'{{ok, Q}} = rabbit_amqqueue:lookup({{resource,<<"/">>,queue,<<"{name}">>}}), maps:get(nodes, amqqueue:get_type_state(Q)).')
        return sorted(text.strip("[]").replace("'", "").replace("\n", "").replace(" ", "").split(","))

    def work(self, pod):
        return " ".join(pod.status()["broker"].get("work", []))

    def say(self, pod, *words, code=0):
        got, said = self.agents.mainstay(pod, *words)
        self.assertEqual(got, code, said)
        return said

    def test_1_streams_have_their_replicas(self):
        """One that was declared while its member was alone, or lost some; not one that was declared with a single one."""
        self.declare(self.leader, "events", **{"x-queue-type": "stream"})
        self.declare(self.gone, "single", **{"x-queue-type": "stream", "x-initial-cluster-size": 1})
        for p in (self.gone, self.other):
            wait("a replica less", lambda p=p: "ok" in self.leader.node.eval(f'rabbit_stream_queue:delete_replica(<<"/">>, <<"events">>, \'{p.node.name}\').'), 30, 1)
        wait("three replicas", lambda: len(self.replicas("events")) == 3 and not self.agents.health_problem(), 120, 1)
        self.assertEqual(self.replicas("single"), [self.gone.node.name])
        self.assertEqual(self.read(self.leader, "events"), MESSAGES)

    def test_2_restarts_are_approved_beside_a_single_replica(self):
        self.assertEqual(self.agents.restart_all(600), 1, "never two down")
        self.agents.wait_healthy(500)
        self.assertEqual(len(self.agents.logged("token.grant")), 3)
        self.assertIn("stream 'single' in vhost '/'", " ".join(line["msg"] for line in self.agents.logged("token.grant")))

    def test_3_not_with_the_last_copy_of_a_queue(self):
        self.leader = type(self).leader = self.agents.leader()
        self.gone, self.other = type(self).gone, type(self).other = [p for p in self.pods if p is not self.leader]
        self.declare(self.gone, "bills")
        self.assertIn("only " + self.gone.name + " has queue 'bills' in vhost '/'", self.say(self.leader, "forget", self.gone.name, code=3))
        self.say(self.gone, "reinit", self.gone.name)
        wait("it waits", lambda: "queue 'bills'" in self.work(self.leader), 60)
        self.say(self.gone, "unfence", self.gone.name)
        wait("it waits no more", lambda: "queue 'bills'" not in self.work(self.leader), 60)
        self.assertEqual(self.agents.health_problem(), "")

    def test_4_with_consent_and_only_what_cannot_move(self):
        # The leader may have changed since "single" was declared, so that one can be on any member.
        self.declare(self.gone, "moved", **{"x-queue-type": "stream", "x-initial-cluster-size": 1})
        self.assertEqual(self.replicas("moved"), [self.gone.node.name])
        begin = time.monotonic()
        self.say(self.leader, "forget", self.gone.name, "--accept-loss")
        wait("it is stopped", lambda: self.gone.beam() is None, 240)
        self.agents.wait_healthy(500, pods=[self.leader, self.other])
        for name, count in (("single", 1), ("moved", 1), ("events", 2)):
            nodes = self.replicas(name)
            self.assertNotIn(self.gone.node.name, nodes, name)
            # RabbitMQ serves a stream only on the nodes that have a replica of it.
            self.assertEqual([self.read(p, name) for p in (self.leader, self.other) if p.node.name in nodes], [MESSAGES] * count, name)
        print(f"taken out after {time.monotonic() - begin:.1f} s", flush=True)

    def test_5_one_of_two_is_reinitialized(self):
        """Two members need each other for a quorum: the queues go on with one of them first."""
        self.declare(self.leader, "orders", **{"x-queue-type": "quorum"})
        joined, begin = len(self.agents.logged("repair.joined")), time.monotonic()
        self.say(self.other, "reinit", self.other.name)
        wait("it was taken in again", lambda: len(self.agents.logged("repair.joined")) > joined, 400, 0.5)
        self.agents.wait_healthy(500, pods=[self.leader, self.other])
        wait("replicas", lambda: len(self.replicas("orders")) == 2, 60, 1)
        print(f"reinitialized after {time.monotonic() - begin:.1f} s", flush=True)

    def test_6_the_last_one_goes_on_alone(self):
        self.say(self.leader, "forget", self.other.name)
        wait("it is stopped", lambda: self.other.beam() is None, 240)
        self.agents.wait_healthy(500, pods=[self.leader])
        self.declare(self.leader, "orders", **{"x-queue-type": "quorum"})
        connection = self.connect(self.leader)
        self.assertEqual(connection.channel().queue_declare("orders", passive=True).method.message_count, 2 * MESSAGES)
        connection.close()


if __name__ == "__main__":
    os.environ.setdefault("PYTHONDONTWRITEBYTECODE", "1")
    unittest.main(verbosity=2, failfast=True)
