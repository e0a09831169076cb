"""What the tests of the chart tally-gate share: its images, a ledger beside the lab, and Pods that serve a model."""

import contextlib
import json
import os
import re
import shutil
import signal
import struct
from pathlib import Path

from runner.installation import ADMINS, PEOPLE, Installation, tally
from support import SOURCE, check, good

from kube import CHARTS, add_program, eventually, get, kubectl, load_image, try_kubectl

NAMESPACE, BUSYBOX = "serving", "localhost/busybox:1"
PODS = f"/api/v1/namespaces/{NAMESPACE}/pods"
WEIGHTS = "model.safetensors"


def add_observer(root):
    """Add what the target `observer` of the Containerfile adds."""
    python = Path("/usr/bin/python3").resolve()
    library = Path("/usr/lib", python.name)
    add_program(root, python, "python3")
    shutil.copytree(library, root / library.relative_to("/"), ignore=shutil.ignore_patterns("test", "config-*"))
    add_program(root, next(library.glob("lib-dynload/_ssl.*")), "ssl-module")  # for its libraries
    (root / "usr/bin/env").symlink_to("/bin/busybox")
    shutil.copy(f"{SOURCE}/cluster/observer", root / "usr/bin/tally-observer")


def load_images():
    """Return the image of the gate, which has no shell, and that of the observer."""
    return load_image("tally"), load_image("observer", shell=True, fill=add_observer)


# ---- the ledger


def record(who, line):
    return tally(f"{line} --key={who} --ack=committed")


def model(name, padding=0):
    """Write store/NAME, a whole model whose weights are unlike any other's."""
    folder = Path("store", name)
    folder.mkdir(parents=True)
    header = json.dumps({"lm_head.weight": {"dtype": "U8", "shape": [64], "data_offsets": [0, 64]}}).encode()
    (folder / WEIGHTS).write_bytes(struct.pack("<Q", len(header)) + header + name.encode().ljust(64, b"\0"))
    (folder / "config.json").write_text('{"model_type": "llama"}', encoding="ascii")
    if padding:
        (folder / "vocab.txt").write_text("a" * padding, encoding="ascii")
    return folder


def approve(name, padding=0):
    record("alice", f"register --model=scorer --version={name} --base=base/tiny {model(name, padding)}")
    release_version(name)


def approve_adapter(name):
    """Its configuration names a base that no Pod has."""
    good(f"{SOURCE}/cluster/sample-adapter", f"store/{name}")
    record("alice", f"register --model=scorer --version={name} --base=base/tiny store/{name}")
    release_version(name)


def release_version(name):
    Path("report").write_text(f"The report about {name}.", encoding="ascii")
    version = f"--version=scorer/{name}"
    record("alice", f"evaluate {version} --category=quality --suite=basic --tests=store/base --result=passed "
                    "--report=report")  # fmt: skip
    record("alice", f"request {version} --environment=production")
    record("bob", f"approve {version}")
    record("alice", f"promote {version} --environment=production")


def revoke(name):
    record("bob", f"revoke --with=alice --version=scorer/{name} --cause=safety")


def root_of(name):
    return tally(f"adapter root --json store/{name}").json()["manifest_root"]


def enrol_observer():
    """docs/reference/kubernetes.md, "The observer"."""
    tally("keygen --name=observer --out=observer")
    tally(f"principal register {ADMINS} --ack=committed --principal=observer --kind=service")
    tally(f"key enrol {ADMINS} --ack=committed --principal=observer --public-key=observer.pub")
    tally(f"role grant {ADMINS} --ack=committed --principal=observer --role=deployer")
    record("alice", "principal update --principal=observer --responsible=alice")
    add_endpoint("serving")


def add_endpoint(name):
    record("alice", f"endpoint register --endpoint={name} --environment=production --kind=online")
    scope = f"--scope=endpoint/{name} --events=deployment.observed"
    record("alice", f"delegation grant --principal=observer {scope} --expires=90d")


