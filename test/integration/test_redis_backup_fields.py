#!/usr/bin/env python3
"""Hash fields that are past due when they are restored, which Redis' loader mishandles, and set members. lib/backup/redis/lifetimes.h."""
import contextlib
import time

from base import main
from redis_archive_case import RecordingCase, needs_stream
from redis_history import has_field_expiry

LIFE = 15
MIGRATE = "redis.call('RESTORE', KEYS[2], 0, redis.call('DUMP', KEYS[1]))"
CHANGES = ("HPERSIST K FIELDS 1 a", "HGETEX K PERSIST FIELDS 1 a", "HINCRBY K a 5", "HINCRBYFLOAT K a 1.5", "HEXPIRE K 999 GT FIELDS 1 a",
           "HEXPIRE K 14 LT FIELDS 1 a", "HSETEX K FXX EX 999 FIELDS 1 a 7", "HSETEX K FXX KEEPTTL FIELDS 1 a 7", "HSETEX K EX 14 FIELDS 1 PXAT 7",
           "HPEXPIREAT K 9999999999999 FIELDS 1 a", "HPEXPIREAT K 30000000000000 FIELDS 1 a")
# Every form that a name has in a listpack or an RDB file.
NAMES = ["a", "", *(str(sign * (1 << bits) - 1) for bits in (6, 11, 14, 22, 30, 33, 63) for sign in (1, -1) if (sign, bits) != (-1, 63)),
         str(-1 << 63), *("x" * n for n in (30, 64, 125, 126, 4096, 16378, 16379))]


def fields_of(server):
    with contextlib.closing(server.wire()) as wire:
        wire.call("SELECT", 3)
        return {(key, field): (wire.call("HGET", key, field), wire.call("HPEXPIRETIME", key, "FIELDS", 1, field)[0])
                for key in wire.call("KEYS", "*") for field in wire.call("HKEYS", key)}


@needs_stream
class Fields(RecordingCase):
    def make(self, primary, where):
        for limit in (1, 20000):  # a table, then a listpack
            primary.call("CONFIG", "SET", "hash-max-listpack-value", limit)
            for number in range(len(CHANGES)):
                key, names = f"{where}:{limit}:{number}", NAMES[:1 if number else None]
                primary.call("HSET", key, "plain", 1, *(word for name in names for word in (name, 1)), db=3)
                primary.call("HEXPIRE", key, LIFE, "FIELDS", len(names), *names, db=3)

    def test_are_restored_as_they_were(self):
        c = self.recording(1)
        primary = c.primary()
        with contextlib.closing(primary.wire()) as wire:
            if not has_field_expiry(wire):
                self.skipTest("this server's hash fields have no lifetimes")
        c.reload({"redis/parameters/hash-max-listpack-value": "20000"})
        self.make(primary, "snapshot")
        primary.archive("backup")
        self.make(primary, "stream")
        for key in primary.call("KEYS", "stream:*", db=3):
            primary.call("EVAL", MIGRATE, 2, key, key.replace("stream", "migrated"), db=3)
            primary.call("EVAL", MIGRATE + " redis.call('HSET', KEYS[2], 'more', 1)", 2, key, key.replace("stream", "in-a-transaction"), db=3)
        for key in primary.call("KEYS", "*", db=3):
            change = CHANGES[int(key.split(":")[2])].replace(" K ", f" {key} ").split()
            if primary.call("COMMAND", "INFO", change[0]) != [None]:  # Redis 7.4 lacks some
                primary.call(*change, db=3)
        due, then, when = time.time() + LIFE, fields_of(primary), c.moment()
        c.wait("their time is over", lambda: time.time() > due, 2 * LIFE)
        with c.restored(when) as copy:
            self.assertEqual(fields_of(copy), fields_of(primary))
        c.restore_in_place(when, "--expiry", "shift")
        now, one = fields_of(c.ready()), ("stream:1:4", "a")
        shift = now[one][1] - then[one][1]
        self.assertGreater(shift, (due - when) * 1000 - 1)
        self.assertEqual(now, {name: (value, at + shift if at > 0 else at) for name, (value, at) in then.items()})

    def test_set_members_are_shifted_too(self):
        c = self.recording(1)
        primary = c.primary()
        if primary.call("COMMAND", "INFO", "SPEXPIRETIME") == [None]:
            self.skipTest("this server's set members have no lifetimes")
        sets = {f"{where}:{size}": range(size) for where in ("snapshot", "stream") for size in (3, 1500)}  # a listpack, then a table

        def times():
            return {(key, member): at for key, members in sets.items()
                    for member, at in zip(members, c.ready().call("SPEXPIRETIME", key, "MEMBERS", len(members), *members), strict=True)}
        for key, members in sets.items():
            if key == "stream:3":
                primary.archive("backup")
            primary.call("SADD", key, *members)
            primary.call("SEXPIRE", key, LIFE, "MEMBERS", len(members) - 1, *members[1:])
        due, then, when = time.time() + LIFE, times(), c.moment()
        c.wait("their time is over", lambda: time.time() > due, 2 * LIFE)
        c.restore_in_place(when, "--expiry", "shift")
        now, one = times(), ("stream:3", 1)
        shift = now[one] - then[one]
        self.assertGreater(shift, (due - when) * 1000 - 1)
        self.assertEqual(now, {name: at + shift if at > 0 else at for name, at in then.items()})


if __name__ == "__main__":
    main()
