"""The registry store, in a real server of MLflow with users, on real nodes."""

import contextlib
import os
import pwd
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path
from types import SimpleNamespace

import pytest
from support import good, until

import tally_ledger

mlflow = pytest.importorskip("mlflow")

from mlflow.entities.model_registry import RegisteredModelTag  # noqa: E402
from mlflow.exceptions import MlflowException  # noqa: E402
from mlflow.store.model_registry.sqlalchemy_store import SqlAlchemyStore  # noqa: E402
from sqlalchemy import update  # noqa: E402

from tally_ledger import Ledger  # noqa: E402
from tally_ledger.mlflow import CHANGES, Store, environments, segment  # noqa: E402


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


def test_a_refused_alias_is_a_403_with_the_reason(server, source, cluster):
    add_model(server, source, "gated")
    with pytest.raises(MlflowException, match="not approved for the environment") as refused:
        server.client.set_registered_model_alias("gated", "champion", "1")
    assert refused.value.get_http_status_code() == 403
    assert not server.client.get_registered_model("gated").aliases
    steps = {"author": "request", "approver": "approve", "deployer": "promote"}
    for who, step in steps.items():
        with tally_ledger.connect(key=cluster.key(who)) as ledger:
            ledger.command(step, version="gated/1", environment="production")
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
