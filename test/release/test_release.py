#!/usr/bin/env python3
"""`./dev release` against a real registry, in a network namespace that has only loopback: a tool that called a public service would fail."""
import base64
import hashlib
import json
import os
import shutil
import sys
import tempfile
import unittest
from pathlib import Path

import stage
from stage import PASSWORD, ROOT, USER, VERSION, charts, layout, registry, shell, yaml

SECURE, OPEN, PLAIN = "localhost:5443", "localhost:5000", "127.0.0.2:5001"  # crane tries plain HTTP by itself for the second only
KEY_PASSWORD = "password of the key"
UNSHARE = ["unshare", "--net", *([] if os.geteuid() == 0 else ["--map-root-user"])]


class Typed(unittest.TestCase):
    def test_forms_of_a_registry(self):
        for text, name in {
                "registry.example.org": "registry.example.org", "oci://registry.example.org/": "registry.example.org",
                "https://registry.example.org:8443/team/ha/": "registry.example.org:8443/team/ha", " docker://localhost:5000//ha\n": "localhost:5000/ha",
                "registry.example.org/Owner/Mainstay": "registry.example.org/owner/mainstay", "[::1]:5000/ha": "[::1]:5000/ha"}.items():
            self.assertEqual(registry.Address.parse(text), registry.Address(name, False))
        self.assertEqual(registry.Address.parse("http://registry:5000"), registry.Address("registry:5000", True))

    def test_what_is_no_registry(self):
        for text, words in {"": "HOST", "myteam": "docker.io/myteam", "myteam/ha": "docker.io/myteam", "ftp://a.example.org": "'ftp://'",
                            "a.example.org:70000": "HOST:PORT", "a.example.org:": "HOST:PORT", "a.example.org/agent:0.2.0": "no tag",
                            "a.example.org/a b": "'a b'", "https://me:secret@a.example.org": "--username"}.items():
            with self.subTest(text), self.assertRaisesRegex(ValueError, words) as refusal:
                registry.Address.parse(text)
            self.assertNotIn("secret", str(refusal.exception))

    def test_workflow(self):
        path = ROOT / ".github/workflows/release.yml"
        shell.run([actionlint(), str(path)])
        steps = yaml.safe_load(path.read_text(encoding="utf-8"))["jobs"]["release"]["steps"]
        calls = [step["run"].split() for step in steps if step.get("run", "").startswith("./dev")]
        self.assertEqual([call[1] for call in calls], ["package", "release"])
        for _, verb, *words in calls:
            usage = shell.run([str(ROOT / "dev"), verb, "--help"]).split()
            self.assertLessEqual({word for word in words if word.startswith("--")}, set(usage))


