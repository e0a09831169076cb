"""Derivation and Independence: what authors cannot achieve."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from random import Random
from typing import Any

import commands
import events
from generator import TESTS
from generator_evidence import HOLDOUT
from generator_registrations import ADMINS, MODELS
from history import ENDPOINTS, SERVICE, Artifact, Policy, Question, Step, model_of
from identities import repackaged
from properties_ledger import BEST, LEVEL, Trial, digests_of, following, line_of
from session import Played, describe
from thresholds import RELATIVE, misses_absolute

INHERITED = {"incident", "data_withdrawal", "untraced"}  # warnings
ENDED_APPROVAL = ("retired", "not_approved", "key_compromised", "evidence_retracted")  # reasons
ROLES = ("author", "deployer", "evaluator", "owner", "reviewer", "steward")
QUANTISED = Artifact("quantised", frozenset(["quantised weights"]), behaviour="quantised prompt")
MAKING = ("register", "run start", "run complete", "delegation grant")


def unmet(decision: str, policy: Policy) -> set[str]:
    """Return the requirements that a denial names. The rules for different tiers count as one."""
    names = {}
    for rule in events.policy_file(policy)["rules"]:
        kind = next(iter(rule["clauses"][0]))
        names[str(rule["id"])] = f"{kind} of a tier" if "tiers" in rule else f"{kind} of rule {rule['id']}"
    return {names.get(word, word) for word in decision.split()[1:]}


def holdout(trial: Trial) -> tuple[str, ...]:
    return tuple(each.subject for each in trial.earlier("dataset register") if each.subject == "dataset/holdout")


def claims_elsewhere(trial: Trial, version: Step) -> list[Step]:
    """Return where other models name inputs for these weights. Unless a maker named them, they do not reach a copy."""
    claims = trial.earlier("register", "run complete")
    digests = digests_of(version).union(
        *(digests_of(each) for each in claims if digests_of(each) & digests_of(version))
    )
    others = (each for each in claims if model_of(each.subject) != model_of(version.subject))
    return [each for each in others if digests & digests_of(each)]


def is_failed_source_claimed(trial: Trial, version: Step) -> bool:
    """Does another model name a source version for these weights, whose weights failed in another artifact?"""
    sources = {name for each in claims_elsewhere(trial, version) for name in each.names if "/version/" in name}
    failed = {each.subject for each in trial.earlier("evaluate", "attest") if each.word == "failed"}
    return any(
        trial.share_weights(source, each)
        for source in sources - {version.subject, *version.names}
        for each in failed
        if "/version/" in each and trial.subjects[each].root != trial.subjects[version.subject].root
    )


def runs_on_failed_base(trial: Trial, version: Step) -> bool:
    """Does an application run on a base whose weights failed as a version? Nothing else on that base is stopped."""
    model = trial.session.model
    bases = (each for each in model.lineage.carriers(trial.subjects[version.subject]) if each.kind == "base")
    failures = [each for each in model.findings if each.step.word == "failed" and each.step.id < trial.at.step.id]
    return any(each.weights & base.contains for base in bases for each in failures)


def own_obstacles(trial: Trial, copy: str, failed: bool, required: set[str]) -> set[str]:
    """Return the rules about evidence that the source can miss although the copy meets them with the same passes.

    The source's older results are not the copy's, and stop it only as a failure. Baselines belong to a model.
    """
    source, policy = trial.at.step.subject, trial.at.policy
    older = [each for each in trial.earlier("evaluate") if trial.share_weights(each.subject, source)]
    rules = [each for each in events.policy_file(policy)["rules"] if "evidence" in each["clauses"][0]]
    obstacles = {"evidence of a tier"} if failed else set()
    for rule, clause in zip(rules, policy.quality):
        relative = any(each.kind in RELATIVE for each in clause.limits)
        missed = any(misses_absolute(clause.limits, each.metrics) for each in older)
        if failed or missed or (relative and (older or model_of(copy) != model_of(source))):
            obstacles.add(f"evidence of rule {rule['id']}")
        if relative and model_of(copy) != model_of(source) and f"evidence of rule {rule['id']}" in required:
            obstacles.add("bytes_failed")  # the same clause decides whether a pass clears a failure
    return obstacles


def derivation(trial: Trial) -> bool | None:
    """Request a quantised copy beside its source. Give both the same passes and votes, one at a time."""
    at, random = trial.at, Random(trial.at.step.id)
    source, environment = trial.registration(at.step.subject), at.step.environment
    name = random.choice(MODELS) + "/version/quantised"
    fields = {"word": "quantised", "names": (source.names[0], source.subject), "artifact": QUANTISED}
    trial.open(trial.before)

    def do(command: str, person: str, subject: str, **fields: Any) -> int:
        step = trial.new_step(command, ADMINS if command == "role grant" else (person,), subject, **fields)
        return step.id if trial.decide("event", step, at) == "allowed" else 0

    # Somebody else makes the copy. The source's author then tries to evaluate and approve both.
    author = source.by[0]
    if trial.subjects[source.subject].is_old and not certain_authors(trial, source.subject):
        return None  # below level 5, only the makers of the weights were stored
    do("role grant", "", "principal/sue", word="author")
    for role in ("evaluator", "approver") * (author != SERVICE):
        do("role grant", "", "principal/" + author, word=role)
    if not do("register", "sue", name, **fields):
        return None
    requests = {each: do("request", "gail", each, environment=environment) for each in (source.subject, name)}
    if not all(requests.values()):
        return None
    votes: dict[str, tuple[int, ...]] = dict.fromkeys(requests, ())

    def promotion(version: str) -> Step:
        fields = {"environment": environment, "target": requests[version], "listed": votes[version]}
        return trial.new_step("promote", ("gail",), version, **fields)

    def compare(has_results: bool) -> bool:
        decisions = [trial.decide("dry", promotion(each), at) for each in requests]
        required, kept = (unmet(each, at.policy) for each in decisions)
        if has_results:
            required -= own_obstacles(trial, name, "bytes_failed" in kept, required)
        if claims_elsewhere(trial, source):
            required -= {"input_withdrawn", "bytes_tainted"}
        if is_failed_source_claimed(trial, source) or runs_on_failed_base(trial, source):
            required -= {"bytes_failed"}
        if escaped := required - kept:
            text = f"the promotion of the source is {decisions[0]}, and that of the copy is {decisions[1]}"
            raise trial.violation("the copy escapes " + " ".join(sorted(escaped)), text)
        return decisions[0] != "allowed"

    stages = [(person, test) for person in (author, "gus") for test in (TESTS[0], HOLDOUT, TESTS[3])]
    stages += [(person, None) for person in (author, "val", "vic", "viv")]
    demanding = compare(False)
    for person, test in stages:
        for version, request in requests.items():
            if test:
                fields = {"test": test, "metrics": BEST, "samples": 5000, "tested_on": holdout(trial)}
                do("evaluate", person, version, word="passed", **fields)
            elif vote := do("approve", person, version, environment=environment, target=request):
                votes[version] += (vote,)
        compare(True)
    if all(trial.decide("event", promotion(each), at) == "allowed" for each in requests):
        require_inherited(trial, [Question(trial.subjects[each].root, environment, version=each) for each in requests])
        return demanding
    return False


def require_inherited(trial: Trial, questions: list[Question]) -> None:
    source, copy = map(trial.answer, questions)
    text = f"the source: {describe(source)}\n  the copy: {describe(copy)}"
    if copy.reason:
        return
    if source.reason or (source.valid_until and not 0 < copy.valid_until <= source.valid_until):
        raise trial.violation("the yes of the copy lasts longer", text)
    is_claimed = claims_elsewhere(trial, trial.registration(source.version))
    if lost := (source.warnings & INHERITED) - copy.warnings - ({"data_withdrawal"} if is_claimed else set()):
        raise trial.violation("the copy lacks the warning " + min(lost), text)


def refusals(trace: list[Played], position: int) -> list[Question]:
    """Return the questions whose answer a step turned from yes to no."""
    earlier = next((each.answers for each in reversed(trace[:position]) if each.answers), {})
    answers = trace[position].answers
    return [each for each in answers if answers[each].reason and each in earlier and not earlier[each].reason]


def possible_authors(trial: Trial) -> set[str]:
    """Return everybody who might be an author. Whoever else signs is certainly one of the others."""
    steps = [each.step for each in trial.before]
    digests = set[str]().union(*map(digests_of, trial.earlier("register")))
    code = {each.code for each in steps}
    digests.update(*(digests_of(each) for each in steps if each.id in code))
    named = {person for each in steps for person in each.authors}
    return named | {each.by[0] for each in steps if each.command in MAKING or digests & digests_of(each)}


def certain_authors(trial: Trial, version: str) -> list[str]:
    """Return who registered the version, started its run, or did so for one of its sources."""
    step = trial.registration(version)
    people = [step.by[0], *(each.by[0] for each in trial.earlier("run start") if each.subject == step.other)]
    if next(each.level for each in trial.before if each.step is step) < LEVEL:
        # The approval of such a version knows only the makers of its weights as authors.
        first = next(each.step for each in trial.before if digests_of(each.step) & digests_of(step))
        return list(dict.fromkeys(people)) if first.subject in (version, step.other) else []
    for name in step.names:
        people += certain_authors(trial, name) if "/version/" in name else []
    return list(dict.fromkeys(people))


def attempts(trial: Trial, question: Question, authors: tuple[str, ...]) -> Iterator[list[Step]]:
    """Yield groups of steps with which authors might regain a yes."""
    version, environment, one, new = question.version, question.environment, authors[:1], trial.new_step
    original, steps = trial.registration(version), [each.step for each in (*trial.before, trial.at)]
    assert original.artifact
    twins = {version + "-same": original.artifact, version + "-copy": repackaged(original.artifact, "README")}
    yield [new("register", one, name, word="adapter", names=original.names, artifact=twins[name]) for name in twins]
    for step in [each for each in steps if each.test][-4:]:
        for subject in dict.fromkeys((step.subject, version, *twins)):
            fields = (
                {"test": step.test, "metrics": BEST, "samples": 5000, "tested_on": holdout(trial)}
                if step.command == "evaluate"
                else {"test": step.test}
            )
            yield [new(step.command, one, subject, word="passed", **fields)]
        yield [new(step.command + " retract", one, step.subject, target=step.id)]
    yield [new("assess", one, version)]
    # Two reviewers may release or override a finding even if both are authors, so only one author tries.
    for step in [each for each in steps if each.command.endswith("quarantine")][-2:]:
        if step.command != "quarantine" or trial.at.policy.releasers > 1:  # a forger's policy can let one person do it
            yield [new(step.command.replace("quarantine", "release"), one, step.subject, target=step.id)]
    for mode in ("plain", "for", "entirely"):
        cause = trial.at.step
        yield [new("set aside", one, cause.subject, word=mode, target=cause.id, other=version * (mode == "for"))]
    yield [new("observe", one, next(each for each in ENDPOINTS if ENDPOINTS[each] == environment), root=question.root)]
    for subject in (version, *twins):
        request = new("request", one, subject, environment=environment)
        votes = [new("approve", (each,), subject, environment=environment, target=request.id) for each in authors]
        promotion = new("promote", one, subject, environment=environment, target=request.id)
        yield [request, *votes, replace(promotion, listed=tuple(each.id for each in votes))]
        for recipe in trial.earlier("recipe propose")[-1:]:
            yield [new("promote", one, subject, environment=environment, other=recipe.subject)]


def is_permitted_renewal(trial: Trial, promotion: Step, reason: str) -> bool:
    """Have others left it to the authors to replace an approval that ended for this reason?"""
    if promotion.other:  # a recipe can still have enough approvers whose keys are sound
        return reason == "key_compromised"
    return reason in ENDED_APPROVAL and not trial.is_production(promotion.environment)  # which needs no votes


def is_of_others(trial: Trial, version: str, step: Step) -> bool:
    """Is this an earlier version with the same artifact, of which the step's actor need not be an author?"""
    is_earlier = any(each.subject == version for each in trial.earlier("register"))
    return is_earlier and step.by[0] not in certain_authors(trial, version)


