#!/usr/bin/env python3
"""Goal: with the commands of docs/guides/conversions.md, a withdrawal of data stops every form of a model and no
neighbour. Method: small files stand in for the tools' output; peers/conversions.py uses the real tools."""

import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from model_formats import adapter, gguf, ollama, whole
from runner.conversions import follow_guide
from runner.pages import local_shell


def with_small_files(command: str) -> str:
    """Write what the command's tool would write, and return the rest of the command."""
    match command.split():
        case ["python3", "train.py", _, folder]:
            adapter(folder, base="smollm2")
            Path(folder, "README.md").write_text("The template of PEFT")
        case ["python3", "merge.py", _, folder]:
            whole(folder)
        case ["convert_hf_to_gguf.py", *_, file]:
            gguf(file, "full")
        case ["llama-quantize", _, file, *_]:
            gguf(file, "quantised")
        case [*_, "ollama", "create", name]:
            ollama(name, model=f"{name}-q8.gguf")
        case _:
            return command
    return "true"


with local_shell() as shell:
    shell.type('eval "$(tally sandbox start)"; export OLLAMA_MODELS=$PWD/ollama')
    os.chdir(shell.type("pwd").strip())
    whole("smollm2")
    for file in "train.py", "tickets.csv", "leads.csv":
        Path(file).write_text(f"The content of {file}\n")
    follow_guide(shell, with_small_files)
