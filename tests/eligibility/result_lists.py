"""The reference model: lists of results and their archives ("Results" in docs/spec/rules.md)."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

import caps
from evidence import is_about, suite_of
from history import Policy, Step, Test, in_scope
from input_evidence import InputEvidence
from lineage import Subject
from result_fates import Suite, is_failure, rank, retraction, series_of
from state import Record

RESULTS = ("evaluate", "attest", "assess")
DECISIONS = ("request", "approve", "promote")


class ResultLists(InputEvidence):
    def __init__(self, level: int, policy: Policy) -> None:
        super().__init__(level, policy)
        self.converted: set[object] = set()  # the lists that level 7 has written marks for
        self.stages: set[tuple[str, str]] = set()  # whose requests level 7 knows of
        self.reusing: set[Record] = set()  # the results that reused a report when they were recorded
        self.doubtful: set[Record] = set()  # those that were archived with a possible miss
        self.lapses: dict[Record, int] = {}  # a result that has left makes the votes before this step lapse

    def list_of(self, version: Subject) -> object:
        return self.lineage.first.get(version.root, version).behaviour or version.root

    def listed(self, version: Subject) -> list[Record]:
        return sorted(self.all_results(version), key=lambda each: each.step.id)

    # ---- What stays ----

    def setup(self, result: Record) -> object:
        step = result.step
        sets = {each.name for each in self.tested_sets(result)} if step.command == "evaluate" else set()
        names = [each[:2] for each in step.metrics]
        return step.word, result.root, result.parties, bool(step.tested_on), sets, names, step.samples > 0

    def suite(self, version: Subject, results: list[Record]) -> Suite:
        """Gather what is known about these results of one kind and suite."""
        subjects, example = self.lineage.subjects, results[0]
        sharing = {name for name, each in subjects.items() if self.list_of(each) == self.list_of(version)} - self.ended
        approvals = [each for (name, _), each in self.approvals.items() if name in sharing and not each.withdrawn]
        approvals = sorted((each for each in approvals if each.record.level > 4), key=lambda each: -each.record.step.id)
        known = (each for each in self.all("request") if (each.step.subject, each.step.environment) in self.stages)
        requests = [each for each in known if each.step.subject in sharing and self.is_open(each)]
        clauses = [*self.policy.quality, *(clause for each in approvals for clause in each.kept)]
        clauses += [clause for each in requests for clause in each.policy.quality]
        suite = Suite(
            results,
            valid={each for each in results if self.trusted(each) and not retraction(each)},
            of_leavers={each for each in results if self.has_left(each.step.by[0])},
            reusing=self.reusing,
            setups={each: self.setup(each) for each in results},
            roles={each: self.roles_of(each) for each in results},
            clauses=[each for each in clauses if is_about(each._replace(digest=""), example.step)],
            in_production=any(self.is_production(each.record.step.environment) for each in approvals),
            level=self.level,
            requests=requests,
        )
        for position, approval in enumerate(approvals):
            for result, clause in approval.relied:
                suite.relied.add(result)
                if not caps.is_reached("RESULT_APPROVALS_MAX", position):
                    suite.needed.add(result)
                if not self.is_valid(result):
                    owner = subjects[approval.record.step.subject]
                    suite.needed.update(self.replacements(result, clause, owner, approval)[:1])
        return suite

    def has_left(self, person: str) -> bool:
        return self.is_suspended(person) or not self.roles[person]

    @staticmethod
    def roles_of(result: Record) -> set[str]:
        return {role for role, scope in result.roles[result.step.by[0]] if in_scope(scope, result.step.subject)}

    def convert(self, version: Subject) -> None:
        """Find the requests of earlier levels."""
        if self.list_of(version) not in self.converted:
            self.converted.add(self.list_of(version))
            self.stages.add((version.name, "production"))
            self.stages.update(self.approvals)

    def take_out(self, result: Record, place: str, is_doubtful: bool) -> None:
        assert result.subject
        if self.reach("a result that leaves is archived", place == "archived"):
            same = (each for each in self.recorded(result.subject, result.step.command) if each.place == place)
            own = [each for each in same if (series_of(each), each.step.test) == (series_of(result), result.step.test)]
            if caps.is_reached("RESULTS_ARCHIVED_MAX", len(own)):
                archive = self.suite(result.subject, own)
                min(own, key=lambda each: (rank(each) > 0, archive.is_worst_archived(each))).place = "dropped"
            if is_doubtful:
                self.doubtful.add(result)
        result.place = place
        self.lapses[result] = result.step.id if is_failure(result) else retraction(result)

    # ---- Full lists ----

    def spare(self, added: Record, version: Subject) -> tuple[Record, Suite] | None:
        """Return the result that gives up its slot in a full list."""
        listed, found = self.listed(version), []
        for name in {suite_of(each) for each in listed}:
            suite = self.suite(version, [each for each in listed if suite_of(each) == name])
            for each in suite.results:
                is_followed = series_of(each) in map(series_of, [added, *suite.newer(each)])
                if (is_followed or each in suite.of_leavers) and not suite.is_needed(each):
                    found.append((not suite.is_repeated(each), each.step.id, each, suite))
        return min(found)[2:] if found else None

    def has_slot(self, added: Record, version: Subject) -> bool:
        listed = self.listed(version)
        series = {series_of(each) for each in listed if each.step.by[0] == added.step.by[0]}
        if series_of(added) not in series and caps.is_reached("RESULT_SERIES_MAX", len(series)):
            return False
        return not caps.is_reached("RESULTS_LISTED_MAX", len(listed)) or bool(self.spare(added, version))

    def allows_result(self, step: Step) -> bool | None:
        version = self.lineage.subjects[step.subject]
        step = replace(step, test=step.test or Test("risk_assessment", "", ""))
        draft = Record(step, self.now, self.roles, self.policy, version.own, version.root, 7, version, frozenset())
        if step.word == "failed" or self.has_slot(draft, version):
            return True
        return None if step.metrics else False  # a miss can make it a failure

    def add_result(self, added: Record, version: Subject) -> None:
        added.place = "new"
        listed = self.listed(version)
        if len(listed) >= caps.value("RESULTS_RECENT_MAX"):
            self.convert(version)
        if not self.has_slot(added, version):
            assert is_failure(added)
            self.take_out(added, "archived", False)
            return
        suite = self.suite(version, [each for each in (*listed, added) if suite_of(each) == suite_of(added)])
        if len(listed) >= caps.value("RESULTS_LISTED_MAX") and (found := self.spare(added, version)):
            spare, known = found
            is_needless = known.is_repeated(spare) and not known.is_doubtful(spare)
            self.take_out(spare, "dropped" if is_needless else "archived", known.is_doubtful(spare))
            suite.results = [each for each in suite.results if each is not spare]
        added.place = "listed"
        suite.decide()
        for each in suite.results:
            if each in suite.leaving:
                self.take_out(each, suite.leaving[each], suite.is_doubtful(each))

    # ---- What a decision sees of the results that have left ----

    def restored(self, step: Step) -> list[Record]:
        version = self.lineage.subjects[step.subject]
        archived = [each for each in self.recorded(version) if each.place == "archived"]
        if not archived:
            return []
        self.by_recipe = step.command == "promote" and bool(step.other)
        compared = (version, *self.versions_in_use(version, step.environment))
        examined = {each.step.test for one in compared for each in self.results(one) if each.step.metrics}
        examined |= {each.step.test for each in self.recorded(version) if each in self.doubtful}
        tests = {
            each.step.test
            for clause in self.clauses(version, step.environment, self.tier(version))
            for each in archived
            if each.step.test in examined and rank(each) > 0 and is_about(clause, each.step)
            if "miss" in self.faults(clause, each, version, step.environment)
        }
        self.by_recipe = False
        tests |= {Test(each.category, each.suite, each.digest) for each in self.recipe_clauses(step)}
        return [each for each in archived if self.reach("an archived result is judged", each.step.test in tests)]

    @contextmanager
    def view(self, step: Step) -> Iterator[None]:
        restored = self.restored(step) if step.command in DECISIONS else []
        for each in restored:
            each.place = "listed"
        yield
        for each in restored:
            each.place = "archived"

    def is_outdated(self, vote: Step) -> bool:
        version = self.lineage.subjects[vote.subject]
        lapses = (step for each, step in self.lapses.items() if self.is_result_of(each, version))
        return max(lapses, default=0) > vote.id or super().is_outdated(vote)

    def evidence_counts(self, request: Step) -> bool | None:
        return all(self.records[each].place == "listed" for each in request.listed) and super().evidence_counts(request)

    def allows(self, step: Step) -> bool | None:
        if step.command == "request" and any(self.records[each].place != "listed" for each in step.listed):
            return False
        with self.view(step):
            decision = super().allows(step)
        return self.allows_result(step) if decision and self.level > 6 and step.command in RESULTS else decision

    def apply(self, step: Step) -> None:
        with self.view(step):
            super().apply(step)
        record = self.records[step.id]
        if step.command == "evaluate" and self.reuses_report(record):
            self.reusing.add(record)
        if self.level < 7 or not record.subject:
            return
        if step.command in RESULTS:
            self.add_result(record, record.subject)
        elif step.command in DECISIONS:
            self.convert(record.subject)
            self.stages.add((step.subject, step.environment))
        elif step.command.endswith("retract") and self.records[step.target] in self.lapses:
            self.lapses[self.records[step.target]] = step.id
