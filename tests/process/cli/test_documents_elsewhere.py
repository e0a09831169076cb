#!/usr/bin/env python3
"""Goal: nobody stores documents where approvers cannot read them without being told, and a move
to another store keeps every document that is not erased.

Method: the trust file names a server, and commands and a sidecar use its folder, another URL of
it, or a folder of their own. The test counts their warnings, and follows the remedy.
"""

import contextlib
import hashlib
import http.client
import json
import os
import re
import secrets
import select
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox, serve, token
from support import check, good, run, until

HOST = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3))
URL = f"http://{HOST}:7700/"
NOTE = "annotate --subject=model/scorer --kind=minutes"
ELSEWHERE, UNSURE = "approvers read documents from", "unless that is the same store"
MIB = 1024 * 1024


def tally(line: str, key: str = "alice") -> str:
    return str(good("tally", *line.split(), f"--key={key}").text)


def write(name: str, size: int = 20) -> str:
    Path(name).write_text(secrets.token_hex(size // 2))
    return hashlib.sha256(Path(name).read_bytes()).hexdigest()


def stored(folder: str) -> set[str]:
    return {path.name for path in Path(folder).glob("s*/??/*")}


def configure(state: str, port: int = 7700) -> None:
    Path("server.yaml").write_text(
        f"cluster: [{os.environ['TALLY_CLUSTER']}]\ntrust: ledger.trust\nstate: {state}\nlisten: {HOST}:{port}\n"
        "access: {tokens: tokens}\ndocuments: {upload_quota_mib: 1, upload_size_mib: 1}\n"
    )


@contextlib.contextmanager
def serving() -> Iterator[Path]:
    """Yield the server's log."""
    words, log = ["tally", "serve", "--config=server.yaml"], Path("server.log")
    with log.open("w") as file, subprocess.Popen(words, stdout=subprocess.PIPE, stderr=file) as process:
        try:
            check(process.stdout and process.stdout.readline(), log.read_text())
            yield log
        finally:
            process.terminate()


def post(address: str, path: str, bearer: str, options: dict[str, str]) -> str:
    """Send a command, and return its notes."""
    body = {"event_id": f"{int(time.time() * 1000):012x}70008000{secrets.token_hex(6)}", "options": options}
    headers = {"Authorization": f"Bearer {bearer}", "Content-Type": "application/json"}
    with contextlib.closing(http.client.HTTPConnection(address, timeout=60)) as connection:
        connection.request("POST", path, json.dumps(body), headers)
        return "\n".join(json.load(connection.getresponse())["notes"])


def register(version: int, options: str = "") -> str:
    Path("adapter/README.md").write_text(f"The card of version {version}.\n")
    with Path("adapter/adapter_model.safetensors").open("r+b") as weights:
        weights.seek(-1, os.SEEK_END)
        weights.write(bytes([version]))
    return tally(f"register --model=scorer --version={version} --base=base/tiny-llama adapter {options}")


def request(version: int, options: str = "") -> str:
    return tally(f"request --version=scorer/{version} --environment=production {options}")


def a_command_tells_once_and_its_remedy_works() -> None:
    said = register(1, "--documents=former")
    check(said.count(ELSEWHERE) == 1 and UNSURE not in said, said)
    for options in ("--dry-run", "--reason=Because"):
        said = request(1, f"--documents=former {options}")
        check(said.count(ELSEWHERE) == 1 and "cannot read the model_card" in said, said)
    tally(re.findall(r"run 'tally (documents restore former [^']*)'", said)[0])
    check("| Because" in tally("pending", "bob"), "the approver lacks the reason")
    check("warning" not in request(1, "--documents=former --dry-run"), "the server has everything")


def the_own_store_raises_no_warning() -> None:
    places = "", "--documents=state/documents", f"--documents={URL[:-1]}"
    for place in places:
        write("minutes")
        said = tally(f"{NOTE} --file=minutes {place}")
        check("warning" not in said, said)
    for folder, warnings in ("state/documents", 0), ("former", 1):
        write("minutes")
        with serve("--tokens=tokens", f"--documents={folder}", "--upload-quota=1", "--enrolled-keys") as address:
            said = tally(f"{NOTE} --file=minutes --documents=http://{address}")
        check(said.count(ELSEWHERE) == warnings, said)
    check(ELSEWHERE in tally("documents add minutes --documents=former"), "a supplied file")


def a_request_checks_the_whole_review() -> None:
    """The report is another person's, and the review compares version 2 with version 1."""
    for line, key in ("approve", "bob"), ("promote", "carol"):
        tally(f"{line} --version=scorer/1 --environment=production", key)
    register(2)
    check("warning: approvers" not in request(2, "--dry-run"), "nothing is missing")
    report = write("report")
    tally("annotate --subject=model/scorer/version/2 --kind=minutes --file=report --documents=bobs", "bob")
    [card] = (path for path in Path("state/documents").glob("s*/??/*") if path.read_bytes().endswith(b"version 1.\n"))
    card.unlink()
    card.with_suffix(".salt").unlink()
    said = request(2, "--dry-run --documents=bobs")
    check(report in said and card.name in said, said)


def a_sidecar_tells_its_caller(bearer: str) -> None:
    options = {"version": "scorer/2", "environment": "production", "reason": "Because"}
    for folder, warnings in ("state/documents", 0), ("former", 1):
        with serve("--tokens=tokens", f"--documents={folder}", "--key=alice", "--state=sidecar") as address:
            notes = post(address, "/v1/commands/request", bearer, options)
        check(notes.count(ELSEWHERE) == warnings and folder not in notes, notes)
        check("approvers cannot read the" in notes, notes)


def a_stop_asks_no_server(bearer: str) -> None:
    """Nothing accepts the connection, so a question would show in the queue."""
    with socket.create_server((HOST, 7700)) as silent:
        said = tally("quarantine --version=scorer/1 --cause=security --comment=Leak --documents=former", "bob")
        check(said.count(UNSURE) == 1 and not select.select([silent], [], [], 0)[0], said)
        options = {"incident": "leak", "severity": "high", "kind": "harm", "comment": "Leak"}
        with serve("--tokens=tokens", "--documents=former", "--key=bob", "--state=stopper") as address:
            said = post(address, "/v1/commands/incident-open", bearer, options)
        check(said.count(UNSURE) == 1 and not select.select([silent], [], [], 0)[0], said)


def a_move_keeps_all_that_is_not_erased() -> None:
    there = "--documents=state/documents"
    large, pending, erased = write("large", 2 * MIB), write("pending"), write("personal")
    tally(f"{NOTE} --file=large {there}")
    run("tally", *f"{NOTE} --file=pending --key=alice --with=bob.pub --out=waiting {there}".split())
    tally(f"annotate --subject=model/assistant --kind=minutes --file=personal {there}")
    move = "documents restore state/documents --unreferenced --server-config=server.yaml"
    configure("new", 7701)  # as behind a proxy
    with serving() as log:
        until(lambda: "has none of the" in log.read_text(), "the server reports its empty store")
    check(ELSEWHERE not in log.read_text(), log.read_text())
    tally(move)
    check({large, pending, erased} <= stored("new/documents") == stored("state/documents"), "the first copy")
    tally("erase request --subject=model/assistant --commitments=personal --ground=no-purpose --due=1d")
    tally("erase execute --subject=model/assistant --with=bob,carol --method=destroyed --documents=former")
    kept = stored("state/documents") - {erased}
    check("0 copied, 1 deleted" in tally(move) and stored("new/documents") == kept, "the second copy")
    refused = run("tally", "documents", "restore", URL, "--unreferenced", "--documents=former")
    check(refused.status == 1 and "does not list" in refused.err, refused.text)


def main() -> None:
    with sandbox():
        os.environ["TALLY_DOCUMENTS"] = ""
        bearer = token("ci", "full")
        good("tally", "trust", "documents", URL)
        configure("state")
        tally("documents restore documents --server-config=server.yaml")
        with serving() as log:
            a_command_tells_once_and_its_remedy_works()
            the_own_store_raises_no_warning()
            a_request_checks_the_whole_review()
            a_sidecar_tells_its_caller(bearer)
        check("has none of" not in log.read_text() and ELSEWHERE not in log.read_text(), log.read_text())
        a_stop_asks_no_server(bearer)
        a_move_keeps_all_that_is_not_erased()


main()
