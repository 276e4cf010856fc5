#!/usr/bin/env python3
"""A member that lacks a library never becomes primary of data that need it, and no other member loses that right (docs/EXTENSIONS.md)."""
import os
import pathlib
import shutil
import subprocess

from harness import APP, BOUND, PG_BIN, Failure, main  # first, since it puts the next ones on the path

from apps.bed_postgresql import with_extensions
from extensions.guard_case import LACKS, RECORD, VECTOR, GuardCase, Pods
from extensions.images import image
from source_sites import TwoSites


class Guard(GuardCase):
    def test_a_crash_right_after_create_extension(self):
        a, b, c = self.begin(True, False, True)
        self.note_terms()
        a.superuser(VECTOR, APP)
        self.c.standbys_have(a)
        a.kill_all()
        self.assertIs(self.c.wait_primary(BOUND, other_than=a), c)
        self.assertEqual(c.superuser("TABLE t", APP), "[1,2]")
        self.wait_warning(b)
        self.assert_never_led(b)

    def test_a_switchover_right_after_create_extension_and_later(self):
        a, b = self.begin(True, False)
        self.c.wait("b is ready", b.ready, BOUND)
        self.note_terms()
        load = self.c.load().start()
        self.addCleanup(load.stop)
        a.superuser(VECTOR, APP)
        self.assertNotEqual(a.ctl("switchover", "b", check=False).returncode, 0)
        self.assertIs(self.c.wait_primary(BOUND), a)
        self.wait_warning(b)
        self.c.wait("the refusal", lambda: "lacks a library" in a.ctl("switchover", "b", check=False).stderr, BOUND)
        # A pod that was ready must not hold up the rollout that brings the image. The election has interrupted its stream.
        self.assertNotIn("libraries", b.http("/readyz?verbose")[1])
        self.c.wait("b is ready again", b.ready, BOUND)
        self.assert_never_led(b)
        a.superuser("DROP EXTENSION vector CASCADE", APP)
        self.c.wait("b may lead again", lambda: a.ctl("switchover", "b", check=False).returncode == 0, 2 * BOUND, 1)
        self.c.wait_writes(load, 5)
        load.stop()
        self.c.check(load)

    def test_a_rollout_that_removes_the_image_and_the_way_out(self):
        a, b = self.begin(True, True)
        a.superuser(VECTOR, APP)
        self.note_terms()
        b.replace()
        self.c.wait("b streams", lambda: "b" in self.c.standbys_streaming(a), BOUND)
        self.wait_warning(b)
        self.assertFalse(b.ready())
        a.replace()
        self.wait_warning(a)
        self.c.wait_probes([a, b], 10)
        self.assertIsNone(self.c.primary())
        self.assertNotEqual(a.ctl("failover", "b", "--accept-loss", check=False).returncode, 0)
        self.assert_never_led(b)
        for m in (a, b):
            m.reload(optional_libraries=["vector"])
        primary = self.c.wait_ready()
        self.assertRaisesRegex(Failure, "could not access file", primary.superuser, "TABLE t", APP)
        self.c.wait("both are ready", lambda: a.ready() and b.ready(), BOUND)

    def test_a_single_member_whose_library_no_longer_loads(self):
        [a] = self.begin(True)
        a.superuser(VECTOR, APP)
        broken = shutil.copytree(image("pgvector"), os.path.join(self.c.scratch.path, "broken"))
        pathlib.Path(broken, "lib", "vector.so").write_text("for another system", encoding="ascii")
        a.kill_all()
        a.replace(broken)
        self.wait_warning(a, LACKS + " (")
        self.assertIn("could not load library", a.warnings())
        self.assertIsNone(self.c.announced_primary())
        a.replace(image("pgvector"))
        self.assertEqual(self.c.wait("it opens", self.c.announced_primary, BOUND).superuser("TABLE t", APP), "[1,2]")

    def test_a_restart_of_the_server_alone(self):
        """The agent still holds the lock, and opens the data in place."""
        [a] = self.begin(True)
        a.superuser(VECTOR, APP)
        a.shim.kill()
        a.extensions = ()
        a.start_shim()
        self.wait_warning(a)
        self.assertIsNone(self.c.primary())

    def test_what_is_no_reason_to_stay_back(self):
        """A library that nothing uses, an extension without one, and one that no member has."""
        a, b = self.begin(True, False)
        a.superuser("CREATE EXTENSION intagg; UPDATE pg_extension SET extname = 'homemade' WHERE extname = 'intagg';"
                    "CREATE EXTENSION autoinc; UPDATE pg_proc SET probin = '$libdir/gone' WHERE proname = 'autoinc'", APP)
        for i in range(12):
            a.superuser(f"CREATE DATABASE d{i}")
        self.c.standbys_have(a)
        a.kill_all()
        self.assertIs(self.c.wait_primary(BOUND, other_than=a), b)
        self.c.wait("the new record", lambda: b.superuser(RECORD) == "0", BOUND)
        self.assertNotIn("librar", b.warnings())

    def test_a_cluster_without_images_is_never_held_back(self):
        c = self.c = self.closing(Pods(2, profile="fast"))
        root = shutil.copytree(image("pgvector"), os.path.join(c.scratch.path, "vector"))
        c.shim_options = [f"--set=dynamic_library_path=$libdir:{root}/lib", f"--set=extension_control_path=$system:{root}/share"]
        c.start().prepare()
        old = c.wait_ready()
        [new] = [m for m in c.members if m is not old]
        old.superuser(VECTOR, APP)
        c.wait_probes(c.members)
        self.assertEqual(old.superuser("SELECT count(*) FROM pg_db_role_setting WHERE setconfig::text ~ 'mainstay.libraries'"), "0")
        c.shim_options = []
        new.replace()
        c.wait("it is ready", new.ready, BOUND)
        c.wait_probes(c.members, 4)  # the primary may be about to drop the voter that was away
        c.wait_ready()
        old.kill_all()
        self.assertIs(c.wait_primary(BOUND, other_than=old), new)
        new.replace()
        self.assertIs(c.wait_primary(BOUND), new)
        self.assertNotIn("librar", new.warnings())

    def test_first_images_that_lack_what_the_server_had_built_in(self):
        c = self.c = self.closing(Pods(2, profile="fast"))
        for m in c.members:
            m.server = with_extensions(18)
        c.start().prepare()
        primary = c.wait_ready()
        [standby] = [m for m in c.members if m is not primary]
        primary.superuser(VECTOR, APP)
        del standby.server
        standby.replace(image("postgis"))
        self.wait_warning(standby)
        self.assertFalse(standby.ready())
        standby.replace(image("pgvector"))
        c.wait_ready()
        c.wait("it is ready", standby.ready, BOUND)
        primary.ctl("switchover")
        self.assertEqual(standby.superuser("TABLE t", APP), "[1,2]")

    def test_a_database_that_cannot_be_asked_stops_only_a_member_that_lacks_something(self):
        a, b = self.begin(True, True)
        a.superuser("CREATE DATABASE broken")
        a.superuser("UPDATE pg_database SET datcollate = 'gone' WHERE datname = 'broken'")
        self.c.standbys_have(a)
        b.replace()
        self.wait_warning(b, "does not know yet whether the data need them (the database broken")
        self.assertFalse(b.ready())
        b.replace(image("pgvector"))
        self.c.wait_ready()
        self.c.wait("it is ready", b.ready, BOUND)
        a.ctl("switchover")

    def test_an_update_of_an_extension_whose_library_has_the_version_in_its_name(self):
        a, b = self.begin(True, True)
        roots = [shutil.copytree(image("pgvector"), os.path.join(self.c.scratch.path, version)) for version in "12"]
        function = "CREATE OR REPLACE FUNCTION routes(text) RETURNS text LANGUAGE c STRICT AS '$libdir/routing-{}.0', 'soundex'"
        for version, root in zip("12", roots):
            shutil.copy(f"{PG_BIN}/../lib/fuzzystrmatch.so", f"{root}/lib/routing-{version}.0.so")
            pathlib.Path(root, "share/extension/routing.control").write_text(f"default_version = '{version}'", encoding="ascii")
            pathlib.Path(root, "share/extension", "routing--1.sql" if version == "1" else "routing--1--2.sql").write_text(function.format(version), encoding="ascii")
        for m in (b, a):
            m.replace(roots[0])
            self.c.wait_ready()
        self.c.wait("the record", lambda: b.superuser(RECORD.replace("vector", "routing")) == "1", BOUND)
        b.superuser("CREATE EXTENSION routing", APP)
        a.replace(roots[1])
        self.wait_warning(a, "(it has routing-2.0; to update the extension, make routing-1.0 optional")
        for m in (a, b):
            m.reload(optional_libraries=["routing-1.0"])
        self.c.wait("it is ready", a.ready, BOUND)
        self.c.wait_ready()
        b.replace(roots[1])
        self.assertEqual(self.c.wait_ready().superuser("ALTER EXTENSION routing UPDATE; SELECT routes('Anne')", APP), "A500")

    def test_an_unused_library_that_crashes_the_server(self):
        [a] = self.begin(True)
        root = shutil.copytree(image("pgvector"), os.path.join(self.c.scratch.path, "crashing"))
        subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-o", f"{root}/lib/bad.so", "-"], text=True, check=True, timeout=120,
                       input="#include <signal.h>\n__attribute__((constructor)) void f(void) { raise(SIGKILL); }")
        a.replace(root)
        self.c.wait("it opens", self.c.announced_primary, 3 * BOUND)
        a.superuser(VECTOR, APP)
        self.assertIn("the server crashes when it loads it", a.agent_text())

    def test_a_file_that_goes(self):
        c = self.c = self.closing(Pods(2, profile="fast"))
        for m in c.members:
            m.extensions = (shutil.copytree(image("pgvector"), os.path.join(m.home, "vector")),)
        c.start().prepare()
        primary = c.wait_ready()
        [standby] = [m for m in c.members if m is not primary]
        primary.superuser(VECTOR, APP)
        os.remove(f"{standby.home}/vector/lib/vector.so")
        self.wait_warning(standby)
        os.remove(f"{primary.home}/vector/lib/vector.so")
        self.wait_warning(primary, "is the primary, but it lacks the library vector")
        c.wait("nothing speaks against the standby", lambda: primary.ctl("switchover", check=False).returncode == 0, BOUND, 1)

    def test_a_second_site_follows_but_is_not_promoted(self):
        sites = self.closing(TwoSites(1, linked=False))
        sites.east.shim_options = [f"--extension={image('pgvector')}"]
        sites.start()
        sites.east.primary().superuser(VECTOR, APP)
        [west] = sites.west.members
        west.stop()
        west.start()
        sites.west.wait_following()
        sites.west.wait_warning(LACKS)
        sites.east.members[0].stop()
        self.assertIn(LACKS, " ".join(sites.west.ask("promote", "--accept-loss", check=False).stderr.split()))
        self.assertIsNone(sites.west.primary())


if __name__ == "__main__":
    main()
