"""The metrics of a version, beside the policy's thresholds."""

from __future__ import annotations

from dataclasses import dataclass
from decimal import Decimal
from typing import Any

from ._calls import text


@dataclass(frozen=True)
class Metric:
    """A metric of the newest evaluation of a suite, beside one threshold.

    In a condition, it is true if the threshold is met or was not judged, or if there is none.

    Attributes:
        category: The category of the evaluation, such as "quality".
        suite: The suite of the evaluation.
        name: The name of the metric.
        group: The group, such as "sex=female", or "" for the overall value.
        value: The measured value, or for "max_gap" the gap. None if the result lacks the metric.
        value_in_use: The value of the version in use in the same test, or None.
        threshold: "at_least", "at_most", "max_gap", "max_drop", "max_rise" or "min_samples";
            "" if there is none.
        limit: The limit of the threshold, or None.
        outcome: "met", "missed", "lacking", "too_few" or "no_baseline"; "" without a threshold.
            It is "not_judged" if no version is in use with which to compare a relative limit.
    """

    category: str
    suite: str
    name: str
    group: str
    value: Decimal | None
    value_in_use: Decimal | None
    threshold: str
    limit: Decimal | None
    outcome: str

    def __bool__(self) -> bool:
        return self.outcome in ("met", "not_judged", "")


def _number(pointer: Any) -> Decimal | None:
    return Decimal(text(pointer)) if text(pointer) else None


def _outcome(row: Any) -> str:
    """A node calls every limit "met" that does not prevent the approval."""
    is_relative = text(row.threshold) in ("max_drop", "max_rise")
    if is_relative and text(row.outcome) == "met" and not text(row.value_in_use):
        return "not_judged"
    return text(row.outcome)


def metrics_of(result: Any) -> tuple[Metric, ...]:
    """Convert the last entry of an approvals result, which is the one without a request."""
    if not result.approvals_count:
        return ()
    table = result.metrics[result.approvals_count - 1]
    return tuple(
        Metric(
            category=text(row.category),
            suite=text(row.suite),
            name=text(row.name),
            group=text(row.group),
            value=_number(row.value),
            value_in_use=_number(row.value_in_use),
            threshold=text(row.threshold),
            limit=_number(row.limit),
            outcome=_outcome(row),
        )
        for row in (table.items[i] for i in range(table.count))
    )
