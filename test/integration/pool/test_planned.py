#!/usr/bin/env python3
"""No client of a pool sees an error when the primary stops on purpose (docs/POOL.md)."""
import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import psycopg2

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from archive_case import ArchivingCluster
from base import BOUND, main, say
from harness import Cluster
from links.wire import self_signed
from pool import pool_clients
from pool.pool_case import PoolCase, progress, query, settled
from source_sites import TwoSites
from upgrade_cluster import UpgradeCluster


class Drivers(PoolCase):
    @classmethod
    def setUpClass(cls):
        for name in pool_clients.ALL:
            pool_clients.command(name)

    def start_drivers(self):
        self.drivers = [pool_clients.Driver(name, self.pools[i % len(self.pools)].url()) for i, name in enumerate(pool_clients.ALL)]
        for driver in self.drivers:
            self.c.scratch.guard(driver.process.pid)
            self.addCleanup(driver.close)
        self.all_write()

    def stored(self, what="*"):
        return dict(query(self.pool.url(), f"SELECT client, count({what}) FROM writes GROUP BY 1"))

    def all_write(self):
        def advanced():
            for driver in self.drivers:
                driver.check()
            now = self.stored()
            return all(now.get(d.name, 0) > before.get(d.name, 0) for d in self.drivers)
        try:
            before = self.stored()
            self.wait("all drivers write", advanced)
        except (AssertionError, psycopg2.Error):
            say(self.c.describe())
            raise

    def finish_drivers(self):
        self.all_write()
        acknowledged = {driver.name: driver.finish() for driver in self.drivers}
        say(f"acknowledged: {acknowledged}")
        self.assertEqual(self.stored(), acknowledged)
        self.assertEqual(self.stored("DISTINCT n"), acknowledged)

    def test_twenty_switchovers_a_restart_and_a_rolling_update(self):
        c = self.make(pools=2)
        self.certify(self_signed("localhost"))
        self.start()
        self.start_drivers()
        for _ in range(20):
            settled(c).ctl("switchover")
            self.all_write()
        primary = settled(c)
        primary.ctl("restart", primary.name)
        self.all_write()
        for member in reversed(c.members):
            settled(c)
            member.stop()
            member.start()
            self.all_write()
        self.finish_drivers()
        self.wait_well()

    def test_a_major_upgrade(self):
        c = self.make(UpgradeCluster(3, old="17", profile="default"))
        self.start()
        self.start_drivers()
        c.roll()
        blocker = self.session()
        blocker.run("BEGIN")
        c.wait_probes(c.members)
        refused = c.ask("upgrade", check=False)
        self.assertIn("pg_terminate_backend", refused.stdout + refused.stderr)
        blocker.run("COMMIT")
        c.upgrade()
        self.finish_drivers()
        self.assertRegex(blocker.run("SHOW server_version")[0][0], "^18")
        self.wait_well()


class OtherStops(PoolCase):
    def test_a_restore_in_place_to_before_the_pool(self):
        c = self.make(ArchivingCluster(2, storage="directory"))
        password_file = c.overrides.pop("postgresql/pool_password_file")
        c.start()
        c.prepare()
        primary = settled(c)
        primary.sql(pool_clients.TABLE)
        primary.archive("backup")
        before = c.restorable_now(BOUND)
        c.overrides["postgresql/pool_password_file"] = password_file
        for member in c.members:
            member.write_config()
            member.ctl("reload", member.name)
        self.pool.start()
        self.wait_well()
        primary.sql("CREATE TABLE mistake ()")
        clients, idle = self.clients(), self.session()
        with ThreadPoolExecutor() as threads:
            restore = threads.submit(primary.archive, "restore", "--in-place", "--time", before, "--yes", timeout=300)
            while not restore.done():
                query(self.pool.url())
                time.sleep(0.1)
            restore.result()
        progress(c, clients)
        self.assertEqual([client.errors for client in clients], [[], []])
        self.assertEqual(idle.run("SELECT to_regclass('mistake')"), [(None,)])

    def test_clients_wait_while_their_site_is_demoted(self):
        sites = TwoSites(linked=False, profile="default")
        self.addCleanup(sites.west.close)
        east = self.make(sites.east)
        sites.start()
        self.pool.start()
        settled(east).sql(pool_clients.TABLE)
        self.wait_well()
        clients, blocker = self.clients(), self.session()
        blocker.run("BEGIN")
        self.assertIn("pg_terminate_backend", east.ask("demote", check=False).stderr)
        blocker.run("COMMIT")
        east.ask("demote")
        east.wait_warning("has handed over")
        sites.west.wait_warning("No site accepts writes")
        sites.west.ask("demote")  # gives the role back
        east.ask("promote")
        self.assertEqual(self.finish(clients), [])


class LongTransaction(PoolCase):
    def test_refuses_a_switchover_and_a_restart_but_no_shutdown(self):
        c = self.make(pools=2)
        primary = self.start()
        clients = self.clients()
        blocker = self.session(self.pool.url() + "?application_name=nightly-report")
        pid = blocker.run("BEGIN; SELECT pg_backend_pid()")[0][0]
        for command in (["switchover"], ["restart", primary.name]):
            answer = primary.ctl(*command, check=False)
            self.assertRegex(" ".join((answer.stdout + answer.stderr).split()), rf"pool-0 .*user app.*nightly-report.*pg_terminate_backend\({pid}\)")
            self.assertEqual(answer.returncode, 3)
        say(f"{answer.stderr}the others waited up to {max(client.longest for client in clients):.2f} s")
        self.assertGreaterEqual(self.pools[1].metric("mainstay_pool_pauses_total"), 4, "the other pool serves between the attempts")
        self.assertEqual(blocker.run("SELECT pg_backend_pid()"), [(pid,)])

        with ThreadPoolExecutor() as threads:  # one that ends in time is waited for
            switchover = threads.submit(primary.ctl, "switchover")
            self.wait("the pool holds", lambda: self.pool.metric("mainstay_pool_paused"))
            blocker.run("COMMIT")
            switchover.result()

        primary = settled(c)
        blocker.run("BEGIN")
        begun = time.monotonic()
        primary.stop()
        say(f"the shutdown took {time.monotonic() - begun:.1f} s")
        self.assertEqual(primary.agent.popen.returncode, 0)
        self.assertRaises(psycopg2.Error, blocker.run, "COMMIT")
        self.assertEqual(self.finish(clients), [], c.describe())


class LaggingStandby(PoolCase):
    def test_a_primary_that_waits_for_it_serves_on_and_loses_nothing(self):
        c = self.make(Cluster(2, durability="async"))
        c.overrides["election/handover"] = "2m"  # the grace period of an agent's SIGTERM
        primary = self.start()
        standby = next(m for m in c.members if m is not primary)
        clients = self.clients()
        receiver = standby.process("walreceiver")
        os.kill(receiver, signal.SIGSTOP)
        progress(c, clients)
        with ThreadPoolExecutor() as threads:
            stopped = threads.submit(primary.stop, 2 * BOUND)
            try:
                self.wait("the pool holds", lambda: self.pool.metric("mainstay_pool_pauses_total"))
                progress(c, clients, 200)
                self.assertLess(max(client.longest for client in clients), 20, "the pool resumed only at its own limit of 30 s")
                self.assertFalse(stopped.done())
            finally:
                os.kill(receiver, signal.SIGCONT)
            stopped.result()
        self.assertIs(c.wait_primary(BOUND, other_than=primary), standby)
        self.assertEqual(self.finish(clients), [], c.describe())


if __name__ == "__main__":
    main()
