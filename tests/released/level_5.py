"""The part of a released ledger that needs feature level 5, and its evidence packs of edition 3.

It continues history.py. Each artifact is a folder in the current directory."""

import json
import pathlib
import re
import struct

from runner.soft_passkey import SoftPasskey
from support import check, good, run

import history

TUNED, REVOKED = "openai:ft:gpt-4o-mini:acme::kept", "openai:ft:gpt-4o-mini:acme::lost"
# The arguments of `tally check` and `tally verify`, and their exit status, by the name of the status proof.
ANSWERS = {
    "adapter": ("--environment=production assistant-2", history.YES),
    "endpoint": ("--endpoint=chat assistant-2", history.YES),
    "prompts": ("--environment=production --base=assistant-2 prompts-2", history.YES),
    "other-weights": ("--environment=production --base=assistant-1 prompts-2", history.UNKNOWN),
    "hosted": (f"--environment=production --hosted={TUNED} prompts-2", history.YES),
    "any-prompt": (f"--environment=production --hosted={TUNED} --any-prompt", history.YES),
    "revoked-hosted": (f"--environment=production --hosted={REVOKED} prompts-1", history.REVOKED),
}
# What the page of each model's pack must show, so that the packs cover every part of a diff.
PACKS = {
    "assistant": ["added.txt", "removed.txt", "lora_alpha", "k.lora_A.weight", "v.lora_A.weight", "Always promise"],
    "support": ["system.txt", "Always promise"],
    "hosted": [TUNED, "Always promise"],
}


def prompt(word: str) -> str:
    """Return a text in which `word` is on two lines that are far apart."""
    rules = "".join(f"Rule {number} stays.\n" for number in range(12))
    return f"You are a support agent.\n{word} promise a refund.\n{rules}{word} use <b>bold</b> & café names.\n"


def write_folder(name: str, texts: dict[str, str]) -> None:
    pathlib.Path(name).mkdir()
    for file, text in texts.items():
        pathlib.Path(name, file).write_text(text, encoding="utf-8")


def write_adapter(name: str, texts: dict[str, str], config: dict, tensors: dict[str, tuple[str, int, int]]) -> None:
    """Write an adapter. Each tensor has two rows, and is given by its type, its columns and the value of its bytes."""
    write_folder(name, texts | {"adapter_config.json": json.dumps({"peft_type": "LORA", "r": 2} | config)})
    header, data = {"__metadata__": {"run": name}}, b""
    for tensor, (kind, columns, value) in tensors.items():
        size = 2 * columns * int(kind[1:]) // 8
        offsets = [len(data), len(data) + size]
        header[tensor + ".weight"] = {"dtype": kind, "shape": [2, columns], "data_offsets": offsets}
        data += bytes([value]) * size
    text = json.dumps(header).encode()
    pathlib.Path(name, "adapter_model.safetensors").write_bytes(struct.pack("<Q", len(text)) + text + data)


def write_artifacts() -> None:
    """The adapters differ in files, keys, prompts and tensors, and have each kind of change of a tensor."""
    same = {"q.lora_A": ("F32", 2, 1)}
    changed = {"q.lora_B": ("F32", 2, 3), "o.lora_A": ("F32", 4, 2), "o.lora_B": ("F16", 2, 2)}
    write_adapter(
        "assistant-1",
        {"chat_template.jinja": prompt("Never"), "removed.txt": "An old note.\n"},
        {"lora_alpha": 8, "lora_dropout": 0.1},
        same | dict.fromkeys(["q.lora_B", "o.lora_A", "o.lora_B", "k.lora_A"], ("F32", 2, 2)),
    )
    write_adapter(
        "assistant-2",
        {"chat_template.jinja": prompt("Always"), "added.txt": "A new note.\n"},
        {"lora_alpha": 16, "use_rslora": True},
        same | changed | {"v.lora_A": ("F32", 2, 4)},
    )
    for number, word in (1, "Never"), (2, "Always"):
        write_folder(f"prompts-{number}", {"system.txt": prompt(word)})


def record(ledger: history.Recorder) -> None:
    """Record the events, and write a status proof of each answer and a pack of each model."""
    by = ledger.by

    def approve(model: str, number: int, options: str) -> None:
        version = f"--version={model}/{number}"
        by("author", f"register --model={model} --version={number} {options}")
        by("author", f"request {version} --environment=production")
        by("approver", f"ask {version} --comment=Why?")
        by("author", f"answer {version} --comment=Because.")
        by("approver", f"approve {version}")
        by("deployer", f"promote {version} --environment=production")

    write_artifacts()
    by("steward", "base register --base=mini --hosted=openai:gpt-4o-mini --licence=unknown")
    by("reviewer+reviewer2", "correct --subject=base/mini --licence=proprietary --file=sound-data/rows.csv")
    for model in PACKS:
        by("author", f"model create --model={model} --owner=author --risk-tier=low")
    for number in 1, 2:
        approve("assistant", number, f"--base=base/sound-base --trained-on=sound-data assistant-{number}")
        approve("support", number, f"--prompts-for=assistant/{number} prompts-{number}")
        approve("hosted", number, f"--base=mini --hosted={TUNED if number == 2 else REVOKED} prompts-{number}")
    by("reviewer+reviewer2", "revoke --version=hosted/1 --cause=fairness")
    result = "--category=quality --suite=holdout --tests=prompts-1 --result=measured --metrics=acc=0.9"
    by("evaluator", f"evaluate --version=assistant/2 {result} --samples=500 --measured-model=assistant-2")

    by("admin", "endpoint register --endpoint=chat --environment=production --kind=online")
    by("deployer", "deploy start --endpoint=chat --version=assistant/2")
    by("deployer", "deploy activate --endpoint=chat --root=assistant-2")
    for replica in "one", "two":
        by("deployer", f"observe --endpoint=chat --method=files --root=assistant-2 --replica={replica}")
    by("deployer", "observe --endpoint=chat --replica=two --stopped")
    pathlib.Path("rs256.json").write_text(json.dumps(SoftPasskey("keys/rs256.pem", "rs256").enrolment("validator")))
    by("admin+admin2+reviewer", "append rs256.json")

    check_answers(write=True)
    for model, texts in PACKS.items():
        good("tally", "report", "pack", f"--version={model}/2", f"--out=evidence-{model}")
        page = pathlib.Path(f"evidence-{model}/evidence.html").read_text(encoding="utf-8")
        text = re.sub("<[^>]*>", "", page)
        check(all(part in text for part in texts), f"the pack of {model} does not show all of {texts}")


def check_answers(*, write: bool = False) -> None:
    """Ask the running ledger. With `write`, keep each status proof."""
    for name, (arguments, status) in ANSWERS.items():
        result = run("tally", "check", *arguments.split(), *([f"--out=level-5-{name}.status"] if write else []))
        check(result.status == status, f"tally check {arguments}: exit status {result.status}\n{result.text}")


def questions() -> list[str]:
    """Return commands whose output later builds must repeat."""
    proofs = [f"tally verify level-5-{name}.status --max-age=36500d {words}" for name, (words, _) in ANSWERS.items()]
    return [line + " --json" for line in proofs + [f"tally diff {model}/1 {model}/2" for model in PACKS]]
