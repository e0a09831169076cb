#!/usr/bin/env python3
"""Goal: everyday commands need few round trips, lose nothing by that, and go to a near node.

Method: relays count the round trips to a real node and a real server.
tests/ageing/round_trips counts on an old ledger.
"""

import json
import os
import shutil
import socket
import ssl
import sys
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, serve
from runner.installation import certificate
from runner.mock_node import CHECK, CODE, FRESH, Message, decode, encode, forward, frame, receive, responder
from runner.round_trips import LIMITS, Relay
from support import check, good, run, until

LOG, LOGGED, SIZE = 3, 6, 3  # fields of Request, Response and LogResponse
NOT_LEADER, BUSY = 8, 9  # error codes
HANDSHAKE = 3  # round trips of TCP, TLS and the greeting
STOPPED, ANCESTORS, REQUESTS = 4, 6, 3


def tally(line: str) -> str:
    return good("tally", *line.split()).out


def register(version: str, *options: str) -> str:
    """Return the command that registers a new adapter with a prompt, whose text becomes a document."""
    folder = Path(version.replace("/", "-"))
    shutil.copytree("adapter", folder)
    weights = folder / "adapter_model.safetensors"
    weights.write_bytes(weights.read_bytes()[:-16] + version.encode().ljust(16))
    (folder / "chat_template.jinja").write_text(f"Answer as {version} would.\n")
    return " ".join(["register", version, "--base=tiny-llama", str(folder), *options])


def build_history() -> None:
    """A review reads each stopped version and each ancestor, so their numbers must not matter."""
    for number in range(STOPPED):
        tally(register(f"scorer/stopped{number}", "--ack=committed"))
        tally(f"quarantine scorer/stopped{number} --cause=safety --key=bob --ack=committed")
    for number in range(ANCESTORS):
        tally(register(f"scorer/{number}", "--ack=committed", *[f"--merges=scorer/{number - 1}"] * (number > 0)))
    for line in "request --environment=production", "approve --key=bob", "promote --key=carol":
        tally(line + " scorer/0 --ack=committed")


def within_limit(relay: Relay, far: dict[str, str], line: str) -> str:
    counts, name = relay.reset(), line.split()[0]
    with mock.patch.dict(os.environ, far):
        result = good("tally", *line.split())
    print(f"{counts.round_trips:3} round trips: tally {line}")
    check("left out" not in result.err, f"tally {line} did not reach the server: {result.err}")
    check(0 < counts.round_trips <= LIMITS[name], f"tally {line} may take {LIMITS[name]} round trips")
    return result.out


def reads_are_linearizable(*lines: str) -> None:
    """The first read of a command is linearizable, and so is each check."""
    url = os.environ["TALLY_CLUSTER"]
    requests: list[Message] = []

    def respond(request: Message) -> Message:
        requests.append(request)
        return forward(url, request)

    with responder(respond) as proxy:
        for line in lines:
            requests.clear()
            run("env", "-u", "TALLY_CA", "tally", *line.split(), f"--cluster={proxy}")
            check(FRESH in requests[0] and all(FRESH in each for each in requests if CHECK in each), line)


def commands_are_quick(relay: Relay, far: dict[str, str]) -> None:
    version = f"scorer/{ANCESTORS}"
    within_limit(relay, far, register(version, f"--merges=scorer/{ANCESTORS - 1}"))
    tally(f"request {version} --environment=production --reason=better")
    check(f"Answer as {version} would" in within_limit(relay, far, "pending --key=bob"), "the review has no prompt")
    reads_are_linearizable("pending --key=bob", f"approve {version} --key=bob --dry-run", f"diff scorer/0 {version}",
                           "show scorer/stopped0", "show scorer/absent", "status", "list scorer")  # fmt: skip
    for line in f"approve {version} --key=bob", f"promote {version} --key=carol", f"show {version}", "status", "list":
        within_limit(relay, far, line)
    within_limit(relay, far, f"check --environment=production --version={version}")
    for number in range(1, 1 + REQUESTS):
        tally(f"request scorer/{number} --environment=production --ack=committed")
    check(len(json.loads(within_limit(relay, far, "pending --key=bob --json"))["requests"]) == REQUESTS, "requests")


