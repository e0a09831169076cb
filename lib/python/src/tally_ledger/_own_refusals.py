"""A gate's own refusals of a yes, as files refusal-HASH in its cache.

The library stores the ledger's yes in such a case, so a new process that has no usable proof would
tolerate the model in an outage. Threads and processes may share the files.
"""

from __future__ import annotations

import hashlib
import json
import logging
from pathlib import Path

log = logging.getLogger("tally_ledger")


class OwnRefusal:
    """The stored refusal of one question. Without a cache, nothing is stored."""

    def __init__(self, cache: str | None, *question: str | None) -> None:
        name = hashlib.sha256(json.dumps(question).encode()).hexdigest()[:32]
        self._path = Path(cache, f"refusal-{name}") if cache else None

    def read(self) -> str | None:
        """Return the cause, or None. A half-written or unreadable file is a refusal too."""
        if self._path is None:
            return None
        try:
            return self._path.read_text("utf-8", "replace") or f"{self._path} records a refusal"
        except FileNotFoundError:
            return None
        except OSError as problem:
            return f"cannot read the stored refusal: {problem}"

    def write(self, why: str | None) -> None:
        """Store the cause, or with None remove the refusal. A failure is only logged."""
        if self._path is None or self.read() == why:
            return
        try:
            if why is None:
                self._path.unlink(missing_ok=True)
            else:
                self._path.write_text(why, "utf-8")
        except OSError as problem:
            log.warning("cannot update the stored refusal for use during an outage: %s", problem)
