#!/usr/bin/env python3
"""A server loads what a restore of Redis writes: after every write command, with the settings that the data need, and before the primary closes."""
import contextlib
import json
import os
import pathlib
import subprocess
import tempfile
import time
import unittest

from base import main
from harness import Failure
from redis_archive import to_text
from redis_archive_case import RecordingCase, needs_stream
from redis_commands import listed_commands, search_module, uses_for
from redis_harness import server_version
from redis_history import DAY, has_field_expiry
from redis_servers import encode

DEBIAN = "/usr/bin"
LOADED_FIRST = "A second server has loaded"
VECTOR_THREADS = ("CONFIG", "GET", "vset-force-single-threaded-execution")
# Its command is replicated, and then ends the server if the flag of the loader is set (redismodule.h).
FRAGILE = """
#include <stdlib.h>
typedef int (*Find)(const char *, void *);
static int (*flags)(void *), (*replicate)(void *), (*reply)(void *, long long);
static int run(void *context, void **words, int count) {
  if (flags(context) & 1 << 13) abort();
  return (void)words, (void)count, replicate(context), reply(context, 1);
}
int RedisModule_OnLoad(void *context, void **words, int count) {
  int (*name)(void *, const char *, int, int), (*create)(void *, const char *, void *, const char *, int, int, int);
  const Find find = *(Find *)context;
  if (find("RedisModule_SetModuleAttribs", &name) || find("RedisModule_CreateCommand", &create) || find("RedisModule_GetContextFlags", &flags) ||
      find("RedisModule_ReplicateVerbatim", &replicate) || find("RedisModule_ReplyWithLongLong", &reply)) return 1;
  name(context, "fragile", 1, 1);
  return (void)words, (void)count, create(context, "fragile.write", run, "write", 0, 0, 0);
}
"""


def send_all(server, commands):
    with contextlib.closing(server.wire()) as wire:
        for first in range(0, len(commands), 500):
            wire.sock.sendall(b"".join(encode(*command) for command in commands[first:first + 500]))
            if errors := [reply for reply in (wire.read() for _ in commands[first:first + 500]) if isinstance(reply, Exception)]:
                raise Failure(str(errors[0]))


def diverge(primary):
    """A command of the stream fails where it is replayed, and the number of keys stays right."""
    primary.call("EVAL", "redis.call('SET', 'odd', 1) redis.set_repl(redis.REPL_NONE) redis.call('DEL', 'odd') redis.set_repl(redis.REPL_ALL) "
                 "redis.call('LPUSH', 'odd', 1)", 0)


