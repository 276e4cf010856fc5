#!/usr/bin/env python3
"""The charts without `lookup`, and the Job that makes their Secrets: rendered, and in a real API server without nodes, where test/kube/jobs.py runs it."""
import base64
import concurrent.futures
import glob
import json
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from helmcase import CHART, COORDINATOR, EXAMPLE, RABBITMQ, REDIS, ROOT, VERSION, Case, find, jobs, layout, load_all, of_the_job, sets
from releases import CHARTS, Releases

HTTP = {"mainstay.http.user": "admin"}
VALUES = {CHART: {**HTTP, "postgresql.databases.app.owner": "app"}, REDIS: HTTP, RABBITMQ: HTTP, COORDINATOR: {"clusters[0].name": "x", "tls.people.ann": "viewer"}}
LOGIN = {CHART: "pg-user-app", REDIS: "pg-user-default", RABBITMQ: "pg-default-user"}
KINDS = ("api/v1/secrets", "api/v1/configmaps", "api/v1/services", "api/v1/serviceaccounts", "apis/apps/v1/statefulsets", "apis/apps/v1/deployments",
         "apis/rbac.authorization.k8s.io/v1/roles", "apis/rbac.authorization.k8s.io/v1/rolebindings")


def values(chart, more=None, tag="2", **agent):
    """Flags, with the agent's image from a registry."""
    agent = {"image.repository": "example.org/agent", "image.tag": tag, **agent}
    return sets({**VALUES.get(chart, {}), **{("" if chart == COORDINATOR else "mainstay.") + key: value for key, value in agent.items()}, **(more or {})})


