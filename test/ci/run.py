#!/usr/bin/python3
"""./dev test: runs parts one after the other, each with its output in a log, and ends with what passed, failed and was skipped."""
import argparse
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import time
from typing import IO

import journal
import parts
import results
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


def run(part: Part, path: pathlib.Path) -> results.Results:
    begun, found = time.monotonic(), results.Results()
    with path.open("wb") as log:
        for command in (*part.prepare, *part.commands):
            start = path.stat().st_size
            status = execute(part, command, log, begun)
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
    return found


def run_all(chosen: list[Part], logs: pathlib.Path, passed: journal.Journal | None = None) -> int:
    """The exit status."""
    logs.mkdir(parents=True, exist_ok=True)
    begun, total, table, broken, causes = time.monotonic(), results.Results(), [], set(), []
    resumed = 0
    for part in chosen:
        if broken & set(part.needs):
            total.skipped.append(f"{part.name}: the build failed")
            continue
        log = logs / f"test-{part.name}.log"
        entry = earlier = passed.earlier(part) if passed else None
        if entry is None:
            say(f"==> {part.name}: {part.about}")
            start, commit = time.monotonic(), journal.commit()
            found = run(part, log)
            entry = journal.Entry(commit, time.monotonic() - start, found)
            if passed and found.passed and not found.failed:
                passed.add(part, entry)
        found, resumed = entry.found, resumed + bool(earlier)
        for field in vars(total):
            getattr(total, field).extend(getattr(found, field))
        counts = ", ".join(f"{len(names)} {word}" for word, names in (("passed", found.passed), ("failed", found.failed), ("skipped", found.skipped)) if names)
        table.append(f"{part.name:20} {'FAILED' if found.failed else 'ok' if found.passed else 'skipped':8} {entry.seconds:5.0f}  {counts}"
                     + (f" (earlier, on {entry.commit})" if earlier else ""))
        if found.failed:
            broken.add(part.name)
            say("\n".join([f"--- the last lines of {log}", *text_of(log).splitlines()[-60:]]))
            causes += [f"{part.name}: {line}" for line in results.causes(text_of(log))] + [f"{part.name}: all of it is in {log}"]
    for title, lines in (("outages over their goal", total.over_goal), ("skipped cases of suites that ran", total.skipped_cases), ("skipped", total.skipped)):
        if lines:
            say("\n  ".join([f"\n{title}", *lines]))
    say("\n".join([f"\n{'part':20} {'result':8} {'s':>5}", *table, f"{'total':29} {time.monotonic() - begun:5.0f}"]))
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
    p.add_argument("--ci", action="store_true", help=f"also {', '.join(parts.CI[len(parts.STANDARD):])} and the commit's share of the rest (test/ci/shares.txt)")
    p.add_argument("--share", type=int, metavar="N", help="that share: alone, or with --ci in place of the commit's")
    p.add_argument("--all", action="store_true", help="as --ci, with all shares")
    p.add_argument("--resume", action="store_true", help="with --all: leave out the parts that have passed since the last --all without it")
    return p


def main() -> int:
    p = parser()
    o = p.parse_args()
    shares = parts.shares()
    if o.share is not None and not 1 <= o.share <= len(shares):
        p.error(f"--share {o.share}: there are 1 to {len(shares)}")
    if o.resume and not o.all:
        p.error("--resume goes on with --all: ./dev test --all --resume")
    words = [*(parts.CI if o.ci or o.all else ()), *o.words]
    try:
        if not o.all and (o.ci or o.share):
            number = o.share or parts.share_of_commit(len(shares))
            say(f"share {number} of {len(shares)}: {' '.join(shares[number - 1])}")
            words += shares[number - 1]
        chosen = parts.choose(words or list(parts.STANDARD))
        if o.all:
            chosen += [part for part in parts.of_all_shares() if part not in chosen]
    except parts.Unknown as unknown:
        p.error(str(unknown))
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit(130))
    logs = ROOT / "build" / "logs"
    return run_all(chosen, logs, journal.Journal(logs / "all.jsonl", o.resume) if o.all else None)


if __name__ == "__main__":
    sys.exit(main())
