"""Records what a model server serves, with tally/replica.h."""

from __future__ import annotations

import atexit
import contextlib
import functools
import logging
import os
import threading
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ._calls import call, chars, text
from ._durations import renewal_interval
from ._gate import Gate
from ._tally import ffi, lib
from .errors import DeniedError, InvalidError, MismatchError, NotFoundError, TallyError

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ._ledger import Ledger

log = logging.getLogger("tally_ledger")
TIMEOUT_S = 5.0  # of one call, and of the wait for the last one
RETRY_S, RETRY_S_MAX = 1.0, 60.0
REPEAT_S: float = lib.TALLY_REPLICA_REPEAT_MS / 1000
RENEW_S: float = lib.TALLY_REPLICA_RENEW_MS / 1000
REPLICAS_LEVEL = 5  # the first feature level with replicas


@functools.cache
def say_unrecorded(why: str) -> None:
    """Log a cause for which a gate records nothing, once in each process."""
    log.warning("this gate does not record what it runs: %s", why)


@functools.cache
def is_left_to_exec(folder: str) -> bool:
    return bool(lib.tally_replica_is_left_to_exec(os.fsencode(folder)))


@dataclass(frozen=True)
class Joined:
    """The settings of a gate's context; see struct tally_replica_settings."""

    endpoint: str
    key: str
    server: str | None
    name: str | None

    @classmethod
    def find(cls, context: str | None, key: str | None, endpoint: str | None) -> Joined:
        """Raise `TallyError` with the cause if a gate with these settings records nothing."""
        keep: list[Any] = []
        found = ffi.new("struct tally_replica_settings *")
        given = (chars(one, keep) for one in (context, key, endpoint))
        call(lib.tally_replica_settings_find, *given, found)
        server, name = (text(one) if one else None for one in (found.server, found.name))
        return cls(text(found.endpoint), os.fsdecode(ffi.string(found.key_file)), server, name)

    def replica(
        self, checking: Ledger, environment: str, name: str | None, cache: str | None = None
    ) -> Replica:
        """Return the replica of a gate that checks for `environment`. It reads no key yet."""
        ledger = checking._signing_with(self.key, self.server, TIMEOUT_S)
        return Replica(self.endpoint, ledger, name, cache, renewal_interval(), environment)


