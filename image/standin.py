"""Stand-ins of official images for tests, where those cannot be pulled: made from Debian's packages.

Packages are resolved by apt as for an empty machine, unpacked, not installed: nothing runs but what settle() runs. An image is cooked
again only when its recipe (its module, this one, its files, the packages' versions) changes; archives are cached.

    STANDIN = standin.Standin("redis", "redis:7.0", packages, left_out, pruned, owners, config, settle, files); standin.make(STANDIN, ...)
"""
import hashlib
import os
import shutil
import subprocess
import tempfile
from collections import namedtuple

import archive

HERE = os.path.dirname(os.path.abspath(__file__))
# name: of the archives; folder: of the cache; left_out: beginnings of package files that are of no use in a container; pruned: paths that go;
# owners: {path: (uid, gid)} of what does not belong to root; settle(root): what the packages' scripts and the official build would have
# done; files: what the recipe is made of, beside this module.
Standin = namedtuple("Standin", "name folder tag packages left_out pruned owners config settle files")


class CannotHere(Exception):
    """This machine cannot make it; the text says why and what would help."""


def run(*argv, timeout=600, env=None):
    done = subprocess.run(argv, capture_output=True, text=True, timeout=timeout, check=False, env=env)
    if done.returncode:
        raise RuntimeError(f"{' '.join(argv[:6])} ...: {(done.stderr or done.stdout).strip()[-800:]}")
    return done.stdout


def cache(folder):
    base = os.environ.get("MAINSTAY_CACHE") or os.path.expanduser("~/.cache/mainstay")
    return os.path.join(base, folder)


def apt(folder, *args):
    """apt-get as on a machine where nothing is installed; its archives are ours."""
    os.makedirs(os.path.join(folder, "partial"), exist_ok=True)
    return run("apt-get", "-q", "-y", "-o", "Dir::State::status=/dev/null", "-o", f"Dir::Cache::archives={folder}",
               "-o", "Debug::NoLocking=1", "-o", "APT::Sandbox::User=root", "-o", "Acquire::Retries=3", "--no-install-recommends",
               *args, timeout=1200)


def fetch(standin, folder, fresh, options=()):
    """The .deb files, from the cache when they are there. Versions that apt no longer names stay unused. `options` are apt's."""
    if fresh:
        shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder, exist_ok=True)
    with tempfile.TemporaryDirectory() as empty:  # apt lists only what its folder does not have
        lines = apt(empty, *options, "--print-uris", "install", *standin.packages).splitlines()
    names = sorted(line.split()[1] for line in lines if line.startswith("'"))
    debs = [os.path.join(folder, n) for n in names]
    if not all(map(os.path.exists, debs)):
        apt(folder, *options, "--download-only", "install", *standin.packages)
    return [d for d in debs if not os.path.basename(d).startswith(standin.left_out)]


def unpack(debs, root):
    """All files of the packages. /bin, /lib and /sbin are links into /usr, as on any Debian 12."""
    for name in ("bin", "lib", "sbin", "lib64"):
        os.makedirs(os.path.join(root, "usr", name))
        os.symlink(f"usr/{name}", os.path.join(root, name))
    for deb in debs:
        tar = subprocess.Popen(["dpkg-deb", "--fsys-tarfile", deb], stdout=subprocess.PIPE)
        done = subprocess.run(["tar", "-C", root, "--keep-directory-symlink", "--numeric-owner", "-xpf", "-"], stdin=tar.stdout,
                              capture_output=True, text=True, timeout=120, check=False)
        if tar.wait(60) or done.returncode:
            raise RuntimeError(f"unpacking {deb}: {done.stderr[-300:]}")


def put(root, name, text, mode=0o644):
    path = os.path.join(root, name.lstrip("/"))
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    os.chmod(path, mode)


def accounts(root, user, uid, home, shell="/bin/bash"):
    """/etc/passwd and /etc/group of Debian, and one user more."""
    masters = os.path.join(root, "usr/share/base-passwd")
    for name, line in (("passwd", f"{user}:x:{uid}:{uid}::{home}:{shell}\n"), ("group", f"{user}:x:{uid}:\n")):
        with open(os.path.join(masters, f"{name}.master"), encoding="utf-8") as f:
            put(root, f"etc/{name}", f.read().replace(":*:", ":x:") + line)
    put(root, "etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n")
    put(root, "etc/hosts", "127.0.0.1 localhost\n")


