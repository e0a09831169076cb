"""The queue of events that are being recorded; a wrapper of struct tally_service."""

from __future__ import annotations

import contextlib
import json
import logging
import weakref
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar

from ._calls import call, chars, closing, digest, enter_network, error, text
from ._files import rereadable
from ._numbers import json_bytes
from ._receipt import Receipt, denied, failed, prove
from ._tally import ffi, lib
from .errors import DeadlineError, DeniedError, InvalidError, TallyError

if TYPE_CHECKING:
    import os

    from ._signers import Signers

#: An event in the JSON form that `tally append` accepts. `tally schema TYPE` prints its fields.
Event = Mapping[str, Any]
HASH_BYTES = 32
LATE = "late_event"
OFFLINE = "drafted_offline"  # the member that marks an offline draft


@dataclass(frozen=True)
class Waiting:
    """The state of the queue of events that have no receipt yet.

    Attributes:
        events: The number of such events.
        oldest_s: How long the oldest of them has been waiting, in seconds.
        outbox_bytes: The space that they occupy in the outbox.
        recorded: The number of receipts that this `Ledger` has obtained.
        trouble: Why the queue is stalled, or "" if it is not.
    """

    events: int
    oldest_s: float
    outbox_bytes: int
    recorded: int
    trouble: str


class Posted(Future[Receipt]):
    """A `concurrent.futures.Future` for the outcome of `Ledger.post()`.

    Its result is the receipt, or the exception that `Ledger.record()` would raise. Using the future
    itself in a condition raises `TypeError`. Reading a failure with `result()` or `exception()`
    acknowledges it; see `Ledger.denials()`.

    Attributes:
        event_hash: The hash of the event, in hexadecimal.
    """

    on_the_way: ClassVar[set[Posted]] = set()  # kept alive because libtally points to them

    def __init__(self, service: Service, events: int = 1) -> None:
        super().__init__()
        self._events = events  # those that have no outcome yet
        self._failure: BaseException | None = None
        self._failed: list[str] = []  # the hashes of the events that have failed
        self.is_awaited = False  # a caller is blocked, and will get the failure
        self.event_hash = ""
        self.service = service
        self.context = ffi.new_handle(self)

    def __bool__(self) -> bool:
        raise TypeError(
            "a posted event is neither true nor false, because it may be denied: call result()"
        )

    def result(self, timeout: float | None = None) -> Receipt:
        """Wait for the receipt, and return it or raise the event's error."""
        self.exception(timeout)
        return super().result()

    def exception(self, timeout: float | None = None) -> BaseException | None:
        """Wait for the outcome, and return the event's error or None."""
        failure = super().exception(timeout)
        with contextlib.suppress(TallyError):  # the ledger may be closed
            for event_hash in self._failed:
                self.service.acknowledge(event_hash)
        return failure

    def cancel(self) -> bool:
        """Cancel the event. Return False if it has already been sent or is in an outbox."""
        if self.done() or not self.service.take_back(self.event_hash):
            return False
        self.on_the_way.discard(self)
        return super().cancel()

    def arrived(self, recorded: Any) -> None:
        one: Future[Receipt] = Future()
        settle(one, recorded, self.service.trust)
        if one.exception() is not None:
            self._failed.append(digest(recorded.event_hash))
        if not self.is_awaited:
            warn_of_failure(one, recorded)
        self._failure, self._events = self._failure or one.exception(), self._events - 1
        if self._events > 0:
            return
        self.on_the_way.discard(self)
        if self._failure is None:
            self.set_result(one.result())
        else:
            self.set_exception(self._failure)


