#!/usr/bin/env python3
"""docs/TUTORIAL.md as a newcomer reads it: its commands, unchanged and in one shell, on a Kubernetes of one node, with a release in a registry.
The reader has only the role `admin` in a namespace that enforces the `restricted` policy.

What the page and the README show must be what they print (shown.py). Status 3: this machine cannot, and why.
"""
import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import stage
import yaml
from stage import layout, shell

import bed as bed_
import cluster
import procs
import shown

BOUND = 600  # seconds for the whole page
REGISTRY = "localhost:5000/ha"  # as in test_install.py: one server for Helm, and one for the node
POSTGRES = os.path.join(layout.images_dir(), "postgres-18.tar")
# `status --check=all` can pass a moment before the second standby is synchronous, and before the archive spans a second. The page shows the settled state.
SETTLE = """settled() { [ "$(mainstay status | grep -cE ' yes |restored, up to')" = 3 ]; }; retry settled"""


def steps():
    """[(commands, the output that the page shows after them, or None)]"""
    found = []
    for language, text in shown.blocks(shown.page("docs/TUTORIAL.md"), "sh", "text"):
        found.append((text, None) if language == "sh" else (found.pop()[0], text))
    return found


def volumes_as_in_kind(bed):
    """Folders of the node that are open to all, which the kubelet does not give to the pod's group. kind and minikube provision these."""
    for volume in bed.get("pv"):
        name, spec = volume["metadata"]["name"], volume["spec"]
        bed.kubectl("delete", "pv", name)
        spec["hostPath"] = {"path": spec.pop("local")["path"]}
        os.chmod(spec["hostPath"]["path"], 0o777)
        bed.apply([{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec}])


def run(bed, script, env):
    """(exit status, or None after BOUND; all output)"""
    # A file, not a pipe: the output so far is wanted after a time-out, too.
    with tempfile.TemporaryFile("w+") as log:
        bash = subprocess.Popen(shell.nsenter(bed.netns("cp"), ["/bin/bash", "-euc", script]), stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/",
                                env={**env, "PATH": f"{layout.bin_dir()}:{env['PATH']}"}, start_new_session=True)
        try:
            code = bash.wait(BOUND)
        except subprocess.TimeoutExpired:
            code = None
        finally:
            if bash.poll() is None:
                os.killpg(bash.pid, signal.SIGKILL)
                bash.wait()
        log.seek(0)
        return code, log.read()


class Tutorial(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="mainstay-tutorial-")))
        self.bed = self.enterContext(bed_.Bed.up(1, "tut", [POSTGRES]))
        volumes_as_in_kind(self.bed)
        tls, authority = stage.certificate(folder)
        self.enterContext(stage.serve(folder, 5000, tls, netns=self.bed.netns("cp")))
        self.enterContext(stage.serve(folder, 5000, netns=self.bed.netns("n1")))
        self.bed.make_tenant_namespace("db")
        config = yaml.safe_load(Path(self.bed.kubeconfig).read_text(encoding="utf-8"))
        config["users"][0]["user"]["as"] = "tenant"
        (folder / "kubeconfig").write_text(yaml.safe_dump(config), encoding="utf-8")
        self.env = stage.environment(folder, SSL_CERT_FILE=authority, KUBECONFIG=str(folder / "kubeconfig"), REGISTRY=REGISTRY)
        done = stage.release(REGISTRY, env=self.env, netns=self.bed.netns("cp"))
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_the_page(self):
        page = steps()
        script = "".join(f"echo '####' $SECONDS s\n{commands}" for commands, _ in page)
        code, said = run(self.bed, script.replace("\nmainstay status\n", f"\n{SETTLE}\nmainstay status\n"), self.env)
        print(said, file=sys.stderr)
        self.assertEqual(code, 0)
        printed = re.split(r"^#### .*\n", said, flags=re.M)[1:]
        for (commands, output), real in zip(page, printed, strict=True):
            if output:
                with self.subTest(commands):
                    self.assertEqual(shown.differences(output, real), [])

        primaries = re.findall(r"^Cluster pg .* primary (pg-\d)$", said, re.M)
        self.assertEqual(len(set(primaries[:2])), 2, "nobody took over")
        self.assertEqual(self.bed.kubectl("get", "pods,pvc,secrets,configmaps", "-n", "db", "-o", "name").split(), ["configmap/kube-root-ca.crt"], "left behind")

        readme = shown.sessions(shown.page("README.md"))
        self.assertEqual(len(readme), 2)
        for command, output in readme:
            last = [real for (commands, _), real in zip(page, printed) if command in commands.splitlines()][-1]
            self.assertEqual(shown.differences(output, last), [], f"README.md: {command}")


if __name__ == "__main__":
    stage.prepare(cluster.check_here, lambda: cluster.check_archives([POSTGRES, os.path.join(layout.images_dir(), "pause.tar")]))
    procs.unwind_on_signals()
    unittest.main(warnings="ignore")
