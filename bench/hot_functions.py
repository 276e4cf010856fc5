#!/usr/bin/env python3
"""./dev bench --hot-functions: writes agent/hot_functions*.txt, the functions that an agent runs all the time.

The linker puts them side by side. Scattered, they keep most of the program resident, because the kernel maps 64 KiB around each
page that is used. A stale list only costs memory: run this when `./dev bench` shows that the agent has grown.
Debian 12 and 13 each have a list, and a run writes that of its own system.

A primary and a standby run under callgrind while they archive, relay the database's log and are scraped. So do a primary and a
replica of Redis, and the agent of a RabbitMQ broker.
"""
import argparse
import contextlib
import pathlib
import re
import subprocess
import sys
import time
from typing import Callable

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "test" / "integration"))

import procs
from archive_case import ArchivingCluster, ArchivingMember
from backup_server import TlsMinio
from harness import Cluster, Member
from rabbit_beside import Beside
from rabbit_servers import Servers
from redis_archive import RecordingCluster, RecordingMember

PERIOD = 10  # seconds between two calls of KeepMemorySmall, each of which ends a profile


def callgrind(folder: str) -> "list[str]":
    return ["valgrind", "--tool=callgrind", "--demangle=no", "--compress-strings=no", "--vgdb=no", "--dump-before=_ZN8mainstay5agent15KeepMemorySmall*",
            f"--callgrind-out-file={folder}/profile"]


def functions_in(profiles: "set[pathlib.Path]") -> "set[str]":
    return {name for path in profiles for name in re.findall(r"(?m)^fn=([\w.]+)", path.read_text())}


class ProfiledMember(Member):
    def start_agent(self) -> None:
        c = self.cluster
        self.write_config()
        argv = [*callgrind(self.run_dir), f"{c.bin}/mainstay", "agent", "--config", self.config_file]
        self.agent = procs.Proc(f"{self.name}/agent", argv, self.agent_log, user=c.user, scratch=c.scratch, env=c.environment())


class PostgresqlMember(ProfiledMember, ArchivingMember):
    pass


class RedisMember(ProfiledMember, RecordingMember):
    pass


class Postgresql(ArchivingCluster):
    MEMBER = PostgresqlMember
    relay = True


class Redis(RecordingCluster):
    MEMBER = RedisMember
    relay = True


def called_after_the_start(c: Cluster, write: "Callable[[], object]") -> "set[str]":
    def profiles() -> "set[pathlib.Path]":
        return {path for m in c.members for path in pathlib.Path(m.run_dir).glob("profile.*")}
    time.sleep(2 * PERIOD)
    of_the_start = profiles()
    for _ in range(7):
        write()
        for m in c.members:
            for page in ("/metrics", "/status", "/livez", "/readyz", "/primary"):
                m.http(page)
        time.sleep(PERIOD)
    return functions_in(profiles() - of_the_start)


def called_beside_redis(build: str) -> "set[str]":
    with Redis(2, build=build, profile="default") as c:
        c.start()
        primary = c.wait_ready(300)
        return called_after_the_start(c, lambda: primary.call("INCR", "writes"))


def called_beside_postgresql(build: str) -> "set[str]":
    with Postgresql(2, build=build, storage="directory", lag="10s") as c:
        storage = TlsMinio(pathlib.Path(c.scratch.path, "minio"))
        try:
            storage.start()
            c.overrides.update({f"backup/{key}": value for key, value in storage.settings(c).items()})
            c.start()
            c.prepare()
            primary = c.wait_ready(300)
            c.await_archived()
            return called_after_the_start(c, lambda: primary.superuser("DO $$ BEGIN RAISE LOG 'a line'; END $$; SELECT pg_switch_wal()"))
        finally:
            storage.stop()


def called_beside_a_broker() -> "set[str]":
    with contextlib.closing(procs.Scratch(prefix="mainstay-rabbit-")) as scratch, contextlib.closing(Beside(Servers(scratch, 0, start=False))) as b:
        home = pathlib.Path(b.home)
        b.agent_wrapper = callgrind(b.home)
        b.start()
        b.wait_state("running", timeout=120)
        time.sleep(PERIOD)
        of_the_start = set(home.glob("profile.*"))
        for _ in range(4):
            for page in ("/metrics", "/status", "/livez", "/readyz"):
                b.get(page)
            time.sleep(PERIOD)
        return functions_in(set(home.glob("profile.*")) - of_the_start)


def output(*argv: "str | pathlib.Path") -> str:
    return subprocess.run(argv, check=True, capture_output=True, text=True, timeout=300).stdout


def sections_of(functions: "set[str]", build: str) -> "set[str]":
    """Constructors have several names at one address, and only our own libraries have a section for each function."""
    symbols = re.findall(r"(?m)^(\w+) [tTW] (\S+)", output("nm", f"{build}/agent/mainstay"))
    addresses = {address for address, name in symbols if name in functions}
    ours = re.findall(r"\] (\.text\.\S+)", output("readelf", "-SW", *pathlib.Path(build).rglob("libmainstay_*.a")))
    return {f".text.{name}" for address, name in symbols if address in addresses}.intersection(ours)


def main() -> None:
    argparse.ArgumentParser(prog="./dev bench --hot-functions", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    procs.unwind_on_signals()
    if problem := TlsMinio.install():
        sys.exit(f"./dev bench --hot-functions needs MinIO: {problem}")
    build = procs.find_build(None)
    link = output("ninja", "-C", build, "-t", "commands", "agent/mainstay").splitlines()[-1]
    if not (used := re.search(r"--section-ordering-file,(\S+)", link)):
        sys.exit(f"the agent in {build} is linked without a list: it needs the preset release, and ld.gold")
    sections = sections_of(called_beside_redis(build) | called_beside_a_broker() | called_beside_postgresql(build), build)
    if not sections:
        sys.exit("callgrind wrote no profile: has KeepMemorySmall been renamed?")
    pathlib.Path(used[1]).write_text("# Written by ./dev bench --hot-functions; do not edit.\n" + "".join(f"{name}\n" for name in sorted(sections)))
    print(f"{used[1]}: {len(sections)} functions")


if __name__ == "__main__":
    main()
