"""Stops: the list of stopped versions says what a check of each version says in each environment."""

from __future__ import annotations

import json

from history import ENVIRONMENTS, Question
from properties_impact import ask
from properties_ledger import Trial
from session import parse_answer


def stops(trial: Trial) -> bool | None:
    history = [*trial.before, trial.at]
    versions = sorted({each.step.subject for each in history if each.step.command == "register"})
    promoted = {(each.step.subject, each.step.environment) for each in history if each.step.command == "promote"}
    questions = [Question(trial.subjects[v].root, where, version=v) for v in versions for where in ENVIRONMENTS]
    trial.open(history)
    answers = ask(trial, questions)
    listed = {
        (item["version"], stop["environment"]): stop
        for version in versions
        for item in json.loads(trial.driver.call("stops " + version))
        for stop in item["stops"]
    }
    for question, reply in answers.items():
        reason, place = parse_answer(reply).reason, (question.version, question.environment)
        stop = listed.get(place)
        # A recipe approves without a promotion, and a version that may run has an approval.
        if stop is None and place not in promoted and reason:
            stop = listed.get((question.version, None))
        if stop is None or stop["from"]:
            agrees = reason == "" or (reason == "not_approved" and place not in promoted)
        else:
            agrees = reason == stop["reason"]
        if not agrees:
            raise trial.violation("the list of stops differs from a check", f"{question}: {reply}\n  {listed}")
        if stop is not None:
            trial.count(stop["cause"]["kind"] + (" later" if stop["from"] else ""))
    return bool(listed)
