#!/usr/bin/env python3
"""What passes of a driver's own tests on a plain server passes on Mainstay too, with the same permissions (docs/APPLICATIONS.md)."""
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import types
import unittest
import xml.etree.ElementTree

sys.path[0] = str(pathlib.Path(__file__).resolve().parents[1])

import client_libraries
import disks
import procs
import rabbit_servers
import redis_servers
from apps.life import Life
from archive_case import RestoredServer
from harness import say
from networks import Switch, inside, ip

TIMEOUT = 400
USER = "driver"
SKIPPED = "^Test(Connection|Channel)Recovery"  # they need an administrator at a fixed port
REDIS_TESTS = [f"tests/test_{name}.py" for name in ("commands", "encoding", "function", "hash", "lock", "multiprocessing", "pipeline", "pubsub", "scripting")]
# Tests that cannot pass on a route, each for a reason that docs/POOL.md gives.
EXPECTED = {"session": {"TestConnOnNotice": "a setting at login", "TestConnectProtocolVersion32": "protocol 3.2",
                        **dict.fromkeys(("TestCheckIdleConn", "TestPoolAcquireChecksIdleConns", "TestFatalRxError", "TestFatalTxError"), "the process id at login")}}


def go_tests(module, version, packages, *flags):
    """Returns the function that runs them with some variables, and gives the names of those that pass."""
    source = f"$(go list -m -f {{{{.Dir}}}} {module}@{version})"
    home = client_libraries.made([["go", "mod", "download", f"{module}@{version}"], ["sh", "-c", f"cp -r --no-preserve=mode {source}/. ."],
                                  *(["go", "test", "-buildvcs=false", "-vet=off", *flags, "-c", "-o", f"{package}/suite", f"./{package}"] for package in packages)])

    def run(**variables):
        passed = set()
        for package in packages:
            done = subprocess.run(["go", "tool", "test2json", "./suite", "-test.v=test2json", "-test.run=^Test", f"-test.skip={SKIPPED}", "-test.parallel=4",
                                   f"-test.timeout={TIMEOUT}s"],
                                  cwd=home / package, env={**os.environ, **variables}, timeout=TIMEOUT + 30, check=False, stdout=subprocess.PIPE, text=True)
            events = [json.loads(line) for line in done.stdout.splitlines()]
            passed |= {event["Test"] for event in events if event["Action"] == "pass" and "/" not in event.get("Test", "/")}
            keep_output(f"{pathlib.Path(module, package)}", "".join(event.get("Output", "") for event in events))
        return passed
    return run


def redis_py_tests():
    pip = ["bin/python", "-m", "pip", "--quiet", "--disable-pip-version-check"]
    home = client_libraries.made([[sys.executable, "-m", "venv", "."], [*pip, "download", "--no-deps", "--no-binary=redis", "redis==8.2.1"],
                                  ["tar", "-xf", "redis-8.2.1.tar.gz", "--strip-components=1"],
                                  [*pip, "install", "pytest==9.2.0", "pytest-asyncio==1.5.0", "pytest-timeout==2.4.0", "redis-entraid==1.2.2", "pybreaker==1.4.1",
                                   "xxhash==4.1.0", "coverage==7.19.0"]])

    def run(url, report):
        done = subprocess.run([home / "bin/python", "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider", "-m", "not redismod and not onlycluster and not replica",
                               f"--redis-url={url}", f"--junit-xml={report}", *REDIS_TESTS], cwd=home, timeout=TIMEOUT, check=False, stdout=subprocess.PIPE, text=True)
        keep_output("redis-py", done.stdout)
        return {case.get("name") for case in xml.etree.ElementTree.parse(report).iter("testcase") if len(case) == 0}
    return run


def keep_output(name, text):
    if folder := os.environ.get("MAINSTAY_TEST_LOGS"):
        os.makedirs(folder, exist_ok=True)
        with open(os.path.join(folder, f"client-suite-{name.replace('/', '-')}.log"), "a", encoding="utf-8") as log:
            log.write(text)


