"""Debian's libraries for arm64, unpacked into a folder of their own. Installed by multiarch, they would replace this machine's own."""
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import notices
import standin
from target import run

ARCH = "arm64"
# What ends up in the programs, for every architecture. `./dev package --update` upgrades these on this machine.
# Debian's libstdc++ and libgcc are in the programs only where Debian's GCC builds them, as for arm64.
LIBRARIES = ("libc6", "libc6-dev", "libstdc++-{gcc}-dev", "libgcc-{gcc}-dev", "libgrpc++-dev", "libgrpc-dev", "libprotobuf-dev", "libabsl-dev", "libre2-dev",
             "libc-ares-dev", "libboost{boost}-dev", "libssl-dev", "zlib1g-dev", "libzstd-dev", "nlohmann-json3-dev", "libyaml-cpp-dev", "libcli11-dev",
             "libpq-dev", "libhiredis-dev", "librabbitmq-dev", "erlang-dev", "postgresql-server-dev-{postgresql}")
ALONE = ("erlang-dev", "postgresql-server-dev-{postgresql}")  # they depend on Erlang and on LLVM, of which the build needs nothing
FOR_TESTS = ("libgtest-dev", "libgmock-dev", "libbenchmark-dev")


def libraries() -> list[str]:
    return notices.named_here(LIBRARIES)


def download(folder: Path) -> list[Path]:
    """By this machine's sources and keys, with lists of its own: /etc/apt stays as it is, and nobody needs to be root."""
    for name in ("lists/partial", "cache/archives/partial"):
        (folder / name).mkdir(parents=True)
    (folder / "apt.conf").write_text(f"""APT::Architecture "{ARCH}";
#clear APT::Architectures;
APT::Architectures {{ "{ARCH}"; }};
APT::Sandbox::User "root";
Dir::State::lists "{folder}/lists";
Dir::State::status "/dev/null";
Dir::Cache "{folder}/cache";
Debug::NoLocking "1";
Acquire::Retries "3";
#clear Acquire::IndexTargets::deb::DEP-11;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
""", encoding="utf-8")
    archives = folder / "cache" / "archives"
    apt = ("env", "-C", str(archives), "apt-get", "-q", "-y", "-c", str(folder / "apt.conf"))
    try:
        run(*apt, "update", timeout=600)
    except RuntimeError as failure:  # one entry without arm64 fails it, but not for the others
        print(f"package: going on with the sources that answered; {failure}", file=sys.stderr)
    run(*apt, "install", "--download-only", "--no-install-recommends", *notices.named_here(tuple(p for p in LIBRARIES + FOR_TESTS if p not in ALONE)), timeout=1200)
    run(*apt, "download", *notices.named_here(ALONE), timeout=600)
    return sorted(archives.glob("*.deb"))


def record(debs: list[Path], root: Path) -> None:
    """As much of dpkg's database as dpkg-query needs to tell each file's package and version."""
    info = root / "var/lib/dpkg/info"
    info.mkdir(parents=True, exist_ok=True)
    stanzas = []
    for deb in debs:
        fields = run("dpkg-deb", "--field", deb, "Package", "Version", "Architecture", "Source", "Maintainer", "Description")
        stanzas.append(f"Status: install ok installed\n{fields}")
        names = (line.split(None, 5)[5].partition(" -> ")[0].partition(" link to ")[0] for line in run("dpkg-deb", "--contents", deb).splitlines())
        (info / f"{fields.split()[1]}.list").write_text("".join(f"{name[1:].rstrip('/') or '/.'}\n" for name in names), encoding="utf-8")
    (info.parent / "status").write_text("\n".join(stanzas), encoding="utf-8")


def settle(root: Path) -> None:
    for where, folders, files in os.walk(root):
        for link in (Path(where, name) for name in folders + files):
            if link.is_symlink() and (to := link.readlink()).is_absolute():  # it would lead to this machine's file
                link.unlink()
                link.symlink_to(os.path.relpath(root / to.relative_to("/"), where))
    # gRPC's CMake package names its generators, which run on this machine.
    for program in (Path("/usr/bin/protoc"), *Path("/usr/bin").glob("grpc_*_plugin")):
        (root / "usr/bin" / program.name).unlink(missing_ok=True)
        (root / "usr/bin" / program.name).symlink_to(program)


def provide(root: Path, update: bool) -> None:
    """Once, and again with `update` or when the list of packages has changed."""
    wanted, recipe = " ".join((*libraries(), *FOR_TESTS)), root / "recipe"
    if not update and recipe.exists() and recipe.read_text(encoding="utf-8") == wanted:
        return
    print(f"    fetching Debian's libraries for {ARCH} into {root}", file=sys.stderr, flush=True)
    root.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="sysroot-", dir=root.parent) as scratch:
        fresh = Path(scratch, "root")
        try:
            debs = download(Path(scratch, "apt"))
        except (RuntimeError, subprocess.TimeoutExpired) as failure:
            raise RuntimeError(f"no libraries for {ARCH}: {failure}\nGive apt a mirror that has {ARCH}, or leave it out with --arch amd64") from failure
        standin.unpack(debs, str(fresh))
        settle(fresh)
        record(debs, fresh)
        (fresh / "recipe").write_text(wanted, encoding="utf-8")
        if root.exists():
            shutil.rmtree(root)
        fresh.rename(root)


def installed_at(root: str) -> float:
    """When the last of the libraries was installed. Their files have the time at which Debian built them."""
    names = libraries()
    return max(path.stat().st_mtime for path in Path(f"{root}/var/lib/dpkg/info").glob("*.list") if path.stem.partition(":")[0] in names)


def outdated(packages: list[notices.Package]) -> list[str]:
    """Those of which this machine's apt knows a newer source. All architectures are built from the same. apt knows nothing of another GCC's runtime."""
    names = (*libraries(), "ca-certificates")
    packages = [p for p in packages if p.origin == "deb" and p.name in names]
    if not packages:
        return []
    shown = run("apt-cache", "show", "--no-all-versions", *(p.name for p in packages))
    newest = {}
    for stanza in shown.strip().split("\n\n"):
        fields = dict(line.split(": ", 1) for line in stanza.splitlines() if ": " in line and not line.startswith(" "))
        newest[fields["Package"]] = fields.get("Source", "").partition("(")[2].rstrip(")") or fields["Version"]
    return [f"{p.source} {p.source_version} (Debian has {newest[p.name]})" for p in packages if p.name in newest and
            subprocess.run(["dpkg", "--compare-versions", p.source_version, "lt", newest[p.name]], check=False, timeout=60).returncode == 0]
