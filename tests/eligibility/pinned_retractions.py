"""Short histories about retracted registrations (see pinned.py)."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from generator import TESTS
from history import DAY, START, Artifact, Policy, Question, Step
from pinned import A1, A2, B1, FILES, Script
from pinned_lineage import FIRST, SECOND, add_data, approve_trained_on
from session import Failure

TWO = ("gus", "val")


def retract(script: Script, subject: str, by: tuple[str, ...] = TWO) -> int:
    for level in range(script.session.model.level, 7):
        script.generator.upgrade(level + 1)
    return script.do("retract", subject, by, target=script.session.model.lineage.subjects[subject].index)


def deny(script: Script, rule: str, command: str, subject: str, by: tuple[str, ...] = TWO, **fields: Any) -> None:
    """Require that the model denies a step, and that the ledger does so by this rule."""
    session = script.session
    if command in ("retract", "correct", "classify"):
        fields["target"] = session.model.lineage.subjects[subject].index
    decision = session.driver.call("dry " + session.encode(Step(0, command, by, subject, **fields)))
    if rule not in decision or script.generator.do(command, subject, by=by, **fields):
        raise Failure("pinned", f"'{command}' of {subject} is not denied by {rule}: {decision}")


def wrong_data_until_a_compromise(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    script.register(A2, data := add_data(script, "unseen"))
    retraction = retract(script, A2)
    deny(script, "subject_retracted", "retract", A2)
    script.do("dataset quarantine", data)
    script.expect(FIRST, "")
    script.administer("key revoke", "principal/gus", target=retraction)
    script.expect(FIRST, "data_quarantined")
    deny(script, "retraction_ends_finding", "retract", A2, ("gail", "val"))
    deny(script, "subject_ended", "request", A2, ("gail",), environment="production")


def claim_that_two_registrations_share(script: Script) -> None:
    script.set_up()
    script.register(A2, "dataset/d1")
    script.register(third := "model/a/version/v3")
    retract(script, A1)
    script.expect(FIRST, "not_approved")
    script.approve(third)
    script.do("dataset quarantine", "dataset/d1")
    script.expect(FIRST, "data_quarantined")


def only_the_own_run_goes_with_a_version(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    for name in ("own", "other"):
        script.do("run start", "model/a/run/" + name, names=("base/b1", add_data(script, name)))
        script.do("run complete", "model/a/run/" + name, root=FILES.root)
    script.do("register", A2, word="adapter", artifact=FILES, names=("base/b1",), other="model/a/run/own")
    retract(script, A2)
    retract(script, "dataset/own")
    deny(script, "retraction_in_use", "retract", "dataset/other")
    script.do("dataset quarantine", "dataset/own")
    script.expect(FIRST, "")
    script.do("dataset quarantine", "dataset/other")
    script.expect(FIRST, "data_quarantined")


def exemption_does_not_cover_a_derived_version(script: Script) -> None:
    script.set_up()
    script.do("register", B1, word="quantised", artifact=Artifact("small"), names=("base/b1", A1))
    script.register(A2, data := add_data(script, "unseen"))
    withdrawal = script.do("dataset withdraw", data, time=START + 9 * DAY)
    for version in (A1, B1):
        deny(script, "retraction_ends_finding", "retract", A2)
        script.do("set aside", data, TWO, target=withdrawal, word="for", other=version)
    retract(script, A2)


def binding_finding_must_stay_binding(script: Script) -> None:
    script.set_up()
    data = add_data(script, "unseen")
    for version in (A2, B1):
        script.register(version, data)
    script.do("dataset quarantine", data)
    deny(script, "retraction_ends_finding", "retract", A2)


def copies_of_retracted_data(script: Script) -> None:
    """A copy inherits from the next registration, and keeps that after a compromise."""
    script.set_up()
    right, wrong, rows = add_data(script, "right"), add_data(script, "wrong"), Artifact("x", frozenset(["x rows"]))
    for name, sources in (("first", (wrong,)), ("second", (right,)), ("third", ())):
        script.do("dataset register", "dataset/" + name, artifact=rows, names=sources)
    approve_trained_on(script, "dataset/third")
    script.approve(A1)
    script.do("evaluate", A1, word="passed", test=TESTS[0], tested_on=("dataset/third",))
    retraction = retract(script, "dataset/first")
    deny(script, "subject_retracted", "dataset register", "dataset/y", artifact=Artifact("y"), names=("dataset/first",))
    deny(script, "subject_retracted", "correct", "dataset/first", licence="mit")
    quarantine = script.do("dataset quarantine", wrong)
    script.expect(SECOND, "")
    script.do("dataset release", wrong, ("gail", "gus"), target=quarantine)
    script.do("dataset quarantine", right)
    script.expect(FIRST, "", "tested_on_stopped_data")
    script.administer("key revoke", "principal/val", target=retraction)
    script.expect(SECOND, "data_quarantined")


def licence_passes_to_the_next_registration(script: Script) -> None:
    script.set_up()
    for name, licence in (("first", "LicenseRef-wrong"), ("second", "mit"), ("third", "")):
        script.do("dataset register", "dataset/" + name, artifact=Artifact("x"), licence=licence)
    retraction = retract(script, "dataset/first")
    approve_trained_on(script, "dataset/third")
    script.administer("key revoke", "principal/val", target=retraction)
    script.expect(SECOND, "key_compromised")


def approval_needs_the_retraction_of_a_higher_tier(script: Script) -> None:
    script.set_up()
    script.do("model update", "model/b", tier=2)
    script.register(A2, add_data(script, "unseen"))
    script.register(B1)
    harmless, needed = retract(script, A2), retract(script, B1, ("gail", "gus"))
    script.approve(A1)
    script.administer("key revoke", "principal/val", target=harmless)
    script.expect(FIRST, "")
    script.administer("key revoke", "principal/gus", target=needed)
    script.expect(FIRST, "key_compromised")


def failed_weights_return_as_a_base(script: Script) -> None:
    script.set_up()
    script.do("evaluate", A1, word="failed", test=TESTS[0])
    retract(script, A1)
    script.do("base register", "base/again", artifact=FILES)
    script.do("register", B1, word="adapter", artifact=Artifact("second"), names=("base/again",))
    script.expect(SECOND, "evaluation_failed")
    script.do("evaluate", B1, word="passed", test=TESTS[0])
    script.approve(B1)
    script.do("assess", A1, tier=2)
    script.expect(SECOND, "", "stricter_tier")


def no_way_back_into_service(script: Script) -> None:
    script.set_up()
    approvals = {A1: script.approve(A1)}
    deny(script, "retraction_in_use", "retract", A1)
    script.do("register", A2, word="adapter", artifact=Artifact("second"), names=("base/b1",))
    approvals[A2] = script.approve(A2)
    for version, root in ((A1, "files"), (A2, "second")):
        script.do("deploy start", "endpoint/web", ("ops",), other=version, target=approvals[version])
        script.do("deploy activate", "endpoint/web", ("ops",), root=root)
        script.do("retire", version, word="replaced")
        deny(script, "retraction_in_use", "retract", version)
    retract(script, A1)
    back = {"root": "second", "to_root": "files", "word": "safety"}
    deny(script, "not_approved", "deploy rollback", "endpoint/web", ("ops",), **back)


def signers_and_later_findings(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    script.administer("role grant", "principal/gus", word="author")
    script.do("register", B1, ("gus",), word="adapter", artifact=FILES, names=("base/b1",))
    deny(script, "correction_by_two", "retract", B1, ("val",))
    deny(script, "retraction_by_authors", "retract", B1, ("gail", "gus"))
    retract(script, B1)
    script.expect(Question("files", "production", version=B1), "retired")
    script.do("quarantine", B1)
    script.expect(FIRST, "quarantined")


def only_level_7_knows_who_copied_a_base(script: Script) -> None:
    script.set_up()
    script.do("base register", "base/old", ("gus",), artifact=Artifact("base"))
    retract(script, "base/old", ("gus", "gail"))
    script.do("base register", "base/new", ("gus",), artifact=Artifact("base"))
    deny(script, "author", "retract", "base/new", ("gus", "gail"))


def evaluator_who_registers_a_base_stays_independent(script: Script) -> None:
    """The author's pass therefore does not clear the failure for the base."""
    script.set_up()
    script.do("evaluate", A1, ("gus",), word="failed", test=TESTS[0])
    script.do("evaluate", A1, word="passed", test=TESTS[0])
    script.do("register", B1, word="merge", artifact=Artifact("merged"), names=("base/b1", A1))
    script.do("base register", "base/merged", ("gus",), artifact=Artifact("merged"))
    deny(script, "retraction_ends_finding", "retract", B1)


PINNED_RETRACTIONS: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (4, Policy(), wrong_data_until_a_compromise),
    (7, Policy(), wrong_data_until_a_compromise),
    (3, Policy(), claim_that_two_registrations_share),
    (7, Policy(), claim_that_two_registrations_share),
    (6, Policy(), only_the_own_run_goes_with_a_version),
    (7, Policy(), exemption_does_not_cover_a_derived_version),
    (7, Policy(), binding_finding_must_stay_binding),
    (7, Policy(), copies_of_retracted_data),
    (7, Policy(), approval_needs_the_retraction_of_a_higher_tier),
    (6, Policy(data_licences=("mit",)), licence_passes_to_the_next_registration),
    (7, Policy(), failed_weights_return_as_a_base),
    (7, Policy(), no_way_back_into_service),
    (7, Policy(), signers_and_later_findings),
    (6, Policy(), only_level_7_knows_who_copied_a_base),
    (7, Policy(), evaluator_who_registers_a_base_stays_independent),
]
