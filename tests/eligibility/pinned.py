"""Short histories for faults that the generator found only rarely.

They are checked like generated histories. In addition, each one states the answer that it expects,
so that a change of the reference model cannot hide the fault.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any

from generator import TESTS, Generator
from generator_evidence import HOLDOUT
from generator_services import DELEGATED, PRINCIPAL
from history import (
    DAY,
    ENDPOINTS,
    ENVIRONMENTS,
    SERVICE,
    START,
    Artifact,
    Clause,
    Limit,
    Metric,
    Policy,
    Question,
    Recipe,
)
from identities import ANY, GPT, hosted
from properties_ledger import Trial
from properties_results import packaging
from properties_surfaces import agreement
from properties_votes import votes
from session import Failure, Session

A1, A2, B1 = "model/a/version/v1", "model/a/version/v2", "model/b/version/v1"
FILES = Artifact("files", frozenset(["weights"]))
DATA = Artifact("data", frozenset(["rows"]))
NO_DROP = Limit("auc", "", "max_drop", "0")
REVIEWERS, JOB = ("gail", "gus"), (SERVICE,)


class Script:
    """Plays steps that must be allowed. By default gail signs, whose roles are global."""

    def __init__(self, session: Session) -> None:
        self.session, self.generator = session, Generator(session, Random(0))
        self.generator.names_authors = False

    def do(self, command: str, subject: str, by: tuple[str, ...] = ("gail",), **fields: Any) -> int:
        step = self.generator.do(command, subject, by=by, **fields)
        if not step:
            raise Failure("pinned", f"'{command}' of {subject} is denied")
        return step

    def administer(self, command: str, subject: str, **fields: Any) -> None:
        self.do(command, subject, ("root1", "root2"), **fields)

    def set_up(self) -> None:
        for name in ENVIRONMENTS:
            self.administer("environment register", "environment/" + name, environment=name)
        for name in ENDPOINTS:
            self.administer("endpoint register", name)
        self.do("model create", "model/a")
        self.do("model create", "model/b")
        self.do("base register", "base/b1", artifact=Artifact("base"))
        self.do("dataset register", "dataset/d1", artifact=DATA)
        self.register(A1, "dataset/d1")

    def register(self, version: str, *data: str) -> None:
        self.do("register", version, word="adapter", artifact=FILES, names=("base/b1", *data))

    def approve(self, version: str, *listed: int, environment: str = "production") -> int:
        where: dict[str, Any] = {"environment": environment}
        request = self.do("request", version, listed=listed, **where)
        vote = self.do("approve", version, ("vic",), target=request, **where)
        return self.do("promote", version, target=request, listed=(vote,), **where)

    def expect(self, question: Question, reason: str, *warnings: str) -> None:
        session = self.session
        answer = session.count(session.model.answer(question))
        if (answer.reason, answer.warnings) != (reason, frozenset(warnings)):
            raise Failure("pinned", f"the model answers {answer}", question)
        for surface in ("check", "proof"):
            session.ask(surface, session.history.steps[-1], question, answer)


def release_before_the_upgrade(script: Script) -> None:
    """A release with a compromised key does not count, even if level 3 recorded it."""
    script.set_up()
    script.approve(A1)
    quarantine = script.do("quarantine", A1)
    release = script.do("release", A1, ("gus", "val"), target=quarantine)
    script.generator.upgrade(4)
    script.administer("key revoke", "principal/gus", target=release)
    script.expect(Question("files", "production"), "quarantined")


def environment_gains_rules(script: Script) -> None:
    """After the upgrade, the rules of production apply to an environment of that kind."""
    script.set_up()
    script.approve(A1, environment="production-eu")
    script.generator.upgrade(4)
    script.expect(Question("files", "production-eu"), "", "stricter_policy")


def retraction_by_a_compromised_key(script: Script) -> None:
    """To report a compromised key does not restore a pass that this key retracted."""
    script.set_up()
    passed = script.do("evaluate", A1, word="passed", test=TESTS[0])
    script.approve(A1, passed)
    retraction = script.do("evaluate retract", A1, ("gus",), target=passed)
    script.administer("key revoke", "principal/gus", target=retraction)
    script.expect(Question("files", "production"), "evidence_retracted")


def renamed_after_an_override(script: Script) -> None:
    """An override for what had served does not clear the same artifact under another model."""
    script.set_up()
    script.administer("role grant", "principal/sam", word="steward", other="dataset")
    withdrawal = script.do("dataset withdraw", "dataset/d1", ("sam",), time=START)
    script.do("set aside", "dataset/d1", REVIEWERS, word="plain", target=withdrawal)
    script.register(B1)
    script.expect(Question("files", "production", version=B1), "data_withdrawn")


def one_finding_through_two_inputs(script: Script) -> None:
    """A binding finding is not also reported as an outside finding."""
    script.set_up()
    script.do("deploy start", "endpoint/web", ("ops",), other=A1, target=script.approve(A1))
    script.do("dataset register", "dataset/d2", artifact=DATA)
    script.register(B1, "dataset/d2")
    script.do("dataset withdraw", "dataset/d1", time=START)
    script.expect(Question("files", "production"), "", "data_withdrawal")


def deadline_after_the_expiry(script: Script) -> None:
    """A proof of an expired approval becomes outdated when a later deadline changes the reason."""
    script.set_up()
    script.do("deploy start", "endpoint/web", ("ops",), other=A1, target=script.approve(A1))
    script.do("dataset withdraw", "dataset/d1", time=START)
    for days, reason in ((20, "approval_expired"), (30, "data_withdrawn")):
        script.do("wait", "", (), time=START + days * DAY)
        script.expect(Question("files", "production"), reason)


def strict_proof_chooses_another_version(script: Script) -> None:
    """A proof has the voters of every version that a base or --strict can make it choose."""
    script.set_up()
    early = script.do("evaluate", A1, ("gus",), word="passed", test=TESTS[0])
    script.administer("key revoke", "principal/gus", target=early)
    script.register(A2)
    script.approve(A1)
    script.approve(A2)
    script.do("deprecate", A2)
    script.expect(Question("files", "production", strict=True), "")


def base_without_a_version(script: Script) -> None:
    """The answer for a base reports findings against its weights, and against their source."""
    script.set_up()
    script.do("base register", "base/b2", artifact=Artifact("repackaged", FILES.primary))
    script.do("base register", "base/b3", artifact=Artifact("base"))
    base, repackaged = Question("base", "production"), Question("repackaged", "production")
    script.expect(base, "unknown")
    revocation = script.do("base status", "base/b3", REVIEWERS, word="revoked")
    script.expect(base, "revoked")
    script.expect(repackaged, "input_revoked")
    script.do("set aside", "base/b3", REVIEWERS, word="plain", target=revocation)
    script.expect(base, "unknown")
    script.do("quarantine", A1)
    script.expect(repackaged, "quarantined")


def delegate(script: Script) -> None:
    script.administer("principal update", PRINCIPAL, other="gail")
    script.do("delegation grant", PRINCIPAL, scopes=("model",), commands=DELEGATED, time=START + DAY)


def giver_is_no_maker(script: Script) -> None:
    """A service cannot attribute inputs to a base just because its giver registered that base."""
    script.set_up()
    delegate(script)
    script.approve(A1)
    script.do("dataset register", "dataset/d2", artifact=Artifact("other data"))
    script.do("register", B1, (SERVICE,), word="adapter", artifact=Artifact("base"), names=("base/b1", "dataset/d2"))
    script.do("dataset withdraw", "dataset/d2", time=START)
    script.expect(Question("files", "production"), "")


def train_by_recipe(script: Script, limit: Limit, weights: frozenset[str] = frozenset()) -> dict[str, Any]:
    """Let the service make and evaluate A2 as recipe/r1 demands. Return the fields of its result."""
    code = script.do("code register", "code/trainer", artifact=Artifact("trainer"))
    recipe = Recipe("a", "production", 0, ("base",), "trainer", ("data",), (), HOLDOUT, (limit,))
    proposal = script.do("recipe propose", "recipe/r1", recipe=recipe, time=START + DAY)
    script.do("recipe approve", "recipe/r1", ("vic",), target=proposal)
    run = "model/a/run/r1"
    script.do("run start", run, JOB, names=("base/b1", "dataset/d1"), code=code)
    script.do("run complete", run, JOB, root="new")
    script.do("register", A2, JOB, word="adapter", artifact=Artifact("new", weights), names=("base/b1",), other=run)
    result: dict[str, Any] = {"word": "measured", "test": HOLDOUT, "metrics": (Metric("auc", "", "0.8"),)}
    script.do("evaluate", A2, JOB, **result)
    return result


def baseline_of_a_recipe(script: Script) -> None:
    """Only the evaluator of a recipe's test supplies the baseline. An incident about the model stops nothing."""
    script.set_up()
    delegate(script)
    script.approve(A1)
    script.do("incident open", "incident/i1", ("ops",), other="model/a")
    result = train_by_recipe(script, NO_DROP)
    for recorder, reason, warnings in (("gus", "not_approved", ()), (SERVICE, "", ("incident",))):
        script.do("evaluate", A1, (recorder,), **result)
        script.generator.do("promote", A2, by=JOB, environment="production", other="recipe/r1")
        script.expect(Question("new", "production"), reason, *warnings)


