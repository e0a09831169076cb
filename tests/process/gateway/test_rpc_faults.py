#!/usr/bin/env python3
"""Goal: POST /v1/rpc passes on what the nodes say, calls only their absence an outage, and refuses no stop for a limit.

Method: two mock nodes stand between a gateway and a real node, and each step scripts their responses.
"""

import contextlib
import os
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import rpc_route as rpc
from runner.installation import certificate, tally
from runner.mock_node import (
    CHECKED,
    CODE,
    FRESH,
    MOCK_RELEASE,
    PIPELINE_MAX,
    RELEASE,
    TEXT,
    Answer,
    Message,
    encode,
    forward,
    responder,
    without,
)
from runner.release import ledger
from runner.rpc_route import Caller, part, server
from runner.tile_server import free_address
from support import check, until

E_TOO_LARGE, E_TIMEOUT, E_BUSY, E_NOT_LEADER, E_SIGNERS, E_REVOKED, E_ACCESS = 24, 10, 9, 8, 25, 21, 32
WORKERS_OF_A_CALLER = 16
QUESTION: Message = {1: bytes(32), 2: b"live"}
CHECK: Message = {rpc.CHECK: encode(QUESTION)}
STATUS: Message = {rpc.STATUS: b""}
GET: Message = {rpc.GET: encode({1: 1})}
Script = Callable[[Message], Message]


@dataclass
class Node:
    """Responds by its script, and remembers the requests."""

    real: str
    script: Script | None = None
    requests: list[Message] = field(default_factory=list)

    def respond(self, request: Message) -> Message:
        """Return the Response."""
        if self.script is None:
            return forward(self.real, request)
        self.requests.append(request)
        return self.script(request)


def play(nodes: list[Node], *scripts: Script) -> None:
    """Give each node its script, or all nodes the same."""
    for number, node in enumerate(nodes):
        node.script, node.requests = scripts[number % len(scripts)], []


def seen(nodes: list[Node]) -> list[Message]:
    """Return the requests since play()."""
    return [request for node in nodes for request in node.requests]


def refusal(code: int) -> Message:
    """Return an error."""
    return {CODE: code, TEXT: b"said by a node"}


def answer(status: int, size: int) -> Message:
    """Return the answer to a check from a node with so many records."""
    fields: Message = {Answer.SIZE: size, Answer.ENVIRONMENT: b"live", Answer.ROOT: bytes(32), Answer.WHY: b"because"}
    return {CHECKED: encode(fields | ({Answer.STATUS: status} if status else {})), PIPELINE_MAX: 256}


def without_quorum(own: Message) -> Script:
    """Return the script of a node that can answer only from its own state."""
    return lambda request: refusal(E_NOT_LEADER) if FRESH in request else own


def any_no(caller: Caller, nodes: list[Node]) -> None:
    """One node's no reaches the caller, whichever node the server would ask first."""
    for other in answer(0, 5), answer(0, 9), refusal(E_BUSY):
        scripts = without_quorum(other), without_quorum(answer(E_REVOKED, 7))
        for order in scripts, scripts[::-1]:
            play(nodes, *order)
            check(part(caller.ask(CHECK), CHECKED).get(Answer.STATUS) == E_REVOKED, other)
    check(caller.ask(CHECK | {FRESH: 1})[CODE] in (E_NOT_LEADER, E_BUSY), "a linearizable check needs a quorum")
    play(nodes, without_quorum(answer(0, 5)), lambda _: refusal(E_BUSY))
    check(caller.ask(CHECK)[CODE] == E_BUSY, "a yes hides that another node refuses")
    play(nodes, lambda request: answer(0, 9) if FRESH in request else answer(E_REVOKED, 7), lambda _: answer(0, 9))
    check(Answer.STATUS not in part(caller.ask(CHECK), CHECKED), "a quorum overrules a node that lags")


