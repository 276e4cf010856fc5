"""Who makes backups in bench/peers_backup.py, each as its documentation recommends for S3: where its program comes from, how it archives WAL,
makes a base backup and restores the newest state. One process each unless told otherwise, and its quickest compression that the storage keeps small."""
import os
import pathlib
import shutil
import subprocess
import sys

from backup_server import Server, TlsMinio
import conda
import debs
import storages
from archive_case import as_user
from harness import PG_BIN

KEYS = {"AWS_ACCESS_KEY_ID": "test-id", "AWS_SECRET_ACCESS_KEY": "test-secret-1"}


def install_pgbackrest(folder: str) -> None:
    """Debian 12's own refuses PostgreSQL 18. That of Debian's unstable runs with newer libraries, which conda-forge has."""
    at = os.path.join(folder, "pgbackrest")
    shutil.rmtree(at, ignore_errors=True)
    problem = conda.install(at, "libxml2>=2.14", "zstd>=1.5.5", "libssh2") if conda.tool() else "install micromamba first"
    if problem := problem or debs.unpack(at, "2", ["pgbackrest"], ["unstable"]):
        sys.exit(f"this benchmark needs pgBackRest: {problem}")
    # It starts its workers and writes its restore_command by the name that it was called with.
    program = pathlib.Path(PgBackRest.program(folder))
    program.write_text('#!/bin/bash\nLD_LIBRARY_PATH=${0%/*}/lib exec -a "$0" "${0%/*}/usr/bin/pgbackrest" "$@"\n', encoding="utf-8")
    program.chmod(0o755)


def install(folder: str, barman: bool = True) -> None:
    """MinIO, the newest pgBackRest of Debian and PyPI's Barman, where they are not there yet; nothing is installed in the system."""
    os.makedirs(folder, exist_ok=True)
    if problem := TlsMinio.install():
        sys.exit(f"this benchmark needs MinIO: {problem}")
    if not os.path.exists(PgBackRest.program(folder)):
        install_pgbackrest(folder)
    if barman and not os.path.isdir(os.path.join(folder, "barman", "barman")):
        argv = ["/usr/bin/python3", "-m", "pip", "install", "-q", "--no-cache-dir", "--target", os.path.join(folder, "barman"), "barman[cloud,lz4]"]
        done = subprocess.run(argv, capture_output=True, text=True, timeout=600, check=False)
        if done.returncode:
            sys.exit(f"./dev bench --backup needs Barman: {done.stderr.strip()[-300:]}")
    subprocess.run(["chmod", "-R", "a+rX", folder], check=True)


def version(*argv: str) -> str:
    return subprocess.run(argv, capture_output=True, text=True, check=True, timeout=60).stdout.split()[-1]


class Tool:
    """`home`: a folder of the database's user, for a configuration."""
    name = ""
    backups = "base"  # their folder on the storage

    def __init__(self, folder: str, server: Server) -> None:
        self.server, self.member = server, server.member
        self.home = server.folder(type(self).__name__.lower())
        self.user = as_user(server.user)

    def write(self, name: str, text: str, mode: int = 0o600) -> str:
        path = os.path.join(self.home, name)
        pathlib.Path(path).write_text(text, encoding="utf-8")
        os.chmod(path, mode)
        self.server.own(path)
        return path

    def begin(self, storage: TlsMinio) -> None:
        """Archives WAL there from now on."""
        raise NotImplementedError

    def backup(self) -> "list[str]":
        raise NotImplementedError

    def restore(self, to: str) -> "list[str]":
        raise NotImplementedError

    def archivers(self) -> "list[int]":
        """Processes that store WAL."""
        return self.server.session("archiver")

    def helpers(self) -> "list[int]":
        """Processes beside the server that work for a backup."""
        return []

    def await_archived(self) -> None:
        name = self.member.superuser("SELECT pg_walfile_name(pg_current_wal_lsn())")
        self.member.superuser("SELECT pg_switch_wal()")
        self.server.wait(f"{name} is archived", lambda: self.member.superuser("SELECT last_archived_wal FROM pg_stat_archiver") >= name, 600)

    def finish(self, to: str) -> None:
        """What its restore leaves to people: the restored server is not to archive."""
        with open(os.path.join(to, "postgresql.auto.conf"), "a", encoding="utf-8") as f:
            f.write("\narchive_mode = off\nprimary_conninfo = ''\nsynchronous_standby_names = ''\n")


class Mainstay(Tool):
    name = "mainstay"

    def helpers(self) -> "list[int]":
        assert self.member.agent
        return [self.member.agent.pid]

    def archivers(self) -> "list[int]":
        return self.helpers() + self.server.session("mainstay backup")

    def await_archived(self) -> None:
        self.member.superuser("SELECT pg_switch_wal()")
        self.server.await_archived(600)

    def finish(self, to: str) -> None:
        """Nothing is left to do."""

    def begin(self, storage: TlsMinio) -> None:
        keys = self.server.folder(f"keys-{storage.port}")
        for name, value in KEYS.items():
            path = os.path.join(keys, name)
            pathlib.Path(path).write_text(value, encoding="ascii")
            os.chmod(path, 0o600)
            self.server.own(path)
        self.server.archive("/bin/true", url=f"s3://{storages.BUCKET}/mainstay?endpoint=https://localhost:{storage.port}", credentials=keys,
                            ca=self.write("ca.crt", storage.ca.read_text()), interval="0s")

    def argv(self, *args: str) -> "list[str]":
        return self.member.archive_argv(*args)

    def backup(self) -> "list[str]":
        return self.argv("backup", "--full")

    def restore(self, to: str) -> "list[str]":
        return self.argv("restore", "--to", to)


