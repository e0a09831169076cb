#!/usr/bin/env python3
"""The chart `tally` and cluster/kubernetes.yaml, with a real API server, scheduler and kubelet.

The lab has only the host network and no DNS. The lab's /etc/hosts therefore gives each node's name an address of its
own, and an admission policy moves the node's listeners and probes to that address. Values set the server's port and
smaller resource requests. The Services and the network policy are created, but carry no traffic.
"""

import json
import os
import ssl
import urllib.request
from pathlib import Path

import kube
from kube import eventually, get, kubectl

# isort: split
from support import check, good, run

CHART, MANIFEST = kube.CHARTS / "tally", kube.CHARTS.parent / "kubernetes.yaml"
NAMESPACE = "audit"  # not the manifest's, because the chart must work in any namespace
SERVER = "https://tally.acme.example:8443/"
ADDRESS = "127.2.0.1"  # a node's number is appended
ADMINS = ("--key=alice", "--with=bob")
# The character at index 5 of "node-0" and "node-0.yaml" is the node's number.
ADDRESS_PATCHES = f"""
request.kind.kind == 'ConfigMap'
  ? dyn(object).data.map(file, JSONPatch{{op: 'replace', path: '/data/' + file,
      value: dyn(object).data[file].replace('0.0.0.0', '{ADDRESS}' + file.charAt(5))}})
  : ['startupProbe', 'livenessProbe', 'readinessProbe'].map(probe, JSONPatch{{op: 'add',
      path: '/spec/containers/0/' + probe + '/httpGet/host', value: '{ADDRESS}' + object.metadata.name.charAt(5)}})
    + ['startupProbe', 'livenessProbe', 'readinessProbe'].map(probe, JSONPatch{{op: 'replace',
      path: '/spec/containers/0/' + probe + '/httpGet/port', value: 7600}})
    + [JSONPatch{{op: 'remove', path: '/spec/containers/0/ports'}}]
"""


def here(*words):
    return kubectl(f"--namespace={NAMESPACE}", *words)


def listed(kind, namespace=NAMESPACE):
    return {item["metadata"]["name"]: item for item in get(f"/api/v1/namespaces/{namespace}/{kind}")["items"]}


def create(*items):
    kubectl("create", "--filename=-", document={"apiVersion": "v1", "kind": "List", "items": items})


def parse(text):
    """The objects of a YAML text, by kind and name."""
    Path("parse.yaml").write_text(text, encoding="utf-8")
    unchanged = ("patch", "--local", "--type=merge", "--patch={}", "--filename=parse.yaml")
    lines = kubectl(*unchanged, "-o=jsonpath={@}{'\\n'}").out
    return {(item["kind"], item["metadata"]["name"]): item for item in map(json.loads, lines.splitlines())}


def render(*options):
    return run("helm", "template", "tally", CHART, "--namespace=tally", "--set=image=tally", *options)


def helm(command, *options):
    result = good("helm", command, "tally", CHART, f"--namespace={NAMESPACE}", "--values=values.json", *options)
    check("warning" not in result.err.lower(), result.err)


def provide_volumes(namespace, claims):
    """A local volume for each claim, in the folder NAMESPACE/CLAIM."""
    machine = {"key": "kubernetes.io/hostname", "operator": "In", "values": ["lab"]}
    volumes = []
    for claim in claims:
        folder = Path(namespace, claim).resolve()
        folder.mkdir(parents=True)
        spec = {
            "capacity": {"storage": "20Gi"},
            "accessModes": ["ReadWriteOncePod" if claim.startswith("data-") else "ReadWriteOnce"],
            "claimRef": {"namespace": namespace, "name": claim},
            "local": {"path": str(folder)},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [machine]}]}},
        }
        name = f"{namespace}-{claim}"
        volumes.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec})
    create(*volumes)


def provide_addresses():
    names = "".join(f"{ADDRESS}{n} node-{n}.nodes.{NAMESPACE}\n" for n in range(4)) + "192.0.2.1 tally.acme.example\n"
    Path("hosts").write_text(Path("/etc/hosts").read_text(encoding="utf-8") + names, encoding="utf-8")
    good("mount", "--bind", "hosts", "/etc/hosts")  # in the lab's mount namespace; the kubelet copies it into each Pod
    rule = {"apiGroups": [""], "apiVersions": ["v1"]}
    constraints = {
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": NAMESPACE}},
        "resourceRules": [
            {**rule, "operations": ["CREATE", "UPDATE"], "resources": ["configmaps"]},
            {**rule, "operations": ["CREATE"], "resources": ["pods"]},
        ],
    }
    spec = {
        "reinvocationPolicy": "Never",
        "matchConstraints": constraints,
        "matchConditions": [{"name": "nodes", "expression": "object.metadata.?name.orValue('').startsWith('node')"}],
        "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": ADDRESS_PATCHES}}],
    }
    common = {"apiVersion": "admissionregistration.k8s.io/v1beta1", "metadata": {"name": "node-addresses"}}
    create(
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}},
        {**common, "kind": "MutatingAdmissionPolicy", "spec": spec},
        {**common, "kind": "MutatingAdmissionPolicyBinding", "spec": {"policyName": "node-addresses"}},
    )
    trial = ("create", "configmap", "nodes", "--from-literal=node-0=0.0.0.0", "--dry-run=server", "-o=json")
    eventually(lambda: ADDRESS in here(*trial).out, "the policy for addresses applies")


