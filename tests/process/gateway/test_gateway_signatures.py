#!/usr/bin/env python3
"""Tests which partly signed events `tally serve` keeps, for how long, and whom it notifies, and how they are
listed and signed in a shell, backed up and restored."""

import base64
import contextlib
import hashlib
import http.server
import itertools
import json
import os
import secrets
import shlex
import shutil
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from runner.http_api import Client, sandbox
from runner.serving_story import record, serve_version
from support import check, good, run, until

ROUTE = "/v1/signature-requests"
ADDRESS = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3)) + ":7800"
FOLDER = Path("state/signature-requests")
PER_ACTOR, DAY_MS = 16, 86_400_000
NOTICES_PER_ACTOR = 32
NOT_FOUND, CONFLICT, MISMATCH, SIGNERS, ACCESS = 7, 13, 15, 25, 32
STORE = f"--documents=http://{ADDRESS}/"


@contextlib.contextmanager
def server():
    """Each target appends the signature requests for one person to a file."""
    targets = [
        {"name": name, "command": ["/bin/sh", "-c", 'cat >> "$0"', str(Path(name + ".told").resolve())]}
        | {"types": ["signature"], "waiting_for": [name]}
        for name in ("alice", "carol")
    ]
    config = {"cluster": [os.environ["TALLY_CLUSTER"]], "trust": os.environ["TALLY_TRUST"], "state": "state"}
    config |= {"listen": ADDRESS, "access": {"anonymous": "full", "tokens": "tokens"}, "notify": {"targets": targets}}
    Path("server.yaml").write_text(json.dumps(config), encoding="utf-8")
    with subprocess.Popen(["tally", "serve", "--config=server.yaml"], stdout=subprocess.PIPE) as process:
        try:
            check(process.stdout.readline(), "the server did not start")
            yield Client(ADDRESS)
        finally:
            process.terminate()


def told(name):
    path = Path(name + ".told")
    lines = path.read_text(encoding="utf-8").splitlines(keepends=True) if path.exists() else []
    return [json.loads(line) for line in lines if line.endswith("\n")]


def start(name, line):
    """Run a command that names a key that it does not have, and return its .pending file."""
    result = run("tally", *line.split(), f"--out={name}")
    check(Path(name + ".pending").exists(), result.text)
    return Path(name + ".pending").read_bytes()


def note(name, signers="--key=bob --with=carol.pub", **fields):
    event = {"subject": "model/scorer", "annotation_added": {"kind": "note", "digest": secrets.token_hex(32)}, **fields}
    Path("note.json").write_text(json.dumps(event), encoding="utf-8")
    return start(name, f"append note.json {signers}")


def post(client, file, status=200, says="", **more):
    response = client.ask(ROUTE, {"pending": base64.b64encode(file).decode(), **more}, status)
    check(says.encode() in response.body, response)
    return response.json()


def listed(client):
    return client.ask(ROUTE).json()["items"]


def dropped(client):
    return client.ask(ROUTE).json()["dropped"]


def only_the_actor_can_ask(client, file):
    post(client, b"nothing", 400, "not a .pending file")
    post(client, file.replace(b"scorer/version/1", b"scorer/version/2"), 400, "does not verify")
    post(client, file[: file.rindex(b"\x12\x66")], 400)  # without its signature
    post(client, note("other", actor="principal/carol"), 400, "actor has not signed")
    good("tally", "keygen", "--name=stranger", "--out=stranger")
    post(client, note("outside", "--key=stranger --with=carol.pub", actor="principal/carol"), 400, "has not signed")
    post(client, note("nobody", "--key=bob --with=stranger.pub"), 400, "waits for no enrolled key")
    line = "revoke --key=bob --with=alice.pub --version=scorer/1 --cause=age --record-denial"  # Alice is no approver
    denied = post(client, start("denied", line), 422)
    check([rule["name"] for rule in denied["failed_rules"]] == ["undone_by_two"], denied)
    for days in -15, 1:
        post(client, note(f"at{days}", claimed_time_ms=int(time.time() * 1000) + days * DAY_MS), 400, "claimed time")
    post(client, file, 400, "does not commit to", comment={"salt": "00" * 32, "content": "bm8="})
    post(client, file, 413, "at most", comment={"salt": "00" * 32, "content": "AAAA" * 22000})
    check(listed(client) == [], "a refused event is listed")


