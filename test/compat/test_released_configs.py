#!/usr/bin/env python3
"""Today's agent takes the configurations of the last release, and means the same by them: a new image meets the former ConfigMap, a new package the former file.

released_configs.yaml has them. After a release, with Helm: build/venv/bin/python3 test/compat/test_released_configs.py --write TAG
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import yaml

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
FILE = HERE / "released_configs.yaml"
PROGRAM = pathlib.Path(os.environ.get("MAINSTAY_BUILD", ROOT / "build" / "release"), "agent", "mainstay")
sys.path.insert(0, str(ROOT / "test" / "helm"))
import everyvalues
import helmcase

# PostgreSQL does not start with so much, which `config check` knows by now.
NEVER_WORKED = ('track_activity_query_size: "10000000"', 'track_activity_query_size: "1000000"')


def leaves(value, path=""):
    """(path, text) of all settings."""
    if isinstance(value, (dict, list)):
        for name, below in value.items() if isinstance(value, dict) else enumerate(value):
            yield from leaves(below, f"{path}/{name}")
    else:
        yield path, value


def settings(text):
    """With 60s for 1m."""
    return {path: re.sub(r"^(\d+)m$", lambda m: f"{int(m[1]) * 60}s", value) for path, value in leaves(yaml.load(text, yaml.BaseLoader))}


class ReleasedConfigs(unittest.TestCase):
    def test_they_mean_the_same(self):
        for name, released in yaml.safe_load(FILE.read_text()).items():
            with self.subTest(name), tempfile.TemporaryDirectory(prefix="mainstay-released-") as scratch:
                path = everyvalues.mount(scratch, {file: text.replace(*NEVER_WORKED) for file, text in released["files"].items()})
                env = {key: value.replace("/etc/mainstay", f"{scratch}/etc/mainstay") for key, value in released["env"].items()}
                for verb in ("check", "print"):
                    done = subprocess.run([PROGRAM, "config", verb, "--config", path], env=env, capture_output=True, text=True, timeout=30, check=False)
                    self.assertEqual(done.returncode, 0, done.stderr)
                written, printed = settings(pathlib.Path(path).read_text()), settings(done.stdout)
                written = {key: env.get("MAINSTAY" + key.upper().replace("/", "_"), value) for key, value in written.items()}
                self.assertEqual({key: (value, printed.get(key)) for key, value in written.items() if value != printed.get(key)}, {})


def of_charts(top):
    helm = helmcase.Helm(helmcase.helms()[0], helmcase.environment(top))
    for chart in ("postgresql", "redis", "rabbitmq"):
        for values in sorted(top.glob(f"helm/{chart}/ci/*-values.yaml")):
            objects = helm.template("-f", str(values), "--kube-version", "1.35.0", chart=str(top / "helm" / chart))
            yield str(values.relative_to(top)), {"env": everyvalues.agent_environment(objects), "files": everyvalues.config_files(objects)}


def by_hand(top):
    text = re.search(r"\.yaml <<END\n(.*?)^END$", (top / "docs" / "BY_HAND.md").read_text(), re.S | re.M).group(1)
    return {"env": {}, "files": {"mainstay.yaml": text.replace("$top", "/var/lib/mainstay-by-hand").replace("$m", "a").replace("$n", "1")}}


def write(revision):
    with tempfile.TemporaryDirectory() as scratch:
        tar = subprocess.run(["git", "archive", revision, "helm", "docs/BY_HAND.md"], cwd=ROOT, stdout=subprocess.PIPE, timeout=60, check=True).stdout
        subprocess.run(["tar", "-x"], cwd=scratch, input=tar, timeout=60, check=True)
        configs = {**dict(of_charts(pathlib.Path(scratch))), "docs/BY_HAND.md": by_hand(pathlib.Path(scratch))}
    yaml.SafeDumper.add_representer(str, lambda dumper, text: dumper.represent_scalar("tag:yaml.org,2002:str", text, "|" if "\n" in text else None))
    FILE.write_text(f"# Of {revision}: what its charts and its docs give an agent. Written by test_released_configs.py --write.\n" + yaml.safe_dump(configs))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        write(sys.argv[2])
    else:
        unittest.main()
