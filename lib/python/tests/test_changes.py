"""A gate notices that its files have changed. Each change waits for a quiet folder."""
# ruff: noqa: F811

import shutil
from pathlib import Path

import pytest
from support import until
from test_eligibility import PRODUCTION, approved_version, people  # noqa: F401
from test_gate import revoke_version
from test_litellm import LOCAL, proxy  # noqa: F401
from test_loaded import approved_model, edited, registered_base
from test_serving import revoke
from test_vllm import LoRARequest, ValidationError, submit, vllm  # noqa: F401

from tally_ledger import _ledger, _serving, errors

pytestmark = pytest.mark.usefixtures("adapter")


def replace_files(folder: Path, source: Path) -> None:
    shutil.copytree(source, folder, dirs_exist_ok=True)


def test_a_watch_ends_when_its_files_are_replaced(people, ledger, named_base, tmp_path):
    """The watches run side by side, because each waits until its folder is quiet."""
    folder = approved_version(people, "replaced", tmp_path)
    other = edited(folder, "README.md")
    own, source = (shutil.copytree(folder, tmp_path / name) for name in ("own", "source"))
    base = shutil.copytree(named_base, tmp_path / "base")
    copies = {"copy": tmp_path / "copy", "copy_base": tmp_path / "copy-base"}
    private = {"copy": tmp_path / "private"}
    with (
        ledger.watch(own, **PRODUCTION) as in_place,
        ledger.watch(folder, **PRODUCTION, base=base) as on_base,
        ledger.watch(folder, **PRODUCTION, **copies) as copied,
        ledger.watch(source, **PRODUCTION, **private) as unaffected,
    ):
        assert Path(copied.base) == copies["copy_base"]
        (private["copy"] / "adapter_config.json").touch()
        for changed in (source, own, copied.folder):
            replace_files(changed, other)
        (base / "weights").write_text("the next release")
        for watch in (in_place, on_base, copied):
            with pytest.raises(errors.RefusedError):
                watch.wait(120)
        assert unaffected


@pytest.mark.usefixtures("named_base")
def test_a_slow_copy_is_followed_by_another_check(people, ledger, cluster, tmp_path, monkeypatch):
    folder, copy = approved_version(people, "slow-copy", tmp_path), _ledger.Question.copy
    monkeypatch.setattr(_ledger, "FRESH_S", -1)
    assert ledger.watch(folder, **PRODUCTION, strict=True, copy=tmp_path / "first")
    monkeypatch.setattr(
        _ledger.Question, "copy", lambda *to: (revoke_version(cluster, "slow-copy/1"), copy(*to))
    )
    with pytest.raises(errors.RevokedError):
        ledger.watch(folder, **PRODUCTION, copy=tmp_path / "second")


def test_vllm_follows_the_folder_of_its_model(vllm, people, cluster, tmp_path):
    def refusal(core: object, lora: LoRARequest | None = None) -> str:
        try:
            submit(core, lora)
        except ValidationError as problem:
            return str(problem)
        return ""

    def replacement(core: object) -> _serving.Artifact | None:
        return core.model_executor.tally_engine.model.replacement

    base, bad = (registered_base(people, tmp_path / name) for name in ("moving", "moving-bad"))
    first, second = (approved_model(people, tmp_path / name) for name in ("moving-1", "moving-2"))
    lora = LoRARequest("a", 1, str(approved_version(people, "moving-a", tmp_path, "base/moving")))
    revoke(cluster, bad.name)
    current = shutil.copytree(base, tmp_path / "current")
    on_base, whole = vllm.start(current), vllm.start(first, lora=False)
    replace_files(current, bad)
    replace_files(first, second)
    assert "is revoked" in until(lambda: refusal(on_base), "the new base is refused")
    assert not refusal(on_base, lora)  # it runs on the weights in memory
    until(lambda: replacement(whole), "the new version is checked")
    assert not refusal(whole)
    replace_files(current, base)
    revoke_version(cluster, "moving-1/1")  # it is still in memory
    until(lambda: refusal(whole) and not refusal(on_base), "both have changed again")
    assert replacement(on_base) is None


def test_litellm_follows_a_folder(proxy, people, cluster, tmp_path):
    def refusal() -> str:
        return proxy.refusal("hosted_vllm/moving", api_base=LOCAL)

    good, bad = (approved_version(people, name, tmp_path) for name in ("proxied-1", "proxied-2"))
    revoke_version(cluster, "proxied-2/1")
    current = shutil.copytree(good, tmp_path / "current")
    proxy.deploy("hosted_vllm/moving", {"folder": str(current)}, api_base=LOCAL)
    assert not refusal()
    replace_files(current, bad)
    assert "revoked" in until(refusal, "the new files are refused")
    replace_files(current, good)
    until(lambda: not refusal(), "the old files are back")
