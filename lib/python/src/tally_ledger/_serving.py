"""Decides what a long-running model server may serve. It does not depend on any one server.

Every answer is a lease that expires by itself, so neither an outage nor a fault in a thread can
keep a revoked artifact in service. A watch extends the lease of a yes, and ends it at the first no.
A thread repeats the questions that no watch follows, and begins each round at another node.
"""

from __future__ import annotations

import contextlib
import logging
import math
import os
import threading
import time
import weakref
from dataclasses import dataclass, replace
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from . import _gate, _scratch
from ._calls import setting, waits
from ._folder import Files, manifests
from ._ledger import connect
from ._present import Question, is_root, refusal
from ._watch import Watch
from .errors import (
    AbsentError,
    AccessError,
    BlockedError,
    DeadlineError,
    InvalidError,
    MismatchError,
    TallyError,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ._gate import Decision
    from ._present import Answer
    from ._replica import Replica

log = logging.getLogger("tally_ledger")
COPIES = "tally-adapters-"
RENEWALS = 4  # for each lease, so that one failed renewal does not interrupt the service
RENEW_S_MAX = 5.0  # between two questions about an artifact that has no watch, like a watch's turn
REPLAY_S = 15 * 60  # how long a node can repeat a proof: its maximum age, and the clock skew
LOOK_S = 0.25  # how soon an idle server logs and records the end of a watch
WATCHES_MAX = 64  # each has a thread and connections
TIMEOUT_S = 5.0
UNITS = {"s": 1, "m": 60, "h": 3600, "d": 86400}
EXPIRED = (
    "the last positive answer has expired and the ledger has not renewed it; restore the "
    "connection to the ledger, or set TALLY_CACHE to serve during an outage"
)


def seconds(name: str) -> float | None:
    """Read a duration such as 30s or 12h from the environment. The default unit is the second."""
    value = setting(name)
    if value is None:
        return None
    try:
        number = float(value[:-1]) * UNITS[value[-1]] if value[-1] in UNITS else float(value)
    except ValueError:
        number = math.nan
    if not 1 <= number <= 3650 * UNITS["d"]:
        raise InvalidError(
            f"{name} is '{value}', which is not a duration from one second to ten years",
            "write it like 30s, 5m or 12h",
        )
    return number


@dataclass(frozen=True)
class Settings:
    """The settings of a gate. Durations are in seconds."""

    environment: str
    stop_within: float = 60.0
    cache: str | None = None
    max_age: float | None = None
    require_approved_model: bool = False
    endpoint: str | None = None
    replica: str | None = None

    @classmethod
    def read(cls, environment: str) -> Settings:
        cache, max_age = setting("TALLY_CACHE"), seconds("TALLY_MAX_AGE")
        if (cache is None) != (max_age is None):
            raise InvalidError(
                "only one of TALLY_CACHE and TALLY_MAX_AGE is set", "set both, or neither"
            )
        required = setting("TALLY_REQUIRE_APPROVED_MODEL") or "0"
        if required not in ("0", "1"):
            raise InvalidError(f"TALLY_REQUIRE_APPROVED_MODEL is '{required}'", "set it to 0 or 1")
        stop_within = seconds("TALLY_STOP_WITHIN") or cls.stop_within
        place = setting("TALLY_ENDPOINT"), setting("TALLY_REPLICA")
        return cls(environment, stop_within, cache, max_age, required == "1", *place)


@dataclass(frozen=True)
class Moment:
    """A time on two clocks: one can be set back, and the other stops during a suspension."""

    steady: float
    wall: float

    @classmethod
    def now(cls) -> Moment:
        return cls(time.monotonic(), time.time())

    def elapsed(self) -> float:
        now = self.now()
        return max(now.steady - self.steady, now.wall - self.wall)


@dataclass(frozen=True)
class Lease:
    """An answer, the time at which it was requested, and the seconds for which a yes holds.

    With a watch, the yes holds for as long as the watch says so.
    """

    asked: Moment
    length: float
    refused: TallyError | None
    approved: bool = False  # False for a base that is served without an approval
    root: str = ""
    size: int = 0  # the number of records that the answer reflects
    watch: Watch | None = None


@dataclass(eq=False)
class Artifact:
    """An artifact that a gate follows: an adapter's private copy, or the served model."""

    path: str
    candidates: Sequence[Files]
    lease: Lease
    ended: Callable[[Artifact, Lease, TallyError], None]  # replaces a lease whose watch has ended
    loaded: bool = True
    newest_no: Lease | None = None

    def is_outdated(self, lease: Lease) -> bool:
        """Return True if a recent no reflects more records than this answer."""
        no = self.newest_no
        return no is not None and lease.size < no.size and no.asked.elapsed() < REPLAY_S

    def refusal(self) -> str | None:
        """Return why the artifact may not be served at this moment, or None. It asks no node."""
        lease = self.lease
        if lease.watch is not None:
            try:
                until = lease.watch.wait(0).valid_until
            except TallyError as end:
                self.ended(self, lease, end)
                return str(end) if self.lease is lease else self.refusal()
            return EXPIRED if until and until.timestamp() <= Moment.now().wall else None
        if lease.refused is not None:
            return str(lease.refused)
        return EXPIRED if lease.asked.elapsed() >= lease.length else None


@waits
def candidates_of(folder_or_root: str) -> list[Files]:
    """Return the forms in which a folder may have been registered."""
    if is_root(folder_or_root):
        return [Files(folder_or_root.lower())]
    return [Files.of(manifest) for manifest in manifests(folder_or_root, for_gate=True)]


def roots_of(folder_or_root: str) -> list[str]:
    return [files.root for files in candidates_of(folder_or_root)]


def file_states(folder: str) -> dict[str, tuple[int, ...]]:
    """Return a value that changes when a file in the folder is written, replaced or added."""
    paths = (Path(top, name) for top, _, names in os.walk(folder) for name in names)
    states = {str(path): path.stat() for path in paths}
    return {path: (s.st_ino, s.st_size, s.st_mtime_ns, s.st_ctime_ns) for path, s in states.items()}


def verify_copy(path: str) -> None:
    """Raise an error unless the folder is an unchanged copy from `Gate.admit()`.

    The function does not use the network, so a forked process may call it.
    """
    copy = Path(path)
    if not copy.parent.name.startswith(COPIES):
        raise InvalidError(
            f"the adapter {path} was not checked against the ledger",
            "load it through the engine, and set the TALLY_ variables in every process",
        )
    if not copy.is_dir():
        raise InvalidError(
            f"the checked copy {path} does not exist on this host",
            "set TMPDIR to a folder that all workers share and that nothing cleans",
        )
    if copy.name not in roots_of(path):
        raise MismatchError(
            f"the copy {path} has changed since it was checked",
            "let only the server write to TMPDIR, and restart the server",
        )


def _is_unknown(answer: Answer) -> bool:
    return answer.code == AbsentError.code


class Gate:
    """Admits approved adapters for one base model, and keeps their leases.

    All threads may share a gate. It belongs to the process that first asks the ledger through it.
    """

    def __init__(self, settings: Settings, bases: Sequence[Files] = ()) -> None:
        """The adapters must be approved on one of `bases`, or on any base if it is empty."""
        self.settings, self._bases = settings, bases
        self._ledger = connect(timeout=min(TIMEOUT_S, settings.stop_within / RENEWALS))
        self._new_gate()  # reports a missing trust file at start-up
        self._copies, lock = _scratch.new_folder(COPIES)
        self._remove_copies = weakref.finalize(
            self, _scratch.remove, self._copies, lock, os.getpid()
        )
        self._adapters: dict[str, Artifact] = {}  # by manifest root
        self._model: Artifact | None = None
        self._unregistered_model = False
        self._watching = False
        self._replica: Replica | None = None
        self._lock, self._copying = threading.Lock(), threading.Lock()
        self._ending = threading.Lock()
        self._closed, self._due = threading.Event(), threading.Event()

    def close(self) -> None:
        """Stop following the answers, record the stop, and delete the copies."""
        with self._lock:
            self._closed.set()
        self._due.set()
        for artifact in self._artifacts():
            if artifact.lease.watch is not None:
                artifact.lease.watch.close()
        if self._replica is not None:
            self._replica.close()
        self._remove_copies()

    def _artifacts(self) -> list[Artifact]:
        return [*self._adapters.copy().values(), *filter(None, [self._model])]

    def _new_gate(self) -> _gate.Gate:
        max_age = self.settings.max_age
        return _gate.Gate(None, self.settings.cache, timedelta(0, max_age) if max_age else None)

    def _answer(self, files: Files, gate: _gate.Gate, *, is_model: bool) -> Decision:
        permits = _is_unknown if is_model and self._unregistered_model else None
        bases: Sequence[Files | None] = [None] if is_model or not self._bases else self._bases
        for base in bases:
            question = Question(environment=self.settings.environment, strict=False)
            decision = self._ledger._answer(gate, question.about(files, base), permits)
            if decision.answer.reason != "other_base":
                return decision
        return self._ledger._explain_base(decision, bases[0])

    def _ask(
        self, name: str, candidates: Sequence[Files], gate: _gate.Gate, *, is_model: bool = False
    ) -> tuple[Lease, Decision]:
        asked = Moment.now()
        for files in candidates:
            decision = self._answer(files, gate, is_model=is_model)
            if not _is_unknown(decision.answer):
                break
        answer, length = decision.answer, self.settings.stop_within
        if answer.valid_until is not None:
            length = min(length, answer.valid_until.timestamp() - asked.wall)
        if answer.cached and answer.age is not None:
            length = min(length, (self.settings.max_age or 0) - answer.age.total_seconds())
        refused = None if answer.approved else refusal(name, answer)
        if is_model and self._unregistered_model and _is_unknown(answer):
            refused = self._stopped_base()
        if refused is not None:  # it overrules every yes that was requested before it arrived
            asked = Moment.now()
        size = decision.result.answer.check.size
        return Lease(asked, length, refused, answer.approved, files.root, size), decision

    def _update(self, artifact: Artifact, lease: Lease) -> None:
        with self._lock:  # neither a slow yes nor a repeated one may replace a later no
            before, outdated = artifact.lease, artifact.is_outdated(lease)
            late = lease.refused is None and (outdated or lease.asked.steady < before.asked.steady)
            if lease.refused is not None and not outdated:
                artifact.newest_no = lease
            if late or (lease.watch is not None and self._closed.is_set()):
                before, lease = lease, before
            artifact.lease = lease
        if before.watch is not None:
            before.watch.close()
        if not late and lease.refused is not None and str(lease.refused) != str(before.refused):
            log.error("refusing to serve %s", lease.refused)

    def _follow(self, artifact: Artifact, lease: Lease, decision: Decision) -> None:
        """Update the lease, and let a watch follow it if it is a node's yes."""
        if lease.approved and artifact.loaded:
            if artifact.lease.watch is not None:
                return  # it may have seen a later no
            watches = sum(one.lease.watch is not None for one in self._artifacts())
            # A watch starts a full lease, so an answer that was slow to arrive gets none.
            fresh = not decision.answer.cached and lease.asked.elapsed() < lease.length / RENEWALS
            if self._watching and fresh and watches < WATCHES_MAX:
                span = timedelta(0, self.settings.stop_within)
                try:
                    lease = replace(lease, watch=Watch(self._ledger, decision, artifact.path, span))
                except TallyError as problem:
                    log.warning("cannot watch %s, so it is polled: %s", artifact.path, problem)
        self._update(artifact, lease)

    def _ended(self, artifact: Artifact, lease: Lease, end: TallyError) -> None:
        """Replace the lease of a watch with its no, or with the cache's answer in an outage."""
        with self._ending:
            if artifact.lease is not lease or self._closed.is_set():
                return
            if isinstance(end, DeadlineError) and self.settings.cache is None:
                end = TallyError(f"{artifact.path}: {EXPIRED}")
            size = 0 if lease.watch is None else lease.watch._no_size
            after = Lease(Moment.now(), 0, end, size=size)
            if isinstance(end, DeadlineError):
                with contextlib.suppress(TallyError, OSError):
                    gate, is_model = self._new_gate().offline(), artifact is self._model
                    after, _ = self._ask(
                        artifact.path, artifact.candidates, gate, is_model=is_model
                    )
            self._update(artifact, after)
        self._due.set()  # the cause may be the base, which has no watch unless it is a version

    @waits
    def admit(self, folder: str, *, copy: bool = True) -> Artifact:
        """Check an adapter and return its private copy, or raise `TallyError` or `OSError`.

        Folders with the same files share one copy. With `copy=False`, the method only checks.
        """
        if not Path(folder, "adapter_config.json").is_file():  # hash no arbitrary folder
            raise InvalidError(
                f"{folder} is not an adapter, because it has no adapter_config.json",
                "name the folder that contains that file",
            )
        found = [Files.of(one, copied=True) for one in manifests(folder, for_gate=True)]
        lease, decision = self._ask(folder, found, self._new_gate())
        files = next(one for one in found if one.root == lease.root)
        known = self._adapters.get(files.root)
        if lease.refused is not None:
            if known is not None:
                self._update(known, lease)
            raise lease.refused
        if not copy:
            return Artifact(folder, [files], lease, self._ended)
        for warning in decision.answer.warnings:
            log.warning("%s: %s", folder, warning.text)
        with self._copying:
            if files.root not in self._adapters:
                assert files.manifest
                files.directory = path = str(Path(self._copies, files.root))
                files.manifest.copy(path)
                self._adapters[files.root] = Artifact(path, [files], lease, self._ended)
        adapter = self._adapters[files.root]
        adapter.loaded = True
        self._follow(adapter, lease, decision)
        return adapter

    @waits
    def admit_model(self, name: str, *, as_base: bool) -> Artifact:
        """Watch the served model itself. The result's `refusal()` gives the answer.

        The ledger approves versions and not bases, so with `as_base` a model that is not a
        registered version may be served, unless a finding stops it or the settings require an
        approval. Without `as_base` the server has nothing else to serve, so a refusal is raised.
        Adapters follow their own answers, which cover the findings against their base.
        """
        self._unregistered_model = as_base and not self.settings.require_approved_model
        unanswered = TallyError(f"{name}: the ledger has not answered", "check TALLY_CLUSTER")
        lease = Lease(Moment.now(), 0, unanswered)
        self._model = Artifact(name, self._bases, lease, self._ended)
        problem = self._renew(self._model, self._new_gate())
        if problem is not None and not problem.retry:
            named = TallyError(f"{name}: {problem.why}", problem.remedy)
            self._update(self._model, replace(lease, refused=named if as_base else problem))
        refused = self._model.lease.refused
        if refused is not None and not as_base:
            raise refused
        return self._model

    def _stopped_base(self) -> TallyError | None:
        """Return an adapter's refusal that must be due to the base.

        Below feature level 4, the answer for a base is `unknown` even if the base is revoked.
        """
        for adapter in self._adapters.copy().values():
            refused = adapter.lease.refused
            answer = refused.answer if isinstance(refused, BlockedError) else None
            if answer is not None and answer.reason in ("input_revoked", "input_quarantined"):
                others = (one for one in answer.inputs if one != answer.base)
                if all(one.subject.startswith("dataset/") for one in others):
                    return refused
        return None

    def _renew(self, artifact: Artifact, gate: _gate.Gate) -> TallyError | None:
        """Ask about an artifact again, and return the error if there is no answer."""
        try:
            is_model = artifact is self._model
            lease, decision = self._ask(artifact.path, artifact.candidates, gate, is_model=is_model)
        except TallyError as problem:
            log.warning("cannot check %s against the ledger: %s", artifact.path, problem)
            if isinstance(problem, AccessError):  # the rest of a lease covers only an outage
                self._update(artifact, Lease(Moment.now(), 0, problem, size=artifact.lease.size))
            return problem
        self._follow(artifact, lease, decision)
        return None

    def renew(self) -> None:
        """Ask about every artifact that has no watch. A lease that gets no answer runs out."""
        gate = None
        for artifact in self._artifacts():
            if artifact.lease.watch is None or not artifact.loaded:
                if gate is None:
                    self._ledger._next_node()
                # After a cached answer, the rest of the round does not wait again.
                gate = gate if gate and gate.in_outage() else self._new_gate()
                self._renew(artifact, gate)

    def watch(self) -> None:
        """Follow the answers that arrive from now on, until `close()`."""
        self._watching = True
        interval = min(self.settings.stop_within / RENEWALS, RENEW_S_MAX)
        began = time.monotonic()

        def renew() -> None:
            nonlocal began
            self._due.wait(began + interval - time.monotonic())  # a slow node delays no round twice
            self._due.clear()
            began = time.monotonic()
            if not self._closed.is_set():
                self.renew()

        def look() -> None:
            if not self._closed.wait(LOOK_S):
                self._look()

        def repeat(step: Callable[[], None]) -> None:
            while not self._closed.is_set():
                try:
                    step()
                except Exception:  # noqa: PERF203
                    log.exception("cannot renew the ledger's answers")

        for step in (renew, look):
            threading.Thread(target=repeat, args=[step], name="tally-gate", daemon=True).start()

    def record_with(self, replica: Replica) -> None:
        """Record the approved artifacts that are served, from now until `close()`."""
        self._replica = replica

    def _look(self) -> None:
        """Notice the ends of watches while no request does, and state what is served."""
        served = [one for one in self._artifacts() if one.refusal() is None and one.loaded]
        if self._replica is not None:
            self._replica.serves(one.lease.root for one in served if one.lease.approved)
