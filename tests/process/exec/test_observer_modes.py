#!/usr/bin/env python3
"""Goal: the Kubernetes observer deletes and records Pods as the enforcement mode of their namespace says.

Method: its code runs in this process, with a real sandbox and a model of the API server.
"""

import argparse
import contextlib
import io
import os
import runpy
import secrets
import signal
import sys
import urllib.error
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from runner.installation import tally
from support import SOURCE, check, freeze, run

CODE = runpy.run_path(f"{SOURCE}/cluster/observer")
UNKNOWN = secrets.token_hex(32)
Document = dict[str, Any]


class Api(CODE["Kubernetes"]):
    """One namespace. `mode` is its enforcement file, or the HTTP status of a failure to read that."""

    def __init__(self, mode: str | int, items: tuple[Document, ...]) -> None:
        self.mode, self.items, self.deleted = mode, items, 0

    def request(self, path: str, method: str = "GET", _body: object = None) -> Document:
        self.deleted += method == "DELETE"
        if path.endswith("/tally-trust") and isinstance(self.mode, int):
            raise urllib.error.HTTPError(path, self.mode, "failed", None, None)
        metadata = {"labels": {"tally/environment": "production"}}
        return {"metadata": metadata, "items": self.items, "data": {"enforcement": self.mode}}


def pod(root: str, *, tolerated: bool = False, refused: bool = False, server: str = "running") -> Document:
    gate = {"terminated": {"exitCode": 0, "message": f"root {root}\n" * bool(root) + "tolerated\n" * tolerated}}
    watcher = {"terminated": {"exitCode": 21}} if refused else {"running": {}}
    inits = [{"name": "tally-gate", "state": gate}, {"name": "tally-watcher", "state": watcher}]
    status = {"initContainerStatuses": inits, "containerStatuses": [{"state": {server: {}}}]}
    return {"metadata": {"name": "one", "uid": "1", "annotations": {"tally/volume": "model"}}, "status": status}


def visit(mode: str | int, *items: Document, endpoint: str = "", observe: bool = False, outage: bool = False) -> str:
    """Return the observer's log."""
    options = argparse.Namespace(key="carol", replica="kubernetes", follow_modes=True, observe_tolerated=observe)
    observer = CODE["Observer"](options, api := Api(mode, items))
    observer.unreachable = outage  # as after its first timeout
    with contextlib.redirect_stdout(log := io.StringIO()), contextlib.redirect_stderr(log):
        observer.visit("serving", endpoint)
    check(api.deleted == log.getvalue().count("deleted the Pod") and observer.failed == (mode == 403), log.getvalue())
    return log.getvalue()


def deletions(approved: str) -> None:
    for mode, action in {
        "enforce": "deleted",
        "fail-open": "deleted",
        "report": "tolerated",
        "enforce\nreport until 2099-01-01T00:00:00Z": "tolerated",
        "enforce\nreport until 2020-01-01T00:00:00Z": "deleted",
        "reprot": "deleted",
        404: "deleted",
        403: "tally-observer:",
    }.items():
        for refused in pod(UNKNOWN), pod(approved, refused=True), pod("", tolerated=True):
            log = visit(mode, pod(approved), refused)
            check([line.split()[0] for line in log.splitlines()] == [action], f"{mode}: {log}")


def observations(approved: str) -> None:
    def expect(roots: set[str], mode: str, *items: Document, observe: bool = False) -> None:
        log = visit(mode, *items, endpoint="serving", observe=observe)
        entries = run("tally", "status", "--json").json()["serving"]
        found = {(one["manifest_root"], one["replica"]) for one in entries if one["endpoint"] == "endpoint/serving"}
        check(found == {(root, "kubernetes") for root in roots}, f"expected {roots}, found {found}: {log}")

    unknown = pod(UNKNOWN, tolerated=True)
    expect(set(), "report", unknown, pod(UNKNOWN))
    expect(set(), "report", pod(UNKNOWN, tolerated=True, server="waiting"), observe=True)
    expect(set(), "enforce", unknown, observe=True)
    expect({UNKNOWN}, "report", unknown, observe=True)
    expect({UNKNOWN, approved}, "report", unknown, pod(approved, tolerated=True))
    tally("revoke --key=bob --with=carol --version=scorer/1 --cause=safety --ack=committed")
    expect({approved}, "report", pod(approved))
    expect(set(), "report")


def main() -> None:
    with sandbox() as node:
        for line in (
            "register --key=alice --model=scorer --version=1 --base=base/tiny-llama adapter",
            "request --key=alice --version=scorer/1 --environment=production",
            "approve --key=bob --version=scorer/1",
            "promote --key=carol --version=scorer/1 --environment=production",
            "endpoint register --key=alice --endpoint=serving --environment=production --kind=online",
        ):
            tally(f"{line} --ack=committed")
        approved = tally("adapter root --json adapter").json()["manifest_root"]
        deletions(approved)
        observations(approved)
        freeze(node)
        try:
            for mode, action in ("fail-open", "deleted"), ("report", "tolerated"):
                log = visit(mode, pod(UNKNOWN), pod(approved, refused=True), outage=True)
                check(log.startswith(action) and log.count("\n") == 1, f"a no before an outage under {mode}: {log}")
        finally:
            os.kill(node, signal.SIGCONT)


main()
