#!/usr/bin/env python3
"""A namespace is restored into a second Kubernetes while the original runs, with the same names, passwords and backup storage, and with
the original's members within its reach: docs/KUBERNETES.md, A copy of the namespace.

Status 3: this machine has no API server or helm (./dev kube build).
"""
import os
import pathlib
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import layout
from kubecluster import CORE, FULL, KubeCluster

import base
from archive_case import as_user
from base import BOUND


def restore(original, copy):
    """As a backup tool does it: the volumes one after the other, and the objects without their uids."""
    lock = original.lock_object()
    for m in original.members:
        m.pause_database()
        try:
            subprocess.run(["cp", "-a", os.path.dirname(m.data_dir), copy[m.name].home], check=True, timeout=BOUND)
        finally:
            m.resume_database()
        os.remove(os.path.join(copy[m.name].data_dir, "postmaster.pid"))  # in a pod of its own it names nobody
    subprocess.run(["cp", "-a", original.password_file, copy.password_file], check=True, timeout=BOUND)
    lock["metadata"] = {key: lock["metadata"][key] for key in ("name", "labels", "annotations")}
    copy.api.create(f"{CORE}/configmaps", lock)


def warnings(member):
    return " ".join((member.status() or {}).get("warnings", []))


def archive_of(member):
    return (member.status() or {}).get("archive") or {}


class Copy(unittest.TestCase):
    def test_becomes_a_cluster_of_its_own_and_leaves_the_originals_backups_alone(self):
        with KubeCluster(2, profile="default") as original, KubeCluster(2, profile="fast") as copy:
            storage = pathlib.Path(original.scratch.path, "backups")
            storage.mkdir()
            original.own(storage)
            for c in (original, copy):
                c.overrides.update({"backup/url": f"file://{storage}", "backup/lag": "1s"})
            original.start().prepare()
            first = original.wait_ready()
            first.sql("CREATE TABLE orders AS SELECT 'before' AS made")
            original.wait("a base backup", lambda: archive_of(first).get("newest_backup"), BOUND)
            restore(original, copy)

            second = copy.start().wait_ready()
            first.sql("INSERT INTO orders VALUES ('original')")
            second.sql("INSERT INTO orders VALUES ('copy')")
            self.assertEqual(first.sql("SELECT made FROM orders ORDER BY 1"), [("before",), ("original",)])
            self.assertEqual(second.sql("SELECT made FROM orders ORDER BY 1"), [("before",), ("copy",)])
            self.assertEqual(first.superuser("SELECT count(*) FROM pg_stat_replication"), "1")
            for m in copy.members:
                self.assertNotIn(m.peer, original.lock_object()["data"]["state"])
            original.wait("the original is content", lambda: first.ctl("status", "--check=all", check=False).returncode == 0, BOUND)

            self.assertIn("it is a copy of the cluster with the lock db/pg-mainstay", warnings(second))
            copy.wait("the copy keeps no WAL for the original's archive", lambda: second.superuser(
                "SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'mainstay_archive%'") == "0", BOUND)
            for verb in (["backup"], ["backup", "dump"], ["backup", "--expire", "1h"]):
                argv = as_user(copy.user) + [os.path.join(copy.bin, "mainstay"), *verb, "--config", second.config_file]
                out = subprocess.run(argv, capture_output=True, text=True, timeout=BOUND, cwd="/", env=copy.environment(), check=False)
                self.assertIn("it is a copy", out.stderr, verb)
            self.assertEqual([path.name for path in (storage / FULL).iterdir()], [archive_of(first)["id"]])
            self.assertEqual(list(storage.rglob("*.history")), [])

            # The original is gone for good, and the copy takes its place.
            former = archive_of(first)["id"]
            for m in original.members:
                m.kill_all()
            copy.api.patch(f"{CORE}/configmaps/{FULL}-mainstay", {"metadata": {"annotations": {"mainstay.io/copy-of": None}}})
            copy.wait("the copy makes backups", lambda: archive_of(copy.wait_primary()).get("newest_backup"), BOUND)
            self.assertNotEqual(archive_of(copy.wait_primary())["id"], former)
            for m in copy.members:
                copy.wait("nobody calls it a copy", lambda m=m: "copy" not in warnings(m), BOUND)


if __name__ == "__main__":
    try:
        layout.find("kube-apiserver", assets=True), layout.find("etcd", assets=True), layout.find("helm"), layout.find("kubectl")
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    base.main()
