"""A generator of histories with checks of data sets, under policies that mostly require them."""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from generator import Generator, random_policy
from generator_registrations import ADMINS, MODELS
from history import Policy
from lineage import Subject

CHECKERS = ("gail", "gus", "gus", "sam", "sue")  # the last two begin without the role that the clause asks for


class CheckGenerator(Generator):
    @staticmethod
    def draw_policy(random: Random, level: int) -> Policy:
        return random_policy(random, level)._replace(checks_data=level > 7 and random.random() < 0.9)

    def set_up(self) -> None:
        super().set_up()
        for person in ("sam", "sue"):
            self.do("role grant", "principal/" + person, word="evaluator")

    def upgrade(self, level: int) -> None:
        super().upgrade(level)
        self.change_policy()

    def check(self, data: Subject, result: str) -> None:
        self.do("check", data.name, by=(self.pick(CHECKERS),), word=result, other=self.pick(("dbt", "dbt", "gx")))

    def check_any(self) -> None:
        self.check(self.subject("dataset"), self.pick(("passes", "passes", "fails", "fails", "skips")))

    def request(self, version: Subject, environment: str) -> int:
        for data in self.model.examined(version, environment)[0]:
            for _ in range(3):
                if self.model.grounds_of_data(data) is None and self.chance(0.8):
                    self.check(data, "passes")
        return super().request(version, environment)

    def end_check(self) -> None:
        checks = self.model.all("check")
        check = self.recent([each for each in checks if each.step.word == "fails"] if self.chance(0.5) else checks).step
        if self.chance(0.25):
            self.do("set aside", check.subject, count=2, word=self.pick(("plain", "entirely")), target=check.id)
        else:
            self.do("check retract", check.subject, by=self.pick((check.by, check.by, ("gail",))), target=check.id)

    def change_steward(self) -> None:
        person = self.pick(("sam", "sue"))
        if held := sorted(scope for role, scope in self.model.roles[person] if role == "steward"):
            self.do("role revoke", "principal/" + person, word="steward", other=held[0])
        else:
            scope = self.pick(("", "model", self.subject("dataset").name))
            self.do("role grant", "principal/" + person, word="steward", other=scope)

    def compromise_checker(self) -> None:
        records = [each for command in ("check", "check retract", "approve") for each in self.model.all(command)]
        step = self.pick([each.step for each in records if each.step.by[0] not in (*ADMINS, "gail")])
        self.do("key revoke", "principal/" + step.by[0], target=step.id)

    def continue_training(self) -> None:
        """Build on a version, with more data."""
        inputs = (self.subject("base").name, self.subject("version").name, self.subject("dataset").name)
        name = self.fresh(self.pick(MODELS) + "/version/v")
        self.approve(self.add_version(name, "adapter", self.new_artifact(), inputs), "production")

    def weights(self) -> dict[Callable[[], object], float]:
        return {
            self.check_any: 10, self.end_check: 5, self.change_steward: 2, self.compromise_checker: 2,
            self.continue_training: 8, self.release_version: 5, self.register_input: 3, self.renew: 5,
            self.quantise: 2, self.release_twin: 2, self.train_again: 1,
            self.change_policy: 1, self.wait: 2,
        }  # fmt: skip
