#!/usr/bin/env python3
"""Goal: the probe or a metric shows each broken resource of a server, and no longer after its repair.

Method: the resources of a server and of a sidecar break one after another. Those of the replica alone must make it
unready, and shared ones must not. Meanwhile it must record a stop. test_serve breaks the reader certificate and the
nodes.
"""

import base64
import contextlib
import hashlib
import http
import json
import os
import re
import resource
import secrets
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.histories import Histories
from runner.http_api import Client, sandbox, token
from runner.mock_s3 import REGION, ROOT, error, mock_s3
from runner.tile_server import Log
from support import Cluster, check, freeze, good, until

HOST = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3))
SERVER, MONITORING = f"{HOST}:7700", Log(f"http://{HOST}:7790/")
LISTENERS = f"--listen={SERVER} --monitoring={HOST}:7790"
ADMINS = "--key=alice --with=bob --ack=committed"
QUESTION = {"root": "0" * 64, "environment": "production"}
SIGNER = """#!/bin/sh
[ "$1" = sign ] || exec openssl pkey -in own.pem -pubout
cat >signed && exec openssl pkeyutl -sign -rawin -inkey own.pem -in signed
"""


def tally(line):
    return good("tally", *line.split())


def shown():
    """Return the answer of /readyz, and the resources that the metrics report."""
    metrics = MONITORING.get("metrics").body.decode()
    failing = re.findall(r'^tally_server_resource_failing\{resource="(\w+)"\} 1$', metrics, re.MULTILINE)
    return MONITORING.get("readyz").body.decode(), set(failing)


def expect(says="ready\n", failing=""):
    until(lambda: (now := shown())[0].startswith(says) and now[1] == set(failing.split()), f"{says} {failing}")


@contextlib.contextmanager
def running(line):
    # Python ignores SIGXFSZ, so a write beyond the limit fails as on a full disk.
    with subprocess.Popen(["tally", *line.split()], stdout=subprocess.PIPE, restore_signals=False) as process:
        try:
            check(process.stdout.readline(), f"{line} did not start")
            expect()
            yield process.pid
        finally:
            process.kill()


def serving(more):
    Path("server.yaml").write_text(
        f"cluster: [{os.environ['TALLY_CLUSTER']}]\ntrust: server.trust\nstate: state\nlisten: {SERVER}\n"
        f"monitoring: {HOST}:7790\naccess: {{tokens: tokens, anonymous: full}}\n{more}\n"
    )
    return running("serve --config=server.yaml")


@contextlib.contextmanager
def replaced(path, text=None):
    """Remove a file or a folder, or put a file in its place. All must be well after the repair."""
    Path(path).rename("away")
    if text is not None:
        Path(path).write_text(text)
    yield
    Path(path).unlink(missing_ok=True)
    Path("away").rename(path)
    expect()


def enrol():
    good("openssl", "genpkey", "-algorithm", "ed25519", "-out", "own.pem")
    public = base64.b64decode(good("openssl", "pkey", "-in", "own.pem", "-pubout").out.split("\n")[1])[-32:].hex()
    Path("enrol.json").write_text(json.dumps({"subject": "principal/own", "key_enrolled": {"public_key": public}}))
    tally(f"principal register {ADMINS} --principal=own --kind=human")
    tally(f"append enrol.json {ADMINS}")
    tally(f"role grant {ADMINS} --principal=own --role=approver")
    return public


def incident():
    return {"incident": "i" + secrets.token_hex(4), "severity": "high", "kind": "harm", "comment": "At once"}


