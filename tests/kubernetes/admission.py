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

from gate_world import BUSYBOX, NAMESPACE, PODS, create, downloader, dry_run, mount, pod, store, with_volume
from kube import eventually, get, kubectl, try_kubectl

OTHER_IMAGE = "localhost/tally@sha256:" + "0" * 64
GATE, WATCHER = "/spec/initContainers/1", "/spec/initContainers/2"
SERVER_MOUNTS = "/spec/containers/0/volumeMounts"
SIDECAR = downloader("good") | {"name": "sidecar", "restartPolicy": "Always"}
# A path in an admitted Pod; its new value, a function of the old one, or None to remove it; and a part of the denial.
VIOLATIONS = (
    ("/metadata/annotations", None, "must be checked"),
    ("/metadata/annotations/tally~1volume", "absent", "must mount each volume"),
    (GATE, None, "must follow"),
    (WATCHER, None, "must follow"),
    ("/spec/initContainers", lambda old: old[1:] + old[:1], "must follow"),
    ("/spec/initContainers", lambda old: [old[0], old[2], old[1]], "must follow"),
    ("/metadata/annotations/tally~1base", "", "must mount each volume"),
    ("/metadata/annotations/tally~1any-base", "true", "must list volumes"),
    (f"{GATE}/command", lambda old: [*old, "--any-base"], "tally-gate.command"),
    (f"{GATE}/command", lambda old: [*old, "--unverified"], "tally-gate.command"),
    ("/spec/initContainers", lambda old: [SIDECAR, *old], "a sidecar"),
    (f"{GATE}/image", OTHER_IMAGE, "tally-gate.image"),
    (f"{WATCHER}/image", OTHER_IMAGE, "tally-watcher.image"),
    (f"{GATE}/command/2", "--environment=staging", "tally-gate.command"),
    (f"{WATCHER}/command/3", "--cluster=tls+tcp://127.0.0.1:7500", "tally-watcher.command"),
    (f"{GATE}/args", ["--help"], "tally-gate.args"),
    (f"{GATE}/env", [{"name": "LD_PRELOAD", "value": "/tally/model/x"}], "tally-gate.env"),
    (f"{GATE}/env", [{"name": "DD_ENV"}, {"name": "TALLY_CA"}], "tally-gate.env"),
    (f"{GATE}/env", [{"name": "TALLY_DIGESTS", "value": "/tally/model"}], "tally-gate.env"),
    (f"{GATE}/env", [{"name": "XDG_DATA_HOME", "value": "/opt/agent"}], "tally-gate.env"),
    (f"{GATE}/env", [{"name": "HOME", "value": "/opt/agent"}], "tally-gate.env"),
    (f"{GATE}/env", [{"name": "UNKNOWN"}], 'the value "agents"'),
    (f"{GATE}/envFrom", [{"prefix": "DD_", "configMapRef": {"name": "other"}}], "tally-gate.envFrom"),
    (f"{GATE}/restartPolicy", "Always", "tally-gate.restartPolicy"),
    *(
        (f"{GATE}/volumeMounts", lambda old, added=added: old + added, "tally-gate.volumeMounts")
        for added in (
            [mount("store", "/etc/ld.so.preload")],
            [mount("store", "/var/run/datadog/../../../tally/trust")],
            [mount("store", "/var/run/datadog"), mount("store", "/var/run/datadog/link")],
            [mount("model", "/var/run/datadog")],
        )
    ),
    (f"{GATE}/volumeMounts/3/subPath", "other", "tally-gate.volumeMounts"),
    (f"{WATCHER}/startupProbe", None, "tally-watcher.startupProbe"),
    (f"{WATCHER}/readinessProbe", None, "tally-watcher.readinessProbe"),
    (f"{WATCHER}/restartPolicy", None, "restartPolicy"),
    (f"{SERVER_MOUNTS}/0/readOnly", False, "with readOnly"),
    (f"{SERVER_MOUNTS}/0/subPath", "other", "tally-gate.volumeMounts"),
    (SERVER_MOUNTS, lambda old: [*old, mount("tally-state", "/state", readOnly=True)], "tally-state"),
    *(
        (SERVER_MOUNTS, lambda old, path=path: [*old, mount("store", path)], "inside the folder")
        for path in ("/model/more", "model/more", "//model/more", "/./model/", "/other/../model/more")
    ),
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
    for name in (item["metadata"]["name"] for item in get(path)["items"]):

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
    waiving = changed(pod("waiving", "good"), "/metadata/annotations/tally~1any-base", "model")
    admitted(dry_run(with_template(release, waiving, model={"volume": "model"}, anyBase=True)), "a Pod without a base")
    reads_source = changed(copying, SERVER_MOUNTS, lambda old: [*old, mount("store", "/store")])
    denied(dry_run(reads_source), "the checked copy", "a server that mounts the source")
    admitted(dry_run(changed(unchecked(), "/spec/serviceAccountName", "monitoring")), "an exempt service account")
    unlabelled = dry_run(changed(pod("unlabelled", "good"), "/metadata/namespace", "default"))
    check(unlabelled.status == 0 and "lacks the label" in unlabelled.err, unlabelled.err)
    return correct


def with_agent(document):
    """Add what Datadog's webhooks add, and what the values of the test allow another agent."""
    spec = (result := copy.deepcopy(document))["spec"]
    host = {"name": "DD_AGENT_HOST", "valueFrom": {"fieldRef": {"fieldPath": "status.hostIP"}}}
    for container in spec["initContainers"] + spec["containers"]:
        container["env"] = [host, {"name": "DD_EXTERNAL_ENV", "value": "pu-$(DD_UID)"}, {"name": "OWN_AGENT_ID"}]
        paths = "/var/run/datadog/apm.socket", "/var/run/datadog/dsd", "/opt/agent"
        container["volumeMounts"] += [mount("datadog", path, readOnly=True) for path in paths]
    libraries = "datadog-auto-instrumentation"
    spec["containers"][0]["volumeMounts"].append(mount(libraries, "/opt/datadog/apm/library"))
    spec["initContainers"].insert(0, downloader("good", libraries))
    spec["initContainers"].append({"name": "appended", "image": BUSYBOX, "command": ["true"]})
    spec["volumes"] += [{"name": name, "emptyDir": {}} for name in ("datadog", libraries)]
    return result


def harmless_changes(correct):
    """Return a Pod that has all of them."""
    admitted(dry_run(changed(correct, "/spec/initContainers/0/restartPolicy", "OnFailure")), "a retrying downloader")
    document = with_agent(changed(correct, "/spec/initContainers/0/restartPolicy", "Never"))
    admitted(dry_run(document), "a Pod that an agent has changed, with a downloader that does not retry")
    return document


def several_models(release):
    """Each rule also holds for a further model. Return such a Pod without its gates."""
    plain = with_volume(pod("several", "good", base="base", copy=True), "second", "good")
    plain["metadata"]["annotations"]["tally/copy-from"] += ","
    base = {"volume": "base", "copyFrom": "store/base"}
    inputs = {"model": {"volume": "model", "copyFrom": "store/good"}, "base": base}
    inputs["more"] = [{"model": {"volume": "second"}, "base": base}]
    correct = with_template(release, copy.deepcopy(plain), **inputs)
    admitted(dry_run(correct), "two models on one base")
    notes, inits = "/metadata/annotations/tally~1", "/spec/initContainers"
    for path, value, reason in (
        (f"{notes}volume", "model,", "must mount each volume"),
        (f"{notes}volume", ",".join(["model"] * 9), "more than 8"),
        (f"{notes}copy-from", "store/good", "for each volume"),
        (f"{notes}base", "base,base,base", "for each volume"),
        (f"{notes}base", "base,", "tally-gate-2.command"),
        (f"{inits}/2", None, "must follow"),
        (f"{inits}/4", None, "must follow"),
        (inits, lambda old: [old[1], old[2], old[0], *old[3:]], "must follow"),
        (f"{inits}/0/restartPolicy", "Always", "a sidecar"),
        (f"{inits}/2/volumeMounts/3/name", "model", "tally-gate-2.volumeMounts"),
        (f"{inits}/4/command", correct["spec"]["initContainers"][3]["command"], "tally-watcher-2.command"),
        (f"{SERVER_MOUNTS}/2/readOnly", False, "with readOnly"),
        (SERVER_MOUNTS, lambda old: [*old, mount("datadog", "/second/more")], "inside the folder"),
        ("/spec/volumes/3", store() | {"name": "second"}, "tally/copy-from"),
    ):
        document = changed(correct, path, value)
        document["spec"]["volumes"].append({"name": "datadog", "emptyDir": {}})
        denied(dry_run(document), reason, path)
    return plain


def most_models():
    """The largest Pod stays within the cost limits of the policies."""
    document = pod("most", "good", base="base")
    for number in range(2, 9):
        with_volume(document, f"model-{number}", "good")
    admitted(result := dry_run(document), "eight models")
    admitted(dry_run(with_agent(result.json())), "eight models and an agent")
    comma = dry_run(pod("comma", "a,b", copy=True))
    admitted(comma, "a folder whose name has a comma")
    check('"subPath": "a,b"' in comma.out, comma.out)


def unchecked_volumes():
    further = with_volume(pod("further", "good"), "second", "good", named=False)
    volume, filler = "/spec/volumes/2", "/spec/initContainers/0"
    unread = changed(further, f"{SERVER_MOUNTS}/1", None)
    sidecar = {"name": "sidecar", "image": BUSYBOX, "restartPolicy": "Always", "volumeMounts": [mount("second", "/x")]}
    labels = {"app": "further"}
    template = {"metadata": {"labels": labels, "annotations": {"tally/volume": "model"}}, "spec": further["spec"]}
    deployment = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "app", "namespace": NAMESPACE}}
    image = {"name": "second", "image": {"reference": BUSYBOX}}
    deployment["spec"] = {"selector": {"matchLabels": labels}, "template": template}
    exempt = changed(deployment, "/spec/template/spec/serviceAccountName", "monitoring")
    for what, document in {
        "an emptyDir": further,
        "a Deployment": deployment,
        "a claim": changed(further, volume, {"name": "second", "persistentVolumeClaim": {"claimName": "shared"}}),
        "an image": changed(changed(further, filler, None), volume, image),
        "a sidecar that fills": changed(further, f"{filler}/restartPolicy", "Always"),
        "a sidecar that reads": changed(unread, "/spec/initContainers", lambda old: [*old, sidecar]),
    }.items():
        result = dry_run(document)
        check(result.status == 0 and "no gate checks them: second;" in result.err, f"{what}: {result.err}")
    for what, document in {
        "a volume that only the server writes": changed(further, filler, None),
        "a volume that only an init container uses": unread,
        "a volume that an init container reads": changed(further, f"{filler}/volumeMounts/1/readOnly", True),
        "a Deployment without a model": changed(exempt, "/spec/template/metadata/annotations", None),
        "a Secret": changed(further, volume, {"name": "second", "secret": {"secretName": "reader"}}),
        "an ignored volume": with_volume(pod("further", "good"), "settings", "good", named=False),
    }.items():
        admitted(dry_run(document), what)
    for value, denies in ("deny", True), ("warn", False), ("mistyped", True):
        kubectl("label", "--overwrite", "namespace", NAMESPACE, f"tally/unchecked-volumes={value}")
        result = eventually(lambda denies=denies: (found := dry_run(further)).status == denies and found, value)
        check("no gate checks them: second;" in result.err, result.err)
    check(dry_run(deployment).status == 0, "the label denies a Deployment, which then could not be scaled down")


