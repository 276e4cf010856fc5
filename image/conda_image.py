"""Stand-ins of official images in versions that Debian does not have: the charts start such ones by default.

Two layers: Debian 13's userland, which all of these images share, so that a node stores and unpacks it once; above it the server from
conda-forge, unpacked for the folder that it has in the official image. An image is made again only when its recipe changes (packages as
they are named here, modules, entry point) or with --fresh.
"""
import functools
import glob
import json
import os
import shutil
import subprocess
import sys
import tempfile
from typing import Any, Callable, NamedTuple

import archive
import standin

sys.path.append(os.path.join(os.path.dirname(standin.HERE), "test", "integration"))
import conda

SUITE = "trixie"  # as in the official images of PostgreSQL, Redis and Valkey, which have no procps either
PACKAGES = ["base-files", "base-passwd", "bash", "dash", "coreutils", "findutils", "grep", "sed", "gzip", "hostname", "xz-utils", "zstd",
            "libc-bin", "locales", "gosu", "libnss-wrapper", "less", "mawk", "util-linux", "libcrypt1", "tar", "tzdata"]
LEFT_OUT = ("adduser", "debconf", "dpkg_", "init-system-helpers", "libpam-", "login_", "mount_", "passwd_", "perl", "libperl", "sensible-utils")
PRUNED = ("usr/share/doc", "usr/share/man", "usr/share/info", "usr/share/i18n", "usr/share/locale", "usr/share/bug", "usr/share/lintian",
          "usr/share/perl5", "usr/share/bash-completion", "usr/lib/udev", "lib/udev", "usr/share/gdb")
# Of the server's own packages, below its folder.
NOT_TO_RUN = ("include", "man", "share/man", "share/doc", "share/info", "share/locale", "conda-meta", "lib/cmake", "lib/pkgconfig", "lib/*.a")


class NotHere(standin.CannotHere):
    """The server's packages cannot be had; everything else can be made."""


class Server(NamedTuple):
    """One image. `packages`: of conda-forge, with the version; of what they depend on only libraries and data stay. `debian`: packages whose
    files settle(root) takes what it wants from; it does what the official Dockerfile does beside unpacking."""

    name: str
    tag: str
    packages: tuple[str, ...]
    prefix: str
    config: dict[str, Any]
    owners: dict[str, tuple[int, int]]
    settle: Callable[[str], None]
    files: tuple[str, ...]
    pruned: tuple[str, ...] = ()
    debian: tuple[str, ...] = ()


def _settle_userland(root: str) -> None:
    standin.folders(root, {"usr/lib/locale": 0o755})
    standin.links(root, {"usr/bin/awk": "mawk", "usr/bin/nawk": "mawk"})
    # The image's own localedef: the format belongs to its libc.
    standin.run("chroot", root, "/usr/bin/localedef", "-i", "en_US", "-c", "-f", "UTF-8", "-A", "/usr/share/locale/locale.alias", "en_US.UTF-8")


USERLAND = standin.Standin("userland", "userland", "", PACKAGES, LEFT_OUT, PRUNED, {}, {}, _settle_userland, [__file__])


def _apt_of_suite(at: str) -> list[str]:
    """Options for an apt that knows only SUITE, whose lists this fetches into that folder."""
    standin.put(at, "sources.list", f"deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian {SUITE} main\n")
    os.makedirs(os.path.join(at, "lists/partial"), exist_ok=True)
    options = [f"-oDir::Etc::sourcelist={at}/sources.list", f"-oDir::Etc::sourceparts={at}/none", f"-oDir::State::lists={at}/lists", f"-oDir::Cache={at}"]
    standin.apt(at, *options, "update")
    return options


@functools.cache
def _userland(scratch: str, fresh: bool) -> str:
    """Path of the layer that the images share."""
    folder = standin.cache("userland")
    kept = os.path.join(folder, "userland.layer")
    wanted = standin.recipe(USERLAND.files, PACKAGES)
    if fresh or standin.recipe_of(folder, [kept]) != wanted:
        try:
            debs = standin.fetch(USERLAND, os.path.join(folder, "debs"), fresh, _apt_of_suite(os.path.join(scratch, "apt")))
        except RuntimeError as failure:
            raise NotHere(f"Debian's packages cannot be reached: {str(failure).splitlines()[0]}") from failure
        shutil.move(standin.cook(USERLAND, debs, scratch), kept)
        standin.remember(folder, wanted)
    return kept


