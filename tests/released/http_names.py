"""The routes and metrics of the running servers, as lists for test_services.py.

Each route gets one valid request. Its line has the status and the media type of the response."""

import base64
import hashlib
import http
import pathlib
import re

from support import SOURCE, check, good, run, until

API = """/v1/health /v1/ledger /v1/openapi.json /v1/status?environment=production /v1/live?environment=production
    /v1/pending /v1/subjects?name=model/fine /v1/records?from=1&limit=2 /v1/records/{index} /v1/receipts/{index}
    /v1/inventory /v1/inventory.csv /v1/decided-review?version=fine/1 /v1/service-periods /v1/signature-requests
    /v1/documents/{hash} /v1/diff?from=fine/1&to=fine/1 /v1/impact?subject=dataset/sound-data /v1/stops
    /v1/decisions/{request}"""
API_SERVERS = "gateway", "console", "server"
GET = {
    "node": "/livez /readyz /metrics",
    "notifier": "/metrics",
    "gateway": API,
    "console": API
    + """ / /api/check?environment=production&root={root} /api/explain?index={index} /api/fresh-log /api/growth?since=1
    /api/deadlines /api/diff?to=fine/1 /api/inherited?subject=dataset/sound-data /api/lineage?subject={version}
    /api/inbox?principal=approver /api/ledger /api/log /api/names /api/nodes /api/pending /api/receipt?index={index}
    /api/record?index={index} /api/records /api/review?version=fine/1&environment=production
    /api/states?version={version}&environments=production /api/status /api/story?subject={version} /api/strict-status
    /api/subject?subject={version} /api/trust /api/version?version={version} /api/adverse /api/policy
    /api/live-then?endpoint=endpoint/e&to={index}&time_ms=1 /api/undone-releases /api/verifier
    /api/inputs?to={version} /api/overview /api/receipts?indexes={index} /api/serving
    /api/approval-rule?index={promotion} /api/version-stops?version={version}&environments=production
    /api/mirror /api/search /api/search-names?text=fine /api/input-evidence?subject=dataset/sound-data /api/roles
    /api/policies /api/policy-outlook /api/policy-record?index=0 /api/policy-version?version=1 /api/position?time_ms=1
    /api/download/state?id={report} /api/download/file?id={report} /api/download/cancel?id={report}
    /api/download/start?report=approvals
    /api/pack/state?id={pack} /api/pack/file?id={pack} /api/pack/start?subject=fine/1""",
    "tiles": """/checkpoint /latest /metrics /tile/0/000.p/{size} /tile/entries/000.p/{size} /chain/1.tlog-proof
    /status?environment=production&root={root}""",
    "witness": """/metrics /{origin}/checkpoint /{origin}/latest /{origin}/tile/0/000.p/{size}
    /{origin}/tile/entries/000.p/{size} /{origin}/chain/1.tlog-proof""",
    "monitoring": "/livez /readyz /metrics",
}
GET["server"] = GET["console"] + " " + GET["tiles"].replace("/metrics", "")


def posts(services, facts, note):
    """The requests that have a body. None of them records a new event."""
    event = services.request("gateway", "/v1/drafts", facts["draft"]).json()["event"]
    named = {name: value for name, value in facts["draft"].items() if name != "command"}
    create = "model create --key=keys/author --with=keys/steward.pub --model=unsigned --owner=author --risk-tier=low"
    run("tally", *create.split(), "--out=unsigned")
    file = pathlib.Path("unsigned.pending")
    unsigned = {"pending": base64.b64encode(file.read_bytes()).decode()}
    file.unlink()
    for server in API_SERVERS:
        yield server, "/v1/signature-requests", unsigned
        yield server, "/v1/check", {"environment": "production", "root": facts["root"]}
        yield server, "/v1/drafts", facts["draft"]
        yield server, "/v1/dry-runs", {"event": event}
        yield server, "/v1/dry-runs/warnings", {"event": event}
        yield server, "/v1/batches", facts["batch"]
        yield server, "/v1/dry-runs/drafts", facts["draft"]
        yield server, "/v1/drafts/model-create", named
        yield server, "/v1/dry-runs/drafts/model-create", named
        yield server, "/v1/dry-runs/batches", facts["batch"]
    yield "gateway", "/v1/rpc", b"\x00\x00\x00\x02\x2a\x00"  # one frame with the request `status`
    yield "gateway", "/v1/dry-runs/documents", b"a document"
    yield "gateway", "/v1/dry-runs/commands/model-create", facts["command"]
    yield "gateway", "/v1/documents", b"a document"
    yield "gateway", "/v1/documents/{upload}", b"a document"
    yield "gateway", "/v1/documents/batch", {"hashes": ["0" * 64]}
    yield "gateway", "/v1/purges/{nothing}", b""
    yield "gateway", "/v1/commands/model-create", facts["command"]
    yield "witness", "/add-checkpoint", f"old {note.splitlines()[1]}\n\n{note}".encode()


