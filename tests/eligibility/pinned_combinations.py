"""Histories in which two rules of feature level 6 meet, or one meets a record of level 5."""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any

from generator_evidence import HOLDOUT
from history import DAY, START, Artifact, Clause, Limit, Metric, Policy, Question
from identities import ANY, DEPLOYMENT, GPT, TUNED, hosted, prompts
from pinned import A1, A2, B1, DATA, FILES, JOB, NO_DROP, REVIEWERS, Script, delegate, train_by_recipe
from pinned_adverse import application, deploy
from properties_announcement import announcement
from properties_ledger import Trial
from properties_surfaces import compare_lineage, compare_overdue

AT_LEAST = Limit("auc", "", "at_least", "0.7")
HELD_OUT = Clause("holdout", (AT_LEAST,), test_data="not_training")
BY_SIZE = (Clause("holdout", (NO_DROP,), min_samples=100), Clause("holdout", (NO_DROP,)))
LENIENT = tuple(each._replace(limits=(Limit("auc", "", "max_drop", "0.1"),)) for each in BY_SIZE)


def measure(script: Script, version: str, auc: str, **fields: Any) -> int:
    metrics = (Metric("auc", "", auc),)
    return script.do("evaluate", version, ("gus",), word="measured", test=HOLDOUT, metrics=metrics, **fields)


def host(script: Script, version: str, folder: str, identifier: str = GPT) -> Question:
    if "base/b2" not in script.session.model.lineage.subjects:
        script.do("base register", "base/b2", artifact=hosted(GPT))
    artifact = hosted(identifier, folder)
    script.do("register", version, word="full", artifact=artifact, names=("base/b2",))
    return Question(artifact.root, "production", version=version, hosted=True)


def require_announced(script: Script) -> None:
    """The dry run of the last step must name what it changes."""
    script.session.driver.flush()
    announcement(Trial(script.session, "Announcement", len(script.session.trace) - 2))


def retraction_ends_the_request_of_a_copy(script: Script) -> None:
    script.set_up()
    script.register(B1)
    result = measure(script, A1, "0.9")
    script.do("request", B1, environment="production", listed=(result,))
    script.do("evaluate retract", A1, ("gus",), target=result)
    require_announced(script)


def promotion_raises_the_baseline_of_a_request(script: Script) -> None:
    script.set_up()
    script.do("register", A2, word="adapter", artifact=Artifact("new"), names=("base/b1",))
    script.do("request", A2, environment="production", listed=(measure(script, A2, "0.8"),))
    script.approve(A1, measure(script, A1, "0.9"))
    require_announced(script)


def dead_replica_as_baseline(script: Script) -> None:
    """From level 7 on, retiring a version that is only observed removes its baseline."""
    script.set_up()
    script.approve(A1, measure(script, A1, "0.9"))
    script.do("observe", "endpoint/web", ("ops",), root=script.session.model.lineage.subjects[A1].root, replica="r1")
    script.do("register", A2, word="adapter", artifact=Artifact("new"), names=("base/b1",))
    request = script.do("request", A2, environment="production", listed=(measure(script, A2, "0.8"),))
    vote = script.do("approve", A2, ("vic",), target=request, environment="production")
    fields: dict[str, Any] = {"by": ("gail",), "target": request, "listed": (vote,), "environment": "production"}
    assert not script.generator.do("promote", A2, **fields)
    script.do("retire", A1, word="replaced")
    assert bool(script.generator.do("promote", A2, **fields)) == (script.session.model.level >= 7)


def alias_extends_a_deadline(script: Script) -> None:
    """An alias makes the artifact serve, which gives it the grace period of a coming withdrawal."""
    script.set_up()
    script.approve(A1)
    script.do("dataset withdraw", "dataset/d1", time=START + 2 * DAY)
    script.do("alias set", "model/a", environment="production", other=A1)
    require_announced(script)


def small_run_keeps_the_premises(script: Script) -> None:
    script.set_up()
    script.approve(A1, measure(script, A1, "0.9", samples=100))
    measure(script, A1, "0.1", samples=10)
    script.expect(Question(FILES.root, "production"), "", "missed_small_run")


