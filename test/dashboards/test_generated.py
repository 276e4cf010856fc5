#!/usr/bin/env python3
"""The generated dashboards, without a server."""
import unittest

import asking
import generate

ENGINES = ("postgresql", "redis", "rabbitmq")


class Generated(unittest.TestCase):
    def test_they_are_current(self):
        files = generate.files()
        self.assertEqual(set(generate.FOLDER.glob("*/*")), set(files))
        for path, text in files.items():
            self.assertTrue(path.read_text(encoding="utf-8") == text, f"{path} is out of date: run monitoring/dashboards/generate.py")

    def test_no_panel_hides_another(self):
        for dashboard in generate.DASHBOARDS:
            panels = asking.load("grafana", dashboard.name)["panels"]
            cells = [(x, y) for at in (p["gridPos"] for p in panels) for x in range(at["x"], at["x"] + at["w"]) for y in range(at["y"], at["y"] + at["h"])]
            self.assertEqual(len(cells), len(set(cells)), dashboard.name)
            self.assertEqual(len(asking.load("perses", dashboard.name)["spec"]["panels"]), sum(p["type"] != "row" for p in panels), dashboard.name)

    def test_the_fleet_names_only_metrics_that_an_engines_test_finds_in_a_scrape(self):
        self.assertEqual(asking.metrics_of("fleet").difference(*map(asking.metrics_of, ENGINES)), {"up"})


if __name__ == "__main__":
    unittest.main()
