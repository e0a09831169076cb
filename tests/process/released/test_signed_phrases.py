#!/usr/bin/env python3
"""Goal: the phrases that a client writes into a signed field never change.

Method: reports that name another model are recorded. A changed phrase would make `--once` take a repeated result for a
new one, and hide a warning from reviews. Do not adapt a phrase here to a new text; restore the text.
"""

import json
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.wording_history import Sandbox, steps
from support import BIN, check

# For the model that a report names, the signed field `measured_model` of an evaluation of scorer/19.
MEASURED_MODELS = {
    "scorer/16": "scorer/16 (warning: the name of version 16, not of this version)",
    "v18": "v18 (warning: the weights of version 18, not of this version)",
    "v1": "v1 (warning: a folder with other weights than this version)",
    "tiny-llama": "tiny-llama (warning: the name of the base, not of this version)",
}


def recorded_phrases(sandbox: Sandbox) -> None:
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
        check(recorded.get("measured_model") == measured, f"{measured!r} was recorded as {recorded}")


def main() -> None:
    with Sandbox(Path(BIN)) as sandbox:
        sandbox.start()
        for step in steps():
            result = sandbox.play(step)
            check(result.status == step.status, f"{step.line}: status {result.status}\n{result.text}")
        recorded_phrases(sandbox)


main()
