#!/usr/bin/env python3
"""Declarations, rotation of credentials, backups and feature flags, by the agent beside a real RabbitMQ node: what is otherwise is reported and, on
request, repaired; what cannot be changed in place or was not declared is left; credentials change while a publisher and a consumer go on; a backup makes
another cluster with an id of its own."""
import glob
import json
import os
import subprocess
import threading
import time
import unittest

import pika

import procs
import yaml
from rabbit_beside import AGENT, Beside
from rabbit_servers import LOOPBACK, Servers, wait

TOPOLOGY = """
vhosts: [{name: shop, description: orders and such, defaultQueueType: quorum, limits: {connections: 50}}]
users:
  - {name: shop, rotation: [shop-a, shop-b], usernameFile: %(home)s/login-name, passwordFile: %(home)s/login-password, tags: [monitoring]}
  - {name: reader, passwordFile: %(home)s/login-password}
permissions:
  - {user: shop, vhost: shop, permissions: {configure: "", write: ".*", read: ".*"}}
  - {user: reader, vhost: shop, permissions: {read: "^orders$"}}
topicPermissions: [{user: shop, vhost: shop, exchange: events, permissions: {write: "^shop", read: ".*"}}]
policies: [{name: limit, vhost: shop, pattern: "^tmp", applyTo: queues, definition: {max-length: 1000}}]
operatorPolicies: [{name: bound, vhost: shop, pattern: "^tmp", definition: {message-ttl: 60000}}]
exchanges: [{name: events, vhost: shop, type: topic}]
queues:
  - {name: orders, vhost: shop}
  - {name: small, vhost: shop, type: classic, arguments: {x-max-length: 5}}
  - {name: old, absent: true}
bindings: [{source: events, vhost: shop, destination: orders, routingKey: "shop.#"}]
"""
FLAGS = "quorum_queue,implicit_default_bindings,virtual_host_metadata,maintenance_mode_status,user_limits,classic_mirrored_queue_version"

# What the broker keeps of a short connection if it handles the end before the opening: a record whose process has ended.
STALE_CONNECTION = """[Open | _] = rabbit_connection_tracking:list_of_user(<<"shop-a">>),
rabbit_connection_tracking:register_tracked(setelement(6, setelement(2, Open, {node(), <<"short">>}), spawn(erlang, node, [])))."""


def connect(beside, user, password, vhost="shop"):
    return pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, beside.node.port, vhost, pika.PlainCredentials(user, password),
                                                             socket_timeout=5, connection_attempts=1))


# As another cluster exported them, with something that no version takes in the middle.
FOREIGN = {
    "rabbitmq_version": "3.12.12",
    "users": [{"name": "mainstay", "password_hash": "AAAA", "tags": ["administrator"]}],
    "vhosts": [{"name": "theirs", "limits": [], "metadata": {"default_queue_type": "undefined", "description": "", "tags": []}}],
    "global_parameters": [{"name": "cluster_name", "value": "theirs"}, {"name": "internal_cluster_id", "value": "rabbitmq-cluster-id-theirs"}],
    "policies": [{"vhost": "theirs", "name": "odd", "pattern": ".", "apply-to": "queues", "priority": 0, "definition": {"nonsense": 1}}],
    "queues": [{"vhost": "theirs", "name": "old-orders", "durable": True, "auto_delete": False, "type": "quorum", "arguments": {"x-queue-type": "quorum"}}],
}


