"""The complete answer: its base, its warnings, and what ends or changes an approval."""

import contextlib
import json
import shutil
import socket
import struct
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest

import tally_ledger
from tally_ledger import errors

pytestmark = pytest.mark.usefixtures("named_base")
PRODUCTION = {"environment": "production"}


@pytest.fixture
def people(cluster):
    with contextlib.ExitStack() as stack:
        yield SimpleNamespace(
            **{
                who: stack.enter_context(tally_ledger.connect(key=cluster.key(who)))
                for who in ("admin", "author", "approver", "deployer")
            }
        )


def promote(people, version):
    people.approver.command("approve", version=version, **PRODUCTION)
    people.deployer.command("promote", version=version, **PRODUCTION)


def approved_version(people, model, parent, base="base/tiny-llama", size=0):
    """The folder of version 1 of a new model, with weights of its own."""
    folder, data = parent / model, model.encode().ljust(size)
    header = {"a": {"dtype": "U8", "shape": [len(data)], "data_offsets": [0, len(data)]}}
    text = json.dumps(header).encode()
    folder.mkdir()
    (folder / "adapter_model.safetensors").write_bytes(struct.pack("<Q", len(text)) + text + data)
    config = {"peft_type": "LORA", "r": 8, "base_model_name_or_path": "TinyLlama-1.1B"}
    (folder / "adapter_config.json").write_text(json.dumps(config))
    people.author.command("model create", model=model, owner="author", risk_tier="low")
    people.author.register(folder, model=model, version="1", base=base)
    people.author.request(f"{model}/1", **PRODUCTION)
    promote(people, f"{model}/1")
    return folder


def test_an_adapter_is_approved_on_one_base(adapter, ledger, tmp_path):
    base = shutil.copytree(adapter.folder.parent / "base", tmp_path / "base")
    root = tally_ledger.manifest_root(base)
    answer = ledger.check(adapter.folder, **PRODUCTION, proof=True)
    assert answer.inputs == (answer.base,) == (tally_ledger.Input("base/tiny-llama", root),)
    assert (answer.reason, answer.warnings, answer.valid_until) == ("", (), None)
    assert ledger.approved(adapter.folder, **PRODUCTION, base=root) == adapter.folder
    ledger.approved(adapter.folder, **PRODUCTION, base=base, copy_base=tmp_path / "copy")
    assert tally_ledger.manifest_root(tmp_path / "copy") == root
    assert tally_ledger.check_proof(answer.proof, adapter.folder, **PRODUCTION, base=base).approved
    with pytest.raises(errors.InvalidError):
        ledger.approved(adapter.folder, **PRODUCTION, base=root, copy_base=tmp_path / "never")

    (base / "weights").write_text("zeroed")
    with pytest.raises(errors.NotApprovedError, match="load the base") as refused:
        ledger.approved(adapter.folder, **PRODUCTION, base=base, copy_base=tmp_path / "never")
    assert refused.value.answer.reason == "other_base"
    assert not (tmp_path / "never").exists()
    proven = tally_ledger.check_proof(answer.proof, adapter.folder, **PRODUCTION, base=base)
    assert proven.reason == "other_base"


def test_an_unknown_folder_with_known_weights_names_the_version(adapter, ledger, tmp_path):
    folder = shutil.copytree(adapter.folder, tmp_path / "download")
    (folder / "notes.txt").write_text("added after the registration")
    with pytest.raises(errors.AbsentError, match=r"model/scorer/version/.*added: notes\.txt"):
        ledger.approved(folder, **PRODUCTION)


@pytest.mark.usefixtures("adapter")
def test_strict_refuses_a_warning(people, ledger, tmp_path):
    folder = approved_version(people, "warned", tmp_path)
    assert ledger.approved(folder, **PRODUCTION, strict=True) == folder
    people.deployer.command(
        "incident open", incident="17", severity="serious", kind="harm", about="model/warned"
    )
    assert ledger.approved(folder, **PRODUCTION) == folder
    with pytest.raises(errors.WarningError) as refused:
        ledger.approved(folder, **PRODUCTION, strict=True)
    assert [warning.type for warning in refused.value.answer.warnings] == ["incident"]


def bytes_read():
    return int(Path("/proc/self/io").read_text(encoding="ascii").split()[1])