def withdrawal(services):
    """The line of the one route that needs a person's own token."""
    token = pathlib.Path("author.token")
    if not token.exists():
        options = "--tokens=gateway.tokens", "--name=author", "--for=author", "--access=full"
        token.write_text(good("tally", "gateway", "token", *options).out)
    waiting = services.request("gateway", "/v1/signature-requests").json()["items"][-1]["event_hash"]
    response = services.request("gateway", f"/v1/signature-requests/{waiting}", {"cause": "withdrawn"}, token=token)
    check(response.status == http.HTTPStatus.OK, response.text)
    return f"gateway POST /v1/signature-requests/{{hash}}: {response.status} {response.media_type}"


def resources(services):
    """The lines of each list and of its newest item. The item of an empty list does not exist."""
    for server in API_SERVERS:
        for name in "models", "versions", "bases", "datasets", "endpoints", "requests", "people":
            page = services.request(server, f"/v1/{name}")
            check(page.status == http.HTTPStatus.OK, f"{server} /v1/{name}: {page.text}")
            item = services.request(server, f"/v1/{name}/" + [*page.json()["items"], {"name": "none"}][0]["name"])
            yield f"{server} GET /v1/{name}: {page.status} {page.media_type}"
            yield f"{server} GET /v1/{name}/{{name}}: {item.status} {item.media_type}"


def check_complete(services, lines):
    """A new route needs a request here, or else the next release's list would lack it."""
    tried = "\n".join(lines).replace("/model-create", "/{name}")
    tried = tried.replace("{upload}", "{hash}").replace("{nothing}", "{hash}").replace("{request}", "{index}")
    wanted = [
        f"gateway {method.upper()} {path}"
        for path, methods in services.request("gateway", "/v1/openapi.json").json()["paths"].items()
        for method, operation in methods.items()
        if "commands" not in operation.get("tags", [])  # these are instances of the paths with {name}
    ]
    for source in pathlib.Path(SOURCE, "tools/server/console").glob("*.c"):
        wanted += ["console GET " + path for path in re.findall(r'"(/api/[a-z/-]+)"', source.read_text())]
    wanted.remove("console GET /api/verifier/file")  # an installation may lack its file
    wanted.remove("console GET /api/service-change")  # these ledgers have no deployment
    for route in wanted:
        check(re.search(re.escape(route) + "[?:]", tried), f"{route} has no request in tests/released/http_names.py")


def prepare(services, server, kind, query):
    """Return the id of a pack or another download, once it is ready."""
    job = services.request(server, f"/api/{kind}/start?{query}").json()["id"]
    until(lambda: services.request(server, f"/api/{kind}/state?id={job}").json()["ready"], f"the {kind}")
    return job


def routes(services, facts):
    note = services.request("tiles", "/latest").text
    origin, size = note.splitlines()[:2]
    consoles = "console", "server"
    packs = {name: prepare(services, name, "pack", "subject=fine/1") for name in consoles}
    reports = {name: prepare(services, name, "download", "report=approvals") for name in consoles}
    asked = services.request(consoles[0], "/api/records?subject=model/fine&type=approval.requested")
    promotions = services.request(consoles[0], "/api/records?subject=model/fine&type=stage.transitioned")
    values = facts | {
        "promotion": promotions.json()["records"][-1]["record"]["index"],
        "request": asked.json()["records"][-1]["record"]["index"],
        "origin": hashlib.sha256(origin.encode()).hexdigest(),
        "size": size,
        "upload": hashlib.sha256(b"a document").hexdigest(),
        "nothing": "0" * 64,
        "version": "model/fine/version/1",
    }
    requests = list(posts(services, facts, note))
    requests += [(name, path, None) for name in GET for path in GET[name].split()]
    lines = list(resources(services))
    for server, path, body in requests:
        method = "GET" if body is None else "PUT" if "{upload}" in path else "POST"
        route = f"{server} {method} {path}"
        target = path.format(pack=packs.get(server), report=reports.get(server), **values)
        response = services.request(server, target, body, method)
        check(response.status == http.HTTPStatus.OK, f"{route}: status {response.status}\n{response.text}")
        lines.append(f"{route}: {response.status} {response.media_type}")
    lines.append(withdrawal(services))
    check_complete(services, lines)
    return lines


def metrics(services):
    """The name and type of each metric, and the names of its labels."""
    for server in "node", "notifier", "tiles", "witness", "monitoring":
        page = services.request(server, "/metrics").text
        for name, kind in re.findall(r"^# TYPE (\S+) (\S+)$", page, re.MULTILINE):
            yield f"{server} {name}: {kind}"
        for name, labels in re.findall(r"^(\w+)(?:{(.*)})? \S+$", page, re.MULTILINE):
            yield f"{server} {name}"
            yield from (f"{server} {name}{{{label}}}" for label in re.findall(r'(\w+)="[^"]*"', labels))