@contextlib.contextmanager
def ledger():
    """Three nodes that restrict reading, with a model, its base and the observer."""
    system, failed = Installation(), True
    Path("logs").mkdir()
    try:
        lines = [system.new_node()[1] for _ in range(3)]
        tally(f"setup --name=acme --policy=small --people={PEOPLE} --restrict-reading", *lines)
        for name in system.nodes:
            shutil.copy("ledger.genesis", name)
            system.start_node(name)
        os.environ.update(TALLY_TRUST="ledger.trust", TALLY_CERT="alice.pem", TALLY_CLUSTER=",".join(system.urls()))
        system.wait_for_voters()
        for name in "base", "other-base":
            Path("store", name).mkdir(parents=True)
            Path("store", name, "weights").write_text(name, encoding="ascii")
        tally(f"environment register {ADMINS} --environment=production --kind=production --ack=committed")
        record("alice", "base register --base=tiny store/base")
        record("alice", "model create --model=scorer --owner=alice --risk-tier=low")
        enrol_observer()
        yield system
        failed = False
    finally:
        system.close(failed=failed)


@contextlib.contextmanager
def silent(system):
    for process in system.processes.values():
        process.send_signal(signal.SIGSTOP)
    yield
    for process in system.processes.values():
        process.send_signal(signal.SIGCONT)
    system.wait_for_voters()


# ---- the chart


class Release:
    """The Helm release `gate` in the namespace `tally`. Its observer runs only when a test starts it."""

    def __init__(self):
        image, observer = load_images()
        for namespace, level in (NAMESPACE, "gate"), ("tally", "full"):
            tally(f"reader issue {namespace} --access={level} --out={namespace}.pem")
            kubectl("create", "namespace", namespace)
            kubectl("create", "secret", "generic", "reader", "-n", namespace, f"--from-file=reader.pem={namespace}.pem")
        kubectl("create", "secret", "generic", "observer", "-n", "tally", "--from-file=observer.key=observer")
        kubectl("create", "serviceaccount", "monitoring", "-n", NAMESPACE)
        kubectl("label", "namespace", NAMESPACE, "tally/environment=production")
        self.runs = 0
        self.values = {
            "image": image,
            "cluster": os.environ["TALLY_CLUSTER"],
            "readerSecret": "reader",
            "ignoredVolumes": ["settings"],
            "agents": {"env": ["OWN_AGENT_", "LD", "XDG_", "HO"], "mounts": ["/opt/agent"]},
            "namespaces": {NAMESPACE: {"endpoint": "serving", "exempt": ["monitoring"]}},
            "observer": {"image": observer, "keySecret": "observer", "schedule": "0 0 29 2 *"},
        }

    def helm(self, *command):
        Path("values.json").write_text(json.dumps(self.values), encoding="utf-8")
        options = "--namespace=tally", "--values=values.json", "--set-file=trust=ledger.trust"
        return good("helm", *command, "gate", CHARTS / "tally-gate", *options)

    def upgrade(self, *options, **values):
        self.values |= values
        self.helm("upgrade", "--install", *options)

    def observe(self):
        """Run the observer once, and return whether it succeeded, and its log."""
        self.runs += 1
        name = f"observer-{self.runs}"
        kubectl("create", "job", name, "--from=cronjob/gate-observer", "-n", "tally")

        def phase():
            items = get(f"/api/v1/namespaces/tally/pods?labelSelector=job-name={name}")["items"]
            return items and items[0]["status"]["phase"] in ("Succeeded", "Failed") and items[0]["status"]["phase"]

        return eventually(phase, "the observer ends") == "Succeeded", kubectl("logs", f"job/{name}", "-n", "tally").out

    def template(self, **values):
        """Render _pod.tpl as a user's chart does, and return the containers and the volumes."""
        Path("user/templates").mkdir(parents=True, exist_ok=True)
        shutil.copy(CHARTS / "tally-gate/templates/_pod.tpl", "user/templates/_pod.tpl")
        Path("user/Chart.yaml").write_text("{apiVersion: v2, name: user, version: 1.0.0}", encoding="ascii")
        parts = (f'"{one}" (include "tally-gate.{one}" .Values | fromYamlArray)' for one in ("containers", "volumes"))
        Path("user/templates/parts.yaml").write_text("{{ dict " + " ".join(parts) + " | toJson }}", encoding="ascii")
        values = self.values | {"environment": "production"} | values
        Path("user/values.yaml").write_text(json.dumps(values), encoding="utf-8")
        rendered = json.loads(re.search(r"(?m)^\{.*", good("helm", "template", "user").out)[0])
        return rendered["containers"], rendered["volumes"]


