#!/usr/bin/env python3
"""Goal: concurrent checks each get the answer to their own question, from a read that began after they were sent.

Method: a gateway reaches a sandbox's node through a relay, which can hold back one response.
"""

import contextlib
import os
import random
import select
import socket
import sys
import threading
import urllib.parse
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, serve, token
from support import check, good

LIVE = {"environment": "production", "version": "assistant/1"}
ABSENT = {**LIVE, "root": "1" * 64}
armed, held, released = threading.Event(), threading.Event(), threading.Event()


def forward(gateway, address):
    with contextlib.suppress(OSError), gateway, socket.create_connection(address) as node:
        while data := (source := select.select([gateway, node], [], [])[0][0]).recv(65536):
            if source is node and armed.is_set() and not held.is_set():
                held.set()
                released.wait()
            (gateway if source is node else node).sendall(data)


def relay():
    url = urllib.parse.urlsplit(os.environ["TALLY_CLUSTER"])
    listener = socket.create_server((url.hostname, 0))

    def accept():
        while True:
            threading.Thread(target=forward, args=(listener.accept()[0], (url.hostname, url.port)), daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return f"{url.scheme}://{url.hostname}:{listener.getsockname()[1]}"


def each_gets_its_own_answer(address, secret):
    cases = [(secret, LIVE, 200), (secret, {**LIVE, "proof": True}, 200), (secret, ABSENT, 422), ("", LIVE, 401),
             (secret, {**LIVE, "environment": "none"}, 404), (secret, {**LIVE, "endpoint": "chat"}, 400)]
    generator = random.Random(1)
    for _ in range(5):
        asked = [(Client(address, bearer), body, status) for bearer, body, status in generator.choices(cases, k=48)]
        for client, body, _ in asked:
            client.send("POST", "/v1/check", body)
        for client, body, status in asked:
            if generator.random() < 0.8:  # the others leave without their answers
                response = client.receive("POST", "/v1/check")
                check(response.status == status and ("proof" in response.json()) == ("proof" in body), response)
            client.connection.close()


def an_earlier_yes_is_not_shared(address, secret):
    early, other, *late = (Client(address, secret) for _ in range(18))
    early.ask("/v1/check", LIVE)  # so that the next response is no part of a handshake
    armed.set()
    early.send("POST", "/v1/check", LIVE)
    check(held.wait(60), "the gateway did not ask the node")
    good("tally", "revoke", "assistant/1", "--key=bob", "--with=carol", "--cause=safety", "--ack=committed")
    for client in late:
        client.send("POST", "/v1/check", LIVE)
    other.ask("/v1/check", ABSENT, 422)  # the gateway reads the others before it answers this one
    released.set()
    for client in late:
        response = client.receive("POST", "/v1/check")
        check(response.status == 422 and response.json()["reason"] == "revoked", response)


def main():
    with sandbox():
        secret = token("gate", "gate")
        for test in (each_gets_its_own_answer, an_earlier_yes_is_not_shared):
            with serve("--tokens=tokens", "--cluster=" + relay()) as address:
                test(address, secret)


main()
