#!/usr/bin/env python3
"""Goal: one command renews the certificates of readers or of a node, and no running program needs
a restart. Method: a restricted node has the certificate of docs/reference/configuration.md. The readers'
files are renewed in place and the old certificates revoked, while each kind of client runs."""

import contextlib
import http.client
import json
import ssl
import subprocess
import sys
import time
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines, commands
from support import SOURCE, check, until

CHECK = "tally check --environment=production"
SERVERS = {"server": 7700, "gateway": 7800, "sidecar": 7801}
OPENSSL = commands("docs/reference/configuration.md", "Use your own certificates")
DAY_MS = 86_400_000


def set_up(machines: Machines) -> None:
    roles = "admin+author+approver+deployer+evaluator"
    people = f"--policy=small --people=alice:{roles},bob:{roles}"
    machines.type("n1", "tallyd setup --name=n1 --address=10.0.0.1 --restrict-reading")
    machines.type("n1", f"tally setup --name=acme {people} --restrict-reading LINE1")
    for _, command in OPENSSL:
        machines.type("n1", command)
    own = "cert: n1.tls.crt, key: n1.tls.key"
    tls = f"tls: {{peers: {{{own}, ca: members.crt}}, clients: {{{own}}}}}"
    machines.type("n1", f"cp readers/readers.c* . && echo '{tls}' >>n1.yaml")
    machines.environment["TALLY_CA"] = "members.crt"
    machines.type("n1", "tallyd run --config=n1.yaml")
    machines.type("n1", "tally cluster status")
    for command in (
        f"{SOURCE}/cluster/sample-adapter adapter && mkdir base && echo weights >base/weights",
        "tally environment register --environment=production --kind=production --key=alice --with=bob",
        "tally base register --key=alice --base=tinyllama-1.1b base",
        "tally model create --model=scorer --key=alice --owner=alice --risk-tier=low",
        "tally register --key=alice --model=scorer --version=1 --base=tinyllama-1.1b adapter",
        "tally request --key=alice --version=scorer/1 --environment=production",
        "tally approve --key=bob --version=scorer/1",
        "tally promote --key=alice --version=scorer/1 --environment=production",
    ):
        machines.type("n1", command)


def renew(machines: Machines, options: str) -> Any:
    return json.loads(machines.type("n1", f"tally reader renew --json {options}"))


def selection(machines: Machines) -> None:
    machines.type("n1", "tally reader init --authority=other")
    for options in (
        "brief --access=full --valid=1s",
        "soon --access=gate --valid=10d",
        "soon --access=full --valid=20d --out=soon-full.pem",
        "gone --access=full --valid=10d",
        "late --access=full --valid=90d",
    ):
        machines.type("n1", f"tally reader issue {options} --authority=other")
    machines.type("n1", "env -u TALLY_CLUSTER tally reader revoke gone --authority=other")
    until(lambda: "expired" in machines.type("n1", "tally reader list --authority=other"), "an expiry")
    done = renew(machines, "--authority=other")
    files = [(one["file"], one["access"]) for one in done["renewed"]]
    check(files == [("renewed/soon@gate.pem", "gate"), ("renewed/soon@full.pem", "full")], done)
    days = (done["renewed"][1]["expires_ms"] - done["renewed"][0]["expires_ms"]) / DAY_MS
    check(round(days) == 10, f"the validity has changed: {done}")
    check([one["name"] for one in done["expired"]] == ["brief"], done)
    check(len(renew(machines, "--authority=other brief soon --valid=1000d")["renewed"]) == 3, "names")
    check(not renew(machines, "--authority=other")["renewed"], "a renewed certificate is due again")
    check(len(renew(machines, "--authority=other --within=100d")["renewed"]) == 1, "--within")

    machines.type("n1", "cp alice.pem late.pem")
    before = Path(machines.path("n1", "other/issued.pem")).read_bytes()
    for options, says in (("late gone", "not revoked"), ("brief late --out=.", "not this reader's")):
        refused = machines.ask("n1", f"tally reader renew --authority=other {options}")
        check(refused.returncode != 0 and says in refused.stderr, refused.stderr)
    check(Path(machines.path("n1", "other/issued.pem")).read_bytes() == before, "a partial renewal")


