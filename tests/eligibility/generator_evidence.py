"""A generator of histories with thresholds, test data and licences."""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any

from generator import TESTS, Generator, random_policy
from history import DAY, Clause, Limit, Metric, Policy, Test
from identities import as_file
from lineage import Subject

HOLDOUT = Test("quality", "holdout", "tests1")
LIMITS = (
    (Limit("auc", "", "at_least", "0.80"), Limit("auc", "", "at_least", "8e-1"), Limit("auc", "", "at_least", "0.7")),
    (Limit("auc", "", "max_drop", "0.1"), Limit("auc", "", "max_drop", "0")),
    (Limit("eval/loss", "", "at_most", "0.3"),),
    (Limit("eval/loss", "", "max_rise", "0.1"), Limit("eval/loss", "", "max_rise", "-0.1")),
    (Limit("rate", "", "max_gap", "0.1"), Limit("rate", "sex=f", "at_least", "0.3")),
)
# The usual values of each metric, and then the poor ones. Many are at a limit or differ from it by
# less than a double can represent.
VALUES = {
    ("auc", ""): (("0.8", "0.8", "0.9", "0.900000000000000001"), ("0.799999999999999999", "0.7", "-1")),
    ("eval/loss", ""): (("0.3", "0.2", "0.2", "0.1"), ("0.300000000000000001", "0.4", "20")),
    ("rate", ""): (("0.9",), ("0",)),
    ("rate", "sex=f"): (("0.3", "0.4"), ("0.299999999999999999",)),
    ("rate", "sex=m"): (("0.4",), ("0.500000000000000001",)),
}
ACCEPTED = ("MIT", "mit", "apache-2.0+", "MIT OR gpl-3.0", "gpl-3.0 AND mit OR (MIT AND apache-2.0)")
DOUBTFUL = ("", "gpl-3.0", "mit AND gpl-3.0", "mit WITH clause", "(mit OR mit) AND gpl-3.0", "Apache 2.0")
LISTS = ((), ("apache-2.0", "mit"), ("apache-2.0", "mit"), ("apache 2.0", "apache-2.0", "clause", "mit"))


def random_limits(random: Random) -> tuple[Limit, ...]:
    return tuple(random.choice(each) for each in random.sample(LIMITS, random.choice((1, 2, 2, 3))))


def random_minimum(random: Random, level: int) -> int:
    return 100 if level > 4 and random.random() < 0.4 else 0


def random_clause(random: Random, level: int = 4) -> Clause:
    suite = random.choice(("holdout", "holdout", ""))
    limits = random_limits(random) if random.random() < 0.85 else ()
    return Clause(
        suite=suite,
        limits=limits,
        min_samples=random_minimum(random, level) if limits else 0,
        test_data=random.choice(("", "", "not_training", "declared")),
        max_age=random.choice((0, 0, 15 * DAY)),
        by=random.choice(("", "", "", "reviewer", "steward")),
        exclude_author=random.random() < 0.3,
        suites=2 if not suite and random.random() < 0.4 else 1,
        environment="staging" if random.random() < 0.1 else "production",
        subject="model/a" if random.random() < 0.15 else "",
    )


