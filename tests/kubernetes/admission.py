"""What the policies of the chart tally-gate admit and deny, as judged by the API server."""

import base64
import contextlib
import copy
import json
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from runner.installation import certificate
from support import check

from gate_world import BUSYBOX, NAMESPACE, PODS, create, downloader, dry_run, mount, pod, store
from kube import eventually, get, kubectl, try_kubectl

OTHER_IMAGE = "localhost/tally@sha256:" + "0" * 64
GATE, WATCHER = "/spec/initContainers/1", "/spec/initContainers/2"
SERVER_MOUNTS = "/spec/containers/0/volumeMounts"
SIDECAR = downloader("good") | {"name": "sidecar", "restartPolicy": "Always"}
# A path in an admitted Pod; its new value, a function of the old one, or None to remove it; and a part of the denial.
VIOLATIONS = (
    ("/metadata/annotations", None, "must be checked"),
    ("/metadata/annotations/tally~1volume", "absent", "must mount each volume"),
    (GATE, None, "last two init containers"),
    (WATCHER, None, "last two init containers"),
    ("/spec/initContainers", lambda old: old[1:] + old[:1], "last two init containers"),
    ("/spec/initContainers", lambda old: [SIDECAR, *old], "a sidecar"),
    (f"{GATE}/image", OTHER_IMAGE, "tally-gate.image"),
    (f"{WATCHER}/image", OTHER_IMAGE, "tally-watcher.image"),
    (f"{GATE}/command/2", "--environment=staging", "tally-gate.command"),
    (f"{WATCHER}/command/3", "--cluster=tls+tcp://127.0.0.1:7500", "tally-watcher.command"),
    (f"{GATE}/args", ["--help"], "tally-gate.args"),
    (f"{GATE}/env", [{"name": "LD_PRELOAD", "value": "/tally/model/x"}], "tally-gate.env"),
    (f"{GATE}/volumeMounts/3/subPath", "other", "tally-gate.volumeMounts"),
    (f"{WATCHER}/startupProbe", None, "tally-watcher.startupProbe"),
    (f"{WATCHER}/readinessProbe", None, "tally-watcher.readinessProbe"),
    (f"{WATCHER}/restartPolicy", None, "restartPolicy"),
    (f"{SERVER_MOUNTS}/0/readOnly", False, "with readOnly"),
    (f"{SERVER_MOUNTS}/0/subPath", "other", "tally-gate.volumeMounts"),
    (SERVER_MOUNTS, lambda old: [*old, mount("tally-state", "/state", readOnly=True)], "tally-state"),
    (SERVER_MOUNTS, lambda old: [*old, mount("store", "/model/more")], "inside the folder"),
    ("/spec/volumes/1", {"name": "model", "persistentVolumeClaim": {"claimName": "shared"}}, "tally/copy-from"),
    ("/spec/volumes/1", {"name": "model", "image": {"reference": BUSYBOX}}, "by digest"),
    ("/spec/volumes/2", {"name": "tally-state", "hostPath": {"path": "/tmp"}}, "tally-gate.volumes"),
    ("/spec/volumes/3/configMap/name", "own-trust", "tally-gate.volumes"),
)


def changed(document, path, value):
    result = parent = copy.deepcopy(document)
    *steps, last = (int(part) if part.isdigit() else part.replace("~1", "/") for part in path.split("/")[1:])
    for step in steps:
        parent = parent[step]
    if value is None:
        del parent[last]
    else:
        parent[last] = value(parent[last]) if callable(value) else value
    return result


def with_template(release, document, **values):
    containers, volumes = release.template(**values)
    document["spec"]["initContainers"] += containers
    document["spec"]["volumes"] += volumes
    return document


def denied(result, reason, what):
    check(result.status != 0 and reason in result.err, f"{what}: expected '{reason}', got {result.text[:600]}")


def admitted(result, what):
    check(result.status == 0 and not result.err, f"{what}: {result.err}")


def unchecked():
    return changed(pod("unchecked", "good"), "/metadata/annotations", None)


def no_type_warnings():
    """The API server checks the types in each policy, which `helm lint` does not."""
    path = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies"
    for name in "gate", "gate-changes", "gate-label", "gate-trust":

        def checked(name=name):
            policy = get(f"{path}/{name}")
            return policy["status"].get("observedGeneration") == policy["metadata"]["generation"] and policy

        status = eventually(checked, f"the types of {name} are checked")["status"]
        check(not status.get("typeChecking"), f"{name}: {status}")


def new_pods(release):
    """Without the mutating policy, which would repair most of these Pods."""
    correct = with_template(release, pod("correct", "good"), model={"volume": "model"})
    admitted(dry_run(correct), "a Pod with the template")
    for path, value, reason in VIOLATIONS:
        denied(dry_run(changed(correct, path, value)), reason, path)
    image = {"name": "model", "image": {"reference": OTHER_IMAGE}}
    admitted(dry_run(changed(correct, "/spec/volumes/1", image)), "an image volume")
    inputs = {"model": {"volume": "model", "copyFrom": "store/good"}}
    inputs["base"] = {"volume": "base", "copyFrom": "store/base"}
    copying = with_template(release, pod("copying", "good", base="base", copy=True), **inputs)
    admitted(dry_run(copying), "a Pod that copies")
    reads_source = changed(copying, SERVER_MOUNTS, lambda old: [*old, mount("store", "/store")])
    denied(dry_run(reads_source), "the checked copy", "a server that mounts the source")
    admitted(dry_run(changed(unchecked(), "/spec/serviceAccountName", "monitoring")), "an exempt service account")
    unlabelled = dry_run(changed(pod("unlabelled", "good"), "/metadata/namespace", "default"))
    check(unlabelled.status == 0 and "lacks the label" in unlabelled.err, unlabelled.err)
    return correct


