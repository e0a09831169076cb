"""`tally import` with MLflow's real client, and mocks of MLflow 2 and of both Unity Catalogs.

`tests/process/python/test_python.py mlflow` runs it.
"""

import json
import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

import mlflow
import pytest
from test_import import FILL, site  # noqa: F401

from tally_ledger import manifest_root

DENIED = {"error_code": "PERMISSION_DENIED", "message": "ask the owner"}


class Registry(BaseHTTPRequestHandler):
    """Selects an answer by the end of the path."""

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path, answers = self.path.partition("?")[0].rstrip("/"), self.server.answers
        found = next((answers[end] for end in answers if path.endswith(end)), None)
        body = json.dumps(found).encode() if isinstance(found, dict) else found or b"Not Found"
        self.send_response(404 if found is None else 403 if found is DENIED else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        self.do_GET()

    def log_message(self, *_):
        pass


@pytest.fixture
def registry(site, tmp_path, monkeypatch):  # noqa: F811
    """A server with one version. `record` imports it, and returns its row."""
    name, folder = f"main.risk.{site.team}", site.add("run/adapter")
    (folder / "README.md").write_text(name)

    def record(uri):
        rows = site.run(f"--from=mlflow:{uri}", "--live=champion=production", "--apply", *FILL)
        row = rows[f"{name}/1"]
        assert (row["status"], row["manifest_root"]) == ("recorded", manifest_root(folder))
        return row

    with ThreadingHTTPServer(("127.0.0.1", 0), Registry) as server:
        url = f"http://127.0.0.1:{server.server_port}"
        settings = {"DATABRICKS_HOST": url, "DATABRICKS_TOKEN": "dummy", "HOME": str(tmp_path)}
        settings |= {"DATABRICKS_AUTH_TYPE": "pat", "MLFLOW_ENABLE_DB_SDK": "false"}
        monkeypatch.setattr(os, "environ", os.environ | settings)
        model = {"name": name, "aliases": [{"alias": "champion", "version": "1"}]}
        version = {"name": name, "version": "1", "status": "READY", "source": "runs:/1/adapter"}
        tags = [{"key": "tally.risk-tier", "value": "high"}]
        server.answers = {
            "registered-models/get": {"registered_model": model},
            "model-versions/search": {"model_versions": [version]},
            "model-versions/get": {"model_version": version | {"tags": tags}},
            "model-versions/get-download-uri": {"artifact_uri": version["source"]},
        }
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield SimpleNamespace(
            name=name, folder=folder, url=url, answers=server.answers, record=record
        )
        server.shutdown()
    mlflow.set_tracking_uri(None)
    mlflow.set_registry_uri(None)


def test_mlflow_2(registry, site):  # noqa: F811
    run = {"run_id": "1", "experiment_id": "0", "artifact_uri": str(registry.folder.parent)}
    registry.answers |= {"registered-models/search": {}, "runs/get": {"run": {"info": run}}}
    assert registry.record(registry.url)["environment"] == "production"

    registry.answers["registered-models/get"] = DENIED
    [row] = site.run(f"--from=mlflow:{registry.url}", status=1).values()
    assert row["environment"] == "production"
    assert "ask the owner" in row["note"]


def test_the_open_catalog(registry):
    catalog, schema, name = registry.name.split(".")
    model = {"catalog_name": catalog, "schema_name": schema, "name": name}
    version = model | {"model_name": name, "version": 1, "status": "READY"}
    registry.answers |= {
        "unity-catalog/models": {"registered_models": [model]},
        registry.name: model,
        f"{registry.name}/versions": {"model_versions": [version]},
        f"{registry.name}/versions/1": version | {"storage_location": registry.folder.as_uri()},
    }
    assert registry.record(f"uc:{registry.url}")["environment"] == ""


def test_the_catalog_of_databricks(registry, monkeypatch):
    """The client obtains a credential, lists the files, and downloads each from a signed URL."""
    top = f"/Models/{registry.name.replace('.', '/')}/1"
    files = {f"{top}/{path.name}": path.read_bytes() for path in registry.folder.iterdir()}
    contents = [{"path": path, "file_size": len(data)} for path, data in files.items()]
    registry.answers |= {
        "registered-models/search": {"registered_models": [{"name": registry.name}]},
        "generate-temporary-credentials": {"credentials": {"storage_mode": "DEFAULT_STORAGE"}},
        f"directories{top}": {"contents": contents},
        **{f"directories{path}": {} for path in files},
        **{f"signed{path}": data for path, data in files.items()},
    }
    monkeypatch.setattr(
        "mlflow.store.artifact.presigned_url_artifact_repo.PresignedUrlArtifactRepository."
        "_get_download_presigned_url_and_headers",
        lambda _, path: SimpleNamespace(url=f"{registry.url}/signed{top}/{path}", headers=[]),
    )
    row = registry.record("databricks-uc")
    assert (row["environment"], row["risk_tier"]) == ("production", "high")
