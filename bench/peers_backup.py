#!/usr/bin/env python3
"""./dev bench --backup: backups of one PostgreSQL by Mainstay, pgBackRest and barman-cloud, by turns, to the same kind of storage.

bench/backup_server.py says what is in the database, bench/backup_tools.py how each tool is set up. A run of a tool:

  WAL       rows change here and there until ten segments are full; CPU of what stores them, until the last one is stored
  backup    CPU of the tool and of the whole server, of which nobody else wants anything; most memory of the tool's processes; what it stored
  latency   the same again, while pgbench works at a steady rate; its transactions before the backup, and while that copies
  restore   of that backup and all WAL after it: time until the restored server answers; CPU of tool and server until then

The storage's own CPU is not counted. MinIO, pgBackRest and Barman are fetched once, into --tools.
"""
import argparse
import datetime
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Callable

import backup_tools
import default_servers
from backup_server import Pgbench, Server, TlsMinio, cpu_seconds
from backup_tools import BarmanCloud, Mainstay, PgBackRest, Tool
from peers_backup_text import judge, table, write

import procs
from archive_case import RestoredServer
from harness import Failure

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
QUIET = 10  # seconds of pgbench before the backup begins


def out(text: str = "") -> None:
    print(text, flush=True)


def run(argv: "list[str]", log: str, timeout: float, kib: Callable[[int], int] = procs.pss_kib) -> "tuple[float, float]":
    """CPU seconds and peak MiB of a program and all that it starts."""
    begun, peak = time.monotonic(), 0
    with open(log, "ab") as f:
        child = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=f, stderr=f, cwd="/")
    while True:
        peak = max(peak, sum(map(kib, procs.tree(child.pid))))
        pid, status, usage = os.wait4(child.pid, os.WNOHANG)
        if pid:
            child.returncode = os.waitstatus_to_exitcode(status)
            break
        if time.monotonic() > begun + timeout:
            child.kill()
            raise Failure(f"{' '.join(argv[-4:])}: not done after {timeout:.0f} s; {log}")
        time.sleep(0.1)
    if child.returncode:
        raise Failure(f"{' '.join(argv[-4:])}: exit {child.returncode}: {pathlib.Path(log).read_text(errors='replace')[-600:]}")
    return usage.ru_utime + usage.ru_stime, peak / 1024


def make_backup(tool: Tool, server: Server, log: str) -> "tuple[float, float]":
    """CPU seconds with the server's and, if it is ours, the agent's; peak MiB of the tool."""
    def others() -> float:
        return sum(map(cpu_seconds, tool.helpers() + [server.postmaster()]))
    before = others()
    cpu, peak = run(tool.backup(), log, 3600)
    return cpu + others() - before, peak


def store_wal(tool: Tool, server: Server, segments: int) -> float:
    """CPU seconds for a segment."""
    pids = tool.archivers()
    before = sum(map(cpu_seconds, pids))
    written = server.write_segments(segments)
    tool.await_archived()
    return (sum(map(cpu_seconds, pids)) - before) / written


def restore(tool: Tool, server: Server, log: str, kib: Callable[[int], int] = procs.pss_kib) -> dict:
    to = server.folder("restored")
    try:
        rows = server.member.superuser("SELECT sum(abalance) FROM pgbench_accounts", "app")
        tool.await_archived()
        begun = time.monotonic()
        cpu, peak = run(tool.restore(to), log, 3600, kib)
        tool.finish(to)
        restored = RestoredServer(server, to, 1800)
        took = time.monotonic() - begun
        cpu += cpu_seconds(restored.process.pid)
        found = str(restored.sql("SELECT sum(abalance) FROM pgbench_accounts", timeout=600)[0][0])
        restored.stop()
        if found != rows:
            raise Failure(f"{tool.name} restored other rows: {found} instead of {rows}")
        return {"restore_s": took, "restore_cpu_s": cpu, "restore_mib": peak}
    finally:
        for path in pathlib.Path(to).parent.glob("restored*"):
            shutil.rmtree(path, ignore_errors=True)


