#!/usr/bin/env python3
"""The charts in the place of Bitnami's: their names and keys (Rendered), and what a real API server and the Job make of an installed release (Installed).
test/cluster/test_bitnami_pods.py has the data."""
import base64
import json
import pathlib
import re
import unittest

import parents
from helmcase import CHART, RABBITMQ, REDIS, Case, by_name, find, sets, yaml
from test_gitops import Live

BLOG = {"auth": {"username": "blog", "database": "blog"}}
ON = {"bitnami.enabled": True, "instances": 1}
DIGEST = "sha256:" + "0123456789abcdef" * 4


def names(objects, kind):
    return {o["metadata"]["name"] for o in objects if o["kind"] == kind}


def server_of(workload):
    return workload["spec"]["template"]["spec"]["containers"][0]


def roles_of(objects):
    """Role -> the Secret and the key of its password."""
    config = next(o["data"] for o in objects if "secret-files.json" in o.get("data", {}))
    return {file["path"].rsplit("/", 1)[1]: (file["secret"], file["key"]) for file in json.loads(config["secret-files.json"])["files"]}


class Rendered(Case):
    def render(self, values, chart=CHART, **more):
        return self.helm.template(*sets({**ON, **values}), chart=chart, **more)

    def test_names(self):
        for chart, values, release, workload, services, roles in (
                (CHART, {"auth.username": "blog"}, "r", "r-postgresql", {"r-postgresql", "r-postgresql-hl"},
                 {"blog": ("r-postgresql", "password"), "postgres": ("r-postgresql", "postgres-password")}),
                (CHART, {"architecture": "replication", "global.postgresql.auth.existingSecret": "own", "auth.secretKeys.adminPasswordKey": "root"}, "my-postgresql",
                 "my-postgresql-primary", {"my-postgresql-primary", "my-postgresql-primary-hl", "my-postgresql-read"}, {"postgres": ("own", "root")}),
                (CHART, {"nameOverride": "db", "auth.username": "blog", "auth.enablePostgresUser": False}, "r", "r-db", {"r-db"}, {"blog": ("r-db", "password")}),
                (REDIS, {}, "r", "r-redis-master", {"r-redis-master", "r-redis-replicas", "r-redis-headless"}, {"default": ("r-redis", "redis-password")}),
                (REDIS, {"auth.enabled": False}, "r", "r-redis-master", {"r-redis-master"}, {}),
                (REDIS, {"engine": "valkey", "fullnameOverride": "kv"}, "r", "kv-primary", {"kv-primary", "kv-headless"}, {"default": ("kv", "valkey-password")})):
            with self.subTest(values):
                objects = self.render(values, chart, release=release)
                self.assertEqual((names(objects, "StatefulSet"), roles_of(objects)), ({workload}, roles))
                self.assertLessEqual(services, names(objects, "Service"))

    def test_keys_take_effect(self):
        objects = self.render({"primary.persistence.size": "3Gi", "primary.persistence.storageClass": "fast", "primary.service.ports.postgresql": 5433,
                               "primary.resourcesPreset": "small", "primary.nodeSelector.disk": "ssd", "metrics.enabled": False,
                               "image.repository": "bitnamilegacy/postgresql", "image.tag": "16.4.0-debian-12-r3"})
        workload = find(objects, "StatefulSet")
        self.assertEqual(workload["spec"]["volumeClaimTemplates"][0]["spec"],
                         {"accessModes": ["ReadWriteOnce"], "storageClassName": "fast", "resources": {"requests": {"storage": "3Gi"}}})
        self.assertEqual((server_of(workload)["image"], server_of(workload)["resources"]["limits"]["memory"]), ("docker.io/library/postgres:16-bookworm", "768Mi"))
        self.assertEqual(workload["spec"]["template"]["spec"]["nodeSelector"], {"disk": "ssd"})
        self.assertEqual(find(objects, "Service", "pg-postgresql")["spec"]["ports"][0]["port"], 5433)
        self.assertEqual(server_of(find(self.render({"image.tag": "17.6.0"}), "StatefulSet"))["image"], "docker.io/library/postgres:17-bookworm")

    def test_images(self):
        for values, image in (({"global.imageRegistry": "mirror.example/hub", "image.registry": "old.example/x", "image.repository": "bitnamilegacy/postgresql"},
                               "mirror.example/hub/library/postgres:16-bookworm"),
                              ({"image.registry": "mirror.example", "image.repository": "hub/library/postgres"}, "mirror.example/hub/library/postgres:16-bookworm"),
                              ({"image.repository": "mirror.example/after-bitnami/library/postgres"}, "mirror.example/after-bitnami/library/postgres:16-bookworm"),
                              ({"image.registry": "public.ecr.aws", "image.repository": "bitnami/postgresql"}, "docker.io/library/postgres:16-bookworm"),
                              ({"image.tag": f"16.4-bookworm@{DIGEST}"}, f"docker.io/library/postgres@{DIGEST}")):
            with self.subTest(values):
                self.assertEqual(server_of(find(self.render({"image.tag": "16.4.0-debian-12-r3", **values}), "StatefulSet"))["image"], image)

    def test_openshift_chooses_the_user_where_it_did_for_bitnami(self):
        mode, there = "global.compatibility.openshift.adaptSecurityContext", ("--api-versions", "security.openshift.io/v1")
        for chart, off in ((CHART, "primary.containerSecurityContext.enabled"), (REDIS, "master.containerSecurityContext.enabled"), (RABBITMQ, "containerSecurityContext.enabled")):
            for values, flags, user in (({}, there, None), ({mode: "force"}, (), None), ({mode: "disabled", off: False}, there, None),
                                        ({mode: "disabled"}, there, 1001), ({off: False}, (), 1001), ({"uid": 1234}, there, 1234)):
                with self.subTest(chart=chart, values=values):
                    text = json.dumps(self.helm.template(*sets({**ON, "uid": 1001, "gid": 1001, **values}), *flags, chart=chart, job=True))
                    self.assertEqual((set(re.findall(r'"runAsUser": (\d+)', text)), '"fsGroup"' in text), ({str(user)} if user else set(), bool(user)))
                    self.assertNotIn('"enabled": false', text)

    def test_labels_and_templates_reach_the_pods(self):
        labels = {"podLabels": {"of": "{{ .Release.Name }}"}, "podAnnotations": {"in": "{{ .Release.Namespace }}"}}
        claim = {"persistence": {"existingClaim": "{{ .Release.Name }}-data"}}
        for server, pods in (("postgresql", {"primary": {**labels, **claim}}), ("redis", {"master": labels}), ("rabbitmq", labels)):
            with self.subTest(server):
                chart = parents.after(self.scratch.name, server, {"commonLabels": {"team": "a", "chart": "{{ .Chart.Name }}"}, **pods})
                workload = find(self.helm.template(chart=chart, release="r"), "StatefulSet")
                pod = workload["spec"]["template"]["metadata"]
                self.assertLessEqual({"team": "a", "chart": server, "of": "r"}.items(), pod["labels"].items())
                self.assertEqual((pod["annotations"]["in"], workload["metadata"]["labels"]["chart"], "{{" in json.dumps(workload)), ("db", server, False))

    def test_refusals_name_the_keys_below_an_alias(self):
        chart = parents.parent(self.scratch.name, "db", {"db": {"bitnami": {"enabled": True}}}, CHART, "postgresql")
        for values, words in (({"db.primary.configuration": "x"}, "db.primary.configuration has no effect in this chart: set db.postgresql.parameters"),
                              ({"db.primary.containerSecurityContext.runAsUser": 5}, "set db.uid, db.gid and db.containerSecurityContext"),
                              ({"db.bitnami.enabled": False, "db.auth.username": "blog"}, "db.auth is read only with db.bitnami.enabled=true")):
            self.assertIn(words, self.helm.refusal(*sets(values), chart=str(chart)))

    def test_rabbitmq(self):
        objects = self.render({"replicaCount": 3, "clusterDomain": "k8s.example", "servicenameOverride": "nodes", "auth.existingErlangSecret": "own", "service.type": "NodePort",
                               "service.ports.amqp": 5673, "image.repository": "bitnamilegacy/rabbitmq", "image.tag": "3.13.7-debian-12-r5"}, RABBITMQ, release="r")
        spec, service = find(objects, "StatefulSet", "r-rabbitmq")["spec"], find(objects, "Service", "r-rabbitmq")["spec"]
        broker, node = spec["template"]["spec"]["containers"][0], "rabbit@$(MAINSTAY_POD).r-rabbitmq-nodes.db.svc.k8s.example"
        self.assertEqual((spec["replicas"], broker["image"], by_name(broker["env"], "RABBITMQ_NODENAME")["value"]), (3, "docker.io/library/rabbitmq:3.13-management", node))
        self.assertIn(f"--data-dir=/bitnami/rabbitmq/mnesia/{node}", broker["command"])
        self.assertEqual(by_name(spec["template"]["spec"]["volumes"], "cookie")["secret"]["secretName"], "own")
        self.assertEqual((service["type"], [(p["name"], p["port"], p["targetPort"]) for p in service["ports"]]),
                         ("NodePort", [("amqp", 5673, "amqp"), ("http-stats", 15672, "stats")]))
        # Bitnami's pods have only these labels, and stay members until they are replaced.
        labels = {"app.kubernetes.io/name": "rabbitmq", "app.kubernetes.io/instance": "r"}
        self.assertEqual([spec["selector"]["matchLabels"], service["selector"], find(objects, "Service", "r-rabbitmq-nodes")["spec"]["selector"],
                          find(objects, "NetworkPolicy", "r-rabbitmq")["spec"]["ingress"][0]["from"][0]["podSelector"]["matchLabels"]], [labels] * 4)
        ending = [(o["spec"].get("template") or o)["metadata"]["labels"] for o in self.render({}, RABBITMQ, release="r", job=True) if o["kind"] in ("Job", "Pod")]
        self.assertEqual({pod["app.kubernetes.io/name"] for pod in ending}, {"rabbitmq-job"})
        self.assertEqual(find(objects, "NetworkPolicy", "r-rabbitmq-test-pods")["spec"]["podSelector"]["matchLabels"]["app.kubernetes.io/name"], "rabbitmq-job")
        for values, replicas, policy in (({"replicaCount": 1}, 1, "OrderedReady"), ({"replicaCount": 1, "instances": 3}, 3, "Parallel"),
                                         ({"podManagementPolicy": "Parallel"}, 1, "Parallel")):
            spec = find(self.render(values, RABBITMQ), "StatefulSet")["spec"]
            self.assertEqual((spec["replicas"], spec["podManagementPolicy"]), (replicas, policy))

    def test_rabbitmqs_resources_are_as_they_were(self):
        for values, resources, counts in (
                ({"resourcesPreset": "none"}, {}, False),
                ({"resourcesPreset": "micro", "rabbitmq.parameters.vm_memory_high_watermark\\.relative": "0.8"},
                 {"requests": {"cpu": "250m", "memory": "256Mi"}, "limits": {"cpu": "375m", "memory": "384Mi"}}, True),
                ({"resourcesPreset": "micro", "resources.limits.memory": "512Mi", "resources.limits.cpu": "250m"},
                 {"requests": {}, "limits": {"cpu": "250m", "memory": "512Mi"}}, False),
                ({"resources.requests.memory": "4Gi"}, {"requests": {"cpu": "500m", "memory": "4Gi"}, "limits": {}}, False)):
            with self.subTest(values):
                objects = self.render(values, RABBITMQ)
                self.assertEqual((server_of(find(objects, "StatefulSet"))["resources"], "total_memory_available_override_value" in json.dumps(objects)), (resources, counts))

    def test_no_key_is_ignored(self):
        for chart, values, words in (
                (CHART, {"metrics.enabled": True}, "metrics.enabled has no effect in this chart: the agent serves"),
                (CHART, {"primary.extendedConfiguration": "work_mem=8MB"}, "set postgresql.parameters"),
                (CHART, {"primary.persistence.enabled": False}, "always has a volume"),
                (CHART, {"auth.userName": "blog"}, "add it to bitnami.parentKeys"),
                (CHART, {"instanzes": 3}, "instanzes has no effect"),
                (CHART, {"architecture": "replication", "readReplicas.replicaCount": 2}, "then set that to 3"),
                (CHART, {"primary.persistence.size": "3Gi", "persistence.size": "4Gi"}, "the same setting"),
                (CHART, {"image.registry": "mirror.example", "image.repository": "bitnami/postgresql"}, "your copy of docker.io/library/postgres"),
                (CHART, {"image.repository": "mirror.example/hub/bitnamilegacy/postgresql"}, "such as mirror.example/hub/library/postgres"),
                (CHART, {"global.imageRegistry": "mirror.example", "image.repository": "hub/bitnami/postgresql"}, "such as hub/library/postgres"),
                (REDIS, {"image.repository": "mirror.example/redis", "image.tag": "7.2.4-debian-12-r9"}, "copy of Bitnami's image"),
                (CHART, {"image.tag": f"16.4.0-debian-12-r3@{DIGEST}"}, "If that is of Bitnami's image"),
                (REDIS, {"image.digest": DIGEST}, "give its own tag"),
                (CHART, {"bitnami.enabled": False, "image.tag": f"16@{DIGEST}"}, "write that in image.digest"),
                (CHART, {"image.tag": "12.20.0-debian-12-r0"}, "from 13 on, not 12"),
                (CHART, {"namespaceOverride": "data"}, "do not just remove the key"),
                (CHART, {"mainstay.durability": "strict"}, "every write would wait"),
                (CHART, {"backup.enabled": True}, "set backup.url"),
                (CHART, {"backup.urls": "x"}, "backup.urls has no effect"),
                (CHART, {"tls.enabled": True, "tls.certificatesSecret": "own"}, "tls.certificatesSecret has no effect in this chart: set tls.enabled"),
                (CHART, {"persistence.enabled": False}, "set primary.persistence"),
                (REDIS, {"networkPolicy.allowExternal": False}, "set networkPolicy.clients"),
                (REDIS, {"sentinel.enabled": True, "sentinel.quorum": 2}, "with Sentinel"),
                (RABBITMQ, {"image.debug": True}, "so remove it"),
                (RABBITMQ, {"service.nodePorts.amqp": 30672}, "set service.client"),
                (RABBITMQ, {"bitnami.enabled": False, "podSecurityContext.enabled": False}, "only with bitnami.enabled=true"),
                (CHART, {"image.tag": "latest"}, "tells no version"),
                (CHART, {"mainstay.secretsJob": False}, "mainstay.secretsJob=true"),
                (CHART, {"bitnami.enabled": False, "auth.username": "blog"}, "mainstay convert --adopt"),
                (CHART, {"bitnami.enabled": False, "image.registry": "mirror.example"}, "only with bitnami.enabled=true"),
                (RABBITMQ, {"architecture": "standalone"}, "architecture has no effect"),
                (RABBITMQ, {"auth.existingSecret": "own"}, "auth.existingSecret has no effect"),
                (RABBITMQ, {"extraPlugins": "rabbitmq_shovel"}, "set rabbitmq.additionalPlugins"),
                (RABBITMQ, {"clustering.forceBoot": True}, "the agents form the cluster"),
                (RABBITMQ, {"service.ports.manager": 80}, "set service.client"),
                (RABBITMQ, {"replicaCount": 3, "instances": 5}, "the same setting"),
                (RABBITMQ, {"replicaCount": 0}, "from 1 to 16"),
                (RABBITMQ, {"auth.username": "mainstay"}, "cannot manage"),
                (RABBITMQ, {"resourcesPreset": "tiny"}, "resourcesPreset is tiny"),
                (RABBITMQ, {"image.tag": "3.9.29-debian-11-r0"}, "from 3.10 on"),
                (RABBITMQ, {"bitnami.enabled": False, "replicaCount": 3}, "mainstay convert --adopt"),
                (RABBITMQ, {"bitnami.enabled": False, "service.type": "NodePort"}, "only with bitnami.enabled=true"),
                (REDIS, {"sentinel.enabled": True}, "cannot be adopted"),
                (REDIS, {"replica.replicaCount": 2}, "then set that to 3"),
                (REDIS, {"commonConfiguration": "appendonly no"}, "set redis.parameters"),
                (REDIS, {"master.persistence.size": "9Gi", "persistence.initialSize": "8Gi"}, "kubectl edit pvc")):
            with self.subTest(values):
                self.assertIn(words, self.helm.refusal(*sets({**ON, **values}), chart=chart))

    def test_templates_and_schema_know_the_same_keys(self):
        for chart in map(pathlib.Path, (CHART, REDIS, RABBITMQ)):
            with self.subTest(chart.name):
                schema = json.loads((chart / "values.schema.json").read_text())
                text = "".join((folder / "templates" / "_bitnami.tpl").read_text() for folder in (chart, chart.parent / "mainstay"))
                ours = {key for listed in re.findall(r"^ours: (\[.*?\])", text, re.M | re.S) for key in yaml.safe_load(listed)}
                self.assertEqual(ours, set(schema["properties"]))
                self.assertEqual(ours, set(schema["else"]["properties"]) - {"auth", "architecture", "primary", "master", "replicaCount"})
                for template in (path for path in (chart / "templates").rglob("*") if path.suffix in (".yaml", ".txt")):
                    self.assertTrue(template.read_text().startswith(f'{{{{- include "{chart.name}.values" . -}}}}'), template)

    def test_the_parents_templates_work_as_they_are(self):
        folder = pathlib.Path(parents.after(self.scratch.name, "postgresql", {**BLOG, "architecture": "replication", "externalHost": "", "options": {"pool": 5}}))
        (folder / "templates").mkdir()
        (folder / "templates" / "settings.yaml").write_text(
            'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata:\n  {{- with .Values.postgresql }}\n'
            '  values: "{{ .auth.username }} {{ .primary.service.ports.postgresql }} {{ .options.pool }} {{ .postgresql.superuser }}"\n  {{- end }}\n'
            '  helpers: "{{ range list "primary.fullname" "secretName" "userPasswordKey" }}{{ include (print "postgresql.v1." .) $.Subcharts.postgresql }} {{ end }}"\n')
        for helm in self.each():
            objects = helm.template("--set", "postgresql.externalHost=db", chart=str(folder), release="r")
            self.assertEqual(find(objects, "ConfigMap", "settings")["data"], {"values": "blog 5432 5 postgres", "helpers": "r-postgresql-primary r-postgresql password "})

    def test_a_password_of_the_values_is_only_in_the_secret(self):
        objects = self.render({"auth.username": "blog", "auth.password": "in-the-values"}, job=True)
        self.assertEqual(find(objects, "Secret")["data"], {"password": base64.b64encode(b"in-the-values").decode()})
        self.assertNotIn("in-the-values", json.dumps(objects))
        self.assertEqual(objects, self.render({"auth.username": "blog", "auth.password": "in-the-values"}, job=True))

    def test_existing_claim(self):
        for chart in (CHART, REDIS, RABBITMQ):
            with self.subTest(chart):
                spec = find(self.helm.template(*sets({"instances": 1, "persistence.existingClaim": "mine"}), chart=chart), "StatefulSet")["spec"]
                self.assertNotIn("volumeClaimTemplates", spec)
                self.assertEqual(by_name(spec["template"]["spec"]["volumes"], "data")["persistentVolumeClaim"], {"claimName": "mine"})
                self.assertIn("set instances=1", self.helm.refusal("--set", "persistence.existingClaim=mine", chart=chart))


