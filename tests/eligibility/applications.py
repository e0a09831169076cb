"""The reference model: "What a hosted version owns" and "Questions" in docs/reference/hosted-models.md."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from history import UNSPECIFIED, Answer, Question
from identities import ANY, carrier_of, folder_of, is_movable
from lineage import Subject
from model import Model


def is_about_any_prompt(question: Question) -> bool:
    return question.hosted and folder_of(question.root) == ANY


class Applications(Model):
    # ---- Movable identifiers ----

    def newest_bases(self, version: Subject, environment: str) -> list[Subject]:
        """Return the bases of the identifier's newest approval in this environment, and of that in any."""
        promotions = [
            (each.step.environment, each.subject.named[0])
            for each in self.all("promote")
            if each.level > 5 and each.subject and each.subject.hosted and each.subject.primary == version.primary
        ]
        return [base for where, base in promotions if where == environment][-1:] + [base for _, base in promotions[-1:]]

    @contextmanager
    def located(self, version: Subject, environment: str) -> Iterator[None]:
        """While an approved version on a movable identifier is judged, the newest bases there are its inputs."""
        approval, lineage = self.approvals.get((version.name, environment)), self.lineage
        if self.level < 6 or not is_movable(version.hosted) or not approval or approval.withdrawn or lineage.relocated:
            yield
            return
        lineage.relocated = {version: self.newest_bases(version, environment)}
        lineage.forget_inputs()
        yield
        lineage.relocated = {}
        lineage.forget_inputs()

    def judge(self, version: Subject, environment: str) -> tuple[set[str], set[str], int]:
        with self.located(version, environment):
            return super().judge(version, environment)

    def answer_for(self, version: Subject, question: Question) -> Answer:
        with self.located(version, question.environment):
            return super().answer_for(version, question)

    # ---- Questions ----

    def approved_with(self, identifier: str, environment: str) -> list[Subject]:
        """Return the versions with this identifier that were approved there, the newest approval first."""
        here = (each.record for (_, where), each in self.approvals.items() if where == environment)
        versions = (each.subject for each in sorted(here, key=lambda each: -each.step.id))
        return [each for each in versions if each and each.hosted == identifier]

    def candidates(self, question: Question) -> list[Subject]:
        if not question.hosted:
            return super().candidates(question)
        identifier = carrier_of(question.root)
        if not is_about_any_prompt(question):
            return [each for each in super().candidates(question) if each.hosted == identifier]
        versions = self.approved_with(identifier, question.environment)
        return [each for each in versions if question.model in ("", each.model) and question.version in ("", each.name)]

    def answer(self, question: Question) -> Answer:
        """The documentation does not say which of several versions explains a no about any prompt."""
        answer = super().answer(question)
        if answer.reason and is_about_any_prompt(question):
            if sum(each.is_version and each.hosted == carrier_of(question.root) for each in self.lineage.subjects.values()) > 1:
                return Answer(UNSPECIFIED, "")
        return answer

    def answer_without_candidates(self, question: Question) -> Answer:
        """The documentation says only that this is a no."""
        return Answer(UNSPECIFIED, "") if question.hosted else super().answer_without_candidates(question)

    def is_deployed(self, endpoint: str, question: Question) -> bool:
        if not is_about_any_prompt(question):
            return super().is_deployed(endpoint, question)
        versions = self.approved_with(carrier_of(question.root), question.environment)
        return any(self.deployed_model(endpoint, each.root) for each in versions)
