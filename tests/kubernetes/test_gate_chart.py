#!/usr/bin/env python3
"""Goal: in a labelled namespace no model runs unchecked, and a Pod stops when its model's approval ends.

Method: the chart tally-gate and real Pods in the lab, beside a ledger of three nodes that restricts reading. The times
that the test prints are measurements, and do not decide whether it passes.

test_gate_chart.py [--all]: --all adds an outage, the replacement of a member, and `tally exec`.
"""

import hashlib
import json
import os
import shutil
import sys
import time
from pathlib import Path

import kube  # sets the path of the other imports

# isort: split
from runner import procedures
from runner.installation import ADMINS, tally
from support import check, good

import admission
import gate_world as world
import modes
from gate_world import NAMESPACE, PODS, create, dry_run, end_of, is_ready, pod, ready, refusal, status_of
from kube import eventually, get, kubectl

MAX_AGE_S = 20
NOT_APPROVED, REVOKED = 20, 21


def install(release):
    """A rollout: first warnings, then denials, then the mutating policy."""
    release.upgrade(mode="warn", mutate=False)
    result = eventually(lambda: (found := dry_run(admission.unchecked())).err and found, "the policy warns")
    check(result.status == 0 and "must be checked" in result.err, result.text)
    release.upgrade(mode="deny")
    eventually(lambda: dry_run(admission.unchecked()).status != 0, "the policy denies")
    create(admission.harmless_changes(admission.new_pods(release)))
    several = admission.several_models(release)
    admission.plugin_pods(release)
    admission.trust_file()
    modes.default_values(release)
    release.upgrade(mutate=True)
    eventually(lambda: dry_run(pod("mutated", "good")).status == 0, "the policy mutates")
    admission.admitted(dry_run(several), "two models without the template")
    admission.most_models()
    admission.unchecked_volumes()
    admission.limit_range()
    admission.no_type_warnings()
    kube.require_restricted(release.helm("template").out)
    added = dry_run(pod("mutated", "good", base="base")).json()["spec"]
    spec = {"containers": [added["initContainers"][-2]], "initContainers": [added["initContainers"][-1]]}
    spec["volumes"] = [volume for volume in added["volumes"] if volume["name"] != "store"]
    metadata = {"name": "added", "namespace": "restricted"}
    document = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
    admission.admitted(dry_run(document), "the gate and the watcher at the level restricted")


def only_approved_models_start(_):
    world.approve("withdrawn")
    world.revoke("withdrawn")
    world.model("unregistered")
    for name in "altered", "cached":
        shutil.copytree("store/good", f"store/{name}")
    Path("store/altered/config.json").write_text('{"model_type": "other"}', encoding="ascii")
    Path("store/cached/__pycache__").mkdir()
    Path("store/cached/__pycache__/model.pyc").touch()
    refused = {
        "unregistered": (world.with_volume(pod("unregistered", "good"), "second", "unregistered"), "never registered"),
        "altered": (pod("altered", "altered", copy=True), "never registered"),
        "withdrawn": (pod("withdrawn", "withdrawn"), "revoked"),
        "other-base": (pod("other-base", "good", base="other-base"), "base"),
        "cached": (pod("cached", "cached"), "__pycache__"),
    }
    for document, _ in refused.values():
        create(document)
    copied = world.with_volume(pod("copied", "cached", base="base", copy=True), "second", "good")
    copied["metadata"]["annotations"]["tally/copy-from"] += ","
    create(copied)
    with admission.storage_webhook() as document:
        create(document)
    for name, (_, reason) in refused.items():
        end = refusal(name)
        check(NOT_APPROVED <= end["exitCode"] <= 30 and reason in end["message"], f"{name}: {end}")
    kubectl("delete", "pod", *refused, "-n", NAMESPACE, "--wait=false")
    for name in "correct", "copied", "webhook":
        eventually(lambda name=name: ready(name), f"{name} is ready")
    item = get(f"{PODS}/webhook")
    order = [container["name"] for container in item["spec"]["initContainers"]]
    check(order == ["download-model", "tally-gate", "tally-watcher"], order)
    check(world.root_of("good") in end_of(item, "tally-gate")["message"], "the status does not show the root")
    kubectl("delete", "pod", "correct", "webhook", "-n", NAMESPACE)


