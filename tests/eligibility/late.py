"""The reference model: a late event undoes no stop ("Late events" in docs/spec/rules.md).

It has no marks, and searches the records instead. No step updates an incident or changes the readers,
and no check of a data set is delayed.
"""

from __future__ import annotations

from collections.abc import Iterator

from evidence import is_about
from forgeries import Forgeries
from history import PEOPLE, Clause, Step, in_scope
from lineage import Subject, are_twins
from state import Record
from thresholds import RELATIVE, is_missed, lacks, misses_absolute, values

RETRACTIONS = {"evaluate": "evaluate retract", "attest": "attest retract"}
KINDS = ("development", "test", "staging", "production")


def suite_of(step: Step) -> tuple[str, str] | None:
    return (step.test.category, step.test.suite) if step.test else None


def may_meet_instead(clause: Clause, step: Step, other: Step) -> bool:
    """Can a result meet the clause where the other one misses a limit? Any worse value may miss a relative limit."""
    if not is_about(clause, step) or step.samples < clause.min_samples:
        return False
    if lacks(clause.limits, step.metrics) or misses_absolute(clause.limits, step.metrics):
        return False
    limits = (each._replace(value="0") if each.kind in RELATIVE else each for each in clause.limits)
    return any(is_missed(each, values(each, other.metrics), values(each, step.metrics)) for each in limits)


def cuts_role(record: Record, earlier: list[Record]) -> bool:
    """Does a record revoke a role, or bring its expiry forward? `earlier` are the previous changes of that role."""
    step = record.step
    if step.command == "role revoke":
        return True
    held = max(earlier, key=lambda each: each.step.id).step if earlier else None
    if held is None:  # only a role from the genesis can be held
        return bool(step.time) and not step.other and step.word in PEOPLE[step.subject.removeprefix("principal/")]
    return held.command == "role grant" and bool(step.time) and not 0 < held.time <= step.time


