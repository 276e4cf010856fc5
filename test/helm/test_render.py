#!/usr/bin/env python3
"""What the charts render: rights by name, the token in one container, restricted contexts, resources, no secrets in environments,
refusals that name the value. No API server."""
import base64
import functools
import glob
import json
import os
import re
import subprocess
import sys
import tempfile
import unittest

from helmcase import *  # noqa: F403
from everyvalues import EveryValues, config_of, example_at_the_top
from helmcase import CHART, CI, COORDINATOR, LIBRARY, RABBITMQ, REDIS, ROOT, by_name, containers, find, sets, yaml

sys.path.append(os.path.join(ROOT, "test", "integration"))
from system_servers import PG_BIN  # noqa: E402


class EveryPostgresqlValues(EveryValues, Case):
    chart = CHART


class Postgresql(Case):
    """What single values do."""

    def pod(self, *args):
        workload = find(self.helm.template(*args), "StatefulSet")
        return workload["spec"]["template"]

    def test_the_database_container(self):
        template = self.pod()
        self.assertEqual(template["metadata"]["annotations"]["kubectl.kubernetes.io/default-container"], "postgres")
        spec = template["spec"]
        self.assertEqual([c["name"] for c in spec["initContainers"]], ["mainstay-shim", "prepare", "mainstay"])
        self.assertEqual(spec["initContainers"][2]["restartPolicy"], "Always")
        self.assertIs(spec["shareProcessNamespace"], False)  # the shim is process 1, or there is no fence
        database = spec["containers"][0]
        self.assertEqual(database["command"][:2], ["/mainstay/bin/mainstay-shim", "--mode=container"])
        for name in ("livenessProbe", "readinessProbe", "startupProbe"):
            self.assertNotIn(name, database)
        # Agent and shim mean the same places.
        options = dict(o.lstrip("-").split("=", 1) for o in database["command"][1:])
        config = config_of(self.helm.template())
        self.assertEqual(options["socket"], config["shim"]["socket"])
        self.assertEqual(options["data-dir"], config["postgresql"]["data_dir"])
        self.assertEqual(options["bin-dir"], config["postgresql"]["bin_dir"])
        self.assertEqual(options["path"], os.path.dirname(config["postgresql"]["password_file"]))
        agent = spec["initContainers"][2]
        self.assertIn({"name": "MAINSTAY_POSTGRESQL_DATA_DIR", "value": options["data-dir"]}, agent["env"])  # also when the file is emptied
        shared = {m["name"] for m in agent["volumeMounts"]} & {m["name"] for m in database["volumeMounts"]}
        self.assertEqual(shared, {"mainstay-run", "data", "socket", "passwords", "mainstay-server-tls"})
        self.assertNotIn("mainstay-admin", [m["name"] for m in database["volumeMounts"]])  # whoever gets in there may command the agent

    def test_a_user_that_the_image_has_no_name_for(self):
        """initdb wants one. The file is the image's own with a line for the user, made by the image itself."""
        for uid, mounted in ((999, False), (70, True), (1000660000, True), (None, True)):
            spec = self.pod(*sets({"uid": uid, "gid": uid}))["spec"]
            mounts = [m for m in spec["containers"][0]["volumeMounts"] if m["mountPath"] == "/etc/passwd"]
            self.assertEqual(mounts, [{"name": "passwords", "mountPath": "/etc/passwd", "subPath": "passwd", "readOnly": True}] * mounted)
            script = by_name(spec["initContainers"], "prepare")["command"][2]
            self.assertEqual("/etc/mainstay/passwords/passwd" in script, mounted)

    def test_backups(self):
        """The storage's keys are the agent's alone."""
        values = ("--set", "backup.url=s3://bucket/db", "--set", "backup.existingSecret=keys")
        spec = self.pod(*values)["spec"]
        self.assertEqual([c["name"] for c in containers(spec) if any(m["name"] == "mainstay-secrets" for m in c["volumeMounts"])], ["mainstay"])
        spec = self.pod(*values, "--set", "mainstay.rbac.secrets=false")["spec"]
        self.assertEqual([c["name"] for c in containers(spec) if any(m["name"] == "backup" for m in c["volumeMounts"])], ["mainstay"])
        self.assertEqual(by_name(spec["volumes"], "backup")["secret"]["secretName"], "keys")
        self.assertEqual(config_of(self.helm.template(*values))["backup"]["url"], "s3://bucket/db")
        self.assertNotIn("full_interval", config_of(self.helm.template(*values))["backup"], "the agent's own default")
        self.assertEqual(config_of(self.helm.template(*values, "--set", "backup.fullInterval=0s"))["backup"]["full_interval"], "0s")
        self.assertIn("fullInterval", self.helm.refusal(*values, "--set", "backup.fullInterval=weekly"))
        self.assertNotIn("backup", config_of(self.helm.template()))
        restored = config_of(self.helm.template(*values, "--set", "restore.cluster=orders"))["restore"]
        self.assertEqual(restored, {"cluster": "orders", "time": ""})
        self.assertIn("AWS_ACCESS_KEY_ID", self.helm.refusal("--set", "backup.url=s3://bucket/db"))
        self.assertIn("recipients", self.helm.refusal(*values, "--set", "backup.recipients={AGE-SECRET-KEY-1XYZ}"))

    def test_a_tag_that_looks_like_a_number(self):
        """As people type it, without quotes."""
        postgres = by_name(self.pod("--set", "image.tag=17")["spec"]["containers"], "postgres")
        self.assertTrue(postgres["image"].endswith("postgres:17"), postgres["image"])
        self.assertIn("--bin-dir=/usr/lib/postgresql/17/bin", postgres["command"])

    def test_passwords_follow_their_secret(self):
        """Only the agent writes the copy, whose modes libpq accepts."""
        spec = self.pod()["spec"]
        mounts = {c["name"]: {m["mountPath"]: m.get("readOnly", False) for m in c["volumeMounts"]} for c in containers(spec)}
        self.assertEqual((mounts["mainstay"]["/etc/mainstay/secret"], mounts["mainstay"]["/etc/mainstay/passwords"]), (True, False))
        self.assertTrue(mounts["postgres"]["/etc/mainstay/passwords"])
        self.assertNotIn("/etc/mainstay/secret", mounts["postgres"])

    def test_drills(self):
        """A pod and a volume of their own; the storage's keys are not where the database is."""
        values = ("--set", "backup.url=s3://bucket/db", "--set", "backup.existingSecret=keys")
        self.assertNotIn("CronJob", [o["kind"] for o in self.helm.template(*values)])
        job = find(self.helm.template(*values, "--set", "backup.drill.schedule=0 4 * * 0", "--set-json", 'backup.drill.checks=["app=SELECT \'a, b\' IS NOT NULL"]',
                                      "--set", "backup.drill.existingSecret=readers", "--set", "backup.drill.identitySecret=private", "--set", "backup.drill.dump=true",
                                      "--set", "persistence.size=50Gi"), "CronJob")["spec"]
        self.assertEqual((job["schedule"], job["concurrencyPolicy"]), ("0 4 * * 0", "Forbid"))
        pod = job["jobTemplate"]["spec"]["template"]
        self.assertNotIn("mainstay.io/cluster", pod["metadata"]["labels"])  # else it would be a member for services and disruption budget
        spec = pod["spec"]
        for name in ("backup", "restore"):
            self.assertEqual([c["name"] for c in containers(spec) if any(m["name"] == name for m in c["volumeMounts"])], ["drill"], name)
        self.assertEqual(by_name(spec["volumes"], "backup")["secret"]["secretName"], "readers")
        claim = by_name(spec["volumes"], "data")["ephemeral"]["volumeClaimTemplate"]["spec"]
        self.assertEqual(claim["resources"]["requests"]["storage"], "50Gi")
        command = by_name(spec["containers"], "drill")["command"]
        self.assertIn("--check=app=SELECT 'a, b' IS NOT NULL", command)
        self.assertIn("--keep=14", command)
        self.assertEqual([e["name"] for e in by_name(spec["containers"], "drill")["env"]], ["DRILL_RELEASE_NAMESPACE", "DRILL_POD_NAMESPACE"])
        self.assertFalse(spec["automountServiceAccountToken"])
        self.assertIn("checks", self.helm.refusal(*values, "--set", "backup.drill.schedule=0 4 * * 0", "--set", "backup.drill.checks={SELECT 1}"))
        unlimited = find(self.helm.template(*values, "--set", "backup.drill.schedule=0 4 * * 0", "--set", "backup.drill.resources.limits=null"), "CronJob")
        server = by_name(unlimited["spec"]["jobTemplate"]["spec"]["template"]["spec"]["initContainers"], "postgres")
        self.assertEqual(server["resources"], {"requests": {"cpu": "100m", "memory": "256Mi"}})

    def test_backups_without_keys(self):
        """A token that only the storage's login trusts, and a private key: both are the agent's alone."""
        values = ("--set", "backup.url=s3://bucket/db?login=web-identity", "--set", "backup.tokenAudience=sts.amazonaws.com",
                  "--set", "restore.cluster=orders", "--set", "restore.identitySecret=private")
        spec = self.pod(*values)["spec"]
        for name in ("identity", "restore"):
            self.assertEqual([c["name"] for c in containers(spec) if any(m["name"] == name for m in c["volumeMounts"])], ["mainstay"], name)
        self.assertNotIn("backup", [v["name"] for v in spec["volumes"]])
        token = by_name(spec["volumes"], "identity")["projected"]["sources"][0]["serviceAccountToken"]
        self.assertEqual((token["audience"], token["path"]), ("sts.amazonaws.com", "token"))
        config = config_of(self.helm.template(*values))
        self.assertNotIn("credentials", config["backup"])
        self.assertEqual(config["restore"]["identity"], "/etc/mainstay/restore/identity")

    def storage_pods(self, *values):
        """The pods' templates, by the container that needs the storage."""
        objects = self.helm.template("--set", "backup.drill.schedule=0 4 * * 0", *values)
        return {"mainstay": find(objects, "StatefulSet")["spec"]["template"], "drill": find(objects, "CronJob")["spec"]["jobTemplate"]["spec"]["template"]}

    def test_identity_webhooks_skip_the_database(self):
        values = ("--set", "backup.url=s3://bucket/db?login=pod-identity")
        for key, separator in (("eks.amazonaws.com/skip-containers", ","), ("azure.workload.identity/skip-containers", ";")):
            self.assertNotIn(key, self.pod()["metadata"]["annotations"], "no restart for releases without backups")
            for name, pod in self.storage_pods(*values).items():
                skipped = pod["metadata"]["annotations"][key].split(separator)
                self.assertEqual([c["name"] for c in containers(pod["spec"]) if c["name"] not in skipped], [name])
            for own in ("mine", ""):
                for pod in self.storage_pods(*values, "--set-json", "podAnnotations=" + json.dumps({key: own})).values():
                    self.assertEqual(pod["metadata"]["annotations"][key], own)

    def test_backups_on_a_shared_volume(self):
        """The agent (archive, dumps, restores) and the drill write to it; the database does not see it."""
        values = sets({"backup.url": "file:///backups", "backup.existingClaim": "123", "backup.dumps.interval": "24h", "restore.cluster": "orders"})
        for name, pod in self.storage_pods(*values).items():
            mounts = {c["name"]: m for c in containers(pod["spec"]) for m in c["volumeMounts"] if m["name"] == "backup-storage"}
            self.assertEqual(mounts, {name: {"name": "backup-storage", "mountPath": "/backups"}})
            self.assertEqual(by_name(pod["spec"]["volumes"], "backup-storage")["persistentVolumeClaim"], {"claimName": "123"})
        self.assertNotIn("credentials", config_of(self.helm.template(*values))["backup"])
        self.assertEqual(self.pod("--set", "backup.existingClaim=shared"), self.pod(), "no URL: no backups")
        self.assertIn("backup.existingClaim: a ReadWriteMany claim", self.helm.refusal("--set", "backup.url=file:///backups"))
        for url in ("file://backups", "file:///backups/db", "file:///var/lib/postgresql", "s3://bucket/db"):
            self.assertIn("set backup.url=file:///backups", self.helm.refusal(*sets({"backup.url": url, "backup.existingClaim": "shared"})))

    def test_alerts(self):
        """Prometheus accepts them; what they tell to run names this release."""
        self.assertNotIn("PrometheusRule", [o["kind"] for o in self.helm.template()])
        for backup, count in (((), 8), (("--set", "backup.url=s3://bucket/db", "--set", "backup.existingSecret=keys"), 14)):
            rule = find(self.helm.template("--set", "alerts.enabled=true", "--set", "alerts.labels.release=prometheus", *backup), "PrometheusRule")
            self.assertEqual(rule["metadata"]["labels"]["release"], "prometheus")
            alerts = [r for r in rule["spec"]["groups"][0]["rules"] if "alert" in r]
            self.assertEqual(len(alerts), count)
            for alert in alerts:
                self.assertRegex(alert["annotations"]["description"], r"`kubectl exec -n db statefulset/pg -c mainstay -- mainstay [a-z]+")
            with tempfile.NamedTemporaryFile("w", suffix=".yaml") as f:
                yaml.safe_dump(rule["spec"], f)
                f.flush()
                done = subprocess.run(["promtool", "check", "rules", f.name], capture_output=True, text=True, timeout=30, check=False)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_grace_period(self):
        def wait(pod):
            return next(int(o.partition("=")[2]) for o in pod["containers"][0]["command"] if o.startswith("--term-wait="))
        pod = self.pod()["spec"]
        self.assertEqual((pod["terminationGracePeriodSeconds"], wait(pod)), (60 + 12 + 60 + 15, 60 + 12))
        self.assertEqual(self.pod(*sets({"mainstay.shim.stopTimeout": 300}))["spec"]["terminationGracePeriodSeconds"], 60 + 327)
        # A period that was enough before there was a wait for the others still is.
        for given, others in ((87, 0), (100, 13), (400, 60)):
            pod = self.pod(*sets({"mainstay.terminationGracePeriodSeconds": given}))["spec"]
            self.assertEqual((pod["terminationGracePeriodSeconds"], wait(pod)), (given, others + 12))
        self.assertIn("in the middle of its shutdown", self.helm.refusal(*sets({"mainstay.terminationGracePeriodSeconds": 30})))

    def test_only_what_cannot_be_reloaded_restarts(self):
        def mark(*args):
            return self.pod(*sets({"postgresql.databases.a.owner": "a"}), *args)
        before = mark()
        self.assertEqual(before, mark())
        for reloaded in ({"postgresql.parameters.work_mem": "8MB"}, {"postgresql.hba[0]": "host all all all scram-sha-256"}, {"postgresql.users.b.connectionLimit": 3},
                         {"postgresql.users.a.connectionLimit": 3}, {"postgresql.databases.b.owner": "a"}, {"postgresql.users.b.options[0]": "nologin"}, {"mainstay.log.level": "debug"},
                         {"mainstay.metrics.maxSamples": 5}, {"mainstay.metrics.queriesPrefix": "x_"}, {"mainstay.http.patroni": False},
                         {"mainstay.audit.databaseLogRate": 5}, {"postgresql.slotWalCap": "1GB"}, {"mainstay.durability": "async"}, {"mainstay.probe.interval": "500ms"}, {"instances": 5}):
            with self.subTest(reloaded=reloaded):
                self.assertEqual(mark(*sets(reloaded)), before)
        for restarting in ({"postgresql.parameters.shared_buffers": "1GB"}, {"postgresql.parameters.Max_Connections": 10},
                           {"postgresql.parameters.max_active_replication_origins": 20}, {"postgresql.parameters.max_repack_replication_slots": 2},
                           {"mainstay.election.profile": "fast"}, {"mainstay.syncCount": 2}, {"mainstay.log.format": "text"},
                           {"mainstay.audit.databaseLog": False}, {"mainstay.http.tls": True}):
            with self.subTest(restarting=restarting):
                self.assertNotEqual(mark(*sets(restarting)), before)

    def test_parameters_that_need_a_restart_are_the_servers(self):
        server = os.path.join(os.environ.get("MAINSTAY_PG_BIN", PG_BIN), "postgres")
        if not os.path.exists(server):
            self.skipTest("no PostgreSQL here")
        done = subprocess.run(["setpriv", "--reuid=65534", "--clear-groups", server, "--describe-config"] if os.geteuid() == 0 else [server, "--describe-config"],
                              stdout=subprocess.PIPE, text=True, timeout=20, check=True)
        real = {line.split("\t")[0] for line in done.stdout.splitlines() if line.split("\t")[1].upper() == "POSTMASTER"}
        with open(os.path.join(CHART, "templates", "_helpers.tpl"), encoding="utf-8") as f:
            ours = set(re.search(r"restartParameters\" -}}\n{{ \" \" }}(.*?){{", f.read(), re.S).group(1).split())
        # Those that Mainstay keeps are refused as parameters: they cannot be there.
        kept = {"data_directory", "external_pid_file", "hba_file", "hot_standby", "ident_file", "listen_addresses", "port", "unix_socket_directories",
                "unix_socket_group", "unix_socket_permissions", "wal_log_hints"} | {n for n in real if n.startswith("recovery_target")}
        self.assertEqual(real - kept - ours, set())

    def test_parameters_keep_their_text(self):
        config = config_of(self.helm.template(*sets({"postgresql.parameters.max_connections": 10000000, "postgresql.parameters.log_connections": True,
                                                     "postgresql.parameters.jit": False, "postgresql.parameters.seq_page_cost": 0.5})))
        self.assertEqual(config["postgresql"]["parameters"],
                         {"max_connections": "10000000", "log_connections": "on", "jit": "off", "seq_page_cost": "0.5"})

    def test_the_article(self):
        """Two instances of 30 GiB, users and databases, pg_hba, resources, tolerations, parameters."""
        objects = self.helm.secrets("-f", os.path.join(CHART, "examples", "zalando-style.yaml"), release="acid")
        workload = find(objects, "StatefulSet")
        self.assertEqual(workload["spec"]["replicas"], 2)
        self.assertEqual(workload["spec"]["volumeClaimTemplates"][0]["spec"]["resources"]["requests"]["storage"], "30Gi")
        spec = workload["spec"]["template"]["spec"]
        self.assertIn({"key": "postgres", "operator": "Exists", "effect": "NoSchedule"}, spec["tolerations"])
        self.assertEqual(by_name(spec["containers"], "postgres")["resources"]["limits"], {"cpu": "1", "memory": "500Mi"})
        config = config_of(objects)["postgresql"]
        self.assertEqual(by_name(config["users"], "zalando"),
                         {"name": "zalando", "superuser": True, "createdb": True, "password_file": "/etc/mainstay/users/zalando"})
        self.assertEqual(by_name(config["users"], "reporting"), {"name": "reporting", "login": False})
        self.assertEqual(by_name(config["databases"], "bar"), {"name": "bar", "owner": "foo_user", "extensions": ["pg_trgm", "pgcrypto"]})
        self.assertEqual(config["parameters"]["shared_buffers"], "64MB")
        self.assertEqual(len(config["hba"]), 2)
        secret = find(objects, "Secret", "acid-user-foo-user")
        self.assertRegex(base64.b64decode(secret["data"]["uri"]).decode(), r"^postgresql://foo_user:[A-Za-z0-9]{32}@acid\.db\.svc:5432/bar$")
        projected = by_name(spec["volumes"], "users")["projected"]["sources"]
        self.assertEqual([s["secret"]["items"][0]["path"] for s in projected], ["foo_user", "grafana", "zalando"])

    def test_an_owner_is_a_role(self):
        objects = self.helm.secrets(*sets({"postgresql.databases.app.owner": "app"}))
        self.assertEqual(config_of(objects)["postgresql"]["users"], [{"name": "app", "password_file": "/etc/mainstay/users/app"}])
        self.assertIn("-U app -d app", find(objects, "Pod")["spec"]["containers"][0]["command"][2])

    def test_given_secrets_are_used_and_none_made(self):
        objects = self.helm.secrets(*sets({"postgresql.existingSecret": "p", "mainstay.tls.existingSecret": "t", "postgresql.users.a.existingSecret": "u",
                                            "postgresql.users.a.existingSecretKey": "k"}))
        self.assertFalse([o for o in objects if o["kind"] == "Secret"])
        volumes = find(objects, "StatefulSet")["spec"]["template"]["spec"]["volumes"]
        self.assertEqual(by_name(volumes, "password-secret")["secret"]["secretName"], "p")
        self.assertEqual(by_name(volumes, "mainstay-tls")["secret"]["secretName"], "t")
        self.assertEqual(by_name(volumes, "users")["projected"]["sources"], [{"secret": {"name": "u", "optional": True, "items": [{"key": "k", "path": "a"}]}}])

    def test_certificates(self):
        secret = find(self.helm.secrets(), "Secret", "pg-tls")["data"]
        folder = self.scratch.name
        for key, value in secret.items():
            with open(os.path.join(folder, key), "wb") as f:
                f.write(base64.b64decode(value))

        def openssl(*args):
            return subprocess.run(["openssl", *args], cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=20).stdout
        for purpose in ("sslserver", "sslclient"):
            for name in ("agent.pg.mainstay", "pg-1.pg-members.db.svc"):
                self.assertIn("tls.crt: OK", openssl("verify", "-CAfile", "ca.crt", "-purpose", purpose, "-verify_hostname", name, "tls.crt"))
        self.assertNotIn("tls.crt: OK", openssl("verify", "-CAfile", "ca.crt", "-verify_hostname", "agent.other.mainstay", "tls.crt"))

    def test_members_of_a_restored_namespace_find_each_other(self):
        self.assertEqual([m["peer"] for m in config_of(self.helm.template())["members"]], [f"pg-{i}.pg-members:7400" for i in range(3)])

    def test_image_volume(self):
        spec = self.pod(*sets({"mainstay.shim.imageVolume": True, "mainstay.image.tag": "dev"}))["spec"]
        self.assertEqual([c["name"] for c in spec["initContainers"]], ["prepare", "mainstay"])
        self.assertEqual(by_name(spec["volumes"], "mainstay-shim")["image"], {"reference": "docker.io/mainstay/agent:dev", "pullPolicy": "Never"})
        self.assertIn({"name": "mainstay-shim", "mountPath": "/mainstay", "readOnly": True}, spec["containers"][0]["volumeMounts"])

    def test_network_policy(self):
        policy = find(self.helm.template(*sets({"networkPolicy.enabled": True})), "NetworkPolicy", "pg")["spec"]
        self.assertEqual(policy["policyTypes"], ["Ingress", "Egress"])
        ports = [[p["port"] for p in rule["ports"]] for rule in policy["ingress"]]
        self.assertEqual(ports, [[5432, 7400], [7400], [5432], [7401]])
        self.assertEqual([[p["port"] for p in rule["ports"]] for rule in policy["egress"]], [[53, 53, 5353, 5353], [5432, 7400], [443, 6443, 8443, 16443]])
        coordinator = find(self.helm.template(*sets({"clusters[0].name": "pg", "networkPolicy.enabled": True}), chart=COORDINATOR), "NetworkPolicy", "pg")["spec"]
        self.assertEqual(coordinator["egress"][0], policy["egress"][0])  # DNS, also OpenShift's
        # Never everybody to the agents' own port.
        for rule in policy["ingress"]:
            self.assertTrue("from" in rule or 7400 not in [p["port"] for p in rule["ports"]])

    def test_protocols_for_a_service_mesh(self):
        """It reads into what is declared as http or grpc: nothing that speaks TLS may be."""
        for tls, http in ((False, "http"), (True, "tcp")):
            members = find(self.helm.template(*sets({"mainstay.http.tls": tls})), "Service", "pg-members")["spec"]["ports"]
            self.assertEqual({p["port"]: p["appProtocol"] for p in members}, {5432: "tcp", 7400: "tcp", 7401: http})
        coordinator = find(self.helm.template(*sets({"clusters[0].name": "pg"}), chart=COORDINATOR), "Service")["spec"]["ports"]
        self.assertEqual([p["appProtocol"] for p in coordinator], ["tcp"])

    def test_who_may_change_something_by_http(self):
        self.assertEqual(config_of(self.helm.template())["http"], {"patroni": True, "patroni_metrics": False, "tls": False})
        self.assertFalse([v for v in self.pod()["spec"]["volumes"] if v["name"] == "mainstay-http"])
        objects = self.helm.secrets(*sets({"mainstay.http.user": "admin", "mainstay.http.allow[0]": "10.0.0.0/8", "mainstay.metrics.patroni": True}))
        self.assertEqual(config_of(objects)["http"], {"patroni": True, "patroni_metrics": True, "tls": False, "user": "admin",
                                                      "password_file": "/etc/mainstay/http/password", "allow": ["10.0.0.0/8"]})
        secret = find(objects, "Secret", "pg-http")["data"]
        self.assertEqual(base64.b64decode(secret["username"]), b"admin")
        self.assertRegex(base64.b64decode(secret["password"]).decode(), "^[A-Za-z0-9]{32}$")
        spec = find(objects, "StatefulSet")["spec"]["template"]["spec"]
        self.assertEqual(by_name(spec["volumes"], "mainstay-http")["secret"],
                         {"secretName": "pg-http", "defaultMode": 0o440, "items": [{"key": "password", "path": "password"}]})
        self.assertEqual([c["name"] for c in containers(spec) if "mainstay-http" in [m["name"] for m in c["volumeMounts"]]], ["mainstay"])
        objects = self.helm.secrets(*sets({"mainstay.http.user": "admin", "mainstay.http.existingSecret": "mine", "mainstay.http.existingSecretKey": "k"}))
        self.assertFalse([o for o in objects if o["kind"] == "Secret" and o["metadata"]["name"] == "pg-http"])
        volumes = find(objects, "StatefulSet")["spec"]["template"]["spec"]["volumes"]
        self.assertEqual(by_name(volumes, "mainstay-http")["secret"],
                         {"secretName": "mine", "defaultMode": 0o440, "items": [{"key": "k", "path": "password"}]})

    def test_own_queries(self):
        objects = self.helm.template("-f", os.path.join(CI, "maximal-values.yaml"), "--kube-version", "1.35.0")
        config = config_of(objects)
        self.assertEqual(config["metrics"], {
            "collect": ["bloat_table"], "omit": ["stat_statements"], "databases": ["app", "tenant_*"], "queries": "/etc/mainstay/config/queries.yaml",
            "queries_prefix": "cnpg_", "slow_interval": "5m", "query_timeout": "3s", "max_samples": 5000, "max_family_samples": 500})
        files = next(o for o in objects if o["kind"] == "ConfigMap" and o["metadata"]["name"].endswith("-config"))["data"]
        self.assertEqual(sorted(files), ["mainstay.yaml", "queries.yaml", "secret-files.json"])
        query = yaml.safe_load(files["queries.yaml"])["pg_orders"]
        self.assertEqual([list(m) for m in query["metrics"]], [["status"], ["orders"]])  # in their order
        self.assertIn("public.orders", query["query"])
        objects = self.helm.template(*sets({"mainstay.metrics.existingQueries": "mine", "mainstay.metrics.queriesKey": "q.yml", "mainstay.rbac.secrets": False}))
        self.assertEqual(config_of(objects)["metrics"]["queries"], "/etc/mainstay/queries/q.yml")
        spec = find(objects, "StatefulSet")["spec"]["template"]["spec"]
        self.assertEqual(by_name(spec["volumes"], "mainstay-queries")["configMap"],
                         {"name": "mine", "defaultMode": 0o440, "items": [{"key": "q.yml", "path": "q.yml"}]})
        self.assertIn({"name": "mainstay-queries", "mountPath": "/etc/mainstay/queries", "readOnly": True},
                      by_name(spec["initContainers"], "mainstay")["volumeMounts"])

    def test_update_strategies(self):
        spec = find(self.helm.template(), "StatefulSet")["spec"]
        self.assertEqual((spec["podManagementPolicy"], spec["updateStrategy"]), ("Parallel", {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}))
        self.assertEqual(find(self.helm.template(*sets({"updateStrategy.type": "OnDelete"})), "StatefulSet")["spec"]["updateStrategy"], {"type": "OnDelete"})


