#!/usr/bin/env python3
"""./dev bench --backup --engine redis: what the recorder costs the primary, how long a restore takes, and the agent's memory with the largest value.

  throughput  redis-benchmark writes to three members; reloads turn the recorder on and off in alternating rounds
  restore     from `mainstay restore --to` until a server answers, in turns with a server that only loads the same snapshot
  memory      the peak of the primary's agent while it records a value of 512 MB that does not compress
The storage is a directory. It needs 6 GB of memory and of disk space.
"""
import argparse
import contextlib
import datetime
import os
import random
import resource
import statistics
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))

import marks
import origin
import procs
from harness import Failure
from redis_archive import PERSISTENCE, ROOMY, LoneServer, RecordingCluster, RecordingMember, server_name
from redis_load import APP, PASSWORD

TEXT_FILE, JSON_FILE = os.path.join(ROOT, "docs", "BENCHMARKS.md"), os.path.join(ROOT, "docs", "redis_backup.json")
BEGIN, END = "<!-- redis backup: begin (written by ./dev bench --backup --engine redis --write-docs) -->", "<!-- redis backup: end -->"
THROUGHPUT_GOAL, RESTORE_GOAL, MEMORY_GOAL = 0.95, 1.5, 24
VALUE, BATCH = 1000, 1000  # bytes of each restored value; keys of one MSET


def write_round(c: RecordingCluster, primary: RecordingMember, requests: int) -> dict:
    pids = {"server_us": [primary.server_pid()], "agent_us": [primary.agent.pid], "replicas_us": [m.server_pid() for m in c.others(primary)]}

    def cpu_seconds() -> "dict[str, float]":
        client = resource.getrusage(resource.RUSAGE_CHILDREN)
        return {"client_us": client.ru_utime + client.ru_stime, **{name: sum(map(procs.cpu_seconds, group)) for name, group in pids.items()}}
    before = cpu_seconds()
    said = subprocess.run(["redis-benchmark", "-h", "127.0.0.1", "-p", str(primary.pg_port), "--user", APP, "-a", PASSWORD, "-t", "set", "-c", "50", "-d", "100",
                           "-r", "100000", "-n", str(requests), "--csv"], capture_output=True, text=True, timeout=120, check=True).stdout
    return {"per_s": float(said.splitlines()[-1].split(",")[1].strip('"')),
            **{name: round((seconds - before[name]) / requests * 1e6, 2) for name, seconds in cpu_seconds().items()}}


def throughput(o: argparse.Namespace) -> dict:
    rounds: dict = {"with": [], "without": []}
    with RecordingCluster(profile="default", lag="2s", parameters=PERSISTENCE["none"], build=o.build) as c:
        url, primary = c.overrides["backup/url"], c.start().ready()
        write_round(c, primary, o.requests)
        for number in range(o.rounds):
            for name in sorted(rounds, reverse=number % 2 == 1):
                c.reload({"backup/url": url if name == "with" else None})
                if name == "with":
                    c.claimed(time.time())
                c.wait(f"it is quiet {name} the recorder",
                       lambda: any(m.is_recorded() for m in c.members) == (name == "with") and not c.archive_status().get("backing_up"), 60)
                began = time.time()
                rounds[name].append(write_round(c, primary, o.requests))
                if name == "with" and c.claimed(time.time())[0] > began:
                    raise Failure(f"the recorder did not keep up: {c.archive_status()}")
                print(f"  {name:8} {rounds[name][-1]}", flush=True)
    return rounds


