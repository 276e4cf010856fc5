#!/usr/bin/env python3
"""Two Redis clusters name each other as their source, and swap while things go wrong."""
import os
import unittest

from base import main, say
from redis_harness import server_version
from redis_load import APP, PASSWORD, Resp
from source_redis import RedisSourceCase, TwoRedisSites, copies
from source_sites import swap


class Swaps(RedisSourceCase):
    def test_ten_swaps_without_a_loss_or_a_copy(self):
        sites = self.two_sites(n=3, tls=True, parameters={"repl-backlog-size": "16mb"})
        load, writer, outages, before = self.writes_to(*sites.members), sites.east, [], copies(*sites.members)
        self.assert_refused(sites.west, "promote", because="run `mainstay demote` there")
        for number in range(10):
            if number in (3, 6):
                for site in (writer, writer.other):
                    site.wait("a switchover", lambda site=site: site.ask("switchover", check=False).returncode == 0, 60)
                writer.wait_ready()
                writer.other.wait_following()
            writer.wait("it could be demoted", lambda site=writer: site.ask("demote", "--dry-run", check=False).returncode == 0, 60)
            writer, outage = swap(load, writer)
            outages.append(outage)
        say(f"seconds without writes: {' '.join(f'{outage:.2f}' for outage in outages)}")
        for site in (writer, writer.other):
            site.wait_green()
            self.assertFalse([loss for m in site.members for loss in m.status().get("losses", [])])
        self.assert_nothing_lost(load, *sites.members)
        self.assertEqual(copies(*sites.members), before)

    def test_a_token_opens_once_and_only_its_site(self):
        sites = self.two_sites(linked=True, parameters={"repl-backlog-size": "16mb"})
        east, west, load = sites.east, sites.west, self.writes_to(*sites.members)
        east.ask("demote")
        leader = east.holder()
        with open(leader.data_dir + ".mainstay.secret", encoding="ascii") as f:
            agent = Resp(leader.pg_port, "mainstay-agent", f.read().strip())
        self.addCleanup(agent.close)
        token = next(word for line in agent("ACL", "LIST") if line.startswith("user mainstay-shown ") for word in line.split() if word[0] == "~")
        west.ask("promote")
        west.wait_writes(load, 20)
        east.wait_following()
        west.wait_ready()
        west.ask("demote")
        east.wait_warning("No site accepts writes")
        self.assert_refused(west, "promote", because="has not handed over")
        # As if the first site had never learnt that its token was used. Its agent undoes that within seconds.
        for _ in range(3):
            agent("ACL", "SETUSER", "mainstay-shown", "resetkeys", token)
            self.assert_refused(west, "promote", because="has not handed over")
        sites.cut()
        self.assert_refused(east, "promote", because="does not answer")
        sites.heal()
        east.ask("demote")
        self.assert_refused(east, "promote", because="has not handed over")
        west.ask("promote")
        west.wait_writes(load, 20)
        east.wait_following()
        self.assert_nothing_lost(load, *sites.members)

    def test_a_demoted_leader_dies_before_the_promotion(self):
        sites = self.two_sites(n=3, parameters={"repl-backlog-size": "16mb"})
        east, load = sites.east, self.writes_to(*sites.members)
        east.ask("demote")
        leader = east.wait_following(streaming=False)
        leader.kill_all()
        east.wait_following(streaming=False, other_than=leader)
        sites.west.ask("promote")
        sites.west.wait_writes(load, 20)
        leader.start()
        east.wait_following()
        self.assert_nothing_lost(load, *sites.members)

    def test_a_demotion_needs_the_other_site_with_the_same_passwords(self):
        sites = self.two_sites(linked=True, min_replicas=1)
        east, west = sites.east, sites.west
        sites.cut()
        self.assert_refused(east, "demote", because="cannot be asked")
        sites.heal()
        west.wait_following()
        west.write_users(f"user {APP} on >another ~* +@all", f"user watch on >{PASSWORD} +role +info +ping")
        for m in west.members:
            m.ctl("reload", m.name)
        self.assert_refused(east, "demote", because=f"does not work at the source: {APP}")
        next(m for m in east.members if m is not east.holder()).kill_all()
        west.wait_warning("must not count as one")
        east.wait("the primary refuses writes", lambda: east.primary().info()["min_slaves_good_slaves"] == "0", 30)

    @unittest.skipIf(server_version() < [7], "appendonly is refused with Redis 6.2")
    def test_missed_failovers_need_no_flag_and_their_epochs_do_not_count_here(self):
        sites = self.two_sites(linked=True, parameters={"appendonly": "yes"})
        east, west = sites.east, sites.west
        sites.cut()  # for more failovers than a server remembers
        while east.holder().status()["epoch"] < west.holder().status()["epoch"] + 4:
            east.wait("a switchover", lambda: east.ask("switchover", check=False).returncode == 0, 60)
            east.wait_ready()
        sites.heal()
        west.wait("it streams again", lambda: east.primary().info()["master_replid"] == west.wait_following().info()["master_replid"], 60)
        east.primary().ask("SET", "marked", "by east")
        east.wait_probes([east.primary()])
        west.wait_key("marked", "by east")
        epoch = west.holder().status()["epoch"]
        for m in west.members:
            west.wait(f"{m.name} has saved", m.has_saved, 60)
        for m in sites.members:  # the source too, so that no copy hides what the files said
            m.kill_all()
        west.start().wait("a standby leader", west.holder, 60)
        self.assertEqual([m.data_state()["disk"]["aof_reign"] <= epoch for m in west.members], [True, True])
        self.assertEqual(west.holder().ask("GET", "marked"), "by east")
        self.assertEqual([m.http("/readyz")[0] == 200 for m in west.members], [m is west.holder() for m in west.members])


