#!/usr/bin/env python3
"""./dev bench --sites: for how long nobody can write while two sites swap by `mainstay demote` and `mainstay promote`.

Each site has three members with the default timings, and the link between them has TLS. Clients write to all six servers.
"""
import argparse
import contextlib
import datetime
import os
import statistics
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))

import marks
import origin
import procs
from source_sites import TwoSites, assert_nothing_lost, counted_writes, swap

BEGIN, END = "<!-- sites: begin (written by ./dev bench --sites --write-docs) -->", "<!-- sites: end -->"
GOAL = 2.0


def main() -> int:
    p = argparse.ArgumentParser(prog="./dev bench --sites", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--swaps", type=int, default=10, help="(default 10)")
    p.add_argument("--write-docs", action="store_true", help="put the figures into docs/BENCHMARKS.md")
    o = p.parse_args()
    procs.unwind_on_signals()
    beside, outages = origin.text(round(os.getloadavg()[0], 1)), []
    with contextlib.closing(TwoSites(3, linked=False, profile="default")) as sites:
        writer = sites.start().east
        version, load = writer.holder().status()["database"]["version"], counted_writes(*sites.members)
        writer.wait_writes(load, 20)
        for _ in range(o.swaps):
            writer, outage = swap(load, writer)
            outages.append(outage)
            print(f"  to {writer.name}: {outage:.2f} s", flush=True)
        assert_nothing_lost(load, *sites.members)
    text = "\n".join([
        BEGIN, "", f"Measured {datetime.date.today()}{beside} with PostgreSQL {version}, on {len(os.sched_getaffinity(0))} cores.", "",
        "| swaps | s without writes, median | longest | acknowledged | lost |", "|---|---|---|---|---|",
        f"| {len(outages)} | {statistics.median(outages):.1f} | {max(outages):.1f}{marks.missed(max(outages), GOAL)} | {load.acknowledged():,} | 0 |",
        "", END])
    print(text)
    if o.write_docs:
        marks.put(os.path.join(ROOT, "docs", "BENCHMARKS.md"), BEGIN, END, text)
    return int(max(outages) > GOAL)


if __name__ == "__main__":
    sys.exit(main())
