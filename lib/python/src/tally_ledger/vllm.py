"""A vLLM plugin that resolves only the LoRA adapters that the ledger approves.

vLLM loads the plugin through an entry point; set `VLLM_PLUGINS=tally` to disable its built-in
resolvers. Like the built-in filesystem resolver, the plugin looks for adapters in
VLLM_LORA_RESOLVER_CACHE_DIR. It serves an adapter only if the adapter is approved for the
environment TALLY_ENVIRONMENT, and it serves a private copy of the files that it checked.

If TALLY_BASE is set to the folder or manifest root of the base model that vLLM has loaded, the
plugin refuses adapters that were approved on a different base.
"""

from __future__ import annotations

import asyncio
import logging
import tempfile
from typing import TYPE_CHECKING

from vllm import envs
from vllm.lora.resolver import LoRAResolverRegistry
from vllm.plugins.lora_resolvers.filesystem_resolver import FilesystemResolver

from . import aio
from ._calls import setting
from ._folder import manifest_root
from ._present import is_root
from .errors import InvalidError, TallyError

if TYPE_CHECKING:
    from vllm.lora.request import LoRARequest

log = logging.getLogger(__name__)


class ApprovedResolver(FilesystemResolver):  # type: ignore[misc]
    """vLLM's filesystem resolver, restricted to the approved adapters in `folder`."""

    def __init__(self, folder: str, environment: str) -> None:
        super().__init__(folder)
        self._ledger, self._environment = aio.connect(), environment
        self._copies = tempfile.TemporaryDirectory(prefix="tally-adapters-")
        self._base = setting("TALLY_BASE")

    async def _base_root(self) -> str | None:
        """The base is large and stays loaded, so its folder is read only once."""
        if self._base is not None and not is_root(self._base):
            self._base = await asyncio.to_thread(manifest_root, self._base)
        return self._base

    async def resolve_lora(self, base_model_name: str, lora_name: str) -> LoRARequest | None:
        found = await super().resolve_lora(base_model_name, lora_name)
        if found is None:
            return None
        try:
            found.lora_path = await self._ledger.approved(
                found.lora_path,
                environment=self._environment,
                base=await self._base_root(),
                copy=tempfile.mkdtemp(dir=self._copies.name),
            )
        except (TallyError, OSError) as refusal:
            log.error("refusing to serve the adapter: %s", refusal)
            return None
        return found


def register() -> None:
    """Register the resolver with vLLM. This is the entry point of the plugin `tally`.

    The function does nothing unless both TALLY_ENVIRONMENT and VLLM_LORA_RESOLVER_CACHE_DIR are
    set. It raises `InvalidError` if vLLM's built-in resolvers are enabled.
    """
    environment, folder = setting("TALLY_ENVIRONMENT"), envs.VLLM_LORA_RESOLVER_CACHE_DIR
    if not environment or not folder:
        return
    if envs.VLLM_PLUGINS is None or any("resolver" in name for name in envs.VLLM_PLUGINS):
        raise InvalidError(
            "vLLM's built-in LoRA resolvers are enabled and would serve unapproved adapters",
            "set VLLM_PLUGINS=tally, and add any other plugins that you need",
        )
    LoRAResolverRegistry.register_resolver("tally", ApprovedResolver(folder, environment))
