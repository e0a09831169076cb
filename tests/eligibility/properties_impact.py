"""Impact: the list of an input's users has every version whose answer a finding against the input changes."""

from __future__ import annotations

import json
from collections.abc import Iterator
from functools import partial
from typing import Any

from history import ENVIRONMENTS, Question, Step
from identities import is_movable
from properties_ledger import Trial, following
from properties_surfaces import items_of
from session import parse_answer, words_of

Replies = dict[Question, str]
REGISTRATIONS = ("base register", "dataset register", "code register", "register")
STOPS = ("quarantine", "dataset quarantine", "revoke")  # these change the reason of every user that has no approval


def findings(trial: Trial, registration: Step) -> Iterator[Step]:
    """Yield what can be recorded against an input, the weakest first, so that none hides the next one."""
    subject, one, two = registration.subject, ("gus",), ("gus", "gail")
    yield trial.new_step("incident open", ("ops",), "incident/added", other=subject)
    if registration.command in ("base register", "dataset register"):
        yield trial.new_step("correct", two, subject, licence="LicenseRef-other", target=registration.id)
    if registration.command == "base register":
        yield trial.new_step("base status", one, subject, word="advisory")
        if trial.at.level > 8:
            yield trial.new_step("base quarantine", one, subject)
        yield trial.new_step("base status", two, subject, word="revoked")
    elif registration.command == "dataset register":
        yield trial.new_step("dataset withdraw", one, subject, time=trial.at.time)
        yield trial.new_step("dataset quarantine", one, subject)
    elif registration.command == "register":
        yield trial.new_step("quarantine", two, subject)
        yield trial.new_step("revoke", two, subject)


def ask(trial: Trial, questions: list[Question]) -> Replies:
    replies: Replies = {}
    for question in questions:
        trial.driver.send("answer " + words_of(question), partial(replies.__setitem__, question))
    trial.driver.flush()
    return replies


def differs(step: Step, before: str, after: str) -> bool:
    """Did the answer change, other than through a pass on stopped test data? Testing is not a use."""
    if step.command not in ("dataset withdraw", "dataset quarantine"):
        return before != after
    if after.startswith("evaluation_failed "):
        return False
    answers = map(parse_answer, (before, after))
    return len({each._replace(warnings=each.warnings - {"tested_on_stopped_data"}) for each in answers}) > 1


def check_items(trial: Trial, subject: str, items: list[Any], answers: Replies, serving: set[str]) -> None:
    """Each path leads from its version to the subject, and the answers and the order are right."""
    for item in items:
        starts, ends = ([step[side] for step in item["path"]] for side in ("from", "to"))
        if [item["version"], *ends] != [*starts, subject]:
            raise trial.violation("a path is broken", f"{subject}: {item}")
        if item["version"] in serving and not item["serving"]:
            raise trial.violation("a serving version has no place", f"{subject}: {item}")
        reasons = {q.environment: parse_answer(a).reason for q, a in answers.items() if q.version == item["version"]}
        if any(each["reason"] != reasons[each["environment"]] for each in item["answers"]):
            raise trial.violation("a user has another answer", f"{subject}: {item}\n  {reasons}")
        for step in item["path"]:
            trial.count("step " + step["how"])
    if items != sorted(items, key=lambda item: not item["serving"]):
        raise trial.violation("the serving versions are not first", subject)


def impact(trial: Trial) -> bool | None:
    """Record findings against each input in turn, on a ledger of its own, and compare all answers."""
    history = [*trial.before, trial.at]
    inputs = [each.step for each in history if each.step.command in REGISTRATIONS]
    versions = {each.subject for each in inputs if each.command == "register"}
    questions = [Question(trial.subjects[v].root, where, version=v) for v in sorted(versions) for where in ENVIRONMENTS]
    trial.open(history)
    first, serving = ask(trial, questions), {each.version for each in items_of(trial.driver.call("status"))}
    lists = {each.subject: trial.driver.call("impact " + each.subject).split("\t")[:-1] for each in inputs}
    # These versions also depend on the base of the newest approval of their identifier, which is not a use.
    approved = (each.step for each in history if each.step.command == "promote")
    located = {each.subject for each in approved if is_movable(trial.subjects[each.subject].hosted)}
    significant = False
    for registration in inputs:
        subject, items = registration.subject, [json.loads(each) for each in lists[registration.subject]]
        listed = {each["version"] for each in items if each["relation"] in (None, "retracted")}
        by_input = {each["version"] for each in items if each["relation"] is None}
        trial.notes.clear()
        check_items(trial, subject, items, first, serving)
        trial.open(history)
        for step in findings(trial, registration):
            if trial.decide("event", step, following(trial.at)) != "allowed":
                continue
            after = ask(trial, questions)
            changed = {each.version for each in questions if differs(step, first[each], after[each])} - {subject}
            if missed := changed - listed - located:
                raise trial.violation(f"the list omits a version that {step.command} changes", f"{subject}: {missed}")
            spared = {each.version for each in questions if after[each].startswith("not_approved ")}
            if (step.command in STOPS or step.word == "revoked") and (needless := spared & by_input):
                raise trial.violation(f"the list has a version that {step.command} spares", f"{subject}: {needless}")
            significant |= bool(changed and versions - listed - {subject})
            trial.count(step.command)
    return significant