def the_chart_matches_the_manifest():
    """What the other tests show for the chart therefore holds for the manifest, and the reverse."""
    rendered, manifest = render().out, MANIFEST.read_text(encoding="utf-8")
    ours, theirs = parse(rendered), parse(manifest)
    del theirs["Namespace", "tally"]
    theirs["Service", "server"]["spec"]["type"] = "ClusterIP"
    check(ours.keys() == theirs.keys(), f"only one has {ours.keys() ^ theirs.keys()}")
    for key, item in ours.items():
        check({**item, "metadata": None} == {**theirs[key], "metadata": None}, f"they differ:\n{item}\n{theirs[key]}")
    kube.require_restricted(rendered)
    kube.require_restricted(manifest.replace(", namespace: tally}", "}"))


def values_are_checked_and_applied():
    for value, message in [
        ("image=", "set the value image"),
        ("nodes.replica=5", "replica"),
        ("nodes.replicas=0", "minimum"),
        ("nodes.settings.data=/tmp", "remove it from nodes.settings"),
    ]:
        result = render(f"--set={value}")
        check(result.status != 0 and message in result.err, f"{value}: {result.text}")
    objects = parse(render("--set=monitoring.enabled=true,nodeSelector.pool=audit,backup.storage.class=remote").out)
    alerts = (kube.CHARTS.parent / "alerts.yaml").read_text(encoding="utf-8")
    expected = parse("apiVersion: example/v1\nkind: Alerts\nmetadata: {name: all}\n" + alerts)["Alerts", "all"]
    check(objects["PrometheusRule", "tally"]["spec"] == {"groups": expected["groups"]}, "the rules are not alerts.yaml")
    for job, workload in [("tally", ("StatefulSet", "node")), ("server", ("Deployment", "server"))]:
        pod = objects[workload]["spec"]["template"]
        monitor = objects["PodMonitor", pod["metadata"]["labels"]["app"]]["spec"]
        (endpoint,) = monitor["podMetricsEndpoints"]
        check(monitor["selector"]["matchLabels"] == pod["metadata"]["labels"], monitor)
        check(endpoint["port"] in [port["name"] for port in pod["spec"]["containers"][0]["ports"]], monitor)
        check(endpoint["relabelings"][0]["replacement"].startswith(job), monitor)
        check(pod["spec"]["nodeSelector"] == {"pool": "audit"}, pod)
    check(objects["PersistentVolumeClaim", "snapshot"]["spec"]["storageClassName"] == "remote", "the class is ignored")


def the_passphrase_reaches_both_containers():
    pod = parse(render("--set=nodes.passphraseSecret=keys").out)["StatefulSet", "node"]["spec"]["template"]["spec"]
    (volume,) = [each for each in pod["volumes"] if each.get("secret", {}).get("secretName") == "keys"]
    (item,) = volume["secret"]["items"]
    check(volume["secret"]["defaultMode"] & 0o007 == 0, "a node refuses a passphrase that anyone can read")
    for container in *pod["initContainers"], *pod["containers"]:
        (folder,) = [each["mountPath"] for each in container["volumeMounts"] if each["name"] == volume["name"]]
        check({"name": "TALLY_PASSPHRASE_FILE", "value": f"{folder}/{item['path']}"} in container["env"], container)
    check('--out="$NODE.key" --passphrase' in pod["initContainers"][0]["args"][0], "a new key is not encrypted")


