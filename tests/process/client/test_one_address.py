#!/usr/bin/env python3
"""Goal: the command and C work with only the server's address and the trust file, and trust that server no more than a
node.

Method: a real node and server, with a stand-in in front of them that is a proxy, alters replies, or answers with a
status.
"""

import hashlib
import itertools
import json
import re
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.one_address import NAME, Front, Served, served, write_adapter
from support import check, model, until

INVALID, BUSY, TIMEOUT, IO, REVOKED, BLOCKED, ACCESS, USAGE = 1, 9, 10, 11, 21, 22, 32, 64
CHECK = "tally check --environment=production --timeout=1s adapter"
PATIENT = CHECK.replace("1s", "20s")
CACHED = "tally check --environment=production --timeout=1s --cache=cache --max-age=1h adapter"
NEEDS_NODES = "needs the nodes' own addresses"
NODE_COMMANDS = {"bench", "console", "gateway", "notify", "serve init", "snapshot save", "tiles"} | {
    f"cluster {name}" for name in ("status", "watch", "add", "promote", "remove", "move", "transfer", "upgrade")
}


def write_event(ledger: Served, name: str) -> None:
    event = model(name)
    event["model_created"]["owner"] = "principal/alice"
    (ledger.folder / f"{name}.json").write_text(json.dumps(event))


def addresses_and_credentials(ledger: Served, front: Front) -> None:
    token, certificate = {"TALLY_TOKEN": ledger.job["TALLY_TOKEN"]}, {"TALLY_CERT": ledger.direct["TALLY_CERT"]}
    for settings in (
        ledger.gate,
        token | {"TALLY_GATEWAY": ledger.url + "/"},
        certificate,
        certificate | {"TALLY_CLUSTER": ledger.url},
        ledger.job | {"TALLY_CA": "no-such-file"},
        ledger.direct | {"TALLY_GATEWAY": front.url},
    ):
        ledger.expect(PATIENT, settings, text="verified")
    ledger.expect("tally whoami --key=alice", certificate, text="signs as principal/alice")
    check(not front.posts, "TALLY_GATEWAY took precedence over TALLY_CLUSTER")
    ledger.expect(PATIENT, token, ACCESS, "TALLY_TOKEN is sent only if")
    ledger.expect(PATIENT, ledger.job | {"TALLY_TOKEN": "wrong"}, ACCESS, "401")
    ledger.expect(PATIENT, ledger.job | {"TALLY_LOG_CA": ""}, ACCESS, "TALLY_LOG_CA")
    ledger.expect(PATIENT, ledger.job | {"TALLY_TRUST": ""}, INVALID, "trust file")
    ledger.expect(PATIENT, token | {"TALLY_CLUSTER": f"http://{NAME}"}, INVALID, "only for a server on this machine")
    ledger.expect(PATIENT, token | {"TALLY_CLUSTER": f"{ledger.url},{ledger.node}"}, INVALID, "part of a list")
    ledger.expect("tally log", ledger.gate, ACCESS, "access level")


def through_a_proxy(ledger: Served, front: Front) -> None:
    """The trust file names the server differently, so the document must follow the address."""
    job = ledger.job | {"TALLY_CLUSTER": f"https://{NAME}:7700", "HTTPS_PROXY": front.url}
    result = ledger.expect("tally status", job | {"TALLY_LOG_CA": ""}, ACCESS, "TALLY_LOG_CA")
    check(re.search("is not trusted: .*certificate; set", result.text), f"the cause is cut off: {result.text}")
    front.tunnels = 0
    (ledger.folder / "minutes").write_text("the minutes")
    ledger.expect("tally annotate --key=alice --subject=model/scorer --kind=minutes --file=minutes", job)
    check(front.tunnels == 2, f"{front.tunnels} connections, and not one for the ledger and one for documents")
    ledger.expect(f"tally documents get {hashlib.sha256(b'the minutes').hexdigest()}", ledger.job, text="the minutes")


