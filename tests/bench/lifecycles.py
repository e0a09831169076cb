"""Fills the demo's ledger with the whole lives of model versions, by means of the program `grow`.

Each version has a change request, a run, a registration, two evaluations, a note, a request for approval, a vote and a
promotion. One version in ten is also deployed to a new endpoint and monitored. The versions of a model are spread
over the whole log. Further notes and monitoring reports can make the log longer."""

import json
import math
import sys

from demo_ledger import Ledger
from support import digest, good, model

from filling import FIRST, GROUP, NUMBER, ROOT, VERSION, Event, note

ROLES = {role: role for role in ("author", "evaluator", "approver", "deployer")}
OF_VERSION = 10.5  # records on average
OF_MODEL = 10  # versions, by default
EVENTS_MAX = 16  # of one call of grow
STEP = 2560  # versions between two progress lines
RUN, ENDPOINT = f"model/m{GROUP}/run/{NUMBER}", f"endpoint/e{NUMBER}"
# The positions of the events that later ones name. See tests/support/program/grow.c.
REGISTERED, QUALITY, REQUESTED, GRANTED, PROMOTED, ENDPOINT_REGISTERED, STARTED = 3, 4, 7, 8, 9, 10, 11


def hash_of(position: int) -> str:
    return f"the hash of the event number {position:03}".encode().hex()


def version_name(number: int, versions: int) -> str:
    """The subject of one of so many versions."""
    return f"model/m{int(FIRST) + number % (versions // OF_MODEL)}/version/{int(FIRST) + number}"


def evaluation(category: str) -> Event:
    return {
        "subject": VERSION,
        "evaluation_recorded": {
            "category": "CATEGORY_" + category.upper(),
            "suite": category,
            "suite_digest": digest(category),
            "result": "RESULT_PASSED",
            "manifest_root": ROOT,
            "metrics": [{"name": "score", "value": {"value": 91, "exponent": -2}}],
        },
    }


def training(registrations: dict[str, str]) -> list[tuple[str, Event]]:
    base = {"rel": "REL_BASE", "event_hash": registrations["base/finance-lm-1b"]}
    data = {"rel": "REL_TRAINED_ON", "event_hash": registrations["dataset/loans-2025"]}
    weights = [{"kind": "weights-primary", "digest": NUMBER.encode().hex() + "cd" * 20}]
    change = {"model": f"model/m{GROUP}", "kind": "CHANGE_KIND_RETRAINING", "rationale_digest": digest("why")}
    run = {"method": "METHOD_LORA", "hyper_parameters_digest": digest("parameters")}
    registration: Event = {
        "subject": VERSION,
        "artifacts": [{"role": "adapter", "manifest_root": ROOT, "size": 4096, "file_count": 3, "aliases": weights}],
        "refs": [base],
        "version_registered": {"kind": "VERSION_KIND_ADAPTER", "base_model": "base/finance-lm-1b", "run": NUMBER},
    }
    return [
        ("author", {"subject": f"request/r{NUMBER}", "change_requested": change}),
        ("author", {"subject": RUN, "refs": [base, data], "run_started": run}),
        ("author", {"subject": RUN, "run_completed": {"output_root": ROOT, "effort": {"compute_flop": {"value": 9}}}}),
        ("author", registration),
        ("evaluator", evaluation("quality")),
        ("evaluator", evaluation("safety")),
        ("author", note(VERSION)),
    ]


def approval(policy: str) -> list[tuple[str, Event]]:
    terms: Event = {
        "environment": "production",
        "manifest_root": ROOT,
        "from_stage": "registered",
        "to_stage": "approved",
        "policy_digest": policy,
    }
    answer = terms | {"request": hash_of(REQUESTED)}
    promotion = answer | {"approvals": [hash_of(GRANTED)]}
    return [
        ("author", {"subject": VERSION, "approval_requested": terms | {"evidence": [hash_of(QUALITY)]}}),
        ("approver", {"subject": VERSION, "approval_granted": answer}),
        ("deployer", {"subject": VERSION, "expected_head": hash_of(REGISTERED), "stage_transitioned": promotion}),
    ]


def deployment() -> list[tuple[str, Event]]:
    named: Event = {"deployment": "first", "manifest_root": ROOT}
    start = named | {"version": VERSION, "transition": hash_of(PROMOTED)}
    period = {"manifest_root": ROOT, "from_ms": 1, "to_ms": 2, "report_digest": digest("report")}
    report = period | {"kind": "MONITORING_KIND_QUALITY", "outcome": "MONITORING_OUTCOME_WITHIN"}
    events: list[Event] = [
        {"endpoint_registered": {"environment": "production", "kind": "ENDPOINT_KIND_ONLINE"}},
        {"expected_head": hash_of(ENDPOINT_REGISTERED), "deployment_started": start},
        {"expected_head": hash_of(STARTED), "deployment_activated": named},
        {"monitoring_reported": report},
    ]
    people = ("admin", "deployer", "deployer", "deployer")
    return [(who, event | {"subject": ENDPOINT}) for who, event in zip(people, events, strict=True)]


def grow(ledger: Ledger, numbers: range, models: int, events: list[tuple[str, Event]]) -> None:
    ledger_id = json.loads(ledger.tally("cluster status", "--json"))["ledger_id"]
    words = [word for who, event in events for word in (f"--key={ledger.keys / who}", json.dumps(event))]
    cluster = ledger.env["TALLY_CA"], ledger.env["TALLY_CLUSTER"]
    key = ledger.keys / "author"
    good("grow", key, ledger_id, *cluster, numbers.start, len(numbers), f"--groups={models}", *words, timeout=3600)


def pad(ledger: Ledger, numbers: range, models: int, event: tuple[str, Event], copies: int) -> None:
    for done in range(0, copies, EVENTS_MAX):
        grow(ledger, numbers, models, [event] * min(EVENTS_MAX, copies - done))


def fill(ledger: Ledger, versions: int, models: int, records: int) -> None:
    """The ledger must have the principals in ROLES and the demo's history."""
    ledger.publish()
    rows = json.loads(ledger.tally("report changes", "--json"))["rows"]
    registrations = {row["subject"]: row["event_hash"] for row in reversed(rows)}
    policy = next(row["details"]["policy_digest"] for row in rows if row["event"] == "stage.transitioned")
    life = training(registrations) + approval(policy)
    further = max(0, math.ceil(records / versions - OF_VERSION - 0.01))  # records for each version
    grow(ledger, range(models), models, [("author", model("m" + GROUP))])
    for first in range(0, versions, STEP):
        numbers = range(first, min(first + STEP, versions))
        deployed = len(numbers) // 10
        grow(ledger, numbers[:deployed], models, life + deployment())
        grow(ledger, numbers[deployed:], models, life)
        pad(ledger, numbers, models, ("author", note(VERSION)), further - further // 2)
        pad(ledger, numbers[:deployed], models, deployment()[-1], further // 2 * 10)
        print(f"{numbers.stop:,} of {versions:,} versions", file=sys.stderr, flush=True)
