"""Keeps the cache current without requests, so that an outage finds recent answers there.

A round asks about each version to which an alias, a stage or `latest` can resolve. The names come
from MLflow's database, so they survive a restart. Of all processes that share a cache and a
database, only the one that holds a lock file asks.
"""

from __future__ import annotations

import fcntl
import hashlib
import os
import threading
import time
import weakref
from collections import defaultdict
from pathlib import Path
from typing import TYPE_CHECKING

from mlflow.store.model_registry.dbmodels.models import SqlModelVersion, SqlRegisteredModelAlias
from sqlalchemy import select

from .._assessment import Assessment
from .._enforcement import REPEAT_S
from ..errors import TallyError
from .gate import Gate
from .names import environments, stages
from .outbox import NOT_DELETED, log
from .tables import MODELS

if TYPE_CHECKING:
    from .outbox import Outbox

IDLE_S = 60  # the longest time between rounds while the ledger has no new record
QUIET_S = 600  # between two warnings while the rounds fail
PAUSE_FACTOR = 4  # a pause is this much longer than its round, which limits the nodes' load

# A model's names in MLflow and in the ledger, an environment, and the versions in the order in
# which a name tries them.
Name = tuple[str, str, str | None, list[int]]


class Refresher:
    """One thread for a store that has a cache. It ends with the store. Thread-safe.

    A process cannot use the ledger if its parent did so before the fork. The thread therefore
    waits before its first round, and ends if the process forks meanwhile.
    """

    def __init__(self, store: Outbox, cache: str, max_age_s: float) -> None:
        self._store, self._max_age_s = weakref.ref(store), max_age_s
        self._gate = Gate(store._files, store._memory)
        database = hashlib.sha256(store.engine.url.render_as_string().encode()).hexdigest()
        self._lock_file = Path(cache, f"mlflow-{database[:32]}.lock")
        self._running: dict[int, object] = {}  # a token of the thread, by process id
        self._has_asked = False
        self._records: int | None = None  # of the ledger, before the last whole round
        self._due = 0.0  # of the next round, even without a new record
        self._quiet_until = 0.0
        _all.add(self)

    def start(self) -> None:
        """Start the thread, unless this process has it."""
        token = object()
        if self._running.setdefault(os.getpid(), token) is token:
            threading.Thread(
                target=self._work, args=[token], name="tally-gate", daemon=True
            ).start()

    def before_fork(self) -> None:
        if not self._has_asked:
            self._running.clear()

    def _work(self, token: object) -> None:
        while True:
            time.sleep(REPEAT_S)
            if self._running.get(os.getpid()) is not token or self._store() is None:
                return
            try:
                self._lock_file.parent.mkdir(exist_ok=True)
                with self._lock_file.open("a") as file:
                    if _lock(file.fileno()):
                        self._lead(file.fileno())
            except Exception as problem:
                self._report(str(problem))

    def _lead(self, lock: int) -> None:
        """Refresh until the store is gone, or the cache is deleted with the lock file."""
        self._has_asked = True
        while os.fstat(lock).st_nlink and (store := self._store()) is not None:
            pause = self.refresh_if_due(store)
            del store
            time.sleep(pause)

    def refresh_if_due(self, store: Outbox) -> float:
        """Make a round if the ledger has grown or the answers age. Return the next pause."""
        began, records = time.monotonic(), self._gate.records()
        if records is not None and records == self._records and began < self._due:
            return REPEAT_S
        self._records = None
        problems = self._round(store)
        if any(Assessment.of(one).may_fail_open for one in problems):
            return REPEAT_S
        if not any(isinstance(one, TallyError) and one.retry for one in problems):
            self._records, self._due = records, began + min(IDLE_S, self._max_age_s / 10)
        return max(REPEAT_S, min(PAUSE_FACTOR * (time.monotonic() - began), self._max_age_s / 4))

    def _round(self, store: Outbox) -> list[Exception]:
        """Return the failures. An outage ends the round, because each question would wait."""
        resolves: dict[tuple[str, int, str | None], bool] = {}
        problems: list[Exception] = []
        for name, model, environment, numbers in _names(store):
            for number in numbers:
                key = model, number, environment
                try:
                    if key not in resolves:
                        uri = store.get_model_version_download_uri(name, number)
                        resolves[key] = self._gate.refresh(f"{model}/{number}", uri, environment)
                except Exception as problem:
                    self._report(f"version {number} of {name}: {problem}")
                    problems.append(problem)
                    if Assessment.of(problem).may_fail_open:
                        return problems
                    break
                if resolves[key]:
                    break
        if not problems:
            self._quiet_until = 0.0
        return problems

    def _report(self, trouble: str) -> None:
        if time.monotonic() >= self._quiet_until:
            log.warning("cannot keep the cache current: %s", trouble)
            self._quiet_until = time.monotonic() + QUIET_S


def _lock(file: int) -> bool:
    """Unlike flock(), this kind of lock does not pass to a forked child."""
    try:
        fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except (BlockingIOError, PermissionError):
        return False
    return True


def _names(store: Outbox) -> list[Name]:
    """List the names of the recorded models, with the aliases first."""
    version, alias = SqlModelVersion, SqlRegisteredModelAlias
    aliases = select(alias.name, MODELS.c.subject, alias.alias, alias.version)
    versions = select(version.name, MODELS.c.subject, version.current_stage, version.version)
    versions = versions.where(NOT_DELETED, version.status == "READY")
    of_aliases, of_stages = environments(), stages()
    in_stage: dict[tuple[str, str, str], list[int]] = defaultdict(list)
    with store._sessions() as session:
        rows = session.execute(aliases.where(MODELS.c.name == alias.name))
        names: list[Name] = [
            (name, model, of_aliases.get(one), [number]) for name, model, one, number in rows
        ]
        versions = versions.where(MODELS.c.name == version.name).order_by(version.version.desc())
        for name, model, stage, number in session.execute(versions):
            if stage in ("Staging", "Production"):
                names.append((name, model, of_stages.get(stage), [number]))
            in_stage[name, model, stage].append(number)
            if stage in of_stages:  # a version that is refused in its stage is shown without one
                in_stage[name, model, "None"].append(number)
    for (name, model, _), numbers in in_stage.items():
        names += [(name, model, one, numbers) for one in {None, of_aliases.get("latest")}]
    return names


def _before_fork() -> None:
    for refresher in list(_all):
        refresher.before_fork()


_all: weakref.WeakSet[Refresher] = weakref.WeakSet()
os.register_at_fork(before=_before_fork)
