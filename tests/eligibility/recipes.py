"""The reference model: "Recipes" in docs/spec/rules.md. A generated recipe has one test."""

from __future__ import annotations

from collections.abc import Iterable

from adverse import Adverse
from delegations import Delegations, matches
from history import DAY, SERVICE, Clause, Recipe, Step
from lineage import Subject
from state import Record


def clause_of(recipe: Recipe) -> Clause:
    test = recipe.test
    return Clause(test.suite, recipe.limits, "not_training", digest=test.digest, min_samples=recipe.min_samples)


class Recipes(Adverse, Delegations):
    def proposal(self, name: str) -> Record | None:
        return next((each for each in self.all("recipe propose") if each.step.subject == name), None)

    def allows_recipe_propose(self, step: Step) -> bool:
        return self.now < step.time <= self.now + 366 * DAY

    def allows_recipe_withdraw(self, step: Step) -> bool:
        return step.subject not in self.ended

    def allows_recipe_approve(self, step: Step) -> bool:
        in_time = self.now < self.records[step.target].step.time
        return in_time and step.subject not in self.ended and step.by[0] != self.responsible()

    def recipe_votes(self, step: Step) -> list[Record]:
        """Return the approvals of the transition's recipe that still count."""
        newest = {each.step.by[0]: each for each in self.all("recipe approve") if each.step.subject == step.other}
        return [
            vote
            for person, vote in newest.items()
            if not self.reach("recipe approver is compromised", self.has_lost_key(vote))
            and not self.reach("recipe approver was suspended", self.is_suspended(person, vote.step.id))
            and not self.reach("recipe approver is responsible", person == self.responsible())
            and self.has_held(person, ("approver",), step.subject, vote.step.id)
            and not (self.policy.independent and person in self.authors(self.lineage.subjects[step.subject]))
        ]

    def first_with_file(self, file: str) -> Subject:
        """A data set from below level 5 is known only by the digests of which it was the first subject."""
        holders = (each for each in self.lineage.subjects.values() if file in each.files)
        return next(each for each in holders if not each.is_old or self.lineage.origin(file) is each)

    def is_permitted_by_name(self, recipe: Recipe, data: Subject) -> bool:
        subjects = self.lineage.subjects.values()
        if data.kind != "dataset":
            return False

        def is_named(origin: Subject) -> bool:
            return any(matches("dataset/" + each, origin.name) for each in recipe.names)

        origins = [data, *(next((each for each in subjects if digest in each.own), data) for digest in data.contains)]
        alone = frozenset().union(*(each.own for each in subjects if each.root in recipe.data))
        parts = [self.first_with_file(file) for file in data.files - data.own - alone]
        parts += [self.lineage.origin(digest) for each in data.shares for digest in each.own]
        return (
            all(map(is_named, origins))
            and all(is_named(each) or each.root in recipe.data for each in parts)
            and self.records[data.index].step.by[0] == SERVICE
        )

    def data_by_name(self, recipe: Recipe, inputs: Iterable[Subject]) -> list[Subject]:
        """Return the data sets among these inputs and their sources that the recipe does not permit by their roots."""
        listed = [each.name for each in self.lineage.subjects.values() if each.root in recipe.data]
        bases = (each for each in self.lineage.subjects.values() if each.kind == "base")
        listed += [each.name for each in bases if each.root in recipe.bases]  # which may have generated data
        return self.lineage.built_from((each for each in inputs if each.kind == "dataset"), listed)

    def making_of(self, recipe: Recipe, version: Subject) -> list[Record]:
        """Return the records of the run, of the version, and of the data sets that are permitted by name."""
        registration = self.records[version.index]
        run = [
            each
            for each in self.all("run start") + self.all("run complete")
            if each.step.subject == registration.step.other
        ]
        data = self.data_by_name(recipe, version.named)
        return [*run, registration, *(self.records[each.index] for each in data)]

    def is_made_by(self, recipe: Recipe, version: Subject) -> bool:
        """Rule 135."""
        lineage, making = self.lineage, self.making_of(recipe, version)
        run = lineage.subjects.get(self.records[version.index].step.other)
        if run is None or version.kind != "adapter" or not making[0].step.code:
            return False
        if version.hosted and self.level > 5:  # its identifier cannot show the local base of a generated recipe
            return False
        registration = self.records[version.index]
        if registration.level > 8 and self.reach("a recipe's version is uninspected", registration.step.uninspected):
            return False
        code = self.records[making[0].step.code].step.artifact
        frozen = frozenset[str]().union(*(each.contains for each in run.named))
        owned = (digest for each in lineage.subjects.values() for digest in each.own & frozen)
        frozen -= {each for each in owned if lineage.origin(each) not in run.named}
        weights = version.own | (version.contains - frozen)
        earlier = (each for each in lineage.subjects.values() if each.index < version.index)
        return (
            all(each.step.by[0] == SERVICE and self.is_signed_safely(each) for each in making)
            and code is not None
            and code.root == recipe.code
            and any(each.kind == "dataset" for each in run.named)
            and all(each.kind == "dataset" or (each.kind == "base" and each.root in recipe.bases) for each in run.named)
            and all(self.is_permitted_by_name(recipe, each) for each in self.data_by_name(recipe, run.named))
            and not any(each.own & weights for each in earlier)
            and all(set(each.named) <= set(run.named) for each in (version, *lineage.claims(weights)))
        )

    def complete(self, results: list[Record]) -> list[Record]:
        """Return the results that can miss a threshold."""
        return [each for each in results if each.step.word != "inconclusive"]

    def qualifying_result(self, recipe: Recipe, version: Subject) -> Record | None:
        """Rule 136. Return the result on which the approval would depend."""
        results, clause = self.recorded(version) + self.recorded(version, "attest"), clause_of(recipe)
        renewed = self.approvals.get((version.name, recipe.environment))
        if self.level > 6 and renewed and not renewed.withdrawn:
            results = [each for each in results if each.step.word != "failed"]
        tested = [each for each in results if each.step.test == recipe.test]
        if any(each.step.word == "failed" for each in results):
            return None
        if any(self.faults(clause, each, version, recipe.environment) for each in self.complete(tested)):
            return None
        qualifying = (
            each
            for each in reversed(tested)
            if each.step.subject == version.name and each.step.word != "inconclusive"
            if each.place == "listed" and self.accepts(clause, each, version)
        )
        return next(qualifying, None)

    def has_stopped_sibling(self, version: Subject) -> bool:
        """Does another application of the model, on the same weights, have an open finding, or one of a copy?"""
        weights = version.runs_on.own if version.is_application and version.runs_on else frozenset()
        applications = {each for key in weights for each in self.siblings.get((version.model, key), ())} - {version}
        return any(
            concern.finding.subject is each or (concern.binding and concern.finding.weights & each.own)
            for each in applications
            for approval in (None, *(one for (name, _), one in self.approvals.items() if name == each.name))
            if not (approval and approval.withdrawn)
            for concern in self.concerns(each, approval)
        )

    def needs_people(self, version: Subject, environment: str) -> bool:
        """Rule 137."""
        approval = self.approvals.get((version.name, environment))
        if approval and (approval.withdrawn or not approval.record.step.other):
            return True
        endings = (each for result, _ in (approval.relied if approval else ()) for each in result.endings)
        if any(
            each.level > 4 and each.step.command.endswith("retract") and each.step.by[0] != SERVICE for each in endings
        ):
            return True
        if approval and any(each.place == "dropped" and each.endings for each, _ in approval.relied):
            return True
        if version.is_application and self.reach("sibling is stopped", self.has_stopped_sibling(version)):
            return True
        incidents = (each for each in self.all("incident open") if each.step.subject not in self.ended)
        if any(self.about(each, version) for each in incidents):
            return True
        rejections = (each for each in self.newest(self.all("reject")) if not self.has_ended(each, version))
        return any(self.reports(version, environment, True)) or any(
            each.weights & version.contains for each in rejections
        )

    def matches_recipe(self, step: Step) -> bool:
        version, proposal = self.lineage.subjects[step.subject], self.proposal(step.other)
        if proposal is None:
            return False
        recipe = proposal.step.recipe
        assert recipe
        faults = {
            "is withdrawn": step.other in self.ended,
            "has expired": self.now >= proposal.step.time,
            "does not cover the transition": step.by[0] != SERVICE
            or step.environment != recipe.environment
            or not matches("model/" + recipe.models, version.model)
            or self.tier(version) > recipe.tier,
            "did not make the version": not self.is_made_by(recipe, version),
            "lacks results": not self.qualifying_result(recipe, version),
            "leaves the version to people": self.needs_people(version, step.environment),
            "lacks approvers": not 0 < self.policy.recipe_votes <= len(self.recipe_votes(step)),
        }
        if sum(faults.values()) <= 1:  # count only the cases that one condition decides
            for name, applies in faults.items():
                self.reach("recipe " + name, applies)
        return not any(faults.values())
