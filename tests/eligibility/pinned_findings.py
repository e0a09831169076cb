"""Histories in which findings accumulate at feature level 7.

The reference model judges every finding again for each answer, so these histories show that summaries change no
verdict. Most use the small caps, with which the third finding on some weights already moves an older one.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import caps
from history import DAY, START, Artifact, Clause, Metric, Policy, Question, Test
from pinned import A1, A2, B1, DATA, NO_DROP, REVIEWERS, Script
from session import Failure, words_of

LIVE = Question("files", "production", version=A1)
DERIVED = Question("smaller", "production")
ROUNDS = 5  # more than the small caps, and than the tests for which a list keeps results

Round = Callable[[Script, int], object]


def edition(number: int) -> Test:
    return Test("quality", "nightly", f"edition{number}")


def evaluate(script: Script, word: str, number: int, by: str = "gus", version: str = A1, **fields: Any) -> int:
    return script.do("evaluate", version, (by,), word=word, test=edition(number), **fields)


def grant(script: Script, person: str, role: str, scope: str = "") -> None:
    script.administer("role grant", "principal/" + person, word=role, other=scope)


def go_live(script: Script) -> None:
    script.set_up()
    script.approve(A1)


def derive(script: Script) -> None:
    script.do("register", B1, word="quantised", artifact=Artifact("smaller"), names=("base/b1", A1))
    script.approve(B1)


def bury(script: Script) -> None:
    """Move the findings so far to the older findings."""
    for number in range(caps.value("RECENT_FINDINGS_MAX")):
        cleared_failure(script, 100 + number)


def reads(script: Script, question: Question) -> tuple[int, int]:
    """Return the number of entries in the proof, and their size."""
    driver, words = script.session.driver, words_of(question)
    return int(driver.call("entries " + words)), int(driver.call("bytes " + words))


def expect_steady(script: Script, play: Round, *questions: Question, bytes_per_round: int = 0) -> None:
    """After the first rounds, further ones add nothing to what a verifier reads."""
    for number in range(ROUNDS):
        play(script, number)
    before = [reads(script, each) for each in questions]
    for number in range(ROUNDS, 2 * ROUNDS):
        play(script, number)
    for question, (entries, size) in zip(questions, before):
        now = reads(script, question)
        if now[0] > entries or now[1] > size + ROUNDS * bytes_per_round:
            raise Failure("growth", f"{entries} entries of {size} bytes became {now[0]} of {now[1]}", question)


# ---- Ended findings do not enlarge an answer ----


def cleared_failure(script: Script, number: int) -> int:
    evaluate(script, "failed", number)
    return evaluate(script, "passed", number)


def retracted_failure(script: Script, number: int) -> None:
    script.do("evaluate retract", A1, ("gus",), target=evaluate(script, "failed", number))


def overridden_failure(script: Script, number: int) -> None:
    failure = evaluate(script, "failed", number)
    for version in (A1, B1):
        script.do("set aside", A1, REVIEWERS, word="for", other=version, target=failure)


def released_quarantine(script: Script, _: int) -> None:
    script.do("release", A1, REVIEWERS, target=script.do("quarantine", A1))


def released_data(script: Script, _: int) -> None:
    script.do("dataset release", "dataset/d1", REVIEWERS, target=script.do("dataset quarantine", "dataset/d1"))


def overridden_revocation(script: Script, _: int) -> None:
    revocation = script.do("base status", "base/b1", REVIEWERS, word="revoked")
    script.do("set aside", "base/b1", REVIEWERS, word="plain", target=revocation)


def overridden_withdrawal(script: Script, _: int) -> None:
    withdrawal = script.do("dataset withdraw", "dataset/d1", time=START)
    for version in (A1, B1):
        script.do("set aside", "dataset/d1", REVIEWERS, word="for", other=version, target=withdrawal)


def steady(play: Round, bytes_per_round: int = 0) -> Callable[[Script], None]:
    """Return a history that repeats a finding and its end, after another person's key was compromised."""

    def history(script: Script) -> None:
        go_live(script)
        derive(script)
        grant(script, "sue", "author")
        script.administer("key revoke", "principal/sue", target=script.do("model create", "model/c", ("sue",)))
        expect_steady(script, play, LIVE, DERIVED, bytes_per_round=bytes_per_round)
        script.expect(LIVE, "")
        script.expect(DERIVED, "")

    history.__name__ = "steady_" + play.__name__
    return caps.small(history)


