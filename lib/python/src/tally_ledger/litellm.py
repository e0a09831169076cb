"""A hook for the LiteLLM proxy that refuses calls to models that may not run.

Name `tally_ledger.litellm.gate` last in the proxy's `litellm_settings.callbacks`, and set
TALLY_ENVIRONMENT, TALLY_CLUSTER and TALLY_TRUST. The hook judges the deployment that LiteLLM has
selected for each attempt, from a verified answer that a watch keeps current. It refuses with HTTP
status 503 while the ledger does not answer, and otherwise with 403, also if it cannot identify the
model. TALLY_ENFORCEMENT can let such calls pass.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import re
from importlib import metadata
from typing import TYPE_CHECKING, Any

import httpx
import litellm
from litellm.integrations.custom_logger import CustomLogger

from ._address import default_address
from ._calls import saved, setting
from ._durations import seconds
from ._enforcement import Enforcement
from ._litellm import ANY_TYPE, models_of
from ._serving import Settings, cache_settings
from ._watched import Answers, Refusal
from .errors import InvalidError, TallyError

if TYPE_CHECKING:
    from ._litellm_selectors import Params
    from ._watched import Model

_log = logging.getLogger("tally_ledger")

# LiteLLM's call types in which each attempt passes async_pre_call_deployment_hook() with its model.
_JUDGED = frozenset(
    """
    acompletion atext_completion text_completion aembedding embedding embeddings aresponses
    acompact_responses anthropic_messages aanthropic_messages agenerate_content
    agenerate_content_stream aimage_generation image_generation aimage_edit amoderation moderation
    aspeech atranscription transcription arerank rerank
    """.split()  # noqa: SIM905
)
# The call types that run no model.
_WITHOUT_MODEL = frozenset(
    """
    aget_responses adelete_responses acancel_responses alist_input_items call_mcp_tool
    list_mcp_tools
    """.split()  # noqa: SIM905
)
_HOOKS = ("async_pre_call_hook", "async_pre_call_deployment_hook", "async_filter_deployments")
_BEHIND_RUST = "_LITELLM_GATEWAY_SUPERVISED"  # LiteLLM sets it for the Python server
_TESTED = "1.115"  # the newest minor release of LiteLLM with which the hook is tested


class _Hook(CustomLogger):  # type: ignore[misc]
    """LiteLLM passes the arguments of these methods by name."""

    def __init__(self) -> None:
        super().__init__()
        for name in ("TALLY_ENVIRONMENT", "TALLY_CLUSTER", "TALLY_TRUST"):
            if not (default_address() if name == "TALLY_CLUSTER" else saved(name)):
                raise InvalidError(f"{name} is not set", "set it in the proxy's environment")
        for name in _HOOKS:
            if not hasattr(CustomLogger, name):
                raise InvalidError(f"this release of LiteLLM lacks {name}", "upgrade LiteLLM")
        if _BEHIND_RUST in os.environ:
            raise InvalidError(
                "LiteLLM's Rust gateway receives each call first, so the gate might not see it",
                "unset LITELLM_RUST_FIRST",
            )
        _warn_if_untested()
        stop_within = seconds("TALLY_STOP_WITHIN") or Settings.stop_within
        self._enforcement = Enforcement(*cache_settings())
        self._answers = Answers(
            str(setting("TALLY_ENVIRONMENT")), stop_within, self._enforcement, _configured
        )
        listed = (setting("TALLY_UNGATED_CALLS") or "").replace(",", " ").split()
        if judged := _JUDGED.intersection(listed):
            raise InvalidError(
                f"TALLY_UNGATED_CALLS names {min(judged)}, which the gate can judge",
                "remove it, and mark single deployments with `governed: false`",
            )
        self._ungated = _WITHOUT_MODEL.union(listed)

    async def async_pre_call_hook(self, call_type: Any, **_: Any) -> None:
        """Refuse a request, before it is routed, if no later hook would see its model."""
        name = getattr(call_type, "value", call_type)
        if name not in _JUDGED and name not in self._ungated:
            self._refuse_type(name)

    async def async_filter_deployments(
        self, healthy_deployments: Any, request_kwargs: Params | None = None, **_: Any
    ) -> Any:
        """Route around refused deployments. If all are refused, the attempt reports why."""
        if not isinstance(healthy_deployments, list) or len(healthy_deployments) < 2:
            return healthy_deployments
        calls = [
            {**one["litellm_params"], "model_info": one.get("model_info")}
            for one in healthy_deployments
        ]
        # Without the request's type, prefer the deployments that may run every type of call.
        known = _request_type(request_kwargs or {})
        for call_type in [known] if known else [ANY_TYPE, "acompletion"]:
            refusals = await asyncio.gather(*(self._refusal(call, call_type) for call in calls))
            pairs = zip(healthy_deployments, refusals, strict=True)
            if allowed := [one for one, why in pairs if why is None]:
                return allowed
        return healthy_deployments

    async def async_pre_call_deployment_hook(self, kwargs: Params, call_type: Any) -> None:
        """Judge one attempt. LiteLLM calls this after routing, and before its response cache."""
        name = getattr(call_type, "value", call_type)
        if name in self._ungated:
            return
        if name not in _JUDGED:  # some routes skip async_pre_call_hook()
            # LiteLLM has no call type for some attempts, or another one than for their request.
            request = _request_type(kwargs)
            if request not in self._ungated:
                self._refuse_type(name or request)
                return
            if not kwargs.get("model"):
                return
        if (refusal := await self._refusal(kwargs, name)) is not None:
            raise _denial(refusal)

    async def _refusal(self, call: Params, call_type: str) -> Refusal | None:
        """A no for one of the call's models outweighs the lack of an answer for another."""
        temporary = None
        try:
            for model in models_of(call, call_type, _deployments()):
                refusal = await self._answers.refusal(model)
                if refusal is not None and not refusal.is_temporary:
                    return refusal
                temporary = temporary or refusal
        except TallyError as problem:
            return self._own_refusal(str(problem))
        except Exception as problem:  # its text may quote the deployment's secrets
            _log.exception("the gate has failed")
            kind = type(problem).__name__
            return self._own_refusal(f"the gate has failed with {kind}: see the proxy's log")
        return temporary

    def _own_refusal(self, why: str) -> Refusal | None:
        return None if self._enforcement.tolerates(why, why) else Refusal(why)

    def _refuse_type(self, call_type: object) -> None:
        if refusal := self._own_refusal(
            f"the gate cannot tell which model a call of the type {call_type} runs: use another "
            "route, or add the type to TALLY_UNGATED_CALLS"
        ):
            raise _denial(refusal)


