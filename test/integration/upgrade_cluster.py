"""A PostgreSQL cluster that gets the programs of a later major version, and what the tests of its upgrade share."""
import contextlib
import copy
import glob
import os
import pathlib
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

import versions
from harness import APP, Cluster, Failure, Member
from workload import Load

NEWEST = versions.UPGRADE_TARGET
# Stands in for a program. It waits while the file closed-STEP exists, and fails if broken-STEP does.
GATE = """#!/bin/sh
case "$*" in {pattern})
  : >{gates}/at-{step}
  while [ -e {gates}/closed-{step} ]; do sleep 0.05; done
  if [ -e {gates}/broken-{step} ]; then echo "{step} is broken" >&2; exit 1; fi ;;
esac
exec {program} "$@"
"""
# Step: the new version's program that begins it, and its arguments then.
STEPS = {"initdb": ("initdb", "*.upgrade\\ -N*"), "restore": ("pg_restore", "*--create*"), "linked": ("pg_resetwal", "-o\\ *"),
         "dump": ("pg_dump", "*--format=custom*dbname=app*"), "opening": ("postgres", "-D\\ */data")}


def bin_dir(major):
    """Also Debian's version comes from conda-forge: a later minor release may write what the newest major's cannot read yet."""
    server = copy.copy(versions.SERVERS["postgresql"])
    server.debian = None
    return versions.bin_dir(server, major)


class LoadOfMajors(Load):
    """An upgrade begins with timeline 1 again, so a term is told by the version too."""
    TIMELINE = f"({Load.TIMELINE} + current_setting('server_version_num')::int / 10000 * 1000)"
    WRITE = Load.WRITE.replace(Load.TIMELINE, TIMELINE)
    PROBE = Load.PROBE.replace(Load.TIMELINE, TIMELINE)


class UpgradeMember(Member):
    def programs(self):
        c = self.cluster
        return ["--bin-dir", c.bin_dir] + (["--previous-bin-dir", c.previous_bin_dir] if c.previous_bin_dir else [])

    def major(self):
        with open(os.path.join(self.data_dir, "PG_VERSION"), encoding="ascii") as f:
            return f.read().strip()

    def inode(self, table="mainstay_rows"):
        """Of the table's file: an upgrade keeps it, and a clone does not."""
        return os.stat(os.path.join(self.data_dir, self.superuser(f"SELECT pg_relation_filepath('{table}')", APP))).st_ino

    def leftovers(self):
        return [path for path in glob.glob(self.data_dir + ".*") if os.path.isdir(path)]

    def logged(self, text):
        return self.agent_text().count(text)


