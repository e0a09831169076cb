#!/usr/bin/env python3
"""Goal: a stop needs a quorum and its signers, and nothing else.

Method: every stop runs with each optional part broken: the dry run, the document store, the private store and the
receipt. Faults that last until a time-out get one stop of each subject. A sidecar then gets the same faults.
Every stop also runs at a node that is too old for the command, directly and through a server.
"""

import base64
import contextlib
import functools
import hashlib
import http.server
import json
import os
import resource
import secrets
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.gate_world import together
from runner.http_api import Client, sandbox, token
from runner.mock_node import CODE, EFFECTS, Silence, as_too_old, forward, mock_node, responder
from runner.serving_story import record, serve_version
from support import check, good, run

IO, DENIED, REVOKED, SIGNERS, LEVEL, ACCESS, USAGE = 11, 16, 21, 25, 26, 32, 64
ADMINS, APPROVERS = "--key=alice --with=bob", "--key=bob --with=carol"
RECIPE = """{models: [scorer], environment: production, service: robot#, expires: 9d,
  bases: [tiny-llama], code: [c#], data: [d#],
  suites: [{category: quality, suite: holdout, tests: paper#, metrics: [{name: accuracy, at_least: 0.8}]}]}"""

# In these commands, # is the number of a situation, which has subjects of its own.
SET_UP = f"""\
principal register {ADMINS} --principal=robot# --kind=service
key enrol {ADMINS} --principal=robot# --public-key=robot#.pub
role grant {ADMINS} --principal=robot# --role=author
principal update --key=alice --principal=robot# --responsible=alice
delegation grant --key=alice --principal=robot# --scope=model --events=train --expires=9d
base register --key=alice --base=b# {{}}
code register --key=alice --code=c# {{}}
dataset register --key=alice --dataset=d# {{}}
model create --key=alice --model=m# --owner=alice --risk-tier=low
recipe propose --key=alice --recipe=r# --file=recipe#.yaml
evaluate --key=alice --version=scorer/# --category=quality --suite=early --tests=paper# --result=passed
incident open --key=carol --incident=g# --severity=low --kind=outage
environment register {ADMINS} --environment=x# --kind=staging
breakglass open --key=carol --incident=g# --environment=x# --actions=roll-back --expires=1h --uses-max=1 \
--review-due=1d
endpoint register --key=alice --endpoint=f# --environment=production --kind=online
deploy start --key=carol --endpoint=f# --version=scorer/#
request --key=alice --version=scorer/# --environment=production"""
# The commands of a paragraph run in order, and the paragraphs at the same time.
STOPS = f"""\
incident open --key=bob --incident=i# --severity=high --kind=harm --report=paper# --comment=incident#

breakglass close --key=carol --incident=g# --commit=paper#

hold place --key=alice --hold=h# --scope=model/m# --authority=court --order=paper#
model archive --key=alice --model=m# --cause=replaced --commit=paper#

base status {ADMINS} --base=b# --status=revoked --advisory=paper# --comment=base#

dataset quarantine --key=alice --dataset=d# --cause=privacy --comment=data#
dataset withdraw {ADMINS} --dataset=d# --scope=all --commit=paper#

recipe withdraw --key=bob --recipe=r# --commit=paper#

delegation revoke --key=alice --principal=robot# --commit=paper#
role revoke {ADMINS} --principal=robot# --role=author --commit=paper#
principal suspend {ADMINS} --principal=robot# --cause=investigation --commit=paper#
key revoke {ADMINS} --principal=robot# --public-key=robot#.pub --compromised-since={{enrolled}} --commit=paper#

deploy fail --key=carol --endpoint=f# --cause=health --comment=rollout#

monitor --key=carol --endpoint=e# --kind=drift --from=-1h --outcome=breach --report=paper#
deploy retire --key=carol --endpoint=e# --commit=paper#

reject --key=bob --version=scorer/# --cause=safety --comment=reject#
evaluate retract --key=alice --version=scorer/# --suite=early --cause=contamination --comment=retract#
evaluate --key=alice --version=scorer/# --category=safety --suite=late --tests=paper# --result=failed --report=paper#
withdraw {APPROVERS} --version=scorer/# --environment=production --approval --comment=withdraw#
deprecate --key=alice --version=scorer/# --cause=age --comment=deprecate#
quarantine --key=bob --version=scorer/# --cause=safety --comment=quarantine#
revoke {APPROVERS} --version=scorer/# --cause=safety --comment=revoke#"""