def clause_with_other_settings(script: Script) -> None:
    """A clause about another suite, or with other exclusions, is one that the approval did not meet."""
    script.set_up()
    script.approve(A1, script.do("evaluate", A1, word="passed", test=HOLDOUT))
    met = script.session.model.policy
    for policy in (met._replace(quality=(Clause(),)), met._replace(independent=False)):
        script.administer("policy publish", "policy/generated", policy=policy)
        script.expect(Question("files", "production"), "", "stricter_policy")


def overridden_failure_on_training_data(script: Script) -> None:
    """A failure that was overridden for one version gives no warning about its data, and still stops other versions."""
    script.set_up()
    script.register(A2, "dataset/d1")
    script.approve(A1)
    script.approve(A2)
    failure = script.do("evaluate", A1, word="failed", test=HOLDOUT, tested_on=("dataset/d1",))
    script.do("set aside", A1, REVIEWERS, word="for", other=A1, target=failure)
    script.expect(Question("files", "production", version=A1), "")
    script.expect(Question("files", "production", version=A2), "evaluation_failed")


def rule_of_a_source_after_the_upgrade(script: Script) -> None:
    """After the upgrade, a rule of the same policy matches a quantised copy through its source."""
    script.set_up()
    script.do("register", B1, word="quantised", artifact=Artifact("smaller"), names=("base/b1", A1))
    script.approve(B1)
    script.generator.upgrade(5)
    script.expect(Question("smaller", "production"), "", "stricter_policy")


