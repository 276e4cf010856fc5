"""What git says has changed, and whose turn it is. Neither depends on the clock, so a commit always gets the same answer."""
import ast
import collections
import dataclasses
import pathlib
import re
import subprocess

from parts import ROOT, Unknown

WINDOW = 4 * 3600
TABLE = "test/ci/suites.txt"
RECORDS = (TABLE, "test/ci/fixed.txt", "test/ci/passed.txt")
# A commit of only docs or records moves neither the window nor the turn.
CODE = ("--", ".", ":!docs", ":!*.md", *(f":!{name}" for name in RECORDS))
SMALL = 20  # files. A larger commit is about several things.


@dataclasses.dataclass
class Changes:
    files: set[str]
    newest: set[str]  # those of the uncommitted edits of code, or else of the newest commit of code; and untracked ones
    turn: int
    about: str
    commits: list[list[str]] = dataclasses.field(default_factory=list)  # the files of each small commit
    origins: dict[str, set[str]] = dataclasses.field(default_factory=dict)  # for each of `newest`, the files of those that wrote its changed lines
    new_rows: set[tuple[str, str]] = dataclasses.field(default_factory=set)  # of the table: a suite, and the server that it did not run on before


def git(root: pathlib.Path, *words: str, remedy: str = "`./dev test --turn 1` runs long suites without asking git") -> list[str]:
    """Its lines. Git writes a name with a quote or a tab as a C string."""
    done = subprocess.run(["git", "-c", "core.quotePath=false", "-c", "log.showSignature=false", "-c", "diff.relative=true", *words], cwd=root,
                          capture_output=True, text=True, errors="replace", timeout=60, check=False)
    if done.returncode:
        raise Unknown(f"git cannot tell what changed ({done.stderr.strip()}); {remedy}")
    return [ast.literal_eval(line) if line.startswith('"') else line for line in done.stdout.split("\n") if line]


def all_files(root: pathlib.Path = ROOT) -> list[str]:
    return git(root, "ls-files", "--cached", "--others", "--exclude-standard")


def stray_files(root: pathlib.Path) -> set[str]:
    """Untracked files such as a log, a note or `a.cc.orig`. The build and the tests find new files by their endings, so an untracked
    file is no stray one if its top folder has tracked files with the same ending."""
    def kind(name: str) -> tuple[str, str]:
        return name.partition("/")[0], pathlib.PurePath(name).suffix
    tracked = set(map(kind, git(root, "ls-files")))
    return {name for name in git(root, "ls-files", "--others", "--exclude-standard") if kind(name) not in tracked}


def small_commits(root: pathlib.Path) -> dict[str, list[str]]:
    """The files of code that each of them changed."""
    log = "\n".join(git(root, "log", "--no-merges", "--no-renames", "--format=%x00%H", "--name-only", "HEAD", *CODE))
    return {commit: files for commit, *files in map(str.splitlines, log.split("\0")[1:]) if len(files) <= SMALL}


def blame(root: pathlib.Path, name: str, commit: str | None) -> set[str]:
    """The commits that had written the lines which this commit (None: uncommitted work) changes, or the line above those that it adds."""
    diff = git(root, *(("show", "--format=", "--diff-merges=first-parent", commit) if commit else ("diff", "HEAD")), "-U0", "--no-color", "--no-renames", "--", name)
    hunks = [found for line in diff if (found := re.match(r"@@ -([1-9]\d*)(?:,(\d+))?", line))]
    ranges = [f"-L{hunk[1]},+{max(1, int(hunk[2] or 1))}" for hunk in hunks]
    before = f"{commit}^" if commit else "HEAD"
    return {line[:40] for line in git(root, "blame", "-ls", "--root", "--no-ignore-revs-file", *ranges, before, "--", name)} if ranges else set()


