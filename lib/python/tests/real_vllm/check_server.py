"""The plugin in `vllm serve` and in the offline API, with a real ledger and without a GPU.

docs/internals/testing.md has the command. The file's name keeps it out of the default test run.
"""

import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import httpx
import pytest
import torch
from safetensors.torch import save_file
from support import until
from test_vllm import peft_config
from tokenizers import Tokenizer, models, pre_tokenizers
from transformers import LlamaConfig, PreTrainedTokenizerFast

import tally_ledger

HERE = Path(__file__).parent
PRODUCTION = {"environment": "production"}
LONG = 100_000


def save_adapter(folder, value):
    folder.mkdir(parents=True, exist_ok=True)
    name = "base_model.model.model.layers.0.self_attn.q_proj.lora_{}.weight"
    tensors = {name.format("A"): torch.full((8, 64), value), name.format("B"): torch.ones(64, 8)}
    save_file(tensors, folder / "adapter_model.safetensors")
    config = {"r": 8, "target_modules": ["q_proj"], "modules_to_save": None}
    config |= {"task_type": "CAUSAL_LM", "base_model_name_or_path": "example/served"}
    (folder / "adapter_config.json").write_text(peft_config(**config))
    return folder


@pytest.fixture(scope="module")
def site(cluster, adapter, tmp_path_factory):  # noqa: ARG001
    """A registered base, a way to approve adapters, and the environment for vLLM."""
    top = tmp_path_factory.mktemp("vllm")
    base = top / "base"
    sizes = {"hidden_size": 64, "intermediate_size": 64, "num_attention_heads": 1}
    config = LlamaConfig(**sizes, num_hidden_layers=1, vocab_size=32, max_position_embeddings=2**17)
    config.architectures = ["LlamaForCausalLM"]
    config.save_pretrained(base)
    words = Tokenizer(models.WordLevel({f"t{n}": n for n in range(32)}, "t0"))
    words.pre_tokenizer = pre_tokenizers.Whitespace()
    PreTrainedTokenizerFast(tokenizer_object=words).save_pretrained(base)
    save_file({"w": torch.ones(1)}, base / "model.safetensors")
    admin, author, approver, deployer = (
        tally_ledger.connect(key=cluster.key(who))
        for who in ("admin", "author", "approver", "deployer")
    )
    author.command("base register", base, base="served")

    def approve(name, value, on="base/served"):
        folder = save_adapter(top / "adapters" / name, value)
        author.command("model create", model=name, owner="author", risk_tier="low")
        author.register(folder, model=name, version="1", base=on)
        author.request(f"{name}/1", **PRODUCTION)
        approver.command("approve", version=f"{name}/1", **PRODUCTION)
        deployer.command("promote", version=f"{name}/1", **PRODUCTION)
        return folder

    plugin = top / "without_gpu-0.dist-info"
    plugin.mkdir()
    (plugin / "METADATA").write_text("Metadata-Version: 2.1\nName: without-gpu\nVersion: 0\n")
    points = "[vllm.platform_plugins]\nwithout_gpu = without_gpu:platform\n"
    (plugin / "entry_points.txt").write_text(points)
    env = {
        **os.environ,
        **dict.fromkeys(("VLLM_NO_USAGE_STATS", "DO_NOT_TRACK", "HF_HUB_OFFLINE"), "1"),
        **dict.fromkeys(("VLLM_HOST_IP", "VLLM_LOOPBACK_IP"), "127.0.0.1"),
        "PYTHONPATH": os.pathsep.join([str(HERE), str(top), os.environ.get("PYTHONPATH", "")]),
        "VLLM_PLUGINS": "tally,without_gpu",
        "VLLM_ALLOW_RUNTIME_LORA_UPDATING": "1",
        "TALLY_ENVIRONMENT": "production",
        "TALLY_STOP_WITHIN": "10s",
    }
    bad = save_adapter(top / "adapters/bad", 9.0)
    yield SimpleNamespace(top=top, base=base, env=env, bad=bad, approve=approve, approver=approver)
    for ledger in (admin, author, approver, deployer):
        ledger.close()


