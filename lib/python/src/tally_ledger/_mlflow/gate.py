"""Decides whether an alias, a stage or `latest` may resolve to a version.

A name that belongs to an environment resolves only if the ledger approves the version there and
the version's files are the registered ones. Any other name resolves unless the ledger has stopped
the version, for example by a revocation. resolver.py decides what happens without an answer.
Every answer that lets a name resolve is verified like a yes, even if it is a no.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

from mlflow.exceptions import MlflowException
from mlflow.prompt.constants import _PROMPT_SOURCE_PLACEHOLDERS
from mlflow.protos.databricks_pb2 import PERMISSION_DENIED, TEMPORARILY_UNAVAILABLE

from .._assessment import Assessment
from .._calls import chars, digest, saved, text
from .._cause import Cause
from .._enforcement import Enforcement
from .._folder import Files as Known
from .._folder import manifests
from .._ledger import connect
from .._present import Question
from .._present import subject as subject_of
from .._receipt import denied, failed, ledger_id, trusted
from .._serving import cache_settings
from .._signers import SharedKey
from .._tally import ffi, lib
from .._wording import says_number_is_taken
from ..errors import (
    DeniedError,
    InvalidError,
    MismatchError,
    NotApprovedError,
    NotFoundError,
    RefusedError,
    TallyError,
    WrongLedgerError,
)
from .names import environments, stages

if TYPE_CHECKING:
    import os
    from collections.abc import Callable

    from .._gate import Decision
    from .._gate import Gate as LedgerGate
    from .._ledger import Ledger
    from .._present import Answer
    from .files import Files
    from .memory import Memory

T = TypeVar("T")
PROMPT_SOURCES = _PROMPT_SOURCE_PLACEHOLDERS
TIMEOUT_S = 5  # of one question
PAUSE_S = 2  # after a failure, questions fail at once, so that a search does not wait for each
UNAPPROVED = ("not_approved", "approval_expired", "unknown")  # reasons that stop no version
# The reasons for which no version may use an artifact, each with its remedy.
BANS = {
    "revoked": "use another version",
    "quarantined": "use another version until 'tally release' ends the quarantine",
    "input_revoked": "use a version that is not built from that input",
    "input_quarantined": "use another version until 'tally release' ends the quarantine",
    "data_quarantined": "use another version until 'tally dataset release' ends the quarantine",
}
BANNING = {  # the rules that deny an event for these reasons
    "bytes_revoked": ("revoked", "the version's artifact is revoked"),
    "bytes_quarantined": ("quarantined", "the version's artifact is in quarantine"),
    "bytes_tainted": ("input_revoked", "the version's artifact is built from a revoked input"),
}
STOPPING = (*BANNING, "input_withdrawn", "bytes_failed", "version_ended", "parent_ended")
WRONG_BEHAVIOUR = (
    "it was registered with another behaviour digest or other primary weight digests than its "
    "files have (wrong_behaviour); create a new version"
)
HOW_TO_REGISTER = "set its tag tally.base, or run `python -m tally_ledger.mlflow_import`"


class Refused(MlflowException):  # type: ignore[misc]
    """The ledger refused the request."""

    def __init__(self, why: object) -> None:
        super().__init__(f"refused by the ledger: {why}", PERMISSION_DENIED)
        self.why = why


class Unavailable(MlflowException):  # type: ignore[misc]
    """The ledger has not answered."""

    def __init__(self, why: str) -> None:
        super().__init__(why, TEMPORARILY_UNAVAILABLE)


class IneligibleError(RefusedError):
    """The ledger's answer about a version is no."""


class BannedError(IneligibleError):
    """The artifact, or one of its inputs, is revoked or in quarantine."""


class NoAnswerError(TallyError):
    """A recent question to the ledger failed."""

    retry = True


class Verdict(NamedTuple):
    root: str  # the registered manifest root, or "" if the version is not registered
    refusal: str  # the reason for a no, or ""
    ban: str = ""  # the key in BANS, if the reason is one of them
    undigested: bool = False  # the registration has no weight digests
    behaviour: bytes = b""  # the registration's behaviour key, if it has one
    cause: Cause | None = None  # of the ledger's no

    def demand(self, title: str) -> None:
        """Raise the refusal, if there is one."""
        if self.ban:
            raise BannedError(f"{title}: {self.refusal}", BANS[self.ban])._because(self.cause)
        if self.refusal:
            raise IneligibleError(f"{title}: {self.refusal}")._because(self.cause)


