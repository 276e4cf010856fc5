#!/usr/bin/env python3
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
  alone          commits that were acknowledged while the primary had no synchronous standby

The part `idle` has a small database and a few writers. The part `loaded` has 2 GB of data, 1 GB of shared_buffers of which half are dirty, 300
connections with an order a second each, and reports on both standbys that hold up their replay and are retried. There the default profile meets
Patroni as delivered, in all faults but `freeze`, on a fast disk and on a throttled one. On the throttled one each cluster first runs without a
fault: no server may be killed or replaced meanwhile. The limit is lifted between the faults, while the buffers are dirtied.
"""
import argparse
import concurrent.futures
import contextlib
import datetime
import os
import shutil
import statistics
import sys
import tempfile
import time
from typing import Iterator, Union

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))

import default_servers
import patroni_set
import peers_loaded
import procs
import psycopg2
from harness import Cluster, Failure, Member
from patroni_set import PatroniMember, PatroniSet
from peers_failover_text import FAULTS, table, write
from peers_loaded import DISKS, LOADED_FAULTS, AnyCluster, AnyMember, Size
from procs import now_ns
from redis_load import Prober
from throttled_volumes import ThrottledVolumes
from workload import Late, Load, Session, compare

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

    def make(self, parameters: "dict[str, str]") -> Cluster:
        return Cluster(3, profile=self.profile, build=self.build, overrides={f"postgresql/parameters/{k}": v for k, v in parameters.items()})

    @staticmethod
    def switchover(c: Cluster, old: Member) -> None:
        # Status 5: it may still happen. Asking again would then switch over a second time.
        c.wait("a switchover", lambda: old.ctl("switchover", check=False).returncode in (0, 5), BOUND, 0.5)


class Patroni:
    def __init__(self, version: str, timing: "dict[str, int]", program: "str | None" = None) -> None:
        self.name, self.timing, self.program = f"patroni {version} {'/'.join(map(str, timing.values()))}", timing, program

    def make(self, parameters: "dict[str, str]") -> PatroniSet:
        c = PatroniSet(self.timing, self.program)
        c.parameters.update(parameters)
        return c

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
        another(c, old, load, since)


def one_run(a: Contender, c: AnyCluster, name: str, o: argparse.Namespace, pressure: "contextlib.AbstractContextManager | None" = None) -> dict:
    """`pressure`: what else the cluster bears from before the fault until it is whole again."""
    old = c.wait_ready(BOUND, c.members)
    load, prober = c.load().start(), OpenProber(c, pause=0.02).start()
    try:
        if not load.wait_acked(count=50, timeout=60):
            raise Failure("no writes\n" + c.describe())
        with pressure or contextlib.nullcontext():
            time.sleep(o.warm_up if pressure else 1)
            met = peers_loaded.conditions(old) if pressure else {}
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
            "lost": lost, "alone": sum(ack.acked >= since for ack in load.alone()), "both_acknowledged_ms": round(load.overlap_ms(since, kept=kept)),
            "two_primaries_s": round(sum(ms for _, _, ms in prober.both(since)) / 1e3, 2), **met}


def keep(a: Contender, c: AnyCluster, logs: str, occasion: str) -> None:
    """Who loses writes has a right to an explanation."""
    folder = os.path.join(logs, f"{a.name}-{occasion}".replace("/", "-").replace(" ", "-"))
    for m in c.members:
        os.makedirs(os.path.join(folder, m.name), exist_ok=True)
        for name in os.listdir(m.home):
            if name.endswith((".log", ".yml", ".yaml")):
                shutil.copy(os.path.join(m.home, name), os.path.join(folder, m.name))
    out(f"  logs: {folder}")


def note(a: Contender, c: AnyCluster, name: str, r: dict, o: argparse.Namespace, runs: dict, part: str = "") -> None:
    runs.setdefault(name, {}).setdefault(a.name, []).append(r)
    out(f"  {a.name:24} {name:11} " + "  ".join(f"{k} {v}" for k, v in r.items()))
    if r["lost"] or r["both_acknowledged_ms"] or (part and r["alone"]):
        keep(a, c, o.logs, f"{part}{name}-{len(runs[name][a.name])}")


@contextlib.contextmanager
def cluster_of(a: Contender, parameters: "dict[str, str]", gave_up: dict, logs: str) -> Iterator[AnyCluster]:
    c = a.make(parameters)
    try:
        yield c
    except Failure as failure:  # the next run has a new cluster
        why = str(failure).splitlines()[0]
        gave_up.setdefault(a.name, []).append(why)
        out(f"  {a.name:24} did not come back: {why}")
        keep(a, c, logs, f"gave-up-{len(gave_up[a.name])}")
    finally:
        c.close()


def contend(a: Contender, o: argparse.Namespace, runs: dict, gave_up: dict) -> None:
    with cluster_of(a, {}, gave_up, o.logs) as c:
        c.start()
        c.prepare()
        for name in o.only or FAULTS:
            note(a, c, name, one_run(a, c, name, o), o, runs)


@contextlib.contextmanager
def under_pressure(c: AnyCluster, volumes: "ThrottledVolumes | None", o: argparse.Namespace) -> Iterator[None]:
    with peers_loaded.clients(c, o.size):
        if volumes is None:
            yield
            return
        try:
            volumes.limit(o.iops, o.throughput << 20)
            yield
        finally:
            volumes.lift()


def events_without_a_fault(c: AnyCluster, volumes: ThrottledVolumes, o: argparse.Namespace) -> "list[str]":
    """A checkpoint has to write the dirty buffers meanwhile."""
    peers_loaded.dirty_buffers(c, o.size)
    old = c.wait_ready(BOUND, c.members)
    before = [m.postmaster_pid() for m in c.members]
    with under_pressure(c, volumes, o), concurrent.futures.ThreadPoolExecutor(1) as pool:
        checkpoint = pool.submit(old.superuser, "CHECKPOINT")
        time.sleep(o.undisturbed)
        checkpoint.exception()  # it may outlast psql's time limit, and a kill is counted below
    new = c.wait_ready(BOUND, c.members)
    events = [f"**the server of {m.name} was restarted**" for m, pid in zip(c.members, before) if m.postmaster_pid() != pid]
    return events + (["**the primary changed**"] if new is not old else [])


def contend_loaded(a: Contender, disk: str, o: argparse.Namespace, runs: dict, undisturbed: dict, gave_up: dict) -> None:
    """All runs share one cluster, because it takes minutes to fill."""
    with contextlib.ExitStack() as stack:
        volumes = stack.enter_context(contextlib.closing(ThrottledVolumes())) if disk == "throttled" else None
        c = stack.enter_context(cluster_of(a, o.size.parameters(), gave_up, o.logs))
        for m in c.members:
            m.data_dir = os.path.join(m.home, "pg", "data")
            if volumes:
                volumes.add(os.path.dirname(m.data_dir), c.user, o.size.volume_bytes)
        c.start()
        c.prepare()
        peers_loaded.fill(c, o.size)
        if volumes:
            undisturbed[a.name] = events_without_a_fault(c, volumes, o)
            out(f"  {a.name:24} no fault    {'; '.join(undisturbed[a.name]) or 'no restart, no change of the primary'}")
        for name in [f for f in LOADED_FAULTS if f in (o.only or FAULTS)] * o.runs:
            peers_loaded.dirty_buffers(c, o.size)
            note(a, c, name, one_run(a, c, name, o, under_pressure(c, volumes, o)), o, runs, f"{disk}-")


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
    p.add_argument("--part", choices=("idle", "loaded"), help="only this one")
    p.add_argument("--runs", type=int, default=3, help="of each contender (default 3: about twenty minutes for the idle part)")
    p.add_argument("--only", action="append", choices=FAULTS, help="one fault; may be given again")
    p.add_argument("--contender", action="append", metavar="WORDS", help="only those with these words in their names; may be given again")
    p.add_argument("--frozen", type=float, default=45, help="seconds for which an agent stands still (default 45)")
    p.add_argument("--scale", type=float, default=1, help="of the loaded cluster's data, buffers and connections (default 1)")
    p.add_argument("--disk", choices=DISKS, help="the loaded cluster only on this one")
    p.add_argument("--iops", type=int, default=300, help="of each throttled volume, for reads and for writes (default 300)")
    p.add_argument("--throughput", type=int, default=30, metavar="MB", help="a second, likewise (default 30)")
    p.add_argument("--warm-up", type=float, default=15, metavar="SECONDS", help="of clients and reports before each fault (default 15)")
    p.add_argument("--undisturbed", type=float, default=120, metavar="SECONDS", help="on the throttled disk without a fault (default 120)")
    p.add_argument("--without-newest", action="store_true", help="Debian's Patroni instead, which is older than PostgreSQL 16: set MAINSTAY_PG_BIN, too")
    p.add_argument("--newest", metavar="DIR", help="keep the newest Patroni there for the next time; everybody must be able to read it")
    p.add_argument("--logs", default=os.path.join(ROOT, "build", "peers-logs"), metavar="DIR", help="where logs go when writes were lost")
    p.add_argument("--write-docs", action="store_true", help="put the idle part's figures into docs/BENCHMARKS.md")
    p.add_argument("--build", metavar="DIR", help=argparse.SUPPRESS)
    o = p.parse_args(argv)
    if os.geteuid():
        sys.exit("./dev bench --peers failover: needs root (etcd's data are in memory)")
    if min(o.scale, o.iops, o.throughput) <= 0:
        p.error("--scale, --iops and --throughput must be above 0")
    o.build, o.size = procs.find_build(o.build), Size.scaled(o.scale)
    return o


def summaries(runs: dict) -> dict:
    return {name: {who: summary(r) for who, r in by.items()} for name, by in runs.items()}


def harmed(result: dict, gave_up: dict, *also: str) -> bool:
    """Whether Mainstay lost writes, had two primaries, did not recover, or has one of the counts `also`."""
    ours = [r for by in result.values() for who, r in by.items() if who.startswith("mainstay")]
    return any(r[key] for r in ours for key in ("lost", "runs_with_two", *also)) or any(who.startswith("mainstay") for who in gave_up)


def idle_part(all_of_them: "list[Contender]", o: argparse.Namespace) -> bool:
    runs: "dict[str, dict[str, list[dict]]]" = {}
    gave_up: "dict[str, list[str]]" = {}
    load = os.getloadavg()[0]
    for number in range(o.runs):
        out(f"run {number + 1} of {o.runs} (load average {os.getloadavg()[0]:.1f})")
        for a in all_of_them:
            contend(a, o, runs, gave_up)
    data = {"server": default_servers.postgresql(),
            "measured": datetime.date.today().isoformat(), "load": round(load, 1), "runs": o.runs, "frozen": o.frozen, "gave_up": gave_up,
            "result": summaries(runs)}
    out(table(data))
    if o.write_docs:
        write(data)
    return not harmed(data["result"], gave_up)


def loaded_part(all_of_them: "list[Contender]", o: argparse.Namespace) -> bool:
    as_delivered = [a for a in all_of_them if (a.profile == "default" if isinstance(a, Mainstay) else a.timing is DELIVERED)]
    result: "dict[str, dict]" = {}
    undisturbed: "dict[str, list[str]]" = {}
    gave_up: "dict[str, list[str]]" = {}
    for disk in [o.disk] if o.disk else DISKS:
        out(f"loaded cluster, {disk} disk (load average {os.getloadavg()[0]:.1f})")
        runs: "dict[str, dict[str, list[dict]]]" = {}
        for a in all_of_them if o.contender else as_delivered:
            contend_loaded(a, disk, o, runs, undisturbed, gave_up)
        result[disk] = summaries(runs)
    out(peers_loaded.table(o.size, result, undisturbed))
    for who, reasons in gave_up.items():
        out(f"{who} did not come back: {'; '.join(reasons)}")
    disturbed = any(events for who, events in undisturbed.items() if who.startswith("mainstay"))
    return not disturbed and not any(harmed(by_fault, gave_up, "alone") for by_fault in result.values())


def main(argv: "list[str]") -> int:
    o = parse(argv)
    procs.unwind_on_signals()
    with tempfile.TemporaryDirectory(prefix="mainstay-newest-") as folder:
        all_of_them = contenders(o, folder)
        passed = [part(all_of_them, o) for name, part in (("idle", idle_part), ("loaded", loaded_part)) if o.part in (None, name)]
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
