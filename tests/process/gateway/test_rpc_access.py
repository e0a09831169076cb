#!/usr/bin/env python3
"""Goal: a caller can do through POST /v1/rpc exactly what its access level allows, though the server has `full`.

Method: every kind of request is sent with every level to the server that `tally setup` writes for a restricted ledger,
and to gateways that record nothing. Then credentials are suspended and revoked.
"""

import base64
import contextlib
import hashlib
import json
import os
import re
import secrets
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from runner import rpc_route as rpc
from runner.attacker import client
from runner.installation import ADMINS, certificate, install, read, reader_credential, tally
from runner.mock_node import CODE, PIPELINE_MAX, RELEASE, TEXT, Message, decode, encode
from runner.rpc_route import Caller, part, server
from support import SOURCE, check, good, run, until

HOST = f"127.{20 + secrets.randbelow(200)}.{secrets.randbelow(250)}.1"
SITE = f"https://{HOST}:7700"
PEOPLE = "alice:admin+author+deployer+approver,bob:admin+approver,carol:admin+approver"
E_INVALID, E_MALFORMED, E_NOT_FOUND, E_ACCESS = 1, 2, 7, 32
OK, UNAUTHORIZED, FORBIDDEN = 200, 401, 403
SUBJECT, REQUIRED_SIGNERS, DELEGATION_GRANTED, INCIDENT_OPENED = 4, 8, 127, 197  # fields of Event
QUESTION: Message = {1: bytes(32), 2: b"production"}


def token(name: str, level: str, url: str = SITE) -> Caller:
    """Return the holder of a new token, once the server admits it."""
    text = tally(f"gateway token --tokens=server/tokens --scope=all --name={name} --access={level}").out.strip()
    return admitted(Caller(url, text, "ca.crt"))


def reader(name: str) -> Caller:
    """Return the holder of a reader certificate."""
    return Caller(SITE, reader_credential(name, SITE), "ca.crt")


class AtNode:
    """A reader's open connection to the node itself."""

    def __init__(self, name: str) -> None:
        for ending in "crt", "key":
            install(f"{name}.{ending}", read(f"{name}.pem"))
        self.line = client(os.environ["TALLY_CLUSTER"], cert=name)

    def ask(self, request: Message) -> Message:
        """Return the Response to one request."""
        self.line.request(encode(request))
        return decode(self.line.answer())


def admitted(caller: Caller) -> Caller:
    """Wait until the server admits a caller."""
    until(lambda: caller.post({rpc.STATUS: b""}).status == OK, "the caller is admitted")
    return caller


def draft(robot: Caller, name: str, *, stop: bool) -> bytes:
    """Return a new event by this person."""
    new = "x" + secrets.token_hex(4)
    options = {"incident": new, "severity": "high", "kind": "harm"} if stop else {"model": new, "owner": name}
    options |= {} if stop else {"risk-tier": "low"}
    body = {"options": options, "actor": name, "signers": [{"public_key": public_key(name).hex()}]}
    reply = robot.http(f"/v1/drafts/{'incident-open' if stop else 'model-create'}", json.dumps(body).encode(), "json")
    check(reply.status == OK, reply)
    return base64.b64decode(reply.json()["event"])


def public_key(name: str) -> bytes:
    """Return a person's Ed25519 key."""
    return base64.b64decode(re.findall(r"\+[0-9a-f]{8}\+(\S+)", read(f"{name}.pub"))[0])[1:]


def append(robot: Caller, name: str, *events: bytes) -> Message:
    """Return the request that appends one or two events with a person's signature."""
    ledger = bytes.fromhex(robot.http("/v1/ledger").json()["ledger_id"])
    leaves = [hashlib.sha256(b"\0" + event).digest() for event in events]
    root = leaves[0] if len(leaves) == 1 else hashlib.sha256(b"\1" + b"".join(leaves)).digest()
    key = Ed25519PrivateKey.from_private_bytes(bytes.fromhex(read(name).split()[-1]))
    signature = key.sign(b"tally/sign/v1\n" + ledger + b"\1" + len(events).to_bytes(8, "big") + root)
    batch = encode({1: list(events), 2: encode({1: public_key(name), 2: 1, 3: signature})})
    return {rpc.APPEND: encode({1: batch, 2: 2, 3: 30000})}


