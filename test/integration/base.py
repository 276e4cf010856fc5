"""Where older suites find these. New ones import them from `harness`."""
from harness import BOUND, KEEP, ClusterCase, has_failed, main, save_logs, save_logs_if_failed, say  # noqa: F401
