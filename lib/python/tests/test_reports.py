"""Evaluations and monitoring reports from result files, fairlearn frames and MLflow runs.

The tests of frames and runs need the packages of tests/results/requirements.txt.
"""

import hashlib
import json
from decimal import Decimal
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pytest
from support import SOURCE

import tally_ledger
from tally_ledger.errors import InvalidError

FILES = Path(SOURCE, "tests/results/files")


@pytest.fixture
def evaluate(cluster, adapter, tmp_path):
    """Return a function that records an evaluation and returns its payload."""
    assert adapter.folder.exists()  # it is registered as scorer/1
    with tally_ledger.connect(key=cluster.key("evaluator")) as ledger:

        def record(**options):
            receipt = ledger.evaluate(
                "scorer/1", category="fairness", documents=tmp_path / "store", **options
            )
            return receipt.record["event"]["event"]["evaluation_recorded"]

        yield record


def values(payload):
    return {
        (one["name"], one.get("group", "")): float(
            Decimal(one["value"].get("value", 0)).scaleb(one["value"].get("exponent", 0))
        )
        for one in payload["metrics"]
    }


def test_result_file(evaluate):
    payload = evaluate(report=FILES / "inspect.eval")
    assert (payload["suite"], payload["result"]) == ("sums", "RESULT_MEASURED")
    assert values(payload)["accuracy", ""] == 1 / 6
    with pytest.raises(InvalidError, match="only 2 of 6 samples"):
        evaluate(report=FILES / "inspect-limited.eval")
    with pytest.raises(InvalidError, match="report is a list"):
        evaluate(report=[1])


def test_select_and_attach(evaluate, tmp_path):
    report = tmp_path / "nested.json"
    report.write_text('{"scores": {"auc": 0.5, "f1": 0.25}, "time": 7}')
    with pytest.raises(InvalidError, match="--select='scores/auc'"):
        evaluate(report=report)
    selected = evaluate(report=report, select=["auc=scores/auc", "scores/f1"])
    assert values(selected) == {("auc", ""): 0.5, ("scores/f1", ""): 0.25}
    typed = {"suite": "typed", "tests": report, "metrics": {"auc": 1}}
    assert values(evaluate(report=FILES / "lm-eval.json", attach=True, **typed)) == {("auc", ""): 1}


def test_free_text(evaluate):
    question = "Is the loan of Ida Flint overdue"
    run = SimpleNamespace(
        info=SimpleNamespace(run_id="1", status="FINISHED"),
        data=SimpleNamespace(metrics={question: 0.5}),
    )
    with pytest.raises(InvalidError, match="may hold free text"):
        evaluate(report=run)
    assert values(evaluate(report=run, record_names=True)) == {(question, ""): 0.5}


def test_typed_metrics(evaluate):
    metrics = {"F1": np.float32(0.8), "pass@1": np.float64(0.016243636028391094), "acc,none": 1e-05}
    test = {"suite": "typed", "tests": FILES / "lm-eval.json"}
    assert values(evaluate(metrics={**metrics, "eval/n": np.int64(3)}, **test)) == {
        ("F1", ""): 0.8,
        ("pass@1", ""): 0.016243636028391094,
        ("acc,none", ""): 1e-05,
        ("eval/n", ""): 3,
    }
    with pytest.raises(InvalidError, match="loss is nan"):
        evaluate(metrics={"loss": np.float32("nan")}, result="passed", **test)
    with pytest.raises(InvalidError, match="contains '='"):
        evaluate(metrics={"a=1,b": 2}, **test)


def test_monitor(cluster, adapter, tmp_path):
    (tmp_path / "drift.csv").write_text("metric;value\npsi;0,04\n")
    with tally_ledger.connect(key=cluster.key("deployer")) as ledger:
        ledger.command(
            "endpoint register", endpoint="monitored", environment="production", kind="online"
        )
        ledger.add_version("scorer/1", endpoint="monitored", root=adapter.folder)
        receipt = ledger.monitor(
            "monitored", kind="drift", from_="-1d", report=tmp_path / "drift.csv"
        )
    payload = receipt.record["event"]["event"]["monitoring_reported"]
    assert payload["outcome"] == "MONITORING_OUTCOME_MEASURED"
    assert values(payload) == {("psi", ""): 0.04}