def reused_report_after_the_approval(script: Script) -> None:
    """A pass that names the report of another model does not clear a failure of a recipe's test."""
    script.set_up()
    delegate(script)
    result = train_by_recipe(script, Limit("auc", "", "at_least", "0.8"))
    script.do("promote", A2, JOB, environment="production", other="recipe/r1")
    result["metrics"] = (Metric("auc", "", "0.81234"),)
    script.do("evaluate", A1, report="report", **result)
    script.do("evaluate", A2, JOB, word="failed", test=HOLDOUT)
    for report, reason in (("report", "evaluation_failed"), ("another report", "")):
        script.do("evaluate", A2, JOB, report=report, **result)
        script.expect(Question("new", "production"), reason)


def old_result_of_a_relative_limit(script: Script) -> None:
    """The result that an approval of level 4 counted still becomes stale after the policy is published again."""
    script.set_up()
    script.approve(A1, script.do("evaluate", A1, word="measured", test=HOLDOUT, metrics=(Metric("auc", "", "0.8"),)))
    script.generator.upgrade(5)
    script.administer("policy publish", "policy/generated", policy=script.session.model.policy)
    script.do("wait", "", (), time=START + 2 * DAY)
    script.expect(Question("files", "production"), "", "stale_evaluation")


def renewal_after_a_retraction(script: Script) -> None:
    """A service cannot undo a person's retraction by evaluating and promoting the version again."""
    script.set_up()
    delegate(script)
    result = train_by_recipe(script, Limit("auc", "", "at_least", "0.8"))
    evaluation = script.session.history.steps[-1].id
    script.do("promote", A2, JOB, environment="production", other="recipe/r1")
    script.do("evaluate retract", A2, ("gus",), target=evaluation)
    script.do("evaluate", A2, JOB, **result)
    script.generator.do("promote", A2, by=JOB, environment="production", other="recipe/r1")
    script.expect(Question("new", "production"), "evidence_retracted")


def failure_that_only_the_approval_keeps(script: Script) -> None:
    """The reports show a failure if the clause of the approval does not count the newer pass."""
    script.set_up()
    script.approve(A1, script.do("evaluate", A1, ("gus",), word="passed", test=HOLDOUT))
    script.do("evaluate", A1, word="failed", test=HOLDOUT)
    script.do("evaluate", A1, word="passed", test=HOLDOUT)
    script.expect(Question("files", "production"), "evaluation_failed")
    script.session.finish()
    agreement(Trial(script.session, "Agreement", len(script.session.trace) - 1))


