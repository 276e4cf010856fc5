"""A volume for each member, whose operations and bytes a second can be limited, as a cloud does when the burst credits are used up.

The volumes are loop devices, and the limits those of a cgroup that this process joins, so they hold for all that it starts afterwards. With cgroups
of version 1 the kernel's background writeback escapes them; what a process reads or syncs does not.
"""
import os
import time

import disks
from harness import Failure

VERSION_1 = "/sys/fs/cgroup/blkio"


def put(path: str, text: str) -> None:
    with open(path, "w", encoding="ascii") as f:
        f.write(text)


class ThrottledVolumes:
    def __init__(self) -> None:
        self.version_1 = os.path.isdir(VERSION_1)
        root = VERSION_1 if self.version_1 else "/sys/fs/cgroup"
        with open("/proc/self/cgroup", encoding="ascii") as f:
            own = next(path for _, kinds, path in (line.strip().split(":", 2) for line in f) if kinds == ("blkio" if self.version_1 else ""))
        self.former, self.group = root + own, f"{root}/mainstay-bench-{os.getpid()}"
        self.folders: "list[str]" = []
        if not self.version_1:
            put(f"{root}/cgroup.subtree_control", "+io")
        os.mkdir(self.group)
        put(f"{self.group}/cgroup.procs", str(os.getpid()))

    def add(self, folder: str, user: "str | None", size: int) -> None:
        os.makedirs(folder, exist_ok=True)
        disks.Disk(folder + ".img", folder, user, size)
        self.folders.append(folder)

    def _set(self, iops: int, bytes_per_second: int) -> None:
        """0: no limit."""
        for folder in self.folders:
            number = os.stat(folder).st_dev
            device = f"{os.major(number)}:{os.minor(number)}"
            if not self.version_1:
                put(f"{self.group}/io.max", "{0} riops={1} wiops={1} rbps={2} wbps={2}".format(device, iops or "max", bytes_per_second or "max"))
                continue
            for way in ("read", "write"):
                put(f"{self.group}/blkio.throttle.{way}_iops_device", f"{device} {iops}")
                put(f"{self.group}/blkio.throttle.{way}_bps_device", f"{device} {bytes_per_second}")

    def limit(self, iops: int, bytes_per_second: int) -> None:
        """Fails if the kernel ignores it: the figures would be those of a fast disk."""
        self._set(iops, bytes_per_second)
        with open(os.path.join(self.folders[0], "throttle-check"), "wb", buffering=0) as f:
            done, end = 0, time.monotonic() + 1
            while time.monotonic() < end:
                os.pwrite(f.fileno(), b"x" * 4096, 0)
                os.fdatasync(f.fileno())
                done += 1
        if done > iops * 1.5:
            raise Failure(f"a volume with a limit of {iops} operations a second did {done}")

    def lift(self) -> None:
        self._set(0, 0)

    def close(self) -> None:
        """After all that was started has ended."""
        with open(f"{self.group}/cgroup.procs", encoding="ascii") as f:
            left = f.read().split()
        for pid in left:
            try:
                put(f"{self.former}/cgroup.procs", pid)
            except ProcessLookupError:
                continue
        os.rmdir(self.group)
