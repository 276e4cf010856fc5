#!/usr/bin/env python3
"""Converted manifests start on the test bed as they are, and a logical backup is made.

usage: test_pods.py [FILE...]    other manifests than its own; the nodes get all images of build/images then
"""
import json
import pathlib
import sys
import unittest

from converting import ROOT, convert, manifest

sys.path.insert(0, str(ROOT / "test" / "kube"))
import layout
from bed import Bed, pod_ready

FILES = [pathlib.Path(name) for name in sys.argv[1:]]
OWN = [manifest("zalando", "{numberOfInstances: 2, postgresql: {version: '18'}, volume: {size: 1Gi}, enableLogicalBackup: true,"
                           " users: {shop: []}, databases: {shop: shop}}"),
       manifest("spotahome", "{redis: {replicas: 2, image: 'redis:8.8'}}")]
AGENT = {"repository": "docker.io/mainstay/agent", "tag": "dev", "pullPolicy": "Never"}


def has_backups(listed):
    found = json.loads(listed or "{}")
    return found.get("dumps") and any(archive["backups"] for archive in found["archives"])


class Pods(unittest.TestCase):
    def start(self, bed, namespace, chart, converted):
        path = pathlib.Path(bed.layout.dir, "values.yaml")
        path.write_text(converted.text)
        bed.helm("install", "db", str(ROOT / "helm" / chart), "-n", namespace, "--create-namespace", "-f", str(path),
                 *(f"--set=mainstay.image.{key}={value}" for key, value in AGENT.items()))

        def members():
            return bed.get("pods", namespace=namespace, selector="app.kubernetes.io/component=database")
        bed.wait("all members are ready", lambda: sum(map(pod_ready, members())) == converted.values["instances"], 360, 2)
        return members()[0]["metadata"]["name"]

    def test_they_start(self):
        archives = sorted(pathlib.Path(layout.images_dir()).glob("*.tar"))
        images = [str(a) for a in archives if ".oci" not in a.name and (FILES or a.stem in ("agent", "postgres-18", "redis-8.8"))]
        try:
            bed = Bed.up(3, images=images)
        except layout.CannotHere as e:
            print("skipped:", e)
            raise SystemExit(layout.EXIT_CANNOT)
        with bed:
            for number, source in enumerate(FILES or OWN):
                converted = convert(source)
                (chart, _, values), = converted.releases()
                namespace = f"converted-{number}"

                def mainstay(*words):
                    return bed.kubectl("-n", namespace, "exec", member, "-c", "mainstay", "--", "mainstay", *words, check=False)
                try:
                    member = self.start(bed, namespace, chart, converted)
                    if "dumps" in values.get("backup", {}):
                        bed.wait("a dump and a base backup", lambda: has_backups(mainstay("backup", "list", "-o", "json")), 240, 3)
                        print(mainstay("backup", "list"))
                    print(mainstay("status"))
                finally:
                    print(bed.kubectl("-n", namespace, "get", "pods,pvc,services"), flush=True)
                # The nodes have no room for all of them at once.
                bed.kubectl("-n", namespace, "delete", "statefulsets,pods", "--all", "--force", "--grace-period=0", "--wait=false")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
