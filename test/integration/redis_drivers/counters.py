"""Four drivers at their defaults. In each program four callers share one client and increment one key, until the standard input ends.

A program takes HOST PORT USER PASSWORD KEY, and prints `ack VALUE MILLISECONDS` or `error TEXT` for each call."""
import collections
import pathlib
import re
import subprocess
import tempfile
import threading

import client_libraries

HERE = pathlib.Path(__file__).resolve().parent
RESET = "error io.lettuce.core.RedisException: java.net.SocketException: Connection reset"


def programs():
    return {"redis-py": client_libraries.python(HERE / "counter.py", "redis==8.2.1"),
            "ioredis": client_libraries.node(HERE / "counter.js", "ioredis@6.2.0"),
            "Lettuce": client_libraries.java(HERE / "Counter.java", "io.lettuce:lettuce-core:7.9.0.RELEASE"),
            "go-redis": client_libraries.go(HERE / "counter.go", "github.com/redis/go-redis/v9@v9.24.1")}


class Counter:
    def __init__(self, name, argv):
        self.name, self.values, self.errors, self.longest_ms = name, [], collections.Counter(), 0
        self.log = tempfile.TemporaryFile("w+")
        self.process = subprocess.Popen([*argv, name], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.log, text=True)
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        for line in self.process.stdout:
            if line.startswith("ack "):
                value, took = map(int, line.split()[1:])
                self.values.append(value)
                self.longest_ms = max(self.longest_ms, took)
            else:
                self.errors[line.strip()] += 1

    def fail(self):
        self.log.seek(0)
        raise AssertionError(f"{self.name} ended with {self.process.returncode}: {self.log.read()[-2000:]}")

    def close(self):
        with self.process, self.log:
            self.process.kill()
            self.reader.join(10)


class Counters:
    def __init__(self, case, commands, *login):
        self.case, self.all = case, [Counter(name, [*argv, *map(str, login)]) for name, argv in commands.items()]
        for counter in self.all:
            case.addCleanup(counter.close)

    def progress(self):
        """A condition: each driver has written more since this call."""
        before = {c: len(c.values) for c in self.all}
        return lambda: all(len(c.values) >= count + 50 if c.process.poll() is None else c.fail() for c, count in before.items())

    def check(self, excused=None):
        """A write that was lost repeats a value, and one that was doubled skips one."""
        for c in self.all:
            c.process.stdin.close()
            if c.process.wait(60):
                c.fail()
            c.reader.join(60)
            print(f"{c.name}: {len(c.values)} writes up to {max(c.values)}, errors {dict(c.errors)}, longest wait {c.longest_ms} ms", flush=True)
            c.errors -= collections.Counter([RESET])  # once: a caller that was starved of CPU can send just as it is cut
        self.case.assertEqual([(c.name, e) for c in self.all for e in c.errors if not (excused and re.search(excused, e))], [])
        self.case.assertEqual([c.name for c in self.all if sorted(c.values) != list(range(1, len(c.values) + 1))], [], "wrong counts")
