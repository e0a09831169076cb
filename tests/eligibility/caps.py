"""The caps of feature level 7, as the driver of the current history reports them (caps.c).

A process plays one history at a time, so the model and the generators read them from this module.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable

_values: dict[str, int] = {}
_coverage: Counter[str] = Counter()
_small_scripts: set[Callable[..., None]] = set()


def parse(reply: str) -> dict[str, int]:
    """Return the caps in a driver's reply to `caps`."""
    pairs = (each.split("=") for each in reply.split()[1:])
    return {name: int(number) for name, number in pairs}


def use(values: dict[str, int], coverage: Counter[str]) -> None:
    """Begin a history with these caps."""
    global _values, _coverage
    _values, _coverage = values, coverage


def value(name: str) -> int:
    return _values[name]


def is_reached(name: str, count: int) -> bool:
    """Is a list with so many items full? Count it for the run's coverage if it is."""
    is_full = count >= _values[name]
    _coverage["cap " + name] += is_full
    return is_full


def small[Script: Callable[..., None]](script: Script) -> Script:
    """Mark a pinned history that needs the small caps."""
    _small_scripts.add(script)
    return script


def needs_small(script: Callable[..., None]) -> bool:
    return script in _small_scripts
