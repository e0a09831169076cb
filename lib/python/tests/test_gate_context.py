"""Under a gate's context, watches and the vLLM plugin record what they run."""

import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest
from support import SOURCE, good, run, until
from test_contexts import closed, forget_settings  # noqa: F401
from test_vllm import ONE_WORKER

import tally_ledger
from tally_ledger import _replica, _serving, _vllm, manifest_root
from tally_ledger._tally import ffi, lib
from tally_ledger.errors import AccessError

ASK = {"environment": "production", "base": "base"}
WATCHER = """
import ctypes, sys, tally_ledger
watch = tally_ledger.connect().watch("a", environment="production", base="base")
print(flush=True)
sys.stdin.readline()
print(flush=True)
while "native" in sys.argv:
    ctypes.PyDLL(None).sleep(3600)  # it keeps the interpreter's lock
watch.wait()
"""


def admin(line):
    return good("tally", *line.split(), "--context=acme")


def use(folder, patch):
    forget_settings(patch)
    patch.chdir(folder)
    patch.setenv("XDG_CONFIG_HOME", str(folder / "config"))
    patch.setenv("XDG_DATA_HOME", str(folder / "data"))
    patch.setenv("no_proxy", "*")


@pytest.fixture(scope="module")
def onboarded(closed):  # noqa: F811
    """The adapters a and b may run in production and staging, and `gate` has joined for chat."""
    with pytest.MonkeyPatch.context() as patch:
        use(closed[0], patch)
        for role in ("approver", "deployer"):
            admin(f"role grant alice --role={role} --with=./bob")
        Path("base").mkdir()
        Path("base/model.bin").write_text("sample weights")
        good("tally", "base", "register", "tiny", "./base")
        good("tally", "model", "create", "scorer", "--owner=bob", "--risk-tier=low")
        for environment in ("production", "staging"):
            admin(f"environment register {environment} --kind={environment} --with=./bob")
        for seed, name in enumerate("ab"):
            good(Path(SOURCE, "cluster/sample-adapter"), name, seed)
            good("tally", "register", f"scorer/{name}", "--base=tiny", name)
            for environment in ("production", "staging"):
                good("tally", "request", f"scorer/{name}", f"--environment={environment}")
                admin(f"approve scorer/{name}")
                admin(f"promote scorer/{name}")
        link = admin("invite").out.strip()
        join = "--as=gate --endpoint=chat --context=gate --json"
        command = good("tally", "join", link, *join.split()).json()["next"].removeprefix("tally ")
        admin(f"{command} --environment=production --with=./bob")
        admin("endpoint register other --environment=production --kind=online")
    return closed[0]


@pytest.fixture(autouse=True)
def as_gate(onboarded, monkeypatch):
    use(onboarded, monkeypatch)
    monkeypatch.setenv("TALLY_CONTEXT", "gate")
    monkeypatch.setenv("TALLY_REPLICA", "one")
    _replica.say_unrecorded.cache_clear()
    _replica.is_left_to_exec.cache_clear()


def observed():
    rows = run("tally", "status", "--json", "--context=acme").json()["serving"]
    return sorted((row["replica"], row["manifest_root"]) for row in rows)


def expect(*folders, replica="one"):
    wanted = sorted((replica, manifest_root(folder)) for folder in folders)
    until(lambda: observed() == wanted, f"{folders} are observed")


def test_the_watches_of_a_process_are_one_replica():
    with tally_ledger.connect() as ledger:
        first, again = ledger.watch("a", **ASK), ledger.watch("a", **ASK)
        other = ledger.watch("b", endpoint="chat", base="base")
    expect("a", "b")
    first.close()
    del other
    expect("a")
    again.close()
    expect()


def test_replaced_files_run_beside_the_former_ones(tmp_path):
    folder = shutil.copytree("a", tmp_path / "served")
    with tally_ledger.connect() as ledger, ledger.watch(folder, on_stop=lambda _: None, **ASK):
        expect("a")
        shutil.copytree("b", folder, dirs_exist_ok=True)
        expect("a", "b")
    expect()


