#!/usr/bin/env python3
"""PostgreSQL's major upgrade in the chart: what is rendered, what its two scripts do with Debian's server, and what Helm and the Job refuse at each step."""
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import test_gitops
from everyvalues import config_of
from helmcase import CHART, ROOT, Case, by_name, containers, find, sets

sys.path.append(os.path.join(ROOT, "test", "integration"))
from system_servers import PG_BIN, PG_MAJOR

UP = {"image.tag": "18", "upgrade.from": "15"}
DIGEST = "sha256:" + "a" * 64
DRILL = {"backup.url": "s3://b/x?login=pod-identity", "backup.drill.schedule": "0 4 * * 0"}
DEBIAN = "/usr/lib/postgresql/15/bin"


def pod_of(objects):
    return find(objects, "StatefulSet")["spec"]["template"]


class Rendered(Case):
    def render(self, values):
        return self.helm.template(*sets(values))

    def test_without_it_nothing_of_it_is_there(self):
        objects = self.render(DRILL)
        self.assertNotIn("previous", json.dumps(objects))
        self.assertNotIn("upgrade", config_of(objects))
        self.assertEqual(self.render({**DRILL, "upgrade": None}), objects, "reused values of an older chart")
        self.assertEqual(config_of(self.render({"upgrade.hold": "0s"}))["upgrade"], {"start": "auto", "hold": "0s"})
        self.assertEqual(config_of(self.render({"upgrade.reindex": "manual"}))["upgrade"], {"start": "auto", "hold": "1h", "reindex": "manual"})

    def test_members_and_drills_get_both_versions(self):
        objects = self.render({**UP, **DRILL, "upgrade.start": "manual"})
        for pod, reader in ((pod_of(objects), "mainstay"), (find(objects, "CronJob")["spec"]["jobTemplate"]["spec"]["template"], "drill")):
            every = containers(pod["spec"])
            copy, check, server = (by_name(every, name) for name in ("copy-previous", "check-previous", "postgres"))
            self.assertEqual([c["image"].rpartition(":")[2] for c in every if c in (copy, check, server)], ["15", "18", "18"])
            self.assertIn(f"--previous-bin-dir={copy['args'][0]}/bin", server["command"])
            self.assertEqual([by_name(c["volumeMounts"], "previous")["mountPath"] for c in (copy, check, server)], [copy["args"][0]] * 3)
            self.assertNotIn("$$", copy["command"][2] + check["command"][2], "Kubernetes would make one of it")
            skipped = pod["metadata"]["annotations"]["eks.amazonaws.com/skip-containers"].split(",")
            self.assertEqual([c["name"] for c in every if c["name"] not in skipped], [reader])
        self.assertIn({"name": "MAINSTAY_UPGRADE_START", "value": "manual"}, by_name(pod_of(objects)["spec"]["initContainers"], "mainstay")["env"])

    def test_ways_to_name_the_image(self):
        hub = "docker.io/library/postgres"
        for more, image, major in (
                ({"upgrade.from": 15}, f"{hub}:15", "15"),
                ({"upgrade.from": f"15@{DIGEST}"}, f"{hub}@{DIGEST}", "15"),
                ({"upgrade.from": DIGEST, "upgrade.fromBinDir": "/usr/lib/postgresql/16/bin"}, f"{hub}@{DIGEST}", "16"),
                ({"upgrade.from": "host:5000/vector:0.8.1-pg17"}, "host:5000/vector:0.8.1-pg17", "17"),
                ({"upgrade.from": f"host:5000/pg@{DIGEST}"}, f"host:5000/pg@{DIGEST}", ""),
                ({"upgrade.from": "postgres:13-alpine", "global.imageRegistry": "mirror.example"}, "mirror.example/library/postgres:13-alpine", "13")):
            copy = by_name(pod_of(self.render({**UP, **more}))["spec"]["initContainers"], "copy-previous")
            self.assertEqual((copy["image"], copy["args"][1]), (image, major))

    def test_refusals(self):
        for more, words in (({"image.tag": ""}, "needs image.tag"), ({"upgrade.from": "18.1"}, "is PostgreSQL 18"), ({"image.binDir": DEBIAN}, "the new image has 15"),
                            ({"upgrade.from": "example.org/pg"}, "is no image"), ({"upgrade.from": "15@sha256:abc"}, "is no image"), ({"upgrade.from": "1 5"}, "is no image"),
                            ({"upgrade.start": "now"}, "start"), ({"source.address": "old:5432", "source.tls": "disable"}, "must have the same version"),
                            ({"source.cluster": "east", "source.url": "s3://b/x", "source.existingSecret": "keys"}, "must have the same version")):
            self.assertIn(words, self.helm.refusal(*sets({**UP, **more})))


