#!/usr/bin/env python3
"""A Redis cluster follows servers that are not Mainstay's, while they and its own members fail."""
import contextlib
import os
import time
import unittest

import pki
from base import main
from redis_harness import server_version
from redis_load import APP, PASSWORD, Resp
from source_redis import VALKEY, PlainRedis, RedisSite, RedisSourceCase, Sentinel, copies
from source_sites import Link
from versions import bin_dir


class Beginning(RedisSourceCase):
    def test_a_silent_source_gives_no_empty_cluster(self):
        site, old = self.beside_plain()
        old.admin("SAVE")
        old.kill()
        self.assertIn("problem: The source cannot be asked", self.findings(site))
        site.start().wait_decision(site.members, "open.failed", 2)
        site.wait_said("the source does not answer")
        self.assertEqual([m.info() for m in site.members], [{}, {}])
        old.start()
        site.wait_following()
        site.wait_key("before", "the move")

    def test_an_unfit_source_is_named_and_not_copied(self):
        site, old = self.beside_plain("databases 20", "replica-read-only no", "maxmemory-policy allkeys-lru", "min-replicas-max-lag 5")
        old.admin("SETRANGE", "large", 40 << 20, "x")
        old.admin("CONFIG", "SET", "min-replicas-to-write", 1)
        old.admin("ACL", "SETUSER", "mainstay-site", "-replicaof", "-psync")
        limited = {**site.environment(), "MAINSTAY_REDIS_MEMORY_LIMIT": "32MB"}
        site.environment = lambda: limited
        before = old.admin("CONFIG", "GET", "*"), old.admin("ACL", "LIST")
        found = self.findings(site)
        for words in ("problem: The source has 20 databases", "problem: The source does not allow these commands: +psync, +replicaof\n", "problem: The source uses",
                      "problem: The source has too few replicas", "writes even as a replica", "allkeys-lru at the source", "not checked: The version here"):
            self.assertIn(words, found)
        self.assertEqual((sorted(old.admin("CONFIG", "GET", "*")), old.admin("ACL", "LIST")), (sorted(before[0]), before[1]))
        old.admin("CONFIG", "SET", "min-replicas-to-write", 0)
        site.members[0].start_shim()
        site.wait("the shim tells the version", lambda: "The version here" not in self.findings(site), 30)
        site.members[0].start_agent()
        site.members[1].start()
        site.wait_said("The source has 20 databases")
        self.assertEqual(copies(old), 0)

    def test_a_password_that_the_cluster_cannot_take(self):
        site, _ = self.beside_plain()
        secret = os.path.join(site.scratch.path, "spaced")
        with open(secret, "w", encoding="ascii") as f:
            f.write("two\twords")
        with open(site.users_file, "a", encoding="ascii") as f:
            f.write(f"\nuser spaced on passwords={secret}\n")
        self.assertRegex(" ".join(self.findings(site).split()), "problem: .*of user spaced: line 1 has a control character in it")

    def test_logins_and_kinds_of_servers(self):
        site = self.closing(RedisSite())
        old = PlainRedis(site).start()
        site.set_source(old.address).source_verb("prepare")
        self.assertIn("Run what `mainstay source prepare` prints", self.findings(site))
        site.overrides["source"].update(user="default", password_file=os.path.join(site.secrets, "old"))
        with open(os.open(site.overrides["source"]["password_file"], os.O_CREAT | os.O_WRONLY, 0o600), "w", encoding="ascii") as f:
            f.write(old.ADMIN)
        site.own(site.overrides["source"]["password_file"])
        self.assertIn("0 problems", self.findings(site))
        self.assertIn("nothing to create", site.source_verb("prepare").stderr)
        node = PlainRedis(site, "node", "cluster-enabled yes", f"cluster-port {site.ports.take()}") if server_version() >= [7] else None
        for server, words in ((Sentinel(old, "sentinel"), "it is a Sentinel"), *([(node.start(), "Redis Cluster")] if node else [])):
            site.overrides["source"]["address"] = server.address
            self.assertRegex(self.findings(site), f"problem: .*{words}")

    def test_the_certificate_is_verified(self):
        site, old = self.beside_plain(tls=True)
        source = site.overrides["source"]
        source["address"] = f"127.0.0.1:{old.tls_port}"
        self.assertRegex(self.findings(site), "problem: .*is not trusted for 127.0.0.1")
        source["tls"] = "verify-ca"
        self.assertIn("0 problems", self.findings(site))
        stranger = pki.Secret(os.path.join(site.scratch.path, "stranger"), site.own)
        stranger.write(pki.Authority(os.path.join(site.scratch.path, "pki2"), "strangers").issue(site.scratch.path, "other", "localhost"))
        source["ca"] = stranger.path("ca.crt")
        self.assertRegex(self.findings(site), "problem: .*is not trusted")
        site.start().wait_said("is not trusted")
        self.assertEqual(copies(old), 0)

    @unittest.skipUnless(VALKEY or server_version() < [8], "needs Valkey or a Redis before 8")
    def test_a_newer_source_is_refused(self):
        site = self.closing(RedisSite())
        old = PlainRedis(site, bin_dir=bin_dir("redis-server", "8.8")).start()
        site.set_source(old.address)
        old.prepare()
        site.start().wait_said("here cannot read the data of Redis 8.8")
        site.wait_said("modules of the source are not loaded here: vectorset")
        self.assertEqual(copies(old), 0)


