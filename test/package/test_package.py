#!/usr/bin/env python3
"""`./dev package` for this machine's architecture: its folder, what scanners find, and the library."""
import dataclasses
import json
import os
import pathlib
import shutil
import ssl
import unittest

from packaged import DEBIAN, NATIVE, ROOT, VERSION, files_with, images, output, package, run, scratch, unpack
import conda
import notices
import programs
import reproduce
import standin
import sysroot
import target

BUILD = ROOT / "build" / "release"
PLATFORM = f"{VERSION}-linux-{NATIVE}"
LIBRARY = f"mainstay-library-{VERSION}-debian{DEBIAN}-{NATIVE}.tar.gz"
OUT = None


def setUpModule():
    global OUT
    OUT = package("--arch", NATIVE)


def listed():
    """{package: version} of the SBOM."""
    return {p["name"]: p["versionInfo"] for p in json.loads((OUT / f"mainstay-agent-{PLATFORM}.spdx.json").read_text())["packages"] if p["name"] != "mainstay"}


def listed_of_debian():
    others = {p.name for p in notices.linked(BUILD) if p.origin != "deb"}
    return {name: version for name, version in listed().items() if name not in others}


class Folder(unittest.TestCase):
    def test_all_files_and_their_checksums(self):
        names = {f"mainstay-agent-{VERSION}.oci.tar", f"mainstay_{VERSION}+deb{DEBIAN}_{NATIVE}.deb", f"mainstay-cli-{PLATFORM}.tar.gz", LIBRARY,
                 f"mainstay-manual-{VERSION}.tar.gz", f"mainstay-agent-{PLATFORM}.spdx.json",
                 *(f"{chart}-{VERSION}.tgz" for chart in ("postgresql", "redis", "rabbitmq", "coordinator", "mainstay"))}
        self.assertEqual(set(os.listdir(OUT)), {*names, "SHA256SUMS"})
        self.assertEqual(set(output("sha256sum", "--strict", "-c", "SHA256SUMS", cwd=OUT).splitlines()), {f"{name}: OK" for name in names})

    def test_umask_and_time_zone_change_nothing_and_a_changed_byte_is_found(self):
        again = package("--arch", NATIVE, umask=0o077, env={**os.environ, "TZ": "XXX-13"})
        self.assertEqual(reproduce.differences(OUT, again), [])
        with open(again / f"redis-{VERSION}.tgz", "ab") as f:
            f.write(b"\0")
        self.assertEqual(reproduce.differences(OUT, again), [f"redis-{VERSION}.tgz"])

    def test_the_next_package_replaces_this_one_and_nothing_else(self):
        out = scratch()
        shutil.copytree(OUT, out, dirs_exist_ok=True)
        (out / "notes.txt").write_text("mine")
        output(ROOT / "dev", "package", "--only", "charts", "--out", out)
        self.assertEqual({name for name in os.listdir(out) if not name.endswith(".tgz")}, {"notes.txt", "SHA256SUMS"})

    def test_wrong_usage_names_value_and_remedy(self):
        for words, environment, text in ((["--arch", "x86_64"], {}, "'x86_64'; give some of amd64,arm64"), (["--only", "cli,rpm"], {}, "'rpm'; give some of image,"),
                                         (["--debian", "trixie"], {}, "'trixie'; give some of 12,13"),
                                         (["--out", ROOT / "LICENSE"], {}, "LICENSE is a file"), ([], {"SOURCE_DATE_EPOCH": "today"}, "'today'")):
            done = run(ROOT / "dev", "package", *words, env={**os.environ, **environment})
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(text, done.stderr)

    def test_nothing_of_this_machine(self):
        root = images(OUT)[NATIVE][1]
        for folder in (root, *map(unpack, OUT.glob("*.tar.gz"))):
            self.assertEqual(files_with(f"{ROOT}/", folder), [])
        trusted = ssl.create_default_context(cafile=root / "etc/ssl/certs/ca-certificates.crt").get_ca_certs(binary_form=True)
        self.assertEqual(set(trusted), {ssl.PEM_cert_to_DER_cert(path.read_text()) for path in pathlib.Path("/usr/share/ca-certificates/mozilla").iterdir()})

    def test_a_program_builds_with_the_library_wherever_it_is_unpacked(self):
        prefix, build = unpack(OUT / LIBRARY), scratch()
        output("cmake", "-G", "Ninja", "-S", ROOT / "test/install/consumer", "-B", build, f"-DCMAKE_PREFIX_PATH={prefix}")
        self.assertIn(f"{prefix}/", output("ninja", "-v", "-C", build))


