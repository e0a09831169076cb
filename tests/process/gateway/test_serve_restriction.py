#!/usr/bin/env python3
"""Goal: a new ledger is closed, and no server gives a caller without credentials more than its ledger allows.

Method: `tally setup` with its defaults creates one ledger. A second one begins open. Every kind of server admits
anonymous callers to it, while it is restricted and opened again, and while its node is down.
"""

import contextlib
import hashlib
import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.rpc_route import server
from runner.tile_server import Log
from support import check, good, run, until

INVALID, NO_ACCESS, ANSWERS_NO = 1, 32, range(20, 24)
NET = f"127.{20 + secrets.randbelow(200)}.{2 + secrets.randbelow(250)}"
NODES, SITE = f"tls+tcp://{NET}.1:7500", f"http://{NET}.9:7700/"
MINUTES = "Erika objects to the threshold.\n"
DOCUMENT = "v1/documents/" + hashlib.sha256(MINUTES.encode()).hexdigest()
PATHS = {"v1/records", "api/log", "tile/entries/000.p/1", DOCUMENT}
ADMINS = "--key=alice --with=bob"
CERT = "--cert=alice.pem"
STORE = "--documents=server/state/documents"


def tally(line: str) -> str:
    return str(good("tally", *line.split()).out)


@contextlib.contextmanager
def node() -> Iterator[None]:
    with subprocess.Popen(["tallyd", "run", "--config=n1.yaml"], stderr=subprocess.DEVNULL) as process:
        try:
            until(lambda: run("tally", "cluster", "status", CERT).status == 0, "the node is ready")
            yield
        finally:
            process.kill()


def set_up(options: str = "") -> str:
    line = good("tallyd", "setup", "--name=n1", f"--address={NET}.1").out
    return tally(f"setup --name=acme --people=alice:admin+author,bob:admin --server={SITE} {options} {line}")


def record_minutes() -> None:
    Path("minutes").write_text(MINUTES)
    tally(f"model create --key=alice --model=scorer --owner=alice --risk-tier=low {CERT}")
    tally(f"annotate --key=alice --subject=model/scorer --kind=minutes --file=minutes {CERT}")


def readable(url: str, token: str = "") -> set[str]:
    return {path for path in PATHS if Log(url, token).get(path).status == 200}


def verdict(url: str) -> int:
    """Return the exit status of a check without credentials."""
    return int(run("tally", "check", f"--cluster={url}", "--environment=production", "--root=" + "1" * 64).status)


def the_default_is_closed() -> None:
    steps = set_up().splitlines()
    with node(), server("serve", "--config=server/server.yaml"):
        record_minutes()
        check(run("tally", "log").status == NO_ACCESS, "the node serves a stranger")
        check(not readable(SITE) and verdict(SITE) == NO_ACCESS, "the server admits a stranger")
        [issue] = (step for step in steps if "tally gateway token" in step)
        token = good(*issue.replace("NAME", "job").split()).out.strip()
        until(lambda: readable(SITE, token) == PATHS, "the printed steps admit a program")
        [console] = (step for step in steps if "tally console" in step)
        with server(*console.replace("127.0.0.1", f"{NET}.8").split()[1:], CERT) as url:
            check(readable(url) == {"v1/records", "api/log"}, "the printed steps admit no browser")
            check(Log(url).get("").status == 200, "the console has no start page")
            home = url.rsplit("/", 2)[0] + "/"
            check(not readable(home) and not readable(f"{home}{'0' * 32}/"), "the secret is unnecessary")
            check(b"'tally console' printed" in Log(home).get("").body, "the refusal has no remedy")


def serving(name: str, number: int, anonymous: str) -> contextlib.AbstractContextManager[str]:
    settings = {"cluster": [NODES], "trust": "ledger.trust", "reader_certificate": "alice.pem", "state": name}
    settings |= {"listen": f"{NET}.{number}:7700", "documents": {"folder": "server/state/documents"}}
    Path(f"{name}.yaml").write_text(json.dumps(settings | {"access": {"anonymous": anonymous}}))
    return server("serve", f"--config={name}.yaml")


def preset(line: str, number: int) -> contextlib.AbstractContextManager[str]:
    return server(*line.split(), f"--listen={NET}.{number}:7700")


