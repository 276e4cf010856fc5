#!/usr/bin/env python3
"""The Debian package as a file: what it holds, what lintian says, and that it comes out the same twice."""
import os
import pathlib
import re
import tempfile
import unittest
import unittest.mock

import debs
from machines import run


class Contents(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="mainstay-deb-")))
        cls.package = debs.make(cls.folder)
        cls.tree = cls.folder / "tree"
        run("dpkg-deb", "--extract", cls.package, cls.tree)

    def man(self, name):
        return " ".join(run("env", "MANWIDTH=200", "man", "--local-file", self.tree / f"usr/share/man/man1/{name}.1.gz").split())

    def test_lintian_is_content(self):
        said = run("lintian", "--allow-root", "--fail-on", "error,warning", self.package, timeout=600)
        self.assertNotRegex(said, r"(?m)^[EW]:")

    def test_the_same_bytes_later_elsewhere_and_under_another_umask(self):
        self.addCleanup(os.umask, os.umask(0o077))
        with unittest.mock.patch.dict(os.environ, TZ="Asia/Tokyo", LC_ALL="C", SOURCE_DATE_EPOCH="1", DEBEMAIL="x@example.com"):
            again = debs.make(self.folder / "again")
        self.assertTrue(again.read_bytes() == self.package.read_bytes())

    def test_a_build_for_another_architecture_is_refused(self):
        with self.assertRaisesRegex(RuntimeError, f"are for {debs.ARCH}, not for"):
            debs.make(self.folder, arch="arm64" if debs.ARCH == "amd64" else "amd64")

    def test_the_man_pages_have_every_command_and_option(self):
        """The completion is the witness: it reads the program's grammar, not its --help."""
        def offered(*words):
            return [line.split("\t") for line in run(self.tree / "usr/bin/mainstay", "__complete", "--", *words).splitlines() if "\t" in line]

        def check(*words):
            for option, text in offered(*words, "--"):
                if option != "--help":
                    self.assertRegex(page, rf"{option}\b\S*( \S+){{0,2}} {re.escape(text.replace('`', ''))}", words)
            for command, _ in offered(*words, ""):
                self.assertIn(" ".join(["mainstay", *words, command]), page)
                checked.append(command)
                check(*words, command)

        page, checked = self.man("mainstay"), []
        check()
        self.assertGreater(len(checked), 45)
        self.assertIn("4 No agent answers", page)
        options = re.findall(r"(?m)^  (--[\w-]+) ", run(self.tree / "usr/bin/mainstay-shim", "--help"))
        self.assertGreater(len(options), 15)
        self.assertEqual([option for option in options if option not in self.man("mainstay-shim")], [])

    def test_the_proto_files_compile(self):
        protos = sorted(path.name for path in (debs.ROOT / "proto/mainstay/v1").glob("*.proto"))
        run("protoc", f"-I{self.tree}/usr/share/mainstay/proto", "-I/usr/include", f"-o{self.folder}/api.binpb", *(f"mainstay/v1/{name}" for name in protos))

    def test_the_copyright_names_what_is_linked_in(self):
        text = (self.tree / "usr/share/doc/mainstay/copyright").read_text()
        for library in ("libssl-dev", "libgrpc-dev", "libpq-dev", "libzstd-dev", "prometheus-cpp", "libgcc", "libstdc"):
            self.assertIn(library, text)


if __name__ == "__main__":
    unittest.main()
