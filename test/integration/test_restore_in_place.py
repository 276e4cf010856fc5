#!/usr/bin/env python3
"""`mainstay restore --in-place`: a cluster's data go back to an earlier second, and the cluster goes on: docs/RESTORE.md."""
import os
import threading

from archive_case import ArchivingCluster
from base import BOUND, ClusterCase, main, say


class InPlace(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 3, "profile": "fast"}

    def backed_up(self):
        """A cluster with a base backup, a table of 1500 rows, and the time at which it had them."""
        primary = self.c.primary()
        primary.sql("DROP TABLE IF EXISTS orders")
        primary.sql("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        say(primary.archive("backup").stdout.strip())
        primary.sql("INSERT INTO orders SELECT generate_series(1001, 1500)")
        return self.c.restorable_now(BOUND)

    def restore(self, before, *args, **options):
        out = self.c.primary().archive("restore", "--in-place", "--time", before, "--yes", *args, timeout=300, **options)
        say(out.stdout.strip() + out.stderr.strip())
        return out

    def test_back_before_a_mistake(self):
        """A table is dropped: it is back, clients go on until the restored data are ready, and a failover keeps them. Then it is undone."""
        before = self.backed_up()
        old = self.c.primary()
        old.sql("DROP TABLE orders")
        old.sql("CREATE TABLE given_up AS SELECT generate_series(1, 7)")
        just_before = self.c.restorable_now()
        os.mkdir(old.data_dir + ".earlier", 0o700)  # of one that was interrupted
        self.c.own(old.data_dir + ".earlier")
        load = self.start_load()
        done = []
        restoring = threading.Thread(target=lambda: done.append(self.restore(before)))
        restoring.start()
        restoring.join(300)
        self.assertTrue(done, "the restore does not end")
        load.stop()  # what it wrote is what an administrator gave up
        self.load_running = None
        self.assertIs(self.c.wait_primary(BOUND), old)
        self.assertEqual(old.sql("SELECT count(*), max(id) FROM orders"), [(1500, 1500)])
        self.c.wait_ready(BOUND * 2)
        status = old.archive("status", "-o", "wide").stdout
        say(status)
        # From here on it is a cluster as any other.
        load = self.start_load()
        old.kill_all()
        new = self.c.wait_primary(BOUND, other_than=old)
        self.assertEqual(new.sql("SELECT count(*), max(id) FROM orders"), [(1500, 1500)])
        old.start()
        self.finish(load)
        tables = "SELECT to_regclass('orders'), to_regclass('given_up')"
        self.assertEqual(new.sql(tables), [("orders", None)])
        self.restore(just_before)
        self.c.standbys_have(self.c.wait_ready(BOUND * 2, self.c.members))
        for m in self.c.members:
            self.assertEqual(m.sql(tables), [(None, "given_up")], m.name)
            self.assertEqual(m.sql("SELECT count(*) FROM given_up"), [(7,)], m.name)

    def test_refusals(self):
        """What cannot be done changes nothing."""
        before = self.backed_up()
        primary = self.c.primary()
        standby = next(m for m in self.c.members if m is not primary)
        out = standby.archive("restore", "--in-place", "--time", before, "--yes", check=False)
        self.assertNotEqual(out.returncode, 0)
        self.assertIn(f"run it beside the primary, {primary.name}", out.stderr)
        out = primary.archive("restore", "--in-place", "--yes", check=False)
        self.assertEqual(out.returncode, 2, out.stderr)
        out = primary.archive("restore", "--in-place", "--time", before, check=False)
        self.assertEqual(out.returncode, 2, out.stderr)
        self.assertIn("no terminal to confirm it", out.stderr)
        out = primary.archive("restore", "--in-place", "--time", before, "--dry-run")
        self.assertIn("this cluster", out.stdout)
        self.assertIs(self.c.primary(), primary)
        self.assertEqual(primary.sql("SELECT count(*) FROM orders"), [(1500,)])


if __name__ == "__main__":
    main()