class Rendered(Case):
    def test_the_same_bytes_and_no_secret(self):
        for chart in (*VALUES, EXAMPLE):
            for helm in self.each():
                for path in glob.glob(f"{chart}/ci/default-values.yaml") + glob.glob(f"{chart}/ci/maximal-values.yaml") or [f"{chart}/values.yaml"]:
                    with self.subTest(values=path):
                        first, second = (helm.run("template", "pg", chart, "-f", path, "--kube-version", "1.35.0").stdout for _ in range(2))
                        self.assertTrue(first == second)
                        self.assertNotIn("Secret", [o["kind"] for o in load_all(first)])

    def test_the_check_is_off_by_default_and_restarts_no_pod(self):
        for chart in LOGIN:
            off, on = (self.helm.template(*values(chart, more)) for more in ({}, {"check.enabled": True}))
            ordinary = [o for o in on if o["metadata"]["labels"].get("app.kubernetes.io/component") != "check"]
            del find(ordinary, "ConfigMap", "pg-config")["data"]["revision"]
            self.assertEqual(ordinary, off)

    def test_the_checks_revision_changes_with_files_pods_and_policies_but_no_password(self):
        revisions = [find(self.helm.template(*values(CHART, {"check.enabled": True, **more})), "ConfigMap", "pg-config")["data"]["revision"]
                     for more in ({}, {}, {"postgresql.parameters.jit": "off"}, {"networkPolicy.strict": True}, {"podAnnotations.a": "b"}, {"global.password": "x"})]
        self.assertEqual([revisions.index(revision) for revision in revisions], [0, 0, 2, 3, 4, 0])

    def test_the_checks_rights_are_by_name_and_no_rollback_runs_it(self):
        for kind in ("Pod", "Job"):
            objects = self.helm.template(*values(CHART, {"check.enabled": True, "check.kind": kind}))
            for name, hook, runner in (("pg-precheck", "pre-upgrade", "Job"), ("pg-check", "post-install,post-upgrade", kind)):
                own = [o for o in objects if o["metadata"]["name"] == name]
                self.assertEqual({o["kind"]: o["metadata"]["annotations"]["helm.sh/hook"] for o in own},
                                 dict.fromkeys((runner, "NetworkPolicy", "Role", "RoleBinding", "ServiceAccount"), hook))
                self.assertTrue(all(rule["resourceNames"] for rule in find(own, "Role")["rules"]))

    def test_the_check_is_refused_where_it_cannot_run(self):
        self.assertIn("too old for the check", self.helm.refusal(*values(CHART, {"check.enabled": True}, tag="0.2.0")))
        self.assertIn("needs a Role", self.helm.refusal(*values(CHART, {"check.enabled": True, "mainstay.rbac.create": False})))

    def test_the_jobs_rights_are_by_name_and_end_with_it(self):
        objects = [o for o in self.helm.template(*values(CHART), job=True) if of_the_job(o) and o["kind"] != "ConfigMap"]
        self.assertEqual(sorted(o["kind"] for o in objects), ["Job", "NetworkPolicy", "Role", "RoleBinding", "ServiceAccount"])
        self.assertEqual([(r["resources"], r["resourceNames"], r["verbs"]) for r in find(objects, "Role")["rules"]], [
            (["secrets"], ["pg-server-ca", "pg-server-tls", "pg-passwords", "pg-user-app", "pg-tls", "pg-http"], ["get", "create", "patch"]),
            (["statefulsets"], ["pg", "pg-postgresql", "pg-postgresql-primary"], ["get"]),  # the others: where Bitnami's chart would have data
            (["persistentvolumeclaims"], ["data-pg-postgresql-0", "data-pg-postgresql-primary-0"], ["get"]), (["configmaps"], ["pg-config", "pg-mainstay"], ["get"]),
            (["persistentvolumeclaims"], [f"data-pg-{i}" for i in range(9)] + ["pg-postgresql-pgdumpall", "pg-postgresql-primary-pgdumpall"], ["get", "patch"])])
        for o in objects:
            self.assertIn("hook-succeeded", o["metadata"]["annotations"]["helm.sh/hook-delete-policy"])
            if o["kind"] == "Job":
                labels = o["spec"]["template"]["metadata"]["labels"]
                self.assertNotIn("mainstay.io/cluster", labels)  # by which a coordinator finds agents
                self.assertLessEqual(find(objects, "NetworkPolicy")["spec"]["podSelector"]["matchLabels"].items(), labels.items())

    def test_a_new_secret_changes_more_than_hooks(self):
        before, after = ([o for o in self.helm.template(*values(COORDINATOR, more), chart=COORDINATOR, job=True) if "helm.sh/hook" not in o["metadata"].get("annotations", {})]
                         for more in ({}, {"tls.people.bob": "viewer"}))
        self.assertNotEqual(before, after)

    def test_the_job_runs_where_the_members_do(self):
        more = {"nodeSelector.pool": "db", "tolerations[0].key": "db", "imagePullSecrets[0].name": "login"}
        for chart in VALUES:
            for job in (o for o in self.helm.template(*values(chart, more), chart=chart, job=True) if o["kind"] == "Job"):
                pod = job["spec"]["template"]["spec"]
                self.assertEqual((pod["nodeSelector"], pod["tolerations"][0], pod["imagePullSecrets"], pod["containers"][0]["image"]),
                                 ({"pool": "db"}, {"key": "db"}, [{"name": "login"}], "example.org/agent:2"))

    def test_helm_renders_them_where_the_job_cannot_run(self):
        for chart in VALUES:
            for flags in (values(chart, tag="0.1.0"), values(chart, **{"rbac.create": False})):
                kinds = [o["kind"] for o in self.helm.template(*flags, chart=chart, job=True)]
                self.assertEqual(("Secret" in kinds, "Job" in kinds), (True, False))

    def test_two_secrets_have_not_one_name(self):
        self.assertIn("would have the name pg-passwords", self.helm.refusal(*values(CHART, {"postgresql.users.app.secretName": "pg-passwords"})))

    def test_only_older_agents_may_create_any_name(self):
        for chart in VALUES:
            for tag, expected in (("2", False), ("0.1.0", True)):
                rules = [r for o in self.helm.template(*values(chart, tag=tag), chart=chart) if o["kind"] == "Role" for r in o["rules"]]
                self.assertEqual(any(r["resources"] == ["configmaps"] and "resourceNames" not in r for r in rules), expected)

    def test_the_examples_have_values_of_this_chart(self):
        argo, source, flux = (o for name in ("argocd", "flux") for o in load_all(Path(ROOT, f"examples/gitops/{name}.yaml").read_text(encoding="utf-8")))
        self.assertEqual({argo["spec"]["source"]["targetRevision"], source["spec"]["ref"]["tag"]}, {VERSION})
        for given in (argo["spec"]["source"]["helm"]["valuesObject"], flux["spec"]["values"]):
            Path(self.scratch.name, "example.json").write_text(json.dumps(given), encoding="utf-8")
            find(self.helm.template("-f", f"{self.scratch.name}/example.json"), "StatefulSet")

    def test_the_examples_ignore_the_selector_that_agents_change(self):
        argo, _, flux = (o["spec"] for name in ("argocd", "flux") for o in load_all(Path(ROOT, f"examples/gitops/{name}.yaml").read_text(encoding="utf-8")))
        objects = self.helm.template()
        (name,) = next(rule["resourceNames"] for rule in find(objects, "Role")["rules"] if rule["resources"] == ["services"])
        self.assertEqual(argo["ignoreDifferences"], [{"kind": "Service", "name": name, "jsonPointers": ["/spec/selector"]}])
        (ignored,) = flux["driftDetection"]["ignore"]
        self.assertEqual(ignored["paths"], ["/spec/selector"])
        self.assertIn(tuple(ignored["target"]["labelSelector"].split("=")), find(objects, "Service", name)["metadata"]["labels"].items())


