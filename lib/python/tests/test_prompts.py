"""A version can consist of prompts for other weights, of one file, or of a model in a store."""

import hashlib
import json
import struct

import pytest
from test_eligibility import PRODUCTION, people, promote  # noqa: F401

import tally_ledger

pytestmark = pytest.mark.usefixtures("adapter")


def test_prompts_are_checked_with_their_weights(people, ledger, tmp_path):  # noqa: F811
    weights, prompts = tmp_path / "weights", tmp_path / "prompts"
    for file in (weights / "tiny.dat", prompts / "system.txt"):
        file.parent.mkdir()
        file.write_text(f"the content of {file.name}")
    people.author.command("base register", weights, base="instructed")
    people.author.command("model create", model="instructed", owner="author", risk_tier="low")
    receipt = people.author.register(
        prompts, model="instructed", version="1", prompts_for="base/instructed"
    )
    tally_ledger.verify(receipt, folder=prompts)
    people.author.request("instructed/1", **PRODUCTION)
    promote(people, "instructed/1")

    answer = ledger.check(prompts, base=weights, proof=True, **PRODUCTION)
    assert (answer.approved, answer.verified) == (True, True)
    assert tally_ledger.check_proof(answer.proof, prompts, base=weights, **PRODUCTION).approved
    assert ledger.approved(prompts, base=weights, strict=True, **PRODUCTION) == prompts
    assert not ledger.check(prompts, **PRODUCTION).approved
    with ledger.watch(prompts, base=weights, **PRODUCTION) as watch:
        assert watch.wait(0).approved


def test_a_stored_model_is_its_one_file(people, ledger, tmp_path, monkeypatch):  # noqa: F811
    tensor = struct.pack("<Q1sIQIQ", 1, b"w", 1, 8, 0, 0)
    data = (b"GGUF" + struct.pack("<IQQ", 3, 1, 0) + tensor).ljust(64, b"\0") + bytes(range(32))
    digest = hashlib.sha256(data).hexdigest()
    layer = {"mediaType": "application/vnd.ollama.image.model", "digest": f"sha256:{digest}"}
    for name, content in (
        ("model.gguf", data),
        (f"blobs/sha256-{digest}", data),
        ("manifests/hf.co/acme/bot/q4", json.dumps({"layers": [layer]}).encode()),
    ):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(content)
    monkeypatch.setenv("OLLAMA_MODELS", str(tmp_path))
    people.author.command("model create", model="stored", owner="author", risk_tier="low")
    name = "ollama:hf.co/acme/bot:q4"
    people.author.register(name, model="stored", version="1", base="tiny-llama")
    people.author.request("stored/1", **PRODUCTION)
    promote(people, "stored/1")
    for location in (name, tmp_path / "model.gguf"):
        assert ledger.approved(location, strict=True, **PRODUCTION)
