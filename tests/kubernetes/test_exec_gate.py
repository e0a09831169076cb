#!/usr/bin/env python3
"""Goal: the manifests in cluster/workloads serve only approved files, and the chart denies their unsafe variants.

Method: real Pods in the lab. Scripts stand in for the downloads and the model servers, and serve over HTTP the folder
that the real server would load. kserve_pod() stands in for KServe's controller and webhook.
"""

import hashlib
import http.client
import json
import shutil
import struct
from contextlib import closing
from pathlib import Path
from typing import Any

import kube  # sets the path of the other imports

# isort: split
from runner.installation import tally
from support import SOURCE, check, good

import admission
import exec_admission
import gate_world as world
from exec_admission import Document
from gate_world import NAMESPACE, PODS, WEIGHTS, create, dry_run, end_of, is_ready, mount
from kube import eventually, get, kubectl

REVOKED = 21
VLLM, OLLAMA, KSERVE = 8000, 11434, 8080
LIBRARY = "manifests/registry.ollama.ai/library"
# Each script accepts only the arguments of its manifest.
STAND_INS = {
    "serve-folder": 'mkdir -p /tmp/www; ln -sfn "$1" /tmp/www/files; touch /tmp/www/health /tmp/www/index.html\n'
    'exec httpd -f -p "$2" -h /tmp/www',
    "hf": '[ "$1" = download ]; mkdir -p "${4#*=}/.cache/huggingface"; cp -r /hub/vllm/. "${4#*=}"\n'
    'echo "*" >"${4#*=}/.cache/huggingface/.gitignore"',
    "vllm": f'[ "$1" = serve ]; exec serve-folder "$2" {VLLM}',
    "python": f'[ "$2" = huggingfaceserver ]; exec serve-folder "${{4#--model_dir=}}" {KSERVE}',
    "ollama": """case $1 in
serve) exec serve-folder "$OLLAMA_MODELS" "$OLLAMA_HOST" ;;
list) wget -q -O - "http://$OLLAMA_HOST/" ;;
pull) cp -r /hub/ollama/. "$OLLAMA_MODELS" ;;
*) exit 1 ;;
esac""",
}


def add_stand_ins(root: Path) -> None:
    for name, script in STAND_INS.items():
        (root / "usr/bin" / name).write_text(f"#!/bin/sh -e\n{script}\n", encoding="ascii")
        (root / "usr/bin" / name).chmod(0o755)
    (root / "tmp").chmod(0o1777)
    shutil.copytree("store", root / "hub")


def ollama_model(name: str) -> None:
    head = b"GGUF" + struct.pack("<IQQ", 3, 1, 0) + struct.pack("<Q1sIQIQ", 1, b"w", 1, 8, 0, 0)
    data = head.ljust(64, b"\0") + hashlib.sha256(name.encode()).digest()
    digest = hashlib.sha256(data).hexdigest()
    layer = {"mediaType": "application/vnd.ollama.image.model", "digest": f"sha256:{digest}"}
    for path, content in (
        (f"blobs/sha256-{digest}", data),
        (f"{LIBRARY}/{name}/latest", json.dumps({"layers": [layer]}).encode()),
    ):
        Path("store/ollama", path).parent.mkdir(parents=True, exist_ok=True)
        Path("store/ollama", path).write_bytes(content)


def approve_ollama(name: str) -> None:
    words = f"register --model=scorer --version={name} --base=base/tiny ollama:{name} --key=alice --ack=committed"
    good("env", "OLLAMA_MODELS=store/ollama", "tally", *words.split())
    world.release_version(name)


def fetch(port: int, path: str) -> bytes | None:
    try:
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
            connection.request("GET", f"/files/{path}")
            response = connection.getresponse()
            return response.read() if response.status == http.HTTPStatus.OK else None
    except (OSError, http.client.HTTPException):
        return None


