#!/usr/bin/env python3
"""Goal: the HTTP API agrees with the commands, enforces access, and never fails with a yes.

Method: real gateways serve a sandbox. Every response is validated against the OpenAPI description.
"""

import hashlib
import json
import os
import random
import select
import shutil
import signal
import ssl
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import DESCRIPTION, Client, sandbox, serve, token
from support import check, freeze, good, run

INVALID, CONFLICT, REVOKED = 1, 13, 21
LIVE = {"environment": "production", "version": "assistant/1"}
STORE = Path("documents")


def tally(line):
    return good("tally", *line.split())


def the_description_is_current():
    hint = "run 'tally gateway --openapi >docs/reference/openapi.json'"
    check(tally("gateway --openapi").json() == DESCRIPTION, hint)


def every_schema_has_a_type():
    def visit(schema, path):
        check({"type", "$ref", "anyOf", "oneOf", "allOf"} & set(schema), f"{path} has no type")
        check(schema.get("type") != "array" or "items" in schema, f"the items of {path} have no type")
        others = schema.get("additionalProperties", True)
        if schema.get("type") == "object" and not schema.get("properties") and others in (True, {}):
            free.add(path)
        for name, member in schema.get("properties", {}).items():
            visit(member, f"{path}.{name}")
        parts = [schema.get("items"), schema.get("additionalProperties")]
        for part in parts + schema.get("anyOf", []) + schema.get("oneOf", []) + schema.get("allOf", []):
            if isinstance(part, dict):
                visit(part, path)

    def search(value, path):
        for key, part in value.items() if isinstance(value, dict) else enumerate(value):
            if isinstance(part, (dict, list)):
                (visit if key == "schema" else search)(part, f"{path} {key}")

    free = set()
    for name, schema in DESCRIPTION["components"]["schemas"].items():
        visit(schema, name)
    search([DESCRIPTION["paths"], DESCRIPTION["components"]["responses"]], "")
    check(not free, f"describe the members of these objects: {free}")


def unsafe_options_are_refused():
    Path("open").touch()
    Path("open").chmod(0o666)
    for options, says in (
        ("", "no caller would have access"),
        ("--proxy-secret-file=tokens", "no caller would have access"),
        # The certificate does not exist, so nothing could listen even if a check were missing.
        ("--listen=0.0.0.0:0 --tokens=tokens", "requires HTTPS"),
        ("--listen=0.0.0.0:0 --anonymous=full --tls-cert=x --tls-key=x", "loopback"),
        ("--anonymous=full --public-url=https://acme.example/", "--public-url"),
        ("--anonymous=yes", "gate or full"),
        ("--tokens=open", "anyone may write"),
        ("--tokens=tokens --full-clients=a", "requires --client-ca"),
    ):
        result = run("tally", "gateway", *options.split(), timeout=30)
        check(result.status == INVALID and says in result.text, f"{options}: {result.text}")


def reads_agree_with_the_commands(full):
    tally("register --key=alice --model=scorer --version=1 --base=base/tiny-llama adapter")
    tally("request --key=alice --version=scorer/1 --environment=production --reason=ready")
    for path, line in (
        ("status", "status"),
        ("pending?principal=bob", "pending --principal=bob"),
        ("subjects?name=model/scorer/version/1", "get --subject=model/scorer/version/1"),
        ("diff?from=assistant/1&to=scorer/1", "diff assistant/1 scorer/1"),
        ("records/0", "get --index=0"),
    ):
        printed = tally(f"{line} --json").json()
        printed.pop("signature_requests", None)  # They have their own route.
        check(full.ask(f"/v1/{path}").json() == printed, f"{path} differs")
    check(full.ask("/v1/live").json()["live"][0]["endpoint"] == "endpoint/chat", "live")
    check(full.ask("/v1/openapi.json").json() == DESCRIPTION, "the served description differs")
    records, at = [], 0
    while (page := full.ask(f"/v1/records?from={at}&limit=23").json())["next"] != at:
        records, at = records + page["records"], page["next"]
    lines = tally(f"log --fresh --json --to={at}").out.splitlines()
    check(records == [json.loads(line) for line in lines], "the pages differ from the log")
    Path("receipt").write_bytes(full.ask("/v1/receipts/3").body)
    tally("verify receipt")
    full.ask("/v1/receipts/3?cosignatures=2", status=400)
    for path in ("records/99999", "receipts/99999", "subjects?name=model/x", "none", "records/"):
        full.ask(f"/v1/{path}", status=404)
    for query in ("limit=0", "wait=26", "from=-1", "from=1&from=2", "type=x", "subject=%ff", "x=1"):
        full.ask(f"/v1/records?{query}", status=400)