def one_machine_gets_one_node_of_the_manifest(image):
    provide_volumes("tally", [f"data-node-{n}" for n in range(3)])
    text = MANIFEST.read_text(encoding="utf-8").replace("image tally\n", f"image {image}\n")
    Path("manifest.yaml").write_text(text.replace("image: tally\n", f"image: {image}\n"), encoding="utf-8")
    check("Warning" not in kubectl("apply", "--filename=manifest.yaml").err, "the manifest causes a warning")

    def decisions():
        pods = [pod for name, pod in listed("pods", "tally").items() if name.startswith("node-")]
        placed = sum("nodeName" in pod["spec"] for pod in pods)
        refused = sum("anti-affinity" in json.dumps(pod["status"]) for pod in pods)
        return placed + refused == 3 and (placed, refused)

    placed, _ = eventually(decisions, "the scheduler places or refuses each node")
    check(placed == 1, f"the scheduler put {placed} nodes on one machine")
    kubectl("delete", "--namespace=tally", "statefulsets,deployments,cronjobs", "--all")
    kubectl("delete", "--namespace=tally", "pods", "--all", "--force")  # they cannot end without a Pod network


def in_node(number, *words):
    return kube.try_kubectl(f"--namespace={NAMESPACE}", "exec", f"node-{number}", "--container=init", "--", *words)


def member_line(number):
    node = f"node-{number}"
    eventually(Path(NAMESPACE, f"data-{node}", f"{node}.key.pub").exists, f"{node} creates its key")
    setup = ("tallyd", "setup", f"--config=/etc/tally/{node}.yaml", f"--address={node}.nodes.{NAMESPACE}")
    return eventually(lambda: in_node(number, *setup).out.strip(), f"{node} prints its member line")