class Client:
    """Publishes with confirms and consumes on one connection each, never opened again: an error is an error."""

    def __init__(self, beside, user, password):
        self.connections = [connect(beside, user, password) for _ in range(2)]
        self.confirmed, self.seen, self.errors, self.stop, self.empties = 0, 0, [], threading.Event(), False
        self.threads = [threading.Thread(target=self.guard, args=(f,), daemon=True) for f in (self.publish, self.consume)]
        for t in self.threads:
            t.start()

    def guard(self, run):
        try:
            run()
        except Exception as e:  # pylint: disable=broad-except  # whatever pika throws is what the test looks for
            self.errors.append(repr(e))

    def publish(self):
        channel = self.connections[0].channel()
        channel.confirm_delivery()
        while not self.stop.is_set():
            channel.basic_publish("events", "shop.order", b"x", pika.BasicProperties(delivery_mode=2), mandatory=True)
            self.confirmed += 1
            time.sleep(0.01)

    def consume(self):
        channel = self.connections[1].channel()

        def got(c, method, _properties, _body):
            c.basic_ack(method.delivery_tag)
            self.seen += 1
        channel.basic_consume("orders", got)
        quiet = 0  # rounds without a message
        while not self.stop.is_set() or (self.empties and quiet < 10):
            before = self.seen
            self.connections[1].process_data_events(0.1)
            quiet = quiet + 1 if self.seen == before else 0

    def close(self, empties=False):
        """`empties`: takes what others left first; nobody publishes any more."""
        self.empties = empties
        self.stop.set()
        for t in self.threads:
            t.join(20)
        for c in self.connections:
            if c.is_open:
                c.close()


