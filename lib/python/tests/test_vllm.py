"""The plugin for vLLM, with the classes of the published package; vLLM itself needs its GPU.

TALLY_VLLM_WHEEL names the wheel: `pip download --no-deps vllm`.
"""

import asyncio
import json
import os
import shutil
import sys
import types
import zipfile

import pytest

WHEEL = os.environ.get("TALLY_VLLM_WHEEL")
pytestmark = pytest.mark.skipif(not WHEEL, reason="TALLY_VLLM_WHEEL names no wheel of vLLM")


@pytest.fixture
def envs(tmp_path, monkeypatch):
    """Of vLLM all that finds adapters; around it a module of settings, and one that logs."""
    with zipfile.ZipFile(WHEEL) as wheel:
        for name in ("lora/request", "lora/resolver", "plugins/lora_resolvers/filesystem_resolver"):
            wheel.extract(f"vllm/{name}.py", tmp_path)
    (tmp_path / "vllm/__init__.py").touch()
    (tmp_path / "vllm/logger.py").write_text("from logging import getLogger as init_logger")
    monkeypatch.syspath_prepend(str(tmp_path))
    settings = types.ModuleType("vllm.envs")
    settings.VLLM_LORA_RESOLVER_CACHE_DIR = str(tmp_path / "adapters")
    settings.VLLM_PLUGINS = ["tally"]
    monkeypatch.setitem(sys.modules, "vllm.envs", settings)
    monkeypatch.setenv("TALLY_ENVIRONMENT", "production")
    yield settings
    for name in [name for name in sys.modules if name.startswith(("vllm", "tally_ledger.vllm"))]:
        del sys.modules[name]


def test_only_approved_adapters_are_served(envs, adapter, tmp_path, monkeypatch):
    from vllm.lora.resolver import LoRAResolverRegistry

    import tally_ledger.vllm

    shutil.copytree(adapter.folder, tmp_path / "adapters/good")
    shutil.copytree(adapter.folder, tmp_path / "adapters/bad")
    (tmp_path / "adapters/bad/README.md").write_text("changed")
    config = json.loads((adapter.folder / "adapter_config.json").read_text())
    tally_ledger.vllm.register()
    (name,) = LoRAResolverRegistry.get_supported_resolvers()
    resolver = LoRAResolverRegistry.get_resolver(name)

    def resolve(lora):
        return asyncio.run(resolver.resolve_lora(config["base_model_name_or_path"], lora))

    served = resolve("good").lora_path
    assert not served.startswith(str(tmp_path / "adapters"))
    assert tally_ledger.manifest_root(served) == adapter.receipt.manifest_root
    assert resolve("bad") is None
    assert resolve("absent") is None
    for base, serves in ((adapter.folder.parent / "base", True), ("0" * 64, False)):
        monkeypatch.setenv("TALLY_BASE", str(base))
        resolver = tally_ledger.vllm.ApprovedResolver(str(tmp_path / "adapters"), "production")
        assert (resolve("good") is not None) == serves
    envs.VLLM_PLUGINS = None
    with pytest.raises(tally_ledger.errors.InvalidError, match="VLLM_PLUGINS=tally"):
        tally_ledger.vllm.register()
