"""Makes the files at a location available in a local folder."""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from ._files import without_secret
from .errors import InvalidError, NotFoundError

if TYPE_CHECKING:
    from collections.abc import Iterator

Progress = Callable[[int, int], None]  # receives the bytes fetched so far, and their total


@dataclass(frozen=True)
class Fetched:
    """The files of a location.

    Attributes:
        folder: A local folder, or one file if the location names one.
        origin: The location with its commit or digest, and without credentials.
    """

    folder: Path
    origin: str


def is_remote(location: object) -> bool:
    """Tell whether a location is a URL. A `Path` never is."""
    return isinstance(location, str) and bool(re.match(r"[A-Za-z][A-Za-z0-9+]+://", location))


@contextlib.contextmanager
def fetched(location: str, progress: Progress | None = None) -> Iterator[Fetched]:
    """Provide the files of a location, and remove them on exit if they were downloaded."""
    if is_remote(without_secret(location)):
        raise InvalidError("the location is not a path")
    if not os.path.exists(location):  # noqa: PTH110
        raise NotFoundError(f"{location} does not exist")
    yield Fetched(Path(location), str(Path(location).absolute()))
