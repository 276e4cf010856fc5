#!/usr/bin/env python3
"""The values with which a chart takes over a release of Bitnami's. test/helm/test_bitnami.py installs them."""
import unittest

from converting import convert, manifest
from test_values import Case


class Adoption(Case):
    def test_a_parents_values_adopt_its_release(self):
        converted = convert("{postgresql: {auth: {username: blog, password: hunter2a, userName: x}, direct: {host: ''}, metrics: {enabled: false}, architecture: replication,"
                            " readReplicas: {replicaCount: 2}, primary: {persistence: {existingClaim: mine}, extendedConfiguration: work_mem = 8MB}},"
                            " redis: {commonConfiguration: save 60 1}}")
        self.holds(converted, {
            "postgresql/bitnami": {"enabled": True, "parentKeys": ["direct", "auth.userName"]}, "postgresql/instances": 1, "postgresql/uid": 1001,
            "postgresql/auth/password": "hunter2a", "postgresql/direct": {"host": ""}, "postgresql/primary/persistence/existingClaim": "mine",
            "postgresql/primary/service/ports/postgresql": 5432, "postgresql/postgresql/parameters": {"work_mem": "8MB"},
            "redis/redis/parameters": {"save": "60 1", "appendonly": "no", "maxmemory": "0"}})
        self.assertFalse({"metrics", "readReplicas", "persistence", "resources"} & set(converted.at("postgresql")))
        self.assertEqual(converted.verdicts["postgresql.primary.persistence.existingClaim"], "taken")
        self.assertIn("set instances to 3", converted.report)
        self.assertNotIn("hunter2a", converted.report)

    def test_brokers_are_adopted_all_at_once(self):
        converted = convert("rabbitmq: {replicaCount: 3, auth: {password: hunter2a, existingErlangSecret: own, vhost: shop}, extraPlugins: rabbitmq_shovel, initContainers: [],"
                            " resources: {limits: {memory: 512Mi}}, image: {tag: 3.13.7-debian-12-r5}}")
        self.holds(converted, {
            "rabbitmq/bitnami": {"enabled": True, "parentKeys": ["auth.vhost"]}, "rabbitmq/replicaCount": 3, "rabbitmq/instances": 1, "rabbitmq/persistence": {"size": "8Gi"},
            "rabbitmq/auth": {"username": "user", "password": "hunter2a", "existingErlangSecret": "own", "vhost": "shop"}, "rabbitmq/resources/requests/memory": "512Mi",
            "rabbitmq/rabbitmq": {"additionalPlugins": ["rabbitmq_management", "rabbitmq_shovel"]}, "rabbitmq/image/tag": "3.13.7-debian-12-r5"})
        self.assertNotIn("set instances", converted.report)
        self.assertNotIn("hunter2a", converted.report)

    def test_a_tag_keeps_its_c_library(self):
        for tag in ("17.6-bookworm", "17.6.0", "17.6.0-debian-12-r4"):
            self.holds(convert(f"image: {{tag: {tag}}}", "--bitnami", "postgresql", "--adopt"), {"image/tag": tag})

    def test_one_member_waits_for_no_replica(self):
        converted = convert("postgresql: {architecture: replication, readReplicas: {replicaCount: 2}, replication: {synchronousCommit: 'on', numSynchronousReplicas: 2}}")
        self.assertNotIn("durability", converted.text)
        self.assertIn("also set mainstay.durability=strict and mainstay.syncCount=2", " ".join(converted.report.split()))

    def test_mirrors_stay_and_digests_go(self):
        for image, expected in (("registry: docker.io, repository: bitnamilegacy/postgresql", {}),
                                ("registry: mirror.example, repository: hub/bitnami/postgresql", {"registry": "mirror.example", "repository": "hub/library/postgres"}),
                                ("registry: mirror.example/hub", {"registry": "mirror.example/hub", "repository": "library/postgres"}),
                                ("registry: ghcr.io, repository: acme/database", {}),
                                ("repository: hub/bitnami/postgresql", {"repository": "hub/library/postgres"})):
            with self.subTest(image):
                self.holds(convert(f"postgresql: {{image: {{{image}, tag: '16.4.0@sha256:{'0' * 64}'}}}}"), {"postgresql/image": {**expected, "tag": "16.4.0"}})

    def test_the_owner_of_the_files_stays(self):
        converted = convert("postgresql: {primary: {containerSecurityContext: {runAsUser: 1234}, podSecurityContext: {fsGroup: 99}}}")
        self.holds(converted, {"postgresql/uid": 1234, "postgresql/gid": 99})

    def test_extra_objects_stay(self):
        claim = {"kind": "PersistentVolumeClaim", "metadata": {"name": "{{ .Release.Name }}-data"}}
        self.holds(convert(f"postgresql: {{extraDeploy: [{claim}]}}"), {"postgresql/extraDeploy": [claim]})

    def test_the_report_promises_only_data_that_stay(self):
        self.assertIn("keeps its data", convert("redis: {architecture: standalone}").report)
        for values in ("postgresql: {namespaceOverride: data}", "postgresql: {primary: {persistence: {enabled: false}}}", "redis: {master: {persistence: {enabled: false}}}",
                       "rabbitmq: {persistence: {enabled: false}}"):
            self.assertNotIn("keeps its data", convert(values).report)
        self.holds(convert("postgresql: {namespaceOverride: data}"), {"postgresql/namespaceOverride": "data"})

    def test_adoption_on_request_or_never(self):
        self.assertNotIn("bitnami", convert("auth: {database: blog}").values)
        self.holds(convert("auth: {database: blog}", "--adopt"), {"bitnami/enabled": True, "auth/database": "blog"})
        for values, words in (("redis: {sentinel: {enabled: true}}", "with Sentinel"), ("rabbitmq: {clustering: {addressType: ip}}", "node names"),
                              ("rabbitmq: {replicaCount: 3, clustering: {enabled: false}}", "no cluster"), ("rabbitmq: {persistence: {subPath: queues}}", "default folder"),
                              ("postgresql: {image: {tag: 12.20.0}}", "from 13 on"),
                              ("postgresql: {postgresqlUsername: blog}", "too old"), ("postgresql: {primary: {persistence: {subPath: db}}}", "default folder")):
            with self.subTest(values):
                self.assertNotIn("bitnami:", convert(values).text)
                self.assertRegex(convert(values).report, f"The old one cannot be adopted: .*{words}")
                self.assertEqual(convert(values, "--adopt").status, 2)
        self.assertEqual([convert(manifest("zalando", "{}"), "--adopt").status, convert("auth: {database: blog}", "--adopt", "--new-cluster").status], [2, 2])


if __name__ == "__main__":
    unittest.main()
