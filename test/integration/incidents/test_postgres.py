#!/usr/bin/env python3
"""While an application is down, `status` names the culprit, and its remedy helps: docs/TROUBLESHOOTING.md, The application fails.

Each incident has a database of its own, so that several run side by side, and none may be blamed for another.
"""
import concurrent.futures
import contextlib
import os
import re
import signal
import time

import psycopg2
from harness import BOUND, Cluster, ClusterCase, main, say  # first, since it puts the next ones on the path

import disks
from incidents.on_call import NOTICED_WITHIN, USUAL_WORK, Workers, commands_in, problems
from workload import Late, Session

SCHEMA = """SET ROLE app; CREATE TABLE customers AS SELECT generate_series(1, 100) AS id; CREATE TABLE invoice AS SELECT 0 AS last;
CREATE TABLE orders (id serial PRIMARY KEY, note text)"""
ORDER = "UPDATE invoice SET last = last + 1; INSERT INTO orders (note) SELECT 'secret' FROM customers WHERE id = 1"
FAILURES = (psycopg2.Error, Late)


class Relaying(Cluster):
    relay = True


class Shop(contextlib.ExitStack):
    def __init__(self, case, name):
        super().__init__()
        self.case, self.name, self.primary, self.workers = case, name, case.primary, None
        self.primary.superuser(f"CREATE DATABASE {name} OWNER app")
        self.sql(SCHEMA)

    def sql(self, statement):
        return self.primary.superuser(statement, self.name)

    def connect(self, more=""):
        return Session(f"{self.primary.dsn()} dbname={self.name} application_name=shop {more}", 5)

    def session(self, statement, application):
        session = self.enter_context(contextlib.closing(self.connect(f"application_name={application}")))
        session.run(statement)
        return session

    def clients(self, *statements, count=4, timeout=2, login=""):
        def request(session):
            for statement in statements:
                session.run(statement, timeout=2 * BOUND)
        return self.enter_context(Workers(lambda: self.connect(f"options='-c statement_timeout={timeout}s' {login}"), request, FAILURES, count))

    def open(self, *statements, **options):
        self.workers = self.clients(*statements or [ORDER], **options)
        time.sleep(USUAL_WORK)
        self.case.assertEqual(self.problems(), [])

    def problems(self):
        return [(kind, text) for kind, text in problems(self.primary) if re.search(rf"database {self.name}\b", text)]

    def reported(self, kind, *patterns):
        def found():
            return next((text for k, text in self.problems() if k == f"postgres.{kind}" and all(re.search(p, text) for p in patterns)), None)
        text = self.case.c.wait(f"{kind} in {self.name} with {patterns}", found, NOTICED_WITHIN, 1)
        say(text)
        self.case.assertNotIn("secret", text)
        return text

    def stays_quiet(self, seconds=40):
        for _ in range(seconds):
            time.sleep(1)
            self.case.assertEqual(self.problems(), [])

    def recovers(self):
        self.case.c.wait(f"{self.name} is served, without a warning", lambda: self.workers.served() and not self.problems(), BOUND, 0.5)


def idle_transaction(shop):
    shop.open()
    pid = shop.session("BEGIN; UPDATE invoice SET last = 0", "worker").conn.get_backend_pid()
    text = shop.reported("row-locked", rf"public.invoice.* process {pid} \(role app, application 'worker', idle in transaction, for \d+ s\)")
    shop.case.assertEqual(len(shop.problems()), 1)
    shop.sql(commands_in(text)[0])


def prepared_transaction(shop):
    shop.open()
    shop.sql("BEGIN; CREATE TABLE innocent (); PREPARE TRANSACTION 'older'")
    shop.sql("BEGIN; UPDATE invoice SET last = 0; PREPARE TRANSACTION 'it''s 17'")
    shop.sql(commands_in(shop.reported("row-locked", "the prepared transaction 'it''s 17'"))[0])
    shop.sql("ROLLBACK PREPARED 'older'")


