#!/usr/bin/python3
"""./dev bench --peers failover: failovers of PostgreSQL under Mainstay beside Patroni, in one run.

Contenders, by turns: Mainstay with its default and its fast profile; the newest Patroni of PyPI, as
delivered and with the shortest times that it takes. test/integration/patroni_set.py says how Patroni is set up. Three members each; the same
writers (test/integration/workload.py: one row a transaction, they look for the primary as target_session_attrs=read-write does).

  kill         kill -9 of the primary's postmaster
  node_death   agent and database of the primary at once; they come back when another one takes writes
  freeze       the primary's agent stands still (SIGSTOP) and its database goes on, for --frozen seconds
  switchover   planned

  outage         longest time without an acknowledged row
  whole          from the fault until all members follow one primary and one of them is synchronous
  two primaries  how long two servers said at once that they take writes; whether both acknowledged any is told apart
"""
import argparse
import datetime
import os
import shutil
import statistics
import sys
import tempfile
import time
from typing import Union

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))

import default_servers
import patroni_set
import procs
import psycopg2
from harness import Cluster, Failure, Member
from patroni_set import PatroniMember, PatroniSet
from peers_failover_text import FAULTS, table, write
from procs import now_ns
from redis_load import Prober
from workload import Late, Load, Session, compare

AnyMember = Union[Member, PatroniMember]
AnyCluster = Union[Cluster, PatroniSet]
BOUND = 300
DELIVERED = {"ttl": 30, "loop_wait": 10, "retry_timeout": 10}
SHORTEST = {"ttl": 20, "loop_wait": 1, "retry_timeout": 3}  # it raises lower ones to these


def out(text: str = "") -> None:
    print(text, flush=True)


class OpenProber(Prober):
    """Asks every server all the time whether it would take a write."""
    FAILURES = (psycopg2.Error, Late, OSError)

    @staticmethod
    def _session(m: AnyMember) -> Session:
        return Session(m.dsn(), 1.0)

    @staticmethod
    def _leads(session: Session) -> bool:
        return not session.run("SELECT pg_is_in_recovery()", timeout=1.0)[0][0]


class Mainstay:
    def __init__(self, profile: str, o: argparse.Namespace) -> None:
        self.name, self.profile, self.build = f"mainstay {profile}", profile, o.build

    def make(self) -> Cluster:
        return Cluster(3, profile=self.profile, build=self.build)

    @staticmethod
    def switchover(c: Cluster, old: Member) -> None:
        c.wait("a switchover", lambda: old.ctl("switchover", check=False).returncode == 0, BOUND, 0.5)


class Patroni:
    def __init__(self, version: str, timing: "dict[str, int]", program: "str | None" = None) -> None:
        self.name, self.timing, self.program = f"patroni {version} {'/'.join(map(str, timing.values()))}", timing, program

    def make(self) -> PatroniSet:
        return PatroniSet(self.timing, self.program)

    @staticmethod
    def switchover(c: PatroniSet, old: PatroniMember) -> None:
        c.switchover(old)


Contender = Union[Mainstay, Patroni]


def another(c: AnyCluster, old: AnyMember, load: Load, since: int) -> None:
    """Another member acknowledges rows."""
    c.wait("another primary", lambda: any(load.wait_acked(m.name, since, 3, 0.02) for m in c.members if m is not old), BOUND, 0)


def fault(a: Contender, c: AnyCluster, name: str, old: AnyMember, load: Load, since: int, o: argparse.Namespace) -> None:
    if name == "kill":
        old.kill_postmaster()
    elif name == "node_death":
        old.kill_all()
        another(c, old, load, since)
        old.start()
    elif name == "freeze":
        old.freeze_agent()
        time.sleep(o.frozen)
        assert old.agent
        old.agent.resume()
    else:
        a.switchover(c, old)


def one_run(a: Contender, c: AnyCluster, name: str, o: argparse.Namespace) -> dict:
    old = c.wait_ready(BOUND, c.members)
    load, prober = c.load().start(), OpenProber(c, pause=0.02).start()
    try:
        if not load.wait_acked(count=50, timeout=60):
            raise Failure("no writes\n" + c.describe())
        time.sleep(1)
        since = now_ns()
        fault(a, c, name, old, load, since, o)
        if not load.wait_acked(after_ns=now_ns(), count=5, timeout=BOUND):
            raise Failure("no writes afterwards\n" + c.describe())
        primary = c.wait_ready(BOUND, c.members)
        whole = now_ns()
        time.sleep(1)
        until = now_ns()
    finally:
        load.stop()
        prober.stop()
    c.standbys_have(primary, BOUND, c.members)
    ids = {t: {m.name: {r[0] for r in m.sql(f"SELECT id FROM {t}", timeout=60)} for m in c.members} for t in ("mainstay_rows", "mainstay_probe")}
    lost, _ = compare(load, ids.get)
    kept = set().union(*(set.intersection(*by.values()) for by in ids.values()))
    return {"outage_s": round(load.outage(since, until)[0], 3), "whole_s": round((whole - since) / 1e9, 1), "acknowledged": load.acknowledged(),
            "lost": lost, "both_acknowledged_ms": round(load.overlap_ms(since, kept=kept)),
            "two_primaries_s": round(sum(ms for _, _, ms in prober.both(since)) / 1e3, 2)}


