"""What happens to a primary's node: two kinds of death, and troubles that only look like it. For TortureCluster (torture_postgres.py)."""
import contextlib
import subprocess
import time

import disks


def dies_silently(m):
    """As at a power cut: no packet comes from there any more, not even a reset."""
    m.cluster.cut_network(m)
    m.kill_all()


def dies_refusing(m):
    """All processes are gone, and a kernel refuses their ports."""
    m.kill_all()


def comes_back(m):
    m.cluster.mend(m)
    m.start()


def throttled(m, seconds):
    """As under a small CPU quota: all processes run for a tenth of the time."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        stands_still(m, 0.45)
        time.sleep(0.05)


def stands_still(m, seconds):
    m.pause_all()
    try:
        time.sleep(seconds)
    finally:
        m.resume_all()


def agent_stops(m, seconds):
    m.freeze_agent()
    try:
        time.sleep(seconds)
    finally:
        m.agent.resume()


def disk_stops(m, seconds):
    disks.run("fsfreeze", "--freeze", m.disk.folder)
    try:
        time.sleep(seconds)
    finally:
        disks.run("fsfreeze", "--unfreeze", m.disk.folder)


def cut_from_members(m, seconds):
    """It still reaches the lock."""
    m.cluster.cut_network(m)
    try:
        time.sleep(seconds)
    finally:
        m.cluster.mend(m)


def blackout(m, seconds):
    m.cluster.cut_lock(m)
    cut_from_members(m, seconds)


def loses_packets(m, seconds, share=0.05):
    """In both directions."""
    def rule(verb, chain, side):
        with m.inside():
            subprocess.run(["iptables", verb, chain, side, "eth0", "-m", "statistic", "--mode", "random", "--probability", str(share), "-j", "DROP"],
                           check=True, capture_output=True, timeout=20)
    with contextlib.ExitStack() as undo:
        for chain, side in (("INPUT", "-i"), ("OUTPUT", "-o")):
            rule("-A", chain, side)
            undo.callback(rule, "-D", chain, side)
        time.sleep(seconds)
