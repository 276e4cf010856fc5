#!/usr/bin/env python3
"""Every event of backups that docs/AUDIT.md lists is written by real agents, and fits the schema."""

from archive_case import ArchivingCluster
from audit_case import BACKUP_ACTIONS, Page, audit_lines
from base import BOUND, main
from coordinator_case import ClusterWithCoordinators, CoordinatorCase, wait_step


class Fleet(ClusterWithCoordinators, ArchivingCluster):
    pass


class Events(CoordinatorCase):
    CLUSTER = Fleet
    OPTIONS = {"n": 2, "profile": "fast", "overrides": {"backup/dumps": {"interval": "1m"}, "backup/long_term/yearly": 1}}

    def written(self, action, stage):
        self.c.wait(f"{action} {stage}", lambda: any(f'"stage":"{stage}","action":"{action}"' in line for line in audit_lines(self.c.members)), 3 * BOUND, 1)

    def test_every_event(self):
        primary, storage = self.c.primary(), self.c.storage.storage
        primary.superuser("CREATE DATABASE \"it's\"")
        primary.superuser("ALTER DATABASE \"it's\" SET local_preload_libraries = missing")  # pg_dump cannot connect
        keys, storage.keys = storage.keys, {}
        self.written("archive.store", "failed")
        storage.keys = keys
        self.written("archive.store", "completed")
        self.c.ask("backup")
        self.written("backup.long-term", "completed")
        then = self.c.restorable_now()
        self.c.restorable_now()  # another second for the drill to choose
        primary.archive("backup", "drill", "--in", self.c.folder("drill"))
        self.c.ask("backup")  # after which the agent reads the drill's result
        self.written("backup.drill", "completed")
        self.written("backup.dump", "failed")
        primary.superuser("DROP DATABASE \"it's\"")
        self.written("backup.dump", "completed")

        former = self.plan().get("id")
        restore = self.background("restore", "--in-place", "--time", then, "--yes", timeout=400)
        wait_step(self, 3, restore, former)
        self.c.ask("cancel", self.plan()["id"])
        self.wait_for(restore, BOUND)
        self.written("end-backup-job", "completed")
        self.c.ask("restore", "--in-place", "--time", then, "--yes")
        self.written("restore", "completed")
        Page().assert_written(BACKUP_ACTIONS, self.c.members, self)


if __name__ == "__main__":
    main()
