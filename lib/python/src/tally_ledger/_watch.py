"""Follows a yes until it ends; a wrapper of struct tally_watch."""

from __future__ import annotations

import atexit
import contextlib
import logging
import math
import os
import threading
import time
import weakref
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ._calls import call, chars, closing, enter_network, error, text
from ._files import rereadable
from ._gate import milliseconds, warn_unverified
from ._present import refusal
from ._tally import ffi, lib
from .errors import InvalidError, TallyError

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import timedelta

    from typing_extensions import Self

    from ._gate import Decision
    from ._ledger import Ledger
    from ._present import Answer

log = logging.getLogger("tally_ledger")
SLICE_S = 0.1  # of a wait in C, during which Python handles no signal


class Watch:
    """Follows a yes until it ends. Create it with `Ledger.watch()`.

    A node reports a no as soon as it knows it, and the yes is verified again every few seconds at
    another node. A watch has its own thread and connections, and outlives its `Ledger`. It never
    resumes after a no, and does not survive a fork.

    All threads may share a watch. As a context manager, it closes itself on exit. In a condition,
    it is true while `wait(0)` would return a yes, and false once it has ended or is closed.

    Attributes:
        folder: The folder to load: the one that was checked, or its copy.
    """

    def __init__(
        self,
        ledger: Ledger,
        yes: Decision,
        folder: str | os.PathLike[str],
        max_age: timedelta | None,
    ) -> None:
        enter_network()
        self.folder = self._name = folder
        self._answer, self._gate = yes.answer, yes.gate
        self._end: TallyError | None = None
        self._no_size = 0  # the number of records that the no reflects
        self._lock = threading.RLock()  # held during a call of tally_watch_next()
        self._looked = -math.inf  # when such a call last returned
        self._process = os.getpid()
        keep: list[Any] = []
        options, opened = ffi.new("struct tally_watch_options *"), ffi.new("struct tally_watch **")
        options.nodes = ledger._options(keep, fresh=True)[0]
        options.certificate = certificate = ledger._certificate(keep)
        keep.append(certificate)
        options.gate = yes.gate.struct[0]
        options.gate.max_age_ms = milliseconds(max_age) if max_age else 0
        trust_file = rereadable(yes.gate.trust_file)
        options.trust_file = chars(trust_file and os.path.abspath(trust_file), keep)  # noqa: PTH100
        call(lib.tally_watch_open, options, yes.result, opened)
        # The last reference closes it, so close() needs no lock and a signal handler may call it.
        self._handle = ffi.gc(opened[0], closing(lib.tally_watch_close))
        _open.add(self)

    def __bool__(self) -> bool:
        try:
            return self.wait(0).approved
        except TallyError:
            return False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop watching. `on_stop` is not called, and `wait()` raises `InvalidError`."""
        self._handle = None

    def wait(self, timeout: float | None = None) -> Answer:
        """Wait until the artifact must stop, and raise the reason. Ctrl-C interrupts the wait.

        If the artifact may still run after `timeout` seconds, the method returns the current yes.
        `wait(0)` does not block, so a model server can call it for each request. **Stop the
        artifact after any `TallyError`.** Every later call raises the same error.

        Raises:
            RefusedError: The answer has turned to no.
            DeadlineError: No node has confirmed the yes for `max_age`.
            AccessError: The nodes refuse the reader certificate.
            StaleError: The approval has expired, and no node has answered.
        """
        enter_network()
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        while True:
            left = max(0.0, min(SLICE_S, deadline - time.monotonic()))
            # Another thread may be waiting in C. It stores an end at once, so its yes counts.
            current = time.monotonic() - self._looked < 2 * SLICE_S
            notes = []
            try:  # Ctrl-C must not leave the lock held, even directly after acquire()
                if self._lock.acquire(timeout=left if current else max(left, 0.001)):
                    notes, current = self._next(left), True
            finally:
                with contextlib.suppress(RuntimeError):
                    self._lock.release()
            for note in notes:
                log.warning("%s: %s", self._name, note)
            closed = self._handle is None
            if self._end is not None:
                raise self._end.with_traceback(None)
            if closed:
                raise InvalidError("the watch is closed", "call watch() again")
            if current and time.monotonic() >= deadline:
                return self._answer

    def _next(self, seconds: float) -> list[str]:
        """Take the next change, and return what must be logged."""
        found, diag = ffi.new("struct tally_gate_result **"), ffi.new("struct tally_diag *")
        handle = self._handle
        if handle is None:
            return []
        try:
            code = lib.tally_watch_next(handle, math.ceil(seconds * 1000), found, diag)
        finally:
            del handle  # a traceback must not keep the watch open
        notes = [text(diag.text)] if text(diag.text) else []
        if code != lib.TALLY_OK:
            self._end, notes = error(code, f"{self._name}: {text(diag.text)}"), []
        elif found[0]:
            notes += self._take(ffi.gc(found[0], lib.tally_gate_result_free))
        if self._end is not None:
            self.close()
        self._looked = time.monotonic()
        return notes

    def _take(self, result: Any) -> list[str]:
        before = self._answer
        answer = replace(self._gate.answer_of(result), ignored=before.ignored)
        if not answer.approved:
            self._no_size = result.answer.check.size
            self._end = refusal(self._name, answer)
            return []
        self._answer = answer
        if not answer.verified:
            warn_unverified(answer.unverified)
        return [one.text for one in answer.warnings if one not in before.warnings]

    def _call_at_end(self, on_stop: Callable[[TallyError], object]) -> None:
        """The thread keeps the watch alive, so the callback needs no other reference to it."""

        def work() -> None:
            try:
                self.wait()
            except TallyError:
                if self._end is None:
                    return
            except Exception as problem:
                self._end = TallyError(f"{self._name}: the watch has failed: {problem!r}")
                self.close()
            assert self._end is not None
            on_stop(self._end)

        threading.Thread(target=work, name="tally-watch", daemon=True).start()


_open: weakref.WeakSet[Watch] = weakref.WeakSet()


@atexit.register
def _close_all() -> None:
    """End the library's threads before the process frees what they use."""
    watches = [watch for watch in _open if watch._process == os.getpid()]
    for watch in watches:
        watch.close()
    for watch in watches:
        with watch._lock:  # a daemon thread may hold the last reference
            pass
