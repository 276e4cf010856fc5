#!/usr/bin/env python3
"""Writes the dashboards of panels.py for Grafana and for Perses.

They go into the library chart. Every engine's chart has that, and Helm keeps no file of a dependency in a release's Secret."""
import argparse
import json
from pathlib import Path

import for_grafana
import for_perses
from panels import DASHBOARDS

FOLDER = Path(__file__).resolve().parents[2] / "helm" / "mainstay" / "dashboards"


def files() -> dict[Path, str]:
    return {FOLDER / viewer / f"{dashboard.name}.json": json.dumps(render(dashboard), indent=1) + "\n"
            for viewer, render in (("grafana", for_grafana.render), ("perses", for_perses.render)) for dashboard in DASHBOARDS}


if __name__ == "__main__":
    argparse.ArgumentParser(description=__doc__).parse_args()
    for path, text in files().items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
