#!/usr/bin/env python3
"""Weekly, monthly and yearly backups of PostgreSQL: docs/BACKUP_RETENTION.md.
With MAINSTAY_RELEASED_BUILD, the build folder of an earlier release, the member is rolled back to those programs while the originals expire."""
import json
import os
import pathlib
import shutil
import time

import procs
from archive_case import PUBLIC, ArchivingCluster, RestoredServer
from base import BOUND, ClusterCase, main

ORDERS = "SELECT count(*) FROM orders"
OTHER_KEY = "age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj"


class LongTermCase(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 1, "profile": "fast", "storage": "directory", "overrides": {"backup/recipients": [PUBLIC]}}

    def reload(self, settings):
        self.c.overrides.update(settings)
        self.m.write_config()
        self.m.ctl("reload", self.m.name)

    def kept(self):
        return json.loads(self.m.archive("backup", "list", "-o", "json").stdout).get("long_term", [])

    def await_kept(self, *ids):
        self.c.wait(f"{ids} are kept", lambda: [b["backup"] for b in self.kept()] == list(ids), BOUND, 0.5)

    def status(self):
        return " ".join(self.m.ctl("status", check=False).stdout.split())


class LongTerm(LongTermCase):
    def reading(self, backup):
        return "--cluster", f"demo/long-term/{backup}", "--identity", self.c.identity()

    def restored(self, backup):
        target = self.c.folder(f"copy-{backup}") + "/data"
        self.m.archive("restore", "--to", target, *self.reading(backup))
        server = RestoredServer(self.c, target)
        try:
            return server.sql(ORDERS)[0][0]
        finally:
            server.stop()

    def test_a_life(self):
        self.m = self.c.primary()
        self.root = pathlib.Path(self.c.backups, "demo")
        self.m.sql("CREATE TABLE orders AS SELECT 1 AS id")
        self.c.await_archived()
        self.old = self.c.old_backup(self.m, 24 * 400)
        self.a_backup_by_hand_applies_the_rule()
        self.the_originals_expire()
        self.each_restores_by_itself()
        self.the_agent_applies_a_changed_rule()
        self.in_place()
        self.damage_is_reported()

    def a_backup_by_hand_applies_the_rule(self):
        tried = self.m.archive("backup", "retention", "--yearly", "2").stdout
        self.assertRegex(tried, rf"{self.old} .* copy +yearly")
        self.assertFalse((self.root / "long-term").exists())
        self.assertEqual(self.m.archive("backup", "retention", "--yearly", "-1", check=False).returncode, 2)
        self.reload({"backup/long_term/yearly": 2})
        self.m.sql("INSERT INTO orders VALUES (2)")
        time.sleep(1)  # ids are in order by the second
        self.new = json.loads(self.m.archive("backup", "-o", "json").stdout)["backup"]  # an increment, where the server makes them
        self.await_kept(self.old, self.new)
        self.assertIn("LONG-TERM BACKUP", self.m.archive("backup", "list").stdout)
        self.m.sql("INSERT INTO orders VALUES (3)")

    def the_originals_expire(self):
        """With other keys and without the rule, as after a rollback."""
        del self.c.overrides["backup/long_term/yearly"]
        self.reload({"backup/recipients": [OTHER_KEY]})
        for done in self.root.glob(f"2*/base/{self.new}/**/done.json"):
            done.write_text(json.dumps({**json.loads(done.read_text()), "ended": "2020-01-01T00:00:00.000Z"}))
        backdated = self.c.old_backup(self.m, 3)
        self.m.archive("backup", "--full")
        tried = json.loads(self.m.archive("backup", "retention", "--keep", "1h", "-o", "json").stdout)
        self.assertEqual((tried["deleted_backups"], [b["action"] for b in tried["long_term"]]), ([self.old, self.new], ["keep", "keep"]))
        self.assertLessEqual({self.old, self.new}, self.m.backup_ids())
        if released := os.environ.get("MAINSTAY_RELEASED_BUILD"):
            self.expire_after_a_rollback(released)
        self.m.archive("backup", "--expire", "1h")
        self.assertFalse({self.old, self.new} & self.m.backup_ids())
        shutil.rmtree(next(self.root.glob(f"2*/base/{backdated}")))  # by its false date, it would be the first of the year

    def expire_after_a_rollback(self, build):
        def restart(programs, settings):
            self.m.stop()
            self.c.bin = programs
            self.c.overrides.update(settings)
            self.m.start()
            self.c.wait_ready()
        present = self.c.bin
        restart(procs.copy_binaries(procs.find_build(build), os.path.join(self.c.scratch.path, "released")), {"backup/interval": "24h", "backup/keep": "1h"})
        self.c.wait("its agent deletes the originals", lambda: not {self.old, self.new} & self.m.backup_ids(), BOUND, 0.5)
        self.m.archive("backup", "--expire", "1h")
        restart(present, {"backup/interval": "0s", "backup/keep": None})

    def each_restores_by_itself(self):
        self.assertEqual([b.get("problem") for b in self.kept()], [None, None])
        self.assertEqual([self.restored(self.old), self.restored(self.new)], [1, 2])
        self.m.archive("backup", "verify", *self.reading(self.new))
        self.m.archive("backup", "drill", "--in", self.c.folder("drill"), "--check", "app=SELECT count(*) = 2 FROM orders", *self.reading(self.new))
        self.assertIn("can only be read", self.m.archive("backup", *self.reading(self.new)[:2], check=False).stderr)
        source = {"restore/cluster": f"demo/long-term/{self.new}", "restore/url": self.c.overrides["backup/url"], "restore/identity": self.c.identity()}
        with ArchivingCluster(1, name="past", profile="fast", storage="directory", overrides=source) as past:
            self.assertEqual(past.start().wait_primary(120).sql(ORDERS), [(2,)])

    def the_agent_applies_a_changed_rule(self):
        self.assertRegex(self.m.archive("backup", "retention", "--yearly", "1").stdout, rf"{self.old} .* delete")
        self.reload({"backup/long_term/yearly": 1, "backup/interval": "24h"})
        self.await_kept(self.new)

    def in_place(self):
        [second] = [line.split()[1] for line in self.m.archive("backup", "list").stdout.partition("LONG-TERM")[2].splitlines() if line.startswith(self.new)]
        self.m.archive("restore", "--in-place", "--time", second, "--yes", *self.reading(self.new), timeout=300)
        self.assertEqual(self.c.wait_primary(120).sql(ORDERS), [(2,)])
        self.c.wait("the next archive knows of the restore", lambda: "the data were restored" in self.m.archive("backup", "list", "-o", "json").stdout, BOUND, 0.5)

    def damage_is_reported(self):
        folder = self.root / "long-term" / self.new
        next(folder.glob("*/wal/*.age")).unlink()
        self.assertIn(f"{self.new} is damaged", self.m.archive("backup", "list").stdout)
        self.reload({"backup/long_term/yearly": 2})
        self.c.wait("status warns", lambda: f"demo/long-term/{self.new} is damaged" in self.status(), BOUND, 0.5)
        self.c.wait("the year has a whole one again", lambda: len(self.kept()) == 2, BOUND, 0.5)
        shutil.rmtree(folder)
        self.reload({})
        self.c.wait("the warning ends", lambda: "long-term" not in self.status(), BOUND, 0.5)


class FailingCopy(LongTermCase):
    def test_the_original_stays_until_it_is_copied(self):
        self.m = self.c.primary()
        self.c.await_archived()
        old = self.c.old_backup(self.m, 24 * 400)
        self.c.old_backup(self.m, 3)
        folder = pathlib.Path(self.c.backups, "demo/long-term")
        folder.mkdir(0o555)
        self.reload({"backup/long_term/yearly": 3})
        self.assertIn("could not be made", self.m.archive("backup", "--expire", "1h", check=False).stderr)
        self.assertIn(old, self.m.backup_ids())
        self.reload({"backup/interval": "24h", "backup/keep": "1h"})
        self.c.wait("status warns", lambda: "could not be made" in self.status(), BOUND, 0.5)
        self.m.archive("backup")  # time enough for the agent to have deleted it
        self.assertIn(old, self.m.backup_ids())
        folder.rmdir()
        self.reload({"backup/long_term/yearly": 4})
        self.c.wait("the original expires", lambda: old not in self.m.backup_ids(), BOUND, 0.5)
        self.assertIn(old, [b["backup"] for b in self.kept()])


if __name__ == "__main__":
    main()
