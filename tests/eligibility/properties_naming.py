"""Naming: a named author only loses permissions."""

from __future__ import annotations

import json
from random import Random

import commands
from history import PEOPLE, SERVICE
from properties_ledger import Trial, line_of
from session import Played, describe

AUTHORS_MAX = 8
# Another command, such as an override, can be denied only because there is nothing to end.
PERMITTING = ("run start", "register", "request", "approve", "promote", "deploy start", "deploy activate", "alias set")


def can_name(trace: list[Played], position: int) -> bool:
    """Is it a registration or the start of a run that a later request concerns?"""
    step = trace[position].step
    if trace[position].level < 8 or step.command not in ("run start", "register"):
        return False
    later = [each.step for each in trace[position:]]
    versions = {each.subject for each in later if step.subject in (each.subject, each.other)}
    return any(each.command == "request" and each.subject in versions for each in later)


def with_authors(played: Played, people: set[str]) -> Played:
    number, keys, text = played.request.split(" ", 2)
    event = json.loads(text)
    payload = event["run_started" if played.step.command == "run start" else "version_registered"]
    payload["authors"] = sorted("principal/" + each for each in people)
    return played._replace(request=f"{number} {keys} {json.dumps(event)}")


def is_excluded(played: Played, promotion: Played) -> bool:
    """Can the promotion's policy refuse this vote or result because an author gave it?"""
    if played.step.command in ("approve", "recipe approve"):
        return promotion.policy.independent
    return played.step.test is not None and any(each.exclude_author for each in promotion.policy.quality)


def naming(trial: Trial) -> bool | None:
    """Name further people at one step. Until a decision differs, no denial and no refusal may disappear."""
    at, random = trial.at, Random(trial.at.step.id)
    acting = sorted({each.step.by[0] for each in trial.after if each.step.by and each.step.test} & set(PEOPLE))
    added = {each for each in acting if random.random() < 0.7} | {random.choice(("gus", "val", "vera"))}
    added = set(sorted(added - set(at.step.authors))[: AUTHORS_MAX - len(at.step.authors)])
    trial.notes.append(f"step {at.step.id} also names {', '.join(sorted(added))}")
    trial.open([*trial.before, with_authors(at, added | set(at.step.authors))])
    by_named = [each for each in trial.before if added.intersection(each.step.by)]
    compared = False
    for each in trial.after:
        step = each.step
        if step.command == "wait":
            trial.driver.send(line_of(each))
        else:
            is_allowed = trial.driver.call(line_of(each)) == "allowed"
            was_denied = step.id in trial.session.denied
            if is_allowed and was_denied and step.command in PERMITTING:
                raise trial.violation(f"naming an author allows {step.command}", commands.command(step, True))
            if is_allowed == was_denied:
                return True
            by_named += [each] if added.intersection(step.by) or step.by[0] == SERVICE else []
            if is_allowed and step.command == "promote" and any(is_excluded(one, each) for one in by_named):
                return compared  # this approval can depend on other votes and results
        for question, before in each.answers.items():
            if before.reason and not (answer := trial.answer(question)).reason:
                text = f"after step {step.id}: {commands.check(question)}\n  {describe(answer)}"
                raise trial.violation(f"naming an author ends {before.reason}", text)
            compared |= bool(before.reason)
    return compared
