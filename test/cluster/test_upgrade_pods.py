#!/usr/bin/env python3
"""PostgreSQL 15 becomes 18 in pods, by the lines of docs/MAJOR_UPGRADE.md, while clients count their writes.
Status 3: this machine cannot run the bed, or the images are missing (./dev image).
"""
import json
import os
import re
import sys
import unittest
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, *(os.path.join(os.path.dirname(HERE), name) for name in ("kube", "integration", "store"))]
import cluster
import layout
import procs
import s3_server
import shell
from bed import AS_TENANT
from engine_postgresql import Postgresql
from world import NAMESPACE, World

UP = "image.tag=18,upgrade.from=15"
ALARMING = r"(?m)^mainstay_(?:(?:healthy|failover_ready)(?:{.*})? 0|(?:problem|archive_gap|archive_failing)(?:{.*})? 1)$"
PROBED_STANDBY = r'id="postgres.work-fails".*SQLSTATE 25006'  # true: the load tries to write to every member, to find a second primary


class Both(Postgresql):
    images, pools = ("agent", "postgres", "postgres-18"), ()


def say(text):
    print(f"{procs.now() % 10000:7.1f} {text}", file=sys.stderr, flush=True)


class Upgrade(unittest.TestCase):
    def setUp(self):
        w = self.w = World.up(None, Both(), say)
        self.addCleanup(w.close)
        w.enforce_policies(strict=True)
        self.addCleanup(w.keep_evidence, self.id().rpartition(".")[2], "at its end")
        node = w.bed.layout.nodes[0]
        with w.bed.inside(node.name):
            storage = s3_server.serve(host=node.address)
        self.addCleanup(storage.server_close)
        self.addCleanup(storage.shutdown)
        w.kubectl("create", "secret", "generic", "keys", "--from-literal=AWS_ACCESS_KEY_ID=test-id", "--from-literal=AWS_SECRET_ACCESS_KEY=test-secret")
        w.values["backup"] = {"url": f"s3://backups/all?endpoint=http://{node.address}:{storage.server_port}", "existingSecret": "keys",
                              "drill": {"schedule": "0 4 * * 0"}}
        w.install()
        self.assertEqual(w.prepare(), [])
        # Debian's 15 may be a later minor release than the stand-in of 18, which then rejects an option that it gives every column.
        w.kubectl("exec", w.primary(), "-c", "postgres", "--", "psql", "-U", "postgres", "app", "-c", "UPDATE pg_attribute SET attoptions = NULL WHERE attrelid >= 16384")
        self.load = w.load()
        self.load.pause = self.load.fresh_pause = self.load.beside_pause = 0.1
        self.addCleanup(self.load.start().stop)
        self.backed_up(1)

    def helm(self, verb, *args):
        say(f"helm {verb} {' '.join(args)}")
        return self.w.bed.helm("-n", NAMESPACE, verb, "pg", *args, *AS_TENANT)

    def set(self, values):
        return self.helm("upgrade", Both().chart, "--reuse-values", "--set-string", values)

    def refused(self, words, change, *args):
        with self.assertRaises(shell.Failed) as failure:
            change(*args)
        self.assertIn(words, str(failure.exception) + self.w.kubectl("logs", "-l", "mainstay.io/secrets-of=pg"))

    def agent(self, *words):
        said = self.w.kubectl("exec", "pg-0", "-c", "mainstay", "--", "mainstay", *words, timeout=180)
        if "json" not in words:
            say(f"mainstay {' '.join(words)}\n{said}")
        return said

    def rolled(self):
        self.w.kubectl("rollout", "status", "statefulset/pg", "--timeout=300s", timeout=310)

    def serves(self, major):
        """Waits until every client writes to that version."""
        w = self.w
        w.wait(f"PostgreSQL {major}", lambda: int(w.engine.sql(w, w.service, "SHOW server_version_num", "n1")[0][0]) // 10000 == major, 100, 0.5)
        since = procs.now_ns()
        w.wait("writes of every client", lambda: self.load.recovered(since))
        say(f"{major} serves")

    def backed_up(self, archives):
        self.w.wait(f"{archives} archives with a base backup",
                    lambda: sum(bool(a["backups"]) for a in json.loads(self.agent("backup", "list", "-o", "json"))["archives"]) >= archives, 180, 2)

    def drill_and_test(self):
        w = self.w
        w.kubectl("create", "job", "drill", "--from=cronjob/pg-drill")
        self.assertEqual(w.helm_test(), [])
        status = w.wait("the drill ends", lambda: {"succeeded", "failed"} & set(w.bed.get("job", "drill", NAMESPACE)["status"]), 240, 1)
        said = w.kubectl("logs", "job/drill", "--all-containers", check=False)
        self.assertEqual(status, {"succeeded"}, said)
        say(w.kubectl("logs", "job/drill", "-c", "drill"))
        w.kubectl("delete", "job", "drill")

    def readers(self):
        slices = self.w.bed.get("endpointslices", namespace=NAMESPACE, selector="kubernetes.io/service-name=pg-r")
        return {e["targetRef"]["name"] for s in slices for e in s.get("endpoints") or [] if e["conditions"]["ready"]}

    def alarming(self):
        """The samples that would make an alert fire."""
        found, primary = [], self.w.primary()
        for name, pod in self.w.pods().items():
            with self.w.bed.inside(pod["spec"]["nodeName"]), urllib.request.urlopen(f"http://{pod['status']['podIP']}:7401/metrics", timeout=10) as answer:
                samples = re.findall(ALARMING, answer.read().decode())
            found += [sample for sample in samples if name == primary or not re.search(PROBED_STANDBY, sample)]
        return found

    def nothing_is_lost(self):
        self.load.stop()
        self.w.attempted |= self.load.attempted
        lost, _, _, problems = self.w.judge(self.load)
        self.assertEqual((lost, problems), (0, []))
        say(f"{self.load.acknowledged()} acknowledged writes are on every member")

    def test_first_step_and_back(self):
        w = self.w
        self.refused("upgrade.from=15", self.set, "image.tag=18")
        others = {name: pod["metadata"]["uid"] for name, pod in w.pods().items() if name != "pg-2"}
        self.set(f"{UP},upgrade.start=manual,upgrade.fromBinDir=/opt/none")
        w.wait("the remedy", lambda: "correct upgrade.fromBinDir" in json.dumps([c.get("lastState") for c in w.pods()["pg-2"]["status"]["initContainerStatuses"]]), 120, 1)
        self.assertEqual({name: w.pods()[name]["metadata"]["uid"] for name in others}, others)
        self.set("upgrade.fromBinDir=")
        w.kubectl("delete", "pod", "pg-2", "--ignore-not-found")
        self.rolled()
        self.serves(15)
        self.drill_and_test()
        self.agent("upgrade", "--check")
        self.refused("has not been upgraded", self.set, "upgrade.from=")
        self.helm("rollback", "1")
        self.rolled()
        self.assertEqual({c["image"] for pod in w.pods().values() for c in pod["spec"]["containers"]}, {"docker.io/library/postgres:15"})
        self.serves(15)
        self.nothing_is_lost()

    def test_to_the_end(self):
        w = self.w
        self.set(UP)
        # Not `rollout status`: the held member is not ready.
        w.wait("three new pods", lambda: ["previous" in json.dumps(pod["spec"]) for pod in w.pods().values()] == [True] * 3, 300, 0.5)
        since = procs.now_ns()
        self.serves(18)
        say(f"the longest time without a write: {self.load.closed(since, procs.now_ns()):.1f} s")
        self.agent("status")
        held = json.loads(w.bed.get("configmap", "pg-mainstay", NAMESPACE)["data"]["state"])["upgrade"]["held"]
        w.wait(f"pg-r without {held}", lambda: self.readers() == set(w.pods()) - {held} and len(self.readers()) == 2)
        self.refused("mainstay upgrade --finish", self.set, "upgrade.from=")
        self.refused("mainstay upgrade --undo", self.helm, "rollback", "1")
        self.helm("rollback", "2")  # ends pending-rollback
        self.backed_up(2)
        self.drill_and_test()
        self.assertEqual(self.alarming(), [])
        self.agent("upgrade", "--finish")
        w.wait_well()
        self.agent("status")
        self.set("upgrade.from=")
        self.rolled()
        self.assertNotIn("previous", json.dumps([pod["spec"] for pod in w.pods().values()]))
        self.serves(18)
        self.nothing_is_lost()

    def test_undone(self):
        w = self.w
        self.set(f"{UP},upgrade.start=manual")
        self.rolled()
        self.serves(15)
        self.load.stop()  # the undoing discards later writes
        w.wait_well()
        self.agent("upgrade")
        self.assertGreaterEqual(int(w.wait("an answer", lambda: w.engine.sql(w, w.service, "SHOW server_version_num", "n1"))[0][0]), 180000)
        self.agent("upgrade", "--undo", "--accept-loss")
        w.wait_well()
        self.agent("status")
        self.set("image.tag=15,upgrade.from=")
        self.rolled()
        self.nothing_is_lost()


if __name__ == "__main__":
    try:
        cluster.check_here()
        if not all(os.path.exists(os.path.join(layout.images_dir(), f"{name}.tar")) for name in Both.images):
            raise layout.CannotHere("images are missing: ./dev image agent pause postgres postgres-18")
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    procs.unwind_on_signals()
    unittest.main()
