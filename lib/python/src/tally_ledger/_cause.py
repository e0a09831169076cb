"""The cause of a no, as fields."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ._calls import text
from ._receipt import moment

if TYPE_CHECKING:
    from datetime import datetime


@dataclass(frozen=True)
class Cause:
    """What causes a no. Decide by these attributes, because the texts of an answer can change.

    Attributes:
        kind: The answer's `reason`, or a kind that says more. A "not_approved" can have the kinds
            "never_approved", "approval_withdrawn" and "other_version", and a "retired" the kind
            "registration_retracted". A stop that a recovery of the ledger has lost has the kind
            "lost_stop". Later releases may add kinds.
        record: The index of the record that causes the no, such as a revocation; or None.
        subject: The subject of that record, such as "base/llama". Without a record, it is the
            version that the cause is about, or "".
        deadline: When the approval ended, if time has ended it; or None.
        suite: The suite of the result that causes the no, or "".
    """

    kind: str
    record: int | None = None
    subject: str = ""
    deadline: datetime | None = None
    suite: str = ""


def deadline_of(cause: Any) -> datetime | None:
    """Return the deadline of a struct tally_cause."""
    return moment(cause.deadline_ms) if cause.deadline_ms else None


def cause_of(cause: Any) -> Cause | None:
    """Convert a struct tally_cause. That of a yes has no kind."""
    if not text(cause.kind):
        return None
    return Cause(
        kind=text(cause.kind),
        record=cause.record or None,
        subject=text(cause.subject),
        deadline=deadline_of(cause),
        suite=text(cause.suite),
    )
