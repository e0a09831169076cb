#!/usr/bin/env python3
"""Tests that each write route has a dry run without a trace, and that all report effects.

A sidecar signs as Bob on a sandbox ledger. Responses are validated against the description.
"""

import base64
import hashlib
import os
import secrets
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, serve, token
from runner.serving_story import record, serve_version
from support import check, good

NONE = {"known": True, "complete": True, "total": 0, "refused": 0, "items": []}
UNKNOWN = {"known": False, "complete": False, "total": None, "refused": None, "items": None}
SIGNER = """#!/bin/sh
[ "$1" = sign ] || exec openssl pkey -in own.pem -pubout
! rm fail-once 2>/dev/null && cat >signed && exec openssl pkeyutl -sign -rawin -inkey own.pem -in signed
"""


def new_id():
    return f"{time.time_ns() // 10**6:012x}7{secrets.token_hex(2)[:3]}8{secrets.token_hex(8)[:15]}"


def quarantine(number):
    return {"version": f"scorer/{number}", "cause": "safety", "comment": f"about {number}"}


def traces():
    """The recorded events, and the contents of the sidecar's state and of the store."""
    events = [line for line in good("tally", "log", "--fresh", "--json").out.splitlines() if '"event_hash"' in line]
    files = [path for folder in ("state", "store") for path in Path(folder).rglob("*") if path.is_file()]
    return events, {path: path.read_bytes() for path in files}


def check_stops(effects, number, endpoint):
    [item] = effects["items"]
    check((effects["complete"], effects["total"], effects["refused"]) == (True, 1, 1), effects)
    check((item["version"], item["endpoint"]) == (f"model/scorer/version/{number}", f"endpoint/{endpoint}"), item)
    check(item["before"]["may_run"] and item["after"]["reason"] == "quarantined", item)


def commands(client):
    def ask(prefix, body, status=200):
        return client.ask(f"/v1/{prefix}commands/quarantine", body, status).json()

    body, before = {"event_id": new_id(), "options": quarantine(1)}, traces()
    expected = ask("dry-runs/", body)["expected"]
    check_stops(expected["effects"], 1, "north")
    check(ask("dry-runs/", {**body, "skip_effects": True})["expected"]["effects"] == UNKNOWN, "not skipped")
    ask("dry-runs/", {**body, "options": quarantine(9)}, 404)
    check(traces() == before, "the dry run of a command left a trace")
    check_stops(ask("", body)["effects"], 1, "north")

    check(ask("", body)["effects"] == UNKNOWN, "a retry claims to know the effects")
    again = ask("dry-runs/", body)["expected"]
    check(again["verdict"] == "allow" and again["effects"] == UNKNOWN, again)
    ask("dry-runs/", {**body, "options": quarantine(2)}, 409)

    twice = {"event_id": new_id(), "options": {"model": "scorer", "owner": "bob", "risk-tier": "low"}}
    denied = client.ask("/v1/dry-runs/commands/model-create", twice).json()["expected"]
    check(denied["verdict"] == "deny" and denied["effects"] == NONE, denied)
    problem = client.ask("/v1/commands/model-create", {**twice, "record_denial": True}, 422).json()
    check(problem["effects"] == NONE, problem)

    direct = {"event_id": new_id(), "options": {"version": "scorer/2", "cause": "safety"}, "record_denial": True}
    check_stops(ask("", direct)["effects"], 2, "south")


class OwnKey:
    """A caller that signs for itself, as a second key of Bob."""

    def __init__(self, client):
        self.client = client
        good("openssl", "genpkey", "-algorithm", "ed25519", "-out", "own.pem")
        pem = good("openssl", "pkey", "-in", "own.pem", "-pubout").out
        self.public = base64.b64decode(pem.split("\n")[1])[-32:].hex()
        event = f'{{"subject": "principal/own", "key_enrolled": {{"public_key": "{self.public}"}}}}'
        Path("enrol.json").write_text(event, encoding="utf-8")
        record("principal register --key=alice --with=bob --principal=own --kind=human")
        record("append enrol.json --key=alice --with=bob")
        record("role grant --key=alice --with=bob --principal=own --role=approver")
        self.ledger = bytes.fromhex(good("tally", "cluster", "status", "--json").json()["ledger_id"])

    def draft(self, prefix, options):
        body = {"command": "quarantine", "options": options, "actor": "own", "signers": [{"public_key": self.public}]}
        return self.client.ask(f"/v1/{prefix}drafts", body).json()

    def batch(self, *drafts):
        """Sign one or two events."""
        events = [draft["event"] for draft in drafts]
        leaves = [hashlib.sha256(b"\0" + base64.b64decode(event)).digest() for event in events]
        root = leaves[0] if len(leaves) == 1 else hashlib.sha256(b"\1" + b"".join(leaves)).digest()
        Path("message").write_bytes(b"tally/sign/v1\n" + self.ledger + b"\1" + len(events).to_bytes(8, "big") + root)
        good("openssl", "pkeyutl", "-sign", "-rawin", "-inkey", "own.pem", "-in", "message", "-out", "signature")
        signature = {"public_key": self.public, "signature": Path("signature").read_bytes().hex()}
        return {"events": events, "signatures": [signature]}


