#!/usr/bin/env python3
"""Run lm-evaluation-harness and Inspect on tiny local tasks, and keep the files that they write.

Usage: make.py FOLDER. It needs the packages of requirements.txt, and no network.
"""

import contextlib
import json
import os
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest import mock

QUESTIONS = [(f"{n} + {n}", str(2 * n)) for n in range(1, 7)]
TASK = """\
task: {name}
dataset_path: json
dataset_kwargs: {{data_files: {{test: sums.jsonl}}}}
test_split: test
output_type: multiple_choice
doc_to_text: "{prompt}"
doc_to_choice: choices
doc_to_target: 0
metric_list: [{{metric: acc}}, {{metric: acc_norm}}]
metadata: {{version: 1.0}}
"""
GROUP = """\
group: arithmetic
task: [sums, sums_short]
aggregate_metric_list: [{metric: acc, weight_by_size: true}]
"""
NOT_FINITE = """\
task: diverged
dataset_path: json
dataset_kwargs: {data_files: {test: sums.jsonl}}
test_split: test
output_type: generate_until
doc_to_text: question
doc_to_target: answer
generation_kwargs: {until: ["."]}
process_results: !function scores.process
metric_list:
  - {metric: loss, aggregation: mean, higher_is_better: false}
  - {metric: exact, aggregation: mean, higher_is_better: true}
"""
SCORES = "def process(doc, results):\n    return {'loss': float('nan'), 'exact': 0.0}\n"


