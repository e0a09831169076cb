"""The reference model: the bounded lists of versions at feature level 7.

They are described in "Artifacts with many versions" (eligibility.md), "Any prompt" (model-folders.md) and "Recipes"
(rules.md).
"""

from __future__ import annotations

import math
from collections.abc import Iterable

import caps
from applications import Applications, is_about_any_prompt
from history import ENDPOINTS, Policy, Question, model_of
from identities import carrier_of
from lineage import Subject
from state import Record, finding_of

OWN_REASONS = {"retired", "rolled_back", "approval_expired", "key_compromised", "evidence_retracted"}


def accepted(versions: Iterable[Subject], question: Question) -> list[Subject]:
    return [each for each in versions if question.model in ("", each.model) and question.version in ("", each.name)]


def base_of(version: Subject) -> Subject:
    return version.runs_on or version.named[0]


class CandidateLists(Applications):
    def __init__(self, level: int, policy: Policy) -> None:
        super().__init__(level, policy)
        # Each list has the preferred version first.
        self.shortlists: dict[tuple[str, str], list[Subject]] = {}  # by root and environment
        self.hosted_lists: dict[tuple[str, str, str], list[Subject]] = {}  # by identifier, environment, model or ""
        self.siblings: dict[tuple[str, str], list[Subject]] = {}  # by model and weights

    def end_of(self, version: Subject, environment: str) -> float:
        approval = self.approvals[version.name, environment]
        return 0 if approval.withdrawn or version.name in self.ended else approval.valid_until or math.inf

    def update_lists(self, record: Record) -> None:
        step, version = record.step, record.subject
        if version and version.is_application and (step.command == "register" or finding_of(step)):
            self.add_sibling(version)
        if self.level < 7:
            return
        if version and step.command == "promote":
            self.add_to_shortlist(version, step.environment)
            self.add_to_hosted(version, step.environment, is_approval=True)
        for each in self.at(step.subject, "live"):
            if each.since is record:
                self.add_to_hosted(self.lineage.subjects[each.version], each.environment, is_approval=False)

    # ---- The versions of an artifact ----

    def shortlist(self, root: str, environment: str) -> list[Subject]:
        return self.shortlists.get((root, environment)) or self.candidates(Question(root, environment))

    def add_to_shortlist(self, version: Subject, environment: str) -> None:
        def rank(each: Subject) -> tuple[bool, float, int]:
            approval = self.approvals[each.name, environment]
            return each is version, self.end_of(each, environment), approval.record.step.id

        def is_displaced(one: Subject) -> bool:
            rivals = (each for each in listed if (each.model, base_of(each).root) == (one.model, base_of(one).root))
            return caps.is_reached("SHORTLIST_MAX", sum(rank(each) > rank(one) for each in rivals))

        listed = self.shortlist(version.root, environment)
        listed = listed if version in listed else [version, *listed]
        self.shortlists[version.root, environment] = [each for each in listed if not is_displaced(each)]

    def is_listed(self, version: Subject, environment: str) -> bool:
        return version in self.shortlist(version.root, environment)

    def is_refused_alone(self, version: Subject, environment: str) -> bool:
        overridden = {
            concern.reason
            for concern in self.concerns(version, self.approvals[version.name, environment])
            for each in concern.finding.endings
            if each.step.word == "for" and model_of(each.step.other) == version.model
        }
        return self.judge(version, environment)[0] <= OWN_REASONS | overridden

    def judged(self, question: Question) -> list[Subject]:
        versions, environment = self.candidates(question), question.environment
        listed = [each for each in self.shortlist(question.root, environment) if each in versions]
        if question.version or listed == versions:
            return versions
        running = [each for each in versions if not self.judge(each, environment)[0]]
        if set(running) & set(listed) or not any(self.is_refused_alone(each, environment) for each in listed):
            return listed
        return running[:1] or listed

    # ---- The versions of a hosted model ----

    def hosted_list(self, identifier: str, environment: str, model: str) -> list[Subject]:
        approved = (each for each in self.approved_with(identifier, environment) if model in ("", each.model))
        return self.hosted_lists.get((identifier, environment, model)) or list(approved)

    def is_needed(self, version: Subject, listed: list[Subject], environment: str) -> bool:
        live = (each.version for each in self.serving if (each.how, each.environment) == ("live", environment))
        current = (each for each in listed if each.model == version.model and self.end_of(each, environment) > self.now)
        return version.name in live or version is next(current, None)

    def add_to_hosted(self, version: Subject, environment: str, is_approval: bool) -> None:
        for model in ("", version.model) if version.hosted else ():
            before = self.hosted_list(version.hosted, environment, model)
            listed = list(dict.fromkeys([version, *before] if is_approval else [*before, version]))
            if caps.is_reached("HOSTED_VERSIONS_MAX", len(listed) - 1):
                spare = [each for each in listed[1:] if not self.is_needed(each, listed, environment)]
                listed.remove((spare or listed)[-1])
            self.hosted_lists[version.hosted, environment, model] = listed

    def candidates(self, question: Question) -> list[Subject]:
        versions = super().candidates(question)
        if not is_about_any_prompt(question) or question.version or not versions:
            return versions
        identifier = carrier_of(question.root)
        listed = self.hosted_list(identifier, question.environment, question.model)
        registered = [each for each in self.lineage.subjects.values() if each.is_version and each.hosted == identifier]
        return listed + [each for each in registered[-1:] if each in versions and each not in listed]

    def deployed_versions(self, endpoint: str, question: Question) -> list[Subject]:
        environment = ENDPOINTS[endpoint]
        named = {question.version, *(each.version for each in self.serving if each.place == endpoint)}
        return [
            each
            for each in accepted(self.approved_with(carrier_of(question.root), environment), question)
            if self.deployed_model(endpoint, each.root) == each.model
            if each.name in named or self.is_listed(each, environment)
        ]

    # ---- Siblings ----

    def add_sibling(self, version: Subject) -> None:
        recent = caps.value("SIBLINGS_RECENT_MAX")
        for weights in base_of(version).own:
            listed = self.siblings.setdefault((version.model, weights), [])
            if version in listed:
                continue
            listed.insert(0, version)
            is_full = self.level > 6 and caps.is_reached("SIBLINGS_RECENT_MAX", len(listed) - 1)
            if is_full and not any(each.weights & listed[recent].own for each in self.findings):
                del listed[recent]
