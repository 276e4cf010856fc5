#!/usr/bin/env python3
"""Copies of Redis' backups: docs/BACKUP_RETENTION.md and docs/BACKUP_STORAGE.md.
With MAINSTAY_RELEASED_BUILD, the build folder of an earlier release, a member is also rolled back to those programs."""
import json
import os
import pathlib
import shutil
import types
import unittest

import procs
from archive_case import PUBLIC
from base import main
from locked_minio import LockedMinio
from redis_archive_case import RecordingCase
from test_redis_backup_verbs import make_older

RELEASED = os.environ.get("MAINSTAY_RELEASED_BUILD")


class Copies(RecordingCase):
    def test_a_long_term_backup_restores_by_itself(self):
        c = self.cluster(1, interval="0s", overrides={"backup/recipients": [PUBLIC]}).start()
        m = c.ready()
        m.call("SET", "order", "1")
        c.wait("the stream is recorded", lambda: c.objects("stream/*"), c.bound)
        m.archive("backup")
        digest = m.digest()
        m.call("SET", "order", "2")
        self.assertRegex(m.archive("backup", "retention", "--weekly", "1", "--monthly", "1").stdout, "copy +weekly, monthly")
        c.reload({"backup/interval": "24h", "backup/long_term/monthly": 1})
        [kept] = c.wait("the agent copies it", lambda: json.loads(m.archive("backup", "list", "-o", "json").stdout).get("long_term"), c.bound, 0.5)
        c.reload({"backup/interval": "0s"})
        shutil.move(pathlib.Path(c.backups, c.name, "redis"), c.folder("away"))
        reading = ("--cluster", f"{c.name}/long-term/{kept['backup']}", "--identity", c.identity())
        self.assertEqual(c.digest_at(None, *reading), digest)
        m.archive("backup", "verify", *reading)
        c.drill(*reading)
        second = next(line.split()[1] for line in m.archive("backup", "list").stdout.splitlines()[::-1] if line.startswith(kept["backup"]))
        m.archive("restore", "--in-place", "--time", second, "--yes", *reading)
        self.assertEqual(c.ready().digest(), digest)

    @unittest.skipUnless(RELEASED, "MAINSTAY_RELEASED_BUILD is not set")
    def test_a_released_agent_leaves_long_term_backups(self):
        c = self.recording(1, overrides={"backup/long_term/yearly": 1})
        m = c.ready()
        [oldest] = m.backup_ids()
        folder = pathlib.Path(c.backups, c.name, "long-term", oldest)
        c.wait("the agent copies it", (folder / "long-term.json").exists, c.bound)
        c.moment()
        m.archive("backup")
        c.moment()
        m.stop()
        for archive in (c, types.SimpleNamespace(objects=lambda pattern: list(folder.glob(f"redis/*/{pattern}")))):
            make_older(archive, 3 * 3600)
        before = set(folder.rglob("*"))
        c.bin = procs.copy_binaries(procs.find_build(RELEASED), os.path.join(c.scratch.path, "released"))
        del c.overrides["backup/long_term/yearly"]
        c.overrides["backup/keep"] = "1h"
        c.start().moment()
        m.archive("backup", "--expire", "1h")
        self.assertNotIn(oldest, m.backup_ids())
        self.assertEqual(set(folder.rglob("*")), before)

    def test_the_second_storage_restores_alone(self):
        c = self.recording(1)
        m = c.ready()
        c.reload({"backup/second/url": "file://" + c.folder("second")})
        m.call("SET", "order", "1")
        digest, when = m.digest(), c.moment()
        m.call("SET", "order", "2")
        newest, end = m.digest(), c.moment()
        c.wait("the second storage has it", lambda: c.try_restore(end, "--second").returncode == 0, c.bound, 1)
        shutil.move(c.backups, c.folder("away"))
        self.assertEqual([c.digest_at(when, "--second"), c.digest_at(None, "--second")], [digest, newest])
        fresh = self.cluster(1, name="next", overrides=c.as_source(url=c.overrides["backup/second/url"]))
        self.assertEqual(fresh.start().ready().digest(), newest)
        m.archive("backup", "verify", "--second")
        self.assertEqual(c.drill("--second", "--check", "0=EXISTS none", check=False).returncode, 1)
        c.drill("--second")
        self.assertIn("from the second storage", m.archive("backup", "list", "--second").stdout)
        c.restore_in_place(when, "--second")
        self.assertEqual(c.ready().digest(), digest)

    def test_both_storages_have_object_lock(self):
        c = self.cluster(2, overrides={"backup/long_term/yearly": 2})
        minio = LockedMinio(self, c.folder("minio"), c.own)
        c.overrides.update({**minio.storage("first", "backup/"), **minio.storage("second", "backup/second/")})
        m = c.start().ready()
        [kept] = c.wait("the second storage has a long-term backup",
                        lambda: json.loads(m.archive("backup", "list", "--second", "-o", "json").stdout).get("long_term"), c.bound, 1)
        m.call("SET", "order", "1")
        digest, when = m.digest(), c.moment()
        c.restart_agent()
        c.fail_over()
        m = c.ready()
        m.call("SET", "order", "2")
        m.archive("backup", "--expire", "1h")
        c.drill()
        newest, end = m.digest(), c.moment()
        c.wait("the second storage has it", lambda: c.try_restore(end, "--second").returncode == 0, c.bound, 1)
        c.wait("status has no warning", lambda: not m.status().get("warnings"), c.bound, 0.5)
        c.kill_everything()
        minio.assert_written_once()
        with minio.all_deleted():
            self.assertEqual(c.listed(), [])
        for storage in ((), ("--second",)):
            self.assertEqual([c.digest_at(when, *storage), c.digest_at(None, *storage)], [digest, newest])
            m.archive("backup", "verify", "--cluster", f"{c.name}/long-term/{kept['backup']}", *storage)


if __name__ == "__main__":
    main()
