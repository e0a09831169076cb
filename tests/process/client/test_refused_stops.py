#!/usr/bin/env python3
"""Goal: an event that the leader refuses for a fault takes no stop with it, and blocks no outbox. Neither
does an outbox that fails or a document store that hangs block a stop.

Method: a proxy before a real node refuses each batch that contains the word "faulty", and a preloaded library makes a
folder hang.
"""

import base64
import fcntl
import hashlib
import json
import os
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, serve, token
from runner.mock_node import CODE, TEXT, Message, forward, responder
from support import SOURCE, check, good, run

APPEND = 1  # the field of a Request
BUSY, TIMEOUT, FAULT = 9, 10, 33
OPEN = ("tally", "incident", "open", "--key=bob", "--severity=high", "--kind=harm")
REFUSAL = "event 1 was refused"
INSTEAD = "nothing was stopped; instead, stop each affected version"
undecided: list[Message] = []  # responses that precede the next refusal


def respond(request: Message) -> Message:
    if b"faulty" not in request.get(APPEND, b""):
        return forward(os.environ["TALLY_CLUSTER"], request)
    return undecided.pop() if undecided else {CODE: FAULT, TEXT: REFUSAL.encode()}


def is_open(name: str) -> bool:
    return f"incident/{name} " in good("tally", "log", "--fresh", "--type=incident.opened").out


def a_retry_is_unknown_before_it_is_refused(url: str) -> None:
    undecided.append({CODE: TIMEOUT})
    for status in TIMEOUT, FAULT:
        result = run(*OPEN, "--incident=faulty", "--out=r", f"--cluster={url}")
        check(result.status == status and REFUSAL in result.err and Path("r.pending").exists(), result.text)
        check((INSTEAD in result.err) == (status == FAULT), result.text)


def an_outbox_goes_on(url: str) -> None:
    draft = good(*OPEN, "--incident=any", "--draft").json()
    events = "".join(json.dumps(draft | {"subject": f"incident/{name}"}) + "\n" for name in ("a", "faulty", "b"))
    words = ["recorder", url, "", "bob", os.environ["TALLY_TRUST"], "outbox", "3", "-", "event", "post"]
    said = subprocess.run(words, input=events, capture_output=True, text=True, check=True).stdout
    check(is_open("a") and is_open("b") and INSTEAD in said, said)
    left = [good("tally", "outbox", "--json", name).json()["events"] for name in ("outbox", "outbox.refused")]
    check(left == [0, 1], left)


def record(url: str, outbox: str, *events: dict[str, object]) -> str:
    """Post events through a service, and return what it says."""
    words = ["recorder", url, "", "bob", os.environ["TALLY_TRUST"], outbox, "1", "-", "event", "post"]
    lines = "".join(json.dumps(event) + "\n" for event in events)
    return subprocess.run(words, input=lines, capture_output=True, text=True, check=True, timeout=60).stdout


def stop(name: str) -> dict[str, object]:
    return dict(good(*OPEN, f"--incident={name}", "--draft").json())


def stops_pass_a_failed_outbox(url: str) -> None:
    options = ("--key=bob", "--model=m", "--owner=bob", "--risk-tier=low", "--draft")
    other = good("tally", "model", "create", *options).json()
    Path("damaged").write_text("no outbox")
    Path("folder").mkdir()
    for outbox in "damaged", "folder":
        said = record(url, outbox, other, stop(outbox))
        check("failed event-0" in said and "recorded event-1" in said and is_open(outbox), said)
    check(Path("damaged").read_text() == "no outbox", "the damaged file was changed")
    with Path("outbox").open() as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        check("another process" in record(url, "outbox", stop("locked")) and is_open("locked"), "a locked outbox")
        check(run("tally", "outbox", "--send", f"--cluster={url}", "outbox").status == BUSY, "--send must refuse it")

    # The refused event cannot be moved, so it stays, but the next stop does not wait.
    Path("stuck.refused").mkdir()
    check("recorded event-1" in record(url, "stuck", stop("faulty"), stop("behind")), "a stop waits")
    check("incident/faulty" in good("tally", "outbox", "stuck").out, "the refused event is lost")


