#!/usr/bin/env python3
"""Goal: a yes whose status proof exceeds 72 KiB is verified everywhere.

Method: a model that was trained further for 80 weeks, on a ledger at feature level 6, whose entries never change.
"""

import functools
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import gate_world as world
from runner.gate_world import PRODUCTION, REVOKED, TOO_LARGE, VERIFIED, expect
from runner.mock_node import (
    CHECK,
    CODE,
    FRESH,
    TEXT,
    Message,
    Question,
    Refusal,
    Silence,
    ask,
    encode,
    forward,
    mock_node,
)
from runner.release import record, revoke
from runner.status_world import Cosigner
from runner.tile_server import free_address, tile_server
from support import Cluster, check, digest, good, run, until

WEEKS = 80
LAST = f"week{WEEKS}"
SMALL_FILE_SIZE = 100 * 1024  # 72 KiB in base64, with a checkpoint
NO_TLS = "env", "-u", "TALLY_CA"  # for a mock node
CACHE = "--cache=cache", "--max-age=1h"
TIMEOUT = 10


def train() -> None:
    """Each version merges the previous one, and is trained on a new data set."""
    for week in range(1, WEEKS + 1):
        name = f"week{week}"
        earlier = f"--merges=assistant/week{week - 1}" if week > 1 else ""
        world.folder(name)
        record("author", f"dataset register --dataset={name} {digest(name)}")
        words = f"register --model=assistant --version={name} --base=tiny --trained-on={name} {earlier}"
        record("author", f"{words} --any-files {name}")
    world.promote(f"assistant/{LAST}")


def test_gates() -> None:
    """A check, its proof file, the cache, the gateway and `tally show`."""
    expect(VERIFIED, "--trust=requiring", PRODUCTION, "--out=proof", LAST)
    check(Path("proof").stat().st_size > SMALL_FILE_SIZE, "the proof is not large")
    good("tally", "verify", PRODUCTION, "proof", LAST)
    expect(VERIFIED, PRODUCTION, *CACHE, LAST)
    unreachable = "--cluster=tls+tcp://" + free_address(), "--timeout=1"
    check(expect(VERIFIED, PRODUCTION, *CACHE, *unreachable, LAST).answer["cached"], "the cache did not answer")
    reply = world.gateway_check({"environment": "production", "version": f"assistant/{LAST}"}, "--trust=requiring")
    check(reply.outcome == VERIFIED, reply.text)
    good("tally", "show", f"assistant/{LAST}")


def test_small_request(url: str) -> None:
    """A request without `large_proof` still gets a small proof."""
    for name, code in ("good", None), (LAST, TOO_LARGE):
        question: Message = {
            Question.ROOT: bytes.fromhex(world.root(name)),
            Question.ENVIRONMENT: b"production",
            Question.PROOF: 1,
        }
        response = forward(url, {CHECK: encode(question), FRESH: 1})
        check(response.get(CODE) == code, str(response))
        check(code is None or b"exceeds 72 KiB" in response[TEXT], str(response))


def test_overload(url: str) -> None:
    """A node whose queue of large proofs is too long times out or is silent, which is no outage."""

    def overloaded(failure: Exception, question: Message) -> Message:
        if Question.LARGE_PROOF in question:
            raise failure
        return ask(url, question)

    gate = "tally", "check", "--gate", "--enforcement=fail-open", "--cache=empty", "--max-age=1h", "--timeout=3"
    for failure in Refusal(TIMEOUT), Silence():
        with mock_node(url, functools.partial(overloaded, failure)) as node:
            result = run(*NO_TLS, *gate, f"--cluster={node}", PRODUCTION, LAST)
            check(result.status == TIMEOUT and "tolerated" not in result.text, result.text)
            check("overloaded" in result.text, result.text)


def test_tile_server() -> None:
    """Any program gets a large proof without asking for one."""
    witness, address = Cosigner(Path.cwd()), free_address()
    witness.up = True
    witness.require("requiring", Path("witnessed"), f"http://{address}")
    with tile_server("log", "--trust=witnessed", address=address) as server:
        expect(VERIFIED, "--trust=witnessed", PRODUCTION, LAST)
        path = f"status?root={world.root(LAST)}&environment=production"
        until(lambda: len(server.get(path).body) > SMALL_FILE_SIZE, "the tile server gives any program the proof")


def test_watch(url: str) -> None:
    """A watch fetches the proof again only when a node's answer changes."""
    proofs: list[Message] = []
    holds: list[Message] = []

    def count(question: Message) -> Message:
        if Question.LARGE_PROOF in question:
            proofs.append(question)
        if Question.WAIT_MS in question:
            holds.append(question)
        return ask(url, question)

    with mock_node(url, count) as counting, Path("watched").open("wb") as out:
        words = "tally", "check", "--watch", "--timeout=100", f"--cluster={counting}", PRODUCTION, LAST
        with subprocess.Popen([*NO_TLS, *words], stdout=out, stderr=out) as watch:
            try:
                until(lambda: holds, "the first turn")
                fetched = len(proofs)
                until(lambda: len(holds) > 1, "the second turn")
                check(len(proofs) == fetched, "the watch fetched an unchanged proof")
                record("author", f"deprecate --version=assistant/{LAST} --cause=age")
                until(lambda: b"deprecated" in Path("watched").read_bytes(), "the watch reports the warning")
                check(len(proofs) > fetched, "the warning was not verified")
            finally:
                watch.terminate()


def test_withheld_no(url: str) -> None:
    """A watch learns of a no from the tile server while its node repeats the yes."""
    witness, address = Cosigner(Path.cwd()), free_address()
    witness.up = True
    witness.require("requiring", Path("witnessed"), f"http://{address}")
    answers: dict[tuple[bool, bool], Message] = {}

    def repeat(question: Message) -> Message:
        kind = Question.PROOF in question, Question.LARGE_PROOF in question
        if kind not in answers:
            answers[kind] = ask(url, question)
        return answers[kind]

    with tile_server("second-log", "--trust=witnessed", address=address), mock_node(url, repeat) as node:
        expect(VERIFIED, "--trust=witnessed", PRODUCTION, LAST)
        words = "tally", "check", "--watch", "--max-age=1h", "--trust=witnessed", f"--cluster={node}", PRODUCTION, LAST
        with subprocess.Popen([*NO_TLS, *words], stdout=subprocess.DEVNULL) as watch:
            try:
                until(lambda: (False, False) in answers, "the first long poll is answered")
                revoke(LAST)
                until(lambda: watch.poll() is not None, "the watch ends")
                check(watch.returncode == REVOKED, f"status {watch.returncode}")
            finally:
                watch.kill()


def test_no() -> None:
    """A large proof of a no verifies too, and clears the cache."""
    check(expect(REVOKED, PRODUCTION, *CACHE, LAST).answer["verified"], "the no is not verified")
    check(not list(Path("cache").glob("*/yes-*")), "a yes remains")


def main(cluster: Cluster) -> None:
    """Run the tests; the last two need the end of the yes, which the first of them records."""
    train()
    test_gates()
    test_small_request(cluster.urls[0])
    test_overload(cluster.urls[0])
    test_tile_server()
    test_watch(cluster.urls[0])
    test_withheld_no(cluster.urls[0])
    test_no()


with world.ledger(level=6) as started:
    main(started)
