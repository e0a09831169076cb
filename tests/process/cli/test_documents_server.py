#!/usr/bin/env python3
"""Goal: documents travel between people who share no file system, and only valid callers and
the ledger's erasures decide what the server stores, serves and deletes.

Method: each person has a private folder of their own, and uses `tally serve` or a gateway through
the trust file or a URL. A scripted server supplies the replies that a faulty one would.
"""

import base64
import contextlib
import hashlib
import http.client
import http.server
import json
import os
import secrets
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox, token
from support import Result, check, run

INVALID, CORRUPT, NOT_FOUND, IO, CONFLICT = 1, 6, 7, 11, 13
HOST = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3))
SERVER, REPLICA, SCRIPTED = (f"{HOST}:{port}" for port in (7700, 7701, 7702))
URL = f"http://{SERVER}/"
NOTE = "annotate --subject=model/scorer --kind=minutes"
REQUEST = "request --version=scorer/1 --environment=production"


def tally(who: str, line: str, status: int | None = 0, says: str = "", env: str = "") -> Result:
    """Run a command on a person's machine. A status of None stands for any failure."""
    home = f"XDG_DATA_HOME={Path(f'home-{who}').resolve()}"
    key = [f"--key={who}"] if Path(who).exists() else []
    result = run("env", home, *env.split(), "tally", *line.split(), *key)
    expected = result.status != 0 if status is None else result.status == status
    check(expected and says in result.text, f"{line}: exit {result.status}\n{result.text}")
    return result