def migration_behind_report(shop):
    shop.open()
    report = shop.session("BEGIN; SELECT FROM customers", "report")
    shop.session("SELECT", "migration").conn.cursor().execute("ALTER TABLE customers ADD vat text DEFAULT 'secret'")
    text = shop.reported("table-locked", "public.customers.*'migration', active, ALTER TABLE.*waits for.*'report'")
    shop.case.assertEqual(len(shop.problems()), 1)
    shop.sql(commands_in(text)[0])
    report.run("SELECT")  # it has survived


def advisory_lock(shop):
    shop.open("SELECT pg_advisory_xact_lock(7); " + ORDER, count=2, timeout=0)
    shop.session("SELECT pg_advisory_lock(7)", "cron")
    shop.sql(commands_in(shop.reported("row-locked", "advisory lock.*'cron', idle"))[0])


def exhausted_key(shop):
    shop.open()
    shop.sql("SELECT setval('orders_id_seq', 2147483640)")
    shop.reported("work-fails", "2200H.*orders_id_seq")
    shop.sql(commands_in(shop.reported("key-range", r"100 % of the range of the column public.orders.id"))[0])


def narrow_columns(shop):
    shop.sql("""SET ROLE app; CREATE TABLE "Events" (id bigint GENERATED ALWAYS AS IDENTITY (START 1700000000) PRIMARY KEY);
             CREATE TABLE marks (event int REFERENCES "Events"); INSERT INTO "Events" DEFAULT VALUES;
             CREATE SEQUENCE down INCREMENT -1 START -30000; CREATE TABLE seats (id smallint DEFAULT nextval('down')); INSERT INTO seats DEFAULT VALUES;
             CREATE SEQUENCE turns START 40000; CREATE TABLE shards (n smallint DEFAULT nextval('turns') % 8); INSERT INTO shards DEFAULT VALUES;
             CREATE SEQUENCE ring MAXVALUE 10 START 10 CYCLE; SELECT nextval('ring')""")
    shop.workers = shop.clients(ORDER)
    texts = [shop.reported("key-range", pattern) for pattern in ("79 % of the range of the column public.marks.event", "91 % .* public.seats.id")]
    shop.case.assertEqual(len(shop.problems()), 2)
    for text in texts:
        shop.sql(commands_in(text)[0])


def renamed_column(shop):
    """Each request reads five times before its write fails."""
    shop.open(*["SELECT FROM customers"] * 5, "INSERT INTO orders (note) VALUES ('secret')")
    shop.sql("ALTER TABLE orders RENAME note TO remark")
    shop.reported("work-fails", r"Nearly all writes.*42703 \(column \"note\" of relation \"orders\" does not exist\), for the role app, application 'shop'")
    shop.sql("ALTER TABLE orders RENAME remark TO note")


def unknown_error(shop):
    shop.open()
    shop.sql("""CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE undefined_table USING MESSAGE = ''relation "secret"''; END';
             CREATE TRIGGER refuse BEFORE UPDATE ON invoice EXECUTE FUNCTION refuse()""")
    shop.reported("work-fails", "SQLSTATE 42P01, for the role app")
    shop.sql("DROP TRIGGER refuse ON invoice")


def sequence_behind(shop):
    shop.open(*["SELECT FROM customers"] * 5, "INSERT INTO orders DEFAULT VALUES")
    shop.sql("INSERT INTO orders SELECT generate_series(1000, 9000); SELECT setval('orders_id_seq', 1000)")
    shop.reported("work-fails", "23505.*orders_pkey.*setval")
    shop.sql("SELECT setval('orders_id_seq', max(id)) FROM orders")


def rotated_password(shop):
    shop.sql("CREATE ROLE cashier LOGIN PASSWORD 'old' IN ROLE app")
    shop.open(login="user=cashier password=old")
    shop.sql("ALTER ROLE cashier PASSWORD 'new'")
    shop.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'cashier'")
    shop.reported("work-fails", r"28P01 \(wrong password\), for the role cashier")
    shop.sql("ALTER ROLE cashier PASSWORD 'old'")