def events() -> int:
    """Return the number of events in the log, which also has the nodes' own records."""
    return int(tally("log").out.count(" by principal/"))


def every_kind(robot: Caller) -> dict[int, Message]:
    """Return a request of each kind that a node serves without an error, except for `transfer`."""
    event = draft(robot, "alice", stop=False)
    signer = part(decode(event), REQUIRED_SIGNERS)
    bodies: dict[int, Message] = {
        rpc.GET: {1: 1},
        rpc.LOG: {5: 10},
        rpc.PROVE: {1: 1, 3: 30000},
        rpc.STATUS: {},
        rpc.KEY: {1: signer[1]},
        rpc.SUBJECT: {1: b"principal/alice"},
        rpc.TRANSFER: {2: int(time.time() * 1000), 3: public_key("alice"), 4: bytes(64)},
        rpc.CHECK: dict(QUESTION),
        rpc.LIVE: {},
        rpc.APPROVALS: {},
        rpc.ASK: {1: event},
        rpc.CONFIGS: {1: 1},
        rpc.SERVING: {},
        rpc.EFFECTS: {1: event},
        rpc.VALIDITY: {1: DELEGATION_GRANTED},
    }
    requests: dict[int, Message] = {kind: {kind: encode(body)} for kind, body in bodies.items()}
    schema = read(Path(SOURCE, "proto/rpc.proto")).split("message Request {")[1].split("}")[0]
    check({*requests, rpc.APPEND} == set(map(int, re.findall(r"= (\d+);", schema))), "a kind is not tested")
    return requests | {rpc.APPEND: append(robot, "bob", draft(robot, "bob", stop=True))}


def levels(robot: Caller, table: list[tuple[Caller, str, bool]]) -> None:
    """Each row has a caller, its level, and whether its server records events."""
    for caller, level, writes in table:
        requests, before = every_kind(robot), events()
        allowed = set(requests) - {rpc.TRANSFER} - (set() if writes else {rpc.APPEND})
        if level == "gate":
            allowed = {rpc.CHECK, rpc.STATUS, rpc.CONFIGS}
        if level == "none":
            check({caller.post(request).status for request in requests.values()} == {UNAUTHORIZED}, caller.url)
            continue
        alone = [caller.ask(request) for request in requests.values()]
        for responses in alone, caller.ask_all(*requests.values()):
            for kind, response in zip(requests, responses, strict=True):
                row = caller.url, level, kind, response
                check(response.get(CODE, 0) == (0 if kind in allowed else E_ACCESS), row)
                refusal = {CODE, TEXT, rpc.ERROR_CAUSE, RELEASE}
                check(PIPELINE_MAX in response if kind in allowed else set(response) == refusal, row)
        check(events() == before + (rpc.APPEND in allowed), (caller.url, level))
        status = part(caller.ask({rpc.STATUS: b""}), rpc.STATED)
        check((set(status) <= {1, 2, 3, 12, 13, 14, 16, 20, 25, 32}) == (level == "gate"), status)
        check({2, 12, 25} <= set(status), status)


def bad_input(robot: Caller, gate: Caller) -> None:
    """A request that hides behind another, or that the server does not understand, never reaches a node."""
    status, get = encode({rpc.STATUS: b""}), encode({rpc.GET: encode({1: 1})})
    for caller in robot, gate:
        for request in status + get, get + status, status + encode({40: 1}), b"\xff", b"":
            check(caller.ask(request).get(CODE) in (E_MALFORMED, E_INVALID), request)
    for body in b"", b"\0\0\0", rpc.frames(status)[:-1], rpc.frames(status) + b"\0", rpc.frames(*[status] * 257):
        check(robot.http("/v1/rpc", body).status == 400, body)
    check(robot.http("/v1/rpc", rpc.frames(status), "json").status == 415, "the type")
    check(all(CODE not in one for one in robot.ask_all(*[get] * 256)), "a full POST")
    event = draft(robot, "alice", stop=False)
    leaky = encode(decode(event) | {SUBJECT: b"model/ghp_" + secrets.token_hex(18).encode()})
    response = robot.ask(append(robot, "alice", leaky))
    check(response.get(CODE) == E_INVALID and "GitHub token" in str(response), response)


