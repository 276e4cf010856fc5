#!/usr/bin/env python3
"""A live database moves in from a plain PostgreSQL and back, and two sites swap, under counted writes (docs/MOVING.md, docs/SECOND_SITE.md)."""
from audit_case import SOURCE_ACTIONS, Page
from base import main, say
from source_sites import SourceCase, assert_nothing_lost, swap


class Moving(SourceCase):
    def test_in_from_a_plain_server_and_back(self):
        site, old = self.beside_plain(archive_mode="on", archive_command="true", timezone="Asia/Tokyo", datestyle="iso, dmy",
                                      wal_level="logical", standard_conforming_strings="off")
        load = self.writes_to(old, *site.members)
        old.superuser("SELECT pg_create_logical_replication_slot('consumer', 'test_decoding')")
        self.assertRegex(site.source_verb("check").stdout, "(?s)slots are not copied: consumer.* 0 not checked")
        leader = site.start().wait_following()
        site.wait_green()
        self.assertEqual(old.superuser("SELECT ssl FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)"), "t")
        self.assertEqual([leader.http(path)[0] for path in ("/primary", "/standby-leader", "/readyz")], [503, 200, 200])
        for name in ("mainstay_source_following", "mainstay_source_lag_bytes"):  # the alerts read these
            site.wait(name, lambda name=name: f"\n{name} " in leader.http("/metrics")[1], 60)
        self.assertEqual(leader.sql("SELECT current_setting('TimeZone'), current_setting('archive_mode')"), [("Asia/Tokyo", "off")])
        self.assertEqual(leader.superuser("SHOW DateStyle"), "ISO, DMY")
        self.assert_refused(site, "promote", because="the source accepts writes")
        self.assert_refused(site, "promote", "--accept-loss", because="the source accepts writes")

        nonces = site.nonces()
        old.stop()
        self.assert_refused(site, "promote", because="--source-stopped")
        old.follow(site)
        site.wait("the source streams from the cluster", lambda: site.ask("promote", "--dry-run", check=False).returncode == 0, 60)
        self.assertIsNone(site.primary())
        site.ask("promote")
        site.wait_writes(load, 20)
        site.wait_ready()
        site.wait_green()
        self.assertEqual(site.primary().superuser("SHOW wal_level"), "logical")
        site.wait("its slot at the source is gone", lambda: old.superuser("SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'physical'") == "0", 60)

        self.assertIn("promote the source now", site.ask("demote").stdout)
        site.wait_warning("has handed over")
        old.superuser("SELECT pg_promote()")
        site.wait_writes(load, 20)
        site.wait_following()
        site.wait_green()
        assert_nothing_lost(load, old, *site.members)
        self.assertEqual(site.nonces(), nonces)
        Page().assert_written(SOURCE_ACTIONS, site.members, self)

    def test_two_sites_swap_and_swap_back(self):
        sites = self.two_sites(linked=False)
        load, writer, nonces = self.writes_to(*sites.members), sites.east, (sites.east.nonces(), sites.west.nonces())
        self.assert_refused(sites.west, "promote", because="run `mainstay demote` there")
        for _ in range(2):
            writer, outage = swap(load, writer)
            say(f"to {writer.name}: {outage:.2f} s without writes")
        sites.east.wait_green()
        sites.west.wait_green()
        assert_nothing_lost(load, *sites.members)
        self.assertEqual((sites.east.nonces(), sites.west.nonces()), nonces)


if __name__ == "__main__":
    main()