class Backups(RedisSourceCase):
    def test_each_site_archives_while_it_accepts_writes(self):
        sites = self.closing(TwoRedisSites(parameters={"repl-backlog-size": "16mb"}))
        for site in (sites.east, sites.west):
            site.folder = os.path.join(site.scratch.path, "backups")
            os.mkdir(site.folder)
            site.own(site.folder)
            site.overrides.update({"backup/url": f"file://{site.folder}", "backup/lag": "2s"})
        east, west = sites.start().east, sites.west
        load = self.writes_to(*sites.members)
        east.wait("it can be restored", lambda: "restorable_from" in east.holder().status().get("archive", {}), 120, 0.5)
        west.wait_green()
        self.assertEqual(os.listdir(west.folder), [])
        for words in (["backup"], ["backup", "verify"]):
            done = west.mainstay(*words, "--config", west.holder().config_file)
            self.assertEqual(done.returncode, 0, done.stderr)
        for old, new in ((east, west), (west, east)):
            swap(load, old)
            new.wait("it can be restored", lambda new=new: "restorable_from" in new.holder().status().get("archive", {}), 120, 0.5)
            east.wait_green()
            west.wait_green()
            self.assertNotIn("Damaged", new.mainstay("backup", "list", "--config", new.holder().config_file).stdout)
        self.assert_nothing_lost(load, *sites.members)


class Disaster(RedisSourceCase):
    def test_the_old_site_returns_closes_and_discards_only_when_told(self):
        sites = self.two_sites(linked=True, parameters={"repl-backlog-size": "16mb"})
        east, west = sites.east, sites.west
        sites.cut()
        west.wait_warning("does not stream from its source")
        east.holder().ask("SET", "only", "east")
        west.ask("promote", "--accept-loss")
        west.wait_ready().ask("SET", "only", "west")
        sites.heal()
        east.wait_following(streaming=False)
        east.wait_warning("mainstay demote --accept-loss")
        east.wait_key("only", "east")
        east.ask("demote", "--accept-loss")
        east.wait_key("only", "west")
        self.assertTrue(east.wait_following().status().get("losses"))
        load = self.writes_to(*sites.members)
        swap(load, west)
        self.assert_nothing_lost(load, *sites.members)

    def test_a_demoted_site_that_has_lost_its_data_copies_them(self):
        sites = self.two_sites(parameters={"save": ""})
        east, load = sites.east, self.writes_to(*sites.members)
        swap(load, east)
        for m in east.members:
            m.kill_all()
            m.forget_files()
        east.start().wait_following()
        self.assert_nothing_lost(load, *sites.members)


if __name__ == "__main__":
    main()