class Following(RedisSourceCase):
    def test_its_own_failovers_need_no_copy_and_no_source(self):
        site, old = self.beside_plain(n=3)
        link = Link(site.ports, old.pg_port)
        self.addCleanup(link.cut)
        load = self.writes_to(old, *site.members)
        leader = site.set_source(f"localhost:{link.port}").start().wait_following()
        site.wait("a switchover", lambda: site.ask("switchover", check=False).returncode == 0, 60)
        leader = site.wait_following(other_than=leader)
        leader.agent.kill()
        leader.start_agent()
        leader = site.wait_following()
        link.cut()
        leader.kill_all()
        site.wait_following(streaming=False, other_than=leader)
        leader.start()
        site.wait_following(streaming=False)
        site.wait_warning("does not stream from its source")
        site.wait_key("before", "the move")
        site.wait("all are ready", lambda: {m.http("/readyz")[0] for m in site.members} == {200}, 30)
        with contextlib.closing(Resp(site.members[0].sentinel_port, None)) as sentinel:
            site.wait("it names three replicas", lambda: len(sentinel("SENTINEL", "REPLICAS", "mymaster")) == 3, 30)
            self.assertEqual(sentinel("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"), [])
        link.heal()
        site.wait_following()
        self.assert_nothing_lost(load, *site.members)
        self.assertEqual(copies(old), 1)

    def test_a_source_that_restarts_with_less_wipes_nothing(self):
        site, old = self.beside_plain()
        site.start().wait_following()
        old.admin("SAVE")
        old.ask("SET", "unsaved", "kept")
        site.wait_key("unsaved", "kept")
        for keys in (1, 0):
            old.kill()
            if not keys:
                os.unlink(os.path.join(old.folder, "dump.rdb"))
            old.start()
            site.wait_warning(f"(keys: 2 here, {keys} there), so these data are kept")
            site.wait_key("unsaved", "kept")
        leader = site.holder()
        leader.kill_all()
        leader.start()
        site.wait_following(streaming=False)
        site.wait_warning("another history")
        site.wait_key("unsaved", "kept")
        self.assertEqual(copies(old), 0)
        self.assert_refused(site, "promote", "--accept-loss", because="does not stream from it")
        old.ask("SET", "new", "history")
        site.ask("demote", "--accept-loss")
        site.wait_key("new", "history")
        site.wait_key("unsaved", None)
        self.assertTrue(site.wait_following().status().get("losses"))

    def test_two_primaries_at_the_source(self):
        site, old = self.beside_plain()
        own = old.replica("own").prepare()
        site.set_source(old.address, own.address).start().wait_following()
        own.admin("REPLICAOF", "NO", "ONE")
        site.wait_warning("Several servers of source.address accept writes")

    def test_a_renamed_command_is_not_skipped(self):
        site, old = self.beside_plain("rename-command UNLINK xsecret")
        old.ask("SET", "second", "kept")
        site.start().wait_following()
        old.admin("xsecret", "before")
        site.wait_key("before", None)
        site.wait_following()
        old.admin("xsecret", "second")
        site.wait_said("does not know (xse...), such as one that rename-command has renamed. It is copied again every ten minutes")
        self.assert_refused(site, "promote", because="does not stream from it")
        self.assertEqual(copies(old), 2)

    @unittest.skipUnless(not VALKEY and server_version() < [8], "needs a Redis before 8")
    def test_a_source_that_is_upgraded_wipes_nothing(self):
        site, old = self.beside_plain()
        site.start().wait_following()
        old.admin("SAVE")
        # Ahead of that file, so that the cluster needs a copy: Redis 8.8 would continue the stream from the saved offset.
        old.admin("SET", "after", "the save")
        site.wait_key("after", "the save")
        old.kill()
        old.bin_dir = bin_dir("redis-server", "8.8")
        old.start()
        site.wait_said("here cannot read the data of Redis 8.8")
        site.wait_key("before", "the move")
        self.assertEqual(copies(old), 0)

    def test_the_way_back_outlasts_a_switchover_but_no_rejected_command(self):
        site, old = self.beside_plain('rename-command FLUSHDB ""')
        site.set_source(old.replica("own").prepare().address, old.address)
        site.start().wait_following()
        site.ask("promote")
        site.wait_ready()
        site.ask("switchover")
        primary = site.wait_ready()
        primary.ask("SET", "after", "the switchover")
        site.wait("the source follows", lambda: old.ask("GET", "after"), 60)
        site.wait_green()
        site.ask("demote", "--dry-run")
        primary.ask("FLUSHDB")
        site.wait_warning("the source has rejected 1 replicated commands")
        self.assert_refused(site, "demote", because="its data may differ")
        time.sleep(3)  # the replicas ask the source too
        old.admin("CONFIG", "REWRITE")
        old.admin("SAVE")
        old.kill()
        old.start()
        site.wait("the source resumes", lambda: old.info().get("master_link_status") == "up", 60)
        self.assert_refused(site, "demote", because="its data may differ")
        site.ask("switchover")
        site.wait_warning("the source has rejected 1 replicated commands")
        self.assert_refused(site, "demote", because="its data may differ")
        site.wait("the warning ends", lambda: old.admin("CONFIG", "RESETSTAT") and "has rejected" not in site.warnings(), 60, 1)

    def test_a_backlog_that_is_gone_costs_only_a_copy(self):
        site, old = self.beside_plain("repl-backlog-size 16kb")
        link = Link(site.ports, old.pg_port)
        self.addCleanup(link.cut)
        site.set_source(f"localhost:{link.port}").start().wait_following()
        link.cut()
        site.wait_warning("does not stream")
        for number in range(200):
            old.ask("SET", "filler", f"{number:4000}")
        link.heal()
        site.wait_key("filler", f"{199:4000}")
        self.assertFalse(site.wait_following().status().get("losses"))
        self.assertEqual(copies(old), 2)

    @unittest.skipIf(server_version() < [7], "appendonly is refused with Redis 6.2")
    def test_all_members_restart_from_their_append_only_files(self):
        site, old = self.beside_plain(parameters={"appendonly": "yes"})
        site.start().wait_following()
        for m in site.members:
            site.wait(f"{m.name} has saved", m.has_saved, 60)
        for m in site.members:
            m.kill_all()
        old.ask("SET", "meanwhile", "written")
        site.start().wait_following()
        site.wait_key("meanwhile", "written")
        site.wait_key("before", "the move")

    def test_it_is_no_synchronous_replica(self):
        site, old = self.beside_plain()
        site.start().wait_following()
        with contextlib.closing(Resp(old.pg_port, timeout=10)) as session:
            session("SET", "waited", "for")
            site.wait_key("waited", "for")
            self.assertEqual(session("WAIT", 1, 1500), 0)
        own = old.replica("own")
        old.admin("CONFIG", "SET", "min-replicas-to-write", 1)
        old.ask("SET", "with", "its replica")
        site.wait_key("with", "its replica")
        own.kill()
        site.wait_warning("must not count as one")
        site.wait("the source refuses writes", lambda: old.info()["min_slaves_good_slaves"] == "0", 30)
        own.start()
        site.wait_following()


