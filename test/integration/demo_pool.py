"""The connection pool of ./dev demo."""
import os
import re
import shutil
import subprocess

import pgbouncer
from harness import Failure
from pool import pool_case, pool_clients


def find_pgbouncer(fetch):
    """The command of one that can serve, the system's first; None if there is none."""
    if program := shutil.which("pgbouncer", path=os.environ["PATH"] + ":/usr/sbin"):
        version = subprocess.run([program, "--version"], capture_output=True, text=True, timeout=30, check=False).stdout
        if [int(n) for n in re.findall(r"\d+", version)[:3]] >= [1, 26, 1]:
            return [program]
    try:
        return pgbouncer.command() if fetch else None
    except (RuntimeError, OSError) as error:
        raise Failure(str(error)) from error


class DemoPool(pool_case.Pool):
    def __init__(self, cluster, program):
        # As in the chart, it offers clients a server's certificate, and verifies the servers by their CA.
        super().__init__(cluster, "pool", tls=cluster.members[0].overrides["tls"])
        self.program, self.client = program, None

    def start_bouncer(self):
        subprocess.run([*self.argv, "--prepare"], user=self.cluster.user, check=True, timeout=60)
        self.bouncer = self._spawn("pgbouncer", [*self.program, str(self.home / "run" / "pgbouncer.ini")])

    def start(self):
        super().start()
        self.cluster.wait("the pool is ready", self.ready, 60)
        primary = self.cluster.wait_primary()
        self.cluster.wait("the primary knows that", lambda: "pool serves" in primary.ctl("status", check=False).stdout, 60)
        pool_case.query(self.url(), pool_clients.TABLE)
        self.client = pool_case.Client(self.url(), pause=0.05)

    def summary(self):
        """Also restarts what the visitor has killed."""
        if not self.bouncer.running():
            self.start_bouncer()
        if not self.steerer.running():
            self.start_steerer()
        return f"errors of the pool's client: {len(self.client.errors)}"

    def close(self):
        if self.client:
            self.client.stopping.set()
        super().close()
