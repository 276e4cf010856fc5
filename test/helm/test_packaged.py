#!/usr/bin/env python3
"""The archives of package/charts.py: the same bytes each time, the same objects as the checkout, and nothing in them that points to the checkout."""
import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from helmcase import EXAMPLE, ROOT, VERSION, Case, sets, yaml

sys.path.append(os.path.join(ROOT, "package"))
import charts

# A page, a folder or the script of the checkout, and a path that leaves the chart.
OF_THE_CHECKOUT = re.compile(r"(?<![\w/.:-])(?:docs|helm|test|image|bench|proto|lib|agent|package)/\w|\b(?!README\b)[A-Z_]+\.md\b|\./dev\b|\.\./")
IN_THE_CHART = re.compile(r"(?<![\w/])(?:charts|examples|templates)/[\w./-]*\w")


class Packaged(Case):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.out = Path(cls.scratch.name, "charts")
        cls.archives = dict(zip(charts.NAMES, charts.build(VERSION, 1700000000, cls.out)))

    def test_same_bytes_from_another_checkout(self):
        """With other times and modes, and with what an editor and `helm dependency update` leave."""
        other = Path(self.scratch.name, "other")
        shutil.copytree(f"{ROOT}/helm", other / "helm", symlinks=True, copy_function=shutil.copyfile)
        shutil.copytree(f"{ROOT}/package", other / "package")
        (other / "helm/redis/values.yaml").chmod(0o700)
        for junk in ("redis/.values.yaml.swp", "redis/Chart.lock", f"redis/charts/mainstay-{VERSION}.tgz"):
            (other / "helm" / junk).touch()
        subprocess.run([sys.executable, other / "package/charts.py"], env={"SOURCE_DATE_EPOCH": "1700000000", "TZ": "Asia/Tokyo"},
                       stdout=subprocess.DEVNULL, check=True, timeout=60)
        for archive in self.archives.values():
            self.assertTrue(archive.read_bytes() == (other / "build/charts" / archive.name).read_bytes(), archive.name)

    def test_same_objects_as_the_checkout(self):
        for name in set(charts.NAMES) - {charts.LIBRARY}:
            values = ("-f", f"{ROOT}/helm/{name}/ci/maximal-values.yaml", "--kube-version", "1.35.0")
            for helm in self.each():
                with self.subTest(chart=name):
                    packaged, source = ([o for o in helm.template(*values, chart=chart) if o["kind"] != "Secret"]
                                        for chart in (str(self.archives[name]), f"{ROOT}/helm/{name}"))
                    self.assertEqual(packaged, source)
                    helm.run("lint", "--strict", str(self.archives[name]), *values)

    def test_nothing_points_to_the_checkout(self):
        """Every file, so README, values, NOTES, the schema's descriptions and the templates' errors."""
        for name, archive in self.archives.items():
            files, _ = charts.unpack(archive)
            self.assertLessEqual({"README.md", "values.yaml", "values.schema.json"}, set(files))
            for path, data in files.items():
                with self.subTest(chart=name, file=path):
                    text = data.decode()
                    self.assertEqual([line for line in text.splitlines() if OF_THE_CHECKOUT.search(line)], [])
                    links = re.findall(r"\]\((?!https://|#)([^)#]+)", text) if path.endswith(".md") else []
                    self.assertLessEqual({*IN_THE_CHART.findall(text), *links}, set(files))

    def test_show_values_has_the_agents(self):
        with open(f"{ROOT}/helm/mainstay/values.yaml", encoding="utf-8") as f:
            library = yaml.safe_load(f)
        for name in ("postgresql", "redis", "rabbitmq"):
            shown = self.helm.run("show", "values", str(self.archives[name])).stdout
            self.assertEqual(yaml.safe_load(re.sub(r"(?m)^#", "", shown.partition("set another:\n")[2])), library)

    def test_another_version(self):
        archive = charts.build("0.2.1-rc.1", 0, self.out)[0]
        about = yaml.safe_load(self.helm.run("show", "chart", str(archive)).stdout)
        self.assertEqual({about["version"], about["appVersion"], about["dependencies"][0]["version"]}, {"0.2.1-rc.1"})
        self.helm.template(*sets({"instances": 1}), chart=str(archive))
        with self.assertRaisesRegex(ValueError, "'latest'.*such as 0.2.0"):
            charts.build("latest", 0, self.out)

    def test_a_dependency_on_the_checkout(self):
        """As docs/KUBERNETES.md tells those who pinned 0.1.0."""
        shop = Path(self.scratch.name, "shop")
        shop.mkdir()
        entry = {"name": "postgresql", "version": ">=0.1.0", "repository": f"file://{ROOT}/helm/postgresql"}
        (shop / "Chart.yaml").write_text(yaml.safe_dump({"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": [entry]}), encoding="utf-8")
        self.helm.run("dependency", "update", str(shop))
        self.assertIn("StatefulSet", [o["kind"] for o in self.helm.template(chart=str(shop))])

    def test_examples_name_this_version(self):
        for path in (f"{EXAMPLE}/Chart.yaml", *Path(ROOT, "helm").glob("*/README.md"), f"{ROOT}/docs/KUBERNETES.md"):
            found = re.findall(r"(?:--version |, version: |    version: )([\d.]+)", Path(path).read_text(encoding="utf-8"))
            self.assertLessEqual(set(found), {VERSION}, path)

    def test_the_librarys_readme_names_its_templates(self):
        files, _ = charts.unpack(self.archives[charts.LIBRARY])
        defined = set(re.findall(r'define "([^"]+)"', b"".join(files.values()).decode()))
        named = set(re.findall(r"`(mainstay\.[a-zA-Z.]+)`", files["README.md"].decode())) - {"mainstay.image.repository", "mainstay.http.user"}
        self.assertLessEqual(named, defined)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