def a_proxy_wants_a_password(ledger: Served, front: Front) -> None:
    job = ledger.job | {"TALLY_CLUSTER": f"https://{NAME}:7700", "HTTPS_PROXY": front.url}
    remedy = "put a valid USER:PASSWORD@ into its URL in HTTPS_PROXY"
    signed = "tally model create --model=signed --owner=alice --risk-tier=low"
    github = {
        "TALLY_TOKEN": "",
        "ACTIONS_ID_TOKEN_REQUEST_URL": f"https://{NAME}:7700/?v=2",
        "ACTIONS_ID_TOKEN_REQUEST_TOKEN": "t",
    }
    front.wants_password = True
    ledger.expect("tally status --timeout=5s", job, ACCESS, remedy)
    ledger.expect("tally status --timeout=5s", job | github, ACCESS, remedy)
    ledger.expect(signed, job | {"TALLY_KEY": f"https://{NAME}:7700", "TALLY_SIGNER_TOKEN": "t"}, INVALID, remedy)
    front.wants_password = False


def advice_for_jobs(ledger: Served) -> None:
    job = {"TALLY_CLUSTER": ledger.url, "GITHUB_ACTIONS": "", "GITLAB_CI": "", "KUBERNETES_SERVICE_HOST": ""}
    pod = job | {"KUBERNETES_SERVICE_HOST": "cluster"}
    signed = f"tally model create --model=signed --owner=alice --risk-tier=low --key={ledger.url}"
    ledger.expect("tally keygen stranger --out=stranger", {})
    (ledger.folder / "projected").write_text(ledger.job["TALLY_TOKEN"])
    (ledger.folder / "projected").chmod(0o644)
    for line, settings, status, text in (
        (PATIENT, job, ACCESS, "tally login"),
        (PATIENT, job | {"GITHUB_ACTIONS": "true"}, ACCESS, "id-token: write"),
        (PATIENT, job | {"GITLAB_CI": "true"}, ACCESS, "id_tokens"),
        (PATIENT, pod, ACCESS, "/var/run/secrets/tally/server-token"),
        (PATIENT, pod | {"TALLY_TOKEN_FILE": "projected"}, ACCESS, "/var/run/secrets/tally/server-token"),
        (PATIENT, job | {"TALLY_TOKEN_FILE": "projected"}, ACCESS, "chmod 600"),
        (PATIENT, job | {"TALLY_CLUSTER": f"{ledger.host}:7700"}, INVALID, "https://"),
        ("tally status", job, ACCESS, "401"),
        (signed, ledger.job, ACCESS, "no token for the signer"),
        (signed.replace(ledger.url, "stranger"), job, ACCESS, "401"),
        ("tally register scorer/9 --key=stranger --base=tiny adapter", job, ACCESS, "401"),
    ):
        result = ledger.expect(line, settings, status, text)
        check("the node refused" not in result.text, f"{line} blames a node: {result.text}")


def every_command(ledger: Served) -> None:
    for line in (
        "status --environment=production",
        "show scorer/1",
        "log",
        "get --index=1",
        "list",
        "pending --key=bob",
        "delegation list",
        "principal list",
        "dataset list",
        "endpoint list",
        "show alice",
        "log scorer/1 --from=-1d",
        "recipe list",
        "key show --key=alice",
        "reader list",
        "documents check",
        "prove --out=one.tlog-proof --index=1",
        "diff scorer/1 scorer/1",
        "export copy",
        "audit",
        "trust update",
        "exec --environment=production --any-base adapter -- true",
    ):
        ledger.expect("tally " + line, ledger.job)
    names = re.findall(r"^  ([a-z][a-z-]*(?: [a-z-]+)?) +\S", ledger.expect("tally help --all", {}).out, re.MULTILINE)
    connecting = {name for name in names if "--cluster" in ledger.run(f"tally help {name}", {}).out}
    refused = {
        name
        for name in connecting
        if NEEDS_NODES in ledger.run(f"tally {name} --cluster={ledger.url}", ledger.job).text
    }
    check(
        refused == NODE_COMMANDS and len(connecting) > 60,
        f"of {len(connecting)} commands, these differ: {refused ^ NODE_COMMANDS}",
    )
    ledger.expect("tally exec --environment=production --store=store adapter -- true", ledger.job, USAGE, NEEDS_NODES)
    config = (ledger.folder / "server/server.yaml").read_text()
    (ledger.folder / "server/looped.yaml").write_text(config.replace(ledger.node, ledger.url))
    result = ledger.run("tally serve --config=server/looped.yaml", {})
    check(result.status != 0 and NEEDS_NODES in result.text, result.text)


