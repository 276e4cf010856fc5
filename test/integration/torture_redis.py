"""Redis under ./dev torture: members with a network and a disk of their own, writers that know how many replicas confirmed a write.

Redis answers before any replica has the write, so a write counts when WAIT confirmed it (docs/REDIS.md, What is promised):
  by every replica    it survives whatever happens to two members
  by one of them      it survives what happens to one member; in rounds that hit more, what is gone is counted apart
  and all lose power  what a disk had survives, and what was written SETTLED seconds before; the rest is counted apart
When an administrator lets one member lead with `failover --accept-loss`, only what it has is owed from then on.
"""
import os
import shutil
import subprocess

import procs
from harness import Failure
from networks import InNetwork, MachinesCluster
from procs import now_ns
from redis_harness import RedisCluster, RedisMember
from redis_load import Prober, RedisLoad
from resp import Resp, RespError

PERSISTENCE = {"rdb": {"save": "1 1", "appendonly": "no"}, "aof": {"save": "", "appendonly": "yes"}}
PARAMETERS = ({"maxmemory": "512mb"}, {"maxmemory": "0"}, {"slowlog-max-len": "512"}, {"repl-backlog-size": "32mb"}, {"repl-backlog-size": "64mb"})
SETTLED = 10  # both ways of saving take about a second
LAG = 2
EVERYSEC = 1
# Nobody is left who could close a server when its shim or its agent stands still with it (docs/REDIS.md).
GUARDS = {"stop_agent", "kill_agent", "stop_shim", "stop_database"}


class TortureMember(InNetwork, RedisMember):
    def _make_folders(self):
        super()._make_folders()
        self.disk = self.cluster.shelf.disk(self.name, self.data_dir.rpartition("/")[0], self.cluster.user)


class TortureCluster(MachinesCluster, RedisCluster):
    MEMBER = TortureMember


class TortureLoad(RedisLoad):
    """Writers come by the network, as others do, and ask after each write how many replicas have it."""
    def __init__(self, cluster):
        super().__init__(cluster, writers=3, pause=0.004)
        self.replicas, self.confirmed = len(cluster.members) - 1, {}

    def _session(self, member):
        return Resp(member.pg_port, timeout=self.timeout, host=member.address)

    def _once(self, session, kind, i, n):
        key = f"{kind[0].replace('s', 'w').replace('a', 'l')}:{self.run}:{i}" + (f":{n}" if kind == "set" else "")
        if kind == "append":
            self.sent.setdefault(key, set()).add(n)
        session("RPUSH" if kind == "append" else "SET", key, n)
        self.confirmed[key, n] = session("WAIT", self.replicas, 50)
        return (key, n) if self.confirmed[key, n] or not self.replicas else None


def holds(data, ack):
    """`data`: key -> value, or a list's values."""
    have = data.get(ack.key)
    if ack.key[0] == "l":
        return ack.value in (have or ())
    return have is not None and int(have) >= ack.value


def contents(session):
    """Everything that a server has."""
    out, cursor = {}, "0"
    while True:
        cursor, names = session("SCAN", cursor, "COUNT", "5000")
        if names:
            out.update(zip(names, session("MGET", *names)))
        if cursor == "0":
            break
    for key in [k for k in out if k[0] == "l"]:
        out[key] = {int(v) for v in session("LRANGE", key, 0, -1)}
    return out


