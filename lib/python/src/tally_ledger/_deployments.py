"""Adds a version to an endpoint or removes it, which can take several events.

Both calls decide from the endpoint's state what is left to do, so a repeated call records nothing
twice. An addition sends its two events in one batch, which the ledger commits as a whole. Neither a
crash nor another client can therefore come between them.
"""

from __future__ import annotations

import contextlib
import logging
import threading
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from . import _recording
from ._calls import chars, digest, text, waits
from ._present import subject
from ._receipt import trusted
from ._search import Type, every, newest
from ._tally import ffi, lib
from .errors import DeniedError, InvalidError, NotFoundError, TallyError

if TYPE_CHECKING:
    import os
    from collections.abc import Iterator

    from ._dry_run import DryRun
    from ._ledger import Ledger
    from ._options import Option
    from ._receipt import Receipt

log = logging.getLogger("tally_ledger")
LIVE, ROLLOUT = lib.TALLY_SERVING_LIVE, lib.TALLY_SERVING_ROLLOUT
OBSERVED = lib.TALLY_SERVING_OBSERVED
ACTIVATED = "deployment.activated"


@dataclass(frozen=True)
class Item:
    """An artifact at an endpoint, and the index of the record that put it into this state."""

    how: int
    name: str
    version: str
    root: str
    index: int


def _items(ledger: Ledger, endpoint: str) -> list[Item]:
    """Return what is at an endpoint, with the oldest item first."""

    def convert(result: Any) -> list[Item]:
        return [
            Item(one.how, text(one.name), text(one.version), digest(one.manifest_root), one.index)
            for one in (result.items[i] for i in range(result.items_count))
        ]

    keep: list[Any] = []
    query = ffi.new("struct tally_serving_query *")
    query.endpoint, query.without_answers = chars(subject("endpoint", endpoint), keep), True
    return ledger._ask(convert, lib.tally_client_serving, query)


def _own(ledger: Ledger, index: int) -> Receipt | None:
    """Return the receipt of a record if the caller was its actor."""
    receipt = _recording.earlier_receipt(ledger, index)
    return receipt if receipt.actor == f"principal/{ledger.signers[0]}" else None


@contextlib.contextmanager
def _turn(ledger: Ledger, work: str, endpoint: str) -> Iterator[None]:
    """Let threads take turns. That only avoids lost races, so a thread may stop waiting."""
    lock = ledger._turns.setdefault((work, endpoint), threading.Lock())
    with contextlib.ExitStack() as held:
        if lock.acquire(timeout=ledger._timeout_s):
            held.callback(lock.release)
        yield


def _cancel(ledger: Ledger, endpoint: str, options: dict[str, Option]) -> Receipt | DryRun:
    return ledger._command("deploy fail", endpoint=endpoint, cause="cancelled", **options)


# ---- adding ----


@waits
def add(
    ledger: Ledger,
    version: str,
    endpoint: str,
    root: str | os.PathLike[str] | None,
    hosted: str | None,
    more: dict[str, Option],
) -> Receipt | DryRun:
    if root is None and hosted is None:
        raise InvalidError("no artifact was given", "pass root, or hosted=PROVIDER:ID")
    ledger._signers.demand()
    # Unlike an activation, an observation can name the artifact before its rollout has started.
    loaded = {"root": root, "hosted": hosted, "claimed_version": version, "method": "files"}
    seen, _ = ledger._stage("observe", None, {"endpoint": endpoint, **loaded})
    addition = _Addition(ledger, endpoint, seen["deployment_observed"]["manifest_root"], more)
    attempts = _recording.Attempts(ledger._timeout_s)
    with _turn(ledger, "add", endpoint):
        while True:
            with attempts:
                if (result := addition.attempt(version)) is not None:
                    return result


