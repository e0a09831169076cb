"""Converts the arguments that identify the artifact of a registration to those of a workflow."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, TypeVar

from ._present import checked_root
from .errors import InvalidError

if TYPE_CHECKING:
    from ._options import Option

T = TypeVar("T")


def keep_path(value: T) -> T | str:
    """Spell a missing path object so that no workflow reads it as a name, a hub id or a root.

    Path("./llama") drops the dot by which a string would say that it is a path.
    """
    if not isinstance(value, os.PathLike) or os.path.lexists(value):
        return value
    path = os.fsdecode(value)
    return path if path.startswith(("/", "ollama:")) else f"./{path}"


def digest_options(
    root: str | None,
    weights: Mapping[str, Sequence[str]] | None,
    behaviour: str | None,
    pickle: bool,
) -> dict[str, Option]:
    """Return the options for these arguments of `Ledger.register()`."""
    if root is None:
        if weights is not None or behaviour is not None or pickle:
            raise InvalidError(
                "weights, behaviour and pickle require root", "omit them if you pass a folder"
            )
        return {}
    lists = {} if weights is None else weights
    if not isinstance(lists, Mapping) or not set(lists) <= {"primary", "secondary"}:
        raise InvalidError(
            "weights is not a mapping with the keys 'primary' and 'secondary'",
            "pass it as `tally adapter root --json` prints it",
        )
    return {
        "root": checked_root(root),
        "weights": lists.get("primary") or None,
        "secondary_weights": lists.get("secondary") or None,
        "behaviour": behaviour,
        "pickle": pickle,
    }
