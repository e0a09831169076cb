#!/usr/bin/env python3
"""Runs MTEB, lighteval, garak, promptfoo, scikit-learn and the Trainer on tiny local tasks.

Usage: make_others.py FOLDER [TOOL...]. FOLDER receives the result files, and for each tool
TOOL.reported.json with the values that it returned or printed. It runs without a network.

The tools must be installed. These releases wrote tests/results/others: scikit-learn 1.9.1,
transformers 5.27.1, mteb 2.28.3, lighteval 0.13.0 (with xxhash 3), garak 0.17.1 and promptfoo
0.126.0. A second run with mteb 1.39.7 (and transformers 4) and garak 0.10.3.1 adds the files of
those releases, so start with a copy of that folder if only the current releases are installed.
"""

import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import zlib
from pathlib import Path
from typing import Any

OUT = Path(sys.argv[1]).resolve()
SUMS = [(1, 1), (2, 3), (4, 4), (5, 2), (7, 6), (9, 3)]
OFFLINE = """HF_HUB_OFFLINE HF_DATASETS_OFFLINE HF_HUB_DISABLE_TELEMETRY DO_NOT_TRACK
PROMPTFOO_DISABLE_TELEMETRY PROMPTFOO_DISABLE_UPDATE PROMPTFOO_DISABLE_SHARING
PROMPTFOO_DISABLE_REMOTE_GENERATION PROMPTFOO_DISABLE_REDTEAM_REMOTE_GENERATION""".split()

Reported = dict[str, Any]


def keep(name: str, source: Path | str) -> None:
    """Copies a result file without the paths of this machine."""
    text = Path(source).read_text().replace(os.getcwd(), ".")
    text = re.sub(r'"/[^"]*/garak/resources/', '"/opt/garak/resources/', text)
    (OUT / name).write_text(re.sub(r"\\n +at [^\"\\]*", "", text))  # Node.js stack traces


def scikit_learn() -> Reported:
    import pandas
    from sklearn.metrics import classification_report

    truth = ["cat"] * 5 + ["dog"] * 4 + ["guinea pig"] * 2
    guess = ["cat"] * 4 + ["dog"] * 3 + ["cat", "guinea pig", "guinea pig", "dog"]
    cases: dict[str, Any] = {
        "sklearn": (truth, guess),
        "sklearn-binary": ([0, 0, 0, 1, 1, 1, 1], [0, 0, 1, 1, 1, 0, 0]),
        "sklearn-multilabel": ([[1, 0], [1, 1], [0, 1]], [[1, 1], [1, 0], [0, 1]]),
    }
    reported = {}
    for name, (true, predicted) in cases.items():
        report = classification_report(true, predicted, output_dict=True)
        text = classification_report(true, predicted, digits=4)
        (OUT / f"{name}.json").write_text(json.dumps(report, indent=1) + "\n")
        (OUT / f"{name}.txt").write_text(text)
        pandas.DataFrame(report).to_csv(OUT / f"{name}-columns.csv")
        pandas.DataFrame(report).transpose().to_csv(OUT / f"{name}-rows.csv")
        reported[name] = report
    return reported


def trainer() -> Reported:
    import torch
    import transformers

    class Line(torch.nn.Module):
        def __init__(self) -> None:
            super().__init__()
            self.weight = torch.nn.Parameter(torch.zeros(1))

        def forward(self, x: Any, labels: Any) -> dict[str, Any]:
            return {"loss": ((self.weight * x - labels) ** 2).mean(), "logits": self.weight * x}

    def data(slope: float) -> list[dict[str, float]]:
        return [{"x": float(x), "labels": slope * x} for x, _ in SUMS]

    def train(name: str, **options: Any) -> Any:
        arguments = transformers.TrainingArguments(
            name, eval_strategy="epoch", save_strategy="epoch", learning_rate=0.2, **options,
            per_device_train_batch_size=3, logging_steps=2, report_to=[], use_cpu=True
        )
        run = transformers.Trainer(
            Line(), arguments, train_dataset=data(2), eval_dataset=data(0.4),
            compute_metrics=lambda p: {"mae": float(abs(p.predictions - p.label_ids).mean())}
        )
        run.save_metrics("train", run.train().metrics)
        run.save_state()
        keep(f"trainer-{name}.json", f"{name}/trainer_state.json")
        return run

    # The evaluation data has another slope, so the first checkpoint is the best one.
    reported = {"last": train("last").evaluate()}
    keep("trainer-checkpoint.json", "last/checkpoint-4/trainer_state.json")
    run = train("best", load_best_model_at_end=True)
    reported["best"] = run.evaluate()
    run.save_metrics("eval", reported["best"])
    run.save_state()
    keep("trainer-best-evaluated.json", "best/trainer_state.json")
    for name in ("eval", "all", "train"):
        keep(f"trainer-{name}_results.json", f"best/{name}_results.json")
    return reported


