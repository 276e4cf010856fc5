#!/usr/bin/env python3
"""The servers that the charts install by default. As a program: fetches the server of one engine, and prints the variables that lead the
benchmarks to it. It prints none if the caller has set one of them to another server."""
import os
import re
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))

import versions
from harness import PG_BIN


def version(engine: str) -> str:
    chart = "redis" if engine == "valkey" else engine
    with open(os.path.join(ROOT, "helm", chart, "templates", "_helpers.tpl"), encoding="utf-8") as f:
        found = re.search(r'"container" .*"default" (?:\(ternary "([\d.]+)" )?"([\d.]+)', f.read())
    if not found:
        sys.exit(f"helm/{chart}/templates/_helpers.tpl names no default version")
    return found[1 if engine == "valkey" else 2]


def postgresql() -> str:
    """The one that is measured, such as "PostgreSQL 18.6"."""
    said = subprocess.run([os.path.join(PG_BIN, "postgres"), "--version"], capture_output=True, text=True, check=True, timeout=60).stdout
    return f"PostgreSQL {said.split()[2]}"


if __name__ == "__main__":
    server = versions.SERVERS[sys.argv[1]]
    if not any(name in os.environ for name in server.tell("")) and (at := versions.fetch(server, version(sys.argv[1]))):
        for name, folder in server.tell(at).items():
            print(f"{name}={folder}")
