#!/usr/bin/env python3
"""Grafana's own schemas judge its dashboards, as generated and as a chart renders them. Grafana itself does not run here."""
import json
import pathlib
import subprocess
import tempfile
import unittest

import asking
import build
import helmcase
import layout


class Grafana(unittest.TestCase):
    maxDiff = None

    def problems(self, dashboards):
        try:
            go = build.find_go()
        except layout.CannotHere as missing:
            self.skipTest(str(missing))
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, dashboard in dashboards.items():
            (folder / name).write_text(json.dumps(dashboard))
        subprocess.run([go, "build", "-buildvcs=false", "-o", folder / "judge"], cwd=pathlib.Path(__file__).with_name("grafana"), check=True, timeout=400)
        return json.loads(subprocess.run([folder / "judge", *dashboards], cwd=folder, stdout=subprocess.PIPE, check=True, timeout=60).stdout)

    def test_they_are_valid(self):
        dashboards = {name: asking.load("grafana", name) for name in ("postgresql", "redis", "rabbitmq", "fleet")}
        self.assertEqual(self.problems({**dashboards, "release": asking.rendered("grafana", "postgresql", "orders")}), {})

    def test_the_judge_finds_a_misspelt_field(self):
        text = json.dumps(asking.load("grafana", "redis"))
        fields = ("textMode", "showPoints", "legendFormat", "cellHeight", "titleFormat")
        problems = self.problems({field: json.loads(text.replace(f'"{field}"', f'"{field}s"')) for field in fields})
        for field in fields:
            self.assertIn(f"unexpected field '{field}s'", problems.get(field, ""))


if __name__ == "__main__":
    helmcase.helms()  # without one, the suite is skipped
    unittest.main()
