#!/usr/bin/env python3
"""The pages that the program writes are what it writes now. `--write` writes them: docs/COMMANDS.md, docs/CONFIGURATION.md,
docs/PROBLEMS.md, and of docs/METRICS.md what follows the mark. Their tables are regrouped so that heads and cells do not repeat."""
import itertools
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
    return {"METRICS.md": metrics, "CONFIGURATION.md": DEFAULT_IN_HELP.sub(r"| \2 | \1 |", settings), "COMMANDS.md": commands.page(program),
            "PROBLEMS.md": say(program, "problems", "docs")}


def wrong_timings(program: str, page: str) -> list[str]:
    """The table of the profiles' timings is written by hand, in agent/ctl/config_verbs.cc."""
    rows = re.findall(r"^\| `(\w+)\.(\w+)` \| (.*) \|$", page.partition("\n## Timings\n")[2].partition("\n## ")[0], re.M)
    wrong = [] if rows else ["there is no table under the heading Timings"]
    for column, (engine, profile) in enumerate(itertools.product(("postgresql", "redis"), ("default", "fast"))):
        # It prints the defaults although required settings are missing, and then exits with 2.
        printed = subprocess.run([program, "config", "print", "--set", f"engine={engine}", "--set", f"profile={profile}"],
                                 capture_output=True, text=True, check=False, timeout=30).stdout
        for section, name, cells in rows:
            value = cells.split(" | ")[column]
            if not re.search(rf"^{section}:\n(?:  .*\n)*?  {name}: {re.escape(value)}$", printed, re.M):
                wrong.append(f"{section}.{name} of {engine} with the profile {profile} is not {value}")
    return wrong


def main():
    program, write, bad = sys.argv[1], "--write" in sys.argv, 0
    written = pages(program)
    for problem in wrong_timings(program, written["CONFIGURATION.md"]):
        bad = 1
        print(f"docs/CONFIGURATION.md: {problem}: correct kDocsHead in agent/ctl/config_verbs.cc")
    for name, text in written.items():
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
