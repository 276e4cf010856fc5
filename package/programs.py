"""Builds the programs of one architecture so that their bytes depend on nothing but the sources, the compiler and Debian's packages."""
import hashlib
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import archive
import standin
import sysroot
import target

ROOT = Path(__file__).resolve().parents[1]
SYSROOT = Path(os.path.abspath(standin.cache(f"sysroot-{sysroot.ARCH}")))  # cmake/arm64.cmake


def is_foreign(arch: str) -> bool:
    return arch != archive.architecture()


def preset_of(arch: str) -> str:
    return arch if is_foreign(arch) else "release"


def forget_older(build: Path, than: float) -> None:
    """ninja does not notice an upgraded library whose files are older than the last build. The compiler cache has what stays the same."""
    for path in (*build.rglob("*.o"), *build.rglob("*.gch")):
        if path.stat().st_mtime < than:
            path.unlink()


def seal(made: target.Target, program: str) -> None:
    """Makes the build id a hash of what is shipped. The linker's also covers the debugging information, whose paths depend on the compiler cache."""
    path = Path(made.build, program)
    old = bytes.fromhex(re.findall(r"Build ID: (\w+)", target.run("readelf", "-n", path))[0])
    with tempfile.TemporaryDirectory(dir=path.parent) as scratch:
        other = Path(scratch, path.name)
        made.strip(program, other)
        new = hashlib.sha256(other.read_bytes().replace(old, bytes(len(old)), 1)).digest()[:len(old)]
        if new != old:
            other.write_bytes(path.read_bytes().replace(old, new, 1))
            shutil.copymode(path, other)
            other.replace(path)  # a new file, as the old one may be running


def build(arch: str, portable: bool, update: bool) -> target.Target:
    folder = ROOT / "build" / preset_of(arch)
    if is_foreign(arch):
        sysroot.provide(SYSROOT, update)
    sources = [path.stat().st_ctime for path in (ROOT / "build" / "deps").iterdir()]
    forget_older(folder, max(sysroot.installed_at(str(SYSROOT) if is_foreign(arch) else ""), *sources))
    programs = [target.AGENT, target.SHIM, *([target.PORTABLE] if portable else [])]
    if subprocess.run([ROOT / "dev", "build", folder.name, *programs], check=False, timeout=3 * 3600).returncode:
        raise RuntimeError(f"the build for {arch} failed (above)")
    made = target.of(folder)
    for program in programs:
        seal(made, program)
    return made
