#!/usr/bin/env python3
"""./dev bench --coordinator: one coordinator over ten thousand agents.

The agents are made up, in one process, each with an address of its own, and speak the real Agent.Watch over gRPC: a status a second each, as real
ones do (bench/coordinator/agents.cc). Measured: until all are heard, memory and CPU then, how long a list takes meanwhile, and the same after a
kill -9 of the coordinator: how many streams it opens in a tenth of a second tells whether it is a stampede.
"""
import argparse
import datetime
import json
import os
import resource
import subprocess
import sys
import threading
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))

import marks  # noqa: E402
import origin  # noqa: E402
import procs  # noqa: E402
from portbook import PortBook  # noqa: E402

TEXT_FILE = os.path.join(ROOT, "docs", "BENCHMARKS.md")
BEGIN, END = "<!-- coordinator: begin (written by ./dev bench --coordinator) -->", "<!-- coordinator: end -->"
BUILD = os.environ.get("MAINSTAY_BUILD") or os.path.join(ROOT, "build", "release")
TOOL = os.path.join(BUILD, "bench", "coordinator_agents")
MAX_MIB, MAX_LIST_MS, MAX_CORES, AT_ONCE = 1024, 50, 1.0, 64


class Agents:
    """The process of all agents, and what it counted: a line each tenth of a second."""

    def __init__(self, scratch, clusters, port):
        self.size = ["--clusters", str(clusters), "--port", str(port)]
        self.p = subprocess.Popen([TOOL, "serve", *self.size], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        scratch.guard(self.p.pid)
        self.lines, self.lock = [], threading.Lock()
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for line in self.p.stdout:
            with self.lock:
                self.lines.append(json.loads(line))

    def last(self):
        with self.lock:
            return self.lines[-1] if self.lines else {"open": 0, "opened": 0, "sent": 0, "t": 0}

    def addresses(self):
        return subprocess.run([TOOL, "addresses", *self.size], capture_output=True, text=True, check=True).stdout.split()

    def busiest(self, since):
        """The most streams that were opened in one tenth of a second since line `since`."""
        with self.lock:
            opened = [line["opened"] for line in self.lines[since:]]
        return max((b - a for a, b in zip(opened, opened[1:])), default=0)


class Bench:
    def __init__(self, o, scratch):
        self.o, self.scratch = o, scratch
        self.agents = Agents(scratch, o.clusters, PortBook().take())
        self.address = f"unix:{scratch.path}/c.sock"
        self.config = os.path.join(scratch.path, "c.yaml")
        with open(self.config, "w", encoding="utf-8") as f:
            json.dump({"name": "c1", "listen": {"grpc": self.address}, "agents": self.agents.addresses(), "log": {"format": "text"}}, f)

    def start(self):
        """The coordinator, when it has heard every agent; and how long that took."""
        since, before = len(self.agents.lines), self.agents.last()["opened"]
        began = time.monotonic()
        p = procs.Proc("c1", [os.path.join(BUILD, "agent", "mainstay"), "coordinator", "--config", self.config],
                       os.path.join(self.scratch.path, "c.log"), scratch=self.scratch)
        while self.agents.last()["opened"] - before < self.o.clusters * 3:
            if time.monotonic() - began > 300 or not p.running():
                sys.exit(f"not all agents were heard: {self.agents.last()}\n" + open(p.log, encoding="utf-8").read()[-2000:])
            time.sleep(0.05)
        return p, time.monotonic() - began, self.agents.busiest(since)

    def run(self):
        p, first, first_busiest = self.start()
        time.sleep(self.o.settle)
        cpu, sent, began = procs.cpu_seconds(p.pid), self.agents.last()["sent"], time.monotonic()
        time.sleep(self.o.seconds)
        spent = time.monotonic() - began
        quiet = (procs.cpu_seconds(p.pid) - cpu) / spent
        rate = (self.agents.last()["sent"] - sent) / spent
        out = subprocess.run([TOOL, "ask", self.address, "--times", str(self.o.lists)], capture_output=True, text=True, check=True).stdout
        lists = [json.loads(line) for line in out.splitlines()]
        rss = procs.rss_kib(p.pid) / 1024
        p.kill()
        p, again, busiest = self.start()
        time.sleep(5)
        rss = max(rss, procs.rss_kib(p.pid) / 1024)
        p.kill()
        return {"clusters": self.o.clusters, "agents": self.o.clusters * 3, "first_s": first, "again_s": again, "cores": quiet, "statuses_per_s": rate,
                "rss_mib": rss, "lists": lists, "busiest": max(busiest, first_busiest)}


def report(r, load):
    small, large = r["lists"]
    rows = [("memory of the coordinator, MiB", f"{r['rss_mib']:.0f}"), ("its CPU, cores", f"{r['cores']:.2f}"),
            ("list of 100 clusters, ms: median, 99 %", f"{small['p50_ms']:.1f}, {small['p99_ms']:.1f}"),
            (f"list of {large['clusters']} clusters, ms: median, 99 %", f"{large['p50_ms']:.1f}, {large['p99_ms']:.1f}"),
            ("start until every agent has reported, s", f"{r['first_s']:.1f}"), ("the same after kill -9, s", f"{r['again_s']:.1f}")]
    return [f"Measured {datetime.date.today().isoformat()}{origin.text(load)}. {r['agents']:,} agents of {r['clusters']:,} clusters sent "
            f"{r['statuses_per_s']:,.0f} statuses a second, and shared {os.cpu_count()} CPUs with the coordinator.", "", "| | |", "|---|---|", *(f"| {a} | {b} |" for a, b in rows), "",
            f"The coordinator opens at most {AT_ONCE} streams at once. In its busiest 0.1 s it opened {r['busiest']}."]


def main():
    p = argparse.ArgumentParser(prog="./dev bench --coordinator", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--clusters", type=int, default=3333, help="of three agents each")
    p.add_argument("--settle", type=float, default=10, help="seconds before CPU is counted")
    p.add_argument("--seconds", type=float, default=30, help="for which CPU is counted")
    p.add_argument("--lists", type=int, default=500, help="of each length")
    p.add_argument("--no-write", action="store_true", help="leave docs/BENCHMARKS.md alone")
    o = p.parse_args()
    need = o.clusters * 3 + 500
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if hard != resource.RLIM_INFINITY and hard < need:
        sys.exit(f"this needs {need} open files; ulimit -Hn says {hard}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (need if hard == resource.RLIM_INFINITY else hard, hard))
    procs.unwind_on_signals()
    scratch = procs.Scratch(prefix="mainstay-coordinator-")
    try:
        load = os.getloadavg()[0]
        result = Bench(o, scratch).run()
    finally:
        scratch.close()
    lines = report(result, load)
    print("\n".join(lines))
    if not o.no_write:
        marks.put(TEXT_FILE, BEGIN, END, "\n".join([BEGIN, *lines, END]), "## One coordinator, ten thousand agents")
    small = result["lists"][0]
    missed = [what for what, is_missed in (("memory", result["rss_mib"] > MAX_MIB), ("list", small["p99_ms"] > MAX_LIST_MS), ("CPU", result["cores"] > MAX_CORES)) if is_missed]
    if missed:
        sys.exit(f"out of bounds: {', '.join(missed)}")


if __name__ == "__main__":
    main()
