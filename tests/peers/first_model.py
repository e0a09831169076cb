#!/usr/bin/env python3
"""Train a LoRA adapter with PEFT, and follow docs/operations/setup.md with it and the real harness.

The first run installs PyTorch and downloads the base model that the page names. FIRST_MODEL_VENV
names an environment that already has the packages. Every command of the page must succeed at once.

    TALLY_BIN_DIR=build/release/bin tests/peers/first_model.py
"""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from peer_cache import python_packages

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parent.parent
PAGE = SOURCE / "docs/operations/setup.md"
PACKAGES = ("accelerate==1.16.0", "lm-eval==0.4.13", "peft==0.22.0", "torch==2.13.0", "transformers==5.27.1")


def main() -> None:
    venv = os.environ.get("FIRST_MODEL_VENV")
    programs = Path(venv, "bin") if venv else python_packages(*PACKAGES)
    page = PAGE.read_text(encoding="utf-8")
    [base] = re.findall(r"^\$ base=(\S+)$", page, re.MULTILINE)
    [rule] = re.findall(r"^```yaml\n(.*?)^```", page, re.MULTILINE | re.DOTALL)
    os.environ.update(
        PATH=f"{programs}{os.pathsep}{os.environ['PATH']}",
        HF_HUB_DISABLE_TELEMETRY="1",
        HF_UPDATE_DOWNLOAD_COUNTS="0",
        HF_DATASETS_OFFLINE="1",
    )
    with tempfile.TemporaryDirectory() as folder:
        for name in ("cluster", "tools"):
            Path(folder, name).symlink_to(SOURCE / name)
        Path(folder, "threshold.yaml").write_text(rule, encoding="utf-8")
        subprocess.run([programs / "python", HERE / "first_model_train.py", base], cwd=folder, check=True)
        story = [sys.executable, SOURCE / "tests/process/test_story.py", "--without=cluster/sample-adapter"]
        subprocess.run([*story, PAGE, folder], check=True)


main()
