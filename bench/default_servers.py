#!/usr/bin/python3
"""The servers that the charts install by default. As a program: fetches that PostgreSQL, and prints the folder of its programs."""
import os
import re
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))

import versions


def version(engine: str) -> str:
    with open(os.path.join(ROOT, "helm", engine, "templates", "_helpers.tpl"), encoding="utf-8") as f:
        found = re.search(r'"container" .*"default" (?:\(ternary "[\d.]+" )?"([\d.]+)', f.read())
    if not found:
        sys.exit(f"helm/{engine}/templates/_helpers.tpl names no default version")
    return found[1]


if __name__ == "__main__":
    print(os.path.join(versions.fetch(versions.SERVERS["postgresql"], version("postgresql")), "bin"))
