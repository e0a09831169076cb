"""Every stop, which is an event that takes a permission away, on the ledger of everything.py.

Each stop states its effect as conditions, which must be false before it and true after it.
"""

import json
import os
import shlex
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from runner.everything import CASES, PRODUCTION, ask, by, records, signed, subject, tally, write
from runner.everything_reads import warning_types
from support import check, run

Condition = Callable[[], bool]
NOT_FOUND, DENIED, BLOCKED, UNSIGNED, REFUSED = 7, 16, 22, 25, 32
ADMINS = "admin+admin2"
NOTE = "annotate --subject=model/zoo --kind=note --file=note.txt"


def no(name: str, reason: str) -> Condition:
    """The answer for a case is no, for this reason."""
    return lambda: bool(ask(name)["reason"] == reason)


def warned(name: str, warning: str) -> Condition:
    """The answer for a case has a warning, for which a strict gate refuses it."""
    return lambda: warning in warning_types(ask(name))


def denied(people: str, line: str, status: int = DENIED) -> Condition:
    """These people cannot record an event, and its dry run exits with this status."""
    return lambda: run("tally", *shlex.split(f"{line} {signed(people)} --dry-run")).status == status


def gone(name: str, how: str, place: str) -> Condition:
    """A case is not serving in this way at an endpoint or an alias."""
    return lambda: not any(key[:3] == (subject(name), how, place) for key in serving())


def unreadable(certificate: str) -> Condition:
    """The node refuses a check with this reader certificate, or with none."""
    setting = f"TALLY_CERT={certificate}" if certificate else "--unset=TALLY_CERT"
    return lambda: run("env", setting, "tally", "check", PRODUCTION, "adapter").status == REFUSED


@dataclass(frozen=True)
class Stop:
    """A command, the event that it records, and its effect."""

    command: str
    event: str
    people: str
    arguments: str
    effect: tuple[Condition, ...]


def stop(command: str, event: str, people: str, arguments: str, *effect: Condition) -> Stop:
    """Return a row of the tables below."""
    return Stop(command, event, people, arguments, effect)


