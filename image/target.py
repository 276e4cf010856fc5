"""What a build folder was built for: the architecture, and the Debian tree (this machine's or a sysroot) whose libraries it used."""
import dataclasses
import os
import platform
import re
import subprocess

# By the machine's number in the ELF header: Debian's name, the triplet, the loader.
MACHINES = {62: ("amd64", "x86_64-linux-gnu", "/lib64/ld-linux-x86-64.so.2"), 183: ("arm64", "aarch64-linux-gnu", "/lib/ld-linux-aarch64.so.1")}
AGENT, SHIM, PORTABLE = "agent/mainstay", "agent/shim/mainstay-shim", "agent/mainstay-portable"


def run(*argv: str | os.PathLike[str], timeout: int = 300) -> str:
    done = subprocess.run(argv, capture_output=True, text=True, timeout=timeout, check=False, stdin=subprocess.DEVNULL)
    if done.returncode:
        raise RuntimeError(f"{' '.join(map(str, argv))[:200]}: {(done.stderr or done.stdout).strip()[-800:]}")
    return done.stdout


def distribution() -> str:
    """This machine's, such as debian13. The libraries of every build here are its."""
    system = platform.freedesktop_os_release()
    return system["ID"] + system.get("VERSION_ID", "")


@dataclasses.dataclass(frozen=True)
class Target:
    build: str
    arch: str
    triplet: str
    loader: str
    root: str  # "" for this machine

    def strip(self, program: str, to: str | os.PathLike[str]) -> None:
        """The symbols stay in the build folder, under the same build id."""
        run(f"{self.triplet}-strip", "--strip-all", "-o", to, os.path.join(self.build, program))

    def needed(self, program: str) -> set[str]:
        """The shared libraries that a program asks its loader for."""
        names = re.findall(r"\(NEEDED\).*\[(.+)\]", run("readelf", "-d", os.path.join(self.build, program)))
        return set(names) - {os.path.basename(self.loader)}


def of(build: str | os.PathLike[str]) -> Target:
    build = os.path.abspath(build)
    for program in (AGENT, SHIM):
        if not os.access(os.path.join(build, program), os.X_OK):
            raise RuntimeError(f"no {program} in {build}: ./dev build release mainstay mainstay-shim")
    with open(os.path.join(build, AGENT), "rb") as f:
        machine = int.from_bytes(f.read(20)[18:], "little")
    if machine not in MACHINES:
        raise RuntimeError(f"{AGENT} in {build} is for the ELF machine {machine}; only amd64 and arm64 can be packaged")
    with open(os.path.join(build, "CMakeCache.txt"), encoding="utf-8") as cache:
        sysroot = re.search(r"(?m)^MAINSTAY_SYSROOT:\w+=(.*)$", cache.read())
    return Target(build, *MACHINES[machine], sysroot[1] if sysroot else "")
