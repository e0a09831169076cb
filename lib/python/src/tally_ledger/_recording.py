"""The steps of recording an event: its dry run, its documents and its receipt."""

from __future__ import annotations

import contextlib
import logging
import random
import time
from concurrent.futures import TimeoutError as FutureTimeoutError
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from . import _companions, _forms
from ._calls import waits
from ._documents import Store
from ._effects import Effects, refusals
from ._gate import Gate
from ._present import Question
from ._receipt import Receipt, denied, prove, trusted
from ._service import OFFLINE
from ._tally import ffi, lib
from .errors import (
    ConflictError,
    DeadlineError,
    DeniedError,
    InvalidError,
    MismatchError,
    QuorumError,
    TallyError,
)

if TYPE_CHECKING:
    import os
    from collections.abc import Iterator, Mapping

    from ._dry_run import DryRun
    from ._ledger import Ledger
    from ._options import Option
    from ._service import Event, Posted

log = logging.getLogger("tally_ledger")
MEMBERS_MAX = 23  # LIMIT_MEMBERS
ONCE_ATTEMPTS_MAX = 16  # as in once.h
BRIEF_MS = 3000  # the longest wait for a dry run on which a write does not depend
PAUSE_S, PAUSE_MAX_S = 0.02, 1.0  # the first and the last limit of a pause between attempts


class SubjectConflictError(ConflictError, DeniedError):
    """`once=True` found another event of the subject, because of which the rules deny this one."""

    remedy = ""


class Attempts:
    """Paces the attempts at an event whose subject other clients change at the same time.

    As a context manager, it suppresses a denial if another attempt should follow.
    """

    def __init__(self, timeout_s: float, rule: str = "head_mismatch") -> None:
        self._timeout_s, self._rule, self._pause_s = timeout_s, rule, PAUSE_S
        self._deadline: float | None = None

    def __enter__(self) -> None:
        pass

    def __exit__(self, _kind: object, error: object, _trace: object) -> bool:
        return isinstance(error, DeniedError) and self.go_on(error)

    def go_on(self, denial: DeniedError) -> bool:
        """Pause and return True if the event has lost a race, and there is time for another."""
        self._deadline = self._deadline or time.monotonic() + self._timeout_s
        if self._rule not in denial.rules or time.monotonic() > self._deadline:
            return False
        time.sleep(random.SystemRandom().uniform(0, self._pause_s))
        self._pause_s = min(2 * self._pause_s, PAUSE_MAX_S)
        return True


def renewed(event: dict[str, Any], rebuilt: dict[str, Any], denial: DeniedError) -> dict[str, Any]:
    """Return the event for the subject's new head, or raise its denial if the change now differs.

    The payload names what the event replaces, so another client's change is never overwritten.
    """
    if "recorded" in rebuilt:
        return rebuilt
    if "dataset_registered" in event:
        if rebuilt["artifacts"][0]["manifest_root"] != event["artifacts"][0]["manifest_root"]:
            raise denial
        compared = ("event_id", "expected_head", "artifacts", "dataset_registered")
        return event | {key: rebuilt[key] for key in compared}
    if any(rebuilt.get(key) != value for key, value in event.items() if isinstance(value, dict)):
        raise denial
    return event | {key: rebuilt[key] for key in ("event_id", "expected_head")}


