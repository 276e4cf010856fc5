#!/usr/bin/env python3
"""What comes back from a backup of Redis: all types, lifetimes, functions, the largest value; and which servers are refused."""
import contextlib
import os
import pathlib
import random
import statistics
import subprocess
import time
import unittest

import procs
from base import main
from redis_archive import ROOMY, to_text
from redis_archive_case import RecordingCase, needs_stream
from redis_harness import server_version
from redis_history import DAY, has_field_expiry
from test_redis_modules import SOURCE

DEBIAN = "/usr/bin"


@needs_stream
class Contents(RecordingCase):
    def test_twenty_random_times(self):
        c, rng = self.recording(), random.Random(1)
        writer, first = self.writer(c, pause=0.005), time.time()
        for m in c.members:
            writer.writes(200)
            m.archive("backup")
        writer.writes(200)
        last = time.time()
        c.claimed(last)
        writer.stop()
        short = [c.compare(writer.history, round(rng.uniform(first, last), 3)) for _ in range(20)]
        self.assertLess(statistics.median(short), 0.25, short)

    def test_the_selected_database_outlasts_a_snapshot(self):
        """A replica's stream goes on without a SELECT."""
        c = self.recording(2)
        primary = c.primary()
        primary.call("SET", "before", 1, db=7)
        c.caught_up(primary)
        primary.archive("backup")
        primary.call("SET", "after", 1, db=7)
        self.assertEqual(c.digest_at(c.moment()), primary.digest())

    def test_functions_and_consumer_groups(self):
        c = self.recording(2)
        primary = c.primary()
        for name in ("snapshot", "stream"):
            primary.call("FUNCTION", "LOAD", f"#!lua name={name}\nredis.register_function('{name}', function() return '{name}' end)")
            for number in (1, 2, 3):
                primary.call("XADD", name, number, "job", number)
            primary.call("XGROUP", "CREATE", name, "workers", 0)
            primary.call("XREADGROUP", "GROUP", "workers", "ann", "COUNT", 2, "STREAMS", name, ">")
            primary.call("XACK", name, "workers", "1-0")
            if name == "snapshot":
                c.caught_up(primary)
                primary.archive("backup")
        when = c.moment()
        primary.call("FUNCTION", "FLUSH")
        primary.call("FLUSHALL")
        c.restore_in_place(when)
        with c.restored(when) as copy:
            for server in (copy, c.ready()):
                for name in ("snapshot", "stream"):
                    self.assertEqual(server.call("FCALL", name, 0), name)
                    self.assertEqual(server.call("XPENDING", name, "workers"), [1, "2-0", "2-0", [["ann", "1"]]])
                    self.assertEqual(server.call("XREADGROUP", "GROUP", "workers", "bob", "STREAMS", name, ">"), [[name, [["3-0", ["job", "3"]]]]])

    def test_the_largest_value(self):
        """`./dev bench --backup --engine redis` judges the whole memory, of the optimised agent."""
        c = self.recording(2, profile="default", parameters=ROOMY)
        primary, since = c.primary(), c.moment()
        before = procs.peak_kib(primary.agent.pid)
        sums = primary.set_largest("large")
        when = c.moment()
        self.assertLessEqual(c.claimed(when)[0], since, "a gap")
        self.assertLess(procs.peak_kib(primary.agent.pid) - before, 16 << 10)
        with c.restored(when) as server:
            script = "return redis.sha1hex(redis.call('GETRANGE', 'large', ARGV[1], ARGV[2]))"
            self.assertEqual([server.call("EVAL", script, 0, i << 20, ((i + 1) << 20) - 1) for i in range(len(sums))], sums)