class Service:
    """A struct tally_service, which all threads share."""

    def __init__(
        self,
        cluster: str,
        ca: str | None,
        trust: bytes,
        signers: Signers,
        outbox: str | os.PathLike[str] | None,
        timeout_ms: int,
        left_over: Callable[[Future[Receipt]], None] | None,
        certificate: Any,
    ) -> None:
        enter_network()
        signers.demand()
        self.trust = trust
        keep: list[Any] = [signers, ffi.from_buffer(trust)]
        options = ffi.new("struct tally_service_options *")
        options.urls, options.ca_file = chars(cluster, keep), chars(rereadable(ca), keep)
        options.trust, options.trust_size = keep[1], len(trust)
        options.signers, options.signers_count = signers.array, signers.count
        options.outbox, options.timeout_ms = chars(outbox, keep), timeout_ms
        keep.append(ffi.new_handle((left_over, trust)))
        options.left_over, options.left_over_context = lib.on_left_over, keep[-1]
        opened = ffi.new("struct tally_service **")
        call(lib.tally_service_open_as, options, certificate, opened, warns=True)
        # This also runs at exit, so that the program waits for events that are not in an outbox.
        self._end = weakref.finalize(self, _close, opened[0], keep)

    def set_witness_wait(self, seconds: float) -> None:
        lib.tally_service_set_witness_wait(self.handle(), round(seconds * 1000))

    def close(self) -> None:
        self._end()
        for posted in [one for one in Posted.on_the_way if one.service is self]:
            Posted.on_the_way.discard(posted)
            posted.set_exception(
                DeadlineError("the Ledger object was closed before the receipt arrived")
            )

    def handle(self) -> Any:
        enter_network()
        closed = self._end.peek()
        if closed is None:
            raise InvalidError("the Ledger object is closed", "call connect() again")
        return closed[2][0]

    def post(self, event: Event) -> Posted:
        event_hash = ffi.new("uint8_t[32]")
        chars = json_bytes(event)
        return self._post(Posted(self), event_hash, lib.tally_service_post, chars, event_hash)

    def post_batch(self, batch: Any) -> Posted:
        """Queue a signed batch. Its outcome is the first failure, or else the last receipt."""
        posted = Posted(self, batch.events_count)
        posted.is_awaited = True
        return self._post(posted, batch.events[0].hash, lib.tally_service_post_batch, batch)

    def _post(
        self, posted: Posted, event_hash: Any, function: Any, what: Any, *more: Any
    ) -> Posted:
        handle = self.handle()
        posted.on_the_way.add(posted)
        try:
            call(function, handle, what, lib.on_done, posted.context, *more, warns=True)
        except BaseException:
            posted.on_the_way.discard(posted)
            raise
        posted.event_hash = digest(event_hash)
        return posted

    def record(self, event: Event) -> Receipt:
        found = ffi.new("struct tally_recorded **")
        diag = ffi.new("struct tally_diag *")
        code = lib.tally_service_record(self.handle(), json_bytes(event), found, diag)
        if found[0] == ffi.NULL:
            raise error(code, text(diag.text))
        try:
            if code != found[0].err:  # a companion of the event has failed
                raise error(code, text(diag.text))
            return outcome(found[0], self.trust)
        finally:
            lib.tally_recorded_free(found[0])

    def take_back(self, event_hash: str) -> bool:
        return bool(lib.tally_service_cancel(self.handle(), bytes.fromhex(event_hash)))

    def denials(self) -> list[dict[str, Any]]:
        made = ffi.new("char **")
        code = lib.tally_service_denials(self.handle(), made)
        if code != lib.TALLY_OK:
            raise error(code, "cannot list the denials")
        try:
            return list(json.loads(text(made[0])))
        finally:
            lib.tally_event_free(made[0])

    def acknowledge(self, event_hash: str) -> bool:
        return bool(lib.tally_service_acknowledge(self.handle(), hash_bytes(event_hash)))

    def waiting(self) -> Waiting:
        status = ffi.new("struct tally_service_status *")
        lib.tally_service_status(self.handle(), status)
        return Waiting(
            events=status.waiting,
            oldest_s=status.oldest_ms / 1000,
            outbox_bytes=status.outbox_bytes,
            recorded=status.recorded,
            trouble=text(status.trouble),
        )


def hash_bytes(digits: str) -> bytes:
    with contextlib.suppress(ValueError):
        if len(found := bytes.fromhex(digits)) == HASH_BYTES:
            return found
    raise InvalidError(f"{digits!r} is not a hash", "pass 64 hex digits")


def _close(handle: Any, _keep: list[Any]) -> None:
    closing(lib.tally_service_close)(handle)


def outcome(recorded: Any, trust: bytes) -> Receipt:
    """The receipt of a struct tally_recorded, or its error as an exception."""
    data = bytes(ffi.buffer(recorded.receipt.data, recorded.receipt.size))
    receipt = prove(data, trust, members_suffice=True) if data else None
    if recorded.err == lib.TALLY_E_DENIED:
        denial = denied(failed(recorded.failed_rules_count, recorded.failed_rules), receipt)
        if LATE in denial.rules:  # libtally's text has the times
            why = f"{denial.why} ({text(recorded.why)})"
            raise DeniedError(why, denial.remedy, denial.rules, receipt)
        raise denial
    if recorded.err == lib.TALLY_E_QUORUM and receipt is not None:
        logging.getLogger("tally_ledger").warning(
            "record %d: %s", receipt.index, text(recorded.why)
        )
        return receipt
    if recorded.err != lib.TALLY_OK or receipt is None:
        raise error(recorded.err, text(recorded.why))
    return receipt


def warn_of_failure(future: Future[Receipt], recorded: Any) -> None:
    """Log why a posted event is not in force, because nobody may read its future."""
    failure, log = future.exception(), logging.getLogger("tally_ledger")
    if isinstance(failure, DeniedError) and failure.receipt is not None:
        log.warning("record %d about %s: %s", recorded.index, failure.receipt.subject, failure)
    elif failure is not None and not isinstance(failure, DeadlineError):
        log.warning("event %s: %s", digest(recorded.event_hash), failure)


def settle(future: Future[Receipt], recorded: Any, trust: bytes) -> None:
    try:
        future.set_result(outcome(recorded, trust))
    except BaseException as problem:
        future.set_exception(problem)


@ffi.def_extern()  # type: ignore[untyped-decorator]
def on_done(context: Any, recorded: Any) -> None:
    ffi.from_handle(context).arrived(recorded)


@ffi.def_extern()  # type: ignore[untyped-decorator]
def on_left_over(context: Any, recorded: Any) -> None:
    left_over, trust = ffi.from_handle(context)
    future: Future[Receipt] = Future()
    settle(future, recorded, trust)
    if left_over is None:
        warn_of_failure(future, recorded)
    else:
        left_over(future)