def test_a_no_ends_the_observation():
    with tally_ledger.connect() as ledger:
        watch = ledger.watch("b", on_stop=lambda _: None, **ASK)
    expect("b")
    admin("withdraw scorer/b --approval --environment=production")
    expect()
    assert not watch
    good("tally", "request", "scorer/b", "--environment=production", "--context=bob")
    admin("approve scorer/b")
    admin("promote scorer/b")


@pytest.mark.parametrize("blocked", ["waiting", "native"])
def test_sigterm_still_ends_the_process(blocked):
    command = [sys.executable, "-c", WATCHER, blocked]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as watcher:
        try:
            watcher.stdout.readline()
            expect("a")
            watcher.stdin.close()
            watcher.stdout.readline()
            watcher.terminate()
            assert watcher.wait(60) == -signal.SIGTERM
        finally:
            watcher.kill()
    assert blocked == "native" or not observed()
    admin("observe --endpoint=chat --replica=one --stopped")


@pytest.mark.parametrize(
    ("context", "question", "cause"),
    [
        ("bob", ASK, "tally join"),
        ("gate", ASK | {"environment": "staging"}, "endpoint/chat is in production"),
        ("gate", {"endpoint": "other", "base": "base"}, "its context is for chat"),
    ],
)
def test_a_watch_that_records_nothing_says_so_once(context, question, cause, monkeypatch, caplog):
    monkeypatch.setenv("TALLY_CONTEXT", context)
    with tally_ledger.connect() as ledger, ledger.watch("a", **question):
        until(lambda: cause in caplog.text, "the cause is logged")
        with ledger.watch("b", **question) as watch:
            assert watch
            assert not observed()
    assert caplog.text.count("does not record what it runs") == 1


def test_the_plugin_leaves_to_exec_what_that_records(monkeypatch):
    monkeypatch.setenv("TALLY_OBSERVED_DIR", str(Path("a").resolve()))
    settings = _serving.Settings.read("production")
    gate = _serving.Gate(settings, _serving.candidates_of("base"))
    try:
        gate.admit("a")
        gate.admit("b")
        gate.record_with(_vllm._replica(settings, SimpleNamespace(**ONE_WORKER)))
        expect("b")
    finally:
        gate.close()
    expect()


def test_the_plugin_borrows_no_persons_key(monkeypatch):
    monkeypatch.setenv("TALLY_CONTEXT", "bob")
    settings = _serving.Settings("production", endpoint="chat")
    assert _vllm._replica(settings, SimpleNamespace(**ONE_WORKER)) is None


def test_the_key_appends_only_its_replicas_observations():
    def append(endpoint, **fields):
        observation = {"manifest_root": manifest_root("a"), "method": "OBSERVATION_METHOD_FILES"}
        observation |= {"observed_ms": int(time.time() * 1000), **fields}
        event = {"subject": f"endpoint/{endpoint}", "deployment_observed": observation}
        send(event)

    def send(event):
        batch = ledger._sign(event, Path("ledger.trust").read_bytes())
        arguments = batch.data, batch.size, lib.TALLY_ACK_COMMITTED
        ledger._ask(lambda _: None, lib.tally_client_append, *arguments)

    def list_serving(**query):
        keep = {name: ffi.new("char[]", value.encode()) for name, value in query.items()}
        ledger._ask(
            lambda _: None, lib.tally_client_serving, ffi.new("struct tally_serving_query *", keep)
        )

    note = {"kind": "note", "digest": manifest_root("a")}
    with tally_ledger.connect() as ledger:
        assert ledger.signers == ("gate",)
        append("chat", replica="one", stopped=True)
        list_serving(endpoint="endpoint/chat")
        for refused in (
            lambda: append("chat"),
            lambda: append("other", replica="one"),
            lambda: send({"subject": "endpoint/chat", "annotation_added": note}),
            list_serving,
            lambda: list_serving(endpoint="endpoint/other"),
            lambda: list_serving(endpoint="endpoint/chat", after="approvals "),
        ):
            with pytest.raises(AccessError):
                refused()
