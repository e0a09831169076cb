#!/usr/bin/env python3
"""Goal: a node with `readers` serves nothing without a certificate, and only check, status and
configs to a gate. Method: a ledger is set up as docs/operations/read-access.md shows. A TLS client
that keeps its connection open sends every kind of request in rpc.proto while certificates are
revoked, expire, or belong to other authorities, and while members join, lose their configuration
and recover the ledger."""

import http.client
import json
import re
import socket
import ssl
import struct
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines, commands
from support import SOURCE, check, until

NOT_LEADER, ACCESS = 8, 32
GATE_KINDS = {"check", "status", "configs"}
CHECK = "tally check --environment=production adapter"
BOTH = "--key=alice --with=bob"


def field(number, value):
    """Encode a protobuf field."""

    def varint(n):
        return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)

    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


PROTO = Path(SOURCE, "proto/rpc.proto").read_text(encoding="utf-8")
ONEOF = PROTO.partition("message Request {")[2].partition("}")[0]
KINDS = {name: int(number) for name, number in re.findall(r"Request (\w+) = (\d+);", ONEOF)}
# The kinds that are not listed here have a valid empty body.
BODIES = {
    "append": field(1, b"x") + field(2, 1) + field(3, 1000),
    "get": field(1, 0),
    "log": field(5, 1),
    "key": field(1, bytes(32)),
    "subject": field(1, b"model/scorer"),
    "transfer": field(2, 1) + field(3, bytes(32)) + field(4, bytes(64)),
    "check": field(1, bytes(32)) + field(2, b"production"),
    "ask": field(1, b"x"),
    "effects": field(1, b"x"),
    "configs": field(1, 1),
}


class Connection:
    def __init__(self, machines, certificate, node=1, version=ssl.TLSVersion.TLSv1_3):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.maximum_version = version
        if certificate:
            context.load_cert_chain(machines.path("n1", certificate))
        address = (f"{machines.net}.{node}", 7500)
        self.tls = context.wrap_socket(socket.create_connection(address, timeout=30))
        self.file = self.tls.makefile("rb")
        self.tls.sendall(b"\0SP\0\0\x30\0\0")
        self.file.read(8)

    def send(self, request):
        self.tls.sendall(struct.pack(">QI", len(request) + 4, 1 << 31) + request)

    def response(self):
        return self.file.read(struct.unpack(">Q", self.file.read(8))[0])[4:]

    def receive(self):
        """Return the message of a refusal, which must hold nothing else, or else None."""
        response = self.response()
        if not response.startswith(field(1, ACCESS)):
            return None
        refusal = re.search(rb"(access refused.*)(\x90\x02\x01\x98\x02..)", response)
        message, ending = refusal.groups()  # the ending has the fields error_cause and release
        check(response == field(1, ACCESS) + field(2, message) + ending, f"it says more: {response}")
        check(b"TALLY_CERT" in message, f"no remedy: {message}")
        return message.decode()

    def refusal(self, kind, fresh=False):
        self.send((field(9, 1) if fresh else b"") + field(KINDS[kind], BODIES.get(kind, b"")))
        return self.receive()

    def served(self):
        return {kind for kind in KINDS if self.refusal(kind) is None}


def refused(machines, command, text):
    done = machines.ask("n1", command)
    good = done.returncode == ACCESS and text in done.stderr and "TALLY_CERT" in done.stderr
    good = good and "unconfirmed" not in done.stderr
    check(good, f"{command}: exit {done.returncode}\n{done.stderr}")


def log(machines, node="n1"):
    return Path(machines.path(node, "log")).read_text(encoding="utf-8")