@unittest.skipUnless(PG_MAJOR, "./dev setup installs PostgreSQL")
class Copied(unittest.TestCase):
    """This machine is both images. test/cluster/test_upgrade_pods.py has two."""
    @classmethod
    def setUpClass(cls):
        cls.scratch = Path(tempfile.mkdtemp(prefix="mainstay-previous-"))
        cls.addClassCleanup(shutil.rmtree, cls.scratch)
        cls.copy = cls.scratch / "copy"
        cls.copy.mkdir()
        cls.said = cls.script("copy", cls.copy, PG_MAJOR, "")

    @staticmethod
    def script(name, *args):
        done = subprocess.run(["sh", f"{CHART}/files/{name}-previous.sh", *args], text=True, timeout=120, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env={"PATH": "/usr/bin:/bin"})
        return done.returncode, done.stdout

    def check(self, new="18", data=PG_MAJOR, copy=None):
        folder = Path(tempfile.mkdtemp(dir=self.scratch))
        for name in ("postgres", "pg_upgrade"):
            (folder / name).write_text(f"#!/bin/sh\necho 'postgres (PostgreSQL) {new}.1'\n", encoding="utf-8")
            (folder / name).chmod(0o755)
        (folder / "PG_VERSION").write_text(f"{data}\n", encoding="utf-8")
        return self.script("check", copy or self.copy, folder, folder)

    def test_the_copy_reads_none_of_the_systems_libraries_and_locales(self):
        self.assertEqual(self.said, (0, f"copied PostgreSQL {PG_MAJOR} from {PG_BIN}\n"))
        traced = subprocess.run([self.copy / "bin/postgres", "-V"], env={"LD_DEBUG": "libs"}, capture_output=True, text=True, timeout=20, check=True).stderr
        loaded = [line.split()[-1] for line in traced.splitlines() if "calling init:" in line]
        own = loaded[loaded.index(f"{self.copy}/loader/postgres"):]  # the shell's come first
        self.assertIn(f"{self.copy}/lib/libc.so.6", own)
        self.assertEqual([path for path in own if not path.startswith(str(self.copy))], [])
        locales = subprocess.run(["locale", "-a"], capture_output=True, text=True, timeout=20, check=True).stdout.split()
        self.assertEqual([name for name in locales if "." in name and not (self.copy / "locale" / name / "LC_COLLATE").exists()], [])
        self.assertEqual(self.check(), (0, f"PostgreSQL {PG_MAJOR} runs in the image of 18\n"))
        self.assertEqual(self.check(data="18")[0], 0)

    def test_what_cannot_work_is_refused(self):
        broken = Path(tempfile.mkdtemp(dir=self.scratch))
        for name in ("bin", "major"):
            (broken / name).symlink_to(self.copy / name)

        def having(settings, shared=""):
            (broken / "settings").write_text(settings, encoding="utf-8")
            (broken / "shared").write_text(shared, encoding="utf-8")
            return self.check(copy=broken)
        for (status, said), words in (
                (self.check(new=PG_MAJOR), "set image.tag to a later major version"), (self.check(data="14"), "name the image of 14"),
                (having("lc_time=xx_XX.utf8\n"), "no longer accepts lc_time=xx_XX.utf8"), (having("", "/lib/libpython2.1.so\n"), "the same system release"),
                (self.script("copy", tempfile.mkdtemp(dir=self.scratch), "14", PG_BIN), f"has PostgreSQL {PG_MAJOR}, not 14"),
                (self.script("copy", tempfile.mkdtemp(dir=self.scratch), PG_MAJOR, "/opt/none"), "correct upgrade.fromBinDir")):
            self.assertEqual(status, 1, said)
            self.assertIn(words, said)


class Steps(test_gitops.Live):
    def record(self, step, held="", key="state", epoch=5):
        """As the agents write it."""
        path = f"/api/v1/namespaces/{self.namespace}/configmaps"
        data = {key: json.dumps({"epoch": epoch, "change": 0, "upgrade": {"step": step, "from": 15, "to": 18, "held": held}})}
        if "pg-mainstay" in self.items("api/v1/configmaps"):
            self.server.api.patch(f"{path}/pg-mainstay", {"data": data})
        else:
            self.server.api.create(path, {"metadata": {"name": "pg-mainstay"}, "data": data})


