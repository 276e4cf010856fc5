#!/usr/bin/env python3
"""A cluster follows a plain PostgreSQL while things go wrong there, here and between them."""
import contextlib
import os
import signal

import psycopg2

import pki
from base import main
from harness import APP
from source_sites import PlainServer, SourceCase, assert_nothing_lost
from workload import Late

ROWS = "SELECT count(*) FROM mainstay_rows"


def insert(server, first, count=1, filler=0):
    server.superuser(f"INSERT INTO mainstay_rows SELECT i, repeat('x', {filler}) FROM generate_series({first}, {first + count - 1}) i", APP)


def wait_rows(site, count):
    def rows(m):
        with contextlib.suppress(psycopg2.Error, Late):  # it may be rewinding
            return m.sql(ROWS)[0][0]
    site.wait(f"all members have {count} rows", lambda: all(rows(m) == count for m in site.members if m.running()), 90, 0.3)


class Beginning(SourceCase):
    def assert_no_cluster(self, site, because):
        site.wait(f"the status says '{because}'", lambda: because in " ".join(site.ask("status", check=False).stdout.split()), 60, 0.5)
        self.assertFalse(any(os.path.exists(m.data_dir + "/PG_VERSION") for m in site.members))

    def test_a_silent_source_makes_no_empty_cluster(self):
        site, old = self.beside_plain()
        insert(old, 1)
        old.stop()
        site.start()
        self.assert_no_cluster(site, "the source does not answer")
        old.start()
        site.wait_following()
        wait_rows(site, 1)
        self.assertEqual(old.superuser("SELECT count(*) FROM pg_replication_slots"), "1")

    def test_a_single_member_whose_rewind_was_interrupted_copies_again(self):
        site, old = self.beside_plain(n=1)
        m = site.start().wait_following()
        for rows, lock_is_deleted in enumerate((False, True), 1):
            m.kill_all()
            with open(m.data_dir + ".mainstay.rewinding", "w", encoding="ascii"):
                site.own(m.data_dir + ".mainstay.rewinding")
            if lock_is_deleted:
                os.unlink(os.path.join(site.lock_dir, "lock.json"))
            insert(old, rows)
            site.start().wait_following()
            wait_rows(site, rows)

    def test_a_certificate_of_another_authority_is_refused(self):
        site, _ = self.beside_plain(n=1)
        site.overrides["source/ca"] = pki.Authority(os.path.join(site.scratch.path, "other"), "other").cert
        site.start()
        self.assert_no_cluster(site, "certificate verify failed")

    def test_it_is_never_the_synchronous_standby_of_its_source(self):
        site, old = self.beside_plain(n=1)
        site.start().wait_following()
        old.script("ALTER SYSTEM SET synchronous_standby_names = '*'; SELECT pg_reload_conf();")
        site.wait_warning("would count as its synchronous standby")
        site.wait("it has left the source", lambda: old.superuser("SELECT count(*) FROM pg_stat_replication") == "0", 60)
        old.script("ALTER SYSTEM RESET synchronous_standby_names; SELECT pg_reload_conf();")
        site.wait_following()


