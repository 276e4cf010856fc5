#!/usr/bin/env python3
"""Green is true: what hangs fails, and what is skipped is named, also when suites run side by side."""
import contextlib
import io
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import journal
import parts
import plan
import results
import runner
import schedule
import suites
import work
from harness import wait

SUITE = """
import os, time, unittest
class Some(unittest.TestCase):
    def test_runs(self): pass
    @unittest.skip("no browser")
    def test_page(self): '''With a first line.'''
@unittest.skip("no valkey")
class Nothing(unittest.TestCase):
    def test_a(self): pass
class Refusing(unittest.TestCase):
    @classmethod
    def setUpClass(cls): raise unittest.SkipTest("needs root")
    def test_a(self): pass
class Misspelt(unittest.TestCase):
    def tset_a(self): pass
class Aborting(unittest.TestCase):
    def test_a(self): os.abort()
class Hanging(unittest.TestCase):
    def test_a(self): time.sleep(600)
unittest.main()
"""
PODS = """
import sys
sys.path[:0] = ["{root}/test/cluster", "{root}/test/kube"]
import pools, report
pools.usable(pools.JAVA, True, print)
for case, seconds in (("slow", 2), ("quick", 1)):
    report.print_row(dict(case=case, ok=True, problems=[], goal_s=1.5, kept_s=seconds, kept_until_s=3, fresh_s=1, fresh_until_s=3))
"""
# The real command line, with one part. Like ctest, that leaves the work to a child; this one tidies up on SIGTERM.
COMMAND_LINE = """
import pathlib, sys
import parts, run, runner
run.LOGS, runner.QUIET = pathlib.Path(sys.argv.pop(), "logs"), 0
suite = f"cd {run.LOGS.parent}; (trap 'touch tidied; exit' TERM; sleep 100 & echo $! > new; mv new pid; wait) & wait"
parts.PARTS["stub"] = parts.Part("stub", "", 100, (("sh", "-c", suite),), needs=())
sys.exit(run.main())
"""