@needs_stream
class Lifetimes(RecordingCase):
    LIFE = 12

    def setUp(self):
        """Keys of the snapshot (database 0) and of the stream (5) that were alive at `when`, and whose time is over."""
        c = self.c = self.recording(1)
        primary = c.primary()
        with contextlib.closing(primary.wire()) as wire:
            self.fields = has_field_expiry(wire)
        for db in (0, 5):
            for key, life in (("counter", self.LIFE), ("kept", self.LIFE), ("long", DAY)):
                primary.call("SET", key, 10, "EX", life, db=db)
            primary.call("HSET", "hash", "short", 1, "kept", 1, "plain", 1, db=db)
            if self.fields:
                primary.call("HEXPIRE", "hash", self.LIFE, "FIELDS", 2, "short", "kept", db=db)
                primary.call("HSET", "brief", "only", 1, db=db)  # the key counts, though nothing is left of it
                primary.call("HEXPIRE", "brief", self.LIFE, "FIELDS", 1, "only", db=db)
            if not db:
                primary.archive("backup")
        for db in (0, 5):
            self.assertEqual([primary.call("INCR", "counter", db=db), primary.call("PERSIST", "kept", db=db)], [11, 1])
            if self.fields:
                primary.call("HPERSIST", "hash", "FIELDS", 1, "kept", db=db)
        self.deadlines = {db: self.deadlines_of(primary, db) for db in (0, 5)}
        self.when = c.moment()
        c.wait("their time is over", lambda: not primary.call("EXISTS", "counter", db=5) and not (self.fields and primary.call("HGET", "hash", "short", db=5)), 60)

    def deadlines_of(self, server, db):
        fields = server.call("HPEXPIRETIME", "hash", "FIELDS", 1, "short", db=db) if self.fields else []
        return [server.call("PEXPIRETIME", key, db=db) for key in ("long", "counter")] + fields

    def has_the_permanent(self, server, db):
        self.assertEqual([server.call("GET", "kept", db=db), server.call("TTL", "kept", db=db)], ["10", -1])
        if self.fields:
            self.assertEqual(server.call("HTTL", "hash", "FIELDS", 2, "kept", "plain", db=db), [-1, -1])

    def is_shifted(self, server, began):
        for db, deadlines in self.deadlines.items():
            self.has_the_permanent(server, db)
            self.assertEqual(server.call("GET", "counter", db=db), "11")
            for now, then in zip(self.deadlines_of(server, db), deadlines):
                self.assertGreater((now - then) / 1000, began - self.when - 0.1)
                self.assertLess((now - then) / 1000, time.time() - self.when + 0.1)

    def test_kept(self):
        self.assertRegex(self.c.try_restore(self.when, "--dry-run").stdout, r"(?s)expire.*--expiry shift")
        self.refused(self.c.try_restore(self.when, "--expiry", "never"), "shift")
        self.c.restore_in_place(self.when)
        with self.c.restored(self.when, "--expiry", "keep") as copy:
            for server in (copy, self.c.ready()):
                for db, deadlines in self.deadlines.items():
                    self.has_the_permanent(server, db)
                    self.assertEqual(server.call("PEXPIRETIME", "long", db=db), deadlines[0])
                    self.assertIsNone(server.call("GET", "counter", db=db))
                    self.assertEqual(server.call("HGET", "hash", "short", db=db), None if self.fields else "1")

    def test_shifted(self):
        c, began = self.c, time.time()
        with c.restored(self.when, "--expiry", "shift") as server:
            self.is_shifted(server, began)
        self.is_shifted(self.cluster(1, name="next", overrides=c.as_source(time=to_text(self.when), expiry="shift")).start().ready(), began)
        c.restore_in_place(self.when, "--expiry", "shift")
        self.is_shifted(c.ready(), began)


@needs_stream
class Servers(RecordingCase):
    def does_not_begin(self, fresh, why):
        fresh.start()
        self.status_says(fresh, why)
        self.assertIsNone(fresh.primary())

    @unittest.skipUnless(server_version() > server_version(DEBIAN), "no server is older than this one")
    def test_an_older_one_is_refused(self):
        c = self.recording(1)
        version = ".".join(map(str, server_version()))
        self.refused(c.drill(programs=DEBIAN, check=False), version)
        fresh = self.cluster(1, name="next", overrides=c.as_source())
        fresh.engine, fresh.redis_bin = "redis", DEBIAN
        self.does_not_begin(fresh, version)

    def test_a_missing_module_is_refused(self):
        c = self.cluster(1, parameters={"appendonly": "yes"})
        module, options = os.path.join(c.bin, "tiny.so"), pathlib.Path(c.bin, "options")
        subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-o", module, "-"], input=SOURCE, text=True, check=True, timeout=60)
        options.write_text(f"set loadmodule={module}\n")
        c.shim_more = ["--options", str(options)]
        primary = c.start().ready()
        self.assertIn("name=tiny", primary.call("INFO", "modules"))
        before, when = self.fill(c), c.moment()
        self.does_not_begin(self.cluster(1, name="next", overrides=c.as_source()), "tiny")
        primary.call("FLUSHALL")
        c.restore_in_place(when)
        self.assertEqual(c.common_digest(), before)
        primary.stop()
        c.shim_more = []
        c.start().ready()
        present, server = self.fill(c), primary.server_pid()
        self.refused(c.restore_in_place(when, check=False), "tiny")
        self.assertEqual((primary.digest(), primary.server_pid()), (present, server))


if __name__ == "__main__":
    main()
