"""Packages for the tests, from the build in $MAINSTAY_BUILD. With $MAINSTAY_DEBIAN, that release of Debian builds its own.

Run as a program, it compiles there beforehand: the first time, that takes longer than the tests.
"""
import contextlib
import os
import pathlib
import shutil
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "package"))
import deb
from machines import RELEASE, cannot, debian_root, run, target

BUILD = pathlib.Path(os.environ.get("MAINSTAY_BUILD", ROOT / "build" / "release"))
ARCH = run("dpkg", "--print-architecture").strip()
VERSION = run(BUILD / "agent" / "mainstay", "version").split()[1]
EPOCH = 1798000000


@contextlib.contextmanager
def compiled():
    """The system of that release, with its own build of the programs."""
    system = debian_root.cached(RELEASE)
    with system.locked():
        system.provide()
        run(*system.argv("./dev", "build", "release", "mainstay", "mainstay-shim"), timeout=2400)
        yield system


def make(out, version=VERSION, build=BUILD, arch=ARCH):
    if RELEASE == target.distribution():
        return deb.build(build, arch, version, EPOCH, pathlib.Path(out))
    script = f"import deb; print(deb.build(deb.ROOT / 'build/release', {arch!r}, {version!r}, {EPOCH}, deb.ROOT / 'build/test-debs'))"
    with compiled() as system:
        made = run(*system.argv("DEBFULLNAME=test", "DEBEMAIL=test@localhost", "PYTHONPATH=package", "build/venv/bin/python3", "-c", script))
        return pathlib.Path(shutil.move(f"{system.root}{made.strip()}", out))


if __name__ == "__main__" and RELEASE != target.distribution():
    if why := cannot() or debian_root.cannot():
        print(why)
        sys.exit(3)
    with compiled() as there:
        print(f"compiled in {there.root}")
