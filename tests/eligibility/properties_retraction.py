"""Reversal and Persistence: what the retraction of a registration removes, and what it must leave."""

from __future__ import annotations

from history import PERSONAL, Artifact, Step
from properties_ledger import Trial, following, line_of
from session import Played

REGISTRATIONS = ("register", "base register", "dataset register")
AUTHOR, REVIEWERS = ("gail",), ("gus", "val")


def lineages(trial: Trial, steps: list[Step], *kinds: str) -> set[tuple[str, str]]:
    """Return each registered subject with each of its facts of these kinds."""
    replies = ((each.subject, trial.driver.call("lineage " + each.subject)) for each in steps)
    return {(subject, word) for subject, reply in replies for word in reply.split() if word.startswith(kinds)}


def retract(trial: Trial, registration: Step) -> bool:
    step = trial.new_step("retract", REVIEWERS, registration.subject, target=registration.id)
    return trial.decide("event", step, following(trial.at)) == "allowed"


def is_local_registration(trace: list[Played], position: int) -> bool:
    """An identifier still implies its retracted base, so hosted subjects are left out."""
    step = trace[position].step
    return trace[position].level > 6 and step.command in REGISTRATIONS and not (step.artifact and step.artifact.hosted)


def register_in_error(trial: Trial) -> Step | None:
    """Register the step's files with a further input, a higher tier or class, or another licence."""
    right, new = trial.at.step, trial.new_step
    subject, kind = f"{right.command.split()[0]}/wrong", right.command.split()[0]
    if right.command == "register":
        subject, kind = ("model/wrong/version/v" if right.id % 2 else right.subject + "-wrong"), right.word
    names = () if kind == "base" else (*right.names, "dataset/unused")
    steps = [
        new("model create", AUTHOR, "model/wrong", tier=2),
        new("dataset register", AUTHOR, "dataset/unused", word="dataset", artifact=Artifact("unused")),
        new(right.command, AUTHOR, subject, word=kind, artifact=right.artifact, names=names, licence="LicenseRef-x"),
    ]
    for each in steps:
        if each.command == "dataset register":
            each.data_class = PERSONAL
    return steps[-1] if all(trial.decide("event", each, trial.at) == "allowed" for each in steps) else None


def reversal(trial: Trial) -> bool | None:
    """A registration that is retracted at once leaves no input, licence, tier or class on older or newer subjects."""
    right, kinds = trial.at.step, ("input", "licence", "tier", "class")
    others = [*trial.earlier(*REGISTRATIONS), right]
    trial.open([*trial.before, trial.at])
    expected, had_effect = lineages(trial, others, *kinds), False
    # Makers and own weights stay, so the mistake comes first only if it has the same ones.
    for position in (0, 1, 2) if right.by == AUTHOR and not right.other else (0,):
        trial.notes.append(f"# step {right.id} comes {('first', 'before the retraction', 'last')[position]}")
        trial.open([*trial.before, trial.at] if position == 0 else trial.before)
        if not (wrong := register_in_error(trial)):
            return None
        if position == 1:
            trial.driver.send(line_of(trial.at))
        had_effect |= position < 2 and lineages(trial, others, *kinds) != expected
        if not retract(trial, wrong):
            return None
        if position == 2:
            trial.driver.send(line_of(trial.at))
        if difference := lineages(trial, others, *kinds) ^ expected:
            raise trial.violation("a retracted registration still has an effect", str(sorted(difference)))
    return had_effect


def persistence(trial: Trial) -> bool | None:
    """No retraction ends a finding for another subject. Each version is retired first, so that more are allowed."""
    if trial.at.level < 7:
        return None
    retracted = {each.subject for each in trial.earlier("retract")}
    left = [each for each in trial.earlier(*REGISTRATIONS) if each.subject not in retracted]
    trial.open([*trial.before, trial.at])
    left = [each for each in left if each.subject != trial.at.step.subject]
    before, has_kept = lineages(trial, left, "finding"), False
    for step in left[::-1]:
        if step.command == "register":
            trial.decide("event", trial.new_step("retire", AUTHOR, step.subject, word="replaced"), following(trial.at))
        if not retract(trial, step):
            continue
        left.remove(step)
        after = lineages(trial, left, "finding")
        if lost := {each for each in before - after if each[0] != step.subject}:
            raise trial.violation("a retraction ended a finding", str(sorted(lost)))
        before, has_kept = after, has_kept or bool(after)
    return has_kept