def users_are_listed(full):
    path = "/v1/impact?subject=base/tiny-llama&limit=1"
    first = full.ask(path).json()
    user = first["items"][0]
    check(user["serving"][0]["name"] == "endpoint/chat" and user["answers"][0]["may_run"], first)
    check((first["total"], first["serving_total"], first["graph"]["cut"]) == (2, 1, True), first)
    last = full.ask(f"{path}&cursor={first['next']}").json()
    check(last["items"][0]["version"] == "model/scorer/version/1" and last["next"] is None, last)
    graph = full.ask("/v1/impact?subject=model/scorer/version/1").json()["graph"]
    roles = {node["id"]: node["role"] for node in graph["nodes"]}
    check(roles["base/tiny-llama"] == "input" and not graph["cut"], graph)
    check(all({edge["from"], edge["to"]} <= set(roles) for edge in graph["edges"]), graph)
    for query, status in (
        ("subject=dataset/none", 404),
        ("subject=base/tiny-llama&at=2000-01-01", 404),
        ("subject=base/tiny-llama&at=soon", 400),
        ("subject=model/scorer", 400),
        ("limit=1", 400),
    ):
        full.ask(f"/v1/impact?{query}", status=status)


def a_plus_sign_needs_no_encoding(full):
    for path in "/v1/inventory?", "/v1/impact?subject=base/tiny-llama&":
        for at in "2100-01-01T14:00%2B02:00", "2100-01-01T14:00+02:00", "2100-01-01+14:00++0200", "2100-01-01+12:00":
            check(full.ask(f"{path}at={at}").json()["time"] == "2100-01-01T12:00:00.000Z", f"{path}at={at}")
        check(full.ask(f"{path}at=+400d").json()["time"] > full.ask(f"{path}at=%2B399d").json()["time"], path)
        full.ask(f"{path}at=2100-01-01T14:00+25:00", status=400)


def the_inventory_agrees_with_the_report(full):
    rows = tally(f"report inventory --json --documents={STORE}").json()["rows"]
    first = full.ask("/v1/inventory?limit=1").json()
    tally("model create --key=alice --model=later --owner=alice --risk-tier=low")
    rest = full.ask(f"/v1/inventory?cursor={first['next']}").json()
    check(first["items"] + rest["items"] == rows and rest["next"] is None, "the pages differ from the report")
    check(first["total"] == rest["total"] == len(rows) and first["time"] == rest["time"], rest)
    check(rows[0]["uses"][0]["may_run"] and rows[0]["uses"][0]["endpoint"] == "endpoint/chat", rows[0])
    created = full.ask("/v1/inventory?name=later").json()["items"][0]["created"]
    check(full.ask(f"/v1/inventory?name=later&at={created}").json()["total"] == 0, "a later model is listed")
    report = tally(f"report inventory --csv --documents={STORE} --serving=yes --at={created}").out
    download = full.ask(f"/v1/inventory.csv?serving=yes&at={created}").body.decode()
    check(download.splitlines() == report.splitlines() and "endpoint/chat" in download, download)
    for_excel = full.ask(f"/v1/inventory.csv?serving=yes&at={created}&excel=true").body.decode("utf-16")
    check(for_excel.startswith("as_of_utc\tmodel\t") and "endpoint/chat" in for_excel, for_excel)
    full.ask("/v1/inventory?environment=none", status=404)
    for query in ("at=yesterday", "at=2026-01-01&on=2026-01-01", "tier=1", "serving=true", "cursor=1"):
        full.ask(f"/v1/inventory?{query}", status=400)