def own_pass_on_stopped_data(script: Script) -> None:
    """For a new approval, it does not answer the failure of the weights."""
    script.set_up()
    script.do("dataset register", "dataset/holdout", artifact=Artifact("holdout", frozenset(["cases"])))
    app = application(script, approved=False)
    script.do("evaluate", app.version, ("gus",), word="passed", test=HOLDOUT, tested_on=("dataset/holdout",))
    script.do("evaluate", A1, ("gus",), word="failed", test=HOLDOUT)
    script.expect(app, "not_approved")
    script.do("dataset quarantine", "dataset/holdout")
    script.expect(app, "evaluation_failed")


def application_beside_an_old_version(script: Script) -> None:
    """Other prompts have neither the tier nor the rejection of a version of level 5."""
    script.set_up()
    script.do("model update", "model/b", tier=2)
    host(script, B1, "p1")
    request = script.do("request", B1, environment="production")
    script.do("reject", B1, ("vic",), environment="production", target=request)
    script.generator.upgrade(6)
    app = host(script, A2, "p2")
    script.approve(A2)
    script.expect(app, "")


def old_base_of_a_fine_tune(script: Script) -> None:
    """Level 5 did not store a base that followed the fine-tune, so a new version is that fine-tune again."""
    script.set_up()
    old = host(script, B1, "p1", TUNED)
    script.approve(B1)
    script.do("base register", "base/b3", artifact=hosted(TUNED))
    script.generator.upgrade(6)
    host(script, A2, "p2", TUNED)
    script.do("quarantine", A2)
    script.expect(old, "quarantined")


def any_prompt_of_a_version_elsewhere(script: Script) -> None:
    """The deployment of other prompts does not count for a question that names a version."""
    script.set_up()
    deployed, other = host(script, B1, "p1"), host(script, A2, "p2")
    for each in (B1, A2):
        script.approve(each)
    deploy(script, deployed, "endpoint/web")
    session = script.session
    answer = session.ask_at(session.history.steps[-1], "endpoint/web", other._replace(root=f"{ANY}@{GPT}"))
    assert answer.warnings == {"not_deployed"}


def author_closes_no_request_of_others(script: Script) -> None:
    script.set_up()
    script.administer("role grant", "principal/ann", word="author")
    request = script.do("request", A1, environment="production")
    assert not script.generator.do("close", A1, by=("ann",), environment="production", target=request)
    script.do("close", A1, ("vic",), environment="production", target=request)


def rejection_of_an_old_twin(script: Script) -> None:
    """It closes the request of the application with the same manifest root, and the reverse."""
    script.set_up()
    versions = (A2, "model/a/version/v3")
    host(script, versions[0], "p1")
    script.generator.upgrade(6)
    host(script, versions[1], "p1")
    for order in (versions, versions[::-1]):
        rejected, closed = (script.do("request", each, environment="production") for each in order)
        script.do("reject", order[0], ("vic",), environment="production", target=rejected)
        assert not script.generator.do("approve", order[1], by=("val",), environment="production", target=closed)


def vote_ends_the_rejection_of_an_old_twin(script: Script) -> None:
    script.set_up()
    host(script, B1, "p1")
    request = script.do("request", B1, environment="production")
    script.do("reject", B1, ("vic",), environment="production", target=request)
    script.generator.upgrade(6)
    app = host(script, A2, "p1")
    script.approve(A2)
    script.expect(app, "")


def root_of_a_quarantined_application(script: Script) -> None:
    """A version that only states the root has the finding, although the first with that root is no application."""
    script.set_up()
    root = host(script, A2, "p1").root
    script.generator.upgrade(6)
    host(script, B1, "p1")
    script.do("quarantine", B1)
    script.do("register", "model/a/version/v3", word="adapter", artifact=Artifact(root), names=("base/b2",))
    script.expect(Question(root, "production", version="model/a/version/v3"), "quarantined")


def failure_of_weights_that_are_also_data(script: Script) -> None:
    script.set_up()
    script.do("dataset register", "dataset/d2", artifact=FILES)
    artifact = prompts("p1", FILES.root)
    script.do("register", B1, word="adapter", artifact=artifact, names=("base/b1", A1, "dataset/d2"))
    script.do("evaluate", A1, word="failed", test=HOLDOUT)
    script.expect(Question(artifact.root, "production"), "evaluation_failed")


