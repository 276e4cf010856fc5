#!/usr/bin/env python3
"""Under a ResourceQuota or a LimitRange, Helm succeeds or names it, and never waits. No controller runs, so the tests say what a quota has used."""
import unittest

from helmcase import CHART, COORDINATOR, RABBITMQ, REDIS, eventually
from releases import Releases

IMAGE = {"mainstay.image.repository": "example.org/agent"}
AGENT_LIMIT = {**IMAGE, "mainstay.resources.limits.cpu": "200m"}
LIMITS = {**AGENT_LIMIT, "mainstay.shim.resources.limits.cpu": "200m", "resources.limits.cpu": "1"}
# Every quota here refuses this, which shows that admission has seen it.
CANARY = {"metadata": {"name": "canary"}, "template": {"spec": {"containers": [{"name": "a", "image": "a"}]}}}


class Quotas(Releases):
    def quota(self, hard: dict[str, str], used: dict[str, str] | None = None, scopes: tuple[str, ...] = ()) -> None:
        """Without `used` it is full."""
        api, core = self.server.api, f"/api/v1/namespaces/{self.namespace}"
        none = {"count/podtemplates": "0"}
        for name, spec, status in (("team", {"hard": hard, "scopes": scopes}, used or hard), ("canary", {"hard": none}, none)):
            api.create(f"{core}/resourcequotas", {"metadata": {"name": name}, "spec": spec})
            api.patch(f"{core}/resourcequotas/{name}/status", {"status": {"hard": spec["hard"], "used": status}})
        eventually(lambda: "exceeded quota" in str(api.request("POST", f"{core}/podtemplates?dryRun=All", CANARY)))

    def test_an_install_names_the_full_quota(self) -> None:
        for chart, values, hard in ((CHART, IMAGE, {"pods": "3"}), (REDIS, IMAGE, {"requests.cpu": "1"}), (RABBITMQ, IMAGE, {"limits.memory": "8Gi"}),
                                    (COORDINATOR, {"image.repository": "example.org/agent", "clusters[0].name": "x"}, {"count/pods": "3"})):
            with self.subTest(hard=hard):
                self.setUp()
                self.quota(hard)
                self.refused(chart, values, "exceeded quota: team", *hard)

    def test_an_upgrade_names_it_and_changes_nothing(self) -> None:
        config = f"/api/v1/namespaces/{self.namespace}/configmaps/pg-config"
        self.apply(CHART, LIMITS)
        before = self.server.api.get(config)
        self.quota({"limits.cpu": "3600m"})
        self.refused(CHART, {**LIMITS, "postgresql.parameters.work_mem": "8MB"}, "exceeded quota: team, requested: limits.cpu=200m")
        self.assertEqual(self.server.api.get(config), before)

    def test_a_release_of_an_earlier_chart_keeps_its_job(self) -> None:
        self.apply(REDIS, IMAGE)
        self.server.api.patch(f"/api/v1/namespaces/{self.namespace}/configmaps/pg-config", {"metadata": {"annotations": {"mainstay.io/secrets-job": "true"}}})
        self.apply(REDIS, IMAGE)
        self.quota({"count/jobs.batch": "0"})
        self.refused(REDIS, IMAGE, "exceeded quota: team, requested: count/jobs.batch")

    def test_the_members_missing_limits_are_named(self) -> None:
        self.quota({"limits.cpu": "9"}, {"limits.cpu": "0"})
        self.refused(CHART, AGENT_LIMIT, "must specify limits.cpu for: mainstay-shim,postgres,prepare")
        self.refused(CHART, {**AGENT_LIMIT, "resources.limits.cpu": "1"}, "must specify limits.cpu for: mainstay-shim,prepare")
        self.apply(CHART, LIMITS)

    def test_the_missing_limit_of_a_new_pool_is_named(self) -> None:
        self.apply(CHART, LIMITS)
        self.quota({"limits.cpu": "9"}, {"limits.cpu": "0"})
        self.refused(CHART, {**LIMITS, "pool.enabled": True}, "must specify limits.cpu for: pgbouncer")
        self.apply(CHART, {**LIMITS, "pool.enabled": True, "pool.resources.limits.cpu": "1"})

    def test_a_limit_range_is_named(self) -> None:
        self.server.api.create(f"/api/v1/namespaces/{self.namespace}/limitranges",
                               {"metadata": {"name": "team"}, "spec": {"limits": [{"type": "Container", "max": {"cpu": "500m"}}]}})
        self.refused(REDIS, LIMITS, "maximum cpu usage per Container is 500m")

    def test_a_quota_of_secrets_is_not_tried_again(self) -> None:
        self.quota({"secrets": "2"}, {"secrets": "0"})
        output = self.apply(REDIS, IMAGE, check=False).stderr
        self.assertRegex(output, "mainstay: .*exceeded quota: team")
        self.assertNotRegex(output, "trying again: .*exceeded quota")

    def test_a_quota_of_other_pods_refuses_nothing(self) -> None:
        self.quota({"pods": "0"}, scopes=("Terminating",))
        self.apply(REDIS, IMAGE)

    def test_one_pod_is_enough_also_for_a_user_who_may_not_read_quotas(self) -> None:
        api, rbac = self.server.api, "/apis/rbac.authorization.k8s.io/v1"
        here = f"{rbac}/namespaces/{self.namespace}"
        rules = [{**rule, "resources": [kind for kind in rule["resources"] if not kind.startswith(("resourcequotas", "limitranges"))]}
                 for rule in api.get(f"{rbac}/clusterroles/system:aggregate-to-view")["rules"]]
        api.create(f"{here}/roles", {"metadata": {"name": "view"}, "rules": rules})
        api.create(f"{here}/rolebindings", {"metadata": {"name": "view"}, "subjects": [{"kind": "User", "name": "tenant"}], "roleRef": {"kind": "Role", "name": "view"}})
        api.delete(f"{here}/rolebindings/tenant-view")
        self.quota({"count/pods": "1", "count/jobs.batch": "0"}, {"count/pods": "0", "count/jobs.batch": "0"})
        self.apply(REDIS, IMAGE)
        self.refused(REDIS, {**IMAGE, "mainstay.secretsJob": True}, "exceeded quota: team, requested: count/jobs.batch")


if __name__ == "__main__":
    unittest.main(warnings="ignore")
