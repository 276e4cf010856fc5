#!/usr/bin/env python3
"""./dev test --versions: whole clusters, and the engines' own tests, with every version of the servers that can be had, one after the other.

Debian's own are there. The others come from conda-forge by micromamba (or mamba, conda), or from Debian's backports and later releases, into the
cache, a few seconds each; nothing is installed in the system. What runs is what `./dev test servers long` runs, told by the environment where the server is.

The cache is ~/.cache/mainstay/servers. To run the tests with other builds, set MAINSTAY_PG_BIN, MAINSTAY_REDIS_BIN, or MAINSTAY_RABBIT_BIN and
MAINSTAY_ERLANG_BIN to their program folders.
"""
import argparse
import datetime
import glob
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
import unittest

import caches
import conda
import debs
import system_servers

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(os.path.join(ROOT, "bench"))
sys.path.append(os.path.join(ROOT, "test", "ci"))
import marks  # noqa: E402
import results as reports  # noqa: E402

DOCS = os.path.join(ROOT, "docs", "VERSIONS.md")
JSON_FILE = os.path.join(ROOT, "docs", "versions.json")
BEGIN, END = "<!-- versions: begin (written by ./dev test --versions --write-docs) -->", "<!-- versions: end -->"
# Started by root they run as another user, who has no way into root's home.
CACHE = os.path.join(os.environ.get("MAINSTAY_CACHE") or ("/var/cache/mainstay" if os.geteuid() == 0 else os.path.expanduser("~/.cache/mainstay")), "servers")
CANNOT = 3  # exit status: ctest calls it skipped
TURN = 300  # seconds for one server of --turn


class NotHere(SystemExit):
    """Why a version cannot be had."""


def postgresql(at):
    return {"MAINSTAY_PG_BIN": f"{at}/bin"}


def redis(at):
    return {"MAINSTAY_REDIS_BIN": f"{at}/bin"}


def valkey(at):
    out = redis(at)
    try:  # what redis_upgrade begins with
        out["MAINSTAY_REDIS_FROM"] = f"{fetch(SERVERS['redis'], '7.2')}/bin"
    except NotHere:
        pass
    return out


def kubernetes(at):
    return {"KUBEBUILDER_ASSETS": f"{at}/bin"}


def helm(at):
    return {"MAINSTAY_HELM": f"{at}/bin/helm"}


def rabbitmq(at):
    out = {"MAINSTAY_RABBIT_BIN": f"{at}/lib/rabbitmq/sbin", "MAINSTAY_ERLANG_BIN": f"{at}/bin"}
    former = {"3.13": "3.12", "4.0": "3.13", "4.1": "3.13", "4.2": "3.13", "4.3": "4.2"}.get(at.rpartition("-")[2])
    if former:  # what rabbit_upgrade begins with
        try:
            before = fetch(SERVERS["rabbitmq"], former)
            out.update(MAINSTAY_RABBIT_FROM=f"{before}/lib/rabbitmq/sbin", MAINSTAY_ERLANG_FROM=f"{before}/bin")
        except NotHere:
            pass
    return out


class Server:
    """`clusters`: tests of three members. `parts`: of one server beside the engine. `data`: of backups, sources and upgrades. `turn`: program and cases
that stand for them in CI; none: the standard tests have one version, and that is enough there."""

    def __init__(self, package, versions, tell, clusters, parts, data=(), turn=None, debian=None):
        self.package, self.versions, self.tell, self.turn, self.debian = package, versions, tell, turn, debian
        self.columns = (clusters, parts, data)


REDIS_DATA = ("redis_backup", *(f"redis_backup_{name}" for name in ("contents", "faults", "fields", "in_place", "loading", "verbs")), "source_redis",
              "redis_upgrade")
