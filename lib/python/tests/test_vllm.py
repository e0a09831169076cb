"""The vLLM plugin's hooks, on stand-ins for vLLM's classes. real_vllm/ tests them on vLLM."""

import asyncio
import inspect
import json
import os
import re
import shutil
import sys
import tarfile
from collections.abc import Callable
from dataclasses import dataclass, field, make_dataclass, replace
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock, MagicMock

import pytest
from support import digest, until
from test_eligibility import PRODUCTION, approved_version, people, promote  # noqa: F401

from tally_ledger import _replica, _serving, _vllm, _vllm_interface, connect, errors, manifest_root

ONE_WORKER = {
    "distributed_executor_backend": "uni",
    "world_size": 1,
    "data_parallel_size": 1,
    "data_parallel_index": 0,
    "node_rank_within_dp": 0,
}


@dataclass
class LoRARequest:
    lora_name: str
    lora_int_id: int
    lora_path: str
    base_model_name: str | None = None
    load_inplace: bool = False
    is_3d_lora_weight: bool = False


@dataclass
class Outputs:
    outputs: list = field(default_factory=list)


class ValidationError(Exception):
    def __init__(self, message: str) -> None:
        super().__init__(message)


class FilesystemResolver:
    def __init__(self, folder):
        self.folder = folder


async def resolve_lora(models: SimpleNamespace, lora_name: str) -> object:
    """Like OpenAIServingModels.resolve_lora, which drops every cause."""
    lora = await models.resolver.resolve_lora(models.served, lora_name)
    if lora is None:
        return 404, "does not exist"
    try:
        await models.engine_client.add_lora(lora)
    except Exception:
        return 400, "was found but could not be loaded"
    return lora


async def add_lora(client: SimpleNamespace, lora_request: LoRARequest) -> object:
    return client.core.add_lora(replace(lora_request))


def peft_config(**changes: object) -> str:
    """Return an adapter_config.json that PEFT wrote."""
    with tarfile.open(Path(__file__).parent / "real_models/models.tar.xz") as archive:
        return json.dumps(json.load(archive.extractfile("./adapter/adapter_config.json")) | changes)


def recording(method, parameters):
    """A method that records its argument."""

    def function(self, argument=None):
        vars(self).setdefault("calls", []).append(argument)
        return (None, False) if method.startswith("step") else argument

    kind = inspect.Parameter.POSITIONAL_ONLY
    names = ("self", *parameters)
    function.__signature__ = inspect.Signature([inspect.Parameter(name, kind) for name in names])
    return function


@pytest.fixture
def vllm(adapter, monkeypatch):
    """One namespace that stands for all modules of vLLM."""
    fake = MagicMock(LoRARequest=LoRARequest, VLLMValidationError=ValidationError)
    fake.FilesystemResolver, fake.EngineCoreOutputs = FilesystemResolver, Outputs
    fake.get_adapter_absolute_path = os.fspath
    fake.create_error_response = lambda message, status_code, **_: (status_code, message)
    fake.envs = SimpleNamespace(VLLM_LORA_RESOLVER_CACHE_DIR=None, VLLM_PLUGINS=None)
    fake.envs.VLLM_ALLOW_RUNTIME_LORA_UPDATING = True
    for name in {row[1] for row in _vllm.HOOKS}:
        methods = {row[2]: recording(*row[2:4]) for row in _vllm.HOOKS if row[1] == name}
        setattr(fake, name, type(name, (), methods))
    fake.Executor.__init__ = lambda self, vllm_config: vllm_config.load()  # noqa: ARG005
    fake.Executor.shutdown = MagicMock()
    fake.AsyncLLM.add_lora, fake.AsyncLLM.remove_lora = add_lora, MagicMock()
    fake.OpenAIServingModels.resolve_lora = resolve_lora
    for module, kind in (_vllm.CORE, _vllm.MODELS):
        for name in _vllm_interface.ATTRIBUTES[f"{module}:{kind}"].split():
            setattr(getattr(fake, kind), name, None)
    for name in ("lora.request", "lora.resolver", "plugins.lora_resolvers.filesystem_resolver"):
        monkeypatch.setitem(sys.modules, f"vllm.{name}", fake)
    monkeypatch.setitem(sys.modules, "vllm", fake)
    monkeypatch.setattr(_vllm, "_vllm", lambda _: fake)
    monkeypatch.setattr(_vllm, "installed", None)
    monkeypatch.setattr(_serving, "TIMEOUT_S", 60)
    monkeypatch.setenv("TALLY_ENVIRONMENT", "production")
    monkeypatch.setenv("TALLY_STOP_WITHIN", "1h")
    cores = []

    def start(model=adapter.folder.parent / "base", lora=True, load=lambda: None, **parallel):
        _vllm.load()
        served = SimpleNamespace(model=str(model), model_weights="", revision=None)
        core = fake.EngineCore()
        core.mm_receiver_cache, core.scheduler = None, MagicMock()
        config = SimpleNamespace(model_config=served, lora_config=lora or None, load=load)
        config.parallel_config = SimpleNamespace(**{**ONE_WORKER, **parallel})
        config.weight_transfer_config = None
        core.model_executor = fake.Executor(config)
        cores.append(core)
        return core

    fake.start = start
    yield fake
    for core in cores:
        core.shutdown()
    sys.modules.pop("tally_ledger.vllm", None)


