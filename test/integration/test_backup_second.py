#!/usr/bin/env python3
"""A second storage for PostgreSQL's backups, of another kind than the first: docs/BACKUP_STORAGE.md.
With MAINSTAY_RELEASED_BUILD, the build folder of an earlier release, its agent and its coordinator are asked for the second storage too."""
import json
import os
import pathlib
import shutil
import time
import unittest

import procs
from archive_case import PUBLIC, ArchivingCluster, RestoredServer
from base import BOUND, ClusterCase, main
from coordinator_case import ClusterWithCoordinators
from fake_storage import Refused  # archive_case has put it on the path

ORDERS = "SELECT count(*) FROM orders"
RELEASED = os.environ.get("MAINSTAY_RELEASED_BUILD")


class Fleet(ClusterWithCoordinators, ArchivingCluster):
    pass


class Second(ClusterCase):
    CLUSTER = Fleet
    OPTIONS = {"n": 1, "profile": "fast", "overrides": {"backup/recipients": [PUBLIC], "backup/keep": "1h", "backup/dumps/keep": 1}}

    def reload(self, settings):
        self.c.overrides.update(settings)
        self.m.write_config()
        self.m.ctl("reload", self.m.name)

    def listed(self):
        return json.loads(self.m.archive("backup", "list", "--second", "-o", "json").stdout)

    def backups(self):
        return [b["backup"] for a in self.listed()["archives"] for b in a["backups"]]

    def await_copied(self):
        when = self.c.restorable_now()
        self.c.wait(f"the second storage has {when}",
                    lambda: any((a["restorable_to"] or "").replace("T", " ")[:19] > when for a in self.listed()["archives"]), BOUND, 1)
        return when

    def status(self):
        return " ".join(self.m.ctl("status", "--check=all", check=False).stdout.split())

    def test_a_life(self):
        self.m = self.c.primary()
        self.c.overrides["restore/identity"] = self.c.identity()  # for a restore by the coordinator
        self.m.agent.kill()
        self.m.write_config()
        self.m.start_agent()
        self.c.wait_ready()
        self.first = pathlib.Path(self.c.backups)
        self.second = {f"backup/second/{key}": self.c.overrides[f"backup/{key}"] for key in ("url", "credentials")}
        self.c.coordinators[0].start()
        self.c.wait("the coordinator sees the cluster", self.c.health, BOUND, 0.3)
        self.wrong_settings_are_refused()
        self.reload({"backup/url": f"file://{self.first}", "backup/credentials": None, "backup/long_term/yearly": 2})
        self.m.sql("CREATE TABLE orders AS SELECT 1 AS id")
        self.c.wait("the archive begins", lambda: list(self.first.glob("demo/*/wal/*")), BOUND)
        self.c.await_archived()
        self.m.archive("backup")
        self.m.archive("backup", "dump")
        self.it_gets_what_was_there()
        self.it_catches_up_after_an_outage()
        self.it_keeps_what_vanishes_and_deletes_what_expires()
        self.its_own_drills_are_watched()
        self.all_works_without_the_first()
        self.another_takes_the_place_of_the_first()

    def wrong_settings_are_refused(self):
        self.assertIn("--second needs backup.second.url", self.m.archive("backup", "list", "--second", check=False).stderr)
        self.assertIn("has no second storage", self.c.ask("backup list", "--second", check=False).stderr)
        for url in (self.c.overrides["backup/url"], self.c.overrides["backup/url"].replace("/all?", "/all/demo/copy?")):
            self.c.overrides.update({**self.second, "backup/second/url": url})
            self.m.write_config()
            self.assertIn("name another place", self.m.archive("backup", "list", check=False).stderr)
        self.c.overrides.update(dict.fromkeys(self.second))

    def it_gets_what_was_there(self):
        self.reload(self.second)
        self.await_copied()
        self.c.wait("the dump and the long-term backup", lambda: [len(self.listed().get(kind, [])) for kind in ("dumps", "long_term")] == [1, 1], BOUND, 1)
        self.c.wait("status has nothing to say of it", lambda: "second storage" not in self.status(), BOUND, 0.5)

    def it_catches_up_after_an_outage(self):
        def refuse(_verb, _path):
            raise Refused(403, "AccessDenied")
        self.c.storage.storage.before = refuse
        self.m.sql("INSERT INTO orders VALUES (2)")
        self.m.superuser("SELECT pg_switch_wal()")
        self.before = self.c.restorable_now()
        self.c.wait("status warns", lambda: "The second storage s3://backups/all is" in self.status(), BOUND, 0.5)
        self.assertRegex(self.status(), r"is \S+ behind.* has all backups only until 20.*AccessDenied")
        self.assertRegex(self.m.http("/metrics")[1], r"mainstay_problem\{.*The second storage")
        with self.c.holding("PUT", "/wal/") as reached:  # now it is slow instead
            self.assertTrue(reached.wait(BOUND))
            self.m.sql("INSERT INTO orders VALUES (3)")
            self.c.restorable_now()
        self.after = self.await_copied()
        self.c.wait("status shows the copy", lambda: "s3://backups/all: has all that the archive got until" in self.status(), BOUND, 0.5)
        self.assertRegex(self.m.http("/metrics")[1], r"\nmainstay_second_storage_complete_timestamp_seconds\S* 1")
        self.c.wait("the warning ends", lambda: "second storage" not in self.status(), BOUND, 0.5)

    def it_keeps_what_vanishes_and_deletes_what_expires(self):
        [backup], [dump] = self.backups(), self.listed()["dumps"]
        time.sleep(1)  # ids are in order by the second
        self.reload({"backup/dumps/interval": "24h"})  # only then does `dumps.keep` apply
        self.m.archive("backup", "dump", "--keep", "1")
        shutil.rmtree(next(self.first.glob(f"demo/2*/base/{backup}")))
        self.reload({})
        self.c.wait("the old dump goes", lambda: dump not in self.listed()["dumps"], BOUND, 1)
        self.assertEqual((self.backups(), len(self.listed()["dumps"])), ([backup], 1))

    def its_own_drills_are_watched(self):
        def drill(check, *more):
            time.sleep(1)  # ids are in order by the second
            return self.m.archive("backup", "drill", "--in", space, "--check", f"app=SELECT {check}", "--identity", self.c.identity(), *more, check=False).returncode
        space = self.c.folder("drills")
        self.reload({"backup/second/drill_interval": "1s"})
        self.c.wait("status warns", lambda: self.reload({}) or time.sleep(2) or "second storage has stored a result" in self.status(), BOUND, 1)
        self.m.archive("backup", "--full")
        self.await_copied()
        self.assertEqual([drill("false", "--second"), drill("true")], [1, 0])
        self.c.wait("the first storage's result is copied", lambda: sum("/drills/" in name for name in list(self.c.storage.storage.objects)) == 2, BOUND, 1)
        for listed in (self.m.archive("backup", "list", "--second").stdout, self.c.ask("backup list", "--second").stdout):
            self.assertEqual(("Proven" in listed, "found a problem" in listed), (False, True), listed)
        self.reload({})
        self.c.wait("status warns", lambda: "The restore drill of the second storage of 20" in self.status(), BOUND, 0.5)
        self.assertEqual(drill("true", "--second", "--every", "1s"), 0)
        time.sleep(2)
        self.reload({})
        self.c.wait("status warns", lambda: "No restore drill of the second storage has ended" in self.status(), BOUND, 0.5)
        self.assertEqual(drill("true", "--second"), 0)
        self.reload({})
        self.c.wait("the warning ends", lambda: "second storage" not in self.status(), BOUND, 0.5)

    def all_works_without_the_first(self):
        shutil.move(self.first, self.c.folder("away"))
        reading = ("--second", "--identity", self.c.identity())
        self.m.archive("backup", "verify", *reading)
        self.m.archive("backup", "fetch", "--to", self.c.folder("fetched"), *reading)
        self.m.archive("backup", "drill", "--in", self.c.folder("drill"), "--check", "app=SELECT count(*) > 0 FROM orders", *reading)
        target = self.c.folder("copy") + "/data"
        self.m.archive("restore", "--to", target, "--cluster", "demo/long-term/" + self.listed()["long_term"][0]["backup"], *reading)
        server = RestoredServer(self.c, target)
        self.addCleanup(server.stop)
        self.assertEqual(server.sql(ORDERS), [(1,)])
        source = {"restore/cluster": "demo", "restore/identity": self.c.identity(), **{k.replace("backup/second", "restore"): v for k, v in self.second.items()}}
        with ArchivingCluster(1, name="next", profile="fast", storage="directory", overrides=source) as fresh:
            self.assertEqual(fresh.start().wait_primary(120).sql(ORDERS), [(3,)])
        self.assertEqual(json.loads(self.c.ask("backup list", "--second", "-o", "json").stdout), self.listed())
        self.assertIn("from the second storage", self.c.ask("restore", "--second", "--in-place", "--time", self.before, "--yes", timeout=300).stdout)
        self.assertEqual(self.c.wait_primary(120).sql(ORDERS), [(2,)])
        self.m.archive("restore", "--in-place", "--time", self.after, "--yes", *reading, timeout=300)
        self.assertEqual(self.c.wait_primary(120).sql(ORDERS), [(3,)])

    def another_takes_the_place_of_the_first(self):
        former = self.listed()
        self.reload({"backup/url": "file://" + self.c.folder("new")})
        self.c.wait("an archive begins there", lambda: json.loads(self.m.archive("backup", "list", "-o", "json").stdout)["archives"], BOUND, 0.5)
        self.m.archive("backup")
        self.await_copied()
        self.reload({})
        self.c.wait("both long-term backups", lambda: len(self.listed()["long_term"]) == 2, BOUND, 1)
        self.c.wait("status has nothing to say of it", lambda: "second storage" not in self.status(), BOUND, 0.5)
        tried = json.loads(self.m.archive("backup", "retention", "--yearly", "1", "-o", "json").stdout)
        self.assertEqual([len(of["long_term"]) for of in (tried, tried["second_storage"])], [1, 2])
        self.assertIn("In the second storage, backup.keep of 1h", self.m.archive("backup", "retention").stdout)
        self.assertEqual(self.listed()["archives"][0]["ranges"], former["archives"][0]["ranges"])
        self.m.archive("restore", "--second", "--in-place", "--time", self.before, "--yes", timeout=300)
        self.assertEqual(self.c.wait_primary(120).sql(ORDERS), [(2,)])


@unittest.skipUnless(RELEASED, "MAINSTAY_RELEASED_BUILD is not set")
class Released(unittest.TestCase):
    def test_neither_reads_the_first_storage_instead(self):
        for old, refusal in (("agent", "too old to read a second storage"), ("coordinator", "this coordinator is too old")):
            with self.subTest(old), Fleet(1, profile="fast", storage="directory") as c:
                present, released = c.bin, procs.copy_binaries(procs.find_build(RELEASED), os.path.join(c.scratch.path, "released"))
                for part, start in (("agent", c.start), ("coordinator", c.coordinators[0].start)):
                    c.bin = released if part == old else present
                    start()
                c.bin = present
                c.prepare()
                c.wait("the coordinator sees the cluster", lambda c=c: c.health() and c.primary(), BOUND, 0.3)
                c.await_archived()
                c.primary().archive("backup")
                when = c.restorable_now()
                self.assertIn(refusal, c.ask("backup list", "--second", check=False).stderr)
                self.assertIn(refusal, c.ask("restore", "--second", "--in-place", "--time", when, "--yes", check=False).stderr)


if __name__ == "__main__":
    main()
