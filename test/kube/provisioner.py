#!/usr/bin/env python3
"""The bed's storage driver: makes, grows and removes the volumes of the class `expanding`. The bed starts it with its prefix.

Each volume is a tmpfs of exactly its size, because that fills up for real and grows by a remount, which few machines allow for a mounted ext4.
"""
import http.client
import os
import re
import sys
import time
from typing import Any

import cluster
import kubeapi
import layout
import objects
import shell

INTERVAL = 1.0
UNITS = {"": 1, "k": 10**3, "M": 10**6, "G": 10**9, "T": 10**12, "Ki": 2**10, "Mi": 2**20, "Gi": 2**30, "Ti": 2**40}
VOLUMES = "/api/v1/persistentvolumes"
ERRORS = (OSError, ValueError, http.client.HTTPException, kubeapi.ApiError, shell.Failed)
Object = dict[str, Any]


def to_bytes(quantity: str) -> int:
    found = re.fullmatch(r"(\d+)([a-zA-Z]*)", quantity)
    if not found or found[2] not in UNITS:
        raise ValueError(f"{quantity} is no size that the bed knows")
    return int(found[1]) * UNITS[found[2]]


def provision(api: kubeapi.Api, node: layout.Node, claim: Object) -> None:
    meta, size = claim["metadata"], claim["spec"]["resources"]["requests"]["storage"]
    name = f"pvc-{meta['uid']}"
    path = os.path.join(node.kubelet_dir(), "expanding", name)  # the kubelet sees new mounts only below its own folder
    os.makedirs(path, exist_ok=True)
    if not os.path.ismount(path):
        shell.run(["mount", "-t", "tmpfs", "-o", f"size={to_bytes(size)},mode=755", "mainstay-bed", path])
    on_node = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node.name]}]}
    api.apply(f"{VOLUMES}/{name}", {
        "apiVersion": "v1", "kind": "PersistentVolume",
        "metadata": {"name": name, "annotations": {"pv.kubernetes.io/provisioned-by": objects.PROVISIONER}},
        "spec": {"capacity": {"storage": size}, "accessModes": claim["spec"]["accessModes"], "storageClassName": objects.EXPANDING_CLASS,
                 "persistentVolumeReclaimPolicy": "Delete", "local": {"path": path}, "nodeAffinity": {"required": {"nodeSelectorTerms": [on_node]}},
                 "claimRef": {key: meta[key] for key in ("namespace", "name", "uid")}}})


def expand(api: kubeapi.Api, claim: Object) -> None:
    meta, size = claim["metadata"], claim["spec"]["resources"]["requests"]["storage"]
    volume = f"{VOLUMES}/{claim['spec']['volumeName']}"
    shell.run(["mount", "-o", f"remount,size={to_bytes(size)}", api.get(volume)["spec"]["local"]["path"]])
    # The claim first: a kubelet that sees a volume larger than its claim would try to grow the file system itself.
    api.patch(f"/api/v1/namespaces/{meta['namespace']}/persistentvolumeclaims/{meta['name']}/status", {"status": {"capacity": {"storage": size}}})
    api.patch(volume, {"spec": {"capacity": {"storage": size}}})


def serve(api: kubeapi.Api, bed: layout.Layout, claim: Object) -> None:
    node = claim["metadata"].get("annotations", {}).get("volume.kubernetes.io/selected-node")
    if claim["status"]["phase"] == "Pending" and node:
        provision(api, bed.node(node), claim)
    elif claim["status"]["phase"] == "Bound":
        if to_bytes(claim["spec"]["resources"]["requests"]["storage"]) > to_bytes(claim["status"]["capacity"]["storage"]):
            expand(api, claim)


def remove_released(api: kubeapi.Api) -> None:
    for volume in api.get(VOLUMES)["items"]:
        if volume["spec"].get("storageClassName") == objects.EXPANDING_CLASS and volume["status"]["phase"] == "Released":
            if os.path.ismount(volume["spec"]["local"]["path"]):
                shell.run(["umount", "-l", volume["spec"]["local"]["path"]])
            api.delete(f"{VOLUMES}/{volume['metadata']['name']}")


def main(prefix: str) -> None:
    made = cluster.Cluster(prefix)
    api, used = made.api(), False
    while True:
        time.sleep(INTERVAL)
        try:
            claims = [c for c in api.get("/api/v1/persistentvolumeclaims")["items"] if c["spec"].get("storageClassName") == objects.EXPANDING_CLASS]
            used = used or bool(claims)
            if used:
                remove_released(api)
        except ERRORS as error:  # tests stop the API server
            print(error, flush=True)
            continue
        for claim in claims:
            try:
                serve(api, made.bed, claim)
            except ERRORS as error:  # a node without power must not hold up the others
                print(f"{claim['metadata']['name']}: {error}", flush=True)


if __name__ == "__main__":
    main(sys.argv[1])