def submit(core, lora):
    request = SimpleNamespace(lora_request=lora, request_id="r", client_index=0)
    return core.preprocess_add_request(request)


def test_a_worker_loads_only_what_the_engine_checked(vllm, adapter, tmp_path):
    core, worker = vllm.start(), vllm.WorkerLoRAManager()
    folder = shutil.copytree(adapter.folder, tmp_path / "adapter")
    lora = LoRARequest("a", 9, str(folder))
    checked = core.add_lora(lora)
    assert worker._load_adapter(checked) == checked
    (folder / "README.md").write_text("changed")
    assert submit(core, lora).lora_request == checked
    assert manifest_root(checked.lora_path) == adapter.receipt.manifest_root
    with pytest.raises(errors.AbsentError):
        core.add_lora(lora)
    for other in (replace(lora, load_inplace=True), replace(lora, lora_name="b")):
        with pytest.raises(ValidationError):
            submit(core, other)
    for other in (lora, SimpleNamespace(**vars(checked))):
        with pytest.raises(errors.InvalidError):
            worker._load_adapter(other)
    for method in ("reload_weights", "load_model", "apply_model", "reset_weights"):
        with pytest.raises(errors.InvalidError, match="replace the checked weights"):
            core.collective_rpc(method)


@pytest.mark.parametrize("step", ["step", "step_with_batch_queue"])
def test_an_expired_answer_ends_requests(vllm, adapter, step):
    core, lora = vllm.start(), LoRARequest("a", 9, str(adapter.folder))
    request = submit(core, lora)
    core.scheduler.requests = {"r": request}
    core.scheduler.finish_requests.return_value = [request]
    assert getattr(core, step)() == (None, False)
    gate = core.model_executor.tally_engine.gate
    copy = gate.admit(lora.lora_path)
    gate.renew = lambda: None
    copy.lease = replace(copy.lease, length=0, watch=None)
    assert len(getattr(core, step)()[0][0].outputs) == 1
    with pytest.raises(ValidationError, match="expired"):
        submit(core, lora)
    submit(core, None)


def test_an_adapter_on_a_revoked_base_follows_its_own_answer(vllm, adapter):
    core, lora = vllm.start(), LoRARequest("a", 9, str(adapter.folder))
    submit(core, lora)
    core.model_executor.tally_engine.gate.renew = lambda: None
    model = core.model_executor.tally_engine.model
    model.lease = replace(model.lease, refused=errors.RevokedError("it is revoked"))
    with pytest.raises(ValidationError, match="revoked"):
        submit(core, None)
    submit(core, lora)