UPGRADE_TARGET = "18"  # the suite upgrade_versions takes each older PostgreSQL to this one, so it counts for no other
# Versions that are supported, whether or not anybody has them ready-made: those that cannot be had are named as such.
SERVERS = {
    "postgresql": Server("postgresql", ("13", "14", "15", "16", "17", "18", "19"), postgresql,
                         ("faults", "admin", "durability", "dashboards_postgresql", "alerts_postgresql"), ("engine_postgres", "engine_postgres_rejoin", "metrics"),
                         ("backup", "local_backup", "incremental", "drill", "restore_in_place", "source", "source_plain", "import_versions",
                          "upgrade_versions"),
                         ("faults", "Faults.test_kill_postmaster", "Faults.test_kill_all"), system_servers.PG_MAJOR),
    "redis": Server("redis-server", ("6.2", "7.0", "7.2", "7.4", "8.6", "8.8"), redis,
                    ("redis", "redis_wipe", "redis_losses", "redis_frozen", "redis_modules", "dashboards_redis", "alerts_redis"),
                    ("engine_redis", "redis_metrics", "sentinel"), REDIS_DATA, ("redis", "Redis.test_kill_server", "Redis.test_node_death"),
                    system_servers.version("redis-server")),
    "valkey": Server("valkey-server", ("7.2", "8.0", "8.1", "9.0", "9.1"), valkey, ("valkey",),
                     ("engine_redis", "redis_metrics", "sentinel"), REDIS_DATA, ("valkey", "Valkey.test_kill_server", "Valkey.test_switchovers")),
    "rabbitmq": Server("rabbitmq-server", ("3.10", "3.12", "3.13", "4.0", "4.1", "4.2", "4.3"), rabbitmq,
                       ("rabbit_agents", "rabbit_khepri", "rabbit_witnesses", "links_rabbitmq", "alerts_rabbitmq"),
                       ("rabbit_control", "rabbit_probe", "rabbit_definitions", "rabbit_agent", "dashboards_rabbitmq"), ("rabbit_backup", "rabbit_upgrade"),
                       ("rabbit_agents", "Agents.test_01_bootstrapped_once", "Agents.test_02_an_agents_end_stops_no_broker"),
                       system_servers.version("rabbitmq-server")),
    # Its API server alone: what it says to every object of the charts. The newest runs the test bed.
    "kubernetes": Server("kubernetes-server", ("1.29", "1.30", "1.31", "1.32", "1.33"), kubernetes, (), ("helm_server", "helm_server_redis", "conformance_kube_store")),
    # All other tests of the charts have Helm 4.
    "helm": Server("kubernetes-helm", ("3.19",), helm, (), ("helm_gitops", "helm_gitops_live", "helm_growth", "helm_platform", "helm_network")),
}


# Erlang with which Debian built these versions of RabbitMQ: none that is older loads them.
ERLANG = {"4.0": "27", "4.3": "29"}


def rabbitmq_of_debian(at, version, seconds):
    """Of a later release than this one: RabbitMQ itself is the same everywhere, its Erlang comes from conda-forge."""
    end = time.monotonic() + seconds
    problem = conda.install(at, f"erlang={ERLANG[version]}", seconds=seconds)
    problem = problem or debs.unpack(at, version, ["rabbitmq-server"], ["stable", "unstable"], end - time.monotonic())
    if not problem:
        (found,) = glob.glob(f"{at}/usr/lib/rabbitmq/lib/rabbitmq_server-*")
        os.symlink(found, f"{at}/lib/rabbitmq")
    return problem


# What only later releases of Debian have: their suites, the packages, and the folder of the programs.
LATER = {
    ("postgresql", "19"): (("unstable", "experimental"), ("postgresql-19", "postgresql-client-19", "libpq5"), "usr/lib/postgresql/19/bin"),
    ("valkey-server", "8.1"): (("trixie",), ("valkey-server", "valkey-tools"), "usr/bin"),
}


def of_later_debian(at, package, version, seconds):
    """With its own libc and libraries, since this system's are too old."""
    suites, packages, programs = LATER[package, version]
    problem = debs.unpack(at, version, packages, suites, seconds, libraries=True) or debs.relocate(at, os.path.join(at, programs), seconds)
    if not problem:
        os.symlink(programs, os.path.join(at, "bin"))
    return problem


def install(at, server, version, seconds):
    """Why it is not in that folder now; empty if it is."""
    if (server.package, version) in LATER:
        problem = of_later_debian(at, server.package, version, seconds)
    elif not conda.tool():
        return "it comes from conda-forge: install micromamba first (one program, no rights needed)"
    elif (problem := conda.install(at, f"{server.package}={version}", seconds=seconds)) and server.package == "valkey-server":
        shutil.rmtree(at, ignore_errors=True)
        problem = debs.unpack(at, version, ("valkey-server", "valkey-tools"), [debs.backports()], seconds)
        if not problem:
            os.symlink("usr/bin", os.path.join(at, "bin"))
    if not problem and server.package == "valkey-server" and not os.path.exists(f"{at}/bin/redis-server"):  # as in conda-forge's package
        os.symlink("valkey-server", f"{at}/bin/redis-server")
    if problem and version in ERLANG:
        shutil.rmtree(at, ignore_errors=True)
        problem = rabbitmq_of_debian(at, version, seconds)
    return problem


def fetch(server, version, seconds=900):
    """The folder with that server in it; None: Debian's, in the system. `server`: or the name of its package."""
    if isinstance(server, str):
        server = next(s for s in SERVERS.values() if s.package == server)
    if version == server.debian:
        return None
    at = os.path.join(CACHE, f"{server.package}-{version}")
    if problem := caches.fill_once(at, lambda: install(at, server, version, seconds)):
        raise NotHere("no package" if re.search(r"not found|does not exist|nothing provides|No candidates|^conda-forge: *$", problem) else problem)
    return at


