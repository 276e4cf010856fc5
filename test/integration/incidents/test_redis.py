#!/usr/bin/env python3
"""While an application is down, `status` names the culprit, and its remedy helps: docs/REDIS.md, The application fails."""
import contextlib
import pathlib
import re
import time

from harness import BOUND, main, say  # first, since it puts the next ones on the path

from incidents.on_call import NOTICED_WITHIN, USUAL_WORK, Workers, commands_in, problems
from redis_case import RedisCase
from redis_harness import RedisCluster
from redis_load import PASSWORD, Resp, RespError

FAILURES = (OSError, RespError)


class WithAdministrator(RedisCluster):
    more_users = (f"user root on >{PASSWORD} ~* &* +@all",)


class IncidentCase(RedisCase):
    CLUSTER = WithAdministrator
    OPTIONS = {"n": 2, "profile": "default", "parameters": {"save": "", "maxmemory": "64mb"}}

    def setUp(self):
        super().setUp()
        self.primary = self.c.primary()
        self.administer("FLUSHALL")

    def connect(self, *login):
        return Resp(self.primary.pg_port, *login, timeout=5)

    def administer(self, *words):
        with contextlib.closing(self.connect("root", PASSWORD)) as session:
            return session(*words)

    def clients(self, *words, login=(), **options):
        return self.enterContext(Workers(lambda: self.connect(*login), lambda session: session(*words), FAILURES, **options))

    def reported(self, kind, pattern):
        def found():
            return next((text for k, text in problems(self.primary) if k == f"redis.{kind}" and re.search(pattern, text)), None)
        text = self.c.wait(f"{kind} with {pattern}", found, NOTICED_WITHIN, 1)
        say(text)
        self.assertNotIn("secret", text)
        return text

    def recovers(self, workers):
        self.c.wait("the application is served", workers.served, BOUND)
        self.quiet()


