#!/usr/bin/env python3
"""While an application is down, `status` names the culprit, and its remedy helps: docs/RABBITMQ.md, The application fails.

Each incident has a queue and an exchange of its own, so that several run side by side, and none may be blamed for another.
"""
import concurrent.futures
import contextlib
import re
import shlex
import threading
import time
import unittest

import pika
from harness.rabbitmq import BOUND, Beside, Scratch, Servers, main, say, wait  # first, since it puts the next ones on the path

from incidents.on_call import commands_in
from rabbit_servers import LOOPBACK

USUAL_WORK = 30  # the agent takes a sample every 5 s, and gets it with the next
NOTICED_WITHIN = 120  # twice what the manual promises


def acknowledge(channel, tag, _):
    channel.basic_ack(tag)


class Shop(contextlib.ExitStack):
    """A publisher of five messages a second, and a consumer that calls `handle`. Both connect again after an error."""

    def __init__(self, case, name):
        super().__init__()
        self.case, self.name, self.key, self.handle, self.handled_at = case, name, "order", acknowledge, 0.0
        self.arguments, self.password, self.consumes, self.reconnects, self.ended = {}, "guest", True, True, threading.Event()

    def connect(self, password="guest", heartbeat=0, **options):
        return pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, self.case.b.node.port, "/", pika.PlainCredentials("guest", password), heartbeat=heartbeat,
                                                                 **options))

    def administer(self, method, *words):
        with self.connect() as connection:
            getattr(connection.channel(), method)(*words)

    def publish(self):
        with self.connect(self.password) as connection:
            channel, password = connection.channel(), self.password
            while not self.ended.wait(0.2) and password == self.password:
                channel.basic_publish(self.name, self.key, b"secret")

    def consume(self):
        def deliver(channel, method, _, body):
            self.handle(channel, method.delivery_tag, body)
            self.handled_at = time.monotonic()
        if not self.consumes:
            return
        with contextlib.suppress(pika.exceptions.ChannelClosedByBroker), self.connect() as connection:
            channel = connection.channel()
            channel.queue_declare(self.name, durable=True, arguments=self.arguments)
            channel.basic_qos(prefetch_count=1)
            channel.basic_consume(self.name, deliver)
            while self.consumes and channel.is_open and not self.ended.is_set():
                connection.process_data_events(0.2)
        self.consumes = self.consumes and self.reconnects

    def repeat(self, client):
        while not self.ended.wait(0.5):
            with contextlib.suppress(pika.exceptions.AMQPError):
                client()

    def open(self, **arguments):
        self.arguments = {"x-" + name.replace("_", "-"): value for name, value in arguments.items()}
        with self.connect() as connection:
            channel = connection.channel()
            channel.exchange_declare(self.name, durable=True)
            channel.queue_declare(self.name, durable=True, arguments=self.arguments)
            channel.queue_bind(self.name, self.name, self.key)
        self.callback(self.administer, "queue_delete", self.name)
        for client in (self.publish, self.consume):
            thread = threading.Thread(target=self.repeat, args=(client,), daemon=True)
            thread.start()
            self.callback(thread.join, 10)
        self.callback(self.ended.set)
        self.stays_quiet(USUAL_WORK)

    def problems(self):
        return [(kind, text) for kind, text in self.case.problems() if f"'{self.name}'" in text]

    def reported(self, kind, pattern):
        return self.case.reported(kind, rf"'{self.name}' in vhost '/'.*{pattern}")

    def stays_quiet(self, seconds):
        for _ in range(seconds):
            time.sleep(1)
            self.case.assertEqual(self.problems(), [])

    def recovers(self):
        wait(f"{self.name} is served, without a warning", lambda: self.handled_at > time.monotonic() - 2 and not self.problems(), BOUND, 0.5, describe=lambda: str(self.problems()))


def consumers_gone(shop):
    shop.open()
    shop.consumes = False
    shop.reported("consumers-fail", "has lost all its consumers.* Start or restart them")
    shop.consumes = True


def stuck_consumer(shop):
    shop.open(queue_type="quorum")
    shop.handle = lambda *_: None
    text = shop.reported("consumers-fail", "acknowledge nothing.* hold 1 unacknowledged; one of them is the user guest at 127.0.0.1:")
    shop.handle = acknowledge
    shop.case.b.node.ctl(*shlex.split(commands_in(text)[0])[1:])


def slow_consumer(shop):
    shop.open()
    shop.handle = lambda *delivery: (time.sleep(2), acknowledge(*delivery))
    shop.reported("consumers-fail", r"have slowed down to \d+ %")
    shop.handle = acknowledge


def poison_message(shop):
    def requeue(channel, tag, body, again=True):
        time.sleep(0.05)
        return channel.basic_nack(tag, requeue=again) if body == b"poison" else channel.basic_ack(tag)
    shop.handle = requeue
    shop.open()
    shop.administer("basic_publish", "", shop.name, b"poison")
    shop.reported("consumers-fail", "the same messages again.* without requeueing")
    shop.handle = lambda *delivery: requeue(*delivery, again=False)


def all_rejected(shop):
    shop.open()
    shop.handle = lambda channel, tag, _: channel.basic_reject(tag, requeue=False)
    shop.reported("consumers-fail", "reject its messages")
    shop.handle = acknowledge


def full_queue(shop):
    shop.open(max_length=20, overflow="reject-publish")
    shop.handle = lambda *delivery: (time.sleep(0.7), acknowledge(*delivery))
    shop.reported("consumers-fail", "is at its max-length")
    shop.handle = acknowledge


def lost_binding(shop):
    shop.open()
    shop.administer("queue_unbind", shop.name, shop.name, shop.key)
    shop.reported("unroutable", "no longer reach a queue")
    shop.administer("queue_bind", shop.name, shop.name, shop.key)


