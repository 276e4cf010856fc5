#!/usr/bin/env python3
"""Real applications live on Mainstay through what a seed draws, and judge it. docs/APPLICATIONS.md has what they may see.

A life fails on a lost, doubled or misplaced write, on an error or an exit that the page does not name, on an application that does not work
30 s after an event, on a `status` that passes while an application fails, and on one that fails while all is well.
"""
import argparse
import concurrent.futures
import os
import pathlib
import random
import shlex
import subprocess
import sys
import time
import unittest

sys.dont_write_bytecode = True
sys.path[0] = str(pathlib.Path(__file__).resolve().parents[1])

import disks
import pgbouncer
import procs
import released_builds
import versions

ROOT = pathlib.Path(__file__).resolve().parents[3]
DEFAULT_VERSIONS = {"postgresql": "18", "redis": "8.8", "rabbitmq": "4.2"}  # the charts'
TURNS = ("postgresql", "redis", "postgresql", "redis", "postgresql", "rabbitmq")
LIFE_TIMEOUT, CANNOT = 1500, 3


def parse():
    parser = argparse.ArgumentParser(prog="./dev test apps", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--lives", type=int, default=len(TURNS), help="how many, with consecutive seeds (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=random.randrange(10 ** 9), help="of the first life (default: a fresh one)")
    parser.add_argument("--engine", choices=DEFAULT_VERSIONS, help="default: they take turns")
    parser.add_argument("--applications", default="", help="instead of drawn ones, such as rails:transaction,django:direct")
    parser.add_argument("--events", default="", help="instead of drawn ones, such as 'deployment,dead node'")
    parser.add_argument("--released", default="", metavar="COMMIT", help="a life with a rolling upgrade begins on this release, which is built once")
    parser.add_argument("--build", default=procs.find_build() if "MAINSTAY_BUILD" in os.environ else str(ROOT / "build/quick"), help="the build folder to test")
    parser.add_argument("--jobs", type=int, default=1, help="lives at a time")
    parser.add_argument("--pods", action="store_true", help="instead: a short life on each chart, after ./dev kube build and ./dev image")
    parser.add_argument("--client-suites", action="store_true", help="instead: the drivers' own tests, on Mainstay and on a plain server")
    parser.add_argument("--inner", action="store_true", help=argparse.SUPPRESS)
    return parser, parser.parse_args()


def live(parser, o):
    """In a process whose environment names the server's programs, which the harness reads when it is imported."""
    from apps.life import BEDS, Life, choices
    applications, events = [tuple(word.split(":")) for word in o.applications.split(",") if word], [word for word in o.events.split(",") if word]
    if not set(applications) <= set(choices(o.engine)):
        parser.error(f"--applications of {o.engine} are: {','.join(map(':'.join, choices(o.engine)))}")
    if not set(events) <= BEDS[o.engine].EVENTS.keys():
        parser.error(f"--events of {o.engine} are: {','.join(BEDS[o.engine].EVENTS)}")
    life = Life(o.seed, o.engine, o.build, o.released and released_builds.build(o.released), applications, events)
    print(life, flush=True)
    procs.unwind_on_signals()
    disks.private_mounts()
    try:
        found = life.run()
    except unittest.SkipTest as missing:
        print(f"skipped: {missing}")
        return CANNOT
    print(*(f"FINDING {text}" for text in found), sep="\n")
    return 1 if found else 0


def environment(o, engine):
    server = versions.SERVERS[engine]
    return {**versions.environment(server, versions.fetch(server, DEFAULT_VERSIONS[engine])), "MAINSTAY_BUILD": o.build}


def run_life(o, seed):
    engine = o.engine or TURNS[seed % len(TURNS)]
    given = [f"--{name}={value}" for name in ("applications", "events", "released") if (value := getattr(o, name))]
    arguments, began = [f"--engine={engine}", f"--seed={seed}", *given], time.monotonic()
    done = subprocess.run([sys.executable, __file__, "--inner", f"--build={o.build}", *arguments], timeout=LIFE_TIMEOUT, check=False, text=True,
                          env=environment(o, engine), stdout=subprocess.PIPE if o.jobs > 1 else None, stderr=subprocess.STDOUT)
    verdict = {0: "passed", CANNOT: "skipped"}.get(done.returncode, "FAILED")
    print(f"{done.stdout or ''}{verdict} in {time.monotonic() - began:.0f} s: ./dev test apps --lives=1 {shlex.join(arguments)}\n", flush=True)
    return verdict


def run_script(o, script, case):
    """Its test for each engine, in a process that has the default version of that server."""
    statuses = []
    for engine in [o.engine] if o.engine else DEFAULT_VERSIONS:
        argv = [sys.executable, "-B", ROOT / script, "-v", f"{case}.test_{engine}"]
        statuses.append(subprocess.run(argv, env=environment(o, engine), timeout=LIFE_TIMEOUT, check=False).returncode)
    return min(filter(None, statuses), default=0)


def main():
    parser, o = parse()
    if o.inner:
        return live(parser, o)
    if (o.applications or o.events) and not o.engine:
        parser.error("--applications and --events need --engine")
    if os.geteuid() != 0:
        print("skipped: members with a network and a volume of their own need root")
        return CANNOT
    try:
        pgbouncer.fetch()
        if o.pods:
            return run_script(o, "test/cluster/apps_pods.py", "Lives")
        if o.client_suites:
            return run_script(o, "test/integration/apps/client_suites.py", "ClientSuites")
        if o.released:
            released_builds.build(o.released)
        with concurrent.futures.ThreadPoolExecutor(o.jobs) as pool:
            verdicts = list(pool.map(lambda seed: run_life(o, seed), range(o.seed, o.seed + o.lives)))
    except versions.NotHere as missing:
        print(f"skipped: {missing}")
        return CANNOT
    print(", ".join(f"{verdicts.count(verdict)} {verdict}" for verdict in sorted(set(verdicts))))
    return 1 if "FAILED" in verdicts else CANNOT if "skipped" in verdicts else 0


if __name__ == "__main__":
    sys.exit(main())
