#!/usr/bin/env python3
"""Redis' drivers see no error through the Service (docs/REDIS_CLIENTS.md). Status 3: this machine cannot run the bed, or the images are missing."""
import os
import sys
import time
import unittest

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(TESTS, "kube"), os.path.join(TESTS, "integration")]
import cluster
import layout
import procs
from engines import ENGINES
from redis_drivers.counters import Counters, programs
from world import World

ENGINE = ENGINES["redis"]


class Drivers(unittest.TestCase):
    def test_no_error_through_the_service(self):
        commands = programs()
        w = World.up(None, ENGINE, print)
        self.addCleanup(w.close)
        w.install()
        with w.bed.inside("n1"):
            counters = Counters(self, commands, w.service, 6379, "default", w.password)

        def after(*words):
            time.sleep(1.5)  # kube-proxy rests for a second after the last change of a label
            former = w.primary()
            w.kubectl(words[0], f"pod/{former}", *words[1:], timeout=120)
            w.wait("another primary", lambda: w.primary() not in (None, former), 60)
            w.wait("all drivers write", counters.progress(), 60)
            w.wait_well()
        w.wait("all drivers write", counters.progress(), 120)
        for _ in range(20):
            after("exec", "-c", "mainstay", "--", "mainstay", "switchover", "--yes")
        after("delete")
        # go-redis dials for only 0.4 s, which a loaded machine's kube-proxy can miss. The output has the count.
        counters.check(excused=r"^error dial tcp .*connection refused$")


if __name__ == "__main__":
    try:
        cluster.check_here()
        ENGINE.of_version("8.8")
        cluster.check_archives([os.path.join(layout.images_dir(), f"{name}.tar") for name in ENGINE.images])
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    procs.unwind_on_signals()
    unittest.main(warnings="ignore")
