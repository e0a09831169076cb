#!/usr/bin/env python3
"""Goal: the server gives the text of a team's documents to nobody whose scope does not cover them.

Method: every kind of document of model/scorer contains a planted text. Each kind of caller asks every route of the
OpenAPI description and every query of the console, once with a scope for that model and once with another.
"""

import base64
import contextlib
import hashlib
import http.client
import http.server
import io
import itertools
import json
import os
import re
import secrets
import subprocess
import sys
import threading
import urllib.parse
import zipfile
from dataclasses import dataclass, field
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import DESCRIPTION, Response, check_described, sandbox
from support import SOURCE, check, good, run, until

HOST = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3))
SERVER, PROXIED, LINKED, GATEWAY = (f"{HOST}:{port}" for port in range(7700, 7704))
OURS, THEIRS, VERSION = "model/scorer", "model/scorer-2", "model/scorer/version/2"
SHOWN = {"prompt", "card", "reason", "report", "purpose", "rationale", "pending"}
OK, FORBIDDEN, GONE = 200, 403, 410


def tally(line, status=0, says=""):
    """A status of None stands for any failure."""
    result = run("tally", *line.split())
    expected = result.status != 0 if status is None else result.status == status
    check(expected and says in result.text, f"{line}: exit {result.status}\n{result.text}")
    return result


def plant(path, kind):
    Path(path).write_text(f"planted-{kind}-text\n")
    return hashlib.sha256(Path(path).read_bytes()).hexdigest()


def planted(data):
    """Return the kinds of planted text, also in a zip file, in base64, in hex and behind JSON escapes."""
    if data.startswith(b"PK"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            return set().union(*(planted(archive.read(name)) for name in archive.namelist()))
    data = re.sub(rb"\\u00(..)", lambda match: bytes.fromhex(match[1].decode()), data).replace(b"\\/", b"/")
    decoded = [base64.b64decode(word + b"A" * (-len(word) % 4)) for word in re.findall(rb"[A-Za-z0-9+/]{16,}", data)]
    decoded += [bytes.fromhex(word.decode()) for word in re.findall(rb"(?:[0-9a-f]{2}){12,}", data)]
    return {kind.decode() for kind in re.findall(rb"planted-([a-z]+)-text", b"\n".join([data, *decoded]))}


def stored():
    return {path.name: path for path in Path("documents").glob("s*/??/*") if not path.suffix}


@dataclass
class Caller:
    address: str
    headers: dict = field(default_factory=dict)

    def ask(self, path, body=None, method=None):
        method = method or ("GET" if body is None else "POST")
        kind = "octet-stream" if "/documents" in path and "/batch" not in path else "json"
        data = json.dumps(body).encode() if isinstance(body, dict) else body
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=60)) as connection:
            connection.request(method, path, data, {"Content-Type": f"application/{kind}", **self.headers})
            reply = connection.getresponse()
            return Response(reply.status, reply.headers, reply.read())

    def reads(self, digest):
        return self.ask(f"/v1/documents/{digest}").status == OK


def by_token(name, *options, access="full"):
    made = good("tally", "gateway", "token", "--tokens=tokens", f"--name={name}", f"--access={access}", *options)
    return Caller(SERVER, {"Authorization": f"Bearer {made.out.strip()}"})


def by_link(scope):
    link = tally(f"console link --key=alice --for=eve --until=1d --scope={scope} https://tally.example/").out
    entered = Caller(LINKED, {"Host": "tally.example"}).ask("/?" + link.strip().split("?")[1])
    return Caller(LINKED, {"Host": "tally.example", "Cookie": entered.headers["Set-Cookie"].split(";")[0]})


def by_proxy(scope=None):
    headers = {"X-Tally-Proxy-Secret": Path("secret").read_text(), "X-Forwarded-User": "eve"}
    return Caller(PROXIED, headers | ({} if scope is None else {"X-Tally-Scope": scope}))


