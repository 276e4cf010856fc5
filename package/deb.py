"""The Debian package. What is not compiled or generated is in package/debian/. The same build and commit give the same bytes."""
import email.utils
import gzip
import hashlib
import os
import re
import string
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "image"))
import manpages
import notices
import target

DOC = "usr/share/doc/mainstay"
# What is copied, and where: into a folder if that ends with a slash.
FILES = (
    ("agent/ctl/kubectl-mainstay", "usr/bin/"),
    ("package/debian/needrestart.conf", "etc/needrestart/conf.d/mainstay.conf"),
    ("package/debian/completion/bash", "usr/share/bash-completion/completions/mainstay"),
    ("package/debian/completion/zsh", "usr/share/zsh/vendor-completions/_mainstay"),
    ("package/debian/completion/fish", "usr/share/fish/vendor_completions.d/mainstay.fish"),
    ("package/debian/lintian-overrides", "usr/share/lintian/overrides/mainstay"),
    ("package/debian/examples/*", f"{DOC}/examples/"),
    ("monitoring/prometheus/*.yaml", "usr/share/mainstay/prometheus/"),
    ("proto/mainstay/v1/*.proto", "usr/share/mainstay/proto/mainstay/v1/"),
    ("docs/*.md", f"{DOC}/docs/"),  # not compressed: messages name these files
    ("README.md", f"{DOC}/"),
    ("CHANGELOG.md", f"{DOC}/"),
    ("SECURITY.md", f"{DOC}/"),
)
SCRIPTS = ("postinst", "prerm", "postrm")
COPYRIGHT = """Mainstay is copyright its contributors, and licensed under the Apache License, Version 2.0:
see /usr/share/common-licenses/Apache-2.0.

Its programs contain the following libraries, under their own licences.

"""


def maintainer() -> str:
    """The project has no address of its own, so whoever made the commit answers for its package."""
    if (ROOT / ".git").exists():
        return target.run("git", "-C", ROOT, "log", "-1", "--format=%cn <%ce>").strip()
    if not (os.environ.get("DEBFULLNAME") and os.environ.get("DEBEMAIL")):
        raise RuntimeError(f"{ROOT} is not a git checkout, so the Debian package has no maintainer: set DEBFULLNAME and DEBEMAIL")
    return f"{os.environ['DEBFULLNAME']} <{os.environ['DEBEMAIL']}>"


def _glibc(made: target.Target) -> str:
    """The oldest one that the agent starts with. dpkg-shlibdeps would need the other architecture's libraries installed."""
    others = made.needed(target.AGENT) - {"libc.so.6", "libm.so.6"}
    if others:
        raise RuntimeError(f"the agent in {made.build} needs {', '.join(sorted(others))}; the Debian package is made from a release build, which needs only glibc")
    versions = re.findall(r"Name: GLIBC_([\d.]+)", target.run("readelf", "--version-info", Path(made.build, target.AGENT)))
    return max(versions, key=lambda version: [int(number) for number in version.split(".")])


def _contents(made: target.Target, version: str, epoch: int, author: str, scratch: Path) -> dict[str, bytes]:
    files = {}
    for program in (target.AGENT, target.SHIM):
        made.strip(program, scratch / "stripped")
        files[f"usr/bin/{Path(program).name}"] = (scratch / "stripped").read_bytes()
    # lintian wants units below /lib on Debian 12, and nothing there on later releases.
    units = "lib/systemd/system/" if target.distribution() == "debian12" else "usr/lib/systemd/system/"
    for pattern, to in (*FILES, ("package/debian/systemd/*", units)):
        sources = sorted(ROOT.glob(pattern))
        if not sources:
            raise RuntimeError(f"the Debian package needs {pattern}, which {ROOT} lacks")
        files.update({to + source.name if to.endswith("/") else to: source.read_bytes() for source in sources})
    (bin_dir,) = notices.named_here(("/usr/lib/postgresql/{postgresql}/bin",))
    files.update({name: re.sub(rb"/usr/lib/postgresql/\d+/bin", bin_dir.encode(), data) for name, data in files.items() if name.startswith(f"{DOC}/examples/")})
    compressed = {f"usr/share/man/man1/{name}": roff for name, roff in manpages.pages(version, time.strftime("%Y-%m-%d", time.gmtime(epoch))).items()}
    compressed[f"{DOC}/changelog"] = (f"mainstay ({version}) stable; urgency=medium\n\n  * Version {version}. CHANGELOG.md beside this file lists the changes.\n\n"
                                      f" -- {author}  {email.utils.formatdate(epoch).replace('-0000', '+0000')}\n")
    files.update({f"{name}.gz": gzip.compress(text.encode(), 9, mtime=0) for name, text in compressed.items()})
    files[f"{DOC}/copyright"] = (COPYRIGHT + notices.licences(notices.linked(made.build), common=False)).encode()
    return dict(sorted(files.items()))


def _control(files: dict[str, bytes], **fields: str) -> dict[str, bytes]:
    conffiles = [name for name in files if name.startswith("etc/")]
    kibibytes = sum(-(-len(data) // 1024) for data in files.values())
    texts = {"control": string.Template((ROOT / "package/debian/control").read_text(encoding="utf-8")).substitute(fields, size=kibibytes),
             "conffiles": "".join(f"/{name}\n" for name in conffiles),
             "md5sums": "".join(f"{hashlib.md5(data, usedforsecurity=False).hexdigest()}  {name}\n" for name, data in files.items() if name not in conffiles),
             **{name: (ROOT / "package/debian" / name).read_text(encoding="utf-8") for name in SCRIPTS}}
    return {f"DEBIAN/{name}": text.encode() for name, text in texts.items()}


def build(build: Path, arch: str, version: str, epoch: int, out: Path) -> Path:
    """Writes mainstay_VERSION+deb13_ARCH.deb, or the like, into `out`. No program of `build` is run, so it may be a cross-build."""
    made = target.of(build)
    if made.arch != arch:
        raise RuntimeError(f"the programs in {build} are for {made.arch}, not for {arch}: name a build for {arch}")
    version += "+" + target.distribution().replace("debian", "deb")  # so apt takes the package for a newer Debian as an upgrade
    package = out / f"mainstay_{version}_{arch}.deb"
    version, author = version.replace("-", "~"), maintainer()  # to dpkg, 1.0~rc1 comes before 1.0
    with tempfile.TemporaryDirectory(prefix="mainstay-deb-") as scratch:
        files = _contents(made, version, epoch, author, Path(scratch))
        files.update(_control(files, version=version, arch=arch, maintainer=author, glibc=_glibc(made)))
        tree = Path(scratch, "tree")
        (tree / "etc/mainstay").mkdir(parents=True)
        for name, data in files.items():
            (tree / name).parent.mkdir(parents=True, exist_ok=True)
            (tree / name).write_bytes(data)
        # Neither the umask nor the clock may show in the package.
        for path in (tree, *tree.rglob("*")):
            path.chmod(0o755 if path.is_dir() or path.parent == tree / "usr/bin" or path.name in SCRIPTS else 0o644)
            os.utime(path, (epoch, epoch))
        out.mkdir(parents=True, exist_ok=True)
        target.run("env", f"SOURCE_DATE_EPOCH={epoch}", "dpkg-deb", "--root-owner-group", "-Zxz", "-z6", "--threads-max=1", "--build", tree, package)
    return package
