#!/usr/bin/env python3
"""Another version of RabbitMQ, one member after the other, as a rolling update of pods does it: with all feature flags on, no confirmed message is lost.

From $MAINSTAY_RABBIT_FROM (programs) with $MAINSTAY_ERLANG_FROM to $MAINSTAY_RABBIT_BIN with $MAINSTAY_ERLANG_BIN: ./dev test --versions."""
import os
import signal
import subprocess
import unittest

import procs
import rabbit_beside
import rabbit_servers
from rabbit_agents import RabbitAgents
from rabbit_load import Load
from rabbit_servers import Servers, wait

FROM = [os.environ.get(name, "") for name in ("MAINSTAY_RABBIT_FROM", "MAINSTAY_ERLANG_FROM")]
TO = [os.environ.get(name, "") for name in ("MAINSTAY_RABBIT_BIN", "MAINSTAY_ERLANG_BIN")]


def use(programs, erlang):
    """From now on: nodes that are started, and rabbitmqctl."""
    path = ":".join(dict.fromkeys([erlang, "/usr/sbin", "/usr/bin", "/sbin", "/bin"]))
    for module in (rabbit_servers, rabbit_beside):
        module.sbin, module.PATH = (lambda: programs), path
    rabbit_servers.ERLANG_BIN = erlang


@unittest.skipUnless(all(FROM + TO), "no MAINSTAY_RABBIT_FROM, or no other version")
class Upgrade(unittest.TestCase):
    longMessage = True

    def test_feature_flags_that_are_off(self):
        """One broker, with neither a topology nor backups. It is upgraded in spite of the risk, and then as `status` advises."""
        use(*FROM)
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        self.addCleanup(scratch.close)
        servers = Servers(scratch, 0, start=False)
        self.addCleanup(servers.epmd.kill)
        pod = rabbit_beside.Beside(servers, env={"RABBITMQ_FEATURE_FLAGS": "quorum_queue"})
        self.addCleanup(pod.close)

        def start_with(version):
            os.kill(pod.shim.pid, signal.SIGTERM)
            wait("its shim ends", lambda: not pod.shim.running(), 240)
            pod.agent.terminate(20)
            use(*version)
            pod.start()
        pod.add_user_at_boot()
        pod.start()
        pod.wait_told("rabbitmq.feature-flags", "stable feature flags are off", "mainstay broker flags --enable", timeout=240)
        pod.env.clear()
        start_with(TO)
        wait("it runs, or its start has failed", lambda: pod.state() == "running" or "rabbitmq.starts-fail" in pod.check()[1], 240)
        if pod.state() != "running":  # not every version requires more flags than the one before
            pod.wait_told("required feature flag", "start this member with its former version")
            start_with(FROM)
        pod.wait_told("stable feature flags are off", timeout=240)
        subprocess.run([rabbit_beside.AGENT, "broker", "flags", "--enable", "--yes", "--address", pod.admin], check=True, timeout=120)
        pod.wait_green()
        start_with(TO)
        pod.wait_state("running")

    def test_one_after_the_other(self):
        use(*FROM)
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        self.addCleanup(scratch.close)
        agents = RabbitAgents(scratch)
        self.addCleanup(agents.close)
        agents.start()
        agents.wait_healthy(500)
        load = Load([p.node.port for p in agents.pods])
        self.addCleanup(load.close)
        before = {p.name: p.status()["database"]["version"] for p in agents.pods}
        agents.pods[0].node.ctl("enable_feature_flag", "all")
        use(*TO)
        for pod in reversed(agents.pods):
            os.kill(pod.shim.pid, signal.SIGTERM)
            wait("its shim ends", lambda pod=pod: not pod.shim.running(), 240)
            pod.agent.terminate(20)
            pod.start()
            agents.wait_healthy(500)
            count = load.account()["confirmed"]
            wait("messages are confirmed", lambda count=count: load.account()["confirmed"] > count + 20, 60)
            print(f"{pod.name}: {before[pod.name]} -> {pod.status()['database']['version']}; {load.account()}", flush=True)
        self.assertFalse({p.status()["database"]["version"] for p in agents.pods} & set(before.values()))
        # From 4.2 on this moves the metadata from Mnesia into Khepri, while clients publish and consume.
        agents.pods[0].node.ctl("enable_feature_flag", "all", timeout=300)
        if agents.pods[0].node.eval("rabbit_khepri:is_enabled().") == "true":
            agents.wait_healthy()
            self.assertEqual(agents.restart_all(600), 1, "never two down")
            agents.wait_healthy()
            print(f"on Khepri, each restarted; {load.account()}", flush=True)
        account = load.finish()
        self.assertGreater(account["confirmed"], 100)
        self.assertEqual(account["lost_count"], 0, account)


if __name__ == "__main__":
    procs.unwind_on_signals()
    unittest.main(verbosity=2)
