"""What `./dev test` can run: the parts, and the lists of them."""
import dataclasses
import os
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
VERSIONS = "test/integration/versions.py"
DEV = str(ROOT / "dev")
CORES = len(os.sched_getaffinity(0))
# Labels of ctest. A test without any of them is of the kind `unit`.
KINDS = ("tidy", "servers", "helm", "api", "pods", "faults", "platform", "volumes", "sites", "major", "publish", "tutorial", "storages", "versions", "scale",
         "deb", "deb13", "debian13", "sanitized", "long")
SERVERS = r"\w+=[\d.]+(?:\+\w+=[\d.]+)*"  # postgresql=18+redis=8.8
CANNOT = 3  # the exit status of what this machine cannot do


@dataclasses.dataclass(frozen=True)
class Part:
    """`prepare` may end with CANNOT: then the tests say what is missing, and are counted as skipped. `bound` (seconds) ends what hangs.
    `suites` must each have a result, since ctest passes over a name that it does not know."""
    name: str
    about: str
    bound: int
    commands: tuple[tuple[str, ...], ...]
    prepare: tuple[tuple[str, ...], ...] = ()
    needs: tuple[str, ...] = ("build",)
    suites: tuple[str, ...] = ()


def build(preset: str, *targets: str) -> tuple[str, ...]:
    return (DEV, "build", preset, *targets)


def ctest(preset: str, *selection: str, jobs: int = CORES) -> tuple[str, ...]:
    return ("ctest", "--test-dir", f"build/{preset}", "--output-on-failure", "--no-tests=error", "--timeout", "300", "-j", str(jobs), *selection)


def labels(*names: str) -> str:
    return f"^({'|'.join(names)})$"


def kind(name: str, jobs: int = CORES) -> tuple[tuple[str, ...], ...]:
    return (ctest("quick", "-L", labels(name), jobs=jobs),)


API_PROGRAMS = ("kube-apiserver", "kube-controller-manager", "kubectl", "helm")
AGENT = ("mainstay", "mainstay-shim")
BROWSER = ((DEV, "setup", "--browser"),)
PODS_OF_DEFAULTS = ((DEV, "kube", "build"), (DEV, "image", "agent", "pause", "postgres-18", "redis-8.8", "rabbitmq-4.2"))
FOR_THE_PACKAGE = ((DEV, "setup", "--deb"), build("release", *AGENT), (DEV, "kube", "build", "--fetch", *API_PROGRAMS))
IN_A_BROWSER = {"integration_page", "manual_browser", "integration_dashboards_perses"}
PARTS = {part.name: part for part in (
    Part("format", "clang-format, and the linters of new scripts", 600, ((DEV, "lint", "--format", "--scripts"),), needs=()),
    Part("build", "everything, unoptimised", 2400, (build("quick"),), needs=()),
    # More jobs than cores, since these tests wait for sockets, processes and leases for much of their time.
    Part("unit", "unit, conformance, scenario and simulation tests", 1500, (ctest("quick", "-LE", labels(*KINDS), jobs=CORES + 2),)),
    Part("tidy", "the house rules, the manual's site, and the installed library as a stranger uses it", 900, kind("tidy")),
    Part("servers", "real servers: a failover and a switchover of each engine, a restore, released data", 1800, kind("servers", jobs=CORES + 1)),
    Part("helm", "the charts, rendered and in a real API server", 1200, kind("helm", jobs=CORES + 1), ((DEV, "kube", "build", "--fetch", *API_PROGRAMS),)),
    Part("lint", "each header compiled alone, and clang-tidy on the C++ that changed", 3000,
         (build("quick", "headers_alone"), (DEV, "lint", "--clang-tidy"))),
    Part("release", "the programs as they are shipped, through the demo's tour and the agent's budgets", 2400,
         (build("release", *AGENT), ctest("release", "-R", labels("integration_tour", "integration_.*_budgets"))), needs=()),
    Part("asan", "all libraries but gRPC and libpq under AddressSanitizer and UBSan", 2100,
         (build("asan"), ctest("asan", "-LE", labels(*KINDS, "sim", "sim_bugs"))), needs=()),
    Part("sanitized", "the whole agent under those sanitizers: sources, an import, a major upgrade and conversions", 3000, kind("sanitized"),
         (build("asan-agent", "mainstay"),)),
    Part("tsan", "what has threads under ThreadSanitizer", 1500, (build("tsan", "test_threads"), ctest("tsan", "-L", labels("threads"))), needs=()),
    Part("scale", "a year of backups, on the optimised libraries", 1800, (build("release", "test_scale"), ctest("release", "-L", labels("scale"))), needs=()),
    Part("versions", "one other version of each server than Debian's, another one each day", 1500, kind("versions")),
    Part("storages", "the client of object storages on MinIO, Garage and Azurite", 900, kind("storages", jobs=1)),
    Part("api", "the lock, rights and faults on a real API server", 3000, kind("api", jobs=1),
         ((DEV, "kube", "build", *API_PROGRAMS), (sys.executable, "test/conformance/test_kube_elector.py", "--build"))),
    Part("pods", "images, a real Kubernetes on this machine, and pods from GitOps and from converted manifests", 4200,
         (ctest("release", "-L", labels("pods"), jobs=1),),
         ((DEV, "kube", "build"), (DEV, "image", "agent", "pause", "postgres", "postgres-18", "redis-8.8")), needs=()),
    Part("faults", "the charts' pods under every fault, on the default versions", 9000, (ctest("release", "-L", labels("faults"), jobs=1),),
         PODS_OF_DEFAULTS, needs=()),
    Part("platform", "what platforms expect of the charts, rendered and in pods, and every connection against the NetworkPolicies", 2400,
         (ctest("release", "-L", labels("platform"), jobs=1),),
         ((DEV, "kube", "build"), (DEV, "image", "agent", "pause", "postgres", "redis", "postgres-18", "redis-8.8", "rabbitmq-4.2")), needs=()),
    Part("volumes", "volumes of pods that fill up and grow", 3600, (ctest("release", "-L", labels("volumes"), jobs=1),),
         PODS_OF_DEFAULTS, needs=()),
    Part("sites", "releases in two namespaces that follow each other and swap", 3000, (ctest("release", "-L", labels("sites"), jobs=1),),
         ((DEV, "kube", "build"), (DEV, "image", "agent", "pause", "postgres-18", "redis-8.8")), needs=()),
    Part("major", "PostgreSQL's major upgrade in pods, its rollback and its undoing", 3000, (ctest("release", "-L", labels("major"), jobs=1),),
         ((DEV, "kube", "build"), (DEV, "image", "agent", "pause", "postgres", "postgres-18")), needs=()),
    Part("publish", "a signed release in a registry on loopback, and pods installed from there", 2400, (ctest("release", "-L", labels("publish"), jobs=1),),
         ((DEV, "kube", "build"), (DEV, "image", "agent", "pause", "postgres-18")), needs=()),
    Part("tutorial", "the commands of docs/TUTORIAL.md, from a registry to a restore in pods", 2400, (ctest("release", "-L", labels("tutorial")),),
         ((DEV, "kube", "build"), (DEV, "image", "agent", "pause", "postgres-18")), needs=()),
    Part("deb", "the Debian package: lintian, and its units on fresh machines", 3600, (ctest("release", "-L", labels("deb"), jobs=1),),
         FOR_THE_PACKAGE, needs=()),
    Part("deb13", "the package for Debian 13, compiled there, and its units on fresh machines", 3600, (ctest("release", "-L", labels("deb13")),),
         (*FOR_THE_PACKAGE, ("env", "MAINSTAY_BUILD=build/release", "MAINSTAY_DEBIAN=debian13", sys.executable, "test/deb/debs.py")), needs=()),
    Part("debian13", "the README's two commands on a fresh Debian 13, with no new warning of its compiler", 6600, kind("debian13"), ((DEV, "setup", "--deb"),)),
    Part("long", "all the other suites on real servers", 4 * 3600, kind("long"), BROWSER),
)}
STANDARD = ("format", "build", "unit", "tidy", "servers", "helm")
CI = (*STANDARD, "lint", "release")
FORMER_NAMES = {"setup": (), "integration": ("servers",), "clusters": ("long", "scale"), "cluster": ("pods",), "kube": ("api", "pods")}