class Redis:
    why_given_up = "that nothing promised to keep"

    def __init__(self, o):
        self.heal, self.persistence = o.heal, PERSISTENCE[o.persistence]
        self.cluster = TortureCluster(o.members, profile=o.profile, parameters=self.persistence, build=o.build)
        self.load, self.given_up, self.prober, self.since = None, set(), None, 0

    def begin(self):
        self.cluster.start()
        return self.cluster.wait_ready(self.heal)

    def start_load(self):
        self.given_up, self.since = set(), now_ns()  # before the first write
        self.load = TortureLoad(self.cluster).start()
        self.prober = Prober(self.cluster, pause=0.004).start()

    def leave(self):
        """The clients go when they notice."""
        for clients in filter(None, (self.load, self.prober)):
            clients.ended.set()

    def spares(self, step, m, hit):
        return step.what == "stop_node" or step.what in GUARDS and any(what in GUARDS and name == m.name for what, name in hit)

    # ---- what is owed ----
    def acks(self):
        with self.load.lock:
            return [a for a in self.load.acks if (a.key, a.value) not in self.given_up]

    def give_up(self, acks):
        self.given_up |= {(a.key, a.value) for a in acks}

    def data_of(self, m):
        """A member that is just following another primary answers a moment later."""
        def whole():
            session = None
            try:
                with m.inside():
                    session = Resp(m.pg_port, timeout=30)
                return (contents(session),)
            except (OSError, RespError):
                return None
            finally:
                if session:
                    session.close()
        return self.cluster.wait(f"{m.name} tells its data", whole, self.heal, 0.05)[0]

    def saved(self, m):
        """What a server finds on that disk: a copy of the files is given to one that nobody else knows."""
        port, copy = self.cluster.ports.take(), os.path.join(self.cluster.scratch.path, f"saved-{m.name}")
        if not os.path.isdir(m.data_dir):
            return {}
        shutil.copytree(m.data_dir, copy)
        manifest = os.path.join(copy, "appendonlydir", "appendonly.aof.manifest")
        aof = m.parameters.get("appendonly") == "yes" and os.path.exists(manifest)
        if aof:  # a power cut leaves zeros at its end, which Redis does not take by itself; what is before them was saved
            subprocess.run([os.path.join(self.cluster.redis_bin, "redis-check-aof"), "--fix", manifest], input="y\n",
                           capture_output=True, text=True, timeout=60, check=False)
        server = procs.Proc(f"{m.name}/saved", [os.path.join(self.cluster.redis_bin, "redis-server"), "--dir", copy, "--port", str(port),
                                                "--save", "", "--appendonly", "yes" if aof else "no"], copy + ".log", scratch=self.cluster.scratch)

        def loaded():
            try:
                session = Resp(port, user=None, timeout=5)
                return session if session.info("persistence")["loading"] == "0" else session.close()
            except (OSError, RespError):
                return None
        try:
            session = self.cluster.wait(f"the files of {m.name} are read", loaded, 30, 0.02)
            data = contents(session)
            session.close()
            return data
        finally:
            server.kill()
            shutil.rmtree(copy)

    def all_died(self):
        """What is in nobody's memory any more must be on a disk; what was written in the last second may be gone with `everysec`."""
        now, disks = now_ns(), [self.saved(m) for m in self.cluster.members]
        gone = [a for a in self.acks() if a.acked > max(self.since, now - SETTLED * 1e9) and
                (a.acked > now - EVERYSEC * 1e9 or not any(holds(d, a) for d in disks))]
        self.give_up(gone)
        self.since = now  # what was on a disk then must be on one ever after

    def after(self, hit, since):
        """Two members were hit: what only one replica had confirmed may be gone. The other one gets nothing for a second after a copy."""
        names = {name for what, name in hit if what not in ("switchover", "parameter", "delete_lock", "appendonly")}
        if len(names) > 1:
            data = self.data_of(self.cluster.wait_ready(self.heal, self.cluster.members))
            self.give_up(a for a in self.acks() if a.sent > since - LAG * 1e9 and self.load.confirmed[a.key, a.value] < self.load.replicas and not holds(data, a))

    def accept(self, m, asked):
        data = self.data_of(m)
        self.give_up(a for a in self.acks() if a.acked < asked and not holds(data, a))

    def write_alone(self, m):
        """Nobody confirms it; it is there for the others to be overwritten with."""
        with m.inside():
            session = Resp(m.pg_port, timeout=5)
        for i in range(100):
            session("SET", f"alone:{m.name}:{i}", now_ns())
        session.close()

    # ---- steps ----
    def parameter(self, _m, o, choices=PARAMETERS):
        for m in self.cluster.members:
            m.parameters.update(choices[o["choice"] % len(choices)])
            m.write_config()
            m.ctl("reload", m.name, timeout=5, check=False)

    def appendonly(self, _m, o):
        """Beside RDB files the append-only file is switched on, or off again, while the server runs."""
        if self.persistence["save"]:
            self.parameter(None, o, ({"appendonly": "yes"}, {"appendonly": "no"}))

    # ---- judgement ----
    def contradict(self, status):
        """What a new client finds wrong with this green status; "": nothing."""
        primary = self.cluster[status["leader"]]
        try:
            primary.ask("SET", "status:green", now_ns(), timeout=5)
            return ""
        except (OSError, RespError) as error:
            return f"a new client cannot write at {primary.name}: {error!r}"

    def judge(self):
        """(acknowledged, lost, given up); raises when anything is missing that is owed, when two were primaries, when members differ."""
        c, load = self.cluster, self.load
        load.stop()
        self.prober.stop()
        c.caught_up(c.wait_ready(self.heal, c.members), c.members, self.heal)
        problems = [f"{a} and {b} were primaries at the same time for {ms:.1f} ms" for a, b, ms in self.prober.both()]
        lost = load.lost(c.members, self.acks())
        if lost:
            problems.append(f"{len(lost)} of {load.acknowledged()} confirmed writes are missing: {sorted(lost)[:5]}")
        data = {m.name: self.data_of(m) for m in c.members}
        first = next(iter(data.values()))
        problems += [f"{name} has other data than {c.members[0].name}: "
                     f"{sorted(k for k in first.keys() | other.keys() if first.get(k) != other.get(k))[:5]}"
                     for name, other in data.items() if other != first]
        if problems:
            raise Failure("\n".join(problems) + "\n" + c.describe())
        c.primary().ask("FLUSHALL")
        return load.acknowledged(), 0, len(self.given_up)
