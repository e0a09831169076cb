"""Short histories about further stops, overtaken removals and the quarantines of bases (see pinned.py)."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from generator_evidence import HOLDOUT
from history import Artifact, Metric, Policy, Question
from pinned import A1, A2, B1, JOB, REVIEWERS, Script, delegate, train_by_recipe
from pinned_results import AT_LEAST, RECIPES, deny

ORIGINAL, COPY = (Question("files", "production", version=each) for each in (A1, B1))
ADMINS = ("root1", "root2")
WEB, OPS = "endpoint/web", ("ops",)


def begin(script: Script) -> None:
    script.set_up()
    script.approve(A1)


def a_release_leaves_other_quarantines(script: Script) -> None:
    """Another actor or another cause makes a finding of its own."""
    begin(script)
    stops = [("gail", "licence"), ("gus", "licence"), ("gail", "safety")]
    for each in [script.do("quarantine", A1, (person,), cause=cause) for person, cause in stops]:
        script.expect(ORIGINAL, "quarantined")
        script.do("release", A1, REVIEWERS, target=each)
    script.expect(ORIGINAL, "")


def a_replaced_quarantine_cannot_be_ended(script: Script) -> None:
    begin(script)
    for prefix, subject, reason in (
        ("", A1, "quarantined"),
        ("dataset ", "dataset/d1", "data_quarantined"),
        ("base ", "base/b1", "input_quarantined"),
    ):
        first, second = (script.do(prefix + "quarantine", subject) for _ in range(2))
        deny(script, prefix + "release", subject, REVIEWERS, target=first)
        deny(script, "set aside", subject, REVIEWERS, word="plain", target=first)
        script.expect(ORIGINAL, reason)
        script.do(prefix + "release", subject, REVIEWERS, target=second)
        script.expect(ORIGINAL, "")


def a_replacement_keeps_the_wider_authority(script: Script) -> None:
    """Only the first quarantine has a signer with a global role."""
    begin(script)
    script.register(B1)
    script.approve(B1)
    for person in ("ann", "abe"):
        script.administer("role grant", "principal/" + person, word="reviewer", other="model/a")
    script.do("quarantine", A1, ("ann", "gus"))
    for _ in range(2):
        newest = script.do("quarantine", A1, ("ann",))
        script.expect(COPY, "quarantined")
    script.do("release", A1, ("ann", "abe"), target=newest)
    script.expect(ORIGINAL, "")
    script.expect(COPY, "quarantined")


def a_released_quarantine_is_not_replaced(script: Script) -> None:
    """It applies again if its release turns out to be forged."""
    begin(script)
    forged = script.do("release", A1, ("gus", "val"), target=script.do("quarantine", A1))
    script.do("release", A1, ("gail", "val"), target=script.do("quarantine", A1))
    script.expect(ORIGINAL, "")
    script.administer("key revoke", "principal/gus", target=forged)
    script.expect(ORIGINAL, "quarantined")


def an_old_quarantine_is_not_replaced(script: Script) -> None:
    begin(script)
    old = script.do("quarantine", A1)
    deny(script, "quarantine", A1)
    script.generator.upgrade(9)
    script.do("release", A1, REVIEWERS, target=script.do("quarantine", A1))
    script.expect(ORIGINAL, "quarantined")
    script.do("release", A1, REVIEWERS, target=old)
    script.expect(ORIGINAL, "")


def only_a_wider_quarantine_is_added(script: Script) -> None:
    """This is the rule below feature level 9."""
    begin(script)
    script.administer("role grant", "principal/ann", word="reviewer", other="model/a")
    script.do("quarantine", A1, ("ann",))
    script.do("quarantine", A1)
    deny(script, "quarantine", A1, ("ann",))


def an_emergency_replaces_no_ordinary_quarantine(script: Script) -> None:
    begin(script)
    script.approve(A1, environment="qa")
    script.administer("role grant", "principal/ops", word="reviewer")
    script.do("incident open", "incident/i1", OPS)
    opening = script.do("breakglass open", "incident/i1", OPS, environment="qa")
    script.do("quarantine", A1, OPS)
    script.do("quarantine", A1, OPS, target=opening)
    script.expect(ORIGINAL, "quarantined")


def a_pass_between_a_quarantine_and_its_replacement(script: Script) -> None:
    """The test data were already stopped, so the pass clears nothing although it precedes the newest quarantine."""
    begin(script)
    script.do("dataset register", "dataset/tests", artifact=Artifact("tests"))
    script.do("evaluate", A1, word="failed", test=HOLDOUT)
    script.do("dataset quarantine", "dataset/tests")
    script.do("evaluate", A1, word="passed", test=HOLDOUT, tested_on=("dataset/tests",))
    for _ in range(2):
        newest = script.do("dataset quarantine", "dataset/tests")
        script.expect(ORIGINAL, "evaluation_failed")
    script.do("dataset release", "dataset/tests", REVIEWERS, target=newest)
    script.expect(ORIGINAL, "")


def an_override_leaves_a_further_revocation(script: Script) -> None:
    """Another actor or another cause makes a finding of its own."""
    begin(script)
    first, second = (script.do("base status", "base/b1", by, word="revoked") for by in (REVIEWERS, REVIEWERS[::-1]))
    for each in (first, second):
        script.expect(ORIGINAL, "input_revoked")
        script.do("set aside", "base/b1", REVIEWERS, word="plain", target=each)
    script.expect(ORIGINAL, "")
    first, second = (script.do("revoke", A1, REVIEWERS, word=cause) for cause in ("safety", "age"))
    script.do("set aside", A1, REVIEWERS, word="plain", target=second)
    script.expect(ORIGINAL, "revoked")
    script.do("set aside", A1, REVIEWERS, word="plain", target=first)


def a_replaced_revocation_cannot_be_overridden(script: Script) -> None:
    begin(script)
    for command, subject, word, reason in (
        ("base status", "base/b1", "revoked", "input_revoked"),
        ("revoke", A1, "safety", "revoked"),
    ):
        first, second = (script.do(command, subject, REVIEWERS, word=word) for _ in range(2))
        deny(script, "set aside", subject, REVIEWERS, word="plain", target=first)
        script.expect(ORIGINAL, reason)
        script.do("set aside", subject, REVIEWERS, word="plain", target=second)


def an_old_revocation_is_not_replaced(script: Script) -> None:
    begin(script)
    old = script.do("base status", "base/b1", REVIEWERS, word="revoked")
    script.generator.upgrade(9)
    for each in (script.do("base status", "base/b1", REVIEWERS, word="revoked"), old):
        script.expect(ORIGINAL, "input_revoked")
        script.do("set aside", "base/b1", REVIEWERS, word="plain", target=each)
    script.expect(ORIGINAL, "")


def a_reinstatement_names_the_newest_suspension(script: Script) -> None:
    begin(script)
    first, second = (script.do("principal suspend", "principal/gus", ADMINS) for _ in range(2))
    deny(script, "principal reinstate", "principal/gus", ADMINS, target=first)
    deny(script, "quarantine", A1, ("gus",))
    script.administer("principal reinstate", "principal/gus", target=second)
    script.do("quarantine", A1, ("gus",))


def two_people_release_a_base(script: Script) -> None:
    """The policy lets one steward record every status of a base."""
    begin(script)
    script.administer("role grant", "principal/ann", word="reviewer", other="model/a")
    quarantine = script.do("base quarantine", "base/b1")
    deny(script, "run start", "model/a/run/r1", names=("base/b1",))
    for status in ("deprecated", "advisory"):
        script.do("base status", "base/b1", word=status)
    for signers in (("gail",), ("gail", "ann"), ("gail", "vera")):
        deny(script, "base release", "base/b1", signers, target=quarantine)
    script.expect(ORIGINAL, "input_quarantined")
    script.do("base release", "base/b1", ("gail", "vic"), target=quarantine)
    script.expect(ORIGINAL, "", "deprecated")


def only_removals_may_be_overtaken(script: Script) -> None:
    script.set_up()
    script.do("register", A2, word="adapter", artifact=Artifact("next"), names=("base/b1",))
    starts: list[dict[str, Any]] = [{"other": each, "target": script.approve(each)} for each in (A1, A2)]
    old = script.do("deploy start", WEB, OPS, **starts[1])
    script.do("deploy activate", WEB, OPS, root="next")
    deny(script, "deploy start", WEB, OPS, overtaken=old, **starts[0])
    script.do("deploy start", WEB, OPS, **starts[0])
    deny(script, "deploy activate", WEB, OPS, root="files", overtaken=old)
    if script.session.model.level < 9:
        deny(script, "deploy fail", WEB, OPS, root="files", word="health", overtaken=old)
        script.generator.upgrade(9)
    script.do("deploy fail", WEB, OPS, root="files", word="health", overtaken=old)
    script.do("deploy rollback", WEB, OPS, root="next", to_root="files", word="capacity", overtaken=old)
    deny(script, "deploy retire", WEB, OPS, root="next", overtaken=old)
    script.do("deploy retire", WEB, OPS, root="files", overtaken=old)

    old = script.do("alias set", "model/a", environment="production", other=A1)
    script.do("alias set", "model/a", environment="production", root="files", other=A2)
    deny(script, "alias set", "model/a", environment="production", root="next", other=A1, overtaken=old)
    deny(script, "alias remove", "model/a", environment="production", root="files", overtaken=old)
    script.do("alias remove", "model/a", environment="production", root="next", overtaken=old)


def a_recipe_needs_an_inspection(script: Script) -> None:
    """A version from below level 9 is still promoted."""
    script.set_up()
    delegate(script)
    train_by_recipe(script, AT_LEAST)
    code, is_old = script.session.model.all("code register")[0].step.id, script.session.model.level < 9
    name, run, files = "model/a/version/v3", "model/a/run/r2", Artifact("unseen")
    script.do("run start", run, JOB, names=("base/b1", "dataset/d1"), code=code)
    script.do("run complete", run, JOB, root=files.root)
    script.do("register", name, JOB, word="adapter", artifact=files, names=("base/b1",), other=run, uninspected=True)
    script.do("evaluate", name, JOB, word="measured", test=HOLDOUT, metrics=(Metric("auc", "", "0.8"),))
    if is_old:
        script.generator.upgrade(9)
        script.do("promote", name, JOB, environment="production", other="recipe/r1")
    else:
        deny(script, "promote", name, JOB, environment="production", other="recipe/r1")
        script.approve(name)
    script.do("promote", A2, JOB, environment="production", other="recipe/r1")


PINNED_STOPS: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (9, Policy(), a_release_leaves_other_quarantines),
    (9, Policy(), a_replaced_quarantine_cannot_be_ended),
    (9, Policy(), a_replacement_keeps_the_wider_authority),
    (9, Policy(), a_released_quarantine_is_not_replaced),
    (8, Policy(), an_old_quarantine_is_not_replaced),
    (8, Policy(), only_a_wider_quarantine_is_added),
    (9, Policy(), an_emergency_replaces_no_ordinary_quarantine),
    (9, Policy(), a_pass_between_a_quarantine_and_its_replacement),
    (9, Policy(), an_override_leaves_a_further_revocation),
    (9, Policy(), a_replaced_revocation_cannot_be_overridden),
    (8, Policy(), an_old_revocation_is_not_replaced),
    (9, Policy(), a_reinstatement_names_the_newest_suspension),
    (9, Policy(), two_people_release_a_base),
    *((level, Policy(), only_removals_may_be_overtaken) for level in (8, 9)),
    *((level, RECIPES, a_recipe_needs_an_inspection) for level in (8, 9)),
]
