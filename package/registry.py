"""An OCI registry as `./dev release` uses it: crane uploads and tags, cosign signs. Neither is given any other service to call."""
import base64
import dataclasses
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1] / "test" / "integration"))
import conda

TOOLS = {"crane": "0.21", "cosign": "3.0.4"}
MANIFEST = "application/vnd.oci.image.manifest.v1+json"
SECONDS = 900  # for one call: the image over a slow line
HOST = re.compile(r"(?P<name>[a-z0-9]([a-z0-9.-]*[a-z0-9])?|\[[0-9a-f:]+\])(:(?P<port>\d{1,5}))?")
PATH_PART = re.compile(r"[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*")
ABSENT = re.compile(r"MANIFEST_UNKNOWN|NAME_UNKNOWN|NOT_FOUND")
REFUSED = re.compile(r"UNAUTHORIZED|DENIED|401 Unauthorized|403 Forbidden")

Json = dict[str, Any]


class Failed(Exception):
    """The text says what went wrong and what to do."""


class CannotHere(Failed):
    """This machine lacks a tool."""


@dataclasses.dataclass(frozen=True)
class Address:
    """HOST[:PORT][/PATH], below which the repositories are made."""
    name: str
    plain_http: bool

    @property
    def host(self) -> str:
        return self.name.partition("/")[0]

    @classmethod
    def parse(cls, text: str) -> "Address":
        scheme, _, rest = text.strip().lower().rpartition("://")  # registries know no capitals, but the owners of their accounts have them
        if "@" in rest and "@sha256:" not in rest:
            raise ValueError("it has a login in it: give the name with --username, and the password in $REGISTRY_PASSWORD")
        if scheme not in ("", "oci", "docker", "https", "http"):
            raise ValueError(f"'{scheme}://' is not a registry's: write HOST[:PORT][/PATH], such as registry.example.org/mainstay")
        host, *path = re.split("/+", rest.rstrip("/"))
        found = HOST.fullmatch(host)
        if not found or not 0 < int(found["port"] or 443) < 65536:
            raise ValueError(f"'{text}' does not begin with HOST or HOST:PORT: write it as registry.example.org:5000/mainstay")
        if not re.search("[.:]", host):  # crane and the nodes would take it for an account on Docker Hub
            raise ValueError(f"'{host}' is not a registry's host: add its domain or its port, or write docker.io/{host} for an account on Docker Hub")
        for part in path:
            if not PATH_PART.fullmatch(part):
                raise ValueError(f"'{part}' cannot be in a repository's name: use letters, digits, '.', '_' and '-', and no tag or digest")
        return cls("/".join([host, *path]), scheme == "http")


def digest_of(data: bytes) -> str:
    return "sha256:" + hashlib.sha256(data).hexdigest()


def encode(value: Json) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def write_artifact(layout: Path, config: tuple[str, bytes], layer: tuple[str, bytes], more: Json) -> Json:
    """Writes an OCI layout with one file in it, and returns its manifest's descriptor. CONFIG and LAYER are (media type, content)."""
    blobs = layout / "blobs" / "sha256"
    blobs.mkdir(parents=True)

    def add(media_type: str, data: bytes) -> Json:
        (blobs / digest_of(data).partition(":")[2]).write_bytes(data)
        return {"mediaType": media_type, "digest": digest_of(data), "size": len(data)}
    manifest = add(MANIFEST, encode({"schemaVersion": 2, "mediaType": MANIFEST, "config": add(*config), "layers": [add(*layer)], **more}))
    (layout / "oci-layout").write_bytes(encode({"imageLayoutVersion": "1.0.0"}))
    (layout / "index.json").write_bytes(encode({"schemaVersion": 2, "manifests": [manifest]}))
    return manifest


def cache() -> Path:
    return Path(os.environ.get("MAINSTAY_CACHE") or Path.home() / ".cache" / "mainstay")


def tool(name: str, version: str = "") -> str:
    """From conda-forge into the cache, in the version that the tests run; without micromamba, the one in PATH."""
    version = version or TOOLS[name]
    folder = cache() / f"{name}-{version}"
    program = folder / "bin" / name
    if not program.exists() and conda.tool():
        shutil.rmtree(folder, ignore_errors=True)
        if problem := conda.install(str(folder), f"{name}={version}"):
            raise Failed(f"cannot install {name}: {problem}")
    found = str(program) if program.exists() else shutil.which(name)
    if not found:
        raise CannotHere(f"no {name} here: install micromamba, which fetches it from conda-forge, or put {name} {version} into PATH")
    return found