def folders(root, modes):
    """{path: mode}, made when missing; /var/run is /run."""
    for name, mode in {**modes, "var": 0o755, "tmp": 0o1777, "proc": 0o755, "sys": 0o755, "dev": 0o755}.items():
        path = os.path.join(root, name)
        os.makedirs(path, exist_ok=True)
        os.chmod(path, mode)
    run_ = os.path.join(root, "var/run")
    if os.path.isdir(run_) and not os.path.islink(run_):  # some package has files there
        shutil.rmtree(run_)
    if not os.path.lexists(run_):
        os.symlink("/run", run_)


def links(root, names):
    for name, target in names.items():
        link = os.path.join(root, name)
        if not os.path.lexists(link):
            os.makedirs(os.path.dirname(link), exist_ok=True)
            os.symlink(target, link)


def prune(root, names):
    for name in (*names, "var/cache"):
        path = os.path.join(root, name)
        if os.path.isdir(path) and not os.path.islink(path):
            shutil.rmtree(path)
        elif os.path.lexists(path):
            os.unlink(path)


def recipe(files, packages):
    """What the image is made of, as a digest: the same recipe is not cooked twice."""
    h = hashlib.sha256()
    for path in sorted([os.path.join(HERE, "standin.py"), os.path.join(HERE, "archive.py"), *files]):
        h.update(archive.digest(path).encode())
    for name in packages:
        h.update(name.encode())
    return h.hexdigest()


def archives(folder, name):
    return [os.path.join(folder, n) for n in (f"{name}.tar", f"{name}.oci.tar")]


def recipe_of(folder, files):
    """The recipe of what is in the cache; "": not all of it is there."""
    return _read(os.path.join(folder, "recipe")) if all(map(os.path.exists, files)) else ""


def remember(folder, wanted):
    with open(os.path.join(folder, "recipe"), "w", encoding="ascii") as f:
        f.write(wanted)


def cook(standin, debs, scratch):
    """Path of the layer with all that the packages have."""
    root = os.path.join(scratch, f"root-{standin.name}")
    os.makedirs(root)
    unpack(debs, root)
    standin.settle(root)
    run("chroot", root, "/usr/sbin/ldconfig")
    prune(root, standin.pruned)
    layer = archive.Layer(os.path.join(scratch, f"{standin.name}.layer"))
    layer.tree(root, lambda path, status: standin.owners.get(path, (status.st_uid, status.st_gid)))
    layer.close()
    shutil.rmtree(root)
    return layer.path


def check_here():
    if os.geteuid() != 0:
        raise CannotHere("unpacking packages with their owners needs root")
    if not shutil.which("apt-get") or not shutil.which("dpkg-deb"):
        raise CannotHere("the stand-in is made from Debian's packages by apt: this is no Debian")


def make(standin, out, scratch, fresh, say):
    check_here()
    folder, name = cache(standin.folder), standin.name
    kept = archives(folder, name)
    try:
        debs = fetch(standin, os.path.join(folder, "debs"), fresh)
    except RuntimeError as failure:
        if fresh or not recipe_of(folder, kept):
            raise CannotHere(f"no packages: apt-get update, then again (or no network): {failure}") from failure
        say(f"{name}: apt does not answer; the one of last time")
        return publish(name, standin.tag, kept, out, say)
    wanted = recipe(standin.files, map(os.path.basename, debs))
    if recipe_of(folder, kept) != wanted:
        digest = archive.write(folder, name, standin.tag, [cook(standin, debs, scratch)], standin.config)
        remember(folder, wanted)
        say(f"{name}: {digest} from {len(debs)} packages")
    return publish(name, standin.tag, kept, out, say)


def publish(name, tag, kept, out, say):
    """From the cache to where archives are looked for."""
    for path in kept:
        target = os.path.join(out, os.path.basename(path))
        if not os.path.exists(target) or os.stat(target).st_mtime_ns != os.stat(path).st_mtime_ns:
            if os.path.lexists(target):
                os.unlink(target)
            try:
                os.link(path, target)  # nobody writes into an archive: a new one takes its name
            except OSError:
                shutil.copy2(path, target)
    say(f"{name}: {archive.full_name(tag)} (stand-in), {os.path.getsize(kept[0]) / 1e6:.0f} MB")


def _read(path):
    try:
        with open(path, encoding="ascii") as f:
            return f.read()
    except FileNotFoundError:
        return ""
