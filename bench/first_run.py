#!/usr/bin/python3
"""./dev bench --first-run: what a newcomer waits for, in the last commit and beside an earlier one.

Each commit gets a clone of its own with nothing built and an empty compiler cache; Debian's packages are installed already.
  demo    ./dev demo --tour, until its first failover is over
  change  after that, a changed line in a source file of lib/rpc, which takes longest to compile, until the agent is linked again
  test    ./dev test, in another such clone
"""
import argparse
import contextlib
import datetime
import os
import pathlib
import subprocess
import sys
import tempfile
import time
from typing import Iterator

import marks

ROOT = pathlib.Path(__file__).resolve().parent.parent
BEGIN, END = "<!-- first run: begin (written by ./dev bench --first-run --write-docs) -->", "<!-- first run: end -->"
TITLES = {"demo": "`./dev demo --tour`, to its first failover", "change": "one file of the slowest library changed, to a linked agent", "test": "`./dev test`"}
CHANGED = "lib/rpc/server.cc"


@contextlib.contextmanager
def cold_clone(commit: str) -> Iterator[pathlib.Path]:
    with tempfile.TemporaryDirectory(prefix="mainstay-first-run-") as folder:
        os.chmod(folder, 0o755)
        clone = pathlib.Path(folder, "mainstay")
        os.environ["CCACHE_DIR"] = f"{folder}/ccache"
        subprocess.run(["git", "clone", "--quiet", "--no-checkout", ROOT, clone], check=True, timeout=300)
        subprocess.run(["git", "checkout", "--quiet", commit], cwd=clone, check=True, timeout=300)
        subprocess.run(["./dev", "setup"], cwd=clone, check=True, timeout=3600)
        yield clone


def timed(clone: pathlib.Path, *command: str, until: str = "") -> float:
    """Seconds to the line that begins with `until`, or to the end. The command must succeed."""
    begun, lines = time.monotonic(), []
    reached = None
    with subprocess.Popen(command, cwd=clone, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        for line in process.stdout or ():
            lines.append(line)
            if until and reached is None and line.startswith(until):
                reached = time.monotonic()
    if process.returncode or (until and reached is None):
        sys.exit(f"{''.join(lines[-30:])}{' '.join(command)} failed, so its time means nothing")
    return (reached or time.monotonic()) - begun


def measure(commit: str, with_test: bool) -> dict[str, float]:
    out = {}

    def keep(name: str, seconds: float) -> None:
        out[name] = seconds
        print(f"{commit}: {name} {seconds:.0f} s", flush=True)
    with cold_clone(commit) as clone:
        keep("demo", timed(clone, "./dev", "demo", "--tour", until="crash "))
        [build] = clone.glob("build/*/build.ninja")
        with (clone / CHANGED).open("a", encoding="utf-8") as source:
            source.write("int changed_by_the_benchmark;\n")
        keep("change", timed(clone, "./dev", "build", build.parent.name, "mainstay"))
    if with_test:
        with cold_clone(commit) as clone:
            keep("test", timed(clone, "./dev", "test"))
    return out


def main() -> None:
    p = argparse.ArgumentParser(prog="./dev bench --first-run", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--beside", default="09a8e5b7", metavar="COMMIT", help="the earlier commit (default: %(default)s)")
    p.add_argument("--without-test", action="store_true", help="leave out ./dev test, which takes the earlier commit over an hour")
    p.add_argument("--write-docs", action="store_true", help="put the table into docs/BENCHMARKS.md")
    o = p.parse_args()
    head = subprocess.run(["git", "rev-parse", "HEAD"], cwd=ROOT, check=True, capture_output=True, text=True, timeout=60).stdout.strip()
    now, before = measure(head, not o.without_test), measure(o.beside, not o.without_test)
    rows = [f"| {TITLES[name]} | {now[name]:.0f} | {before[name]:.0f} | {now[name] / before[name]:.2f} |" for name in now]
    table = "\n".join([f"| seconds | now | `{o.beside}` | ratio |", "|---|---|---|---|", *rows])
    print(table)
    if o.write_docs:
        method = f"One run on {len(os.sched_getaffinity(0))} cores, measured {datetime.date.today()}."
        marks.put(ROOT / "docs" / "BENCHMARKS.md", BEGIN, END, "\n\n".join([BEGIN, table, method, END]))


if __name__ == "__main__":
    main()
