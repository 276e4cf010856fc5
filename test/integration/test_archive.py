#!/usr/bin/env python3
"""The archive in bad times: what people see of it, and that no second is lost by failovers, outages of the storage, or both: docs/BACKUP.md."""
import json
import os
import random
import re
import statistics
import time
from unittest import mock

import procs
from archive_case import ArchivingCluster, RestoredServer, s3_server
from base import BOUND, ClusterCase, main, say

AWAY = {"faults": ["503"] * 1_000_000}
IDS = "SELECT id FROM mainstay_rows"


class Archive(ClusterCase):
    CLUSTER = ArchivingCluster

    def storage(self, **wanted):
        return self.c.storage.storage.control(wanted)

    def json_status(self):
        return json.loads(self.ctl("status", "-o", "json"))

    def ctl(self, *args, check=True):
        """What it prints, wherever it breaks the lines."""
        return " ".join(self.c.members[0].ctl(*args, check=check).stdout.split())

    def metric(self, name):
        page = self.c.primary().http("/metrics")[1]
        found = re.search(rf"^{name} (\S+)$", page, re.M)
        return float(found.group(1)) if found else None

    def objects(self):
        return " ".join(self.storage()["objects"])

    def check(self, name):
        """No segment of any timeline is missing, and a server on what is archived has all that was acknowledged."""
        self.c.await_archived()
        primary = self.c.primary()
        archives = json.loads(primary.archive("backup", "list", "-o", "json").stdout)["archives"]
        self.assertEqual([a["missing"] for a in archives], [""], archives)
        target = f"{self.c.scratch.path}/{name}"
        primary.archive("restore", "--to", target)
        server = RestoredServer(self.c, target)
        rows = "SELECT count(*), sum(id) FROM mainstay_rows"
        self.assertEqual(server.sql(rows), primary.sql(rows))
        server.stop()


class Seen(Archive):
    OPTIONS = {"n": 2, "profile": "fast", "interval": "24h"}

    def test_a_storage_that_refuses(self):
        """Visible within a minute wherever people look, and so is its end."""
        status = self.c.wait("a base backup", lambda: next((s for s in [self.json_status()] if "restorable_from" in s.get("archive", {})), None), BOUND, 1)
        self.assertEqual(status["archive"].get("problem", ""), "")
        text = self.ctl("status", "-o", "wide")
        say(text)
        self.assertIn("can be restored", text)
        self.assertIn("newest base backup 20", text)
        self.assertEqual(self.metric("mainstay_archive_failing"), 0)
        self.assertGreater(self.metric("mainstay_backup_last_stored_bytes"), 1e6)

        self.storage(keys={})  # as if somebody had revoked them
        began = time.monotonic()
        self.c.primary().superuser("SELECT pg_switch_wal()")
        self.c.wait("a warning", lambda: "WAL archiving has failed since" in self.ctl("status"), 60)
        self.c.wait("an entry of `why`", lambda: "archive.store" in self.ctl("why"), max(1, began + 60 - time.monotonic()))
        status = self.json_status()
        self.assertIn("may read, write, list and delete there", status["archive"]["problem"])
        self.assertEqual(self.metric("mainstay_archive_failing"), 1)
        self.assertGreater(self.metric("mainstay_archive_lag_seconds"), 20)
        self.assertIn("archive.store", self.ctl("logs", "-n", "1000"))

        for m in self.c.members:
            for path in (m.agent_log, m.shim_log, m.pg_log):
                with open(path, errors="replace") as f:
                    self.assertNotIn("test-secret", f.read(), path)

        self.storage(keys={"test-id": "test-secret"})
        self.c.wait("archived again", lambda: self.metric("mainstay_archive_failing") == 0, BOUND)
        self.assertNotRegex(self.ctl("status"), "WAL archiving (has failed|is failing)")


