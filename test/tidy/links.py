#!/usr/bin/env python3
"""Every link of the pages leads to a file and a heading that exist, and so does every mention of a page in code, charts and tools.
The functions that docs/ARCHITECTURE.md names for each behaviour are in the files that it names."""
import functools
import os
import re
import sys

import tidy

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
LINK = re.compile(r"\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]+))?\)")
MENTION = re.compile(r"\b(docs/\w+\.md)(?:#([\w-]+))?")


def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8", errors="replace") as f:
        return f.read()


@functools.lru_cache(None)
def anchors(path):
    """As GitHub makes them: lower case, no punctuation, a hyphen for each blank, a number behind the second of the same."""
    found = {}
    for heading in re.findall(r"^#{1,6} (.+?)\s*$", re.sub(r"^```.*?^```", "", read(path), flags=re.M | re.S), re.M):
        name = re.sub(r"[^\w\- ]", "", re.sub(r"\]\([^)]*\)", "", heading).lower()).replace(" ", "-")
        found[name] = found.get(name, -1) + 1
    return {name if i == 0 else f"{name}-{i}" for name, last in found.items() for i in range(last + 1)}


def wrong(path, target, anchor):
    if not os.path.exists(os.path.join(ROOT, target)):
        return f"{path}: {target} does not exist"
    if anchor and target.endswith(".md") and anchor not in anchors(target):
        return f"{path}: {target} has no heading #{anchor}"
    return None


def behaviours():
    page = "docs/ARCHITECTURE.md"
    table = read(page).partition("\n## Behaviour -> function\n")[2].partition("\n## ")[0]
    rows = re.findall(r"^\| .+ \| `([\w/.]+)` \| (`.+`) \|$", table, re.M)
    if len(rows) < 20 or len(rows) != len(re.findall(r"^\|", table, re.M)) - 2:
        yield f"{page}: a row of the behaviours is not `| behaviour | `file` | `function`, ... |`"
    for path, names in rows:
        text = read(path) if os.path.exists(os.path.join(ROOT, path)) else ""
        for name in re.findall(r"\w+", names):
            if not re.search(rf"^\w[^;\n]*\b{name}[(\[]", text, re.M):  # its definition, not a call
                yield f"{page}: {path} has no function {name}"


def main():
    problems = list(behaviours())
    for path in tidy.Tree(ROOT).files():
        if path.endswith(".md"):
            for target, anchor in LINK.findall(re.sub(r"^```.*?^```", "", read(path), flags=re.M | re.S)):
                problems.append(wrong(path, os.path.normpath(os.path.join(os.path.dirname(path), target)) if target else path, anchor))
        elif not re.search(r"\.(png|bin|binpb|tar|gz)$|^test/(fuzz/corpus|tidy/selftest)", path):
            problems += [wrong(path, *found) for found in MENTION.findall(read(path))]
    problems = sorted(filter(None, set(problems)))
    print("\n".join([*problems, f"links: {len(problems)} broken"]))
    return bool(problems)


if __name__ == "__main__":
    sys.exit(main())