UNREGISTERED = Verdict("", "")


class Gate:
    """Asks the ledger about versions. It fills a proof cache, but uses none. Thread-safe."""

    def __init__(self, files: Files, memory: Memory) -> None:
        self._files, self._memory = files, memory
        self._enforcement = Enforcement(*cache_settings())
        self._ledger: Ledger = connect(key=SharedKey(saved("TALLY_KEY")), timeout=TIMEOUT_S)
        self._failure = (0.0, TallyError(""))  # the end of the pause, and the cause
        self._weights: dict[str, bytes] = {}  # the digests that registrations lack, by root
        self._behaviours: dict[str, bytes] = {}  # the behaviour keys of files, by root

    def demand(
        self, version: Any, model: str | None, uri: str, environment: str | None, *, again: bool
    ) -> None:
        """Raise a TallyError unless a name of the environment, if any, may point to the version.

        `model` is the model's name in the ledger, and `uri` the version's download URI. With
        `again`, the files are hashed whatever the environment and the cache.
        """
        if version.source in PROMPT_SOURCES:  # it has no files; unlike a tag, a source is fixed
            return
        title = f"version {version.version} of {version.name}"
        if version.status != "READY":
            self.refuse_banned(title, None, self._files.last_root(uri))
            message = version.status_message or ""
            how = message if says_number_is_taken(message) else HOW_TO_REGISTER
            raise NotApprovedError(f"{title} has the status {version.status}", how)
        subject = model and f"{model}/{version.version}"
        verdict = self._verdict(environment, subject, None) if subject else UNREGISTERED
        registered = verdict.root
        if not registered and environment:
            self.refuse_banned(title, None, self._files.last_root(uri))
            raise NotApprovedError(f"{title} is not registered in the ledger", HOW_TO_REGISTER)
        if not registered and (root := self._files.last_root(uri)):  # its import was refused
            verdict = self._verdict(None, None, Known(root))
        if registered and (again or (environment and not verdict.refusal)):
            self._keep(subject, environment, registered, None)
            self._compare(title, uri, registered, again=again)
            root = registered
            if verdict.undigested and self._weights.get(root) != b"":  # b"": it has no weights
                verdict = self._with_weights(environment, subject, root, uri)
            if verdict.behaviour and verdict.behaviour != self._behaviour(root, uri):
                verdict = Verdict(root, WRONG_BEHAVIOUR, cause=Cause("wrong_behaviour"))
            self._keep(subject, environment, root, verdict.refusal)
        verdict.demand(title)

    def refresh(self, version: str, uri: str, environment: str | None) -> bool:
        """Cache the answers that `demand()` needs, and return whether they let a name resolve.

        `version` is the name in the ledger. The files are read only for digests that it lacks.
        """
        verdict = self._verdict(environment, version, None)
        root = verdict.root
        if not root:
            if last := self._files.last_root(uri):
                verdict = self._verdict(None, None, Known(last))
            return not environment and not verdict.refusal
        if environment and not verdict.refusal:
            self._keep(version, environment, root, None)
            if verdict.undigested and self._weights.get(root) != b"":
                verdict = self._with_weights(environment, version, root, uri)
        return not verdict.refusal

    def records(self) -> int | None:
        """Return a node's unverified number of records, or None if no node responds."""
        try:
            return self._ledger._ask(lambda status: int(status.records), lib.tally_client_status)
        except TallyError:
            return None

    def _keep(
        self, version: str | None, environment: str | None, root: str, refusal: str | None
    ) -> None:
        """Remember what an outage would hide. None leaves the last refusal."""
        if version and environment and self._enforcement.cache:
            if refusal is None:
                refusal = self._memory.recall(version, environment)[1]
            self._memory.keep(version, environment, root, refusal)

    def _compare(self, title: str, uri: str, registered: str, *, again: bool) -> None:
        root = self._files.root(uri, again=again)
        if root != registered:
            raise MismatchError(
                f"the files of {title} differ from those that were registered (manifest root "
                f"{root[:16]} instead of {registered[:16]})",
                "restore the files, or create a new version",
            )

    def _behaviour(self, root: str, uri: str) -> bytes:
        """Return the behaviour key of the files, which are read once in each process."""
        if root not in self._behaviours:
            with self._files.folder(uri) as folder:
                self._read(folder, root, uri)
        return self._behaviours[root]

    def _read(self, folder: str | os.PathLike[str], root: str, uri: str) -> Known:
        files = Known.of(next(manifests(folder, for_gate=True)))
        if files.root != root:
            raise MismatchError(f"the files at {uri} have changed", "restore them")
        self._behaviours[root] = files.behaviour
        return files

    def _with_weights(
        self, environment: str | None, version: str | None, root: str, uri: str
    ) -> Verdict:
        """Ask again with the files, which are read once in each process."""
        if root in self._weights:
            return self._verdict(environment, version, Known(root, weights=self._weights[root]))
        with self._files.folder(uri) as folder:
            files = self._read(folder, root, uri)
            verdict = self._verdict(environment, version, files)
        if files.weights or (verdict.root and not verdict.refusal):  # the gate has read them
            self._weights[root] = files.weights
        return verdict if verdict.root else Verdict(root, "the ledger's answer has changed")

    def refuse_banned(self, title: str, version: str | None, root: str | None) -> None:
        """Raise BannedError if a version of the ledger, or else a manifest root, is banned."""
        if version or root:
            verdict = self._verdict(None, version, Known(root) if root and not version else None)
            if verdict.ban:
                verdict.demand(title)

    def _verdict(
        self, environment: str | None, version: str | None, files: Known | None
    ) -> Verdict:
        until, cause = self._failure
        if time.monotonic() < until:
            raise Assessment().changed(code=max(cause.code, 0)).mark(NoAnswerError(str(cause)))
        try:
            if not environment:
                return self._ungoverned(version, files)
            decision = self._ask(environment, version, files, None)
        except TallyError as error:
            if self._pauses(error):
                self._failure = (time.monotonic() + PAUSE_S, error)
            raise
        if decision is None:
            return UNREGISTERED
        return _yes(decision) if decision.answer.approved else _refusal(decision.answer)

    def _pauses(self, error: TallyError) -> bool:
        return error.retry

    def _ungoverned(self, version: str | None, files: Known | None) -> Verdict:
        """Ask in each environment, because only an approval outweighs a non-binding finding."""
        verdict = None
        unanswered: list[TallyError] = []
        for place in sorted({*environments().values(), *stages().values()} or {"production"}):
            try:
                decision = self._ask(place, version, files, lambda no: not _stops(no))
            except NotFoundError:
                continue  # the environment is not registered
            except TallyError as error:
                if self._pauses(error) or not Assessment.of(error).may_fail_open:
                    raise
                unanswered.append(error)  # the cache may know more about another environment
                continue
            if decision is None:
                return UNREGISTERED
            answer = decision.answer
            if answer.approved:
                return _yes(decision)
            if not verdict or not verdict.refusal:
                verdict = _refusal(answer) if _stops(answer) else Verdict(answer.manifest_root, "")
        if unanswered and not (verdict and verdict.refusal):
            raise max(unanswered, key=lambda error: Assessment.of(error).is_no)
        return verdict or (self._dry_run(version) if version else UNREGISTERED)

    def _ask(
        self,
        environment: str,
        version: str | None,
        files: Known | None,
        permits: Callable[[Answer], bool] | None,
    ) -> Decision | None:
        """Return None for an unregistered version, and raise for an unregistered environment."""
        try:
            return self._decide(environment, version, files, permits)
        except NotFoundError:
            self._demand_ledger()
            if version and files is None and not self._is_registered(version):
                return None
            raise

    def _is_registered(self, version: str) -> bool:
        """A version stays registered, so a no also holds for any earlier question."""
        try:
            self._ask_approvals(version, lambda _: None)
        except NotFoundError:
            return False
        return True

    def _ask_approvals(self, version: str, then: Callable[[Any], T]) -> T:
        keep: list[Any] = []
        query = ffi.new("struct tally_approvals_query *")
        query.version = chars(subject_of("version", version), keep)
        return self._ledger._ask(then, lib.tally_client_approvals, query)

    def _decide(
        self,
        environment: str,
        version: str | None,
        files: Known | None,
        permits: Callable[[Answer], bool] | None,
    ) -> Decision:
        question = Question(strict=False, environment=environment, version=version).about(files)
        return self._ledger._answer(self._new_gate(lib.TALLY_CACHE_ONLINE), question, permits)

    def _new_gate(self, source: int) -> LedgerGate:
        try:
            return self._enforcement.gate(source)
        except OSError as error:
            raise InvalidError(
                f"cannot read the trust file: {error}", "check TALLY_TRUST"
            ) from None

    def _demand_ledger(self) -> None:
        """No proof shows that a name is unregistered, but another ledger's claim must not count."""
        ours = ledger_id(self._ledger._trust)
        theirs = self._ledger._ask(lambda s: digest(s.ledger_id), lib.tally_client_status)
        if ours not in (None, theirs):
            self._enforcement.note_other_ledger()
            raise WrongLedgerError(
                "the node belongs to another ledger than the trust file",
                "check TALLY_CLUSTER and TALLY_TRUST",
            )

    def _dry_run(self, version: str) -> Verdict:
        """A check needs an environment. Without one, ask whether an alias could be set."""
        ledger, model = self._ledger, version.partition("/")[0]
        # MLflow allows no dot in an alias, so this one is never set.
        event = ledger.draft("alias set", model=model, version=version, alias="tally.probe")
        # The rules apply every finding only in an environment, which need not be registered.
        event["alias_set"]["environment"] = "tally.probe"
        batch = ledger._sign(event, trusted(ledger._trust))
        rules = ledger._ask(
            _rules, lib.tally_client_ask, batch.events[0].data, batch.events[0].size
        )
        stopping = tuple(rule for rule in rules if text(lib.tally_rule(rule).name) in STOPPING)
        root, denial = event["alias_set"]["new_root"], denied(stopping)
        if verdict := _ban_in(denial, root):
            return verdict
        ban = self._input_ban(version) if "input_withdrawn" in denial.rules else ""
        return Verdict(root, denial.why, ban, cause=Cause(ban) if ban else None)

    def _input_ban(self, version: str) -> str:
        """The rule input_withdrawn means a quarantine, which is a ban, or only a withdrawal."""
        reasons = self._ask_approvals(version, _input_reasons)
        # The list can omit inputs, so a denial that it does not explain counts as a ban.
        otherwise = "" if "data_withdrawn" in reasons else "input_quarantined"
        return next((ban for ban in BANS if ban in reasons), otherwise)