def revocation_stops_no_test_data(script: Script) -> None:
    script.set_up()
    script.do("dataset register", "dataset/holdout", artifact=Artifact("holdout", frozenset(["cases"])))
    script.do("evaluate", A1, word="passed", test=HOLDOUT, tested_on=("dataset/holdout",))
    script.approve(A1)
    script.do("base register", "base/b2", artifact=Artifact("other", frozenset(["cases"])))
    script.do("base status", "base/b2", REVIEWERS, word="revoked")
    script.expect(Question(FILES.root, "production"), "")


def predecessor_of_an_approval_without_results(script: Script) -> None:
    """The approval kept no baseline, so it does not meet a later relative limit."""
    script.set_up()
    script.approve(A1)
    script.do("register", A2, word="adapter", artifact=Artifact("new"), names=("base/b1",))
    script.approve(A2)
    measure(script, A2, "0.9")
    script.administer("policy publish", "policy/generated", policy=Policy(quality=(Clause("holdout", (NO_DROP,)),)))
    script.expect(Question("new", "production"), "", "stricter_policy")


def recipe_on_a_base_with_known_weights(script: Script) -> None:
    """A frozen copy of the base is not permitted if another base had its weights first."""
    script.do("base register", "base/b0", artifact=Artifact("base", frozenset(["frozen"])))
    script.set_up()
    delegate(script)
    train_by_recipe(script, AT_LEAST, frozenset(["frozen", "adapter"]))
    script.generator.do("promote", A2, by=JOB, environment="production", other="recipe/r1")
    script.expect(Question("new", "production"), "not_approved")


def prompt(script: Script, version: str, folder: str) -> None:
    script.do("register", version, word="adapter", artifact=prompts(folder, "base"), names=("base/b1",))


def recipe_approves_prompts(script: Script, folder: str) -> bool:
    run, version, artifact = "model/a/run/" + folder, "model/a/version/" + folder, prompts(folder, "base")
    script.do("run start", run, JOB, names=("base/b1", "dataset/d1"), code=min(script.session.model.code))
    script.do("run complete", run, JOB, root=artifact.root)
    script.do("register", version, JOB, word="adapter", artifact=artifact, names=("base/b1",), other=run)
    script.do("evaluate", version, JOB, word="measured", test=HOLDOUT, metrics=(Metric("auc", "", "0.8"),))
    return bool(script.generator.do("promote", version, by=JOB, environment="production", other="recipe/r1"))


def sibling_is_stopped_through_a_copy(script: Script) -> None:
    """The order of registration and finding does not matter, nor do further copies and siblings."""
    script.set_up()
    delegate(script)
    train_by_recipe(script, AT_LEAST)
    prompt(script, B1, "p1")
    quarantine = script.do("quarantine", B1)
    assert recipe_approves_prompts(script, "p2")
    prompt(script, "model/a/version/p1", "p1")
    assert not recipe_approves_prompts(script, "p3")
    script.do("release", B1, ("gus", "val"), target=quarantine)
    script.administer("role grant", "principal/sam", word="reviewer", other="model/b")
    script.do("quarantine", B1, ("sam",))  # it does not bind model/a
    assert recipe_approves_prompts(script, "p4")
    for number in range(4):
        script.do("model create", f"model/copy{number}")
        prompt(script, f"model/copy{number}/version/v1", "p1")
    revocation = script.do("revoke", B1, REVIEWERS)
    for number in range(256):
        prompt(script, f"model/a/version/more{number}", f"more{number}")
    assert not recipe_approves_prompts(script, "p5")
    script.do("set aside", B1, ("gus", "val"), word="for", other="model/a/version/p1", target=revocation)
    assert recipe_approves_prompts(script, "p6")
    script.do("quarantine", "model/a/version/p2")  # newer siblings have displaced it from the list
    assert not recipe_approves_prompts(script, "p7")


