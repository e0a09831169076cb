"""A vLLM plugin that serves only the models and LoRA adapters that the ledger approves.

vLLM loads the plugin through an entry point, and TALLY_ENVIRONMENT switches it on. The plugin
checks every adapter that the engine loads against the ledger and the served base model, loads a
private copy of the checked files, and stops serving an adapter when its approval ends. With
TALLY_ENDPOINT and TALLY_KEY, it records what it serves. If VLLM_LORA_RESOLVER_CACHE_DIR is set, it
also finds adapters by name in that folder. TALLY_ENFORCEMENT can let it serve without a yes.
"""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING

from vllm import envs
from vllm.lora.resolver import LoRAResolverRegistry
from vllm.plugins.lora_resolvers.filesystem_resolver import FilesystemResolver

from . import _vllm
from ._calls import setting
from ._enforcement import Enforcement
from ._serving import Gate, Settings, candidates_of
from .errors import InvalidError, TallyError

if TYPE_CHECKING:
    from vllm.lora.request import LoRARequest

log = logging.getLogger(__name__)


class ApprovedResolver(FilesystemResolver):  # type: ignore[misc]
    """vLLM's filesystem resolver, restricted to the adapters in `folder` that may be served."""

    def __init__(self, folder: str, environment: str) -> None:
        super().__init__(folder)
        self._settings, self._base = Settings.read(environment), setting("TALLY_BASE")
        self._enforcement = Enforcement(self._settings.cache, self._settings.max_age)
        self._gate: Gate | None = None  # every process has a resolver, but few of them use it

    async def resolve_lora(self, base_model_name: str, lora_name: str) -> LoRARequest | None:
        found = await super().resolve_lora(base_model_name, lora_name)
        if found is None:
            return None
        try:
            if self._gate is None:
                bases = await asyncio.to_thread(candidates_of, self._base) if self._base else []
                self._gate = self._gate or Gate(self._settings, bases)
            found.lora_path = (await asyncio.to_thread(self._gate.admit, found.lora_path)).path
        except (TallyError, OSError) as refusal:
            if self._enforcement.tolerates(lora_name, f"{found.lora_path}: {refusal}"):
                return found
            log.error("refusing to serve the adapter: %s", refusal)
            return None
        return found


def register() -> None:
    """Install the gate in this process, and register the resolver if its folder is set.

    The function does nothing unless TALLY_ENVIRONMENT is set. It raises `InvalidError`, so that
    vLLM does not start, if a setting is invalid, if this release of vLLM lacks a method that the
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