class Faults(Archive):
    OPTIONS = {"n": 3, "profile": "fast"}
    ROUNDS = 10

    def moment(self):
        """A time between two commits, and the load's rows before it."""
        primary = self.c.primary()
        primary.sql("CREATE TABLE moment AS SELECT 'before' AS side")
        before = set(primary.sql(IDS))
        when = primary.now()
        primary.sql("INSERT INTO moment VALUES ('after')")
        return when, before

    def check_moment(self, when, before):
        target = f"{self.c.scratch.path}/moment"
        self.c.primary().archive("restore", "--to", target, "--time", when)
        server = RestoredServer(self.c, target)
        self.assertEqual(server.sql("SELECT side FROM moment"), [("before",)])
        self.assertEqual(before - set(server.sql(IDS)), set())
        server.stop()

    def test_failovers_and_outages(self):
        """In any order, and both at once; a time on a timeline in the middle can be restored, too. MAINSTAY_ROUNDS=50 for a long run."""
        chance, rounds = random.Random(23), int(os.environ.get("MAINSTAY_ROUNDS", self.ROUNDS))
        self.c.primary().archive("backup")
        load = self.start_load()
        for i in range(rounds):
            if i == rounds // 2:
                moment = self.moment()
            away = chance.random() < 0.6
            self.storage(**(AWAY if away else {"faults": [chance.choice(["503", "lost", "refuse", ""]) for _ in range(20)]}))
            time.sleep(chance.uniform(0.5, 4))
            old = self.c.wait_primary(BOUND)
            if chance.random() < 0.5:
                old.superuser("SELECT pg_switch_wal()")
            how = chance.choice(["killed", "switched over"])
            say(f"{i}: {old.name} is {how}, the storage is {'away' if away else 'bad'}")
            if how == "killed":
                old.kill_all()
                self.c.wait_primary(BOUND, other_than=old)
                old.start()
            else:
                old.ctl("switchover")
                self.c.wait_primary(BOUND, other_than=old)
            if chance.random() < 0.5:
                self.storage(faults=[])
                time.sleep(chance.uniform(0, 3))
            self.c.wait_ready(BOUND, self.c.members)
        self.storage(faults=[])
        self.finish(load)
        self.check("after-all")
        self.check_moment(*moment)


class Overwrites(dict):
    """A storage's objects, and the names of those that got other content."""

    def __init__(self):
        super().__init__()
        self.changed = set()

    def __setitem__(self, name, value):
        if self.get(name, value)[0] != value[0]:
            self.changed.add(name)
        super().__setitem__(name, value)


class OverwritingCluster(ArchivingCluster):
    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        self.storage.storage.ignore_conditions = True
        self.storage.storage.objects = Overwrites()


class FaultsWithoutConditions(Faults):
    """On a storage that overwrites and says that all is well, as Garage does."""
    CLUSTER = OverwritingCluster
    ROUNDS = 4

    def test_failovers_and_outages(self):
        super().test_failovers_and_outages()
        self.assertEqual({os.path.basename(name) for name in self.c.storage.storage.objects.changed}, {"overwrite-probe"})


class Lag(Archive):
    OPTIONS = {"n": 1, "profile": "fast", "lag": "5s"}

    def test_includes_the_upload(self):
        """What is written just after one upload has read the WAL is safe when the next one has arrived."""
        uploads = []

        def far_away(verb, path):
            tail = re.search(r"\.tail/\w+-\w+-(\d+)\.zst", path)
            if verb == "PUT" and tail:
                time.sleep(1.25)
                uploads.append((int(tail.group(1)) / 1000, time.time()))
        self.c.storage.storage.before = far_away
        self.c.wait("six uploads", lambda: len(uploads) >= 6, 2 * BOUND)
        at_risk = [arrived - read for (read, _), (_, arrived) in zip(uploads, uploads[1:])]
        say(f"seconds of writes at risk: {at_risk}")
        self.assertLessEqual(statistics.median(at_risk), 5)


