#!/usr/bin/env python3
"""`mainstay backup drill`: a backup is restored somewhere else, and what is wrong with it is told: docs/BACKUP.md."""
import io
import json
import os
import subprocess
import tarfile

from archive_case import ArchivingCluster, as_user, s3_server
from base import BOUND, ClusterCase, main, say
from harness import PG_BIN


def zstd(content, *options):
    return subprocess.run(["zstd", "-c", *options], input=content, capture_output=True, timeout=60, check=True).stdout


class Drills(ClusterCase):
    """With a place for drills."""
    CLUSTER = ArchivingCluster

    def setUp(self):
        super().setUp()
        self.primary = self.c.primary()
        self.space = os.path.join(self.c.scratch.path, f"it's a 100% {self.id().rsplit('.', 1)[1]}")
        os.mkdir(self.space, 0o700)
        self.c.own(self.space)

    def filled(self, *backup_options):
        self.primary.sql("DROP TABLE IF EXISTS orders")
        self.primary.sql("CREATE TABLE orders AS SELECT id, repeat(md5(id::text), 30) AS text FROM generate_series(1, 20000) AS id")
        say(self.primary.archive("backup", *backup_options).stdout.strip())
        self.c.wait("there is a second after it", lambda: self.archive_time() > 5, BOUND)

    def archive_time(self):
        """Seconds that can be restored after the newest base backup."""
        seconds = "SELECT extract(epoch FROM '{}'::timestamptz - '{}'::timestamptz)::int"
        newest = json.loads(self.primary.archive("backup", "list", "-o", "json").stdout)["archives"][-1]
        return int(self.primary.superuser(seconds.format(newest["restorable_to"], newest["backups"][-1]["ended"])))

    def drill(self, *args, check=True):
        out = self.primary.archive("backup", "drill", "--in", self.space, *args, timeout=300, check=check)
        say(out.stdout.strip() + out.stderr.strip())
        self.assertEqual([n for n in os.listdir(self.space) if not n.startswith(".")], [], "it leaves nothing behind")
        return out

    def newest(self):
        """What can be restored, up to when."""
        return json.loads(self.primary.archive("backup", "list", "-o", "json").stdout)["archives"][-1]["restorable_to"]

    def later(self):
        return self.primary.superuser(f"SELECT to_char(('{self.newest()}'::timestamptz - interval '3 s') AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.MS') || 'Z'")