def write_tasks(prompt="What is {{question}}?", questions=QUESTIONS):
    rows = [{"question": q, "answer": a, "choices": [a, a + "1"]} for q, a in questions]
    Path("sums.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    Path("tasks").mkdir(exist_ok=True)
    Path("tasks/sums.yaml").write_text(TASK.format(name="sums", prompt=prompt))
    Path("tasks/short.yaml").write_text(TASK.format(name="sums_short", prompt="{{question}} ="))
    Path("tasks/group.yaml").write_text(GROUP)
    Path("tasks/diverged.yaml").write_text(NOT_FINITE)
    Path("tasks/scores.py").write_text(SCORES)


def harness(to, tasks, model="first", **options):
    """Do what `lm-eval run --model dummy --output_path out` does, without its 10,000 own tasks."""
    import lm_eval
    from lm_eval.loggers import EvaluationTracker
    from lm_eval.tasks import TaskManager

    tracker = EvaluationTracker(output_path="out")
    arguments = {"pretrained": model}
    results = lm_eval.simple_evaluate(
        "dummy",
        model_args=arguments,
        tasks=tasks,
        task_manager=TaskManager(include_path="tasks", include_defaults=False, metadata=arguments),
        evaluation_tracker=tracker,
        random_seed=len(model),
        **{"log_samples": False, **options},
    )
    samples = results.pop("samples", None)
    results["pretty_env_info"] = ""  # it describes the machine
    tracker.save_results_aggregated(results=results, samples=samples)
    (written,) = Path("out").rglob("results_*.json")
    to.write_text(written.read_text().replace(f"{Path.cwd()}/", ""))
    shutil.rmtree("out")


def harness_folder(to: Path, processes: int = 1, model: str = "pretrained=first", **options: object) -> None:
    """Keep the output folder of a run with --log_samples.

    The harness divides the samples and merges them as under `accelerate launch`. The processes
    run one after the other, the first one last, so that they need no PyTorch to communicate.
    """
    import lm_eval.evaluator
    from lm_eval.loggers import EvaluationTracker
    from lm_eval.models.dummy import DummyLM
    from lm_eval.tasks import TaskManager

    sent: list[list[object]] = [[], []]

    class Process(DummyLM):
        gathered = 0

        def all_gather(self, _: object) -> object:
            counts = mock.Mock()
            counts.cpu().detach().numpy().tolist.return_value = [0] * processes
            return counts

        def gather_object(self, part: object, dst: int = 0) -> list[object]:
            self.gathered += 1
            sent[self.gathered - 1].insert(0, part)
            return sent[self.gathered - 1]

    manager = TaskManager(include_path="tasks", include_defaults=False)
    evaluate = torch_for(processes)(lm_eval.evaluator.evaluate)
    for rank in reversed(range(processes)):
        tracker, process = EvaluationTracker(output_path="out"), Process()
        process._rank, process._world_size = rank, processes
        with mock.patch.multiple("lm_eval.evaluator", add_env_info=mock.Mock(), evaluate=evaluate):
            results = lm_eval.simple_evaluate(
                process, model, ["sums"], task_manager=manager, evaluation_tracker=tracker, **options
            )
    results["lm_eval_version"] = lm_eval.__version__
    samples = results.pop("samples")
    tracker.save_results_aggregated(results=results, samples=samples)
    tracker.save_results_samples("sums", samples["sums"])
    for written in Path("out").rglob("results_*.json"):
        written.write_text(written.read_text().replace(f"{Path.cwd()}/", ""))
    shutil.move("out", to)


@contextlib.contextmanager
def torch_for(processes: int) -> Iterator[None]:
    """With several processes, the harness imports PyTorch to count their requests."""
    added = processes > 1 and "torch" not in sys.modules
    if added:
        sys.modules["torch"] = mock.Mock(__spec__=mock.Mock(), Tensor=type("Tensor", (), {}))
    yield
    if added:
        del sys.modules["torch"]


def inspect_quiz(to: Path, seed: int = 1, right: int = 0, lost: str = "", **options: object) -> None:
    """Ask multiple-choice questions in a random order. `lost` says what happens to one of them."""
    import inspect_ai
    from inspect_ai.dataset import MemoryDataset, Sample
    from inspect_ai.model import ModelOutput, ModelUsage, get_model
    from inspect_ai.scorer import Score, accuracy, scorer
    from inspect_ai.solver import multiple_choice

    def reply(*_: object) -> ModelOutput:
        output = ModelOutput.from_content("mockllm", "ANSWER: A")
        output.usage = ModelUsage()
        return output

    @scorer(metrics=[accuracy()])
    def judge():  # noqa: ANN202 - Inspect inspects this signature
        async def score(state: Any, _: object) -> Score | None:
            if state.sample_id == 1 and state.epoch == 1 and lost:
                return Score.unscored() if lost == "unscored" else None
            return Score(value="C")

        return score

    samples = [Sample(q, [a, a + "1", a + "2", a + "3"], "ABCD"[right]) for q, a in QUESTIONS[:3]]
    dataset = MemoryDataset(samples, "quiz")
    dataset.shuffle(seed)
    dataset.shuffle_choices(seed)
    task = inspect_ai.Task(dataset, solver=multiple_choice(), scorer=judge(), name="quiz")
    model = get_model("mockllm/model", custom_outputs=reply, memoize=False)
    (log,) = inspect_ai.eval(task, model=model, log_dir="logs", display="none", **options)
    shutil.move(log.location, to)


def inspect(to, answer="2", questions=QUESTIONS, fail=False, **options):
    import inspect_ai
    from inspect_ai.dataset import MemoryDataset, Sample
    from inspect_ai.model import ChatMessageUser, ModelOutput, ModelUsage, get_model
    from inspect_ai.scorer import accuracy, grouped, includes, match, stderr

    def reply(messages, *_):
        if fail and messages[-1].text == questions[-1][0]:
            raise RuntimeError("the model failed")
        output = ModelOutput.from_content("mockllm", answer)
        output.usage = ModelUsage()  # otherwise the mock downloads a tokeniser
        return output

    samples = [
        Sample([ChatMessageUser(content=q)], target=a, metadata={"size": ("small", "large")[n // 3]})
        for n, (q, a) in enumerate(questions)
    ]
    scorers = [match(), includes()] if options.pop("two_scorers", False) else match()
    metrics = [accuracy(), stderr()]
    if options.pop("by_size", False):
        metrics = [grouped(accuracy(), "size")]
    task = inspect_ai.Task(MemoryDataset(samples, "sums"), scorer=scorers, metrics=metrics, name="Sums")
    model = get_model(f"mockllm/says-{answer}", custom_outputs=reply)
    (log,) = inspect_ai.eval(
        task, model=model, log_dir="logs", log_format=to.suffix[1:], display="none", **options
    )
    if not fail:
        shutil.move(log.location, to)
        return
    # Tracebacks name this machine's folders, so Inspect writes the log again without them.
    log = inspect_ai.log.read_eval_log(log.location)
    events = [event for sample in log.samples for event in sample.events]
    for error in [log.error, *(getattr(part, "error", None) for part in log.samples + events), *events]:
        if getattr(error, "traceback", None):
            error.traceback = error.traceback_ansi = ""
    inspect_ai.log.write_eval_log(log, to)


def main(to):
    write_tasks()
    harness(to / "lm-eval.json", ["sums"])
    harness(to / "lm-eval-other-model.json", ["sums"], model="the-second")
    harness(to / "lm-eval-samples.json", ["sums"], log_samples=True)
    harness(to / "lm-eval-group.json", ["arithmetic"])
    harness(to / "lm-eval-two-tasks.json", ["sums", "sums_short"], bootstrap_iters=0)
    harness(to / "lm-eval-limited.json", ["sums"], limit=2)
    harness(to / "lm-eval-nan.json", ["diverged"])
    harness(to / "lm-eval-selected.json", ["sums"], samples={"sums": [0, 3]})
    harness(to / "lm-eval-predict-only.json", ["sums"], predict_only=True)
    harness_folder(to / "lm-eval-output-1")
    harness_folder(to / "lm-eval-output-2", 2, "pretrained=base,peft=runs/7,token=secret", random_seed=7)
    write_tasks(prompt="Compute {{question}}.")
    harness(to / "lm-eval-other-prompt.json", ["sums"])
    other = [*QUESTIONS[:-1], ("7 + 7", "14")]
    write_tasks(questions=other)
    harness(to / "lm-eval-samples-other-data.json", ["sums"], log_samples=True)
    harness_folder(to / "lm-eval-output-other-data")

    inspect_quiz(to / "inspect-quiz.eval")
    inspect_quiz(to / "inspect-quiz-shuffled.eval", seed=2, limit=100)
    inspect_quiz(to / "inspect-quiz-other-answers.eval", right=1)
    inspect_quiz(to / "inspect-quiz-no-samples.eval", log_samples=False)
    inspect_quiz(to / "inspect-quiz-unscored.eval", lost="unscored")
    inspect_quiz(to / "inspect-quiz-skipped.eval", lost="skipped")
    inspect_quiz(to / "inspect-quiz-epoch-unscored.eval", lost="unscored", epochs=2)
    inspect(to / "inspect.eval")
    inspect(to / "inspect-other-model.json", answer="5")
    inspect(to / "inspect-other-data.eval", questions=other)
    inspect(to / "inspect-two-scorers.eval", two_scorers=True, epochs=2)
    inspect(to / "inspect-grouped.eval", by_size=True)
    inspect(to / "inspect-limited.eval", limit=2)
    inspect(to / "inspect-sample-failed.eval", fail=True, fail_on_error=False)
    inspect(to / "inspect-failed.eval", fail=True)


if __name__ == "__main__":
    folder = Path(sys.argv[1]).resolve()
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as scratch:
        os.chdir(scratch)
        os.environ.update(HOME=scratch, HF_HOME=scratch, XDG_DATA_HOME=scratch, XDG_CACHE_HOME=scratch)
        os.environ.update(HF_HUB_OFFLINE="1", HF_DATASETS_OFFLINE="1", HF_HUB_DISABLE_TELEMETRY="1")
        os.environ.update(AWS_EC2_METADATA_DISABLED="true", DO_NOT_TRACK="1")
        main(folder)
