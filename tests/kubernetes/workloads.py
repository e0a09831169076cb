"""The warnings that the chart tally-gate gives for workloads, and the list that cluster/list-workloads makes of them.

These steps need the Helm release `gate` as the rollout guide leaves it, with the approved model store/scorer.
"""

import os
import re
import shutil
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from support import SOURCE, Result, check, good, run

import admission
import gate_world as world
from admission import changed
from gate_world import NAMESPACE, create, dry_run, is_ready, pod
from kube import CHARTS, eventually, get, kubectl

Document = dict[str, Any]
VERSIONS = {"ReplicationController": "v1", "Job": "batch/v1", "CronJob": "batch/v1"}
VERSIONS |= dict.fromkeys(("Deployment", "ReplicaSet", "StatefulSet", "DaemonSet"), "apps/v1")
OLDER = "older"  # a namespace whose workloads precede its label


def workload(kind: str, name: str, document: Document, **more: object) -> Document:
    """A workload whose template is the Pod."""
    labels = {"app": name}
    metadata = {"labels": labels | document["metadata"].get("labels", {})}
    metadata["annotations"] = document["metadata"].get("annotations", {})
    spec: Document = {"template": {"metadata": metadata, "spec": document["spec"]}}
    if kind.endswith("Job"):
        spec = changed(spec, "/template/spec/restartPolicy", "Never")
        spec = {"schedule": "0 0 29 2 *", "jobTemplate": {"spec": spec}} if kind == "CronJob" else spec
    else:
        spec["selector"] = labels if kind == "ReplicationController" else {"matchLabels": labels}
    metadata = {"name": name, "namespace": document["metadata"]["namespace"]}
    return {"apiVersion": VERSIONS[kind], "kind": kind, "metadata": metadata, "spec": spec | more}


def upgrade(*values: str) -> None:
    options = (f"--set={value}" for value in values)
    good("helm", "upgrade", "gate", CHARTS / "tally-gate", "--namespace=tally", "--reuse-values", *options)


# ---- warnings


def messages(result: Result) -> set[str]:
    """The beginnings of the chart's warnings. The API server shortens them if there are many."""
    return {text[:60] for text in re.findall(r"with binding 'gate[^']*': (.*)", result.err)}


def under_exec() -> Document:
    """The Pod of the manifest for vLLM, without the variables that the mutating policy adds."""
    text = Path(SOURCE, "cluster/workloads/vllm.yaml").read_text(encoding="utf-8").split("\n---")[-1]
    Path("vllm.yaml").write_text(text.replace("tls+tcp://ledger.tally:7500", os.environ["TALLY_CLUSTER"]), "utf-8")
    deployment = kubectl("create", "--dry-run=client", "--filename=vllm.yaml", "--output=json").json()
    spec = deployment["spec"]["template"]["spec"]
    server = spec["containers"][0]
    server["env"] = [one for one in server["env"] if not re.match("TALLY_(ENFORCEMENT|DIGESTS)", one["name"])]
    return changed(admission.unchecked(), "/spec", spec)


def samples() -> dict[str, Document]:
    """Pods as their authors write them, and a complete Pod with each of the violations."""
    plain = pod("sample", "scorer")
    complete = dry_run(changed(plain, "/spec/automountServiceAccountToken", value=False)).json()
    complete["metadata"] = plain["metadata"]
    complete["spec"]["volumes"].sort(key=lambda volume: volume["name"] == "tally-reader")  # the order of _pod.tpl
    most = pod("sample", "scorer", base="base")
    for number in range(2, 9):
        world.with_volume(most, f"model-{number}", "scorer")
    plugin = admission.unpinned_plugin_pod(SimpleNamespace(values={"cluster": os.environ["TALLY_CLUSTER"]}))
    found = {
        "annotated": plain,
        "complete": complete,
        "copying": pod("sample", "scorer", base="base", copy=True),
        "eight models": most,
        "exempt": changed(admission.unchecked(), "/spec/serviceAccountName", "frontend"),
        "tally exec": under_exec(),
        "tally exec without a copy": changed(under_exec(), "/spec/containers/0/command/3", None),
        "plugin": plugin,
        "plugin with envFrom": changed(plugin, "/spec/containers/0/envFrom", [{"secretRef": {"name": "settings"}}]),
        "a further volume": world.with_volume(pod("sample", "scorer"), "second", "scorer", named=False),
    }
    for number, (path, value, _) in enumerate(admission.VIOLATIONS):
        found[f"{number}: {path}"] = changed(complete, path, value)
    return found


