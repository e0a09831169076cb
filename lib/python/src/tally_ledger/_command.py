"""Gives the package's commands the behaviour of `tally` when their output cannot be written."""

from __future__ import annotations

import contextlib
import io
import os
import signal
import sys
from typing import TYPE_CHECKING

from .errors import SystemRefusedError

if TYPE_CHECKING:
    from collections.abc import Callable


def run_process(name: str, command: Callable[[], int]) -> int:
    """Run the command for which this process was started, and return its exit status.

    If the reader of the output has ended, SIGPIPE ends the process without a message. The signal
    stays ignored until the command has cleaned up, also because a socket can raise it.
    """
    if sys.stdout is None:  # it was closed, so every write must fail
        sys.stdout = os.fdopen(os.open(os.devnull, os.O_RDONLY), "w")
    if sys.stderr is None:  # print() would write the messages to standard output instead
        sys.stderr = os.fdopen(os.open(os.devnull, os.O_WRONLY), "w")
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")
    try:
        try:
            return command()
        finally:
            sys.stdout.flush()
    except BrokenPipeError:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        signal.raise_signal(signal.SIGPIPE)
    except OSError as error:
        with contextlib.suppress(OSError):
            print(f"{name}: input or output failed: {error}", file=sys.stderr, flush=True)
    for stream in sys.stdout, sys.stderr:  # Python would repeat the failed write when it exits
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
    return SystemRefusedError.code
