"""The reference model: "What a hosted version owns" and "Questions" in docs/reference/model-folders.md."""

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
        here = [base for where, base in promotions if where == environment][-1:]
        of_any_level = [each.named[0] for each in self.approved_with(version.hosted, environment)[:1]]
        return (here or of_any_level) + [base for _, base in promotions[-1:]]

    @contextmanager
    def located(self, version: Subject, environment: str) -> Iterator[None]:
        """While an approved version on a movable identifier is judged, the newest bases there are its inputs."""
        approval, lineage = self.approvals.get((version.name, environment)), self.lineage
        if self.level < 6 or not is_movable(version.hosted) or not approval or approval.withdrawn or lineage.relocated:
            yield
            return
        memory, lineage.relocated = lineage.memory, {version: self.newest_bases(version, environment)}
        lineage.forget()
        yield
        lineage.memory, lineage.relocated = memory, {}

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

    def is_stopped(self, version: Subject, environment: str, is_deployed: bool) -> bool:
        """Is a version refused, and either still deployed or refused for more than the ordinary end of its use?"""
        ordinary = {"retired", "approval_expired", "model_archived"}
        ordinary |= {"not_approved"} if version.name in self.ended else set()
        reasons = self.judge(version, environment)[0]
        return bool(reasons if is_deployed else reasons - ordinary)

    def answer_for_any(self, question: Question, deployed: list[Subject]) -> Answer:
        """Answer a question about any prompt for the versions that are `deployed`, or else for all approved ones."""
        versions, environment = deployed or self.candidates(question), question.environment
        answers = [self.answer_for(each, question) for each in versions]
        answer = next((each for each in answers if not each.reason), None)
        if answer is None:  # the documentation does not say which of several versions explains the no
            named = (each for each in self.lineage.subjects.values() if each.hosted == carrier_of(question.root))
            return answers[0] if answers and sum(each.is_version for each in named) == 1 else Answer(UNSPECIFIED, "")
        running = {each.root for each in deployed if not self.judge(each, environment)[0]}
        stopped = (self.is_stopped(each, environment, bool(deployed) and each.root not in running) for each in versions)
        if self.level < 6 or not self.reach("any prompt includes a stopped version", any(stopped)):
            return answer
        if question.strict:
            return Answer("warning", answer.version)
        return answer._replace(warnings=answer.warnings | {"stopped_application"})

    def answer(self, question: Question, endpoint: str = "") -> Answer:
        if not is_about_any_prompt(question):
            answer = super().answer(question)
            # The documentation does not say whether a version that only states the root can explain a no.
            is_open = answer.reason and question.hosted and self.candidates(question) != super().candidates(question)
            return Answer(UNSPECIFIED, "") if is_open else answer
        deployed = self.deployed_versions(endpoint, question) if endpoint and self.level > 5 else []
        return self.answer_for_any(question, deployed)

    def deployed_versions(self, endpoint: str, question: Question) -> list[Subject]:
        raise NotImplementedError  # candidate_lists.py

    def answer_without_candidates(self, question: Question) -> Answer:
        """The documentation says only that this is a no."""
        return Answer(UNSPECIFIED, "") if question.hosted else super().answer_without_candidates(question)

    def is_deployed(self, endpoint: str, question: Question) -> bool:
        if not is_about_any_prompt(question):
            return super().is_deployed(endpoint, question)
        if self.level > 5:
            return bool(self.deployed_versions(endpoint, question))
        versions = self.approved_with(carrier_of(question.root), question.environment)
        return any(self.deployed_model(endpoint, each.root) for each in versions)
