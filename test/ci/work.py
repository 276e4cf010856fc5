"""From the words of a command line to jobs: one for each suite, and one for each thing that they prepare."""
import dataclasses
import itertools
import re

import parts
import schedule
import suites
from parts import Part
from schedule import Job
from suites import Row

UNKNOWN_SECONDS = 60  # of what has no row


@dataclasses.dataclass
class Work:
    parts: dict[str, Part]  # by the names of their jobs
    jobs: list[Job]  # what was asked for
    preparations: list[Job] = dataclasses.field(default_factory=list)  # the build too

    def in_order(self) -> list[Job]:
        """With the preparations that these jobs need."""
        return schedule.in_order(self.jobs, self.preparations)


class Tables:
    def __init__(self, fixed: suites.Table | None = None, long: suites.Table | None = None):
        self.fixed, self.long = fixed or suites.Table(suites.FIXED), long or suites.Table()
        self.rows = [*self.fixed.rows, *self.long.rows]
        self.preparations = self.fixed.preparations | self.long.preparations

    def standard(self) -> list[Row]:
        return [row for row in self.fixed.rows if "ci" not in row.marks]

    def suites_of(self, word: str) -> list[str]:
        """The word of each suite that this word names. A whole part runs on the system's servers."""
        if word in parts.FORMER_NAMES:
            return [one for name in parts.FORMER_NAMES[word] for one in self.suites_of(name)]
        if word == "long":
            of_other_parts = {row.test for row in self.rows if ":" in row.suite} | parts.PARTS.keys()
            return [row.suite for row in self.long.rows if row.test not in of_other_parts]
        if word in parts.PARTS:
            return [row.suite for row in self.rows if row.suite.startswith(f"{word}:")] or [word]
        prefix, colon, names = word.rpartition(":")
        return [self.spelling(prefix + colon + name) for name in names.split(",") if name] or [word]

    def spelling(self, word: str) -> str:
        """That of its row, under which its times and passes are kept: `unit:unit_base` for `unit_base`."""
        word = re.sub(rf"^({parts.SERVERS}:)integration_", r"\1", word).removeprefix("long:")
        return next((row.word for row in self.rows if row.test == word and "=" not in row.server), word)

    def rows_of(self, word: str) -> list[Row]:
        """Its own, or else those of the same suite on other servers."""
        test = word.rpartition(":")[2]
        return [row for row in self.rows if row.word == word] or [row for row in self.rows if row.test in (test, f"integration_{test}")]

    def checks(self, word: str) -> list[str]:
        """A whole part is what the tables have of it, so the check that they lack no test runs with it, where that costs no other build."""
        if word in parts.FORMER_NAMES:
            return [check for name in parts.FORMER_NAMES[word] for check in self.checks(name)]
        if word not in parts.PARTS or not parts.PARTS[word].needs or self.suites_of(word) == [word]:
            return []
        return ["tidy:tidy_ci_budget" if any(row.suite.startswith(f"{word}:") for row in self.fixed.rows) else "tidy:tidy_ci_plan"]

    def job(self, part: Part, needs: tuple[str, ...]) -> Job:
        """A suite on another server than its row's counts like that row. What compiles, or has an unknown load, runs alone."""
        rows = self.rows_of(part.name)
        row = rows[0] if rows else Row(part.name, "own", UNKNOWN_SECONDS)
        alone = row.cpu is None or "alone" in row.marks or any(map(parts.compiles, part.commands))
        return Job(part.name, row.seconds, row.cpu or 0, alone, "bed" in row.marks, needs)

    def work(self, words: list[str]) -> Work:
        """Preparations run alone: they install packages and write programs that other suites use."""
        out = Work({}, [])
        prepared: dict[tuple[tuple[str, ...], ...], str] = {}

        def prepare(part: Part, needs: tuple[str, ...]) -> None:
            out.parts[part.name] = part
            row = self.preparations.get(part.preparation)
            out.preparations.append(Job(part.name, row.seconds if row else UNKNOWN_SECONDS, alone=True, needs=needs))
        prepare(dataclasses.replace(parts.PARTS["build"], preparation="prepare:build"), ())
        for word in dict.fromkeys(one for word in words for one in (*self.suites_of(word), *self.checks(word))):
            if word == "build":
                out.jobs.append(out.preparations[0])
                continue
            out.parts[word] = part = parts.named(word)
            needs = part.needs
            for row, group in itertools.groupby(part.prepare, lambda command: suites.preparation(part, command)):
                commands = tuple(group)
                if commands not in prepared:
                    number = sum(other.preparation == row for other in out.parts.values())
                    prepared[commands] = f"{row}:{number + 1}" if number else row
                    prepare(Part(prepared[commands], parts.shown(commands), part.bound, commands, preparation=row), part.needs)
                needs += (prepared[commands],)
            out.jobs.append(self.job(part, needs))
        return out
