#!/usr/bin/env python3
"""Tests what `tally evaluate` makes of the runs of lm-evaluation-harness and Inspect.

Usage: test_tool_runs.py [FOLDER]. FOLDER holds the files that the real tools write in
tests/results/make.py. Files that `edited()` or `saved()` writes are imitations.
"""

import hashlib
import json
import os
import shlex
import shutil
import struct
import sys
import tempfile
import zipfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import BIN, check, good, run

TALLY = Path(BIN, "tally")
FILES = Path(sys.argv[1] if sys.argv[1:] else Path(__file__).parents[2] / "results/files").resolve()
EVALUATE = "evaluate --key=alice --version=scorer/1 --category=quality"
ONE, TWO, OTHER = (FILES / f"lm-eval-output-{name}" for name in ("1", "2", "other-data"))
# What the programs of the commit 8c4dfcb derive.
LEGACY = {
    "lm-eval.json": "5123d082224c474c624df5ef2620757a6c108bdf5a888cd6d15f8eca74b02bed",
    "lm-eval-samples.json": "b53495e8efa29b8e4ba6e84df0344a29f4e7437515621dc4b9023f8b266e300c",
    "lm-eval-group.json": "67077b5fc86ba6906800b9a051b437d371d89ab9c2ed0f15e759a703fb68db7a",
    "lm-eval-output-1": "b53495e8efa29b8e4ba6e84df0344a29f4e7437515621dc4b9023f8b266e300c",
    "lm-eval-output-2": "6e1c11f89f0c851459cd1166ec401eb5818a96da4f0ec2dd317df3272407805a",
    "inspect.eval": "f6eff5503153c6c8cb80561ce58d32f645a3be305eb7358005c3589f39672a62",
    "inspect-two-scorers.eval": "921ef654032249fc90dff0964b220fae40047d74a718076cd67c35d2a0a08160",
    "inspect-quiz-no-samples.eval": "3261e9c9934da5218b502807b67a5e64a162f9008dd5ceabfc4ce9642068054e",
}


def tally(line: str, *more: object) -> Any:
    return run(TALLY, *shlex.split(line), *more)


def draft(report: object, *options: str, says: str = "") -> Any:
    result = tally(EVALUATE, "--draft", f"--report={report}", *options)
    check(result.status == 0 and says in result.text, f"{report}: no {says!r} in {result.text}")
    return result.json()["evaluation_recorded"]


def digest(report: object, *options: str, says: str = "") -> str:
    return draft(report, *options, says=says)["suite_digest"]


def names(payload: Any) -> list[str]:
    return [metric["name"] for metric in payload.get("metrics", [])]


def refused(report: object, text: str, *options: str) -> None:
    result = tally(EVALUATE, "--draft", f"--report={report}", *options)
    check(result.status != 0 and text in result.text, f"{report}: no {text!r} in {result.text}")


def saved(document: object) -> str:
    Path("saved.json").write_text(json.dumps(document))
    return "saved.json"


def edited(name: str, changes: dict[str, Any]) -> str:
    """Save a copy of a file, in which each path such as "a/0/b" has a new value, or none."""
    document = json.loads((FILES / name).read_text())
    for path, value in changes.items():
        *parents, last = (int(key) if key.isdigit() else key for key in path.split("/"))
        part = document
        for key in parents:
            part = part[key]
        if value is ...:
            del part[last]
        else:
            part[last] = value
    return saved(document)


def harness_coverage() -> None:
    check(draft(FILES / "lm-eval.json")["samples"] in (6, "6"), "the samples of a task")
    check(draft(FILES / "lm-eval-group.json")["samples"] in (12, "12"), "the samples of a group")
    refused(FILES / "lm-eval-selected.json", "only 2 of the 6 samples")
    refused(FILES / "lm-eval-predict-only.json", "--predict_only")
    bypass = edited("lm-eval.json", {"results/sums": {"bypass,none": 999, "bypass_stderr,none": "N/A"}})
    refused(bypass, "--predict_only")
    check(not names(draft(bypass, "--result=failed")), "999 is recorded")
    refused(edited("lm-eval.json", {"n-samples": ..., "config/limit": 0.1}), "--limit")
    refused(edited("lm-eval.json", {"results/sums/sample_len": 4}), "only 4 of the 6")
    lengths = {"4096,none": 0.9, "8192,none": -1, "acc,none": -1.0, "mcc,none": -1.0}
    payload = draft(edited("lm-eval.json", {"results/sums": lengths}), says="8192,none")
    check(names(payload) == ["4096,none", "mcc,none"], f"placeholders: {payload}")
    for change in ({}, ...):
        refused(edited("lm-eval-group.json", {"results/sums": change}), "sums has no results")
    for change in (-1, ...):
        refused(edited("lm-eval-group.json", {"results/sums/acc,none": change}), "no value of acc")
    mixed = {"results/sums/acc,none": ..., "configs/sums/metric_list/0": ...}
    draft(edited("lm-eval-group.json", mixed), says="only some tasks of the group")


