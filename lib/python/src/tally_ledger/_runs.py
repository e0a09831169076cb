"""Reads the attempts of a training run from the ledger.

A run that has ended cannot start again, so a job that is repeated under the same name records a
further run: "r12" is followed by "r12.attempt-2", "r12.attempt-3" and so on.
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

#: Returns the allowed events of a subject in order, including all that have been acknowledged.
History = Callable[[str], list[dict[str, Any]]]
NAME_SIZE = 64  # LIMIT_NAME_SIZE


@dataclass(frozen=True)
class Attempt:
    """One recorded run: its subject, its `run.started` event, and the payload that ended it."""

    subject: str
    started: dict[str, Any]
    end: dict[str, Any] | None

    @property
    def flop(self) -> float:
        """The compute that the ledger counts for this run. It is 0 until the run has ended."""
        flop = (self.end or {}).get("effort", {}).get("compute_flop", {})
        return float(f"{flop.get('value', 0)}e{flop.get('exponent', 0)}")


def suffix(number: int) -> str:
    """Return the text that follows the run's name in attempt `number`, which counts from 1."""
    return "" if number == 1 else f".attempt-{number}"


def subject_of(first: str, number: int) -> str:
    """Return the subject of attempt `number`, given the subject of the first attempt."""
    model, _, name = first.rpartition("/")
    return (
        first
        if number == 1
        else f"{model}/{name[: NAME_SIZE - len(suffix(number))]}{suffix(number)}"
    )


def attempt(history: History, subject: str) -> Attempt | None:
    """Return the run with this subject, or None if it has not started."""
    events = history(subject)
    started = next((event for event in events if "run_started" in event), None)
    ends = (
        event[key] for event in events for key in ("run_completed", "run_failed") if key in event
    )
    return None if started is None else Attempt(subject, started, next(ends, None))


def attempts(history: History, first: str) -> list[Attempt]:
    """Return all attempts of the run whose first attempt has the subject `first`."""
    found: list[Attempt] = []
    for number in itertools.count(1):
        if (one := attempt(history, subject_of(first, number))) is None:
            break
        found.append(one)
    return found


def producer(history: History, model: str, run: str, root: Callable[[], str]) -> str:
    """Return the name of the last attempt of `run` whose output is `root()`, or else `run`."""
    model = model.removeprefix("model/")
    name = run.removeprefix(f"model/{model}/run/").removeprefix(f"{model}/")
    if not all(re.fullmatch(r"[a-z0-9][a-z0-9._-]{0,63}", part) for part in (model, name)):
        return run  # `tally register` explains an invalid name
    found = attempts(history, f"model/{model}/run/{name}")
    if len(found) < 2:
        return run
    output = root()
    made = [one for one in found if one.end and one.end.get("output_root") == output]
    return made[-1].subject.rpartition("/")[2] if made else run
