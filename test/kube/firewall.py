#!/usr/bin/env python3
"""Enforces NetworkPolicies in the bed with this prefix, as packet filters of its nodes. Bed.enforce_policies starts it.

The filters are in the table mangle, which sees packets after a Service's address was replaced, and has no rules of kube-proxy that could accept them first.
"""
import http.client
import sys
import time
from typing import Iterator

import cluster
import kubeapi
import layout
import shell
from policies import End, Object, is_peer, rules_of

INTERVAL = 0.5
ERRORS = (OSError, ValueError, http.client.HTTPException, kubeapi.ApiError, shell.Failed)
SIDES = {"Egress": ("-s", "-d", "to"), "Ingress": ("-d", "-s", "from")}


def port_match(entry: Object) -> str:
    ports = f" --dport {entry['port']}:{entry.get('endPort', entry['port'])}" if "port" in entry else ""
    return f"-p {entry['protocol'].lower()}{ports}"


def filters(policies: list[Object], pods: list[End], hosts: list[End]) -> Iterator[str]:
    """The bed has no other addresses than those of PODS and HOSTS, so every peer is a list of them."""
    for kind, (own, other, key) in SIDES.items():
        for pod in pods:
            start = f"-A {kind} {own} {pod.address}"
            for rule in rules_of(policies, kind, pod):
                peers = [f"{other} {end.address}" for end in pods + hosts if any(is_peer(peer, str(pod.namespace), end) for peer in rule.get(key, []))]
                for peer in peers if rule.get(key) else [""]:
                    for port in [port_match(entry) for entry in rule.get("ports", [])] or [""]:
                        yield f"{start} {peer} {port} -j RETURN"
            yield f"{start} -j DROP"


def table(api: kubeapi.Api, bed: layout.Layout) -> str:
    policies = api.get("/apis/networking.k8s.io/v1/networkpolicies")["items"]
    pods = [End(pod["metadata"]["namespace"], pod["metadata"].get("labels", {}), pod["status"]["podIP"]) for pod in api.get("/api/v1/pods")["items"]
            if pod["status"].get("podIP") and pod["status"]["phase"] in ("Pending", "Running") and not pod["spec"].get("hostNetwork")]
    hosts = [End(address=address) for address in (layout.CONTROL_PLANE, *(node.address for node in bed.nodes))]
    lines = ["*mangle", ":Egress -", ":Ingress -", "-F FORWARD", "-F INPUT",
             *(f"-A {hook} -m conntrack --ctstate NEW -j {kind}" for hook, kind in (("FORWARD", "Egress"), ("FORWARD", "Ingress"), ("INPUT", "Egress"))),
             # The tests' clients run on the nodes.
             *(f"-A Ingress -s {node.address} -j RETURN" for node in bed.nodes),
             *filters(policies, pods, hosts), "COMMIT", ""]
    return "\n".join(lines)


def main(prefix: str) -> None:
    made = cluster.Cluster(prefix)
    api = made.api()
    applied = None
    while True:
        try:
            # A node that boots has another kubelet, and has lost its filters.
            wanted = (table(api, made.bed), [made.daemons.pid(name) for name in made.daemons.names()])
            if wanted != applied:
                for node in made.bed.nodes:
                    shell.run(shell.nsenter(node.netns, ["sysctl", "-qw", "net.bridge.bridge-nf-call-iptables=1"]))
                    shell.run(shell.nsenter(node.netns, ["iptables-restore", "-w", "5", "--noflush"]), stdin=wanted[0])
                applied = wanted
        except ERRORS as error:  # tests stop the API server
            print(error, flush=True)
        time.sleep(INTERVAL)


if __name__ == "__main__":
    main(sys.argv[1])
