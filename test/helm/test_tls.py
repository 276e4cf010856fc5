#!/usr/bin/env python3
"""The servers' certificate and the renewal: rendered, and in a real API server without nodes."""
import unittest
from pathlib import Path
from subprocess import run

from everyvalues import agent_environment, config_of
from helmcase import CHART, COORDINATOR, RABBITMQ, REDIS, Case, find, jobs, of_the_renewal, sets
from test_gitops import Live, values

MANAGED = {"tls.certManager.enabled": True, "tls.certManager.issuerRef.name": "company"}
RENEW = {"tls.renew": True}
APP = {"postgresql.databases.app.owner": "app"}


def served(objects):
    """The Secrets that the database's container has."""
    spec = find(objects, "StatefulSet")["spec"]["template"]["spec"]
    mounted = {m["name"] for m in spec["containers"][0]["volumeMounts"]}
    return [v["secret"]["secretName"] if "secret" in v else v["projected"]["sources"][0]["secret"]["name"]
            for v in spec["volumes"] if v["name"] in mounted and {"secret", "projected"} & set(v)]


class Rendered(Case):
    def render(self, chart, given, **more):
        return self.helm.template(*sets(given), chart=chart, **more)

    def test_pods_of_the_former_revision_are_not_told_of_files_that_they_lack(self):
        for chart in (CHART, REDIS):
            objects = self.render(chart, {})
            self.assertEqual(served(objects), ["pg-server-tls"])
            self.assertNotRegex(str(config_of(objects)), "server-tls|redis-tls|required")
            self.assertRegex(str(agent_environment(objects)), "PARAMETERS_(SSL_CERT_FILE|TLS-CERT-FILE)")

    def test_it_does_not_come_unasked_where_it_would_break_something(self):
        for chart, given in ((CHART, {"postgresql.hba[0]": "hostnossl all bob all reject"}), (CHART, {"postgresql.parameters.ssl_cert_file": "/own"}),
                             (REDIS, {"redis.parameters.tls-port": 7000}), (REDIS, {"extraContainers[0].name": "stunnel", "extraContainers[0].ports[0].containerPort": 6380}),
                             (REDIS, {"mainstay.secretsJob": False, "mainstay.tls.existingSecret": "own"})):
            with self.subTest(given):
                self.assertEqual(served(self.render(chart, given)), [])
                self.assertEqual(served(self.render(chart, {**given, "tls.enabled": True})), ["pg-server-tls"])
        self.assertEqual(served(self.render(CHART, {"postgresql.hba[0]": "hostnossl all all all reject"})), ["pg-server-tls"])

    def test_ports_of_redis(self):
        plain, tls, outside = {6379: "tcp-redis"}, {6380: 6380}, {"service.primary.type": "LoadBalancer"}
        for given, expected in (({}, plain | tls), ({"tls.enabled": False}, plain), (outside, plain), ({**outside, "tls.enabled": True}, plain | tls),
                                ({"service.primary.port": 6380}, {6380: "tcp-redis"})):
            self.assertEqual({p["port"]: p["targetPort"] for p in find(self.render(REDIS, given), "Service", "pg")["spec"]["ports"]}, expected, given)
        (port,) = find(self.render(REDIS, {"tls.required": True}), "StatefulSet")["spec"]["template"]["spec"]["containers"][0]["ports"]
        self.assertEqual((port["name"], port["containerPort"]), ("tcp-redis", 6380))

    def test_no_name_is_a_role(self):
        spec = find(self.render(CHART, {**MANAGED, "tls.names[0]": "192.0.2.1", "tls.names[1]": "2001:db8::1"}, release="admin", namespace="mainstay"), "Certificate")["spec"]
        self.assertLessEqual({"server.admin.mainstay", "admin.mainstay.svc", "*.admin-members.mainstay.svc"}, set(spec["dnsNames"]))
        self.assertNotIn("admin.mainstay", spec["dnsNames"])
        self.assertEqual(spec["ipAddresses"], ["192.0.2.1", "2001:db8::1"])

    def test_the_certificate_has_a_subject_and_the_chosen_key(self):
        """With a SelfSigned issuer, Java refuses a certificate without a subject."""
        for chart in (CHART, REDIS):
            spec = find(self.render(chart, MANAGED), "Certificate")["spec"]
            self.assertEqual(spec["subject"], {"organizations": ["Mainstay"]})
            self.assertEqual(spec["privateKey"], {"algorithm": "ECDSA", "size": 256, "rotationPolicy": "Always"})
        chosen = {"tls.certManager.subject.countries[0]": "NL", "tls.certManager.privateKey.algorithm": "RSA"}
        spec = find(self.render(CHART, {**MANAGED, **chosen}), "Certificate")["spec"]
        self.assertEqual((spec["subject"], spec["privateKey"]), ({"countries": ["NL"]}, {"algorithm": "RSA", "rotationPolicy": "Always"}))
        self.assertIn("algorithm", self.helm.refusal(*sets({**MANAGED, "tls.certManager.privateKey.size": 4096})))

    def test_refusals(self):
        for given, words in (({"tls.names[0]": "Agent.pg.mainstay"}, "would be a role"), ({"tls.names[0]": "*.pg.mainstay"}, "would be a role"),
                             ({"tls.existingSecret": "pg-tls"}, "the agents' key"), ({**MANAGED, "postgresql.serverTlsSecret": "own"}, "two sources"),
                             ({"tls.names[0]": "db:5432"}, "names"), ({"tls.required": True, "postgresql.parameters.ssl": "off"}, "ssl is off"),
                             ({"tls.enabled": False, "tls.required": True}, "remove either"), ({"tls.required": True, "mainstay.image.tag": "0.2.0"}, "0.3 or later")):
            self.assertIn(words, self.helm.refusal(*sets(given)))

    def test_the_renewal_creates_nothing_and_has_no_password_of_the_members(self):
        """It reaches the users' Secrets only where somebody else may change the CA."""
        for given, rules in ((RENEW, [(["pg-server-ca", "pg-server-tls", "pg-server-trust", "pg-tls"], ["get", "patch"])]),
                             (MANAGED, [(["pg-server-trust", "pg-user-default", "pg-tls"], ["get", "patch"]), (served(self.render(REDIS, MANAGED)), ["get"])])):
            self.assertEqual([(r["resourceNames"], r["verbs"]) for r in find(self.render(REDIS, given, job=True), "Role", "pg-renew")["rules"]], rules)

    def test_the_renewal_comes_only_where_upgrades_may_be_too_rare(self):
        for chart, given, expected in ((CHART, {}, False), (RABBITMQ, {}, False), (COORDINATOR, {"clusters[0].name": "x"}, False),
                                       (CHART, {"tls.days": 3649}, True), (RABBITMQ, {"mainstay.tls.days": 90}, True), (CHART, {"tls.existingSecret": "own", **APP}, True),
                                       (COORDINATOR, {"clusters[0].name": "x", "tls.days": 90}, True), (REDIS, {**MANAGED, "tls.renew": False}, False)):
            with self.subTest(given):
                self.assertEqual(any(map(of_the_renewal, self.render(chart, given, job=True))), expected)

    def test_the_monitor_uses_tls_only_if_asked(self):
        for asked in (False, True):
            (endpoint,) = find(self.render(CHART, {"mainstay.podMonitor.enabled": True, "mainstay.podMonitor.tls": asked}), "PodMonitor")["spec"]["podMetricsEndpoints"]
            self.assertEqual(endpoint.get("tlsConfig"), {"ca": {"secret": {"name": "pg-server-tls", "key": "ca.crt"}}, "serverName": "pg.db.svc"} if asked else None)