def an_event_is_moved(url: str) -> None:
    """The outbox `stuck` still has two events."""
    Path("stuck.refused").rmdir()
    faulty, behind = good("tally", "outbox", "--json", "stuck").json()["waiting"]
    good("tally", "outbox", "stuck", f"--refuse={faulty['event_hash']}")
    left = [good("tally", "outbox", "--json", name).json()["waiting"] for name in ("stuck", "stuck.refused")]
    check(left == [[behind], [faulty]], left)
    check("no event" in run("tally", "outbox", "stuck", f"--refuse={faulty['event_hash']}").err, "it is still there")
    sent = good("tally", "outbox", "stuck", "--send", f"--cluster={url}")
    check("1 events were recorded and 0" in sent.out, sent.text)


def stops_pass_a_hung_store() -> None:
    good("gcc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", "hung.so", f"{SOURCE}/tests/support/program/hung_folder.c")
    before, marker = dict(os.environ), Path("hangs").absolute()
    os.environ["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    os.environ.update(LD_PRELOAD=str(Path("hung.so").absolute()), XDG_DATA_HOME=str(Path("own").absolute()))
    os.environ.update(HUNG_FOLDER=os.environ["TALLY_DOCUMENTS"], HUNG_WHILE=str(marker))
    bearer = token("hung", "full")
    with serve("--tokens=tokens", "--key=bob", "--state=hung") as address:
        marker.touch()
        said = good(*OPEN, "--incident=hung", "--comment=At once").err
        check("does not respond" in said and "tally documents upload" in said and is_open("hung"), said)
        request = incident("served", comment="At once") | {"event_id": new_id()}
        response = Client(address, bearer).ask("/v1/commands/incident-open", request).json()
        check("not stored" in str(response["notes"]) and response["salts"] and is_open("served"), response)
    os.environ.clear()
    os.environ.update(before)


def new_id() -> str:
    return f"{time.time_ns() // 10**6:012x}70008{0:015x}"


def post_batch(client: Client, actor: str, names: tuple[str, str]) -> str:
    """Sign two stops together, and return the detail of their refusal."""
    seed = Path(actor).read_text().split("seed ")[1][:64]
    Path("key.der").write_bytes(bytes.fromhex("302e020100300506032b657004220420" + seed))  # PKCS #8
    public = base64.b64decode(good("openssl", "pkey", "-in", "key.der", "-pubout").out.split("\n")[1])[-32:].hex()
    signers = {"actor": actor, "signers": [{"public_key": public}]}
    events = [client.ask("/v1/drafts/incident-open", signers | incident(name)).json()["event"] for name in names]
    leaves = b"".join(hashlib.sha256(b"\0" + base64.b64decode(event)).digest() for event in events)
    ledger = bytes.fromhex(good("tally", "cluster", "status", "--json").json()["ledger_id"])
    root = hashlib.sha256(b"\1" + leaves).digest()
    Path("message").write_bytes(b"tally/sign/v1\n" + ledger + b"\1" + (2).to_bytes(8, "big") + root)
    good("openssl", "pkeyutl", "-sign", "-rawin", "-inkey", "key.der", "-in", "message", "-out", "signature")
    signature = {"public_key": public, "signature": Path("signature").read_bytes().hex()}
    return str(client.ask("/v1/batches", {"events": events, "signatures": [signature]}, status=500).json()["detail"])


def incident(name: str, **more: str) -> dict[str, object]:
    return {"options": {"incident": name, "severity": "high", "kind": "harm", **more}}


def a_sidecar_resends_what_it_can_sign(url: str) -> None:
    bearer = token("ci", "full")
    with serve(f"--cluster={url}", "--tokens=tokens", "--key=bob", "--state=state") as address:
        client = Client(address, bearer)
        request = incident("faulty") | {"event_id": new_id()}
        problem = client.ask("/v1/commands/incident-open", request, status=500).json()
        check(problem["code"] == FAULT and f"{REFUSAL}; {INSTEAD}" in problem["detail"], problem)
        detail = post_batch(client, "bob", ("faulty", "own"))
        check(INSTEAD in detail and is_open("own"), detail)
        detail = post_batch(client, "carol", ("faulty", "foreign"))
        check("each stop alone" in detail and not is_open("foreign"), detail)


def main() -> None:
    with sandbox(), responder(respond) as url:
        stops_pass_a_hung_store()
        del os.environ["TALLY_CA"]
        a_retry_is_unknown_before_it_is_refused(url)
        an_outbox_goes_on(url)
        stops_pass_a_failed_outbox(url)
        an_event_is_moved(url)
        a_sidecar_resends_what_it_can_sign(url)


main()
