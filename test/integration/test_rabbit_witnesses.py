#!/usr/bin/env python3
"""What clients of a real RabbitMQ node get, although its probe succeeds: refusals, crashed queues, failed writes, and its certificate."""
import contextlib
import os
import socket
import ssl
import struct
import time
import unittest

import pika

import pki
import procs
from rabbit_beside import Beside
from rabbit_servers import LOOPBACK, Servers, free_ports, wait_well


class Witnesses(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        cls.addClassCleanup(scratch.close)
        servers = Servers(scratch, 0, start=False)
        cls.addClassCleanup(servers.epmd.kill)
        cls.b = b = Beside(servers, {"rabbitmq/plugins": ["rabbitmq_stomp"]})
        cls.addClassCleanup(b.close)
        cls.secret = pki.expired_secret(b.home, b.own)
        # Of the listeners of one certificate, the agent asks the lowest port: here one that wants a PROXY header.
        proxied, cls.tls_port = sorted(free_ports(2))
        b.add_user_at_boot()
        b.overrides["rabbitmq/parameters"].update({
            "listeners.ssl.1": f"{LOOPBACK}:{cls.tls_port}", "ssl_options.certfile": cls.secret.path("tls.crt"), "ssl_options.keyfile": cls.secret.path("tls.key"),
            "stomp.listeners.tcp": "none", "stomp.listeners.ssl.1": f"{LOOPBACK}:{proxied}", "stomp.proxy_protocol": "true"})
        b.start()
        b.wait_state("running")

    def problems(self):
        return "\n".join(f"{p['id']} {p['text']}" for p in self.b.status().get("problems", []))

    def until(self, there=(), gone=(), clients=lambda: None):
        def differs():
            clients()
            found = self.problems()
            return "" if all(w in found for w in there) and not any(w in found for w in gone) else found or "no problem"
        wait_well(f"status has {there} and not {gone}", differs, 60, [self.b])

    def declare(self, user, vhost="/", queue="orders", name="shop"):
        with contextlib.suppress(pika.exceptions.AMQPError), pika.BlockingConnection(pika.ConnectionParameters(
                LOOPBACK, self.b.node.port, vhost, pika.PlainCredentials(user, user), client_properties={"connection_name": name})) as connection:
            connection.channel().queue_declare(queue, durable=True)

    def test_a_renewed_certificate_is_served_and_a_wrong_key_is_named(self):
        self.until(["member.certificate-expiry"])
        pki.served(self.tls_port)
        files = pki.renewed(self.b.home)
        self.secret.write({**files, "tls.key": pki.renewed(self.b.home)["tls.key"]})
        self.until(["rabbitmq.tls ", "is not the key"])
        self.secret.write(files)
        began = time.monotonic()
        self.until(gone=["rabbitmq.tls ", "member.certificate-expiry"])
        print(f"renewed after {time.monotonic() - began:.0f} s", flush=True)
        self.assertEqual(pki.served(self.tls_port), files["tls.crt"])

    def test_queues_that_hang_or_stall_and_consumers_that_are_only_slow(self):
        connection = pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, self.b.node.port, heartbeat=0))
        self.addCleanup(connection.close)
        publisher, got = connection.channel(), []
        for queue, kind in (("hung-classic", "classic"), ("hung-quorum", "quorum"), ("stalled", "quorum"), ("slow", "quorum"), ("uncommitted", "quorum")):
            publisher.queue_declare(queue, durable=True, arguments={"x-queue-type": kind})
            self.addCleanup(publisher.queue_delete, queue)

        def consume(queue):
            channel = connection.channel()
            channel.basic_qos(prefetch_count=1)
            channel.basic_consume(queue, lambda *_: got.append(queue))
            return channel
        consume("slow")
        transaction = connection.channel()
        transaction.basic_qos(prefetch_count=1)
        transaction.tx_select()
        transaction.basic_consume("uncommitted", lambda channel, method, *_: channel.basic_reject(method.delivery_tag))
        stalled = consume("stalled")
        find = ('Q = fun(N) -> element(2, rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, N))) end,'
                'Pids = [amqqueue:get_pid(Q(N)) || N <- [<<"hung-classic">>, <<"hung-quorum">>]],')
        resume = find + "[sys:resume(P) || P <- Pids]."
        self.addCleanup(self.b.node.eval, resume)
        # The channel loses a delivery, as in a leader change.
        self.b.node.eval(find + '[sys:suspend(P) || P <- Pids], Channel = element(1, hd(rabbit_amqqueue:consumers(Q(<<"stalled">>)))),'
                         'Lose = fun(_, {in, _}, _) -> receive {_, {queue_event, _, _}} -> done after 20000 -> done end; (S, _, _) -> S end,'
                         'sys:install(Channel, {Lose, none}), Channel ! emit_stats.')
        for queue in ("uncommitted", "slow", "stalled") * 2 + ("hung-classic", "hung-quorum"):  # the last one blocks the channel
            publisher.basic_publish("", queue, b"order")
        self.until(["rabbitmq.queues-stuck", "do not answer (2)", "a consumer that waits (1)"], clients=connection.process_data_events)
        self.assertEqual((got, bool(self.b.check()[0])), (["slow"], True))
        self.assertNotIn("hung-", self.problems())
        with open(self.b.agent_log, encoding="utf-8") as log:
            self.assertIn("stalled=\"'stalled' in vhost '/'", log.read())
        self.b.node.eval(resume)
        stalled.close()
        consume("stalled")
        self.until(gone=["rabbitmq.queues-stuck"], clients=connection.process_data_events)
        self.assertEqual(got, ["slow", "stalled"])

    def open_amqp_1_0(self, user):
        def frame(kind, performative, *fields):
            body = b"\0\x53" + bytes([performative, 0xc0, len(b"".join(fields)) + 1, len(fields)]) + b"".join(fields)
            return struct.pack(">IBBH", len(body) + 8, 2, kind, 0) + body
        login = f"\0{user}\0{user}".encode()
        with contextlib.suppress(OSError), socket.create_connection((LOOPBACK, self.b.node.port), 20) as client:
            for step in (b"AMQP\3\1\0\0", frame(1, 0x41, b"\xa3\5PLAIN", bytes([0xa0, len(login)]) + login), b"AMQP\0\1\0\0", frame(0, 0x10, b"\xa1\4shop")):
                client.sendall(step)
                time.sleep(0.2)
                client.recv(4096)

    def test_refusals_of_amqp_1_0_count(self):
        if int(self.b.status()["database"]["version"].split(".")[0]) < 4:
            self.skipTest("AMQP 1.0 is a core protocol from RabbitMQ 4.0 on")
        self.b.node.eval('M = rabbit_auth_backend_internal, All = <<".*">>, U = <<"limited">>,'
                         'M:add_user(U, U, U), M:set_permissions(U, <<"/">>, All, All, All, U), M:set_user_limits(U, #{<<"max-connections">> => 0}, U).')
        self.until(["AMQP 1.0 clients"], clients=lambda: self.open_amqp_1_0("limited"))
        self.until(gone=["rabbitmq.client-errors"])

    def test_refusals_and_storage_count_and_mistakes_do_not(self):
        self.declare("guest")
        self.b.node.eval('M = rabbit_auth_backend_internal, All = <<".*">>,'
                         '[{M:add_user(U, U, U), M:set_permissions(U, <<"/">>, All, All, All, U), M:set_user_limits(U, #{Limit => 0}, U)}'
                         ' || {U, Limit} <- [{<<"secret1">>, <<"max-connections">>}, {<<"secret2">>, <<"max-channels">>}]],'
                         'rabbit_vhost_limit:set(<<"/">>, [{<<"max-queues">>, 0}], <<"t">>),'
                         '{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"orders">>)),'
                         '{dictionary, D} = process_info(amqqueue:get_pid(Q), dictionary), Supervisor = hd(proplists:get_value(\'$ancestors\', D)),'
                         'sys:suspend(Supervisor), exit(amqqueue:get_pid(Q), kill), register(held, Supervisor).')
        forged = "\nconnection refused: node connection limit (1) is reached"

        def clients():
            self.declare("guest", vhost=forged, name=forged)
            self.declare("guest", queue="amq.{error,enospc}", name=forged)
            for user in ("nobody", "secret1", "secret2", "guest"):
                self.declare(user, queue="secret3")
            with contextlib.suppress(OSError), socket.create_connection((LOOPBACK, self.tls_port), 20) as plain:
                ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_socket(plain, server_hostname="localhost")
        self.until(["user's max-connections", "user's max-channels", "max-queues", "rabbitmq.tls-handshakes", "classic queues have crashed"], clients=clients)
        self.assertEqual(self.problems().count("rabbitmq.client-errors"), 3)
        self.assertNotIn("secret", self.problems())
        self.assertEqual((bool(self.b.check()[0]), self.b.get("/readyz")[0]), (True, 200))
        os.chmod(self.b.data + ".write-test", 0)
        self.b.node.eval("sys:resume(held).")
        self.until(["cannot write", "eacces"])
        os.chmod(self.b.data + ".write-test", 0o600)
        self.until(gone=["rabbitmq."])


if __name__ == "__main__":
    procs.unwind_on_signals()
    unittest.main(verbosity=2)
