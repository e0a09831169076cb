"""The reference model: "Retracted registrations" in docs/spec/eligibility.md."""

from __future__ import annotations

from collections.abc import Iterator

from history import PEOPLE, Step
from lineage import Subject
from rules import Rules
from state import Record, holds


class Retractions(Rules):
    def is_possible(self, step: Step) -> bool:
        return (step.command != "retract" or self.level > 6) and super().is_possible(step)

    def allows(self, step: Step) -> bool | None:
        subjects = self.lineage.subjects
        used = [subjects[name] for name in step.names]
        if step.command == "register" and step.other:
            used += subjects[step.other].named
        if step.command == "correct" and step.subject in subjects:
            used.append(subjects[step.subject])
        return False if any(each.turns for each in used) else super().allows(step)

    def is_used(self, subject: Subject) -> bool:
        others = set(self.lineage.subjects.values()) - self.lineage.retracted() - {subject}
        is_last = not any(each.root == subject.root and each.kind != "run" for each in others)
        is_approved = any(name == subject.name and not each.withdrawn for (name, _), each in self.approvals.items())
        return (
            (is_approved and subject.name not in self.ended)
            or any(each.version == subject.name and each.environment for each in self.serving)
            or any(each.how == "observed" and each.root == subject.root and is_last for each in self.serving)
            or any(subject in each.stated for each in others)
        )

    def open_findings(self, subjects: list[Subject]) -> set[tuple[Subject, str, Record, bool]]:
        """Return what concerns each subject and each approval. A binding finding is there with both flags."""
        found = [(each, "", concern) for each in subjects for concern in self.concerns(each)]
        for (name, where), approval in self.approvals.items():
            if (version := self.lineage.subjects[name]) in subjects and not approval.withdrawn:
                with self.located(version, where):
                    found += [(version, where, each) for each in self.concerns(version, approval)]
        return {
            (subject, where, each.finding, binding)
            for subject, where, each in found
            for binding in (False, each.binding and (not where or each.finding.binds_in(where)))
        }

    def lost_findings(self, subject: Subject, step: int) -> set[tuple[Subject, str, Record, bool]]:
        lineage, turns = self.lineage, subject.turns
        others = [each for each in lineage.subjects.values() if each.counts and each.kind != "run"]
        others.remove(subject)
        before = self.open_findings(others)
        lineage.set_turns(subject, [*turns, step], step)
        after = self.open_findings(others)
        lineage.set_turns(subject, turns, step)
        return before - after

    def needed_endings(self, step: Step) -> Iterator[Record]:
        """Yield the records without which a retraction would end a finding."""
        known, self.compromised = self.compromised, dict.fromkeys(PEOPLE, 0)
        lost = self.lost_findings(self.lineage.subjects[step.subject], step.id)
        self.compromised = known
        for subject, where, finding, _ in lost:
            endings = (each for each in finding.endings if self.trusted(each))
            yield from (each for each in endings if each.step.other == subject.name or "model/" not in each.step.other)
            if finding.step.test and not self.has_ended(finding, subject):
                approval = self.approvals.get((subject.name, where))
                for target, binding in self.targets(finding, subject):
                    passes = self.clearing_passes(finding, target, subject, binding)
                    passes.sort(key=lambda each: (not self.is_result_of(each, subject), each.step.id))
                    yield from [one for one in passes if self.is_cleared(finding, [one], target, subject, approval)][:1]

    def allows_retract(self, step: Step) -> bool:
        subject = self.lineage.subjects[step.subject]
        signers = {each for each in step.by if holds(self.roles, each, ("reviewer",), "")}
        authors = self.signing_authors(subject)
        if subject.level > 6:
            authors |= subject.parties | subject.givers
        elif subject.kind == "dataset":  # earlier levels stored only its actor, and nobody for a base
            authors |= subject.parties
        return (
            self.allows_correct(step)
            and subject.counts
            and not signers <= authors
            and not self.reach("a subject to retract is in use", self.is_used(subject))
            and not self.reach("a retraction would end a finding", bool(self.lost_findings(subject, step.id)))
        )

    def apply(self, step: Step) -> None:
        needed = list(self.needed_endings(step)) if step.command == "retract" else []
        super().apply(step)
        self.records[step.id].chain += needed
        if step.command in ("retract", "key revoke"):
            self.turn_retractions(step)

    def turn_retractions(self, step: Step) -> None:
        for subject, newest in {each.subject: each for each in self.all("retract")}.items():
            assert subject
            if subject.is_version:
                self.ended.add(subject.name)
            if subject.counts == self.reach("a retraction counts", self.trusted(newest)):
                self.lineage.set_turns(subject, [*subject.turns, step.id], step.id)
