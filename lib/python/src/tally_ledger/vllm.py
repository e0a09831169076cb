"""A vLLM plugin that serves only the models and LoRA adapters that the ledger approves.

vLLM loads the plugin through an entry point, and TALLY_ENVIRONMENT switches it on. The plugin
checks every adapter that the engine loads against the ledger and the served base model, loads a
private copy of the checked files, and stops serving an adapter when its approval ends. Under a
gate's context, or with TALLY_ENDPOINT and TALLY_KEY, it records what it serves. If
VLLM_LORA_RESOLVER_CACHE_DIR is set, it also finds adapters by name in that folder.
TALLY_ENFORCEMENT can let it serve without a yes.
"""

from __future__ import annotations

import asyncio
import errno
import json
import logging
import os
from pathlib import Path

from vllm import envs
from vllm.lora.request import LoRARequest
from vllm.lora.resolver import LoRAResolverRegistry
from vllm.plugins.lora_resolvers.filesystem_resolver import FilesystemResolver

from . import _vllm
from ._calls import setting
from ._enforcement import Enforcement
from ._folder import base_folder
from ._serving import Gate, Settings, candidates_of
from .errors import InvalidError, TallyError

log = logging.getLogger(__name__)


def _folder_of(top: str, name: str) -> Path | None:
    """Clients choose the name and read the errors, so nothing outside `top` is looked at."""
    folder = Path(top, name)
    if ".." in Path(name).parts or Path(top) not in folder.parents:
        return None
    try:
        os.lstat(folder)
    except ValueError:  # no file can have this name
        return None
    except OSError as problem:
        if problem.errno in (errno.ENOENT, errno.ENOTDIR, errno.ENAMETOOLONG):
            return None
        raise
    return folder


def _stated_base(folder: Path) -> object:
    path, remedy = folder / "adapter_config.json", "name a folder with a LoRA adapter from PEFT"
    try:
        config = json.loads(path.read_bytes())
    except (OSError, ValueError) as problem:
        cause = getattr(problem, "strerror", problem)
        raise InvalidError(f"cannot read {path} ({cause})", remedy) from problem
    if not isinstance(config, dict) or config.get("peft_type") != "LORA":
        raise InvalidError(f"peft_type in {path} is not LORA", remedy)
    return config.get("base_model_name_or_path")


class ApprovedResolver(FilesystemResolver):  # type: ignore[misc]
    """vLLM's filesystem resolver, restricted to the adapters in `folder` that may be served."""

    def __init__(self, folder: str, environment: str) -> None:
        super().__init__(folder)
        self._folder = folder
        self._settings, self._base = Settings.read(environment), setting("TALLY_BASE")
        self._enforcement = Enforcement(self._settings.cache, self._settings.max_age)
        self._gate: Gate | None = None  # every process has a resolver, but few of them use it

    async def resolve_lora(self, base_model_name: str, lora_name: str) -> LoRARequest | None:
        try:
            found = await asyncio.to_thread(self._find, base_model_name, lora_name)
            if found is not None:
                await self._admit(found, base_model_name)
        except (TallyError, OSError) as refusal:
            log.error("refusing to serve the adapter: %s", refusal)
            _vllm.note_cause(refusal)
            return None
        return found

    def _find(self, served: str, name: str) -> LoRARequest | None:
        folder = _folder_of(self._folder, name)
        if folder is None:
            return None
        found = LoRARequest(lora_name=name, lora_int_id=abs(hash(name)), lora_path=str(folder))
        # PEFT writes what the trainer loaded: a Hub id, a path on another host, or null. Only the
        # engine knows the served files, so it asks the ledger whether they are the base.
        if (stated := _stated_base(folder)) != served:
            if _vllm.installed is None:
                raise InvalidError(
                    f"{folder} names the base {stated}, and no gate compares that with {served}",
                    "set TALLY_ENVIRONMENT, and include tally in VLLM_PLUGINS",
                )
            found.base_model_name = _vllm.UNCONFIRMED_BASE
        return found

    async def _admit(self, found: LoRARequest, served: str) -> None:
        try:
            if self._gate is None:
                # An engine with the hooks checks the base that it has loaded.
                base = self._base or (None if _vllm.installed else os.fspath(base_folder(served)))
                bases = await asyncio.to_thread(candidates_of, base) if base else []
                self._gate = self._gate or Gate(self._settings, bases)
            found.lora_path = (await asyncio.to_thread(self._gate.admit, found.lora_path)).path
        except (TallyError, OSError) as refusal:
            if not self._enforcement.tolerates(found.lora_name, f"{found.lora_path}: {refusal}"):
                raise


def register() -> None:
    """Install the gate in this process, and register the resolver if its folder is set.

    The function does nothing unless TALLY_ENVIRONMENT is set. It raises `InvalidError`, so that
    vLLM does not start, if a setting is invalid, if this release of vLLM lacks anything that the
    gate needs, or if vLLM's built-in resolvers are enabled together with the plugin's resolver.
    """
    environment, folder = setting("TALLY_ENVIRONMENT"), envs.VLLM_LORA_RESOLVER_CACHE_DIR
    if not environment:
        return
    plugins = envs.VLLM_PLUGINS
    if folder and (plugins is None or any("resolver" in name for name in plugins)):
        raise InvalidError(
            "vLLM's built-in LoRA resolvers are enabled and would compete with Tally's",
            "set VLLM_PLUGINS=tally, and add any other plugins that you need",
        )
    _vllm.install(Settings.read(environment))
    if folder:
        LoRAResolverRegistry.register_resolver("tally", ApprovedResolver(folder, environment))
        if not envs.VLLM_ALLOW_RUNTIME_LORA_UPDATING:
            log.warning("no adapter is loaded on demand: set VLLM_ALLOW_RUNTIME_LORA_UPDATING=1")
        if not os.path.isdir(folder):  # noqa: PTH112 (Path.is_dir() can raise)
            log.warning("VLLM_LORA_RESOLVER_CACHE_DIR is %s, which is not a folder", folder)


def __getattr__(name: str) -> type:
    """Provide `Required` for --worker-extension-cls, but only in a process that has the gate."""
    if name != "Required":
        raise AttributeError(name)
    if _vllm.installed is None:
        raise InvalidError(
            "Tally's gate is not active in this worker",
            "set TALLY_ENVIRONMENT in every process, and include tally in VLLM_PLUGINS",
        )
    return _Required


class _Required:
    """A worker extension without methods."""
