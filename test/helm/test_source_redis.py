#!/usr/bin/env python3
"""A release of helm/redis that follows a source, or is followed: what is rendered and refused."""
import os
import subprocess
import unittest

from everyvalues import config_of
from helmcase import REDIS, Case, by_name, containers, find, sets

from policies import End, allows, deny_all  # of test/kube

USER = {"redis.users.default.existingSecret": "login"}
SOURCE = {"source.address": "old.example.org:7000", "source.caSecret": "old-ca", **USER}
LOGIN = {"source.user": "default", "source.existingSecret": "old-login", "source.existingSecretKey": "redis-password"}

# Stands in for redis-cli: logs its arguments, and answers as a server in $ROLE does.
CLI = """#!/bin/sh
echo "$*" >> "$CALLS"
case $* in *" DEL "*) if [ "$ROLE" = slave ]; then echo "READONLY You can't write"; else echo 0; fi;; *" SET "*) echo OK;; *" GET "*) echo seen;; *) echo 0;; esac
"""


def pod_of(objects):
    return find(objects, "StatefulSet")["spec"]["template"]


class Rendered(Case):
    def render(self, values, namespace="db"):
        return self.helm.template(*sets(values), release="rd", chart=REDIS, namespace=namespace)

    def test_only_the_agent_gets_the_files_that_its_configuration_names(self):
        objects = self.render({**SOURCE, **LOGIN, "source.certSecret": "client"})
        source, spec = config_of(objects)["source"], pod_of(objects)["spec"]
        mounts = {c["name"]: m["mountPath"] for c in containers(spec) for m in c["volumeMounts"] if m["name"] == "source"}
        self.assertEqual(list(mounts), ["mainstay"])
        secrets = [s["secret"] for s in by_name(spec["volumes"], "source")["projected"]["sources"]]
        files = {f"{mounts['mainstay']}/{item['path']}": (s["name"], item["key"], s["optional"]) for s in secrets for item in s["items"]}
        self.assertEqual([files[source[name]] for name in ("ca", "cert", "key", "password_file")],
                         [("old-ca", "ca.crt", True), ("client", "tls.crt", True), ("client", "tls.key", True), ("old-login", "redis-password", True)])
        plain = self.render({"source.address": "old", "source.tls": "disable", **USER})
        self.assertEqual(config_of(plain)["source"], {"address": "old", "tls": "disable", "return_address": "rd-source.db.svc:6379"})
        self.assertNotIn("source", [v["name"] for v in pod_of(plain)["spec"]["volumes"]])

    def test_the_service_leads_to_the_holder_also_by_tls(self):
        self.assertNotIn("rd-source", [o["metadata"]["name"] for o in self.render({})])
        self.assertNotIn("source", config_of(self.render({})))
        service = find(self.render({**SOURCE, "redis.tls.existingSecret": "tls"}), "Service", "rd-source")["spec"]
        self.assertEqual(([p["port"] for p in service["ports"]], service["selector"]["mainstay.io/leader"]), ([6379, 6380], "true"))
        # As `--reuse-values` of an older chart has it.
        older = {"service.source": None, "networkPolicy.source": None, "source.tls": None, "source.existingSecretKey": None}
        self.assertEqual(self.render({**SOURCE, **older}), self.render(SOURCE))

    def test_refusals(self):
        for values, words in (({"source.address": "old", **USER}, "needs source.caSecret"), ({"source.caSecret": "ca"}, "need source.address"),
                              (LOGIN, "need source.address"), ({**SOURCE, "source.user": "default"}, "belong together"),
                              ({"source.address": "old", "source.tls": "disable", "source.certSecret": "client", **USER}, "has no use"),
                              ({**SOURCE, "restore.cluster": "old"}, "restore.cluster (old)"),
                              ({**SOURCE, "source.address": "redis://a:hunter2@old"}, "old-db.shop.svc:6379"),
                              ({**SOURCE, "redis.users.app.rules": "~* +@read"}, "set redis.users.app.existingSecret")):
            with self.subTest(values=values):
                refusal = self.helm.refusal(*sets(values), chart=REDIS)
                self.assertIn(words, refusal)
                self.assertNotIn("hunter2", refusal)

    def test_the_sites_reach_each_other(self):
        def site(namespace, other):
            objects = self.render({**SOURCE, "redis.tls.existingSecret": "tls", "networkPolicy.strict": True,
                                   r"networkPolicy.source[0].namespaceSelector.matchLabels.kubernetes\.io/metadata\.name": other}, namespace)
            return [deny_all(namespace), *(o for o in objects if o["kind"] == "NetworkPolicy")], End(namespace, pod_of(objects)["metadata"]["labels"])
        (ours, east), (theirs, west) = site("east", "west"), site("west", "east")
        for a, b in ((east, west), (west, east)):
            self.assertEqual([port for port in (6379, 6380, 7400) if allows(ours + theirs, a, b, port)], [6379, 6380])
        self.assertFalse(allows(ours, End("shop", {}), east, 6379) or allows(ours, east, End(), 7000))

    def test_helm_test_writes_only_where_the_cluster_does(self):
        container = find(self.render({**SOURCE, "image.binDir": self.scratch.name, "test.timeout": 5}), "Pod")["spec"]["containers"][0]
        for name, text in (("redis-cli", CLI), ("password", "secret\n")):
            with open(f"{self.scratch.name}/{name}", "w", encoding="utf-8", opener=lambda path, flags: os.open(path, flags, 0o700)) as f:
                f.write(text)
        script = container["command"][2].replace("/etc/mainstay/user", self.scratch.name)
        for role in ("slave", "master"):
            calls = f"{self.scratch.name}/calls-{role}"
            env = {**os.environ, **{e["name"]: e["value"] for e in container["env"]}, "CALLS": calls, "ROLE": role}
            done = subprocess.run(["sh", "-ec", script], env=env, capture_output=True, text=True, timeout=30, check=False)
            with open(calls, encoding="utf-8") as f:
                asked = f.read()
            self.assertEqual((done.returncode, "-h rd.db.svc" in asked), (0, role == "master"), done.stderr + asked)
            self.assertIn("-h rd-source.db.svc", asked)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
