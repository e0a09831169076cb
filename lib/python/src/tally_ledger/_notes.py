"""Logs the notes of libtally's workflows.

A note has no level, and many that need attention do not begin with "warning:". A note is therefore
a warning unless it is listed here as routine, which means that it only confirms what was done.
"""

from __future__ import annotations

import logging
import re
from typing import Any

from ._calls import text
from ._tally import ffi

log = logging.getLogger("tally_ledger")
routine_log = log.getChild("notes")

_ROUTINE = (
    r"the base is base/\S+; .+ calls it '.*'",
    r"the (configuration|report) is .+",
    r"the model is \S+; its identity rests on the provider's word",
    r"the test digest is the one that record \d+ has for this test",
    r"the task '.+' is recorded as the suite .+",
    r"using base/\S+, the base of every source version",
    r"using the only open request, which is for \S+",
    r"using the environment \S+, the only one with an approval",
    r"using kind \w+, as .+ indicates.*",
    r"reading \S+ from .+",
    r"text for reviewers, which goes to the document store: .+",
    r"withheld, so a review cannot show their text: .+",
    r"part of the artifact and covered by every check, but a review does not show their text: .+",
    r"ignoring files that other programs left in the folder: .+",
    r"'.+' is a directory, so it is not put into the document store",
    r".+ (has the files of|is registered as) base/\S+",
    r".+: these (parts|settings) are ignored: .+",
)


def is_routine(note: str) -> bool:
    # These notes contain file names, which can resemble a routine note.
    if note.startswith("warning:") or " can run code " in note:
        return False
    return any(re.fullmatch(pattern, note) for pattern in _ROUTINE)


@ffi.def_extern()  # type: ignore[untyped-decorator]
def on_note(_context: Any, chars: Any) -> None:
    note = text(chars)
    if is_routine(note):
        routine_log.info("%s", note)
    else:
        log.warning("%s", note)
