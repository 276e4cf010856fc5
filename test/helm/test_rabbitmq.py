#!/usr/bin/env python3
"""What helm/rabbitmq renders, beside what holds for every chart (everyvalues.py): nodes' names, cookie and passwords, definitions, ports, TLS,
memory, what restarts, rights, refusals. No API server."""
import base64
import json
import os
import re
import subprocess
import unittest

from everyvalues import EveryValues, config_of
from helmcase import RABBITMQ, REDIS, ROOT, Case, agent_secret_files, by_name, containers, find, sets, yaml

HOST = "rb-0.rb-members.db.svc"


class EveryRabbitmqValues(EveryValues, Case):
    chart, memory = RABBITMQ, True


class RabbitmqCase(Case):
    def objects(self, *args):
        return self.helm.secrets(*args, release="rb", chart=RABBITMQ)

    def spec(self, *args):
        return find(self.objects(*args), "StatefulSet")["spec"]["template"]["spec"]

    @staticmethod
    def env(container):
        return {e["name"]: e.get("value") for e in container["env"]}


class Rabbitmq(RabbitmqCase):
    """What single values do."""

    def test_agent_shim_and_broker_mean_the_same(self):
        objects = self.objects()
        spec, config = find(objects, "StatefulSet")["spec"]["template"]["spec"], config_of(objects)
        self.assertEqual([c["name"] for c in spec["initContainers"]], ["mainstay-shim", "prepare", "mainstay"])
        broker, agent = by_name(spec["containers"], "rabbitmq"), by_name(spec["initContainers"], "mainstay")
        options = dict(o.lstrip("-").split("=", 1) for o in broker["command"][1:])
        self.assertEqual(options["engine"], "rabbitmq")
        self.assertEqual(options["data-dir"], config["rabbitmq"]["data_dir"])
        self.assertEqual(options["socket"], config["shim"]["socket"])
        self.assertEqual(config["rabbitmq"]["stop_timeout"], options["stop-timeout"] + "s")
        # One name of the node: the broker's, the agent's, and what the others make of members[].peer (agent/config/convert.cc).
        names = {self.env(broker)["RABBITMQ_NODENAME"].replace("$(MAINSTAY_POD)", "rb-0"), self.env(agent)["MAINSTAY_RABBITMQ_NODE"].replace("$(MAINSTAY_NAME)", "rb-0"),
                 "rabbit@" + config["members"][0]["peer"].rpartition(":")[0]}
        self.assertEqual(names, {f"rabbit@{HOST}"})
        self.assertEqual(self.env(broker)["RABBITMQ_USE_LONGNAME"], "true")  # a short name has no dots
        self.assertEqual(self.env(broker)["RABBITMQ_DIST_PORT"], str(config["rabbitmq"]["dist_port"]))
        # The broker's home is the data directory's parent: its own tools find the cookie there.
        self.assertEqual(self.env(broker)["HOME"], os.path.dirname(config["rabbitmq"]["data_dir"]))
        self.assertEqual(agent["livenessProbe"]["httpGet"]["path"], "/livez?exclude=node")
        for name in ("livenessProbe", "readinessProbe", "startupProbe"):
            self.assertNotIn(name, broker)

    def test_all_at_once_and_a_long_end(self):
        workload = find(self.objects(), "StatefulSet")["spec"]
        self.assertEqual(workload["podManagementPolicy"], "Parallel")  # OrderedReady: the first waits for who stopped last, who is not made before it is Ready
        spec = workload["template"]["spec"]
        options = dict(o.lstrip("-").split("=", 1) for o in by_name(spec["containers"], "rabbitmq")["command"][1:])
        self.assertGreaterEqual(int(options["term-wait"]), 300)
        self.assertEqual(spec["terminationGracePeriodSeconds"], int(options["term-wait"]) + int(options["stop-timeout"]) + 15)

    def test_cookie_and_passwords_are_files_of_those_that_need_them(self):
        spec = self.spec()
        mounting = {v: [c["name"] for c in containers(spec) if v in [m["name"] for m in c["volumeMounts"]]] for v in ("cookie", "password-secret", "passwords", "definitions", "mainstay-admin")}
        self.assertEqual(mounting, {"cookie": ["mainstay"], "password-secret": ["prepare"], "passwords": ["prepare", "mainstay"], "definitions": ["prepare", "rabbitmq"],
                                    "mainstay-admin": ["mainstay"]})
        # 0440 of root, which is what Kubernetes makes of it, is what the agent takes.
        self.assertEqual(by_name(spec["volumes"], "cookie")["secret"], {"secretName": "rb-erlang-cookie", "defaultMode": 0o400, "items": [{"key": ".erlang.cookie", "path": "cookie"}]})
        objects = self.objects()
        self.assertEqual(sorted(o["metadata"]["name"] for o in objects if o["kind"] == "Secret"),
                         ["rb-agent-user", "rb-default-user", "rb-erlang-cookie", "rb-server-ca", "rb-server-tls", "rb-server-trust", "rb-tls"])
        for name in ("rb-agent-user", "rb-default-user", "rb-erlang-cookie"):
            self.assertEqual(find(objects, "Secret", name)["metadata"]["annotations"]["helm.sh/resource-policy"], "keep")
        self.assertRegex(base64.b64decode(find(objects, "Secret", "rb-erlang-cookie")["data"][".erlang.cookie"]).decode(), r"^[A-Za-z0-9]{64}$")
        uri = base64.b64decode(find(objects, "Secret", "rb-default-user")["data"]["uri"]).decode()
        self.assertRegex(uri, r"^amqp://default_user:[A-Za-z0-9]{32}@rb\.db\.svc:5672/%2f$")

    def test_given_secrets_are_used_and_none_made(self):
        objects = self.objects(*sets({"rabbitmq.cookie.existingSecret": "c", "rabbitmq.cookie.existingSecretKey": "k", "mainstay.tls.existingSecret": "t",
                                      "rabbitmq.defaultUser.existingSecret": "u", "rabbitmq.defaultUser.existingSecretKey": "p"}))
        self.assertEqual([o["metadata"]["name"] for o in objects if o["kind"] == "Secret"], ["rb-agent-user"])
        volumes = find(objects, "StatefulSet")["spec"]["template"]["spec"]["volumes"]
        self.assertEqual(by_name(volumes, "cookie")["secret"]["items"], [{"key": "k", "path": "cookie"}])
        self.assertEqual(by_name(volumes, "password-secret")["projected"]["sources"][0], {"secret": {"name": "u", "items": [{"key": "p", "path": "default"}]}})

    def test_the_prepared_users(self):
        """The script runs here: odd passwords stay what they are, files are nobody else's."""
        script = by_name(self.spec("--set", "rabbitmq.defaultUser.name=admin")["initContainers"], "prepare")["command"][2]
        home = os.path.join(self.scratch.name, "prepare")
        for folder in ("secret", "passwords", "definitions", "definitions-without-vhost", "config"):
            os.makedirs(os.path.join(home, folder), exist_ok=True)
        odd = 'a"b\\c$(id)`x` \'&/%'
        for name, text in (("secret/default", odd + "\n"), ("secret/agent", "plain"), ("config/definitions-20-chart.json", "{}")):
            with open(os.path.join(home, name), "w", encoding="utf-8") as f:
                f.write(text)
        subprocess.run(["/bin/sh", "-ec", script.replace("/etc/mainstay", home)], check=True, timeout=20)
        with open(os.path.join(home, "definitions", "10-users.json"), encoding="utf-8") as f:
            users = {u["name"]: u for u in json.load(f)["users"]}
        self.assertEqual((users["admin"]["password"], users["admin"]["tags"]), (odd, "administrator"))
        self.assertEqual((users["mainstay"]["password"], users["mainstay"]["tags"]), ("plain", ""))
        self.assertEqual(sorted(os.listdir(os.path.join(home, "definitions"))), ["10-users.json", "definitions-20-chart.json"])  # read in this order
        with open(os.path.join(home, "definitions-without-vhost", "20-chart.json"), encoding="utf-8") as f:
            rest = json.load(f)
        self.assertEqual((rest["vhosts"], [p["vhost"] for p in rest["permissions"]]), ([{"name": "_mainstay"}], ["_mainstay"]))
        for name in ("passwords/agent", "definitions/10-users.json", "definitions-without-vhost/10-users.json"):
            self.assertEqual(os.stat(os.path.join(home, name)).st_mode & 0o777, 0o600)

    def test_another_clusters_administrator_is_left_out(self):
        objects = self.objects(*sets({"rabbitmq.defaultUser.name": "admin", "rabbitmq.definitions.users[0].name": "admin", "rabbitmq.definitions.users[1].name": "bob",
                                      "rabbitmq.definitions.users[2].name": "mainstay", "rabbitmq.definitions.permissions[0].user": "admin"}))
        own = json.loads(find(objects, "ConfigMap", "rb-config")["data"]["definitions-30-own.json"])
        self.assertEqual(own, {"users": [{"name": "bob"}], "permissions": [{"user": "admin"}]})

    def test_nothing_needs_the_root_vhost(self):
        objects = self.objects("--set", "rabbitmq.defaultVhost=shop")
        config = config_of(objects)["rabbitmq"]
        self.assertEqual((config["audit_vhost"], config["parameters"]["event_exchange.vhost"]), ("shop", "shop"))
        self.assertNotIn('"/"', find(objects, "ConfigMap", "rb-config")["data"]["definitions-20-chart.json"])
        self.assertTrue(base64.b64decode(find(objects, "Secret", "rb-default-user")["data"]["uri"]).endswith(b":5672/shop"))

    def test_definitions(self):
        objects = self.objects(*sets({"rabbitmq.definitions.vhosts[0].name": "shop", "mainstay.image.tag": "0.2.0"}))
        data = find(objects, "ConfigMap", "rb-config")["data"]
        self.assertEqual(json.loads(data["definitions-30-own.json"]), {"vhosts": [{"name": "shop"}]})
        for rendered, path in ((objects, "/etc/mainstay/config/definitions-30-own.json"), (self.objects(), None)):
            agent = by_name(find(rendered, "StatefulSet")["spec"]["template"]["spec"]["initContainers"], "mainstay")
            self.assertEqual(self.env(agent).get("MAINSTAY_RABBITMQ_DEFINITIONS_FILE"), path)
        rights = {(p["user"], p["vhost"]): [p["configure"], p["write"], p["read"]] for p in json.loads(data["definitions-20-chart.json"])["permissions"]}
        with open(os.path.join(ROOT, "docs", "RABBITMQ.md"), encoding="utf-8") as f:  # the least that the agent needs, said in one place
            told = re.findall(r"set_permissions -p (\S+) mainstay '(.*?)' '(.*?)' '(.*?)'", f.read())
        self.assertEqual({("mainstay", vhost): list(three) for vhost, *three in told}, {k: v for k, v in rights.items() if k[0] == "mainstay"})
        self.assertEqual(rights[("default_user", "/")], [".*"] * 3)
        self.assertEqual(config_of(objects)["rabbitmq"]["parameters"]["load_definitions"], "/etc/mainstay/definitions")

    def test_definitions_of_a_secret(self):
        objects = self.objects(*sets({"rabbitmq.definitionsSecret.name": "export", "rabbitmq.defaultUser.name": "admin"}))
        config = config_of(objects)["rabbitmq"]
        self.assertEqual((config["definitions_file"], config["definitions_kept_users"]), ("/etc/mainstay/own-definitions/definitions.json", ["admin"]))
        spec = find(objects, "StatefulSet")["spec"]["template"]["spec"]
        self.assertEqual(by_name(spec["volumes"], "own-definitions")["secret"]["secretName"], "export")
        self.assertEqual([c["name"] for c in containers(spec) if "own-definitions" in [m["name"] for m in c["volumeMounts"]]], ["mainstay"])
        self.assertNotIn("definitions_file", config_of(self.objects())["rabbitmq"])

    def test_declarations_and_backups(self):
        plain = config_of(self.objects())["rabbitmq"]
        self.assertFalse([k for k in plain if k.startswith(("topology", "backup"))])
        values = {"rabbitmq.topology.declared.queues[0].name": "orders", "rabbitmq.topology.secrets[0]": "shop", "rabbitmq.backup.enabled": True}
        objects = self.objects(*sets(values))
        config = config_of(objects)["rabbitmq"]
        self.assertEqual((config["topology_file"], config["topology_apply"]), ("/etc/mainstay/config/topology.yaml", False))
        self.assertEqual(yaml.safe_load(find(objects, "ConfigMap", "rb-config")["data"]["topology.yaml"]), {"queues": [{"name": "orders"}]})
        self.assertEqual((config["backup_dir"], config["backup_keep"]), ("/var/lib/rabbitmq/backups", 24))
        spec = find(objects, "StatefulSet")["spec"]["template"]["spec"]
        mounts = {m["mountPath"]: m["name"] for m in by_name(spec["initContainers"], "mainstay")["volumeMounts"]}
        self.assertEqual(by_name(spec["volumes"], mounts["/etc/mainstay/users/shop"])["secret"]["secretName"], "shop")
        # What is declared may change without a restart.
        def mark(objects):
            return find(objects, "StatefulSet")["spec"]["template"]["metadata"]["annotations"]["mainstay.io/restart-config"]
        self.assertEqual(mark(objects), mark(self.objects(*sets({**values, "rabbitmq.topology.declared.queues[0].name": "others"}))))
        objects = self.objects(*sets({**values, "rabbitmq.backup.existingClaim": "shared"}))
        self.assertEqual(config_of(objects)["rabbitmq"]["backup_dir"], "/backups")
        self.assertEqual(by_name(find(objects, "StatefulSet")["spec"]["template"]["spec"]["volumes"], "backups")["persistentVolumeClaim"]["claimName"], "shared")

    def test_memory_follows_the_limit(self):
        for limit, told in (("2Gi", 2 * 2**30 * 4 // 5), ("512Mi", 429496730), ("16Gi", 14 * 2**30), ("1500M", 1200000000)):
            parameters = config_of(self.objects("--set", f"resources.limits.memory={limit}"))["rabbitmq"]["parameters"]
            self.assertAlmostEqual(int(parameters["total_memory_available_override_value"]), told, delta=1)
        own = config_of(self.objects(*sets({"rabbitmq.parameters.total_memory_available_override_value": 1000000000})))["rabbitmq"]["parameters"]
        self.assertEqual(own["total_memory_available_override_value"], "1000000000")

    def ports(self, objects, name):
        return {p["name"]: p["port"] for p in find(objects, "Service", name)["spec"]["ports"]}

    def test_ports(self):
        objects = self.objects("--set", "networkPolicy.enabled=true")
        self.assertEqual(self.ports(objects, "rb"), {"tcp-amqp": 5672, "http-management": 15672, "tcp-amqps": 5671, "https-mgmt": 15671})
        self.assertEqual(self.ports(objects, "rb-members"), {"tcp-amqp": 5672, "grpc-mainstay": 7400, "http-mainstay": 7401, "tcp-epmd": 4369, "tcp-dist": 25672})
        policy = find(objects, "NetworkPolicy", "rb")["spec"]
        self.assertEqual([[p["port"] for p in rule["ports"]] for rule in policy["ingress"]], [[5672, 7400, 4369, 25672, 6000], [7400], [5672, 15672, 5671, 15671], [7401]])
        self.assertEqual([p["port"] for p in policy["egress"][1]["ports"]], [5672, 7400, 4369, 25672, 6000])
        objects = self.objects(*sets({"rabbitmq.additionalPlugins[0]": "rabbitmq_mqtt", "service.client.port": 5673}))
        self.assertEqual(self.ports(objects, "rb"), {"tcp-amqp": 5673, "tcp-mqtt": 1883, "tcp-amqps": 5671, "tcp-mqtts": 8883})
        for values in ({"tls.enabled": False}, {"service.client.type": "LoadBalancer"}):
            self.assertEqual(self.ports(self.objects(*sets(values)), "rb"), {"tcp-amqp": 5672, "http-management": 15672})

    def test_the_brokers_certificate(self):
        spec = self.spec()
        broker, agent = by_name(spec["containers"], "rabbitmq"), by_name(spec["initContainers"], "mainstay")
        self.assertEqual(self.env(agent)["MAINSTAY_RABBITMQ_TLS_DIR"], by_name(agent["volumeMounts"], "mainstay-server-tls")["mountPath"])
        self.assertFalse([m for m in broker["volumeMounts"] if "tls" in m["name"]])
        self.assertEqual(self.env(broker)["RABBITMQ_CONF_ENV_FILE"], self.env(agent)["MAINSTAY_RABBITMQ_DATA_DIR"] + ".env")
        objects = self.objects(*sets({"tls.required": True, "ipFamily": "IPv6", "rabbitmq.additionalPlugins[0]": "rabbitmq_stream"}))
        config = config_of(objects)
        self.assertEqual((config["tls"]["required"], config["rabbitmq"]["ipv6"], config["rabbitmq"]["bind"]), (True, True, "::"))
        self.assertEqual(self.ports(objects, "rb"), {"tcp-amqps": 5671, "tcp-streams": 5551})
        self.assertRegex(base64.b64decode(find(objects, "Secret", "rb-default-user")["data"]["uri"]).decode(), "^amqps://.*:5671/")

    def test_tls(self):
        values = {"rabbitmq.tls.secretName": "cert", "networkPolicy.enabled": True}
        objects = self.objects(*sets(values))
        parameters = config_of(objects)["rabbitmq"]["parameters"]
        self.assertEqual((parameters["listeners.ssl.default"], parameters["ssl_options.certfile"]), ("5671", "/etc/rabbitmq-tls/server/tls.crt"))
        self.assertEqual(agent_secret_files(find(objects, "StatefulSet")["spec"]["template"]["spec"], "cert"), [parameters["ssl_options.certfile"]])
        self.assertNotIn("ssl_options.verify", parameters)
        self.assertEqual(self.ports(objects, "rb"), {"tcp-amqp": 5672, "tcp-amqps": 5671, "http-management": 15672, "https-mgmt": 15671})
        objects = self.objects(*sets({**values, "rabbitmq.tls.caSecretName": "ca", "rabbitmq.tls.disableNonTLSListeners": True}))
        config = config_of(objects)["rabbitmq"]
        self.assertEqual((config["parameters"]["ssl_options.verify"], config["parameters"]["ssl_options.cacertfile"]), ("verify_peer", "/etc/rabbitmq-tls/ca/ca.crt"))
        self.assertEqual(config["bind"], "127.0.0.1")  # for the agent's probe alone
        self.assertNotIn("management.tcp.port", config["parameters"])
        self.assertEqual(self.ports(objects, "rb"), {"tcp-amqps": 5671, "https-mgmt": 15671})
        self.assertEqual([p["port"] for p in find(objects, "NetworkPolicy", "rb")["spec"]["ingress"][2]["ports"]], [5671, 15671])
        self.assertTrue(base64.b64decode(find(objects, "Secret", "rb-default-user")["data"]["uri"]).decode().startswith("amqps://"))
        broker = by_name(find(objects, "StatefulSet")["spec"]["template"]["spec"]["containers"], "rabbitmq")
        self.assertEqual([m["mountPath"] for m in broker["volumeMounts"] if m["name"].startswith("tls")], ["/etc/rabbitmq-tls/server", "/etc/rabbitmq-tls/ca"])

    def test_what_restarts(self):
        def mark(*args):
            return find(self.objects(*args), "StatefulSet")["spec"]["template"]
        before = mark()
        self.assertEqual(before, mark())
        for reloaded in ({"mainstay.log.level": "debug"}, {"mainstay.metrics.maxSamples": 5}, {"service.client.port": 5673}, {"mainstay.audit.probes": True}, {"instances": 5},
                         {"rabbitmq.definitions.vhosts[0].name": "a"}):
            with self.subTest(reloaded=reloaded):
                self.assertEqual(mark(*sets(reloaded)), before)
        for restarting in ({"rabbitmq.parameters.heartbeat": 10}, {"rabbitmq.additionalPlugins[0]": "rabbitmq_mqtt"}, {"instances": 1},
                           {"rabbitmq.defaultUser.name": "b"}, {"rabbitmq.tls.secretName": "c"}):
            with self.subTest(restarting=restarting):
                self.assertNotEqual(mark(*sets(restarting)), before)

    def test_the_article(self):
        """A RabbitmqCluster: three members, volumes, resources, additionalPlugins, additionalConfig, TLS."""
        objects = self.helm.template("-f", os.path.join(RABBITMQ, "examples", "rabbitmqcluster-style.yaml"), release="rabbitmqcluster", chart=RABBITMQ)
        workload = find(objects, "StatefulSet")["spec"]
        self.assertEqual(workload["replicas"], 3)
        claim = workload["volumeClaimTemplates"][0]["spec"]
        self.assertEqual((claim["storageClassName"], claim["resources"]["requests"]["storage"]), ("fast", "20Gi"))
        self.assertEqual([c["name"] for c in workload["template"]["spec"]["containers"]], ["rabbitmq"])
        config = config_of(objects)["rabbitmq"]
        self.assertEqual(config["plugins"], ["rabbitmq_management", "rabbitmq_shovel", "rabbitmq_shovel_management"])
        self.assertEqual(config["parameters"]["vm_memory_high_watermark.relative"], "0.6")
        self.assertIn("https-mgmt", self.ports(objects, "rabbitmqcluster"))

    def test_notes(self):
        for helm in self.each():
            done = helm.run("install", "rb", RABBITMQ, "--dry-run=client", "--namespace", "db", check=False)
            if "unreachable" in done.stderr or "refused" in done.stderr:  # Helm 4 wants a server even so
                continue
            self.assertIn("rb.db.svc:5672", done.stdout)
            self.assertIn("get secret rb-default-user", done.stdout)
            self.assertIn("mainstay restart rb-0", done.stdout)


class Refusals(RabbitmqCase):
    """Mistakes are told by name, by every Helm."""

    def refused(self, values, *words):
        for helm in self.each():
            text = helm.refusal(*sets(values), chart=RABBITMQ)
            for word in words:
                self.assertIn(word, text)

    def test_typos_and_bounds(self):
        self.refused({"instnces": 2}, "instnces")
        self.refused({"rabbitmq.additionalPlugin": "a"}, "additionalPlugin")
        self.refused({"instances": 0}, "instances")
        self.refused({"resources.limits.memory": "2 GB"}, "memory")
        self.refused({"ipFamily": "IPv5"}, "ipFamily")

    def test_what_would_bootstrap_a_second_cluster(self):
        self.refused({"rabbitmq.additionalPlugins[0]": "rabbitmq_peer_discovery_k8s"}, "additionalPlugins")

    def test_what_the_chart_keeps(self):
        for name in ("load_definitions", "default_pass"):
            self.refused({f"rabbitmq.parameters.{name}": "x"}, f"rabbitmq.parameters.{name} is managed by the chart")
        self.refused({"rabbitmq.defaultUser.name": "mainstay"}, "defaultUser")
        self.refused({"rabbitmq.extraEnv[0].name": "RABBITMQ_NODENAME"}, "extraEnv")

    def test_definitions_in_two_places(self):
        self.refused({"rabbitmq.definitionsSecret.name": "export", "rabbitmq.definitions.vhosts[0].name": "shop"}, "rabbitmq.definitions are given, too")

    def test_nothing_to_apply(self):
        self.refused({"rabbitmq.topology.apply": True}, "nothing is declared")
        self.refused({"rabbitmq.topology.declared.queue[0].name": "a"}, "queue")

    def test_tls_half_done(self):
        self.refused({"rabbitmq.tls.disableNonTLSListeners": True}, "secretName")
        self.refused({"rabbitmq.tls.secretName": "a", "rabbitmq.tls.disableNonTLSListeners": True, "rabbitmq.additionalPlugins[0]": "rabbitmq_mqtt"}, "rabbitmq_mqtt")

    def test_the_end_of_a_pod(self):
        self.refused({"mainstay.terminationGracePeriodSeconds": 60}, "terminationGracePeriodSeconds")


class Shared(unittest.TestCase):
    """What the charts have in common is the same in all."""

    def test_values_and_schema(self):
        def load(chart):
            with open(os.path.join(chart, "values.yaml"), encoding="utf-8") as f, open(os.path.join(chart, "values.schema.json"), encoding="utf-8") as g:
                return yaml.safe_load(f), json.load(g)
        (one, schema), (other, their) = load(REDIS), load(RABBITMQ)
        del one["networkPolicy"]["source"], schema["properties"]["networkPolicy"]["properties"]["source"]  # RabbitMQ follows none
        del their["properties"]["bitnami"]["properties"]["checkPlugins"]  # Redis has none
        for key in ("podSecurityContext", "containerSecurityContext"):  # Bitnami's Redis has these below `master`
            names = their["properties"][key]["propertyNames"]
            names["pattern"] = names["pattern"].replace("|enabled)", ")")
        for key in sorted(set(one) & set(other) - {"mainstay", "service", "ipFamily", "backup", "restore"}):
            with self.subTest(key=key):
                self.assertEqual(schema["properties"][key], their["properties"][key])
        for key in ("quantity", "resources", "amounts", "strings", "service"):
            self.assertEqual(schema["definitions"][key], their["definitions"][key])
        for key in ("networkPolicy", "podDisruptionBudget", "updateStrategy", "topologySpreadConstraints"):
            with self.subTest(key=key):
                self.assertEqual(one[key], other[key])


if __name__ == "__main__":
    unittest.main(warnings="ignore")