def adapters_need_a_base(_):
    world.approve_adapter("lora")
    create(pod("baseless", "lora"))
    create(pod("based", "lora", base="base"))
    create(admission.changed(pod("waived", "lora"), "/metadata/annotations/tally~1any-base", "model"))
    check("--any-base" in refusal("baseless")["message"], "the gate does not say what to give")
    for name in "based", "waived":
        eventually(lambda name=name: ready(name), f"{name} is ready")
    variables = get(f"{PODS}/based")["spec"]["containers"][0]["env"]
    check(variables == [{"name": "TALLY_CHECKED_BASE_DIR", "value": "/base"}], variables)
    kubectl("delete", "pod", "baseless", "based", "waived", "-n", NAMESPACE)


def shared_volume(release):
    """mode=warn admits a Pod whose files others can replace. Its watcher then gives the answer for the new files."""
    world.approve("shared")
    document = pod("shared", "shared")
    document["spec"] |= {"initContainers": [], "volumes": [world.store() | {"name": "model"}]}
    document["spec"]["containers"][0]["volumeMounts"][0]["subPath"] = "shared"
    release.upgrade(mode="warn")
    eventually(lambda: dry_run(document).status == 0, "the policy only warns")
    create(document)
    admission.with_template(release, document, model={"volume": "model", "subPath": "shared"}, shared=True)
    result = dry_run(admission.changed(document, "/metadata/name", "template"))
    check("others could change" in result.err and "fields differ" not in result.err, result.err)
    eventually(lambda: ready("shared"), "the Pod is ready")
    shutil.copy(Path("store/withdrawn", world.WEIGHTS), "store/shared")
    end = eventually(lambda: end_of(get(f"{PODS}/shared"), "tally-watcher"), "the watcher ends")
    check(end["exitCode"] == REVOKED, json.dumps(end))
    kubectl("delete", "pod", "shared", "-n", NAMESPACE)
    release.upgrade(mode="deny")
    eventually(lambda: dry_run(admission.unchecked()).status != 0, "the policy denies")


def kept_digests(release):
    """A gate uses the digests in the chart's values. A wrong entry shows that, because it causes a no."""
    entries = {}
    for name in "kept", "wrong":
        world.approve(name, padding=1 << 20)
        folder = Path(f"digests-{name}").resolve()
        good("env", f"TALLY_DIGESTS={folder}", "tally", "check", "--environment=production", f"store/{name}")
        [entry] = folder.iterdir()
        entries[entry.name] = entry.read_text()
    data = bytearray.fromhex(entries[entry.name])[:-32]
    data[41] ^= 1  # in the behaviour digest
    entries[entry.name] = data.hex() + hashlib.sha256(entry.name.encode() + b"\0" + data).hexdigest()
    release.upgrade(digests=entries)
    eventually(lambda: "TALLY_DIGESTS" in dry_run(pod("kept", "kept")).out, "the policy adds the variable")
    for uses in True, False:
        document = pod("template", "kept")
        containers, volumes = release.template(model={"volume": "model"}, digests=uses)
        document["spec"]["initContainers"] += containers
        document["spec"]["volumes"] += volumes
        result = dry_run(document)
        check(result.status == 0 and ('"/tally/trust"' in json.dumps(containers[0].get("env"))) == uses, result.text)
    create(pod("kept", "kept", copy=True))
    create(pod("wrong", "wrong"))
    check("behaviour digest" in refusal("wrong")["message"], "the gate has another reason")
    eventually(lambda: ready("kept"), "kept is ready")
    admission.no_type_warnings()
    kubectl("delete", "pod", "kept", "wrong", "-n", NAMESPACE)