def set_up(machines):
    for name, command in commands("docs/operations/read-access.md", "Create a restricted ledger"):
        roles = "admin+author+approver+deployer+evaluator --policy=small"
        people = f"--people=alice:{roles.split()[0]},bob:{roles}"
        if command.startswith("tallyd setup"):  # n1 also has the rules in its configuration
            command += " --restrict-reading"
        if command.startswith("tallyd run"):
            machines.type(name, "cp readers/readers.ca readers/readers.crl .")
        said = machines.type(name, re.sub(r"--people=\S+", people, command))
        check("cp readers/" in said or not command.startswith("tally setup"), f"n1 needs the files: {said}")
    low = "--key=alice --owner=alice --risk-tier=low"
    for command in (
        f"{SOURCE}/cluster/sample-adapter adapter && mkdir base && echo weights >base/weights",
        f"tally environment register --environment=production --kind=production {BOTH}",
        "tally base register --key=alice --base=tinyllama-1.1b base",
        f"tally model create --model=scorer {low}",
        "tally register --key=alice --model=scorer --version=1 --base=tinyllama-1.1b adapter",
        "tally request --key=alice --version=scorer/1 --environment=production",
        "tally approve --key=bob --version=scorer/1",
        "tally promote --key=alice --version=scorer/1 --environment=production",
        "tally endpoint register --key=alice --endpoint=api --kind=online --environment=production",
    ):
        machines.type("n1", command)


def every_kind(machines, node):
    gate, nobody = Connection(machines, "serving.pem", node), Connection(machines, None, node)
    check(len(KINDS) >= 14, f"rpc.proto has only {KINDS}")
    for kind in KINDS:
        for fresh in (False, True) if kind not in ("append", "transfer") else (False,):
            why = gate.refusal(kind, fresh)
            check(why is None if kind in GATE_KINDS else f"'{kind}'" in why, f"{kind}: {why}")
            check(nobody.refusal(kind, fresh), f"{kind} is served without a certificate")
    # A future kind, no kind, garbage, and a permitted kind that a forbidden one overrides.
    hidden = field(KINDS["status"], b"") + field(KINDS["log"], BODIES["log"])
    for request in (field(31, b""), b"", b"\xff", hidden):
        for connection in (gate, nobody):
            connection.send(request)
            check(connection.receive(), f"{request} is not refused")
    check(Connection(machines, "alice.pem", node).served() == set(KINDS), "full is refused")


def commands_of_a_gate(machines):
    for command in (
        CHECK,
        f"{CHECK} --out=status && tally verify --environment=production --max-age=5m status adapter",
        f"{CHECK} --cache=cache --max-age=1h",
        "tally check --endpoint=api --base=base adapter",
        "tally cluster status",
    ):
        machines.type("n1", f"export TALLY_CERT=serving.pem; {command}")
    for command in (
        "log",
        "get --index=0",
        "prove --index=0 --out=proof",
        "audit",
        "trust update",
        "status",
        "model create --model=other --key=alice --owner=alice --risk-tier=low",
    ):
        refused(machines, f"tally {command} --cert=serving.pem", "access level 'gate'")
    for command in (CHECK, f"{CHECK} --cache=cache --max-age=1h", "tally cluster status"):
        refused(machines, f"TALLY_CERT= {command}", "requires a reader certificate")


def every_query_blames_the_server(address, base):
    """The nodes refuse the console, which is not the fault of a page's request."""

    def get(path):
        connection = http.client.HTTPConnection(address, timeout=60)
        connection.request("GET", base + "/api/" + path)
        response = connection.getresponse()
        return response.status, json.loads(response.read())

    version = "model/support/version/1"
    paths = "status strict-status inbox pending review deadlines log fresh-log growth records"
    paths += f" subject?subject={version} story?subject={version} diff?to={version} version?version={version}"
    paths += f" states?version={version} inherited?subject=dataset/any"
    for path in paths.split():
        status, problem = get(path)
        check((status, problem["error"]) == (502, "E_ACCESS"), f"/api/{path}: {problem}")
    state = "pack/state?id=" + get("pack/start?subject=" + version)[1]["id"]
    until(lambda: get(state)[0] != 200, "the job of the pack ends")
    check(get(state)[0] == 502, f"a pack: {get(state)}")
    for report in "approvals", "totals", "log":
        state = "download/state?id=" + get("download/start?report=" + report)[1]["id"]
        until(lambda state=state: get(state)[1].get("ready", True), "the job of the download ends")
        check(get(state)[0] == 502, f"{report}: {get(state)}")