class EvidenceGenerator(Generator):
    @staticmethod
    def draw_policy(random: Random, level: int) -> Policy:
        policy = random_policy(random, level)._replace(
            quality=tuple(random_clause(random, level) for _ in range(random.choice((1, 1, 2)))),
            drift=tuple(random.choice(LIMITS[each]) for each in random.choice(((), (2,), (2, 4)))),
        )
        if random.random() < 0.15:  # a clause without thresholds, which relies on those of the others
            policy = policy._replace(quality=(*policy.quality, Clause()))
        if random.random() < 0.35:
            return policy._replace(base_licences=random.choice(LISTS), data_licences=random.choice(LISTS))
        return policy

    def do(self, command: str, subject: str, *, count: int = 1, **fields: Any) -> int:
        if command in ("base register", "dataset register"):
            fields["licence"] = self.pick(ACCEPTED if self.chance(0.8) else DOUBTFUL)
        return super().do(command, subject, count=count, **fields)

    def set_up(self) -> None:
        super().set_up()
        self.do("dataset register", "dataset/holdout", by=("gail",), artifact=self.new_artifact())

    def some_inputs(self) -> list[str]:
        return [each for each in super().some_inputs() if each != "dataset/holdout" or self.chance(0.15)]

    def metrics(self, faults: float) -> tuple[Metric, ...]:
        """Return metrics of which each can be poor, missing, or repeated with a poor value."""
        metrics = []
        for (name, group), (usual, poor) in VALUES.items():
            good, bad = self.pick(usual), self.pick(poor)
            values = self.pick(([bad], [bad], [], [], [good, bad], [bad, good])) if self.chance(faults) else [good]
            metrics += [Metric(name, group, each) for each in values]
        return tuple(metrics) or (Metric("other", "", "1"),)

    def measure(self, version: Subject, faults: float, test: Test = HOLDOUT) -> int:
        data = self.subject("dataset")
        tested_on = self.pick(((), (data.name,))) if self.chance(0.25) else ("dataset/holdout",)
        training = [each for each in self.model.lineage.attested_inputs(version) if each.kind == "dataset"]
        if self.model.level > 5 and training and self.chance(0.06):
            source = self.pick(training)
            splits = [self.register_split(source, "dataset/t") for _ in range(self.pick((1, 2)))]
            tested_on = tuple(filter(None, splits)) or tested_on
        if test == HOLDOUT and self.chance(0.15):
            digest = as_file(self.pick((data.root, min(data.contains), max(data.files or data.contains), "tests2")))
            test = self.pick((test._replace(digest=digest), test._replace(digest=digest), TESTS[3]))
        if sum(each.step.test == test for each in self.model.recorded(version)) >= 4:
            return 0
        word = self.pick(("measured", "passed") * 8 + ("failed", "inconclusive"))
        reports = [each.step.report for each in self.model.all("evaluate")]
        report = self.pick(reports) if reports and self.chance(0.12) else self.fresh("report")
        fields: dict[str, Any] = {"metrics": self.metrics(faults), "tested_on": tested_on, "report": report}
        if self.model.level > 4:
            fields["samples"] = self.pick((100, 5000, 0, 99, 10) if self.chance(2 * faults + 0.1) else (100, 5000))
        return self.do("evaluate", version.name, word=word, test=test, **fields)

    def request(self, version: Subject, environment: str) -> int:
        if quality := self.model.policy.quality:
            for faults in self.pick(((0,), (0,), (0,), (0.1,), (0.4,), (0.5, 0), (0.5, 0), (0, 0.3), ())):
                self.measure(version, faults)
            if any(each.suites > 1 for each in quality) and self.chance(0.8):
                self.measure(version, 0, TESTS[3])
        return super().request(version, environment)

    def late_result(self, version: Subject) -> None:
        self.measure(version, self.pick((0, 0.3)))

    def measure_again(self) -> None:
        version = self.approved()[0]
        version = self.twin_of(version) if self.chance(0.2) else version
        for _ in range(self.pick((1, 2))):
            self.measure(version, self.pick((0, 0.2, 0.5)))

    def nightly(self) -> None:
        """Let one evaluator repeat several editions of a test, so that earlier results leave the list."""
        if self.model.level < 6:
            return
        earlier = self.recent(self.model.all("evaluate")).step
        version = self.model.lineage.subjects[earlier.subject]
        assert earlier.test
        request = self.request(version, "production") if self.chance(0.3) else 0
        for digest in self.random.sample((earlier.test.digest, "may", "june", "july"), self.pick((2, 3, 4))):
            test = earlier.test._replace(digest=digest)
            space = 4 - sum(each.step.test == test for each in self.model.recorded(version))
            for _ in range(min(space, self.pick((1, 1, 2, 3)))):
                fields: dict[str, Any] = {"samples": earlier.samples, "tested_on": earlier.tested_on, "by": earlier.by}
                word = "measured" if earlier.word == "measured" else "passed"
                self.do("evaluate", version.name, word=word, test=test, metrics=self.metrics(0.03), **fields)
        if request or self.chance(0.4):
            self.approve(version, "production", request)

    def replace_result(self) -> None:
        approval = self.pick(list(self.model.approvals.values()))
        result = self.pick([*approval.listed, *(each for each, _ in approval.relied)]).step
        by = result.by if self.chance(0.5) else self.signers("evaluate", result.subject, 1)
        if result.command == "assess" or self.chance(0.1):
            self.do("key revoke", "principal/" + result.by[0], target=result.id)
        else:
            self.do(result.command + " retract", result.subject, by=by, target=result.id)
        self.measure(self.model.lineage.subjects[result.subject], self.pick((0, 0.3)))

    def contest(self) -> None:
        """Record a miss for a version that may run, or for its twin, and then results that may clear it."""
        running = [name for name, where in self.model.approvals if self.model.may_deploy(name, where)]
        version = self.model.lineage.subjects[self.recent(running)]
        versions = (version, self.twin_of(version) if self.chance(0.4) else version)
        self.measure(self.pick(versions), 0.7)
        for _ in range(2):
            self.measure(self.pick(versions), self.pick((0, 0, 0.15)))

    def correct_licence(self) -> None:
        subject = self.subject(self.pick(("base", "dataset")))
        licence = self.pick(ACCEPTED[:2] + DOUBTFUL[1:2])
        if step := self.do("correct", subject.name, count=2, licence=licence, target=subject.index):
            if self.chance(0.2):
                self.do("key revoke", "principal/" + self.model.records[step].step.by[1], target=step)

    def stop_test_data(self) -> None:
        self.block_data("dataset/holdout")
        if self.chance(0.5):
            self.measure_again()

    def tighten_policy(self) -> None:
        """Change one part of one clause."""
        first, *others = self.model.policy.quality or (Clause(),)
        field = self.pick(("suite", "limits", "limits", "test_data", "max_age", "by", "exclude_author"))
        first = first._replace(**{field: getattr(random_clause(self.random), field)})
        first = first._replace(suites=1) if first.suite else first
        if self.chance(0.3) or not first.limits:
            first = first._replace(min_samples=random_minimum(self.random, self.model.level) if first.limits else 0)
        self.do("policy publish", "policy/generated", policy=self.model.policy._replace(quality=(first, *others)))

    def monitor(self) -> None:
        served = self.pick([each for each in self.model.serving if each.how != "alias"])
        for _ in range(self.pick((1, 2, 3))):
            kind, word = (
                self.pick(("drift",) * 4 + ("safety",)),
                self.pick(("measured", "measured", "within", "breach")),
            )
            metrics = self.metrics(0.25)
            self.do("monitor", served.place, root=served.root, other=kind, word=word, metrics=metrics, **self.period())

    def weights(self) -> dict[Callable[[], object], float]:
        return {action: weight / 2 for action, weight in super().weights().items()} | {
            self.release_version: 10, self.measure_again: 8, self.replace_result: 3, self.renew: 3,
            self.monitor: 4, self.tighten_policy: 1.5, self.register_input: 4, self.wait: 5,
            self.correct_licence: 2, self.contest: 5,
            self.stop_test_data: 0.5, self.nightly: 3,
        }  # fmt: skip
