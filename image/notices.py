"""What is linked into the agent: for scanners with versions, and with the licences, which ask that their text comes along with the program."""
import dataclasses
import json
import os
import re
import shlex
from pathlib import Path

import target

# Headers alone, and glibc: no library in the link command tells of them. test/package compares with what was read.
IMPLICIT = ("libboost{boost}-dev", "libc6", "libcli11-dev", "nlohmann-json3-dev")
# What the compiler adds. Only Debian's GCC comes with a whole licence for them.
RUNTIME = ("libgcc.a", "libstdc++.a")
RUNTIME_LICENCE = str(Path(__file__).resolve().with_name("gcc-runtime-licence.txt"))
# Versions in the names of packages: the installed package that tells each, and how many of its numbers count.
TOLD_BY = {"boost": ("libboost-dev", 2), "gcc": ("g++", 1), "postgresql": ("libpq-dev", 1)}
FIELDS = "${Package}\t${Version}\t${Architecture}\t${source:Package}\t${source:Version}\t${Maintainer}\n"


@dataclasses.dataclass(frozen=True, order=True)
class Package:
    """Advisories go by the source package."""
    name: str
    version: str
    arch: str
    source: str
    source_version: str
    maintainer: str
    licence_file: str
    origin: str = "deb"  # the type of its package URL; the runtime of a GCC that is not Debian's has "conda" or "generic"
    build: str = ""  # conda's name for one build of a version


def query(root: str, *words: str) -> list[str]:
    return target.run("dpkg-query", f"--admindir={root}/var/lib/dpkg", *words).splitlines()


def named_here(names: tuple[str, ...]) -> list[str]:
    """As this release of Debian calls these packages."""
    versions = {}
    for key, (package, numbers) in TOLD_BY.items():
        without_epoch = query("", "-W", "-f", "${Version}\n", package)[0].rpartition(":")[2]
        versions[key] = ".".join(re.findall(r"\d+", without_epoch)[:numbers])
    return [name.format(**versions) for name in names]


def installed(root: str, arch: str, names: list[str]) -> list[Package]:
    rows = [line.split("\t") for line in query(root, "-W", "-f", FIELDS, *names)]
    return sorted(Package(*[*row, f"{root}/usr/share/doc/{row[0]}/copyright"]) for row in rows if row[2] in (arch, "all"))


def fetched(folder: str) -> Package:
    """A source package that ./dev setup has unpacked."""
    with open(os.path.join(folder, "debian", "changelog"), encoding="utf-8") as f:
        name, version = f.readline().split()[:2]
    with open(os.path.join(folder, "debian", "control"), encoding="utf-8") as f:
        maintainer = re.findall(r"(?m)^Maintainer: (.*)$", f.read())[0]
    return Package(name, version.strip("()"), "all", name, version.strip("()"), maintainer, os.path.join(folder, "LICENSE"))


def conda_owner(file: Path) -> Package | None:
    for prefix in file.parents:
        for path in sorted(prefix.glob("conda-meta/*.json")):
            record = json.loads(path.read_bytes())
            if str(file.relative_to(prefix)) in record.get("files", ()):
                channel = record["channel"].rstrip("/").removesuffix(f"/{record['subdir']}").rpartition("/")[2]  # it may be a mirror's URL
                return Package(record["name"], record["version"], record["subdir"], "gcc", record["version"], channel, RUNTIME_LICENCE, "conda", record["build"])
    return None


def compilers_of(file: str | Path) -> set[str]:
    """As a program or an object names them, such as `(conda-forge gcc 16.2.0-7) 16.2.0`."""
    return set(re.findall(r"GCC: (.*)", target.run("readelf", "--string-dump=.comment", file)))


