#!/usr/bin/env python3
"""The agent dies just before and just after each change of an import's stage (lib/engine/postgres/import/state.h), in a fixed order.

A trigger holds every change until the test lets it pass, so no step depends on timing."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from base import main, say
from harness import APP, Failure
from managed.providers import ImportCase

FOLLOWING, CLOSING, REOPENING, OPENED, DONE, RETURNING, RETURNED, ABANDONED = range(1, 9)
GATE = """CREATE TABLE mainstay_import.pass ();
CREATE FUNCTION mainstay_import.gate() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  PERFORM set_config('application_name', 'stage ' || NEW.value, true);
  LOOP DELETE FROM mainstay_import.pass; EXIT WHEN FOUND; PERFORM pg_sleep(0.01); END LOOP; RETURN NULL; END $$;
CREATE CONSTRAINT TRIGGER gate AFTER UPDATE ON mainstay_import.state INITIALLY DEFERRED FOR EACH ROW
  WHEN (NEW.kind = 'stage' AND NEW.value <> OLD.value) EXECUTE FUNCTION mainstay_import.gate();
ALTER TABLE mainstay_import.state ENABLE ALWAYS TRIGGER gate"""
PASS = "INSERT INTO mainstay_import.pass DEFAULT VALUES"


class Stages(ImportCase):
    def setUp(self):
        self.c = site = self.site(version=16)
        self.old, self.new, self.rows, self.asking = site.old, site.members[0], 0, None
        site.profile = "default"  # its lease outlasts the moment for which the agent is frozen
        site.overrides.update({"source/return_address": f"127.0.0.1:{self.new.pg_port}", "postgresql/parameters/wal_level": "logical"})
        site.begin()
        self.new.superuser(GATE)
        self.addCleanup(self.stop_asking)

    def wait_for(self, sql):
        def answer():
            try:
                return self.new.superuser(sql)
            except Failure:  # a new agent may restart the server
                return None
        return self.c.wait(sql, answer, 60, 0.05)

    def only_open(self, side):
        """That side has every row, streamed or not, and gets one more."""
        if side:
            self.c.wait(f"{side.name} is open", side.accepts_writes, 60)
            self.rows += 1
            self.assertEqual(side.sql(f"INSERT INTO mainstay_rows VALUES ({self.rows}); INSERT INTO keyless DEFAULT VALUES;"
                                      "SELECT count(DISTINCT n), (SELECT count(*) FROM mainstay_rows) FROM keyless"), [(self.rows, self.rows)])
        self.assertEqual([s.name for s in (self.old, self.new) if s is not side and s.accepts_writes()], [])

    def begin(self, verb):
        self.c.wait(f"{verb} is possible", lambda: "could be" in self.c.ask(verb, "--dry-run", check=False).stdout, 60, 0.3)
        self.asking = subprocess.Popen([os.path.join(self.c.bin, "mainstay"), verb, "--yes", "--address", self.new.peer], env=self.c.environment())

    def stop_asking(self):
        if self.asking:
            self.asking.kill()
            self.asking.wait()

    def reach(self, stage, side):
        """Returns the session that is about to commit `stage`. Until then `side` is the open one."""
        pid = self.wait_for(f"SELECT pid FROM pg_stat_activity WHERE application_name = 'stage {stage}'")
        self.stop_asking()  # or it would ask the next agent
        self.only_open(side)
        return pid

    def commit(self, stage):
        self.new.superuser(PASS)
        self.wait_for(f"SELECT 1 FROM mainstay_import.state WHERE kind = 'stage' AND value = '{stage}'")

    def passes(self, stage, side):
        self.reach(stage, side)
        self.commit(stage)

    def dies(self, when, stage, side):
        pid = self.reach(stage, side)
        say(f"the agent dies {when} stage {stage}")
        self.new.freeze_agent()
        if when == "after":
            self.commit(stage)
        else:
            self.new.superuser(f"SELECT pg_terminate_backend({pid}, 30000)")
        self.new.agent.kill()
        self.new.start_agent()

    def dies_around(self, stage, side):
        """For a change that the next agent makes again by itself."""
        self.dies("before", stage, side)
        self.dies("after", stage, side)

    def test_there_and_back(self):
        old, new = self.old, self.new
        for when in ("before", "after"):
            self.begin("promote")
            self.dies(when, CLOSING, old)
        self.passes(REOPENING, old)
        self.passes(FOLLOWING, old)

        self.begin("promote")
        self.passes(CLOSING, old)
        self.dies("before", OPENED, None)
        self.dies_around(REOPENING, None)
        self.dies_around(FOLLOWING, old)

        self.begin("promote")
        self.passes(CLOSING, old)
        self.dies("after", OPENED, None)
        self.dies_around(DONE, new)

        for when in ("before", "after"):
            self.begin("demote")
            self.dies(when, RETURNING, new)
        self.passes(DONE, None)

        self.begin("demote")
        self.passes(RETURNING, new)
        self.dies("before", RETURNED, None)
        self.dies_around(DONE, None)

        self.begin("demote")
        self.passes(RETURNING, new)
        self.dies("after", RETURNED, None)
        self.dies_around(ABANDONED, old)
        self.wait_for("SELECT 1 WHERE to_regrole('mainstay_rollback') IS NULL")
        self.only_open(old)
        self.assertEqual((old.leftovers(), old.superuser("SELECT count(*) FROM pg_subscription", APP)), ([], "0"))


if __name__ == "__main__":
    main()