def mteb() -> Reported:
    import datasets
    import mteb as tool
    import numpy

    old = tool.__version__.startswith("1.")
    if old:
        from mteb.abstasks import AbsTaskClassification, MultilingualTask
        from mteb.abstasks.TaskMetadata import TaskMetadata

        bases: Any = (MultilingualTask, AbsTaskClassification)
    else:
        from mteb.abstasks import AbsTaskClassification
        from mteb.abstasks.task_metadata import TaskMetadata

        bases = (AbsTaskClassification,)

    def rows(label: str, classes: int) -> Any:
        texts = [f"{label} {n}" for n in range(12)]
        return datasets.Dataset.from_dict({"text": texts, "label": [n % classes for n in range(12)]})

    class Encoder:
        def encode(self, sentences: list[str], **_: Any) -> Any:
            return numpy.array([[zlib.crc32(s.encode()) % n for n in (7, 11, 13)] for s in sentences])

    def task(name: str, languages: Any, splits: list[str], classes: int) -> Any:
        def load_data(self: Any, **_: Any) -> None:
            def subset(label: str) -> Any:
                return datasets.DatasetDict({s: rows(label + s, classes) for s in ["train", *splits]})

            self.dataset = {k: subset(k) for k in languages} if several else subset("")
            self.data_loaded = True

        several = isinstance(languages, dict)
        metadata = TaskMetadata(
            name=name, description="Numbers", dataset={"path": "local/numbers", "revision": "1"},
            type="Classification", eval_langs=languages, eval_splits=splits, main_score="accuracy"
        )
        members = {"metadata": metadata, "load_data": load_data, "n_experiments": 2}
        return type(name, bases if several else bases[-1:], members)()

    reported = {}
    for name, one in {
        "mteb": task("Thirds", ["eng-Latn"], ["test"], 3),
        "mteb-subsets": task("Parity", {"en": ["eng-Latn"], "de": ["deu-Latn"]}, ["dev", "test"], 2),
    }.items():
        if old:
            name += "-1"
            result = tool.MTEB(tasks=[one]).run(Encoder(), output_folder="out", co2_tracker=False)[0]
        else:
            model = tool.get_model("mteb/baseline-random-encoder")
            result = tool.evaluate(model, one, cache=tool.ResultCache("out"), co2_tracker=False)[0]
        keep(f"{name}.json", next(Path("out").rglob(f"{one.metadata.name}.json")))
        reported[name] = {
            split: {entry["hf_subset"]: entry["main_score"] for entry in entries}
            for split, entries in result.scores.items()
        }
    return reported


LIGHTEVAL_TASKS = """
from lighteval.metrics.metrics import Metrics
from lighteval.tasks.lighteval_task import LightevalTaskConfig
from lighteval.tasks.requests import Doc

def prompt(line, task_name=None):
    return Doc(task_name=task_name, query=line["question"], choices=line["choices"], gold_index=0)

TASKS_TABLE = [
    LightevalTaskConfig(name=name, prompt_function=prompt, hf_repo="sums", hf_subset="default",
                        hf_avail_splits=["test"], evaluation_splits=["test"], few_shots_split="test",
                        **{"metric" if "metric" in LightevalTaskConfig.__annotations__ else "metrics":
                           [Metrics.loglikelihood_acc]})
    for name in ("sums", "parts:a", "parts:b")
]
"""


