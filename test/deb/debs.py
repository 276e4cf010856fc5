"""Packages for the tests, from the build in $MAINSTAY_BUILD."""
import os
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "package"))
import deb
from machines import run

BUILD = pathlib.Path(os.environ.get("MAINSTAY_BUILD", ROOT / "build" / "release"))
ARCH = run("dpkg", "--print-architecture").strip()
VERSION = run(BUILD / "agent" / "mainstay", "version").split()[1]
EPOCH = 1798000000


def make(out, version=VERSION, build=BUILD, arch=ARCH):
    return deb.build(build, arch, version, EPOCH, pathlib.Path(out))
