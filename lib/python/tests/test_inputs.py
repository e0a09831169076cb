"""Data sets of one file, and bases that are named by their hub id."""

import shutil

import pytest
from support import BIN, good

import tally_ledger
from tally_ledger import _loaded, _recording
from tally_ledger.errors import (
    DeniedError,
    InvalidError,
    MismatchError,
    NotFoundError,
    RefusedError,
)

COMMIT = "0123456789abcdef0123456789abcdef01234567"


def test_a_data_set_may_be_one_file(ledger, tmp_path):
    data, proof = tmp_path / "train.jsonl", tmp_path / "data.tlog-proof"
    data.write_text("{}\n")
    receipt = ledger.command("dataset register", data, dataset="one-file")
    assert tally_ledger.manifest_root(data) == tally_ledger.manifest_root(tmp_path)
    ledger.verify(receipt, data)
    receipt.save(proof)
    good(f"{BIN}/tally", "verify", f"--proof={proof}", f"--dir={data}")
    data.write_text("[]\n")
    with pytest.raises(MismatchError):
        ledger.verify(receipt, data)


def test_a_base_may_be_a_hub_id(adapter, ledger, tmp_path, monkeypatch):
    monkeypatch.setenv("HF_HUB_CACHE", str(tmp_path))
    with pytest.raises(NotFoundError, match="hf download"):
        ledger.command("base register", "org/tiny", base="from-hub")
    model = tmp_path / "models--org--tiny"
    snapshot = shutil.copytree(adapter.folder.parent / "base", model / "snapshots" / COMMIT)
    (model / "refs").mkdir()
    (model / "refs/main").write_text(COMMIT)
    ledger.approved(adapter.folder, environment="production", base="org/tiny")
    check = ("check", "--environment=production", "--base=org/tiny", adapter.folder)
    good(f"{BIN}/tally", *check)
    with pytest.raises(InvalidError, match="has no weights"):
        ledger.command("base register", "org/tiny", base="from-hub")

    (snapshot / "model.onnx").write_text("weights")
    event = ledger.command("base register", "org/tiny", base="from-hub").record["event"]["event"]
    assert event["base_model_registered"] == {"name": "org/tiny", "revision": COMMIT}
    assert event["artifacts"][0]["manifest_root"] == tally_ledger.manifest_root(snapshot)
    with pytest.raises(RefusedError, match=r"added: model\.onnx.*remove those that were added"):
        ledger.approved(adapter.folder, environment="production", base="org/tiny")

    draft = ledger.draft("register", adapter.folder, model="scorer", version="h", base="org/tiny")
    assert draft["version_registered"]["base_model"] == "base/from-hub"
    assert _loaded.registered(ledger, "org/tiny")["artifacts"] == event["artifacts"]


def test_a_refusal_compares_the_folder_with_the_named_version(adapter, ledger, tmp_path):
    folder = shutil.copytree(adapter.folder, tmp_path / "adapter")
    (folder / "adapter_model.safetensors").unlink()
    answer = ledger.check(folder, environment="production", version="scorer/1")
    assert not answer.approved
    assert answer.differences == "missing: adapter_model.safetensors"


def test_a_data_set_may_state_its_class(ledger, tmp_path):
    data = tmp_path / "people.jsonl"
    data.write_text('{"name": "Ada"}\n')
    options = {"dataset": "people", "once": True}
    first = ledger.command("dataset register", data, data_class="internal", **options)
    again = ledger.command("dataset register", data, data_class="internal", **options)
    assert again.index == first.index
    with pytest.raises(DeniedError):
        ledger.command("dataset register", data, data_class="personal", **options)


def test_a_data_set_may_name_its_sources(ledger, tmp_path):
    data = tmp_path / "train.jsonl"
    data.write_text('{"text": "raw"}\n')
    ledger.command("dataset register", data, dataset="raw")
    data.write_text('{"text": "clean"}\n')
    ledger.command("dataset register", data, dataset="clean", derived_from="raw")
    with pytest.raises(DeniedError) as denial:
        ledger.command("dataset register", data, dataset="other", derived_from="absent")
    assert "dataset_unknown" in denial.value.rules


def test_an_overtaken_data_set_is_compared_again(ledger, tmp_path, monkeypatch):
    for side in ("early", "late"):
        (tmp_path / side).mkdir()
        for number in range(100):
            (tmp_path / side / f"{number}.csv").write_text(f"{side},{number}")
    record, heads = _recording.record, []

    def overtaken(own, event, *arguments, **options):
        if event["subject"] == "dataset/late":
            heads.append(event["expected_head"])
            if len(heads) == 1:
                ledger.command("dataset register", tmp_path / "early", dataset="early")
        return record(own, event, *arguments, **options)

    monkeypatch.setattr(_recording, "record", overtaken)
    ledger.command("dataset register", tmp_path / "late", dataset="late")
    assert len(set(heads)) == 2
    assert "expected_head" not in ledger.draft("dataset register", tmp_path / "late", dataset="x")