def tally(line, status=0, **variables):
    result = run("env", *(f"{name}={value}" for name, value in variables.items()), "tally", *line.split())
    check(result.status == status, f"{line} with {variables}: exit status {result.status}\n{result.text}")
    return result


def logged(subject, kind):
    return good("tally", "log", "--fresh", f"--subject={subject}", f"--type={kind}", "--json").json()


def answer(number):
    return run("tally", "check", "--environment=production", f"v{number}").status


def failing(_request):
    return {CODE: IO}


def silent(_request):
    raise Silence


def undecodable(_request):
    return {EFFECTS: b"\xff"}


def node(dry_run):
    return mock_node(os.environ["TALLY_CLUSTER"], None, dry_run)


@contextlib.contextmanager
def refusing_store():
    class Handler(http.server.BaseHTTPRequestHandler):
        def refuse(self):
            self.rfile.read(int(self.headers.get("Content-Length", "0")))
            self.send_response_only(403)
            self.send_header("Content-Length", "0")
            self.end_headers()

        do_GET = do_HEAD = do_PUT = refuse  # noqa: N815

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


@contextlib.contextmanager
def dead_store(*, listens):
    """Yield the URL of a server that never responds, or that refuses connections."""
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        if listens:
            server.listen(64)
        yield f"http://127.0.0.1:{server.getsockname()[1]}/"


def situation(number, options, says, *, every, **variables):
    """Set up the subjects, and record the stops. Each command must say all of `says`."""
    serve_version(number, f"e{number}")
    Path(f"paper{number}").write_text(f"The paper of situation {number}.\n")
    Path(f"paper{number}.salt").write_text(secrets.token_hex(32) + "\n")
    Path(f"recipe{number}.yaml").write_text(RECIPE.replace("#", str(number)))
    good("tally", "keygen", f"--name=robot{number}", f"--out=robot{number}")
    for line in SET_UP.replace("#", str(number)).splitlines():
        record(line.format(secrets.token_hex(32)))
    check(answer(number) == 0, "the version has no yes to lose")

    def stop(lines):
        for line in lines if every else lines[-1:]:
            result = tally(f"{line} {options} --json", TALLY_CA="", **variables)
            told = result.json()
            check(told["verdict"] == "allow" and not told["effects"]["known"], f"{line}: {told}")
            check(all(text in result.err for text in says), f"{line} does not say {says}: {result.err}")

    enrolled = logged(f"principal/robot{number}", "key.enrolled")["index"]
    paragraphs = STOPS.format(enrolled=enrolled).replace("#", str(number)).split("\n\n")
    together(functools.partial(stop, paragraph.splitlines()) for paragraph in paragraphs)
    check(answer(number) == REVOKED, f"version {number} is not revoked")


def commands(refusing):
    kept = ["is missing from the document store", "tally documents upload"]
    lost = ["is missing from the document store", "could not be kept", "without a receipt"]
    real = os.environ["TALLY_CLUSTER"]
    with (
        node(failing) as fails,
        node(silent) as hangs,
        node(undecodable) as garbles,
        responder(lambda request: as_too_old(forward(real, request))) as too_old,
        dead_store(listens=True) as hung,
        dead_store(listens=False) as down,
    ):
        nowhere = {"TALLY_DOCUMENTS": "alice/store", "XDG_DATA_HOME": Path("alice").resolve()}  # below a file
        together(
            [
                lambda: situation(1, "", kept, every=True, TALLY_CLUSTER=fails, TALLY_DOCUMENTS=refusing),
                lambda: situation(2, "--out=alice/receipt", lost, every=True, TALLY_CLUSTER=fails, **nowhere),
                lambda: situation(3, "", kept, every=False, TALLY_CLUSTER=hangs, TALLY_DOCUMENTS=hung),
                lambda: situation(4, "", kept, every=False, TALLY_CLUSTER=garbles, TALLY_DOCUMENTS=down),
                lambda: situation(14, "", [], every=True, TALLY_CLUSTER=too_old),
            ]
        )
    tally("annotate --key=alice --subject=model/scorer --kind=minutes --file=paper1", ACCESS, TALLY_DOCUMENTS=refusing)


def holding(text):
    return [path for path in Path("private").rglob("*") if path.is_file() and path.read_bytes() == text]


