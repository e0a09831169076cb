"""Proposes names that are valid in the ledger, and that a spreadsheet leaves as they are."""

from __future__ import annotations

import hashlib
import itertools
import re
import unicodedata
from typing import TYPE_CHECKING

from .table import is_converted

if TYPE_CHECKING:
    from collections.abc import Container

_SEGMENT = r"(?!\.\.?(?:/|$))[a-z0-9._-]{1,64}"
_KINDS = (  # of subjects
    "base code dataset endpoint environment hold incident ledger model organisation policy "
    "principal recipe request"
)
RULE = "a name has 1 to 64 characters from a-z 0-9 . _ -"


def is_valid(name: str) -> bool:
    return bool(re.fullmatch(_SEGMENT, name))


def tidy(text: str) -> str:
    """Convert a text to a readable name that no command takes for an option.

    A name that loses letters ends with a hash of the text, so that it differs from that of
    another text in every plan. It leaves room for the suffix of `unique()`.
    """
    if is_valid(text) and not text.startswith("-"):
        return text
    letters = unicodedata.normalize("NFKD", text.casefold())
    plain = "".join(letter for letter in letters if not unicodedata.combining(letter))
    name = re.sub(r"[^a-z0-9._]+", "-", plain).strip("-._")
    lost = any(not one.isascii() and unicodedata.category(one)[0] in "LNS" for one in plain)
    if 0 < len(name) <= 58 and not lost:
        return name
    digest = hashlib.sha256(ascii(text).encode()).hexdigest()[:8]
    return f"{name[:49]}-{digest}" if name else f"x{digest}"


def unique(name: str, taken: Container[str]) -> str:
    """Return the name, or else the first of NAME-2, NAME-3 and so on that is free."""
    others = (f"{name[:58]}-{number}" for number in itertools.count(2))
    return next(one for one in itertools.chain([name], others) if one not in taken)


def spell(model: str, version: str) -> str:
    """Return the cell of a version. The long form protects names such as may/1."""
    short = f"{model}/{version}"
    ambiguous = is_converted(short) or model in _KINDS.split()
    return f"model/{model}/version/{version}" if ambiguous else short


def subject_of(cell: str) -> str:
    """Return the subject that the cell of a version or a base names, or "" if it is invalid."""
    if re.fullmatch(f"base/{_SEGMENT}|model/{_SEGMENT}/version/{_SEGMENT}", cell):
        return cell
    short = re.fullmatch(f"({_SEGMENT})/({_SEGMENT})", cell)
    return f"model/{short[1]}/version/{short[2]}" if short else ""


def natural(text: str) -> tuple[list[str], str]:
    """Return a key that sorts v2 before v10."""
    return [part.zfill(20) if part.isdigit() else part for part in re.split(r"(\d+)", text)], text
