#!/usr/bin/env python3
"""A cluster follows another one's archive, with no link between the two, and two such sites swap."""
import json
import os
import re
import shutil

from archive_case import PUBLIC, ArchivingCluster, s3_server
from base import main, say
from harness import APP
from source_sites import Site, SourceCase, assert_nothing_lost, swap

OTHER_KEY = "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX"  # for tests only


class ArchiveSite(ArchivingCluster, Site):
    def follow(self, other):
        self.other = other
        self.overrides.update({"source/cluster": other.name, "source/url": other.overrides["backup/url"]})
        if other.storage:
            self.overrides["source/credentials"] = other.overrides["backup/credentials"]
        return self

    def back_up(self):
        self.wait_primary().archive("backup", "--full")

    def write(self, row):
        self.wait_primary().superuser(f"INSERT INTO mainstay_rows VALUES ({row})", APP)

    def next_segment(self):
        self.wait_primary().superuser("SELECT pg_logical_emit_message(false, 'test', ''); SELECT pg_switch_wal()")

    def rows(self, member=None):
        return sorted(row[0] for row in (member or self.holder()).sql("SELECT id FROM mainstay_rows"))

    def wait_rows(self, *rows, timeout=120):
        def there():
            return all(m.status() and m.status()["database"].get("state") == "running" and self.rows(m) == list(rows) for m in self.members if m.running())
        self.wait(f"all members of {self.name} have the rows {rows}", lambda: self.patiently(there), timeout, 0.3)

    @staticmethod
    def patiently(question):
        try:
            return question()
        except Exception:  # pylint: disable=broad-except
            return False  # a server that is being copied anew

    def storage_down(self, down=True):
        self.storage.storage.control({"faults": ["503"] * 100000 if down else []})

    def refuse_wal(self, refuse=True):
        def before(command, path):
            if refuse and command == "PUT" and "/wal/" in path:
                raise s3_server.Refused(503, "SlowDown")
        self.storage.storage.before = before

    def objects(self, pattern):
        with self.storage.storage.lock:
            return sorted(name for name in self.storage.storage.objects if re.search(pattern, name))

    def delete(self, pattern):
        for name in self.objects(pattern):
            with self.storage.storage.lock:
                self.storage.storage.objects.pop(name, None)

    def restart_agents(self):
        for m in self.members:
            m.agent.kill()
            m.start_agent()
            self.wait(f"{m.name} knows its source", lambda m=m: (m.status() or {}).get("source", {}).get("address"), 60)

    def kill_members(self):
        for m in self.members:
            m.kill_all()


class ArchiveCase(SourceCase):
    def sites(self, east=1, west=1, **options):
        """East runs and has a base backup; west names its archive, and has not started yet."""
        first, second = (self.closing(ArchiveSite(n, name, **options)) for n, name in ((east, "east"), (west, "west")))
        second.overrides["postgresql/password_file"] = second.password_file = first.password_file
        second.shim_options = ["--path", first.secrets]
        first.start().prepare()
        first.wait_ready()
        return first, second.follow(first)

    def following(self, **options):
        east, west = self.sites(**options)
        east.back_up()
        west.start().wait_following()
        return east, west

    def both_ways(self, **options):
        east, west = self.following(**options)
        east.follow(west).restart_agents()
        east.wait_ready()
        east.wait("east sees that west follows", lambda: east.ask("demote", "--dry-run", check=False).returncode == 0, 60, 0.5)
        return east, west

    def promote_when_quiet(self, site, *flags):
        """An archive that has just grown shows a source that runs."""
        def done():
            answer = site.ask("promote", *flags, check=False)
            self.assertTrue(answer.returncode == 0 or "still grows" in " ".join(answer.stderr.split()), answer.stdout + answer.stderr)
            return answer if answer.returncode == 0 else None
        return site.wait(f"{site.name} is promoted", done, 60, 1)


