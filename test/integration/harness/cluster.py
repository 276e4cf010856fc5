"""A whole Mainstay cluster on this machine: scratch folder, free ports, a shim and an agent for each member.

    with Cluster(3, profile="fast") as c:
        c.start(); c.wait_ready()
        load = c.load().start()
        c.primary().kill_postmaster()
        ...
        load.stop(); c.check(load)

Everything is started with a parent death signal and watched by a janitor (procs.py): nothing is left behind, however this
process ends. On failure c.keep() leaves the folder with all logs. Runs as root (then the databases run as `postgres`) or as
anybody (then everything runs as ourselves).
"""
import itertools
import json
import os
import pwd
import re
import subprocess

import procs
from portbook import PortBook
from workload import Load, compare

from .member import APP, Member
from .waiting import Failure, wait


class Cluster:
    MEMBER = Member
    shim_options = ()
    relay = False  # the database's log goes through shim and agent, and not into a file of its own

    def __init__(self, n=3, profile="default", durability="guarded", takeover="quorum", name="demo", build=None, log_level="info",
                 shim_mode="auto", sync_count=1, overrides=None):
        self.name, self.profile, self.durability, self.takeover = name, profile, durability, takeover
        self.log_level, self.shim_mode, self.sync_count, self.overrides = log_level, shim_mode, sync_count, dict(overrides or {})
        self.user = procs.database_user()
        build = procs.find_build(build)
        self.scratch = procs.Scratch(self.user)
        self.bin = procs.copy_binaries(build, os.path.join(self.scratch.path, "bin"))
        self.lock_dir = os.path.join(self.scratch.path, "lock")
        os.mkdir(self.lock_dir, 0o700)
        self.own(self.lock_dir)
        self.state_home = os.path.join(self.scratch.path, "state")  # or agents would write into their user's home
        os.mkdir(self.state_home, 0o700)
        self.own(self.state_home)
        self.secrets = os.path.join(self.scratch.path, "secrets")
        os.mkdir(self.secrets, 0o700)
        self.own(self.secrets)
        self.password_file = os.path.join(self.secrets, "passwords")
        self.ports = PortBook()
        self.ids, self.attempted = itertools.count(1), set()  # of all loads
        self.members = []
        for i in range(n):
            self.members.append(self.MEMBER(self, chr(ord("a") + i)))

    def __enter__(self):
        return self

    def __exit__(self, kind, _value, _trace):
        if kind is not None and os.environ.get("MAINSTAY_KEEP"):
            self.keep()
        self.close()

    def own(self, path):
        if self.user:
            entry = pwd.getpwnam(self.user)
            os.chown(path, entry.pw_uid, entry.pw_gid)

    def environment(self):
        env = {k: v for k, v in os.environ.items() if not k.startswith(("MAINSTAY_", "PG"))}
        env.update(LC_ALL="C.UTF-8", HOME="/", XDG_STATE_HOME=self.state_home)
        return env

    def __getitem__(self, name):
        return next(m for m in self.members if m.name == name)

    # ---- life ----
    def start(self):
        for m in self.members:
            m.start()
        return self

    def add_member(self):
        m = self.MEMBER(self, chr(ord("a") + len(self.members)))
        self.members.append(m)
        m.start()
        return m

    def close(self):
        """All at once: this is a test's end, not a shutdown. The janitor kills and tidies up."""
        self.scratch.close()
        for m in self.members:
            for p in (m.agent, m.shim):
                if p:
                    p.popen.wait(10)

    def keep(self):
        self.scratch.keep()

    # ---- questions ----
    def primary(self):
        """The member that accepts writes now; None: none does."""
        for m in self.members:
            if m.running() and m.accepts_writes():
                return m
        return None

    def announced_primary(self):
        """The member whose agent says that it leads and that its database accepts writes."""
        for m in self.members:
            s = m.status() if m.running() else None
            if s and s.get("role") == "primary" and (s.get("database") or {}).get("writable"):
                return m
        return None

    def record(self):
        """The state in the lock; {}: there is none."""
        try:
            with open(os.path.join(self.lock_dir, "lock.json"), encoding="utf-8") as f:
                return json.loads(json.load(f)["state"])
        except FileNotFoundError:
            return {}

    def statuses(self):
        return {m.name: m.status() for m in self.members if m.running()}

    def wait(self, what, condition, timeout, step=0.1, *, ignoring=()):
        """harness.wait, whose Failure has the state of all members."""
        return wait(what, condition, timeout, step, ignoring=ignoring, describe=self.describe)

    def wait_writes(self, load, count, timeout=60):
        """Until that many more writes of the load are acknowledged."""
        if not load.wait_acked(after_ns=procs.now_ns(), count=count, timeout=timeout):
            raise Failure(f"not within {timeout} s: {count} more writes\n{self.describe()}")

    def wait_probes(self, members, count=2, timeout=60):
        """Until each agent has ended that many more probes of its database. With two it has seen the present state."""
        before = [(m, self.wait(f"{m.name} has probed", m.probes, timeout)) for m in members]
        for m, done in before:
            self.wait(f"{count} more probes by {m.name}", lambda m=m, done=done: m.probes() >= done + count, timeout, 0.25)

    def wait_decision(self, members, pattern, count=1, timeout=60):
        """Until they have together made that many new decisions that match. Shows that something does not happen: it was decided against."""
        def matching():
            return {(m.name, line) for m in members for line in m.decisions() if re.search(pattern, line)}
        before = matching()
        self.wait(f"{count} new decisions with '{pattern}'", lambda: len(matching() - before) >= count, timeout)

    def wait_primary(self, timeout=60, other_than=None):
        def found():
            p = self.primary()
            return p if p is not None and (other_than is None or p is not other_than) else None
        return self.wait("a primary" + (f" other than {other_than.name}" if other_than else ""), found, timeout)

    def standbys_streaming(self, primary, joined=False):
        """Names of the members whose databases stream from the primary. `joined`: under its epoch, as its agent counts them. A standby
        reconnects by itself to a primary that opens again, and does so once more when its agent has learnt of the new epoch."""
        epoch = " AND split_part(application_name, '_', 4) = current_setting('mainstay.epoch')" if joined else ""
        try:
            rows = primary.superuser("SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'" + epoch).split()
        except (Failure, subprocess.TimeoutExpired):
            return set()
        return {m.name for m in self.members for r in rows if m is not primary and names_member(r, m.name)}

    def wait_ready(self, timeout=120, members=None, sync=None):
        """A primary, everybody else streaming from it, and the sync set in place when the durability wants one."""
        want = {m.name for m in (members or [m for m in self.members if m.running()])}
        sync = self.durability != "async" if sync is None else sync

        def ready():
            p = self.primary()
            if p is None or not (want - {p.name}) <= self.standbys_streaming(p, joined=True):
                return None
            if sync and len(want) > 1:
                s = p.status()
                d = (s or {}).get("durability", {})
                # The database waits a probe before the record says so; until then nobody may take over.
                if not s or s.get("leader") != p.name or not d.get("sync_names") or not d.get("voters"):
                    return None
            return p
        return self.wait(f"a primary with {sorted(want)} joined", ready, timeout, 0.2)

    def prepare(self):
        """The role, database and tables of the load; once, on the primary."""
        p = self.wait("a founder", self.announced_primary, 90)
        p.superuser(f"CREATE ROLE {APP} LOGIN PASSWORD '{APP}'")
        p.superuser(f"CREATE DATABASE {APP} OWNER {APP}")
        p.superuser("GRANT EXECUTE ON FUNCTION pg_current_wal_lsn() TO PUBLIC", APP)
        for table in ("mainstay_rows", "mainstay_probe"):
            p.superuser(f"CREATE TABLE {table} (id bigint PRIMARY KEY, member text, timeline int); ALTER TABLE {table} OWNER TO {APP}", APP)

    def load(self, **options):
        return Load({m.name: m.dsn() for m in self.members}, ids=self.ids, attempted=self.attempted, **options)

    # ---- judgement ----
    def check(self, load, timeout=60, members=None, allow_loss=False):
        """After load.stop(): every acknowledged row is on every member, nobody wrote beside the primary. Returns lost."""
        members = members or [m for m in self.members if m.running()]
        primary = self.wait_ready(timeout, members)
        self.standbys_have(primary, timeout, members)

        everywhere = set()

        def read(table):
            ids = {m.name: {r[0] for r in m.sql(f"SELECT id FROM {table}", timeout=60)} for m in members}
            everywhere.update(set.intersection(*ids.values()))
            return ids
        lost, problems = compare(load, read)
        if allow_loss:
            problems = []
        overlap = load.overlap_ms(kept=everywhere)
        if overlap > 0:
            problems.append(f"two members acknowledged writes at the same time for {overlap:.1f} ms")
        if problems:
            raise Failure("\n".join(problems) + "\n" + self.describe())
        return lost

    def standbys_have(self, primary, timeout=30, members=None):
        """Waits until every standby has what the primary has now."""
        target = primary.superuser("SELECT pg_current_wal_flush_lsn()")
        for m in members or self.members:
            if m is not primary:
                self.wait(f"{m.name} replayed {target}", lambda m=m: self._replayed(m, target), timeout)

    @staticmethod
    def _replayed(m, lsn):
        try:
            return m.superuser(f"SELECT pg_last_wal_replay_lsn() >= '{lsn}'::pg_lsn") == "t"
        except Failure:
            return False

    def why(self, member, limit=50):
        """Decisions of a member, newest last, as `mainstay why -o json` tells them."""
        out = member.ctl("why", member.name, "-n", str(limit), "-o", "json", check=False)
        try:
            return json.loads(out.stdout)
        except ValueError:
            return []

    def describe(self):
        """What a person wants to know when something did not happen."""
        lines = []
        for m in self.members:
            if not m.running():
                state = "agent " + ("runs" if m.agent and m.agent.running() else "is down")
                state += ", shim " + ("runs" if m.shim and m.shim.running() else "is down")
                lines.append(f"{m.name}: {state}")
            s = m.status(1.0) if m.agent and m.agent.running() else None
            if s:
                db = s.get("database", {})
                lines.append(f"{m.name}: phase {s.get('phase')} role {s.get('role')} epoch {s.get('epoch')} leader {s.get('leader')} "
                             f"db {db.get('state')} writable {db.get('writable')} from {db.get('streaming_from')} {db.get('activity', '')}")
        for m in self.members:
            for title, tail in m.tails(12):
                lines.append(f"--- {title}")
                lines += [line.rstrip()[:240] for line in tail]
        return "\n".join(lines)


def names_member(application_name, member):
    """A standby's name in the database is ms_<member>_<nonce of its data>_<epoch> (lib/engine/postgres/sql/names.h)."""
    parts = application_name.split("_")
    return len(parts) == 4 and parts[0] == "ms" and parts[1] == member
