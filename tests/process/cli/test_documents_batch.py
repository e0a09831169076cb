#!/usr/bin/env python3
"""Goal: a batch of downloads says of each document what a single download does, within its limits, and a command gets
the same results from batches as from a server that has none.

Method: a store has documents in every state. A recording proxy stands between the commands and the server.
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
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, serve, token
from support import check, good

BATCH, MIB = "/v1/documents/batch", 1024 * 1024


def tally(line):
    return good("tally", *line.split())


def stored():
    return {path.name: path for path in Path("documents").glob("s*/??/*") if not path.suffix}


def note(name, size=20, subject="model/scorer", more=""):
    Path(name).write_text(secrets.token_hex(size // 2))
    tally(f"annotate --key=alice --subject={subject} --kind=minutes --file={name} {more}")
    return hashlib.sha256(Path(name).read_bytes()).hexdigest()


def batch(client, hashes):
    items = client.ask(BATCH, {"hashes": hashes}).json()["items"]
    check([item["hash"] for item in items] == hashes, items)
    return items


def single(client, digest):
    """Download a document, and return it in the form of an item."""
    client.send("GET", f"/v1/documents/{digest}")
    reply = client.receive("GET", f"/v1/documents/{digest}")
    item = {"hash": digest, "state": reply.headers.get("Tally-Document", "omitted")}
    if item["state"] == "present":
        item["content"] = base64.b64encode(reply.body).decode()
    if item["state"] == "out_of_scope":
        item["detail"] = reply.json()["detail"]
    return item | ({"salt": reply.headers["Tally-Salt"]} if "Tally-Salt" in reply.headers else {})


def batches_agree_with_single_downloads(address):
    note("plain", more="--commit=plain")
    note("theirs", subject="model/assistant")
    damaged, personal = note("damaged"), note("personal")
    stored()[damaged].write_text("other")
    erased = stored()[personal]
    tally("erase request --key=alice --subject=model/scorer --commitments=personal --ground=no-purpose --due=1d")
    tally("erase execute --key=alice --subject=model/scorer --with=bob,carol --method=destroyed")
    erased.parent.mkdir(exist_ok=True)
    shutil.copy("personal", erased)
    hashes, states = [*stored(), "0" * 64], set()
    for name, access, scope in ("all", "full", "all"), ("team", "full", "model/scorer"), ("gate", "gate", "all"):
        bearer = tally(f"gateway token --tokens=tokens --name={name} --access={access} --scope={scope}").out
        client = Client(address, bearer.strip())
        items = []
        while rest := hashes[len(items) :]:
            items += [item for item in batch(client, rest) if item["state"] != "postponed"]
        check(items == [single(client, digest) for digest in hashes], f"{name}: {items}")
        brief = client.ask(BATCH, {"hashes": hashes, "without_content": True}).json()["items"]
        check(all("content" not in item for item in brief), brief)
        check([item["state"] for item in brief] == [item["state"] for item in items], f"{name}: {brief}")
        states |= {item["state"] for item in items}
    check(states == {"present", "missing", "erased", "damaged", "out_of_scope", "omitted"}, states)
    Client(address).ask(BATCH, {"hashes": hashes}, 401)


def batches_are_limited(client):
    hashes = [note("huge", 2 * MIB + 2), note("first", MIB + 2), note("second", MIB), "0" * 64]
    states = [item["state"] for item in batch(client, hashes[1:])]
    check(states == ["present", "postponed", "postponed"], states)
    check(batch(client, hashes)[0]["state"] == "omitted", "a document above the limit")
    brief = client.ask(BATCH, {"hashes": hashes, "without_content": True}).json()["items"]
    check([item["state"] for item in brief] == ["present"] * 3 + ["missing"], brief)
    for count, status in (0, 400), (256, 200), (257, 400):
        client.ask(BATCH, {"hashes": ["0" * 64] * count}, status)


@contextlib.contextmanager
def proxy(address, edit):
    """Yield a URL and the requests that it gets. `edit` may change the status and the body of a batch."""
    seen = []

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def answer(self):
            sent = self.rfile.read(int(self.headers.get("Content-Length", "0")))
            with contextlib.closing(http.client.HTTPConnection(address, timeout=60)) as connection:
                connection.request(self.command, self.path, sent or None, dict(self.headers) | {"Host": address})
                reply = connection.getresponse()
                status, body = reply.status, reply.read()
            if self.path.startswith("/v1/documents"):
                seen.append(self.command)
            if self.path == BATCH:
                status, body = edit(status, body)
            self.send_response_only(status)
            for name in "Content-Type", "Tally-Document", "Tally-Salt":
                if name in reply.headers:
                    self.send_header(name, reply.headers[name])
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_HEAD = do_POST = do_PUT = answer  # noqa: N815

    with http.server.ThreadingHTTPServer((address.split(":")[0], 7801), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"http://{address.split(':')[0]}:7801/", seen
        finally:
            server.shutdown()


def alter_contents(status, body):
    items = json.loads(body)["items"]
    altered = [item | {"content": "AAAA"} if "content" in item else item for item in items]
    return status, json.dumps({"items": altered}).encode()


def require_no_contents(status, body):
    return (500, b"") if any("content" in item for item in json.loads(body)["items"]) else (status, body)


def commands_use_batches(address):
    def request(edit):
        with proxy(address, edit) as (url, seen):
            line = f"request --key=alice --version=scorer/1 --environment=production --dry-run --documents={url}"
            return tally(line).err, seen

    before = set(stored())
    Path("adapter/README.md").write_text("The card of version 1.\n")
    tally("register --key=alice --model=scorer --version=1 --base=base/tiny-llama adapter")
    stored()[min(set(stored()) - before)].unlink()
    said, methods = request(lambda *reply: reply)
    check(said.count("approvers cannot read") == 1 and methods == ["POST"], f"{methods}\n{said}")
    for status in 404, 405:
        singly, methods = request(lambda *_, status=status: (status, b""))
        check(singly == said and methods.count("POST") == 1 < methods.count("HEAD"), f"{methods}\n{singly}")
    check(request(require_no_contents)[0] == said, "a request downloaded the documents")


def postpone_all_but_one(status, body):
    first, *rest = json.loads(body)["items"]
    items = [first, *({"hash": item["hash"], "state": "postponed"} for item in rest)]
    return status, json.dumps({"items": items}).encode()


def omit_all(status, body):
    items = [{"hash": item["hash"], "state": "omitted"} for item in json.loads(body)["items"]]
    return status, json.dumps({"items": items}).encode()


def reviews_do_not_depend_on_batches(address):
    def review(edit, scope):
        with proxy(address, edit) as (url, seen):
            pending = good("env", f"TALLY_TOKEN={scope}", "tally", "pending", "--json", f"--documents={url}")
            return pending.json()["requests"], seen

    tally("request --key=alice --version=scorer/1 --environment=production --reason=Because")
    other = tally("gateway token --tokens=tokens --name=other --access=full --scope=model/assistant").out.strip()
    for scope, text in (os.environ["TALLY_TOKEN"], "Because"), (other, "out_of_scope"):
        expected, singly = review(lambda *_: (405, b""), scope)
        found, together = review(lambda *reply: reply, scope)
        check(text in str(found) and found == expected and len(together) < len(singly) - 2, (together, singly, found))
        for edit in postpone_all_but_one, omit_all:
            check(review(edit, scope)[0] == expected, edit)
    check("damaged" in str(review(alter_contents, os.environ["TALLY_TOKEN"])[0]), "an altered content was accepted")


def main():
    with sandbox():
        os.environ["TALLY_TOKEN"] = token("ci", "full")
        with serve("--tokens=tokens", "--documents=documents") as address:
            batches_agree_with_single_downloads(address)
            batches_are_limited(Client(address, os.environ["TALLY_TOKEN"]))
            commands_use_batches(address)
            reviews_do_not_depend_on_batches(address)


main()