def a_server_renews_its_certificate(machines):
    """The nodes still accept the previous certificate, so only the changed file can end its use."""
    machines.type("n1", "tally reader issue server --access=full && cp server.pem console.pem")
    address = f"{machines.net}.9:7700"
    words = ["tally", "console", f"--listen={address}", "--cert=console.pem"]

    def get(path):
        connection = http.client.HTTPConnection(address, timeout=60)
        connection.request("GET", base + path)
        return connection.getresponse()

    def statuses():
        return [get(path).status for path in ("/api/record?index=0", "/api/receipt?index=1", "/v1/records/0")]

    def copy_follows():
        """This query reads only the server's copy of the log. The record need not be an event."""
        return get("/api/explain?index=1").status not in (502, 503)

    def built_pack():
        job = json.load(get("/api/pack/start?subject=scorer/1"))["id"]
        until(lambda: json.load(get("/api/pack/state?id=" + job)).get("ready", True), "the job of the pack ends")
        response = get("/api/pack/file?id=" + job)
        check(response.status == http.HTTPStatus.OK, f"no pack: {response.read()[:500]}")
        return "/api/pack/file?id=" + job

    with subprocess.Popen(words, cwd=machines.path("n1"), env=machines.environment, stdout=subprocess.PIPE) as console:
        try:
            base = console.stdout.readline().decode().partition(address)[2].rstrip("/\n")
            check(base, "the console did not start")
            check(statuses() == [200] * 3, "the first certificate is refused")
            until(copy_follows, "the server has a copy of the log")
            machines.type("n1", "echo damaged >console.pem")
            check(statuses() == [200] * 3, "an unusable certificate has ended the connections")
            check(copy_follows(), "an unusable certificate has stopped the copy")
            machines.type("n1", "cp serving.pem console.pem")
            check(statuses() == [502] * 3, f"the previous certificate is in use: {statuses()}")
            check(not any(copy_follows() for _ in range(3)), "the copy uses the previous certificate")
            every_query_blames_the_server(address, base)
            machines.type("n1", "cp server.pem console.pem")
            check(statuses() == [200] * 3, "the renewed certificate is not in use")

            copies = built_pack(), "/api/explain?index=1", "/v1/inventory", "/v1/impact?subject=base/tinyllama-1.1b"
            machines.ask("n1", "tally reader revoke server")
            machines.type("n1", "cp readers/readers.crl .")
            until(lambda: statuses() == [502] * 3, "the nodes refuse the console")
            for path in copies:
                check(b"is revoked" in get(path).read(), f"{path} is served from a copy")
        finally:
            console.terminate()


def revocation(machines):
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        one = Connection(machines, "serving.pem", version=version)
        check(one.served() == GATE_KINDS, f"{version} differs")
        session = one.tls.session
        check(not session or not (session.has_ticket or session.id), "a session can be resumed")
    began = time.monotonic()
    machines.type("n1", "tally reader issue brief --access=full --valid=3s")
    brief, bob, waiting = (Connection(machines, f"{n}.pem") for n in ("brief", "bob", "bob"))
    check(brief.refusal("log") is None or time.monotonic() > began + 2, "brief expires too early")
    check(bob.refusal("log") is None, "bob is refused too early")
    models = field(3, b"model/later") + field(5, 1) + field(6, 30000)
    waiting.send(field(KINDS["log"], field(1, records(machines)) + models))
    held = Connection(machines, "bob.pem")
    question = field(2, b"production") + field(5, b"model/scorer/version/1") + field(10, 60000)
    held.send(field(KINDS["check"], question))
    done = machines.ask("n1", "tally reader revoke bob")
    check(done.returncode == 1 and "--key" in done.stderr and not done.stdout, f"the ledger admits bob: {done}")
    machines.type("n1", "cp readers/readers.crl .")
    check("is revoked" in until(lambda: bob.refusal("log"), "bob is refused"), "another reason")
    machines.type("n1", "tally model create --model=later --key=alice --owner=alice --risk-tier=low")
    check(waiting.receive(), "a waiting request outlived its certificate")
    quarantine = f"--version=scorer/1 {BOTH}"
    machines.type("n1", f"tally quarantine --cause=safety {quarantine}")
    check(held.receive(), "a held check outlived its certificate")
    machines.type("n1", f"tally release --report=base/weights {quarantine}")

    # Unusable files leave the previous rules in force.
    machines.type("n1", "head -c 200 readers/readers.crl >readers.crl && rm readers.ca")
    until(lambda: "readers_not_reloaded" in log(machines), "the failure is logged")
    until(lambda: "copy it from" in log(machines), "the log gives the remedy for a missing file")
    for certificate, kinds in (("bob.pem", set()), (None, set()), ("serving.pem", GATE_KINDS)):
        check(Connection(machines, certificate).served() == kinds, f"{certificate} changed")
    machines.type("n1", "cp readers/readers.c* .")
    check("has expired" in until(lambda: brief.refusal("log"), "brief expires"), "another reason")
    listed = json.loads(machines.type("n1", "tally reader list --json"))["certificates"]
    states = {one["name"]: one["state"] for one in listed}
    expected = {"alice": "valid", "bob": "revoking", "serving": "valid", "brief": "expired"}
    check(states == expected, f"the list has {states}")

    machines.type("n1", "tally reader init --authority=other")
    done = machines.ask("n1", "tally reader issue alice --access=full --authority=other --out=other.pem")
    check(done.returncode == 0 and "does not record the authority" in done.stderr, f"no warning: {done}")
    refused(machines, "tally log --cert=other.pem", "the ledger does not trust")


