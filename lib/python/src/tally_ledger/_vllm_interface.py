"""The list of what the hooks use in vLLM, and the check of the installed vLLM against it.

Most of it is first used for a request or a refusal, which is too late to find it missing.
`_vllm.HOOKS` lists the methods that the hooks replace.
"""

from __future__ import annotations

import functools
import inspect
from typing import TYPE_CHECKING, Any

from .errors import InvalidError

if TYPE_CHECKING:
    from collections.abc import Callable

TESTED = "0.35"
#: The attributes that the hooks read or set, or on whose effect they rely, by module and class.
ATTRIBUTES = {
    "config:ModelConfig": "model model_weights revision",
    "config:ParallelConfig": "data_parallel_index data_parallel_size distributed_executor_backend "
    "node_rank_within_dp world_size",
    "config:VllmConfig": "lora_config model_config parallel_config weight_transfer_config",
    "entrypoints.openai.models.serving:OpenAIServingModels": "engine_client lora_requests",
    "entrypoints.serve.lora.protocol:LoadLoRAAdapterRequest": "lora_name lora_path",
    "entrypoints.serve.lora.protocol:UnloadLoRAAdapterRequest": "lora_name",
    "lora.request:LoRARequest": "base_model_name is_3d_lora_weight load_inplace lora_int_id "
    "lora_name lora_path",
    "v1.core.sched.scheduler:Scheduler": "requests",
    "v1.engine:EngineCoreOutputs": "outputs",
    "v1.engine:EngineCoreRequest": "block_hashes lora_request mm_features",
    "v1.engine:FinishReason": "ERROR",
    "v1.engine.core:EngineCore": "mm_receiver_cache model_executor scheduler",
    "v1.engine.core:EngineCoreProc": "_handle_request_validation_error",  # or a refusal is a 500
    "v1.request:Request": "client_index lora_request request_id",
    "v1.request:RequestStatus": "FINISHED_ERROR",
}
#: What the hooks call, with the number of positional arguments (including self) and the keywords.
CALLS = {
    "entrypoints.serve:create_error_response": (1, "err_type status_code"),
    "exceptions:VLLMValidationError": (1, ""),
    "lora.request:LoRARequest": (
        0,
        "base_model_name is_3d_lora_weight lora_int_id lora_name lora_path",
    ),
    "lora.utils:get_adapter_absolute_path": (1, ""),
    "multimodal.cache:BaseMultiModalReceiverCache.get_and_update_features": (2, ""),
    "outputs:RequestError": (0, "code message"),
    "v1.core.sched.scheduler:Scheduler.finish_requests": (3, ""),
    "v1.engine:EngineCoreOutput": (0, "error finish_reason new_token_ids request_id"),
    "v1.engine:EngineCoreOutputs": (0, ""),
    "v1.engine.async_llm:AsyncLLM.remove_lora": (2, ""),
    "v1.executor.abstract:Executor.shutdown": (1, ""),
}


def unsupported(cause: str) -> InvalidError:
    return InvalidError(
        f"Tally's plugin does not support this vLLM, because {cause}",
        f"install vLLM {TESTED}, or a release of tally-ledger that supports this vLLM",
    )


def _has(kind: type, name: str) -> bool:
    """No instance exists yet, so an attribute also counts if a method of the class uses it."""
    fields = (getattr(kind, table, ()) for table in ("__dataclass_fields__", "model_fields"))
    if hasattr(kind, name) or any(name in table for table in fields):
        return True
    methods = (one for base in kind.__mro__ for one in vars(base).values())
    functions = (inspect.unwrap(one) for one in methods if inspect.isfunction(one))
    return any(inspect.isfunction(one) and name in one.__code__.co_names for one in functions)


def check(import_module: Callable[[str], Any]) -> None:
    """Raise `InvalidError` unless vLLM has all that the tables list."""
    for path in ATTRIBUTES | CALLS:
        module, _, inner = path.partition(":")
        shown = f"vllm.{module}.{inner}"
        try:
            found = functools.reduce(getattr, inner.split("."), import_module(module))
        except (ImportError, AttributeError) as problem:
            raise unsupported(f"{shown} is missing ({problem!r})") from problem
        for name in ATTRIBUTES.get(path, "").split():
            if not _has(found, name):
                raise unsupported(f"{shown}.{name} is missing")
        if path in CALLS:
            count, keywords = CALLS[path]
            try:
                inspect.signature(found).bind(*range(count), **dict.fromkeys(keywords.split()))
            except (TypeError, ValueError) as problem:
                raise unsupported(f"{shown} has other parameters ({problem})") from problem
