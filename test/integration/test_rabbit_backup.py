#!/usr/bin/env python3
"""A real broker backs up its definitions to backup.url and is lost. A new cluster of three, with the same name and storage, starts from them."""
import glob
import json
import os
import shutil
import signal
import socket
import subprocess
import unittest

import pika

import procs
from rabbit_agents import RabbitAgents
from rabbit_beside import AGENT, Beside
from rabbit_servers import LOOPBACK, wait, wait_well

QUORUM = {"x-queue-type": "quorum", "x-delivery-limit": 7}
INTERNAL = {"exchange_type": "fanout", "durable": True, "internal": True, "arguments": {"alternate-exchange": "amq.direct"}}


def connect(pod):
    return pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, pod.node.port))


def wait_shown(pods, words):
    def missing():
        said = " ".join(pod.check()[1] for pod in pods)
        return "" if words in said else said
    wait_well(f"status shows '{words}'", missing, 90, pods)


class Backup(unittest.TestCase):
    def setUp(self):
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        self.addCleanup(scratch.close)
        self.new = RabbitAgents(scratch, term_wait=0)
        self.addCleanup(self.new.close)
        self.old = Beside(self.new.servers, name="old", number=4)
        self.addCleanup(self.old.close)
        for pod in (self.old, *self.new.pods):
            pod.overrides["rabbitmq/plugins"] = ["rabbitmq_shovel"]
        self.storage = os.path.join(self.old.home, "storage")
        self.url = "file://" + self.storage
        self.key = self.old.write("key", subprocess.check_output(["age-keygen"], text=True, stderr=subprocess.DEVNULL), 0o600)

    def ask(self, pod, *words, code=0):
        status, said = self.new.mainstay(pod, *words)
        self.assertEqual(status, code, said)
        return said

    def read_storage(self, *words, code=0):
        done = subprocess.run([AGENT, "broker", *words, "--url", self.url, "--cluster", "shop"], capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def listed(self):
        return json.loads(self.read_storage("backups", "-o", "json"))["backups"]

    def reload(self, **backup):
        self.old.overrides["backup"] = backup
        self.old.write_config()
        self.ask(self.old, "reload", "old")

    def test_a_cluster_is_lost(self):
        self.a_silent_storage_blocks_nothing()
        wanted = self.back_up_and_expire()
        self.an_existing_cluster_is_not_restored()
        os.kill(self.old.beam(), signal.SIGKILL)
        self.old.close()
        self.fetch(wanted)
        self.restore(wanted)
        self.clients_find_what_they_declared()
        self.restarts_restore_nothing()

    def a_silent_storage_blocks_nothing(self):
        old = self.old
        for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
            old.write(name, "test", 0o600)
        with socket.create_server((LOOPBACK, 0)) as silent:
            silent.settimeout(60)
            old.overrides["backup"] = {"url": f"s3://bucket/mq?endpoint=http://{LOOPBACK}:{silent.getsockname()[1]}", "credentials": old.home}
            old.overrides["rabbitmq/backup_dir"] = old.volume + "/backups"
            old.add_user_at_boot()
            old.start()
            old.wait_state("running")
            with silent.accept()[0]:
                self.ask(old, "broker", "flags", "--timeout", "10s")
                wait("a backup in the directory", lambda: glob.glob(old.volume + "/backups/*.json"), 10)
                wait_shown([old], "none seen in s3://bucket/mq")
                self.reload(url=self.url)
                old.wait_told("cannot be backed up to file:", timeout=15)
        self.assertIn("not saved", self.ask(old, "broker", "backup", code=1))

    def back_up_and_expire(self):
        old = self.old
        os.mkdir(self.storage)
        old.own(self.storage)
        self.reload(url=self.url, recipients=[subprocess.check_output(["age-keygen", "-y", self.key], text=True).strip()])
        wait_shown([old], ", encrypted")
        old.wait_green()
        # The new cluster's definitions will have the audit's queue, which an agent declares some seconds after the first boot.
        wait("events are read", lambda: old.metrics()["mainstay_rabbitmq_audit_up"].value() == 1, 60)
        first = os.path.join(self.storage, self.listed()[0]["object"])
        for year in (2001, 2002):
            shutil.copy(first, f"{os.path.dirname(first)}/definitions-{year}0101T000000.000Z.json.zst.age")
        with connect(old) as connection:
            channel = connection.channel()
            channel.queue_declare("orders", durable=True, arguments=QUORUM)
            self.declare_what_an_export_gets_wrong(channel)
            self.assertEqual(self.ask(old, "broker", "backup").count("saved to"), 2)
            channel.queue_declare("later", durable=True, arguments=QUORUM)
            self.ask(old, "broker", "backup")
        backups = self.listed()
        self.assertEqual((len(backups), backups[0]["time"][:4]), (4, "2002"))
        return backups[-2]

    def declare_what_an_export_gets_wrong(self, channel):
        channel.exchange_declare("inner", **INTERNAL)
        channel.exchange_bind("inner", "amq.topic", "#")
        channel.queue_bind("orders", "inner")
        for transient in ({"exclusive": True}, {"durable": True, "auto_delete": True}):
            channel.queue_bind(channel.queue_declare("", **transient).method.queue, "amq.fanout")
        channel.queue_declare("shovelled", durable=True, arguments=QUORUM)
        shovel = {"src-uri": "amqp://", "dest-uri": "amqp://", "src-queue": "shovelled", "dest-exchange": "amq.direct"}
        self.old.node.ctl("set_parameter", "shovel", "move", json.dumps(shovel))
        vhost = {"name": "/", "metadata": {"description": "ours", "default_queue_type": "quorum"}}
        self.old.node.ctl("eval", f"ok = rabbit_definitions:import_raw(<<{json.dumps(json.dumps({'vhosts': [vhost]}))}>>).")

    def clients_find_what_they_declared(self):
        with connect(self.new.pods[0]) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            channel.basic_publish("amq.topic", "any", b"", mandatory=True)
            channel.exchange_declare("inner", **INTERNAL)
            channel.queue_declare("shovelled", durable=True, arguments=QUORUM)
        newest = self.read_storage("fetch", "--to", "-")  # of the new cluster, which replaces the old one
        with open(os.path.join(self.old.home, "fetched.json"), encoding="utf-8") as f:
            before, after = json.load(f), json.loads(newest)
        for kind in ("vhosts", "parameters", "exchanges", "bindings"):
            self.assertEqual(after[kind], before[kind])
        again = [AGENT, "broker", "restore", "-", "--yes", "--address", self.new.leader().admin]
        self.assertIn("created 0 of", subprocess.check_output(again, input=newest, text=True, timeout=60))

    def an_existing_cluster_is_not_restored(self):
        old = self.old
        old.agent.kill()
        old.overrides["restore"] = {"cluster": "shop", "identity": self.key}
        old.start_agent()
        wait_shown([old], "this cluster is not new")
        wait_shown([old], ", encrypted")
        self.assertEqual(len(self.listed()), 4, "a new agent keeps the schedule")

    def fetch(self, wanted):
        file = os.path.join(self.old.home, "fetched.json")
        self.assertIn("--identity", self.read_storage("fetch", "--to", file, code=1))
        self.read_storage("fetch", "--to", file, "--identity", self.key, "--time", wanted["time"])
        self.assertIn("exists", self.read_storage("fetch", "--to", file, code=2))
        packed = subprocess.check_output(["age", "-d", "-i", self.key, os.path.join(self.storage, wanted["object"])])
        with open(file, "rb") as f:
            self.assertEqual(f.read(), subprocess.check_output(["zstd", "-d"], input=packed))

    def restore(self, wanted):
        new, before = self.new, self.listed()
        os.rename(self.key, self.key + ".away")
        for pod in new.pods:
            pod.add_user_at_boot()
            pod.overrides.update({"backup": {"url": self.url}, "restore": {"cluster": "shop", "time": wanted["time"], "identity": self.key}})
        new.start()
        wait("a member runs", lambda: any(pod.state() == "running" for pod in new.pods), 240)
        self.assertEqual([pod.get("/readyz")[0] for pod in new.pods], [503] * 3)
        new.wait_healthy()
        new.leader().wait_told("are not restored", self.key)
        wait("ready after the failure", lambda: new.leader().get("/readyz")[0] == 200)
        self.assertIn("restore.cluster", self.ask(new.leader(), "broker", "backup", code=3))
        self.assertEqual(self.listed(), before)

        os.rename(self.key + ".away", self.key)
        wait_shown(new.pods, f"from {wanted['archive']} as of {wanted['time']}")
        queues = json.loads(new.pods[0].node.ctl("list_queues", "name", "type", "members", "--formatter", "json"))
        self.assertEqual({q["name"]: len(q["members"]) for q in queues if q["name"] in ("orders", "later")}, {"orders": 3})
        wait("a backup of the new cluster", lambda: len(self.listed()) > len(before))
        self.assertEqual([b for b in self.listed() if b["archive"] == wanted["archive"]], before)
        new.leader().wait_green()

    def restarts_restore_nothing(self):
        new = self.new
        leader = new.leader()
        with connect(leader) as connection:
            connection.channel().queue_delete("orders")
        new.lose_disk(leader)
        new.wait_healthy()
        wait("all are ready", lambda: all(pod.get("/readyz")[0] == 200 for pod in new.pods))
        wait_shown(new.pods, "restore: created")
        self.assertNotIn("orders", leader.node.ctl("list_queues", "name"))
        self.assertEqual(len(new.logged("restored")), 1)


if __name__ == "__main__":
    unittest.main()
