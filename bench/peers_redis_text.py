"""Writes what bench/peers_redis.py measured: docs/peers_redis.json, and the table between the marks in docs/BENCHMARKS.md."""
import json
import os

import marks
import origin

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
TEXT_FILE = os.path.join(ROOT, "docs", "BENCHMARKS.md")
JSON_FILE = os.path.join(ROOT, "docs", "peers_redis.json")
BEGIN, END = "<!-- redis peers: begin (written by ./dev bench --peers redis) -->", "<!-- redis peers: end -->"
TITLE = "## Redis beside Sentinel"
TITLES = {"kill": "server killed", "node_death": "machine dies", "isolation": "primary isolated with clients", "switchover": "switchover"}
WHO = ("mainstay default", "mainstay fast", "sentinel 30000", "sentinel 1000")


def cell(r):
    """The outage, and what was worse than an outage."""
    said = [f"{r['outage_s']['median']:.2f}"]
    if r["lost"]:
        said.append(f"{100 * r['lost'] / r['acknowledged']:.0f} % lost")
    if r["two_primaries_ms"]["max"]:
        said.append(f"two primaries for {r['two_primaries_ms']['max'] / 1e3:.0f} s")
    return "; ".join(said)


def faults(result):
    parts = [part for part in TITLES if part in result]
    went_on = [result.get("isolation", {}).get(who, {}).get("went_on_s") for who in WHO]
    last = ["| the isolated one took writes for, s | " + " | ".join(f"{s['median']:.1f}" if s else "" for s in went_on) + " |"] if any(went_on) else []
    return ["| | " + " | ".join(WHO) + " |", "|---" * (len(WHO) + 1) + "|",
            *[f"| {TITLES[part]} | " + " | ".join(cell(result[part][who]) if who in result[part] else "did not recover" for who in WHO) + " |" for part in parts], *last, ""] if parts else []


def gave_up(result):
    said = [f"The medians leave out a run of {what.partition(',')[0]} that did not recover ([details](peers_redis.json))." for what in result.get("gave_up", {})]
    return said + [""] if said else []


def restarts(result):
    if "restart" not in result:
        return []
    left = [f"{result['restart'][who]['keys']['min']:.0f}" if who in result["restart"] else "" for who in WHO]
    return ["A primary that has no files is killed, and returns at once without its 5000 keys:", "", "| | " + " | ".join(WHO) + " |", "|---" * (len(WHO) + 1) + "|",
            f"| keys left on the worst member | {' | '.join(left)} |", ""]


def origins(data, *parts):
    return " and ".join(sorted({data["origins"][part] for part in parts if part in data["origins"]}))


def footprint(data):
    result, facts, text = data["result"], data["facts"], []
    if measured := origins(data, "beside", "scrape"):
        text += [f"The next figures were measured {measured}.", ""]
    if "beside" in result:
        text += [f"This is what an idle agent or Sentinel takes, on the worst member over {facts['idle']:.0f} s:", "", "| | RSS (PSS), MiB | CPU, s/min |", "|---|---|---|"]
        for who, parts in result["beside"].items():  # the shim's are as beside PostgreSQL
            text += [f"| {who} | {r['rss_mib']:.1f} ({r['pss_mib']:.1f}) | {r['cpu_s_per_min']:.2f} |" for what, r in parts.items() if what != "shim"]
        text.append("")
    if "scrape" in result:
        text += ["| a scrape | own CPU, ms | server's CPU, ms | bytes | RSS, MiB |", "|---|---|---|---|---|"]
        text += [f"| {who} | {r['own_ms']:.2f} | {r['server_ms']:.2f} | {r['bytes']:,.0f} | {r['rss_mib']:.1f} |" for who, r in result["scrape"].items() if "each time" not in who]
        text += ["", "redis_exporter's page has no latency histograms. Sentinel exports no metrics, so add the memory of redis_exporter to its own.", ""]
    return text


def table(data):
    f = data["facts"]
    text = [BEGIN, "", f"Measured {origins(data, *TITLES, 'restart')} with Redis {f['redis']}. The table gives the median of the seconds without writes. "
            f"The isolation lasts {f['cut']:.0f} s. Sentinel's number is its down-after-milliseconds.", ""]
    return "\n".join(text + faults(data["result"]) + gave_up(data["result"]) + restarts(data["result"]) + footprint(data) + [END])


def write(result, parts, facts):
    try:
        with open(JSON_FILE, encoding="utf-8") as f:
            data = json.load(f)
    except OSError:
        data = {"result": {}, "origins": {}, "facts": facts}
    # A part is replaced whole: a contender that did not recover must not keep the figure of an earlier run.
    failed = {what: why for what, why in data["result"].get("gave_up", {}).items() if what.partition(", ")[2] not in parts}
    data["result"]["gave_up"] = {**failed, **result.get("gave_up", {})}
    for part in parts:
        data["result"][part] = result.get(part, {})
        data["origins"][part] = facts["measured"] + origin.text(facts["load"])
    kept = [name for name, part in (("cut", "isolation"), ("idle", "beside")) if part not in parts]
    data["facts"] = {**facts, **{name: data["facts"][name] for name in kept}}
    marks.keep(JSON_FILE, data)
    marks.put(TEXT_FILE, BEGIN, END, table(data), f"{TITLE}\n\n`./dev bench --peers redis`; bench/peers_redis.py says what is measured and how.")
