"""Notices that a hashed folder has changed; a wrapper of struct tally_changes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ._calls import call
from ._tally import ffi, lib

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ._folder import Files

CHANGES_S = 1.0  # between two looks


class Changes:
    """Follows the folder from which the candidates were read. Not thread-safe."""

    def __init__(self, candidates: Sequence[Files]) -> None:
        keep: list[Any] = []
        files, opened = ffi.new("struct tally_gate_files *"), ffi.new("struct tally_changes **")
        candidates[0].fill(files, keep)  # the others only add files that are ignored
        call(lib.tally_changes_open, files, opened)
        self._handle = ffi.gc(opened[0], lib.tally_changes_close)

    def look(self) -> bool:
        """Return True if the folder has other files. It can hash them, so no request may wait."""
        return bool(lib.tally_changes_look(self._handle))