class ClientSuites(unittest.TestCase):
    def start(self, engine, routes, extensions=()):
        """Some of their tests connect to a default port, so this thread moves to a network of its own."""
        stack = self.enterContext(contextlib.ExitStack())
        scratch = procs.Scratch(prefix="mainstay-plain-")
        stack.callback(scratch.close)
        network = Switch(scratch).pid
        ip(network, "link", "set", "lo", "up")
        stack.enter_context(inside(network))
        self.life = Life(0, engine, procs.find_build(), events=["deployment"])
        users = [types.SimpleNamespace(name=USER, route=route, application=types.SimpleNamespace(extensions=extensions)) for route in routes]
        bed = self.life.bed(self.life, users, stack)
        self.life.await_green(bed, "at the start")
        return bed, scratch

    def compare(self, bed, route, plain, passed):
        say(f"{route}: {len(passed)} tests pass, and {len(plain)} on a plain server")
        self.assertGreater(len(plain), 100)
        with self.subTest(route):
            self.assertEqual(plain - passed - EXPECTED.get(route, {}).keys(), set())
        self.life.await_green(bed, "after the driver's tests")

    def test_postgresql(self):
        run = go_tests("github.com/jackc/pgx/v5", "v5.14.1", [".", "pgconn", "pgxpool", "stdlib"])
        bed, _ = self.start("postgresql", ["session"], ("hstore", "ltree"))
        primary, data = bed.primary(), bed.c.folder("plain")
        primary.superuser("CREATE DOMAIN uint64 AS numeric(20)", USER)
        login = bed.login(USER, "direct")
        subprocess.run([f"{bed.c.bin_dir}/initdb", "--auth-host=scram-sha-256", "--auth-local=peer", "--no-sync", "-E", "UTF8", "--locale=C", data], user=bed.c.user,
                       cwd="/", check=True, timeout=60, stdout=subprocess.DEVNULL)
        for database, statements in (("postgres", f"CREATE ROLE app LOGIN PASSWORD 'app'\nCREATE DATABASE app\nCREATE ROLE {USER} LOGIN PASSWORD '{login['PASSWORD']}'\n"
                                                  f"CREATE DATABASE {USER} OWNER {USER}\n"),
                                     (USER, "CREATE EXTENSION hstore\nCREATE EXTENSION ltree\nCREATE DOMAIN uint64 AS numeric(20)\n")):
            subprocess.run([f"{bed.c.bin_dir}/postgres", "--single", "-D", data, database], input=statements, text=True, user=bed.c.user, cwd="/", check=True,
                           timeout=60, stdout=subprocess.DEVNULL)
        server = RestoredServer(bed.c, data, bin_dir=bed.c.bin_dir)
        self.addCleanup(server.stop)

        def on(port):
            return run(PGX_TEST_DATABASE="postgresql://{USER}:{PASSWORD}@{HOST}:{PORT}/{DB}".format(**{**login, "PORT": port}))
        plain = on(server.port)
        for route, port in bed.ports.items():
            self.compare(bed, route, plain, on(port))

    def test_redis(self):
        run = redis_py_tests()
        bed, scratch = self.start("redis", ["service"])
        password = bed.passwords[USER]
        server = redis_servers.Server(scratch, "plain", "--user", USER, "on", f">{password}", "~*", "&*", "+@all", "-@admin")
        plain, passed = (run(f"redis://{USER}:{password}@127.0.0.1:{port}/0", f"{scratch.path}/{port}.xml") for port in (server.port, bed.port))
        self.compare(bed, "service", plain, passed)

    def test_rabbitmq(self):
        run = go_tests("github.com/rabbitmq/amqp091-go", "v1.17.0", ["."], "-tags=integration")
        bed, scratch = self.start("rabbitmq", ["broker"])
        password, (node,) = bed.passwords[USER], rabbit_servers.Servers(scratch).nodes
        node.ctl("add_user", USER, password)
        node.ctl("set_permissions", USER, ".*", ".*", ".*")
        plain, passed = (run(AMQP_URL=f"amqp://{USER}:{password}@127.0.0.1:{port}/") for port in (node.port, bed.port))
        self.compare(bed, "broker", plain, passed)


if __name__ == "__main__":
    disks.private_mounts()
    procs.unwind_on_signals()
    unittest.main(warnings="ignore")
