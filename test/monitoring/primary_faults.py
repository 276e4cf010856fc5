"""The faults and the calm days that PostgreSQL and Redis have in common."""
import os

from alert_case import AlertCase, small_volume


class PrimaryCase(AlertCase):
    """Subclasses set CLUSTER and OPTIONS."""
    CLUSTER, OPTIONS = None, {}

    @classmethod
    def setUpClass(cls):
        cls.watch()
        cls.c = cls.CLUSTER(profile="fast", **cls.OPTIONS)
        cls.addClassCleanup(cls.c.close)
        for m in cls.c.members:
            small_volume(cls.c, os.path.join(m.home, "pg"), 1024)
        cls.scrape(cls.c.members)
        cls.c.start()
        if cls.CHART == "postgresql":
            cls.c.prepare()
        cls.c.wait_ready(members=cls.c.members)

    def status(self):
        done = self.c.members[0].ctl("status", "--check=all", timeout=5, check=False)
        return done.returncode, " ".join((done.stdout + done.stderr).split())

    def replicas(self):
        primary = self.c.wait_ready()
        return [m for m in self.c.members if m is not primary]


class Calm:
    def test_install_switchover_and_rolling_upgrade(self):
        load = self.c.load().start()
        self.addCleanup(load.stop)
        self.c.wait_writes(load, 20)
        self.c.wait_ready().ctl("switchover")
        self.settle()
        for _ in range(2):
            for m in reversed(self.c.members):
                m.stop()
                self.scrape([other for other in self.c.members if other is not m])
                self.evaluations(1)
                m.start()
                self.scrape(self.c.members)
                self.c.wait_ready(members=self.c.members)
        self.c.wait_writes(load, 20)
        self.assert_calm()
        self.assert_names_are_scraped()


class Faults:
    """With SETTINGS that have these."""
    COMMON = {"WritesLost": {"window": "20s"}, "RepeatedFailovers": {"threshold": 2, "window": "45s"}, "MemberUnhealthy": {"threshold": 2_000_000}}

    def test_all_agents_are_gone(self):
        for m in self.c.members:
            m.freeze_agent()
        self.fires("NoPrimary", "Prometheus gets no answer from any agent")
        self.scrape([])  # and so are the pods
        self.wait("there are no targets", lambda: not self.prometheus.query("up"))
        self.evaluations(2)
        self.assertIn("MainstayNoPrimary", [a["labels"]["alertname"] for a in self.active("db") if a["state"] == "firing"])
        self.scrape(self.c.members)
        for m in self.c.members:
            m.agent.resume()
        self.ends("NoPrimary")

    def test_the_primary_is_not_scraped(self):
        primary = self.c.wait_ready()
        self.scrape(self.replicas())
        self.assertEqual(self.fires("MemberUnhealthy", "Prometheus gets no answer from its agent")["labels"]["member"], primary.name)
        self.assertEqual(self.arrived("NoPrimary", "firing"), [])
        self.scrape(self.c.members)
        self.ends("MemberUnhealthy")

    def test_member_is_gone(self):
        m = self.replicas()[0]
        m.kill_all()
        self.scrape([other for other in self.c.members if other is not m])
        found = self.fires("MemberUnhealthy", "Prometheus gets no answer from its agent", quoted=f"cannot reach the agent of {m.name}", runbook=True)
        self.assertEqual(found["labels"]["member"], m.name)
        self.assertNotIn("MainstayNoRedundancy", [a["labels"]["alertname"] for a in self.active("db")])
        m.start()
        self.scrape(self.c.members)
        self.ends("MemberUnhealthy")

    def test_replicas_are_fenced(self):
        replicas = self.replicas()
        for m in replicas:
            m.ctl("fence", m.name)
        self.fires("MemberUnhealthy", quoted="its database stays stopped until `mainstay unfence`")
        self.fires("NoRedundancy", "replica streams and answers")
        for m in replicas:
            m.ctl("unfence", m.name)
        self.ends("NoRedundancy")

    def test_paused(self):
        primary = self.c.wait_ready()
        primary.ctl("pause")
        self.fires("NoRedundancy", quoted="Run `mainstay resume` to turn it on", runbook=True)
        self.wait("it is not reported twice", lambda: [a["labels"]["alertname"] for a in self.active("db")] == ["MainstayNoRedundancy"])
        primary.ctl("resume")
        self.ends("NoRedundancy")

    def test_disk_fills(self):
        m = self.replicas()[0]
        ballast = self.fill(os.path.join(m.home, "pg"), 4)
        try:
            found = self.fires("DiskFilling", quoted="is nearly full", runbook=True)
        finally:
            os.unlink(ballast)  # or every later case would wait for a calm cluster
        self.assertEqual(found["labels"]["pod"], m.name)
        self.ends("DiskFilling")

    def test_repeated_failovers(self):
        for _ in range(2):
            primary = self.c.wait_ready()
            self.crash(primary)
            self.c.wait_primary(other_than=primary)
            self.c.wait_ready()
            self.evaluations(2)
        self.fires("RepeatedFailovers", "The database died", runbook=True)
        self.ends("RepeatedFailovers")

    def test_refused_configuration(self):
        """With bytes that would end a label, or the whole scrape."""
        m = self.replicas()[0]
        m.overrides["profile"] = 'sa"fe\\ {{ ü'
        m.write_config()
        m.ctl("reload", m.name, check=False)
        found = self.wait("it arrives", lambda: self.arrived("StatusWarning", "firing", ["profile", "{{ ü"]))[-1]
        self.assertEqual((found["labels"]["member"], found["labels"]["topic"]), (m.name, "settings"))
        m.overrides["profile"] = "safe"
        m.write_config()
        m.ctl("reload", m.name, check=False)
        self.wait("the text follows", lambda: self.arrived("StatusWarning", "firing", ["safe"]))
        self.seen = len(self.prometheus.received)
        self.fires("StatusWarning", quoted="safe", runbook=True)
        del m.overrides["profile"]
        m.write_config()
        m.ctl("reload", m.name)
        self.ends("StatusWarning")
