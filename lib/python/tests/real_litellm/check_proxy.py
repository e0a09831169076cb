"""The hook in a real LiteLLM proxy, with a real ledger and a mock provider.

`tests/process/python/test_python.py litellm` runs it in a network namespace that has only loopback.
The file's name keeps it out of the default test run.
"""

import contextlib
import json
import os
import socket
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import unquote

import httpx
import openai
import pytest
from support import until
from test_eligibility import approved_version, people  # noqa: F401
from test_litellm import approve_hosted, revoke
from test_modes import paused

assert [name for _, name in socket.if_nameindex()] == ["lo"], "the network is not isolated"

GOOD, DOOMED, UNKNOWN = (f"ft:gpt-4o-mini:acme::{name}" for name in ("good", "doomed", "unknown"))
NOVA, OTHER = "amazon.nova-pro-v1:0", "amazon.nova-lite-v1:0"
IMPORTED = "arn:aws:bedrock:us-east-1:111122223333:imported-model/abcdefgh1234"
RANKER = "arn:aws:bedrock:us-east-1::foundation-model/amazon.rerank-v1:0"
SPELLINGS = ("converse", "invoke", "us-east-1", "chat_completions", "mantle")
# Deployments of models that are not approved.
AT_BEDROCK = {
    "plain": OTHER,
    "invoked": f"invoke/{OTHER}",
    "chat": f"chat_completions/{OTHER}",
    "mantle": "mantle/anthropic.claude-sonnet-5",
    "imported": f"openai/{IMPORTED}",
    "llama": f"llama/{IMPORTED}",
    "gpt": "openai.gpt-oss-20b-1:0",
    "embedder": "amazon.titan-embed-text-v2:0",
    "ranker": RANKER,
}
KEY = "sk-" + os.urandom(24).hex()
CHAT = "/v1/chat/completions"
MESSAGES = {"messages": [{"role": "user", "content": "Hello"}]}
CONTENTS = {"json": {"contents": [{"role": "user", "parts": [{"text": "Hello"}]}]}}
SOUND = {"files": {"file": ("a.wav", b"RIFF", "audio/wav")}}
ROUTES = [
    (CHAT, {"json": MESSAGES}),
    (CHAT, {"json": {**MESSAGES, "stream": True}}),
    ("/openai/deployments/MODEL/chat/completions", {"json": MESSAGES}),
    ("/v1/completions", {"json": {"prompt": "Hello"}}),
    ("/v1/embeddings", {"json": {"input": "Hello"}}),
    ("/v1/responses", {"json": {"input": "Hello"}}),
    ("/v1/responses", {"json": {"input": "Hello", "stream": True}}),
    ("/v1/responses/compact", {"json": {"input": "Hello"}}),
    ("/v1/messages", {"json": {**MESSAGES, "max_tokens": 20}}),
    ("/v1/messages", {"json": {**MESSAGES, "max_tokens": 20, "stream": True}}),
    ("/v1beta/models/MODEL:generateContent", CONTENTS),
    ("/v1beta/models/MODEL:streamGenerateContent", CONTENTS),
    ("/v1/images/generations", {"json": {"prompt": "A cat"}}),
    ("/v1/images/edits", {"data": {"prompt": "A cat"}, "files": {"image": ("a.png", b"PNG")}}),
    ("/v1/moderations", {"json": {"input": "Hello"}}),
    ("/v1/audio/speech", {"json": {"input": "Hello", "voice": "alloy"}}),
    ("/v1/audio/transcriptions", {"data": {}, **SOUND}),
]
RERANK = ("/v1/rerank", {"json": {"query": "a", "documents": ["a"]}})
# Without these, LiteLLM downloads such files from its repository.
LOCAL = "MODEL_COST_MAP ANTHROPIC_BETA_HEADERS AUTOROUTER_PRESETS BLOG_POSTS POLICY_TEMPLATES"