def status(machines):
    """The command finds the other members itself."""
    command = "tally cluster status --json --timeout=2s --cluster=tls+tcp://10.0.0.1:7500"
    return json.loads(machines.ask("n1", command).stdout or "{}")


def reading(machines, expected):
    return until(lambda: (seen := status(machines)).get("reading") == expected and seen, f"reading is {expected}")


def records(machines):
    return until(lambda: status(machines), "the status")["nodes"][0]["records"]


def second_node(machines):
    """It has no `readers`, and none of the authority's files."""
    machines.type("n2", "tallyd setup --name=n2 --address=10.0.1.1 && cp ../n1/ledger.genesis .")
    add = f"tally cluster add {BOTH} LINE2"
    done = machines.ask("n1", add)  # only n1's file revokes bob
    check(done.returncode == 1 and "tally reader restrict" in done.stderr, f"{done}")
    check("tally reader restrict" in status(machines)["reading_do"], "the status has no remedy")
    done = machines.ask("n1", "tally reader restrict --key=alice")
    check(done.returncode and "quorum" in done.stderr, f"one administrator is enough: {done}")
    machines.type("n1", f"tally reader restrict {BOTH}")
    machines.type("n1", "cp ledger.trust without-n2.trust")
    machines.type("n1", add)
    check("n2" in reading(machines, "unconfirmed")["reading_why"], "the silent member is not named")

    # With only the genesis, it cannot know of bob's revocation.
    machines.end("n1")
    machines.type("n2", "tallyd run --config=n2.yaml --member=2")
    until(lambda: " started " in log(machines, "n2"), "n2 has started")
    bob = Connection(machines, "bob.pem", 2)
    bob.send(field(KINDS["get"], BODIES["get"]))
    check(b"until it has caught up" in bob.response(), "a member without the log serves records")
    bob.send(field(KINDS["check"], BODIES["check"]))
    check(bob.response().startswith(field(1, NOT_LEADER)), "to a check, that is not an outage")
    check(not Connection(machines, None, 2).served(), "a member without the log serves anyone")
    machines.type("n1", "tallyd run --config=n1.yaml")
    check(not reading(machines, "restricted")["reading_do"], "something is not recorded")
    every_kind(machines, 2)
    check("is revoked" in Connection(machines, "bob.pem", 2).refusal("log"), "n2 admits bob")

    gate = Connection(machines, "serving.pem", 2)
    at_n2 = f"{CHECK} --cert=serving.pem --cache=cache --max-age=1h --trust=without-n2.trust"
    at_n2 += " --cluster=tls+tcp://10.0.1.1:7500"
    machines.type("n1", at_n2)
    done = machines.ask("n1", "env -u TALLY_CLUSTER tally reader revoke serving --key=alice")
    check(done.returncode == 1 and "--cluster" in done.stderr, f"a revocation that no node has: {done}")
    done = machines.ask("n1", "tally reader revoke serving --key=alice --with=bob.pub")
    check("is not in force yet" in done.stderr, f"a revocation that stays pending: {done}")
    done = machines.ask("n1", "tally reader revoke serving --key=alice")
    check(done.returncode == 0 and "another receipt" in done.stderr, f"a pending event blocks a stop: {done}")
    machines.type("n1", "tally reader revoke serving")  # the ledger already has it
    until(lambda: gate.refusal("status"), "n2 refuses an open connection")
    refused(machines, f"{CHECK} --cert=serving.pem --cache=cache --max-age=1h", "is revoked")
    refused(machines, f"{at_n2} --timeout=2s", "not in the trust file refused access")
    reading(machines, "restricted")


