#!/usr/bin/env python3
"""The three ways into a stranger's project (parent/): find_package, FetchContent from a git URL, and add_subdirectory.

Each is compared with the same project without Mainstay. `Package` and `Configured` take seconds; `Compiled` compiles the library twice.
"""
import itertools
import json
import pathlib
import re
import resource
import shutil
import subprocess
import tempfile
import time
import unittest
import unittest.mock

import stranger
from stranger import run

LIBRARIES = {f"libmainstay_{name}.a" for name in ("base", "election", "lease", "net", "kube", "lease_kube", "elector")}
NO_KUBE = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ("OpenSSL", "Boost", "yaml-cpp")]


def cache(build):
    text = (build / "CMakeCache.txt").read_text(encoding="utf-8").replace(str(build), "BUILD")
    return dict(re.findall(r"^([\w-]+):\w+=(.*)$", text, re.M))


def cpu_seconds():
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


class Way(unittest.TestCase):
    def setUp(self):
        self.base = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="mainstay-ways-")))
        for path in ("install/parent", "install/consumer"):
            shutil.copytree(stranger.ROOT / "test" / path, self.base / path)
        (self.base / "conformance").mkdir()
        shutil.copy(stranger.ROOT / "test/conformance/kube_elector.cc", self.base / "conformance")
        (self.base / "five.cc").write_text(stranger.five_lines(), encoding="utf-8")
        self.five = f"-DFIVE_LINES={self.base}/five.cc"

    def configure(self, way, *options):
        build = pathlib.Path(tempfile.mkdtemp(prefix=way, dir=self.base))
        self.output = run("cmake", "-S", self.base / "install/parent", "-B", build, "-G", "Ninja", f"-DWAY={way}", *options)
        return build

    def sources(self):
        """As git has them, so without what `./dev setup` fetches, but with changes that are not committed yet."""
        for name in run("git", "-C", stranger.ROOT, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"):
            if (stranger.ROOT / name).is_file():
                (self.base / "mainstay" / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(stranger.ROOT / name, self.base / "mainstay" / name)
        return self.base / "mainstay"

    def fetched(self):
        """A file with the page's lines for FetchContent, and a repository like the project's: the branch main, and no tag."""
        lines, sources = stranger.documented("cmake", "FetchContent"), self.sources()
        for words in (("init", "-b", "main"), ("add", "-A"), ("commit", "-m", "All")):
            run("git", "-C", sources, "-c", "user.name=test", "-c", "user.email=test@example.invalid", *words)
        (self.base / "fetch.cmake").write_text(lines.replace(" URL ", f" {sources.as_uri()} "), encoding="utf-8")
        return self.base / "fetch.cmake"

    def assert_parent_unchanged(self, build, *options):
        alone = self.configure("none", *options)
        before, after = cache(alone), cache(build)
        counted = ("WAY", "CMAKE_NUMBER_OF_MAKEFILES")
        self.assertEqual({k: (v, after.get(k)) for k, v in before.items() if after.get(k) != v and k not in counted}, {})
        added = after.keys() - before.keys() - {"CMAKE_HAVE_LIBC_PTHREAD", "CMAKE_PREFIX_PATH"}
        self.assertEqual([k for k in added if re.match("CMAKE_|CPACK_|BUILD_", k) or re.search("(?i)grpc|protobuf|postgres|gtest|benchmark", k)], [])
        own = [run("ninja", "-C", b, "-t", "commands", "own").replace(str(b), "BUILD") for b in (alone, build)]
        self.assertEqual(*own)
        self.assertFalse((build / "compile_commands.json").exists())
        self.assertEqual([test["name"] for test in json.loads(run("ctest", "--test-dir", build, "--show-only=json-v1"))["tests"]], ["own"])
        run("ninja", "-C", build, "own")
        run("cmake", "--install", build, "--prefix", build / "installed")
        self.assertEqual([p.name for p in (build / "installed").rglob("*") if p.is_file()], ["own"])

    def assert_only_the_library(self, build, expected=LIBRARIES):
        commands = run("ninja", "-C", build, "-t", "commands", "all")
        self.assertEqual(set(re.findall(r"\blibmainstay\w+\.a", commands)), expected)
        self.assertEqual(set(re.findall(r" -o (\S+)(?<!\.o) ", commands)) - {"five_lines", "former_kube"}, {"own", "consumer"})
        self.assertEqual([line for line in commands.splitlines() if re.search("-Werror|ccache|-fuse-ld", line) and "five" not in line], [])

    def assert_five_lines_run(self, build):
        """Without a cluster; test_worker.py has one."""
        run("cmake", "--build", build, "--target", "five_lines")
        said = subprocess.run([build / "five_lines"], env=stranger.ENVIRONMENT, capture_output=True, text=True, timeout=30, check=False).stderr
        self.assertRegex(said, "not running in a Kubernetes pod.*set KUBECONFIG")

    def assert_programs_run(self, build):
        run("cmake", "--build", build)
        self.assert_five_lines_run(build)
        self.assert_fails_over(build / "consumer")

    def assert_fails_over(self, consumer):
        lock, acts = tempfile.mkdtemp(dir=self.base), self.base / "acts"
        acts.write_bytes(b"")

        def start(name):
            with acts.open("ab") as out:
                process = self.enterContext(subprocess.Popen([consumer, lock, name], stdout=out, stderr=subprocess.DEVNULL))
            self.addCleanup(process.kill)
            return process

        def await_acts(name, count):
            deadline = time.monotonic() + 30
            while acts.read_text(encoding="utf-8").count(f"{name} works in epoch") < count:
                self.assertLess(time.monotonic(), deadline, f"{name} does not lead")
                time.sleep(0.05)

        first = start("a")
        await_acts("a", 1)
        start("b")
        await_acts("a", 50)  # for a second beside b
        first.kill()
        await_acts("b", 1)
        terms = [term for term, _ in itertools.groupby(re.findall(r"^(\w) works in epoch (\d+)\n", acts.read_text(encoding="utf-8"), re.M))]
        self.assertEqual([name for name, _ in terms], ["a", "b"])
        self.assertLess(int(terms[0][1]), int(terms[1][1]))


class Package(Way):
    def setUp(self):
        super().setUp()
        self.prefix = stranger.install(self.base)
        self.path = f"-DCMAKE_PREFIX_PATH={self.prefix}"

    def test_a_moved_package_has_everything(self):
        build = self.configure("package", self.path, self.five)
        self.assert_parent_unchanged(build)
        self.assert_five_lines_run(build)
        for file in self.prefix.rglob("*.cmake"):
            # A checkout in /mainstay is not named by ${_IMPORT_PREFIX}/include/mainstay.
            self.assertNotIn(str(stranger.ROOT), re.sub(r"\$\{\w+\}[\w/]*", "", file.read_text(encoding="utf-8")), file)

    def test_only_the_elector_needs_openssl(self):
        self.configure("package", self.path, *NO_KUBE)
        with self.assertRaisesRegex(RuntimeError, r"libssl-dev"):
            run("cmake", "-S", stranger.ROOT / "examples/worker", "-B", self.base / "worker", self.path, *NO_KUBE)


class Configured(Way):
    def test_add_subdirectory_changes_nothing(self):
        build = self.configure("subdirectory", f"-DFROM={stranger.ROOT}", self.five)
        self.assert_parent_unchanged(build)
        self.assert_only_the_library(build)

    def test_lease_alone_needs_no_more_packages(self):
        build = self.configure("subdirectory", f"-DFROM={stranger.ROOT}", *NO_KUBE)
        self.assertRegex(self.output, "mainstay::elector .* left out.*libssl-dev.*libboost-dev.*libyaml-cpp-dev")
        self.assert_only_the_library(build, {"libmainstay_base.a", "libmainstay_election.a", "libmainstay_lease.a"})


class Compiled(Way):
    def test_fetch_content_from_a_git_url(self):
        optimised = "-DCMAKE_BUILD_TYPE=RelWithDebInfo"  # the slowest to compile
        build = self.configure("fetch", f"-DFROM={self.fetched()}", self.five, optimised)
        self.assert_parent_unchanged(build, optimised)
        self.assert_only_the_library(build)
        before = cpu_seconds()
        run("cmake", "--build", build, "--target", "mainstay_elector")
        took = cpu_seconds() - before
        print(f"the library took {took:.0f} s of CPU")
        self.assert_programs_run(build)
        self.assertLessEqual(took, 60)

    def use_debians_tools(self):
        """The released versions asked for no newer compiler and CMake than these."""
        self.enterContext(unittest.mock.patch.dict(stranger.ENVIRONMENT, PATH="/usr/bin"))

    def test_add_subdirectory_with_former_options_and_tools(self):
        self.use_debians_tools()
        off = [f"-DMAINSTAY_{name}=OFF" for name in ("TESTS", "AGENT", "RPC", "WERROR")]
        build = self.configure("subdirectory", f"-DFROM={self.sources()}", self.five, *off, "-DMAINSTAY_STATIC=ON", "-DMAINSTAY_INSTALL=ON")
        self.assert_programs_run(build)
        self.assertNotRegex(run("ldd", build / "five_lines"), "absl|ssl|yaml")
        run("cmake", "--install", build, "--prefix", self.base / "installed")
        self.assertEqual({p.name for p in (self.base / "installed").rglob("*.a")}, LIBRARIES)
        run("cmake", "--build", build, "--target", "mainstay-shim", "mainstay_shim")

    def test_former_programs_and_tools_with_the_package(self):
        prefix = stranger.install(self.base)
        self.use_debians_tools()
        self.assert_programs_run(self.configure("package", f"-DCMAKE_PREFIX_PATH={prefix}", self.five))

    def test_a_parent_can_still_ask_for_the_agent(self):
        build = self.configure("subdirectory", f"-DFROM={stranger.ROOT}", "-DMAINSTAY_REQUIRE_AGENT=ON")
        self.assertIn("libmainstay_rpc.a", run("ninja", "-C", build, "-t", "commands", "mainstay/agent/mainstay"))


if __name__ == "__main__":
    unittest.main()
