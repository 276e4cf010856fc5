#!/usr/bin/env python3
"""A module that the chart's script finds where the official image of Redis 8 has its own: every member has it, also after a failover."""
import os
import re
import subprocess

from base import BOUND, main
from redis_case import RedisCase
from redis_harness import RedisCluster, server_version
from redis_load import APP, PASSWORD, Resp, RespError

CHART = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../helm/redis/templates/_pod.tpl")
# What every module begins with (redismodule.h): its context holds the function that finds all others.
SOURCE = """
typedef int (*Find)(const char *, void *);
static long long depth;
static long long get(const char *name, void *data) { return (void)name, (void)data, depth; }
static int set(const char *name, long long value, void *data, void **error) {
  depth = value;
  return (void)name, (void)data, (void)error, 0;
}
static int (*reply)(void *, long);
static int list(void *context, void **words, int count) { return (void)words, (void)count, reply(context, 0); }
int RedisModule_OnLoad(void *context, void **words, int count) {
  int (*name)(void *, const char *, int, int) = 0;
  (void)words, (void)count;
  if ((*(Find *)context)("RedisModule_SetModuleAttribs", &name) != 0) return 1;
  name(context, "tiny", 1, 1);
  int (*create)(void *, const char *, void *, const char *, int, int, int) = 0;
  if ((*(Find *)context)("RedisModule_CreateCommand", &create) || (*(Find *)context)("RedisModule_ReplyWithArray", &reply)) return 1;
  if (create(context, "FT._LIST", list, "readonly", 0, 0, 0)) return 1;
  void *(*command)(void *, const char *) = 0;
  int (*categorize)(void *, const char *) = 0;
  if (!(*(Find *)context)("RedisModule_GetCommand", &command) && !(*(Find *)context)("RedisModule_SetCommandACLCategories", &categorize) &&
      categorize(command(context, "FT._LIST"), "admin")) return 1;  // as RediSearch does
  int (*number)(void *, const char *, long long, unsigned, long long, long long, void *, void *, void *, void *) = 0;
  int (*load)(void *) = 0;
  if ((*(Find *)context)("RedisModule_RegisterNumericConfig", &number) != 0) return 0;  // Redis 6.2
  if ((*(Find *)context)("RedisModule_LoadConfigs", &load) != 0) return 1;
  return number(context, "depth", 1, 0, 0, 100, get, set, 0, 0) || load(context);
}
"""


class WithRoot(RedisCluster):
    more_users = (f"user root on >{PASSWORD} ~* &* +@all", f"user tenant on >{PASSWORD} ~tenant:* +@all -@admin",
                  f"user limited on >{PASSWORD} ~* +@all -@admin -FT._LIST -role")


class Modules(RedisCase):
    CLUSTER = WithRoot
    OPTIONS = {"n": 3, "profile": "fast", "parameters": {"tiny.depth": "7"} if server_version() >= [7] else {}}

    @classmethod
    def make(cls):
        c = cls.cluster = cls.CLUSTER(**cls.OPTIONS)
        folder = os.path.join(c.scratch.path, "modules")
        os.mkdir(folder, 0o755)
        module, options = os.path.join(folder, "tiny.so"), os.path.join(folder, "options")
        subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-o", module, "-"], input=SOURCE, text=True, check=True, timeout=60)
        with open(CHART, encoding="utf-8") as f:
            script = re.search(r"^ *for module in .*?^ *done > \S+", f.read(), re.M | re.S).group()
        script = script.replace("/usr/local/lib/redis/modules", folder).replace("/run/redis/options", options)
        subprocess.run(["/bin/sh", "-ec", script], check=True, timeout=10)
        c.shim_more = ["--options", options]
        c.start()
        c.wait_ready(120)

    def test_every_member_has_it(self):
        load, old = self.start_load(wait=1), self.c.primary()
        old.kill_server()
        self.c.wait_primary(BOUND, other_than=old)
        self.c.wait_ready(BOUND)
        for m in self.c.members:
            self.assertIn("name=tiny", m.ask("INFO", "modules"))
            if self.OPTIONS["parameters"]:
                session = Resp(m.pg_port, "root")
                self.assertEqual(session("CONFIG", "GET", "tiny.depth"), ["tiny.depth", "7"])
                session.close()
        self.finish(load)

    def test_applications_may_list_their_search_indexes(self):
        def indexes(member, user):
            session = Resp(member.pg_port, user)
            self.addCleanup(session.close)
            return session("FT._LIST")
        for m in self.c.members:
            self.assertEqual(indexes(m, APP), [])
            for user in ("tenant", "limited") if server_version() >= [7, 2] else ("limited",):  # before 7.2, modules' commands are in no category
                self.assertRaisesRegex(RespError, "NOPERM", indexes, m, user)

    def test_applications_may_ask_for_the_role(self):
        """As Ruby's redis-client and StackExchange.Redis do after they have asked Sentinel."""
        self.assertEqual(sorted(m.ask("ROLE")[0] for m in self.c.members), ["master", "slave", "slave"])
        session = Resp(self.c.members[0].pg_port, "limited")
        self.addCleanup(session.close)
        self.assertRaisesRegex(RespError, "NOPERM", session, "ROLE")


if __name__ == "__main__":
    main()