def leaked_connections(shop):
    shop.sql("CREATE ROLE packer LOGIN PASSWORD 'packer' CONNECTION LIMIT 5 IN ROLE app")
    login = "user=packer password=packer"
    for _ in range(5):
        shop.enter_context(contextlib.closing(shop.connect(f"{login} application_name=leaky")))
    shop.workers = shop.clients(ORDER, login=login)
    shop.sql(commands_in(shop.reported("work-fails", "53300.* 5 connections belong to the role packer, application 'leaky', and 5 of them are idle"))[0])


def failing_from_the_start(shop):
    """As after a switchover, nothing is known of what is usual."""
    shop.sql("ALTER TABLE orders ADD CONSTRAINT strict CHECK (note <> 'secret')")
    shop.workers = shop.clients(*["SELECT FROM customers"] * 5, "INSERT INTO orders (note) VALUES ('secret')")
    shop.reported("work-fails", 'Nearly all writes.*23514.*"strict"')
    shop.sql("ALTER TABLE orders DROP CONSTRAINT strict")


def renamed_database(shop):
    shop.open()
    shop.primary.superuser(f"ALTER DATABASE {shop.name} ALLOW_CONNECTIONS false")
    shop.primary.superuser(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{shop.name}'")
    shop.primary.superuser(f"ALTER DATABASE {shop.name} RENAME TO former; ALTER DATABASE former ALLOW_CONNECTIONS true")
    shop.reported("work-fails", "dropped or renamed")
    shop.primary.superuser(f"ALTER DATABASE former RENAME TO {shop.name}")


def slow_dependency(shop):
    """The application calls another service inside its transactions."""
    delay = [0.0]

    def request(session):
        session.run("BEGIN; SELECT FROM customers")
        time.sleep(delay[0])
        session.run("COMMIT")
    shop.workers = shop.enter_context(Workers(shop.connect, request, FAILURES, 8))
    time.sleep(USUAL_WORK)
    delay[0] = 4
    shop.reported("work-stalls", r"idle in their transactions \(role app, application 'shop'")
    delay[0] = 0


def ordinary_day(shop):
    """Reads that end in a rollback, mistakes, candidates for leadership, a load into a new table, and a migration that retries during a report."""
    shop.sql("SET ROLE app; CREATE TABLE history ()")
    shop.session("SELECT pg_advisory_lock(1)", "leader")
    for _ in range(3):
        shop.session("SELECT", "candidate").conn.cursor().execute("SELECT pg_advisory_lock(1)")
    shop.open()
    shop.session("BEGIN; SELECT FROM history", "report")
    shop.session("BEGIN; CREATE TABLE staging AS TABLE customers", "load")
    shop.clients("BEGIN; SELECT FROM customers; ROLLBACK", count=8)
    shop.clients("INSERT INTO orders VALUES (1)", count=3)
    shop.clients("SET lock_timeout = 100; ALTER TABLE history ADD note text", count=1)
    shop.stays_quiet()


def lost_index(shop):
    """The table fits in shared_buffers. Scans of a larger one wait for reads about as often as they use the CPU."""
    shop.sql("SET ROLE app; CREATE TABLE stock AS SELECT generate_series(1, 200000) AS id; CREATE INDEX by_id ON stock (id); ANALYZE stock")
    shop.open("SELECT (SELECT count(*) FROM stock WHERE id = c.id * n), 'secret' FROM customers c, generate_series(1, 10) n", timeout=0)
    shop.sql("DROP INDEX by_id")
    named = r"query id -?\d+" if int(shop.sql("SHOW server_version_num")) >= 140000 else r"process \d+"
    show, cancel = commands_in(shop.reported("work-stalls", rf"use the CPU, and \d+ % of that is .*{named} \(role app, application 'shop'"))
    shop.case.c.wait("it shows the statement", lambda: "FROM stock" in shop.sql(show), BOUND)
    shop.sql("CREATE INDEX by_id ON stock (id)")
    shop.sql(cancel)


class IncidentCase(ClusterCase):
    CLUSTER = Relaying
    OPTIONS = {"n": 1, "profile": "default", "overrides": {"postgresql/parameters/max_prepared_transactions": "5"}}

    def setUp(self):
        super().setUp()
        self.primary = self.c.primary()

    def play(self, *incidents):
        def one(incident):
            with Shop(self, incident.__name__) as shop:
                incident(shop)
                shop.recovers()
        with concurrent.futures.ThreadPoolExecutor(len(incidents)) as threads:
            for incident, outcome in [(incident, threads.submit(one, incident)) for incident in incidents]:
                with self.subTest(incident.__name__):
                    outcome.result()


class Incidents(IncidentCase):
    def test_locks_and_keys(self):
        self.play(idle_transaction, prepared_transaction, migration_behind_report, advisory_lock, exhausted_key, narrow_columns, renamed_database)

    def test_errors_whatever_their_code(self):
        self.play(renamed_column, unknown_error, sequence_behind, rotated_password, slow_dependency, ordinary_day)

    def test_the_cpu_and_connections(self):
        self.play(lost_index, leaked_connections, failing_from_the_start)

    def test_why_tells_of_a_kill_and_a_restart(self):
        def why():
            return " ".join(self.primary.ctl("why").stdout.split())
        os.kill(self.primary.process("checkpointer"), signal.SIGKILL)
        killed = r"When a's database ended at \S+, \S+ ago Why The database exited unexpectedly .* ended by signal 9.* Who a stayed the primary and was ready"
        say(self.c.wait("why tells of the kill", lambda: re.search(killed + r" \S+ later", why()), BOUND, 0.5)[0])
        self.c.wait_ready()
        self.primary.ctl("restart", self.primary.name)
        restarted = r"When a's database was restarted in place at .* Why Somebody ran `mainstay restart`.* Who a stayed the primary"
        say(self.c.wait("why tells of the restart", lambda: re.search(restarted, why()), BOUND, 0.5)[0])


class SmallDisk(Relaying):
    def __init__(self, **options):
        super().__init__(**options)
        self.volume = os.path.dirname(self.members[0].data_dir)
        disks.Shelf(self.scratch).disk("data", self.volume, self.user, 700 << 20)


class FullVolume(IncidentCase):
    CLUSTER = SmallDisk
    OPTIONS = {"n": 1, "profile": "default"}

    def reported(self, kind, pattern):
        text = self.c.wait(f"{kind} with {pattern}", lambda: next((t for k, t in problems(self.primary) if k == kind and re.search(pattern, t)), None), BOUND, 0.5)
        say(text)
        self.assertNotIn("mainstay forget", self.primary.ctl("status", check=False).stdout)
        return text

    def free_megabytes(self):
        room = os.statvfs(self.c.volume)
        return room.f_bavail * room.f_frsize >> 20

    def gets_well(self):
        self.c.wait("status passes", lambda: not self.primary.ctl("status", "--check=all", check=False).returncode, BOUND, 0.5)

    def test_a_table(self):
        self.primary.sql("CREATE UNLOGGED TABLE events (body text); ALTER TABLE events ALTER body SET STORAGE EXTERNAL")
        while self.free_megabytes() > 28:
            self.primary.sql("INSERT INTO events SELECT repeat('x', 1 << 20) FROM generate_series(1, 5)")
        self.reported("postgres.disk-use", r"filled by the database app \(\d+ MB, of which public.events has \d+ MB\).* dropping")
        self.primary.sql("DROP TABLE events")
        self.primary.superuser("CHECKPOINT")
        self.gets_well()

    def test_temporary_files(self):
        with contextlib.closing(Session(self.primary.dsn(), 5)) as report:
            rows = (self.free_megabytes() - 26) * (1 << 20) // 1014
            report.conn.cursor().execute(f"WITH r AS MATERIALIZED (SELECT repeat('x', 1000) FROM generate_series(1, 1000) a, generate_series(1, {rows // 1000}) b) "
                                         "SELECT pg_sleep(600 + count(*) * 0), (SELECT count(*) FROM r) FROM r")
            self.primary.superuser(commands_in(self.reported("postgres.disk-use", "filled by temporary files"))[0])
            self.gets_well()


if __name__ == "__main__":
    disks.private_mounts()
    main()
