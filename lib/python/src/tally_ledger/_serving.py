"""Decides what a long-running model server may serve. It does not depend on any one server.

A yes from the ledger is a lease. A thread renews it, and it expires by itself, so neither an outage
nor a fault in that thread can keep a revoked artifact in service.
"""

from __future__ import annotations

import contextlib
import fcntl
import logging
import math
import os
import shutil
import tempfile
import threading
import time
import weakref
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from ._calls import setting, waits
from ._folder import manifests
from ._ledger import connect
from ._present import Cache, Question, is_root, refusal
from .errors import AbsentError, BlockedError, InvalidError, MismatchError, TallyError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ._present import Answer

log = logging.getLogger("tally_ledger")
COPIES = "tally-adapters-"
RENEWALS = 4  # for each lease, so that one failed renewal does not interrupt the service
TIMEOUT_S = 5.0
UNITS = {"s": 1, "m": 60, "h": 3600, "d": 86400}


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
        return cls(environment, stop_within, cache, max_age, required == "1")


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
    """An answer, the time at which it was requested, and the seconds for which a yes holds."""

    asked: Moment
    length: float
    refused: TallyError | None


@dataclass(eq=False)
class Artifact:
    """An artifact that a gate watches: an adapter's private copy, or the served model."""

    path: str
    roots: Sequence[str]
    lease: Lease

    def refusal(self) -> str | None:
        """Return why the artifact may not be served at this moment, or None. It never waits."""
        lease = self.lease
        if lease.refused is not None:
            return str(lease.refused)
        if lease.asked.elapsed() >= lease.length:
            return (
                "the last positive answer has expired and the ledger has not renewed it; restore "
                "the connection to the ledger, or set TALLY_CACHE to serve during an outage"
            )
        return None


@waits
def roots_of(folder_or_root: str) -> list[str]:
    """Return the manifest roots under which a folder may have been registered."""
    if is_root(folder_or_root):
        return [folder_or_root.lower()]
    return [manifest.root for manifest in manifests(folder_or_root)]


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


