"""Packages for the tests, from the build in $MAINSTAY_BUILD. With $MAINSTAY_DEBIAN, that release of Debian builds its own."""
import os
import pathlib
import shutil
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "package"))
import deb
from machines import RELEASE, debian_root, run, target

BUILD = pathlib.Path(os.environ.get("MAINSTAY_BUILD", ROOT / "build" / "release"))
ARCH = run("dpkg", "--print-architecture").strip()
VERSION = run(BUILD / "agent" / "mainstay", "version").split()[1]
EPOCH = 1798000000


def make(out, version=VERSION, build=BUILD, arch=ARCH):
    if RELEASE == target.distribution():
        return deb.build(build, arch, version, EPOCH, pathlib.Path(out))
    system = debian_root.cached(RELEASE)
    script = f"import deb; print(deb.build(deb.ROOT / 'build/release', {arch!r}, {version!r}, {EPOCH}, deb.ROOT / 'build/test-debs'))"
    with system.locked():
        system.provide()
        run(*system.argv("./dev", "build", "release", "mainstay", "mainstay-shim"), timeout=2400)
        made = run(*system.argv("DEBFULLNAME=test", "DEBEMAIL=test@localhost", "PYTHONPATH=package", "python3", "-c", script))
        return pathlib.Path(shutil.move(f"{system.root}{made.strip()}", out))