class Live(Releases):
    def items(self, kind):
        group, plural = kind.rsplit("/", 1)
        return {o["metadata"]["name"]: o for o in self.server.api.get(f"/{group}/namespaces/{self.namespace}/{plural}")["items"] if o.get("type") != "helm.sh/release.v1"}

    def data(self):
        return {name: {key: base64.b64decode(text).decode() for key, text in o.get("data", {}).items()} for name, o in self.items("api/v1/secrets").items()}

    def patch(self, name, change):
        self.server.api.patch(f"/api/v1/namespaces/{self.namespace}/secrets/{name}", change)

    def kubectl(self, *args, objects):
        done = subprocess.run([layout.find("kubectl"), "--kubeconfig", self.server.kubeconfig, "--as=tenant", *args, "-f", "-"],
                              env=self.helm.env, text=True, timeout=120, check=False,
                              input=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}), stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, 0, done.stdout)

    def claim(self, name):
        self.server.api.create(f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims", {
            "metadata": {"name": name}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})

    def render(self, chart, *flags):
        return self.helm.template("--skip-tests", *flags, chart=chart, namespace=self.namespace, job=True)

    def sync(self, chart, *flags):
        """As Argo CD: the hooks run first and anew, and if they fail nothing else is applied. Returns what the Job printed."""
        objects = [o for o in self.render(chart, *flags) if o["metadata"].get("annotations", {}).get("helm.sh/hook") != "pre-rollback"]
        for name in self.items("apis/batch/v1/jobs"):
            self.server.api.delete(f"/apis/batch/v1/namespaces/{self.namespace}/jobs/{name}?propagationPolicy=Background")
        if any(map(of_the_job, objects)):
            self.kubectl("apply", objects=[o for o in objects if of_the_job(o)])
        log = "".join(jobs.run_pending(self.server.api))
        if "mainstay: " not in log:
            self.kubectl("apply", objects=[o for o in objects if not of_the_job(o)])
        return log

    def run_helm(self, helm, *args, check=True):
        return helm.run(*args, "--namespace", self.namespace, "--kubeconfig", self.server.kubeconfig, check=check)


