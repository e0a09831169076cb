"""The part of a released ledger that needs feature level 8, and its evidence packs of edition 7.

It continues level_7.py. It leaves drafts that only the release's marks make late, and a data set that only the
release's attestation keeps from a promotion."""

import json
import pathlib

from support import check, good, run

import history
from level_6 import promote, register_data

ADMINS, PRODUCTION, DENIED = "admin+admin2", "--environment=production", 16
RULES = """
  - id: 1900
    require: data_checked
    events: [stage.transitioned]
    subjects: [model/checked, model/unchecked]
    clauses:
      - input_evidence: {of: data, kind: data_quality, by: [evaluator]}
  - id: 1901
    require: personal_data_approved_by_two
    events: [stage.transitioned]
    subjects: [model/declared, model/undeclared]
    data_classes: [personal]
    clauses:
      - approvals: {role: [approver], count: 2}
"""
# The arguments of `tally check` and `tally verify`, and their exit status, by the name of the status proof.
ANSWERS = {
    "late-pass": (f"{PRODUCTION} late-pass", history.FAILED),
    "overtaken": (f"{PRODUCTION} overtaken", history.REVOKED),
    "named-author": (f"{PRODUCTION} named-author", history.FAILED),
    "independent": (f"{PRODUCTION} independent", history.YES),
    "checked": (f"{PRODUCTION} --strict checked", history.YES),
    "declared": (f"{PRODUCTION} --strict declared", history.YES),
    "undeclared": (f"{PRODUCTION} --strict undeclared", history.WARNING),
}
PACKS = "late-pass", "named-author", "checked"
GRANT = "role grant --principal=steward --role=operator"


def exists() -> bool:
    """Return whether the release in this folder had level 8."""
    return pathlib.Path("late-pass").exists()


def result(model: str, verdict: str) -> str:
    return f"evaluate --version={model}/1 --category=safety --suite=harm --tests=test-split --result={verdict}"


def draft(ledger: history.Recorder, roles: str, line: str, file: str) -> None:
    pathlib.Path(file).write_text(good("tally", *line.split(), "--draft", *ledger.signers(roles)).out)


def deny(ledger: history.Recorder, roles: str, line: str, rule: str) -> None:
    """Record a denial by this rule."""
    denied = run("tally", *line.split(), "--record-denial", "--ack=committed", *ledger.signers(roles))
    check(denied.status == DENIED and rule in denied.text, f"{rule} does not deny {line}:\n{denied.text}")


def write_adapter(name: str) -> None:
    history.write_weights(name, "adapter_", {"peft_type": "LORA", "r": 2}, ["q.lora_A.weight", "q.lora_B.weight"])


def record_late_events(ledger: history.Recorder) -> None:
    """A pass and a grant cannot undo a later restriction, but a revocation survives a later change."""
    for model in "late-pass", "overtaken":
        ledger.approve(model)
    for when in "sent", "waiting":
        draft(ledger, "evaluator", result("late-pass", "passed"), f"{when}-pass.json")
        draft(ledger, ADMINS, GRANT, f"{when}-grant.json")
    draft(ledger, "reviewer+reviewer2", "revoke --version=overtaken/1 --cause=safety", "revocation.json")
    ledger.by("evaluator", result("late-pass", "failed"))
    ledger.by(ADMINS, GRANT)
    ledger.by(ADMINS, GRANT.replace("grant", "revoke"))
    ledger.by("reviewer", "quarantine --version=overtaken/1 --cause=security")
    deny_drafts(ledger, "sent")
    ledger.by("reviewer+reviewer2", "append revocation.json")


def deny_drafts(ledger: history.Recorder, when: str) -> None:
    deny(ledger, "evaluator", f"append {when}-pass.json", "late_event")
    deny(ledger, ADMINS, f"append {when}-grant.json", "late_event")


def record_authors(ledger: history.Recorder) -> None:
    """The validator's pass clears the evaluator's failure, unless the version's run names the validator."""
    write_adapter("named-author")
    ledger.by("author", "model create --model=named-author --owner=author --risk-tier=low")
    inputs, its_run = "--base=sound-base --trained-on=sound-data", "--run=named-author/r1"
    settings = "--method=lora --hyper-parameters=named-author/adapter_config.json"
    ledger.by("author", f"run start {its_run} {inputs} {settings} --authors=validator")
    ledger.by("author", f"run complete {its_run} --output-root=named-author --flop=1e9")
    ledger.by("author", f"register named-author/1 --run=r1 {inputs} --authors=steward named-author")
    promote(ledger, "named-author/1")
    ledger.approve("independent")
    for model in "named-author", "independent":
        ledger.by("evaluator", result(model, "failed"))
        ledger.by("reviewer", result(model, "passed"))


