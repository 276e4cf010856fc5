#!/usr/bin/env python3
"""What platforms expect of any chart: global values, names of Services and Secrets, security contexts, annotations for the tools around a pod."""
import base64
import os
import re
import subprocess
import unittest

from everyvalues import config_of
from helmcase import CHART, COORDINATOR, RABBITMQ, REDIS, ROOT, Case, by_name, containers, find, pods, sets, yaml
from releases import Releases

# What makes a chart render every pod that it has.
DRILL = {"backup.url": "s3://b/x", "backup.existingSecret": "k", "backup.drill.schedule": "0 4 * * 0"}
ALL_PODS = {CHART: DRILL, REDIS: DRILL, RABBITMQ: {}, COORDINATOR: {"clusters[0].name": "pg"}}
ENGINES = (CHART, REDIS, RABBITMQ)


def templates(objects):
    """Of all pods, with their metadata."""
    out = [o for o in objects if o["kind"] == "Pod"]
    out += [o["spec"]["template"] for o in objects if o["kind"] in ("StatefulSet", "Deployment", "Job")]
    return out + [o["spec"]["jobTemplate"]["spec"]["template"] for o in objects if o["kind"] == "CronJob"]


def images(objects):
    return {(c["image"], c["imagePullPolicy"]) for t in templates(objects) for c in containers(t["spec"])}


