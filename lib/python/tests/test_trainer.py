"""Runs a real Trainer and PEFT on distilgpt2: `tests/process/python/test_python.py trainer`."""

import json
import os
import signal
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

import tally_ledger

if not find_spec("peft"):
    pytest.skip("run `tests/process/python/test_python.py trainer`", allow_module_level=True)

HUB_ID = "distilbert/distilgpt2"


@pytest.fixture(scope="module")
def work(cluster, adapter, tmp_path_factory):  # noqa: ARG001 (it creates the model)
    os.environ.update(HF_HUB_DISABLE_TELEMETRY="1", OMP_NUM_THREADS="1")
    from huggingface_hub import snapshot_download

    snapshot_download(HUB_ID, allow_patterns=["config.json", "model.safetensors"])
    os.environ["HF_HUB_OFFLINE"] = "1"
    folder = tmp_path_factory.mktemp("training")
    (folder / "tokens.txt").write_text("".join(f"{n} 11 12 13\n" for n in range(8)))
    with tally_ledger.connect(key=cluster.key("author")) as ledger:
        ledger.command("base register", HUB_ID, base="distilgpt2")
        ledger.command("dataset register", folder / "tokens.txt", dataset="tokens")
    return folder


@pytest.fixture
def job(cluster, work):
    def run(name, *more, base="distilgpt2"):
        (work / name / "out").mkdir(parents=True, exist_ok=True)
        script = Path(__file__).with_name("trainer_job.py")
        command = [sys.executable, script, cluster.key("author"), name, base, *more]
        return subprocess.run(command, cwd=work / name, capture_output=True, text=True, check=False)

    return run


def events(ledger, name):
    records = ledger.follow(subject=f"model/scorer/run/{name}", wait=False)
    return [record["event"] for record in records]


def flop(event):
    number = event["event"]["run_completed"]["effort"]["compute_flop"]
    return number["value"] * 10 ** number.get("exponent", 0)


def test_a_preempted_job_resumes_and_is_counted_once(ledger, work, job):
    killed = job("preempted", "3")
    assert killed.returncode == -signal.SIGTERM, killed.stderr
    for name in ("preempted", "whole"):
        done = job(name)
        assert done.returncode == 0, done.stderr
    resumed, whole = events(ledger, "preempted"), events(ledger, "whole")
    assert [event["type"] for event in resumed] == ["run.started", "run.completed"]
    assert flop(resumed[1]) == flop(whole[1]) > 0

    again = job("whole")  # resumes from its last checkpoint, so no step remains
    assert again.returncode == 0, again.stderr
    assert "whole.attempt-2" in again.stderr

    folder = work / "preempted"
    settings = json.loads((folder / "out/hyper-parameters.json").read_text())
    assert settings["peft_config"]["default"]["r"] == 4
    assert (folder / "adapter/training_args.bin").exists()
    receipt = ledger.register(
        folder / "adapter", model="scorer", version="real", base="distilgpt2", run="preempted"
    )
    version = receipt.record["event"]["event"]["version_registered"]
    assert (version["config"]["rank"], version.get("pickle", False)) == (4, False)


def test_another_base_than_the_loaded_one_is_refused(ledger, job):
    assert "MismatchError" in job("mistaken", base="tiny-llama").stderr
    assert events(ledger, "mistaken") == []
