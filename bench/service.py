#!/usr/bin/env python3
"""./dev bench --service: how long clients of the primary's Service wait for a new primary, and how much of that is the Service's part.

The charts with their default versions on the test bed: once as delivered, and once with mainstay.rbac.service=false. The faults and
the clients are those of ./dev test pods, without the programs with pools. Needs what ./dev kube needs.
"""
import argparse
import datetime
import json
import os
import statistics
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "cluster"))

import run as pods  # first: it puts the test bed's modules on the path

import default_servers
import layout
import marks
import origin
import procs
from cases import cases_of
from engines import ENGINES
from report import outage
from world import World

TEXT_FILE = os.path.join(ROOT, "docs", "BENCHMARKS.md")
BEGIN, END = "<!-- service: begin (written by ./dev bench --service --write-docs) -->", "<!-- service: end -->"
FAULTS = {"postgresql": ("switchover", "kill-server", "delete-pod", "node-power"), "redis": ("switchover", "kill-server", "delete-pod")}
Results = dict[tuple[str, str], dict[bool, list[dict]]]  # by engine and fault, then by mainstay.rbac.service


def measure(name: str, runs: int, results: Results) -> None:
    engine = ENGINES[name]
    engine.of_version(default_servers.version(name))
    engine.pools = ()
    subprocess.run([os.path.join(ROOT, "dev"), "image", "pause", *engine.images], check=True, timeout=3600)
    cases = {case.name: case for case in cases_of(engine)}
    world = World.up("bnch", engine, print)
    try:
        for pinned in (True, False):
            world.values["mainstay"]["rbac"] = {"service": pinned}
            world.install()
            problems = world.prepare()
            for fault in FAULTS[name] * runs:
                found = pods.run_case(world, cases[fault], True)
                problems += found["problems"]
                if problems:
                    sys.exit("\n".join(problems))
                results.setdefault((name, fault), {}).setdefault(pinned, []).append(found)
            world.clear()
    finally:
        world.close()


def budget(name: str, fault: str) -> float:
    with open(os.path.join(ROOT, "bench", "budgets.json"), encoding="utf-8") as f:
        return json.load(f)["service_outage_s"][name][fault]


def cell(seconds: list[float], goal: float | None) -> str:
    return f"{statistics.median(seconds):.2f} ({min(seconds):.2f}-{max(seconds):.2f}){marks.missed(statistics.median(seconds), goal)}"


def table(results: Results, runs: int, load: float) -> str:
    lines = [f"Measured {datetime.date.today().isoformat()}{origin.text(load)} on Kubernetes {layout.KUBERNETES}. The table gives the seconds without "
             f"writes, as the median of {runs} runs. No confirmed write was lost.", "",
             "| | | at the members | through the Service | with labels alone |", "|---|---|---|---|---|"]
    for (name, fault), found in results.items():
        figures = [r["closed_s"] for r in found[True]], list(map(outage, found[True])), list(map(outage, found[False]))
        lines.append(f"| {ENGINES[name].title} | {found[True][0]['what']} | " + " | ".join(map(cell, figures, (None, budget(name, fault), None))) + " |")
    return "\n".join(lines)


def missed(results: Results) -> list[str]:
    medians = {key: statistics.median(map(outage, found[True])) for key, found in results.items()}
    return [f"MISSED {name} {fault}: {median:.2f} s (budget {budget(name, fault)} s)" for (name, fault), median in medians.items()
            if median > budget(name, fault)]


def main(argv: list[str]) -> int:
    p = argparse.ArgumentParser(prog="./dev bench --service", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--runs", type=int, default=3, help="of each fault (default 3: about a quarter of an hour)")
    p.add_argument("--write-docs", action="store_true", help="put the figures into docs/BENCHMARKS.md")
    o = p.parse_args(argv)
    procs.unwind_on_signals()
    load = os.getloadavg()[0]
    results: Results = {}
    for name in FAULTS:
        measure(name, o.runs, results)
    text = table(results, o.runs, load)
    print(text, *missed(results), sep="\n")
    if o.write_docs:
        marks.put(TEXT_FILE, BEGIN, END, f"{BEGIN}\n\n{text}\n\n{END}")
    return int(bool(missed(results)))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
