#!/usr/bin/env python3
"""A new timeline's first segment begins with a copy of its parent's, and a standby receives that copy again. One that is interrupted there has lost nothing."""
import pathlib

from harness import BOUND, ClusterCase, main

RECEIVED = 128 << 10  # one message of a walsender


class Interrupted(ClusterCase):
    def setUp(self):
        super().setUp()
        self.old = self.c.wait_ready(BOUND, self.c.members)
        self.new, self.standby = (m for m in self.c.members if m is not self.old)
        self.old.superuser("SELECT pg_switch_wal()")
        self.old.sql("DROP TABLE IF EXISTS filler; CREATE TABLE filler AS SELECT generate_series(1, 20000)")
        self.old.superuser("CHECKPOINT")
        self.c.standbys_have(self.old, BOUND)
        self.standby.superuser("CHECKPOINT")
        self.before = self.nonce()

    def nonce(self):
        """A clone and a rewind change it."""
        return pathlib.Path(self.standby.data_dir, "mainstay.nonce").read_text(encoding="ascii")

    def receive(self, name, length=None):
        """As a walreceiver leaves a file of the new primary, after that many bytes."""
        content, own = pathlib.Path(self.new.data_dir, "pg_wal", name).read_bytes(), pathlib.Path(self.standby.data_dir, "pg_wal", name)
        own.touch(0o600)
        with own.open("r+b") as file:
            file.write(content[:length].ljust(len(content), b"\0"))
        self.c.own(str(own))

    def switch_over(self):
        """The standby gets the former timeline to its end. Returns the names of the new one's history and first segment."""
        parent = self.old.superuser("SELECT pg_walfile_name(pg_current_wal_lsn())")
        self.old.ctl("switchover", self.new.name)
        self.c.wait_primary(BOUND, other_than=self.old)
        self.receive(parent)
        timeline = f"{int(parent[:8], 16) + 1:08X}"
        return f"{timeline}.history", timeline + parent[8:]

    def assert_follows_with_its_data(self):
        self.c.standbys_have(self.c.wait_ready(BOUND, self.c.members), BOUND)
        self.assertEqual(self.nonce(), self.before)
        self.assertNotIn("discarded writes", self.standby.agent_text())
        self.assertEqual(self.standby.sql("SELECT count(*) FROM filler"), [(20000,)])

    def restart_with(self, received):
        history, segment = self.switch_over()
        self.receive(history)
        self.receive(segment, received)
        self.standby.start()
        self.assert_follows_with_its_data()

    def test_by_a_stop(self):
        self.standby.stop(BOUND)
        self.restart_with(RECEIVED)

    def test_by_a_power_cut_before_any_byte_is_on_disk(self):
        self.standby.kill_all()
        self.restart_with(0)

    def test_while_its_server_runs_on(self):
        self.standby.agent.kill()
        self.standby.pause_database()
        history, segment = self.switch_over()
        self.old.stop(BOUND)  # or the rest would come from there
        self.standby.resume_database()
        fork = pathlib.Path(self.new.data_dir, "pg_wal", history).read_text(encoding="ascii").splitlines()[-1].split()[1]
        self.c.wait("it has replayed the former timeline", lambda: self.standby.superuser("SELECT pg_last_wal_replay_lsn()") == fork, BOUND)
        self.receive(history)
        self.receive(segment, RECEIVED)
        self.standby.start_agent()
        self.c.wait_ready(BOUND, [self.new, self.standby])
        self.old.start()
        self.assert_follows_with_its_data()


if __name__ == "__main__":
    main()
