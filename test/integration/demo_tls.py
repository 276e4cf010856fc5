"""The demos' clusters, with certificates of `mainstay certs`. Their members replicate over TLS, as with the charts' default values."""
import os
import pathlib
import subprocess

import pki
from harness import Cluster, Failure, Member


class Certificates:
    """A CA for one cluster. `admin_dir` has the certificate of the command line, for --tls-dir."""

    def __init__(self, mainstay, scratch, cluster):
        self.mainstay, self.folder = mainstay, pathlib.Path(scratch.path, "certs")
        self._run("init", "--cluster", cluster)
        self._run("issue", "admin", "visitor")
        self.admin_dir = str(self.folder / "admin-visitor")

    def _run(self, *words):
        done = subprocess.run([self.mainstay, "certs", *words, "--dir", self.folder], capture_output=True, text=True, timeout=60, check=False)
        if done.returncode:
            raise Failure(done.stderr.strip())

    def issue(self, name, home, own):
        """Puts a member's certificate into its home, and returns the section `tls` of its configuration."""
        self._run("issue", "agent", name, "--host", "127.0.0.1")
        secret = pki.Secret(os.path.join(home, "tls"), own)
        secret.write({file: (self.folder / f"agent-{name}" / file).read_text() for file in ("ca.crt", "tls.crt", "tls.key")})
        return secret.config()


class TlsMember(Member):
    def ctl(self, verb, *args, **options):
        return super().ctl(verb, "--tls-dir", self.cluster.certificates.admin_dir, *args, **options)


class TlsCluster(Cluster):
    MEMBER = TlsMember

    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        self.certificates = Certificates(os.path.join(self.bin, "mainstay"), self.scratch, self.name)
        for m in self.members:
            m.overrides["tls"] = self.certificates.issue(m.name, m.home, self.own)
