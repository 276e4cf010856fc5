"""What a Redis primary held at each moment, as a client saw it: random writes of all types, and a digest after each. Nothing here reads an archive.

Mainstay forbids DEBUG, so a script makes the digest: of values, deadlines of keys and of hash fields, consumer groups and their pending entries.
Functions are added to it.
"""
import contextlib
import random
import sys
import threading
import time
from dataclasses import dataclass

from harness import Failure
from redis_commands import Sweep
from redis_servers import encode
from torture_backup_plan import SLACK

DATABASES = (0, 3, 15)
LATE = 1.0  # seconds by which a restore may fall short of its target: ten times the interval of the marks, for busy machines
DAY = 86400
DIGEST = """
local function deadline(key)
  local at = redis.pcall('PEXPIRETIME', key)
  return type(at) == 'number' and string.format('%.0f', at) or tostring(redis.call('PTTL', key) > 0)  -- Redis 6.2
end
local function sorted(list) table.sort(list) return list end
local since_8_12 = (redis.REDIS_VERSION_NUM or 0) >= 0x080c00
local read = {
  string = function(key) return redis.sha1hex(redis.call('GET', key)) end,
  list = function(key) return redis.call('LRANGE', key, 0, -1) end,
  set = function(key)
    local members = sorted(redis.call('SMEMBERS', key))
    return {members, since_8_12 and redis.call('SPEXPIRETIME', key, 'MEMBERS', #members, unpack(members))}
  end,
  zset = function(key) return redis.call('ZRANGE', key, 0, -1, 'WITHSCORES') end,
  hash = function(key)
    local out = {}
    for i, field in ipairs(sorted(redis.call('HKEYS', key))) do
      out[i] = {field, redis.call('HGET', key, field), ARGV[1] == 'True' and redis.call('HPEXPIRETIME', key, 'FIELDS', 1, field)}
    end
    return out
  end,
  stream = function(key)
    local out = {redis.call('XRANGE', key, '-', '+')}
    for _, group in ipairs(redis.call('XINFO', 'GROUPS', key)) do
      out[#out + 1] = {group[2], group[4], group[8], redis.call('XPENDING', key, group[2])}
    end
    local info = redis.call('XINFO', 'STREAM', key)
    for i = 1, #info, 2 do
      if info[i] == 'last-generated-id' or info[i] == 'idmp-maxsize' then out[#out + 1] = info[i + 1] end
    end
    return out
  end,
  array = function(key) return {redis.call('ARSCAN', key, 0, 1e6), redis.call('ARNEXT', key)} end,
  vectorset = function(key)
    local out = {}
    for i, name in ipairs(sorted(redis.call('VRANDMEMBER', key, 1000))) do
      out[i] = {name, redis.call('VEMB', key, name), redis.call('VGETATTR', key, name)}
    end
    return out
  end,
  ft_index0 = function(key)  -- of RediSearch 1, whose dumps differ for the same data, and which replicates no synonyms and no FT.ALTER
    return redis.call('FT.SEARCH', key:sub(5), 'hello|world', 'WITHPAYLOADS', 'NOCONTENT')
  end,
  trietype0 = function(key) return {redis.call('FT.SUGGET', key, 'o'), sorted(redis.call('FT.SUGGET', key, 't'))} end,
  ft_invidx = function() return 0 end,
}
local function dumped(key) return redis.sha1hex(redis.call('DUMP', key)) end
local lines = {}
for db = 0, 15 do
  redis.call('SELECT', db)
  for _, key in ipairs(redis.call('KEYS', '*')) do
    if key ~= 'mainstay:probe' then
      local kind = redis.call('TYPE', key).ok
      local value = {(read[kind] or dumped)(key), since_8_12 and redis.call('BLESS', 'GET', key)}
      lines[#lines + 1] = table.concat({db, key, kind, redis.sha1hex(cjson.encode(value)):sub(1, 12), deadline(key)}, ' ')
    end
  end
end
return table.concat(lines, '\\n')
"""


def has_field_expiry(wire):
    return wire.call("COMMAND", "INFO", "HPEXPIRETIME") != [None]


def digest_commands(field_expiry):
    return ("EVAL", DIGEST, 0, field_expiry), ("FUNCTION", "LIST")