def sibling_with_a_pass_that_its_approval_refuses(script: Script) -> None:
    """The recipe approves no other prompts while a check refuses the sibling."""
    script.set_up()
    delegate(script)
    result = train_by_recipe(script, AT_LEAST)
    assert recipe_approves_prompts(script, "p1")
    sibling, question = "model/a/version/p1", Question(prompts("p1", "base").root, "production")
    script.do("evaluate", sibling, JOB, word="failed", test=HOLDOUT)
    measure(script, sibling, "0.9")  # not by the recipe's evaluator
    script.expect(question, "evaluation_failed")
    assert not recipe_approves_prompts(script, "p2")
    script.do("evaluate", sibling, JOB, **result)
    script.expect(question, "")
    assert recipe_approves_prompts(script, "p3")


def exported(script: Script) -> Trial:
    script.session.driver.flush()
    trial = Trial(script.session, "Agreement", len(script.session.trace) - 1)
    trial.open([*trial.before, trial.at], signed=True)
    trial.driver.send("export")
    return trial


def bundle_of_a_repointed_deployment(script: Script) -> None:
    """It has the base of the newest approval of the identifier."""
    script.set_up()
    old = host(script, B1, "p1", DEPLOYMENT)
    script.approve(B1)
    script.do("register", A2, word="full", artifact=hosted(DEPLOYMENT, "p2"), names=("base/b1",))
    script.approve(A2)
    compare_lineage(exported(script), old._replace(hosted=False), Random(0))


def deployment_repointed_at_level_5(script: Script) -> None:
    """After the upgrade, a stop of the newest approval's base stops the other versions too."""
    script.set_up()
    old = host(script, B1, "p1", DEPLOYMENT)
    script.approve(B1)
    script.do("register", A2, word="full", artifact=hosted(DEPLOYMENT, "p2"), names=("base/b1",))
    script.approve(A2)
    script.do("base status", "base/b1", REVIEWERS, word="revoked")
    script.expect(old, "", "outside_finding")
    script.generator.upgrade(6)
    script.expect(old, "input_revoked")
    compare_lineage(exported(script), old._replace(hosted=False), Random(0))


def overdue_rollout_of_a_live_artifact(script: Script) -> None:
    """The report has the failure of the version that is rolled out, although the live one may run."""
    script.set_up()
    script.do("register", B1, word="adapter", artifact=FILES, names=("base/b1",))
    script.approve(A1)
    deploy(script, Question(FILES.root, "production", version=A1), "endpoint/web")
    script.do("deploy start", "endpoint/web", ("ops",), other=B1, target=script.approve(B1))
    failure = script.do("evaluate", B1, ("gus",), word="failed", test=HOLDOUT)
    script.do("set aside", B1, REVIEWERS, word="for", other=A1, target=failure)
    script.do("evaluate", A1, word="passed", test=HOLDOUT)
    compare_overdue(exported(script))


def recipe_after_a_withdrawn_baseline(script: Script) -> None:
    """The recipe still compares with that version, but people can approve."""
    script.set_up()
    delegate(script)
    script.do("evaluate", A1, JOB, word="measured", test=HOLDOUT, metrics=(Metric("auc", "", "0.9"),))
    approval = script.approve(A1)
    script.generator.upgrade(6)
    train_by_recipe(script, NO_DROP)
    script.do("withdraw", A1, environment="production", target=approval)
    assert not script.generator.do("promote", A2, by=JOB, environment="production", other="recipe/r1")
    script.approve(A2)


def invented_date_of_a_base(script: Script) -> None:
    """Anyone can invent a dated name, so such a base is no input of another team's undated fine-tune."""
    script.set_up()
    artifact = hosted("openai:ft:gpt-4o:acme:a:x1", "p1")
    script.do("register", B1, word="full", artifact=artifact, names=("base/b1",))
    script.approve(B1)
    script.do("base register", "base/b2", artifact=hosted(GPT))
    script.do("base status", "base/b2", REVIEWERS, word="revoked")
    script.expect(Question(artifact.root, "production", hosted=True), "")


def version_that_states_a_hosted_root(script: Script) -> None:
    """A report about that root still concerns the application without files, and not all that run on the base."""
    script.set_up()
    bare, other, copy = host(script, A2, ""), host(script, B1, "p1"), "model/a/version/v3"
    script.do("register", copy, word="adapter", artifact=hosted(GPT)._replace(hosted=""), names=("base/b2",))
    for version in (A2, B1, copy):
        script.approve(version)
    script.do("monitor", "endpoint/web", ("ops",), root=bare.root, other="safety", word="breach")
    script.expect(other, "")
    script.expect(bare, "", "monitoring_breach")
    script.expect(bare._replace(version=copy, hosted=False), "", "monitoring_breach")


