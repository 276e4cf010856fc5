#!/usr/bin/env python3
"""A release that follows a source, or is followed: what is rendered and refused, and what an API server keeps across upgrades."""
import base64
import os
import subprocess
import unittest

from everyvalues import config_of
from helmcase import CHART, Case, by_name, containers, find, sets
from releases import Releases

from policies import End, allows, deny_all  # of test/kube

SOURCE = {"source.address": "old.example.org:6432", "source.caSecret": "old-ca"}
ARCHIVE = {"source.cluster": "east", "source.url": "s3://east/db?endpoint=https://s3.example.org:9000", "source.existingSecret": "east-storage"}
BACKUP = {"backup.url": "s3://all/db", "backup.existingSecret": "storage"}
APP = {"postgresql.databases.app.owner": "app"}
LOGIN = {**APP, "postgresql.users.app.existingSecret": "pg-user-app"}
GENERATE = {"postgresql.serverTls.generate": True}

# Stands in for psql: logs the host and the statement, and answers from the environment.
PSQL = """#!/bin/sh
for sql; do :; done
echo "$2 $sql" >> "$CALLS"
case $sql in *pg_is_in_recovery*) echo "$RECOVERY";; *wal_receiver*) echo "$RECEIVERS";; *) echo t;; esac
"""


def pod_of(objects):
    return find(objects, "StatefulSet")["spec"]["template"]