def same_warnings(documents: dict[str, Document]) -> None:
    """Under mode=warn, a workload gets exactly the warnings of its Pod. The kinds take turns."""
    for number, (what, document) in enumerate(documents.items()):
        kind = list(VERSIONS)[number % len(VERSIONS)]
        own, template = dry_run(document), dry_run(workload(kind, "sample", document))
        check(own.status == template.status and "denied" not in own.err, f"{what}: {own.err}{template.err}")
        check(messages(own) == messages(template), f"{what}: the Pod has {own.err}, the {kind} has {template.err}")


def each_kind_warns() -> None:
    """Under mode=deny."""
    for kind in VERSIONS:
        result = dry_run(workload(kind, "forgotten", admission.unchecked()))
        check(result.status == 0 and "must be checked" in result.err, f"{kind}: {result.err}")
        admission.admitted(dry_run(workload(kind, "annotated", pod("", "scorer"))), kind)
    patch = '--patch={"spec": {"template": {"metadata": {"annotations": null}}}}'
    result = kubectl("patch", "deployment/canary", "-n", NAMESPACE, "--dry-run=server", patch)
    check("must be checked" in result.err, f"an update that removes the annotation: {result.err}")
    claiming = changed(pod("", "scorer"), "/spec/volumes/1", None)
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claims = [{"metadata": {"name": "model"}, "spec": claim}]
    result = dry_run(workload("StatefulSet", "claiming", claiming, volumeClaimTemplates=claims))
    check(len(messages(result)) == 1 and "others could change" in result.err, result.err)
    result = dry_run(workload("CronJob", "unlabelled", changed(pod("", "scorer"), "/metadata/namespace", "default")))
    check("lacks the label" in result.err, result.err)


# ---- the list


def listed(*namespaces: str) -> dict[str, str]:
    result = run(f"{SOURCE}/cluster/list-workloads", "--json", *namespaces)
    check(result.status in (0, 1), result.text)
    states = {row["workload"]: row["state"] for row in result.json()["workloads"] if row["namespace"] == OLDER}
    check(result.status == int(not set(states.values()) <= {"gated", "exempt"}), result.text)
    return states


def expect(states: dict[str, str], *namespaces: str) -> None:
    found = listed(*namespaces)
    check(found == states, f"listed: {found.items() - states.items()}; expected: {states.items() - found.items()}")


def older(document: Document, name: str = "") -> Document:
    return changed(changed(document, "/metadata/namespace", OLDER), "/metadata/name", name)


def owned(document: Document, kind: str, name: str) -> Document:
    """The owner's kind is not installed, so the garbage collector leaves the object alone."""
    owner = {"apiVersion": "example.org/v1", "kind": kind, "name": name, "uid": f"uid-{name}", "controller": True}
    return changed(document, "/metadata/ownerReferences", [owner])


def await_ready(*names: str) -> None:
    def are_ready() -> bool:
        items = get(f"/api/v1/namespaces/{OLDER}/pods")["items"]
        ready = [item["metadata"]["name"] for item in items if is_ready(item)]
        return all(any(one.startswith(name) for one in ready) for name in names)

    eventually(are_ready, f"{names} are ready")


