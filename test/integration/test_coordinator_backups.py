#!/usr/bin/env python3
"""Backups by way of a coordinator: the agents do the work, for whoever may ask for it. docs/COORDINATOR.md, docs/BACKUP.md."""
import json
import os
import subprocess
import time
import urllib.request

import procs
from archive_case import ArchivingCluster
from base import BOUND, main, say
from coordinator_case import ClusterWithCoordinators, Coordinator, CoordinatorCase, wait_step


def processes(member):
    """The command lines of its agent and that one's workers."""
    out = []
    for pid in procs.tree(member.agent.pid):
        try:
            with open(f"/proc/{pid}/cmdline", encoding="utf-8", errors="replace") as f:
                out.append(f.read().replace("\0", " "))
        except OSError:  # it has ended
            continue
    return out


class Fleet(ClusterWithCoordinators, ArchivingCluster):
    pass


class Backups(CoordinatorCase):
    CLUSTER = Fleet
    OPTIONS = {"n": 3, "profile": "fast", "storage": "directory"}

    def archived(self, wanted):
        """Until the archive has all of the time before `wanted`."""
        def there():
            listed = json.loads(self.c.ask("backup list", "-o", "json").stdout)
            return any((a["restorable_to"] or "").replace("T", " ") > wanted for a in listed["archives"])
        self.c.wait("the archive has that time", there, BOUND)

    def a_mistake(self):
        """A backup, 1500 rows, and the time when they were there; then they are gone."""
        primary = self.c.primary()
        primary.sql("DROP TABLE IF EXISTS orders")
        primary.sql("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        say(self.c.ask("backup").stdout)
        primary.sql("INSERT INTO orders SELECT generate_series(1001, 1500)")
        before = self.c.restorable_now(BOUND)
        primary.sql("DROP TABLE orders")
        self.archived(primary.now())
        return before

    def test_a_backup_and_the_list(self):
        """What it prints is what a member prints, and the coordinator reads no storage."""
        out = self.c.ask("backup", "--reason", "before the release")
        self.assertIn("is complete", out.stdout)
        self.assertIn("can be restored", out.stdout)
        plan = self.plan()
        self.assertEqual((plan["verb"], plan["state"], plan["reason"]), ("Backup", "done", "before the release"))
        primary = self.c.primary()
        for form in ("text", "json"):
            def same(form=form):  # what was archived meanwhile is in one of them alone
                return self.c.ask("backup list", "-o", form).stdout == primary.archive("backup", "list", "-o", form).stdout
            self.c.wait("both lists are the same", same, BOUND)
        newest = json.loads(self.c.ask("backup list", "-o", "json").stdout)["archives"][-1]["backups"][-1]
        self.assertTrue(newest["from_standby"], newest)
        leads = self.c.leading_coordinator()
        with urllib.request.urlopen(f"http://127.0.0.1:{leads.http_port}/api/backups?cluster={self.c.name}", timeout=30) as answer:
            told = json.load(answer)
        self.assertEqual(told["backups"][0]["id"], newest["backup"])
        self.assertIn("Backup by the coordinator for local: before the release", self.c.ask("logs", primary.name, "-n", "1000", "-o", "json").stdout)

    def test_the_second_one_waits_or_is_refused(self):
        former = self.plan().get("id")
        first = self.background("backup")
        wait_step(self, 3, first, former)
        second = self.c.ask("backup", check=False)
        code, out, err = self.wait_for(first, 120)
        self.assertEqual(code, 0, err + out)
        if second.returncode:  # else the first one was over
            self.assertEqual(second.returncode, 3)
            self.assertIn("is under way", second.stderr)

    def test_a_restore_outlives_its_coordinator(self):
        before = self.a_mistake()
        old = self.c.primary()
        shown = self.c.ask("restore", "--in-place", "--time", before, "--dry-run").stdout
        say(shown)
        for part in ("base backup  ", "WAL  ", "to copy  ", "dry run: nothing was done"):
            self.assertIn(part, shown)
        self.assertFalse(os.path.exists(old.data_dir + ".earlier"))
        leads, former = self.c.leading_coordinator(), self.plan().get("id")
        process = self.background("restore", "--in-place", "--time", before, "--yes", timeout=400)
        wait_step(self, 3, process, former)
        leads.proc.kill()
        code, out, err = self.wait_for(process, 400)
        say(out)
        self.assertEqual(code, 0, err + out + self.c.describe())
        other = next(c for c in self.c.coordinators if c is not leads)
        self.assertIn("resuming a plan", other.logged())
        self.assertIs(self.c.wait_primary(BOUND), old)
        self.assertEqual(old.sql("SELECT count(*), max(id) FROM orders"), [(1500, 1500)])
        self.c.wait_ready(BOUND * 2)
        self.assertEqual(self.plan()["state"], "done")

    def test_an_agent_that_dies_while_the_data_change_places(self):
        """Whatever it had done by then, the plan's end tells the truth."""
        before, former, primary = self.a_mistake(), self.plan().get("id"), self.c.primary()
        process = self.background("restore", "--in-place", "--time", before, "--yes", timeout=400)
        wait_step(self, 4, process, former)
        time.sleep(0.3)
        primary.agent.kill()
        primary.start_agent()
        code, out, err = self.wait_for(process, 400)
        there = self.c.wait_primary(BOUND * 2).sql("SELECT to_regclass('orders') IS NOT NULL")[0][0]
        say(out + err)
        self.assertEqual(code == 0, there, out + err)

    def test_a_cancelled_restore_changes_nothing(self):
        before = self.a_mistake()
        former = self.plan().get("id")
        process = self.background("restore", "--in-place", "--time", before, "--yes", timeout=400)
        wait_step(self, 3, process, former)
        self.c.ask("cancel", self.plan()["id"])
        code, _, err = self.wait_for(process, 60)
        self.assertEqual(code, 1, err)
        self.assertIn("cancelled by", err)
        primary = self.c.primary()
        self.c.wait("its process ends", lambda: not any("__worker restore" in line for line in processes(primary)), 20)
        self.assertEqual(primary.sql("SELECT to_regclass('orders') IS NULL"), [(True,)])
        self.c.wait("it leaves nothing", lambda: not os.path.exists(primary.data_dir + ".earlier"), 20)

    def test_what_is_refused(self):
        out = self.c.ask("restore", "--in-place", "--time", "1999-01-01 00:00Z", "--yes", check=False)
        self.assertEqual(out.returncode, 3, out.stderr)
        self.assertIn("restore", out.stderr)
        out = self.c.ask("backup list", "--cluster", "nonesuch", check=False)
        self.assertEqual(out.returncode, 2, out.stderr)

    def test_for_whom(self):
        """Readers see the list; operators make backups; only an admin restores."""
        folder = os.path.join(self.c.scratch.path, "people")

        def mainstay(*args):
            return subprocess.run([os.path.join(self.c.bin, "mainstay"), *args], capture_output=True, text=True, timeout=90, check=False,
                                  stdin=subprocess.DEVNULL, env=self.c.environment())
        mainstay("certs", "init", "--cluster", "*", "--dir", folder)
        for role, name in (("coordinator", "c3"), ("viewer", "eve"), ("operator", "olga"), ("admin", "ann")):
            self.assertEqual(mainstay("certs", "issue", role, name, "--dir", folder).returncode, 0)
        subprocess.run(["/usr/bin/chown", "-R", self.c.user or "root", folder], check=True)
        for c in self.c.coordinators:
            c.proc.kill()
        one, port = Coordinator(self.c, "c3"), self.c.ports.take()
        own = os.path.join(folder, "coordinator-c3")
        one.more = {"listen": {"grpc": f"127.0.0.1:{port}"}, "tls": {n: os.path.join(own, f) for n, f in (
            ("ca", "ca.crt"), ("cert", "tls.crt"), ("key", "tls.key"))}}
        one.start()
        self.addCleanup(one.proc.kill)

        def ask(who, *args):
            return mainstay(*args, "--coordinator", f"127.0.0.1:{port}", "--tls-dir", os.path.join(folder, who), "--timeout", "60s")
        self.c.wait("it sees the cluster", lambda: ask("viewer-eve", "backup", "list").returncode == 0, BOUND)
        out = ask("viewer-eve", "backup")
        self.assertEqual(out.returncode, 3, out.stderr)
        self.assertIn("it requires the role operator", out.stderr)
        out = ask("operator-olga", "backup")
        self.assertEqual(out.returncode, 0, out.stderr)
        before = self.c.primary().now()
        self.c.wait("that time is archived", lambda: ask("admin-ann", "restore", "--in-place", "--time", before, "--dry-run").returncode == 0, BOUND)
        out = ask("operator-olga", "restore", "--in-place", "--time", before, "--yes")
        self.assertEqual(out.returncode, 3, out.stderr)
        self.assertIn("it requires the role admin", out.stderr)


class WithoutBackups(CoordinatorCase):
    OPTIONS = {"n": 2, "profile": "fast"}

    def test_each_says_what_to_do(self):
        for verb, args in (("backup", ()), ("backup list", ()), ("restore", ("--in-place", "--time", "2026-01-01 00:00Z", "--yes"))):
            out = self.c.ask(verb, *args, check=False)
            self.assertEqual(out.returncode, 3, f"{verb}: {out.stderr}")
            self.assertIn("set backup.url", out.stderr)


if __name__ == "__main__":
    main()