def old_harness() -> None:
    config = {"model": "hf-causal", "model_args": "pretrained=a/b", "num_fewshot": 0, "limit": None}
    old = {"results": {"sums": {"acc": 0.9, "acc_stderr": 0.1}}, "versions": {"sums": 0}, "config": config}
    payload = draft(saved(old))
    check((names(payload), payload["suite"]) == (["acc", "acc_stderr"], "sums"), f"{payload}")
    for change, same in (({"model_args": "pretrained=c"}, True), ({"num_fewshot": 5}, False)):
        other = digest(saved({**old, "config": config | change}))
        check((other == payload["suite_digest"]) == same, f"the digest with {change}")
    for limit in (10, [None, 10]):
        refused(saved({**old, "config": config | {"limit": limit}}), "--limit")
    task = "harness|arc:challenge|25"
    board = {"results": {task: {"acc": 0.5}, "all": {"acc": 0.5}}, "versions": {task: 0, "all": 0}}
    payload = draft(saved({**board, "config": {"model_name": "a/b", "job_id": 7, "max_samples": None}}))
    check((names(payload), payload["suite"]) == (["acc"], "all"), f"{payload}")
    refused(saved({**board, "config": {"max_samples": 20}}), "--max_samples")


def inspect_coverage() -> None:
    check(draft(FILES / "inspect-two-scorers.eval")["samples"] in (6, "6"), "epochs are no samples")
    refused(FILES / "inspect-quiz-unscored.eval", "only 2 of 3 samples were scored by judge")
    refused(FILES / "inspect-quiz-skipped.eval", "only 2 of 3 samples were scored by judge")
    refused(FILES / "inspect-quiz-epoch-unscored.eval", "1 of 6 samples are unscored")
    payload = draft(FILES / "inspect-quiz-unscored.eval", "--result=inconclusive")
    check(payload["samples"] in (2, "2"), f"{payload}")
    fallback = [{"model": "says-5", "fallback_model": "other"}]
    grader = [{"model": "grader", "fallback_model": "other"}]
    draft(edited("inspect-other-model.json", {"samples/0/model_fallbacks": grader}))
    for path, value, text in [
        ("results/early_stopping", {"early_stops": [{"id": 1}]}, "early stopping skipped 1 of 6"),
        ("results/logged_samples", 4, "only 4 of 6"),
        ("results/scores", [], "no sample was scored"),
        ("samples/0/error", {"message": "scored anyway"}, "1 of 6 samples ended with an error"),
        ("samples/0/limit", {"type": "operator"}, "stopped by the operator"),
        ("samples/0/model_fallbacks", fallback, "fallback model"),
        ("samples/0/model_fallbacks", grader + fallback, "fallback model"),
        ("samples/0/scores", {}, "unscored"),
        ("samples/0/scores/match/value", float("nan"), "unscored"),
        ("samples/0/scores/match/reason", "grader_failed", "unscored"),
        ("samples/0/scores/match/explanation", "Grade not found in model output: x", "unscored"),
    ]:
        refused(edited("inspect-other-model.json", {path: value}), text)
    draft(edited("inspect-other-model.json", {"samples/0/limit": {"type": "token"}}))
    first, second = (f"samples/{n}/scores/match/value" for n in (0, 3))
    epochs = {"samples/0/id": "twice", "samples/3/id": "twice", "samples/3/epoch": 2}
    for gap in float("nan"), None:
        for part, whole in ({"a": 1, "b": gap}, {"a": 1, "b": 1}), ([1, gap], [1, 1]):
            refused(edited("inspect-other-model.json", epochs | {first: part, second: whole}), "some of its epochs")
            draft(edited("inspect-other-model.json", epochs | {first: part, second: part}))
            draft(edited("inspect-other-model.json", {first: part, second: whole}))
    log = json.loads((FILES / "inspect-other-model.json").read_text())
    samples = log.pop("samples")
    with zipfile.ZipFile("retried.eval", "w") as file:
        for n, sample in enumerate([{**samples[0], "error": {"message": "first attempt"}}, *samples]):
            file.writestr(f"samples/{n}.json", json.dumps(sample))
        file.writestr("header.json", json.dumps(log))
    check(digest("retried.eval") == digest(FILES / "inspect.eval"), "a replaced sample counts")
    with zipfile.ZipFile("retried.eval", "a") as file:
        file.writestr("samples/last.json", json.dumps(samples[0] | {"model_fallbacks": grader + fallback}))
    refused("retried.eval", "fallback model")


