#!/usr/bin/env python3
"""Stands in for Ollama 0.40.4: it takes that release's steps in a store, but runs no model.

The steps follow manifest/paths.go, manifest/manifest.go and llm/model_split.go of github.com/ollama/ollama.
As a program it serves $OLLAMA_MODELS at $OLLAMA_HOST. `GET /` lists the names, and `GET /NAME` loads a model and
returns the digests of the files that it has read. Only models of the public registry with the tag `latest` exist.
"""

import hashlib
import http.server
import json
import os
import tempfile
from pathlib import Path
from typing import Any

IMAGE = "application/vnd.ollama.image."
MANIFEST = "application/vnd.docker.distribution.manifest.v2+json"
LIST = "application/vnd.ollama.manifest.list.v2+json"
NEW, OLD = "manifests-v2/ollama.com/library", "manifests/registry.ollama.ai/library"


def put_blob(store: Path, media_type: str, data: bytes) -> dict[str, Any]:
    """Write a blob, and return its layer."""
    digest = hashlib.sha256(data).hexdigest()
    (store / "blobs").mkdir(parents=True, exist_ok=True)
    if not (path := store / f"blobs/sha256-{digest}").exists():
        path.write_bytes(data)
    return {"mediaType": media_type, "digest": f"sha256:{digest}", "size": len(data)}


def blob_path(store: Path, layer: dict[str, Any]) -> Path:
    return store / "blobs" / str(layer["digest"]).replace(":", "-")


def put_layers(store: Path, layers: list[tuple[str, bytes]]) -> dict[str, Any]:
    """Write the blobs of a model, and return its manifest. Its configuration lists the layers."""
    listed = [put_blob(store, IMAGE + kind, data) for kind, data in layers]
    settings = {"model_format": "gguf", "rootfs": {"diff_ids": [layer["digest"] for layer in listed]}}
    config = put_blob(store, "application/vnd.docker.container.image.v1+json", json.dumps(settings).encode())
    return {"schemaVersion": 2, "mediaType": MANIFEST, "config": config, "layers": listed, "runner": "llamacpp"}


def put_name(store: Path, name: str, manifest: dict[str, Any]) -> dict[str, Any]:
    """Write a manifest as a blob, link the name to it, and return its layer."""
    layer = put_blob(store, manifest["mediaType"], json.dumps(manifest).encode())
    folder = store / NEW / name
    folder.mkdir(parents=True, exist_ok=True)
    (folder / ".manifest-1").symlink_to(os.path.relpath(blob_path(store, layer), folder))
    (folder / ".manifest-1").rename(folder / "latest")
    (store / OLD / name / "latest").unlink(missing_ok=True)
    return layer


def put_old_name(store: Path, name: str, manifest: dict[str, Any]) -> None:
    """Write a manifest where release 0.24 looks for it."""
    (store / OLD / name).mkdir(parents=True, exist_ok=True)
    (store / OLD / name / "latest").write_text(json.dumps(manifest))


def pull_list(store: Path, name: str, manifest: dict[str, Any]) -> None:
    """Store one variant of a manifest list, and the manifest that keeps both lists' blobs after a downgrade."""
    variant = put_blob(store, MANIFEST, json.dumps(manifest).encode())
    absent = {"mediaType": MANIFEST, "digest": "sha256:" + "0" * 64, "runner": "mlx"}
    listed = put_name(store, name, {"schemaVersion": 2, "mediaType": LIST, "manifests": [absent, variant]})
    put_old_name(store, name, manifest | {"layers": [*manifest["layers"], listed, variant]})


def names(store: Path) -> dict[str, Path]:
    """Return the manifest of each name. Ollama fails the request if it cannot create one of its folders."""
    for folder in ("manifests-v2", "manifests", "blobs"):
        (store / folder).mkdir(exist_ok=True)
    found = [*(store / OLD).glob("*/latest"), *(store / NEW).glob("*/latest")]
    return {path.parent.name: path for path in found if not path.is_dir()}


def load(store: Path, name: str) -> list[str]:
    manifest = json.loads(names(store)[name].read_bytes())
    json.loads(blob_path(store, manifest["config"]).read_bytes())
    layers = [layer for layer in manifest["layers"] if layer["mediaType"].startswith(IMAGE)]
    if sum(layer["mediaType"] == IMAGE + "model" for layer in layers) > 1:
        tempfile.mkdtemp(prefix=".ollama-split-", dir=store / "blobs")
    return [hashlib.sha256(blob_path(store, layer).read_bytes()).hexdigest() for layer in layers]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        store, name = Path(os.environ["OLLAMA_MODELS"]), self.path[1:]
        try:
            status, body = 200, load(store, name) if name else sorted(names(store))
        except (KeyError, OSError) as error:
            status, body = 500, [str(error)]
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


if __name__ == "__main__":
    host, port = os.environ["OLLAMA_HOST"].split(":")
    http.server.HTTPServer((host, int(port)), Handler).serve_forever()
