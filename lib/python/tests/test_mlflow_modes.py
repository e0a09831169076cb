"""The cache and the enforcement modes in the MLflow store, beyond the table of test_modes.py."""
# ruff: noqa: F811

import contextlib
import os
import shutil
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from mlflow.entities.model_registry import RegisteredModelTag
from mlflow.exceptions import MlflowException
from support import SOURCE, good, until
from test_eligibility import PRODUCTION, approved_version, people, promote  # noqa: F401
from test_enforcement import link, switch, unregistered, without_waiting  # noqa: F401
from test_litellm import revoke

from tally_ledger import connect, manifest_root
from tally_ledger._mlflow.gate import BannedError
from tally_ledger._mlflow.refresher import Refresher
from tally_ledger._mlflow.resolver import Resolver
from tally_ledger.errors import BusyError
from tally_ledger.mlflow import Store


@pytest.mark.parametrize(("mode", "max_age"), [("enforce", "1h"), ("fail-open", "1s")])
def test_an_outage(mode, max_age, link, switch, adapter, people, cluster, tmp_path, monkeypatch):
    def resolved(alias: str) -> int | None:
        try:
            return int(store.get_model_version_by_alias(name, alias).version)
        except MlflowException:
            return None

    def names() -> list[int | None]:
        return [resolved(alias) for alias in ("champion", "changed", "free", "latest")]

    monkeypatch.setenv("TALLY_ENFORCEMENT", mode)
    monkeypatch.setenv("TALLY_MAX_AGE", max_age)
    monkeypatch.setenv("TALLY_KEY", cluster.key("author"))
    monkeypatch.setenv("TALLY_ALIASES", "champion=production,changed=production")
    monkeypatch.setattr(Store, "_finish_all", lambda _: None)
    name, uri = f"outage-{mode}", f"tally+sqlite:///{tmp_path.parent}/modes.db"
    store = Store(uri)
    store.create_registered_model(name, [RegisteredModelTag("tally.base", "tiny-llama")])
    for number, alias in enumerate(("champion", "changed", "free", "retired"), 1):
        store.create_model_version(name, unregistered(adapter.folder, tmp_path / alias).lora_path)
        if number <= 2:
            people.author.request(f"{name}/{number}", **PRODUCTION)
            promote(people, f"{name}/{number}")
        if number <= 3:
            store.set_registered_model_alias(name, alias, number)
    people.author.command("retire", version=f"{name}/4", cause="age")
    Path(tmp_path, "changed/README.md").write_text("changed")
    assert names() == [1, None, 3, 3]

    link.state = "down"
    monkeypatch.setattr("tally_ledger._mlflow.gate.TIMEOUT_S", 2)
    store = Store(uri)
    assert names() == [1, None, 3, 3]
    with without_waiting():
        assert names() == [1, None, 3, 3]
    switch("report")
    until(lambda: names() == [1, 2, 3, 4], "everything resolves")
    with pytest.raises(MlflowException, match="cannot ask the ledger"):
        store.transition_model_version_stage(name, 1, "Production", False)
    switch(mode)
    until(lambda: names() == [1, None, 3, 3], "the mode is back")

    assert not store._resolver._pauses(BusyError("as the outage ends"))

    people.approver.withdraw_approval(f"{name}/1", **PRODUCTION)
    link.state = "up"
    until(lambda: not store._resolver._unanswered._open, "every question is answered")
    assert names() == [None, None, 3, 3]
    switch("report")
    until(lambda: resolved("champion"), "the no is tolerated")
    with pytest.raises(MlflowException):
        store.set_registered_model_alias(name, "champion", 3)
    assert resolved("champion") == 1


@pytest.mark.usefixtures("adapter")
def test_a_refused_import_stays_refused(link, people, cluster, tmp_path, monkeypatch):
    monkeypatch.setenv("TALLY_KEY", cluster.key("author"))
    monkeypatch.setattr("tally_ledger._mlflow.gate.TIMEOUT_S", 2)
    root = manifest_root(approved_version(people, "banned", tmp_path))
    with connect(key=[cluster.key("approver"), cluster.key("admin")]) as both:
        both.command("revoke", version="banned/1", cause="safety")
    version = SimpleNamespace(name="unimported", version=1, status="READY", source="uri")
    for link.state in ("up", "down"):
        resolver = Resolver(SimpleNamespace(last_root=lambda _: root), None)
        with pytest.raises(BannedError):
            resolver.resolve(version, "unimported", "uri", None)


