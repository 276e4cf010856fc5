"""Real storages on loopback for tests: MinIO (strict) and Garage (overwrites whatever the condition says) with S3's API, and Azurite.

Their programs are looked for in $PATH and in build/storages; install() puts them there from conda-forge and npm.
"""
from __future__ import annotations

import base64
import email.utils
import hashlib
import hmac
import http.client
import os
import pathlib
import secrets
import shutil
import socket
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "test" / "integration"))
import conda  # noqa: E402  pylint: disable=wrong-import-position
from portbook import PortBook  # noqa: E402

PROGRAMS = ROOT / "build" / "storages"  # a folder for each
FETCH_SECONDS = 300
BUCKET = "backups"


def program(name: str) -> str | None:
    return shutil.which(name, path=f"{PROGRAMS}/{name}/bin:{PROGRAMS}/{name}/node_modules/.bin:{os.environ.get('PATH', '')}")


def free_port() -> int:
    return int(PortBook().take())


class Storage:
    """A server in `folder`, which keeps its log and keys, too. Ends with stop()."""

    program = ""
    package = ""
    region = "us-east-1"
    overwrites = False  # whatever the condition says

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.port = free_port()
        self.keys = folder / "keys"
        self.keys.mkdir(parents=True)
        self.log = open(folder / "log", "ab")  # pylint: disable=consider-using-with
        self.process: subprocess.Popen[bytes] | None = None

    @classmethod
    def install(cls) -> str:
        """Fetches its program unless that is there. Returns why it cannot be had, or nothing."""
        if program(cls.program):
            return ""
        folder = PROGRAMS / cls.program
        shutil.rmtree(folder, ignore_errors=True)
        problem = cls.fetch(folder)
        if problem:
            shutil.rmtree(folder, ignore_errors=True)
        return problem

    @classmethod
    def fetch(cls, folder: pathlib.Path) -> str:
        if not conda.tool():
            return f"put {cls.program} into $PATH, or install micromamba (one program, no rights needed) to have it fetched from conda-forge"
        return conda.install(str(folder), cls.package, seconds=FETCH_SECONDS)

    def url(self, prefix: str = "") -> str:
        return f"s3://{BUCKET}/{prefix}?endpoint=http://127.0.0.1:{self.port}&region={self.region}"

    def start(self) -> None:
        raise NotImplementedError

    def write_keys(self, key_id: str, secret: str) -> None:
        self.write_files({"AWS_ACCESS_KEY_ID": key_id, "AWS_SECRET_ACCESS_KEY": secret})

    def write_files(self, files: dict[str, str]) -> None:
        for name, value in files.items():
            path = self.keys / name
            path.write_text(value)
            path.chmod(0o600)

    def spawn(self, argv: list[str], environment: dict[str, str]) -> None:
        self.process = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log, cwd=self.folder,
                                        env={"PATH": os.environ["PATH"], "HOME": str(self.folder), **environment})
        until = time.monotonic() + 60
        while time.monotonic() < until and self.process.poll() is None:
            with socket.socket() as s:
                if s.connect_ex(("127.0.0.1", self.port)) == 0:
                    return
            time.sleep(0.1)
        sys.exit(f"{argv[0]} did not start: {(self.folder / 'log').read_text(errors='replace')[-800:]}")

    def stop(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        self.log.close()


class Minio(Storage):
    program = "minio"
    package = "minio-server"
    endpoint = "http://127.0.0.1"
    options: tuple[str, ...] = ()
    curl_options: tuple[str, ...] = ()

    def start(self) -> None:
        self.write_keys("test-id", "test-secret-1")
        self.spawn([str(program("minio")), "server", "data", "--address", f"127.0.0.1:{self.port}", "--console-address", f"127.0.0.1:{free_port()}",
                    *self.options],
                   {"MINIO_ROOT_USER": "test-id", "MINIO_ROOT_PASSWORD": "test-secret-1", "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"})
        until = time.monotonic() + 60
        make = ["curl", "-sf", "--max-time", "10", "-X", "PUT", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "test-id:test-secret-1",
                *self.curl_options, f"{self.endpoint}:{self.port}/{BUCKET}"]
        while subprocess.run(make, check=False, stdout=self.log, stderr=self.log).returncode != 0:
            if time.monotonic() > until:
                sys.exit("MinIO makes no bucket")
            time.sleep(0.3)


class Garage(Storage):
    program = "garage"
    package = "garage"
    region = "garage"
    overwrites = True

    def start(self) -> None:
        rpc = free_port()
        (self.folder / "garage.toml").write_text(
            f'metadata_dir = "{self.folder}/meta"\ndata_dir = "{self.folder}/data"\ndb_engine = "sqlite"\nreplication_factor = 1\n'
            f'rpc_bind_addr = "127.0.0.1:{rpc}"\nrpc_public_addr = "127.0.0.1:{rpc}"\nrpc_secret = "{secrets.token_hex(32)}"\n'
            f'[s3_api]\ns3_region = "garage"\napi_bind_addr = "127.0.0.1:{self.port}"\n')
        self.spawn([str(program("garage")), "-c", "garage.toml", "server"], {})
        key_id, secret = "GK" + secrets.token_hex(12), secrets.token_hex(32)
        node = self.tell("node", "id", "-q").split("@")[0]
        self.tell("layout", "assign", "-z", "one", "-c", "1G", node)
        self.tell("layout", "apply", "--version", "1")
        self.tell("key", "import", "--yes", "-n", "test", key_id, secret)
        self.tell("bucket", "create", BUCKET)
        self.tell("bucket", "allow", "--read", "--write", BUCKET, "--key", key_id)
        self.write_keys(key_id, secret)

    def tell(self, *words: str) -> str:
        for attempt in range(20):  # it takes a moment until it answers
            done = subprocess.run([str(program("garage")), "-c", "garage.toml", *words], cwd=self.folder, check=False, capture_output=True, text=True,
                                  timeout=60)
            if done.returncode == 0:
                return done.stdout.strip()
            time.sleep(0.25 + attempt / 20)
        sys.exit(f"garage {words[0]} {words[1]}: {done.stderr[-500:]}")


class Azurite(Storage):
    """Microsoft's emulator of Azure's storage services."""
    program = "azurite-blob"
    package = "azurite@3.38.0"
    account = "account"

    @classmethod
    def fetch(cls, folder: pathlib.Path) -> str:
        if not shutil.which("npm"):
            return f"put {cls.program} into $PATH, or install npm to have it fetched"
        try:
            done = subprocess.run(["npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", folder, cls.package], check=False,
                                  stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=FETCH_SECONDS)
        except subprocess.TimeoutExpired:
            return f"npm did not end in {FETCH_SECONDS} s"
        return f"npm: {done.stderr.strip()[-300:]}" if done.returncode else ""

    def url(self, prefix: str = "") -> str:
        return f"azure://{self.account}/{BUCKET}/{prefix}?endpoint=http://127.0.0.1:{self.port}/{self.account}"

    def start(self) -> None:
        secret = secrets.token_bytes(64)
        key = base64.b64encode(secret).decode()
        self.write_files({"AZURE_STORAGE_KEY": key})
        self.spawn([str(program("azurite-blob")), "--blobHost", "127.0.0.1", "--blobPort", str(self.port), "--location", str(self.folder), "--silent",
                    "--disableTelemetry"], {"AZURITE_ACCOUNTS": f"{self.account}:{key}"})
        path, date = f"/{self.account}/{BUCKET}", email.utils.formatdate(usegmt=True)
        text = "PUT" + "\n" * 12 + f"x-ms-date:{date}\nx-ms-version:2021-12-02\n/{self.account}{path}\nrestype:container"
        signature = base64.b64encode(hmac.new(secret, text.encode(), hashlib.sha256).digest()).decode()
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=20)
        connection.request("PUT", f"{path}?restype=container", headers={"x-ms-date": date, "x-ms-version": "2021-12-02",
                                                                        "Authorization": f"SharedKey {self.account}:{signature}"})
        answer = connection.getresponse()
        if answer.status != 201:
            sys.exit(f"Azurite makes no container: {answer.status} {answer.read()[:300]!r}")


KINDS = {"minio": Minio, "garage": Garage, "azurite": Azurite}
