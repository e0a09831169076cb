"""What the enforcement modes do in vLLM and LiteLLM, beyond the table of test_modes.py."""
# ruff: noqa: F811

import asyncio
import contextlib
import os
import shutil
import threading
import time
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest
from runner.mock_node import CHECK, CODE, TEXT, Message, Silence, forward, responder
from support import until
from test_eligibility import PRODUCTION, approved_version, people  # noqa: F401
from test_litellm import approve_hosted, proxy, revoke  # noqa: F401
from test_vllm import LoRARequest, ValidationError, endpoint, submit, vllm  # noqa: F401

from tally_ledger import _enforcement, _gate, _serving, _vllm, errors, manifest_root

pytestmark = pytest.mark.usefixtures("adapter")


@pytest.fixture
def switch(tmp_path, monkeypatch) -> Callable[[str], object]:
    """A function that writes the enforcement file."""
    monkeypatch.setenv("TALLY_ENFORCEMENT_FILE", str(tmp_path / "mode"))

    def write(mode: str) -> None:
        (tmp_path / "next").write_text(mode + "\n")
        (tmp_path / "next").rename(tmp_path / "mode")

    return write


@pytest.fixture
def link(cluster, people, tmp_path, monkeypatch):  # noqa: ARG001
    """New gates fail open, and reach a node through a link that is "up", "down" or "busy"."""
    link = SimpleNamespace(state="up")

    def respond(request: Message) -> Message:
        response = forward(cluster.urls[0], request) if link.state == "up" else None
        if link.state == "busy" and CHECK in request:
            return {CODE: errors.BusyError.code, TEXT: b"busy"}
        if response is None or link.state == "down":
            raise Silence
        return response

    with responder(respond) as url:
        monkeypatch.delenv("TALLY_CA")
        monkeypatch.setenv("TALLY_CLUSTER", url)
        monkeypatch.setenv("TALLY_ENFORCEMENT", "fail-open")
        monkeypatch.setenv("TALLY_CACHE", str(tmp_path / "cache"))
        monkeypatch.setenv("TALLY_MAX_AGE", "1s")
        yield link


def serves(core: object, lora: LoRARequest | None = None) -> bool:
    with contextlib.suppress(ValidationError):
        return bool(submit(core, lora))
    return False


def unregistered(folder: Path, to: Path) -> LoRARequest:
    (shutil.copytree(folder, to) / "README.md").write_text(str(to))
    return LoRARequest(to.name, 7, str(to))


def throughout(runs: Callable[[], object], done: Callable[[], object]) -> None:
    def step() -> object:
        assert runs()
        return done()

    until(step, "the next state")


def test_a_mode_changes_no_answer(ledger, adapter, tmp_path, monkeypatch):
    folder = unregistered(adapter.folder, tmp_path / "new").lora_path
    for mode in ("report", "fail-open", "nonsense"):
        monkeypatch.setenv("TALLY_ENFORCEMENT", mode)
        assert not ledger.check(folder, **PRODUCTION, cache=tmp_path, max_age=timedelta(1))
        for method in (ledger.approved, ledger.watch):
            with pytest.raises(errors.AbsentError):
                method(folder, **PRODUCTION)


@pytest.mark.usefixtures("vllm")
@pytest.mark.parametrize("mode", ["nonsense", "fail-open"])
def test_an_unusable_mode_stops_the_start(proxy, mode, monkeypatch):
    monkeypatch.setenv("TALLY_ENFORCEMENT", mode)
    for start in (_vllm.load, proxy.module._Hook):
        with pytest.raises(errors.InvalidError, match=mode):
            start()


