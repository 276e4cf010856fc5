#!/usr/bin/env python3
"""Makes everything that a user installs into one folder, with its checksums in SHA256SUMS (docs/RELEASING.md).

  image     mainstay-agent-V.oci.tar                the agent's image, all architectures in one index
  charts    postgresql-V.tgz, ...                   the Helm charts
  manual    mainstay-manual-V.tar.gz                the manual as a site, to read from a folder
  deb       mainstay_V+debN_ARCH.deb                agent, shim, man pages and systemd units for Debian N
  cli       mainstay-cli-V-linux-ARCH.tar.gz        the command line, for any Linux
  library   mainstay-library-V-debianN-ARCH.tar.gz  the C++ library, for find_package
  sbom      mainstay-agent-V-linux-ARCH.spdx.json   what is linked into the programs

Image and command line are linked against the libraries of the newest Debian that is asked for. Another Debian than this machine's is
installed into a folder of the cache and builds there, which needs root or sudo.
The files of the folder's previous package are removed. Times in the files are the commit's, or $SOURCE_DATE_EPOCH.
Exit status: 0 done, 1 failed, 2 wrong usage, 3 this machine cannot (the text says why)
"""
import argparse
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.append(str(ROOT / "image"))
import archive
import charts
import deb
import debian_root
import image
import manual
import notices
import oci_index
import programs
import reproduce
import sbom
import standin
import sysroot
import tarballs
import target

ARCHITECTURES = ("amd64", "arm64")
PARTS = ("image", "charts", "deb", "cli", "library", "sbom", "manual")
UNCOMPILED = ("charts", "manual")
OF_EACH_DEBIAN = ("deb", "library", "sbom")
DEBIANS = tuple(name.removeprefix("debian") for name in debian_root.CODENAMES)


