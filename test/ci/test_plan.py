#!/usr/bin/env python3
"""The table of long suites leaves nothing out, and a change gets its own suites."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import changes
import listing
import parts
import plan
import suites

PRODUCT = ("agent/", "cmake/", "helm/", "image/", "include/", "lib/", "monitoring/", "package/", "proto/")
ONLY_FOR_UNIT_TESTS = {"lib/engine/fake"}
SMALL = """# A comment.
prepare:server own 100* ?
prepare:api own <600* ?
integration_wide debian 600 300
    lib/
integration_narrow postgresql=18 <600 ? [alone] lib/{a,b}.
integration_narrow debian 300 <300
api:kube_one own 200 ?
    helm/*/one
api:kube_two own 200* 5
    helm/
integration_huge debian <2400 ?
    package/
"""


class Scratch(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, text):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(text)
        return self.folder / name


class TheTable(Scratch):
    @classmethod
    def setUpClass(cls):
        cls.table, cls.files = suites.Table(), changes.all_files()
        cls.rows, cls.tree = cls.table.rows, suites.Tree(cls.files)

    def test_every_path_matches_a_file(self):
        self.assertEqual([(row.suite, path) for row in self.rows for path in row.paths if not self.tree.matching(path)], [])

    def test_every_folder_of_the_product_has_a_suite(self):
        """The sanitizers take all of lib/ and agent/, so they do not count."""
        covered = {os.path.dirname(name) for row in self.rows if row.suite not in ("asan", "tsan") for name in self.tree.covered(row)}
        folders = {os.path.dirname(name) for name in self.files if name.startswith(PRODUCT)}
        self.assertEqual(folders - covered, ONLY_FOR_UNIT_TESTS, "name these in the rows of test/ci/suites.txt that test them")

    def test_it_agrees_with_ctest(self):
        tests = listing.tests()
        named = {row.suite for row in self.rows}
        for label in parts.PARTS.keys() - {"build", *(row.suite.partition(":")[0] for row in suites.Table(suites.FIXED).rows)} - named:
            labelled = {name if label == "long" else f"{label}:{name}" for name, test in tests.items() if label in test.get("LABELS", ())}
            self.assertTrue(labelled, f"add the part {label} to test/ci/suites.txt")
            self.assertEqual(labelled - named, set(), "add these to test/ci/suites.txt")
        for row in (row for row in self.rows if row.suite not in parts.PARTS):
            with self.subTest(row.word):
                test = tests[row.test]
                if "=" not in row.server:
                    self.assertIn(row.suite.rpartition(":")[0] or "long", test["LABELS"])
                if not row.measured:
                    self.assertGreaterEqual(row.seconds, test["TIMEOUT"], "a suite that is not measured counts with its timeout")
                scripts = {os.path.relpath(word, parts.ROOT) for word in test.get("command", ()) if word.endswith(".py")}
                self.assertEqual(scripts - self.tree.covered(row).keys(), set(), "add its script to its paths")

    def test_fixed_suites_that_name_a_page_have_the_mark(self):
        def text(name):
            return (parts.ROOT / name).read_text(encoding="utf-8")
        sources = {name: self.tree.with_imports({os.path.relpath(word, parts.ROOT) for word in test.get("command", ()) if word.endswith(".py")})
                   for name, test in listing.tests().items()}
        for listed in (name for name in self.files if name.startswith("test/") and name.endswith("/CMakeLists.txt")):
            for name, words in re.findall(r"mainstay_test\(NAME (\w+) ([^)]*)", text(listed)):
                sources[name] = {f"{os.path.dirname(listed)}/{word}" for word in words.split()}.intersection(self.files)
        readers = {name for name in set().union(*sources.values()) if re.search(r"""["'][\w/{}*]*\w\.md["']""", text(name))}
        unmarked = {row.word: readers & sources.get(row.test, set()) for row in suites.Table(suites.FIXED).rows if "docs" not in row.marks}
        self.assertEqual({word: names for word, names in unmarked.items() if names}, {}, "give these the mark [docs] in test/ci/fixed.txt")

    def test_each_row_has_its_own_log_and_duration(self):
        self.assertEqual(sorted({row.part().name for row in self.rows}), sorted(row.word for row in self.rows))

    def test_every_suite_gets_its_turn(self):
        plans = [plan.make(self.table, {}, turn, plan.CI_MINUTES) for turn in range(len(self.rows))]
        self.assertEqual({row for one in plans for row in one.chosen}, set(self.rows))
        self.assertLessEqual(max(one.seconds() for one in plans), plan.CI_MINUTES * 60)

    def test_the_default_versions_of_the_charts_come_round(self):
        slices = (parts.ROOT / "test" / "cluster" / "CMakeLists.txt").read_text()
        for engine, image in (("postgresql", "postgres"), ("redis", "redis"), ("rabbitmq", "rabbitmq")):
            [version] = re.findall(r"a new one gets (?:Redis )?(\d+(?:\.\d+)?)", (parts.ROOT / "helm" / engine / "values.yaml").read_text())
            self.assertIn(f"{engine}={version}", {row.server for row in self.rows})
            self.assertIn(f"--engine {engine} --version {version} ", slices)
            self.assertIn(f"{image}-{version}", parts.PARTS["faults"].prepare[-1])

    def test_a_new_input_of_a_fuzzer_is_replayed(self):
        name = "test/fuzz/corpus/record/crash-1"
        wanted = plan.of_changes(self.rows, suites.Tree([*self.files, name]), changes.Changes({name}, {name}, 0, ""))
        self.assertIn("asan", [row.word for row in wanted])

    def test_the_command_line(self):
        def dry_run(*words):
            done = subprocess.run([sys.executable, parts.ROOT / "test/ci/run.py", "--dry-run", *words], capture_output=True, text=True, timeout=100, check=True)
            return done.stdout.rpartition("parts to run: ")[2].split()
        fixed = suites.Table(suites.FIXED).rows
        everything = [row.word for row in (*fixed, *self.rows)]
        self.assertEqual(dry_run(), [row.word for row in fixed if "ci" not in row.marks])
        self.assertEqual(dry_run("--all"), everything)
        self.assertCountEqual([word for number in (1, 2, 3) for word in dry_run("--all", "--shard", f"{number}/3")], everything)
        self.assertEqual(set(everything) - set(dry_run("--all", "--without-packaging")), {row.word for row in self.rows if "packaging" in row.marks})
        self.assertEqual(dry_run("--ci", "--changed", "HEAD", "--minutes", "0"), [row.word for row in fixed])
        self.assertIn(self.rows[7].word, dry_run("--share", "7"))


class Choice(Scratch):
    def setUp(self):
        super().setUp()
        self.table = suites.Table(self.write("suites.txt", SMALL))
        scripts = {"test/integration/test_wide.py": "import os, case\n", "test/integration/case.py": "from tools import (\n    disks as d)\n",
                   "test/tools/disks.py": "import case\n", "test/other/test_else.py": ""}
        for name, text in scripts.items():
            self.write(name, text)
        self.tree = suites.Tree([*scripts, "test/integration/CMakeLists.txt", "lib/a.cc", "lib/b.cc", "lib/c.cc", "helm/x/one.yaml", "helm/x/two.yaml",
                                 "package/p"], self.folder)

    def plan(self, *files, newest=(), turn=None, minutes=None):
        return plan.make(self.table, plan.of_changes(self.table.rows, self.tree, changes.Changes({*files, *newest}, set(newest), 0, "")), turn, minutes)

    def words(self, *files, **options):
        return [row.word for row in self.plan(*files, **options).chosen]

    def test_the_most_specific_is_first_and_other_servers_are_last(self):
        self.assertEqual(self.words("lib/a.cc"), ["postgresql=18:narrow", "integration_wide", "integration_narrow"])
        self.assertEqual(self.words("README.md", "test/other/test_else.py"), [])

    def test_a_suite_covers_its_script_what_that_imports_and_its_registration(self):
        for name in ("test/integration/test_wide.py", "test/tools/disks.py", "test/integration/CMakeLists.txt"):
            self.assertEqual(self.words(name), ["integration_wide"])

    def test_a_deleted_helper_selects_the_suites_that_import_it(self):
        (self.folder / "test/tools/disks.py").unlink()
        self.tree = suites.Tree(self.tree.listing.split("\n"), self.folder)
        self.assertEqual(self.words("test/tools/disks.py"), ["integration_wide"])

    def test_a_suite_covers_what_it_imports_of_a_package(self):
        package = {"__init__": "from .waiting import wait\n\n\ndef later():\n    from . import cluster\n", "waiting": "",
                   "cluster": "from .member import Member\n", "member": "", "redis": ""}
        files = {f"test/tools/kit/{name}.py": text for name, text in package.items()}
        for name, text in files.items():
            self.write(name, text)
        for line, unused in (("import kit", ["redis"]), ("from kit import wait", ["redis"]), ("from kit.redis import Case", []),
                             ("import kit.redis", []), ("import cluster, redis", list(package))):
            self.write("test/integration/test_wide.py", line + "\n")
            self.tree = suites.Tree([*self.tree.listing.split("\n"), *files], self.folder)
            self.assertEqual([name for name in package if self.words(f"test/tools/kit/{name}.py") != ["integration_wide"]], unused, line)

    def test_a_new_row_runs(self):
        for server, word in (("postgresql=18", "postgresql=18:narrow"), ("debian", "integration_narrow")):
            found = changes.Changes({changes.TABLE}, set(), 0, "", new_rows={("integration_narrow", server)})
            self.assertEqual([row.word for row in plan.of_changes(self.table.rows, self.tree, found)], [word])

    def test_a_suite_covers_the_code_that_changed_together_with_its_script(self):
        self.tree.commits = [["package/p", "test/integration/test_wide.py", "test/other/test_else.py"], ["helm/x/two.yaml", "test/integration/case.py"]]
        self.assertEqual(self.words("package/p"), ["integration_huge", "integration_wide"])
        self.assertEqual(self.words("helm/x/two.yaml", "test/other/test_else.py"), ["api:kube_two"])

    def test_the_suite_that_came_with_the_changed_lines_is_first(self):
        found = changes.Changes({"lib/a.cc"}, {"lib/a.cc"}, 0, "", origins={"lib/a.cc": {"lib/a.cc", "test/integration/test_wide.py"}})
        self.assertEqual(next(iter(plan.of_changes(self.table.rows, self.tree, found))).word, "integration_wide")

    def test_the_newest_change_is_not_outvoted(self):
        self.assertEqual(self.words("lib/a.cc", "lib/b.cc", "lib/c.cc", newest=["helm/x/two.yaml"])[0], "api:kube_two")

    def test_a_preparation_counts_once(self):
        self.assertEqual([seconds for seconds, _ in self.plan("helm/x/one.yaml").chosen.values()], [800, 200])

    def test_the_parts_with_pods_share_their_preparations(self):
        for suite in ("faults:cluster_redis_1", "sites:cluster_source_Link"):
            self.assertEqual(suites.Table().prepares(suites.Row(suite, "own", 1)).keys(), {"prepare:kubernetes", "prepare:images"})

    def test_a_suite_of_the_api_server_on_another_version_prepares_both(self):
        row = suites.Row("api:kube_one", "postgresql=18", 1)
        self.assertEqual(self.table.prepares(row).keys(), {"postgresql=18", "prepare:api"})
        self.assertEqual(row.part().commands[0][2:], ("postgresql=18", "--tests", "kube_one"))

    def test_what_does_not_fit_is_named(self):
        self.assertEqual(self.words("lib/a.cc", minutes=17), ["postgresql=18:narrow", "integration_narrow"])
        self.assertIn("--changed main` runs all\n  integration_wide", self.plan("lib/a.cc", minutes=17).left_out_text("main"))

    def test_only_the_first_suite_may_end_late(self):
        planned = self.plan("lib/a.cc", "lib/b.cc", "helm/x/one.yaml")
        first, *others = [row.word for row in planned.chosen]
        self.assertEqual([planned.give_up({first, *others[:count]}) for count in (2, 1, 0)], [others[1], others[0], None])
        self.assertRegex(planned.left_out_text(), f"too late: 2; .*\n  {others[0]} {others[1]}$")

    def test_turns_get_what_is_left(self):
        self.assertEqual(self.words("lib/c.cc", turn=3, minutes=24), ["integration_wide", "api:kube_one"])
        self.assertEqual(self.words("package/p", turn=3, minutes=30), ["integration_huge"])

    def test_times_that_depend_on_caches_are_recorded_only_from_a_fresh_machine(self):
        times = dict.fromkeys(("postgresql=18:narrow", "prepare:api", "api:kube_two", "unit"), [(90, 70), (40.2, 10.2)])
        self.assertEqual([line.split() for line in self.table.record(times, False)], [["integration_narrow", "postgresql=18", "41", "10", "[alone]", "lib/{a,b}."]])
        self.assertEqual([line.split() for line in self.table.record(times, True)], [["prepare:api", "own", "90*", "70"], ["api:kube_two", "own", "90*", "70"]])
        self.assertEqual([row.paths for row in suites.Table(self.table.path).rows], [row.paths for row in self.table.rows])

    def test_a_run_that_could_not_measure_cpu_time_keeps_the_recorded_one(self):
        self.assertEqual([line.split() for line in self.table.record({"integration_wide": [(500, None)]}, False)], [["integration_wide", "debian", "500", "300"]])

    def test_a_suite_keeps_its_marks_on_another_server(self):
        self.assertEqual([row.marks for row in self.table.rows if row.test == "integration_narrow"], [{"alone"}, {"alone"}])

    def test_a_wrong_row_is_refused(self):
        for row, why in (("integration_new debian <60 ?\n", "needs the paths"), ("integration_new 18 <60 ?\n  lib/\n", "not of the form"),
                         ("integration_new debian <60 lib/\n", "not of the form"), ("integration_new debian <60 ? [aloen] lib/\n", r"the mark \[aloen\]"),
                         ("aip:kube_new own <60 ? lib/\n", "no part 'aip:kube_new'"), ("<<<<<<< HEAD\n", "not of the form")):
            above = SMALL + "\n# Another comment.\n"
            self.assertRaisesRegex(parts.Unknown, f"wrong.txt:{len(above.splitlines()) + 1}: .*{why}", suites.Table, self.write("wrong.txt", above + row + SMALL))


class History(Scratch):
    def git(self, *words, hour=0):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *words], cwd=self.folder, check=True, capture_output=True, timeout=60,
                       env={**os.environ, "GIT_COMMITTER_DATE": f"2020-01-01T{hour:02}:00:00Z"})

    def commit(self, name, hour):
        self.write(name, str(hour))
        self.git("add", name)
        self.git("commit", "-m", name, hour=hour)

    def setUp(self):
        super().setUp()
        self.git("init")
        for name, hour in (("a", 0), ("b", 1), ("c", 3), ("d", 6)):
            self.commit(name, hour)

    def since(self, base=None):
        found = changes.since(base, self.folder)
        return sorted(found.files), sorted(found.newest), found.turn

    def test_a_base_or_four_hours(self):
        self.assertEqual(self.since(), (["c", "d"], ["d"], 4))
        self.assertEqual(self.since("HEAD~3")[0], ["b", "c", "d"])
        self.assertEqual(self.since("HEAD"), ([], [], 4))
        self.assertEqual(self.since("0" * 40), self.since())
        for wrong in ("HEAD~9", "HEAD~1...HEAD", "--all"):
            self.assertRaisesRegex(parts.Unknown, f"'{wrong}' is no commit here", self.since, wrong)

    def test_clang_tidy_gets_the_base_of_the_same_four_hours(self):
        self.commit("docs/README.md", 12)
        self.assertEqual(self.since(changes.default_base(self.folder))[0], ["c", "d", "docs/README.md"])
        self.git("clone", "--depth=2", self.folder.as_uri(), "clone")
        self.assertEqual([changes.default_base(self.folder / "clone")], changes.git(self.folder, "rev-parse", "HEAD~1"))

    def test_a_wrong_clock_does_not_hide_the_change(self):
        self.commit("docs/README.md", 0)
        self.assertEqual(self.since(), (["c", "d", "docs/README.md"], ["d"], 4))

    def test_what_a_branch_took_over_from_its_base_is_no_change(self):
        self.git("tag", "base")
        self.git("checkout", "-b", "side", "HEAD~2")
        self.commit("e", 7)
        self.assertIn("do not count: 2", changes.since("base", self.folder).about)
        self.git("merge", "--no-edit", "base", hour=8)
        self.assertEqual(self.since("base")[:2], (["e"], ["e"]))

    def test_a_stray_file_does_not_displace_the_newest_commit(self):
        self.write("ci.log", "")
        self.assertEqual(self.since()[1], ["ci.log", "d"])

    def test_odd_names_and_personal_settings(self):
        self.commit('é "a"\\\tb', 7)
        self.commit("d", 8)
        expected = changes.since(None, self.folder)
        self.assertEqual(expected.files, {"d", 'é "a"\\\tb'})
        # A commit with a signature, which need not be valid for git to say something about it.
        signed = "\n".join(changes.git(self.folder, "cat-file", "commit", "HEAD")[:-1]) + "\ngpgsig -----BEGIN SSH SIGNATURE-----\n x\n\nd\n"
        self.git("reset", "--soft", *changes.git(self.folder, "hash-object", "-w", "-t", "commit", str(self.write(".git/signed", signed))))
        for name, value in (("log.showSignature", "true"), ("blame.ignoreRevsFile", "missing"), ("color.ui", "always")):
            self.git("config", name, value)
        found = changes.since(None, self.folder)
        self.assertEqual((found.files, found.origins), (expected.files, expected.origins))

    def test_in_a_folder_of_another_repository(self):
        for hour in (7, 8):
            self.commit("vendor/lib/x", hour)
        found = changes.since(None, self.folder / "vendor")
        self.assertEqual((found.files, found.origins), ({"lib/x"}, {"lib/x": {"lib/x"}}))

    def test_docs_move_neither_the_window_nor_the_turn(self):
        self.commit("docs/README.md", 20)
        self.assertEqual(self.since(), (["c", "d", "docs/README.md"], ["d"], 4))

    def test_a_row_is_new_on_another_server_but_not_with_another_duration(self):
        for text in (SMALL, SMALL.replace("wide debian", "wide redis=8.8").replace("own 200", "own 201")):
            self.write(changes.TABLE, text)
            self.git("add", ".")
            self.git("commit", "-m", "table", hour=7)
        self.assertEqual(changes.since("HEAD~1", self.folder).new_rows, {("integration_wide", "redis=8.8")})
        self.write(changes.TABLE, text + "integration_new own <60 ? lib/\n")
        self.assertEqual(changes.since("HEAD", self.folder).new_rows, {("integration_new", "own")})

    def test_only_small_commits_tell_what_belongs_together(self):
        for count in (changes.SMALL + 1, 2):
            for name in ("NOTES.md", *(f"{count} {n}" for n in range(count))):
                self.write(name, str(count))
            self.git("add", ".")
            self.commit("a", count)
        self.assertEqual(changes.since(None, self.folder).commits, [["2 0", "2 1", "a"], ["d"], ["c"], ["b"], ["a"]])

    def test_changed_lines_lead_to_the_commits_that_wrote_them(self):
        for test, text in (("first", "1\n2\n3\n"), ("second", "1\n2\nthree\n4\n")):
            self.write("code", text)
            self.git("add", "code")
            self.commit(test, 7)
        for text, test in (("one\n2\nthree\n4\n", "first"), ("1\n2\nthree\n4\n5\n", "second"), ("1\n2\n3\n", "second")):
            self.write("code", text)
            self.assertEqual(changes.since(None, self.folder).origins, {"code": {"code", test}})
        self.git("add", "code")
        self.commit("new", 8)
        self.assertEqual(changes.since(None, self.folder).origins, {"code": {"code", "second"}, "new": set()})

    def test_a_revert_counts(self):
        self.git("revert", "--no-edit", "HEAD", hour=8)
        self.assertEqual(self.since(), (["d"], ["d"], 5))

    def test_a_merge_brings_its_old_commits(self):
        self.git("checkout", "-b", "side", "HEAD~2")
        self.commit("e", 2)
        self.git("checkout", "-")
        self.git("merge", "--no-edit", "side", hour=20)
        self.assertEqual(self.since(), (["e"], ["e"], 5))

    def test_uncommitted_work_counts(self):
        self.git("mv", "a", "moved")
        self.write("new", "")
        self.assertEqual(self.since("HEAD~1")[:2], (["a", "d", "moved", "new"], ["a", "moved", "new"]))

    def test_a_shallow_clone_says_what_it_cannot_know(self):
        for depth, files, warns in ((1, set(), True), (2, {"d"}, True), (3, {"c", "d"}, False)):
            self.git("clone", f"--depth={depth}", self.folder.as_uri(), f"clone{depth}")
            found = changes.since(None, self.folder / f"clone{depth}")
            self.assertEqual((found.files, "shallow" in found.about), (files, warns))


if __name__ == "__main__":
    unittest.main()
