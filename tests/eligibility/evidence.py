"""The reference model: results and the clauses that count them, before and after an approval.

This follows "Evidence" in docs/spec/eligibility.md, and "Evidence" and "Thresholds" in
docs/reference/policy-language.md.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Iterator
from dataclasses import replace
from fractions import Fraction
from itertools import product

from history import SERVICE, Clause, Limit, Step, model_of
from lineage import Subject, are_twins, is_named_by, overlap, sources_of
from state import Approval, Baselines, Record, State, holds
from thresholds import RELATIVE, has_absolute, is_as_strict, is_missed, lacks, misses_absolute, values

JUDGEMENTS = ("", "met", "lacking", "missed")  # "": the clause has no thresholds for the result


def worst(judgements: Iterable[str]) -> str:
    return max(judgements, key=JUDGEMENTS.index, default="")


def is_about(clause: Clause, step: Step) -> bool:
    test = step.test
    if test is None or test.category != clause.category:
        return False
    return clause.suite in ("", test.suite) and clause.digest in ("", test.digest)


def suite_of(result: Record) -> tuple[str, ...]:
    """Return the category and the suite name."""
    return tuple(result.step.test or ())[:2]


def is_under(result: Record, version: Subject) -> bool:
    return model_of(result.step.subject) == version.model


def accepts_artifact(clause: Clause, result: Record, roots: Container[str]) -> bool:
    """The result of a copy counts only if it is an evaluation, and independence is not required."""
    return result.root in roots or (result.step.command == "evaluate" and not clause.exclude_author)


def is_for(clause: Clause, result: Record, version: Subject) -> bool:
    """Was a result of the version recorded where the clause demands it?"""
    return is_under(result, version) and accepts_artifact(clause, result, [version.root])


def plain_clause(result: Record) -> Clause:
    category, suite = suite_of(result)
    return Clause(category=category, suite=suite)


def is_alike(one: Clause, other: Clause) -> bool:
    """Do two clauses have the same baselines?"""
    return len({(each.category, each.suite, each.by, each.exclude_author, each.digest) for each in (one, other)}) == 1


def was_counted(clause: Clause, result: Record, approval: Approval) -> bool:
    """Did the approval count the result for this clause, or for one that demands no less of it?"""
    wanted = clause._replace(max_age=0, suites=1)
    met = (by for each, by in approval.relied if by and each is result)
    return any(each == clause or (not clause.digest and is_as_strict(each, wanted)) for each in met)


def thresholds_for(clauses: Iterable[Clause], step: Step) -> list[Clause]:
    """Return the clauses that have thresholds for a result. One without `suite` needs its metrics."""
    about = (each for each in clauses if each.limits and is_about(each, step))
    return [
        each
        for each in about
        if each.suite or not lacks(each.limits, step.metrics) or misses_absolute(each.limits, step.metrics)
    ]


def as_recorded(result: Record, clauses: Iterable[Clause]) -> Record:
    """From level 6 on, a pass for which these clauses have no thresholds is one in a suite without a clause."""
    is_pass = result.level > 5 and result.step.word == "measured" and result.clears
    if is_pass and not thresholds_for(clauses, result.step):
        return replace(result, step=replace(result.step, word="passed"))
    return result


class Evidence(State):
    def evaluations(self, root: str) -> list[Record]:
        return [each for each in self.all("evaluate") if each.root == root]

    def is_result_of(self, result: Record, version: Subject) -> bool:
        """Is this a result of the version's artifact, or of a copy?"""
        if result.root == version.root:
            return True
        behaviour = self.lineage.first.get(version.root, version).behaviour
        return behaviour is not None and self.lineage.first[result.root].behaviour == behaviour

    def recorded(self, version: Subject, command: str = "evaluate") -> list[Record]:
        return [each for each in self.all(command) if self.is_result_of(each, version)]

    def results(self, version: Subject, command: str = "evaluate") -> list[Record]:
        return [each for each in self.recorded(version, command) if each.place == "listed"]

    def with_archived(self, version: Subject, command: str = "evaluate") -> list[Record]:
        return [each for each in self.recorded(version, command) if each.place != "dropped"]

    def all_results(self, version: Subject) -> list[Record]:
        return [each for command in ("evaluate", "attest", "assess") for each in self.results(version, command)]

    def is_disowned(self, result: Record) -> bool:
        """Did the result's own recorder retract it, or was it overridden, with keys that are not compromised?"""
        endings = (each.step for each in result.endings if self.trusted(each))
        return any(each.command == "set aside" or each.by[0] == result.step.by[0] for each in endings)

    def is_retracted(self, result: Record) -> bool:
        if result.step.word == "failed":
            return self.is_disowned(result)
        return any(each.step.command.endswith("retract") for each in result.endings)

    def is_valid(self, result: Record) -> bool:
        return self.trusted(result) and not self.is_retracted(result)

    # ---- What a promotion must meet ----

    def ancestors(self, version: Subject) -> list[Subject]:
        return self.lineage.ancestors(version)

    def authors(self, version: Subject, approved: bool = False) -> frozenset[str]:
        return self.lineage.authors(self.ancestors(version), approved)

    def signing_authors(self, version: Subject, approved: bool = False) -> frozenset[str]:
        """Return the authors who are not merely named. Only their results and retractions count for less."""
        with self.lineage.without_named():
            return self.authors(version, approved)

    def assessed_tier(self, version: Subject) -> int:
        relevant = (each.step for each in self.all("assess") if each.weights & version.contains)
        return max({(each.subject, each.by[0]): each.tier for each in relevant}.values(), default=0)

    def tier(self, version: Subject) -> int:
        ancestors, lineage = self.ancestors(version), self.lineage
        claims = [one for each in ancestors for one in lineage.claims(each.contains) if lineage.is_about(one, each)]
        assessed = [*ancestors, *filter(lineage.stands_for_version, lineage.attested_inputs(version))]
        return max(*map(self.assessed_tier, assessed), *(self.tiers[each.model] for each in ancestors + claims))

    def clauses(self, version: Subject, environment: str, tier: int) -> tuple[Clause, ...]:
        """Return the `evidence` clauses that the policy in force has for a promotion."""
        return self.clauses_of_kind(version, "production" if self.is_production(environment) else "staging", tier)

    def clauses_of_kind(self, version: Subject, kind: str, tier: int) -> tuple[Clause, ...]:
        models = {"", *(each.model for each in self.ancestors(version))}
        safety = Clause(category="safety", max_age=self.policy.max_age[tier])
        clauses = self.policy.quality + (safety,) * bool(safety.max_age)
        return tuple(each for each in clauses if each.environment == kind and each.subject in models)

    # ---- Test data and reports ----

    def is_on_training_data(self, result: Record, version: Subject) -> bool:
        assert result.step.test
        digest, lineage = result.step.test.digest, self.lineage
        named = [lineage.subjects[name] for name in result.step.tested_on]
        tested = {digest}.union(*(each.contains for each in named))
        if digest in lineage.first and lineage.first[digest].index < result.step.id:
            tested |= lineage.first[digest].own
        training = [each for each in lineage.attested_inputs(version) if each.kind == "dataset"]
        sources = self.test_sources(result) if training else frozenset()
        sets = self.tested_sets(result) if training else []
        for data in training:
            # A test digest that is one of a set's several digests does not stand for the others.
            overlaps = data.index < result.step.id and any(overlap(data, each, each.own - tested) for each in sets)
            shares = overlaps or bool(self.contents(data) & tested)
            derived = bool(sources & self.contents(data) - frozenset().union(*(each.own for each in data.shares)))
            is_listed = overlaps and any(data.own & each.files - each.own for each in sets)
            if data.root == digest or data.own & tested or is_listed:
                return True
            if self.level < 6 or data in lineage.trained_on(version):
                if shares or derived or (self.level >= 6 and sources & self.contents(data) & (data.files | data.own)):
                    return True
            elif shares and any(self.converts(each, data) for each in training):
                if not derived or self.overlaps_outside_splits(result, data, tested):
                    return True
        return False

    def overlaps_outside_splits(self, result: Record, source: Subject, tested: set[str]) -> bool:
        """Do the test data have a part of the source that is in no test set derived from that source?"""
        sets, contents = self.tested_sets(result), self.contents(source)
        parts = contents.difference(*(each.own for each in source.shares))
        at = result.step.id
        splits = [each for each in sets if any(one.own & parts for one in sources_of(each, at) if one not in sets)]
        others = [each for each in sets if each not in splits and source.index < result.step.id]
        files = tested.union(*(each.files - each.own for each in others))
        files = files.difference(*(each.contains | each.files for each in splits))
        return bool(files & contents) or any(is_named_by(source, each) for each in others)

    def contents(self, data: Subject) -> frozenset[str]:
        """Return what a data set contains, with what it has in common with others."""
        listed = (each.files & data.files for each in self.lineage.subjects.values() if each is not data)
        later = (each.step for each in self.all("evaluate") if each.level > 5 and each.step.id > data.index)
        tested = data.files & {each.test.digest for each in later if each.test}
        return data.contains.union(tested, *listed, *(each.own for each in data.shares))

    def converts(self, data: Subject, source: Subject) -> bool:
        """Is a data set derived from this source without overlapping it?"""
        third = (one.own & other.own for one in data.shares for other in source.shares)
        common = (self.contents(data) & self.contents(source)).difference(*third)
        overlaps = common or is_named_by(data, source) or is_named_by(source, data)
        return source in data.named and not overlaps

    def tested_sets(self, result: Record) -> list[Subject]:
        """Return the data sets that an evaluation names, and from level 6 on the one with its test digest."""
        assert result.step.test
        digest, subjects = result.step.test.digest, self.lineage.subjects
        earlier = [each for each in subjects.values() if each.kind != "run" and each.index < result.step.id]
        same = [each for each in earlier if each.root == digest] or [each for each in earlier if digest in each.own]
        counted = [each for each in same if each.counted_at(result.step.id)]
        identified = [each for each in counted[:1] + same[:1] if each.kind == "dataset" and result.level > 5][:1]
        return [subjects[name] for name in result.step.tested_on] + identified

    def test_sources(self, result: Record) -> frozenset[str]:
        """Return the weights of the data sets from which the test data of an evaluation are derived."""
        sources = (source for each in self.tested_sets(result) for source in sources_of(each, result.step.id))
        return frozenset().union(*(each.own for each in (*sources, *result.containers) if result.level > 5))

    def containers(self, result: Record, version: Subject) -> tuple[Subject, ...]:
        sets = self.tested_sets(result)
        parts = [source.listed - source.contains for each in sets for source in sources_of(each) if source not in sets]
        return tuple(
            each
            for each in self.lineage.attested_inputs(version)
            if any(part and part <= each.files for part in parts) and each in self.lineage.trained_on(version)
        )

    def refuses_data(self, clause: Clause, result: Record, version: Subject) -> bool:
        undeclared = clause.test_data == "declared" and not result.step.tested_on
        return bool(clause.test_data) and (undeclared or self.is_on_training_data(result, version))

    def reuses_report(self, result: Record, unless_short: bool = False) -> bool:
        """Did an evaluation that is still not retracted name the report first, for another behaviour?"""
        if not result.step.report or result.level < 5:
            return False
        first = result  # an evaluation takes the place of a retracted first one
        for each in self.all("evaluate"):
            if each.level > 4 and each.step.report == result.step.report and each.step.id <= result.step.id:
                if first is result or any(ending.step.id < each.step.id for ending in first.endings):
                    first = each
        assert first.subject and result.subject
        digits = sum(len(each.value.replace(".", "").strip("-0")) or 1 for each in result.step.metrics)
        if unless_short and first.subject.model == result.subject.model and 0 < digits <= 4:
            return False
        return not first.endings and not are_twins(first.subject, result.subject)

    def evaluation_warnings(self, version: Subject, approval: Approval) -> Iterator[str]:
        valid = [each for each in self.results(version) if self.trusted(each) and not each.endings]
        for each in {(model_of(each.step.subject), suite_of(each)): each for each in valid}.values():
            if self.is_on_training_data(each, version):
                yield "tested_on_training_data"
            if self.reuses_report(each):
                yield "reused_report"
        complete = (each.step for each in valid if each.step.word != "inconclusive" and each.step.metrics)
        for step in {(model_of(each.subject), each.test): each for each in complete}.values():
            for clause in approval.kept:
                other_tests = not is_about(clause, step) and is_about(clause._replace(digest=""), step)
                if other_tests and misses_absolute(clause.limits, step.metrics):
                    yield "missed_other_tests"
        results = self.results(version)
        for clause, small in product(approval.kept, results):
            step, stands = small.step, self.is_valid(small) or self.is_contested(small)
            if stands and is_about(clause, step) and step.word != "inconclusive" and self.is_small(clause, step):
                newer = (each for each in results if each.step.id > step.id and suite_of(each) == suite_of(small))
                counted = (each for each in newer if self.is_usable(clause, each, version, approval))
                if self.misses_kept(clause, step, approval.baselines):
                    if not any(self.counts(clause, each, version, approval) for each in counted):
                        yield "missed_small_run"

    @staticmethod
    def is_contested(result: Record) -> bool:
        endings = (each.step for each in result.endings)
        return any(each.command.endswith("retract") and each.by[0] != result.step.by[0] for each in endings)

    # ---- Thresholds ----

    def has_too_few(self, clause: Clause, step: Step) -> bool:
        """Does the number of samples matter beyond keeping this clause from counting the result?"""
        return step.samples < clause.min_samples

    def is_small(self, clause: Clause, step: Step) -> bool:
        """Is the result inconclusive for the clause, even if it misses a limit?"""
        return step.samples > 0 and step.word != "failed" and self.has_too_few(clause, step)

    def is_doubtful(self, clause: Clause, step: Step, clauses: Iterable[Clause]) -> bool:
        """A clause without thresholds counts no result that has too few samples for another one."""
        return not clause.limits and any(self.has_too_few(each, step) for each in thresholds_for(clauses, step))

    def is_listed(self, version: Subject, environment: str) -> bool:
        raise NotImplementedError  # candidate_lists.py

    def serves(self, version: Subject, environment: str) -> bool:
        observable = self.is_listed(version, environment) or self.lineage.first[version.root] is version
        if self.level >= 7 and version.name in self.ended:
            observable = False
        return any(
            each.version == version.name or (each.how == "observed" and each.root == version.root and observable)
            for each in self.serving
            if each.environment == environment
        )

    def approved_last(self, version: Subject, environment: str, former: bool = False) -> list[Subject]:
        """Return the other version of the model that was approved most recently, if there is one."""
        approved = [
            (each.record.step.id, name)
            for (name, where), each in self.approvals.items()
            if where == environment and (former or name not in self.ended)
            if not each.withdrawn or (former and self.records[each.withdrawn].level > 5)
            if model_of(name) == version.model and name != version.name
        ]
        return [self.lineage.subjects[name] for _, name in sorted(approved)[-1:]]

    def versions_in_use(self, version: Subject, environment: str) -> list[Subject]:
        versions = (each for each in self.lineage.subjects.values() if each.is_version and each.model == version.model)
        serving = [each for each in versions if self.serves(each, environment)]
        if not any((each.name, environment) in self.approvals for each in serving):
            serving += self.approved_last(version, environment)
            serving += self.approved_last(version, environment, former=True) if self.by_recipe else []
        return [each for each in serving if each is not version]

    def baselines(
        self, clause: Clause, limit: Limit, result: Record, version: Subject, environment: str
    ) -> Iterator[list[Fraction]]:
        """Yield the baseline of each version in use. It is empty if that version has none."""
        for in_use in self.versions_in_use(version, environment):
            newest = self.with_archived(in_use)[::-1]
            enough = [each for each in newest if not self.has_too_few(clause, each.step)]
            found = (
                values(limit, each.step.metrics)
                for each in enough + [each for each in newest if not each.step.samples]
                if each.step.test == result.step.test and not self.is_retracted(each)
                if (each.step.word == "failed" or self.trusted(each)) and self.sets_standard(clause, each, version)
            )
            yield next(filter(None, found), [])

    def faults(self, clause: Clause, result: Record, version: Subject, environment: str) -> set[str]:
        """Return what the limits of a promotion find in the metrics that a result has: "miss" or "no baseline"."""
        faults: set[str] = set()
        if self.reach("result is too small", self.is_small(clause, result.step)):
            return faults
        for limit in clause.limits:
            found = values(limit, result.step.metrics)
            if not self.reach("metric is present", bool(found)):
                continue
            is_relative = limit.kind in RELATIVE
            for baseline in self.baselines(clause, limit, result, version, environment) if is_relative else [[]]:
                if is_relative and not self.reach("baseline exists", bool(baseline)):
                    faults.add("no baseline")
                elif self.reach(limit.kind + " is missed", is_missed(limit, found, baseline)):
                    faults.add("miss")
        return faults

    @staticmethod
    def lacks_kept(clause: Clause, step: Step, baselines: Baselines) -> bool:
        """Did the approval compare with a version in use, but not for every limit on the tests of this result?"""
        compared = {(limit, test) for (each, limit, test), found in baselines.items() if each == clause and found}
        relative = (each for each in clause.limits if each.kind in RELATIVE)
        was_compared = any(found and is_alike(each, clause) for (each, _, _), found in baselines.items())
        return was_compared and any((each, step.test) not in compared for each in relative)

    @staticmethod
    def misses_kept(clause: Clause, step: Step, baselines: Baselines) -> bool:
        return any(
            is_missed(limit, values(limit, step.metrics), baselines.get((clause, limit, step.test), []))
            for limit in clause.limits
        )

    # ---- What a result is ----

    def current_approvals(self, is_wanted: Callable[[Subject], bool]) -> list[Approval]:
        return [
            each
            for (name, _), each in self.approvals.items()
            if is_wanted(self.lineage.subjects[name]) and name not in self.ended
            if not each.withdrawn and not 0 < each.valid_until <= self.now
        ]

    def own_approvals(self, result: Record) -> list[Approval]:
        return self.current_approvals(lambda each: self.is_result_of(result, each))

    def judgement(self, result: Record, clause: Clause, approval: Approval | None) -> str:
        """Return one of JUDGEMENTS for a new result and a clause of an approval or of the policy."""
        assert result.subject
        step, baselines = result.step, approval.baselines if approval else {}
        if not clause.limits or not is_about(clause, step):
            return ""
        if self.misses_kept(clause, step, baselines):
            return "lacking" if self.is_small(clause, step) else "missed"
        is_compared = any(each.kind in RELATIVE and values(each, step.metrics) for each in clause.limits)
        if is_compared and self.lacks_kept(clause, step, baselines):
            if self.is_small(clause, step):
                return "lacking"
            if self.level < 7:  # the missing baseline hides what the result lacks
                return ""
        if lacks(clause.limits, step.metrics):
            suite = (each.step for each in self.results(result.subject) if suite_of(each) == suite_of(result))
            demanded = any(thresholds_for([clause], each) for each in suite)
            return "lacking" if self.reach("metric is demanded", demanded) else ""
        if step.samples < clause.min_samples:
            return "lacking"
        comparable = has_absolute(clause) or (approval and approval.record.level > 4)
        return "met" if comparable and not self.lacks_kept(clause, step, baselines) else ""

    def by_approvals(self, result: Record, approvals: list[Approval]) -> str:
        return worst(self.judgement(result, clause, each) for each in approvals for clause in each.kept)

    def by_policy(self, result: Record) -> str:
        """Return the judgement in the environment where the result fares best, whether or not one is registered."""
        assert result.subject
        kinds = ("production", "staging")
        required = (self.clauses_of_kind(result.subject, each, self.tier(result.subject)) for each in kinds)
        found = (worst(self.judgement(result, clause, None) for clause in each) for each in required)
        return min(filter(None, found), key=JUDGEMENTS.index, default="")

    def judge_evaluation(self, record: Record) -> None:
        """Decide whether an evaluation that was just recorded is a failure, and whether it clears any."""
        version = record.subject
        assert version
        record.containers = self.containers(record, version)
        if record.step.word in ("failed", "inconclusive"):
            return
        own = self.own_approvals(record)
        found = self.by_approvals(record, own)
        if any(self.is_production(each.record.step.environment) for each in own):
            found = found or ("met" if self.by_policy(record) == "met" else "")
        elif not (found := found or self.by_policy(record)):
            related = self.current_approvals(lambda each: each.model == version.model and bool(each.own & version.own))
            found = self.by_approvals(record, related)
        record.clears = found == "met" or (not found and record.step.word == "passed")
        if self.reach("result is a measured failure", found == "missed"):
            record.step = replace(record.step, word="failed")
            self.findings.append(record)

    # ---- Which results count ----

    def accepts_recorder(self, clause: Clause, result: Record, version: Subject, approved: bool = False) -> bool:
        recorder = result.step.by[0]
        if clause.digest:
            return recorder == SERVICE
        if clause.by and not (approved and result.level < 5):
            roles, subject = (result.roles, result.step.subject) if approved else (self.roles, version.name)
            if not self.reach("recorder has the role", holds(roles, recorder, (clause.by,), subject)):
                return False
        return not clause.exclude_author or not self.reach(
            "recorder is an author", bool(result.parties & self.authors(version, approved))
        )

    def sets_standard(self, clause: Clause, result: Record, version: Subject, approved: bool = False) -> bool:
        """Does a clause accept the recorder of a miss or of a baseline?"""
        with self.lineage.without_named():
            return self.accepts_recorder(clause, result, version, approved)

    def accepts(self, clause: Clause, result: Record, version: Subject, approved: bool = False) -> bool:
        """Does a clause accept the circumstances of a result, whatever its verdict, age and model are?"""
        if not self.is_valid(result) or lacks(clause.limits, result.step.metrics):
            return False
        if result.step.samples < clause.min_samples:
            return False
        if clause.test_data:
            if self.reach(clause.test_data + " refuses a result", self.refuses_data(clause, result, version)):
                return False
        if clause.digest and self.reuses_report(result, unless_short=True):
            return False
        return self.accepts_recorder(clause, result, version, approved)

    def is_measured_pass(self, result: Record, clauses: Iterable[Clause], version: Subject, environment: str) -> bool:
        judges = thresholds_for(clauses, result.step)
        return bool(judges) and not any(
            lacks(each.limits, result.step.metrics)
            or result.step.samples < each.min_samples
            or self.faults(each, result, version, environment)
            for each in judges
        )

    def reading(
        self, clause: Clause, result: Record, version: Subject, environment: str, all_: Iterable[Clause]
    ) -> str:
        """Return whether a result "fails" or "counts" for one of the clauses of a promotion, or else ""."""
        word = result.step.word
        if word == "inconclusive":
            return ""
        if self.faults(clause, result, version, environment) or word == "failed":
            return "" if self.is_disowned(result) else "fails"
        if word == "measured" and not clause.limits:
            if not self.reach("other clauses pass a result", self.is_measured_pass(result, all_, version, environment)):
                return ""
        if self.is_doubtful(clause, result.step, all_):
            return ""
        fresh = not 0 < clause.max_age < self.now - result.time
        return "counts" if fresh and is_for(clause, result, version) and self.accepts(clause, result, version) else ""

    def replaces_miss(self, result: Record, miss: Record, clause: Clause, version: Subject, approved: bool) -> bool:
        recorder = miss.step.by[0]
        may_overrule = recorder in self.signing_authors(version, approved) or recorder == result.step.by[0]
        is_independent = may_overrule or not result.parties & self.authors(version, approved)
        return result.step.test == miss.step.test and is_independent

    def meets(self, clause: Clause, version: Subject, environment: str, clauses: Iterable[Clause]) -> bool:
        """Does an `evidence` clause hold for a promotion that must meet all these clauses?"""
        passed: dict[tuple[str, ...], bool] = {}  # what the newest decisive result of each suite says
        missed: list[Record] = []  # results that missed a limit, and that no pass has replaced
        for each in self.results(version):
            reading = is_about(clause, each.step) and self.reading(clause, each, version, environment, clauses)
            if reading:
                passed[suite_of(each)] = reading == "counts"
            if reading == "counts":
                missed = [miss for miss in missed if not self.replaces_miss(each, miss, clause, version, False)]
            elif reading and "miss" in self.faults(clause, each, version, environment):
                if self.sets_standard(clause, each, version) and (self.level < 7 or each.step.word != "failed"):
                    missed.append(each)
        met = len(passed) >= clause.suites and all(passed.values()) and not missed
        return self.reach("evidence clause holds" + " with two suites" * (clause.suites > 1), met)

    def counts(self, clause: Clause, result: Record, version: Subject, approval: Approval) -> bool:
        """Does a clause count a result after the approval, under whichever model it was recorded?"""
        step = result.step
        if not is_about(clause, step) or step.word in ("failed", "inconclusive"):
            return False
        if was_counted(clause, result, approval):
            return self.is_valid(result)
        judges = [clause] if clause.limits or step.word == "passed" else thresholds_for(approval.kept, step)
        return (
            bool(judges)
            and not self.is_doubtful(clause, step, approval.kept)
            and not any(lacks(each.limits, step.metrics) or step.samples < each.min_samples for each in judges)
            and not any(self.misses_kept(each, step, approval.baselines) for each in judges)
            and not any(self.lacks_kept(each, step, approval.baselines) for each in judges)
            and self.accepts(clause, result, version, approved=True)
        )

    # ---- What an approval depends on ----

    def with_dependencies(self, approval: Approval, version: Subject) -> Approval:
        """Add the results that a new approval depends on, and their baselines."""
        environment, clauses = approval.record.step.environment, approval.kept
        results = self.all_results(version)
        counted = {
            (suite_of(each), clause): each
            for clause in clauses
            for each in results
            if is_about(clause, each.step)
            if self.reading(clause, each, version, environment, clauses) == "counts"
        }
        suites = {suite for suite, _ in counted}
        passes = (
            each
            for each in results
            if self.reading(plain_clause(each), as_recorded(each, clauses), version, environment, clauses) == "counts"
        )
        others = {suite_of(each): each for each in passes}
        relied: list[tuple[Record, Clause | None]] = [(each, clause) for (_, clause), each in counted.items()]
        relied += [(each, None) for suite, each in others.items() if suite not in suites]
        baselines = {
            (clause, limit, each.step.test): sum(self.baselines(clause, limit, each, version, environment), [])
            for (_, clause), each in counted.items()
            for limit in clause.limits
            if limit.kind in RELATIVE
        }
        return approval._replace(relied=tuple(relied), baselines=baselines)

    def is_replaced(self, lost: Record, clause: Clause | None, version: Subject, approval: Approval) -> bool:
        return bool(self.replacements(lost, clause, version, approval))

    def replacements(self, lost: Record, clause: Clause | None, version: Subject, approval: Approval) -> list[Record]:
        authors, signing = self.authors(version, approved=True), self.signing_authors(version, approved=True)
        retractions = (each for each in lost.endings if each.step.command.endswith("retract"))
        by_author = self.trusted(lost) and any(each.level < 5 or each.step.by[0] in signing for each in retractions)
        by_author &= lost.place == "listed"
        is_plain, clause = not clause, clause or plain_clause(lost)
        results = self.results(version, lost.step.command)
        later = [each for each in results if each.step.id > lost.step.id and suite_of(each) == suite_of(lost)]
        disputed = [
            each.step.id
            for each in later
            if self.level > 5 and each.step.word != "failed"
            for ending in each.endings
            if ending.step.command.endswith("retract") and ending.level >= 5 and ending.step.by[0] not in signing
        ]
        return [
            each
            for each in later
            if self.is_usable(clause, each, version, approval)
            if (by_author and all(each.step.id < step for step in disputed))
            or not self.reach("an author would replace a result", bool(each.parties & authors))
            if self.counts(clause, as_recorded(each, approval.kept) if is_plain else each, version, approval)
        ]

    def lost_evidence(self, approval: Approval, version: Subject) -> bool:
        return any(
            not self.reach("lost result is replaced", self.is_replaced(result, clause, version, approval))
            for result, clause in approval.relied
            if not self.is_valid(result)
        )

    def satisfies_clauses(
        self, passes: list[Record], roots: set[str], version: Subject, approval: Approval, failed_root: str = ""
    ) -> bool:
        """Does each clause of an approval that is about their test count one of these passes?"""

        def is_exempt(clause: Clause, result: Record) -> bool:
            met = (by for each, by in approval.relied if by and suite_of(each) == suite_of(result))
            depends = any(by == clause if self.level > 5 else is_alike(by, clause) for by in met)
            return not clause.suite and not depends and lacks(clause.limits, result.step.metrics)

        def satisfies(clause: Clause, result: Record) -> bool:
            if result.level < 5:
                return not (clause.exclude_author and result.step.by[0] in self.authors(version, approved=True))
            # It was judged to be a pass when it was recorded. That the approval counted it plays no part.
            as_pass = replace(result, step=replace(result.step, word="passed"))
            alone = approval._replace(kept=(clause,))
            if result.root == failed_root and max(result.level, approval.record.level) > 6:
                of_test = {key: found for key, found in approval.baselines.items() if key[2] == result.step.test}
                alone = alone._replace(baselines=of_test)
            counts = accepts_artifact(clause, result, roots) and self.counts(clause, as_pass, version, alone)
            return counts or is_exempt(clause, result)

        return all(
            any(satisfies(clause, each) for each in passes)
            for clause in approval.kept
            if is_about(clause, passes[0].step)
        )

    def is_usable(self, clause: Clause, result: Record, version: Subject, approval: Approval) -> bool:
        """An approval below level 5 could also rely on the results of other models."""
        preceded = approval.record.level < 5 and result.step.id < approval.record.step.id
        return preceded or is_for(clause, result, version)

    def stale_time(self, version: Subject, environment: str) -> int:
        """Return the first moment at which a clause of the policy in force lacks recent results, or 0."""
        approval, ends = self.approvals[version.name, environment], []
        for clause in self.clauses(version, environment, approval.tier):
            own = (
                each
                for each in self.results(version)
                if clause.max_age and self.is_usable(clause, each, version, approval)
            )
            times = {suite_of(each): each.time for each in own if self.counts(clause, each, version, approval)}
            if len(times) >= clause.suites:
                ends.append(sorted(times.values())[-clause.suites] + clause.max_age + 1)
        return min(ends, default=0)
