#!/usr/bin/env python3
"""Incidents of test_postgres.py's kind that need the server for themselves, because its writing transactions are counted for all databases together."""
import itertools
import time

from harness import BOUND, main  # first, since it puts the next ones on the path

from incidents.on_call import USUAL_WORK, Workers, commands_in
from incidents.test_postgres import FAILURES, IncidentCase


def missing_parent(shop):
    """Each request reads five times, writes three rows and fails at its commit. As after a switchover, nothing is known of what is usual."""
    shop.sql("SET ROLE app; CREATE TABLE plans (id int PRIMARY KEY); ALTER TABLE orders ADD plan int REFERENCES plans INITIALLY DEFERRED")
    shop.workers = shop.clients(*["SELECT FROM customers"] * 5, "BEGIN; INSERT INTO orders (plan) VALUES (1), (1), (1)", "COMMIT")
    shop.reported("work-fails", 'Nearly all writes.*23503.*"orders_plan_fkey"')
    shop.sql("INSERT INTO plans VALUES (1)")


def deadlocks(shop):
    shop.sql("SET ROLE app; CREATE TABLE accounts AS SELECT generate_series(1, 2) AS id, 0 AS balance")
    turns, ordered = itertools.count(), [True]

    def request(session):
        first, second = (1, 2) if ordered[0] or next(turns) % 2 else (2, 1)
        for _ in range(5):
            session.run("SELECT FROM customers")
        session.run(f"UPDATE accounts SET balance = 1 WHERE id = {first}; SELECT pg_sleep(0.02); UPDATE accounts SET balance = 2 WHERE id = {second}", timeout=BOUND)
    shop.workers = shop.enter_context(Workers(shop.connect, request, FAILURES, 4, pause=0.01))
    time.sleep(USUAL_WORK)
    ordered[0] = False
    shop.reported("work-fails", r"40P01 \(deadlock\), for the role app, application 'shop'.* one order")
    ordered[0] = True


def slow_worker(shop):
    shop.sql("CREATE FUNCTION price() RETURNS void LANGUAGE sql AS 'SELECT pg_sleep(0)'")
    shop.workers = shop.enter_context(Workers(shop.connect, lambda session: session.run("SELECT price() FROM invoice"), FAILURES, 1, pause=0.05))
    time.sleep(2 * USUAL_WORK)
    shop.sql("CREATE OR REPLACE FUNCTION price() RETURNS void LANGUAGE sql AS 'SELECT pg_sleep(0.9)'")
    shop.reported("work-stalls", "a statement that was quick takes over ten times as long.*PgSleep.*application 'shop'")
    shop.sql("CREATE OR REPLACE FUNCTION price() RETURNS void LANGUAGE sql AS 'SELECT pg_sleep(0)'")


def notifying_trigger(shop):
    """Each commit takes 0.1 s, which many can spend side by side."""
    shop.sql(f"""ALTER DATABASE {shop.name} SET commit_delay = 100000; ALTER DATABASE {shop.name} SET commit_siblings = 0;
             CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NOTIFY orders; RETURN NULL; END'""")
    shop.open("INSERT INTO orders DEFAULT VALUES", count=30, timeout=0)
    shop.sql("CREATE TRIGGER tell AFTER INSERT ON orders EXECUTE FUNCTION tell()")
    shop.reported("work-stalls", "only one transaction with a NOTIFY commits at a time.*application 'shop'.*the trigger")
    shop.sql("CREATE OR REPLACE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'")


def job_queue_behind_a_report(shop):
    """Each job is found by a scan of the table. No statement takes long enough for work-stalls."""
    shop.sql("SET ROLE app; CREATE TABLE jobs AS SELECT generate_series(1, 10) AS id")
    take = "WITH done AS (DELETE FROM jobs WHERE ctid = (SELECT ctid FROM jobs ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id) INSERT INTO jobs TABLE done"
    shop.workers = shop.enter_context(Workers(shop.connect, lambda session: session.run(take, timeout=BOUND), FAILURES, 3, pause=0.001))
    report = shop.session("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM customers", "report").conn.get_backend_pid()
    shop.case.c.wait("2000 jobs are done", lambda: int(shop.sql(f"SELECT age(backend_xmin) FROM pg_stat_activity WHERE pid = {report}")) > 2000, 2 * BOUND, 1)
    shop.stays_quiet(20)
    shop.sql("INSERT INTO jobs SELECT generate_series(100, 1500000); DELETE FROM jobs WHERE id >= 100")
    for command in commands_in(shop.reported("dead-rows", rf"public.jobs .* \d+ dead rows.* behind process {report} \(role app, application 'report'")):
        shop.sql(command)


def batch_job(shop):
    """Quick statements, and then slow ones in the same session."""
    statement = ["SELECT FROM customers"]
    shop.workers = shop.enter_context(Workers(shop.connect, lambda session: session.run(statement[0]), FAILURES, 1))
    time.sleep(2 * USUAL_WORK)
    statement[0] = "SELECT pg_sleep(4.5) FROM invoice"
    shop.stays_quiet()
    statement[0] = "SELECT FROM customers"


def long_jobs(shop):
    """Writes that take seconds commit, beside a few mistakes and a dry run."""
    shop.workers = shop.clients("SELECT FROM customers")
    shop.clients("BEGIN; INSERT INTO orders DEFAULT VALUES; SELECT pg_sleep(3); COMMIT", count=2, timeout=0)
    shop.clients("BEGIN; INSERT INTO orders DEFAULT VALUES; ROLLBACK", count=2)
    shop.clients("SELECT misspelt FROM customers", count=1)
    shop.stays_quiet()


class Writes(IncidentCase):
    def test_writes_that_fail_late_beside_readers(self):
        has_query_ids = int(self.primary.superuser("SHOW server_version_num")) >= 140000
        self.play(missing_parent, batch_job, *[slow_worker] * has_query_ids)

    def test_long_jobs(self):
        self.play(long_jobs)

    def test_dead_rows(self):
        self.play(job_queue_behind_a_report)

    def test_deadlocks(self):
        self.play(deadlocks)

    def test_commits_one_at_a_time(self):
        self.play(notifying_trigger)


if __name__ == "__main__":
    main()
