#!/usr/bin/env python3
"""Goal: the phrases that released clients search for, or that `--once` compares, never change.

Method: a history runs against today's node and server, and a relay keeps what the node sends. Each pattern below is a
search of a release up to 0.7.0, and must match what was sent in its step. Do not adapt a pattern to a new text; restore
the text. node/test_outages.py pins the message of a node that cannot check a certificate.
"""

import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.mock_node import Message, decode, forward, responder
from runner.wording_history import Sandbox, Step, steps
from support import BIN, check

DENIED, SIGNERS, DENIALS_MAX = 16, 25, 64
MOMENT = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d"

# For the label of a step, the patterns of which each must match one whole text of the node, or a part of it.
OF_NODES = {
    # The gates decide by this whether a no is a stop.
    "withdrawn": [r"not approved for this environment: the approval of \S+ was withdrawn \(record \d+"],
    # The command and the console link to a cause, and show its time.
    "quarantined": [r" \(record \d+[,)]"],
    "revoked": [r" \(record \d+[,)]"],
    "input_revoked": [r" \(record \d+[,)]"],
    "data_withdrawn": [r" \(record \d+[,)]"],
    "evaluation_failed": [r" \(record \d+[,)]"],
    "expired": [rf"expired at {MOMENT} UTC$"],
    "grace": [MOMENT],
    "other_name": [r", about model/scorer/version/17\)"],
    "runs_on": [r"; this version runs on model/old/version/9$"],
    # The MLflow plugin tells this from an unregistered environment.
    "unregistered": [r"model/scorer/version/99 is not registered"],
    # `--once`, `evaluate`, `monitor` and Go decide by these whether a result is a failure.
    "miss": [r"as a failed evaluation"],
    "relative_miss": [r"misses a threshold of a current approval.*as a failed evaluation"],
    "denied_miss": [r"(^|; )if it is allowed.*as a failed evaluation"],
    "breach": [r"counts this report as"],
    # `register` decides by this whether it may add a link, and the console how grave a remark is.
    "links": [r"^the event changes "],
    "changed_input": [r"^\S+ is approved for \S+, and .*may not run there"],
    "ended_request": [r"^(after this event,|the event [a-z ]+) the open request of "],
    # The command and the console take a denial apart.
    "unpermitted": [r"(^|; )[^ ;]+ would permit it with an actor with role "],
    "threshold": [r"(^|; )assistant_good_enough: in suite "],
    "class": [r"(^|; )no_personal_data applies because "],
    "emergency": [r"^the emergency"],
    # Reviews and lists classify the requirements.
    "request": [r"^the policy still requires "],
    "no_request": [r"^there is no approval request$"],
    "finding": [r"^no finding against"],
    "demands": [
        r"^\d+ approvals? ",
        r"^1 of 2 found$",
        r"^the approval to expire after 12m",
        r"^the rules of the risk tier low$",
        r"^attention to the warning incident: ",
    ],
}
# For the model that a report names, the signed field `measured_model` of an evaluation of scorer/19.
MEASURED_MODELS = {
    "scorer/16": "scorer/16 (warning: the name of version 16, not of this version)",
    "v18": "v18 (warning: the weights of version 18, not of this version)",
    "v1": "v1 (warning: a folder with other weights than this version)",
    "tiny-llama": "tiny-llama (warning: the name of the base, not of this version)",
}
missing: list[str] = []


def texts_in(message: Message) -> Iterator[str]:
    """Yield each field that could be a text, at any depth. Without the schema, a text may also pass for a message."""
    for values in message.values():
        for value in values if isinstance(values, list) else [values]:
            if isinstance(value, bytes):
                yield value.decode(errors="replace")
                yield from texts_in(decode(value))


def relayed(sandbox: Sandbox, step: Step) -> list[str]:
    """Play a step, and return the texts that the node has sent."""
    responses: list[Message] = []

    def relay(request: Message) -> Message:
        responses.append(response := forward(sandbox.variables["TALLY_CLUSTER"], request))
        return response

    with responder(relay) as url:
        result = sandbox.play(step, TALLY_CLUSTER=url, TALLY_CA=None)
    check(result.status == step.status, f"{step.line}: status {result.status}\n{result.text}")
    return [text for response in responses for text in texts_in(response)]


