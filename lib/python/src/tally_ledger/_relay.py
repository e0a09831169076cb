"""A channel that tells forked processes of the end of a watch, whose threads they do not inherit.

Only the watching process keeps the writing end of a pipe, so its death closes the pipe. Nobody
reads from the pipe, so one byte wakes every descendant. Shared memory holds the reason, and the
time of the last sign of life, because a process that is suspended closes nothing.
"""

from __future__ import annotations

import contextlib
import mmap
import os
import pickle
import select
import time
import weakref
from dataclasses import replace

from .errors import DeadlineError, ForkedError, RefusedError, TallyError

BEAT_S = 1.0  # between two signs of life
SILENCE_S_MIN = 5.0
REASON_SIZE = 1 << 20


def orphaned(name: object, cause: str) -> ForkedError:
    return ForkedError(
        f"{name}: the watch has ended in this forked process, because {cause}",
        "keep the watch open in the process that started it, or use the ledger only after the fork",
    )


def _is_open(descriptor: int, pipe: os.stat_result) -> bool:
    """A child may close all descriptors, and reuse their numbers."""
    with contextlib.suppress(OSError):
        return os.path.samestat(os.fstat(descriptor), pipe)
    return False


def _close(descriptor: int, pipe: os.stat_result) -> None:
    if _is_open(descriptor, pipe):
        os.close(descriptor)


class Relay:
    """Create it before the fork. One thread of the parent writes, and any descendant may wait."""

    def __init__(self, name: object, max_age_s: float) -> None:
        self._name, self._silence_s = name, max(max_age_s, SILENCE_S_MIN)
        self._reason = mmap.mmap(-1, REASON_SIZE)
        self._alive = memoryview(mmap.mmap(-1, 8)).cast("d")
        self._reader, self._writer = os.pipe()  # exec() closes both
        self._pipe = os.fstat(self._reader)
        self.close_writer = weakref.finalize(self, _close, self._writer, self._pipe)
        self.close_writer.atexit = False
        weakref.finalize(self, _close, self._reader, self._pipe).atexit = False
        self.beat()

    def beat(self) -> None:
        self._alive[0] = time.monotonic()

    def announce(self, end: TallyError) -> None:
        try:
            answer = end.answer if isinstance(end, RefusedError) else None
            answer = None if answer is None else replace(answer, proof=b"")
            cause = end.cause if isinstance(end, RefusedError) else None
            self._reason.write(pickle.dumps((type(end), end.why, end.remedy, answer, cause)))
            if _is_open(self._writer, self._pipe):
                os.write(self._writer, b"\0")
        finally:
            self.close_writer()

    def wait(self, seconds: float) -> TallyError | None:
        """Return why the watch has ended, or None if it still runs after that time."""
        poll = select.poll()
        poll.register(self._reader, select.POLLIN)
        events = poll.poll(seconds * 1000)
        if not _is_open(self._reader, self._pipe):
            return orphaned(self._name, "this process has closed the inherited pipe")
        if events and events[0][1] & select.POLLIN:
            kind, why, remedy, answer, cause = pickle.loads(self._reason)
            end: TallyError = kind(why, remedy)
            if isinstance(end, RefusedError):
                end.answer, end.cause = answer, cause
            return end
        if events:
            return orphaned(self._name, "the process that started it has ended")
        if time.monotonic() - self._alive[0] > self._silence_s:
            return DeadlineError(
                f"{self._name}: the process that started the watch has not confirmed the yes for "
                f"{self._silence_s:.0f} s",
                "check whether that process is suspended, and restart this one",
            )
        return None
