#!/usr/bin/env python3
"""Goal: a passkey's assertion is recorded through the HTTP API or a .pending file, and every tool accepts and shows it.

Method: software passkeys of all types sign on a ledger of one node. No browser is involved.
"""

import base64
import contextlib
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, serve, token
from runner.soft_passkey import BACKUP_ELIGIBLE, USER_PRESENT, USER_VERIFIED, SoftPasskey, field, sha256
from support import SOURCE, Cluster, base, check, good

AUTHOR, APPROVE = 1, 3  # Meaning in proto/event.proto
SYNCED = USER_PRESENT | USER_VERIFIED | BACKUP_ELIGIBLE


class Ledger:
    def __init__(self, cluster, client):
        self.cluster, self.client = cluster, client
        self.id = bytes.fromhex(cluster.status()["ledger_id"])
        self.trust = "--trust=" + cluster.env["TALLY_TRUST"]
        self.log = ["--from-log=" + cluster.env["TALLY_CLUSTER"], "--ca=" + cluster.env["TALLY_CA"], self.trust]

    def tally(self, *words):
        result = self.cluster.tally(*words)
        check(result.status == 0, f"{words}: {result.text}")
        return result

    def draft(self, command, options, *signers):
        body = {"command": command, "options": options, "actor": "author"}
        drafted = self.client.ask("/v1/drafts", body | {"signers": [{"public_key": key} for key in signers]}).json()
        return drafted["event"]

    def message(self, event, meaning=AUTHOR):
        leaf = sha256(b"\0" + base64.b64decode(event))
        return b"tally/sign/v1\n" + self.id + bytes([meaning]) + (1).to_bytes(8, "big") + leaf

    def post(self, event, signature, status=200):
        return self.client.ask("/v1/batches", {"events": [event], "signatures": [signature]}, status).json()


def refusals(ledger, passkey, event):
    message = ledger.message(event)
    valid = passkey.signature(message)
    for signature, says in (
        (passkey.signature(message, USER_PRESENT), "did not verify the user"),
        (passkey.signature(ledger.message(event, APPROVE)), "different challenge"),
        ({key: valid[key] for key in ("public_key", "signature")}, "needs 'authenticator_data'"),
        (valid | {"client_data": base64.b64encode(bytes(513)).decode()}, "512 bytes"),
        (valid | {"public_key": "11" * 32, "signature": "11" * 64}, "only a passkey"),
    ):
        problem = ledger.post(event, signature, 400)
        check(says in problem["detail"], problem)


def record_and_show(ledger, passkey, name, flags):
    event = ledger.draft("model-create", {"model": name, "owner": "author", "risk-tier": "low"}, passkey.key.hex())
    refusals(ledger, passkey, event)
    first, again = (ledger.post(event, passkey.signature(ledger.message(event), flags))["outcomes"][0] for _ in "12")
    check(first["verdict"] == "allow" and again["index"] == first["index"], (first, again))
    index, synced = f"--index={first['index']}", flags == SYNCED
    claims = {"user_verified": True, "backup_eligible": synced}
    text = "user verified, " + ("may be synced" if synced else "device-bound")
    ledger.tally("prove", index, ledger.trust, f"--out={name}.tlog-proof")
    verify = ("tally", "verify", ledger.trust, f"--proof={name}.tlog-proof")
    check(good(*verify, "--json").json()["signers"][0]["passkey"] == claims | {"origin": passkey.origin}, "verify")
    check(f"a passkey for {passkey.origin} ({text})" in good(*verify).out, "the text of verify")
    check(ledger.tally("get", index, "--json").json()["event"]["signers"][0]["passkey"] == claims, "get")
    check(f"[author by passkey, {text}]" in ledger.tally("log", f"--subject=model/{name}").out, "log")


def other_authenticators(ledger):
    """An RS256 passkey with the client data of Google Play Services is enrolled from its file, and signs."""
    passkey = SoftPasskey("c.pem", "rs256", f"https://{'a' * 56}.{'b' * 55}.example")  # the longest key
    enrol = "key", "enrol", "--principal=author", "--public-key=c.pub", "--key=keys/admin", ledger.trust
    usual = passkey.client_data
    passkey.client_data = lambda message: usual(message)[:-1] + b',"crossOrigin":true}'
    Path("c.pub").write_text(passkey.public_file("author", ledger.id))
    refused = ledger.cluster.tally(*enrol).text
    check("two members of the same name" in refused, f"a trial that only level 4 accepts: {refused}")
    passkey.client_data, passkey.play_services = usual, True
    Path("c.pub").write_text(passkey.public_file("author", ledger.id))
    check(good("tally", "key", "show", "--json", "c.pub").json()["type"] == "passkey-rs256", "key show")
    ledger.tally(*enrol)
    record_and_show(ledger, passkey, "c", SYNCED)
    return passkey