def bin_dir(server, version):
    """For a test that needs a second version of PostgreSQL or Redis: the folder of its programs. Skips the test if there is none."""
    try:
        at = fetch(server, version)
    except NotHere as why:
        raise unittest.SkipTest(f"{getattr(server, 'package', server)} {version}: {why}") from None
    return f"{at}/bin" if at else f"/usr/lib/postgresql/{version}/bin" if server == "postgresql" else "/usr/bin"


def full_version(server, at):
    """As the program says it, or its package."""
    packages = [f for f in os.listdir(os.path.join(at, "conda-meta"))] if at and os.path.isdir(os.path.join(at, "conda-meta")) else []
    found = next(filter(None, (re.match(rf"{server.package}-(\d+(?:\.\d+)+)-", f) for f in packages)), None)
    found = found or next((re.search(r"-(\d+(?:\.\d+)+)$", f) for f in glob.glob(f"{at}/lib/rabbitmq/plugins/rabbit-[0-9]*")), None)
    if not found:
        name = {"postgresql": f"postgresql-{server.debian}"}.get(server.package, server.package)
        program = {"postgresql": "postgres"}.get(server.package, server.package)
        words = [f"{at}/bin/{program}", "--version"] if at else ["dpkg-query", "-W", "-f", "${Version}", name]
        found = re.search(r"(\d+(?:(?:\.|beta|rc)\d+)+)", subprocess.run(words, check=False, capture_output=True, text=True).stdout)
    return found[1] if found else "?"


def environment(server, at):
    return {**os.environ, **(server.tell(at) if at else {})}


def run(argv, env, log, timeout=None):
    """Did it go well, and in time?"""
    with open(log, "w", encoding="utf-8") as f:
        try:
            return subprocess.run(argv, check=False, env=env, stdin=subprocess.DEVNULL, stdout=f, stderr=subprocess.STDOUT, timeout=timeout).returncode == 0
        except subprocess.TimeoutExpired:
            f.write(f"not done after {timeout:.0f} s\n")
            return False


def log_of(name, version, test):
    logs = os.path.join(ROOT, "build", "logs")
    os.makedirs(logs, exist_ok=True)
    return os.path.join(logs, f"versions-{name}-{version}-{test}.log")


def tell(well, name, full, test, began, log):
    print(f"{'ok    ' if well else 'FAILED'}  {name} {full:9} {test:20} {time.monotonic() - began:5.0f} s{'' if well else '  ' + os.path.relpath(log, ROOT)}", flush=True)
    if not well:
        with open(log, encoding="utf-8", errors="replace") as f:
            lines = f.readlines()
        causes = [f"{line}\n" for line in reports.causes("".join(lines[:-40]))]  # the members' logs often follow the assertion
        print(reports.VERDICT.sub("", "".join(causes + lines[-40:])), flush=True)  # or it would count twice


def tell_skipped(name, version, test, why):
    print(f"skipped {name} {version:9} {test:20} {0:5} s  {why}", flush=True)


def run_suite(test, env, log):
    """By ctest, so that a suite has the same timeout on every version. The log gets all that it printed."""
    build = os.environ.get("MAINSTAY_BUILD") or os.path.join(ROOT, "build", "release")
    with reports.ctest_folder(pathlib.Path(build)) as folder:
        if not run(["ctest", "--test-dir", folder, "--output-on-failure", "--no-tests=error", "--timeout", "300", "-R", f"^(integration_)?{test}$"], env, log):
            return reports.Results(failed=[test])
        details = (folder / reports.DETAILS).read_text(encoding="utf-8", errors="replace")
    with open(log, "r+", encoding="utf-8", errors="replace") as f:
        found = reports.read(f.read(), details)
        f.write(details)
    return found


def run_version(name, version, at, tests, beside):
    """{test: did it go well}, of those that this version is for. `beside`: the variables of other engines' servers."""
    server, out = SERVERS[name], {}
    full = full_version(server, at)
    for test in tests:
        if test == "upgrade_versions" and version != UPGRADE_TARGET:
            tell_skipped(name, full, test, "it is for other versions")
            continue
        began, log = time.monotonic(), log_of(name, version, test)
        found = run_suite(test, {**environment(server, at), **beside}, log)
        if found.skipped:
            tell_skipped(name, full, test, found.skipped[0].partition(": ")[2])
            continue
        out[test] = not found.failed
        tell(out[test], name, full, test, began, log)
        for case in found.skipped_cases:
            print(f"left out: {name} {full} {case}", flush=True)
    return out


