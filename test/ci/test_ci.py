#!/usr/bin/env python3
"""What ./dev does before any suite runs: its builds, its downloads and its linters."""
import contextlib
import io
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import parts
import results
from harness import wait

sys.path += [str(parts.ROOT / "test" / name) for name in ("tidy", "integration")]
import clang_tidy
import client_libraries

# A ./dev whose tests, like a build, go on in a child and write into the clone until they have ended.
SLOW_TO_END = """#!/bin/sh
test "$1" = test || exit 0
(trap 'sleep 0.5; mkdir -p "$PWD/late"; touch "$MARKS/ended"; exit' TERM; sh -c 'touch "$MARKS/runs"; exec sleep 100' & wait) & wait
"""


class Scratch(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))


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
        self.assertEqual(results.read(out.getvalue(), "").skipped_cases, ["clang-tidy on examples/worker/main.cc: it is not in this build"])


class Script(Scratch):
    """./dev in a checkout that has little else."""

    def setUp(self):
        super().setUp()
        for name in ("dev", "setup.cfg", ".python-version", "requirements.txt", "cmake/deps/toolchain.sh"):
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(parts.ROOT / name, self.folder / name)
        (self.folder / "build" / "deps" / "prometheus-cpp").mkdir(parents=True)

    def write(self, name, text):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(text)

    def call(self, *command, **environment):
        kept = {name: os.environ[name] for name in ("PATH", "HOME", "MAINSTAY_CACHE") if name in os.environ}
        done = subprocess.run(command, env={**kept, **environment}, capture_output=True, text=True, timeout=120, check=False)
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

    def test_fetching_programs_of_kubernetes_installs_no_package(self):
        self.write("test/kube/kube.py", "")
        self.write("bin/dpkg-query", "#!/bin/sh\ntouch asked\ngrep -o '[a-z0-9+.-]*' dev | sed 's/^/installed /'\n")  # all that ./dev names
        (self.folder / "bin" / "dpkg-query").chmod(0o755)
        for words, asks in ((("--fetch", "helm"), False), (("kubectl", "helm", "--fetch"), False), (("helm",), True)):
            self.assertEqual(self.call(self.folder / "dev", "kube", "build", *words, PATH=f"{self.folder}/bin:{os.environ['PATH']}"), (0, ""))
            self.assertEqual((self.folder / "asked").exists(), asks, words)

    def test_an_interrupted_first_run_leaves_no_process_and_no_clone(self):
        for name in ("bench/first_run.py", "bench/marks.py", "bench/origin.py"):
            self.write(name, (parts.ROOT / name).read_text())
        self.write("dev", SLOW_TO_END)
        for words in (["init"], ["add", "dev"], ["-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-m", "test"]):
            self.call("git", "-C", self.folder, *words)
        for number in (signal.SIGINT, signal.SIGTERM):
            marks = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
            with self.subTest(number.name), subprocess.Popen([sys.executable, self.folder / "bench/first_run.py", "--without-demo"],
                                                             env={**os.environ, "MARKS": str(marks), "TMPDIR": str(marks)}) as bench:
                wait("the tests begin", (marks / "runs").exists, 30)
                bench.send_signal(number)
                self.assertEqual((bench.wait(30), sorted(os.listdir(marks))), (128 + number, ["ended", "runs"]))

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


class Downloads(Scratch):
    def test_suites_that_need_the_same_driver_fetch_it_once_and_a_failure_is_not_kept(self):
        commands = [["sh", "-c", "echo >> ../tries; sleep 0.3; test -e ../online && touch driver"]]
        with mock.patch.object(client_libraries, "CACHE", self.folder), ThreadPoolExecutor(2) as pool:
            self.assertRaises(subprocess.CalledProcessError, client_libraries.made, commands)
            (self.folder / "online").touch()
            self.assertEqual([os.listdir(home) for home in pool.map(client_libraries.made, [commands] * 2)], [["driver"]] * 2)
        self.assertEqual((self.folder / "tries").read_text(), "\n" * 2)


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
        for name in ("dev", "CMakePresets.json", ".python-version", "requirements.txt"):
            shutil.copy(parts.ROOT / name, self.checkout)
        shutil.copytree(parts.ROOT / "cmake", self.checkout / "cmake")
        (self.checkout / "CMakeLists.txt").write_text("cmake_minimum_required(VERSION 4.4)\nproject(one CXX)\nadd_library(one one.cc)\n")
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