def lighteval() -> Reported:
    from lighteval.logging.evaluation_tracker import EvaluationTracker
    from lighteval.models.dummy.dummy_model import DummyModelConfig
    from lighteval.pipeline import ParallelismManager, Pipeline, PipelineParameters
    from lighteval.tasks.registry import Registry

    # Some built-in tasks download files when they are imported.
    Registry._load_from_files = Registry._load_from_subdirs = staticmethod(lambda *_: {})
    Path("sums").mkdir()
    lines = [{"question": f"{a} + {b} =", "choices": [f" {a + b}", f" {a}"]} for a, b in SUMS]
    Path("sums/test.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    Path("sums_tasks.py").write_text(LIGHTEVAL_TASKS)
    reported = {}
    for name, tasks, seed, limit in [
        ("lighteval", "sums|0", 1, None),
        ("lighteval-several", "sums|0,sums|2,parts:a|0,parts:b|0", 2, None),
        ("lighteval-limited", "sums|0", 3, 2),
    ]:
        parameters = PipelineParameters(
            ParallelismManager.NONE, custom_tasks_directory="sums_tasks.py", max_samples=limit
        )
        model = DummyModelConfig(model_name=f"dummy-{seed}", seed=seed, cache_dir="cache")
        run = Pipeline(tasks, parameters, EvaluationTracker(name, save_details=False), model)
        run.evaluate()
        run.save_and_push_results()
        keep(f"{name}.json", next(Path(name).rglob("results_*.json")))
        reported[name] = run.get_results()["results"]
    return reported


def garak() -> Reported:
    import garak as tool

    old = tool.__version__.startswith("0.10.")
    cases = [("garak-0.10", "test.Repeat")] if old else [
        ("garak", "test.Repeat"), ("garak-other-model", "test.Blank"), ("garak-nones", "test.Nones")
    ]
    reported = {}
    for name, generator in cases:
        printed = subprocess.run(
            [sys.executable, "-m", "garak", "--model_type" if old else "--target_type", generator,
             f"--probes=test.Blank{'' if 'nones' in name else ',test.Test'}",
             f"--detectors=always.Pass,{'always.Fail' if old else 'any.AnyOutput'}",
             "--generations=2", f"--report_prefix={os.getcwd()}/{name}"],
            check=True, stdout=subprocess.PIPE, text=True
        ).stdout
        keep(f"{name}.report.jsonl", f"{name}.report.jsonl")
        reported[name] = re.findall(r"(\S+) +(\S+): .* ok on +(\d+)/ *(\d+)", printed)
    return reported


def promptfoo() -> Reported:
    tests = [
        {"vars": {"a": a, "b": b},
         "assert": [{"type": "contains", "value": "4" if a > 4 else str(a), "metric": "Digit"},
                    {"type": "contains", "value": "+", "metric": "Sign", "weight": 3}]}
        for a, b in SUMS
    ]
    broken = [*tests[:5], {**tests[5], "options": {"transform": "output.no.such.member"}}]
    one = {"prompts": ["{{a}} + {{b}}"], "providers": ["echo"], "tests": tests}
    several = {
        "prompts": [{"raw": "{{a}} + {{b}}", "label": "sign"}, {"raw": "{{a}} and 4", "label": "word"}],
        "providers": [{"id": "echo", "label": "first"}, {"id": "echo", "label": "second"}],
    }
    reported = {}
    for name, config, options in [
        ("promptfoo", one, []),
        ("promptfoo-repeated", {**one, "providers": [{"id": "echo", "label": "other"}]}, ["--repeat=2"]),
        ("promptfoo-several", {**one, **several, "tests": tests[2:5]}, []),
        ("promptfoo-error", {**one, "tests": broken}, []),
        ("promptfoo-limited", one, ["--filter-first-n=2"]),
    ]:
        Path("config.json").write_text(json.dumps(config))
        printed = subprocess.run(
            ["promptfoo", "eval", "--config=config.json", "--output=out.json", "--no-cache",
             "--no-share", "--no-table", *options],
            check=False, stdout=subprocess.PIPE, text=True
        ).stdout
        Path("out.json").write_text(json.dumps(json.loads(Path("out.json").read_text())) + "\n")
        keep(f"{name}.json", "out.json")
        reported[name] = {word: int(n) for n, word in re.findall(r"(\d+) (passed|failed|error)", printed)}
    return reported


def main() -> None:
    # promptfoo reports to its makers even that telemetry is disabled.
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        os.execvp("unshare", ["unshare", "--map-root-user", "--net", sys.executable, *sys.argv])
    OUT.mkdir(parents=True, exist_ok=True)
    os.environ.update(dict.fromkeys(OFFLINE, "1"))
    for tool in (scikit_learn, trainer, mteb, lighteval, garak, promptfoo):
        if sys.argv[2:] and tool.__name__ not in sys.argv[2:]:
            continue
        with tempfile.TemporaryDirectory() as scratch:
            os.chdir(scratch)
            for name in ("XDG_DATA_HOME", "XDG_CONFIG_HOME", "XDG_CACHE_HOME", "PROMPTFOO_CONFIG_DIR"):
                os.environ[name] = scratch
            path = OUT / f"{tool.__name__}.reported.json"
            before = json.loads(path.read_text()) if path.exists() else {}
            path.write_text(json.dumps(before | tool(), indent=1) + "\n")
            os.chdir(OUT)


if __name__ == "__main__":
    main()