class Promotion(RedisSourceCase):
    def test_in_from_real_sentinels(self):
        site, old = self.beside_plain()
        second = old.replica("second").prepare()
        site.set_source(old.address, second.address).start().wait_following()
        sentinel = Sentinel(old, "sentinel")
        site.wait("the Sentinel knows the replica", sentinel.replicas, 30)
        self.assertIn("1 Sentinel watches the source", self.findings(site))
        self.assertEqual(sentinel.replicas(), {second.pg_port})
        old.kill()
        site.wait("the Sentinel promotes", second.accepts_writes, 60)
        load = self.writes_to(second, *site.members)
        site.wait("it follows the new primary", lambda: site.wait_following().status()["source"]["address"] == second.address, 60)
        self.assertEqual(sentinel.replicas() - {old.pg_port, second.pg_port}, set())
        self.assert_refused(site, "promote", because="Sentinels watch the source")
        sentinel.kill()
        site.wait("the promotion", lambda: site.ask("promote", check=False).returncode == 0, 30)
        site.wait_writes(load, 20)
        site.wait_ready()
        site.wait("the source follows", lambda: second.info().get("master_link_status") == "up", 60)
        self.assert_nothing_lost(load, second, *site.members)

    def test_a_failover_of_the_source_takes_back_its_last_writes(self):
        site, old = self.beside_plain()
        second = old.replica("second").prepare()
        site.set_source(old.address, second.address).start().wait_following()
        site.wait("the replica is no newcomer", lambda: int(second.info("server")["uptime_in_seconds"]) >= 4, 30)
        second.admin("REPLICAOF", "127.0.0.1", 1)
        old.ask("SET", "unreplicated", "write")
        site.wait_key("unreplicated", "write")
        old.kill()
        second.admin("REPLICAOF", "NO", "ONE")
        site.wait_key("unreplicated", None)
        site.wait_key("before", "the move")
        self.assertTrue(site.wait_following().status().get("losses"))

    def test_in_from_the_oldest_version_with_more_data_than_the_sockets_hold(self):
        site = self.closing(RedisSite(tls=True))
        old = PlainRedis(site, "old", "repl-diskless-sync yes", "rdbcompression no", bin_dir=bin_dir("redis-server", "6.2"), tls=True).start()
        site.set_source(old.address)
        old.prepare().ask("EVAL", "for i = 1, 64 do redis.call('SETRANGE', 'large' .. i, 1000000, 'x') end", 0, timeout=30)
        load = self.writes_to(old, *site.members)
        site.start().wait_following()
        site.ask("promote")
        site.wait_writes(load, 20)
        self.assertEqual(site.wait_ready().ask("DEL", *(f"large{i + 1}" for i in range(64))), 64)
        self.assert_nothing_lost(load, *site.members)
        self.assertEqual(copies(old), 1)
        if server_version() >= [7]:  # a full resync would empty it
            site.wait_warning("so the source is not let in")
            self.assert_refused(site, "demote", because="cannot follow")
            self.assertEqual((old.info()["master_link_status"], old.ask("EXISTS", "large1")), ("down", 1))

    def test_removing_the_source_changes_no_role(self):
        site, old = self.beside_plain()
        site.start().wait_following()
        del site.overrides["source"]
        for m in site.members:
            m.agent.kill()
            m.start_agent()
        site.wait_warning("source.address is not set")
        site.wait_following(streaming=False)
        site.wait("its link has ended", lambda: old.info()["connected_slaves"] == "0", 30)
        self.assert_refused(site, "promote", because="source.address is not set")
        site.ask("promote", "--accept-loss")
        site.wait_ready()
        site.wait_key("before", "the move")
        site.wait_green()

    def test_what_is_no_proof(self):
        site, old = self.beside_plain()
        site.start().wait_following()
        self.assert_refused(site, "promote", "--source-stopped", because="is for PostgreSQL")
        self.assertTrue(old.accepts_writes())
        old.admin("ACL", "SETUSER", APP, ">another")
        self.assertIn(f"does not work here: {APP}", self.findings(site))
        self.assert_refused(site, "promote", because=f"does not work here: {APP}")
        old.admin("ACL", "SETUSER", APP, "resetpass", f">{PASSWORD}")

        old.admin("ACL", "SETUSER", "mainstay-site", "-replicaof")
        failed = site.ask("promote", check=False)
        self.assertIn("NOPERM", failed.stderr)
        self.assertEqual(old.ask("SET", "still", "open"), "OK")
        self.assertEqual(old.admin("CONFIG", "GET", "masterauth")[1], old.ADMIN)
        site.wait_key("still", "open")
        site.wait_probes([site.holder()])

        old.admin("REPLICAOF", "127.0.0.1", 1)
        self.assert_refused(site, "promote", because="a replica of another server")
        old.kill()
        self.assert_refused(site, "promote", because="only a running one can show")
        self.assertIsNone(site.primary())
        self.assertRegex(site.ask("promote", "--accept-loss").stdout, "the last write here is from 2")
        site.wait_ready()
        old.start()
        site.wait_warning("both accept writes")

    def test_the_leader_dies_after_it_has_closed_the_source(self):
        site, old = self.beside_plain(n=3)
        load = self.writes_to(old, *site.members)
        leader = site.start().wait_following()
        os.chmod(os.path.dirname(leader.data_dir), 0o500)  # it cannot save the promise that precedes the promotion
        self.assertNotEqual(leader.ctl("promote", timeout=3, check=False).returncode, 0)
        leader.kill_all()
        os.chmod(os.path.dirname(leader.data_dir), 0o700)
        self.assertFalse(old.accepts_writes())
        site.wait_following(streaming=False, other_than=leader)
        site.wait_warning("Run `mainstay promote` again")
        site.ask("promote")
        site.wait_writes(load, 20)
        self.assert_nothing_lost(load, *(m for m in site.members if m is not leader))


if __name__ == "__main__":
    main()
