#!/usr/bin/env python3
"""clang-tidy over the lines that changed since a commit, or over all files of a build; in parallel, remembering what was clean.

A moved file has not changed, nor has one in which only #include lines did; one that has lost an #include must still compile alone.
A header is seen through a source that includes it. A file is skipped when nothing that its verdict depends on has changed: the text of the file and of all headers of ours that it
includes, its compile command, .clang-tidy. With --budget, no file is started after that many seconds; what was left out is said.

usage: clang_tidy.py --build DIR [--jobs N] [--budget SECONDS] [--all] [--since COMMIT | --whole | path...]
"""
import argparse
import concurrent.futures
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(os.path.join(ROOT, "test", "ci"))
import changes

TOOL = "/usr/bin/clang-tidy-22"
INCLUDE = re.compile(rb'^\s*#\s*include\s*"([^"]+)"', re.M)
PER_FILE = 300  # seconds
EARLIER = 300  # seconds for what only the commits before the last changed: four hours can hold more files than CI has time for


def our_text(path, build, seen):
    """The texts of a file and of our headers below it (system headers change with their packages, rarely)."""
    if path in seen:
        return
    try:
        with open(path, "rb") as file:
            seen[path] = file.read()
    except OSError:
        return
    for name in INCLUDE.findall(seen[path]):
        name = name.decode(errors="replace")
        for base in (ROOT, os.path.join(ROOT, "include"), os.path.join(build, "proto"), os.path.dirname(path)):
            if os.path.exists(os.path.join(base, name)):
                our_text(os.path.join(base, name), build, seen)
                break


def key(entry, build, config):
    seen = {}
    our_text(entry["file"], build, seen)
    digest = hashlib.sha256(config + entry["command"].encode() + entry["filter"].encode())
    for path in sorted(seen):
        digest.update(path.encode() + b"\0" + seen[path] + b"\0")
    return digest.hexdigest()


def arguments(entry):
    """The compile command for clang: without the cache, the output and what only g++ knows."""
    words = shlex.split(entry["command"])
    while words and not os.path.basename(words[0]).startswith(("c++", "g++", "gcc", "cc", "clang")):
        words = words[1:]
    out, words = [], iter(words[1:])
    for word in words:
        if word in ("-o", "-include", "-Xclang"):  # the precompiled header; clang shall see what a file forgets to include
            next(words, None)
        elif word not in ("-c", entry["file"]) and not word.startswith(("-Wno-restrict", "-Wno-maybe-uninitialized", "-Werror", "-Winvalid-pch", "-fsanitize")):
            out.append(word)
    return out + ["-Wno-unknown-warning-option", "-Wno-everything"]


def check(entry):
    start = time.monotonic()
    try:
        done = subprocess.run([TOOL, "--quiet", f"--line-filter={entry['filter']}", entry["file"], "--", *arguments(entry)], cwd=ROOT, capture_output=True, text=True,
                              timeout=PER_FILE, check=False)
        return done.returncode, done.stdout if done.returncode == 0 else done.stdout + done.stderr, time.monotonic() - start
    except subprocess.TimeoutExpired:
        return 1, f"{entry['file']}: clang-tidy took more than {PER_FILE} s\n", PER_FILE


def single_files(entries):
    """Some libraries are compiled several files at a time (UNITY in MainstayLibraries.cmake): each of them by itself, with the same command."""
    for entry in entries:
        if "/unity/" not in entry["file"]:
            yield entry
            continue
        with open(entry["file"], encoding="utf-8") as file:
            for name in re.findall(r'^#include "([^"]+)"', file.read(), re.M):
                name = os.path.join(ROOT, name)
                yield {**entry, "file": name, "command": entry["command"].replace(entry["file"], name)}


def changed_lines(since, root=ROOT):
    """{path: [[first, last], ...]} of the C++ in the working tree; None: git does not know that commit."""
    def git(*words):
        return subprocess.run(["git", *words], cwd=root, capture_output=True, text=True, errors="replace", timeout=120, check=False)
    diff = git("diff", "--unified=0", "--find-renames", "-l0", "--no-color", "--no-prefix", "--no-ext-diff", since, "--", "*.cc", "*.h")
    if diff.returncode:
        return None
    out = {name: [[1, 1 << 20]] for name in git("ls-files", "--others", "--exclude-standard", "--", "*.cc", "*.h").stdout.split()}
    path, number, includes = "", 0, {}
    for line in diff.stdout.splitlines():
        if re.match(r"[+-]\s*#\s*include", line) and path != "/dev/null":
            includes[path] = includes.get(path, 0) + (1 if line[0] == "+" else -1)
        if line.startswith("+++ "):
            path = line[4:]
        elif line.startswith("@@"):
            number = int(re.search(r"\+(\d+)", line)[1])
        elif line.startswith("+"):
            if not re.match(r"\+\s*(#\s*(include|ifndef|endif)|#define \w+_H_$|//|$)", line):
                ranges = out.setdefault(path, [])
                if ranges and ranges[-1][1] == number - 1:
                    ranges[-1][1] = number
                else:
                    ranges.append([number, number])
            number += 1
    return {**{name: [[1, 1]] for name, more in includes.items() if more < 0}, **out}


