#!/usr/bin/env python3
"""./dev bench --checks: what the agent's probes and health checks cost the server and the agent, with few tables and with many.

Each table has a serial key that has been used, and one client writes a row each second, so that the sequences are checked as often as they ever are.
The server's figure is the CPU time of all its processes, with that client's.
"""
import argparse
import contextlib
import os
import pathlib
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))

import default_servers
import procs
from harness import Cluster, Member
from workload import Session

BATCH = 200  # tables of one transaction


def server_seconds(member: Member) -> float:
    """With those of its processes that have ended."""
    ended = pathlib.Path(f"/proc/{member.postmaster_pid()}/stat").read_text(encoding="ascii").rpartition(")")[2].split()[13:15]
    running: float = sum(procs.cpu_seconds(pid) for pid in member.database_pids())
    return running + sum(map(int, ended)) / os.sysconf("SC_CLK_TCK")


def measure(tables: int, seconds: int) -> None:
    with Cluster(1, overrides={"postgresql/parameters/autovacuum": "off"}) as c:
        c.start()
        c.prepare()
        member = c.wait_ready()
        for first in range(0, tables, BATCH):
            member.sql("".join(f"CREATE TABLE t{i} (id serial PRIMARY KEY); SELECT setval('t{i}_id_seq', 100000);" for i in range(first, min(first + BATCH, tables))),
                       timeout=120)
        member.superuser("VACUUM ANALYZE", "app")
        member.superuser("CHECKPOINT")
        member.stop()  # so that the time includes the first visit, which a new agent makes at once
        member.start()
        c.wait_ready()
        with contextlib.closing(Session(member.dsn(), 5)) as client:
            server, agent, probes = server_seconds(member), procs.cpu_seconds(member.agent.pid), member.probes()
            for _ in range(seconds):
                client.run("INSERT INTO t0 DEFAULT VALUES")
                time.sleep(1)
            server, agent = server_seconds(member) - server, procs.cpu_seconds(member.agent.pid) - agent
        print(f"{tables:6} tables: the server used {100 * server / seconds:.2f} % of a core and the agent {100 * agent / seconds:.2f} %, "
              f"in {member.probes() - probes:.0f} probes", flush=True)


def main() -> None:
    p = argparse.ArgumentParser(prog="./dev bench --checks", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--tables", type=int, nargs="+", default=[10, 10000], help="(default 10 10000)")
    p.add_argument("--seconds", type=int, default=120, help="for each (default 120)")
    o = p.parse_args()
    procs.unwind_on_signals()
    print(f"{default_servers.postgresql()}, {os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}")
    for tables in o.tables:
        measure(tables, o.seconds)


if __name__ == "__main__":
    main()