def upgraded_ledger(script: Script) -> None:
    """The first result after the upgrade summarises the failures of level 6."""
    go_live(script)
    derive(script)
    without_failures = reads(script, DERIVED)[0]
    passes = [cleared_failure(script, number) for number in range(12)]
    script.generator.upgrade(7)
    script.expect(DERIVED, "")
    evaluate(script, "passed", 99, version=B1)
    if reads(script, DERIVED)[0] >= without_failures + len(passes):
        raise Failure("growth", "the answer still reads the cleared failures", DERIVED)
    script.do("evaluate retract", A1, ("gus",), target=passes[0])
    script.expect(DERIVED, "evaluation_failed")


# ---- Findings that are not binding ----


@caps.small
def outside_failures(script: Script) -> None:
    """They take bounded space, hide no binding one, and give their warning until the last one ends."""
    go_live(script)
    script.do("register", B1, word="adapter", artifact=Artifact("copy", frozenset(["weights"])), names=("base/b1",))
    grant(script, "bob", "evaluator", "model/b")
    expect_steady(script, lambda _, number: evaluate(script, "failed", number, "bob", B1), LIVE)
    evaluate(script, "failed", 99)
    bury(script)
    script.expect(LIVE, "evaluation_failed")
    evaluate(script, "passed", 99)
    for number in range(2 * ROUNDS):
        script.expect(LIVE, "", "outside_finding")
        evaluate(script, "passed", number, "bob", B1)
    script.expect(LIVE, "")


@caps.small
def outside_withdrawals(script: Script) -> None:
    go_live(script)
    script.do("dataset register", "dataset/d2", artifact=DATA)
    grant(script, "sam", "steward", "dataset/d2")
    expect_steady(
        script, lambda *_: script.do("dataset withdraw", "dataset/d2", ("sam",), time=START), LIVE, bytes_per_round=8
    )
    script.expect(LIVE, "", "outside_finding")
    script.do("dataset withdraw", "dataset/d2", time=START)
    script.expect(LIVE, "data_withdrawn")


@caps.small
def omitted_assessment(script: Script) -> None:
    """The tier stays raised until the last of many assessments is replaced."""
    go_live(script)
    assessors = ("ann", "abe", "bea", "bob")
    for person in assessors:
        grant(script, person, "evaluator")
        script.do("assess", A1, (person,), tier=2)
    bury(script)
    for person in assessors:
        script.expect(LIVE, "", "stricter_tier")
        script.do("assess", A1, (person,), tier=0)
    script.expect(LIVE, "")


# ---- What brings an ended finding back ----


@caps.small
def retracted_clearing_pass(script: Script) -> None:
    go_live(script)
    derive(script)
    passed = cleared_failure(script, 0)
    bury(script)
    script.do("evaluate retract", A1, ("gus",), target=passed)
    script.expect(LIVE, "evaluation_failed")
    script.expect(DERIVED, "evaluation_failed")


@caps.small
def compromised_clearing_pass(script: Script) -> None:
    go_live(script)
    grant(script, "sue", "evaluator")
    evaluate(script, "failed", 0)
    passed = evaluate(script, "passed", 0, "sue")
    bury(script)
    script.administer("key revoke", "principal/sue", target=passed)
    script.expect(LIVE, "evaluation_failed")
    evaluate(script, "passed", 0)
    script.expect(LIVE, "")


def clearing_pass_outlives_compromised_ones(script: Script) -> None:
    go_live(script)
    cleared_failure(script, 0)
    later = [evaluate(script, "passed", 0) for _ in range(5)]
    script.administer("key revoke", "principal/gus", target=later[0])
    script.expect(LIVE, "")


@caps.small
def compromised_releases(script: Script) -> None:
    go_live(script)
    grant(script, "sam", "steward")
    for kind, subject, person, reason in (
        ("", A1, "val", "quarantined"),
        ("dataset ", "dataset/d1", "sam", "data_quarantined"),
    ):
        quarantine = script.do(kind + "quarantine", subject)
        release = script.do(kind + "release", subject, (person, "gail"), target=quarantine)
        bury(script)
        script.administer("key revoke", "principal/" + person, target=release)
        script.expect(LIVE, reason)
        evaluate(script, "passed", 0)
        script.expect(LIVE, reason)
        script.do(kind + "release", subject, REVIEWERS, target=quarantine)
        script.expect(LIVE, "")