class Replica:
    """Records a set of artifacts and their gate's mode in a thread of its own. Thread-safe.

    A failure is logged, and reaches no caller. An artifact that has left the set before it was
    recorded, for example in an outage, still gets an observation, which ends at once.
    """

    def __init__(
        self,
        endpoint: str,
        ledger: Ledger,
        name: str | None,
        cache: str | None = None,
        renew_within: float | None = None,
        environment: str | None = None,
    ) -> None:
        """Take over a ledger that signs. Without `name`, the replica is named after its host.

        A gate's context gives `environment`. Nothing is recorded unless the endpoint is in it.
        """
        self._endpoint, self._name = endpoint, name
        self._cache, self._renew_s = cache, renew_within or RENEW_S
        self._ledger = ledger
        self._is_joined, self._unconfirmed = environment is not None, environment
        self._elsewhere = False  # the endpoint is in another environment
        self._claim = ffi.new("struct tally_replica_name *")
        self._memory = ffi.new("struct tally_replica_memory *")
        self._modes: Any = None  # struct tally_replica_modes, once the replica has a name
        self._changed = threading.Condition()
        self._mode = int(lib.TALLY_ENFORCE)
        self._outdated = False  # something has changed since the thread took the set
        self._wanted: frozenset[str] | None = None
        self._tolerated: frozenset[str] = frozenset()  # a part of it
        self._unobserved = ""  # see serves()
        self._missed: dict[str, bool] = {}  # the roots not yet recorded, and whether tolerated
        self._closed, self._process = False, os.getpid()
        self._thread = threading.Thread(target=self._work, name="tally-replica", daemon=True)
        self._logged = ""
        self._limited = False  # the last call met a feature level without replicas
        self._states = False  # a call has succeeded

    def serves(
        self,
        roots: Iterable[str],
        tolerated: Iterable[str] = (),
        mode: int = lib.TALLY_ENFORCE,
        unobserved: str = "",
    ) -> None:
        """State the mode, and the roots that are served with and without a yes. It asks no node.

        `unobserved` is a root that has run since an outage, and is not to be observed. The modes
        of that time are recorded with the next observation, or when nothing runs any more.
        """
        approved = frozenset(roots)
        wanted = approved.union(tolerated)
        with self._changed:
            stated = self._wanted, self._tolerated, self._mode, self._unobserved
            if self._closed or (wanted, wanted - approved, mode, unobserved) == stated:
                return
            if self._wanted is None:
                self._thread.start()
                atexit.register(self.close)
            started = wanted - (self._wanted or frozenset())
            self._missed |= {root: root not in approved for root in started}
            self._wanted, self._tolerated, self._mode = wanted, wanted - approved, mode
            self._unobserved = unobserved
            self._note()
            self._changed.notify()

    def skips(self, folder: str) -> bool:
        """Return True if this process runs under a `tally exec` that records the folder."""
        return self._is_joined and is_left_to_exec(folder)

    def close(self) -> None:
        """Record that the replica has stopped, and wait a few seconds for that."""
        if self._process != os.getpid():
            return
        with self._changed:
            running, self._closed = self._wanted is not None and not self._closed, True
            self._wanted, self._unobserved = frozenset(), ""
            if running:
                self._note()
            self._changed.notify()
        if running:
            atexit.unregister(self.close)
            self._thread.join(TIMEOUT_S)

    def _open_modes(self) -> None:
        """Claim a name if necessary, and read what a predecessor has left. It needs the lock."""
        if self._modes is not None:
            return
        keep: list[Any] = []
        options = ffi.new("struct tally_replica_modes_options *")
        options.endpoint, options.cache = chars(self._endpoint, keep), chars(self._cache, keep)
        if self._name is None:
            try:
                call(lib.tally_replica_name_claim, options.endpoint, self._claim)
            except TallyError as problem:
                raise type(problem)(f"{problem.why} (TALLY_REPLICA=NAME)") from None
            self._name = text(self._claim.text)
        options.name, options.renew_within_ms = chars(self._name, keep), round(self._renew_s * 1000)
        opened = ffi.new("struct tally_replica_modes **")
        call(lib.tally_replica_modes_open, options, opened)
        self._modes = opened[0]
        self._note()

    def _note(self) -> None:
        """Pass the mode to the library before the thread records it. It needs the lock."""
        self._outdated = True
        if self._modes is None:
            with contextlib.suppress(TallyError):  # the thread meets the failure, and logs it
                self._open_modes()
            return
        first = min(self._wanted or [self._unobserved])
        root = ffi.from_buffer("struct tally_hash[]", bytes.fromhex(first)) if first else ffi.NULL
        try:
            call(lib.tally_replica_modes_note, self._modes, self._mode, root)
        except (TallyError, OSError) as problem:
            log.warning("the mode is lost if this server ends before it is recorded: %s", problem)

    def _rest_s(self, settled: frozenset[str]) -> float | None:
        """Return the time after which an unchanged set is stated again, if it ever is.

        That renews the observations, and restores those that a server with this name has ended.
        """
        if not settled or self._elsewhere or not (self._states or self._is_joined):
            return None
        if self._logged and not self._limited:  # an expired delegation may be granted again
            return self._renew_s
        return min(REPEAT_S, float(lib.tally_replica_modes_repeat_ms(self._modes)) / 1000)

    def _has_replicas(self) -> bool:
        """Return True once the feature level allows more than the last call could record."""
        with contextlib.suppress(TallyError, OSError):
            level = self._ledger._ask(lambda status: status.feature_level, lib.tally_client_status)
            return bool(level >= REPLICAS_LEVEL)
        return False

    def _work(self) -> None:
        settled: frozenset[str] | None = None  # None while the ledger's state is unknown
        pause = RETRY_S
        while True:
            with self._changed:
                if settled is not None:
                    self._changed.wait_for(lambda: self._outdated, self._rest_s(settled))
                repeats, self._outdated = settled is not None and not self._outdated, False
                wanted, last = self._wanted or frozenset(), self._closed
                tolerated = self._tolerated
                missed, self._missed = self._missed, {}
                is_pending = self._modes and lib.tally_replica_modes_pending(self._modes)
            is_needless = not wanted and settled == wanted and not missed and not is_pending
            if not is_needless and not (repeats and self._limited and not self._has_replicas()):
                settled = wanted if self._catch_up(wanted, wanted & tolerated, missed) else None
            if last:
                break
            if settled is None:
                with self._changed:
                    self._changed.wait_for(lambda: self._closed, pause)
            pause = min(2 * pause, RETRY_S_MAX) if settled is None else RETRY_S
        lib.tally_replica_modes_close(self._modes or ffi.NULL)
        lib.tally_replica_name_release(self._claim)
        self._ledger.close()

    def _catch_up(
        self, roots: frozenset[str], tolerated: frozenset[str], missed: dict[str, bool]
    ) -> bool:
        """Record the missed artifacts that have gone, and then the set. False means try again."""
        gone = [root for root in missed if root not in roots]
        room = max(lib.TALLY_REPLICA_ROOTS_MAX - len(roots), 1)
        while gone:
            part = frozenset(gone[:room])
            if not self._attempt(roots | part, tolerated.union(filter(missed.get, part))):
                break
            missed = {root: flag for root, flag in missed.items() if root not in part}
            del gone[:room]
        if not gone and self._attempt(roots, tolerated):
            return True
        with self._changed:
            self._missed = missed | self._missed
        return False

    def _attempt(self, roots: frozenset[str], tolerated: frozenset[str]) -> bool:
        """Return False if the same set should be tried again."""
        try:
            self._limited = False
            if not self._confirm_environment():
                return True
            note, settled = self._record(roots, tolerates=bool(tolerated)), True
            self._limited, self._states = bool(note), True
            if note and tolerated:  # the feature level is too low, so nothing was recorded
                self._record(roots - tolerated, tolerates=False)
        except Exception as problem:
            note = f"cannot record what this server serves: {problem}"
            # A repetition cannot help, and the ledger records every denial.
            settled = isinstance(problem, DeniedError | InvalidError)
            if isinstance(problem, NotFoundError):  # a context's endpoint may be registered later
                settled = not self._is_joined
        if note and note != self._logged:
            log.warning("endpoint %s: %s", self._endpoint, note)
        self._logged = note
        return settled

    def _confirm_environment(self) -> bool:
        """Return False if the endpoint is not in the environment that the gate checks."""
        if self._unconfirmed is not None:
            keep: list[Any] = []
            names = chars(self._endpoint, keep), chars(self._unconfirmed, keep)
            try:
                with self._ledger._client() as client:
                    call(lib.tally_replica_confirm, client, *names)
            except MismatchError as mismatch:
                self._elsewhere = True
                lib.tally_replica_name_release(self._claim)
                say_unrecorded(mismatch.why)
            self._unconfirmed = None
        return not self._elsewhere

    def _record(self, roots: frozenset[str], *, tolerates: bool) -> str:
        keep: list[Any] = []
        replica = ffi.new("struct tally_replica *")
        replica.endpoint = chars(self._endpoint, keep)
        with self._changed:
            self._open_modes()
        hashes = ffi.from_buffer("struct tally_hash[]", bytes.fromhex("".join(roots)))
        gate = Gate(self._ledger._trust)
        replica.name, replica.signer = chars(self._name, keep), self._ledger._signers.opened().array
        replica.roots, replica.roots_count = hashes, len(roots)
        replica.trust, replica.trust_size = gate.struct.trust, gate.struct.trust_size
        result = ffi.new("struct tally_replica_result *")
        record = lib.tally_replica_record_gated
        with self._ledger._client() as client:
            call(record, client, replica, self._memory, self._modes, tolerates, result)
        return text(result.note)
