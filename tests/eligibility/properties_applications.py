"""Isolation, Inheritance and Hosting: an application owns its pairing of prompts and weights, and nothing else."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from random import Random

import commands
from generator import TESTS
from generator_registrations import MODELS
from history import ENVIRONMENTS, Answer, Artifact, Question, Step
from identities import IDENTIFIERS, PUBLISHED, UNUSED, carrier_of, contents_of, digest, hosted, is_movable, prompts
from metamorphic import FINDING_REASONS
from properties_impact import ask
from properties_ledger import LEVEL, Trial, digests_of, following, line_of
from session import Played, describe, parse_answer, words_of

# The warnings that an application has whenever its weights have them.
INHERITED = {"incident", "monitoring_breach", "rejected", "deprecated", "model_archived", "untraced"}


def is_application(artifact: Artifact | None) -> bool:
    return artifact is not None and (artifact.hosted in PUBLISHED if artifact.hosted else bool(artifact.prompts))


def applications(history: list[Played]) -> list[Step]:
    registrations = (each.step for each in history if each.step.command == "register" and each.level >= LEVEL)
    return [each for each in registrations if is_application(each.artifact)]


def has_application(trace: list[Played], position: int) -> bool:
    return trace[position].step.command == "promote" and bool(applications(trace[:position]))


def adverse_records(trial: Trial, version: str, environment: str) -> Iterator[Step]:
    """Record each kind of adverse record against a version, the weakest first. Yield those that are allowed."""
    like, root, two = following(trial.at), trial.subjects[version].root, ("gus", "gail")

    def do(command: str, by: tuple[str, ...], subject: str = version, **fields: object) -> list[Step]:
        step = trial.new_step(command, by, subject, **fields)
        return [step] if trial.decide("event", step, like) == "allowed" else []

    yield from do("incident open", ("ops",), "incident/added", other=version)
    yield from do("assess", ("gus",), tier=2)
    yield from do("monitor", ("ops",), "endpoint/qa", root=root, other="safety", word="breach")
    yield from do("deprecate", ("gail",))
    for request in do("request", ("gail",), environment=environment):
        yield from do("reject", ("val",), environment=environment, target=request.id)
    yield from do("evaluate", ("gus",), word="failed", test=TESTS[4]._replace(digest="added"))
    yield from do("quarantine", two)
    yield from do("revoke", two)


# ---- Isolation ----


def content_of(step: Step) -> set[str]:
    """Return what a registration or a run can have in common with a copy."""
    if step.command == "register" and step.artifact and step.artifact.hosted not in ("", *PUBLISHED):
        return {"prompts " + contents_of(step.artifact.prompts), *digests_of(step)}  # a deployment can be a copy
    if step.command == "register" and step.artifact and is_application(step.artifact):
        content = {step.artifact.root, "prompts " + contents_of(step.artifact.prompts)}
        return content if step.artifact.hosted else content | step.artifact.primary
    if step.command == "base register" and step.artifact and step.artifact.hosted in PUBLISHED:
        return set()  # it is no copy of the application without files, whose root it has
    return digests_of(step)


def weights_of(trial: Trial, registration: Step) -> set[str]:
    """Return the digests of the weights that a registration has, or that it runs on."""
    if not (registration.artifact and is_application(registration.artifact)):
        return digests_of(registration)
    carrier = carrier_of(registration.artifact.root)
    if carrier in IDENTIFIERS:
        return {IDENTIFIERS[carrier][0]}
    subjects = (each for each in trial.subjects.values() if each.root == carrier)
    return set[str]().union(*(each.contains for each in subjects))


def relatives(trial: Trial, steps: list[Step], application: Step) -> set[str]:
    """Return everything that might be a copy of an application, or be built from one."""
    weights, found, content, size = weights_of(trial, application), {application.subject}, set[str](), 0
    while size < len(found) + len(content):
        size = len(found) + len(content)
        for each in steps:
            shared = content & content_of(each)
            if is_application(each.artifact) and not weights & weights_of(trial, each):
                shared = {name for name in shared if not name.startswith("prompts ")}
            if shared or found & {each.subject, each.other, *each.names}:
                found.add(each.subject)
                content |= content_of(each)
    return found


def isolation(trial: Trial) -> bool | None:
    """Record everything against one application, and compare the answers for all that is unrelated to it."""
    history = [*trial.before, trial.at]
    if not applications(history):  # its registration was denied
        return None
    application = Random(trial.at.step.id).choice(applications(history))
    steps = [each.step for each in history if each.step.artifact or each.step.command.startswith("run")]
    related, weights = relatives(trial, steps, application), weights_of(trial, application)
    if any(trial.subjects[each].hosted and trial.subjects[each].level < LEVEL for each in related):
        return None  # that copy owns the identifier, so a later base with the identifier is built from it
    roots = {trial.subjects[each].root for each in related}  # a base can have the root of an application
    others = [each for each in steps if each.command in ("register", "base register")]
    others = [each for each in others if trial.subjects[each.subject].root not in roots]
    questions = [
        Question(trial.subjects[each.subject].root, where, version=each.subject * (each.command == "register"))
        for each in others
        for where in ENVIRONMENTS
    ]
    trial.open(history)
    first = ask(trial, questions)
    for step in adverse_records(trial, application.subject, "production"):
        trial.count(step.command)
        for question, reply in ask(trial, questions).items():
            if reply != first[question]:
                old, new = (describe(parse_answer(each)) for each in (first[question], reply))
                text = f"{commands.check(question)}\n  before: {old}\n  after: {new}"
                raise trial.violation(f"{step.command} changes another answer", text)
    running = {each.version for each in questions if not parse_answer(first[each]).reason}
    return any(weights & weights_of(trial, each) for each in others if each.subject in running)


# ---- Inheritance ----


def has_weights(trace: list[Played], position: int) -> bool:
    artifact = trace[position].step.artifact
    return trace[position].step.command == "register" and artifact is not None and "@" not in artifact.root


def lost(weights: Answer, application: Answer, step: Step) -> str:
    """Return what the weights have and their application lacks, or ""."""
    if application.reason:
        return ""
    if weights.reason in FINDING_REASONS and not application.warnings & {"outside_finding", "data_withdrawal"}:
        return weights.reason
    if weights.reason and step.command in ("retire", "withdraw") and step.subject == weights.version and not step.word:
        return "" if application.warnings else weights.reason
    return min(weights.warnings & INHERITED - application.warnings, default="")


def inheritance(trial: Trial) -> bool | None:
    """Approve new weights and new prompts for them, and compare their answers through the rest of the history."""
    weights, like = trial.at.step, following(trial.at)
    name = Random(weights.id).choice(MODELS) + "/version/prompts"
    artifact = prompts("added", trial.subjects[weights.subject].root)
    trial.open([*trial.before, trial.at])
    names = (weights.names[0], weights.subject)
    steps = [trial.new_step("register", ("gail",), name, word=weights.word, names=names, artifact=artifact)]
    steps += [trial.new_step("promote", ("gail",), each, environment="qa") for each in (weights.subject, name)]
    if not all(trial.decide("event", each, like) == "allowed" for each in steps):
        return None
    questions = [Question(trial.subjects[each].root, "qa", version=each) for each in (weights.subject, name)]
    found = set[str]()

    def compare(step: Step) -> None:
        own, inherited = map(parse_answer, ask(trial, questions).values())
        if what := lost(own, inherited, step):
            text = f"after step {step.id}, the weights: {describe(own)}\n  the application: {describe(inherited)}"
            raise trial.violation(f"the application lacks {what}", text)
        found.update(own.warnings & INHERITED, {own.reason} & {*FINDING_REASONS})

    if weights.id % 2:
        for each in trial.after:
            trial.driver.send(line_of(each))
            compare(each.step)
    else:
        for step in adverse_records(trial, weights.subject, "qa"):
            compare(step)
    for each in found:
        trial.count(each)
    return bool(found)


# ---- Hosting ----


def is_local_base(trace: list[Played], position: int) -> bool:
    step = trace[position].step
    if step.command != "base register" or not step.artifact or "@" in step.artifact.root:
        return False
    return any(each.artifact and carrier_of(each.artifact.root) == step.artifact.root for each in applications(trace))


def hosted_form(step: Step, base: Artifact) -> Artifact | None:
    """Return the artifact of a step if a provider had the base, or None if it does not change."""
    artifact = step.artifact
    if step.command == "base register" and artifact == base:
        return hosted(UNUSED)
    if artifact and artifact.prompts and carrier_of(artifact.root) == base.root and step.command == "register":
        return hosted(UNUSED, artifact.prompts)
    return None


def hosting(trial: Trial) -> bool | None:
    """Play the history again with a provider's model in the place of a base, and compare everything."""
    base, trace = trial.at.step.artifact, trial.session.trace
    assert base
    forms = {each.step.id: form for each in trace if (form := hosted_form(each.step, base))}
    replaced = [each for each in trace if each.step.id in forms]
    content = set[str]().union(*(digests_of(each.step) for each in replaced))
    owned = (each.step.artifact.primary for each in trace if each.step.artifact)
    content -= {contents_of(each.artifact.prompts) for each in applications(trace) if each.artifact}.difference(*owned)
    if any(each.level < LEVEL for each in replaced) or any(
        content & (digests_of(each.step) | {each.step.test.digest if each.step.test else ""})
        for each in trace
        if each.step.id not in forms and (each.step.artifact or each.step.test)
    ):
        return None  # only files can be copied into other artifacts
    located = (each.step for each in trace if each.step.artifact and is_movable(each.step.artifact.hosted))
    if any(trial.subjects[name].root == base.root for each in located for name in each.names[:1]):
        return None  # only a hosted base is said to be behind a deployment, which then has copies of its applications
    roots = {each.step.artifact.root: forms[each.step.id].root for each in replaced if each.step.artifact}
    trial.notes.append(f"the base of step {trial.at.step.id} is {UNUSED}")

    def translated(played: Played) -> Played:
        if played.step.id in forms:
            return trial.encode(replace(played.step, artifact=forms[played.step.id]), played)
        request = played.request
        for old, new in roots.items():
            request = request.replace(digest(old), digest(new))
        return played._replace(request=request)

    def require(played: Played, question: Question | None, expected: Answer | bool, reply: str) -> None:
        got = parse_answer(reply) if question else reply == "allowed"
        if got != expected:
            asked = commands.check(question) if question else commands.command(played.step, False)
            text = f"step {played.step.id}: {asked}\n  local: {expected}\n  hosted: {got if question else reply}"
            raise trial.violation(f"{played.step.command} has another {'answer' if question else 'decision'}", text)

    trial.open([])
    for each in trace:
        allowed = each.step.id not in trial.session.denied
        trial.driver.send(line_of(translated(each)), partial(require, each, None, allowed) if each.request else None)
        for question, answer in each.answers.items():
            asked = question._replace(root=roots.get(question.root, question.root), hosted=question.root in roots)
            trial.driver.send("answer " + words_of(asked), partial(require, each, asked, answer))
    trial.driver.flush()
    answers = (answer for each in trace for question, answer in each.answers.items() if question.root in roots)
    return len({not each.reason for each in answers}) == 2