@pytest.fixture(scope="module")
def server(site):
    socket = str(site.top / "socket")
    command = [sys.executable, "-m", "vllm.entrypoints.cli.main", "serve", site.base]
    command += ["--uds", socket, "--enable-lora", "--enforce-eager", "--api-key=key"]
    command += ["--lora-modules", f"static={site.approve('static', 3.0)}"]
    command += ["--worker-extension-cls=tally_ledger.vllm.Required"]
    env = {**site.env, "VLLM_LORA_RESOLVER_CACHE_DIR": str(site.top / "adapters")}
    process = subprocess.Popen(command, env=env, start_new_session=True)
    client = httpx.Client(
        transport=httpx.HTTPTransport(uds=socket),
        base_url="http://localhost",
        headers={"Authorization": "Bearer key"},
        timeout=120,
    )

    def ready():
        assert process.poll() is None
        try:
            return client.get("/health").is_success
        except httpx.TransportError:
            return False

    try:
        until(ready, "vLLM starts", seconds=600)
        yield client
    finally:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGTERM)
        process.wait()


def generate(server, model):
    """Return the generated word, or the error."""
    reply = server.post("/v1/completions", json={"model": model, "prompt": "t1", "max_tokens": 1})
    return reply.json()["choices"][0]["text"].strip() if reply.is_success else reply.text


def load(server, name, folder, **more):
    body = {"lora_name": name, "lora_path": str(folder), **more}
    return server.post("/v1/load_lora_adapter", json=body)


def test_every_route_loads_only_approved_adapters(server, site):
    assert generate(server, str(site.base)) == "t1"
    assert generate(server, "static") == "t3"
    good = site.approve("good", 4.0)
    assert generate(server, "good") == "t4"
    assert "tally:" not in server.get("/v1/models").text
    assert "may not be served" in generate(server, "bad")
    assert "does not exist" in generate(server, "missing")
    assert load(server, "one", site.bad).status_code == 403
    assert load(server, "one", good).is_success
    assert load(server, "one", site.bad, load_inplace=True).status_code == 403
    assert server.post("/adapters", json={"name": "two", "src": str(site.bad)}).status_code == 403
    assert server.post("/adapters", json={"name": "two", "src": str(good)}).is_success
    assert generate(server, "one") == generate(server, "two") == "t4"
    elsewhere = site.approve("elsewhere", 5.0, on="base/tiny-llama")
    assert "load the base model" in load(server, "three", elsewhere).text
    assert "load the base model" in generate(server, "elsewhere")


def test_a_reload_after_an_eviction_reads_the_checked_files(server, site):
    folder = site.approve("evicted", 6.0)
    assert load(server, "overwritten", folder).is_success
    shutil.copytree(site.bad, folder, dirs_exist_ok=True)
    assert generate(server, "static") == "t3"
    assert generate(server, "overwritten") == "t6"
    shutil.copytree(site.approve("newer", 8.0), folder, dirs_exist_ok=True)
    assert load(server, "overwritten", folder, load_inplace=True).is_success
    assert generate(server, "overwritten") == "t8"


def test_a_refusal_ends_running_requests(server, site):
    site.approve("ended", 10.0)
    body = {"model": "ended", "prompt": "t1", "max_tokens": LONG, "stream": True}
    with server.stream("POST", "/v1/completions", json=body) as reply:
        lines = reply.iter_lines()
        assert "t10" in next(lines)
        site.approver.withdraw_approval("ended/1", **PRODUCTION)
        assert any("may not be served" in line for line in lines)
    assert "may not be served" in generate(server, "ended")
    assert generate(server, "static") == "t3"


def test_the_offline_api(site):
    folders = (site.base, site.approve("offline", 7.0), site.bad)
    subprocess.run([sys.executable, HERE / "offline.py", *folders], env=site.env, check=True)