def fill(primary: RecordingMember, keys: int) -> None:
    """With hexadecimal digits, which compress to a half."""
    rng = random.Random(1)
    with contextlib.closing(primary.wire()) as wire:
        for first in range(0, keys, BATCH):
            pairs = (b"$12\r\nkey:%08d\r\n$%d\r\n%s\r\n" % (first + i, VALUE, rng.randbytes(VALUE // 2).hex().encode()) for i in range(BATCH))
            wire.sock.sendall(b"*%d\r\n$4\r\nMSET\r\n" % (2 * BATCH + 1) + b"".join(pairs))
            if (answer := wire.read()) != "OK":
                raise Failure(f"MSET: {answer}")


def load_seconds(c: RecordingCluster, keys: int, *arguments: str) -> float:
    began = time.monotonic()
    with contextlib.closing(LoneServer(c, *arguments, timeout=300)) as server:
        if server.call("DBSIZE") != keys:
            raise Failure(f"{server.call('DBSIZE')} of {keys} keys were loaded")
        return time.monotonic() - began


def restore(o: argparse.Namespace) -> dict:
    keys, runs = round(o.size * 1e9 / VALUE / BATCH) * BATCH, []
    with RecordingCluster(1, profile="default", parameters=PERSISTENCE["none"], build=o.build) as c:
        url, primary, c.bound = c.overrides.pop("backup/url"), c.start().ready(), 300
        fill(primary, keys)
        c.reload({"backup/url": url})
        c.moment()
        c.kill_everything()
        own = c.folder("own")
        with open(f"{own}/dump.rdb", "wb") as dump:
            subprocess.run(["sh", "-c", 'cat "$@" | zstd -dc', "sh", *c.objects("base/*/dump-*")], stdout=dump, timeout=300, check=True)
            os.fsync(dump.fileno())
        for _ in range(o.runs):
            load = load_seconds(c, keys, "--dir", own, "--save", "")
            with c.empty_folder() as folder:
                began = time.monotonic()
                primary.archive("restore", "--to", f"{folder}/data", timeout=300)
                copy = time.monotonic() - began
                runs.append({"load_s": round(load, 2), "copy_s": round(copy, 2), "restore_s": round(copy + load_seconds(c, keys, f"{folder}/data/redis.conf"), 2)})
            print(f"  {runs[-1]}", flush=True)
        return {"gigabytes": round(os.path.getsize(dump.name) / 1e9, 2), "runs": runs}


def memory(o: argparse.Namespace) -> dict:
    with RecordingCluster(2, profile="default", lag="2s", parameters=ROOMY, build=o.build) as c:
        primary, since = c.start().ready(), c.moment()
        before = procs.peak_kib(primary.agent.pid)
        primary.set_largest("large")
        if c.claimed(c.moment())[0] > since:
            raise Failure(f"the value left a gap: {c.archive_status()}")
        return {"before_mib": round(before / 1024, 1), "peak_mib": round(procs.peak_kib(primary.agent.pid) / 1024, 1)}


PARTS = {"throughput": throughput, "restore": restore, "memory": memory}


def row(title: str, values: "list[float]", form: str, least: float = 0, most: float = 0) -> str:
    median = statistics.median(values)
    spread = f" ({min(values):{form}}-{max(values):{form}})" if len(values) > 1 else ""
    verdict = f", **missed** (goal: at least {least:g})" if least and median < least else marks.missed(median, most)
    return f"| {title} | {median:{form}}{spread}{verdict} |"


def table(data: dict) -> str:
    text = [BEGIN, "", f"Measured {data['measured']}{origin.text(data['load'])} with {data['server']}, on {data['cores']} cores.", "",
            "| | median |", "|---|---|"]
    if rounds := data.get("throughput"):
        for key, title, form in (("per_s", "writes a second", ",.0f"), ("server_us", "µs of the primary's CPU for a write", ".1f"),
                                 ("agent_us", "µs of its agent's CPU for a write", ".2f"), ("replicas_us", "µs of both replicas' CPU for a write", ".1f"),
                                 ("client_us", "µs of the client's CPU for a write", ".1f")):
            text += [row(f"{title}, {name} the recorder", [r[key] for r in rounds[name]], form) for name in ("without", "with")]
        ratios = [on["per_s"] / off["per_s"] for on, off in zip(rounds["with"], rounds["without"])]
        text.append(row(f"throughput with the recorder against without, {len(ratios)} pairs of rounds", ratios, ".2f", least=THROUGHPUT_GOAL))
    if restored := data.get("restore"):
        runs = restored["runs"]
        for key, title in (("load_s", f"the server loads {restored['gigabytes']:.1f} GB"), ("copy_s", "`mainstay restore --to` writes them"),
                           ("restore_s", "the whole restore, until the server answers")):
            text.append(row(f"{title}, s", [r[key] for r in runs], ".1f"))
        text.append(row(f"the restore against the load, {len(runs)} runs", [r["restore_s"] / r["load_s"] for r in runs], ".2f", most=RESTORE_GOAL))
    if peaks := data.get("memory"):
        text += [row("the recording agent's highest RSS, MiB", [peaks["before_mib"]], ".1f"),
                 row("the same after a value of 512 MB", [peaks["peak_mib"]], ".1f", most=MEMORY_GOAL)]
    return "\n".join([*text, "", END])


def main(argv: "list[str]") -> int:
    p = argparse.ArgumentParser(prog="./dev bench --backup --engine redis", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--rounds", type=int, default=60, help="with the recorder, and as many without; single pairs differ by 10 %% (default 60)")
    p.add_argument("--requests", type=int, default=75_000, help="of a round (default 75000)")
    p.add_argument("--size", type=float, default=2, metavar="GB", help="of the restored data (default 2)")
    p.add_argument("--runs", type=int, default=3, help="of the restore (default 3)")
    p.add_argument("--build", metavar="DIR", help=argparse.SUPPRESS)
    either = p.add_mutually_exclusive_group()
    either.add_argument("--only", choices=PARTS)
    either.add_argument("--write-docs", action="store_true", help="put the figures into docs/BENCHMARKS.md")
    o = p.parse_args(argv)
    procs.unwind_on_signals()
    data = {"server": server_name(), "measured": datetime.date.today().isoformat(), "load": round(os.getloadavg()[0], 1), "cores": len(os.sched_getaffinity(0))}
    data.update({name: measure(o) for name, measure in PARTS.items() if o.only in (None, name)})
    text = table(data)
    print(text)
    if o.write_docs:
        marks.keep(JSON_FILE, data)
        marks.put(TEXT_FILE, BEGIN, END, text)
    return int("missed" in text)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
