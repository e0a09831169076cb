#!/usr/bin/env python3
"""Goal: the pipeline of docs/guides/pipelines.md can retrain, and can be repeated after any step. Method: the page's
own commands run in a sandbox, and the events of the ledger are counted."""

import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from support import SOURCE, check

PAGE = pathlib.Path(SOURCE, "docs/guides/pipelines.md").read_text(encoding="utf-8")
BLOCKS = [
    text if language == "sh" else f"cat >recipe.yaml <<'END'\n{text}END"
    for language, text in re.findall(r"^```(sh|yaml)\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)
]
JOB = next(block for block in BLOCKS if "tally promote" in block)
STEPS = [line for line in JOB.replace("\\\n", "").splitlines() if line.startswith("tally ")]


class Sandbox:
    """Runs shell commands in the directory and with the variables of a sandbox."""

    def __init__(self, folder: str) -> None:
        start = ["tally", "sandbox", "start", f"--dir={folder}/sandbox"]
        self.enter = subprocess.run(start, check=True, capture_output=True, text=True).stdout

    def run(self, *lines: str, status: int = 0) -> str:
        script = "\n".join(["set -e", self.enter, *lines])
        done = subprocess.run(["bash", "-c", script], check=False, capture_output=True, text=True)
        check(done.returncode == status, f"{lines}: status {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def events(self) -> int:
        return sum("event" in json.loads(line) for line in self.run("tally log --json").splitlines())


def step(command: str) -> str:
    return next(line for line in STEPS if line.startswith(f"tally {command} "))


def retrain(number: int) -> str:
    """Return commands that give the next round other data and other weights."""
    return f"""n={number}; echo 'chats {number}' >chats.jsonl
        weights=adapter/adapter_model.safetensors
        printf {number} | dd of=$weights bs=1 seek=$(($(stat -c %s $weights) - 3)) conv=notrunc status=none"""


def test_interruptions(box: Sandbox) -> None:
    before = box.events()
    for count in range(1, len(STEPS) + 1):
        box.run(retrain(1), *STEPS[:count])
    check(box.events() == before + len(STEPS) - 1, "each step has one record")
    said = json.loads(box.run("n=1", step("promote") + " --json"))
    check(not said["sent"] and said["recorded"] > 0, f"the JSON of a repeated step: {said}")


def test_other_content(box: Sandbox) -> None:
    for command in ("dataset register", "run complete", "register"):
        check("was not recorded" in box.run(retrain(9), "n=1", step(command), status=16), command)
    box.run("n=1", step("model create").replace("=low", "=high"), status=16)
    box.run("n=1", step("run start") + " --seed=1", status=16)
    box.run("n=1", step("run start").replace("--code=lora-trainer-1.2", ""), status=16)
    box.run("n=1", step("model create").replace("--key=trainer", "--key=alice"), status=16)
    box.run("n=1", step("model create").replace("--once", ""), status=16)


def test_retraining(box: Sandbox) -> None:
    check("customer-7/version/2" in box.run(retrain(2), *STEPS), "version 2 is approved")
    before = box.events()
    box.run(retrain(1), *STEPS)
    check(box.events() == before, "the first round is not recorded again after the second")


def test_four_runs_at_once(box: Sandbox) -> None:
    box.run(retrain(6))
    before = box.events()
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda _: box.run("n=6", *STEPS), range(4)))
    check(box.events() == before + len(STEPS) - 2, "each step of a later round has one record")


def test_data_of_another_customer(box: Sandbox) -> None:
    for number, other in ((3, "customer-70"), (4, "customer-7.eu")):
        box.run(retrain(number), *(line.replace("customer-7", other) for line in STEPS[:2]))
        steps = [line.replace("customer-7.$n", f"{other}.$n") for line in STEPS[2:]]
        check(f"not permit dataset/{other}" in box.run(f"n={number}", *steps, status=16), other)
    copied = box.run(retrain(5), "echo 'chats 4' >chats.jsonl", *STEPS, status=16)
    check("has the content of dataset/customer-7.eu.4" in copied, copied)


def test_later_decisions_stay(box: Sandbox) -> None:
    failure = step("evaluate").replace("0.91", "0.5")
    box.run("n=1", failure)
    box.run(retrain(1), *STEPS, status=16)
    check("failed the quality test" in box.run(STEPS[-1], status=28), "the old pass clears nothing")
    box.run("tally withdraw --key=bob --version=customer-7/2 --environment=production --approval")
    box.run("n=2", step("promote"), status=16)


def main() -> None:
    folder = tempfile.mkdtemp()
    box = Sandbox(folder)
    try:
        box.run(*(block.replace('eval "$(tally sandbox start)"', "") for block in BLOCKS[: BLOCKS.index(JOB)]))
        test_interruptions(box)
        test_other_content(box)
        test_retraining(box)
        test_four_runs_at_once(box)
        test_data_of_another_customer(box)
        test_later_decisions_stay(box)
    finally:
        box.run("tally sandbox stop")
        shutil.rmtree(folder)


main()