class UpgradeCluster(Cluster):
    MEMBER = UpgradeMember

    def __init__(self, n=3, old="15", new=NEWEST, overrides=None, **options):
        self.old, self.new = old, new
        self.old_bin, self.new_bin = bin_dir(old), bin_dir(new)
        self.bin_dir, self.previous_bin_dir = self.old_bin, None
        self.gates = None
        super().__init__(n, **{"profile": "fast", **options}, overrides={"upgrade/start": "manual", **(overrides or {})})

    def begin(self, with_new_programs=True):
        """Starts the cluster with the old version, and rolls the new one's programs out."""
        self.start().prepare()
        self.wait_ready()
        if with_new_programs:
            self.roll()
        return self

    def roll(self, programs=None):
        """Restarts the members one by one, the primary last. `programs`: --bin-dir and --previous-bin-dir."""
        self.bin_dir, self.previous_bin_dir = programs or (self.new_bin, self.old_bin)
        primary = self.primary()
        for m in sorted(self.members, key=lambda m: m is primary):
            m.stop()
            m.start()
            self.wait_ready()

    def add_gates(self):
        """From the next roll on, the new version's programs can be held up or broken at each of STEPS."""
        self.gates, gated = (os.path.join(self.scratch.path, name) for name in ("gates", "gated"))
        os.mkdir(self.gates)
        os.mkdir(gated)
        self.own(self.gates)
        for step, (name, pattern) in STEPS.items():
            with open(os.path.join(gated, name), "w", encoding="ascii") as f:
                f.write(GATE.format(pattern=pattern, gates=self.gates, step=step, program=os.path.join(self.new_bin, name)))
            os.chmod(f.name, 0o755)
        for name in set(os.listdir(self.new_bin)) - set(os.listdir(gated)):
            os.symlink(os.path.join(self.new_bin, name), os.path.join(gated, name))
        self.new_bin = gated
        return self

    def load(self, **options):
        return LoadOfMajors({m.name: m.dsn() for m in self.members}, ids=self.ids, attempted=self.attempted, **{"writers": 1, "probe_pause": 0.1, **options})

    def ask(self, verb, *arguments, check=True):
        return next(m for m in self.members if m.running()).ctl(verb, *arguments, check=check, timeout=300)

    def upgrade(self):
        """The answer of `mainstay upgrade`. The primary learns of a restarted member's programs by its next heartbeat."""
        self.wait_probes(self.members)
        return self.ask("upgrade").stdout

    def held(self):
        """The one member that still has the old version once the others stream."""
        def one():
            old = [m for m in self.members if m.major() == self.old]
            return old[0] if len(old) == 1 and old[0].postmaster_pid() is None else None
        member = self.wait("one member keeps the old data, stopped", one, 60)
        self.wait_ready(members=[m for m in self.members if m is not member])
        return member

    def wait_major(self, major, timeout=120):
        self.wait(f"all members have PostgreSQL {major}", lambda: all(m.major() == major for m in self.members), timeout)
        return self.wait_ready(timeout)

    def wait_green(self, timeout=60):
        try:
            self.wait("status --check=all passes", lambda: self.ask("status", "--check=all", check=False).returncode == 0, timeout, 0.5)
        except Failure as failure:
            status = self.ask("status", "--check=all", check=False)
            raise Failure(f"{status.stdout}{status.stderr}{failure}") from None

    def amcheck(self):
        """pg_amcheck of every table and index of the application, on every member."""
        primary = self.wait_ready()
        primary.superuser("CREATE EXTENSION IF NOT EXISTS amcheck", APP)
        self.standbys_have(primary)
        for m in self.members:
            self.as_user(os.path.join(self.new_bin, "pg_amcheck"), "-h", m.run_dir, "-p", str(m.pg_port), "-U", "postgres", "--heapallindexed", APP)

    def as_user(self, *argv):
        done = subprocess.run(argv, user=self.user, cwd="/", capture_output=True, text=True, timeout=3600, check=False)
        if done.returncode:
            raise Failure(f"{' '.join(argv)}: {done.stdout}{done.stderr}")


class UpgradeCase(unittest.TestCase):
    def cluster(self, *arguments, **options):
        c = UpgradeCluster(*arguments, **options)
        self.addCleanup(c.close)
        if os.environ.get("MAINSTAY_KEEP"):
            self.addCleanup(c.keep)
        return c

    def writes(self, c):
        load = c.load().start()
        self.addCleanup(load.stop)
        c.wait_writes(load, 20)
        return load

    @contextlib.contextmanager
    def upgrade_waits_at(self, c, step):
        closed, at = (pathlib.Path(c.gates, f"{name}-{step}") for name in ("closed", "at"))
        at.unlink(missing_ok=True)
        closed.touch()
        c.wait_probes(c.members)
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(c.ask, "upgrade", check=False)
            try:
                c.wait(f"the upgrade reaches {step}", lambda: at.exists() or answer.done(), 120)
                self.assertTrue(at.exists(), answer.done() and answer.result())
                yield closed
            finally:
                closed.unlink(missing_ok=True)

    def assert_nothing_lost(self, c, load):
        c.wait_writes(load, 20)
        load.stop()
        self.assertEqual(c.check(load), 0)

    def assert_refused(self, c, *arguments, because):
        answer = c.ask("upgrade", *arguments, check=False)
        self.assertNotEqual(answer.returncode, 0, answer.stdout)
        self.assertRegex(" ".join((answer.stdout + answer.stderr).split()), because)
