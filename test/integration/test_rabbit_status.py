#!/usr/bin/env python3
"""`mainstay status --check=all` beside real RabbitMQ nodes: it fails, with the cause, while clients are turned away or the next start would differ
from what runs, and passes again when the cause has gone. The Erlang cookie is changed without a restart."""
import contextlib
import glob
import json
import os
import resource
import shutil
import signal
import unittest

import pika

import procs
from rabbit_agents import RabbitAgents
from rabbit_beside import EVENT_RIGHTS, USER, Beside
from rabbit_servers import LOOPBACK, Servers, wait


def publish(pod):
    with pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, pod.node.port)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.queue_declare("orders", durable=True)
        channel.basic_publish("", "orders", "x" * 10000, pika.BasicProperties(delivery_mode=2))


class OneNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        cls.addClassCleanup(scratch.close)
        servers = Servers(scratch, 0, start=False)
        cls.addClassCleanup(servers.epmd.kill)
        cls.beside = b = Beside(servers)
        cls.addClassCleanup(b.close)
        cls.backups = os.path.join(b.volume, "backups")
        b.overrides.update({"rabbitmq/backup_dir": cls.backups, "rabbitmq/backup_interval": "10s"})
        b.add_user_at_boot()
        b.start()
        b.wait_green(240)

    def tearDown(self):
        self.beside.wait_green()

    def test_changes_by_hand_and_limits(self):
        b = self.beside
        b.node.eval('rabbit_vhost_limit:set(<<"/">>, [{<<"max-connections">>, 0}], <<"t">>), rabbit_disk_monitor:set_disk_free_limit(60000000),'
                    'vm_memory_monitor:set_vm_memory_high_watermark({absolute, "2GB"}), rabbit_maintenance:suspend_all_client_listeners(),'
                    '{ok, F} = application:get_env(rabbit, enabled_plugins_file),'
                    'ok = file:write_file(F, "[rabbitmq_prometheus,rabbitmq_sharding]."), rabbit_plugins:ensure(F).')
        b.wait_told("max-connections is reached in the virtual host '/'", "disk_free_limit is 60000000", "vm_memory_high_watermark is 2000000000",
                    "resume_listeners", "rabbitmq_sharding runs", "rabbitmq_event_exchange does not run")
        b.node.eval('rabbit_vhost_limit:clear(<<"/">>, <<"t">>), rabbit_disk_monitor:set_disk_free_limit("50MB"),'
                    'vm_memory_monitor:set_vm_memory_high_watermark({absolute, 1000000000}), rabbit_maintenance:resume_all_client_listeners(),'
                    '{ok, F} = application:get_env(rabbit, enabled_plugins_file),'
                    'ok = file:write_file(F, "[rabbitmq_prometheus,rabbitmq_event_exchange]."), rabbit_plugins:ensure(F).')

    def test_what_repeats_in_vain_and_what_waits_for_a_restart(self):
        b = self.beside
        before = dict(b.overrides)
        b.overrides.update({"rabbitmq/plugins": ["rabbitmq_shovel"], "rabbitmq/parameters": {**before["rabbitmq/parameters"], "heartbeat": "7"}})
        b.write_config()
        shutil.rmtree(self.backups)
        with open(self.backups, "w", encoding="ascii"):
            pass
        b.node.eval(f'rabbit_auth_backend_internal:clear_permissions(<<"{USER}">>, <<"/">>, <<"t">>),'
                    '[exit(C, kill) || C <- rabbit_networking:local_connections()].')
        b.wait_told("events do not reach the audit log", "definitions cannot be backed up", "the change of rabbitmq.plugins", "restarted for: heartbeat")
        b.overrides = before
        b.write_config()
        os.unlink(self.backups)
        b.node.ctl("set_permissions", "-p", "/", USER, *EVENT_RIGHTS)

    def test_a_deprecated_feature_that_the_next_version_refuses(self):
        b = self.beside
        version = b.status()["database"]["version"]
        if version.startswith("3.13."):
            b.node.ctl("set_policy", "mirrored", "^none$", '{"ha-mode": "all"}')
            b.wait_told("rabbitmq.deprecated-features", "policies mirror classic queues (1)")
            b.node.ctl("clear_policy", "mirrored")
        elif version.startswith("4.2."):
            with pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, b.node.port)) as connection:
                channel = connection.channel()
                channel.queue_declare("replies", exclusive=True)
                channel.queue_declare("transient")
                b.wait_told("rabbitmq.deprecated-features", "neither durable nor exclusive (1)")
                channel.queue_delete("transient")
        else:
            self.skipTest(f"the version after {version} refuses nothing that can be seen")

    def test_a_virtual_host_that_does_not_start(self):
        b = self.beside
        publish(b)
        beam = b.beam()
        b.agent.kill()
        os.kill(beam, signal.SIGKILL)
        files = []
        for name in glob.glob(b.data + "/**/msg_stores/vhosts/*/.vhost", recursive=True):
            with open(name, encoding="utf-8") as f:
                if f.read() == "/":
                    files += glob.glob(os.path.dirname(name) + "/msg_store_persistent/*.rdq")
        self.assertTrue(files)
        for name in files:
            os.chmod(name, 0)
        b.start_agent()
        b.wait_told("virtual host '/' is down", "restart_vhost", timeout=240)
        self.assertEqual((b.get("/readyz")[0], b.get("/livez")[0]), (503, 200))
        self.assertRaises(pika.exceptions.AMQPError, publish, b)
        for name in files:
            os.chmod(name, 0o600)
        b.node.ctl("restart_vhost", "-p", "/")
        wait("it is ready", lambda: b.get("/readyz")[0] == 200)
        publish(b)


