"""Premises: a yes without warnings would be approved again by the same people with the same results."""

from __future__ import annotations

from history import SERVICE, Question, Step
from properties_ledger import Trial, following
from thresholds import RELATIVE

# After these, the same people may be unable to act, or the results may not be the same ones.
ABOUT_PEOPLE = ("role revoke", "principal suspend", "key revoke", "delegation revoke")
ABOUT_RESULTS = ("evaluate", "evaluate retract", "attest", "attest retract")


def is_comparable(trial: Trial, promotion: Step) -> bool:
    """Would a new promotion have the same signers, results and baselines?"""
    steps = [each.step for each in trial.before]
    later = [each for each in steps if each.id > promotion.id]
    judged = (each.subject for each in later if each.command in ABOUT_RESULTS)
    return (
        not any(each.command in ABOUT_PEOPLE or (each.command == "role grant" and each.time) for each in steps)
        and not any(trial.share_weights(each, promotion.subject) for each in judged)
        and not any(each.command == "set aside" and each.word == "plain" for each in steps)
        and not any(limit.kind in RELATIVE for each in trial.at.policy.quality for limit in each.limits)
    )


def approve_again(trial: Trial, promotion: Step) -> str:
    """Repeat the request, the votes and the promotion. A vote that is denied is left out."""
    like, where = following(trial.at), {"environment": promotion.environment}
    steps = {each.step.id: each.step for each in trial.before}
    fields: dict[str, object] = {}
    if promotion.target:
        requester = steps[promotion.target].by
        requester = ("gail",) if requester == (SERVICE,) else requester  # whose delegation can have expired
        request = trial.new_step("request", requester, promotion.subject, **where)
        if (decision := trial.decide("event", request, like)) != "allowed":
            return decision
        voters = dict.fromkeys(steps[each].by for each in promotion.listed)
        votes = [trial.new_step("approve", by, promotion.subject, target=request.id, **where) for by in voters]
        listed = tuple(each.id for each in votes if trial.decide("event", each, like) == "allowed")
        fields = {"target": request.id, "listed": listed}
    return trial.decide("dry", trial.new_step("promote", promotion.by, promotion.subject, **where, **fields), like)


def premises(trial: Trial) -> bool | None:
    """Try each approval by people again, after a step that may have changed what it rests on."""
    if trial.at.step.id not in trial.session.denied:
        trial.before.append(trial.at)
        if trial.at.step.policy and trial.at.step.time <= trial.at.time:
            trial.at = trial.at._replace(policy=trial.at.step.policy)
    promotions = (each for each in trial.before if each.step.command == "promote")
    newest = {(each.step.subject, each.step.environment): each for each in promotions}
    tried = [each.step for each in newest.values() if each.level > 5 and each.step.by[0] != SERVICE]
    tried = [each for each in tried if not each.other and is_comparable(trial, each)]
    if not tried:
        return None
    trial.open(trial.before)
    questions = (Question(trial.subjects[each.subject].root, each.environment, version=each.subject) for each in tried)
    answers = map(trial.answer, questions)
    clean = [step for step, answer in zip(tried, answers) if not answer.reason and not answer.warnings]
    for step in clean:
        if (decision := approve_again(trial, step)) != "allowed":
            raise trial.violation("a yes without warnings would not be approved again", f"{step.subject}: {decision}")
    return bool(clean)
