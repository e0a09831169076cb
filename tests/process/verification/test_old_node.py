#!/usr/bin/env python3
"""Goal: no program takes an answer from a node that is too old, or takes such a node for an outage.

Method: a proxy removes from a real node's responses what release 0.7.0 does not send. test_stops.py records every kind
of stop through such a node.
"""

import os
import subprocess
import sys
import threading
from contextlib import AbstractContextManager
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import gate_world as world
from runner.gate_world import LEVEL, PRODUCTION, VERIFIED, expect
from runner.http_api import Client, serve
from runner.mock_node import (
    CHECK,
    CODE,
    FRESH,
    RELEASE,
    TEXT,
    Message,
    Question,
    Silence,
    as_too_old,
    decode,
    encode,
    forward,
    responder,
)
from support import check, good, run

NO_TLS = "env", "-u", "TALLY_CA"  # for a mock node
CACHE = "--cache=cache", "--max-age=1h"
FAIL_OPEN = "--enforcement=fail-open", *CACHE
REMEDY = "needs 0.8.0; upgrade the nodes one at a time, then the servers, then clients and gates"


def refused(url: str, *words: str, says: str = "a release before 0.8.0") -> None:
    result = run(*NO_TLS, "tally", words[0], f"--cluster={url}", *words[1:])
    check(result.status == LEVEL, f"{words}: status {result.status}\n{result.text}")
    check(says in result.text and REMEDY in result.text and "tolerated" not in result.text, f"{words}: {result.text}")


def no_gate_runs_the_model(url: str, *gate: str) -> None:
    """The cache has a valid yes, which an outage would let the gate use."""
    refused(url, "check", PRODUCTION, "good")
    refused(url, "check", "--trust=lenient", PRODUCTION, "good")
    refused(url, "check", "--gate", *gate, PRODUCTION, "good")
    refused(url, "check", "--gate", "--watch", *gate, PRODUCTION, "good")
    refused(url, "exec", *gate, PRODUCTION, "--copy=copy", "good", "--", "touch", "started")
    check(not Path("started").exists(), "the model server was started")


def a_client_that_cannot_judge_gets_an_error(address: str) -> None:
    """Release 0.8.0 reads only the code, and takes the body of any success."""
    question = encode({Question.ROOT: bytes.fromhex(world.root("good")), Question.ENVIRONMENT: b"production"})
    for fresh in {}, {FRESH: 1}:
        request = encode({CHECK: question} | fresh)
        body = len(request).to_bytes(4) + request
        reply = Client(address).ask("/v1/rpc", body, Content_Type="application/octet-stream")
        response = decode(reply.body[4:])
        check(response.get(CODE) == LEVEL and REMEDY.encode() in response[TEXT], response)


def a_watch_ends_before_its_maximum_age(real: str) -> None:
    is_old = threading.Event()

    def respond(request: Message) -> Message:
        response = forward(real, request)
        return as_too_old(response) if is_old.is_set() else response

    with responder(respond) as url:
        words = *NO_TLS, "tally", "check", "--watch", f"--cluster={url}", "--max-age=1h", PRODUCTION, "good"
        with subprocess.Popen(words, stdout=subprocess.PIPE) as watch:
            try:
                check(watch.stdout and watch.stdout.readline(), "the watch has no yes")
                is_old.set()
                check(watch.wait(30) == LEVEL, f"the watch ended with {watch.returncode}")
            finally:
                watch.kill()


def main(real: str) -> None:
    def old(request: Message) -> Message:
        return as_too_old(forward(real, request))

    def old_without_quorum(request: Message) -> Message:
        if CHECK in request and FRESH in request:
            raise Silence
        return old(request)

    def stating(release: int) -> AbstractContextManager[str]:
        return responder(lambda request: forward(real, request) | {RELEASE: release})

    expect(VERIFIED, *CACHE, PRODUCTION, "good")
    with responder(old) as url, responder(lambda request: forward(real, request)) as current:
        no_gate_runs_the_model(url, *FAIL_OPEN)
        refused(url, "pending", says=f"{url}: the node runs a release before 0.8.0")
        expect(VERIFIED, f"--cluster={url},{current}", PRODUCTION, "good", before=NO_TLS)
        # The first node is not known to be the only one, so the check lasts until its deadline.
        refused(f"{url},tcp://127.0.0.1:1", "check", "--gate", *FAIL_OPEN, "--timeout=2", PRODUCTION, "good")

        status = good(*NO_TLS, "tally", "cluster", "status", f"--cluster={url}")
        check(good("tallyd", "--version").out.split()[1] in status.out, status.text)
        good(*NO_TLS, "tally", "snapshot", "save", "snapshot", f"--cluster={url}")

        del os.environ["TALLY_CA"]
        for access in "gate", "full":
            with serve(f"--anonymous={access}", f"--cluster={url}") as address:
                question = {"root": world.root("good"), "environment": "production"}
                problem = Client(address).ask("/v1/check", question, 503).json()
                check(problem["code"] == LEVEL and REMEDY in problem["detail"], problem)
                no_gate_runs_the_model(f"http://{address}", *CACHE)  # fail-open refuses any server
                a_client_that_cannot_judge_gets_an_error(address)

    with responder(old_without_quorum) as url:  # only the poll of its own state shows its release
        refused(url, "check", "--gate", *FAIL_OPEN, "--timeout=2", PRODUCTION, "good")
    with stating(7001) as url:
        refused(url, "check", PRODUCTION, "good", says="the node runs release 0.7.1")
    with stating(0) as url:  # as release 0.8.0
        expect(VERIFIED, f"--cluster={url}", PRODUCTION, "good")


with world.ledger() as cluster:
    a_watch_ends_before_its_maximum_age(cluster.urls[0])
    main(cluster.urls[0])