def test_the_served_model_is_checked(vllm, adapter, tmp_path, monkeypatch):
    (tmp_path / "weights").write_text("another base")
    with pytest.raises(errors.NotApprovedError, match="load the base"):
        vllm.start(tmp_path).add_lora(LoRARequest("a", 1, str(adapter.folder)))
    with pytest.raises(errors.MismatchError, match="changed"):
        vllm.start(tmp_path, load=(tmp_path / "added").touch)
    with pytest.raises(errors.AbsentError):
        vllm.start(lora=False)
    submit(vllm.start(adapter.folder, lora=False), None)
    monkeypatch.setenv("TALLY_REQUIRE_APPROVED_MODEL", "1")
    with pytest.raises(ValidationError):
        submit(vllm.start(), None)
    monkeypatch.setenv("TALLY_BASE", str(adapter.folder.parent / "base"))
    with pytest.raises(errors.MismatchError, match="TALLY_BASE"):
        vllm.start(tmp_path)
    vllm.start("hub/model").add_lora(LoRARequest("a", 1, str(adapter.folder)))


def test_nothing_is_served_on_the_word_of_another_ledger(vllm, adapter, other_trust, monkeypatch):
    monkeypatch.setenv("TALLY_TRUST", other_trust)
    with pytest.raises(errors.WrongLedgerError):
        vllm.start(adapter.folder, lora=False)
    core = vllm.start()
    for lora in (None, LoRARequest("a", 9, str(adapter.folder))):
        with pytest.raises(ValidationError, match="ledger"):
            submit(core, lora)
    with pytest.raises(errors.WrongLedgerError):
        _vllm._front_gate(_vllm.installed).admit(str(adapter.folder), copy=False)
    _vllm._front_gate.cache_clear()


@pytest.fixture
def endpoint(people, service, monkeypatch):  # noqa: F811
    """The name of an endpoint at which the plugin records with a service's key."""
    name, key = service
    people.admin.command("endpoint register", endpoint=name, kind="online", **PRODUCTION)
    people.admin.command("role grant", principal=name, role="deployer")
    people.admin.command("principal update", principal=name, responsible="deployer")
    grant = {"scope": f"endpoint/{name}", "events": "deployment.observed", "expires": "30d"}
    people.deployer.command("delegation grant", principal=name, **grant)
    monkeypatch.setattr(_replica, "TIMEOUT_S", 60)
    monkeypatch.setattr(_vllm, "TIMEOUT_S", 60)
    monkeypatch.setenv("TALLY_ENDPOINT", name)
    monkeypatch.setenv("TALLY_KEY", str(key))
    monkeypatch.setenv("TALLY_REPLICA", "one")
    return name


def test_each_replica_records_its_changes(vllm, endpoint, people, cluster, tmp_path):  # noqa: F811
    def expect(*pairs):
        def observed():
            rows = cluster.tally("status", "--json").json()["serving"]
            mine = (row for row in rows if endpoint in row["endpoint"])
            return {(row["replica"], row["manifest_root"]) for row in mine}

        wanted = {(name, manifest_root(lora.lora_path)) for name, lora in pairs}
        until(lambda: observed() == wanted, f"the observations are {wanted}")

    a, b = (
        LoRARequest(name, n, str(approved_version(people, name, tmp_path)))
        for n, name in enumerate(("observed-a", "observed-b"))
    )
    first, second = vllm.start(), vllm.start(data_parallel_index=1)
    for core, lora in ((first, a), (first, b), (first, a), (second, a)):
        core.add_lora(lora)
        submit(core, lora)
    expect(("one", a), ("one", b), ("one-dp1", a))
    people.approver.withdraw_approval("observed-b/1", **PRODUCTION)
    expect(("one", a), ("one-dp1", a))
    first.remove_lora(a.lora_int_id)
    expect(("one-dp1", a))
    second.shutdown()
    expect()
    events = people.admin._history(f"endpoint/{endpoint}")
    assert sum("deployment_observed" in event for event in events) == 6


def test_the_gate_renews_its_mode(vllm, endpoint, people, adapter, monkeypatch, tmp_path):  # noqa: F811
    def stated():
        events = people.admin._history(f"endpoint/{endpoint}")
        observed = [one["deployment_observed"] for one in events if "deployment_observed" in one]
        return [(one.get("gate_mode"), one.get("renew_within_ms")) for one in observed]

    file = tmp_path / "enforcement"
    file.write_text("fail-open\n")  # without a cache, the gate enforces
    monkeypatch.setenv("TALLY_ENFORCEMENT_FILE", str(file))
    monkeypatch.setenv("TALLY_RENEW_WITHIN", "1s")
    core = vllm.start()
    submit(core, LoRARequest("a", 9, str(adapter.folder)))
    until(lambda: len(stated()) > 1, "the observation is renewed")
    assert set(stated()) == {("GATE_MODE_ENFORCE", 1000)}
    file.write_text("report\n")
    until(lambda: stated()[-1] == ("GATE_MODE_REPORT", 1000), "the change is recorded")
    core.shutdown()
    until(lambda: stated()[-1] == (None, None), "the stop is recorded")