@contextlib.contextmanager
def running(machines: Machines, command: str) -> Iterator[subprocess.Popen[bytes]]:
    words, folder = machines.here(command).split(), machines.path("n1")
    with subprocess.Popen(words, cwd=folder, env=machines.environment, stdout=subprocess.PIPE) as process:
        try:
            check(process.stdout and process.stdout.readline(), f"{command} did not start")
            yield process
        finally:
            process.terminate()


def status(machines: Machines, server: str, path: str, body: Any = None) -> int:
    token = Path(machines.path("n1", "token")).read_text(encoding="utf-8").strip()
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    with contextlib.closing(http.client.HTTPConnection(f"{machines.net}.9", SERVERS[server], timeout=60)) as link:
        link.request("POST" if body else "GET", path, json.dumps(body) if body else None, headers)
        response = link.getresponse()
        print(server, path, response.status, response.read()[:200] if response.status >= 400 else "")
        return response.status


def create_model(machines: Machines, name: str) -> None:
    """The sidecar records an event, and every server then shows it."""
    options = {"model": name, "owner": "alice", "risk-tier": "low"}
    event_id = uuid.UUID(f"{time.time_ns() // 10**6:012x}7{uuid.uuid4().hex[13:]}")
    body = {"event_id": str(event_id), "options": options}
    answer = status(machines, "sidecar", "/v1/commands/model-create", body)
    check(answer in (200, 201), f"the sidecar answers {answer}")
    newest = json.loads(machines.type("n1", "tally cluster status --json"))["nodes"][0]["records"] - 1
    for server in SERVERS:
        check(status(machines, server, f"/v1/records/{newest}") == 200, f"{server} is refused")
    until(lambda: status(machines, "server", f"/tile/entries/000.p/{newest + 1}") == 200, "the server's copy")


def running_programs(machines: Machines) -> None:
    old = {}
    for name in (*SERVERS, "gate"):
        access = "gate" if name == "gate" else "full"
        issued = machines.type("n1", f"tally reader issue {name} --access={access} --valid=9d --json")
        old[name] = json.loads(issued)["certificate"]["serial"]
    machines.type("n1", "chmod 640 server.pem && tally gateway token --tokens=tokens --name=t --access=full >token")
    Path(machines.path("n1", "server.yaml")).write_text(
        f"cluster: [{machines.environment['TALLY_CLUSTER']}]\ntrust: ledger.trust\nca: members.crt\nstate: state\n"
        f"reader_certificate: server.pem\nlisten: {machines.net}.9:7700\naccess: {{tokens: tokens}}\n",
        encoding="utf-8",
    )
    gateway = f"tally gateway --tokens=tokens --listen={machines.net}.9"
    with (
        running(machines, "tally serve --config=server.yaml"),
        running(machines, f"{gateway}:7800 --cert=gateway.pem"),
        running(machines, f"{gateway}:7801 --cert=sidecar.pem --key=alice --state=sidecar"),
        running(machines, f"{CHECK} --watch --any-base --cert=gate.pem adapter") as gate,
    ):
        create_model(machines, "before")
        machines.type("n1", "cp gate.pem old.pem")
        check([one["name"] for one in renew(machines, "--out=.")["renewed"]] == list(old), "not all are renewed")
        check(Path(machines.path("n1", "server.pem")).stat().st_mode & 0o777 == 0o640, "the mode has changed")
        for name, serial in old.items():
            machines.type("n1", f"tally reader revoke {name} --serial={serial} --key=alice")
        until(lambda: "is revoked" in machines.ask("n1", f"{CHECK} --cert=old.pem adapter").stderr, "a refusal")
        create_model(machines, "after")
        machines.type("n1", "tally quarantine --cause=safety --version=scorer/1 --key=alice --with=bob")
        no = machines.ask("n1", f"{CHECK} adapter").returncode
        check(gate.wait(timeout=60) == no, f"the gate ended with {gate.returncode}, not with {no}")


def node_certificate(machines: Machines) -> None:
    machines.type("n1", OPENSSL[-1][1])
    renewed = Path(machines.path("n1", "n1.tls.crt")).read_text(encoding="utf-8")
    until(lambda: ssl.get_server_certificate((f"{machines.net}.1", 7500)) == renewed, "the new certificate")
    machines.type("n1", "tally cluster status")


def main() -> None:
    with Machines() as machines:
        set_up(machines)
        selection(machines)
        running_programs(machines)
        node_certificate(machines)


main()
