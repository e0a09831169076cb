"""The histories that are compared. A history's name is all that is needed to play it:

    generated/KIND/FIRST-LAST/CAPS/SEED   from feature level FIRST to LAST, with the `real` or the `small` caps
    pinned/FUNCTION/N                     the Nth pinned history with this function
    aged/OPTION=N,...[/DAY]               the program `ageing` with these options, to its end or to this day
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable
from functools import partial
from random import Random

import caps
from all_pinned import RELEASED_PINNED
from history import Policy
from pinned import Script
from session import Driver, Session

import generated
import transcripts
from builds import AT_RELEASED_LEVEL, LEVEL
from transcripts import Build, Transcript

# The kind, the caps and the levels of the histories of one seed. Only `general` works below level 4.
ROUND = (
    ("general", "real", "1-1 2-2 3-3 4-4 5-5 6-6 7-7 8-8 1-3 2-4 1-8 3-8 6-7 7-8"),
    ("evidence", "real", "4-4 5-5 6-6 7-7 8-8 4-8 7-8"),
    ("services", "real", "4-4 5-5 6-6 7-7 8-8 4-8"),
    ("classes", "real", "7-7 8-8 6-8"),
    ("service_classes", "real", "7-7 8-8"),
    ("checks", "real", "8-8 7-8"),
    ("general", "small", "7-7 8-8 1-8"),
    ("evidence", "small", "7-7 8-8 6-8"),
    ("services", "small", "7-7 8-8"),
)
SAMPLE_SEEDS = range(1, 3)
SAMPLE_PINNED_SHARE = 0.15
SAMPLE_AGED = "aged/years=1,train-every=7,test-every=13/30"

Pinned = tuple[int, Policy, Callable[[Script], None]]


def name_pinned() -> dict[str, Pinned]:
    named, counts = {}, Counter[str]()
    for level, policy, script in RELEASED_PINNED:
        counts[script.__name__] += 1
        named[f"pinned/{script.__name__}/{counts[script.__name__]}"] = (level, policy, script)
    return named


PINNED = name_pinned()


def generated_names(seeds: range) -> list[str]:
    return [
        f"generated/{kind}/{levels}/{size}/{seed}"
        for seed in seeds
        for kind, size, all_levels in ROUND
        for levels in all_levels.split()
    ]


def aged_names(years: int) -> list[str]:
    """Return the organisations of the tests ageing/ten_years and ageing/upgrade. The upgrade needs two years."""
    names = [f"aged/years={years},train-every=30,test-every=13"] if years >= 1 else []
    return names + (["aged/years=2,upgrade-after=1,train-every=2,test-every=7"] if years >= 2 else [])


def sample_names() -> list[str]:
    pinned = [name for name in PINNED if Random(name).random() < SAMPLE_PINNED_SHARE]
    return [*generated_names(SAMPLE_SEEDS), *pinned, SAMPLE_AGED]


def play_pinned(pinned: Pinned, driver: Driver) -> None:
    level, policy, script = pinned
    session = Session(driver, level, policy)
    script(Script(session))
    session.finish()
    driver.call("checkpoint")


def find(name: str) -> Callable[[Build], Transcript] | None:
    """Return the function that plays this history on a build, or None if no history has the name."""
    if pinned := PINNED.get(name):
        return lambda build: transcripts.of_driver(build, caps.needs_small(pinned[2]), partial(play_pinned, pinned))
    kinds, level = "|".join(generated.GENERATORS), f"[1-{LEVEL}]"
    if found := re.fullmatch(rf"generated/({kinds})/({level})-({level})/(real|small)/\d+", name):
        kind, first, last, size = found.groups()
        play = partial(generated.play, kind, int(first), int(last), name)
        return lambda build: transcripts.of_driver(build, size == "small", play)
    if found := re.fullmatch(r"aged/([\w=,-]+)(?:/(\d+))?", name):
        options, last_day = ["--" + each for each in found[1].split(",")], found[2]
        return lambda build: transcripts.of_ageing(build, [*options, *AT_RELEASED_LEVEL], last_day)
    return None