# fmt: off
STOPS = [
    # ---- versions and their inputs
    stop("revoke", "version.revoked", "bob+carol", "--version=zoo/whole --cause=safety --comment=Unsafe.",
         no("whole", "revoked"), no("prompts", "input_revoked")),
    stop("quarantine", "version.quarantined", "bob", "--version=zoo/help --cause=security --comment=Suspect.",
         no("help", "quarantined")),
    stop("dataset quarantine", "dataset.quarantined", "author", "--dataset=forum --cause=privacy",
         no("leaked", "data_quarantined")),
    stop("dataset withdraw", "dataset.consent_withdrawn", "author", "--dataset=tickets --scope=part --records-count=1",
         warned("riskier", "data_withdrawal"),
         denied("author", "run start --run=zoo/new --base=sound --trained-on=tickets --method=lora "
                          "--hyper-parameters=note.txt")),
    stop("evaluate", "evaluation.recorded", "evaluator",
         "--version=zoo/incident --category=safety --suite=refusal --tests=holdout --result=failed",
         no("incident", "evaluation_failed")),
    stop("evaluate retract", "evaluation.retracted", "evaluator",
         "--version=tested/tested --suite=holdout --cause=mistake", no("tested", "evidence_retracted")),
    stop("append", "attestation.retracted", "evaluator", "retraction.json", no("attested", "evidence_retracted")),
    stop("retire", "version.retired", "author", "--version=zoo/undigested --cause=age", no("undigested", "retired")),
    stop("deprecate", "version.deprecated", "author", "--version=zoo/outside --cause=age",
         warned("outside", "deprecated")),
    stop("model archive", "model.archived", "author", "--model=stale --cause=risk", warned("stale", "model_archived"),
         denied("deployer", "deploy start --endpoint=chat --version=stale/stale")),
    # ---- approvals
    stop("withdraw", "approval.withdrawn", "bob", f"--version=zoo/reused {PRODUCTION} --approval",
         no("reused", "not_approved")),
    stop("withdraw", "approval.withdrawn", "author", f"--version=zoo/bare {PRODUCTION}",
         denied("bob", "approve --version=zoo/bare", NOT_FOUND)),
    stop("reject", "approval.rejected", "carol", "--version=zoo/waiting --cause=quality",
         denied("bob", "approve --version=zoo/waiting", NOT_FOUND)),
    stop("recipe withdraw", "recipe.withdrawn", "bob", "--recipe=automatic", warned("automatic", "recipe_withdrawn")),
    # ---- warnings
    stop("incident open", "incident.opened", "deployer",
         f"--incident=leak --severity=high --kind=privacy --about={subject('chat')}", warned("chat", "incident")),
    stop("monitor", "monitoring.reported", "deployer",
         "--endpoint=chat --kind=safety --outcome=breach --from=2020-01-01 --report=note.txt",
         warned("chat", "monitoring_breach")),
    stop("assess", "risk.assessed", "evaluator",
         "--version=zoo/mail --tier=high --substantial-modification=no --report=note.txt",
         warned("mail", "stricter_tier")),
    stop("model update", "model.updated", "author+bob", "--model=customer-1 --risk-tier=high",
         warned("automatic", "stricter_tier")),
    # ---- deployments
    stop("deploy fail", "deployment.failed", "deployer", "--endpoint=mail --cause=safety",
         gone("chat", "rollout", "endpoint/mail")),
    stop("deploy rollback", "deployment.rolled_back", "deployer", "--endpoint=spare --to=zoo/returned --cause=health",
         gone("adapter", "live", "endpoint/spare")),
    stop("deploy retire", "deployment.retired", "deployer", "--endpoint=fleet --version=zoo/breach",
         gone("breach", "live", "endpoint/fleet")),
    stop("alias remove", "alias.removed", "deployer", f"--model=zoo --alias=rejected {PRODUCTION}",
         gone("rejected", "alias", "rejected")),
    stop("breakglass close", "breakglass.closed", "deployer", "--incident=outage",
         denied("deployer", "quarantine --version=zoo/adapter --cause=safety --emergency=outage")),
    stop("hold place", "hold.placed", "auditor", "--hold=case --scope=model/zoo --authority=court --order=note.txt",
         denied("author+bob+auditor", f"erase execute --subject={subject('bare')} --method=destroyed")),
    # ---- people, keys and the policy
    stop("key revoke", "key.revoked", ADMINS, "--principal=trudy --public-key=keys/trudy.pub --compromised-since=1",
         no("voted", "key_compromised")),
    stop("key revoke", "key.revoked", "admin", "--principal=evaluator --public-key=keys/evaluator.pub",
         denied("evaluator", NOTE)),
    stop("key rotate", "key.rotated", "auditor", "--principal=auditor --public-key=keys/successor.pub",
         denied("auditor", NOTE)),
    stop("delegation revoke", "delegation.revoked", "author", "--principal=trainer",
         denied("trainer", "model create --model=customer-3 --owner=author --risk-tier=low")),
    stop("principal suspend", "principal.suspended", ADMINS, "--principal=outsider --cause=misuse",
         denied("outsider", NOTE)),
    stop("role revoke", "role.revoked", ADMINS, "--principal=carol --role=approver", denied("carol", NOTE)),
    stop("root rotate", "root.rotated", "root+new-root", "--ledger=demo --keys=keys/new-root.pub --threshold=1",
         denied("root", "principal register --principal=new --kind=human --as-root", UNSIGNED)),
    stop("policy publish", "policy.published", ADMINS, "--policy=pipeline --file=forbidding.yaml",
         denied("author", "code register --code=new holdout")),
]
BASE_REVOCATION = stop("base status", "base_model.status", "author+admin", "--base=mini --status=revoked --comment=No.",
                       no("chat", "input_revoked"), no("mail", "input_revoked"))