class _Addition:
    """One call of `add()`. `root` is the manifest root of what the endpoint has loaded."""

    def __init__(self, ledger: Ledger, endpoint: str, root: str, more: dict[str, Option]) -> None:
        self.ledger, self.endpoint, self.root = ledger, endpoint, root
        self.options = {**more, "documents": ledger._store_of(more)}
        self.dry_run = self.options.pop("dry_run", False)
        self.manner = {
            name: bool(self.options.pop(name, False)) for name in ("record_denial", "skip_effects")
        }

    def attempt(self, version: str) -> Receipt | DryRun | None:
        """Record what is missing. Return None if that was only the start."""
        ledger, name = self.ledger, self.options.get("deployment")
        # The head is read before the items, so any later change makes the events fail.
        options = {"endpoint": self.endpoint, "version": version, **self.options}
        start, staged = ledger._stage("deploy start", None, options)
        items, started = _items(ledger, self.endpoint), start["deployment_started"]
        started["manifest_root"] = self.root  # the ledger denies any but the version's own
        if not name:  # the time alone does not distinguish two versions of one artifact
            started["deployment"] += "-" + start["event_id"][-6:]
        newest = {item.how: item for item in items if item.root == self.root}
        same = {
            how: item
            for how, item in newest.items()
            if item.version == started["version"] and (not name or item.name == name)
        }
        if ROLLOUT in same and _own(ledger, same[ROLLOUT].index) is not None:
            rest = self.activation(start, same[ROLLOUT].name, start["expected_head"])
            return ledger._dry_run(rest) if self.dry_run else self.record(rest)
        if self.dry_run:
            expected = ledger._dry_run(start)
            return replace(expected, effects=replace(expected.effects, complete=False))
        if LIVE in same and (earlier := self.repeated(start, same[LIVE])) is not None:
            return earlier
        prepared = ledger._batch(lib.tally_batch_prepare, [start], trusted(ledger._trust))
        head = digest(prepared.events[0].hash)
        receipt = self.record(start, staged, self.activation(start, started["deployment"], head))
        if newest or any(item.how == OBSERVED for item in items):
            # These are the effects of the start, and the activation can change such items.
            receipt = replace(receipt, effects=replace(receipt.effects, complete=False))
        return receipt if receipt.type == ACTIVATED else None

    def repeated(self, start: dict[str, Any], live: Item) -> Receipt | None:
        """Return the receipt of the caller's earlier addition, if it would still be allowed."""
        rules = set(self.ledger._dry_run(start).rules) - {"deployment_open", "head_mismatch"}
        receipt = None if rules else _own(self.ledger, live.index)
        return receipt if receipt is not None and receipt.type == ACTIVATED else None

    def activation(self, start: dict[str, Any], name: str, head: str) -> dict[str, Any]:
        payload = {"deployment": name, "manifest_root": self.root, "mode": "SERVING_MODE_ADD"}
        return {"subject": start["subject"], "expected_head": head, "deployment_activated": payload}

    def record(
        self, event: dict[str, Any], staged: Any = None, then: dict[str, Any] | None = None
    ) -> Receipt:
        """Record the events, and end the rollout if the ledger denies its activation."""
        store = self.ledger._store_of(self.options)
        try:
            return _recording.record(self.ledger, event, staged, store, then=then, **self.manner)
        except DeniedError as denial:
            started = then is None or (
                denial.receipt is not None and denial.receipt.type == ACTIVATED
            )
            if started and "head_mismatch" not in denial.rules:
                name = (then or event)["deployment_activated"]["deployment"]
                try:
                    _cancel(self.ledger, self.endpoint, {"deployment": name})
                except TallyError as failure:
                    log.warning("cannot end the rollout %s of %s: %s", name, self.endpoint, failure)
            raise


# ---- removing ----


@waits
def remove(
    ledger: Ledger, version: str, endpoint: str, more: dict[str, Option]
) -> Receipt | DryRun:
    ledger._signers.demand()
    wanted, name = subject("version", version), more.get("deployment")

    def read() -> tuple[dict[int, Item], set[str]]:
        items = _items(ledger, endpoint)
        named = (item for item in items if not name or item.name == name)
        own = {item.how: item for item in named if item.version == wanted}
        return own, {item.root for item in items if item.how == OBSERVED}

    with _turn(ledger, "remove", endpoint):
        own, observed = read()
        while True:
            repeatable = not own and not name and not more.get("dry_run")
            if repeatable and (earlier := _removal(ledger, wanted, endpoint, observed)) is not None:
                return earlier
            try:
                return _take_down(ledger, version, endpoint, own, more)
            except (DeniedError, NotFoundError):
                before, (own, observed) = own, read()
                if own == before:  # otherwise the version's state has changed in the meantime
                    raise


def _take_down(
    ledger: Ledger, version: str, endpoint: str, own: dict[int, Item], more: dict[str, Option]
) -> Receipt | DryRun:
    """Retire the version, and cancel its rollout, whoever has started it."""
    if LIVE in own or ROLLOUT not in own:
        result = ledger._command("deploy retire", endpoint=endpoint, version=version, **more)
        if ROLLOUT not in own:
            return result
        if more.get("dry_run"):
            return replace(result, effects=replace(result.effects, complete=False))
    return _cancel(ledger, endpoint, {**more, "deployment": own[ROLLOUT].name, "emergency": None})


def _removal(
    ledger: Ledger, version: str | None, endpoint: str, observed: set[str]
) -> Receipt | None:
    """Return the caller's receipt for ending the version's last deployment, unless it is seen."""
    place = str(subject("endpoint", endpoint))
    last = newest(
        ledger,
        place,
        Type.DEPLOYMENT_STARTED,
        lambda event: event["deployment_started"]["version"] == version,
    )
    if last is None or (started := last[1]["deployment_started"])["manifest_root"] in observed:
        return None
    ends = every(ledger, place, Type.DEPLOYMENT_RETIRED, Type.DEPLOYMENT_FAILED, start=last[0])
    for index, event in reversed(ends):
        ended = event.get("deployment_retired") or event["deployment_failed"]
        if all(ended[key] == started[key] for key in ("deployment", "manifest_root")):
            return _own(ledger, index)
    return None