def test_the_file_acts_in_both_directions(vllm, proxy, switch, adapter, tmp_path, caplog):
    core, lora = vllm.start(), unregistered(adapter.folder, tmp_path / "new")

    def passing() -> set[bool]:
        calls = ("openai/unknown",), ("azure/unidentified",), ("openai/a", "acreate_batch")
        return {serves(core, lora), *(not proxy.refusal(*call) for call in calls)}

    assert passing() == {False}
    for mode in ("report", "enforce", "report"):
        switch(mode)
        until(lambda mode=mode: passing() == {mode == "report"}, mode)
    assert caplog.text.count("tolerated under report, without a yes: ") == 8
    vllm.WorkerLoRAManager()._load_adapter(core.add_lora(lora))


def test_a_slow_first_yes_is_not_reported(vllm, switch, adapter, monkeypatch, caplog):
    switch("report")
    ask = _serving.Gate._ask
    monkeypatch.setattr(_serving.Gate, "_ask", lambda *a, **k: a[0]._look() or ask(*a, **k))
    assert serves(vllm.start(adapter.folder, lora=False))
    assert "tolerated" not in caplog.text


def test_report_runs_what_vllm_cannot_check(vllm, switch, adapter, tmp_path, monkeypatch):
    switch("report")
    base = shutil.copytree(adapter.folder.parent / "base", tmp_path / "base")
    good, odd = (
        LoRARequest("a", 1, str(adapter.folder)),
        unregistered(adapter.folder, tmp_path / "o"),
    )
    Path(odd.lora_path, "link").symlink_to("missing")
    cores = [vllm.start(base, load=(base / "added").touch), vllm.start()]
    cores[1].collective_rpc("reload_weights")
    with monkeypatch.context() as patch:
        patch.setenv("TALLY_BASE", "0" * 64)
        cores.append(vllm.start(adapter.folder, lora=False))
        patch.delenv("TALLY_BASE")
        patch.setattr(_vllm, "_served_folder", lambda _: None)
        cores.append(vllm.start("hub/model"))
    sound = vllm.start()
    assert vllm.WorkerLoRAManager()._load_adapter(sound.add_lora(odd)).lora_path == odd.lora_path
    requests = [(sound, odd), *((core, lora) for core in cores for lora in (None, good))]
    assert all(serves(*request) for request in requests)
    switch("enforce")
    until(lambda: not any(serves(*request) for request in requests), "all are blocked")
    assert serves(sound, good)


def test_report_needs_no_usable_trust_file(
    vllm, proxy, adapter, other_trust, tmp_path, monkeypatch
):
    monkeypatch.setenv("TALLY_ENFORCEMENT", "report")
    vllm.envs.VLLM_LORA_RESOLVER_CACHE_DIR = str(adapter.folder.parent)
    vllm.envs.VLLM_PLUGINS = ["tally"]
    for number, trust in enumerate((other_trust, str(tmp_path / "missing"))):
        monkeypatch.setenv("TALLY_TRUST", trust)
        assert serves(vllm.start(adapter.folder, lora=False))
        resolver = vllm.LoRAResolverRegistry.register_resolver.call_args.args[1]
        found = asyncio.run(resolver.resolve_lora("TinyLlama-1.1B", "adapter"))
        assert found is not None
        assert serves(vllm.start(), found)
        assert not proxy.refusal(f"openai/model-{number}")


@pytest.mark.parametrize("observes", [False, True])
def test_observations(vllm, endpoint, switch, people, cluster, tmp_path, monkeypatch, observes):
    def expect(*loras: LoRARequest) -> None:
        def observed() -> set[str]:
            rows = cluster.tally("status", "--json").json()["serving"]
            return {row["manifest_root"] for row in rows if endpoint in row["endpoint"]}

        until(lambda: observed() == {manifest_root(one.lora_path) for one in loras}, str(loras))

    switch("report")
    monkeypatch.setenv("TALLY_OBSERVE_TOLERATED", str(int(observes)))
    ended, kept = (
        LoRARequest(str(n), n, str(approved_version(people, f"{endpoint}-{n}", tmp_path)))
        for n in (1, 2)
    )
    core, new = vllm.start(), unregistered(Path(kept.lora_path), tmp_path / "new")
    core.add_lora(ended)
    expect(ended)
    people.approver.withdraw_approval(f"{endpoint}-1/1", **PRODUCTION)
    until(lambda: core.model_executor.tally_engine.gate.enforcement._causes, "it is tolerated")
    core.add_lora(new)
    core.add_lora(kept)
    expect(ended, kept, *[new] * observes)
    switch("enforce")
    expect(kept)


