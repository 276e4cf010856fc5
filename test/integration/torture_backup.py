"""./dev torture --backup: lives of clusters that archive, each ended by restores that are compared with a model.

A life is drawn from the seed: numbered writes, tables that come and go, full and incremental backups, switchovers, failovers with and without
loss, restores in place, changed keys, retention, long-term backups, a second storage, a first one that is slow, full or away, objects that vanish.
Then `status` must have no warning and name a range that reaches the present. Seconds of that range are restored with the present key alone,
seconds of each range of `backup list` and the newest state into a directory, and one of them as a new cluster,
which must become healthy, archive and survive a failover.
A life ends at its first violation; the run keeps its logs, prints the command that repeats it, and goes on with the others.
A journal beside the logs has every run of a seed's lives, with its date and commit. The counts are taken from it.

MAINSTAY_PG_BIN names another PostgreSQL's programs than Debian's; incremental backups need 17 or later.

With --engine redis or valkey, a client makes random writes of all types and notes the primary's digest after each. Every restored second must have
the digest of that time. No failover may leave a gap, `backup list` must have all that `status` has claimed, and times outside of its ranges must be
refused. Lives have long-term backups and a second storage here too. The server is the chart's default one, unless MAINSTAY_REDIS_BIN names another's programs.
"""
import argparse
import contextlib
import functools
import multiprocessing
import multiprocessing.connection
import os
import random
import shlex
import shutil
import signal
import subprocess
import time
import traceback

import procs
import psycopg2
import torture_backup_redis
import torture_report
from base import save_logs
from harness import PG_BIN, Failure
from redis_archive import ENGINE, server_name
from torture_backup_life import Living
from torture_backup_plan import STEPS, draw_life
from torture_journal import Journal
from torture_report import commit_of
from workload import Late


def parse(argv):
    p = argparse.ArgumentParser(prog="./dev torture --backup", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--engine", choices=("postgresql", "redis", "valkey"), default="postgresql")
    p.add_argument("--lives", type=int, default=10)
    p.add_argument("--seed", type=int, default=int(time.time()))
    p.add_argument("--first", type=int, default=1, metavar="N", help="begin with life N of the seed")
    p.add_argument("--jobs", type=int, default=1, metavar="N", help="so many lives at a time; at most two for each core, with Redis three")
    p.add_argument("--without", default=(), type=lambda text: tuple(text.split(",")), metavar="STEP,...", help="leave these out")
    p.add_argument("--released", metavar="DIR", help="build/release of a released version: every fourth life begins with it and is upgraded")
    p.add_argument("--schedule", action="store_true", help="print the lives and do nothing")
    p.add_argument("--heal", type=float, default=120, help="seconds until all must be well again (default 120)")
    p.add_argument("--logs", default="build/torture-logs", metavar="DIR", help="where the journal and the logs of a failure go")
    p.add_argument("--resume", action="store_true", help="leave out the lives that have passed, by the journal")
    p.add_argument("--write-docs", action="store_true", help="put the counts into docs/RELIABILITY.md, also of lives that failed or were repeated")
    p.add_argument("--build", metavar="DIR", help=argparse.SUPPRESS)
    o = p.parse_args(argv)
    if o.engine != "postgresql":
        if o.released:
            p.error("--released is for PostgreSQL")
        if o.engine == "valkey" and ENGINE != "valkey" and not o.schedule:
            p.error("MAINSTAY_REDIS_BIN must name a folder with valkey-server")
        o.engine = ENGINE
    for name in ("lives", "first", "jobs", "heal"):
        if getattr(o, name) <= 0:
            p.error(f"--{name} {getattr(o, name):g}: it must be above 0")
    steps = STEPS if o.engine == "postgresql" else torture_backup_redis.STEPS
    if o.without and not set(o.without) < set(steps):
        p.error(f"--without {','.join(o.without)}: name some of {', '.join(steps)}, but not all")
    if not o.schedule:
        if o.released:
            o.released = procs.find_build(o.released)
        if o.engine == "postgresql" and not os.access(os.path.join(PG_BIN, "postgres"), os.X_OK):
            p.error(f"{PG_BIN} has no postgres; set MAINSTAY_PG_BIN to a folder that has")
        if o.engine == "postgresql" and not shutil.which("age-keygen"):
            p.error("age-keygen is missing; install the package age")
    return o


def command(o, first, lives):
    engine = [] if o.engine == "postgresql" else ["--engine", o.engine]
    return shlex.join(map(str, ["./dev", "torture", "--backup", *engine, "--seed", o.seed, *(["--first", first] if first > 1 else []), "--lives", lives,
                                *(["--without", ",".join(o.without)] if o.without else []), *(["--released", "DIR"] if o.released else [])]))


def live(o, say, life):
    """What it counted; None after a violation."""
    say(f"life {life}")
    living = (Living if o.engine == "postgresql" else torture_backup_redis.Living)(life, o, lambda text: say(f"life {life.number}: {text}"))
    try:
        living.begin()
        for step in life.played():
            living.play(*step)
        living.judge(random.Random(f"judge/{o.seed}/{life.number}"))
        say(f"life {life.number}: right, with {living.restores} restores")
        return {"upgraded": int(living.released), "steps": len(life.steps), "restores": living.restores}
    except (Failure, subprocess.TimeoutExpired, psycopg2.Error, Late, OSError, EOFError) as failure:
        folder = os.path.abspath(os.path.join(o.logs, f"backup-{o.engine}-{o.seed}-{life.number}"))
        save_logs(living.c, folder)
        with open(os.path.join(folder, "failure.txt"), "w", encoding="utf-8") as f:
            f.write("\n".join([str(life), traceback.format_exc(), getattr(failure, "cluster", ""), "objects:", *sorted(living.c.storage.storage.objects), ""]))
        say(f"FAILED in life {life.number} of seed {o.seed}: " + str(failure).split("\n--- ", maxsplit=1)[0])
        say(f"logs: {folder}\nagain: {command(o, life.number, 1)}")
        return None
    finally:
        living.close()


ENDINGS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


@contextlib.contextmanager
def endings_deferred():
    """Python drops the exception of a handler that runs inside a fork's callbacks, and a worker that is not noted yet would be left behind."""
    before = signal.pthread_sigmask(signal.SIG_BLOCK, ENDINGS)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


def work(play, life, result):
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    for ending in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, ENDINGS)
    result.send(play(life))


