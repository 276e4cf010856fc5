"""The agent's image for all architectures under one digest, as an archive of an OCI layout."""
import datetime
import gzip
import hashlib
import json
import tempfile
from pathlib import Path
from typing import Any

import archive
import image
import target

OCI = "application/vnd.oci.image"


def timestamp(epoch: int) -> str:
    return datetime.datetime.fromtimestamp(epoch, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


def encode(value: dict[str, Any]) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


class Layout:
    def __init__(self) -> None:
        self.files = {"oci-layout": encode({"imageLayoutVersion": "1.0.0"})}

    def blob(self, kind: str, data: bytes) -> dict[str, Any]:
        digest = hashlib.sha256(data).hexdigest()
        self.files[f"blobs/sha256/{digest}"] = data
        return {"mediaType": f"{OCI}.{kind}", "digest": f"sha256:{digest}", "size": len(data)}

    def image(self, arch: str, layer: bytes, created: str) -> dict[str, Any]:
        platform = {"architecture": arch, "os": "linux"}
        config = {**platform, "created": created, "config": image.agent_config(), "history": [{"created": created, "created_by": "./dev package"}],
                  "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}}
        manifest = {"schemaVersion": 2, "mediaType": f"{OCI}.manifest.v1+json", "config": self.blob("config.v1+json", encode(config)),
                    "layers": [self.blob("layer.v1.tar+gzip", gzip.compress(layer, 6, mtime=0))]}
        return {**self.blob("manifest.v1+json", encode(manifest)), "platform": platform}


def index_of(manifests: list[dict[str, Any]]) -> bytes:
    return encode({"schemaVersion": 2, "mediaType": f"{OCI}.index.v1+json", "manifests": manifests})


def build(targets: list[target.Target], version: str, epoch: int, out: Path) -> Path:
    layout = Layout()
    with tempfile.TemporaryDirectory(prefix="mainstay-image-") as scratch:
        manifests = [layout.image(t.arch, Path(image.agent_layer(t.build, scratch, public=True).path).read_bytes(), timestamp(epoch)) for t in targets]
    # index.json only lists what the layout holds; the index that a registry gets is a blob. containerd imports it under this name.
    names = {"org.opencontainers.image.ref.name": version, "io.containerd.image.name": archive.full_name(f"mainstay/agent:{version}")}
    layout.files["index.json"] = index_of([{**layout.blob("index.v1+json", index_of(manifests)), "annotations": names}])
    path = out / f"mainstay-agent-{version}.oci.tar"
    tar = archive.Layer(path)
    for name, data in sorted(layout.files.items()):
        tar.data(name, data)
    tar.close()
    return path
