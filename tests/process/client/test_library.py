#!/usr/bin/env python3
"""Goal: programs that link libtally record events by themselves, and load what is approved, nothing else. Method: the programs of
tests/conformance, against real nodes whose trust file asks for more cosignatures than a first checkpoint needs. The example that
docs/guides/c.md shows runs twice: events that name their id and time are recorded once. Two others take a version from its folder to an
endpoint, and ask on the way whether it may be loaded."""
import json
import os
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import SOURCE, Cluster, check, good, model, run

OK, NOT_FOUND, DENIED, NOT_APPROVED, ABSENT = 0, 7, 16, 20, 23  # include/tally/err.h
POLICY = """
name: gate
roles: [admin, approver, author, deployer, evaluator]
environments: [production]
rules:
  - id: 1100
    permit: anybody
  - id: 1101
    require: another_one_approves
    events: [stage.transitioned]
    clauses:
      - approvals: {role: [approver], count: 1, exclude: [author, requester]}
"""


def shown():
    """The code of the page is that of the program."""
    with open(SOURCE + "/docs/guides/c.md", encoding="utf-8") as page, \
            open(SOURCE + "/tests/conformance/record_event.c", encoding="utf-8") as program:
        text = " ".join(program.read().split())
        block = re.search(r"^```c\n(.*?)^```", page.read(), re.M | re.S)
        check(block and all(" ".join(part.split()) in text for part in block[1].split("...")), "docs/guides/c.md shows another program")


def recorded(cluster):
    """Events of JSON, each with its receipt."""
    paths = []
    for number, name in enumerate("aba"):
        paths.append(cluster.path("%d.json" % number))
        with open(paths[-1], "w", encoding="utf-8") as file:
            json.dump(model(name) | {"event_id": "018f00000000700080000000000000%02x" % number, "claimed_time_ms": 1}, file)
    for _ in range(2):
        result = run("record_event", cluster.env["TALLY_CLUSTER"], cluster.env["TALLY_CA"], cluster.key("author"),
                     cluster.env["TALLY_TRUST"], "", *paths)
        said = re.findall(r"^\S+\.json: (\w+)", result.out, re.M)
        check(said[-3:] == ["OK", "OK", "E_DENIED"] and result.status == 16, result.text)
    events = [json.loads(line).get("event") for line in cluster.records(cluster.urls[0])]
    subjects = [event["event"]["subject"] for event in events if event]
    check([s for s in subjects if s.startswith("model/")] == ["model/a", "model/b", "model/a"], "recorded: %s" % subjects)


def followed(cluster):
    """What a program reads is what 'tally log' prints."""
    here = cluster.ledger()
    result = good("follow_log", cluster.env["TALLY_CLUSTER"], cluster.env["TALLY_CA"], 1, len(here) - 1)
    check([json.loads(line) for line in result.out.splitlines()] == [json.loads(line) for line in here[1:]], "other records: " + result.out)


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def gated(cluster):
    """From a folder to an endpoint by the events that commands make; a loader takes it once it is approved."""
    where = [cluster.env["TALLY_CLUSTER"], cluster.env["TALLY_CA"]]
    adapter, weights, policy = cluster.path("adapter"), cluster.path("base/weights"), cluster.path("gate.policy")

    def by(who, command, *options, folder="", status=OK, says=""):
        result = run("record_command", *where, cluster.key(who), cluster.env["TALLY_TRUST"], command, folder, *options)
        check(result.status == status and says in result.text, "%s: exit %d\n%s" % (command, result.status, result.text))

    def load(status):
        result = run("gate_loader", *where, cluster.env["TALLY_TRUST"], "production", adapter, cluster.path("base"))
        check(result.status == status and ("loading" in result.out) == (status == OK), "loader: %d\n%s" % (result.status, result.text))

    good(SOURCE + "/cluster/sample-adapter", adapter)
    write(weights, "w")
    write(policy + ".yaml", POLICY)
    good("tally", "policy", "compile", "--out=" + policy, policy + ".yaml")
    by("admin", "policy publish", "policy=gate", "file=" + policy)
    by("admin", "environment register", "environment=production", "kind=production")
    by("deployer", "endpoint register", "endpoint=e", "environment=production", "kind=online")
    by("author", "model create", "model=m", "owner=author", "risk-tier=low")

    load(ABSENT)
    version = ["model=m", "version=1", "base=base/b"]
    by("author", "register", *version, folder=adapter, status=NOT_FOUND, says="register it with 'tally base register'")
    by("author", "base register", "base=b", folder=os.path.dirname(weights))
    by("author", "register", *version, "authors=admin", folder=adapter, says="calls")
    by("author", "register", *version, folder=adapter, status=DENIED)
    load(NOT_APPROVED)
    named = [each["event"]["event"]["version_registered"].get("authors") for each in map(json.loads, cluster.ledger())
             if "version_registered" in each.get("event", {}).get("event", {})]
    check(named[0] == ["principal/admin"], f"the registration names {named}")

    by("evaluator", "evaluate", "version=m/1", "category=quality", "suite=s", "tests=" + policy, "result=passed", "metrics=accuracy=0.9")
    by("approver", "approve", "version=m/1", status=NOT_FOUND, says="no request is open")
    by("author", "request", "version=m/1", "environment=production")
    by("approver", "approve", "version=m/1")
    by("author", "request", "version=m/1", "environment=production", says="has already requested this")
    by("author", "promote", "version=m/1", "environment=production")
    load(OK)
    by("deployer", "deploy start", "endpoint=e", "version=m/1")
    write(adapter + "/README.md", "other bytes")
    load(ABSENT)


def main():
    shown()
    with Cluster(stolen_keys=1) as cluster:
        recorded(cluster)
        gated(cluster)
        followed(cluster)
        print("recorded by programs of others, and loaded only when approved")


main()
