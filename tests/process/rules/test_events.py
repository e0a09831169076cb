#!/usr/bin/env python3
"""Goal: what the commands say about events is so. Every schema takes the example of its type and refuses what differs
from it in one thing; the examples of the open types, with the hashes of a real ledger in them, are allowed by a real
node; a published policy decides from then on."""
import copy
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from schema_check import faults
from support import Cluster, check, good, run

MISSING = object()
DENIED = 16  # include/tally/err.h


def places(schema, value, path=()):
    """Every (path, schema, is it required?) of an object's fields, in the order of the schema; only fields that are there."""
    for name, one in schema.get("properties", {}).items():
        if not isinstance(value, dict) or name not in value:
            continue
        yield path + (name,), one, name in schema.get("required", [])
        inner = value[name]
        if isinstance(inner, list) and inner:
            yield from places(one.get("items", {}), inner[0], path + (name, 0))
        else:
            yield from places(one, inner, path + (name,))


def changed(event, path, value):
    event = copy.deepcopy(event)
    inner = event
    for step in path[:-1]:
        inner = inner[step]
    if value is MISSING:
        del inner[path[-1]]
    else:
        inner[path[-1]] = value
    return event


def check_schema(name):
    """The number of changed examples that its schema refused."""
    described = good("tally", "events", "describe", name, "--json").json()
    schema = good("tally", "schema", name).json()
    if name == "ledger.genesis":
        check("example" not in described, "genesis is no event to append")
        return 0
    example = described["example"]
    found = faults(schema, example)
    check(not found, "%s: its schema refuses its example: %s" % (name, "; ".join(found)))
    refused = [changed(example, ("colour",), "red"), changed(example, (described["payload"], "colour"), "red"),
               changed(example, ("subject",), "colour/red")]
    for path, one, required in places(schema, example):
        refused.append(changed(example, path, {"no": "such"}))
        if required:
            refused.append(changed(example, path, MISSING))
        if "enum" in one:
            refused.append(changed(example, path, one["enum"][0].split("_")[0]))
        if one.get("pattern", "").startswith("^[0-9a-f]"):
            refused.append(changed(example, path, "ABC"))
        if path[-3:] == ("metrics", 0, "name"):
            refused += [changed(example, path, text) for text in (" a", "a ", "a\tb", "\u00e4", "a" * 129)]
            check(not faults(schema, changed(example, path, "Exact Match,pass@1")), "%s: its schema refuses a metric's name" % name)
    for event in refused:
        check(faults(schema, event), "%s: its schema takes %s" % (name, event))
    return len(refused)