def models() -> None:
    def recorded(report: object) -> str:
        return draft(report).get("measured_model", "")

    check(recorded(FILES / "lm-eval.json") == "first", "the harness's model")
    check("runs/7" in recorded(TWO) and "secret" not in recorded(TWO), recorded(TWO))
    for arguments, want in [
        ({"pretrained": "base", "lora_local_path": "runs/8"}, "runs/8"),
        ("pretrained=base,peft=None", "base"),
        ("model=https://user:secret@host/model", ""),
    ]:
        got = recorded(edited("lm-eval.json", {"config/model_args": arguments}))
        check(want in got and "secret" not in got and "None" not in got, f"{arguments} gave {got}")
    for changes, want in [
        ({"eval/model": "vllm/org/base:runs/9"}, "runs/9"),
        ({"eval/model": "hf/local", "eval/model_args/model_path": "runs/10"}, "runs/10"),
    ]:
        check(want in recorded(edited("inspect-other-model.json", changes)), f"{changes}")


def compare(name: str, same: list[dict[str, Any]], different: list[dict[str, Any]]) -> None:
    first = digest(edited(name, same[0]))
    for changes in same[1:]:
        check(digest(edited(name, changes)) == first, f"{changes} changes the digest")
    for changes in different:
        check(digest(edited(name, changes)) != first, f"{changes} keeps the digest")


def stable_digests() -> None:
    hashes = {json.loads(result_in(run).read_text())["task_hashes"]["sums"] for run in (ONE, TWO)}
    check(len(hashes) == 2, "the task hashes no longer depend on the number of processes")
    check(digest(ONE) == digest(TWO) != digest(OTHER), "the digest of logged samples")
    alone = {digest(shutil.copy(result_in(run), "."), says="samples_*.jsonl") for run in (ONE, TWO)}
    check(alone == {digest(FILES / "lm-eval.json")}, "the digest without samples")
    shutil.copytree(ONE, "cut")
    (samples,) = Path("cut").rglob("samples_*")
    samples.write_text("".join(samples.read_text().splitlines(keepends=True)[:-1]))
    check({digest("cut", says="samples_*.jsonl")} == alone, "samples that do not match are used")
    shutil.copytree(ONE, "moved")
    moved = result_in(Path("moved"))
    moved.write_text(moved.read_text().replace('"sums.jsonl"', '"/elsewhere/sums.jsonl"'))
    check(digest("moved") == digest(ONE), "the place of the same data matters")

    task = "configs/sums/"
    older = {task + "unsafe_code": ..., task + "fewshot_config": ..., task + "group": "maths"}
    metrics = {task + "metric_list": [{"metric": "acc_norm"}, {"metric": "acc"}]}
    compare(
        "lm-eval.json",
        [{}, older, metrics, {"config/fewshot_seed": 1}, {task + "dataset_kwargs/trust_remote_code": True}],
        [{task + "dataset_kwargs/data_files/test": "easy/sums.jsonl"}, {task + "metadata/version": 2}],
    )
    shots = {task + "num_fewshot": 2}
    others = [{"config/fewshot_seed": 1}, {task + "fewshot_config/doc_to_text": "?"}, {task + "num_fewshot": 3}]
    compare("lm-eval.json", [shots, shots | older], [shots | other for other in others])

    quiz = [digest(FILES / f"inspect-quiz{name}.eval") for name in ("", "-shuffled", "-other-answers")]
    check(quiz[0] == quiz[1] != quiz[2], "the digest of shuffled choices")
    data = {"eval/dataset/location": "/a/sums.csv", "eval/task_args": {"file": "/a/sums.csv", "seed": 1}}
    defaults = {"eval/config/epochs_reducer": ["mean"], "plan/steps/0/params": {"cache": False}}
    compare(
        "inspect-other-model.json",
        [{}, data, defaults, {"eval/task": "package/Sums"}],
        [
            {"eval/task_args": {"level": "easy"}},
            {"eval/model_roles": {"grader": {"model": "mockllm/lenient"}}},
            {"eval/config/token_limit": 10},
            {"eval/scorers/0/options": {"ignore_case": False}},
            {"plan/steps/0/params/cache": True},
        ],
    )


