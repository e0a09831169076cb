#!/usr/bin/env python3
"""Goal: faults in the rules fail their requests and are reported, while every node stays up and records a revocation.

Method: three nodes run tallyd_faults, with a fault of each kind in each step of the rules. A FIFO holds a
trial open while its timeout passes, or while another attempt of its batch is recorded.
"""

import contextlib
import itertools
import json
import os
import re
import sys
import tempfile
import urllib.request
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor, wait
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.mock_node import CODE, Message, decode, encode, forward, responder
from support import BIN, Cluster, Result, check, digest, model, run, until

INVALID, TIMEOUT, FAULT = 1, 10, 33
APPEND, TIMEOUT_MS, REFUSED_EVENT = 1, 3, 32  # fields of Request, AppendRequest and Response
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


def signed_append(cluster: Cluster, name: str, timeout_ms: int) -> Message:
    """Return a Request that creates a model, and that no node has seen."""
    appends: list[Message] = []

    def respond(request: Message) -> Message:
        if APPEND not in request:
            return forward(cluster.urls[0], request)
        appends.append(decode(request[APPEND]))
        return {CODE: INVALID}

    draft = Path(cluster.path("held.json"))
    draft.write_text(json.dumps(model(name)), encoding="utf-8")
    with responder(respond) as url:
        result = run("tally", "append", draft, "--key=" + cluster.key("author"), "--ack=committed", f"--cluster={url}")
    expect(result, INVALID)
    return {APPEND: encode(appends[0] | {TIMEOUT_MS: timeout_ms})}


@contextlib.contextmanager
def held(url: str, request: Message) -> Iterator[Future[Message]]:
    """Send an append whose trial lasts until the end of the block, and then fails."""
    fifo = Path(os.environ["TALLY_FAULT_FIFO"])
    os.mkfifo(fifo)
    with ThreadPoolExecutor() as pool:
        response = pool.submit(forward, url, request)
        with fifo.open("wb"):
            fifo.unlink()
            yield response


def test_recorded_attempt_is_not_refused(cluster: Cluster) -> None:
    request = signed_append(cluster, "held-twice", 60_000)
    with held(cluster.urls[0], request) as response:
        until(lambda: CODE not in forward(cluster.urls[0], request), "the other attempt is recorded")
    check(response.result().get(CODE) == TIMEOUT and counted(cluster, "append") == 0, response.result())


def test_trial_outlasts_timeout(cluster: Cluster) -> None:
    """The nodes take turns, because only the leader acts on its trial."""
    turns = enumerate(itertools.cycle(cluster.urls))

    def is_refused() -> bool:
        number, url = next(turns)
        with held(url, signed_append(cluster, f"held-{number}", 200)) as response:
            wait([response], timeout=0.25)
        return REFUSED_EVENT in response.result()

    until(is_refused, "the slow fault is reported")


def main() -> None:
    planted = [f"{kind}:{step}:faulty-{kind}-{step}" for kind, step in FAULTS]
    planted += ["assert:answer:broken", "overrun:gather:key.revoked", "overrun:change:key.revoked", "held:gather:held-"]
    os.environ["TALLY_FAULT_RULES"] = ",".join(planted)
    os.environ.pop("TALLY_ASSERTIONS", None)
    with tempfile.TemporaryDirectory() as folder:
        os.environ["TALLY_FAULT_FIFO"] = str(Path(folder, "fifo"))
        Path(folder, "tallyd").symlink_to(Path(BIN, "tallyd_faults"))
        os.environ["PATH"] = folder + os.pathsep + os.environ["PATH"]
        with Cluster(options=["--people=admin:admin author:author job:author"]) as cluster:
            test_appends(cluster)
            test_queries(cluster)
            test_trial_outlasts_timeout(cluster)
            test_costly_revocation(cluster)
            records = "".join(cluster.ledger())
            check("faulty" not in records and "key_revoked" in records, records)
            check(logs(cluster).count(" started ") == len(NODES) and "damage" not in logs(cluster), logs(cluster))
        with Cluster(nodes=1, options=["--people=admin:admin author:author"]) as cluster:
            test_recorded_attempt_is_not_refused(cluster)


main()
