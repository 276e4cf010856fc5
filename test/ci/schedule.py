"""Which suite starts when. The runner and its forecasts use the same rule, so a forecast is what the runner would do."""
import dataclasses
import functools
import math
import os
from collections.abc import Collection, Iterable, Sequence

from parts import CORES

HEADROOM = 1.25  # a suite's load comes in bursts, and its recorded CPU time gives only the mean
LEAST = 0.25  # of a core, however little a suite needs on average; one such suite fits even on full cores
GIB_PER_SUITE = 2


@dataclasses.dataclass(frozen=True)
class Job:
    name: str
    seconds: float
    cpu: float = 0  # seconds
    alone: bool = False
    bed: bool = False  # it uses the Kubernetes test bed, of which a machine has one
    needs: tuple[str, ...] = ()  # the jobs that must have ended before it

    @functools.cached_property
    def cores(self) -> float:
        """What it counts as. One busy thread never takes more than one core, so it gets no headroom."""
        mean = max(self.cpu, 0.1) / max(self.seconds, 0.1)
        return max(LEAST, min(HEADROOM * mean, math.ceil(mean - 0.15)))


@dataclasses.dataclass(frozen=True)
class Machine:
    cores: int = CORES
    suites: int = max(1, os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") // (GIB_PER_SUITE << 30))  # the most at once

    def fits(self, job: Job, running: Collection[Job]) -> bool:
        if not running:
            return True
        if job.alone or len(running) >= self.suites or any(other.alone or (other.bed and job.bed) for other in running):
            return False
        return job.cores + sum(other.cores for other in running) <= self.cores + LEAST

    def next(self, waiting: Sequence[Job], running: Collection[Job]) -> Job | None:
        """The first that can start. Nothing overtakes a job that waits to run alone, or it would wait until the end."""
        unfinished = {job.name for job in (*waiting, *running)}
        for job in waiting:
            if unfinished.isdisjoint(job.needs):
                if self.fits(job, running):
                    return job
                if job.alone:
                    break
        return None

    def forecast(self, jobs: Iterable[Job], running: dict[Job, float] | None = None) -> float:
        """Seconds until all have ended, by their recorded durations. `running`: how long each has run."""
        waiting, now = list(jobs), 0.0
        ends = {job: max(0, job.seconds - spent) for job, spent in (running or {}).items()}
        while waiting or ends:
            while job := self.next(waiting, ends):
                waiting.remove(job)
                ends[job] = now + job.seconds
            now = ends.pop(min(ends, key=ends.__getitem__))
        return now

    def share(self, job: Job) -> float:
        """The seconds of the whole machine that it takes."""
        return job.seconds * (1 if job.alone or job.bed else min(1, job.cores / self.cores))


def in_order(jobs: Sequence[Job], preparations: Collection[Job] = ()) -> list[Job]:
    """First those that share the machine, the largest first, so that small ones fill the gaps at the end; one that needs more than
    a core would find no gap. Then the others, as they were given.
    What a job needs comes before it; for those that share the machine it comes before all of them, which it would otherwise interrupt."""
    by_name = {job.name: job for job in (*jobs, *preparations)}
    out: dict[Job, None] = {}

    def add_needs(job: Job) -> None:
        for need in (by_name[name] for name in job.needs if name in by_name):
            add_needs(need)
            out[need] = None
    together = [job for job in jobs if not job.alone]
    for job in together:
        add_needs(job)
    out |= dict.fromkeys(sorted(together, key=lambda job: (not job.bed, job.cores <= 1, -job.seconds * job.cores)))
    for job in jobs:
        add_needs(job)
        out[job] = None
    return list(out)


def shard(jobs: Sequence[Job], preparations: Collection[Job], number: int, count: int) -> list[Job]:
    """The jobs of shard `number` (from 1) of `count`. Each job goes to the shard that then ends first, with what it would have to prepare.
    It counts with two cores everywhere, so that machines of different sizes agree."""
    machine, costs = Machine(cores=2), {job.name: job.seconds for job in preparations}
    seconds, prepared, mine = [0.0] * count, [set[str]() for _ in range(count)], set[Job]()
    for job in sorted(jobs, key=lambda job: (-machine.share(job), job.name)):
        end, index = min((seconds[i] + machine.share(job) + sum(costs.get(name, 0) for name in set(job.needs) - prepared[i]), i) for i in range(count))
        seconds[index] = end
        prepared[index].update(job.needs)
        if index == number - 1:
            mine.add(job)
    return [job for job in jobs if job in mine]
