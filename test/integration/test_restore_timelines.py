#!/usr/bin/env python3
"""Restores that go back beyond a switchover or a DROP DATABASE, and the cluster that comes of them: docs/RESTORE.md."""
import datetime
import glob
import os
import pathlib
import re
import subprocess

from archive_case import ArchivingCluster, RestoredServer
from base import BOUND, ClusterCase, main, say
from harness import PG_BIN


def history(member):
    """The newest history file, and its lines as (timeline, position)."""
    path = pathlib.Path(max(glob.glob(os.path.join(member.data_dir, "pg_wal", "*.history"))))
    lines = [line.split("\t") for line in path.read_text().splitlines() if line]
    return path, [(int(fields[0]), fields[1]) for fields in lines]


def drop_database(primary, name):
    """Returns a time after which nothing commits before the drop begins. The agent's probes commit too, so only the log can tell."""
    start = primary.superuser("SELECT pg_logical_emit_message(true, 'test', '')")
    primary.superuser(f"DROP DATABASE {name}")
    end = primary.superuser("SELECT pg_current_wal_flush_lsn()")
    log = subprocess.run([os.path.join(PG_BIN, "pg_waldump"), "-p", primary.data_dir, "-s", start, "-e", end],
                         capture_output=True, text=True, timeout=60, check=True, env={"TZ": "UTC"}).stdout
    earlier = log[:re.search(r"desc: (INPLACE|DELETE) .* rel 1664/0/1262 ", log).start()]
    last = datetime.datetime.fromisoformat(max(re.findall(r"desc: COMMIT (\S+ \S+) UTC", earlier)))
    return (last + datetime.timedelta(microseconds=999)).isoformat(" ", "milliseconds") + "Z"


class Timelines(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 3, "profile": "fast"}

    def switchover(self):
        old = self.c.primary()
        self.c.wait("a switchover", lambda: old.ctl("switchover", check=False).returncode == 0, BOUND, 1)
        self.c.wait_primary(BOUND, other_than=old)
        return self.c.wait_ready(BOUND * 2, self.c.members)

    def test_the_wal_summarizer_goes_on_after_a_restore_across_switchovers(self):
        primary = self.c.primary()
        if int(primary.superuser("SHOW server_version_num")) < 170000:
            self.skipTest("the summarizer came with PostgreSQL 17")
        primary.archive("backup")
        self.switchover()
        self.switchover().archive("restore", "--in-place", "--time", self.c.restorable_now(), "--yes", timeout=300)
        primary = self.c.wait_ready(BOUND * 2, self.c.members)
        timeline = str(int(history(primary)[0].stem, 16))
        for m in self.c.members:
            self.c.wait(f"the summarizer of {m.name} is on timeline {timeline}",
                        lambda m=m: m.superuser("SELECT summarized_tli FROM pg_get_wal_summarizer_state()") == timeline, BOUND)

    def test_back_beyond_a_switchover(self):
        """The time is a moment before DROP DATABASE, and a switchover came after it."""
        primary = self.c.primary()
        primary.sql("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        primary.superuser("CREATE DATABASE shop")
        primary.archive("backup")
        self.c.restorable_now()
        before = drop_database(primary, "shop")
        primary.sql("DELETE FROM orders")
        primary = self.switchover()
        discarded, _ = history(primary)
        self.c.restorable_now()

        say(primary.archive("restore", "--in-place", "--time", before, "--yes", timeout=300).stdout)
        primary = self.c.wait_ready(BOUND * 2, self.c.members)
        self.assertEqual(primary.sql("SELECT count(*) FROM orders"), [(1000,)])
        self.assertEqual(primary.superuser("SELECT current_database()", "shop"), "shop")
        path, lines = history(primary)
        self.assertGreater(path.name, discarded.name)
        self.assertNotIn(int(discarded.stem, 16), [timeline for timeline, _ in lines])

        # Until the next base backup, the archive ends with what was discarded; and a stop before DROP DATABASE notes no time.
        self.c.await_archived()
        target = os.path.join(self.c.folder("copies"), "data")
        refused = primary.archive("restore", "--to", target, check=False)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("Give a time", refused.stderr)

        # The history that a recovery to the later timeline writes, as adopted data may have it.
        *earlier, (parent, stopped) = lines
        falling = "".join(f"{timeline}\t{end}\tpromoted\n" for timeline, end in earlier)
        falling += f"{parent}\t1/0\tpromoted\n{int(discarded.stem, 16)}\t{stopped}\tbefore {before}\n"
        self.c.standbys_have(primary)
        for m in self.c.members:
            history(m)[0].write_text(falling)
        primary = self.switchover()
        self.assertIn((parent, "1/0"), history(primary)[1])
        primary.sql("INSERT INTO orders VALUES (0)")
        self.c.await_archived()
        primary.archive("backup")
        primary.archive("backup", "verify")
        primary.archive("restore", "--to", target)
        server = RestoredServer(self.c, target)
        try:
            self.assertEqual(server.sql("SELECT count(*), current_setting('max_logical_replication_workers') FROM orders"), [(1001, "0")])
        finally:
            server.stop()

        # After a stop at a time, the newest state is that of the restore.
        self.c.restorable_now()
        before = primary.now()
        primary.sql("DELETE FROM orders")
        self.c.restorable_now()
        primary.archive("restore", "--in-place", "--time", before, "--yes", timeout=300)
        primary = self.c.wait_ready(BOUND * 2, self.c.members)
        self.c.await_archived()
        self.assertIn("has no base backup", primary.archive("backup", "verify", check=False).stderr)
        self.assertRegex(primary.archive("restore", "--to", target + "2").stdout, "LOST .*restored to an earlier time")
        server = RestoredServer(self.c, target + "2")
        try:
            self.assertEqual(server.sql("SELECT count(*) FROM orders"), [(1001,)])
        finally:
            server.stop()


if __name__ == "__main__":
    main()