def waiting(robot: Caller) -> None:
    """More requests wait for a record than a caller has workers."""
    size = robot.http("/v1/ledger").json()["records"]
    brief = part(robot.ask({rpc.LOG: encode({1: size, 4: INCIDENT_OPENED, 5: 10, 6: 50})}), rpc.LOGGED)
    check(1 not in brief and brief[2] == brief[3], brief)
    request = rpc.frames({rpc.LOG: encode({1: size, 4: INCIDENT_OPENED, 5: 10, 6: 60000})})

    def follow() -> bytes:
        while (reply := robot.http("/v1/rpc", request)).status == 429:
            pass
        return bytes(reply.body)

    with ThreadPoolExecutor(20) as pool:
        polls = [pool.submit(follow) for _ in range(20)]
        event = draft(robot, "bob", stop=True)
        check(CODE not in robot.ask(append(robot, "bob", event)), "the append")
        check(all(event in poll.result() for poll in polls), "a waiting request missed the record")


def documents(robot: Caller) -> None:
    """A certificate reads by the roles of its principal, whatever the default scope is."""
    content = secrets.token_hex(16).encode()
    check(robot.http("/v1/documents", content).status == OK, "the upload")
    path = f"/v1/documents/{hashlib.sha256(content).hexdigest()}"
    reply = reader("alice").http(path)
    check(reply.body == content, f"a global role: {reply}")
    check(reader("alice").http("/v1/documents", b"A report.").status == OK, "a person uploads")
    check(reader("auditor").http(path).status == FORBIDDEN, "a reader that is no principal")
    check(reader("laptop").http(path).body == content, "a certificate that was issued for a person")
    check(reader("edge").http("/v1/documents", b"More.").status == FORBIDDEN, "a gate uploads nothing")
    for other in "/v1/records/1", "/v1/ledger", "/v1/people", "/api/ledger":
        check(reader("alice").http(other).status in (UNAUTHORIZED, FORBIDDEN), other)
    tally("reader revoke auditor --key=alice")
    until(lambda: reader("auditor").post({rpc.STATUS: b""}).status == UNAUTHORIZED, "a revocation ends access")
    check(reader("auditor").http(path).status == UNAUTHORIZED, "also to documents")


def suspension(robot: Caller) -> None:
    """A suspended person's credential checks, and delivers the stops of others. The node and the server agree."""
    callers = token("carol", "full"), reader("carol"), AtNode("carol")
    gate = Caller(SITE, tally("gateway token --tokens=server/tokens --name=g --access=gate --for=carol").out.strip())
    gate.ca, own = "ca.crt", append(robot, "carol", draft(robot, "carol", stop=True))
    admitted(gate)
    check(CODE not in callers[-1].ask({rpc.LIVE: b""}), "the connection to the node is open")
    tally(f"principal suspend {ADMINS} --principal=carol --cause=departure")
    for caller in callers:
        until(lambda caller=caller: caller.ask({rpc.LIVE: b""}).get(CODE) == E_ACCESS, "access ends")
        requests, before = every_kind(robot), events()
        stop, plain = requests.pop(rpc.APPEND), draft(robot, "alice", stop=False)
        for kind in rpc.CHECK, rpc.STATUS, rpc.CONFIGS:
            request = requests.pop(kind)
            check(CODE not in caller.ask(request) and CODE not in gate.ask(request), kind)
        root, story = ({rpc.SUBJECT: encode({1: b"base/absent"} | proof)} for proof in ({}, {2: 1}))
        drafted = caller.ask(root)
        check(drafted.get(CODE) == E_NOT_FOUND, f"the stop of an artifact cannot be drafted: {drafted}")
        check(gate.ask(root).get(CODE) == E_ACCESS, "a gate drafts no stop")
        mixed = append(robot, "alice", draft(robot, "alice", stop=True), plain)
        for request in *requests.values(), story, own, append(robot, "alice", plain), mixed:
            check(caller.ask(request).get(CODE) == E_ACCESS, request)
        check(gate.ask(stop).get(CODE) == E_ACCESS, "a gate never appends")
        check(events() == before, "a refused request has recorded something")
        check(rpc.APPENDED in caller.ask(stop) and events() == before + 1, "the stop")
    stop = every_kind(robot)[rpc.APPEND]
    check(callers[0].ask_all(stop, requests[rpc.GET])[1].get(CODE) == E_ACCESS, "a read behind a stop")
    digest = hashlib.sha256(b"A report.").hexdigest()
    check(reader("carol").http(f"/v1/documents/{digest}").status == FORBIDDEN, "documents")


