#!/usr/bin/env python3
"""Restores when something is gone: a library that the settings name, an object of the archive, the member that restored. docs/RESTORE.md."""
import glob
import json
import os
import pathlib
import re
import shutil

from archive_case import ArchivingCluster
from base import BOUND, ClusterCase, main, say

ORDERS = "SELECT count(*) FROM orders"


class Missing(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 1, "profile": "fast", "storage": "directory"}

    def setUp(self):
        self.tearDownClass()  # each test damages its cluster
        super().setUp()
        self.m = self.c.primary()

    def new_cluster(self, members=1):
        source = {"restore/cluster": "demo", "restore/url": f"file://{self.c.backups}"}
        return self.enterContext(ArchivingCluster(members, profile="fast", storage="directory", name="next", overrides=source)).start()

    @staticmethod
    def warnings(member):
        return " ".join(json.loads(member.ctl("status", "-o", "json", check=False).stdout)["warnings"])

    def reload(self, session_libraries):
        """The agent may reload at any time, so the files must never name a library that sessions cannot load."""
        self.m.superuser("SELECT pg_reload_conf()")
        self.c.wait("new sessions have the setting", lambda: self.m.superuser("SHOW session_preload_libraries") == session_libraries, BOUND)

    def test_libraries_that_alter_system_names(self):
        """Two are deleted and one cannot be linked. The one that is there stays."""
        self.m.sql("CREATE TABLE orders AS SELECT 1 AS id")
        folder, own = self.c.folder("libraries"), self.m.superuser("SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR'")
        gone, broken, lost = (shutil.copy(f"{own}/auth_delay.so", f"{folder}/{name}.so") for name in ("gone", "broken", "lost"))
        altered = pathlib.Path(self.m.data_dir, "postgresql.auto.conf")  # from 17 on, the statement itself is turned off
        altered.write_text(f"""shared_preload_libraries = '"{gone}", pg_stat_statements, "{broken}"'\nsession_preload_libraries = '"{lost}"'\n""", encoding="ascii")
        self.reload(f'"{lost}"')
        self.m.superuser("ALTER DATABASE template1 SET local_preload_libraries = nowhere")
        self.m.archive("backup")
        altered.write_text("", encoding="ascii")
        self.reload("")
        os.remove(gone)
        os.remove(lost)
        pathlib.Path(broken).write_text("no library", encoding="ascii")
        self.c.await_archived()
        out = self.m.archive("backup", "drill", "--in", self.c.folder("space"), "--check", f"app=SELECT ({ORDERS}) = 1",
                             "--check", "template1=SELECT current_setting('shared_preload_libraries') = '\"pg_stat_statements\"'", timeout=300)
        self.assertIn("proven", out.stdout)
        self.assertRegex(out.stderr, r"broken.so \(shared_preload_libraries\), .*gone.so \(shared_preload_libraries\), .*lost.so \(session_")
        self.assertIn(gone, json.loads(self.m.archive("backup", "list", "-o", "json").stdout)["last_drill"]["warning"])
        self.assertIn(gone, self.m.archive("backup", "list").stdout)
        self.m.superuser("ALTER DATABASE template1 RESET ALL")
        when = self.c.restorable_now()

        fresh = self.new_cluster()
        self.assertEqual(fresh.wait_primary(2 * BOUND).sql(ORDERS), [(1,)])
        fresh.wait("status names the library", lambda: gone in self.warnings(fresh.members[0]), BOUND)

        self.m.sql("DELETE FROM orders")
        out = self.m.archive("restore", "--in-place", "--yes", "--time", when, timeout=300)
        self.assertIn(gone, out.stderr)
        self.assertEqual(self.c.wait_primary(BOUND).sql(ORDERS), [(1,)])
        self.assertEqual(self.m.superuser("SHOW shared_preload_libraries"), '"pg_stat_statements"')
        self.assertEqual(glob.glob(self.m.data_dir + ".check*"), [])

    def test_a_segment_and_then_the_member_that_restored(self):
        """The new cluster says what it lacks, also after a failover, and no member's tablespace lies in another's folder."""
        self.m.superuser(f"CREATE TABLESPACE fast OWNER app LOCATION '{self.c.folder('fast')}'")
        self.m.sql("CREATE TABLE orders (id int) TABLESPACE fast")
        self.m.archive("backup")
        segments = []
        for _ in range(3):
            self.m.sql("INSERT INTO orders VALUES (1)")
            segments.append(self.m.superuser("SELECT pg_walfile_name(pg_switch_wal())"))
        self.m.sql("INSERT INTO orders VALUES (1)")
        self.c.await_archived()
        self.m.kill_all()
        for path in glob.glob(f"{self.c.backups}/demo/*/wal/{segments[1]}*"):
            (shutil.rmtree if os.path.isdir(path) else os.remove)(path)
        fresh = self.new_cluster(3)
        first = fresh.wait_ready(2 * BOUND)
        say(first.ctl("status", check=False).stdout)
        self.assertIn(f"WAL is missing, {segments[1]}", self.warnings(first))
        self.assertNotEqual(first.ctl("status", "--check=all", check=False).returncode, 0)
        for m in fresh.members:
            [link] = glob.glob(m.data_dir + "/pg_tblspc/*")
            self.assertEqual(os.path.dirname(os.readlink(link)), m.data_dir + ".restored.tablespaces")
        first.kill_all()
        shutil.rmtree(first.data_dir + ".restored.tablespaces")
        second = fresh.wait_primary(BOUND, other_than=first)
        self.assertEqual(second.sql(ORDERS), [(1,)])
        self.assertIn(segments[1], self.warnings(second))

    def test_archive_json(self):
        """It is named, and the manual's text replaces it."""
        self.m.sql("CREATE TABLE orders AS SELECT 1 AS id")
        self.m.archive("backup")
        self.c.await_archived()
        values = {"SYSTEM_ID": self.m.superuser("SELECT system_identifier FROM pg_control_system()"), "180000": self.m.superuser("SHOW server_version_num")}
        self.m.kill_all()
        [info] = pathlib.Path(self.c.backups).glob("demo/*/archive.json")
        info.unlink()
        named = f"demo/{info.parent.name}/archive.json is missing"
        self.assertIn(named, self.m.archive("backup", "list").stdout)
        self.assertIn(named, self.m.archive("restore", "--to", self.c.folder("copy"), "--dry-run", check=False).stderr)
        fresh = self.new_cluster()
        fresh.wait("status names it", lambda: named in self.warnings(fresh.members[0]) if fresh.members[0].status() else None, BOUND)
        page = (pathlib.Path(__file__).resolve().parents[2] / "docs" / "RESTORE.md").read_text(encoding="utf-8")
        text = page.split("### `archive.json` is missing")[1].split("```json")[1].split("```")[0]
        info.write_text(re.sub("|".join(values), lambda found: values[found[0]], text), encoding="utf-8")
        self.assertEqual(fresh.wait_primary(2 * BOUND).sql(ORDERS), [(1,)])


if __name__ == "__main__":
    main()