class Materials(unittest.TestCase):
    def test_every_header_that_was_compiled_is_of_a_listed_library(self):
        objects = [name for name in output("ninja", "-C", BUILD, "-t", "inputs", "agent/mainstay").split() if name.endswith((".o", ".gch"))]
        headers = {os.path.realpath(word) for word in set(output("ninja", "-C", BUILD, "-t", "deps", *objects).split()) if word.startswith("/usr/")}
        owners = {line.partition(":")[0] for line in output("dpkg", "-S", *headers).splitlines()} - {"linux-libc-dev"}  # the kernel's interface: no code
        self.assertGreater(len(owners), 15)
        sources = set(output("dpkg-query", "-W", "-f", "${source:Package}\n", *owners).split())
        self.assertEqual(sources - {p.source for p in notices.linked(BUILD) if p.name in listed()}, set())
        self.assertEqual(set(listed_of_debian()) - set(sysroot.libraries()), {"ca-certificates", "prometheus-cpp"}, "--update would leave these out")

    def test_the_listed_openssl_is_the_one_in_the_program(self):
        programs_ = images(OUT)[NATIVE][1] / "bin"
        self.assertEqual(files_with(listed()["libssl-dev"].partition("-")[0] + "\0", programs_), [str(programs_ / "mainstay")])

    def test_the_listed_runtime_is_that_of_the_compiler(self):
        version, root = output("g++", "-dumpfullversion").strip(), images(OUT)[NATIVE][1]
        runtime = {name: number.partition("-")[0] for name, number in listed().items() if name.startswith(("libgcc", "libstdc"))}
        self.assertEqual(list(runtime.values()), [version, version], runtime)
        for text in ("GCC RUNTIME LIBRARY EXCEPTION", "The licence GPL-3\n", *runtime):
            self.assertTrue(files_with(text, root), text)

    def test_no_program_needs_the_shared_libraries_of_the_compiler(self):
        made = target.of(BUILD)
        for program, needed in ((target.AGENT, {"libc.so.6", "libm.so.6"}), (target.SHIM, set()), (target.PORTABLE, set())):
            self.assertLessEqual(made.needed(program), needed, program)
            self.assertNotRegex(output("readelf", "-d", BUILD / program), r"\(R(UN)?PATH\)")

    def test_syft_finds_the_same_in_image_and_sbom(self):
        tools = pathlib.Path(standin.cache("syft"))
        if not (tools / "bin/syft").exists():
            if not conda.tool():
                self.skipTest("no micromamba, which fetches syft")
            shutil.rmtree(tools, ignore_errors=True)
            self.assertEqual(conda.install(str(tools), "syft"), "")
        # syft follows no index in an archive, so it gets the index's own list, as from a registry.
        layout = scratch()
        output("tar", "-C", layout, "-xf", OUT / f"mainstay-agent-{VERSION}.oci.tar")
        (index,) = json.loads((layout / "index.json").read_text())["manifests"]
        shutil.copy(layout / "blobs" / index["digest"].replace(":", "/"), layout / "index.json")
        for source in (("scan", "--from", "oci-dir", layout), ("convert", OUT / f"mainstay-agent-{PLATFORM}.spdx.json")):
            report = json.loads(output(tools / "bin/syft", *source, "-o", "syft-json", env={**os.environ, "SYFT_CHECK_FOR_APP_UPDATE": "false"}))
            found = {p["name"]: p for p in report["artifacts"] if p["type"] == "deb"}
            self.assertEqual({name: p["version"] for name, p in found.items()}, listed_of_debian(), source)
            self.assertRegex(found["libssl-dev"]["purl"], rf"^pkg:deb/debian/libssl-dev@.*distro=debian-{DEBIAN}.*upstream=openssl")

    def test_a_library_that_debian_has_replaced_is_named(self):
        (openssl,) = (p for p in notices.linked(BUILD) if p.source == "openssl")
        self.assertRegex("".join(sysroot.outdated([dataclasses.replace(openssl, source_version="3.0.1-1")])), r"^openssl 3\.0\.1-1 \(Debian has 3\.\d+\.")
        self.assertEqual(sysroot.outdated([dataclasses.replace(openssl, source_version="9.0-1")]), [])

    def test_objects_from_before_an_upgrade_are_compiled_again(self):
        build, upgrade = scratch(), sysroot.installed_at("")
        for name, time in (("before.o", upgrade - 1), ("after.o", upgrade + 1)):
            (build / name).touch()
            os.utime(build / name, (time, time))
        programs.forget_older(build, upgrade)
        self.assertEqual(os.listdir(build), ["after.o"])


if __name__ == "__main__":
    unittest.main()