def digest_of(keys, libraries):
    if isinstance(keys, Exception) or (isinstance(libraries, Exception) and "unknown command" not in str(libraries)):  # Redis 6.2
        raise Failure(f"no digest: {keys if isinstance(keys, Exception) else libraries}")
    functions = [] if isinstance(libraries, Exception) else [f"library {library[1]}" for library in libraries]
    return frozenset(map(sys.intern, keys.splitlines() + functions))


def digest(wire):
    """A line for each key, and for each library of functions."""
    return digest_of(*(wire.call(*command) for command in digest_commands(has_field_expiry(wire))))


def draw_write(rng, field_expiry):
    """The commands of one atomic change. No lifetime ends within a test."""
    n, member, number, life = rng.randrange(2), f"m{rng.randrange(8)}", rng.randrange(1 << 30), rng.randrange(DAY, 2 * DAY)
    key = rng.choice(("string", "counter", "list", "set", "zset", "hash")) + str(n)
    # A value that looks like a mark of the time must not be taken for one.
    value = rng.choice((rng.randbytes(rng.randrange(200)), rng.randbytes(20000), encode("SPUBLISH", "mainstay:time", 1), b""))
    plain = [
        ("SET", f"string{n}", value), ("SET", f"string{n}", value, "EX", life), ("APPEND", f"string{n}", number), ("SETBIT", "bits", number % 999, 1),
        ("INCR", f"counter{n}"), ("INCRBYFLOAT", "float", 0.1), ("PFADD", "visitors", number), ("GEOADD", "places", number % 90, number % 80, member),
        ("RPUSH", f"list{n}", number, member), ("LPOP", f"list{n}"), ("LMOVE", "list0", "list1", "LEFT", "RIGHT"),
        ("SADD", f"set{n}", number, member), ("SPOP", f"set{n}", 2), ("ZADD", f"zset{n}", number, member), ("ZPOPMIN", f"zset{n}"),
        ("HSET", f"hash{n}", member, number), ("HDEL", f"hash{n}", member), ("XADD", "stream", "MAXLEN", 10, "*", member, number),
        ("EXPIRE", key, life), ("PERSIST", key), ("DEL", key), ("MOVE", key, rng.choice(DATABASES)), ("PUBLISH", "news", value),
        ("EVAL", "redis.call('SET', 'clock', redis.call('TIME')[2]) return redis.call('INCR', 'scripts')", 0),
    ]
    together = [
        [*rng.sample(plain, 2), ("SELECT", rng.choice(DATABASES)), *rng.sample(plain, 2)],
        [("XADD", "stream", "*", member, number), ("XGROUP", "CREATE", "stream", f"group{n}", 0),
         ("XREADGROUP", "GROUP", f"group{n}", member, "COUNT", 2, "STREAMS", "stream", ">")],
    ]
    if field_expiry:
        together.append([("HSET", f"hash{n}", member, number), ("HEXPIRE", f"hash{n}", life, "FIELDS", 1, member)])
    kind = rng.random()
    if kind < 0.01:
        return [rng.choice((("FLUSHDB",), ("SWAPDB", *rng.sample(DATABASES, 2))))]
    if kind < 0.3:
        return [("MULTI",), *rng.choice(together), ("EXEC",)]
    # Seldom another database, so that most snapshots are followed by writes without a SELECT.
    return [("SELECT", rng.choice(DATABASES))] * (kind > 0.95) + [rng.choice(plain)]


@dataclass
class State:
    """The data became these between `sent` and `seen`, by the wall clock."""
    digest: frozenset
    sent: float
    seen: float
    replaces: bool = False  # by a restore or a restart of all servers
    lost: float = float("inf")  # when a new primary was found to lack it


