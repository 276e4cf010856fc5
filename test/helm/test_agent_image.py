#!/usr/bin/env python3
"""Which image of the agent the charts name, and whether it is pulled: from the checkout, as published, and in upgrades from 0.1.0."""
import functools
import json
import os
import shutil
import sys
import unittest
from pathlib import Path

from helmcase import CHART, COORDINATOR, EXAMPLE, HERE, ROOT, VERSION, Case, containers, pods, sets, yaml
from releases import Releases

sys.path.append(os.path.join(ROOT, "package"))
import charts

FALLBACK = "docker.io/mainstay/agent"
OURS, DIGEST, OTHER = "registry.example.org:5000/ha/agent", "sha256:" + "a" * 64, "sha256:" + "b" * 64
NAMES = ("postgresql", "redis", "rabbitmq", "coordinator")


def agents(specs):
    """{(image, pull policy)} of all containers and volumes with the agent's image."""
    found = {(c["image"], c["imagePullPolicy"]) for spec in specs for c in containers(spec) if "/agent" in c["image"]}
    return found | {(v["image"]["reference"], v["image"]["pullPolicy"]) for spec in specs for v in spec.get("volumes", []) if "image" in v}


@functools.cache
def published(folder, digest=DIGEST):
    return dict(zip(charts.NAMES, map(str, charts.build(VERSION, 0, Path(folder, digest[-8:]), f"{OURS}@{digest}"))))


def below(name, image):
    return {f"{'' if name == 'coordinator' else 'mainstay.'}image.{key}": value for key, value in image.items()}


class Rendered(Case):
    def check(self, chart_of, image, expected):
        """With all pods that a chart can make: members, tests, drills and the Job of the Secrets."""
        for name in ("postgresql", "coordinator") if image else NAMES:  # the other two have the first one's templates
            values = yaml.safe_load(Path(ROOT, "helm", name, "ci/maximal-values.yaml").read_text(encoding="utf-8"))
            (values if name == "coordinator" else values.get("mainstay", {})).pop("image", None)
            path = Path(self.scratch.name, "values.yaml")
            path.write_text(json.dumps(values), encoding="utf-8")
            more = {"backup.url": "s3://b/p", "backup.existingSecret": "keys", "backup.drill.schedule": "0 4 * * 0"} if name == "postgresql" else {}
            for helm in self.each():
                with self.subTest(chart=name, image=image):
                    objects = helm.template("-f", str(path), "--kube-version", "1.35.0", *sets({**more, **below(name, image)}), chart=chart_of[name], job=True)
                    self.assertEqual(agents([spec for _, spec in pods(objects)]), {expected})

    def test_from_the_checkout(self):
        checkout = {name: f"{ROOT}/helm/{name}" for name in NAMES}
        self.check(checkout, {}, (f"{FALLBACK}:{VERSION}", "Never"))
        self.check(checkout, {"tag": "0.1.0", "pullPolicy": "Always"}, (f"{FALLBACK}:0.1.0", "Never"))
        self.check(checkout, {"digest": OTHER}, (f"{FALLBACK}@{OTHER}", "Never"))
        self.check(checkout, {"repository": FALLBACK}, (f"{FALLBACK}:{VERSION}", "IfNotPresent"))
        self.check(checkout, {"repository": OURS, "tag": 7, "pullPolicy": "Always"}, (f"{OURS}:7", "Always"))

    def test_published(self):
        archives = published(self.scratch.name)
        self.check(archives, {}, (f"{OURS}@{DIGEST}", "IfNotPresent"))
        self.check(archives, {"repository": "mirror.example.org/agent"}, (f"mirror.example.org/agent@{DIGEST}", "IfNotPresent"))
        self.check(archives, {"tag": "0.2.1"}, (f"{OURS}:0.2.1", "IfNotPresent"))
        self.check(archives, {"digest": OTHER}, (f"{OURS}@{OTHER}", "IfNotPresent"))
        self.check(archives, {"repository": FALLBACK, "tag": "dev", "pullPolicy": "Never"}, (f"{FALLBACK}:dev", "Never"))

    def test_published_as_a_dependency(self):
        shop = self.application((CHART, "orders"))
        shutil.rmtree(f"{shop}/charts/postgresql")
        shutil.copy(published(self.scratch.name)["postgresql"], f"{shop}/charts")
        self.assertEqual(agents([spec for _, spec in pods(self.helm.template(chart=shop))]), {(f"{OURS}@{DIGEST}", "IfNotPresent")})

    def test_a_chart_of_ones_own(self):
        own = shutil.copytree(EXAMPLE, f"{self.scratch.name}/own", ignore=shutil.ignore_patterns("mainstay"))
        shutil.copy(published(self.scratch.name)["mainstay"], f"{own}/charts")
        for helm in self.each():
            helm.run("lint", "--strict", EXAMPLE)
            for chart, expected in ((EXAMPLE, (f"{FALLBACK}:{VERSION}", "Never")), (own, (f"{OURS}@{DIGEST}", "IfNotPresent"))):
                self.assertEqual(agents([spec for _, spec in pods(helm.template(chart=chart))]), {expected})


