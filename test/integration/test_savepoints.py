#!/usr/bin/env python3
"""A transaction with more than 64 savepoints is open at a checkpoint: a standby that starts there takes no connections until that
transaction has ended. Members must come back all the same, whoever was killed meanwhile."""
import os
import threading

import psycopg2

from base import BOUND, ClusterCase, main
from harness import Failure, Late

BATCH = """DO $$ BEGIN
  FOR i IN 1..200 LOOP BEGIN INSERT INTO batch VALUES (i); EXCEPTION WHEN division_by_zero THEN NULL; END; END LOOP;
  PERFORM pg_sleep(600);
END $$"""


class Savepoints(ClusterCase):
    OPTIONS = {"n": 3, "profile": "fast"}

    def begin_batch(self):
        """It is open wherever a member starts to replay."""
        primary = self.c.primary()
        primary.sql("CREATE TABLE IF NOT EXISTS batch (i int)")

        def run():
            try:
                primary.sql(BATCH, timeout=700)
            except (psycopg2.Error, Late):
                pass  # its server was killed
        threading.Thread(target=run, daemon=True).start()
        self.c.wait("the batch sleeps", lambda: primary.superuser(
            "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1", BOUND)
        primary.superuser("CHECKPOINT")
        self.c.standbys_have(primary)
        for m in self.c.members:
            m.superuser("CHECKPOINT")
        return primary

    def tearDown(self):
        for m in self.c.members:
            try:
                m.superuser("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
            except Failure:
                pass
        super().tearDown()

    def test_power_cut(self):
        """Also while a lower max_connections waits for its restart: such a log is only replayed with the former value."""
        load = self.start_load()
        self.c.overrides["postgresql/parameters/max_connections"] = "60"
        for m in self.c.members:
            m.write_config()
            m.ctl("reload", m.name)
        self.assertEqual(self.begin_batch().superuser("SHOW max_connections"), "100")
        for m in self.c.members:
            m.kill_all()
        for m in self.c.members:
            m.start()
        self.c.wait_ready(BOUND)

        def lowered(m):
            try:
                return m.superuser("SHOW max_connections") == "60"
            except Failure:
                return False
        for m in self.c.members:  # else these restarts fall into the comparison of the rows
            self.c.wait(f"{m.name} has restarted with the new value", lambda m=m: lowered(m), 2 * BOUND, 1)
        self.finish(load)

    def test_nothing_is_left_of_an_opening_that_failed(self):
        """With recovery.signal a primary does not start again."""
        primary = self.c.primary()
        standby = next(m for m in self.c.members if m is not primary)
        left = os.path.join(standby.data_dir, "recovery.signal")
        open(left, "w", encoding="ascii").close()
        self.c.own(left)
        standby.ctl("restart", standby.name)
        self.c.wait_ready(BOUND)
        self.assertFalse(os.path.exists(left))

    def test_primary_crashes(self):
        load = self.start_load()
        old = self.begin_batch()
        old.kill_all()
        self.c.wait_primary(BOUND, other_than=old)
        old.start()
        self.c.wait_ready(BOUND)
        self.finish(load)

    def test_standbys_restart_and_primary_crashes(self):
        """They stream while they let nobody in. None of them counts for the sync set, so all wait for the former primary."""
        load = self.start_load()
        old = self.begin_batch()
        standbys = [m for m in self.c.members if m is not old]
        for m in standbys:
            m.kill_all()
            m.start()
            self.c.wait(f"{m.name} streams", lambda m=m: m.name in self.c.standbys_streaming(old), BOUND)
        old.kill_all()
        old.start()
        self.c.wait_ready(BOUND)
        self.finish(load)


if __name__ == "__main__":
    main()