def command(
    ledger: Ledger, name: str, folder: str | os.PathLike[str] | None, options: dict[str, Option]
) -> Receipt | DryRun:
    """Build the event of a command and record it, again if it loses a race."""
    record_denial = bool(options.pop("record_denial", False))
    dry_run, skip = options.pop("dry_run", False), bool(options.pop("skip_effects", False))
    if dry_run:
        refuse_once(options, "a dry run")
    elif name == "deploy rollback" and any(map(options.get, ("from_", "from", "to"))):
        options["once"] = True
    store = ledger._store_of(options)
    options["documents"] = store
    yields_left = ONCE_ATTEMPTS_MAX - 1 if options.get("once") else 0
    if options.get("once") or (name == "dataset register" and not dry_run):
        options.setdefault("detect_races", True)
    event, staged = _stage(ledger, name, folder, options)
    attempts = Attempts(ledger._timeout_s)
    while "recorded" not in event:
        if dry_run:
            return ledger._dry_run(event)
        try:
            return record(
                ledger, event, staged, store, record_denial=record_denial, skip_effects=skip
            )
        except ConflictError:  # with once=True, another attempt has taken the event's id
            if not yields_left:
                raise
            yields_left -= 1
            event, staged = _stage(ledger, name, folder, options)
        except DeniedError as denial:
            if not attempts.go_on(denial):
                if remedy := _overtaken(ledger, event, denial):
                    raise DeniedError(denial.why, remedy, denial.rules, denial.receipt) from None
                raise
            event = renewed(event, _stage(ledger, name, folder, options)[0], denial)
    return earlier_receipt(ledger, event["recorded"], event["event_hash"])


def _stage(
    ledger: Ledger, name: str, folder: str | os.PathLike[str] | None, options: dict[str, Option]
) -> tuple[dict[str, Any], Any]:
    try:
        return ledger._stage(name, folder, options)
    except ConflictError as conflict:
        if not options.get("once"):
            raise
        rule = "subject_ended" if name == "run complete" else "subject_exists"
        raise SubjectConflictError(f"{rule}: {conflict.why}", rules=(rule,)) from None


def _overtaken(ledger: Ledger, event: Event, denial: DeniedError) -> str:
    """Return the remedy for a promotion that came after another one, or else ""."""
    promotion = event.get("stage_transitioned")
    if not promotion or (promotion.get("request") and "request_over" not in denial.rules):
        return ""
    version, environment = event["subject"], promotion["environment"]
    renewal = "" if promotion.get("request") or not denial.remedy else f": {denial.remedy}"
    with contextlib.suppress(TallyError):
        question = Question(strict=False, environment=environment, version=version)
        if ledger._answer(Gate(ledger._trust), question).answer.approved:
            return (
                f"{version} is already approved for {environment}, so nothing more is needed "
                f"unless you want to renew that approval{renewal}"
            )
    return ""


def refuse_once(options: Mapping[str, object], what: str) -> None:
    if options.get("once"):
        raise InvalidError(f"{what} cannot use once=True", "omit the argument")


@waits
def record(
    ledger: Ledger,
    event: Event,
    staged: Any,
    folder: str | os.PathLike[str] | None,
    *,
    record_denial: bool,
    skip_effects: bool,
    then: Event | None = None,
) -> Receipt:
    """Record an event. Its staged documents are stored first, unless a denial is expected.

    Unless a denial is expected, `then` follows in the same batch, and the receipt is its own.
    """
    service, expected = ledger._service(), None
    if OFFLINE in event and then is None:  # only the outbox can run its searches
        receipt = service.record(event)
    elif record_denial and not staged and then is None and not _companions.are_possible(event):
        if not skip_effects:
            with contextlib.suppress(TallyError):  # the event must still reach an outbox
                expected = ledger._dry_run(event, brief=True)
        receipt = service.record(event)
    else:
        batch = ledger._sign(event, service.trust, then)
        with _with_companions(ledger, event, batch.events[0], only_if_denied=True):
            expected = ledger._ask_first(
                batch.events[0],
                event.get("subject", ""),
                record_denial=record_denial,
                skip_effects=skip_effects,
            )
        allowed, why = (True, "") if expected is None else (expected.allowed, expected.why)
        if allowed:
            store(ledger, staged, folder)
        elif then is not None:
            batch = ledger._sign(event, service.trust)
        with _with_companions(ledger, event, batch.events[0]):
            try:
                receipt = _wait(ledger, service.post_batch(batch))
            except DeniedError as denial:
                raise _explained(denial, why) from None
            if not allowed:
                store(ledger, staged, folder)
    effects = expected.effects if expected is not None and expected.allowed else Effects()
    for refusal_text in refusals(effects):
        log.warning("after record %d, %s", receipt.index, refusal_text)
    for stop in effects.unseen:
        log.warning("record %d: %s", receipt.index, stop)
    _forms.warn(ledger, event, service.trust, recorded=True)
    if erasure := event.get("erasure_executed"):
        with ledger._client() as client:
            Store(folder, ledger._trust, client, ledger._signers).erase(erasure["commitments"])
    return replace(receipt, effects=effects)