def _only_own(at: str, packages: tuple[str, ...]) -> None:
    """Removes what other packages than these brought, but libraries and the data that those read."""
    names = {p.partition("=")[0] for p in packages}
    for told in glob.glob(os.path.join(at, "conda-meta", "*.json")):
        with open(told, encoding="utf-8") as f:
            package = json.load(f)
        if package["name"] in names:
            continue
        for name in package["files"]:
            library = name.startswith("lib/") and ".so" in os.path.basename(name) and name.count("/") == 1
            if not library and not name.startswith(("share/zoneinfo/", "ssl/")) and os.path.lexists(os.path.join(at, name)):
                os.unlink(os.path.join(at, name))


def _prune(at: str, patterns: tuple[str, ...]) -> None:
    for pattern in patterns:
        for path in glob.glob(os.path.join(at, pattern)):
            if os.path.isdir(path) and not os.path.islink(path):
                shutil.rmtree(path)
            else:
                os.unlink(path)
    for where, _, _ in os.walk(at, topdown=False):
        if where != at and not os.listdir(where):
            os.rmdir(where)


def _strip(at: str) -> None:
    """Symbols that nobody looks up are half of it."""
    programs = []
    for where, _, files in os.walk(at):
        for path in (os.path.join(where, name) for name in files):
            if os.path.isfile(path) and not os.path.islink(path):
                with open(path, "rb") as f:
                    if f.read(4) == b"\x7fELF":
                        programs.append(path)
    standin.run("strip", "--strip-unneeded", *programs)


def _unpack(server: Server, root: str) -> None:
    at = os.path.join(root, server.prefix.lstrip("/"))
    os.makedirs(os.path.dirname(at), exist_ok=True)
    if not conda.tool():
        raise NotHere("they come from conda-forge: install micromamba (one program, no rights needed), then ./dev image again")
    # Copies: what is stripped must not be the file in conda's own cache.
    problem = conda.install(at, "--always-copy", "--relocate-prefix", server.prefix, *server.packages, seconds=300)
    if problem:
        told = " ".join(problem.removeprefix("conda-forge:").split())
        raise NotHere(f"conda-forge cannot be reached or does not have {server.packages[0]}{f' ({told})' if told else ''}; later: ./dev image again")
    _only_own(at, server.packages)
    _prune(at, (*NOT_TO_RUN, *server.pruned))
    _strip(at)
    if server.debian:
        _take_debian(server.debian, os.path.join(root, "debian"))


def _take_debian(packages: tuple[str, ...], at: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run(["apt-get", "-q", "-o", "APT::Sandbox::User=root", "download", *packages], cwd=folder, check=False, timeout=120,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        if done.returncode:
            raise NotHere(f"no {' '.join(packages)} of Debian: apt-get update, then ./dev image again (or no network)")
        for deb in os.listdir(folder):
            standin.run("dpkg-deb", "-x", os.path.join(folder, deb), at)


def make(server: Server, out: str, scratch: str, fresh: bool, say: Callable[[str], None]) -> None:
    """Into OUT, from the cache when it is there. NotHere: conda-forge or Debian's packages do not answer, or do not have it."""
    standin.check_here()
    folder = standin.cache(f"conda-{server.name}")
    kept = standin.archives(folder, server.name)
    told = [*server.packages, *server.debian, *server.pruned, server.prefix, json.dumps(server.config, sort_keys=True)]
    wanted = standin.recipe([__file__, *server.files], told)
    have = standin.recipe_of(folder, kept)
    if fresh or have != wanted:
        root = os.path.join(scratch, f"root-{server.name}")
        try:
            base = _userland(scratch, fresh)
            _unpack(server, root)
        except NotHere as reason:
            if fresh or not have:
                raise
            say(f"{server.name}: the one of last time: {reason}")
            return standin.publish(server.name, server.tag, kept, out, say)
        standin.run("tar", "-C", root, "-xf", base, "usr/share/base-passwd")  # what accounts() begins with
        server.settle(root)
        shutil.rmtree(os.path.join(root, "debian"), ignore_errors=True)
        layer = archive.Layer(os.path.join(scratch, f"{server.name}.layer"))
        layer.tree(root, lambda path, status: server.owners.get(path, (0, 0)))
        layer.close()
        shutil.rmtree(root)
        os.makedirs(folder, exist_ok=True)
        digest = archive.write(folder, server.name, server.tag, [base, layer.path], server.config)
        standin.remember(folder, wanted)
        say(f"{server.name}: {digest} from conda-forge")
    return standin.publish(server.name, server.tag, kept, out, say)