@needs_stream
class Commands(RecordingCase):
    def all_are_restored(self, c, *loadmodule):
        with contextlib.closing(c.empty_server()) as migrated:
            writer, first = self.writer(c, pause=0.001), time.time()
            writer.begin_sweep(migrated.port)
            writer.end_sweep()
            writer.stop()
        last, had = c.moment(), c.common_digest()
        self.assertIn("proven", c.drill("--time", to_text(last)).stdout)
        if not loadmodule:  # the server of a copy gets them from its user
            for part in (1, 2, 3, 4):
                c.compare(writer.history, first + (last - first) * part / 4)
        c.primary().call("FLUSHALL")
        said = c.restore_in_place(last).stdout
        self.assertIn(LOADED_FIRST, said)
        self.assertNotIn("WARNING", said)
        self.assertEqual(c.common_digest(), had)

    def test_of_the_server(self):
        self.all_are_restored(self.recording(2))

    @unittest.skipUnless(server_version() == server_version(DEBIAN), "Debian builds RediSearch for its own server")
    def test_of_redisearch(self):
        module = search_module() or self.skipTest("Debian's redis-redisearch cannot be fetched")
        self.all_are_restored(self.recording(2, parameters={"loadmodule": f"{module} NOGC"}), module)

    def stopped_with_vectors(self, with_threads=True, **parameters):
        """The cluster, its member, and what that said about the threads."""
        c = self.recording(1, parameters={"appendonly": "yes", **parameters})
        primary = c.primary()
        primary.call(*VECTOR_THREADS) or self.skipTest("this server has no vector sets")
        if with_threads:
            primary.parameters[VECTOR_THREADS[-1]] = "no"
            c.reload({})
            c.wait("the configured value is in force", lambda: primary.call(*VECTOR_THREADS)[1] == "no", c.bound)
        threads = primary.call(*VECTOR_THREADS)
        for number in range(20):
            primary.call("VADD", "vectors", "VALUES", 2, 0.1, number, f"element{number}", "CAS")
        primary.stop()
        return c, primary, threads

    def has_vectors(self, c, threads):
        self.assertEqual(c.ready().call("VCARD", "vectors"), 20)
        self.assertEqual(c.primary().call(*VECTOR_THREADS), threads)

    def test_a_vector_that_a_thread_added_outlasts_a_restart(self):
        c, _, threads = self.stopped_with_vectors()
        self.has_vectors(c.start(), threads)

    def with_attribute(self, primary, key):
        """Redis until 8.8 does not count this attribute if a thread adds it, and then saves none of the set."""
        primary.call("VADD", key, "VALUES", 2, 0.1, 0.9, "first")
        primary.call("VADD", key, "VALUES", 2, 0.7, 0.2, "second", "CAS", "SETATTR", '{"year":1999}')

    def test_attributes_are_in_snapshots_and_in_copies(self):
        c = self.recording(2, parameters={"appendonly": "yes"})
        primary = c.primary()
        primary.call(*VECTOR_THREADS) or self.skipTest("this server has no vector sets")
        self.with_attribute(primary, "vectors")
        had = primary.digest()
        primary.archive("backup")
        self.assertEqual(c.digest_at(c.moment()), had)
        (replica,) = c.others(primary)
        replica.stop()
        replica.wipe()
        replica.start()
        c.ready()
        self.assertEqual(replica.call("VGETATTR", "vectors", "second"), '{"year":1999}')
        self.assertNotIn("CONFIG SET", primary.ctl("status").stdout)

    def test_attributes_are_kept_after_a_replay_too(self):
        c, primary, _ = self.stopped_with_vectors(with_threads=False)
        self.with_attribute(c.start().ready(), "later")
        primary.archive("backup")
        self.assertEqual(c.digest_at(c.moment()), primary.digest())

    def test_also_if_the_first_start_fails_and_the_last_server_is_unknown(self):
        c, primary, threads = self.stopped_with_vectors()
        os.unlink(f"{primary.data_dir}.running.json")
        c.write_users(*pathlib.Path(c.users_file).read_text().splitlines(), "user odd on >secret +nosuchcommand")
        self.has_vectors(c.start(), threads)

    def test_the_next_agent_turns_the_threads_on_again(self):
        c, primary, threads = self.stopped_with_vectors(**{"key-load-delay": "200000"})
        c.start()
        server = c.wait("the server starts", primary.server_pid, c.bound, 0.02)
        primary.agent.kill()
        self.assertIn(f"{VECTOR_THREADS[-1]} ", pathlib.Path(f"{primary.data_dir}.conf").read_text(), "the replay has ended already")
        primary.start_agent()
        self.has_vectors(c, threads)
        self.assertEqual(primary.server_pid(), server)

    def test_a_server_without_vector_sets_starts_after_one_with_them(self):
        c = self.recording(1, parameters={"appendonly": "yes"})
        primary = c.primary()
        primary.call("SET", "kept", 1)
        primary.stop()
        pathlib.Path(f"{primary.data_dir}.running.json").write_text(json.dumps({"run_id": "former", "parameters": {VECTOR_THREADS[-1]: "no"}}))
        self.assertEqual(c.start().ready().call("EXISTS", "kept"), 1)

    def test_a_new_one_must_be_added(self):
        with contextlib.closing(self.cluster(1).empty_server()) as server, contextlib.closing(server.wire()) as wire:
            with self.assertRaisesRegex(Failure, "no test sends: NOVELTY;"):
                uses_for({**listed_commands(wire), "NOVELTY": True, "READER": False})


