#!/usr/bin/env python3
"""The README's figures are those that the benchmarks recorded in docs/*.json and docs/BENCHMARKS.md. `--write` copies them there.
No page sets a figure beside a goal: goals are in bench/budgets.json and in what the benchmarks print."""
import json
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
BEGIN, END = "<!-- figures: begin (written by test/tidy/headline.py --write) -->\n", "<!-- figures: end -->\n"
# Its title, its row in the table of the Service, and its key in the figures of the peers.
FAULTS = (("the server is killed", "the server is killed", "kill"), ("its machine dies", "the node loses power", "node_death"),
          ("planned switchover", "`mainstay switchover`", "switchover"))
# A row's title, and a pattern for its contender.
POSTGRESQL = (("**PostgreSQL with Mainstay**", "mainstay default"), ("with Patroni", "patroni .* 30/10/10"),
              ("with Patroni at its shortest timings", "patroni .* 20/1/3"))
REDIS = (("**Redis with Mainstay**", "mainstay default"), ("with Mainstay and `profile: fast`", "mainstay fast"), ("with Sentinel", "sentinel 30000"),
         ("with Sentinel and `down-after-milliseconds 1000`", "sentinel 1000"))
GOAL = re.compile(r"\*\*missed\*\*|\(goal\b|\| goal \||Missed goal")


def recorded(name):
    return json.loads((ROOT / "docs" / name).read_text(encoding="utf-8"))


def through_service(fault):
    """The median of ./dev bench --service."""
    table = (ROOT / "docs" / "BENCHMARKS.md").read_text(encoding="utf-8").split("<!-- service: ")[1]
    row = next(line for line in table.splitlines() if line.startswith("| PostgreSQL") and fault in line)
    return row.split(" | ")[3].split()[0]


def rows(name, contenders, digits):
    """Of ./dev bench --peers, with as many digits as docs/BENCHMARKS.md shows."""
    result = recorded(name)["result"]
    for title, pattern in contenders:
        found = [r for *_, fault in FAULTS for who, r in result[fault].items() if re.fullmatch(pattern, who)]
        if len(found) != len(FAULTS):
            sys.exit(f"docs/{name} does not have one figure of '{pattern}' for each fault of the README's table")
        yield f"| {title} | " + " | ".join(f"{r['outage_s']['median']:.{digits}f}" for r in found) + " |"


def figures():
    bench = recorded("benchmarks.json")
    redis = recorded("peers_redis.json")["result"]["beside"]["mainstay default"]["agent"]
    crash, death, switchover = (through_service(case) for _, case, _ in FAULTS)
    return "\n".join([
        "| seconds without writes | " + " | ".join(title for title, *_ in FAULTS) + " |", "|---" * (len(FAULTS) + 1) + "|",
        *rows("peers_failover.json", POSTGRESQL, 1), *rows("peers_redis.json", REDIS, 2), "",
        "These are medians from the comparisons [with Patroni](docs/BENCHMARKS.md#failovers-beside-patroni) and "
        "[with Sentinel](docs/BENCHMARKS.md#redis-beside-sentinel), which also count lost writes.",
        f"They have small databases on {bench['machine']['cpus']} cores, clients that connect directly, and default timings unless the row names others.",
        f"[Through a Kubernetes Service](docs/BENCHMARKS.md#through-the-service), PostgreSQL's three figures are {crash}, {death} and {switchover} s.",
        "Outages are longer under load, and for [a driver's pool that pauses between attempts](docs/RELIABILITY.md#pods-on-kubernetes).",
        f"An idle agent takes {bench['memory']['idle']['agent_rss_mib']:.1f} MiB beside PostgreSQL, and {redis['rss_mib']:.1f} MiB beside Redis.", ""])


def main():
    path = ROOT / "README.md"
    old = path.read_text(encoding="utf-8")
    new = old[:old.index(BEGIN)] + BEGIN + figures() + old[old.index(END):]
    if "--write" in sys.argv:
        path.write_text(new, encoding="utf-8")
    elif new != old:
        sys.exit("README.md does not have the figures that were measured last: test/tidy/headline.py --write")
    if pages := [page.name for page in (path, *sorted((ROOT / "docs").glob("*.md"))) if GOAL.search(page.read_text(encoding="utf-8"))]:
        sys.exit(f"{', '.join(pages)}: publish the figure without its goal")


if __name__ == "__main__":
    main()
