"""Disks that lose at a power cut what was not synced, as real ones do.

    private_mounts()                  # once, while this process has a single thread
    shelf = Shelf(scratch)
    disk = shelf.disk("a", folder, user)
    ...                               # kill who writes there
    disk.power_cut()                  # what no fsync had asked for is gone; the rest is there again

A disk is an ext4 in a file in memory. A cut is the kernel's own "shut down without writing the journal" (what xfstests' godown does),
then the disk is mounted anew and its journal replayed, as by a machine that boots. It does not tear a sector, nor lie about fsync.
Needs root and loop devices. The mounts are seen by this process and its children alone and go with them.
"""
import ctypes
import fcntl
import os
import pwd
import struct
import subprocess
import time

CLONE_NEWNS = 0x20000
EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2


def run(*argv: str) -> None:
    subprocess.run(argv, check=True, capture_output=True, timeout=30)


def private_mounts() -> None:
    """Else another program's copy of the mounts would keep a disk alive that we have taken away."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(CLONE_NEWNS):
        raise OSError(ctypes.get_errno(), "unshare: disks that lose power need root")
    run("mount", "--make-rprivate", "/")


def make_volume(folder: str) -> None:
    """Makes the folder a mount point, as a pod's volume is. The janitor of its scratch folder undoes that."""
    run("mount", "--bind", folder, folder)


class Shelf:
    """Where the files with the disks lie: memory, so that thousands of fsyncs cost nothing."""
    def __init__(self, scratch, size: str = "8g") -> None:
        self.path = os.path.join(scratch.path, "disks")
        os.mkdir(self.path, 0o700)
        run("mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", self.path)

    def disk(self, name: str, folder: str, user: "str | None", size: int = 3 << 30) -> "Disk":
        return Disk(os.path.join(self.path, name), folder, user, size)


class Disk:
    def __init__(self, image: str, folder: str, user: "str | None", size: int) -> None:
        self.image, self.folder = image, folder
        owner = pwd.getpwnam(user or "root")
        with open(image, "wb") as f:
            f.truncate(size)
        run("mkfs.ext4", "-q", "-F", "-m", "0", "-E", f"root_owner={owner.pw_uid}:{owner.pw_gid}", image)
        self._mount()

    def _mount(self) -> None:
        """On a loop device of its own: `mount -o loop` would take the last one again, and with it the file system that was shut down, as
        long as anything still holds that."""
        device = subprocess.run(["losetup", "--find", "--show", self.image], check=True, capture_output=True, text=True, timeout=30).stdout.strip()
        try:
            run("mount", "-o", "noatime,discard", device, self.folder)
        finally:
            run("losetup", "--detach", device)  # once it is unmounted

    def power_cut(self) -> None:
        """Whoever had files open there must be dead."""
        there = os.open(self.folder, os.O_RDONLY)
        try:
            fcntl.ioctl(there, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(there)
        end = time.monotonic() + 20
        while True:  # a killed process lets its files go a moment later
            try:
                run("umount", self.folder)
                break
            except subprocess.CalledProcessError:
                if time.monotonic() > end:
                    raise
                time.sleep(0.01)
        self._mount()