def application_with_the_root_of_a_fine_tune(script: Script) -> None:
    """Registering it makes nobody a maker of that artifact, so its inputs are not established for a later copy."""
    script.set_up()
    tuned, copy = host(script, A2, "p1", TUNED), "model/a/version/v3"
    artifact = hosted(TUNED, "p1")
    script.do("base register", "base/b3", artifact=hosted(TUNED))
    script.do("register", B1, word="full", artifact=artifact, names=("base/b3",))
    script.do("revoke", B1, REVIEWERS)
    script.do("register", copy, word="adapter", artifact=artifact._replace(hosted="", prompts=""), names=("base/b2",))
    script.expect(tuned._replace(version=copy, hosted=False), "revoked")


def derived_from_a_part_of_the_training_data(script: Script) -> None:
    script.set_up()
    for name, files in (("part", "xy"), ("whole", "xyz")):
        artifact = Artifact(name, frozenset([files]), files=frozenset(files))
        script.do("dataset register", "dataset/" + name, artifact=artifact)
    script.do("dataset register", "dataset/holdout", artifact=Artifact("holdout"), names=("dataset/part",))
    script.register(A2, "dataset/whole")
    script.do("evaluate", A2, word="passed", test=HOLDOUT, tested_on=("dataset/holdout",))
    script.approve(A2)
    script.expect(Question(FILES.root, "production"), "", "tested_on_training_data")


def derived_from_training_data_that_name_their_copy(script: Script) -> None:
    script.set_up()
    script.do("dataset register", "dataset/copy", artifact=DATA, shares=("dataset/d1",))
    script.do("dataset register", "dataset/holdout", artifact=Artifact("holdout"), names=("dataset/copy",))
    script.do("register", A2, word="adapter", artifact=Artifact("new"), names=("base/b1", "dataset/copy"))
    script.do("evaluate", A2, word="passed", test=HOLDOUT, tested_on=("dataset/holdout",))
    script.approve(A2)
    script.expect(Question("new", "production"), "", "tested_on_training_data")


def clauses_with_different_baselines(script: Script) -> None:
    """Each clause compares with its own baseline, whatever the order of the clauses."""
    script.set_up()
    measure(script, A1, "0.8", samples=200)
    script.approve(A1)
    measure(script, A1, "0.9", samples=50)
    script.do("register", A2, word="adapter", artifact=Artifact("new"), names=("base/b1",))
    measure(script, A2, "0.9", samples=200)
    script.approve(A2)
    measure(script, A2, "0.85", samples=200)
    script.expect(Question("new", "production"), "evaluation_failed")


def conversion_and_source_overlap_a_third_set(script: Script) -> None:
    script.set_up()
    for name, files, names in (("download", "wxyz", ()), ("train", "ab", ("dataset/download",)), ("raw", "yz", ())):
        artifact = Artifact(name, frozenset([files]), files=frozenset(files))
        shares = () if name == "raw" else ("dataset/d1",)
        script.do("dataset register", "dataset/" + name, artifact=artifact, names=names, shares=shares)
    script.do("register", A2, word="adapter", artifact=Artifact("new"), names=("base/b1", "dataset/train"))
    script.approve(A2)
    script.do("evaluate", A2, word="passed", test=HOLDOUT, tested_on=("dataset/raw",))
    script.expect(Question("new", "production"), "", "tested_on_training_data")


def premises_with_different_baselines(script: Script) -> None:
    """A tightened clause is compared with the baseline that has its own minimum of samples."""
    script.set_up()
    measure(script, A1, "0.8", samples=200)
    script.approve(A1)
    measure(script, A1, "0.9", samples=50)
    script.do("register", A2, word="adapter", artifact=Artifact("new"), names=("base/b1",))
    measure(script, A2, "0.85", samples=200)
    script.approve(A2)
    for clauses, warnings in (((BY_SIZE[0], LENIENT[1]), ()), ((LENIENT[0], BY_SIZE[1]), ("stricter_policy",))):
        script.administer("policy publish", "policy/generated", policy=Policy(quality=clauses))
        script.expect(Question("new", "production"), "", *warnings)


