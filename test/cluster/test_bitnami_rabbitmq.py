#!/usr/bin/env python3
"""As test_bitnami_pods.py, for RabbitMQ: one broker (Broker), and three (Brokers)."""
import base64
import contextlib
import itertools
import json
import threading
import urllib.request

import pika

import test_bitnami_pods as pods

QUEUES = ("classic", "quorum", "stream")  # named after their types
MESSAGES = 50  # of a step, in each queue


class Shop(pods.Release):
    """The virtual host and the user `shop` are made by hand, so no value tells of them."""
    server, set, rollout = "rabbitmq", "blog-rabbitmq", 600

    def setUp(self):
        super().setUp()
        self.bed.enforce_policies()
        self.address = None

    def install_former(self):
        super().install_former()
        self.make_shop()

    def make_shop(self):
        self.address = self.bed.get("service", self.set, self.namespace)["spec"]["clusterIP"]
        self.manage("vhosts/shop", {})
        self.manage("users/shop", {"password": "by-hand", "tags": ""})
        self.manage("permissions/shop/shop", {"configure": ".*", "write": ".*", "read": ".*"})

    def manage(self, path, body=None):
        """As the user of the chart's Secret."""
        login = base64.b64encode(f"admin:{self.passwords()['rabbitmq-password']}".encode()).decode()
        request = urllib.request.Request(f"http://{self.address}:15672/api/{path}", None if body is None else json.dumps(body).encode(),
                                         {"Authorization": f"Basic {login}", "Content-Type": "application/json"}, method="GET" if body is None else "PUT")

        def ask():
            with self.bed.inside("n1"), urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=20) as answer:
                return [json.loads(answer.read() or "null")]
        return self.bed.wait(path, ask, 120, 1)[0]

    def interrupt(self, member):
        """Kills the pod that has replaced Bitnami's, while its broker boots."""
        name = f"{self.set}-{member}"

        def boots():
            return "mainstay.io/cluster" in self.bed.pod(name, self.namespace)["metadata"]["labels"] and "RabbitMQ" in self.kubectl("logs", name, "--all-containers")
        self.bed.wait("the new broker to boot", boots, self.rollout, 0.2)
        self.kubectl("delete", "pod", name, "--grace-period=1", timeout=120)

    def nodes(self):
        return sorted(node["name"] for node in self.manage("nodes") if node["running"])

    @contextlib.contextmanager
    def channel(self):
        parameters = pika.ConnectionParameters(self.address, virtual_host="shop", credentials=pika.PlainCredentials("shop", "by-hand"), heartbeat=10, blocked_connection_timeout=10)
        with self.bed.inside("n1"), pika.BlockingConnection(parameters) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            channel.basic_qos(prefetch_count=65535)
            yield channel

    def publish(self, queue, bodies):
        with self.channel() as channel:
            channel.queue_declare(queue, durable=True, arguments={"x-queue-type": queue if queue in QUEUES else "quorum"})
            for body in bodies:
                channel.basic_publish("", queue, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
        return True

    def holds(self, queue, bodies):
        """Nothing is acknowledged, so the messages stay."""
        def found():
            missing = set(bodies)
            with self.channel() as channel:
                for method, _, body in channel.consume(queue, inactivity_timeout=10, arguments={"x-stream-offset": "first"} if queue == "stream" else None):
                    self.assertTrue(method, f"{queue} lacks {len(missing)} messages, such as {min(missing)}")
                    missing.discard(body.decode())
                    if not missing:
                        break
            return not missing
        self.bed.wait(f"the messages of {queue}", found, 120, 1)

    def write(self, step):
        """Adds the messages of this step, and checks that those of all earlier ones are there."""
        for queue in QUEUES:
            self.bed.wait(f"publishing to {queue}", lambda queue=queue: self.publish(queue, [f"{step}-{n}" for n in range(MESSAGES)]), 120, 1)
            self.holds(queue, [f"{earlier}-{n}" for earlier in range(1, step + 1) for n in range(MESSAGES)])


class Broker(Shop):
    image = "docker.io/library/rabbitmq:4.2-management"
    values = {"auth": {"username": "admin"}, "resourcesPreset": "none"}

    def test_there_and_back_and_on_to_three(self):
        self.install_former()
        self.write(1)
        passwords, (node,) = self.passwords(), self.nodes()
        small = ("resources.limits.memory=384Mi",)  # as in Bitnami's default preset
        self.upgrade(*small)
        self.green()
        self.write(2)
        self.helm("rollback", "blog", "1")
        self.rolled()
        self.write(3)
        self.upgrade(*small)
        self.green()
        notes = self.upgrade(*small, "instances=3")
        self.green()
        self.write(4)
        self.assertEqual((self.nodes(), self.passwords()), ([node.replace("-0.", f"-{n}.") for n in range(3)], passwords))
        self.assertEqual(len(self.manage("queues/shop/quorum")["members"]), 3)
        self.run_the_notes(notes)

    def refusal(self, *settings):
        """The log of the hook that has refused an upgrade."""
        before = self.bed.get("statefulset", self.set, self.namespace)["metadata"]["generation"]
        self.assertRaisesRegex(pods.shell.Failed, "-plugins-", self.upgrade, *settings)
        self.assertEqual(self.bed.get("statefulset", self.set, self.namespace)["metadata"]["generation"], before)
        log = self.kubectl("logs", "-l", "app.kubernetes.io/component=secrets")
        self.kubectl("delete", "jobs", "--all", "--cascade=foreground", timeout=120)
        return log

    def test_moves_by_the_commands_of_a_refusal(self):
        self.install_former()
        self.write(1)
        odd = 'orders "2" \\eu $HOME'
        self.publish(odd, ["1"])
        self.follow_refusal("clustering.addressType=ip", "default node names can be adopted")
        self.bed.wait("empty old queues", lambda: [self.manage(f"queues/shop/{queue}").get("messages") for queue in ("classic", "quorum")] == [0, 0], 120, 1)
        self.address = self.bed.get("service", "blog-rabbitmq-new", self.namespace)["spec"]["clusterIP"]
        self.assertIn("stream", [queue["name"] for queue in self.manage("queues/shop")])
        for queue in ("classic", "quorum"):
            self.holds(queue, [f"1-{n}" for n in range(MESSAGES)])
        self.holds(odd, ["1"])

    def test_refused_for_a_plugin_and_then_interrupted(self):
        self.install_former()
        self.write(1)
        self.kubectl("exec", f"{self.set}-0", "--", "rabbitmq-plugins", "enable", "rabbitmq_consistent_hash_exchange", timeout=120)
        self.manage("exchanges/shop/spread", {"type": "x-consistent-hash", "durable": True})
        listed = "rabbitmq.additionalPlugins={rabbitmq_management,rabbitmq_consistent_hash_exchange}"
        self.assertIn(f"would switch off: rabbitmq_consistent_hash_exchange. Set rabbitmq.{listed}", self.refusal())
        self.assertIn("lacks the plugins rabbitmq_delayed_message_exchange.", self.refusal(listed.replace("}", ",rabbitmq_delayed_message_exchange}")))
        self.kubectl("create", "secret", "generic", "other", "--from-literal=rabbitmq-erlang-cookie=wrong", "--from-literal=rabbitmq-password=echoed\n")
        self.assertIn("Check that the Secret has its Erlang cookie", self.refusal(listed, "auth.existingErlangSecret=other"))
        self.manage("users/echo", {"password": "echoed\n", "tags": ""})
        self.assertIn("The password of echo has a line break", self.refusal(listed, "auth.existingPasswordSecret=other", "auth.username=echo"))
        self.upgrade(listed)
        self.interrupt(0)
        self.green()
        self.write(2)
        self.manage("exchanges/shop/another", {"type": "x-consistent-hash", "durable": True})

    def test_argo_cd_there_and_back(self):
        self.values = {**self.values, "auth": {"username": "admin", "password": "in the values"}, "image": {"tag": "4.2-management"}}
        former = pods.parents.before(self.scratch, self.server, self.values)
        self.sync(former)
        self.rolled()
        self.make_shop()
        self.write(1)
        passwords, chart = self.passwords(), pods.parents.after(self.scratch, self.server, self.values)
        for _ in range(2):  # the second time, the hook finds that the release is adopted
            self.sync(chart, *self.flags())
            self.green()
        self.write(2)
        self.assertEqual(self.passwords(), passwords)
        self.sync(former)
        self.rolled()
        self.write(3)


class Brokers(Shop):
    image = Broker.image  # Debian's 3.10.8 can hang in any rolling update: RabbitMQ's issue 6034
    values = {"auth": {"username": "admin"}, "resourcesPreset": "none", "replicaCount": 3, "standIn": {"image": image}}

    @contextlib.contextmanager
    def publishing(self):
        """Yields the messages that were confirmed so far."""
        confirmed, ended = [], threading.Event()

        def publish():
            for n in itertools.takewhile(lambda _: not ended.wait(0.5), itertools.count()):
                with contextlib.suppress(Exception):  # whatever pika makes of a broker that stops
                    self.publish("orders", [str(n)])
                    confirmed.append(str(n))
        thread = threading.Thread(target=publish, daemon=True)
        thread.start()
        try:
            yield confirmed
        finally:
            ended.set()
            thread.join(60)

    def serves_while_mixed(self, confirmed, ours):
        """While that many pods are Mainstay's and ready, the Service leads to old and new ones, and the queue takes messages."""
        def mixed():
            slices = self.bed.get("endpointslices", namespace=self.namespace, selector=f"kubernetes.io/service-name={self.set}")
            served = [e for s in slices if "amqp" in json.dumps(s["ports"]) for e in s["endpoints"] or [] if e["conditions"]["ready"]]
            new = self.bed.get("pods", namespace=self.namespace, selector="mainstay.io/cluster,statefulset.kubernetes.io/pod-name")
            return sum(map(pods.bed.pod_ready, new)) == ours < len(served)
        self.bed.wait(f"{ours} new pods beside old ones", mixed, self.rollout, 0.5)
        before = len(confirmed)
        self.bed.wait("a confirm", lambda: len(confirmed) > before, 120)

    def test_one_at_a_time_and_back(self):
        self.install_former()
        self.write(1)
        passwords, nodes = self.passwords(), self.nodes()
        self.assertEqual(len(nodes), 3)
        with self.publishing() as confirmed:
            self.upgrade("mainstay.shim.termWait=5")  # for the way back, on which nobody grants the restart token
            self.interrupt(2)
            self.serves_while_mixed(confirmed, 1)
            self.green()
            self.write(2)
            self.assertEqual(self.nodes(), nodes)
            self.kubectl("delete", "statefulset", self.set, "--cascade=orphan")
            self.helm("rollback", "blog", "1")
            self.rolled()
        self.assertEqual(self.bed.get("pods", namespace=self.namespace, selector="mainstay.io/cluster"), [])
        self.write(3)
        self.holds("orders", confirmed)
        self.assertEqual((self.nodes(), self.passwords()), (nodes, passwords))


if __name__ == "__main__":
    pods.main("Broker", "Brokers")