@caps.small
def compromised_release_of_test_data(script: Script) -> None:
    """The pass then turns out to have been on stopped data."""
    go_live(script)
    grant(script, "sam", "steward")
    script.do("dataset register", "dataset/d2", artifact=Artifact("tests", frozenset(["questions"])))
    quarantine = script.do("dataset quarantine", "dataset/d2")
    release = script.do("dataset release", "dataset/d2", ("sam", "gail"), target=quarantine)
    evaluate(script, "failed", 0)
    evaluate(script, "passed", 0, tested_on=("dataset/d2",))
    bury(script)
    script.administer("key revoke", "principal/sam", target=release)
    script.expect(LIVE, "evaluation_failed")


@caps.small
def cleared_for_one_version(script: Script) -> None:
    go_live(script)
    derive(script)
    evaluate(script, "failed", 0)
    passed = evaluate(script, "passed", 0, version=B1)
    bury(script)
    script.expect(LIVE, "evaluation_failed")
    script.expect(DERIVED, "")
    script.do("evaluate retract", B1, ("gus",), target=passed)
    script.expect(DERIVED, "evaluation_failed")


@caps.small
def cleared_for_one_environment(script: Script) -> None:
    """Only production excludes authors."""
    script.set_up()
    script.approve(A1, evaluate(script, "passed", 0))
    script.do("promote", A1, environment="qa")
    for word in ("failed", "passed"):
        evaluate(script, word, 1, "gail")
    bury(script)
    script.expect(LIVE._replace(environment="qa"), "")
    script.expect(LIVE, "evaluation_failed")


@caps.small
def renewal_with_stricter_clauses(script: Script) -> None:
    go_live(script)
    for word in ("failed", "passed"):
        evaluate(script, word, 0, "gail")
    bury(script)
    script.administer("policy publish", "policy/generated", policy=INDEPENDENT)
    where: dict[str, Any] = {"environment": "production"}
    request = script.do("request", A1, **where)
    votes = (script.do("approve", A1, ("vic",), target=request, **where),)
    if script.generator.do("promote", A1, by=("gail",), target=request, listed=votes, **where):
        raise Failure("pinned", "an author's pass clears the failure for the renewal")
    evaluate(script, "passed", 0)
    script.do("promote", A1, target=request, listed=votes, **where)
    script.expect(LIVE, "")


@caps.small
def source_declared_later(script: Script) -> None:
    """Its failure is older than the summary."""
    go_live(script)
    script.do("register", B1, word="adapter", artifact=Artifact("source"), names=("base/b1",))
    evaluate(script, "failed", 0, version=B1)
    bury(script)
    script.register(A2, B1)
    script.expect(LIVE, "evaluation_failed")


@caps.small
def test_data_declared_as_training_data(script: Script) -> None:
    script.set_up()
    for name in ("d2", "d3"):
        script.do("dataset register", "dataset/" + name, artifact=Artifact(name, frozenset([name + " rows"])))
    script.approve(A1, evaluate(script, "passed", 0, tested_on=("dataset/d2",)))
    evaluate(script, "failed", 1)
    evaluate(script, "passed", 1, tested_on=("dataset/d3",))
    script.expect(LIVE, "")
    script.register(A2, "dataset/d3")
    script.expect(LIVE, "evaluation_failed")


def clear_on(script: Script, test_set: str) -> None:
    evaluate(script, "failed", 0)
    evaluate(script, "passed", 0, tested_on=(test_set,))


