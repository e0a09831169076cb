"""Runs the examples of the README, the tutorial and the Python guide, in order, on a sandbox.

This test's environment replaces the `pip install` of each page. tests/process/docs/test_demo.py
runs the README's `cluster/demo`, which is slow.
"""

import os
import re
import sys
from pathlib import Path

import pytest
from runner.pages import local_shell
from support import SOURCE, good


@pytest.mark.parametrize("page", ["README.md", "docs/tutorial.md"])
def test_the_examples_print_what_the_page_shows(page, monkeypatch):
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    good(Path(SOURCE, "tests/process/test_story.py"), "--without=cluster/demo", Path(SOURCE, page))


TRANSFORMERS = """
from pathlib import Path
from types import SimpleNamespace

TrainerCallback = object


class Trainer:
    def __init__(self, *_, callbacks):
        self.callbacks = callbacks

    def train(self):
        args = SimpleNamespace(output_dir="checkpoints", seed=42, to_json_string=lambda: "{}")
        state = SimpleNamespace(is_world_process_zero=True, total_flos=1e12)
        for callback in self.callbacks:
            callback.on_train_begin(args, state, None)

    def save_model(self, folder):
        weights = Path(folder, "adapter_model.safetensors")
        weights.write_bytes(weights.read_bytes()[:-4] + bytes([1, 2, 3, 4]))
"""


def blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", page, re.MULTILINE | re.DOTALL)


def test_the_python_guide_runs_as_one_program(monkeypatch):
    """A small module stands in for Transformers, which test_trainer.py uses itself."""
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    page = Path(SOURCE, "docs/guides/python.md").read_text()
    with local_shell() as shell:
        for command in "".join(blocks(page, "sh")).splitlines():
            if not command.startswith("pip install"):
                shell.type(command)
        folder = Path(shell.type("pwd").strip())
        (folder / "guide.py").write_text("\n".join(blocks(page, "python")))
        (folder / "transformers.py").write_text(TRANSFORMERS)
        shell.type("echo 1,yes >loans.csv && tally dataset register loans loans.csv")
        printed = shell.type("python3 guide.py")
        loaded = re.findall(r"^load (.*)", printed, re.MULTILINE)
        assert [Path(path).name for path in loaded] == ["approved", "adapter on base"]
        shell.type("tally verify scorer-1.tlog-proof")
        shell.type("tally check --environment=production approved")
        assert "scorer/version/7" in shell.type("tally report derived dataset/loans --csv")