@pytest.mark.usefixtures("adapter")
def test_a_successor_records_the_modes_of_an_outage(endpoint, people, monkeypatch, tmp_path):  # noqa: F811
    def stated():
        events = people.admin._history(f"endpoint/{endpoint}")
        observed = [one["deployment_observed"] for one in events if "deployment_observed" in one]
        return [(one.get("gate_mode"), one.get("stopped")) for one in observed]

    def fail(*_, **__):
        raise errors.DeadlineError("no node answered")

    def replica():
        return _replica.Replica(endpoint, connect(), "one", str(tmp_path / "cache"))

    with monkeypatch.context() as patch:
        patch.setattr(_replica.Replica, "_record", fail)
        first = replica()
        for mode in [1, 2] + [0, 1] * 50:  # the oldest changes are merged, and keep `report`
            first.serves([digest("served")], mode=mode)
        first.close()
    second = replica()
    second.serves([])
    until(stated, "the changes are recorded")
    second.close()
    modes = ["REPORT", "FAIL_OPEN"] + ["ENFORCE", "FAIL_OPEN"] * 31
    assert stated() == [(f"GATE_MODE_{mode}", True) for mode in modes]


@pytest.mark.usefixtures("adapter")
@pytest.mark.parametrize("stopped", [0, 1], ids=["predecessor", "successor"])
def test_a_stop_hides_no_namesake(stopped, endpoint, people, cluster, monkeypatch):  # noqa: F811
    def records():
        return len(list(people.admin._history(f"endpoint/{endpoint}")))

    def listed():
        rows = cluster.tally("status", "--json").json()["serving"]
        return any(endpoint in row["endpoint"] for row in rows)

    if stopped:  # only a repetition restores the observation that the successor took over
        monkeypatch.setattr(_replica, "REPEAT_S", 0.05)
    servers = [_replica.Replica(endpoint, connect(), "one") for _ in range(2)]
    for server in servers:
        before = records()
        server.serves([digest("served")])
        until(lambda before=before: records() != before, "the start is recorded")
    servers.pop(stopped).close()
    until(listed, "the remaining server is listed")
    servers[0].close()
    assert not listed()


@pytest.mark.parametrize("outage", [False, True])
def test_a_brief_adapter_is_observed(vllm, endpoint, people, adapter, monkeypatch, outage):  # noqa: F811
    def stops():
        events = people.admin._history(f"endpoint/{endpoint}")
        observed = [one["deployment_observed"] for one in events if "deployment_observed" in one]
        return [one.get("stopped", False) for one in observed]

    def fail(*_, **__):
        failures.append(1)
        raise errors.DeadlineError("no node answered")

    monkeypatch.setattr(_serving, "LOOK_S", 3600)
    monkeypatch.setattr(_replica, "RETRY_S_MAX", 1)
    core, lora, failures = vllm.start(), LoRARequest("a", 9, str(adapter.folder)), []
    gate = core.model_executor.tally_engine.gate
    with monkeypatch.context() as patch:
        if outage:
            patch.setattr(_replica.Replica, "_record", fail)
        submit(core, lora)
        if outage:
            gate._look()
            until(lambda: failures, "the recording fails")
        core.remove_lora(lora.lora_int_id)
        gate._look()
    until(lambda: stops() == [False, True], "its start and its end are recorded")


def test_further_workers_record_nothing(endpoint, monkeypatch):
    def records(**parallel):
        settings = _serving.Settings("production", endpoint=endpoint)
        return bool(_vllm._replica(settings, SimpleNamespace(**{**ONE_WORKER, **parallel})))

    launched = {"distributed_executor_backend": "external_launcher", "world_size": 2}
    assert records(**launched)
    monkeypatch.setenv("RANK", "1")
    assert not records(**launched)
    assert not records(node_rank_within_dp=1)