def only_changed(entries, changed, build):
    """The changed sources, and one more for each changed header that none of them includes; each told which lines count."""
    def includes(entry):
        seen = {}
        our_text(entry["file"], build, seen)
        return {os.path.relpath(path, ROOT) for path in seen} & changed.keys()

    def is_changed(entry):
        return os.path.relpath(entry["file"], ROOT) in changed
    out, unseen = [], set(changed)
    for entry in sorted(entries, key=lambda e: not is_changed(e)):
        if unseen and (names := includes(entry)) & unseen:
            out.append({**entry, "filter": json.dumps([{"name": name, "lines": changed[name]} for name in sorted(names)])})
            unseen -= names
    for name in sorted(unseen):
        print(f"left out: clang-tidy on {name}: it is not in this build")
    return out


def last_commit_first(entries, last):
    """Marks those that are about none of the files in `last`."""
    marked = [{**entry, "earlier": not any(line["name"] in last for line in json.loads(entry["filter"]))} for entry in entries]
    return sorted(marked, key=lambda entry: entry["earlier"])


def main():
    parser = argparse.ArgumentParser(description="clang-tidy over the files of a build, remembering what was clean.")
    parser.add_argument("--build", required=True)
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--budget", type=int, default=0, help="start no file after so many seconds (0: all files)")
    parser.add_argument("--all", action="store_true", help="forget what was clean")
    base = os.environ.get("MAINSTAY_BASE", "")  # CI systems give zeros for the first push of a branch
    parser.add_argument("--since", default=base if base.strip("0") else None, metavar="COMMIT")
    parser.add_argument("--whole", action="store_true", help="all files, changed or not")
    parser.add_argument("paths", nargs="*", help="all files below these")
    options = parser.parse_args()
    build = os.path.abspath(options.build)
    cache = os.path.join(build, "clang-tidy")
    os.makedirs(cache, exist_ok=True)
    with open(os.path.join(ROOT, ".clang-tidy"), "rb") as file:
        config = file.read()
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as file:
        entries = {e["file"]: {**e, "filter": "[]"} for e in single_files(json.load(file))}.values()
    wanted = [os.path.abspath(p) for p in options.paths] or [ROOT]
    entries = [e for e in entries if e["file"].startswith(ROOT + "/") and not e["file"].startswith(build + "/")
               and e["file"].endswith(".cc") and "/cmake/" not in e["file"] and any((e["file"] + "/").startswith(w + "/") for w in wanted)]
    if not (options.whole or options.paths):
        since = options.since or "HEAD~1"
        changed = changed_lines(since)
        if changed is None:
            sys.exit(f"clang-tidy: git does not know {since}; fetch more of the history, or name a commit with --since or $MAINSTAY_BASE")
        entries = last_commit_first(only_changed(entries, changed if options.since else changed_lines(changes.default_base()), build), changed)
    todo = []
    for entry in entries:
        entry["key"] = os.path.join(cache, key(entry, build, config))
        if options.all or not os.path.exists(entry["key"]):
            todo.append(entry)
    print(f"clang-tidy: {len(entries)} files, {len(entries) - len(todo)} clean since before", flush=True)
    start, failed, left, done = time.monotonic(), 0, 0, 0

    def run(entry):
        budget = options.budget or (EARLIER if entry.get("earlier") else 0)
        if budget and time.monotonic() - start > budget:
            return entry, None
        return entry, check(entry)

    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for entry, verdict in pool.map(run, todo):
            name = os.path.relpath(entry["file"], ROOT)
            if verdict is None:
                print(f"left out: clang-tidy on {name}: its time was over; `./dev lint --clang-tidy` goes on with it", flush=True)
                left += 1
                continue
            done += 1
            status, text, seconds = verdict
            print(f"[{done}/{len(todo)}] {name} {seconds:.1f} s {'ok' if status == 0 else 'FAILED'}", flush=True)
            if status:
                failed += 1
                print(text, flush=True)
            else:
                open(entry["key"], "w", encoding="utf-8").close()
    print(f"clang-tidy: {done} checked in {time.monotonic() - start:.0f} s, {failed} with findings, {left} not reached within the budget")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
