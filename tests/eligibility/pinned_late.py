"""Short histories about events that were drafted before a restriction (see pinned.py)."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from generator_evidence import HOLDOUT
from history import DAY, START, Artifact, Limit, Metric, Policy, Question
from pinned import A1, A2, B1, REVIEWERS, Script
from pinned_forgeries import GOOD_AUC, publish, wait
from pinned_results import deny, measure

LIVE = Question("files", "production")
LIMITED = Policy(quality=(GOOD_AUC,))
STAGING = GOOD_AUC._replace(limits=(Limit("auc", "", "at_least", "0.7"),), environment="staging")
EARLY = START + DAY


def result(auc: str, drafted: int = 0, word: str = "passed") -> dict[str, Any]:
    return {"word": word, "test": HOLDOUT, "metrics": (Metric("auc", "", auc),), "drafted": drafted}


def the_classification_decides(script: Script) -> None:
    """A typed pass that misses a limit leaves a mark and is never late. A measurement that meets it can be late."""
    script.set_up()
    script.approve(A1, measure(script))
    wait(script, 3)
    script.do("evaluate", A1, ("gus",), **result("0.5", START + 2 * DAY))
    script.do("evaluate", A1, ("gus",), **result("0.6", EARLY))
    for word in ("passed", "measured"):
        deny(script, "evaluate", A1, ("gus",), **result("0.9", EARLY, word))
    script.expect(LIVE, "evaluation_failed")
    script.do("evaluate", A1, ("gus",), **result("0.9", START + 2 * DAY))
    script.expect(LIVE, "")


def marks_follow_copies_and_sources(script: Script) -> None:
    script.set_up()
    script.register(B1)
    script.do("register", A2, word="merge", artifact=Artifact("merged"), names=("base/b1", A1))
    other = "model/b/version/v2"
    script.do("register", other, word="adapter", artifact=Artifact("other"), names=("base/b1",))
    wait(script, 2)
    script.do("evaluate", A1, ("gus",), word="failed", test=HOLDOUT)
    for version in (B1, A2):
        deny(script, "evaluate", version, ("gus",), **result("0.9", EARLY))
    script.do("evaluate", other, ("gus",), **result("0.9", EARLY))


def a_retraction_from_before_the_upgrade(script: Script) -> None:
    script.set_up()
    passed = measure(script)
    script.approve(A1, passed)
    wait(script, 2)
    script.do("evaluate retract", A1, ("gus",), target=passed)
    if script.session.model.level < 8:
        script.generator.upgrade(8)
    deny(script, "evaluate", A1, ("gus",), **result("0.9", EARLY))
    script.expect(LIVE, "evidence_retracted")
    measure(script)
    script.expect(LIVE, "")


def newer_settings_stay(script: Script) -> None:
    """Each late event is denied only if it permits more than the newer one."""
    admins, role = ("root1", "root2"), {"word": "evaluator"}
    script.set_up()
    script.administer("role grant", "principal/ann", **role)
    publish(script, Policy(votes=(2, 2, 2)), "root1", START + 2 * DAY)
    wait(script, 2)
    deny(script, "policy publish", "policy/generated", admins, policy=Policy(), drafted=EARLY)
    script.administer("role revoke", "principal/ann", **role)
    deny(script, "role grant", "principal/ann", admins, drafted=EARLY, **role)
    for command, subject in (("model update", "model/a"), ("assess", A1)):
        script.do(command, subject, tier=1)
        deny(script, command, subject, tier=0, drafted=EARLY)
        script.do(command, subject, tier=2, drafted=EARLY)
    script.do("base status", "base/b1", word="deprecated")
    deny(script, "base status", "base/b1", word="advisory", drafted=EARLY)
    registration = script.session.model.lineage.subjects["dataset/d1"].index
    script.do("correct", "dataset/d1", REVIEWERS, target=registration, licence="cc-by-nc-4.0")
    deny(script, "correct", "dataset/d1", REVIEWERS, target=registration, licence="mit", drafted=EARLY)


def a_compromised_pass_is_not_replaced(script: Script) -> None:
    script.set_up()
    passed = measure(script, by="gus")
    script.approve(A1, passed)
    wait(script, 2)
    script.administer("key revoke", "principal/gus", target=passed)
    deny(script, "evaluate", A1, ("gail",), **result("0.9", EARLY))
    script.do("evaluate", A1, ("gail",), word="passed", test=HOLDOUT._replace(suite="other"), drafted=EARLY)
    script.expect(LIVE, "evidence_retracted")


def a_compromise_reopens_a_failure(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    failure = script.do("evaluate", A1, ("gus",), word="failed", test=HOLDOUT)
    retraction = script.do("evaluate retract", A1, ("gus",), target=failure)
    script.administer("role grant", "principal/sam", word="evaluator")
    wait(script, 2)
    script.administer("key revoke", "principal/gus", target=retraction)
    deny(script, "evaluate", A1, ("sam",), **result("0.9", EARLY))
    script.expect(LIVE, "evaluation_failed")
    measure(script, by="sam")
    script.expect(LIVE, "")


def a_miss_that_is_no_failure(script: Script) -> None:
    """The value 0.75 is enough for staging, and blocks a promotion to production."""
    script.set_up()
    wait(script, 2)
    missed = measure(script, "0.75")
    if script.session.model.level < 8:
        script.generator.upgrade(8)
    deny(script, "evaluate", A1, ("gus",), **result("0.9", EARLY))
    script.do("evaluate", A1, ("gus",), **result("0.78", EARLY))
    request = script.do("request", A1, listed=(missed,), environment="production")
    deny(script, "approve", A1, ("vic",), target=request, environment="production")
    script.approve(A1, measure(script))


def a_role_stays_revoked_in_overlapping_scopes(script: Script) -> None:
    admins, ann = ("root1", "root2"), "principal/ann"
    script.set_up()
    wait(script, 2)
    script.administer("role grant", ann, word="evaluator", other="model/a")
    script.administer("role revoke", ann, word="evaluator", other="model/a")
    for scope in ("", "model", A1):
        deny(script, "role grant", ann, admins, word="evaluator", other=scope, drafted=EARLY)
    for scope in ("model/b/version/v1", "model/b"):
        script.administer("role grant", ann, word="evaluator", other=scope, drafted=EARLY)
    script.administer("role grant", ann, word="evaluator", other="model/b", time=START + 9 * DAY)
    deny(script, "role grant", ann, admins, word="evaluator", other="model/b/version/v2", drafted=EARLY)


PINNED_LATE: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (8, LIMITED, the_classification_decides),
    (8, Policy(), marks_follow_copies_and_sources),
    *((level, LIMITED, a_retraction_from_before_the_upgrade) for level in (7, 8)),
    (8, Policy(), newer_settings_stay),
    (8, LIMITED, a_compromised_pass_is_not_replaced),
    (8, Policy(), a_compromise_reopens_a_failure),
    *((level, Policy(quality=(GOOD_AUC, STAGING)), a_miss_that_is_no_failure) for level in (7, 8)),
    (8, Policy(), a_role_stays_revoked_in_overlapping_scopes),
]
