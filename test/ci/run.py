#!/usr/bin/env python3
"""./dev test: what its command line chooses. runner.py runs that."""
import argparse
import dataclasses
import difflib
import fcntl
import os
import pathlib
import re
import signal
import sys
import textwrap

import changes
import journal
import parts
import plan
import schedule
import suites
from parts import ROOT
from runner import Runner, say, span
from work import Tables, Work

LOGS = ROOT / "build" / "logs"


def shard(text: str) -> tuple[int, int]:
    found = re.fullmatch(r"(\d{1,3})/(\d{1,3})", text)
    if not found or not 1 <= int(found[1]) <= int(found[2]):
        raise argparse.ArgumentTypeError(f"'{text}' is not I/N with I from 1 to N, such as 2/3")
    return int(found[1]), int(found[2])


def parser() -> argparse.ArgumentParser:
    about = "\n".join(f"  {part.name:10} {part.about}" for part in parts.PARTS.values())
    p = argparse.ArgumentParser(prog="./dev test", formatter_class=argparse.RawDescriptionHelpFormatter, epilog=f"""parts:
{about}

./dev test integration_backup            one suite; `ctest --test-dir build/quick -N` lists them
./dev test api:kube_faults,kube_rights   some suites of a part, with what the part prepares
./dev test postgresql=18:backup,drill    suites on another version of a server; every version: ./dev test --versions --help
./dev test pods --engine redis           the pods of one chart under every fault, for half an hour: ./dev test pods --help
./dev test apps                          real applications through switchovers, crashes and upgrades: ./dev test apps --help""",
                                description="Runs the named parts or suites side by side. Without names it runs the unit tests, the simulation, the charts'\n"
                                            "rendering, a failover of each engine, a restore and the released data. Each suite has a log in build/logs.")
    p.add_argument("words", nargs="*", metavar="PART")
    p.add_argument("--changed", nargs="?", const="", metavar="BASE", help="the long suites (test/ci/suites.txt) of what changed since that commit, the most "
                   "specific first (default: $MAINSTAY_BASE, else the four hours before the newest commit of code)")
    p.add_argument("--ci", action="store_true", help="all of test/ci/fixed.txt, with the linters; --changed; and other long suites by turns")
    p.add_argument("--turn", "--share", type=int, metavar="N", help="the long suites of that turn: alone, or with --ci in place of the commit's choice")
    p.add_argument("--minutes", type=int, metavar="N", help=f"the sum of the recorded durations that long suites may have (default: {plan.CI_MINUTES}; "
                   "--changed alone has no limit)")
    p.add_argument("--all", action="store_true", help="as --ci, with all long suites; it notes in test/ci/passed.txt what passes")
    p.add_argument("--without-packaging", action="store_true", help="with --all: leave out the packages, their installation and the release")
    p.add_argument("--shard", type=shard, metavar="I/N", help="with --all: the share of machine I of N, which all take about as long")
    p.add_argument("--resume", action="store_true", help="with --all: only the suites that have not passed since their files changed")
    p.add_argument("--jobs", "-j", type=int, metavar="N", help="at most so many suites at once (default: as many as fill the cores)")
    p.add_argument("--dry-run", action="store_true", help="print the plan and how long it would take, and run nothing")
    p.add_argument("--record", nargs="?", const="warm", choices=("warm", "fresh"), help="copy the times and passes of this checkout's runs into the tables; "
                   "fresh: they began on a fresh machine, so also the times of what fetches or compiles")
    return p


def chooses(o: argparse.Namespace) -> bool:
    return o.ci or o.changed is not None or o.turn is not None


def options() -> argparse.Namespace:
    p = parser()
    o = p.parse_args()
    for option, given in (("--resume", o.resume), ("--shard I/N", o.shard), ("--without-packaging", o.without_packaging)):
        if given and not o.all:
            p.error(f"{option} goes with --all: ./dev test --all {option}")
    if o.minutes is not None and (o.minutes < 0 or o.all or not chooses(o)):
        p.error("--minutes takes 0 or more, and limits --ci, --changed or --turn")
    if o.all and (o.words or o.changed is not None or o.turn is not None):
        p.error("--all runs every suite, so it takes no names, --changed or --turn")
    if o.jobs is not None and o.jobs < 1:
        p.error("--jobs takes 1 or more")
    if o.record and (chooses(o) or o.all or o.words or o.dry_run or o.jobs):
        p.error("--record stands alone: run the suites first, and then ./dev test --record")
    return o


def base_of(o: argparse.Namespace) -> str | None:
    return o.changed or os.environ.get("MAINSTAY_BASE")


