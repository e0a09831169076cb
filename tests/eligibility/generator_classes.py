"""Generators of histories with data classes, their corrections, and policies that test them."""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any

from generator import Generator, random_policy
from generator_registrations import MODELS
from generator_services import ServiceGenerator
from history import CONFIDENTIAL, INTERNAL, PERSONAL, PUBLIC, UNKNOWN, Policy, Test
from lineage import Subject

IMPACT = Test("privacy", "impact", "tests1")
STATED = (PUBLIC, PUBLIC, PUBLIC, INTERNAL, CONFIDENTIAL, PERSONAL, PERSONAL)


def with_class_rules(policy: Policy, random: Random) -> Policy:
    return policy._replace(
        assessed_classes=random.choice(((PERSONAL,), (PERSONAL,), (CONFIDENTIAL, PERSONAL), (INTERNAL,), ())),
        forbidden_classes=random.choice(((), (), (), (), (PERSONAL,), (CONFIDENTIAL,))),
    )


class ClassGenerator(Generator):
    @staticmethod
    def draw_policy(random: Random, level: int) -> Policy:
        return with_class_rules(random_policy(random, level), random)

    def do(self, command: str, subject: str, *, count: int = 1, **fields: Any) -> int:
        if command == "dataset register" and self.model.level > 6:
            fields["data_class"] = self.pick((*STATED, UNKNOWN, UNKNOWN))
        elif command == "promote" and self.model.level > 5 and self.chance(0.15):
            fields["data_class"] = self.pick(STATED)
        return super().do(command, subject, count=count, **fields)

    def request(self, version: Subject, environment: str) -> int:
        is_sensitive = self.model.level > 6 and self.model.class_value(version).data_class in (UNKNOWN, PERSONAL)
        if self.chance(0.7 if is_sensitive else 0.15):
            self.evaluate(version, IMPACT, "passed")
        return super().request(version, environment)

    def data_of(self, version: Subject) -> Subject:
        return self.pick([each for each in self.model.declared(version) if each.kind == "dataset"])

    def late_result(self, version: Subject) -> None:
        self.classify(self.data_of(version))

    def classify(self, data: Subject, data_class: int = UNKNOWN) -> int:
        return self.do("classify", data.name, count=2, data_class=data_class or self.pick(STATED), target=data.index)

    def sometimes_compromise(self, step: int) -> None:
        if step and self.chance(0.3):
            self.do("key revoke", "principal/" + self.model.records[step].step.by[1], target=step)

    def release_on(self, data: Subject) -> None:
        name, inputs = self.fresh(self.pick(MODELS) + "/version/v"), (self.subject("base").name, data.name)
        self.approve(self.add_version(name, "adapter", self.new_artifact(), inputs), "production")

    def reclassify(self) -> None:
        """Correct the data of an approved version, which may then get its assessment."""
        version = self.approved()[0]
        correction = self.classify(self.data_of(version))
        if self.chance(0.3):
            self.evaluate(version, IMPACT, "passed")
        self.sometimes_compromise(correction)

    def anonymise(self) -> None:
        source = self.subject("dataset")
        edition = self.register_edition(source, self.pick((None, None, self.subject("dataset"))))
        correction = self.classify(edition, self.pick((PUBLIC, INTERNAL)))
        self.release_on(self.pick((lambda data: data, self.register_edition, self.register_again))(edition))
        if self.chance(0.4):
            self.classify(source)
        self.sometimes_compromise(correction)

    def rename_data(self) -> None:
        """Give data a second name, correct or retract one of the two, and train on the other."""
        first = self.subject("dataset") if self.chance(0.5) else self.register_edition(self.subject("dataset"))
        changed, used = self.random.sample((first, self.register_again(first)), 2)
        change = self.pick((self.classify, self.retract_registration))(changed)
        self.release_on(used)
        self.sometimes_compromise(change)

    def upgrade(self, level: int) -> None:
        super().upgrade(level)
        for data in self.subjects("dataset") if level == 7 else ():
            if self.chance(0.6):
                self.classify(data)

    def weights(self) -> dict[Callable[[], object], float]:
        return {action: weight / 3 for action, weight in super().weights().items()} | {
            self.reclassify: 8, self.anonymise: 6, self.rename_data: 6, self.release_version: 6,
            self.register_export: 5, self.quantise: 2, self.mistake: 2, self.change_policy: 2, self.renew: 2,
        }  # fmt: skip


class ServiceClassGenerator(ClassGenerator, ServiceGenerator):
    @staticmethod
    def draw_policy(random: Random, level: int) -> Policy:
        return with_class_rules(ServiceGenerator.draw_policy(random, level), random)
