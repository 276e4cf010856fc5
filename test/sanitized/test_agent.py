#!/usr/bin/env python3
"""The whole agent under AddressSanitizer and UBSan, beside real servers. The preset `asan` leaves out all that needs gRPC or libpq."""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
AGENT = ROOT / "build" / "asan-agent" / "agent" / "mainstay"
# As it is shipped, since it locks all its memory. `asan` has its parsers.
SHIM = pathlib.Path(os.environ.get("MAINSTAY_BUILD", ROOT / "build" / "quick")) / "agent" / "shim"
# Debian's Protobuf and Abseil are not instrumented, so they do not undo what their inline functions poison.
OPTIONS = "allow_user_poisoning=0:detect_container_overflow=0"


class Sanitized(unittest.TestCase):
    def passes(self, script, *cases):
        """A test may get over an agent that dies, so the reports are collected too."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="mainstay-sanitized-")))
        folder.chmod(0o1777)  # agents run as the database's user
        (folder / "agent").mkdir()
        (folder / "agent" / "mainstay").symlink_to(AGENT)
        (folder / "agent" / "shim").symlink_to(SHIM.resolve())
        log = f"log_path={folder}/report"
        environment = {**os.environ, "MAINSTAY_BUILD": str(folder), "ASAN_OPTIONS": f"{OPTIONS}:{log}", "UBSAN_OPTIONS": f"print_stacktrace=1:{log}"}
        done = subprocess.run([sys.executable, "-W", "ignore", ROOT / "test" / script, *cases], env=environment, timeout=900, check=False)
        reports = [path.read_text(errors="replace") for path in sorted(folder.glob("report.*"))]
        self.assertFalse(reports, "\n".join(reports[:3]))
        self.assertEqual(done.returncode, 0)

    def test_conversion(self):
        self.passes("convert/test_values.py")
        self.passes("convert/test_restrictions.py")

    def test_import(self):
        self.passes("integration/managed/test_versions.py")

    def test_major_upgrade(self):
        self.passes("integration/test_upgrade_versions.py", "WayBack.test_undo_and_upgrade_again")

    def test_source_of_postgresql(self):
        self.passes("integration/test_source.py")

    def test_source_of_redis(self):
        self.passes("integration/test_source_redis.py")


if __name__ == "__main__":
    unittest.main()