def leaked_channels(shop):
    shop.open()
    leaky = shop.connect(channel_max=50)
    for _ in range(50):
        leaky.channel()
    text = shop.case.reported("channel-leak", "the user guest at .* has 50 channels open")
    shop.case.b.node.ctl(*shlex.split(commands_in(text)[0])[1:])
    with contextlib.suppress(pika.exceptions.AMQPError):
        leaky.close()


def nightly_consumer(shop):
    """Its queue waits for longer than it is served."""
    shop.consumes = False
    shop.open()
    shop.consumes = True
    shop.stays_quiet(15)
    shop.consumes = False
    shop.stays_quiet(45)
    shop.consumes = True


def batch_job(shop):
    """Far more messages than its consumer finishes soon."""
    shop.handle = lambda *delivery: (time.sleep(0.1), acknowledge(*delivery))
    shop.open()
    with shop.connect() as connection:
        channel = connection.channel()
        for _ in range(3000):
            channel.basic_publish("", shop.name, b"row")
    shop.stays_quiet(50)


class Incidents(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        scratch = Scratch(prefix="mainstay-rabbit-")
        cls.addClassCleanup(scratch.close)
        servers = Servers(scratch, 0, start=False)
        cls.addClassCleanup(servers.epmd.kill)
        cls.b = Beside(servers)
        cls.addClassCleanup(cls.b.close)
        cls.b.add_user_at_boot()
        cls.b.start()
        cls.b.wait_state("running")

    def problems(self):
        return [(p["id"], p["text"]) for p in self.b.status().get("problems", []) if p["severity"] != "risk"]

    def reported(self, kind, pattern):
        def found():
            return next((text for k, text in self.problems() if k == f"rabbitmq.{kind}" and re.search(pattern, text)), None)
        text = wait(f"{kind} with {pattern}", found, NOTICED_WITHIN, 1, describe=lambda: str(self.problems()))
        say(text)
        self.assertNotIn("secret", text)
        return text

    def tearDown(self):
        wait("no warning is left", lambda: not self.problems(), BOUND, 0.5, describe=lambda: str(self.problems()))

    def test_consumers_and_routes(self):
        def one(incident):
            with Shop(self, incident.__name__) as shop:
                incident(shop)
                shop.recovers()
        incidents = (consumers_gone, stuck_consumer, slow_consumer, poison_message, all_rejected, full_queue, lost_binding, leaked_channels, nightly_consumer, batch_job)
        with concurrent.futures.ThreadPoolExecutor(len(incidents)) as threads:
            for incident, outcome in [(incident, threads.submit(one, incident)) for incident in incidents]:
                with self.subTest(incident.__name__):
                    outcome.result()

    def test_errors_that_stop_the_work(self):
        with Shop(self, "orders") as shop:
            shop.open()
            shop.password = "former-secret"
            self.reported("work-fails", "most of what clients try fails.* a wrong user or password")
            shop.password = "guest"
            shop.recovers()

    def test_consumers_that_the_broker_has_closed(self):
        self.addCleanup(self.b.node.eval, "application:set_env(rabbit, consumer_timeout, 1800000).")
        self.b.node.eval("application:set_env(rabbit, consumer_timeout, 10000), application:set_env(rabbit, channel_tick_interval, 1000).")
        with Shop(self, "reports") as shop:
            shop.open()
            silent = shop.connect(heartbeat=1)
            shop.handle, shop.reconnects = lambda *_: None, False
            shop.reported("consumers-fail", "has lost all its consumers")
            self.reported("work-fails", "not acknowledged within consumer_timeout.* restart that consumer")
            self.reported("work-fails", "missed heartbeats")
            with contextlib.suppress(pika.exceptions.AMQPError):
                silent.close()
            shop.handle, shop.consumes = acknowledge, True
            shop.recovers()

    def test_an_alarm_names_the_largest_queue(self):
        shop = Shop(self, "forgotten")
        with shop.connect() as connection:
            channel = connection.channel()
            channel.queue_declare(shop.name, durable=True)
            channel.confirm_delivery()
            for _ in range(60):
                channel.basic_publish("", shop.name, b"x" * 1000000)
            self.b.node.eval("rabbit_alarm:set_alarm({{resource_limit, disk, node()}, []}).")
            self.addCleanup(shop.administer, "queue_delete", shop.name)
            try:
                self.reported("resource-use", "60 MB for the 60 messages of the queue 'forgotten' in vhost '/', which has 0 consumers.* purge it")
            finally:
                self.b.node.eval("rabbit_alarm:clear_alarm({resource_limit, disk, node()}).")

    def test_an_alarm_names_the_consumer_that_holds_the_messages(self):
        shop = Shop(self, "held")
        connection = shop.connect()
        channel = connection.channel()
        channel.queue_declare(shop.name, exclusive=True)
        channel.basic_consume(shop.name, lambda *_: None)
        channel.confirm_delivery()
        for _ in range(60):
            channel.basic_publish("", shop.name, b"x" * 1000000)
        connection.sleep(2)
        self.b.node.eval("rabbit_alarm:set_alarm({{resource_limit, memory, node()}, []}).")
        try:
            text = self.reported("resource-use", "60 unacknowledged.* Most are with the user guest")
            self.assertNotIn("purge", text)
            self.b.node.ctl(*shlex.split(commands_in(text)[0])[1:])
            self.reported("resource-use", "alarm(?!.*'held')")
        finally:
            self.b.node.eval("rabbit_alarm:clear_alarm({resource_limit, memory, node()}).")


if __name__ == "__main__":
    main()
