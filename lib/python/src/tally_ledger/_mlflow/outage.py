"""Keeps resolutions from waiting for a ledger that does not answer.

A thread repeats each question that got no answer, until it gets one. Meanwhile, requests get the
cache's answer or the last error at once.
"""

from __future__ import annotations

import contextlib
import threading
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING

from .._assessment import Assessment
from .._enforcement import REPEAT_S
from .._tally import lib
from ..errors import QuorumError, TallyError

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable

    from .._enforcement import Enforcement
    from .._gate import Decision

RECOVERY_S = 60


@dataclass(frozen=True)
class _Open:
    ask: Callable[[int], Decision]  # its argument is an enum tally_cache_source
    known: Assessment
    error: TallyError | None  # None while the cache answers


class Unanswered:
    """The questions that no node has answered. Thread-safe."""

    def __init__(self, enforcement: Enforcement) -> None:
        self._enforcement = enforcement
        self._open: dict[Hashable, _Open] = {}
        self._source = lib.TALLY_CACHE_FALLBACK  # for a new question
        self._lock = threading.Lock()
        self._thread: threading.Thread | None = None

    def ask(self, key: Hashable, ask: Callable[[int], Decision]) -> Decision:
        """Return or raise the result of `ask`, or the last one for the same question."""
        before = self._open.get(key)
        if before is None:
            return self._attempt(key, ask, self._source)
        if before.error is not None:
            raise before.known.mark(type(before.error)(before.error.why, before.error.remedy))
        try:
            return ask(lib.TALLY_CACHE_OFFLINE)
        except TallyError as error:
            if not before.known.may_fail_open:  # the cache cannot know that this is no outage
                Assessment().mark(error)
            raise

    def bridges_outage(self) -> bool:
        return any(one.known.may_fail_open for one in self._open.copy().values())

    def _attempt(self, key: Hashable, ask: Callable[[int], Decision], source: int) -> Decision:
        before, after = self._open.get(key), None
        shortcut = lib.TALLY_CACHE_FALLBACK
        try:
            decision = ask(source)
            if decision.answer.cached:
                after, shortcut = _Open(ask, decision.assessment, None), decision.gate.struct.source
            return decision
        except TallyError as error:
            known = Assessment.of(error)
            if known.may_fail_open:
                shortcut = lib.TALLY_CACHE_NO_QUORUM
            if before is not None and before.known.is_outage:
                known = before.known.then(known, RECOVERY_S)
            slow = error.retry or isinstance(error, QuorumError)
            if known.may_fail_open or (slow and self._enforcement.would_tolerate(known)):
                after = _Open(ask, known, error)
            raise
        finally:
            with self._lock:
                if source == lib.TALLY_CACHE_FALLBACK:
                    self._source = shortcut
                self._store(key, after)

    def _store(self, key: Hashable, question: _Open | None) -> None:
        self._open.pop(key, None)
        if question is not None:
            self._open[key] = question
            if self._thread is None:
                self._thread = threading.Thread(target=self._work, name="tally-gate", daemon=True)
                self._thread.start()

    def _work(self) -> None:
        """While the outage lasts, only a question every few seconds waits for the nodes."""
        while True:
            time.sleep(REPEAT_S)
            with self._lock:
                questions = list(self._open.items())
                if not questions:
                    self._thread, self._source = None, lib.TALLY_CACHE_FALLBACK
                    return
            due = 0.0
            for key, question in questions:
                waits = time.monotonic() >= due
                with contextlib.suppress(Exception):  # the next request reports it
                    self._attempt(
                        key, question.ask, lib.TALLY_CACHE_FALLBACK if waits else self._source
                    )
                if waits:
                    due = time.monotonic() + 2 * REPEAT_S
