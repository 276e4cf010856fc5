#!/usr/bin/env python3
"""Applications take every connection that they can get, at once after each failover. Members come back all the same."""
import os
import signal
import threading
import time

import psycopg2

from base import BOUND, ClusterCase, main
from harness import Failure


class FullPool(ClusterCase):
    # In `strict` the writes of all these sessions wait for the very member that finds no connection free.
    OPTIONS = {"n": 2, "profile": "fast", "durability": "strict", "overrides": {"postgresql/parameters/max_connections": "20"}}

    def worker(self):
        session = None
        while not self.done.is_set():
            try:
                if session is None:
                    session = self.connect()
                with session.cursor() as cursor:
                    cursor.execute("INSERT INTO busy VALUES (1)")
                self.acknowledged = time.monotonic()
                time.sleep(0.2)
            except psycopg2.Error:
                if session is not None:
                    session.close()
                session = None
                time.sleep(0.5)

    def connect(self):
        hosts = ",".join("127.0.0.1" for _ in self.c.members)
        ports = ",".join(str(m.pg_port) for m in self.c.members)
        session = psycopg2.connect(f"host={hosts} port={ports} user=app password=app dbname=app connect_timeout=3 tcp_user_timeout=5000 "
                                   "gssencmode=disable sslmode=disable target_session_attrs=read-write")
        session.autocommit = True
        return session

    @staticmethod
    def full(member):
        try:
            return int(member.superuser("SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'")) >= 10
        except Failure:  # so full that even the superuser has to try again
            return False

    @staticmethod
    def unsent(member):
        try:
            return member.superuser("SELECT bool_and(sent_lsn < pg_current_wal_flush_lsn()) FROM pg_stat_replication") == "t"
        except Failure:
            return False

    def test_a_crashed_primary_returns(self):
        old = self.c.primary()
        old.sql("CREATE TABLE busy (i int)")
        self.done, self.acknowledged = threading.Event(), 0.0
        self.addCleanup(self.done.set)
        for _ in range(20):
            threading.Thread(target=self.worker, daemon=True).start()
        self.c.wait("they have all connections", lambda: self.full(old), BOUND)
        os.kill(old.process("walsender"), signal.SIGSTOP)  # so that it has writes which the other one lacks: pg_rewind needs a connection, too
        self.c.wait("a write that it has not sent", lambda: self.unsent(old), BOUND)
        old.kill_all()
        new = self.c.wait("the other one leads", self.c.announced_primary, BOUND)
        self.c.wait("they have all connections again", lambda: self.full(new), BOUND)
        old.start()
        self.c.wait("it follows", lambda: old.name in self.c.standbys_streaming(new), 2 * BOUND)
        began = time.monotonic()
        self.c.wait("writes are acknowledged", lambda: self.acknowledged > began, BOUND)


if __name__ == "__main__":
    main()
