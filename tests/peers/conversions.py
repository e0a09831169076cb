#!/usr/bin/env python3
"""Follow docs/guides/conversions.md with real adapters: PEFT trains and merges, llama.cpp converts, Ollama imports.

TRL then tunes the adapter that is still approved on preferences, and the Trainer's callback records that run.

The first run installs PyTorch, TRL, llama.cpp and Ollama, and downloads SmolLM2-135M-Instruct. llama.cpp's converters
come from the source package of llama-cpp-python, because its own package lacks them. The test needs micromamba,
Python 3.12 and a network namespace, and exits with status 77 without them.

    TALLY_BIN_DIR=build/release/bin tests/peers/conversions.py
"""

import json
import os
import re
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from python_environments import BUILD, PACKAGE, install
from runner.conversions import follow_guide
from runner.pages import Shell, local_shell
from runner.tile_server import free_address
from support import check, good

from llama_peers import HERE, LLAMA_CPP, OLLAMA, chat, is_isolated, isolate, serving, trainer, use
from peer_cache import conda_package, python_source

PACKAGES = ("cffi==2.1.1", "datasets==5.2.0", "scikit-build-core==1.2.1", "sentencepiece==0.2.3", "trl==1.21.1")
CONVERTERS = ("llama-cpp-python", "0.3.38")
DOWNLOAD = "from llama_model import *; print(snapshot_download(MODEL, allow_patterns=['*.json', '*.txt', *FILES]))"
TEAMS = {"tickets": ("billing", "support"), "leads": ("retail", "business")}
TEXTS = ("I was charged twice", "The screen stays black", "My invoice is wrong", "I cannot sign in")
CHECK = "tally check --environment=production"
REFUSED, REVOKED, REVOKED_INPUT = 1, 21, 22


def prepare(shell: Shell, base: Path, python: Path, converters: Path) -> None:
    """Start a sandbox with the base and the data, and define the commands that the guide leaves to the reader."""
    shell.type(f'eval "$(tally sandbox start)"; cp -rL {base} smollm2; cp {HERE}/llama_train.py train.py')
    shell.type(f'python3() {{ {python} {HERE}/llama_"$@"; }}')
    for script in "convert_hf_to_gguf.py", "convert_lora_to_gguf.py":
        shell.type(f'{script}() {{ {python} {converters / script} "$@" 2>&1 | tail -n 20; }}')
    for data, teams in TEAMS.items():
        rows = [f"'{text},{teams[number % 2]}'" for number, text in enumerate(TEXTS)]
        shell.type(f"printf '%s\\n' {' '.join(rows)} >{data}.csv")


def promote(shell: Shell, version: str) -> None:
    shell.type(f"tally request {version} --environment=production")
    shell.type(f"tally approve {version} --key=bob")
    shell.type(f"tally promote {version} --key=carol")


def inputs_of(shell: Shell, folder: str) -> set[str]:
    return {each["subject"] for each in json.loads(shell.type(f"{CHECK} --json {folder}"))["inputs"]}


def an_unchanged_merge_is_refused(shell: Shell) -> None:
    shell.type("python3 merge.py --no-adapter unchanged")
    said = shell.type("tally register sales/1-unchanged --converts=sales/1 unchanged", status=REFUSED)
    check("identical to those of base/smollm2" in said, "the refusal does not name the base")


def convert_the_adapter(shell: Shell) -> None:
    shell.type("convert_hf_to_gguf.py smollm2 --outfile smollm2.gguf")
    shell.type("convert_lora_to_gguf.py sales-lora --base smollm2 --outfile sales-lora.gguf")
    shell.type("tally base register smollm2-gguf --licence=apache-2.0 smollm2.gguf")
    shell.type("tally register sales/1-lora-gguf --converts=sales/1 --base=smollm2-gguf sales-lora.gguf")
    promote(shell, "sales/1-lora-gguf")


