#!/usr/bin/env python3
"""Every way back from an encrypted archive, none of which shows the private key or the storage's secret: docs/BACKUP.md, Encryption."""
import contextlib
import json
import os
import pathlib
import subprocess
import threading

import procs
from archive_case import PRIVATE, PUBLIC, ArchivingCluster, as_user
from base import BOUND, main
from coordinator_case import ClusterWithCoordinators, CoordinatorCase
from harness import PG_BIN

SECRETS = (PRIVATE.removeprefix("AGE-SECRET-KEY-"), "test-secret")
ORDERS = "SELECT count(*), sum(id) FROM orders"


class CommandLines(threading.Thread):
    """Collects those of all that this test starts, and of what they start."""

    def __init__(self):
        super().__init__(daemon=True)
        self.seen, self.over = set(), threading.Event()

    def run(self):
        while not self.over.wait(0.02):
            for pid in procs.tree(os.getpid()):
                with contextlib.suppress(OSError):  # it has ended
                    self.seen.add(pathlib.Path(f"/proc/{pid}/cmdline").read_text(errors="replace").replace("\0", " "))


class Fleet(ClusterWithCoordinators, ArchivingCluster):
    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        self.overrides["restore/identity"] = self.identity()


class Encrypted(CoordinatorCase):
    CLUSTER = Fleet
    OPTIONS = {"n": 2, "profile": "fast", "log_level": "debug", "overrides": {"backup/recipients": [PUBLIC], "backup/dumps": {"interval": "24h", "keep": 9}}}

    def setUp(self):
        self.commands, self.said = CommandLines(), []
        self.commands.start()
        self.addCleanup(self.commands.over.set)
        super().setUp()
        self.primary, self.identity = self.c.primary(), self.c.overrides["restore/identity"]

    def run_verb(self, *args):
        out = self.primary.archive(*args, timeout=300)
        self.said.append(out.stdout + out.stderr)
        return out.stdout

    def listed(self):
        return json.loads(self.run_verb("backup", "list", "-o", "json"))

    def orders(self):
        """Some in a base backup, more in the WAL after it. What they are, and when."""
        self.primary.sql("DROP TABLE IF EXISTS orders")
        self.primary.sql("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        self.run_verb("backup")
        self.primary.sql("INSERT INTO orders SELECT generate_series(1001, 1500)")
        return self.primary.sql(ORDERS), self.c.restorable_now()

    def fetched(self, dump):
        """The folder with a dump, of which the storage has only encrypted parts."""
        parts = {n: content for n, (content, _) in list(self.c.storage.storage.objects.items()) if f"/dumps/{dump}/" in n and not n.endswith("/done.json")}
        self.assertGreaterEqual(len(parts), 2)
        for name, content in parts.items():
            self.assertTrue(name.endswith(".age") and content.startswith(b"age-encryption.org/v1\n"), name)
        folder = os.path.join(self.c.scratch.path, dump)
        self.run_verb("backup", "fetch", dump, "--to", folder, "--identity", self.identity)
        return pathlib.Path(folder)

    def assert_no_secret_shown(self, word, *others):
        """In no command line, output or log. `word`: of a command line that must have been seen."""
        self.commands.over.set()
        self.commands.join()
        self.assertTrue(any(word in line for line in self.commands.seen), word)
        shown = {"command lines": "\n".join(self.commands.seen), "outputs": "\n".join(self.said)}
        logs = [c.log for c in self.c.coordinators] + [log for c in (self.c, *others) for m in c.members for log in (m.agent_log, m.shim_log, m.pg_log)]
        shown.update({log: pathlib.Path(log).read_text(errors="replace") for log in logs})
        self.assertEqual([(where, line) for where, text in shown.items() for line in text.splitlines() if any(s in line for s in SECRETS)], [])

    def test_1_a_scheduled_dump(self):
        [dump] = self.c.wait("a dump", lambda: self.listed()["dumps"], 2 * BOUND, 1)
        self.assertIn("CREATE ROLE postgres", (self.fetched(dump["dump"]) / "globals.sql").read_text())
        self.assert_no_secret_shown("mainstay agent")

    def test_2_a_drill_and_its_dump(self):
        expected, when = self.orders()
        self.run_verb("backup", "drill", "--in", self.c.folder("drill"), "--time", when, "--identity", self.identity, "--dump")
        dump = self.fetched(self.listed()["last_drill"]["dump"]) / "app.dump"
        self.primary.sql("DROP TABLE orders")
        subprocess.run([*as_user(self.c.user), os.path.join(PG_BIN, "pg_restore"), "-h", self.primary.run_dir, "-p", str(self.primary.pg_port),
                        "-U", "postgres", "-d", "app", "-t", "orders", dump], timeout=60, cwd="/", env=self.c.environment(), check=True)
        self.assertEqual(self.primary.sql(ORDERS), expected)
        self.assert_no_secret_shown("backup drill")

    def test_3_a_drill_without_a_configuration(self):
        """As in the chart's pod. Who forgets the public keys gets no dump in the clear."""
        self.orders()
        argv = [*as_user(self.c.user), os.path.join(self.c.bin, "mainstay"), "backup", "drill", "--url", self.c.overrides["backup/url"],
                "--credentials", self.c.overrides["backup/credentials"], "--cluster", "demo", "--bin-dir", PG_BIN, "--in", self.c.folder("elsewhere"),
                "--identity", self.identity, "--dump"]
        for more in (["--recipient", PUBLIC], []):
            out = subprocess.run(argv + more, capture_output=True, text=True, timeout=300, cwd="/", env=self.c.environment(), check=False)
            self.said.append(out.stdout + out.stderr)
            if more:
                self.assertEqual(out.returncode, 0, out.stderr)
                self.fetched(self.listed()["last_drill"]["dump"])
        self.assertEqual([n for n in list(self.c.storage.storage.objects) if "/dumps/" in n and not n.endswith((".age", "/done.json"))], [])
        self.assert_no_secret_shown("backup drill")

    def test_4_in_place_by_the_coordinator(self):
        expected, when = self.orders()
        self.primary.sql("DROP TABLE orders")
        out = self.c.ask("restore", "--in-place", "--time", when, "--yes", timeout=300)
        self.assertEqual(self.c.wait_ready(2 * BOUND).sql(ORDERS), expected)
        self.said += [out.stdout + out.stderr, json.dumps(self.plan()), self.c.ask("logs", self.primary.name, "-n", "1000", "-o", "json").stdout]
        self.assert_no_secret_shown("__worker restore")

    def test_5_everything_is_lost(self):
        expected, _ = self.orders()
        for m in self.c.members:
            m.kill_all()
            m.wipe()
        source = {"restore/cluster": "demo", **{f"restore/{name}": self.c.overrides[f"backup/{name}"] for name in ("url", "credentials")}}
        with ArchivingCluster(1, profile="fast", storage="directory", name="next", log_level="debug", overrides=source) as fresh:
            fresh.overrides["restore/identity"] = fresh.identity()
            self.assertEqual(fresh.start().wait_ready(120).sql(ORDERS), expected)
            self.assert_no_secret_shown(fresh.members[0].config_file, fresh)


if __name__ == "__main__":
    main()
