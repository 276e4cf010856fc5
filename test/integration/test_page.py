#!/usr/bin/env python3
"""The coordinator's page in a real browser, over a real cluster and over a thousand made-up ones. Skipped where there is no Chromium.

MAINSTAY_PICTURES=DIR keeps what was seen; the pictures in docs/images are made so.
"""
import json
import os
import subprocess
import time
import unittest
import urllib.error
import urllib.request

import browser
import procs
from base import BOUND, main, say
from browser import NARROW, WIDE, Browser
from coordinator_case import CoordinatorCase
from portbook import PortBook

PICTURES = os.environ.get("MAINSTAY_PICTURES")
BUILD = os.environ.get("MAINSTAY_BUILD") or os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../build/release")
MANY = 1000


def keep(b, name, looks=((WIDE, False), (WIDE, True), (NARROW, False))):
    for size, dark in looks if PICTURES else ():
        b.look(size, dark)
        time.sleep(0.6)
        b.picture(os.path.join(PICTURES, f"{name}{'-narrow' if size == NARROW else ''}{'-dark' if dark else ''}.png"))
    if PICTURES:
        b.look()


@unittest.skipIf(browser.missing(), browser.missing())
class OneCluster(CoordinatorCase):
    def url(self):
        return f"http://127.0.0.1:{self.c.leading_coordinator().http_port}/"

    def post(self, body, headers):
        request = urllib.request.Request(self.url() + "api/change", json.dumps(body).encode(), headers, method="POST")
        try:
            return urllib.request.urlopen(request, timeout=10).status
        except urllib.error.HTTPError as e:
            return e.code

    def test_what_it_shows_and_a_switchover_by_it(self):
        old, target = self.c.primary(), self.standby()
        with Browser() as b:
            b.open(self.url())
            b.wait("the leader has its card", lambda: old.name in b.text(".leader-side") and "accepts writes" in b.text(".leader-side"))
            b.wait("both replicas stream", lambda: b.text(".followers").count(f"streams from {old.name}") == 2)
            self.assertIn("Lease valid for", b.text(".lease"))
            b.wait("decisions", lambda: b.count(".timeline li") > 3)
            keep(b, "cluster")

            # By keys alone: to the newest decision, and into its why.
            b.run("document.querySelector('.timeline details > summary').focus()")
            b.press("ENTER")
            b.wait("the why is open", lambda: "Epoch" in b.text(".timeline details[open] dl"))
            keep(b, "why", ((WIDE, False),))

            b.run("""for (const card of document.querySelectorAll('.follower .member'))
                       if (card.querySelector('b').textContent === arguments[0]) card.querySelector('.menu').open = true""", target.name)
            b.click(".menu[open] button", "Make it the primary")
            b.wait("what would happen", lambda: f"hands over to {target.name}" in b.text("dialog"))
            keep(b, "switchover", ((WIDE, False), (WIDE, True)))
            b.click("dialog button", "Switch over")
            b.wait("the plan is through", lambda: b.count(".plan.done") == 1, BOUND)
            b.wait("the new leader has its card", lambda: target.name in b.text(".leader-side"), BOUND)
            self.assertEqual(b.problems(), [])
        self.assertEqual(self.c.primary().name, target.name)

    def test_trouble_is_seen_without_a_reload(self):
        target = self.standby()
        with Browser() as b:
            b.open(self.url())
            b.wait("it is healthy", lambda: "healthy" in b.text(".badge"))
            target.kill_all()
            b.wait("it is missed", lambda: f"{target.name} is unreachable" in b.text(".problem"), BOUND)
            b.wait("its line is cut", lambda: b.count(".edge.cut") == 1, BOUND)
            keep(b, "trouble")
            target.start()
            self.c.wait_ready(BOUND)
            b.wait("it is healthy again", lambda: "healthy" in b.text(".badge"), BOUND)
            self.c.leading_coordinator().proc.kill()
            b.wait("it says that it is not live", lambda: b.count("#live.off") == 1)

    def test_who_is_refused(self):
        change = {"cluster": self.c.name, "verb": "pause", "id": "test-12345678"}
        self.assertEqual(self.post(change, {}), 403, "without the header that other sites cannot send")
        self.assertEqual(self.post(change, {"X-Mainstay-Intent": "change", "Origin": "http://evil.example"}), 403)
        self.assertEqual(self.post(change, {"X-Mainstay-Intent": "change", "Host": "evil.example"}), 403)
        self.assertFalse(self.c.clusters()[self.c.name]["paused"])


@unittest.skipIf(browser.missing(), browser.missing())
class ManyClusters(unittest.TestCase):
    """The agents are made up (bench/coordinator/agents.cc) and speak the real wire."""

    def setUp(self):
        self.scratch = procs.Scratch(prefix="mainstay-page-")
        self.addCleanup(self.scratch.close)
        ports = PortBook()
        agents_port, self.port = ports.take(), ports.take()
        tool = os.path.join(BUILD, "bench", "coordinator_agents")
        size = ["--clusters", str(MANY), "--port", str(agents_port), "--trouble"]
        self.agents = subprocess.Popen([tool, "serve", *size], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        self.addCleanup(self.agents.wait)
        self.addCleanup(self.agents.kill)
        self.scratch.guard(self.agents.pid)
        addresses = subprocess.run([tool, "addresses", *size], capture_output=True, text=True, check=True).stdout.split()
        config = os.path.join(self.scratch.path, "c.yaml")
        with open(config, "w", encoding="utf-8") as f:
            json.dump({"name": "c1", "listen": {"grpc": f"unix:{self.scratch.path}/c.sock", "http": f"127.0.0.1:{self.port}"}, "agents": addresses}, f)
        self.coordinator = procs.Proc("c1", [os.path.join(BUILD, "agent", "mainstay"), "coordinator", "--config", config],
                                      os.path.join(self.scratch.path, "c.log"), scratch=self.scratch)
        self.addCleanup(self.coordinator.kill)

    def test_a_thousand_clusters_stay_quick(self):
        with Browser() as b:
            b.wait("the port is open", self.answers, BOUND)
            b.open(f"http://127.0.0.1:{self.port}/")
            b.wait("all are there", lambda: f"of {MANY} clusters need attention" in b.text("#detail"), BOUND)
            b.wait("all were heard", lambda: b.run("return document.querySelectorAll('.count').length") >= 3, BOUND)
            b.open(f"http://127.0.0.1:{self.port}/")
            began = time.monotonic()
            b.wait("all are there again", lambda: f"of {MANY} clusters need attention" in b.text("#detail"))
            say(f"{MANY} clusters after {time.monotonic() - began:.2f} s")
            self.assertLess(b.count(".row"), 60, "only rows that can be seen are in the document")
            keep(b, "fleet")
            spent = b.run("""const search = document.getElementById('search'), began = performance.now();
                             search.value = 'billing-0'; search.dispatchEvent(new Event('input'));
                             return new Promise((r) => requestAnimationFrame(() => requestAnimationFrame(() => r(performance.now() - began))))""")
            say(f"a search took {spent:.0f} ms")
            self.assertLess(spent, 500)
            b.press("/", "ENTER")
            b.wait("a cluster is open", lambda: "billing-0" in b.text(".head h1"))
            b.wait("its members are drawn", lambda: b.count(".follower") >= 2)
            keep(b, "fleet-cluster")
            self.assertEqual(b.problems(), [])

    def answers(self):
        try:
            return urllib.request.urlopen(f"http://127.0.0.1:{self.port}/livez", timeout=1).status == 200
        except OSError:
            return False


if __name__ == "__main__":
    main()
