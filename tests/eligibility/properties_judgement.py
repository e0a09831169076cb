"""Judgement: every interface agrees with the rules on the results and the risk tier of a version."""

from __future__ import annotations

import re
from collections.abc import Iterator

from properties_ledger import Trial
from properties_surfaces import Json, report, run
from session import Played

GOOD = ("passed", "measured")


def has_failure(trace: list[Played], position: int) -> bool:
    return any(each.reason == "evaluation_failed" for each in trace[position].answers.values())


def shown_as(use: Json, suite: str, category: str = "") -> set[str]:
    """Return the outcomes with which the inventory shows the suites of this name."""
    return {
        each["result"] for each in use["evaluations"] if each["suite"] == suite and category in ("", each["category"])
    }


def compare_answer(trial: Trial, use: Json) -> Iterator[str]:
    """The failure that an answer names must not be hidden behind a pass."""
    named = re.search(r"failed the (\w+) test ([\w.-]+)", use["why"])
    if use["reason"] != "evaluation_failed" or not named:
        return
    if shown_as(use, named[2], named[1]) & set(GOOD):
        raise trial.violation("the inventory shows the suite of a no as passed", str(use))
    yield "answer"


def compare_overdue(trial: Trial, use: Json, overdue: list[Json]) -> Iterator[str]:
    """A suite that is overdue for another cause than its age has no pass."""
    for row in overdue:
        same = (row["subject"], row["environment"]) == (use["version"], use["environment"])
        if not same or not row["suite"] or row["limit"]:
            continue
        if shown_as(use, row["suite"]) <= set(GOOD):
            raise trial.violation("the inventory shows an overdue suite as passed", f"{row}\n  {use}")
        yield "overdue"


def compare_review(trial: Trial, use: Json, request: Json) -> Iterator[str]:
    """The review has the dry run of the rules. An open failure and the tier do not depend on the environment."""
    if request.get("tier", use["tier"]) != use["tier"]:
        raise trial.violation("the inventory has another tier than the rules", f"{request['tier']}\n  {use}")
    trial.count("tiers")
    facts = request["facts"]
    for result in facts["results"] + facts["other_results"]:
        outcomes = shown_as(use, result.get("suite", ""), result["kind"])
        note = result.get("note", "")
        if note.endswith("does not meet the terms of the approval"):
            continue  # a use without an environment has no such terms, so the pass clears the failure there
        if note.startswith("it blocks an approval:") and not use["environment"]:
            if outcomes & set(GOOD):
                raise trial.violation("the inventory shows a blocking suite as passed", f"{result}\n  {use}")
            yield "review"


def judgement(trial: Trial) -> bool | None:
    """Compare each version in the inventory with its answer, its review and the overdue report."""
    trial.open([*trial.before, trial.at], signed=True)
    trial.driver.send("export")
    requests = run(trial, "tally pending --cluster=unused --all --no-documents", 0)["requests"]
    overdue, compared = report(trial, "overdue"), list[str]()
    for use in (use for model in report(trial, "inventory") for use in model["uses"]):
        if not use["version"] or use["checked_version"] not in ("", use["version"]):
            continue
        compared += compare_answer(trial, use)
        compared += compare_overdue(trial, use, overdue)
        for request in (each for each in requests if each["version"] == use["version"]):
            compared += compare_review(trial, use, request)
    for surface in compared:
        trial.count(surface)
    return bool(compared)
