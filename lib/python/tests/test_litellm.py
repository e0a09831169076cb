"""The decisions of the LiteLLM hook, with a real ledger and a stand-in for LiteLLM."""

import asyncio
import importlib
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest
from test_eligibility import PRODUCTION, approved_version, people, promote  # noqa: F401

import tally_ledger
from tally_ledger import _watched, errors

pytestmark = pytest.mark.usefixtures("adapter")
LOCAL = "http://127.0.0.1:8000/v1"


class DeniedError(Exception):
    def __init__(self, message, **_):
        super().__init__(message)


class UnavailableError(DeniedError):
    def __init__(self, message, **_):
        super().__init__(f"503: {message}")


def get_llm_provider(model, custom_llm_provider, api_base):
    provider, _, name = model.partition("/")
    return name, custom_llm_provider or provider, None, api_base


def approve_hosted(people, model, identifier):  # noqa: F811
    people.author.command("base register", base=model, hosted=f"openai:{model}-2024-07-18")
    people.author.command("model create", model=model, owner="author", risk_tier="low")
    people.author.register(model=model, version="1", base=model, hosted=identifier)
    people.author.request(f"{model}/1", **PRODUCTION)
    promote(people, f"{model}/1")


def revoke(cluster, version):
    with tally_ledger.connect(key=[cluster.key("approver"), cluster.key("admin")]) as two:
        two.command("revoke", version=version, cause="safety", skip_effects=True)


@pytest.fixture
def proxy(monkeypatch):
    """The hook's module, the deployments that it sees, and a function that makes an attempt."""
    deployments, loop = [], asyncio.new_event_loop()
    hooks = ("async_pre_call_hook", "async_pre_call_deployment_hook", "async_filter_deployments")
    litellm = SimpleNamespace(
        get_llm_provider=get_llm_provider,
        PermissionDeniedError=DeniedError,
        ServiceUnavailableError=UnavailableError,
        model_alias_map={"openai/renamed": "openai/other"},
        credential_list=[],
        openai_compatible_endpoints=["api.groq.com/openai/v1", "https://api.poe.com/v1"],
        CustomLogger=type("CustomLogger", (), dict.fromkeys(hooks)),
        llm_router=SimpleNamespace(get_model_list=lambda: deployments),
    )
    for name in ("litellm", "litellm.integrations.custom_logger", "litellm.proxy.proxy_server"):
        monkeypatch.setitem(sys.modules, name, litellm)
    httpx = SimpleNamespace(Request=lambda *_: None, Response=lambda *_, **__: None)
    monkeypatch.setitem(sys.modules, "httpx", httpx)
    monkeypatch.setenv("TALLY_ENVIRONMENT", "production")
    module = importlib.import_module("tally_ledger.litellm")

    def deploy(model, tally=None, **params):
        params["model"] = model
        deployments.append({"litellm_params": params, "model_info": {"tally": tally}})
        return deployments[-1]

    def refusal(model, call_type="acompletion", **params):
        call = {"model": model, **params}
        try:
            loop.run_until_complete(module.gate.async_pre_call_deployment_hook(call, call_type))
        except DeniedError as denial:
            return str(denial)
        return ""

    yield SimpleNamespace(
        module=module, deploy=deploy, refusal=refusal, run=loop.run_until_complete
    )
    module._deployments = list  # the gate's threads outlast the stand-in for LiteLLM
    loop.run_until_complete(loop.shutdown_default_executor())
    loop.close()
    for name in ("litellm", "_litellm"):
        del sys.modules[f"tally_ledger.{name}"]
        delattr(tally_ledger, name)