def a_repetition_cannot_remove_anything(client):
    first = note("three", "--key=bob --with=alice.pub,carol.pub")
    check(len(post(client, first)["waiting_for"]) == 2, "two signatures are missing")
    good("tally", "sign", "--key=carol", "three.pending")
    second = post(client, Path("three.pending").read_bytes())
    check(second["waiting_for"] == ["principal/alice"], second)
    check(post(client, first) == second, "the older file replaced the newer one")
    return second


def a_stop_goes_on_without_a_credential(client):
    salt, text = secrets.token_bytes(32), b"hf_" + secrets.token_hex(17).encode()
    line = "revoke --key=bob --with=carol.pub --version=scorer/1 --cause=safety --draft"
    event = good("tally", *line.split()).json()
    digest = hashlib.sha256(b"tally/commitment/v1\0" + salt + text).hexdigest()
    Path("stop.json").write_text(json.dumps(event | {"commitments": [{"kind": "comment", "hash": digest}]}))
    file = start("stop", "append stop.json --key=bob")
    entry = post(client, file, comment={"salt": salt.hex(), "content": base64.b64encode(text).decode()})
    check("comment" not in entry and entry in listed(client), entry)


def only_a_named_report_is_stored(client, stop):
    text = b"The minutes."
    digest, report = hashlib.sha256(text).hexdigest(), {"content": base64.b64encode(text).decode()}
    store = Path("state/documents")
    post(client, note("unnamed"), 400, "does not commit to", report=report)
    post(client, stop, report=report)  # a stop goes on without a report that cannot be stored
    file = note("named", "--key=alice --with=bob.pub", annotation_added={"kind": "note", "digest": digest})
    post(client, file, 400, "does not commit to", comment={"content": "bm8="})
    post(client, file, 400, "does not commit to", comment=report | {"salt": "00" * 32})
    check(post(client, file, comment=report)["comment"] == report, "a comment in place of the report is not kept")
    check(not list(store.rglob(f"*{digest[2:]}")), "a refused report or a comment is stored")
    post(client, file, report=report)
    check(list(store.rglob(f"*{digest[2:]}")), "the report is not stored")


def the_number_is_limited(client):
    for number in range(PER_ACTOR):
        post(client, note(f"many{number}"))
    extra = note("extra")
    post(client, extra, 503, "which is the limit")
    post(client, note("by-carol", "--key=carol --with=bob.pub"))
    path = FOLDER / (listed(client)[1]["event_hash"] + ".json")
    path.write_text(json.dumps(json.loads(path.read_bytes()) | {"expires_ms": 1}), encoding="utf-8")
    post(client, extra)
    check(not path.exists(), "an expired event is kept")
    notice = dropped(client)[-1]
    check((notice["event_hash"], notice["cause"]) == (path.stem, "expired"), notice)

    for number in range(NOTICES_PER_ACTOR):
        other = notice | {"event_hash": f"{number:064x}", "expires_ms": notice["expires_ms"] + 1}
        (FOLDER / f"{number:064x}.dropped").write_text(json.dumps(other), encoding="utf-8")
    by_key(client, "bob").ask(f"{ROUTE}/{listed(client)[1]['event_hash']}", {"cause": "withdrawn"})
    check([one["actor"] for one in dropped(client)].count("principal/bob") == NOTICES_PER_ACTOR, "the notices grow")


def tally(line, status=0, says=""):
    result = run("tally", *shlex.split(line))
    check(result.status == status and says in result.text, f"{line}: exit {result.status}\n{result.text}")
    return result


def waiting(options):
    result = tally(f"pending --json {options}").json()
    check(next(iter(result)) == "signature_requests", result)
    return result["signature_requests"]


