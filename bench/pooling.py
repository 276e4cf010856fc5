#!/usr/bin/env python3
"""./dev bench --pool: clients of one cluster in switchovers and failures, by three ways at once.

They connect to the members directly, through `mainstay pool`, and through an unsteered PgBouncer. That one has the same settings but for
PgBouncer's default server_login_retry, and is told the new primary by a reload as soon as there is one.
"""
import argparse
import collections
import datetime
import os
import re
import resource
import signal
import statistics
import subprocess
import sys
from typing import Callable

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))

import psycopg2

import default_servers
import marks
import origin
import pgbouncer
import procs
from harness import APP, PG_BIN, Cluster, Member
from pool.pool_case import Client, Pool, progress, query, settled, start_all
from workload import Session

BEGIN, END = "<!-- pool: begin (written by ./dev bench --pool --write-docs) -->", "<!-- pool: end -->"
EXTRA_WAIT, THROUGHPUT, MANY = 0.3, 0.97, 2000
WAYS = ("direct", "unsteered", "steered")
TIMEOUT = 60


class Unsteered:
    def __init__(self, pool: Pool) -> None:
        c, run = pool.cluster, pool.home / "run"
        port = c.ports.take()
        self.url = pool.url().replace(str(pool.port), str(port))
        self.databases, ini = run / "unsteered-databases.ini", run / "unsteered.ini"
        self.databases.write_text((run / "databases.ini").read_text())
        own = f"listen_port = {port}\nserver_login_retry = 15\nlogfile =\n"
        ini.write_text((run / "pgbouncer.ini").read_text().replace("databases.ini", self.databases.name) + own)
        self.process = procs.Proc("unsteered", [*pgbouncer.command(), str(ini)], str(pool.home / "unsteered.log"), user=c.user, scratch=c.scratch)
        c.wait("the unsteered PgBouncer serves", lambda: works(lambda: query(self.url)), TIMEOUT)

    def point_at(self, primary: Member) -> None:
        self.databases.write_text(re.sub(r"port=\d+", f"port={primary.pg_port}", self.databases.read_text()))
        self.process.signal(signal.SIGHUP)


def works(attempt: Callable[[], object]) -> bool:
    try:
        attempt()
        return True
    except psycopg2.Error:
        return False


def suffer(c: Cluster, urls: dict[str, str], unsteered: Unsteered, fault: Callable[[Member], object]) -> dict[str, tuple[float, int, int]]:
    """For each way: the longest wait, the errors of the busy clients, and the idle clients that were disconnected."""
    old = settled(c)
    idle = {way: [Session(url, TIMEOUT) for _ in range(2)] for way, url in urls.items()}
    busy = {way: [Client(url) for _ in range(2)] for way, url in urls.items()}
    everybody: list[Client] = sum(busy.values(), [])
    progress(c, everybody, 10)
    fault(old)
    progress(c, busy["direct"])
    unsteered.point_at(c.wait_primary())
    progress(c, everybody)
    for client in everybody:
        client.stop()
    out = {way: (max(client.longest for client in busy[way]), sum(len(client.errors) for client in busy[way]),
                 sum(not works(lambda: session.run("SELECT 1")) for session in idle[way])) for way in urls}
    for session in sum(idle.values(), []):
        session.close()
    if not old.running():
        old.start()
    return out


def outages(c: Cluster, urls: dict[str, str], unsteered: Unsteered, rounds: int) -> list[str]:
    rows = []
    faults: dict[str, Callable[[Member], object]] = {"switchover": lambda m: m.ctl("switchover"), "server killed": Member.kill_postmaster,
                                                     "member killed": Member.kill_all}
    for title, fault in faults.items():
        found = collections.defaultdict(list)
        for i in range(rounds if title == "switchover" else 1):
            # The unsteered one takes 15 s each time.
            for way, figures in suffer(c, {w: url for w, url in urls.items() if i == 0 or w != "unsteered"}, unsteered, fault).items():
                print(f"  {title}, {way}: {figures}", flush=True)
                found[way].append(figures)
        waits, errors, lost = ({way: [figures[i] for figures in found[way]] for way in WAYS} for i in range(3))
        extra = max(steered - direct for steered, direct in zip(waits["steered"], waits["direct"]))
        rows += [row(f"{title}: longest wait, s", waits, 2, f"; at most {extra:+.2f} beside direct{marks.missed(extra, EXTRA_WAIT)}"),
                 row(f"{title}: errors", errors, 0, ", **missed**" if title == "switchover" and any(errors["steered"]) else ""),
                 row(f"{title}: idle clients lost", lost, 0, ", **missed**" if any(lost["steered"]) else "")]
    return rows


