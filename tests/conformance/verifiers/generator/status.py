"""Status proofs that the releases wrote. tests/released/history.py and level_*.py record what each one is about."""

from collections.abc import Iterator
from dataclasses import replace

from generator import paper
from generator.case import Case, read_folder, released
from generator.paper import Proof, flip

RELEASES = {3: "03c9530", 4: "8c4dfcb", 5: "d97317c", 6: "fb83f7a", 8: "2e90fe5"}  # by feature level
CENTURY = {"max-age": "36500d"}
PRODUCTION = {"environment": "production"} | CENTURY
TUNED, REVOKED = "openai:ft:gpt-4o-mini:acme::kept", "openai:ft:gpt-4o-mini:acme::lost"
# The manifest roots of the folders `sound-base`, `assistant-1`, `assistant-2` and `fine`.
BASE = "170e9afb86ffb8853a9474d51ebba2401f3dbfff380f3f1ac052b1671dc7ec54"
OLD_ASSISTANT = "2ad032c80598da3be84c8d7a18858dd23e7fd3f0520ab2bc2af9e63927793eb8"
ASSISTANT = "ec9dcac6214e438d431921542ddfd8036099d098925532697e565c1bcb19ad92"
FINE = "d69ad56ae7d36457d076219c868ea041d2eee5fcfb221741d7bb48a9f956210f"


def of_release(level: int, name: str, reason: str, description: str, file: str, model: str | None = "") -> Case:
    """The model folder has the name of the proof's file, unless `model` is another name or None."""
    ledger = released(RELEASES[level])
    return Case(
        f"status-{level}-{name}",
        reason,
        description,
        (ledger / "ledger.trust").read_text(),
        Proof.read(ledger / f"{file}.status"),
        None if model is None else read_folder(ledger / (model or file)),
        PRODUCTION,
    )


def altered_entries(case: Case, prefix: str) -> Iterator[Case]:
    yield case.but(
        f"{prefix}-entry-changed",
        "state",
        "One bit of a state entry is changed.",
        proof=case.proof.changed(paper.SHOWN, flip, -1),
    )
    yield case.but(
        f"{prefix}-entry-removed",
        "state",
        "One state entry was removed.",
        proof=case.proof.changed(paper.SHOWN, lambda _: None, -1),
    )


def answers() -> Iterator[Case]:
    for level, file, reason, description in (
        (3, "revoked", "revoked", "The version was revoked."),
        (3, "unapproved", "not-approved", "The version is registered, but was never approved."),
        (4, "released", "approved", "The version was released from its quarantine."),
        (4, "failed", "failed", "An evaluation of the version failed after its approval."),
        (4, "twin", "revoked", "The same artifact was revoked as a version of another model."),
        (5, "quarantined", "blocked", "The version is quarantined."),
        (5, "on-revoked-base", "blocked", "The version's base model was revoked."),
    ):
        yield of_release(level, file, reason, description, file)

    old = of_release(3, "approved", "approved", "The version is approved for production.", "fine")
    yield old
    yield old.but(
        "status-3-base",
        "level",
        "The question names a base, which feature level 3 cannot prove.",
        question=PRODUCTION | {"base": BASE},
    )
    yield old.but(
        "status-3-root",
        "approved",
        "The question gives the manifest root in place of a folder.",
        model=None,
        question=PRODUCTION | {"root": FINE},
    )
    warned = of_release(
        4, "warning", "warning", "The version is approved, but was tested on its training data.", "fine"
    )
    yield warned
    yield warned.but(
        "status-4-strict",
        "strict",
        "The version has a warning, and the question is strict.",
        question=PRODUCTION | {"strict": True},
    )
    based = warned.but(
        "status-4-base", "warning", "The question names the approved base.", question=PRODUCTION | {"base": BASE}
    )
    yield based
    yield based.but(
        "status-4-other-base",
        "other-base",
        "The question names a base that is not the approved one.",
        question=PRODUCTION | {"base": ASSISTANT},
    )

    endpoint = of_release(
        5, "endpoint", "approved", "The version is deployed at the endpoint.", "level-5-endpoint", "assistant-2"
    )
    endpoint = replace(endpoint, question={"endpoint": "chat"} | CENTURY)
    yield endpoint
    yield endpoint.but(
        "status-5-other-endpoint",
        "other-question",
        "The question names another endpoint.",
        question={"endpoint": "search"} | CENTURY,
    )
    for name, reason, description, model, question in (
        ("prompts", "approved", "The prompts are approved for these weights.", "prompts-2", {"base": ASSISTANT}),
        ("other-weights", "absent", "The prompts belong to other weights.", "prompts-2", {"base": OLD_ASSISTANT}),
        ("hosted", "approved", "The hosted model is approved with these prompts.", "prompts-2", {"hosted": TUNED}),
        (
            "any-prompt",
            "approved",
            "The hosted model is approved with some prompts.",
            None,
            {"hosted": TUNED, "any-prompt": True},
        ),
        ("revoked-hosted", "revoked", "The hosted version was revoked.", "prompts-1", {"hosted": REVOKED}),
    ):
        case = of_release(5, name, reason, description, "level-5-" + name, model)
        yield replace(case, question=PRODUCTION | question)


