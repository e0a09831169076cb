"""A gate checks what is really loaded: with a proof, on its base, and by its weights."""
# ruff: noqa: F811

import asyncio
import json
import logging
import shutil
import struct
from dataclasses import replace
from pathlib import Path

import pytest
from test_eligibility import PRODUCTION, approved_version, people, promote  # noqa: F401
from test_gate import revoke_version
from test_litellm import LOCAL, proxy  # noqa: F401
from test_serving import LONG, gates, outage, revoke  # noqa: F401
from test_vllm import LoRARequest, ValidationError, submit, vllm  # noqa: F401

import tally_ledger
from tally_ledger import _serving, aio, errors

pytestmark = pytest.mark.usefixtures("adapter")


def whole_model(folder: Path) -> Path:
    """Write a model whose weights depend on the name of the folder."""
    data = folder.name.encode()
    tensor = {"dtype": "U8", "shape": [len(data)], "data_offsets": [0, len(data)]}
    header = json.dumps({"lm_head.weight": tensor}).encode()
    folder.mkdir()
    (folder / "model.safetensors").write_bytes(struct.pack("<Q", len(header)) + header + data)
    (folder / "config.json").write_text('{"model_type": "llama"}')
    return folder


def registered_base(people, folder: Path) -> Path:
    people.author.command("base register", whole_model(folder), base=folder.name)
    return folder


def approved_model(people, folder: Path) -> Path:
    name = folder.name
    people.author.command("model create", model=name, owner="author", risk_tier="low")
    people.author.register(whole_model(folder), model=name, version="1", base="base/tiny-llama")
    people.author.request(f"{name}/1", **PRODUCTION)
    promote(people, f"{name}/1")
    return folder


def edited(folder: Path, file: str = "config.json") -> Path:
    copy = shutil.copytree(folder, folder.with_name(f"{folder.name}-{file}"))
    (copy / file).write_text('{"model_type": "llama", "max_position_embeddings": 8192}')
    return copy


def serve(gates, folder: Path, settings=LONG, *, as_base=True) -> _serving.Artifact:
    gate = gates(settings, _serving.candidates_of(str(folder)))
    return gate.admit_model(str(folder), as_base=as_base)


# ---- a yes needs a proof ----


@pytest.mark.usefixtures("named_base")
def test_there_is_no_yes_without_a_trust_file(adapter, monkeypatch):
    monkeypatch.delenv("TALLY_TRUST")
    with tally_ledger.connect() as ledger, tally_ledger.connect(unverified=True) as waived:
        for method in ("check", "approved", "watch"):
            with pytest.raises(errors.ProofError, match=r"TALLY_TRUST.*connect\(unverified=True"):
                getattr(ledger, method)(adapter.folder, **PRODUCTION)
            assert getattr(waived, method)(adapter.folder, **PRODUCTION)
        assert ledger.check(adapter.folder, environment="staging").reason == "not_approved"


def test_vllm_only_reports_without_a_trust_file(vllm, adapter, monkeypatch, caplog):
    monkeypatch.delenv("TALLY_TRUST")
    with pytest.raises(errors.ProofError, match="set TALLY_TRUST"):
        vllm.start()
    monkeypatch.setenv("TALLY_ENFORCEMENT", "report")
    core = vllm.start()
    for lora in (None, LoRARequest("a", 1, str(adapter.folder))):
        assert submit(core, lora)
    artifacts = core.model_executor.tally_engine.gate._artifacts()
    assert [bool(one.objection()) for one in artifacts] == [True, True]
    assert "tolerated under report" in caplog.text


# ---- an adapter runs only on a checked base ----


def test_the_base_that_an_adapter_names_is_checked(adapter, ledger, named_base, tmp_path, caplog):
    async def watched_base() -> object:
        async with aio.connect() as other, await other.watch(adapter.folder, **PRODUCTION) as watch:
            return watch.base

    caplog.set_level(logging.INFO)
    assert tally_ledger.find_base(adapter.folder) == asyncio.run(watched_base()) == str(named_base)
    assert f"checked on the base model {named_base}" in caplog.text
    assert tally_ledger.find_base(named_base) is None
    ledger.approved(adapter.folder, **PRODUCTION, copy_base=tmp_path / "copy")
    assert (tmp_path / "copy/weights").read_text() == "w"
    (named_base / "weights").write_text("the next release")
    for method in (ledger.approved, ledger.watch):
        with pytest.raises(errors.NotApprovedError, match="load the base"):
            method(adapter.folder, **PRODUCTION)
        assert method(adapter.folder, **PRODUCTION, base=tmp_path / "copy")


def test_an_adapter_without_a_base_needs_a_waiver(adapter, ledger, tmp_path):
    for method in (ledger.approved, ledger.watch):
        with pytest.raises(errors.NotFoundError, match=r"TinyLlama.*base=FOLDER.*any_base=True"):
            method(adapter.folder, **PRODUCTION, copy=tmp_path / "never")
        with pytest.raises(errors.NotApprovedError):
            method(adapter.folder, environment="staging")
        assert method(adapter.folder, **PRODUCTION, any_base=True)
    assert not (tmp_path / "never").exists()
    assert ledger.check(adapter.folder, **PRODUCTION)
    assert ledger.watch(version="scorer/1", **PRODUCTION).base is None


