"""Compares the new value of a tag with what the ledger has recorded. None deletes a tag."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .._present import subject
from ..errors import InvalidError
from .events import authors_of, named_authors, named_base, registered
from .tags import AUTHORS_TAG, BASE_TAG, TIER_TAG

if TYPE_CHECKING:
    from .._ledger import Ledger


def demand_base(ledger: Ledger, model: str, number: object, value: str | None) -> None:
    """Raise `InvalidError` unless the value names the base of a recorded version."""
    base = named_base(ledger, model, number, {})
    if base is None or value is None or base not in (value, subject("base", value)):
        raise InvalidError(
            f"cannot change the tag {BASE_TAG} of {model}/{number}, because the ledger records "
            f"{base or 'its base'} for that version",
            "create a new version with the right base, and delete this one",
        )


def demand_authors(ledger: Ledger, model: str, number: object, value: str | None) -> None:
    """Raise `InvalidError` unless the value lists the authors that a recorded version names."""
    found = registered(ledger, f"model/{model}/version/{number}")
    recorded = authors_of(found[1]) if found else set()
    if named_authors(value) != recorded:
        raise InvalidError(
            f"cannot change the tag {AUTHORS_TAG} of {model}/{number}, because the ledger records "
            f"{', '.join(sorted(recorded)) or 'no further authors'} for that version",
            "create a new version with the right authors, and delete this one",
        )


def demand_tier(ledger: Ledger, model: str, value: str | None) -> None:
    """Raise `InvalidError` if the ledger has the model with another risk tier."""
    found = (one for one in ledger.models() if one["model"] in (model, subject("model", model)))
    tier = next((one["tier"] for one in found), None)
    if tier is not None and tier != (value or "").lower():
        raise InvalidError(
            f"cannot change the tag {TIER_TAG}, because the ledger records the tier {tier} for "
            f"{model}",
            f"change the tier with `tally model update --model={model} --risk-tier=TIER` first",
        )