def new_rows(root: pathlib.Path, commits: list[str]) -> set[tuple[str, str]]:
    """Of these commits and uncommitted work. A row with only another duration or other paths is not new."""
    options = ("-U0", "--no-color", "--no-ext-diff", "--", TABLE)
    diff = git(root, "diff", "HEAD", *options) + (git(root, "show", "--format=", "--diff-merges=off", *commits, *options) if commits else [])
    added: collections.Counter[tuple[str, str]] = collections.Counter()
    for line in diff:
        if found := re.match(r"([+-])(\w\S*) +(\S+)", line):
            added[found[2], found[3]] += 1 if found[1] == "+" else -1
    return set(+added)


def commits_since(base: str, root: pathlib.Path) -> tuple[list[str], str]:
    """And what to say about them."""
    git(root, "rev-parse", "--verify", "--end-of-options", f"{base}^{{commit}}",
        remedy=f"'{base}' is no commit here: fetch it, or give another base to --changed or in MAINSTAY_BASE")
    ahead = git(root, "rev-list", f"HEAD..{base}", "--")
    return git(root, "rev-list", f"{base}..HEAD", "--"), f"since {base}" + (f"; commits that only it has do not count: {len(ahead)}" if ahead else "")


def commits_of_code(root: pathlib.Path) -> list[str]:
    return git(root, "rev-list", "--first-parent", "HEAD", *CODE) or git(root, "rev-parse", "HEAD")


def window(newest: str, root: pathlib.Path) -> list[str]:
    """The commits that count without a base, the oldest last."""
    begin = int(git(root, "show", "-s", "--format=%ct", newest)[0]) - WINDOW
    return git(root, "rev-list", "--first-parent", f"{newest}..HEAD") + git(root, "rev-list", "--first-parent", f"--max-age={begin}", newest)


def default_base(root: pathlib.Path = ROOT) -> str:
    """The commit before the window; or its oldest, if the clone has none before."""
    return git(root, "rev-list", "--first-parent", "--max-count=2", window(commits_of_code(root)[0], root)[-1])[-1]


def since(base: str | None, root: pathlib.Path = ROOT) -> Changes:
    """Commit by commit, so that a change and its revert do not cancel each other."""
    def files(commits: list[str], *paths: str, merges: str = "first-parent") -> set[str]:
        known = [commit for commit in commits if commit not in cut]
        return set(git(root, "show", "--format=", "--name-only", "--no-renames", f"--diff-merges={merges}", *known, *paths)) if known else set()

    def edited(*paths: str) -> set[str]:
        return set(git(root, "diff", "--name-only", "--no-renames", "HEAD", *paths))

    def untracked(*paths: str) -> set[str]:
        return set(git(root, "ls-files", "--others", "--exclude-standard", *paths))

    shallow = git(root, "rev-parse", "--is-shallow-repository") == ["true"]
    cut = git(root, "rev-list", "--max-parents=0", "HEAD") if shallow else []  # these seem to add every file
    code = commits_of_code(root)
    if base and base.strip("0"):  # CI systems give zeros for the first push of a branch
        commits, about = commits_since(base, root)
        committed = files(commits, merges="combined")  # what a merge took over from the base is no change
    else:
        commits = window(code[0], root)
        committed, about = files(commits), f"since four hours before {code[0][:8]}"
    if set(cut) & set(commits):
        about += "; this clone is shallow, so the changes of its oldest commit and of earlier ones are unknown (`git fetch --deepen 50` gets more)"
    last, newest = None, edited(*CODE)
    for commit in (commit for commit in code if commit in commits):
        if newest:
            break
        last, newest = commit, files([commit], *CODE) & committed
    small = small_commits(root)
    origins = {name: {other for commit in blame(root, name, last) for other in small.get(commit, ())} for name in (newest if len(newest) <= SMALL else ())}
    # A shallow clone cannot count its commits: there the hash decides.
    turn = int(code[0][:7], 16) if shallow else len(code)
    return Changes(committed | edited() | untracked(), newest | untracked(*CODE), turn, about, list(small.values()), origins,
                   new_rows(root, [commit for commit in commits if commit not in cut]))
