#!/usr/bin/env python3
"""`tally tiles` submits checkpoints to mock witnesses that give every answer of the protocol.

The unit tests of submit_policy.c and submit_rounds.c cover the pauses, with an injected clock.
"""

import contextlib
import itertools
import math
import os
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.mock_witness import SIZE_TYPE, Answer, MockWitness, trust_text
from runner.tile_server import free_address, tile_server
from support import Cluster, check, good, model, run, until

NUMBERS = itertools.count()
LARGE = b"x" * 64 * 1024 + b"\n"
FOREIGN = "\N{EM DASH} post-quantum.example AAAAAAAA\n".encode()


def changing(witness, _):
    return Answer(409, b"%d\n" % (1 + len(witness.requests) % 2), SIZE_TYPE)


def mixed(witness, request):
    """A valid line among an unknown key's and an invalid one, in chunks."""
    answer = witness.honest(request)
    if answer.status == 200:
        answer.body = FOREIGN + witness.cosign(b"another text\n") + answer.body
    answer.chunked = True
    return answer


# name: (answer, state, text of the alert, most requests or None for a backoff)
FAULTS = {
    "bad-request": (lambda *_: Answer(400, b"\x1b[2Jno\n"), "refused", "status 400", 1),
    "unknown-key": (lambda *_: Answer(403), "refused", "give its operator the key", 1),
    "unknown-log": (lambda *_: Answer(404), "refused", "check its URL", 1),
    "moved": (lambda w, _: Answer(307, b"", {"Location": w.url}), "refused", "redirects", 1),
    "bad-proof": (lambda *_: Answer(422, b"no such tree\n"), "conflict", "another history", 1),
    "other-root": (lambda *_: Answer(409, b"1\n"), "conflict", "another history", 1),
    "same-old": (lambda *_: Answer(409, b"0\n", SIZE_TYPE), "conflict", "another history", 1),
    "ahead": (lambda *_: Answer(409, b"9999\n", SIZE_TYPE), "ahead", "cosigned size 9999", 1),
    "limited": (lambda *_: Answer(429, b"", {"Retry-After": "3600"}), "unavailable", "", 1),
    "stalled": (lambda *_: Answer(0), "not_asked", "", 1),
    "broken": (lambda *_: Answer(500), "unavailable", "", None),
    "changing": (changing, "unavailable", "", None),
    "oversized": (lambda w, r: Answer(200, w.cosign(r.text) + LARGE), "unavailable", "", None),
    "oversized-chunks": (
        lambda w, r: Answer(200, w.cosign(r.text) + LARGE, chunked=True),
        "unavailable",
        "",
        None,
    ),
    "wrong-text": (lambda w, _: Answer(200, w.cosign(b"x\n")), "bad_signature", "no valid", None),
    "wrong-key": (lambda *_: Answer(200, FOREIGN), "bad_signature", "no valid", None),
    "future": (lambda w, r: Answer(200, w.cosign(r.text, 3600)), "bad_time", "ahead", None),
    "past": (lambda w, r: Answer(200, w.cosign(r.text, -3600)), "bad_time", "ago", None),
}


def grow(cluster):
    """Record an event, and return a size that covers it."""
    result = cluster.append("author", model(f"m{next(NUMBERS)}"), "--json")
    check(result.status == 0, result.text)
    return result.json()["index"] + 1


def mock(cluster, name, answer=MockWitness.honest):
    witness = MockWitness(cluster.dir, name)
    witness.answer = answer
    return witness


def trust(cluster, name, required, optional=()):
    path = Path(cluster.path(name + ".trust"))
    path.write_text(trust_text(Path(cluster.env["TALLY_TRUST"]).read_text(), required, optional))
    return f"--trust={path}"


def metric(server, name, witness, more=""):
    return server.metric(f'tally_tiles_witness_{name}{{witness="{witness.name}"{more}}}')