@pytest.mark.usefixtures("adapter")
@pytest.mark.parametrize(("mode", "seed"), [("enforce", 870), ("fail-open", 880)])
def test_idle_names_are_current_in_an_outage(
    mode, seed, link, people, cluster, tmp_path, monkeypatch
):
    """No name is requested before the outage, and the store that fills the cache is a new one."""

    def resolved(alias: str) -> int | None:
        with contextlib.suppress(MlflowException):
            return int(store.get_model_version_by_alias(name, alias).version)
        return None

    def await_round() -> None:
        records = store._gate.records()
        until(lambda: (store._refresher._records or 0) >= records, "a round of the refresher")

    monkeypatch.setenv("TALLY_ENFORCEMENT", mode)
    monkeypatch.setenv("TALLY_MAX_AGE", "1h")
    monkeypatch.setenv("TALLY_KEY", cluster.key("author"))
    monkeypatch.setenv("TALLY_ALIASES", "champion=production,doomed=production")
    monkeypatch.setattr(Store, "_finish_all", lambda _: None)
    name, uri = f"idle-{mode}", f"tally+sqlite:///{tmp_path.parent}/modes.db"
    with monkeypatch.context() as patch:
        patch.setattr(Refresher, "start", lambda _: None)
        store = Store(uri)
        store.create_registered_model(name, [RegisteredModelTag("tally.base", "tiny-llama")])
        for number, alias in enumerate(("champion", "free", "doomed"), 1):
            good(Path(SOURCE, "cluster/sample-adapter"), tmp_path / alias, str(seed + number))
            store.create_model_version(name, str(tmp_path / alias))
            people.author.request(f"{name}/{number}", **PRODUCTION)
            promote(people, f"{name}/{number}")
            store.set_registered_model_alias(name, alias, number)
    shutil.rmtree(tmp_path / "cache")
    store = Store(uri)
    await_round()
    revoke(cluster, f"{name}/3")
    await_round()

    link.state = "down"
    monkeypatch.setattr("tally_ledger._mlflow.gate.TIMEOUT_S", 2)
    store = Store(uri)
    assert [resolved(one) for one in ("champion", "free", "doomed", "latest")] == [1, 2, None, 2]


@pytest.mark.usefixtures("link")
def test_a_round_is_due_by_age_or_by_a_record(cluster, people, tmp_path, monkeypatch):
    monkeypatch.setenv("TALLY_MAX_AGE", "100s")
    monkeypatch.setenv("TALLY_KEY", cluster.key("author"))
    monkeypatch.setattr(Store, "_finish_all", lambda _: None)
    monkeypatch.setattr(Refresher, "start", lambda _: None)
    clock, rounds = SimpleNamespace(now=0.0), []
    clock.monotonic = lambda: clock.now
    monkeypatch.setattr("tally_ledger._mlflow.refresher.time", clock)
    store = Store(f"tally+sqlite:///{tmp_path.parent}/modes.db")
    monkeypatch.setattr(store._refresher, "_round", lambda _: rounds.append(clock.now) or [])
    for now in (0, 9, 10, 11, 12, 21, 22):
        clock.now = now
        if now == 12:
            people.author.command("model create", model="aging", owner="author", risk_tier="low")
        store._refresher.refresh_if_due(store)
    assert rounds == [0, 10, 12, 22]


FORKING = """
import os, sys, threading
from tally_ledger._mlflow.refresher import _lock
from tally_ledger.mlflow import Store
from support import until

store = Store(sys.argv[1])
[thread] = [one for one in threading.enumerate() if one.name == "tally-gate"]
if os.fork() == 0:
    store._keep_cache_current()
    until(lambda: store._refresher._records, "the child makes a round")
    if os.fork() == 0:
        with store._refresher._lock_file.open("a") as file:
            os._exit(_lock(file.fileno()))
    os._exit(os.wait()[1] != 0)
assert os.wait()[1] == 0, "the child made no round, or another process got its lock"
thread.join()
assert not store._refresher._has_asked
"""


@pytest.mark.usefixtures("link")
def test_one_forked_worker_refreshes(cluster, tmp_path, monkeypatch):
    monkeypatch.setenv("TALLY_KEY", cluster.key("author"))
    monkeypatch.setenv("PYTHONPATH", os.pathsep.join(sys.path))
    uri = f"tally+sqlite:///{tmp_path.parent}/modes.db"
    subprocess.run([sys.executable, "-c", FORKING, uri], check=True, timeout=300)
