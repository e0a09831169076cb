#!/usr/bin/env python3
"""Train a LoRA adapter with PEFT, and take it through the manual with a Hub base and the real harness.

The test types "Approve your first model" of docs/operations/setup.md, and then docs/guides/evaluate.md, on a sandbox.
The first run installs PyTorch and downloads the base model. FIRST_MODEL_VENV
names an environment that already has the packages. Every command of the pages must succeed at once.

    TALLY_BIN_DIR=build/release/bin tests/peers/first_model.py
"""

import os
import shlex
import sys
from pathlib import Path

from peer_cache import HTTPX, python_packages

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from runner.pages import for_sandbox, local_shell, steps_of

HERE = Path(__file__).resolve().parent
DOCS = HERE.parents[1] / "docs"
BASE = "HuggingFaceTB/SmolLM2-135M-Instruct"
HARNESS = (
    f"lm-eval run --model hf --model_args pretrained={BASE},peft=adapter "
    "--include_path tasks --tasks holdout --log_samples --output_path results"
)
# The pages' names and files, and those of the real model. The sandbox already has the former.
REAL = {
    "./base": BASE,
    "tiny-llama": "smollm2",
    "assistant": "helpdesk",
    "live-adapter": "adapter",
    "results.json": "results",
}
PACKAGES = ("accelerate==1.16.0", HTTPX, "lm-eval==0.4.13", "peft==0.22.0", "torch==2.16.0", "transformers==5.27.1")


def real(text: str) -> str:
    for sample, name in REAL.items():
        text = text.replace(sample, name)
    return text


def main() -> None:
    venv = os.environ.get("FIRST_MODEL_VENV")
    programs = Path(venv, "bin") if venv else python_packages(*PACKAGES)
    os.environ.update(
        PATH=f"{programs}{os.pathsep}{os.environ['PATH']}",
        HF_HUB_DISABLE_TELEMETRY="1",
        HF_UPDATE_DOWNLOAD_COUNTS="0",
        HF_DATASETS_OFFLINE="1",
    )
    first = [step for step in steps_of(DOCS / "operations/setup.md") if step.heading == "Approve your first model"]
    with local_shell() as shell:
        shell.type('eval "$(tally sandbox start)"; rm -r adapter')
        shell.type(shlex.join([str(programs / "python"), str(HERE / "first_model_train.py"), BASE]))
        # The last four commands of the first model renew its approval under the threshold.
        for step in for_sandbox([*first, *steps_of(DOCS / "guides/evaluate.md"), *first[-4:]]):
            step.command = HARNESS if step.program == "echo" else real(step.command)
            step.shown = [real(line) for line in step.shown]
            shell.type(f"TALLY_KEY={step.prompt}")
            shell.follow(step)


main()
