"""A use of every command that a Redis or Valkey server lists as a write, or that it replicates. A command without one fails the tests.

A word such as $list is a key of that kind, which is made just before; $list2 is another one, and $new does not exist.
A use that begins with `?` has options that not all servers know. One that begins with `=` need not change the data, and one with `!` is refused.
"""
import collections
import hashlib
import os
import re
import shlex
import time

import caches
import debs
import versions
from harness import Failure

DATABASE = 1  # the random writes leave it alone
LIFE = 86400
KINDS = {
    "new": "", "string": "SET K text", "number": "SET K 10", "session": f"SET K text EX {LIFE}", "list": "RPUSH K 3 1 2 1", "set": "SADD K a b c OWN",
    "zset": "ZADD K 1 a 2 b 3 c 4 OWN", "hash": "HSET K a 1 b 2", "cart": f"HSET K a 1 b 2; HEXPIRE K {LIFE} FIELDS 1 a", "hll": "PFADD K a OWN",
    "geo": "GEOADD K 13.3 38.1 a 15.0 37.5 b", "array": "ARINSERT K a b c", "vectors": "VADD K VALUES 2 0.1 0.9 a; VADD K VALUES 2 0.5 0.5 b",
    "stream": "XADD K 1 f a; XADD K 2 f b; XADD K 3 f c; XGROUP CREATE K g 0; XREADGROUP GROUP g ann COUNT 2 STREAMS K >",
    "index": "FT.CREATE K SCHEMA title TEXT; FT.ADD K K:doc 1 FIELDS title hello; FT.SYNADD K hello hi", "words": "FT.SUGADD K one 1; FT.SUGADD K two 1",
    "page": "HSET K title world", "library": "FUNCTION LOAD REPLACE CODE",
    "tags": f"SADD K a b; SEXPIRE K {LIFE} MEMBERS 1 a", "fieldset": "HIMPORT PREPARE K a b", "blessed": "SET K text; BLESS SET K NO-EVICT",
}
USES = """
APPEND $string more; BITFIELD $string INCRBY u8 0 1; BITOP XOR $new $string $number; ?BITOP ONE $new $string $number; SETBIT $string 99 1
DECR $number; DECRBY $number 2; INCR $number; INCRBY $number 2; INCRBYFLOAT $number 0.1; INCREX $number BYINT 2 EX LIFE; INCREX $number BYFLOAT 0.1
GETDEL $string; GETEX $string EX LIFE; GETEX $session PERSIST; GETSET $string other; SETRANGE $string 9 other; SETNX $new a; SETEX $new LIFE a
SET $string other; SET $session other KEEPTTL; SET $new a NX PX LIFE000 GET; ?SET $string other IFEQ text; PSETEX $new LIFE000 a
MSET $new a $string b; MSETNX $new a $new2 b; MSETEX 2 $new a $new2 b NX EX LIFE; DELEX $string IFEQ text; DELIFEQ $string text

DEL $string $list; UNLINK $set; RENAME $session $new; RENAMENX $hash $new; COPY $list $new; COPY $zset $new DB 4 REPLACE; MOVE $session 5
EXPIRE $string LIFE; EXPIRE $string -1; PEXPIRE $string LIFE000; EXPIREAT $string LATER; PEXPIREAT $string LATER000; PERSIST $session
RESTORE $new LIFE000 VALUE; RESTORE $string LATER000 VALUE REPLACE ABSTTL; RESTORE-ASKING $new 0 VALUE; MIGRATE 127.0.0.1 PORT $string 0 30000 REPLACE
SORT $list STORE $new; SORT $set BY nosort STORE $new; =SWAPDB 4 6; FLUSHDB; FLUSHDB ASYNC; FLUSHALL; FLUSHALL ASYNC
BLESS SET $string NO-EVICT; BLESS CLEAR $blessed NO-EVICT
!TRIMSLOTS RANGES 1 0 0; !CLUSTER FLUSHSLOT 0

LPUSH $list a; LPUSHX $list a; RPUSH $list a; RPUSHX $list a; LINSERT $list BEFORE 2 a; LSET $list 0 a; LREM $list 0 1; LTRIM $list 1 2
LPOP $list 2; RPOP $list; LMPOP 1 $list LEFT COUNT 2; LMOVE $list $new LEFT RIGHT; RPOPLPUSH $list $new
BLPOP $list 1; BRPOP $list 1; BLMPOP 1 1 $list RIGHT COUNT 2; BLMOVE $list $new LEFT RIGHT 1; BRPOPLPUSH $list $new 1
LMOVEM $list $new LEFT RIGHT COUNT 2 OBO; BLMOVEM $list $new LEFT RIGHT 1 COUNT 2 BULK

SADD $set d; SREM $set a; SPOP $set; SPOP $set 2; SPOP $set 9; SMOVE $set $new a
SDIFFSTORE $new $set $set2; SINTERSTORE $new $set $set2; SUNIONSTORE $new $set $set2
SADDEX $set EX LIFE MEMBERS 1 d; SEXPIRE $set LIFE MEMBERS 2 a b; SEXPIRE $set 0 MEMBERS 1 a; SPEXPIRE $tags 9LIFE000 GT MEMBERS 2 a b
SEXPIREAT $set LATER NX MEMBERS 1 a; SPEXPIREAT $tags LATER000 XX MEMBERS 1 a; SPERSIST $tags MEMBERS 1 a

ZADD $zset 0.1 d; ZADD $zset GT INCR 0.1 a; ZINCRBY $zset 0.1 a; ZREM $zset a; ZPOPMAX $zset; ZPOPMIN $zset 2; ZMPOP 1 $zset MIN COUNT 2
BZPOPMAX $zset 1; BZPOPMIN $zset 1; BZMPOP 1 1 $zset MAX; ZREMRANGEBYLEX $zset - +; ZREMRANGEBYRANK $zset 0 1; ZREMRANGEBYSCORE $zset 1 2
ZDIFFSTORE $new 2 $zset $zset2; ZINTERSTORE $new 2 $zset $set; ZUNIONSTORE $new 2 $zset $zset2 WEIGHTS 0.1 2; ZRANGESTORE $new $zset 0 1
ZMOVE $zset $new MIN COUNT 2; BZMOVE $zset $new MAX 1; ZMOVEMEMBER $zset $new MEMBERS 1 a

HSET $hash c 3; HMSET $hash c 3; HSETNX $hash c 3; HDEL $hash a; HINCRBY $hash a 2; HINCRBYFLOAT $hash a 0.1; HGETDEL $cart FIELDS 1 a
HEXPIRE $hash LIFE FIELDS 2 a b; HEXPIRE $hash 0 FIELDS 1 a; HPEXPIRE $cart 9LIFE000 GT FIELDS 2 a b; HEXPIREAT $hash LATER NX FIELDS 1 a
HPEXPIREAT $cart LATER000 XX FIELDS 1 a; HPERSIST $cart FIELDS 1 a; HGETEX $hash EX LIFE FIELDS 1 a; HGETEX $cart PERSIST FIELDS 1 a
HSETEX $hash EX LIFE FIELDS 1 c 3; HSETEX $cart FXX KEEPTTL FIELDS 1 a 3; HIMPORT SET $new $fieldset 1 2

PFADD $hll b; PFMERGE $new $hll $hll2; =PFCOUNT $hll; PFDEBUG TODENSE $hll
GEOADD $geo 14 38 c; GEORADIUS $geo 15 37 200 km STORE $new; GEORADIUSBYMEMBER $geo a 200 km STOREDIST $new
GEOSEARCHSTORE $new $geo FROMMEMBER a BYRADIUS 200 km

XADD $stream * f d; XADD $stream MAXLEN ~ 1 LIMIT 9 * f d; ?XADD $stream IDMPAUTO producer * f d; ?XADD $stream DELREF MAXLEN 1 * f d
XDEL $stream 1; XTRIM $stream MINID 2; XSETID $stream 9; XACK $stream g 1; XCLAIM $stream g bob 0 1; XAUTOCLAIM $stream g bob 0 0
XREADGROUP GROUP g bob STREAMS $stream >; XREADGROUP GROUP g bob NOACK BLOCK 9 STREAMS $stream >; ?XREADGROUP GROUP g bob CLAIM 0 STREAMS $stream >
XGROUP CREATE $new g $ MKSTREAM; XGROUP CREATECONSUMER $stream g bob; XGROUP DELCONSUMER $stream g ann; XGROUP DESTROY $stream g; XGROUP SETID $stream g 0
XACKDEL $stream g IDS 1 1; XDELEX $stream DELREF IDS 1 1; XNACK $stream g FAIL IDS 1 1; XCFGSET $stream IDMP-MAXSIZE 7; =XIDMPRECORD $stream producer one 1-0

ARSET $array 9 d e; ARMSET $array 0 d 99999 e; ARINSERT $array d; ARRING $array 2 d; ARSEEK $array 7; ARDEL $array 1; ARDELRANGE $array 0 1

FUNCTION LOAD CODE; FUNCTION RESTORE FUNCTIONS REPLACE; FUNCTION DELETE $library; =FUNCTION FLUSH; FCALL $library 1 $number
EVAL SCRIPT 1 $set; EVALSHA DIGEST 1 $set; =SCRIPT LOAD SCRIPT; =PUBLISH news text; =SPUBLISH news text

VADD $vectors VALUES 2 0.7 0.2 c; VADD $vectors VALUES 2 0.7 0.2 c CAS; VADD $vectors VALUES 2 0.7 0.2 CAS SETATTR {} CAS EF 50
VADD $new REDUCE 2 VALUES 3 1 2 3 a NOQUANT; VREM $vectors a; VSETATTR $vectors a '{"year":1999}'

FT.CREATE $new SCHEMA title TEXT; =FT.ALTER $index SCHEMA ADD body TEXT; =FT.OPTIMIZE $index; FT.DROP $index; FT.DEL $index $index:doc
FT.ADD $index $new 1 FIELDS title world; FT.SAFEADD $index $new 1 FIELDS title world; FT.ADDHASH $index $page 1; FT.SAFEADDHASH $index $page 1
FT.SETPAYLOAD $index $index:doc text; =FT.SYNADD $index big large; =FT.SYNUPDATE $index 0 hey; =FT.SYNFORCEUPDATE $index 0 hey
FT.SUGADD $words three 1; FT.SUGDEL $words one
"""
SCRIPT = "redis.call('SPOP', KEYS[1]) return redis.call('SADD', KEYS[1], redis.call('TIME')[2])"
UNKNOWN_OPTION = re.compile(r"syntax error|Invalid stream ID|wrong number of arguments")

