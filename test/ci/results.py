"""What passed, failed and was skipped, from the output of ctest, GoogleTest, unittest, versions.py and the suite of pods."""
import contextlib
import dataclasses
import pathlib
import re
import tempfile
from collections.abc import Iterator

DETAILS = "Testing/Temporary/LastTest.log"
VERDICT = re.compile(r"^ *\d+/\d+ Test +#\d+: (\S+) \.*(?: +|\*\*\*|(?=Subprocess))(Passed|Skipped|\S.*?) +([\d.]+) sec$", re.M)
VERSION_VERDICT = re.compile(r"^(ok|FAILED|skipped) +(\w+ \S+ +\w+) +(\d+) s\b *(.*)", re.M)
OUTPUT = re.compile(r"^\d+/\d+ Test: (\S+)\n.*?^Output:\n-+\n(.*?)^<end of output>", re.M | re.S)
GTEST_SKIP = re.compile(r"^\[ RUN      \] (\S+)\n((?:(?!\[ RUN      \]).*\n)*?)\[  SKIPPED \] \1", re.M)
GTEST_DISABLED = re.compile(r"^\[ DISABLED \] (\S+)", re.M)
GTEST_SELECTION = re.compile(r"^Note: (Google Test filter = .*|This is test shard .*)", re.M)
UNITTEST = re.compile(r"^\w+ \(([\w.]+)\)|\bskipped ['\"](.*)['\"]$", re.M)
LEFT_OUT = re.compile(r"^ *left out: (.+?): (.*)", re.M)
OVER_GOAL = re.compile(r"^over goal (\S+) +(outage .*?\(goal [\d.]+\))", re.M)
CAUSE = re.compile(r"^ +problem: |^FAILED\b|^(FAIL|ERROR): |\[  FAILED  \]|: Failure$|^[A-Za-z.]*(Error|Failure|Failed): |ended early:|error: |Sanitizer: ")


@dataclasses.dataclass
class Results:
    """Suites by name. The others are lines for people: what was skipped and why, and outages that passed but were longer than their goal."""
    passed: list[str] = dataclasses.field(default_factory=list)
    failed: list[str] = dataclasses.field(default_factory=list)
    skipped: list[str] = dataclasses.field(default_factory=list)
    skipped_cases: list[str] = dataclasses.field(default_factory=list)
    over_goal: list[str] = dataclasses.field(default_factory=list)


@contextlib.contextmanager
def ctest_folder(build: pathlib.Path) -> Iterator[pathlib.Path]:
    """For `ctest --test-dir`: it has the tests of that build. ctest writes its DETAILS where it looks, so two that run at once need a folder each."""
    with tempfile.TemporaryDirectory(prefix="ctest-") as folder:
        pathlib.Path(folder, "CTestTestfile.cmake").write_text(f"subdirs([==[{build.resolve()}]==])\n", encoding="utf-8")
        yield pathlib.Path(folder)


def last_line(text: str) -> str:
    return (text.strip().splitlines() or [""])[-1].strip()[:200]


def skipped_cases(output: str) -> list[tuple[str, str]]:
    """(case, why). unittest names its cases only with -v; those that it counts and does not name are listed, too."""
    out = [(case, last_line(text)) for case, text in GTEST_SKIP.findall(output)]
    disabled = GTEST_DISABLED.findall(output)  # those of a suite without a case that runs are only counted
    disabled += ["a case"] * (sum(map(int, re.findall(r"YOU HAVE (\d+) DISABLED", output))) - len(disabled))
    out += [(case, "it is marked DISABLED_") for case in disabled] + [("the other cases", note) for note in GTEST_SELECTION.findall(output)]
    case, named = "", 0
    for name, why in UNITTEST.findall(output):
        if name:
            case = name.removeprefix("__main__.")
        else:
            out.append((case, why))
            named += 1
    counted = sum(int(n) for n in re.findall(r"^(?:OK|FAILED) \(.*?skipped=(\d+)", output, re.M))
    return out + [("a case", "run the suite with -v to see which")] * (counted - named)


def nothing_ran(output: str) -> bool:
    """There was no case, or every case skipped itself. A class that does so in setUpClass counts as skipped, but not as run."""
    ran = re.findall(r"^Ran (\d+) test", output, re.M)
    if ran:
        return len(skipped_cases(output)) - len(re.findall(r"^setUpClass \(", output, re.M)) >= sum(map(int, ran))
    return bool(re.search(r"^\[  PASSED  \] 0 tests", output, re.M))


def read(printed: str, last_test_log: str) -> Results:
    """From what a command printed and, where that was ctest, its DETAILS."""
    results = Results()
    outputs = dict(OUTPUT.findall(last_test_log))
    for name, verdict, _ in VERDICT.findall(printed):
        output = outputs.get(name, "")
        cases = skipped_cases(output)
        if verdict == "Failed" and re.search(r"^NO TESTS RAN$", output, re.M):  # from Python 3.12 on, unittest fails by itself
            verdict = "it has no case"
        if verdict == "Passed" and nothing_ran(output):
            verdict = "Skipped" if cases else "it has no case"
        if verdict == "Skipped":
            results.skipped.append(f"{name}: {cases[0][1] if cases else last_line(output)}")
            continue
        if verdict == "Passed":
            results.passed.append(name)
        else:
            results.failed.append(f"{name} ({verdict})")
        results.skipped_cases += [f"{name}, {case}: {why}" for case, why in (*cases, *LEFT_OUT.findall(output))]
        results.over_goal += [f"{name}, {case}: {outage}" for case, outage in OVER_GOAL.findall(output)]
        results.skipped_cases += [f"{name}, {' '.join(what.split())}: {why}" for word, what, _, why in VERSION_VERDICT.findall(output) if word == "skipped"]
    if not outputs:
        results.skipped_cases += [f"{what}: {why}" for what, why in LEFT_OUT.findall(printed)]
        for word, what, _, why in VERSION_VERDICT.findall(printed):
            what = " ".join(what.split())
            {"ok": results.passed, "FAILED": results.failed, "skipped": results.skipped}[word].append(f"{what}: {why}" if why else what)
    return results


def causes(printed: str) -> list[str]:
    """The lines that name what went wrong, for the end of everything: of a long run often only the last screen is kept."""
    return list(dict.fromkeys(line.strip()[:220] for line in printed.splitlines() if CAUSE.search(line)))[:8]
