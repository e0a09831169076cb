"""A table of watched answers, for a proxy that calls models and loads none of them.

A yes is verified once and then follows a watch, so a call costs no round trip. A no or a failure is
repeated for a short time, after which the next call asks the ledger again.
"""

from __future__ import annotations

import asyncio
import logging
from dataclasses import dataclass, field
from datetime import timedelta
from typing import TYPE_CHECKING

from ._gate import Gate
from ._ledger import connect
from ._present import Question, refusal
from ._serving import RENEWALS, REPLAY_S, TIMEOUT_S, Moment, candidates_of
from ._watch import Watch
from .errors import AbsentError, InvalidError, ProofError, StaleError, TallyError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ._folder import Files
    from ._gate import Decision
    from ._ledger import Ledger

log = logging.getLogger("tally_ledger")
REPEAT_S = 2.0  # how long a refusal is repeated without a question
PATIENCE_S = 0.5  # how long a call waits for a refusal to be reconsidered
ENTRIES_MAX = 1024  # with a wildcard, clients choose the names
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


@dataclass
class _Entry:
    watch: Watch | None = None
    refused: str | None = None  # why there is no watch; None until the first answer
    since: Moment = field(default_factory=Moment.now)  # of the refusal
    no_size: int = 0  # the number of records that the newest no reflects
    no_since: Moment = field(default_factory=Moment.now)
    was_approved: bool = False
    files: Sequence[Files] = ()  # a folder is hashed once
    asking: asyncio.Future[None] | None = None

    def note_no(self, size: int) -> None:
        if size and (size >= self.no_size or self.no_since.elapsed() >= REPLAY_S):
            self.no_size, self.no_since = size, Moment.now()


class Answers:
    """Answers whether models may run in one environment. It belongs to one event loop.

    It first uses the ledger for its first question, so a process may fork until then.
    """

    def __init__(self, environment: str, stop_within: float) -> None:
        """A yes lasts for `stop_within` seconds while no node confirms it."""
        self._environment, self._stop_within = environment, stop_within
        self._entries: dict[Model, _Entry] = {}
        self._ledger: Ledger | None = None

    async def refusal(self, model: Model) -> str | None:
        """Return why the model may not be called at this moment, or None."""
        entry = self._entries.get(model) or self._add(model)
        if entry.watch is None:
            if entry.asking is None and (not entry.refused or entry.since.elapsed() >= REPEAT_S):
                entry.asking = asyncio.ensure_future(self._renew(model, entry))
            if entry.asking is not None:
                await asyncio.wait([entry.asking], timeout=PATIENCE_S if entry.refused else None)
        if (watch := entry.watch) is not None:
            try:
                until = watch.wait(0).valid_until
                if until is None or until.timestamp() > Moment.now().wall:
                    return None
                raise StaleError(f"{model}: the approval has expired", "renew it")
            except TallyError as end:
                watch.close()
                entry.note_no(watch._no_size)
                self._refuse(entry, end)
        return entry.refused or f"{model}: the ledger has not answered"

    def _add(self, model: Model) -> _Entry:
        if len(self._entries) >= ENTRIES_MAX:
            for known, entry in list(self._entries.items()):
                if known.hosted and not entry.was_approved and entry.asking is None:
                    del self._entries[known]
        return self._entries.setdefault(model, _Entry())

    def _refuse(self, entry: _Entry, problem: Exception) -> None:
        if str(problem) != entry.refused:
            log.error("refusing calls: %s", problem)
        entry.watch, entry.refused, entry.since = None, str(problem), Moment.now()

    async def _renew(self, model: Model, entry: _Entry) -> None:
        try:
            if self._ledger is None:
                self._ledger = connect(timeout=min(TIMEOUT_S, self._stop_within / RENEWALS))
            entry.watch = await asyncio.to_thread(self._watch, self._ledger, model, entry)
            entry.was_approved = True
        except Exception as problem:
            named = str(problem).startswith(f"{model}: ")
            self._refuse(entry, problem if named else TallyError(f"{model}: {problem}"))
        finally:
            entry.asking = None

    def _watch(self, ledger: Ledger, model: Model, entry: _Entry) -> Watch:
        """Return a watch of a verified yes, or raise the refusal."""
        decision = self._ask(ledger, model, entry)
        answer, size = decision.answer, decision.result.answer.check.size
        if not answer.approved:
            entry.note_no(size)
            if model.hosted and answer.code == AbsentError.code:
                raise AbsentError(answer.why, HOW_TO_REGISTER)
            raise refusal(str(model), answer)
        if not answer.verified:
            raise ProofError(
                f"the yes is not verified, because {answer.unverified}",
                "check TALLY_TRUST, the nodes with `tally cluster status`, and the clock",
            )
        if size < entry.no_size and entry.no_since.elapsed() < REPLAY_S:
            raise StaleError("a node's yes is older than the last no", "try again")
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
        for warning in answer.warnings:
            log.warning("%s: %s", model, warning.text)
        return Watch(ledger, decision, str(model), timedelta(0, self._stop_within))

    def _ask(self, ledger: Ledger, model: Model, entry: _Entry) -> Decision:
        if model.folder is not None and not entry.files:
            entry.files = candidates_of(model.folder)
        gate = Gate(None)
        candidates: Sequence[Files | None] = entry.files or [None]
        for files in candidates:
            question = Question(
                environment=None if model.endpoint else self._environment,
                endpoint=model.endpoint,
                model=model.model,
                version=model.version,
                strict=False,
            )
            question.at_provider(model.hosted, any_prompt=model.hosted is not None)
            decision = ledger._answer(gate, question.about(files))
            if decision.answer.code != AbsentError.code:
                break
        return decision