@pytest.mark.parametrize("returns", [True, False], ids=["yes", "refused"])
def test_the_mode_of_a_start_in_an_outage(vllm, link, endpoint, switch, people, adapter, returns):
    """The adapter is not observed while it is tolerated, but its gate's mode is recorded later."""

    def claimed() -> list[int]:
        events = people.admin._history(f"endpoint/{endpoint}")
        return [
            int(one["claimed_time_ms"])
            for one in events
            if one.get("deployment_observed", {}).get("gate_mode") == "GATE_MODE_REPORT"
        ]

    switch("report")
    core = vllm.start()
    gate = core.model_executor.tally_engine.gate
    link.state = "down"
    assert serves(core, LoRARequest("a", 9, str(adapter.folder)))
    gate._look()
    if not returns:
        switch("enforce")
        until(lambda: gate._replica._mode == _enforcement.lib.TALLY_ENFORCE, "the gate enforces")
    ended_ms = time.time() * 1000
    link.state = "up"
    assert until(claimed, "the mode is recorded")[0] <= ended_ms


@contextlib.contextmanager
def without_waiting():
    """Require that this thread asks no question that would wait for the nodes."""
    call, caller, waited = _gate.Gate._call, threading.current_thread(), []

    def spy(gate, client, question):
        if threading.current_thread() is caller and not gate.in_outage():
            waited.append(question)
        return call(gate, client, question)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(_gate.Gate, "_call", spy)
        yield
    assert not waited


def test_an_outage_has_no_gaps(vllm, proxy, link, people, tmp_path, monkeypatch, caplog):
    """From a watch to the cache, to an outage, to busy nodes, and to a no."""
    monkeypatch.setenv("TALLY_STOP_WITHIN", "8s")
    monkeypatch.setenv("TALLY_MAX_AGE", "12s")
    lora = LoRARequest("a", 1, str(approved_version(people, "bridged", tmp_path)))
    proxy.deploy("hosted_vllm/a", {"version": "bridged/1"})
    core = vllm.start()

    def runs() -> bool:
        return serves(core) and serves(core, lora) and not proxy.refusal("hosted_vllm/a")

    assert runs()
    link.state = "down"
    throughout(runs, lambda: caplog.text.count("tolerated under fail-open") >= 3)
    with without_waiting():
        for _ in range(20):
            assert core.add_lora(lora)
            assert runs()
    link.state = "busy"
    artifacts = core.model_executor.tally_engine.gate._artifacts()
    throughout(runs, lambda: any("busy" in str(one.trouble) for one in artifacts))
    assert "refusing" not in caplog.text
    assert "no longer tolerated" not in caplog.text
    people.approver.withdraw_approval("bridged/1", **PRODUCTION)
    link.state = "up"
    [entry] = proxy.module.gate._answers._entries.values()
    until(lambda: entry.known.is_no and not serves(core, lora), "the no arrives without a call")
    assert proxy.refusal("hosted_vllm/a")
    until(lambda: serves(core), "the base is served")


