#!/usr/bin/env python3
"""Whom the charts' NetworkPolicies let through."""
import os
import unittest

from helmcase import CHART, COORDINATOR, RABBITMQ, REDIS, Case, sets
from releases import MORE, Releases
from test_platform import ALL_PODS, templates

from policies import End, allows, deny_all  # of test/kube

PORTS = {CHART: (5432, [7400]), REDIS: (6379, [7400]), RABBITMQ: (5672, [7400, 4369, 25672])}
# All that `conntrack -E` showed on the test bed, from the installation on: to which ports members connect at each other, and outside of the pods
# (DNS, the API server, the backups' storage). A coordinator connected to 7400 of the members, and to the API server.
SEEN = {CHART: ([5432, 7400], [53, 6443, 44175]), REDIS: ([6379, 7400], [53, 6443]), RABBITMQ: ([4369, 7400, 25672], [53, 6443])}
OUTSIDE, STRANGER, NEIGHBOUR = End(), End("shop", {"app": "checkout"}), End("db", {"app": "checkout"})


class Rendered(Case):
    def release(self, chart, values, helm=None):
        """Its policies, and its pods by component."""
        objects = (helm or self.helm).template(*sets({**ALL_PODS[chart], **values}), chart=chart)
        ends = [End("db", t["metadata"]["labels"]) for t in templates(objects)]
        return [o for o in objects if o["kind"] == "NetworkPolicy"], {end.labels["app.kubernetes.io/component"]: end for end in ends}

    def test_a_new_release_closes_its_own_ports_and_nothing_else(self):
        coordinator = self.release(COORDINATOR, {})[1]["coordinator"]._replace(namespace="ops")
        for helm in self.each():
            for chart, (_, own) in PORTS.items():
                with self.subTest(chart=os.path.basename(chart)):
                    policies, pods = self.release(chart, {}, helm)
                    member = pods["database"]
                    near = sorted({port + step for port in (*own, PORTS[chart][0], 7401, 2, 65534) for step in (-1, 0, 1)})
                    for other in (OUTSIDE, STRANGER, NEIGHBOUR, pods["test"]):
                        self.assertEqual({port for port in near if not allows(policies, other, member, port)}, set(own))
                    self.assertTrue(all(allows(policies, member, member, port) for port in own))
                    self.assertEqual([port for port in own if allows(policies, coordinator, member, port)], [7400])
                    self.assertTrue(allows(policies, member, OUTSIDE, 389))

    def test_one_value_narrows_clients_and_egress(self):
        for chart, (port, _) in {**PORTS, COORDINATOR: (7400, [])}.items():
            with self.subTest(chart=os.path.basename(chart)):
                policies, pods = self.release(chart, {"networkPolicy.strict": True})
                server = pods.get("database") or pods["coordinator"]
                self.assertEqual([allows(policies, other, server, port) for other in (OUTSIDE, STRANGER, NEIGHBOUR)], [False, False, True])
                self.assertFalse(allows(policies, NEIGHBOUR, server, 9187))
                self.assertEqual([name for name, pod in pods.items() if allows(policies, pod, OUTSIDE, 389)], [])
                policies, _ = self.release(chart, {"networkPolicy.strict": True, r"networkPolicy.clients[0].namespaceSelector.matchLabels.kubernetes\.io/metadata\.name": "shop"})
                self.assertEqual([allows(policies, other, server, port) for other in (STRANGER, NEIGHBOUR, pods["test"])], [True, False, True])

    def test_every_pod_works_in_a_namespace_that_denies_by_default(self):
        for chart, (port, _) in {**PORTS, COORDINATOR: (7400, [])}.items():
            for values in ({}, {"networkPolicy.strict": True}, {"networkPolicy.enabled": True}):
                with self.subTest(chart=os.path.basename(chart), values=values):
                    policies, pods = self.release(chart, values)
                    server = pods.get("database") or pods["coordinator"]
                    needs = {"test": (server, port), "drill": (OUTSIDE, 443)}
                    for name, pod in pods.items():
                        self.assertTrue(allows([*policies, deny_all("db")], pod, *needs.get(name, (OUTSIDE, 6443))), name)

    def test_every_connection_that_was_seen(self):
        for strict in (False, True):
            theirs, pods = self.release(COORDINATOR, {"networkPolicy.strict": strict})
            coordinator = pods["coordinator"]
            for chart, (inside, outside) in SEEN.items():
                storage = {"backup.url": "s3://b/x?endpoint=http://192.0.2.1:44175"} if chart == CHART else {}
                policies, pods = self.release(chart, {"networkPolicy.strict": strict, **storage})
                member = pods["database"]
                flows = [*((member, member, port) for port in inside), *((member, OUTSIDE, port) for port in outside), (member, OUTSIDE, 53, "UDP"),
                         (coordinator, member, 7400), (coordinator, OUTSIDE, 6443)]
                self.assertEqual([flow for flow in flows if not allows([*policies, *theirs, deny_all("db")], *flow)], [])

    def test_streams_replicate(self):
        moved = {r"rabbitmq.parameters.stream\.replication\.port_range\.min": 4000, r"rabbitmq.parameters.stream\.replication\.port_range\.max": 4100}
        for values, first, last in (({"networkPolicy.enabled": True}, 6000, 6500), ({"networkPolicy.strict": True}, 6000, 6500),
                                    ({"networkPolicy.strict": True, **moved}, 4000, 4100)):
            policies, pods = self.release(RABBITMQ, values)
            member = pods["database"]
            self.assertEqual([port for port in (first - 1, first, last, last + 1) if allows(policies, member, member, port)], [first, last])
            self.assertFalse(allows(policies, NEIGHBOUR, member, first))

    def test_the_storages_port(self):
        for url, ports in (("s3://b/x", [443]), ("s3://b/x?endpoint=http://minio.s3:9000&region=a", [9000]), ("s3://b/x?endpoint=http://minio", [80]),
                           ("gs://b/x?login=metadata", [80, 443])):
            policies, pods = self.release(CHART, {"networkPolicy.strict": True, "networkPolicy.apiServer[0].ipBlock.cidr": "10.0.0.1/32", "backup.url": url})
            for pod in (pods["database"], pods["drill"]):
                self.assertEqual([port for port in (80, 443, 9000) if allows(policies, pod, OUTSIDE, port)], ports, url)

    def test_every_engine_reaches_the_storage(self):
        for chart in PORTS:
            policies, pods = self.release(chart, {"networkPolicy.strict": True, "backup.url": "s3://b/x?endpoint=http://minio:9000", "backup.existingSecret": "k"})
            self.assertEqual({name for name, pod in pods.items() if allows([*policies, deny_all("db")], pod, OUTSIDE, 9000)}, {"database", "drill"} & set(pods))

    def test_off(self):
        self.assertEqual([p for p in self.release(CHART, {"networkPolicy.enabled": False})[0] if "secrets" not in p["metadata"]["name"]], [])
        self.assertIn("networkPolicy.enabled is false", self.helm.refusal(*sets({"networkPolicy.enabled": False, "networkPolicy.strict": True})))


