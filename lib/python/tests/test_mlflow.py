"""The registry store, in a real server of MLflow with users, on real nodes."""

import base64
import contextlib
import json
import os
import pwd
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import urllib.request
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import pytest
from support import good, run, until
from test_eligibility import people  # noqa: F401
from test_gate import false_behaviour_copy, root_only_copy
from test_import import read, write
from test_import_plan import retract

import tally_ledger

mlflow = pytest.importorskip("mlflow")

from mlflow.entities.model_registry import ModelVersionTag, RegisteredModelTag  # noqa: E402
from mlflow.exceptions import MlflowException  # noqa: E402
from mlflow.store.artifact.azure_blob_artifact_repo import AzureBlobArtifactRepository  # noqa: E402
from mlflow.store.artifact.gcs_artifact_repo import GCSArtifactRepository  # noqa: E402
from mlflow.store.artifact.s3_artifact_repo import S3ArtifactRepository  # noqa: E402
from mlflow.store.model_registry.sqlalchemy_store import SqlAlchemyStore  # noqa: E402
from sqlalchemy import update  # noqa: E402

from tally_ledger import Ledger  # noqa: E402
from tally_ledger._mlflow.files import DESTINATION, Files  # noqa: E402
from tally_ledger._mlflow.gate import BANS, BannedError  # noqa: E402
from tally_ledger.mlflow import CHANGES, Store, environments, segment  # noqa: E402
from tally_ledger.mlflow_import import main  # noqa: E402

PROMPT_TAG = "mlflow.prompt.is_prompt"


@pytest.fixture(scope="module")
def server(cluster, tmp_path_factory):
    """Its user is author. Its own key is that of a service."""
    folder = tmp_path_factory.mktemp("mlflow")
    good("tally", "keygen", "--name=mlflow", f"--out={folder / 'key'}")
    with tally_ledger.connect(key=cluster.key("admin")) as admin:
        admin.command("principal register", principal="mlflow", kind="service")
        admin.command("key enrol", principal="mlflow", public_key=folder / "key.pub")
    (folder / "auth.ini").write_text(
        "[mlflow]\ndefault_permission = READ\n"
        "auth_cache_ttl_seconds = 600\n"  # otherwise each request hashes the password
        "admin_username = author\nadmin_password = 0123456789ab\n"
        f"database_uri = sqlite:///{folder}/auth.db\n"
        "authorization_function = mlflow.server.auth:authenticate_request_basic_auth\n"
    )
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    settings = {
        "TALLY_KEY": str(folder / "key"),
        "TALLY_USERS": cluster.path("keys"),
        "TALLY_ALIASES": "champion=production",
        "MLFLOW_AUTH_CONFIG_PATH": str(folder / "auth.ini"),
        "MLFLOW_FLASK_SERVER_SECRET_KEY": "secret",
        "MLFLOW_DISABLE_TELEMETRY": "true",
        "MLFLOW_SERVER_ENABLE_JOB_EXECUTION": "false",
        "MLFLOW_TRACKING_USERNAME": "author",
        "MLFLOW_TRACKING_PASSWORD": "0123456789ab",
        "MLFLOW_HTTP_REQUEST_MAX_RETRIES": "0",
        "GIT_PYTHON_REFRESH": "quiet",
        "_MLFLOW_SERVER_ARTIFACT_DESTINATION": f"{folder}/artifacts",  # for the store in here
    }
    os.environ.update(settings)
    database = f"sqlite:///{folder}/mlflow.db"
    words = [sys.executable, "-m", "mlflow", "server", "--app-name=basic-auth", "--workers=1"]
    words += ["--host=127.0.0.1", f"--port={port}"]
    words += [f"--backend-store-uri={database}", f"--registry-store-uri=tally+{database}"]
    words += [f"--artifacts-destination={folder}/artifacts"]

    def answers():
        assert process.poll() is None, (folder / "log").read_text()
        try:
            return urllib.request.urlopen(f"http://127.0.0.1:{port}/health", timeout=5)
        except OSError:
            return None

    with (folder / "log").open("w") as log:
        process = subprocess.Popen(
            words, stdout=log, stderr=log, start_new_session=True, cwd=folder
        )
        try:
            until(answers, "MLflow answers", 300)
            uri = f"http://127.0.0.1:{port}"
            client = mlflow.MlflowClient(tracking_uri=uri, registry_uri=uri)
            uri = f"tally+{database}"
            yield SimpleNamespace(client=client, uri=uri, store=Store(uri))
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGTERM)
            process.wait(60)
            print((folder / "log").read_text()[-5000:])


@pytest.fixture(scope="module")
def source(server, adapter, tmp_path_factory):
    """Files of a model in MLflow, which nobody has approved."""
    folder = shutil.copytree(adapter.folder, tmp_path_factory.mktemp("files") / "adapter")
    (folder / "README.md").write_text("of MLflow")
    run = server.client.create_run("0")
    server.client.log_artifacts(run.info.run_id, str(folder), "adapter")
    uri = f"{run.info.artifact_uri}/adapter"
    return SimpleNamespace(uri=uri, run=run.info.run_id, root=tally_ledger.manifest_root(folder))


def add_model(server, source, name):
    server.client.create_registered_model(name, {"tally.base": "tiny-llama"})
    return server.client.create_model_version(name, source.uri, source.run)


def recorded(subject):
    with tally_ledger.connect() as ledger:
        records = list(ledger.follow(subject=subject, wait=False))
    return [record["event"]["event"] for record in records]


def test_versions_aliases_and_their_end_are_on_record(server, source):
    client, name = server.client, "Credit Scorer"
    version = add_model(server, source, name)
    assert (version.status, list(version.tags)) == ("READY", ["tally.record"])
    client.set_registered_model_alias(name, "good", "1")
    assert client.get_model_version_by_alias(name, "good").version == version.version
    client.delete_registered_model(name)
    subject = f"model/{segment(name)}"
    events = recorded(subject)
    kinds = (
        "model_created version_registered alias_set alias_removed version_retired model_archived"
    )
    assert all(kind in event for kind, event in zip(kinds.split(), events, strict=True))
    assert {event["actor"] for event in events} == {"principal/mlflow"}
    assert {event["on_behalf_of"] for event in events} == {"principal/author"}
    assert events[0]["model_created"]["name"] == name
    assert events[1]["artifacts"][0]["manifest_root"] == source.root
    add_model(server, source, name)
    assert len(recorded(f"{subject}-2")) == 2