def stop(public):
    """Record a stop with a comment as a draft and a batch."""
    client = Client(SERVER)
    body = {"options": incident(), "actor": "own", "signers": [{"public_key": public}]}
    draft = client.ask("/v1/drafts/incident-open", body).json()
    ledger = bytes.fromhex(client.ask("/v1/ledger").json()["ledger_id"])
    leaf = hashlib.sha256(b"\0" + base64.b64decode(draft["event"])).digest()
    Path("message").write_bytes(b"tally/sign/v1\n" + ledger + b"\1" + (1).to_bytes(8, "big") + leaf)
    good("openssl", "pkeyutl", "-sign", "-rawin", "-inkey", "own.pem", "-in", "message", "-out", "signature")
    signature = {"public_key": public, "signature": Path("signature").read_bytes().hex()}
    comment = {"salt": draft["salts"][0]["salt"], "content": base64.b64encode(b"At once").decode()}
    batch = client.ask("/v1/batches", {"events": [draft["event"]], "signatures": [signature], "documents": [comment]})
    check(batch.json()["outcomes"][0]["verdict"] == "allow", batch)


def shared_folders_leave_it_ready(public):
    for folder, name, text in ("documents", "documents", None), ("notify", "notification_queue", ""):
        with replaced(f"state/{folder}", text):
            expect(failing=name)
            Client(SERVER).ask("/v1/check", QUESTION, 422)
            stop(public)


def expect_server_error(method, path, body=None):
    client = Client(SERVER)
    client.send(method, path, body)
    refused = client.receive(method, path)
    check(refused.status >= http.HTTPStatus.INTERNAL_SERVER_ERROR, refused)


def its_own_files_make_it_unready(public):
    trust = Path("server.trust").read_text()
    with replaced("server.trust", trust + "# tally expires 1000000000\n"):
        until(lambda: MONITORING.metric('tally_expiry_due{kind="trust_file"}'), "the expiry is reported")
        expect()
        stop(public)
    for text in None, "damaged\n":
        with replaced("server.trust", text):
            expect("the trust file")
            expect_server_error("POST", "/v1/check", QUESTION)
            expect_server_error("GET", "/v1/models")
            stop(public)
    with replaced("server.trust", Path("other.trust").read_text()):
        until(lambda: shown()[0] != "ready\n", "the trust file of another ledger is noticed")
        expect_server_error("GET", "/v1/models")
    for text in None, "damaged\n":
        with replaced("tokens", text):
            expect("the file of the tokens")
            stop(public)
    with replaced("state/log", ""):
        expect("the server cannot write to its state folder")
        stop(public)


def it_connects_without_the_trust_file(node):
    """While the node is paused, each request occupies a connection, so the later ones need new connections."""
    for setting, text in ("", None), ("", "damaged\n"), ("ca: server.trust", None):
        with serving(setting), replaced("server.trust", text):
            clients = [Client(SERVER) for _ in range(6)]
            freeze(node)
            try:
                for client in clients:
                    client.send("GET", "/v1/ledger")
                Client(SERVER).ask("/v1/health")
            finally:
                os.kill(node, signal.SIGCONT)
            for client in clients:
                response = client.receive("GET", "/v1/ledger")
                check(response.status == http.HTTPStatus.OK, response)
            expect_server_error("POST", "/v1/check", QUESTION)


def a_full_disk_makes_it_unready(pid, public):
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (0, resource.RLIM_INFINITY))
    expect("the server cannot write to its state folder", "documents notification_queue")
    stop(public)
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
    expect()


def a_copy_that_cannot_grow_makes_it_unready(public):
    """The folder itself is writable."""
    with replaced("state/log/tile", ""):
        stop(public)
        until(lambda: "copy" in shown()[0], "the server says that its copy fails")


def failed_requests_are_counted():
    def counts():
        return [MONITORING.metric(f"tally_http_{name}_total") for name in ("requests", "failures")]

    client, before = Client(SERVER), counts()
    client.ask("/v1/health")
    client.ask("/v1/check", QUESTION, 422)
    with replaced("state/documents"):
        client.ask("/v1/documents", b"minutes", 500)
    until(lambda: counts() == [before[0] + 2, before[1] + 1], "one of two requests has failed")


def idle_connections_end():
    """The default of 75 seconds exceeds the client's time-out."""
    with serving("idle_timeout: 50ms"), socket.create_connection((HOST, 7700), timeout=60) as kept:
        kept.sendall(f"GET /v1/health HTTP/1.1\r\nHost: {SERVER}\r\n\r\n".encode())
        with kept.makefile("rb") as stream:
            response = stream.read().lower()
        check(response.startswith(b"http/1.1 200") and b"connection: close" not in response, response)