def eventually(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline


def test_a_hosted_model_follows_its_approval(proxy, cluster, people, monkeypatch):  # noqa: F811
    name = "openai/ft:gpt-4o-mini:acme::proxied"
    assert "ft:gpt-4o-mini:acme::proxied" in proxy.refusal(name)
    approve_hosted(people, "proxied", name)
    eventually(lambda: not proxy.refusal(name))
    with monkeypatch.context() as patch:
        patch.setattr(_watched.Answers, "_ask", None)  # no call asks the ledger
        assert not proxy.refusal(name)
    group = [proxy.deploy(name), proxy.deploy("openai/unknown")]
    assert proxy.run(proxy.module.gate.async_filter_deployments(group)) == group[:1]
    for redirect in ({"extra_body": {"model": "x"}}, {"deployment_id": "x"}, {"prompt_id": "x"}):
        assert "can select another model" in proxy.refusal(name, **redirect)

    revoke(cluster, "proxied/1")
    eventually(lambda: "revoked" in proxy.refusal(name))
    assert proxy.run(proxy.module.gate.async_filter_deployments(group)) == group


def test_a_self_hosted_model_is_named_by_its_deployment(proxy, cluster, people, tmp_path):  # noqa: F811
    folder = str(approved_version(people, "behind-proxy", tmp_path))
    proxy.deploy("hosted_vllm/a", {"version": "behind-proxy/1"}, api_base=LOCAL)
    proxy.deploy("openai/b", {"folder": folder}, api_base=LOCAL)
    proxy.deploy("openai/c", {"folder": folder, "version": "scorer/1"}, api_base=LOCAL)
    proxy.deploy("openai/d", {"version": "behind-proxy/9"}, api_base=LOCAL)
    proxy.deploy("openai/ft:gpt-4o:acme::e", {"version": "behind-proxy/1"}, api_base=LOCAL)
    for name in ("hosted_vllm/a", "openai/b"):
        assert not proxy.refusal(name, api_base=LOCAL)
        assert proxy.refusal(name, api_base=LOCAL + "/other")
    for name in ("openai/c", "openai/d", "openai/ft:gpt-4o:acme::e"):
        assert proxy.refusal(name, api_base=LOCAL)
    for model, address in (  # the stand-in sends nothing
        *((f"{name}/f", LOCAL) for name in ("anthropic", "azure", "bedrock", "vertex_ai", "new")),
        ("openai/f", None),
        ("huggingface/f", None),
        ("openai/f", "https://eu.api.openai.com/v1"),
        ("openai/f", "https://acme.openai.azure.com/openai/v1"),
        ("openai/f", "https://bedrock-runtime.us-east-1.amazonaws.com/openai/v1"),
        ("hosted_vllm/f", "https://API.groq.com.:443/openai/v1"),
        ("openai/gpt-4o", LOCAL),
        ("hosted_vllm/anthropic/claude-sonnet-5", LOCAL),
        ("ollama/gpt-oss:120b-cloud", LOCAL),
    ):
        statement = {"folder": folder} if model == "new/f" else {"version": "behind-proxy/1"}
        proxy.deploy(model, statement, api_base=address)
        assert "a provider's model" in proxy.refusal(model, api_base=address)
    for model, params in (
        ("openai/openai/gpt-oss-20b", {"api_base": "http://internal-1.elb.amazonaws.com"}),
        ("hosted_vllm/g", {"extra_body": {"lora_path": "/approved"}}),
        ("sagemaker_chat/g", {"aws_region_name": "eu-west-1"}),
    ):
        proxy.deploy(model, {"version": "behind-proxy/1"}, **params)
        assert not proxy.refusal(model, **params)
        assert proxy.refusal(model)
    revoke(cluster, "behind-proxy/1")
    for name in ("hosted_vllm/a", "openai/b"):
        eventually(lambda name=name: "revoked" in proxy.refusal(name, api_base=LOCAL))


def test_only_the_configuration_exempts_a_model(proxy):
    free = {"governed": False}
    proxy.deploy("openai/free", free)
    proxy.deploy("openai/*", free)
    assert not proxy.refusal("openai/free")
    assert proxy.refusal("openai/other", model_info={"tally": free})
    proxy.deploy("openai/free")
    assert proxy.refusal("openai/free")
    wrong = (False, {}, {"governed": "false"}, {"governed": 0}, {"version": 1}, {"versoin": "a/1"})
    for number, statement in enumerate((*wrong, {**free, "version": "scorer/1"})):
        proxy.deploy(f"hosted_vllm/{number}", statement)
        assert "model_info.tally" in proxy.refusal(f"hosted_vllm/{number}")


def test_the_identifier_is_that_of_the_call(proxy):
    azure, arn = "https://acme.openai.azure.com", "arn:aws:bedrock:us-east-1:1:provisioned-model/a"
    proxy.deploy("bedrock/amazon.nova-pro-v1:0", model_id=arn)
    vertex = {"vertex_project": "12", "vertex_location": "europe-west4"}
    for model, params, expected in (
        ("azure/chat", {"api_base": azure + "/"}, "azure:acme/chat"),
        ("azure/chat", {"api_base": azure + "/openai/deployments/real"}, "azure:acme/real"),
        ("azure/other/chat", {"api_base": azure}, "is not valid"),
        ("azure/chat?a", {"api_base": azure}, "does not identify its model"),
        ("azure/chat", {}, "does not identify its model"),
        ("bedrock/converse/amazon.nova-pro-v1:0", {}, "bedrock:amazon.nova-pro-v1:0"),
        ("bedrock/amazon.nova-pro-v1:0", {"model_id": arn}, f"bedrock:{arn}"),
        ("vertex_ai/gemini/34", vertex, "vertex:projects/12/locations/europe-west4/endpoints/34"),
        ("bedrock/us-east-1/amazon.nova-pro-v1:0", {}, "bedrock:amazon.nova-pro-v1:0"),
        ("openai/chat_completions/gpt-4o", {}, "openai:chat_completions/gpt-4o"),
        ("vertex_ai/34", {}, "does not identify its model"),
        ("openai/renamed", {}, "model_alias_map"),
        (None, {}, "names no model"),
    ):
        assert expected in proxy.refusal(model, **params)


def test_no_parameter_of_a_client_selects_weights(proxy):
    proxy.deploy("hosted_vllm/free", {"governed": False})
    names = """model_id modelId MODEL model_version lora lora_path adapter_id engine preset
               LoRA LoRA_path LoRAPath useLoRA mOdEl
               oci_endpoint_id azureml-model-deployment X-Amzn-SageMaker-Target-Variant"""
    for name in names.split():
        one = {name: "other"}
        nested = ({place: one} for place in ("extra_body", "extra_headers", "extra_query"))
        for params in (one, *nested, {"extra_body": {"parameters": one}}):
            assert f"{name} can select another model" in proxy.refusal("hosted_vllm/free", **params)
    tools = {"tools": [{"type": "advisor", "model": "other"}]}
    for params in (tools, {"extra_body": tools}, {"extra_body": [["model", "other"]]}):
        assert proxy.refusal("hosted_vllm/free", **params)
    schema = {"properties": {"model": {"type": "string"}}}
    for params in (
        {
            "top_k": 1,
            "base_model": "a",
            "silent_model": "a",
            "_excluded_deployment_ids": ["a"],
            "hf_model_name": "a",
            "model_id": None,
        },
        {"tools": [{"name": "a", "parameters": schema}], "extra_body": {"guided_json": schema}},
        {"metadata": {"model": "a"}, "extra_headers": {"User-Agent": "a"}},
    ):
        assert not proxy.refusal("hosted_vllm/free", **params)


def test_model_id_counts_only_where_litellm_uses_it(proxy, people):  # noqa: F811
    good = "amazon.lender-v1:0"
    approve_hosted(people, "lender", f"bedrock:{good}")
    proxy.deploy(f"bedrock/mantle/{good}", {"hosted": f"bedrock:{good}"})
    eventually(lambda: not proxy.refusal(f"bedrock/mantle/{good}"))
    for route in ("", "converse/", "invoke/", "openai/", "mantle/"):
        name = f"bedrock/{route}amazon.other-v1:0"
        assert "model_id can select" in proxy.refusal(name, model_id=good)
        proxy.deploy(name, model_id=good)
        assert bool(proxy.refusal(name, model_id=good)) == (route in ("openai/", "mantle/"))
        assert "amazon.other" in proxy.refusal(name, "arerank", model_id=good)
    proxy.deploy("bedrock/amazon.stale-v1:0", {"hosted": f"bedrock:{good}"})
    assert "the call itself identifies one" in proxy.refusal("bedrock/amazon.stale-v1:0")


def test_a_stale_statement_is_refused_behind_any_provider(proxy, people):  # noqa: F811
    good = "ft:gpt-4o-mini:acme::relayed"
    arn = "arn:aws:bedrock:us-east-1:123456789012:provisioned-model/abcdefghijkl"
    approve_hosted(people, "relayed", good)
    for route in ("custom_openai", "litellm_proxy", "litellm_proxy/openai"):
        for name in (f"{route}/{good}", f"{route}/ft:alias"):
            proxy.deploy(name, {"hosted": good})
            eventually(lambda name=name: not proxy.refusal(name))
        for name in (f"{route}/{good}2", f"{route}/{arn}"):
            proxy.deploy(name, {"hosted": good})
            assert "the call itself identifies one" in proxy.refusal(name)


@pytest.mark.parametrize(
    ("model", "address", "fitting", "outdated"),
    [
        ("anthropic/claude-a", None, "anthropic:claude-a-20250929", "anthropic:claude-a-5"),
        ("anthropic/claude-a-latest", None, "anthropic:claude-a-20250929", "openai:gpt-4o"),
        ("gemini/gemini-2.0", None, "gemini:gemini-2.0-001", "gemini:gemini-1.5"),
        ("vertex_ai/gemini-2.0-001", None, "vertex:gemini-2.0-001", "vertex:gemini-2.0-002"),
        ("groq/a", "https://api.groq.com/openai/v1", "groq:a", "cerebras:a"),
        ("openai/a", "https://api.groq.com/openai/v1", "groq:a", "groq:b"),
        ("new/a", None, "new:a", "new:b"),
        ("openrouter/anthropic/claude-a", None, "anthropic:claude-a", "anthropic:claude-b"),
        ("azure/a", "https://acme.openai.azure.com", "azure:acme/a", "azure:other/a"),
        ("azure/a", "https://acme.openai.azure.com", "azure:a", "azure:b"),
        ("azure/a", "https://acme.openai.azure.com", "azure:gpt-4o.ft-1", "azure:acme/b"),
        ("azure/a", "https://acme.openai.azure.com", "openai:gpt-4o", "azure:acme/b"),
        ("sagemaker_chat/a", None, "sagemaker:a", "sagemaker:b"),
        ("litellm_proxy/gpt-4o-2024-11-20", LOCAL, "openai:gpt-4o-2024-11-20", "openai:gpt-4o"),
        ("anthropic/claude-a-20250929", LOCAL, "ft:gpt-4o:acme::a", "anthropic:claude-b"),
    ],
)
def test_a_statement_must_fit_the_call(proxy, model, address, fitting, outdated):
    stated = proxy.deploy(model, {"hosted": outdated}, api_base=address)["model_info"]["tally"]
    assert "the call itself identifies one" in proxy.refusal(model, api_base=address)
    stated["hosted"] = fitting
    assert tally_ledger.hosted_identifier(fitting) in proxy.refusal(model, api_base=address)


def test_the_call_type_selects_the_deployments(proxy, people):  # noqa: F811
    good = "amazon.sorter-v1:0"
    approve_hosted(people, "sorter", f"bedrock:{good}")
    chat = proxy.deploy("bedrock/amazon.other-v1:0", model_id=good)
    every, never = proxy.deploy(f"bedrock/{good}"), proxy.deploy("bedrock/amazon.never-v1:0")
    eventually(lambda: not proxy.refusal(f"bedrock/{good}"))

    def selected(call_type, *group):
        request = {"litellm_logging_obj": SimpleNamespace(call_type=call_type)}
        return proxy.run(
            proxy.module.gate.async_filter_deployments([*group], request_kwargs=request)
        )

    assert selected("acompletion", chat, every, never) == [chat, every]
    for call_type in ("arerank", "aimage_generation", None):
        assert selected(call_type, chat, every, never) == [every]
    assert selected(None, chat, never) == [chat]


def test_a_deployment_can_name_its_model(proxy, people):  # noqa: F811
    name = "openai/ft:gpt-4o-mini:acme::shared"
    approve_hosted(people, "granted", name)
    for model in ("granted", "lacking"):
        proxy.deploy(name, {"model": model})["model_info"]["id"] = model
    eventually(lambda: not proxy.refusal(name, model_info={"id": "granted"}))
    for routed in ({"id": "lacking"}, {"id": "unknown"}, "granted", None):
        assert proxy.refusal(name, model_info=routed)
    other = f"{name}2"
    proxy.deploy(other, {"endpoint": "nowhere"})
    assert "endpoint/nowhere" in proxy.refusal(other)


def test_what_cannot_be_judged_is_refused(proxy, monkeypatch):
    monkeypatch.setenv("TALLY_UNGATED_CALLS", "acreate_file")
    gate = proxy.module.gate
    for call_type in ("acompletion", "acreate_file", "aget_responses"):
        proxy.run(gate.async_pre_call_hook(call_type=call_type, data={}))
    for call_type in ("pass_through_endpoint", "acreate_batch", "_arealtime", "new", None):
        with pytest.raises(DeniedError, match="cannot tell"):
            proxy.run(gate.async_pre_call_hook(call_type=call_type, data={}))
    proxy.deploy("openai/free", {"governed": False})
    for call_type in ("allm_passthrough_route", "acreate_batch", "new", None):
        for model in ("openai/free", None):
            assert "cannot tell" in proxy.refusal(model, call_type)
    listed = {"litellm_logging_obj": SimpleNamespace(call_type="acreate_file")}
    assert not proxy.refusal(None, None, **listed)
    assert proxy.refusal("openai/unknown", **listed)
    assert "the gate has failed" in proxy.refusal("openai/a", extra_body=1)
    for name, value in (("TALLY_UNGATED_CALLS", "acompletion"), ("TALLY_TRUST", "")):
        monkeypatch.setenv(name, value)
        with pytest.raises(errors.InvalidError, match=name):
            proxy.module._Hook()


def test_the_rust_gateway_is_refused(proxy, monkeypatch):
    monkeypatch.setenv("_LITELLM_GATEWAY_SUPERVISED", "{}")
    with pytest.raises(errors.InvalidError, match="unset LITELLM_RUST_FIRST"):
        proxy.module._Hook()


def test_the_tested_version_is_the_upper_bound(proxy, monkeypatch, caplog):
    tested, tests = proxy.module._TESTED, Path(__file__).parent
    oldest = (tests / "requirements-litellm.txt").read_text().split("==")[1].strip()
    untested = f"1.{int(tested.removeprefix('1.')) + 1}"
    assert f'>={oldest},<{untested}"]' in (tests.parent / "pyproject.toml").read_text()
    for version, warns in ((oldest, False), (f"{tested}.9", False), (f"{untested}.0rc1", True)):
        monkeypatch.setattr(proxy.module.metadata, "version", lambda _, version=version: version)
        proxy.module._Hook()
        assert ("is tested" in caplog.text) == warns


def test_a_yes_ends_in_an_outage(proxy, cluster, monkeypatch):
    monkeypatch.setenv("TALLY_STOP_WITHIN", "4s")
    proxy.deploy("hosted_vllm/scorer", {"version": "scorer/1"})
    eventually(lambda: not proxy.refusal("hosted_vllm/scorer"))
    nodes = [f"--node=n{number + 1}" for number in range(cluster.nodes)]
    try:
        for node in nodes:
            cluster.local("pause", node)
        eventually(lambda: proxy.refusal("hosted_vllm/scorer"))
    finally:
        for node in nodes:
            cluster.local("resume", node)
    eventually(lambda: not proxy.refusal("hosted_vllm/scorer"))
