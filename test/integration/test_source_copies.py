#!/usr/bin/env python3
"""The volumes of a site that follows are copied, as for a drill or a move. One demotion still opens one site."""
import os
import pathlib
import subprocess

from base import main
from source_redis import RedisSite, RedisSourceCase
from source_sites import Site, SourceCase, assert_nothing_lost
from test_source_archive import ArchiveCase, ArchiveSite

SLOTS = ("SELECT string_agg(slot_name || ':' || active_pid, ' ' ORDER BY slot_name) FROM pg_replication_slots"
         " WHERE slot_name LIKE 'mainstay_source_%'")


def restart(site, delete_lock=False):
    for m in site.members:
        m.kill_all()
    if delete_lock:
        os.unlink(os.path.join(site.lock_dir, "lock.json"))
    return site.start().wait_following(streaming=False)


def copy_volumes(original, copy, with_lock):
    """As after a power cut. The original starts again, and the copy does not start yet."""
    copy.password_file, copy.shim_options = original.password_file, getattr(original, "shim_options", [])
    copy.overrides.update({key: value for key, value in original.overrides.items() if key.startswith(("source", "backup/", "postgresql/password_file"))})
    folders = [(original.lock_dir, copy.lock_dir)] if with_lock else []
    for m, twin in zip(original.members, copy.members):
        m.kill_all()
        folders.append((os.path.dirname(m.data_dir), os.path.dirname(twin.data_dir)))
    for one, other in folders:
        subprocess.run(["cp", "-a", one + "/.", other], check=True)
    for twin in copy.members:  # on one machine, PostgreSQL would take the original's shared memory for its own
        pathlib.Path(twin.data_dir, "postmaster.pid").unlink(missing_ok=True)
    original.start().wait_following(streaming=False)
    return copy


def name_as_source(sites, site):
    """The link from east leads to this site from now on."""
    link = sites.links[0]
    link.cut()
    link.to = site.members[0].pg_port
    link.heal()


class OneOfTwo:
    def assert_stays_closed(self, site, because):
        self.assert_refused(site, "promote", because=because)
        self.assertFalse(site.members[0].accepts_writes())

    def copy_opens_instead(self, sites, copy):
        """The snapshot is from after the demotion, and has the lock. Whoever is granted the token first keeps it."""
        east, west = sites.east, sites.west
        east.ask("demote")
        copy_volumes(west, copy, with_lock=True).start().wait_following(streaming=False)
        copy.wait_warning("`mainstay promote` here")  # in other words if it has taken a new slot
        self.assert_stays_closed(copy, "has not granted its handover")
        name_as_source(sites, copy)
        copy.ask("promote")
        load = self.writes_to(*east.members, *copy.members)
        name_as_source(sites, west)
        self.assert_stays_closed(west, "--accept-loss")
        west.ask("demote", check=False)  # nor can it hand that token back
        self.assert_stays_closed(east, "has not handed over")
        name_as_source(sites, copy)
        east.wait_following()
        return load


class Postgres(OneOfTwo, SourceCase):
    def test_a_copy_gets_its_own_slot_and_not_the_handover(self):
        sites = self.two_sites(n=1)
        east, west = sites.east, sites.west
        copy = copy_volumes(west, self.closing(Site(1, "west", east.authority)), with_lock=False).start()
        load = self.writes_to(*west.members, *east.members)

        def two_streams():
            streams = east.holder().superuser(SLOTS)
            return streams if len(streams.split()) == 2 else None
        streams = east.wait("each streams through its own slot", two_streams, 90, 0.3)
        for site in (west, copy):
            site.wait_following()
            east.wait_probes(site.members, 10)
        self.assertEqual(two_streams(), streams)
        east.ask("demote")
        self.assert_stays_closed(copy, "has not granted its handover")
        west.ask("promote")
        west.wait_writes(load, 20)
        self.assert_stays_closed(copy, "--accept-loss")
        east.wait_following()
        assert_nothing_lost(load, *sites.members)

    def test_a_snapshot_with_the_lock_opens_instead_of_its_original(self):
        sites = self.two_sites(n=1)
        copy = self.closing(Site(1, "west", sites.east.authority))
        load = self.copy_opens_instead(sites, copy)
        assert_nothing_lost(load, *copy.members, *sites.east.members)

    def test_restarts_a_deleted_lock_and_a_failover_leave_the_handover_and_the_slot(self):
        sites = self.two_sites()
        east, west, load = sites.east, sites.west, self.writes_to(*sites.members)
        slot = east.holder().superuser(SLOTS).split(":")[0]
        east.ask("demote")
        restart(west)
        restart(east, delete_lock=True)
        dead = restart(west, delete_lock=True)
        dead.kill_all()
        west.wait_following(other_than=dead)
        self.assertEqual(east.holder().superuser("SELECT slot_name FROM pg_replication_slots WHERE slot_name LIKE 'mainstay_source_%'"), slot)
        west.wait_warning("Run `mainstay promote` here")
        west.ask("promote")
        dead.start()
        west.wait_writes(load, 20)
        east.wait_following()
        assert_nothing_lost(load, *sites.members)


class Redis(OneOfTwo, RedisSourceCase):
    def test_a_snapshot_with_the_lock_opens_instead_of_its_original(self):
        sites = self.two_sites(n=1, linked=True, parameters={"appendonly": "yes", "appendfsync": "always"})
        copy = self.closing(RedisSite(1, "west", parameters={"appendonly": "yes"}))
        load = self.copy_opens_instead(sites, copy)
        self.assert_nothing_lost(load, *copy.members, *sites.east.members)


class Archives(OneOfTwo, ArchiveCase):
    def test_of_two_that_store_their_notes_in_one_archive_one_opens(self):
        east, west = self.both_ways()
        east.ask("demote")
        copy = copy_volumes(west, self.closing(ArchiveSite(1, "west")), with_lock=True)
        copy.start().wait_following(streaming=False)
        for site in (west, copy):
            site.wait_warning("Run `mainstay promote` here")
        copy.ask("promote")
        self.assert_stays_closed(west, "--accept-loss")
        copy.wait_primary()


if __name__ == "__main__":
    main()