def long_suites(o: argparse.Namespace, table: suites.Table) -> plan.Plan:
    wanted, turn = {}, o.turn
    if o.changed is not None or turn is None:
        found = changes.since(base_of(o))
        say(f"files that changed: {len(found.files)}, {found.about}")
        tree = suites.Tree([*changes.all_files(), *found.files], commits=found.commits)
        wanted = plan.of_changes(table.rows, tree, found)
        if others := sorted(found.files.difference(*map(tree.covered, wanted), changes.RECORDS)):
            say(textwrap.shorten(f"of those, no long suite covers {len(others)}: {' '.join(others)}", 400, placeholder=" ..."))
        if o.ci and turn is None:
            turn = found.turn
    return plan.make(table, wanted, turn, plan.CI_MINUTES if o.minutes is None and turn is not None else o.minutes)


def choose(o: argparse.Namespace, tables: Tables) -> tuple[Work, plan.Plan]:
    planned = plan.Plan()
    if o.all:
        rows = [row for row in tables.rows if not (o.without_packaging and "packaging" in row.marks)]
    elif chooses(o):
        planned = long_suites(o, tables.long)
        say(planned.text())
        rows = [*(tables.fixed.rows if o.ci else ()), *planned.chosen]
    else:
        rows = [] if o.words else tables.standard()
    if o.ci and not o.all and o.minutes is None:
        planned.end = plan.CI_END_MINUTES * 60
    work = tables.work([*o.words, *(row.word for row in rows)])
    for word in (job.name for job in work.jobs if job.name != "build" and not tables.rows_of(job.name)):
        similar = difflib.get_close_matches(word, {name for row in tables.rows for name in (row.word, row.test)}, 1)
        say(f"{word} has no row in the tables, so it runs alone" + (f"; did you mean {similar[0]}?" if similar else ""))
    if o.shard:
        work.jobs = schedule.shard(work.jobs, work.preparations, *o.shard)
    return work, planned


def record(path: pathlib.Path, tables: Tables, fresh: bool) -> int:
    if not path.exists():
        raise parts.Unknown(f"no run has left its times in {path}; run some suites first")
    for table in (tables.fixed, tables.long):
        lines = table.record(journal.times(journal.runs(path)), fresh)
        say("\n  ".join([f"rows of {table.path.relative_to(ROOT)} that changed: {len(lines)}", *lines]))
    journal.Passed().record(path)
    return 0


def claim_checkout(o: argparse.Namespace) -> None:
    """For --all. The lock lasts until this process ends."""
    tables = [str(path) for path in (suites.TABLE, suites.FIXED)]
    if o.shard and changes.git(ROOT, "status", "--porcelain", "--", *tables):
        raise parts.Unknown("the tables of suites have uncommitted changes, so this shard would not match those of the other machines: run git stash, "
                            "or commit them and start all shards from that commit")
    LOGS.mkdir(parents=True, exist_ok=True)
    try:
        fcntl.flock(os.open(LOGS / "all.lock", os.O_CREAT | os.O_WRONLY, 0o644), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise parts.Unknown("another --all is running in this checkout, and it fills the cores already; give each shard a machine") from None


def test(o: argparse.Namespace) -> int:
    tables, machine = Tables(), schedule.Machine()
    if o.record:
        return record(LOGS / journal.RUNS, tables, o.record == "fresh")
    if o.jobs:
        machine = dataclasses.replace(machine, suites=o.jobs)
    work, planned = choose(o, tables)
    if o.all and not o.dry_run:
        claim_checkout(o)
    runs = journal.Journal(LOGS, [row for row in tables.rows if row.word in work.parts], journal.Passed() if o.all else None)
    resumed = {job.name: one for job in work.jobs if o.resume and runs.passed and (one := runs.passed.with_files(job.name, runs.digests[job.name]))}
    work.jobs = [job for job in work.jobs if job.name not in resumed]
    say(f"suites: {len(work.jobs)}, which take about {span(machine.forecast(work.jobs))} on {machine.cores} cores once all is built and fetched")
    if o.shard:
        say(f"this is shard {o.shard[0]}/{o.shard[1]} of commit {runs.commit}")
    if o.resume:
        say(f"left out, as they passed with today's files: {len(resumed)}")
    if o.dry_run:
        say(f"{planned.left_out_text(base_of(o))}\nparts to run: {' '.join(job.name for job in work.jobs) or 'none'}".strip())
        return 0
    if o.changed:
        os.environ["MAINSTAY_BASE"] = o.changed  # for clang-tidy
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    runner = Runner(work, machine, LOGS, runs, planned)
    runner.run()
    return runner.report(base_of(o), resumed)


def main() -> int:
    o = options()
    try:
        return test(o)
    except parts.Unknown as unknown:
        parser().error(str(unknown))
    except BrokenPipeError:  # `| head`. The runner has ended its suites.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # Python flushes once more when it exits
        return 128 + signal.SIGPIPE


if __name__ == "__main__":
    sys.exit(main())
