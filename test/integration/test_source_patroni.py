#!/usr/bin/env python3
"""A live database moves in from a real Patroni cluster, which then follows as a standby cluster, and back."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import unittest
import urllib.request

import psycopg2

import procs
from base import main
from patroni_set import PASSWORDS, PatroniSet
from source_sites import Site, SourceCase, assert_nothing_lost, certify

HAPROXY = shutil.which("haproxy", path=os.environ["PATH"] + ":/usr/sbin")


def configure(patroni, change):
    """What `patronictl edit-config` sends."""
    request = urllib.request.Request(f"http://127.0.0.1:{patroni.members[0].http_port}/config", json.dumps(change).encode(), method="PATCH")
    with urllib.request.urlopen(request, timeout=30):
        pass


def cut_over(patroni, site, after_stop=lambda: None):
    leader = site.wait_following()
    site.overrides["postgresql/hba"] = [f"host replication {PASSWORDS['replication'][0]} 127.0.0.1/32 scram-sha-256"]
    for m in site.members:
        m.write_config()
        site.ask("reload", m.name)
    # By itself Patroni would stop its leader without a shutdown checkpoint, and rewind it.
    old = patroni.wait_ready()
    configure(patroni, {"pause": True})
    patroni.wait("it is paused", lambda: all(json.loads(m.http("/patroni")[1]).get("pause") for m in patroni.members), 60)
    os.kill(old.postmaster_pid(), signal.SIGINT)  # pg_ctl stop
    patroni.wait("its leader has stopped", lambda: old.postmaster_pid() is None, 60)
    after_stop()
    configure(patroni, {"standby_cluster": {"host": "127.0.0.1", "port": leader.pg_port}})
    configure(patroni, {"pause": None})
    site.wait("Patroni follows", lambda: site.ask("promote", "--dry-run", check=False).returncode == 0, 120, 0.5)
    site.ask("promote")


def start_haproxy(patroni, port, check):
    config = pathlib.Path(patroni.scratch.path, "haproxy.cfg")
    lines = ["listen source", "mode tcp", f"bind 127.0.0.1:{port}", "timeout client 30m", "timeout server 30m", "timeout connect 4s", "timeout check 10s",
             f"option httpchk GET {check}", "default-server inter 1s fall 3 rise 1 on-marked-down shutdown-sessions",
             *(f"server {m.name} 127.0.0.1:{m.pg_port} check port {m.http_port}" for m in patroni.members)]
    config.write_text("\n".join(lines) + "\n")
    log = config.with_name(f"haproxy-{check[1:]}.log")
    haproxy = procs.Proc("haproxy", [HAPROXY, "-db", "-f", str(config)], str(log), scratch=patroni.scratch)
    patroni.wait("HAProxy leaves out the replicas", lambda: log.read_text().count("is DOWN") >= len(patroni.members) - 1, 60)
    return haproxy


def write_row(primary, key, *servers):
    """No load runs beside a crash: the other site might get a write that the failover discards, and would need a rewind."""
    primary.sql(f"INSERT INTO mainstay_rows (id) VALUES ({key}) RETURNING id")

    def everywhere():
        with contextlib.suppress(psycopg2.OperationalError):
            return all(s.sql("SELECT count(*) FROM mainstay_rows") == [(key,)] for s in servers)
    primary.cluster.wait(f"all have {key} rows", everywhere, 120, 0.5)


@unittest.skipUnless(shutil.which("etcd") and os.geteuid() == 0, "Patroni needs etcd, and root for its volume")
class FromPatroni(SourceCase):
    def patroni_for(self, site):
        patroni = self.closing(PatroniSet({"ttl": 20, "loop_wait": 1, "retry_timeout": 3}))
        patroni.more_hba.append("hostssl replication mainstay_repl 127.0.0.1/32 scram-sha-256")
        patroni.start()
        patroni.prepare()
        configure(patroni, {"ignore_slots": [{"type": "physical"}], "postgresql": {"parameters": certify(patroni, site.authority)[0]}})
        patroni.wait("its servers speak TLS", lambda: all(m.superuser("SHOW ssl") == "on" for m in patroni.members), 60)
        return patroni

    def test_in_across_a_switchover_and_back(self):
        site = self.closing(Site(2))
        patroni = self.patroni_for(site)
        site.set_source(*(f"localhost:{m.pg_port}" for m in patroni.members))
        old = patroni.wait_ready()
        old.superuser(site.source_verb("prepare").stdout)
        site.source_verb("check")
        load = self.writes_to(*patroni.members, *site.members)
        site.start().wait_following()
        nonces = site.nonces()

        patroni.switchover(old)
        patroni.wait("another primary", lambda: patroni.primary() not in (None, old), 60)
        patroni.wait_ready()
        site.wait_writes(load, 20)
        site.wait_following()
        self.assert_refused(site, "promote", because="the source accepts writes")

        cut_over(patroni, site)
        site.wait_writes(load, 20)
        site.wait_ready()

        site.wait("Patroni can take over", lambda: site.ask("demote", "--dry-run", check=False).returncode == 0, 60, 0.5)
        site.ask("demote")
        configure(patroni, {"standby_cluster": None})
        site.wait_writes(load, 20)
        site.wait_following()
        assert_nothing_lost(load, *patroni.members, *site.members)
        self.assertEqual(site.nonces(), nonces)

    @unittest.skipUnless(HAPROXY, "HAProxy is not installed")
    def test_through_haproxy_and_back_with_a_failover_on_each_side(self):
        site = self.closing(Site(3))
        patroni = self.patroni_for(site)
        everybody, port = patroni.members + site.members, site.ports.take()
        haproxy = start_haproxy(patroni, port, "/primary")
        old = patroni.wait_ready()
        old.superuser(site.set_source(f"localhost:{port}").source_verb("prepare").stdout)
        site.start().wait_following()
        write_row(old, 1, *everybody)

        old.kill_all()
        patroni.wait("another primary", patroni.primary, 120, 0.5)
        old.start()
        write_row(patroni.wait_ready(), 2, *everybody)
        log = pathlib.Path(patroni.scratch.path, "haproxy-primary.log")
        outages = log.read_text().count("no server available")
        cut_over(patroni, site, lambda: patroni.wait("HAProxy leads nowhere", lambda: log.read_text().count("no server available") > outages, 60))
        first = site.wait_ready()
        site.wait_warning("let HAProxy check Patroni's /leader")
        self.assert_refused(site, "demote", because="let HAProxy check Patroni's /leader")
        haproxy.kill()
        haproxy.popen.wait(60)
        start_haproxy(patroni, port, "/leader")
        write_row(first, 3, *everybody)

        first.kill_all()
        site.wait_primary(60, other_than=first)
        first.start()
        write_row(site.wait_ready(), 4, *everybody)
        site.wait("Patroni can take over", lambda: site.ask("demote", "--dry-run", check=False).returncode == 0, 60, 0.5)
        site.ask("demote")
        configure(patroni, {"standby_cluster": None})
        write_row(patroni.wait_ready(), 5, *everybody)


if __name__ == "__main__":
    main()
