"""The tables of suites (fixed.txt and suites.txt): their rows, the files that each covers, and their times."""
import dataclasses
import functools
import math
import pathlib
import re
import sys
from collections.abc import Sequence

import parts
from parts import ROOT, Part

TABLE = pathlib.Path(__file__).with_name("suites.txt")
FIXED = TABLE.with_name("fixed.txt")
MARKS = ("alone", "bed", "packaging", "ci", "docs")
ROW = re.compile(rf"([\w:]+) +(debian|own|{parts.SERVERS}) +(<?)(\d+)(\*?) +(<?\d+|\?)(\s.*|)", re.S)
SHARED: dict[tuple[str, ...], str] = {("setup", "--browser"): "browser", ("setup", "--deb"): "deb", ("kube", "build"): "kubernetes",  # by several parts
                                      parts.HELM_AND_API[0][1:]: "helm"}
IMPORT = re.compile(r"^ *(?:from \.*([\w.]*) )?import (\([^)]*|[\w., ]+)", re.M)


@dataclasses.dataclass(frozen=True)
class Row:
    suite: str
    server: str
    seconds: int
    cpu: int | None = None  # seconds; None: not measured yet
    measured: bool = True
    cached: bool = False  # later runs on one machine are quicker than the first
    marks: frozenset[str] = frozenset()
    paths: tuple[str, ...] = ()
    repeats: bool = False  # the row above, on another server

    @property
    def test(self) -> str:
        """Its name in ctest."""
        return self.suite.rpartition(":")[2]

    @property
    def word(self) -> str:
        """`./dev test WORD` runs it."""
        return f"{self.server}:{self.suite.removeprefix('integration_')}" if "=" in self.server else self.suite

    def part(self) -> Part:
        return parts.named(self.word)


def expand(pattern: str) -> list[str]:
    found = re.search(r"\{([^{}]*)\}", pattern)
    return [path for word in found[1].split(",") for path in expand(pattern.replace(found[0], word, 1))] if found else [pattern]


def preparation(part: Part, command: tuple[str, ...]) -> str:
    """The row that has the time of one of `part.prepare`."""
    if command[:3] == (sys.executable, parts.VERSIONS, "--fetch"):
        return "prepare:server"
    if command[:2] == (parts.DEV, "image"):
        return "prepare:images"
    return "prepare:" + (SHARED.get(command[1:]) or next(name for name in part.name.split(":") if "=" not in name))


class Table:
    def __init__(self, path: pathlib.Path = TABLE):
        self.path = path
        self.rows: list[Row] = []
        self.preparations: dict[str, Row] = {}
        self.budgets: dict[str, Row] = {}
        text = re.sub(r"#.*", "", path.read_text(encoding="utf-8"))
        for entry in re.finditer(r"\S.*(?:\n(?!\S).*)*", text):  # with its indented lines
            try:
                self.add(self.parse(entry[0].strip()))
            except parts.Unknown as wrong:
                number = text.count("\n", 0, entry.start()) + 1
                raise parts.Unknown(f"{path}:{number}: {wrong}") from None

    def add(self, row: Row) -> None:
        if row.suite.startswith("prepare:"):
            self.preparations[row.suite] = row
            return
        if row.suite.startswith("budget:"):
            self.budgets[row.suite] = row
            return
        row.part()  # refuses a name that `./dev test` does not take
        if row.paths or self.budgets:  # what has a budget runs whatever has changed
            self.rows.append(row)
        elif self.rows and self.rows[-1].test == row.test:
            self.rows.append(dataclasses.replace(row, marks=row.marks | self.rows[-1].marks, paths=self.rows[-1].paths, repeats=True))
        else:
            raise parts.Unknown(f"{row.suite} needs the paths that it covers")

    def parse(self, line: str) -> Row:
        found = ROW.fullmatch(line.strip())
        if not found:
            raise parts.Unknown(f"'{line.splitlines()[0]}' is not of the form 'integration_backup postgresql=18 <600 ? lib/backup/'")
        words = found[7].split()
        marks = frozenset(word.strip("[]") for word in words if word.startswith("["))
        if unknown := marks.difference(MARKS):
            raise parts.Unknown(f"{found[1]} has the mark [{min(unknown)}]; there are {' '.join(f'[{mark}]' for mark in MARKS)}")
        return Row(found[1], found[2], int(found[4]), None if found[6] == "?" else int(found[6].lstrip("<")), not found[3], bool(found[5]), marks,
                   tuple(path for word in words if not word.startswith("[") for path in expand(word)))

    def prepares(self, row: Row) -> dict[str, int]:
        """The seconds of each thing that a fresh machine must prepare for it."""
        part = row.part()
        names = {preparation(part, command) for command in part.prepare}
        return {what: self.preparations[name].seconds for name in names for what in (row.server.split("+") if name == "prepare:server" else (name,))}

    def record(self, times: dict[str, list[tuple[float, float | None]]], fresh: bool) -> list[str]:
        """Takes a row's last duration or, if it depends on caches, its longest, with the CPU time of that run. Returns the lines that changed."""
        before = self.path.read_text(encoding="utf-8").splitlines()
        after = []
        for line in before:
            found = ROW.fullmatch(line)
            if found and (row := self.parse(line)).word in times and (fresh or not row.cached):
                seconds, cpu = max(times[row.word], key=lambda pair: pair[0]) if row.cached else times[row.word][-1]
                line = f"{row.suite:41} {row.server:15} {f'{math.ceil(seconds)}{found[5]}':>6} {found[6] if cpu is None else round(cpu):>5}{found[7]}"
            after.append(line)
        self.path.write_text("\n".join(after) + "\n", encoding="utf-8")
        return [new for old, new in zip(before, after) if old != new]