# Open types in an order in which their examples build on each other; who appends them; and what has to be replaced in
# each: paths to the name of an earlier one, whose event hash belongs there. Other types come before the ends.
STORY = [
    ("principal.registered", "admin", {}),
    ("key.enrolled", "admin", {}),
    ("role.granted", "admin", {}),
    ("role.revoked", "admin", {}),
    ("principal.suspended", "admin", {}),
    ("principal.reinstated", "admin", {("principal_reinstated", "suspension"): "principal.suspended"}),
    ("organisation.registered", "admin", {}),
    ("principal.updated", "admin", {}),
    ("principal.named", "admin", {}),
    ("environment.registered", "admin", {}),
    ("endpoint.registered", "deployer", {}),
    ("base_model.registered", "author", {}),
    ("dataset.registered", "author", {}),
    ("code.registered", "author", {}),
    ("model.created", "author", {}),
    ("model.updated", "author", {}),
    ("change.requested", "author", {}),
    ("run.started", "author", {("refs", 0, "event_hash"): "base_model.registered"}),
    ("run.completed", "author", {}),
    ("version.registered", "author", {("refs", 0, "event_hash"): "base_model.registered"}),
    ("attestation.attached", "evaluator", {}),
    ("attestation.retracted", "evaluator", {("refs", 0, "event_hash"): "attestation.attached"}),
    ("evaluation.recorded", "evaluator", {}),
    ("risk.assessed", "evaluator", {}),
    ("approval.requested", "author", {("approval_requested", "evidence", 0): "evaluation.recorded"}),
    ("approval.commented", "approver", {("approval_commented", "request"): "approval.requested"}),
    ("approval.withdrawn", "author", {("approval_withdrawn", "withdrawn"): "approval.requested"}),
    ("evaluation.retracted", "evaluator", {("refs", 0, "event_hash"): "evaluation.recorded"}),
    ("approval.granted", "approver", {}),
    ("deployment.observed", "auditor", {}),
    ("monitoring.reported", "deployer", {}),
    ("oplog.anchored", "deployer", {}),
    ("incident.opened", "evaluator", {}),
    ("breakglass.opened", "deployer", {}),
    ("breakglass.closed", "deployer", {("breakglass_closed", "opening"): "breakglass.opened"}),
    ("breakglass.reviewed", "auditor", {("breakglass_reviewed", "opening"): "breakglass.opened"}),
    ("version.quarantined", "approver", {}),
    ("version.released", "approver", {("version_released", "quarantine"): "version.quarantined"}),
    ("dataset.quarantined", "evaluator", {}),
    ("dataset.released", "author", {("dataset_released", "quarantine"): "dataset.quarantined"}),
    ("dataset.consent_withdrawn", "author", {}),
    ("base_model.status", "author", {}),
    ("alias.set", "deployer", {("expected_head",): "model.updated"}),
    ("alias.removed", "deployer", {("expected_head",): "alias.set"}),
    ("incident.updated", "deployer", {}),
    ("incident.closed", "approver", {}),
    ("audit.exported", "auditor", {}),
    ("correction.recorded", "evaluator", {("refs", 0, "event_hash"): "evaluation.recorded"}),
    ("annotation.added", "author", {}),
    ("retention.set", "admin", {}),
    ("hold.placed", "auditor", {}),
    ("hold.released", "auditor", {}),
    ("version.deprecated", "author", {}),
    ("version.retired", "author", {("expected_head",): "version.deprecated"}),
    ("model.archived", "author", {}),
]
# Open types whose example needs more than a hash: a real member, a key that is enrolled, a second run, a second person, a
# policy in force, something that is approved or live; the words of the nodes, and the root key (test_root.py).
ELSEWHERE = {"ledger.member_changed", "ledger.upgraded", "recovery.acknowledged", "root.rotated", "key.revoked", "key.rotated", "run.failed", "version.revoked", "approval.rejected", "erasure.requested",
             "erasure.executed", "delegation.granted", "delegation.revoked", "recipe.proposed", "recipe.approved", "recipe.withdrawn",
             "stage.transitioned", "deployment.started", "deployment.activated", "deployment.failed",
             "deployment.rolled_back", "deployment.retired"}

POLICY = """
name: small
roles: [admin, author]
environments: [production]
rules:
  - id: 1100
    permit: admins_publish
    events: [policy.published]
    clauses:
      - actor_role: [admin]
  - id: 1101
    permit: authors_note
    events: [annotation.added]
    clauses:
      - actor_role: [author]
"""