def node_status():
    nodes = get(f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/node")
    return {**nodes["status"], "current": nodes["status"].get("observedGeneration") == nodes["metadata"]["generation"]}


def await_voters(count):
    eventually(lambda: node_status().get("readyReplicas") == count, f"{count} nodes are ready")
    everyone = f"{count} of {count} voters"
    eventually(lambda: everyone in run("tally", "cluster", "status").out, everyone)


def three_nodes_form_a_ledger(image):
    """The steps of docs/operations/kubernetes.md. Reading is restricted, so the backup job needs a certificate."""
    small = {"resources": {"requests": {"cpu": "10m", "memory": "64Mi"}}}
    values = {
        "image": image,
        "nodes": {**small, "antiAffinity": False},
        "server": {**small, "port": 8443},
        "backup": {**small, "schedule": "0 0 29 2 *"},
    }
    Path("values.json").write_text(json.dumps(values), encoding="utf-8")
    provide_volumes(NAMESPACE, ["server", "snapshot", *(f"data-node-{n}" for n in range(4))])
    helm("install")
    good("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
         "-keyout", "https.key", "-out", "https.crt", "-subj", "/CN=tally",
         "-addext", "subjectAltName=DNS:tally.acme.example")
    good("tally", "setup", "--name=acme", "--policy=small", "--restrict-reading", f"--server={SERVER}",
         "--tls-cert=https.crt", "--tls-key=https.key",
         "--people=alice:admin+author,bob:admin+approver,carol:admin+approver+deployer", *map(member_line, range(3)))
    issue = "tally gateway token --tokens=server/tokens --name=test --access=full --scope=all"
    token = good(*issue.split()).out.strip()
    here("create", "configmap", "genesis", "--from-file=ledger.genesis")
    here("create", "secret", "generic", "server", "--from-file=server")
    os.environ["TALLY_CLUSTER"] = ",".join(f"tls+tcp://node-{n}.nodes.{NAMESPACE}:7500" for n in range(3))
    os.environ.update(TALLY_TRUST="ledger.trust", TALLY_CERT="alice.pem", TALLY_LOG_CA="https.crt")
    await_voters(3)
    return token


def record(model):
    good("tally", "model", "create", "--key=alice", f"--model={model}", "--owner=alice", "--risk-tier=low")


def the_server_answers(token):
    record("scorer")
    here("rollout", "status", "deployment/server", "--timeout=150s")
    request = urllib.request.Request(SERVER + "v1/models", headers={"Authorization": f"Bearer {token}"})
    context = ssl.create_default_context(cafile="https.crt")

    def answer():
        try:
            with urllib.request.urlopen(request, context=context, timeout=30) as reply:
                return reply.read()
        except OSError as error:  # the server may still be copying the log
            print("the server:", error)
            return b""

    eventually(lambda: b"scorer" in answer(), "the server lists the model")


def the_server_is_unready_but_reachable_without_nodes():
    here("scale", "statefulset/node", "--replicas=0")

    def conditions():
        slices = get(f"/apis/discovery.k8s.io/v1/namespaces/{NAMESPACE}/endpointslices")["items"]
        ours = [item for item in slices if item["metadata"]["labels"]["kubernetes.io/service-name"] == "server"]
        return [endpoint["conditions"] for item in ours for endpoint in item["endpoints"]]

    # `serving` is the Pod's readiness, and `ready` decides whether the Service sends it requests.
    expected = [{"serving": False, "ready": True, "terminating": False}]
    eventually(lambda: conditions() == expected, "the server's Pod is not ready, and stays in its Service")


def the_job_saves_a_snapshot():
    Path("minutes.txt").write_text("We keep the threshold.\n", encoding="utf-8")
    good("tally", "annotate", "--key=alice", "--subject=model/scorer", "--kind=minutes", "--file=minutes.txt")
    here("create", "job", "backup", "--from=cronjob/tally-snapshot")

    def outcome():
        status = get(f"/apis/batch/v1/namespaces/{NAMESPACE}/jobs/backup")["status"]
        return ("failed" in status or "succeeded" in status) and status

    if "failed" in eventually(outcome, "the job ends"):
        kube.fail(here("logs", "--selector=app=tally-snapshot").text)
    snapshot = Path(NAMESPACE, "snapshot", "ledger")
    good("tally", "snapshot", "status", snapshot)
    saved = (path.read_bytes() for path in (snapshot / "documents").rglob("*") if path.is_file())
    check(Path("minutes.txt").read_bytes() in saved, "the snapshot lacks the server's document")


def node_pods():
    return {pod["metadata"]["uid"] for name, pod in listed("pods").items() if name.startswith("node-")}


def describe_nodes():
    logs = ("logs", "--selector=app=tally", "--container=tallyd", "--prefix", "--ignore-errors", "--tail=30")
    commands = [("get", "pods"), ("events",), logs, (*logs, "--previous")]
    return "\n".join(run("kubectl", f"--namespace={NAMESPACE}", *words).text for words in commands)


def events_are_accepted_during_an_upgrade():
    before, models = node_pods(), []
    helm("upgrade", "--set=nodes.settings.memory_mib=256")

    def record_until_restarted():
        models.append(f"during-{len(models)}")
        record(models[-1])
        status = node_status()
        if status.get("readyReplicas", 0) < 2:
            kube.fail(f"two nodes are down at once: {status}\n{describe_nodes()}")
        return status["current"] and status.get("updatedReplicas") == status["readyReplicas"] == 3

    eventually(record_until_restarted, "the rolling restart ends", seconds=240)
    check(before.isdisjoint(node_pods()), "a node has not restarted with the new settings")
    settings = here("exec", "node-0", "--", "tallyd", "config", "--config=/etc/tally/node-0.yaml").out
    check("memory_mib: 256" in settings, settings)
    log = good("tally", "log", "--json").out
    check(all(f'"model/{model}"' in log for model in models), "an acknowledged event is not in the log")
    print(f"    {len(models)} events were accepted, and none failed")


def a_further_pod_waits_until_it_is_added():
    before = node_pods()
    helm("upgrade", "--set=nodes.settings.memory_mib=256,nodes.replicas=4")
    line = member_line(3)
    await_voters(3)
    good("tally", "cluster", "add", *ADMINS, line)
    joined = in_node(3, "tallyd", "init", "--config=/etc/tally/node-3.yaml", "--member=4")
    # The init container retries by itself. If it was first, the command fails although the node has joined.
    eventually(Path(NAMESPACE, "data-node-3/node-3/node.key").exists, f"node-3 joins: {joined.text}")
    good("tally", "cluster", "promote", "node-3", *ADMINS)
    await_voters(4)
    check(before < node_pods(), "the new replica count has restarted a node")


def the_volumes_outlast_the_release():
    claims = listed("persistentvolumeclaims").keys()
    good("helm", "uninstall", "tally", f"--namespace={NAMESPACE}")
    eventually(lambda: not node_pods(), "the nodes end")
    remaining = listed("persistentvolumeclaims")
    kept = {name for name, claim in remaining.items() if "deletionTimestamp" not in claim["metadata"]}
    check(len(claims) == 6 and kept == claims, f"of {list(claims)}, only {kept} remain")


def step(test, *arguments):
    result = test(*arguments)
    print("ok ", test.__name__.replace("_", " "))
    return result


def main():
    kube.enter_lab()
    image = kube.load_image("tally", programs=("tally", "tallyd"), shell=True)
    provide_addresses()
    step(the_chart_matches_the_manifest)
    step(values_are_checked_and_applied)
    step(the_passphrase_reaches_both_containers)
    step(one_machine_gets_one_node_of_the_manifest, image)
    token = step(three_nodes_form_a_ledger, image)
    step(the_server_answers, token)
    step(the_job_saves_a_snapshot)
    step(events_are_accepted_during_an_upgrade)
    step(a_further_pod_waits_until_it_is_added)
    step(the_server_is_unready_but_reachable_without_nodes)
    step(the_volumes_outlast_the_release)


if __name__ == "__main__":
    main()