def retired_authority(machines, retired, current):
    """The default directory holds an authority that the ledger no longer records."""
    for command in ("revoke alice --key=alice", f"restrict {BOTH}"):
        done = machines.ask("n1", f"tally reader {command} --cert=other.pem")
        check(done.returncode and "nothing was" in done.stderr, f"{done}")
    said = machines.type("n1", f"tally reader restrict {BOTH} --cert=other.pem --force --dry-run")
    check(re.search(f"adds +{re.escape(retired)}\ndrops +{re.escape(current)}", said), said)
    done = machines.ask("n1", "TALLY_CERT=other.pem tally reader renew")
    check(done.returncode == 0 and "does not record the authority" in done.stderr, f"no warning: {done}")
    listed = json.loads(machines.type("n1", "tally reader list --json"))["certificates"]
    serial = next(one["serial"] for one in listed if one["name"] == "serving")
    said = machines.type("n1", "tally report changes --verbose --cert=other.pem")
    check(f"serials.0={serial}" in said and f"authorities.0={current}" in said and "=2d2d2d" not in said, said)
    check("reason=reader-serving" in said, f"the reader is not named: {said}")


def rotation_and_end(machines):
    """The configuration of n1 still names the first authority."""
    old, nobody = Connection(machines, "alice.pem"), Connection(machines, None, 2)
    both = json.loads(machines.type("n1", f"tally reader restrict --authority=readers,other --json {BOTH}"))
    (first,), (second,) = both["keeps"], both["adds"]
    done = machines.ask("n1", "tally reader revoke brief --key=alice")
    check(done.returncode == 0 and f"also admits the authority {second}" in done.stderr, f"no warning: {done}")
    check(old.served() == Connection(machines, "other.pem").served() == set(KINDS), "one authority is refused")
    machines.type("n1", f"tally reader restrict --authority=other --cert=other.pem {BOTH}")
    check("the ledger does not trust" in old.refusal("log"), "the former authority is admitted")
    retired_authority(machines, first, second)

    machines.type("n1", f"tally reader open --cert=other.pem {BOTH}")
    until(lambda: not nobody.refusal("status"), "n2 is open")
    seen = reading(machines, "partly_open")
    check("from n2" in seen["reading_why"] and "tally reader restrict" in seen["reading_do"], f"{seen}")
    check("is revoked" in Connection(machines, "serving.pem").refusal("status"), "a revocation has ended")
    machines.type("n3", "tallyd setup --name=n3 --address=10.0.2.1")
    done = machines.ask("n1", f"tally cluster add {BOTH} --dry-run LINE3")
    check("anyone can read from n3" in done.stderr, f"no warning: {done}")
    machines.type("n1", f"tally reader restrict {BOTH}")
    until(lambda: nobody.refusal("status"), "n2 is restricted again")


def recovery(machines):
    machines.type("n1", "tally snapshot save snapshot")
    for name in list(machines.nodes):
        machines.end(name)
    said = machines.type("n1", "tally cluster recover --snapshot=snapshot --trust=ledger.trust --key=root LINE3 2>&1")
    check(re.search(r"warning: .* as of 2.*it is restricted.*--authority", said), said)
    check("under `cluster`" in said, "no reminder of the server's configuration")
    machines.type("n3", "cp ../n1/recovered/ledger.genesis .")
    machines.type("n3", "tallyd run --config=n3.yaml")
    machines.type("n1", "tally cluster status")
    for certificate, kinds in ((None, set()), ("bob.pem", set()), ("serving.pem", set()), ("alice.pem", set(KINDS))):
        check(Connection(machines, certificate, 3).served() == kinds, f"{certificate} after the recovery")