def one_run(tool: Tool, server: Server, o: argparse.Namespace) -> dict:
    with tempfile.TemporaryDirectory(prefix="mainstay-storage-", dir=o.storage) as folder:
        storage = TlsMinio(pathlib.Path(folder))
        log = os.path.join(o.logs, type(tool).__name__.lower() + ".log")
        try:
            storage.start()
            tool.begin(storage)
            tool.await_archived()
            r = {"wal_cpu_s": store_wal(tool, server, o.segments)}
            cpu, peak = make_backup(tool, server, log)
            r.update(cpu_s_per_gb=cpu / server.gigabytes, peak_mib=peak, stored_mb=storage.stored(tool.backups) / 1e6)
            clients = Pgbench(server, o.rate)
            time.sleep(QUIET)
            begun = time.time()
            make_backup(tool, server, log)
            clients.stop()
            ended = storage.copied_until(tool.backups)
            for when, latencies in (("before", clients.latencies(begun - QUIET + 2, begun)), ("during", clients.latencies(begun, ended))):
                r.update({f"p{percent}_{when}_ms": latencies[len(latencies) * percent // 100] for percent in (50, 90, 99)})
            return {**r, "backup_s": ended - begun, **restore(tool, server, log)}
        finally:
            server.archive("/bin/true")
            storage.stop()


def summary(runs: "list[dict]") -> dict:
    return {k: {"median": round(statistics.median(r[k] for r in runs), 4), "min": round(min(r[k] for r in runs), 4), "max": round(max(r[k] for r in runs), 4)}
            for k in runs[0]}


def parse(argv: "list[str]") -> argparse.Namespace:
    p = argparse.ArgumentParser(prog="./dev bench --backup", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--size", type=float, default=10, metavar="GB", help="of the database (default 10; it takes three times that of disk space)")
    p.add_argument("--runs", type=int, default=3, help="of each tool (default 3)")
    p.add_argument("--rate", type=int, default=100, help="transactions of pgbench a second (default 100)")
    p.add_argument("--segments", type=int, default=10, help="of WAL (default 10)")
    p.add_argument("--tools", default=os.path.join(ROOT, "build", "peers"), metavar="DIR", help="where the other tools are kept")
    p.add_argument("--storage", metavar="DIR", help="where the storage's data lie (default: the system's folder for temporary files)")
    p.add_argument("--logs", default=os.path.join(ROOT, "build", "peers-logs"), metavar="DIR", help="what the tools say")
    p.add_argument("--write-docs", action="store_true", help="put the figures into docs/BENCHMARKS.md")
    p.add_argument("--build", metavar="DIR", help=argparse.SUPPRESS)
    o = p.parse_args(argv)
    if os.geteuid():
        sys.exit("./dev bench --backup: needs root, as the tools run as the database's user")
    o.build = procs.find_build(o.build)
    return o


def main(argv: "list[str]") -> int:
    o = parse(argv)
    procs.unwind_on_signals()
    os.makedirs(o.logs, exist_ok=True)
    backup_tools.install(o.tools)
    load = os.getloadavg()[0]
    runs: "dict[str, list[dict]]" = {}
    with Server(o.build) as server:
        out(f"filling the database: {o.size:g} GB")
        server.fill(o.size)
        programs = shutil.copytree(o.tools, os.path.join(server.scratch.path, "tools"), symlinks=True)  # where the database's user can read them
        tools = [kind(programs, server) for kind in (Mainstay, PgBackRest, BarmanCloud)]
        for number in range(o.runs):
            out(f"run {number + 1} of {o.runs} (load average {os.getloadavg()[0]:.1f})")
            for tool in tools:
                r = one_run(tool, server, o)
                runs.setdefault(tool.name, []).append(r)
                out(f"  {tool.name:20} " + "  ".join(f"{k} {v:.3g}" for k, v in r.items()))
        data = {"server": default_servers.postgresql(),
                "measured": datetime.date.today().isoformat(), "load": round(load, 1), "runs": o.runs, "gigabytes": round(server.gigabytes, 2),
                "rate": o.rate, "result": {name: summary(rs) for name, rs in runs.items()}}
    out(table(data))
    if o.write_docs:
        write(data)
    goals = judge(data)
    for what, ratio, bound in goals:
        out(f"{'ok    ' if ratio <= bound else 'MISSED'} {what}: {ratio:.2f} (goal: at most {bound:g})")
    return 0 if all(ratio <= bound for _, ratio, bound in goals) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
