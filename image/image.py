#!/usr/bin/env python3
"""Image archives without a registry, a builder or a container engine: docker archive and OCI layout. `./dev image` calls this.

  agent         mainstay/agent:dev: agent, shim, what they need of glibc, CA bundle (image/agent/files.txt is the whole list)
  pause         docker.io/mainstay/pause:1: holds a pod's namespaces on the test bed
Stand-ins of official images, for tests (cached), from Debian's packages:
  postgres      docker.io/library/postgres:15
  redis         docker.io/library/redis:7.0
  rabbitmq      docker.io/library/rabbitmq:3-management
and from conda-forge, in any version that it has (micromamba fetches them); these are what the charts start by default:
  postgres-18   docker.io/library/postgres:18
  redis-8.8     docker.io/library/redis:8.8
  valkey-9.1    docker.io/valkey/valkey:9.1
  rabbitmq-4.2  docker.io/library/rabbitmq:4.2-management
Without a name: all of them.

Archives: build/images/NAME.tar (docker archive, what the test bed imports) and NAME.oci.tar (OCI layout).
Exit status: 0 done, 1 failed, 2 wrong usage, 3 this machine cannot (the text says why)
"""
import argparse
import functools
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(HERE)
sys.path.insert(0, HERE)
import archive
import conda_image
import notices
import postgres_image
import rabbitmq_image
import redis_image
import standin
import target
from target import run

LIMIT_MB = 40


def say(text):
    print(f"    {text}", file=sys.stderr, flush=True)


# ---- the agent -------------------------------------------------------------------------------------------------------


def entries(made, path=os.path.join(HERE, "agent", "files.txt")):
    """(kind, mode, path, source) of files.txt, for the architecture of a build; folders that LOADER needs are added."""
    out, folders = [], set()
    with open(path, encoding="utf-8") as f:
        for line in f:
            if not line.strip() or line.startswith("#"):
                continue
            kind, mode, name, source = line.split()
            name = name.replace("TRIPLET", made.triplet).replace("LOADER", made.loader)
            if kind == "dir":
                folders.add(name)
            elif os.path.dirname(name) not in folders:
                folders.add(os.path.dirname(name))
                out.append(("dir", 0o755, os.path.dirname(name), "-"))
            out.append((kind, int(mode, 8), name, source))
    return out


def check_libraries(listed, made):
    """A library that files.txt does not list would be missed at the first start, on somebody's cluster."""
    needed = made.needed(target.AGENT)
    has = {source for kind, _, _, source in listed if kind == "lib"}
    if needed != has:
        raise RuntimeError(f"the agent in {made.build} needs {sorted(needed)}; image/agent/files.txt has {sorted(has)}: make them equal")


def read(path):
    with open(path, "rb") as f:
        return f.read()


def public_authorities():
    """Mozilla's list alone: the machine's bundle also has those that its owner added."""
    files = sorted(glob.glob("/usr/share/ca-certificates/mozilla/*.crt"))
    if not files:
        raise RuntimeError("no authorities in /usr/share/ca-certificates/mozilla: apt-get install --reinstall ca-certificates")
    return b"".join(read(path).rstrip() + b"\n" for path in files)


def content_of(kind, source, made, scratch, public):
    if kind == "file":
        return read(os.path.join(ROOT, source))
    if kind == "host":
        return read(source)
    if kind == "bundle":
        return public_authorities() if public else read(source)
    if kind in ("loader", "lib"):
        return read(f"{made.root}/lib/{made.triplet}/{source if kind == 'lib' else os.path.basename(made.loader)}")
    if kind == "notice":
        return notices.licences(notices.in_image(made.build)).encode()
    if kind == "dpkg":
        return notices.dpkg_status(notices.in_image(made.build)).encode()
    stripped = os.path.join(scratch, os.path.basename(source))
    made.strip(source, stripped)
    return read(stripped)


def agent_layer(build, scratch, public=False):
    """PUBLIC: for other people, so without the authorities of this machine."""
    made = target.of(build)
    listed = entries(made)
    check_libraries(listed, made)
    layer = archive.Layer(os.path.join(scratch, f"agent-{made.arch}.layer"))
    for kind, mode, name, source in listed:
        if kind == "dir":
            layer.folder(name, mode)
        elif kind == "link":
            layer.link(name, source)
        else:
            layer.data(name, content_of(kind, source, made, scratch, public), mode)
    layer.close()
    return layer


def version():
    with open(os.path.join(ROOT, "CMakeLists.txt"), encoding="utf-8") as f:
        return re.search(r"project\(\s*mainstay\s+VERSION\s+([\d.]+)", f.read(), re.I)[1]


def agent_config():
    with open(os.path.join(HERE, "agent", "config.json"), encoding="utf-8") as f:
        config = json.load(f)
    config["Labels"]["org.opencontainers.image.version"] = version()
    return config


