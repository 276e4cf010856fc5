#!/usr/bin/env python3
"""./dev demo rabbitmq: three brokers of RabbitMQ on this machine, to look at and to break.

Starts three nodes, each with its shim and its agent, in a scratch folder on free ports; they form one cluster. Prints how to connect
and what to try; Ctrl-C stops and removes everything. --tour injects one fault after another while a publisher and a consumer use
quorum queues with three replicas. A message counts as lost if it was confirmed but never delivered.
"""
import argparse
import json
import os
import signal
import subprocess
import sys
import time

import procs
from demo import MORE_REASONS, TTY, Progress, bold, dim, first_status, out, paint
from demo_tls import Certificates
from rabbit_agents import UNDER_WAY, RabbitAgents
from rabbit_beside import AGENT
from rabbit_load import Load
from rabbit_servers import LOOPBACK, sbin, wait
from tour_reasons import maintenance_reason

STEPS = ("broker", "all", "disk", "restart", "agent")


def parse(argv):
    p = argparse.ArgumentParser(prog="./dev demo rabbitmq", description=__doc__.split("\n\n", 1)[1], formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--tour", action="store_true", help="a broker killed, all killed, a lost disk, a rolling restart, an agent killed; then exit")
    p.add_argument("--json", metavar="FILE", help="with --tour: write the results as a JSON array")
    p.add_argument("--steps", nargs="+", choices=STEPS, default=STEPS, metavar="STEP", help=f"with --tour: only these of {', '.join(STEPS)}")
    p.add_argument("--keep", action="store_true", help="keep the folder with data and logs")
    p.add_argument("--seconds", type=float, help=argparse.SUPPRESS)  # for tests: end by itself
    o = p.parse_args(argv)
    if o.json and not o.tour:
        p.error("--json needs --tour")
    return o


class Tour:
    """Each step: what was done, how long nobody had a confirm, what was lost, who leads the maintenance and what it said."""

    def __init__(self, agents, load):
        self.agents, self.load, self.shown_to = agents, load, {p.name: 0 for p in agents.pods}

    def news(self):
        """Decisions of the maintenance since the last call, in order of time."""
        lines = []
        for p in self.agents.pods:
            logged = p.lines(action="broker.maintenance")
            lines += [{"member": p.name, "time": line["ts"], "row": line["reason"], "sentence": line["msg"]} for line in logged[self.shown_to[p.name]:]]
            self.shown_to[p.name] = len(logged)
        return sorted(lines, key=lambda line: line["time"])

    def step(self, name):
        self.news()
        self.load.mark()
        begun = time.monotonic()
        getattr(self, name)()
        self.agents.wait_healthy()
        whole = time.monotonic() - begun
        confirmed = self.load.account()["confirmed"]
        wait("messages are confirmed", lambda: self.load.account()["confirmed"] > confirmed + 20, 60)
        end = time.monotonic() + 30  # what is on its way is not lost yet
        while (account := self.load.account())["lost_count"] and time.monotonic() < end:
            time.sleep(0.5)
        decisions = self.news()
        leader = self.agents.leader()
        return {"step": name, "outage_s": account["longest_gap"], "confirmed": account["confirmed"], "lost": account["lost_count"],
                "whole_s": round(whole, 1), "leader": leader.name if leader else "", "why": maintenance_reason(decisions), "decisions": decisions}

    def broker(self):
        """kill -9 of the maintenance leader's broker"""
        victim = self.agents.leader()
        beam = victim.beam()
        os.kill(beam, signal.SIGKILL)
        wait("the broker has restarted", lambda: victim.beam() not in (None, beam), 60)

    def all(self):
        """kill -9 of all three brokers"""
        beams = {p.name: p.beam() for p in self.agents.pods}
        for beam in beams.values():
            os.kill(beam, signal.SIGKILL)
        for p in self.agents.pods:
            wait("the broker has restarted", lambda p=p: p.beam() not in (None, beams[p.name]), 60)

    def disk(self):
        """a member loses its disk: it is removed, rejoins and gets its queue replicas back"""
        joined = len(self.agents.logged("repair.joined"))
        self.agents.lose_disk(next(p for p in self.agents.pods if p is not self.agents.leader()))
        wait("the member has rejoined", lambda: len(self.agents.logged("repair.joined")) > joined, 300, 0.5)

    def restart(self):
        """mainstay restart of all three at once"""
        most = self.agents.restart_all()
        if most > 1:
            raise AssertionError(f"{most} brokers were down at the same time")

    def agent(self):
        """kill -9 of the maintenance leader's agent, for 20 s"""
        victim = self.agents.leader()
        beam = victim.beam()
        victim.agent.kill()
        time.sleep(20)
        if victim.beam() != beam:
            raise AssertionError("a broker stopped when its agent was killed")
        victim.start_agent()


def tour(agents, load, o):
    t, results, failed = Tour(agents, load), [], False
    out()
    out(bold(f"{'step':9} {'outage':>8} {'confirmed':>9} {'lost':>5} {'recovery':>8}  maintenance leader"))
    for name in o.steps:
        with Progress(f"{name}: {getattr(Tour, name).__doc__}", lambda: agents.health_problem()[:80]):
            r = t.step(name)
        results.append(r)
        failed = failed or r["lost"] > 0
        out(f"{r['step']:9} {r['outage_s']:7.2f}s {r['confirmed']:9d} {r['lost']:5d} {r['whole_s']:7.1f}s  {bold(r['leader'])}")
        out(dim(f"          {r['why']}"))
        if o.json:
            with open(o.json + ".new", "w", encoding="utf-8") as f:
                json.dump(results, f, indent=1)
                f.write("\n")
            os.rename(o.json + ".new", o.json)
    out(dim(MORE_REASONS))
    with Progress("emptying the queues"):
        account = load.finish(allow_stalls=True)
    out()
    out(f"{account['confirmed']} messages confirmed, {account['lost_count']} lost, {account['doubled']} delivered twice; never two clusters.")
    if account["stalls"]:
        out(f"A queue stopped delivering while the others went on, and the consumer subscribed anew: {account['stalls']} time(s).")
    return 1 if failed or account["lost_count"] else 0


def introduce(agents):
    """Connections and things to try. The command that knows where the agents are."""
    home = agents.scratch.path
    command = os.path.join(home, "mainstay")
    with open(command, "w", encoding="utf-8") as f:
        f.write(f"#!/bin/sh\nMAINSTAY_ADDRESS={','.join(f'{LOOPBACK}:{p.grpc_port}' for p in agents.pods)} "
                f"MAINSTAY_TLS_DIR={os.environ['MAINSTAY_TLS_DIR']} exec {AGENT} \"$@\"\n")
    os.chmod(command, 0o755)
    out()
    out(bold("Connect"))
    for p in agents.pods:
        out(f"  {p.name}: amqp://guest:guest@{LOOPBACK}:{p.node.port}/%2f   HTTP http://{LOOPBACK}:{p.http_port}/status   logs {p.home}/")
    out()
    out(bold("Try, in another terminal"))
    out(f"  alias mainstay={command}")
    a, b = agents.pods[0], agents.pods[1]
    tries = [
        ("watch the cluster", "mainstay status --watch"),
        ("kill a broker: its queues get new leaders within a second, and its agent restarts it", f"kill -9 $(cat {home}/pids/{a.name}-broker)"),
        ("restart all brokers, one at a time, each when no queue needs it", " ; ".join(f"mainstay restart {p.name} --yes" for p in agents.pods)),
        ("drain a broker, then return it to service", f"mainstay fence {b.name} --yes ; sleep 15; mainstay unfence {b.name} --yes"),
        ("delete a member's data: it leaves, rejoins and gets its queue replicas back", f"mainstay reinit {b.name} --yes"),
        ("kill an agent: its broker keeps running", f"kill -9 $(cat {home}/pids/{a.name}-agent)"),
    ]
    for i, (what, how) in enumerate(tries, 1):
        out(f"  {i}. {what}\n       {bold(how)}")


def write_pids(agents):
    folder = os.path.join(agents.scratch.path, "pids")
    os.makedirs(folder, exist_ok=True)
    for p in agents.pods:
        for what, pid in (("broker", p.beam() if p.shim.running() else None), ("agent", p.agent.pid), ("shim", p.shim.pid)):
            if pid:
                with open(os.path.join(folder, f"{p.name}-{what}"), "w", encoding="utf-8") as f:
                    f.write(f"{pid}\n")


def line_of(agents):
    """The present state, and what is under way."""
    parts, work = [], []
    for p in agents.pods:
        try:
            status = p.status()
        except OSError:
            parts.append(f"{p.name} no answer")
            continue
        broker = status["broker"]
        parts.append(f"{p.name} {broker['state']}" + (" (maintenance leader)" if status.get("leader") == p.name else ""))
        work += [w for w in broker.get("work", []) if UNDER_WAY.match(w)]
    return ", ".join(parts) + (f"   {'; '.join(sorted(set(work)))}" if work else "")


def live(agents, load, seconds):
    """Until Ctrl-C: a line at each change; what a visitor killed comes back, as a container would."""
    last, end = None, time.monotonic() + seconds if seconds else None
    out()
    out(dim("Ctrl-C stops and removes everything. Live:"))
    while end is None or time.monotonic() < end:
        for p in agents.pods:
            if not p.shim.running():
                out(f"  {time.strftime('%H:%M:%S')} {p.name}: its shim exited; restarting it")
                p.start_shim()
            if not p.agent.running():
                out(f"  {time.strftime('%H:%M:%S')} {p.name}: its agent exited; restarting it")
                p.start_agent()
        write_pids(agents)
        line = line_of(agents)
        if TTY:
            sys.stdout.write("\r\x1b[K")
        if line != last:
            out(f"  {time.strftime('%H:%M:%S')} {line}")
            last = line
        if TTY:
            account = load.account()
            sys.stdout.write(dim(f"  {account['confirmed']} messages confirmed, longest gap {account['longest_gap']} s"))
            sys.stdout.flush()
        time.sleep(0.7)


def status_text(agents):
    done = subprocess.run([AGENT, "status", "--address", f"{LOOPBACK}:{agents.pods[0].grpc_port}"], capture_output=True, text=True, timeout=20, check=False)
    return done.stdout.rstrip() or done.stderr.rstrip()


def run(o):
    sbin()
    scratch, agents, load, code, began = procs.Scratch(), None, None, 0, time.monotonic()
    try:
        if o.keep:
            scratch.keep()
        agents = RabbitAgents(scratch, term_wait=60)
        out(f"3 members of RabbitMQ ({sbin()}), in {scratch.path}")
        certificates = Certificates(AGENT, scratch, agents.pods[0].config()["cluster"])
        os.environ["MAINSTAY_TLS_DIR"] = certificates.admin_dir  # for every `mainstay` command; the agents do not inherit it
        for p in agents.pods:
            p.overrides["tls"] = certificates.issue(p.name, p.home, p.own)
            p.add_user_at_boot()
        agents.start()
        with Progress("bootstrapping the cluster", lambda: agents.health_problem()[:80]):
            agents.wait_healthy()
            agents.pods[0].wait_green()
        out(f"ready after {time.monotonic() - began:.0f} s\n")
        out(first_status(lambda: status_text(agents), len(agents.pods)))
        load = Load([p.node.port for p in agents.pods])
        if o.tour:
            code = tour(agents, load, o)
        else:
            write_pids(agents)
            introduce(agents)
            live(agents, load, o.seconds)
    except (KeyboardInterrupt, procs.Interrupted):
        out("\nstopping")
    except (AssertionError, OSError) as e:
        scratch.keep()
        out(f"\n{paint('31', 'demo: ' + str(e))}\n\nlogs are kept in {scratch.path}")
        code = 1
    finally:
        with Progress("stopping everything"):
            for part in (load, agents, scratch):
                if part is not None:
                    part.close()
    if o.keep:
        out(f"data and logs are in {scratch.path}")
    return code


if __name__ == "__main__":
    procs.unwind_on_signals()
    sys.exit(run(parse(sys.argv[1:])))