class Refusals(Case):
    """Mistakes are told by name, by every Helm."""

    def refused(self, values, *words, release=None):
        for helm in self.each():
            text = helm.refusal(*sets(values), *(["--name-template", release] if release else []))
            for word in words:
                self.assertIn(word, text)

    def test_typos(self):
        self.refused({"instnces": 2}, "instnces")
        self.refused({"mainstay.election.lok": "lease"}, "lok")
        self.refused({"postgresql.paramters.work_mem": "8MB"}, "paramters")
        self.refused({"postgresql.users.a.option[0]": "superuser"}, "option")
        self.refused({"service.primary.prt": 1}, "prt")

    def test_values_out_of_bounds(self):
        self.refused({"instances": 0}, "instances")
        self.refused({"mainstay.election.lock": "zookeeper"}, "lock")
        self.refused({"mainstay.durability": "best"}, "durability")
        self.refused({"postgresql.users.a.options[0]": "root"}, "users")
        self.refused({"persistence.size": "10 GB"}, "size")
        self.refused({"persistence": None}, "persistence.size is empty")  # a section whose lines are all comments
        self.refused({"mainstay.election.timings.renew": "2"}, "renew")
        self.refused({"persistence.accessModes[0]": "ReadWriteMany"}, "accessModes")
        self.refused({"mainstay.http.allow[0]": "somewhere"}, "allow")
        self.refused({"mainstay.http.user": "a:b"}, "user")
        self.refused({"mainstay.metrics.maxSamples": 0}, "maxSamples")
        self.refused({"mainstay.metrics.queries.q.query": "SELECT 1"}, "metrics")

    def test_names(self):
        self.refused({"fullnameOverride": "x" * 38}, "fullnameOverride")
        self.refused({"postgresql.users.mainstay_repl.connectionLimit": 1}, "Mainstay's own")
        self.refused({"postgresql.users.a_b.connectionLimit": 1, "postgresql.users.a-b.connectionLimit": 1}, "the same Secret")
        for helm in self.each():
            done = helm.run("template", "y" * 45, CHART, check=False)
            self.assertIn("has 45 characters", done.stderr)

    def test_contradictions(self):
        self.refused({"mainstay.tls.certManager.enabled": True, "mainstay.tls.existingSecret": "x"}, "exclude each other")
        self.refused({"mainstay.tls.certManager.enabled": True}, "issuerRef.name")
        self.refused({"mainstay.http.existingSecret": "x"}, "mainstay.http.user")
        self.refused({"mainstay.metrics.existingQueries": "x", "mainstay.metrics.queries.q.query": "SELECT 1", "mainstay.metrics.queries.q.metrics[0].x.usage": "GAUGE"},
                     "exclude each other")

    def test_old_clusters(self):
        for helm in self.each():
            self.assertIn("1.28", helm.refusal("--kube-version", "1.28.9"))