class History:
    def __init__(self):
        self.states = []
        self.faults = []  # [from, to]: perhaps no agent marked the time

    def found(self, has, sent, seen):
        """What a new connection found. If that is an earlier state, a failover has lost the later ones."""
        later = []
        for state in reversed(self.states):
            if state.digest == has:
                for gone in later:
                    gone.lost = min(gone.lost, seen)
                return
            if state.replaces:
                break
            later.append(state)
        self.states.append(State(has, sent, seen))

    @contextlib.contextmanager
    def fault(self):
        span = [time.time(), float("inf")]
        self.faults.append(span)
        yield
        span[1] = time.time()

    def allowed(self, when, owed):
        """The states from `owed` to `when`. Until a loss is found, a restore may have the lost writes or not."""
        out = []
        for horizon in (when, float("inf")):
            line = [s for s in self.states if s.sent <= when + SLACK and s.lost >= horizon]
            out += line[max((i for i, s in enumerate(line) if s.seen <= (when if s.replaces else owed)), default=0):]
        return out

    def judge(self, when, has, warned=False, owed=None):
        """Raises unless these are the data of `when`, with all that was written until `owed`. Returns the seconds of writes that are missing.

        A restore that has warned may fall back to the beginning of a fault, and no further."""
        owed = when - LATE if owed is None else owed
        for began, ended in reversed(self.faults if warned else []):
            if began <= when and owed <= ended:
                owed = min(owed, began - LATE)
        allowed = self.allowed(when, owed)
        if same := [s.seen for s in allowed if s.digest == has]:
            return max(0.0, when - min((s.seen for s in allowed if s.seen > max(same)), default=when))
        if others := [s for s in self.states if s.digest == has]:
            other = min(others, key=lambda s: abs(s.seen - when))
            raise Failure(f"it has the data of {other.seen - when:+.3f} s from its target{', which a failover had lost' if other.lost < when else ''}, "
                          f"and has {'' if warned else 'not '}warned")
        nearest = min(self.states, key=lambda s: len(s.digest ^ has))
        raise Failure(f"the primary never had these data; beside those of {nearest.seen - when:+.3f} s from the target, "
                      f"they lack {sorted(nearest.digest - has)[:5]} and have {sorted(has - nearest.digest)[:5]}")


class Writer:
    """The only client that writes, at whichever member is primary. It rests while somebody holds `rest`."""
    def __init__(self, cluster, seed, pause=0.025):
        self.cluster, self.rng, self.pause, self.history = cluster, random.Random(seed), pause, History()
        self.rest, self.ended, self.acked = threading.Lock(), threading.Event(), 0
        self.wire, self.field_expiry, self.sent, self.sweep = None, False, 0.0, None
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        while not self.ended.wait(self.pause if self.wire else 0.1):
            with self.rest:
                try:
                    (self._write if self.wire else self._connect)()
                except (OSError, EOFError, Failure):
                    self._leave()
        self._leave()

    def _leave(self):
        self.wire = self.wire and self.wire.close()

    def _digest_after(self, *commands):
        """Their replies, and the digest."""
        commands += (*digest_commands(self.field_expiry), ("ROLE",))
        self.wire.sock.sendall(b"".join(encode(*command) for command in commands))
        *replies, keys, libraries, role = [self.wire.read() for _ in commands]
        if isinstance(role, Exception) or role[0] != "master":
            raise Failure("no longer the primary")
        return replies, digest_of(keys, libraries)

    def _connect(self):
        if primary := self.cluster.primary():
            self.wire = primary.wire()
            self.field_expiry = has_field_expiry(self.wire)
            self.history.found(self._digest_after()[1], self.sent, time.time())

    def _record(self, *commands):
        self.sent = time.time()
        replies, has = self._digest_after(*commands)
        self.history.states.append(State(has, self.sent, time.time()))
        return replies, has

    def _write(self):
        for _ in range(min(3, len(self.sweep.waiting)) if self.sweep else 0):
            self.sweep.step(self._record)
        self._record(*draw_write(self.rng, self.field_expiry))
        self.acked += 1

    def begin_sweep(self, port):
        """Between its random writes, it sends every write command of the server (redis_commands.py)."""
        with self.rest, contextlib.closing(self.cluster.wait_primary().wire()) as wire:
            self.sweep = Sweep(wire, self.rng, port)

    def end_sweep(self):
        while left := len(self.sweep.waiting):
            self.cluster.wait(f"the client gets on with {self.sweep.waiting[left - 1:]}", lambda: len(self.sweep.waiting) < left, self.cluster.bound)
        if self.sweep.problems:
            raise Failure("commands did not do what the test expects: " + "; ".join(self.sweep.problems))

    def writes(self, count, timeout=60):
        target = self.acked + count
        self.cluster.wait("the client writes", lambda: self.acked >= target, timeout)

    @contextlib.contextmanager
    def replacing(self):
        """Rests while the data are replaced; there must be a primary at the end."""
        with self.rest, self.history.fault():
            self._leave()
            began = time.time()
            yield
            self.history.states.append(State(self.cluster.wait_primary().digest(), began, time.time(), replaces=True))

    def stop(self):
        self.ended.set()
        self.thread.join(60)
