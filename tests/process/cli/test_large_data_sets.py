#!/usr/bin/env python3
"""Tests that every file of a large data set is compared: with the tests of an evaluation, and with a new data set.

A file list that is out of reach refuses a pass and a registration, but no stop. The data sets have more files than a
registration lists, and the tests use those that it does not list.
"""

import hashlib
import itertools
import os
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from review_diff import safetensors
from runner.http_api import Client, serve, token
from support import Cluster, Result, check, good, run

POLICY = """
name: open
roles: [admin, approver, author, deployer, evaluator]
rules:
  - {id: 1100, permit: anybody}
  - id: 1101
    require: held_out
    events: [stage.transitioned]
    clauses:
      - evidence: {kind: quality, test_data: not_training}
  - id: 1102
    require: accuracy
    events: [stage.transitioned]
    tiers: [high]
    clauses:
      - evidence: {kind: quality, metrics: [{name: acc, at_least: 0.8}]}
"""
ROLES = "admin+approver+author+deployer+evaluator"
ELSEWHERE = "--documents=elsewhere"  # a store without the lists
UNREAD = "cannot read the file list of dataset/chats"
NUMBERS = itertools.count(1)


def do(line: str, *says: str, fails: bool = False) -> Result:
    result = run("tally", *line.split(), "--key=keys/ada", "--ack=committed")
    as_expected = (result.status != 0) == fails and all(text in result.text for text in says)
    check(as_expected, f"{line}: exit {result.status}\n{result.text}")
    return result