def some_of(known: tuple[str, ...]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        for word in text.split(","):
            if word not in known:
                raise argparse.ArgumentTypeError(f"there is no '{word}'; give some of {','.join(known)}")
        return text.split(",")
    return parse


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev package", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("--arch", type=some_of(ARCHITECTURES), action="extend", help="amd64, arm64 or both, with a comma (default: both)")
    parser.add_argument("--debian", type=some_of(DEBIANS), action="extend", metavar="N",
                        help="12, 13 or both, with a comma (default: this machine's; with --update both)")
    parser.add_argument("--only", type=some_of(PARTS), action="extend", metavar="PARTS", help="some of the above, with commas (default: all)")
    parser.add_argument("--out", type=Path, default=ROOT / "build" / "package", metavar="DIR", help="the folder (default: build/package)")
    parser.add_argument("--update", action="store_true", help="first upgrade Debian's libraries that are linked in, also on this machine: for a release")
    parser.add_argument("--reproduce", action="store_true", help="then build again, elsewhere and without the compiler cache, and fail if a byte differs")
    parser.add_argument("--needs", action="store_true", help=argparse.SUPPRESS)  # for ./dev: a line of packages to install, and one to upgrade
    parser.add_argument("--local", action="store_true", help=argparse.SUPPRESS)  # leave out what another Debian builds
    args = parser.parse_args()
    args.only = [part for part in PARTS if part in (args.only or PARTS)]
    args.arch = [arch for arch in ARCHITECTURES if arch in (args.arch or ARCHITECTURES)]
    args.debian = [release for release in DEBIANS if release in (args.debian or (DEBIANS if args.update else ()))]
    systems = [f"debian{release}" for release in args.debian] or [target.distribution()]
    args.newest = systems[-1]
    compiled = {system: [part for part in args.only if part not in UNCOMPILED and (system == args.newest or part in OF_EACH_DEBIAN)] for system in systems}
    own = compiled.pop(target.distribution(), [])
    args.own_parts = own + [part for part in args.only if part in UNCOMPILED]
    args.built = args.arch if own else []
    args.others = {system: parts for system, parts in compiled.items() if parts and not args.local}
    args.out = args.out.resolve()
    if args.out.exists() and not args.out.is_dir():
        parser.error(f"--out {args.out} is a file; name a folder")
    try:
        args.epoch = charts.source_epoch()
    except (ValueError, subprocess.SubprocessError) as wrong:
        parser.error(str(wrong))
    return args


def local_options(args: argparse.Namespace, parts: list[str]) -> list[str]:
    return ["--local", "--arch", ",".join(args.arch), "--only", ",".join(parts), *(("--debian", ",".join(args.debian)) if args.debian else ())]


def make(args: argparse.Namespace, targets: list[target.Target], out: Path) -> list[Path]:
    version, parts, epoch = image.version(), args.own_parts, args.epoch
    files = charts.build(version, epoch, out) if "charts" in parts else []
    if "manual" in parts:
        files.append(manual.archive(version, epoch, out))
    if "image" in parts:
        files.append(oci_index.build(targets, version, epoch, out))
    for made in targets:
        if "deb" in parts:
            files.append(deb.build(Path(made.build), made.arch, version, epoch, out))
        if "cli" in parts:
            files.append(tarballs.cli(made, version, epoch, out))
        if "library" in parts:
            files.append(tarballs.library(made, version, epoch, out))
        if "sbom" in parts:
            files.append(sbom.build(made, version, epoch, out, with_image=args.newest == target.distribution()))
    return files


def make_in(system: debian_root.System, args: argparse.Namespace, out: Path) -> list[Path]:
    """Runs this program there. The copy of the checkout has no git, so it is told what the commit says."""
    print(f"    building with {system.release} in {system.root}", file=sys.stderr, flush=True)
    author, _, address = deb.maintainer().removesuffix(">").rpartition(" <") if "deb" in args.others[system.release] else ("", "", "")
    with system.locked():
        system.provide()
        command = system.argv(f"SOURCE_DATE_EPOCH={args.epoch}", f"DEBFULLNAME={author}", f"DEBEMAIL={address}", "./dev", "package",
                              *local_options(args, args.others[system.release]), *["--update"] * args.update, *["--reproduce"] * args.reproduce)
        if subprocess.run(command, stdin=subprocess.DEVNULL, stdout=sys.stderr, check=False, timeout=12 * 3600).returncode:
            raise RuntimeError(f"the build with {system.release} failed (above); /mainstay there is {system.checkout}")
        folder = system.checkout / "build" / "package"
        return [Path(shutil.copy(folder / name, out)) for name in reproduce.sums(folder)]


def publish(files: list[Path], out: Path) -> None:
    """The list goes first and comes last: a folder that has it is whole."""
    previous = reproduce.sums(out) if (out / reproduce.SUMS).exists() else {}
    ours = [name for name, digest in previous.items() if name == Path(name).name and (out / name).is_file() and archive.digest(out / name) == digest]
    for name in (reproduce.SUMS, *ours):
        (out / name).unlink(missing_ok=True)
    lines = []
    for path in sorted(files, key=lambda path: path.name):
        lines.append(f"{archive.digest(path)}  {path.name}\n")
        print(f"{path.stat().st_size / 1e6:6.1f} MB  {path.replace(out / path.name)}")
    (out / reproduce.SUMS).write_text("".join(lines), encoding="utf-8")


def package(args: argparse.Namespace) -> None:
    args.out.mkdir(parents=True, exist_ok=True)
    if "manual" in args.only:
        manual.generator()  # if PyPI is out of reach, say so before the long build
    targets = [programs.build(arch, "cli" in args.only, args.update) for arch in args.built]
    old = [f"{made.arch}: {line}" for made in targets for line in sorted(set(sysroot.outdated(notices.in_image(made.build))))]
    if old and args.update:
        raise RuntimeError(f"still out of date after the upgrade: {'; '.join(old)}. Look for a hold or a pin of apt")
    with tempfile.TemporaryDirectory(prefix=".new-", dir=args.out) as scratch:
        own = make(args, targets, Path(scratch))
        publish(own + [path for release in args.others for path in make_in(debian_root.cached(release), args, Path(scratch))], args.out)
    sys.stdout.flush()
    if args.reproduce and own:
        reproduce.check(args.out, [path.name for path in own], local_options(args, args.own_parts), args.epoch)
    if {"image", "cli"} & set(args.only) and args.newest != f"debian{DEBIANS[-1]}" and not args.local:
        print(f"package: not fit for a release, as it has the libraries of {args.newest}; --debian {DEBIANS[-1]} links newer ones", file=sys.stderr)
    if args.update and (versions := sorted({p.source_version for made in targets for p in notices.linked(made.build) if p.origin != "deb"})):
        print(f"package: libstdc++ and libgcc are those of GCC {', '.join(versions)}, which apt does not upgrade; docs/RELEASING.md says how to renew it", file=sys.stderr)
    if old:
        print("package: not fit for a release, as these are out of date; ./dev package --update upgrades them:", *old, sep="\n    ", file=sys.stderr)


def main() -> int:
    args = arguments()
    foreign = [arch for arch in args.arch if programs.is_foreign(arch)]
    try:
        if args.others and (why := debian_root.cannot()):
            raise standin.CannotHere(f"{why}, or give --debian this machine's release in place of {' and '.join(args.others)}")
        if foreign and (args.built or args.others) and archive.architecture() != "amd64":
            raise standin.CannotHere(f"only an amd64 machine builds for another architecture; on arm64 give --arch arm64 (this is {archive.architecture()})")
        if args.needs:
            gold = ("binutils-gold-aarch64-linux-gnu",) if target.distribution() == "debian13" else ()  # before, it came with the compiler
            print("binutils", *(("g++-aarch64-linux-gnu", "qemu-user", *gold) if foreign and args.built else ()), *(("mmdebstrap",) if args.others else ()))
            print(*((*sysroot.libraries(), "ca-certificates") if args.update and args.built else ()))
        else:
            package(args)
    except standin.CannotHere as reason:
        print(f"package: cannot here: {reason}", file=sys.stderr)
        return 3
    except (RuntimeError, OSError, subprocess.SubprocessError) as failure:
        print(f"package: {failure}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
