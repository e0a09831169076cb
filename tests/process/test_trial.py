#!/usr/bin/env python3
"""Goal: faults in the rules fail their requests and are reported, while every node stays up and records a revocation.

Method: three nodes run tallyd_faults, with a fault of each kind in each step of the rules.
"""

import os
import re
import tempfile
import urllib.request
from pathlib import Path

from support import BIN, Cluster, Result, check, digest, model, until

FAULT = 33
CAUSES = {
    "error": "invalid argument",
    "unreadable": "planted value",
    "assert": "assertion failed: planted",
    "overrun": "work budget",
}
FAULTS = [(kind, step) for kind in CAUSES for step in ("gather", "change")]
NODES = ("n1", "n2", "n3")


def expect(result: Result, status: int, *texts: str) -> None:
    check(result.status == status and all(text in result.text for text in texts), f"{result.status}: {result.text}")


def command(cluster: Cluster, line: str) -> Result:
    words = [*line.split(), "--key=" + cluster.key("admin"), "--trust=" + cluster.env["TALLY_TRUST"]]
    return cluster.tally(*words, cwd=cluster.dir)


def logs(cluster: Cluster) -> str:
    return "".join(Path(cluster.path(f"{node}.log")).read_text(encoding="utf-8") for node in NODES)


def counted(cluster: Cluster, request: str) -> int:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    total = 0
    for url in cluster.urls:
        host = url.split("//")[1].split(":")[0]
        with opener.open(f"http://{host}:7600/metrics", timeout=60) as page:
            total += int(re.findall(rf'rule_faults_total{{request="{request}"}} (\d+)', page.read().decode())[0])
    return total


def test_appends(cluster: Cluster) -> None:
    """The nodes take turns, so followers forward most of the batches."""
    for number, (kind, step) in enumerate(FAULTS):
        name = f"faulty-{kind}-{step}"
        result = cluster.append("author", model(name), "--record-denial", urls=cluster.urls[number % 3])
        expect(result, FAULT, f"event 1 of 1 (model.created, model/{name}) was refused", CAUSES[kind])
    check(counted(cluster, "append") >= len(FAULTS), "a refusal was not counted")
    until(lambda: logs(cluster).count("batch_refused actor=principal/author") >= len(FAULTS), "refusals are logged")


def test_queries(cluster: Cluster) -> None:
    before = counted(cluster, "query")
    expect(cluster.append("author", model("faulty-assert-change"), "--dry-run"), FAULT, "would be refused")
    expect(command(cluster, "environment register --environment=broken --kind=staging"), 0)
    question = ["check", "--environment=broken", "--root=" + digest("b"), "--trust=" + cluster.env["TALLY_TRUST"]]
    expect(cluster.tally(*question), FAULT, CAUSES["assert"])
    check(counted(cluster, "query") >= before + 2, "a failed query was not counted")
    until(lambda: "query_failed" in logs(cluster), "a failed query is logged")


def test_costly_revocation(cluster: Cluster) -> None:
    revoke = ["key", "revoke", "--principal=job", "--public-key=" + cluster.key("job.pub"), "--ack=committed"]
    expect(cluster.tally(*revoke, "--key=" + cluster.key("author"), "--record-denial"), FAULT, CAUSES["overrun"])
    expect(cluster.tally(*revoke, "--key=" + cluster.key("admin")), 0)


def main() -> None:
    planted = [f"{kind}:{step}:faulty-{kind}-{step}" for kind, step in FAULTS]
    planted += ["assert:answer:broken", "overrun:gather:key.revoked", "overrun:change:key.revoked"]
    os.environ["TALLY_FAULT_RULES"] = ",".join(planted)
    os.environ.pop("TALLY_ASSERTIONS", None)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "tallyd").symlink_to(Path(BIN, "tallyd_faults"))
        os.environ["PATH"] = folder + os.pathsep + os.environ["PATH"]
        with Cluster(options=["--people=admin:admin author:author job:author"]) as cluster:
            test_appends(cluster)
            test_queries(cluster)
            test_costly_revocation(cluster)
            records = "".join(cluster.ledger())
            check("faulty" not in records and "key_revoked" in records, records)
            check(logs(cluster).count(" started ") == len(NODES) and "damage" not in logs(cluster), logs(cluster))


main()
