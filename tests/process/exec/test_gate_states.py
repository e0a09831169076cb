#!/usr/bin/env python3
"""Goal: the status, the server, the console and a statement tell enforcing gates from all others.

Method: real gates run in the three modes, one is killed, and one endpoint has only a deployment.
test_gate_states.py [FOLDER] keeps pictures of the console there.
"""

import contextlib
import json
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import CHROMIUM, Browser
from runner.console import console
from runner.release import approve, ledger, record
from support import check, good, until

EXPECTED = {
    "bare": "no_gate_known",
    "killed": "overdue",
    "reports": "reporting",
    "open": "fail_open",
    "chat": "enforcing",
}
PICTURES = Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else None


@contextlib.contextmanager
def gate(endpoint: str, replica: str, mode: str, interval: str = "1d") -> Iterator[subprocess.Popen[bytes]]:
    """Run a gate whose server ends when its input is closed."""
    options = f"--endpoint={endpoint}", f"--replica={replica}", f"--enforcement={mode}", "--key=keys/server"
    cache = f"--cache=cache-{replica}", "--max-age=10m"
    command = ["env", f"TALLY_RENEW_WITHIN={interval}", "tally", "exec", *options, *cache, "one", "--", "cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE) as process:
        until(lambda: f"at replica {replica}\n" in good("tally", "status", "--verbose").out, f"{replica} is observed")
        yield process


def states(output: dict[str, Any]) -> dict[str, str]:
    return {item["endpoint"].removeprefix("endpoint/"): item["state"] for item in output["gates"]}


def status() -> dict[str, Any]:
    return dict(json.loads(good("tally", "status", "--json").out))


def statement(*options: str) -> dict[str, Any]:
    return dict(json.loads(good("tally", "report", "statement", "--json", *options).out))


def status_shows_each() -> None:
    found = status()
    check(list(states(found).items()) == list(EXPECTED.items()), f"the status has {found['gates']}")
    killed = found["gates"][1]
    check(killed["replicas"]["enforcing"] == killed["replicas"]["overdue"] == 1, f"the counts are wrong: {killed}")
    check(killed["weakest_replica"] == "dead" and killed["last_renewal"], f"the killed gate is not named: {killed}")
    text = good("tally", "status", "--verbose").out
    print(text)
    for part in ("endpoint/bare  no gate known", "endpoint/open  fail-open", "1 overdue, 1 enforcing"):
        check(part in text, f"the text lacks '{part}'")
    check("at replica dead" in text, "an overdue observation has ended")


def server_shows_each(address: str) -> None:
    with console(address, f"http://{address}/"):
        for route, name in ("live", "replica"), ("endpoints/killed", "name"):
            with urllib.request.urlopen(f"http://{address}/v1/{route}", timeout=60) as response:
                observed = [row for row in json.load(response)["serving"] if row["last_confirmed"]]
            overdue = [row[name] for row in observed if row["observation_overdue_since"]]
            check(overdue == ["dead"], f"{route} has {observed}")
        with urllib.request.urlopen(f"http://{address}/api/overview", timeout=60) as response:
            check(json.load(response)["gates"] == status()["gates"], "the server differs from the command")
        if not CHROMIUM:
            print("the console's pages are not tested, because Chromium is not installed")
            return
        with Browser() as browser:
            browser.look(1200, 900)
            browser.call("Page.navigate", url=f"http://{address}/#/live")
            browser.wait("document.querySelector('table.gates tbody tr') !== null")
            browser.shows("1 of 5 endpoints enforcing", "No gate known", "Overdue", "the replica dead", "own claims")
            browser.shows("No gate reports assistant one", "1 observation is overdue", "Last confirmed")
            browser.wait("!document.querySelector('table.serving .lazy')")
            check("Could not be loaded" not in browser.ask("document.body.innerText"), "a record is missing")
            check(not browser.ask("!!document.querySelector('table.gates .danger')"), "a state is red")
            if PICTURES:
                browser.picture(str(PICTURES / "live.png"))
            browser.ask("location.hash = '#/subject/endpoint%2Fkilled'")
            browser.shows("0 of 1 endpoint enforcing", "Repeated renewals")
            rows = browser.ask("document.querySelector('table.records').innerText")
            check(rows.count("replica dead") == 1, f"the history repeats renewals: {rows}")
            if PICTURES:
                browser.picture(str(PICTURES / "endpoint.png"))
            browser.ask("location.hash = '#/'")
            browser.shows("Not confirmed by their gates", "(replica dead)", "may still be running")
            if PICTURES:
                browser.picture(str(PICTURES / "overview.png"))
            check(not browser.complaints, f"the browser complains: {browser.complaints}")


with ledger(1) as cluster, contextlib.ExitStack() as gates:
    good("tally", "keygen", "--name=server", "--out=keys/server")
    for words in ("principal register --kind=service", "key enrol --public-key=keys/server.pub"):
        record("admin", words + " --principal=server --with=keys/second")
    record("admin", "role grant --principal=server --role=deployer --with=keys/second")
    record("admin", "principal update --principal=server --responsible=deployer")
    record("deployer", "delegation grant --principal=server --scope=endpoint --events=monitor --expires=1d")
    for name in EXPECTED.keys() - {"chat"}:
        record("admin", f"endpoint register --endpoint={name} --environment=live --kind=online")
    approve("one")
    record("deployer", "deploy start --endpoint=bare --version=assistant/one")
    record("deployer", "deploy activate --endpoint=bare --root=one")
    # A rollout and a restart leave gaps between the observations of an endpoint that is always gated.
    record("deployer", "deploy start --endpoint=chat --version=assistant/one")
    record("deployer", "deploy activate --endpoint=chat --root=one")
    with gate("chat", "earlier", "enforce"):
        pass
    gates.enter_context(gate("chat", "a", "enforce"))
    gates.enter_context(gate("open", "b", "fail-open"))
    gates.enter_context(gate("reports", "c", "report"))
    gates.enter_context(gate("killed", "d", "enforce"))
    with gate("killed", "dead", "enforce", "1s") as dead:
        until(lambda: good("tally", "log", "--json").out.count('"dead"') >= 3, "the gate renews its observation")
        dead.kill()
    until(lambda: states(status())["killed"] == "overdue", "the killed gate is overdue")
    status_shows_each()
    server_shows_each(f"{urlsplit(cluster.urls[0]).hostname}:7700")

    # A statement ends with the newest record, and keeps the states of gates that have stopped.
    gates.close()
    cluster.wait()
    left = {"bare": "no_gate_known", "chat": "no_gate_known", "killed": "overdue"}
    check(states(status()) == left, "a stopped gate is still listed")
    audited = statement()
    check(states(audited) == EXPECTED, f"the statement has {audited['gates']}")
    check(states(statement("--state=saved")) == EXPECTED, "a saved state gives other states")
    page = good("tally", "report", "statement").out
    print(page)
    check("behind an enforcing gate?" in page and "No. Of 5 production endpoints" in " ".join(page.split()), page)
