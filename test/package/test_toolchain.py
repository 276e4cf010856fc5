#!/usr/bin/env python3
"""cmake/deps/toolchain.sh with imitated tools and an imitated micromamba. The suites of another Debian fetch the real ones."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PYTHON = (ROOT / ".python-version").read_text().strip()
# It notes its arguments, and makes an environment that has CMake.
MICROMAMBA = """echo "$*" >>"$0.calls"
while [ "$1" != --prefix ]; do shift; done
mkdir -p "$2/bin"
for name in cmake ctest; do printf '#!/bin/sh\\necho cmake version 4.4.1\\n' >"$2/bin/$name"; chmod +x "$2/bin/$name"; done
"""


class Toolchain(unittest.TestCase):
    def setUp(self):
        self.path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="mainstay toolchain-")))
        self.folder = self.path / "toolchain"
        for name in ("bash", "chmod", "dirname", "flock", "ln", "mkdir", "rm", "tail", "timeout"):
            (self.path / name).symlink_to(shutil.which(name))

    def imitate(self, script, *names):
        for name in names:
            (self.path / name).write_text(f"#!/bin/sh\n{script}\n")
            (self.path / name).chmod(0o755)

    def imitate_gcc(self, version):
        self.imitate(f"echo 'gcc (Debian {version}-1) {version}'; echo 'Copyright (C) Free Software Foundation, Inc.'", "c++", "cc", "g++", "gcc")

    def provide(self, *tools):
        """(status, all that it printed)"""
        done = subprocess.run([ROOT / "cmake/deps/toolchain.sh", self.folder, *tools], env={"PATH": str(self.path)}, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
        return done.returncode, done.stdout

    def assert_refused(self, tool, reason):
        status, said = self.provide(tool)
        self.assertEqual(status, 1, said)
        self.assertRegex(said, rf"\Atoolchain: {reason}\. Put .* on the PATH, or install micromamba.*\n\Z")

    def test_it_is_silent_and_writes_nothing_when_the_tools_are_there(self):
        self.imitate(f"echo Python {PYTHON}.0", f"python{PYTHON}")
        for gcc, cmake in (("16.1.0", "4.4.0"), ("17.1.0", "4.10.0"), ("16.2.0", "5.0.0-rc1")):
            self.imitate_gcc(gcc)
            self.imitate(f"echo cmake version {cmake}", "cmake", "ctest")
            self.assertEqual(self.provide("gcc", "cmake", "python"), (0, ""))
        self.assertFalse(self.folder.exists())

    def test_a_refusal_names_both_versions_and_both_remedies(self):
        self.assert_refused("gcc", r"GCC 16 is needed, but the PATH has no c\+\+")
        self.imitate_gcc("12.2.0")
        self.assert_refused("gcc", r"GCC 16 is needed, but .*/c\+\+ is version 12.2.0")
        self.imitate_gcc("16.2.0")
        self.imitate("echo Debian clang version 22.1.8", "cc")
        self.assert_refused("gcc", "GCC 16 is needed, but .*/cc is Debian clang version 22.1.8")
        self.imitate("echo cmake version 4.3.9", "cmake", "ctest")
        self.assert_refused("cmake", "CMake 4.4 is needed, but .*/cmake is version 4.3.9")
        self.imitate("echo pyenv: command not found >&2; exit 127", f"python{PYTHON}")
        self.assert_refused("python", f"Python {PYTHON} is needed, but .* does not run")
        self.assertEqual(self.provide("rust")[0], 2)

    def test_a_failed_or_interrupted_installation_is_repeated_and_a_whole_one_is_not(self):
        for ending, status in (("exit 1", 1), ("read -r _ _ _ script _ </proc/$PPID/stat; kill -TERM $script", 130)):
            self.imitate(MICROMAMBA + ending, "micromamba")
            self.assertEqual(self.provide("cmake")[0], status)
            self.assertEqual(list((self.folder / "bin").iterdir()), [])
        self.imitate(MICROMAMBA, "micromamba")
        self.assertEqual(self.provide("cmake")[0], 0)
        self.assertEqual(self.provide("cmake"), (0, ""))
        calls = (self.path / "micromamba.calls").read_text().splitlines()
        self.assertEqual([call.endswith(" --override-channels -c conda-forge cmake=4.4") for call in calls], [True] * 3)


if __name__ == "__main__":
    unittest.main()
