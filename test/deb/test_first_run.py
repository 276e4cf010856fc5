#!/usr/bin/env python3
"""The README's two commands on a fresh Debian 13: a root file system that has only apt and micromamba, and a copy of this checkout.

MAINSTAY_DEBIAN_ROOT=DIR keeps that system, and a later run goes on with it.
"""
import os
import pathlib
import tempfile
import unittest

from machines import debian_root, run


class FirstRun(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if why := "it needs root" if debian_root.SUDO else debian_root.cannot():
            raise unittest.SkipTest(why)
        folder = os.environ.get("MAINSTAY_DEBIAN_ROOT") or cls.enterClassContext(tempfile.TemporaryDirectory(dir="/var/tmp")) + "/root"
        cls.system = debian_root.System(pathlib.Path(folder).resolve(), "debian13")
        cls.system.provide()
        for words in (["init"], ["add", "-A"], ["commit", "-m", "Copy the checkout"]):  # the linters ask git for the files
            run("git", "-C", cls.system.checkout, "-c", "user.name=test", "-c", "user.email=test@localhost", *words)

    def assert_no_warning(self, log):
        """It has not stopped the user, but it stops CI."""
        lines = (self.system.checkout / "build" / "logs" / log).read_text(errors="replace").splitlines()
        self.assertEqual([line for line in lines if ": warning: " in line], [])

    def test_demo(self):
        print(run(*self.system.argv("./dev", "demo", "--tour"), timeout=1500))
        self.assert_no_warning("build.log")

    def test_tests(self):
        print(run(*self.system.argv("./dev", "test"), timeout=3600))
        self.assert_no_warning("test-build.log")


if __name__ == "__main__":
    unittest.main()
