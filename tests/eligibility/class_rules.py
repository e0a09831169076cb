"""The reference model: rules with `data_classes`, in promotions and in the premises of approvals."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from class_values import Valuation, Value, content
from history import ASSESSMENT, PERSONAL, PUBLIC, UNKNOWN, Clause, Policy, Step
from lineage import Subject
from premises import Premises
from state import Approval, Record


def matches(classes: tuple[int, ...], data_class: int | None) -> bool:
    """Does a `require` or `forbid` rule match? None stands for an event that lacks the fact."""
    return bool(classes) and data_class in (UNKNOWN, *classes)


class ClassRules(Premises):
    def __init__(self, level: int, policy: Policy) -> None:
        super().__init__(level, policy)
        self.has_classes = False  # some record states one
        self.voted_classes: dict[int, int] = {}  # the highest class at each vote
        self.tested_class: int | None = None  # of the promotion that is being decided

    def class_value(self, subject: Subject) -> Value:
        return Valuation(self, subject).result() if self.has_classes else Value(UNKNOWN, True)

    # ---- Statements and votes ----

    def is_possible(self, step: Step) -> bool:
        return (not step.data_class or step.command == "promote" or self.level > 6) and super().is_possible(step)

    def allows_classify(self, step: Step) -> bool:
        return self.allows_correct(step) and not self.lineage.subjects[step.subject].turns

    def apply(self, step: Step) -> None:
        self.has_classes |= bool(step.data_class)
        if step.command == "approve":
            self.voted_classes[step.id] = self.class_value(self.lineage.subjects[step.subject]).highest
        if step.command != "classify":
            super().apply(step)
            return
        data = self.lineage.subjects[step.subject]
        covered = Valuation(self, data).inherited(data).highest
        super().apply(step)
        self.records[step.id].covered = covered

    def is_outdated(self, vote: Step) -> bool:
        highest = self.class_value(self.lineage.subjects[vote.subject]).highest
        has_risen = self.reach("class rose after a vote", highest > max(PUBLIC, self.voted_classes[vote.id]))
        return has_risen or super().is_outdated(vote)

    # ---- Promotions ----

    @contextmanager
    def deciding(self, promotion: Step, level: int) -> Iterator[None]:
        """Give the rules today's class for a promotion of this feature level."""
        outer, value = self.tested_class, self.class_value(self.lineage.subjects[promotion.subject])
        is_unknown = level > 6 and value.data_class == UNKNOWN
        self.tested_class = UNKNOWN if is_unknown else max(value.highest, promotion.data_class) or None
        yield
        self.tested_class = outer

    def clauses_of_kind(self, version: Subject, kind: str, tier: int) -> tuple[Clause, ...]:
        is_required = kind == "production" and matches(self.policy.assessed_classes, self.tested_class)
        self.reach("class requires an assessment", is_required)
        return super().clauses_of_kind(version, kind, tier) + (ASSESSMENT,) * is_required

    def has_forbidden_class(self) -> bool:
        return self.reach("class is forbidden", matches(self.policy.forbidden_classes, self.tested_class))

    def meets_production_rules(self, step: Step, version: Subject) -> bool:
        return not self.has_forbidden_class() and super().meets_production_rules(step, version)

    def accepts_inputs(self, version: Subject) -> bool:
        return not self.has_forbidden_class() and super().accepts_inputs(version)

    def allows_promote(self, step: Step) -> bool | None:
        with self.deciding(step, self.level):
            return super().allows_promote(step)

    def approval(self, record: Record) -> Approval:
        with self.deciding(record.step, self.level):
            return super().approval(record)

    def situation(self, promotion: Step) -> object:
        matters = self.policy.forbidden_classes or self.policy.assessed_classes
        with self.deciding(promotion, self.level):
            return super().situation(promotion), matters and self.tested_class

    def policy_warnings(self, version: Subject, environment: str) -> Iterator[str]:
        promotion = self.approvals[version.name, environment].record
        with self.deciding(promotion.step, promotion.level):
            return iter(list(super().policy_warnings(version, environment)))

    # ---- The corrections and retractions that an approval needs ----

    def refuses(self, step: Step, version: Subject, data_class: int) -> bool:
        """Would the policy deny an allowed promotion if the version had this class?"""
        tested = data_class and max(data_class, step.data_class)
        if self.class_value(version).data_class in (UNKNOWN, PERSONAL) or not self.is_production(step.environment):
            return False
        return matches(self.policy.forbidden_classes, tested) or (
            matches(self.policy.assessed_classes, tested)
            and not self.meets(ASSESSMENT, version, step.environment, (ASSESSMENT,))
        )

    def needed_corrections(self, step: Step, version: Subject) -> Iterator[Record]:
        yield from super().needed_corrections(step, version)
        present = self.class_value(version).highest
        doubted: list[Record] = []
        for correction in self.all("classify"):
            value = Valuation(self, version, [*doubted, correction]).result()
            possible = [*range(present, value.highest + 1), *[UNKNOWN] * value.is_incomplete]
            if self.reach("approval needs a corrected class", any(self.refuses(step, version, n) for n in possible)):
                yield correction
            else:
                doubted.append(correction)

    def needed_retractions(self, step: Step, version: Subject) -> Iterator[Record]:
        yield from super().needed_retractions(step, version)
        data = [each for each in self.lineage.attested_inputs(version) if each.kind == "dataset"]
        for subject, newest in {each.subject: each for each in self.all("retract")}.items():
            assert subject
            is_copy = subject.kind == "dataset" and any(subject.own & content(each) for each in data)
            if not subject.counts and (is_copy or self.made_claims_about(subject, version)):
                highest = self.class_value(subject).highest
                if highest > self.class_value(version).highest and self.refuses(step, version, highest):
                    yield newest
