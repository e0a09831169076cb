"""The reference model: "Questions" in docs/reference/hosted-models.md."""

from __future__ import annotations

from history import UNSPECIFIED, Answer, Question
from identities import ANY, carrier_of, folder_of
from lineage import Subject
from model import Model


def is_about_any_prompt(question: Question) -> bool:
    return question.hosted and folder_of(question.root) == ANY


class Hosting(Model):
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