def wait_state(server, witness, state):
    until(lambda: metric(server, "state", witness, f',state="{state}"'), f"{witness.name} {state}")


def signers(server):
    lines = server.get("checkpoint").body.decode().split("\n\n")[1].splitlines()
    return [name for line in lines if "/" not in (name := line.split()[1])]


def check_fault(server, folder, witness, began):
    _, state, alert, most = FAULTS[witness.name]
    wait_state(server, witness, state)
    until(lambda: witness.requests, f"{witness.name} is asked")
    prefix = f"alert: witness {witness.name}:"
    if alert:
        said = until(lambda: [x for x in server.said().splitlines() if prefix in x], prefix)
        check(len(said) == 1 and alert in said[0] and "\x1b" not in said[0], said)
    check(metric(server, "alert", witness) == bool(alert), f"the alert of {witness.name}")
    check(metric(server, "last_success_timestamp_seconds", witness) == 0, witness.name)
    count = len(witness.requests)
    # The pauses are at least 50, 100, 200 ms and so on, with two requests after each at most.
    most = most or 2 * (1 + math.log2(1 + (time.monotonic() - began) / 0.05))
    check(count <= most, f"{witness.name} got {count} requests")
    if state == "conflict":
        [saved] = folder.glob(f"evidence/{witness.id.hex()}-*.txt")
        answer = witness.answer(witness, None)
        end = b"status %d\nresponse %d\n%s" % (answer.status, len(answer.body), answer.body)
        check(saved.read_bytes().endswith(witness.requests[0].note + end), saved.read_bytes())


def faulty_witnesses_hold_nothing_back(cluster):
    faulty = [mock(cluster, name, fault[0]) for name, fault in FAULTS.items()]
    began, groups = time.monotonic(), []
    with contextlib.ExitStack() as stack:
        for at in range(0, len(faulty), 5):
            sound, others = mock(cluster, f"sound{at}", mixed), faulty[at : at + 5]
            folder, option = Path(cluster.path(f"log{at}")), trust(cluster, f"t{at}", [sound], others)
            server = stack.enter_context(tile_server(folder, option, "--witness-timeout=1h"))
            groups.append((server, folder, option, sound, others))
        for _ in range(2):
            size = grow(cluster)
            for server, *_ in groups:
                server.wait(size)
        for server, folder, _, sound, others in groups:
            for witness in others:
                check_fault(server, folder, witness, began)
            check(signers(server) == [sound.name], signers(server))
            check(metric(server, "size", sound) >= size, "the size of a sound witness")
            check(metric(server, "failures_total", sound) == 0, server.said())
            sizes = [request.size for request in sound.requests]
            check(sizes == sorted(set(sizes)), f"one request for each round: {sizes}")
    _, folder, option, *_ = groups[0]
    good("tally", "audit", f"--from-log={folder}", option)


def slow_witnesses_of_a_fast_log_reach_a_quorum(cluster):
    """The log grows during each request, and one witness is always behind at first."""

    def slow(witness, request):
        server.wait(grow(cluster), "latest")
        return witness.honest(request)

    def lagging(witness, request):
        seen = sum(other.size == request.size for other in witness.requests)
        return slow(witness, request) if seen > 1 else Answer(503)

    witnesses = [mock(cluster, name, lambda *_: Answer(503)) for name in ("slow", "lagging")]
    option = trust(cluster, "slow", witnesses)
    with tile_server(cluster.path("slow"), option, "--witness-timeout=1h") as server:
        witnesses[0].answer, witnesses[1].answer = slow, lagging
        for _ in range(2):
            server.wait(server.size() + 1)
        check(signers(server) == ["slow", "lagging"], signers(server))
        for witness in witnesses:
            with witness.lock:
                witness.answer = MockWitness.honest