def read_manifest(name: str, release: Any, image: str) -> Document:
    """Return the workload, with the changes that its header and the reference ask for. Create its claim."""
    text = Path(SOURCE, f"cluster/workloads/{name}.yaml").read_text(encoding="utf-8")
    *claims, workload = text.replace("tls+tcp://ledger.tally:7500", release.values["cluster"]).split("\n---")
    for part in claims:
        Path(f"{name}-volume").mkdir()
        Path(f"{name}-volume").chmod(0o777)
        storage = {"capacity": {"storage": "50Gi"}, "hostPath": {"path": str(Path(f"{name}-volume").resolve())}}
        Path("claim.yaml").write_text(part, encoding="utf-8")
        claim = kubectl("create", "--filename=claim.yaml", "-n", NAMESPACE, "--output=json").json()["metadata"]
        storage |= {"accessModes": ["ReadWriteOnce"], "claimRef": {"name": claim["name"], "namespace": NAMESPACE}}
        create({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": storage})
    Path("workload.yaml").write_text(workload, encoding="utf-8")
    document = kubectl("label", "--local", "--filename=workload.yaml", "lab=yes", "--output=json").json()
    document["metadata"]["namespace"] = NAMESPACE
    spec = document["spec"].get("predictor") or document["spec"]["template"]["spec"]
    for container in spec.get("initContainers", []) + spec["containers"]:
        container |= {"image": image, "resources": {}}
    spec["containers"][0]["env"].append({"name": "TALLY_CERT", "value": "/tally/reader/reader.pem"})
    spec["containers"][0]["volumeMounts"].append(mount("tally-reader", "/tally/reader", readOnly=True))
    spec["volumes"].append({"name": "tally-reader", "secret": {"secretName": "reader", "defaultMode": 0o440}})
    spec["securityContext"] = {"fsGroup": 7400}
    return dict(document)


def as_pod(name: str, spec: Document) -> Document:
    metadata = {"name": name, "namespace": NAMESPACE, "labels": {"app": name}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def kserve_pod(service: Document) -> Document:
    """KServe adds a downloader, its volume and a read-only mount, and points STORAGE_URI at that mount."""
    spec, volume = service["spec"]["predictor"], "kserve-provision-location"
    server = next(one for one in spec["containers"] if one["name"] == "kserve-container")
    next(one for one in server["env"] if one["name"] == "STORAGE_URI")["value"] = "/mnt/models"
    server["volumeMounts"].append(mount(volume, "/mnt/models", readOnly=True))
    spec["volumes"].append({"name": volume, "emptyDir": {}})
    downloader = {"name": "storage-initializer", "image": server["image"]}
    downloader |= {"command": ["cp", "-r", "/hub/kserve/.", "/mnt/models"]}
    spec["initContainers"] = [downloader | {"volumeMounts": [mount(volume, "/mnt/models")]}]
    return as_pod("kserve", spec)


def with_records(pod: Document) -> Document:
    """docs/reference/kubernetes.md, "Record what runs"."""
    files = "--from-file=key=observer", "--from-file=reader.pem=tally.pem"
    kubectl("create", "secret", "generic", "recorder", "-n", NAMESPACE, *files)
    return exec_admission.both(
        exec_admission.at_endpoint("serving", "--key=/tally/recorder/key"),
        exec_admission.variable("TALLY_CERT", "/tally/recorder/reader.pem"),
        exec_admission.volume("recorder", {"secret": {"secretName": "recorder", "defaultMode": 0o440}}),
        exec_admission.add(f"{exec_admission.SERVER}/volumeMounts", mount("recorder", "/tally/recorder")),
    )(pod)


def observed() -> list[str]:
    return [entry["manifest_root"] for entry in tally("status --json").json()["serving"] if entry["how"] == "observed"]


def pod_of(app: str) -> Document:
    return dict(eventually(lambda: get(f"{PODS}?labelSelector=app={app}")["items"], f"{app} has a Pod")[0])


def serves_only_what_is_approved() -> None:
    for app in "vllm", "ollama", "kserve":
        eventually(lambda app=app: is_ready(pod_of(app)), f"{app} is ready")
    eventually(lambda: observed() == [world.root_of("kserve")], "the gate records its start")
    check("GATE_MODE_ENFORCE" in tally("log --type=deployment.observed --json").out, "the gate states no mode")
    Path("vllm-volume/qwen3", WEIGHTS).write_text("changed after the check", encoding="ascii")
    for app, port in ("vllm", VLLM), ("kserve", KSERVE):
        check(fetch(port, WEIGHTS) == Path("store", app, WEIGHTS).read_bytes(), f"{app} serves other files")
    shutil.copy(Path("store/vllm", WEIGHTS), "vllm-volume/qwen3")
    check(fetch(OLLAMA, f"{LIBRARY}/first/latest"), "Ollama lacks the approved model")
    check(not fetch(OLLAMA, f"{LIBRARY}/second/latest"), "Ollama has a model that is not approved")
    approve_ollama("second")
    eventually(lambda: fetch(OLLAMA, f"{LIBRARY}/second/latest"), "Ollama gets a model after its approval")


def stops_after_a_revocation() -> None:
    for name in "vllm", "kserve", "first":
        world.revoke(name)
    for app, container, port in ("vllm", "server", VLLM), ("kserve", "kserve-container", KSERVE):
        end = eventually(lambda app=app, container=container: end_of(pod_of(app), container), f"{app} ends")
        check(end["exitCode"] == REVOKED, json.dumps(end))
        check(not fetch(port, WEIGHTS), f"{app} serves a revoked model")
    eventually(lambda: not observed(), "the gate records its stop")
    eventually(lambda: not fetch(OLLAMA, f"{LIBRARY}/first/latest"), "Ollama loses the revoked model")
    check(fetch(OLLAMA, f"{LIBRARY}/second/latest"), "Ollama has lost the other model")


def main() -> None:
    kube.enter_lab()
    with world.ledger():
        for name in "vllm", "kserve":
            world.approve(name)
        for name in "first", "second":
            ollama_model(name)
        approve_ollama("first")
        image = kube.load_image("servers", shell=True, fill=add_stand_ins)
        release = world.Release()
        release.upgrade(enforcement="enforce", endpoints=exec_admission.ENDPOINTS)
        eventually(lambda: dry_run(admission.unchecked()).status != 0, "the policy denies")
        vllm, ollama, kserve = (read_manifest(name, release, image) for name in ("vllm", "ollama", "kserve"))
        for document in vllm, ollama, with_records(kserve_pod(kserve)):
            admission.admitted(kube.try_kubectl("create", "--filename=-", document=document), document["kind"])
        exec_admission.new_pods(as_pod("variant", vllm["spec"]["template"]["spec"]))
        admission.no_type_warnings()
        serves_only_what_is_approved()
        exec_admission.debug_containers(pod_of("ollama")["metadata"]["name"])
        stops_after_a_revocation()
        print("The three workloads served only approved files, and stopped after a revocation.")


if __name__ == "__main__":
    main()