def test_a_registry_is_imported_by_its_client_and_then_gated(
    server, source, logged, cluster, capsys, monkeypatch, tmp_path
):
    """It runs early, because the import downloads every version that other tests have left."""
    name, plan = "Größe #1 (EU)", tmp_path / "plan.csv"
    plain = SqlAlchemyStore(server.uri.removeprefix("tally+"))
    monkeypatch.setenv("_MLFLOW_SERVER_FILE_STORE", plain.db_uri)
    plain.create_registered_model(name)
    plain.create_model_version(name, f"runs:/{source.run}/adapter", source.run)
    sklearn = logged()
    plain.create_model_version(name, sklearn.uri, sklearn.run)
    plain.set_registered_model_alias(name, "good", 1)
    link = [f"--registry-store-uri={server.uri}", f"--model={name}", "--user=author"]
    for more, warns in (([], True), (["--risk-tier=high"], False)):
        main([*link, "--dry-run", *more])
        assert ("nobody has stated the risk tier" in capsys.readouterr().err) == warns

    origin = f"--from=mlflow:{server.client.tracking_uri}"
    planned = run("tally", "import", origin, "--live=good=staging", plan)
    # Other tests leave versions in this registry that cannot be imported.
    failed = [row for row in read(plan) if row["status"] in ("failed", "changed")]
    assert planned.status == (1 if failed else 0), planned.text
    assert name not in [row["name"] for row in failed]
    rows = [row for row in read(plan) if row["name"] in (name, "TinyLlama-1.1B")]
    assert [(row["base"], row["risk_tier"], row["environment"]) for row in rows] == [
        ("", "", ""),
        ("TinyLlama-1.1B", "", "staging"),
        ("none", "", ""),
    ]
    rows[0]["version"] = "base/tiny-llama"
    write(plan, rows)
    key = f"--key={cluster.key('author')}"
    good("tally", "import", "--apply", key, "--owner=author", "--risk-tier=high", plan)
    assert read(plan)[1]["manifest_root"] == source.root

    assert main(link) == 0
    assert "nobody has stated" not in capsys.readouterr().err
    assert "tally.record" in server.client.get_model_version(name, "1").tags
    events = recorded(f"model/{segment(name)}")
    assert events[0]["model_created"]["risk_tier"] == "RISK_TIER_HIGH"
    assert sum("version_registered" in event for event in events) == 2


def test_a_rejected_pin_is_tried_once(server, source, tmp_path, monkeypatch):
    signer, key, plain = tmp_path / "tally-signer-pin", tmp_path / "key", os.environ["TALLY_KEY"]
    signer.write_text('#!/bin/sh\necho >>"$0.runs"; echo do-not-retry; echo bad PIN >&2; exit 1\n')
    signer.chmod(0o700)
    public = base64.b64decode(Path(plain + ".pub").read_text().split("+", 2)[2])[1:]
    key.write_text(f"tally-key v2\nkind user\nname mlflow\nkey {public.hex()}\nsigner pin key\n")
    key.chmod(0o600)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("TALLY_KEY", str(key))
    server.store.create_registered_model("pin", [RegisteredModelTag("tally.base", "tiny-llama")])

    def add(person):
        monkeypatch.setattr("tally_ledger.mlflow.caller", lambda: person)
        return server.store.create_model_version("pin", source.uri, source.run)

    for person in ("author", "admin", "author"):
        assert "bad PIN" in add(person).status_message
    assert signer.with_suffix(".runs").read_text() == "\n"
    shutil.copy(plain, key)  # A replaced key file needs no restart.
    assert add("author").status == "READY"


def test_a_delegated_server_needs_no_key_of_a_person(server, source, ledger, service, monkeypatch):
    name, key = service
    monkeypatch.setenv("TALLY_KEY", str(key))
    monkeypatch.delenv("TALLY_USERS")
    monkeypatch.setattr("tally_ledger.mlflow.caller", lambda: "somebody")
    store = server.store
    store.create_registered_model(name, [RegisteredModelTag("tally.base", "tiny-llama")])

    def add():
        return store.create_model_version(name, source.uri, source.run)

    assert "TALLY_DELEGATED" in add().status_message
    monkeypatch.setenv("TALLY_DELEGATED", "true")
    assert "has no current delegation" in add().status_message
    events = "train,alias.set,alias.removed,retire"  # as in the guide
    terms = {"scope": "model,base/none", "events": events, "expires": "180d"}
    ledger.command("delegation grant", principal=name, **terms)
    store.set_registered_model_alias(name, "good", add().version)
    store.delete_registered_model(name)
    events = recorded(f"model/{name}")
    assert len(events) == 6
    assert {(one["actor"], one.get("on_behalf_of")) for one in events} == {
        (f"principal/{name}", None)
    }


def test_a_delegated_server_names_the_user(server, source, ledger, service, monkeypatch):
    name, key = service
    monkeypatch.setenv("TALLY_KEY", str(key))
    monkeypatch.setenv("TALLY_DELEGATED", "true")
    monkeypatch.setattr("tally_ledger.mlflow.caller", lambda: "deployer")
    terms = {"scope": "model", "events": "train", "expires": "9d"}
    ledger.command("delegation grant", principal=name, **terms)
    server.store.create_registered_model(name, [RegisteredModelTag("tally.base", "tiny-llama")])
    assert server.store.create_model_version(name, source.uri, source.run).status == "READY"
    assert "principal/deployer" in recorded(f"model/{name}")[-1]["version_registered"]["authors"]