def application_with_the_files_of_a_failed_fine_tune(script: Script) -> None:
    """The failure stops the same artifact, although the base has another origin and another behaviour."""
    script.set_up()
    host(script, "model/a/version/v3", "p2", TUNED)
    tuned = host(script, A2, "p1", TUNED)
    if script.session.model.level < 7:
        script.generator.upgrade(7)
    script.do("base register", "base/b3", artifact=hosted(TUNED))
    script.do("register", B1, word="full", artifact=hosted(TUNED, "p1"), names=("base/b3",))
    script.approve(B1)
    script.do("evaluate", A2, ("gus",), word="failed", test=HOLDOUT)
    script.expect(tuned._replace(version=B1), "evaluation_failed")


def retraction_of_a_replacement(script: Script) -> None:
    """An author who retracted the original result cannot undo another person's retraction of its replacement."""
    script.set_up()
    question = Question(FILES.root, "production")
    passed = script.do("evaluate", A1, word="passed", test=HOLDOUT)
    script.approve(A1, passed)
    for retractor, reason in (("gail", ""), ("gus", "evidence_retracted")):
        script.do("evaluate retract", A1, (retractor,), target=passed)
        passed = script.do("evaluate", A1, word="passed", test=HOLDOUT)
        script.expect(question, reason)
    script.do("evaluate", A1, ("gus",), word="passed", test=HOLDOUT)
    script.expect(question, "")


def split_beside_another_part_of_converted_data(script: Script) -> None:
    script.set_up()
    for name, files in (("download", "wxyz"), ("train", "ab"), ("held", "wx"), ("raw", "yz")):
        names = ("dataset/download",) if name in ("train", "held") else ()
        artifact = Artifact(name, frozenset([files]), files=frozenset(files))
        script.do("dataset register", "dataset/" + name, artifact=artifact, names=names)
    script.register(A2, "dataset/train")
    script.approve(A2)
    script.do("evaluate", A2, word="passed", test=HOLDOUT, tested_on=("dataset/held",))
    script.expect(Question(FILES.root, "production"), "")
    script.do("evaluate", A2, word="passed", test=HOLDOUT, tested_on=("dataset/held", "dataset/raw"))
    script.expect(Question(FILES.root, "production"), "", "tested_on_training_data")


def source_of_splits_becomes_training_data(script: Script) -> None:
    """The version has the same inputs as before, but its test set is no longer held out."""
    script.set_up()
    script.do("dataset register", "dataset/all", artifact=Artifact("all"))
    for name in ("train", "held"):
        script.do("dataset register", "dataset/" + name, artifact=Artifact(name), names=("dataset/all",))
    script.register(A2, "dataset/train")
    script.approve(A2, measure(script, A2, "0.9", tested_on=("dataset/held",)))
    question = Question(FILES.root, "production", version=A2)
    script.expect(question, "")
    script.register("model/a/version/v3", "dataset/all")
    script.expect(question, "", "stricter_policy", "tested_on_training_data")
    script.do("evaluate", A2, ("gus",), word="inconclusive", test=HOLDOUT)
    script.expect(question, "", "stricter_policy")


def old_test_file_is_found_in_training_data(script: Script) -> None:
    """The ledger learns of the overlap only when a second data set lists the file."""
    script.set_up()
    files = frozenset([HOLDOUT.digest])
    script.do("dataset register", "dataset/train", artifact=Artifact("train", files=files | {"x"}))
    script.register(A2, "dataset/train")
    result = measure(script, A2, "0.9")
    script.generator.upgrade(6)
    script.approve(A2, result)
    question = Question(FILES.root, "production", version=A2)
    script.expect(question, "")
    script.do("dataset register", "dataset/other", artifact=Artifact("other", files=files | {"y"}))
    script.expect(question, "", "stricter_policy", "tested_on_training_data")


