"""What git says has changed, and whose turn it is. Neither depends on the clock, so a commit always gets the same answer."""
import dataclasses
import pathlib
import re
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
    commits: list[list[str]] = dataclasses.field(default_factory=list)  # the files of each small commit
    origins: dict[str, set[str]] = dataclasses.field(default_factory=dict)  # for each of `newest`, the files of those that wrote its changed lines


def git(root: pathlib.Path, *words: str) -> list[str]:
    done = subprocess.run(["git", "-c", "core.quotePath=false", *words], cwd=root, capture_output=True, text=True, errors="replace", timeout=60, check=False)
    if done.returncode:
        raise Unknown(f"git cannot tell what changed ({done.stderr.strip()}); fetch more of the history, name another base, or run --turn N")
    return [line for line in done.stdout.splitlines() if line]


def all_files(root: pathlib.Path = ROOT) -> list[str]:
    return git(root, "ls-files", "--cached", "--others", "--exclude-standard")


def small_commits(root: pathlib.Path) -> dict[str, list[str]]:
    """The files of code that each of them changed."""
    log = "\n".join(git(root, "log", "--no-merges", "--no-renames", "--format=%x00%H", "--name-only", "HEAD", *CODE))
    return {commit: files for commit, *files in map(str.splitlines, log.split("\0")[1:]) if len(files) <= SMALL}


def blame(root: pathlib.Path, name: str, commit: str | None) -> set[str]:
    """The commits that had written the lines which this commit (None: uncommitted work) changes, or the line above those that it adds."""
    diff = git(root, *(("show", "--format=", "--diff-merges=first-parent", commit) if commit else ("diff", "HEAD")), "-U0", "--no-color", "--no-renames", "--", name)
    hunks = [found for line in diff if (found := re.match(r"@@ -([1-9]\d*)(?:,(\d+))?", line))]
    ranges = [f"-L{hunk[1]},+{max(1, int(hunk[2] or 1))}" for hunk in hunks]
    return {line[:40] for line in git(root, "blame", "-ls", "--root", *ranges, f"{commit}^" if commit else "HEAD", "--", name)} if ranges else set()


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
    small, edited = small_commits(root), uncommitted(*CODE)
    newest = edited or files(code[:1], *CODE) & changed
    origins = {name: {other for commit in blame(root, name, None if edited else code[0]) for other in small.get(commit, ())}
               for name in (newest if len(newest) <= SMALL else ())}
    # A shallow clone cannot count its commits: there the hash decides.
    return Changes(changed, newest, int(code[0][:7], 16) if shallow else len(code), about, list(small.values()), origins)