class Rendered(Case):
    def render(self, values):
        return self.helm.template(*sets(values))

    def test_both_containers_read_the_authority_where_the_configuration_says(self):
        objects = self.render(SOURCE)
        source, spec = config_of(objects)["source"], pod_of(objects)["spec"]
        self.assertEqual(source, {"address": "old.example.org:6432", "ca": "/etc/mainstay/source/ca.crt", "tls": "verify-full"})
        paths = {c["name"]: m["mountPath"] for c in containers(spec) for m in c["volumeMounts"] if m["name"] == "source-ca"}
        self.assertEqual(paths, {"mainstay": os.path.dirname(source["ca"])})
        self.assertEqual(by_name(spec["volumes"], "source-ca")["secret"],
                         {"secretName": "old-ca", "defaultMode": 0o440, "optional": True, "items": [{"key": "ca.crt", "path": "ca.crt"}]})
        self.assertEqual(config_of(self.render({"source.address": "old", "source.tls": "disable"}))["source"], {"address": "old", "tls": "disable"})

    def test_an_import(self):
        values = {**SOURCE, **APP, "source.mode": "logical", "source.passwordSecret": "old-login", "source.databases[0]": "app"}
        objects = self.render(values)
        source, spec = config_of(objects)["source"], pod_of(objects)["spec"]
        self.assertEqual((source["mode"], source["databases"], source["jobs"]), ("logical", ["app"], 4))
        paths = {c["name"]: m["mountPath"] for c in containers(spec) for m in c["volumeMounts"] if m["name"] == "source-login"}
        self.assertEqual(paths, {"mainstay": os.path.dirname(source["password_file"])})
        for change, why in (({"source.passwordSecret": ""}, "needs source.passwordSecret"), ({"source.mode": "physical"}, "need source.mode"),
                            ({"source.address": ""}, "one server"), ({"source.returnAddress": "new:5432"}, "wal_level")):
            with self.assertRaisesRegex(Exception, why):
                self.render({**values, **change})

    def test_being_followed_changes_no_pod(self):
        for values in ({}, GENERATE):
            plain = self.render(values)
            followed = self.render({**values, "service.source.enabled": True, "networkPolicy.source[0].ipBlock.cidr": "192.0.2.0/24"})
            self.assertEqual((pod_of(followed), config_of(followed)), (pod_of(plain), config_of(plain)))
            self.assertNotIn("source", config_of(plain))
            self.assertNotIn("pg-source", [o["metadata"]["name"] for o in plain])

    def test_the_service(self):
        service = find(self.render({"service.source.enabled": True, "service.source.type": "LoadBalancer", "service.source.port": 6432,
                                    "service.source.annotations.lb": "internal"}), "Service", "pg-source")
        self.assertEqual((service["spec"]["type"], service["spec"]["ports"][0]["port"], service["metadata"]["annotations"]), ("LoadBalancer", 6432, {"lb": "internal"}))
        # As `--reuse-values` of an older chart has it.
        older = {"service.source": None, "postgresql.serverTls": None, "networkPolicy.source": None, "source.tls": None}
        self.assertEqual(self.render({**SOURCE, **older}), self.render(SOURCE))
        self.assertEqual(find(self.render(SOURCE), "Service", "pg-source")["spec"]["type"], "ClusterIP")

    def test_refusals(self):
        for values, words in (({"source.address": "old"}, "needs source.caSecret"), ({"source.caSecret": "ca"}, "need source.address"),
                              ({"source.tls": "disable"}, "need source.address"), ({**SOURCE, "source.tls": "disable"}, "has no use"),
                              ({**SOURCE, "source.tls": "require"}, "verify-ca"), ({**SOURCE, "restore.cluster": "old"}, "restore.cluster (old)"),
                              *(({**SOURCE, "source.address": bad}, "is not host:port") for bad in ("postgres://a:hunter2@old/db", "old:0", "old:65536", "fd00::1")),
                              ({**GENERATE, "postgresql.serverTlsSecret": "mine"}, "exclude each other"),
                              ({"postgresql.serverTls.names[0]": "a"}, "serverTls.generate=true"), ({**SOURCE, "service.source.name": "pg"}, "both be named")):
            with self.subTest(values=values):
                refusal = self.helm.refusal(*sets(values))
                self.assertIn(words, refusal)
                self.assertNotIn("hunter2", refusal)

    def test_no_password_is_generated_for_a_role_of_the_source_or_after_it(self):
        roles = {**APP, "postgresql.databases.app.schemas.public.readers[0]": "reports", "postgresql.users.group.options[0]": "nologin"}
        refusal = self.helm.refusal(*sets({**SOURCE, **roles}))
        for words in ("for app, reports:", "postgresql.users.app.existingSecret", "postgresql.users.app.password=false"):
            self.assertIn(words, refusal)
        for source in (SOURCE, {}):
            objects = self.helm.secrets(*sets({**source, **roles, **LOGIN, "postgresql.users.reports.password": False}))
            self.assertEqual({o["metadata"]["name"] for o in objects if o["kind"] == "Secret"}, {"pg-passwords", "pg-server-ca", "pg-server-tls", "pg-tls"})
            self.assertEqual([u["name"] for u in config_of(objects)["postgresql"]["users"] if "password_file" in u], ["app"])

    def test_the_sites_reach_each_other(self):
        def site(namespace, values):
            objects = self.helm.template(*sets(values), namespace=namespace)
            return [deny_all(namespace), *(o for o in objects if o["kind"] == "NetworkPolicy")], End(namespace, pod_of(objects)["metadata"]["labels"])

        def strict(other):
            return {**SOURCE, "networkPolicy.strict": True, r"networkPolicy.source[0].namespaceSelector.matchLabels.kubernetes\.io/metadata\.name": other}
        (ours, east), (theirs, west) = site("east", strict("west")), site("west", strict("east"))
        for a, b in ((east, west), (west, east)):
            self.assertEqual([port for port in (5432, 7400) if allows(ours + theirs, a, b, port)], [5432])
        self.assertFalse(allows(ours, End("shop", {}), east, 5432) or allows(ours, east, End(), 6432))
        for mode in ("strict", "enabled"):
            for source, ports in ((SOURCE, [5432, 6432]), ({}, [])):
                policies, pod = site("db", {**source, f"networkPolicy.{mode}": True})
                self.assertEqual([port for port in (5432, 6432, 7400) if allows(policies, pod, End(), port)], ports)

    def test_helm_test_writes_only_where_the_cluster_does(self):
        container = find(self.render({**SOURCE, **LOGIN, "image.binDir": self.scratch.name, "test.timeout": 5}), "Pod")["spec"]["containers"][0]
        for name, text in (("psql", PSQL), ("password", "secret\n")):
            with open(f"{self.scratch.name}/{name}", "w", encoding="utf-8", opener=lambda path, flags: os.open(path, flags, 0o700)) as f:
                f.write(text)
        script = container["command"][2].replace("/tmp/pgpass", f"{self.scratch.name}/pgpass").replace("/etc/mainstay/user", self.scratch.name)
        for recovery, receivers, status, writes in (("t", "1", 0, False), ("t", "0", 1, False), ("f", "0", 0, True)):
            calls = f"{self.scratch.name}/calls-{recovery}{receivers}"
            env = {**os.environ, **{e["name"]: e["value"] for e in container["env"]}, "CALLS": calls, "RECOVERY": recovery, "RECEIVERS": receivers}
            done = subprocess.run(["sh", "-ec", script], env=env, capture_output=True, text=True, timeout=30, check=False)
            with open(calls, encoding="utf-8") as f:
                asked = f.read()
            self.assertEqual((done.returncode, "pg.db.svc INSERT" in asked), (status, writes), done.stderr + asked)
            self.assertIn("pg-source.db.svc SELECT pg_is_in_recovery()", asked)