def generator_gains_stopped_input(script: Script) -> None:
    """The model that generated the test data turns out to be trained on data that were withdrawn before the pass."""
    go_live(script)
    generator: dict[str, Any] = {"word": "adapter", "artifact": Artifact("generator", frozenset(["writer"]))}
    script.do("dataset register", "dataset/d2", artifact=Artifact("scraped"))
    script.do("register", B1, names=("base/b1",), **generator)
    script.do("dataset register", "dataset/d3", artifact=Artifact("tests"), names=(B1,))
    withdrawal = script.do("dataset withdraw", "dataset/d2", time=START)
    clear_on(script, "dataset/d3")
    script.expect(LIVE, "")
    script.do("register", "model/b/version/v2", names=("base/b1", "dataset/d2"), **generator)
    script.expect(LIVE, "evaluation_failed")
    script.do("set aside", "dataset/d2", REVIEWERS, word="entirely", target=withdrawal)
    script.expect(LIVE, "")


def test_set_gains_stopped_file(script: Script) -> None:
    """A file of the test set is the weights of a quarantined version, and counts once a second data set lists it."""
    go_live(script)
    files = frozenset(["tensors"])
    script.do("dataset register", "dataset/d2", artifact=Artifact("tests", files=files))
    script.do("register", B1, word="adapter", artifact=Artifact("other", files), names=("base/b1",))
    script.do("quarantine", B1)
    script.session.watched.clear()  # the model does not wait for the second data set
    clear_on(script, "dataset/d2")
    script.do("dataset register", "dataset/d3", artifact=Artifact("export", files=files))
    script.expect(LIVE, "evaluation_failed")


@caps.small
def older_pass_of_another_behaviour(script: Script) -> None:
    """It clears the failure of a copy until it is retracted, or until retracted passes displace it."""
    script.set_up()
    for version, root in ((A2, "ours"), (B1, "theirs")):
        artifact = Artifact(root, frozenset(["shared"]), behaviour=root)
        script.do("register", version, word="adapter", artifact=artifact, names=("base/b1",))
    script.approve(A2)
    question, passes = Question("ours", "production"), []

    def play(_: Script, number: int) -> None:
        passes.append(evaluate(script, "passed", number, version=A2))
        evaluate(script, "failed", number, version=B1)

    expect_steady(script, play, question)
    script.do("evaluate retract", A2, ("gus",), target=passes[0])
    script.expect(question, "", "outside_finding")
    evaluate(script, "passed", 0, version=A2)
    script.expect(question, "")
    for number in (1, 2, 3, 4) * 3:
        script.do("evaluate retract", A2, ("gus",), target=evaluate(script, "passed", number, version=A2))
    script.expect(question, "", "outside_finding")


@caps.small
def summary_that_is_not_updated(script: Script) -> None:
    """Newer versions have taken the derived version's place among the followers of its source."""
    go_live(script)
    derive(script)
    passed = cleared_failure(script, 0)
    listed = evaluate(script, "failed", 1)
    for number in range(2, 2 + caps.value("FOLLOWERS_MAX")):
        version = f"model/b/version/v{number}"
        script.do("register", version, word="quantised", artifact=Artifact(version[-2:]), names=("base/b1", A1))
        evaluate(script, "passed", 1, version=version)
        script.approve(version)
    bury(script)
    script.expect(DERIVED, "evaluation_failed")
    script.do("evaluate retract", A1, ("gus",), target=listed)
    script.expect(DERIVED, "")
    evaluate(script, "failed", 2)
    bury(script)
    script.expect(DERIVED, "evaluation_failed")
    evaluate(script, "passed", 2)
    script.expect(DERIVED, "")
    script.do("evaluate retract", A1, ("gus",), target=passed)
    script.expect(DERIVED, "evaluation_failed")


def one_test_fails_often(script: Script) -> None:
    """Both its oldest failures and their clearing passes are dropped."""
    go_live(script)
    passes = [cleared_failure(script, 0) for _ in range(12)]
    script.expect(LIVE, "")
    script.do("evaluate retract", A1, ("gus",), target=passes[-1])
    script.expect(LIVE, "evaluation_failed")


@caps.small
def rollback_and_rejection(script: Script) -> None:
    """Their warnings last until the renewal, however many findings follow."""
    script.set_up()
    script.do("register", A2, word="adapter", artifact=Artifact("earlier"), names=("base/b1",))
    script.approve(A2)
    script.do("deploy start", "endpoint/web", ("ops",), other=A1, target=script.approve(A1))
    script.do("deploy activate", "endpoint/web", ("ops",), root="files")
    script.do("deploy rollback", "endpoint/web", ("ops",), root="files", to_root="earlier", word="safety")
    request = script.do("request", A1, environment="production")
    script.do("reject", A1, ("vic",), environment="production", target=request)
    bury(script)
    script.expect(LIVE, "", "rolled_back", "rejected")
    script.approve(A1)
    script.expect(LIVE, "")