def from_c(ledger: Served) -> None:
    """The programs pass the trust file as `ca_file`, which must not apply to the server."""
    write_event(ledger, "from-c")
    ledger.expect(
        f"record_event {ledger.url} ledger.trust alice ledger.trust outbox from-c.json",
        ledger.job,
        text="from-c.json: OK",
    )
    loader = f"gate_loader {ledger.url} ledger.trust ledger.trust production adapter base"
    ledger.expect(loader, ledger.gate, text="loading adapter")


def alter_signatures(body: bytes) -> bytes:
    """Change one character of each signature of a checkpoint, after the key's id."""
    signature = "(— \\S+ \\S{40})(\\S)".encode()
    return re.sub(signature, lambda found: found[1] + (b"B" if found[2] == b"A" else b"A"), body)


def a_lying_server(ledger: Served, front: Front) -> None:
    job = ledger.job | {"TALLY_CLUSTER": front.url}
    front.posts.clear()
    ledger.expect(PATIENT, job, text="verified")
    check(len(front.posts) == 1, f"a check took {len(front.posts)} round trips")
    front.alter = alter_signatures
    write_adapter(ledger.folder / "next", 1)
    for line in PATIENT, "tally register scorer/2 --key=alice --base=tiny --timeout=5s --out=v2.tlog-proof next":
        result = ledger.run(line, job)
        check(result.status != 0 and "signature" in result.text, f"{line}: exit {result.status}\n{result.text}")
    check(not (ledger.folder / "v2.tlog-proof").exists(), "an altered receipt was saved")
    front.alter = lambda body: body[:-1]
    ledger.expect(CHECK, job, IO, "not usable")
    front.alter = lambda body: body


def only_an_outage_opens_the_cache(ledger: Served, front: Front) -> None:
    gate = ledger.gate | {"TALLY_CLUSTER": front.url}
    front.statuses = [503, 429, 502, 200]
    ledger.expect(CACHED.replace("1s", "20s"), gate, text="verified")
    proxy, server = [], [("Tally-Server", "1")]
    for sender, status, code, text in (
        (proxy, 401, ACCESS, "401"),
        (proxy, 403, ACCESS, "403"),
        (proxy, 302, ACCESS, "redirects"),
        (proxy, 429, BUSY, "429"),
        (proxy, 404, 0, "cache"),
        (proxy, 502, 0, "cache"),
        (proxy, 503, 0, "cache"),
        ([("Content-Type", "text/html")], 202, 0, "cache"),
        (server, 404, ACCESS, "have the server upgraded"),
        (server, 500, IO, "500"),
        (server, 503, BUSY, "503"),
        (server, 504, 0, "cache"),
    ):
        front.statuses, front.refusal_headers = [status], sender
        ledger.expect(CACHED, gate, code, text)
    front.statuses, front.refusal_headers = [404], []
    ledger.expect(CHECK, gate, TIMEOUT, "the address is wrong")
    front.statuses = []
    ledger.expect(CACHED, gate | {"TALLY_CLUSTER": f"{front.url}/mistyped"}, ACCESS)


def a_stop_outlasts_a_limit(ledger: Served, front: Front) -> None:
    """Each request of the command in turn gets the status with which the server refuses a crowd."""
    job = ledger.job | {"TALLY_CLUSTER": front.url}
    front.refusal_headers = [("Retry-After", "1")]
    for position in itertools.count():
        write_adapter(ledger.folder / f"unsafe-{position}", 100 + position)
        ledger.expect(f"tally register scorer/{100 + position} --key=alice --base=tiny unsafe-{position}", ledger.job)
        front.statuses = [200] * position + [429, 200]
        ledger.expect(f"tally quarantine scorer/{100 + position} --key=alice --cause=safety", job)
        ledger.expect(PATIENT.replace("adapter", f"unsafe-{position}"), ledger.job, BLOCKED)
        if 429 in front.statuses:
            break
    check(position > 1, "the command has read nothing")
    front.statuses, front.refusal_headers = [], []


