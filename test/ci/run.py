#!/usr/bin/python3
"""./dev test: runs parts one after the other, each with its output in a log, and ends with what passed, failed and was skipped."""
import argparse
import collections
import contextlib
import dataclasses
import os
import pathlib
import re
import signal
import subprocess
import sys
import textwrap
import time
from typing import IO

import changes
import journal
import parts
import plan
import results
import suites
from parts import ROOT, Part


def say(text: str) -> None:
    print(text, flush=True)


def text_of(path: pathlib.Path, start: int = 0) -> str:
    return path.read_bytes()[start:].decode(errors="replace") if path.exists() else ""


def end(process: subprocess.Popen) -> None:
    """With what it has started. Suites tidy up on SIGTERM."""
    for number in (signal.SIGTERM, signal.SIGKILL):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, number)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(10)


def execute(part: Part, command: tuple[str, ...], log: IO[bytes], begun: float) -> int | None:
    """The exit status; None: the part's bound has passed. Shows that it lives: on a terminal in one line that changes, elsewhere every 30 s."""
    tty = sys.stdout.isatty()
    environment = {**os.environ, "MAINSTAY_BUILD": str(ROOT / "build" / "quick")}
    process = subprocess.Popen(command, cwd=ROOT, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
    try:
        while (left := begun + part.bound - time.monotonic()) > 0:
            with contextlib.suppress(subprocess.TimeoutExpired):
                return process.wait(min(left, 1 if tty else 30))
            line = f"    {part.name} {time.monotonic() - begun:.0f} s: {results.last_line(text_of(pathlib.Path(log.name))[-400:])}"[:110]
            print(f"\r\x1b[K{line}" if tty else line, end="" if tty else "\n", flush=True)
        return None
    finally:
        if process.poll() is None:
            end(process)
        if tty:
            print("\r\x1b[K", end="", flush=True)


def durations(part: Part, found: results.Results, printed: str) -> dict[str, float]:
    """Of the suites that passed, by the word that runs each alone. The time of one that failed or was skipped says nothing."""
    kind = part.name.partition(":")[0]
    prefix = f"{kind}:" if "=" in kind or (kind in parts.PARTS and kind != "long") else ""
    return {prefix + name.split()[-1]: seconds for name, seconds in results.durations(printed).items() if name in found.passed}


def run(part: Part, path: pathlib.Path) -> results.Results:
    begun, found = time.monotonic(), results.Results()
    spent: dict[str, float] = collections.defaultdict(float)
    with path.open("wb") as log:
        for command in (*part.prepare, *part.commands):
            start, started = path.stat().st_size, time.monotonic()
            status = execute(part, command, log, begun)
            spent[suites.preparation(part, command) if command in part.prepare else part.name] += time.monotonic() - started
            if command not in part.prepare:
                details = text_of(ROOT / command[2] / "Testing" / "Temporary" / "LastTest.log") if command[0] == "ctest" else ""
                found = results.read(text_of(path, start), details)
            if status is None:
                found.failed.append(f"{part.name} was ended after {part.bound} s")
            elif status and not found.failed and not (status == parts.CANNOT and (command in part.prepare or found.skipped)):
                found.failed.append(f"{part.name} ended with status {status}")
            if found.failed:
                break
    seen = {re.split(r"[: ]", line)[0] for line in (*found.passed, *found.failed, *found.skipped)}
    found.failed += [f"{name} did not run; `ctest --test-dir build/quick -N` lists the suites" for name in part.suites if name not in seen]
    if not (found.passed or found.failed or found.skipped):
        found.passed.append(part.name)
    suites.keep_durations(path.with_name(suites.DURATIONS), {**durations(part, found, text_of(path)), **(spent if found.passed and not found.failed else {})})
    return found


def run_all(chosen: list[Part], logs: pathlib.Path, passed: journal.Journal | None = None, planned: plan.Plan | None = None, base: str | None = None) -> int:
    """The exit status."""
    logs.mkdir(parents=True, exist_ok=True)
    begun, total, table, broken, causes = time.monotonic(), results.Results(), [], set(), []
    resumed, width = 0, max([20, *(len(part.name) for part in chosen)])
    prepared: tuple[tuple[str, ...], ...] = ()
    for part in chosen:
        if broken & set(part.needs):
            total.skipped.append(f"{part.name}: the build failed")
            continue
        if planned and not planned.start(part.name, time.monotonic() - begun):
            continue
        log = logs / f"test-{part.name.replace(':', '-')}.log"
        entry = earlier = passed.earlier(part) if passed else None
        if entry is None:
            say(f"==> {part.name}: {part.about}")
            start, commit = time.monotonic(), journal.commit()
            found = run(dataclasses.replace(part, prepare=()) if part.prepare == prepared else part, log)
            prepared = () if found.failed else part.prepare
            entry = journal.Entry(commit, time.monotonic() - start, found)
            if passed and found.passed and not found.failed:
                passed.add(part, entry)
        found, resumed = entry.found, resumed + bool(earlier)
        for field in vars(total):
            getattr(total, field).extend(getattr(found, field))
        counts = ", ".join(f"{len(names)} {word}" for word, names in (("passed", found.passed), ("failed", found.failed), ("skipped", found.skipped)) if names)
        table.append(f"{part.name:{width}} {'FAILED' if found.failed else 'ok' if found.passed else 'skipped':8} {entry.seconds:5.0f}  {counts}"
                     + (f" (earlier, on {entry.commit})" if earlier else ""))
        if found.failed:
            broken.add(part.name)
            say("\n".join([f"--- the last lines of {log}", *text_of(log).splitlines()[-60:]]))
            causes += [f"{part.name}: {line}" for line in results.causes(text_of(log))] + [f"{part.name}: all of it is in {log}"]
    for title, lines in (("outages over their goal", total.over_goal), ("skipped cases of suites that ran", total.skipped_cases), ("skipped", total.skipped)):
        if lines:
            say("\n  ".join([f"\n{title}", *lines]))
    if planned and (left_out := planned.left_out_text(base)):
        say(f"\n{left_out}")
    say("\n".join([f"\n{'part':{width}} {'result':8} {'s':>5}", *table, f"{'total':{width + 9}} {time.monotonic() - begun:5.0f}"]))
    say(f"\n{len(total.passed)} passed, {len(total.failed)} failed, {len(total.skipped)} skipped; {len(total.skipped_cases)} single cases skipped")
    if resumed:
        say(f"{resumed} of these {len(chosen)} parts did not run now: they passed earlier, on the commit that the table names.")
    if total.failed:
        say("\n  ".join(["\nwhat failed", *total.failed, *causes]))
    return 1 if total.failed else 0


def parser() -> argparse.ArgumentParser:
    about = "\n".join(f"  {part.name:10} {part.about}" for part in parts.PARTS.values())
    p = argparse.ArgumentParser(prog="./dev test", formatter_class=argparse.RawDescriptionHelpFormatter, epilog=f"""parts:
{about}

./dev test integration_backup            one suite; `ctest --test-dir build/quick -N` lists them
./dev test api:kube_faults,kube_rights   some suites of a part, with what the part prepares
./dev test postgresql=18:backup,drill    suites on another version of a server; every version: ./dev test --versions --help
./dev test pods --engine redis           the pods of one chart under every fault, for half an hour: ./dev test pods --help""",
                                description=f"Runs the named parts, or these: {' '.join(parts.STANDARD)}. Their output is in build/logs/test-PART.log.")
    p.add_argument("words", nargs="*", metavar="PART")
    p.add_argument("--changed", nargs="?", const="", metavar="BASE", help="the long suites (test/ci/suites.txt) of what changed since that commit, the most "
                   "specific first (default: $MAINSTAY_BASE, else the four hours before the newest commit of code)")
    p.add_argument("--ci", action="store_true", help=f"also {', '.join(parts.CI[len(parts.STANDARD):])}, then --changed, then other long suites by turns")
    p.add_argument("--turn", "--share", type=int, metavar="N", help="the long suites of that turn: alone, or with --ci in place of the commit's choice")
    p.add_argument("--minutes", type=int, metavar="N", help=f"the recorded time that long suites may take (default: {plan.CI_MINUTES}; --changed alone has no limit)")
    p.add_argument("--dry-run", action="store_true", help="print the plan, and run nothing")
    p.add_argument("--record", nargs="?", const="warm", choices=("warm", "fresh"), help="copy the durations of this checkout's runs into the table; "
                   "fresh: they began on a fresh machine, so also those of what fetches or compiles")
    p.add_argument("--all", action="store_true", help="as --ci, with all long suites")
    p.add_argument("--resume", action="store_true", help="with --all: leave out the parts that have passed since the last --all without it")
    return p


def base_of(o: argparse.Namespace) -> str | None:
    return o.changed or os.environ.get("MAINSTAY_BASE")


def long_suites(o: argparse.Namespace) -> plan.Plan:
    table = suites.Table()
    if o.all:
        return plan.make(table, dict.fromkeys(table.rows, ""), None, None)
    wanted, turn = {}, o.turn
    if o.changed is not None or turn is None:
        found = changes.since(base_of(o))
        say(f"files that changed: {len(found.files)}, {found.about}")
        tree = suites.Tree([*changes.all_files(), *found.files], commits=found.commits)
        wanted = plan.of_changes(table.rows, tree, found)
        if others := sorted(found.files.difference(*map(tree.covered, wanted), [changes.TABLE])):
            say(textwrap.shorten(f"of those, no long suite covers {len(others)}: {' '.join(others)}", 400, placeholder=" ..."))
        if o.ci and turn is None:
            turn = found.turn
    return plan.make(table, wanted, turn, plan.CI_MINUTES if o.minutes is None and turn is not None else o.minutes)


def record(path: pathlib.Path, fresh: bool) -> int:
    if not path.exists():
        raise parts.Unknown(f"no run has left durations in {path}; run some long suites first")
    lines = suites.Table().record(path, fresh)
    say("\n  ".join([f"rows of {suites.TABLE.relative_to(ROOT)} that changed: {len(lines)}", *lines]))
    return 0


def main() -> int:
    p = parser()
    o = p.parse_args()
    logs = ROOT / "build" / "logs"
    chooses = o.ci or o.changed is not None or o.turn is not None
    if o.resume and not o.all:
        p.error("--resume goes on with --all: ./dev test --all --resume")
    if o.minutes is not None and (o.minutes < 0 or o.all or not chooses):
        p.error("--minutes takes 0 or more, and limits --ci, --changed or --turn")
    if o.record and (chooses or o.all or o.words or o.dry_run):
        p.error("--record stands alone: run the suites first, and then ./dev test --record")
    if o.dry_run:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # for `| head`
    planned = plan.Plan()
    try:
        if o.record:
            return record(logs / suites.DURATIONS, o.record == "fresh")
        chosen = parts.choose([*(parts.CI if o.ci or o.all else () if chooses or o.words else parts.STANDARD), *o.words])
        if chooses or o.all:
            planned = long_suites(o)
            say(planned.text())
        for row in planned.chosen:
            chosen += [part for part in parts.choose([row.word]) if part not in chosen]
    except parts.Unknown as unknown:
        p.error(str(unknown))
    if o.dry_run or not chosen:
        say(f"{planned.left_out_text(base_of(o))}\nparts to run: {' '.join(part.name for part in chosen) or 'none'}".strip())
        return 0
    if o.ci and not o.all and o.minutes is None:
        planned.end = plan.CI_END_MINUTES * 60
    if o.changed:
        os.environ["MAINSTAY_BASE"] = o.changed  # for clang-tidy
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit(130))
    return run_all(chosen, logs, journal.Journal(logs / "all.jsonl", o.resume) if o.all else None, planned, base_of(o))


if __name__ == "__main__":
    sys.exit(main())
