"""helm/coordinator beside a release, and people who ask it from outside of the cluster: by a port of a node, with a certificate.

    c = Coordinator.of(world); c.ask("clusters"); p = c.begin("restart", "-y"); c.kill(); c.end(p, 300)
"""
import base64
import json
import os
import subprocess

import bed as bed_
import layout
import shell
from world import AGENT, Failure, NAMESPACE

RELEASE, PERSON, PORT = "co", "admin", 30740


class Coordinator:
    def __init__(self, world):
        self.w, self.program = world, os.path.join(os.environ.get("MAINSTAY_BUILD", os.path.join(layout.ROOT, "build", "release")), "agent", "mainstay")
        self.folder = os.path.join(world.bed.layout.dir, "person")

    @classmethod
    def of(cls, world):
        """The one that there is, installed when there is none: a release that was made anew took it away."""
        c = cls(world)
        if not world.bed.helm("-n", NAMESPACE, "list", "-q", "--filter", f"^{RELEASE}$").strip():
            c.install()
        c.fetch_certificate()
        world.wait("the coordinator sees a healthy cluster", lambda: c.health() == "ok", 120, 0.5)
        return c

    def install(self):
        path = os.path.join(self.w.bed.layout.dir, "coordinator.json")
        clients = [{"ipBlock": {"cidr": f"{layout.CONTROL_PLANE}/32"}}]  # where the people are
        with open(path, "w", encoding="utf-8") as f:
            json.dump({"clusters": [{"name": self.w.release}], "image": AGENT["mainstay"]["image"], "service": {"type": "NodePort", "nodePort": PORT},
                       "networkPolicy": {"strict": True, "clients": clients} if self.w.strict else {}}, f)
        self.w.bed.helm("-n", NAMESPACE, "install", RELEASE, os.path.join(layout.ROOT, "helm", "coordinator"), "-f", path, *bed_.AS_TENANT)
        self.w.wait("two replicas are ready", lambda: len([p for p in self.pods() if bed_.pod_ready(p)]) == 2, 90)
        self.w.bed.helm("-n", NAMESPACE, "test", RELEASE, "--timeout", "110s")

    def pods(self):
        return self.w.bed.get("pods", namespace=NAMESPACE, selector="app.kubernetes.io/component=coordinator")

    def fetch_certificate(self):
        os.makedirs(self.folder, mode=0o700, exist_ok=True)
        for key, text in self.w.bed.get("secret", f"{RELEASE}-{PERSON}", NAMESPACE)["data"].items():
            with open(os.open(os.path.join(self.folder, key), os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as f:
                f.write(base64.b64decode(text))

    # ---- asking ----
    def argv(self, verb, *args, timeout=60):
        """From the namespace of the control plane: no node, no pod, no Service's address."""
        node = self.w.bed.layout.nodes[0].address
        tls = [f"--tls-{flag}={self.folder}/{file}" for flag, file in (("ca", "ca.crt"), ("cert", "tls.crt"), ("key", "tls.key"))]
        return shell.nsenter(self.w.bed.layout.control_plane,
                             [self.program, *verb.split(), f"--coordinator={node}:{PORT}", f"--timeout={timeout}s", *tls, *args])

    def ask(self, verb, *args, timeout=60, check=True):
        out = subprocess.run(self.argv(verb, *args, timeout=timeout), capture_output=True, text=True, timeout=timeout + 10, stdin=subprocess.DEVNULL, check=False)
        if check and out.returncode:
            raise Failure(f"mainstay {verb}: exit {out.returncode}: {out.stderr.strip() or out.stdout.strip()}")
        return out.stdout

    def begin(self, verb, *args, timeout=540):
        return subprocess.Popen(self.argv(verb, *args, timeout=timeout), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, stdin=subprocess.DEVNULL)

    def wait_while(self, process, text, done, timeout):
        """Until `done`, while the verb runs; what the verb said when it ended before."""
        def look():
            if done():
                return True
            if process.poll() is not None:
                raise Failure(f"{text}: the verb ended before: {self.end(process, 1)}")
            return False
        self.w.wait(text, look, timeout, 0.02)

    def end(self, process, timeout):
        """What it said; a failure when it did not end well."""
        try:
            out, err = process.communicate(timeout=timeout)
        except subprocess.TimeoutExpired as late:
            process.kill()
            raise Failure(f"the verb does not end: {process.communicate()}") from late
        if process.returncode:
            raise Failure(f"exit {process.returncode}: {err.strip()}\n{out.strip()}")
        return out

    def health(self):
        clusters = json.loads(self.ask("clusters", "-o", "json", timeout=5)).get("clusters", [])
        return next((c["health"] for c in clusters if c["cluster"] == {"namespace": NAMESPACE, "name": self.w.release}), None)

    def plan(self):
        plans = json.loads(self.ask("plans", "-o", "json", timeout=5)).get("plans", [])
        return plans[0] if plans else {}

    def step(self):
        """Number of the newest plan's last step that has begun."""
        return max([s["number"] for s in self.plan().get("steps", []) if s["state"] in ("running", "done")], default=0)

    # ---- breaking ----
    def leading(self):
        """Name of the pod that makes changes, as their lock says. After a kill it names a pod that is gone, until the lease ends."""
        def holding():
            lock = self.w.bed.get("configmap", f"{RELEASE}-lock", NAMESPACE)["metadata"]["annotations"]
            holder = json.loads(lock["control-plane.alpha.kubernetes.io/leader"])["holderIdentity"]
            return next((p["metadata"]["name"] for p in self.pods() if holder.startswith(p["metadata"]["name"])), None)
        return self.w.wait("a coordinator holds the lock", holding, 30)

    def kill(self):
        """The pod that makes changes is gone at once. Its name."""
        pod = self.leading()
        self.w.kubectl("delete", "pod", pod, "--force", "--grace-period=0", "--wait=false")
        return pod
