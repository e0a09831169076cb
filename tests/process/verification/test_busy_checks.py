#!/usr/bin/env python3
"""Goal: repeated checks on a ledger in use share a checkpoint, and still reflect every acknowledged revocation.

Method: a gateway at each node.
"""

import contextlib
import itertools
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import gate_world as world
from runner.http_api import Client, serve
from runner.mock_node import Answer, Question, ask
from runner.release import record, revoke
from support import check, until

NUMBERS = itertools.count()


def answer_of(client, version):
    client.send("POST", "/v1/check", {"environment": "production", "version": f"assistant/{version}"})
    answer = client.receive("POST", "/v1/check").json()["answer"]
    check(answer["verified"], answer)
    return answer


def survives_append(read):
    before = read()
    record("author", f"model create --model=m{next(NUMBERS)} --owner=author --risk-tier=low")
    return read() == before


def test_revocation(urls):
    world.approve("brief")
    with contextlib.ExitStack() as stack:
        clients = [Client(stack.enter_context(serve("--anonymous=gate", f"--cluster={url}"))) for url in urls]
        until(lambda: survives_append(lambda: [answer_of(one, "brief")["as_of_ms"] for one in clients]),
              "checkpoints are shared")
        revoke("brief")
        for client in clients:
            check(answer_of(client, "brief")["reason"] == "revoked", "a yes outlived its revocation")
            check(answer_of(client, "good")["approved"], "another version was refused")


def test_size_limit(url):
    question = {Question.ROOT: bytes.fromhex(world.root("good")), Question.ENVIRONMENT: b"production",
                Question.PROOF: 1}

    def size_of(least):
        return ask(url, question | ({Question.EARLIER_SIZE_MIN: least} if least else {}))[Answer.SIZE]

    until(lambda: survives_append(lambda: size_of(1)), "a checkpoint is shared")
    check(not survives_append(lambda: size_of(0)), "a client got an earlier checkpoint without asking for one")
    newest = size_of(0)
    check(size_of(newest) >= newest, "the checkpoint is smaller than the client accepts")


with world.ledger(3) as cluster:
    test_revocation(cluster.urls)
    test_size_limit(cluster.urls[0])