def plugin_pods(release):
    document = unchecked()
    settings = {"ENVIRONMENT": "production", "CLUSTER": release.values["cluster"], "TRUST": "/tally/trust/ledger.trust"}
    settings["REQUIRE_APPROVED_MODEL"] = "1"
    document["spec"]["volumes"].append({"name": "tally-trust", "configMap": {"name": "tally-trust"}})
    document["spec"]["containers"][0] |= {
        "args": ["--worker-extension-cls=tally_ledger.vllm.Required"],
        "env": [{"name": f"TALLY_{name}", "value": value} for name, value in settings.items()],
        "volumeMounts": [mount("tally-trust", "/tally/trust", readOnly=True)],
    }
    admitted(dry_run(document), "a Pod with the plugin")
    changes = {"args": None, "env/0/value": "staging", "env/1": None, "env/3": None, "volumeMounts": []}
    for path, value in changes.items():
        denied(dry_run(changed(document, f"/spec/containers/0/{path}", value)), "must be checked", path)


def limit_range():
    """The defaults that another admission plugin gives the two containers are kept."""
    limits = {"limits": [{"type": "Container", "max": {"memory": "1Gi"}}]}
    metadata = {"name": "limits", "namespace": NAMESPACE}
    create({"apiVersion": "v1", "kind": "LimitRange", "metadata": metadata, "spec": limits})
    result = eventually(lambda: "1Gi" in (found := dry_run(pod("limited", "good"))).text and found, "the range applies")
    admitted(result, "a Pod under a LimitRange")
    kubectl("delete", "limitrange", "limits", "-n", NAMESPACE)


def trust_file():
    """Someone who may edit everything in the namespace still cannot choose the ledger."""
    kubectl("create", "role", "team", "--verb=*", "--resource=configmaps", "-n", NAMESPACE)
    kubectl("create", "rolebinding", "team", "--role=team", "--user=team", "-n", NAMESPACE)
    team = "--as=team", "-n", NAMESPACE, "--dry-run=server"
    eventually(lambda: try_kubectl("create", "configmap", "other", *team).status == 0, "the team has its role")
    patch = try_kubectl("patch", "configmap", "tally-trust", '--patch={"data":{"ledger.trust":"x"}}', *team)
    denied(patch, "may change the trust file", "a patch of the trust file")
    denied(try_kubectl("create", "configmap", "tally-trust", *team), "may change the trust file", "a new trust file")


def updates(name):
    target = f"pod/{name}", "-n", NAMESPACE, "--dry-run=server"
    admitted(try_kubectl("label", *target, "reviewed=yes"), "a label")
    denied(try_kubectl("annotate", *target, "tally/volume-"), "cannot change", "the annotation's removal")
    denied(try_kubectl("set", "image", *target, f"tally-watcher={BUSYBOX}"), "cannot change", "the watcher's image")

    def debug(**fields):
        document = get(f"{PODS}/{name}")
        document["spec"]["ephemeralContainers"] = [{"name": "debug", "image": BUSYBOX, **fields}]
        del document["metadata"]["resourceVersion"]
        path = f"{PODS}/{name}/ephemeralcontainers?dryRun=All"
        return try_kubectl("replace", "--raw", path, "--filename=-", document=document)

    admitted(debug(volumeMounts=[mount("model", "/model", readOnly=True)]), "a debug container that reads")
    for volume in "model", "tally-state":
        denied(debug(volumeMounts=[mount(volume, "/x")]), "a debug container", f"a debug container with {volume}")
    denied(debug(targetContainerName="tally-watcher"), "a debug container", "a debug container in the watcher")


class StorageWebhook(BaseHTTPRequestHandler):
    """Adds a volume, its mount and, after all other init containers, a downloader, as KServe's webhook does."""

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["request"]
        spec = request["object"]["spec"]
        added = {
            "/spec/volumes": [*spec["volumes"], store(), {"name": "model", "emptyDir": {}}],
            "/spec/initContainers": [*spec.get("initContainers", []), downloader("good")],
            f"{SERVER_MOUNTS}/-": mount("model", "/model", readOnly=True),
        }
        patch = json.dumps([{"op": "add", "path": path, "value": value} for path, value in added.items()])
        response = {"uid": request["uid"], "allowed": True, "patchType": "JSONPatch"}
        response["patch"] = base64.b64encode(patch.encode()).decode()
        review = {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response}
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(review).encode())

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def storage_webhook():
    """Yield a Pod that gets its model from the webhook."""
    certificate("webhook", "IP:127.0.0.1")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("webhook.crt", "webhook.key")
    with ThreadingHTTPServer(("127.0.0.1", 0), StorageWebhook) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        bundle = base64.b64encode(Path("webhook.crt").read_bytes()).decode()
        webhook = {
            "name": "storage.example.org",
            "clientConfig": {"url": f"https://127.0.0.1:{server.server_port}", "caBundle": bundle},
            "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}],
            "objectSelector": {"matchLabels": {"storage": "yes"}},
            "admissionReviewVersions": ["v1"],
            "sideEffects": "None",
        }
        kind = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingWebhookConfiguration"}
        create(kind | {"metadata": {"name": "storage"}, "webhooks": [webhook]})
        document = changed(pod("webhook", "good"), "/metadata/labels", {"storage": "yes"})
        for path in "/spec/initContainers", "/spec/volumes", SERVER_MOUNTS:
            document = changed(document, path, None)
        eventually(lambda: dry_run(document).status == 0, "the webhook is in force")
        yield document
        server.shutdown()
