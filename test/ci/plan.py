"""Which long suites a run takes: those of the changed files, the most specific first, and then others by turns."""
import dataclasses
import hashlib
import math
import textwrap
from collections.abc import Collection

from changes import TABLE, Changes
from suites import Row, Table, Tree

CI_MINUTES = 30
CI_END_MINUTES = 62  # of a whole run of 65: on a fresh machine, packages are installed before this clock starts
SAME_LINES = 4


def by_turns(rows: list[Row], turn: int) -> list[Row]:
    """Each row is the first once in len(rows) turns. The others are shuffled, or the next turn would repeat most of this one."""
    first = rows[turn % len(rows)]
    return sorted(rows, key=lambda row: (row != first, hashlib.sha256(f"{turn} {row.word}".encode()).digest()))


def of_changes(rows: list[Row], tree: Tree, changes: Changes) -> dict[Row, str]:
    """The rows that cover a changed file, in order, each with the file that speaks most for it.

    A file has one vote, which its rows share: one that names it among n files gets 1/n as much as one that names it alone, and one whose
    test came with the very lines that changed gets SAME_LINES times as much. The newest change has at least as many votes as all earlier ones,
    which an earlier run may have seen. A tie goes to the row that covers less, and then by turns."""
    covered = {row: tree.covered(row) | ({TABLE: 1} if (row.suite, row.server) in changes.new_rows else {}) for row in by_turns(rows, changes.turn)}
    votes: dict[Row, dict[str, float]] = {row: {} for row in covered}
    for name in sorted(changes.files):
        weight = max(1, len(changes.files - changes.newest) / len(changes.newest)) if name in changes.newest else 1
        shares = {row: 1 / files[name] for row, files in covered.items() if name in files}
        if origins := changes.origins.get(name):
            shares |= {row: SAME_LINES for row in shares if origins & tree.tests(row)}
        total = sum(share for row, share in shares.items() if not row.repeats) or 1
        for row, share in shares.items():
            votes[row][name] = weight * share / total
    order = sorted((row for row in votes if votes[row]), key=lambda row: (row.repeats, -sum(votes[row].values()), len(covered[row])))
    return {row: max(votes[row], key=votes[row].__getitem__) for row in order}


@dataclasses.dataclass
class Plan:
    chosen: dict[Row, tuple[int, str]] = dataclasses.field(default_factory=dict)  # its seconds with what it prepares, and why it runs
    left_out: list[Row] = dataclasses.field(default_factory=list)
    end: float = math.inf  # seconds after the run's start
    late: list[Row] = dataclasses.field(default_factory=list)

    def give_up(self, waiting: Collection[str]) -> str | None:
        """The least important of these words, for a run that would end too late. Never the first suite: it is the change's own."""
        row = next((row for row in reversed(list(self.chosen)[1:]) if row.word in waiting), None)
        if row:
            self.late.insert(0, row)
        return row.word if row else None

    def seconds(self) -> int:
        """Of CI's time."""
        return sum(min(seconds, CI_MINUTES * 60) for seconds, _ in self.chosen.values())

    def text(self) -> str:
        lines = [f"  {row.word:44} {seconds:5} s  {'measured' if row.measured else 'not measured':12}  {why}" for row, (seconds, why) in self.chosen.items()]
        minutes = sum(seconds for seconds, _ in self.chosen.values()) / 60
        return "\n".join([f"long suites: {len(lines)}, which would take {minutes:.0f} minutes one after the other, with what they prepare", *lines])

    def left_out_text(self, base: str | None = None) -> str:
        command = f"./dev test --changed {base or ''}".strip()
        lists = {f"suites that cover the change but did not fit: {len(self.left_out)}; `{command}` runs all": self.left_out,
                 f"chosen suites that did not run, as they would have ended too late: {len(self.late)}; `./dev test` takes these words": self.late}
        return "\n".join("\n  ".join([title, *textwrap.wrap(" ".join(row.word for row in rows), 150)]) for title, rows in lists.items() if rows)


def make(table: Table, wanted: dict[Row, str], turn: int | None, minutes: int | None) -> Plan:
    """A suite that is longer than all of CI's time is the only one, rather than never chosen."""
    plan, prepared = Plan(), set[str]()
    others = [] if turn is None else [row for row in by_turns(table.rows, turn) if row not in wanted]
    for row in (*wanted, *others):
        prepares = table.prepares(row)
        seconds = row.seconds + sum(prepares[name] for name in prepares.keys() - prepared)
        if minutes is None or plan.seconds() + min(seconds, CI_MINUTES * 60) <= minutes * 60:
            plan.chosen[row] = (seconds, wanted.get(row, f"turn {turn}"))
            prepared |= prepares.keys()
        elif row in wanted:
            plan.left_out.append(row)
    return plan
