"""Searches the allowed events of one subject without reading its whole history.

Each read is linearizable, and its result is an unverified response of a node.
"""

from __future__ import annotations

from enum import IntEnum
from typing import TYPE_CHECKING, Any

from ._calls import ask, chars, waits
from ._receipt import record_of
from ._tally import ffi, lib

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ._ledger import Ledger

FIRST_PAGE, PAGE, FIRST_RANGE, GROWTH = 2, 500, 256, 4
BEYOND_THE_LOG = 2**63

Found = tuple[int, dict[str, Any]]  # the index of a record, and its event


class Type(IntEnum):
    """Event types, with the numbers of their payloads in event.proto."""

    ANY = 0
    MODEL_CREATED = 150
    MODEL_UPDATED = 151
    VERSION_REGISTERED = 157
    DEPLOYMENT_STARTED = 190
    DEPLOYMENT_FAILED = 192
    DEPLOYMENT_RETIRED = 194
    CORRECTION_RECORDED = 210


def _take(result: Any) -> tuple[list[Found], int, int]:
    records = (record_of(result.records[i]) for i in range(result.records_count))
    allowed = [
        (record["index"], record["event"]["event"])
        for record in records
        if record.get("event", {}).get("decision", {}).get("verdict") == "VERDICT_ALLOW"
        and "event" in record["event"]  # a newer type cannot be decoded
    ]
    return allowed, result.next, result.size


def _page(ledger: Ledger, subject: str, fields: dict[str, int]) -> tuple[list[Found], int, int]:
    """Return the events of one page, the start of the next, and the size of the log."""
    keep: list[Any] = []
    query = ffi.new("struct tally_log_query *", {"subject": chars(subject, keep), **fields})
    with ledger._client() as client:
        return ask(_take, lib.tally_client_log, client, query)


def _read(ledger: Ledger, subject: str, kind: Type, start: int, end: int) -> Iterator[Found]:
    limit = FIRST_PAGE
    while start < end:
        fields = {"type": kind, "from": start, "to": end, "limit": limit}
        found, start, size = _page(ledger, subject, fields)
        yield from found
        end, limit = min(end, size), min(limit * GROWTH, PAGE)


@waits
def every(ledger: Ledger, subject: str, *kinds: Type, start: int = 0) -> list[Found]:
    """Return the events of these types about a subject and those below it, oldest first."""
    found = (one for kind in kinds for one in _read(ledger, subject, kind, start, BEYOND_THE_LOG))
    return sorted(found, key=lambda one: one[0])


@waits
def registration(ledger: Ledger, subject: str) -> Found | None:
    """Return the event that registered or created exactly this subject."""
    for index, event in _read(ledger, subject, Type.ANY, 0, BEYOND_THE_LOG):
        registers = any(key.endswith(("_registered", "_created")) for key in event)
        if registers and event["subject"] == subject:
            return index, event
    return None


def retractions(ledger: Ledger, subject: str) -> dict[str, int]:
    """Map each retracted subject at or below this one to the index of its retraction.

    A retraction that has become void counts too, because its subject stays unusable.
    """
    return {
        event["subject"]: index
        for index, event in every(ledger, subject, Type.CORRECTION_RECORDED)
        if event["correction_recorded"].get("retracts")
    }


@waits
def newest(
    ledger: Ledger, subject: str, kind: Type, accept: Callable[[dict[str, Any]], bool]
) -> Found | None:
    """Return the newest accepted event of a type, from ever longer ranges of the log."""
    _, _, end = _page(ledger, subject, {"from": BEYOND_THE_LOG, "limit": 1})
    length = FIRST_RANGE
    while end > 0:
        start = max(end - length, 0)
        if found := [one for one in _read(ledger, subject, kind, start, end) if accept(one[1])]:
            return found[-1]
        end, length = start, length * GROWTH
    return None