def table(runs):
    """Versions of a server with the same results share a row."""
    rows, days = {}, set()
    for name, server in SERVERS.items():
        for found in filter(None, (runs.get(f"{name} {version}") for version in server.versions)):
            results = found["results"]
            if isinstance(results, dict):
                cells = [", ".join(t if results[t] else f"FAILED {t}" for t in some if t in results) for some in server.columns]
            else:
                cells = [f"not run: {results}", "", ""]
            rows.setdefault((name, " | ".join(cells)), []).append(found["version"])
            days.update((found["day"], found.get("since", found["day"])))
    lines = [f"| {name} {', '.join(versions)} | {cells} |" for (name, cells), versions in rows.items()]
    return "\n".join([BEGIN, "| server | tests of three members | of one server | of backups, sources and upgrades |", "|---|---|---|---|", *lines, "",
                      f"These tests ran on {' to '.join(sorted({min(days), max(days)}))}.", END])


def write_row(name, version, full, results):
    """Into docs/versions.json and docs/VERSIONS.md: RESULTS: {test: well}, or why it was not run.
    Earlier results of other tests stay if they are of the same release of the server, since all tests in one go take hours."""
    with open(JSON_FILE, encoding="utf-8") as f:
        runs = json.load(f)
    key, today = f"{name} {version}", datetime.date.today().isoformat()
    before = runs.get(key, {})
    runs[key] = {"version": full, "day": today, "results": results}
    if before.get("version") == full and isinstance(results, dict) and isinstance(before["results"], dict) and before["results"].keys() - results.keys():
        runs[key].update(results={**before["results"], **results}, since=before.get("since", before["day"]))
    marks.keep(JSON_FILE, runs)
    marks.put(DOCS, BEGIN, END, table(runs))


def turn(day):
    """One version of each server, another one each day: three members, a crash or two."""
    failed, ran = 0, 0
    for name, server in SERVERS.items():
        if not server.turn:
            continue
        others = [v for v in server.versions if v != server.debian]
        program, *cases = server.turn
        for version in others[day % len(others):] + others[:day % len(others)]:  # the next one for one that cannot be had
            try:
                at = fetch(server, version)
            except NotHere as e:
                tell_skipped(name, version, program, e)
                continue
            since, log = time.monotonic(), log_of(name, version, "turn")
            well = run([sys.executable, "-W", "ignore", os.path.join(ROOT, "test", "integration", f"test_{program}.py"), *cases], environment(server, at), log, TURN)
            tell(well, name, full_version(server, at), program, since, log)
            failed, ran = failed + (not well), ran + 1
            break
    sys.exit(1 if failed else 0 if ran else CANNOT)


def main():
    p = argparse.ArgumentParser(prog="./dev test --versions", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("servers", nargs="*", metavar="SERVER[=VERSION]", help=f"{', '.join(SERVERS)}, or one version of it: postgresql=17 (default: all)")
    p.add_argument("--tests", help="only these, with commas between them")
    p.add_argument("--beside", action="append", default=[], metavar="SERVER=VERSION", help="for suites of several engines: the version of another one")
    p.add_argument("--turn", action="store_true", help="a crash or two on one other version of each server than Debian's; the day of the year decides which")
    p.add_argument("--fetch", action="store_true", help="only fetch the servers")
    p.add_argument("--write-docs", action="store_true", help="put the results into docs/VERSIONS.md")
    o = p.parse_args()
    if o.turn:
        turn(datetime.date.today().timetuple().tm_yday)
    wanted = [w.partition("=")[::2] for w in o.servers] or [(name, "") for name in SERVERS]
    others = [w.partition("=")[::2] for w in o.beside]
    for name, version in (*wanted, *others):
        if name not in SERVERS:
            p.error(f"no server '{name}': {', '.join(SERVERS)}")
    for name, version in others:
        if version not in SERVERS[name].versions:
            p.error(f"--beside {name}={version}: the supported versions are {', '.join(SERVERS[name].versions)}")
    failed, lacking = 0, False
    for name, only in wanted:
        server = SERVERS[name]
        for version in (only,) if only else server.versions:
            try:
                at = fetch(server, version)
                beside = {key: value for other, of in others if (folder := fetch(SERVERS[other], of)) for key, value in SERVERS[other].tell(folder).items()}
            except NotHere as e:
                if version not in server.versions:
                    p.error(f"{name}={version}: {e}; the supported versions are {', '.join(server.versions)}")
                tell_skipped(name, version, "all", e)
                lacking = lacking or bool(only)
                full, results = version, str(e)
            else:
                if o.fetch:
                    environment(server, at)  # fetches the version that an upgrade begins with
                    continue
                tests = o.tests.split(",") if o.tests else sum(server.columns, ())
                full, results = full_version(server, at), run_version(name, version, at, tests, beside)
                failed += len(results) - sum(results.values())
            if o.write_docs:
                write_row(name, version, full, results)
    sys.exit(1 if failed else CANNOT if lacking else 0)


if __name__ == "__main__":
    main()