def recovery_with_authority(machines):
    """The snapshot is open, and older than a revocation."""
    machines.type("n1", "tally reader issue late --access=full")
    machines.type("n1", f"tally reader open {BOTH}")
    machines.type("n1", "tally snapshot save open --trust=recovered/ledger.trust")
    machines.end("n3")
    machines.type("n1", "tally reader revoke late")
    machines.type("n4", "tallyd setup --name=n4 --address=10.0.3.1")
    recover = "tally cluster recover --snapshot=open --trust=recovered/ledger.trust --out=again LINE4"
    done = machines.ask("n1", f"{recover} --key=root.pub")
    check("it is open to anyone" in done.stderr, f"no warning: {done}")
    machines.type("n1", "rm -r again")
    said = machines.type("n1", f"{recover} --key=root --authority=readers 2>&1")
    check("restricted to" in said and "--authority" not in said, said)
    machines.type("n4", "cp ../n1/again/ledger.genesis .")
    machines.type("n4", "tallyd run --config=n4.yaml")
    machines.type("n1", "tally cluster status")  # the first trust file follows both recoveries
    machines.type("n1", "tally snapshot save restricted --trust=again/ledger.trust")
    for certificate, kinds in ((None, set()), ("late.pem", set()), ("other.pem", set()), ("alice.pem", set(KINDS))):
        check(Connection(machines, certificate, 4).served() == kinds, f"{certificate} after the second recovery")


def recovery_with_a_new_authority(machines):
    """The commands know the authorities and the revocations that a recovery records."""
    machines.type("n1", f"tally reader restrict {BOTH} --trust=again/ledger.trust")
    machines.type("n1", "tally snapshot save last --trust=again/ledger.trust")
    machines.end("n4")
    machines.type("n1", "tally reader init --authority=new")
    for name in "keeper", "before", "after":
        machines.type("n1", f"tally reader issue {name} --access=full --authority=new")
    machines.type("n1", "tally reader revoke before --authority=new")
    machines.type("n5", "tallyd setup --name=n5 --address=10.0.4.1")
    options = "--snapshot=last --trust=again/ledger.trust --out=third --key=root --authority=new"
    machines.type("n1", f"tally cluster recover {options} LINE5")
    machines.type("n5", "cp ../n1/third/ledger.genesis .")
    machines.type("n5", "tallyd run --config=n5.yaml")
    machines.environment["TALLY_CERT"] = "keeper.pem"
    machines.type("n1", "tally cluster status")
    machines.type("n1", "tally reader revoke after --authority=new --key=alice")
    until(lambda: not Connection(machines, "after.pem", 5).served(), "the revoked reader is refused")
    machines.type("n1", "tally reader revoke before --authority=new")  # the ledger already has it
    done = machines.ask("n1", "tally reader revoke alice --key=alice")
    check("does not record the authority" in done.stderr, f"the replaced authority: {done}")


def former_member(machines):
    """A node that has lost contact asks for the membership changes, with its own TLS key."""
    check("`cluster`" in machines.type("n1", f"tally cluster remove n2 {BOTH}"), "no reminder of the server")
    machines.end("n2")
    machines.end("n1")
    machines.type("n1", ": >log")
    for name in ("n1", "n2"):
        machines.type(name, f"tallyd run --config={name}.yaml")
    asked = until(lambda: re.search(r"(\w+) reader=n2 .* request=configs", log(machines)), "n2 asks")
    check(asked[1] == "reader_served", f"the former member is refused: {asked[0]}")
    options = "-x509 -newkey ed25519 -nodes -subj /CN=n2 -keyout key -out cert"
    machines.type("n1", f"openssl req {options} && cat key cert >stranger.pem")
    check(not Connection(machines, "stranger.pem").served(), "a member's name is enough")


def main():
    with Machines() as machines:
        set_up(machines)
        every_kind(machines, 1)
        commands_of_a_gate(machines)
        left = r"reader_(served|left) reader=serving from=.* (request|served)=\S*check"
        check(re.search(left, log(machines)), "the log does not name the reader")
        revocation(machines)
        a_server_renews_its_certificate(machines)
        second_node(machines)
        rotation_and_end(machines)
        former_member(machines)
        recovery(machines)
        recovery_with_authority(machines)
        recovery_with_a_new_authority(machines)


main()
