"""The loaded cluster of bench/peers_failover.py: its data, the start of its clients, and the table of its figures."""
import contextlib
import dataclasses
import itertools
import os
import subprocess
import sys
from typing import Iterator, Union

import marks
import psycopg2
from harness import APP, PG_BIN, Cluster, Failure, Late, Member
from patroni_set import PatroniMember, PatroniSet
from peers_failover_text import FAULTS, cell

AnyMember = Union[Member, PatroniMember]
AnyCluster = Union[Cluster, PatroniSet]
LOADED_FAULTS = ("switchover", "kill", "node_death")
DISKS = ("fast", "throttled")
GOAL_SECONDS, GOAL_SHARE = 3, 5  # on the fast disk: at most that long, and at most a fifth of Patroni's time
SETUP_BOUND = 1800
CONNECTED = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'orders'"
MB_PER_BRANCH, ROWS_PER_PAGE = 15, 61  # of pgbench's tables
FIRST_ROWS = itertools.cycle(range(1, ROWS_PER_PAGE + 1))  # rows that were changed before have left their pages


@dataclasses.dataclass(frozen=True)
class Size:
    data_mb: int
    buffers_mb: int
    connections: int

    @classmethod
    def scaled(cls, scale: float) -> "Size":
        return cls(max(round(2048 * scale), 2 * MB_PER_BRANCH), max(round(1024 * scale), 16), max(round(300 * scale), 5))

    @property
    def branches(self) -> int:
        return round(self.data_mb / MB_PER_BRANCH)

    @property
    def volume_bytes(self) -> int:
        """For the data, a clone beside them, and the WAL."""
        return (8 * self.data_mb + 2048) << 20

    def parameters(self) -> "dict[str, str]":
        """No checkpoint cleans the buffers before the fault."""
        return {"shared_buffers": f"{self.buffers_mb}MB", "max_connections": str(self.connections + 60), "checkpoint_timeout": "30min",
                "max_wal_size": f"{max(2 * self.data_mb, 256)}MB"}


def fill(c: AnyCluster, size: Size) -> None:
    primary = c.wait_ready(SETUP_BOUND, c.members)
    primary.superuser("CREATE EXTENSION pg_buffercache")
    subprocess.run([f"{PG_BIN}/pgbench", "--initialize", "--init-steps=dtGvp", f"--scale={size.branches}", primary.dsn() + " tcp_user_timeout=0"],
                   check=True, capture_output=True, timeout=SETUP_BOUND)


def dirty_buffers(c: AnyCluster, size: Size) -> None:
    """Changes a row in as many pages as half of the buffers hold. By the index, because a scan would write its pages out at once."""
    primary = c.wait_ready(SETUP_BOUND, c.members)
    primary.superuser("CHECKPOINT")
    rows = size.buffers_mb * 128 // 2 * ROWS_PER_PAGE
    primary.sql("SET enable_seqscan = off; SET enable_bitmapscan = off; UPDATE pgbench_accounts SET abalance = abalance + 1 "
                "WHERE aid = ANY (ARRAY(SELECT generate_series(%s, %s, %s)))", (next(FIRST_ROWS), rows, ROWS_PER_PAGE), SETUP_BOUND)
    c.standbys_have(primary, SETUP_BOUND, c.members)


def conditions(primary: AnyMember) -> "dict[str, int]":
    """What the fault meets, as the primary tells it."""
    values = primary.superuser(
        f"SELECT (SELECT count(*) / 128 FROM pg_buffercache WHERE isdirty), ({CONNECTED}),"
        " (SELECT COALESCE(min(flush_lsn - replay_lsn), 0)::int8 / 1024 FROM pg_stat_replication)")
    return dict(zip(("dirty_mb", "connections", "backlog_kb"), map(int, values.split("|"))))


@contextlib.contextmanager
def clients(c: AnyCluster, size: Size) -> Iterator[None]:
    """The orders and reports of loaded_clients.py."""
    members = [m.dsn().replace(f" password={APP}", "") for m in c.members]
    anywhere = f"{members[0]} host={','.join('127.0.0.1' for _ in members)} port={','.join(str(m.pg_port) for m in c.members)} target_session_attrs=read-write"
    argv = [sys.executable, os.path.join(os.path.dirname(os.path.abspath(__file__)), "loaded_clients.py"), str(size.connections), str(size.branches)]
    with subprocess.Popen([*argv, anywhere, *members], stdin=subprocess.PIPE, env={**os.environ, "PGPASSWORD": APP}) as process:
        try:
            primary = c.wait_ready(SETUP_BOUND, c.members)
            c.wait("all clients are connected", lambda: int(primary.superuser(CONNECTED)) >= size.connections, SETUP_BOUND, 1)
            yield
            if process.poll() is not None:
                raise Failure(f"the clients ended early, with status {process.returncode}")
        finally:
            process.kill()
            for m in c.members:  # a server does not notice in pg_sleep that its client is gone
                with contextlib.suppress(psycopg2.Error, Late):  # one that is down has no reports
                    m.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'report'")


def loaded_cell(r: dict, goal: "float | None") -> str:
    alone = f"; **{r['alone']:,} acknowledged alone**" if r["alone"] else ""
    return cell(r) + alone + marks.missed(r["outage_s"]["median"], goal)


def table(size: Size, result: dict, undisturbed: "dict[str, list[str]]") -> str:
    """`result`: by disk, fault and contender. `undisturbed`: what happened to each contender on the throttled disk without a fault."""
    text = [f"Seconds without writes with {size.data_mb} MB of data, {size.buffers_mb} MB of shared_buffers and {size.connections} connections:", "",
            "| | disk | " + " | ".join(FAULTS[f] for f in LOADED_FAULTS) + " |", "|---" * (len(LOADED_FAULTS) + 2) + "|"]
    for disk, faults in result.items():
        for who in {name: None for by in faults.values() for name in by}:
            cells = []
            for by in (faults.get(f, {}) for f in LOADED_FAULTS):
                shares = [round(r["outage_s"]["median"] / GOAL_SHARE, 2) for name, r in by.items() if name.startswith("patroni")]
                goal = min([GOAL_SECONDS, *shares]) if disk == "fast" and who.startswith("mainstay") else None
                cells.append(loaded_cell(by[who], goal) if who in by else "")
            text.append(f"| {who} | {disk} | " + " | ".join(cells) + " |")
    return "\n".join([*text, "", *(f"{who} on the throttled disk without a fault: {', '.join(events) or 'no kill and no failover'}."
                                   for who, events in undisturbed.items())])
