"""Status proofs for the reasons and warnings of feature levels 6, 7 and 9. The script `record` writes these cases.

Most histories run at levels 6 and 7, because level 7 stores the same facts in other entries."""

from collections.abc import Iterator
from pathlib import Path

from generator import paper
from generator.case import Case, read_folder
from generator.live import PRODUCTION, Ledger, tally
from generator.status import altered_entries
from level_5 import write_folder
from level_6 import PUBLIC, promote, register_data
from support import SOURCE, check, good

DEFAULT = Path(SOURCE, "tools/policies/level7/default.yaml").read_text(encoding="utf-8")
THRESHOLD = "{kind: quality, suite: holdout, min_samples: 100, metrics: [{name: acc, at_least: 0.8}]}"
POLICY = DEFAULT.replace("{kind: quality, max_age: 90d, test_data: not_training}", THRESHOLD)
WITHOUT_VOTES = POLICY.replace("approvals: {role: [approver], count: 1, exclude: [author]}", "base_ok: if_any")
PERSONAL_DATA_RULE = """
  - id: 1900
    require: personal_data_approved_by_two
    events: [stage.transitioned]
    data_classes: [personal]
    clauses:
      - approvals: {role: [approver], count: 2}
"""
REVIEWERS, STATEMENT = "reviewer+reviewer2", "--file=sound-data/rows.csv"


def evaluate(ledger: Ledger, model: str, result: str, tests: str = "holdout") -> None:
    test = f"--category=quality --suite=holdout --tests={tests} --tested-on={tests}"
    ledger.by("evaluator", f"evaluate --version={model}/1 {test} --result={result}")


def approve_with_result(ledger: Ledger, model: str) -> None:
    """Approve a version of the medium tier, which must meet THRESHOLD."""
    ledger.register(model)
    ledger.by("owner+reviewer", f"model update --model={model} --risk-tier=medium")
    evaluate(ledger, model, "measured --metrics=acc=0.9 --samples=500")
    ledger.by("author", f"request --version={model}/1 --environment=production")
    for approver in "approver", "approver2":
        ledger.by(approver, f"approve --version={model}/1")
    ledger.by("deployer", f"promote --version={model}/1 --environment=production")


def approve_application(ledger: Ledger, model: str, options: str) -> None:
    write_folder(model, {"system.txt": f"You are {model}.\n"})
    ledger.by("author", f"model create --model={model} --owner=author --risk-tier=low")
    ledger.by("author", f"register --model={model} --version=1 {options} {model}")
    promote(ledger, f"{model}/1")


def approve_under_forged_policy(ledger: Ledger, attacker: str, unvoted: str, voted: str) -> None:
    """Promote one version without a vote and one with a vote, and declare the publisher's key compromised."""
    since = ledger.publish(f"{attacker}+admin", WITHOUT_VOTES)
    ledger.register(unvoted)
    ledger.by("author", f"request --version={unvoted}/1 --environment=production")
    ledger.by("deployer", f"promote --version={unvoted}/1 --environment=production")
    ledger.approve(voted)
    key = f"--principal={attacker} --public-key={ledger.key(attacker)}.pub"
    ledger.by("root", f"key revoke --as-root {key} --compromised-since={since}")


def endpoints(ledger: Ledger) -> Iterator[Case]:
    question = {"endpoint": "east"}
    ledger.by("admin", "endpoint register --endpoint=east --environment=production --kind=online")
    for model in "deployed", "not-deployed":
        ledger.approve(model)
    ledger.deploy("deployed", "east")
    case = ledger.answer("deployed", "", "The version is live at the endpoint.", question={**question, "strict": True})
    yield case
    yield case.but(
        case.name + "-other-model",
        "other-question",
        "The model folder is another approved artifact.",
        model=read_folder(Path("not-deployed")),
    )
    yield case.but(
        case.name + "-too-old",
        "too-old",
        "The proof may be 30 days old.",
        question={**case.question, "max-age": "30d"},
    )
    yield ledger.warning("not-deployed", "not_deployed", "Another artifact is live at the endpoint.", question=question)


def results(ledger: Ledger) -> Iterator[Case]:
    approve_with_result(ledger, "small-run")
    evaluate(ledger, "small-run", "measured --metrics=acc=0.5 --samples=10")
    case = ledger.warning("small-run", "missed_small_run", "A result with too few samples misses a limit.")
    yield case
    yield case.but(
        case.name + "-not-strict",
        "warning",
        "The version has a warning, and the question is not strict.",
        question={key: value for key, value in case.question.items() if key != "strict"},
        answer={"reason": "", "warnings": ["missed_small_run"]},
    )

    ledger.dataset("leaked")
    ledger.approve("stopped-test-data")
    evaluate(ledger, "stopped-test-data", "passed", "leaked")
    ledger.by("steward", "dataset quarantine --dataset=leaked --cause=privacy")
    yield ledger.warning("stopped-test-data", "tested_on_stopped_data", "The test data of a pass are quarantined.")

    approve_with_result(ledger, "evidence-retracted")
    ledger.by("evaluator", "evaluate retract evidence-retracted/1 --suite=holdout --cause=contamination")
    yield ledger.answer("evidence-retracted", "evidence_retracted", "The result behind the approval was retracted.")


