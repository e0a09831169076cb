"""Follows a yes until it ends; a wrapper of struct tally_watch."""

from __future__ import annotations

import atexit
import contextlib
import logging
import math
import os
import sys
import threading
import time
import weakref
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from . import _numbers
from ._assessment import Assessment
from ._calls import call, chars, closing, enter_network, error, text
from ._files import rereadable
from ._gate import milliseconds, warn_unverified
from ._present import refusal
from ._relay import BEAT_S, Relay, orphaned
from ._tally import ffi, lib
from .errors import InvalidError, TallyError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from datetime import timedelta

    from typing_extensions import Self

    from ._folder import Files
    from ._gate import Decision
    from ._ledger import Ledger
    from ._present import Answer
    from ._watch_replica import Observation

log = logging.getLogger("tally_ledger")
SLICE_S = 0.1  # of a wait in C, during which Python handles no signal
CLOSED = "the process that started it closed it"


class Watch:
    """Follows a yes until it ends. Create it with `Ledger.watch()`.

    A node reports a no as soon as it knows it, and the yes is verified again every few seconds at
    another node. A watch has its own thread and connections, and outlives its `Ledger`. It never
    resumes after a no.

    If the files in `folder` change, the watch checks the new ones. After a yes, it follows both
    answers, because the program may have loaded either. A change of `base` ends the watch.

    A forked process inherits the watch: `wait()`, a condition and `on_stop` work there too. The
    process that started the watch keeps following the yes. If it ends or closes the watch, the
    inherited ones end with `ForkedError`.

    Under the context of `tally join --endpoint`, the watches of a process record what it runs, as
    one replica. A watch's artifact stops counting when the watch ends or is closed.

    All threads may share a watch. As a context manager, it closes itself on exit. In a condition,
    it is true while `wait(0)` would return a yes, and false once it has ended or is closed.

    Attributes:
        folder: The folder to load: the one that was checked, or its copy.
        base: The same for the base model, or None if no folder of a base was checked.
    """

    def __init__(
        self,
        ledger: Ledger,
        yes: Decision,
        folder: str | os.PathLike[str],
        max_age: timedelta | None,
        files: Sequence[Files | None] = (None, None),
    ) -> None:
        """`files` are the artifact and the base, if the watch is to notice their changes."""
        enter_network()
        self.folder = self._name = folder
        self.base: str | os.PathLike[str] | None = None
        self._answer, self._gate = yes.answer, yes.gate
        self._end: TallyError | None = None
        self._assessment = Assessment()  # of the end
        self._no_size = 0  # the number of records that the no reflects
        self._lock = threading.RLock()  # held during a call of tally_watch_next()
        self._looked = -math.inf  # when such a call last returned
        self._process = os.getpid()
        self._max_age_s = max_age.total_seconds() if max_age else lib.TALLY_WATCH_MAX_AGE_MS / 1000
        self._on_stop: Callable[[TallyError], object] | None = None
        self._stopper: threading.Thread | None = None  # it calls on_stop
        self._relay: Relay | None = None  # from the first fork on
        self._observation: Observation | None = None
        self._inheritable = self._inherited = False
        self._in_helper = False  # multiprocessing has forked this process
        keep: list[Any] = []
        options, opened = ffi.new("struct tally_watch_options *"), ffi.new("struct tally_watch **")
        options.nodes = ledger._options(keep, fresh=True)[0]
        options.certificate = certificate = ledger._certificate(keep)
        keep.append(certificate)
        options.gate = yes.gate.struct[0]
        options.gate.max_age_ms = milliseconds(max_age) if max_age else 0
        for one, to in zip(files, (options.gate.artifact, options.gate.base), strict=True):
            if one is not None:
                one.fill(to, keep)
        trust_file = rereadable(yes.gate.trust_file)
        options.trust_file = chars(trust_file and os.path.abspath(trust_file), keep)  # noqa: PTH100
        call(lib.tally_watch_open, options, yes.result, opened)
        # The last reference closes it, so close() needs no lock and a signal handler may call it.
        self._handle = ffi.gc(opened[0], closing(lib.tally_watch_close))
        with _Forks.lock:
            _open.add(self)

    def __bool__(self) -> bool:
        try:
            return self.wait(0).approved
        except TallyError:
            return False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop watching. In this process, `on_stop` is not called, and `wait()` raises an error.

        That is `InvalidError`, unless the watch has already ended.
        """
        self._handle, self._inheritable = None, False
        _with_callback.discard(self)
        self._end_observation()

    def wait(self, timeout: float | None = None) -> Answer:
        """Wait until the artifact must stop, and raise the reason. Ctrl-C interrupts the wait.

        If the artifact may still run after `timeout` seconds, the method returns the current yes.
        `wait(0)` does not block, so a model server can call it for each request. **Stop the
        artifact after any `TallyError`.** Every later call raises the same error.

        Raises:
            RefusedError: The answer has turned to no, or is no for files that have changed.
            MismatchError: The files of the base have changed.
            DeadlineError: No node has confirmed the yes for `max_age`.
            AccessError: The nodes refuse the reader certificate.
            StaleError: The approval has expired, and no node has answered.
            ForkedError: The watch is inherited, and its process has ended or closed it.
        """
        if not self._inherited:
            enter_network()
        deadline = math.inf if timeout is None else time.monotonic() + _numbers.seconds(timeout)
        while True:
            left = max(0.0, min(SLICE_S, deadline - time.monotonic()))
            # Another thread may be waiting in C. It stores an end at once, so its yes counts.
            current = time.monotonic() - self._looked < 2 * SLICE_S
            notes = []
            try:  # Ctrl-C must not leave the lock held, even directly after acquire()
                if self._lock.acquire(timeout=left if current else max(left, 0.001)):
                    notes, current = self._next(left), True
            finally:
                with contextlib.suppress(RuntimeError):
                    self._lock.release()
            for note in notes:
                log.warning("%s: %s", self._name, note)
            closed = self._handle is None
            if self._end is not None:
                raise self._end.with_traceback(None)
            if closed:
                raise InvalidError("the watch is closed", "call watch() again")
            if current and time.monotonic() >= deadline:
                return self._answer

    def _next(self, seconds: float) -> list[str]:
        """Take the next change, and return what must be logged."""
        found, diag = ffi.new("struct tally_gate_result **"), ffi.new("struct tally_diag *")
        handle = self._handle
        if handle is None:
            return []
        if self._inherited:
            self._next_inherited(seconds)
            return []
        try:
            code = lib.tally_watch_next(handle, math.ceil(seconds * 1000), found, diag)
            if code != lib.TALLY_OK or found[0]:
                assessment = Assessment().struct()
                lib.tally_watch_assess(handle, assessment)
                self._assessment = Assessment.copy_of(assessment)
        finally:
            del handle  # a traceback must not keep the watch open
        notes = [text(diag.text)] if text(diag.text) else []
        if code != lib.TALLY_OK:
            self._end, notes = error(code, f"{self._name}: {text(diag.text)}"), []
        elif found[0]:
            notes += self._take(ffi.gc(found[0], lib.tally_gate_result_free))
        if self._end is not None:
            self._handle = None
            self._end_observation()
        self._looked = time.monotonic()
        return notes

    def _next_inherited(self, seconds: float) -> None:
        relay = self._relay
        end = relay.wait(seconds) if relay else orphaned(self._name, "it has inherited no pipe")
        if end is not None and self._handle is not None:
            self._end, self._handle = end, None
        self._looked = time.monotonic()

    def _take(self, result: Any) -> list[str]:
        before = self._answer
        answer = replace(self._gate.answer_of(result), ignored=before.ignored)
        if not answer.approved:
            self._no_size = result.answer.check.size
            self._end = refusal(self._name, answer)
            return []
        self._answer = answer
        if self._observation is not None:
            self._observation.add(answer.manifest_root)
        if not answer.verified:
            warn_unverified(answer.unverified)
        return [one.text for one in answer.warnings if one not in before.warnings]

    def _record_with(self, observation: Observation | None) -> None:
        self._observation = observation
        if observation is not None:
            observation.add(self._answer.manifest_root)  # the files may have changed already
            weakref.finalize(self, observation.end)

    def _end_observation(self) -> None:
        if self._observation is not None:
            self._observation.end()

    def _hand_over(self, on_stop: Callable[[TallyError], object] | None) -> None:
        """Make this the watch of an application, which forked processes inherit."""
        self._on_stop, self._inheritable = on_stop, True
        self._start_stopper()

    def _start_stopper(self) -> None:
        if self._on_stop is not None:
            _with_callback.add(self)
            self._stopper = threading.Thread(target=self._stop, name="tally-watch", daemon=True)
            self._stopper.start()

    def _lasts(self, timeout: float | None) -> bool:
        """Wait like `wait()`, but raise nothing. A fault ends the watch."""
        try:
            return self.wait(timeout).approved
        except BaseException as problem:
            if self._handle is not None and self._end is None:
                self._end = TallyError(f"{self._name}: the watch has failed: {problem!r}")
                self._handle = None
                self._end_observation()
            return False

    def _stop(self) -> None:
        self._lasts(None)
        if self._in_helper and str(self._end) == str(orphaned(self._name, CLOSED)):
            return  # a data loader or a pool may outlive the model
        if self._end is not None and self._on_stop is not None:
            try:
                self._on_stop(self._end)
            except SystemExit:  # Python reports every other exception of a thread
                log.error("sys.exit() in on_stop does not end the process: %s", self._end)

    def _before_fork(self) -> None:
        if self._relay is None and self._handle is not None and not self._inherited:
            relay = Relay(self._name, self._max_age_s)
            threading.Thread(
                target=self._tell, args=[relay], name="tally-relay", daemon=True
            ).start()
            self._relay = relay

    def _tell(self, relay: Relay) -> None:
        """Follow the watch for the forked processes, even if this one never looks at it."""
        while self._lasts(BEAT_S):
            relay.beat()
        relay.announce(self._end or orphaned(self._name, CLOSED))

    def _after_fork(self) -> None:
        self._lock, self._looked = threading.RLock(), -math.inf
        if self._relay is not None:
            self._relay.close_writer()
        if self._inheritable:
            self._inherited, self._in_helper = True, _Forks.helps
            if self._stopper is not threading.current_thread():  # or on_stop would fork for ever
                self._start_stopper()


_open: weakref.WeakSet[Watch] = weakref.WeakSet()
# These stay until close(), so that a worker that is forked after the end is stopped too.
_with_callback: set[Watch] = set()


class _Forks:
    """The handlers of a fork. The lock protects `_open`, and is held during the fork."""

    lock = threading.RLock()
    executes = False  # the child is about to execute another program
    helps = False  # the child belongs to multiprocessing

    @classmethod
    def before(cls) -> None:
        cls.lock.acquire()
        caller = sys._getframe().f_back
        module = caller.f_globals.get("__name__") if caller else None
        cls.executes, cls.helps = module == "subprocess", module == "multiprocessing.popen_fork"
        for watch in list(_open):
            if watch._inheritable and not cls.executes:
                with contextlib.suppress(OSError, RuntimeError):  # the child's watch then ends
                    watch._before_fork()

    @classmethod
    def in_parent(cls) -> None:
        cls.executes = cls.helps = False
        cls.lock.release()

    @classmethod
    def in_child(cls) -> None:
        cls.lock = threading.RLock()
        for watch in [] if cls.executes else list(_open):
            try:
                watch._after_fork()
            except RuntimeError as problem:  # noqa: PERF203
                watch._end = orphaned(watch._name, f"its thread cannot start ({problem})")
                watch._stop()


os.register_at_fork(
    before=_Forks.before, after_in_parent=_Forks.in_parent, after_in_child=_Forks.in_child
)


@atexit.register
def _close_all() -> None:
    """End the library's threads before the process frees what they use."""
    with _Forks.lock:
        watches = [watch for watch in _open if watch._process == os.getpid()]
    util = sys.modules.get("multiprocessing.util")
    if util and not util.is_exiting() and any(watch._relay for watch in watches):
        util.Finalize(None, _close_all, exitpriority=-1)  # after it has waited for its children
        return
    for watch in watches:
        watch.close()
    for watch in watches:
        with watch._lock:  # a daemon thread may hold the last reference
            pass
