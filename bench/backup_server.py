"""What bench/peers_backup.py makes backups of, and where they go.

One PostgreSQL under Mainstay's agent, whoever makes the backup: rows that compress as ordinary ones do, beside pgbench's, which are nearly
empty. The storage is MinIO on loopback, with TLS, because pgBackRest talks to nothing else. It is a new one each time.
"""
import os
import pathlib
import shutil
import signal
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "test", "integration"))
sys.path.insert(0, os.path.join(ROOT, "test", "store"))

import pki
import procs
import storages
from archive_case import ArchivingCluster, ArchivingMember, as_user
from harness import PG_BIN, Failure

TICK = os.sysconf("SC_CLK_TCK")
CLIENTS = 4
ROWS = """INSERT INTO orders SELECT i, hashint8(i) & 1048575, timestamptz '2026-01-01Z' + i * interval '7 s',
  (ARRAY['paid', 'open', 'sent', 'returned'])[1 + (hashint8(i) & 3)], (hashint8(i + 1) & 1048575) / 100.0,
  'order of customer ' || (hashint8(i) & 1048575) || ', by carrier ' || (i % 37) || ', reference ' || substr(md5(i::text), 1, 20)
  FROM generate_series({0} + 1, {0} + {1}) i"""
ROWS_AT_ONCE = 500_000
CHANGES = """UPDATE orders SET amount = amount + 1 WHERE id IN (SELECT 1 + (random() * ({} - 1))::bigint FROM generate_series(1, 4000))"""


def cpu_seconds(top: int) -> float:
    """Of a process, its descendants and those that ended."""
    total = 0
    for pid in procs.tree(top):
        try:
            with open(f"/proc/{pid}/stat", "rb") as f:
                total += sum(map(int, f.read().rpartition(b")")[2].split()[11:15]))
        except OSError:
            continue
    return total / TICK


class TlsMinio(storages.Minio):
    """Its certificate is for localhost."""
    endpoint = "https://localhost"

    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(folder)
        certificates = folder / "certificates"
        files = pki.Authority(str(folder / "authority"), "backups").issue(str(certificates), "minio", "localhost")
        (certificates / "public.crt").write_text(files["tls.crt"])
        (certificates / "private.key").write_text(files["tls.key"])
        self.ca = folder / "authority" / "backups.crt"
        self.options = ("--certs-dir", str(certificates))
        self.curl_options = ("--cacert", str(self.ca))

    def settings(self, cluster: ArchivingCluster) -> "dict[str, str]":
        """Those below `backup` with which that cluster archives here."""
        folder = cluster.folder(f"keys-{self.port}")
        for file in (*self.keys.iterdir(), self.ca):
            cluster.own(shutil.copy(file, folder))
        return {"url": f"s3://{storages.BUCKET}/mainstay?endpoint={self.endpoint}:{self.port}", "credentials": folder,
                "ca": os.path.join(folder, self.ca.name)}

    def files(self, folder: str) -> "list[os.stat_result]":
        """On its disk, of objects with such a folder in their names."""
        return [path.stat() for path in (self.folder / "data" / storages.BUCKET).rglob(f"{folder}/**/*") if path.is_file()]

    def stored(self, folder: str) -> int:
        return sum(file.st_size for file in self.files(folder))

    def copied_until(self, folder: str) -> float:
        """When the last data came. After that a tool only waits for its WAL, and such idle seconds would flatter its latency."""
        return max(file.st_mtime for file in self.files(folder) if file.st_size > 1 << 20)


