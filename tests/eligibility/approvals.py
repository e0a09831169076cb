"""The reference model: "Approvals" in docs/spec/rules.md and in docs/spec/eligibility.md."""

from __future__ import annotations

from dataclasses import replace

from evidence import is_about, is_under, suite_of
from history import SERVICE, Clause, Policy, Step
from licences import are_accepted
from lineage import Subject, are_twins
from recipes import Recipes, clause_of
from state import Approval, Record, holds

BLOCKED = {"revoked", "quarantined", "input_revoked"}


class Approvals(Recipes):
    # ---- Requests ----

    def covers_version(self, decision: Record, version: Subject, environment: str) -> bool:
        """Is a rejection or the withdrawal of an approval also about this version?"""
        decided = decision.subject
        assert decided
        if decision.step.environment != environment or decided.model != version.model:
            return False
        is_old_withdrawal = decision.step.command == "withdraw" and decision.level < 5
        return decided is version or (not is_old_withdrawal and are_twins(decided, version))

    def newest_request(self, step: Step) -> Record | None:
        here = (step.subject, step.environment)
        return next(
            (each for each in self.all("request")[::-1] if (each.step.subject, each.step.environment) == here), None
        )

    def is_unused(self, request: Record) -> bool:
        approval = self.approvals.get((request.step.subject, request.step.environment))
        if approval and request.step.id < max(approval.record.step.id, approval.withdrawn):
            return False
        return all(each.step.command == "approve" for each in request.endings)

    def is_open(self, request: Record) -> bool:
        assert request.subject
        newer = (each for each in self.all("reject") + self.all("withdraw") if each.step.id > request.step.id)
        closed = any(self.covers_version(each, request.subject, request.step.environment) for each in newer)
        stops = self.rollbacks_against(request.subject, request.step.environment)
        closed |= any(self.reach("a rollback closes a request", each.step.id > request.step.id) for each in stops)
        return self.is_unused(request) and request is self.newest_request(request.step) and not closed

    def is_current(self, request: Record) -> bool:
        """Is the request open, and was it made under the policy in force?"""
        return self.is_open(request) and request.policy == self.policy and request.step.id > self.published

    def has_failed_since(self, result: Record, since: int, version: Subject, environment: str) -> bool:
        """Did a result of the same suite fail after a step, or miss a threshold of the promotion?"""
        clauses = self.clauses(version, environment, self.tier(version))
        return any(
            each.step.word == "failed"
            or any(
                is_about(clause, each.step) and "miss" in self.faults(clause, each, version, environment)
                for clause in clauses
            )
            for each in self.complete(self.results(version, result.step.command))
            if each.step.id > since and suite_of(each) == suite_of(result)
        )

    def evidence_counts(self, request: Step) -> bool | None:
        """Do the results that a request lists still count?"""
        version = self.lineage.subjects[request.subject]
        return all(
            each in self.passes() and not self.has_failed_since(each, each.step.id, version, request.environment)
            for each in map(self.records.__getitem__, request.listed)
        )

    def is_outdated(self, vote: Step) -> bool:
        """After the vote, was a result that the voter could see retracted, or any followed by a failure?"""
        version = self.lineage.subjects[vote.subject]
        return any(
            any(ending.step.id > vote.id > each.step.id for ending in each.endings[:1])
            or self.has_failed_since(each, max(vote.id, each.step.id), version, vote.environment)
            for each in self.all_results(version)
            if each.step.word != "failed" and is_under(each, version)
        )

    def repeated_request(self, step: Step) -> Record | None:
        """Return the open request that this one repeats."""
        request = self.newest_request(step)
        repeats = request and self.is_current(request) and self.evidence_counts(request.step)
        return request if self.reach("request is a repetition", bool(repeats)) else None

    def allows_request(self, step: Step) -> bool | None:
        version = self.lineage.subjects[step.subject]
        if {version.name, version.model} & self.ended or self.obstacles(version) & BLOCKED:
            return False
        return all(self.records[each] in self.passes() for each in step.listed)

    # ---- Votes and promotions ----

    def is_excluded(self, voter: str, step: Step) -> bool:
        independent = self.is_production(step.environment) and self.policy.independent
        return independent and self.reach(
            "voter is an author", voter in self.authors(self.lineage.subjects[step.subject])
        )

    def allows_approve(self, step: Step) -> bool | None:
        request = self.records[step.target]
        if not self.is_current(request) or self.obstacles(self.lineage.subjects[step.subject]) & BLOCKED:
            return False
        return not self.is_excluded(step.by[0], step) and self.evidence_counts(request.step)

    def allows_reject(self, step: Step) -> bool | None:
        return self.is_open(self.records[step.target])

    def allows_close(self, step: Step) -> bool:
        request = self.records[step.target]
        return self.is_open(request) and (step.by[0] == request.step.by[0] or self.may_close_for_others(step))

    def may_close_for_others(self, step: Step) -> bool:
        return self.reach("closer has the role", holds(self.roles, step.by[0], ("owner", "approver"), step.subject))

    def voters(self, step: Step) -> set[str]:
        """Return the people whose votes count for a promotion."""
        return {
            vote.by[0]
            for vote in (self.records[each].step for each in step.listed)
            if not self.has_lost_key(self.records[vote.id]) and not self.is_suspended(vote.by[0], vote.id)
            if self.reach("voter has kept the role", self.has_held(vote.by[0], ("approver",), step.subject, vote.id))
            if not self.is_excluded(vote.by[0], step) and not self.reach("vote is outdated", self.is_outdated(vote))
        }

    def is_licensed(self, subject: Subject) -> bool:
        lists = self.policy.base_licences, self.policy.data_licences
        return not any(lists) or self.reach("licences are accepted", are_accepted(self, subject, *lists))

    def meets_production_rules(self, step: Step, version: Subject) -> bool:
        policy = self.policy
        if step.other:
            if not self.matches_recipe(step):
                return False
        elif len(self.voters(step)) < policy.votes[self.tier(version)]:
            return False
        elif policy.recipe_votes and step.by[0] == SERVICE:
            return False
        is_merge = any(each.kind == "merge" for each in self.ancestors(version))
        return self.is_licensed(version) and not (policy.traced_merges and is_merge and self.is_untraced(version))

    def allows_promote(self, step: Step) -> bool | None:
        version, request = self.lineage.subjects[step.subject], self.records.get(step.target)
        if {version.name, version.model} & self.ended or self.obstacles(version):
            return False
        if request and not self.is_current(request):
            return False
        if self.is_production(step.environment):
            if not self.meets_production_rules(step, version):
                return False
        elif step.other:
            return False
        clauses = self.clauses(version, step.environment, self.tier(version))
        if not all(
            self.meets(each, version, step.environment, clauses + self.recipe_clauses(step)) for each in clauses
        ):
            return False
        draft = Record(
            step, self.now, self.roles, self.policy, version.own, version.root, self.level, version, frozenset()
        )
        if any(each.reason == "evaluation_failed" for each in self.concerns(version, self.approval(draft))):
            return False
        return self.evidence_counts(request.step) if request else True

    def recipe_clauses(self, step: Step) -> tuple[Clause, ...]:
        proposal = self.proposal(step.other)
        return (clause_of(proposal.step.recipe),) if proposal and proposal.step.recipe else ()

    def approval(self, record: Record) -> Approval:
        step, version = record.step, self.lineage.subjects[record.step.subject]
        tier, request = self.tier(version), self.records.get(step.target)
        met = self.policy if self.is_production(step.environment) else Policy(votes=(0, 0, 0))
        kept = self.clauses(version, step.environment, tier) + self.recipe_clauses(step)
        listed = [self.records[each] for each in request.step.listed] if request else []
        if (proposal := self.proposal(step.other)) and (recipe := proposal.step.recipe):
            listed += filter(None, [self.qualifying_result(recipe, version)])
            record.chain += self.recipe_votes(step) + [
                replace(each, chain=[]) for each in self.making_of(recipe, version)
            ]
        valid_until = met.valid_for[tier] and self.now + met.valid_for[tier]
        return self.with_dependencies(Approval(record, tier, met, valid_until, 0, kept, listed=tuple(listed)), version)

    # ---- Withdrawals ----

    def allows_withdraw(self, step: Step) -> bool:
        approval = self.approvals[step.subject, step.environment]
        in_force = approval.record.step.id == step.target and not approval.withdrawn
        return in_force and holds(self.roles, step.by[0], ("owner", "approver"), step.subject)

    def withdraw(self, record: Record) -> None:
        for (name, environment), approval in self.approvals.items():
            if not approval.withdrawn and self.covers_version(record, self.lineage.subjects[name], environment):
                self.reach("withdrawal covers a twin", name != record.step.subject)
                self.approvals[name, environment] = approval._replace(withdrawn=record.step.id)