@caps.small
def weekly_update(script: Script) -> None:
    """A version's own pass for the failure of its source enters the summary within a week."""
    go_live(script)
    derive(script)

    def play(_: Script, number: int) -> None:
        evaluate(script, "failed", number)
        script.do("wait", "", (), time=START + 7 * DAY * (number + 1))
        evaluate(script, "passed", number, version=B1)

    expect_steady(script, play, DERIVED)


# ---- Relative limits, and editions of a test for which an approval has no baseline ----


def score(script: Script, version: str, number: int, word: str = "passed", auc: str = "0.9") -> int:
    return evaluate(script, word, number, version=version, metrics=(Metric("auc", "", auc),))


def train_further(script: Script) -> Question:
    script.set_up()
    script.approve(A1, score(script, A1, 0))
    script.do("register", A2, word="adapter", artifact=Artifact("next"), names=("base/b1", A1))
    return Question("next", "production")


def source_failed_an_earlier_edition(script: Script) -> None:
    """Its repeat clears the failure for a promotion of level 7, even if the repeat is of level 6."""
    question = train_further(script)
    score(script, A1, 0, "failed")
    score(script, A1, 0)
    script.generator.upgrade(7)
    score(script, A1, 1)
    script.approve(A2, score(script, A2, 1))
    script.expect(question, "")


def failure_of_a_later_edition(script: Script) -> None:
    """Only a repeat on the failed artifact needs no baseline, and the upgrade alone clears nothing."""
    question = train_further(script)
    script.approve(A2, score(script, A2, 0))
    score(script, A2, 1, "failed")
    score(script, A2, 1)
    script.generator.upgrade(7)
    script.expect(question, "evaluation_failed")
    score(script, A2, 1)
    script.expect(question, "")
    score(script, A1, 2, "failed")
    score(script, A2, 2)
    script.expect(question, "evaluation_failed")
    score(script, A1, 2)
    script.expect(question, "")
    score(script, A1, 0, "failed")
    score(script, A1, 0, auc="0.8")  # this edition has a baseline
    script.expect(question, "evaluation_failed")


RELATIVE = Policy(quality=(Clause("nightly", (NO_DROP,)),))
INDEPENDENT = Policy(quality=(Clause("nightly", exclude_author=True),))
PINNED_FINDINGS: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (7, Policy(), steady(cleared_failure)),
    (7, Policy(), steady(retracted_failure)),
    (7, Policy(), steady(overridden_failure)),
    (7, Policy(), steady(released_quarantine)),
    (7, Policy(), steady(released_data)),
    (7, Policy(), steady(overridden_revocation)),
    (7, Policy(), steady(overridden_withdrawal, bytes_per_round=8)),  # the reference to it stays
    (6, Policy(), upgraded_ledger),
    (7, Policy(), outside_failures),
    (7, Policy(), outside_withdrawals),
    (7, Policy(), omitted_assessment),
    (7, Policy(), retracted_clearing_pass),
    (7, Policy(), compromised_clearing_pass),
    (7, Policy(), clearing_pass_outlives_compromised_ones),
    (7, Policy(), compromised_releases),
    (7, Policy(), compromised_release_of_test_data),
    (7, Policy(), cleared_for_one_version),
    (7, INDEPENDENT, cleared_for_one_environment),
    (7, Policy(), renewal_with_stricter_clauses),
    (7, Policy(), source_declared_later),
    (7, Policy(quality=(Clause("nightly", test_data="not_training"),)), test_data_declared_as_training_data),
    (7, Policy(), generator_gains_stopped_input),
    (7, Policy(), test_set_gains_stopped_file),
    (7, Policy(), older_pass_of_another_behaviour),
    (7, Policy(), summary_that_is_not_updated),
    (7, Policy(), one_test_fails_often),
    (7, Policy(), rollback_and_rejection),
    (7, Policy(), weekly_update),
    (6, RELATIVE, source_failed_an_earlier_edition),
    (6, RELATIVE, failure_of_a_later_edition),
]