def create_older_workloads() -> dict[str, str]:
    """Return the states that they will have once the namespace is covered."""
    kubectl("create", "namespace", OLDER)
    kubectl("create", "serviceaccount", "monitoring", "-n", OLDER)
    eventually(lambda: get(f"/api/v1/namespaces/{OLDER}/serviceaccounts/default"), "the namespace has its account")
    annotated = older(pod("", "scorer"))
    plain = changed(annotated, "/metadata/annotations", {})
    create(older(plain, "bare"))
    create(owned(older(annotated, "worker"), "RayCluster", "ray"))
    create(workload("StatefulSet", "early", annotated))
    create(workload("Deployment", "paused", plain))
    create(workload("Deployment", "idle", annotated, replicas=0))
    create(workload("Deployment", "wrapped", older(under_exec()), replicas=0))
    create(workload("CronJob", "nightly", plain))
    create(workload("Deployment", "agent", changed(plain, "/spec/serviceAccountName", "monitoring"), replicas=0))
    create(workload("Deployment", "broken", changed(annotated, "/spec/serviceAccountName", "absent"), replicas=0))
    create(workload("Job", "done", plain, completions=0))
    await_ready("bare", "worker", "early", "paused")
    # The Deployment's template is then correct, but an evicted Pod would come from the former ReplicaSet.
    patch = '--patch={"spec": {"paused": true, "template": {"metadata": {"annotations": {"tally/volume": "model"}}}}}'
    kubectl("patch", "deployment/paused", "-n", OLDER, patch)
    states = dict.fromkeys(("Pod/bare", "Deployment/paused", "CronJob/nightly"), "refused")
    states |= dict.fromkeys(("RayCluster/ray", "StatefulSet/early"), "ungated")
    states |= dict.fromkeys(("Deployment/idle", "Deployment/wrapped"), "gated")
    return states | {"Deployment/agent": "exempt", "Deployment/broken": "unknown"}


def the_list() -> None:
    """It begins under mode=warn, and ends under mode=deny."""
    states = create_older_workloads()
    upgrade("readerSecret=", f"namespaces.{OLDER}.exempt={{monitoring}}")
    eventually(lambda: "tally-reader" not in dry_run(pod("sample", "scorer")).out, "the policy omits the Secret")
    expect(dict.fromkeys(states, "ungated"))
    kubectl("label", "namespace", OLDER, "tally/environment=production")
    fresh = older(pod("", "scorer"), "fresh")
    eventually(lambda: "--gate" in (found := dry_run(fresh)).out and not found.err, "the namespace is covered")
    with admission.storage_webhook() as document:  # only the Pod gets the model's volume, as with KServe
        create(owned(workload("Deployment", "predictor", older(document)), "InferenceService", "served"))
        create(owned(older(document, "leader"), "LeaderSet", "group"))
        create(fresh)
        await_ready("predictor", "leader", "fresh")
        gated = "InferenceService/served", "LeaderSet/group", "Pod/fresh"
        expect(states | dict.fromkeys(gated, "gated"))

        # A full quota hides nothing, and a gate with former values does not make its successor look refused.
        kubectl("create", "quota", "full", "--hard=pods=1", "-n", OLDER)
        upgrade("mode=deny", "maxAge=2h")
        eventually(lambda: "denied" in dry_run(admission.unchecked()).err, "the policy denies")
        eventually(lambda: "exceeded quota" in dry_run(older(fresh, "further")).err, "the quota is in force")
        expect(states | dict.fromkeys(gated, "outdated"), OLDER)
    kubectl("delete", "validatingadmissionpolicybinding", "gate-running")
    program = f"{SOURCE}/cluster/list-workloads"
    result = eventually(lambda: (found := run(program, NAMESPACE)).status == 2 and found, "the list needs its policy")
    check("upgrade the chart" in result.err and not result.out, result.text)


def other_kinds() -> None:
    each_kind_warns()
    upgrade("readerSecret=reader")  # admission.VIOLATIONS counts its volume
    eventually(lambda: "tally-reader" in dry_run(pod("sample", "scorer")).out, "the policy adds the Secret")
    documents = samples()
    for mutate in "false", "true":
        upgrade("mode=warn", f"mutate={mutate}")
        annotated = documents["annotated"]
        for document in annotated, workload("Deployment", "sample", annotated):
            eventually(lambda d=document, m=mutate: (r := dry_run(d)).status == 0 and bool(r.err) == (m == "false"),
                       "the policies are in force")  # fmt: skip
        same_warnings(documents)
    admission.admitted(dry_run(workload("Deployment", "sample", documents["tally exec"])), "tally exec")
    admission.no_type_warnings()
    shutil.copytree("store/scorer", "store/good")  # the webhook's model
    the_list()
