#!/usr/bin/env python3
"""Pools when the primary, its agent, PgBouncer or `mainstay pool` dies or freezes (docs/POOL.md)."""
import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import psycopg2

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from base import BOUND, main, say
from harness import Cluster
from pool.pool_case import PoolCase, progress, query, settled
from source_sites import Link


class PrimaryFails(PoolCase):
    def suffer(self, fault):
        idle, busy, open_one = [self.session() for _ in range(4)], self.clients(4), self.session()
        open_one.run("BEGIN")
        fault()
        self.assertRaises(psycopg2.Error, open_one.run, "SELECT pg_sleep(50)", timeout=BOUND)
        errors = self.finish(busy)
        say(f"{fault.__name__}: waits up to {max(client.longest for client in busy):.2f} s, errors of each client {[len(client.errors) for client in busy]}")
        for session in idle:
            self.assertEqual(session.run("SELECT pg_is_in_recovery()"), [(False,)])
        self.assertFalse([error for error in errors if "Late" in error or "ReadOnly" in error], self.c.describe())
        self.wait_well()

    def test_idle_clients_stay_and_nobody_hangs(self):
        c = self.make()
        self.suffer(self.start().kill_postmaster)
        dead = settled(c)
        self.suffer(dead.kill_all)
        dead.start()
        frozen = settled(c)
        with ThreadPoolExecutor() as threads:
            def freeze_with_logins_under_way():
                frozen.pause_all()
                logins.extend(threads.submit(query, self.pool.url()) for _ in range(3))
            logins = []
            self.suffer(freeze_with_logins_under_way)
            for login in logins:
                self.assertIsInstance(login.exception(), (psycopg2.Error, type(None)))

    def test_a_pool_that_is_cut_off_is_unready_and_keeps_its_clients(self):
        c = self.make(Cluster(2))
        links = [Link(c.ports, m.pg_port) for m in c.members]
        for m, link in zip(c.members, links):
            m.overrides["advertise/database"] = f"127.0.0.1:{link.port}"
            self.addCleanup(link.cut)
        self.pool.configure(members=[m.overrides["advertise/database"] for m in c.members])
        self.start()

        def cut_links():
            for link in links:
                link.cut()
            self.wait("the pool is unready", lambda: "no primary answers" in self.pool.http("/readyz")[1])
            for link in links:
                link.heal()
        self.suffer(cut_links)


class PoolFails(PoolCase):
    def test_no_hold_outlasts_the_process_that_made_it(self):
        c, pool = self.make(), self.pool
        primary = self.start()
        clients, blocker = self.clients(), self.session()
        blocker.run("BEGIN")
        with ThreadPoolExecutor() as threads:
            def hold():
                switchover = threads.submit(primary.ctl, "switchover", check=False, timeout=10)
                self.wait("the pool holds", lambda: pool.metric("mainstay_pool_paused"))
                return switchover
            switchover = hold()
            pool.steerer.kill()
            switchover.result()
            pool.start_steerer()
            progress(c, clients)

            primary, blocker = settled(c), self.session()
            self.wait_well()
            blocker.run("BEGIN")
            hold()
            primary.agent.kill()
            progress(c, clients)
            say(f"errors: {self.finish(clients)}")

    def test_a_frozen_or_dead_pool_is_named_and_stops_nothing(self):
        c, pool = self.make(), self.pool
        self.start()
        for process, problem in ((pool.steerer, "stopped reporting"), (pool.bouncer, "PgBouncer does not answer")):
            primary = settled(c)
            process.pause()
            begun = time.monotonic()
            primary.ctl("switchover")
            say(f"a switchover beside the frozen {process.name} took {time.monotonic() - begun:.1f} s")
            self.wait_problem(f"pool.failing: .*{problem}|pool.missing")
            self.assertFalse(pool.ready())
            process.resume()
            self.wait_well()
            self.assertEqual(query(pool.url(), "SELECT pg_is_in_recovery()"), [(False,)])
        dead = settled(c)
        pool.steerer.pause()
        dead.kill_all()
        c.wait_primary(BOUND)
        pool.steerer.resume()
        dead.start()
        pool.bouncer.kill()
        self.wait_problem("PgBouncer does not answer")
        self.assertEqual((pool.metric("pgbouncer_up"), pool.http("/livez")[0]), (0, 200))
        pool.start_bouncer()
        self.wait_well()

        clients, last = self.clients(), self.session()
        self.assertTrue(pool.steerer.terminate(BOUND))
        self.wait_problem("pool.missing")
        pool.configure(drain="5m")
        pool.start_steerer()
        self.wait_well()
        pool.steerer.signal(signal.SIGTERM)
        self.wait("it drains", lambda: "draining" in pool.http("/readyz")[1])
        settled(c).ctl("switchover")
        self.assertEqual(self.finish(clients), [])
        last.close()
        self.assertEqual([process.popen.wait(BOUND) for process in (pool.steerer, pool.bouncer)], [0, 0])

    def test_a_hung_pgbouncer_is_killed_and_a_drain_ends_between_transactions(self):
        self.make(Cluster(1), drain="1s")
        primary, pool = self.start(), self.pool
        waiting = self.session()
        pool.bouncer.pause()
        self.assertRaises(psycopg2.Error, waiting.run, "SELECT 1", timeout=2 * BOUND)
        self.assertEqual(pool.bouncer.popen.wait(BOUND), -signal.SIGKILL)
        pool.start_bouncer()
        self.wait_well()

        idle, busy = self.session(), self.session()
        busy.run("BEGIN; INSERT INTO writes VALUES ('last', 1)")
        self.assertTrue(pool.steerer.terminate(BOUND))
        busy.run("COMMIT")
        self.assertRaises(psycopg2.Error, idle.run, "INSERT INTO writes VALUES ('late', 1)")
        self.assertEqual((pool.bouncer.popen.wait(BOUND), primary.sql("SELECT client FROM writes")), (0, [("last",)]))


if __name__ == "__main__":
    main()
