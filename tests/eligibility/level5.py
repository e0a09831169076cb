"""The reference model at feature level 5, where it differs from the newest level: docs/reference/rules-legacy.md.

`self.level` is the level in force. A Record and a Subject have the `level` at which they were recorded.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from history import Step
from lineage import Subject
from rules import Rules
from state import Record


def below_level_6(old: Callable[..., Any]) -> Callable[..., Any]:
    """Replace the method of the same name while the level in force is below 6."""
    new = getattr(Rules, old.__name__)
    return lambda self, *arguments: (old if self.level < 6 else new)(self, *arguments)


class Level5(Rules):
    """The methods that level 6 replaced, each with the decorator `below_level_6`."""

    @below_level_6
    def emergency_covers(self, opening: Record, version: Subject) -> bool:
        return True

    @below_level_6
    def may_close_for_others(self, step: Step) -> bool:
        return False
