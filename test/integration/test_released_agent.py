#!/usr/bin/env python3
"""Agents of 0.1 read only format 1. In a cluster that follows a source, whose record and state have format 2, they must open and change nothing.

MAINSTAY_RELEASED_BUILD names a build folder of commit 09a8e5b7 or 4de502a. CI has none, so run this by hand after a change of either format.
"""
import os
import time

import procs
from base import BOUND, main
from source_sites import SourceCase, assert_nothing_lost


class BesideFormat2(SourceCase):
    def test_a_rollback_of_the_agents_opens_nothing(self):
        site, old = self.beside_plain(n=3)
        released = procs.copy_binaries(procs.find_build(os.environ["MAINSTAY_RELEASED_BUILD"]), os.path.join(site.scratch.path, "released"))
        load = self.writes_to(old, *site.members)
        leader = site.start().wait_following()
        blank, standby = (m for m in site.members if m is not leader)
        for m in (blank, standby, leader):
            m.stop()
        blank.wipe()
        record = site.record()
        self.assertEqual(record["v"], 2)

        for m in site.members:
            m.bin, m.overrides = released, {"source": None}  # which 0.1 would refuse
            m.start()
        site.wait("the blank member refuses the record", lambda: "was written by a newer version" in blank.agent_text(), BOUND)
        for m in (standby, leader):
            site.wait(f"{m.name} refuses its state", lambda m=m: "version 1 expected" in m.agent_text(), BOUND)
        end = time.monotonic() + 20  # several leases
        while time.monotonic() < end:
            self.assertEqual([m.name for m in site.members if m.accepts_writes()], [])
            self.assertEqual(site.record(), record)
            time.sleep(0.5)

        for m in site.members:
            m.stop()
            m.bin, m.overrides = None, {}
            m.start()
        site.wait_following()
        site.wait_green()
        assert_nothing_lost(load, old, *site.members)


if __name__ == "__main__":
    main()