def unpinned_plugin_pod(release):
    """A Pod with the vLLM plugin that lacks the variables for its mode and its cache."""
    document = unchecked()
    settings = {"ENVIRONMENT": "production", "CLUSTER": release.values["cluster"], "TRUST": "/tally/trust/ledger.trust"}
    settings["REQUIRE_APPROVED_MODEL"] = "1"
    document["spec"]["volumes"].append({"name": "tally-trust", "configMap": {"name": "tally-trust"}})
    document["spec"]["containers"][0] |= {
        "args": ["--worker-extension-cls=tally_ledger.vllm.Required"],
        "env": [{"name": f"TALLY_{name}", "value": value} for name, value in settings.items()],
        "volumeMounts": [mount("tally-trust", "/tally/trust", readOnly=True)],
    }
    return document


def plugin_pods(release):
    document = unpinned_plugin_pod(release)
    settings = {"ENFORCEMENT": "enforce", "ENFORCEMENT_FILE": "/tally/trust/enforcement"}
    settings |= {"CACHE": "/cache", "MAX_AGE": "1h"}
    server = document["spec"]["containers"][0]
    server["env"] += [{"name": f"TALLY_{name}", "value": value} for name, value in settings.items()]
    admitted(dry_run(document), "a Pod with the plugin")
    changes = {"args": None, "env/0/value": "staging", "env/1": None, "env/3": None, "volumeMounts": []}
    for path, value in changes.items():
        denied(dry_run(changed(document, f"/spec/containers/0/{path}", value)), "must be checked", path)
    document["spec"]["volumes"].append({"name": "other", "emptyDir": {}})
    mounts = document["spec"]["containers"][0]["volumeMounts"]
    mounts.append(mount("other", "tally//trusted"))
    admitted(dry_run(document), "a mount beside the trust file")
    mounts.append(mount("other", "tally//trust"))
    denied(dry_run(document), "must be checked", "a mount that hides the trust file")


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
    """The Pod has the volumes `model` and `second`."""
    target = f"pod/{name}", "-n", NAMESPACE, "--dry-run=server"
    admitted(try_kubectl("label", *target, "reviewed=yes"), "a label")
    denied(try_kubectl("annotate", *target, "tally/volume-"), "cannot change", "the annotation's removal")
    denied(try_kubectl("annotate", *target, "tally/any-base=model"), "cannot change", "a later waiver")
    for container in "tally-watcher", "tally-gate-2":
        denied(try_kubectl("set", "image", *target, f"{container}={BUSYBOX}"), "cannot change", f"{container}'s image")

    def debug(**fields):
        document = get(f"{PODS}/{name}")
        document["spec"]["ephemeralContainers"] = [{"name": "debug", "image": BUSYBOX, **fields}]
        del document["metadata"]["resourceVersion"]
        path = f"{PODS}/{name}/ephemeralcontainers?dryRun=All"
        return try_kubectl("replace", "--raw", path, "--filename=-", document=document)

    admitted(debug(volumeMounts=[mount("model", "/model", readOnly=True)]), "a debug container that reads")
    for volume in "model", "second", "tally-state":
        denied(debug(volumeMounts=[mount(volume, "/x")]), "a debug container", f"a debug container with {volume}")
    for watcher in "tally-watcher", "tally-watcher-2":
        denied(debug(targetContainerName=watcher), "a debug container", f"a debug container in {watcher}")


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
