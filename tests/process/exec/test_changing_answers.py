#!/usr/bin/env python3
"""Goal: a running gate stays right when it passes between a yes, a tolerated outcome and a failure.

Method: one real node, and a proxy that can become busy or silent. Most cases run for one artifact and for a store.
"""

import contextlib
import os
import shutil
import sys
from pathlib import Path
from unittest import mock
from urllib.parse import urlsplit

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.mock_node import CHECK, CODE, Message, Question, Silence, decode, forward, responder
from runner.release import approve, ledger, promote, record, register_root
from runner.store_gate import gate, logs, serving, starts
from runner.tile_server import Log
from support import check, good, until

LIVE = "--environment=live"
REPORT = f"{LIVE} --enforcement=report"
BUSY = 9


def prepare(*names: str) -> None:
    """Write these models, and a store that has only them."""
    for folder in ("store", "copy"):
        shutil.rmtree(folder, ignore_errors=True)
    for name in names:
        Path(name).mkdir()
        Path(name, "weights").write_text(name)
        shutil.copytree(name, f"store/{name}")


def source(name: str, kind: str) -> str:
    return "--store=store" if kind == "store" else f"store/{name}"


def only_silence_is_an_outage(kind: str, fault: str) -> None:
    """A confirmation with the usual timeout would outlast the yes."""
    prepare(name := f"{fault}-{kind}")
    approve(name)
    failing = False

    def respond(request: Message) -> Message:
        if failing and fault == "silent":
            raise Silence
        if failing or Question.WAIT_MS in decode(request.get(CHECK, b"")):
            return {CODE: BUSY}
        return forward(os.environ["TALLY_CLUSTER"], request)

    options = f"{LIVE} --enforcement=fail-open --cache=cache --max-age=6s {source(name, kind)}"
    with responder(respond) as url, mock.patch.dict(os.environ, TALLY_CA=""), gate(f"--cluster={url} {options}"):
        until(serving, "the model is served")
        failing = True
        until(lambda: not serving() or "tolerated" in Path("log").read_text(), "the yes lapses")
        check(("tolerated" in Path("log").read_text()) == (fault == "silent"), f"a {fault} node is misjudged")


def the_last_valid_trust_stays(kind: str) -> None:
    prepare(name := f"trust-{kind}")
    approve(name)
    valid = Path(os.environ["TALLY_TRUST"]).read_text()
    yes = f"kept: model/assistant/version/{name}" if kind == "store" else "approved as"
    Path("changing").write_text(valid + "# tally expires 1\n")
    with gate(f"{REPORT} --trust=changing --max-age=6s {source(name, kind)}"):
        logs("tolerated")
        Path("valid").write_text(valid)
        Path("valid").replace("changing")
        logs(yes)
        Path("changing").write_text("damaged")
        record("approver", f"quarantine assistant/{name} --cause=safety")
        logs("quarantine")
        record("approver", f"release assistant/{name} --with=keys/peer --report={name}/weights")
        logs(yes, 2)


def trust_that_only_the_metrics_saw_applies(kind: str) -> None:
    """The file is valid only while the proxy holds a request of the gate, and the metrics read it then."""
    prepare(name := f"seen-{kind}")
    approve(name)
    valid = Path(os.environ["TALLY_TRUST"]).read_text()
    expired = valid + "# tally expires 1\n"
    monitoring = f"{urlsplit(os.environ['TALLY_CLUSTER']).hostname}:7780"
    contents: list[str] = []

    def respond(request: Message) -> Message:
        with contextlib.suppress(IndexError):
            Path("changing").write_text(contents.pop())
            Log(f"http://{monitoring}/").get("metrics")
            Path("changing").write_text("damaged")
        return forward(os.environ["TALLY_CLUSTER"], request)

    Path("changing").write_text(expired)
    options = f"{REPORT} --trust=changing --max-age=6s --monitoring={monitoring} {source(name, kind)}"
    with responder(respond) as url, mock.patch.dict(os.environ, TALLY_CA=""), gate(f"--cluster={url} {options}"):
        logs("tolerated")
        contents.append(valid)
        logs(f"kept: model/assistant/version/{name}" if kind == "store" else "approved as")
        tolerated = Path("log").read_text().count("tolerated")
        contents.append(expired)
        logs("tolerated", tolerated + 1)


def roots_with_leftovers_are_recognised(kind: str) -> None:
    prepare(name := f"old-{kind}")
    Path("store", name, ".DS_Store").touch()
    root = good("tally", "adapter", "root", "--json", "--with-leftovers", f"store/{name}").json()["manifest_root"]
    with gate(f"{REPORT} {source(name, kind)}"):
        logs("tolerated")
        register_root("keys/author", f"model/assistant/version/{name}", "tiny", root)
        promote(name)
        logs(f"kept: model/assistant/version/{name}" if kind == "store" else "approved as")
        record("approver", f"quarantine assistant/{name} --cause=safety")
        logs("quarantine")
        check(len(starts()) == 1, "the server was restarted")


def a_late_yes_is_observed() -> None:
    """An observation counts as serving only if the model may run at that time."""
    prepare("first", "second")
    with gate("--endpoint=chat --enforcement=report --observe-tolerated --key=keys/deployer --replica=r --store=store"):
        logs("recorded the start")
        approve("first")
        logs("recorded the models")


with ledger(1):
    for each in ("one", "store"):
        only_silence_is_an_outage(each, "busy")
        only_silence_is_an_outage(each, "silent")
        the_last_valid_trust_stays(each)
        trust_that_only_the_metrics_saw_applies(each)
        roots_with_leftovers_are_recognised(each)
    a_late_yes_is_observed()
