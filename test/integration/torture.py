#!/usr/bin/env python3
"""./dev torture: what machines, networks and people do to a real cluster, for as long as you like, judged all the time.

Each round is drawn from the seed: servers, agents and shims killed or stopped, members cut off, power cuts of one machine or of all (what was
not synced is gone; some come back first, in any order), replay that is paused, held up by a report or hundreds of MB behind, switchovers,
a second fault in the first two seconds of a term, restarts, changed settings, an administrator who accepts a loss. Clients write meanwhile.
Then everybody must be well again by itself, and after every few rounds what was acknowledged is compared on all members. It ends at
the first acknowledged write that is missing, the first moment with two writable members, the first cluster that does not heal, the first
`status --check=all` that passes while a new client cannot write; it keeps the logs and prints the command that repeats the rounds.
Backups and restores: ./dev torture --backup --help. False alarms: ./dev torture --noise --help.

With --clients the faults are those that leave the primary running: limits, permissions, read-only, full and stalled volumes, locks, revoked
logins. The run fails if an ordinary client has failed for 30 s and `status --check=all` passes, or if the cluster does not recover afterwards.

PostgreSQL: every acknowledged row counts; with --durability async a failover may lose some, and they are counted.
Redis answers before any replica has it: what counts is what WAIT confirmed, and after a power cut of all what was on a disk.
RabbitMQ: every confirmed message of a quorum queue counts, and the cluster must stay the same one.
Needs root: members have networks and disks of their own.
"""
import argparse
import json
import os
import shlex
import sys
import time

import procs
import torture_backup
import torture_report
from base import save_logs
from disks import private_mounts
from harness import Failure
from networks import inside
from procs import now_ns
from torture_clients import CLIENTS
from torture_faults import Faults
from torture_plan import ALL, draw, draw_for_clients
from torture_postgres import Postgres
from torture_rabbit import Rabbit
from torture_redis import Redis
from torture_verdict import UNNOTICED

DEFAULTS = {"engine": "postgresql", "durability": "guarded", "takeover": "quorum", "persistence": "aof", "profile": "fast", "members": 3, "every": 4,
            "hold": 3}
WORLDS = {"postgresql": Postgres, "redis": Redis, "rabbitmq": Rabbit}


def say(text):
    print(f"{time.strftime('%H:%M:%S')} {text}", flush=True)


def plan_of(o, number):
    if o.clients:
        return draw_for_clients(o.engine, o.seed, number, o.without)
    return draw(o.engine, o.seed, number, "abcdefg"[:o.members], o.without)