class Installed(Live):
    def renew(self, *due):
        for name in due:
            self.patch(name, {"metadata": {"annotations": {"mainstay.io/renew-at": "0"}}})
        cron = self.items("apis/batch/v1/cronjobs")["pg-renew"]
        return jobs.execute(self.server.api, {**cron, "spec": cron["spec"]["jobTemplate"]["spec"]})

    def verifies(self, verifier, holder):
        ca = Path(self.scratch.name, "ca.crt")
        ca.write_text(verifier["ca.crt"], encoding="utf-8")
        return run(["openssl", "verify", "-CAfile", ca], input=holder["tls.crt"], text=True, capture_output=True, timeout=20, check=False).returncode == 0

    def test_a_ca_that_helm_made_is_extended_and_reaches_the_users_with_an_upgrade(self):
        self.sync(REDIS, *values(REDIS, secretsJob=False))
        self.sync(REDIS, *values(REDIS, RENEW))
        before = self.data()
        self.assertEqual((self.renew()[0], self.data()), (0, before))
        self.assertEqual(self.renew("pg-server-ca")[0], 0)
        self.assertEqual(self.data()["pg-user-default"], before["pg-user-default"])
        self.sync(REDIS, *values(REDIS, RENEW))
        after = self.data()
        self.assertNotEqual(after["pg-server-ca"], before["pg-server-ca"])
        self.assertEqual(after["pg-user-default"], {**before["pg-user-default"], "ca.crt": after["pg-server-ca"]["tls.crt"]})
        self.assertTrue(self.verifies(before["pg-user-default"], after["pg-server-tls"]) and self.verifies(after["pg-user-default"], before["pg-server-tls"]))
        self.assertFalse(self.verifies(after["pg-tls"], after["pg-server-tls"]))

    def test_the_renewal_gets_no_password_and_the_users_ca_outlasts_it(self):
        for job in (False, True):
            self.setUp()
            self.sync(CHART, *values(CHART, RENEW, secretsJob=job))
            expiry = run(["openssl", "x509", "-noout", "-checkend", str(99 * 365 * 86400)], input=self.data()["pg-user-app"]["ca.crt"],
                         text=True, capture_output=True, timeout=20, check=False)
            self.assertEqual(expiry.returncode, 0, expiry.stdout)
        renewal = self.server.api.as_token(self.server.api.service_account_token(self.namespace, "pg-renew"))
        readable = [name for name in self.data() if renewal.request("GET", f"/api/v1/namespaces/{self.namespace}/secrets/{name}")[0] == 200]
        self.assertEqual(readable, ["pg-server-ca", "pg-server-tls", "pg-tls"])

    def test_without_the_cronjob_an_upgrade_renews(self):
        self.sync(CHART, *values(CHART))
        before = self.data()
        self.patch("pg-server-tls", {"metadata": {"annotations": {"mainstay.io/renew-at": "0"}}})
        self.sync(CHART, *values(CHART))
        self.assertEqual((self.items("apis/batch/v1/cronjobs"), [name for name, data in self.data().items() if data != before[name]]), ({}, ["pg-server-tls"]))

    def test_a_missing_secret_of_a_user_holds_up_no_renewal(self):
        self.server.api.create(f"/api/v1/namespaces/{self.namespace}/secrets", {"metadata": {"name": "own"}, "stringData": {"ca.crt": "own"}})
        self.sync(CHART, *values(CHART, {"tls.existingSecret": "own"}))
        self.server.api.delete(f"/api/v1/namespaces/{self.namespace}/secrets/pg-user-app")
        first = before = self.data()["pg-tls"]
        for _ in range(3):
            self.assertEqual(self.renew("pg-tls")[0], 0)
            after = self.data()["pg-tls"]
            self.assertTrue(self.verifies(before, after) and self.verifies(after, before))
            before = after
        self.assertEqual((after.keys(), self.verifies(after, first)), (first.keys(), False))

    def test_both_cas_are_trusted_for_a_while_after_a_change_of_the_secret(self):
        self.server.api.create(f"/api/v1/namespaces/{self.namespace}/secrets", {"metadata": {"name": "own"}, "stringData": {"ca.crt": "own"}})
        self.sync(REDIS, *values(REDIS))
        self.assertNotIn("ca.crt", self.data()["pg-server-trust"])
        self.sync(REDIS, *values(REDIS, {"tls.existingSecret": "own"}))
        self.renew()
        for name in ("pg-server-trust", "pg-user-default"):
            self.assertEqual(self.data()[name]["ca.crt"], "own\n" + self.data()["pg-server-ca"]["tls.crt"])
        self.renew("pg-server-trust", "pg-user-default")
        self.assertEqual(self.data()["pg-user-default"]["ca.crt"], "own")
        self.assertNotIn("ca.crt", self.data()["pg-server-trust"])

    def test_addresses_of_both_families(self):
        for job in (True, False):
            self.setUp()
            self.sync(CHART, *values(CHART, {"tls.names[0]": "192.0.2.1", "tls.names[1]": "2001:db8::1"}, secretsJob=job))
            names = run(["openssl", "x509", "-noout", "-ext", "subjectAltName"], input=self.data()["pg-server-tls"]["tls.crt"],
                        text=True, capture_output=True, timeout=20, check=True).stdout
            self.assertIn("DNS:192.0.2.1, IP Address:192.0.2.1, IP Address:2001:DB8:0:0:0:0:0:1", names)

    def test_the_notes_name_a_certificate_that_is_not_used(self):
        for ssl, warns in (("off", True), (False, True), ("on", False)):
            notes = self.apply(CHART, {"tls.existingSecret": "own", "postgresql.parameters.ssl": ssl}, more=("--dry-run=server",)).stdout
            self.assertEqual("does not use the certificate in own" in notes, warns)

    def test_a_coordinators_people(self):
        self.sync(COORDINATOR, *values(COORDINATOR, RENEW))
        before = self.data()
        self.renew("pg-ann")
        self.assertEqual([name for name, data in self.data().items() if data != before[name]], ["pg-ann"])

    def test_the_ca_of_cert_manager_is_copied_once_it_exists(self):
        objects = self.render(REDIS, *values(REDIS, MANAGED))
        self.kubectl("apply", objects=[o for o in objects if o["kind"] != "Certificate"])
        self.assertNotIn("mainstay: ", "".join(jobs.run_pending(self.server.api)))
        issued = find(objects, "Certificate")["spec"]["secretName"]
        self.server.api.create(f"/api/v1/namespaces/{self.namespace}/secrets", {"metadata": {"name": issued}, "stringData": {"ca.crt": "one"}})
        jobs.execute(self.server.api, find(list(filter(of_the_renewal, objects)), "Job"))
        self.assertEqual(self.data()["pg-user-default"]["ca.crt"], "one")
        self.patch(issued, {"stringData": {"ca.crt": "two"}})
        self.assertEqual((self.renew()[0], self.data()["pg-user-default"]["ca.crt"]), (0, "two"))

    def test_tls_is_offered_before_it_is_required_and_then_stays(self):
        self.apply(CHART, {"tls.enabled": False})
        self.refused(CHART, {"tls.required": True}, "Upgrade with tls.enabled=true first")
        self.apply(CHART, {"tls.enabled": True})
        self.apply(CHART, {"postgresql.hba[0]": "hostnossl all bob all reject"})
        self.assertIn("pg-server-tls", str(self.items("apis/apps/v1/statefulsets")["pg"]["spec"]))


if __name__ == "__main__":
    unittest.main(warnings="ignore")
