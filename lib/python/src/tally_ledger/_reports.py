"""Converts a mapping, a fairlearn MetricFrame or an MLflow run into a result file.

Neither package is imported: an object is recognised by its attributes. The C library reads the
file, so the rules of docs/reference/result-files.md apply to these objects too.
"""

from __future__ import annotations

import contextlib
import json
import math
import os
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

from ._numbers import jsonable, number_text
from .errors import InvalidError

if TYPE_CHECKING:
    from collections.abc import Iterator


class MetricFrame(Protocol):
    """A `fairlearn.metrics.MetricFrame`."""

    @property
    def overall(self) -> Any: ...
    @property
    def by_group(self) -> Any: ...


class Run(Protocol):
    """An `mlflow.entities.Run`."""

    @property
    def info(self) -> Any: ...
    @property
    def data(self) -> Any: ...


#: The names under which a frame has the metric `fairlearn.metrics.count`.
_COUNTS = ("count", "n", "samples", "n_samples", "num_samples", "sample_count", "sample_size")

#: A result file, or an object that is converted into one.
Report = str | os.PathLike[str] | Mapping[str, Any] | MetricFrame | Run


@contextlib.contextmanager
def as_file(report: Report | None) -> Iterator[str | os.PathLike[str] | None]:
    """Yield the path of a report, which is temporary if the report is an object."""
    if report is None or isinstance(report, str | os.PathLike):
        yield report
        return
    if isinstance(report, Mapping):
        name, document = "report", _of_mapping(report)
    elif hasattr(report, "by_group"):
        name, document = "MetricFrame", _of_frame(report)
    elif hasattr(report, "info") and hasattr(report, "data"):
        name, document = "MLflow-run", _of_run(report)
    else:
        raise InvalidError(
            f"report is a {type(report).__name__}",
            "pass a path, a dict, a fairlearn MetricFrame or an MLflow run",
        )
    with tempfile.TemporaryDirectory(prefix="tally-") as folder:
        path = Path(folder, f"{name}.json")
        path.write_text(json.dumps(document, indent=2, sort_keys=True) + "\n", encoding="ascii")
        yield path


def _number(name: object, value: Any) -> int | float:
    text = number_text(value)
    try:
        return int(text) if text.lstrip("-").isdigit() else float(text)
    except ValueError:
        raise InvalidError(
            f"the metric {name} is a {type(value).__name__}, not a number",
            "leave it out of the report",
        ) from None


def _tool(package: str) -> str:
    return f"{package} {getattr(sys.modules.get(package), '__version__', '')}".strip()


def _of_mapping(report: Mapping[str, Any]) -> Any:
    try:
        return json.loads(json.dumps(jsonable(report)))  # the keys become strings, which sort
    except TypeError as problem:
        raise InvalidError(
            f"report cannot be written as JSON: {problem}", "leave that value out"
        ) from None


def _of_frame(frame: Any) -> dict[str, Any]:
    if frame.control_levels:
        raise InvalidError(
            "the MetricFrame has control features, so it has no overall values",
            "record a separate frame for each value of the control features",
        )
    table, overall = frame.by_group, frame.overall
    if table.ndim == 1:  # the frame was made from one function
        table, overall = table.to_frame(), {table.name: overall}
    metrics = {str(name): _number(name, value) for name, value in overall.items()}
    count = next((name for name in metrics if name.lower() in _COUNTS), None)
    groups: dict[str, dict[str, int | float]] = {}
    document: dict[str, Any] = {"tool": _tool("fairlearn"), "metrics": metrics, "groups": groups}
    for key, row in table.iterrows():
        values = {str(name): _number(name, value) for name, value in row.items()}
        labels = key if table.index.nlevels > 1 else (key,)
        parts = zip(frame.sensitive_levels, labels, strict=True)
        group = ",".join(f"{feature}={label}" for feature, label in parts)
        # fairlearn lists every combination of features, and keeps no record of which have samples.
        if len(labels) > 1 and all(math.isnan(value) for value in values.values()):
            if count is not None:
                continue
            document["incomplete"] = (
                "a group has only NaN; add the metric 'count' (fairlearn.metrics.count) to show "
                "whether it has samples"
            )
        if group in groups:
            raise InvalidError(f"two groups are both written as {group}", "rename one of them")
        groups[group] = values
    if count is not None and float(metrics[count]).is_integer():
        document["samples"] = int(metrics[count])
        # pandas leaves out the samples whose feature is missing.
        if (lost := metrics[count] - sum(values[count] for values in groups.values())) > 0:
            document["incomplete"] = (
                f"{lost:.0f} samples are in no group; label missing features as 'unknown'"
            )
    return document


def _of_run(run: Any) -> dict[str, Any]:
    metrics = {name: _number(name, value) for name, value in run.data.metrics.items()}
    for name, value in metrics.items():
        if abs(value) == sys.float_info.max:  # how MLflow's SQL stores keep an infinity
            metrics[name] = math.copysign(math.inf, value)
    document = {"tool": _tool("mlflow"), "run_id": run.info.run_id, "metrics": metrics}
    if run.info.status != "FINISHED":
        document["incomplete"] = (
            f"the run has the status {run.info.status} (mlflow.get_run() returns its current state)"
        )
    if datasets := sorted(_test_data(run)):
        document["tests"] = {"datasets": datasets, "metrics": sorted(metrics)}
    return document


def _test_data(run: Any) -> set[tuple[str, str]]:
    """Return the names and digests of a run's data sets, except those that it trained on."""
    found = set()
    for used in getattr(getattr(run, "inputs", None), "dataset_inputs", ()):
        context = {tag.key: tag.value for tag in used.tags}.get("mlflow.data.context", "")
        if not context.lower().startswith("train"):
            found.add((used.dataset.name, used.dataset.digest))
    return found
