#!/usr/bin/env python3
"""Goal: docs/guides/kubernetes-enforcement.md leads to `deny` and `enforce` without an outage, and the operator is told
of every workload that would have one.

Method: the guide's commands run as they are written, in the lab and against a sandbox, from a namespace with three
Deployments and no chart. After each change, every Pod is deleted, and all must return. workloads.py then tries other
kinds of workloads.
"""

import os
import re
from pathlib import Path

import kube  # sets the path of the other imports

# isort: split
from runner.http_api import sandbox
from runner.pages import Step, local_shell, steps_of
from support import SOURCE, check

import admission
import gate_world as world
import workloads
from admission import changed
from gate_world import NAMESPACE, PODS, create, dry_run, end_of, is_ready, pod, record
from kube import eventually, get, kubectl

GUIDE = Path(SOURCE, "docs/guides/kubernetes-enforcement.md")
REPLICAS = {"scorer": 2, "canary": 1, "frontend": 1}
CHANGE = re.compile(r"helm upgrade|kubectl (label|patch(?!.*--dry-run))")


def register_models() -> None:
    """The version 1 is approved, and the version 2 waits for its approval."""
    for version, name in (1, "scorer"), (2, "canary"):
        record("alice", f"register --model=scorer --version={version} --base=base/tiny-llama {world.model(name)}")
        record("alice", f"request --version=scorer/{version} --environment=production")
    record("bob", "approve --version=scorer/1")
    record("carol", "promote --version=scorer/1 --environment=production")


def create_deployments() -> None:
    kubectl("create", "namespace", NAMESPACE)
    kubectl("create", "serviceaccount", "frontend", "-n", NAMESPACE)
    canary = changed(pod("", "canary"), "/metadata/annotations", {})
    scorer, frontend = changed(canary, "/spec/initContainers", []), changed(canary, "/spec/initContainers", [])
    scorer["spec"]["volumes"] = [world.store() | {"name": "shared"}]
    scorer["spec"]["containers"][0]["volumeMounts"] = [world.mount("shared", "/model", subPath="scorer", readOnly=True)]
    frontend["spec"] |= {"serviceAccountName": "frontend", "volumes": []}
    frontend["spec"]["containers"][0] |= {"command": ["sh", "-c", "trap exit TERM; sleep 9999 & wait"]}
    del frontend["spec"]["containers"][0]["volumeMounts"]
    for name, document in ("scorer", scorer), ("canary", canary), ("frontend", frontend):
        create(workloads.workload("Deployment", name, document, replicas=REPLICAS[name]))
    await_pods()


def await_pods() -> list[workloads.Document]:
    """Wait until each Deployment has just its replicas, and all are ready."""

    def returned() -> list[workloads.Document]:
        items = get(PODS)["items"]
        names = sorted(item["metadata"]["labels"]["app"] for item in items)
        wanted = sorted(name for name, count in REPLICAS.items() for _ in range(count))
        return items if names == wanted and all(map(is_ready, items)) else []

    return eventually(returned, "every Pod has returned")


def await_policies(step: Step) -> None:
    """A reader needs longer for the next command than the API server needs to load a change."""
    ungated = admission.unchecked()
    if step.command.startswith("kubectl label"):
        eventually(lambda: "must be checked" in dry_run(ungated).err, "the policy warns")
    elif "exempt=" in step.command:
        eventually(lambda: not dry_run(changed(ungated, "/spec/serviceAccountName", "frontend")).err, "the exemption")
    elif "mode=deny" in step.command:
        eventually(lambda: dry_run(ungated).status != 0, "the policy denies")


def follow_guide() -> None:
    with local_shell(".") as shell:
        for step in steps_of(GUIDE):
            if step.program == "cluster/list-workloads":
                await_pods()
            shell.follow(step)
            if CHANGE.match(step.command):
                await_policies(step)
                kubectl("delete", "pods", "--all", "-n", NAMESPACE)
                kubectl("rollout", "status", "deployment", "-n", NAMESPACE, "--timeout=2m")
                await_pods()
    mode = get(f"/api/v1/namespaces/{NAMESPACE}/configmaps/tally-trust")["data"]["enforcement"]
    check(mode == "enforce\n" and dry_run(admission.unchecked()).status != 0, "the guide ends before deny and enforce")
    ends = [end_of(item, "tally-gate") for item in await_pods() if item["metadata"]["labels"]["app"] != "frontend"]
    check(all(end["exitCode"] == 0 and "tolerated" not in end["message"] for end in ends), ends)


def main() -> None:
    kube.enter_lab()
    with sandbox():
        os.environ["IMAGE"], os.environ["OBSERVER_IMAGE"] = world.load_images()
        Path("cluster").symlink_to(f"{SOURCE}/cluster")
        register_models()
        create_deployments()
        follow_guide()
        workloads.other_kinds()


if __name__ == "__main__":
    main()
