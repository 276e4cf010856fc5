"""What every suite needs to run, whatever it tests."""
import sys
import time
import unittest

import procs

BOUND = 60  # seconds until there must be a primary again, whatever was done


def say(text):
    print(f"[{time.strftime('%H:%M:%S')}] {text}", file=sys.stderr, flush=True)


def main():
    procs.unwind_on_signals()
    unittest.main(verbosity=1, failfast=False)
