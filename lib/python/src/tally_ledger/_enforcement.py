"""The enforcement mode of the gates for vLLM, LiteLLM and MLflow; see tally/enforcement.h.

A gate first finds its objection to an artifact, whatever the mode. It then asks `tolerates()`.
No module of the package knows what a mode means, and `Ledger` does not use this one.
"""

from __future__ import annotations

import contextlib
import logging
import os
import re
import threading
import time
from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING, Any, TypeVar

from ._address import default_address
from ._assessment import Assessment
from ._calls import call, chars, saved_trust, setting, text
from ._gate import Gate
from ._tally import ffi, lib
from .errors import TallyError, WrongLedgerError

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Sequence

    from ._gate import Decision
    from ._present import Question

log = logging.getLogger("tally_ledger")
T = TypeVar("T")
REPEAT_S: float = lib.TALLY_ASSESS_REPEAT_MS / 1000
CAUSES_MAX = 4096
FAILURE = Assessment()
CHART_TRUST, CHART_FILE = "/tally/trust/ledger.trust", "/tally/trust/enforcement"


class _Reading:
    """A forked process may use an inherited switch only if no call was in progress at the fork."""

    lock = threading.RLock()

    @classmethod
    def before_fork(cls) -> None:
        cls.lock.acquire()

    @classmethod
    def in_parent(cls) -> None:
        cls.lock.release()

    @classmethod
    def in_child(cls) -> None:
        cls.lock = threading.RLock()


os.register_at_fork(
    before=_Reading.before_fork,
    after_in_parent=_Reading.in_parent,
    after_in_child=_Reading.in_child,
)


def _start_and_file() -> tuple[str, str | None]:
    """Under the Helm chart, the namespace decides, because no policy sees what envFrom sets."""
    start, file = setting("TALLY_ENFORCEMENT") or "enforce", setting("TALLY_ENFORCEMENT_FILE")
    if setting("TALLY_TRUST") != CHART_TRUST:
        return start, file
    if start != "enforce" or file not in (None, CHART_FILE):
        log.warning(
            "TALLY_ENFORCEMENT and TALLY_ENFORCEMENT_FILE are ignored, because TALLY_TRUST is "
            "the Helm chart's trust file; only %s sets the mode",
            CHART_FILE,
        )
    return "enforce", CHART_FILE


class Enforcement:
    """The mode and the cache of one gate. Thread-safe, and a forked process may use it."""

    def __init__(self, cache: str | None, max_age_s: float | None) -> None:
        """Read TALLY_ENFORCEMENT and TALLY_ENFORCEMENT_FILE, and raise if they cannot work."""
        self.cache, self.max_age_s = cache, max_age_s
        self.trust = saved_trust()
        self.other_ledger = False  # the last node that answered does not match the trust file
        self._other_ledger_ms = 0.0  # when it answered
        self._causes: dict[Hashable, object] = {}  # of what is tolerated, as last logged
        keep: list[Any] = []
        opened, process = ffi.new("struct tally_switch **"), os.getpid()
        names = (chars(one, keep) for one in (default_address(), *_start_and_file(), self.cache))
        call(lib.tally_switch_open_for, *names, opened)
        close, getpid = lib.tally_switch_close, os.getpid
        self._switch = ffi.gc(opened[0], lambda switch: getpid() == process and close(switch))

    def note_other_ledger(self) -> None:
        self._other_ledger_ms, self.other_ledger = time.time() * 1000, True

    def note_watch(self, known: Assessment) -> None:
        """Forget another ledger's answer if the right one has confirmed a watch since."""
        if known.struct().confirmed_ms > self._other_ledger_ms:
            self.other_ledger = False

    def mode(self) -> int:
        """Return the mode in effect, and log a change."""
        state = ffi.new("struct tally_switch_state *")
        with _Reading.lock:
            lib.tally_switch_read(self._switch, state)
        if note := text(state.note.text):
            log.warning("%s", note)
        return int(state.mode)

    def would_tolerate(self, known: Assessment = FAILURE) -> bool:
        return _tolerates(self.mode(), known)

    def tolerates(self, what: Hashable, why: object, known: Assessment = FAILURE) -> bool:
        """Return True if `what` runs despite the objection `why`. Log each change of the cause."""
        mode = self.mode()
        if not _tolerates(mode, known):
            if self._causes.pop(what, None):
                log.error("no longer tolerated: %s", why)
            return False
        # The gate's own refusals have no code.
        cause = mode, known.struct().code or re.sub(r"\d+", "", str(why)), known.reason
        if self._causes.get(what) != cause:
            if len(self._causes) >= CAUSES_MAX:
                self._causes.clear()
            self._causes[what] = cause
            name = text(lib.tally_enforcement_name(mode))
            log.warning("tolerated under %s, without a yes: %s", name, why)
        return True

    def demand(self, problem: Exception) -> None:
        """Raise one of the gate's own refusals, unless the mode tolerates it."""
        if not self.tolerates(str(problem), problem):
            raise problem

    def settle(self, what: Hashable) -> None:
        """State that there is no objection to `what`, so that the next one is logged."""
        self._causes.pop(what, None)

    def gate(self, source: int = lib.TALLY_CACHE_FALLBACK) -> Gate:
        """Return a gate for one decision, whose answers and errors have assessments."""
        gate = _AssessingGate(self)
        if self.cache:
            gate.struct.source = source
        return gate