def test_an_adapter_is_no_checked_base(people, adapter, ledger, tmp_path):
    (tmp_path / "system_prompt.md").write_text("Be brief.")
    people.author.command("model create", model="on-adapter", owner="author", risk_tier="low")
    people.author.register(tmp_path, model="on-adapter", version="1", prompts_for="scorer/1")
    people.author.request("on-adapter/1", **PRODUCTION)
    promote(people, "on-adapter/1")
    for method in (ledger.approved, ledger.watch):
        with pytest.raises(errors.NotFoundError, match=r"is an adapter.*any_base=True"):
            method(tmp_path, **PRODUCTION, base=adapter.folder)
        assert method(tmp_path, **PRODUCTION, base=adapter.folder, any_base=True)


def test_a_resolver_without_the_hooks_checks_the_served_base(vllm, adapter, named_base):
    def resolve() -> object:
        resolver = ApprovedResolver(str(adapter.folder.parent), "production")
        return asyncio.run(resolver.resolve_lora(named_base.name, "adapter"))

    assert vllm.start  # its stand-ins let the module be imported
    from tally_ledger.vllm import ApprovedResolver

    assert resolve()
    (named_base / "weights").write_text("the next release")
    assert resolve() is None


# ---- a stop follows the weights ----


def test_an_edited_base_follows_the_stops_of_its_weights(gates, people, cluster, tmp_path):
    base = registered_base(people, tmp_path / "edited-base")
    running, unrelated = serve(gates, edited(base)), serve(gates, whole_model(tmp_path / "new"))
    assert running.refusal() is None
    revoke(cluster, base.name)
    for model in (running, unrelated):
        model.gate.renew()
    assert "is revoked" in (running.refusal() or "")
    assert "is revoked" in (serve(gates, edited(base, "README.md")).refusal() or "")
    assert unrelated.refusal() is None


def test_an_edited_version_gets_its_stops_but_not_its_yes(gates, people, tmp_path):
    folder = edited(approved_model(people, tmp_path / "edited-version"))
    running = serve(gates, folder)
    assert (running.refusal(), running.lease.approved) == (None, False)
    with pytest.raises(errors.AbsentError):
        serve(gates, folder, as_base=False)
    people.approver.withdraw_approval("edited-version/1", **PRODUCTION)  # a base needs none
    running.gate.renew()
    assert running.refusal() is None
    people.approver.command("quarantine", version="edited-version/1", cause="safety")
    running.gate.renew()
    assert "quarantine" in (running.refusal() or "")


def test_the_cache_keeps_the_answer_for_an_edited_base(gates, people, cluster, tmp_path):
    folder = edited(registered_base(people, tmp_path / "cached-base"))
    settings = replace(LONG, cache=str(tmp_path / "cache"), max_age=1800)

    def refusal_after_restart() -> str | None:
        running.gate.renew()
        gate = gates(settings, _serving.candidates_of(str(folder)))
        with outage(gate):
            return gate.admit_model(str(folder), as_base=True).refusal()

    running = serve(gates, folder, settings)
    assert refusal_after_restart() is None
    revoke(cluster, "cached-base")
    assert "is revoked" in (refusal_after_restart() or "")


def test_an_edit_in_an_outage_does_not_fail_open(gates, people, cluster, tmp_path, monkeypatch):
    """The cache has seen the stops of the original folders, and knows nothing of the edits."""
    monkeypatch.setenv("TALLY_ENFORCEMENT", "fail-open")
    settings = replace(LONG, cache=str(tmp_path / "cache"), max_age=1800)
    good, bad = (registered_base(people, tmp_path / name) for name in ("open-good", "open-bad"))
    whole = approved_model(people, tmp_path / "open-whole")
    lora = approved_version(people, "open-lora", tmp_path, "base/open-good")
    unseen = approved_version(people, "open-unseen", tmp_path, "base/open-bad")
    revoke(cluster, bad.name)
    for version in ("open-whole/1", "open-lora/1"):
        revoke_version(cluster, version)
    assert serve(gates, bad, settings).refusal()
    with pytest.raises(errors.RevokedError):
        serve(gates, whole, settings, as_base=False)
    with pytest.raises(errors.RevokedError):
        serve(gates, good, settings).gate.admit(str(lora))

    on_good, on_bad, on_whole = (
        gates(settings, _serving.candidates_of(str(edited(one)))) for one in (good, bad, whole)
    )
    with outage(on_good), outage(on_bad), outage(on_whole):
        assert "is revoked" in (on_bad.admit_model("base", as_base=True).refusal() or "")
        assert on_good.admit_model("base", as_base=True).refusal() is None
        for start in (
            lambda: on_whole.admit_model("model", as_base=False),
            lambda: on_bad.admit(str(unseen)),
            lambda: on_good.admit(str(edited(lora, "README.md"))),
        ):
            with pytest.raises(errors.RefusedError, match="revoked"):
                start()


def test_litellm_does_not_fail_open_for_an_edit(proxy, people, cluster, tmp_path, monkeypatch):
    monkeypatch.setenv("TALLY_ENFORCEMENT", "fail-open")
    monkeypatch.setenv("TALLY_CACHE", str(tmp_path / "cache"))
    monkeypatch.setenv("TALLY_MAX_AGE", "1h")
    folder = approved_model(people, tmp_path / "proxied-open")
    revoke_version(cluster, "proxied-open/1")
    proxy.deploy("hosted_vllm/original", {"folder": str(folder)}, api_base=LOCAL)
    assert "revoked" in proxy.refusal("hosted_vllm/original", api_base=LOCAL)
    answers = proxy.module.gate._answers
    answers.settings = replace(LONG, cache=str(tmp_path / "cache"))  # for outage()
    with outage(answers):
        proxy.deploy("hosted_vllm/edited", {"folder": str(edited(folder))}, api_base=LOCAL)
        assert "revoked" in proxy.refusal("hosted_vllm/edited", api_base=LOCAL)