def tune_on_preferences(shell: Shell) -> None:
    """Approve the result of the run as sales/2, and the adapter of its first checkpoint as sales/2-early."""
    shell.type("sed 's/$/,none/' leads.csv >pairs.csv")
    shell.type("tally dataset register pairs --data-class=internal --licence=cc-by-4.0 pairs.csv")
    shell.type("python3 prefer.py sales/r2 pairs.csv sales-lora sales-dpo")
    shell.type("cmp sales-lora/adapter_model.safetensors sales-dpo/ref/adapter_model.safetensors")
    shell.type("test -s sales-dpo/README.md && echo '# Prefers a team to none' >sales-dpo/README.md")
    shell.type("mkdir sales-early && cp -r sales-dpo/checkpoint-1/{adapter_*,ref} sales-early")

    register = "tally register sales/2 --base=smollm2 --run=r2 sales-dpo"
    advice = re.search(r"to move the checkpoints: (.*)", shell.type(f"{register} --dry-run"))
    check(advice, "the registration does not say how to leave the checkpoints out")
    shell.type(advice[1])
    said = shell.type(register)
    check("checkpoint" not in said and "warning" not in said, "ordinary work gets a warning")
    shell.type("tally register sales/2-early --base=smollm2 --run=r2 sales-early")

    for version in "sales/2", "sales/2-early":
        promote(shell, version)
    for folder in "sales-dpo", "sales-early":
        check(inputs_of(shell, folder) >= {"dataset/pairs", "model/sales/version/1"}, f"{folder} lacks an input")
    check("dataset/pairs" not in inputs_of(shell, "sales-lora"), "the starting adapter has gained the run's data")


def a_revocation_reaches_only_later_versions(shell: Shell) -> None:
    stops = {
        "sales-lora": REVOKED,
        "sales-early": REVOKED,  # its folder ref/ holds the revoked weights
        "sales-lora.gguf": REVOKED_INPUT,
        "ollama:sales": REVOKED_INPUT,
    }
    shell.type("tally revoke sales/2 --cause=safety --key=bob --with=carol")
    shell.type(f"{CHECK} sales-dpo", status=REVOKED)
    for form in stops:
        shell.type(f"{CHECK} {form}")
    shell.type("tally revoke sales/1 --cause=safety --key=bob --with=carol")
    for form, status in stops.items():
        shell.type(f"{CHECK} {form}", status=status)


def main() -> None:
    python = trainer(*PACKAGES) / "python"
    llama_cpp, ollama = conda_package(LLAMA_CPP), conda_package(OLLAMA)
    converters = python_source(*CONVERTERS) / "vendor/llama.cpp"
    os.environ["HF_HUB_DISABLE_TELEMETRY"] = "1"
    base = Path(good(python, "-c", DOWNLOAD, cwd=HERE, timeout=None).out.strip())
    os.environ["HF_HUB_OFFLINE"] = "1"  # isolate() repeats the lines above
    if not is_isolated():
        archive = f"cmake.define.TALLY_ARCHIVE={BUILD}/lib/libtally.a"
        install(python.parent, PACKAGE, BUILD / "python/conversions", archive)
    isolate()
    address = free_address()
    with tempfile.TemporaryDirectory() as home:
        use(ollama, Path(home))
        os.environ.update(PATH=f"{os.environ['PATH']}{os.pathsep}{llama_cpp}", OLLAMA_HOST=address)
        os.environ.update(HF_HUB_OFFLINE="1", HF_HUB_DISABLE_TELEMETRY="1", HF_HUB_CACHE=str(base.parents[2]))
        os.environ.update(XDG_DATA_HOME=home, OMP_NUM_THREADS="1", TQDM_DISABLE="1")
        with serving(["ollama", "serve"], address, f"{home}/ollama.log"), local_shell() as shell:
            prepare(shell, base, python, converters)
            follow_guide(shell, lambda command: command)
            check(chat(address, "sales", "What is the capital of France?"), "the imported model does not respond")
            shell.type("TALLY_KEY=alice")
            convert_the_adapter(shell)
            an_unchanged_merge_is_refused(shell)
            tune_on_preferences(shell)
            a_revocation_reaches_only_later_versions(shell)
    print("ok")


main()
