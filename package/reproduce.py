"""Makes a package a second time, with as much as possible different, and compares the bytes."""
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import archive
import programs

SUMS = "SHA256SUMS"


def sums(folder: Path) -> dict[str, str]:
    """{file: hash} as the folder's list has them."""
    lines = (folder / SUMS).read_text(encoding="utf-8").splitlines()
    return {name: digest for digest, _, name in (line.partition("  ") for line in lines)}


def differences(first: Path, second: Path) -> list[str]:
    def digest(path: Path) -> str:
        return archive.digest(path) if path.exists() else ""
    return [name for name in sorted({*sums(first), *sums(second)}) if digest(first / name) != digest(second / name)]


def as_checked_out(source: str, to: str) -> None:
    """With a new time, and the modes that git gives under the umask 077."""
    shutil.copyfile(source, to)
    os.chmod(to, 0o700 if os.stat(source).st_mode & 0o100 else 0o600)


def check(out: Path, names: list[str], options: list[str], epoch: int) -> None:
    """`names`: the files in `out` that `./dev package OPTIONS` makes."""
    with tempfile.TemporaryDirectory(prefix="mainstay-again-") as scratch:
        root = Path(scratch, "another", "checkout")
        print(f"    once more in {root}, without the compiler cache", file=sys.stderr, flush=True)
        shutil.copytree(programs.ROOT, root, symlinks=True, copy_function=as_checked_out,
                        ignore=lambda at, _: ("build", ".cache") if Path(at) == programs.ROOT else ())
        shutil.copytree(programs.ROOT / "build" / "deps", root / "build" / "deps", symlinks=True)  # Debian may have newer ones by now
        environment = {**os.environ, "CCACHE_DISABLE": "1", "TZ": "XXX-13", "MAINSTAY_CACHE": str(programs.SYSROOT.parent), "SOURCE_DATE_EPOCH": str(epoch)}
        if subprocess.run([root / "dev", "package", *options], env=environment, umask=0o077, stdout=sys.stderr, check=False, timeout=6 * 3600).returncode:
            raise RuntimeError("the second build failed (above)")
        second, kept = root / "build" / "package", programs.ROOT / "build" / "package-again"
        if different := [name for name in differences(out, second) if name in names or (second / name).exists()]:
            if kept.exists():
                shutil.rmtree(kept)
            shutil.copytree(second, kept)
            raise RuntimeError(f"the second build differs in {', '.join(different)}; `diffoscope {out} {kept}` shows where")
    print(f"The second build gave the same bytes in all {len(names)} files.")