def make_agent(args, scratch):
    layer = agent_layer(args.build, scratch)
    if args.rootfs:  # for the Containerfile: the same entries, unpacked
        os.makedirs(args.rootfs, exist_ok=True)
        run("tar", "-C", args.rootfs, "--numeric-owner", "-xpf", layer.path)
        return
    if target.of(args.build).arch != archive.architecture():
        raise RuntimeError(f"{args.build} is for another architecture than this machine's: ./dev package --only image makes that image")
    # The second name is the one that the checkout's charts look for in the nodes.
    name, *also = (f"mainstay/agent:{tag}" for tag in ([args.tag] if args.tag else ["dev", version()]))
    digest = archive.write(args.out, "agent", name, [layer.path], agent_config(), also=also)
    size = os.path.getsize(layer.path) / 1e6
    say(f"agent: {name}, {size:.1f} MB, {digest}")
    if size > LIMIT_MB:
        raise RuntimeError(f"the agent's image has {size:.1f} MB; {LIMIT_MB} MB is the limit")


# ---- the others ------------------------------------------------------------------------------------------------------


def make_pause(args, scratch):
    program = os.path.join(scratch, "pause")
    run("cc", "-O2", "-static", "-s", "-Wall", "-Wextra", "-o", program, os.path.join(HERE, "pause.c"))
    layer = archive.Layer(os.path.join(scratch, "pause.layer"))
    layer.file("/pause", program, 0o755)
    layer.close()
    digest = archive.write(args.out, "pause", "mainstay/pause:1", [layer.path], {"User": "65535:65535", "Entrypoint": ["/pause"]})
    say(f"pause: mainstay/pause:1, {os.path.getsize(layer.path) / 1e6:.1f} MB, {digest}")


def make_postgres(args, scratch):
    standin.make(postgres_image.STANDIN, args.out, scratch, args.fresh, say)


def make_redis(args, scratch):
    standin.make(redis_image.STANDIN, args.out, scratch, args.fresh, say)


def make_rabbitmq(args, scratch):
    standin.make(rabbitmq_image.STANDIN, args.out, scratch, args.fresh, say)


# What the charts start when no version is named; test/helm compares.
CURRENT = ("postgres-18", "redis-8.8", "valkey-9.1", "rabbitmq-4.2")
SERVERS = {"postgres": postgres_image.from_conda, "redis": functools.partial(redis_image.from_conda, "redis"),
           "valkey": functools.partial(redis_image.from_conda, "valkey"), "rabbitmq": rabbitmq_image.from_conda}


def server_of(name):
    """postgres-18 as conda_image makes it; None: no such name."""
    found = re.fullmatch(r"([a-z]+)-(\d+(?:\.\d+)*)", name)
    return SERVERS[found[1]](found[2]) if found and found[1] in SERVERS else None


def make_servers(names, args, scratch):
    """Without conda-forge the other images are enough, unless these were asked for."""
    missing = {}
    for name in names:
        try:
            conda_image.make(server_of(name), args.out, scratch, args.fresh, say)
        except conda_image.NotHere as reason:
            if args.images:
                raise
            missing[name] = reason
    if missing:
        say(f"without {', '.join(missing)}, which the charts start by default: {next(iter(missing.values()))}")


MAKERS = {"agent": make_agent, "postgres": make_postgres, "redis": make_redis, "rabbitmq": make_rabbitmq, "pause": make_pause}


def main():
    parser = argparse.ArgumentParser(prog="./dev image", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("images", nargs="*", metavar="IMAGE", help="a name as above")
    parser.add_argument("--build", default=os.path.join(ROOT, "build", "release"), help="where agent and shim are (build/release)")
    parser.add_argument("--out", default=os.path.join(ROOT, "build", "images"), help="where archives go (build/images)")
    parser.add_argument("--rootfs", help="agent only: unpack its files into this folder instead (the Containerfile does this)")
    parser.add_argument("--tag", help="agent only: its one tag, instead of dev and this checkout's version")
    parser.add_argument("--fresh", action="store_true", help="all but agent and pause: from newly fetched packages")
    args = parser.parse_args()
    chosen = args.images or [*MAKERS, *CURRENT]
    for name in chosen:
        if name not in MAKERS and not server_of(name):
            parser.error(f"no image '{name}'; there are {', '.join([*MAKERS, *CURRENT])} and other versions of the last {len(CURRENT)}")
    if args.rootfs and chosen != ["agent"]:
        parser.error("--rootfs is for agent alone")
    os.makedirs(args.out, exist_ok=True)
    scratch = tempfile.mkdtemp(prefix="mainstay-image-")
    try:
        for name in filter(MAKERS.get, chosen):
            MAKERS[name](args, scratch)
        make_servers([n for n in chosen if n not in MAKERS], args, scratch)
    except standin.CannotHere as reason:
        print(f"image: cannot here: {reason}", file=sys.stderr)
        return 3
    except (RuntimeError, OSError, subprocess.SubprocessError) as failure:
        print(f"image: {failure}", file=sys.stderr)
        return 1
    finally:
        shutil.rmtree(scratch, ignore_errors=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