def runs(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    return False


class Running(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        sync = self.folder / "sync"  # the real one would stall the suites that run beside this one
        sync.write_text(f"#!/bin/sh\nrm -f {self.folder}/dirty\n")
        sync.chmod(0o755)
        self.enterContext(mock.patch.dict(os.environ, PATH=f"{self.folder}:{os.environ['PATH']}"))

    def finish(self, what, planned=None, machine=schedule.Machine(cores=2, suites=8)):
        logs = self.folder / "logs"
        with contextlib.redirect_stdout(io.StringIO()) as out:
            one = runner.Runner(what, machine, logs, journal.Journal(logs, [], root=self.folder), planned or plan.Plan())
            one.run()
            return one.report(), out.getvalue()


class Verdicts(Running):
    def report(self, *chosen):
        return self.finish(work.Work({part.name: part for part in chosen}, [schedule.Job(part.name, 1, alone=True) for part in chosen]))

    def through_ctest(self, *classes, suites=()):
        (self.folder / "suite.py").write_text(SUITE)
        (self.folder / "CTestTestfile.cmake").write_text("".join(f"add_test({name} {sys.executable} suite.py -v {name})\n" for name in classes)
                                                         + "set_tests_properties(Hanging PROPERTIES TIMEOUT 1)\n")
        return self.report(parts.Part("some", "", 100, (("ctest", "--test-dir", str(self.folder)),), suites=suites))

    def test_skipped_suites_and_cases_are_counted_and_named(self):
        status, out = self.through_ctest("Some", "Nothing", "Refusing")
        self.assertEqual(status, 0)
        self.assertIn("1 passed, 0 failed, 2 skipped; 1 single cases skipped", out)
        for line in ("Some, Some.test_page: no browser", "Nothing: no valkey", "Refusing: needs root"):
            self.assertIn(f"\n  {line}\n", out)

    def test_a_misspelt_suite_fails_also_beside_a_right_one(self):
        status, out = self.through_ctest("Some", "Nothing", suites=("Some", "Nothing", "Smoe"))
        self.assertEqual(status, 1)
        self.assertIn("1 passed, 1 failed, 1 skipped", out)
        self.assertIn("Smoe did not run", out)
        self.assertEqual([parts.named(word).suites for word in ("tidy_pages", "unit:unit_wire")], [("tidy_pages",), ("unit_wire",)])

    def test_skipped_cases_of_googletest(self):
        output = "[ RUN      ] A.Runs\n[       OK ] A.Runs (0 ms)\n[ RUN      ] A.Not\na.cc:1: Skipped\nneeds root\n[  SKIPPED ] A.Not (0 ms)\n[  SKIPPED ] A.Not\n"
        self.assertEqual(results.skipped_cases(output), [("A.Not", "needs root")])

    def test_a_suite_without_a_case_fails(self):
        status, out = self.through_ctest("Some", "Misspelt")
        self.assertEqual(status, 1)
        self.assertIn("Misspelt (it has no case)", out)

    def test_a_suite_that_aborts_is_counted_and_named(self):
        status, out = self.through_ctest("Some", "Aborting")
        self.assertEqual(status, 1)
        self.assertIn("1 passed, 1 failed, 0 skipped", out)
        self.assertIn("\n  Aborting (Subprocess aborted", out)

    def test_cases_that_googletest_was_told_to_leave_out(self):
        output = "Note: Google Test filter = A.*\n[ DISABLED ] A.DISABLED_Not\n[  PASSED  ] 1 test.\n\n  YOU HAVE 2 DISABLED TESTS\n"
        self.assertEqual(results.skipped_cases(output), [("A.DISABLED_Not", "it is marked DISABLED_"), ("a case", "it is marked DISABLED_"),
                                                         ("the other cases", "Google Test filter = A.*")])

    def test_a_misspelt_version_fails(self):
        # Without micromamba nothing can be fetched, so a right version is skipped.
        def report(version):
            part = parts.named(f"postgresql={version}:backup")
            return self.report(parts.Part("a", "", 100, (("env", "PATH=/nowhere", f"MAINSTAY_CACHE={self.folder}", *part.commands[0]),)))
        self.assertIn("0 passed, 0 failed, 1 skipped", report(18)[1])
        status, out = report(81)
        self.assertEqual(status, 1)
        self.assertIn("the supported versions are 13, ", out)

    def test_on_another_version_a_suite_keeps_its_timeout_and_names_what_it_skips(self):
        self.through_ctest("Some", "Nothing", "Hanging")
        for server in ("postgresql-14", "redis-server-7.2"):
            (self.folder / "servers" / server / "conda-meta").mkdir(parents=True)
            (self.folder / "servers" / server / "conda-meta" / f"{server}.1-0.json").touch()
        with (self.folder / "CTestTestfile.cmake").open("a") as tests:
            tests.write('add_test(Both sh -c "echo $MAINSTAY_PG_BIN $MAINSTAY_REDIS_BIN | grep postgresql-14.*redis-server-7.2")\n')
        here = ("env", f"MAINSTAY_BUILD={self.folder}", f"MAINSTAY_CACHE={self.folder}")
        words = work.Tables().suites_of("postgresql=14+redis=7.2:Some,Nothing,Hanging,Both")
        status, out = self.report(*(parts.Part(word, "", 100, ((*here, *parts.named(word).commands[0]),)) for word in words))
        self.assertEqual(status, 1)
        self.assertIn("2 passed, 1 failed, 1 skipped; 1 single cases skipped", out)
        for line in ("postgresql 14.1 Some, Some.test_page: no browser", "postgresql 14.1 Nothing: no valkey"):
            self.assertIn(f"\n  {line}\n", out)

    def test_pods_name_the_clients_left_out_and_the_outages_over_their_goal(self):
        (self.folder / "pods.py").write_text(PODS.format(root=parts.ROOT))
        (self.folder / "CTestTestfile.cmake").write_text(f"add_test(pods {sys.executable} pods.py)\n")
        status, out = self.report(parts.Part("some", "", 100, (("ctest", "--test-dir", str(self.folder)),)))
        self.assertEqual(status, 0, out)
        self.assertIn("\n  pods, pool hikaricp: only without --quick\n", out)
        self.assertIn("their goal\n  pods, slow: outage kept 2.00 s (until 3.00), fresh 1.00 s (until 3.00) (goal 1.5)\n\n", out)
        self.assertIn("1 passed, 0 failed, 0 skipped; 1 single cases skipped", out)

    def test_only_what_passed_leaves_its_duration(self):
        printed = {"good": "ok      redis 8.8.0     redis_wipe   12 s", "bad": "FAILED  redis 8.8.0     redis    3 s  log", "not": "skipped redis 8.8.0  redis  0 s  why"}
        self.report(*(parts.Part(f"redis=8.8:{name}", "", 100, (("sleep", "0.5"), ("echo", line))) for name, line in printed.items()))
        [(word, [(seconds, _)])] = journal.times(journal.runs(self.folder / "logs" / journal.RUNS)).items()
        self.assertEqual(word, "redis=8.8:good")
        self.assertGreaterEqual(seconds, 0.5)

    def test_a_suite_that_hangs_fails(self):
        status, out = self.through_ctest("Some", "Hanging")
        self.assertEqual(status, 1)
        self.assertIn("Hanging (Timeout)", out)

    def test_a_part_that_hangs_fails_and_the_next_one_runs(self):
        status, out = self.report(parts.Part("hangs", "", 1, (("sleep", "600"),)), parts.Part("next", "", 100, (("true",),)))
        self.assertEqual(status, 1)
        self.assertIn("1 passed, 1 failed", out)
        self.assertIn("hangs was ended after 1 s", out)


class SideBySide(Running):
    def work(self, *rows):
        """Of (row, shell command, its preparation's shell command or None). The build does nothing."""
        (self.folder / "fixed.txt").write_text("budget:test own 1 1\n" + "".join(f"{row}\n" for row, _, _ in rows))

        def shell(command):
            return (("sh", "-c", f"cd {self.folder}; {command}"),) if command else ()
        known = {row.split()[0]: parts.Part(row.split()[0], "", 100, shell(command), shell(prepare)) for row, command, prepare in rows}
        with mock.patch.dict(parts.PARTS, known, build=parts.Part("build", "", 100, shell("test ! -e broken"), needs=())):
            return work.Tables(suites.Table(self.folder / "fixed.txt")).work(list(known))

    def test_suites_run_at_once_and_each_has_its_own_verdict(self):
        (self.folder / "suite.py").write_text(SUITE)
        meet = "touch {0}; until test -e {1}; do sleep 0.05; done; {2} suite.py -v {0}"
        names = ("Some", "Nothing")
        (self.folder / "CTestTestfile.cmake").write_text("".join(f'add_test({a} sh -c "{meet.format(a, b, sys.executable)}")\n' for a, b in (names, names[::-1])))
        chosen = {name: parts.Part(name, "", 60, (("ctest", "--test-dir", str(self.folder), "-R", name),)) for name in names}
        status, out = self.finish(work.Work(chosen, [schedule.Job(name, 10, 5) for name in names]))
        self.assertEqual(status, 0, out)
        self.assertIn("1 passed, 0 failed, 1 skipped; 1 single cases skipped", out)

    def test_nothing_runs_beside_a_suite_that_is_alone_or_not_measured(self):
        shared, alone = "touch $$.runs; sleep 0.3; rm $$.runs; test ! -e alone", "mkdir alone && sleep 0.3 && ! ls *.runs && rmdir alone"
        status, out = self.finish(self.work(("a own 1 0", shared, None), ("b own 9 0 [alone]", alone, None), ("c own 9 ?", alone, None), ("d own 1 0", shared, None)))
        self.assertEqual(status, 0, out)

    def test_what_a_preparation_wrote_is_flushed_before_its_suite_starts(self):
        status, out = self.finish(self.work(("a own 1 0", "test ! -e dirty", "touch dirty")))
        self.assertEqual(status, 0, out)

    def test_suites_share_their_preparation(self):
        status, out = self.finish(self.work(*((f"{name} own 1 0", "test -e prepared", "sleep 0.2; echo once >> prepared") for name in "ab")))
        self.assertEqual((status, (self.folder / "prepared").read_text()), (0, "once\n"))
        self.assertIn("\n2 passed, 0 failed, 0 skipped", out)

    def test_only_a_preparation_may_be_impossible(self):
        for command, prepare, status in (("true", f"exit {parts.CANNOT}", 0), ("true", "false", 1), (f"exit {parts.CANNOT}", None, 1)):
            self.assertEqual(self.finish(self.work(("a own 1 0", command, prepare)))[0], status)

    def test_a_build_is_never_impossible(self):
        with mock.patch.object(parts, "compiles", lambda _: True):
            self.assertEqual(self.finish(self.work(("a own 1 0", "true", f"exit {parts.CANNOT}")))[0], 1)

    def test_a_failure_ends_with_the_command_that_repeats_it(self):
        rows = (("a own 3 0", "false", None), ("b own 2 0", "true", None), ("c own 1 0", "touch ran", "false"))
        out = self.finish(self.work(*rows))[1]
        self.assertTrue(out.endswith("\n  ./dev test c a\n"), out)
        self.assertIn("\n  c: prepare:c failed\n", out)
        (self.folder / "broken").touch()
        out = self.finish(self.work(*rows))[1]
        self.assertTrue(out.endswith("\n  ./dev test build\n"), out)
        self.assertIn("0 passed, 1 failed, 3 skipped", out)
        self.assertFalse((self.folder / "ran").exists())

    def test_a_failed_preparation_is_repeated_with_all_its_suites(self):
        out = self.finish(self.work(("a own 1 0", "true", "false"), ("b own 1 0", "true", None), ("c own 1 0", "true", "false")))[1]
        self.assertTrue(out.endswith("\n  ./dev test a c\n"), out)

    def test_the_least_important_suites_that_would_end_too_late_are_named_and_not_started(self):
        for end, ran, late in ((30, ["a"], "2; .*\n  b c\n"), (200, ["a", "b"], "1; .*\n  c\n")):
            rows = [(f"{name} own 60 ?", f"touch {name}.ran", "touch prepared.ran" if name == "c" else None) for name in "abc"]
            status, out = self.finish(self.work(*rows), plan.Plan({suites.Row(name, "own", 60): (60, "") for name in "abc"}, end=end))
            self.assertEqual((status, sorted(path.stem for path in self.folder.glob("*.ran"))), (0, ran))
            self.assertRegex(out, f"too late: {late}")

    def test_it_says_what_runs_and_how_much_is_left(self):
        with mock.patch.object(runner, "QUIET", 0):
            out = self.finish(self.work(("a own 600 ?", "echo busy; sleep 2.5", None), ("b own 600 ?", "true", None)))[1]
        self.assertRegex(out, r"about 20 minutes left, 1 waiting; running: a \d+ s: busy\n")

    def test_cpu_time_includes_processes_that_nobody_waits_for(self):
        burn = "import time\nwhile time.process_time() < 0.5: pass\nopen('burnt', 'w')"
        self.finish(self.work(("busy own 1 0", f'({sys.executable} -c "{burn}" &); until test -e burnt; do sleep 0.2; done', None), ("idle own 1 0", "sleep 1", None)))
        cpu = {run.word: run.cpu for run in journal.runs(self.folder / "logs" / journal.RUNS)}
        if cpu["busy"] is None:
            self.skipTest("this user may not call perf_event_open")
        self.assertGreaterEqual(cpu["busy"], 0.5)
        self.assertLess(cpu["idle"], 0.5)

    def test_an_interruption_ends_every_suite(self):
        what = self.work(*((f"{name} own 1 0", f"echo $$ > {name}.new; mv {name}.new {name}.pid; exec sleep 600", None) for name in "ab"))

        def interrupt(_):
            if len(list(self.folder.glob("*.pid"))) == 2:
                raise KeyboardInterrupt
            return ""
        with mock.patch.object(runner, "QUIET", 0), mock.patch.object(runner.Runner, "progress", interrupt):
            status, out = self.finish(what)
        self.assertEqual(status, 130)
        self.assertIn("The run was interrupted, and 2 more have no result.", out)
        self.assertEqual([os.path.exists(f"/proc/{int(path.read_text())}") for path in self.folder.glob("*.pid")], [False, False])


class Process(Running):
    def setUp(self):
        super().setUp()
        self.runner = self.enterContext(subprocess.Popen([sys.executable, "-c", COMMAND_LINE, "stub", self.folder], cwd=parts.ROOT / "test" / "ci",
                                                         stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(self.runner.terminate)
        self.suite = int(wait("the suite starts", (self.folder / "pid").read_text, 60, ignoring=FileNotFoundError))

    def test_no_suite_outlives_a_killed_runner(self):
        self.runner.kill()
        wait("the suite tidies up and ends", lambda: (self.folder / "tidied").exists() and not runs(self.suite), 30)

    def test_a_reader_that_leaves_ends_the_run_quietly(self):
        self.runner.stdout.close()
        self.assertEqual((self.runner.wait(60), self.runner.stderr.read()), (128 + signal.SIGPIPE, ""))
        wait("the suite ends", lambda: not runs(self.suite), 30)


class Lists(unittest.TestCase):
    def test_the_help_names_the_tours_that_servers_has(self):
        tours = {word for word in work.Tables().suites_of("servers") if "tour" in word}
        self.assertEqual(tours, {"servers:integration_tour", "servers:integration_tour_redis"})
        self.assertIn("the tours of PostgreSQL and Redis,", parts.PARTS["servers"].about)

    def test_some_suites_of_a_part_get_its_preparation(self):
        whole, some = parts.PARTS["api"], work.Tables().work(["api:kube_copy,kube_tokens"])
        self.assertEqual([job.name for job in some.in_order()][:2], ["build", "prepare:api"])
        self.assertEqual(some.parts["prepare:api"].commands, whole.prepare)
        for job, suite in zip(some.jobs, ("kube_copy", "kube_tokens"), strict=True):
            self.assertEqual((some.parts[job.name].commands, some.parts[job.name].suites), (((*whole.commands[0], "-R", f"^({suite})$"),), (suite,)))
        self.assertRaisesRegex(parts.Unknown, "only whole", parts.named, "lint:kube_copy")

    def test_a_shared_preparation_needs_nothing_of_its_first_suite(self):
        some = work.Tables().work(["postgresql=18:page", "manual_browser"])
        del some.jobs[0]
        self.assertEqual([job.name for job in some.in_order()], ["build", "prepare:browser", "manual_browser"])

    def test_every_spelling_of_a_suite_is_that_of_its_row(self):
        for word, row in (("unit_base", "unit:unit_base"), ("scenarios", "unit:scenarios"), ("unit:unit_base,", "unit:unit_base"),
                          ("long:integration_audit", "integration_audit"), ("postgresql=18:integration_backup", "postgresql=18:backup")):
            self.assertEqual(work.Tables().suites_of(word), [row])

    def test_what_compiles_runs_alone(self):
        self.assertEqual([job.alone for job in work.Tables().work(["tsan:unit_lease", "unit:unit_lease"]).jobs], [True, False])

    def test_a_whole_part_checks_that_its_table_lacks_no_test(self):
        for word, check in (("unit", "tidy:tidy_ci_budget"), ("integration", "tidy:tidy_ci_budget"), ("long", "tidy:tidy_ci_plan")):
            self.assertIn(check, work.Tables().work([word]).parts)

    def test_former_names(self):
        tables = work.Tables()
        for former, now in (("integration", "servers"), ("cluster", "pods"), ("clusters", "long"), ("kube", "pods")):
            self.assertLessEqual(set(tables.suites_of(now)), set(tables.suites_of(former)))
            self.assertGreater(len(tables.suites_of(now)), 1)


if __name__ == "__main__":
    unittest.main()
