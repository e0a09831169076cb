"""Reads the durations that the environment gives to a gate."""

from __future__ import annotations

import math

from ._calls import setting
from .errors import InvalidError

UNITS = {"s": 1, "m": 60, "h": 3600, "d": 86400}


def seconds(name: str) -> float | None:
    """Read a duration such as 30s or 12h from the environment. The default unit is the second."""
    value = setting(name)
    if value is None:
        return None
    try:
        number = float(value[:-1]) * UNITS[value[-1]] if value[-1] in UNITS else float(value)
    except ValueError:
        number = math.nan
    if not 1 <= number <= 3650 * UNITS["d"]:
        raise InvalidError(
            f"{name} is '{value}', which is not a duration from one second to ten years",
            "write it like 30s, 5m or 12h",
        )
    return number


def renewal_interval() -> float | None:
    """Read the interval within which observations are renewed."""
    interval = seconds("TALLY_RENEW_WITHIN")
    if interval is not None and interval > 366 * UNITS["d"]:
        raise InvalidError("TALLY_RENEW_WITHIN is more than 366 days", "shorten it")
    return interval
