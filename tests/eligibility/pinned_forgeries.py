"""Short histories about forged policies, overrides and retractions (see pinned.py)."""

from __future__ import annotations

from collections.abc import Callable

from generator import TESTS
from generator_evidence import HOLDOUT
from history import DAY, FORGERS, RETEST, START, Artifact, Clause, Limit, Metric, Policy, Question, Test
from pinned import A1, A2, B1, Script
from pinned_lineage import FIRST, SECOND, add_data
from pinned_results import RELATIVE, candidate, deny, measure, nights, vote
from pinned_retractions import TWO, retract

LAX, STRICT = Policy(releasers=1), Policy(votes=(2, 2, 2))
IN_EUROPE = Question("files", "production-eu")
GOOD_AUC = Clause(HOLDOUT.suite, (Limit("auc", "", "at_least", "0.8"),))


def publish(script: Script, policy: Policy, by: str = FORGERS[0], time: int = 0) -> int:
    return script.do("policy publish", "policy/generated", (by,), policy=policy, time=time)


def declare(script: Script, since: int, person: str = FORGERS[0]) -> None:
    script.administer("key revoke", "principal/" + person, target=since)


def wait(script: Script, days: int) -> None:
    script.do("wait", "", (), time=START + days * DAY)


def approve_by_two(script: Script) -> None:
    where = IN_EUROPE.environment
    request = script.do("request", A1, environment=where)
    votes = tuple(script.do("approve", A1, (each,), target=request, environment=where) for each in ("vic", "viv"))
    script.do("promote", A1, target=request, listed=votes, environment=where)


def only_the_honest_policy_judges(script: Script) -> None:
    """Neither a stricter forged policy in between, nor a laxer honest one afterwards, changes anything."""
    script.set_up()
    since = publish(script, Policy(votes=(3, 3, 3)))
    publish(script, LAX)
    script.approve(A1)
    approve_by_two(script)
    publish(script, Policy(), "root1")
    declare(script, since)
    if script.session.model.level < 7:
        script.expect(FIRST, "")
        script.generator.upgrade(7)
    script.expect(FIRST, "key_compromised")
    script.expect(IN_EUROPE, "")
    script.approve(A1)
    script.expect(FIRST, "")


def an_honest_policy_on_top(script: Script) -> None:
    script.set_up()
    first, second = publish(script, LAX), publish(script, LAX, FORGERS[1])
    script.approve(A1)
    declare(script, first)
    script.expect(FIRST, "")
    declare(script, second, FORGERS[1])
    script.expect(FIRST, "key_compromised")


def a_later_declaration_restores_nothing(script: Script) -> None:
    script.set_up()
    first, second = publish(script, STRICT, FORGERS[1]), publish(script, LAX)
    script.approve(A1)
    declare(script, second)
    declare(script, first, FORGERS[1])
    script.expect(FIRST, "key_compromised")


