"""The values of command options, and their form on the command line."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import SupportsFloat

from ._reports import number_text
from .errors import InvalidError

#: The value of a command's option. True passes a flag, and None or False omits the option.
Option = str | float | os.PathLike[str] | Sequence[str] | Mapping[str, SupportsFloat] | None


def option(value: Option) -> str:
    """Format the value of an option as it is written on the command line."""
    if value is True:
        return ""
    if isinstance(value, Mapping):
        for name in value:
            if "=" in str(name):
                raise InvalidError(
                    f"the metric name {name!r} contains '='", "rename it, or pass a result file"
                )
        return ",".join(f"{name}={number_text(number)}" for name, number in value.items())
    if isinstance(value, str | os.PathLike):
        return os.fspath(value)
    return ",".join(map(str, value)) if isinstance(value, Sequence) else str(value)