class Refusals:
    """Helm and the Job decide alike. refusal(values) applies them, and returns "" or what was said."""

    def goes(self, values):
        self.assertEqual(self.refusal(values), "")

    def stops(self, values, *words):
        before, said = self.installed("postgres"), self.refusal(values)
        for word in words:
            self.assertIn(word, said)
        self.assertEqual(self.installed("postgres"), before)

    def test_each_step(self):
        old, new = {"image.tag": "15.4"}, {"image.tag": "18"}
        both = {**new, "upgrade.from": "15.4"}
        self.goes(old)
        self.stops(new, "upgrade.from=15.4.", "image.tag=15.4")
        self.stops({**new, "upgrade.from": "14"}, "upgrade.from=15.4.")
        self.stops({**old, "upgrade.from": "14"}, "already: remove upgrade.from")
        self.goes(both)
        self.stops(new, "has not been upgraded to PostgreSQL 18 yet: keep upgrade.from=15.4")
        self.record("begun")
        self.stops(new, "upgrade.from=15.4.")
        self.goes(old)
        self.goes(both)
        self.record("done", held="pg-2")
        self.stops(old, "unless you first run `mainstay upgrade --undo", "image.tag=18")
        self.stops(new, "pg-2 keeps the data of PostgreSQL 15", "--finish")
        self.stops({"image.tag": "19", "upgrade.from": "18"}, "pg-2 keeps the data")
        self.record("undone")
        self.stops(new, "upgrade.from=15.4.")
        self.goes(old)
        self.goes(both)
        self.record("done")
        self.goes(both)
        self.stops({"image.tag": "19", "upgrade.from": "15.4"}, "upgrade.from=18.")
        self.goes(new)
        self.stops(old, "no use to an older major version. To keep")
        self.goes({"image.tag": "19", "upgrade.from": "18"})
        self.stops({"image.tag": "19"}, "upgrade.from=18.")

    def test_the_value_names_a_digest_and_another_repository(self):
        self.goes({"image.tag": "16", "image.digest": DIGEST, "image.repository": "host:5000/pg"})
        self.stops({"image.tag": "18", "image.repository": "host:5000/pg"}, f"upgrade.from=16@{DIGEST}.", "image.tag=16")
        self.stops({"image.tag": "18"}, f"upgrade.from=host:5000/pg:16@{DIGEST}.", "image.tag=16")
        self.goes({"image.tag": "18", "upgrade.from": DIGEST})
        self.stops({"image.tag": "18"}, f"keep upgrade.from={DIGEST}")

    def test_kept_volumes_and_the_newest_record_of_a_lease(self):
        lease = {"mainstay.election.lock": "lease"}
        self.goes({**UP, **lease})
        self.claim("data-pg-0")
        self.server.api.delete(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/pg")
        self.assertIn("keep upgrade.from=15", self.refusal({**lease, "image.tag": "18"}))
        for key, step, epoch in (("state-a", "begun", 8), ("state-b", "done", 10), ("state-c", "begun", 9)):
            self.record(step, key=key, epoch=epoch)
        self.goes({**lease, "image.tag": "18"})


class ByHelm(Refusals, Steps):
    def refusal(self, values):
        done = self.apply(CHART, {**values, "mainstay.secretsJob": False}, check=False)
        return done.stderr if done.returncode else ""


class ByTheJob(Refusals, Steps):
    def refusal(self, values):
        said = self.sync(CHART, *test_gitops.values(CHART, values))
        return said if "mainstay: " in said else ""


class Rollback(Steps):
    def test_only_to_programs_that_fit_the_data(self):
        def rollback(revision):
            done = self.run_helm(self.helm, "rollback", "pg", str(revision), check=False)
            return done.stderr if done.returncode else self.installed("postgres")[0]
        self.run_helm(self.helm, "install", "pg", CHART, *test_gitops.values(CHART, {"image.tag": "15"}))
        self.run_helm(self.helm, "upgrade", "pg", CHART, *test_gitops.values(CHART, UP))
        self.assertEqual([rollback(1), rollback(2)], ["15", "18"])
        self.record("done", held="pg-2")
        self.assertRegex(rollback(1), "unless you first run `mainstay upgrade --undo.* roll back to the revision that is deployed")
        self.assertEqual([self.installed("postgres")[0], rollback(4)], ["18", "18"])
        self.run_helm(self.helm, "upgrade", "pg", CHART, *test_gitops.values(CHART, UP))
        self.record("undone")
        self.assertEqual(rollback(1), "15")


if __name__ == "__main__":
    unittest.main(warnings="ignore")
