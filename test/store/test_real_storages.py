#!/usr/bin/env python3
"""The conformance suite of lib/store on servers that others wrote (storages.py). What is not installed is fetched.

usage: test_real_storages.py [minio] [garage] [azurite]     (default: all)
Exit status 3: none failed, but one could not be fetched.
"""
from __future__ import annotations

import os
import pathlib
import subprocess
import sys
import tempfile

import storages

SUITE = pathlib.Path(os.environ.get("MAINSTAY_BUILD", storages.ROOT / "build" / "release")) / "test" / "store" / "conformance_objects"


def run(kind: type[storages.Storage]) -> bool:
    with tempfile.TemporaryDirectory(prefix="mainstay-storage-") as folder:
        storage = kind(pathlib.Path(folder))
        try:
            storage.start()
            environment = {**os.environ, "MAINSTAY_TEST_STORE": storage.url("some/prefix"), "MAINSTAY_TEST_KEYS": str(storage.keys),
                           "MAINSTAY_TEST_OVERWRITES": str(kind.overwrites).lower()}
            return subprocess.run([SUITE, "--gtest_filter=*ObjectStoreTest*", "--gtest_brief=1"], cwd=storages.ROOT, env=environment, check=False,
                                  timeout=300).returncode == 0
        finally:
            storage.stop()


def main(names: list[str]) -> int:
    if set(names) - storages.KINDS.keys():
        print(__doc__, file=sys.stderr)
        return 2
    failed = skipped = False
    for name in names or storages.KINDS:
        if problem := storages.KINDS[name].install():
            skipped, result = True, f"SKIPPED: {problem}"
        elif run(storages.KINDS[name]):
            result = "ok"
        else:
            failed, result = True, "FAILED"
        print(f"{name}: {result}", flush=True)
    return 1 if failed else 3 if skipped else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
