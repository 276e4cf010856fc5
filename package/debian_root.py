"""Another release of Debian in a root file system, with a copy of this checkout. It shares only the kernel and the network with this machine."""
import contextlib
import fcntl
import os
import re
import shutil
import stat
import subprocess
from collections.abc import Iterator
from pathlib import Path

import standin
from target import run

ROOT = Path(__file__).resolve().parents[1]
CODENAMES = {"debian12": "bookworm", "debian13": "trixie"}  # the releases that get a package, oldest first
LOCAL_CAS = "/usr/local/share/ca-certificates"  # behind a proxy, mirrors and PyPI are trusted only with those of this machine
# No release of Debian has the compiler, CMake and Python of this project. Its ./dev fetches them with this machine's micromamba, and
# trusts this machine's authorities for that: a fresh system has none, and the fetched Python knows only the public ones.
MICROMAMBA, AUTHORITIES = "/usr/local/bin/micromamba", "/usr/local/share/mainstay/authorities.pem"
TRUST = tuple(f"{name}={AUTHORITIES}" for name in ("SSL_CERT_FILE", "MAMBA_SSL_VERIFY", "PIP_CERT"))
SUDO = () if os.geteuid() == 0 else ("sudo",)  # only for that system, so the files of this checkout stay the user's
# Mounts and processes end with their namespaces, so nothing of this machine is below the root when that is deleted.
UNSHARE = (*SUDO, "setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--propagation", "private", "--pid", "--ipc", "--kill-child", "--mount-proc")
# The root is moved over /, as at boot: after a plain chroot, the kernel refuses user namespaces.
ENTER = """mount --bind "$0" "$0"; mount -t proc proc "$0/proc"; mount -t sysfs -o ro sysfs "$0/sys"; mount --rbind /dev "$0/dev"; mount -t tmpfs shm "$0/dev/shm"
cd "$0"; mount --move . /; chroot . env -i -C /mainstay HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin PYTHONDONTWRITEBYTECODE=1 "$@"; exit"""


def permitted() -> bool:
    return bool(shutil.which(UNSHARE[0])) and subprocess.run([*UNSHARE, "true"], capture_output=True, timeout=300, check=False).returncode == 0


def lent() -> dict[str, str]:
    """{path in the other system: this machine's file}. mamba and conda cannot be copied as one file."""
    micromamba, authorities = shutil.which("micromamba"), os.environ.get("SSL_CERT_FILE") or "/etc/ssl/certs/ca-certificates.crt"
    if not micromamba:
        raise standin.CannotHere("a build with another Debian fetches GCC, CMake and Python with micromamba, which is not on the PATH; install it")
    if not os.path.isfile(authorities):
        raise standin.CannotHere(f"a build with another Debian needs the certificate authorities in {authorities}; install ca-certificates, or correct SSL_CERT_FILE")
    return {MICROMAMBA: micromamba, AUTHORITIES: authorities}


def cannot() -> str:
    """Why this machine cannot build with another Debian, or nothing."""
    try:
        lent()
    except standin.CannotHere as reason:
        return str(reason)
    return "" if permitted() else "a build with another Debian needs root or sudo, and the permission to create namespaces; run it as root or in a privileged container"


def sources(release: str) -> list[str]:
    """This machine's mirrors of Debian, for that release. A Debian that gets no package, such as testing, keeps its own suites."""
    def own() -> list[str]:
        return run("apt-get", "indextargets", "--format", "deb $(REPO_URI) $(RELEASE) main", "Origin: Debian", "Identifier: Packages").splitlines()
    if not own():
        run(*SUDO, "apt-get", "-q", "update", timeout=600)
    return sorted({re.sub(r" [a-z]+(\S* main)$", rf" {CODENAMES[release]}\1", line) if release in CODENAMES else line for line in own()})


def mirror(source: Path, to: Path, kept: tuple[str, ...] = ("build",), ignored: tuple[str, ...] = (".cache", ".git")) -> None:
    """A changed file gets the present time, which ninja goes by: in another checkout it may be older than the last build. The others keep theirs."""
    def kind(path: Path) -> int:
        return stat.S_IFMT(path.lstat().st_mode)

    def same(old: Path, new: Path) -> bool:
        return kind(old) == kind(new) and not old.is_symlink() and (old.is_dir() or old.read_bytes() == new.read_bytes())
    to.mkdir(exist_ok=True)
    wanted = {path.name: path for path in source.iterdir() if path.name not in (*kept, *ignored, "__pycache__") and not to.is_relative_to(path)}
    for old in to.iterdir():
        if old.name in kept or old.name in wanted and same(old, wanted[old.name]):
            continue
        if kind(old) == stat.S_IFDIR:
            shutil.rmtree(old)
        else:
            old.unlink()
    for name, path in wanted.items():
        if kind(path) == stat.S_IFDIR:
            mirror(path, to / name, (), ())
        elif (to / name).exists():
            shutil.copymode(path, to / name)
        else:
            shutil.copy(path, to / name, follow_symlinks=False)


class System:
    def __init__(self, root: Path, release: str):
        self.root, self.release, self.checkout = root, release, root / "mainstay"

    @contextlib.contextmanager
    def locked(self) -> Iterator[None]:
        """All checkouts of a machine share its cache."""
        self.root.parent.mkdir(parents=True, exist_ok=True)
        with open(f"{self.root}.lock", "w", encoding="utf-8") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise RuntimeError(f"another build uses {self.root}: wait for its end, or set MAINSTAY_CACHE to another folder") from None
            yield

    def provide(self) -> None:
        """The first call installs a system that has only apt and micromamba. Each call copies the checkout as it is now, and keeps the system's build folder."""
        files = lent()
        if not self.root.exists():
            self.bootstrap()
        for there, here in files.items():
            run(*SUDO, "install", "-D", "-m", "755" if there == MICROMAMBA else "644", here, f"{self.root}{there}")
        mirror(ROOT, self.checkout)

    def bootstrap(self) -> None:
        fresh = self.root.with_name(f"{self.root.name}.new")  # an interrupted run must not leave half a system
        run(*SUDO, "rm", "-rf", "--one-file-system", fresh, timeout=600)
        fresh.parent.mkdir(parents=True, exist_ok=True)
        run(*UNSHARE, "mmdebstrap", "--variant=apt", "--mode=root", "--dpkgopt=force-unsafe-io", '--aptopt=Acquire::Retries "3"', CODENAMES[self.release],
            fresh, *sources(self.release), timeout=600)
        run(*SUDO, "cp", "-RL", "--parents", *filter(os.path.exists, ("/etc/hosts", LOCAL_CAS)), fresh)
        run(*SUDO, "install", "-d", "-o", str(os.geteuid()), fresh / self.checkout.name)
        fresh.rename(self.root)

    def argv(self, *command: str) -> list[str]:
        """Runs in the copy of the checkout. The command may begin with NAME=VALUE."""
        proxies = [f"{name}={value}" for name, value in os.environ.items() if name.lower().endswith("_proxy") or name == "PIP_INDEX_URL"]
        return [*UNSHARE, "sh", "-euc", ENTER, str(self.root), *proxies, *TRUST, *command]


def cached(release: str) -> System:
    return System(Path(os.path.abspath(standin.cache(release))), release)
