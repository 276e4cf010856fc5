"""What a suite with real servers imports. A whole suite, in any folder of test/:

    from harness import BOUND, ClusterCase, Failure, main, wait

    class Restart(ClusterCase):  # three members of PostgreSQL in self.c, shared by the tests of the class
        def test_nothing_is_lost(self):
            load = self.start_load()
            member = self.c.primary()
            member.kill_postmaster()
            wait("the server answers", lambda: member.superuser("SELECT 1"), BOUND, ignoring=Failure, describe=self.c.describe)
            self.finish(load)

    if __name__ == "__main__":
        main()

Suites of the other engines import from `harness.redis` or `harness.rabbitmq`, which have BOUND, Failure, main, say and wait too.
Register a suite with mainstay_script_test, which sets PYTHONPATH. By hand, outside test/integration: PYTHONPATH=build/quick/python.
"""
import os
import sys

# The package builds on the modules beside it (procs, workload ...), and may have been found through the link in a build folder.
_BESIDE = os.path.dirname(os.path.dirname(os.path.realpath(__file__)))
if _BESIDE not in sys.path:
    sys.path.append(_BESIDE)

from .running import BOUND, main, say  # noqa: F401
from .waiting import Failure, wait  # noqa: F401

_WITH_PSYCOPG2 = ("ADMIN", "APP", "KEEP", "PG_BIN", "Cluster", "ClusterCase", "Late", "Load", "Member", "PortBook", "Session",
                  "has_failed", "names_member", "save_logs", "save_logs_if_failed")


def __getattr__(name):
    """Loads these at their first use, so that the names above need only the standard library."""
    if name not in _WITH_PSYCOPG2:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from . import case, cluster, member
    return next(getattr(module, name) for module in (member, cluster, case) if hasattr(module, name))
