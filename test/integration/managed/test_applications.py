#!/usr/bin/env python3
"""The Django and Rails sites of `./dev test apps` are imported while they take orders, and deploy a migration meanwhile."""
import contextlib
import itertools
import os
import subprocess
import threading

from harness import APP, main, wait  # first, since it puts the next ones on the path

from apps import applications
from managed.providers import ImportCase

COLUMNS = ("SELECT format('ALTER TABLE %s ADD %I %s;', attrelid::regclass, attname, format_type(atttypid, atttypmod)) FROM pg_attribute"
           " WHERE attrelid = 'orders'::regclass AND attnum > 0")


class Applications(ImportCase):
    def deploy(self, server, release):
        environment = {**os.environ, "URL": f"postgresql://{APP}:{APP}@127.0.0.1:{server.pg_port}/{APP}", "SETTINGS": "", "PORT": str(self.port), "RELEASE": str(release)}
        subprocess.run(self.commands["migrate"], cwd=self.home, env=environment, check=True, timeout=120)
        self.stop_serving()
        self.serving = subprocess.Popen(self.commands["serve"], cwd=self.home, env=environment, stderr=subprocess.DEVNULL)
        self.wait_orders()

    def stop_serving(self):
        if self.serving:
            self.serving.terminate()
            self.serving.wait(60)

    def order(self, visitor):
        for number in itertools.count():
            with contextlib.suppress(OSError, ValueError):  # during a deployment and the cutover
                visitor.order(f"t{number}")
                self.acknowledged.append(f"t{number}")
            if self.enough.wait(0.05):
                return

    def wait_orders(self):
        before = len(self.acknowledged)
        wait("ten more orders", lambda: len(self.acknowledged) >= before + 10, 90)

    def imported(self, commands):
        site = self.site(version=15)  # the oldest that Django 6.1 accepts
        old = site.old
        self.commands, self.home, self.port = commands, os.path.join(site.scratch.path, "site"), site.ports.take()
        os.mkdir(self.home)
        self.serving, self.acknowledged, self.enough = None, [], threading.Event()
        orders = threading.Thread(target=self.order, args=[applications.FormVisitor(f"http://127.0.0.1:{self.port}")])
        orders.start()
        for cleanup in (self.stop_serving, orders.join, self.enough.set):
            self.addCleanup(cleanup)
        self.deploy(old, 0)
        member = site.begin()
        self.deploy(old, 1)
        site.wait_problem("import.schema-differs", "orders.note_")
        site.here("".join(set(old.app(COLUMNS).split("\n")) - set(site.here(COLUMNS).split("\n"))))
        site.wait("the table is streamed again", lambda: "a table was copied" in member.agent_text(), 60)
        self.wait_orders()
        site.wait_green()
        site.verify()
        site.ask("promote")
        self.assert_equal_contents(site, APP)
        self.deploy(member, 2)
        self.assertLessEqual(set(self.acknowledged), set(site.here("SELECT token FROM orders").split()))

    def test_django(self):
        self.imported(applications.django())

    def test_rails(self):
        self.imported(applications.rails())


if __name__ == "__main__":
    main()