# ---- the observer, and a revocation


def observed():
    return {entry["manifest_root"] for entry in tally("status --json").json()["serving"] if entry["how"] == "observed"}


def observe(release, *texts):
    succeeded, log = release.observe()
    check(succeeded and all(text in log for text in texts), f"the observer: {log}")
    return log


def deploy(name, document):
    """Create a Deployment and its Service, and return the name of its Pod once that is in the Service."""
    labels, metadata = {"app": name}, {"name": name, "namespace": NAMESPACE}
    template = {"metadata": {"labels": labels, "annotations": document["metadata"]["annotations"]}}
    spec = {"selector": {"matchLabels": labels}, "template": template | {"spec": document["spec"]}}
    create({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec})
    service = {"selector": labels, "ports": [{"port": 8000}]}
    create({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": service})
    return eventually(lambda: in_service(name), f"{name} is in its Service")[0]


def in_service(name):
    path = f"/apis/discovery.k8s.io/v1/namespaces/{NAMESPACE}/endpointslices"
    slices = get(f"{path}?labelSelector=kubernetes.io/service-name={name}")["items"]
    endpoints = [endpoint for one in slices for endpoint in one["endpoints"] or []]
    return [endpoint["targetRef"]["name"] for endpoint in endpoints if endpoint["conditions"]["ready"]]


def revocation(release):
    world.approve("doomed")
    document = world.with_volume(pod("", "good"), "second", "doomed")
    name, good, doomed = deploy("doomed", document), world.root_of("good"), world.root_of("doomed")
    observe(release)
    check(observed() == {good, doomed}, f"observed: {observed()}")
    log = tally("log --fresh --json").out
    check(observe(release) == "" and tally("log --fresh --json").out == log, "a run without changes has recorded")

    world.revoke("doomed")
    began = time.monotonic()
    eventually(lambda: not in_service("doomed"), "the Pod leaves its Service")
    print(f"The Pod left its Service {time.monotonic() - began:.1f} s after the revocation.")
    with world.silent(release.system):
        since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())

        def gave_up():
            item = get(f"{PODS}/{name}")
            check(not is_ready(item), "the revoked Pod is ready again")
            return end_of(item, "tally-watcher-2").get("startedAt", "") > since

        eventually(gave_up, "a restarted watcher gives up")
    admission.updates(name)

    began = time.monotonic()
    observe(release, f"deleted the Pod {NAMESPACE}/{name}", "revoked")
    eventually(lambda: get(f"{PODS}/{name}") is None, "the Pod has ended")
    print(f"The Pod had ended {time.monotonic() - began:.1f} s after the observer was started.")
    [replacement] = eventually(lambda: get(f"{PODS}?labelSelector=app=doomed")["items"], "a replacement")
    check(refusal(replacement["metadata"]["name"])["exitCode"] == REVOKED, "the replacement has another refusal")
    observe(release, f"recorded the stop of {doomed}")
    check(observed() == {good} and ready("copied"), f"observed: {observed()}")
    kubectl("delete", "deployment", "doomed", "-n", NAMESPACE, "--wait=false")


# ---- the steps of --all


def outage(release):
    release.upgrade(maxAge=f"{MAX_AGE_S}s")
    document = pod("impatient", "good")
    eventually(lambda: f"--max-age={MAX_AGE_S}s" in dry_run(document).out, "the new age is in force")
    create(document)
    eventually(lambda: ready("impatient"), "the Pod is ready")
    with world.silent(release.system):
        began = time.monotonic()
        eventually(lambda: not ready("impatient"), "the Pod becomes unready")
        check(time.monotonic() - began > MAX_AGE_S / 2, "the Pod became unready long before its maximum age")
        succeeded, log = release.observe()
        check(not succeeded and "deleted" not in log, f"the observer during the outage: {log}")
        check(ready("copied") and not ready("impatient"), "the maximum age does not decide")
    eventually(lambda: ready("impatient"), "the Pod recovers")
    check(status_of(get(f"{PODS}/impatient"), "server")["restartCount"] == 0, "the server was restarted")


def member_replacement(release):
    """The Pod `impatient` would soon become unready if its watch were interrupted."""
    system = release.system

    def restarts():
        items = [get(f"{PODS}/{name}") for name in ("impatient", "copied")]
        check(all(map(is_ready, items)), "a Pod is not ready")
        return [status_of(item, "tally-watcher")["restartCount"] for item in items]

    before, old = restarts(), next(iter(system.nodes))
    procedures.join(system)
    tally(f"cluster remove {old} {ADMINS}")
    del system.nodes[old]
    system.stop(old)
    os.environ["TALLY_CLUSTER"] = ",".join(system.urls())
    system.wait_for_voters()
    tally("trust update --trust=ledger.trust")
    previous, image = release.values["image"], kube.load_image("newer", shell=True)
    earlier = admission.with_template(release, pod("earlier", "good"), model={"volume": "model"})
    release.upgrade(cluster=os.environ["TALLY_CLUSTER"], image=image, previousImage=previous, mutate=False)
    stored = get(f"/api/v1/namespaces/{NAMESPACE}/configmaps/tally-trust")["data"]["ledger.trust"]
    check(stored == Path("ledger.trust").read_text(encoding="utf-8"), "the upgrade kept the trust file")
    began = time.monotonic()
    eventually(lambda: check(restarts() == before, "a watcher has ended") or time.monotonic() - began > MAX_AGE_S + 10,
               "the maximum age passes")  # fmt: skip
    admission.denied(dry_run(earlier), "tally-gate.command", "a template with the former nodes")
    create(admission.with_template(release, pod("later", "good"), model={"volume": "model"}, image=previous))
    eventually(lambda: ready("later"), "a Pod with the previous image starts")
    admission.updates("copied")


def under_exec(release):
    """docs/reference/kubernetes.md, "End the process at once"."""
    world.approve("wrapped")
    document = admission.with_template(release, pod("", "wrapped"), model={"volume": "model"})
    server = document["spec"]["containers"][0]
    options = "--environment=production", f"--cluster={release.values['cluster']}", "--trust=/tally/trust/ledger.trust"
    server["command"] = ["tally", "exec", *options, "/model", "--", *server["command"]]
    server["env"] = [{"name": "TALLY_CERT", "value": "/tally/reader/reader.pem"}]
    server["image"] = release.values["image"]
    server["volumeMounts"] += [world.mount(f"tally-{name}", f"/tally/{name}") for name in ("trust", "reader")]
    document["spec"]["securityContext"] = {"fsGroup": 1000}
    name = deploy("wrapped", document)
    eventually(lambda: "yes" in kubectl("logs", name, "-c", "server", "-n", NAMESPACE).out, "the server has started")
    world.revoke("wrapped")
    began = time.monotonic()
    end = eventually(lambda: end_of(get(f"{PODS}/{name}"), "server"), "the server ends")
    print(f"Under tally exec, the server's end showed {time.monotonic() - began:.1f} s after the revocation.")
    check(end["exitCode"] == REVOKED, json.dumps(end))
    kubectl("delete", "deployment/wrapped", f"pod/{name}", "-n", NAMESPACE, "--ignore-not-found")


def main():
    check(sys.argv[1:] in ([], ["--all"]), __doc__)
    kube.enter_lab()
    steps = [install, only_approved_models_start, adapters_need_a_base, shared_volume, kept_digests, revocation]
    steps += [outage, member_replacement, under_exec] if sys.argv[1:] else []
    with world.ledger() as system:
        world.approve("good")
        release = world.Release()
        release.system = system
        for step in *steps, modes.choice_of_mode, modes.modes:
            began = time.monotonic()
            step(release)
            print(f"{step.__name__}: passed in {time.monotonic() - began:.0f} s")


if __name__ == "__main__":
    main()
