#!/usr/bin/env python3
"""What machines and networks do to three RabbitMQ nodes with their agents, each in a network of its own, under a confirming publisher and an
acknowledging consumer: killed, frozen, stopped together, without memory, without disks, cut off from one, from one way, from everybody. After each
the cluster is healthy by itself, it is the same one, every queue has three replicas, and messages flow; at the end no confirmed message is missing."""
import json
import os
import pathlib
import shutil
import signal
import time
import unittest

import procs
from harness import KEEP, has_failed
from rabbit_load import Load
from rabbit_net import NetAgents
from rabbit_servers import has_khepri, wait

STAYS = 30  # seconds of a cut: longer than Erlang needs to notice it (net_ticktime 15)
# Each step as it goes on record or is carried out. The wait for replicas, after repair.grown, may be over before it is logged.
REPAIR = ("repair.begin", "repair.forget", "repair.joining", "repair.joined", "repair.grow", "repair.grown", "repair.synced")


class Faults(unittest.TestCase):
    longMessage = True

    @classmethod
    def setUpClass(cls):
        if os.geteuid() != 0:
            raise unittest.SkipTest("networks of their own need root")
        cls.scratch = procs.Scratch(prefix="mainstay-rabbit-")
        cls.addClassCleanup(cls.scratch.close)
        # Of several that end together only one gets the restart token; the others wait so long for it.
        cls.agents = NetAgents(cls.scratch, term_wait=5)
        cls.addClassCleanup(cls.agents.close)
        cls.pods = cls.agents.pods
        cls.agents.start()
        cls.agents.wait_healthy()
        cls.lock = pathlib.Path(cls.pods[0].overrides["election/path"])
        cls.cluster_id = cls.plan()["cluster_id"]
        cls.load = Load(cls.agents.addresses(), where=cls.agents.switch.pid)
        cls.addClassCleanup(cls.load.close)

    @classmethod
    def plan(cls):
        """As it is stored; {}: there is none."""
        try:
            return json.loads(json.loads((cls.lock / "memory" / "lock.json").read_text())["state"])
        except FileNotFoundError:
            return {}

    def enrolled(self):
        """The members that the plan has as such, and whose disks name this cluster."""
        members = {entry["name"] for entry in self.plan().get("members", []) if entry["state"] == "member"}
        return [p for p in self.pods if p.name in members and json.loads(pathlib.Path(p.data + ".mainstay").read_text())["marker"] == self.cluster_id]

    def replicas(self):
        """Of each quorum queue."""
        text = self.pods[0].broker_ctl("eval", "[length(maps:get(nodes, amqqueue:get_type_state(Q))) || Q <- rabbit_amqqueue:list_by_type(quorum)].")
        return json.loads(text)

    def save_logs_if_failed(self):
        for p in self.pods if KEEP and has_failed(self) else ():
            to = pathlib.Path(KEEP, self.id(), p.name)
            to.mkdir(parents=True, exist_ok=True)
            for path in filter(os.path.exists, (p.agent_log, p.shim_log, p.out)):
                shutil.copy(path, to)

    def setUp(self):
        self.addCleanup(self.save_logs_if_failed)
        self.load.mark()
        self.begin, self.before = time.monotonic(), {row: len(self.agents.logged(row)) for row in ("repair.begin", "repair.joined", "adopt")}

    def tearDown(self):
        self.agents.mend()
        self.agents.wait_healthy()
        wait("all are on record, and their disks are marked", lambda: self.enrolled() == self.pods, 60)
        # A repair whose plan was deleted is not on record while it adds replicas; the next lost disk would cost a queue its quorum.
        wait("every queue has three replicas", lambda: self.replicas() == [3, 3, 3], 60)
        took, before = time.monotonic() - self.begin, self.load.account()["confirmed"]
        wait("messages are confirmed", lambda: self.load.account()["confirmed"] > before + 20, 60)
        a = self.load.account()
        print(f"{self._testMethodName}: healthy after {took:.1f} s; without a confirm {a['longest_gap']} s, without a message {a['consumer_gap']} s", flush=True)
        self.assertEqual({self.plan()["cluster_id"], *(p.status()["broker"].get("cluster_id") for p in self.pods)}, {self.cluster_id}, "another cluster")
        self.assertEqual([len(self.agents.logged(row)) for row in ("found.propose", "start.found", "found.done")], [1, 1, 1], "bootstrapped once")

    def more(self, row):
        return len(self.agents.logged(row)) - self.before[row]

    def leader(self):
        """(the maintenance leader, the two others)"""
        wait("somebody leads", self.agents.leader, 60)
        lead = self.agents.leader()
        return lead, [p for p in self.pods if p is not lead]

    def kill_node(self, pod):
        beam = pod.beam()
        os.kill(beam, signal.SIGKILL)
        return beam

    # ---- processes ----

    def test_01_each_broker_killed(self):
        for p in self.pods:
            beam = self.kill_node(p)
            wait("another process", lambda p=p, beam=beam: p.beam() not in (None, beam), 60)
            self.agents.wait_healthy()
        self.assertEqual(self.more("repair.begin"), 0, "nothing was to be repaired")

    def test_02_everything_killed_at_once(self):
        for p in self.pods:
            p.agent.kill()
        for p in self.pods:
            self.kill_node(p)
            p.shim.kill()
        for p in self.pods:
            p.start()

    def test_03_the_leaders_broker_frozen(self):
        lead, others = self.leader()
        beam = lead.beam()
        os.kill(beam, signal.SIGSTOP)
        try:
            lead.wait_state("hung", timeout=60)
            self.assertEqual(lead.get("/readyz")[0], 503)
            wait("another leads the maintenance", lambda: self.agents.leader() in others, 90)
            confirmed = self.load.account()["confirmed"]
            wait("the others take messages", lambda: self.load.account()["confirmed"] > confirmed + 20, 30)
        finally:
            os.kill(beam, signal.SIGCONT)

    def seed(self):
        """(the member that bootstrapped the cluster, the two others). RabbitMQ 3.10 keeps all drain flags on that one."""
        seed = next(p for p in self.pods if p.lines(action="broker.maintenance", reason="start.found"))
        return seed, [p for p in self.pods if p is not seed]

    @unittest.skipIf(has_khepri(), "Khepri has no partitions to heal")
    def test_03a_a_frozen_broker_wakes_up_partitioned(self):
        """pause_minority misses a node that reconnects before it counts its peers. Here it always does."""
        seed, (pod, other) = self.seed()
        pod.broker_ctl("eval", "application:set_env(rabbit, cluster_partition_handling, ignore).")
        beam, heals = pod.beam(), len(self.agents.logged("heal.restart"))
        os.kill(beam, signal.SIGSTOP)
        try:
            wait("the others miss it", lambda: all(len(p.status()["broker"].get("running", [])) == 2 for p in (seed, other)), 60)
        finally:
            os.kill(beam, signal.SIGCONT)
        wait("it is restarted", lambda: pod.beam() not in (None, beam), 120)
        self.agents.wait_healthy()
        self.assertEqual(len(self.agents.logged("heal.restart")), heals + 1)

    def test_03b_a_drained_member_serves_while_the_seed_is_down(self):
        seed, (pod, _) = self.seed()
        self.assertEqual(self.agents.mainstay(pod, "fence", pod.name)[0], 0)
        pod.wait_state("draining", timeout=120)
        revived = len(self.agents.logged("revive"))
        seed.agent.kill()  # or it would start the broker again
        self.kill_node(seed)
        try:
            wait("it serves again", lambda: len(self.agents.logged("revive")) > revived, 60)
            confirmed = self.load.account()["confirmed"]
            wait("the queues have a quorum", lambda: self.load.account()["confirmed"] > confirmed + 20, 60)
        finally:
            self.agents.mainstay(pod, "unfence", pod.name)
            seed.start_agent()

    def test_04_the_leaders_agent_frozen(self):
        lead, others = self.leader()
        beams = [p.beam() for p in self.pods]
        lead.agent.pause_without_flock(self.lock)
        try:
            wait("another leads the maintenance", lambda: others[0].status().get("leader") in [p.name for p in others], 90, 0.5)
        finally:
            lead.agent.resume()
        self.agents.wait_healthy()
        self.assertEqual([p.beam() for p in self.pods], beams, "no broker was touched")

    def test_05_stopped_one_after_the_other_started_together(self):
        for p in self.pods:
            self.assertTrue(p.shim.terminate(90))
            p.agent.terminate(10)
        for p in self.pods:  # the one that stopped last starts last
            p.start()

    def test_06_an_alarm(self):
        lead, others = self.leader()
        runs = [p.beam() for p in self.pods]
        others[0].broker_ctl("set_vm_memory_high_watermark", "absolute", "1MB")
        others[0].wait_state("blocked", timeout=60)
        confirmed = self.load.account()["confirmed"]
        time.sleep(5)
        self.assertLess(self.load.account()["confirmed"] - confirmed, 5, "nobody publishes anywhere")
        self.assertEqual([p.get("/readyz")[0] for p in self.pods], [200] * 3, "consumers go on")
        others[0].broker_ctl("set_vm_memory_high_watermark", "absolute", "1GB")
        others[0].wait_state("running", timeout=60)
        self.assertEqual([p.beam() for p in self.pods], runs)
        self.assertEqual(self.agents.leader(), lead)

    # ---- what is remembered ----

    def test_07_lock_and_memory_deleted(self):
        """The second time just after a disk was lost."""
        def delete():
            for name in ("lock.json", "memory/lock.json"):
                (self.lock / name).unlink(missing_ok=True)
        delete()
        wait("on record again", lambda: self.more("adopt") == 1 and self.plan().get("cluster_id") == self.cluster_id, 60)
        self.agents.lose_disk(self.pods[1])
        time.sleep(1)
        delete()
        wait("the repair began", lambda: self.more("repair.begin") > 0, 90)

    def test_08_each_loses_its_disk(self):
        for n, p in enumerate(self.pods, 1):
            self.agents.lose_disk(p)
            wait(f"{p.name} was taken in again", lambda n=n: self.more("repair.joined") == n, 300, 0.5)
            self.agents.wait_healthy()
            self.assertEqual(self.replicas(), [3, 3, 3], p.name)
        self.assertEqual(self.more("repair.joined"), 3, "each was repaired once")

    def test_09_agents_killed_at_each_step_of_a_repair(self):
        """The leader's and that of the member."""
        victim = self.pods[2]
        for row in REPAIR:
            before, joined = len(self.agents.logged(row)), self.more("repair.joined")
            self.agents.lose_disk(victim)
            wait(f"{row} is reached", lambda row=row, before=before: len(self.agents.logged(row)) > before, 120, 0.05)
            killed = {self.agents.leader(), victim} - {None}
            for p in killed:
                p.agent.kill()
            for p in killed:
                p.start_agent()
            self.agents.wait_healthy()
            self.assertLessEqual(self.more("repair.joined") - joined, 2, f"{row}: not repaired over and over")
            self.assertEqual(self.replicas(), [3, 3, 3], row)

    # ---- the network ----

    def cut(self, ways, served=True):
        with self.load.partition():
            for sender, to in ways:
                self.agents.drop(sender, to)
            time.sleep(STAYS)
            if served:
                confirmed = self.load.account()["confirmed"]
                wait("somebody takes messages", lambda: self.load.account()["confirmed"] > confirmed + 20, 60)
            self.agents.mend()
            self.agents.wait_healthy()

    def test_10_a_member_cut_off_from_both(self):
        lead, others = self.leader()
        self.cut([(lead, o) for o in others] + [(o, lead) for o in others])

    def test_10a_the_publishers_member_cut_off_from_both(self):
        """The publisher waits for a confirm, which has no timeout, until that member closes its connection."""
        alone = self.pods[self.agents.addresses().index(self.load.account()["publisher_at"])]
        others = [p for p in self.pods if p is not alone]
        self.cut([(alone, o) for o in others] + [(o, alone) for o in others])

    def test_11_two_members_do_not_see_each_other(self):
        """Both pause until they do, and the third is alone: RabbitMQ's own way with such a cut. Nobody serves; nothing is lost."""
        lead, others = self.leader()
        self.cut([(lead, others[0]), (others[0], lead)], served=False)

    def test_12_one_way(self):
        lead, others = self.leader()
        self.cut([(lead, others[0])], served=False)

    def test_90_nothing_was_lost(self):
        try:
            account = self.load.finish()
        finally:
            type(self).load = Load(self.agents.addresses(), 1, where=self.agents.switch.pid)  # for what comes after each test
            self.addClassCleanup(self.load.close)
        print(account, flush=True)
        self.assertGreater(account["confirmed"], 100)
        self.assertEqual(account["lost_count"], 0, account)


if __name__ == "__main__":
    os.environ.setdefault("PYTHONDONTWRITEBYTECODE", "1")
    unittest.main(verbosity=2, failfast=True)
