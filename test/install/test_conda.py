#!/usr/bin/env python3
"""The agent, built in build/conda with conda-forge's gRPC, Protobuf and Abseil, as docs/RELEASING.md says.

The libraries are the newest of the first run on this machine. To get newer ones, remove their folder from the cache (versions.py).
"""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "test" / "integration"))
import conda  # noqa: E402
import versions  # noqa: E402

BUILD = ROOT / "build" / "conda"
PREFIX = pathlib.Path(versions.CACHE, "grpc")
# zlib only so that CMake and the loader agree on one: gRPC brings the library without its headers.
PACKAGES = ("libgrpc", "libprotobuf", "libabseil", "zlib")
NO_SCALE = ("-LE", "^scale$")  # those are for optimised builds
CORES = len(os.sched_getaffinity(0))


def run(*argv):
    done = subprocess.run(argv, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
                          timeout=1700, check=False)
    if done.returncode:
        raise AssertionError(f"{' '.join(map(str, argv))} ended with {done.returncode}:\n{done.stdout[-20000:]}")
    return done.stdout


def ctest(pattern, *options):
    return run("ctest", "--test-dir", BUILD, "--output-on-failure", "--no-tests=error", "-R", pattern, *options)


def fetch():
    if (PREFIX / "complete").exists():
        return
    if not conda.tool():
        raise unittest.SkipTest("the libraries come from conda-forge: install micromamba")
    for folder in (PREFIX, BUILD):  # packaged files have old dates, so ninja would keep what it built with others
        shutil.rmtree(folder, ignore_errors=True)
    if problem := conda.install(str(PREFIX), *PACKAGES):
        raise unittest.SkipTest(problem)
    (PREFIX / "complete").touch()


class Conda(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        fetch()
        print(*(path.stem for name in PACKAGES for path in PREFIX.glob(f"conda-meta/{name}-*")), flush=True)
        run("cmake", "--preset", "quick", "-B", BUILD, f"-DCMAKE_PREFIX_PATH={PREFIX}", "-DMAINSTAY_STATIC=OFF", "-DMAINSTAY_WERROR=OFF")
        units = set(re.findall(r"Test +#\d+: (\w+)", ctest("^unit_", *NO_SCALE, "-N")))
        targets = set(re.findall(r"^(\w+): phony$", run("ninja", "-C", BUILD, "-t", "targets", "all"), re.M))  # a script has none
        run("nice", "ninja", "-C", BUILD, f"-j{CORES}", "mainstay", "mainstay-shim", *sorted(units & targets))

    def test_the_agent_loads_these_libraries_and_none_of_the_systems(self):
        loaded = re.findall(r"^\s*lib(grpc|protobuf|absl)\S* => (\S+)", run("ldd", BUILD / "agent" / "mainstay"), re.M)
        self.assertEqual({name for name, _ in loaded}, {"grpc", "protobuf", "absl"})
        self.assertEqual({pathlib.Path(path).resolve().parent for _, path in loaded}, {(PREFIX / "lib").resolve()})

    def test_unit_tests(self):
        ctest("^unit_", *NO_SCALE, f"-j{CORES + 2}")

    def suite(self, name):
        if "***Skipped" in ctest(f"^{name}$"):
            self.skipTest(f"this machine cannot run {name}")

    def test_a_failover_with_certificates_that_change(self):
        self.suite("integration_tls")

    def test_names_in_the_hosts_file(self):
        self.suite("integration_hosts_file")


if __name__ == "__main__":
    unittest.main()
