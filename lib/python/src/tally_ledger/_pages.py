"""A reader that fetches the log from a node, one page at a time."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ._calls import ask, chars
from ._receipt import record_of
from ._seeds import hides_seeds
from ._tally import ffi, lib
from .errors import DeadlineError

if TYPE_CHECKING:
    from ._ledger import Ledger

PAGE, WAIT_MS = 500, 20_000


class Pages:
    """Reads the log one page at a time."""

    @hides_seeds
    def __init__(
        self, ledger: Ledger, start: int, subject: str, *, wait: bool, fresh: bool = False
    ) -> None:
        self._client = ledger.open_client(fresh=fresh)
        self._subject = subject  # for hides_seeds
        self._keep: list[Any] = []
        self._query = ffi.new("struct tally_log_query *")
        self._query.subject = chars(subject, self._keep)
        setattr(self._query, "from", start)
        self._query.limit = PAGE
        self._query.wait_ms = WAIT_MS if wait else 0
        self._end = False

    def read(self) -> list[dict[str, Any]] | None:
        """Return the next page, which may be empty, or None at the end if `wait` is False."""
        if self._end:
            return None
        try:
            return ask(self._take, lib.tally_client_log, self._client, self._query)
        except DeadlineError:
            if self._query.wait_ms:
                return []  # an election may be in progress; the next read continues here
            raise

    def _take(self, result: Any) -> list[dict[str, Any]]:
        self._end = result.next >= result.size and not self._query.wait_ms
        setattr(self._query, "from", result.next)
        return [record_of(result.records[i]) for i in range(result.records_count)]