@pytest.mark.usefixtures("adapter")
@pytest.mark.parametrize("strict", [False, True])
def test_a_first_check_reads_the_weights_once(people, ledger, tmp_path, strict):
    size = 8 << 20
    folder = approved_version(people, f"once-{strict}".lower(), tmp_path, size=size)
    before = bytes_read()
    assert ledger.check(folder, **PRODUCTION, strict=strict).approved
    assert (bytes_read() - before) // size == 1


@pytest.mark.usefixtures("adapter")
def test_an_approval_is_renewed_and_withdrawn(people, ledger, tmp_path):
    folder = approved_version(people, "renewed", tmp_path)
    first = ledger.check(folder, **PRODUCTION).index
    people.author.renew("renewed/1", **PRODUCTION)
    assert ledger.check(folder, **PRODUCTION).index == first
    promote(people, "renewed/1")
    assert ledger.check(folder, **PRODUCTION).index > first
    people.approver.withdraw_approval("renewed/1", **PRODUCTION)
    assert ledger.check(folder, **PRODUCTION).reason == "not_approved"


@pytest.mark.usefixtures("adapter")
def test_a_cache_answers_during_an_outage(people, ledger, tmp_path, caplog):
    folder = approved_version(people, "cached", tmp_path)
    cache = {**PRODUCTION, "cache": tmp_path / "cache", "max_age": timedelta(hours=1)}
    with pytest.raises(errors.InvalidError):
        ledger.check(folder, **PRODUCTION, cache=tmp_path / "cache")
    with socket.create_server(("127.0.0.1", 0)) as silent, ThreadPoolExecutor(4) as pool:
        url = f"tls+tcp://127.0.0.1:{silent.getsockname()[1]}"
        with tally_ledger.connect(cluster=url, timeout=0.05) as down:
            with pytest.raises(errors.DeadlineError):
                down.approved(folder, **cache)
            assert not ledger.check(folder, **cache).cached
            assert ledger.approved(folder, **cache, model="cached") == folder
            assert down.check(folder, **cache).cached
            assert down.approved(folder, **cache, model="cached") == folder
            assert "using a cached answer" in caplog.text

            racing = [pool.submit(ledger.check, folder, **cache) for _ in range(8)]
            people.approver.withdraw_approval("cached/1", **PRODUCTION)
            assert not ledger.check(folder, **cache, strict=True).approved
            for check in racing:
                with contextlib.suppress(errors.StaleError):
                    check.result()
            with pytest.raises(errors.NotApprovedError):
                down.approved(folder, **cache)
            with pytest.raises((errors.NotApprovedError, errors.DeadlineError)):
                down.approved(folder, **cache, model="cached")


@pytest.mark.usefixtures("adapter")
def test_versions_are_added_to_an_endpoint_and_removed(people, ledger, tmp_path):
    people.admin.command("endpoint register", endpoint="shared", kind="online", **PRODUCTION)
    folders = {name: approved_version(people, name, tmp_path) for name in ("left", "right")}

    def deployed():
        return [ledger.check(folder, endpoint="shared").model for folder in folders.values()]

    for name, folder in folders.items():
        people.deployer.add_version(f"{name}/1", endpoint="shared", root=folder)
    assert deployed() == ["model/left", "model/right"]
    proof = ledger.check(folders["left"], endpoint="shared", proof=True).proof
    assert tally_ledger.check_proof(proof, folders["left"], endpoint="shared").approved
    with pytest.raises(errors.MismatchError):
        tally_ledger.check_proof(proof, folders["left"], endpoint="other")
    people.deployer.remove_version("left/1", endpoint="shared")
    assert deployed() == ["", "model/right"]
    assert ledger.check(folders["right"], endpoint="shared", strict=True).approved
    answer = ledger.check(folders["left"], endpoint="shared", proof=True)
    assert answer.approved
    assert [one.type for one in answer.warnings] == ["not_deployed"]
    strict = {"endpoint": "shared", "strict": True}
    assert ledger.check(folders["left"], **strict).reason == "warning"
    assert tally_ledger.check_proof(answer.proof, folders["left"], **strict).reason == "warning"


@pytest.mark.usefixtures("adapter")
def test_a_second_promotion_learns_of_the_approval(people, tmp_path):
    approved_version(people, "raced", tmp_path)
    with pytest.raises(errors.DeniedError, match="is already approved for production"):
        people.deployer.command("promote", version="raced/1", **PRODUCTION)