def keep(c: AnyCluster, folder: str) -> None:
    """Who loses writes has a right to an explanation."""
    for m in c.members:
        os.makedirs(os.path.join(folder, m.name), exist_ok=True)
        for name in os.listdir(m.home):
            if name.endswith((".log", ".yml", ".yaml")):
                shutil.copy(os.path.join(m.home, name), os.path.join(folder, m.name))
    out(f"  logs: {folder}")


def contend(a: Contender, o: argparse.Namespace, runs: dict, gave_up: dict) -> None:
    c = a.make()
    try:
        c.start()
        c.prepare()
        for name in o.only or FAULTS:
            r = one_run(a, c, name, o)
            runs.setdefault(name, {}).setdefault(a.name, []).append(r)
            out(f"  {a.name:24} {name:11} " + "  ".join(f"{k} {v}" for k, v in r.items()))
            if r["lost"] or r["both_acknowledged_ms"]:
                keep(c, os.path.join(o.logs, f"{a.name.replace('/', '-').replace(' ', '-')}-{name}-{len(runs[name][a.name])}"))
    except Failure as failure:  # the next run has a new cluster
        why = str(failure).splitlines()[0]
        gave_up.setdefault(a.name, []).append(why)
        out(f"  {a.name:24} did not come back: {why}")
    finally:
        c.close()


def summary(runs: "list[dict]") -> dict:
    def middle(key: str) -> dict:
        values = [r[key] for r in runs]
        return {"median": round(statistics.median(values), 3), "min": min(values), "max": max(values)}
    return {"runs": len(runs), "runs_with_two": sum(r["both_acknowledged_ms"] > 0 for r in runs),
            **{k: middle(k) if k.endswith(("_s", "_ms")) else sum(r[k] for r in runs) for k in runs[0]}}


def contenders(o: argparse.Namespace, folder: str) -> "list[Contender]":
    newest = (None, patroni_set.version()) if o.without_newest else patroni_set.newest(o.newest or folder)
    if not newest:
        sys.exit("./dev bench --peers failover: --without-newest takes Debian's Patroni instead")
    program, version = newest
    found: "list[Contender]" = [Mainstay("default", o), Mainstay("fast", o), Patroni(version, DELIVERED, program), Patroni(version, SHORTEST, program)]
    return [a for a in found if not o.contender or any(words in a.name for words in o.contender)]


def parse(argv: "list[str]") -> argparse.Namespace:
    p = argparse.ArgumentParser(prog="./dev bench --peers failover", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--runs", type=int, default=3, help="of each contender (default 3: about twenty minutes)")
    p.add_argument("--only", action="append", choices=FAULTS, help="one fault; may be given again")
    p.add_argument("--contender", action="append", metavar="WORDS", help="only those with these words in their names; may be given again")
    p.add_argument("--frozen", type=float, default=45, help="seconds for which an agent stands still (default 45)")
    p.add_argument("--without-newest", action="store_true", help="Debian's Patroni instead, which is older than PostgreSQL 16: set MAINSTAY_PG_BIN, too")
    p.add_argument("--newest", metavar="DIR", help="keep the newest Patroni there for the next time; everybody must be able to read it")
    p.add_argument("--logs", default=os.path.join(ROOT, "build", "peers-logs"), metavar="DIR", help="where logs go when writes were lost")
    p.add_argument("--write-docs", action="store_true", help="put the figures into docs/BENCHMARKS.md")
    p.add_argument("--build", metavar="DIR", help=argparse.SUPPRESS)
    o = p.parse_args(argv)
    if os.geteuid():
        sys.exit("./dev bench --peers failover: needs root (etcd's data are in memory)")
    o.build = procs.find_build(o.build)
    return o


def main(argv: "list[str]") -> int:
    o = parse(argv)
    procs.unwind_on_signals()
    runs: "dict[str, dict[str, list[dict]]]" = {}
    gave_up: "dict[str, list[str]]" = {}
    load = os.getloadavg()[0]
    with tempfile.TemporaryDirectory(prefix="mainstay-newest-") as folder:
        all_of_them = contenders(o, folder)
        for number in range(o.runs):
            out(f"run {number + 1} of {o.runs} (load average {os.getloadavg()[0]:.1f})")
            for a in all_of_them:
                contend(a, o, runs, gave_up)
    data = {"server": default_servers.postgresql(),
            "measured": datetime.date.today().isoformat(), "load": round(load, 1), "runs": o.runs, "frozen": o.frozen, "gave_up": gave_up,
            "result": {name: {who: summary(r) for who, r in by.items()} for name, by in runs.items()}}
    out(table(data))
    if o.write_docs:
        write(data)
    ours = [r for by in data["result"].values() for who, r in by.items() if who.startswith("mainstay")]
    return 1 if any(r["lost"] or r["both_acknowledged_ms"]["max"] for r in ours) or any(who.startswith("mainstay") for who in gave_up) else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