def outage_restart_and_idle_log(cluster):
    first, second = mock(cluster, "first"), mock(cluster, "second")
    folder, option = cluster.path("outage"), trust(cluster, "outage", [first, second])
    with tile_server(folder, option) as server:
        server.wait(grow(cluster))
        with second.lock:
            second.answer = lambda *_: Answer(503)
        covered = server.get("checkpoint").body
        for _ in range(2):
            size = grow(cluster)
            until(lambda size=size: first.size >= size, "the other witness gets the newest note")
        check(server.size("latest") >= size, "/latest advances")
        check(server.get("checkpoint").body == covered, "/checkpoint stays without a quorum")
    with tile_server(folder, option, "--resubmit=1s") as server:
        check(server.get("checkpoint").body == covered, "a restart keeps /checkpoint")
        wait_state(server, second, "unavailable")
        second.answer = MockWitness.honest
        server.wait(size)
        until(lambda: "witness second: it cosigns again" in server.said(), "the end of an outage")
        covered = server.get("checkpoint").body
        until(lambda: server.get("checkpoint").body != covered, "newer cosignatures")
        check("alert" not in server.said(), server.said())
    for request in first.requests + second.requests:
        check(b" first " not in request.note and b" second " not in request.note, request.note)


def https_needs_a_trusted_certificate(cluster):
    witness = MockWitness(cluster.dir, "secure", tls=True)
    folder, option = cluster.path("secure"), trust(cluster, "secure", [witness])
    with tile_server(folder, option) as server:
        until(lambda: "is not trusted" in server.said(), "the certificate is refused")
        check("name its certificate's authority" in server.said(), server.said())
        check(not witness.requests, "a request was sent")
    with tile_server(folder, option, "--witness-ca=" + cluster.path("secure.crt")) as server:
        server.wait()


def a_proxy_credential_is_neither_printed_nor_saved(cluster):
    """The mock is the proxy, so the witness's name is never resolved."""
    witness = mock(cluster, "proxied", lambda *_: Answer(422, b"me:hidden may not post\n"))
    env = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
    env["http_proxy"] = f"http://me:hidden@127.0.0.1:{witness.server.server_port}"
    witness.url, folder = "http://witness.invalid/w", Path(cluster.path("proxied"))
    with tile_server(folder, trust(cluster, "proxied", [witness]), env=env) as server:
        until(lambda: "status 422" in server.said(), "the conflict is reported")
        [saved] = folder.glob("evidence/*.txt")
        written = server.said() + saved.read_text()
        check("hidden" not in written and written.endswith("response withheld\n"), written)


def timeouts_and_unusable_options(cluster):
    stalled = mock(cluster, "silent", lambda *_: Answer(0))
    folder, option = cluster.path("silent"), trust(cluster, "silent", [stalled])
    with tile_server(folder, option, "--witness-timeout=100ms") as server:
        until(lambda: "did not reply in time" in server.said(), "a timeout")
        check(server.get("checkpoint").status == 503, "no checkpoint without the witness")
    many = trust(cluster, "many", [mock(cluster, f"w{n}") for n in range(7)])
    stalled.url = "ftp://127.0.0.1/"
    for options, text in (
        ([many], "more than 6"),
        ([trust(cluster, "url", [stalled])], "URL must have the form"),
        ([option, "--resubmit=0s"], "--resubmit=0s"),
        ([option, "--witness-ca=" + cluster.path("missing")], "missing"),
    ):
        result = run("tally", "tiles", "--listen=" + free_address(), *options, folder)
        check(result.status == 1 and text in result.err, result.text)


with Cluster(nodes=1) as ledger:
    os.environ.update(ledger.env)
    faulty_witnesses_hold_nothing_back(ledger)
    slow_witnesses_of_a_fast_log_reach_a_quorum(ledger)
    outage_restart_and_idle_log(ledger)
    https_needs_a_trusted_certificate(ledger)
    a_proxy_credential_is_neither_printed_nor_saved(ledger)
    timeouts_and_unusable_options(ledger)