def access_is_enforced(address, gate):
    examples = {"{index}": "1", "{hash}": "0" * 64, "{name}": "register"}
    for pattern, operations in DESCRIPTION["paths"].items():
        path = "/".join(examples.get(part, part) for part in pattern.split("/"))
        for method, operation in operations.items():
            if method == "put":
                for caller, status in ((Client(address), 401), (gate, 403)):
                    caller.send("PUT", path, b"")
                    check(caller.receive("PUT", path).status == status, f"PUT {path}")
                continue
            body = {} if method == "post" else None
            if operation["x-tally-access"] != "none":
                Client(address).ask(path, body, 401)
                Client(address, "tally_" + "0" * 64).ask(path, body, 401)
            if operation["x-tally-access"] == "full":
                gate.ask(path, body, 403)
    gate.ask("/v1/records/1", status=403)
    gate.ask("/v1/records", status=403)
    gate.ask("/v1/check", LIVE, 403, Origin="https://other.example")
    Client(address).ask("/v1/health")


def tokens_are_reloaded(address):
    secret = token("brief", "gate")
    check(secret.removeprefix("tally_") not in Path("tokens").read_text(), "a token is stored")
    client = Client(address, secret)
    client.ask("/v1/ledger")
    again = run("tally", "gateway", "token", "--tokens=tokens", "--name=brief", "--access=full")
    check(again.status == CONFLICT, again.text)
    tally("gateway token --tokens=tokens --name=brief --revoke")
    client.ask("/v1/ledger", status=401)
    for caller in client, Client(address):  # the body never arrives
        caller.ask("/v1/documents", b"", 401, Content_Length="1000000")
    before, digest = Path("tokens").read_text(), hashlib.sha256(secret.encode()).hexdigest()
    for rest, status in (("2001-01-01", 401), ("2999-01-01", 200), ("soon", 401), ("", 200)):
        Path("tokens").write_text(f"{before}brief gate {digest} {rest}\n")
        client.ask("/v1/ledger", status=status)
    Path("tokens").unlink()
    client.ask("/v1/ledger", status=401)
    Path("tokens").write_text(before)


def only_a_yes_succeeds(gate):
    answer = tally("check --environment=production --version=assistant/1 --json").json()
    result = gate.ask("/v1/check", LIVE).json()
    for name in ("ignored", "base_ignored", "as_of", "as_of_ms"):  # the gateway has no files, and its own proof
        answer.pop(name)
        result["answer"].pop(name, None)
    check(result["allowed"] is True and result["verified"] is True and result["answer"] == answer, f"{result}")
    proven = gate.ask("/v1/check", {**LIVE, "proof": True}).json()
    check("as_of" in proven["answer"], "the gateway did not verify the proof")
    Path("proof").write_text(proven["proof"])
    tally("verify proof --environment=production --adapter=live-adapter")
    for change in ({"root": "1" * 64}, {"base": "1" * 64}, {"version": "scorer/1"}):
        for proof in (False, True):
            result = gate.ask("/v1/check", {**LIVE, **change, "proof": proof}, 422).json()
            check(result["allowed"] is False and result["remedy"], f"{result}")
    # A condition that is misspelt, empty or of the wrong type must not be dropped.
    for name in ("root", "base", "model", "strict", "endpoint"):
        for value in (None, "", 1, [], {}, "\0"):
            gate.ask("/v1/check", {**LIVE, name: value}, 400)
        gate.ask("/v1/check", {**LIVE, name.upper(): "1" * 64}, 400)
    gate.ask("/v1/check?strict=true", LIVE, 400)
    gate.ask("/v1/check", b'{"version":"scorer/1",' + json.dumps(LIVE).encode()[1:], 400)
    gate.ask("/v1/check", {**LIVE, "environment": "none"}, 404)
    gate.ask("/v1/check", LIVE, 415, Content_Type="text/plain")
    for method in ("GET", "HEAD", "OPTIONS", "PUT"):
        gate.send(method, "/v1/check")
        check(gate.receive(method, "/v1/check").status == 405, method)
    generator, text = random.Random(1), json.dumps({**LIVE, "base": "1" * 64}).encode()
    for _ in range(200):
        damaged = bytearray(text)
        damaged[generator.randrange(len(text))] = generator.randrange(256)
        gate.send("POST", "/v1/check", bytes(damaged))
        check(gate.receive("POST", "/v1/check").status in {400, 404, 422}, f"{damaged}")


