#!/usr/bin/env python3
"""Redis' dashboard and the fleet's, answered by a real Prometheus: through a switchover, a failover, a time without a primary and the end of all scrapes."""
import asking
import clusters
from base import main

WRITES, PRIMARY, FAILS_OVER, RESTORABLE, UNHEALTHY = "Can it write?", "Who is primary?", "Could it fail over now?", "Restorable up to (ago)", "Unhealthy members"
OF_BACKUPS = ("mainstay_archive_", "mainstay_backup_", "mainstay_restore_")  # test_postgresql.py asks the same panels with backups


class Redis(asking.Case):
    dashboard = "redis"

    def test_a_cluster(self):
        c = clusters.redis(self)
        first = c.primary()
        self.watch(c, c.name)
        self.expect({WRITES: "yes", PRIMARY: first.name, FAILS_OVER: "yes", RESTORABLE: "no backups", "Last snapshot (ago)": "no backups", UNHEALTHY: 0})
        # A machine may have warnings of its own, such as a full disk.
        self.eventually(lambda: self.problems() ^ ({(m["pod"], m["text"]) for m, _ in self.prometheus.query("mainstay_problem")} or {(None, "none")}), set())
        self.expect_data()
        self.eventually(lambda: bool(self.over_time(self.panel("Replica lag")["targets"][0]["expr"], 10)), True)  # the longest step has seen it

        first.ctl("switchover")
        second = c.wait_ready(asking.BOUND)
        self.expect({WRITES: "yes", PRIMARY: second.name, FAILS_OVER: "yes"})
        self.expect_marks([second.name])
        third = clusters.crash(c, second)
        self.expect({WRITES: "yes", PRIMARY: third.name, UNHEALTHY: 1})
        self.expect_marks([second.name, third.name])

        second.start()
        c.wait_ready(asking.BOUND)
        for member in sorted(c.members, key=lambda m: m is third):
            member.ctl("fence", member.name)
        self.expect({WRITES: "no", PRIMARY: "none seen", FAILS_OVER: "no primary"})
        self.expect({"Cannot write": 1, "Without a primary": 1, "Could not fail over": 1}, "fleet")
        self.expect_all_metrics(but={name for name in asking.metrics_of("redis") if name.startswith(OF_BACKUPS)})

        self.expect_unknown(later=150)
        for member in c.members:
            member.agent.kill()
        self.expect_unknown()


if __name__ == "__main__":
    main()
