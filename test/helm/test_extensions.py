#!/usr/bin/env python3
"""postgresql.extensionImages: what is rendered for each Kubernetes, and what is refused (docs/EXTENSIONS.md)."""
import json
import pathlib
import shutil
import tempfile
import unittest

from everyvalues import config_of
from helmcase import CHART, Case, by_name, containers, find, pods, sets
from releases import Releases

VECTOR = {"postgresql.extensionImages.pg_vector.image": "ghcr.io/x/pgvector:1-18"}
TRIXIE = {"postgresql.extensionImages.b.image": "b:1-18-trixie"}
DRILL = {"backup.url": "s3://b/x?login=pod-identity", "backup.drill.schedule": "0 4 * * 0"}
MOUNT = {"name": "extension-pg-vector", "mountPath": "/extensions/pg_vector", "readOnly": True}


def options(spec):
    return [word for word in by_name(containers(spec), "postgres")["command"] if "extension=" in word]


class Rendered(Case):
    def render(self, values, kube="1.34.0", *more):
        return self.all_helms[-1].template(*sets(values), "--kube-version", kube, *more, job=True)

    def servers(self, *args):
        """The pods that run PostgreSQL: the members' and the drill's."""
        return [spec for _, spec in pods(self.render(*args)) if any(c["name"] == "postgres" for c in containers(spec))]

    def test_image_volumes_where_kubernetes_has_them(self):
        for kube, how in (("1.35.0", "auto"), ("v1.36.1-eks-1", "auto"), ("1.33.0", "volume")):
            specs = self.servers({**VECTOR, **DRILL, "postgresql.extensionMount": how, "global.imageRegistry": "mirror.example"}, kube)
            self.assertEqual(len(specs), 2)
            for spec in specs:
                self.assertEqual(by_name(spec["volumes"], MOUNT["name"])["image"], {"reference": "mirror.example/x/pgvector:1-18", "pullPolicy": "IfNotPresent"})
                self.assertEqual([c["name"] for c in containers(spec) if MOUNT["name"] in json.dumps(c["volumeMounts"])], ["postgres"])
                self.assertIn(MOUNT, by_name(containers(spec), "postgres")["volumeMounts"])
                self.assertEqual(options(spec), ["--extension=/extensions/pg_vector"])

    def test_copies_elsewhere(self):
        for kube, how in (("1.29.0", "auto"), ("1.34.3", "auto"), ("1.35.0", "copy")):
            for spec in self.servers({**VECTOR, **DRILL, "postgresql.extensionMount": how}, kube):
                self.assertEqual(by_name(spec["volumes"], MOUNT["name"])["emptyDir"], {})
                copy, names = by_name(spec["initContainers"], MOUNT["name"]), [c["name"] for c in containers(spec)]
                self.assertEqual((copy["image"], [m["name"] for m in copy["volumeMounts"]]), ("ghcr.io/x/pgvector:1-18", ["mainstay-shim", MOUNT["name"]]))
                self.assertEqual(copy["securityContext"], by_name(containers(spec), "postgres")["securityContext"])
                self.assertTrue(names.index("mainstay-shim") < names.index(MOUNT["name"]) < names.index("postgres"), names)
        annotations = find(self.render({**VECTOR, **DRILL}), "StatefulSet")["spec"]["template"]["metadata"]["annotations"]
        self.assertIn(MOUNT["name"], annotations["eks.amazonaws.com/skip-containers"], "the image's container must not get the storage's login")

    def test_only_the_pods_change(self):
        plain = self.render({})
        self.assertEqual([o["kind"] for o, before in zip(self.render({**VECTOR, **TRIXIE}), plain) if o != before and o["kind"] not in ("Job", "Pod")], ["StatefulSet"])
        removed = self.render({"postgresql.extensionImages.pg_vector": None})
        self.assertEqual(find(removed, "StatefulSet"), find(plain, "StatefulSet"))

    def test_the_way_out_restarts_no_pod(self):
        objects = self.render({"postgresql.optionalLibraries[0]": "vector"})
        self.assertEqual(config_of(objects)["postgresql"]["optional_libraries"], ["vector"])
        self.assertEqual(find(objects, "StatefulSet"), find(self.render({}), "StatefulSet"))

    def test_another_layout(self):
        at = "postgresql.extensionImages.geo"
        [spec] = self.servers({f"{at}.image": "geo:1", f"{at}.paths.share[0]": "/a/share/", f"{at}.paths.system[0]": "usr/lib", f"{at}.env.DATA": "${image_root}/a b: $(C)"})
        self.assertEqual(options(spec), [f"--extension={value}" for value in (
            "/extensions/geo", "share=/extensions/geo/a/share", "system=/extensions/geo/usr/lib", "env=DATA=/extensions/geo/a b: $$(C)")])

    def test_each_major_version_has_its_images(self):
        values = {**VECTOR, **DRILL, "image.tag": "19", "upgrade.from": "18", "upgrade.fromExtensionImages.pg_vector.image": "old:1-18-trixie"}
        for spec in self.servers(values):
            self.assertEqual(options(spec), ["--extension=/extensions/pg_vector", "--previous-extension=/previous-extensions/pg_vector"])
            copy, names = by_name(spec["initContainers"], "copy-previous"), [c["name"] for c in containers(spec)]
            self.assertEqual(copy["args"][3], "/previous-extensions/pg_vector/system")
            self.assertEqual(by_name(copy["volumeMounts"], "previous-extension-pg-vector")["mountPath"], "/previous-extensions/pg_vector")
            self.assertLess(names.index("previous-extension-pg-vector"), names.index("copy-previous"))
            self.assertEqual(len(names), len(set(names)))

    def test_the_adoption_sees_them(self):
        found = {}
        for _, spec in pods(self.render({**VECTOR, "image.tag": "18", "bitnami.enabled": True, "instances": 1}, "1.34.0", "--is-upgrade")):
            names = [c["name"] for c in containers(spec)]
            for name in {"adopt", "extensions"} & set(names):
                found[name] = by_name(containers(spec), name)
                self.assertTrue(names.index("mainstay-shim") < names.index(MOUNT["name"]) < names.index(name), names)
                self.assertLessEqual({m["name"] for c in containers(spec) for m in c["volumeMounts"]} - {"data"}, {v["name"] for v in spec["volumes"]})
        self.assertEqual(sorted(found), ["adopt", "extensions"])
        for container in found.values():
            self.assertIn(MOUNT, container["volumeMounts"])
            self.assertEqual(by_name(container["env"], "EXTENSION_SHARES")["value"], "/extensions/pg_vector/share")

    def test_refusals(self):
        at, former = "postgresql.extensionImages", {"upgrade.fromExtensionImages.a.image": "a:1"}
        for values, words in (({"image.tag": "17"}, "needs PostgreSQL 18 or later, and this is 17"),
                              ({"postgresql.parameters.Dynamic_Library_Path": "/a"}, "add --extension=lib=DIRECTORY"),
                              ({"postgresql.parameters.extension_control_path": "/a"}, "add --extension=share=DIRECTORY"),
                              ({f"{at}.b.image": "b:1-17-trixie"}, "b:1-17-trixie is not built for the server 18"),
                              ({**TRIXIE, "image.tag": "18-alpine"}, "is not built for the server 18-alpine"),
                              ({f"{at}.pg-vector.image": "a:1"}, "would have the same volume"),
                              ({f"{at}.pg_vector.paths.lib[0]": "../b"}, "is outside of the image"),
                              ({f"{at}.b.pullPolicy": "Never"}, "image"), ({f"{at}.pg_vector.env.PATH": "/a"}, "PATH"),
                              ({"postgresql.extensionMount": "volume"}, "image volumes need Kubernetes 1.33"),
                              ({"postgresql.optionalLibraries[0]": "vector.so"}, "optionalLibraries"),
                              (former, "needs upgrade.from"), ({**former, "image.tag": "18", "upgrade.from": "17"}, "fromExtensionImages needs PostgreSQL 18")):
            with self.subTest(values=values):
                self.assertIn(words, self.all_helms[-1].refusal(*sets({**VECTOR, **values}), "--kube-version", "1.32.0"))


class Installed(Releases):
    def test_a_release_that_copies_does_not_change_with_its_api_server(self):
        later = shutil.copytree(CHART, f"{self.enterContext(tempfile.TemporaryDirectory())}/chart")  # to which this API server is new enough
        template = pathlib.Path(later, "templates/_extensions.tpl")
        template.write_text(template.read_text(encoding="utf-8").replace(">=1.35-0", ">=1.33-0"), encoding="utf-8")

        def copies():
            command = ("template", "pg", later, "-n", self.namespace, "--kubeconfig", self.server.kubeconfig, "--dry-run=server")
            return "--copy-image" in self.helm.run(*command, *sets(VECTOR)).stdout
        self.apply(CHART)
        self.assertFalse(copies())
        self.apply(CHART, VECTOR)
        self.assertTrue(copies())


if __name__ == "__main__":
    unittest.main()