def runtime(made: target.Target, link: list[str]) -> list[Package]:
    """The libgcc and the libstdc++ that the agent's link command takes. With clang too, they are those of a GCC."""
    compiler = [link[link.index("&&") + 1], *(word for word in link if word.startswith(("-B", "--sysroot=", "--gcc-install-dir=")))]
    packages = []
    for name in RUNTIME:
        archive = Path(target.run(*compiler, f"-print-file-name={name}").strip())
        if not archive.is_absolute():
            raise RuntimeError(f"{compiler[0]}, which linked the agent in {made.build}, has no {name}: remove that folder and build again")
        archive = archive.resolve()
        if archive.is_relative_to(libraries := Path(f"{made.root}/usr/lib/gcc").resolve()):
            (owner,) = query(made.root, "-S", f"/usr/lib/gcc/{archive.relative_to(libraries)}")
            packages += installed(made.root, made.arch, [owner.partition(":")[0]])
            continue
        # ninja does not notice that another compiler has taken the place of this one.
        built_by = compilers_of(archive)
        if not built_by or not built_by <= compilers_of(os.path.join(made.build, target.AGENT)):
            raise RuntimeError(f"the agent in {made.build} was not linked with {archive}, which {compiler[0]} has now: remove that folder and build again")
        version = re.findall(r"\) (\d[\d.]*)", min(built_by))[0]
        packages.append(conda_owner(archive) or Package(archive.stem, version, made.arch, "gcc", version, "", RUNTIME_LICENCE, "generic"))
    return packages


def linked(build: str, deps: str | None = None) -> list[Package]:
    """`deps`: libraries that ./dev setup fetched as source."""
    made = target.of(build)
    deps = deps or os.path.join(os.path.dirname(made.build), "deps")
    link = shlex.split(target.run("ninja", "-C", made.build, "-t", "commands", target.AGENT).strip().splitlines()[-1])
    archives = sorted({os.path.normpath(word).removeprefix(made.root) for word in link if word.startswith(f"{made.root}/usr/") and word.endswith(".a")})
    if not archives:
        raise RuntimeError(f"no library of the system is linked into the agent in {build}: its licences cannot be found this way")
    owners = {line.partition(":")[0] for line in query(made.root, "-S", *archives)}
    sources = [fetched(os.path.join(deps, name)) for name in (os.listdir(deps) if os.path.isdir(deps) else [])]
    return sorted([*installed(made.root, made.arch, sorted({*owners, *named_here(IMPLICIT)})), *runtime(made, link), *sources])


def in_image(build: str) -> list[Package]:
    """The authorities are this machine's for every architecture."""
    return sorted([*linked(build), *installed("", "all", ["ca-certificates"])])


def dpkg_status(packages: list[Package]) -> str:
    """Scanners see nothing in a static program; they do read dpkg's list. They would hold Debian's advisories against all that it names."""
    return "".join(f"Package: {p.name}\nStatus: install ok installed\nMaintainer: {p.maintainer}\nArchitecture: {p.arch}\n"
                   f"Source: {p.source} ({p.source_version})\nVersion: {p.version}\nDescription: a part of Mainstay's image\n\n"
                   for p in packages if p.origin == "deb")


def licences(packages: list[Package], common: bool = True) -> str:
    """Each licence once, below the names of those that have it. `common`: also those that every Debian has."""
    named: dict[str, list[str]] = {}
    for package in packages:
        with open(package.licence_file, encoding="utf-8", errors="replace") as f:
            named.setdefault(f.read().strip(), []).append(package.name if package.origin == "deb" else f"{package.name} {package.version}")
    # Debian's files name the common licences instead of repeating them.
    for name in sorted(set(re.findall(r"/usr/share/common-licenses/([A-Za-z]+-[0-9.]*[0-9])", "\n".join(named)) if common else ())):
        with open(f"/usr/share/common-licenses/{name}", encoding="utf-8") as f:
            named[f.read().strip()] = [f"The licence {name}"]
    line = "=" * 72
    return "\n".join(f"{line}\n{', '.join(names)}\n{line}\n\n{licence}\n" for licence, names in named.items())


def text(build: str, deps: str | None = None) -> str:
    """The licences of what is linked into the agent."""
    return licences(linked(build, deps))