class Rendered(Case):
    def every_chart(self, values, charts=tuple(ALL_PODS)):
        for helm in self.each():
            for chart in charts:
                with self.subTest(chart=os.path.basename(chart)):
                    yield chart, helm.template(*sets({**ALL_PODS[chart], "tls.renew": True, **values}), chart=chart, job=True)

    def test_global_values_reach_every_pod(self):
        values = {"global.imageRegistry": "r.example:5000/m", "global.imagePullSecrets[0]": "a", "global.imagePullSecrets[1].name": "b",
                  "imagePullSecrets[0].name": "b", "global.storageClass": "fast"}
        for chart, objects in self.every_chart(values):
            for image, policy in images(objects):
                self.assertRegex(image, r"^r\.example:5000/m/(library/(postgres|redis|rabbitmq)|mainstay/agent):")
                self.assertEqual(policy == "Never", "/agent:" in image)  # the registry may be a cache of Docker Hub
            for t in templates(objects):
                self.assertEqual(t["spec"]["imagePullSecrets"], [{"name": "b"}, {"name": "a"}])
            self.assertEqual(re.findall(r"storageClassName: (\S+)", yaml.dump(objects)), ["fast"] * {CHART: 2, REDIS: 2, COORDINATOR: 0}.get(chart, 1))

    def test_the_registry_replaces_the_host(self):
        for given, path in (("postgres", "library/postgres"), ("pgvector/pgvector", "pgvector/pgvector"), ("ghcr.io/a/b", "a/b"),
                            ("localhost:5000/pg", "pg"), ("r.example/m/ours", "ours")):
            objects = self.helm.template(*sets({"global.imageRegistry": "r.example/m/", "image.repository": given, "mainstay.image.repository": given,
                                                "mainstay.image.tag": "18"}))
            self.assertEqual(images(objects), {(f"r.example/m/{path}:18", "IfNotPresent")})

    def test_the_charts_own_storage_class_wins(self):
        for values, wanted in (({"global.defaultStorageClass": "d"}, "d"), ({"global.storageClass": "g", "persistence.storageClass": "own"}, "own")):
            claim = find(self.helm.template(*sets(values)), "StatefulSet")["spec"]["volumeClaimTemplates"][0]
            self.assertEqual(claim["spec"]["storageClassName"], wanted)

    def test_what_a_policy_wants_reaches_every_pod(self):
        values = {"podSecurityContext.supplementalGroups[0]": 7, "podSecurityContext.fsGroup": "", "podSecurityContext.runAsUser": 999,
                  "containerSecurityContext.readOnlyRootFilesystem": False, "containerSecurityContext.appArmorProfile.type": "RuntimeDefault",
                  "podLabels.team": "a", "jobs.podLabels.mesh": "off", "jobs.podAnnotations.inject": "no", "priorityClassName": "high",
                  "nodeSelector.pool": "db", "dnsConfig.searches[0]": "corp", "hostAliases[0].ip": "192.0.2.1"}
        for _, objects in self.every_chart(values):
            for t in templates(objects):
                spec, labels = t["spec"], t["metadata"]["labels"]
                self.assertEqual((spec["securityContext"]["supplementalGroups"], spec["securityContext"].get("fsGroup")), ([7], None))
                self.assertEqual((spec["priorityClassName"], spec["nodeSelector"], spec["dnsConfig"], spec["hostAliases"], labels["team"]),
                                 ("high", {"pool": "db"}, {"searches": ["corp"]}, [{"ip": "192.0.2.1"}], "a"))
                ends = spec.get("restartPolicy", "Always") != "Always"
                self.assertEqual(("mesh" in labels, "inject" in t["metadata"]["annotations"]), (ends, ends))
                for c in containers(spec):
                    context = c["securityContext"]
                    self.assertEqual((context["readOnlyRootFilesystem"], context["appArmorProfile"], context["capabilities"]),
                                     (False, {"type": "RuntimeDefault"}, {"drop": ["ALL"]}))

    def test_every_empty_dir_can_have_a_size(self):
        for chart, values in ALL_PODS.items():
            sizes = {"shmSize": "1Gi", "tmpSize": "1Gi"} if chart == CHART else {}
            for _, spec in pods(self.helm.template(*sets({**values, **sizes}), chart=chart)):
                self.assertEqual([v["name"] for v in spec["volumes"] if "emptyDir" in v and "sizeLimit" not in v["emptyDir"]], [])

    def test_scratch_volumes_are_named_and_data_are_not(self):
        values = {"persistence.enabled": False, "extraVolumes[0].name": "mine", "extraVolumes[0].emptyDir.medium": "Memory"}
        for _, objects in (*self.every_chart(values, (REDIS, RABBITMQ)), *self.every_chart({}, (CHART,))):
            pod = find(objects, "StatefulSet")["spec"]["template"]
            scratch = {v["name"] for v in pod["spec"]["volumes"] if "emptyDir" in v} - {"data", "mine"}
            self.assertIn("passwords", scratch)
            for key in ("cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes", "backup.velero.io/backup-volumes-excludes"):
                self.assertEqual(set(pod["metadata"]["annotations"][key].split(",")), scratch)

    def test_no_default_keeps_a_member_from_the_node_of_its_volume(self):
        for _, objects in self.every_chart({}, ENGINES):
            pod = find(objects, "StatefulSet")["spec"]["template"]["spec"]
            self.assertEqual({c["whenUnsatisfiable"] for c in pod["topologySpreadConstraints"]}, {"ScheduleAnyway"})
            self.assertEqual(list(pod["affinity"]["podAntiAffinity"]), ["preferredDuringSchedulingIgnoredDuringExecution"])

    def test_env_from(self):
        for chart in ENGINES:
            values = {f"{os.path.basename(chart)}.envFrom[0].secretRef.name": "s", "mainstay.envFrom[0].configMapRef.name": "c"}
            spec = find(self.helm.template(*sets(values), chart=chart), "StatefulSet")["spec"]["template"]["spec"]
            self.assertEqual(spec["containers"][0]["envFrom"], [{"secretRef": {"name": "s"}}])
            self.assertEqual(by_name(spec["initContainers"], "mainstay")["envFrom"], [{"configMapRef": {"name": "c"}}])
        (_, objects), *_ = self.every_chart({"envFrom[0].configMapRef.name": "c"}, (COORDINATOR,))
        self.assertEqual(find(objects, "Deployment")["spec"]["template"]["spec"]["containers"][0]["envFrom"], [{"configMapRef": {"name": "c"}}])

    def test_the_first_guess_of_an_images_programs(self):
        for tag, folder in (("pg17", "/usr/lib/postgresql/17/bin"), ("0.8.1-pg16", "/usr/lib/postgresql/16/bin"), ("17-3.5", "/usr/lib/postgresql/17/bin"),
                            ("pg16.4-ts2.17", "/usr/lib/postgresql/16/bin"), ("18-alpine", "/usr/local/bin"), ("0.15.2", "/usr/lib/postgresql/18/bin")):
            server = find(self.helm.template(*sets({"image.repository": "r.example/pg", "image.tag": tag})), "StatefulSet")["spec"]["template"]["spec"]["containers"][0]
            self.assertIn(f"--bin-dir={folder}", server["command"], tag)
            self.assertIn("/etc/passwd", [m["mountPath"] for m in server["volumeMounts"]])

    def test_init_scripts_ask_for_a_new_shim_only_where_given(self):
        def options(values):
            server = find(self.helm.template(*sets(values)), "StatefulSet")["spec"]["template"]["spec"]["containers"][0]
            dirs = [word.partition("=")[2] for word in server["command"] if word.startswith("--init-dirs=")]
            self.assertLessEqual({d for d in "".join(dirs).split(":") if d.startswith("/etc")}, {m["mountPath"] for m in server["volumeMounts"]})
            return dirs
        self.assertEqual(options({}), [])
        self.assertEqual(options({"postgresql.initScriptsOfImage": False}), [""])
        self.assertEqual(options({r"postgresql.initScripts.a\.sql": "SELECT 1", "postgresql.initScriptsConfigMap": "c", "postgresql.initScriptsSecret": "s"}),
                         ["/docker-entrypoint-initdb.d:/etc/mainstay/init-values:/etc/mainstay/init-config:/etc/mainstay/init-secret"])
        self.assertIn("initScripts", self.helm.refusal(*sets({"postgresql.initScripts.tables": "SELECT 1"})))

    def test_roles_of_schemas_are_made(self):
        config = config_of(self.helm.template("--set", "postgresql.databases.shop.schemas.Sales.readers={reports,pg_monitor,public}"))["postgresql"]
        self.assertEqual(config["databases"], [{"name": "shop", "schemas": [{"name": "Sales", "readers": ["reports", "pg_monitor", "public"]}]}])
        self.assertEqual([user["name"] for user in config["users"]], ["reports"])

    def test_a_hung_agent_is_restarted_within_90_s(self):
        """/livez notices a loop that stands after 10 s."""
        for _, objects in self.every_chart({}):
            probe, = (c["livenessProbe"] for t in templates(objects) for c in containers(t["spec"]) if "livenessProbe" in c)
            self.assertLess(10 + probe["periodSeconds"] * probe["failureThreshold"] + probe["timeoutSeconds"] + probe["terminationGracePeriodSeconds"], 90)

    def test_refusals_name_the_value(self):
        for values, words in (({"global.imageRegistry": "https://r.example"}, "global.imageRegistry"),
                              ({"global.imagePullSecrets[0].nam": "a"}, "global.imagePullSecrets"),
                              ({"podSecurityContext.runAsUser": 1001}, "set uid=1001"),
                              ({"containerSecurityContext.runAsGroup": 0}, "gid"),
                              ({"podSecurityContext.enabled": True}, "enabled"),
                              ({"service.primary.loadBalancerClass": "c"}, "set its type to LoadBalancer"),
                              ({"service.any.name": "pg-ro"}, "replicas and any would both be named pg-ro"),
                              ({"postgresql.users.a.secretKeys.uri": "x"}, "secretKeys.uri"),
                              ({"postgresql.users.a.secretKeys.url": "x{pasword}"}, "{pasword} is no key"),
                              ({"postgresql.users.a.secretName": "s", "postgresql.users.a.existingSecret": "t"}, "secretName"),
                              ({"postgresql.users.a.secretName": "s", "postgresql.users.b.secretName": "s"}, "the same Secret"),
                              ({"postgresql.databases.a.owner": "App", "postgresql.databases.b.owner": "app"}, "the same Secret")):
            with self.subTest(values=values):
                self.assertIn(words, self.helm.refusal(*sets(values)))