def answers_of_level_6() -> Iterator[Case]:
    for name, reason, description, model in (
        ("cleared", "approved", "A later pass cleared the version's failure.", "nightly"),
        ("revoked-generator", "blocked", "The model that generated the training data was revoked.", "student"),
        ("exempt", "approved", "An override exempts the training data from a withdrawal.", "on-cleaned"),
        ("withdrawn", "data-blocked", "The source of the training data was withdrawn.", "on-grown"),
    ):
        yield of_release(6, name, reason, description, "level-6-" + name, model)
    for name, reason, description, model in (
        ("application", "approved", "Only another application of the hosted model was revoked.", "helpdesk-1"),
        ("revoked-application", "revoked", "The application of a public hosted model was revoked.", "helpdesk-2"),
    ):
        case = of_release(6, name, reason, description, "level-6-" + name, model)
        yield replace(case, question=PRODUCTION | {"hosted": "openai:gpt-4o-mini"})
    revoked = of_release(6, "revoked", "revoked", "The version was revoked.", "revoked")
    yield revoked
    yield from altered_entries(revoked, "status-6")


def answers_of_level_8() -> Iterator[Case]:
    def answer(name: str, reason: str, description: str, cause: str = "", *warnings: str) -> Case:
        case = of_release(8, name, reason, description, "level-8-" + name, name)
        return replace(case, question=PRODUCTION | {"strict": True}, answer={"reason": cause, "warnings": [*warnings]})

    failed = "evaluation_failed"
    yield answer("late-pass", "failed", "The only pass was drafted before the failure, and was denied.", failed)
    yield answer("overtaken", "revoked", "The revocation was drafted before a quarantine of the version.", "revoked")
    yield answer("independent", "approved", "A validator's pass cleared the failure.")
    named = answer("named-author", "failed", "The pass after the failure is by a named author of the run.", failed)
    yield named
    yield from altered_entries(named, "status-8")
    yield answer("declared", "approved", "A policy has a rule for personal data, and the merge's data are public.")
    description = "A policy has a rule for personal data, and the merge's source declares no data."
    yield answer("undeclared", "strict", description, "warning", "stricter_policy")
    checked = answer("checked", "approved", "The policy requires checked data, and a check failed after the approval.")
    yield checked
    yield checked.but(
        "status-8-other-model",
        "other-question",
        "The model folder is another approved artifact.",
        model=read_folder(released(RELEASES[8]) / "independent"),
    )
    yield checked.but(
        "status-8-state-path-changed",
        "state",
        "One bit of the proof in the state tree is changed.",
        proof=checked.proof.changed(paper.MAP_PROOF, flip),
    )


def faults() -> Iterator[Case]:
    case = of_release(5, "approved", "approved", "The version is approved for production.", "released")
    good, ledger = case.proof, released(RELEASES[5])
    yield case
    yield case.but(
        "status-5-other-environment",
        "other-question",
        "The question names another environment.",
        question=PRODUCTION | {"environment": "staging"},
    )
    yield case.but(
        "status-5-other-model",
        "other-question",
        "The model folder is another approved artifact.",
        model=read_folder(ledger / "fine"),
    )
    yield case.but(
        "status-5-too-old",
        "too-old",
        "The question has no max-age, so the proof may be one day old.",
        question={"environment": "production"},
    )
    yield case.but(
        "status-5-expired",
        "yes-expired",
        "The yes was for a grace period that ended in January 2025.",
        proof=Proof.read(ledger / "in-grace.status"),
        model=read_folder(ledger / "in-grace"),
    )
    yield case.but(
        "status-5-trust-expired",
        "trust-expired",
        "The trust file expired in June 2025.",
        trust="# tally expires 1750000000\n" + case.trust,
    )
    yield case.but(
        "status-5-state-path-changed",
        "state",
        "One bit of the proof in the state tree is changed.",
        proof=good.changed(paper.MAP_PROOF, flip),
    )

    revoked = of_release(5, "revoked", "revoked", "The version was revoked.", "revoked")
    yield revoked
    yield from altered_entries(revoked, "status-5")

    cosignature = paper.cosignature("a.example", good.note.partition("\n\n")[0] + "\n")
    witnessed = case.but(
        "status-5-witnessed",
        "approved",
        "The required outside witness cosigned.",
        trust=paper.with_witnesses(case.trust, 1, "a.example"),
        proof=str(good) + cosignature,
    )
    yield witnessed
    yield witnessed.but("status-5-witness-missing", "not-witnessed", "The outside witness did not cosign.", proof=good)


def cases() -> Iterator[Case]:
    yield from answers()
    yield from answers_of_level_6()
    yield from answers_of_level_8()
    yield from faults()