class Promotion(SourceCase):
    def test_a_shutdown_checkpoint_alone_proves_nothing(self):
        site, old = self.beside_plain(linked=True)
        site.start().wait_following()
        old.stop()
        site.link.cut()
        old.start()
        insert(old, 1)
        self.assert_refused(site, "promote", because="may have been started again")
        site.link.heal()
        wait_rows(site, 1)
        old.stop(clean=False)
        self.assert_refused(site, "promote", "--source-stopped", because="does not end with a clean shutdown")
        old.start()
        site.wait_following()
        old.stop()
        site.ask("promote", "--source-stopped")
        self.assertEqual(site.wait_ready().sql(ROWS), [(1,)])

    def test_a_source_that_would_open_itself_is_refused(self):
        site, old = self.beside_plain(recovery_target_time="2020-01-01 00:00:00+00", recovery_target_action="promote", primary_slot_name="gone")
        self.assertIn("primary_slot_name, recovery_target_time", site.source_verb("check").stdout)
        site.start().wait_following()
        old.stop()
        old.follow(site)
        self.assert_refused(site, "promote", "--accept-loss", because="the source has recovery_target_time")
        old.stop()
        old.append("postgresql.conf", "recovery_target_time = ''")
        old.start()
        self.assert_refused(site, "promote", because="does not stream from this cluster")

    def test_a_loss_is_accepted_with_the_time_of_the_last_write(self):
        site, old = self.beside_plain(linked=True)
        site.start().wait_following()
        insert(old, 1)
        wait_rows(site, 1)
        second = site.holder().sql("SELECT to_char(pg_last_xact_replay_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS\"Z\"')")[0][0]
        site.link.cut()
        insert(old, 2)
        site.wait_warning("does not stream from its source")
        self.assertEqual(site.holder().http("/readyz")[0], 200)
        self.assert_refused(site, "promote", because=second)
        self.assertIn(second, site.ask("promote", "--accept-loss").stdout)
        site.wait_ready()
        site.link.heal()
        site.wait_warning("both accept writes")

    def test_the_password_of_a_role_from_the_source_is_not_replaced(self):
        site, old = self.beside_plain(n=1)
        file = os.path.join(site.secrets, "app")

        def set_password(password):
            with open(file, "w", encoding="ascii") as f:
                f.write(password)
            os.chmod(file, 0o600)
            site.own(file)
        set_password("generated")
        site.overrides["postgresql/users"] = [{"name": APP, "password_file": file}]
        site.start().wait_following()
        site.wait_warning("would replace the passwords")
        old.stop()
        self.assert_refused(site, "promote", "--accept-loss", because="would replace the passwords that these roles have at the source: app")
        set_password(APP)
        site.ask("promote", "--source-stopped")
        site.wait_probes(site.members, 4)
        self.assertEqual(site.wait_ready().sql(ROWS), [(0,)])

    def test_limits_that_close_the_way_back_are_named(self):
        site, old = self.beside_plain(n=1)
        site.overrides["postgresql/parameters/max_connections"] = 150
        site.start().wait_following()
        site.wait_warning("restarted with max_connections = 150")
        old.stop()
        site.ask("promote", "--source-stopped")
        old.append("postgresql.conf", "max_connections = 150")
        old.follow(site)
        site.wait("it can take over", lambda: site.ask("demote", "--dry-run", check=False).returncode == 0, 60, 0.5)

    def test_values_do_not_open_it(self):
        site, old = self.beside_plain()
        site.start().wait_following()
        site.overrides.update({"source/address": None, "source/ca": None})
        for m in site.members:
            m.kill_all()
        os.unlink(os.path.join(site.lock_dir, "lock.json"))
        site.start().wait_following(streaming=False)
        site.wait_warning("source.address is not set")
        self.assertIsNone(site.primary())
        self.assertEqual(old.superuser("SELECT count(*) FROM pg_stat_replication"), "0")


