#!/usr/bin/env python3
"""Follow docs/guides/conversions.md with real adapters: PEFT trains and merges, llama.cpp quantises, Ollama imports.

The first run installs PyTorch, llama.cpp and Ollama, and downloads SmolLM2-135M-Instruct. The test needs micromamba,
Python 3.12 and a network namespace, and exits with status 77 without them. llama_model.py writes the GGUF file, because
llama.cpp's package lacks its converter.

    TALLY_BIN_DIR=build/release/bin tests/peers/conversions.py
"""

import os
import re
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from runner.conversions import follow_guide
from runner.pages import local_shell
from runner.tile_server import free_address
from support import check, good

from llama_peers import HERE, LLAMA_CPP, OLLAMA, chat, isolate, serving, trainer, use
from peer_cache import conda_package

DOWNLOAD = "from llama_model import *; print(snapshot_download(MODEL, allow_patterns=['*.json', '*.txt', *FILES]))"
TEAMS = {"tickets": ("billing", "support"), "leads": ("retail", "business")}
TEXTS = ("I was charged twice", "The screen stays black", "My invoice is wrong", "I cannot sign in")


def with_real_tools(command: str, python: Path) -> str:
    if converted := re.fullmatch(r"convert_hf_to_gguf.py (\S+) --outfile (\S+)", command):
        return f"{python} {HERE}/llama_model.py {converted[2]} {converted[1]}"
    return re.sub(r"^python3 ", f"{python} {HERE}/llama_", command)


def main() -> None:
    python = trainer() / "python"
    llama_cpp, ollama = conda_package(LLAMA_CPP), conda_package(OLLAMA)
    os.environ["HF_HUB_DISABLE_TELEMETRY"] = "1"
    base = Path(good(python, "-c", DOWNLOAD, cwd=HERE, timeout=None).out.strip())
    os.environ["HF_HUB_OFFLINE"] = "1"  # isolate() repeats the lines above
    isolate()
    address = free_address()
    with tempfile.TemporaryDirectory() as home:
        use(ollama, Path(home))
        os.environ.update(PATH=f"{os.environ['PATH']}{os.pathsep}{llama_cpp}", OLLAMA_HOST=address)
        os.environ.update(HF_HUB_OFFLINE="1", HF_HUB_CACHE=str(base.parents[2]))
        with serving(["ollama", "serve"], address, f"{home}/ollama.log"), local_shell() as shell:
            shell.type(f'eval "$(tally sandbox start)"; cp -rL {base} smollm2; cp {HERE}/llama_train.py train.py')
            for data, teams in TEAMS.items():
                rows = [f"'{text},{teams[number % 2]}'" for number, text in enumerate(TEXTS)]
                shell.type(f"printf '%s\\n' {' '.join(rows)} >{data}.csv")
            follow_guide(shell, lambda command: with_real_tools(command, python))
            check(chat(address, "sales", "What is the capital of France?"), "the imported model does not respond")
    print("ok")


main()