class Provider(BaseHTTPRequestHandler):
    """Records each request. It answers chats, and rejects everything else as a bad request."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode("latin-1")
        self.server.calls.append(f"{unquote(self.path)} {body}")
        kind, status, text = "application/json", 400, '{"error": {"message": "only chats"}}'
        if self.path.endswith("/chat/completions") and "broken" not in body:
            request, message = json.loads(body), {"role": "assistant", "content": "Hi"}
            choice = {"index": 0, "message": message, "delta": message, "finish_reason": "stop"}
            answer = {"id": "1", "created": 1, "model": request["model"], "choices": [choice]}
            status, text = 200, json.dumps(answer)
            if request.get("stream"):
                kind, text = "text/event-stream", f"data: {text}\n\ndata: [DONE]\n\n"
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


def configuration(api_base, folder):
    def deployment(alias, model, **tally):
        params = {"model": model, "api_base": api_base, "api_key": "none"}
        info = {"tally": tally} if tally else {}
        return {"model_name": alias, "litellm_params": params, "model_info": info}

    def bedrock(alias, model, **params):
        one, address = deployment(alias, f"bedrock/{model}"), api_base.removesuffix("/v1")
        one["litellm_params"] |= {"api_base": address, "aws_bedrock_runtime_endpoint": address}
        one["litellm_params"] |= {"aws_access_key_id": "none", "aws_secret_access_key": "none"}
        one["litellm_params"] |= {"aws_region_name": "us-east-1", **params}
        return one

    return {
        "model_list": [
            *(bedrock(f"by-{route}", f"{route}/{NOVA}") for route in SPELLINGS),
            *(bedrock(f"set-{name}", model, model_id=NOVA) for name, model in AT_BEDROCK.items()),
            bedrock("unset", "amazon.nova-micro-v1:0"),
            bedrock("partly", "amazon.nova-premier-v1:0", model_id=NOVA),
            bedrock("partly", NOVA),
            deployment("cloud", "azure/cloud", hosted=f"openai:{GOOD}"),
            deployment("stale", "anthropic/claude-sonnet-5", version="local/1"),
            deployment("native", "anthropic/claude-opus-5", hosted=f"openai:{DOOMED}"),
            deployment("good", f"openai/{GOOD}"),
            deployment("doomed", f"openai/{DOOMED}"),
            deployment(GOOD, f"openai/{UNKNOWN}"),
            deployment("mixed", f"openai/{GOOD}"),
            deployment("mixed", f"openai/{DOOMED}"),
            deployment("falls-to-good", f"openai/{DOOMED}"),
            deployment("falls-to-doomed", "openai/broken", governed=False),
            deployment("any/*", "openai/*", governed=False),
            deployment("free", "openai/free", governed=False),
            deployment("by-version", "hosted_vllm/one", version="local/1"),
            deployment("by-folder", "openai/two", folder=str(folder)),
            deployment("unnamed", "hosted_vllm/three"),
        ],
        "router_settings": {
            "num_retries": 0,
            "disable_cooldowns": True,
            "fallbacks": [{"falls-to-good": ["good"]}, {"falls-to-doomed": ["doomed"]}],
        },
        "litellm_settings": {"callbacks": ["tally_ledger.litellm.gate"]},
        "general_settings": {
            "master_key": KEY,
            "pass_through_endpoints": [{"path": "/direct", "target": f"{api_base}/completions"}],
        },
    }


@pytest.fixture
def proxy(adapter, people, tmp_path):  # noqa: F811, ARG001
    approve_hosted(people, "good", f"openai:{GOOD}")
    approve_hosted(people, "doomed", f"openai:{DOOMED}")
    approve_hosted(people, "nova", f"bedrock/us-east-1/{NOVA}")
    folder = approved_version(people, "local", tmp_path)
    with contextlib.ExitStack() as stack:
        provider = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Provider))
        provider.calls = []
        threading.Thread(target=provider.serve_forever, daemon=True).start()
        stack.callback(provider.shutdown)
        config = configuration(f"http://127.0.0.1:{provider.server_port}/v1", folder)
        (tmp_path / "config.yaml").write_text(json.dumps(config))
        env = {name: os.environ[name] for name in os.environ if name.startswith(("TALLY", "PYT"))}
        env |= {f"LITELLM_LOCAL_{name}": "True" for name in LOCAL.split()}
        env |= {"LITELLM_TELEMETRY_DISABLED": "true", "AWS_EC2_METADATA_DISABLED": "true"}
        env |= {"HOME": str(tmp_path), "PATH": os.defpath, "TALLY_ENVIRONMENT": "production"}
        env |= {"TALLY_STOP_WITHIN": "15s"}
        words = [Path(sys.executable).with_name("litellm"), "--config=config.yaml"]
        server = subprocess.Popen([*words, "--host=127.0.0.1"], env=env, cwd=tmp_path)
        stack.callback(server.wait)
        stack.callback(server.kill)
        headers = {"Authorization": f"Bearer {KEY}"}
        client = stack.enter_context(
            httpx.Client(
                base_url="http://127.0.0.1:4000", headers=headers, timeout=300, trust_env=False
            )
        )

        def is_up():
            assert server.poll() is None, "the proxy has exited"
            with contextlib.suppress(httpx.TransportError):
                return client.get("/health/liveliness").is_success

        until(is_up, "the proxy starts", 900)
        yield SimpleNamespace(client=client, calls=provider.calls)


def send(proxy, model, route=ROUTES[0], **more):
    """Return the response, and the requests that reached the provider."""
    path, parts = route
    body = "json" if "json" in parts else "data"
    proxy.calls.clear()
    parts = {**parts, body: {**parts[body], "model": model, **more}}
    return proxy.client.post(path.replace("MODEL", model), **parts), list(proxy.calls)


def reaches(proxy, model, name, route=ROUTES[0], **more):
    response, calls = send(proxy, model, route, **more)
    assert calls, (model, route, response.text)
    assert all(name in call for call in calls), (model, route, calls)
    return response


def refused(proxy, model, why, route=ROUTES[0], **more):
    response, calls = send(proxy, model, route, **more)
    assert not calls, (model, route, calls)
    assert "Tally refuses this call" in response.text, (model, route, response.text)
    assert why in response.text, (model, route, response.text)
    assert response.status_code == 403, (model, route, response.text)


def nothing_borrows_an_approval(proxy):
    for route in SPELLINGS:
        reaches(proxy, f"by-{route}", NOVA)
    refused(proxy, "unset", "model_id", model_id=NOVA)
    for name in ("plain", "invoked", "llama"):
        reaches(proxy, f"set-{name}", f"/model/{NOVA}/")
    for name in AT_BEDROCK:
        for route in (*ROUTES[:2], *ROUTES[3:6], ROUTES[8], ROUTES[10], ROUTES[12], RERANK):
            calls = send(proxy, f"set-{name}", route)[1]
            assert all(call.startswith(f"/model/{NOVA}/") for call in calls), (name, route, calls)
    for route in ROUTES * 3:  # one of its deployments may run only chats and embeddings
        assert "Tally refuses" not in send(proxy, "partly", route)[0].text, route
    refused(proxy, "stale", "a provider's model")
    refused(proxy, "by-version", "lora_path", lora_path="/other")
    reaches(proxy, "cloud", "cloud")
    for model, path in (
        ("cloud", "/azure/cloud/openai/batches"),
        ("by-version", "/vllm/load_lora_adapter"),
    ):
        response, calls = send(proxy, model, (path, {"json": {}}))
        assert response.is_error  # LiteLLM reports status 500 on these routes
        assert not calls


def clients_retry_only_an_outage(proxy, cluster):
    def statuses(model):
        """Return the status of each attempt of OpenAI's client."""
        seen = []
        hooks = {"response": [lambda response: seen.append(response.status_code)]}
        http = openai.DefaultHttpxClient(trust_env=False, event_hooks=hooks)
        address = str(proxy.client.base_url)
        with (
            openai.OpenAI(base_url=address, api_key=KEY, max_retries=1, http_client=http) as client,
            contextlib.suppress(openai.APIStatusError),
        ):
            client.chat.completions.create(model=model, **MESSAGES)
        return seen

    with paused(cluster):
        until(lambda: not send(proxy, "good")[0].is_success, "the yes ends")
        assert statuses("good") == [503, 503]
        assert statuses("doomed") == [403]
        for route in (ROUTES[1], ROUTES[4], ROUTES[5], ROUTES[8], ROUTES[10]):
            response, calls = send(proxy, "good", route)
            assert (response.status_code, calls) == (503, []), (route, response.text)
    until(lambda: statuses("good") == [200], "the yes is back")


