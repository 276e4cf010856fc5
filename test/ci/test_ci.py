#!/usr/bin/python3
"""Green is true: what hangs fails, and what is skipped is named."""
import contextlib
import io
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import journal
import parts
import plan
import run
import suites

sys.path.append(str(parts.ROOT / "test" / "tidy"))
import clang_tidy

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


class Scratch(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))


class Runner(Scratch):
    def report(self, *chosen, passed=None, planned=None):
        with contextlib.redirect_stdout(io.StringIO()) as out:
            return run.run_all(list(chosen), self.folder / "logs", passed, planned), out.getvalue()

    def through_ctest(self, *classes, suites=()):
        (self.folder / "suite.py").write_text(SUITE)
        (self.folder / "CTestTestfile.cmake").write_text("".join(f"add_test({name} {sys.executable} suite.py -v {name})\n" for name in classes)
                                                         + "set_tests_properties(Hanging PROPERTIES TIMEOUT 1)\n")
        return self.report(parts.Part("some", "", 100, (("ctest", "--test-dir", str(self.folder)),), suites=suites))

    def test_a_suite_that_would_end_too_late_is_named_and_not_started(self):
        rows = [suites.Row(name, "own", 60) for name in ("first_suite", "second_suite")]
        planned = plan.Plan({row: (60, "") for row in rows}, prepares={row: {} for row in rows}, end=30)
        chosen = [parts.Part(row.word, "", 100, (("touch", str(self.folder / row.word)),)) for row in rows]
        status, out = self.report(*chosen, planned=planned)
        self.assertEqual((status, [path.name for path in self.folder.glob("*_suite")]), (0, ["first_suite"]))
        self.assertRegex(out, "too late: 1; .*\n  second_suite\n")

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
        self.assertEqual(parts.choose(["tidy_pages", "unit_wire"])[-1].suites, ("tidy_pages", "unit_wire"))

    def test_skipped_cases_of_googletest(self):
        output = "[ RUN      ] A.Runs\n[       OK ] A.Runs (0 ms)\n[ RUN      ] A.Not\na.cc:1: Skipped\nneeds root\n[  SKIPPED ] A.Not (0 ms)\n[  SKIPPED ] A.Not\n"
        self.assertEqual(run.results.skipped_cases(output), [("A.Not", "needs root")])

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
        self.assertEqual(run.results.skipped_cases(output), [("A.DISABLED_Not", "it is marked DISABLED_"), ("a case", "it is marked DISABLED_"),
                                                             ("the other cases", "Google Test filter = A.*")])

    def test_a_misspelt_version_fails(self):
        # Without micromamba nothing can be fetched, so a right version is skipped.
        def report(version):
            [part] = parts.choose([f"postgresql={version}:backup"])[1:]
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
        [part] = parts.choose(["postgresql=14+redis=7.2:Some,Nothing,Hanging,Both"])[1:]
        status, out = self.report(parts.Part("a", "", 100, (("env", f"MAINSTAY_BUILD={self.folder}", f"MAINSTAY_CACHE={self.folder}", *part.commands[0]),)))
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
        self.through_ctest("Some", "Nothing", "Misspelt")
        printed = "ok      redis 8.8.0     redis_wipe   12 s\nFAILED  redis 8.8.0     redis    3 s  log"
        self.report(parts.Part("redis=8.8", "", 100, (("echo", printed),)), parts.Part("api:one", "", 100, (("true",),), (("sleep", "0"),)))
        kept = [json.loads(line) for line in (self.folder / "logs" / run.suites.DURATIONS).read_text().splitlines()]
        self.assertEqual([entry["word"] for entry in kept], ["Some", "redis=8.8:redis_wipe", "prepare:api", "api:one"])
        self.assertEqual(kept[1]["seconds"], 12)

    def test_suites_in_a_row_share_their_preparation(self):
        prepare = (("sh", "-c", f"echo once >> {self.folder}/prepared"),)
        self.report(*(parts.Part(name, "", 100, (("true",),), prepare) for name in "ab"))
        self.assertEqual((self.folder / "prepared").read_text(), "once\n")

    def test_a_suite_that_hangs_fails(self):
        status, out = self.through_ctest("Some", "Hanging")
        self.assertEqual(status, 1)
        self.assertIn("Hanging (Timeout)", out)

    def test_a_part_that_hangs_fails_and_the_next_one_runs(self):
        status, out = self.report(parts.Part("hangs", "", 1, (("sleep", "600"),)), parts.Part("next", "", 100, (("true",),)))
        self.assertEqual(status, 1)
        self.assertIn("1 passed, 1 failed", out)
        self.assertIn("hangs was ended after 1 s", out)

    def test_only_a_preparation_may_be_impossible(self):
        cannot = ("sh", "-c", f"exit {parts.CANNOT}")
        self.assertEqual(self.report(parts.Part("a", "", 100, (("true",),), prepare=(cannot,)))[0], 0)
        self.assertEqual(self.report(parts.Part("a", "", 100, (("true",),), prepare=(("false",),)))[0], 1)
        self.assertEqual(self.report(parts.Part("a", "", 100, (cannot,)))[0], 1)

    def test_a_resumed_run_repeats_what_has_not_passed_and_says_what_it_left_out(self):
        ran, mended, path = self.folder / "ran", self.folder / "mended", self.folder / "all.jsonl"

        def again(resume, second="true"):
            ran.write_text("")
            chosen = [parts.Part(name, "", 100, (("sh", "-c", f"echo {name} >> {ran}; {command}"),))
                      for name, command in (("build", "true"), ("good", second), ("bad", f"test -e {mended}"))]
            status, out = self.report(*chosen, passed=journal.Journal(path, resume))
            return status, ran.read_text().split(), out
        self.assertEqual(again(False)[:2], (1, ["build", "good", "bad"]))
        self.assertEqual(again(True)[:2], (1, ["build", "bad"]))
        mended.touch()
        path.write_text(path.read_text() + '{"part": "cut sho')
        status, names, out = again(True)
        self.assertEqual((status, names), (0, ["build", "bad"]))
        self.assertRegex(out, r"\ngood +ok .* 1 passed \(earlier, on .+\)\n")
        self.assertIn("3 passed, 0 failed, 0 skipped; 0 single cases skipped\n1 of these 3 parts did not run now", out)
        self.assertEqual(again(True, second="true && true")[1], ["build", "good"])
        self.assertEqual(again(False)[1], ["build", "good", "bad"])


