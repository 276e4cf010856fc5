#!/usr/bin/env python3
"""What is cross-built for arm64, under qemu: the image's programs through a failover, and the unit tests in which the architecture matters."""
import concurrent.futures
import json
import os
import re
import sys
import unittest

from packaged import DEBIAN, NATIVE, ROOT, VERSION, FailoverCase, as_build, files_with, images, output, package, unpack
from base import main, say
from programs import SYSROOT

BUILD = ROOT / "build" / "arm64"
# Checksums, binary formats, parsers (char is unsigned there), atomics and system calls.
UNITS = ("unit_base", "unit_record", "unit_election", "unit_lease", "unit_net", "unit_shim", "unit_engine_postgres", "unit_backup", "unit_erlang_text",
         "unit_sentinel", "unit_rpc_wire")
# Those start their own program again, which qemu cannot do unless it is registered with the whole machine's kernel.
OPTIONS = ("--gtest_brief=1", "--gtest_filter=-ElectorProcesses.*")
OUT = IMAGES = None


def setUpModule():
    global OUT, IMAGES
    OUT = package()
    IMAGES = images(OUT)


class Files(unittest.TestCase):
    def test_one_index_has_both(self):
        self.assertEqual(list(IMAGES), ["amd64", "arm64"])
        self.assertEqual(IMAGES["amd64"][0]["config"], IMAGES["arm64"][0]["config"])

    def test_all_code_is_for_arm64_and_for_pages_of_64_kib(self):
        folders = [IMAGES["arm64"][1], *(unpack(OUT / f"mainstay-{name}-arm64.tar.gz") for name in (f"cli-{VERSION}-linux", f"library-{VERSION}-debian{DEBIAN}"))]
        for folder in folders:
            self.assertEqual(files_with(f"{ROOT}/", folder), [])
            headers = output("readelf", "-hlW", *files_with("\x7fELF\2\1\1", folder))
            self.assertEqual(set(re.findall(r"Machine: +(.*)", headers)), {"AArch64"})
            self.assertLessEqual(set(re.findall(r"(?m)^ +LOAD .* (\w+)$", headers)), {"0x10000"})
        self.assertEqual(output("dpkg-deb", "--field", OUT / f"mainstay_{VERSION}+deb{DEBIAN}_arm64.deb", "Architecture"), "arm64\n")

    def test_the_sbom_names_what_was_linked(self):
        listed = {p["name"]: p["versionInfo"] for p in json.loads((OUT / f"mainstay-agent-{VERSION}-linux-arm64.spdx.json").read_text())["packages"]}
        self.assertTrue(files_with(listed["libssl-dev"].partition("-")[0] + "\0", IMAGES["arm64"][1] / "bin"))
        gcc = output("aarch64-linux-gnu-g++", "-dumpversion").strip()
        self.assertEqual({name for name in listed if name.startswith(("libgcc", "libstdc"))}, {f"libgcc-{gcc}-dev", f"libstdc++-{gcc}-dev"})
        link = output("ninja", "-C", BUILD, "-t", "commands", "agent/mainstay-portable").splitlines()[-1].split()
        for name in ("libc.a", "libstdc++.a", "libgcc_eh.a"):  # not the cross compiler's own
            path = output("aarch64-linux-gnu-g++", *(word for word in link if word.startswith(("-B", "--sysroot"))), f"-print-file-name={name}")
            self.assertTrue(path.startswith(f"{SYSROOT}/"), path)

    def test_the_command_line_needs_no_libraries(self):
        self.assertIn(VERSION, output("qemu-aarch64", unpack(OUT / f"mainstay-cli-{VERSION}-linux-arm64.tar.gz") / "bin/mainstay", "--version"))


class Units(unittest.TestCase):
    @staticmethod
    def emulated(name):
        (program,) = (path for path in (BUILD / "test").rglob(name) if path.is_file())
        return output("qemu-aarch64", "-L", SYSROOT, program, *OPTIONS, cwd=ROOT, timeout=600)

    def test_they_pass(self):
        output(ROOT / "dev", "build", "arm64", *UNITS, timeout=1800)
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))))
        for name, run in [(name, pool.submit(self.emulated, name)) for name in UNITS]:
            with self.subTest(name):
                passed = re.findall(r"\[  PASSED  \] ([1-9]\d*) test", run.result())
                say(f"{name}: {passed[-1]} passed")


class Failover(FailoverCase):
    """The databases are this machine's."""

    @classmethod
    def setUpClass(cls):
        root = IMAGES["arm64"][1]
        # By the image's loader: with -L, qemu would also give them the image's /etc/passwd.
        agent = ["qemu-aarch64", root / "lib/ld-linux-aarch64.so.1", "--library-path", root / "lib/aarch64-linux-gnu", root / "bin/mainstay"]
        cls.OPTIONS = {"n": 3, "build": as_build(agent, ["qemu-aarch64", root / "bin/mainstay-shim"])}

    def test_no_write_is_lost(self):
        self.fail_over()


if __name__ == "__main__":
    if NATIVE != "amd64":
        print("only amd64 cross-builds; here ./dev test tests the native programs")
        sys.exit(3)
    main()