class Released(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        assert len(Path("/proc/net/route").read_text().splitlines()) <= 1, "a route leads out"
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="mainstay-release-")))
        tls, authority = stage.certificate(cls.folder)
        cls.enterClassContext(stage.serve(cls.folder, 5443, tls, login=True))
        cls.enterClassContext(stage.serve(cls.folder, 5000))
        cls.enterClassContext(stage.serve(cls.folder, 5001, address="127.0.0.2"))
        cls.env = stage.environment(cls.folder, SSL_CERT_FILE=authority, COSIGN_PASSWORD=KEY_PASSWORD)
        for name in ("ours", "other"):
            cls.tool("cosign", "generate-key-pair", "--output-key-prefix", cls.folder / name)
        cls.tool("cosign", "trusted-root", "create", "--out", cls.folder / "empty.json")
        cls.key = str(cls.folder / "ours.key")

    @classmethod
    def tool(cls, name, *words, check=True, **env):
        done = stage.run([layout.find(name) if name == "helm" else registry.tool(name), *words], {**cls.env, **env})
        assert not (check and done.returncode), f"{name} {words}: {done.stderr}"
        return done

    def release(self, to, *words, status=0, folder=None, **env):
        done = stage.release(to, *words, folder=folder, env={**self.env, **env})
        told = done.stdout + done.stderr
        self.assertEqual(done.returncode, status, told)
        for secret in (PASSWORD, KEY_PASSWORD, "Traceback"):
            self.assertNotIn(secret, told)
        return told

    def stored(self, path):
        """Every tag and manifest below PATH, with what it names."""
        return {str(link): link.read_text() for link in (self.folder / "storage/docker/registry/v2/repositories" / path).glob("*/_manifests/**/link")}

    def verify(self, verb, reference, key="ours", check=True):
        """As docs/RELEASING.md has it."""
        return self.tool("cosign", *verb.split(), "--key", self.folder / f"{key}.pub", "--trusted-root", self.folder / "empty.json", "--insecure-ignore-tlog",
                         reference, check=check)

    def changed(self, name, change):
        """A copy of the package in which CHANGE made another content of that file."""
        folder = Path(tempfile.mkdtemp(dir=self.folder))
        shutil.copytree(stage.package(), folder, dirs_exist_ok=True)
        old, new = (folder / name).read_bytes(), change(folder / name)
        (folder / name).write_bytes(new)
        return folder, *(hashlib.sha256(data).hexdigest() for data in (old, new))

    def test_signed_release_with_a_login(self):
        command = (f"oci://{SECURE}/Team/ha/", "--key", self.key, "--username", USER, "--version", f"v{VERSION}")
        told = self.release(*command, REGISTRY_PASSWORD=PASSWORD)
        self.assertEqual(told.count("pushed, signed"), 6, told)
        self.assertFalse((self.folder / ".docker").exists(), "the login was left behind")
        there = f"{OPEN}/team/ha"
        digest = self.tool("crane", "digest", f"{there}/agent:{VERSION}").stdout.strip()
        self.assertIn(digest.encode(), (stage.package() / f"mainstay-agent-{VERSION}.oci.tar").read_bytes())
        self.tool("crane", "validate", "--remote", f"{there}/agent:{VERSION}")

        for name in ("agent", *charts.NAMES):
            signed = json.loads(self.verify("verify", f"{there}/{name}:{VERSION}").stdout)
            self.assertIn("https://sigstore.dev/cosign/sign/v1", [one["critical"]["type"] for one in signed])
        self.assertNotEqual(self.verify("verify", f"{there}/agent:{VERSION}", "other", check=False).returncode, 0)
        envelopes = self.verify("verify-attestation --type spdxjson", f"{there}/agent:{VERSION}").stdout.splitlines()
        self.assertCountEqual([json.loads(base64.b64decode(json.loads(line)["payload"]))["predicate"] for line in envelopes],
                              [json.loads(path.read_bytes()) for path in stage.package().glob("*.spdx.json")])

        for name in charts.NAMES:
            about = yaml.safe_load(self.tool("helm", "show", "chart", f"oci://{there}/{name}", "--plain-http").stdout)
            self.assertEqual(about["annotations"]["mainstay.io/image"], f"{SECURE}/team/ha/agent@{digest}")
        self.assertIn(f"image: {SECURE}/team/ha/agent@{digest}\n", self.tool("helm", "template", "pg", f"oci://{there}/postgresql", "--plain-http").stdout)
        self.assertIn(f"install pg oci://{SECURE}/team/ha/postgresql", self.tool("helm", "show", "readme", f"oci://{there}/postgresql", "--plain-http").stdout)

        before = self.stored("team/ha")
        self.assertEqual(self.release(*command, REGISTRY_PASSWORD=PASSWORD).count("was there, signed"), 6)
        self.assertEqual(self.stored("team/ha"), before)

    def test_without_a_key_and_signed_later(self):
        self.assertIn("run it again with --key", self.release(f"http://{PLAIN}/later"))
        digest = self.tool("crane", "digest", f"{OPEN}/later/agent:{VERSION}").stdout.strip()
        # This registry has no API for referrers, so they are listed under a tag.
        referrers = json.loads(self.tool("crane", "manifest", f"{OPEN}/later/agent:{digest.replace(':', '-')}").stdout)["manifests"]
        self.assertEqual({one["artifactType"] for one in referrers}, {"application/spdx+json"})
        layers = [json.loads(self.tool("crane", "manifest", f"{OPEN}/later/agent@{one['digest']}").stdout)["layers"][0] for one in referrers]
        self.assertCountEqual([self.tool("crane", "blob", f"{OPEN}/later/agent@{layer['digest']}").stdout for layer in layers],
                              [path.read_text(encoding="utf-8") for path in stage.package().glob("*.spdx.json")])
        self.assertNotEqual(self.verify("verify", f"{OPEN}/later/redis:{VERSION}", check=False).returncode, 0)
        self.release(f"http://{PLAIN}/later", "--key", "env://KEY", KEY=Path(self.key).read_text(encoding="utf-8"))
        self.verify("verify", f"{OPEN}/later/redis:{VERSION}")

    def test_other_bytes_of_a_version_are_refused(self):
        def another(path):
            files, epoch = charts.unpack(path)
            return charts.pack("redis", {**files, "README.md": b"another"}, epoch)
        self.release(f"{OPEN}/twice")
        before = self.stored("twice")
        folder, old, new = self.changed(f"redis-{VERSION}.tgz", another)
        self.assertIn(f"redis-{VERSION}.tgz does not match SHA256SUMS", self.release(f"{OPEN}/twice", folder=folder, status=1))
        sums = folder / "SHA256SUMS"
        sums.write_text(sums.read_text(encoding="utf-8").replace(old, new), encoding="utf-8")
        told = self.release(f"{OPEN}/twice", folder=folder, status=1)
        self.assertRegex(told, rf"never replaced:\n  {OPEN}/twice/redis:{VERSION} is sha256:\w+, the package has sha256:\w+\nGive this one a new version")
        self.assertEqual(self.stored("twice"), before)

    def test_login_of_docker(self):
        config = str(self.folder / "docker")
        Path(config).mkdir()
        Path(config, "config.json").write_text(json.dumps({"auths": {SECURE: {"auth": base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()}}}))
        self.release(f"https://{SECURE}", DOCKER_CONFIG=config)
        self.assertIn(f"image: {SECURE}/agent@sha256:", self.tool("helm", "template", "rd", f"oci://{SECURE}/redis", DOCKER_CONFIG=config).stdout)

    def test_refusals_name_the_remedy_and_push_nothing(self):
        secure, open_ = f"{SECURE}/refused", f"{OPEN}/refused"
        for words, status, command, env in (
                ("docker login localhost:5443", 1, (secure,), {}),
                ("an account that may push", 1, (secure, "--username", USER), {"REGISTRY_PASSWORD": "wrong"}),
                ("$REGISTRY_PASSWORD", 1, (secure, "--username", USER), {}),
                ("add --username", 1, (secure,), {"REGISTRY_PASSWORD": PASSWORD}),
                ("$SSL_CERT_FILE", 1, (secure,), {"SSL_CERT_FILE": ""}),
                (f"--to http://{PLAIN}/refused", 1, (f"{PLAIN}/refused",), {}),
                ("check the host and the port", 1, ("localhost:5999/refused",), {}),
                ("$COSIGN_PASSWORD", 1, (open_, "--key", self.key), {"COSIGN_PASSWORD": "wrong"}),
                ("needs a private key", 1, (open_, "--key", self.folder / "ours.pub"), {}),
                ("needs a private key", 1, (open_, "--key", "env://UNSET"), {}),
                ("no such file", 2, (open_, "--key", ""), {}),
                ("--version is 'v9.9.9'", 1, (open_, "--version", "v9.9.9"), {}),
                ("run ./dev package first", 1, (open_, "--from", self.folder), {})):
            with self.subTest(words):
                self.assertIn(words, self.release(*command, status=status, **env))
        self.assertEqual(self.stored("refused"), {})


def actionlint():
    return registry.tool("actionlint", "1.7")


def can_unshare():
    try:
        shell.run([*UNSHARE, layout.find("ip"), "link", "set", "lo", "up"])
    except shell.Failed as failure:
        raise layout.CannotHere(f"no network namespace: {failure}") from failure


if __name__ == "__main__":
    if sys.argv[1:2] != ["--inside"]:
        stage.prepare(can_unshare, actionlint)
        os.execvpe("unshare", [*UNSHARE, sys.executable, __file__, "--inside", *sys.argv[1:]], {**os.environ, "MAINSTAY_PACKAGE": str(stage.package())})
    del sys.argv[1]
    shell.run([layout.find("ip"), "link", "set", "lo", "up"])
    unittest.main(warnings="ignore")