def test_a_refused_alias_is_a_403_with_the_reason(server, source, cluster):
    add_model(server, source, "gated")
    with pytest.raises(MlflowException, match="not approved for the environment") as refused:
        server.client.set_registered_model_alias("gated", "champion", "1")
    assert refused.value.get_http_status_code() == 403
    assert not server.client.get_registered_model("gated").aliases
    approve(cluster, "gated/1")
    server.client.set_registered_model_alias("gated", "champion", "1")
    assert recorded("model/gated")[-1]["alias_set"]["environment"] == "production"


def test_a_version_without_a_base_says_what_mends_it(server, source):
    server.client.create_registered_model("baseless")
    with pytest.raises(MlflowException, match=r"the model's tag tally\.base"):
        server.client.create_model_version("baseless", source.uri, source.run)
    server.client.set_model_version_tag("baseless", "1", "tally.base", "tiny-llama")
    assert server.client.get_model_version("baseless", "1").status == "READY"


def test_prompts_are_left_alone(server):
    server.client.register_prompt("greeting", "Hello {{name}}")
    server.client.set_prompt_alias("greeting", "polite", 1)
    assert recorded("model/greeting") == []


def approve(cluster, version):
    for who, step in {"author": "request", "approver": "approve", "deployer": "promote"}.items():
        with tally_ledger.connect(key=cluster.key(who)) as ledger:
            ledger.command(step, version=version, environment="production")


def revoke(cluster, version):
    with tally_ledger.connect(key=[cluster.key("approver"), cluster.key("admin")]) as ledger:
        ledger.command("revoke", version=version, cause="safety")


def refused(match, call, *arguments):
    with pytest.raises(MlflowException, match=match) as refusal:
        call(*arguments)
    assert refusal.value.get_http_status_code() == 403


@pytest.fixture
def logged(server, tmp_path):
    """Logs a model without a base, as MLflow's flavours save it. Each has weights of its own."""

    def log(flavour="sklearn", file="model.skops", run=None, weights=None):
        folder = Path(tempfile.mkdtemp(dir=tmp_path))
        (folder / "MLmodel").write_text(f"flavors:\n  {flavour}: {{}}\n")
        (folder / file).write_text(weights or uuid.uuid4().hex)
        run = run or server.client.create_run("0").info.run_id
        server.client.log_artifacts(run, str(folder), "model")
        return SimpleNamespace(uri=f"runs:/{run}/model", run=run, folder=folder)

    return log


def add_version(client, name, files):
    if not client.search_registered_models(f"name = '{name}'"):
        client.create_registered_model(name)
    return client.create_model_version(name, files.uri, files.run)


def shown(client, name, number):
    """The aliases and stages that any result shows for a version."""
    models = [client.get_registered_model(name), client.update_registered_model(name, "text")]
    models += client.search_registered_models(f"name = '{name}'")
    versions = [client.get_model_version(name, number)]
    versions += [client.update_model_version(name, number, "text")]
    versions += client.search_model_versions(f"name = '{name}'")
    versions += [version for model in models for version in model.latest_versions]
    versions = [version for version in versions if str(version.version) == number]
    names = {a for model in models for a, to in model.aliases.items() if str(to) == number}
    names |= {label for one in versions for label in (one.current_stage, *one.aliases)}
    return names - {"None"}


def test_the_tag_of_a_prompt_exempts_no_model(server, logged, monkeypatch):
    monkeypatch.setattr("tally_ledger.mlflow.caller", lambda: "author")
    client, files = server.client, logged()
    add_version(client, "disguised", files)
    client.set_registered_model_tag("disguised", PROMPT_TAG, "true")
    server.store.create_registered_model("born", [RegisteredModelTag(PROMPT_TAG, "true")])
    assert "tally.record" in server.store.create_model_version("born", files.uri, files.run).tags
    for name in ("disguised", "born"):
        refused("not approved", server.store.set_registered_model_alias, name, "champion", 1)
    server.store.delete_model_version("disguised", 1)
    assert "version_retired" in recorded("model/disguised")[-1]


def test_a_stopped_version_is_logged(server, logged, cluster, people, monkeypatch, caplog):  # noqa: F811
    monkeypatch.setattr("tally_ledger.mlflow.caller", lambda: "author")
    root = tally_ledger.manifest_root((files := logged()).folder)
    add_version(server.client, "deleted", files)
    approve(cluster, "deleted/1")
    people.admin.command(
        "endpoint register", kind="online", endpoint="deleted", environment="production"
    )
    people.deployer.add_version("deleted/1", endpoint="deleted", root=root)
    server.store.delete_model_version("deleted", 1)
    [line] = [one.getMessage() for one in caplog.records if one.name == "tally_ledger.mlflow"]
    assert re.search(
        r"retire of deleted/1 by author.*live at endpoint/deleted\) must not run", line
    )


def test_overwritten_files_neither_get_nor_keep_a_name(server, logged, cluster):
    client, name, files = server.client, "overwritten", logged(weights="first")
    add_version(client, name, files)
    approve(cluster, f"{name}/1")
    client.set_registered_model_alias(name, "champion", "1")
    logged(run=files.run, weights="other")
    refused("differ from those", client.get_model_version_by_alias, name, "champion")
    for alias in ("champion", "good"):
        refused("differ from those", client.set_registered_model_alias, name, alias, "1")
    refused("differ from those", client.transition_model_version_stage, name, "1", "Production")
    logged(run=files.run, weights="first")
    assert client.get_model_version_by_alias(name, "champion").version == "1"


def test_the_listing_of_a_single_file_changes_only_with_it(tmp_path, monkeypatch):
    monkeypatch.setenv(DESTINATION, str(tmp_path))
    files, uri = Files(None, "sqlite://"), "mlflow-artifacts:/run/m.gguf"
    (tmp_path / "run").mkdir()
    (tmp_path / "run/m.gguf").write_text("first")
    first = files.listing(uri)
    (tmp_path / "run/notes").write_text("unrelated")
    assert files.listing(uri) == first
    (tmp_path / "run/m.gguf").write_text("replaced")
    assert files.listing(uri) != first


