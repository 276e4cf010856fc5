#!/usr/bin/env python3
"""fixed.txt leaves out no test that is not a long suite, and stays within its budgets."""
import unittest

import listing
import parts
import work

KINDS = ("tidy", "servers", "charts", "helm")


class Fixed(unittest.TestCase):
    def setUp(self):
        self.tables = work.Tables()

    def test_it_agrees_with_ctest(self):
        expected = set()
        for name, test in listing.tests().items():
            kinds = set(test.get("LABELS", ())) & set(parts.KINDS) or {"unit"}
            expected |= {f"{kind}:{name}" for kind in kinds & {"unit", *KINDS}}
        rows = {row.suite for row in self.tables.fixed.rows if ":" in row.suite}
        self.assertEqual(expected - rows, set(), "these tests never run: add them to test/ci/fixed.txt, or give them the label long and a row in suites.txt")
        self.assertEqual(rows - expected, set(), "test/ci/fixed.txt has these rows, but the build has no such tests")

    def test_the_budgets(self):
        for name, rows in (("budget:test", self.tables.standard()), ("budget:ci", self.tables.fixed.rows)):
            budget = self.tables.fixed.budgets[name]
            remedy = f"over {name} of test/ci/fixed.txt: make a suite quicker, or give it the label long and a row in suites.txt"
            with self.subTest(name):
                self.assertLessEqual(sum(row.seconds for row in rows), budget.seconds, f"the durations are {remedy}")
                self.assertLessEqual(sum(row.seconds * 2 if row.cpu is None else row.cpu for row in rows), budget.cpu, f"the CPU times are {remedy}")

    def test_what_a_newcomer_runs(self):
        words = {row.word for row in self.tables.standard()}
        self.assertEqual({*self.tables.suites_of("unit"), *self.tables.suites_of("charts")} - words, set(), "the simulation is among the unit tests")
        kept = {"servers:integration_tour", "servers:integration_tour_redis", "servers:integration_failover_rabbitmq", "servers:compat_released_data",
                "tidy:tidy_ci_budget"}
        self.assertEqual(kept - words, set())


if __name__ == "__main__":
    unittest.main()
