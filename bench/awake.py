#!/usr/bin/env python3
"""bench/awake.py COMMAND...: runs a benchmark while no core may sleep, as the kernel's idle=poll would have it. Needs root.

A virtual core that sleeps must queue on its host at each wake-up, and a failover is a chain of wake-ups. Here a loop on each core takes the time
that nothing else wants. The loops need a cgroup, because the priority of a process counts only within its session or container.
"""
import contextlib
import os
import pathlib
import signal
import subprocess
import sys

from marks import AWAKE

CGROUPS = pathlib.Path("/sys/fs/cgroup")


def main(command: "list[str]") -> int:
    if not command or command[0].startswith("-") or os.geteuid():
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    group = (CGROUPS / "cpu" if (CGROUPS / "cpu").is_dir() else CGROUPS) / f"mainstay-awake-{os.getpid()}"
    cores = os.sched_getaffinity(0)
    with contextlib.ExitStack() as undo:
        def start(argv: "list[str]") -> "subprocess.Popen[bytes]":
            process = undo.enter_context(subprocess.Popen(argv, env={**os.environ, AWAKE: str(len(cores))}))
            undo.callback(process.terminate)
            return process
        try:
            group.mkdir()
            undo.callback(group.rmdir)
            (group / "cpu.idle").write_text("1")
        except OSError as error:
            sys.exit(f"bench/awake.py needs Linux 5.15 and a cgroup with the controller cpu: {error}")
        for core in cores:
            loop = start(["setpriv", "--pdeathsig", "KILL", "sh", "-c", "while :; do :; done"])
            os.sched_setaffinity(loop.pid, {core})
            (group / "cgroup.procs").write_text(str(loop.pid))
        code = start(command).wait()
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
