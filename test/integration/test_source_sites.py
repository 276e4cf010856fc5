#!/usr/bin/env python3
"""Two Mainstay clusters name each other as their source, and swap while things go wrong."""
import datetime
import json
import os

from base import main, say
from harness import APP
from source_sites import SourceCase, TwoSites, assert_nothing_lost, swap


class Swaps(SourceCase):
    def test_ten_swaps_without_a_loss_or_a_copy(self):
        sites = self.two_sites(n=3, linked=False)
        load, writer, outages = self.writes_to(*sites.members), sites.east, []
        nonces = (sites.east.nonces(), sites.west.nonces())
        for number in range(10):
            if number in (3, 6):
                writer.ask("switchover")
                writer.other.ask("switchover")
                writer.wait_ready()
                writer.other.wait_following()
            writer, outage = swap(load, writer)
            outages.append(outage)
        say(f"seconds without writes: {' '.join(f'{outage:.2f}' for outage in outages)}")
        for site in (writer, writer.other):
            site.wait_green()
        assert_nothing_lost(load, *sites.members)
        self.assertEqual((sites.east.nonces(), sites.west.nonces()), nonces)
        slots = "SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'mainstay_source_%'"
        writer.wait("no slot is left at the follower", lambda: {m.superuser(slots) for m in writer.other.members} == {"0"}, 60, 0.5)

    def test_only_the_site_with_the_token_opens(self):
        sites = self.two_sites()
        east, west, load = sites.east, sites.west, self.writes_to(*sites.members)
        swap(load, east)
        west.ask("demote")
        west.wait_warning("has handed over")
        east.wait_warning("No site accepts writes")
        self.assert_refused(west, "promote", because="has not handed over")
        sites.cut()
        self.assert_refused(east, "promote", because="does not answer")
        sites.heal()
        east.ask("demote")
        self.assert_refused(east, "promote", because="has not handed over")
        west.ask("promote")
        west.wait_writes(load, 20)
        east.wait_following()
        assert_nothing_lost(load, *sites.members)

    def test_a_demotion_needs_the_other_site_and_every_member(self):
        sites = self.two_sites()
        east, load = sites.east, self.writes_to(*sites.members)
        sites.cut()
        self.assert_refused(east, "demote", because="cannot be asked")
        sites.heal()
        sites.west.wait_following()
        replica = next(m for m in east.members if m is not east.holder())
        replica.kill_all()
        east.wait("it is missed", lambda: "does not answer" in east.ask("demote", "--dry-run", check=False).stderr, 60, 0.5)
        self.assert_refused(east, "demote", because=f"mainstay forget {replica.name}")
        east.wait_writes(load, 20)
        replica.start()
        east.wait_ready()
        assert_nothing_lost(load, *sites.members)

    def test_a_demoted_site_stays_closed_whatever_happens_to_its_lock(self):
        sites = self.two_sites()
        east, load = sites.east, self.writes_to(*sites.members)
        lock = os.path.join(east.lock_dir, "lock.json")
        with open(lock, encoding="utf-8") as f:
            writable = f.read()
        swap(load, east)
        for m in east.members:  # which an older agent refuses
            with open(m.data_dir + ".mainstay.json", encoding="utf-8") as f:
                self.assertEqual(json.load(f)["v"], 2)
        sites.cut()
        for text in (None, writable):
            for m in east.members:
                m.kill_all()
            os.unlink(lock)
            if text:
                with open(lock, "w", encoding="utf-8") as f:
                    f.write(text)
                east.own(lock)
            east.start().wait_following(streaming=False)
        sites.heal()
        east.wait_following()
        assert_nothing_lost(load, *sites.members)


class Backups(SourceCase):
    def test_each_site_archives_while_it_accepts_writes(self):
        sites = self.closing(TwoSites(linked=False))
        for site in (sites.east, sites.west):
            folder = os.path.join(site.scratch.path, "backups")
            os.mkdir(folder)
            site.own(folder)
            site.overrides.update({"backup/url": f"file://{folder}", "backup/lag": "2s"})
        writer = sites.start().east
        load = self.writes_to(*sites.members)
        slots = "SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'mainstay_archive_%'"
        for last in (False, False, True):
            began = datetime.datetime.now(datetime.timezone.utc)

            def restorable(site=writer, since=began):
                archive = site.holder().status().get("archive", {})
                return "restorable_from" in archive and datetime.datetime.fromisoformat(archive["restorable_to"]) > since
            writer.wait(f"{writer.name} can restore the present", restorable, 120, 0.5)
            writer.wait("the follower keeps no WAL for its archive", lambda site=writer.other: {m.superuser(slots) for m in site.members} == {"0"}, 60, 0.5)
            writer.other.wait_green()
            for m in writer.other.members:
                self.assertIn("until it is promoted", writer.other.local_verb("backup", member=m, check=False).stderr)
            if not last:
                writer, _ = swap(load, writer)
        assert_nothing_lost(load, *sites.members)


class Disaster(SourceCase):
    def test_the_old_site_returns_closes_and_discards_only_when_told(self):
        sites = self.two_sites()
        east, west = sites.east, sites.west
        sites.cut()
        west.wait_warning("does not stream from its source")
        east.holder().superuser("INSERT INTO mainstay_rows VALUES (1)", APP)
        west.ask("promote", "--accept-loss")
        west.wait_ready().superuser("INSERT INTO mainstay_rows VALUES (2)", APP)
        sites.heal()
        leader = east.wait_following(streaming=False)
        east.wait_warning("mainstay demote --accept-loss")
        self.assertEqual(leader.sql("SELECT id FROM mainstay_rows"), [(1,)])
        east.ask("demote", "--accept-loss")
        leader = east.wait_following(120)
        self.assertTrue(leader.status().get("losses"))
        load = self.writes_to(*sites.members)
        load.attempted.add(2)
        swap(load, west)
        assert_nothing_lost(load, *sites.members)

    def test_a_site_that_was_down_does_not_open_again(self):
        sites = self.two_sites()
        east, west = sites.east, sites.west
        for m in east.members:
            m.kill_all()
        west.ask("promote", "--accept-loss")
        west.wait_ready()
        load = self.writes_to(*sites.members)
        east.start().wait_following(streaming=False)
        assert_nothing_lost(load, *west.members)
        self.assertEqual({ack.member for ack in load.write_acks + load.probe_acks + load.fresh_acks}, {f"west/{west.holder().name}"})


if __name__ == "__main__":
    main()
