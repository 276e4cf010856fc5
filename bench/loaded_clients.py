#!/usr/bin/env python3
"""loaded_clients.py CONNECTIONS BRANCHES ANYWHERE MEMBER...: the clients of peers_loaded.py, until standard input ends. The last ones are DSNs.

Each connection sends an order a second. Reports run on whichever members are standbys, hold up their replay, and are retried. This is a process of
its own, because a login holds Python's global lock, and hundreds of them would stall the writers that time the outage. It has the lowest
priority, because real clients compute their logins on other machines than the servers'.
"""
import os
import random
import sys
import threading
import time
from typing import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "test", "integration"))

import psycopg2
from workload import Late, Session

ROWS_PER_BRANCH, TELLERS_PER_BRANCH = 100_000, 10  # of pgbench's tables
REPORTS = 2  # on each standby
REPORT = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT sum(tbalance) FROM pgbench_tellers; SELECT pg_sleep(40); COMMIT"
ORDER = "UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = %s; UPDATE pgbench_tellers SET tbalance = tbalance + 1 WHERE tid = %s"


def repeat(dsn: str, work: "Callable[[Session], object]", pause: float) -> None:
    """A client that keeps its connection, and connects again after any error."""
    session = None
    while True:
        time.sleep(random.uniform(0.5, 1.5) * pause)
        try:
            session = session or Session(dsn, 30)
            work(session)
        except (psycopg2.Error, Late):
            if session:
                session.close()
            session = None


def main(connections: int, branches: int, anywhere: str, members: "list[str]") -> None:
    def order(session: Session) -> None:
        session.run(ORDER, (random.randint(1, branches * ROWS_PER_BRANCH), random.randint(1, branches * TELLERS_PER_BRANCH)), 60)

    def report(session: Session) -> None:
        if session.run("SELECT pg_is_in_recovery()")[0][0]:
            session.run(REPORT, timeout=60)

    def vacuum(session: Session) -> None:
        """Removes rows that the reports need, without waiting for autovacuum's turn."""
        session.run("VACUUM pgbench_tellers", timeout=60)

    os.nice(19)
    jobs = [(f"{anywhere} application_name=orders", order, 1.0)] * connections + [(f"{anywhere} application_name=vacuum", vacuum, 1.0)]
    for job in jobs + [(f"{dsn} application_name=report", report, 0.1) for dsn in members] * REPORTS:
        threading.Thread(target=repeat, args=job, daemon=True).start()
        time.sleep(0.05)  # hundreds of logins at once would all time out, and be retried, for minutes
    sys.stdin.read()


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3], sys.argv[4:])
