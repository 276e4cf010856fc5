"""Runs the commands of one part, with their output in a log, and measures them."""
import contextlib
import ctypes
import dataclasses
import os
import pathlib
import platform
import re
import signal
import struct
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import IO

import parts
import results
from parts import ROOT, Part

PERF_EVENT_OPEN = {"x86_64": 298, "aarch64": 241}
# Runs "$@", and leaves a watchdog in its process group. If its input ends without a line, the runner has died, and the watchdog ends the group.
# PR_SET_PDEATHSIG would reach only ctest, and not the suite that ctest has started.
WATCHDOG = """exec 3<&0 </dev/null
( (trap '' TERM; read -r _ <&3 || { kill -TERM 0; sleep 10; kill -KILL 0; }) & )
exec "$@" 3<&-"""


@dataclasses.dataclass
class Outcome:
    found: results.Results
    seconds: float
    cpu: float | None  # None: this user may not measure it

    @property
    def passed(self) -> bool:
        return bool(self.found.passed) and not self.found.failed


def text_of(path: pathlib.Path, start: int = 0) -> str:
    return path.read_bytes()[start:].decode(errors="replace") if path.exists() else ""


@contextlib.contextmanager
def cpu_clock() -> Iterator[Callable[[], float | None]]:
    """The CPU seconds of this thread and of all processes that it starts from now on. getrusage(2) would miss most of a suite's:
    it counts only children that were waited for, and servers are killed with their PID namespace."""
    software, task_clock, inherit, close_on_exec = 1, 1, 2, 8
    attributes = struct.pack("IIQQQQQ", software, 64, task_clock, 0, 0, 0, inherit).ljust(64, b"\0")
    number = PERF_EVENT_OPEN.get(platform.machine())
    counter = ctypes.CDLL(None).syscall(number, attributes, 0, -1, -1, ctypes.c_ulong(close_on_exec)) if number else -1
    if counter < 0:
        yield lambda: None
        return
    try:
        yield lambda: struct.unpack("Q", os.read(counter, 8))[0] / 1e9
    finally:
        os.close(counter)


def flush_disks() -> bool:
    """The kernel writes the files of a build or a download up to 30 s later. Another program's fsync then takes over a second,
    which costs a primary with `profile: fast` its lease."""
    return subprocess.run(("sync", "--file-system", ROOT, tempfile.gettempdir(), pathlib.Path.home()), timeout=600, check=False).returncode == 0


def end(process: subprocess.Popen) -> None:
    """With what it has started. Suites tidy up on SIGTERM."""
    for number in (signal.SIGTERM, signal.SIGKILL):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, number)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(10)


def call(command: tuple[str, ...], log: IO[bytes], deadline: float, stop: threading.Event) -> int | None:
    """The exit status; None: it was ended, at the deadline or with the whole run."""
    environment = {**os.environ, "MAINSTAY_BUILD": str(ROOT / "build" / "quick")}
    process = subprocess.Popen(("/bin/sh", "-c", WATCHDOG, "sh", *command), cwd=ROOT, env=environment, stdin=subprocess.PIPE, stdout=log, stderr=log,
                               start_new_session=True)
    try:
        while (left := deadline - time.monotonic()) > 0 and not stop.is_set():
            with contextlib.suppress(subprocess.TimeoutExpired):
                return process.wait(min(left, 0.2))
        return None
    finally:
        if process.poll() is None:
            end(process)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.communicate(b"\n", timeout=10)  # the watchdog may go


def run(part: Part, path: pathlib.Path, stop: threading.Event) -> Outcome:
    """Without `part.prepare`, which are parts of their own by now."""
    begun, found = time.monotonic(), results.Results()
    with path.open("wb") as log, cpu_clock() as cpu:
        for command in part.commands:
            start, details = path.stat().st_size, ""
            if command[0] == "ctest":
                with results.ctest_folder(ROOT / command[2]) as folder:
                    status = call((*command[:2], str(folder), *command[3:]), log, begun + part.bound, stop)
                    details = text_of(folder / results.DETAILS)
            else:
                status = call(command, log, begun + part.bound, stop)
            found = results.Results() if part.preparation else results.read(text_of(path, start), details)
            if status is None:
                found.failed.append(f"{part.name} was ended after {part.bound} s")
            elif status == parts.CANNOT and part.preparation and not parts.compiles(command):
                found.skipped.append(f"{part.name}: {results.last_line(text_of(path))}")
            elif status and not found.failed and not (status == parts.CANNOT and found.skipped):
                found.failed.append(f"{part.name} ended with status {status}")
            if found.failed:
                break
        spent = cpu()
    seen = {re.split(r"[: ]", line)[0] for line in (*found.passed, *found.failed, *found.skipped)}
    found.failed += [f"{name} did not run; `ctest --test-dir build/quick -N` lists the suites" for name in part.suites if name not in seen]
    if not (found.passed or found.failed or found.skipped):
        found.passed.append(part.name)
    return Outcome(found, time.monotonic() - begun, spent)
