#!/usr/bin/env python3
"""The judge of `./dev test apps` finds each thing that it is for, and the page has what the suite reads."""
import pathlib
import sys
import unittest

sys.path[0] = str(pathlib.Path(__file__).resolve().parents[1])

from apps import judge, manual
from apps.applications import APPLICATIONS
from apps.judge import Call, Period, Record

PAGE = """
| event | routes | what every application sees |
|---|---|---|
| switchover | `direct` | Calls fail with `shutting down`. |
| crash | `direct`, `pool` | Calls fail with any error. A write can be lost. |

| application | routes | connection string | settings | switchover | crash | its own restart |
|---|---|---|---|---|---|---|
| Shop 1 | `direct`, `pool` | `db://HOST`. In Kubernetes: `?w=3` | `a=1`. On `pool` and in Kubernetes: `b=2` \
| On `direct`: `closed`. A job can run twice. | Its worker exits. | On `pool`: a job can run twice. |
"""
PERIODS = [Period("start", "", 0, 100), Period("switchover", "switchover", 100, 200), Period("dead node", "crash", 200, 300),
           Period("restore", "", 300, 400, rewound=(310, 320))]
STEADY = [Call(f"steady-{time}", time, time + 0.1) for time in range(400)]


def findings(*calls, route="pool", stored=(), exits=(), restarts=(), steady=STEADY, green=True):
    entry = manual.Entry("Shop", PAGE)
    return " ".join(judge.findings(Record([*steady, *calls], list(exits), list(restarts)), [*(c.token for c in steady), *stored], PERIODS,
                                   [(time, green) for time in range(400)], lambda heading: entry.allowance(route, heading)))


class Judge(unittest.TestCase):
    def test_a_steady_life_passes(self):
        self.assertEqual(findings(), "")

    def test_an_error_must_be_named_for_its_route_and_event(self):
        for error in ("is shutting down", "connection closed"):
            self.assertEqual(findings(Call("a", 150, 151, error), route="direct"), "")
            self.assertIn(f"switchover: 1 errors that the manual does not name: {error}", findings(Call("a", 150, 151, error)))
            self.assertIn("start: 1 errors", findings(Call("a", 50, 51, error), route="direct"))
        self.assertEqual(findings(Call("a", 250, 251, "anything")), "")

    def test_so_must_an_exit(self):
        self.assertEqual(findings(exits=[(250, "work")]), "")
        self.assertIn("'work' has exited", findings(exits=[(150, "work")]))

    def test_a_write_is_lost_only_around_a_crash_or_in_a_restore(self):
        for time in (199.5, 250, 315):
            self.assertEqual(findings(Call("a", time, time)), "")
        for time in (50, 198, 305, 325):
            self.assertIn("1 acknowledged writes are lost, such as a", findings(Call("a", time, time)))

    def test_doubled_and_misplaced_writes(self):
        self.assertEqual(findings(Call("a", 150, 151), stored="aa"), "")
        self.assertIn("doubled", findings(Call("a", 50, 51), stored="aa"))
        self.assertIn("misplaced", findings(stored=["another application's"]))

    def test_its_own_restart_excuses_a_doubled_job_only_where_the_page_says_so(self):
        self.assertEqual(findings(Call("a", 50, 51), stored="aa", restarts=[60]), "")
        self.assertIn("doubled", findings(Call("a", 50, 51), stored="aa", restarts=[60], route="direct"))
        self.assertIn("doubled", findings(Call("a", 50, 51), stored="aa", restarts=[350]))
        self.assertIn("are lost", findings(Call("a", 50, 51), restarts=[60]))

    def test_green_while_it_fails(self):
        broken = [Call(c.token, c.began, c.ended, "down") if 220 < c.began < 240 else c for c in STEADY]
        self.assertIn("`status --check=all` passed", findings(steady=broken))
        self.assertEqual(findings(steady=broken, green=False), "")


class Page(unittest.TestCase):
    def test_the_settings_are_the_rows(self):
        entry = manual.Entry("Shop", PAGE)
        self.assertEqual((entry.routes, entry.url, entry.settings("pool"), entry.settings("direct")), (["direct", "pool"], "db://HOST", "a=1, b=2", "a=1"))

    def test_kubernetes_has_settings_of_its_own(self):
        entry = manual.Entry("Shop", PAGE, kubernetes=True)
        self.assertEqual((entry.url, entry.settings("direct")), ("db://HOST?w=3", "a=1, b=2"))

    def test_it_has_a_row_for_each_application_and_for_no_other(self):
        rows = [row["application"] for row in manual.rows(manual.PAGE.read_text(encoding="utf-8")) if "application" in row]
        self.assertCountEqual([manual.Entry(a.row).row["application"] for a in APPLICATIONS.values()], rows)


if __name__ == "__main__":
    unittest.main()
