#!/usr/bin/env python3
"""docs/STATUS.md shows what the programs print. Each test brings a cluster of the demo into the situations of the page's sections and runs their commands.

If the output has changed on purpose, copy it from the failure into the page."""
import os
import re
import signal
import subprocess
import time

import procs
import shown
from base import BOUND, main
from harness import Cluster
from rabbit_agents import RabbitAgents
from rabbit_beside import AGENT
from redis_harness import RedisCluster
from source_sites import SourceCase
from upgrade_cluster import UpgradeCase

SECTIONS = {heading: shown.sessions(text) for heading, text in re.findall(r"^#+ (.*)\n((?:(?!#).*\n)*)", shown.page("docs/STATUS.md"), re.M)}


class StatusPage(SourceCase, UpgradeCase):
    def shows(self, heading, addresses):
        """The commands are repeated while the cluster settles."""
        self.assertTrue(SECTIONS[heading], f"'{heading}' shows no command")
        env = {"PATH": f"{os.path.dirname(AGENT)}:/usr/bin:/bin", "MAINSTAY_ADDRESS": ",".join(addresses)}
        for command, output in SECTIONS[heading]:
            end = time.monotonic() + BOUND
            while True:
                real = subprocess.run(["/bin/sh", "-c", command], env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False).stdout
                wrong = shown.differences(output, real)
                if not wrong:
                    break
                if time.monotonic() > end:
                    self.fail("\n".join([f"{heading}: {command}", *wrong, real]))
                time.sleep(0.5)

    def started(self, cluster):
        self.addCleanup(cluster.close)
        cluster.start()
        return cluster, [m.peer for m in cluster.members]

    @staticmethod
    def both_vote(c):
        """Returns the primary. Until then one standby alone may take over."""
        primary = c.wait_ready()
        c.wait("both standbys vote", lambda: all(len(s["durability"].get("voters", [])) == 2 for s in c.statuses().values()), BOUND)
        return primary

    @staticmethod
    def kill(c, *members, heard=("offset", "timeline")):
        """The row of a dead member is its last heartbeat. The page shows members that had told the others their position."""
        def told():
            return all(s and all(int(row.get(field, 0)) for row in s["members"] for field in heard) for s in c.statuses().values())

        c.wait("each agent knows every member's position", told, BOUND)
        # The agents first: one that outlives another member's database by a moment would record that.
        procs.send([m.agent.pid for m in members] + [pid for m in members for pid in m.all_pids()], signal.SIGKILL)
        for m in members:
            m.kill_all()

    def test_postgresql(self):
        c, addresses = self.started(Cluster(3))
        c.prepare()
        first = self.both_vote(c)
        self.shows("A healthy cluster", addresses)
        self.kill(c, first)
        second = c.wait_ready()
        self.shows("A member is gone", addresses)
        self.shows("Why did the primary change?", addresses)
        first.start()
        self.both_vote(c)
        self.shows("Exit statuses and `--check`", addresses)
        self.kill(c, second, first)
        self.shows("There is no primary", addresses)
        procs.send([pid for m in c.members for pid in m.all_pids()], signal.SIGKILL)
        self.shows("No agent answers", addresses)

    def test_source(self):
        site, _ = self.beside_plain(3)
        site.start().wait_following()
        self.shows("The cluster follows a source", [m.peer for m in site.members])

    def test_upgrade(self):
        c = self.cluster(overrides={"upgrade/hold": "0s"}).begin()
        c.upgrade()
        c.wait_major("18")
        self.shows("A major upgrade", [m.peer for m in c.members])

    def test_redis(self):
        c, addresses = self.started(RedisCluster(3))
        first = c.wait_ready()
        self.shows("Redis", addresses)
        first.ask("SET", "greeting", "hello")
        c.caught_up(first)
        self.kill(c, first, heard=["offset"])
        c.wait_ready()
        self.shows("Redis after a failover", addresses)

    def test_rabbitmq(self):
        scratch = procs.Scratch()
        self.addCleanup(scratch.close)
        agents = RabbitAgents(scratch)
        self.addCleanup(agents.close)
        for pod in agents.pods:
            pod.add_user_at_boot()
        agents.start()
        agents.wait_healthy()
        agents.pods[0].wait_green()
        addresses = [pod.peer for pod in agents.pods]
        self.shows("RabbitMQ", addresses)
        drained = next(pod for pod in agents.pods if pod is not agents.leader())
        self.assertEqual(agents.mainstay(drained, "fence", drained.name)[0], 0)
        drained.wait_state("draining")
        self.shows("A broker does not serve", addresses)

    def test_every_section_with_output_is_run(self):
        run = re.findall(r'self\.shows\("(.*)",', shown.page("test/integration/test_status_page.py"))
        self.assertCountEqual([heading for heading, sessions in SECTIONS.items() if sessions], run)

    def test_other_words_are_noticed(self):
        real = "b  replica  streaming  0 B\na  primary  running\nLock        ok, changed 1.2s ago,\n            valid\n"
        shown_whole = "b primary running\nc replica streaming 1.6 kB\nLock ok, changed 30ms ago, valid\n"
        self.assertEqual(shown.differences(shown_whole, real), [])
        self.assertEqual(shown.differences("...\na primary running\n", real), [])
        for wrong in ("a primary running\n", "...\na leader running\n", shown_whole + "a replica streaming 0 B\n", shown_whole.replace("valid", "lost")):
            self.assertTrue(shown.differences(wrong, real), wrong)
        self.assertTrue(shown.differences("0\n", "1\n"))


if __name__ == "__main__":
    main()
