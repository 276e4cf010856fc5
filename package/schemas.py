#!/usr/bin/env python3
"""The charts' values.schema.json say what the folder `schemas` beside this program says. Prints each difference; `--write` writes the files instead.

A chart's file there has `title`, and may have `extends` (files whose `values` and `types` it adds to, key by key), `types` (named ones), `bitnamiKeys`
(the top keys of Bitnami's chart that it reads) and `bitnamiSections` (sections of ours in which Bitnami's chart has keys, too; the templates refuse those with advice,
and know ours from the chart's files/sections.json, which is also written here). `values` has the shape of values.yaml, with a type for each value:

    string, boolean|null     JSON's types, optionally followed by a range (integer 1..16, integer 0..) or a pattern (string /^[a-z]+$/)
    string = soft hard       one of these words
    $duration, $pool.size    a named type, or that of another value
    [TYPE]                   a list
    {size: TYPE}             an object that has no other keys
    {'*': TYPE}              an object with any keys
    {.type: TYPE, .not: X}   keys with a dot are further keywords of JSON Schema
"""
import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import]

SOURCE = Path(__file__).resolve().with_suffix("")
CHARTS = SOURCE.parents[1] / "helm"
SCALAR = re.compile(r"([a-z|]+)(?: (-?\d+)?\.\.(\d+)?)?(?: /(.*)/| = (.*))?")
Schema = dict[str, Any]


def scalar(text: str) -> Schema:
    if text.startswith("$"):
        return {"$ref": ("#/properties/" if "." in text else "#/definitions/") + text[1:].replace(".", "/properties/")}
    found = SCALAR.fullmatch(text)
    if not found or not set(found[1].split("|")) <= {"string", "boolean", "integer", "number", "object", "array", "null"}:
        raise ValueError(f"'{text}' is no type: the top of {__file__} lists them")
    types, least, most, pattern, words = found.groups()
    keywords = {"type": types.split("|") if "|" in types else types, "minimum": least and int(least), "maximum": most and int(most),
                "pattern": pattern, "enum": words and words.split()}
    return {keyword: value for keyword, value in keywords.items() if value is not None}


def expand(short: Any) -> Schema:
    if isinstance(short, str):
        return scalar(short)
    if isinstance(short, list):
        (item,) = short
        return {"type": "array", "items": expand(item)}
    out: Schema = {}
    if keys := {key: expand(below) for key, below in short.items() if key[0] not in ".*"}:
        out = {"type": "object", "additionalProperties": False, "properties": keys}
    if "*" in short:
        out.update(type="object", additionalProperties=expand(short["*"]))
    if ".type" in short:
        out.update(expand(short[".type"]))
    out |= {key[1:]: value for key, value in short.items() if key[0] == "." and key != ".type"}
    if out.get("additionalProperties") is True:  # the default of JSON Schema
        del out["additionalProperties"]
    return out


def merged(base: Any, more: Any) -> Any:
    if isinstance(base, dict) and isinstance(more, dict):
        return base | {key: merged(base.get(key), below) for key, below in more.items()}
    return more


def load(name: str) -> Schema:
    own = yaml.safe_load((SOURCE / f"{name}.yaml").read_text(encoding="utf-8"))
    out: Schema = {}
    for layer in (*map(load, own.get("extends", ())), own):
        out = merged(out, layer)
    return out


def used_types(schema: Schema, types: Schema, found: Schema) -> Schema:
    for name in re.findall(r"#/definitions/(\w+)", json.dumps(schema)):
        if name not in found:
            found[name] = expand(types[name])
            used_types(found[name], types, found)
    return found


def schema_of(chart: str) -> Schema:
    source = load(chart)
    out = {"$schema": "http://json-schema.org/draft-07/schema#", "title": source["title"], **expand(source["values"])}
    out["definitions"] = used_types(out, source["types"], {})
    if "bitnamiKeys" in source:
        out["if"] = {"required": ["bitnami"], "properties": {"bitnami": {"required": ["enabled"], "properties": {"enabled": {"const": True}}}}}
        out["else"] = {"$comment": "With bitnami.enabled, the templates refuse unknown keys, because a parent chart may declare its own.",
                       **move_closure(out, source["bitnamiSections"])}
        out["else"]["properties"] |= dict.fromkeys(source["bitnamiKeys"], True)
    return out


def move_closure(schema: Schema, sections: list[str], path: str = "") -> Schema:
    """Lets the object and its `sections` have any keys, and returns a schema that refuses the unknown ones."""
    return {"additionalProperties": schema.pop("additionalProperties"),
            "properties": {key: path + key not in sections or move_closure(below, sections, f"{path}{key}.") for key, below in schema["properties"].items()}}


def sections_of(closure: Schema, path: str = "") -> Iterator[tuple[str, str]]:
    for key, below in closure["properties"].items():
        if below is not True:
            yield path + key, " ".join(sorted(below["properties"]))
            yield from sections_of(below, f"{path}{key}.")


def files_of(chart: Path) -> Iterator[tuple[Path, Schema]]:
    schema = schema_of(chart.name)
    yield chart / "values.schema.json", schema
    if "else" in schema:
        yield chart / "files" / "sections.json", dict(sections_of(schema["else"]))


def differences(written: Any, wanted: Any, path: str = "") -> Iterator[str]:
    """The order of keys means nothing to Helm."""
    if isinstance(written, dict) and isinstance(wanted, dict):
        for key in written | wanted:
            yield from differences(written.get(key), wanted.get(key), f"{path}/{key}")
    elif json.dumps(written, sort_keys=True) != json.dumps(wanted, sort_keys=True):
        yield f"{path} is {json.dumps(written)}, but the source says {json.dumps(wanted)}"


def main() -> int:
    if sys.argv[1:] not in ([], ["--write"]):
        sys.exit(__doc__)
    stale = []
    for path, wanted in (file for chart in sorted(CHARTS.glob("*/Chart.yaml")) for file in files_of(chart.parent)):
        found = list(differences(json.loads(path.read_bytes()) if path.exists() else None, wanted))
        if found and sys.argv[1:]:
            path.write_text(json.dumps(wanted, indent=2) + "\n", encoding="utf-8")
        else:
            stale += [f"{path.relative_to(CHARTS.parent)}: {line}" for line in found]
    if stale:
        print(*stale, "Change a schema in package/schemas, and run package/schemas.py --write.", sep="\n")
    return 1 if stale else 0


if __name__ == "__main__":
    sys.exit(main())
