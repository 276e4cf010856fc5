"""What the tests of the library share: a folder outside of the checkout, the installed package, and the code of docs/LIBRARY.md."""
import os
import pathlib
import re
import shutil
import subprocess

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BUILD = pathlib.Path(os.environ.get("MAINSTAY_BUILD") or ROOT / "build/release")
# Neither the machine's cluster nor its settings for CMake.
ENVIRONMENT = {k: v for k, v in os.environ.items() if not re.match(r"KUBE|CMAKE_|DESTDIR$|(CXX|LD)FLAGS$", k)}


def run(*command, timeout=600):
    done = subprocess.run([str(word) for word in command], env=ENVIRONMENT, capture_output=True, text=True, timeout=timeout, check=False)
    if done.returncode:
        raise RuntimeError(f"{' '.join(done.args)}\n{done.stdout}{done.stderr}")
    return done.stdout


def install(base):
    """The package, in another place than the one that it was installed to."""
    run("cmake", "--install", BUILD, "--prefix", base / "first", "--component", "library")
    return (base / "first").rename(base / "prefix")


def build_against(prefix, project, base):
    """The program of a project, which is copied out of the checkout first."""
    source = shutil.copytree(project, base / project.name)
    run("cmake", "-S", source, "-B", source / "build", "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={prefix}")
    run("cmake", "--build", source / "build")
    return source / "build" / project.name


def documented(language, word):
    blocks = re.findall(rf"^```{language}\n(.*?)^```", (ROOT / "docs/LIBRARY.md").read_text(encoding="utf-8"), re.M | re.S)
    return next(block for block in blocks if word in block)


def five_lines():
    """The first example of the page, as a program."""
    includes, _, lines = documented("cpp", "KubeElector").partition("\n\n")
    assert len(lines.splitlines()) == 5, lines
    work = 'void Work(int64_t epoch) { std::cout << "five works in epoch " << epoch << std::endl; usleep(200000); }'
    return f"{includes}\n#include <unistd.h>\n{work}\nint main() {{\n{lines}}}\n"