def test_refusals_outlast_an_outage(link, adapter, other_trust, tmp_path, monkeypatch):
    def gate(base: Path = adapter.folder.parent / "base") -> _serving.Gate:
        settings = _serving.Settings("production", cache=str(tmp_path / "cache"), max_age=0.001)
        made = _serving.Gate(settings, _serving.candidates_of(str(base)))
        return stack.enter_context(contextlib.closing(made))

    def with_leftover(folder: Path) -> Path:
        (folder / ".DS_Store").write_text("left over")
        assert len(_serving.candidates_of(str(folder))) == 2
        return folder

    with contextlib.ExitStack() as stack:
        new = unregistered(adapter.folder, tmp_path / "new").lora_path
        other = Path(unregistered(adapter.folder, tmp_path / "other").lora_path)
        for base, folder in ((), new), ((other,), str(adapter.folder)):
            with pytest.raises(errors.RefusedError):
                gate(*base).admit(folder)
        assert gate(other).admit_model("base", as_base=True).refusal() is None
        link.state = "down"
        monkeypatch.setattr(_serving, "TIMEOUT_S", 0.1)
        with pytest.raises(errors.RefusedError):
            gate().admit(str(with_leftover(Path(new))))
        with pytest.raises(errors.TallyError):
            gate(with_leftover(other)).admit(str(adapter.folder))
        assert gate(other).admit_model("base", as_base=True).refusal() is None

        link.state = "up"
        shutil.rmtree(tmp_path / "cache")
        monkeypatch.setattr(_serving, "TIMEOUT_S", 2)
        monkeypatch.setenv("TALLY_TRUST", other_trust)
        misled = gate()
        for link.state in ("up", "down"):
            with pytest.raises(errors.TallyError):
                misled.admit(str(adapter.folder))


def test_litellm_starts_from_the_cache(proxy, link, monkeypatch, caplog):
    monkeypatch.setenv("TALLY_ENFORCEMENT", "enforce")
    monkeypatch.setenv("TALLY_MAX_AGE", "1h")
    proxy.deploy("hosted_vllm/a", {"version": "scorer/1"})
    assert not proxy.refusal("hosted_vllm/a")
    link.state = "down"
    monkeypatch.setenv("TALLY_STOP_WITHIN", "1s")
    del proxy.module.gate
    assert not proxy.refusal("hosted_vllm/a")
    assert "tolerated" not in caplog.text
    [entry] = proxy.module.gate._answers._entries.values()
    until(lambda: entry.asking, "the next question")
    monkeypatch.setattr("tally_ledger._watched.PATIENCE_S", 0)
    entry.cached = entry.cached[0], 0  # the thread has come too late
    assert not proxy.refusal("hosted_vllm/a")


def test_a_new_litellm_worker_keeps_the_hooks_refusals(proxy, link, people, tmp_path, monkeypatch):
    approve_hosted(people, "misstated", "openai/ft:gpt-4o-mini:acme::misstated")
    people.admin.command("endpoint register", endpoint="misplaced", kind="online", **PRODUCTION)
    proxy.deploy("hosted_vllm/a", {"version": "misstated/1"})
    proxy.deploy("hosted_vllm/b", {"version": "scorer/1", "endpoint": "misplaced"})
    monkeypatch.setattr(proxy.module, "cache_settings", lambda: (str(tmp_path / "cache"), 0.001))

    def new_worker(environment: str, name: str) -> str:
        monkeypatch.setenv("TALLY_ENVIRONMENT", environment)
        vars(proxy.module).pop("gate", None)
        return proxy.refusal(f"hosted_vllm/{name}")

    for link.state, timeout in (("up", 15), ("down", 0.1)):
        monkeypatch.setattr("tally_ledger._watched.TIMEOUT_S", timeout)
        assert "is the hosted model" in new_worker("production", "a")
        assert "is in production" in new_worker("staging", "b")
        assert not new_worker("production", "b")
    for path in tmp_path.glob("cache/refusal-*"):
        path.write_text("")  # as after a crash
    assert "records a refusal" in new_worker("production", "a")


def test_only_the_copied_candidate_is_followed(switch, adapter, tmp_path):
    switch("report")
    folder = unregistered(adapter.folder, tmp_path / "new").lora_path
    Path(folder, ".DS_Store").write_text("left over")
    with contextlib.closing(_serving.Gate(_serving.Settings("production"))) as gate:
        copy = gate.admit(folder)
        assert [one.root for one in copy.candidates] == _serving.roots_of(copy.path)