def no_parameter_names_a_file(full):
    for name in ("live-adapter", str(Path("base").resolve())):
        for member in ("root", "base", "trust", "out", "cache", "copy"):
            full.ask("/v1/check", {**LIVE, member: name}, 400)
    for path in ("status?key=alice", "pending?documents=.", "documents/tokens"):
        full.ask(f"/v1/{path}", status=400)
    full.ask("/v1/documents/..%2Ftokens", status=404)


def large_requests_are_refused(gate):
    check(b"nested" in gate.ask("/v1/check", b'{"a":' + b"[" * 8000, 400).body, "nesting")
    gate.ask("/v1/check", b" " * 25000, 413)
    gate.ask("/v1/check", b"", 413, Content_Length="300000")
    gate.ask("/v1/ledger?" + "a" * 3000, status=414)
    gate.ask("/v1/ledger", status=431, X_Long="a" * 17000)


def waiting_requests_are_woken(secret):
    with serve("--tokens=tokens", "--connections=8") as address:
        other = Client(address, secret)
        path = f"/v1/records?from={other.ask('/v1/ledger').json()['records']}&subject=model/new"
        clients = {}
        for client in (Client(address, secret) for _ in range(5)):
            client.send("GET", f"{path}&wait=25")
            clients[client.connection.sock] = client
        refused = clients.pop(select.select(list(clients), [], [], 20)[0][0])
        check(refused.receive("GET", path).status == 503, "more than half the connections wait")
        tally("model create --key=alice --model=other --owner=alice --risk-tier=low")
        other.ask("/v1/check", LIVE)
        check(not select.select(list(clients), [], [], 0)[0], "another subject ended a wait")
        tally("model create --key=alice --model=new --owner=alice --risk-tier=low")
        for client in clients.values():
            page = client.receive("GET", path).json()
            check([one["event"]["type"] for one in page["records"]] == ["model.created"], page)
        idle = other.ask(f"/v1/records?from={page['next']}&subject=model/new&wait=1").json()
        check(not idle["records"] and idle["next"] >= page["next"], idle)


def stored(digest):
    return next(STORE.rglob(digest))


def documents_are_verified(full, gate):
    for content in (b"<script>alert(1)</script>", b"", bytes(range(256)) * 2048):
        digest = full.ask("/v1/documents", content).json()["hash"]
        response = gate.ask(f"/v1/documents/{digest}")
        check(response.body == content and digest == hashlib.sha256(content).hexdigest(), digest)
        check(response.headers["Content-Disposition"].startswith("attachment"), "not attached")
        check(response.headers["X-Content-Type-Options"] == "nosniff", "a browser may sniff")
        stored(digest).write_bytes(content + b"x")
        check(b"documents" not in gate.ask(f"/v1/documents/{digest}", status=500).body, "a path")
    salted = full.ask("/v1/documents?salted=true", b"private").json()
    path = f"/v1/documents/{salted['hash']}"
    gate.ask(path, status=403)
    check(full.ask(path).headers["Tally-Salt"] == salted["salt"], "the salt differs")
    full.ask("/v1/documents", b"a" * (1024 * 1024 + 1), 413)
    full.ask("/v1/documents", b"a" * 600_000, 429)
    gate.ask("/v1/documents/" + hashlib.sha256(b"a" * 600_000).hexdigest(), status=404)


def erased_documents_are_not_served(full):
    Path("minutes").write_text("minutes\n")
    path = "/v1/documents/" + hashlib.sha256(b"minutes\n").hexdigest()
    for model in ("new", "other"):
        tally(f"annotate --key=alice --subject=model/{model} --kind=minutes --file=minutes")
    shutil.copytree(STORE, "backup")
    for model, status in (("new", 200), ("other", 410)):  # until then, one event still names it
        full.ask(path)
        about = f"--key=alice --subject=model/{model}"
        tally(f"erase request {about} --ground=no-purpose --due=1d")
        tally(f"erase execute {about} --method=destroyed --with=bob,carol")
        shutil.copytree("backup", STORE, dirs_exist_ok=True)
        full.ask(path, status=status)
    full.ask("/v1/documents", b"minutes\n", 410)


