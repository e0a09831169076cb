"""The MLflow gate decides by codes and fields. These tests also run with scrambled sentences."""
# ruff: noqa: F811

import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
from mlflow.entities.model_registry import RegisteredModelTag
from mlflow.exceptions import MlflowException
from test_eligibility import PRODUCTION, people, promote  # noqa: F401
from test_enforcement import link  # noqa: F401

from tally_ledger import Cause, connect, errors
from tally_ledger._mlflow.gate import BannedError, Refused
from tally_ledger.mlflow import Store


@pytest.fixture
def registry(cluster, adapter, tmp_path, monkeypatch, request):
    """A store with version 1 of a model that is named after the test."""
    monkeypatch.setenv("TALLY_KEY", cluster.key("author"))
    monkeypatch.setenv("TALLY_ALIASES", "champion=production")
    monkeypatch.setenv("TALLY_STAGES", "")
    monkeypatch.setattr(Store, "_finish_all", lambda _: None)
    name, uri = request.node.name, f"tally+sqlite:///{tmp_path.parent}/fields.db"
    store, folder = Store(uri), shutil.copytree(adapter.folder, str(tmp_path / "files"))
    weights = Path(folder, "adapter_model.safetensors")  # a stop must not reach other tests
    weights.write_bytes(weights.read_bytes()[:-4] + name.encode()[-4:])
    store.create_registered_model(name, [RegisteredModelTag("tally.base", "tiny-llama")])
    store.create_model_version(name, folder)
    return SimpleNamespace(store=store, name=name, uri=uri, folder=folder)


def cause_of(store: Store, name: str, alias: str) -> Cause | None:
    with pytest.raises(Refused) as refused:
        store.get_model_version_by_alias(name, alias)
    return refused.value.why.cause


def test_an_unknown_version_is_no_unknown_environment(registry, cluster, monkeypatch):
    def demand(number: int, environment: str | None) -> None:
        version = SimpleNamespace(source=folder, name=name, version=number, status="READY")
        registry.store._gate.demand(version, name, folder, environment, again=False)

    name, folder = registry.name, registry.folder
    with pytest.raises(errors.NotApprovedError):
        demand(2, "production")
    with pytest.raises(errors.NotFoundError):
        demand(1, "nowhere")
    for environment in ("production", "nowhere"):
        monkeypatch.setenv("TALLY_ALIASES", f"champion={environment}")
        demand(1, None)
        demand(2, None)

    with connect(key=[cluster.key("approver"), cluster.key("admin")]) as two:
        two.command("revoke", version=f"{name}/1", cause="safety")
    for environment in ("production", "nowhere"):
        monkeypatch.setenv("TALLY_ALIASES", f"champion={environment}")
        with pytest.raises(BannedError) as banned:
            demand(1, None)
        assert banned.value.cause.kind == "revoked"


def test_a_withdrawal_is_remembered_in_an_outage(link, people, monkeypatch, request):
    monkeypatch.setenv("TALLY_MAX_AGE", "1h")
    registry = request.getfixturevalue("registry")
    store, name = registry.store, registry.name
    with pytest.raises(MlflowException):
        store.set_registered_model_alias(name, "champion", 1)
    people.author.request(f"{name}/1", **PRODUCTION)
    promote(people, f"{name}/1")
    store.set_registered_model_alias(name, "champion", 1)
    assert store.get_model_version_by_alias(name, "champion").version == 1

    stop = people.approver.withdraw_approval(f"{name}/1", **PRODUCTION)
    withdrawn = Cause("approval_withdrawn", stop.index, f"model/{name}/version/1")
    assert cause_of(store, name, "champion") == withdrawn
    link.state = "down"
    monkeypatch.setattr("tally_ledger._mlflow.gate.TIMEOUT_S", 2)
    assert cause_of(Store(registry.uri), name, "champion") == withdrawn
    monkeypatch.setenv("TALLY_MAX_AGE", "1s")  # the stored proof has now become too old
    assert cause_of(Store(registry.uri), name, "champion") == Cause("approval_withdrawn")