def live_all(play, lives, jobs, journal, say):
    """A process for each life: its storage and its client are threads. However it ends, its janitor removes the cluster.
    Returns whether none failed. A process that dies ends the run, since the fault is then the test's or the machine's."""
    waiting, running, ended = list(lives), {}, []
    try:
        while waiting or running:
            while waiting and len(running) < jobs:
                life = waiting.pop(0)
                result, sender = multiprocessing.Pipe(duplex=False)
                worker = multiprocessing.get_context("fork").Process(target=work, args=(play, life, sender), daemon=True)
                journal.add(life.number, "begun")
                with endings_deferred():
                    worker.start()
                    running[result] = life, worker
                sender.close()
            for result in multiprocessing.connection.wait(list(running)):
                life, worker = running.pop(result)
                try:
                    counted = result.recv()
                except EOFError:
                    journal.add(life.number, "failed")
                    worker.join(10)
                    say(f"FAILED: the process of life {life.number} died with status {worker.exitcode}; the run ends")
                    return False
                worker.kill()  # a thread of its storage may outlast the life
                worker.join()
                journal.add(life.number, "right" if counted else "failed", **(counted or {}))
                ended.append(bool(counted))
                say(f"{sum(ended)} of {len(lives)} lives were right, {ended.count(False)} were not")
    except KeyboardInterrupt:
        say("stopped; --resume goes on")
    finally:
        for _, worker in running.values():
            worker.kill()
            worker.join()
    return all(ended)


def copy_of_build(build):
    """All lives of a run get the same programs, whatever is built meanwhile."""
    scratch = procs.Scratch()
    agent = procs.copy_binaries(procs.find_build(build), os.path.join(scratch.path, "agent"))
    os.symlink(".", os.path.join(agent, "shim"))
    return scratch.path


def server_version(engine):
    if engine != "postgresql":
        return server_name()
    return subprocess.run([os.path.join(PG_BIN, "postgres"), "--version"], capture_output=True, text=True, timeout=30, check=True).stdout.split()[2]


def main(argv, say):
    o = parse(argv)
    draw = functools.partial(draw_life, upgrades=bool(o.released)) if o.engine == "postgresql" else torture_backup_redis.draw_life
    numbers = range(o.first, o.first + o.lives)
    lives = [draw(o.seed, number, o.without) for number in numbers]
    if o.schedule:
        print(*lives, sep="\n")
        return 0
    version = server_version(o.engine)
    o.build = copy_of_build(o.build)
    # What else decides a life's steps is in the name too.
    name = "-".join(["backup", version.replace(" ", "-"), str(o.seed), *(["released"] if o.released else []), *sorted(o.without)])
    journal = Journal(os.path.abspath(os.path.join(o.logs, name + ".jsonl")), commit_of(torture_report.ROOT))
    passed = journal.passed(numbers) if o.resume else {}
    lives = [life for life in lives if life.number not in passed]
    say(f"backups of {'PostgreSQL ' if o.engine == 'postgresql' else ''}{version}, seed {o.seed}, {len(lives)} lives; journal: {journal.path}")
    procs.unwind_on_signals()
    right = live_all(functools.partial(live, o, say), lives, o.jobs, journal, say)
    counts = journal.counts(numbers)
    say(f"by the journal, {counts['lives']} of {o.lives} lives have passed, with {counts['restores']} restores; "
        f"{len(counts['failed'])} runs failed, {len(counts['repeated'])} were repetitions")
    if o.write_docs:
        torture_report.write(f"backup {version.split('.')[0]} seed {o.seed}", {"command": command(o, o.first, o.lives), "version": version, **counts,
                                                                               **({"released": commit_of(o.released)} if o.released else {})})
    return int(not right)
