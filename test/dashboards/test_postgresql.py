#!/usr/bin/env python3
"""PostgreSQL's dashboard and the fleet's, answered by a real Prometheus: through a first backup, a pause, a failover and the end of all scrapes."""
import asking
import clusters
from base import main
from harness import Cluster
from pool import pool_case

WRITES, PRIMARY, FAILS_OVER, RESTORABLE, UNHEALTHY = "Can it write?", "Who is primary?", "Could it fail over now?", "Restorable up to (ago)", "Unhealthy members"


class Postgresql(asking.Case):
    dashboard = "postgresql"

    def test_a_pool(self):
        def lines():
            return [[(s["metric"]["pod"], float(s["value"][1]) > 0) for s in self.instant(self.panel(title)["targets"][0]["expr"])]
                    for title in ("Clients of the pool", "Busy server connections", "Longest wait in the pool")]
        c = self.enterContext(Cluster(1, profile="fast"))
        pool = pool_case.Pool(c, "pool-0", size=1)
        self.addCleanup(pool.close)
        pool_case.start_all(c, [pool])
        self.watch(c, c.name)
        self.eventually(lines, [[("no pool seen", False)]] * 3)
        self.prometheus.scrape(c, asking.NAMESPACE, [pool], label="mainstay_io_pool")
        holder = pool_case.Session(pool.url(), asking.BOUND)
        self.addCleanup(holder.close)
        holder.run("BEGIN", timeout=asking.BOUND)
        self.addCleanup(pool_case.Client(pool.url()).stopping.set)
        self.eventually(lines, [[("pool-0", True)]] * 3)

    def test_a_cluster_with_backups(self):
        c = clusters.postgresql(self)
        first = c.primary()
        self.watch(c, c.name)
        self.expect({WRITES: "yes", PRIMARY: first.name, FAILS_OVER: "yes", RESTORABLE: "not yet", UNHEALTHY: 0, "Last restore drill (ago)": "never"})
        first.archive("backup")
        c.restorable_now()
        first.archive("backup", "drill", "--in", c.folder("drill"))
        self.expect({"Clusters": 1, "Cannot write": 0, "Without a primary": 0, "Could not fail over": 0}, "fleet")
        self.expect_data()

        first.ctl("pause")
        self.expect({WRITES: "yes", FAILS_OVER: "no"})
        self.eventually(lambda: any("pause" in text for _, text in self.problems()), True)
        first.ctl("resume")
        self.expect({FAILS_OVER: "yes"})

        # Neither a gap in the scrapes nor a new agent is a change of the primary.
        self.prometheus.scrape(c, asking.NAMESPACE, [m for m in c.members if m is not first])
        self.expect({WRITES: "not seen", PRIMARY: "none seen", RESTORABLE: "unknown", UNHEALTHY: 1})
        self.assertIn((first.name, "Prometheus has no current metrics of this member."), self.problems())
        first.agent.kill()
        first.start_agent()
        self.prometheus.scrape(c, asking.NAMESPACE)
        self.expect({WRITES: "yes", PRIMARY: first.name, FAILS_OVER: "yes", UNHEALTHY: 0})
        self.expect_marks([])
        # The new agent has looked at the storage, which the old one does only every five minutes.
        for title in (RESTORABLE, "Restorable from (ago)", "Last base backup (ago)", "Last restore drill (ago)"):
            self.eventually(lambda: isinstance(age := self.shown(title), float) and age < 300, True)
        self.expect_all_metrics(but=[name for name in asking.metrics_of(self.dashboard) if name.startswith("pgbouncer_")])

        second = clusters.crash(c, first)
        self.expect({WRITES: "yes", PRIMARY: second.name, UNHEALTHY: 1})
        self.expect_marks([second.name])
        self.assertEqual([s["metric"]["pod"] for s in self.over_time(self.panel(PRIMARY)["targets"][0]["expr"])], [second.name], "as Perses asks")
        no_backups = next(code for code, word in self.panel(RESTORABLE)["fieldConfig"]["defaults"]["mappings"][0]["options"].items() if word["text"] == "no backups")
        self.assertNotIn(no_backups, [value for s in self.over_time(self.panel(RESTORABLE)["targets"][0]["expr"]) for _, value in s["values"]])

        self.expect_unknown(later=150)  # values that Prometheus only repeats
        for member in c.members:
            member.agent.kill()
        self.expect_unknown()

    def test_one_member_without_backups(self):
        c = self.enterContext(Cluster(1)).start()
        self.watch(c, c.name)
        self.expect({WRITES: "yes", PRIMARY: "a", FAILS_OVER: "no", RESTORABLE: "no backups", "Last base backup (ago)": "no backups"})
        self.expect({"Worst restore point (ago)": "no backups", "Could not fail over": 1}, "fleet")


if __name__ == "__main__":
    main()
