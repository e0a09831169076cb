#!/usr/bin/env python3
"""The console describes the past as the ledger decided it: service periods, deployments, monitoring reports, the policy
in force, and releases that a key compromise has undone."""

import json
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import CHROMIUM, Browser
from support import SOURCE, check

sys.path.insert(0, SOURCE + "/cluster")
from demo_ledger import Ledger

ROLES = {"admin": "admin", "admin2": "admin", "author": "author", "curator": "author", "tester": "evaluator"}
ROLES |= {"officer": "approver", "second": "approver", "third": "approver", "deployer": "deployer"}
UNDONE = "This release no longer counts"


class Pages:
    def __init__(self, browser: Browser) -> None:
        self.browser = browser

    def open(self, page: str, *texts: str) -> None:
        self.browser.ask(f"history.pushState(null, '', '#/{page}'); dispatchEvent(new Event('hashchange'))")
        self.settle(*texts)

    def settle(self, *texts: str) -> None:
        self.browser.wait("!document.querySelector('[aria-busy], main :is(.loading, .mark.checking, progress)')")
        self.browser.shows(*texts, within="main")

    def texts(self, selector: str) -> list[str]:
        found = f"[...document.querySelectorAll({json.dumps(selector)})]"
        return list(self.browser.ask(found + ".map((one) => one.textContent.trim())"))

    def expect(self, selector: str, *texts: str) -> None:
        found = self.texts(selector)
        check(found == list(texts), f"{selector} has {found}, and not {texts}")


def request(ledger: Ledger, version: str, folder: str) -> None:
    """Register a version with the weights of this one-letter folder, and request its approval."""
    if not (ledger.folder / folder).exists():
        weights = shutil.copytree(ledger.folder / "sample", ledger.folder / folder) / "adapter_model.safetensors"
        weights.write_bytes(weights.read_bytes()[:-4] + folder.encode() + bytes(3))
    ledger.record("author", "register", version, folder, base="small", trained_on="loans")
    options = {"category": "quality", "suite": "holdout", "tests": "report", "result": "passed"}
    ledger.record("tester", "evaluate", version, report=ledger.write("result", version), **options)
    ledger.record("author", "request", version, environment="production")


def set_up(ledger: Ledger) -> None:
    ledger.start(ROLES)
    ledger.write("report", "A report.")
    ledger.run(SOURCE + "/cluster/sample-adapter", ledger.folder / "sample")
    ledger.record("admin admin2", "environment register", environment="production", kind="production")
    ledger.record("admin", "endpoint register", endpoint="north", environment="production", kind="online")
    ledger.record("author", "base register", ledger.write("small/x", "small").parent, base="small", licence="mit")
    for name in "loans", "claims":
        folder = ledger.write(f"{name}/x", name).parent
        ledger.record("author", "dataset register", folder, dataset=name, licence="cc-by-4.0")
    for name in "scorer", "ranker":
        ledger.record("author", "model create", model=name, owner="author", risk_tier="low")
    ledger.publish()


def undone_releases(pages: Pages, ledger: Ledger) -> None:
    data, review = "subject/dataset%2Fclaims", "review/scorer/9/production"
    request(ledger, "scorer/9", "z")
    ledger.record("officer", "incident open", incident="leak", severity="low", kind="privacy", about="dataset/claims")
    ledger.record("author", "dataset quarantine", dataset="claims", cause="privacy")
    ledger.record("officer", "quarantine", "scorer/9", cause="privacy")
    stops = [json.loads(ledger.tally("log", "--json", type=f"{kind}.quarantined")) for kind in ("dataset", "version")]
    of_data, of_version = (stop["event"]["event_hash"] for stop in stops)
    since = stops[-1]["index"]
    ledger.record("curator officer third", "dataset release", dataset="claims", report="report")
    ledger.record("second officer", "release", "scorer/9", report="report")
    ledger.publish()
    pages.open(data, "Dataset released")
    pages.expect(".page-header .badge, .undone")

    for name in "curator", "second":
        key = ledger.keys / f"{name}.pub"
        ledger.record("admin admin2", "key revoke", principal=name, public_key=key, compromised_since=str(since))
    ledger.publish()
    pages.open(data)
    pages.expect(".page-header .badge", "Quarantined")
    for page in data, "model/scorer/version/9", "subject/incident%2Fleak":
        pages.open(page, UNDONE)
        pages.expect("[data-action=release]", "Release\u2026")
    pages.open(review, UNDONE)
    check(len(pages.texts(".callout .undone")) == 1, "the earlier decisions do not say that the release is undone")

    ledger.record("author officer third", "dataset release", dataset="claims", quarantine=of_data, report="report")
    ledger.record("third officer", "release", "scorer/9", quarantine=of_version, report="report")
    ledger.publish()
    pages.open(data, UNDONE)
    pages.expect(".page-header .badge, [data-action=release]")
    pages.open(review, "third released it from that quarantine")
    check(len(pages.texts(".callout .undone")) == 1, "only the first of two releases is undone")


def main() -> None:
    if CHROMIUM is None:
        print("skipped: there is no Chromium")
        sys.exit(77)
    with tempfile.TemporaryDirectory(prefix="tally-timeline.") as folder:
        ledger = Ledger(Path(folder))
        try:
            set_up(ledger)
            with ledger.console() as url, Browser() as browser:
                browser.look(1200, 5000)  # everything is in view, and therefore loads
                browser.load(url + "#/model/scorer")
                browser.click("#use-local")
                browser.wait("document.querySelector('main .mark.proven')")
                pages = Pages(browser)
                undone_releases(pages, ledger)
                complaints = [text for text in browser.complaints if "status of 503" not in text]  # a slow first start
                check(not complaints, f"the pages complain: {complaints}")
        finally:
            ledger.stop()


if __name__ == "__main__":
    main()
