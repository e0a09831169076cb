"""Records what the watches of a program run, under a gate's context.

All watches of a process that record at one endpoint form one replica. A watch can end in a signal
handler or in the garbage collector, where no lock may be taken, so a thread takes the ends from a
queue. Nothing here waits for the ledger.
"""

from __future__ import annotations

import os
import queue
import signal
import threading
from typing import TYPE_CHECKING

from ._replica import Joined, Replica, is_left_to_exec, say_unrecorded
from ._tally import lib
from .errors import TallyError

if TYPE_CHECKING:
    from ._ledger import Ledger
    from ._present import Answer

_lock = threading.Lock()
_replicas: dict[tuple[Joined, str], Replica] = {}  # by the settings and the environment
_roots: dict[Observation, set[str]] = {}  # of the watches that have not ended
_ended: queue.SimpleQueue[Observation] = queue.SimpleQueue()


class Observation:
    """The artifacts of one watch, as a part of its process's replica."""

    def __init__(self, replica: Replica) -> None:
        self.replica = replica

    def add(self, root: str) -> None:
        """State a further artifact. The earlier ones stay, because they may still be loaded."""
        with _lock:
            if self in _roots:
                _roots[self].add(root)
                _state(self.replica)

    def end(self) -> None:
        """State that the artifacts no longer run. It takes no lock, and may be repeated."""
        _ended.put(self)


def observe(
    ledger: Ledger, yes: Answer, endpoint: str | None, folder: str | None, *, has_files: bool
) -> Observation | None:
    """Begin to record the artifact of a watch, or say why it is not recorded."""
    try:
        joined = Joined.find(ledger._context, ledger._signers.reading_key, endpoint)
        if not has_files:
            say_unrecorded("it is not given the artifact's files or root")
        if not has_files or (folder and is_left_to_exec(folder)):
            return None
        with _lock:
            observation = Observation(_replica_for(joined, ledger, yes.environment))
            _roots[observation] = {yes.manifest_root}
            _state(observation.replica)
    except (TallyError, OSError, RuntimeError) as problem:  # the last: no thread can start
        say_unrecorded(problem.why if isinstance(problem, TallyError) else str(problem))
        return None
    return observation


def _replica_for(joined: Joined, ledger: Ledger, environment: str) -> Replica:
    if (joined, environment) not in _replicas:
        replica = joined.replica(ledger, environment, joined.name)
        if not _replicas:
            threading.Thread(target=_take_ends, name="tally-replica", daemon=True).start()
            _hold_sigterm()
        _replicas[joined, environment] = replica
    return _replicas[joined, environment]


def _state(replica: Replica) -> None:
    replica.serves(root for one in _roots if one.replica is replica for root in _roots[one])


def _take_ends() -> None:
    while True:
        observation = _ended.get()
        with _lock:
            if _roots.pop(observation, None):
                _state(observation.replica)


def _hold_sigterm() -> None:
    """The thread comes first, because a held signal without it would not end the process."""
    is_held: queue.SimpleQueue[bool] = queue.SimpleQueue()

    def stop_at_sigterm() -> None:
        if not is_held.get():
            return
        lib.tally_replica_await_sigterm()
        for replica in list(_replicas.values()):
            replica.close()
        os.kill(os.getpid(), signal.SIGTERM)

    threading.Thread(target=stop_at_sigterm, name="tally-sigterm", daemon=True).start()
    is_held.put(lib.tally_replica_hold_sigterm())
