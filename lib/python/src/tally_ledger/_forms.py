"""Warns about the forms of a model that a stop leaves running."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING

from ._tally import lib
from .errors import TallyError

if TYPE_CHECKING:
    from ._ledger import Ledger
    from ._service import Event

log = logging.getLogger("tally_ledger")
# Other events have no such forms, and need not be encoded again.
STOPS = frozenset(
    {
        "approval_withdrawn",
        "base_model_status",
        "dataset_consent_withdrawn",
        "dataset_quarantined",
        "version_quarantined",
        "version_retired",
        "version_revoked",
    }
)


def warn(ledger: Ledger, event: Event, trust: bytes, *, recorded: bool) -> tuple[str, ...]:
    """Log and return a sentence about each form. A failure must not hide the stop's receipt."""
    if STOPS.isdisjoint(event):
        return ()
    try:
        batch = ledger._batch(lib.tally_batch_prepare, [event], trust)
        encoded = batch.events[0]
        forms = ledger._json(lib.tally_forms_running, encoded.data, encoded.size, recorded)
    except TallyError as failure:
        forms = {"items": [], "remark": f"the forms that still run are unknown: {failure}"}
    texts = [item["text"] for item in forms["items"]]
    if "remark" in forms:
        texts.append(forms["remark"])
    for text in texts:
        log.warning("%s", text)
    return tuple(texts)
