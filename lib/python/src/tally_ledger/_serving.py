"""Decides what a long-running model server may serve. It does not depend on any one server.

Every answer is a lease that expires by itself, so neither an outage nor a fault in a thread can
keep a revoked artifact in service. A watch extends the lease of a yes, and ends it at the first no.
A thread repeats the questions that no watch follows, and begins each round at another node.
An artifact without a valid lease is served only while the enforcement mode tolerates that.

Adapters are loaded from private copies. The served model is loaded in place, so another thread
notices when its folder changes. The model then also needs a lease for the new files.
"""

from __future__ import annotations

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
from ._assessment import Assessment
from ._calls import setting, waits
from ._changes import CHANGES_S, Changes
from ._durations import renewal_interval, seconds
from ._enforcement import FAILURE, Enforcement, explained, first_match
from ._folder import Files, manifests
from ._ledger import connect
from ._present import Question, is_root, refusal
from ._tally import lib
from ._watch import Watch
from ._weights import ask_about_weights, is_stop, is_unfamiliar, recall_stop, store_stop
from .errors import (
    AbsentError,
    AccessError,
    BlockedError,
    DeadlineError,
    InvalidError,
    MismatchError,
    RefusedError,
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
OUTAGE_S = 15.0  # how long further questions rely on one that has waited for an outage
EXPIRED = (
    "the last positive answer has expired and the ledger has not renewed it; restore the "
    "connection to the ledger, or set TALLY_CACHE to serve during an outage"
)


def cache_settings() -> tuple[str | None, float | None]:
    """Read the folder of the proof cache, and its maximum age."""
    cache, max_age = setting("TALLY_CACHE"), seconds("TALLY_MAX_AGE")
    if (cache is None) != (max_age is None):
        raise InvalidError(
            "only one of TALLY_CACHE and TALLY_MAX_AGE is set", "set both, or neither"
        )
    return cache, max_age


def _flag(name: str) -> bool:
    value = setting(name) or "0"
    if value not in ("0", "1"):
        raise InvalidError(f"{name} is '{value}'", "set it to 0 or 1")
    return value == "1"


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
    observe_tolerated: bool = False
    renew_within: float | None = None

    @classmethod
    def read(cls, environment: str) -> Settings:
        required, observe = _flag("TALLY_REQUIRE_APPROVED_MODEL"), _flag("TALLY_OBSERVE_TOLERATED")
        stop_within = seconds("TALLY_STOP_WITHIN") or cls.stop_within
        place = setting("TALLY_ENDPOINT"), setting("TALLY_REPLICA")
        renew = renewal_interval()
        return cls(environment, stop_within, *cache_settings(), required, *place, observe, renew)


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
    assessment: Assessment = FAILURE  # it applies to a refusal, and after the end of a yes


def lease_length(answer: Answer, asked: Moment, length: float, max_age: float | None) -> float:
    """Shorten a lease to the expiry of the yes, and to the maximum age of a cached answer."""
    if answer.valid_until is not None:
        length = min(length, answer.valid_until.timestamp() - asked.wall)
    if answer.cached and answer.age is not None:
        length = min(length, (max_age or 0) - answer.age.total_seconds())
    return length


@dataclass(eq=False)
class Artifact:
    """An artifact that a gate follows: an adapter's private copy, or the served model."""

    path: str
    candidates: Sequence[Files]
    lease: Lease
    gate: Gate
    loaded: bool = True
    admitted: bool = False  # its first question has ended
    newest_no: Lease | None = None
    known: Assessment = FAILURE  # from the lease, and from the failed questions since
    trouble: Exception | None = None  # the error of the last of those
    root: str = ""  # of the candidate that the ledger knows, if any
    source: str = ""  # the folder that was copied
    is_model: bool = False
    replacement: Artifact | None = None  # the other files that the model's folder now has

    def is_outdated(self, lease: Lease) -> bool:
        """Return True if a recent no reflects more records than this answer."""
        no = self.newest_no
        return no is not None and lease.size < no.size and no.asked.elapsed() < REPLAY_S

    def refusal(self) -> str | None:
        """Return why the artifact may not be served at this moment, or None. It asks no node."""
        replacement = self.replacement
        return self._own_refusal() or (replacement.refusal() if replacement else None)

    def _own_refusal(self) -> str | None:
        why, fault, enforcement = self.objection(), self.gate.fault, self.gate.enforcement
        if fault is not None:
            return None if enforcement.tolerates(str(fault), fault) else str(fault)
        if why is None:
            enforcement.settle(self)
            return None
        cause = explained(self.source or self.path, self.trouble or why, self.known)
        if enforcement.tolerates(self, cause, self.known):
            return None
        return cause if self.trouble and self.known.is_no else why

    def objection(self) -> str | None:
        """Return why the lease does not hold, whatever the mode."""
        lease = self.lease
        if lease.watch is not None:
            try:
                until = lease.watch.wait(0).valid_until
            except TallyError as end:
                self.gate._ended(self, lease, end)
                return str(end) if self.lease is lease else self.objection()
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


def is_copy(path: str) -> bool:
    return Path(path).parent.name.startswith(COPIES)


def verify_copy(path: str) -> None:
    """Raise an error unless the folder is an unchanged copy from `Gate.admit()`.

    The function does not use the network, so a forked process may call it.
    """
    copy = Path(path)
    if not is_copy(path):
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


def _unanswered(name: str) -> Lease:
    why = TallyError(f"{name}: the ledger has not answered", "check TALLY_CLUSTER")
    return Lease(Moment.now(), 0, why)


def _as_error(problem: Exception) -> TallyError:
    return problem if isinstance(problem, TallyError) else TallyError(str(problem))


class Gate:
    """Admits approved adapters for one base model, and keeps their leases.

    All threads may share a gate. It belongs to the process that first asks the ledger through it.
    """

    def __init__(self, settings: Settings, bases: Sequence[Files] = ()) -> None:
        """The adapters must be approved on one of `bases`, or on any base if it is empty."""
        self.settings, self._bases = settings, bases
        self._ledger = connect(timeout=min(TIMEOUT_S, settings.stop_within / RENEWALS))
        self.enforcement = Enforcement(settings.cache, settings.max_age)
        self.fault: Exception | None = None  # why no answer covers the weights that are loaded
        self._outage_until = -math.inf  # a question has just waited for an outage that is tolerated
        self._observed: set[str] = set()
        try:
            if (gate := self._new_gate()).lacks_trust():  # it also reports a missing file
                raise gate.untrusting()
        except (TallyError, OSError) as problem:
            self.enforcement.demand(problem)
        self._copies, lock = _scratch.new_folder(COPIES)
        self._remove_copies = weakref.finalize(
            self, _scratch.remove, self._copies, lock, os.getpid()
        )
        self._adapters: dict[str, Artifact] = {}  # by manifest root
        self._model: Artifact | None = None
        self._changes: Changes | None = None  # of its folder, unless that cannot be read
        self._unregistered_model = False
        self._watching = False
        self._replica: Replica | None = None
        self._unobserved = ""  # see Replica.serves()
        self._lock, self._copying = threading.Lock(), threading.Lock()
        self._ending, self._looking = threading.Lock(), threading.Lock()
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
        models = self._model, self._model and self._model.replacement
        return [*self._adapters.copy().values(), *filter(None, models)]

    def distrust(self, fault: Exception) -> None:
        """Raise the fault, unless the mode tolerates it. It then applies to every later request."""
        self.enforcement.demand(fault)
        self.fault = fault

    def _new_gate(self, *, patient: bool = True) -> _gate.Gate:
        """Unless it is `patient`, the gate does not wait again for an outage that is tolerated."""
        waits = patient or time.monotonic() >= self._outage_until
        return self.enforcement.gate(
            lib.TALLY_CACHE_FALLBACK if waits else lib.TALLY_CACHE_NO_QUORUM
        )

    def _answer(self, files: Files, gate: _gate.Gate, *, is_model: bool) -> Decision:
        permits = _is_unknown if is_model and self._unregistered_model else None
        bases: Sequence[Files | None] = [None] if is_model or not self._bases else self._bases

        def ask(base: Files | None) -> Decision:
            question = Question(environment=self.settings.environment, strict=False)
            waited, known = not gate.in_outage(), FAILURE
            try:
                return self._ledger._answer(gate, question.about(files, base), permits)
            except TallyError as problem:
                known = Assessment.of(problem).accepted()
                raise
            finally:
                if waited:
                    skips = known.is_outage and self.enforcement.would_tolerate(known)
                    self._outage_until = time.monotonic() + OUTAGE_S if skips else -math.inf

        return self._ledger._explain_base(first_match(bases, ask, "other_base"), bases[0])

    def _ask(
        self, name: str, candidates: Sequence[Files], gate: _gate.Gate, *, is_model: bool = False
    ) -> tuple[Lease, Decision]:
        asked, tried = Moment.now(), []
        may_be_unknown = is_model and self._unregistered_model

        def ask(files: Files) -> Decision:
            tried.append(files)
            return self._answer(files, gate, is_model=is_model)

        try:
            decision = first_match(candidates, ask, "unknown")
        except TallyError as problem:
            known = Assessment.of(problem)
            if may_be_unknown and known.reason == "unknown" and self._stopped_base() is None:
                known.accepted().changed(size=0).mark(problem)
            if tried and known.reason != "unknown":  # the candidate that the assessment is about
                vars(problem)["_root"] = tried[-1].root
            if is_unfamiliar(Assessment.of(problem)):
                self._recall_stop(candidates, problem, is_model=is_model)
            raise
        answer, known, decisions = decision.answer, decision.assessment, [decision]
        refused = None if answer.approved else refusal(name, answer)
        store_stop(self._ledger, decision, self.settings.environment, candidates)
        if may_be_unknown and _is_unknown(answer):
            decisions += ask_about_weights(
                self._ledger, gate, self.settings.environment, candidates
            )
            if is_stop((last := decisions[-1]).answer):
                refused, known = refusal(f"the weights of {name}", last.answer), last.assessment
                decisions = [last]
            elif (refused := self._stopped_base()) is None and known.reason == "unknown":
                known = known.accepted()
        limits = asked, self.settings.stop_within, self.settings.max_age
        length = min(lease_length(one.answer, *limits) for one in decisions)
        size = min(one.result.answer.check.size for one in decisions)
        if refused is not None:  # it overrules every yes that was requested before it arrived
            asked = Moment.now()
        root = tried[0 if _is_unknown(answer) else -1].root
        return Lease(asked, length, refused, answer.approved, root, size, None, known), decision

    def _recall_stop(
        self, candidates: Sequence[Files], outage: TallyError, *, is_model: bool
    ) -> None:
        """Keep an edited copy of something that is stopped from failing open."""
        polls = is_model and self._unregistered_model  # an adapter's caller is waiting
        gate = self.enforcement.gate(
            lib.TALLY_CACHE_NO_QUORUM if polls else lib.TALLY_CACHE_OFFLINE
        )
        folders = candidates if is_model else [*candidates, *self._bases]
        recall_stop(self._ledger, gate, self.settings.environment, folders, outage)

    def _update(self, artifact: Artifact, lease: Lease) -> None:
        with self._lock:  # neither a slow yes nor a repeated one may replace a later no
            before, outdated = artifact.lease, artifact.is_outdated(lease)
            late = lease.refused is None and (outdated or lease.asked.steady < before.asked.steady)
            if lease.refused is not None and not outdated:
                artifact.newest_no = lease
            if late or (lease.watch is not None and self._closed.is_set()):
                before, lease = lease, before
            elif lease.refused is None:
                artifact.known, artifact.trouble = lease.assessment, None
            else:
                artifact.known, artifact.trouble = self._then(artifact, lease.assessment), None
            artifact.root = lease.root or artifact.root
            artifact.lease = lease
        if before.watch is not None:
            before.watch.close()
        is_news = (
            not late and lease.refused is not None and str(lease.refused) != str(before.refused)
        )
        if is_news and not self.enforcement.would_tolerate(artifact.known):
            log.error("refusing to serve %s", lease.refused)

    def _then(self, artifact: Artifact, latest: Assessment) -> Assessment:
        return artifact.known.then(latest, self.settings.stop_within)

    def _failed(self, artifact: Artifact, problem: Exception) -> None:
        """Take note of a question without an answer. A watch makes its own assessment."""
        with self._lock:
            if artifact.lease.watch is None:
                artifact.known = self._then(artifact, Assessment.of(problem))
                artifact.trouble = problem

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
            assert lease.watch is not None
            known = lease.watch._assessment
            self.enforcement.note_watch(known)
            after = Lease(Moment.now(), 0, end, size=lease.watch._no_size, assessment=known)
            if isinstance(end, DeadlineError):
                try:
                    gate = self.enforcement.gate(lib.TALLY_CACHE_OFFLINE)
                    after, _ = self._ask(
                        artifact.path, artifact.candidates, gate, is_model=artifact.is_model
                    )
                except (TallyError, OSError) as problem:
                    after = replace(after, assessment=Assessment.of(problem))
                if not known.may_fail_open:  # the cache cannot know that this is no outage
                    after = replace(after, assessment=known)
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
        try:
            found = [Files.of(one, copied=True) for one in manifests(folder, for_gate=True)]
        except (TallyError, OSError) as problem:
            return self._unchecked(folder, problem)
        known = next(filter(None, (self._adapters.get(one.root) for one in found)), None)
        if known and self._watching and known.trouble and known.objection() and not known.refusal():
            known.loaded |= copy  # the thread keeps asking, so the caller need not wait again
            return known
        lease, decision = self._first_lease(folder, found, known)
        if not copy:
            return Artifact(folder, found, lease, self)
        files = next((one for one in found if one.root == lease.root), found[0])
        try:
            adapter = known if known and decision is None else self._copy(folder, files, lease)
        except (TallyError, OSError) as problem:
            return self._unchecked(folder, problem)
        adapter.loaded = True
        if decision is None:
            assert lease.refused is not None
            self._failed(adapter, lease.refused)
        else:
            for warning in decision.answer.warnings:
                log.warning("%s: %s", folder, warning.text)
            self._follow(adapter, lease, decision)
        adapter.admitted = True
        if lease.refused is not None:
            adapter.refusal()  # logs that it is tolerated
        return adapter

    def _first_lease(
        self, folder: str, found: Sequence[Files], known: Artifact | None
    ) -> tuple[Lease, Decision | None]:
        """Ask about an adapter, and raise a refusal that the mode does not tolerate."""
        try:
            lease, decision = self._ask(folder, found, self._new_gate(patient=False))
        except (TallyError, OSError) as problem:
            latest = Assessment.of(problem)
            if self.enforcement.would_tolerate(self._then(known, latest) if known else latest):
                error, root = _as_error(problem), getattr(problem, "_root", "")
                return Lease(Moment.now(), 0, error, root=root, assessment=latest), None
            if latest.is_no:
                raise RefusedError(explained(folder, problem, latest))._because(
                    latest.cause
                ) from problem
            raise
        if lease.refused is not None:
            if lease.root in self._adapters:
                self._update(self._adapters[lease.root], lease)
            if not self.enforcement.would_tolerate(lease.assessment):
                raise lease.refused
        return lease, decision

    def _copy(self, folder: str, files: Files, lease: Lease) -> Artifact:
        """Copy one candidate. A later yes for another one would not cover the copy."""
        with self._copying:
            if files.root not in self._adapters:
                assert files.manifest
                files.directory = path = str(Path(self._copies, files.root))
                files.manifest.copy(path)
                self._adapters[files.root] = Artifact(path, [files], lease, self, source=folder)
        return self._adapters[files.root]

    def _unchecked(self, folder: str, problem: Exception) -> Artifact:
        """Return an adapter that is loaded in place and never gets a yes, or raise the problem."""
        adapter = Artifact(folder, [], Lease(Moment.now(), 0, _as_error(problem)), self)
        if adapter.refusal() is not None:
            raise problem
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
        if self._bases and self._bases[0].manifest:
            self._changes = Changes(self._bases)
        lease = _unanswered(name)
        self._model = Artifact(name, self._bases, lease, self, is_model=True)
        problem = self._renew(self._model)
        if problem is not None and not problem.retry:
            named = TallyError(f"{name}: {problem.why}", problem.remedy)
            self._update(self._model, replace(lease, refused=named if as_base else problem))
        refused, self._model.admitted = self._model.lease.refused, True
        if refused is not None and (why := self._model.refusal()) and not as_base:
            if refused is lease.refused and self._model.known.is_no:
                raise RefusedError(why)._because(self._model.known.cause)
            raise refused
        return self._model

    def check_folder(self) -> None:
        """Check the files in the served model's folder, if they have changed since the last call.

        The server may read some of them again, but never the weights. The answers for its adapters
        therefore still hold, and files that have left the folder no longer matter.
        """
        model = self._model
        folder = model.candidates[0].folder() if model and model.candidates else None
        if model is None or folder is None or (self._changes and not self._changes.look()):
            return
        name = f"{model.path}, whose files have changed since the start"
        new, self._changes = Artifact(name, [], _unanswered(name), self, is_model=True), None
        if model.replacement and model.replacement.known.is_no:
            new.known = model.replacement.known  # no edit in an outage ends a no
        try:
            new.candidates = candidates_of(os.fspath(folder))
            self._changes = Changes(new.candidates)
        except (TallyError, OSError) as problem:
            new.lease = replace(new.lease, refused=TallyError(f"{name}: {problem}"))
        is_restored = new.candidates and new.candidates[0].root == model.candidates[0].root
        if not is_restored:
            self._renew(new)
        self.enforcement.settle(model.replacement)
        model.replacement = None if is_restored else new  # its last reference closes a watch

    def _stopped_base(self) -> TallyError | None:
        """Return an adapter's refusal that must be due to the base.

        Below feature level 4, the answer for a base is `unknown` even if the base is revoked.
        """
        for adapter in self._adapters.copy().values():
            refused = adapter.lease.refused
            answer = refused.answer if isinstance(refused, BlockedError) else None
            if answer is not None and answer.reason in ("input_revoked", "input_quarantined"):
                if answer.base and answer.base.manifest_root not in (b.root for b in self._bases):
                    continue  # a tolerated adapter of another base
                others = (one for one in answer.inputs if one != answer.base)
                if all(one.subject.startswith("dataset/") for one in others):
                    return refused
        return None

    def _renew(
        self, artifact: Artifact, new_gate: Callable[[], _gate.Gate] | None = None
    ) -> TallyError | None:
        """Ask about an artifact again, and return the error if there is no answer."""
        if not artifact.candidates:  # a model that is not identified
            return None
        try:
            gate, is_model = (new_gate or self._new_gate)(), artifact.is_model
            lease, decision = self._ask(artifact.path, artifact.candidates, gate, is_model=is_model)
        except (TallyError, OSError) as error:
            problem = _as_error(error)
            self._failed(artifact, problem)
            if not self.enforcement.would_tolerate(artifact.known):
                log.warning("cannot check %s against the ledger: %s", artifact.path, problem)
            if isinstance(problem, AccessError):  # the rest of a lease covers only an outage
                self._update(artifact, Lease(Moment.now(), 0, problem, size=artifact.lease.size))
            return problem
        self._follow(artifact, lease, decision)
        return None

    def renew(self) -> None:
        """Ask about every artifact that has no watch. A lease that gets no answer runs out."""
        gate: _gate.Gate | None = None

        def next_gate() -> _gate.Gate:
            nonlocal gate
            if gate is None:
                self._ledger._next_node()
            # After a cached answer or a tolerated outage, the rest of the round does not wait.
            gate = gate if gate and gate.in_outage() else self._new_gate(patient=gate is None)
            return gate

        for artifact in self._artifacts():
            if artifact.lease.watch is None or not artifact.loaded:
                self._renew(artifact, next_gate)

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

        def check_folder() -> None:
            if not self._closed.wait(CHANGES_S if self._changes else RENEW_S_MAX):
                self.check_folder()

        def repeat(step: Callable[[], None]) -> None:
            while not self._closed.is_set():
                try:
                    step()
                except Exception:  # noqa: PERF203
                    log.exception("cannot renew the ledger's answers")

        for step in (renew, look, check_folder):
            threading.Thread(target=repeat, args=[step], name="tally-gate", daemon=True).start()

    def record_with(self, replica: Replica) -> None:
        """Record the artifacts that are served, from now until `close()`."""
        self._replica = replica
        self._look()

    def observe(self, artifact: Artifact) -> None:
        """State that an artifact is about to run, because it may be gone before the next look."""
        if self._replica is None or artifact.root in self._observed:  # the usual case, at each step
            return
        seen = self._observation(artifact)
        if seen and seen[0] not in self._observed:
            self._look()

    def _look(self) -> None:
        """Notice the ends of watches while no request does, and state what is served."""
        with self._looking:
            mode = self.enforcement.mode()
            found = [seen for one in self._artifacts() if (seen := self._observation(one))]
            if self._replica is not None:
                self._observed = {root for root, _ in found}
                approved = (root for root, has_yes in found if has_yes)
                self._unobserved = self._find_unobserved()
                self._replica.serves(approved, self._observed, mode, self._unobserved)

    def _find_unobserved(self) -> str:
        """Return the root of an artifact that has run without an observation since an outage."""
        for one in self._artifacts():
            root = self._running_root(one)
            counts = one.known.is_outage or root == self._unobserved
            if root and counts and root not in self._observed:
                return root
        return ""

    def _running_root(self, one: Artifact) -> str:
        """Return the root of an artifact, or "" unless it is served and this gate's to record."""
        if not (one.admitted and one.loaded and one.candidates) or one.refusal() is not None:
            return ""
        if self._replica is not None and self._replica.skips(one.source or one.path):
            return ""
        return one.root or one.candidates[0].root

    def _observation(self, one: Artifact) -> tuple[str, bool] | None:
        """Return the root to record for an artifact, and whether it has a yes; or None."""
        lease = one.lease
        holds = one.objection() is None and self.fault is None
        if not (root := self._running_root(one)):
            return None
        if holds and lease.approved:
            return root, True
        if root in self._observed or (not holds and self._observes(one)):
            return root, False  # an observation lasts for as long as the artifact runs
        return None

    def _observes(self, tolerated: Artifact) -> bool:
        """Neither unknown weights are observed, nor a base that lacks only an answer."""
        if tolerated is self._model:
            is_base = self._unregistered_model and not tolerated.known.is_no
            if is_base or self.fault is not None:
                return False
        return self.settings.observe_tolerated