def certificate(name, *options):
    key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
    files = ("-keyout", f"{name}.pem.key", "-out", f"{name}.pem", "-subj", f"/CN={name}")
    good("openssl", "req", "-x509", *key, *files, *options)


def certificates_and_proxies():
    certificate("issuer", "-addext", "keyUsage=critical,keyCertSign")
    issued = ("-CA", "issuer.pem", "-CAkey", "issuer.pem.key", "-addext", "basicConstraints=CA:FALSE")
    for name in ("server", "reader", "serving", "read"):
        certificate(name, "-addext", f"subjectAltName=DNS:{name}", *issued)
    tls = "--tls-cert=server.pem --tls-key=server.pem.key --client-ca=issuer.pem"
    with serve(*tls.split(), "--full-clients=x,reader", "--gate-clients=serving") as address:
        for name, ledger, log in (("reader", 200, 200), ("serving", 200, 403), ("read", 401, 401)):
            context = ssl.create_default_context(cafile="issuer.pem")
            context.check_hostname = False
            context.load_cert_chain(f"{name}.pem", f"{name}.pem.key")
            Client(address, tls=context).ask("/v1/ledger", status=ledger, Host="server")
            Client(address, tls=context).ask("/v1/records/1", status=log, Host="server")
    Path("secret").write_text("s" * 32)
    with serve("--proxy-secret-file=secret", "--proxy-access=gate") as address:
        Client(address).ask("/v1/ledger", status=403, X_Forwarded_User="alice")
        Client(address).ask("/v1/ledger", X_Tally_Proxy_Secret="s" * 32)
        Client(address).ask("/v1/records/1", status=403, X_Tally_Proxy_Secret="s" * 32)


def the_console_reads():
    with serve(command="console") as address:
        Client(address).ask("/v1/check", LIVE)
        check("names" not in Client(address).ask("/v1/pending").json(), "documents were read")
        Client(address).ask("/v1/documents", b"text", 404)
        Client(address).ask("/v1/commands/quarantine", {"event_id": "1", "options": {}}, 404)
        for path in ("/v1/drafts", "/v1/batches"):
            Client(address).ask(path, {}, 400)
    with serve("--read-only", command="console") as address:
        for path in ("/v1/drafts", "/v1/dry-runs", "/v1/batches"):
            Client(address).ask(path, {}, 404)
    with serve("--links-by=alice.pub", "--public-url=https://a.example/", command="console") as at:
        for path in ("/v1/drafts", "/v1/batches"):
            Client(at).ask(path, {}, 403)
        for path in ("/v1/records", "/%76%31/records"):
            Client(at).ask(path, status=403)


def revocations_and_outages_are_no(gate, node):
    with serve("--anonymous=gate", "--timeout=1") as address:
        freeze(node)
        try:
            Client(address).ask("/v1/check", LIVE, 504)
        finally:
            os.kill(node, signal.SIGCONT)
    gate.ask("/v1/check", LIVE)
    tally("revoke --key=bob --with=carol --version=assistant/1 --cause=safety --ack=committed")
    check(gate.ask("/v1/check", LIVE, 422).json()["code"] == REVOKED, "not revoked")


def main():
    the_description_is_current()
    every_schema_has_a_type()
    with sandbox() as node:
        secrets = token("full", "full"), token("gate", "gate")
        unsafe_options_are_refused()
        uploads = (f"--documents={STORE}", "--upload-quota=1", "--upload-size=1")
        with serve("--tokens=tokens", *uploads) as address:
            # The server closes an idle connection, so each step gets new ones.
            def full():
                return Client(address, secrets[0])

            def gate():
                return Client(address, secrets[1])

            reads_agree_with_the_commands(full())
            users_are_listed(full())
            a_plus_sign_needs_no_encoding(full())
            the_inventory_agrees_with_the_report(full())
            access_is_enforced(address, gate())
            tokens_are_reloaded(address)
            only_a_yes_succeeds(gate())
            no_parameter_names_a_file(full())
            large_requests_are_refused(gate())
            waiting_requests_are_woken(secrets[0])
            documents_are_verified(full(), gate())
            erased_documents_are_not_served(full())
            certificates_and_proxies()
            the_console_reads()
            revocations_and_outages_are_no(gate(), node)


main()