def result_in(folder: Path) -> Path:
    (result,) = folder.rglob("results_*.json")
    return result


def folders() -> None:
    own = hashlib.sha256(result_in(ONE).read_bytes()).hexdigest()
    check(draft(f"{ONE}/", says=result_in(ONE).name)["report_digest"] == own, "the report's digest")
    Path("logs").mkdir()
    refused("logs", "has no file named like")
    shutil.copy(FILES / "inspect.eval", "logs/2026-03-01T10-00-00+00-00_sums_a.eval")
    Path("logs/eval-set.json").write_text("{}")
    Path("logs/._2026-03-01T10-00-00+00-00_sums_a.eval").write_text("macOS")
    good(TALLY, *shlex.split(EVALUATE), "--report=logs", "--suite=stored")
    stored = hashlib.sha256((FILES / "inspect.eval").read_bytes()).hexdigest()
    check(any(Path(os.environ["TALLY_DOCUMENTS"]).rglob(f"*{stored[2:]}")), "the log is not stored")
    monitor = f"monitor --key=carol --endpoint=eu --kind=drift --from=-1d --root={'ab' * 32} --draft"
    check(tally(monitor, "--report=logs").json()["monitoring_reported"]["report_digest"] == stored, "monitor")
    typed = ("--suite=s", f"--tests={own}", "--result=passed")
    for option in ("--metrics=a=1", "--attach"):
        check(draft("logs", *typed, option)["report_digest"] != stored, f"read with {option}")
    Path("logs/2026-03-02T10-00-00+00-00_sums_b.json").write_text("{")
    refused("logs", "has 2 result files; give one of them as --report: logs/2026-03-02")
    check(not names(draft("logs", *typed, says="none is read")), "one of several files was read")


def record(suite: str, tests: str, version: str = "1") -> None:
    line = f"evaluate --key=alice --version=scorer/{version} --category=quality --result=failed"
    good(TALLY, *line.split(), f"--suite={suite}", f"--tests={tests}")


def earlier_digests() -> None:
    for n, (name, legacy) in enumerate(LEGACY.items()):
        suite = "arithmetic" if "group" in name else f"s{n}"
        record(suite, legacy)
        check(digest(FILES / name, f"--suite={suite}", says="that record") == legacy, f"{name}: new digest")
    legacy = LEGACY["lm-eval-samples.json"]
    check(digest(FILES / "lm-eval-samples-other-data.json", "--suite=s1", says=legacy) != legacy, "a guess")
    # A baseline of another version, from a run with another number of processes.
    good(TALLY, *"register --key=alice --model=scorer --version=2 --base=base/tiny-llama adapter".split())
    for suite, first, second in (("more", ONE, TWO), ("fewer", TWO, ONE)):
        legacy = LEGACY[first.name]
        record(suite, legacy, version="2")
        check(digest(second, f"--suite={suite}") == legacy, "the number of processes matters")
        check(digest(OTHER, f"--suite={suite}", says=f"--tests={legacy}") != legacy, "other data")
    good(TALLY, *"evaluate retract --key=alice --version=scorer/2 --suite=more --cause=contamination".split())
    check(digest(ONE, "--suite=more") == digest(ONE, "--suite=new"), "a retracted result counts")
    # A run with samples continues one without them. The reverse would be a guess.
    for bare, logged in (
        (FILES / "lm-eval.json", ONE),
        (FILES / "inspect-quiz-no-samples.eval", FILES / "inspect-quiz.eval"),
    ):
        weak, strong = digest(bare, "--suite=new"), digest(logged, "--suite=new")
        record("weak", weak)
        record("strong", strong)
        continued = digest(logged, "--suite=weak", says="does not cover the questions")
        check(continued == weak, f"{logged} does not continue {bare}")
        check(digest(bare, "--suite=strong", says=f"--tests={strong}") == weak, f"{bare} is guessed")
        record("earlier", weak, version="2")
        check(digest(logged, "--suite=earlier", says=f"--tests={weak}") == strong, "a weak digest spreads")


