"""Counts of ./dev torture --write-docs: docs/torture.json, one entry for each configuration, and the table in docs/RELIABILITY.md."""
import json
import os
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(os.path.join(ROOT, "bench"))
import marks
import origin

TEXT_FILE, JSON_FILE = os.path.join(ROOT, "docs", "RELIABILITY.md"), os.path.join(ROOT, "docs", "torture.json")
BEGIN, END = "<!-- torture: begin (written by ./dev torture --write-docs) -->", "<!-- torture: end -->"
commit_of = origin.commit_of


def row_of_lives(e):
    upgraded = f"{e['upgraded']:,} by `{e['released']}`" if e["upgraded"] else "0"
    failed, repeated = len(e["failed"]), len(e["repeated"])
    return (f"| `{e['command']}` | {e['version']} | {e['lives']:,} | {upgraded} | {e['steps']:,} | {e['restores']:,} | {failed} | {repeated} | "
            f"{e['measured']} | {', '.join(f'`{commit}`' for commit in e['commits'])} |")


def table(entries):
    text = [BEGIN, "| command | version | rounds | acknowledged | lost | given up | green statuses, all true | outage of a fault, median / worst |",
            "|---|---|---|---|---|---|---|---|"]
    ordered = sorted(entries.values(), key=lambda e: e["command"])
    faults = [e for e in ordered if "rounds" in e]
    for e in faults:
        text.append(f"| `{e['command']}` | {e['version']} | {e['rounds']:,} | {e['acknowledged']:,} | {e['lost']:,} | {e['given_up']:,} | {e['green']:,} | "
                    f"{e['median_s']:.2f} / {e['worst_s']:.1f} s |")
    text += ["", f"Measured {'; '.join(sorted({e['measured'] for e in faults}))}."]
    if backups := [e for e in ordered if "lives" in e]:
        text += ["", "| command | version | lives that passed | begun by a release | their steps | their restores | failed | repeated | date | commit |", "|---" * 10 + "|"]
        text += map(row_of_lives, backups)
    return "\n".join([*text, END])


def write(key, entry):
    try:
        with open(JSON_FILE, encoding="utf-8") as f:
            entries = json.load(f)
    except OSError:
        entries = {}
    entries[key] = {**entry, "measured": entry.get("measured", time.strftime("%F")) + (marks.steal() if "commits" in entry else origin.text())}
    marks.keep(JSON_FILE, entries)
    marks.put(TEXT_FILE, BEGIN, END, table(entries))