class Run:
    def __init__(self, o):
        self.o, self.world = o, WORLDS[o.engine](o)
        self.cluster, self.faults = self.world.cluster, Faults(self.world, say)
        self.number, self.judged, self.gaps = o.first - 1, o.first - 1, []
        self.begun = time.monotonic()
        self.acknowledged = self.lost = self.given_up = self.green = 0
        self.end = time.monotonic() + o.minutes * 60
        self.version = ""  # of the server

    def more(self):
        return self.number < self.o.first - 1 + self.o.rounds if self.o.rounds else time.monotonic() < self.end

    def all_rounds(self):
        primary = self.world.begin()
        while self.more():
            self.world.start_load()
            for _ in range(self.o.every):
                if self.more():
                    self.number += 1
                    primary = self.round(primary, plan_of(self.o, self.number))
            acknowledged, lost, given_up = self.world.judge()
            self.acknowledged, self.lost, self.given_up = self.acknowledged + acknowledged, self.lost + lost, self.given_up + given_up
            self.judged = self.number
            say(self.summary())

    def round(self, primary, plan):
        """The primary as the round finds it, and as it leaves it."""
        say(f"round {plan.number}")
        self.writes()
        since = now_ns()
        hit = self.faults.play(plan, primary)
        # A deleted lock is noticed with the next renewal: until then its holder only seems ready.
        self.cluster.wait("there is a lock", lambda: os.path.exists(os.path.join(self.cluster.lock_dir, "lock.json")), self.o.heal)
        primary = self.heal()
        self.world.after(hit, since)
        self.writes()
        if all(step.on != ALL for step in plan.steps):
            self.gaps.append(self.world.load.outage(since)[0])
        return primary

    def heal(self):
        """Returns the primary once all is well. Until then no fault is added, so whenever `status` passes it must be right."""
        end = time.monotonic() + self.o.heal
        while True:
            self.confirm_status()
            try:
                primary = self.cluster.wait_ready(0, self.cluster.members)
            except Failure as failure:
                if time.monotonic() > end:
                    raise Failure(f"not well after {self.o.heal:g} s; {failure}") from None
                time.sleep(0.1)
                continue
            self.confirm_status()
            return primary

    def confirm_status(self):
        out = self.cluster.members[0].ctl("status", "--check=all", "-o", "json", check=False)
        if out.returncode:
            return
        self.green += 1
        status = json.loads(out.stdout)
        if self.o.write_docs and not self.version:
            self.version = self.cluster.members[0].status()["database"].get("version", "")
        problem = self.world.contradict(status)
        if problem:
            raise Failure(f"`status --check=all` passes, but {problem}\n--- status\n{out.stdout}\n{self.cluster.describe()}")

    def writes(self):
        if not self.world.load.wait_acked(after_ns=now_ns(), count=3, timeout=self.o.heal):
            raise Failure("no writes\n" + self.cluster.describe())

    def summary(self):
        gaps = sorted(self.gaps) or [0]
        accepted = f", {self.given_up} {self.world.why_given_up}" if self.given_up else ""
        return (f"{self.number - self.o.first + 1} rounds, {self.acknowledged} acknowledged, {self.lost} lost{accepted}, never two primaries, {self.green} green "
                f"statuses confirmed; outage of a fault: median {gaps[len(gaps) // 2]:.2f} s, worst {gaps[-1]:.2f} s")

    def command(self, first, rounds):
        """With what is not so by default."""
        o = self.o
        words = ["./dev", "torture", *(["--clients"] if o.clients else []), "--seed", o.seed, *(["--first", first] if first > 1 else []), "--rounds", rounds]
        for name, default in DEFAULTS.items():
            if getattr(o, name) != default:
                words += ["--" + name, getattr(o, name)]
        return shlex.join(map(str, words + (["--without", ",".join(o.without)] if o.without else [])))

    def again(self):
        """For the rounds since the last judgement."""
        return self.command(self.judged + 1, self.number - self.judged)

    def entry(self):
        rounds, gaps = self.number - self.o.first + 1, sorted(self.gaps) or [0]
        return {"command": self.command(self.o.first, rounds), "rounds": rounds, "acknowledged": self.acknowledged, "lost": self.lost, "given_up": self.given_up,
                "green": self.green, "version": self.version,
                "median_s": round(gaps[len(gaps) // 2], 2), "worst_s": round(gaps[-1], 2), "round_s": round((time.monotonic() - self.begun) / max(rounds, 1), 1)}

    def keep(self, failure):
        folder = os.path.abspath(os.path.join(self.o.logs, f"{self.o.engine}-{self.o.seed}-{self.number}"))
        save_logs(self.cluster, folder)
        rounds = [plan_of(self.o, n) for n in range(self.o.first, self.number + 1)]
        what = str(failure).split("\n--- ", maxsplit=1)[0]  # all of it, with the ends of the logs, is in the file
        text = "\n".join([f"{failure}", "", "all rounds:", *map(str, rounds), "", f"again: {self.again()}"])
        with open(os.path.join(folder, "failure.txt"), "w", encoding="utf-8") as f:
            f.write(text + "\n")
        say(f"FAILED in round {self.number} of seed {self.o.seed}: {what}")
        say("schedule since the last judgement:\n  " + "\n  ".join(map(str, rounds[self.judged - self.number:])))
        say(f"logs: {folder}\nagain: {self.again()}")


class ClientsRun(Run):
    def __init__(self, o):
        super().__init__(o)
        self.world = CLIENTS[o.engine](self.cluster, o)
        self.verdicts = {"served": [], "reported": [], "unnoticed": []}  # the numbers of their rounds

    def all_rounds(self):
        """Goes on after a fault that was not noticed, since that leaves the cluster whole."""
        primary = self.world.begin()
        while self.more():
            self.judged, self.number = self.number, self.number + 1
            plan, began = plan_of(self.o, self.number), time.monotonic()
            say(f"round {plan} ({primary.name})")
            verdict, seen = self.world.play(plan.steps[0], primary)
            say(f"  {verdict} after {time.monotonic() - began:.0f} s {seen}")
            self.verdicts[verdict].append(self.number)
            primary = self.world.recovered()
        say(self.summary())
        if missed := self.verdicts["unnoticed"]:
            self.judged, self.number = missed[0] - 1, missed[0]
            raise Failure(f"`status --check=all` passed although a client had failed for {UNNOTICED} s, in the rounds {missed}")

    def summary(self):
        return ", ".join(f"{len(rounds)} {verdict}" for verdict, rounds in self.verdicts.items())


def parse(argv):
    p = argparse.ArgumentParser(prog="./dev torture", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--engine", choices=sorted(WORLDS), default=DEFAULTS["engine"])
    p.add_argument("--clients", action="store_true", help="faults that only clients notice")
    p.add_argument("--hold", type=float, default=DEFAULTS["hold"], help="with --clients: seconds for which a verdict must be true to end its round (default 3)")
    p.add_argument("--minutes", type=float, default=30)
    p.add_argument("--rounds", type=int, help="so many, however long they take")
    p.add_argument("--seed", type=int, default=int(time.time()))
    p.add_argument("--first", type=int, default=1, metavar="N", help="begin with round N of the seed")
    p.add_argument("--every", type=int, default=DEFAULTS["every"], metavar="N", help="compare after every N rounds (default 4)")
    p.add_argument("--without", default=(), type=lambda text: tuple(text.split(",")), metavar="STEP,...", help="leave these out")
    p.add_argument("--schedule", action="store_true", help="print the rounds and do nothing")
    p.add_argument("--members", type=int, default=DEFAULTS["members"])
    p.add_argument("--profile", choices=("default", "fast"), default=DEFAULTS["profile"])
    p.add_argument("--durability", choices=("guarded", "strict", "async"), default=DEFAULTS["durability"], help="of PostgreSQL")
    p.add_argument("--takeover", choices=("quorum", "lease"), default=DEFAULTS["takeover"], help="of PostgreSQL")
    p.add_argument("--persistence", choices=("rdb", "aof"), default=DEFAULTS["persistence"], help="of Redis")
    p.add_argument("--heal", type=float, default=120, help="seconds until all must be well again (default 120)")
    p.add_argument("--logs", default="build/torture-logs", metavar="DIR", help="where the logs of a failure go")
    p.add_argument("--write-docs", action="store_true", help="put the counts into docs/RELIABILITY.md when all went well")
    p.add_argument("--build", metavar="DIR", help=argparse.SUPPRESS)
    o = p.parse_args(argv)
    if o.engine == "rabbitmq" and (o.members not in ((1, 3) if o.clients else (3,)) or o.profile != DEFAULTS["profile"]):
        p.error("--members and --profile are not for RabbitMQ, except --clients --members 1")
    if o.clients and o.write_docs:
        p.error("--clients does not work with --write-docs")
    return o


def main(argv):
    if "--backup" in argv:
        return torture_backup.main([word for word in argv if word != "--backup"], say)
    if "--noise" in argv:
        script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "monitoring", "no_noise.py")
        os.execv(sys.executable, [sys.executable, script, *(word for word in argv if word != "--noise")])
    o = parse(argv)
    if o.schedule:
        for number in range(o.first, o.first + (o.rounds or 20)):
            print(plan_of(o, number))
        return 0
    if os.geteuid():
        sys.exit("./dev torture: members have networks and disks of their own, and only root can make them; try sudo")
    procs.unwind_on_signals()
    private_mounts()
    mode = {"postgresql": o.durability, "redis": o.persistence, "rabbitmq": "quorum queues"}[o.engine]
    say(f"{o.engine}, seed {o.seed}, {f'{o.rounds} rounds' if o.rounds else f'{o.minutes:g} minutes'}, {o.members} members, {o.profile}, {mode}"
        + (f", {o.takeover}" if o.engine == "postgresql" else ""))
    run = ClientsRun(o) if o.clients else Run(o)
    try:
        with inside(run.cluster.switch.pid):
            run.all_rounds()
        say("done")
        if o.write_docs:
            torture_report.write(f"{o.engine} {mode}", run.entry())
        return 0
    except Failure as failure:
        run.keep(failure)
        return 1
    except (KeyboardInterrupt, procs.Interrupted):
        missed = o.clients and run.verdicts["unnoticed"]
        say(f"stopped; {f'FAILED in the rounds {missed}' if missed else 'nothing wrong so far'}: {run.summary()}")
        return 1 if missed else 0
    finally:
        run.world.leave()
        run.cluster.close()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
