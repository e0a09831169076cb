"""The reference model: "Premises" and "Stopped test data" in docs/spec/eligibility.md.

Only votes, approvals and results of feature level 6 have premises, so the rules of older ones stay in force beside
these.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from evidence import is_about, is_alike, is_for, is_under, suite_of
from history import ENVIRONMENTS, SERVICE, Clause, Policy, Step
from licences import accepts, licences, statements
from lineage import Subject
from retractions import Retractions
from state import Approval, Record, finding_of, holds
from thresholds import RELATIVE


class Circumstances(NamedTuple):
    voters: set[str]  # of the request or of the recipe
    authors: frozenset[str]
    had_predecessor: bool
    situation: object


class Premises(Retractions):
    def __init__(self, level: int, policy: Policy) -> None:
        super().__init__(level, policy)
        self.reviewed: dict[int, tuple[int, object]] = {}  # the tier and the facts that each vote saw
        self.circumstances: dict[int, Circumstances] = {}  # of each promotion
        self.assumes_production = False
        self.claimant: Subject | None = None  # a retracted subject whose claims are assumed to apply

    def allows_promote(self, step: Step) -> bool | None:
        self.by_recipe = self.level > 5 and bool(step.other)
        decision = super().allows_promote(step)
        self.by_recipe = False
        return decision

    def note_circumstances(self, step: Step) -> None:
        version = self.lineage.subjects[step.subject]
        self.by_recipe = bool(step.other)
        in_use = self.versions_in_use(version, step.environment)
        self.circumstances[step.id] = Circumstances(
            self.consenting(step), self.authors(version), bool(in_use), self.situation(step)
        )

    def situation(self, promotion: Step) -> object:
        """Return what must change before a check tests the premises."""
        version = self.lineage.subjects[promotion.subject]
        data = (each for each in self.lineage.attested_inputs(version) if each.kind == "dataset")
        overlaps = {(self.contents(each), each.named_by, each.named_as) for each in data}
        return self.published, self.tier(version), self.facts(promotion), overlaps

    def apply(self, step: Step) -> None:
        if self.level > 5 and step.command == "approve":
            self.reviewed[step.id] = self.tier(self.lineage.subjects[step.subject]), self.facts(step)
        if self.level > 5 and step.command == "promote":
            self.note_circumstances(step)
            if step.target:
                self.stored_votes[step.id] = self.votes_to_store(step)
        super().apply(step)
        self.by_recipe = False

    # ---- Votes ----

    def facts(self, step: Step) -> object:
        version = self.lineage.subjects[step.subject]
        inputs = {each.name for each in self.lineage.attested_inputs(version)}
        return self.is_production(step.environment), inputs, set(licences(self, version))

    def is_outdated(self, vote: Step) -> bool:
        if vote.id in self.reviewed:
            tier, facts = self.reviewed[vote.id]
            if tier < self.tier(self.lineage.subjects[vote.subject]) or facts != self.facts(vote):
                return True
        return super().is_outdated(vote)

    def has_counted(self, vote: Record, promotion: Step) -> bool:
        """A promotion that lists an older vote of the same person stands for the newest one."""
        voter = vote.step.by[0]
        listed = {self.records[each].step.by[0] for each in promotion.listed}
        if not self.reach("promotion lists the vote", voter in listed):
            return False
        if self.is_production(promotion.environment):
            return self.reach("listed vote counted", bool(self.voters(replace(promotion, listed=(vote.step.id,)))))
        return not (self.has_lost_key(vote) or self.is_outdated(vote.step) or self.is_suspended(voter))

    def votes_to_store(self, promotion: Step) -> list[Record]:
        """Return each person's newest vote. From level 7 on, it must have counted."""
        request = self.records[promotion.target]
        newest = {each.step.by[0]: each for each in self.all("approve") if self.records[each.step.target] is request}
        return [each for each in newest.values() if self.level < 7 or self.has_counted(each, promotion)]

    def consenting(self, step: Step) -> set[str]:
        if step.other:
            return {each.step.by[0] for each in self.recipe_votes(step)}
        if self.is_production(step.environment):
            return self.voters(step)
        votes = (self.records[each] for each in step.listed)
        people = (each.step.by[0] for each in votes if not self.has_lost_key(each) and not self.is_outdated(each.step))
        approvers = (each for each in people if holds(self.roles, each, ("approver",), step.subject))
        return {each for each in approvers if not self.is_suspended(each)}

    # ---- The corrections that an approval needs ----

    def is_production(self, environment: str, before: int = 0) -> bool:
        return self.assumes_production or super().is_production(environment, before)

    def is_allowed_in_production(self, step: Step, version: Subject) -> bool:
        voters = self.circumstances[step.id].voters - (self.authors(version) if self.policy.independent else set())
        self.assumes_production = True
        clauses = self.clauses(version, step.environment, self.tier(version))
        judges = clauses + self.recipe_clauses(step)
        has_evidence = all(self.meets(each, version, step.environment, judges) for each in clauses)
        self.assumes_production = False
        return has_evidence and self.has_consent(step, voters, version) and self.accepts_inputs(version)

    def is_allowed_in_staging(self, step: Step, version: Subject) -> bool:
        tier = self.tier(version)
        judges = self.clauses(version, step.environment, tier) + self.recipe_clauses(step)
        clauses = self.clauses_of_kind(version, "staging", tier)
        return all(self.meets(each, version, step.environment, judges) for each in clauses)

    def needed_corrections(self, step: Step, version: Subject) -> Iterator[Record]:
        is_production, kinds = self.is_production(step.environment), self.corrections("environment/" + step.environment)
        is_allowed = self.is_allowed_in_staging if is_production else self.is_allowed_in_production
        licensing = list(self.licence_corrections(version))
        for position, replaced in enumerate([ENVIRONMENTS[step.environment], *(each.step.word for each in kinds)][:-1]):
            if (replaced == "production") != is_production and (
                (licensing and not is_production) or not is_allowed(step, version)
            ):
                yield next(filter(self.trusted, reversed(kinds[position:])), kinds[position])
        if is_production:
            yield from licensing

    def licence_corrections(self, version: Subject) -> Iterator[Record]:
        """Yield the corrections that replaced a licence which production does not accept."""
        lists = {"base": self.policy.base_licences, "dataset": self.policy.data_licences}
        for _, kind, stating in statements(self, version):
            corrections = self.corrections(stating.name) if stating and lists[kind] else []
            for last in [each for each in corrections if self.trusted(each)][-1:]:
                assert stating
                former = [stating.licence, *(each.step.licence for each in corrections if each.step.id < last.step.id)]
                if not all(accepts(lists[kind], each) for each in former):
                    yield last

    def made_claims_about(self, subject: Subject, version: Subject) -> bool:
        items = [version, *self.lineage.attested_inputs(version)]
        reached = (each for each in items if subject.index < each.index or (each.is_version and subject.is_version))
        return any((subject.own | subject.files) & (each.contains | each.files) for each in reached)

    def hidden_ancestors(self, claimant: Subject, version: Subject) -> list[Subject]:
        inputs = self.lineage.attested_inputs(version)
        is_origin = any(each.kind == "base" and each.contains & claimant.own for each in inputs)
        claimed = [*self.lineage.attested_inputs(claimant), *[claimant] * is_origin]
        return [each for each in claimed if each.is_version and each is not version and each not in inputs]

    def ancestors(self, version: Subject) -> list[Subject]:
        return super().ancestors(version) + (self.hidden_ancestors(self.claimant, version) if self.claimant else [])

    def authors(self, version: Subject, approved: bool = False) -> frozenset[str]:
        authors = super().authors(version, approved)
        if self.claimant and self.hidden_ancestors(self.claimant, version):
            return authors | self.lineage.authors(self.lineage.ancestors(self.claimant), approved)
        return authors

    def is_on_training_data(self, result: Record, version: Subject) -> bool:
        is_on = super().is_on_training_data
        return is_on(result, version) or bool(self.claimant and is_on(result, self.claimant))

    def is_allowed_with(self, claimant: Subject, step: Step, version: Subject) -> bool:
        """Would the promotion be allowed with the training data and the ancestors of a retracted subject?"""
        inputs = self.lineage.attested_inputs
        if step.other and not set(inputs(claimant)) <= {version, *inputs(version)}:
            return False
        self.claimant = claimant
        judge = self.is_allowed_in_production if self.is_production(step.environment) else self.is_allowed_in_staging
        is_allowed = judge(step, version)
        self.claimant = None
        return self.reach("a promotion is allowed without a retraction", is_allowed)

    def needed_retractions(self, step: Step, version: Subject) -> Iterator[Record]:
        for subject, newest in {each.subject: each for each in self.all("retract")}.items():
            assert subject
            if subject.counts or not self.made_claims_about(subject, version):
                continue
            is_riskier = any(
                self.tier(each) > self.tier(version) or (self.is_untraced(each) and not self.is_untraced(version))
                for each in ([subject] if subject.is_version else self.hidden_ancestors(subject, version))
            )
            is_unlicensed = self.is_production(step.environment) and not self.is_licensed(subject)
            if is_riskier or is_unlicensed or not self.is_allowed_with(subject, step, version):
                yield newest

    def approval(self, record: Record) -> Approval:
        approval = super().approval(record)
        if self.records.get(record.step.id) is record and record.step.id in self.circumstances:
            record.chain += self.needed_corrections(record.step, self.lineage.subjects[record.step.subject])
            record.chain += self.needed_retractions(record.step, self.lineage.subjects[record.step.subject])
        return approval

    # ---- The same promotion under the policy in force ----

    def has_consent(self, step: Step, voters: set[str], version: Subject) -> bool:
        policy = self.policy
        if policy.recipe_votes and step.by[0] == SERVICE:
            return bool(step.other) and len(voters) >= policy.recipe_votes
        return not step.other and len(voters) >= policy.votes[self.tier(version)]

    def accepts_inputs(self, version: Subject) -> bool:
        is_merge = any(each.kind == "merge" for each in self.ancestors(version))
        return self.is_licensed(version) and not (self.policy.traced_merges and is_merge and self.is_untraced(version))

    def as_of_today(self, version: Subject, environment: str) -> Approval:
        """Return the approval with today's tier, and with its baselines for the clauses in force."""
        approval, tier = self.approvals[version.name, environment], self.tier(version)
        baselines = {
            (clause, limit, test): found
            for clause in self.clauses(version, environment, tier)
            for limit in clause.limits
            for (met, kept, test), found in sorted(  # the last one applies
                approval.baselines.items(), key=lambda each: each[0][0].min_samples == clause.min_samples
            )
            if limit.kind in RELATIVE and is_alike(clause, met) and limit[:2] == kept[:2]
        }
        return approval._replace(tier=tier, baselines=baselines | approval.baselines)

    def still_meets(self, clause: Clause, version: Subject, approval: Approval) -> bool:
        compared = {limit for (each, limit, _), found in approval.baselines.items() if each == clause and found}
        if self.circumstances[approval.record.step.id].had_predecessor:
            if any(each.kind in RELATIVE and each not in compared for each in clause.limits):
                return False
        passed: set[tuple[str, ...]] = set()
        missed: list[Record] = []

        def ends(result: Record, miss: Record) -> bool:
            is_accepted = self.sets_standard(clause, miss, version, approved=True)
            is_replaced = not is_accepted or self.replaces_miss(result, miss, clause, version, True)
            return suite_of(result) == suite_of(miss) and is_replaced

        for each in self.results(version):
            if not is_about(clause, each.step) or each.step.word not in ("passed", "measured"):
                continue
            counts = is_for(clause, each, version) and self.counts(clause, each, version, approval)
            if counts and not self.refuses_data(clause, each, version):
                passed.add(suite_of(each))
                missed = [miss for miss in missed if not ends(each, miss)]
            elif (self.is_valid(each) or self.is_contested(each)) and not self.is_small(clause, each.step):
                missed += [each] * self.misses_kept(clause, each.step, approval.baselines)
        return len(passed) >= clause.suites and not missed

    def would_be_approved(self, version: Subject, environment: str) -> bool:
        approval = self.as_of_today(version, environment)
        step, then = approval.record.step, self.circumstances[approval.record.step.id]
        proposal = self.proposal(step.other)
        if proposal and proposal.step.recipe and approval.tier > proposal.step.recipe.tier:
            return False
        clauses = self.clauses(version, environment, approval.tier)
        if not all(self.still_meets(each, version, approval) for each in clauses):
            return False
        if not self.is_production(environment):
            return True
        lifetime = self.policy.valid_for[approval.tier]
        if lifetime and not 0 < approval.valid_until <= approval.record.time + lifetime:
            return False
        authors = then.authors | self.authors(version, approved=True) if self.policy.independent else frozenset()
        return self.has_consent(step, then.voters - authors, version) and self.accepts_inputs(version)

    def stale_time(self, version: Subject, environment: str) -> int:
        approval = self.approvals[version.name, environment]
        if approval.record.step.id in self.circumstances:
            self.approvals[version.name, environment] = self.as_of_today(version, environment)
        time = super().stale_time(version, environment)
        self.approvals[version.name, environment] = approval
        return time

    def misses_implied_base(self, version: Subject, approval: Approval) -> bool:
        """A base that an identifier implies is no reason to judge the inputs of an approval without premises again."""
        record, ancestors = approval.record, self.ancestors(version)
        first_named = {
            (each, named): claim.index
            for each in ancestors
            for claim in reversed(self.lineage.claims(each.contains))
            for named in claim.named
            if claim.model == each.model
        }
        stating = {each.name for _, _, each in statements(self, version) if each}
        changes = [self.published, *first_named.values()]
        changes += [each.step.id for name in stating for each in self.corrections(name)]
        return (
            any(map(self.lineage.bases_by_identifier, ancestors))
            and max(changes) < record.step.id
            and (self.policy, self.tier(version)) == (record.policy, approval.tier)
            and not (self.compromised or self.corrections("environment/" + record.step.environment))
            and not self.is_licensed(version)
        )

    def policy_warnings(self, version: Subject, environment: str) -> Iterator[str]:
        approval = self.approvals[version.name, environment]
        if approval.record.step.id in self.circumstances:
            if 0 < self.stale_time(version, environment) <= self.now:
                yield "stale_evaluation"
            holding = self.reach("premises hold", self.would_be_approved(version, environment))
            # Without a change, only a result that has left, or another team's miss, is judged differently now.
            has_left = any(each.place != "listed" for each, _ in approval.relied)
            if not holding and (has_left or not all(is_under(each, version) for each in self.results(version))):
                holding = self.situation(approval.record.step) == self.circumstances[approval.record.step.id].situation
        else:
            older = set(super().policy_warnings(version, environment))
            yield from older
            is_examined = self.level > 5 and not older - {"stale_evaluation"} and self.is_production(environment)
            holding = not is_examined or self.accepts_inputs(version) or self.misses_implied_base(version, approval)
        if not holding:
            yield "stricter_tier" if self.tier(version) > approval.tier else "stricter_policy"

    # ---- Stopped test data ----

    def test_sets(self, result: Record, with_later: bool) -> list[Subject]:
        if result.level < 6 or result.step.command != "evaluate":
            return []
        assert result.step.test
        digest, subjects = result.step.test.digest, self.lineage.subjects
        known = (each for each in subjects.values() if with_later or each.index < result.step.id)
        first = next((each for each in known if digest == each.root or digest in each.own), None)
        return [subjects[name] for name in result.step.tested_on] + [first] * bool(first and first.kind == "dataset")

    def is_on_stopped_data(
        self, result: Record, version: Subject, for_warning: bool = False, already: bool = False
    ) -> bool:
        """With `already`, only the findings count that were in effect when the result was recorded."""
        now = result.time if already else self.now
        for data in self.test_sets(result, with_later=not (for_warning or already)):
            for finding in self.findings:
                if finding_of(finding.step) not in ("quarantine", "withdrawal"):
                    continue
                if already and finding.since() > result.step.id:
                    continue
                modes = self.overrides(finding, version) | self.overrides(finding, data)
                for target, binding in self.targets(finding, data):
                    if target.kind != "dataset":  # it only generated the data
                        continue
                    if finding_of(finding.step) == "quarantine":
                        if not modes and not self.is_released(finding, target, data, binding):
                            return True
                    elif not modes if for_warning else modes <= {"plain"} and finding.step.time <= now:
                        return True
        return False

    def accepts(self, clause: Clause, result: Record, version: Subject, approved: bool = False) -> bool:
        if not approved and self.reach("test data are stopped", self.is_on_stopped_data(result, version)):
            return False
        return super().accepts(clause, result, version, approved)

    def may_clear(self, result: Record, version: Subject, approval: Approval | None) -> bool:
        exists = approval is not None and approval.record.step.id in self.records
        return not self.is_on_stopped_data(result, version, already=exists)

    def evaluation_warnings(self, version: Subject, approval: Approval) -> Iterator[str]:
        yield from super().evaluation_warnings(version, approval)

        def is_counted(clause: Clause, result: Record) -> bool:
            return is_for(clause, result, version) and self.counts(clause, result, version, approval)

        def needs_replacing(clause: Clause, result: Record) -> bool:
            with self.lineage.without_named():
                return is_counted(clause, result)

        own = (each for each in self.results(version) if is_under(each, version) and self.is_valid(each))
        passes = [each for each in own if each.step.word in ("passed", "measured")]
        for position, each in enumerate(passes):
            if self.is_on_stopped_data(each, version, for_warning=True) and not any(
                all(is_counted(clause, newer) for clause in approval.kept if needs_replacing(clause, each))
                for newer in passes[position + 1 :]
                if suite_of(newer) == suite_of(each)
            ):
                yield "tested_on_stopped_data"
