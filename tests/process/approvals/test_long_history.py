#!/usr/bin/env python3
"""Goal: the commands and the console work on a version with more results than they can hold.

Method: a sidecar records large results at a real node, whose responses then have several pages.
"""

import os
import secrets
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import Browser, has_chromium
from runner.console import console
from runner.http_api import Client, serve, token
from runner.tile_server import free_address
from support import SOURCE, Cluster, check, digest, good

VERSION = "model/m/version/1"
ROLES = "admin+approver+author+deployer+evaluator"
TEST = {"version": "m/1", "category": "quality", "suite": "nightly", "tests": digest("tests")}
EVALUATE = "evaluate " + " ".join(f"--{name}={value}" for name, value in TEST.items())
LARGE = ",".join(f"{'m' * 120}{number}=0.8" for number in range(60))
LANES, SMALL_EACH, LARGE_EACH = 32, 29, 5


def by(people: str, line: str) -> str:
    """Run a command that these people sign."""
    first, *others = (Path("keys", name) for name in people.split("+"))
    keys = f"--key={first}", *(f"--with={key}" for key in others)
    return str(good("tally", *line.split(), *keys, "--ack=committed").out)


def record_passes(client: Client, count: int, metrics: str) -> None:
    """Record the same pass several times."""
    for _ in range(count):
        event_id = uuid.UUID(f"{int(time.time() * 1000):012x}70008000{secrets.token_hex(6)}")
        options = {**TEST, "result": "passed", "metrics": metrics}
        client.ask("/v1/commands/evaluate", {"event_id": str(event_id), "skip_effects": True, "options": options})


def set_up() -> None:
    """Approve a version, and bury a pass, a failure and a quarantine under later passes."""
    Path("report").write_text("A false alarm\n")
    by("ada+bo", "environment register --environment=production --kind=production")
    by("ada", f"base register --base=b {digest('base')}")
    for model in "m", "young":
        Path(model).mkdir()
        Path(model, "model.onnx").write_text(f"the weights of {model}")
        by("ada", f"model create --model={model} --owner=ada --risk-tier=low")
        by("ada", f"register {model}/1 --base=b --kind=full --any-files {model}")
    for person, step in ("ada", "request"), ("bo", "approve"), ("ada", "promote"):
        by(person, f"{step} m/1 --environment=production")
    by("cem", f"{EVALUATE} --result=passed --metrics=auc=0.7")
    by("cem", f"{EVALUATE} --result=failed")
    by("bo", "quarantine m/1 --cause=safety")
    bearer = token("nightly", "full")
    with serve("--tokens=tokens", "--key=keys/cem", "--state=state") as address, ThreadPoolExecutor(LANES) as pool:
        clients = [Client(address, bearer) for _ in range(LANES)]
        list(pool.map(lambda client: record_passes(client, LARGE_EACH, LARGE), clients))
        list(pool.map(lambda client: record_passes(client, SMALL_EACH, "auc=0.9"), clients))


def test_commands() -> None:
    """Old records are found, and no page loses or repeats one."""
    check("unchanged" in by("cem", f"{EVALUATE} --result=passed --metrics=auc=0.7 --once"), "the pass was repeated")
    by("bo+cem", "release m/1 --report=report")
    by("ada", "request m/1 --environment=production")
    [request] = good("tally", "pending", "--version=m/1", "--json").json()["requests"]
    [suite] = request["facts"]["runs"]
    check(suite["partial"] and suite["misses"] == 1, suite["misses"])
    passes = [one["count"] for one in request["last_approval"]["since"] if "result passed" in one["text"]]
    check(passes == [1 + LANES * (SMALL_EACH + LARGE_EACH)], passes)


def test_pages() -> None:
    """A page says that it is abridged, keeps old stops, and reads everything on request."""
    address = free_address()
    with Browser() as browser, console(address, f"http://{address}/"):
        browser.load(f"http://{address}/#/review/m/1/production")
        browser.click("#use-local")
        browser.shows("abridged", "no proof that nothing is omitted", within="#review-status")
        browser.shows("released it from that quarantine", "at least 1 run", within=".review-concerns")
        browser.shows("Failed", within="#other-results")
        browser.ask(f"location.hash = '#/{VERSION}'")
        browser.shows("older results and reports were not read", within="#history")
        browser.click("#read-all")
        browser.shows("all of them are listed here", within="#history")

        with browser.spoilt("/api/subject", lambda _: b'{"events": 5000}'):
            browser.ask("location.hash = '#/review/young/1/production'")
            browser.shows("reported more records about this subject than the ledger has", within="#review-status")


def main() -> None:
    """Run the tests on one ledger."""
    people = " ".join(f"{name}:{ROLES}" for name in ("ada", "bo", "cem"))
    with Cluster(nodes=1, options=[f"--policy={SOURCE}/tools/policies/small.yaml", f"--people={people}"]) as cluster:
        os.chdir(cluster.dir)
        Path("documents").mkdir()
        os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"))
        set_up()
        test_commands()
        if has_chromium():
            cluster.wait()
            test_pages()


main()
