"""Compares the output that a page of the manual shows with real output, in form.

Times, numbers, members' names and scratch folders differ from run to run, and so does the order of members and decisions. All other words must be the
same. A line `...` on the page stands for entries that it leaves out; without one, the page must show all of them.
"""
import collections
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
GAP = "..."
VARYING = [(re.compile(pattern), mark) for pattern, mark in (
    (r"\s+", " "),
    (r"( candidate\.\w+ .*?\.) .*", r"\1"),  # its facts list the members' answers as they came in
    (r"could be missing \(.*\);", "could be missing (ANSWERS);"),
    (r"rabbitmq-cluster-id-\S+", "CLUSTER"),
    (r"\brmq\d-\w+@localhost", "NODE"),
    (r"/tmp/mainstay-[\w/.-]+", "FOLDER"),
    (r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|\+00)?", "TIME"),
    (r"\b\d+(\.\d+)? ?[kMG]?B\b", "SIZE"),
    (r"\b(\d+(\.\d+)? ?(ms|s|m|h))+\b", "DURATION"),
    (r"\b\d{8}t\d{6}z_\w{4}\b", "BACKUP"),
    (r"\bpg-\d\b|\b[abc]\b", "MEMBER"),
    (r"\d+(\.\d+)*", "N"),
)]


def entries(text):
    """Each line together with the indented lines that continue it."""
    return [entry for entry in re.split(r"\n(?! {4,}\S)", text) if entry.strip()]


def form(entry):
    if entry.strip().isdigit():  # an exit status
        return entry.strip()
    for pattern, mark in VARYING:
        entry = pattern.sub(mark, entry)
    return entry.strip()


def differences(shown, real):
    """What the page shows and the output lacks, and the reverse."""
    on_page, printed = (collections.Counter(map(form, entries(text))) for text in (shown, real))
    whole = not on_page.pop(GAP, 0)
    return [f"not printed: {entry}" for entry in on_page - printed] + [f"not on the page: {entry}" for entry in printed - on_page if whole]


def blocks(text, *languages):
    """[(language, content)] of the fenced blocks."""
    return re.findall(rf"^```({'|'.join(languages)})\n(.*?)^```$", text, re.M | re.S)


def sessions(text):
    """[(command, output)] of the blocks `console`."""
    return [found for _, block in blocks(text, "console") for found in re.findall(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", block, re.M)]


def page(path):
    return (ROOT / path).read_text(encoding="utf-8")