def set_up(stack: contextlib.ExitStack) -> None:
    """Start a restricted node and its server."""
    os.chdir(stack.enter_context(tempfile.TemporaryDirectory(prefix="tally-rpc-")))
    certificate("ca", "DNS:ca")
    certificate("https", f"IP:{HOST}", "ca")
    line = good("tallyd", "setup", "--name=n1", f"--address={HOST}").out.strip()
    os.environ["TALLY_LOG_CA"] = "ca.crt"
    tally(f"setup --name=acme --policy=small --people={PEOPLE} --restrict-reading --server={SITE}/ "
          "--tls-cert=https.crt --tls-key=https.key", line)  # fmt: skip
    node = stack.enter_context(subprocess.Popen(["tallyd", "run", "--config=n1.yaml"], stderr=subprocess.DEVNULL))
    stack.callback(node.kill)
    os.environ.update(TALLY_CLUSTER=f"tls+tcp://{HOST}:7500", TALLY_TRUST="ledger.trust", TALLY_CERT="alice.pem")
    until(lambda: run("tally", "cluster", "status", "--timeout=3").status == 0, "the node leads")
    tally(f"environment register {ADMINS} --environment=production --kind=production")
    tally("reader issue edge --access=gate")
    tally("reader issue auditor --access=full")
    tally("reader issue laptop --access=full --for=bob")
    settings = re.sub(r"(?m)^  default_scope:.*\n", "", read("server/server.yaml"))
    install("server/server.yaml", settings.replace("\naccess:\n", "\naccess:\n  default_scope: all\n"))
    stack.enter_context(server("serve", "--config=server/server.yaml"))


def main(stack: contextlib.ExitStack) -> None:
    """Run everything against one ledger."""
    set_up(stack)
    robot, gate = token("robot", "full"), token("serving", "gate")
    table = [(robot, "full", True), (gate, "gate", True), (Caller(SITE, "", "ca.crt"), "none", True)]
    table += [(admitted(reader("alice")), "full", True), (reader("edge"), "gate", True)]
    common = {"cluster": [os.environ["TALLY_CLUSTER"]], "reader_certificate": "alice.pem", "trust": "ledger.trust"}
    access = {"tokens": "server/tokens", "anonymous": "gate", "log_readers": True}
    install(
        "other.yaml",
        json.dumps(common | {"listen": f"{HOST}:7701", "state": "other", "read_only": True, "access": access}),
    )
    read_only = stack.enter_context(server("serve", "--config=other.yaml"))
    del os.environ["TALLY_TRUST"]
    options = f"--listen={HOST}:7702", "--tokens=server/tokens", "--ca=ledger.trust"
    without_trust = stack.enter_context(server("gateway", *options))
    os.environ["TALLY_TRUST"] = "ledger.trust"
    for url in read_only, without_trust:
        table += [(Caller(url, robot.token), "full", False), (Caller(url, gate.token), "gate", False)]
    table += [(Caller(read_only), "gate", False), (Caller(without_trust), "none", False)]
    levels(robot, table)
    log_reader = admitted(Caller(read_only, reader_credential("alice", read_only.rstrip("/"))))
    check(b"document_readers" in log_reader.http("/v1/documents/" + "0" * 64).body, "documents need their own key")
    held = gate.ask({rpc.CHECK: encode({**QUESTION, 10: 60000})})
    check(CODE not in held and rpc.MEMBER_URLS not in held, held)
    bad_input(robot, gate)
    waiting(robot)
    documents(robot)
    suspension(robot)


with contextlib.ExitStack() as resources:
    main(resources)