@contextlib.contextmanager
def _with_companions(
    ledger: Ledger, event: Event, encoded: Any, *, only_if_denied: bool = False
) -> Iterator[None]:
    """Record the companions of a stop once the block has recorded it, or has been denied."""
    if not _companions.are_possible(event):
        yield
        return
    try:
        yield
    except DeniedError as denial:
        if not (items := _record_companions(ledger, encoded)):
            raise
        remedy = "; ".join(filter(None, [denial.remedy, *(item["text"] for item in items)]))
        raise DeniedError(denial.why, remedy, denial.rules, denial.receipt) from None
    items = [] if only_if_denied else _record_companions(ledger, encoded)
    if failed := [item["text"] for item in items if item["state"] == "failed"]:
        raise DeadlineError("; ".join([f"{event['subject']} is retired", *failed]))


def _record_companions(ledger: Ledger, encoded: Any) -> list[dict[str, Any]]:
    items = _companions.take(ledger, encoded, dry_run=False)
    for item in items:
        if item["state"] == "recorded":
            earlier_receipt(ledger, item["index"], item["event_hash"])
    return items


def store(ledger: Ledger, staged: Any, folder: str | os.PathLike[str] | None) -> None:
    if staged:
        with ledger._client() as client:
            Store(folder, ledger._trust, client, ledger._signers).put(staged)


def _wait(ledger: Ledger, posted: Posted) -> Receipt:
    try:
        return posted.result(ledger._timeout_s)
    except FutureTimeoutError:  # only the wait has ended; the event may still be recorded
        posted.is_awaited = False
        raise DeadlineError(f"no receipt arrived within {ledger._timeout_s} s") from None


@waits
def earlier_receipt(ledger: Ledger, index: int, event_hash: str | None = None) -> Receipt:
    """Fetch and verify the receipt of an event that a node reports as recorded."""
    trust, needed = trusted(ledger._trust), 1
    while True:  # the node raises QuorumError once `needed` is too high
        data = ledger._ask(
            lambda result: bytes(ffi.buffer(result.proof.data, result.proof.size)),
            lib.tally_client_prove,
            index,
            needed,
            min(BRIEF_MS, ledger._timeout_ms // 2),
        )
        try:
            receipt = prove(data, trust, members_suffice=True)
        except QuorumError:
            if needed == MEMBERS_MAX:
                raise
            needed += 1
            continue
        if (
            not receipt.allowed
            or receipt.index != index
            or event_hash not in (None, receipt.event_hash)
        ):
            raise MismatchError(f"record {index} is not the event that a node reported")
        return receipt


def foreseen(ledger: Ledger, expected: DryRun, event: Any, subject: str) -> DeniedError:
    """Return the denial of a dry run, with the reason why no delegation covers the event."""
    causes = None
    if "responsibility" in expected.rules:
        causes = ledger._json(lib.tally_delegations_explain, event.data, event.size)
    return _explained(denied(expected.failed_rules, advice=causes, subject=subject), expected.why)


def _explained(denial: DeniedError, why: str) -> DeniedError:
    """Add the facts that a dry run reported to a denial."""
    if not why:
        return denial
    return DeniedError(f"{denial.why}: {why}", denial.remedy, denial.rules, denial.receipt)
