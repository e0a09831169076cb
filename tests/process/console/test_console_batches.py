#!/usr/bin/env python3
"""Goal: the requests of a review do not grow with the lineage, and a server gains nothing by lying in a batch.
Method: each version of a model continues the previous one on new data. Chromium counts requests and signature checks,
and alters the server's responses."""

import json
import os
import sys
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import Browser, has_chromium
from runner.console import console
from runner.tile_server import free_address
from support import SOURCE, Cluster, check, digest, good

ADDRESS = free_address()
URL = f"http://{ADDRESS}/"
LAST = 9
RECORDS_EACH = 4  # a version, its run, its data set and the source of that
COUNTERS = """
window.counts = { requests: [], signatures: 0 };
const [get, verify] = [fetch, crypto.subtle.verify.bind(crypto.subtle)];
window.fetch = (url, ...rest) => (counts.requests.push(url.split('?')[0]), get(url, ...rest));
crypto.subtle.verify = (...all) => (counts.signatures++, verify(...all));
window.IntersectionObserver = class { observe() {} }; // what comes into view depends on timing
"""


def record(line: str) -> None:
    """Run a command that records an event."""
    good("tally", *line.split(), "--key=keys/ada", "--ack=committed")


def set_up() -> None:
    """Register the lineage."""
    record("environment register --environment=production --kind=production --with=keys/bo")
    record(f"base register --base=b {digest('base')}")
    record(f"code register --code=c {digest('code')}")
    record("model create --model=m --owner=ada --risk-tier=low")
    Path("m").mkdir()
    Path("settings").write_text("rate: 1\n")
    for n in range(1, LAST + 1):
        Path("m/model.onnx").write_text(f"weights {n}")
        record(f"dataset register --dataset=raw{n} {digest(f'raw{n}')}")
        record(f"dataset register --dataset=d{n} --derived-from=raw{n} {digest(f'd{n}')}")
        record(f"run start --run=m/{n} --base=b --trained-on=d{n} --code=c --method=lora --hyper-parameters=settings")
        record(f"run complete --run=m/{n} --flop=1 --output-root=m")
        source = f"--merges=m/{n - 1}" if n > 1 else ""
        record(f"register m/{n} --base=b --kind=full --run={n} {source} --any-files m")


def ask(query: str) -> tuple[int, bytes]:
    """Return the status and the body of a response."""
    try:
        with urllib.request.urlopen(f"{URL}api/{query}") as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def test_queries() -> None:
    """A batch has each record once, and refuses bad input."""
    lines = ask(f"inputs?from=model/m/version/1&to=model/m/version/{LAST}")[1].splitlines()
    check(len(lines) == len(set(lines)) == LAST * RECORDS_EACH + 1, len(lines))
    check(ask("receipts?indexes=1,2,9999,3")[1].count(b"c2sp.org/") == 2, "a batch does not end at a missing record")
    check(ask("receipts?indexes=9999,1")[0] == 404, "a missing record is not reported")
    for query in "inputs?to=m", *(f"receipts?indexes={text}" for text in ("x", "1,", "-1", "1," * 256 + "1")):
        check(ask(query)[0] == 400, query)
    numbers = {"refused": 0, "refused_models": 0, "refused_unregistered": 0}
    check(json.loads(ask("serving")[1]) == {"serving": []} | numbers, "the badge gets more than its numbers")


def review(browser: Browser, number: int, outcome: str) -> tuple[list[str], int]:
    """Load a review afresh, and return its requests and its number of signature checks."""
    browser.load(f"{URL}#/review/m/{number}/production")
    browser.wait("document.querySelector('#review-status .mark:not(.checking)')")
    status = browser.ask("document.getElementById('review-status').innerText")
    check(outcome in status, f"{status}; expected: {outcome}")
    browser.shows("raw1", within="#changes")
    counts = browser.ask("counts")
    return counts["requests"], counts["signatures"]


def in_last(change: Callable[[list[bytes]], bytes]) -> Callable[[bytes], bytes]:
    """Return a lie that replaces only the last receipt of a large batch."""

    def lie(body: bytes) -> bytes:
        receipts = body.split(b"\0")
        return b"\0".join([*receipts[:-1], change(receipts)]) if len(receipts) > LAST else body

    return lie


def with_bad_signature(receipts: list[bytes]) -> bytes:
    """Return the last receipt with the tree of the others, but with a damaged signature."""
    last = receipts[-1]
    return last[:-20] + (b"B" if last[-20:-19] == b"A" else b"A") + last[-19:]


def test_pages(browser: Browser) -> None:
    """Count, and then lie."""
    browser.call("Page.addScriptToEvaluateOnNewDocument", source=COUNTERS)
    browser.load(URL)
    browser.click("#use-local")
    browser.wait("localStorage.getItem('tally.trust')")
    proven = "has proof that no record"
    (few, least), (many, most) = review(browser, 1, proven), review(browser, LAST, proven)
    check(len(many) <= min(len(few) + 3, 50) and not {"api/status", "api/overview"} & set(many), many)
    check(most - least < 2 * (LAST - 1) * RECORDS_EACH, f"{most - least} more signature checks")
    for route, lie, outcome in (
        ("inputs", lambda body: b"".join(body.splitlines(keepends=True)[::2]), proven),
        ("inputs", lambda body: body.replace(b"METHOD_LORA", b"METHOD_QLORA"), "differs from the signed record"),
        ("receipts", lambda body: b"\0".join(body.split(b"\0")[:LAST]), proven),
        ("receipts", in_last(lambda receipts: receipts[0]), "the receipt of another record"),
        ("receipts", in_last(with_bad_signature), "verification failed"),
    ):
        with browser.spoilt(f"api/{route}", lie):
            review(browser, LAST, outcome)


def main() -> None:
    """Run the tests on one ledger."""
    people = " ".join(f"{name}:admin+approver+author+deployer+evaluator" for name in ("ada", "bo", "cem"))
    with Cluster(nodes=1, options=[f"--policy={SOURCE}/tools/policies/small.yaml", f"--people={people}"]) as cluster:
        os.chdir(cluster.dir)
        Path("documents").mkdir()
        os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"))
        set_up()
        cluster.wait()
        with console(ADDRESS, URL):
            test_queries()
            if has_chromium():
                with Browser() as browser:
                    test_pages(browser)


main()
