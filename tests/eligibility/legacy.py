"""The reference model at feature levels 3 and 4: "What changes with the upgrade" in docs/spec/rules-legacy.md.

Answers and decisions are compared at level 4. At level 3, the model only needs to know what an approval keeps.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import Any

from evidence import is_about, is_under, suite_of, thresholds_for, was_counted
from history import Clause, Policy, Step, model_of
from level5 import Level5
from lineage import Subject
from monitoring import Breach
from premises import is_alike
from state import Approval, Record
from thresholds import RELATIVE, has_absolute, lacks, misses_absolute


def below_level_5(old: Callable[..., Any]) -> Callable[..., Any]:
    """Let a method replace that of `Level5` only until the upgrade."""
    new = getattr(Level5, old.__name__)
    return lambda self, *arguments: (old if self.level < 5 else new)(self, *arguments)


class AllLevels(Level5):
    """No registration below level 5 has a behaviour digest, so the rules about behaviour need no replacement."""

    @below_level_5
    def ancestors(self, version: Subject) -> list[Subject]:
        return [version]

    @below_level_5
    def origins(self, version: Subject) -> Iterator[str]:
        yield version.model

    @below_level_5
    def lapses_of(self, delegation: Record) -> dict[str, bool]:
        return {"has a suspended giver": self.is_suspended(delegation.step.by[0])}

    @below_level_5
    def has_refused_base(self, version: Subject, environment: str) -> bool:
        return False

    @below_level_5
    def ends_breach(self, breach: Breach, report: Breach, is_past: bool) -> bool:
        return True

    def apply(self, step: Step) -> None:
        super().apply(step)
        if step.command == "cluster upgrade" and step.level < 6:
            self.breaches = {series: Breach(each.report, 0, self.now) for series, each in self.breaches.items()}

    # ---- Requests and promotions ----

    @below_level_5
    def versions_in_use(self, version: Subject, environment: str) -> list[Subject]:
        serving = [
            (each.since.step.id, each.version)
            for each in self.serving
            if each.how in ("live", "alias") and each.environment == environment
            if model_of(each.version) == version.model and each.version != version.name
        ]
        return [self.lineage.subjects[max(serving)[1]]] if serving else self.approved_last(version, environment)

    @below_level_5
    def is_open(self, request: Record) -> bool:
        return self.is_unused(request)

    @below_level_5
    def repeated_request(self, step: Step) -> None:
        return None

    @below_level_5
    def allows_reject(self, step: Step) -> bool | None:
        return self.is_open(self.records[step.target]) or None

    @below_level_5
    def evidence_counts(self, request: Step) -> bool | None:
        """Predict a decision only if no result of the artifact has failed since the listed ones."""
        listed = {self.records[each] for each in request.listed}
        newer = (each for each in self.findings if listed and each.step.id > min(request.listed))
        root = self.lineage.subjects[request.subject].root
        failed = any(each.root == root and each.step.word == "failed" for each in newer)
        return (listed <= set(self.passes()) and not failed) or None

    @below_level_5
    def is_outdated(self, vote: Step) -> bool:
        return False

    @below_level_5
    def complete(self, results: list[Record]) -> list[Record]:
        return results

    @below_level_5
    def reading(self, clause: Clause, result: Record, version: Subject, environment: str, _: Iterable[Clause]) -> str:
        word = result.step.word
        if word == "inconclusive" or (word == "measured" and not clause.limits):
            return "" if self.is_disowned(result) else "fails"
        if word == "failed" or self.faults(clause, result, version, environment):
            return "" if self.is_disowned(result) else "fails"
        fresh = not 0 < clause.max_age < self.now - result.time
        return "counts" if fresh and self.accepts(clause, result, version) else ""

    @below_level_5
    def replaces_miss(self, result: Record, miss: Record, clause: Clause, version: Subject, approved: bool) -> bool:
        if misses_absolute(clause.limits, miss.step.metrics):
            return result.step.test == miss.step.test
        return suite_of(result) == suite_of(miss)

    def approval(self, record: Record) -> Approval:
        if self.level > 3:
            return super().approval(record)
        # Level 3 ignores assessments and the kinds of environments. The generator gives all models one tier there.
        step, version = record.step, self.lineage.subjects[record.step.subject]
        tier, request = self.tiers[version.model], self.records.get(step.target)
        listed = tuple(self.records[each] for each in request.step.listed) if request else ()
        approval = Approval(record, tier, Policy(votes=(0, 0, 0)), 0, listed=listed)
        if step.environment == "production":
            approval = approval._replace(met=self.policy, kept=self.clauses(version, step.environment, tier))
        return self.with_dependencies(approval, version)

    @below_level_5
    def with_dependencies(self, approval: Approval, version: Subject) -> Approval:
        """Add what the approval will depend on after the upgrade. It keeps no baselines."""
        own = [each for each in self.all_results(version) if is_under(each, version)]
        newest: dict[tuple[tuple[str, ...], Clause | None], Record] = {}
        for each in own:
            clauses = [clause for clause in approval.kept if self.is_pass_for(clause, each, approval)]
            ways = [[clause for clause in clauses if clause.limits or clause.digest]] * (each in approval.listed)
            if not self.is_retracted(each):
                ways.append([clause for clause in clauses if not clause.digest])
            for met in ways:
                newest |= {(suite_of(each), by): each for by in met or [None] * (each.step.word == "passed")}
        relied = [(each, by) for (_, by), each in newest.items()]
        plain = [each for each in approval.kept if not each.limits and not each.digest]
        for each in approval.listed:  # a newer pass does not take the place of a listed one that met such a clause
            if each in own and any(self.is_pass_for(clause, each, approval) for clause in plain):
                relied.append((each, None))
        return approval._replace(relied=tuple(dict.fromkeys(relied)))

    def counts(self, clause: Clause, result: Record, version: Subject, approval: Approval) -> bool:
        relative = (each for each in approval.kept if each.limits and not has_absolute(each))
        compares = approval.record.level < 5 and any(each.kind in RELATIVE for each in clause.limits)
        lacks_baseline = compares and any(is_alike(clause, each) for each in relative)
        if lacks_baseline and not was_counted(clause, result, approval):
            return False
        return super().counts(clause, result, version, approval)

    # ---- After an approval ----

    @below_level_5
    def judge_evaluation(self, record: Record) -> None:
        step = record.step
        kept = (clause._replace(digest="") for each in self.own_approvals(record) for clause in each.kept)
        clauses = [each for each in kept if each.limits and is_about(each, step)]
        if not clauses or step.word == "failed":
            return
        earlier = [each.step for each in self.evaluations(record.root)[:-1] if suite_of(each) == suite_of(record)]
        lacking = [each for each in clauses if lacks(each.limits, step.metrics)]
        if any(misses_absolute(each.limits, step.metrics) for each in clauses):
            record.step, record.clears = replace(step, word="failed"), False
            self.findings.append(record)
        elif any(thresholds_for(lacking, each) for each in (step, *earlier)):
            record.clears = False
        elif step.word == "measured":
            record.clears = any(has_absolute(each) for each in clauses if each not in lacking)

    @below_level_5
    def is_cleared(self, failure: Record, passes: list[Record], *_: object) -> bool:
        return bool(passes)

    @staticmethod
    def is_pass_for(clause: Clause, result: Record, approval: Approval) -> bool:
        step = result.step
        if not is_about(clause._replace(digest=""), step) or step.word in ("failed", "inconclusive"):
            return False
        if step.word == "measured" and not (
            has_absolute(clause) if step.id > approval.record.step.id else clause.limits
        ):
            return False
        return not lacks(clause.limits, step.metrics) and not misses_absolute(clause.limits, step.metrics)

    def is_ignored(self, result: Record, approval: Approval, version: Subject) -> bool:
        """Does a clause that the approval had to meet refuse the result for its data?"""
        about = (each for each in approval.kept if is_about(each._replace(digest=""), result.step))
        return any(self.refuses_data(each, result, version) for each in about)

    def is_lost(self, listed: Record, approval: Approval, version: Subject) -> bool:
        clauses = [each for each in approval.kept if each.limits and self.is_pass_for(each, listed, approval)]
        newer = [
            each
            for each in self.results(version, listed.step.command)
            if each.step.id > listed.step.id and suite_of(each) == suite_of(listed) and is_under(each, version)
            if self.is_valid(each) and not self.is_ignored(each, approval, version)
        ]
        if not clauses:
            return listed.step.word == "passed" and not any(each.step.word == "passed" for each in newer)
        return not any(all(self.is_pass_for(clause, each, approval) for clause in clauses) for each in newer)

    @below_level_5
    def lost_evidence(self, approval: Approval, version: Subject) -> bool:
        own = (each for each in approval.listed if is_under(each, version) and not self.is_valid(each))
        return any(self.is_lost(each, approval, version) for each in own)

    @below_level_5
    def stale_time(self, version: Subject, environment: str) -> int:
        approval, ends = self.approvals[version.name, environment], []
        for clause in self.clauses(version, environment, approval.tier):
            times = [
                each.time
                for each in self.results(version)
                if clause.max_age and self.is_valid(each) and self.is_pass_for(clause, each, approval)
                if not self.is_ignored(each, approval, version)
                if each.step.id < approval.record.step.id or is_under(each, version)
            ]
            ends += [max(times) + clause.max_age + 1] if times else []
        return min(ends, default=0)

    @below_level_5
    def evaluation_warnings(self, version: Subject, approval: Approval) -> Iterator[str]:
        return (
            each for each in Level5.evaluation_warnings(self, version, approval) if each == "tested_on_training_data"
        )