@pytest.mark.usefixtures("adapter")  # it registers the environments
def test_a_remote_file_of_the_same_size_is_noticed(server, logged, cluster, monkeypatch):
    name, files = "same-size", logged(weights="approved")
    add_version(server.client, name, files)
    approve(cluster, f"{name}/1")
    server.client.set_registered_model_alias(name, "champion", "1")
    monkeypatch.setattr("tally_ledger._mlflow.files.LocalArtifactRepository", type(None))
    monkeypatch.setenv("_MLFLOW_SERVER_FILE_STORE", server.uri.removeprefix("tally+"))
    assert server.store.get_model_version_by_alias(name, "champion")
    logged(run=files.run, weights="replaced")
    refused("differ from those", server.store.get_model_version_by_alias, name, "champion")


def in_bucket(kind, uri, tags):
    """MLflow's repository, with a stand-in for its client. `tags` has the ETag of each key."""

    def blobs(prefix=None, name_starts_with=None):
        found = (
            (key, tag) for key, tag in tags.items() if key.startswith(prefix or name_starts_with)
        )
        return [SimpleNamespace(name=key, etag=tag, generation=tag) for key, tag in found]

    def pages(**query):
        rows = ({"Key": b.name, "ETag": b.etag, "LastModified": 0} for b in blobs(query["Prefix"]))
        return [{}, *({"Contents": [row]} for row in rows)]

    repository, bucket = object.__new__(kind), SimpleNamespace(list_blobs=blobs)
    repository.artifact_uri = uri
    repository.client = SimpleNamespace(
        bucket=lambda _: bucket,
        get_container_client=lambda _: bucket,
        get_paginator=lambda _: SimpleNamespace(paginate=pages),
    )
    repository._get_s3_client = lambda: repository.client
    return repository


@pytest.mark.parametrize("path", ["model", "model/sub/weights"])
@pytest.mark.parametrize(
    ("kind", "uri"),
    [
        (S3ArtifactRepository, "s3://bucket/top"),
        (GCSArtifactRepository, "gs://bucket/top"),
        (AzureBlobArtifactRepository, "wasbs://container@account.blob.core.windows.net/top"),
    ],
)
def test_the_listing_of_a_bucket_changes_only_with_its_files(kind, uri, path, monkeypatch):
    files, tags = Files(None, "sqlite://"), {"top/model/sub/weights": "1"}
    monkeypatch.setattr(files, "_locate", lambda _: (in_bucket(kind, uri, tags), path))
    first = files.listing(uri)
    tags[f"top/{path}-2"] = "1"
    assert files.listing(uri) == first
    tags["top/model/sub/weights"] = "2"
    assert files.listing(uri) != first
    tags["top/model/sub/weights"] = None
    assert files.listing(uri) != files.listing(uri)


def test_no_name_resolves_to_a_revoked_version(server, logged, cluster):
    client, name = server.client, "revoked"
    for _ in range(2):
        add_version(client, name, logged())
    refused("not approved", client.transition_model_version_stage, name, "2", "production")
    approve(cluster, f"{name}/2")
    client.transition_model_version_stage(name, "2", "production")
    for alias in ("champion", "good"):
        client.set_registered_model_alias(name, alias, "2")
    assert shown(client, name, "2") == {"champion", "good", "Production"}
    assert client.get_model_version_by_alias(name, "latest").version == "2"
    revoke(cluster, f"{name}/2")
    assert shown(client, name, "2") == set()
    for alias in ("champion", "good"):
        refused("revoked", client.get_model_version_by_alias, name, alias)
    refused("revoked", client.set_registered_model_alias, name, "champion", "2")
    refused("revoked", client.get_latest_versions, name, ["Production"])
    assert client.get_model_version_by_alias(name, "LATEST").version == "1"
    assert [version.version for version in client.get_latest_versions(name)] == ["1"]
    client.rename_registered_model(name, "renamed")
    refused("revoked", client.get_model_version_by_alias, "renamed", "champion")
    client.delete_registered_model_alias("renamed", "champion")
    one_remedy = r"ledger: [^;]*\(bytes_revoked\): use another version$"
    refused(one_remedy, client.set_registered_model_alias, "renamed", "champion", "2")
    assert "alias_set" in recorded(f"model/{name}")[-1]  # the denial
    client.delete_registered_model("renamed")


def test_an_unregistered_environment_hides_no_revocation(server, logged, cluster, monkeypatch):
    store, name, files = server.store, "nowhere", logged()
    add_version(server.client, name, files)
    server.client.set_registered_model_alias(name, "good", "1")
    monkeypatch.setattr("tally_ledger.mlflow.caller", lambda: "author")
    monkeypatch.setenv("TALLY_ALIASES", "champion=unregistered")
    monkeypatch.setenv("TALLY_STAGES", "")
    refused("'unregistered' is not", store.set_registered_model_alias, name, "champion", 1)
    assert store.get_model_version_by_alias(name, "good").version == 1
    revoke(cluster, f"{name}/1")
    for governed in ("", "Production=production"):
        monkeypatch.setenv("TALLY_STAGES", governed)
        for alias in ("good", "latest"):
            refused("revoked", store.get_model_version_by_alias, name, alias)
    monkeypatch.setenv("TALLY_STAGES", "")
    logged(run=files.run)
    refused("differ from those", store.set_registered_model_alias, name, "other", 1)


