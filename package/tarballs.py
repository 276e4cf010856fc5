"""The two archives of an architecture: the command line that runs on any Linux, and the C++ library."""
import gzip
import io
import shutil
import tarfile
import tempfile
from pathlib import Path

import notices
import programs
import target

COMPLETIONS = {"bash": "share/bash-completion/completions/mainstay", "zsh": "share/zsh/site-functions/_mainstay",
               "fish": "share/fish/vendor_completions.d/mainstay.fish"}


def pack(folder: Path, epoch: int, out: Path) -> Path:
    """Names in order; owners, times and modes do not depend on who packs."""
    def plain(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid, entry.gid, entry.uname, entry.gname, entry.mtime = 0, 0, "root", "root", epoch
        entry.mode = 0o755 if entry.mode & 0o100 else 0o644
        return entry
    path, data = out / f"{folder.name}.tar.gz", io.BytesIO()
    with tarfile.open(fileobj=data, mode="w", format=tarfile.GNU_FORMAT) as tar:
        tar.add(folder, folder.name, filter=plain)
    path.write_bytes(gzip.compress(data.getvalue(), 6, mtime=0))
    return path


def place(folder: Path, name: str) -> Path:
    (folder / name).parent.mkdir(parents=True, exist_ok=True)
    return folder / name


def cli(made: target.Target, version: str, epoch: int, out: Path) -> Path:
    if needed := made.needed(target.PORTABLE):
        raise RuntimeError(f"{target.PORTABLE} in {made.build} needs {', '.join(sorted(needed))}: remove the build folder, so that its preset links statically")
    with tempfile.TemporaryDirectory(prefix="mainstay-cli-") as scratch:
        top = Path(scratch, f"mainstay-cli-{version}-linux-{made.arch}")
        made.strip(target.PORTABLE, place(top, "bin/mainstay"))
        made.strip(target.SHIM, top / "bin/mainstay-shim")  # a restore drill starts it
        shutil.copy(programs.ROOT / "agent/ctl/kubectl-mainstay", top / "bin")
        emulator = ["qemu-aarch64"] if programs.is_foreign(made.arch) else []
        for shell, name in COMPLETIONS.items():
            place(top, name).write_text(target.run(*emulator, top / "bin/mainstay", "completion", shell), encoding="utf-8")
        for proto in (programs.ROOT / "proto").rglob("*.proto"):
            shutil.copy(proto, place(top, f"share/mainstay/{proto.relative_to(programs.ROOT)}"))
        shutil.copy(programs.ROOT / "LICENSE", place(top, "share/doc/mainstay/LICENSE"))
        (top / "share/doc/mainstay/THIRD_PARTY").write_text(notices.text(made.build), encoding="utf-8")
        return pack(top, epoch, out)


def library(made: target.Target, version: str, epoch: int, out: Path) -> Path:
    with tempfile.TemporaryDirectory(prefix="mainstay-library-") as scratch:
        top = Path(scratch, f"mainstay-library-{version}-{target.distribution()}-{made.arch}")
        target.run("env", "-u", "DESTDIR", "cmake", "--install", made.build, "--prefix", top, "--component", "library")
        for path in top.rglob("*.a"):
            target.run(f"{made.triplet}-strip", "--strip-debug", "--enable-deterministic-archives", path)
        return pack(top, epoch, out)