def revocation(client, number):
    """Post a revocation with a comment that only the request has, as the console does."""
    serve_version(number)
    salt, text = secrets.token_bytes(32), b"It leaks.\nsigned     yes\x1b[2J"
    event = tally(f"revoke --key=bob --with=carol.pub --version=scorer/{number} --cause=safety --draft").json()
    digest = hashlib.sha256(b"tally/commitment/v1\0" + salt + text).hexdigest()
    Path("stop.json").write_text(json.dumps(event | {"commitments": [{"kind": "comment", "hash": digest}]}))
    comment = {"salt": salt.hex(), "content": base64.b64encode(text).decode()}
    return post(client, start(f"stop{number}", "append stop.json --key=bob"), comment=comment), digest


def a_shell_lists_and_signs(client):
    entry, comment = revocation(client, 2)
    sign = f"sign {entry['event_hash']} {STORE}"
    page = tally(f"pending --key=carol {STORE}").out
    check(page.startswith("signature  bob revokes scorer/2.") and "nothing is" not in page, page)
    check(tally(f"pending scorer/2 --key=carol {STORE}").out.startswith("signature "), "the review omits it")
    result = waiting(f"--key=carol {STORE}")
    [item] = result["items"]
    check(result["covered"] and item["signed_by"] == ["principal/bob"] and item["command"] in page, result)
    check(not waiting(f"--key=bob {STORE}")["items"] and waiting(f"--key=bob --all {STORE}")["items"], "the actor")
    page = tally(f"pending --key=bob {STORE}").out
    check("revokes scorer/2" in page and "--withdraw" in page and waiting(f"--key=bob {STORE}")["signed"], page)
    other = waiting(f"--key=alice --all {STORE}")
    check(not other["items"] and not other["covered"], f"a key reads an event that does not name it: {other}")
    check("nothing is" not in tally(f"pending --key=alice --all {STORE}").out, "another person's event waits")
    tally(f"{sign} --key=alice", NOT_FOUND, "does not wait for you")
    tally(sign + " --key=bob", says="is not in force")

    command = item["command"].removeprefix("tally ")
    shown = tally(command + " --dry-run", says="would be allowed").out
    check("| It leaks.\n" in shown and "\nsigned" not in shown and "\x1b" not in shown and "safety" in shown, shown)
    check(listed(client) == [entry], "a dry run has changed the request")
    tally(command + " --out=revoked", says="Revoked scorer/2")
    check(Path("revoked").exists(), "there is no receipt")
    check(run("tally", "check", "--version=scorer/2", "--environment=production").status, "the version may still run")
    tally(f"documents get {comment} --key=carol {STORE} --out=comment")
    tally(command, says="is already record")
    tally(f"{sign} --key=bob --withdraw", CONFLICT, "cannot be withdrawn")
    Path("paper").write_text("It was a mistake.", encoding="utf-8")
    override = f"override --subject=model/scorer/version/2 --event={entry['event_hash']}"
    record(f"{override} --file=paper --key=bob --with=carol")
    tally(command, CONFLICT, "may have been undone")


def the_parties_can_drop_an_event(client, tokens):
    file = note("dropped")
    digest = post(client, file)["event_hash"]
    sign, route = f"sign {digest} {STORE}", f"{ROUTE}/{digest}"
    client.ask(route, {"cause": "declined"}, 403)
    for key, option in ("alice", "decline"), ("alice", "withdraw"), ("carol", "withdraw"), ("bob", "decline"):
        tally(f"{sign} --key={key} --{option}", ACCESS, "can " + option)
    tally(f"sign {'0' * 64} {STORE} --key=bob --withdraw", NOT_FOUND)
    Client(ADDRESS, tokens["portal"]).ask(route, {"cause": "withdrawn"}, 403)  # a token's name proves nothing
    notice = Client(ADDRESS, tokens["carol"]).ask(route, {"cause": "declined"}).json()
    repeated = tally(f"{sign} --key=carol --decline --json", says="can still be completed").json()
    check(repeated == notice and notice["by"] == "principal/carol", repeated)
    check(not listed(client) and not waiting(f"--key=alice --all {STORE}")["dropped"], "a stranger sees the notice")
    tally(f"pending --key=bob {STORE}", says="because principal/carol declined it")
    tally(f"{sign} --key=carol", NOT_FOUND, "declined it")
    post(client, file, 409, "declined it")
    tally(f"append note.json --key=bob --with=carol.pub --out=dropped {STORE}", SIGNERS, "declined it")
    check(listed(client) and not dropped(client), "the actor cannot ask again")

    tally(waiting(f"--key=bob {STORE}")["signed"][0]["drop_command"].removeprefix("tally "), says="withdrew it")
    signed_copy(file, "carol")
    post(client, file, 409, "withdrew it")
    check(not listed(client) and not waiting(f"--key=bob {STORE}")["dropped"], "a withdrawn event is shown")
    record("append copy.pending")
    check(not dropped(client), "a recorded event is said to have no effect")