@pytest.mark.parametrize("stop", ["quarantine", "base", "withdraw", "failure"])
def test_a_stop_needs_no_registered_environment(
    server, adapter, ledger, logged, cluster, tmp_path, monkeypatch, stop
):
    name, data = f"unplaced-{stop}", tmp_path / "data.txt"
    folder = shutil.copytree(adapter.folder, tmp_path / "adapter")
    weights = folder / "adapter_model.safetensors"
    weights.write_bytes(weights.read_bytes()[:-4] + stop.encode()[:4])
    data.write_text(name)
    ledger.command("dataset register", data, dataset=name)
    ledger.command("model create", model=name, owner="author", risk_tier="low")
    base = logged()
    add_version(server.client, f"{name}-base", base)
    ledger.command("base register", base.folder, base=name)
    ledger.register(folder, model=name, version="1", base=name, trained_on=[name])
    version = SimpleNamespace(source=str(folder), name=name, version="1", status="READY")
    monkeypatch.setenv("TALLY_STAGES", "")

    def resolves():
        for environment in ("production", "unregistered"):
            monkeypatch.setenv("TALLY_ALIASES", f"champion={environment}")
            with contextlib.suppress(tally_ledger.RefusedError):
                server.store._gate.demand(version, name, str(folder), None, again=False)
                yield environment

    assert list(resolves()) == ["production", "unregistered"]
    with tally_ledger.connect(key=[cluster.key("approver"), cluster.key("admin")]) as two:
        if stop == "failure":
            two.evaluate(f"{name}/1", category="safety", suite="s", tests=data, result="failed")
        elif stop == "base":
            quarantine(cluster, f"{name}-base/1")
        else:
            options = {"cause": "privacy"} if stop == "quarantine" else {"scope": "part"}
            two.command(f"dataset {stop}", dataset=name, **options)
        assert list(resolves()) == []
        ban = {"quarantine": "data_quarantined", "base": "input_quarantined"}.get(stop)
        for environment in ("production", "unregistered"):
            monkeypatch.setenv("TALLY_ALIASES", f"champion={environment}")
            with pytest.raises(BannedError, match=BANS[ban]) if ban else contextlib.nullcontext():
                server.store._gate.refuse_banned("a copy", f"{name}/1", None)
        if stop == "quarantine":
            two.command("dataset release", dataset=name, report=data)
            assert list(resolves()) == ["production", "unregistered"]


def test_nothing_resolves_without_the_ledger(server, logged, monkeypatch):
    add_version(server.client, "alone", logged())
    server.client.set_registered_model_alias("alone", "good", "1")

    def no_answer(*_):
        raise tally_ledger.errors.DeadlineError("no node answered")

    monkeypatch.setattr(Ledger, "_answer", no_answer)
    monkeypatch.setattr("tally_ledger._mlflow.gate.PAUSE_S", 0)
    for alias in ("good", "latest"):
        with pytest.raises(MlflowException, match="no node answered") as failure:
            server.store.get_model_version_by_alias("alone", alias)
        assert failure.value.get_http_status_code() == 503
    model = server.store.get_registered_model("alone")
    assert (model.aliases, model.latest_versions) == ({}, [])


@pytest.mark.parametrize("aliases", ["champion=production", "champion=unregistered"])
def test_nothing_resolves_on_the_word_of_another_ledger(
    server, logged, cluster, other_trust, monkeypatch, aliases
):
    name = "foreign-" + aliases.partition("=")[2]
    add_version(server.client, name, logged())
    approve(cluster, f"{name}/1")
    for alias in ("champion", "good"):
        server.client.set_registered_model_alias(name, alias, "1")
    monkeypatch.setenv("TALLY_ALIASES", aliases)
    monkeypatch.setenv("TALLY_STAGES", "")
    monkeypatch.setenv("TALLY_TRUST", other_trust)
    for alias in ("champion", "good", "latest"):
        with pytest.raises(MlflowException, match="ledger"):
            server.store.get_model_version_by_alias(name, alias)


def test_a_registration_by_root_hides_no_revoked_weights(server, people, cluster, tmp_path):  # noqa: F811
    folder, gate = root_only_copy(people, "registry-twin", tmp_path), server.store._gate
    version = SimpleNamespace(source=str(folder), name="twin", version="2", status="READY")
    gate.demand(version, "registry-twin", str(folder), "production", again=False)
    revoke(cluster, "registry-twin/1")
    for _ in range(2):
        with pytest.raises(tally_ledger.RefusedError, match="revoked"):
            gate.demand(version, "registry-twin", str(folder), "production", again=False)
        gate._weights.clear()


def test_a_false_behaviour_digest_gets_no_name(server, people, tmp_path):  # noqa: F811
    folder, gate = false_behaviour_copy(people, "registry-false", tmp_path), server.store._gate
    version = SimpleNamespace(source=str(folder), name="false", version="2", status="READY")
    for _ in range(2):
        with pytest.raises(tally_ledger.RefusedError, match="wrong_behaviour"):
            gate.demand(version, "registry-false", str(folder), "production", again=False)


def test_every_result_of_the_sql_store_has_been_reviewed():
    """A method that a new release of MLflow adds could resolve a name without the gate."""
    public = {name for name in vars(SqlAlchemyStore) if name.islower() and name[0] != "_"}
    assert {name for name in public - set(vars(Store)) if "webhook" not in name} == {
        "create_registered_model",
        "get_model_version_download_uri",  # it accepts only a number
        "supports_workspaces",
    }


def test_a_failed_version_is_not_latest_and_retires_nothing(server, logged, adapter, ledger):
    client, name = server.client, "failed"
    add_version(client, name, logged("xgboost", "model.json"))
    ledger.register(adapter.folder, model=name, version="2", base="base/tiny-llama")
    with pytest.raises(MlflowException, match="subject_exists"):
        add_version(client, name, logged())
    missing = logged()
    with pytest.raises(MlflowException, match="cannot read the files"):
        client.create_model_version(name, f"{missing.uri}-not", missing.run)
    assert client.get_model_version_by_alias(name, "latest").version == "1"
    refused("FAILED_REGISTRATION", client.transition_model_version_stage, name, "2", "Staging")
    client.delete_model_version(name, "2")
    assert len(recorded(f"model/{name}/version/2")) == 1


def test_an_invalid_first_version_records_no_model(server, logged):
    client, name, files = server.client, "mistyped", logged()
    client.create_registered_model(name)
    with pytest.raises(MlflowException, match=r"tally\.base"):
        client.create_model_version(name, files.uri, files.run, tags={"tally.base": "no-such"})
    assert not recorded(f"model/{name}")


def test_threads_change_one_model(server, logged):
    client, name, aliases = server.client, "crowded", [f"a{number}" for number in range(8)]
    add_version(client, name, logged())
    with ThreadPoolExecutor(len(aliases)) as pool:
        list(pool.map(lambda alias: client.set_registered_model_alias(name, alias, "1"), aliases))
    assert set(client.get_registered_model(name).aliases) == set(aliases)
    assert len(recorded(f"model/{name}")) >= 2 + len(aliases)


