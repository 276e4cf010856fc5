#!/usr/bin/env python3
"""A coordinator that knows Kubernetes' users: real tokens of a real API server, the rights of a ClusterRole.

Status 3: this machine has no API server (./dev kube build).
"""
import json
import os
import subprocess
import sys
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import layout
import kubepki
from apiserver import ApiServer, free_ports

import procs  # noqa: E402  (test/integration)

RBAC = "/apis/rbac.authorization.k8s.io/v1"
VERBS = {"viewer": ["view"], "operator": ["view", "operate"], "nobody": []}


def read(path):
    with open(path, encoding="utf-8") as f:
        return f.read()


class Tokens(unittest.TestCase):
    def setUp(self):
        self.server = ApiServer()
        self.addCleanup(self.server.close)
        self.server.begin()
        self.scratch = procs.Scratch()
        self.addCleanup(self.scratch.close)
        self.dir = self.scratch.path
        self.bin = procs.copy_binaries(procs.find_build(None), os.path.join(self.dir, "bin"))
        self.accounts()
        self.coordinator()

    def path(self, name):
        return os.path.join(self.dir, name)

    def token(self, name, audiences=("mainstay",)):
        spec = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {"expirationSeconds": 3600, "audiences": list(audiences)}}
        reply = self.server.api.create(f"/api/v1/namespaces/db/serviceaccounts/{name}/token", spec)
        path = self.path(f"{name}-{audiences[0].replace('/', '_') if audiences else 'api'}.token")
        with open(path, "w", encoding="utf-8") as f:
            f.write(reply["status"]["token"] + "\n")
        os.chmod(path, 0o600)
        return path

    def accounts(self):
        api = self.server.api
        api.create("/api/v1/namespaces", {"metadata": {"name": "db"}})
        for name, verbs in VERBS.items():
            api.create("/api/v1/namespaces/db/serviceaccounts", {"metadata": {"name": name}})
            if verbs:
                self.bind(name, verbs)
        # What the coordinator itself needs.
        api.create("/api/v1/namespaces/db/serviceaccounts", {"metadata": {"name": "coordinator"}})
        api.create(f"{RBAC}/clusterrolebindings", {
            "metadata": {"name": "coordinator-asks"}, "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "system:auth-delegator"},
            "subjects": [{"kind": "ServiceAccount", "name": "coordinator", "namespace": "db"}]})

    def bind(self, name, verbs):
        self.server.api.create(f"{RBAC}/namespaces/db/roles", {
            "metadata": {"name": name}, "rules": [{"apiGroups": ["mainstay.io"], "resources": ["clusters"], "verbs": verbs}]})
        self.server.api.create(f"{RBAC}/namespaces/db/rolebindings", {
            "metadata": {"name": name}, "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": name},
            "subjects": [{"kind": "ServiceAccount", "name": name, "namespace": "db"}]})

    def coordinator(self):
        self.run_ok("certs", "init", "--cluster", "*", "--dir", self.path("pki"))
        self.run_ok("certs", "issue", "coordinator", "c1", "--dir", self.path("pki"))
        kubeconfig = self.path("kubeconfig")
        kubepki.write_kubeconfig(kubeconfig, self.server.url, self.server.ca, self.server.api.service_account_token("db", "coordinator"))
        self.port = free_ports(1)[0]
        folder = self.path("pki/coordinator-c1")
        config = {"name": "c1", "listen": {"grpc": f"127.0.0.1:{self.port}"}, "directory": self.dir,
                  "tls": {"ca": f"{folder}/ca.crt", "cert": f"{folder}/tls.crt", "key": f"{folder}/tls.key"},
                  "users": {"kubernetes": True, "kubeconfig": kubeconfig, "namespace": "db", "audience": "mainstay"}}
        with open(self.path("c.yaml"), "w", encoding="utf-8") as f:
            json.dump(config, f)
        self.process = procs.Proc("coordinator", [os.path.join(self.bin, "mainstay"), "coordinator", "--config", self.path("c.yaml")],
                                  self.path("c.log"), scratch=self.scratch)

    def mainstay(self, *argv):
        env = {k: v for k, v in os.environ.items() if not k.startswith("MAINSTAY_")}
        return subprocess.run([os.path.join(self.bin, "mainstay"), *argv], capture_output=True, text=True, timeout=60, check=False,
                              stdin=subprocess.DEVNULL, env=env)

    def run_ok(self, *argv):
        r = self.mainstay(*argv)
        self.assertEqual(r.returncode, 0, r.stderr)
        return r

    def ask(self, verb, token, *argv):
        return self.mainstay(*verb, "--coordinator", f"127.0.0.1:{self.port}", "--tls-ca", self.path("pki/ca.crt"), "--token-file", token,
                             "--timeout", "5s", *argv)

    def test_who_may(self):
        viewer, nobody, operator = self.token("viewer"), self.token("nobody"), self.token("operator")
        end = time.monotonic() + 20
        while self.ask(["clusters"], viewer).returncode != 0 and time.monotonic() < end:
            time.sleep(0.2)
        r = self.ask(["clusters"], viewer)
        self.assertEqual(r.returncode, 0, r.stderr + read(self.path("c.log")))
        r = self.ask(["cancel", "x"], viewer)
        self.assertIn("requires the verb operate on clusters.mainstay.io in namespace db", r.stderr)
        r = self.ask(["cancel", "x"], operator)
        self.assertNotIn("verb operate", r.stderr)  # there is no such plan
        r = self.ask(["clusters"], nobody)
        self.assertIn("requires the verb view", r.stderr)
        self.assertEqual(r.returncode, 3, r.stderr)
        # For the API server, not for us.
        r = self.ask(["clusters"], self.token("viewer", ("https://kubernetes.default.svc",)))
        self.assertIn("rejected the token", r.stderr)
        made_up = self.path("made-up")
        with open(made_up, "w", encoding="utf-8") as f:
            f.write("x.y.z")
        os.chmod(made_up, 0o600)
        self.assertIn("rejected the token", self.ask(["clusters"], made_up).stderr)
        # Without a token: nobody.
        r = self.mainstay("clusters", "--coordinator", f"127.0.0.1:{self.port}", "--tls-ca", self.path("pki/ca.crt"), "--timeout", "5s")
        self.assertNotEqual(r.returncode, 0)
        # The API server is gone: who is known goes on for a while, others are told why not.
        self.run_known_then_unknown(viewer)
        log = read(self.path("c.log"))
        for path in (viewer, nobody, operator):
            self.assertNotIn(read(path).strip(), log)

    def run_known_then_unknown(self, viewer):
        fresh = self.token("operator", ("mainstay", "other"))
        self.assertEqual(self.ask(["clusters"], viewer).returncode, 0)
        self.server.stop()
        self.assertEqual(self.ask(["clusters"], viewer).returncode, 0)
        self.assertIn("Kubernetes could not authenticate you", self.ask(["clusters"], fresh).stderr)


if __name__ == "__main__":
    procs.unwind_on_signals()
    try:
        layout.find("kube-apiserver", assets=True), layout.find("etcd", assets=True)
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    unittest.main(verbosity=1)
