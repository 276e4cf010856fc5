#!/usr/bin/env python3
"""As Rendered of test_bitnami.py, for what only Redis, Valkey and RabbitMQ have. A parent's values are converted, and its users' values are not."""
import json
import tempfile
import unittest

import parents
from helmcase import Case, by_name, find, yaml

RULES = "~* &* +@all -@admin"


class Parent(Case):
    def arguments(self, server, maintainers, users):
        with tempfile.NamedTemporaryFile("w", suffix=".json", dir=self.scratch.name, delete=False) as f:
            json.dump({server: users}, f)
        return ("-f", f.name), {"chart": parents.after(self.scratch.name, server, maintainers)}

    def render(self, maintainers, users, server="redis"):
        flags, chart = self.arguments(server, maintainers, users)
        return self.helm.template(*flags, **chart, release="r", job=True)

    def refusal(self, users, server="redis"):
        flags, chart = self.arguments(server, {}, users)
        return self.helm.refusal(*flags, **chart)


class Redis(Parent):
    def config(self, *values):
        return next(o["data"] for o in self.render(*values) if "users.acl" in o.get("data", {}))

    def test_disabled_commands(self):
        renamed = {"commonConfiguration": 'rename-command KEYS ""'}
        for maintainers, users, forbidden in (
                ({}, {}, " -flushdb -flushall"),
                ({}, {"master": {"disableCommands": []}, "replica": {"disableCommands": []}}, ""),
                ({}, {"master": {"disableCommands": ""}}, ""),
                ({}, {"master": {"disableCommands": None}}, ""),
                ({}, {"master": {"disableCommands": ["KEYS"]}, "replica": {"disableCommands": ["keys", "FLUSHDB"]}}, " -keys"),
                ({}, {"redis": {"users": {"default": {"rules": f"{RULES} +flushdb"}}}}, " +flushdb"),
                ({"master": {"disableCommands": []}}, {}, ""),
                ({"master": {"disableCommands": None}}, {}, ""),
                ({"master": {"disableCommands": ["FLUSHALL"]}}, {}, " -flushall"),
                ({"master": {"disableCommands": ["FLUSHALL"]}}, {"master": {"disableCommands": []}}, ""),
                (renamed, {}, " -keys -flushdb -flushall"),
                (renamed, {"master": {"disableCommands": []}}, " -keys")):
            with self.subTest((maintainers, users)):
                self.assertEqual(self.config(maintainers, users)["users.acl"].splitlines()[-1], f"user default on verbatim-password=/etc/mainstay/users/default {RULES}{forbidden}")
        self.assertTrue(self.config({}, {"primary": {"disableCommands": []}}, "valkey")["users.acl"].strip().endswith(RULES))

    def test_a_rollback_finds_the_file_that_it_loads(self):
        snapshots = {"appendonly": "no", "save": "60 1"}
        for maintainers, users, wanted in (
                ({}, {}, ("yes", "2000000000 1")),
                ({}, {"redis": {"parameters": {"save": "60 1"}}}, ("yes", "60 1")),
                ({}, {"master": {"persistence": {"enabled": False}}}, ("yes", "")),
                ({}, {"commonConfiguration": ""}, (None, None)),
                ({}, {"commonConfiguration": None}, (None, None)),
                ({}, {"redis": {"parameters": {"appendonly": "no"}}}, ("no", None)),
                ({"commonConfiguration": "appendonly yes\nsave ''\ndatabases 4"}, {"redis": {"parameters": {"appendonly": "no"}}}, ("no", None)),
                ({"commonConfiguration": "appendonly yes"}, {}, ("yes", None)),
                ({"commonConfiguration": "appendonly yes"}, {"commonConfiguration": "", "redis": {"parameters": snapshots}}, ("no", "60 1")),
                ({}, {"image": {"tag": "6.2"}, "redis": {"parameters": snapshots}}, ("no", "60 1")),
                ({"commonConfiguration": ""}, {}, ("no", None)),
                ({"master": {"extraFlags": ["--appendonly no"]}}, {}, ("no", ""))):
            with self.subTest((maintainers, users)):
                parameters = yaml.safe_load(self.config(maintainers, users)["mainstay.yaml"])["redis"]["parameters"]
                self.assertEqual((parameters.get("appendonly"), parameters.get("save")), wanted)
                self.assertEqual(parameters.get("stop-writes-on-bgsave-error"), "no" if wanted[1] == "2000000000 1" else None)

    def test_refusals(self):
        for users, words in (
                ({"commonConfiguration": "", "redis": {"parameters": {"appendonly": "yes"}}}, "Set redis.redis.parameters.appendonly=no and redis.redis.parameters.save="),
                ({"commonConfiguration": "", "redis": {"parameters": {"save": ""}}}, "or remove commonConfiguration"),
                ({"image": {"tag": "6.2.7-debian-11-r11"}}, "first upgrade to 7.0"),
                ({"master": {"disableCommands": "FLUSHDB,FLUSHALL"}}, "write a list of commands"),
                ({"master": {"disableCommands": ["KEYS"]}, "replica": {"disableCommands": []}}, "write the same list"),
                ({"replica": {"persistence": {"enabled": False}}}, "all members have the settings of `master`"),
                ({"master": {"kind": "Deployment"}}, "source.address=pg-redis-master."),
                ({"master": {"persistence": {"subPath": "cache"}}, "auth": {"enabled": False}}, "redis.users.default.password=false"),
                ({"sentinel": {"enabled": True}, "replica": {"replicaCount": 2}}, "exec pg-redis-node-1 -c sentinel")):
            with self.subTest(users):
                self.assertIn(words, self.refusal(users))


class Rabbitmq(Parent):
    def hooks(self, maintainers, users):
        return [o for o in self.render(maintainers, users, "rabbitmq") if o["metadata"]["name"].startswith("r-rabbitmq-plugins")]

    def test_the_hook_asks_every_broker_with_its_cookie(self):
        hooks = self.hooks({"replicaCount": 2, "extraPlugins": "rabbitmq_shovel"}, {"auth": {"existingErlangSecret": "own"}})
        pod = find(hooks, "Job")["spec"]["template"]
        env = pod["spec"]["containers"][0]["env"]
        self.assertEqual(by_name(env, "NODES")["value"].split(), [f"rabbit@r-rabbitmq-{n}.r-rabbitmq-headless.db.svc.cluster.local" for n in range(2)])
        self.assertEqual(by_name(env, "PLUGINS")["value"], "rabbitmq_management rabbitmq_shovel")
        self.assertEqual(by_name(env, "COOKIE")["valueFrom"]["secretKeyRef"], {"name": "own", "key": "rabbitmq-erlang-cookie", "optional": True})
        self.assertEqual([pod["metadata"]["labels"][key] for key in ("r-rabbitmq-client", "app.kubernetes.io/name")], ["true", "rabbitmq-job"])
        self.assertEqual(self.hooks({}, {"bitnami": {"checkPlugins": False}}), [])


if __name__ == "__main__":
    unittest.main()
