"""The reference model: evaluations with metrics and test data, before and after an approval.

This follows "Evidence", "Thresholds" and "Monitoring" in docs/reference/policy-language.md, and "Evaluations on
training data" and "Thresholds after an approval" in docs/reference/eligibility.md. Every generated clause is about
the kind `quality`.
"""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction

from history import Clause, Limit, Step, model_of
from lineage import Subject
from state import Approval, Record, State
from thresholds import RELATIVE, has_absolute, is_missed, lacks, misses_absolute, values


def is_about(clause: Clause, step: Step) -> bool:
    return step.test is not None and step.test.category == "quality" and clause.suite in ("", step.test.suite)


def suite_of(result: Record) -> tuple[str, ...]:
    """Return the category and the suite name."""
    return tuple(result.step.test or ())[:2]


class Evidence(State):
    def evaluations(self, root: str) -> list[Record]:
        return [each for each in self.all("evaluate") if each.root == root]

    def is_disowned(self, result: Record) -> bool:
        """Did the result's own recorder retract it, or was it overridden, with keys that are not compromised?"""
        endings = (each.step for each in result.endings if self.trusted(each))
        return any(each.command == "set aside" or each.by[0] == result.step.by[0] for each in endings)

    def is_retracted(self, result: Record) -> bool:
        if result.step.word == "failed":
            return self.is_disowned(result)
        return any(each.step.command.endswith("retract") for each in result.endings)

    def is_valid(self, result: Record) -> bool:
        return self.trusted(result) and not self.is_retracted(result)

    # ---- Test data ----

    def is_on_training_data(self, result: Record, version: Subject) -> bool:
        assert result.step.test
        digest, lineage = result.step.test.digest, self.lineage
        tested = {digest}.union(*(lineage.subjects[name].contains for name in result.step.tested_on))
        if digest in lineage.first and lineage.first[digest].index < result.step.id:
            tested |= lineage.first[digest].own
        data = (each for each in lineage.attested_inputs(version) if each.kind == "dataset")
        return any(each.root == digest or each.contains & tested for each in data)

    def refuses_data(self, clause: Clause, result: Record, version: Subject) -> bool:
        undeclared = clause.test_data == "declared" and not result.step.tested_on
        return bool(clause.test_data) and (undeclared or self.is_on_training_data(result, version))

    def was_tested_on_training_data(self, version: Subject) -> bool:
        valid = (each for each in self.evaluations(version.root) if self.trusted(each) and not each.endings)
        newest = {(model_of(each.step.subject), suite_of(each)): each for each in valid}
        return any(self.is_on_training_data(each, version) for each in newest.values())

    # ---- Before an approval ----

    def version_in_use(self, version: Subject, environment: str) -> Subject | None:
        serving = [
            (each.since.step.id, each.version)
            for each in self.serving
            if each.how in ("live", "alias") and each.environment == environment
        ]
        approved = [
            (each.record.step.id, name)
            for (name, where), each in self.approvals.items()
            if where == environment and not each.withdrawn and name not in self.ended
        ]
        for choices in (serving, approved):
            others = [each for each in choices if model_of(each[1]) == version.model and each[1] != version.name]
            if others:
                return self.lineage.subjects[max(others)[1]]
        return None

    def baseline(self, limit: Limit, result: Record, in_use: Subject, recorder: str) -> list[Fraction]:
        for each in reversed(self.evaluations(in_use.root)):
            if recorder not in ("", each.step.by[0]):
                continue
            usable = not self.is_retracted(each) and (each.step.word == "failed" or self.trusted(each))
            if usable and each.step.test == result.step.test and (found := values(limit, each.step.metrics)):
                return found
        return []

    def misses(self, limits: tuple[Limit, ...], result: Record, in_use: Subject | None, recorder: str = "") -> bool:
        """Does the result miss a limit, or is the baseline for one of its metrics missing?

        If a `recorder` is given, only its results are baselines.
        """
        missed = False
        for limit in limits:
            found = values(limit, result.step.metrics)
            if not self.reach("metric is present", bool(found)):
                continue
            if limit.kind not in RELATIVE:
                missed |= self.reach(limit.kind + " is missed", is_missed(limit, found, []))
            elif self.reach("a version is in use", in_use is not None) and in_use:
                baseline = self.baseline(limit, result, in_use, recorder)
                missed |= not self.reach("baseline exists", bool(baseline)) or self.reach(
                    limit.kind + " is missed", is_missed(limit, found, baseline)
                )
        return missed

    def meets(self, clause: Clause, version: Subject, environment: str) -> bool:
        """Does an `evidence` clause hold for a promotion?"""
        in_use = self.version_in_use(version, environment)
        passed: dict[tuple[str, ...], bool] = {}  # what the newest decisive result of each suite says
        missed: set[object] = set()  # tests on which an absolute limit was missed, and not met since
        for each in self.evaluations(version.root):
            if not is_about(clause, each.step):
                continue
            inconclusive = each.step.word == "measured" and not clause.limits
            if each.step.word == "failed" or inconclusive or self.misses(clause.limits, each, in_use):
                if not self.is_disowned(each):
                    passed[suite_of(each)] = False
                    if misses_absolute(clause.limits, each.step.metrics):
                        missed.add(each.step.test)
            elif self.is_valid(each) and not lacks(clause.limits, each.step.metrics):
                refused = self.refuses_data(clause, each, version)
                if clause.test_data:
                    self.reach(clause.test_data + " refuses a result", refused)
                if not refused and not 0 < clause.max_age < self.now - each.time:
                    passed[suite_of(each)] = True
                    missed.discard(each.step.test)
        return self.reach("evidence clause holds", bool(passed) and all(passed.values()) and not missed)

    # ---- After an approval ----

    def kept_thresholds(self, root: str) -> list[Clause]:
        """Return the clauses with thresholds that the current approvals of an artifact keep."""
        return [
            clause
            for (name, _), each in self.approvals.items()
            if each.record.root == root and name not in self.ended
            if not each.withdrawn and not 0 < each.valid_until <= self.now
            for clause in each.kept
            if clause.limits
        ]

    def judge_evaluation(self, record: Record) -> None:
        """Decide whether an evaluation that was just recorded is a failure, and whether it clears any."""
        step = record.step
        clauses = [each for each in self.kept_thresholds(record.root) if is_about(each, step)]
        if not clauses or step.word == "failed":
            return
        same_suite = (each for each in self.evaluations(record.root)[:-1] if suite_of(each) == suite_of(record))
        earlier = [each.step.metrics for each in same_suite]

        def demands(clause: Clause) -> bool:
            limits = clause.limits
            return bool(clause.suite) or any(not lacks(limits, old) or misses_absolute(limits, old) for old in earlier)

        lacking = [each for each in clauses if lacks(each.limits, step.metrics)]
        if self.reach("later result misses", any(misses_absolute(each.limits, step.metrics) for each in clauses)):
            record.step, record.clears = replace(step, word="failed"), False
            self.findings.append(record)
        elif self.reach("later result lacks a metric", any(map(demands, lacking))):
            record.clears = False
        elif step.word == "measured":
            record.clears = any(has_absolute(each) for each in clauses if each not in lacking)

    def is_pass_for(self, clause: Clause, result: Record, approval: Approval) -> bool:
        step = result.step
        if not is_about(clause, step) or step.word == "failed":
            return False
        if step.word == "measured" and not (
            has_absolute(clause) if step.id > approval.record.step.id else clause.limits
        ):
            return False
        return not lacks(clause.limits, step.metrics) and not misses_absolute(clause.limits, step.metrics)

    def is_ignored(self, result: Record, approval: Approval, version: Subject) -> bool:
        """Does a clause that the approval had to meet refuse the result for its data?"""
        return any(is_about(each, result.step) and self.refuses_data(each, result, version) for each in approval.kept)

    def is_lost(self, relied: Record, approval: Approval, version: Subject) -> bool:
        """Has the approval lost a result that it relied on, without a replacement?"""
        if self.is_valid(relied):
            return False
        clauses = [each for each in approval.kept if each.limits and self.is_pass_for(each, relied, approval)]
        newer = [
            each
            for each in self.all(relied.step.command)
            if each.step.id > relied.step.id and each.root == relied.root and suite_of(each) == suite_of(relied)
            if model_of(each.step.subject) == version.model
            if self.is_valid(each) and not self.is_ignored(each, approval, version)
        ]
        if not clauses:
            return relied.step.word == "passed" and not any(each.step.word == "passed" for each in newer)
        replaced = any(all(self.is_pass_for(clause, each, approval) for clause in clauses) for each in newer)
        return not self.reach("pass for a clause is replaced", replaced)

    # ---- Monitoring ----

    def judge_report(self, record: Record) -> None:
        """Replace the outcome of a monitoring report with its effect. `measured` has none."""
        step, limits = record.step, self.policy.drift
        if not limits or step.other != "drift":
            return
        if self.reach(
            "report misses a threshold", misses_absolute(limits, step.metrics) or lacks(limits, step.metrics)
        ):
            record.step = replace(step, word="breach")
        elif step.word == "measured":
            record.step = replace(step, word="within")
