#!/usr/bin/env python3
"""A plain PostgreSQL 18 with pgvector and PostGIS from directories of their own, wherever a server starts (docs/EXTENSIONS.md)."""
import os
import pathlib
import shutil
import subprocess
import unittest

from harness import APP, BOUND, PG_BIN, Failure, main  # first, since it puts the next ones on the path

import upgrade_cluster
from apps.bed_postgresql import with_extensions
from archive_case import ArchivingCluster
from extensions.images import image, need_their_server
from managed.providers import RDS, ImportCase, said
from source_sites import PlainServer, Site

TABLE = ("CREATE TABLE t (id int PRIMARY KEY, g geometry, v vector(2)); CREATE INDEX ON t USING gist (g);"
         "CREATE INDEX ON t USING hnsw (v vector_l2_ops); INSERT INTO t VALUES (1, 'SRID=4326;POINT(1 0)', '[1,2]')")
BOTH = "CREATE EXTENSION vector; CREATE EXTENSION postgis; "
# The transformation needs the system libraries and PROJ's data.
USE = "SELECT round(ST_X(ST_Transform(g, 3857))) FROM t ORDER BY v <-> '[1,1]' LIMIT 1"
ANSWER = "111319"


def setUpModule():
    need_their_server(PG_BIN)


def roots():
    return [image("pgvector"), image("postgis")]


def options():
    return [f"--extension={root}" for root in roots()]


def warnings(member):
    return "\n".join((member.status() or {}).get("warnings", []))