def pending_file(ledger, passkey):
    """The passkey signs first, and the command line adds its signature and submits the file."""
    other = good("tally", "keygen", "--name=auditor", "--type=p256", "--out=other", "--json").json()["public_key"]
    ledger.tally("key", "enrol", "--principal=auditor", "--public-key=other.pub", "--key=keys/admin", "--ack=committed")
    options = {"model": "together", "owner": "author", "risk-tier": "low"}
    event = ledger.draft("model-create", options, passkey.key.hex(), other)
    batch = field(1, base64.b64decode(event)) + passkey.batch_signer(ledger.message(event))
    Path("together.pending").write_bytes(b"tally-pending v1\n" + batch)
    good("tally", "sign", "--key=other", "together.pending")
    ledger.tally("append", ledger.trust, "--out=together", "together.pending")
    signers = good("tally", "verify", "--json", ledger.trust, "--proof=together").json()["signers"]
    check(sorted(one["key_type"] for one in signers) == ["p256", "passkey-rs256"], signers)


def comments(ledger, passkey):
    """A console stores only what an allowed event names, and does not restore what was erased."""
    def stored():
        return [path.read_bytes() for path in Path("store").glob("s*/*/*") if not path.suffix]

    def draft():
        options = {"version": "a/1", "environment": "production", "reason": "Why."}
        body = {"command": "request", "options": options, "actor": "author"}
        found = ledger.client.ask("/v1/drafts", body | {"signers": [{"public_key": passkey.key.hex()}]}).json()
        return found["event"], {"salt": found["salts"][0]["salt"], "content": base64.b64encode(b"Why.").decode()}

    def post(event, document, status, **change):
        signature = passkey.signature(ledger.message(event)) | change
        body = {"events": [event], "signatures": [signature], "documents": [document]}
        return ledger.client.ask("/v1/batches", body, status).json()

    production = "--environment=production", "--kind=production"
    ledger.tally("environment", "register", *production, "--key=keys/admin", ledger.trust)
    event, document = draft()
    check(not stored(), "a draft stored its comment")
    for other in {"content": "AAAA"}, {"salt": "00" * 32}:
        check("no event of the batch" in post(event, document | other, 400)["detail"], other)
    post(event, document, 400, signature=passkey.signature(b"other")["signature"])
    denied, its_document = draft()
    denied = base64.b64encode(base64.b64decode(denied).replace(b"model/a/", b"model/z/")).decode()
    post(denied, its_document, 422)
    check(not stored(), "a refused or denied batch stored its comment")
    target = post(event, document, 200)["outcomes"][0]["event_hash"]
    check(stored() == [b"Why."], "the store lacks the comment of an allowed event")

    erase = "--subject=model/a/version/1", "--key=keys/author", ledger.trust, "--documents=store"
    ledger.tally("erase", "request", *erase, "--target=" + target, "--ground=consent-withdrawn", "--due=30d")
    ledger.tally("erase", "execute", *erase, "--method=destroyed")
    post(event, document, 200)
    check(not stored(), "a repeated batch restored an erased comment")


def audit(ledger):
    good(Path(SOURCE, "cluster/sample-adapter"), "adapter")
    check(ledger.cluster.append("author", base("b")).status == 0, "the base")
    ledger.tally("register", "--model=a", "--version=1", "--base=b", "adapter", "--key=keys/author", ledger.trust)
    ledger.tally("register", "--model=c", "--version=1", "--base=b", "adapter", "--key=keys/author", ledger.trust)
    ledger.cluster.wait()
    good("tally", "audit", *ledger.log)
    check("(passkey,UV,BE)" in good("tally", "report", "changes", "--verbose", *ledger.log).out, "the report")
    good("tally", "report", "pack", "--version=c/1", "--out=pack", *ledger.log)
    good("tally", "verify", ledger.trust, "pack")
    pages = "".join(page.read_text(encoding="utf-8") for page in Path("pack").glob("*.html"))
    check("by passkey (user verified, may be synced)" in pages, "the page of the evidence pack")


def main():
    with Cluster(nodes=1) as cluster, contextlib.chdir(cluster.dir):
        passkeys = SoftPasskey("a.pem", "es256"), SoftPasskey("b.pem", "ed25519", "http://localhost:7700")
        for passkey in passkeys:
            enrolled = cluster.append("admin", passkey.enrolment("author"))
            check(enrolled.status == 0, enrolled.text)
        secret, env = token("browser", "full"), cluster.env
        options = ("--cluster=" + env["TALLY_CLUSTER"], "--ca=" + env["TALLY_CA"], "--trust=" + env["TALLY_TRUST"])
        with serve("--tokens=tokens", *options) as address:
            ledger = Ledger(cluster, Client(address, secret))
            record_and_show(ledger, passkeys[0], "a", SYNCED)
            record_and_show(ledger, passkeys[1], "b", USER_PRESENT | USER_VERIFIED)
            pending_file(ledger, other_authenticators(ledger))
        audit(ledger)
        Path("store").mkdir()
        with serve("--documents=store", *options, command="console") as address:
            comments(Ledger(cluster, Client(address)), passkeys[0])


main()