def test_a_fork_keeps_the_last_mode(switch, tmp_path, monkeypatch):
    monkeypatch.setenv("TALLY_ENFORCEMENT", "report")
    switch("enforce")
    enforcement = _enforcement.Enforcement(None, None)
    assert not enforcement.would_tolerate()
    (tmp_path / "mode").unlink()
    if not (child := os.fork()):
        os._exit(enforcement.would_tolerate())
    assert os.waitpid(child, 0)[1] == 0


def test_an_invalid_file_keeps_a_temporary_fail_open(switch, tmp_path, caplog):
    switch("enforce\nfail-open until 2999-01-01")
    enforcement = _enforcement.Enforcement(str(tmp_path / "cache"), 1)
    fail_open = _enforcement.lib.TALLY_FAIL_OPEN
    assert enforcement.mode() == fail_open
    switch("enforce\nfail-open until tomorrow")
    throughout(
        lambda: enforcement.mode() == fail_open, lambda: "is unusable: line 2" in caplog.text
    )
    (tmp_path / "mode").unlink()
    until(lambda: enforcement.mode() == _enforcement.lib.TALLY_ENFORCE, "the gate enforces")


def test_only_a_later_confirmation_outweighs_another_ledger():
    enforcement = _enforcement.Enforcement(None, None)
    enforcement.note_other_ledger()
    for offset in (-60, 60):
        confirmed = int(time.time() + offset) * 1000
        enforcement.note_watch(_enforcement.FAILURE.changed(confirmed_ms=confirmed))
        assert enforcement.other_ledger == (offset < 0)


def test_a_pod_cannot_choose_its_mode(switch, tmp_path, monkeypatch):
    switch("report")
    monkeypatch.setenv("TALLY_ENFORCEMENT", "report")
    monkeypatch.setenv("TALLY_TRUST", "/tally/trust/ledger.trust")
    monkeypatch.setattr(_enforcement, "CHART_FILE", str(tmp_path / "namespace"))
    enforcement = _enforcement.Enforcement(None, None)
    assert not enforcement.would_tolerate()
    (tmp_path / "namespace").write_text("report\n")
    until(enforcement.would_tolerate, "the namespace's mode")


@pytest.mark.parametrize("cached", [True, False])
def test_litellm_asks_for_a_retry_only_without_an_answer(
    cached, link, proxy, people, cluster, monkeypatch
):
    monkeypatch.setenv("TALLY_ENFORCEMENT", "enforce")
    monkeypatch.setenv("TALLY_STOP_WITHIN", "5s")
    if not cached:
        monkeypatch.delenv("TALLY_CACHE")
        monkeypatch.delenv("TALLY_MAX_AGE")
    names = [f"retry-{name}-{cached}".lower() for name in ("good", "bad")]
    good, bad = (f"openai/ft:gpt-4o-mini:acme::{name}" for name in names)
    for name, identifier in zip(names, (good, bad), strict=True):
        approve_hosted(people, name, identifier)
    revoke(cluster, f"{names[1]}/1")
    until(lambda: not proxy.refusal(good) and "revoked" in proxy.refusal(bad), "both answers")
    for link.state in ("down", "busy"):
        assert until(lambda: proxy.refusal(good), "the yes ends").startswith("503")
        assert proxy.refusal(f"openai/new-{link.state}").startswith("503")
        assert proxy.refusal(bad).startswith("Tally refuses")
        assert proxy.refusal("azure/unidentified").startswith("Tally refuses")


def test_litellm_keeps_the_cache_current_for_a_model_without_calls(link, proxy, people, cluster):
    name = "openai/ft:gpt-4o-mini:acme::uncalled"
    approve_hosted(people, "uncalled", name)
    proxy.deploy(name)
    revoke(cluster, "uncalled/1")
    proxy.refusal("openai/other")
    cache = Path(os.environ["TALLY_CACHE"])
    until(lambda: any(cache.glob("stop-*")), "the cache has the stop")
    link.state = "down"
    assert "revoked" in proxy.refusal(name)
