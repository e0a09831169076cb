"""The hooks that put a `Gate` into vLLM.

The invariant is that a request runs only on weights for which the ledger's yes holds, or while
the enforcement mode tolerates the lack of one.

- Every front end sends its adapters and requests to an EngineCore. The engine checks an adapter,
  and replaces the caller's path and id with those of a private copy. An id and a path therefore
  always mean the same files, in the workers' adapter cache and in the prefix cache.
- The base in each question is the model that the engine has loaded, whatever an adapter names.
- The engine ends the requests of a refused artifact before each step.
- Only the engine records what it serves, so a server with many workers is one replica.
- A worker loads only such copies. It does not ask the ledger: it may have been forked, and an
  exception during a step would end the engine and all other requests.

This module imports vLLM only inside functions, because vLLM ignores a plugin that it cannot import.
"""

from __future__ import annotations

import asyncio
import functools
import importlib
import inspect
import logging
import os
import threading
from contextvars import ContextVar
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Any

from . import _vllm_interface
from ._calls import setting
from ._enforcement import Enforcement
from ._ledger import connect
from ._replica import TIMEOUT_S, Joined, Replica, say_unrecorded
from ._serving import Gate, Settings, candidates_of, file_states, is_copy, roots_of, verify_copy
from ._vllm_interface import unsupported
from .errors import (
    ForkedError,
    InvalidError,
    MismatchError,
    NotFoundError,
    RefusedError,
    TallyError,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from ._folder import Files
    from ._serving import Artifact

log = logging.getLogger("tally_ledger")
#: As the base_model_name of a LoRARequest, it lets the engine load the adapter only with a yes.
UNCONFIRMED_BASE = "tally:unconfirmed"
REPLACE_WEIGHTS = (
    "add_lora",
    "apply_model",
    "load_model",
    "reload_weights",
    "reset_weights",
    "start_weight_update",
    "update_config",
    "update_weights",
)
installed: Settings | None = None
_enforcement: Enforcement  # for the hooks that have no gate; install() sets it
_causes: ContextVar[list[str]] = ContextVar("causes")  # why this task's load on demand has failed


def load() -> None:
    """The entry point. vLLM does not start if it raises an error, even an ImportError."""
    if setting("TALLY_ENVIRONMENT"):
        try:
            plugin = importlib.import_module("tally_ledger.vllm")
        except ImportError as problem:
            raise unsupported(f"an import failed ({problem})") from problem
        plugin.register()


def _vllm(module: str) -> Any:
    return importlib.import_module("vllm." + module)


def _served_folder(model: Any) -> str | None:
    """Return the local folder from which vLLM loads the model, or None if there is none."""
    if model.model_weights:  # the weights come from an object store
        return None
    if Path(model.model).is_dir():
        return str(model.model)
    if setting("TALLY_BASE"):  # vLLM downloads only a part of a hub repository
        return None
    try:
        hub = importlib.import_module("huggingface_hub")
        return str(
            hub.snapshot_download(model.model, revision=model.revision, local_files_only=True)
        )
    except (OSError, ValueError):
        return None


def _served_files(name: str, folder: str | None) -> list[Files]:
    declared = setting("TALLY_BASE")
    if folder is None:
        if declared is None:
            raise InvalidError(
                f"cannot check the served model {name}, because it is not a local folder",
                "download it and serve the folder, or set TALLY_BASE to its manifest root",
            )
        log.warning("%s is not a local folder; trusting TALLY_BASE to identify it", name)
        return candidates_of(declared)
    candidates = candidates_of(folder)
    roots = [files.root for files in candidates]
    if declared and Path(declared) != Path(folder) and not set(roots_of(declared)) & set(roots):
        raise MismatchError(
            f"the served model {name} has the manifest root {roots[0]}, which is not that of "
            f"TALLY_BASE ({declared})",
            "serve that base, or unset TALLY_BASE",
        )
    return candidates


def _replica(settings: Settings, parallel: Any) -> Replica | None:
    """Return the replica that this executor records, if any. Each data-parallel rank is one."""
    if parallel.distributed_executor_backend == "external_launcher":  # each worker has an engine
        if int(os.environ.get("RANK", "0")) % (parallel.world_size // parallel.data_parallel_size):
            return None
    elif parallel.node_rank_within_dp:  # the executor of a further host has no engine
        return None
    name, rank = settings.replica, parallel.data_parallel_index
    name = f"{name}-dp{rank}" if name and rank else name
    if settings.endpoint and (key := setting("TALLY_KEY")):
        ledger = connect(key=key, timeout=TIMEOUT_S)
        return Replica(settings.endpoint, ledger, name, settings.cache, settings.renew_within)
    try:
        joined = Joined.find(None, None, settings.endpoint)
        return joined.replica(connect(), settings.environment, name, settings.cache)
    except TallyError as problem:
        lacks_key = settings.endpoint and isinstance(problem, NotFoundError)
        say_unrecorded("TALLY_ENDPOINT is set, but TALLY_KEY is not" if lacks_key else problem.why)
        return None


def _records(settings: Settings) -> bool:
    """Return True if the engine may record what it serves."""
    try:
        return bool(settings.endpoint or Joined.find(None, None, None))
    except TallyError:
        return False


class Engine:
    """The gate of one EngineCore. Its input thread and its main thread both use it."""

    def __init__(self, gate: Gate, model: Artifact) -> None:
        self.gate, self.model = gate, model
        self._lock = threading.Lock()
        self._ids: dict[tuple[Artifact, bool], int] = {}  # the ids that the workers see
        self._adapters: dict[int, Artifact] = {}  # by those ids
        self._named: dict[tuple[int, str, str], Artifact] = {}  # by the caller's id, name and path
        self.own_ids: dict[int, int] = {}  # by the caller's id

    def checked(self, lora: Any, *, again: bool) -> Any:
        """Return the LoRARequest for the checked copy. `again` reads the caller's folder again."""
        name = (lora.lora_int_id, lora.lora_name, lora.lora_path)
        adapter = None if again else self._named.get(name)
        is_new = adapter is None
        if adapter is None:
            adapter = self.gate.admit(_vllm("lora.utils").get_adapter_absolute_path(lora.lora_path))
        unconfirmed = lora.base_model_name == UNCONFIRMED_BASE
        if unconfirmed:
            self._confirm_base(adapter)
        with self._lock:
            own = self._ids.setdefault((adapter, lora.is_3d_lora_weight), len(self._ids) + 1)
            self._adapters[own], self._named[name] = adapter, adapter
            self.own_ids[lora.lora_int_id] = own
            if is_new:
                self._drop(lambda other: again and other[:2] == name[:2] and other != name)
        if is_new:
            self.gate.observe(adapter)
        return _vllm("lora.request").LoRARequest(
            lora_name=lora.lora_name,
            lora_int_id=own,
            lora_path=adapter.path,
            base_model_name=None if unconfirmed else lora.base_model_name,
            is_3d_lora_weight=lora.is_3d_lora_weight,
        )

    def _confirm_base(self, adapter: Artifact) -> None:
        """No mode tolerates this refusal, because vLLM alone would not load the adapter either."""
        if why := self.gate.fault or adapter.objection():
            with self._lock:
                adapter.loaded = adapter in self._named.values()
            raise RefusedError(
                "base_model_name_or_path in adapter_config.json is not the served model's path, "
                f"and the ledger does not confirm the adapter for that model ({why})",
                "have it approved on the served base, or load it with --lora-modules",
            )

    def forget(self, caller_id: int) -> int | None:
        with self._lock:
            self._drop(lambda name: name[0] == caller_id)
            return self.own_ids.pop(caller_id, None)

    def _drop(self, is_gone: Callable[[tuple[int, str, str]], bool]) -> None:
        """Forget some names. An adapter is loaded while it has a name."""
        self._named = {name: one for name, one in self._named.items() if not is_gone(name)}
        named = set(self._named.values())
        for adapter in self._adapters.values():
            adapter.loaded = adapter in named

    def refusal(self, lora: Any) -> str | None:
        """Return why a request with this result of `checked()`, or with None, may not run."""
        if lora is None:
            why = self._refusal(self.model)
            return why and f"the model may not be served: {why}"
        adapter = self._adapters.get(lora.lora_int_id)
        known = adapter is not None and adapter.path == lora.lora_path
        unchecked = "it was not checked against the ledger"
        why = self._refusal(adapter) if adapter and known else unchecked
        return why and f"the adapter '{lora.lora_name}' may not be served: {why}"

    def _refusal(self, artifact: Artifact) -> str | None:
        why = artifact.refusal()
        if why is None:
            self.gate.observe(artifact)
        return why


def _engine(core: Any) -> Engine:
    engine: Engine = core.model_executor.tally_engine
    return engine


# Each hook receives the method that it replaces, and then that method's arguments.


def _start(original: Any, executor: Any, vllm_config: Any, *args: Any, **kwargs: Any) -> None:
    """Check the served model around Executor.__init__, which starts the workers and loads it.

    EngineCore.__init__ cannot be hooked, because it is the caller of the plugins in a new process.
    """
    assert installed is not None
    model, with_lora = vllm_config.model_config, vllm_config.lora_config is not None
    folder, fault = _served_folder(model), None
    try:
        if vllm_config.weight_transfer_config is not None:
            raise InvalidError(
                "weight transfer would replace the checked weights",
                "remove --weight-transfer-config",
            )
        before = folder and file_states(folder)
        bases = _served_files(model.model, folder)
    except (TallyError, OSError) as problem:
        if not _enforcement.would_tolerate():
            raise
        folder, bases, fault = None, [], problem
    replica = _replica(installed, vllm_config.parallel_config)
    gate = Gate(installed, bases)
    try:
        if fault is not None:
            gate.distrust(fault)
        gate.watch()
        served = gate.admit_model(model.model, as_base=with_lora)
        original(executor, vllm_config, *args, **kwargs)
        if folder and (_served_folder(model) != folder or file_states(folder) != before):
            changed = MismatchError(
                f"the files of {model.model} changed between the check and the end of the load",
                "let nothing write to that folder, and start the server again",
            )
            try:
                gate.distrust(changed)
            except MismatchError:
                executor.shutdown()
                raise
    except BaseException:
        gate.close()
        raise
    executor.tally_engine = Engine(gate, served)
    if replica is not None:  # only now, so that no forked worker inherits the claim to its name
        gate.record_with(replica)
    log.warning("Tally's gate is active for the environment %s", installed.environment)


def _shutdown(original: Any, core: Any) -> None:
    try:
        original(core)
    finally:
        _engine(core).gate.close()


def _add_lora(original: Any, core: Any, lora_request: Any) -> Any:
    return original(core, _engine(core).checked(lora_request, again=True))


def _remove_lora(original: Any, core: Any, lora_id: int) -> Any:
    own = _engine(core).forget(lora_id)
    return own is not None and original(core, own)


def _pin_lora(original: Any, core: Any, lora_id: int) -> Any:
    own = _engine(core).own_ids.get(lora_id)
    return own is not None and original(core, own)


def _list_loras(original: Any, core: Any) -> set[int]:
    loaded = original(core)
    return {caller for caller, own in _engine(core).own_ids.copy().items() if own in loaded}


def _preprocess(original: Any, core: Any, request: Any) -> Any:
    engine, lora = _engine(core), request.lora_request
    try:
        if lora is not None:
            request.lora_request = engine.checked(lora, again=lora.load_inplace)
            request.block_hashes = None  # the front end computed them from the caller's path
        why = engine.refusal(request.lora_request)
    except (TallyError, OSError) as problem:
        why = f"the adapter '{lora.lora_name}' may not be served: {problem}"
    if why is None:
        return original(core, request)
    if core.mm_receiver_cache is not None and request.mm_features:
        # The front end's cache assumes that the engine has stored these inputs.
        core.mm_receiver_cache.get_and_update_features(request.mm_features)
    raise _vllm("exceptions").VLLMValidationError(why)


def _step(original: Any, core: Any) -> Any:
    engine = _engine(core)
    answers: dict[int | None, str | None] = {}
    refused: dict[str, str] = {}
    for request in core.scheduler.requests.values():
        lora = request.lora_request
        own = lora and lora.lora_int_id
        if own not in answers:
            answers[own] = engine.refusal(lora)
        if why := answers[own]:
            refused[request.request_id] = why
    if not refused:
        return original(core)
    status = _vllm("v1.request").RequestStatus.FINISHED_ERROR
    ended = core.scheduler.finish_requests(list(refused), status)
    outputs, executed = original(core)
    outputs, types = outputs or {}, _vllm("v1.engine")
    for request in ended:
        error = _vllm("outputs").RequestError(
            code="validation_error", message=refused[request.request_id]
        )
        output = types.EngineCoreOutput(
            request_id=request.request_id,
            new_token_ids=[],
            finish_reason=types.FinishReason.ERROR,
            error=error,
        )
        outputs.setdefault(request.client_index, types.EngineCoreOutputs()).outputs.append(output)
    return outputs, executed


def _collective_rpc(original: Any, core: Any, method: Any, *args: Any, **kwargs: Any) -> Any:
    if method in REPLACE_WEIGHTS:
        fault = InvalidError(
            f"the worker call {method} could replace the checked weights",
            "load adapters through the engine, and restart the server to change the model",
        )
        _engine(core).gate.distrust(fault)
    return original(core, method, *args, **kwargs)


def _load_adapter(original: Any, manager: Any, lora_request: Any) -> Any:
    if type(lora_request) is not _vllm("lora.request").LoRARequest:
        raise InvalidError(
            f"the adapter '{lora_request.lora_name}' is not loaded from files, so it cannot be "
            "checked against the ledger",
            "save it to a folder, and have that folder approved",
        )
    try:
        verify_copy(lora_request.lora_path)
    except InvalidError as problem:
        if is_copy(lora_request.lora_path):  # the engine would take other files for approved ones
            raise
        _enforcement.demand(problem)
    return original(manager, lora_request)


@functools.cache
def _front_gate(settings: Settings) -> Gate:
    return Gate(settings)


async def _load_route(original: Any, models: Any, request: Any, *args: Any, **kwargs: Any) -> Any:
    """Refuse early, with status 403 and without delaying the engine, which has the last check."""
    assert installed is not None
    try:
        await asyncio.to_thread(_check_early, installed, request.lora_path)
    except (TallyError, OSError) as problem:
        refused = isinstance(problem, RefusedError | InvalidError)
        return _vllm("entrypoints.serve").create_error_response(
            f"the adapter '{request.lora_name}' may not be served: {problem}",
            err_type="PermissionDeniedError" if refused else "ServiceUnavailableError",
            status_code=HTTPStatus.FORBIDDEN if refused else HTTPStatus.SERVICE_UNAVAILABLE,
        )
    return await original(models, request, *args, **kwargs)


async def _unload_route(original: Any, models: Any, request: Any, *args: Any, **kwargs: Any) -> Any:
    """vLLM only forgets the name, but the engine must know of an unload to record the stop."""
    assert installed is not None
    lora = models.lora_requests.get(request.lora_name)
    response = await original(models, request, *args, **kwargs)
    if lora is not None and request.lora_name not in models.lora_requests and _records(installed):
        try:
            await models.engine_client.remove_lora(lora.lora_int_id)
        except Exception:
            log.exception("cannot remove the adapter '%s' from the engine", request.lora_name)
    return response


def note_cause(problem: Exception) -> None:
    """Keep a cause for the response, if this task is loading an adapter on demand."""
    _causes.get([]).append(str(problem))


async def _resolve(original: Any, models: Any, lora_name: str, *args: Any, **kwargs: Any) -> Any:
    """State why an adapter was not loaded on demand, which vLLM does not tell its client."""
    causes: list[str] = []
    token = _causes.set(causes)
    try:
        result = await original(models, lora_name, *args, **kwargs)
    finally:
        _causes.reset(token)
    if isinstance(result, _vllm("lora.request").LoRARequest):
        if result.base_model_name == UNCONFIRMED_BASE:  # the engine has now confirmed it
            result.base_model_name = None
    elif causes:
        return _vllm("entrypoints.serve").create_error_response(
            f"the adapter '{lora_name}' may not be served: {'; '.join(causes)}",
            err_type="BadRequestError",
            status_code=HTTPStatus.BAD_REQUEST,  # vLLM replaces any other status with a bare 404
        )
    return result


async def _send_lora(original: Any, client: Any, *args: Any, **kwargs: Any) -> Any:
    try:
        return await original(client, *args, **kwargs)
    except Exception as problem:
        note_cause(problem)
        raise


def _check_early(settings: Settings, path: str) -> None:
    if _enforcement.would_tolerate():  # no answer would change anything, and the engine logs it
        return
    if path and Path(path).is_dir():  # otherwise a hub id, or a folder on the engine's host
        try:
            _front_gate(settings).admit(path, copy=False)
        except ForkedError:
            log.debug("leaving the check of %s to the engine", path)


CORE = ("v1.engine.core", "EngineCore")
MODELS = ("entrypoints.openai.models.serving", "OpenAIServingModels")
#: The module, class and name of each method, its leading parameters, and its hook.
HOOKS: tuple[tuple[str, str, str, tuple[str, ...], Callable[..., Any]], ...] = (
    ("v1.executor.abstract", "Executor", "__init__", ("vllm_config",), _start),
    (*CORE, "shutdown", (), _shutdown),
    (*CORE, "add_lora", ("lora_request",), _add_lora),
    (*CORE, "remove_lora", ("lora_id",), _remove_lora),
    (*CORE, "pin_lora", ("lora_id",), _pin_lora),
    (*CORE, "list_loras", (), _list_loras),
    (*CORE, "preprocess_add_request", ("request",), _preprocess),
    (*CORE, "step", (), _step),
    (*CORE, "step_with_batch_queue", (), _step),
    (*CORE, "collective_rpc", ("method",), _collective_rpc),
    ("lora.worker_manager", "WorkerLoRAManager", "_load_adapter", ("lora_request",), _load_adapter),
    (*MODELS, "load_lora_adapter", ("request",), _load_route),
    (*MODELS, "unload_lora_adapter", ("request",), _unload_route),
    (*MODELS, "resolve_lora", ("lora_name",), _resolve),
    ("v1.engine.async_llm", "AsyncLLM", "add_lora", ("lora_request",), _send_lora),
)


def _overridden(kind: Any, method: str) -> bool:
    return any(method in vars(sub) or _overridden(sub, method) for sub in kind.__subclasses__())


def _target(module: str, name: str, method: str, parameters: tuple[str, ...]) -> type:
    """Return the class to patch, or raise an error if this vLLM differs from the tested one."""
    try:
        kind: type = getattr(_vllm(module), name)
        found = tuple(inspect.signature(vars(kind)[method]).parameters)[1 : len(parameters) + 1]
    except (ImportError, AttributeError, KeyError) as problem:
        cause = f"is missing ({problem!r})"
    else:
        if found != parameters:
            cause = "has other parameters"
        elif method not in ("__init__", "shutdown") and _overridden(kind, method):
            cause = "is overridden by a subclass"
        else:
            return kind
    raise unsupported(f"vllm.{module}.{name}.{method} {cause}")


def _hooked(original: Any, hook: Callable[..., Any]) -> Any:
    @functools.wraps(original)  # vLLM decodes the arguments of a remote call by their annotations
    def method(*args: Any, **kwargs: Any) -> Any:
        return hook(original, *args, **kwargs)

    return method


def install(settings: Settings) -> None:
    """Install all hooks in this process, or none. It does not connect to the ledger."""
    global installed, _enforcement
    _enforcement = Enforcement(settings.cache, settings.max_age)
    if installed is None:
        kinds = [_target(*row[:4]) for row in HOOKS]
        _vllm_interface.check(_vllm)
        for kind, (_, _, method, _, hook) in zip(kinds, HOOKS, strict=True):
            setattr(kind, method, _hooked(vars(kind)[method], hook))
    installed = settings