# ---- Pods


def mount(name, path, **more):
    return {"name": name, "mountPath": path, **more}


def downloader(folder, volume="model"):
    mounts = [mount("store", "/store", readOnly=True), mount(volume, "/to")]
    command = ["cp", "-r", f"/store/{folder}/.", "/to"]
    return {"name": f"download-{volume}", "image": BUSYBOX, "command": command, "volumeMounts": mounts}


def store():
    return {"name": "store", "hostPath": {"path": str(Path("store").resolve())}}


def pod(name, folder, *, base=None, copy=False):
    """A Pod whose server, which is another user than the gate, reads store/FOLDER and then waits."""
    notes, downloaders, mounts = {}, [], []
    for volume, source, annotation, copy_annotation in (
        ("model", folder, "tally/volume", "tally/copy-from"),
        ("base", base, "tally/base", "tally/base-copy-from"),
    ):
        if source:
            notes |= {annotation: volume} | ({copy_annotation: f"store/{source}"} if copy else {})
            downloaders += [] if copy else [downloader(source, volume)]
            mounts.append(mount(volume, f"/{volume}", readOnly=True))
    server = {
        "name": "server",
        "image": BUSYBOX,
        "command": ["sh", "-c", "trap exit TERM; cat /model/*.safetensors >/dev/null || exit; sleep 9999 & wait"],
        "securityContext": {"runAsUser": 1000, "runAsGroup": 1000},
        "volumeMounts": mounts,
    }
    volumes = [store(), *({"name": one["name"], "emptyDir": {}} for one in mounts)]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "namespace": NAMESPACE, "annotations": notes},
        "spec": {"initContainers": downloaders, "containers": [server], "volumes": volumes},
    }


def with_volume(document, volume, folder, *, named=True):
    """Add a further volume, which an init container fills from store/FOLDER and the server reads."""
    spec = document["spec"]
    spec["initContainers"].insert(0, downloader(folder, volume))
    spec["containers"][0]["volumeMounts"].append(mount(volume, f"/{volume}", readOnly=True))
    spec["volumes"].append({"name": volume, "emptyDir": {}})
    if named:
        document["metadata"]["annotations"]["tally/volume"] += f", {volume}"
    return document


def create(document):
    kubectl("create", "--filename=-", document=document)


def dry_run(document, *options):
    return try_kubectl("create", "--dry-run=server", "--output=json", "--filename=-", *options, document=document)


def status_of(item, container):
    statuses = item["status"].get("initContainerStatuses", []) + item["status"].get("containerStatuses", [])
    return next((status for status in statuses if status["name"] == container), {})


def is_ready(item):
    return any(one["type"] == "Ready" and one["status"] == "True" for one in item["status"].get("conditions", []))


def ready(name):
    return is_ready(get(f"{PODS}/{name}"))


def end_of(item, container):
    """How a container last ended, or {}."""
    status = status_of(item, container)
    return status.get("state", {}).get("terminated") or status.get("lastState", {}).get("terminated", {})


def refusal(name):
    """Wait until a gate of the Pod has refused it, and return how the gate ended."""

    def refused():
        item = get(f"{PODS}/{name}")
        server = status_of(item, "server")
        check(not server or "waiting" in server["state"], f"the server of {name} has started")
        ends = (end_of(item, gate) for gate in ("tally-gate", "tally-gate-2"))
        return next((end for end in ends if end.get("exitCode")), None)

    return eventually(refused, f"the gate refuses {name}")
