#!/usr/bin/env python3
"""What a backup or dump does not contain, it names; what it contains comes back. And the wrong user changes nothing."""
import json
import os
import pathlib
import shutil
import subprocess
import unittest

import procs
from archive_case import ArchivingCluster, RestoredServer, as_user
from base import BOUND, ClusterCase, main, say
from harness import PG_BIN


class Contents(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 2, "profile": "default", "storage": "directory"}

    def standby(self):
        return next(m for m in self.c.members if m is not self.c.primary())

    def run_as(self, user, *argv, cwd="/", **more):
        return subprocess.run(as_user(user) + list(argv), capture_output=True, text=True, errors="replace", timeout=120, cwd=cwd, check=False,
                              env={**self.c.environment(), "PATH": f"{PG_BIN}:{os.environ['PATH']}", **more})

    def new_server(self):
        """Variables with which programs reach a server fresh from initdb."""
        folder, port = self.c.folder("new"), str(self.c.ports.take())
        self.addCleanup(shutil.rmtree, folder, ignore_errors=True)
        self.assertEqual(self.run_as(self.c.user, "initdb", "-N", "-U", "postgres", "-E", "UTF8", "--locale=C", folder + "/data").returncode, 0)
        server = procs.Proc("new", [os.path.join(PG_BIN, "postgres"), "-D", folder + "/data", "-k", folder, "-p", port, "-F", "-h", ""],
                            folder + ".log", user=self.c.user, scratch=self.c.scratch, env=self.c.environment())
        self.addCleanup(server.kill)
        there = {"PGHOST": folder, "PGPORT": port, "PGUSER": "postgres"}
        self.c.wait("the new server", lambda: self.run_as(self.c.user, "pg_isready", **there).returncode == 0, BOUND)
        return there

    def test_dumps_have_every_database_or_name_it(self):
        primary = self.c.primary()
        names = ["ann's test", "-a=b \\", "two\nlines", "x://y/../password=z", "pattern"]
        for name in names:
            primary.superuser(f'CREATE DATABASE "{name}"')
        primary.superuser("ALTER DATABASE pattern IS_TEMPLATE true")
        primary.superuser("CREATE DATABASE closed ALLOW_CONNECTIONS false")
        names += ["postgres", "template1"]
        self.c.standbys_have(primary)
        first = json.loads(self.standby().archive("backup", "dump", "-o", "json").stdout)
        self.assertNotIn("template1", [f.get("database") for f in first["files"]], "it is as initdb made it")
        here = {"PGHOST": primary.run_dir, "PGPORT": str(primary.pg_port), "PGUSER": "postgres"}
        for n, name in enumerate(names):
            self.assertEqual(self.run_as(self.c.user, "psql", "-Xc", f"CREATE TABLE public.t AS SELECT {n} AS n", PGDATABASE=name, **here).stderr, "")
        primary.sql("CREATE UNLOGGED TABLE carts AS SELECT 1 AS n")
        self.c.standbys_have(primary)
        folder = os.path.join(self.c.folder("dump"), "files")
        for verb in (["dump"], ["list"], ["fetch", "--to", folder]):
            told = self.standby().archive("backup", *verb).stdout
            say(told)
            self.assertIn('leaves out the database "closed": it accepts no connections', told)
            self.assertIn('leaves out the rows of unlogged tables in the database "app" (public.carts)', told)
            self.assertNotIn("is complete", told)
        self.assertRegex(told, r"""db_\d+\.dump is the database "ann's test""")
        there = self.new_server()
        for line in (line for line in told.splitlines() if line.startswith("  ")):
            done = self.run_as(self.c.user, "sh", "-c", line, cwd=folder, **there)
            self.assertEqual(done.returncode, 0, f"{line}: {done.stderr}")
        for n, name in enumerate(names):
            self.assertEqual(self.run_as(self.c.user, "psql", "-XAtc", "SELECT n FROM t", PGDATABASE=name, **there).stdout, f"{n}\n", name)

    def test_links_and_stray_files(self):
        """By a copy of the member's own files, and, with a tablespace, as the server sends them."""
        m = self.c.primary()
        m.sql("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        m.superuser("CHECKPOINT")
        data, outside = pathlib.Path(m.data_dir), pathlib.Path(self.c.folder("outside"))
        for folder in ("conf.d", "log"):
            (outside / folder).mkdir()
            (data / folder).symlink_to(outside / folder)
        (outside / "conf.d/own.conf").write_text("work_mem = '7MB'\n")
        (outside / "log/monday.log").touch()
        (outside / "more.conf").write_text("temp_buffers = '9MB'\n")
        (outside / "main.conf").write_text(f"include_dir 'conf.d'\ninclude '{outside}/more.conf'\n" + (data / "postgresql.conf").read_text())
        (data / "postgresql.conf").unlink()
        (data / "postgresql.conf").symlink_to(outside / "main.conf")
        (data / "dangling").symlink_to(outside / "nowhere")
        table = data / m.sql("SELECT pg_relation_filepath('orders')")[0][0]
        copies = [shutil.copy(table, f"{table}.{suffix}") for suffix in ("bak", "20261224")]
        for path in copies + list(outside.rglob("*")):
            self.c.own(str(path))

        def restores(way):
            told = m.archive("backup", "--full").stdout
            say(told)
            for text in (told, m.archive("backup", "list").stdout):
                for name in (f"{outside}/more.conf", "dangling", "log/"):
                    self.assertIn(f"leaves out {name}: ", text)
                self.assertEqual(text.count(told.splitlines()[-1].split()[0] + " leaves out"), 3, text)
            self.c.await_archived()
            (outside / "more.conf").rename(outside / "away")
            to = self.c.folder(way)
            self.addCleanup(shutil.rmtree, to, ignore_errors=True)  # thousands of files: too many for the cluster's own cleanup
            self.assertIn("more.conf, which is neither in the backup nor here", m.archive("restore", "--to", to).stdout)
            self.assertIn("the checksums of all", m.archive("backup", "drill", "--in", self.c.folder(way + "-drill")).stdout)
            (outside / "away").rename(outside / "more.conf")
            server = RestoredServer(self.c, to)
            self.addCleanup(server.stop)
            self.assertEqual(tuple(server.sql("SELECT count(*), current_setting('work_mem') FROM orders")[0]), (1000, "7MB"))

        restores("own-files")
        for path in copies:  # the server's own backups may refuse them
            os.unlink(path)
        m.ctl("switchover", self.standby().name)
        self.c.wait_primary(BOUND, other_than=m)
        self.c.wait_ready(BOUND)
        self.assertTrue((data / "postgresql.conf").is_symlink(), "the member follows with its linked file")
        space = data / "pg_tblspc/99999"  # of this member alone, as both share a machine
        space.symlink_to(self.c.folder("space"))
        self.addCleanup(space.unlink)
        version = space / f"PG_{(data / 'PG_VERSION').read_text().strip()}_{m.superuser('SELECT catalog_version_no FROM pg_control_system()')}"
        version.mkdir()
        self.c.own(str(version))
        restores("by-the-server")

    @unittest.skipUnless(os.geteuid() == 0, "needs two users")
    def test_the_wrong_user(self):
        m = self.c.primary()
        m.archive("backup")
        space = self.c.folder("wrong")
        program, config = os.path.join(self.c.bin, "mainstay"), shutil.copy(m.config_file, self.c.bin)
        os.chmod(config, 0o644)
        writing = [["backup"], ["backup", "dump"], ["backup", "drill", "--in", space], ["restore", "--in-place", "--yes", "--time", "2026-01-01 00:00:00Z"]]
        for verb in writing + [["restore", "--to", space + "/data"]]:
            done = self.run_as("root", program, *verb, "--config", config)
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertRegex(done.stderr, f"runs as the user root, but .* nothing was done.* sudo -u {self.c.user} ")
        for verb in writing:  # it cannot read the settings beside the lock
            self.assertIn("run this as the database's user", self.run_as("nobody", program, *verb, "--config", config).stderr)
        done = self.run_as("nobody", program, "backup", "drill", "--in", space, "--url", f"file://{self.c.backups}", "--cluster", self.c.name)
        self.assertIn(f"runs as the user nobody, but {self.c.backups} belongs to {self.c.user}", done.stderr)
        self.assertEqual(os.listdir(space), [])
        for verb in (["backup", "list"], ["backup", "verify"], ["restore", "--to", space, "--dry-run"]):
            done = self.run_as("root", program, *verb, "--config", config)
            self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual([p for p in pathlib.Path(self.c.backups).rglob("*") if p.owner() != self.c.user], [])


if __name__ == "__main__":
    main()
