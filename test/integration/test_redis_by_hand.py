#!/usr/bin/env python3
"""Commands that an administrator sends past Mainstay: what it needs is mended, and the rest is named in `status`."""
import functools

from base import BOUND, main
from redis_case import RedisCase
from redis_harness import RedisCluster
from redis_load import PASSWORD, Resp, RespError
from redis_servers import Server


class WithRoot(RedisCluster):
    more_users = (f"user root on >{PASSWORD} ~* &* +@all",)


def root(member, *words):
    session = Resp(member.pg_port, "root")
    try:
        return session(*words)
    finally:
        session.close()


def was_cut(session, commands):
    try:
        session.all(*commands)
    except OSError:
        return True
    return False


class ByHand(RedisCase):
    CLUSTER = WithRoot
    OPTIONS = {"n": 3, "profile": "default", "parameters": {"save": ""}}

    def replicates(self, p, key):
        """It is the same primary, and a write reaches all."""
        self.assertIs(self.c.wait_ready(BOUND), p)
        p.ask("SET", key, "1")
        self.c.wait("all have it", lambda: all(m.ask("GET", key) for m in self.c.members), BOUND)

    def test_the_primary_is_made_a_replica(self):
        p = self.c.primary()
        epoch, pid = p.status()["epoch"], p.server_pid()
        self.replicates(p, "before")
        stranger = Server(self.c.scratch, "stranger")
        self.addCleanup(stranger.stop)
        for words in (("REPLICAOF", "127.0.0.1", self.others(p)[0].pg_port), ("FAILOVER",), ("REPLICAOF", "127.0.0.1", stranger.port)):
            history = p.info()["master_replid"]
            root(p, *words)
            self.c.wait("it is opened again", lambda history=history: p.accepts_writes() and p.info().get("master_replid") != history, BOUND)
            self.replicates(p, str(words))
            self.assertEqual((p.status()["epoch"], p.server_pid(), p.ask("GET", "before")), (epoch, pid, "1"))
        self.quiet()

    def test_own_users_and_parameters_are_restored(self):
        p = self.c.primary()
        replica = self.others(p)[0]
        for words in (("ACL", "LOAD"), ("ACL", "DELUSER", "mainstay-peer", "mainstay-agent"), ("ACL", "SETUSER", "mainstay-agent", "off", "-replicaof")):
            before = sorted(root(p, "ACL", "USERS")), root(p, "ACL", "GETUSER", "mainstay-agent")
            root(p, *words)
            self.c.wait("the users", lambda b=before: (sorted(root(p, "ACL", "USERS")), root(p, "ACL", "GETUSER", "mainstay-agent")) == b, BOUND)
        root(replica, "CONFIG", "SET", "replica-read-only", "no")
        root(p, "CONFIG", "SET", "min-replicas-to-write", "7")
        self.c.wait("read-only", lambda: root(replica, "CONFIG", "GET", "replica-read-only")[1] == "yes", BOUND)
        self.c.wait("writes", lambda: root(p, "CONFIG", "GET", "min-replicas-to-write")[1] == "0", BOUND)
        self.replicates(p, "after")
        self.quiet()

    def test_other_changes_are_named(self):
        p = self.c.primary()
        self.quiet()
        root(p, "CONFIG", "SET", "hz", "20")
        root(p, "ACL", "SETUSER", "watch", "+get")
        self.warns(p, "hz is '20' instead of '10'")
        self.warns(p, "users on this server: watch")
        p.parameters["hz"] = "20"
        p.write_config()
        p.ctl("reload", p.name)
        self.quiet()

    def test_the_agent_is_locked_out(self):
        p = self.c.primary()
        pid = p.server_pid()
        root(p, "ACL", "DELUSER", "mainstay-agent", "mainstay-spare")
        self.warns(p, "Send ACL LOAD")
        root(p, "ACL", "LOAD")
        self.replicates(p, "back")
        self.assertEqual(p.server_pid(), pid)
        self.quiet()

    def test_a_replica_cuts_those_who_write(self):
        p = self.c.primary()
        replica, links = self.others(p)[0], p.info("stats")["sync_partial_ok"]
        reader, writer = Resp(replica.pg_port), Resp(replica.pg_port)
        self.addCleanup(reader.close)
        self.addCleanup(writer.close)

        def is_cut():
            p.ask("INCR", "streamed")
            try:
                writer("SET", "x", "1")
            except RespError as e:
                self.assertIn("READONLY", str(e))
            except OSError:
                return True
            return False
        self.c.wait("the writer is cut", is_cut, BOUND)
        self.assertIsNone(reader("GET", "x"))
        self.replicates(p, "uncut")
        self.assertEqual(p.info("stats")["sync_partial_ok"], links, "the link to the primary was cut")

    def test_a_client_that_keeps_writing_to_a_replica_is_reported(self):
        replica = self.others(self.c.primary())[0]

        def reported():
            was_cut(self.session(replica), [("SET", "x", 1), ("GET", "x")])
            return any(p["id"] == "redis.writes-to-replica" for p in (replica.status() or {}).get("problems", []))
        self.c.wait("the problem", reported, BOUND, 0.5)
        self.quiet()

    def session(self, member):
        session = Resp(member.pg_port)
        self.addCleanup(session.close)
        return session

    def test_transactions_and_scripts_are_cut_only_when_one_was_refused(self):
        replica = self.others(self.c.primary())[0]
        read, write = ("EVAL", "return redis.call('GET', 'x')", 0), ("EVAL", "return redis.call('SET', 'x', 1)", 0)
        readers = [(self.session(replica), commands) for commands in ([("MULTI",), ("GET", "x"), ("EXEC",)], [read])]
        writer = self.session(replica)
        self.assertFalse(any(was_cut(*reader) for reader in readers))
        self.c.wait("the writer is cut", lambda: was_cut(writer, [("SET", "x", 1)]), BOUND)
        self.assertFalse(any(was_cut(*reader) for reader in readers))
        for commands in ([("MULTI",), ("SET", "x", 1), ("EXEC",)], [write], [("MULTI",), write, ("EXEC",)]):
            self.c.wait(f"who sends {commands} is cut", functools.partial(was_cut, self.session(replica), commands), BOUND)

    def test_a_former_primary_cuts_those_who_read_after_each_write(self):
        old = self.c.primary()
        old.ctl("switchover")
        self.assertIsNot(self.c.wait_ready(BOUND), old)
        writer = self.session(old)
        self.c.wait("the writer is cut", lambda: was_cut(writer, [("SET", "x", 1), ("GET", "x")]), BOUND)


if __name__ == "__main__":
    main()