def write(name: str, size: int = 20) -> str:
    Path(name).write_text(secrets.token_hex(size // 2))
    return hashlib.sha256(Path(name).read_bytes()).hexdigest()


def stored(folder: str = "store") -> dict[str, Path]:
    return {path.name: path for path in Path(folder).glob("**/s*/??/*")}


def records() -> int:
    return run("tally", "log", "--fresh").out.count("annotation.added")


@contextlib.contextmanager
def running(*words: str) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(["tally", *words], stdout=subprocess.PIPE) as process:
        try:
            check(process.stdout and process.stdout.readline(), f"{words} did not start")
            yield process
        finally:
            process.terminate()


def serving() -> contextlib.AbstractContextManager[subprocess.Popen[bytes]]:
    Path("server.yaml").write_text(
        f"cluster: [{os.environ['TALLY_CLUSTER']}]\ntrust: ledger.trust\nstate: state\n"
        f"listen: {SERVER}\naccess: {{tokens: tokens}}\n"
        "documents: {folder: store, upload_quota_mib: 1, upload_size_mib: 1}\n"
    )
    return running("serve", "--config=server.yaml")


def gateway(keys: bool = True, uploads: bool = True) -> contextlib.AbstractContextManager[subprocess.Popen[bytes]]:
    usual = (f"--listen={REPLICA}", "--tokens=tokens", "--documents=store")
    return running("gateway", *usual, *["--upload-quota=1"] * uploads, *["--enrolled-keys"] * keys)


def ask(address: str, line: str, bearer: str, body: bytes | None = None, **more: str) -> int:
    """Send "METHOD PATH", and return the status."""
    kind = "octet-stream" if "/documents" in line else "json"
    headers = {"Authorization": f"Bearer {bearer}", "Content-Type": f"application/{kind}"}
    method, path = line.split()
    with contextlib.closing(http.client.HTTPConnection(address, timeout=60)) as connection:
        headers.update({name.replace("_", "-"): value for name, value in more.items()})
        connection.request(method, path, body, headers)
        return connection.getresponse().status


Reply = tuple[int, dict[str, str], bytes]


@contextlib.contextmanager
def scripted(*replies: Reply) -> Iterator[list[str]]:
    """Answer with these replies, repeating the last. Yield the requests' Authorization headers."""
    seen: list[str] = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def answer(self) -> None:
            self.rfile.read(int(self.headers.get("Content-Length", "0")))
            status, headers, body = replies[min(len(seen), len(replies) - 1)]
            seen.append(self.headers.get("Authorization", ""))
            self.send_response_only(status)
            for name, value in {"Content-Length": str(len(body)), **headers}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_PUT = do_POST = answer  # noqa: N815

    with http.server.HTTPServer((HOST, 7702), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield seen
        finally:
            server.shutdown()


def private_documents_reach_the_approver() -> None:
    Path("adapter/README.md").write_text("The card of version 1.\n")
    tally("alice", "register --model=scorer --version=1 --base=base/tiny-llama adapter")
    tally("alice", f"{REQUEST} --dry-run", says="only in your private folder")
    tally("alice", "documents upload", INVALID, "no shared store")
    tally("nobody", "trust documents http://tally.example/", INVALID, "https://")
    shutil.copy("ledger.trust", "first.trust")
    tally("nobody", f"trust documents {URL}")
    tally("nobody", "trust update")
    tally("alice", f"{REQUEST} --reason=Because", says="cannot read the model_card")
    tally("bob", "pending", says="tally documents upload")
    tally("alice", "documents upload", says="Uploaded 4 documents")
    page = tally("bob", "pending").out
    check("| The card of version 1." in page and "| Because" in page, page)
    check("verified as a file" in page and "not verified" not in page, page)
    check("warning" not in tally("alice", f"{REQUEST} --dry-run").err, "a needless warning")
    tally("bob", "report changes --verbose", says="| Because")
    tally("nobody", "pending", says="| Because", env="TALLY_KEY=bob")
    page = tally("nobody", "pending", says="--key or TALLY_KEY").out
    check("unreadable in" in page and "missing in" not in page, page)
    Path("damaged.trust").write_text(Path("ledger.trust").read_text() + "<<<<<<<\n")
    tally("bob", "pending", None, "names a document store", "TALLY_TRUST=damaged.trust TALLY_CA=first.trust")
    check(not stored("home-bob"), "the approver has a private copy")


def a_registration_in_an_outage_loses_nothing() -> None:
    """Its contents are kept for an upload or for a second attempt, or else nothing is recorded."""
    register = "register --model=scorer --base=base/tiny-llama work"
    waiting = f"{register} --version=waiting --with=bob.pub --out=waiting"
    outage = f"TALLY_DOCUMENTS=http://{SCRIPTED}/"
    shutil.copytree("adapter", "work", ignore=shutil.ignore_patterns("README.md"))
    with scripted((http.HTTPStatus.METHOD_NOT_ALLOWED, {}, b"")):
        unwritable = f"XDG_DATA_HOME={Path('alice').resolve()}"
        tally("alice", f"{register} --version=kept", IO, "nothing was recorded", f"{outage} {unwritable}")
        tally("alice", f"{register} --version=kept", says="tally documents upload", env=outage)
        tally("alice", waiting, None, "tally documents upload", outage)
    tally("bob", "sign waiting.pending")
    tally("alice", waiting)
    shutil.rmtree("work")
    tally("alice", "documents check", None, "missing")
    tally("alice", "documents upload", says="Uploaded 3 documents")
    tally("alice", "documents check")


def tokens_go_where_the_user_sends_them(bearer: str) -> None:
    digest = write("by-token")
    tally("alice", f"{NOTE} --file=by-token --commit=by-token --documents={URL}")
    get = f"documents get {digest}"
    tally("nobody", f"{get} --documents={URL}", env=f"TALLY_TOKEN={bearer}")
    tally("nobody", get, None, "TALLY_DOCUMENTS", env=f"TALLY_TOKEN={bearer}")
    tally("bob", f"{get} --documents={URL}", None, "TALLY_TOKEN", env="TALLY_TOKEN=tally_0")
    Path("token").touch(0o600)
    for line, status in ((bearer, None), (f"{URL} {bearer}", 0)):
        Path("token").write_text(line)
        tally("nobody", get, status, env="TALLY_TOKEN_FILE=token")
        tally("nobody", f"{get} --documents={URL}", env="TALLY_TOKEN_FILE=token")
    tally("bob", f"{get} --documents=home-bob", NOT_FOUND)
    put = f"PUT /v1/documents/{digest}"
    check(ask(SERVER, put, bearer, b"other") == http.HTTPStatus.BAD_REQUEST, "a wrong hash")
    stored()[digest].write_text("other")
    tally("bob", get, CORRUPT, "damaged")
    tally("bob", "documents add by-token")
    tally("bob", get)


def only_valid_keys_are_admitted() -> None:
    digest = write("minutes")
    tally("alice", f"{NOTE} --file=minutes")
    get = f"documents get {digest}"
    for name, kind in (("dora", "p256"), ("emil", "ed25519")):
        tally("nobody", f"keygen --type={kind} --name={name} --out={name}")
        tally(name, get, None, "not enrolled")
        tally("alice", f"principal register --principal={name} --kind=human --with=bob")
        tally("alice", f"key enrol --principal={name} --public-key={name}.pub --with=bob")
        tally(name, get, None, "outside the scope")
        tally("alice", f"role grant --principal={name} --role=auditor --scope=model/scorer --with=bob")
        tally(name, get)
    tally("alice", "principal suspend --principal=dora --cause=investigation --with=bob")
    tally("dora", get, None, "suspended")
    tally("alice", "key revoke --principal=emil --public-key=emil.pub --with=bob")
    tally("emil", get, None, "revoked")
    trust = Path("ledger.trust").read_text().split("# tally ledger ")
    Path("other.trust").write_text(f"{trust[0]}# tally ledger {'1' * 64}{trust[1][64:]}")
    tally("bob", f"{get} --trust=other.trust", None, "another ledger")
    with scripted((404, {}, b"")) as seen:
        tally("bob", f"{get} --documents=http://{SCRIPTED}", IO)
    credential, line = seen[0].split()[1], f"GET /v1/documents/{digest}"
    for host in (SERVER, SCRIPTED):
        check(ask(SERVER, line, credential, Host=host) == http.HTTPStatus.UNAUTHORIZED, host)
    with gateway(keys=False):
        tally("bob", f"{get} --documents=http://{REPLICA}", None, "401")


def a_credential_opens_only_documents() -> None:
    digest = write("unsent", 20_000)
    with scripted((404, {}, b"")) as seen:
        tally("bob", f"documents get {digest} --documents=http://{SCRIPTED}", IO)
    credential, put = seen[0].split()[1], f"PUT /v1/documents/{digest}"
    options = (f"--listen={SCRIPTED}", "--tokens=tokens", "--documents=store", "--upload-quota=1")
    with running("gateway", "--enrolled-keys", *options):
        for path in ("/v1/records/0", "/v1/ledger", "/v1/pending"):
            check(ask(SCRIPTED, f"GET {path}", credential) == http.HTTPStatus.UNAUTHORIZED, path)
        body = Path("unsent").read_bytes()[1:]
        check(ask(SCRIPTED, put, credential, body) == http.HTTPStatus.SERVICE_UNAVAILABLE, put)
        check(ask(SCRIPTED, put, credential, b"x") == http.HTTPStatus.BAD_REQUEST, put)
        check(ask(SCRIPTED, put, credential, body) == http.HTTPStatus.BAD_REQUEST, put)


def failures_are_not_taken_for_answers() -> None:
    digest, there = write("unsent"), f"--documents=http://{SCRIPTED}"
    get, note, before = f"documents get {digest} {there}", f"{NOTE} --file=unsent", records()
    tally("alice", f"{note} {there} --timeout=2s", IO, "cannot reach the document store")
    tally("bob", f"documents check {there} --timeout=2s", IO, "cannot reach")
    for url in ("s3://bucket", "http:/host", "http://tally.example"):
        tally("alice", f"{note} --documents={url}", INVALID)
    with scripted((200, {"Content-Type": "text/html"}, b"Sign in")):
        tally("alice", f"{note} {there}", IO, "URL of a Tally server")
        tally("bob", get, IO)
    with scripted((404, {}, b"")):
        page = tally("bob", f"pending {there}", says="answered 404").out
        check("unreadable in" in page and "missing in" not in page, page)
        tally("bob", f"report pack --version=model/scorer/version/1 --out=pack {there}", IO)
    with scripted((200, {"Content-Type": "application/octet-stream"}, b"other")):
        check(not tally("bob", get, CORRUPT).out, "unverified content was printed")
    write("large", 1024 * 1024 + 2)
    tally("alice", f"{NOTE} --file=large", IO, "upload size")
    check(records() == before, "an event was recorded without its document")
    with scripted((503, {}, b""), (502, {}, b""), (200, {"Tally-Document": "present"}, b"")) as seen:
        tally("alice", f"{note} --commit=unsent {there}")
    check(len(seen) == len("1234") and len(set(seen)) == 1, f"the requests: {seen}")


def erasure_reaches_the_server(bearer: str) -> None:
    digest = write("personal")
    for model in ("scorer", "assistant"):
        tally("alice", f"annotate --subject=model/{model} --kind=minutes --file=personal")
    tally("alice", "documents restore store --documents=backup")
    purge, get = f"POST /v1/purges/{digest}", f"GET /v1/documents/{digest}"
    check(ask(SERVER, purge, bearer) == http.HTTPStatus.CONFLICT, "a needed document")
    for model, says in (("scorer", "stays on the server"), ("assistant", "deleted")):
        subject = f"--subject=model/{model}"
        ground = "--commitments=personal --ground=no-purpose --due=1d"
        with gateway():
            tally("alice", f"erase request {subject} {ground}")
            check(ask(REPLICA, get, bearer) == http.HTTPStatus.OK, "it is not erased yet")
            tally("alice", f"erase execute {subject} --with=bob,carol --method=destroyed", 0, says)
            check((digest in stored()) == (model == "scorer"), f"after the erasure in {model}")
            shutil.copytree("backup", "store", dirs_exist_ok=True)
            gone = ask(REPLICA, get, bearer) != http.HTTPStatus.OK
            check(gone == (model != "scorer"), f"the gateway, after the erasure in {model}")
            check((digest in stored()) != gone, f"the gateway's copy, after {model}")
    tally("bob", f"documents get {digest}", NOT_FOUND)
    tally("alice", f"{NOTE} --file=personal", IO, "not stored again")
    # The newest checkpoint does not have this event yet.
    tally("alice", "annotate --subject=principal/alice --kind=minutes --file=personal --documents=store")
    check(ask(SERVER, get, bearer) == http.HTTPStatus.OK, "a document that is named again")
    tally("alice", "erase request --subject=principal/alice --commitments=personal --ground=no-purpose --due=1d")
    tally("alice", "erase execute --subject=principal/alice --with=bob,carol --method=destroyed")
    check(digest not in stored(), "after the second erasure")


def an_erased_document_is_deleted_again(bearer: str, process: subprocess.Popen[bytes]) -> None:
    """Without uploads, the gateway deletes only on request. It must not read the log each time."""
    digest = hashlib.sha256(Path("personal").read_bytes()).hexdigest()
    shutil.copytree("backup", "store", dirs_exist_ok=True)
    read = []
    for _ in range(3):
        check(ask(REPLICA, f"GET /v1/documents/{digest}", bearer) == http.HTTPStatus.GONE, digest)
        read.append(int(Path(f"/proc/{process.pid}/io").read_text().split()[1]))
    log = sum(len(line) for line in run("tally", "log").out.splitlines())
    check(read[2] - read[1] < log, f"the gateway read {read} bytes")
    there = f"--documents=http://{REPLICA}"
    tally("bob", f"documents check {there}", CONFLICT, "does not list")
    tally("bob", f"documents purge {there}", says="Deleted 1 document ")


def the_quota_is_shared_and_lasts(bearer: str) -> None:
    digest = write("first", 600_000)
    write("second", 600_000)
    with serving() as process:
        tally("carol", f"{NOTE} --file=first")
        process.kill()
    with serving():
        check(tally("bob", f"documents get {digest}").out == Path("first").read_text(), "it is lost")
        tally("carol", f"{NOTE} --file=second", IO, "quota of principal/carol")
        tally("carol", f"{NOTE} --file=first")
    tally("carol", f"{NOTE} --file=second --documents=http://{REPLICA}", IO, "quota")
    key = base64.b64decode(Path("alice.pub").read_text().strip().split("+", 2)[2])[1:].hex()
    options = {"version": "scorer/1", "environment": "production", "reason": "why " * 15_000}
    draft = {"command": "request", "actor": "alice", "signers": [{"public_key": key}]}
    body = json.dumps({**draft, "options": options}).encode()
    statuses = [ask(REPLICA, "POST /v1/drafts", bearer, body) for _ in range(17)]
    check((statuses[0], statuses[-1]) == (200, 429), f"drafts: {statuses}")


def a_compromise_reaches_the_keys_that_it_enrolled() -> None:
    get = f"documents get {'0' * 64} --documents=http://{REPLICA}"
    tally("alice", "role grant --principal=carol --role=admin --with=bob")
    tally("nobody", "keygen --name=gus --out=gus")
    register = "principal register --principal=gus --kind=human --with=bob --json"
    since = tally("alice", register).json()["index"]
    tally("alice", "key enrol --principal=gus --public-key=gus.pub --with=bob")
    tally("gus", get, NOT_FOUND)
    revoke = f"key revoke --principal=alice --public-key=alice.pub --compromised-since={since}"
    tally("bob", f"{revoke} --with=carol")
    tally("gus", get, None, "compromised")


def main() -> None:
    with sandbox():
        shutil.move("documents", "store")
        os.environ["TALLY_DOCUMENTS"] = ""
        bearer = token("ci", "full")
        with serving():
            private_documents_reach_the_approver()
            a_registration_in_an_outage_loses_nothing()
            tokens_go_where_the_user_sends_them(bearer)
            only_valid_keys_are_admitted()
            a_credential_opens_only_documents()
            failures_are_not_taken_for_answers()
            erasure_reaches_the_server(bearer)
        with gateway(uploads=False) as process:
            an_erased_document_is_deleted_again(bearer, process)
        with gateway():
            the_quota_is_shared_and_lasts(bearer)
            a_compromise_reaches_the_keys_that_it_enrolled()


main()
