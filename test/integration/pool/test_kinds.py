#!/usr/bin/env python3
"""Pools in session mode and before the replicas, a longer hold, and a forced switchover (docs/POOL.md)."""
import select
from concurrent.futures import ThreadPoolExecutor

import psycopg2
from harness import BOUND, Cluster, main
from pool.pool_case import Pool, PoolCase, query, settled
from upgrade_cluster import UpgradeCluster

MEMBER = "SELECT current_setting('mainstay.member')"


class SessionMode(PoolCase):
    def test_sessions_keep_their_state_and_refuse_no_switchover(self):
        c = self.make()
        self.pools.append(sessions := Pool(c, "sessions", mode="session"))
        self.addCleanup(sessions.close)
        primary = self.start()
        listener = psycopg2.connect(sessions.url())
        self.addCleanup(listener.close)
        listener.autocommit = True
        listener.cursor().execute("LISTEN orders; SELECT pg_advisory_lock(1)")
        self.assertEqual(query(sessions.url(), "NOTIFY orders; SELECT pg_try_advisory_lock(1)"), [(False,)])
        self.assertTrue(select.select([listener], [], [], BOUND)[0])
        listener.poll()
        self.assertEqual([n.channel for n in listener.notifies], ["orders"])

        listener.cursor().execute("BEGIN")
        primary.ctl("switchover")
        self.assertEqual(query(sessions.url(), MEMBER), [(settled(c).name,)])
        self.assertRaises(psycopg2.OperationalError, listener.cursor().execute, "SELECT 1")
        self.wait_well()
        sessions.steerer.kill()
        self.wait_problem("pools in session mode: 0 of 1")

    def test_each_client_keeps_its_search_path_before_postgresql_18(self):
        self.make(UpgradeCluster(1, old="17"), mode="session", size=1)
        self.start()
        for path in ("ann", "bob", "bob", None, "ann", None):
            url = self.pool.url() + (f"?options=-csearch_path%3D{path}" if path else "")
            self.assertEqual(query(url, "SHOW search_path"), [(path or '"$user", public',)])


class Replicas(PoolCase):
    def used(self):
        return sorted(query(pool.url(), MEMBER)[0][0] for pool in self.pools)

    def wait_used(self, *members):
        self.c.wait("the pools use these members", lambda: self.used() == sorted(m.name for m in members), BOUND, ignoring=psycopg2.Error)

    def test_they_follow_the_standbys(self):
        c = self.make(pools=2, target="replicas")
        primary = self.start()
        first, second = (m for m in c.members if m is not primary)
        self.wait_used(first, second)
        self.assertRaisesRegex(psycopg2.Error, "read-only", query, self.pool.url(), "INSERT INTO writes VALUES ('a', 1)")

        report = self.session()
        self.assertEqual(report.run(f"BEGIN; {MEMBER}"), [(first.name,)])
        self.pool.steerer.kill()
        self.pool.start_steerer()
        c.wait("the new process steers", self.pool.ready, BOUND)
        primary.ctl("switchover", first.name)
        self.wait_used(primary, second)
        self.assertEqual(report.run(MEMBER), [(first.name,)], "an open transaction ends where it began")
        report.run("COMMIT")
        self.wait_well()

        primary.kill_all()
        self.wait_used(second, second)
        second.stop()
        self.wait_used(first, first)
        second.start()
        self.wait_used(second, second)
        self.assertEqual(report.run(MEMBER), [(second.name,)], "an idle client stays connected")

    def test_a_tagged_standby_gets_no_reads_and_the_primary_counts_their_connections(self):
        c = self.make(Cluster(2), target="replicas", size=60)
        self.pools.append(writers := Pool(c, "writers", size=60))
        self.addCleanup(writers.close)
        primary = self.start()
        (standby,) = (m for m in c.members if m is not primary)
        self.wait_used(primary, standby)
        self.wait_well()
        standby.overrides["tags/no_load_balance"] = True
        standby.write_config()
        standby.ctl("reload", standby.name, "--yes")
        self.wait_used(primary, primary)
        self.wait_problem("pool.oversized: the pools may open 128 ")


class LongTransactions(PoolCase):
    def test_a_longer_hold_waits_for_them(self):
        c = self.make(Cluster(3, overrides={"postgresql/pool_hold": "15s"}))
        primary = self.start()
        clients, slow = self.clients(), self.session()
        slow.run("BEGIN")
        with ThreadPoolExecutor() as threads:
            ended = threads.submit(slow.run, "SELECT pg_sleep(12); COMMIT", timeout=BOUND)  # longer than election.handover
            primary.ctl("switchover")
            ended.result()
        self.assertIsNot(settled(c), primary)
        self.assertEqual(self.finish(clients), [], c.describe())

    def test_a_forced_switchover_fails_only_them(self):
        c = self.make()
        primary = self.start()
        clients, blocker = self.clients(), self.session()
        blocker.run("BEGIN; INSERT INTO writes VALUES ('blocker', 1)")
        self.assertRegex(" ".join(primary.ctl("switchover", check=False).stderr.split()), "postgresql.pool_hold.*switchover --force")
        primary.ctl("switchover", "--force")
        self.assertIsNot(settled(c), primary)
        self.assertRaises(psycopg2.Error, blocker.run, "COMMIT")
        self.assertEqual(query(self.pool.url(), "SELECT n FROM writes WHERE client = 'blocker'"), [])
        self.assertEqual(self.finish(clients), [], c.describe())


if __name__ == "__main__":
    main()