class Installed(Releases):
    """In a real API server."""

    def core(self, kind, name):
        return self.server.api.get(f"/api/v1/namespaces/{self.namespace}/{kind}/{name}")

    def secret(self, name):
        return {key: base64.b64decode(value).decode() for key, value in self.core("secrets", name)["data"].items()}

    def test_the_admin_of_a_namespace_installs_upgrades_and_uninstalls(self):
        """With every feature on that needs no CRD and no other namespace."""
        common = {"fullnameOverride": "pg", "priorityClassName": ""}
        engine = {"runtimeClassName": "", "mainstay.podMonitor.enabled": False, "mainstay.tls.certManager.enabled": False, "mainstay.shim.imageVolume": False,
                  "persistence.autoGrow.limit": "1Ti"}
        for chart in ALL_PODS:
            with self.subTest(chart=os.path.basename(chart)):
                self.setUp()
                values = {**common, **(engine if chart in ENGINES else {"clusters[1].namespace": self.namespace})}
                for change in ({}, {"podLabels.round": "2"}):
                    self.apply(chart, {**values, **change}, more=("-f", f"{chart}/ci/maximal-values.yaml"))
                self.helm.run("uninstall", "pg", "--namespace", self.namespace, "--kubeconfig", self.server.kubeconfig)

    def test_an_installed_role_keeps_the_events_of_older_agents(self):
        def groups():
            return self.server.api.get(f"/apis/rbac.authorization.k8s.io/v1/namespaces/{self.namespace}/roles/pg")["rules"][-1]["apiGroups"]
        self.apply(REDIS, {"mainstay.rbac.legacyEvents": True}, tenant=False)
        self.apply(REDIS, more=("--reset-values",), tenant=False)
        self.assertEqual(groups(), ["", "events.k8s.io"])
        self.assertIn("events.k8s.io", self.apply(REDIS, {"commonLabels.a": "b"}, check=False).stderr)
        self.apply(REDIS, {"mainstay.rbac.legacyEvents": False})
        self.assertEqual(groups(), [""])

    def test_an_upgrade_needs_no_permission_that_the_release_did_not(self):
        """The pipeline has only what the charts of 8b269be3 needed, or those of 8c50b923 for their releases."""
        everything = ["get", "list", "watch", "create", "update", "patch", "delete"]
        rules = (("", "configmaps secrets services serviceaccounts persistentvolumeclaims", everything), ("", "pods pods/log", ["get", "list", "watch", "patch"]),
                 ("apps", "statefulsets", everything), ("batch", "jobs", everything), ("policy", "poddisruptionbudgets", everything),
                 ("networking.k8s.io", "networkpolicies", everything), ("rbac.authorization.k8s.io", "roles rolebindings", everything),
                 ("events.k8s.io", "events", ["create"]))
        of_0_3 = (("batch", "cronjobs", everything), ("", "pods", everything), ("", "events", ["create"]))

        def objects():
            return {(kind, o["metadata"]["name"]) for group, kind in (("api/v1", "services"), ("apis/policy/v1", "poddisruptionbudgets"), ("apis/batch/v1", "cronjobs"))
                    for o in self.server.api.get(f"/{group}/namespaces/{self.namespace}/{kind}")["items"]}
        for commit, given, more in (("8c50b923", {"instances": 1}, of_0_3), ("4de502a", {}, ()), ("09a8e5b7", {"instances": 1, "mainstay.tls.days": 90}, ()),
                                    ("8b269be3", {}, ())):
            former = os.path.join(self.scratch.name, commit)
            os.mkdir(former)
            archive = subprocess.run(["git", "-C", ROOT, "archive", commit, "helm"], capture_output=True, check=False, timeout=60)
            if archive.returncode:
                self.skipTest(f"this checkout lacks the commit {commit}")
            subprocess.run(["tar", "-x", "-C", former], input=archive.stdout, check=True, timeout=60)
            for chart in ENGINES:
                with self.subTest(commit=commit, chart=os.path.basename(chart)):
                    self.setUp()
                    rbac = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{self.namespace}"
                    self.server.api.create(f"{rbac}/roles", {"metadata": {"name": "pipeline"}, "rules": [
                        {"apiGroups": [group], "resources": resources.split(), "verbs": verbs} for group, resources, verbs in rules + more]})
                    self.server.api.create(f"{rbac}/rolebindings", {"metadata": {"name": "pipeline"}, "subjects": [{"kind": "User", "name": "pipeline"}],
                                                                    "roleRef": {"kind": "Role", "name": "pipeline"}})
                    self.apply(os.path.join(former, "helm", os.path.basename(chart)), given, tenant=False)
                    before = objects()
                    for _ in range(2):
                        self.apply(chart, given, more=("--kube-as-user", "pipeline"), tenant=False)
                    self.assertLessEqual(before, objects(), "the pipeline may lack the permission to delete")
        cronjobs = f"/apis/batch/v1/namespaces/{self.namespace}/cronjobs"
        self.apply(chart, {"tls.renew": True}, tenant=False)
        self.apply(chart, more=("--reset-values",), tenant=False)
        self.assertEqual(len(self.server.api.get(cronjobs)["items"]), 1, "one that has the CronJob keeps it")

    def test_the_manuals_example_of_names(self):
        with open(f"{ROOT}/docs/PLATFORM.md", encoding="utf-8") as f, open(f"{self.scratch.name}/names.yaml", "w", encoding="utf-8") as g:
            g.write(re.search(r"```yaml\n(service:.*?)```", f.read(), re.S)[1])
        self.apply(CHART, more=("-f", g.name))
        self.assertEqual(self.core("services", "shop-rw")["spec"]["selector"]["mainstay.io/role"], "primary")
        login = self.secret("shop-app")
        self.assertEqual((login["user"], login["jdbc-uri"]),
                         ("Shop", f"jdbc:postgresql://shop-rw.{self.namespace}.svc:5432/Shop?user=Shop&password={login['password']}"))
        objects = self.helm.template("-f", g.name)
        self.assertEqual(config_of(objects)["postgresql"]["databases"], [{"name": "Shop", "owner": "Shop"}])
        self.assertIn({"name": "PRIMARY", "value": "shop-rw.db.svc"}, find(objects, "Pod")["spec"]["containers"][0]["env"])

    def test_services_and_secrets_of_the_other_engines(self):
        spec = {"type": "LoadBalancer", "loadBalancerClass": "example.org/lb", "ipFamilyPolicy": "PreferDualStack", "sessionAffinity": "ClientIP"}
        for chart, service, user in ((REDIS, "primary", "redis.users.default"), (RABBITMQ, "client", "rabbitmq.defaultUser")):
            with self.subTest(user=user):
                self.setUp()
                self.apply(chart, {**{f"service.{service}.{key}": value for key, value in {**spec, "name": "old", "labels.team": "a"}.items()},
                                   f"{user}.secretName": "old.login", f"{user}.secretKeys.URL": "at {uri}"})
                found, login = self.core("services", "old"), self.secret("old.login")
                self.assertLessEqual(spec.items(), found["spec"].items())
                self.assertEqual((found["metadata"]["labels"]["team"], login["host"], login["URL"]), ("a", f"old.{self.namespace}.svc", f"at {login['uri']}"))

    def test_global_values_that_an_older_chart_ignored(self):
        """Neither may the claims change, nor the name of an image that is only in the nodes."""
        self.apply(CHART)
        notes = self.apply(CHART, {"global.storageClass": "fast", "global.imageRegistry": "r.example", "global.postgresql.auth.username": "a"}).stdout
        self.assertIn("the global storage class fast is not used", notes)
        self.assertIn("does not read global.postgresql", notes)
        self.assertIn("the agent's image is docker.io/mainstay/agent:", notes)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
