#!/usr/bin/env python3
"""Copies of the backups of RabbitMQ's definitions, with one real broker: docs/BACKUP_RETENTION.md and docs/BACKUP_STORAGE.md.
With MAINSTAY_RELEASED_BUILD, the build folder of an earlier release, the agent is rolled back to that release in the end."""
import json
import os
import shutil
import signal
import subprocess
import unittest

import procs
from archive_case import PRIVATE, PUBLIC
from locked_minio import LockedMinio
from rabbit_agents import RabbitAgents
from rabbit_beside import AGENT, Beside
from rabbit_servers import wait


class Copies(unittest.TestCase):
    def setUp(self):
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        self.addCleanup(scratch.close)
        self.agents = RabbitAgents(scratch, term_wait=0)
        self.addCleanup(self.agents.close)
        self.pod = Beside(self.agents.servers, name="old", number=4)
        self.addCleanup(self.pod.close)
        self.key = self.pod.write("key", PRIVATE, 0o600)
        self.first = self.folder("first")
        self.pod.overrides["backup"] = {"url": "file://" + self.first, "recipients": [PUBLIC]}
        self.pod.add_user_at_boot()
        self.pod.start()
        self.pod.wait_state("running")

    def folder(self, name):
        path = os.path.join(self.pod.home, name)
        os.mkdir(path)
        self.pod.own(path)
        return path

    def reload(self, **backup):
        self.pod.overrides["backup"].update(backup)
        self.pod.write_config()
        status, said = self.agents.mainstay(self.pod, "reload", "old")
        self.assertEqual(status, 0, said)

    def read(self, storage, *words, cluster="shop"):
        return subprocess.check_output([AGENT, "broker", *words, "--url", "file://" + storage, "--cluster", cluster], text=True, timeout=60)

    def listed(self, storage):
        return json.loads(self.read(storage, "backups", "-o", "json"))

    def years(self, storage):
        """Of the ordinary backups and of the long-term ones, without the present year's."""
        listed = self.listed(storage)
        times = [b["time"] for b in listed["backups"]], [b["taken"] for b in listed.get("long_term", [])]
        return tuple([time[:4] for time in kind if time < "2020"] for kind in times)

    def test_a_life(self):
        wait("a backup", lambda: self.listed(self.first)["backups"], 90)
        newest = os.path.join(self.first, self.listed(self.first)["backups"][0]["object"])
        for year in (2001, 2002, 2003):
            shutil.copy(newest, old := f"{os.path.dirname(newest)}/definitions-{year}0101T000000.000Z.json.zst.age")
            self.pod.own(old)
        tried = json.loads(self.read(self.first, "retention", "--keep", "720h", "--yearly", "3", "-o", "json"))
        self.assertEqual([name[12:16] for name in tried["deleted_backups"]], ["2001", "2002"])
        self.assertEqual([b["action"] for b in tried["long_term"]], ["copy"] * 3)
        self.assertEqual(self.years(self.first), (["2001", "2002", "2003"], []))
        self.pod.overrides["rabbitmq/backup_interval"] = "20s"
        second = os.path.join(self.pod.home, "second")
        self.reload(second={"url": "file://" + second}, long_term={"yearly": 3})
        self.pod.wait_told("The second storage file:", timeout=90)
        self.folder("second")
        wait("the rule is applied", lambda: self.years(self.first) == (["2003"], ["2002", "2003"]), 90)
        name = "shop/long-term/" + self.listed(self.first)["long_term"][0]["backup"]
        self.assertIn("vhosts", json.loads(self.read(self.first, "fetch", "--to", "-", "--identity", self.key, cluster=name)))
        wait("the second storage catches up", lambda: self.years(second) == (["2003"], ["2002", "2003"]), 90)
        said = subprocess.check_output([AGENT, "broker", "retention", "--yearly", "2", "--config", self.pod.config_file], text=True, timeout=60)
        self.assertRegex(said, r"(?s)20020101.* delete.*In the second storage.*20020101.* delete")
        self.reload(long_term={"yearly": 2})
        wait("the first storage's retention", lambda: self.years(self.first) == (["2003"], ["2003"]), 90)
        self.reload()
        wait("the second storage's retention", lambda: self.years(second) == (["2003"], ["2003"]), 90)
        shutil.move(self.first, self.folder("away"))
        self.assertIn("vhosts", json.loads(self.read(second, "fetch", "--to", "-", "--identity", self.key)))
        if released := os.environ.get("MAINSTAY_RELEASED_BUILD"):
            self.a_released_agent_leaves_them(released, second)

    def a_released_agent_leaves_them(self, build, storage):
        self.pod.agent.kill()
        shutil.copy(*(os.path.join(storage, self.listed(storage)["backups"][0]["object"].replace("-2003", year)) for year in ("-2003", "-2004")))
        self.pod.programs = procs.copy_binaries(procs.find_build(build), os.path.join(self.pod.home, "released")) + "/mainstay", self.pod.programs[1]
        self.pod.overrides["backup"] = {"url": "file://" + storage}
        self.pod.start_agent()
        wait("it deletes the original", lambda: self.years(storage)[0] == ["2004"], 90)
        self.assertEqual(self.years(storage)[1], ["2003"])

    def test_object_lock_and_a_new_cluster_from_the_second_storage(self):
        minio = LockedMinio(self, self.folder("minio"), self.pod.own)

        def stored(prefix, part):
            return {key for key in minio.keys_of("Version") - minio.keys_of("DeleteMarker") if key.startswith(prefix) and part in key}
        wait("a backup", lambda: self.listed(self.first)["backups"], 90)
        folder = os.path.dirname(self.listed(self.first)["backups"][0]["object"])
        for year in (2001, 2002):
            self.assertEqual(minio.ask("PUT", f"/first/{folder}/definitions-{year}0101T000000.000Z.json.zst.age", "old")[0], 200)
        self.pod.node.ctl("add_vhost", "orders")
        self.reload(**minio.storage("first"), second=minio.storage("second"), long_term={"yearly": 1})
        wait("the retention has run", lambda: not stored("first/", "definitions-2001"), 90)
        self.reload()
        wait("the second storage has all", lambda: stored("second/", "long-term.json") and len(stored("second/", "")) == len(stored("first/", "")), 90)
        self.pod.wait_green()
        os.kill(self.pod.beam(), signal.SIGKILL)
        self.pod.close()
        minio.assert_written_once()
        for key in stored("first/", ""):
            minio.delete(key)
        new = Beside(self.agents.servers, name="new", number=5, overrides={"restore": {"cluster": "shop", "identity": self.key, **minio.storage("second")}})
        self.addCleanup(new.close)
        new.add_user_at_boot()
        new.start()
        new.wait_state("running")
        wait("the definitions are restored", lambda: "orders" in new.node.ctl("list_vhosts"), 90, 2)


if __name__ == "__main__":
    unittest.main()
