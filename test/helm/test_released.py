#!/usr/bin/env python3
"""What the last release leaves for these charts: its values, which `helm upgrade --reuse-values` takes instead of the new defaults, and its agents, which read the new
ConfigMap until their pods are replaced. No API server.

released.yaml has both. After a release: build/venv/bin/python3 test/helm/test_released.py --write TAG, and the same with test/compat/test_released_configs.py
"""
import os
import re
import shutil
import subprocess
import sys
import unittest

from helmcase import CHART, COORDINATOR, HERE, LIBRARY, RABBITMQ, REDIS, ROOT, VERSION, Case, sets, yaml
from everyvalues import config_of

FILE = os.path.join(HERE, "released.yaml")
BACKUP = {"backup.url": "s3://bucket/db", "backup.existingSecret": "keys"}
# Sections that the last release did not have: what is set of them is not all of them.
NEW = {CHART: ({}, BACKUP, {**BACKUP, "backup.drill.schedule": "0 4 * * 0"}, {**BACKUP, "backup.drill.schedule": "0 4 * * 0", "backup.drill.dump": True},
               {**BACKUP, "backup.dumps.interval": "24h"}, {**BACKUP, "restore.cluster": "orders"}, {"alerts.enabled": True}),
       REDIS: ({}, {"engine": "valkey", "image.tag": "9.1"}, BACKUP, {**BACKUP, "backup.drill.schedule": "0 4 * * 0", "alerts.enabled": True},
               {**BACKUP, "restore.cluster": "orders"}),
       RABBITMQ: ({}, BACKUP, {**BACKUP, "restore.cluster": "orders"}), COORDINATOR: ({},)}


def merged(values, below):
    """Of two maps; the first counts."""
    return {**below, **{k: merged(v, below.get(k) or {}) if isinstance(v, dict) else v for k, v in values.items()}}


class Released(Case):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        with open(FILE, encoding="utf-8") as f:
            cls.released = yaml.safe_load(f)

    def written(self, name, values):
        path = os.path.join(self.scratch.name, name)
        with open(path, "w", encoding="utf-8") as f:
            yaml.safe_dump(values, f)
        return path

    def test_one_version_number(self):
        """CMakeLists.txt is its source. Helm and a builder of images cannot read it from there."""
        for chart in (*NEW, LIBRARY):
            with self.subTest(chart=chart), open(f"{chart}/Chart.yaml", encoding="utf-8") as f:
                about = yaml.safe_load(f)
                self.assertEqual({about["version"], about["appVersion"], *(d["version"] for d in about.get("dependencies", []))}, {VERSION})
        with open(f"{ROOT}/image/Containerfile", encoding="utf-8") as f:
            self.assertIn(f"org.opencontainers.image.version={VERSION}\n", f.read())

    def test_reused_values(self):
        """What they do not have means the default."""
        for chart, cases in NEW.items():
            name = os.path.basename(chart)
            values = self.released["values"][name]
            reused = shutil.copytree(chart, os.path.join(self.scratch.name, name))
            os.replace(self.written("old.yaml", values), f"{reused}/values.yaml")
            path = self.written(f"{name}.yaml", values)
            for more in cases:
                more = sets({**more, **({"clusters[0].name": "pg"} if chart == COORDINATOR else {})})
                for helm in self.each():
                    with self.subTest(chart=name, more=more):
                        ours, expected = ([o for o in objects if o["kind"] != "Secret"] for objects in (
                            helm.template(*more, chart=reused), helm.template("-f", path, *more, chart=chart)))
                        self.assertEqual(ours, expected)

    def test_its_agents_read_the_new_configuration(self):
        """One that restarts before its pod is replaced refuses settings that it does not know."""
        known = set(self.released["settings"])
        maps = tuple(key[:-1] for key in known if key.endswith(".*"))
        for chart in (CHART, REDIS, RABBITMQ):
            name = os.path.basename(chart)
            for kind in ("values", "maximal"):
                with self.subTest(chart=name, values=kind):
                    path = self.written("values.yaml", self.released[kind][name])
                    config = config_of(self.helm.template("-f", path, "--kube-version", "1.35.0", chart=chart))
                    self.assertEqual({key for key in settings_of(config) if key not in known and not key.startswith(maps)}, set())


def settings_of(value, prefix=""):
    """Paths as settings_in() writes them."""
    if isinstance(value, dict):
        for name, below in value.items():
            yield from settings_of(below, f"{prefix}.{name}" if prefix else name)
    elif isinstance(value, list):
        for below in value:
            yield from settings_of(below, f"{prefix}[]")
    else:
        yield prefix


def settings_in(proto, message, prefix=""):
    """Paths of all settings below a message of config.proto; * for names that people choose."""
    body = re.search(rf"^message {message} {{\n(.*?)^}}", proto, re.S | re.M).group(1)
    for label, kind, name in re.findall(r"^  (?:(repeated|optional) )?(map<string, string>|[\w.]+) (\w+) = \d+", body, re.M):
        path = prefix + name + ("[]" if label == "repeated" else "")
        if kind.startswith("map"):
            yield f"{path}.*"
        elif re.search(rf"^message {kind} {{", proto, re.M):
            yield from settings_in(proto, kind, f"{path}.")
        else:
            yield path


def write(revision):
    def show(path):
        return subprocess.run(["git", "show", f"{revision}:{path}"], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True, timeout=20).stdout
    library = yaml.safe_load(show("helm/mainstay/values.yaml"))
    values = {name: yaml.safe_load(show(f"helm/{name}/values.yaml")) for name in ("postgresql", "redis", "rabbitmq", "coordinator")}
    for name in ("postgresql", "redis", "rabbitmq"):
        values[name]["mainstay"] = merged(values[name].get("mainstay") or {}, library)
    with open(FILE, "w", encoding="utf-8") as f:
        f.write(f"# Of {revision}: every setting of its agents, its values, and its tests' with everything on. Written by test_released.py --write.\n")
        yaml.safe_dump({"settings": sorted(settings_in(show("proto/mainstay/v1/config.proto"), "AgentConfig")), "values": values,
                        "maximal": {name: yaml.safe_load(show(f"helm/{name}/ci/maximal-values.yaml")) for name in ("postgresql", "redis", "rabbitmq")}},
                       f, width=150, default_flow_style=None)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        write(sys.argv[2])
    else:
        unittest.main(warnings="ignore")
