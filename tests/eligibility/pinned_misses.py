"""Short histories in which the worst miss of a limit stays among the results (see pinned.py)."""

from __future__ import annotations

from collections.abc import Callable

import caps
from generator_evidence import HOLDOUT
from history import Clause, Metric, Policy
from pinned import A1, Script
from pinned_results import AT_LEAST, RELATIVE, deny, editions, measure, nights, vote
from session import Failure

STAGING = Clause("holdout", (AT_LEAST._replace(value="0.5"),), environment="staging")
STAGED = Policy(quality=(Clause("holdout", (AT_LEAST,)), STAGING))  # a value that suffices for staging is no failure


def expect_place(script: Script, result: int, place: str, below_level_9: str) -> None:
    model = script.session.model
    if (found := model.records[result].place) != (place if model.level > 8 else below_level_9):
        raise Failure("pinned", f"the result of step {result} is {found} in the model")


def the_worst_stays_after_an_approval(script: Script) -> None:
    """The first approval has no baseline, so no later value is a failure."""
    script.set_up()
    script.approve(A1, measure(script))
    worst = measure(script, "0.3")
    nights(script, 5)
    expect_place(script, worst, "listed", below_level_9="dropped")


def the_worst_of_several_misses_stays(script: Script) -> None:
    script.set_up()
    _, worst, newest = (measure(script, each) for each in ("0.7", "0.6", "0.75"))
    nights(script, 4)
    expect_place(script, worst, "listed", below_level_9="dropped")
    expect_place(script, newest, "dropped", below_level_9="listed")


def equal_ranges_stand_for_each_other(script: Script) -> None:
    """Each result states its metric twice."""
    script.set_up()
    script.approve(A1, measure(script))
    metrics = (Metric("auc", "", "0.9"), Metric("auc", "", "0.93"))
    first, *_ = (script.do("evaluate", A1, ("gus",), word="passed", test=HOLDOUT, metrics=metrics) for _ in range(6))
    expect_place(script, first, "dropped", below_level_9="dropped")


@caps.small
def a_full_archive_keeps_the_worst_miss(script: Script) -> None:
    """Passes fill the archive of the test. The miss counts again when they are retracted."""
    script.set_up()
    worst = measure(script, "0.7")
    for _ in range(3):
        passed = measure(script)
        editions(script, 3)
        script.do("evaluate retract", A1, ("gus",), target=passed)
    expect_place(script, worst, "archived", below_level_9="dropped")
    if script.session.model.level > 8:
        deny(script, "promote", A1, **vote(script, A1))
    else:
        script.approve(A1)


PINNED_MISSES: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (level, policy, script)
    for level in (8, 9)
    for policy, script in (
        (RELATIVE, the_worst_stays_after_an_approval),
        (RELATIVE, equal_ranges_stand_for_each_other),
        (STAGED, the_worst_of_several_misses_stays),
        (STAGED, a_full_archive_keeps_the_worst_miss),
    )
]
