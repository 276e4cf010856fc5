#!/usr/bin/env python3
"""The dashboards' ConfigMaps."""
import json
import pathlib
import unittest

from helmcase import CHART, LIBRARY, RABBITMQ, REDIS, Case, sets

ON = {"dashboards.enabled": True}


def generated(viewer, name):
    return json.loads(pathlib.Path(LIBRARY, "dashboards", viewer, f"{name}.json").read_text(encoding="utf-8"))


def dashboards(helm, values, **where):
    """(metadata of the ConfigMap, name of the file, dashboard)"""
    return [(o["metadata"], name, json.loads(text)) for o in helm.template(*sets(values), **where) if o["kind"] == "ConfigMap"
            for name, text in o["data"].items() if name.startswith("mainstay-") and name.endswith(".json")]


class Dashboards(Case):
    def test_each_chart_has_its_own_and_the_fleets(self):
        for helm in self.each():
            for chart in (CHART, REDIS, RABBITMQ):
                self.assertEqual(dashboards(helm, {}, chart=chart), [])
                (metadata, _, own), (_, _, fleet) = dashboards(helm, {**ON, "dashboards.fleet": True}, chart=chart)
                self.assertEqual((metadata["name"], metadata["namespace"], metadata["labels"]["grafana_dashboard"]), ("pg-dashboard", "db", "1"))
                self.assertEqual(own["panels"], generated("grafana", pathlib.Path(chart).name)["panels"])
                self.assertEqual([(v["name"], v["type"], v["query"]) for v in own["templating"]["list"]],
                                 [("datasource", "datasource", "prometheus"), ("namespace", "constant", "db"), ("cluster", "constant", "pg")])
                self.assertEqual({**fleet, "uid": "", "title": ""}, {**generated("grafana", "fleet"), "uid": "", "title": ""})

    def test_releases_have_nothing_in_common_that_must_be_unique(self):
        values = {**ON, "dashboards.fleet": True, "dashboards.allClusters": True, "dashboards.namespace": "monitoring"}
        found = [d for namespace, release in (("a", "b-c"), ("a-b", "c"), ("a", "c"), ("n" * 63, "r" * 37))
                 for d in dashboards(self.helm, values, namespace=namespace, release=release)]
        self.assertEqual({metadata["namespace"] for metadata, _, _ in found}, {"monitoring"})
        for names in zip(*((metadata["name"], file, d["uid"], d["title"]) for metadata, file, d in found)):
            self.assertEqual(len(set(names)), 8, names)
        self.assertLessEqual(max(len(d["uid"]) for _, _, d in found), 40, "Grafana's limit")
        self.assertEqual(found[0][2]["templating"], generated("grafana", "postgresql")["templating"])

    def test_what_the_sidecar_is_told(self):
        [(metadata, _, d)] = dashboards(self.helm, {**ON, "dashboards.labels.grafana_dashboard": True, "dashboards.labels.team": 7,
                                                    "dashboards.annotations.grafana_folder": "Databases", "dashboards.datasource": "thanos"})
        self.assertEqual((metadata["labels"]["grafana_dashboard"], metadata["labels"]["team"]), ("true", "7"))
        self.assertEqual(metadata["annotations"], {"grafana_folder": "Databases"})
        self.assertEqual(d["templating"]["list"][0]["current"]["value"], "thanos")

    def test_perses(self):
        values = {**ON, "dashboards.viewer": "perses", "dashboards.datasource": "thanos"}
        [(metadata, _, d)] = dashboards(self.helm, values)
        self.assertEqual((metadata["labels"]["perses.dev/resource"], metadata["labels"].get("grafana_dashboard"), d["metadata"]["project"]), ("true", None, "db"))
        self.assertEqual(d["spec"]["panels"], generated("perses", "postgresql")["spec"]["panels"])
        self.assertEqual([v["spec"].get("value") or v["spec"]["defaultValue"] for v in d["spec"]["variables"]], ["thanos", "db", "pg"])
        self.assertEqual(dashboards(self.helm, {**values, "dashboards.project": "all"})[0][2]["metadata"]["project"], "all")

    def test_as_a_dependency(self):
        values = {"cache.dashboards.enabled": True, "queue.dashboards.enabled": True, "cache.fullnameOverride": "cache"}
        found = dashboards(self.helm, values, chart=self.application((REDIS, "cache"), (REDIS, "queue")))
        self.assertEqual(len({d["uid"] for _, _, d in found}), 2)

    def test_refusals(self):
        self.assertIn("only Perses has projects", self.helm.refusal(*sets({**ON, "dashboards.project": "all"})))
        self.assertIn("viewer", self.helm.refusal(*sets({**ON, "dashboards.viewer": "kibana"})))


if __name__ == "__main__":
    unittest.main(warnings="ignore")
