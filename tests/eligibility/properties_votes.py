"""Votes: every interface agrees with the rules on whether a vote still counts, and on who approved."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from random import Random

import events
from commands import short
from generator_registrations import ADMINS
from history import Step
from properties_ledger import Trial
from properties_surfaces import Json, report, run
from session import Played

SETBACKS = (
    ("role revoke",),
    ("role revoke", "role grant"),
    ("principal suspend",),
    ("principal suspend", "principal reinstate"),
    ("key revoke",),
)


def has_votes(trace: list[Played], position: int) -> bool:
    step = trace[position].step
    return step.command == "promote" and bool(step.target and step.listed)


def record_setback(trial: Trial, vote: Step, commands: tuple[str, ...]) -> None:
    """Record these commands about the voter, as far as they are allowed."""
    target = vote.id
    for command in commands:
        step = trial.new_step(command, ADMINS, "principal/" + vote.by[0], word="approver", target=target)
        if trial.decide("event", step, trial.at) != "allowed":
            return
        target = step.id


def listed_request(trial: Trial, line: str, promotion: Step) -> Json | None:
    """Return what a list says about the votes for a promotion."""
    for each in run(trial, line, 0, 200)["requests"]:
        if (each["version"], each["environment"]) == (promotion.subject, promotion.environment):
            lost = {vote["by"].removeprefix("principal/"): vote.get("lost", "") for vote in each["approvals"]}
            return {"lost": lost, "missing": each["approvals_missing"]}
    return None


def compare(trial: Trial, given: dict[int, Step]) -> bool:
    """Try the promotion with all votes, and with those that are said to count. Return whether one was lost."""
    promotion = trial.at.step

    def is_allowed(listed: set[int]) -> bool:
        kept = tuple(each for each in promotion.listed if each in listed)
        return trial.decide("dry", replace(promotion, listed=kept), trial.at) == "allowed"

    shown = listed_request(trial, "tally pending --cluster=unused --all --no-documents", promotion)
    if shown != (served := listed_request(trial, "http GET /v1/pending", promotion)):
        raise trial.violation("the API differs from the command", f"{shown}\n  {served}")
    if shown is None:
        if is_allowed(set(given)):
            raise trial.violation("a request that can succeed is not listed", promotion.subject)
        return False
    counting = {number for number, vote in given.items() if not shown["lost"][vote.by[0]]}
    if is_allowed(set(given)) != (shown["missing"] == 0):
        raise trial.violation("the number of missing votes differs from the rules", str(shown))
    if is_allowed(counting) != (shown["missing"] == 0):
        raise trial.violation("a vote that counts is shown as lost", str(shown))
    if shown["missing"] > len(given) - len(counting):  # all votes were enough before the setback
        raise trial.violation("a lost vote is shown as counting", str(shown))
    return len(counting) < len(given)


def approvers_shown(trial: Trial, promotion: Step) -> Iterator[tuple[str, list[str]]]:
    """Yield each interface with the approvers that it names."""
    version, environment = promotion.subject, promotion.environment
    root, name = events.digest(trial.subjects[version].root), short(version)
    answer = run(trial, f"tally check --cluster=unused --root={root} --version={name} --environment={environment}")
    yield "check", answer["approvers"]
    for use in (use for row in report(trial, "inventory") for use in row["uses"]):
        if (use["checked_version"], use["environment"]) == (version, environment):
            yield "inventory", use["approvers"]


def compare_approvers(trial: Trial, given: dict[int, Step], vote: Step, commands: tuple[str, ...]) -> None:
    """Let others replace a vote after its setback. The approvers are those whose votes were shown as counting."""
    promotion, voted = trial.at.step, {each.by[0] for each in given.values()}
    others = [
        trial.new_step("approve", (each,), vote.subject, environment=vote.environment, target=vote.target)
        for each in ("val", "vic", "viv")
        if each not in voted
    ]

    def prepare() -> tuple[int, ...]:
        trial.notes.clear()
        trial.open(trial.before, signed=True)
        record_setback(trial, vote, commands)
        return (*given, *(each.id for each in others if trial.decide("event", each, trial.at) == "allowed"))

    prepare()
    trial.driver.send("export")
    shown = listed_request(trial, "http GET /v1/pending", promotion)
    if not shown or trial.decide("event", replace(promotion, listed=prepare()), trial.at) != "allowed":
        return
    expected = ["principal/" + voter for voter, lost in shown["lost"].items() if not lost or trial.at.level < 7]
    trial.driver.send("export")
    for surface, approvers in approvers_shown(trial, promotion):
        if approvers != expected:
            raise trial.violation(f"the {surface} names other approvers", f"{approvers}\n  {shown}")
    trial.count("approvers")


def votes(trial: Trial) -> bool | None:
    """Put each setback of one voter before a promotion that was allowed."""
    promotion = trial.at.step
    requests = trial.session.model.records  # a repeated request has the record of the open one
    given = {each.id: each for each in trial.earlier("approve") if requests[each.target] is requests[promotion.target]}
    if given.keys() != set(promotion.listed):
        return None
    vote, lost = given[Random(promotion.id).choice(promotion.listed)], False
    for commands in SETBACKS:
        trial.notes.clear()
        trial.open(trial.before, signed=True)
        record_setback(trial, vote, commands)
        trial.driver.send("export")
        lost |= compare(trial, given)
    compare_approvers(trial, given, vote, Random(promotion.id).choice(SETBACKS[:-1]))
    return lost
