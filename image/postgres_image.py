"""The tests' stand-ins of the official image postgres: 15 of Debian's packages (standin.py), any major version of conda-forge's (conda_image.py).

The same: user postgres (999:999), PGDATA, /var/run/postgresql, /docker-entrypoint-initdb.d, entry point and its variables, PATH,
LANG, stop signal, port, volume. Not the same: who built the server, and there is no LLVM (`jit` stays off): 130 MB that each node of the
bed would unpack.
"""
import os
import shutil

import conda_image
import standin

HERE = os.path.dirname(os.path.abspath(__file__))
ENTRY = os.path.join(HERE, "postgres", "docker-entrypoint.sh")
MAJOR = "15"
SAMPLE = "postgresql.conf.sample"
TAG = f"postgres:{MAJOR}"
PACKAGES = [
    f"postgresql-{MAJOR}", "base-files", "base-passwd", "bash", "dash", "coreutils", "findutils", "grep", "sed", "gzip", "hostname",
    "xz-utils", "zstd", "libc-bin", "locales", "gosu", "libnss-wrapper", "procps", "less", "mawk", "util-linux", "tar", "tzdata"]
# Depended on, and of no use to a server in a container.
LEFT_OUT = ("libllvm", "libz3-", "perl-modules", "libperl5", "perl_", "dpkg_", "adduser", "passwd_", "login_", "libpam-", "debconf",
            "openssl_", "ca-certificates", "postgresql-common", "postgresql-client-common", "ssl-cert", "init-system-helpers", "ucf_",
            "sensible-utils", "netbase", "mount_")
PRUNED = ("usr/share/doc", "usr/share/man", "usr/share/info", "usr/share/i18n", "usr/share/locale", "usr/share/bug", "usr/share/lintian",
          f"usr/lib/postgresql/{MAJOR}/lib/bitcode", f"usr/lib/postgresql/{MAJOR}/lib/llvmjit.so", "usr/share/perl5", "usr/lib/udev",
          "lib/udev", "usr/share/bash-completion")


def config(major, **more):
    """Since 18 the data are in a folder of the major version, below the volume."""
    data, volume = (f"/var/lib/postgresql/{major}/docker", "/var/lib/postgresql") if int(major) >= 18 else ["/var/lib/postgresql/data"] * 2
    env = {"PATH": f"/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/usr/lib/postgresql/{major}/bin", "LANG": "en_US.utf8",
           "PG_MAJOR": major, "PGDATA": data, **more}
    return {
        "Env": [f"{name}={value}" for name, value in env.items()],
        "Entrypoint": ["docker-entrypoint.sh"], "Cmd": ["postgres"], "ExposedPorts": {"5432/tcp": {}}, "Volumes": {volume: {}}, "StopSignal": "SIGINT",
        "Labels": {"org.opencontainers.image.title": "postgres (stand-in)",
                   "org.opencontainers.image.description": "For Mainstay's tests only: the official image's contract on other packages"}}


def settle_any(root, sample, **parameters):
    """What the official Dockerfile does beside installing. SAMPLE: of the configuration, which initdb copies."""
    standin.accounts(root, "postgres", 999, "/var/lib/postgresql")
    with open(ENTRY, encoding="utf-8") as f:
        standin.put(root, "usr/local/bin/docker-entrypoint.sh", f.read(), 0o755)
    standin.folders(root, {"docker-entrypoint-initdb.d": 0o755, "var/lib/postgresql": 0o1777, "run/postgresql": 0o3777})
    with open(os.path.join(root, sample), encoding="utf-8") as f:
        text = f.read().replace("#listen_addresses = 'localhost'", "listen_addresses = '*'")
    standin.put(root, sample, text + "".join(f"{name} = '{value}'\n" for name, value in parameters.items()))


def settle(root):
    """What the packages' scripts and the official Dockerfile would have done."""
    settle_any(root, f"usr/share/postgresql/{MAJOR}/postgresql.conf.sample")
    standin.folders(root, {"var/lib/postgresql/data": 0o1777, "usr/lib/locale": 0o755})
    standin.links(root, {"usr/bin/awk": "mawk", "usr/bin/nawk": "mawk"})
    # The image's own localedef: the format belongs to its libc.
    standin.run("chroot", root, "/usr/bin/localedef", "-i", "en_US", "-c", "-f", "UTF-8", "-A", "/usr/share/locale/locale.alias", "en_US.UTF-8")


def from_conda(major):
    """Its programs look for sockets in /tmp: they are told where else."""
    prefix, sockets = f"/usr/lib/postgresql/{major}", "/var/run/postgresql"
    share = f"usr/share/postgresql/{major}"

    def settle_conda(root):
        """With the official image's paths: pg_wrapper comes first in PATH, and the sample configuration is a link."""
        shutil.copytree(os.path.join(root, "debian/usr"), os.path.join(root, "usr"), symlinks=True, dirs_exist_ok=True)
        standin.prune(root, PRUNED[:2])
        os.renames(os.path.join(root, prefix[1:], "share"), os.path.join(root, share))
        os.rename(os.path.join(root, share, SAMPLE), os.path.join(root, "usr/share/postgresql", SAMPLE))
        standin.links(root, {f"{prefix[1:]}/share": f"/{share}", f"{share}/{SAMPLE}": f"../{SAMPLE}"})
        settle_any(root, f"usr/share/postgresql/{SAMPLE}", unix_socket_directories=sockets)

    return conda_image.Server(
        f"postgres-{major}", f"postgres:{major}", (f"postgresql={major}", f"libpq={major}"), prefix, config(major, PGHOST=sockets), OWNERS,
        settle_conda, (__file__, ENTRY),
        ("lib/pgxs", "lib/bitcode", "bin/ecpg", "bin/pg_config", "lib/libecpg*", "lib/libpgtypes*"), ("postgresql-client-common", "perl-base"))


OWNERS = {name: (999, 999) for name in ("/var/lib/postgresql", "/var/lib/postgresql/data", "/run/postgresql")}
STANDIN = standin.Standin("postgres", f"postgres-{MAJOR}", TAG, PACKAGES, LEFT_OUT, PRUNED, OWNERS, config(MAJOR), settle, [__file__, ENTRY])
