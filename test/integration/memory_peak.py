"""How far the memory that a process allocates grows for a while."""
import threading

import procs


def kib(pid, what):
    return int(procs.status(pid, what).split()[0])


class AllocatedPeak:
    """After the block, `growth_kib` is the peak of the resident memory beyond what was allocated before, without the program's code.

    The kernel's peak misses no moment, but it counts the code, which an agent unmaps now and then and faults in again. So that is sampled."""

    def __init__(self, pid):
        self.pid, self.done = pid, threading.Event()
        self.sampler = threading.Thread(target=self.sample_code)
        self.before = self.code = self.growth_kib = 0

    def sample_code(self):
        while not self.done.wait(0.002):
            self.code = max(self.code, kib(self.pid, "RssFile"))

    def __enter__(self):
        self.code, self.before = kib(self.pid, "RssFile"), kib(self.pid, "RssAnon")
        procs.reset_peak_kib(self.pid)
        self.sampler.start()
        return self

    def __exit__(self, *_):
        self.done.set()
        self.sampler.join()
        peak = procs.peak_kib(self.pid)
        self.growth_kib = peak - max(self.code, kib(self.pid, "RssFile")) - self.before