def shared_weights(ledger: Ledger) -> Iterator[Case]:
    ledger.approve("weights-retired")
    ledger.register("retired-copy", folder="weights-retired")
    ledger.by("owner", "retire retired-copy/1 --cause=security")
    yield ledger.warning("weights-retired", "weights_retired", "A version with the same weights was retired.")

    ledger.approve("engine")
    approve_application(ledger, "assistant", "--prompts-for=engine/1")
    root = good(*tally("check", "--json", "--environment=production", "engine")).json()["manifest_root"]
    question = {**PRODUCTION, "base": root}
    ledger.by("approver", "withdraw engine/1 --approval --environment=production")
    description = "The prompts run on a version whose approval was withdrawn."
    yield ledger.warning("source-withdrawn", "approval_withdrawn", description, "assistant", question)
    promote(ledger, "engine/1")
    ledger.by("owner", "deprecate engine/1 --cause=age")
    description = "The prompts run on a version that was approved again, and then deprecated."
    yield ledger.warning("source-deprecated", "deprecated", description, "assistant", question)


def hosted(ledger: Ledger) -> Iterator[Case]:
    ledger.by("steward", f"base register --base=mini --hosted={PUBLIC} --licence=proprietary")
    for model in "polite", "rude":
        approve_application(ledger, model, f"--base=mini --hosted={PUBLIC}")
    ledger.by(REVIEWERS, "revoke --version=rude/1 --cause=safety")
    question = {**PRODUCTION, "hosted": PUBLIC, "any-prompt": True}
    description = "The question accepts any prompts, and one application of the hosted model is revoked."
    yield ledger.warning("stopped-application", "stopped_application", description, None, question)
    if ledger.level >= 7:
        description = "The question accepts any prompts of one model, whose application may run."
        case = ledger.answer("named-application", "", description, None, {**question, "model": "polite"})
        yield case
        yield case.but(
            "status-7-other-application",
            "other-question",
            "The question names the model of a revoked application.",
            question={**case.question, "model": "rude"},
        )


def premises(ledger: Ledger) -> Iterator[Case]:
    ledger.approve("stricter-tier")
    ledger.by("owner+reviewer", "model update --model=stricter-tier --risk-tier=medium")
    yield ledger.warning("stricter-tier", "stricter_tier", "The model's new tier requires more than the approval had.")
    approve_with_result(ledger, "scorer")
    ledger.publish("admin+admin2", POLICY.replace("at_least: 0.8", "at_least: 0.85"))
    description = "A new policy has a higher limit, which the version's result still meets."
    yield ledger.answer("premises-hold", "", description, "scorer", {**PRODUCTION, "strict": True})
    ledger.publish("admin+admin2", POLICY.replace("at_least: 0.8", "at_least: 0.95"))
    yield ledger.warning("stricter-policy", "stricter_policy", "The result misses a new policy's limit.", "scorer")


def forged_policies(ledger: Ledger) -> Iterator[Case]:
    description = "Only a forged policy allowed the promotion, which was recorded at level 6."
    if ledger.level == 6:
        yield ledger.warning("forged-policy", "stricter_policy", description, "old-unvoted")
        return
    yield ledger.answer("forged-policy-upgraded", "key_compromised", description, "old-unvoted")
    approve_under_forged_policy(ledger, "admin4", "unvoted", "voted")
    yield ledger.answer("forged-policy", "key_compromised", "Only a forged policy allowed the promotion.", "unvoted")
    yield ledger.answer("honest-policy", "", "The policy was forged, but the honest one allows the promotion.", "voted")


def findings(ledger: Ledger) -> Iterator[Case]:
    """A summary lets a check skip ended findings, and must not hide a later one."""
    ledger.approve("nightly")
    for result in ["failed", "passed"] * 3:
        evaluate(ledger, "nightly", result)
    yield ledger.answer("cleared", "", "A pass cleared each of three failures.", "nightly")
    evaluate(ledger, "nightly", "failed")
    yield ledger.answer("failed", "evaluation_failed", "A new failure follows three cleared ones.", "nightly")
    ledger.by("reviewer", "quarantine --version=nightly/1 --cause=security")
    yield ledger.answer("quarantined", "quarantined", "The failed version is also quarantined.", "nightly")

    ledger.approve("revoked")
    ledger.by(REVIEWERS, "revoke --version=revoked/1 --cause=safety")
    case = ledger.answer("revoked", "revoked", "The approved version was revoked.")
    yield case
    yield from altered_entries(case, "status-7")


