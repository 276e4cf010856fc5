#!/usr/bin/env python3
"""Each chart gets its data back from a second storage of another kind after the first storage is lost: docs/BACKUP_STORAGE.md with the charts' values.
On PostgreSQL they are those of an application of `./dev test apps`, also from a long-term backup. Status 3: this machine cannot run the bed, or the images are missing."""
import contextlib
import json
import sys
import time
import types
import unittest

import apps_pods  # first: it extends the path
from cases_backup import drill, s3_server  # and so does this

import azure_server
import fake_storage
from apps.applications import APPLICATIONS
from apps.deployment import Deployment
from apps.life import RECOVERY, Life
from harness import say

SELDOM = {"schedule": "0 4 29 2 *"}


class TwoStorages(apps_pods.PodsBed):
    route_of_migrations = "direct"

    def __init__(self, case, engine, instances, backup, deployments=()):
        """`backup` has more of those values."""
        self.instances, self.backup = instances, backup
        super().__init__(types.SimpleNamespace(engine=engine), deployments, case.enterContext(contextlib.ExitStack()))

    def serve(self, kind):
        """Returns the server and its endpoint."""
        node = self.w.bed.layout.nodes[0]
        with self.w.bed.inside(node.name):
            server = fake_storage.serve(kind.Handler, host=node.address)
        self.stack.callback(server.server_close)
        self.stack.callback(server.shutdown)
        return server, f"http://{node.address}:{server.server_port}"

    def new_first_storage(self):
        self.first, endpoint = self.serve(s3_server)
        self.w.values["backup"]["url"] = f"s3://backups/all?endpoint={endpoint}"

    def configure(self, values):
        w = self.w
        w.enforce_policies(strict=True)
        w.instances = self.instances
        second, endpoint = self.serve(azure_server)
        w.kubectl("create", "secret", "generic", "keys", "--from-literal=AWS_ACCESS_KEY_ID=test-id", "--from-literal=AWS_SECRET_ACCESS_KEY=test-secret")
        w.kubectl("create", "secret", "generic", "offsite-keys", f"--from-literal=AZURE_STORAGE_KEY={second.storage.keys['account']}")
        values["backup"] = {"existingSecret": "keys", "longTerm": {"yearly": 8}, **self.backup,
                            "second": {"url": f"azure://account/backups/copy?endpoint={endpoint}", "existingSecret": "offsite-keys"}}
        self.new_first_storage()

    def listed(self):
        return json.loads(self.on_primary("backup", "list", "--second", "-o", "json"))

    def await_copied(self):
        now = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() + 1))
        self.w.wait("the second storage has all", lambda: self.listed()["long_term"] and self.listed()["archives"][0]["restorable_to"] > now, 120, 2)

    def lose_first_storage(self):
        self.first.shutdown()
        self.first.server_close()
        self.first.storage.control({"faults": ["503"] * 100_000})  # for the connections that are open

    def on_primary(self, *words):
        return self.w.kubectl("exec", self.w.primary(), "-c", "mainstay", "--", "mainstay", *words, timeout=120)

    def stored(self, _name, application):
        return sorted(self.w.kubectl("exec", self.w.primary(), "-c", "postgres", "--", "psql", "-U", "postgres", "-Atc", application.stored, "app").split())

    def install_from_second(self, name):
        self.w.clear()
        self.w.values["restore"] = {"cluster": name, "second": True}
        say(f"{name} is restored {self.w.install():.0f} s after the install")


class Postgresql(unittest.TestCase):
    def test_django_after_the_loss_of_the_first(self):
        d = Deployment(APPLICATIONS["django"], "direct", kubernetes=True)
        bed = TwoStorages(self, "postgresql", 2, {"lag": "2s", "interval": "0s", "drill": {"checks": ["app=SELECT count(*) > 0 FROM orders"], "second": SELDOM}}, [d])
        self.addCleanup(d.stop_visitors)

        def acknowledged():
            return sorted(call.token for call in d.record.calls if not call.error)
        bed.each_deployment(lambda d: d.start(bed))
        Life.await_recovery(bed, "at the start", RECOVERY)
        with d.stopped():
            at_backup, written = acknowledged(), time.time()
            bed.w.wait("a standby's backup cannot lack them", lambda: time.time() > written + 4)
            bed.on_primary("backup")
            bed.on_primary("reload", bed.w.primary())  # or `status` sees the backup only at its next check of the storage
        Life.await_recovery(bed, "after the backup", RECOVERY)
        Life.await_green(bed, "with both storages")

        with d.stopped():
            at_loss = acknowledged()
            self.assertGreater(len(at_loss), len(at_backup))
            bed.await_copied()
            bed.lose_first_storage()
            self.assertIn("1 check answered true", drill(bed.w, "drill-second"))
            self.assertIn("from the second storage", bed.on_primary("backup", "list", "--second"))
            bed.on_primary("backup", "verify", "--second")
            [kept] = bed.listed()["long_term"]

            bed.install_from_second(f"pg/long-term/{kept['backup']}")  # its values still name the lost storage
            self.assertEqual(d.stored(), at_backup)

            bed.new_first_storage()
            bed.w.values["backup"]["interval"] = "24h"
            bed.install_from_second("pg")
            self.assertEqual(d.stored(), at_loss)
        Life.await_recovery(bed, "on the restored cluster", RECOVERY)
        Life.await_green(bed, "with a new first storage")
        bed.w.wait("the second storage gets the new archive, and keeps the former long-term backup",
                   lambda: len(bed.listed()["archives"]) == len(bed.listed()["long_term"]) == 2, 120, 2)


class Redis(unittest.TestCase):
    def test_after_the_loss_of_the_first(self):
        bed = TwoStorages(self, "redis", 2, {"lag": "2s", "drill": {"checks": ["0=EXISTS orders"], "second": SELDOM}})
        w = bed.w
        w.engine.ask(w, w.service, "n1", ("RPUSH", "orders", "tea"))
        bed.await_copied()
        bed.lose_first_storage()
        self.assertIn("1 check answered true", drill(w, "drill-second"))
        bed.install_from_second(w.release)
        self.assertEqual(w.engine.ask(w, w.service, "n1", ("LRANGE", "orders", 0, -1)), [["tea"]])


class Rabbitmq(unittest.TestCase):
    def test_after_the_loss_of_the_first(self):
        bed = TwoStorages(self, "rabbitmq", 1, {})
        w = bed.w

        def declare(passive):
            with contextlib.closing(w.engine.session(w.target(w.service), 10)) as session:
                return session.channel.queue_declare("orders", durable=True, passive=passive)
        declare(passive=False)
        bed.on_primary("broker", "backup")
        w.wait("the second storage has it", lambda: '"orders"' in bed.on_primary("broker", "fetch", "--second", "--to", "-"), 120, 2)
        bed.lose_first_storage()
        self.assertIn('"orders"', bed.on_primary("broker", "fetch", "--second", "--to", "-"))
        bed.install_from_second(w.release)
        w.wait("the queue is there", lambda: declare(passive=True), 60, 1)


if __name__ == "__main__":
    apps_pods.main(*([name for name in apps_pods.DEFAULT_VERSIONS if name.title() in sys.argv] or apps_pods.DEFAULT_VERSIONS))
