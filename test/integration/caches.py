"""Folders of downloaded programs, which suites that run at the same time share."""
import fcntl
import os
import pathlib
import shutil


def fill_once(folder, fill):
    """Calls fill() unless the folder is complete, and waits if another process is filling it. fill() returns a problem, or nothing; so does this.
    conda's programs cannot be moved, so they are not made under another name: a mark beside the folder says that it is incomplete."""
    incomplete = pathlib.Path(f"{folder}.incomplete")

    def complete():
        return os.path.isdir(folder) and not incomplete.exists() and os.path.isdir(folder)  # a failed filling may end between the first two
    if complete():
        return ""
    incomplete.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{folder}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # its holder's downloads have deadlines
        if complete():
            return ""
        incomplete.touch()
        shutil.rmtree(folder, ignore_errors=True)
        if problem := fill():
            shutil.rmtree(folder, ignore_errors=True)
        incomplete.unlink()
        return problem or ""