@pytest.mark.usefixtures("endpoint")
def test_a_failed_recording_fails_no_request(vllm, adapter, monkeypatch, caplog):
    monkeypatch.setenv("TALLY_ENDPOINT", "unregistered")
    core, lora = vllm.start(), LoRARequest("a", 9, str(adapter.folder))
    submit(core, lora)
    until(lambda: "cannot record" in caplog.text, "the failure is logged")
    submit(core, lora)


@pytest.mark.usefixtures("endpoint")
def test_the_engine_learns_of_an_unload(vllm):
    async def unload(models, request):
        del models.lora_requests[request.lora_name]

    vllm.start()
    lora = LoRARequest("a", 9, "folder")
    models = SimpleNamespace(lora_requests={"a": lora}, engine_client=AsyncMock())
    asyncio.run(_vllm._unload_route(unload, models, lora))
    models.engine_client.remove_lora.assert_awaited_once_with(9)


@pytest.mark.parametrize("change", ["removed", "renamed", "overridden", "module"])
def test_a_different_vllm_does_not_start(vllm, change, monkeypatch):
    subclass = type("Subclass", (vllm.WorkerLoRAManager,), {})
    if change == "removed":
        del vllm.WorkerLoRAManager._load_adapter
    elif change == "module":
        monkeypatch.setitem(sys.modules, "vllm.lora.resolver", None)
    else:
        changed = subclass if change == "overridden" else vllm.WorkerLoRAManager
        changed._load_adapter = recording("_load_adapter", ["other"])
    with pytest.raises(errors.InvalidError, match=r"_load_adapter|resolver"):
        _vllm.load()
    assert _vllm.installed is None


@pytest.mark.parametrize(
    ("name", "other", "cause"),
    [  # the first three are as in vLLM 0.32
        ("EngineCoreRequest", make_dataclass("R", ["lora_request", "mm_features"]), "block_hashes"),
        (
            "EngineCoreOutput",
            make_dataclass("O", ["request_id", "new_token_ids", "finish_reason"]),
            "'error'",
        ),
        ("EngineCoreProc", object, "_handle_request_validation_error"),
        ("RequestError", make_dataclass("E", ["code", "message", "added"]), "'added'"),
        ("BaseMultiModalReceiverCache", object, "get_and_update_features"),
    ],
)
def test_what_only_a_request_needs_is_checked_at_the_start(vllm, name, other, cause, monkeypatch):
    monkeypatch.setenv("TALLY_ENFORCEMENT", "report")
    setattr(vllm, name, other)
    with pytest.raises(errors.InvalidError, match=f"{name}.*{cause}.*install vLLM"):
        _vllm.load()
    assert _vllm.installed is None


def test_the_interface_lists_what_the_hooks_use():
    owners = "core|executor|lora|lora_request|model|models|parallel|request|types|vllm_config"
    chains = rf'(?:(?<![."\w])(?:{owners})|_vllm\("[\w.]+"\))((?:\.\w+)+)'
    used = "".join(re.findall(chains, inspect.getsource(_vllm))).split(".")[1:]
    listed = re.findall(r"\w+", f"{_vllm_interface.ATTRIBUTES} {_vllm_interface.CALLS}")
    assert set(used) - set(listed) == {"tally_engine", "get", "values"}  # ours, and of a dict


def on_demand(vllm: MagicMock, folder: Path, base: Path) -> tuple[object, Callable]:
    """Start vLLM. Return its engine, and a function that returns a loaded adapter or an error."""
    vllm.envs.VLLM_LORA_RESOLVER_CACHE_DIR, vllm.envs.VLLM_PLUGINS = str(folder), ["tally"]
    models, core = vllm.OpenAIServingModels(), vllm.start(base)
    models.served, models.engine_client = str(base), vllm.AsyncLLM()
    models.engine_client.core = core
    models.resolver = vllm.LoRAResolverRegistry.register_resolver.call_args.args[1]
    return core, lambda name: asyncio.run(models.resolve_lora(name))


