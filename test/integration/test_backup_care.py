#!/usr/bin/env python3
"""The agent looks after its archive: settings by a reload, objects that vanish, the last upload at a stop: docs/BACKUP.md."""
import pathlib
import shutil

from archive_case import PUBLIC, ArchivingCluster, RestoredServer
from base import BOUND, ClusterCase, main

SLOTS = "SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'mainstay_archive%'"
EXAMPLE_KEY = "age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj"


class Care(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 1, "profile": "fast", "storage": "directory"}

    def reload(self, **settings):
        self.c.overrides.update({name.replace("__", "/"): value for name, value in settings.items()})
        self.m.write_config()
        self.m.ctl("reload", self.m.name)

    def status(self):
        return " ".join(self.m.ctl("status", check=False).stdout.split())

    def wait_for(self, words):
        self.c.wait(words, lambda: words in self.status(), BOUND, 0.3)

    def complete(self):
        return self.m.agent_text().count("a base backup is complete")

    def test_a_life(self):
        self.m = self.c.primary()
        self.m.sql("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        self.switched_off_and_on_at_another_place()
        self.a_backup_vanishes()
        self.a_slow_backup_is_sped_up()
        self.other_keys()
        self.stopped_with_unarchived_writes()

    def switched_off_and_on_at_another_place(self):
        self.c.await_archived()
        self.reload(backup__url=None)
        self.c.wait("the slot is gone", lambda: self.m.superuser(SLOTS) == "0", BOUND)
        self.assertNotIn("Archive ", self.status())
        self.storage = pathlib.Path(self.c.folder("elsewhere"))
        self.reload(backup__url=f"file://{self.storage}")
        self.c.await_archived()
        self.m.archive("backup")
        self.reload()
        self.wait_for("every second since")

    def a_backup_vanishes(self):
        [backup] = self.storage.glob("demo/*/base/*")
        shutil.rmtree(backup)
        self.reload()
        self.wait_for(f"the base backup {backup.name} cannot be restored")
        self.assertNotIn("every second since", self.status())
        self.assertIn("\nmainstay_backup_failing 1", self.m.http("/metrics")[1])

    def a_slow_backup_is_sped_up(self):
        """At the first rate it would take minutes."""
        self.reload(backup__interval="1h", postgresql__clone_rate="128kB")
        self.wait_for("a base backup is being made")
        self.assertTrue(any(b"__worker\x00backup" in arguments for arguments in self.workers()))
        self.reload(postgresql__clone_rate="0")
        self.wait_for("every second since")
        self.assertNotIn("cannot be restored", self.status())
        self.assertIn("\nmainstay_backup_failing 0", self.m.http("/metrics")[1])

    def workers(self):
        tasks = pathlib.Path(f"/proc/{self.m.agent.pid}/task")
        for pid in " ".join(task.joinpath("children").read_text() for task in tasks.iterdir()).split():
            try:
                yield pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()
            except OSError:  # it has ended
                continue

    def other_keys(self):
        before = self.complete()
        self.reload(backup__recipients=[PUBLIC, EXAMPLE_KEY])
        self.wait_for("Its private key is public")
        self.c.wait("a backup for the new keys", lambda: self.complete() > before, BOUND)
        self.assertTrue(list(self.storage.glob("demo/*/base/*/base-000001.tar.zst.age")))
        self.wait_for("every second since")

    def stopped_with_unarchived_writes(self):
        self.reload(backup__lag="1h")
        self.m.sql("INSERT INTO orders SELECT generate_series(1, 100)")
        self.m.stop()
        self.assertIn("all WAL of this member is archived", self.m.agent_text())
        target = self.c.folder("moved") + "/data"
        self.m.archive("restore", "--to", target, "--identity", self.c.identity())
        server = RestoredServer(self.c, target)
        self.assertEqual(server.sql("SELECT count(*) FROM orders"), [(1100,)])
        server.stop()


if __name__ == "__main__":
    main()
