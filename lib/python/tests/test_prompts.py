"""A version can consist of prompts for other weights, of one file, or of a model in a store."""

import hashlib
import json
import struct
from pathlib import Path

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


def gguf(seed: int) -> bytes:
    head = b"GGUF" + struct.pack("<IQQ", 3, 1, 0) + struct.pack("<Q1sIQIQ", 1, b"w", 1, 8, 0, 0)
    return head.ljust(64, b"\0") + bytes(range(seed, seed + 32))


def store(folder: Path, name: str, **layers: bytes) -> str:
    """Write a model into an Ollama store, and return its location."""
    files, listed = {}, []
    for kind, data in layers.items():
        digest = hashlib.sha256(data).hexdigest()
        files[f"blobs/sha256-{digest}"] = data
        media_type = f"application/vnd.ollama.image.{kind}"
        listed.append({"mediaType": media_type, "digest": f"sha256:{digest}"})
    manifest = f"manifests/registry.ollama.ai/library/{name}/latest"
    for path, data in {**files, manifest: json.dumps({"layers": listed}).encode()}.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_bytes(data)
    return f"ollama:{name}"


def test_a_stored_model_is_its_one_file(people, ledger, tmp_path, monkeypatch):  # noqa: F811
    data = gguf(0)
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


def test_a_stored_model_has_two_identities(people, ledger, tmp_path, monkeypatch):  # noqa: F811
    monkeypatch.setenv("OLLAMA_MODELS", str(tmp_path))
    base = store(tmp_path, "smol", model=gguf(1))
    name = store(tmp_path, "hr", model=gguf(1), system=b"You are hr.")
    people.author.command("base register", base, base="smol")
    people.author.command("model create", model="layered", owner="author", risk_tier="low")
    people.author.register(name, model="layered", version="1", prompts_for="base/smol")
    people.author.request("layered/1", **PRODUCTION)
    promote(people, "layered/1")

    asked = {"base": base, **PRODUCTION}
    answer = ledger.check(name, proof=True, **asked)
    assert tally_ledger.check_proof(answer.proof, name, **asked).approved
    assert not ledger.check(name, base="ollama:absent", **PRODUCTION).approved
    assert ledger.approved(name, copy=tmp_path / "to", copy_base=tmp_path / "base", **asked)

    people.author.register(name, model="layered", version="2", base="smol")
    people.author.request("layered/2", **PRODUCTION)
    promote(people, "layered/2")
    assert ledger.check(root=tally_ledger.manifest_root(name), **asked).approved
    assert ledger.check(version="layered/2", **asked).approved
    with ledger.watch(name, version="layered/1", **asked) as watch:
        people.approver.withdraw_approval("layered/2", **PRODUCTION)
        with pytest.raises(tally_ledger.errors.NotApprovedError, match="was withdrawn"):
            watch.wait(60)
    assert not ledger.check(name, version="layered/1", **asked).approved