class Definitions(unittest.TestCase):
    longMessage = True

    @classmethod
    def setUpClass(cls):
        cls.scratch = procs.Scratch(prefix="mainstay-rabbit-")
        cls.addClassCleanup(cls.scratch.close)
        cls.servers = Servers(cls.scratch, 0, start=False)
        cls.addClassCleanup(cls.servers.epmd.kill)
        cls.beside = b = Beside(cls.servers)
        cls.addClassCleanup(b.close)
        cls.backups = os.path.join(b.volume, "backups")
        b.overrides.update({"rabbitmq/topology_file": b.write("topology.yaml", TOPOLOGY % {"home": b.home}, 0o600), "rabbitmq/topology_interval": "5s",
                            "rabbitmq/definitions_file": b.write("foreign.json", json.dumps(FOREIGN), 0o600),
                            "rabbitmq/rotation_grace": "1s", "rabbitmq/backup_dir": cls.backups, "rabbitmq/backup_interval": "10s", "rabbitmq/backup_keep": 2})
        cls.secret("shop-a", "first secret")
        b.start()
        b.wait_state("running")
        b.add_user()
        wait("ready", lambda: b.get("/readyz")[0] == 200, 30)  # the probe's next try, and nothing is done before

    @classmethod
    def secret(cls, name, password):
        cls.beside.write("login-password", password + "\n", 0o600)
        cls.beside.write("login-name", name, 0o600)

    def broker(self, *words, beside=None, check=None):
        """(exit code, answer) of `mainstay broker ...`"""
        done = subprocess.run([AGENT, "broker", *words, "--yes", "-o", "json", "--address", f"{LOOPBACK}:{(beside or self.beside).grpc_port}"],
                              capture_output=True, text=True, timeout=90, check=False)
        if check is not None:
            self.assertEqual(done.returncode, check, done.stdout + done.stderr + (beside or self.beside).tail())
        return done.returncode, [json.loads(line) for line in done.stdout.splitlines()] or done.stderr

    def definitions(self, beside):
        found = json.loads(beside.node.ctl("export_definitions", "-"))
        for queue in found["queues"]:  # 4.x names the type there, too, of a queue that was restored
            queue["arguments"].pop("x-queue-type", None)
        return found

    def test_00_definitions_of_another_cluster(self):
        b, wrong = self.beside, "policies[0] (policy odd in vhost theirs): "
        there = self.definitions(b)
        self.assertIn("old-orders", [q["name"] for q in there["queues"]], "what comes after it is loaded")
        self.assertEqual(b.node.eval("rabbit_nodes:cluster_name()."), '<<"shop">>')
        self.assertNotIn("theirs", b.node.eval("rabbit_nodes:persistent_cluster_id()."))
        self.assertNotIn("administrator", json.dumps([u for u in there["users"] if u["name"] == "mainstay"]))

        def reported():
            return [w for w in b.status().get("warnings", []) if wrong in w]
        wait("status names it", reported, 15)
        self.assertIn("nonsense", reported()[0])
        self.assertEqual(len([line for line in b.lines(action="broker.maintenance", reason="definitions") if wrong in line["msg"]]), 1)
        # Another agent knows it, and loads nothing again: a person may have changed it since.
        b.node.eval('{ok, Q} = rabbit_amqqueue:lookup({resource,<<"theirs">>,queue,<<"old-orders">>}), rabbit_amqqueue:delete(Q, false, false, <<"t">>), ok.')
        b.agent.kill()
        b.start_agent()
        wait("ready again", lambda: b.state() == "running" and b.get("/readyz")[0] == 200, 30)
        wait("status names it again", reported, 15)
        self.assertNotIn("old-orders", [q["name"] for q in self.definitions(b)["queues"]])

    def test_01_reported_and_not_touched(self):
        left = self.broker("topology", check=1)[1][0]["left"]
        self.assertIn("vhost shop: is missing", left)
        self.assertIn("queue orders in vhost shop: is missing", left)
        self.assertIn("user shop-a: is missing", left)
        as_yaml = subprocess.run([AGENT, "broker", "topology", "-o", "yaml", "--address", f"{LOOPBACK}:{self.beside.grpc_port}"],
                                 capture_output=True, text=True, timeout=90, check=False)
        self.assertEqual(yaml.safe_load(as_yaml.stdout)["left"], left)
        wait("shown in status", lambda: len(self.beside.status()["broker"].get("drift", [])) == len(left), 20)
        self.assertEqual(self.beside.metrics()["mainstay_rabbitmq_topology_drift"].value(), len(left))
        self.assertNotIn("shop", [v["name"] for v in self.definitions(self.beside)["vhosts"]])

    def test_02_made_on_request(self):
        self.assertEqual(self.broker("topology", "--apply", check=0)[1][0]["left"], [])
        there = self.definitions(self.beside)
        queues = {q["name"]: q for q in there["queues"] if q["vhost"] == "shop"}
        self.assertEqual((queues["orders"]["type"], queues["small"]["arguments"]["x-max-length"]), ("quorum", 5))
        self.assertEqual([p["definition"] for p in there["policies"]], [{"max-length": 1000}])
        self.assertEqual({p["component"] for p in there["parameters"]}, {"vhost-limits", "operator_policy"})
        self.assertEqual(self.broker("topology", check=0)[1][0]["left"], [])
        connect(self.beside, "reader", "first secret").close()

    def test_03_drift_is_repaired_but_no_queue_is_recreated(self):
        n = self.beside.node
        n.eval('rabbit_policy:delete(<<"shop">>, <<"limit">>, <<"t">>), rabbit_auth_backend_internal:change_password(<<"reader">>, <<"other">>, <<"t">>), '
               'rabbit_amqqueue:declare({resource,<<"/">>,queue,<<"old">>}, true, false, [], none, <<"t">>), '
               '{ok, Q} = rabbit_amqqueue:lookup({resource,<<"shop">>,queue,<<"small">>}), rabbit_amqqueue:delete(Q, false, false, <<"t">>), '
               'rabbit_amqqueue:declare({resource,<<"shop">>,queue,<<"small">>}, true, false, [{<<"x-max-length">>,long,9}], none, <<"t">>), ok.')
        with_message = connect(self.beside, "guest", "guest", "/")
        with_message.channel().basic_publish("", "old", b"kept")
        wait("the message is there", lambda: with_message.channel().queue_declare("old", passive=True).method.message_count == 1, 5)
        left = self.broker("topology", check=1)[1][0]["left"]
        self.assertEqual(len(left), 4, left)
        self.assertIn("user reader: has another password than declared", left)
        left = self.broker("topology", "--apply", check=1)[1][0]["left"]
        self.assertEqual(len(left), 2, left)
        self.assertIn("x-max-length is 9, declared 5 (cannot be changed in place)", " ".join(left))
        self.assertIn("has 1 messages and 0 consumers: not deleted", " ".join(left))
        connect(self.beside, "reader", "first secret").close()
        with_message.channel().queue_purge("old")
        with_message.close()
        self.assertEqual(len(self.broker("topology", "--apply", check=1)[1][0]["left"]), 1)

    def test_04_a_rotation_drops_no_connection(self):
        client = Client(self.beside, "shop-a", "first secret")
        try:
            wait("messages flow", lambda: client.seen > 20 or client.errors, 20)
            self.secret("shop-b", "second secret")
            self.broker("topology", "--apply")
            newer = Client(self.beside, "shop-b", "second secret")
            connect(self.beside, "shop-a", "first secret").close()  # who has not heard of it yet
            self.beside.node.eval(STALE_CONNECTION)
            time.sleep(3)
            self.broker("topology", "--apply")
            before = client.confirmed
            wait("both go on", lambda: client.confirmed > before + 20 or client.errors, 20)
            self.assertIn("2 connections still use it", " ".join(self.beside.status()["broker"]["upkeep"]))
        finally:
            client.close()
        wait("the former user is gone", lambda: "user shop-a: was replaced" not in str(self.broker("topology", "--apply")[1]) and
             not any(u["name"] == "shop-a" for u in self.definitions(self.beside)["users"]), 30, 1)
        newer.close(empties=True)
        self.assertEqual((client.errors, newer.errors), ([], []))
        self.assertGreaterEqual(client.seen + newer.seen, client.confirmed + newer.confirmed)
        print(f"rotated under {client.confirmed + newer.confirmed} confirmed messages, no connection dropped", flush=True)

    def test_05_a_backup_makes_another_cluster(self):
        self.broker("backup", check=0)
        files = sorted(glob.glob(os.path.join(self.backups, "*")))
        self.assertLessEqual(len(files), 2)
        self.assertEqual(os.stat(files[-1]).st_mode & 0o777, 0o600)
        with open(files[-1], encoding="utf-8") as f:
            self.assertNotIn("internal_", f.read())
        self.assertLess(self.beside.metrics()["mainstay_rabbitmq_definitions_backup_age_seconds"].value(), 20)
        other = Beside(self.servers, name="b", number=2, env={"RABBITMQ_FEATURE_FLAGS": FLAGS})
        self.addCleanup(other.close)
        other.start()
        other.wait_state("running")
        other.add_user()
        wait("ready", lambda: other.get("/readyz")[0] == 200, 30)
        self.flags(other)
        left = self.broker("restore", files[-1], beside=other, check=1)[1][0]["left"]
        self.assertEqual(left, ["user guest: has another password than declared"], "the same one, with a salt of its own")
        ours, theirs = self.definitions(self.beside), self.definitions(other)
        for kind in ("users", "vhosts", "permissions", "topic_permissions", "parameters", "policies", "exchanges", "queues", "bindings"):
            self.assertEqual(*(sorted(json.dumps(o, sort_keys=True) for o in d[kind] if self.of_users(o)) for d in (ours, theirs)), kind)
        ids = [b.status()["broker"].get("clusterId", b.status()["broker"].get("cluster_id")) for b in (self.beside, other)]
        self.assertNotEqual(ids[0], ids[1])
        self.assertEqual(other.node.eval("rabbit_nodes:persistent_cluster_id()."), f'<<"{ids[1]}">>')
        connect(other, "shop-b", "second secret").close()
        self.assertIn("created 0 of", self.broker("restore", files[-1], beside=other, check=1)[1][0]["message"])

    @staticmethod
    def of_users(thing):
        """Not what the agents make for themselves, each when it can log in."""
        return thing.get("name") not in ("mainstay", "guest", "_mainstay.audit")

    def flags(self, other):
        """As after an upgrade: off until somebody says so."""
        off = self.broker("flags", beside=other, check=1)[1][0]["left"]
        self.assertTrue({"stream_queue", "rabbitmq_4.0.0"} & set(off), off)  # of 3.10, of 4.x
        time.sleep(2)
        self.assertEqual(self.broker("flags", beside=other, check=1)[1][0]["left"], off)
        self.assertEqual(self.broker("flags", "--enable", beside=other, check=0)[1][0]["left"], [])

    def test_06_no_secret_is_reported(self):
        b = self.beside
        with open(b.out, encoding="utf-8") as out, open(b.agent_log, encoding="utf-8") as log:
            text = out.read() + log.read() + json.dumps(b.status())
        for secret in ("first secret", "second secret", *(u["password_hash"] for u in self.definitions(b)["users"])):
            self.assertNotIn(secret, text)
        self.assertTrue(b.lines(action="broker.maintenance", reason="declared"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
