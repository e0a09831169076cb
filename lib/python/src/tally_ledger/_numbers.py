"""Converts the numbers of NumPy, PyTorch and similar packages, without importing any of them.

Such a value is recognised by its method `item()`. Its booleans become Python's, so they are flags
and never metrics. An array or a tensor with one element stands for that element.
"""

from __future__ import annotations

import json
import math
from collections.abc import Mapping
from typing import Any


def _is_numpy(value: Any) -> bool:
    return type(value).__module__ == "numpy"


def _is_foreign(value: Any) -> bool:
    return callable(getattr(value, "item", None)) and not isinstance(value, str | bytes)


def _is_single(value: Any) -> bool:
    return _is_foreign(value) and math.prod(getattr(value, "shape", ())) == 1


def plain(value: Any) -> Any:
    """Return Python's own form of a scalar, or a list for a longer array; or else `value`."""
    if not _is_foreign(value):
        return value
    if not _is_single(value):
        return [plain(element) for element in value]
    item = value.item()
    return float(number_text(value)) if _is_numpy(value) and isinstance(item, float) else item


def number_text(value: Any) -> str:
    """Format a number. A NumPy float32 keeps its own shortest digits, such as 0.8."""
    if not _is_single(value):
        return f"{value}"
    return str(value.reshape(-1)[0] if _is_numpy(value) else value.item())


def seconds(value: Any) -> float:
    """Return a time limit as Python's float, because a float32 cannot hold a clock's reading."""
    return float(plain(value))


def jsonable(value: Any) -> Any:
    """Convert the numbers and arrays in nested data, including keys. Arrays keep their shape."""
    if isinstance(value, Mapping):
        return {plain(key): jsonable(item) for key, item in value.items()}
    if isinstance(value, list | tuple) or (_is_foreign(value) and len(getattr(value, "shape", ()))):
        return [jsonable(item) for item in value]
    return plain(value)


def json_bytes(value: Any) -> bytes:
    return json.dumps(jsonable(value)).encode()
