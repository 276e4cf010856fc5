#!/usr/bin/env python3
"""A package for Debian 12 and 13: image and command line have the libraries of 13, and run on this machine, on Debian 11 and without any glibc."""
import json
import os
import re
import sys
import unittest

from packaged import NATIVE, VERSION, FailoverCase, as_build, files_with, images, output, package, scratch, unpack
import debian_root
import test_portable
from base import main

OUT = IMAGE = None


def setUpModule():
    global OUT, IMAGE
    if why := "another Debian needs root" if debian_root.SUDO else debian_root.cannot():
        print(why)
        sys.exit(3)
    OUT = package("--debian", "12,13", "--arch", NATIVE, "--only", "image,cli,deb,library,sbom")
    IMAGE = images(OUT)[NATIVE][1]
    test_portable.prepare(OUT)


def listed(system):
    return {p["name"]: p["versionInfo"] for p in json.loads((OUT / f"mainstay-agent-{VERSION}-{system}-{NATIVE}.spdx.json").read_text())["packages"]}


def unpack_deb(release):
    tree = scratch()
    output("dpkg-deb", "--extract", OUT / f"mainstay_{VERSION}+deb{release}_{NATIVE}.deb", tree)
    return tree


class Files(unittest.TestCase):
    def test_each_debian_has_a_package_a_library_and_an_sbom(self):
        names = {f"mainstay-agent-{VERSION}.oci.tar", f"mainstay-cli-{VERSION}-linux-{NATIVE}.tar.gz"}
        for release, system in (("12", "debian12"), ("13", "linux")):
            names |= {f"mainstay_{VERSION}+deb{release}_{NATIVE}.deb", f"mainstay-library-{VERSION}-debian{release}-{NATIVE}.tar.gz",
                      f"mainstay-agent-{VERSION}-{system}-{NATIVE}.spdx.json"}
        self.assertEqual(set(os.listdir(OUT)), {*names, "SHA256SUMS"})
        self.assertEqual(set(output("sha256sum", "--strict", "-c", "SHA256SUMS", cwd=OUT).splitlines()), {f"{name}: OK" for name in names})

    def test_each_program_has_the_openssl_of_its_debian(self):
        new, old = (listed(system)["libssl-dev"].partition("-")[0] for system in ("linux", "debian12"))
        self.assertEqual((new[:4], old[:4]), ("3.5.", "3.0."))
        command_line = unpack(OUT / f"mainstay-cli-{VERSION}-linux-{NATIVE}.tar.gz")
        for root, version in ((IMAGE, new), (command_line, new), (unpack_deb(13) / "usr", new), (unpack_deb(12) / "usr", old)):
            self.assertEqual(files_with(version + "\0", root / "bin"), [str(root / "bin/mainstay")])
        self.assertIn('VERSION_ID="13"', (IMAGE / "etc/os-release").read_text())

    def test_each_package_fits_its_debian(self):
        for release, glibc, postgresql in ((12, (2, 36), 15), (13, (2, 41), 17)):
            needs = output("dpkg-deb", "--field", OUT / f"mainstay_{VERSION}+deb{release}_{NATIVE}.deb", "Depends")
            self.assertLessEqual(tuple(map(int, re.search(r"libc6 \(>= (\d+)\.(\d+)", needs).groups())), glibc)
            self.assertIn(f"bin_dir: /usr/lib/postgresql/{postgresql}/bin\n", (unpack_deb(release) / "usr/share/doc/mainstay/examples/postgresql.yaml").read_text())


class CopyOfTheCheckout(unittest.TestCase):
    def test_only_what_differs_is_newer_than_the_last_build(self):
        first, second, copy = scratch(), scratch(), scratch()
        for root, files in ((first, {"a/same.cc": "1", "a/changed.cc": "1", "a/gone.cc": "1"}), (second, {"a/same.cc": "1", "a/changed.cc": "2", "build/own.o": ""}),
                            (copy, {"build/kept.o": ""})):
            for name, text in files.items():
                (root / name).parent.mkdir(exist_ok=True)
                (root / name).write_text(text)
                os.utime(root / name, (1, 1))
            (root / "link").symlink_to(root.name)
        debian_root.mirror(first, copy)
        for path in (copy / "a").iterdir():
            os.utime(path, (2, 2))
        debian_root.mirror(second, copy)
        self.assertEqual({str(path.relative_to(copy)): (path.read_text(), path.stat().st_mtime > 2) for path in copy.rglob("*") if path.is_file()},
                         {"a/same.cc": ("1", False), "a/changed.cc": ("2", True), "build/kept.o": ("", False)})
        self.assertEqual(os.readlink(copy / "link"), second.name)


class Image(FailoverCase):
    OPTIONS = {"n": 3, "profile": "fast"}

    def test_its_programs_fail_over(self):
        self.fail_over()

    @classmethod
    def setUpClass(cls):
        (loader,), (libc,) = IMAGE.glob("lib*/ld-linux*"), IMAGE.glob("lib/*/libc.so.6")
        cls.OPTIONS["build"] = as_build([loader, "--library-path", libc.parent, IMAGE / "bin/mainstay"], [IMAGE / "bin/mainstay-shim"])


class CommandLine(test_portable.Portable):
    pass


if __name__ == "__main__":
    main()