def the_actor_learns_of_a_denial(client):
    good("tally", "keygen", "--name=away", "--out=away")
    record("principal register --key=alice --with=bob --principal=away --kind=human")
    record("key enrol --key=alice --with=bob --principal=away --public-key=away.pub")
    digest = post(client, note("lapsing", "--key=alice --with=away.pub"))["event_hash"]
    record("key revoke --key=alice --with=bob --principal=away --public-key=away.pub")
    [message] = until(lambda: [one for one in told("alice") if one["data"]["event_hash"] == digest], "it is told")
    check(message["data"]["cause"] == "denied" and "revoked" in message["text"], message)
    [notice] = waiting(f"--key=alice {STORE}")["dropped"]
    check("revoked" in notice["denial"] and notice["denial"] in tally(f"pending --key=alice {STORE}").out, notice)
    tally(notice["drop_command"].removeprefix("tally "))
    check(not waiting(f"--key=alice {STORE}")["dropped"], "the notice stays")


def three_sign_in_turn(client):
    entry = post(client, note("trio", "--key=bob --with=alice.pub,carol.pub"))
    sign = f"sign {entry['event_hash']} {STORE} --json"
    check(not tally(sign + " --key=carol").json()["sent"], "it is sent without a signature")
    check(listed(client)[0]["waiting_for"] == ["principal/alice"], "the server lacks the second signature")
    check(tally(sign + " --key=alice").json()["verdict"] == "allow" and not listed(client), "it is not recorded")


def an_undone_grant_is_requested_again(client):
    def grant_and_revoke(revoked):
        tally(grant, SIGNERS)
        tally(f"sign {listed(client)[0]['event_hash']} --key=bob {STORE}")
        record(f"role revoke --key=alice --with=bob --principal=carol --role={revoked}")

    grant = f"role grant --key=alice --with=bob.pub --principal=carol --role=auditor {STORE}"
    record("role grant --key=alice --with=bob --principal=carol --role=auditor --scope=model/scorer")
    grant_and_revoke("auditor --scope=model/scorer")
    tally(grant, says="only saves its receipt")
    record("role revoke --key=alice --with=bob --principal=carol --role=auditor")
    grant_and_revoke("auditor")
    grant_and_revoke("auditor")
    # With both keys, this may be the retry of the first grant, which must not end the stop.
    tally(grant.replace("bob.pub", "bob"), says="a later stop has undone it")


def batch(service, signers="--key=alice --with=bob.pub"):
    """Return the path of a batch whose later events the ledger would deny without the first one."""
    options = "--roles=author --scope=model/scorer --events=train --expires=9d --platform=github"
    claims = "repository_id=7,repository_owner_id=6,workflow_ref=a/b/.github/workflows/c.yml@refs/heads/main"
    line = f"signer add --service={service} --service-key={service} {options} --claims={claims} {signers}"
    tally(line, SIGNERS)
    return Path(f"{service}.signer-add.pending"), line


def signed_copy(file, key):
    Path("copy.pending").write_bytes(file)
    tally(f"sign copy.pending --key={key}")
    return Path("copy.pending").read_bytes()