class Installed(Live):
    """The release is pg."""

    def former(self, server, values):
        self.apply(parents.before(self.scratch.name, server, values))

    def former_claim(self, name):
        self.server.api.create(f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims", {
            "metadata": {"name": name, "labels": {"app.kubernetes.io/instance": "pg"}}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "8Gi"}}}})

    def state(self):
        kinds = ("apis/apps/v1/statefulsets", "api/v1/services", "api/v1/secrets")
        return {(kind, name): o["metadata"]["resourceVersion"] for kind in kinds for name, o in self.items(kind).items()}

    def refused_unchanged(self, chart, values, *words):
        before = self.state()
        self.refused(chart, values, *words)
        self.assertEqual(self.state(), before)

    def workload(self):
        (only,) = self.items("apis/apps/v1/statefulsets").values()
        return only

    def test_upgrade_and_rollback_keep_the_statefulset_the_version_and_the_passwords(self):
        for helm in self.each():
            for server, values, old, new in (("postgresql", BLOG, "bitnami/postgresql:16.4.0-debian-12-r3", "docker.io/library/postgres:16-bookworm"),
                                             ("postgresql", {**BLOG, "primary": {"persistence": {"existingClaim": "mine"}}}, "postgres:17.6", "docker.io/library/postgres:17.6"),
                                             ("redis", {}, "bitnamilegacy/redis:7.2.4-debian-12-r9", "docker.io/library/redis:7.2"),
                                             ("valkey", {}, "bitnami/valkey:8.1.3-debian-12-r3", "docker.io/valkey/valkey:8.1"),
                                             ("rabbitmq", {}, "bitnami/rabbitmq:4.1.3-debian-12-r1", "docker.io/library/rabbitmq:4.1-management"),
                                             ("rabbitmq", {"replicaCount": 3, "podManagementPolicy": "Parallel"},
                                              "bitnami/rabbitmq:3.12.14", "docker.io/library/rabbitmq:3.12-management")):
                with self.subTest(old):
                    self.setUp()
                    self.run_helm(helm, "install", "pg", parents.before(self.scratch.name, server, {**values, "standIn": {"image": old}}))
                    uid, passwords = self.workload()["metadata"]["uid"], self.data()[f"pg-{server}"]
                    chart = parents.after(self.scratch.name, server, values)
                    for step, image in ((("upgrade", "pg", chart), new), (("upgrade", "pg", chart), new), (("rollback", "pg", "1"), old)):
                        self.run_helm(helm, *step)
                        self.assertEqual((self.workload()["metadata"]["uid"], server_of(self.workload())["image"], self.data()[f"pg-{server}"]), (uid, image, passwords))

    def test_claims_of_the_release_stay(self):
        for helm in self.each():
            for storage, later in (({}, {"storageClassName": "default"}), ({"storageClass": "slow"}, {})):
                with self.subTest(storage):
                    self.setUp()
                    values = {**BLOG, "backup": {"enabled": True, "cronjob": {"storage": storage}}}
                    self.run_helm(helm, "install", "pg", parents.before(self.scratch.name, "postgresql", values))
                    self.server.api.patch(f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims/pg-postgresql-pgdumpall", {"spec": {"volumeName": "bound", **later}})
                    uid, chart = self.dumps()["uid"], parents.after(self.scratch.name, "postgresql", values)
                    for step in (("upgrade", "pg", chart), ("upgrade", "pg", chart), ("rollback", "pg", "1")):
                        self.run_helm(helm, *step)
                        self.assertEqual((self.dumps()["uid"], self.dumps().get("deletionTimestamp")), (uid, None))
        self.setUp()
        self.former("postgresql", {**BLOG, "backup": {"enabled": True}})
        self.apply(parents.after(self.scratch.name, "postgresql", BLOG, "--new-cluster"), {"postgresql.fullnameOverride": "new", "postgresql.bitnami.startEmpty": True})
        self.assertEqual((self.dumps()["annotations"]["argocd.argoproj.io/sync-options"], self.dumps().get("deletionTimestamp")), ("Prune=false,Delete=false", None))
        self.former_claim("redis-data-pg-redis-master")  # of a Deployment
        self.assertIn("PersistentVolumeClaim redis-data-pg-redis-master is from", self.sync(REDIS, *sets(ON)))
        self.sync(REDIS, *sets({**ON, "bitnami.startEmpty": True}))
        self.assertEqual(self.dumps("redis-data-pg-redis-master")["annotations"]["helm.sh/resource-policy"], "keep")

    def dumps(self, claim="pg-postgresql-pgdumpall"):
        return self.items("api/v1/persistentvolumeclaims")[claim]["metadata"]

    def test_resources_stay_unless_the_values_name_some(self):
        for server, resources in (("postgresql", {}), ("redis", {"limits": {"memory": "192Mi"}}), ("rabbitmq", {"requests": {"memory": "3Gi"}})):
            with self.subTest(server):
                self.setUp()
                self.former(server, {})
                server_of(workload := self.workload())["resources"] = resources
                self.server.api.patch(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/{workload['metadata']['name']}", {"spec": workload["spec"]})
                chart = parents.after(self.scratch.name, server, {})
                self.assertNotIn("limits", server_of(find(self.render(chart), "StatefulSet"))["resources"])
                for _ in range(2):
                    self.apply(chart)
                    self.assertEqual(server_of(self.workload())["resources"], resources)

    def test_data_that_are_older_than_the_image(self):
        self.former("postgresql", {**BLOG, "standIn": {"image": "bitnami/postgresql:17.6.0-debian-12-r4"}})
        self.apply(parents.after(self.scratch.name, "postgresql", BLOG), {"postgresql.image.tag": "16-bookworm"})
        self.assertEqual(server_of(self.workload())["image"], "docker.io/library/postgres:16-bookworm")

    def test_postgresql_without_persistence(self):
        objects = self.render(parents.before(self.scratch.name, "postgresql", BLOG))
        spec = find(objects, "StatefulSet")["spec"]
        del spec["volumeClaimTemplates"], spec["template"]["spec"]["containers"][0]["volumeMounts"][0]
        self.kubectl("apply", objects=objects)
        chart = parents.after(self.scratch.name, "postgresql", {**BLOG, "primary": {"persistence": {"enabled": False}}})
        self.assertIn("delete statefulset pg-postgresql`, and apply these values again", self.sync(chart))
        self.kubectl("delete", objects=[find(objects, "StatefulSet")])
        self.assertNotIn("mainstay: ", self.sync(chart))

    def test_a_new_cluster_does_not_replace_bitnamis(self):
        for server, values, words in (("postgresql", BLOG, "is from another chart"),
                                      ("postgresql", {**BLOG, "architecture": "replication"}, "StatefulSet pg-postgresql-primary is from Bitnami's"),
                                      ("redis", {}, "StatefulSet pg-redis-master is from Bitnami's"),
                                      ("valkey", {"primary": {}}, "StatefulSet pg-valkey-primary is from Bitnami's"),
                                      ("rabbitmq", {}, "is from another chart")):
            with self.subTest(server):
                self.setUp()
                self.former(server, values)
                self.refused_unchanged(parents.after(self.scratch.name, server, values, "--new-cluster"), {}, words)

    def test_volumes_of_an_uninstalled_release(self):
        self.former_claim("redis-data-pg-redis-node-0")
        published = {"mainstay.image.repository": "registry.example/agent"}  # or the Job of a first install is no hook
        self.refused_unchanged(REDIS, published, "PersistentVolumeClaim redis-data-pg-redis-node-0", "bitnami.startEmpty=true")
        self.apply(REDIS, {**published, "bitnami.startEmpty": True})
        self.setUp()
        self.former_claim("data-pg-postgresql-0")
        self.refused_unchanged(CHART, {**published, "fullnameOverride": "pg-postgresql"}, "instances=1 first")
        self.refused_unchanged(CHART, ON, "set image.tag to that version")
        self.apply(CHART, {**ON, "image.tag": "16"})
        self.refused_unchanged(CHART, {**ON, "instances": 3}, "instances=1 first")
        self.refused_unchanged(CHART, {"fullnameOverride": "pg-postgresql", "instances": 1}, "keep that value")

    def test_what_one_upgrade_cannot_do_is_refused_before_anything_changes(self):
        chart = parents.after(self.scratch.name, "postgresql", BLOG)
        for former, values, words in (
                ({}, {"instances": 3}, "instances=1 first"),
                ({}, {"image.tag": "17"}, "image.tag=15"),
                ({"standIn": {"image": f"mirror.example:5000/bitnami/postgresql:15.4.0@{DIGEST}"}}, {"image.tag": "17"}, "image.tag=15-bookworm, and change"),
                ({"standIn": {"image": f"bitnami/postgresql@{DIGEST}"}}, {"image.tag": "15-bookworm", "image.digest": DIGEST}, "is that of Bitnami's image"),
                ({"standIn": {"image": "mirror.example/postgresql:11.22.0"}}, {}, "from 13 on, not 11"),
                ({}, {"global.compatibility.openshift.adaptSecurityContext": "force"}, "adaptSecurityContext=disabled. This chart's values are below `postgresql`"),
                ({}, {"image.tag": "17", "upgrade.from": "15"}, "without upgrade.from"),
                ({}, {"fullnameOverride": "other"}, "StatefulSet pg-postgresql is from Bitnami's"),
                ({"architecture": "replication"}, {}, "Set architecture"),
                ({"standIn": {"image": "bitnami/postgresql:latest"}}, {}, "set image.tag"),
                ({"standIn": {"subPath": "db"}}, {}, "keeps its data in db"),
                ({"standIn": {"user": 1234}}, {}, "set uid=1234"),
                ({"primary": {"persistence": {"existingClaim": "mine"}}}, {}, "set persistence.existingClaim=mine"),
                ({"primary": {"persistence": {"storageClass": "fast"}}}, {}, "claims' storageClassName")):
            with self.subTest(words):
                self.setUp()
                self.former("postgresql", {**BLOG, **former})
                self.refused_unchanged(chart, {f"postgresql.{key}": value for key, value in values.items()}, words)

    def test_brokers_keep_their_names_and_their_number(self):
        chart = parents.after(self.scratch.name, "rabbitmq", {})
        for former, values, words in (
                ({"replicaCount": 3}, {}, "has replicaCount=3, and these values want 1"),
                ({}, {"instances": 3}, "has replicaCount=1, and these values want 3"),
                ({"replicaCount": 0}, {}, "scale it back"),
                ({"replicaCount": 3, "persistence": {"enabled": False}}, {"replicaCount": 3, "persistence.enabled": False}, "have no persistence"),
                ({"clusterDomain": "k8s.example"}, {}, "set clusterDomain=k8s.example"),
                ({"clustering": {"addressType": "ip"}}, {}, "only Bitnami's default names"),
                ({"standIn": {"subPath": "queues"}}, {}, "keeps its data in queues"),
                ({"persistence": {"mountPath": "/var/lib/rabbitmq/mnesia"}}, {}, "keeps its data in /var/lib/rabbitmq/mnesia"),
                ({}, {"image.tag": "4.3-management"}, "image.tag=4.2"),
                ({}, {"servicenameOverride": "nodes"}, "serviceName")):
            with self.subTest(words):
                self.setUp()
                self.former("rabbitmq", former)
                self.refused_unchanged(chart, {f"rabbitmq.{key}": value for key, value in values.items()}, words)

    def test_adopted_brokers_keep_their_names_in_later_upgrades(self):
        chart = parents.after(self.scratch.name, "rabbitmq", {})
        self.former("rabbitmq", {"clusterDomain": "k8s.example"})
        self.apply(chart, {"rabbitmq.clusterDomain": "k8s.example"})
        self.refused_unchanged(chart, {"rabbitmq.replicaCount": 1}, "set clusterDomain=k8s.example")

    def test_argo_cd(self):
        self.kubectl("apply", objects=self.render(parents.before(self.scratch.name, "redis", {})))
        passwords, before = self.data()["pg-redis"], self.state()
        chart = parents.after(self.scratch.name, "redis", {})
        self.assertIn("Adopt the data with image.tag=7.0,", self.sync(chart))
        self.assertEqual(self.state(), before)
        self.assertNotIn("mainstay: ", self.sync(chart, "--set-string", "redis.image.tag=7.0"))
        self.assertEqual((self.data()["pg-redis"], server_of(self.workload())["command"][0]), (passwords, "/mainstay/bin/mainstay-shim"))
        secret = self.items("api/v1/secrets")["pg-redis"]["metadata"]
        self.assertNotIn("app.kubernetes.io/instance", secret["labels"])
        self.assertEqual(secret["annotations"]["argocd.argoproj.io/sync-options"], "Prune=false,Delete=false")


if __name__ == "__main__":
    unittest.main()
