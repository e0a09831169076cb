"""Keeps a bare seed, which is the secret of a key, out of the exceptions of a call.

A seed has the form of a hash. Therefore every such value that the caller gave is shortened, unless
the parameter expects a hash. Hashes from the ledger or from files stay whole.
"""

from __future__ import annotations

import functools
import os
import re
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar

from .errors import TallyError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

P = ParamSpec("P")
T = TypeVar("T")

_SEED = re.compile(r"(?<![0-9a-f])[0-9a-f]{64}(?![0-9a-f])", re.IGNORECASE)
_EXPECTS_HASH = re.compile(r"(root|hash|digest|ledger_id)$")
_VARIABLES = (
    "TALLY_CA",
    "TALLY_CERT_KEY",
    "TALLY_CLUSTER",
    "TALLY_GATEWAY",
    "TALLY_KEY",
    "TALLY_TRUST",
)
_SHOWN, _MATCHED = 8, 11  # digits; a message may have only the start of a value


def _seeds(value: Any) -> Iterator[str]:
    if isinstance(value, str | os.PathLike):
        yield from _SEED.findall(os.fsdecode(value))
    elif isinstance(value, list | tuple):
        for item in value:
            yield from _seeds(item)
    elif isinstance(value, dict):
        for name, item in value.items():
            if not _EXPECTS_HASH.search(str(name)):
                yield from _seeds(item)


def _shorten(error: BaseException, seed: str) -> None:
    repeated = re.compile(f"{seed[:_MATCHED]}[0-9a-f]{{0,{len(seed) - _MATCHED}}}", re.IGNORECASE)

    def short(text: Any) -> Any:
        return repeated.sub(f"{seed[:_SHOWN]}...", text) if isinstance(text, str) else text

    error.args = tuple(map(short, error.args))
    if isinstance(error, TallyError):
        error.why, error.remedy = short(error.why), short(error.remedy)
    if isinstance(error, OSError):
        for name in ("filename", "filename2"):
            if getattr(error, name) is not None:
                setattr(error, name, short(getattr(error, name)))


def hides_seeds(function: Callable[P, T]) -> Callable[P, T]:
    """Decorate a function so that its exceptions, and their causes, repeat no possible seed."""

    @functools.wraps(function)
    def wrapped(*args: P.args, **kwargs: P.kwargs) -> T:
        try:
            return function(*args, **kwargs)
        except Exception as raised:
            owner = getattr(function, "__self__", args[0] if args else None)
            given = [args, kwargs, getattr(owner, "__dict__", None), *map(os.getenv, _VARIABLES)]
            chain: list[BaseException] = [raised]
            for error in chain:
                chain += [e for e in (error.__cause__, error.__context__) if e and e not in chain]
                for seed in set(_seeds(given)):
                    _shorten(error, seed)
            raise

    return wrapped
