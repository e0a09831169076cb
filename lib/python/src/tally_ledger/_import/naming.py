"""Derives a model and a version from a location, for sources that state no names.

Two locations become versions of one model only if they differ in nothing but a part that is
evidently a version. A person can join two models in the plan, but cannot divide a recorded one.
"""

from __future__ import annotations

import os
import re
from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING
from urllib.parse import unquote

from .._archives import SUFFIX
from .._locations import _HUB, is_remote
from .._locations_oci import _LOCATION as _OCI

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

Parts = tuple[str, ...]

_WRAPPER = re.compile(
    r"adapter|artifacts?|lora|(saved_)?model|output|peft|weights|checkpoints|versions", re.I
)
# The numbered entries of such a folder need not be related.
_COLLECTION = re.compile(r"adapters|customers|experiments|jobs|models|(ml)?runs|tenants", re.I)
_NUMBERED = re.compile(r"(v|ver|version|rev|release|checkpoint|ckpt|epoch|step)[ ._=-]*\d", re.I)
_STAGE = "final|latest|best|current|old|new|prod|production|staging"
_VERSION = re.compile(
    rf"((r|run|exp)?[ ._-]*\d|{_STAGE})([\d :._tz-]|{_STAGE}|rc|model|adapter|checkpoint)*", re.I
)
_FILE_SUFFIX = re.compile(r"(?<=.)\.(?!v\d)[a-z][a-z0-9]{0,10}$", re.I)
_SNAPSHOT = re.compile(r"(.*)/models--([^/]+)/snapshots/([0-9a-f]{40})(/.*)?")


def is_version(name: str) -> bool:
    """Tell whether a name may be that of a version: v2-fix or 2024-03, but not 2024-churn."""
    return bool(_NUMBERED.match(name) or _VERSION.fullmatch(name))


def _is_only_numbered(name: str) -> bool:
    """Tell whether a name calls itself a version and says nothing else: v2, but not v2-churn."""
    return bool(_NUMBERED.match(name) and _VERSION.fullmatch(_NUMBERED.sub("0", name)))


@dataclass(frozen=True)
class Reading:
    """What a location says about its model.

    Attributes:
        family: A key that exactly the versions of one model share.
        parts: The path of the model, whose end gives its name.
        version: The name of the version, which need not be valid in the ledger.
    """

    family: Parts
    parts: Parts
    version: str = "1"


def _split(path: str) -> Parts:
    return tuple(part for part in path.split("/") if part)


def _unwrapped(parts: Parts) -> Parts:
    while len(parts) > 1 and _WRAPPER.fullmatch(parts[-1]):
        parts = parts[:-1]
    return parts


def _of_path(whole: Parts, *, is_folder: bool, revision: str = "") -> Reading:
    last = whole[-1] if is_folder else _FILE_SUFFIX.sub("", SUFFIX.sub(".tar", whole[-1]))
    parts = _unwrapped((*whole[:-1], last))
    if len(parts) > 1 and is_version(parts[-1]):
        is_plain = _VERSION.fullmatch(parts[-1]) and not _COLLECTION.fullmatch(parts[-2])
        if is_plain or _is_only_numbered(parts[-1]):
            return Reading(parts[:-1], _unwrapped(parts[:-1]), parts[-1])
        return Reading(whole, parts)
    if revision in ("", "main", "latest"):
        return Reading(whole, parts)
    short = re.sub(r"^(?:sha\d+:)?([0-9a-f]{12})[0-9a-f]{28,}$", r"\1", revision)
    return Reading(whole, parts, short.removeprefix("refs/"))


def read(location: str) -> Reading:
    """Interpret an absolute location."""
    if hub := _HUB.fullmatch(location):
        whole = _split(f"hf/{hub['repository']}/{hub['inside'] or ''}")
        return _of_path(whole, is_folder=not hub["inside"], revision=unquote(hub["revision"] or ""))
    if oci := _OCI.fullmatch(location):
        revision = oci["tag"] or oci["digest"] or ""
        return _of_path(_split(oci["name"]), is_folder=True, revision=revision)
    is_folder = location.endswith("/") or os.path.isdir(location)  # noqa: PTH112
    if cached := _SNAPSHOT.fullmatch(location):
        whole = _split(f"{cached[1]}/{cached[2].replace('--', '/')}{cached[4] or ''}")
        return _of_path(whole or ("model",), is_folder=is_folder, revision=cached[3])
    path = unquote(location) if is_remote(location) else location
    return _of_path(_split(path) or ("model",), is_folder=is_folder)


def _ending(parts: Parts, length: int) -> str:
    return "/".join(parts[-length:])


def _shortest(parts: Parts) -> int:
    """Return how many of the last parts a name needs to say more than `v1` or `v1/onnx`."""
    length = 2 if len(parts) > 2 and _NUMBERED.match(parts[-2]) else 1
    while length < len(parts) and is_version(parts[-length]):
        length += 1
    return length


def name_below(top: Path, reading: Reading) -> str:
    """Return the name of a model in a tree, which is its path from the top."""
    length = len(reading.parts) - len(_split(str(top)))
    return _ending(reading.parts, length if length > 0 else _shortest(reading.parts))


def distinct_names(readings: Iterable[Reading]) -> dict[Parts, str]:
    """Map the `parts` of each model to their shortest ending that no other model has."""
    paths = {reading.parts for reading in readings}
    uses = Counter(parts[start:] for parts in paths for start in range(len(parts)))
    found = {}
    for parts in paths:
        length = _shortest(parts)
        while length < len(parts) and uses[parts[-length:]] > 1:
            length += 1
        found[parts] = _ending(parts, length)
    return found


def families(location: str, name: str) -> list[Parts]:
    """Return the families whose new versions join the model of a row with these cells.

    Earlier releases took more names for versions. A row's `name` then ends above its family.
    """
    reading, named = read(location), _split(name)
    above = reading.parts[:-1]
    is_earlier = named and above[-len(named) :] == named != reading.parts[-len(named) :]
    return [reading.family, above] if is_earlier else [reading.family]
