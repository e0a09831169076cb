"""The reference model: a late event undoes no stop ("Late events" in docs/spec/rules.md).

It has no marks, and searches the records instead. No step updates an incident or changes the readers.
"""

from __future__ import annotations

from collections.abc import Iterator

from forgeries import Forgeries
from history import Step
from lineage import Subject, are_twins
from state import Record

RETRACTIONS = {"evaluate": "evaluate retract", "attest": "attest retract"}
KINDS = ("development", "test", "staging", "production")


def suite_of(step: Step) -> tuple[str, str] | None:
    return (step.test.category, step.test.suite) if step.test else None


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
        for record in self.settings(step):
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
            return self.stops_of_result(self.classified(step, version), version)
        if not version or step.command != "promote" or step.target:
            return []
        return [
            each
            for each in self.all("withdraw") + self.all("reject")
            if self.records[each.step.target].step.environment == step.environment
            if each.subject and each.subject.model == version.model and are_twins(each.subject, version)
        ]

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

    def stops_of_result(self, result: Record, version: Subject) -> list[Record]:
        step = result.step
        if not result.clears and step.word not in ("passed", "inconclusive"):
            return []
        same_test = (each for each in self.all(step.command) if each.step.test == step.test)
        failures = [each for each in same_test if each.step.word == "failed"]
        found = [each for each in failures if result.clears and self.follows_weights(each, version)]
        for each in self.all(RETRACTIONS[step.command]):
            retracted = self.records[each.step.target]
            if retracted.step.word == "failed" or suite_of(retracted.step) != suite_of(step):
                continue
            may_reopen = bool(failures) and each.level > 7 and self.follows_weights(each, version)
            if may_reopen or self.is_result_of(retracted, version):
                found.append(each)
        return found

    # ---- Events that replace a setting ----

    def of_subject(self, step: Step, *commands: str) -> list[Record]:
        """Return the records of these commands that have the step's subject."""
        return [each for command in commands for each in self.all(command) if each.step.subject == step.subject]

    def extends_role(self, step: Step) -> bool:
        person = step.subject.removeprefix("principal/")
        expiry = self.expiries.get((person, step.word, step.other))
        return (step.word, step.other) not in self.roles[person] or bool(expiry and not 0 < step.time <= expiry)

    def settings(self, step: Step) -> list[Record]:
        same = self.of_subject(step, step.command)
        if step.command == "assess":
            same = [each for each in same if each.step.by[0] == step.by[0]]
        match step.command:
            case "role grant" if self.extends_role(step):
                changes = self.of_subject(step, "role grant", "role revoke")
                return [each for each in changes if (each.step.word, each.step.other) == (step.word, step.other)]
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
