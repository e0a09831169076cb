"""The enforcement modes of the chart tally-gate: who may choose one, and what Pods then do.

Each mode has a namespace, so that one revocation and one outage test all three.
"""

import json
import re
import time
import urllib.request
from typing import Any

from support import Result, check, run

import admission
import gate_world as world
from admission import GATE, SERVER_MOUNTS, WATCHER, admitted, changed, denied, unpinned_plugin_pod, with_template
from gate_world import Release, create, dry_run, end_of, is_ready, mount, pod, status_of
from kube import eventually, get, kubectl, try_kubectl

ENFORCE, FAIL_OPEN, REPORT = NAMESPACES = world.NAMESPACE, "fail-open", "report"
MODE = {"name": "TALLY_ENFORCEMENT", "value": "enforce"}
FILE = {"name": "TALLY_ENFORCEMENT_FILE", "value": "/tally/trust/enforcement"}
CACHE = [{"name": "TALLY_CACHE", "value": "/cache"}, {"name": "TALLY_MAX_AGE", "value": "1h"}]
TILES = ["http://127.0.0.1:7900", "http://127.0.0.2:7900"]
SERVER, ENV_FROM = "/spec/containers/0", [{"secretRef": {"name": "settings"}}]
EMERGENCY, PORT = "fail-open until 2099-01-01T00:00:00Z", 7880
Document = dict[str, Any]


def warned(result: Result, reason: str) -> None:
    check(result.status == 0 and reason in result.err, f"expected the warning '{reason}', got: {result.err}")


def switch(namespace: str, text: str, *options: str) -> Result:
    """docs/guides/kubernetes-enforcement.md, "The emergency switch"."""
    patch = json.dumps({"data": {"enforcement": text}})
    return try_kubectl("patch", "configmap", "tally-trust", "-n", namespace, f"--patch={patch}", *options)


# ---- admission


def fixed_mode_pod(release: Release) -> Document:
    """A Pod whose gates lack the options for modes. It is the largest one, which must stay within the cost limits."""
    document, base = pod("fixed", "good", base="base"), {"volume": "base"}
    more = [{"model": {"volume": f"model-{number}"}, "base": base} for number in range(2, 9)]
    for inputs in more:
        world.with_volume(document, inputs["model"]["volume"], "good")
    text = json.dumps(with_template(release, document, model={"volume": "model"}, base=base, more=more))
    return admission.with_agent(json.loads(re.sub(r', "--(gate|enforcement[^"]*)"', "", text)))


def default_values(release: Release) -> None:
    """Without a mode in the values and without the mutating policy, gates still have the emergency switch."""
    warned(dry_run(fixed_mode_pod(release)), "always enforces")
    unpinned = changed(unpinned_plugin_pod(release), f"{SERVER}/envFrom", ENV_FROM)
    denied(dry_run(unpinned), "envFrom could choose", "envFrom without the variables")
    added = "enforcement", "temporaryEnforcement", "tileServers", "monitoring", "observer.observeTolerated"
    rendered = release.helm("template", *(f"--set={name}=null" for name in added)).out
    check(rendered == release.helm("template").out, "the chart needs a default that --reuse-values would omit")
    containers, _ = release.template(model={"volume": "model"})
    check(containers == release.template(model={"volume": "model"}, followNamespace=True)[0], containers)
    refusal = run("helm", "template", "user", "--set=followNamespace=false")
    check(refusal.status != 0 and "remove the value" in refusal.err, refusal.text)


def gates_cannot_choose(release: Release) -> None:
    correct = with_template(release, pod("following", "good"), model={"volume": "model"}, metricsPort=PORT)
    admitted(dry_run(correct), "the template with modes, metrics and tile servers")
    for path, value, reason in (
        (f"{GATE}/command", lambda old: [*old, "--enforcement=report"], "tally-gate.command"),
        (f"{WATCHER}/command", lambda old: [*old, "--enforcement-file=/opt/agent/mode"], "tally-watcher.command"),
        (f"{WATCHER}/startupProbe/exec/command", lambda old: [*old, "--enforcement=report"], "startupProbe"),
        (f"{WATCHER}/readinessProbe/failureThreshold", 999, "readinessProbe"),
        (f"{WATCHER}/readinessProbe", {"tcpSocket": {"port": PORT}}, "readinessProbe"),
        (f"{WATCHER}/env", [MODE | {"value": "report"}], "tally-watcher.env"),
        (f"{WATCHER}/env/0/value", "http://127.0.0.3:7900", "tally-watcher.env"),
        (f"{WATCHER}/volumeMounts/2/subPath", "..data", "tally-watcher.volumeMounts"),
        ("/spec/volumes/3/configMap/items", [{"key": "ledger.trust", "path": "ledger.trust"}], "tally-gate.volumes"),
        (f"{SERVER}/env", [FILE], "may not choose"),
    ):
        denied(dry_run(changed(correct, path, value)), reason, path)


