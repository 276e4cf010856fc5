#!/usr/bin/env python3
"""./dev torture --noise: a busy PostgreSQL application with errors of its own must raise no alarm.

It violates constraints, deadlocks, times out and gives wrong passwords. Meanwhile there are base backups, a schema migration, a switchover, and slow
dumps with maintenance and a migration that retries.
The run fails if an alert of the chart fires or is pending for half of its time, or if `status --check=all` fails outside the switchover.
"""
import argparse
import collections
import concurrent.futures
import contextlib
import random
import sys
import threading
import time

import psycopg2

from alert_case import CALM, main
from archive_case import ArchivingCluster
from base import say
from primary_faults import PrimaryCase
from workload import Late, Session

CLIENTS = 3
# By the error that each is meant to get.
MISTAKES = {
    "duplicate key": "INSERT INTO accounts VALUES (1, 0)",
    "check constraint": "UPDATE accounts SET balance = -1 WHERE id = 3",
    "deadlock detected": "UPDATE accounts SET balance = 1 WHERE id = {0}; SELECT pg_sleep(0.3); UPDATE accounts SET balance = 2 WHERE id = {1}",
    "statement timeout": "SET statement_timeout = 20; SELECT pg_sleep(1)",
    "permission denied": "TABLE pg_authid",
    "syntax error": "SELEKT",
    "disk_full": "DO 'BEGIN RAISE disk_full; END'",
    "password authentication": None,
}
MIGRATION = ("ALTER TABLE accounts ADD note text", "UPDATE accounts SET note = md5(id::text) WHERE id > 3",
             "ALTER TABLE accounts ALTER balance TYPE bigint; SELECT pg_sleep(3)", "CREATE INDEX CONCURRENTLY ON accounts (note)")


class ChartCluster(ArchivingCluster):
    relay = True  # the agent reads the server's log


class NoNoise(PrimaryCase):
    CHART, RELEASE, CLUSTER = "postgresql", "pg", ChartCluster
    VALUES = {"backup.url": "s3://backups/all", "backup.existingSecret": "keys"}
    OPTIONS = {"interval": "10m"}
    seconds = 0.0

    def make_mistakes(self, ended):
        errors = collections.Counter()
        while not ended.wait(0.05):
            expected, statement = random.choice(list(MISTAKES.items()))
            try:
                with contextlib.closing(Session(self.primary.dsn() + ("" if statement else " password=wrong"), 5)) as session:
                    session.run(statement.format(*random.sample((1, 2), 2)))
            except (psycopg2.Error, Late) as error:
                errors[expected if expected in str(error) else "other"] += 1
        return errors

    def backup(self):
        self.primary.archive("backup")

    def migration(self):
        for statement in MIGRATION:
            self.primary.sql(statement, timeout=120)

    def slow_dumps(self):
        """Transactions that stay open for minutes hold locks, and yet nobody waits for long."""
        self.primary.sql("CREATE TABLE history AS SELECT generate_series(1, 100000) AS id; CREATE MATERIALIZED VIEW sums AS SELECT count(*) FROM history;"
                         "CREATE UNIQUE INDEX ON sums (count)")
        self.c.standbys_have(self.primary)
        with contextlib.ExitStack() as stack:
            def session(member=self.primary):
                return stack.enter_context(contextlib.closing(Session(member.dsn(), 5)))
            for member in self.c.members:
                session(member).run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM history LIMIT 1")
            session().run("BEGIN; CREATE TABLE staging AS TABLE history")
            session().conn.cursor().execute("CREATE INDEX CONCURRENTLY ON accounts (balance)")
            migration, end = session(), time.monotonic() + min(self.seconds / 6, 100)
            while time.monotonic() < end:
                migration.run("REFRESH MATERIALIZED VIEW CONCURRENTLY sums")
                with self.assertRaises(psycopg2.errors.LockNotAvailable):
                    migration.run("SET LOCAL lock_timeout = 100; ALTER TABLE history ADD note text")
                time.sleep(3)

    def switchover(self):
        self.primary.ctl("switchover")
        self.primary = self.c.wait_ready(members=self.c.members)
        self.wait("status passes after the switchover", lambda: self.status()[0] == 0, 30)

    def tell_problems(self):
        """One that a single scrape has seen, as in the switchover, keeps MainstayStatusWarning pending for its window of two minutes."""
        for series in self.prometheus.api("query", query=f'mainstay_problem{{namespace="{CALM}"}}[{round(time.monotonic() - self.began)}s]')["result"]:
            labels, times = series["metric"], [time.strftime("%H:%M:%S", time.localtime(at)) for at, _ in series["values"]]
            say(f"from {times[0]} to {times[-1]}, {labels['member']} had {labels['id']}: {labels['text']}")

    def test_busy_application(self):
        self.began = time.monotonic() - 120  # the alert's window
        self.addCleanup(self.tell_problems)
        self.primary = self.c.wait_ready()
        self.primary.sql("CREATE TABLE accounts (id int PRIMARY KEY, balance int CHECK (balance >= 0)); INSERT INTO accounts SELECT generate_series(1, 50000), 0")
        ended, checks = threading.Event(), 0
        with concurrent.futures.ThreadPoolExecutor(CLIENTS + 1) as threads, contextlib.ExitStack() as running:
            running.callback(ended.set)
            load = self.c.load(pause=0.02, probers=False).start()
            running.callback(load.stop)
            clients = [threads.submit(self.make_mistakes, ended) for _ in range(CLIENTS)]
            events = (self.backup, self.migration, self.switchover, self.backup, self.slow_dumps)
            for event in events:
                say(event.__name__)
                end, work = time.monotonic() + self.seconds / len(events), threads.submit(event)
                if event == self.switchover:
                    work.result()  # meanwhile the check rightly fails
                while time.monotonic() < end or not work.done():
                    code, output = self.status()
                    self.assertEqual(code, 0, output)
                    self.assertEqual([alert for route, alert in self.prometheus.received if route == CALM], [])
                    checks += 1
                    time.sleep(1)
                work.result()
                self.c.wait_writes(load, 20)
        errors = sum((client.result() for client in clients), collections.Counter())
        say(f"{checks} checks passed beside these errors: {dict(errors)}")
        self.assertEqual(set(MISTAKES) - set(errors), set(), "these mistakes did not happen: run for longer")
        self.assert_calm()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="./dev torture --noise", description=__doc__)
    parser.add_argument("--minutes", type=float, default=60, help="of the application's work (default 60)")
    NoNoise.seconds = parser.parse_args().minutes * 60
    del sys.argv[1:]
    main()
