"""A reader that fetches the log from a node, and has libtally verify it, one page at a time."""

from __future__ import annotations

import contextlib
import logging
from concurrent import futures
from dataclasses import astuple, dataclass
from typing import TYPE_CHECKING, Any

from ._calls import ask, background, chars, setting
from ._numbers import plain
from ._receipt import record_of, trusted
from ._seeds import hides_seeds
from ._tally import ffi, lib
from .errors import DeadlineError, InvalidError, LostError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ._ledger import Ledger

PAGE, WAIT_MS = 500, 5000
UNKNOWN_HISTORY = 2**64 - 1

log = logging.getLogger("tally_ledger")


@dataclass
class Cursor:
    """A position in the log that stays valid across a disaster recovery.

    `Ledger.follow()` moves it past each record that it yields. To resume later, store all its
    fields, for example with `dataclasses.astuple()`. `Cursor()` is the beginning of the log.

    Attributes:
        next: The first index to consider.
        recovered_ms: The time of the newest recovery in the history that was read, or 0.
        first_recovery: The index of the first recovery in that history, or 0.
    """

    # The tree that was verified at a position. It is not a field, because programs store the
    # three fields as they are.
    __slots__ = ("__dict__", "__weakref__", "_verified")

    next: int = 0
    recovered_ms: int = 0
    first_recovery: int = 0


class Closure:
    """Tells the followers of a Ledger, in any thread, that it was closed."""

    def __init__(self) -> None:
        self.closed = False  # read without a lock, because a signal handler may call close()
        self._done: futures.Future[Any] = futures.Future()

    def close(self) -> None:
        self.closed = True
        with contextlib.suppress(futures.InvalidStateError):  # it was closed before
            self._done.set_result(None)

    def interrupts(self, work: futures.Future[Any]) -> bool:
        """Wait until `work` is done or the Ledger is closed, and return whether it is closed."""
        futures.wait([work, self._done], return_when=futures.FIRST_COMPLETED)
        return self.closed


class Pages:
    """Reads the log one page at a time.

    Closing the Ledger ends only a reader that waits. The caller of any other would take an early
    end for the end of the log.
    """

    @hides_seeds
    def __init__(
        self, ledger: Ledger, start: int | Cursor, subject: str, *, wait: bool, fresh: bool = False
    ) -> None:
        self._closure = ledger._closure if wait else Closure()
        if self._closure.closed:
            raise InvalidError("the Ledger object is closed", "call connect() again")
        self._client = ledger.open_client(fresh=fresh)
        ledger._expiry.look(ledger._cert, ledger._trust)
        self._subject = subject  # for hides_seeds
        self._keep: list[Any] = []
        self._query = ffi.new("struct tally_log_query *")
        self._query.subject = chars(subject, self._keep)
        self._resumes = not isinstance(start, Cursor)
        self._cursor = start if isinstance(start, Cursor) else Cursor(plain(start), UNKNOWN_HISTORY)
        self._query.limit = PAGE
        self._query.wait_ms = WAIT_MS if wait else 0
        self._end = False
        self._trust_file = ledger._trust or setting("TALLY_TRUST")
        self._trust = trusted(self._trust_file) if self._trust_file else None
        if self._trust is None:
            log.warning("the log's records are unverified; pass trust=FILE, or set TALLY_TRUST")

    def read(self) -> Iterator[dict[str, Any]] | None:
        """Return the next page, which may be empty, or None at the end."""
        if self._end or self._closure.closed:
            return None
        after = self._position()
        # The request cannot be cancelled. If it is abandoned, it changes only `after`.
        request = background(self._fetch, after)
        if self._closure.interrupts(request):
            return None
        records = []
        try:
            records = request.result()
        except DeadlineError:  # an election may be in progress; the next read continues here
            if not self._query.wait_ms:
                raise
        except LostError as lost:
            self._move(after, after.position.next)
            if not self._resumes:
                raise
            log.warning("%s", lost.why)
        return self._yield(records, after)

    def _position(self) -> Any:
        """Return the cursor for libtally. One that the caller has changed has no verified tree."""
        position = astuple(self._cursor)
        verified_at, tree = getattr(self._cursor, "_verified", (None, ()))
        known = tree if verified_at == position else ()
        return ffi.new("struct tally_verified_cursor *", (position, *known))

    def _fetch(self, cursor: Any) -> list[dict[str, Any]]:
        if self._trust is None:
            position = ffi.addressof(cursor, "position")
            return ask(self._take, lib.tally_client_follow, self._client, self._query, position)
        with contextlib.suppress(OSError):  # the file may have been renewed, or removed
            self._trust = trusted(self._trust_file)
        arguments = self._trust, len(self._trust), self._query, cursor
        return ask(self._take, lib.tally_client_follow_verified, self._client, *arguments)

    def _take(self, result: Any) -> list[dict[str, Any]]:
        self._end = result.next >= result.size and not self._query.wait_ms
        return [record_of(result.records[i]) for i in range(result.records_count)]

    def _move(self, after: Any, index: int) -> None:
        cursor = self._cursor
        position = index, after.position.recovered_ms, after.position.first_recovery
        cursor.next, cursor.recovered_ms, cursor.first_recovery = position
        tree = after.size, (ffi.buffer(after.root.bytes)[:],)
        cursor._verified = position, tree  # type: ignore[attr-defined]

    def _yield(self, records: list[dict[str, Any]], after: Any) -> Iterator[dict[str, Any]]:
        for record in records:
            if self._closure.closed:
                return
            self._move(after, record["index"] + 1)
            yield record
        self._move(after, after.position.next)
