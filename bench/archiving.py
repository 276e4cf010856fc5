"""What `./dev bench` measures of members that archive to MinIO over TLS: memory of the agent, and of the process that makes a base backup."""
import os
import pathlib
import sys
import time
from typing import Callable

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))

import procs
from archive_case import ArchivingCluster, ArchivingMember
from backup_server import TlsMinio
from harness import Failure

# Parts of a backup are 4 MiB when they are compressed: several of them, of what does not compress well.
ROWS = "CREATE TABLE noise AS SELECT i, (SELECT string_agg(md5((i * 16 + j)::text), '') FROM generate_series(1, 16) j) FROM generate_series(1, 200000) i"


def peak_of_backup(member: ArchivingMember, timeout: float) -> float:
    """MiB of a base backup's process."""
    member.superuser(ROWS, "app")
    backup, end, peak = member.begin_archive("backup"), time.monotonic() + timeout, 0
    while backup.poll() is None:
        if time.monotonic() > end:
            backup.kill()
            raise Failure(f"no base backup within {timeout:.0f} s")
        peak = max(peak, procs.peak_kib(backup.pid))
        time.sleep(0.05)
    if backup.returncode:
        raise Failure(f"mainstay backup: exit {backup.returncode}")
    return round(peak / 1024, 1)


def measure(build: str, seconds: int, sample: Callable[[ArchivingCluster, int, str], dict]) -> dict:
    if problem := TlsMinio.install():
        raise Failure(f"archiving needs MinIO: {problem}")
    with ArchivingCluster(3, build=build, storage="directory", lag="10s") as c:
        storage = TlsMinio(pathlib.Path(c.scratch.path, "minio"))
        try:
            storage.start()
            c.overrides.update({f"backup/{key}": value for key, value in storage.settings(c).items()})
            c.start()
            c.prepare()
            primary = c.wait_ready(180)
            c.await_archived()
            time.sleep(5)
            return {**sample(c, seconds, "archiving"), "backup_rss_mib": peak_of_backup(primary, 300)}
        finally:
            storage.stop()
