#!/usr/bin/env python3
"""A node that is dead or cut off holds up nobody, by its non-durable queues or its connections: docs/RABBITMQ.md, Network partitions."""
import concurrent.futures
import contextlib
import os
import signal
import threading
import time
import unittest

import pika

import procs
from harness import BOUND
from harness.rabbitmq import BOOT_BOUND
from networks import inside
from rabbit_net import NetAgents
from rabbit_servers import has_khepri, wait

NOTICED = 30  # seconds of a cut: longer than Erlang and the agents need to act on it


@unittest.skipUnless(has_khepri() and os.geteuid() == 0, "it needs root, and a RabbitMQ that keeps its metadata in Khepri")
class TransientQueues(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        cls.addClassCleanup(scratch.close)
        cls.agents = NetAgents(scratch)
        cls.addClassCleanup(cls.agents.close)
        cls.agents.start()
        cls.agents.wait_healthy()
        cls.a, cls.b, cls.c = cls.agents.pods

    def setUp(self):
        self.name = self.id().rpartition(".")[2]
        self.addCleanup(self.agents.wait_healthy)
        self.addCleanup(self.agents.mend)

    def channel(self, pod):
        def close():
            with contextlib.suppress(pika.exceptions.AMQPError):  # it may have gone with its node
                connection.close()
        with inside(pod.holder):
            connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", pod.node.port, heartbeat=0))
        self.addCleanup(close)
        channel = connection.channel()
        channel.confirm_delivery()
        return channel

    def subscribe(self, pod, queue, **kind):
        channel = self.channel(pod)
        channel.exchange_declare(self.name, "fanout", durable=True)
        channel.queue_declare(queue, arguments={"x-queue-leader-locator": "client-local"}, **kind)
        channel.queue_bind(queue, self.name)
        return channel

    def confirmed(self, channel):
        try:
            channel.basic_publish(self.name, "", b"event", pika.BasicProperties(delivery_mode=2))
        except pika.exceptions.NackError:
            return False
        return True

    def cut_off(self, pod):
        for other in self.agents.pods:
            if other is not pod:
                self.agents.drop(pod, other)
                self.agents.drop(other, pod)

    def await_deletion(self, count):
        def deleted():
            return self.b.broker_ctl("eval", "length([Q || Q <- rabbit_db_queue:get_all(), {_, _, _, <<\"own-\", _/binary>>} <- [amqqueue:get_name(Q)]]).")
        wait("the majority deletes its queues", lambda: int(deleted()) == count, BOUND, 1)

    def test_a_dead_node_loses_only_its_non_durable_queues(self):
        self.subscribe(self.c, "own-dead", exclusive=True)
        survivor, keeper = self.subscribe(self.b, "own-alive", exclusive=True), self.channel(self.c)
        keeper.queue_declare("kept", durable=True, arguments={"x-queue-leader-locator": "client-local"})
        keeper.basic_publish("", "kept", b"order", pika.BasicProperties(delivery_mode=2))
        pids = [self.c.agent.pid, *procs.tree(self.c.shim.pid)]
        self.agents.switch.cut(self.c.name)
        procs.send(pids, signal.SIGKILL)
        try:
            self.await_deletion(1)
            self.assertTrue(self.confirmed(self.subscribe(self.a, "own-dead", exclusive=True)))
            self.assertEqual(survivor.basic_get("own-alive")[2], b"event")
        finally:
            self.agents.switch.mend(self.c.name)
            self.c.start()
        self.agents.wait_healthy()
        self.assertEqual(self.channel(self.c).basic_get("kept", auto_ack=True)[2], b"order")

    def test_the_consumers_on_a_node_that_was_cut_off_are_disconnected(self):
        stranded, bystander = self.subscribe(self.c, "own-cut", exclusive=True), self.channel(self.c)
        stranded.basic_consume("own-cut", lambda *_: None)
        stranded.queue_declare("own-again", exclusive=True)
        self.cut_off(self.c)
        self.await_deletion(0)
        successor = self.subscribe(self.a, "own-cut", exclusive=True)
        self.agents.mend()
        with self.assertRaisesRegex(pika.exceptions.ConnectionClosedByBroker, "deleted while the node was cut off"):
            stranded.connection.sleep(2 * BOUND)
        self.agents.wait_healthy()
        self.assertTrue(self.confirmed(bystander))
        self.assertEqual(successor.basic_get("own-cut")[2], b"event", "the new queue of that name stays")
        self.assertTrue(self.confirmed(self.subscribe(self.c, "own-again", exclusive=True)))
        self.assertNotIn("Restarting crashed queue", self.c.tail(1 << 20))

    def test_the_clients_that_a_node_cannot_serve_while_it_is_cut_off_are_disconnected(self):
        publisher, local = self.channel(self.c), self.subscribe(self.c, "local", durable=True)
        consumers = {kind: self.channel(self.c) for kind in ("quorum", "stream")}
        for kind, consumer in consumers.items():
            consumer.queue_declare(kind, durable=True, arguments={"x-queue-type": kind})
            consumer.basic_qos(prefetch_count=1)
            consumer.basic_consume(kind, lambda *_: None)
        elsewhere, bystander = self.channel(self.a), self.channel(self.c)
        for channel in (publisher, publisher.connection.channel(), elsewhere):
            channel.basic_publish("", "quorum", b"before")
        bystander.queue_declare("single", durable=True, arguments={
            "x-queue-type": "quorum", "x-quorum-initial-group-size": 1, "x-queue-leader-locator": "client-local"})
        self.addCleanup(bystander.queue_delete, "single")  # or its node could not stop
        self.addCleanup(self.agents.wait_healthy)
        self.addCleanup(self.agents.mend)
        bystander.basic_consume("single", lambda *_: None)
        self.assertTrue(self.confirmed(local))
        self.cut_off(self.c)
        closed = pika.exceptions.ConnectionClosedByBroker, "cut off from the majority"
        for client in (publisher, *consumers.values()):
            with self.assertRaisesRegex(*closed):
                client.connection.sleep(2 * BOUND)
        timeout = threading.Timer(BOUND, self.agents.mend)  # pika's wait for a confirm has none
        self.addCleanup(timeout.cancel)
        timeout.start()
        with contextlib.suppress(closed[0]):  # before 4.3 RabbitMQ withholds this confirm, although the queue is on that node
            self.assertTrue(self.confirmed(local))
        self.assertTrue(timeout.is_alive(), "neither confirmed nor disconnected during the partition")
        self.assertEqual(bystander.basic_get("local")[2], b"event", "whom the node can serve stays")
        elsewhere.basic_publish("", "quorum", b"after")

    def test_a_confirm_that_was_withheld_in_a_short_partition_is_sent_when_that_ends(self):
        publisher = self.subscribe(self.c, "blip", durable=True)
        blip = self.enterContext(concurrent.futures.ThreadPoolExecutor(1)).submit(self.c.broker_ctl, "eval", """
            Cookie = erlang:get_cookie(), Others = nodes(),
            [erlang:set_cookie(N, wrong) || N <- Others], [erlang:disconnect_node(N) || N <- Others], timer:sleep(2500),
            [erlang:set_cookie(N, Cookie) || N <- Others], [net_kernel:connect_node(N) || N <- Others].""")
        timeout = threading.Timer(BOUND, self.c.broker_ctl, ("close_all_connections", "the confirm never came"))  # pika's wait has none
        self.addCleanup(timeout.cancel)
        timeout.start()
        while not blip.done():
            self.assertTrue(self.confirmed(publisher))
            time.sleep(0.1)
        blip.result()

    def test_a_consumer_is_told_if_the_returning_node_deletes_its_new_queue(self):
        self.subscribe(self.c, "own-shared", auto_delete=True)
        self.channel(self.a).basic_consume("own-shared", lambda *_: None)
        self.cut_off(self.c)
        self.await_deletion(0)
        successor = self.subscribe(self.b, "own-shared", auto_delete=True)
        successor.basic_consume("own-shared", lambda *_: None)
        self.agents.mend()
        with self.assertRaises(pika.exceptions.ConnectionClosedByBroker):
            successor.connection.sleep(2 * BOUND)
        self.agents.wait_healthy()
        again = self.subscribe(self.b, "own-shared", auto_delete=True)
        self.assertTrue(self.confirmed(again))
        self.assertEqual(again.queue_delete("own-shared").method.message_count, 1)

    def test_a_node_that_has_stopped_cleanly_blocks_no_name(self):
        self.subscribe(self.a, "own-stopped").connection.close()
        for process in (self.a.shim, self.a.agent):
            process.terminate(BOOT_BOUND)
        try:
            self.await_deletion(0)
            self.assertEqual(self.subscribe(self.b, "own-stopped").queue_delete("own-stopped").method.message_count, 0)
        finally:
            self.a.start()

    def test_a_node_that_one_member_still_reaches_keeps_its_queues(self):
        subscribers = {queue: self.subscribe(pod, queue, exclusive=True) for queue, pod in (("own-a", self.a), ("own-c", self.c))}
        self.agents.drop(self.a, self.c)
        self.agents.drop(self.c, self.a)
        time.sleep(NOTICED)
        self.assertTrue(self.confirmed(self.channel(self.b)))
        for queue, channel in subscribers.items():
            self.assertEqual(channel.basic_get(queue)[2], b"event")


if __name__ == "__main__":
    procs.unwind_on_signals()
    unittest.main(verbosity=2)
