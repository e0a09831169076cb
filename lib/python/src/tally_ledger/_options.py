"""The values of command options, and their form on the command line."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import Any, SupportsFloat

from ._numbers import number_text, plain
from .errors import InvalidError

#: The value of a command's option. True passes a flag, and None or False omits the option.
Option = str | SupportsFloat | os.PathLike[str] | Sequence[str] | Mapping[str, Any] | None


def is_given(value: Option) -> bool:
    value = plain(value)
    return value is not False and value not in (None, (), {})  # 0 == False, but 0 is a value


def option(value: Option) -> str:
    """Format the value of an option as it is written on the command line."""
    value = plain(value)
    if value is True:
        return ""
    if isinstance(value, Mapping):
        for name, number in value.items():
            if "=" in str(name):
                raise InvalidError(
                    f"the metric name {name!r} contains '='", "rename it, or pass a result file"
                )
            if isinstance(plain(number), list):
                raise InvalidError(
                    f"the metric {name!r} is a list or an array, not one number",
                    "reduce it, for example to its mean",
                )
        return ",".join(f"{name}={number_text(number)}" for name, number in value.items())
    if isinstance(value, str | os.PathLike):
        return os.fspath(value)
    return ",".join(map(str, value)) if isinstance(value, Sequence) else str(value)
