"""The numbers of NumPy and PyTorch give the same events as Python's own."""

import hashlib
import json

import numpy as np
import pytest

import tally_ledger
from tally_ledger.errors import InvalidError

pytestmark = pytest.mark.usefixtures("named_base")


class Tensor:
    """The parts of torch.Tensor that matter here. Its text is not a number."""

    def __init__(self, value):
        self._array = np.asarray(value)
        self.shape = self._array.shape

    def item(self):
        return self._array.item()

    def __float__(self):
        return float(self.item())

    def __iter__(self):
        return map(Tensor, self._array)


FORMS = [
    lambda value: np.asarray(value)[()],
    np.asarray,
    lambda value: np.asarray([[value]]),
    Tensor,
    lambda value: Tensor([value]),
]
DIGEST = hashlib.sha256(b"numbers").hexdigest()
TEST = {"version": "scorer/1", "category": "quality", "suite": "numbers", "tests": DIGEST}


@pytest.mark.parametrize("form", FORMS)
def test_options(ledger, form):
    def payloads(number):
        metrics = {"loss": number(0.25), "errors": number(0)}
        evaluation = ledger.draft("evaluate", **TEST, metrics=metrics, samples=number(50))
        run = {"run": "scorer/numbers", "base": "tiny-llama", "method": "lora"}
        start = ledger.draft("run start", **run, hyper_parameters=DIGEST, seed=number(7))
        return evaluation["evaluation_recorded"], start["run_started"]

    assert payloads(form) == payloads(lambda value: value)


@pytest.mark.parametrize("form", FORMS)
def test_flop_flags_and_time_limits(cluster, adapter, form):
    limits = {"timeout": form(20.0), "witness_wait": form(1)}
    with tally_ledger.connect(key=cluster.key("author"), **limits) as ledger:
        name = f"scorer/numbers-{FORMS.index(form)}"
        settings = {"base": "tiny-llama", "method": "lora", "hyper_parameters": DIGEST}
        ledger.command("run start", run=name, **settings, store_credentials=form(np.True_))
        end = ledger.draft("run complete", run=name, output_root=adapter.folder, flop=form(1.5e18))
        assert end["run_completed"]["effort"]["compute_flop"] == {"value": 15, "exponent": 17}
        assert next(ledger.follow(form(2), wait=False))["index"] == 2
        with ledger.watch(adapter.folder, environment="production") as watch:
            assert watch.wait(form(0.0)).approved


def test_a_float32_keeps_its_digits(ledger):
    for value in np.float32(0.9), np.array([0.9], dtype=np.float32):
        event = ledger.draft("evaluate", **TEST, metrics={"accuracy": value})
        assert event["evaluation_recorded"]["metrics"][0]["value"] == {"value": 9, "exponent": -1}


@pytest.mark.parametrize("value", [np.True_, Tensor(np.True_), np.zeros(2), Tensor([1, 2])])
def test_other_values_are_no_metrics(ledger, value):
    with pytest.raises(InvalidError, match="accuracy"):
        ledger.draft("evaluate", **TEST, metrics={"accuracy": value})


def test_reports_settings_and_events(ledger):
    report = {"metrics": {"f1": np.float32(0.8)}, "groups": {np.int64(1): {"f1": Tensor(0.5)}}}
    test = {name: value for name, value in TEST.items() if name != "version"}
    receipt = ledger.evaluate("scorer/1", **test, report=report)
    stored = ledger.document(
        receipt.record["event"]["event"]["evaluation_recorded"]["report_digest"]
    )
    assert json.loads(stored) == {"metrics": {"f1": 0.8}, "groups": {"1": {"f1": 0.5}}}

    settings = {"betas": np.array([0.9, 0.99], np.float32), "layers": Tensor([3]), "fp16": np.True_}
    run = {"run": "scorer/numbers-json", "base": "tiny-llama", "method": "lora"}
    event = ledger.draft("run start", **run, hyper_parameters=settings)
    stored = ledger.document(event["run_started"]["hyper_parameters_digest"])
    assert json.loads(stored) == {"betas": [0.9, 0.99], "layers": [3], "fp16": True}

    event["claimed_time_ms"] = np.int64(event["claimed_time_ms"])
    assert ledger.record(event, dry_run=True).allowed
    assert ledger.post(event).result().index == ledger.record(event).index


def test_derived_metrics(ledger, tmp_path):
    report = tmp_path / "groups.csv"
    report.write_text("attribute,group,rate\nsex,F,0.4\nsex,M,0.5\n")
    event = ledger.draft("evaluate", **TEST, report=report, derive=["rate/ratio", "rate/min"])
    tenths = {
        (one["name"], one.get("group")): one["value"]["value"]
        for one in event["evaluation_recorded"]["metrics"]
    }
    assert tenths["rate/ratio", "sex"] == 8
    assert tenths["rate/min", None] == tenths["rate", "sex=F"] == 4