def every_server_follows_the_ledger(stack: contextlib.ExitStack) -> None:
    tally("gateway token --tokens=tokens --name=job --access=full")
    sidecar = "--key=alice --state=sidecar --tokens=tokens"
    gates = {
        stack.enter_context(serving("full", 10, "full")): PATHS,
        stack.enter_context(serving("gate", 11, "gate")): {DOCUMENT},
        stack.enter_context(preset(f"gateway --anonymous=full {CERT} {STORE}", 12)): {"v1/records", DOCUMENT},
        stack.enter_context(preset(f"gateway --anonymous=gate {CERT} {STORE} {sidecar}", 13)): {DOCUMENT},
    }
    own = stack.enter_context(preset(f"console {CERT} {STORE}", 14))
    stack.enter_context(preset(f"console {STORE}", 15))
    pages = {"v1/records", "api/log", DOCUMENT}
    plain = stack.enter_context(preset("console", 17))
    servers = gates | {f"http://{NET}.14:7700/": pages, f"http://{NET}.15:7700/": pages, plain: pages - {DOCUMENT}}
    for url, paths in servers.items():
        until(lambda url=url, paths=paths: readable(url) == paths, f"{url} serves an open ledger")
    until(lambda: Log(plain).get("v1/inventory").status == 200, "the console has a temporary copy")
    shutil.copytree("full", "was-open", ignore=shutil.ignore_patterns("state"))
    tally(f"environment register {ADMINS} --environment=production --kind=production")
    answer = verdict(NODES)
    check(answer in ANSWERS_NO, f"the nodes answer a check with {answer}")

    tally(f"reader restrict {ADMINS} {CERT}")
    for url in servers:
        until(lambda url=url: not readable(url), f"{url} closes", 10)
    check(Log(plain).get("v1/inventory").status == 502, "a temporary copy is served")
    for url in gates:
        check(verdict(url) == answer, f"{url} no longer checks")
        hashes = run("tally", "get", f"--cluster={url}", "--subject=base/absent")
        check(hashes.status == NO_ACCESS, f"{url} tells anybody whether a subject exists: {hashes.text}")
    check(Log(f"http://{NET}.10:7700/").get("checkpoint").status == 200, "a gate cannot fetch cosignatures")
    check(readable(own) == pages, "the console's own user is locked out")
    check(Log(f"http://{NET}.15:7700/").get("api/log").status == 502, "a missing certificate is not the server's fault")
    until(Path("full/log/restricted").exists, "the copy records the restriction")
    shutil.copytree("full", "was-closed", ignore=shutil.ignore_patterns("state"))
    refused = run("tally", "tiles", CERT, f"--listen={NET}.16:7700", "tiles")
    check(refused.status == INVALID, refused.text)

    tally(f"reader open {ADMINS} {CERT}")
    for url, paths in gates.items():
        until(lambda url=url, paths=paths: readable(url) == paths, f"{url} opens again")


def a_start_in_an_outage_is_closed() -> None:
    for name, status in ("was-open", 200), ("was-closed", 503), ("new", 503):
        with serving(name, 10, "full") as url:
            check(Log(url).get("tile/entries/000.p/1").status == status, f"the copy '{name}' is not answered {status}")
    with preset(f"console {STORE}", 14) as url:
        check(Log(url).get(DOCUMENT).status == 503, "a console that knows nothing serves a document")


def an_open_ledger_can_be_closed() -> None:
    set_up("--open-reading")
    tally("reader init")
    tally("reader issue alice --access=full")
    with node(), contextlib.ExitStack() as stack:
        with server("serve", "--config=server/server.yaml"):
            record_minutes()
            until(lambda: readable(SITE) == PATHS - {DOCUMENT}, "the local server shows the records")
        every_server_follows_the_ledger(stack)
    a_start_in_an_outage_is_closed()


def main() -> None:
    for test in the_default_is_closed, an_open_ledger_can_be_closed:
        with tempfile.TemporaryDirectory(prefix="tally-restriction-") as folder, contextlib.chdir(folder):
            os.environ.update(TALLY_CLUSTER=NODES, TALLY_TRUST="ledger.trust", TALLY_CONTEXT="none")
            test()


main()
