#!/usr/bin/env python3
"""Goal: after a restore, a token that may have been revoked can only check and stop, until the operator confirms.

Method: a server without sign-in loses its state, and gets back a token file that is older than a revocation.
"""

import contextlib
import json
import os
import re
import secrets
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, token
from runner.serving_story import serve_version
from support import check, good, run

ADDRESS = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3)) + ":7800"
CONFIG, CONFIRM, FULL_ROUTE = "--server-config=server.yaml", "tally account block --confirm", "/v1/pending"
BUSY, TIMEOUT, SIGNERS = 9, 10, 25
SEND = "outbox --send outbox"
REVOKE = ("tally", "gateway", "token", "--tokens=tokens", "--name=leaver", "--revoke")


@contextlib.contextmanager
def server() -> Iterator[None]:
    with subprocess.Popen(["tally", "serve", "--config=server.yaml"], stdout=subprocess.PIPE) as process:
        try:
            check(process.stdout and process.stdout.readline(), "the server did not start")
            yield
        finally:
            process.terminate()


def restore() -> str:
    shutil.rmtree("state")
    return str(good("tally", "snapshot", "restore", "snapshot", CONFIG).out)


def with_token(bearer: str, command: str, program: str = "tally") -> list[str]:
    return ["env", f"TALLY_TOKEN={bearer}", f"TALLY_CLUSTER=http://{ADDRESS}", program, *command.split()]


def cannot_read(bearer: str, key: str) -> None:
    refused = run("env", f"TALLY_KEY={key}", *with_token(bearer, "log"))
    check(refused.status == BUSY and CONFIRM in refused.err and "deadline" not in refused.err, refused.text)


def only_checks_and_stops(bearer: str, incident: str) -> None:
    client = Client(ADDRESS, bearer)
    check(CONFIRM in client.ask(FULL_ROUTE, None, 503).json()["detail"], "the refusal has no remedy")
    client.ask("/v1/check", {"environment": "production", "version": "scorer/1"})
    cannot_read(bearer, "bob")
    good(*with_token(bearer, f"incident open --incident={incident} --severity=high --kind=harm --key=bob"))


def a_pass_waits_for_its_checks(bearer: str) -> None:
    Path("report.txt").write_text("All tests passed.", encoding="utf-8")
    result = "version=scorer/1 category=quality suite=s tests=report.txt result=passed report=report.txt"
    drafted = good(*with_token(bearer, "alice outbox evaluate", "offline_draft"), "", *result.split())
    check("drafted_offline" in drafted.json(), "the outbox would send the pass unchecked")
    sent = run(*with_token(bearer, f"{SEND} --timeout=3"))
    check(sent.status == TIMEOUT and not Path("outbox.refused").exists(), sent.text)


def a_key_makes_the_reads(bearer: str) -> None:
    """These stops need more than the hashes of their subject."""
    good(*with_token(bearer, "withdraw scorer/1 --approval --environment=production --key=bob"))
    good(*with_token(bearer, "deploy retire --endpoint=north --key=carol"))
    documents = f"--documents=http://{ADDRESS}/"
    waiting = run(*with_token(bearer, f"revoke scorer/1 --cause=safety --key=bob --with=carol.pub {documents}"))
    check(waiting.status == SIGNERS, waiting.text)
    good(*with_token(bearer, re.findall(r"sign [0-9a-f]{64}", waiting.text)[0]), "--key=carol", documents)
    good("tally", "keygen", "stranger", "--out=stranger")
    cannot_read(bearer, "stranger")
    cannot_read(bearer, "")


def main() -> None:
    with sandbox():
        serve_version(1, "north")
        serve_version(2)
        config = {"cluster": [os.environ["TALLY_CLUSTER"]], "trust": os.environ["TALLY_TRUST"], "state": "state"}
        config |= {"listen": ADDRESS, "access": {"tokens": "tokens"}}
        Path("server.yaml").write_text(json.dumps(config), encoding="utf-8")
        token("gate", "gate")
        with server():
            good("tally", "snapshot", "save", "snapshot", CONFIG, "--allow-missing-documents")
        check(CONFIRM not in restore(), "a command is demanded although no token waits")

        leaver, stayer = token("leaver", "full"), token("stayer", "full")
        lines = Path("tokens").read_text(encoding="utf-8").splitlines(keepends=True)
        backup = "".join(line for line in lines if not line.startswith("# issued: stayer"))  # as in release 0.8.0
        good(*REVOKE)
        Path("tokens").write_text(backup, encoding="utf-8")
        check(CONFIRM in restore(), "the restore does not name the command")
        with server():
            only_checks_and_stops(leaver, "first")
            only_checks_and_stops(stayer, "second")
            good(*with_token(stayer, "quarantine scorer/2 --cause=safety --key=bob"))
            good(*with_token(stayer, "revoke scorer/2 --cause=safety --key=bob --with=carol"))
            a_pass_waits_for_its_checks(stayer)
        config["access"] = {"tokens": "tokens", "enrolled_keys": True}
        Path("server.yaml").write_text(json.dumps(config), encoding="utf-8")
        with server():
            a_key_makes_the_reads(stayer)
            Client(ADDRESS, token("new", "full")).ask(FULL_ROUTE)
            good(*REVOKE)
            for _ in range(2):
                good(*CONFIRM.split(), CONFIG)
            Client(ADDRESS, stayer).ask(FULL_ROUTE)
            good(*with_token(stayer, SEND))
            Client(ADDRESS, leaver).ask(FULL_ROUTE, None, 401)


if __name__ == "__main__":
    main()
