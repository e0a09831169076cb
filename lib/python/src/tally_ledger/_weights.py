"""Finds the stops of an artifact's weights, whatever its other files are; see tally/weights.h.

Any edit of a folder gives it a manifest root that the ledger does not know. That is enough to
refuse it wherever a yes is needed. A gate asks here before it lets a folder run without one.
"""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from ._assessment import Assessment
from ._folder import Files
from ._present import Question
from .errors import TallyError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ._gate import Decision, Gate
    from ._ledger import Ledger
    from ._present import Answer

#: The reasons that are about the weights. Every other no only ends or denies an approval.
STOPS = frozenset(
    """
    revoked quarantined input_revoked input_quarantined data_quarantined data_withdrawn
    evaluation_failed rolled_back
    """.split()  # noqa: SIM905
)
UNEXPLAINED = ("", "unspecified")  # the reasons of a stored no that may have been a stop


def is_stop(verdict: Answer | Assessment) -> bool:
    return verdict.reason in STOPS


def ask_about_weights(
    ledger: Ledger, gate: Gate, environment: str, folders: Sequence[Files]
) -> list[Decision]:
    """Return the answer for each set of weights in the folders, up to the first stop.

    An answer that is no stop lets the folder run, so it is verified like a yes.
    """
    decisions, unanswered = [], None
    keys = [key for files in folders if files.manifest for key in files.manifest.weight_keys()]
    for key in keys:
        question = Question(environment=environment, strict=False).about(Files(key))
        try:
            decisions.append(ledger._answer(gate, question, lambda no: not is_stop(no)))
        except TallyError as problem:
            known = Assessment.of(problem)
            if known.is_no and known.reason not in (*STOPS, *UNEXPLAINED):
                known = known.accepted()
            unanswered = known.changed(valid_until_ms=0).mark(problem)
            if known.is_no or not gate.in_outage():  # the cache may have a stop of other weights
                raise
        else:
            if is_stop(decisions[-1].answer):
                return decisions
    if unanswered is not None:
        raise unanswered
    return decisions


def store_stop(
    ledger: Ledger, decision: Decision, environment: str, folders: Sequence[Files]
) -> None:
    """After a node's stop of a folder, let the cache know it for the weights too."""
    gate = decision.gate
    if gate.struct.cache and is_stop(decision.answer) and not decision.answer.cached:
        with contextlib.suppress(TallyError):
            ask_about_weights(ledger, gate, environment, folders)


def is_unfamiliar(outage: Assessment) -> bool:
    """Return True if `fail-open` would run a folder for which the cache has never seen a yes."""
    return outage.is_outage and outage.may_fail_open and not outage.struct().size


def recall_stop(
    ledger: Ledger, gate: Gate, environment: str, folders: Sequence[Files], outage: TallyError
) -> None:
    """Mark the error of an unanswered question with a stored stop of the weights, if any."""
    try:
        found = [one.assessment for one in ask_about_weights(ledger, gate, environment, folders)]
    except TallyError as problem:
        found = [Assessment.of(problem)]
    for stop in filter(is_stop, found):
        stop.mark(outage)
