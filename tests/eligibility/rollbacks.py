"""The reference model: "Rollbacks" in docs/spec/eligibility.md."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from candidate_lists import CandidateLists
from history import ENDPOINTS, Answer, Policy, Question
from lineage import Subject, has_same_behaviour
from state import Record


def is_stopping(rollback: Record) -> bool:
    return rollback.level > 8 and rollback.step.word in ("safety", "fairness")


def reaches_environment(rollback: Record) -> bool:
    return rollback.has_authority("endpoint")


def replaces(new: Record, old: Record) -> bool:
    same = {(each.step.by[0], each.step.word, each.step.subject, each.root, each.step.to_root) for each in (new, old)}
    return len(same) == 1 and reaches_environment(new) >= reaches_environment(old)


class Rollbacks(CandidateLists):
    def __init__(self, level: int, policy: Policy) -> None:
        super().__init__(level, policy)
        self.endpoint = ""  # that the current question names

    @contextmanager
    def asking_at(self, endpoint: str) -> Iterator[None]:
        former, self.endpoint = self.endpoint, endpoint
        yield
        self.endpoint = former

    def add_rollback(self, rollback: Record) -> None:
        if is_stopping(rollback):
            self.rollbacks = [*(each for each in self.rollbacks if not replaces(rollback, each)), rollback]

    def rollbacks_for_a_cause(self, version: Subject) -> list[Record]:
        """Return the rollbacks that can warn of a version."""
        others = (each for each in self.all("deploy rollback") if not is_stopping(each))
        warning = [each for each in others if each.step.word not in ("capacity", "cancelled")]
        return warning + [each for each in self.rollbacks if not self.has_ended(each, version)]

    def rollbacks_against(self, version: Subject, environment: str) -> list[Record]:
        """Return the stopping rollbacks in an environment that are about the version's weights and behaviour."""
        return [
            each
            for each in self.rollbacks
            if ENDPOINTS[each.step.subject] == environment and each.weights & version.contains
            if self.reach("a rollback is of this behaviour", has_same_behaviour(self.lineage.first[each.root], version))
            if not self.reach("a rollback restored the artifact", each.step.to_root == version.root)
        ]

    def is_rolled_back(self, version: Subject, environment: str) -> bool:
        approval = self.approvals.get((version.name, environment))
        if approval is None or approval.withdrawn:
            return False
        return any(
            self.reach("a rollback reaches here", reaches_environment(each) or each.step.subject == self.endpoint)
            for each in self.rollbacks_against(version, environment)
            if not self.reach("an approval ends a rollback", approval.record.step.id > each.step.id)
            if not self.reach("an override ends a rollback", self.has_ended(each, version))
        )

    def judge(self, version: Subject, environment: str) -> tuple[set[str], set[str], int]:
        reasons, warnings, end = super().judge(version, environment)
        return reasons | {"rolled_back"} if self.is_rolled_back(version, environment) else reasons, warnings, end

    def answer_at(self, endpoint: str, question: Question) -> Answer:
        with self.asking_at(endpoint):
            return super().answer_at(endpoint, question)