def _request_type(call: Params) -> str | None:
    """Return the call type of the client's request. Some routes do not state it."""
    return getattr(call.get("litellm_logging_obj"), "call_type", None)


def _warn_if_untested() -> None:
    with contextlib.suppress(metadata.PackageNotFoundError):
        version = metadata.version("litellm")
        found, tested = ([*map(int, re.findall(r"\d+", one)[:2])] for one in (version, _TESTED))
        if found > tested:
            _log.warning(
                "LiteLLM %s may have routes or parameters that the gate does not see: install %s, "
                "the newest version with which the gate is tested",
                version,
                _TESTED,
            )


def _deployments() -> list[Params]:
    from litellm.proxy.proxy_server import llm_router  # it is replaced while the proxy runs

    return [] if llm_router is None else llm_router.get_model_list() or []


def _configured() -> list[Model]:
    """Return the models of the deployments, other than wildcards and those that are refused."""
    deployments, models = _deployments(), []
    for one in deployments:
        call = {**one["litellm_params"], "model_info": one.get("model_info")}
        with contextlib.suppress(Exception):  # a call reports it
            if "*" not in call["model"]:
                models += models_of(call, ANY_TYPE, deployments)
    return models


def _denial(refusal: Refusal) -> Exception:
    """Return an error after which LiteLLM tries the fallbacks. Clients retry only status 503.

    After that status, LiteLLM would also cool the deployment down, unless Retry-After is zero.
    """
    if refusal.is_temporary:
        kind, status, headers = litellm.ServiceUnavailableError, 503, {"Retry-After": "0"}
    else:
        kind, status, headers = litellm.PermissionDeniedError, 403, {}
    response = httpx.Response(status, headers=headers, request=httpx.Request("POST", "/"))
    denial: Exception = kind(
        f"Tally refuses this call: {refusal.why}", llm_provider="tally", model="", response=response
    )
    return denial


def __getattr__(name: str) -> object:
    """Create `gate` when the proxy loads it, so that an invalid setting stops the proxy."""
    if name != "gate":
        raise AttributeError(name)
    return globals().setdefault("gate", _Hook())
