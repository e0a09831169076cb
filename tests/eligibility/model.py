"""The reference model, part 3: the answer.

The model is written from docs/spec/eligibility.md and not from the implementation. It keeps every
record and searches all of them, which makes it slow and easy to compare with that page.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

import caps
from evidence import Evidence, is_under, plain_clause
from history import DAY, REASONS, Answer, Question, model_of
from lineage import Input, Subject, has_same_behaviour
from monitoring import Monitoring
from state import Approval, Record, Served, finding_of
from thresholds import is_as_strict


class Concern(NamedTuple):
    """A finding that has not ended, and how it concerns one version."""

    finding: Record
    reason: str
    binding: bool
    kept: bool  # a withdrawal with an override for what had served


def reason_for(kind: str, target: Subject, version: Subject) -> str:
    if kind == "failure":
        return "evaluation_failed"
    if kind == "withdrawal":
        return "data_withdrawn"
    if kind == "revocation":
        return "revoked" if target is version else "input_revoked"
    if target is version:
        return "quarantined"
    return "data_quarantined" if target.kind == "dataset" else "input_quarantined"


class Model(Evidence, Monitoring):
    # ---- Which findings concern a version, and how they end ----

    def exempt_data(self, record: Record) -> set[str]:
        """Return the data sets that an override exempts from a finding, and those that inherit the exemption."""
        overrides = (each for each in record.endings if each.step.other.startswith("dataset/"))
        exempt = {each.step.other for each in overrides if self.trusted(each)}
        if exempt and self.level > 6 and record.step.command == "dataset withdraw":
            assert record.subject
            for each in self.lineage.subjects.values():  # a source precedes its editions
                if each.kind == "dataset" and any(source.name in exempt for source in each.named):
                    inherits = self.lineage.inherits_exemption(each, record.subject, exempt)
                    if self.reach("an edition inherits an exemption", inherits):
                        exempt.add(each.name)
        return exempt

    def targets(self, record: Record, version: Subject) -> Iterator[tuple[Subject, bool]]:
        """Yield the version and those inputs that contain the record's weights.

        The second value says whether the record is binding for the version.
        """
        spared = self.exempt_data(record)
        if version.name in spared:  # it is a data set
            return
        inputs = self.lineage.inputs(version)
        if spared:  # an input that is still reached keeps its strongest link
            reached = self.lineage.reached_without(version, spared)
            inputs = [each for each in inputs if each.subject in reached]
        for subject, declared, by_maker in (Input(version, True, False), *inputs):
            if not self.lineage.reaches(record.weights, record.subject, subject):
                continue
            if declared:
                yield subject, any(map(record.covers, [version, *self.declared(version)]))
            else:
                yield subject, by_maker and record.covers(version)

    def declared(self, version: Subject) -> list[Subject]:
        return self.lineage.declared(version)

    def newest(self, records: Iterable[Record]) -> Iterable[Record]:
        """Drop the statuses, deprecations or rejections that a newer one has replaced."""

        def replaces(new: Record, old: Record) -> bool:
            if new.step.command == "reject" and new.level > 5 and new.step.by[0] != old.step.by[0]:
                return False
            return (new.step.subject, new.step.environment) == (old.step.subject, old.step.environment)

        kept: list[Record] = []
        for record in records:
            kept = [*(each for each in kept if not replaces(record, each)), record]
        return kept

    def statuses(self) -> Iterable[Record]:
        return self.newest(each for each in self.all("base status") if each.step.word != "revoked")

    def overrides(self, record: Record, version: Subject | None) -> set[str]:
        """Return the modes of the overrides that count: "plain", "for" and "entirely"."""
        return {
            each.step.word
            for each in record.endings
            if each.step.command == "set aside"
            and self.trusted(each)
            and (each.step.word != "for" or (version and each.step.other == version.name))
        }

    def has_ended(self, record: Record, version: Subject | None = None) -> bool:
        """Was this finding or result released, retracted or overridden?"""
        if not record.endings:
            return False
        modes = self.overrides(record, version)
        if record.step.command == "dataset withdraw":
            modes.discard("plain")
        return bool(modes) or any(
            each.step.command.endswith(("release", "retract"))
            and (not finding_of(record.step) or self.trusted(each))
            and (record.step.word != "failed" or each.step.by[0] == record.step.by[0])
            for each in record.endings
        )

    def passes(self) -> Iterator[Record]:
        """Yield the `passed` and `measured` results that count."""
        for each in self.all("evaluate") + self.all("attest"):
            if each.step.word in ("passed", "measured") and self.trusted(each) and not self.has_ended(each):
                yield each

    def clearing_passes(self, failure: Record, target: Subject, version: Subject, binding: bool) -> list[Record]:
        """Return the newer passes of the same test that have enough authority."""
        assert failure.subject
        failed = failure.subject
        return [
            each
            for each in self.passes()
            if each.clears and each.step.id > failure.step.id and each.step.test == failure.step.test
            if each.step.command == "evaluate" or each.root in (version.root, failed.root, target.root)
            if (self.is_result_of(each, version) and each.covers(version))
            or (any(self.is_result_of(each, one) for one in (failed, target)) and (each.covers(target) or not binding))
        ]

    def may_clear(self, result: Record, version: Subject, approval: Approval | None) -> bool:
        raise NotImplementedError  # premises.py

    def is_cleared(
        self, failure: Record, passes: list[Record], target: Subject, version: Subject, approval: Approval | None
    ) -> bool:
        authors = self.authors(version, approved=True)
        passes = [each for each in passes if self.may_clear(each, version, approval)]
        if failure.step.by[0] not in self.signing_authors(version, approved=True):
            passes = [
                each
                for each in passes
                if each.step.by[0] == failure.step.by[0]
                or not self.reach("an author would clear a failure", bool(each.parties & authors))
            ]
        if not passes or approval is None:
            return bool(passes)
        roots = {failure.root, target.root, version.root}
        counts = self.satisfies_clauses(passes, roots, version, approval, failure.root)
        return self.reach("clauses count a clearing pass", counts)

    def is_own_pass(self, result: Record, owner: Subject, approval: Approval | None) -> bool:
        if result.level < 5 or not is_under(result, owner) or not self.is_valid(result):
            return False
        if result.level > 5:
            return result.clears
        if not approval:
            return result.step.word in ("passed", "measured")
        return self.counts(plain_clause(result), result, owner, approval._replace(relied=()))

    def has_own_pass(self, failure: Record, target: Subject, version: Subject, approval: Approval | None) -> bool:
        """Does a pass of the target, or of the application on it, answer the failure of another behaviour?"""
        assert failure.subject
        owners = [] if has_same_behaviour(failure.subject, target) else [target]
        if target in self.lineage.carriers(version) and version.root != failure.root:
            owners.append(version)
        authors = self.authors(version, approved=True)
        passes = [
            each
            for owner in owners
            for each in self.with_archived(owner, failure.step.command)
            if each.step.test == failure.step.test and self.is_own_pass(each, owner, approval)
            if each.step.command == "evaluate" or each.root == owner.root
            if each.step.by[0] == failure.step.by[0] or not each.parties & authors
            if self.may_clear(each, version, approval)
        ]
        if failure.level < 6 or not passes:
            return False
        return not approval or self.satisfies_clauses(passes, {each.root for each in owners}, version, approval)

    def release_suffices(self, release: Record, quarantine: Record, target: Subject, version: Subject) -> bool:
        stated = [version]
        for each in stated:
            inputs = self.lineage.parents(each) if each.kind == "base" else each.named
            stated += [one for one in inputs if one not in stated]
        stopping = filter(quarantine.covers, [version, *self.declared(version)])
        return any(map(release.covers, [target, *stated])) or all(map(release.covers, stopping))

    def is_released(self, quarantine: Record, target: Subject, version: Subject, binding: bool) -> bool:
        releases = (each for each in quarantine.endings if each.step.command.endswith("release"))
        return any(
            not binding or (target, True) in self.targets(replace(each, endings=quarantine.endings), version)
            for each in releases
            if self.trusted(each)
            if not binding or self.level < 7 or self.release_suffices(each, quarantine, target, version)
        )

    def concerns(self, version: Subject, approval: Approval | None = None) -> Iterator[Concern]:
        for finding in self.findings:
            for target, binding in self.targets(finding, version):
                kind = finding_of(finding.step)
                kept = "plain" in self.overrides(finding, version)
                if kind == "quarantine":
                    released = self.is_released(finding, target, version, binding)
                    if released or self.overrides(finding, version):
                        continue
                elif self.has_ended(finding, version):
                    continue
                if kind == "failure":
                    passes = self.clearing_passes(finding, target, version, binding)
                    is_reached = target.is_version or target in self.lineage.carriers(version)
                    is_reached |= self.lineage.stands_for_version(target)
                    if not is_reached or self.is_cleared(finding, passes, target, version, approval):
                        continue
                    if self.reach("own pass answers a failure", self.has_own_pass(finding, target, version, approval)):
                        continue
                    assert finding.subject
                    binding &= has_same_behaviour(finding.subject, target)
                yield Concern(finding, reason_for(kind, target, version), binding, kept)

    def obstacles(self, version: Subject) -> set[str]:
        """Return the reasons that block a new approval: every finding that is in effect."""
        return {each.reason for each in self.concerns(version) if each.finding.step.time <= self.now}

    def base_statuses(self, version: Subject) -> Iterator[tuple[str, bool]]:
        """Yield the statuses of declared bases that hold, and whether each one is binding."""
        for status in self.statuses():
            if not self.has_ended(status, version):
                for target, binding in self.targets(status, version):
                    if target.kind == "base" and target in self.declared(version):
                        yield status.step.word, binding

    # ---- Withdrawn data ----

    def first_served(self, root: str, environment: str) -> Record | None:
        here = (each for each in self.service if each.environment == environment)
        return next((each.since for each in here if each.root == root), None)

    def deadline(self, concern: Concern, root: str, environment: str) -> int | None:
        withdrawal, served = concern.finding, self.first_served(root, environment)
        effective = withdrawal.step.time
        if served and (served.step.id < withdrawal.step.id or served.time < effective):
            if concern.kept:
                return None
            deadline, pending = effective + self.grace(withdrawal), self.pending
            if pending and pending.policy:  # it can only bring the deadline forward
                return min(deadline, max(pending.time, effective + (pending.policy.keep_withdrawn or 30 * DAY)))
            return deadline
        return effective

    # ---- Approvals ----

    def is_untraced(self, version: Subject) -> bool:
        return any(each.kind in ("merge", "quantised") and not each.has_source for each in self.ancestors(version))

    def served_before_archiving(self, version: Subject, environment: str) -> bool:
        """If the model was archived below level 5, later service counts too."""
        archiving = next(each for each in self.all("model archive") if each.step.subject == version.model)
        served = self.first_served(version.root, environment)
        return served is not None and (archiving.level < 5 or served.step.id < archiving.step.id)

    # ---- The answer ----

    def judge(self, version: Subject, environment: str) -> tuple[set[str], set[str], int]:
        """Return all reasons against a version, the warnings of its findings, and its end."""
        reasons = {"retired"} if version.name in self.ended else set()
        approval = self.approvals.get((version.name, environment))
        if version.turns:
            reasons.add("not_approved")
        if approval is None or approval.withdrawn:
            return reasons | {"not_approved"} | self.obstacles(version), set(), 0

        warnings: set[str] = set()
        ends = [approval.valid_until] if approval.valid_until else []
        concerns = [
            each._replace(binding=each.binding and each.finding.binds_in(environment))
            for each in self.concerns(version, approval)
        ]
        binding = {each.finding for each in concerns if each.binding}
        if self.level > 6:  # these caps decide only what an answer reads
            caps.is_reached("RECENT_FINDINGS_MAX", sum(each.subject is version for each in self.findings) - 1)
            caps.is_reached("SIMILAR_FINDINGS_MAX", len({each.finding for each in concerns} - binding) - 1)
            approved = {self.lineage.subjects[name] for name, _ in self.approvals}
            caps.is_reached("FOLLOWERS_MAX", sum(each.named[0] is version.named[0] for each in approved) - 1)
        for concern in concerns:
            if not concern.binding:
                if concern.finding not in binding and not concern.kept:
                    in_effect = concern.finding.step.time <= self.now
                    warnings.add("outside_finding" if in_effect else "data_withdrawal")
            elif concern.reason != "data_withdrawn":
                reasons.add(concern.reason)
            elif (deadline := self.deadline(concern, version.root, environment)) is not None:
                ends.append(deadline)
                warnings.add("data_withdrawal")
                if self.now >= deadline:
                    reasons.add("data_withdrawn")

        votes = [self.records[each] for each in approval.record.step.listed]
        if 0 < approval.valid_until <= self.now:
            reasons.add("approval_expired")
        if self.compromised and not all(map(self.trusted, [approval.record, *votes])):
            reasons.add("key_compromised")
        if self.lost_evidence(approval, version):
            reasons.add("evidence_retracted")
        if version.model in self.ended and not self.served_before_archiving(version, environment):
            reasons.add("model_archived")
        return reasons, warnings, min(ends, default=0)

    def origins(self, version: Subject) -> Iterator[str]:
        """Yield the models, runs and code about which an incident concerns the version."""
        for each in self.ancestors(version):
            yield each.model
            code = (name for named in each.code for name in self.names_of(named))
            yield from (origin.name for origin in (each.run, *code) if origin and not each.is_old)

    def operation_warnings(self, version: Subject, environment: str) -> Iterator[str]:
        for each in self.all("incident open"):
            is_linked = each.level > 4 or not (each.step.other.startswith("code/") or "/run/" in each.step.other)
            if each.step.subject not in self.ended and (
                (is_linked and each.step.other in ("environment/" + environment, *self.origins(version)))
                or any(
                    self.lineage.reaches(each.weights, each.subject, one) for one in [version, *self.declared(version)]
                )
            ):
                yield "incident"
        yield from self.reports(version, environment)

    def reports(self, version: Subject, environment: str, for_recipe: bool = False) -> Iterator[str]:
        raise NotImplementedError  # adverse.py

    def policy_warnings(self, version: Subject, environment: str) -> Iterator[str]:
        approval = self.approvals[version.name, environment]
        tier, then, now = approval.tier, approval.met, self.policy
        if any(max(self.tiers[each.model], self.assessed_tier(each)) > tier for each in self.ancestors(version)):
            yield "stricter_tier"
        if 0 < self.stale_time(version, environment) <= self.now:
            yield "stale_evaluation"
        clauses = self.clauses(version, environment, tier)
        if not all(any(is_as_strict(old, new) for old in approval.kept) for new in clauses):
            yield "stricter_policy"
        if not self.is_production(environment):
            return
        if not self.is_production(environment, approval.record.step.id):
            yield "stricter_policy"

        def shorter(new: int, old: int) -> bool:
            return new > 0 and (old == 0 or new < old)

        def narrower(new: tuple[str, ...], old: tuple[str, ...]) -> bool:
            return bool(new) and not (old and set(map(str.lower, old)) <= set(map(str.lower, new)))

        if approval.record.step.other:  # it is automatic
            more_votes = not 0 < now.recipe_votes <= then.recipe_votes
        else:
            more_votes = now.votes[tier] > then.votes[tier]
        if (
            more_votes
            or now.independent != then.independent
            or narrower(now.base_licences, then.base_licences)
            or narrower(now.data_licences, then.data_licences)
            or shorter(now.valid_for[tier], then.valid_for[tier])
        ):
            yield "stricter_policy"

    def warnings(self, version: Subject, environment: str) -> Iterator[str]:
        yield from self.operation_warnings(version, environment)
        yield from self.policy_warnings(version, environment)
        if self.approvals[version.name, environment].record.step.other in self.ended:
            yield "recipe_withdrawn"
        yield from self.evaluation_warnings(version, self.approvals[version.name, environment])
        if any(self.base_statuses(version)):
            yield "deprecated"
        if version.model in self.ended:
            yield "model_archived"
        if self.is_untraced(version):
            yield "untraced"

    def candidates(self, question: Question) -> list[Subject]:
        """Return the approved versions that fit the question, in the order of preference."""
        approved = (name for name, where in reversed(self.approvals) if where == question.environment)
        return [
            each
            for each in map(self.lineage.subjects.__getitem__, approved)
            if each.root == question.root and question.model in ("", each.model) and question.version in ("", each.name)
        ]

    def judged(self, question: Question) -> list[Subject]:
        raise NotImplementedError  # candidate_lists.py

    def answer_for(self, version: Subject, question: Question) -> Answer:
        reasons, warnings, valid_until = self.judge(version, question.environment)
        if question.base_root not in ("", (version.runs_on or version.named[0]).root):
            reasons.add("other_base")
        if reasons:
            return Answer(min(reasons, key=REASONS.index), version.name)
        warnings.update(self.warnings(version, question.environment))
        if question.strict and warnings:
            return Answer("warning", version.name)
        if question.strict and (stale := self.stale_time(version, question.environment)):
            valid_until = min(valid_until or stale, stale)
        inputs = frozenset(each.name for each in self.declared(version))
        return Answer("", version.name, valid_until, frozenset(warnings), inputs)

    def reason_without_version(self, root: str, first: Subject | None = None) -> str:
        first = first or self.lineage.first.get(root)
        reasons = [
            each.reason
            for each in (self.concerns(first) if first else ())
            if each.reason in ("revoked", "quarantined")
            or (each.binding and each.reason in ("input_revoked", "input_quarantined"))
        ]
        return min(reasons, key=REASONS.index, default="unknown")

    def answer(self, question: Question, endpoint: str = "") -> Answer:
        answers = [self.answer_for(each, question) for each in self.judged(question)]
        if answers:  # the first yes, or else the first version that is not retired
            return min(answers, key=lambda each: (each.reason != "", each.version in self.ended))
        return self.answer_without_candidates(question)

    def answer_without_candidates(self, question: Question) -> Answer:
        subjects = self.lineage.subjects
        same = [each for each in subjects.values() if each.kind != "run" and each.root == question.root]
        versions = [each for each in same if each.is_version]
        origin = [each for each in same if each.counts][:1]
        listed = [each for each in origin + versions[:1] + versions[-3:] if each.is_version and each.counts]
        version = subjects.get(question.version) or next(iter(listed + origin + versions if versions else []), None)
        if version is None or not version.is_version:
            return Answer(self.reason_without_version(question.root, version), "")
        reasons = self.obstacles(version) | {"retired" if version.name in self.ended else "not_approved"}
        fits = question.model in ("", version.model)
        return Answer(min(reasons, key=REASONS.index), version.name if fits else "")

    def deployed_model(self, endpoint: str, root: str) -> str:
        """Return the model as which an artifact is deployed at an endpoint, or ""."""
        deployed = self.at(endpoint, "rollout", root) + self.at(endpoint, "live", root)
        return model_of(deployed[-1].version) if deployed else ""

    def is_deployed(self, endpoint: str, question: Question) -> bool:
        return bool(self.deployed_model(endpoint, question.root))

    def expects_deployments(self, endpoint: str) -> bool:
        """Level 7 takes the earlier retirement of an observed artifact for a deployment."""
        retired = (each.step.subject for each in self.all("deploy retire") if each.level < 7 <= self.level)
        return endpoint in self.ever_deployed or endpoint in retired

    def answer_at(self, endpoint: str, question: Question) -> Answer:
        """Return the answer to a question that names an endpoint of its environment."""
        deployed = self.deployed_model(endpoint, question.root)
        limited = question if question.model or question.version else question._replace(model=deployed)
        answer = self.answer(limited, endpoint)
        if answer.reason or self.is_deployed(endpoint, question) or not self.expects_deployments(endpoint):
            return answer
        if question.strict:
            return Answer("warning", answer.version)
        return answer._replace(warnings=answer.warnings | {"not_deployed"})

    def status(self) -> Iterator[tuple[Served, Question]]:
        """Yield everything that is serving, and the question that `tally status` asks about it."""
        for each in self.serving:
            model = model_of(each.version) or self.deployed_model(each.place, each.root)
            if each.environment:
                yield each, Question(each.root, each.environment, model)
