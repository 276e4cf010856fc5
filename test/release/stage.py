"""What the tests of a release share: a package of this checkout, Debian's registry on loopback, and `./dev release`."""
import contextlib
import functools
import os
import socket
import subprocess
import sys
import time
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "test" / "kube"), str(ROOT / "test" / "integration"), str(ROOT / "package")]
import charts
import debs
import layout
import pki
import registry
import shell

VERSION = charts.source_version()
USER, PASSWORD = "maker", "pass:word of the registry"
HTPASSWD = "maker:$2b$04$4ojmBzPxb2dmsD0msUgN1O0QOCmYydWlySH3I6FYoYIUonsYOWxhK\n"  # bcrypt of PASSWORD


@functools.cache
def package():
    """$MAINSTAY_PACKAGE, else one for this machine's architecture."""
    if os.environ.get("MAINSTAY_PACKAGE"):
        return Path(os.environ["MAINSTAY_PACKAGE"])
    out = ROOT / "build" / "release-test"
    arch = shell.run(["dpkg", "--print-architecture"]).strip()
    status = subprocess.run([ROOT / "dev", "package", "--arch", arch, "--only", "image,charts,sbom", "--out", out], timeout=3000, check=False).returncode
    if status:
        raise SystemExit(status)
    return out


def server():
    """Unpacked, not installed: the package's own service would listen on every address."""
    folder = Path(layout.cache()).with_name("docker-registry")
    program = folder / "usr/bin/docker-registry"
    if not program.exists() and (problem := debs.unpack(str(folder), "2.8", ["docker-registry"], ["bookworm"])):
        raise layout.CannotHere(f"no registry: {problem}")
    return str(program)


def prepare(*more):
    """Fetches all that needs the network; skips the program if that or one of MORE cannot be done here."""
    try:
        for step in (*more, server, *(functools.partial(registry.tool, name) for name in registry.TOOLS), functools.partial(layout.find, "helm"), package):
            step()
    except (layout.CannotHere, registry.CannotHere) as reason:
        print("skipped:", reason)
        raise SystemExit(layout.EXIT_CANNOT) from reason


def certificate(folder):
    """For localhost. Returns the registry's setting, and the authority's file."""
    for name, text in pki.Authority(str(folder / "authority"), "registry-ca").issue(str(folder), "registry", "localhost").items():
        (folder / name).write_text(text, encoding="utf-8")
    return {"certificate": str(folder / "tls.crt"), "key": str(folder / "tls.key")}, str(folder / "ca.crt")


@contextlib.contextmanager
def serve(folder, port, tls=None, login=False, netns=None, address="127.0.0.1"):
    """Registries of one FOLDER have the same content."""
    config = {"version": "0.1", "storage": {"filesystem": {"rootdirectory": str(folder / "storage")}},
              "http": {"addr": f"{address}:{port}", **({"tls": tls} if tls else {})}}
    if login:
        (folder / "htpasswd").write_text(HTPASSWD, encoding="utf-8")
        config["auth"] = {"htpasswd": {"realm": "test", "path": str(folder / "htpasswd")}}
    path = folder / f"registry-{netns}-{port}.yaml"
    path.write_text(yaml.safe_dump(config), encoding="utf-8")
    log = path.with_suffix(".log")
    with log.open("w") as out:
        process = subprocess.Popen(shell.nsenter(netns, ["setpriv", "--pdeathsig", "KILL", server(), "serve", str(path)]), stdout=out, stderr=out)
    try:
        end = time.monotonic() + 60
        while True:
            with shell.inside(netns) if netns else contextlib.nullcontext(), socket.socket() as probe:
                if probe.connect_ex((address, port)) == 0:
                    break
            if process.poll() is not None or time.monotonic() > end:
                raise AssertionError(f"the registry does not start: {log.read_text(encoding='utf-8')[-1000:]}")
            time.sleep(0.05)
        yield
    finally:
        process.kill()
        process.wait(30)


def environment(home, **more):
    """Without the logins, proxies and Helm folders of whoever runs the test."""
    return {"PATH": os.environ["PATH"], "HOME": str(home), "MAINSTAY_CACHE": str(registry.cache()), "PYTHONDONTWRITEBYTECODE": "1", **more}


def run(argv, env, netns=None):
    return subprocess.run(shell.nsenter(netns, [str(word) for word in argv]), env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=600, check=False)


def release(to, *words, env, folder=None, netns=None):
    return run([ROOT / "dev", "release", "--to", to, "--from", folder or package(), *words], env, netns)