Use = collections.namedtuple("Use", "sign words in_transaction")


def search_module():
    """The path of Debian's RediSearch; None if it cannot be had. The only other module that comes ready-made, vector sets, is part of Redis 8."""
    at = os.path.join(versions.CACHE, "redis-redisearch")
    caches.fill_once(at, lambda: debs.unpack(at, "1:1", ["redis-redisearch"], ["bookworm"]))
    path = os.path.join(at, "usr/lib/redis/modules/redisearch.so")
    return path if os.path.exists(path) else None


def listed_commands(wire):
    """{name, such as XGROUP CREATE: whether it writes}"""
    out, waiting = {}, wire.call("COMMAND")
    while waiting:
        command = waiting.pop()
        out[command[0].upper().replace("|", " ")] = "write" in command[2]
        waiting += command[9]
    return out


def uses_for(listed):
    """Those that the server has the commands for. Raises if one of its writes has none."""
    out, covered = [], set()
    for text in filter(None, map(str.strip, re.split(r"[;\n]", USES))):
        sign, words = re.fullmatch(r"([?=!]?)(.*)", text).groups()
        words = shlex.split(words)
        name = " ".join(words[:2]) if " ".join(words[:2]) in listed else words[0]
        if name in listed and name != "CLUSTER":  # which has FLUSHSLOT only in Valkey
            covered.add(name)
            out += [Use(sign, words, False), Use(sign, words, True)]
    if lacking := sorted(name for name, writes in listed.items() if writes and name not in covered):
        raise Failure(f"the server lists write commands that no test sends: {', '.join(lacking)}; add them to USES in {os.path.basename(__file__)}")
    return out


