"""Logs the notes of libtally's workflows, which tell a routine note from a warning."""

from __future__ import annotations

import logging
from typing import Any

from ._calls import text
from ._tally import ffi

log = logging.getLogger("tally_ledger")
routine_log = log.getChild("notes")


@ffi.def_extern()  # type: ignore[untyped-decorator]
def on_note(_context: Any, chars: Any) -> None:
    log.warning("%s", text(chars))


@ffi.def_extern()  # type: ignore[untyped-decorator]
def on_routine_note(_context: Any, chars: Any) -> None:
    routine_log.info("%s", text(chars))