def plugins_cannot_choose(release: Release) -> None:
    unpinned, env = unpinned_plugin_pod(release), f"{SERVER}/env"
    warned(result := dry_run(unpinned), "may not follow")
    warned(result, "without a cache")
    correct = changed(changed(unpinned, env, lambda old: [MODE, FILE, *CACHE, *old]), f"{SERVER}/envFrom", ENV_FROM)
    admitted(dry_run(correct), "a plugin that follows its namespace")
    indirect = {"name": MODE["name"], "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}
    for path, value, reason in (
        (env, lambda old: [*old, MODE | {"value": "report"}], "may not choose"),
        (f"{env}/0", indirect, "may not choose"),
        (f"{env}/1/value", "/model/mode", "may not choose"),
        (f"{env}/0", None, "envFrom could choose"),
        (f"{env}/1", None, "envFrom could choose"),
        (f"{SERVER_MOUNTS}/0/subPath", "..data", "must be checked"),
        (SERVER_MOUNTS, lambda old: [*old, mount("store", FILE["value"], subPath="mode")], "must be checked"),
        ("/spec/volumes/2/configMap/items", [{"key": "ledger.trust", "path": "ledger.trust"}], "must be checked"),
    ):
        denied(dry_run(changed(correct, path, value)), reason, path)


def protected_file() -> None:
    denied(switch(ENFORCE, "report", "--as=team"), "or the enforcement mode", "a team's own mode")
    for text in "", "reprot", "report\nenforce", "report until 2099-02-30T00:00:00Z", "report until 2099-01-01T00:00":
        denied(switch(ENFORCE, text), "needs a line MODE", repr(text))
    kubectl("create", "rolebinding", "team", "--clusterrole=edit", "--user=team", "-n", "unlisted")
    own = "create", "configmap", "tally-trust", "--as=team", "-n", "unlisted", "--dry-run=server"
    eventually(lambda: try_kubectl(*own).status == 0, "the team has its role")
    denied(try_kubectl(*own, "--from-literal=enforcement=report"), "or the enforcement mode", "an unlisted namespace")


def mutations(release: Release) -> None:
    """The release has mode=warn, which admits Pods in a namespace that it does not list."""
    document = changed(pod("mutated", "good"), "/metadata/namespace", "unlisted")
    result = eventually(lambda: "tally-watcher" in (found := dry_run(document)).out and found, "the policy mutates")
    check("--gate" not in result.out, "a Pod follows the ConfigMap of an unlisted namespace")
    result = dry_run(changed(unpinned_plugin_pod(release), f"{SERVER}/envFrom", ENV_FROM))
    tiles = {"name": "TALLY_TILE_SERVERS", "value": ",".join(TILES)}
    check(result.json()["spec"]["containers"][0]["env"][-3:] == [MODE, FILE, tiles], result.text)
    document = changed(world.with_volume(pod("two", "good"), "second", "good"), "/metadata/namespace", "pod-network")
    for host_network, ports in (False, [("tally-metrics", 7780), ("tally-metrics-2", 7781)]), (True, []):
        admitted(result := dry_run(changed(document, "/spec/hostNetwork", host_network)), "two watchers")
        own = result.json()["spec"]["initContainers"][2:]
        check([(port["name"], port["containerPort"]) for c in own for port in c.get("ports", [])] == ports, own)
        check(all(tiles in container["env"] for container in own), own)
    admission.most_models()


def choice_of_mode(release: Release) -> None:
    check("--gate" in dry_run(pod("mutated", "good")).out, "without a mode in the values, a gate has no switch")
    for name in FAIL_OPEN, REPORT, "unlisted", "pod-network":
        labels = {"tally/environment": "production"}
        labels |= {"pod-security.kubernetes.io/enforce": "privileged"} if name == "pod-network" else {}
        create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": labels}})
    release.values["namespaces"] |= {FAIL_OPEN: {}, REPORT: {"enforcement": "report"}, "pod-network": {}}
    release.values["namespaces"][ENFORCE]["enforcement"] = "enforce"
    for end, wins in ("2020-01-01T00:00:00Z", False), ("2099-01-01T00:00:00-01:00", True):
        own = f"--set=namespaces.{ENFORCE}.temporaryEnforcement=report until {end}"
        rendered = release.helm("template", own, f"--set=temporaryEnforcement={EMERGENCY}").out
        check((end in rendered) == wins, f"the later end must count, with {end}")
    release.upgrade(enforcement="fail-open", temporaryEnforcement=EMERGENCY, tileServers=TILES, mutate=False)
    for name, lines in (ENFORCE, ["enforce", EMERGENCY]), (FAIL_OPEN, ["fail-open", EMERGENCY]), (REPORT, ["report"]):
        text = get(f"/api/v1/namespaces/{name}/configmaps/tally-trust")["data"]["enforcement"]
        check(text.splitlines() == lines, f"{name}: {text}")
    tiled = with_template(release, pod("tiled", "good"), model={"volume": "model"})
    eventually(lambda: dry_run(tiled).status == 0 and dry_run(pod("bare", "good")).status, "the policies are in force")
    denied(dry_run(changed(admission.unchecked(), "/metadata/namespace", REPORT)), "must be checked", "no gate")
    gates_cannot_choose(release)
    plugins_cannot_choose(release)
    protected_file()
    release.upgrade(mode="warn", mutate=True, monitoring={"enabled": True})
    mutations(release)
    admission.no_type_warnings()
    monitor = release.helm("template", "--set=monitoring.podMonitor=true", "--show-only=templates/monitoring.yaml").out
    check("port: tally-metrics\n" in monitor and "port: tally-metrics-8\n" in monitor, monitor)


# ---- running Pods


def start(namespace: str, name: str, folder: str, port: object = "off") -> None:
    document = changed(pod(name, folder, copy=True), "/metadata/namespace", namespace)
    create(changed(document, "/metadata/annotations/tally~1metrics-port", str(port)))


def item(namespace: str, name: str) -> Document:
    return get(f"/api/v1/namespaces/{namespace}/pods/{name}")


def await_pods(name: str, *namespaces: str, ready: bool = True) -> None:
    for namespace in namespaces:
        what = f"{namespace}/{name} is {'ready' if ready else 'unready'}"
        eventually(lambda namespace=namespace: is_ready(item(namespace, name)) == ready, what, 240)


def await_metrics(*lines: str) -> None:
    def has_lines() -> bool:
        with urllib.request.urlopen(f"http://127.0.0.1:{PORT}/metrics", timeout=30) as response:
            return set(lines) <= set(response.read().decode().splitlines())

    eventually(has_lines, f"the watcher exports {lines}")


def yes_and_no() -> None:
    for namespace in NAMESPACES:
        start(namespace, "approved", "good")
        start(namespace, "stopped", "stopped", PORT if namespace == REPORT else "off")
    start(REPORT, "unknown", "unknown")
    await_pods("approved", *NAMESPACES)
    await_pods("stopped", *NAMESPACES)
    await_pods("unknown", REPORT)
    log = kubectl("logs", "unknown", "-c", "tally-gate", "-n", REPORT).out
    check("tolerated under report, without a yes" in log, log)
    await_metrics('tally_gate_enforcement{mode="report"} 1', 'tally_gate_action{action="run"} 1')
    world.revoke("stopped")
    await_pods("stopped", ENFORCE, FAIL_OPEN, ready=False)
    await_metrics('tally_gate_answer{answer="no",reason="revoked"} 1', 'tally_gate_action{action="tolerate"} 1')


def outage_and_switch() -> None:
    since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    for namespace in NAMESPACES:
        start(namespace, "new", "good")
    check(world.refusal("new")["exitCode"] == 10, "under enforce, a new Pod has another refusal")
    await_pods("approved", ENFORCE, ready=False)
    admitted(switch(ENFORCE, f"enforce\n{EMERGENCY}\n"), "the emergency switch")
    await_pods("new", *NAMESPACES)
    await_pods("approved", *NAMESPACES)

    def blocks_again() -> bool:
        check(not any(is_ready(item(name, "stopped")) for name in (ENFORCE, FAIL_OPEN)), "a revoked Pod is ready")
        end = end_of(item(FAIL_OPEN, "stopped"), "tally-watcher")
        return end["startedAt"] > since and end["exitCode"] == 21

    eventually(blocks_again, "a restarted watcher remembers the no")


def from_report_to_enforce(release: Release) -> None:
    succeeded, log = release.observe()
    expected = [f"deleted the Pod {namespace}/stopped" for namespace in (ENFORCE, FAIL_OPEN)]
    expected += [f"tolerated the Pod {REPORT}/{name}" for name in ("stopped", "unknown")]
    check(succeeded and all(text in log for text in expected) and log.count("deleted") == 2, log)
    check(world.root_of("unknown") in run("tally", "status", "--json").out, "the tolerated model is not observed")
    for name in "approved", "stopped", "unknown", "new":
        check(status_of(item(REPORT, name), "tally-watcher")["restartCount"] == 0, f"{name} was interrupted")
    release.values["namespaces"][REPORT]["enforcement"] = "enforce"
    release.upgrade("--force-conflicts")
    await_pods("unknown", REPORT, ready=False)
    await_pods("stopped", REPORT, ready=False)
    await_pods("approved", REPORT)


def modes(release: Release) -> None:
    world.approve("stopped")
    world.model("unknown")
    world.add_endpoint(REPORT)
    for name in FAIL_OPEN, REPORT:
        kubectl("create", "secret", "generic", "reader", "-n", name, f"--from-file=reader.pem={ENFORCE}.pem")
    release.values["namespaces"][REPORT]["endpoint"] = REPORT
    release.values["observer"]["observeTolerated"] = True
    release.upgrade(mode="deny", temporaryEnforcement="", maxAge="15s")
    eventually(lambda: "--max-age=15s" in (found := dry_run(pod("new", "good"))).out and not found.err, "the new age")
    yes_and_no()
    with world.silent(release.system):
        outage_and_switch()
        check(status_of(item(FAIL_OPEN, "approved"), "tally-watcher")["restartCount"] == 0, "fail-open has blocked")
    from_report_to_enforce(release)