def test_the_advice_for_a_number_that_is_taken_works(server, logged, adapter, ledger):
    client, name = server.client, "taken"
    add_version(client, name, logged())
    for number in "245":
        ledger.register(adapter.folder, model=name, version=number, base="base/tiny-llama")

    with pytest.raises(MlflowException, match=r"same model with copy_model_version.*number 3"):
        add_version(client, name, logged())
    refused("copy_model_version", client.set_registered_model_alias, name, "good", "2")
    copy = client.copy_model_version(f"models:/{name}/2", name)
    assert (copy.version, copy.status) == ("3", "READY")
    client.set_registered_model_alias(name, "good", "3")

    with pytest.raises(MlflowException, match=r"5, is taken too.*to a model name"):
        add_version(client, name, logged())
    assert client.copy_model_version(f"models:/{name}/4", "free").status == "READY"
    client.set_registered_model_alias("free", "good", "1")


def test_the_advice_for_the_same_files_on_another_base_works(server, adapter, ledger):
    client, name = server.client, "other-base"
    ledger.command("base register", uuid.uuid4().hex + uuid.uuid4().hex, base="mistaken")
    ledger.command("model create", model=name, owner="author", risk_tier="low")
    receipt = ledger.register(adapter.folder, model=name, version="1", base="base/tiny-llama")
    run = client.create_run("0").info
    client.log_artifacts(run.run_id, str(adapter.folder), "adapter")
    client.create_registered_model(name, {"tally.base": "mistaken"})
    with pytest.raises(MlflowException, match=r"tag tally\.base to base/tiny-llama"):
        client.create_model_version(name, f"{run.artifact_uri}/adapter", run.run_id)
    client.set_model_version_tag(name, "1", "tally.base", "base/tiny-llama")
    version = client.get_model_version(name, "1")
    assert (version.status, version.tags["tally.record"]) == ("READY", str(receipt.index))


def test_a_pending_version_can_be_deleted(server, logged, monkeypatch):
    files = logged()
    monkeypatch.setattr(Store, "_register", lambda *_: None)
    server.client.create_registered_model("pending")
    created = server.store.create_model_version("pending", files.uri, files.run)
    assert created.status == "PENDING_REGISTRATION"
    [change] = server.store._registrations("pending", 1)
    server.client.delete_model_version("pending", "1")
    with pytest.raises(MlflowException):
        server.store._finish(change)  # a worker that is late
    assert recorded("model/pending") == []


def test_a_run_names_a_logged_model(server, logged):
    client, files = server.client, logged("onnx", "model.onnx")
    run = client.create_run("0").info.run_id
    model = client.create_logged_model("0", "model", source_run_id=run)
    client.log_model_artifacts(model.model_id, str(files.folder))
    add_version(client, "logged", SimpleNamespace(uri=f"runs:/{run}/model", run=run))
    client.create_model_version("logged", f"models:/{model.model_id}", model_id=model.model_id)
    roots = {event["artifacts"][0]["manifest_root"] for event in recorded("model/logged")[1:]}
    assert roots == {tally_ledger.manifest_root(files.folder)}
    logged(run=run)
    refused("ambiguous", client.set_registered_model_alias, "logged", "good", "1")


def test_a_copy_has_a_record_of_its_own(server, source):
    original = add_model(server, source, "original")
    copy = server.client.copy_model_version("models:/original/1", "copy")
    assert copy.status == "READY"
    assert int(copy.tags["tally.record"]) > int(original.tags["tally.record"])
    assert recorded("model/copy")[1]["version_registered"]["base_model"] == "base/tiny-llama"
    with pytest.raises(MlflowException, match="only the registry store writes"):
        server.client.set_model_version_tag("copy", "1", "tally.record", "1")


def test_a_tag_names_authors(server, source):
    client, name = server.client, "authored"
    client.create_registered_model(name, {"tally.base": "tiny-llama"})
    client.create_model_version(name, source.uri, source.run, {"tally.authors": "approver, admin"})
    client.copy_model_version(f"models:/{name}/1", name)
    named = [event["version_registered"]["authors"] for event in recorded(f"model/{name}")[1:]]
    assert named == [["principal/admin", "principal/approver", "principal/author"]] * 2
    with pytest.raises(MlflowException, match="because the ledger records"):
        client.set_model_version_tag(name, "1", "tally.authors", "admin")
    with pytest.raises(MlflowException, match="author_unknown"):
        client.create_model_version(name, source.uri, source.run, {"tally.authors": "unregistered"})
    assert client.get_model_version(name, "3").status == "FAILED_REGISTRATION"
    client.set_model_version_tag(name, "3", "tally.authors", "admin")
    assert client.get_model_version(name, "3").status == "READY"


def test_no_tag_contradicts_the_ledger(server, source, logged, cluster):
    client, name = server.client, "tagged"
    add_model(server, source, name)
    for value in ("tiny-llama", "base/tiny-llama"):  # the recorded base
        client.set_model_version_tag(name, "1", "tally.base", value)
    client.set_registered_model_tag(name, "tally.risk-tier", "low")
    for change, *arguments in (
        (client.set_model_version_tag, "1", "tally.base", "other"),
        (client.delete_model_version_tag, "1", "tally.base"),
        (client.set_model_version_tag, "1", "tally.risk-tier", "high"),
        (client.set_registered_model_tag, "tally.risk-tier", "high"),
        (client.delete_registered_model_tag, "tally.risk-tier"),
    ):
        with pytest.raises(MlflowException, match="because the ledger records"):
            change(name, *arguments)
    assert client.get_model_version(name, "1").tags["tally.base"] == "base/tiny-llama"
    with tally_ledger.connect(key=[cluster.key("author"), cluster.key("admin")]) as ledger:
        ledger.command("model update", model=name, risk_tier="high")
    client.set_registered_model_tag(name, "tally.risk-tier", "high")
    # A model's base is only the default for new versions.
    client.create_model_version(name, source.uri, source.run)
    client.set_registered_model_tag(name, "tally.base", "none")
    assert client.get_model_version(name, "2").tags["tally.base"] == "base/tiny-llama"
    add_version(client, name, logged())
    client.delete_registered_model_tag(name, "tally.base")
    assert client.get_model_version(name, "3").tags["tally.base"] == "base/none"


