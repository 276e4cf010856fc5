#!/usr/bin/env python3
"""The RabbitMQ chart's alerts beside three real brokers: each fires for its fault, says why, and ends after its remedy."""
import os
import signal

import pika

from alert_case import AlertCase, main, small_volume
import procs
from rabbit_agents import RabbitAgents
from rabbit_load import connect


class Rabbitmq(AlertCase):
    CHART, RELEASE, INTERVAL = "rabbitmq", "mq", 5
    SETTINGS = {"Backlog": {"enabled": True, "threshold": 100, "for": "10s"}}

    @classmethod
    def setUpClass(cls):
        cls.watch()
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        cls.addClassCleanup(scratch.close)
        cls.agents = RabbitAgents(scratch)
        cls.addClassCleanup(cls.agents.close)
        cls.pods = cls.agents.pods
        for p in cls.pods:
            small_volume(p, p.volume, 2048)
            p.add_user_at_boot()
        cls.scrape(cls.pods)
        cls.agents.start()
        cls.agents.wait_healthy()
        cls.calm_days_are_over = False

    def setUp(self):
        super().setUp()
        if not self.calm_days_are_over:  # a second cluster for them would take minutes
            type(self).calm_days_are_over = True
            self.assertEqual(self.agents.restart_all(600), 1)
            self.agents.wait_healthy()
            self.assert_calm()
            self.seen = len(self.prometheus.received)

    def status(self):
        return next(p for p in self.pods if p.agent.running()).check()

    def channel(self, pod):
        connection = connect([pod.node.port], 0, "alerts")
        self.addCleanup(lambda: connection.is_open and connection.close())
        return connection.channel()

    def kill(self, pod):
        beam = pod.beam()
        pod.agent.kill()
        os.kill(beam, signal.SIGKILL)
        pod.shim.kill()
        self.wait("its node is gone", lambda: not procs.alive(beam))

    def test_nodes_die(self):
        a, b, c = self.pods
        channel = self.channel(c)
        channel.queue_declare("invoices", durable=True, arguments={"x-queue-type": "quorum"})
        channel.connection.close()
        self.evaluations(2)  # RabbitMQ 3.10 forgets a replica whose node dies right after the declaration
        self.kill(c)
        self.assertEqual(self.fires("MemberUnhealthy", "Prometheus gets no answer from its agent")["labels"]["member"], c.name)
        self.wait("it is not reported twice", lambda: [alert["labels"]["alertname"] for alert in self.active("db")] == ["MainstayMemberUnhealthy"])
        b.node.eval("ra:stop_server(quorum_queues, {'%2F_invoices', node()}).")
        self.fires("QueueUnavailable", quoted="queue 'invoices'")
        self.assertEqual(self.arrived("NoMajority", "firing"), [])
        self.kill(b)
        self.fires("NoMajority", f"\n{a.name}: ", quoted="cannot reach")
        for p in (b, c):
            p.start()
        self.agents.wait_healthy()
        for alert in ("NoMajority", "QueueUnavailable", "MemberUnhealthy"):
            self.ends(alert)

    def test_disk_fills(self):
        """At 5 % a warning, and below the broker's own limit an alarm."""
        pod = self.pods[1]
        ballast = self.fill(pod.volume, 1)
        self.assertEqual(self.fires("DiskFilling", quoted="is nearly full")["labels"]["pod"], pod.name)
        self.fires("PublishersBlocked", quoted="disk", runbook=True)
        self.assertEqual(self.arrived("NoMajority", "firing") + self.arrived("MemberUnhealthy", "firing"), [])
        os.unlink(ballast)
        self.ends("PublishersBlocked")
        self.ends("DiskFilling")

    def test_backlog(self):
        channel = self.channel(self.pods[0])
        channel.queue_declare("orders", durable=True, arguments={"x-queue-type": "quorum"})
        channel.confirm_delivery()
        for _ in range(101):
            channel.basic_publish("", "orders", b"order", pika.BasicProperties(delivery_mode=2))
        channel.connection.close()
        self.fires("Backlog", "101 messages wait", runbook=True)
        self.assert_names_are_scraped()
        channel = self.channel(self.pods[0])
        channel.queue_purge("orders")
        channel.connection.close()
        self.ends("Backlog")

    def test_virtual_host_refuses_clients(self):
        node = self.pods[0].node
        node.ctl("set_vhost_limits", "-p", "/", '{"max-connections": 0}')
        self.fires("StatusWarning", quoted="max-connections is reached")
        node.ctl("clear_vhost_limits", "-p", "/")
        self.ends("StatusWarning")


if __name__ == "__main__":
    main()