class OpenFiles(unittest.TestCase):
    """Started with the soft limit that containerd 2 gives."""

    def test_more_clients_than_the_inherited_limit_and_a_warning_before_the_new_one(self):
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, (soft, hard))
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        self.addCleanup(scratch.close)
        servers = Servers(scratch, 0, start=False)
        self.addCleanup(servers.epmd.kill)
        b = Beside(servers, env={"MAINSTAY_SHIM_OPEN_FILES": "1450"})
        self.addCleanup(b.close)
        b.add_user_at_boot()
        resource.setrlimit(resource.RLIMIT_NOFILE, (1024, hard))
        b.start()
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 8192), hard))  # pika takes four for a connection
        b.wait_green(240)
        beam = b.beam()
        clients = [pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, b.node.port, heartbeat=0)) for _ in range(1170)]
        b.wait_told("member.open-files", "limit of 1450 open files", "MAINSTAY_SHIM_OPEN_FILES")
        publish(b)
        for client in clients:
            client.close()
        b.wait_green()
        self.assertEqual(b.beam(), beam)


class LostDisk(unittest.TestCase):
    def test_the_check_passes_only_when_the_next_member_can_go(self):
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        self.addCleanup(scratch.close)
        agents = RabbitAgents(scratch)
        self.addCleanup(agents.close)
        for p in agents.pods:
            p.add_user_at_boot()
        agents.start()
        agents.wait_healthy()
        lost = agents.leader()
        following, last = (p for p in agents.pods if p is not lost)
        queues = {**{f"orders{i}": "quorum" for i in range(5)}, "events": "stream"}

        def publish_to_all(pod):
            with pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, pod.node.port)) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                for name, kind in queues.items():
                    channel.queue_declare(name, durable=True, arguments={"x-queue-type": kind})
                    channel.basic_publish("", name, "x", pika.BasicProperties(delivery_mode=2), mandatory=True)
        publish_to_all(following)
        last.wait_green()
        agents.lose_disk(lost)
        last.wait_told(f"the repair of {lost.name} has not ended")
        passed = []

        def passes():
            code, text = last.check()
            passed[:] = [text]
            return code == 0
        wait("the check passes", passes, 300)
        self.assertNotIn("repairing", passed[0])
        beam = following.beam()
        following.agent.kill()
        os.kill(beam, signal.SIGKILL)

        def served():
            with contextlib.suppress(pika.exceptions.AMQPError):
                publish_to_all(last)
                return True
        wait("all queues take messages without the next member", served, 120)


class Cookie(unittest.TestCase):
    NEW = "THECOOKIEAFTERTHECHANGE0123456789"

    def test_it_is_changed_while_the_cluster_runs(self):
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        self.addCleanup(scratch.close)
        agents = RabbitAgents(scratch)
        self.addCleanup(agents.close)
        a, b, c = agents.pods
        for p in agents.pods:
            p.add_user_at_boot()
        agents.start()
        agents.wait_healthy()
        a.wait_green()
        beams = [p.beam() for p in agents.pods]

        def give(pod):
            os.rename(pod.write("cookie.new", self.NEW, 0o400), pod.cookie)

        give(a)
        a.agent.kill()  # the next one must reach its broker, too
        a.start_agent()
        said = a.wait_told("is not the one that the broker runs with", f"differs from the file of {a.node.name}")
        self.assertNotIn(self.NEW, said)
        # The words above may be c's. Each agent reads the others' digests on its own schedule, every 5 s.
        wait("b has seen a's file", lambda: f"differs from the file of {a.node.name}" in json.dumps(b.status()["warnings"]), 30)
        for p in (a, b):
            code, said = agents.mainstay(p, "restart", p.name)
            self.assertNotEqual(code, 0, f"{p.name}: {said}")
            self.assertIn("give all members the same file", " ".join(said.split()))
        give(b)
        give(c)
        a.wait_green()
        self.assertEqual([p.beam() for p in agents.pods], beams)

        self.assertEqual(agents.mainstay(c, "restart", c.name)[0], 0)
        wait("it has restarted", lambda: c.beam() not in (None, beams[2]), 120)
        agents.wait_healthy()
        a.wait_green()
        publish(c)
        for p in agents.pods:
            self.assertNotIn(self.NEW, p.tail(10**8, connections=True) + json.dumps(p.status()))


if __name__ == "__main__":
    procs.unwind_on_signals()
    unittest.main(verbosity=2)
