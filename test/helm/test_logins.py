#!/usr/bin/env python3
"""The users' Secrets as other namespaces need them: their own labels and annotations, their hosts and ca.crt. In a real API server without nodes."""
import json
import re
import shutil
import subprocess
import unittest
from pathlib import Path
from typing import Any

from helmcase import CHART, RABBITMQ, REDIS, ROOT, Case, eventually, find, jobs, load_all, of_the_renewal, sets
from policies import End, allows  # of test/kube
from test_gitops import LOGIN, Live, values
from test_tls import MANAGED

USER = {CHART: "postgresql.users.app", REDIS: "redis.users.default", RABBITMQ: "rabbitmq.defaultUser"}
# What YAML, Helm, Kubernetes or the Secret's own keys would read something into.
LABELS = {"example.org/copy": "true", "number": "007", "team": "", "y": "1e3"}
ANNOTATIONS = {"example.org/namespaces": "shop,app-[0-9]*$", "text": "{{ .Release.Name }} $(HOME) $$ {password} \\ \"'\n---\n# a: b\nü\n", "team": "", "null": "null"}
COMMON = {"commonLabels.team": "db", "commonAnnotations.team": "db"}
OWN = {"tls.existingSecret": "own"}
POOLS = {"pool.enabled": True, "pool.session.enabled": True, "pool.replicas.enabled": True}


def marks(chart: str, labels: Any, annotations: Any) -> list[str]:
    return [f"--set-json={USER[chart]}.{key}={json.dumps(texts)}" for key, texts in (("secretLabels", labels), ("secretAnnotations", annotations))]


class Rendered(Case):
    def test_no_pod_restarts_and_argo_cd_sees_the_change(self) -> None:
        for chart, user in USER.items():
            before, after = (self.helm.template(*values(chart), *more, chart=chart, job=True)
                             for more in ((), (*marks(chart, LABELS, ANNOTATIONS), f"--set={user}.secretCa=true")))
            self.assertEqual(find(before, "StatefulSet"), find(after, "StatefulSet"))
            self.assertNotEqual(find(before, "ConfigMap", "pg-secrets"), find(after, "ConfigMap", "pg-secrets"))

    def test_no_mark_of_the_chart_can_be_replaced(self) -> None:
        metadata = find(self.helm.secrets(*values(REDIS), chart=REDIS), "Secret", LOGIN[REDIS])["metadata"]
        informative = {f"app.kubernetes.io/{key}" for key in ("component", "part-of", "version")}
        for key in metadata["labels"].keys() - informative:
            self.assertIn(f"secretLabels: Mainstay relies on {key}", self.helm.refusal(*marks(REDIS, {key: "x"}, {}), chart=REDIS))
        for key in (*metadata["annotations"], "meta.helm.sh/release-name", "helm.sh/hook", "mainstay.io/own-labels", "cert-manager.io/certificate-name"):
            self.assertIn(f"secretAnnotations: Mainstay relies on {key}", self.helm.refusal(*marks(REDIS, {}, {key: "x"}), chart=REDIS))

    def test_what_would_have_no_effect_or_is_no_text_is_refused(self) -> None:
        for chart, user in USER.items():
            self.assertIn("whose password is in mine", self.helm.refusal(*sets({f"{user}.secretLabels.a": "b", f"{user}.existingSecret": "mine"}), chart=chart))
        for chart, given, words in ((REDIS, {"password": False, "secretAnnotations.a": "b"}, "who has no password"),
                                    (CHART, {"options[0]": "nologin", "secretCa": False}, "who has no password"),
                                    (CHART, {"secretAnnotations.a": True}, "secretAnnotations"), (CHART, {"secretLabels.a": "b c"}, "secretLabels"),
                                    (RABBITMQ, {"secretAnnotations.a b": "c"}, "a b")):
            self.assertIn(words, self.helm.refusal(*sets({f"{USER[chart]}.{key}": value for key, value in given.items()}), chart=chart))
        self.assertIn("no certificate", self.helm.refusal(*sets({"tls.enabled": False, f"{USER[CHART]}.secretCa": True})))

    def test_an_older_agent_is_given_a_flag_that_it_refuses(self) -> None:
        for given, expected in (({}, False), ({"secretCa": True}, False), ({"secretCa": False}, True), ({"secretLabels.a": "b"}, True)):
            objects = self.helm.template(*values(CHART, {f"{USER[CHART]}.{key}": value for key, value in given.items()}), job=True)
            self.assertEqual({"--user-secrets" in o["spec"]["template"]["spec"]["containers"][0]["command"] for o in objects if o["kind"] == "Job"}, {expected})

    def test_the_manuals_example_admits_its_namespace_and_no_other(self) -> None:
        section = Path(ROOT, "docs/PLATFORM.md").read_text(encoding="utf-8").split("## An application in another namespace")[1]
        example = Path(self.scratch.name, "example.yaml")
        example.write_text(section.split("```")[1].removeprefix("yaml"), encoding="utf-8")
        for flags, admitted in (((), {"shop", "blog"}), (("--set=networkPolicy.strict=true",), set()), (("-f", str(example)), {"shop"})):
            objects = self.helm.template(*flags, *sets(POOLS))
            policies = [o for o in objects if o["kind"] == "NetworkPolicy"]
            for workload in (o for o in objects if o["kind"] == "StatefulSet"):
                pod = workload["spec"]["template"]
                target, port = End("db", pod["metadata"]["labels"]), pod["spec"]["containers"][0]["ports"][0]["containerPort"]
                self.assertEqual({name for name in ("shop", "blog") if allows(policies, End(name, {}), target, port, "TCP")}, admitted)