RESTRICTION = stop("reader restrict", "reading.changed", ADMINS, "", unreadable(""))
READER_REVOCATION = stop("reader revoke", "reader.revoked", "admin", "gate", unreadable("gate.pem"))
# fmt: on
ALL_STOPS = [*STOPS, BASE_REVOCATION, RESTRICTION, READER_REVOCATION]


def place_of(item: dict[str, Any]) -> tuple[str, ...]:
    """Return what identifies an item of `tally status` or of the effects."""
    return item["version"], item["how"], item["endpoint"] or item["alias"], item["replica"]


def serving() -> dict[tuple[str, ...], str]:
    """Return the reason for a no, or "", of everything that is serving."""
    result = run("tally", "status", "--json")
    check(result.out, "tally status: " + result.text)
    return {place_of(item): item["reason"] for item in result.json()["serving"]}


def record(one: Stop, before: dict[tuple[str, ...], str]) -> dict[tuple[str, ...], str]:
    """Record a stop, whose stated effects must lead from `before` to what is serving afterwards. Return that."""
    line = f"{one.command} {one.arguments}"
    check(not any(condition() for condition in one.effect), f"{line}: an effect holds before the stop")
    if one is not READER_REVOCATION:  # it has no dry run
        text = tally(f"{line} {signed(one.people)} --dry-run").text
        check("allowed" in text and "unknown" not in text, f"{line} --dry-run:\n{text}")
    result = by(one.people, line)
    check(all(condition() for condition in one.effect), f"{line} has no effect")
    recorded = records(f"--type={one.event} --from={result.get('index', 0)}")  # those of readers occur only once
    check([item["event"]["decision"]["verdict"] for item in recorded] == ["VERDICT_ALLOW"], f"{line}: {recorded}")
    if one in (RESTRICTION, READER_REVOCATION):  # they state no effects
        return before

    check(result["effects"]["complete"], f"{line}: the effects are incomplete: {result}")
    stated = before | {place_of(item): item["after"] and item["after"]["reason"] for item in result["effects"]["items"]}
    after = serving()
    wrong = {key for key in stated | after if stated.get(key) != after.get(key) and (key in before or after.get(key))}
    check(not wrong, f"{line}: the effects and `tally status` differ in {wrong}")
    return after


def prepare() -> None:
    """Write the files that the stops name."""
    attestation, _truncated = records("--type=attestation.attached")
    refs = [{"rel": "REL_CORRECTS", "event_hash": attestation["event"]["event_hash"]}]
    retraction = {"attestation_retracted": {"cause": "RETRACTION_CAUSE_MISTAKE"}}
    write("retraction.json", json.dumps({"subject": subject("attested"), "refs": refs} | retraction))
    policy = Path("policy.yaml").read_text(encoding="utf-8")
    write("forbidding.yaml", policy + "  - {id: 3950, forbid: new_code, events: [code.registered]}\n")
    tally("keygen --name=auditor --out=keys/successor")
    tally("keygen --name=root --out=keys/new-root")


def stop_artifacts_and_people() -> None:
    """Record every stop except those of readers. The last one must also end the watches of two hosted models."""
    prepare()
    state = serving()
    for one in STOPS:
        state = record(one, state)
    commands = [["tally", "check", "--watch", PRODUCTION, *CASES[name].question.split()] for name in ("chat", "mail")]
    watches = [subprocess.Popen(one, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) for one in commands]
    try:
        check(all(one.stdout and one.stdout.readline().startswith("yes") for one in watches), "a watch has no yes")
        record(BASE_REVOCATION, state)
        check([one.wait(60) for one in watches] == [BLOCKED, BLOCKED], "a watch did not end with the revocation")
    finally:
        for one in watches:
            one.kill()
            one.communicate()


def stop_readers() -> None:
    """Restrict reading, and revoke a reader."""
    os.environ["TALLY_CERT"] = "admin.pem"
    for one in RESTRICTION, READER_REVOCATION:
        record(one, {})