class LateEvents(Forgeries):
    def allows(self, step: Step) -> bool | None:
        if self.level > 7 and step.drafted and any(step.drafted < each for each in self.marks(step)):
            return False
        return super().allows(step)

    def marks(self, step: Step) -> Iterator[int]:
        """Yield the times of the restrictions that the step could undo."""
        upgrades = [each.time for each in self.all("cluster upgrade") if each.step.level == 8]
        for record in self.stops(step):
            yield min(record.step.drafted or record.time, record.time) if record.level > 7 else upgrades[0]
        for record in self.settings(step) + self.declarations(step) + self.ended_rollbacks(step):
            if record.level > 7:
                yield min(record.step.drafted or record.time, record.time)
        if step.command == "policy publish" and not self.pending:
            for record in self.all("policy publish")[-1:]:
                if record.step.time > max([record.time, *upgrades]):
                    yield record.step.time

    # ---- Results and approvals ----

    def stops(self, step: Step) -> list[Record]:
        version = self.lineage.subjects.get(step.subject)
        if version and step.command in RETRACTIONS:
            result = self.classified(step, version)
            return self.stops_of_result(result, version) + self.misses(result.step, version)
        if not version or step.command != "promote" or step.target:
            return []
        return [
            each
            for each in self.all("withdraw") + self.all("reject")
            if self.records[each.step.target].step.environment == step.environment
            if each.subject and each.subject.model == version.model and are_twins(each.subject, version)
        ]

    def ended_rollbacks(self, step: Step) -> list[Record]:
        if step.command != "promote":
            return []
        return self.rollbacks_against(self.lineage.subjects[step.subject], step.environment)

    def classified(self, step: Step, version: Subject) -> Record:
        """Return the record that a result would get, without entering it."""
        by = frozenset(step.by[:1])
        record = Record(step, self.now, self.roles, self.policy, version.own, version.root, self.level, version, by)
        record.clears = step.word == "passed"
        if step.command == "evaluate":
            with self.view(step):
                self.judge_evaluation(record)
            self.findings = [each for each in self.findings if each is not record]
        return record

    def follows_weights(self, record: Record, version: Subject) -> bool:
        carriers = self.lineage.carriers(version)
        return any(
            target.is_version or target in carriers or self.lineage.stands_for_version(target)
            for target, _ in self.targets(record, version)
        )

    def failures_of_test(self, step: Step) -> list[Record]:
        return [each for each in self.all(step.command) if each.step.test == step.test and each.step.word == "failed"]

    def stops_of_result(self, result: Record, version: Subject) -> list[Record]:
        step = result.step
        if not result.clears and step.word not in ("passed", "inconclusive"):
            return []
        failures = self.failures_of_test(step)
        found = [each for each in failures if result.clears and self.follows_weights(each, version)]
        for each in self.all(RETRACTIONS[step.command]):
            retracted = self.records[each.step.target]
            if retracted.step.word == "failed" or suite_of(retracted.step) != suite_of(step):
                continue
            may_reopen = bool(failures) and each.level > 7 and self.follows_weights(each, version)
            if may_reopen or self.is_result_of(retracted, version):
                found.append(each)
        return found

    def misses(self, step: Step, version: Subject) -> list[Record]:
        """Return the results that are no failures, but may miss a limit that the step meets."""
        return [
            each
            for each in self.with_archived(version)
            if each.step.test == step.test and {each.step.word, step.word} <= {"passed", "measured"}
            if any(may_meet_instead(clause, step, each.step) for clause in self.policy.quality)
        ]

    def declarations(self, step: Step) -> list[Record]:
        """Return the declarations of compromises, if a compromise may concern the step's result."""
        version, declared = self.lineage.subjects.get(step.subject), self.all("key revoke")
        if not (version and declared and step.command in RETRACTIONS):
            return []
        result = self.classified(step, version)
        if not result.clears and result.step.word not in ("passed", "inconclusive"):
            return []
        replaces = any(
            each.step.word != "failed" and suite_of(each.step) == suite_of(step) and not self.trusted(each)
            for each in self.with_archived(version, step.command)
            if each.place == "listed" or each.step.test == step.test
        )
        earlier = (each for each in self.failures_of_test(step) if each.step.id < declared[-1].step.id)
        clears = result.clears and any(self.follows_weights(each, version) for each in earlier)
        return declared if replaces or clears else []

    # ---- Events that replace a setting ----

    def of_subject(self, step: Step, *commands: str) -> list[Record]:
        """Return the records of these commands that have the step's subject."""
        return [each for command in commands for each in self.all(command) if each.step.subject == step.subject]

    def extends_role(self, step: Step) -> bool:
        person = step.subject.removeprefix("principal/")
        expiry = self.expiries.get((person, step.word, step.other))
        return (step.word, step.other) not in self.roles[person] or bool(expiry and not 0 < step.time <= expiry)

    def changes_of_role(self, step: Step) -> Iterator[Record]:
        """Yield the changes of the role with the step's scope, and the cuts with a scope that overlaps it."""
        changes = [each for each in self.of_subject(step, "role grant", "role revoke") if each.step.word == step.word]
        for each in changes:
            scope = each.step.other
            earlier = [one for one in changes if one.step.other == scope and one.step.id < each.step.id]
            overlaps = in_scope(scope, step.other) or in_scope(step.other, scope)
            if scope == step.other or (overlaps and cuts_role(each, earlier)):
                yield each

    def settings(self, step: Step) -> list[Record]:
        same = self.of_subject(step, step.command)
        if step.command == "assess":
            same = [each for each in same if each.step.by[0] == step.by[0]]
        match step.command:
            case "role grant" if self.extends_role(step):
                return list(self.changes_of_role(step))
            case "delegation grant":
                return self.of_subject(step, "delegation revoke")
            case "principal update" if same and step.other not in ("", same[-1].step.other):
                return same
            case "model update" | "assess" if same and step.tier < same[-1].step.tier:
                return same
            case "base status" if step.word == "advisory":
                return same
            case "classify" if same and step.data_class < same[-1].step.data_class:
                return same
            case "correct" if same and (step.licence or KINDS.index(step.word) < KINDS.index(same[-1].step.word)):
                return same
        return []