def sha256(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def folder(copies: list[Path], fresh: int = 0) -> Path:
    made = Path(f"folder{next(NUMBERS)}")
    made.mkdir()
    for file in copies:
        shutil.copy(file, made)
    for number in range(fresh):
        Path(made, f"{made}-{number}.csv").write_text(f"{made} {number}")
    return made


def register(name: str, files: Path, options: str = "") -> list[Path]:
    """Register a data set, and return the files that its registration does not list."""
    do(f"dataset register --dataset={name} {options} {files}")
    record = good("tally", "log", "--fresh", "--json", f"--subject=dataset/{name}").out
    return [file for file in sorted(files.iterdir()) if sha256(file) not in record]


def weights() -> Path:
    made = folder([])
    Path(made, "model.safetensors").write_bytes(safetensors({"w": ("F32", [2, 2], next(NUMBERS))}))
    return made


def version(options: str, model: str = "m", files: Path | None = None) -> str:
    name = f"{model}/{next(NUMBERS)}"
    do(f"register {name} --base=llama --kind=full {options} {files or weights()}")
    return name


def evaluation(name: str, tests: Path | str, verdict: str = "--result=passed") -> str:
    return f"evaluate {name} --category=quality --suite=s --tests={tests} {verdict}"


def is_promoted(name: str) -> bool:
    return run("tally", "promote", name, "--environment=production", "--key=keys/ada", "--dry-run").status == 0


def counts(inputs: str, tests: Path | str, options: str = "") -> bool:
    name = version(inputs)
    do(f"{evaluation(name, tests)} {options}")
    return is_promoted(name)


def review(name: str) -> str:
    do(f"request {name} --environment=production")
    return " ".join(good("tally", "pending", name).out.split())


def every_training_file_is_found(chats: list[Path]) -> None:
    trained = "--trained-on=chats"
    other = folder([], 3)
    check(counts(trained, other) and counts(trained, next(other.iterdir())), "other tests do not count")
    for tests in chats[0], sha256(chats[1]), folder(chats[2:3], 2), folder(chats[3:4], 100):
        check(not counts(trained, tests), f"{tests} counts")
    mixed = folder(chats[4:5], 100)
    register("mixed", mixed)
    check(not counts(trained, mixed), "a large registered test set counts")
    register("other", other)
    check(not counts(trained, chats[0], "--tested-on=other"), "another name hides the tests")
    check(not counts("--trained-on=other", folder([next(other.iterdir())], 1)), "a small training set is missed")

    do(evaluation(version("--trained-on=other"), next(other.iterdir())), "overlap dataset/other")

    name = version(trained)
    for options in "--once", "--once --tested-on=other":
        do(f"{evaluation(name, chats[0])} {options}", "overlap dataset/chats")
        do(f"{evaluation(name, chats[0])} {options}", "nothing was recorded")


def inherited_training_data_count(chats: list[Path]) -> None:
    output = weights()
    do(f"run start m/r1 --base=llama --trained-on=chats --method=lora --hyper-parameters={chats[1]}")
    do(f"run complete m/r1 --output-root={output} --flop=1e9")
    parent = version("--run=r1", files=output)
    do(evaluation(parent, chats[0]))
    check(not is_promoted(parent), "the data of a run are missed")
    check(not counts(f"--merges={parent} --trained-on=other", chats[0]), "the data of a merged version are missed")


def a_split_is_held_out() -> None:
    download = register("download", folder([], 200))
    register("split", folder(download[:100]), "--derived-from=download")
    held_out = download[-1]
    check(not counts("--trained-on=split", download[99]), "a file of the training split counts")
    check(counts("--trained-on=split", held_out), "a held-out file does not count")
    check(counts("--trained-on=split", folder(download[-3:])), "a held-out folder does not count")
    check(not counts("--trained-on=split,download", held_out), "a source that is also trained on is missed")
    parent = version("--trained-on=download")
    check(not counts(f"--trained-on=split --merges={parent}", held_out), "an ancestor's data count as a source")
    register("converted", folder([], 2), "--derived-from=download")
    check(not counts("--trained-on=converted", held_out), "the source of a conversion is missed")


def large_test_sets_are_named() -> None:
    translated = register("translated", folder([], 100), "--derived-from=download")
    check(not counts("--trained-on=download", translated[0]), "a derivation is missed")
    benchmark = register("benchmark", folder([], 100))
    check(counts("", benchmark[0]), "a benchmark does not count")
    do("dataset quarantine benchmark --cause=privacy")
    check(not counts("", benchmark[0]), "a quarantine of the tests is missed")


def a_quarantine_reaches_extracts() -> None:
    whole = folder([], 200)
    last = sorted(whole.iterdir(), key=sha256)[-2:]
    register("before", folder(last, 1))
    register("after", folder(register("whole", whole)[:2], 1))
    do("dataset quarantine whole --cause=privacy")
    for extract in "before", "after":
        line = f"register m/{extract} --base=llama --kind=full --trained-on={extract} {weights()}"
        do(line, "may not run in any environment", "about dataset/whole")


def a_pass_needs_the_list(chats: list[Path]) -> None:
    name, measured = version("--trained-on=chats"), version("--trained-on=chats", "risky")
    do(f"{evaluation(name, chats[0])} {ELSEWHERE}", UNREAD, "--allow-uncompared", fails=True)
    do(f"{evaluation(measured, chats[0], '--metrics=acc=0.9')} {ELSEWHERE}", UNREAD, fails=True)
    Path("scores.json").write_text('{"acc": 0.91}')
    do(evaluation(version("--trained-on=chats", "risky"), chats[0], "--report=scores.json"))
    do(f"{evaluation(measured, chats[0], '--report=scores.json')} {ELSEWHERE}", UNREAD, fails=True)  # a reused report
    do(f"{evaluation(measured, chats[0], '--metrics=acc=0.1')} {ELSEWHERE}")
    do(f"{evaluation(measured, chats[0], '--result=failed')} {ELSEWHERE}")
    check(counts("--trained-on=other", chats[0], ELSEWHERE), "the list of other data is needed")

    waived = f"{evaluation(name, chats[0])} {ELSEWHERE} --allow-uncompared --once"
    do(waived, "not compared")
    do(waived, "nothing was recorded")
    check("comparison of its tests was waived" in review(name), "the review hides the waiver")


def a_registration_needs_the_list(chats: list[Path]) -> None:
    extract = folder(chats[-2:])
    line = f"dataset register --dataset=extract {ELSEWHERE} {extract}"
    do(line, UNREAD, "tally documents add", fails=True)
    waiting = f"{line} --allow-uncompared --with=keys/bo.pub --out=extract.proof"
    check("not compared" in run("tally", *waiting.split(), "--key=keys/ada").text, "the waiver gives no warning")
    good("tally", "sign", "--key=keys/bo", "extract.proof.pending")
    good("tally", *waiting.split(), "--key=keys/ada")
    check("comparison of dataset/extract" in review(version("--trained-on=extract")), "the review hides the waiver")
    check(not counts("--trained-on=chats", extract), "the waiver hides the training data")
    do(f"{evaluation(version('--trained-on=chats'), extract)} {ELSEWHERE}", UNREAD, fails=True)
    do(f"dataset quarantine extract --cause=privacy {ELSEWHERE}")


def the_remedy_works(chats: list[Path]) -> None:
    good("tally", "documents", "add", chats[0].parent, "--documents=supplied")
    check(not counts("--trained-on=chats", chats[0], "--documents=supplied"), "the supplied list is not read")


def a_server_compares(chats: list[Path]) -> None:
    name = version("--trained-on=chats")
    bearer = token("job", "full")
    options = {"version": name, "category": "quality", "suite": "s", "tests": sha256(chats[0]), "result": "passed"}

    def ask(address: str, status: int, change: dict, **members: dict) -> str:
        request = {"event_id": f"019b7a3e-5c00-7d41-8a55-{next(NUMBERS):012}", "options": options | change, **members}
        return Client(address, bearer).ask("/v1/commands/evaluate", request, status).body.decode()

    with serve("--tokens=tokens", "--key=keys/ada", "--state=state", "--documents=documents") as address:
        ask(address, 200, {})
        listed = run("tally", "adapter", "root", "--json", "--files", folder([chats[1]], fresh=2)).json()
        artifact = {"files": listed["files"]}
        ask(address, 200, {"tests": listed["manifest_root"], "suite": "folder"}, artifact=artifact)
        check("must be its manifest root" in ask(address, 400, {}, artifact=artifact), "other files are accepted")
        for described in artifact, {"manifest_root": listed["manifest_root"]}:
            ask(address, 200, {"version": version(""), "result": "failed"}, artifact=described)
    check(not is_promoted(name), "the server misses the training data")
    with serve("--tokens=tokens", "--key=keys/ada", "--state=state", ELSEWHERE) as address:
        check(UNREAD in ask(address, 400, {}), "the server names no cause")
        ask(address, 200, {"result": "failed"})
        ask(address, 200, {"allow-uncompared": True})


def an_erased_list_blocks_nothing(chats: list[Path]) -> None:
    for subject in "--subject=dataset/chats", "--subject=dataset/mixed":
        registration = good("tally", "get", subject, "--json").json()["event_hash"]
        do(f"erase request {subject} --target={registration} --ground=no-purpose --due=1d")
        do(f"erase execute {subject} --method=destroyed --with=keys/bo,keys/cem")
    do(f"{evaluation(version('--trained-on=chats'), chats[0])} {ELSEWHERE}")
    do(f"dataset register --dataset=later {ELSEWHERE} {folder([], 2)}")


def main() -> None:
    policy = Path(os.environ["XDG_DATA_HOME"], "policy.yaml")
    policy.write_text(POLICY)
    people = f"--people=ada:{ROLES} bo:{ROLES} cem:{ROLES}"
    with Cluster(nodes=1, options=[f"--policy={policy}", people]) as cluster:
        os.chdir(cluster.dir)
        for store in "documents", "elsewhere", "supplied":
            Path(store).mkdir()
        os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"))
        do("environment register --environment=production --kind=production --with=keys/bo")
        do(f"base register --base=llama {weights()}")
        do("model create --model=m --owner=ada --risk-tier=low")
        do("model create --model=risky --owner=ada --risk-tier=high")
        chats = register("chats", folder([], 200))
        every_training_file_is_found(chats)
        inherited_training_data_count(chats)
        a_pass_needs_the_list(chats)
        the_remedy_works(chats)
        a_server_compares(chats)
        a_registration_needs_the_list(chats)
        an_erased_list_blocks_nothing(chats)
        a_split_is_held_out()
        large_test_sets_are_named()
        a_quarantine_reaches_extracts()


main()
