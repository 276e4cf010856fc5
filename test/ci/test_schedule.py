#!/usr/bin/env python3
"""Suites fill the cores, shards divide them, and a resumed run repeats what has not passed with today's files."""
import pathlib
import subprocess
import tempfile
import unittest

import journal
import parts
import schedule
import suites
import work
from schedule import Job, Machine

TWO = Machine(cores=2, suites=12)


def jobs(count, seconds, cpu, **marks):
    return [Job(f"{seconds} {cpu} {marks} {n}", seconds, cpu, **marks) for n in range(count)]


class Cores(unittest.TestCase):
    def test_how_many_run_at_once(self):
        for cpu, at_once in ((50, 3), (100, 2), (105, 2), (150, 1), (400, 1), (0, 8)):
            self.assertEqual(TWO.forecast(jobs(24, 100, cpu)), 2400 / at_once, cpu)

    def test_more_cores_take_more_but_memory_or_the_user_limits_them(self):
        self.assertEqual([Machine(16, most).forecast(jobs(16, 100, 100)) for most in (16, 4, 1)], [100, 400, 1600])

    def test_there_is_one_test_bed(self):
        self.assertEqual(TWO.forecast(jobs(2, 100, 10, bed=True) + jobs(2, 100, 10)), 200)

    def test_a_light_suite_fills_the_gap_beside_a_heavy_one(self):
        self.assertEqual(TWO.forecast(jobs(2, 100, 120) + jobs(2, 100, 20)), 200)

    def test_a_suite_of_more_than_a_core_does_not_wait_until_the_end(self):
        self.assertEqual(TWO.forecast(schedule.in_order(jobs(3, 400, 100) + jobs(2, 200, 200) + jobs(1, 100, 130))), 500)

    def test_what_has_run_is_not_left(self):
        self.assertEqual(TWO.forecast(jobs(1, 100, 0, alone=True), {Job("a", 50): 20, Job("late", 10): 40}), 130)

    def test_preparations_come_first_and_short_suites_last(self):
        preparations = [Job(name, 1, alone=True, needs=needs) for name, needs in (("build", ()), ("fetch", ("build",)), ("image", ()), ("unused", ()))]
        chosen = [Job("outage", 9, alone=True, needs=("image",)), Job("short", 1, needs=("fetch",)), Job("long", 5)]
        self.assertEqual([job.name for job in schedule.in_order(chosen, preparations)], ["build", "fetch", "long", "short", "image", "outage"])


class Shards(unittest.TestCase):
    def test_they_have_each_suite_once_and_take_about_as_long(self):
        tables = work.Tables()
        every = tables.work([row.word for row in tables.rows])
        for count in (1, 2, 4):
            shards = [schedule.shard(every.jobs, every.preparations, number + 1, count) for number in range(count)]
            self.assertCountEqual([job for shard in shards for job in shard], every.jobs)
            times = [TWO.forecast(schedule.in_order(shard, every.preparations)) for shard in shards]
            self.assertLess(max(times), 1.25 * min(times))