def a_near_node_is_used() -> None:
    """The relays lead to one node. A gateway is the long-lived client, and it asks a node for each request."""
    url = os.environ["TALLY_CLUSTER"]
    host, port = url.split("//")[1].split(":")
    with Relay(round_trip_ms=60) as far, Relay(round_trip_ms=120) as near:
        near_url = near.add_node(url)
        with serve("--anonymous=full", f"--cluster={far.add_node(url)},{near_url}") as address:
            client = Client(address)

            def is_served_by(used: Relay, unused: Relay) -> bool:
                counts = used.reset(), unused.reset()
                client.ask("/v1/live")
                return counts[0].sends > 0 and counts[1].sends == 0

            # The near node's first handshake is slow, as on an overloaded machine.
            until(lambda: client.ask("/v1/live") and near.counts.round_trips >= HANDSHAKE, "the near node is dialled")
            near.round_trip_s = 0
            until(lambda: is_served_by(near, far), "the near node is used, although it is listed last")
            near.close()
            until(lambda: is_served_by(far, near), "the far node is used during the outage")
            near.add((host, int(near_url.rsplit(":", 1)[1])), (host, int(port)))
            until(lambda: is_served_by(near, far), "the near node is used after the outage", 120)


def a_near_node_that_is_cut_off_is_left() -> None:
    """Such a node answers plain reads from its old state, and refuses only linearizable ones."""
    url = os.environ["TALLY_CLUSTER"]

    def respond_cut_off(request: Message) -> Message:
        if FRESH in request:
            return {CODE: NOT_LEADER}
        return {LOGGED: encode({SIZE: 1})} if LOG in request else forward(url, request)

    with responder(lambda each: forward(url, each)) as far, responder(respond_cut_off) as near, Relay(60) as relay:
        for urls in f"{relay.add_node(far)},{near}", f"{near},{relay.add_node(far)}":
            good("env", "--unset=TALLY_CA", "tally", "audit", f"--from-log={urls}", "--timeout=20")


def only_reads_are_pipelined() -> None:
    """Of ten requests that would wait for a minute, at least eight are refused at once."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    host, port = os.environ["TALLY_CLUSTER"].split("//")[1].split(":")
    waiting = encode({LOG: encode({1: 1_000_000, 5: 1, 6: 60_000})})  # from, limit and wait_ms
    frames = [frame(bytes([128, 0, 0, number]), waiting) for number in range(10)]
    with context.wrap_socket(socket.create_connection((host, int(port)))) as tls, tls.makefile("rb") as file:
        tls.sendall(b"\0SP\0\0\x30\0\0" + b"".join(frames))
        file.read(8)
        check([decode(receive(file)[1]).get(CODE) for _ in range(8)] == [BUSY] * 8, "the node kept them waiting")


def main() -> None:
    with sandbox():
        os.environ["TALLY_KEY"] = "alice"
        build_history()
        node = os.environ["TALLY_CLUSTER"]
        host = node.split("//")[1].split(":")[0]
        server = f"https://{host}:7801/"
        certificate("https", f"IP:{host}")
        options = "--tls-cert=https.crt --tls-key=https.key --anonymous=gate --documents=documents --enrolled-keys"
        with Relay(25) as relay, serve(*options.split(), "--upload-quota=10", f"--public-url={server}") as address:
            relay.add((host, 7801), (address.split(":")[0], int(address.split(":")[1])))
            far = {"TALLY_CLUSTER": relay.add_node(node), "TALLY_DOCUMENTS": server, "TALLY_LOG_CA": "https.crt"}
            commands_are_quick(relay, far)
        only_reads_are_pipelined()
        a_near_node_is_used()
        a_near_node_that_is_cut_off_is_left()


if __name__ == "__main__":
    main()