class Server(ArchivingCluster):
    """One member, whose WAL goes wherever `archive` says."""

    def __init__(self, build: str) -> None:
        super().__init__(1, build=build, storage="directory", lag="10s",
                         overrides={"postgresql/parameters": {"shared_buffers": "256MB", "max_wal_size": "2GB", "archive_mode": "on"}})
        self.overrides["backup/url"] = None
        self.member: ArchivingMember = self.members[0]
        self.rows, self.gigabytes = 0, 0.0

    def fill(self, gigabytes: float) -> None:
        self.start()
        self.prepare()
        self.wait_ready(120)
        self.archive("/bin/true")  # without a command the server keeps all WAL
        databases = max(1, round(gigabytes))  # copying one is much faster than filling it
        self.pgbench("-i", "-q", "-s", str(max(1, round(gigabytes / databases * 7))))
        m = self.member
        m.superuser("CREATE TABLE orders (id bigint PRIMARY KEY, customer int, created timestamptz, state text, amount numeric(10, 2), note text);"
                    " CREATE INDEX ON orders (customer)", "app")
        while self.size() < gigabytes / databases:
            subprocess.run(self.psql(ROWS.format(self.rows, ROWS_AT_ONCE)), check=True, timeout=600, cwd="/", stdout=subprocess.DEVNULL)
            self.rows += ROWS_AT_ONCE
        m.superuser("GRANT SELECT ON ALL TABLES IN SCHEMA public TO PUBLIC", "app")
        for statement in ("VACUUM ANALYZE", "CHECKPOINT"):
            subprocess.run(self.psql(statement), check=True, timeout=3600, cwd="/")
        m.superuser("ALTER DATABASE app ALLOW_CONNECTIONS false")
        m.superuser("SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE datname = 'app'")
        strategy = ["-S", "file_copy"] if int(m.superuser("SHOW server_version_num")) >= 150000 else []
        for number in range(1, databases):
            subprocess.run(self.client("createdb", *strategy, "-T", "app", f"copy{number}"), check=True, timeout=600, cwd="/")
        m.superuser("ALTER DATABASE app ALLOW_CONNECTIONS true")
        self.gigabytes = self.size()

    def size(self) -> float:
        return int(self.member.superuser("SELECT sum(pg_database_size(oid)) FROM pg_database")) / 1e9

    def client(self, program: str, *args: str) -> "list[str]":
        return as_user(self.user) + [os.path.join(PG_BIN, program), "-h", self.member.run_dir, "-p", str(self.member.pg_port), "-U", "postgres", *args]

    def psql(self, statement: str) -> "list[str]":
        return self.client("psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", "-d", "app", "-c", statement)

    def pgbench(self, *args: str) -> None:
        subprocess.run(self.client("pgbench", *args, "app"), check=True, timeout=3600, cwd="/", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def archive(self, command: str, **backup: str) -> None:
        """By this archive_command, or by the agent with backup.url and the like."""
        for name in ("url", "credentials", "ca"):
            self.overrides[f"backup/{name}"] = backup.get(name)
        self.overrides["postgresql/parameters"]["archive_command"] = command
        m = self.member
        assert m.agent
        m.agent.terminate(30)
        m.start_agent()
        self.wait_ready(120)
        if not backup:  # its place in the archive would keep all WAL
            m.superuser("SELECT count(pg_drop_replication_slot(slot_name)) FROM pg_replication_slots WHERE slot_name LIKE 'mainstay_archive%'")
        self.wait("the server has the command", lambda: m.superuser("SHOW archive_command") == command, 60)

    def postmaster(self) -> int:
        pid = self.member.postmaster_pid()
        assert pid
        return pid

    def session(self, application: str) -> "list[int]":
        """Process of the server, by what pg_stat_activity knows; its own PIDs are of the shim's namespace."""
        inner = set(self.member.superuser(f"SELECT pid FROM pg_stat_activity WHERE application_name = '{application}' OR backend_type = '{application}'").split())
        return [pid for pid in self.member.database_pids() if inner & set(procs.status(pid, "NSpid").split()[-1:])]

    def position(self) -> int:
        return int(self.member.superuser("SELECT pg_current_wal_flush_lsn() - '0/0'"))

    def write_segments(self, count: int) -> int:
        """Changes rows here and there until there is so much more WAL; how many segments that made."""
        m = self.member
        m.superuser("CHECKPOINT")
        begun = self.position()
        while self.position() < begun + count * (16 << 20):
            m.superuser(CHANGES.format(self.rows), "app")
        return self.position() // (16 << 20) - begun // (16 << 20)


class Pgbench:
    """Clients at a steady rate."""

    def __init__(self, server: Server, rate: int) -> None:
        folder = server.member.home
        self.prefix = os.path.join(folder, "pgbench")
        argv = server.client("pgbench", "-n", "-c", str(CLIENTS), "-R", str(rate), "-T", "86400", "-l", f"--log-prefix={self.prefix}", "app")
        self.proc = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, cwd=folder)

    def stop(self) -> None:
        self.proc.send_signal(signal.SIGINT)
        self.proc.wait(30)

    def latencies(self, since: float, until: float) -> "list[float]":
        """Milliseconds of transactions that began and ended between two times, the lowest first."""
        found = []
        with open(f"{self.prefix}.{self.proc.pid}", encoding="ascii") as f:
            for words in filter(lambda w: len(w) > 5, map(str.split, f)):  # the last line may be a half one
                end, took = int(words[4]) + int(words[5]) / 1e6, int(words[2]) / 1e6
                if end - took >= since and end <= until:
                    found.append(took * 1e3)
        if len(found) < 100:
            raise Failure(f"only {len(found)} transactions in {until - since:.0f} s")
        return sorted(found)