def before(cluster, name, event):
    """What an example cannot know: the ledger's name, the bytes that a subject has, what else is registered."""
    payload = event[name.replace(".", "_")]
    if name == "run.completed":
        cluster.roots[event["subject"]] = payload["output_root"]
    if name == "version.registered":
        payload["run"] = "r12"
        event["artifacts"][0]["manifest_root"] = cluster.roots["model/credit-scorer/run/r12"]
    if "artifacts" in event:
        cluster.roots[event["subject"]] = event["artifacts"][0]["manifest_root"]
    elif "manifest_root" in payload and event["subject"] in cluster.roots:
        payload["manifest_root"] = cluster.roots[event["subject"]]
    if name.startswith("alias."):
        payload["new_root" if name == "alias.set" else "old_root"] = cluster.roots["model/credit-scorer/version/7"]
        del payload["environment"]
    if name == "breakglass.opened":  # its example has a day in the future; an emergency lasts 24 hours at most
        now = int(time.time() * 1000)
        payload.update(expires_ms=now + 3600000, review_due_ms=now + 7200000)
    if name == "breakglass.closed":
        payload["uses"] = 0
    if name == "version.deprecated":
        del payload["successor"]
    if event["subject"].startswith("ledger/"):
        event["subject"] = "ledger/" + cluster.name
    if name == "audit.exported":
        del event["audit_exported"]["recipient"]
    if name == "environment.registered":
        del event["environment_registered"]["site"]
    if name == "principal.updated":
        event["principal_updated"] = {"unit": "organisation/acme"}
    if name == "attestation.attached":
        payload["manifest_root"] = cluster.roots[event["subject"]]


def story(types):
    """STORY with the open types that it does not know, each by the first who may, before things end."""
    told = {name for name, _, _ in STORY} | ELSEWHERE | {"policy.published"}
    others = [(one["name"], one["may_append"][0], {}) for one in types if one["open"] and one["name"] not in told]
    end = [name for name, _, _ in STORY].index("version.deprecated")
    return STORY[:end] + others + STORY[end:]


def append_examples(cluster, types):
    """Append the examples of all open types, one after the other; how many."""
    events = story(types)
    hashes = {}
    genesis = cluster.tally("get", "--json", "--index=0").json()
    cluster.roots = {}
    cluster.name = genesis["event"]["event"]["ledger_genesis"]["name"]
    for name, who, replaced in events:
        event = good("tally", "events", "describe", name, "--json").json()["example"]
        before(cluster, name, event)
        for path, other in replaced.items():
            event = changed(event, path, hashes[other])
        result = cluster.append(who, event, "--json")
        check(result.status == 0, "%s by %s: %s" % (name, who, result.text))
        hashes[name] = result.json()["event_hash"]
    return len(events)


def check_node(types):
    with Cluster(nodes=1) as cluster:
        appended = append_examples(cluster, types)
        policy(cluster)
    return appended


def policy(cluster):
    """From its record on the policy says who may append what, and a denial names its rule."""
    note = good("tally", "events", "describe", "annotation.added", "--json").json()["example"]
    check(cluster.append("evaluator", note).status == 0, "without a policy an evaluator may annotate")
    path, encoded = cluster.path("small.yaml"), cluster.path("small.policy")
    with open(path, "w", encoding="utf-8") as file:
        file.write(POLICY)
    digest = good("tally", "policy", "compile", "--json", "--out=" + encoded, path).json()["digest"]
    with open(encoded, "rb") as file:
        event = {"subject": "policy/small", "policy_published": {"version": 1, "policy": file.read().hex()}}
    refused = cluster.append("author", event)
    check(refused.status == DENIED, "an author publishes a policy: exit %d %s" % (refused.status, refused.text))
    published = cluster.append("admin", event)
    check(published.status == 0, "policy.published: " + published.text)
    allowed = cluster.append("author", note, "--json")
    check(allowed.status == 0, "an author annotates: " + allowed.text)
    denied = cluster.append("evaluator", note)
    check(denied.status == DENIED and "policy" in denied.text, "an evaluator annotates: exit %d %s" % (denied.status, denied.text))
    record = cluster.tally("get", "--fresh", "--json", "--index=%d" % allowed.json()["index"]).json()
    decision = record["event"]["decision"]
    check(decision["policy_version"] == 1 and decision["policy_digest"] == digest, "the decision names %s" % decision)


def main():
    types = good("tally", "events", "--json").json()["events"]
    refused = sum(check_schema(one["name"]) for one in types)
    check(run("tally", "events", "describe", "no.such").status != 0, "a type that there is not is described")
    appended = check_node(types)
    print("%d schemas took their examples and refused %d changed ones; %d examples appended" % (len(types), refused, appended))


if __name__ == "__main__":
    main()