def record_sources(ledger: history.Recorder) -> None:
    """Two merges have public data, but the source of one declares no data, so its class is unknown."""
    register_data(ledger, "open-data", [20], "--data-class=public")
    for model, data in ("declared", "--trained-on=open-data"), ("undeclared", ""):
        write_adapter(model + "-source")
        write_adapter(model)
        ledger.by("author", f"model create --model={model} --owner=author --risk-tier=low")
        ledger.by("author", f"register {model}/1 --base=sound-base {data} {model}-source")
        ledger.by("author", f"register {model}/2 --merges={model}/1 --trained-on=open-data {model}")
        promote(ledger, f"{model}/2")


def attest(ledger: history.Recorder, data: str, status: str, options: str = "") -> None:
    """Record a check of the data set from dbt's results."""
    metadata = {"dbt_version": "1.11.0", "dbt_schema_version": "https://schemas.getdbt.com/dbt/run-results/v6.json"}
    results = [{"unique_id": "test.rows.not_null", "status": status}]
    file = pathlib.Path(f"dbt-{status}.json")
    file.write_text(json.dumps({"metadata": metadata, "args": {"which": "test"}, "results": results}))
    ledger.by("evaluator", f"attest --subject=dataset/{data} --check=dbt {options} {file}")


def publish(ledger: history.Recorder, file: str) -> None:
    ledger.by(ADMINS, f"policy publish --policy=default --file={file}")


def record_input_evidence(ledger: history.Recorder) -> None:
    """A failed check of the data prevents a promotion, but ends no approval."""
    pathlib.Path("level-8.yaml").write_text(pathlib.Path("policy.yaml").read_text() + RULES)
    publish(ledger, "level-8.yaml")
    for data, shard in ("clean-rows", 21), ("faulty-rows", 22), ("spare-rows", 23):
        register_data(ledger, data, [shard])
        attest(ledger, data, "pass")
    attest(ledger, "faulty-rows", "fail")
    ledger.approve("checked", data="clean-rows")
    attest(ledger, "clean-rows", "fail")
    ledger.register("unchecked", data="faulty-rows")
    deny_promotion(ledger)


def deny_promotion(ledger: history.Recorder) -> None:
    ledger.by("author", f"request --version=unchecked/1 {PRODUCTION}")
    ledger.by("approver", "approve --version=unchecked/1")
    deny(ledger, "deployer", f"promote --version=unchecked/1 {PRODUCTION}", "data_checked")
    ledger.by("author", "withdraw --version=unchecked/1")


def record_gates(ledger: history.Recorder) -> None:
    """Each mode has a replica, and the one that only reports serves a failed version."""
    ledger.by("admin", "endpoint register --endpoint=gated --environment=production --kind=online")
    ledger.deploy("checked", "gated")
    for mode, model in ("enforce", "checked"), ("fail-open", "checked"), ("report", "late-pass"):
        gate = f"--replica={mode} --gate-mode={mode} --renew-within=1h"
        ledger.by("deployer", f"observe --endpoint=gated --method=files --root={model} {gate}")


def record(ledger: history.Recorder) -> None:
    """Record the events, and write a status proof of each answer and the packs. The policy with RULES remains."""
    record_late_events(ledger)
    record_authors(ledger)
    record_sources(ledger)
    record_input_evidence(ledger)
    record_gates(ledger)
    check_answers(write=True)
    for model in PACKS:
        good("tally", "report", "pack", f"--version={model}/1", f"--out=evidence-{model}")


def check_answers(changed: dict[str, int] | None = None, *, write: bool = False) -> None:
    """Ask the running ledger. `changed` replaces exit statuses. With `write`, keep each status proof."""
    for name, (arguments, status) in ANSWERS.items():
        answer = run("tally", "check", *arguments.split(), *([f"--out=level-8-{name}.status"] if write else []))
        expected = (changed or {}).get(name, status)
        check(answer.status == expected, f"tally check {arguments}: exit status {answer.status}\n{answer.text}")


def go_on(ledger: history.Recorder) -> None:
    """The marks, authors and attestations that the release left must decide new events."""
    publish(ledger, "level-8.yaml")
    deny_drafts(ledger, "waiting")
    ledger.by("reviewer", result("named-author", "passed"))
    deny_promotion(ledger)
    check_answers()

    write_adapter("spare")
    ledger.by("author", "register checked/2 --base=sound-base --trained-on=spare-rows spare")
    promote(ledger, "checked/2")
    attest(ledger, "faulty-rows", "pass", "--ran-again")
    promote(ledger, "unchecked/1")
    for model in "late-pass", "named-author":
        ledger.by("evaluator", result(model, "passed"))
    check_answers({"late-pass": history.YES, "named-author": history.YES})


def questions() -> list[str]:
    """Return commands whose output later builds must repeat."""
    return [
        f"tally verify level-8-{name}.status --max-age=36500d {words} --json" for name, (words, _) in ANSWERS.items()
    ]
