"""Announcement: a dry run says what its event changes for every version that is approved or requested."""

from __future__ import annotations

from collections.abc import Iterator

from history import Answer, Question, model_of
from properties_ledger import Trial, line_of
from properties_surfaces import items_of
from session import Played, parse_answer, words_of

# These commands are about one request, so what they do to it is no news.
ABOUT_A_REQUEST = ("request", "approve", "reject", "withdraw", "close", "promote")


def words_for(old: Answer, new: Answer) -> Iterator[str]:
    """Yield the words with which a remark must describe each difference of two answers."""
    if new.reason or old.reason:
        if not (new.reason and old.reason):
            yield "may not run there" if new.reason else "may run there again"
        return
    if old.valid_until != new.valid_until:
        yield "may run there until" if new.valid_until else "may run there without an end date"
    if new.warnings - old.warnings:
        yield "has a warning there"
    if old.warnings - new.warnings:
        yield "no longer has this warning"


def require_approvals(trial: Trial, played: Played, remarks: str, before: dict[Question, Answer]) -> bool:
    """Each change of an answer has a remark, unless the version is live. No remark invents a stop."""
    step, serving = played.step, items_of(trial.driver.call("status"))
    live = {(each.version, each.environment) for each in serving if each.how == "live"}
    changed = False
    for question, old in before.items():
        place = (question.version, question.environment)
        if place in live or (step.command == "promote" and place == (step.subject, step.environment)):
            continue
        start = f"{question.version} is approved for {question.environment}, and after this event it "
        wanted = list(words_for(old, trial.answer(question)))
        if start + "may not run" in remarks and "may not run there" not in wanted:
            raise trial.violation(f"the dry run of {step.command} invents a no", f"step {step.id}, {place}")
        for words in wanted:
            if start + words not in remarks and not step.command.startswith("deploy"):  # which may end its service
                text = f"step {step.id}, {place}: {words}\n  the dry run: {remarks}"
                raise trial.violation(f"the dry run of {step.command} misses a change", text)
            changed = True
    return changed


def requests_of(reply: str) -> dict[str, tuple[int, set[str]]]:
    """Return the number of lost votes and the unmet demands of each request that can succeed."""
    rows = (each.split("|") for each in reply.split("\t")[:-1])
    return {name: (int(lost), set(unmet)) for name, lost, *unmet in rows}


def require_requests(trial: Trial, played: Played, remarks: str, before: str) -> None:
    """Each request that ends, loses a vote or has a newly unmet demand has a remark."""
    step, after = played.step, requests_of(trial.driver.call("open-requests"))
    for name, (lost, unmet) in requests_of(before).items():
        if name in after and after[name][0] <= lost and after[name][1] <= unmet:
            continue
        if step.command in ABOUT_A_REQUEST and name.startswith(step.subject + " "):
            continue
        if step.command == "evaluate" and model_of(step.subject) != model_of(name):  # a copy; see changes.c
            continue
        if f"the open request of {name}" not in remarks:
            text = f"step {step.id}, {name}: {lost}, {unmet}, then {after.get(name)}\n  the dry run: {remarks}"
            raise trial.violation(f"the dry run of {step.command} misses a request", text)
        trial.count("requests")


def announcement(trial: Trial) -> bool | None:
    """Compare the answers and the requests before and after every later step with its remarks."""
    driver, changed, questions = trial.driver, False, trial.at.answers
    trial.open([*trial.before, trial.at])
    for played in trial.after:
        if not played.request:
            driver.send(line_of(played))
            continue
        replies: list[str] = []
        for question in questions:
            driver.send(f"answer {words_of(question)}", replies.append)
        driver.send("open-requests", replies.append)
        remarks = driver.call("remarks " + played.request)
        driver.send(line_of(played))
        changed |= require_approvals(trial, played, remarks, dict(zip(questions, map(parse_answer, replies[:-1]))))
        require_requests(trial, played, remarks, replies[-1])
        questions = played.answers or questions
    return changed