class Installed(Live):
    def metadata(self, chart: str) -> Any:
        return self.items("api/v1/secrets")[LOGIN[chart]]["metadata"]

    def assert_marks(self, chart: str, labels: dict[str, str], annotations: dict[str, str]) -> None:
        found = self.metadata(chart)
        for part, known, expected in (("labels", LABELS, labels), ("annotations", ANNOTATIONS, annotations)):
            self.assertEqual({key: text for key, text in found[part].items() if key in known}, {"team": "db", **expected})

    def deploy(self, way: str, chart: str, *flags: str) -> None:
        if way == "sync":
            self.assertNotIn("mainstay: ", self.sync(chart, *values(chart, COMMON), *flags))
        else:
            self.apply(chart, more=(*values(chart, COMMON, **({"secretsJob": False} if way == "helm" else {})), *flags))

    def test_marks_come_change_and_go_and_those_of_others_stay(self) -> None:
        for chart in USER:
            for way in ("hook", "sync", "helm"):
                with self.subTest(chart=chart, way=way):
                    self.setUp()
                    self.deploy(way, chart, *marks(chart, LABELS, ANNOTATIONS))
                    self.assert_marks(chart, LABELS, ANNOTATIONS)
                    self.assertEqual([name for name, o in self.items("api/v1/secrets").items() if "number" in o["metadata"]["labels"]], [LOGIN[chart]])
                    before = self.data()
                    self.patch(LOGIN[chart], {"metadata": {"labels": {"theirs": "a"}, "annotations": {"theirs": "b"}}})
                    self.deploy(way, chart, *marks(chart, {"number": "8", "y": None}, {}))
                    self.assert_marks(chart, {"number": "8"}, {})
                    found = self.metadata(chart)
                    self.assertEqual((found["labels"]["theirs"], found["annotations"]["theirs"], self.data()), ("a", "b", before))

    def test_the_job_removes_what_helm_has_put_and_a_rollback_what_came_later(self) -> None:
        self.deploy("helm", REDIS, *marks(REDIS, LABELS, ANNOTATIONS))
        self.deploy("hook", REDIS, "--set=mainstay.secretsJob=true")
        self.assert_marks(REDIS, {}, {})
        self.deploy("hook", REDIS, *marks(REDIS, LABELS, ANNOTATIONS))
        self.run_helm(self.helm, "rollback", "pg", "2")
        self.assert_marks(REDIS, {}, {})
        self.assertNotRegex(str(self.metadata(REDIS)["annotations"]), "mainstay.io/own-")

    def test_the_certificate_has_every_host_of_a_secret(self) -> None:
        for chart, more, count in ((CHART, POOLS, 4), (REDIS, {"service.primary.name": "cache"}, 1), (RABBITMQ, {"service.client.name": "broker"}, 1)):
            self.setUp()
            self.sync(chart, *values(chart, more))
            login = self.data()[LOGIN[chart]]
            hosts = {text for key, text in login.items() if key.lower().endswith("host")} | set(re.findall(r"@([^:]+):", " ".join(login.values())))
            self.assertEqual(len(hosts), count)
            ca = Path(self.scratch.name, "ca.crt")
            ca.write_text(login["ca.crt"], encoding="utf-8")
            for host in hosts:
                self.assertIn(host.removesuffix(f".{self.namespace}.svc"), self.items("api/v1/services"))
                subprocess.run(["openssl", "verify", "-CAfile", ca, "-verify_hostname", host], input=self.data()["pg-server-tls"]["tls.crt"],
                               text=True, capture_output=True, timeout=20, check=True)

    def give_ca(self) -> None:
        self.server.api.create(f"/api/v1/namespaces/{self.namespace}/secrets", {"metadata": {"name": "own"}, "stringData": {"ca.crt": "one"}})

    def renewed(self, ca: str) -> dict[str, str | None]:
        """ca.crt of each Secret with a password that has it, or that the renewal may read."""
        self.patch("own", {"stringData": {"ca.crt": ca}})
        cron = self.items("apis/batch/v1/cronjobs")["pg-renew"]
        self.assertEqual(jobs.execute(self.server.api, {**cron, "spec": cron["spec"]["jobTemplate"]["spec"]})[0], 0)
        rules = self.items("apis/rbac.authorization.k8s.io/v1/roles")["pg-renew"]["rules"]
        readable = {name for rule in rules for name in rule["resourceNames"]}
        return {name: data.get("ca.crt") for name, data in self.data().items() if "password" in data and ("ca.crt" in data or name in readable)}

    def test_the_renewal_reaches_only_the_users_who_need_the_ca(self) -> None:
        self.give_ca()
        users = {**OWN, **COMMON, "redis.users.plain.secretCa": False, "redis.users.default.secretLabels.team": "shop"}
        self.apply(REDIS, more=values(REDIS, {**users, "redis.users.asks.rules": "+ping"}))
        self.assertEqual(self.renewed("two"), {"pg-user-asks": "two", "pg-user-default": "two"})
        self.assert_marks(REDIS, {"team": "shop"}, {})
        self.apply(REDIS, more=values(REDIS, {**users, "redis.users.asks.rules": "+ping", "redis.users.default.secretCa": False}))
        self.assertEqual(self.renewed("three"), {"pg-user-asks": "three"})

    def test_a_secret_that_has_the_ca_follows_a_change_to_another(self) -> None:
        for chart in USER:
            self.setUp()
            self.give_ca()
            self.apply(chart, more=values(chart))
            self.apply(chart, more=values(chart, OWN))
            self.assertRegex(str(self.renewed("two")[LOGIN[chart]]), "^two\n")

    def test_a_new_release_with_cert_manager_gives_a_password_away_only_with_the_ca(self) -> None:
        """Also before its namespace exists."""
        self.server.api.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {"metadata": {"name": "certificates.cert-manager.io"}, "spec": {
            "group": "cert-manager.io", "scope": "Namespaced", "names": {"kind": "Certificate", "plural": "certificates"},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}})
        eventually(lambda: self.server.api.request("GET", "/apis/cert-manager.io/v1")[0] == 200)
        shutil.rmtree(self.helm.env["KUBECACHEDIR"], ignore_errors=True)
        for chart in USER:
            for namespace, more, expected in ((self.namespace, {}, True), ("missing", {}, True), (self.namespace, {f"{USER[chart]}.secretCa": False}, False)):
                done = self.helm.run("template", "pg", chart, "--dry-run=server", "--kubeconfig", self.server.kubeconfig, "--namespace", namespace,
                                     *values(chart, {**MANAGED, **more, "tls.renew": True}), tenant=False)
                rules = find(list(filter(of_the_renewal, load_all(done.stdout))), "Role")["rules"]
                self.assertEqual(any(LOGIN[chart] in rule["resourceNames"] for rule in rules), expected, (chart, namespace))


if __name__ == "__main__":
    unittest.main(warnings="ignore")