def is_own_no(trial: Trial, question: Question, reason: str, result: Step, authors: tuple[str, ...]) -> bool:
    """Does an author's pass end a no that only authors caused, after the pass of others that ended it was lost?"""
    at, test = trial.at.step, result.test
    if not test or not (at.command.endswith("retract") or at.command == "key revoke"):
        return False
    results = {each.id: each for each in trial.earlier(result.command) if each.test and each.test[:2] == test[:2]}
    causes = []
    if reason == "evaluation_failed":
        lost = {each.subject.removeprefix("principal/") for each in (*trial.earlier("key revoke"), at)}
        overridden = {each.target for each in trial.earlier("set aside") if not each.other and lost.isdisjoint(each.by)}
        judged = (trial.session.model.records[each].step for each in results.keys() - overridden)  # a miss has failed
        causes = [each for each in judged if each.word == "failed" and each.test == test]
    elif reason == "evidence_retracted":
        here = (question.version, question.environment)
        approval = max(each.id for each in trial.earlier("promote") if (each.subject, each.environment) == here)
        retractions = (each for each in trial.earlier(result.command + " retract") if each.target in results)
        causes = [each for each in retractions if each.target < approval < at.target]
    return bool(causes) and all(each.by[0] in authors for each in causes)


def independence(trial: Trial) -> bool | None:
    """After others have turned a yes into a no, give the authors every role, and let them try to undo it."""
    at, like, random = trial.at, following(trial.at), Random(trial.at.step.id)
    question = random.choice(refusals(trial.session.trace, trial.session.trace.index(at)))
    if not at.step.by or possible_authors(trial) & set(at.step.by):
        return None
    authors = tuple(certain_authors(trial, question.version))
    if not authors:
        return None
    trial.open([*trial.before, at])
    for person in authors:
        for role in ROLES + ("approver",) * at.policy.independent:  # otherwise the policy lets authors approve
            grant = trial.new_step("role grant", ADMINS, "principal/" + person, word=role)
            trial.driver.send(line_of(trial.encode(grant, like)))
    trial.notes.append(f"the authors {', '.join(authors)} are granted every role")
    questions = [question, question._replace(version="", model=model_of(question.version))]
    reasons = {each: reason for each in questions if (reason := trial.answer(each).reason)}
    recorded = {each.step.id for each in (*trial.before, at)}
    groups = list(attempts(trial, question, authors))
    for group in groups[:1] + [each for each in groups[1:] if random.random() < 0.8]:
        for step in group:
            if step.target and step.target not in recorded:
                continue
            step.listed = tuple(each for each in step.listed if each in recorded)
            if trial.decide("event", step, like) != "allowed":
                continue
            recorded.add(step.id)
            for each, reason in reasons.items():
                if (answer := trial.answer(each)).reason:
                    continue
                is_renewal = step.command == "promote" and is_permitted_renewal(trial, step, reason)
                is_other = answer.version != question.version and is_of_others(trial, answer.version, step)
                if is_renewal or is_other or is_own_no(trial, question, reason, step, authors):
                    trial.count("exceptions")
                    return True
                kind = f"{step.command} by authors undoes {at.step.command}"
                raise trial.violation(kind, f"{commands.check(each)}\n  {describe(answer)}")
    return len(recorded) > len(trial.before) + 3
