#!/usr/bin/env python3
"""Packages the Helm charts into build/charts/: postgresql, redis and rabbitmq, each with the library chart in it, coordinator, and the library
chart mainstay. The same sources give the same bytes. These charts name no image; those that `./dev release` pushes do."""
import argparse
import fnmatch
import gzip
import io
import os
import re
import subprocess
import sys
import tarfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
LIBRARY = "mainstay"
NAMES = ("postgresql", "redis", "rabbitmq", "coordinator", LIBRARY)
SUBCHART = f"charts/{LIBRARY}/"
IMAGE_ANNOTATION = "mainstay.io/image"  # read by _image.tpl
# What Helm takes for a version.
VERSION = re.compile(r"v?\d+(\.\d+){0,2}(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?")
PINNED_IMAGE = re.compile(r"(?P<registry>[\w.:/\[\]-]+)/[\w.-]+@sha256:[0-9a-f]{64}")

# The files of a chart, by their paths in it.
Files = dict[str, bytes]


def own_files(name: str) -> Files:
    """Without what `helm dependency update` may have left in the folder. Links are followed."""
    folder = ROOT / "helm" / name
    ignored = [line.rstrip("/") for line in (folder / ".helmignore").read_text(encoding="utf-8").split()]
    files = {}
    for path in folder.rglob("*"):
        parts = path.relative_to(folder).parts
        if path.is_dir() or parts[0] in ("charts", "Chart.lock") or any(fnmatch.filter(parts, pattern) for pattern in ignored):
            continue
        files["/".join(parts)] = path.read_bytes()
    return files


def collect(name: str, version: str) -> Files:
    """A chart that needs nothing of the checkout."""
    files = own_files(name)
    about = re.sub(r"^( *version|appVersion): .*$", rf'\1: "{version}"', files["Chart.yaml"].decode(), flags=re.M)
    # A dependency without a repository is the one in charts/.
    about, has_library = re.subn(r"^ +repository: file://.*\n", "", about, flags=re.M)
    files["Chart.yaml"] = about.encode()
    if has_library:
        library = collect(LIBRARY, version)
        files.update({SUBCHART + path: data for path, data in library.items()})
        # `helm show values` prints no values of dependencies.
        files["values.yaml"] += b"\n# The values that can go below `mainstay:`, with their defaults unless the lines above set another:\n#\n"
        files["values.yaml"] += b"".join((b"#   " + line).rstrip() + b"\n" for line in library["values.yaml"].splitlines())
    return files


def pin(files: Files, image: str) -> Files:
    """The chart with IMAGE (REGISTRY/agent@sha256:...) as the agent's, and with that registry in its examples."""
    found = PINNED_IMAGE.fullmatch(image)
    if not found:
        raise ValueError(f"image '{image}': write it as REGISTRY/agent@sha256:DIGEST")
    pinned = {}
    for path, data in files.items():
        if path.removeprefix(SUBCHART) == "Chart.yaml":
            if b"\nannotations:\n" not in data:
                data += b"annotations:\n"
            data = data.replace(b"\nannotations:\n", f'\nannotations:\n  {IMAGE_ANNOTATION}: "{image}"\n'.encode())
        elif path == "values.yaml":
            data = f"# The agent's image is {image}, unless these values name another.\n".encode() + data
        pinned[path] = data.replace(b"oci://REGISTRY", f"oci://{found['registry']}".encode())
    return pinned


def pack(name: str, files: Files, epoch: int) -> bytes:
    """The archive that `helm package` would write, which puts the files' times into it."""
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w", format=tarfile.PAX_FORMAT) as tar:
        for path in sorted(files, key=lambda path: (path != "Chart.yaml", path)):
            entry = tarfile.TarInfo(f"{name}/{path}")
            entry.size, entry.mode, entry.mtime = len(files[path]), 0o644, epoch
            tar.addfile(entry, io.BytesIO(files[path]))
    return gzip.compress(archive.getvalue(), mtime=0)


def unpack(archive: Path) -> tuple[Files, int]:
    """The files and the epoch that pack() was given."""
    files, epoch = {}, 0
    with tarfile.open(archive) as tar:
        for entry in tar:
            if content := tar.extractfile(entry):
                files[entry.name.partition("/")[2]], epoch = content.read(), int(entry.mtime)
    return files, epoch


def build(version: str, epoch: int, out: Path, image: str | None = None) -> list[Path]:
    """Writes NAME-VERSION.tgz of every chart into OUT."""
    if not VERSION.fullmatch(version):
        raise ValueError(f"version '{version}': Helm wants one such as 0.2.0 or 0.2.1-rc.1")
    out.mkdir(parents=True, exist_ok=True)
    written = []
    for name in NAMES:
        files = collect(name, version)
        written.append(out / f"{name}-{version}.tgz")
        written[-1].write_bytes(pack(name, pin(files, image) if image else files, epoch))
    return written


def source_version() -> str:
    return re.findall(r"^version: (\S+)$", (ROOT / "helm" / LIBRARY / "Chart.yaml").read_text(encoding="utf-8"), re.M)[0]


def source_epoch() -> int:
    """$SOURCE_DATE_EPOCH, else the time of the last commit; 0 in a tree without git."""
    if given := os.environ.get("SOURCE_DATE_EPOCH"):
        if not given.isdigit():
            raise ValueError(f"SOURCE_DATE_EPOCH is '{given}': set it to seconds since 1970, or unset it")
        return int(given)
    if not (ROOT / ".git").exists():
        return 0
    return int(subprocess.run(["git", "log", "-1", "--format=%ct"], cwd=ROOT, stdout=subprocess.PIPE, check=True, timeout=60).stdout)


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev charts", description=__doc__)
    parser.add_argument("--version", metavar="V", default=source_version(), help="version and appVersion of the charts (default: %(default)s)")
    version = parser.parse_args().version
    try:
        print(*build(version, source_epoch(), ROOT / "build" / "charts"), sep="\n")
    except ValueError as wrong:
        parser.error(str(wrong))
    except (OSError, subprocess.SubprocessError) as failure:
        print(f"charts: {failure}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
