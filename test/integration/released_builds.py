"""Checkouts of released commits, each built once and kept in the cache."""
import os
import pathlib
import subprocess

import caches
import client_libraries

ROOT = pathlib.Path(__file__).resolve().parents[2]


def checkout(commit):
    return client_libraries.CACHE.with_name("releases") / commit


def build(commit, preset="quick"):
    """Returns the build folder."""
    home = checkout(commit)
    folder = home / "build" / preset

    def unpack():
        home.mkdir()
        source = subprocess.run(["git", "-C", ROOT, "archive", commit], check=True, stdout=subprocess.PIPE, timeout=120).stdout
        subprocess.run(["tar", "-x", "-C", home], input=source, check=True, timeout=120)

    def compile_programs():
        subprocess.run([home / "dev", "build", preset, "mainstay", "mainstay-shim"], check=True, timeout=2400, stdout=subprocess.DEVNULL,
                       env={**os.environ, "PATH": f"/usr/bin:{os.environ['PATH']}"})  # they were released with Debian's compilers
    caches.fill_once(home, unpack)
    caches.fill_once(folder, compile_programs)
    return str(folder)