class Resume(unittest.TestCase):
    ROWS = [suites.Row("a_suite", "own", 1, paths=("a",)), suites.Row("b_suite", "own", 1, paths=("b/",)), suites.Row("unit:any", "own", 1)]

    def git(self, *words):
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *words], cwd=self.root, check=True, capture_output=True,
                              text=True, timeout=60).stdout.strip()

    def setUp(self):
        self.logs = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.logs / "first"
        for name in ("a", "b/one", "other", "test/ci/passed.txt", ".gitattributes"):
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text((parts.ROOT / name).read_text() if name == ".gitattributes" else "")
        self.git("init")
        self.commit()

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "-m", "test")

    def start(self):
        return journal.Journal(self.logs, self.ROWS, journal.Passed(self.root / "test/ci/passed.txt"), self.root)

    def left(self):
        run = self.start()
        return [row.word for row in self.ROWS if not run.passed.with_files(row.word, run.digests[row.word])]

    def passes(self, *words):
        run = self.start()
        for word in words or [row.word for row in self.ROWS]:
            run.add(word, True, 1, 1)

    def test_a_pass_outlasts_the_machine_and_names_its_commit(self):
        self.passes("a_suite")
        self.passes("unit:any")
        tested = self.git("rev-parse", "--short=8", "HEAD")
        self.commit()
        self.git("clone", "--depth=1", self.root.as_uri(), "../second")
        self.root = self.logs / "second"
        self.assertEqual(self.left(), ["b_suite"])
        self.assertEqual({passes[0].commit for passes in self.start().passed.passes.values()}, {tested})

    def test_changed_new_and_deleted_files_count_whether_committed_or_not(self):
        for change, left in ((lambda: (self.root / "a").write_text("new"), ["a_suite"]), ((self.root / "b/two").touch, ["b_suite"]),
                             ((self.root / "b/one").unlink, ["b_suite"]), ((self.root / "other").unlink, [])):
            self.passes()
            change()
            self.assertEqual(self.left(), [*left, "unit:any"])
            self.commit()
            self.assertEqual(self.left(), [*left, "unit:any"])

    def test_a_pass_with_uncommitted_code_says_so_and_holds_only_for_that_code(self):
        (self.root / "a").write_text("mended")
        self.passes("a_suite")
        self.assertRegex((self.root / "test/ci/passed.txt").read_text(), r"\na_suite +\w{8}-dirty ")
        self.git("checkout", "a")
        self.assertIn("a_suite", self.left())

    def test_what_is_edited_during_a_run_has_not_passed(self):
        run = self.start()
        (self.root / "a").write_text("new")
        run.add("a_suite", True, 1, 1)
        self.assertIn("a_suite", self.left())

    def test_a_suite_that_failed_after_its_pass_runs_again(self):
        self.passes()
        self.start().add("b_suite", False, 1, 1)
        self.assertEqual(self.left(), ["b_suite"])
        journal.Journal(self.logs, self.ROWS, root=self.root).add("a_suite", False, 1, 1)  # a run without --all
        self.assertEqual(self.left(), ["a_suite", "b_suite"])

    def test_an_old_pass_of_this_machine_does_not_undo_a_failure_on_another(self):
        path = self.root / "test/ci/passed.txt"
        journal.Journal(self.logs, self.ROWS, root=self.root).add("a_suite", True, 1, 1, skipped=2)
        journal.Passed(path).record(self.logs / journal.RUNS)
        [one] = journal.Passed(path).passes["a_suite"]
        self.assertEqual(one.skipped, 2)
        path.write_text(path.read_text().replace(one.digest, journal.FAILED))
        journal.Passed(path).record(self.logs / journal.RUNS)
        self.assertIn("a_suite", self.left())

    def test_a_recorded_time_repeats_only_the_checks_of_the_tables(self):
        self.ROWS = [*self.ROWS, suites.Row("tidy:tidy_ci_budget", "own", 1)]
        self.passes()
        (self.root / "test/ci/fixed.txt").write_text("new")
        self.assertEqual(self.left(), ["tidy:tidy_ci_budget"])

    def test_a_page_repeats_only_the_suites_that_read_pages(self):
        self.ROWS = [*self.ROWS, suites.Row("tidy:links", "own", 1, marks=frozenset({"docs"}))]
        (self.root / "README.md").touch()
        self.commit()
        self.passes()
        (self.root / "README.md").write_text("new")
        self.assertEqual(self.left(), ["tidy:links"])

    def test_stray_files_count_only_once_git_has_them(self):
        self.passes()
        for name in ("ci.log", "b/one.orig", "notes/first"):
            (self.root / name).parent.mkdir(exist_ok=True)
            (self.root / name).touch()
        self.assertEqual(self.left(), [])
        self.assertNotIn("dirty", self.start().commit)
        (self.root / "b/two").touch()
        self.assertIn("dirty", self.start().commit)
        (self.root / "b/two").unlink()
        self.git("add", "b/one.orig")
        self.assertEqual(self.left(), ["b_suite", "unit:any"])

    def test_a_line_that_was_cut_short_is_passed_over(self):
        (self.logs / journal.RUNS).write_text('{"word": "cut sho')
        self.passes()
        self.passes()
        self.assertEqual(self.left(), [])

    def test_the_passes_of_two_machines_merge(self):
        self.git("branch", "other")
        self.passes("a_suite")
        self.commit()
        self.git("checkout", "other", "--")
        self.passes("b_suite")
        self.commit()
        self.git("merge", "--no-edit", "-")
        self.assertEqual(self.left(), ["unit:any"])

    def test_a_damaged_line_is_named(self):
        (self.root / "test/ci/passed.txt").write_text("\n<<<<<<< HEAD\n")
        self.assertRaisesRegex(parts.Unknown, "passed.txt:2: '<<<<<<< HEAD'", self.start)


if __name__ == "__main__":
    unittest.main()