def releases_fall_behind_summaries(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    for forger in FORGERS:
        since = publish(script, LAX, forger)
        script.do("release", A1, ("gus",), target=(quarantine := script.do("quarantine", A1)))
        script.do("release", A1, TWO, target=script.do("quarantine", A1))
        script.expect(FIRST, "")
        declare(script, since, forger)
        script.expect(FIRST, "quarantined")
        script.do("release", A1, TWO, target=quarantine)
        script.expect(FIRST, "")


def the_honest_lifetime_applies(script: Script) -> None:
    script.set_up()
    since = publish(script, LAX)
    script.approve(A1)
    if script.session.model.level < 7:
        script.generator.upgrade(7)
    declare(script, since)
    script.expect(FIRST, "")
    wait(script, 5)
    script.expect(FIRST, "approval_expired")


def the_honest_clauses_apply(script: Script) -> None:
    def measure(value: str) -> int:
        return script.do("evaluate", A1, ("gus",), word="measured", test=HOLDOUT, metrics=(Metric("auc", "", value),))

    script.set_up()
    since = publish(script, LAX)
    result = measure("0.9")
    script.approve(A1)
    declare(script, since)
    script.expect(FIRST, "")
    script.do("evaluate retract", A1, ("gus",), target=result)
    script.expect(FIRST, "evidence_retracted")
    measure("0.5")
    script.expect(FIRST, "evaluation_failed")


def cancelled_policy(delay_days: int) -> Callable[[Script], None]:
    def counts_from_its_own_time(script: Script) -> None:
        script.set_up()
        publish(script, STRICT, "root1", START + 2 * DAY)
        since = publish(script, Policy(), time=START + delay_days * DAY)
        script.approve(A1, environment=IN_EUROPE.environment)
        wait(script, 3)
        script.approve(A1)
        declare(script, since)
        script.expect(IN_EUROPE, "", "stricter_policy")
        script.expect(FIRST, "key_compromised")

    return counts_from_its_own_time


def a_replaced_policy_is_pending_again(script: Script) -> None:
    script.set_up()
    publish(script, STRICT, "root1", START + 2 * DAY)
    since = publish(script, LAX)
    publish(script, LAX)
    declare(script, since)
    script.approve(A1)
    script.expect(FIRST, "")
    wait(script, 2)
    script.expect(FIRST, "", "stricter_policy")


def a_retraction_needs_its_override(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    script.register(A2, data := add_data(script, "unseen"))
    override = script.do("set aside", data, TWO, target=script.do("dataset quarantine", data), word="for", other=A1)
    retract(script, A2, ("gail", "gus"))
    declare(script, override, "val")
    script.expect(FIRST, "data_quarantined")


def a_retraction_needs_its_pass(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    script.do("register", B1, word="adapter", artifact=Artifact("source"), names=("base/b1",))
    files = script.generator.artifact_of(script.session.model.lineage.subjects[A1])
    script.do("register", A2, word="merge", artifact=files, names=("base/b1", B1))
    script.do("evaluate", B1, word="failed", test=TESTS[0])
    forged = script.do("evaluate", B1, ("gus",), word="passed", test=TESTS[0])
    retract(script, A2, ("gail", "val"))
    declare(script, forged, "gus")
    script.expect(FIRST, "evaluation_failed")


def a_retraction_hid_training_data(script: Script) -> None:
    script.set_up()
    script.register(A2, data := add_data(script, "unseen"))
    retraction = retract(script, A2)
    script.do("evaluate", A1, word="passed", test=HOLDOUT, tested_on=(data,))
    script.approve(A1)
    declare(script, retraction, "val")
    script.expect(FIRST, "key_compromised")


def a_retraction_hid_an_ancestor(script: Script) -> None:
    script.set_up()
    source = Artifact("source", frozenset(["source weights"]))
    script.do("register", B1, word="adapter", artifact=source, names=("base/b1",))
    retraction = retract(script, B1)
    script.do("base register", "base/again", artifact=source)
    script.do("register", A2, word="adapter", artifact=Artifact("second"), names=("base/again",))
    script.approve(A2)
    declare(script, retraction, "val")
    script.expect(SECOND, "key_compromised")


def an_interrupted_request_keeps_its_results(script: Script) -> None:
    """The miss makes the vote lapse, so later passes must not displace it."""
    candidate(script)
    measure(script, version=A2)
    promotion = vote(script, A2)
    since = publish(script, LAX)
    measure(script, "0.7", A2)
    nights(script, 6, version=A2)
    declare(script, since)
    deny(script, "promote", A2, **promotion)
    script.approve(A2)


def a_release_needs_its_pass(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    quarantine = script.do("quarantine", A1)
    deny(script, "release", A1, by=("gail", "val"), target=quarantine)
    passed = script.do("evaluate", A1, ("gus",), word="passed", test=Test(RETEST.category, RETEST.suite, "retest"))
    script.do("release", A1, ("gail", "val"), target=quarantine)
    script.expect(FIRST, "")
    declare(script, passed, "gus")
    script.expect(FIRST, "quarantined" if script.session.model.level > 7 else "")


PINNED_FORGERIES: list[tuple[int, Policy, Callable[[Script], None]]] = [
    *((level, STRICT, only_the_honest_policy_judges) for level in (6, 7)),
    (7, STRICT, an_honest_policy_on_top),
    (7, Policy(), a_later_declaration_restores_nothing),
    (7, Policy(), releases_fall_behind_summaries),
    *((level, Policy(valid_for=(5 * DAY,) * 3), the_honest_lifetime_applies) for level in (6, 7)),
    (7, Policy(quality=(GOOD_AUC,)), the_honest_clauses_apply),
    *((7, Policy(), cancelled_policy(days)) for days in (0, 20)),
    (7, Policy(), a_replaced_policy_is_pending_again),
    (7, Policy(), a_retraction_needs_its_override),
    (7, Policy(), a_retraction_needs_its_pass),
    (7, Policy(quality=(Clause(test_data="not_training"),)), a_retraction_hid_training_data),
    (7, Policy(quality=(Clause(subject="model/b"),)), a_retraction_hid_an_ancestor),
    (7, RELATIVE, an_interrupted_request_keeps_its_results),
    *((level, Policy(tested_releases=True), a_release_needs_its_pass) for level in (7, 8)),
]