def a_kept_comment_is_uploaded_unless_it_is_erased():
    def erase(number, **variables):
        subject = f"model/scorer/version/{number}"
        target = logged(subject, "version.revoked")["event"]["event_hash"]
        tally(f"erase request --key=alice --subject={subject} --target={target} --ground=unlawful --due=9d")
        tally(f"erase execute --key=alice --with=bob,carol --subject={subject} --method=destroyed", **variables)

    check(holding(b"revoke3") and holding(b"revoke4"), "the comments were not kept")
    erase(3)
    check(not holding(b"revoke3"), "an erasure left the private copy")
    erase(4, XDG_DATA_HOME=Path("another-person").resolve())
    tally("documents upload")
    check(not holding(b"revoke4"), "an upload left the private copy of an erased comment")
    stored = {path.read_bytes() for path in Path(os.environ["TALLY_DOCUMENTS"]).glob("salted/*/*")}
    check({b"revoke1", b"base3", b"base4"} <= stored and not {b"revoke3", b"revoke4"} & stored, stored)


def a_pasted_key_is_left_out_of_a_stop():
    key, pem = Path("alice").read_text(), good("openssl", "genpkey", "-algorithm", "ed25519").out
    seed, body, encoded = key.split("seed ")[1][:64], pem.split("\n")[1], base64.encodebytes(key.encode()).decode()
    stop = "incident open --key=bob --severity=low --kind=harm --incident=pasted"

    def attempt(line, status, *words):
        result = run("tally", *line.split(), *words)
        check(result.status == status and "secret key" in result.err, f"{line}: {result.text}")
        stored = [path.read_bytes() for path in Path(os.environ["TALLY_DOCUMENTS"]).glob("salted/*/*")]
        check(not any(part in f"{result.text}{stored}" for part in (seed, body, *encoded.split()[:2])), line)
        return stored

    for n, text in enumerate((key, " ".join(key.split()), pem, pem + key, encoded)):
        check(f"{n}a: redacted".encode() in attempt(f"{stop}{n}a", 0, f"--comment={n}a: {text}"), "the text is lost")
        attempt(f"{stop}{n}b", 0, "--comment", text, "--store-credentials")
        attempt(f"{stop} --comment {text}", USAGE)  # as the shell splits it without quotes
        attempt(stop, USAGE, f"--comment={text}", f"--comment-file={text}")
        attempt("incident update --key=bob --incident=pasted0a", USAGE, f"--comment={text}")
    attempt(stop, 0, "--comment=" + pem.split("\n", 1)[1])
    serve_version(9)
    attempt(f"revoke {APPROVERS} --cause=safety", 0, f"--comment={key}", "scorer/9")
    check(answer(9) == REVOKED, "the version is not revoked")


def a_pending_stop_is_resumed(refusing):
    serve_version(5)
    line = "revoke --key=bob --with=carol.pub --version=scorer/5 --cause=safety --out=five --comment="
    tally(line + "five", SIGNERS, TALLY_DOCUMENTS=refusing)
    tally("sign --key=carol five.pending")
    tally(line + "another", SIGNERS, TALLY_DOCUMENTS=refusing)
    Path("five.2.pending").replace("five.pending")
    check("documents upload" in tally(line + "five", TALLY_DOCUMENTS=refusing).err, "no reminder to upload")
    check(answer(5) == REVOKED and len(holding(b"five")) == 1, "the resumed revocation")


def an_abandoned_stop_blocks_no_other():
    serve_version(6)
    line = "revoke --key=bob --version=scorer/6 --cause=safety --json"
    abandoned = tally(f"{line} --with=carol.pub", SIGNERS).json()["pending"]
    waiting = [tally(f"{line} --with=carol.pub --comment=other", SIGNERS).json()["pending"] for _ in range(2)]
    check(abandoned != waiting[0] == waiting[1], f"the second event was not resumed: {waiting}")
    check(abandoned in tally(f"{line} --with=carol --comment=six").err, "the abandoned event is not named")
    check(answer(6) == REVOKED and Path(abandoned).exists(), "the third revocation")


def a_pending_vote_outlives_its_request():
    """A rejection goes to the new request. An approval does so only after its file is deleted."""
    serve_version(8)
    request = "request --key=alice --version=scorer/8 --environment=production"
    approve, reject = (f"{vote} --version=scorer/8 --json {APPROVERS}" for vote in ("approve", "reject --cause=safety"))
    record(request)
    files = [tally(f"{line}.pub", SIGNERS).json()["pending"] for line in (approve, reject)]
    record("withdraw --key=alice --version=scorer/8")
    record(request)
    advice = tally(approve, DENIED).err
    check(f"{files[0]} is out of date" in advice and "make a new request" not in advice, advice)
    Path(files[0]).unlink()
    for line in approve, reject:
        check(tally(line).json()["verdict"] == "allow", line)