class Following(ArchiveCase):
    def test_across_failovers_of_both_clusters_until_a_clean_stop(self):
        east, west = self.following(east=2, west=2)
        load, nonces = self.writes_to(*west.members, *east.members), west.nonces()
        east.ask("switchover")
        east.wait_ready()
        east.wait_writes(load, 20)
        dead = west.holder()
        dead.kill_all()
        west.wait_following(other_than=dead)
        dead.start()
        east.next_segment()
        east.ask("switchover")
        east.wait_ready()
        west.wait_following()
        west.ask("switchover")
        west.wait_following()
        west.wait("west is on the third timeline", lambda: {m.status()["database"].get("timeline") for m in west.members} == {3}, 60, 0.3)
        west.wait_green()
        say(west.ask("status").stdout)
        self.assert_refused(west, "promote", "--accept-loss", because="its archive still grows")
        self.assertIn("until it is promoted", west.local_verb("backup", check=False).stderr)

        primary = east.wait_primary()
        for m in sorted(east.members, key=lambda m: m is primary):
            m.stop()
        self.assert_refused(west, "promote", because="add --source-stopped")
        west.ask("promote", "--source-stopped")
        west.wait_writes(load, 20)
        west.wait_ready()
        assert_nothing_lost(load, *west.members)
        self.assertEqual(west.nonces(), nonces)

    def test_a_replica_crosses_the_switchovers_of_the_source(self):
        """The last WAL of each timeline is archived only in the next one's file."""
        east, west = self.following(east=2, west=2, lag="2s")
        for row in (1, 3):
            east.write(row)
            east.ask("switchover")
            east.wait_ready()
            east.write(row + 1)
            west.wait_rows(*range(1, row + 2), timeout=40)

    def test_the_limits_of_the_source_outlast_the_promotion(self):
        east, west = self.sites()
        east.overrides["postgresql/parameters/max_connections"] = "200"
        east.members[0].stop()
        east.members[0].start()
        east.back_up()
        west.start().wait_following()
        east.members[0].stop()
        west.ask("promote", "--source-stopped")
        west.members[0].stop()
        west.members[0].start()
        self.assertEqual(west.wait_primary().superuser("SHOW max_connections"), "200")

    def test_a_lost_source_and_a_storage_that_is_down(self):
        east, west = self.following()
        east.write(1)
        west.wait_rows(1)
        east.storage_down()
        west.wait_warning("503")
        say(west.ask("status").stdout)
        east.write(2)
        east.members[0].stop()
        west.members[0].kill_all()
        west.start().wait_following(streaming=False)
        self.assertEqual(west.rows(), [1])
        self.assert_refused(west, "promote", "--source-stopped", because="archive cannot be read")
        east.storage_down(False)
        east.start()
        west.wait_rows(1, 2)
        east.members[0].kill_all()
        west.wait("the archive is quiet", lambda: "neither a handover nor" in " ".join(west.ask("promote", "--source-stopped", check=False).stderr.split()), 60, 1)
        self.assertIn("the last write here is from", west.ask("promote", "--accept-loss").stdout)
        west.write(3)

    def test_from_a_second_storage_once_the_first_is_lost(self):
        east, west = self.sites()
        second = "file://" + east.folder("second")
        east.overrides["backup/second/url"] = second
        east.members[0].write_config()
        east.ask("reload", east.members[0].name)
        west.overrides.update({"source/url": second, "source/credentials": None})
        east.back_up()
        east.write(1)
        when = east.restorable_now()
        east.wait("the second storage has it", lambda: east.members[0].archive(
            "restore", "--second", "--time", when, "--to", east.backups + "/none", "--dry-run", check=False).returncode == 0, 60, 1)
        east.storage_down()
        east.kill_members()
        west.start().wait_rows(1)
        self.promote_when_quiet(west, "--accept-loss")
        west.write(2)

    def test_a_gap_waits_for_a_base_backup_and_so_does_expired_wal(self):
        east, west = self.following(west=2)
        for row, expired in ((1, False), (2, True)):
            west.kill_members()
            east.next_segment()
            east.write(row)
            segment = east.wait_primary().superuser("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
            for _ in range(3):
                east.next_segment()
            east.await_archived()
            if expired:
                for backup in east.members[0].backup_ids():
                    east.backdate(backup, 100)
                east.old_backup(east.members[0], 50)
                east.members[0].archive("backup", "--expire", "24h")
                self.assertEqual(east.objects(segment), [])
                west.start()
            else:
                east.delete(segment)
                west.start().wait_warning(f"{segment} is missing")
                west.wait_warning("run `mainstay backup` at the source")
                say(west.ask("status").stdout)
                self.assertEqual(west.rows(), [])
                west.wait("the archive is quiet", lambda: "still grows" not in west.ask("promote", "--dry-run", check=False).stderr, 60, 1)
                self.assert_refused(west, "promote", "--source-stopped", because="has not replayed")
                east.back_up()
            west.wait_rows(*range(1, row + 1))
            west.wait_following()
        self.assertFalse(west.holder().status().get("losses"))

    def test_writes_that_the_source_takes_back_in_a_failover(self):
        east, west = self.following(east=2, west=2, durability="async")
        old = east.wait_primary()
        other = next(m for m in east.members if m is not old)
        east.standbys_have(old)
        other.kill_all()
        east.write(1)
        west.wait_rows(1)
        old.kill_all()
        other.start()
        east.wait("the other member takes over", lambda: other.accepts_writes() or other.ctl("failover", "--force", check=False) is None, 90, 1)
        east.write(2)
        west.wait_rows(2)
        self.assertTrue(west.wait_following().status().get("losses"))


class Check(ArchiveCase):
    def assert_problem(self, site, words):
        answer = site.source_verb("check", check=False)
        self.assertEqual(answer.returncode, 1, answer.stdout + answer.stderr)
        self.assertRegex(answer.stdout, f"problem: .*{words}")

    def test_each_mistake_is_named_and_an_encrypted_archive_is_followed(self):
        east, west = self.sites(storage="directory", overrides={"backup/recipients": [PUBLIC]})
        passwords = west.overrides["postgresql/password_file"] = os.path.join(west.secrets, "passwords")
        self.assert_problem(west, "password_file cannot be used")
        with open(east.password_file, encoding="ascii") as theirs, open(passwords, "w", encoding="ascii", opener=lambda path, flags: os.open(path, flags, 0o600)) as f:
            f.write(theirs.read().replace("mainstay_repl:", "mainstay_repl:other"))
        west.own(passwords)
        west.overrides["source/cluster"] = "north"
        self.assert_problem(west, "has no archive of north")
        west.overrides["source/cluster"] = "east"
        east.await_archived()
        self.assert_problem(west, "no complete base backup")
        east.back_up()
        self.assert_problem(west, "is encrypted.*source.identity")
        key = west.overrides["source/identity"] = west.identity()
        with open(key, "w", encoding="ascii") as f:
            f.write(OTHER_KEY)
        self.assert_problem(west, "cannot be read.*key")
        west.identity()
        [done] = [os.path.join(folder, "done.json") for folder, _, names in os.walk(east.backups) if "done.json" in names]
        shutil.copy(done, done + ".good")
        with open(done, encoding="utf-8") as f:
            backup = json.load(f)
        backup["server_version"] += 10000
        backup["streams"][0]["bytes"] = 1 << 48
        with open(done, "w", encoding="utf-8") as f:
            json.dump(backup, f)
        self.assert_problem(west, "another major version")
        self.assert_problem(west, "does not fit")
        west.start()
        west.wait("the status says why it does not begin", lambda: "is of PostgreSQL" in json.dumps(west.members[0].status() or {}), 60, 0.3)
        shutil.copy(done + ".good", done)
        say(west.source_verb("check").stdout)
        east.write(1)
        west.wait_rows(1)
        west.wait("the status names the password", lambda: "has another password at the source" in json.dumps(west.members[0].status()), 90, 0.5)


class Swaps(ArchiveCase):
    def test_swaps_without_a_loss_or_a_copy(self):
        east, west = self.both_ways(east=2, west=2)
        writer, load, nonces, outages = east, self.writes_to(*west.members, *east.members), (east.nonces(), west.nonces()), []
        for _ in range(4):
            self.assert_refused(writer.other, "promote", because="run `mainstay demote` there")
            writer.wait("the other site keeps up", lambda site=writer: site.ask("demote", "--dry-run", check=False).returncode == 0, 60, 0.5)
            writer, outage = swap(load, writer)
            outages.append(outage)
        say(f"seconds without writes: {' '.join(f'{outage:.2f}' for outage in outages)}")
        writer.other.wait_green()
        writer.wait_warning("the cluster followed its source until it was promoted")
        assert_nothing_lost(load, *east.members, *west.members)
        self.assertEqual((east.nonces(), west.nonces()), nonces)
        self.assertLess(max(m.agent_text().count("waiting for WAL to become available") for m in west.members), 10)

    def test_the_token_follows_the_last_wal_and_opens_one_site_once(self):
        east, west = self.both_ways(east=2, lag="10s")
        load, nonces = self.writes_to(*west.members, *east.members), (east.nonces(), west.nonces())
        east.storage_down()
        self.assert_refused(east, "demote", because="would not take the token")
        east.storage_down(False)
        east.wait("east could be demoted", lambda: east.ask("demote", "--dry-run", check=False).returncode == 0, 60, 1)
        east.refuse_wal()
        east.wait_writes(load, 20)
        answer = east.holder().ctl("demote", timeout=10, check=False)
        self.assertIn("no answer within 10s", answer.stderr)
        east.wait_warning("cannot be stored in its own archive", 90)
        self.assert_refused(west, "promote", because="run `mainstay demote` there")
        east.refuse_wal(False)
        west.wait_warning("the source has handed over")
        east.wait("east has seen that", lambda: "cannot be stored" not in east.warnings(), 60, 0.3)
        self.assert_refused(east, "promote", because="has not handed over")
        west.ask("demote")
        # While the archive has just grown, the reason is that a copy of east may write.
        self.assert_refused(west, "promote", because="run `mainstay demote` there")
        west.wait("the archive is quiet", lambda: "still grows" not in west.ask("promote", "--dry-run", check=False).stderr, 60, 1)
        self.assert_refused(west, "promote", because="has not handed over")
        self.assertEqual(west.objects("/wal/"), [])
        east.ask("promote")
        east.wait_writes(load, 20)
        east.wait("east is demoted again", lambda: east.ask("demote", check=False).returncode == 0, 90, 1)

        # Any member completes the archive, and the demoted site finds its way after the other has moved on.
        east.delete(r"\.tail/|/sites/")
        dead = east.holder()
        dead.kill_all()
        west.wait("west is promoted", lambda: west.ask("promote", check=False).returncode == 0, 90, 1)
        next(m for m in east.members if m is not dead).kill_all()
        west.wait_writes(load, 20)
        for _ in range(3):
            west.next_segment()
        west.members[0].archive("backup", "--expire", "24h")
        east.start().wait_following()
        assert_nothing_lost(load, *east.members, *west.members)
        self.assertEqual((east.nonces(), west.nonces()), nonces)

    def test_after_both_wrote_the_old_site_closes_and_discards_only_when_told(self):
        """Both have a second timeline, and each archive has its own."""
        east, west = self.both_ways(east=2)
        east.write(1)
        west.wait_rows(1)
        east.storage_down()
        west.wait_warning("does not advance")
        east.ask("switchover")
        east.wait_ready()  # after a crash, PostgreSQL's standby mode hides a last commit that waited for a standby during the last checkpoint
        east.write(2)
        east.kill_members()
        self.promote_when_quiet(west, "--accept-loss")
        west.write(3)
        east.storage_down(False)
        east.start().wait_following(streaming=False)
        east.wait_warning("run `mainstay backup` at the source")
        west.back_up()
        east.wait_warning("mainstay demote --accept-loss")
        self.assertEqual(east.rows(), [1, 2])
        east.ask("demote", "--accept-loss")
        east.wait_rows(1, 3)
        self.assertTrue(east.wait_following().status().get("losses"))


if __name__ == "__main__":
    main()
