"""Properties that change a history or compare interfaces. They do not use the reference model's answers.

A property is a function of a trial at one step. It returns None if it does not apply there, and otherwise
whether the answers were non-trivial. It raises a Violation if it does not hold.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from random import Random
from typing import NamedTuple

from properties_announcement import announcement
from properties_applications import has_application, has_weights, hosting, inheritance, is_local_base, isolation
from properties_authors import derivation, independence, refusals
from properties_classes import classes, ends_history_with_classes
from properties_impact import impact
from properties_inventory import inventory
from properties_judgement import has_failure, judgement
from properties_ledger import LEVEL, Trial, Violation
from properties_limits import limits
from properties_naming import can_name, naming
from properties_premises import premises
from properties_reports import has_past, past, reports
from properties_results import form, order, packaging
from properties_retraction import is_local_registration, persistence, reversal
from properties_stops import stops
from properties_surfaces import agreement, disclosure
from properties_votes import has_votes, votes
from session import Played, Session

TRIES = 4  # steps of one history at which a property is tried


class Property(NamedTuple):
    check: Callable[[Trial], bool | None]
    fits: Callable[[list[Played], int], object]  # can it apply at this position of a history?
    share: float  # of the histories, which keeps the cost low


def at(*commands: str) -> Callable[[list[Played], int], bool]:
    return lambda trace, position: trace[position].step.command in commands


PROPERTIES = {
    "Order": Property(order, at("request"), 0.15),
    "Form": Property(form, at("evaluate"), 0.3),
    "Judgement": Property(judgement, has_failure, 0.15),
    "Votes": Property(votes, has_votes, 0.08),
    "Premises": Property(premises, at("policy publish", "correct", "model update", "assess", "register", "wait"), 0.3),
    "Packaging": Property(packaging, at("evaluate"), 0.15),
    "Derivation": Property(derivation, at("request"), 0.15),
    "Independence": Property(independence, refusals, 0.3),
    "Naming": Property(naming, can_name, 0.5),
    "Disclosure": Property(disclosure, at("deploy start", "observe", "alias set"), 0.2),
    "Announcement": Property(announcement, at("request"), 0.2),
    "Isolation": Property(isolation, has_application, 0.3),
    "Inheritance": Property(inheritance, has_weights, 0.15),
    "Hosting": Property(hosting, is_local_base, 0.7),
    "Agreement": Property(agreement, lambda trace, position: trace[position].answers, 0.08),
    "Inventory": Property(inventory, lambda trace, position: trace[position].answers, 0.06),
    "Reports": Property(reports, lambda trace, position: position >= len(trace) - TRIES, 0.05),
    "Past": Property(past, has_past, 0.07),
    "Impact": Property(impact, lambda trace, position: position >= len(trace) - TRIES, 0.06),
    "Stops": Property(stops, lambda trace, position: position >= len(trace) - TRIES, 0.1),
    "Reversal": Property(reversal, is_local_registration, 0.15),
    "Persistence": Property(persistence, lambda trace, position: position >= len(trace) - TRIES, 0.15),
    "Classes": Property(classes, ends_history_with_classes, 0),  # see CLASS_PROPERTIES
    "Limits": Property(limits, lambda trace, position: position >= len(trace) - TRIES, 0.06),
}
CLASS_PROPERTIES = ("Classes", "Reversal")  # these are checked on every history with data classes


def positions(session: Session, name: str) -> list[int]:
    trace = session.trace
    allowed = (n for n, each in enumerate(trace) if each.level >= LEVEL and each.step.id not in session.denied)
    return [each for each in allowed if PROPERTIES[name].fits(trace, each)]


def check(session: Session, seed: int, only: str = "") -> None:
    """Check a sample of the properties on a history that has been played, or `only` one."""
    for name, each in PROPERTIES.items():
        random = Random(f"{name} {seed}")
        if name != only if only else random.random() >= each.share:
            continue
        found = positions(session, name)
        if name not in ("Disclosure", "Announcement"):  # which cover all later steps
            Random(seed).shuffle(found)
        for position in found[:TRIES]:
            if (significant := each.check(Trial(session, name, position))) is not None:
                session.coverage[f"{name} applied"] += 1
                session.coverage[f"{name} non-trivial"] += significant
                break


def check_with_classes(session: Session, seed: int) -> None:
    for name in CLASS_PROPERTIES:
        check(session, seed, name)


def repeat(session: Session, violation: Violation) -> None:
    """Check the same property at the same step of a shorter history."""
    for position in positions(session, violation.name):
        if session.trace[position].step.id == violation.step:
            PROPERTIES[violation.name].check(Trial(session, violation.name, position))


def unexercised(coverage: Counter[str], histories: int) -> list[str]:
    """Return what never occurred. A short run can lack a non-trivial case by chance."""
    counts = ("applied", "non-trivial") if histories >= 200 else ("applied",)
    wanted = (f"{name} {what}" for name in PROPERTIES for what in counts)
    return [each for each in wanted if not coverage[each]]