class Unknown(Exception):
    pass


def on_version(word: str) -> Part:
    """postgresql=18:backup,drill, postgresql=18+redis=8.8:inputs, or postgresql=18:api:kube_faults"""
    prefix, _, suites = word.rpartition(":")
    version, _, part = prefix.partition(":")
    servers = version.replace("+", " --beside ").split()
    browser = BROWSER if IN_A_BROWSER & {f"integration_{name}" for name in suites.split(",")} else ()
    return Part(prefix if "," in suites else word, suites.replace(",", ", "), 3600, ((sys.executable, VERSIONS, *servers, "--tests", suites),),
                ((sys.executable, VERSIONS, "--fetch", *servers), *browser, *(PARTS[part].prepare if part else ())))


def some_of(word: str) -> Part:
    """api:kube_faults,kube_rights"""
    name, _, names = word.partition(":")
    part, suites = PARTS[name], tuple(names.split(","))
    *first, last = part.commands
    if "-L" not in last:
        raise Unknown(f"'{word}': the part {name} runs only whole")
    return dataclasses.replace(part, name=name if "," in names else word, about=", ".join(suites),
                               commands=(*first, (*last, "-R", labels(*suites))), suites=suites)


def choose(words: list[str]) -> list[Part]:
    """The parts that these words name, each once and after what it needs. Names of tests become one last part.
    A part of one suite has that word as its name."""
    chosen: dict[str, Part] = {}
    tests = []
    for word in (name for word in words for name in FORMER_NAMES.get(word, (word,))):
        if word in PARTS:
            chosen[word] = PARTS[word]
        elif word.partition(":")[0] in PARTS:
            chosen[word] = some_of(word)
        elif re.fullmatch(rf"{SERVERS}:(api:)?[\w,]+", word):
            chosen[word] = on_version(word)
        elif re.fullmatch(r"[a-z]+_\w+", word):
            tests.append(word)
        else:
            raise Unknown(f"no part '{word}'; there are {', '.join(PARTS)}")
    if tests:
        about = ", ".join(name.removeprefix("integration_") for name in tests)
        prepare = BROWSER if IN_A_BROWSER & set(tests) else ()
        chosen["suites"] = Part("suites" if tests[1:] else tests[0], about, max(1800 * len(tests), 2500),  # the longest timeout of one is 2400
                                (ctest("quick", "-R", labels(*tests)),), prepare, suites=tuple(tests))
    out: list[Part] = []
    for part in chosen.values():
        out += [p for p in (*(PARTS[name] for name in part.needs), part) if p not in out]
    return out
