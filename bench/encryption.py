#!/usr/bin/env python3
"""./dev bench --tls: what TLS between the members' servers costs, for PostgreSQL and Redis.

Two clusters of three members differ only in `tls.database`, and take turns in each round. The clients use plain text.
"""
import argparse
import collections
import contextlib
import datetime
import json
import os
import re
import statistics
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))

import marks
import origin
import pki
import procs
from harness import PG_BIN, Cluster, Member
from links.wire import authority, issue
from redis_harness import RedisCluster
from redis_load import APP, PASSWORD

BEGIN, END = "<!-- tls: begin (written by ./dev bench --tls --write-docs) -->", "<!-- tls: end -->"
GOAL = 1.1  # of the ratio of outages
TIMEOUT = 60
OUTAGES = {"crash": "server killed, ms", "switchover": "switchover, ms"}
RSS = "largest agent at the end, MiB RSS"


def start(c: Cluster, tls: bool) -> None:
    files = issue(authority(c.scratch.path, "ca"), f"DNS:agent.{c.name}.mainstay")
    for m in c.members:
        secret = pki.Secret(os.path.join(m.home, "tls"), c.own)
        secret.write(files)
        m.overrides.update({"tls/database": tls, "listen/admin": f"unix:{m.run_dir}/agent.sock", **{f"tls/{k}": v for k, v in secret.config().items()}})
        if isinstance(c, RedisCluster):
            m.overrides["redis/tls_port"] = c.ports.take()
    c.start()


def settled(c: Cluster, link: str) -> Member:
    """The primary, once its server shows such links and any replica may take over."""
    primary: Member = c.wait_ready(TIMEOUT)

    def ready() -> bool:
        links = [str(m.get("link")).lower() for m in (primary.status() or {}).get("members", [])]
        return sum(found.endswith(link) for found in links) == 2 and (c.durability == "async" or len(c.record().get("voters", [])) >= 2)
    c.wait(f"two {link} links", ready, TIMEOUT, 0.1)
    return primary


def outage_ms(c: Cluster, link: str, fault: str) -> float:
    old = settled(c, link)
    load = c.load(writers=1, pause=0.002).start()
    try:
        c.wait_writes(load, 20)
        begun = procs.now_ns()
        if fault == "switchover":
            subprocess.run([os.path.join(c.bin, "mainstay"), "switchover", "--yes", "--address", f"unix:{old.run_dir}/agent.sock"],
                           check=True, stdout=subprocess.DEVNULL, timeout=TIMEOUT)
        else:
            getattr(old, "kill_server", old.kill_postmaster)()
        c.wait_writes(load, 20)
        seconds: float = load.outage(begun, procs.now_ns())[0]
    finally:
        load.stop()
    settled(c, link)  # or it would rejoin during the other cluster's turn
    return 1000 * seconds


def commits(c: Cluster, link: str) -> float:
    primary = settled(c, link)
    primary.sql("CREATE TABLE IF NOT EXISTS commits (t text)")
    out = subprocess.run([os.path.join(PG_BIN, "pgbench"), "-n", "-c", "4", "-T", "2", "-f", "-", primary.dsn()],
                         input="INSERT INTO commits VALUES (repeat('x', 100))", capture_output=True, text=True, check=True, timeout=TIMEOUT).stdout
    return float(re.findall(r"tps = ([\d.]+)", out)[-1])


def replicated(c: RedisCluster, link: str) -> float:
    primary, count, size = settled(c, link), 100_000, 1000
    begun = time.monotonic()
    subprocess.run(["redis-benchmark", "-p", str(primary.pg_port), "--user", APP, "-a", PASSWORD, "-q", "-t", "set", "-c", "4", "-P", "16",
                    "-n", str(count), "-d", str(size)], capture_output=True, check=True, timeout=TIMEOUT)
    c.caught_up(primary)
    return count * size / 1e6 / (time.monotonic() - begun)


def measure(redis: bool, rounds: int, budgets: dict) -> list[str]:
    """The rows of one engine."""
    figures: dict[str, dict[str, list[float]]] = collections.defaultdict(lambda: {"plain": [], "tls": []})
    with contextlib.ExitStack() as stack:
        clusters = {link: stack.enter_context(RedisCluster(3, {"save": "", "appendonly": "no"}) if redis else Cluster(3)) for link in ("plain", "tls")}
        for link, c in clusters.items():
            start(c, link == "tls")
        for link, c in clusters.items():
            if not redis:
                c.prepare()
            version = settled(c, link).status()["database"]["version"]
        turns = [link for i in range(rounds) for link in sorted(clusters, reverse=i % 2 == 1)]
        for link in turns:
            for fault, title in OUTAGES.items():
                figures[title][link].append(outage_ms(clusters[link], link, fault))
                print(f"  {link:5} {title}: {figures[title][link][-1]:.0f}", flush=True)
        for link in turns:
            c = clusters[link]
            figures["replicated to both, MB/s" if redis else "synchronous commits a second"][link].append(replicated(c, link) if redis else commits(c, link))
        for link, c in clusters.items():
            figures[RSS][link].append(max(procs.rss_kib(m.agent.pid) for m in c.members) / 1024)
    bounds = {RSS: budgets["agent_rss_busy_mib"], **{title: 1000 * budgets["outage_s"]["default/quorum"][fault] for fault, title in OUTAGES.items()}}
    return [row(f"{'Redis' if redis else 'PostgreSQL'} {version}: {title}", found, bounds.get(title), GOAL if title in OUTAGES.values() else None)
            for title, found in figures.items()]


def row(title: str, found: dict[str, list[float]], bound: "float | None", goal: "float | None") -> str:
    cells = [f"{statistics.median(v):,.0f} ({min(v):,.0f}-{max(v):,.0f})" if len(v) > 1 else f"{v[0]:,.1f}" for v in found.values()]
    plain, tls = (statistics.median(v) for v in found.values())
    return f"| {title} | {' | '.join(cells)}{marks.missed(tls, bound)} | {tls / plain:.2f}{marks.missed(tls / plain, goal)} |"


def main() -> int:
    p = argparse.ArgumentParser(prog="./dev bench --tls", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--rounds", type=int, default=7, help="(default 7)")
    p.add_argument("--write-docs", action="store_true", help="put the figures into docs/BENCHMARKS.md")
    o = p.parse_args()
    procs.unwind_on_signals()
    with open(os.path.join(ROOT, "bench", "budgets.json"), encoding="utf-8") as f:
        budgets = json.load(f)
    load = os.getloadavg()[0]
    rows = measure(False, o.rounds, budgets) + measure(True, o.rounds, budgets)
    text = "\n".join([
        BEGIN, "", f"Measured {datetime.date.today()}{origin.text(load)} on {len(os.sched_getaffinity(0))} cores, as the median and range of {o.rounds} rounds.", "",
        "| | plain text | TLS | ratio |", "|---|---|---|---|", *rows, "", END])
    print(text)
    if o.write_docs:
        marks.put(os.path.join(ROOT, "docs", "BENCHMARKS.md"), BEGIN, END, text)
    return int("missed" in text)


if __name__ == "__main__":
    sys.exit(main())
