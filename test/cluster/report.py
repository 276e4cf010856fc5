"""What the suite found, for people: a line for each case, a table, docs/pods.json and its table in docs/RELIABILITY.md."""
import json
import os
import sys
import time

import layout
from engines import ENGINES

sys.path.append(os.path.join(layout.ROOT, "bench"))
import marks
import origin

TEXT_FILE, JSON_FILE = os.path.join(layout.ROOT, "docs", "RELIABILITY.md"), os.path.join(layout.ROOT, "docs", "pods.json")
BEGIN, END = "<!-- pods: begin (written by ./dev test pods --write-docs) -->", "<!-- pods: end -->"
QUIET = 2.0  # seconds without writes


def seconds(value):
    return "" if value is None else f"{value:.2f}"


def verdict(r):
    if not r["ok"]:
        return "FAILED"
    worst = max(r.get(f"{kind}_s") or 0 for kind in ("kept", "fresh", "pool"))
    return "over goal" if r.get("goal_s") and worst > r["goal_s"] else "ok"


def lost_of(r):
    """What was promised and is not there; then what the case gave up, and what an engine does not promise."""
    return " + ".join([str(r.get("lost", "")), *(f"{r[key]} {key.replace('_', ' ')}" for key in ("given_up", "unconfirmed") if r.get(key))])


def print_row(r):
    parts = [f"{verdict(r):9} {r['case']:16}"]
    if "kept_s" in r:
        parts.append(f"outage kept {r['kept_s']:.2f} s (until {r['kept_until_s']:.2f}), fresh {r['fresh_s']:.2f} s (until {r['fresh_until_s']:.2f})"
                     + (f", pool {r['pool_s']:.2f} s" if "pool_s" in r else "") + (f" (goal {r['goal_s']:g})" if r["goal_s"] else ""))
    if "closed_s" in r:
        parts.append(f"closed to all {r['closed_s']:.2f} s")
    if "acknowledged" in r:
        parts.append(f"{r['acknowledged']} acknowledged, {lost_of(r)} lost, overlap {r['overlap_ms']:g} ms")
    if "well_s" in r:
        parts.append(f"well after {r['well_s']:.1f} s")
    print("  ".join(parts), flush=True)
    for problem in r["problems"]:
        print("          problem: " + problem.replace("\n", "\n          ")[:1500])
    if r.get("evidence"):
        print(f"          evidence: {os.path.relpath(r['evidence'], layout.ROOT)}")


def print_table(results, peer):
    print(f"\n{'case':16} {'kept s':>7} {'fresh s':>7} {'pool s':>6} {'closed':>6} {'goal s':>6} {'peer s':>10} {'acked':>7} {'lost':>4} {'overlap':>7} {'well s':>6}  result")
    for r in results:
        peer = r.get("peer") or ""
        print(f"{r['case']:16} {seconds(r.get('kept_s')):>7} {seconds(r.get('fresh_s')):>7} {seconds(r.get('pool_s')):>6} {seconds(r.get('closed_s')):>6} {r.get('goal_s') or '':>6} {peer:>10} "
              f"{r.get('acknowledged', ''):>7} {lost_of(r):>4} {r.get('overlap_ms', ''):>7} {r.get('well_s', ''):>6}  {verdict(r)}")
    print((f"peer: {peer}. " if peer else "") + "kept/fresh: longest time without an acknowledged write of sessions that stay open / of a new session for each write; pool: of applications' pools.\n"
          "closed: longest time without one of any client, those beside the members included: the outage without the Service's part.")


def yardstick():
    """Seconds of one core for ten million additions in Python: machines that run this differ by a factor of three."""
    began, total = time.thread_time(), 0
    for i in range(10_000_000):
        total += i
    return time.thread_time() - began


def outage(r):
    """Of the Service's clients, the worst; None where none was measured."""
    return max((r[k] for k in ("kept_s", "fresh_s", "pool_s") if k in r), default=None)


