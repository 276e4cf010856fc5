#!/usr/bin/env python3
"""What `mainstay convert` writes passes the charts' schemas, a real API server and the agent's own check.

MAINSTAY_MANIFESTS=FOLDER installs the YAML files of that folder instead of the samples."""
import fnmatch
import json
import os
import pathlib
import re
import subprocess
import sys
import unittest

import jsonschema

from converting import PROGRAM, ROOT, SAMPLES, convert, documents, manifest, places

sys.path.insert(0, str(ROOT / "test" / "helm"))
from helmcase import containers, find, load_all
from releases import Releases


def without_nulls(value):
    """Helm removes them before it checks."""
    return {k: without_nulls(v) for k, v in value.items() if v is not None} if isinstance(value, dict) else value


class Validating(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.schemas = {name: jsonschema.Draft7Validator(json.loads((ROOT / "helm" / name / "values.schema.json").read_text()))
                       for name in ("postgresql", "redis", "rabbitmq", "mainstay")}

    def check(self, converted, what):
        for chart, _, values in converted.releases():
            values = without_nulls(values)
            errors = [*self.schemas[chart].iter_errors(values), *self.schemas["mainstay"].iter_errors(values.get("mainstay", {}))]
            with self.subTest(what):
                self.assertEqual([f"{e.json_path}: {e.message}" for e in errors], [])


class Schemas(Validating):
    def test_every_rule_that_writes_has_a_sample(self):
        keys = {key for sample in SAMPLES.values() for document in documents(sample) for _, _, key in places(document) if isinstance(key, str)}
        code = "".join(path.read_text() for path in sorted((ROOT / "agent" / "convert").iterdir()))
        rules = [row.split("|") for table in re.findall(r'R"\(\n(.*?)\)"', code, re.S) for row in table.replace("\n  ", " ").splitlines() if "|" in row]
        self.assertGreater(len(rules), 200)
        for fields, how, *_ in rules:
            if how.strip() not in ("no", "skip", "differs"):
                with self.subTest(fields):
                    self.assertTrue(any(fnmatch.filter(keys, field.split(".")[-1]) or field.startswith("min-") for field in fields.split()))

    def test_samples(self):
        for name, sample in SAMPLES.items():
            self.check(convert(sample), name)


class Installed(Releases):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        api = cls.server.api
        api.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "podmonitors.monitoring.coreos.com"},
            "spec": {"group": "monitoring.coreos.com", "scope": "Namespaced", "names": {"plural": "podmonitors", "kind": "PodMonitor"},
                     "versions": [{"name": "v1", "served": True, "storage": True,
                                   "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}})
        # As the Prometheus operator's chart can do for the role `admin`.
        api.patch("/apis/rbac.authorization.k8s.io/v1/clusterroles/system:aggregate-to-admin",
                  [{"op": "add", "path": "/rules/-", "value": {"apiGroups": ["monitoring.coreos.com"], "resources": ["podmonitors"], "verbs": ["*"]}}],
                  "application/json-patch+json")

    def install(self, chart, key, values):
        """The objects of the release. Below a key, the values are those of a parent chart."""
        self.setUp()
        folder = str(ROOT / "helm" / chart)
        path = pathlib.Path(self.scratch.name, "values.json")
        path.write_text(json.dumps({key: values} if key else values))
        done = self.apply(self.application((folder, key if key != chart else None)) if key else folder, more=("-f", str(path), "--no-hooks", "-o", "json"))
        self.assertNotIn("unknown field", done.stderr)
        return load_all(json.loads(done.stdout)["manifest"])

    def check_pod(self, pod):
        """The API server checks more of a pod than of a StatefulSet's template."""
        spec = {k: v for k, v in pod["spec"].items() if k not in ("priorityClassName", "runtimeClassName")}  # the cluster has neither
        mounted = {mount["name"] for container in containers(spec) for mount in container.get("volumeMounts", [])}
        claims = [{"name": name, "emptyDir": {}} for name in mounted & {"data", "wal", "redis-data"} - {volume["name"] for volume in spec["volumes"]}]
        self.server.api.request("POST", f"/api/v1/namespaces/{self.namespace}/serviceaccounts", {"metadata": {"name": spec["serviceAccountName"]}})
        self.server.api.create(f"/api/v1/namespaces/{self.namespace}/pods?dryRun=All&fieldValidation=Strict", {
            "apiVersion": "v1", "kind": "Pod", "metadata": {**pod["metadata"], "name": "member"}, "spec": {**spec, "volumes": spec["volumes"] + claims}})

    def check_selectors(self, pod):
        apart = pod["spec"].get("affinity", {}).get("podAntiAffinity", {})
        terms = [t.get("podAffinityTerm", t) for terms in apart.values() for t in terms] + pod["spec"]["topologySpreadConstraints"]
        for term in terms:
            self.assertNotIn("matchExpressions", term["labelSelector"])
            self.assertLessEqual(term["labelSelector"]["matchLabels"].items(), pod["metadata"]["labels"].items())
            self.assertLessEqual(set(term.get("matchLabelKeys", [])), set(pod["metadata"]["labels"]))

    def check_volume_names(self, pod, values):
        """convert must know the names of the chart's own volumes: a source may use them, too."""
        own = {mount["name"] for container in containers(pod["spec"]) for mount in container.get("volumeMounts", [])}
        own -= {volume["name"] for volume in values.get("extraVolumes", [])}
        own -= {"redis-data"}  # only in an adopted release, where it is Bitnami's own name too
        converted = convert(manifest("spotahome", json.dumps({"redis": {"extraVolumes": [{"name": name, "emptyDir": {}} for name in own]}})))
        self.assertEqual(own & {volume["name"] for volume in converted.values["extraVolumes"]}, set())

    def check_parameters(self, chart, objects):
        """The agent's check also wants files that only a pod has, so only what it says about the server's settings counts."""
        config = next(o["data"]["mainstay.yaml"] for o in objects if o["kind"] == "ConfigMap" and "mainstay.yaml" in o.get("data", {}))
        path = pathlib.Path(self.scratch.name, "mainstay.yaml")
        path.write_text(config)
        done = subprocess.run([PROGRAM, "config", "check", "--config", path], capture_output=True, text=True, timeout=60)
        self.assertIn("name is missing", done.stderr)
        self.assertNotRegex(done.stderr, rf"{chart}\.(parameters\.(?!load_definitions|ssl|management.ssl|tls-)|hba|initdb|plugins)|backup\.")

    def test_the_volumes_of_a_second_storage_are_known(self):
        """No sample has one, but a user may add it to converted values."""
        storage = {"url": "s3://first/all", "existingSecret": "first"}
        for second in ({"url": "s3://second/all", "existingSecret": "second"}, {"url": "file:///backups-second", "existingClaim": "second"}):
            objects = self.install("postgresql", "", {"backup": {**storage, "second": second}})
            self.check_volume_names(find(objects, "StatefulSet")["spec"]["template"], {})

    def test_install(self):
        folder = os.environ.get("MAINSTAY_MANIFESTS")
        for path in sorted(pathlib.Path(folder).glob("*.yaml")) if folder else SAMPLES.values():
            with self.subTest(path.name):
                for chart, key, values in convert(path).releases():
                    objects = self.install(chart, key, {**values, "enabled": True} if key else values)
                    pod = find([o for o in objects if "mainstay.io/pool" not in o["metadata"].get("labels", {})], "StatefulSet")["spec"]["template"]
                    self.check_pod(pod)
                    self.check_selectors(pod)
                    self.check_volume_names(pod, values)
                    self.check_parameters(chart, objects)


if __name__ == "__main__":
    unittest.main()
