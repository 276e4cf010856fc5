"""What the tests of Redis' backups have in common. Each case makes its own clusters, because an archive remembers all that happened."""
import contextlib
import time
import unittest

from base import has_failed, save_logs_if_failed, say
from redis_archive import RecordingCluster
from redis_harness import server_version
from redis_history import Writer

HAS_STREAM = server_version() >= [7]
needs_stream = unittest.skipUnless(HAS_STREAM, "Redis 6.2 has snapshots only")


class RecordingCase(unittest.TestCase):
    def run(self, result=None):
        self.clusters, self.volumes = [], contextlib.ExitStack()  # volumes outlast the clusters
        self.addCleanup(self.volumes.close)
        self.addCleanup(self.close, time.monotonic())  # so it runs after the test's own
        return super().run(result)

    def close(self, began):
        for number, c in enumerate(self.clusters):
            save_logs_if_failed(self, c, str(number))
            c.close()
        say(f"{self.id()}: {'FAILED' if has_failed(self) else 'ended'} after {time.monotonic() - began:.1f} s")

    def cluster(self, n=3, kind=RecordingCluster, **options):
        """Not started yet."""
        self.clusters.append(kind(n, **options))
        return self.clusters[-1]

    def recording(self, n=3, **options):
        """A cluster that has its first snapshot."""
        c = self.cluster(n, **options).start()
        c.ready()
        c.claimed(0)
        return c

    def writer(self, c, **options):
        writer = Writer(c, self._testMethodName, **options)
        self.addCleanup(writer.stop)
        writer.writes(20)
        return writer

    def fill(self, c):
        """Random writes; returns the digest after them."""
        writer = self.writer(c, pause=0.001)
        writer.writes(100)
        writer.stop()
        return c.primary().digest()

    def refused(self, out, pattern):
        self.assertGreater(out.returncode, 0, out.stdout + out.stderr)
        self.assertRegex(out.stdout + out.stderr, pattern)

    def status_says(self, c, text):
        c.wait(f"status says '{text}'", lambda: text in " ".join((c.primary() or c.members[0]).ctl("status", "--check=all", check=False).stdout.split()),
               2 * c.bound, 0.3)

    def without_gap(self, c, writer, since, count=8):
        """One range reaches from that time to the present, and times all over it are restored right."""
        writer.writes(20)
        first, last = c.claimed(time.time())
        self.assertLessEqual(first, since, c.archive_status())
        self.assertFalse(c.archive_status().get("gap"))
        self.assertTrue(any(a <= since and last <= b for a, b in c.ranges()), c.listed())
        for i in range(count + 1):
            c.compare(writer.history, since + (last - since) * i / count)