@pytest.mark.parametrize("stated", ["TinyLlama/TinyLlama-1.1B", "/trainer/base", None])
def test_the_ledger_decides_the_base(vllm, adapter, people, tmp_path, monkeypatch, stated):  # noqa: F811
    name = f"demanded-{len(stated or '')}"
    folder = shutil.copytree(adapter.folder, tmp_path / name)
    (folder / "adapter_config.json").write_text(peft_config(base_model_name_or_path=stated))
    weights = folder / "adapter_model.safetensors"
    weights.write_bytes(weights.read_bytes()[: -len(name)] + name.encode())
    people.author.command("model create", model=name, owner="author", risk_tier="low")
    people.author.register(folder, model=name, version="1", base="base/tiny-llama")
    people.author.request(f"{name}/1", **PRODUCTION)
    promote(people, f"{name}/1")
    (tmp_path / "other").mkdir()
    (tmp_path / "other/weights").write_text("another base")
    for mode in ("enforce", "report"):
        monkeypatch.setenv("TALLY_ENFORCEMENT", mode)
        core, load = on_demand(vllm, tmp_path, adapter.folder.parent / "base")
        assert submit(core, lora := load(name))
        assert lora.base_model_name is None
        core, load = on_demand(vllm, tmp_path, tmp_path / "other")
        assert re.search(r"400.*approved on base/tiny-llama", str(load(name)))
        assert not any(one.loaded for one in _vllm._engine(core).gate._adapters.values())
    monkeypatch.setattr(_vllm, "_served_folder", lambda _: None)
    _, load = on_demand(vllm, tmp_path, Path("unidentified"))
    assert "cannot check the served model" in load(name)[1]
    monkeypatch.setattr(_vllm, "installed", None)
    alone = sys.modules["tally_ledger.vllm"].ApprovedResolver(str(tmp_path), "production")
    assert asyncio.run(alone.resolve_lora("base", name)) is None


def test_only_a_missing_adapter_is_not_found(vllm, adapter, tmp_path, monkeypatch, caplog):
    base, top = adapter.folder.parent / "base", tmp_path / "adapters"
    vllm.envs.VLLM_ALLOW_RUNTIME_LORA_UPDATING = False
    _, load = on_demand(vllm, top, base)
    assert re.search(r"UPDATING=1\n.*not a folder", caplog.text)
    config = shutil.copytree(adapter.folder, top / "a") / "adapter_config.json"
    config.unlink()
    assert "No such file" in load("a")[1]
    for content, cause in (
        ("{", "cannot read"),
        ("[]", "not LORA"),
        (peft_config(peft_type="IA3"), "not LORA"),
        (peft_config(base_model_name_or_path=str(base)), "regist"),
    ):
        config.write_text(content)
        assert re.search(f"400.*{cause}", str(load("a")))
    for name in ("b", ".", "..", "../adapters/a", str(adapter.folder), "\0", "x" * 5000):
        assert load(name) == (404, "does not exist")
    monkeypatch.setenv("TALLY_ENFORCEMENT", "report")  # it loads what vLLM alone would load
    core, load = on_demand(vllm, top, base)
    assert submit(core, load("a"))


def test_the_resolver_serves_copies_of_approved_adapters(vllm, adapter, tmp_path, monkeypatch):
    shutil.copytree(adapter.folder, tmp_path / "good")
    (shutil.copytree(adapter.folder, tmp_path / "bad") / "README.md").write_text("changed")
    vllm.envs.VLLM_LORA_RESOLVER_CACHE_DIR = str(tmp_path)
    with pytest.raises(errors.InvalidError, match="VLLM_PLUGINS=tally"):
        _vllm.load()
    with pytest.raises(errors.InvalidError, match="not active"):
        sys.modules["tally_ledger.vllm"].Required  # noqa: B018
    vllm.envs.VLLM_PLUGINS = ["tally"]

    def resolver():
        _vllm.load()
        return vllm.LoRAResolverRegistry.register_resolver.call_args.args[1]

    kept = resolver()
    served = asyncio.run(kept.resolve_lora("base", "good")).lora_path
    assert not served.startswith(str(tmp_path))
    assert manifest_root(served) == adapter.receipt.manifest_root
    assert asyncio.run(kept.resolve_lora("base", "bad")) is None
    monkeypatch.setenv("TALLY_BASE", "0" * 64)
    assert asyncio.run(resolver().resolve_lora("base", "good")) is None
