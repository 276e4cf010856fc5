#!/usr/bin/env python3
"""Builds the manual as a site in build/manual, with Material for MkDocs. Open its index.html: it needs no server and no network.

The first run installs the generator from PyPI into ~/.cache/mainstay (or below $MAINSTAY_CACHE), as docs/site/requirements.txt pins it.
Exit status: 0 done, 1 failed, 2 wrong usage, 3 this machine cannot (the text says why)
"""
import argparse
import hashlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path += [str(ROOT / "image"), str(ROOT / "test" / "integration")]
import caches
import image
import manual_pages
import standin
import tarballs

THEME = ROOT / "docs" / "site"
# The theme's files for other languages, for debuggers and for a web server's own address.
UNUSED = ("assets/javascripts/lunr/**/*.js", "assets/**/*.map", "assets/images/favicon.png", "404.html", "sitemap.xml*")


def run(*argv: str | Path) -> str:
    """What the program wrote if it failed, and otherwise nothing."""
    done = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900, check=False)
    return (done.stdout.strip() or f"exit status {done.returncode}") if done.returncode else ""


def generator() -> Path:
    """The virtual environment with the pinned packages."""
    pins = THEME / "requirements.txt"
    key = hashlib.sha256(pins.read_bytes() + sys.version.encode()).hexdigest()[:12]
    venv = Path(os.environ.get("MAINSTAY_CACHE") or Path.home() / ".cache" / "mainstay", f"manual-{key}").resolve()

    def install() -> None:
        print(f"    installing MkDocs into {venv}", file=sys.stderr, flush=True)
        if error := run(sys.executable, "-m", "venv", venv):
            raise RuntimeError(f"no virtual environment in {venv}:\n{error}")
        if error := run(venv / "bin/python", "-m", "pip", "install", "--quiet", "--no-deps", "--no-compile", "--only-binary=:all:", "--requirement", pins):
            if "(from versions: none)" in error:
                raise standin.CannotHere("the manual's generator comes from PyPI, which pip does not reach. Name a mirror in $PIP_INDEX_URL, "
                                         f"or leave the manual out with ./dev package --only:\n{error}")
            raise RuntimeError(f"pip could not install {pins}:\n{error}")
    caches.fill_once(venv, install)
    return venv


def search_without_server(site: Path) -> None:
    """At file:// a page can load only scripts, so the index and the worker become scripts. docs/site/search.js has the rest."""
    index = (site / "search/search_index.json").read_text(encoding="utf-8")
    (site / "search/search_index.js").write_text(f"var __index = {index}", encoding="utf-8")
    (worker,) = site.glob("assets/javascripts/workers/search.*.js")
    with open(site / "assets/search.js", "a", encoding="utf-8") as script:
        script.write(f"const SEARCH_WORKER = {json.dumps(worker.read_text(encoding='utf-8'))};\n")


def build(site: Path, version: str, root: Path = ROOT) -> None:
    """Makes the new folder `site` of the pages below `root`."""
    with tempfile.TemporaryDirectory(prefix="mainstay-manual-") as scratch:
        pages, config = Path(scratch, "pages"), Path(scratch, "mkdocs.yml")
        navigation = manual_pages.stage(root, pages)
        shutil.copytree(THEME, pages / "assets", ignore=shutil.ignore_patterns("mkdocs.yml", "requirements.txt"))
        added = {"docs_dir": str(pages), "site_dir": str(site), "nav": navigation, "copyright": f"Mainstay {version}, under the Apache License 2.0"}
        config.write_text((THEME / "mkdocs.yml").read_text(encoding="utf-8") + "".join(f"{key}: {json.dumps(value)}\n" for key, value in added.items()), encoding="utf-8")
        venv = generator()
        if error := run(venv / "bin/python", "-m", "mkdocs", "build", "--config-file", config):
            raise RuntimeError(f"MkDocs refuses the pages; correct what it warns of:\n{error}")
    for path in [path for pattern in UNUSED for path in site.glob(pattern)]:
        path.unlink()
    search_without_server(site)
    (licence,) = venv.glob("lib/*/site-packages/mkdocs_material-*/licenses/LICENSE")
    shutil.copyfile(licence, site / "assets/LICENSE.mkdocs-material")
    shutil.copyfile(ROOT / "LICENSE", site / "LICENSE")


def archive(version: str, epoch: int, out: Path) -> Path:
    with tempfile.TemporaryDirectory(prefix="mainstay-manual-") as scratch:
        site = Path(scratch, f"mainstay-manual-{version}")
        build(site, version)
        return tarballs.pack(site, epoch, out)


def main() -> int:
    argparse.ArgumentParser(prog="./dev docs", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    site = ROOT / "build" / "manual"
    try:
        build(site, image.version())
    except standin.CannotHere as reason:
        print(f"docs: cannot here: {reason}", file=sys.stderr)
        return 3
    except (RuntimeError, OSError, subprocess.SubprocessError) as failure:
        print(f"docs: {failure}", file=sys.stderr)
        return 1
    print((site / "index.html").as_uri())
    return 0


if __name__ == "__main__":
    sys.exit(main())