def run(argv: list[str], env: dict[str, str]) -> str:
    what = f"{Path(argv[0]).name} {argv[1]}"
    try:
        done = subprocess.run(argv, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=SECONDS, check=False)
    except subprocess.TimeoutExpired as late:
        raise Failed(f"{what} did not end within {SECONDS} s: run this again, it goes on where it was") from late
    if done.returncode:
        errors = [line for line in done.stderr.splitlines() if line.startswith("Error: ")]
        raise Failed(f"{what}: {errors[-1].removeprefix('Error: ') if errors else done.stderr.strip()[-600:]}")
    return done.stdout


class Registry:
    def __init__(self, address: Address, scratch: Path, login: tuple[str, str] | None) -> None:
        self.address, self.crane = address, tool("crane")
        self.env = dict(os.environ)
        if login:  # in a file that both tools read, and that goes with SCRATCH
            host = "https://index.docker.io/v1/" if address.host in ("docker.io", "index.docker.io") else address.host
            (scratch / "config.json").write_bytes(encode({"auths": {host: {"auth": base64.b64encode(":".join(login).encode()).decode()}}}))
            self.env["DOCKER_CONFIG"] = str(scratch)

    def call(self, *words: str) -> str:
        return run([self.crane, *words, *(["--insecure"] if self.address.plain_http else [])], self.env).strip()

    def digest(self, reference: str) -> str | None:
        """None if the registry says that it has no such tag."""
        try:
            return self.call("digest", reference)
        except Failed as failure:
            if ABSENT.search(str(failure)):
                return None
            raise

    def remedy(self, failure: Failed) -> str:
        text, host = str(failure), self.address.host
        if REFUSED.search(text):
            return f"Log in with an account that may push there: `docker login {host}`, or --username NAME with the password in $REGISTRY_PASSWORD."
        if "x509:" in text:
            return f"The certificate of {host} is not trusted: name its authority's file in $SSL_CERT_FILE."
        if "HTTP response to HTTPS client" in text and "dial tcp" not in text:
            return f"If the registry has no TLS, write --to http://{self.address.name}."
        if "dial tcp" in text:
            return f"{host} cannot be reached: check the host and the port in --to."
        return ""


class Signer:
    """Signs with a key alone. Its empty lists of services keep cosign from Sigstore's public log, time stamps and trust root."""

    def __init__(self, key: str, password: str, registry: Registry, scratch: Path) -> None:
        self.cosign, self.env = tool("cosign"), {**registry.env, "COSIGN_PASSWORD": password}
        services, trust, public = (str(scratch / name) for name in ("services.json", "trust.json", "key.pub"))
        try:
            self.call("public-key", "--key", key, "--outfile", public)
        except Failed as failure:
            raise Failed(f"{failure}\n--key needs a private key of `cosign generate-key-pair` or `cosign import-key-pair`, "
                         "and its password in $COSIGN_PASSWORD.") from failure
        self.call("signing-config", "create", "--out", services)
        self.call("trusted-root", "create", "--out", trust)
        common = ["--trusted-root", trust, *(["--allow-http-registry"] if registry.address.plain_http else [])]
        self.signing = ["--yes", "--key", key, "--signing-config", services, *common]
        self.verifying = ["--key", public, "--insecure-ignore-tlog", *common]

    def call(self, *words: str) -> str:
        return run([self.cosign, *words], self.env)

    def statements(self, *words: str) -> str:
        """What this key has signed; a failure means that there is nothing yet, or it comes up again when signing."""
        try:
            return self.call(*words, *self.verifying)
        except Failed:
            return ""

    def sign(self, reference: str) -> None:
        if not self.statements("verify", reference):
            self.call("sign", *self.signing, reference)
            self.call("verify", *self.verifying, reference)

    def attest(self, reference: str, sbom: Path) -> None:
        envelopes = self.statements("verify-attestation", "--type", "spdxjson", reference).splitlines()
        attested = [json.loads(base64.b64decode(json.loads(line)["payload"]))["predicate"] for line in envelopes]
        if json.loads(sbom.read_bytes()) not in attested:
            self.call("attest", *self.signing, "--type", "spdxjson", "--predicate", str(sbom), reference)
