#!/usr/bin/env python3
"""The connection pool in the chart: rendered, and in a real API server without nodes."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from everyvalues import EveryValues, config_of, copied_secrets
from helmcase import CHART, HERE, ROOT, Case, containers, find, pods, sets, yaml
from test_gitops import Live, values

PROGRAM = Path(os.environ.get("MAINSTAY_BUILD", f"{ROOT}/build/quick"), "agent/mainstay")
ON = {"pool.enabled": True}


def template(objects, name="pg-pool", kind="StatefulSet"):
    return find(objects, kind, name)["spec"]["template"]


def settings(objects, name="pg-pool"):
    return yaml.safe_load(find(objects, "ConfigMap", name)["data"]["pool.yaml"])


class Rendered(Case):
    def render(self, given=None, **more):
        return self.helm.template("--kube-version", "1.34.0", *sets({**ON, **(given or {})}), **more)

    def rendered(self, *_flags, job):
        """The flags only add the renewal, which the tests of each chart cover."""
        return [self.render(job=job)]

    test_restricted = EveryValues.test_restricted_contexts_of_every_container
    test_resources = EveryValues.test_resources_of_every_container

    def test_it_restarts_no_member_and_its_settings_change_no_pod(self):
        on = self.render()
        changed = self.render({"pool.instances": 3, "pool.size": 5, "pool.parameters.log_stats": False, "pool.parameters.server_lifetime": 10000000, "instances": 5})
        self.assertEqual(template(on, "pg"), template(self.helm.template(), "pg"))
        self.assertEqual(template(on), template(changed))
        self.assertEqual(find(on, "StatefulSet", "pg-pool")["spec"]["updateStrategy"], {"type": "OnDelete"})
        self.assertEqual(settings(changed)["parameters"], {"log_stats": "0", "server_lifetime": "10000000"})
        self.assertEqual((config_of(changed)["postgresql"]["pools"], settings(changed)["members"][4]), (3, "pg-4.pg-members:5432"))

    def test_no_selector_takes_it_for_a_member(self):
        objects = self.render({"mainstay.podMonitor.enabled": True, "mainstay.podMonitor.tls": True})
        pool, member = (template(objects, name)["metadata"]["labels"] for name in ("pg-pool", "pg"))
        self.assertNotIn("mainstay.io/cluster", pool)
        own = []
        for o in objects:
            selector = o.get("spec", {}).get("selector") or o.get("spec", {}).get("podSelector")
            if selector and selector.get("matchLabels", selector).items() <= pool.items():
                self.assertFalse(selector.get("matchLabels", selector).items() <= member.items())
                own.append((o["kind"], o["metadata"]["name"]))
        self.assertCountEqual(own, [(kind, "pg-pool") for kind in ("StatefulSet", "Service", "PodDisruptionBudget", "NetworkPolicy", "PodMonitor")])
        self.assertNotIn("https", str(find(objects, "PodMonitor", "pg-pool")))

    def test_each_kind_has_pods_and_a_service_of_its_own(self):
        before = self.render({"pool.size": 5, "pool.nodeSelector.for": "pools"})
        objects = self.render({"pool.size": 5, "pool.nodeSelector.for": "pools", "pool.session.enabled": True, "pool.session.instances": 3, "pool.replicas.enabled": True,
                               "pool.replicas.mode": "session", "pool.replicas.nodeSelector.disk": "none", "pool.hold": "6s"})
        self.assertEqual([template(objects), template(objects, "pg"), settings(objects)], [template(before), template(before, "pg"), settings(before)])
        self.assertLessEqual({"pools": 2, "session_pools": 3, "replica_pools": 2, "pool_hold": "6s"}.items(), config_of(objects)["postgresql"].items())
        names = ("pg-pool", "pg-pool-session", "pg-pool-ro")
        self.assertEqual([(s.get("mode"), s.get("target"), s["size"]) for s in (settings(objects, name) for name in names)],
                         [(None, None, 5), ("session", "primary", 15), ("session", "replicas", 20)])
        self.assertEqual([template(objects, name)["spec"]["nodeSelector"] for name in names], [{"for": "pools"}, {"for": "pools"}, {"disk": "none"}])
        for name in names:
            selector = find(objects, "Service", name)["spec"]["selector"].items()
            self.assertEqual([other for other in (*names, "pg") if selector <= template(objects, other)["metadata"]["labels"].items()], [name])
            self.assertIn(f"'{name}-1'", str(find(objects, "Role", "pg")))
            self.assertIn(str(find(objects, "StatefulSet", name)["spec"]["selector"]["matchLabels"]), str(find(objects, "NetworkPolicy", "pg")))

    def test_a_session_pool_alone(self):
        objects = self.render({"pool.enabled": False, "pool.session.enabled": True})
        self.assertCountEqual([o["metadata"]["name"] for o in objects if o["kind"] == "StatefulSet"], ["pg", "pg-pool-session"])
        self.assertLessEqual({"pools": 0, "session_pools": 2}.items(), config_of(objects)["postgresql"].items())
        self.assertIn("pg-pool-password", str(template(objects, "pg-pool-session")))
        self.assertIn("another Service", self.helm.refusal(*sets({**ON, "pool.session.enabled": True, "pool.session.service.name": "pg-pool"})))

    def test_it_has_no_token_and_only_its_own_password(self):
        for given, secret, others in (({}, "pg-pool-password", {"pg-pool-ca"}), ({"pool.existingSecret": "own", "tls.enabled": False}, "own", set())):
            objects = self.render(given)
            spec = template(objects)["spec"]
            self.assertEqual({v["secret"]["secretName"] for v in spec["volumes"] if "secret" in v}, {secret, "pg-server-tls", *others})
            self.assertNotIn("serviceAccount", str(spec))
            self.assertIs(spec["automountServiceAccountToken"], False)
            self.assertIn({"secret": secret, "key": "password", "path": config_of(objects)["postgresql"]["pool_password_file"]}, copied_secrets(objects))
        self.assertIn("pg-pool-password", str(template(self.render({"mainstay.rbac.secrets": False}), "pg")))

    def test_tls_to_the_members(self):
        for given, mode in (({}, None), ({"pool.verifyCa": False}, "require"), ({"tls.enabled": False}, "prefer"),
                            ({"tls.enabled": True, "postgresql.parameters.ssl": False}, "prefer")):
            objects = self.render(given)
            self.assertEqual((settings(objects)["tls"].get("server_mode"), "tls.ca=" in str(template(objects))), (mode, mode is None))
        managed = self.render({"tls.certManager.enabled": True, "tls.certManager.issuerRef.name": "company", "pool.service.name": "bouncer"})
        self.assertIn("bouncer.db.svc", find(managed, "Certificate")["spec"]["dnsNames"])

    def test_a_pod_that_started_without_tls_gets_the_certificate_later(self):
        def volume(objects):
            return next(v["secret"] for v in template(objects)["spec"]["volumes"] if v["name"] == "server-tls")
        off, on = self.render({"tls.enabled": False}), self.render()
        self.assertEqual(volume(off), {**volume(on), "optional": True})
        self.assertEqual(["cert" in settings(o)["tls"] for o in (off, on)], [False, True])
        self.assertEqual(["server_mode=prefer" in str(template(o)) for o in (off, on)], [True, False])

    def test_it_is_no_way_around_the_policy_for_clients(self):
        for strict in (False, True):
            objects = self.render({"networkPolicy.strict": strict, "networkPolicy.clients[0].podSelector.matchLabels.app": "shop"})

            def admitted(name, port):
                return [peer["podSelector"]["matchLabels"] for rule in find(objects, "NetworkPolicy", name)["spec"]["ingress"]
                        if any(p.get("port", 0) <= port <= p.get("endPort", p.get("port", 0)) for p in rule["ports"]) for peer in rule["from"]]
            self.assertEqual(admitted("pg-pool", 6432)[1:], [{"app": "shop"}])
            self.assertIn(find(objects, "StatefulSet", "pg-pool")["spec"]["selector"]["matchLabels"], admitted("pg", 5432))
            self.assertEqual(find(objects, "NetworkPolicy", "pg-pool")["spec"]["egress"] != [{}], strict)

    def test_placement(self):
        members = {"nodeSelector.for": "db"}
        self.assertEqual(template(self.render(members))["spec"]["nodeSelector"], {"for": "db"})
        self.assertEqual(template(self.render({**members, "pool.nodeSelector.disk": "none"}))["spec"]["nodeSelector"], {"disk": "none"})
        objects = self.render({**members, "pool.placement": "node"})
        self.assertNotIn("nodeSelector", template(objects, kind="DaemonSet")["spec"])
        self.assertEqual(find(objects, "Service", "pg-pool")["spec"]["trafficDistribution"], "PreferSameNode")

    def test_a_mirror_and_openshift(self):
        for c in containers(dict(pods(self.render({"global.imageRegistry": "example.org", "uid": None, "gid": None})))["pg-pool"]):
            self.assertTrue(c["image"].startswith("example.org/"), c["image"])
            self.assertNotIn("runAsUser", c["securityContext"])

    def test_reused_values_of_a_chart_without_a_pool(self):
        reused = shutil.copytree(CHART, f"{self.scratch.name}/reused")
        released = yaml.safe_load(Path(HERE, "released.yaml").read_text(encoding="utf-8"))["values"]["postgresql"]
        Path(reused, "values.yaml").write_text(yaml.safe_dump(released), encoding="utf-8")
        self.assertEqual(self.helm.template(*sets(ON), chart=reused), self.helm.template("-f", f"{reused}/values.yaml", *sets(ON)))

    def test_refusals(self):
        for key, value, words in (("postgresql.hba[0]", "host all all 10.0.0.0/8 reject", "address 10.0.0.0/8"), ("pool.placement", "node", "since Kubernetes 1.34"),
                                  ("postgresql.hba[0]", "hostnossl all all all reject", "tls.required=true"), ("pool.parameters.pool_mode", "session", "pool.session.enabled"),
                                  ("postgresql.databases.a.owner", "mainstay_pool", "the pool's own"), ("pool.service.name", "pg-ro", "another Service"),
                                  ("pool.image.tag", "v1.25.2-p0", "1.26.1 or newer"), ("mainstay.image.tag", "0.2.0", "newer agent"), ("pool.size", 0, "size")):
            self.assertIn(words, self.helm.refusal("--kube-version", "1.33.0", *sets({**ON, key: value})))

    def test_it_refuses_the_same_hba_lines_as_the_agents(self):
        objects = self.render()
        for line, refused in (('host "a b" bob all reject', False), ("hostssl replication bob 10.0.0.0/8 md5", False), ("host all all ::/0 md5", False),
                              ("hostssl all all all md5", True), ("hostnossl all bob all md5", True), ("host all all samenet md5", True)):
            config, path = config_of(objects), Path(self.scratch.name, "agent.yaml")
            config["postgresql"]["hba"] = [line]
            path.write_text(yaml.safe_dump(config), encoding="utf-8")
            answers = (subprocess.run([PROGRAM, "config", "check", "--config", path], capture_output=True, text=True, timeout=60, check=False),
                       self.helm.run("template", "pg", CHART, *sets({**ON, "postgresql.hba[0]": line}), check=False))
            self.assertEqual(["postgresql.hba[0]" in answer.stderr for answer in answers], [refused] * 2, line)


class Installed(Live):
    def test_the_users_keys_come_and_go_and_the_password_stays(self):
        more = {**ON, "postgresql.users.app.secretKeys.URL": r"\{poolUri}", "postgresql.users.dba.options[0]": "superuser",
                "pool.session.enabled": True, "pool.replicas.enabled": True}
        self.sync(CHART, *values(CHART))
        before = self.data()
        self.sync(CHART, *values(CHART, more))
        data = self.data()
        app = data["pg-user-app"]
        self.assertEqual([app["poolUri"], app["URL"]], [before["pg-user-app"]["uri"].replace("@pg.", "@pg-pool.")] * 2)
        self.assertEqual([app["sessionPoolUri"], app["replicaPoolUri"]], [app["poolUri"].replace("@pg-pool.", f"@pg-pool-{kind}.") for kind in ("session", "ro")])
        self.assertNotIn("poolUri", data["pg-user-dba"])
        self.assertEqual(data["pg-pool-ca"]["ca.crt"], before["pg-user-app"]["ca.crt"])
        self.sync(CHART, *values(CHART))
        self.assertEqual(self.data()["pg-user-app"], before["pg-user-app"])
        self.sync(CHART, *values(CHART, ON))
        self.assertEqual(self.data()["pg-pool-password"], data["pg-pool-password"])

    def test_its_pods_can_start_with_each_way_of_secrets(self):
        for given in ({"tls.required": True}, {"mainstay.secretsJob": False}, {"tls.enabled": False}, {"pool.placement": "node", "pool.verifyCa": False}):
            with self.subTest(given), tempfile.TemporaryDirectory() as root:
                self.setUp()
                self.apply(CHART, {**ON, **given, "mainstay.image.repository": "example.org/agent"})
                spec = (self.items("apis/apps/v1/statefulsets") | self.items("apis/apps/v1/daemonsets"))["pg-pool"]["spec"]["template"]["spec"]

                def here(text):
                    return text.replace("/etc/mainstay", root).replace("/run/mainstay-pool", f"{root}/run").replace("$(POD_NAME)", "pg-pool-0")
                for volume in spec["volumes"]:
                    Path(root, volume["name"]).mkdir()
                    if volume.get("secret", {}).get("optional"):
                        continue
                    for item in volume.get("secret", {}).get("items", ()):
                        Path(root, volume["name"], item["path"]).write_text(self.data()[volume["secret"]["secretName"]][item["key"]], encoding="utf-8")
                Path(root, "config/pool.yaml").write_text(here(self.items("api/v1/configmaps")["pg-pool"]["data"]["pool.yaml"]), encoding="utf-8")
                subprocess.run([PROGRAM, *map(here, spec["initContainers"][0]["command"][1:])], check=True, timeout=60)
                self.assertTrue(Path(root, "run/pgbouncer.ini").exists())


if __name__ == "__main__":
    unittest.main(warnings="ignore")
