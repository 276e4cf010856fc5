"""Writes what bench/peers_backup.py measured: docs/peers_backup.json, and the table between the marks in docs/BENCHMARKS.md."""
import os

import marks
import origin

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
TEXT_FILE = os.path.join(ROOT, "docs", "BENCHMARKS.md")
JSON_FILE = os.path.join(ROOT, "docs", "peers_backup.json")
BEGIN, END = "<!-- backup peers: begin (written by ./dev bench --backup --write-docs) -->", "<!-- backup peers: end -->"
ROWS = {"cpu_s_per_gb": ("backup: CPU, s for each GB", ".1f"), "peak_mib": ("backup: memory, MiB", ".0f"), "stored_mb": ("backup: stored, MB", ".0f"),
        "wal_cpu_s": ("a segment of WAL: CPU, s", ".3f"), "restore_cpu_s": ("restore: CPU until it answers, s", ".1f"),
        "restore_s": ("restore: time until it answers, s", ".0f"),
        "p50_before_ms p90_before_ms p99_before_ms": ("latency without a backup, ms: median, 90 %, 99 %", ".0f"),
        "p50_during_ms p90_during_ms p99_during_ms": ("latency during a backup, ms", ".0f")}


def ratio(data: dict, what: str, ours: str, theirs: str) -> float:
    """Of the medians."""
    found = {who: r[what]["median"] for name, r in data["result"].items() for who in (ours, theirs) if name.startswith(who)}
    return found[ours] / found[theirs]


def judge(data: dict) -> "list[tuple[str, float, float]]":
    """What, how many times the other's, the goal."""
    return [("CPU of a backup: Mainstay / pgBackRest", ratio(data, "cpu_s_per_gb", "mainstay", "pgbackrest"), 0.8),
            ("CPU of a segment of WAL: Mainstay / barman-cloud", ratio(data, "wal_cpu_s", "mainstay", "barman"), 0.1),
            ("CPU of a restore: Mainstay / pgBackRest", ratio(data, "restore_cpu_s", "mainstay", "pgbackrest"), 1.0),
            ("time of a restore: Mainstay / pgBackRest", ratio(data, "restore_s", "mainstay", "pgbackrest"), 1.0),
            ("latency during a backup, 99 %: Mainstay / pgBackRest", ratio(data, "p99_during_ms", "mainstay", "pgbackrest"), 1.0)]


def cell(value: dict, form: str) -> str:
    if value["min"] == value["max"]:
        return f"{value['median']:{form}}"
    return f"{value['median']:{form}} ({value['min']:{form}}-{value['max']:{form}})"


def table(data: dict) -> str:
    tools = sorted(data["result"], key=lambda name: (name != "mainstay", name))
    text = [BEGIN, "", f"Measured {data['measured']}{origin.text(data['load'])} with {data['server']}. "
            f"The database has {data['gigabytes']:.1f} GB and takes {data['rate']} transactions a second. "
            f"Each figure is the median of {data['runs']} runs.", "", "| | " + " | ".join(tools) + " |", "|---" * (len(tools) + 1) + "|"]
    for what, (title, form) in ROWS.items():
        text.append(f"| {title} | " + " | ".join(", ".join(cell(data["result"][tool][one], form) for one in what.split()) for tool in tools) + " |")
    return "\n".join([*text, "", END])


def write(data: dict) -> None:
    marks.keep(JSON_FILE, data)
    marks.put(TEXT_FILE, BEGIN, END, table(data))