class Images(ImportCase):
    def cluster(self, n=1, **more):
        c = self.closing(ArchivingCluster(n, profile="fast", storage="directory", **more))
        c.shim_options = options()
        return c

    def test_declared_and_preloaded_through_a_failover_a_drill_and_restores(self):
        c = self.cluster(2, overrides={"postgresql/databases": [{"name": "geo", "extensions": ["vector", "postgis"]}], "postgresql/extensions": roots(),
                                       "postgresql/parameters/shared_preload_libraries": "vector,postgis-3"})
        c.start().prepare()
        old = c.wait_ready()
        old.superuser(TABLE, "geo")
        self.assertEqual(old.superuser("SHOW shared_preload_libraries"), "vector,postgis-3")
        self.assertEqual(old.superuser("SELECT postgis_proj_version()", "geo").count(f"{image('postgis')}/share/proj/proj.db"), 1)
        old.superuser('ALTER EXTENSION postgis UPDATE TO "ANY"; ALTER EXTENSION postgis UPDATE', "geo")
        old.kill_all()
        new = c.wait_primary(BOUND, other_than=old)
        self.assertEqual(new.superuser(USE, "geo"), ANSWER)
        old.start()
        c.wait_ready()
        self.assertEqual(old.superuser(USE, "geo"), ANSWER)
        self.assertNotRegex(warnings(old) + warnings(new), "librar|extension")

        new.archive("backup")
        when = c.restorable_now()
        drill = ("backup", "drill", "--in", c.folder("space"), "--check", f"geo=SELECT ({USE}) = {ANSWER}")
        done = new.archive(*drill, timeout=300)
        self.assertEqual(("proven" in done.stdout, done.stderr.count("WARNING")), (True, 0), done.stderr)
        self.assertIn("postgis-3", new.archive(*drill, "--bin-dir", PG_BIN, "--extension", image("pgvector"), timeout=300, check=False).stderr)

        fresh = self.cluster(name="next", overrides={"restore/cluster": "demo", "restore/url": f"file://{c.backups}"}).start()
        self.assertEqual(fresh.wait_primary(2 * BOUND).superuser(USE, "geo"), ANSWER)

        new.superuser("DROP TABLE t", "geo")
        self.assertNotIn("cannot be loaded", new.archive("restore", "--in-place", "--yes", "--time", when, timeout=300).stderr)
        self.assertEqual(c.wait_primary(BOUND).superuser(USE, "geo"), ANSWER)

    def test_a_restored_cluster_without_the_library_stays_closed_until_it_has_it(self):
        c = self.cluster()
        c.start().prepare()
        c.primary().superuser(BOTH + TABLE, APP)
        c.primary().archive("backup")
        c.await_archived()
        fresh = self.cluster(name="next", overrides={"restore/cluster": "demo", "restore/url": f"file://{c.backups}"})
        fresh.shim_options = options()[:1]
        member = fresh.start().members[0]
        fresh.wait("status names it", lambda: "cannot become primary: it lacks the library postgis-3" in warnings(member), 2 * BOUND)
        self.assertIsNone(fresh.announced_primary())
        member.stop()
        fresh.shim_options = options()
        member.start()
        self.assertEqual(fresh.wait("it opens", fresh.announced_primary, BOUND).superuser(USE, APP), ANSWER)

    def test_a_restore_in_place_opens_without_a_library(self):
        c = self.cluster()
        member = c.start().members[0]
        c.prepare()
        member.superuser(BOTH + TABLE, APP)
        member.archive("backup")
        when = c.restorable_now()
        member.superuser("DROP EXTENSION postgis CASCADE", APP)
        member.stop()
        c.shim_options = options()[:1]
        member.start()
        c.wait("it opens", c.announced_primary, BOUND).archive("restore", "--in-place", "--yes", "--time", when, timeout=300)
        c.wait("status names it", lambda: "is the primary, but it lacks the library postgis-3" in warnings(member), BOUND)

    def test_settings_that_arrive_before_the_image(self):
        """The pods of a rollout share the new configuration, also one whose server crashes before its turn."""
        c = self.cluster()
        c.shim_options = []
        member = c.start().members[0]
        c.prepare()
        member.overrides.update({"postgresql/databases": [{"name": "geo", "extensions": ["vector"]}], "postgresql/parameters/shared_preload_libraries": "vector"})
        member.write_config()
        member.ctl("reload", member.name, check=False)
        c.wait("status names it", lambda: "not available" in warnings(member), BOUND)
        member.kill_postmaster()
        c.wait_primary(BOUND)

    def test_the_check_of_a_source_and_its_copy(self):
        site = self.closing(Site(1))
        old = PlainServer(site, bin_dir=with_extensions(18)).create(shared_preload_libraries="vector").add_application()
        self.addCleanup(lambda: old.server.running() and old.stop(clean=False))
        old.superuser(BOTH + TABLE, APP)
        site.set_source(old.address)
        old.script(site.source_verb("prepare").stdout)
        self.assertRegex(said(site.source_verb("check", check=False)), "preloads the library vector, which is missing.*extension postgis of the database app is missing")
        site.overrides["postgresql/extensions"], site.shim_options = roots(), options()
        site.source_verb("check")
        self.assertEqual(site.start().wait_following().superuser(USE, APP), ANSWER)

    def test_an_import(self):
        site = self.site(1, RDS, 17, bin_dir=with_extensions(17))
        site.old.superuser(BOTH, APP)
        site.old.app(TABLE)
        site.old.prepare()
        self.assertIn("lacks extensions of the source: postgis, vector", said(site.source_verb("check", check=False)))
        site.overrides["postgresql/extensions"], site.shim_options = roots(), options()
        site.begin()
        site.ask("promote")
        self.assertEqual(site.here(USE), ANSWER)

    def test_an_upgrade_from_a_server_that_has_them_built_in(self):
        c = self.closing(upgrade_cluster.UpgradeCluster(2, old="17", overrides={"postgresql/parameters/shared_preload_libraries": "vector"}))
        c.bin_dir = c.old_bin = with_extensions(17)
        c.begin(with_new_programs=False).primary().superuser(BOTH + TABLE, APP)
        c.shim_options = options()[:1]
        c.roll()
        c.wait_probes(c.members)
        self.assertIn("postgis-3", said(c.ask("upgrade", "--check", check=False)))
        c.shim_options = options()
        c.roll()
        self.assertNotIn("lacks", c.upgrade())
        c.wait_major("18")
        for m in c.members:
            self.assertEqual((m.superuser(USE, APP), m.superuser("SHOW shared_preload_libraries")), (ANSWER, "vector"))
            self.assertNotIn("$libdir", os.listdir(m.data_dir))
        c.ask("switchover")

    def test_an_upgrade_with_images_for_each_version(self):
        c = self.closing(upgrade_cluster.UpgradeCluster(2, old="18", new="19"))
        old, new = (os.path.join(c.scratch.path, f"image-{major}") for major in (18, 19))
        for root, programs in ((old, c.old_bin), (new, c.new_bin)):  # pgvector is not built for 19, so a module of each server stands in
            os.makedirs(f"{root}/share/extension")
            os.mkdir(f"{root}/lib")
            shutil.copy(os.path.join(os.path.realpath(programs), "../lib/fuzzystrmatch.so"), f"{root}/lib/sounds.so")
            pathlib.Path(root, "share/extension/sounds.control").write_text("default_version = '1'", encoding="ascii")
            pathlib.Path(root, "share/extension/sounds--1.sql").write_text(
                "CREATE FUNCTION sound(text) RETURNS text LANGUAGE c STRICT AS '$libdir/sounds', 'soundex'", encoding="ascii")
        c.shim_options = [f"--extension={old}"]
        c.begin(with_new_programs=False).primary().superuser("CREATE EXTENSION sounds", APP)
        c.shim_options = [f"--previous-extension={old}"]
        c.roll()
        c.wait_probes(c.members)
        self.assertIn("sounds", said(c.ask("upgrade", "--check", check=False)))
        c.shim_options.append(f"--extension={new}")
        c.roll()
        c.upgrade()
        c.wait_major("19")
        c.ask("switchover")
        c.wait_ready()
        self.assertEqual([m.superuser("SELECT sound('Anne')", APP) for m in c.members], ["A500"] * 2)

    def test_settings_that_have_no_effect_are_named(self):
        c = self.cluster(2, overrides={"postgresql/parameters/dynamic_library_path": "/opt:$libdir", "postgresql/extensions": roots()})
        one, other = c.members
        one.start()
        c.shim_options = []
        other.start()
        c.wait("the parameter", lambda: "dynamic_library_path has no effect" in warnings(one), 2 * BOUND)
        c.wait("the list", lambda: "does not see postgresql.extensions" in warnings(other), 2 * BOUND)
        self.assertNotIn("has no effect", warnings(other))