def retired_twin_at_an_endpoint(script: Script) -> None:
    """A retired version causes a warning only while no other version lets its artifact run."""
    script.set_up()
    session, twins = script.session, ("model/a/version/v3", "model/a/version/v4")
    app = host(script, A2, "p1")
    script.approve(A2)
    deploy(script, app, "endpoint/web")
    if session.model.level < 6:
        script.generator.upgrade(6)
    for each in twins:
        host(script, each, "p1")
        script.approve(each)
    host(script, B1, "p2")
    script.do("deploy start", "endpoint/web", ("ops",), other=B1, target=script.approve(B1))
    either = Question(f"{ANY}@{GPT}", "production", hosted=True)
    for each in (A2, twins[1], twins[0]):
        script.do("retire", each, word="replaced")
        answer = session.ask_at(session.history.steps[-1], "endpoint/web", either)
        assert answer.warnings == ({"stopped_application"} if each == twins[0] else set())


PINNED_COMBINATIONS: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (6, Policy(quality=(Clause("holdout", (AT_LEAST,)),)), retraction_ends_the_request_of_a_copy),
    (6, Policy(quality=(Clause("holdout", (NO_DROP,)),)), promotion_raises_the_baseline_of_a_request),
    (6, Policy(quality=(Clause("holdout", (NO_DROP,)),)), dead_replica_as_baseline),
    (7, Policy(quality=(Clause("holdout", (NO_DROP,)),)), dead_replica_as_baseline),
    (6, Policy(), alias_extends_a_deadline),
    (6, Policy(quality=(Clause("holdout", (AT_LEAST,), min_samples=100),)), small_run_keeps_the_premises),
    (6, Policy(), own_pass_on_stopped_data),
    (5, Policy(), application_beside_an_old_version),
    (5, Policy(), old_base_of_a_fine_tune),
    (6, Policy(), any_prompt_of_a_version_elsewhere),
    (6, Policy(), author_closes_no_request_of_others),
    (5, Policy(), rejection_of_an_old_twin),
    (5, Policy(), vote_ends_the_rejection_of_an_old_twin),
    (5, Policy(), root_of_a_quarantined_application),
    (6, Policy(), failure_of_weights_that_are_also_data),
    (6, Policy(), revocation_stops_no_test_data),
    (6, Policy(), predecessor_of_an_approval_without_results),
    (6, Policy(services=True, recipe_votes=1), recipe_on_a_base_with_known_weights),
    (5, Policy(services=True, recipe_votes=1), recipe_after_a_withdrawn_baseline),
    (6, Policy(services=True, recipe_votes=1), sibling_is_stopped_through_a_copy),
    (6, Policy(services=True, recipe_votes=1), sibling_with_a_pass_that_its_approval_refuses),
    (6, Policy(), invented_date_of_a_base),
    (6, Policy(), version_that_states_a_hosted_root),
    (6, Policy(), application_with_the_root_of_a_fine_tune),
    (7, Policy(), application_with_the_root_of_a_fine_tune),
    (6, Policy(), derived_from_a_part_of_the_training_data),
    (6, Policy(), derived_from_training_data_that_name_their_copy),
    (6, Policy(quality=BY_SIZE), clauses_with_different_baselines),
    (6, Policy(quality=BY_SIZE[::-1]), clauses_with_different_baselines),
    (6, Policy(), conversion_and_source_overlap_a_third_set),
    (7, Policy(quality=LENIENT), premises_with_different_baselines),
    (7, Policy(quality=LENIENT[::-1]), premises_with_different_baselines),
    (5, Policy(), application_with_the_files_of_a_failed_fine_tune),
    (7, Policy(), application_with_the_files_of_a_failed_fine_tune),
    (6, Policy(), retraction_of_a_replacement),
    (6, Policy(), split_beside_another_part_of_converted_data),
    (6, Policy(quality=(HELD_OUT,)), source_of_splits_becomes_training_data),
    (5, Policy(quality=(HELD_OUT,)), old_test_file_is_found_in_training_data),
    (6, Policy(), bundle_of_a_repointed_deployment),
    (5, Policy(), deployment_repointed_at_level_5),
    (6, Policy(), overdue_rollout_of_a_live_artifact),
    (5, Policy(), retired_twin_at_an_endpoint),
    (6, Policy(), retired_twin_at_an_endpoint),
]