class Installed(Releases):
    def has_policy(self):
        return self.server.api.request("GET", f"/apis/networking.k8s.io/v1/namespaces/{self.namespace}/networkpolicies/pg")[0] == 200

    def test_only_a_release_that_began_with_the_default_policy_has_it(self):
        for chart in (RABBITMQ, COORDINATOR):
            with self.subTest(chart=os.path.basename(chart)):
                self.setUp()
                self.apply(chart, ALL_PODS[chart])
                self.apply(chart, {**ALL_PODS[chart], **MORE})
                self.assertTrue(self.has_policy())
                # As a chart from before 0.2.0 left it.
                path = f"/api/v1/namespaces/{self.namespace}/configmaps/pg-config"
                config = self.server.api.get(path)
                del config["metadata"]["annotations"]["mainstay.io/default-policy"]
                self.assertEqual(self.server.api.request("PUT", path, config)[0], 200)
                for _ in range(2):
                    self.assertIn("older than the default NetworkPolicy", self.apply(chart, {**ALL_PODS[chart], **MORE}).stdout)
                    self.assertFalse(self.has_policy())
                self.apply(chart, {**ALL_PODS[chart], "networkPolicy.strict": True})
                self.assertTrue(self.has_policy())


if __name__ == "__main__":
    unittest.main(warnings="ignore")