def _new_folder() -> tuple[str, int]:
    """Delete the copies of killed servers, and return a new folder and its lock's descriptor."""
    name = f"lock-{os.uname().nodename}"  # a shared file system may not share locks between hosts
    for folder in Path(tempfile.gettempdir()).glob(COPIES + "*"):
        with contextlib.suppress(OSError):
            if folder.lstat().st_uid == os.getuid():
                with (folder / name).open("r+b") as old:
                    fcntl.flock(old, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    shutil.rmtree(folder)
    new = tempfile.mkdtemp(prefix=COPIES)
    lock, path = tempfile.mkstemp(dir=new)
    with contextlib.suppress(OSError):  # without a lock file, no other process deletes the folder
        fcntl.flock(lock, fcntl.LOCK_EX)
        Path(path).rename(Path(new, name))
    return new, lock


def _remove(folder: str, lock: int, owner: int) -> None:
    if os.getpid() == owner:  # a forked worker must leave its parent's copies
        shutil.rmtree(folder, ignore_errors=True)
    os.close(lock)


class Gate:
    """Admits approved adapters for one base model, and keeps their leases.

    All threads may share a gate. It belongs to the process that first asks the ledger through it.
    """

    def __init__(self, settings: Settings, base_roots: Sequence[str] = ()) -> None:
        """The adapters must be approved on one of `base_roots`, or on any base if it is empty."""
        self.settings, self._base_roots = settings, base_roots
        self._ledger = connect(timeout=min(TIMEOUT_S, settings.stop_within / RENEWALS))
        self._cache()  # reports a missing trust file at start-up
        self._copies, lock = _new_folder()
        self._remove_copies = weakref.finalize(self, _remove, self._copies, lock, os.getpid())
        self._adapters: dict[str, Artifact] = {}  # by manifest root
        self._model: Artifact | None = None
        self._unregistered_model = False
        self._lock, self._copying = threading.Lock(), threading.Lock()
        self._closed = threading.Event()

    def close(self) -> None:
        """Stop the renewals and delete the copies."""
        self._closed.set()
        self._remove_copies()

    def _cache(self) -> Cache | None:
        max_age = self.settings.max_age
        return self._ledger._cache(self.settings.cache, timedelta(0, max_age) if max_age else None)

    def _answer(self, root: str, bases: Sequence[str], cache: Cache | None) -> Answer:
        for base in bases or [""]:
            question = Question(environment=self.settings.environment, strict=False)
            question.struct.check.manifest_root = question._root(root)
            if base:
                question.struct.base_root = question._root(base)
            answer = self._ledger._answer(cache, question.struct)
            if answer.reason != "other_base":
                break
        return answer

    def _ask(
        self, name: str, roots: Sequence[str], bases: Sequence[str], cache: Cache | None
    ) -> tuple[Lease, Answer]:
        asked = Moment.now()
        for root in roots:
            answer = self._answer(root, bases, cache)
            if answer.code != AbsentError.code:
                break
        length = self.settings.stop_within
        if answer.valid_until is not None:
            length = min(length, answer.valid_until.timestamp() - asked.wall)
        if answer.cached and answer.age is not None:
            length = min(length, (self.settings.max_age or 0) - answer.age.total_seconds())
        return Lease(asked, length, None if answer.approved else refusal(name, answer)), answer

    def _update(self, artifact: Artifact, lease: Lease) -> None:
        with self._lock:  # a slow yes must not replace a later no
            before = artifact.lease
            if lease.refused is None and lease.asked.steady < before.asked.steady:
                return
            artifact.lease = lease
        if lease.refused is not None and str(lease.refused) != str(before.refused):
            log.error("refusing to serve %s", lease.refused)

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
        found = {manifest.root: manifest for manifest in manifests(folder)}
        lease, answer = self._ask(folder, list(found), self._base_roots, self._cache())
        root = answer.manifest_root
        if root in self._adapters:
            self._update(self._adapters[root], lease)
        if lease.refused is not None:
            raise lease.refused
        if not copy:
            return Artifact(folder, [root], lease)
        for warning in answer.warnings:
            log.warning("%s: %s", folder, warning.text)
        with self._copying:
            if root not in self._adapters:
                path = str(Path(self._copies, root))
                found[root].copy(path)
                self._adapters[root] = Artifact(path, [root], lease)
        return self._adapters[root]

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
        self._model = Artifact(name, self._base_roots, Lease(Moment.now(), 0, unanswered))
        self._renew(self._model, self._cache())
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

    def _renew(self, artifact: Artifact, cache: Cache | None) -> bool:
        """Ask about an artifact again, and return True if the answer came from the cache."""
        is_model = artifact is self._model
        try:
            bases = () if is_model else self._base_roots
            lease, answer = self._ask(artifact.path, artifact.roots, bases, cache)
        except TallyError as problem:
            log.warning("cannot check %s against the ledger: %s", artifact.path, problem)
            return False
        if is_model and self._unregistered_model and answer.code == AbsentError.code:
            lease = Lease(lease.asked, lease.length, self._stopped_base())
        self._update(artifact, lease)
        return answer.cached

    def renew(self) -> None:
        """Ask about every artifact again. A lease that gets no answer runs out."""
        cache, cached = None, False
        for artifact in filter(None, [*self._adapters.copy().values(), self._model]):
            if not cached:  # after a cached answer, the rest of the round does not wait for nodes
                cache = self._cache()
            cached = self._renew(artifact, cache) or cached

    def watch(self) -> None:
        """Renew the leases in a thread until `close()`."""

        def work() -> None:
            while not self._closed.wait(self.settings.stop_within / RENEWALS):
                try:
                    self.renew()
                except Exception:  # noqa: PERF203
                    log.exception("cannot renew the ledger's answers")

        threading.Thread(target=work, name="tally-gate", daemon=True).start()