class Incidents(IncidentCase):
    def test_a_key_of_another_type_but_not_the_usual_mistakes(self):
        self.administer("SET", "secret", "1")
        shop = self.clients("RPUSH", "jobs", "secret")
        self.clients("RPUSH", "secret", "1", count=4)
        for _ in range(28):
            time.sleep(1)
            self.assertEqual([problem for member in self.c.members for problem in problems(member)], [])
        self.administer("SET", "jobs", "secret")
        self.reported("work-fails", "most commands fail.* RPUSH, with WRONGTYPE")
        self.administer("RENAME", "jobs", "other")
        self.recovers(shop)

    def test_a_wrong_password(self):
        shop = self.clients("SET", "order", "1", login=("app", "former-secret"))
        self.reported("work-fails", "AUTH, with WRONGPASS")
        shop.connect = self.connect
        self.recovers(shop)

    def test_a_slow_command(self):
        for first in range(1, 300_000, 10_000):  # one script would block a busy machine's server for seconds
            self.administer("EVAL", "for i = ARGV[1], ARGV[1] + 9999 do redis.call('SET', 'k' .. i, '') end", 0, first)
        shop, scanner = self.clients("GET", "k1"), self.clients("KEYS", "*secret*", count=2, pause=0.001)
        self.reported("slow-commands", r"spends \d+ % of its time in KEYS")
        self.assertIn("KEYS", str(self.administer("SLOWLOG", "GET")))
        scanner.ended.set()
        self.recovers(shop)

    def test_a_client_that_does_not_read_is_no_reason_to_delete_keys(self):
        self.administer("RPUSH", "page", *["x" * 1024] * 1024)
        with contextlib.closing(self.connect()) as reader:
            for _ in range(90):
                reader.send("LRANGE", "page", 0, -1)
            shop = self.clients("SET", "order", "1")
            self.assertNotIn("Delete", self.reported("out-of-memory", "filled by clients' buffers.*CLIENT KILL"))
            largest = max(re.findall(r"(?m)^id=(\d+) .* tot-mem=(\d+)", self.administer("CLIENT", "LIST")), key=lambda client: int(client[1]))
            self.administer("CLIENT", "KILL", "ID", largest[0])
        self.recovers(shop)

    def test_a_subscriber_that_was_dropped_once(self):
        if "client_output_buffer_limit_disconnections" not in self.administer("INFO", "stats"):
            self.skipTest("this version does not count such disconnections")
        shop = self.clients("PUBLISH", "news", "secret", count=1)
        with contextlib.closing(self.connect()) as subscriber:
            subscriber("SUBSCRIBE", "news")
            time.sleep(USUAL_WORK)
            for _ in range(50):
                self.administer("PUBLISH", "news", "x" * 1000000)
            self.reported("consumers-gone", "client-output-buffer-limit.* 0 of 1 channels.* Restart that subscriber")
        self.enterContext(contextlib.closing(self.connect()))("SUBSCRIBE", "news")
        self.recovers(shop)

    def test_a_lock_that_a_dead_worker_has_left(self):
        def job(session):
            if session("SET", "secret", "mine", "NX") is None:
                raise RespError("the lock is taken")
            session("INCR", "done")
            session("DEL", "secret")
        shop = self.enterContext(Workers(self.connect, job, FAILURES, count=1, pause=0.05))
        time.sleep(2 * USUAL_WORK)
        self.assertEqual(problems(self.primary), [])
        self.c.wait("the lock is taken", lambda: self.administer("SET", "secret", "dead", "NX"), BOUND)
        self.reported("lock-stuck", "never released.* delete it with DEL")
        self.administer("DEL", "secret")
        self.recovers(shop)

    def test_a_script_without_a_permission(self):
        if "acl_access_denied_cmd" not in self.administer("INFO", "stats"):
            self.skipTest("this version does not count what its ACL denies")
        shop = self.clients("EVAL", "return redis.call('RPUSH', 'jobs', 'secret')", 0)
        users = pathlib.Path(self.c.users_file).read_text(encoding="utf-8")
        self.c.write_users(*users.replace("-@admin", "-@admin -rpush").splitlines())
        try:
            self.primary.ctl("reload", self.primary.name)
            self.reported("work-fails", "EVAL, with NOPERM")
        finally:
            self.c.write_users(*users.splitlines())
            self.primary.ctl("reload", self.primary.name)
        self.recovers(shop)

    def test_leaked_connections(self):
        self.administer("CONFIG", "SET", "maxclients", "40")
        with contextlib.ExitStack() as leaked:
            with contextlib.suppress(*FAILURES):
                for _ in range(40):
                    leaked.enter_context(contextlib.closing(self.connect()))("CLIENT", "SETNAME", "leaky")
            shop = self.clients("SET", "order", "1")
            self.reported("maxclients", r"restart or roll back.* \d\d connections belong to the user app with the name 'leaky' on 127.0.0.1")
        self.administer("CONFIG", "SET", "maxclients", "10000")
        self.recovers(shop)

    def test_a_script_that_has_written_and_loops(self):
        self.administer("SET", "order", "kept")
        self.c.caught_up(self.primary)
        with contextlib.closing(self.connect()) as worker:
            worker.send("EVAL", "redis.call('SET', 'order', 'half') while true do end", 0)
            fence, unfence = (command.split()[1:] for command in commands_in(self.reported("no-answer", "a script is blocking")))
            self.primary.ctl(*fence)
        self.assertEqual(self.c.wait_primary(BOUND, other_than=self.primary).ask("GET", "order"), "kept")
        self.primary.ctl(*unfence)
        self.quiet()


class JobQueues(IncidentCase):
    """On a cluster of their own, since the agent remembers that there were workers."""

    def test_workers_that_have_ended_and_a_flushed_cache(self):
        self.administer("MSET", "session", "secret", *range(200))
        shop = self.clients("GET", "session")
        self.clients("LPUSH", "jobs", "secret", count=1)
        workers = self.clients("BRPOP", "jobs", 1, count=1, pause=0.05)
        time.sleep(2 * USUAL_WORK)
        self.assertEqual(problems(self.primary), [])
        workers.ended.set()
        self.administer("FLUSHALL")
        self.reported("keys-lost", "most reads no longer find their key.* FLUSHALL")
        self.reported("consumers-gone", "no worker takes or waits for a job.* restart them")
        self.administer("SET", "session", "secret")
        self.clients("BRPOP", "jobs", 1, count=1)
        self.recovers(shop)


class Eviction(IncidentCase):
    def test_a_cache_that_evicts_job_queues(self):
        self.addCleanup(self.administer, "CONFIG", "SET", "maxmemory-policy", self.administer("CONFIG", "GET", "maxmemory-policy")[1])
        self.administer("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        self.clients("BRPOP", "jobs", 1, count=1)
        for page in range(90):
            self.administer("SET", f"page{page}", "x" * 1000000, "EX", 3600)
        self.reported("keys-lost", "while workers take jobs.* volatile-lru")
        self.administer("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
        self.c.wait("the warning ends", lambda: "redis.keys-lost" not in dict(problems(self.primary)), BOUND)
        self.administer("FLUSHALL")


if __name__ == "__main__":
    main()