def by_keys(*names):
    """Take the credential of each key from a command. The server must not be running yet."""
    callers = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            callers.append(Caller(SERVER, {"Authorization": self.headers["Authorization"]}))
            self.send_response_only(404)
            self.end_headers()

    with http.server.HTTPServer((HOST, 7700), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        for name in names:
            tally(f"documents get {'0' * 64} {remote(name)}", None)
        server.shutdown()
    return callers


def remote(key, address=SERVER):
    return f"--key={key} --documents=http://{address}"


@contextlib.contextmanager
def running(line):
    with subprocess.Popen(["tally", *line.split()], stdout=subprocess.PIPE) as process:
        try:
            check(process.stdout.readline(), f"{line} did not start")
            yield
        finally:
            process.terminate()


def configure(name, address, access):
    config = {"cluster": [os.environ["TALLY_CLUSTER"]], "trust": "ledger.trust", "state": name, "listen": address}
    config |= {"access": access, "documents": {"folder": "documents"}, "signature_requests": "waiting"}
    Path(f"{name}.yaml").write_text(json.dumps(config))
    return f"serve --config={name}.yaml"


def admin(line):
    return tally(f"{line} --key=alice --with=bob")


def record_two_teams():
    for name, scope in (("olga", OURS), ("theo", THEIRS), ("guest", None)):
        tally(f"keygen --name={name} --out={name}")
        admin(f"principal register --principal={name} --kind=human")
        admin(f"key enrol --principal={name} --public-key={name}.pub")
        if scope:
            admin(f"role grant --principal={name} --role=author --scope={scope}")
    tally("model create --key=alice --model=scorer-2 --owner=theo --risk-tier=low")
    plant("adapter/README.md", "card")
    for kind in ("purpose", "rationale", "report"):
        plant(kind, kind)
    for version, kind in ((1, "old"), (2, "prompt")):
        plant("adapter/system_prompt.txt", kind)
        tally(f"register --key=olga --model=scorer --version={version} --base=base/tiny-llama adapter")
    tally(f"annotate --key=olga --subject={OURS} --kind=purpose --file=purpose")
    tally(f"annotate --key=olga --subject={VERSION} --kind=minutes --file=report")
    tally("change request --key=alice --request=c1 --model=scorer --kind=retraining --rationale=rationale")
    tally("request --key=olga --version=scorer/2 --environment=production --change=c1 --reason=planted-reason-text")


def ask_for_a_signature(caller):
    before = stored()
    stop = "quarantine --key=bob --with=carol.pub --version=scorer/1 --cause=safety --out=stop"
    run("tally", *stop.split(), "--comment=planted-pending-text")
    [path] = [path for name, path in stored().items() if name not in before]
    comment = {"salt": path.with_suffix(".salt").read_text().strip()}
    comment["content"] = base64.b64encode(path.read_bytes()).decode()
    body = {"pending": base64.b64encode(Path("stop.pending").read_bytes()).decode(), "comment": comment}
    check(caller.ask("/v1/signature-requests", body).status == OK, "the signature request was refused")


# ---- every route ----


def routes():
    """Yield the method, the path, and the required and optional parameters of each route."""
    for path, operations in DESCRIPTION["paths"].items():
        if "{" not in path and path.rsplit("/", 1)[0] + "/{name}" in DESCRIPTION["paths"]:
            continue  # one command of a route that takes any
        for method, operation in operations.items():
            names = {one["name"]: one.get("required", False) for one in operation.get("parameters", [])}
            yield method.upper(), path, [name for name in names if names[name]], [n for n in names if not names[n]]
    table = Path(SOURCE, "tools/server/console/queries.c").read_text().split("console_queries[] =")[1]
    for path, row in re.findall(r'"(/api/[^"]+)"(.*?)(?="/api/|\Z)', table, re.DOTALL):
        optional = re.findall(r'MAY\w*\("(\w+)"', row) + ["index"] * ("RECORD" in row) + ["subject"] * ("FILT" in row)
        yield "GET", path, re.findall(r'NEEDS\("(\w+)"', row), optional
    yield "GET", "/", [], []


def pack_of(caller):
    """Return the id and the last state of a pack, or None if the caller cannot use the console."""
    started = caller.ask("/api/pack/start?subject=scorer/2")
    if started.status != OK:
        return None
    state = f"/api/pack/state?id={started.json()['id']}"
    until(lambda: caller.ask(state).json()["ready"], "the pack")
    return started.json()["id"], caller.ask(state).json()


def draft(command, **options):
    key = base64.b64decode(Path("theo.pub").read_text().strip().split("+", 2)[2])[1:].hex()
    return {"command": command, "actor": "theo", "signers": [{"public_key": key}], "options": options}


def sweep(caller, packs):
    """Return the planted texts in all responses. A new required parameter needs a value here."""
    if own := pack_of(caller):
        packs.append(own[0])
        for report in "approvals&format=json", "totals", "log&documents=all":
            packs.append(caller.ask(f"/api/download/start?report={report}").json()["id"])
            until(lambda: caller.ask(f"/api/download/state?id={packs[-1]}").json()["ready"], report)
    hashes = [name for name, path in stored().items() if planted(path.read_bytes())]
    index = tally(f"get --subject={VERSION} --json").json()["index"]
    values = {"hash": hashes, "id": packs, "index": [index], "subject": [OURS, VERSION], "version": ["scorer/2"]}
    values |= {"name": ["scorer", "scorer/2", VERSION], "to": ["scorer/2"], "principal": ["bob"], "all": ["true"]}
    values |= {"endpoint": ["endpoint/north"], "indexes": [index], "text": ["scorer/2", "bob"], "person": ["bob"]}
    values |= {"report": ["access"], "time_ms": [0]}
    found = set()
    for method, path, required, optional in routes():
        body = None if method == "GET" else b"x" if "/documents" in path else {}
        for names in [required] + [[*required, name] for name in optional if name in values]:
            for chosen in itertools.product(*(values[name] for name in names)):
                query = {name: value for name, value in zip(names, chosen, strict=True) if f"{{{name}}}" not in path}
                target = path.format(**dict(zip(names, chosen, strict=True))) + "?" + urllib.parse.urlencode(query)
                response = caller.ask(target, body, method)
                found |= planted(response.body + str(response.headers).encode())
                check(response.status == OK or "Tally-Salt" not in response.headers, f"{target} has a salt")
    found |= planted(caller.ask("/v1/documents/batch", {"hashes": hashes}).body)
    return found | planted(caller.ask("/v1/diff?from=scorer/1&to=scorer/2").body)


def no_route_crosses_teams(kinds):
    """The owners ask first, so that whatever the server keeps for them is there for the others to ask."""
    for kind, (owner, other, expected) in kinds.items():
        packs = []
        found = sweep(owner, packs)
        check(found >= expected, f"the owner's {kind} lacks {expected - found}")
        found = sweep(other, packs)
        check(not found, f"another team's {kind} has read {found}")


# ---- what the callers are told ----


def refusals_are_explained(owner, other):
    report = plant("report", "report")
    for method in ("GET", "HEAD"):
        response = other.ask(f"/v1/documents/{report}", method=method)
        check((response.status, response.headers["Tally-Document"]) == (FORBIDDEN, "out_of_scope"), response)
    search = "/api/search?reasons=true&text=planted-reason"
    check(owner.ask(search).json()["records"], "the owner's search does not find the reason")
    page = other.ask(search).json()
    check(not page["records"] and page["reasons"]["out_of_scope"] > 0, f"a search has crossed scopes: {page}")
    review = "/v1/pending?version=scorer/2&all=true"
    for path in (review, "/v1/diff?to=scorer/2", "/v1/inventory", "/v1/signature-requests"):
        response = other.ask(path)
        check_described("GET", path, response)
        check(b"out_of_scope" in response.body and b':"missing"' not in response.body, response)
    check(b"planted-rationale" in owner.ask(review).body, "no rationale in the review")
    pack, state = pack_of(other)
    check(state["out_of_scope"] > pack_of(owner)[1]["out_of_scope"], state)
    check(owner.ask(f"/api/pack/file?id={pack}").status == GONE, "a pack has crossed scopes")
    Path("pack.zip").write_bytes(other.ask(f"/api/pack/file?id={pack}").body)
    tally("verify pack.zip")
    check("node" not in tally(f"documents get {report} {remote('theo')}", None, "ask for a role").text, "a node")
    version = "--version=scorer/2"
    for line in (f"pending --all {version}", "diff scorer/1 scorer/2", f"report pack {version} --out=p"):
        text = tally(f"{line} {remote('theo')}", says="outside your scope").text
        check("planted" not in text and "missing" not in text, text)
    tally("verify p")
    tally(f"pending --all --version=scorer/2 {remote('olga')}", says="| planted-reason-text")
    tally(f"documents check {remote('guest')}")
    tally(f"snapshot save partial {remote('theo')}", None, "a global role")
    tally(f"snapshot save whole {remote('bob')}")


def name_hash(key, subject, digest, status=0):
    event = {"subject": subject, "annotation_added": {"kind": "note", "digest": digest}}
    Path("note.json").write_text(json.dumps(event))
    tally(f"append note.json --ack=committed --key={key}", status)


def a_hash_is_not_enough(olga, theo):
    report = plant("report", "report")
    [texts] = [name for name, path in stored().items() if "prompt" in planted(path.read_bytes())]
    for digest in (report, texts):
        name_hash("theo", THEIRS, digest)
        check(not theo.reads(digest) and olga.reads(digest), "an event has taken over a document")
    tally(f"documents add report {remote('theo')}")
    check(theo.reads(report), "a team cannot read a file that it has supplied too")
    shared = plant("shared", "shared")
    tally(f"annotate --key=olga --subject={OURS} --kind=shared --file=shared")
    tally(f"annotate --key=alice --subject={THEIRS} --kind=shared --file=shared")
    check(theo.reads(shared), "somebody who reads a document cannot pass it on")
    tally(f"erase request --key=alice --subject={THEIRS} --commitments=shared --ground=no-purpose --due=1d")
    tally(f"erase execute --key=alice --with=bob,carol --subject={THEIRS} --method=destroyed")
    check(not theo.reads(shared) and olga.reads(shared), "an erased reference counts")
    denied = plant("denied", "denied")
    olga.ask("/v1/documents", Path("denied").read_bytes())
    name_hash("guest", OURS, denied, status=None)
    name_hash("theo", THEIRS, denied)
    check(not theo.reads(denied) and not olga.reads(denied), "the hash of a denied event is enough")


def a_draft_copies_only_the_callers_uploads(owner, other):
    digest = plant("upload", "upload")
    content = Path("upload").read_bytes()
    owner.ask("/v1/documents", content)
    files = [{"path": "system_prompt.txt", "size": len(content), "sha256": digest}]
    register = draft("register", model="scorer-2", version="1", base="base/tiny-llama") | {"artifact": {"files": files}}
    request = draft("request", version="scorer/2", environment="production")
    request["options"]["reason-file"] = digest

    def copies():
        response = other.ask("/v1/drafts", register)
        check(response.status == OK, response)
        return sum("upload" in planted(path.read_bytes()) for path in stored().values()) - 1

    refusal = other.ask("/v1/drafts", request)
    check(b"outside your scope" in refusal.body, refusal)
    check(copies() == 0 and not other.reads(digest), "a draft has copied another caller's upload")
    other.ask("/v1/documents", content)
    check(copies() == 1, "a draft does not take the caller's own upload")


def a_key_follows_its_roles(guest):
    purpose = plant("purpose", "purpose")
    grant = f"--principal=guest --role=auditor --scope={OURS}"
    check(not guest.reads(purpose), "a key without a role")
    with running(f"gateway --listen={GATEWAY} --tokens=tokens --documents=documents --enrolled-keys --keys-read-all"):
        tally(f"documents get {purpose} {remote('guest', GATEWAY)}")
    admin(f"role grant {grant}")
    check(guest.reads(purpose), "a new role")
    admin(f"role revoke {grant}")
    check(not guest.reads(purpose), "a revoked role")
    admin(f"role grant {grant} --expires=2s")
    until(lambda: not guest.reads(purpose), "the expiry of a role")
    admin("role grant --principal=carol --role=admin")
    since = admin(f"role grant {grant} --json").json()["index"]
    check(guest.reads(purpose), "a renewed role")
    tally(f"key revoke --principal=alice --public-key=alice.pub --compromised-since={since} --key=bob --with=carol")
    check(guest.ask(f"/v1/documents/{purpose}").status == FORBIDDEN, "a role from a compromised key")


def callers_without_a_scope(serve, proxied):
    report = plant("report", "report")
    check(by_token("old", access="gate").reads(report), "a token without a scope has lost access")
    warnings = tally(f"{serve} --check").err
    check(warnings.count("warning") == 1 and "token old" in warnings, warnings)
    check(not tally(f"{proxied} --check").err, "a warning despite a default scope")
    tally(configure("open", GATEWAY, {"proxy_secret": "secret", "proxy": "full"}) + " --check", says="X-Tally-Scope")
    wrong = configure("wrong", GATEWAY, {"tokens": "tokens", "default_scope": "scorer"})
    tally(f"{wrong} --check", None, "not a scope")
    repeated = by_proxy("all")
    repeated.headers["x-tally-scope"] = THEIRS
    for caller in (by_proxy(), by_proxy(""), by_proxy(","), by_proxy(f"all,{THEIRS}"), repeated):
        check(not caller.reads(report), caller)
    check(by_proxy(f"base, {OURS}").reads(report) and by_proxy("all").reads(report), "the proxy's scope")
    widened = by_token("narrow", f"--scope={THEIRS}", "--expires=1d")
    widened.headers["X-Tally-Scope"] = "all"
    check(widened.ask(f"/v1/documents/{report}").status == FORBIDDEN, "a header has widened a token")


def main():
    with sandbox():
        record_two_teams()
        Path("waiting").mkdir()
        Path("secret").touch(0o600)
        Path("secret").write_text(secrets.token_hex(32))
        olga, theo, guest = by_keys("olga", "theo", "guest")
        owner, other = by_token("ours", f"--scope={OURS}"), by_token("theirs", f"--scope={THEIRS},base")
        gates = [by_token(f"gate{n}", f"--scope={scope}", access="gate") for n, scope in enumerate((OURS, "none"))]
        serve = configure("main", SERVER, {"tokens": "tokens"})
        proxied = configure("proxied", PROXIED, {"proxy_secret": "secret", "proxy": "full", "default_scope": "none"})
        links = "--links-by=alice.pub --public-url=https://tally.example/"
        console = f"console --listen={LINKED} --documents=documents {links}"
        with running(serve), running(proxied), running(console):
            ask_for_a_signature(owner)
            no_route_crosses_teams(
                {
                    "token": (owner, other, SHOWN),
                    "gate token": (*gates, {"report"}),
                    "key": (olga, theo, SHOWN - {"pending"}),
                    "link": (by_link(f"base,{OURS}"), by_link(THEIRS), SHOWN - {"pending"}),
                    "proxy": (by_proxy(OURS), by_proxy(THEIRS), SHOWN),
                }
            )
            refusals_are_explained(owner, other)
            callers_without_a_scope(serve, proxied)
            a_draft_copies_only_the_callers_uploads(owner, other)
            a_hash_is_not_enough(olga, theo)
            a_key_follows_its_roles(guest)


main()