def test_the_proxy_calls_only_what_may_run(proxy, cluster, capsys):
    nothing_borrows_an_approval(proxy)
    for route in ROUTES:
        reaches(proxy, "doomed", DOOMED, route)
    for route in (*ROUTES[:7], *ROUTES[8:12], RERANK):
        reaches(proxy, "by-version", "one", route)
    for model, name in (("free", "free"), ("by-folder", "two"), (f"any/{DOOMED}", DOOMED)):
        assert reaches(proxy, model, name).is_success
    reaches(proxy, "by-folder", "two", ROUTES[8])
    for route in ROUTES[8:10]:  # newer releases send these from Rust
        reaches(proxy, "native", "claude-opus-5", route)
    for model in (GOOD, f"any/{UNKNOWN}"):  # an alias and a wildcard grant nothing
        refused(proxy, model, UNKNOWN)
    refused(proxy, "unnamed", "hosted_vllm:three")
    refused(proxy, "good", "extra_body.model", extra_body={"model": UNKNOWN})
    refused(proxy, "good", "deployment_id", deployment_id="other")
    refused(proxy, "good", "pass_through_endpoint", ("/direct", {"json": MESSAGES}))
    refused(proxy, "good", "TALLY_UNGATED_CALLS", ("/v1/realtime/client_secrets", {"json": {}}))
    batch = {"input_file_id": "file-1", "endpoint": CHAT, "completion_window": "24h"}
    upload = {"data": {"purpose": "user_data"}, "files": {"file": ("a.txt", b"Hello")}}
    for route in (("/v1/batches", {"json": batch}), ("/v1/files", upload)):
        response, calls = send(proxy, "good", route)
        assert response.is_error  # without the package prisma, LiteLLM may report status 500
        assert not calls

    for version, model in (("doomed/1", "doomed"), ("local/1", "by-version")):
        assert send(proxy, model)[0].is_success
        began = time.monotonic()
        revoke(cluster, version)
        recorded = time.monotonic()
        until(lambda model=model: send(proxy, model)[0].status_code == 403, "a refusal")
        ended = time.monotonic()
        with capsys.disabled():
            print(f"\n{version} was refused {ended - recorded:.2f} s after the receipt of its")
            print(f"revocation, and {ended - began:.2f} s after its submission")

    for route in ROUTES:
        refused(proxy, "doomed", "revoked", route)
    refused(proxy, "by-version", "revoked", RERANK)
    for route in ROUTES[8:10]:
        refused(proxy, "native", "revoked", route)
    until(lambda: send(proxy, "by-folder")[0].status_code == 403, "a refusal of the folder")
    for model in (f"any/{DOOMED}", f"any/{DOOMED.replace('ft:gpt', 'FT:GPT')}"):
        refused(proxy, model, "revoked", model_info={"tally": {"governed": False}})
    for model in ("falls-to-good", *["mixed"] * 12):
        assert reaches(proxy, model, GOOD).is_success
    assert not reaches(proxy, "falls-to-doomed", "broken").is_success
    refused(proxy, f"any/{UNKNOWN}", "", fallbacks=["doomed"])
    reaches(proxy, "good,doomed", GOOD)
    proxy.calls.clear()
    proxy.client.get("/health", params={"model": "doomed"})
    assert not proxy.calls
    clients_retry_only_an_outage(proxy, cluster)