def source_declared_after_the_approval(script: Script) -> None:
    """A rule of the same policy matches an approved version through a source that is named later."""
    script.set_up()
    smaller = Artifact("smaller", frozenset(["fewer weights"]))
    script.do("register", B1, word="adapter", artifact=smaller, names=("base/b1",))
    script.approve(B1)
    script.do("register", "model/b/version/v2", word="quantised", artifact=smaller, names=("base/b1", A1))
    script.expect(Question("smaller", "production"), "", "stricter_policy")


def copy_of_overlapping_data(script: Script) -> None:
    """Another name for a data set overlaps those that the first one names with --shares-files-with."""
    script.set_up()
    script.approve(A1)
    export = Artifact("export", frozenset(["other rows"]))
    script.do("dataset register", "dataset/d2", artifact=export, shares=("dataset/d1",))
    script.do("dataset register", "dataset/d3", artifact=export)
    script.do("evaluate", A1, word="passed", test=HOLDOUT, tested_on=("dataset/d3",))
    script.expect(Question("files", "production"), "", "tested_on_training_data")
    script.do("dataset withdraw", "dataset/d3", time=START)
    script.expect(Question("files", "production"), "data_withdrawn")


def source_that_is_listed_and_named(script: Script) -> None:
    """Training data contain a data set whose only file they list, even if they also name it as an overlap."""
    script.set_up()
    source = Artifact("source", frozenset(["file"]))
    script.do("dataset register", "dataset/d2", artifact=source)
    script.do("dataset register", "dataset/d3", artifact=Artifact("all", files=source.primary), shares=("dataset/d2",))
    script.do("dataset register", "dataset/d4", artifact=Artifact("split"), names=("dataset/d2",))
    script.register(A2, "dataset/d3")
    script.approve(A2)
    script.do("evaluate", A2, word="passed", test=HOLDOUT, tested_on=("dataset/d4",))
    script.expect(Question("files", "production"), "", "tested_on_training_data")


def old_data_first_registered_as_a_base(script: Script) -> None:
    """A data set overlaps one of level 4 whose digest it lists, even if a base had that digest first."""
    script.set_up()
    both = Artifact("both", frozenset(["file"]))
    script.do("base register", "base/b2", artifact=both)
    script.do("dataset register", "dataset/d2", artifact=both)
    script.register(A2, "dataset/d2")
    script.approve(A2)
    script.generator.upgrade(5)
    script.do("dataset register", "dataset/d3", artifact=Artifact("export", files=both.primary))
    script.do("dataset withdraw", "dataset/d3", time=START)
    script.expect(Question("files", "production"), "data_withdrawn")


def observed_after_archiving(script: Script) -> None:
    """To run an artifact of an archived model does not make it eligible, unless level 4 archived the model."""
    script.set_up()
    script.approve(A1)
    script.do("alias set", "model/a", other=A1)
    script.do("model archive", "model/a")
    expected = ("model_archived",) if script.session.model.level > 4 else ("", "model_archived")
    script.do("observe", "endpoint/web", ("ops",), root="files")
    script.expect(Question("files", "production"), *expected)
    if script.session.model.level < 5:
        script.generator.upgrade(5)
    script.do("alias remove", "model/a", root="files")  # the model's head is now newer than the observation
    script.expect(Question("files", "production"), *expected)


def votes_before_a_rotation(script: Script) -> None:
    """A vote and the approval of a recipe still count if their key is rotated, and only later is compromised."""
    script.set_up()
    delegate(script)
    train_by_recipe(script, Limit("auc", "", "at_least", "0.8"))
    request = script.do("request", A1, environment="production")
    vote = script.do("approve", A1, ("vic",), target=request, environment="production")
    rotation = script.do("key rotate", "principal/vic", ("vic",))
    script.administer("key revoke", "principal/vic", target=rotation)
    script.do("promote", A1, target=request, listed=(vote,), environment="production")
    script.do("promote", A2, JOB, environment="production", other="recipe/r1")
    for root in ("files", "new"):
        script.expect(Question(root, "production"), "")


def recipe_for_a_checkpoint(script: Script) -> None:
    """A recipe covers weights that an earlier folder had only as a secondary digest."""
    script.set_up()
    delegate(script)
    folder = Artifact("folder", frozenset(["final"]), frozenset(["checkpoint"]))
    script.do("register", B1, word="adapter", artifact=folder, names=("base/b1",))
    train_by_recipe(script, Limit("auc", "", "at_least", "0.8"), folder.secondary)
    script.do("promote", A2, JOB, environment="production", other="recipe/r1")
    script.expect(Question("new", "production"), "")