def the_log_gets_the_token(ledger: Served, front: Front) -> None:
    """`export` also reads the logs of others, so its option counts only for the server of the trust file."""
    token = {"TALLY_TOKEN": ledger.job["TALLY_TOKEN"]}
    ledger.expect(f"tally export --cluster={ledger.url} by-option", token)
    ledger.expect(f"tally prove --cluster={ledger.url} --refresh=v1.tlog-proof --from-log={ledger.url}", token)
    ledger.expect(f"tally export --cluster={ledger.url} refused", token | {"TALLY_CLUSTER": front.url}, ACCESS)
    for line in "export refused", "audit", f"audit --from-log={ledger.url}", f"export --cluster={front.url} refused":
        ledger.expect("tally " + line, token, ACCESS)


def a_failed_append_is_unknown(ledger: Served, front: Front) -> None:
    write_event(ledger, "unknown")
    front.refuses_appends = True
    ledger.expect(
        "tally append --key=alice --ack=committed --timeout=1s unknown.json",
        ledger.job | {"TALLY_CLUSTER": front.url},
        TIMEOUT,
        "the outcome is unknown",
    )
    front.refuses_appends = False


def a_new_member(ledger: Served) -> None:
    """The trust file lacks the second voter, whose cosignature every later checkpoint needs."""
    shutil.copy(ledger.folder / "ledger.trust", ledger.folder / "old.trust")
    line = ledger.expect(f"tallyd setup --name=n2 --site=s2 --address={ledger.net}.2", {}).out.strip()
    ledger.expect(f"tally cluster add --key=alice --with=bob {line}", ledger.direct)
    ledger.start("joined", "tallyd run --config=n2.yaml --member=2", {})
    ledger.expect("tally cluster promote n2 --key=alice --with=bob --timeout=60", ledger.direct)
    old = {"TALLY_TRUST": "old.trust"}
    ledger.expect(
        "tally model create --key=alice --model=later --owner=alice --risk-tier=low --out=later.tlog-proof",
        ledger.job | old,
    )
    before, after = ((ledger.folder / f"{name}.tlog-proof").read_text().count("\n— ") for name in ("v1", "later"))
    check(after > before, "the new voter has not signed the receipt")
    ledger.expect(PATIENT, ledger.gate | old, text="verified")


def a_watch_polls(ledger: Served, front: Front) -> None:
    """The watch sees the revocation after four of its requests, which must not all come at once."""
    front.posts.clear()
    watch = "tally check --environment=production --watch --any-base adapter"
    ledger.start("watch", watch, ledger.gate | {"TALLY_CLUSTER": front.url})
    until(lambda: len(front.posts) >= 4, "the watch polls")
    ledger.expect("tally revoke scorer/1 --key=alice --with=bob --cause=safety", ledger.job)
    check(ledger.processes["watch"].wait(30) == REVOKED, (ledger.folder / "watch.log").read_text())
    check(len(front.posts) < 40, f"the watch sent {len(front.posts)} requests")


def outages(ledger: Served) -> None:
    """Nothing is stored about the second adapter, so fail-open would run it if the gate had the nodes' addresses."""
    unknown = "tally check --gate --any-base --environment=production --timeout=2s --cache=cache --max-age=1h next"
    (ledger.folder / "mode").write_text("fail-open\n")
    ledger.expect(f"{CACHED} --gate --enforcement=fail-open", ledger.gate, INVALID, "fail-open needs the nodes")
    ledger.stop("node")
    ledger.stop("joined")
    ledger.expect(f"{unknown} --enforcement-file=mode", ledger.gate, TIMEOUT, "cannot use fail-open")
    ledger.stop("server")
    ledger.expect(f"{unknown} --enforcement-file=mode", ledger.gate, TIMEOUT, ledger.host)
    ledger.expect(f"{unknown} --enforcement-file=mode", ledger.direct, text="tolerated under fail-open")


def main() -> None:
    with served() as ledger, Front(ledger) as front:
        addresses_and_credentials(ledger, front)
        through_a_proxy(ledger, front)
        a_proxy_wants_a_password(ledger, front)
        advice_for_jobs(ledger)
        every_command(ledger)
        from_c(ledger)
        a_lying_server(ledger, front)
        only_an_outage_opens_the_cache(ledger, front)
        a_stop_outlasts_a_limit(ledger, front)
        the_log_gets_the_token(ledger, front)
        a_failed_append_is_unknown(ledger, front)
        a_new_member(ledger)
        a_watch_polls(ledger, front)
        outages(ledger)


main()
