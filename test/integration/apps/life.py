"""One life: a seed draws applications, their routes and events, and the applications judge."""
import contextlib
import dataclasses
import datetime
import os
import pathlib
import random
import resource
import shutil
import threading
import time

import procs
from apps import judge, manual
from apps.applications import APPLICATIONS
from apps.bed import Bed
from apps.bed_postgresql import PostgresqlBed
from apps.bed_rabbitmq import RabbitmqBed
from apps.bed_redis import RedisBed
from apps.deployment import Deployment
from apps.older_agents import has_pool
from harness import Failure, say, wait

BEDS = {"postgresql": PostgresqlBed, "redis": RedisBed, "rabbitmq": RabbitmqBed}
APPLICATIONS_IN_A_LIFE, EVENTS_IN_A_LIFE = 3, 4
RECOVERY = 30  # seconds after an event until each application must work
REPAIR = 120  # and until `status` must pass, once all is repaired
STALLED_JOBS = 75  # BullMQ takes up a job whose worker was cut off within a minute


def choices(engine):
    return [(a.name, route) for a in APPLICATIONS.values() if a.engine == engine for route in manual.Entry(a.row).routes]


@dataclasses.dataclass
class Life:
    seed: int
    engine: str
    build: str
    released: str = ""  # the build that a life with a rolling upgrade begins on
    applications: list[tuple[str, str]] = dataclasses.field(default_factory=list)  # with their routes
    events: list[str] = dataclasses.field(default_factory=list)
    bed: type[Bed] | None = None

    def __post_init__(self):
        """Draws what was not given."""
        self.random, self.periods, self.samples = random.Random(f"{self.engine} {self.seed}"), [], []
        self.bed = self.bed or BEDS[self.engine]
        possible = choices(self.engine)
        applications = self.random.sample(possible, min(APPLICATIONS_IN_A_LIFE, len(possible)))
        events = self.random.sample(sorted(self.bed.EVENTS), EVENTS_IN_A_LIFE)
        self.open_files = self.random.choice([procs.OPEN_FILES] * 3 + [resource.getrlimit(resource.RLIMIT_NOFILE)[1]])
        self.issuer = self.random.choice(self.bed.ISSUERS)
        if self.released:  # its own faults are known
            events.sort(key=lambda event: event != "rolling upgrade")
        self.applications, self.events = self.applications or applications, self.events or events
        if "rolling upgrade" not in self.events or ("redisson", "sentinel") in self.applications:  # which starts on no released agent with these ports
            self.released = ""
        if self.released and not has_pool(self.released):  # nor does it give its own certificate to the server
            self.issuer = self.issuer or next(filter(None, self.bed.ISSUERS), "")
            if self.engine == "postgresql":
                self.applications = list(dict.fromkeys((name, "direct") for name, _ in self.applications))

    def __str__(self):
        return (f"{self.engine}, seed {self.seed}: {', '.join(f'{name} on {route}' for name, route in self.applications)}; through {', '.join(self.events)}; "
                f"{self.open_files} open files, issuer: {self.issuer or 'none'}")

    def watch_status(self, bed, ended):
        while not ended.wait(1):
            self.samples.append((time.monotonic(), not bed.status()))

    @staticmethod
    def await_recovery(bed, what, timeout):
        since = time.monotonic()

        def failing():
            return [d for d in bed.deployments if not d.works(since)]
        wait(f"all applications work {what}", lambda: not failing(), timeout, 0.25,
             describe=lambda: "\n".join(f"{d.name}: its last calls are {d.record.calls[-2:]}\n{d.logs()}" for d in failing()))

    @staticmethod
    def await_green(bed, what):
        wait(f"`status --check=all` passes {what}, since all is well", lambda: not bed.false_alarms(), REPAIR, 1, describe=lambda: str(bed.false_alarms()))

    def begin_period(self, event, heading):
        period = judge.Period(event, heading, time.monotonic())
        if self.periods:
            self.periods[-1].ended = period.began
        self.periods.append(period)
        return period

    def go_through(self, bed, event):
        say(event)
        older = ", older agents" if self.released and event == "rolling upgrade" else ""
        if older and not has_pool(self.released):  # the pool came with 0.3
            older += ", agents of 0.2"
        getattr(bed, event.replace(" ", "_"))(self.begin_period(event, bed.EVENTS[event] + older))
        self.await_recovery(bed, f"after the event '{event}'", RECOVERY)
        while bed.repairs:
            bed.repairs.pop(0)()
        self.await_green(bed, f"after the event '{event}'")
        self.await_recovery(bed, f"once the cluster is whole after the event '{event}'", RECOVERY)

    def live(self, bed):
        self.await_green(bed, "at the start")
        self.begin_period("start", "")
        bed.each_deployment(lambda d: d.start(bed))
        self.await_recovery(bed, "at the start", RECOVERY)
        for event in self.events:
            self.go_through(bed, event)

    def judge(self, d):
        if "work" in d.commands:
            with contextlib.suppress(Failure):  # the findings then name what is missing
                wait("all jobs are done", lambda: not judge.missing(d.record, d.stored(), self.periods, d.allowance), STALLED_JOBS, 1)
        stored = d.stored()
        print(d.name, *(f"  {period.event:20} {judge.summary(d.record, stored, period)}" for period in self.periods), sep="\n", flush=True)
        return [f"{d.name}: {text}" for text in judge.findings(d.record, stored, self.periods, self.samples, d.allowance)]

    def save_logs(self, bed, folder):
        to = pathlib.Path(folder, f"apps-{self.engine}-{self.seed}")
        shutil.rmtree(to, ignore_errors=True)
        to.mkdir(parents=True)
        top = pathlib.Path(bed.scratch.path)
        for path in (path for pattern in ("*.log", "*/*.log", "*/beside-*/*.log", "*/beside-*/*.out") for path in top.glob(pattern)):
            shutil.copy(path, to / str(path.relative_to(top)).replace("/", "-"))
        offset = time.time() - time.monotonic()
        lines = [(p.began, f"EVENT {p.event}") for p in self.periods]
        lines += [(c.ended, f"{c.token} after {c.ended - c.began:.1f} s: {c.error}") for d in bed.deployments for c in d.record.calls if c.error]
        (to / "errors.txt").write_text("".join(f"{datetime.datetime.fromtimestamp(at + offset):%H:%M:%S.%f} {text}\n" for at, text in sorted(lines)))
        say(f"logs: {to}")

    def run(self):
        """Returns the findings. On machines it needs private mounts and changes this process' cgroup, so give each life a process of its own."""
        deployments = [Deployment(APPLICATIONS[name], route, self.bed.kubernetes) for name, route in self.applications]
        procs.OPEN_FILES = self.open_files
        found, ended = [], threading.Event()
        with contextlib.ExitStack() as stack:
            bed = self.bed(self, deployments, stack)
            watcher = bed.threads.submit(self.watch_status, bed, ended)
            stack.callback(ended.set)
            for d in deployments:
                stack.callback(d.stopping.set)  # or its supervisor restarts what an interrupted life ends
            try:
                self.live(bed)
            except Failure as failure:
                found.append(str(failure))
            ended.set()
            watcher.result()
            bed.each_deployment(Deployment.stop_visitors)
            if self.periods:
                self.periods[-1].ended = time.monotonic()
            found += [text for d in deployments if d.visitor for text in self.judge(d)]
            if folder := found and os.environ.get("MAINSTAY_TEST_LOGS"):
                self.save_logs(bed, folder)
        return found
