"""Clients with the pools that applications use (pool_client.py, HikariClient.java), each a program of its own, as sources `pool NAME` of a Load.

They reach the primary through its Service alone and do not look for it themselves: one that is led to a member that is no primary any more must be
freed by the cluster.
"""
import functools
import os
import shutil
import subprocess
import sys
import threading

import layout
import shell
from workload import Ack

HERE = os.path.dirname(os.path.abspath(__file__))
# Kept to these versions: what is tested is the cluster.
PACKAGES = ("redis==8.2.1", "sqlalchemy==2.1.11", "psycopg[binary]==3.3.11", "psycopg-pool==3.3.4")
RANGE = 10 ** 12  # of ids, for each pool
JARS = {"com.zaxxer:HikariCP": "7.1.0", "org.postgresql:postgresql": "42.7.15", "org.slf4j:slf4j-nop": "2.0.20"}
POM = """<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>mainstay</groupId><artifactId>pools</artifactId><version>1</version><dependencies>{}</dependencies></project>
"""
JAVA = ("hikaricp",)


def usable(kinds, quick, say):
    """Those that this machine has the programs for. A Java machine takes seconds to start in each case: not in the quick run."""
    missing = [p for p in ("javac", "mvn") if not shutil.which(p)]
    out = tuple(k for k in kinds if k not in JAVA or not (quick or missing))
    for kind in sorted(set(kinds) - set(out)):
        say(f"left out: pool {kind}: " + ("only without --quick" if quick else f"no {' and no '.join(missing)} here"))
    for kind in out:
        try:
            program(kind)  # fetched now: the clients' network has no way out
        except shell.Failed as why:
            say(f"left out: pool {kind}: it cannot be fetched: {why}")
            out = tuple(k for k in out if k != kind)
    return out


@functools.cache
def class_path():
    """HikariClient.java, compiled, and what it needs, fetched once by Maven."""
    home = os.path.join(layout.cache(), "hikaricp-" + "-".join(JARS.values()))
    if not os.path.exists(os.path.join(home, "complete")):
        shutil.rmtree(home, ignore_errors=True)
        os.makedirs(home)
        parts = ((*name.split(":"), version) for name, version in JARS.items())
        with open(os.path.join(home, "pom.xml"), "w", encoding="utf-8") as f:
            f.write(POM.format("".join(f"<dependency><groupId>{g}</groupId><artifactId>{a}</artifactId><version>{v}</version></dependency>"
                                       for g, a, v in parts)))
        shell.run(["mvn", "-q", "-B", "-f", os.path.join(home, "pom.xml"), "dependency:copy-dependencies",
                   f"-DoutputDirectory={home}/jars"], timeout=300)
        with open(os.path.join(home, "complete"), "w", encoding="utf-8"):
            pass
    path = os.path.join(home, "jars", "*")
    shell.run(["javac", "--release", "25", "-cp", path, "-d", home, os.path.join(HERE, "HikariClient.java")], timeout=120)
    return f"{home}:{path}"


def program(kind):
    if kind in JAVA:
        return ["java", "-XX:TieredStopAtLevel=1", "-Xmx128m", "-cp", class_path(), "HikariClient"]
    return [python(), os.path.join(HERE, "pool_client.py"), kind]


def python():
    """An environment with the clients' libraries, made once, from PyPI."""
    home = os.path.join(layout.cache(), "pools-" + "-".join(p.partition("==")[2] for p in PACKAGES))
    program = os.path.join(home, "bin", "python")
    if not os.path.exists(os.path.join(home, "complete")):
        shutil.rmtree(home, ignore_errors=True)
        shell.run([sys.executable, "-m", "venv", home], timeout=120)
        shell.run([program, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", *PACKAGES], timeout=300)
        with open(os.path.join(home, "complete"), "w", encoding="utf-8"):
            pass
    return program


class PoolClient:
    """One program; what it tells goes into the load's lists."""

    def __init__(self, load, kind, number, target, where):
        self.load, self.source = load, f"pool {kind}"
        word = dict(w.split("=", 1) for w in target.split())
        first = RANGE * (number + 1) + next(load.ids) * 1_000_000
        argv = program(kind)
        with shell.inside(where):
            self.process = subprocess.Popen(
                [*argv, str(first), load.engine.table(self.source), word["host"], word["user"],
                 word["password"], word.get("dbname", "")], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.thread = threading.Thread(target=self._read, daemon=True)
        self.thread.start()

    def _read(self):
        for line in self.process.stdout:
            word, _, rest = line.partition(" ")
            if word == "try":
                with self.load.lock:
                    self.load.attempted.add(int(rest))
            elif word == "ack":
                ident, sent, acked, address, term = rest.split()
                timeline = int(term) if term.isdigit() and len(term) < 12 else term
                self.load.write_acks.append(Ack(int(sent), int(acked), address, timeline, int(ident), self.source))
            else:
                self.load.last_error[self.source] = rest.strip()

    def stop(self):
        self.process.stdin.close()
        try:
            self.process.wait(15)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.thread.join(5)
