"""What git says has changed, and whose turn it is. Neither depends on the clock, so a commit always gets the same answer."""
import dataclasses
import pathlib
import subprocess

from parts import ROOT, Unknown

WINDOW = 4 * 3600
# A commit of only docs or durations moves neither the window nor the turn.
CODE = ("--", ".", ":!docs", ":!*.md", ":!test/ci/suites.txt")
SMALL = 20  # files. A larger commit is about several things.


@dataclasses.dataclass
class Changes:
    files: set[str]
    newest: set[str]  # those of the uncommitted code, or else of the newest commit of code
    turn: int
    about: str


def git(root: pathlib.Path, *words: str) -> list[str]:
    done = subprocess.run(["git", "-c", "core.quotePath=false", *words], cwd=root, capture_output=True, text=True, timeout=60, check=False)
    if done.returncode:
        raise Unknown(f"git cannot tell what changed ({done.stderr.strip()}); fetch more of the history, name another base, or run --turn N")
    return [line for line in done.stdout.splitlines() if line]


def all_files(root: pathlib.Path = ROOT) -> list[str]:
    return git(root, "ls-files", "--cached", "--others", "--exclude-standard")


def small_commits(root: pathlib.Path = ROOT) -> list[list[str]]:
    """The files of code that each of them changed."""
    log = "\n".join(git(root, "log", "--no-merges", "--no-renames", "--format=%x00", "--name-only", "HEAD", *CODE))
    return [files for commit in log.split("\0") if 0 < len(files := commit.strip("\n").splitlines()) <= SMALL]


def since(base: str | None, root: pathlib.Path = ROOT) -> Changes:
    """Commit by commit, so that a change and its revert do not cancel each other."""
    def files(commits: list[str], *paths: str) -> set[str]:
        known = [commit for commit in commits if commit not in cut]
        return set(git(root, "show", "--format=", "--name-only", "--no-renames", "--diff-merges=first-parent", *known, *paths)) if known else set()

    def uncommitted(*paths: str) -> set[str]:
        return {*git(root, "diff", "--name-only", "--no-renames", "HEAD", *paths), *git(root, "ls-files", "--others", "--exclude-standard", *paths)}

    shallow = git(root, "rev-parse", "--is-shallow-repository") == ["true"]
    cut = git(root, "rev-list", "--max-parents=0", "HEAD") if shallow else []  # these seem to add every file
    code = git(root, "rev-list", "--first-parent", "HEAD", *CODE) or git(root, "rev-parse", "HEAD")
    if base:
        commits, about = git(root, "rev-list", "--first-parent", f"{base}..HEAD", "--"), f"since {base}"
    else:
        begin = int(git(root, "show", "-s", "--format=%ct", code[0])[0]) - WINDOW
        commits, about = git(root, "rev-list", "--first-parent", f"--max-age={begin}", "HEAD"), f"since four hours before {code[0][:8]}"
    if set(cut) & set(commits):
        about += "; this clone is shallow, so the changes of its oldest commit and of earlier ones are unknown"
    changed = files(commits) | uncommitted()
    # A shallow clone cannot count its commits: there the hash decides.
    return Changes(changed, uncommitted(*CODE) or files(code[:1], *CODE) & changed, int(code[0][:7], 16) if shallow else len(code), about)