def a_batch_is_one_entry(client):
    path, line = batch("trainer")
    file = path.read_bytes()
    post(client, file.replace(b"author", b"autho2").replace(b"trainer", b"trained"), 400)
    entry = post(client, file)
    types = [event["type"] for event in entry["events"]]
    check(types[:3] == ["principal.registered", "key.enrolled", "role.granted"], entry)
    check(entry["events"][0].items() <= entry.items() and entry["waiting_for"] == ["principal/bob"], entry)
    check(post(client, file) == entry and listed(client) == [entry], "the batch is not one entry")
    path.write_bytes(signed_copy(file, "bob"))
    tally(line)
    check(not listed(client), "a recorded batch is listed")
    post(client, file, 409, "already recorded")

    path, _ = batch("late")
    post(client, path.read_bytes())
    record("principal register --key=alice --with=bob --principal=spare --kind=human")
    record("key enrol --key=alice --with=bob --principal=spare --public-key=late.pub")
    check(not listed(client), "a batch is listed although its second event would be denied")
    post(client, path.read_bytes(), 422, "event 2 of the batch (key.enrolled)")


def simultaneous_signatures_are_merged(client):
    record("principal register --key=alice --with=bob --principal=fourth --kind=human")
    record("key enrol --key=alice --with=bob --principal=fourth --public-key=stranger.pub")
    file = note("four", "--key=bob --with=alice.pub,carol.pub,stranger.pub")
    copies = [signed_copy(file, key) for key in ("alice", "carol", "stranger")]
    for order in itertools.permutations(copies):
        shutil.rmtree(FOLDER, ignore_errors=True)
        entries = [post(client, copy) for copy in order]
        check([len(entry["waiting_for"]) for entry in entries] == [2, 1, 0], entries)
        check(listed(client) == [entries[1]], "nobody is asked to record the complete event")
    Path("four.pending").write_bytes(base64.b64decode(entries[2]["pending"]))
    record("append four.pending")


def by_key(client, name):
    """Return a client whose credential is signed with this person's key."""
    origin, ledger = f"http://{ADDRESS}".encode(), bytes.fromhex(client.ask("/v1/ledger").json()["ledger_id"])
    key = Ed25519PrivateKey.from_private_bytes(bytes.fromhex(Path(name).read_text(encoding="utf-8").split()[-1]))
    fixed = ledger + int(time.time() + 600).to_bytes(8, "big")
    signature = key.sign(b"tally/documents/v1\0" + fixed + hashlib.sha256(origin).digest())
    public = key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
    return Client(ADDRESS, "tally_key." + base64.b64encode(fixed + b"\x20" + public + signature + origin).decode())


def a_key_sends_only_what_its_owner_has_signed(client):
    file = note("own")
    post(by_key(client, "carol"), file, 403, "that its owner has signed")
    check(not listed(client), "a refused event is listed")
    post(by_key(client, "bob"), Path("late.signer-add.pending").read_bytes(), 403)
    denied = post(by_key(client, "alice"), Path("late.signer-add.pending").read_bytes(), 422)
    check("failed_rules" not in denied, denied)
    tally(f"sign {post(by_key(client, 'bob'), file)['event_hash']} --key=carol {STORE}")


def a_membership_change_waits(client):
    good("tallyd", "keygen", "--name=n2", "--out=n2.key")
    host = ADDRESS.split(":", maxsplit=1)[0]
    urls = f"--peer-url=tls+tcp://{host}:7400 --client-url=tls+tcp://{host}:7500"
    file = start("member", f"cluster add --key=alice --with=bob.pub --node=n2.key.pub --site=two {urls}")
    tally(f"sign {post(client, file)['event_hash']} --key=bob {STORE} --dry-run", says="would be allowed")


def the_largest_policy_waits(client):
    common = {"events": ["annotation.added"], "subjects": [f"model/{letter * 60}" for letter in "abcdefgh"]}
    rules = [{"id": 3000 + i, "permit": f"p{i}", **common} for i in range(70)]
    text = Path("policy.yaml").read_text(encoding="utf-8") + "".join(f"  - {json.dumps(rule)}\n" for rule in rules)
    Path("large.yaml").write_text(text, encoding="utf-8")
    file = start("large", "policy publish sandbox --key=alice --with=bob.pub --file=large.yaml")
    check(len(file) > 32 * 1024, len(file))
    tally(f"sign {post(by_key(client, 'alice'), file)['event_hash']} --key=bob {STORE}")
    check(not listed(client), "the policy is not recorded")