def drafts_and_batches(client):
    own = OwnKey(client)
    before = traces()
    first, second = own.draft("dry-runs/", quarantine(3)), own.draft("dry-runs/", quarantine(4))
    check_stops(first["expected"]["effects"], 3, "east")
    check_stops(client.ask("/v1/dry-runs", {"event": first["event"]}).json()["effects"], 3, "east")
    batch = own.batch(first, second)
    expected = [one["effects"] for one in client.ask("/v1/dry-runs/batches", batch).json()["expected"]]
    client.ask("/v1/dry-runs/batches", {**batch, "signatures": own.batch(first)["signatures"]}, 400)
    stored = client.ask("/v1/dry-runs/documents", b"a report").json()
    check(stored["hash"] == hashlib.sha256(b"a report").hexdigest(), stored)
    check(traces() == before, "a dry run left a trace")
    check_stops(own.draft("", quarantine(3))["expected"]["effects"], 3, "east")
    check(traces() != before, "a draft should store its comment")

    def send(body):
        return [one["effects"] for one in client.ask("/v1/batches", body).json()["outcomes"]]

    for effects in expected, send(batch):
        check_stops(effects[0], 3, "east")
        check(not effects[1]["complete"], "the second event was evaluated without the first")
        check_stops({**effects[1], "complete": True}, 4, "west")
    check(send(batch) == [UNKNOWN, UNKNOWN], "a repeated batch claims to know its effects")


def gate_tokens_learn_nothing(client):
    for path in "commands/quarantine", "drafts", "batches", "documents":
        for prefix in "", "dry-runs/":
            problem = client.ask(f"/v1/{prefix}{path}", {"event_id": new_id(), "options": quarantine(1)}, 403)
            check(b"north" not in problem.body, problem)
    client.ask("/v1/dry-runs", {"event": "CAE="}, 403)


def companions(client):
    """A sidecar records the quarantine of a revocation, and a draft names it."""
    serve_version(5, "centre")
    body = {"event_id": new_id(), "options": {"version": "scorer/5", "cause": "safety"}}
    [tried] = client.ask("/v1/dry-runs/commands/revoke", body).json()["companions"]
    check((tried["type"], tried["state"]) == ("version.quarantined", "ready"), tried)
    for _ in range(2):  # a denied revocation is drafted again, and so is its quarantine
        [companion] = client.ask("/v1/commands/revoke", body, 422).json()["companions"]
        check(companion["state"] == "recorded", companion)


def a_failed_companion_fails_the_request(bearer):
    """The key service of a second sidecar fails to sign the retirement of a conversion."""
    serve_version(6)
    serve_version(7, inputs="--quantises=scorer/6")
    record("role grant --key=alice --with=bob --principal=own --role=author")
    Path("bin").mkdir()
    Path("bin/tally-signer-test").write_text(SIGNER)
    Path("bin/tally-signer-test").chmod(0o700)
    os.environ["PATH"] += f":{Path('bin').resolve()}"
    good("tally", "keygen", "--name=own", "--out=own", "--signer=test", "--uri=key")
    with serve("--tokens=tokens", "--key=own", "--state=second-state") as address:
        client = Client(address, bearer)
        body = {"event_id": new_id(), "options": {"version": "scorer/6", "cause": "safety"}}
        Path("fail-once").touch()
        problem = client.ask("/v1/commands/retire", body, 504).json()
        check("scorer/7" in problem["detail"], problem)
        [companion] = client.ask("/v1/commands/retire", body).json()["companions"]
        check(companion["state"] == "recorded", companion)


def main():
    with sandbox():
        for number, endpoint in enumerate(("north", "south", "east", "west"), 1):
            serve_version(number, endpoint)
        os.mkdir("store")
        full, gate = token("ci", "full"), token("serving", "gate")
        with serve("--tokens=tokens", "--key=bob", "--state=state", "--documents=store", "--upload-quota=1") as address:
            gate_tokens_learn_nothing(Client(address, gate))
            commands(Client(address, full))
            drafts_and_batches(Client(address, full))
            companions(Client(address, full))
        a_failed_companion_fails_the_request(full)


main()
