"""A table of watched answers, for a proxy that calls models and loads none of them.

A yes is verified once and then follows a watch, so a call costs no round trip. A no or a failure is
repeated for a short time, after which the next call asks the ledger again. With a cache, a
thread also asks until an outage ends, so that a model without calls misses no answer. Another
keeps the cache current for the configured models that this process has not called.

A model's folder stands for what another server has loaded, so the answer is always about the
files that are in it now, and about no base. A thread for each folder notices its changes.
"""

from __future__ import annotations

import asyncio
import logging
import threading
import time
import weakref
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import astuple, dataclass, field
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from ._assessment import OWN_NO, Assessment
from ._changes import CHANGES_S, Changes
from ._enforcement import FAILURE, REPEAT_S, explained, first_match
from ._ledger import connect
from ._own_refusals import OwnRefusal
from ._present import Question, refusal
from ._serving import RENEWALS, REPLAY_S, TIMEOUT_S, Moment, candidates_of, lease_length
from ._tally import lib
from ._watch import Watch
from ._weights import is_unfamiliar, recall_stop, store_stop
from .errors import (
    AbsentError,
    AccessError,
    DeadlineError,
    InvalidError,
    ProofError,
    StaleError,
    TallyError,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ._enforcement import Enforcement
    from ._folder import Files
    from ._gate import Decision
    from ._present import Answer

log = logging.getLogger("tally_ledger")
QUESTIONS_MAX = 32  # at the same time; half of them are reserved for calls
PATIENCE_S = 0.5  # how long a call waits for a refusal to be reconsidered
IDLE_S = 30  # the longest pause between questions about a model that has not been called
ENTRIES_MAX = 1024  # with a wildcard, clients choose the names
LAPSED = "no node has answered, and the cached yes has ended"
HOW_TO_REGISTER = (
    "register it with `tally register --hosted`, or state in the deployment's model_info.tally "
    "that it is self-hosted or not governed"
)


@dataclass(frozen=True)
class Model:
    """What is called: a hosted model under any prompt, or else a folder, a version, or both."""

    hosted: str | None = None
    folder: str | None = None
    version: str | None = None
    model: str | None = None  # only its versions count
    endpoint: str | None = None  # asked about in place of the environment

    def __str__(self) -> str:
        return self.hosted or self.version or self.folder or ""


class Refusal(NamedTuple):
    why: str
    is_temporary: bool = False  # the ledger has not answered, and no no is known


@dataclass
class _Entry:
    watch: Watch | None = None
    refused: str | None = None  # why there is no watch; None until the first answer
    since: Moment = field(default_factory=Moment.now)  # of the refusal, or of the cached yes
    no_size: int = 0  # the number of records that the newest no reflects
    no_since: Moment = field(default_factory=Moment.now)
    was_approved: bool = False
    files: Sequence[Files] = ()  # an entry hashes its folder once
    changes: Changes | None = None  # since then
    asking: Future[None] | None = None
    cached: tuple[Moment, float] | None = None  # the start and the length of a cached yes
    known: Assessment = FAILURE  # it applies while there is no yes
    lock: threading.Lock = field(default_factory=threading.Lock)

    def has_changed(self) -> bool:
        return self.changes is not None and self.changes.look()

    def note_no(self, size: int) -> None:
        if size and (size >= self.no_size or self.no_since.elapsed() >= REPLAY_S):
            self.no_size, self.no_since = size, Moment.now()


class Answers:
    """Answers whether models may run in one environment. It belongs to one event loop.

    It first uses the ledger for its first question, so a process may fork until then.
    """

    def __init__(
        self,
        environment: str,
        stop_within: float,
        enforcement: Enforcement,
        configured: Callable[[], Iterable[Model]] = tuple,
    ) -> None:
        """A yes lasts for `stop_within` seconds while neither a node nor the cache confirms it."""
        self._environment, self._stop_within = environment, stop_within
        self._enforcement = enforcement
        self._entries: dict[Model, _Entry] = {}
        self._configured = configured
        self._idle: dict[Model, _Entry] = {}  # they only keep the hashes of folders
        self._ledger = connect(timeout=min(TIMEOUT_S, stop_within / RENEWALS))
        self._following = False
        self._questions = ThreadPoolExecutor(QUESTIONS_MAX, "tally-gate")

    async def refusal(self, model: Model) -> Refusal | None:
        """Return why the model may not be called at this moment, or None."""
        entry = self._entries.get(model) or self._add(model)
        if self._enforcement.cache and not self._following:
            self._following = True
            idle_s = max(REPEAT_S, min(IDLE_S, (self._enforcement.max_age_s or 0) / 10))
            self._keep_doing(Answers.look, REPEAT_S / 2)
            self._keep_doing(Answers.refresh_idle, idle_s)
        self._enforcement.mode()
        asking = self._ask_if_due(model, entry)
        if asking is not None and not entry.refused:
            await asyncio.wait([asyncio.wrap_future(asking)])
        elif asking is not None and self._judge(model, entry) is not None:
            # With many entries, the thread renews a lease too late. That is no refusal yet.
            patience = None if entry.refused == f"{model}: {LAPSED}" else PATIENCE_S
            await asyncio.wait([asyncio.wrap_future(asking)], timeout=patience)
        return self._judge(model, entry)

    def _keep_doing(self, step: Callable[[Answers], None], pause_s: float) -> None:
        args = weakref.ref(self), step, pause_s
        threading.Thread(target=_repeat, args=args, name="tally-gate", daemon=True).start()

    def _judge(self, model: Model, entry: _Entry) -> Refusal | None:
        with entry.lock:
            why, known = self._objection(model, entry), entry.known
        if why is None:
            self._enforcement.settle(model)
        if why is None or self._enforcement.tolerates(model, why, known):
            return None
        return Refusal(why, known.is_temporary)

    def _objection(self, model: Model, entry: _Entry) -> str | None:
        """Return why there is no yes, whatever the mode. The caller holds the entry's lock."""
        if (watch := entry.watch) is not None:
            try:
                until = watch.wait(0).valid_until
                if until is None or until.timestamp() > Moment.now().wall:
                    return None
                raise StaleError(f"{model}: the approval has expired", "renew it")
            except TallyError as end:
                watch.close()
                entry.note_no(watch._no_size)
                self._ended(model, entry, watch._assessment.mark(end))
        if entry.cached and entry.cached[0].elapsed() < entry.cached[1]:
            return None
        return entry.refused or f"{model}: the ledger has not answered"

    def _ended(self, model: Model, entry: _Entry, end: TallyError) -> None:
        """Replace a watch with its no, or with the cache's answer in an outage."""
        known = Assessment.of(end)
        self._enforcement.note_watch(known)
        if not isinstance(end, DeadlineError) or not self._enforcement.cache:
            self._refuse(model, entry, end)
            return
        try:
            self._take(model, entry, self._ask(model, entry, lib.TALLY_CACHE_OFFLINE))
        except (TallyError, OSError) as problem:
            self._refuse(model, entry, problem if known.may_fail_open else end)
        if not known.may_fail_open:  # the cache cannot know that this is no outage
            entry.known = known

    def _ask_if_due(self, model: Model, entry: _Entry) -> Future[None] | None:
        """Return the question that is in progress, if any."""
        with entry.lock:
            due = not entry.refused or entry.since.elapsed() >= REPEAT_S
            if entry.watch is None and entry.asking is None and due:
                entry.asking = self._questions.submit(self._renew, model, entry)
            return entry.asking

    def look(self) -> None:
        """Notice the ends of watches, and ask again about what lacks an answer."""
        entries = sorted(self._entries.copy().items(), key=lambda item: item[1].since.steady)
        busy = sum(entry.asking is not None for _, entry in entries)
        for model, entry in entries:
            with entry.lock:
                self._objection(model, entry)
            lacks_answer = entry.known.is_outage or (entry.was_approved and not entry.known.is_no)
            if lacks_answer and entry.asking is None and busy < QUESTIONS_MAX // 2:
                busy += self._ask_if_due(model, entry) is not None

    def check_folder(self, model: Model) -> None:
        """Replace the entry of a folder that has changed. The old one answers until then."""
        old = self._entries.get(model)
        if old is not None and old.has_changed():
            log.warning("%s: the files have changed, so they are checked again", model)
            new = _Entry(known=old.known)  # no edit in an outage ends a no
            self._renew(model, new)
            self._entries[model] = new  # the last reference to the old one closes its watch

    def refresh_idle(self) -> None:
        """Cache the answers for the models without a call, which an earlier process may have had.

        They get no watch, because each would need a thread and connections.
        """
        kept = {model: entry for model, entry in self._idle.items() if not entry.has_changed()}
        idle = (model for model in self._configured() if model not in self._entries)
        self._idle = {model: kept.get(model) or _Entry() for model in idle}
        for model, entry in self._idle.items():
            try:
                self._ask(model, entry, lib.TALLY_CACHE_ONLINE)
            except (TallyError, OSError) as problem:  # noqa: PERF203  # a call reports it
                if Assessment.of(problem).may_fail_open:
                    return

    def _add(self, model: Model) -> _Entry:
        if len(self._entries) >= ENTRIES_MAX:
            for known, entry in list(self._entries.items()):
                if known.hosted and not entry.was_approved and entry.asking is None:
                    del self._entries[known]
        if model.folder is not None:
            self._keep_doing(partial(Answers.check_folder, model=model), CHANGES_S)
        return self._entries.setdefault(model, _Entry())

    def _stored(self, model: Model) -> OwnRefusal:
        environment = self._environment.removeprefix("environment/")
        return OwnRefusal(self._enforcement.cache, environment, *astuple(model))

    def _refuse(self, model: Model, entry: _Entry, problem: Exception) -> None:
        if Assessment.of(problem).is_outage and (stored := self._stored(model).read()):
            problem = OWN_NO.mark(InvalidError(stored))
        entry.known = entry.known.then(Assessment.of(problem), self._stop_within)
        if entry.known.is_no or isinstance(problem, AccessError):
            entry.cached = None
        why = explained(model, problem, entry.known)
        if why != entry.refused and not self._enforcement.would_tolerate(entry.known):
            log.error("%s: %s", "cannot renew the yes" if entry.cached else "refusing calls", why)
        entry.watch, entry.refused, entry.since = None, why, Moment.now()

    def _renew(self, model: Model, entry: _Entry) -> None:
        try:
            decision = self._ask(model, entry, lib.TALLY_CACHE_FALLBACK)
            with entry.lock:
                self._take(model, entry, decision)
        except Exception as problem:
            with entry.lock:
                self._refuse(model, entry, problem)
        finally:
            entry.asking = None

    def _take(self, model: Model, entry: _Entry, decision: Decision) -> None:
        """Follow a verified yes, or raise the refusal."""
        answer, now = decision.answer, Moment.now()
        try:
            self._demand(model, entry, decision)
        except TallyError as problem:
            (OWN_NO if answer.approved else decision.assessment).mark(problem)
            raise
        if answer.cached:
            max_age = self._enforcement.max_age_s
            # The next question can take longer than a short lease, because it also polls the nodes.
            length = lease_length(answer, now, max(self._stop_within, 2 * TIMEOUT_S), max_age)
            entry.watch, entry.cached, entry.since = None, (now, length), now
            entry.refused = f"{model}: {LAPSED}"
        else:
            for warning in answer.warnings:
                log.warning("%s: %s", model, warning.text)
            span = timedelta(0, self._stop_within)
            entry.watch, entry.cached = Watch(self._ledger, decision, str(model), span), None
        entry.known, entry.was_approved = decision.assessment, True

    def _demand(self, model: Model, entry: _Entry, decision: Decision) -> None:
        answer, size = decision.answer, decision.result.answer.check.size
        if not answer.approved:
            entry.note_no(size)
            if model.hosted and answer.code == AbsentError.code:
                raise AbsentError(answer.why, HOW_TO_REGISTER)._because(answer.cause)
            raise refusal(str(model), answer)
        if not answer.verified:
            raise ProofError(
                f"the yes is not verified, because {answer.unverified}",
                "check TALLY_TRUST, the nodes with `tally cluster status`, and the clock",
            )
        if size < entry.no_size and entry.no_since.elapsed() < REPLAY_S:
            raise StaleError("a node's yes is older than the last no", "try again")
        try:
            self._check_statement(model, answer)
        except InvalidError as problem:
            self._stored(model).write(str(problem))
            raise
        if not answer.cached:
            self._stored(model).write(None)

    def _check_statement(self, model: Model, answer: Answer) -> None:
        if answer.hosted and model.hosted is None:
            raise InvalidError(
                f"the version is the hosted model {answer.hosted}, and not a self-hosted one",
                "call that model, and remove `version` from model_info.tally",
            )
        if model.endpoint and answer.environment != self._environment.removeprefix("environment/"):
            raise InvalidError(
                f"the endpoint {model.endpoint} is in {answer.environment}",
                f"name an endpoint of {self._environment} in model_info.tally",
            )

    def _ask(self, model: Model, entry: _Entry, source: int) -> Decision:
        if model.folder is not None and not entry.files:
            files = candidates_of(model.folder)
            entry.changes, entry.files = Changes(files) if files[0].manifest else None, files
        gate = self._enforcement.gate(source)
        candidates: Sequence[Files | None] = entry.files or [None]

        def ask(files: Files | None) -> Decision:
            question = Question(
                environment=None if model.endpoint else self._environment,
                endpoint=model.endpoint,
                model=model.model,
                version=model.version,
                strict=False,
            )
            question.at_provider(model.hosted, any_prompt=model.hosted is not None)
            return self._ledger._answer(gate, question.about(files))

        try:
            decision = first_match(candidates, ask, "unknown")
        except TallyError as problem:
            if is_unfamiliar(Assessment.of(problem)):
                offline = self._enforcement.gate(lib.TALLY_CACHE_OFFLINE)
                recall_stop(self._ledger, offline, self._environment, entry.files, problem)
            raise
        store_stop(self._ledger, decision, self._environment, entry.files)
        return decision


def _repeat(
    reference: weakref.ref[Answers], step: Callable[[Answers], None], pause_s: float
) -> None:
    while (answers := reference()) is not None and threading.main_thread().is_alive():
        try:
            step(answers)
        except Exception:
            log.exception("cannot renew the ledger's answers")
        del answers
        time.sleep(pause_s)