def root_keys_wait(client):
    for name in "root-a", "root-b", "no-root":
        good("tally", "keygen", f"--name={name}", f"--out={name}")
    rotate = "root rotate sandbox --keys=root-a.pub,root-b.pub --threshold=2"
    post(client, start("seized", f"{rotate} --key=root-a --with=root.pub,root-b.pub"), 400, "no root key has signed")
    entry = post(client, start("rotation", f"{rotate} --key=root --with=root-a.pub,root-b.pub"))
    check((entry["actor"], entry["signed_by"], entry["waiting_for"]) == ("", ["root"], ["root", "root"]), entry)
    post(client, signed_copy(Path("rotation.pending").read_bytes(), "root-a"))
    merged = post(client, signed_copy(Path("rotation.pending").read_bytes(), "root-b"))
    Path("rotation.pending").write_bytes(base64.b64decode(merged["pending"]))
    record("append rotation.pending")
    grant = "role grant --as-root --principal=carol --role=auditor"
    for key in "no-root", "alice":
        file = start(f"by-{key}", f"{grant} --key={key} --with=root-a.pub,root-b.pub --record-denial")
        post(client, file, 400)
    post(client, start("by-root", f"{grant} --key=root-a --with=root-b.pub"))
    record(f"{grant} --key=root-a --with=root-b")
    shutil.rmtree(FOLDER)