class Archive(Case):
    render = Rendered.render

    def test_only_the_agent_gets_the_secrets_where_the_configuration_says(self):
        objects = self.render({**ARCHIVE, "source.caKey": "ca.crt", "source.identitySecret": "east-key"})
        source, spec = config_of(objects)["source"], pod_of(objects)["spec"]
        self.assertEqual(source, {"cluster": "east", "url": ARCHIVE["source.url"], "credentials": "/etc/mainstay/source-storage",
                                  "ca": "/etc/mainstay/source-storage/ca.crt", "identity": "/etc/mainstay/source-key/identity"})
        for volume, secret, path in (("source-storage", "east-storage", source["credentials"]), ("source-key", "east-key", os.path.dirname(source["identity"]))):
            self.assertEqual({c["name"]: m["mountPath"] for c in containers(spec) for m in c["volumeMounts"] if m["name"] == volume}, {"mainstay": path})
            self.assertEqual(by_name(spec["volumes"], volume)["secret"], {"secretName": secret, "defaultMode": 0o440, "optional": True})

    def test_the_storage_is_the_own_one_unless_named(self):
        objects = self.render({**BACKUP, "source.cluster": "east"})
        self.assertEqual(config_of(objects)["source"], {"cluster": "east"})
        self.assertEqual(pod_of(objects)["spec"]["volumes"], pod_of(self.render(BACKUP))["spec"]["volumes"])

    def test_refusals(self):
        for values, words in (({"source.cluster": "east"}, "needs source.url"), ({"source.url": "s3://east"}, "need source.cluster"),
                              ({**ARCHIVE, **SOURCE}, "have no use"), ({**ARCHIVE, "restore.cluster": "old"}, "restore.cluster (old)"),
                              ({**ARCHIVE, "source.existingSecret": ""}, "needs source.existingSecret"), ({**ARCHIVE, "source.url": "file:///backups"}, "cannot be a directory"),
                              ({**ARCHIVE, **BACKUP, "source.url": ""}, "need source.url"), ({**BACKUP, "source.cluster": "pg"}, "own archive"),
                              ({**ARCHIVE, "source.url": "s3://east?login=aws"}, "needs backup.url"), ({**ARCHIVE, **APP}, "generates no passwords")):
            with self.subTest(values=values):
                self.assertIn(words, self.helm.refusal(*sets(values)))

    def test_a_strict_policy_opens_the_storage_and_no_database(self):
        objects = self.helm.template(*sets({**ARCHIVE, "networkPolicy.strict": True}), namespace="db")
        policies, pod = [deny_all("db"), *(o for o in objects if o["kind"] == "NetworkPolicy")], End("db", pod_of(objects)["metadata"]["labels"])
        self.assertEqual([port for port in (5432, 9000) if allows(policies, pod, End(), port)], [9000])

    def test_helm_test_expects_no_stream(self):
        script = find(self.render({**ARCHIVE, **LOGIN}), "Pod")["spec"]["containers"][0]["command"][2]
        self.assertIn("pg_is_in_recovery()", script)
        self.assertNotIn("pg_stat_wal_receiver", script)


