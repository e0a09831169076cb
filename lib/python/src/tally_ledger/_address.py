"""Chooses the URLs with which the package reaches the ledger, as `tally` does."""

from __future__ import annotations

import contextlib
import re
from typing import TYPE_CHECKING

from ._calls import saved, setting
from ._receipt import last_trusted
from .errors import TallyError

if TYPE_CHECKING:
    import os

_FROM_TRUST = "trust+"  # marks an address that gets no TALLY_TOKEN; see tally/client.h
_SERVER = re.compile(r"(trust\+)?(?i:https?)://")
_TRUST_LINE = re.compile(rb"^[ \t]*#[ \t]+tally-documents[ \t]+(https?://[!-~]+)", re.MULTILINE)


def is_server(urls: str) -> bool:
    """Return True for the address of a Tally server, and False for the URLs of nodes."""
    return _SERVER.match(urls) is not None


def default_address(
    trust: str | os.PathLike[str] | None = None, context: str | None = None
) -> str | None:
    """Return TALLY_CLUSTER, or else TALLY_GATEWAY, or else the trust file's server."""
    if configured := saved("TALLY_CLUSTER", context) or setting("TALLY_GATEWAY"):
        return configured
    trust = trust or saved("TALLY_TRUST", context)
    with contextlib.suppress(TallyError, OSError):
        if line := _TRUST_LINE.search(last_trusted(trust)):
            return _FROM_TRUST + line[1].decode()
    return None