def test_metric_frame(evaluate, tmp_path):
    fairlearn = pytest.importorskip("fairlearn.metrics")
    sex, age = ["f", "f", "m", "m"], ["old", "young", "old", "old"]

    def frame(metrics=fairlearn.selection_rate, features=None, predicted=(1, 0, 1, 1), **more):
        return fairlearn.MetricFrame(
            metrics=metrics,
            y_true=[1, 1, 0, 1],
            y_pred=list(predicted),
            sensitive_features=features or {"sex": sex},
            **more,
        )

    payload = evaluate(report=frame())
    assert payload["tool"].startswith("fairlearn 0.")
    assert values(payload) == {
        ("selection_rate", ""): 0.75,
        ("selection_rate", "sex=f"): 0.5,
        ("selection_rate", "sex=m"): 1,
    }
    (stored,) = (tmp_path / "store").rglob(payload["report_digest"])
    assert hashlib.sha256(stored.read_bytes()).hexdigest() == payload["report_digest"]
    assert json.loads(stored.read_text())["groups"]["sex=f"] == {"selection_rate": 0.5}
    assert evaluate(report=frame(predicted=(0, 0, 0, 1)))["suite_digest"] == payload["suite_digest"]

    crossed = values(evaluate(report=frame({"n": fairlearn.count}, {"sex": sex, "age": age})))
    assert {group: count for (_, group), count in crossed.items()} == {
        "": 4,
        "sex=f,age=old": 1,
        "sex=f,age=young": 1,
        "sex=m,age=old": 2,
    }
    with pytest.raises(InvalidError, match="x for sex=m is NaN"):
        evaluate(report=frame({"x": lambda _, y: np.nan if all(y) else 1.0}))
    both = {"sex": sex, "age": age}
    undefined = {"x": lambda _, y: np.nan if len(y) == 2 else 1.0}
    with pytest.raises(InvalidError, match="add the metric 'count'"):
        evaluate(report=frame(undefined, both))
    with pytest.raises(InvalidError, match="x for sex=m,age=old is NaN"):
        evaluate(report=frame({**undefined, "count": fairlearn.count}, both))
    assert int(evaluate(report=frame(fairlearn.count))["samples"]) == 4
    with pytest.raises(InvalidError, match="control features"):
        evaluate(report=frame(control_features={"age": age}))


def test_mlflow_run(evaluate, tmp_path, monkeypatch):
    monkeypatch.setenv("MLFLOW_DISABLE_TELEMETRY", "true")
    monkeypatch.setenv("MLFLOW_ALLOW_FILE_STORE", "true")
    mlflow = pytest.importorskip("mlflow")
    client = mlflow.MlflowClient((tmp_path / "mlruns").as_uri())
    experiment = client.create_experiment("scorer")

    def run(loss, status="FINISHED", train="a", test="b"):
        run_id = client.create_run(experiment).info.run_id
        client.log_metric(run_id, "eval/loss", 9.0, step=0)
        client.log_metric(run_id, "eval/loss", loss, step=1)
        for context, digest in (("training", train), ("eval", test)):
            dataset = mlflow.entities.Dataset(context, digest, "code", "{}")
            tag = mlflow.entities.InputTag("mlflow.data.context", context)
            client.log_inputs(run_id, [mlflow.entities.DatasetInput(dataset, [tag])])
        client.set_terminated(run_id, status)
        return client.get_run(run_id)

    payload = evaluate(report=run(0.25))
    assert values(payload) == {("eval/loss", ""): 0.25}
    assert payload["tool"] == f"mlflow {mlflow.__version__}"
    assert evaluate(report=run(0.5, train="c"))["suite_digest"] == payload["suite_digest"]
    assert evaluate(report=run(0.5, test="c"))["suite_digest"] != payload["suite_digest"]
    with pytest.raises(InvalidError, match="status KILLED"):
        evaluate(report=run(0.5, "KILLED"))
    with pytest.raises(InvalidError, match="eval/loss is NaN"):
        evaluate(report=run(float("nan")))