def retractions(ledger: Ledger) -> Iterator[Case]:
    ledger.dataset("mistaken")
    for model in "claim-kept", "claim-retracted":
        ledger.approve(model)
        ledger.by("author", f"register --model={model} --version=2 --base=sound-base --trained-on=mistaken {model}")
    ledger.by(REVIEWERS, f"retract --subject=model/claim-retracted/version/2 {STATEMENT}")
    question = {**PRODUCTION, "version": "claim-retracted/2"}
    yield ledger.answer("retracted", "retired", "The question names a retracted version.", "claim-retracted", question)
    ledger.by("steward", "dataset quarantine --dataset=mistaken --cause=privacy")
    yield ledger.answer("claim-kept", "data_quarantined", "A second registration names quarantined training data.")
    yield ledger.answer("claim-retracted", "", "Only a retracted registration names the quarantined data.")


def data(ledger: Ledger) -> Iterator[Case]:
    register_data(ledger, "january", [1, 2])
    register_data(ledger, "february", [2, 3], "--derived-from=january")
    for name, shards in ("exempt", [2, 3, 4]), ("restored", [1, 2, 3]):
        register_data(ledger, name, shards, "--derived-from=february")
        ledger.approve(f"edition-{name}", data=name)
    ledger.by("steward", "dataset withdraw --dataset=january --scope=part --records-count=1")
    ledger.by(REVIEWERS, f"override --subject=dataset/january --for=dataset/february {STATEMENT}")
    yield ledger.answer("edition-exempt", "", "The training data inherit an exemption from a withdrawal.")
    yield ledger.answer("edition-restored", "data_withdrawn", "An edition of exempt data restores the withdrawn file.")

    ledger.publish("admin+admin2", POLICY + PERSONAL_DATA_RULE)
    register_data(ledger, "customers", [5], "--data-class=internal")
    ledger.approve("data-class", data="customers")
    ledger.by(REVIEWERS, f"correct --subject=dataset/customers --data-class=personal {STATEMENT}")
    yield ledger.warning("data-class", "stricter_policy", "The corrected class of the data requires more votes.")
    ledger.publish("admin+admin2", POLICY)


def long_lineage(ledger: Ledger) -> Iterator[Case]:
    parts = [f"part-{number}" for number in range(500)]
    for part in parts:
        ledger.dataset(part)
    register_data(ledger, "mixture", [6], "--derived-from=" + ",".join(parts[:250]))
    ledger.approve("large", data=",".join(["mixture", *parts[250:]]))
    case = ledger.answer("large", "", "The version has more than 256 inputs, and its proof is a large proof.")
    check(len(paper.message(*case.proof.extra)) > 72 * 1024, "the proof is not a large proof")
    yield case


def stops(ledger: Ledger) -> Iterator[Case]:
    ledger.approve("quarantined-again")
    for _ in range(2):
        ledger.by("reviewer", "quarantine --version=quarantined-again/1 --cause=safety")
    again = ledger.answer("quarantined-again", "quarantined", "A reviewer quarantined the version twice.")
    yield again
    yield from altered_entries(again, "status-9")

    ledger.base("doubtful-base")
    ledger.approve("base-quarantined", base="doubtful-base")
    ledger.by("steward", "base status --base=doubtful-base --status=quarantined --cause=safety")
    yield ledger.answer("base-quarantined", "input_quarantined", "One person quarantined the base.")


def rollbacks(ledger: Ledger) -> Iterator[Case]:
    def roll_back(model: str, deployer: str) -> None:
        ledger.approve(model)
        ledger.deploy(model, "east")
        ledger.by(deployer, f"deploy rollback --endpoint=east --from={model}/1 --to=restored/1 --cause=safety")

    ledger.by("admin", "endpoint register --endpoint=east --environment=production --kind=online")
    ledger.by("admin+admin2", "role grant --principal=owner --role=deployer --scope=endpoint/east")
    ledger.approve("restored")
    ledger.deploy("restored", "east")
    roll_back("rolled-back", "deployer")
    yield ledger.answer("rolled-back", "rolled_back", "A deployer of all endpoints rolled the version back for safety.")
    roll_back("scoped", "owner")
    description = "The deployer of one endpoint rolled the version back there for safety."
    here = ledger.answer("rolled-back-here", "rolled_back", description, "scoped", {"endpoint": "east"})
    yield here
    yield from altered_entries(here, "status-9-rollback")
    elsewhere = ledger.warning("rolled-back-elsewhere", "rolled_back", description, "scoped")
    yield elsewhere
    yield elsewhere.but(
        "status-9-rollback-evaded",
        "other-question",
        "The question names the rollback's endpoint, but the proof is for the environment.",
        question=here.question,
    )


def cases(ledger: Ledger, level: int) -> Iterator[Case]:
    ledger.by("admin+admin2", "environment register --environment=production --kind=production")
    ledger.base("sound-base")
    for name in "sound-data", "holdout":
        ledger.dataset(name)
    if level == 9:
        while ledger.level < level:
            ledger.upgrade()
        yield from stops(ledger)
        yield from rollbacks(ledger)
        return
    approve_under_forged_policy(ledger, "admin3", "old-unvoted", "old-voted")
    histories = [forged_policies, endpoints, results, shared_weights, hosted, premises]
    if level == 7:
        ledger.upgrade()
        histories += [findings, retractions, data, long_lineage]
    for history in histories:
        yield from history(ledger)
