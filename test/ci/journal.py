"""What has passed: each run of this checkout, beside the logs; and each suite's last pass, in the repository (passed.txt)."""
import dataclasses
import hashlib
import json
import pathlib
import re
import subprocess

import changes
import parts
import suites
from parts import ROOT

PASSED = suites.TABLE.with_name("passed.txt")
RUNS = "runs.jsonl"  # beside the logs
NOTED = "{}"  # a line of RUNS: passed.txt has all above it
FAILED = "failed-since"  # in place of the digest
HEADER = """# Which suite last passed on which commit, a digest of the files that it covered then, and how many of its cases it skipped.
# `./dev test --all` and `./dev test --record` write this file. `./dev test --all --resume` leaves a suite out while its files have that digest.
# `-dirty`: the checkout had uncommitted code.
"""


@dataclasses.dataclass(frozen=True)
class Pass:
    commit: str
    digest: str
    skipped: int


@dataclasses.dataclass(frozen=True)
class Run:
    word: str
    passed: bool
    seconds: float
    cpu: float | None
    commit: str
    digest: str  # empty for what has no row
    skipped: int = 0  # cases


def head(root: pathlib.Path = ROOT) -> str:
    """Records, docs and stray files make no checkout dirty, or `--all` would do that with its first suite."""
    untracked = set(changes.git(root, "ls-files", "--others", "--exclude-standard", *changes.CODE)) - changes.stray_files(root)
    dirty = untracked or changes.git(root, "status", "--porcelain", "--untracked-files=no", *changes.CODE)
    return changes.git(root, "rev-parse", "--short=8", "HEAD")[0] + ("-dirty" if dirty else "")


def digests(rows: list[suites.Row], root: pathlib.Path = ROOT) -> dict[str, str]:
    """Of the files that each row covers. Unlike a commit, contents outlast a rebase and include uncommitted work.
    A row without paths covers all files, but the pages and the tables only if it reads them: a recorded time must not undo the passes."""
    files = sorted(name for name in set(changes.all_files(root)) - changes.stray_files(root) if name != str(PASSED.relative_to(ROOT)) and (root / name).is_file())
    sums = {name: hashlib.sha256(name.encode() + b"\0" + (root / name).read_bytes()).digest() for name in files}
    code = [name for name in files if name not in changes.RECORDS]
    tree = suites.Tree(code, root, list(changes.small_commits(root).values()) if any(row.paths for row in rows) else ())

    def covered(row: suites.Row) -> list[str]:
        if row.paths:
            return sorted(tree.covered(row))
        return [name for name in (files if row.test.startswith("tidy_ci") else code) if "docs" in row.marks or not name.endswith(".md")]
    return {row.word: hashlib.sha256(b"".join(sums.get(name, b"") for name in covered(row))).hexdigest()[:12] for row in rows}


class Passed:
    """git joins the lines that several machines wrote (.gitattributes), so a suite can have more than one until it runs again."""

    def __init__(self, path: pathlib.Path = PASSED):
        self.path = path
        self.passes: dict[str, list[Pass]] = {}
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines() if path.exists() else (), 1):
            words = line.partition("#")[0].split()
            if len(words) == 4 and words[3].isdecimal():
                self.passes.setdefault(words[0], []).append(Pass(words[1], words[2], int(words[3])))
            elif words:
                raise parts.Unknown(f"{path}:{number}: '{line}' is not of the form 'SUITE COMMIT DIGEST SKIPPED'; delete the line, and the suite runs again")

    def with_files(self, word: str, digest: str) -> Pass | None:
        known = self.passes.get(word, [])
        return None if any(one.digest == FAILED for one in known) else next((one for one in known if one.digest == digest), None)

    def take(self, path: pathlib.Path) -> None:
        """The runs of this checkout that it has not had. Older ones would undo what has since come from other machines."""
        for run in runs(path, only_new=True):
            if run.passed and run.digest:
                self.passes[run.word] = [Pass(run.commit, run.digest, run.skipped)]
            elif not run.passed and run.word in self.passes:
                self.passes[run.word] = [dataclasses.replace(self.passes[run.word][-1], digest=FAILED)]

    def record(self, path: pathlib.Path) -> None:
        self.take(path)
        lines = (f"{word:60} {one.commit:14} {one.digest} {one.skipped}\n" for word in sorted(self.passes) for one in self.passes[word])
        fresh = self.path.with_suffix(".new")
        fresh.write_text(HEADER + "".join(lines), encoding="utf-8")
        fresh.replace(self.path)
        append(path, NOTED)


class Journal:
    """It looks at the checkout once, before the build: what is edited during a run has not been tested by it."""

    def __init__(self, logs: pathlib.Path, rows: list[suites.Row], passed: Passed | None = None, root: pathlib.Path = ROOT):
        self.path, self.passed = logs / RUNS, passed
        try:
            self.commit, self.digests = head(root), digests(rows, root)
        except (parts.Unknown, FileNotFoundError, subprocess.TimeoutExpired) as why:  # an archive of the sources runs its tests too
            if passed:
                raise parts.Unknown(f"--all records the commit on which each suite passes, so it needs a clone that git can read: {why}") from None
            self.commit, self.digests = "", {}
        if passed:
            passed.take(self.path)

    def add(self, word: str, passed: bool, seconds: float, cpu: float | None, skipped: int = 0) -> None:
        run = Run(word, passed, round(seconds, 1), cpu and round(cpu, 1), self.commit, self.digests.get(word, ""), skipped)
        append(self.path, json.dumps(dataclasses.asdict(run)))
        if self.passed:
            self.passed.record(self.path)


def append(path: pathlib.Path, line: str) -> None:
    with path.open("a", encoding="utf-8") as file:
        file.write(line + "\n")


def runs(path: pathlib.Path, only_new: bool = False) -> list[Run]:
    text = path.read_text(encoding="utf-8") if path.exists() else ""
    lines = (text.rpartition(NOTED + "\n")[2] if only_new else text).splitlines()
    return [Run(**json.loads(line)) for line in lines if re.fullmatch(r"\{[^{}]+\}", line)]  # a power cut may have cut a line short


def times(of: list[Run]) -> dict[str, list[tuple[float, float | None]]]:
    """Duration and CPU time. Those of a suite that failed say nothing."""
    out: dict[str, list[tuple[float, float | None]]] = {}
    for run in of:
        if run.passed:
            out.setdefault(run.word, []).append((run.seconds, run.cpu))
    return out
