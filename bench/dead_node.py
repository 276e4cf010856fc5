#!/usr/bin/env python3
"""./dev bench --dead-node: what election.dead_node gains when the primary's node dies, and whether it causes needless failovers.

Three members of PostgreSQL with the default profile, each with a network and a disk of its own; once as delivered, and once with
election.dead_node at 0s. test/integration/node_faults.py has the faults. Needs root.
"""
import argparse
import datetime
import os
import random
import statistics
import sys
import time
from typing import Callable

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))

import default_servers
import marks
import origin
import node_faults
import procs
from disks import private_mounts
from harness import Failure
from networks import inside
from procs import now_ns
from torture_postgres import TortureCluster, TortureLoad, TortureMember

TEXT_FILE = os.path.join(ROOT, "docs", "BENCHMARKS.md")
BEGIN, END = "<!-- dead node: begin (written by ./dev bench --dead-node --write-docs) -->", "<!-- dead node: end -->"
BOUND = 90
SETTINGS: "dict[str, dict[str, str]]" = {"as delivered": {}, "`dead_node: 0s`": {"election/dead_node": "0s"}}
DEATHS = {"dies silently": node_faults.dies_silently, "dies and refuses connections": node_faults.dies_refusing}
TROUBLES = {
    "runs a tenth of the time for 3 s": (node_faults.throttled, 3.0),
    "has its agent stopped for 2 s": (node_faults.agent_stops, 2.0),
    "has its disk stopped for 2 s": (node_faults.disk_stops, 2.0),
    "has a blackout of 500 ms": (node_faults.blackout, 0.5),
    "loses 5 % of its packets for 3 s": (node_faults.loses_packets, 3.0),
}


def settled(c: TortureCluster) -> TortureMember:
    """The primary, once both replicas vote; at a random moment of the members' rhythms."""
    def voters() -> "TortureMember | None":
        primary = c.wait_ready(BOUND, c.members)
        return primary if len(((primary.status() or {}).get("durability") or {}).get("voters") or []) == 2 else None
    primary = c.wait("both replicas vote", voters, BOUND)
    time.sleep(random.uniform(0.5, 1.5))
    return primary


def outage(c: TortureCluster, load: TortureLoad, death: "Callable[[TortureMember], None]") -> float:
    old = settled(c)
    since = now_ns()
    death(old)
    if not load.wait_acked(after_ns=now_ns(), count=20, timeout=BOUND):
        raise Failure("no writes\n" + c.describe())
    seconds = load.outage(since)[0]
    node_faults.comes_back(old)
    return seconds


def failovers(c: TortureCluster, load: TortureLoad, trouble: "Callable[[TortureMember, float], None]", seconds: float) -> int:
    old = settled(c)
    trouble(old, seconds)
    c.wait_writes(load, 100)
    return int(c.wait_ready(BOUND, c.members) is not old)


def measure(o: argparse.Namespace, overrides: "dict[str, str]") -> "dict[str, list[float]]":
    found: "dict[str, list[float]]" = {}
    with TortureCluster(3, build=o.build, overrides=overrides) as c, inside(c.switch.pid):
        c.start().prepare()
        c.wait_ready(180)
        load = TortureLoad(c).start()
        try:
            for name, death in DEATHS.items():
                found[name] = [outage(c, load, death) for _ in range(o.runs)]
                print(f"  {name}: {' '.join(f'{s:.2f}' for s in found[name])} s", flush=True)
            for name, (trouble, seconds) in TROUBLES.items():
                found[name] = [failovers(c, load, trouble, seconds) for _ in range(o.runs)]
                print(f"  {name}: {sum(found[name])} failovers", flush=True)
        finally:
            load.stop()
        c.check(load, BOUND, c.members)  # raises if a write is lost, or two members wrote at once
    return found


def table(results: "dict[str, dict[str, list[float]]]", runs: int, load: float) -> str:
    def row(name: str, cell: "Callable[[list[float]], str]") -> str:
        return f"| {name} | " + " | ".join(cell(found[name]) for found in results.values()) + " |"
    return "\n".join([
        f"Measured {datetime.date.today().isoformat()}{origin.text(load)} with {default_servers.postgresql()}. "
        f"Each fault was tried {runs} times. No acknowledged write was lost.", "",
        "| the primary's node | " + " | ".join(results) + " |", "|---" * (len(results) + 1) + "|",
        *(row(name, lambda s: f"{statistics.median(s):.2f} s ({min(s):.2f}-{max(s):.2f})") for name in DEATHS),
        *(row(name, lambda n: f"{sum(n):.0f} failovers") for name in TROUBLES)])


def main(argv: "list[str]") -> int:
    p = argparse.ArgumentParser(prog="./dev bench --dead-node", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--runs", type=int, default=5, help="of each fault (default 5: about seven minutes)")
    p.add_argument("--write-docs", action="store_true", help="put the figures into docs/BENCHMARKS.md")
    p.add_argument("--build", metavar="DIR", help=argparse.SUPPRESS)
    o = p.parse_args(argv)
    if os.geteuid():
        sys.exit("./dev bench --dead-node: needs root (members have networks and disks of their own)")
    o.build = procs.find_build(o.build)
    private_mounts()
    procs.unwind_on_signals()
    load = os.getloadavg()[0]
    results = {}
    for name, overrides in SETTINGS.items():
        print(name, flush=True)
        results[name] = measure(o, overrides)
    text = table(results, o.runs, load)
    print(text)
    if o.write_docs:
        marks.put(TEXT_FILE, BEGIN, END, f"{BEGIN}\n\n{text}\n\n{END}")
    ours, without = (sum(sum(found[name]) for name in TROUBLES) for found in results.values())
    return int(ours > without)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
