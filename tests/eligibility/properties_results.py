"""Order, Form and Packaging: two ways of recording the same result give the same answers.

Each property builds two histories, and compares every later decision and answer. Both end with a retraction
of the result, so that it also matters what depends on the result.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from random import Random
from typing import NamedTuple

import commands
from history import Clause, Limit, Policy, Question, Step, in_scope
from identities import repackaged
from properties_ledger import LEVEL, WORST, Trial, following, line_of
from session import Played, describe, parse_answer, words_of
from thresholds import misses_absolute, values

RESULTS = ("evaluate", "attest")
ABSOLUTE = ("at_least", "at_most", "max_gap")


class Outcome(NamedTuple):
    step: Step
    question: Question | None  # None for the decision on the step
    reply: str


Excuse = Callable[[Outcome, Outcome], bool]


def outcomes(trial: Trial, start: list[Played], rest: list[Played]) -> list[Outcome]:
    """Play a history. Return the decisions on `rest`, and the answers after each of its steps."""
    version = trial.at.step.subject
    questions = {Question(trial.subjects[version].root, "production", version=version), *trial.session.watched}
    ordered, found = sorted(questions), list[Outcome]()
    registered = {each.step.subject for each in start if each.step.command == "register"}

    def ask(line: str, step: Step, question: Question | None) -> None:
        trial.driver.send(line, lambda reply: found.append(Outcome(step, question, reply)))

    trial.open(start)
    for each in rest:
        ask(line_of(each), each.step, None)
        if each.step.id in trial.session.denied:
            continue
        if each.step.command == "register":
            registered.add(each.step.subject)
        for question in ordered:
            if question.version in registered:
                ask("answer " + words_of(question), each.step, question)
    trial.driver.flush()
    return found


def first_difference(one: list[Outcome], other: list[Outcome]) -> tuple[Outcome, Outcome] | None:
    for left, right in zip(one, other, strict=True):
        if left.reply == right.reply:
            continue
        if parse_answer(left.reply) != parse_answer(right.reply) if left.question else is_yes(left) != is_yes(right):
            return left, right
    return None


def is_yes(outcome: Outcome) -> bool:
    return not parse_answer(outcome.reply).reason if outcome.question else not outcome.reply.startswith("denied")


def is_stricter(one: Outcome, other: Outcome) -> bool:
    if other.question and is_yes(one) and is_yes(other):
        old, new = (parse_answer(each.reply).warnings for each in (one, other))
        return new > old - {"stale_evaluation"} if "stricter_policy" in new - old else new > old
    return not is_yes(other)


def require_same(trial: Trial, one: list[Outcome], other: list[Outcome], is_exception: Excuse | None = None) -> bool:
    """Return whether the version's answer was a yes at one time and a no at another.

    The comparison ends at the first difference, which `is_exception` may accept.
    """
    difference = first_difference(one, other)
    if difference and is_exception and is_exception(*difference):
        trial.count("exceptions")
    elif difference:
        step, question, _ = difference[0]
        if not question:
            kinds = texts = [each.reply for each in difference]
            asked = commands.command(step, False)
        else:
            answers = [parse_answer(each.reply) for each in difference]
            kinds = [each.reason or " ".join(("yes", *sorted(each.warnings))) for each in answers]
            texts, asked = [describe(each) for each in answers], f"after step {step.id}: {commands.check(question)}"
        kind = " becomes ".join(kinds) + ("" if question else f" for {step.command}")
        raise trial.violation(kind, f"{asked}\n  before the change: {texts[0]}\n  after the change:  {texts[1]}")
    own = (each for each in other if each.question and each.question.version == trial.at.step.subject)
    return len(set(map(is_yes, own))) == 2


def ending(trial: Trial, result: Step) -> list[Played]:
    """Return some of the later steps, and then a retraction of the result."""
    rest = trial.after[: Random(result.id).choice((6, 20, 60))]
    # The time and the policy of a step are those before it, so the next step has those after the last one.
    like = trial.after[len(rest)] if len(rest) < len(trial.after) else following((trial.at, *rest)[-1])
    retraction = trial.new_step(result.command + " retract", result.by, result.subject, target=result.id)
    return [*rest, trial.encode(retraction, like)]


def clauses_about(policy: Policy, result: Step) -> list[Clause]:
    test = result.test
    return [
        each for each in policy.quality if test and each.category == test.category and each.suite in ("", test.suite)
    ]


def cites_lost_result(early: Outcome, _: Outcome) -> bool:
    """A request ends when a result that it lists stops counting, and only an earlier result can be listed."""
    return early.reply in ("denied evidence_absent", "denied request_over")


def may_miss(trial: Trial, result: Step) -> bool:
    """Can a result that is not typed as a failure miss a limit, and so end an earlier request?"""
    policies = {each.policy for each in trial.before}
    limits = [limit for policy in policies for clause in clauses_about(policy, result) for limit in clause.limits]
    limits += [limit for each in trial.earlier("recipe propose") if each.recipe for limit in each.recipe.limits]
    is_relative = any(each.kind not in ABSOLUTE and values(each, result.metrics) for each in limits)
    is_requested = any(each.subject == result.subject for each in trial.earlier("request"))
    return is_requested and (is_relative or misses_absolute(limits, result.metrics))


def order(trial: Trial) -> bool | None:
    """Move a pass from before the request to after it."""
    request, suites, movable = trial.at.step, set(), []
    for each in reversed(trial.before):  # the pass keeps its place among the results of its suite
        step = each.step
        if step.command not in RESULTS or step.subject != request.subject or not step.test:
            break
        if step.word in ("passed", "measured") and step.test[:2] not in suites and not may_miss(trial, step):
            movable.append(each)
        suites.add(step.test[:2])
    if not movable:
        return None
    result = Random(request.id).choice(movable)
    trial.notes.append(f"step {result.step.id} is moved after step {request.id}")
    start = [each for each in trial.before if each is not result]
    unlisted = replace(request, listed=tuple(each for each in request.listed if each != result.step.id))
    rest = ending(trial, result.step)
    early = outcomes(trial, [*trial.before, trial.at], rest)
    late = outcomes(trial, [*start, trial.encode(unlisted, trial.at), result], rest)
    return require_same(trial, early, late, cites_lost_result if result.step.id in request.listed else None)


def has_absolute_limit(trial: Trial) -> bool:
    """Does an absolute limit apply to the evaluation? A production approval's limits replace the policy's."""
    result = trial.at.step
    version = trial.subjects[result.subject]
    promotions = [each for each in trial.earlier("promote") if trial.share_weights(each.subject, version.name)]
    own = [each for each in promotions if each.subject == version.name]
    for proposal in trial.earlier("recipe propose"):
        if proposal.recipe and own and own[-1].other == proposal.subject:
            answers = next(each.answers for each in reversed(trial.before) if each.answers)
            is_current = not answers[Question(version.root, "production", version=version.name)].reason
            if is_current and proposal.recipe.test == result.test and is_absolute(proposal.recipe.limits):
                return True

    def limits(policy: Policy, name: str) -> bool:
        clauses = [each for each in clauses_about(policy, result) if in_scope(each.subject, name)]
        staging = (each for each in clauses if each.environment != "production")
        if any(each.min_samples and not is_absolute(each.limits) for each in staging):
            return False  # the result fares better there, because it only lacks samples
        return any(each.environment == "production" and is_absolute(each.limits) for each in clauses)

    kept = [each for each in promotions if "production" in trial.kinds(each.environment)]
    approved = [each for each in trial.before if each.step in kept]
    is_uncorrected = all(trial.is_production(each.environment) for each in kept)
    return is_uncorrected and all(limits(each.policy, each.step.subject) for each in (*approved, trial.at))


def is_absolute(limits: tuple[Limit, ...]) -> bool:
    return any(each.kind in ABSOLUTE for each in limits)


def form(trial: Trial) -> bool | None:
    """Record an evaluation as a typed failure, and as a measured miss."""
    result = trial.at.step
    if not has_absolute_limit(trial):
        return None
    trial.notes.append(f"step {result.id} has metrics that miss every limit, and changes from failed to measured")
    rest, worst = ending(trial, result), replace(result, metrics=WORST, samples=0)
    typed, measured = (
        outcomes(trial, trial.before, [trial.encode(replace(worst, word=word), trial.at), *rest])
        for word in ("failed", "measured")
    )
    require_same(trial, typed, measured)
    return any(each.reply.startswith("evaluation_failed") for each in measured)


def needs_own_artifact(trial: Trial) -> bool:
    """Can a clause refuse the pass of a copy? An author states the digest that makes it one."""
    result, trace = trial.at.step, trial.session.trace
    clauses = (clause for policy in {each.policy for each in trace} for clause in clauses_about(policy, result))
    recipes = (each.step.recipe for each in trace if each.step.recipe)
    independent = any(each.exclude_author for each in clauses) or any(each.test == result.test for each in recipes)
    is_repeated = any(each.step.test == result.test and each.step.word != "failed" for each in trial.after)
    return independent and (result.word != "failed" or is_repeated)  # the failed copy then has no pass of its own


def rests_on_older_pass(trial: Trial, own: Outcome) -> bool:
    """Did an approval lose the result, although an older pass of the same artifact and suite could have met its clause?

    A clause that refuses the pass of a copy counts that older pass, so the approval then depends on it.
    """
    result = trial.at.step
    if not own.question or not result.test or parse_answer(own.reply).reason != "evidence_retracted":
        return False
    allowed = (each.step for each in trial.after if each.step.id not in trial.session.denied)
    is_approved_later = any(
        (each.command, each.subject, each.environment) == ("promote", own.question.version, own.question.environment)
        for each in allowed
        if each.id < own.step.id
    )
    return is_approved_later and any(
        each.test and each.test[:2] == result.test[:2] and each.word in ("passed", "measured")
        for each in trial.earlier("evaluate")
        if trial.subjects[each.subject].root == trial.subjects[result.subject].root == own.question.root
    )


def packaging(trial: Trial) -> bool | None:
    """Record an evaluation against a copy with another README."""
    result = trial.at.step
    original = trial.registration(result.subject)
    artifact = original.artifact
    assert artifact
    first = next(each for each in trial.before if each.step.artifact and each.step.artifact.root == artifact.root)
    if not artifact.behaviour or artifact.hosted or first.step.artifact != artifact or first.level < LEVEL:
        return None  # the artifact has no copies
    name = original.subject + "-copy"
    fields = {"word": original.word, "names": original.names, "artifact": repackaged(artifact, "README")}
    registration = trial.encode(trial.new_step("register", original.by, name, **fields), trial.at)
    trial.open(trial.before)
    if trial.driver.call(line_of(registration)) != "allowed":
        return None
    trial.notes += [commands.command(registration.step, False), f"step {result.id} is recorded against that copy"]

    def unlisted(played: Played) -> Played:  # a request lists only the results of its own artifact
        listed = tuple(each for each in played.step.listed if each != result.id)
        return played if listed == played.step.listed else trial.encode(replace(played.step, listed=listed), played)

    def moved(played: Played) -> Played:
        step = played.step
        follows = step.target == result.id and step.command in ("evaluate retract", "set aside")
        return trial.encode(replace(step, subject=name), played) if follows or step is result else played

    def is_refused(own: Outcome, copied: Outcome) -> bool:
        return is_stricter(own, copied) or rests_on_older_pass(trial, own)

    start, rest = [*trial.before, registration], [trial.at, *map(unlisted, ending(trial, result))]
    own, copied = outcomes(trial, start, rest), outcomes(trial, start, list(map(moved, rest)))
    return require_same(trial, own, copied, is_refused if needs_own_artifact(trial) else None)
