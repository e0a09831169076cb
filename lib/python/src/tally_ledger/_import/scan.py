"""A cached view of a folder tree. libtally classifies its files, as it does for a registration."""

from __future__ import annotations

import contextlib
import os
import stat
from functools import cached_property
from typing import TYPE_CHECKING

from .._tally import ffi, lib
from .names import natural

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

DEPTH_MAX = 100  # of the folders that are read; it bounds every recursion over entries


class Entry:
    """A file or a folder. An entry that cannot be read raises no error, but has a `fault`.

    As in a manifest, a link to a file counts as that file. A link to a folder counts as the
    folder only with `follow`.
    """

    def __init__(self, path: Path, depth: int = 0, *, follow: bool = True) -> None:
        self.path, self.name, self.depth = path, path.name, depth
        mode = size = 0
        with contextlib.suppress(OSError):
            status = path.stat()
            mode, size = status.st_mode, status.st_size
        self.is_file = stat.S_ISREG(mode)
        self.is_folder_link = stat.S_ISDIR(mode) and not follow and path.is_symlink()
        self.is_folder = stat.S_ISDIR(mode) and not self.is_folder_link
        self.size = size if self.is_file else 0  # in bytes

    @cached_property
    def _listing(self) -> tuple[list[Entry], str]:
        if self.depth > DEPTH_MAX:
            return [], "it is nested too deeply"
        try:
            paths = sorted(self.path.iterdir(), key=lambda path: natural(path.name))
        except OSError as error:
            return [], str(error.strerror).lower()
        return [Entry(path, self.depth + 1, follow=False) for path in paths], ""

    @property
    def entries(self) -> list[Entry]:
        return self._listing[0] if self.is_folder else []

    @property
    def fault(self) -> str:
        """Why a folder's entries are unknown, or ""."""
        return self._listing[1] if self.is_folder else ""

    def leaves(self) -> Iterator[Entry]:
        """Yield everything from here down but the folders that could be read."""
        if not self.is_folder or self.fault:
            yield self
        for entry in self.entries:
            yield from entry.leaves()

    # ---- what the name says ----

    def _kind(self, top: Path | None = None) -> int:
        path = os.fsencode(self.path.relative_to(top) if top else self.name)
        return int(lib.tally_model_path_kind(path + b"/" if self.is_folder else path, self.size))

    def is_ignored(self, top: Path | None = None) -> bool:
        """Tell whether the manifest of `top`, or else of the entry's own folder, ignores it."""
        return bool(self._kind(top) == lib.TALLY_PATH_IGNORED)

    @property
    def is_checkpoint(self) -> bool:
        return bool(self._kind() == lib.TALLY_PATH_CHECKPOINT)

    @property
    def is_documentation(self) -> bool:
        return bool(self._kind() == lib.TALLY_PATH_DOCUMENTATION)

    @property
    def is_hidden(self) -> bool:
        return self.name.startswith("." if self.is_file else (".", "__"))

    # ---- what a folder holds, apart from hidden and ignored entries and documentation ----

    @cached_property
    def content(self) -> list[Entry]:
        return [
            entry
            for entry in self.entries
            if not (entry.is_hidden or entry.is_ignored() or entry.is_documentation)
        ]

    @property
    def files(self) -> list[Entry]:
        return [entry for entry in self.content if entry.is_file]

    @property
    def folders(self) -> list[Entry]:
        return [entry for entry in self.content if entry.is_folder]

    @property
    def weights(self) -> list[Entry]:
        return [file for file in self.files if file.has_weights]

    @cached_property
    def has_weights(self) -> bool:
        """Whether this is a file of weights, or a folder with one at any depth."""
        if not self.is_file:
            return any(entry.has_weights for entry in self.content)
        found = ffi.new("bool *")
        code = lib.tally_model_is_weights(os.fsencode(self.path), found, ffi.NULL)
        return bool(code == lib.TALLY_OK and found[0])
