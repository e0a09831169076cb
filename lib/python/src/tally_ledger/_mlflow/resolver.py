"""The gate for resolutions. Unlike that for changes, it uses the cache and the enforcement mode."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from .._assessment import Assessment
from .._enforcement import explained
from .._folder import Files as Known
from .._ledger import connect
from .._present import Question
from .._tally import lib
from ..errors import NotApprovedError, NotFoundError, RefusedError, TallyError
from .gate import BANS, UNAPPROVED, Gate, Verdict
from .outage import Unanswered

if TYPE_CHECKING:
    from collections.abc import Callable

    from .._gate import Decision
    from .._present import Answer
    from .files import Files
    from .memory import Memory

BRIEF_S = 0.25  # for a version that the cache does not know, once an outage is established


class Resolver(Gate):
    """Thread-safe."""

    def __init__(self, files: Files, memory: Memory) -> None:
        super().__init__(files, memory)
        self._unanswered = Unanswered(self._enforcement)
        self._brief = connect(timeout=BRIEF_S)

    def resolve(self, version: Any, model: str | None, uri: str, environment: str | None) -> None:
        """Work like `demand()`, but raise only what the mode does not tolerate."""
        title = f"version {version.version} of {version.name}"
        what = title, environment
        self._enforcement.mode()
        try:
            self._object(title, version, model, uri, environment)
        except TallyError as error:
            known = Assessment.of(error)
            if version.status != "READY":  # its creation is a change, which has not been allowed
                if not isinstance(error, RefusedError) and (
                    known.may_fail_open or self._enforcement.would_tolerate(known)
                ):
                    raise NotApprovedError(f"{title} has the status {version.status}") from error
                raise
            if not self._enforcement.tolerates(what, explained(title, error, known), known):
                raise
        else:
            self._enforcement.settle(what)

    def _object(
        self, title: str, version: Any, model: str | None, uri: str, environment: str | None
    ) -> None:
        """Raise the objection, whatever the mode. What is known outweighs the lack of an answer."""
        try:
            self.demand(version, model, uri, environment, again=False)
        except TallyError as error:
            known = Assessment.of(error)
            _raise_stored_no(title, error)
            if known.is_outage and known.may_fail_open and model and not environment:
                self._ask_by_root(title, uri)
            if known.may_fail_open and environment and version.status == "READY":
                if not model:
                    raise NotApprovedError(f"{title} is not registered in the ledger") from error
                self._recall(title, f"{model}/{version.version}", uri, environment)
            raise

    def _ask_by_root(self, title: str, uri: str) -> None:
        """If the import of a version was refused, its stop is stored only under its root."""
        try:
            if root := self._files.last_root(uri):
                self._verdict(None, None, Known(root)).demand(title)
        except TallyError as error:
            _raise_stored_no(title, error)
            raise

    def _recall(self, title: str, version: str, uri: str, environment: str) -> None:
        """Repeat the store's own checks. If the root is not known, the last hash stands for it."""
        root, refusal = self._memory.recall(version, environment)
        Verdict(root, refusal).demand(title)
        root = root or self._files.last_root(uri) or self._files.root(uri, again=False)
        self._keep(version, environment, root, None)
        self._compare(title, uri, root, again=False)

    def _pauses(self, error: TallyError) -> bool:
        """A pause would also refuse the names that the cache or the mode lets resolve."""
        in_outage = Assessment.of(error).may_fail_open or self._unanswered.bridges_outage()
        return error.retry and not in_outage

    def _decide(
        self,
        environment: str,
        version: str | None,
        files: Known | None,
        permits: Callable[[Answer], bool] | None,
    ) -> Decision:
        def ask(source: int) -> Decision:
            question = Question(strict=False, environment=environment, version=version).about(files)
            waits = source in (lib.TALLY_CACHE_FALLBACK, lib.TALLY_CACHE_BRIEF)
            ledger = self._ledger if waits else self._brief
            try:
                decision = ledger._answer(self._new_gate(source), question, permits)
            except TallyError as error:
                if permits:
                    _without_approval(Assessment.of(error)).mark(error)
                raise
            known = decision.assessment
            return replace(decision, assessment=_without_approval(known)) if permits else decision

        about = files and (files.root, files.weights, files.manifest is None)
        return self._unanswered.ask((environment, version, about, permits is None), ask)


def _raise_stored_no(title: str, error: TallyError) -> None:
    known = Assessment.of(error)
    if known.is_no and error.retry:
        ban = known.reason if known.reason in BANS else ""
        Verdict("", f"{known.why} ({known.reason})", ban, cause=known.cause).demand(title)


def _without_approval(known: Assessment) -> Assessment:
    """Assess a version for a name that needs no approval, so that only a stop counts."""
    if known.is_no and (known.reason in UNAPPROVED or known.struct().code == NotFoundError.code):
        known = known.accepted()
    return known.changed(valid_until_ms=0)
