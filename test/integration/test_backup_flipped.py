#!/usr/bin/env python3
"""A flipped bit in a piece of WAL, a history file or a dump is found, on a storage with checksums of its own and on one without.
Those in base backups and whole segments: test_drill.py, test_backup_trouble.py."""
import contextlib
import itertools
import os
import pathlib

from archive_case import ArchivingCluster
from base import BOUND, ClusterCase, main, say


class OnS3(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 2, "profile": "fast"}

    def names(self):
        return list(self.c.storage.storage.objects)

    def read(self, name):
        return self.c.storage.storage.objects[name][0]

    def write(self, name, content):
        objects = self.c.storage.storage.objects
        objects[name] = (content, objects[name][1])

    @contextlib.contextmanager
    def flipped(self, name, at=None):
        good = self.read(name)
        bad = bytearray(good)
        bad[len(bad) // 2 if at is None else at] ^= 1
        self.write(name, bytes(bad))
        try:
            yield
        finally:
            self.write(name, good)

    def run_verb(self, *args):
        """What writes gets a new folder."""
        to = () if "verify" in args else ("--to", os.path.join(self.c.scratch.path, f"to-{next(self.numbers)}"))
        return self.c.members[0].archive(*args, *to, check=False)

    def assert_found(self, name, verbs, at=None):
        for verb in verbs:
            with self.subTest(name=os.path.basename(name), verb=verb), self.flipped(name, at):
                out = self.run_verb(*verb.split())
                say(f"{verb}: exit {out.returncode}: {out.stderr.strip()}")
                self.assertGreater(out.returncode, 0)
                self.assertIn(os.path.basename(name), out.stderr)

    def three_timelines(self):
        """An archive that no longer changes, with a backup on the first timeline and a dump."""
        old = self.c.primary()
        old.archive("backup")
        next(m for m in self.c.members if m is not old).archive("backup", "dump")
        for number in range(2):
            old.ctl("switchover")
            self.c.wait_primary(BOUND, other_than=old)
            old = self.c.wait_ready(BOUND, self.c.members)
            old.sql(f"CREATE TABLE t{number} AS SELECT md5(generate_series(1, 1000)::text)")
            self.c.await_archived()  # without a copy of the slot, the next primary continues only from its parent timeline
        for m in self.c.members:
            m.kill_all()

    def test_each_is_found(self):
        self.numbers = itertools.count()
        self.three_timelines()
        for verb in ("backup verify", "restore", "backup fetch"):
            out = self.run_verb(*verb.split())
            self.assertEqual(out.returncode, 0, out.stderr)
        # Of the last segment, the longest piece from its beginning on.
        self.assert_found(max(n for n in self.names() if ".tail/00000000-" in n), ("backup verify", "restore"))
        for file in ("/globals-000001.sql.zst", "/app-000001.dump.zst"):
            [name] = [n for n in self.names() if n.endswith(file)]
            self.assert_found(name, ("backup fetch",))
        former, newest = sorted(n for n in self.names() if n.endswith(".history"))
        self.assert_found(newest, ("backup verify", "restore"), self.read(newest).index(b"/"))
        # The server does not read this one. But on S3 a restore fails with it, so verify must not pass.
        self.assert_found(former, ("backup verify",), self.read(former).index(b"/"))


class InADirectory(OnS3):
    OPTIONS = {**OnS3.OPTIONS, "storage": "directory"}

    def names(self):
        return [str(path) for path in pathlib.Path(self.c.backups).rglob("*") if path.is_file()]

    def read(self, name):
        return pathlib.Path(name).read_bytes()

    def write(self, name, content):
        pathlib.Path(name).write_bytes(content)


if __name__ == "__main__":
    main()