def a_rejection_does_not_wait_for_its_warnings():
    """After the dry run, the node ignores questions about requests. The command's time-out exceeds the test's."""
    approvals, tried = 12, threading.Event()  # the field of a Request

    def dry_run(request):
        tried.set()
        return forward(os.environ["TALLY_CLUSTER"], request)

    def others(url, request):
        return silent(request) if tried.is_set() and approvals in request else forward(url, request)

    serve_version(7)
    record("request --key=alice --version=scorer/7 --environment=production")
    with mock.patch("runner.mock_node.forward", others), node(dry_run) as url:
        line = "reject --key=bob --version=scorer/7 --cause=safety --timeout=1h --json"
        told = tally(line, TALLY_CLUSTER=url, TALLY_CA="").json()
    check(told["verdict"] == "allow" and "cannot read the warnings" in told["warnings"][0], told)


@contextlib.contextmanager
def sidecar(url, *options):
    address = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3)) + ":7800"
    words = ["env", "TALLY_CA=", "tally", "gateway", f"--listen={address}", f"--cluster={url}", "--tokens=tokens"]
    words += ["--key=bob", "--state=state", *options]
    # Python ignores SIGXFSZ, so a write beyond the limit fails as on a full disk.
    with subprocess.Popen(words, stdout=subprocess.PIPE, restore_signals=False) as process:
        try:
            check(process.stdout.readline(), f"{words} did not start")
            yield address, process.pid
        finally:
            process.terminate()


def new_id():
    return f"{time.time_ns() // 10**6:012x}7{secrets.token_hex(2)[:3]}8{secrets.token_hex(8)[:15]}"


def incident(name):
    return {"incident": name, "severity": "high", "kind": "harm", "comment": name}


def over_http(client, name, public, verdict):
    """Record one stop as a command, and one as a draft and a batch. Return the command's salts."""
    recorded = client.ask("/v1/commands/incident-open", {"event_id": new_id(), "options": incident(name)}).json()
    body = {"options": incident(name + "-draft"), "actor": "own", "signers": [{"public_key": public}]}
    draft = client.ask("/v1/drafts/incident-open", body).json()
    check(draft["expected"]["verdict"] == verdict, draft)
    ledger = bytes.fromhex(good("tally", "cluster", "status", "--json").json()["ledger_id"])
    leaf = hashlib.sha256(b"\0" + base64.b64decode(draft["event"])).digest()
    Path("message").write_bytes(b"tally/sign/v1\n" + ledger + b"\1" + (1).to_bytes(8, "big") + leaf)
    good("openssl", "pkeyutl", "-sign", "-rawin", "-inkey", "own.pem", "-in", "message", "-out", "signature")
    comment = {"salt": draft["salts"][0]["salt"], "content": base64.b64encode(f"{name}-draft".encode()).decode()}
    signature = {"public_key": public, "signature": Path("signature").read_bytes().hex()}
    signed = {"events": [draft["event"]], "signatures": [signature], "documents": [comment]}
    batch = client.ask("/v1/batches", signed).json()
    for outcome, response in (recorded, recorded), (batch["outcomes"][0], batch):
        check(outcome["verdict"] == "allow" and not outcome["effects"]["known"], response)
        check(any("not stored" in note for note in response["notes"]), response)
    return recorded["salts"]


def sidecars():
    good("openssl", "genpkey", "-algorithm", "ed25519", "-out", "own.pem")
    public = base64.b64decode(good("openssl", "pkey", "-in", "own.pem", "-pubout").out.split("\n")[1])[-32:].hex()
    Path("enrol.json").write_text(json.dumps({"subject": "principal/own", "key_enrolled": {"public_key": public}}))
    record(f"principal register {ADMINS} --principal=own --kind=human")
    record(f"append enrol.json {ADMINS}")
    record(f"role grant {ADMINS} --principal=own --role=approver")
    bearer = token("ci", "full")
    Path("store").mkdir()

    with node(failing) as url, sidecar(url) as (address, _):
        [salt] = over_http(Client(address, bearer), "no-store", public, "unknown")

    def without_effects(request):
        return failing(request) if EFFECTS in request else forward(os.environ["TALLY_CLUSTER"], request)

    with node(without_effects) as url, sidecar(url, "--documents=store", "--upload-quota=1") as (address, pid):
        client = Client(address, bearer)
        client.send("PUT", f"/v1/documents/{salt['hash']}", b"no-store", **{"Tally-Salt": salt["salt"]})
        check(client.receive("PUT", f"/v1/documents/{salt['hash']}").status == 200, "the later upload")
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (0, 0))
        over_http(client, "full-disk", public, "allow")