def quarantine(cluster, version):
    with tally_ledger.connect(key=[cluster.key("approver"), cluster.key("admin")]) as ledger:
        ledger.command("quarantine", version=version, cause="safety")


@pytest.mark.parametrize(("stop", "cause"), [(revoke, "revoked"), (quarantine, "in quarantine")])
@pytest.mark.usefixtures("adapter")  # for its environments
def test_a_stopped_artifact_gets_no_usable_version(server, logged, cluster, stop, cause):
    client, name, files = server.client, f"copied-{stop.__name__[0]}", logged()
    add_version(client, name, files)
    stop(cluster, f"{name}/1")
    original = client.get_model_version(name, "1")
    refused(cause, server.store.copy_model_version, original, f"{name}-2")
    assert not client.search_registered_models(f"name = '{name}-2'")
    for to in (name, f"{name}-2"):
        with pytest.raises(MlflowException, match=cause):
            client.copy_model_version(f"models:/{name}/1", to)
    assert client.search_model_versions(f"name LIKE '{name}%'")[:] == [original]
    with pytest.raises(MlflowException, match=cause):
        add_version(client, f"{name}-2", files)
    assert client.get_model_version(f"{name}-2", "1").status == "FAILED_REGISTRATION"
    refused(cause, client.set_registered_model_alias, f"{name}-2", "good", "1")
    assert not recorded(f"model/{name}-2/version/1")
    assert add_version(client, f"{name}-2", logged()).status == "READY"


@pytest.mark.parametrize(
    ("stop", "cause", "remedy"),
    [(revoke, "revoked", "revoked"), (quarantine, "in quarantine", "quarantined")],
)
@pytest.mark.usefixtures("adapter")
def test_a_stopped_name_gives_the_cause_and_one_remedy(
    server, logged, cluster, stop, cause, remedy
):
    client, name, files = server.client, f"explained-{stop.__name__[0]}", logged()
    add_version(client, name, files)
    approve(cluster, f"{name}/1")
    for alias in ("champion", "good"):
        client.set_registered_model_alias(name, alias, "1")
    with pytest.raises(MlflowException):  # a newer version that has failed must not hide the cause
        client.create_model_version(name, f"{files.uri}-not", files.run)
    stop(cluster, f"{name}/1")
    calls = [(client.get_model_version_by_alias, one) for one in ("champion", "good", "latest")]
    calls += [
        (client.get_latest_versions,),
        (client.transition_model_version_stage, "1", "Staging"),
    ]
    calls += [
        (client.set_registered_model_alias, one, "1") for one in ("champion", "good", "other")
    ]
    for call, *arguments in calls:
        with pytest.raises(MlflowException, match=cause) as refusal:
            call(name, *arguments)
        assert refusal.value.get_http_status_code() == 403
        assert str(refusal.value).endswith(BANS[remedy])
        assert not re.search("approv|tally.base|override", str(refusal.value))


def test_an_adapter_must_have_a_base(server, source):
    server.client.create_registered_model("orphan", {"tally.base": "none"})
    with pytest.raises(MlflowException, match="contradicts the files"):
        server.client.create_model_version("orphan", source.uri, source.run)


def test_an_existing_registry_is_imported_without_damage(
    server, source, logged, cluster, capsys, monkeypatch
):
    client, name = server.client, "existing"
    plain = SqlAlchemyStore(server.uri.removeprefix("tally+"))
    plain.create_registered_model(name)
    for files in (logged(), source, logged("xgboost", "model.ubj")):
        plain.create_model_version(name, files.uri, files.run)
    plain.set_registered_model_alias(name, "champion", 1)
    plain.set_registered_model_alias(name, "good", 3)
    monkeypatch.setenv("_MLFLOW_SERVER_FILE_STORE", plain.db_uri)  # the import sets it

    def run(*more):
        capsys.readouterr()
        where = [f"--registry-store-uri={server.uri}", f"--model={name}"]
        status = main([*where, "--user=author", "--json", *more])
        lines = capsys.readouterr().out.splitlines()
        return status, " ".join(json.loads(line)["outcome"] for line in lines)

    assert client.get_model_version_by_alias(name, "good").version == "3"
    refused("not registered", client.get_model_version_by_alias, name, "champion")
    assert run("--dry-run") == (1, "planned failed planned planned planned")
    assert (recorded(f"model/{name}"), server.store._subject(name)) == ([], None)
    client.set_model_version_tag(name, "2", "tally.base", "misspelt")
    version = client.get_model_version(name, "2")
    assert (version.status, "misspelt" in version.tags["tally.error"]) == ("READY", True)

    def interrupt(*_, **__):
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr("tally_ledger._mlflow.outbox.Outbox._make", interrupt)
        assert run() == (2, "")
    assert run() == (1, "recorded failed recorded failed recorded")
    plain.set_model_version_tag(name, 2, ModelVersionTag("tally.base", "tiny-llama"))
    approve(cluster, f"{name}/1")
    assert run() == (0, "unchanged recorded unchanged recorded unchanged")
    assert "tally.error" not in client.get_model_version(name, "2").tags
    assert client.get_model_version_by_alias(name, "champion").version == "1"
    assert sum("version_registered" in event for event in recorded(f"model/{name}")) == 3


@pytest.mark.parametrize(("name", "imported"), [("模型", False), ("评分", True)])
def test_a_name_in_another_script_is_linked_until_it_is_retracted(
    server, logged, ledger, cluster, capsys, monkeypatch, name, imported
):
    plain = SqlAlchemyStore(server.uri.removeprefix("tally+"))
    monkeypatch.setenv("_MLFLOW_SERVER_FILE_STORE", plain.db_uri)
    files = logged()  # a retraction concerns every version with the same files
    plain.create_registered_model(name)
    plain.create_model_version(name, files.uri, files.run)
    model = segment(name) if imported else f"x{segment(name)}"
    if imported:  # by an earlier release
        ledger.command("model create", model=model, owner="author", risk_tier="low")
    link = [f"--registry-store-uri={server.uri}", f"--model={name}", "--user=author"]
    assert main(link) == 0
    assert server.store._subject(name) == model
    retract(cluster, f"model/{model}/version/1")
    assert main(link) == 0
    assert f"{name}/1: retracted" in capsys.readouterr().out