def pgbench(url: str, script: str, *options: str) -> float:
    out = subprocess.run([os.path.join(PG_BIN, "pgbench"), "-n", "-f", "-", *options, url], input=script, stdout=subprocess.PIPE, text=True, check=True,
                         timeout=3 * TIMEOUT).stdout
    return float(re.findall(r"tps = ([\d.]+)", out)[-1])


def throughput(pool: Pool, urls: dict[str, str], rounds: int) -> str:
    found = collections.defaultdict(list)
    for i in range(rounds):
        for way in sorted(WAYS[1:], reverse=i % 2 == 1):
            if way == "unsteered":  # or it would pay for the steering too
                pool.steerer.pause()
            found[way].append(pgbench(urls[way], "SELECT 1", "-c", "8", "-t", "1000"))
            pool.steerer.resume()
    ratio = statistics.median(a / b for a, b in zip(found["steered"], found["unsteered"]))
    return row("`SELECT 1` a second, 8 clients", found, 0, f"; {ratio:.2f} of unsteered" + (f", **missed** (goal: {THROUGHPUT})" if ratio < THROUGHPUT else ""))


def many(pool: Pool) -> str:
    primary = settled(pool.cluster)
    if int(primary.superuser("SHOW server_version_num")) >= 160000:  # or the logins take most of the run's time
        primary.superuser(f"SET scram_iterations = 1; ALTER ROLE {APP} PASSWORD '{APP}'")
    pgbench(pool.url(), "INSERT INTO writes VALUES ('many', pg_backend_pid())", "-c", str(MANY), "-t", "2")
    used = primary.sql("SELECT count(DISTINCT n) FROM writes WHERE client = 'many'")[0][0]
    return row(f"server connections for {MANY:,} clients", {"steered": [used]}, 0, marks.missed(used, 20))


def row(title: str, found: dict[str, list[float]], digits: int, note: str = "") -> str:
    def cell(values: list[float]) -> str:
        spread = f" ({min(values):,.{digits}f}-{max(values):,.{digits}f})" if min(values) < max(values) else ""
        return f"{statistics.median(values):,.{digits}f}{spread}"
    return f"| {title} | {' | '.join(cell(found[way]) if way in found else '' for way in WAYS)}{note} |"


def main() -> int:
    p = argparse.ArgumentParser(prog="./dev bench --pool", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--rounds", type=int, default=10, help="switchovers; throughput gets four times as many (default 10)")
    p.add_argument("--write-docs", action="store_true", help="put the figures into docs/BENCHMARKS.md")
    o = p.parse_args()
    procs.unwind_on_signals()
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 8192), hard))
    load = os.getloadavg()[0]
    with Cluster(3) as c:
        pool = Pool(c, "pool")
        start_all(c, [pool])
        unsteered = Unsteered(pool)
        members = ",".join(f"127.0.0.1:{m.pg_port}" for m in c.members)
        urls = dict(zip(WAYS, (f"postgresql://{APP}:{APP}@{members}/{APP}?target_session_attrs=read-write", unsteered.url, pool.url())))
        speed = throughput(pool, urls, 4 * o.rounds)
        rows = [*outages(c, urls, unsteered, o.rounds), speed, many(pool)]
    version = subprocess.run([*pgbouncer.command(), "-V"], capture_output=True, text=True, check=True, timeout=TIMEOUT).stdout.splitlines()[0]
    text = "\n".join([
        BEGIN, "", f"Measured {datetime.date.today()}{origin.text(load)} on {len(os.sched_getaffinity(0))} cores, with {default_servers.postgresql()}, {version} "
        f"and the `{os.path.basename(procs.find_build(None))}` build.", f"Median and range of {o.rounds} switchovers (unsteered: one), and one of each failure.", "",
        "| | direct | unsteered PgBouncer | `mainstay pool` |", "|---|---|---|---|", *rows, "", END])
    print(text)
    if o.write_docs:
        marks.put(os.path.join(ROOT, "docs", "BENCHMARKS.md"), BEGIN, END, text)
    return int("missed" in text)


if __name__ == "__main__":
    sys.exit(main())