@contextlib.contextmanager
def scripted(status, body):
    """Yield the option for a server that gives one response to everything."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(status)
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

        def log_message(self, *_):
            pass

    with http.server.HTTPServer((ADDRESS.split(":", maxsplit=1)[0], 0), Handler) as mock:
        threading.Thread(target=mock.serve_forever, args=(0.01,), daemon=True).start()
        yield f"--documents=http://{mock.server_address[0]}:{mock.server_address[1]}/"
        mock.shutdown()


def the_server_is_not_trusted(entry):
    def item(name, file):
        digest = run("tally", "append", f"{name}.pending", "--json", f"--out={name}").json()["event_hash"]
        return entry | {"event_hash": digest, "pending": base64.b64encode(file).decode()}

    file = base64.b64decode(entry["pending"])
    altered = entry | {"pending": base64.b64encode(file.replace(b"version/3", b"version/1")).decode()}
    old = note("old", claimed_time_ms=int(time.time() * 1000) - 15 * DAY_MS)
    for forged, says in (
        (altered, "does not verify"),
        (entry | {"event_hash": "0" * 64}, "another hash"),
        (item("invented", note("invented", actor="principal/carol")), "actor has not signed"),
        (item("old", old), "expired"),
    ):
        with scripted(200, {"items": [forged, entry | {"subject": "model/harmless"}]}) as store:
            result = waiting(f"--key=carol {store}")
            check([one["subject"] for one in result["items"]] == [entry["subject"]], result)
            check(says == "expired" or (not result["covered"] and says in result["why"]), result)
            signed = run("tally", "sign", forged["event_hash"], "--key=carol", store)
            check(signed.status and says in signed.text and "nothing was signed" in signed.text, signed.text)
    with scripted(200, {"items": [entry | {"comment": entry["comment"] | {"content": "bm8="}}]}) as store:
        tally(f"sign {entry['event_hash']} --key=carol {store}", MISMATCH, "comment")
    with scripted(200, {"items": [entry]}) as store:
        tally(f"sign {entry['event_hash']} --key=alice {store}", SIGNERS, "only the keys that the event names")
    for status, body in (401, {}), (404, {}), (200, []):
        with scripted(status, body) as store:
            page = tally(f"pending --key=carol {store}", says="not covered").out
            check("no approval request or task is pending" in page, page)
    tally("pending --key=carol --verbose", says="not covered: neither")
    tally(f"pending --key=carol {STORE} --timeout=1", says="not covered: cannot reach")


def a_restore_keeps_what_still_waits():
    with server() as client:
        entry, _ = revocation(client, 3)
        text = b"The report of a waiting event."
        digest = hashlib.sha256(text).hexdigest()
        file = note("reported", annotation_added={"kind": "note", "digest": digest})
        reported = post(client, file, report={"content": base64.b64encode(text).decode()})
        completed = post(client, note("completed"))
        several = post(client, batch("restored")[0].read_bytes())
        saved = tally("snapshot save snapshot --server-config=server.yaml --allow-missing-documents --verbose").out
        for page in saved, tally("snapshot status snapshot").out:
            check("role.granted of principal/restored" in page and "version.revoked of model/scorer" in page, page)
        shown = tally("snapshot status snapshot --json").json()["waiting"]
        check(shown[-1]["events"] == several["events"] and not {"pending", "comment"} & shown[0].keys(), shown)
        tally(f"sign {completed['event_hash']} --key=carol {STORE}")
    the_server_is_not_trusted(entry)
    restore = "snapshot restore snapshot --server-config=server.yaml"
    shutil.rmtree("state")
    check(tally(restore + " --json").json()["signature_requests"] == 4, "the events are not restored")
    check(list(Path("state/documents").rglob(digest)), "the report is not restored")
    with server() as client:
        check(listed(client) == [entry, reported, several], "a completed event waits again, or another one is lost")
        for one in entry, reported:
            tally(f"sign {one['event_hash']} --key=carol {STORE}")
    manifest = json.loads(Path("snapshot/snapshot.json").read_bytes())
    del manifest["server_signature_requests"], manifest["documents_lost"]
    Path("snapshot/snapshot.json").write_text(json.dumps(manifest), encoding="utf-8")
    shutil.rmtree("state")
    tally(restore, says="lacks the events that waited")


def main():
    with sandbox():
        serve_version(1, "north")
        create = "gateway token --tokens=tokens --access=full --name="
        tokens = {"carol": tally(create + "phone --for=carol").out.strip(), "portal": tally(create + "bob").out.strip()}
        file = start("revoke", "revoke --key=bob --with=carol.pub --version=scorer/1 --cause=safety")
        with server() as client:
            only_the_actor_can_ask(client, file)
            entry = post(client, file)
            check((entry["signed_by"], entry["waiting_for"]) == (["principal/bob"], ["principal/carol"]), entry)
            check(base64.b64decode(entry["pending"]) == file, "the file has changed")
            [message] = until(lambda: told("carol"), "the second signer is notified")
            check(message["data"] == {name: value for name, value in entry.items() if name != "pending"}, message)
            check("`version.revoked` about `model/scorer/version/1`" in message["text"], message)
        (FOLDER / "damaged.json").write_text("{", encoding="utf-8")
        with server() as client:
            check(listed(client) == [entry], "the event did not survive a restart")
            three = a_repetition_cannot_remove_anything(client)
            until(lambda: told("alice"), "the third signer is notified")
            check([one["data"]["event_hash"] for one in told("alice")] == [three["event_hash"]], told("alice"))
            record("quarantine --key=bob --version=scorer/1 --cause=safety")
            check(listed(client) == [entry, three], "a quarantine has ended the wait of a revocation")
            good("tally", "sign", "--key=alice", "three.pending")
            post(client, Path("three.pending").read_bytes(), 400, "all of its signatures")
            record("append three.pending")
            check(listed(client) == [entry], "a recorded event is listed")
            post(client, base64.b64decode(three["pending"]), 409, "already recorded")
            a_stop_goes_on_without_a_credential(client)
            only_a_named_report_is_stored(client, Path("stop.pending").read_bytes())
            record("revoke --key=bob --with=carol --version=scorer/1 --cause=safety")
            check(entry in listed(client), "a revocation has ended the wait of a further one")
            for one in listed(client):
                if one["actor"] == "principal/bob":
                    tally(f"sign {one['event_hash']} --key=bob {STORE} --withdraw")
            the_number_is_limited(client)
        check([one["id"] for one in told("carol")].count(message["id"]) == 1, "the restart repeated the message")
        shutil.rmtree(FOLDER)
        with server() as client:
            the_largest_policy_waits(client)  # the key's first request
            a_shell_lists_and_signs(client)
            the_parties_can_drop_an_event(client, tokens)
            the_actor_learns_of_a_denial(client)
            three_sign_in_turn(client)
            an_undone_grant_is_requested_again(client)
            a_batch_is_one_entry(client)
            simultaneous_signatures_are_merged(client)
            a_key_sends_only_what_its_owner_has_signed(client)
            a_membership_change_waits(client)
            root_keys_wait(client)
        a_restore_keeps_what_still_waits()


main()