def _input_reasons(result: Any) -> set[str]:
    return {text(result.inputs[n].reason) for n in range(result.inputs_count)}


def _ban_in(denial: DeniedError, root: str = "") -> Verdict | None:
    for rule, (ban, why) in BANNING.items():
        if rule in denial.rules:
            return Verdict(root, f"{why} ({rule})", ban, cause=Cause(ban))
    return None


def only_ban(error: Exception) -> Exception:
    """Reduce a denial to its ban, if any, because the remedies of its other rules cannot help."""
    ban = _ban_in(error) if isinstance(error, DeniedError) else None
    return BannedError(ban.refusal, BANS[ban.ban])._because(ban.cause) if ban else error


def _rules(result: Any) -> tuple[int, ...]:
    return failed(result.outcome.failed_rules_count, result.outcome.failed_rules)


def _stops(answer: Answer) -> bool:
    return answer.reason not in UNAPPROVED


def _yes(decision: Decision) -> Verdict:
    root, listed = decision.answer.manifest_root, decision.result.answer.contents
    undigested = any(digest(listed.keys[n].bytes) == root for n in range(listed.count))
    key = bytes(decision.result.answer.behaviour.bytes)
    return Verdict(root, "", undigested=undigested, behaviour=key if any(key) else b"")


def _refusal(answer: Answer) -> Verdict:
    ban = answer.reason if answer.reason in BANS else ""
    return Verdict(answer.manifest_root, _why(answer), ban, cause=answer.cause)


def _why(answer: Answer) -> str:
    if answer.reason != "not_approved":
        return f"{answer.why} ({answer.reason})"
    return (
        f"it is not approved for the environment {answer.environment} (not_approved); get an "
        "approval with 'tally request', 'tally approve' and 'tally promote'"
    )
