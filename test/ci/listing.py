"""The tests of the build in $MAINSTAY_BUILD, for the checks of the tables."""
import json
import os
import pathlib
import subprocess

import results


def tests() -> dict[str, dict]:
    """By name: ctest's description, with each property as a key of its own."""
    with results.ctest_folder(pathlib.Path(os.environ["MAINSTAY_BUILD"])) as folder:
        listed = subprocess.run(["ctest", "--show-only=json-v1"], cwd=folder, capture_output=True, check=True, timeout=60)
    return {test["name"]: {**test, **{p["name"]: p["value"] for p in test["properties"]}} for test in json.loads(listed.stdout)["tests"]}
