"""The reference model at feature level 5, where it differs from the newest level: docs/reference/rules-legacy.md.

`self.level` is the level in force. A Record and a Subject have the `level` at which they were recorded.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from premises import Premises


def below_level_6(old: Callable[..., Any]) -> Callable[..., Any]:
    """Replace the method of the same name while the level in force is below 6."""
    new = getattr(Premises, old.__name__)
    return lambda self, *arguments: (old if self.level < 6 else new)(self, *arguments)


class Level5(Premises):
    """The methods that level 6 replaced, each with the decorator `below_level_6`."""