def a_bucket_leaves_it_ready(public):
    Path("credentials").touch(0o600)
    Path("credentials").write_text(f"[default]\naws_access_key_id={ROOT.name}\naws_secret_access_key={ROOT.secret}\n")
    with mock_s3(HOST, 9000) as s3:
        s3.ask("PUT /docs")
        bucket = f"url: '{s3.url('docs/')}', region: {REGION}, credentials: credentials"
        with serving(f"documents: {{bucket: {{{bucket}}}}}"):
            s3.script = lambda _: error(403, "AccessDenied")
            expect(failing="documents")
            stop(public)
            replies = threading.Event()
            s3.script = lambda _: None if replies.wait() else error(500, "InternalError")
            expect(failing="documents")
            replies.set()
            expect()


def a_sidecar_reports_its_key_and_its_folder(bearer):
    def command(status):
        event_id = f"{time.time_ns() // 10**6:012x}7{secrets.token_hex(2)[:3]}8{secrets.token_hex(8)[:15]}"
        client = Client(SERVER, bearer)
        client.send("POST", "/v1/commands/incident-open", {"event_id": event_id, "options": incident()})
        response = client.receive("POST", "/v1/commands/incident-open")
        check(response.status // 100 == status // 100, response)

    Path("bin").mkdir()
    Path("bin/tally-signer-test").write_text(SIGNER)
    Path("bin/tally-signer-test").chmod(0o700)
    os.environ["PATH"] += f":{Path('bin').resolve()}"
    tally("keygen --name=own --out=own --signer=test --uri=key")
    with running(f"gateway {LISTENERS} --tokens=tokens --trust=server.trust --key=own --state=sidecar --timeout=2s"):
        Path("own.pem").rename("away")
        command(500)
        until(lambda: MONITORING.metric("tally_http_failures_total") == 1, "the failure is counted")
        Path("away").rename("own.pem")
        command(200)
        check(MONITORING.metric("tally_http_failures_total") == 1, "a success counts as a failure")
        with replaced("sidecar"):
            expect("the server cannot write to its state folder")
            command(200)
        with replaced("server.trust"):
            expect("the trust file")
            command(200)
        with replaced("server.trust", Path("other.trust").read_text()):
            until(lambda: shown()[0] != "ready\n", "the trust file of another ledger is noticed")


def a_recovery_shows_until_it_is_acknowledged(cluster):
    def unacknowledged():
        return MONITORING.metric("tally_recovery_unacknowledged")

    histories = Histories(cluster)
    os.environ.update(cluster.env)
    with running(f"gateway {LISTENERS} --tokens=tokens"):
        check(not unacknowledged(), "a recovery that never happened")
        histories.recover(histories.export())
        until(unacknowledged, "the recovery is reported")
        tally(f"cluster acknowledge --ledger=demo --key={cluster.key('admin')}")
        until(lambda: not unacknowledged(), "the acknowledgement is noticed")


def main():
    with Cluster(1) as other, sandbox() as node:
        shutil.copy(os.environ["TALLY_TRUST"], "server.trust")
        shutil.copy(other.env["TALLY_TRUST"], "other.trust")
        public, bearer = enrol(), token("ci", "full")
        tally("model create --key=alice --model=first --owner=alice --risk-tier=low")
        with serving("notify: {targets: [{name: chat, command: [/bin/true]}]}") as pid:
            failed_requests_are_counted()
            shared_folders_leave_it_ready(public)
            its_own_files_make_it_unready(public)
            a_full_disk_makes_it_unready(pid, public)
            a_copy_that_cannot_grow_makes_it_unready(public)
        it_connects_without_the_trust_file(node)
        idle_connections_end()
        a_bucket_leaves_it_ready(public)
        a_sidecar_reports_its_key_and_its_folder(bearer)
        a_recovery_shows_until_it_is_acknowledged(other)


main()
