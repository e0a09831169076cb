"""Short histories about data classes (see pinned.py)."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from generator_classes import IMPACT
from history import CLASSES, CONFIDENTIAL, INTERNAL, PERSONAL, PUBLIC, UNKNOWN, Artifact, Policy, Question
from identities import is_older_form
from pinned import A1, A2, B1, DATA, Script
from pinned_lineage import FIRST, SECOND, add_data, approve_trained_on
from pinned_retractions import TWO, deny, retract
from session import Failure

ASSESSED, FORBIDDEN = Policy(assessed_classes=(PERSONAL,)), Policy(forbidden_classes=(PERSONAL,))
D1 = "dataset/d1"  # the data of A1, which has no class after the set-up


def classify(script: Script, data: str, data_class: int, by: tuple[str, ...] = TWO) -> int:
    registration = script.session.model.lineage.subjects[data].index
    return script.do("classify", data, by, data_class=data_class, target=registration)


def expect_class(script: Script, subject: str, expected: int) -> None:
    """The session compares the model's classes with the ledger's."""
    model = script.session.model
    if (found := model.class_value(model.lineage.subjects[subject]).data_class) != expected:
        raise Failure("pinned", f"the class of {subject} is {CLASSES[found]}, and not {CLASSES[expected]}")


def add_version(script: Script, root: str, *inputs: str, kind: str = "adapter") -> str:
    script.do("register", "model/a/version/" + root, word=kind, artifact=Artifact(root), names=("base/b1", *inputs))
    return "model/a/version/" + root


def vote(script: Script, version: str) -> dict[str, Any]:
    """Request and approve a version. Return the fields of its promotion."""
    request = script.do("request", version, environment="production")
    fields: dict[str, Any] = {"environment": "production", "target": request}
    return fields | {"listed": (script.do("approve", version, ("vic",), **fields),)}


def deny_promotion(script: Script, version: str, fields: dict[str, Any]) -> None:
    if script.generator.do("promote", version, by=("gail",), **fields):
        raise Failure("pinned", f"the promotion of {version} is allowed")


def edition_of_personal_data_needs_an_assessment(script: Script) -> None:
    script.set_up()
    approve_trained_on(script, public := add_data(script, "open", data_class=PUBLIC))
    edition = add_data(script, "feb", names=(add_data(script, "jan", data_class=PERSONAL),), data_class=PUBLIC)
    version = add_version(script, "adapter", public, edition)
    deny_promotion(script, version, fields := vote(script, version))
    script.do("evaluate", version, word="passed", test=IMPACT)
    script.do("promote", version, **fields)


def class_passes_through_versions(script: Script) -> None:
    script.set_up()
    classify(script, D1, PERSONAL)
    public = add_data(script, "open", data_class=PUBLIC)
    expect_class(script, add_version(script, "small", A1, public, kind="quantised"), PERSONAL)
    expect_class(script, add_data(script, "generated", names=(A1,), data_class=PUBLIC), PERSONAL)
    script.register(B1, public)
    expect_class(script, B1, PERSONAL)


def class_of_the_event_only_raises(script: Script) -> None:
    script.set_up()
    classify(script, D1, PERSONAL)
    deny_promotion(script, A1, (fields := vote(script, A1)) | {"data_class": PUBLIC})
    classify(script, D1, PUBLIC)
    deny_promotion(script, A1, fields | {"data_class": PERSONAL})
    script.do("promote", A1, **fields)


def unknown_class_matches(script: Script) -> None:
    script.set_up()
    mixed = add_version(script, "mixed", D1, add_data(script, "open", data_class=PUBLIC))
    for version in (A1, mixed, add_version(script, "undeclared")):
        expect_class(script, version, UNKNOWN)
        deny_promotion(script, version, fields := vote(script, version))
        deny_promotion(script, version, fields | {"data_class": PUBLIC})


def source_without_data(script: Script) -> None:
    """From level 8 on, it makes the class of later versions unknown, but not that of generated data."""
    script.set_up()
    public, blank = add_data(script, "open", data_class=PUBLIC), add_version(script, "blank")
    merged = add_version(script, "merged", blank, public, kind="merge")
    if script.session.model.level < 8:
        expect_class(script, merged, PUBLIC)
        script.approve(merged)
        script.expect(Question("merged", "production"), "")
        script.generator.upgrade(8)
        script.expect(Question("merged", "production"), "", "stricter_policy")
    small = add_version(script, "small", merged, kind="quantised")
    expect_class(script, small, UNKNOWN)
    deny_promotion(script, small, vote(script, small))
    generated = add_data(script, "generated", names=(blank,), data_class=PUBLIC)
    expect_class(script, add_version(script, "pupil", generated), PUBLIC)


def content_keeps_its_highest_class(script: Script) -> None:
    script.set_up()
    script.do("dataset register", "dataset/open", artifact=DATA, data_class=PUBLIC)
    script.approve(A1)
    for each in (PERSONAL, CONFIDENTIAL, INTERNAL):
        script.do("dataset register", "dataset/" + CLASSES[each], artifact=DATA, data_class=each)
        script.expect(FIRST, "", "stricter_policy")
    classify(script, D1, PUBLIC)
    expect_class(script, A1, PERSONAL)
    classify(script, "dataset/personal", PUBLIC)
    expect_class(script, A1, CONFIDENTIAL)
    retract(script, "dataset/confidential")
    expect_class(script, A1, INTERNAL)
    script.expect(FIRST, "")


def files_keep_their_class(script: Script) -> None:
    script.set_up()
    add_data(script, "customers", "names", "orders", data_class=PERSONAL)
    expect_class(script, add_data(script, "export", "names", "more", data_class=PUBLIC), PERSONAL)
    expect_class(script, add_data(script, "large", shares=("dataset/customers",), data_class=PUBLIC), PERSONAL)


def anonymised_edition_until_a_compromise(script: Script) -> None:
    script.set_up()
    source = add_data(script, "customers", "names", "orders", data_class=PERSONAL)
    edition = add_data(script, "anonymised", "orders", names=(source,), data_class=PUBLIC)
    deny(script, "correction_by_two", "classify", edition, ("val",), data_class=PUBLIC)
    correction = classify(script, edition, PUBLIC)
    approve_trained_on(script, add_data(script, "next", "orders", names=(edition,), data_class=PUBLIC))
    expect_class(script, add_version(script, "both", edition, source), PERSONAL)
    script.administer("key revoke", "principal/val", target=correction)
    expect_class(script, A2, PERSONAL)
    script.expect(SECOND, "key_compromised")


def source_rises_after_the_correction_of_an_edition(script: Script) -> None:
    script.set_up()
    classify(script, edition := add_data(script, "edition", names=(D1,)), INTERNAL)
    approve_trained_on(script, edition)
    correction = classify(script, D1, PERSONAL)
    script.expect(SECOND, "", "stricter_policy")
    script.administer("key revoke", "principal/val", target=correction)
    script.expect(SECOND, "", "stricter_policy")
    script.do("evaluate", A2, word="passed", test=IMPACT)
    script.expect(SECOND, "")


def only_a_known_class_warns_an_older_approval(script: Script) -> None:
    script.set_up()
    script.approve(add_version(script, "second", D1, add_data(script, "unclassified")))
    for level in range(script.session.model.level, 7):
        script.generator.upgrade(level + 1)
    script.expect(SECOND._replace(strict=True), "")
    classify(script, D1, INTERNAL)
    script.expect(SECOND._replace(strict=True), "")
    classify(script, D1, PERSONAL)
    script.expect(SECOND, "", "stricter_policy")
    script.expect(SECOND._replace(strict=True), "warning")


def unknown_class_warns_an_approval_of_level_7(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    script.administer("policy publish", "policy/generated", policy=ASSESSED)
    script.expect(FIRST, "", "stricter_policy")
    classify(script, D1, PUBLIC)
    script.expect(FIRST, "")
    script.register(A2, add_data(script, "unclassified"))
    script.expect(FIRST, "", "stricter_policy")


def vote_survives_the_upgrade_but_not_a_higher_class(script: Script) -> None:
    script.set_up()
    other = add_version(script, "second", D1)
    first, second = vote(script, A1), vote(script, other)
    script.generator.upgrade(7)
    script.do("promote", A1, **first)
    classify(script, D1, PERSONAL)
    deny_promotion(script, other, second)


def approval_needs_the_retraction_of_a_personal_copy(script: Script) -> None:
    script.set_up()
    classify(script, D1, PUBLIC)
    script.do("dataset register", "dataset/copy", artifact=DATA, data_class=PERSONAL)
    retraction = retract(script, "dataset/copy")
    deny(script, "subject_retracted", "classify", "dataset/copy", data_class=PUBLIC)
    script.approve(A1)
    script.administer("key revoke", "principal/val", target=retraction)
    expect_class(script, A1, PERSONAL)
    script.expect(FIRST, "key_compromised")


def class_of_the_event_replaces_no_correction(script: Script) -> None:
    """Without the correction, the class would be unknown whatever the promotion states."""
    script.set_up()
    correction = classify(script, D1, PUBLIC)
    script.do("promote", A1, data_class=PERSONAL, **vote(script, A1))
    script.administer("key revoke", "principal/" + TWO[0], target=correction)
    script.expect(FIRST, "key_compromised")


def older_digest_is_no_listed_file(script: Script) -> None:
    """The mixture is thus the oldest data set that lists the file."""
    script.set_up()
    rows = Artifact("single", frozenset(["file"]))
    while not is_older_form(script.generator.steps + 1, rows):
        script.generator.steps += 1
    script.do("dataset register", "dataset/single", artifact=rows, data_class=PUBLIC)
    add_data(script, "mixture", "file", data_class=CONFIDENTIAL)
    script.do("dataset register", "dataset/copy", artifact=rows)
    expect_class(script, "dataset/copy", CONFIDENTIAL)


PINNED_CLASSES: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (7, ASSESSED, edition_of_personal_data_needs_an_assessment),
    (7, ASSESSED, class_passes_through_versions),
    (7, ASSESSED, class_of_the_event_only_raises),
    (7, ASSESSED, unknown_class_matches),
    (7, FORBIDDEN, unknown_class_matches),
    (7, ASSESSED, content_keeps_its_highest_class),
    (7, ASSESSED, files_keep_their_class),
    (7, ASSESSED, anonymised_edition_until_a_compromise),
    (7, ASSESSED, source_rises_after_the_correction_of_an_edition),
    *((level, ASSESSED, only_a_known_class_warns_an_older_approval) for level in (3, 4, 5, 6)),
    *((level, FORBIDDEN, only_a_known_class_warns_an_older_approval) for level in (5, 6)),
    (7, Policy(), unknown_class_warns_an_approval_of_level_7),
    (6, Policy(), vote_survives_the_upgrade_but_not_a_higher_class),
    (7, FORBIDDEN, approval_needs_the_retraction_of_a_personal_copy),
    (7, Policy(assessed_classes=(INTERNAL,)), class_of_the_event_replaces_no_correction),
    (7, Policy(), older_digest_is_no_listed_file),
    *((level, ASSESSED, source_without_data) for level in (7, 8)),
]
