"""Properties that relate two answers of the implementation. They do not use the reference model's answers."""

from __future__ import annotations

from typing import NamedTuple

from history import FORGERS, PEOPLE, REASONS, Answer, History, Question, Step, in_scope
from identities import contents_of, is_movable, is_tuned
from state import Roles, finding_of

FINDING_REASONS = REASONS[REASONS.index("revoked") : REASONS.index("retired")]
REGISTRATIONS = ("base register", "dataset register", "run start", "run complete", "register")

# These steps decide what can be recorded later, and change no answer.
PERMISSIONS = ("delegation", "principal", "recipe propose", "recipe approve")
# These steps change only warnings.
ADVISORY = ("monitor", "recipe withdraw")


class Observation(NamedTuple):
    answer: Answer
    time: int
    changes: int  # the time at which the implementation expects the answer to change; 0: never
    ancestors: tuple[str, ...]  # of the version; the answer names only the declared ones


def is_outsider(step: Step, roles: Roles, before: Observation) -> bool:
    """Do the signers lack every role over the version and over its inputs?

    Whoever runs a rollout is no outsider: if it fails, the artifact may never have served. Nor is the team of an
    ancestor when it names further inputs for that ancestor, or whoever may roll back every endpoint.
    """
    scopes = [scope for person in step.by for _, scope in roles[person]]
    subjects = (before.answer.version, *before.answer.inputs)
    if step.command == "deploy rollback" and (step.target or "endpoint" in scopes):
        return False
    subjects += before.ancestors if step.command in REGISTRATIONS else ()
    return step.command not in ("wait", "deploy fail") and not any(
        in_scope(scope, each) for scope in scopes for each in subjects
    )


def declares_forger(step: Step) -> bool:
    return step.command == "key revoke" and step.subject.removeprefix("principal/") in FORGERS


def is_narrow_release(step: Step) -> bool:
    return step.command.endswith("release") and not all(map(PEOPLE.get, step.by))


def widens_old_release(history: History, step: Step, before: Answer) -> bool:
    """Can a new input have brought the version under a narrow release? Levels 1 to 6 keep that fault."""
    earlier = [each for each in history.steps if each.id < step.id]
    is_old = max(history.level, *(each.level for each in earlier)) < 7
    return is_old and before.reason.endswith("quarantined") and any(map(is_narrow_release, earlier))


def is_excused_copy(history: History, step: Step, original: str) -> bool | None:
    """Return None unless the step promotes a version with the same weights as `original`.

    Otherwise return whether an override names the copy, a release had a narrow scope, or the copy or
    the failed artifact has passed since. A copy with another behaviour may also have passed before.
    """
    artifacts = {each.subject: each.artifact for each in history.steps if each.artifact}
    copy, first = artifacts[step.subject], artifacts[original]
    if copy.hosted and (is_movable(copy.hosted) or contents_of(copy.prompts) != contents_of(first.prompts)):
        return None  # it can be another application, or state another base
    bases = (each.artifact for each in history.steps if each.command == "base register")
    is_application = not is_tuned(first.hosted) or any(each.primary == first.primary for each in bases)
    if first.hosted and is_application and not copy.hosted:
        return None  # it only lists the digest of the identifier, which an application does not own
    repackaged = copy.primary and copy.primary == first.primary and copy.secondary >= first.secondary
    # If registrations of the original disagree about its digests, one of them makes a false claim.
    claims = {each.artifact for each in history.steps if each.artifact and each.artifact.root == first.root}
    if copy != first and not (repackaged and len(claims) == 1):
        return None
    earlier = [each for each in history.steps if each.id < step.id]
    if any(map(is_narrow_release, earlier)):
        return True
    tests = [each for each in earlier if each.test]
    results = [(each.word.replace("measured", "passed"), each.test, artifacts[each.subject].root) for each in tests]
    differs = bool(copy.behaviour and first.behaviour) and copy.behaviour != first.behaviour
    return any(each.command == "set aside" and each.other == step.subject for each in earlier) or any(
        ("passed", test, root) in results[position:]
        or ("passed", test, copy.root) in results[0 if differs else position :]
        for position, (word, test, root) in enumerate(results)
        if word == "failed" or tests[position].metrics  # a threshold can make it a failure
    )


def violation(
    history: History,
    step: Step,
    roles: Roles,
    question: Question,
    after: Observation,
    observed: dict[Question, Observation],
) -> str:
    """Return the property that this answer violates, or "". `observed` has the earlier answers."""
    yes = not after.answer.reason
    if yes and step.command == "promote" and step.subject == question.version:
        for other, seen in observed.items():
            blocked = seen.answer.reason in FINDING_REASONS
            if blocked and is_excused_copy(history, step, other.version) is False:
                return f"a copy of a version with the reason {seen.answer.reason} was approved"

    before = observed.get(question)
    if before is None or before.answer == after.answer:
        return ""
    exempts = any(each.command == "set aside" and each.other.startswith("dataset/") for each in history.steps)
    if step.command == "cluster upgrade":
        warned = before.answer._replace(warnings=before.answer.warnings | {"stricter_policy"})
        gains_warning = after.answer == warned or (question.strict and after.answer.reason == "warning")
        if step.level == 8 and gains_warning and any(each.data_class for each in history.steps):
            return ""  # a source without data makes the class unknown
        if not (yes and before.answer.reason) and any(map(declares_forger, history.steps)):
            return ""  # level 7 judges old approvals by their honest policies
        if after.answer.reason.endswith("quarantined") and any(map(is_narrow_release, history.steps)):
            return ""  # a later input no longer widens that release
        return "" if exempts else "the upgrade changed an answer without an exemption that an edition could inherit"
    if step.command.startswith(PERMISSIONS):
        return "a change of permissions changed an answer"
    if step.command in ADVISORY and before.answer[:3] != after.answer[:3]:
        return "a monitoring report or the withdrawal of a recipe changed more than the warnings"
    if yes and before.answer.reason:
        policies = (each for each in history.steps if each.policy)  # a delayed one can lengthen a grace period
        if step.command in REGISTRATIONS and not widens_old_release(history, step, before.answer):
            return "a registration turned a no into a yes"
        restores_grace = declares_forger(step) and before.answer.reason == "data_withdrawn"
        if finding_of(step) or (step.command == "key revoke" and not restores_grace):
            return "a finding turned a no into a yes"
        if step.command == "wait" and not any(before.time < each.time <= after.time for each in policies):
            return "the passing of time turned a no into a yes"
    # The retraction of a pass restores a failure, and that failure is no outsider's.
    restores = step.command.endswith("retract") and after.answer.reason == "evaluation_failed"
    # Anybody's claim about the weights can bypass an exempt data set, and so restore the finding against its source.
    restores |= exempts and step.command in ("register", "run complete") and after.answer.reason in FINDING_REASONS
    if not (yes or before.answer.reason or restores) and is_outsider(step, roles, before):
        return "an outsider turned a yes into a no"
    if step.command == "wait" and not 0 < before.changes <= after.time:
        return "the answer changed before the time that it gave"
    return ""