class Found(Drills):
    OPTIONS = {"n": 1, "profile": "fast"}

    def test_proven(self):
        """Beside the running cluster, whose copy runs no jobs of its own; the dump is made of the copy."""
        self.filled()
        load = self.start_load()
        out = self.drill("--check", "app=SELECT count(*) = 20000 FROM orders", "--check", "postgres=SELECT current_setting('max_worker_processes') = '0'",
                         "--dump", "--every", "168h").stdout
        self.finish(load)
        self.assertRegex(out, r"^proven: \S+Z was restored from \S+ in .*; the checksums of all \d+ pages are right; 2 checks answered true; the logical dump")
        listed = json.loads(self.primary.archive("backup", "list", "-o", "json").stdout)
        self.assertEqual((listed["last_drill"]["problem"], listed["last_drill"]["checks"]), ("", 2))
        self.assertEqual([d["dump"] for d in listed["dumps"]], [listed["last_drill"]["dump"]])
        self.assertFalse(listed["dumps"][0]["from_standby"])
        self.assertIn("Proven ", self.primary.archive("backup", "list").stdout)
        # An agent that begins to lead reads what drills have found.
        self.primary.agent.terminate(20)
        self.primary.start_agent()
        self.c.wait("status tells of it", lambda: "proven " in self.primary.archive("status", check=False).stdout, BOUND * 2)

    def test_without_a_configuration(self):
        """As on a machine that has PostgreSQL, and nothing of the cluster."""
        self.filled()
        backup = self.c.overrides
        argv = as_user(self.c.user) + [os.path.join(self.c.bin, "mainstay"), "backup", "drill", "--url", backup["backup/url"], "--credentials",
                                       backup["backup/credentials"], "--cluster", "demo", "--in", self.space]
        out = subprocess.run(argv, capture_output=True, text=True, timeout=60, cwd="/", env=self.c.environment(), check=False)
        self.assertEqual(out.returncode, 2)
        self.assertIn("--bin-dir /usr/lib/postgresql/18/bin", out.stderr)
        out = subprocess.run(argv + ["--bin-dir", "/usr/bin/no/such"], capture_output=True, text=True, timeout=60, cwd="/", env=self.c.environment(), check=False)
        say(out.stderr.strip())
        self.assertIn("/usr/bin/no/such", out.stderr)
        out = subprocess.run(argv + ["--bin-dir", PG_BIN], capture_output=True, text=True, timeout=200, cwd="/", env=self.c.environment(), check=False)
        self.assertEqual((out.returncode, out.stderr), (0, ""))
        self.assertTrue(out.stdout.startswith("proven: "), out.stdout)

    def test_an_answer_that_is_not_true(self):
        self.filled()
        out = self.drill("--check", "app=SELECT count(*) > 1000000 FROM orders", check=False)
        self.assertEqual(out.returncode, 1)
        self.assertIn('the check "SELECT count(*) > 1000000 FROM orders" in app answered f, not true', out.stderr)
        out = self.drill("--check", "app=SELECT * FROM no_such_table", check=False)
        self.assertIn('relation "no_such_table" does not exist', out.stderr)
        told = self.primary.archive("backup", "list").stdout
        out = self.drill("--time", "2040-01-01 00:00Z", check=False)
        self.assertIn("there is every second of", out.stderr)
        self.assertEqual(self.primary.archive("backup", "list").stdout.partition("The drill")[2], told.partition("The drill")[2], "that is no fault of the backups")

    def test_damaged(self):
        """A flipped bit in a part of the backup, in its manifest, and in the WAL after it."""
        self.filled("--full")  # from 17 on it could be an incremental one, whose manifest no restore needs
        segment = self.primary.superuser("SELECT pg_walfile_name(pg_switch_wal())")
        switched = self.primary.superuser("SELECT clock_timestamp()")
        self.c.wait("a time after that file", lambda: self.primary.superuser(f"SELECT '{self.later()}'::timestamptz > '{switched}'::timestamptz") == "t", BOUND)
        objects = self.c.storage.storage.objects
        self.c.wait(f"{segment} is stored whole", lambda: any(segment in n and ".tail/" not in n for n in list(objects)), BOUND)
        newest = max(n for n in objects if "/base/" in n and n.endswith("/done.json")).rsplit("/", 1)[0]
        whole = {}
        for name in (newest + "/base-000001.tar.zst", newest + "/backup_manifest-000001.zst",
                     max(n for n in objects if "/wal/" in n and n.endswith(".zst") and ".tail/" not in n)):
            content, *rest = objects[name]
            whole[name] = objects[name]
            flipped = bytearray(content)
            flipped[len(flipped) // 2] ^= 1
            objects[name] = (bytes(flipped), *rest)
            out = self.drill("--time", self.later(), check=False)
            self.assertEqual(out.returncode, 1, name)
            self.assertIn(os.path.basename(name), out.stderr)
            self.assertIn(os.path.basename(name), self.primary.archive("backup", "verify", check=False).stderr)
            objects[name] = whole[name]
        self.assertIn("found a problem", self.primary.archive("backup", "list").stdout)
        self.drill()

    def test_keys_that_may_write_only_the_result(self):
        def rights(verb, path):
            if verb == "DELETE" or (verb == "PUT" and "/demo/drills/" not in path):
                raise s3_server.Refused(403, "AccessDenied")
        self.filled()
        storage = self.c.storage.storage
        self.addCleanup(setattr, storage, "before", storage.before)
        storage.before = rights
        before = set(storage.objects)
        self.assertRegex(self.drill().stdout, "^proven: ")
        self.assertEqual(len([name for name in set(storage.objects) - before if "/drills/" in name]), 1)


class NotProven(Drills):
    OPTIONS = {"n": 1, "profile": "fast", "overrides": {"backup/interval": "0s"}}

    def await_metrics(self, *lines):
        self.primary.agent.terminate(20)  # the next agent reads the results at once
        self.primary.start_agent()
        self.c.wait_ready(BOUND)
        self.c.wait(f"the metrics {lines}", lambda: all(f"\n{line}" in page for page in [self.primary.http("/metrics")[1]] for line in lines), BOUND)

    def test_1_a_scheduled_drill_without_a_backup(self):
        self.assertIn("no complete base backup", self.drill("--every", "168h", check=False).stderr)
        self.await_metrics("mainstay_restore_drill_failing 1")

    def test_2_a_segment_after_the_backup_is_gone(self):
        self.filled()
        files = []
        for _ in range(3):
            self.primary.sql("UPDATE orders SET text = 'changed' WHERE id = 1")
            files.append(self.primary.superuser("SELECT pg_walfile_name(pg_switch_wal())"))
        self.c.await_archived()
        objects = self.c.storage.storage.objects
        for name in [n for n in list(objects) if files[1] in n]:
            objects.pop(name, None)
        self.assertIn(f"WAL is missing, {files[1]}", self.drill(check=False).stderr)
        self.filled()
        self.assertRegex(self.drill().stdout, "^proven: ")

    def flip_in_the_backup(self, file, offset):
        """A bit of a file in the newest backup, as if it had flipped before the compression: all checksums of the object are right."""
        objects = self.c.storage.storage.objects
        folder = max(n for n in list(objects) if "/base/" in n and n.endswith("/done.json")).removesuffix("done.json")
        parts = sorted(n for n in list(objects) if n.startswith(folder + "base-"))
        tar = bytearray(zstd(b"".join(objects[name][0] for name in parts), "-d"))
        with tarfile.open(fileobj=io.BytesIO(tar)) as files:
            tar[files.getmember(file).offset_data + offset] ^= 1
        for name in parts:  # all in the first one, and without the former MD5
            objects[name] = (zstd(tar if name == parts[0] else b""), {"Last-Modified": objects[name][1]["Last-Modified"]})

    def test_3_a_page_that_only_its_own_checksum_gives_away(self):
        self.primary.sql("CREATE TABLE untouched WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 1000)")  # or WAL may bring the page anew
        file = self.primary.superuser("SELECT pg_relation_filepath('untouched')", "app")
        self.primary.archive("backup", "--full")
        self.c.restorable_now()
        self.drill()
        self.await_metrics("mainstay_restore_proven_timestamp_seconds ", "mainstay_restore_drill_failing 0")
        self.flip_in_the_backup(file, 8192 + 5000)
        out = self.drill(check=False)
        self.assertEqual(out.returncode, 1)
        problem = json.loads(self.primary.archive("backup", "list", "-o", "json").stdout)["last_drill"]["problem"]
        self.assertRegex(problem, f"pg_checksums.*{file}")
        self.await_metrics("mainstay_restore_drill_failing 1")


class Shapes(Drills):
    """Data as users have them. Each cluster is founded anew."""

    def proven(self, segment):
        outside = self.c.folder(f"fast-disk-{segment}")
        self.primary.superuser(f"CREATE TABLESPACE fast LOCATION '{outside}'")
        self.assertEqual(self.primary.superuser("SHOW wal_segment_size"), f"{segment}MB")
        self.filled()
        self.primary.superuser("CREATE TABLE archived TABLESPACE fast AS SELECT id FROM generate_series(1, 300000) AS id", "app")
        self.c.await_archived()
        before = self.primary.superuser("SELECT clock_timestamp()")
        self.c.wait("that is archived", lambda: self.primary.superuser(f"SELECT '{self.newest()}'::timestamptz > '{before}'::timestamptz + interval '3 s'") == "t", BOUND)
        self.drill("--time", self.later(), "--check", "app=SELECT sum(id) = 45000150000 FROM archived",
                   "--check", "postgres=SELECT count(*) = 1 FROM pg_tablespace WHERE spcname = 'fast'")


class SmallSegments(Shapes):
    OPTIONS = {"n": 1, "profile": "fast", "overrides": {"postgresql/initdb": ["--wal-segsize=1"]}}

    def test_proven(self):
        self.proven(1)


class LargeSegments(Shapes):
    OPTIONS = {"n": 1, "profile": "fast", "overrides": {"postgresql/initdb": ["--wal-segsize=64"]}}

    def test_proven(self):
        self.proven(64)


if __name__ == "__main__":
    main()