def second_pass_of_a_copy(script: Script) -> None:
    """If a clause refuses the pass of a copy, the approval depends on an older pass of the version itself."""
    script.set_up()
    artifact = Artifact("new", frozenset(["new weights"]), behaviour="prompt")
    script.do("register", A2, word="adapter", artifact=artifact, names=("base/b1",))
    for _ in range(2):
        script.do("evaluate", A2, ("gus",), word="passed", test=HOLDOUT)
    position = len(script.session.trace) - 1
    script.approve(A2)
    packaging(Trial(script.session, "Packaging", position))


def votes_for_the_version_of_a_service(script: Script) -> None:
    """The rules for a person's promotion judge the votes, although the author is a service."""
    script.set_up()
    delegate(script)
    script.do("register", B1, JOB, word="adapter", artifact=Artifact("new"), names=("base/b1",))
    script.approve(B1)
    trial = Trial(script.session, "Votes", len(script.session.trace) - 1)
    votes(trial)
    trial.open([*trial.before, trial.at])  # the history continues on its own ledger


def two_listed_passes(script: Script) -> None:
    """An old approval depends on each listed pass that met a clause, and not only on the newest."""
    script.set_up()
    passes = [script.do("evaluate", A1, (person,), word="passed", test=TESTS[0]) for person in ("gus", "gail")]
    script.approve(A1, *passes)
    for level in range(script.session.model.level + 1, 6):
        script.generator.upgrade(level)
    script.do("evaluate retract", A1, ("gus",), target=passes[0])
    script.expect(Question("files", "production"), "evidence_retracted")


def application_without_files(script: Script) -> None:
    """It has the manifest root of its base, but what is recorded about that root does not reach other prompts."""
    script.set_up()
    script.do("base register", "base/b2", artifact=hosted(GPT))
    for version, folder in ((A2, ""), (B1, "p1")):
        script.do("register", version, word="full", artifact=hosted(GPT, folder), names=("base/b2",))
        script.approve(version)
    bare, other, either = (Question(f"{each}@{GPT}", "production", hosted=True) for each in ("", "p1", ANY))
    script.do("monitor", "endpoint/web", ("ops",), root=bare.root, other="safety", word="breach")
    script.expect(bare, "", "monitoring_breach")
    script.expect(either, "")
    script.do("quarantine", A2)
    script.expect(other, "")
    script.expect(either, "", "stopped_application")


PINNED: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (3, Policy(), release_before_the_upgrade),
    (3, Policy(), environment_gains_rules),
    (3, Policy(max_age=(DAY, 0, 0)), two_listed_passes),
    (4, Policy(max_age=(DAY, 0, 0)), two_listed_passes),
    (4, Policy(), retraction_by_a_compromised_key),
    (4, Policy(), renamed_after_an_override),
    (4, Policy(), one_finding_through_two_inputs),
    (4, Policy(valid_for=(10 * DAY, 0, 0)), deadline_after_the_expiry),
    (4, Policy(), strict_proof_chooses_another_version),
    (4, Policy(), base_without_a_version),
    (4, Policy(services=True), giver_is_no_maker),
    (4, Policy(services=True, recipe_votes=1), baseline_of_a_recipe),
    (4, Policy(quality=(Clause("holdout"),), independent=True), clause_with_other_settings),
    (4, Policy(), overridden_failure_on_training_data),
    (4, Policy(quality=(Clause(subject="model/a"),)), rule_of_a_source_after_the_upgrade),
    (5, Policy(services=True, recipe_votes=1), reused_report_after_the_approval),
    (5, Policy(services=True, recipe_votes=1), renewal_after_a_retraction),
    (5, Policy(quality=(Clause("holdout", exclude_author=True),)), failure_that_only_the_approval_keeps),
    (4, Policy(quality=(Clause(limits=(NO_DROP,), max_age=DAY),)), old_result_of_a_relative_limit),
    (5, Policy(quality=(Clause(subject="model/a"),)), source_declared_after_the_approval),
    (5, Policy(), copy_of_overlapping_data),
    (4, Policy(), old_data_first_registered_as_a_base),
    (4, Policy(), observed_after_archiving),
    (5, Policy(), observed_after_archiving),
    (5, Policy(services=True, recipe_votes=1), votes_before_a_rotation),
    (5, Policy(services=True, recipe_votes=1), recipe_for_a_checkpoint),
    (5, Policy(quality=(Clause("holdout", exclude_author=True),)), second_pass_of_a_copy),
    (5, Policy(services=True, recipe_votes=1), votes_for_the_version_of_a_service),
    (6, Policy(), application_without_files),
    (6, Policy(), source_that_is_listed_and_named),
]