class Installed(Releases):
    def first_release(self, name):
        """A chart with the number and the default values of 0.1.0."""
        chart = shutil.copytree(f"{ROOT}/helm/{name}", f"{self.scratch.name}/{self.namespace}-{name}")
        about = Path(chart, "Chart.yaml")
        about.write_text(about.read_text(encoding="utf-8").replace(f'appVersion: "{VERSION}"', 'appVersion: "0.1.0"'), encoding="utf-8")
        values = yaml.safe_load(Path(HERE, "released.yaml").read_text(encoding="utf-8"))["values"][name]
        Path(chart, "values.yaml").write_text(yaml.safe_dump(values), encoding="utf-8")
        return chart

    def upgrade(self, name, chart, image, expected, *flags):
        values = {**below(name, image), **({"clusters[0].name": "db"} if name == "coordinator" else {})}
        notes = self.apply(chart, values, more=flags).stdout
        kind = "deployments" if name == "coordinator" else "statefulsets"
        workload = self.server.api.get(f"/apis/apps/v1/namespaces/{self.namespace}/{kind}/pg")
        self.assertEqual(agents([workload["spec"]["template"]["spec"]]), {expected})
        self.assertEqual(f"--set {next(iter(below(name, {'repository': 0})))}=REGISTRY/agent" in notes, expected[1] == "Never", notes)
        return notes

    def test_the_notes_say_what_to_set(self):
        for name in NAMES:
            self.setUp()
            self.upgrade(name, f"{ROOT}/helm/{name}", {}, (f"{FALLBACK}:{VERSION}", "Never"))

    def test_the_notes_name_an_image_that_reused_values_keep(self):
        own = {"repository": "old.example.org/agent", "tag": "0.1.0"}
        chart, kept = published(self.scratch.name)["postgresql"], ("old.example.org/agent:0.1.0", "IfNotPresent")
        self.upgrade("postgresql", self.first_release("postgresql"), own, kept)
        self.assertRegex(self.upgrade("postgresql", chart, {}, kept, "--reuse-values"), f"image is {kept[0]}.\n.*released with {OURS}@{DIGEST}")
        self.assertNotIn("released with", self.upgrade("postgresql", chart, {}, (f"{OURS}@{DIGEST}", "IfNotPresent"), "--reset-values"))

    def test_from_the_first_release(self):
        for name, checkout in (("postgresql", CHART), ("coordinator", COORDINATOR)):
            for flag in ("--reuse-values", "--reset-values"):
                with self.subTest(chart=name, flag=flag):
                    self.setUp()
                    self.upgrade(name, self.first_release(name), {}, (f"{FALLBACK}:0.1.0", "Never"))
                    self.upgrade(name, checkout, {}, (f"{FALLBACK}:0.1.0", "Never"), flag)
                    self.upgrade(name, published(self.scratch.name)[name], {}, (f"{OURS}@{DIGEST}", "IfNotPresent"), flag)
                    self.upgrade(name, published(self.scratch.name, OTHER)[name], {}, (f"{OURS}@{OTHER}", "IfNotPresent"), flag)

    def test_a_loaded_image_with_a_tag_of_ones_own_stays(self):
        self.upgrade("postgresql", self.first_release("postgresql"), {"tag": "dev"}, (f"{FALLBACK}:dev", "Never"))
        self.upgrade("postgresql", CHART, {"tag": "dev2"}, (f"{FALLBACK}:dev2", "Never"), "--reuse-values")
        archive = published(self.scratch.name)["postgresql"]
        self.upgrade("postgresql", archive, {}, (f"{FALLBACK}:dev2", "Never"), "--reuse-values")
        self.upgrade("postgresql", archive, {"tag": ""}, (f"{OURS}@{DIGEST}", "IfNotPresent"), "--reuse-values")

    def test_a_registry_of_ones_own_stays(self):
        own = ("own.example.org/agent:v1", "IfNotPresent")
        self.upgrade("postgresql", self.first_release("postgresql"), {"repository": "own.example.org/agent", "tag": "v1"}, own)
        self.upgrade("postgresql", published(self.scratch.name)["postgresql"], {}, own, "--reuse-values")


if __name__ == "__main__":
    unittest.main(warnings="ignore")