class Applied(Live):
    def test_ten_times_change_nothing(self):
        for chart in VALUES:
            with self.subTest(chart=chart):
                self.setUp()
                objects, seen = self.render(chart, *values(chart)), []
                for _ in range(10 if chart == REDIS else 2):
                    self.kubectl("apply", objects=objects)
                    for job in self.items("apis/batch/v1/jobs").values():  # as after its time to live
                        self.assertEqual(jobs.execute(self.server.api, job)[0], 0)
                    seen.append({(kind, name): o["metadata"]["resourceVersion"] for kind in KINDS for name, o in self.items(kind).items()})
                self.assertEqual(seen[-1], seen[0])
                self.assertIn("pg-tls", self.data())
                self.kubectl("diff", objects=objects)
                self.kubectl("delete", "--cascade=background", objects=objects)
                self.assertIn("pg-tls", self.data())

    def test_the_jobs_secrets_are_like_helms(self):
        def shape(text):
            return re.sub(r"(?s)-----BEGIN (?:EC )?(CERTIFICATE|PRIVATE KEY).*", r"\1", re.sub("[A-Za-z0-9]{32,}", lambda found: f"<{len(found[0])}>", text))
        for chart in VALUES:
            with self.subTest(chart=chart):
                self.setUp()
                self.sync(chart, *values(chart))
                made, rendered = ({o["metadata"]["name"]: (o["type"], {k: shape(base64.b64decode(v).decode()) for k, v in o["data"].items()}) for o in objects}
                                  for objects in (self.items("api/v1/secrets").values(),
                                                  [o for o in self.render(chart, *values(chart, secretsJob=False)) if o["kind"] == "Secret"]))
                self.assertEqual(made, rendered)

    def verifies(self, secret, name):
        for key, text in self.data()[secret].items():
            Path(self.scratch.name, key).write_text(text, encoding="utf-8")
        return all(subprocess.run(["openssl", "verify", "-CAfile", "ca.crt", "-purpose", purpose, "-verify_hostname", name, "tls.crt"], cwd=self.scratch.name,
                                  capture_output=True, timeout=20, check=False).returncode == 0 for purpose in ("sslserver", "sslclient"))

    def test_certificates(self):
        self.sync(CHART, *values(CHART))
        self.assertEqual([self.verifies("pg-tls", name) for name in ("agent.pg.mainstay", f"pg-1.pg-members.{self.namespace}.svc", "agent.x.mainstay")], [True, True, False])
        self.setUp()
        self.sync(COORDINATOR, *values(COORDINATOR, secretsJob=False))  # the Job goes on with an authority of Helm's
        before = self.data()
        self.sync(COORDINATOR, *values(COORDINATOR, {"tls.people.ann": "operator"}))
        self.assertEqual([name for name, data in self.data().items() if data != before[name]], ["pg-ann"])
        self.assertEqual([self.verifies("pg-ann", f"{role}.mainstay") for role in ("operator", "viewer")], [True, False])
        self.server.api.delete(f"/api/v1/namespaces/{self.namespace}/secrets/pg-ca")  # how the README revokes
        self.sync(COORDINATOR, *values(COORDINATOR))
        self.assertEqual([name for name, data in self.data().items() if data["tls.key"] == before[name]["tls.key"]], [])
        self.assertTrue(self.verifies("pg-tls", "coordinator.mainstay"))

    def test_uri_follows_its_password_and_the_rest_stays(self):
        self.sync(CHART, *values(CHART))
        self.patch("pg-user-app", {"stringData": {"password": "a b/$(HOME)@\nformer\n", "mine": "kept"}})
        self.patch("pg-passwords", {"stringData": {"pgpass": "*:*:*:postgres:own"}})
        self.sync(CHART, *values(CHART))
        data = self.data()
        self.assertEqual([data["pg-user-app"][key] for key in ("uri", "password", "mine")],
                         [f"postgresql://app:a%20b%2F%24%28HOME%29%40@pg.{self.namespace}.svc:5432/app", "a b/$(HOME)@\nformer\n", "kept"])
        self.assertRegex(data["pg-passwords"]["pgpass"], r"^\*:\*:\*:postgres:own\n(\*:\*:\*:mainstay_\w+:\w{32}\n){2}$")

    def test_further_keys_follow_too_and_go_with_their_value(self):
        self.sync(CHART, *values(CHART), "--set-json", 'postgresql.users.app.secretKeys={"OLD": "{password}"}')
        self.patch("pg-user-app", {"stringData": {"password": "a b"}})
        self.sync(CHART, *values(CHART), "--set-json", 'postgresql.users.app.secretKeys={"NEW": "$(HOME) {password} {uri}", "URL": "x://h?p={password}"}')
        data = self.data()["pg-user-app"]
        self.assertEqual((data.get("OLD"), data["NEW"], data["URL"]), (None, f"$(HOME) a b {data['uri']}", "x://h?p=a%20b"))

    def test_of_many_jobs_one_creates(self):
        self.kubectl("apply", objects=[o for o in self.render(COORDINATOR, *values(COORDINATOR)) if of_the_job(o)])
        (job,) = self.items("apis/batch/v1/jobs").values()
        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            codes, logs = zip(*pool.map(lambda _: jobs.execute(self.server.api, job), range(5)))
        self.assertEqual(set(codes), {0}, logs)
        self.assertEqual(sorted(re.findall(r"secret/(\S+) (?:created|updated)", "".join(logs))), sorted(self.data()))
        self.assertEqual({data.get("ca.crt", data["tls.crt"]) for data in self.data().values()}, {self.data()["pg-ca"]["tls.crt"]})

    def test_nothing_is_left_for_pruning(self):
        """Argo CD prunes what has its label or annotation, and `kubectl apply --prune` what has the last applied state."""
        self.sync(REDIS, *values(REDIS, secretsJob=False))
        before = self.data()
        for name in before:
            self.patch(name, {"metadata": {"annotations": {"argocd.argoproj.io/tracking-id": f"pg:/Secret:db/{name}", "argocd.argoproj.io/sync-options": None}}})
        self.sync(REDIS, *values(REDIS))
        self.assertEqual(self.data(), before)
        for o in self.items("api/v1/secrets").values():
            marks = {**o["metadata"]["labels"], **o["metadata"]["annotations"]}
            self.assertFalse({"app.kubernetes.io/instance", "argocd.argoproj.io/tracking-id", "kubectl.kubernetes.io/last-applied-configuration"} & set(marks))
            self.assertEqual(marks["argocd.argoproj.io/sync-options"], "Prune=false,Delete=false")

    def test_claims_are_marked_against_pruning(self):
        wal = values(CHART, {"persistence.wal.size": "1Gi"})
        self.sync(CHART, *wal)
        for name in ("data-pg-0", "data-pg-4", "wal-pg-0", "data-other-0"):
            self.claim(name)
        self.sync(CHART, *wal)
        marks = {name: o["metadata"].get("annotations", {}).get("argocd.argoproj.io/sync-options") for name, o in self.items("api/v1/persistentvolumeclaims").items()}
        self.assertEqual(marks, {**dict.fromkeys(("data-pg-0", "data-pg-4", "wal-pg-0"), "Prune=false,Delete=false"), "data-other-0": None})

    def test_what_a_stateful_set_cannot_take_is_refused_with_the_remedy(self):
        self.sync(CHART, *values(CHART, {"persistence.size": "1.5Gi"}))
        for more, words in (({"persistence.size": "20Gi"}, "Set persistence.initialSize=1536Mi"),
                            ({"persistence.size": "1.5Gi", "persistence.wal.size": "1Gi"}, "cannot add a volume")):
            self.assertIn(words, self.sync(CHART, *values(CHART, more)))
        self.assertNotIn("mainstay: ", self.sync(CHART, *values(CHART, {"persistence.size": "20Gi", "persistence.initialSize": "1.5Gi"})))
        self.setUp()
        self.sync(REDIS, *values(REDIS, {"persistence.size": "1Gi"}))
        self.assertIn("have a volume `data` of 1Gi", self.sync(REDIS, *values(REDIS, {"persistence.enabled": False})))

    def test_another_kind_of_lock_is_refused(self):
        self.sync(REDIS, *values(REDIS))
        self.server.api.create(f"/api/v1/namespaces/{self.namespace}/configmaps", {"metadata": {"name": "pg-mainstay"}, "data": {"state": "{}"}})
        self.assertIn("pg runs with mainstay.election.lock=configmap", self.sync(REDIS, *values(REDIS, **{"election.lock": "lease"})))
        self.assertNotIn("mainstay: ", self.sync(REDIS, *values(REDIS)))

    def test_a_secret_of_somebody_else_is_refused(self):
        for annotations, words in (({}, "was not made by this chart"), ({"meta.helm.sh/release-name": "shop"}, "belongs to the release shop"),
                                   ({"meta.helm.sh/release-name": "pg", "cert-manager.io/certificate-name": "pg-tls"}, "was issued by cert-manager")):
            self.setUp()
            self.server.api.create(f"/api/v1/namespaces/{self.namespace}/secrets", {"metadata": {"name": "pg-tls", "annotations": annotations}, "stringData": {"a": "b"}})
            self.assertIn(f"the Secret pg-tls {words}", self.sync(CHART, *values(CHART)))
            self.assertEqual(self.data(), {"pg-tls": {"a": "b"}})

    def test_another_namespace_than_the_rendered_one_is_named(self):
        """As Kustomize does it, if only the kustomization has the namespace."""
        objects = [o for o in self.helm.template(*values(CHART), namespace="default", job=True) if of_the_job(o)]
        for o in objects:
            o["metadata"]["namespace"] = self.namespace
        self.kubectl("apply", objects=objects)
        self.assertIn(f"rendered for the namespace default, but applied in {self.namespace}", "".join(jobs.run_pending(self.server.api)))

    def test_another_major_is_refused(self):
        for chart, (container, old, new, _, _) in CHARTS.items():
            with self.subTest(chart=container):
                self.setUp()
                self.sync(chart, *values(chart, {"image.tag": old}))
                self.assertIn(f"set image.tag={old}", self.sync(chart, *values(chart)))  # the chart's default
                self.assertEqual(self.installed(container)[0], old)
                self.sync(chart, *values(chart, {"updateStrategy.allowMajorChange": True}))
                self.assertEqual(self.installed(container)[0], new)

    def test_kept_volumes_and_another_engine_are_refused(self):
        self.sync(REDIS, *values(REDIS, {"image.tag": "7.2"}))
        self.assertIn("pg has data of redis, and these values want valkey", self.sync(REDIS, *values(REDIS, {"engine": "valkey"})))
        self.server.api.delete(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/pg")
        self.server.api.delete(f"/api/v1/namespaces/{self.namespace}/configmaps/pg-config")
        self.claim("data-pg-0")
        self.assertIn("pg has data of version 7, and these values want 8", self.sync(REDIS, *values(REDIS)))

    def test_a_restart_beside_a_member_that_is_down_is_refused(self):
        self.sync(CHART, *values(CHART))
        self.server.api.patch(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/pg/status", {"status": {"replicas": 3, "readyReplicas": 2}})
        cpu = {"resources.requests.cpu": "51m"}
        self.assertIn("2 of 3 members of pg are ready", self.sync(CHART, *values(CHART, cpu)))
        self.assertNotIn("ready", self.sync(CHART, *values(CHART, {"postgresql.parameters.work_mem": "8MB"})))
        self.assertNotIn("ready", self.sync(CHART, *values(CHART, {**cpu, "updateStrategy.allowDegraded": True})))

    def test_another_name_is_refused(self):
        self.sync(self.application((CHART, None)))
        both = self.application((CHART, None), (REDIS, None))
        self.assertIn("set postgresql.fullnameOverride=pg", self.sync(both))
        self.assertNotIn("mainstay: ", self.sync(both, "--set", "postgresql.fullnameOverride=pg"))


class Installed(Live):
    def earlier(self, helm, chart):
        """Installs as the charts before the Job did: they kept only the Secrets with passwords of the database."""
        self.setUp()
        self.run_helm(helm, "install", "pg", chart, *values(chart, tag="1", secretsJob=False))
        for name in self.data():
            if name in ("pg-tls", "pg-http") or chart == COORDINATOR:
                self.patch(name, {"metadata": {"annotations": {"helm.sh/resource-policy": None}}})
        return self.data()

    def test_an_installed_release_keeps_everything(self):
        for helm in self.each():
            for chart in VALUES:
                with self.subTest(chart=chart):
                    before = self.earlier(helm, chart)
                    self.run_helm(helm, "upgrade", "pg", chart, *values(chart))
                    self.assertNotIn("kind: Secret", self.run_helm(helm, "get", "manifest", "pg").stdout)
                    self.assertEqual(self.data(), before)

    def test_a_reinstall_keeps_every_secret(self):
        for chart in VALUES:
            with self.subTest(chart=chart):
                self.setUp()
                self.run_helm(self.helm, "install", "pg", chart, *values(chart))
                before = self.data()
                self.run_helm(self.helm, "uninstall", "pg")
                self.run_helm(self.helm, "install", "pg", chart, *values(chart))
                self.assertEqual(self.data(), before)

    def test_a_pinned_agent_may_be_too_old_for_the_job(self):
        for helm in self.each():
            before = self.earlier(helm, CHART)
            for tag, by_helm in (("1", True), ("2", False), ("2", False), ("0.1.0", True)):
                self.assertEqual("Helm itself generated the Secrets" in self.run_helm(helm, "upgrade", "pg", CHART, *values(CHART, tag=tag)).stdout, by_helm, tag)
                self.assertEqual(self.data(), before)

    def test_a_rollback_leaves_passwords_alone_and_may_change_the_major(self):
        for helm in self.each():
            for chart, login in LOGIN.items():
                with self.subTest(chart=chart):
                    self.setUp()
                    container, old = CHARTS[chart][:2]
                    self.run_helm(helm, "install", "pg", chart, *values(chart, {"image.tag": old}))
                    self.patch(login, {"stringData": {"password": "changed"}})
                    self.run_helm(helm, "upgrade", "pg", chart, *values(chart, {"image.tag": CHARTS[chart][2], "updateStrategy.allowMajorChange": True}))
                    self.patch(login, {"stringData": {"password": "again"}})
                    self.run_helm(helm, "rollback", "pg", "1")
                    self.assertEqual((self.installed(container)[0], self.data()[login]["password"]), (old, "again"))
                    self.assertIn(":again@", self.data()[login]["uri"])
                    self.assertNotIn("pg-secrets", self.items("api/v1/serviceaccounts"))

    def test_a_rollback_to_other_volumes_changes_nothing(self):
        self.run_helm(self.helm, "install", "pg", CHART, *values(CHART))
        self.server.api.delete(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/pg")
        self.run_helm(self.helm, "upgrade", "pg", CHART, *values(CHART, {"persistence.wal.size": "2Gi"}))
        self.assertIn("have a volume `wal` of 2Gi", self.run_helm(self.helm, "rollback", "pg", "1", check=False).stderr)
        self.assertIn("wal_dir", self.items("api/v1/configmaps")["pg-config"]["data"]["mainstay.yaml"])

    def test_the_hook_of_a_rollback_is_there_wherever_helm_keeps_the_release(self):
        """Also before --create-namespace, and for a tool that compares the hooks."""
        live = ("--dry-run=server", "--kubeconfig", self.server.kubeconfig, "--namespace")
        for flags, expected in (((), 0), (("--set=mainstay.secretsJob=true",), 1), ((*live, self.namespace), 1), ((*live, "missing"), 1)):
            objects = load_all(self.helm.run("template", "pg", CHART, *values(CHART), *flags, tenant=False).stdout)
            self.assertEqual([o["metadata"].get("annotations", {}).get("helm.sh/hook") for o in objects].count("pre-rollback"), expected, flags)

    def test_a_chart_of_ones_own_from_before_the_job(self):
        own = shutil.copytree(EXAMPLE, f"{self.scratch.name}/own")
        Path(own, "templates/secrets.yaml").write_text('{{ include "mainstay.tls" . }}\n---\n{{ include "mainstay.http.secret" . }}\n', encoding="utf-8")
        self.run_helm(self.helm, "install", "pg", own, *values(own, HTTP))
        before = self.data()
        self.assertEqual(sorted(before), ["pg-http", "pg-tls"])
        self.run_helm(self.helm, "upgrade", "pg", EXAMPLE, *values(own, HTTP))
        self.assertLessEqual(before.items(), self.data().items())
        self.assertIn("pg-passwords", self.data())


if __name__ == "__main__":
    unittest.main(warnings="ignore")
