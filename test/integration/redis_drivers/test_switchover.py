#!/usr/bin/env python3
"""A switchover in which Redis' clients see no error, and faults while the former primary's ports are closed (docs/REDIS_CLIENTS.md)."""
import os
import pathlib
import re
import socket
import sys
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import procs
from base import BOUND, main
from links.redis_links import LinksCase
from redis_drivers.counters import Counters, programs
from redis_harness import RedisCluster
from redis_load import APP, PASSWORD

PAGE = pathlib.Path(__file__).resolve().parents[3] / "docs" / "REDIS_CLIENTS.md"
HOLD = 2.5  # kPortsHeld


def listens(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


def start_haproxy(case, c, servers):
    """With the page's configuration; `servers` has each one's port and that of its check. Returns its own port."""
    port, path = c.ports.take(), pathlib.Path(c.scratch.path, "haproxy.cfg")
    text = re.search(r"(?s)## HAProxy.*?```\n(.*?)```", PAGE.read_text())[1].replace("*:6379", f"127.0.0.1:{port}")
    path.write_text(re.sub(r"server (\w) .*", lambda m: f"server {m[1]} 127.0.0.1:{servers[m[1]][0]} check port {servers[m[1]][1]}", text))
    case.addCleanup(procs.Proc("haproxy", ["/usr/sbin/haproxy", "-db", "-f", str(path)], f"{path}.log", scratch=c.scratch).kill)
    replicas = sum(check != c.announced_primary().http_port for _, check in servers.values())
    c.wait("HAProxy has checked the replicas", lambda: pathlib.Path(f"{path}.log").read_text().count("is DOWN") >= replicas, BOUND)
    return port


class Drivers(unittest.TestCase):
    def test_no_error_through_haproxy(self):
        commands = programs()
        c = self.enterContext(RedisCluster(3, {"save": ""}))
        primary = c.start().wait_ready()
        port = start_haproxy(self, c, {m.name: (m.pg_port, m.http_port) for m in c.members})
        counters = Counters(self, commands, "127.0.0.1", port, APP, PASSWORD)
        c.wait("all drivers write", counters.progress(), BOUND)
        for _ in range(20):
            former, primary = primary, c.members[c.members.index(primary) - 1]
            c.wait("the successor is ready", lambda: primary.http("/readyz")[0] == 200, BOUND)
            former.ctl("switchover", primary.name)
            c.wait("all drivers write", counters.progress(), BOUND)
        c.wait_ready(BOUND).agent.terminate(BOUND)
        self.assertTrue(listens(primary.pg_port), "an agent that ends leaves no port closed")
        c.wait("all drivers write", counters.progress(), BOUND)
        counters.check()

    def test_haproxy_holds_a_client_while_two_former_primaries_refuse_it(self):
        """As after two switchovers in a row, until its checks have caught up."""
        c = self.enterContext(RedisCluster(1, {"save": ""}))
        up, closed = c.start().wait_ready().http_port, c.ports.take()
        port = start_haproxy(self, c, {"a": (closed, up), "b": (closed, up), "c": (closed, closed)})
        began = time.monotonic()
        with socket.create_connection(("127.0.0.1", port), BOUND) as client:
            self.assertEqual(client.recv(1), b"")
        self.assertGreater(time.monotonic() - began, HOLD)


class ClosedPorts(LinksCase):
    def start(self, c):
        for m in c.members:
            m.overrides["backup"] = None
        c.start()
        return c.wait_links()

    def close_ports(self, c, member, interrupt):
        """Interrupts its agent after a switchover, and tries again if that came too late."""
        def attempt():
            c.lead_by(member)
            c.lead_by(c.others(member)[0])
            member.freeze_agent()
            if listens(member.pg_port) or listens(member.tls_port):
                return member.agent.resume()
            interrupt()
            return True
        c.wait("both ports are closed", attempt, BOUND)

    def test_killed_agent_and_taken_port(self):
        c = self.cluster(2)
        for m in c.members:
            m.serve_own(c.issue())
        former = self.start(c)
        server, load = former.server_pid(), self.start_load(c)
        self.close_ports(c, former, former.agent.kill)
        with socket.create_server(("127.0.0.1", former.pg_port)):
            former.start_agent()
            former.wait_problem("redis.port-closed", str(former.pg_port))
            self.assertTrue(listens(former.tls_port))
            self.assertEqual([former.http(path)[0] for path in ("/readyz", "/replica")], [503, 503])
            other = c.wait_links()

            def refused():
                other.ctl("switchover", "--yes", check=False)
                return any("open.failed" in line for line in former.decisions())
            c.wait("a refused promotion", refused, BOUND, 1)
            c.wait("the other leads again", other.accepts_writes, BOUND)
        c.wait_green()
        self.assertEqual(former.server_pid(), server)
        self.finish(c, load)

    def check_a_crash(self, c):
        """Whoever is still routed to the former primary must be refused, not told READONLY."""
        former = self.start(c)
        began = time.monotonic()
        former.kill_server()
        c.wait("the server has ended", lambda: not (listens(former.pg_port) or listens(former.tls_port)), BOUND, 0.001)
        c.wait("a port is open", lambda: listens(former.pg_port) or listens(former.tls_port), BOUND, 0.005)
        self.assertGreater(time.monotonic() - began, HOLD)
        self.assertIsNot(c.wait_links(), former)
        c.wait_green()
        c.lead_by(former)
        c.wait_links()
        self.assertEqual((listens(former.pg_port), listens(former.tls_port)), ("tls/required" not in c.overrides, True))

    def test_a_crash(self):
        self.check_a_crash(self.cluster(3))

    def test_a_crash_after_which_the_tls_port_is_taken(self):
        """That costs the member its TLS links, as after any start, but not its clients."""
        c = self.cluster(3)
        former = self.start(c)
        former.kill_server()
        c.wait("the server has ended", lambda: not listens(former.tls_port), BOUND, 0.001)
        with socket.create_server(("127.0.0.1", former.tls_port)):
            c.wait("it is a ready replica", lambda: listens(former.pg_port) and former.http("/replica")[0] == 200, BOUND)
            self.assertNotIn("redis.port-closed", [p["id"] for p in former.status().get("problems", [])])
        c.wait("it has its TLS port", lambda: listens(former.tls_port), BOUND)
        c.wait_green()

    def test_a_crash_with_tls_required(self):
        c = self.cluster(3)
        c.overrides["tls/required"] = True
        self.check_a_crash(c)

    def test_a_crash_with_a_tls_port_of_the_users(self):
        c = self.cluster(3)
        for m in c.members:
            m.serve_own(c.issue())
        self.check_a_crash(c)

    def test_the_way_back_with_tls_required(self):
        c = self.cluster(2)
        c.overrides["tls/required"] = True
        first = self.start(c)
        self.close_ports(c, first, first.agent.resume)
        c.lead_by(first)
        c.wait("it leads", lambda: c.announced_primary() is first, BOUND)
        self.assertTrue(listens(first.tls_port))
        c.wait_green()
        self.assertEqual([(listens(m.pg_port), listens(m.tls_port)) for m in c.members], [(False, True)] * 2)
        self.assertEqual(sum(m.copies() for m in c.members), 1)

    def test_an_agent_waits_unless_min_replicas_needs_its_member(self):
        def seconds_to_stop(c):
            former, began = c.wait_ready(BOUND), time.monotonic()
            former.agent.terminate(BOUND)
            took = time.monotonic() - began
            self.assertTrue(listens(former.pg_port))
            former.start_agent()
            return took
        with RedisCluster(2, min_replicas=1) as c:
            c.start().wait("a stop without the hold", lambda: seconds_to_stop(c) < HOLD, BOUND)
        with RedisCluster(3, min_replicas=1) as c:
            c.start().wait("a stop with the hold", lambda: seconds_to_stop(c) >= HOLD, BOUND)

    def test_the_successor_crashes(self):
        """Only the member with closed ports has what WAIT confirmed."""
        c = self.cluster(2)
        first = self.start(c)
        load, other = self.start_load(c), c.others(first)[0]
        c.lead_by(other)
        self.assertTrue(load.wait_acked(member=other.name))
        other.kill_server()
        c.wait("it leads again", first.accepts_writes, BOUND)
        self.finish(c, load)


if __name__ == "__main__":
    main()
