#!/usr/bin/env python3
"""Publishes what `./dev package` made: REGISTRY/agent:VERSION with its SBOMs, and the charts REGISTRY/postgresql, /redis, /rabbitmq, /coordinator
and /mainstay, which name that image by its digest. With --key it signs them all, and calls no service but the registry for that.

A second run adds what is missing. A version that the registry has with other bytes is never replaced."""
import argparse
import dataclasses
import getpass
import hashlib
import json
import os
import re
import sys
import tarfile
import tempfile
import time
from pathlib import Path

import yaml  # type: ignore[import]

import charts
from registry import REFUSED, Address, CannotHere, Failed, Json, Registry, Signer, encode, write_artifact

SPDX = "application/spdx+json"


@dataclasses.dataclass(frozen=True)
class Artifact:
    repository: str
    layout: Path
    descriptor: Json

    @property
    def pinned(self) -> str:
        return f"{self.repository}@{self.descriptor['digest']}"


class Package:
    """The folder that `./dev package` wrote. Only files that match its SHA256SUMS are handed out."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        if not (folder / "SHA256SUMS").is_file():
            raise Failed(f"{folder} has no SHA256SUMS: run ./dev package first, or name its folder with --from")
        self.sums = {name: digest for digest, name in re.findall(r"^([0-9a-f]{64}) [ *](.+)$", (folder / "SHA256SUMS").read_text(encoding="utf-8"), re.M)}
        versions = [found[1] for name in self.sums if (found := re.fullmatch(r"mainstay-agent-(.+)\.oci\.tar", name))]
        if len(versions) != 1:
            raise Failed(f"{folder}/SHA256SUMS lists {len(versions)} images of the agent, not one: run ./dev package again")
        self.version: str = versions[0]

    def file(self, name: str) -> Path:
        path = self.folder / name
        if name not in self.sums or not path.is_file():
            raise Failed(f"the package in {self.folder} lacks {name}: run ./dev package again, with at least the parts image, charts and sbom")
        if hashlib.sha256(path.read_bytes()).hexdigest() != self.sums[name]:
            raise Failed(f"{path} does not match SHA256SUMS: run ./dev package again")
        return path

    def sboms(self, image: Artifact) -> list[Path]:
        """One for each platform of the image."""
        index = json.loads((image.layout / "blobs" / image.descriptor["digest"].replace(":", "/")).read_bytes())
        return [self.file(f"mainstay-agent-{self.version}-linux-{manifest['platform']['architecture']}.spdx.json") for manifest in index["manifests"]]


def image_artifact(package: Package, to: Address, scratch: Path) -> Artifact:
    archive, layout = package.file(f"mainstay-agent-{package.version}.oci.tar"), scratch / "agent"
    with tarfile.open(archive) as tar:
        tar.extractall(layout, [entry for entry in tar if re.fullmatch(r"oci-layout|index\.json|blobs/sha256/\w+", entry.name) and entry.isfile()])
    index = json.loads((layout / "index.json").read_bytes())["manifests"][0]
    return Artifact(f"{to.name}/agent", layout, {key: index[key] for key in ("mediaType", "digest", "size")})


def sbom_artifact(sbom: Path, image: Artifact, scratch: Path) -> Artifact:
    """A referrer of the image, where scanners and `oras discover` look."""
    more = {"artifactType": SPDX, "subject": image.descriptor, "annotations": {"org.opencontainers.image.title": sbom.name}}
    return Artifact(image.repository, scratch / sbom.name, write_artifact(scratch / sbom.name, (SPDX, b"{}"), (SPDX, sbom.read_bytes()), more))


def chart_artifact(name: str, package: Package, to: Address, image: Artifact, scratch: Path) -> Artifact:
    """What `helm push` would upload. Written here, its digest is known beforehand and the same at each run, and one login serves image and charts."""
    files, epoch = charts.unpack(package.file(f"{name}-{package.version}.tgz"))
    files = charts.pin(files, image.pinned)
    about = yaml.safe_load(files["Chart.yaml"])
    told = {"title": name, "version": about["version"], "description": about["description"], "created": time.strftime("%FT%TZ", time.gmtime(epoch))}
    descriptor = write_artifact(scratch / name, ("application/vnd.cncf.helm.config.v1+json", encode(about)),
                                ("application/vnd.cncf.helm.chart.content.v1.tar+gzip", charts.pack(name, files, epoch)),
                                {"annotations": {f"org.opencontainers.image.{key}": value for key, value in told.items()}})
    return Artifact(f"{to.name}/{name}", scratch / name, descriptor)


def untagged(registry: Registry, artifacts: list[Artifact], version: str) -> list[Artifact]:
    """Those that the registry does not have under this version. Fails if it has something else there."""
    found = [(artifact, registry.digest(f"{artifact.repository}:{version}")) for artifact in artifacts]
    other = [f"  {artifact.repository}:{version} is {digest}, the package has {artifact.descriptor['digest']}"
             for artifact, digest in found if digest not in (None, artifact.descriptor["digest"])]
    if other:
        raise Failed("\n".join([f"the registry has version {version} with other bytes, and a release is never replaced:", *other,
                                "Give this one a new version, or release it to another path."]))
    return [artifact for artifact, digest in found if digest is None]


def publish(package: Package, registry: Registry, signer: Signer | None, scratch: Path) -> None:
    to, version = registry.address, package.version
    image = image_artifact(package, to, scratch)
    sboms = package.sboms(image)
    artifacts = [image, *(chart_artifact(name, package, to, image, scratch) for name in charts.NAMES)]
    try:
        untagged(registry, artifacts, version)
    except Failed as failure:
        # Some registries answer so for a repository that does not exist yet. The upload tells whether the login is good.
        if not REFUSED.search(str(failure)):
            raise
    # By digest first: nobody finds a version before all of it is there and signed.
    for artifact in (*artifacts, *(sbom_artifact(sbom, image, scratch) for sbom in sboms)):
        registry.call("push", str(artifact.layout), artifact.pinned)
    if signer:
        for artifact in artifacts:
            signer.sign(artifact.pinned)
        for sbom in sboms:
            signer.attest(image.pinned, sbom)
    new = untagged(registry, artifacts, version)
    for artifact in artifacts:
        if artifact in new:
            registry.call("tag", artifact.pinned, version)
        print(f"{artifact.repository}:{version}@{artifact.descriptor['digest']}  {'pushed' if artifact in new else 'was there'}{', signed' if signer else ''}")
    if not signer:
        print("This run signed nothing. To add signatures, run it again with --key.", file=sys.stderr)
    print(f"To install: helm install pg oci://{to.name}/postgresql --version {version}{' --plain-http' if to.plain_http else ''}")


def secret(variable: str, prompt: str) -> str:
    """From the environment, else from the terminal; never from the command line, which other users can read."""
    if variable in os.environ or not sys.stdin.isatty():
        return os.environ.get(variable, "")
    return getpass.getpass(prompt)


def release(args: argparse.Namespace, to: Address, scratch: Path) -> None:
    package = Package(args.folder)
    if args.version is not None and args.version.removeprefix("v") != package.version:
        raise Failed(f"--version is '{args.version}', but the package in {args.folder} is {package.version}: correct the tag, or the version in CMakeLists.txt")
    login = (args.username, secret("REGISTRY_PASSWORD", f"Password of {args.username} at {to.host}: ")) if args.username else None
    if login and not login[1]:
        raise Failed(f"--username {args.username} needs its password or token in $REGISTRY_PASSWORD")
    if not login and os.environ.get("REGISTRY_PASSWORD"):
        raise Failed("$REGISTRY_PASSWORD is set, but not whose it is: add --username NAME")
    registry = Registry(to, scratch, login)
    signer = Signer(args.key, secret("COSIGN_PASSWORD", "Password of the key: "), registry, scratch) if args.key else None
    try:
        publish(package, registry, signer, scratch)
    except Failed as failure:
        raise Failed(f"{failure}\n{registry.remedy(failure)}".strip()) from failure


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev release", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--to", required=True, metavar="REGISTRY", help="HOST[:PORT][/PATH], also with oci:// or https://; with http:// for one without TLS")
    parser.add_argument("--key", help="cosign's private key: a file, env://VARIABLE or the URI of a KMS; its password is asked for, or is in $COSIGN_PASSWORD")
    parser.add_argument("--username", metavar="NAME", help="of the registry; the password is asked for, or is in $REGISTRY_PASSWORD (default: as `docker login` left it)")
    parser.add_argument("--from", dest="folder", metavar="FOLDER", type=Path, default=charts.ROOT / "build" / "package", help="the package (default: build/package)")
    parser.add_argument("--version", metavar="V", help="refuse a package of another version than V, which may be a git tag such as v0.2.0")
    args = parser.parse_args()
    try:
        to = Address.parse(args.to)
    except ValueError as wrong:
        parser.error(f"--to: {wrong}")
    if args.key is not None and not re.match(r"\w+://|pkcs11:", args.key) and not os.path.exists(args.key):
        # Not its text: it may be the key itself.
        parser.error("--key: there is no such file; `cosign generate-key-pair` makes one, and a key in a variable is env://VARIABLE")
    try:
        with tempfile.TemporaryDirectory(prefix="mainstay-release-") as scratch:
            release(args, to, Path(scratch))
    except (Failed, OSError) as failure:
        print(f"release: {failure}", file=sys.stderr)
        return 3 if isinstance(failure, CannotHere) else 1
    except KeyboardInterrupt:
        print("release: interrupted; run it again, and it adds what is missing", file=sys.stderr)
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
