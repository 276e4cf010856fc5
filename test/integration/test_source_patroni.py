#!/usr/bin/python3
"""A live database moves in from a real Patroni cluster, which then follows as a standby cluster, and back."""
import json
import os
import shutil
import signal
import unittest
import urllib.request

from base import main
from patroni_set import PASSWORDS, PatroniSet
from source_sites import Site, SourceCase, assert_nothing_lost, certify


def configure(patroni, change):
    """What `patronictl edit-config` sends."""
    request = urllib.request.Request(f"http://127.0.0.1:{patroni.members[0].http_port}/config", json.dumps(change).encode(), method="PATCH")
    with urllib.request.urlopen(request, timeout=30):
        pass


@unittest.skipUnless(shutil.which("etcd") and os.geteuid() == 0, "Patroni needs etcd, and root for its volume")
class FromPatroni(SourceCase):
    def test_in_across_a_switchover_and_back(self):
        site = self.closing(Site(2))
        patroni = self.closing(PatroniSet({"ttl": 20, "loop_wait": 1, "retry_timeout": 3}))
        patroni.more_hba.append("hostssl replication mainstay_repl 127.0.0.1/32 scram-sha-256")
        patroni.start()
        patroni.prepare()
        configure(patroni, {"ignore_slots": [{"type": "physical"}], "postgresql": {"parameters": certify(patroni, site.authority)[0]}})
        patroni.wait("its servers speak TLS", lambda: all(m.superuser("SHOW ssl") == "on" for m in patroni.members), 60)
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
        leader = site.wait_following()
        self.assert_refused(site, "promote", because="the source accepts writes")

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
        configure(patroni, {"standby_cluster": {"host": "127.0.0.1", "port": leader.pg_port}})
        configure(patroni, {"pause": None})
        site.wait("Patroni follows", lambda: site.ask("promote", "--dry-run", check=False).returncode == 0, 120, 0.5)
        site.ask("promote")
        site.wait_writes(load, 20)
        site.wait_ready()

        site.wait("Patroni can take over", lambda: site.ask("demote", "--dry-run", check=False).returncode == 0, 60, 0.5)
        site.ask("demote")
        configure(patroni, {"standby_cluster": None})
        site.wait_writes(load, 20)
        site.wait_following()
        assert_nothing_lost(load, *patroni.members, *site.members)
        self.assertEqual(site.nonces(), nonces)


if __name__ == "__main__":
    main()