def dump(body):
    """As DUMP ends it: the format of Redis 7.0, and a CRC-64."""
    body, crc = body + b"\x0a\0", 0
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return body + crc.to_bytes(8, "little")


def errors_in(reply):
    if isinstance(reply, list):
        return [error for item in reply for error in errors_in(item)]
    return [str(reply)] if isinstance(reply, Exception) else []


class Sweep:
    """Sends each use once outside a transaction and once inside, on keys of its own, so that each later restore shows what it did.

    `port`: of a server of the same version, which takes the keys of MIGRATE."""
    def __init__(self, wire, rng, port):
        self.waiting = uses_for(listed_commands(wire))
        rng.shuffle(self.waiting)
        self.waiting.sort(key=lambda use: use.words[0].startswith("FLUSH"))  # the last one is sent first
        self.port, self.tries, self.problems = port, 0, []

    def commands_of(self, use):
        """Those that make its keys, and its own."""
        self.tries += 1  # a failover may have kept a part of the last try
        prefix, makes = f"use{self.tries}_", [("SCRIPT", "LOAD", SCRIPT), ("SET", "swept", self.tries)]

        def library(name):
            return f"#!lua name={name}\nredis.register_function('{name}', function(keys) return redis.call('INCR', keys[1]) end)"
        for kind, number in dict.fromkeys(re.findall(r"\$([a-z]+)(\d?)", " ".join(use.words))):
            key = prefix + kind + number
            known = {"K": key, "K:doc": f"{key}:doc", "OWN": key, "CODE": library(key)}
            makes += [[known.get(word, word) for word in text.split()] for text in KINDS[kind].split(";") if text]
        code = library(prefix).encode()
        known = {"CODE": code, "FUNCTIONS": dump(b"\xf5" + (0x4000 | len(code)).to_bytes(2, "big") + code), "VALUE": dump(b"\0\5other"), "PORT": self.port,
                 "SCRIPT": SCRIPT, "DIGEST": hashlib.sha1(SCRIPT.encode()).hexdigest()}
        later = str(int(time.time()) + 2 * LIFE)
        own = [use.words[0], *(known.get(word) or re.sub(r"\$(?=[a-z])", prefix, word).replace("LIFE", str(LIFE)).replace("LATER", later)
                               for word in use.words[1:])]
        return [("MULTI",), *makes, ("EXEC",)], [("MULTI",), own, ("EXEC",)] if use.in_transaction else [own]

    def step(self, write):
        """`write(*commands)` returns their replies and the digest after them. If it raises, the use is sent again."""
        use = self.waiting[-1]
        database = 0 if use.words[0].startswith("FT.") else DATABASE  # RediSearch knows no other
        (made, before), (replies, after) = (write(("SELECT", database), *commands, ("SELECT", 0)) for commands in self.commands_of(use))
        self.waiting.pop()
        errors = errors_in(made + replies)
        if use.sign == "?" and errors and all(map(UNKNOWN_OPTION.search, errors)):
            return
        if bool(errors) != (use.sign == "!") or (before == after and use.sign not in ("=", "!")):
            self.problems.append(f"{' '.join(use.words)}{' in a transaction' * use.in_transaction}: {errors or 'it changed nothing'}")