class Installed(Releases):
    def secret(self, name):
        return self.server.api.get(f"/api/v1/namespaces/{self.namespace}/secrets/{name}")["data"]

    def pod(self):
        return self.server.api.get(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/pg")["spec"]["template"]

    def verifies(self, authority, name):
        for file, data in (("ca", authority), ("server", self.secret("pg-server-tls")["tls.crt"])):
            with open(f"{self.scratch.name}/{file}.crt", "wb") as f:
                f.write(base64.b64decode(data))
        command = ["openssl", "verify", "-purpose", "sslserver", "-CAfile", "ca.crt", "-verify_hostname", name, "server.crt"]
        return subprocess.run(command, cwd=self.scratch.name, capture_output=True, timeout=30, check=False).returncode == 0

    def test_a_new_name_keeps_the_authority_that_the_other_site_trusts(self):
        for job in (True, False):
            with self.subTest(job=job):
                self.setUp()
                values = {**GENERATE, "mainstay.secretsJob": job, "mainstay.image.repository": "registry.example.org/agent"}
                self.apply(CHART, values)
                first, pod = self.secret("pg-server-tls"), self.pod()
                names = (f"pg-source.{self.namespace}.svc", f"pg.{self.namespace}.svc", "pg.example.org")
                self.assertEqual([self.verifies(first["ca.crt"], name) for name in names], [True, True, False])
                self.apply(CHART, values)
                self.assertEqual((self.secret("pg-server-tls"), self.pod()), (first, pod))
                self.apply(CHART, {**values, "postgresql.serverTls.names[0]": "pg.example.org"})
                self.assertEqual([self.verifies(first["ca.crt"], name) for name in names], [True] * 3)
                self.assertEqual(self.pod() == pod, job, "an agent that may be too old for the Job would not load the new certificate")

    def test_a_release_gets_a_source_and_loses_it_with_the_same_passwords(self):
        for job in (True, False):
            with self.subTest(job=job):
                self.setUp()
                values = {"mainstay.secretsJob": job, "mainstay.image.repository": "registry.example.org/agent"}
                self.apply(CHART, {**values, **APP})
                before = [self.secret("pg-user-app"), self.secret("pg-passwords"), self.pod()]
                self.refused(CHART, {**values, **APP, **SOURCE}, "(pg-user-app, if this release has made that already)")
                notes = self.apply(CHART, {**values, **LOGIN, **SOURCE}).stdout
                for words in ("mainstay source prepare", "mainstay source check", "mainstay promote", f"pg-source.{self.namespace}.svc:5432"):
                    self.assertIn(words, notes)
                self.apply(CHART, {"source.address": ""}, more=("--reuse-values",))
                self.assertEqual([self.secret("pg-user-app"), self.secret("pg-passwords"), self.pod()], before)

    def test_notes_say_why_no_other_site_could_follow(self):
        values = {"service.source.enabled": True, "networkPolicy.strict": True}
        for more, said in (({"tls.enabled": False}, True), ({**GENERATE, "networkPolicy.source[0].ipBlock.cidr": "192.0.2.0/24"}, False)):
            notes = self.apply(CHART, {**values, **more}).stdout
            self.assertEqual([words in notes for words in ("has no certificate", "name it in networkPolicy.source")], [said] * 2)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
