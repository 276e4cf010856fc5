"""The one way to wait for a condition."""
import time


class Failure(AssertionError):
    """Something did not happen within its bound; the message says what was seen instead."""


def wait(what, condition, timeout, step=0.1, *, ignoring=(), describe=None):
    """Calls condition() every `step` seconds until its value is true, and returns that value.

    The last call begins at the deadline or after it, so a stalled machine fails nothing that happened in time. A timeout of 0 looks once.
    `ignoring` is an exception class, or a tuple of them, that means "not yet".
    The Failure names `what`, the last value (unless it is a mere None or False), the last ignored exception, and what describe() returns.
    """
    end = time.monotonic() + timeout
    value = error = None
    while True:
        last = time.monotonic() >= end
        try:
            if value := condition():
                return value
        except ignoring as raised:
            error = raised
        if last:
            break
        time.sleep(max(0, min(step, end - time.monotonic())))
    lines = [f"not within {timeout} s: {what}"]
    if value is not None and value is not False:
        lines.append(f"last seen: {value!r}")
    if error is not None:
        lines.append(f"last error: {type(error).__name__}: {error}")
    if describe:
        lines.append(describe())
    raise Failure("\n".join(lines)) from error
