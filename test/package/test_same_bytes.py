#!/usr/bin/env python3
"""Two builds give the same bytes: the second one in another folder, later, with another umask and without the compiler cache."""
import unittest

from packaged import NATIVE, ROOT, output, scratch


class SameBytes(unittest.TestCase):
    def test_of_this_architecture(self):
        printed = output(ROOT / "dev", "package", "--arch", NATIVE, "--reproduce", "--out", scratch(), timeout=3400)
        self.assertIn("The second build gave the same bytes in all 11 files.", printed)


if __name__ == "__main__":
    unittest.main()