def responses(caller: Caller, nodes: list[Node], stop: Message) -> None:
    """Addresses are removed, and everything else stays."""
    address = b"tcp://127.0.0.1:1"
    play(nodes, lambda _: answer(0, 5) | {rpc.MEMBER_URLS: address, 99: b"newer"})
    held = caller.ask({rpc.CHECK: encode(QUESTION | {10: 60000})})
    check(held == answer(0, 5) | {RELEASE: MOCK_RELEASE, 99: b"newer"}, held)
    check(seen(nodes) == [CHECK | {FRESH: 1}], f"a held check becomes a linearizable one: {seen(nodes)}")
    for said in (
        refusal(E_TOO_LARGE) | {rpc.REFUSED_EVENT: 1, rpc.ERROR_CAUSE: 1},
        refusal(E_SIGNERS) | {rpc.ERROR_CAUSE: 3},
    ):
        play(nodes, lambda _, said=said: said)
        check(without(caller.ask(stop), RELEASE) == said, said)
    for code in E_BUSY, E_NOT_LEADER, E_TIMEOUT, E_ACCESS:
        play(nodes, lambda _, code=code: refusal(code))
        for request in stop, GET, CHECK | {FRESH: 1}:
            response = caller.ask(request)
            check(response[CODE] == code and "said by a node" in str(response), response)
    outcomes = iter([E_TIMEOUT])
    play(nodes, lambda _: refusal(next(outcomes, E_NOT_LEADER)))
    check(caller.ask(stop)[CODE] == E_TIMEOUT, "a later refusal settles an unknown outcome")
    own = os.environ["TALLY_CLUSTER"].split(",")[0].encode()
    play(nodes, lambda request: forward(nodes[0].real, request) | {rpc.LEADER_URL: own})
    response = caller.ask(stop)
    check(rpc.APPENDED in response and rpc.LEADER_URL not in response, response)


def barriers(caller: Caller, nodes: list[Node]) -> None:
    """No POST relies on the linearizable read of an earlier one."""
    record = forward(nodes[0].real, GET)
    for _ in range(2):
        play(nodes, lambda _: record)
        check(all(CODE not in one for one in caller.ask_all(GET | {FRESH: 1}, *[GET] * 99)), "the reads")
        fresh = [FRESH in request for request in seen(nodes)]
        check(fresh[0] and not all(fresh), fresh)  # a barrier can expire before the last read
    play(nodes, lambda request: forward(nodes[0].real, request))
    caller.ask(GET | {FRESH: 1})
    check(FRESH in seen(nodes)[0], "a barrier has outlived its POST")


def limits(caller: Caller, other: Caller, nodes: list[Node], stop: Message) -> None:
    """A limit refuses reads, but neither a stop nor another caller."""
    page: Message = {rpc.LOGGED: encode({1: bytes(1024 * 1024), 2: 1, 3: 1}), PIPELINE_MAX: 256}
    play(nodes, lambda request: page if rpc.LOG in request else forward(nodes[0].real, request))
    reply = caller.post(*[{rpc.LOG: encode({5: 1})}] * 40, stop)
    check(reply.status == 200 and len(reply.body) < 10 * 1024 * 1024, len(reply.body))
    check(reply.body.count(b"send this request again") == 32 and rpc.APPEND in seen(nodes)[-1], "the stop is last")
    released = threading.Event()

    def slow(request: Message) -> Message:
        if rpc.PROVE in request:
            released.wait()
        return forward(nodes[0].real, request)

    play(nodes, slow)
    with ThreadPoolExecutor(WORKERS_OF_A_CALLER) as pool, contextlib.ExitStack() as stack:
        stack.callback(released.set)
        for _ in range(WORKERS_OF_A_CALLER):
            pool.submit(caller.post, {rpc.PROVE: encode({1: 1, 3: 60000})})
        until(lambda: len(seen(nodes)) == WORKERS_OF_A_CALLER, "the caller has all its workers")
        refused = caller.post(GET)
        check(refused.status == 429 and refused.headers["Retry-After"] == "1", refused)
        read, stopped = caller.ask_all(GET, stop)
        check(read[CODE] == E_BUSY and rpc.APPENDED in stopped, (read, stopped))
        check(CODE not in other.ask(GET), "another caller")