def cell(r):
    """Outage of the Service's clients, behind it that of all members; or the time until all were ready."""
    if r is None:
        return ""
    worst = outage(r)
    text = f"{worst:.1f} ({r['closed_s']:.1f})" if worst is not None else f"ready in {r['well_s']:.0f} s" if "well_s" in r else ""
    return text if r.get("ok", True) else f"{text} **failed**".strip()


def totals(runs):
    """The sums, without the cases whose missing writes were not counted."""
    every = [(run["title"], r) for run in runs.values() for r in run["results"] if "acknowledged" in r]
    acknowledged, lost, given_up, unconfirmed = (sum(r.get(key, 0) for _, r in every if "lost" in r) for key in ("acknowledged", "lost", "given_up", "unconfirmed"))
    text = f"**Of {acknowledged:,} acknowledged writes, {lost:,} were lost**, not counting {unconfirmed:,} unconfirmed ones"
    text += f" and {given_up:,} that were given up." if given_up else "."
    if uncounted := [f"`{r['case']}` ({title})" for title, r in every if "lost" not in r]:
        text += f" The sum leaves out {', '.join(uncounted)}: these cases may or must give writes up, and their run did not record how many."
    return f"{text} There were two primaries for {sum(r['overlap_ms'] for _, r in every):,g} ms."


def table(runs):
    """One row a case, one column an engine; what clients hardly notice is only counted. A figure stands there because a run measured it."""
    runs = {engine: runs[engine] for engine in ENGINES if engine in runs}
    found = {engine: {r["what"]: r for r in run["results"]} for engine, run in runs.items()}
    peers = {}
    for r in [r for run in runs.values() for r in run["results"]]:
        peers[r["what"]] = peers.get(r["what"]) or r.get("peer") or ""
    quiet = [what for what, peer in peers.items() if not peer and all(
        verdict(r) == "ok" and (outage(r) or QUIET + 1) <= QUIET for r in (by.get(what) for by in found.values()) if r)]
    lines = ["| seconds without writes | " + " | ".join(run["title"] for run in runs.values()) + " | CloudNativePG 1.30 |", "|---" * (len(runs) + 2) + "|"]
    for what, peer in ((what, peer) for what, peer in peers.items() if what not in quiet):
        lines.append(f"| {what} | " + " | ".join(cell(found[engine].get(what)) for engine in runs) + f" | {peer} |")
    lines += ["", totals(runs)]
    dates = {}
    for run in runs.values():
        dates.setdefault(f"with the profile `{run['profile']}` and the lock `{run['lock']}`", []).append(f"{run['title']} on {run['measured']}")
    measured = [f"{how}: {', '.join(when)}" for how, when in dates.items()]
    return "\n".join([BEGIN, *lines, "", f"{len(quiet)} other faults and changes cost at most {QUIET:g} s.", "", f"Measured on 2 cores {'; '.join(measured)}.", END])


def write_docs(results, o):
    """The run takes the place of the engine's former one, in the figures and in the table."""
    with open(JSON_FILE, encoding="utf-8") as f:
        runs = json.load(f)
    kept = [{k: v for k, v in r.items() if k not in ("problems", "notes", "evidence") and v not in (None, "")} for r in results]
    setup, today = {"title": ENGINES[o.engine].title, "lock": o.lock, "profile": o.profile}, time.strftime("%F")
    if o.only:
        run = runs.get(o.engine, {})
        if any(run.get(key) != value for key, value in setup.items()) or not run["measured"].startswith(today):
            sys.exit("--write-docs with --only replaces rows of a full run of today, with the same version, lock and profile; there is none")
        run["results"] = list({r["case"]: r for r in [*run["results"], *kept]}.values())
    else:
        runs[o.engine] = {**setup, "measured": today + origin.text(), "ten_million_additions_s": round(yardstick(), 1), "results": kept}
    marks.keep(JSON_FILE, runs)
    marks.put(TEXT_FILE, BEGIN, END, table(runs))
