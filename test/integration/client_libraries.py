"""Drivers from their languages' registries, each set fetched once. A test is skipped if the machine lacks the language."""
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

import caches

CACHE = pathlib.Path(os.environ.get("MAINSTAY_CACHE") or os.path.expanduser("~/.cache/mainstay"), "drivers")
NPM_INSTALL = ["npm", "install", "--silent", "--no-audit", "--ignore-scripts", "--engine-strict"]
PACKAGE_JSON = ("package.json", '{"engines": {"node": ">=26"}}')
POM = """<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>mainstay</groupId><artifactId>clients</artifactId><version>1</version><dependencies>{}</dependencies></project>
"""


def made(commands, files=()):
    """A folder with these (name, text), in which the commands have run."""
    home = CACHE / hashlib.sha256(repr((commands, files)).encode()).hexdigest()[:16]
    for program, *_ in commands:
        if "/" not in program and not shutil.which(program):
            raise unittest.SkipTest(f"there is no {program}")

    def fill():
        home.mkdir()
        for name, text in files:
            (home / name).write_text(text)
        for command in commands:
            subprocess.run(command, cwd=home, check=True, timeout=600, stdin=subprocess.DEVNULL)
    caches.fill_once(home, fill)
    return home


# Each returns the command that runs the file `source` with these packages.
def python(source, *packages):
    home = made([[sys.executable, "-m", "venv", "."], ["bin/python", "-m", "pip", "install", "--quiet", "--disable-pip-version-check", *packages]])
    return [f"{home}/bin/python", "-I", str(source)]


def node(source, *packages):
    home = made([[*NPM_INSTALL, *packages]], [PACKAGE_JSON])
    return ["env", f"NODE_PATH={home}/node_modules", "node", str(source)]


def java(source, *packages, beside=()):
    """Packages are GROUP:ARTIFACT:VERSION. `beside` are further source files."""
    source = pathlib.Path(source)
    wanted = "".join("<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>".format(*p.split(":")) for p in packages)
    jars = made([["mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=."]], [("pom.xml", POM.format(wanted))])
    home = made([["javac", "--release", "25", "-cp", f"{jars}/*", source.name, *(path.name for path in beside)]],
                [(path.name, path.read_text()) for path in (source, *beside)])
    return ["java", "-XX:TieredStopAtLevel=1", "-Xmx128m", "-cp", f"{home}:{jars}/*", source.stem]


def go(source, *packages):
    home = made([["go", "get", *packages], ["go", "build", "-buildvcs=false"]], [("go.mod", "module client\n\ngo 1.27\n"), ("main.go", pathlib.Path(source).read_text())])
    return [f"{home}/client"]