def expect(texts: list[str], pattern: str, where: str) -> None:
    sentences = sorted({text for text in texts if " " in text and text.isprintable() and text.isascii()})
    if not any(re.search(pattern, text) for text in sentences):
        missing.append(f"{where}: nothing matches {pattern!r} in {sentences}")


def the_history(sandbox: Sandbox) -> None:
    unplayed = {*OF_NODES, "http_miss"} - {step.label for step in steps()}
    check(not unplayed, f"the history has no steps with the labels {unplayed}")
    for step in steps():
        if step.label in OF_NODES:
            texts = relayed(sandbox, step)
            for pattern in OF_NODES[step.label]:
                expect(texts, pattern, step.line)
            continue
        result = sandbox.play(step)
        check(result.status == step.status, f"{step.line}: status {result.status}\n{result.text}")
        if step.label == "http_miss":  # Go reads the server's copy
            expect([result.json()["expected"]["why"]], "as a failed evaluation", step.line)


def refused_signers(sandbox: Sandbox) -> None:
    """The command chooses its advice by the id of an unknown key, and by the words for the limit on denials."""
    create = "model create refused --owner=alice --risk-tier=low --record-denial --ack=committed"
    sandbox.tally("keygen --name=emil --out=emil")
    key_id = sandbox.tally("key show emil.pub --json").json()["key_id"]
    expect(relayed(sandbox, Step("", 18, f"{create} --key=emil")), key_id, "an unknown key")
    for _ in range(DENIALS_MAX):  # dora's key is revoked
        result = sandbox.tally(f"{create} --key=dora")
        check(result.status == DENIED, result.text)
    expect(relayed(sandbox, Step("", SIGNERS, f"{create} --key=dora")), "recorded denials", "the limit on denials")


def a_document_out_of_scope(sandbox: Sandbox) -> None:
    """The command blames a node for a refusal, unless it has these words."""
    digest = sandbox.events("--type=monitoring.reported")[0]["event"]["event"]["monitoring_reported"]["report_digest"]
    token = sandbox.tally("gateway token other --tokens=tokens --access=full --scope=model/slow").out.strip()
    refusal = sandbox.request("GET", f"/v1/documents/{digest}", token=token)
    expect([refusal.json()["detail"]], "outside the scope", "a document of another team")


def recorded_phrases(sandbox: Sandbox) -> None:
    """A changed phrase would make `--once` take a repeated result for a new one, and hide a warning from reviews."""
    sample = json.loads((sandbox.folder / "passing.json").read_text())
    harness = {"results": {"sums": {"acc": 0.9}}, "versions": {"sums": 0}}
    reports = [(sample | {"model": name}, measured) for name, measured in MEASURED_MODELS.items()]
    reports.append(
        (
            harness | {"config": {"model": "hf", "model_args": "pretrained=other", "num_fewshot": 0, "limit": None}},
            "other (warning: the report names no adapter, but this version is one)",
        )
    )
    for report, measured in reports:
        (sandbox.folder / "report.json").write_text(json.dumps(report))
        result = sandbox.tally("evaluate scorer/19 --category=quality --report=report.json --once")
        check(result.status == 0, result.text)
        recorded = sandbox.events("--type=evaluation.recorded")[-1]["event"]["event"]["evaluation_recorded"]
        if recorded.get("measured_model") != measured:
            missing.append(f"{measured!r} was recorded as {recorded.get('measured_model')!r}")


def main() -> None:
    with Sandbox(Path(BIN)) as sandbox:
        sandbox.start()
        the_history(sandbox)
        refused_signers(sandbox)
        a_document_out_of_scope(sandbox)
        recorded_phrases(sandbox)
    check(not missing, "\n".join(missing))


main()
