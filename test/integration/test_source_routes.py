#!/usr/bin/env python3
"""Something stands between a cluster and its source: a member that is no longer primary, a load balancer, a pooler."""
import os
import pathlib
import shutil
import socket
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import procs
from base import main
from source_sites import PlainServer, SourceCase, assert_nothing_lost

PGBOUNCER = shutil.which("pgbouncer", path=os.environ["PATH"] + ":/usr/sbin")


def run_when_possible(site, verb):
    site.wait(f"{verb} is possible", lambda: site.ask(verb, "--dry-run", check=False).returncode == 0, 60, 0.5)
    site.ask(verb)


class Cascade(SourceCase):
    def test_cutover_and_rollback_through_a_replica(self):
        site, old = self.beside_plain()
        load = self.writes_to(old, *site.members)
        first = site.start().wait_following()
        nonces = site.nonces()
        old.stop()
        old.follow(site)
        site.ask("switchover")
        second = site.wait_following(streaming=False, other_than=first)
        run_when_possible(site, "promote")
        site.wait_writes(load, 20)
        second.agent.kill()  # the next one must know the members too
        second.start_agent()
        site.wait_ready()
        site.wait_green()
        run_when_possible(site, "demote")
        old.superuser("SELECT pg_promote()")
        site.wait_writes(load, 20)
        site.wait_following()
        assert_nothing_lost(load, old, *site.members)
        self.assertEqual(site.nonces(), nonces)

    def test_demote_waits_for_the_source_to_reconnect(self):
        site, old = self.beside_plain(n=2)
        first = site.start().wait_following()
        old.stop()
        old.follow(site)
        run_when_possible(site, "promote")
        site.wait_ready()
        for sql in ("ALTER SYSTEM SET primary_conninfo = ''", "SELECT pg_reload_conf()"):
            old.superuser(sql)
        site.wait("the stream has ended", lambda: old.superuser("SELECT count(*) FROM pg_stat_wal_receiver") == "0", 60)
        site.wait("a switchover", lambda: site.ask("switchover", check=False).returncode == 0, 60)
        switched = time.monotonic()
        second = site.wait_primary(60, other_than=first)
        site.wait_ready()
        with ThreadPoolExecutor() as pool:
            demoted = pool.submit(second.ctl, "demote")
            time.sleep(1)  # for so long the source stays away
            for sql in ("ALTER SYSTEM RESET primary_conninfo", "SELECT pg_reload_conf()"):
                old.superuser(sql)
            if time.monotonic() - switched > 8:
                self.skipTest("the machine is too slow to return the source while demote waits")
            self.assertIn("promote the source now", demoted.result().stdout)

    def test_a_source_that_streams_from_another_server_is_no_rollback(self):
        site, old = self.beside_plain()
        other = PlainServer(site, "other").copy_of(old)
        site.start().wait_following()
        old.stop()
        other.superuser("SELECT pg_promote()")
        site.ask("promote", "--source-stopped")
        old.append("standby.signal")
        old.append("postgresql.conf", f"primary_conninfo = 'host={other.run_dir} port={other.pg_port} user=postgres'")
        old.start()
        site.wait_warning("Rollback is not possible now: the source does not stream from this primary", 90)
        primary = site.wait_ready()
        epoch = primary.status()["epoch"]
        self.assert_refused(site, "demote", because="name the primary in its primary_conninfo")
        site.wait_probes([primary])
        self.assertEqual(primary.status()["epoch"], epoch, "the wait for the source cost the lock")


class Proxies(SourceCase):
    def test_a_load_balancer_that_leads_only_to_a_primary(self):
        site, old = self.beside_plain(n=1, linked=True)
        self.assertNotIn("load balancer", site.source_verb("check").stdout)
        other = PlainServer(site, "other").copy_of(old)
        site.wait("the check warns", lambda: "load balancer" in site.source_verb("check").stdout, 60)
        leader = site.start().wait_following()
        site.wait("the source has answered", lambda: leader.status()["source"]["state"] == "writable", 60)
        old.stop()
        site.link.cut()
        other.stop()
        pathlib.Path(other.data_dir, "postgresql.auto.conf").write_text("")
        other.follow(site)
        site.wait("its standby streams", lambda: leader.superuser("SELECT state FROM pg_stat_replication WHERE replay_lsn IS NOT NULL") == "streaming", 60)
        self.assert_refused(site, "promote", because="name the source's members")

        stopped = old.data_dir + ".stopped"
        subprocess.run(["cp", "-a", old.data_dir, stopped], check=True)
        old.start()
        self.assert_refused(site, "promote", "--source-stopped", because="the source accepts writes")
        old.stop()

        old.data_dir = stopped
        old.append("standby.signal")
        old.append("postgresql.conf", f"primary_conninfo = 'host=127.0.0.1 port={other.pg_port} user=mainstay_repl passfile={site.password_file}'")
        old.start()
        run_when_possible(site, "promote")

    @unittest.skipUnless(PGBOUNCER, "PgBouncer is not installed")
    def test_a_pooler_is_named(self):
        site, old = self.beside_plain(n=1)
        folder = pathlib.Path(old.run_dir)
        (folder / "users").write_text('"postgres" ""\n')
        for ignored in ("extra_float_digits", "options"):
            with self.subTest(ignored):
                port, ini = site.ports.take(), folder / f"{ignored}.ini"
                ini.write_text(f"[databases]\n* = host={folder} port={old.pg_port} auth_user=postgres\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\n"
                               f"unix_socket_dir =\nauth_type = scram-sha-256\nauth_file = {folder}/users\nignore_startup_parameters = {ignored}\n")
                procs.Proc("pgbouncer", [PGBOUNCER, str(ini)], str(folder / "pgbouncer.log"), user=site.user, scratch=site.scratch, env=site.environment())

                def listens(port=port):
                    with socket.socket() as client:
                        return client.connect_ex(("127.0.0.1", port)) == 0
                site.wait("PgBouncer listens", listens, 60)
                site.overrides.update({"source/address": f"127.0.0.1:{port}", "source/tls": "disable", "source/ca": None})
                self.assertRegex(site.source_verb("check", check=False).stdout, "(?s)problem: .*a pooler, such as PgBouncer.*the server itself.*1 problem")


if __name__ == "__main__":
    main()
