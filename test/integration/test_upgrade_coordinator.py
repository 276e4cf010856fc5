#!/usr/bin/env python3
"""A major upgrade that begins by itself, and `mainstay upgrade` by way of a coordinator."""
import json

from base import main, say
from coordinator_case import ClusterWithCoordinators
from upgrade_cluster import UpgradeCase, UpgradeCluster


class Cluster(ClusterWithCoordinators, UpgradeCluster):
    def upgrade_state(self):
        return json.loads(self.ask("status", "-o", "json", check=False).stdout or "{}").get("upgrade", {}).get("state")

    def wait_state(self, state):
        self.wait(f"the upgrade is {state}", lambda: self.upgrade_state() == state, 120, 0.3)
        say(self.ask("status").stdout)


class ByCoordinator(UpgradeCase):
    def test_by_itself_then_undone_and_done_again(self):
        c = Cluster(overrides={"upgrade/start": "auto"})
        self.addCleanup(c.close)
        c.begin().coordinators[0].start()
        c.wait_state("holding")
        held = c.held()
        c.wait("the coordinator finds nothing wrong", lambda: c.health() == "ok", 60, 0.3)
        self.assertRegex(c.ask("status").stdout, rf"{held.name} +replica +held ")
        self.assertEqual([held.http(path)[0] for path in ("/readyz", "/readyz?exclude=held", "/replica")], [503, 200, 503])
        self.assertIn("upgrade --finish", held.ctl("reinit", held.name, check=False).stderr)

        self.assert_refused(c, "--undo", because="discards every write since the upgrade")
        self.assertIn(f"{held.name} is primary now", c.ask("upgrade", "--undo", "--accept-loss").stdout)
        c.wait_major("15")
        c.wait_state("undone")
        report = c.ask("upgrade", "--check", timeout=300).stdout
        say(report)
        self.assertRegex(report, f"passed on [^{held.name}]:\n  .*was rehearsed")
        c.wait_probes(c.members, 60)  # longer than the primary waits before it begins by itself
        self.assertEqual(c.upgrade_state(), "undone")

        say(c.ask("upgrade", timeout=300).stdout)
        c.held()
        c.ask("upgrade", "--finish")
        c.wait_major("18")
        c.wait_state("finished")
        c.wait_green()


if __name__ == "__main__":
    main()