class Lists(Scratch):
    def test_some_suites_of_a_part_get_its_preparation(self):
        whole, some = parts.PARTS["api"], parts.choose(["api:kube_copy,kube_tokens"])[-1]
        self.assertEqual((some.prepare, some.suites), (whole.prepare, ("kube_copy", "kube_tokens")))
        self.assertEqual(some.commands, ((*whole.commands[0], "-R", "^(kube_copy|kube_tokens)$"),))
        self.assertRaisesRegex(parts.Unknown, "only whole", parts.choose, ["lint:kube_copy"])

    def test_former_names(self):
        for former, now in (("integration", "servers"), ("cluster", "pods"), ("clusters", "long"), ("kube", "pods")):
            self.assertIn(parts.PARTS[now], parts.choose([former]))


class Commits(Scratch):
    def commit(self, **files):
        for name, text in files.items():
            (self.folder / f"{name}.cc").write_text(text)
        for words in (["init"], ["add", "-A"], ["-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "--allow-empty", "-m", "test"]):
            subprocess.run(["git", *words], cwd=self.folder, check=True, capture_output=True, timeout=60)

    def test_clang_tidy_gets_the_changed_lines_only(self):
        body = "".join(f"int f{n}();\n" for n in range(20))
        self.commit(moved='#include "a.h"\n' + body, edited="int a;\nint b;\nint c;\n")
        (self.folder / "moved.cc").unlink()
        self.commit(elsewhere='#include "b.h"\n' + body, edited="int a;\nlong b;\nlong c;\n")
        self.assertEqual(clang_tidy.changed_lines("HEAD~1", self.folder), {"edited.cc": [[2, 3]]})
        self.assertIsNone(clang_tidy.changed_lines("HEAD~5", self.folder))

    def test_clang_tidy_compiles_a_file_that_lost_an_include(self):
        self.commit(a='// A.\n#include "a.h"\n#include "b.h"\nint a;\n')
        self.commit(a='// A.\n#include "a.h"\nint a;\n')
        self.assertEqual(clang_tidy.changed_lines("HEAD~1", self.folder), {"a.cc": [[1, 1]]})

    def test_clang_tidy_takes_the_files_of_the_last_commit_first(self):
        sources = [{"file": str(parts.ROOT / name)} for name in ("test/unit/backup/transfers_test.cc", "lib/elector/kube_elector.cc")]
        last = {"include/mainstay/elector.h": [[1, 2]]}
        entries = clang_tidy.only_changed(sources, {**last, "test/unit/backup/transfers_test.cc": [[1, 2]]}, self.folder)
        self.assertEqual([(os.path.basename(entry["file"]), entry["earlier"]) for entry in clang_tidy.last_commit_first(entries, last)],
                         [("kube_elector.cc", False), ("transfers_test.cc", True)])

    def test_clang_tidy_sees_every_kind_of_header_and_names_what_it_cannot_see(self):
        sources = [{"file": str(parts.ROOT / name)} for name in ("lib/elector/kube_elector.cc", "test/unit/backup/transfers_test.cc")]
        changed = {name: [[1, 2]] for name in ("include/mainstay/elector.h", "test/waits.h", "examples/worker/main.cc")}
        with contextlib.redirect_stdout(io.StringIO()) as out:
            seen = [line["name"] for entry in clang_tidy.only_changed(sources, changed, self.folder) for line in json.loads(entry["filter"])]
        self.assertEqual(seen, ["include/mainstay/elector.h", "test/waits.h"])
        [reported] = re.findall(r'^HeaderFilterRegex: "(.*)"', (parts.ROOT / ".clang-tidy").read_text(), re.M)
        for name in seen:
            self.assertRegex(f"/{name}", reported)
        self.assertEqual(run.results.read(out.getvalue(), "").skipped_cases, ["clang-tidy on examples/worker/main.cc: it is not in this build"])


class Script(Scratch):
    """./dev in a checkout that has little else."""

    def setUp(self):
        super().setUp()
        for name in ("dev", "setup.cfg"):
            shutil.copy(parts.ROOT / name, self.folder)
        (self.folder / "build" / "deps" / "prometheus-cpp").mkdir(parents=True)

    def write(self, name, text):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(text)

    def call(self, *command, **environment):
        done = subprocess.run(command, env={"PATH": os.environ["PATH"], **environment}, capture_output=True, text=True, timeout=120, check=False)
        return done.returncode, done.stdout + done.stderr

    def test_the_demo_is_not_led_astray_by_a_link_a_proxy_or_another_database(self):
        self.write("test/integration/demo.py", "import os, urllib.request as u\n"
                   "print([bool(u.proxy_bypass(h)) for h in ('127.0.0.1:1', 'inside.test', 'outside.test')], os.environ.get('PGOPTIONS'))\n")
        (self.folder / "bin").mkdir()
        (self.folder / "bin" / "dev").symlink_to("../dev")
        said = self.call(self.folder / "bin" / "dev", "demo", "--help", http_proxy="http://proxy.test", NO_PROXY="inside.test", PGOPTIONS="-c search_path=shop")
        self.assertEqual(said, (0, "[True, True, False] None\n"))

    def test_the_help_of_the_simulation_needs_no_build(self):
        self.write("test/sim/main.cc", (parts.ROOT / "test" / "sim" / "main.cc").read_text())
        status, out = self.call(self.folder / "dev", "sim", "--help")
        self.assertEqual(status, 0, out)
        self.assertRegex(out, r"(?s)^mainstay-sim: .*\n  --seed N .*\n  --json .*\n$")

    def test_linters_find_scripts_by_name_or_by_first_line(self):
        self.write("package/good.py", "")
        self.call("git", "init", self.folder)
        self.assertEqual(self.call(self.folder / "dev", "lint", "--scripts")[0], 0)
        self.write("package/tool", "#!/usr/bin/python3\nimport os\n\n\ndef untyped(a):\n    pass\n")
        self.write("package/part.sh", "cd $1\n")
        self.write("package/other", "#!/bin/sh\ncd $1\n")
        self.write("test/build/new.py", "import os\n")
        status, out = self.call(self.folder / "dev", "lint", "--scripts")
        self.assertEqual(status, 1)
        for finding in ("package/tool:2:1: F401", "package/tool:5: error", "In package/part.sh", "In package/other", "test/build/new.py:1:1: F401"):
            self.assertIn(finding, out)


class BuildFolder(Scratch):
    """With the real script and presets, and a project of one file."""

    def build(self, checkout, werror=""):
        done = subprocess.run([checkout / "dev", "build", "quick"], env={**os.environ, "MAINSTAY_WERROR": werror},
                              capture_output=True, text=True, timeout=120, check=False)
        return done.returncode, done.stdout + done.stderr

    def setUp(self):
        super().setUp()
        self.checkout = self.folder / "first"
        (self.checkout / "build" / "deps" / "prometheus-cpp").mkdir(parents=True)
        for name in ("dev", "CMakePresets.json"):
            shutil.copy(parts.ROOT / name, self.checkout)
        shutil.copytree(parts.ROOT / "cmake", self.checkout / "cmake")
        (self.checkout / "CMakeLists.txt").write_text("cmake_minimum_required(VERSION 3.25)\nproject(one CXX)\nadd_library(one one.cc)\n")
        (self.checkout / "one.cc").write_text("#ifdef NEW_FLAG\n#error the new flag\n#endif\n")
        status, out = self.build(self.checkout)
        self.assertEqual(status, 0, out)

    def test_a_copied_checkout_builds_its_own_sources(self):
        copy = shutil.copytree(self.checkout, self.folder / "second")
        (copy / "one.cc").write_text("#error the copy\n")
        self.assertIn("error: the copy", self.build(copy)[1])

    def test_a_changed_preset_is_applied(self):
        presets = self.checkout / "CMakePresets.json"
        presets.write_text(presets.read_text().replace("-O0 -DNDEBUG", "-O0 -DNEW_FLAG"))
        self.assertIn("error: the new flag", self.build(self.checkout)[1])

    def test_a_newer_compilers_warning_stops_only_ci(self):
        [rule] = re.findall(r"(?s)set\(known_compiler OFF.*?option\(MAINSTAY_WERROR.*?\n", (parts.ROOT / "CMakeLists.txt").read_text())
        with (self.checkout / "CMakeLists.txt").open("a") as file:
            file.write(f"set(CMAKE_CXX_COMPILER_VERSION 99.1)\n{rule}target_compile_options(one PRIVATE $<$<BOOL:${{MAINSTAY_WERROR}}>:-Werror>)\n")
        (self.checkout / "one.cc").write_text("#warning new\n")
        self.assertEqual(self.build(self.checkout)[0], 0)
        self.assertIn("error: new", self.build(self.checkout, werror="ON")[1])

    def test_help_deletes_nothing(self):
        subprocess.run([self.checkout / "dev", "clean", "--help"], capture_output=True, timeout=60, check=True)
        self.assertIn("no work to do", self.build(self.checkout)[1])


if __name__ == "__main__":
    unittest.main()