def crowd(url: str, nodes: list[Node], stop: Message) -> None:
    """Several callers at their limits leave workers for a stop, and for the check of another caller."""
    released = threading.Event()

    def slow(request: Message) -> Message:
        if rpc.PROVE in request:
            released.wait()
        return forward(nodes[0].real, request)

    play(nodes, slow)
    callers = [Caller(url, source=f"127.0.0.{number}") for number in range(4, 9)]
    with ThreadPoolExecutor(4 * WORKERS_OF_A_CALLER) as pool, contextlib.ExitStack() as stack:
        stack.callback(released.set)
        for held, caller in enumerate([*sorted(callers[:3] * WORKERS_OF_A_CALLER, key=id), callers[3]], 1):
            pool.submit(caller.post, {rpc.PROVE: encode({1: 1, 3: 60000})})
            until(lambda held=held: len(seen(nodes)) == held, "the request waits at a node")
        check(callers[3].post(GET).status == 429, "the callers can take all workers")
        check(rpc.APPENDED in callers[3].ask(stop), "the stop")
        check(CODE not in callers[4].ask(GET), "another caller")


def outage(real: str, stop: Message) -> None:
    """A node with an untrusted key is there, so that is no outage."""
    certificate("stranger", "DNS:stranger")
    with (
        gateway(f"--cluster=tcp://{free_address()}") as absent,
        gateway(f"--cluster={real}", "--ca=stranger.crt") as untrusted,
        ThreadPoolExecutor(3 * WORKERS_OF_A_CALLER) as pool,
    ):
        refusals = pool.map(Caller(untrusted).ask, [CHECK, STATUS, stop])
        statuses = {reply.status for reply in pool.map(Caller(absent).post, [CHECK, STATUS, stop])}
        check(statuses == {504}, statuses)
        check({response[CODE] for response in refusals} == {E_BUSY}, "an untrusted node")
        statuses = {reply.status for reply in pool.map(Caller(absent).post, [CHECK] * 2 * WORKERS_OF_A_CALLER)}
        check(statuses == {504}, f"a caller at its limit does not learn of the outage: {statuses}")


def gateway(*options: str) -> contextlib.AbstractContextManager[str]:
    """Run a gateway without credentials, which sends no requests of its own."""
    return server("gateway", f"--listen={free_address()}", "--anonymous=full", *options)


def signed_stop() -> Message:
    """Return the request that appends a stop."""
    captured: list[Message] = []

    def capture(request: Message) -> Message:
        if rpc.APPEND in request:
            captured.append(request)
        return forward(os.environ["TALLY_CLUSTER"], request)

    with responder(capture) as url:
        tally(f"incident open --key=keys/approver --incident=one --severity=high --kind=harm --cluster={url}")
    return captured[0]


def main() -> None:
    """Run every step with one gateway."""
    with ledger(nodes=1) as cluster, contextlib.ExitStack() as stack:
        del os.environ["TALLY_CA"]
        stop, nodes = signed_stop(), [Node(cluster.urls[0]), Node(cluster.urls[0])]
        urls = ",".join(stack.enter_context(responder(node.respond)) for node in nodes)
        url = stack.enter_context(gateway(f"--cluster={urls}"))
        caller, other = Caller(url, source="127.0.0.2"), Caller(url, source="127.0.0.3")
        any_no(caller, nodes)
        responses(caller, nodes, stop)
        barriers(caller, nodes)
        limits(caller, other, nodes, stop)
        crowd(url, nodes, stop)
        outage(cluster.urls[0], stop)


main()