class Slow(Archive):
    """The archive is behind when the primary changes, and the next one was cloned since."""
    OPTIONS = {"n": 2, "profile": "fast", "lag": "1h"}

    def test_a_backup_is_none_before_its_wal_is_archived(self):
        """Its files alone are worth nothing. It waits, also across a change of the primary."""
        primary = self.c.primary()
        primary.sql("CREATE TABLE later AS SELECT 1 AS n")
        backup = primary.begin_archive("backup")
        time.sleep(15)
        self.assertIsNone(backup.poll(), "it waits for its WAL")
        self.assertNotIn("done.json", self.objects())
        self.assertEqual(primary.archive("restore", "--to", f"{self.c.scratch.path}/none", check=False).returncode, 3)
        self.c.overrides["backup/lag"] = "1s"
        for m in self.c.members:
            m.agent.terminate(20)
            m.start_agent()
        self.assertEqual(backup.wait(BOUND), 0)
        self.assertIn("done.json", self.objects())
        self.check("across-a-change")


class Retries(Archive):
    OPTIONS = {"n": 1, "profile": "fast", "lag": "1h"}

    def test_a_failed_upload_does_not_wait_for_the_next_one(self):
        def refuse(_verb, _path):
            raise s3_server.Refused(403, "AccessDenied")
        m, storage = self.c.primary(), self.c.storage.storage
        with mock.patch.object(storage, "before", refuse):
            m.agent.terminate(20)
            m.start_agent()
            self.c.wait_ready(BOUND)
            self.c.wait("the first upload fails", lambda: self.metric("mainstay_archive_failing") == 1, BOUND)
        self.c.wait("another attempt succeeds", lambda: self.metric("mainstay_archive_failing") == 0, BOUND)


class Clones(Archive):
    # Without increments, for which the server's summarizer would keep WAL too.
    OPTIONS = {"n": 3, "profile": "fast", "overrides": {"postgresql/parameters/wal_keep_size": "0", "backup/full_interval": "0s"}}

    def test_two_failovers_in_a_row(self):
        """The storage is away all the time, and every standby was cloned meanwhile."""
        first = self.c.primary()
        first.archive("backup")
        load = self.start_load()
        self.storage(**AWAY)

        def write(member):
            for _ in range(3):
                member.superuser("SELECT pg_switch_wal()")
                time.sleep(1)
                member.superuser("CHECKPOINT")
        write(first)
        for m in self.c.members:
            if m is not first:
                self.c.wait("both standbys are voters", lambda m=m: len((m.status() or {}).get("durability", {}).get("voters", [])) == 2, BOUND)
                first.ctl("reinit", m.name)
                self.c.wait(f"{m.name} has what was written before it was cloned", lambda m=m: "copied unarchived WAL from the primary" in m.agent_text(), 2 * BOUND, 1)
                self.c.wait_ready(BOUND, self.c.members)
        for _ in range(2):
            old = self.c.wait_primary(BOUND)
            write(old)
            old.kill_all()
            self.c.wait_primary(BOUND, other_than=old)
            old.start()
            self.c.wait_ready(BOUND, self.c.members)
        self.storage(faults=[])
        self.finish(load)
        self.check("after-two")


