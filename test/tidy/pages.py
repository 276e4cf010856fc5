#!/usr/bin/python3
"""The pages that the program writes are what it writes now. `--write` writes them: docs/COMMANDS.md, docs/CONFIGURATION.md, and
of docs/METRICS.md what follows the mark. Their tables are regrouped so that heads and cells do not repeat."""
import os
import re
import subprocess
import sys

import commands

DOCS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs")
MARK = "<!-- written by the program: test/tidy/pages.py -->"
FAMILIES = re.compile(r"^\| name \| type \|.*\n.*\n((?:\|.*\n)+)", re.M)
SETTINGS = re.compile(r"\n#+ (.*)\n\n\| Setting \|.*\n.*\n((?:\|.*\n)+)")
DEFAULT_IN_HELP = re.compile(r"\|  \| (?!.*Each entry:)(.*); default: (.*) \|$", re.M)
FEW = 5  # rows that are not worth a table of their own


def say(program, *words):
    return subprocess.run([program, *words], capture_output=True, text=True, check=True, timeout=30).stdout


def by_type(table):
    """A table for each type of metric in place of the column `type`, unless it is short."""
    rows = {}
    for line in table[1].splitlines():
        name, kind, rest = line.split(" | ", 2)
        rows.setdefault(kind, []).append(f"{name} | {rest}\n")
    if max(map(len, rows.values())) <= FEW:
        return table[0]
    return "\n".join(f"| {kind} | {{labels}}, help |\n|---|---|\n{''.join(lines)}" for kind, lines in rows.items())


def join_short_sections(sections):
    """Of the sections of one configuration file, the short ones go into the first, general one."""
    general, *others = SETTINGS.finditer(sections[0])
    short = [s for s in others if s[2].count("\n") <= FEW]
    return "".join([general[0], *(s[2] for s in short), *(s[0] for s in others if s not in short)])


def pages(program):
    with open(os.path.join(DOCS, "METRICS.md"), encoding="utf-8") as f:
        metrics = f.read().split(MARK)[0] + MARK + "\n\n" + FAMILIES.sub(by_type, say(program, "metrics", "docs"))
    settings = re.sub(f"(?:{SETTINGS.pattern})+", join_short_sections, say(program, "config", "docs"))
    return {"METRICS.md": metrics, "CONFIGURATION.md": DEFAULT_IN_HELP.sub(r"| \2 | \1 |", settings), "COMMANDS.md": commands.page(program)}


def main():
    program, write, bad = sys.argv[1], "--write" in sys.argv, 0
    for name, text in pages(program).items():
        path = os.path.join(DOCS, name)
        with open(path, encoding="utf-8") as f:
            old = f.read()
        if old == text:
            continue
        if write:
            with open(path, "w", encoding="utf-8") as f:
                f.write(text)
        else:
            bad = 1
            print(f"docs/{name} is not what the program says now: test/tidy/pages.py build/quick/agent/mainstay --write")
    return bad


if __name__ == "__main__":
    sys.exit(main())