class Tree:
    """Which of these files a row covers: those of its paths and, of `commits`, those outside test/ that changed together with its tests.
    A fix and its test come in one commit, so whoever touches that code later gets that test, also if nobody wrote it into the table."""

    def __init__(self, files: list[str], root: pathlib.Path = ROOT, commits: Sequence[list[str]] = ()):
        self.root, self.listing, self.commits = root, "\n".join(sorted(set(files))), commits
        self.scripts = [name for name in files if name.endswith(".py")]  # deleted ones too: who imports them breaks
        self.matching, self.imports = functools.cache(self._matching), functools.cache(self._imports)

    def _matching(self, path: str) -> list[str]:
        return re.findall("\n(" + "[^/\n]*".join(map(re.escape, path.split("*"))) + ".*)", "\n" + self.listing)

    def _imports(self, script: str) -> set[str]:
        """Scripts extend sys.path as they like, so a module that is not beside the script stands for all of its name, except those inside
        a package. Importing a package, or a module of it, runs its __init__.py."""
        out, path = set(), self.root / script
        inits = [name for name in self.scripts if name.endswith("/__init__.py")]
        for package, names in IMPORT.findall(path.read_text(encoding="utf-8") if path.exists() else ""):
            for module in (package, *(f"{package}.{name}" for name in re.findall(r"(?:^|[,(])\s*([\w.]+)", names))):
                steps = module.strip(".").split(".")
                wanted = [(f"/{'/'.join(steps[:count])}/__init__.py", inits) for count in range(1, len(steps) + 1)]
                for ending, among in ((f"/{'/'.join(steps)}.py", self.scripts), *wanted):
                    beside = script.rpartition("/")[0] + ending
                    found = {name for name in among if name.endswith(ending)}
                    out |= {beside} if beside in found else {name for name in found if name.removesuffix(ending) + "/__init__.py" not in inits}
        return out

    def with_imports(self, scripts: set[str]) -> set[str]:
        while more := {module for name in scripts for module in self.imports(name)} - scripts:
            scripts = scripts | more
        return scripts

    def own_scripts(self, row: Row) -> set[str]:
        own = f"test/integration/test_{row.test.removeprefix('integration_')}.py"
        return {name for name in (own, *row.paths) if name in self.scripts and "/test" in f"/{name}"}

    def tests(self, row: Row) -> set[str]:
        """The files that have its cases."""
        return self.own_scripts(row) | {name for path in row.paths for name in self.matching(path) if re.search(r"/test_\w+\.py|_test\.cc", name)}

    def covered(self, row: Row) -> dict[str, int]:
        """For each file, the size of the smallest set in which the row names it."""
        sets = [self.matching(path) for path in row.paths]
        scripts, tests = self.own_scripts(row), self.tests(row)
        sets += [[name] for name in scripts]
        together = [files for files in self.commits if not tests.isdisjoint(files)]
        registrations = {name for script in scripts for name in self.matching(script.rpartition("/")[0] + "/CMakeLists.txt")}
        named = [(len(files), name) for files in (*sets, [*self.with_imports(scripts), *registrations]) for name in files]
        named += [(len(files), name) for files in together for name in files if not name.startswith("test/")]
        return {name: size for size, name in sorted(named, reverse=True)}