class Shim(unittest.TestCase):
    def setUp(self):
        self.c = self.enterContext(ArchivingCluster(1, storage="directory"))
        self.program = os.path.join(self.c.bin, "mainstay-shim")

    def refusal(self, *flags, bin_dir=PG_BIN):
        m = self.c.members[0]
        done = subprocess.run([self.program, "--socket", m.shim_socket, "--data-dir", m.data_dir, "--bin-dir", bin_dir, *flags,
                               *(["--user", self.c.user] if self.c.user else [])], capture_output=True, text=True, timeout=30, check=False)
        self.assertEqual(done.returncode, 2, done.stderr)
        return done.stderr

    def test_refusals(self):
        vector, empty, older = image("pgvector"), self.c.folder("empty"), upgrade_cluster.bin_dir("17")
        for flags, words in (([f"--extension={empty}"], f"is empty, missing or unreadable: {empty}"),
                             ([f"--extension={empty}/none", "--mode=container"], "has no image volumes, set postgresql.extensionMount=copy"),
                             ([f"--extension={vector}/share/extension"], "has neither lib nor share/extension"),
                             ([f"--extension={vector}", f"--extension=system={vector}/system"], f"missing or unreadable: {vector}/system"),
                             (["--extension=/a:/b"], "absolute path of at most 120"), (["--extension=/a'b"], "absolute path"), (["--extension=lib=a"], "absolute path"),
                             (["--extension=env=A"], "expected env=NAME=VALUE"), (["--extension=env=PATH=/a"], "write bin=DIR"),
                             (["--extension=env=PGOPTIONS=a"], "variable of libpq"), ([f"--extension={vector}"] * 33, "at most 32"),
                             ([f"--extension={vector}", "--set=dynamic_library_path=/a"], "write --extension lib=DIR"),
                             ([f"--extension={vector}", "--engine=redis"], "is for PostgreSQL"),
                             ([f"--previous-extension={vector}"], "needs --previous-bin-dir"),
                             ([f"--previous-extension={vector}", f"--previous-bin-dir={older}"], "--previous-extension needs PostgreSQL 18 or later")):
            with self.subTest(flags=flags[:2]):
                self.assertIn(words, self.refusal(*flags))
        self.assertIn("needs PostgreSQL 18 or later, and its programs are of 17", self.refusal(f"--extension={vector}", bin_dir=older))

    def test_a_copy_of_an_image_in_another_layout(self):
        root = self.c.folder("root")
        shutil.copytree(image("pgvector"), f"{root}/usr/pg")
        os.symlink("pg/lib", f"{root}/usr/libraries")
        for mounted in ("var/run/secrets", "mainstay-copy/usr"):
            os.makedirs(f"{root}/{mounted}")
        copy = f"{root}/mainstay-copy"
        for _ in range(2):  # as after an interrupted run
            subprocess.run([self.program, f"--copy-image={copy}"], cwd=root, check=True, timeout=60)
        self.assertEqual((os.listdir(copy), os.readlink(f"{copy}/usr/libraries")), (["usr"], "pg/lib"))
        self.c.shim_options = [f"--extension={value}" for value in (copy, f"share={copy}/usr/pg/share", f"lib={copy}/usr/libraries", f"bin={copy}/usr", "env=MARK=a b")]
        member = self.c.start().wait("a primary", self.c.announced_primary, BOUND)
        self.assertEqual(member.superuser("CREATE EXTENSION vector; CREATE TABLE said (line text); COPY said FROM PROGRAM 'echo $MARK ${PATH##*:}';"
                                          "SELECT line, '[3]'::vector FROM said"), f"a b {copy}/usr|[3]")
        self.assertRaisesRegex(Failure, "not available", member.superuser, "CREATE EXTENSION postgis")


if __name__ == "__main__":
    main()
