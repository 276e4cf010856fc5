"""Runs jobs side by side, says what runs and how much is left, and ends with what passed, failed and was skipped."""
import concurrent.futures
import math
import pathlib
import shutil
import sys
import threading
import time

import execute
import journal
import plan
import results
from schedule import Job, Machine
from work import Work

ANNOUNCED = 60  # seconds from which a suite gets a line when it starts
QUIET = 30  # seconds between two lines of progress, where the output is no terminal


def say(text: str) -> None:
    print(("\r\x1b[K" if sys.stdout.isatty() else "") + text, flush=True)


def span(seconds: float) -> str:
    return f"{seconds:.0f} s" if seconds < 90 else f"{seconds / 60:.0f} minutes" if seconds < 7200 else f"{seconds / 3600:.1f} hours"


class Runner:
    def __init__(self, work: Work, machine: Machine, logs: pathlib.Path, runs: journal.Journal, planned: plan.Plan):
        self.work, self.machine, self.logs, self.runs, self.planned = work, machine, logs, runs, planned
        self.waiting = work.in_order()
        self.running: dict[Job, tuple[float, concurrent.futures.Future[execute.Outcome]]] = {}
        self.begun = self.told = time.monotonic()
        self.expected_end: float | None = None  # until the next job ends
        self.total, self.cpu = results.Results(), 0.0
        self.causes: list[str] = []
        self.repeat: list[str] = []

    def log(self, job: Job) -> pathlib.Path:
        return self.logs / f"test-{job.name.replace(':', '-')}.log"

    def run(self) -> None:
        self.logs.mkdir(parents=True, exist_ok=True)
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(self.machine.suites) as pool:
            try:
                while self.waiting or self.running:
                    while job := self.machine.next(self.waiting, self.running):
                        if self.gives_up_before(job):
                            continue
                        self.waiting.remove(job)
                        part = self.work.parts[job.name]
                        if job.seconds >= ANNOUNCED or part.about:
                            say(f"==> {job.name}" + (f": {part.about}" if part.about else ""))
                        if not self.running and not execute.flush_disks():  # beside running suites, the flush itself would stall them
                            say(f"warning: `sync` failed, so pending writes may stall {job.name}")
                        self.running[job] = (time.monotonic(), pool.submit(execute.run, part, self.log(job), stop))
                    for job in self.wait():
                        self.finish(job, self.running.pop(job)[1].result())
            except KeyboardInterrupt:
                say("ending the suites that are running")
            finally:
                stop.set()

    def forecast(self, waiting: list[Job]) -> float:
        now = time.monotonic()
        return self.machine.forecast(waiting, {job: now - begun for job, (begun, _) in self.running.items()})

    def gives_up_before(self, job: Job) -> bool:
        """After cold builds the plan may no longer fit: then one long suite goes. That is decided as late as possible, and without the
        preparations after this job, whose recorded times are those of a fresh machine."""
        optional = {row.word for row in self.planned.chosen}
        if self.planned.end == math.inf or any(job.name in (other.name, *other.needs) for other in self.work.jobs if other.name not in optional):
            return False
        rest = [other for other in self.waiting if other == job or other in self.work.jobs]
        if time.monotonic() - self.begun + self.forecast(rest) <= self.planned.end:
            return False
        if word := self.planned.give_up({other.name for other in self.waiting}):
            self.drop({word})
        return bool(word)

    def drop(self, names: set[str]) -> None:
        """With the preparations that only they need."""
        self.work.jobs = [job for job in self.work.jobs if job.name not in names]
        needed = set(self.work.in_order())
        self.waiting = [job for job in self.waiting if job in needed]

    def wait(self) -> list[Job]:
        """For those that end next. Shows that they live: on a terminal in one line that changes, elsewhere from time to time."""
        tty = sys.stdout.isatty()
        while self.running:
            concurrent.futures.wait([future for _, future in self.running.values()], 1, concurrent.futures.FIRST_COMPLETED)
            if ended := [job for job, (_, future) in self.running.items() if future.done()]:
                return ended
            if tty:
                print(f"\r\x1b[K{self.progress()[:shutil.get_terminal_size().columns - 1]}", end="", flush=True)
            elif time.monotonic() - self.told >= QUIET:
                self.told = time.monotonic()
                say(self.progress()[:200])
        return []

    def progress(self) -> str:
        names = ", ".join(f"{job.name} {time.monotonic() - begun:.0f} s" for job, (begun, _) in self.running.items())
        first, *others = self.running
        last = "" if others else results.last_line(execute.text_of(self.log(first))[-400:])
        self.expected_end = self.expected_end or time.monotonic() + self.forecast(self.waiting)
        left = self.expected_end - time.monotonic()
        return f"    {f'about {span(left)} left' if left > 1 else 'slower than recorded'}, {len(self.waiting)} waiting; running: {names}" + (f": {last}" if last else "")

    def finish(self, job: Job, outcome: execute.Outcome) -> None:
        found, preparation, log = outcome.found, self.work.parts[job.name].preparation, self.log(job)
        if found.passed or found.failed:
            self.runs.add(preparation or job.name, outcome.passed, outcome.seconds, outcome.cpu, len(found.skipped_cases))
        self.expected_end = None
        self.cpu += outcome.cpu or 0
        if found.failed or job in self.work.jobs:
            for field in vars(self.total):
                getattr(self.total, field).extend(getattr(found, field))
        cpu = "" if outcome.cpu is None else f", {outcome.cpu:.0f} s of CPU"
        say(f"{'FAILED' if found.failed else 'ok' if found.passed else 'skipped':8}{job.name:52} {outcome.seconds:5.0f} s{cpu}")
        if not found.failed:
            return
        printed = execute.text_of(log)
        say("\n".join([f"--- the last lines of {log}", *printed.splitlines()[-60:], "---"]))
        self.causes += [f"{job.name}: {line}" for line in results.causes(printed)] + [f"{job.name}: all of it is in {log}"]
        blocked = [other.name for other in self.work.jobs if job.name in other.needs]
        self.total.skipped += [f"{name}: {job.name} failed" for name in blocked]
        self.repeat += blocked if job.name.startswith("prepare:") else [job.name]
        self.drop(set(blocked))

    def report(self, base: str | None = None, resumed: dict[str, journal.Pass] | None = None) -> int:
        """The exit status."""
        total = self.total
        for title, lines in (("outages over their goal", total.over_goal), ("skipped cases of suites that ran", total.skipped_cases), ("skipped", total.skipped)):
            if lines:
                say("\n  ".join([f"\n{title}", *lines]))
        if left_out := self.planned.left_out_text(base):
            say(f"\n{left_out}")
        say(f"\n{time.monotonic() - self.begun:.0f} s" + (f", {self.cpu:.0f} s of CPU" if self.cpu else ""))
        say(f"{len(total.passed)} passed, {len(total.failed)} failed, {len(total.skipped)} skipped; {len(total.skipped_cases)} single cases skipped")
        if resumed:
            say(f"{len(resumed)} more did not run now: they passed with today's files, on the commits that test/ci/passed.txt names.")
            if partly := [f"{word} ({one.skipped})" for word, one in resumed.items() if one.skipped]:
                say(f"Of those, these skipped single cases then: {', '.join(partly)}")
        if unfinished := [job for job in (*self.running, *self.waiting) if job in self.work.jobs]:
            say(f"The run was interrupted, and {len(unfinished)} more have no result.")
        if total.failed:
            say("\n  ".join(["\nwhat failed", *total.failed, *self.causes]))
            say(f"\nto repeat it:\n  ./dev test {' '.join(self.repeat)}")
        return 130 if unfinished else 1 if total.failed else 0
