#!/usr/bin/env python3
"""Goal: the Kubernetes observer deletes and records Pods as the enforcement mode of their namespace says.

Method: its code runs in this process, with a real sandbox and a model of the API server.
"""

import argparse
import contextlib
import datetime
import io
import json
import os
import runpy
import secrets
import signal
import sys
import urllib.error
from pathlib import Path
from typing import Any
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from runner.installation import tally
from support import SOURCE, check, freeze, run, until

CODE = runpy.run_path(f"{SOURCE}/cluster/observer")
UNKNOWN = secrets.token_hex(32)
Document = dict[str, Any]


class Api(CODE["Kubernetes"]):
    """One namespace. `mode` is its enforcement file, or the HTTP status of a failure to read that."""

    def __init__(self, mode: str | int, items: tuple[Document, ...]) -> None:
        self.mode, self.items, self.deleted = mode, items, 0
        self.written = ""  # the time of the enforcement file

    def request(self, path: str, method: str = "GET", _body: object = None) -> Document:
        self.deleted += method == "DELETE"
        if path.endswith("/tally-trust") and isinstance(self.mode, int):
            raise urllib.error.HTTPError(path, self.mode, "failed", None, None)
        writer = {"time": self.written, "fieldsV1": {"f:data": {"f:enforcement": {}}}}
        metadata = {"labels": {"tally/environment": "production"}, "managedFields": [writer]}
        return {"metadata": metadata, "items": self.items, "data": {"enforcement": self.mode}}


def pod(root: str, *, tolerated: bool = False, refused: bool = False, server: str = "running") -> Document:
    gate = {"terminated": {"exitCode": 0, "message": f"root {root}\n" * bool(root) + "tolerated\n" * tolerated}}
    watcher = {"terminated": {"exitCode": 21}} if refused else {"running": {}}
    inits = [{"name": "tally-gate", "state": gate}, {"name": "tally-watcher", "state": watcher}]
    status = {"initContainerStatuses": inits, "containerStatuses": [{"state": {server: {}}}]}
    return {"metadata": {"name": "one", "uid": "1", "annotations": {"tally/volume": "model"}}, "status": status}


def visit(mode: str | int, *items: Document, endpoint: str = "", observe: bool = False, outage: bool = False) -> str:
    """Return the observer's log."""
    options = argparse.Namespace(key="carol", replica="kubernetes", observe_tolerated=observe)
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


def modes(approved: str) -> None:
    """The observer states the mode, renews it, and finds a temporary one that no run has seen."""

    def stated() -> list[tuple[str, int]]:
        lines = run("tally", "log", "--json", "--subject=endpoint/modes", "--type=deployment.observed").out
        events = [json.loads(line)["event"]["event"] for line in lines.splitlines()]
        return [(one["deployment_observed"].get("gate_mode", "stop"), one["claimed_time_ms"]) for one in events]

    def expect(words: str, text: str, *items: Document, written: str = "", renew_ms: int = 86400000) -> list[int]:
        options = argparse.Namespace(key="carol", replica="kubernetes", observe_tolerated=False)
        observer, before = CODE["Observer"](options, api := Api(text, items)), len(stated())
        observer.renew_ms, api.written = renew_ms, written
        observer.visit("serving", "modes")
        found = [mode.removeprefix("GATE_MODE_").lower() for mode, _ in stated()[before:]]
        check(found == words.split() and not observer.failed, f"{text}: expected '{words}', found {found}")
        return [time_ms for _, time_ms in stated()[before:]]

    def moment() -> str:
        start = CODE["now_ms"]()
        until(lambda: CODE["now_ms"]() > start + 2, "the clock advances")
        return datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")

    tally("endpoint register --key=alice --endpoint=modes --environment=production --kind=online --ack=committed")
    following = {**pod(approved), "spec": {"initContainers": [{"command": ["--enforcement-file=/enforcement"]}]}}
    expect("enforce", "report", pod(approved))
    expect("report", "report", pod(approved), following)
    expect("", "report", following)
    expect("report", "report", following, renew_ms=1)
    expect("enforce", "reprot", following)
    for words, items in ("fail_open enforce", [following]), ("stop fail_open enforce", []):
        written, end = moment(), moment()
        times = expect(words, f"enforce\nfail-open until {end}", *items, written=written)
        check(times[-2:] == [CODE["time_ms"](written), CODE["time_ms"](end)], f"{times}: {written}, {end}")
        expect("", f"enforce\nfail-open until {end}", *items, written=written)
    serving = run("tally", "status", "--json").json()["serving"]
    check(all(one["endpoint"] != "endpoint/modes" for one in serving), "an observation was reopened")


def one_status(approved: str) -> None:
    """`tally cluster status` waits for a silent node, which must not delay the deletions in each further namespace."""
    options = argparse.Namespace(key="carol", replica="kubernetes", observe_tolerated=False)
    observer = CODE["Observer"](options, Api("enforce", (pod(approved),)))
    with mock.patch.object(observer, "tally", wraps=observer.tally) as spy:
        observer.visit("first", "modes")
        observer.visit("second", "serving")
    check(spy.call_args_list.count(mock.call("cluster", "status")) == 1, str(spy.call_args_list))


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
        modes(approved)
        observations(approved)
        one_status(approved)
        freeze(node)
        try:
            for mode, action in ("fail-open", "deleted"), ("report", "tolerated"):
                log = visit(mode, pod(UNKNOWN), pod(approved, refused=True), outage=True)
                check(log.startswith(action) and log.count("\n") == 1, f"a no before an outage under {mode}: {log}")
        finally:
            os.kill(node, signal.SIGCONT)


main()
