#!/usr/bin/env python3
"""Settings that RabbitMQ refuses, on three members: the cluster goes on through restarts, a killed broker and a loss of power, and
`mainstay status` names each of them before it could do harm."""
import os
import signal
import socket
import subprocess
import unittest

import procs
from rabbit_agents import RabbitAgents
from rabbit_beside import AGENT, Beside
from rabbit_load import Load
from rabbit_servers import LOOPBACK, Servers, wait

# Unknown, outdated, of another type, another word, out of a list, a file that is not there, a size that is none.
REFUSED = {
    "no.such.setting": "1", "hipe_compile": "maybe", "heartbeat": "soon", "channel_max": "many", "frame_max": "large", "log.console.level": "loud",
    "vm_memory_high_watermark.relative": "lots", "vm_memory_calculation_strategy": "guess", "cluster_partition_handling": "whatever",
    "collect_statistics": "everything", "collect_statistics_interval": "1 2", "tcp_listen_options.backlog": "many",
    "tcp_listen_options.nodelay": "perhaps", "ssl_options.verify": "sometimes", "ssl_options.cacertfile": "/no/such/ca.pem",
    "handshake_timeout": "never", "max_message_size": "huge", "channel_operation_timeout": "15000", "queue_index_embed_msgs_below": "few",
    "mirroring_sync_batch_size": "some", "reverse_dns_lookups": "2",
}
TAKEN = {"consumer_timeout": "3600000", "log.connection.level": "warning"}


class Inputs(unittest.TestCase):
    longMessage = True

    def setUp(self):
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        self.addCleanup(scratch.close)
        self.agents = RabbitAgents(scratch)
        self.addCleanup(self.agents.close)
        self.pods = self.agents.pods
        self.agents.start()
        self.agents.wait_healthy()
        self.load = Load([p.node.port for p in self.pods])
        self.addCleanup(self.load.close)

    def configure(self, parameters):
        for p in self.pods:
            p.overrides["rabbitmq/parameters"] = parameters
            p.write_config()
            self.agents.mainstay(p, "reload", p.name)

    def shown(self, *words):
        out = subprocess.run([AGENT, "status", *words, "--address", self.pods[0].admin], capture_output=True, text=True, timeout=60, check=False)
        return " ".join((out.stdout + out.stderr).split())

    def named(self, names, timeout=120):
        missing = [[]]

        def all_shown():
            shown = self.shown()
            missing[0] = [n for n in names if f"rabbitmq.parameters.{n} = " not in shown]
            return not missing[0]
        try:
            wait("all that is refused is named", all_shown, timeout, 1)
        except AssertionError as e:
            raise AssertionError(f"{e}: {missing[0]}\n{self.shown()}") from None

    def flows(self):
        before = self.load.account()["confirmed"]
        wait("messages are confirmed", lambda: self.load.account()["confirmed"] > before + 20, 60)

    def test_settings_that_rabbitmq_refuses(self):
        self.configure({**TAKEN, **REFUSED})
        self.named(REFUSED)
        beams = [p.beam() for p in self.pods]
        self.assertEqual(self.agents.restart_all(), 1, "never two down")
        self.agents.wait_healthy()
        self.assertTrue(all(p.beam() not in (None, b) for p, b in zip(self.pods, beams)), "all were restarted")
        self.flows()
        self.assertEqual(self.pods[0].node.eval("application:get_env(rabbit, consumer_timeout)."), "{ok,3600000}")
        self.named(REFUSED)
        os.kill(self.pods[0].beam(), signal.SIGKILL)
        wait("it is gone", lambda: self.pods[0].state() != "running", 30)
        self.agents.wait_healthy()
        self.flows()
        # Others while nobody runs who could validate them: the start itself does.
        for p in self.pods:
            procs.send([p.agent.pid, *procs.tree(p.shim.pid)], signal.SIGKILL)
            p.overrides["rabbitmq/parameters"] = {**TAKEN, "no.such.word": "1", "heartbeat": "late"}
        wait("all are gone", lambda: not any(p.shim.running() or p.agent.running() for p in self.pods), 30)
        for p in self.pods:
            p.start()
        self.agents.wait_healthy()
        self.named(["no.such.word", "heartbeat"])
        self.assertNotIn("hipe_compile", self.shown())
        self.flows()
        account = self.load.finish()
        self.assertEqual(account["lost_count"], 0, account)
        self.configure(TAKEN)
        wait("nothing is refused any more", lambda: "refused by RabbitMQ" not in self.shown(), 60, 1)


class Alone(unittest.TestCase):
    def test_a_broker_that_cannot_start_says_why(self):
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        self.addCleanup(scratch.close)
        b = Beside(Servers(scratch, 0, start=False), overrides={"rabbitmq/parameters": TAKEN})
        self.addCleanup(b.close)

        def says(*words):
            return subprocess.run([AGENT, *words, "--address", b.admin], capture_output=True, text=True, timeout=60, check=False).stdout
        with socket.socket() as taken:
            taken.bind((LOOPBACK, b.node.port))
            taken.listen(1)
            b.start()
            wait("the second start has failed", lambda: "ended 2 times before it was ready" in says("status", "-o", "wide"), 180, 1)
            self.assertGreaterEqual(b.metrics()["mainstay_failing_operation"].value(operation="start"), 2)
            self.assertIn("eaddrinuse", says("status", "-o", "wide"))
            self.assertIn("eaddrinuse", says("status", "-o", "json"))
            self.assertIn("start_failed", says("why"))
        b.wait_state("running")
        self.assertNotIn("does not start", b.get("/status")[1], "gone as soon as it runs")
        self.assertEqual(b.node.eval("application:get_env(rabbit, consumer_timeout)."), "{ok,3600000}", "with its settings")
        self.assertNotIn("does not start", says("status"))


if __name__ == "__main__":
    os.environ.setdefault("PYTHONDONTWRITEBYTECODE", "1")
    unittest.main(verbosity=2, failfast=True)
