"""Records the further stops that belong to a revocation or a retirement."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any

from ._tally import lib

if TYPE_CHECKING:
    from ._ledger import Ledger
    from ._service import Event

log = logging.getLogger("tally_ledger")
STOPS = frozenset({"base_model_status", "version_retired", "version_revoked"})


def are_possible(event: Event) -> bool:
    """Return False if the event certainly has no companions."""
    return not STOPS.isdisjoint(event)


def take(ledger: Ledger, encoded: Any, *, dry_run: bool) -> list[dict[str, Any]]:
    """Record the companions of an encoded event, log them, and return their list."""
    signers = ledger._signers
    items: list[dict[str, Any]] = ledger._json(
        lib.tally_companions_record,
        encoded.data,
        encoded.size,
        signers.array,
        signers.count,
        dry_run,
    )
    for item in items:
        log.warning("%s", item["text"].removeprefix("warning: "))
    return items