@contextlib.contextmanager
def server_of(url):
    address = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3)) + ":7800"
    config = {"cluster": [url], "trust": os.environ["TALLY_TRUST"], "state": "server-state", "listen": address}
    Path("server.yaml").write_text(json.dumps(config | {"access": {"anonymous": "full", "tokens": "tokens"}}))
    words = ["env", "TALLY_CA=", "tally", "serve", "--config=server.yaml"]
    with subprocess.Popen(words, stdout=subprocess.PIPE) as process:
        try:
            check(process.stdout.readline(), "the server did not start")
            yield address
        finally:
            process.terminate()


def a_stop_is_drafted(address):
    public = base64.b64decode(good("openssl", "pkey", "-in", "own.pem", "-pubout").out.split("\n")[1])[-32:].hex()
    body = {"actor": "own", "signers": [{"public_key": public}]}
    draft = Client(address).ask("/v1/drafts/incident-open", body | {"options": incident("old")}).json()
    check(draft["expected"]["verdict"] == "unknown", draft)


def a_stop_waits_for_its_second_signer(address, bearer):
    """Any other event is refused, because only a dry run shows that it could be recorded."""
    serve_version(16)
    old = {"TALLY_CA": "", "TALLY_CLUSTER": f"http://{address}", "TALLY_DOCUMENTS": f"http://{address}/"}
    old["TALLY_TOKEN"] = bearer  # a key is admitted only after a dry run
    other = tally("environment register --key=alice --with=bob.pub --environment=y --kind=staging --json", SIGNERS)
    body = {"pending": base64.b64encode(Path(other.json()["pending"]).read_bytes()).decode()}
    check(Client(address).ask("/v1/signature-requests", body, 503).json()["code"] == LEVEL, "the other event")
    first = tally("revoke --key=bob --with=carol.pub --version=scorer/16 --cause=safety --json", SIGNERS, **old)
    check(first.json()["on_server"], first.text)
    [entry] = Client(address).ask("/v1/signature-requests").json()["items"]
    tally(f"sign --key=carol {entry['event_hash']}", **old)
    check(answer(16) == REVOKED, "the version is not revoked")


def a_service_is_offboarded(url):
    good("tally", "keygen", "--name=robot17", "--out=robot17")
    for line in SET_UP.replace("#", "17").splitlines()[:5]:
        record(line)
    result = run("env", "TALLY_CA=", "tally", "principal", "offboard", "robot17", f"--cluster={url}", *ADMINS.split())
    found = good("tally", "log", "--fresh", "--subject=principal/robot17", "--type=delegation.revoked", "--json")
    check(found.out, f"the delegation remains: {result.text}")


def nodes_that_are_too_old():
    real, bearer = os.environ["TALLY_CLUSTER"], token("signers", "full")
    with responder(lambda request: as_too_old(forward(real, request))) as url, server_of(url) as address:
        together(
            [
                lambda: a_stop_is_drafted(address),
                lambda: situation(15, "", [], every=True, TALLY_CLUSTER=f"http://{address}"),
                lambda: a_stop_waits_for_its_second_signer(address, bearer),
                lambda: a_service_is_offboarded(url),
            ]
        )


def main():
    with sandbox(), refusing_store() as refusing:
        os.environ["XDG_DATA_HOME"] = str(Path("private").resolve())
        record(f"policy publish {ADMINS} --policy=pipeline")
        a_pasted_key_is_left_out_of_a_stop()
        commands(refusing)
        a_kept_comment_is_uploaded_unless_it_is_erased()
        a_pending_stop_is_resumed(refusing)
        an_abandoned_stop_blocks_no_other()
        a_rejection_does_not_wait_for_its_warnings()
        a_pending_vote_outlives_its_request()
        sidecars()
        nodes_that_are_too_old()


main()
