"""Classes: only a correction or a retraction lowers a data class, and another name or an edition does not."""

from __future__ import annotations

from history import PUBLIC, UNKNOWN, Artifact, Step
from properties_ledger import Trial, digests_of, following, line_of
from properties_retraction import AUTHOR, REGISTRATIONS
from session import Played


def ends_history_with_classes(trace: list[Played], position: int) -> bool:
    is_end = position >= len(trace) - 4 and trace[position].level > 6
    return is_end and any(each.step.data_class for each in trace)


def highest_classes(trial: Trial, subjects: list[str]) -> dict[str, int]:
    replies: list[str] = []
    for subject in subjects:
        trial.driver.send("class " + subject, replies.append)
    trial.driver.flush()
    return {subject: int(reply.split()[0]) for subject, reply in zip(subjects, replies)}


def require_inherited(trial: Trial, original: Step, highest: int) -> None:
    """Register a copy and an edition as public, or a quantised copy of a version."""
    name, new = f"{original.subject}-derived", Artifact(f"derived from {original.id}")
    if original.command == "register":
        names = (original.names[0], original.subject)
        steps = [trial.new_step("register", AUTHOR, name, word="quantised", artifact=new, names=names)]
    else:
        ways: list[tuple[str, Artifact | None, tuple[str, ...]]] = [(name, new, (original.subject,))]
        older = (each for each in trial.earlier(*REGISTRATIONS) if each.id < original.id)
        if not any(digests_of(each) & digests_of(original) for each in older):  # a copy has the first one's sources
            ways.append((name + "-copy", original.artifact, ()))
        steps = [
            trial.new_step(original.command, AUTHOR, each, word="dataset", artifact=files, names=of, data_class=PUBLIC)
            for each, files, of in ways
        ]
    for step in steps:
        if trial.decide("event", step, following(trial.at)) == "allowed":
            if highest_classes(trial, [step.subject])[step.subject] < highest:
                raise trial.violation("a copy or an edition has a lower class", step.subject)


def classes(trial: Trial) -> bool:
    registrations: dict[str, Step] = {}
    before: dict[str, int] = {}
    has_risen = False
    trial.open([])
    for played in (*trial.before, trial.at):
        step = played.step
        trial.driver.send(line_of(played))
        if step.command in ("register", "dataset register"):
            registrations[step.subject] = step
        elif step.command == "retract":
            registrations.pop(step.subject, None)
        after = highest_classes(trial, list(registrations))
        if step.command in ("classify", "dataset register") and after[step.subject] < step.data_class:
            raise trial.violation("a data set is below its stated class", f"step {step.id}")
        lowered = [each for each in after if after[each] < before.get(each, UNKNOWN)]
        if lowered and step.command not in ("classify", "retract"):
            raise trial.violation(f"'{step.command}' lowered a class", f"step {step.id}: {lowered}")
        has_risen |= any(after[each] > before[each] for each in after if each in before)
        before = after
    for subject, highest in before.items():
        if highest > PUBLIC:
            require_inherited(trial, registrations[subject], highest)
    return has_risen