class PgBackRest(Tool):
    backups = "backup"

    @staticmethod
    def program(folder: str) -> str:
        return os.path.join(folder, "pgbackrest", "pgbackrest")

    def __init__(self, folder: str, server: Server, processes: int = 1) -> None:
        super().__init__(folder, server)
        self.processes = processes
        self.name = f"pgbackrest {version(self.program(folder), 'version')}"
        self.command = [self.program(folder), f"--config={self.home}/pgbackrest.conf", "--stanza=pg"]

    def begin(self, storage: TlsMinio) -> None:
        ca = self.write("ca.crt", storage.ca.read_text())
        settings = {
            "repo1-type": "s3", "repo1-path": "/pgbackrest", "repo1-s3-bucket": storages.BUCKET, "repo1-s3-endpoint": "localhost",
            "repo1-storage-port": storage.port, "repo1-s3-region": "us-east-1", "repo1-s3-uri-style": "path", "repo1-storage-ca-file": ca,
            "repo1-s3-key": KEYS["AWS_ACCESS_KEY_ID"], "repo1-s3-key-secret": KEYS["AWS_SECRET_ACCESS_KEY"], "repo1-bundle": "y",
            "repo1-retention-full": 9, "compress-type": "zst", "compress-level": 1, "process-max": self.processes, "start-fast": "y",
            "log-path": self.home, "lock-path": self.home, "spool-path": self.home, "log-level-console": "warn"}
        server = {"pg1-path": self.member.data_dir, "pg1-port": self.member.pg_port, "pg1-socket-path": self.member.run_dir, "pg1-user": "postgres"}
        ahead = ["[global:archive-get]", "archive-async=y"] if self.processes > 1 else []  # its way to fetch WAL ahead of the replay
        self.write("pgbackrest.conf", "\n".join(["[global]", *(f"{k}={v}" for k, v in settings.items()), *ahead,
                                                 "[pg]", *(f"{k}={v}" for k, v in server.items()), ""]))
        subprocess.run([*self.user, *self.command, "stanza-create"], check=True, cwd="/", timeout=120)
        self.server.archive(" ".join([*self.command, "archive-push", "%p"]))

    def backup(self) -> "list[str]":
        return [*self.user, *self.command, "--type=full", "backup"]

    def restore(self, to: str) -> "list[str]":
        return [*self.user, *self.command, f"--pg1-path={to}", "restore"]


class BarmanCloud(Tool):
    def __init__(self, folder: str, server: Server) -> None:
        super().__init__(folder, server)
        self.programs = os.path.join(folder, "barman")
        self.storage: "list[str]" = []
        self.run = os.path.join(self.home, "run")
        out = subprocess.run(["/usr/bin/python3", "-c", "import barman.version as v; print(v.__version__)"], env={"PYTHONPATH": self.programs}, check=True,
                             capture_output=True, text=True, timeout=60)
        self.name = f"barman-cloud {out.stdout.strip()}"

    def begin(self, storage: TlsMinio) -> None:
        ca = self.write("ca.crt", storage.ca.read_text())
        environment = {**KEYS, "AWS_CA_BUNDLE": ca, "AWS_DEFAULT_REGION": "us-east-1", "PYTHONPATH": self.programs, "PATH": f"{PG_BIN}:/usr/bin:/bin"}
        self.write("run", "\n".join(["#!/bin/sh", *(f"export {k}={v}" for k, v in environment.items()),
                                     f'program=$1; shift; exec /usr/bin/python3 {self.programs}/bin/"$program" "$@"', ""]), 0o700)
        self.storage = [f"s3://{storages.BUCKET}/barman", "pg"]
        self.options = ["--endpoint-url", f"https://localhost:{storage.port}", "--addressing-style", "path"]
        self.server.archive(" ".join([self.run, "barman-cloud-wal-archive", *self.options, "--lz4", *self.storage, "%p"]))

    def backup(self) -> "list[str]":
        return [*self.user, self.run, "barman-cloud-backup", *self.options, "--lz4", "--jobs", "1", "--immediate-checkpoint", "-h", self.member.run_dir,
                "-p", str(self.member.pg_port), "-U", "postgres", *self.storage]

    def restore(self, to: str) -> "list[str]":
        return [*self.user, self.run, "barman-cloud-restore", *self.options, *self.storage, "latest", to]

    def finish(self, to: str) -> None:
        super().finish(to)
        command = " ".join([self.run, "barman-cloud-wal-restore", *self.options, *self.storage, "%f", "%p"])
        with open(os.path.join(to, "postgresql.auto.conf"), "a", encoding="utf-8") as f:
            f.write(f"restore_command = '{command}'\n")
        pathlib.Path(to, "recovery.signal").touch()