def recipes() -> None:
    for line in (
        "policy publish --key=alice --with=bob --policy=pipeline",
        "keygen --name=trainer --out=trainer",
        "principal register --key=alice --with=bob --principal=trainer --kind=service",
        "key enrol --key=alice --with=bob --principal=trainer --public-key=trainer.pub",
        "principal update --key=alice --principal=trainer --responsible=alice",
    ):
        good(TALLY, *line.split())
    Path("code").mkdir()
    Path("code/train.py").write_text("pass\n")
    good(TALLY, *"code register --key=alice --code=trainer code".split())
    legacy = LEGACY["inspect.eval"]
    Path("recipe.yaml").write_text(RECIPE.format(tests=legacy))
    good(TALLY, *"recipe propose --key=alice --recipe=tuned --file=recipe.yaml".split())
    check(digest(FILES / "inspect.eval", "--suite=of-recipe") == legacy, "the recipe's digest")


RECIPE = """\
models: [scor*]
environment: production
service: trainer
expires: 90d
bases: [tiny-llama]
code: [trainer]
named_data: {{names: ["{{model}}"], registered_by: [trainer]}}
suites:
  - {{category: quality, suite: of-recipe, tests: "{tests}", metrics: [{{name: accuracy, at_least: 0.1}}]}}
"""


def gguf() -> None:
    def shown(tensors: list[tuple[int, int]], size: int) -> str:
        """Describe a file with `size` bytes for tensors of 256 weights, given as (type, offset)."""
        head = b"GGUF" + struct.pack("<IQQ", 3, len(tensors), 0)
        for n, (kind, offset) in enumerate(tensors):
            head += struct.pack("<QcIQIQ", 1, b"%d" % n, 1, 256, kind, offset)
        Path("weights").mkdir(exist_ok=True)
        Path("weights/model.gguf").write_bytes(head + bytes(-len(head) % 32) + b"U" * size)
        return tally("adapter show weights").text

    for tensors, size, truncated, unchecked in [
        ([(42, 0)], 72, False, False),
        ([(42, 0)], 71, True, False),
        ([(42, 0), (42, 64)], 128, False, True),  # a fork's smaller type with the same number
        ([(99, 0)], 1, False, True),
        ([(0, 0), (99, 1024)], 1024, True, False),
        ([(99, 0), (0, 64)], 1088, False, False),
        ([(99, 0), (0, 64)], 1087, True, False),
    ]:
        text = shown(tensors, size)
        got = ("is truncated" in text, "cannot check whether" in text)
        check(got == (truncated, unchecked), f"{tensors} in {size} bytes: {text}")


def main() -> None:
    tests: list[Callable[[], None]] = [harness_coverage, old_harness, inspect_coverage, models]
    with tempfile.TemporaryDirectory() as home:
        sandbox = good(TALLY, "sandbox", "start", "--json", f"--dir={home}/sandbox").json()
        try:
            os.environ.update(TALLY_CLUSTER=sandbox["cluster"], TALLY_TRUST=sandbox["trust"])
            os.environ.update(TALLY_CA=sandbox["trust"], TALLY_DOCUMENTS=f"{home}/documents")
            os.chdir(sandbox["directory"])
            register = "register --key=alice --model=scorer --version=1 --base=base/tiny-llama"
            good(TALLY, *register.split(), "adapter")
            for test in (*tests, stable_digests, folders, earlier_digests, recipes, gguf):
                test()
        finally:
            os.chdir("/")
            good(TALLY, "sandbox", "stop", f"--dir={home}/sandbox")


main()
