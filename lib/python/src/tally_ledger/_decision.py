"""Waits for the decision on a request for approval."""

from __future__ import annotations

import logging
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ._calls import call, text, waits
from ._tally import ffi, lib
from .errors import DeadlineError

if TYPE_CHECKING:
    from ._ledger import Ledger

log = logging.getLogger("tally_ledger")
SLICE_S = 10.0  # the longest wait of one call into C, which nothing can interrupt


@dataclass(frozen=True)
class Decision:
    """What has become of a request for approval. It is an unverified response.

    It is true if the version can be promoted or has been. Only a check tells whether it may run.

    Attributes:
        state: "ready" (every requirement for a promotion is met), "approved" (promoted), "open",
            "rejected", "withdrawn", "expired" (a new request is needed) or "stopped".
        why: A sentence about the state. For an open request, it says what is missing.
        index: The record of the promotion, rejection or withdrawal; or None.
    """

    state: str
    why: str
    index: int | None = None

    def __bool__(self) -> bool:
        """Return whether the state is "ready" or "approved"."""
        return self.state in ("ready", "approved")


@waits
def _read(ledger: Ledger, request: int, wait_s: float) -> Decision:
    found = ffi.new("struct tally_decision *")
    with ledger._client() as client:
        call(lib.tally_client_decision, client, request, int(wait_s * 1000), found)
    return Decision(text(found.state), text(found.why), found.index or None)


def wait(ledger: Ledger, request: int, timeout_s: float) -> Decision:
    deadline, wait_s, reported = time.monotonic() + timeout_s, 0.0, ""
    while True:
        try:
            decision = _read(ledger, request, wait_s)
        except DeadlineError as outage:
            if time.monotonic() >= deadline:
                raise
            why = outage.why
        else:
            if decision.state != "open" or time.monotonic() >= deadline:
                return decision
            why = decision.why
        if why != reported:
            log.info("waiting for the request in record %d: %s", request, why)
        reported, wait_s = why, min(SLICE_S, max(0.0, deadline - time.monotonic()))
