"""Runs `mainstay convert` and reads what it prints."""
import dataclasses
import json
import os
import pathlib
import re
import subprocess

import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = pathlib.Path(os.environ.get("MAINSTAY_BUILD", ROOT / "build" / "quick")) / "agent" / "mainstay"
SAMPLES = {path.stem: path for path in sorted((ROOT / "test" / "fuzz" / "corpus" / "manifests").glob("*.yaml"))}
LINE = re.compile(r"^ *(\d+|-)  (taken|changed|default|not needed|not possible) +(.*?): (.*)$", re.M)
HEADS = {
    "zalando": "apiVersion: acid.zalan.do/v1\nkind: postgresql\n",
    "cnpg": "apiVersion: postgresql.cnpg.io/v1\nkind: Cluster\n",
    "spotahome": "apiVersion: databases.spotahome.com/v1\nkind: RedisFailover\n",
    "rabbitmq": "apiVersion: rabbitmq.com/v1beta1\nkind: RabbitmqCluster\n",
}
LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


@dataclasses.dataclass
class Converted:
    status: int
    text: str
    report: str

    @property
    def values(self):
        assert self.status == 0, self.report
        return yaml.load(self.text, LOADER)

    @property
    def verdicts(self):
        return {path: verdict for _, verdict, path, _ in LINE.findall(self.report)}

    def at(self, path):
        """The value at a path with slashes."""
        value = self.values
        for key in path.split("/"):
            value = value[int(key) if isinstance(value, list) else key]
        return value

    def releases(self):
        """(chart, key or None, values) of each cluster."""
        values = self.values
        found = re.findall(r"^The values (?:below `(.*):` )?are for the chart (\w+)\.", self.report, re.M)
        return [(chart, key or None, values[key] if key else values) for key, chart in found]


def convert(source, *flags):
    """source: a path, a text, bytes, or a list of documents."""
    if isinstance(source, pathlib.Path):
        source = source.read_bytes()
    if isinstance(source, list):
        source = "\n---\n".join(json.dumps(document) for document in source)
    done = subprocess.run([PROGRAM, "convert", "-f", "-", *flags], input=source.encode() if isinstance(source, str) else source,
                          capture_output=True, timeout=60)
    assert done.returncode in (0, 2), (done.returncode, done.stderr, source)
    return Converted(done.returncode, done.stdout.decode(), done.stderr.decode())


def manifest(kind, spec, name="db"):
    return f"{HEADS[kind]}metadata: {{name: {name}}}\nspec: {spec}\n"


def documents(path):
    return list(yaml.load_all(path.read_text(), LOADER))


def places(value, path=""):
    """(path as the report writes it, container, key) of everything in value."""
    items = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    for key, item in list(items):
        below = f"{path}[{key}]" if isinstance(value, list) else f"{path}.{key}" if path else key
        yield below, value, key
        yield from places(item, below)