@needs_stream
class BeforeThePrimaryCloses(RecordingCase):
    def test_data_that_crash_the_server_are_refused(self):
        c = self.cluster(1)
        module, options = os.path.join(c.bin, "fragile.so"), pathlib.Path(c.bin, "options")
        subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-o", module, "-"], input=FRAGILE, text=True, check=True, timeout=60)
        options.write_text(f"set loadmodule={module}\n")
        c.shim_more = ["--options", str(options)]
        primary = c.start().ready()
        c.claimed(0)
        primary.call("FRAGILE.WRITE")
        when, present, server = c.moment(), self.fill(c), primary.server_pid()
        with contextlib.closing(primary.wire()) as client:
            self.refused(c.restore_in_place(when, check=False), "nothing was changed.*crashed by signal: 6")
            self.assertEqual(client.call("SET", "still", "open"), "OK")
            client.call("DEL", "still")
        self.assertEqual((primary.digest(), primary.server_pid()), (present, server))
        self.assertFalse(os.path.exists(f"{primary.data_dir}/restored"))
        self.refused(c.drill("--time", to_text(when), "--parameter", f"loadmodule={module}", check=False), "crashed by signal: 6")

    def test_a_drill_with_a_module_finds_failed_commands(self):
        c = self.recording(1)
        module = os.path.join(c.bin, "sturdy.so")
        subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-o", module, "-"], input=FRAGILE.replace("abort()", "(void)0"), text=True, check=True, timeout=60)
        diverge(c.primary())
        self.refused(c.drill("--time", to_text(c.moment()), "--parameter", f"loadmodule={module}", check=False), "1 commands of the stream failed")

    def test_data_that_lack_a_key_are_refused(self):
        c = self.recording(1)
        primary = c.primary()
        primary.call("EVAL", "redis.call('SET', 'replicated', 1) redis.set_repl(redis.REPL_NONE) redis.call('SET', 'local', 1)", 0)
        when, present, server = c.moment(), self.fill(c), primary.server_pid()
        self.refused(c.restore_in_place(when, check=False), r"have \d keys, and the primary had")
        self.assertEqual((primary.digest(), primary.server_pid()), (present, server))

    def test_a_new_cluster_opens_with_them_and_says_what_it_lacks(self):
        c = self.recording(1)
        c.primary().call("EVAL", "redis.call('SET', 'replicated', 1) redis.set_repl(redis.REPL_NONE) redis.call('SET', 'local', 1)", 0)
        diverge(c.primary())
        damaged = c.primary().archive("backup").stdout.split()[0]
        c.moment()
        c.kill_everything()
        c.objects(f"base/{damaged}/done.json")[0].write_text("{")
        fresh = self.cluster(1, name="next", overrides=c.as_source()).start()
        self.assertEqual(fresh.ready().call("EXISTS", "replicated"), 1)
        fresh.restart_agent()
        for text in ("keys, and the primary had", "1 commands of the stream failed", "Damaged, and left out"):
            self.status_says(fresh, text)

    def limited(self, volume=None):
        """Two copies of 26 MB fit into its container."""
        folder = volume and self.volumes.enter_context(tempfile.TemporaryDirectory(dir=volume))
        c = self.cluster(1, parameters={"rdbcompression": "no"})
        c.memory_limit = "128MB"
        if folder:
            c.own(folder)
            c.members[0].data_dir = f"{folder}/data"
        c.start().ready()
        c.claimed(0)
        return c

    def restore_of_a_large_hash(self, c, *more):
        """What it prints."""
        primary = c.primary()
        for part in range(26):
            send_all(primary, [("HSET", "large", f"{part}:{number}", "x" * 10_000) for number in range(100)])
        send_all(primary, more)
        when = c.moment()
        primary.call("SET", "later", 1)
        said = c.restore_in_place(when).stdout
        self.assertEqual((c.ready().call("HLEN", "large"), primary.call("EXISTS", "later")), (2600, 0))
        return said

    def test_files_on_a_disk_take_no_memory(self):
        self.assertNotIn("beforehand", self.restore_of_a_large_hash(self.limited()))

    def test_files_on_tmpfs_do(self):
        self.assertRegex(self.restore_of_a_large_hash(self.limited("/dev/shm")), "beforehand: .* of memory.*own server loads")

    def test_so_does_a_script_that_reads_a_large_hash(self):
        c = self.limited()
        with contextlib.closing(c.primary().wire()) as wire:
            has_field_expiry(wire) or self.skipTest("fields have no lifetimes here")
        if c.engine == "valkey":
            self.skipTest("Valkey needs no script")
        self.assertIn("a second server was killed", self.restore_of_a_large_hash(c, ("HEXPIRE", "large", DAY, "FIELDS", 1, "0:0")))

    def test_the_primary_replays_nothing(self):
        c = self.recording(1, parameters={"appendonly": "yes"})
        primary = c.primary()
        with contextlib.closing(primary.wire()) as wire:
            expiring = has_field_expiry(wire)
        for number in range(20):
            primary.call("HSET", f"cart{number}", "item", "x" * 40, "other", "y" * 40)
            if expiring:
                primary.call("HEXPIRE", f"cart{number}", DAY, "FIELDS", 2, "item", "other")
        had, when = primary.digest(), c.moment()
        primary.call("FLUSHALL")
        c.restore_in_place(when)
        self.assertEqual(c.common_digest(), had)
        loaded = pathlib.Path(primary.data_dir, "appendonlydir", "appendonly.aof.1.base.aof").read_bytes()
        self.assertEqual((loaded[-9], b"HSET" in loaded), (0xFF, False), "a snapshot, with nothing after it")