class Dead(BaseException):
    """The process ended here."""


@pytest.mark.parametrize("what", ["version", "alias"])
@pytest.mark.parametrize("moment", ["before", "after", "away"])
def test_what_a_process_began_another_one_ends(server, source, monkeypatch, what, moment):
    """It dies before or after the ledger has the event, or finds no ledger. The server goes on."""
    name, really = f"{what}-{moment}", Ledger.record

    def record(self, event, **options):
        if moment == "after":
            really(self, event, **options)
        raise Dead

    add_model(server, source, name)
    with monkeypatch.context() as patch:
        patch.setattr("tally_ledger.mlflow.caller", lambda: "author")
        patch.setattr("tally_ledger.mlflow.TIMEOUT_S", 1)
        if moment == "away":
            patch.setenv("TALLY_CLUSTER", "tls+tcp://127.0.0.1:1")
        else:
            patch.setattr(Ledger, "record", record)
        try:
            if what == "alias":
                server.store.set_registered_model_alias(name, "good", 1)
            else:
                created = server.store.create_model_version(name, source.uri, source.run)
                assert created.status == "PENDING_REGISTRATION"
        except Dead:
            assert moment != "away"
        except MlflowException as error:
            assert (what, moment, error.get_http_status_code()) == ("alias", "away", 503)
    assert not server.client.get_registered_model(name).aliases
    server.store._write(update(CHANGES).values(due_ms=0))  # as if its time were over

    def ended():
        if what == "alias":
            return "good" in server.client.get_registered_model(name).aliases
        return server.client.get_model_version(name, "2").status == "READY"

    until(ended, "the server has finished it")
    assert len(recorded(f"model/{name}")) == 3


def test_a_pending_alias_that_is_refused_later_is_shown(server, source, cluster, monkeypatch):
    def record(_self, _event, **_options):
        raise Dead

    add_model(server, source, "refused-later")
    with monkeypatch.context() as patch, pytest.raises(Dead):
        patch.setattr("tally_ledger.mlflow.caller", lambda: "author")
        patch.setattr(Ledger, "record", record)
        server.store.set_registered_model_alias("refused-later", "good", 1)
    with tally_ledger.connect(key=cluster.key("author")) as author:
        author.command("retire", version="refused-later/1", cause="age")
    server.store._write(update(CHANGES).values(due_ms=0))

    def tags():
        return server.client.get_model_version("refused-later", "1").tags

    until(lambda: "'alias set' was refused" in tags().get("tally.error", ""), "the tag is set")


def test_who_is_late_undoes_nothing(server, source, monkeypatch):
    """Two workers end the same change, and one of them so late that there is a newer one."""
    add_model(server, source, "late")
    monkeypatch.setattr("tally_ledger.mlflow.caller", lambda: "author")
    finish, seen = server.store._finish, []
    monkeypatch.setattr(
        server.store, "_finish", lambda change: seen.append(change) or finish(change)
    )
    server.store.set_registered_model_alias("late", "good", 1)
    server.client.delete_registered_model_alias("late", "good")
    finish(seen[0])
    assert not server.client.get_registered_model("late").aliases
    assert len(recorded("model/late")) == 4


def test_another_way_to_keep_the_registry_is_noticed(server, monkeypatch):
    def init(self, _uri):
        self.ManagedSessionMaker = lambda: None

    monkeypatch.setattr(SqlAlchemyStore, "__init__", init)
    with pytest.raises(MlflowException, match=r"MLflow 3.18, with which tally-ledger was tested"):
        Store(server.uri)


def test_aliases_that_nobody_would_guard(monkeypatch):
    monkeypatch.setenv("TALLY_ALIASES", " champion = production,\n")
    assert environments() == {"champion": "production"}
    for wrong in ("champion", "champion:production", "champion="):
        monkeypatch.setenv("TALLY_ALIASES", wrong)
        with pytest.raises(MlflowException, match="TALLY_ALIASES must have the form"):
            environments()


@pytest.fixture
def postgresql():
    """The URI of a database of its own. PostgreSQL runs as anybody but root."""
    programs = sorted(Path("/usr/lib/postgresql").glob("*/bin"))
    if not programs:
        pytest.skip("no PostgreSQL: apt-get install postgresql")
    user = pwd.getpwnam("postgres") if os.geteuid() == 0 else pwd.getpwuid(os.geteuid())

    def run(program, *words):
        words = [programs[-1] / program, f"--pgdata={folder}/data", *words]
        subprocess.run(words, check=True, user=user.pw_uid, cwd="/", stdout=subprocess.DEVNULL)

    with tempfile.TemporaryDirectory() as folder:
        os.chown(folder, user.pw_uid, -1)
        run("initdb", "--username=tally", "--auth=trust", "--no-sync")
        options = f"-c listen_addresses= -c unix_socket_directories={folder}"
        run("pg_ctl", "start", "--wait", f"--log={folder}/log", f"--options={options}")
        try:
            yield f"postgresql://tally@/postgres?host={folder}"
        finally:
            run("pg_ctl", "stop", "--mode=immediate")


def test_postgresql(source, postgresql, monkeypatch):
    """Two processes share it, as they do SQLite."""
    monkeypatch.setattr("tally_ledger.mlflow.caller", lambda: "author")
    monkeypatch.setattr(Store, "_finish_all", lambda _self: None)  # it would outlive the database
    store, other = (Store(f"tally+{postgresql}") for _ in range(2))
    store.create_registered_model("elephant", [RegisteredModelTag("tally.base", "tiny-llama")])
    assert store.create_model_version("elephant", source.uri, source.run).status == "READY"
    store.set_registered_model_alias("elephant", "good", 1)
    assert other.get_model_version_by_alias("elephant", "good").version == 1
    assert len(recorded("model/elephant")) == 3
