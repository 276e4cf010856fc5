#!/usr/bin/env python3
"""Three agents with their shims and real RabbitMQ nodes, under a confirming publisher and an acknowledging consumer: they found one cluster from
blank disks, an agent's end stops no broker, a lost disk is repaired and shown step by step, a restart and a pod's end wait for their turn, a member
is taken out. No confirmed message is lost; no person does more than ask."""
import json
import os
import shutil
import signal
import time
import unittest

import pika

import procs
from rabbit_agents import RabbitAgents
from rabbit_load import Load
from rabbit_servers import LOOPBACK, wait


class Agents(unittest.TestCase):
    longMessage = True

    @classmethod
    def setUpClass(cls):
        cls.scratch = procs.Scratch(prefix="mainstay-rabbit-")
        cls.addClassCleanup(cls.scratch.close)
        cls.agents = RabbitAgents(cls.scratch)
        cls.addClassCleanup(cls.agents.close)
        cls.pods = cls.agents.pods
        for p in cls.pods:
            declared = p.write("topology.json", json.dumps({"vhosts": [{"name": "shop", "defaultQueueType": "quorum"}], "queues": [{"name": "orders", "vhost": "shop"}]}), 0o600)
            p.overrides.update({"rabbitmq/topology_file": declared, "rabbitmq/topology_interval": "5s", "rabbitmq/backup_dir": p.volume + "/backups"})
        begin = time.monotonic()
        cls.agents.start()
        cls.agents.wait_healthy()
        print(f"bootstrapped: three blank members healthy after {time.monotonic() - begin:.1f} s", flush=True)
        cls.load = Load([p.node.port for p in cls.pods])
        cls.addClassCleanup(cls.load.close)

    def report(self, what):
        """How a test ended; messages flow."""
        before = self.load.account()["confirmed"]
        wait("messages are confirmed", lambda: self.load.account()["confirmed"] > before + 20, 60)
        print(f"{self._testMethodName}: {what}; {self.load.account()}", flush=True)

    def test_01_bootstrapped_once(self):
        self.assertEqual(len(self.agents.logged("start.found")), 1)
        self.assertEqual(len(self.agents.logged("start.join")), 2)
        leading = [p.metrics()["mainstay_rabbitmq_maintenance_leader"].value() for p in self.pods]
        self.assertEqual(sorted(leading), [0, 0, 1])

    def test_01_the_leader_alone_keeps_the_definitions(self):
        def reporting():
            return [p for p in self.pods if p.agent.running() and p.status()["broker"].get("upkeep")]
        leader = self.agents.leader()
        other = next(p for p in self.pods if p is not leader)
        code, said = self.agents.mainstay(other, "broker", "topology", "--apply")
        self.assertEqual(code, 0, said)
        wait("the leader alone tells of it", lambda: reporting() == [leader], 30)
        wait("its backup", lambda: os.path.isdir(leader.volume + "/backups"), 30)
        self.assertFalse(os.path.exists(other.volume + "/backups"))
        begin = time.monotonic()
        leader.agent.kill()
        wait("another one goes on", lambda: reporting() and os.path.isdir(reporting()[0].volume + "/backups"), 90)
        self.assertEqual(self.agents.mainstay(reporting()[0], "broker", "topology")[0], 0)
        leader.start_agent()
        self.agents.wait_healthy()
        self.report(f"another leader goes on after {time.monotonic() - begin:.1f} s")

    def test_02_an_agents_end_stops_no_broker(self):
        beams = [p.beam() for p in self.pods]
        for p in self.pods:
            p.agent.kill()
        time.sleep(2)
        self.assertEqual([p.beam() for p in self.pods], beams)
        for p in self.pods:
            p.start_agent()
        self.agents.wait_healthy()
        self.assertEqual([p.beam() for p in self.pods], beams)
        self.report("three agents killed")

    def test_03_a_lost_disk_is_repaired_and_shown(self):
        begin = time.monotonic()
        joined = len(self.agents.logged("repair.joined"))  # the bootstrap's two
        victim = self.pods[0]
        self.agents.lose_disk(victim)
        steps = set()

        def seen():
            for p in self.pods[1:]:
                steps.update(w for w in p.status()["broker"].get("work", []) if w.startswith("repairing a,"))
            return len(self.agents.logged("repair.joined")) > joined and not self.agents.health_problem()
        wait("repaired", seen, 300, 0.2)
        self.assertIn("repairing a, step 2 of 5: joining the cluster", steps)
        self.assertEqual(len(self.agents.logged("repair.joined")), joined + 1, "repaired once")
        self.report(f"healthy after {time.monotonic() - begin:.1f} s, shown {sorted(steps)}")

    def test_04_restarts_asked_for_come_one_by_one(self):
        begin = time.monotonic()
        most = self.agents.restart_all()
        self.assertEqual(most, 1, "never two down")
        self.agents.wait_healthy()
        self.assertEqual(len(self.agents.logged("token.grant")), 3)
        self.report(f"all restarted after {time.monotonic() - begin:.1f} s")

    def test_05_a_pods_end_waits_for_its_turn(self):
        """Twice: the second time by an agent that was there before its broker, as in a pod."""
        pod = self.pods[1]
        for _ in range(2):
            begin, drains = time.monotonic(), len(self.agents.logged("token.drain"))
            os.kill(pod.shim.pid, signal.SIGTERM)
            wait("its shim ends", lambda: not pod.shim.running(), 120)
            self.assertEqual(len(self.agents.logged("token.drain")), drains + 1, pod.tail())
            pod.agent.terminate(20)
            took = time.monotonic() - begin
            pod.start()
            self.agents.wait_healthy()
            self.report(f"ended in order after {took:.1f} s, healthy after {time.monotonic() - begin:.1f} s")

    def test_05_drains_to_the_end_before_it_stops(self):
        """RabbitMQ calls itself drained as soon as it begins. Here a client's connection that does not close holds it up, before any queue has moved."""
        pod = next(p for p in self.pods if p is not self.agents.leader())
        client = pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, pod.node.port, heartbeat=0))
        client.channel().queue_declare("led-here", durable=True, arguments={"x-queue-type": "quorum", "x-queue-leader-locator": "client-local"})
        port = client._impl._transport._sock.getsockname()[1]  # pylint: disable=protected-access
        pod.node.eval("register(holder, spawn(fun() -> [erlang:suspend_process(P) || P <- rabbit_networking:local_connections(), "
                      f"rabbit_networking:connection_info(P, [peer_port]) =:= [{{peer_port, {port}}}]], receive go -> ok after 120000 -> ok end end)).")
        drains, stops, beam = len(self.agents.logged("token.drain")), len(self.agents.logged("token.stop")), pod.beam()
        code, said = self.agents.mainstay(pod, "restart", pod.name)
        self.assertEqual(code, 0, said)
        wait("it drains", lambda: len(self.agents.logged("token.drain")) > drains, 120)
        time.sleep(10)
        self.assertEqual(len(self.agents.logged("token.stop")), stops, "it stopped in the middle of it")
        self.assertRegex(" ".join(pod.status()["broker"]["work"]), "still the leader of [1-9]")
        begin = time.monotonic()
        pod.node.eval("holder ! go.")
        wait("it stops", lambda: len(self.agents.logged("token.stop")) > stops, 60)
        stopped = time.monotonic() - begin
        wait("it restarts", lambda: pod.beam() not in (None, beam), 120)
        self.agents.wait_healthy()
        self.report(f"stopped {stopped:.1f} s after the connection closed, healthy after {time.monotonic() - begin:.1f} s")

    def test_06_a_drain_stays_until_it_is_taken_back(self):
        begin, pod = time.monotonic(), next(p for p in self.pods if p is not self.agents.leader())
        beam = pod.beam()
        code, out = self.agents.mainstay(pod, "fence", pod.name)
        self.assertEqual(code, 0, out)
        wait("it is drained", lambda: pod.state() == "draining", 120)
        self.assertEqual(pod.get("/readyz")[0], 503)
        drained, other = time.monotonic() - begin, next(p for p in self.pods if p is not pod)
        code, out = self.agents.mainstay(other, "restart", other.name)
        self.assertEqual(code, 0, out)
        time.sleep(10)
        self.assertIsNotNone(other.beam())
        self.assertEqual(pod.state(), "draining", "it stays")
        grants = len(self.agents.logged("token.grant"))
        code, out = self.agents.mainstay(pod, "unfence", pod.name)
        self.assertEqual(code, 0, out)
        wait("the other has its turn", lambda: len(self.agents.logged("token.grant")) > grants, 120)
        self.agents.wait_healthy()
        self.assertEqual(pod.beam(), beam, "drained, not restarted")
        self.report(f"drained after {drained:.1f} s, healthy after {time.monotonic() - begin:.1f} s")

    def test_07_a_member_is_reinitialized(self):
        begin, pod = time.monotonic(), next(p for p in self.pods if p is not self.agents.leader())
        joined, mark = len(self.agents.logged("repair.joined")), os.path.join(pod.data, "of-before")
        os.mkdir(mark)
        code, out = self.agents.mainstay(pod, "reinit", pod.name)
        self.assertEqual(code, 0, out)
        wait("it was taken in again", lambda: len(self.agents.logged("repair.joined")) > joined, 300, 0.5)
        self.agents.wait_healthy()
        self.assertFalse(os.path.exists(mark))
        self.assertEqual(len(self.agents.logged("wipe.anew")), 1)
        self.assertEqual(len(self.agents.logged("repair.joined")), joined + 1, "once")
        self.report(f"healthy after {time.monotonic() - begin:.1f} s")

    def test_08_what_means_nothing_is_refused(self):
        code, out = self.agents.mainstay(self.agents.leader(), "switchover")
        self.assertNotEqual(code, 0)
        self.assertIn("RabbitMQ has no primary", out)

    def test_09_nothing_was_lost(self):
        account = self.load.finish()
        print(account, flush=True)
        self.assertGreater(account["confirmed"], 100)
        self.assertEqual(account["lost_count"], 0, account)

    def test_10_a_member_is_taken_out(self):
        begin, gone = time.monotonic(), next(p for p in self.pods if p is not self.agents.leader())
        code, out = self.agents.mainstay(self.agents.leader(), "forget", gone.name)
        self.assertEqual(code, 0, out)
        rest = [p for p in self.pods if p is not gone]
        wait("it is stopped", lambda: gone.beam() is None, 120)
        self.agents.wait_healthy(pods=rest)
        self.assertIsNone(gone.beam(), "it stays down")
        print(f"taken out after {time.monotonic() - begin:.1f} s: {json.dumps(gone.status()['broker'].get('work'))}", flush=True)

    def test_11_members_of_the_configuration_change_while_all_run(self):
        """The member that was taken out leaves the configuration, and comes back into it with another disk."""
        rest = [p for p in self.pods if p.beam()]
        (gone,) = [p for p in self.pods if p not in rest]
        agents, beams = [p.agent.pid for p in rest], [p.beam() for p in rest]
        gone.close()
        missed = f"the agent of {gone.name} does not answer"
        wait("it is missed", lambda: missed in self.agents.leader().status()["broker"].get("work", []), 30)
        self.agents.name_members(rest)
        wait("it is missed no more", lambda: not any(missed in p.status()["broker"].get("work", []) for p in rest), 30)
        self.load.close()  # two consumers of the same queues would each miss what the other has
        load, begin = Load([p.node.port for p in rest]), time.monotonic()
        self.addCleanup(load.close)
        shutil.rmtree(gone.volume)
        os.mkdir(gone.volume, 0o700)
        gone.own(gone.volume)
        self.agents.name_members(self.pods)
        gone.start()
        self.agents.wait_healthy()
        self.assertEqual([p.agent.pid for p in rest if p.agent.running()], agents, "no agent was restarted")
        self.assertEqual([p.beam() for p in rest], beams, "nor a broker")
        account = load.finish()
        print(f"taken in by the configuration alone after {time.monotonic() - begin:.1f} s: {account}", flush=True)
        self.assertEqual(account["lost_count"], 0)
        self.assertLess(account["longest_gap"], 10)


if __name__ == "__main__":
    os.environ.setdefault("PYTHONDONTWRITEBYTECODE", "1")
    unittest.main(verbosity=2, failfast=True)
