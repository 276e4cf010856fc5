"""Machines for tests: a fresh Debian, booted by systemd-nspawn in a network that leads nowhere. They get nothing of the checkout but what a test copies in."""
import contextlib
import ctypes
import os
import pathlib
import signal
import subprocess
import sys
import time

sys.path += [str(pathlib.Path(__file__).resolve().parents[2] / folder) for folder in ("package", "image")]
import debian_root
import target

RELEASE = os.environ.get("MAINSTAY_DEBIAN") or target.distribution()  # such as debian13
CLONE_NEWNET = 0x40000000
HOSTS = {"kubernetes": "192.0.2.1", "db1": "192.0.2.11", "db2": "192.0.2.12", "db3": "192.0.2.13"}
BRIDGE = "machines"
# The trees in which systemd keeps track of its services, in either layout of cgroups.
CGROUPS = ("/sys/fs/cgroup", "/sys/fs/cgroup/unified", "/sys/fs/cgroup/systemd")
BASE = "systemd-sysv,dbus,procps,man-db,bash-completion,zsh,fish,needrestart"
SERVERS = "postgresql redis-server rabbitmq-server ca-certificates"


def run(*argv, timeout=120):
    done = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=timeout, check=False)
    if done.returncode:
        raise AssertionError(f"{' '.join(map(str, argv))[-600:]}\nended with {done.returncode}:\n{done.stdout[-6000:]}")
    return done.stdout


def wait(what, condition, timeout=180):
    end = time.monotonic() + timeout
    while not (found := condition()):
        if time.monotonic() > end:
            raise AssertionError(f"waited {timeout} s for {what}")
        time.sleep(0.3)
    return found


def cgroup_trees():
    return [tree for tree in map(pathlib.Path, CGROUPS) if os.access(tree / "cgroup.procs", os.W_OK)]


def cannot():
    """Why no machine can boot here, or nothing."""
    if os.geteuid():
        return "only root can boot a container"
    if not cgroup_trees():
        return "systemd needs a writable cgroup tree"
    if subprocess.run(["unshare", "--pid", "--net", "--mount", "--fork", "true"], timeout=60, check=False).returncode:
        return "this machine allows no namespaces"
    return None


def bootstrap(root):
    """From this machine's sources of Debian. The servers are only downloaded, so that apt can install them later without a network."""
    download = f'APT_CONFIG="$MMDEBSTRAP_APT_CONFIG" apt-get -q -y --download-only install {SERVERS}'
    run("mmdebstrap", "--variant=apt", "--mode=root", "--skip=cleanup/apt", f"--include={BASE}", "--dpkgopt=force-unsafe-io",
        '--aptopt=Acquire::Retries "3"', '--aptopt=APT::Get::Assume-Yes "true"', '--aptopt=APT::Install-Recommends "false"',
        f"--customize-hook={download}", "", root, *debian_root.sources(RELEASE), timeout=900)
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{address} {name}\n" for name, address in HOSTS.items()))
    (root / "etc/resolv.conf").write_text("")
    (root / "etc/hostname").unlink(missing_ok=True)
    (root / "etc/machine-id").write_text("")


def leave_the_network():
    """From here on this process and its children see only loopback and the bridge of the machines."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "cannot make a network namespace")
    for command in ("link set lo up", f"link add {BRIDGE} type bridge", f"addr add {HOSTS['kubernetes']}/24 dev {BRIDGE}", f"link set {BRIDGE} up"):
        run("ip", *command.split())


class Machine:
    def __init__(self, name, root):
        self.name, self.root, self.nspawn, self.init = name, root, None, None
        self.cgroups = [tree / f"mainstay-{os.getpid()}-{name}" for tree in cgroup_trees()]

    def boot(self):
        def enter_cgroups():
            for cgroup in self.cgroups:
                (cgroup / "cgroup.procs").write_text("0")

        def booted():
            if self.nspawn.poll() is not None:
                raise AssertionError(f"{self.name} did not boot:\n{log.read_text(errors='replace')[-3000:]}")
            for pid in run("ps", "-e", "-o", "ppid=,pid=").splitlines():
                parent, child = map(int, pid.split())
                # Until the child has changed its root, these paths are this machine's.
                with contextlib.suppress(OSError):
                    if parent == self.nspawn.pid and self.root.samefile(f"/proc/{child}/root") and os.path.exists(f"/proc/{child}/root/run/dbus/system_bus_socket"):
                        return child
            return None

        for cgroup in self.cgroups:
            cgroup.mkdir()
        log = self.root.with_suffix(".log")
        with log.open("wb") as output:
            self.nspawn = subprocess.Popen(
                ["setpriv", "--pdeathsig", "TERM", "systemd-nspawn", "--boot", f"--directory={self.root}", f"--machine={self.name}", "--register=no", "--keep-unit",
                 f"--network-bridge={BRIDGE}", "--resolv-conf=off", "--timezone=off", "--link-journal=no", "--console=read-only"],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output, preexec_fn=enter_cgroups, start_new_session=True)
        self.init = wait(f"systemd on {self.name}", booted)
        for command in (f"addr add {HOSTS[self.name]}/24 dev host0", "link set host0 up"):
            run("nsenter", "-t", str(self.init), "--net", "ip", *command.split())
        self.sh("systemctl is-system-running --wait || true")

    def argv(self, script):
        """As a service of the machine, so that a script has no more rights than the machine has."""
        return ["nsenter", "-t", str(self.init), "--all", "env", "-i", "/usr/bin/systemd-run", "--quiet", "--pipe", "--wait", "--collect", "--uid=root",
                "--working-directory=/root", "--property=RuntimeMaxSec=400", "--setenv=LANG=C.UTF-8", "--setenv=DEBIAN_FRONTEND=noninteractive",
                "bash", "-euc", script.replace("$", "$$")]

    def sh(self, script):
        """Returns the output."""
        return run(*self.argv(script), timeout=420)

    def succeeds(self, script):
        return subprocess.run(self.argv(script), stdin=subprocess.DEVNULL, capture_output=True, timeout=420, check=False).returncode == 0

    def shut_down(self):
        self.nspawn.terminate()  # which asks the machine for an orderly shutdown
        self.nspawn.wait(180)
        self.cut_power()

    def cut_power(self):
        if self.nspawn and self.nspawn.poll() is None:
            os.kill(self.init or self.nspawn.pid, signal.SIGKILL)
            self.nspawn.wait(60)
        self.init = None
        wait(f"the cgroups of {self.name} to empty", self.remove_cgroups, 30)

    def remove_cgroups(self):
        for cgroup in self.cgroups:
            for folder, _, _ in os.walk(cgroup, topdown=False):
                with contextlib.suppress(OSError):  # a process that is dying still holds it
                    os.rmdir(folder)
        return not any(cgroup.exists() for cgroup in self.cgroups)
