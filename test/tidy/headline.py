#!/usr/bin/python3
"""The README's figures are those that the benchmarks recorded in docs/benchmarks.json and docs/pods.json. `--write` copies them there."""
import json
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "bench"))

import marks

BEGIN, END = "<!-- figures: begin (written by test/tidy/headline.py --write) -->\n", "<!-- figures: end -->\n"
FAULTS = (("the server is killed", "kill-server", "crash"), ("the primary's machine dies", "node-power", "node_death"), ("planned switchover", "switchover", "switchover"))


def recorded(name):
    return json.loads((ROOT / "docs" / name).read_text(encoding="utf-8"))


def figures():
    bench, pods = recorded("benchmarks.json"), {r["case"]: r for r in recorded("pods.json")["postgresql"]["results"]}
    lines = ["| PostgreSQL, time without writes | through a Kubernetes Service | directly | directly, `profile: fast` |", "|---|---|---|---|"]
    budgets = json.loads((ROOT / "bench" / "budgets.json").read_text(encoding="utf-8"))["outage_s"]
    for title, case, step in FAULTS:
        service = max(pods[case].get(client, 0) for client in ("kept_s", "fresh_s", "pool_s")), pods[case].get("goal_s")
        direct = ((bench["outage"][setup][step]["median_s"], budgets[setup][step]) for setup in ("default/quorum", "fast/quorum"))
        lines.append(f"| {title} | " + " | ".join(f"{seconds:.1f} s{marks.missed(seconds, goal)}" for seconds, goal in (service, *direct)) + " |")
    runs = bench["outage"]["default/quorum"]["crash"]["runs"]
    return "\n".join([*lines, "", "The first column is the slowest client of [one run in pods](docs/RELIABILITY.md#pods-on-kubernetes), among them pools that pause for a second;",
                      "clients that retry at once [wait less](docs/BENCHMARKS.md#through-the-service).",
                      f"The others are [medians of {runs} runs](docs/BENCHMARKS.md), all on {bench['machine']['cpus']} cores.",
                      f"An idle agent takes {bench['memory']['idle']['agent_rss_mib']:.1f} MiB.", ""])


def main():
    path = ROOT / "README.md"
    old = path.read_text(encoding="utf-8")
    new = old[:old.index(BEGIN)] + BEGIN + figures() + old[old.index(END):]
    if "--write" in sys.argv:
        path.write_text(new, encoding="utf-8")
    elif new != old:
        sys.exit("README.md does not have the figures that were measured last: test/tidy/headline.py --write")


if __name__ == "__main__":
    main()