class Following(SourceCase):
    def test_its_own_switchover_failover_and_restarts(self):
        site, old = self.beside_plain(n=3)
        load = self.writes_to(old, *site.members)
        leader = site.start().wait_following()
        nonces = site.nonces()
        target = next(m for m in site.members if m is not leader)
        site.ask("switchover", target.name)
        self.assertIs(site.wait_following(), target)
        target.kill_all()
        leader = site.wait_following(other_than=target)
        target.start()
        site.wait_following()
        site.ask("restart", leader.name)
        site.wait_following().kill_postmaster()
        site.wait_probes(site.members)
        leader = site.wait_following()
        leader.agent.kill()
        leader.start_agent()
        site.wait_following()
        site.wait_green()
        assert_nothing_lost(load, old, *site.members)
        self.assertEqual(site.nonces(), nonces)
        self.assertEqual(old.superuser("SELECT count(*) FROM pg_replication_slots"), "1")

    def test_a_source_that_has_lost_its_own_primary_is_reported(self):
        site, old = self.beside_plain(n=1)
        replica = PlainServer(site, "replica").copy_of(old)
        site.set_source(replica.address)
        leader = site.start().wait_following()
        site.wait_green()
        old.stop()
        leader.agent.kill()  # the next one has never seen the source stream
        leader.start_agent()
        site.wait_warning("receives no WAL")
        old.start()
        site.wait_green()
        site.ask("promote", "--accept-loss")
        site.wait_warning("does not stream from this primary")

    def test_a_source_whose_stream_keeps_breaking_is_reported(self):
        site, old = self.beside_plain(n=1, autovacuum="off", wal_retrieve_retry_interval="10ms")
        replica = PlainServer(site, "replica").copy_of(old)
        site.set_source(replica.address).start().wait_following()

        def break_and_look():
            old.superuser("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
            return "receives no WAL" in site.warnings()
        site.wait("the status warns", break_and_look, 180, 1)
        site.wait_green()

    def test_a_replica_that_is_ahead_after_a_discard_names_its_remedy(self):
        site, old = self.beside_plain(linked=True, wal_keep_size="512MB")
        site.start().wait_following()
        site.link.cut()
        site.ask("promote", "--accept-loss")
        primary = site.wait_ready()
        replica = next(m for m in site.members if m is not primary)
        for key in range(5):  # further than a new copy moves the source's log
            primary.superuser("SELECT pg_switch_wal()")
            insert(primary, key)
        wait_rows(site, 5)
        site.link.heal()
        site.wait_warning("both accept writes")
        site.ask("demote", "--accept-loss")
        site.wait("the status has the remedy", lambda: f"mainstay reinit {replica.name}" in " ".join(site.ask("status", check=False).stdout.split()), 120, 0.5)
        site.ask("reinit", replica.name)
        site.wait_following()
        wait_rows(site, 0)

    def forked(self, filler_rows):
        """The source fails over to a standby that lacks what the cluster has."""
        site, old = self.beside_plain(wal_keep_size="512MB")
        standby = PlainServer(site, "standby").copy_of(old)
        site.set_source(old.address, standby.address).start().wait_following()
        insert(old, 1)
        site.wait("the standby has the first row", lambda: standby.sql(ROWS) == [(1,)], 60)
        standby.stop()
        insert(old, 100, filler_rows, 1000)
        wait_rows(site, 1 + filler_rows)
        old.stop(clean=False)
        standby.start().superuser("SELECT pg_promote()")
        standby.superuser("CHECKPOINT")
        insert(standby, 2, 2)
        return site

    def test_a_small_fork_of_the_source_is_followed(self):
        site = self.forked(10)
        wait_rows(site, 3)
        self.assertTrue(site.wait_following().status().get("losses"))

    def test_a_large_fork_waits_for_an_administrator(self):
        site = self.forked(30_000)
        site.wait_warning("mainstay demote --accept-loss")
        self.assertEqual(site.holder().sql(ROWS), [(30_001,)])
        site.ask("demote", "--accept-loss")
        wait_rows(site, 3)
        site.wait_following()

    def test_members_forget_a_timeline_of_which_they_got_only_the_history(self):
        """As when the standby leader is promoted by hand, and killed before it has sent any WAL of its new timeline."""
        site, old = self.beside_plain(n=2)
        leader = site.start().wait_following()
        replica, before = next(m for m in site.members if m is not leader), site.nonces()
        histories = [os.path.join(m.data_dir, "pg_wal", "00000002.history") for m in site.members]
        receiver, end = leader.process("walreceiver"), "SELECT pg_last_wal_replay_lsn()"
        os.kill(receiver, signal.SIGSTOP)  # so that the new timeline branches off at the end of their WAL
        try:
            site.wait("the replica has it all", lambda: leader.superuser(end) == replica.superuser(end), 30)
            for history in histories:
                with open(history, "w", encoding="ascii") as f:
                    f.write(f"1\t{replica.superuser(end)}\tno recovery target specified\n")
                site.own(history)
            os.kill(replica.process("walreceiver"), signal.SIGTERM)
            site.wait("the replica does not stream", lambda: not replica.status()["database"].get("streaming_from"), 30)
            os.kill(receiver, signal.SIGTERM)
        finally:
            os.kill(receiver, signal.SIGCONT)
        load = self.writes_to(old, *site.members)
        replica.agent.kill()  # its next agent follows at once, as after a change of the standby leader
        replica.agent.popen.wait(10)
        replica.start_agent()
        site.wait("the histories are gone", lambda: not any(map(os.path.exists, histories)), 120, 0.5)
        site.wait_following()
        assert_nothing_lost(load, old, *site.members)
        self.assertEqual(site.nonces(), before)

    def test_a_standby_leader_that_is_promoted_by_hand_acknowledges_nothing(self):
        site, old = self.beside_plain(n=3)
        load = self.writes_to(old, *site.members)
        leader = site.start().wait_following()
        before = site.nonces()
        leader.superuser("SELECT pg_promote(false)")

        def renewed():
            with contextlib.suppress(FileNotFoundError):  # during the rewind there is none
                return leader.running() and site.nonces() != before
        site.wait("it was rewound or cloned", renewed, 120, 0.5)
        site.wait_following()
        assert_nothing_lost(load, old, *site.members)


if __name__ == "__main__":
    main()