@needs_stream
class Settings(RecordingCase):
    def test_of_the_primary_load_a_copy(self):
        c = self.recording(1, parameters={"databases": "64", "hash-max-listpack-entries": "2000"})
        primary = c.primary()
        primary.call("HSET", "wide", *range(2000))
        send_all(primary, [("SET", "moved", 1), ("MOVE", "moved", 20), ("COPY", "wide", "copied", "DB", 30), ("SELECT", 1), ("SET", "swapped", 1),
                           ("SWAPDB", 1, 40)])
        when = c.moment()
        with c.restored(when) as copy:
            self.assertEqual([copy.call("KEYS", "*", db=db) for db in (1, 20, 30, 40, 63)], [[], ["moved"], ["copied"], ["swapped"], []])
            self.assertEqual(copy.call("OBJECT", "ENCODING", "wide"), "listpack")
        c.drill("--time", to_text(when), "--check", "40=EXISTS swapped")
        self.refused(c.drill("--time", to_text(when), "--parameter", "databases=16", check=False), "primary had|commands of the stream failed")
        fewer = self.cluster(1, name="next", overrides=c.as_source()).start()
        self.status_says(fewer, "raise redis.parameters.databases")

    def full_cache(self):
        c = self.cluster(2, parameters={"maxmemory-policy": "allkeys-lru", "rdbcompression": "no"})
        c.memory_limit = "64MB"
        c.start().ready()
        c.claimed(0)
        self.overfill(c, "page", recorded=True)
        return c

    def overfill(self, c, name, recorded=False):
        """The server drops a replica that is 16 MB behind. `recorded`: the recorder is awaited like one, so that the archive gets no gap."""
        for part in range(40):
            send_all(c.primary(), [("SET", f"{name}:{part}:{number}", "x" * 10_000) for number in range(100)])
            c.caught_up(c.primary())
            if recorded and part % 10 == 9:
                c.moment()
        self.assertGreater(int(c.primary().info("stats")["evicted_keys"]), 0)

    def goes_on_evicting(self, c, had):
        self.assertGreater(c.ready().call("DBSIZE"), 0.85 * had)
        self.overfill(c, "later")
        c.wait("all have the default maxmemory", lambda: {m.info("memory").get("maxmemory") for m in c.members} == {str(32 << 20)}, c.bound)

    def test_a_full_cache_goes_on_evicting(self):
        """Two copies of it do not fit into the container, so the primary itself loads it."""
        c = self.full_cache()
        had, when = c.primary().call("DBSIZE"), c.moment()
        self.assertRegex(c.restore_in_place(when, "--expiry", "shift").stdout, "cannot be loaded beforehand: .* of memory")
        self.goes_on_evicting(c, had)
        self.assertEqual(c.primary().call("CONFIG", "GET", "rdbcompression"), ["rdbcompression", "no"])

    def test_so_does_a_new_cluster(self):
        c = self.full_cache()
        had, fresh = c.primary().call("DBSIZE"), self.cluster(2, name="next", parameters=c.parameters, overrides=c.as_source())
        c.moment()
        c.kill_everything()
        fresh.memory_limit = c.memory_limit
        self.goes_on_evicting(fresh.start(), had)

    def test_commands_that_fail_in_the_primary_are_reported(self):
        c = self.full_cache()
        diverge(c.primary())
        self.assertRegex(c.restore_in_place(c.moment()).stdout, "(?s)cannot be loaded beforehand.*A failover undoes.*WARNING: .* 1 commands of the stream failed")
        self.status_says(c, "1 commands of the stream failed")


@needs_stream
@unittest.skipUnless(server_version() > server_version(DEBIAN), "no server is older than this one")
class RollingUpdate(RecordingCase):
    def test_the_old_primary_is_restored_in_place(self):
        c = self.cluster(2)
        newer, c.engine, c.redis_bin = (c.engine, c.redis_bin), "redis", DEBIAN
        primary = c.start().ready()
        c.claimed(0)
        [replica] = c.others(primary)
        replica.stop()
        replica.engine, replica.redis_bin = newer
        replica.start()
        self.assertIs(c.ready(), primary)
        made = primary.backup_ids()
        c.reload({"backup/interval": "1m"})
        [scheduled] = c.wait("the next snapshot", lambda: primary.backup_ids() - made, 60 + c.bound, 1)
        c.reload({"backup/interval": "24h"})
        [done] = c.objects(f"base/{scheduled}/done.json")
        self.assertFalse(json.loads(done.read_text())["from_replica"])
        by_hand = replica.archive("backup").stdout.split()[0]
        had, when = self.fill(c), c.moment()
        primary.call("FLUSHALL")
        self.assertNotIn(by_hand, c.restore_in_place(when).stdout)
        self.assertEqual(c.ready().digest(), had)  # that of the newer server says more


if __name__ == "__main__":
    main()
