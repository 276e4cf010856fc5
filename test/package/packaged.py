"""What the tests of `./dev package` share: making a package, and reading its files."""
import gzip
import hashlib
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "test" / "integration"), str(ROOT / "image"), str(ROOT / "package")]
import archive
import image
import target
from base import BOUND, ClusterCase
from procs import now_ns

VERSION = image.version()
NATIVE = archive.architecture()
DEBIAN = target.distribution().removeprefix("debian")


def run(*argv, timeout=300, **options):
    return subprocess.run(argv, capture_output=True, text=True, timeout=timeout, check=False, stdin=subprocess.DEVNULL, **options)


def output(*argv, **options):
    done = run(*argv, **options)
    if done.returncode:
        raise AssertionError(f"{' '.join(map(str, argv))}: exit {done.returncode}\n{done.stdout[-4000:]}{done.stderr[-4000:]}")
    return done.stdout


def scratch():
    """A folder that the databases' user can enter. It lasts as long as the module's tests."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="mainstay-package-"))
    folder.chmod(0o755)
    unittest.addModuleCleanup(shutil.rmtree, folder)
    return folder


def package(*words, **options):
    out = scratch()
    output(ROOT / "dev", "package", "--out", out, *words, timeout=3000, **options)
    return out


def unpack(path):
    """The one folder in the archive."""
    to = scratch()
    output("tar", "-C", to, "-xzf", path)
    (top,) = to.iterdir()
    return top


def images(out):
    """{architecture: (configuration, root file system)} of the index. Each digest on the way is checked."""
    with tarfile.open(out / f"mainstay-agent-{VERSION}.oci.tar") as tar:
        files = {entry.name: tar.extractfile(entry).read() for entry in tar}

    def blob(descriptor):
        data = files["blobs/" + descriptor["digest"].replace(":", "/")]
        assert (descriptor["digest"], descriptor["size"]) == (f"sha256:{hashlib.sha256(data).hexdigest()}", len(data)), descriptor
        return data
    (index,) = json.loads(files["index.json"])["manifests"]
    found = {}
    for entry in json.loads(blob(index))["manifests"]:
        manifest = json.loads(blob(entry))
        config, layer = json.loads(blob(manifest["config"])), gzip.decompress(blob(manifest["layers"][0]))
        assert config["rootfs"]["diff_ids"] == [f"sha256:{hashlib.sha256(layer).hexdigest()}"]
        assert config["architecture"] == entry["platform"]["architecture"]
        found[config["architecture"]] = config, scratch()
        with tarfile.open(fileobj=io.BytesIO(layer)) as tar:
            tar.extractall(found[config["architecture"]][1], filter="fully_trusted")
    return found


def as_build(agent, shim):
    """A build folder for the harness, in which agent and shim are these commands."""
    build = scratch()
    (build / "agent/shim").mkdir(parents=True)
    for name, argv in (("agent/mainstay", agent), ("agent/shim/mainstay-shim", shim)):
        (build / name).write_text(f'#!/bin/sh\nexec {" ".join(map(str, argv))} "$@"\n')
        (build / name).chmod(0o755)
    return build


def files_with(text, folder):
    return [str(path) for path in folder.rglob("*") if path.is_file() and not path.is_symlink() and os.fsencode(text) in path.read_bytes()]


class FailoverCase(ClusterCase):
    def fail_over(self):
        """The primary's machine dies under load and returns; no acknowledged row is lost."""
        load, old = self.start_load(), self.c.primary()
        since = now_ns()
        old.kill_all()
        new = self.c.wait_primary(BOUND, other_than=old)
        self.assertTrue(load.wait_acked(new.name, since, 3, BOUND), self.c.describe())
        old.start()
        self.finish(load)
