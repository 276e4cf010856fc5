"""Writes what bench/peers_failover.py measured: docs/peers_failover.json, and the table between the marks in docs/BENCHMARKS.md."""
import os

import marks
import origin

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
TEXT_FILE = os.path.join(ROOT, "docs", "BENCHMARKS.md")
JSON_FILE = os.path.join(ROOT, "docs", "peers_failover.json")
BEGIN, END = "<!-- failover peers: begin (written by ./dev bench --peers failover --write-docs) -->", "<!-- failover peers: end -->"
FAULTS = {"kill": "server killed", "node_death": "machine dies", "freeze": "agent hangs, server runs", "switchover": "switchover"}


def cell(r: dict) -> str:
    """The outage, and what was worse than an outage."""
    v = r["outage_s"]
    text = f"{v['median']:.1f}" + (f" ({v['min']:.1f}-{v['max']:.1f})" if r["runs"] > 1 else "")
    wrong = [f"{r['lost']:,} lost"] if r["lost"] else []
    if r["two_primaries_s"]["max"] >= 0.1:
        both = r.get("runs_with_two") or r.get("both_acknowledged_ms", {}).get("max")
        wrong.append(f"two primaries for {r['two_primaries_s']['max']:.0f} s" + (", both acknowledged" if both else ""))
    return text + (f"; **{'; '.join(wrong)}**" if wrong else "")


def table(data: dict) -> str:
    who = {name: None for by in data["result"].values() for name in by}
    text = [BEGIN, "", f"Measured {data['measured']}{origin.text(data['load'])} with {data['server']}. "
            f"The table gives the seconds without writes, as the median of {data['runs']} runs. "
            f"The numbers after Patroni's version are its ttl, loop_wait and retry_timeout. The agent hangs for {data['frozen']:.0f} s.", "",
            "| | " + " | ".join(FAULTS.values()) + " |", "|---" * (len(FAULTS) + 1) + "|"]
    for name in who:
        cells = [cell(data["result"][f][name]) if name in data["result"].get(f, {}) else "" for f in FAULTS]
        text.append(f"| {name} | " + " | ".join(cells) + " |")
    text += [""] + [f"The medians leave out {len(why)} run(s) of {name} that did not recover ([details](peers_failover.json))." for name, why in data["gave_up"].items()]
    return "\n".join([*text, *([""] if data["gave_up"] else []), END])


def write(data: dict) -> None:
    marks.keep(JSON_FILE, data)
    marks.put(TEXT_FILE, BEGIN, END, table(data))
