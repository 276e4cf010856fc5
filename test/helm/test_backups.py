#!/usr/bin/python3
"""Keys and certificates of PostgreSQL's backups reach whoever needs them, at a path that is mounted. No API server."""
import os
import unittest

from everyvalues import config_of
from helmcase import Case, by_name, find, sets

RECIPIENTS = ["age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj", "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"]
BACKUP = {"backup.url": "s3://bucket/db", "backup.existingSecret": "keys", "backup.drill.schedule": "0 4 * * 0"}


class Backups(Case):
    def render(self, values):
        objects = self.helm.template(*sets({**BACKUP, **values}))
        self.config = config_of(objects)
        member = find(objects, "StatefulSet")["spec"]["template"]["spec"]
        drill = find(objects, "CronJob")["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        self.pods = {"mainstay": (member, by_name(member["initContainers"], "mainstay")), "drill": (drill, by_name(drill["containers"], "drill"))}

    def of_drill(self, option):
        return [word.partition("=")[2] for word in self.pods["drill"][1]["command"] if word.startswith(option + "=")]

    def source(self, container, path):
        """Secret and key that the container finds at that path."""
        pod, container = self.pods[container]
        [volume] = [m["name"] for m in container["volumeMounts"] if m["mountPath"] == os.path.dirname(path)]
        return by_name(pod["volumes"], volume)["secret"]["secretName"], os.path.basename(path)

    def test_recipients(self):
        """Without them the drill would store its dump in the clear."""
        self.render({"backup.drill.dump": True, **{f"backup.recipients[{i}]": key for i, key in enumerate(RECIPIENTS)}})
        self.assertEqual(self.config["backup"]["recipients"], RECIPIENTS)
        self.assertEqual(self.of_drill("--recipient"), RECIPIENTS)

    def test_the_drills_private_key(self):
        self.render({"backup.drill.identitySecret": "private"})
        self.assertEqual([self.source("drill", path) for path in self.of_drill("--identity")], [("private", "identity")])
        self.assertNotIn("private", [v.get("secret", {}).get("secretName") for v in self.pods["mainstay"][0]["volumes"]])

    def test_restore(self):
        self.render({"restore.cluster": "orders", "restore.time": "2026-12-23T14:03:00Z", "restore.identitySecret": "private"})
        restore = self.config["restore"]
        self.assertEqual((restore["cluster"], restore["time"]), ("orders", "2026-12-23T14:03:00Z"))
        self.assertEqual(self.source("mainstay", restore["identity"]), ("private", "identity"))
        self.assertEqual(self.of_drill("--identity"), [])

    def test_authorities(self):
        """They come from the Secret, also for a login without keys."""
        keyless = {"backup.url": "s3://bucket/db?login=pod-identity", "backup.caKey": "ca.crt"}
        self.assertIn("backup.caKey needs backup.existingSecret", self.helm.refusal(*sets(keyless)))
        self.render(keyless)
        self.assertEqual(self.source("mainstay", self.config["backup"]["ca"]), ("keys", "ca.crt"))
        self.assertEqual([self.source("drill", path) for path in self.of_drill("--ca")], [("keys", "ca.crt")])


if __name__ == "__main__":
    unittest.main(warnings="ignore")