class Memory(Archive):
    """The agent stays as small as one without an archive."""
    OPTIONS = {"n": 1, "profile": "fast", "overrides": {"postgresql/initdb": ["--locale=C.UTF-8", "--encoding=UTF8", "--wal-segsize=1"],
                                                        "postgresql/parameters": {"shared_buffers": "32MB", "max_wal_size": "64MB"}}}

    def after_segments(self, count):
        """KiB that the agent keeps when it has archived so many more, each nearly full."""
        m = self.c.primary()
        for _ in range(count // 20):
            m.superuser("DO $$ BEGIN FOR i IN 1..20 LOOP PERFORM pg_logical_emit_message(false, 'test', "
                        "(SELECT string_agg(md5(random()::text), ' ') FROM generate_series(1, 25000))); PERFORM pg_switch_wal(); END LOOP; END $$")
        self.c.await_archived(2 * BOUND)
        samples = []
        for _ in range(44):  # an agent that has grown gives free memory back within ten seconds
            time.sleep(0.25)
            samples.append(procs.anonymous_kib(m.agent.pid))
        return min(samples)

    def test_hundreds_of_segments(self):
        first, second, third = (self.after_segments(n) for n in (60, 100, 140))
        say(f"KiB after 60, 160 and 300 segments: {first}, {second}, {third}")
        self.assertGreaterEqual(self.objects().count("/wal/"), 300)
        self.assertLess(third - first, 300)
        self.assertLess(third, 3300)


class Founded(Archive):
    OPTIONS = {"n": 2, "profile": "fast", "lag": "10s", "interval": "24h", "overrides": {"postgresql/clone_rate": "4MB"}}

    def test_changes_at_once(self):
        """A switchover right after founding, and the primary dies during the first base backup: one archive, and a backup of it."""
        load = self.start_load()
        old = self.c.primary()
        old.ctl("switchover")
        old = self.c.wait_primary(BOUND, other_than=old)
        self.c.wait("a base backup begins", lambda: "backup: a base backup begins" in old.agent_text(), BOUND, 0.2)
        self.assertNotIn("done.json", self.objects())
        self.c.wait("the other one may lead", lambda: "the primary is alone" not in " ".join(old.ctl("status").stdout.split()), BOUND, 0.2)
        old.kill_all()
        self.c.wait_primary(BOUND, other_than=old)
        old.start()
        self.c.wait("a base backup", lambda: "done.json" in self.objects(), 2 * BOUND, 1)
        self.finish(load)
        self.check("founded")


class Cap(Archive):
    OPTIONS = {"n": 2, "profile": "fast", "interval": "24h", "overrides": {"postgresql/slot_wal_cap": "64MB"}}

    def archives(self):
        return json.loads(self.c.primary().archive("backup", "list", "-o", "json").stdout)["archives"]

    def await_backups(self, counts):
        self.c.wait(f"the agent's backups, {counts} by archive", lambda: [len(a["backups"]) for a in self.archives()] == counts, 2 * BOUND, 1)

    def restored(self, name, statement, *args):
        target = f"{self.c.scratch.path}/{name}"
        self.c.primary().archive("restore", "--to", target, *args)
        server = RestoredServer(self.c, target)
        try:
            return server.sql(statement)
        finally:
            server.stop()

    def test_an_outage_beyond_the_cap(self):
        """Writes go on, a new archive and its base backup come by themselves, both sides of the gap can be restored, and the gap is told."""
        primary = self.c.primary()
        self.await_backups([1])
        primary.sql("CREATE TABLE beyond AS SELECT 1 AS n")
        before = self.c.restorable_now()
        self.c.await_archived()
        slot = primary.superuser("SELECT slot_name FROM pg_replication_slots WHERE slot_name LIKE 'mainstay_archive%'")
        self.storage(**AWAY)
        for n in range(2, 10):  # 16 MB each
            primary.sql(f"INSERT INTO beyond VALUES ({n})")
            primary.superuser("SELECT pg_switch_wal()")
        primary.superuser("CHECKPOINT")
        kept = f"SELECT count(*) FROM pg_replication_slots WHERE slot_name = '{slot}' AND wal_status <> 'lost'"
        self.assertEqual(primary.superuser(kept), "0")
        with self.c.holding("PUT", "/done.json"):  # or the gap may be closed before anybody looks
            self.storage(faults=[])
            self.c.wait("the gap is told", lambda: "The archive has a gap: what is written" in self.ctl("status"), BOUND)
        self.await_backups([1, 1])
        self.c.wait("the gap is told as past", lambda: "has a gap: what was written" in self.ctl("status", "--check=all", check=False), BOUND)
        self.assertIn("slot_wal_cap", self.archives()[1]["reason"])
        self.assertEqual(self.restored("before", "SELECT sum(n) FROM beyond", "--time", before), [(1,)])
        self.c.await_archived()
        self.assertEqual(self.restored("newest", "SELECT sum(n) FROM beyond"), [(45,)])


if __name__ == "__main__":
    main()
