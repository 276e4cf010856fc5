#!/usr/bin/env python3
"""Volumes of real pods fill up and grow, on the test bed's class `expanding`: docs/VOLUMES.md. Status 3: this machine cannot."""
import contextlib
import os
import re
import sys
import time
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(os.path.dirname(HERE), "kube"), os.path.join(os.path.dirname(HERE), "integration")]

import cluster
import layout
import objects
import procs
from engine_postgresql import ROWS
from engines import ENGINES
from provisioner import to_bytes
from world import NAMESPACE, World

MI = 2**20
BEGUN = time.monotonic()


def say(text):
    print(f"    {time.monotonic() - BEGUN:4.0f} s  {text}", file=sys.stderr, flush=True)


class Pods(unittest.TestCase):
    """The tests of a class are one story, in the order of their names."""
    ENGINE = VERSION = None
    PERSISTENCE = {}

    @classmethod
    def setUpClass(cls):
        engine = ENGINES[cls.ENGINE]
        engine.of_version(cls.VERSION)
        cls.w = (engine.world or World).up(None, engine, say)
        cls.addClassCleanup(cls.w.close)
        cls.w.enforce_policies(strict=False)
        cls.w.values["resources"]["limits"]["memory"] = "1Gi"  # what a container writes to these volumes counts as its memory
        cls.w.values["persistence"] = {"storageClass": objects.EXPANDING_CLASS, **cls.PERSISTENCE}
        cls.w.install()
        cls.w.prepare()
        cls.members = sorted(cls.w.pods())

    def run(self, result=None):
        result = super().run(result)
        if not result.wasSuccessful():
            say(f"logs: {self.w.keep_evidence(self._testMethodName, '')}")
        return result

    def upgrade(self, **persistence):
        self.w.values["persistence"].update(persistence)
        self.w.helm("upgrade")
        self.w.sync_files()

    def path(self, pod, volume="data"):
        return self.w.bed.volume_path(f"{volume}-{pod}", NAMESPACE)

    def sizes(self, volume="data"):
        claims = self.w.api.get(f"/api/v1/namespaces/{NAMESPACE}/persistentvolumeclaims")["items"]
        return [to_bytes(c["status"]["capacity"]["storage"]) // MI for c in claims if c["metadata"]["name"].startswith(volume)]

    def wait_sizes(self, mi, volume="data"):
        self.w.wait(f"all volumes have {mi} Mi", lambda: self.sizes(volume) == [mi] * 3, 150, 1)
        for pod in self.members:
            found = os.statvfs(self.path(pod, volume))
            self.assertEqual(found.f_blocks * found.f_frsize, mi * MI)
        say(f"{volume}: {mi} Mi")

    def ballast(self, pod, percent, volume="data"):
        """Fills the volume up to PERCENT."""
        folder = self.path(pod, volume)
        found = os.statvfs(folder)
        missing = (found.f_bavail - found.f_blocks * (100 - percent) // 100) * found.f_frsize
        with open(f"{folder}/ballast", "ab", buffering=0) as f, contextlib.suppress(OSError):
            for done in range(0, missing, MI):
                f.write(bytes(min(MI, missing - done)))

    def warnings(self, pod):
        return " ".join(self.w.status(pod).get("warnings", []))

    def wait_warning(self, pod, words):
        self.w.wait(f"{pod} warns: {words}", lambda: re.search(words, self.warnings(pod)), 150, 1)

    def show_status(self):
        told = self.w.kubectl("exec", self.members[0], "-c", "mainstay", "--", "mainstay", "status", check=False)
        say("\n" + told)
        return " ".join(told.split())

    def containers(self):
        return {name: (p["metadata"]["uid"], [c["restartCount"] for c in p["status"]["containerStatuses"] + p["status"]["initContainerStatuses"]])
                for name, p in self.w.pods().items()}

    def replace_pod(self, pod, *claims):
        uid = self.w.pods()[pod]["metadata"]["uid"]
        for claim in claims:
            self.w.kubectl("delete", "pvc", f"{claim}-{pod}", "--wait=false")
        self.w.kubectl("delete", "pod", pod, "--grace-period=2")
        self.w.wait(f"a new {pod}", lambda: self.w.pods()[pod]["metadata"]["uid"] != uid and self.w.status(pod), 120, 1)

    def writes(self):
        try:
            return bool(self.w.engine.write_after(self.w))
        except self.w.engine.errors:
            return False


class Growing:
    """What holds for every engine. SIZES: at first, by hand, after a step, and the limit."""
    SIZES = (200, 320, 400, 440)

    def allow_expansion(self, allowed):
        self.w.api.patch(f"/apis/storage.k8s.io/v1/storageclasses/{objects.EXPANDING_CLASS}", {"allowVolumeExpansion": allowed})

    def fill(self):
        for pod in self.members:
            self.ballast(pod, 100)
        self.w.wait("writes fail", lambda: not self.writes(), 90, 1)

    def free(self):
        for pod in self.members:
            os.unlink(self.path(pod) + "/ballast")

    def test_1_full_volumes_grow_to_a_new_size(self):
        self.assertTrue(self.writes())
        self.fill()
        say("full")
        self.w.bed.kill_in(self.members[2], "mainstay", namespace=NAMESPACE)  # an agent must also start on a full volume
        self.allow_expansion(False)
        self.upgrade(size=f"{self.SIZES[1]}Mi")
        for pod in self.members:
            self.wait_warning(pod, f"data-{pod} cannot grow from {self.SIZES[0]}Mi to {self.SIZES[1]}Mi: its storage class does not allow expansion")
        self.assertIn("does not allow expansion", self.show_status())
        before = {name: uid for name, (uid, _) in self.containers().items()}
        self.allow_expansion(True)
        self.wait_sizes(self.SIZES[1])
        self.w.wait("writes succeed", self.writes, 180, 1)
        self.w.wait_well()
        self.assertEqual({name: uid for name, (uid, _) in self.containers().items()}, before)
        self.free()
        self.w.wait("no warning of volumes", lambda: not any("volume" in self.warnings(pod) for pod in self.members), 90, 1)

    def test_2_all_grow_by_themselves_up_to_the_limit(self):
        before, pod = self.containers(), self.members[1]
        self.upgrade(autoGrow={"limit": f"{self.SIZES[3]}Mi", "threshold": 70, "pause": "0s"})
        self.ballast(pod, 75)
        self.wait_sizes(self.SIZES[2])
        self.ballast(pod, 75)
        self.wait_sizes(self.SIZES[3])
        self.ballast(pod, 75)
        self.wait_warning(pod, f"has reached its limit of {self.SIZES[3]}Mi")
        self.show_status()
        self.assertIn(f"is to grow from {self.SIZES[1]}Mi to {self.SIZES[2]}Mi, because it is 7", self.w.kubectl("get", "events"))
        self.assertTrue(self.writes())
        self.assertEqual(self.containers(), before)
        time.sleep(10)  # for the looks that follow a growth
        role = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{NAMESPACE}/roles/{self.w.release}"
        rules = self.w.api.get(role)["rules"]
        self.w.api.patch(role, {"rules": [rule for rule in rules if rule["resources"] != ["persistentvolumeclaims"]]})
        time.sleep(16)  # three measurements
        self.assertNotIn("cannot grow", "".join(map(self.warnings, self.members)), "idle agents ask for their claims")
        self.w.kubectl("exec", pod, "-c", "mainstay", "--", "mainstay", "reload", pod)
        self.wait_warning(pod, "cannot grow: .* add the rule")
        self.w.api.patch(role, {"rules": rules})
        os.unlink(self.path(pod) + "/ballast")


class Postgresql(Growing, Pods):
    ENGINE, VERSION = "postgresql", "18"
    SIZES = (320, 640, 800, 880)  # a clone wants 256 MB to spare
    PERSISTENCE = {"size": "320Mi"}

    def superuser(self, *statements):
        commands = [word for statement in statements for word in ("-c", statement)]
        return self.w.kubectl("exec", self.w.primary() or self.members[0], "-c", "postgres", "--", "psql", "-h", "/var/run/postgresql", "-U", "postgres",
                              "-Atd", "app", *commands, check=False).strip()

    def writes(self):
        return self.w.primary() is not None and super().writes()

    def fill(self):
        """With WAL that a forgotten slot holds, until no member's server takes writes."""
        self.superuser("SELECT pg_create_physical_replication_slot('forgotten', true)", f"INSERT INTO {ROWS} VALUES (1, 'before', 0)")
        segment = ("SELECT pg_logical_emit_message(true, 'fill', 'x')", "SELECT pg_switch_wal()", "CHECKPOINT")
        first = self.w.primary()
        self.w.wait("the primary stops", lambda: self.superuser(*segment) is None or "disk full" in str(self.w.status(first)), 120)
        self.wait_warning(first, r"The replication slot forgotten holds \d+ MB of WAL")
        for pod in self.members:
            self.ballast(pod, 100)
        self.w.wait("writes fail", lambda: self.superuser(*segment) is None or not self.writes(), 90)

    def free(self):
        super().free()
        self.assertEqual(self.superuser(f"SELECT source FROM {ROWS} WHERE id = 1"), "before")
        self.superuser("SELECT pg_drop_replication_slot('forgotten')", "ALTER SYSTEM SET max_wal_size = '64MB'", "SELECT pg_reload_conf()")
        self.w.wait("the slot holds nothing", lambda: self.superuser("SELECT pg_switch_wal()", "CHECKPOINT")
                    and not any("slot" in self.warnings(pod) for pod in self.members), 120, 10)

    def test_3_a_new_member_grows_before_it_clones(self):
        self.superuser("CREATE TABLE large AS SELECT repeat('x', 1000) FROM generate_series(1, 60000)")  # too much for the template's size
        self.replace_pod(next(pod for pod in self.members if pod != self.w.primary()), "data")
        self.wait_sizes(self.SIZES[3])
        self.w.wait_well()


class Redis(Growing, Pods):
    ENGINE, VERSION = "redis", "8.8"
    PERSISTENCE = {"size": "200Mi"}

    def writes(self):
        """More than the rest of a file's last page."""
        try:
            return self.w.engine.ask(self.w, self.w.service, "n1", ("SET", "large", "x" * 10000), timeout=3)[0] == "OK"
        except self.w.engine.errors:
            return False


class Rabbitmq(Growing, Pods):
    ENGINE, VERSION = "rabbitmq", "4.2"
    PERSISTENCE = {"size": "200Mi"}


class WalVolume(Pods):
    ENGINE, VERSION = "postgresql", "18"
    PERSISTENCE = {"size": "640Mi"}  # for the data with their WAL, a copy, and the 256 MB that it wants to spare

    def wal_folders(self, pod):
        return os.listdir(self.path(pod, "wal"))

    def linked(self, pod):
        link = self.path(pod) + "/pgdata/pg_wal"
        return os.path.islink(link) and [os.path.relpath(os.readlink(link), "/var/lib/postgresql/wal")] == self.wal_folders(pod)

    def mainstay(self, *args):
        return self.w.kubectl("exec", self.w.primary(), "-c", "mainstay", "--", "mainstay", *args)

    def reinit(self, pod):
        before = self.wal_folders(pod)
        self.mainstay("reinit", pod, "--yes")
        self.w.wait(f"{pod} has only new WAL", lambda: self.linked(pod) and self.wal_folders(pod) != before, 90, 1)
        self.w.wait_well()

    def test_1_an_installed_release_gets_one(self):
        self.assertTrue(self.writes())
        self.w.kubectl("delete", "statefulset", "pg", "--cascade=orphan")
        self.upgrade(wal={"size": "200Mi"})
        for pod in self.members:
            self.w.kubectl("delete", "pod", pod, timeout=150)
            self.wait_warning(pod, f"pg_wal is not in postgresql.wal_dir .*mainstay reinit {pod}")
            self.w.wait_well()
        for pod in sorted(self.members, key=lambda name: name == self.w.primary()):
            if pod == self.w.primary():
                self.mainstay("switchover", "--yes")
                self.w.wait("another primary", lambda former=pod: self.w.primary() not in (None, former), 60, 1)
                self.w.wait_well()
            self.reinit(pod)
        self.assertTrue(self.writes())

    def test_2_a_new_release_fails_over_and_clones(self):
        self.w.clear()
        self.w.install()
        self.w.prepare()
        self.assertEqual([self.linked(pod) for pod in self.members], [True] * 3)
        self.assertTrue(self.writes())
        first = self.w.primary()
        self.ballast(first, 100, "wal")
        self.w.kubectl("exec", first, "-c", "postgres", "--", "psql", "-h", "/var/run/postgresql", "-U", "postgres",
                       *["-c", "SELECT pg_logical_emit_message(true, 'fill', 'x')", "-c", "SELECT pg_switch_wal()"] * 8, check=False)
        self.w.wait("a failover", lambda: self.w.primary() not in (None, first) and self.writes(), 90, 1)
        self.wait_warning(first, "The volume of /var/lib/postgresql/data/pgdata/pg_wal is nearly full")
        self.upgrade(wal={"size": "300Mi"})
        self.wait_sizes(300, "wal")
        self.assertEqual(self.sizes(), [640] * 3)
        self.w.wait_well()
        os.unlink(self.path(first, "wal") + "/ballast")
        self.reinit(first)
        rows = self.w.engine.everywhere(self.w, self.w.primary(), self.w.pods())
        self.assertEqual([len(tables[ROWS]) for tables in rows.values()], [2] * 3)


if __name__ == "__main__":
    try:
        cluster.check_here()
    except layout.CannotHere as reason:
        print(f"skipped: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    procs.unwind_on_signals()
    unittest.main(failfast=True, warnings="ignore")