def _tolerates(mode: int, known: Assessment) -> bool:
    struct = known.struct()
    if struct.outcome == lib.TALLY_OUTCOME_YES:  # there is an objection, so this yes has ended
        struct.outcome = lib.TALLY_OUTCOME_FAILURE
    return bool(lib.tally_enforcement_decide(mode, struct) != lib.TALLY_ACTION_BLOCK)


class _AssessingGate(Gate):
    TRUST_REMEDY = "set TALLY_TRUST, or select a context with TALLY_CONTEXT"

    def __init__(self, owner: Enforcement) -> None:
        max_age = timedelta(0, owner.max_age_s) if owner.max_age_s else None
        # A plugin asks with the base that its server has loaded, or else it loads no model.
        super().__init__(owner.trust, owner.cache, max_age, lib.TALLY_WAIVE_BASE)
        self._owner, self._last = owner, FAILURE

    def _call(self, client: Any, question: Question) -> Any:
        found, struct = ffi.new("struct tally_gate_result **"), FAILURE.struct()
        try:
            with question.files_in(self.struct):
                call(lib.tally_gate_assess, client, self.struct, question.struct, struct, found)
        except TallyError as problem:
            if isinstance(problem, WrongLedgerError):
                self._owner.note_other_ledger()
            self._last = FAILURE if self._owner.other_ledger else Assessment.copy_of(struct)
            self._last.mark(problem)
            raise
        self._last = Assessment.copy_of(struct)
        if found[0].verified and not found[0].cached:
            self._owner.other_ledger = False
        return ffi.gc(found[0], lib.tally_gate_result_free)

    def _ask(self, client: Any, question: Question) -> Decision:
        decision = super()._ask(client, question)
        if decision.answer.cached and self.in_outage():
            answered = self._last
            self._foresee(client, question)
            if answered.is_no and not self._last.is_no:  # a no does not age into an outage
                self._last = answered.changed(may_fail_open=self._last.may_fail_open)
        return replace(decision, assessment=self._last)

    def _foresee(self, client: Any, question: Question) -> None:
        """Assess what follows when a cached answer gets too old, so that there is no gap."""
        before = self.struct.source, self.struct.max_age_ms
        self.struct.source, self.struct.max_age_ms = lib.TALLY_CACHE_OFFLINE, 1
        with contextlib.suppress(TallyError):
            self._call(client, question)
        self.struct.source, self.struct.max_age_ms = before


def first_match(candidates: Sequence[T], ask: Callable[[T], Decision], miss: str) -> Decision:
    """Ask about each candidate until the reason is not `miss`, also that of a stored no.

    In an outage, only an earlier yes for a later candidate outweighs the miss. Otherwise an added
    leftover would make a refused folder one of which nothing is known.
    """
    missed: Decision | TallyError | None = None
    for candidate in candidates:
        try:
            decision = ask(candidate)
        except TallyError as problem:
            known = Assessment.of(problem)
            if missed is not None and known.is_outage and not known.struct().size:
                last = (
                    Assessment.of(missed) if isinstance(missed, TallyError) else missed.assessment
                )
                last.changed(may_fail_open=known.may_fail_open).mark(problem)
            elif known.reason != miss:
                raise
            missed = problem
            continue
        if decision.answer.reason != miss:
            return decision
        if not isinstance(missed, TallyError):
            missed = decision
    if isinstance(missed, TallyError):
        raise missed
    assert missed is not None
    return missed


def explained(name: object, problem: object, known: Assessment) -> str:
    """Return the text of an objection. A stored no says more than the outage that hides it."""
    why = str(problem)
    if known.is_no and known.why not in why:
        why = known.why
    return why if str(name) in why else f"{name}: {why}"
