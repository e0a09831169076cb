"""The reference model: "Evidence about inputs" in docs/spec/rules.md.

The command "check" records a check of a data set. Its `other` names the check, and its `word` is in history.CHECKS.
A policy with `checks_data` requires a steward's pass for production.
"""

from __future__ import annotations

from collections.abc import Iterator

from class_rules import ClassRules
from history import Step
from lineage import Subject
from state import Approval, Record, holds


class InputEvidence(ClassRules):
    # ---- Checks ----

    def is_possible(self, step: Step) -> bool:
        needs_level_8 = step.command == "check" or bool(step.policy and step.policy.checks_data)
        return (not needs_level_8 or self.level > 7) and super().is_possible(step)

    def has_check_ended(self, check: Record) -> bool:
        """Only a failure comes back if its ending depends on a compromised key."""
        return any(check.step.word != "fails" or self.trusted(each) for each in check.endings)

    def allows_check_retract(self, step: Step) -> bool:
        check = self.records[step.target]
        is_foreign_failure = check.step.word == "fails" and check.step.by[0] != step.by[0]
        return not is_foreign_failure and not any(map(self.trusted, check.endings[-1:]))

    def allows_set_aside(self, step: Step) -> bool | None:
        check = self.records[step.target]
        if check.step.command != "check":
            return super().allows_set_aside(step)
        is_open = check.step.word == "fails" and not self.has_check_ended(check)
        return self.allows_correct(step) and is_open and step.word != "for"

    def series(self, data: Subject, word: str) -> list[list[Record]]:
        """Return the checks with this result, oldest first, in one list for each name and recorder."""
        found: dict[tuple[str, str], list[Record]] = {}
        for each in self.all("check"):
            if each.subject is data and each.step.word == word:
                found.setdefault((each.step.other, each.step.by[0]), []).append(each)
        return list(found.values())

    def newest_passes(self, data: Subject) -> list[Record]:
        """Return the newest pass of each series that counts, oldest first."""
        counting = (
            [each for each in series if self.trusted(each) and not self.has_check_ended(each)]
            for series in self.series(data, "passes")
        )
        return sorted((each[-1] for each in counting if each), key=lambda each: each.step.id)

    def newest_failures(self, data: Subject) -> Iterator[Record]:
        """Yield the newest failure of each series that has not ended, and the newer ones that have."""
        for series in self.series(data, "fails"):
            for each in reversed(series):
                yield each
                if not self.has_check_ended(each):
                    break

    def grounds_of_data(self, data: Subject) -> list[Record] | None:
        """Return the records by which a data set meets the clause, or None if it does not."""
        passes = self.newest_passes(data)
        accepted = [each for each in passes if holds(self.roles, each.step.by[0], ("steward",), data.name)]
        grounds = accepted[:1]
        for failure in self.newest_failures(data):
            clearing = [
                each
                for each in passes
                if each.step.id > failure.step.id and each.step.other == failure.step.other
                if each in accepted or each.step.by[0] == failure.step.by[0]
            ]
            if not clearing and not self.has_check_ended(failure):
                return None
            grounds += clearing[:1] or failure.endings[-1:]
        return grounds if accepted else None

    # ---- The data that a promotion examines ----

    def named_for(self, each: Subject, version: Subject) -> list[Subject]:
        """Return the established inputs of `version` that were named for it, or for the source `each`."""
        lineage, named = self.lineage, list(each.named)
        for claim in lineage.claims(each.contains):
            if claim.model == each.model or (lineage.made(claim, each.contains) and claim.index < version.index):
                named += lineage.stated_for(each, claim)
        return [one for one in named if one in lineage.attested_inputs(version)]

    def current_approval(self, source: Subject, environment: str) -> list[Record]:
        """Return the promotion and its votes, or nothing."""
        approval = self.approvals.get((source.name, environment))
        if not approval or approval.withdrawn or 0 < approval.valid_until <= self.now:
            return []
        records = [approval.record, *(self.records[each] for each in approval.record.step.listed)]
        return records if all(map(self.trusted, records)) else []

    def examined(self, version: Subject, environment: str) -> tuple[list[Subject], list[Record]]:
        """Return the data sets, and the records of the approvals that end the search. With "" none does."""
        reached = [version]
        approvals: list[Record] = []
        for each in reached:
            if each is not version and (approval := self.current_approval(each, environment)):
                approvals += approval
            elif each.is_version:
                reached += [one for one in dict.fromkeys(self.named_for(each, version)) if one not in reached]
        return [each for each in reached if each.kind == "dataset"], approvals

    def grounds_of_version(self, version: Subject, environment: str) -> list[Record] | None:
        grounds: list[Record] = []
        for data in self.examined(version, environment)[0]:
            if (found := self.grounds_of_data(data)) is None:
                return None
            grounds += found
        return grounds

    # ---- Promotions ----

    def has_checked_data(self, version: Subject, environment: str) -> bool:
        if not self.policy.checks_data:
            return True
        return self.reach("data are checked", self.grounds_of_version(version, environment) is not None)

    def meets_production_rules(self, step: Step, version: Subject) -> bool:
        return self.has_checked_data(version, step.environment) and super().meets_production_rules(step, version)

    def is_allowed_in_production(self, step: Step, version: Subject) -> bool:
        users = filter(None, (version, self.claimant))
        is_checked = all(self.has_checked_data(each, step.environment) for each in users)
        return is_checked and super().is_allowed_in_production(step, version)

    def approval(self, record: Record) -> Approval:
        step, version = record.step, self.lineage.subjects[record.step.subject]
        if self.records.get(step.id) is record and self.policy.checks_data and self.is_production(step.environment):
            grounds = self.grounds_of_version(version, "")
            if grounds is None:
                approvals = self.examined(version, step.environment)[1]
                grounds = [*(self.grounds_of_version(version, step.environment) or ()), *approvals]
            record.chain += grounds
        return super().approval(record)
