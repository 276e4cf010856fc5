#!/usr/bin/env python3
"""PostgreSQL gets its next major version under counted writes, by the steps of docs/MAJOR_UPGRADE.md."""
import procs
from audit_case import UPGRADE_ACTIONS, Page
from base import main, say
from upgrade_cluster import UpgradeCase


class Upgrade(UpgradeCase):
    def test_check_upgrade_and_finish(self):
        c = self.cluster().begin(with_new_programs=False)
        load = self.writes(c)
        self.assert_refused(c, because="programs of one version only")
        c.roll()
        primary, inodes = c.primary(), [m.inode() for m in c.members]
        report = c.ask("upgrade", "--check").stdout
        self.assertRegex(report, f"from PostgreSQL 15 to 18 was rehearsed on [^{primary.name}]. Writes would stop for about")
        self.assertEqual([m.major() for m in c.members], ["15"] * 3)

        begun = procs.now_ns()
        answer = c.upgrade()
        held = c.held()
        c.wait_writes(load, 20)
        say(f"{report.strip()} They stopped for {load.outage(begun)[0]:.1f} s.")
        self.assertIn(f"{held.name} keeps the former data", answer)
        self.assertRegex(primary.superuser("SHOW server_version"), r"^18\.")
        self.assertNotEqual(held.http("/replica")[0], 200)
        c.wait_green()

        # The held member gets the kit from a primary that was a standby at the upgrade.
        c.ask("switchover")
        c.wait("the new primary is open", c.announced_primary, 60)
        c.ask("upgrade", "--finish")
        c.wait_major("18")
        self.assert_nothing_lost(c, load)
        self.assertEqual([m.inode() for m in c.members], inodes)
        c.amcheck()
        c.wait("the former directories are gone", lambda: not any(m.leftovers() for m in c.members), 60)
        analyzed = "SELECT last_analyze IS NOT NULL FROM pg_stat_user_tables WHERE relname = 'mainstay_rows'"
        c.wait("the table is analyzed", lambda: c.primary().superuser(analyzed, "app") == "t", 60)
        self.assert_refused(c, "--undo", "--accept-loss", because="no member keeps the data")
        c.wait_green()
        Page().assert_written(UPGRADE_ACTIONS, c.members, self)


if __name__ == "__main__":
    main()