class Charts(Case):
    """The charts themselves."""

    def test_every_value_has_a_comment(self):
        for chart in (CHART, REDIS, LIBRARY, COORDINATOR):
            with open(os.path.join(chart, "values.yaml"), encoding="utf-8") as f:
                lines = f.read().splitlines()
            for i, line in enumerate(lines):
                if not re.match(r"^( {2})*[a-zA-Z]+:", line) or re.match(r"^( {2})*[a-zA-Z]+:$", line):
                    continue  # a section is told by its members
                above = i - 1
                while re.match(r"^( {2})*[a-zA-Z]+:", lines[above]) and lines[above].strip() and not lines[above].strip().startswith("#"):
                    above -= 1  # one comment for a group
                self.assertRegex(lines[above], r"^\s*#", f"{chart}/values.yaml:{i + 1}: {line}")

    def test_schemas_know_every_value(self):
        def walk(values, schema, top, where):
            for key, value in values.items():
                self.assertIn(key, schema.get("properties", {}), f"{where}: no {key} in the schema")
                below = schema["properties"][key]
                while "$ref" in below:
                    below = functools.reduce(dict.__getitem__, below["$ref"].split("/")[1:], top)
                if isinstance(value, dict) and "properties" in below:
                    walk(value, below, top, f"{where}.{key}")
        for chart in (CHART, REDIS, LIBRARY, COORDINATOR):
            with open(os.path.join(chart, "values.yaml"), encoding="utf-8") as f, open(os.path.join(chart, "values.schema.json"), encoding="utf-8") as g:
                schema = json.load(g)
                walk(yaml.safe_load(f), schema, schema, os.path.basename(chart))

    def test_the_other_examples_at_the_top_of_the_values_render(self):
        self.assertEqual(config_of(self.helm.template("-f", example_at_the_top(LIBRARY, self.scratch.name, "mainstay")))["durability"], "strict")
        coordinator = find(self.helm.template("-f", example_at_the_top(COORDINATOR, self.scratch.name), chart=COORDINATOR), "Deployment")
        self.assertEqual(coordinator["spec"]["template"]["spec"]["nodeSelector"], {"pool": "databases"})

    def test_templates_of_the_library_have_its_name(self):
        for path in glob.glob(f"{LIBRARY}/templates/*.tpl"):
            with open(path, encoding="utf-8") as f:
                for name in re.findall(r'define "([^"]+)"', f.read()):
                    self.assertTrue(name.startswith("mainstay."), f"{path}: {name}")

    def test_package_stands_alone(self):
        for helm in self.each():
            for chart in (CHART, REDIS, RABBITMQ, COORDINATOR):
                out = os.path.join(self.scratch.name, helm.version)
                values = sets({"clusters[0].name": "pg"}) if chart == COORDINATOR else []
                helm.run("package", chart, "--destination", out)
                packed = glob.glob(f"{out}/{os.path.basename(chart)}-*.tgz")
                self.assertEqual(len(packed), 1)
                strip = [o for o in helm.template(*values, chart=packed[0]) if o["kind"] != "Secret"]
                self.assertEqual(strip, [o for o in helm.template(*values, chart=chart) if o["kind"] != "Secret"])

    def test_the_test_bed_has_images_for_the_defaults(self):
        sys.path.append(os.path.join(os.path.dirname(os.path.dirname(LIBRARY)), "image"))
        import image
        made = {image.archive.full_name(image.server_of(name).tag) for name in image.CURRENT}
        wanted = [(CHART, {}), (REDIS, {}), (REDIS, {"engine": "valkey"}), (RABBITMQ, {})]
        objects = [find(self.helm.template(*sets(values), chart=chart), "StatefulSet") for chart, values in wanted]
        self.assertEqual({o["spec"]["template"]["spec"]["containers"][0]["image"] for o in objects}, made)

    def test_notes(self):
        for helm in self.each():
            done = helm.run("install", "pg", CHART, "--dry-run=client", "--namespace", "db", *sets({"postgresql.databases.app.owner": "app"}), check=False)
            if "unreachable" in done.stderr or "refused" in done.stderr:  # Helm 4 wants a server even so; test_server.py looks there
                continue
            self.assertIn("pg.db.svc:5432", done.stdout)
            self.assertIn("get secret pg-user-app", done.stdout)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
