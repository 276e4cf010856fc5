"""Where a published figure comes from: the commit that was measured, and the conditions."""
import os
import subprocess

import marks


def commit_of(folder: str) -> str:
    """Of the checkout that the folder is in. Changed pages do not count: a run writes some itself."""
    def git(*args: str) -> str:
        return subprocess.run(["git", "-C", folder, *args], capture_output=True, text=True, timeout=60, check=False).stdout.strip()
    commit = git("rev-parse", "--short=8", "HEAD")
    changed = git("status", "--porcelain", "--untracked-files=no", "--", ":/", ":(top,exclude)docs", ":(top,exclude)README.md")
    return f"{commit}+changes" if commit and changed else commit or "unknown"


COMMIT = commit_of(os.path.dirname(os.path.abspath(__file__)))  # at the start: the checkout may move on during a long run


def text(load: float = 0) -> str:
    """What follows a measurement's date."""
    return f" at `{COMMIT}`{marks.beside(load)}"
