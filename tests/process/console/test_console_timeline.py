#!/usr/bin/env python3
"""The console describes the past as the ledger decided it: service periods, deployments, monitoring reports, the policy
in force, and releases that a key compromise has undone."""

import json
import shutil
import sys
import tempfile
from datetime import date, timedelta
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import CHROMIUM, Browser
from support import SOURCE, check

sys.path.insert(0, SOURCE + "/cluster")
from demo_ledger import Ledger
from demo_ledger.ledger import policy

ROLES = {"admin": "admin", "admin2": "admin", "author": "author", "curator": "author", "tester": "evaluator"}
ROLES |= {"officer": "approver", "second": "approver", "third": "approver", "deployer": "deployer"}
UNDONE = "This release no longer counts"
NORTH = "subject/endpoint%2Fnorth"
LONG_RULE = """
  - id: 4000
    require: many_limits
    events: [stage.transitioned]
    tiers: [medium, high]
    kinds: [merge]
    clauses:
      - not_open: {incident: serious}
      - evidence: {kind: safety, metrics: %s}
"""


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


def deploy(ledger: Ledger, version: str, folder: str, *options: str) -> None:
    request(ledger, version, folder)
    ledger.record("officer", "approve", version)
    ledger.record("deployer", "promote", version, environment="production")
    ledger.record("deployer", "deploy start", version, endpoint="north")
    ledger.record("deployer", "deploy activate", *options, endpoint="north", root=folder)


def monitor(ledger: Ledger, days_ago: int, psi: str, **options: str) -> None:
    report = ledger.write("drift.csv", f"metric,value\npsi,{psi}\n<b>rows</b>,{days_ago}\n")
    period = f"--from=-{days_ago + 1}d", f"--to=-{days_ago}d"
    ledger.record("deployer", "monitor", *period, endpoint="north", kind="drift", report=report, **options)


def make_history(ledger: Ledger) -> None:
    """Version 2 replaces version 1 and is rolled back. Another model then serves beside version 1, and is retired."""
    deploy(ledger, "scorer/1", "a")
    monitor(ledger, 9, "0.05")
    monitor(ledger, 8, "0.3", outcome="within")  # the policy's limit is 0.2
    monitor(ledger, 6, "0.1")  # it ends the breach
    deploy(ledger, "scorer/2", "b")
    monitor(ledger, 2, "0.18", outcome="warning")
    monitor(ledger, 4, "0.12")  # it arrives late
    ledger.record("deployer", "deploy rollback", endpoint="north", cause="health")
    deploy(ledger, "ranker/1", "c", "--add")
    monitor(ledger, 1, "0.01", root="c")
    ledger.record("deployer", "deploy retire", endpoint="north", root="c")
    ledger.record("author", "register", "scorer/copy", "b", base="small", trained_on="loans")  # it never served
    ledger.publish()


def periods(pages: Pages) -> None:
    browser, versions = pages.browser, "#periods tbody th > a"

    def choose(day: date, *texts: str) -> None:
        field = "document.querySelector('#periods input')"
        browser.ask(f"{field}.value = '{day}'; {field}.dispatchEvent(new Event('change'))")
        pages.settle(*texts)

    pages.open(NORTH, "Still live", "Restored by a rollback")
    pages.expect(versions, "ranker 1", "scorer 1", "scorer 2", "scorer 1")
    rollback = "Rolled back to scorer 1 with the cause health"
    pages.expect("#periods .why", "Taken out of service", rollback, "Replaced by scorer 2")
    pages.expect("#periods td .mark", *["proof"] * 7)
    starts = browser.ask("[...document.querySelectorAll('.period-bar > *')].map((bar) => parseFloat(bar.style.left))")
    check(starts == sorted(set(starts), reverse=True) and starts[-1] == 0, f"the bars begin at {starts}")

    first_day = date.fromisoformat(pages.texts("#periods .time-axis time")[0][:10])
    choose(first_day - timedelta(1), "No service period is recorded for")
    choose(first_day + timedelta(2), "is in the future")
    choose(first_day, "Replaced by scorer 2")

    browser.ask("window.real = fetch; fetch = (url) => real(url.replace(/(service-periods.*limit=)10/, '$12'))")
    pages.open("model/scorer", "at north in production")
    pages.expect(versions, "scorer 1", "scorer 2")
    browser.click("#periods button")
    pages.settle("Replaced by scorer 2")
    pages.expect(versions + ", #periods button:not([hidden])", "scorer 1", "scorer 2", "scorer 1")
    browser.ask("fetch = real")
    pages.open("model/scorer/version/copy", "No service period is recorded.")


def rolled_back_original(pages: Pages, ledger: Ledger) -> None:
    """A newer name for the same artifact does not take the rollback away from the version that served."""
    ledger.record("author", "request", "scorer/2", environment="production")
    ledger.record("officer", "approve", "scorer/2")
    ledger.record("deployer", "promote", "scorer/2", environment="production")  # the ledger's own warning ends
    ledger.publish()
    pages.open("model/scorer")
    pages.expect("#versions tr:has(th a[href$='/2']) .badge", "Approved \u00b7 rolled back")


def sentences(pages: Pages) -> None:
    replaced = "scorer 2 went live and replaced scorer 1"
    rollback = "scorer 2 was taken out of service, and scorer 1 was restored"
    pages.open(NORTH, replaced, rollback, "ranker 1 was taken out of service", "artifact: scorer 2")
    pages.open("model/scorer/history", replaced, f"rolled back a deployment at north (cause: health): {rollback}.")
    pages.open("model/scorer/history/text=was%20restored", rollback)
    pages.open("model/scorer/version/1", rollback)
    pages.expect("#history li.danger")


def monitoring(pages: Pages) -> None:
    """It runs after the policy has raised its limit, which does not change how earlier reports were judged."""
    pages.open(NORTH, "6 reports, 1 breach")
    pages.open("model/scorer/monitoring", "5 reports, 1 breach", "<b>rows</b>", "latest 0.18")
    pages.expect("#monitoring td .badge", "Warning", "Measured", "Measured", "Breach", "Measured")
    breaches = sorted(text.split()[0] for text in pages.texts(".trend svg:has(> .breach)"))
    check(breaches == ["0.3", "8"], f"the charts mark {breaches} as the values of a breach")
    check(len(pages.texts(".trend:first-child line")) == 3, "a line joins the reports about different artifacts")
    pages.browser.shows("scorer 1", "scorer 2", within=".trend-legend")


def policy_in_force(pages: Pages, ledger: Ledger) -> None:
    pages.open("policy", "Version 1 of the policy demo", "psi at most 0.2", "expire after 365 days", "Risk tier: high")
    rules = [f"Rule {line.split()[2]}" for line in policy().splitlines() if line.startswith("  - id:")]
    check(sorted(pages.texts("#rules th .note")) == sorted(rules), "the page does not have each rule once")
    pages.open("policy/event=key.rotated", "Keys rotated by their owner")
    pages.expect("#rules h2", "Permissions")

    limits = json.dumps([{"name": f"m{number}", "at_most": number} for number in range(9)])
    second = ledger.write("second.yaml", policy().replace("at_most: 0.2}", "at_most: 0.5}") + LONG_RULE % limits)
    ledger.record("admin admin2", "policy publish", policy="demo", file=second)
    ledger.record("admin admin2", "policy publish", policy="demo", file="policy.yaml", delay="1d")
    ledger.publish()
    pages.open("policy", "Version 2 of", "psi at most 0.5", "Version 3 is published, but not in force", "It is due")
    pages.settle("Risk tier: medium or high", "Kind of version: merge", "No open incident of severity high or higher")
    pages.expect("#rules details li", *(f"m{number} at most {number}" for number in range(9)))


def changed_period(pages: Pages) -> None:
    with pages.browser.spoilt("/v1/service-periods", lambda body: body.replace(b'"until":"2', b'"until":"3', 1)):
        pages.open(NORTH)
        pages.expect("#periods .mark.bad", "verification failed")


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
    pages.open(data, "Data set released")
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

    for run in "first", "second":  # the second replaces the first
        ledger.record("author", "dataset quarantine", dataset="claims", cause="safety", comment=run)
    last = json.loads(ledger.tally("log", "--json", type="dataset.quarantined").splitlines()[-1])["event"]["event_hash"]
    ledger.record("author officer third", "dataset release", dataset="claims", quarantine=last, report="report")
    ledger.publish()
    pages.open("model/scorer/version/9")
    pages.open(data, UNDONE)
    pages.expect(".page-header .badge, [data-action=release]")


def undeployed_periods(pages: Pages, ledger: Ledger) -> None:
    """The browser verifies the records of an alias and of observations, whose replicas share a row."""
    ledger.record("deployer", "alias set", model="ranker", alias="best", version="ranker/1", environment="production")
    for replica in "one", "two":
        ledger.record("deployer", "observe", endpoint="north", root="c", method="files", replica=replica)
    ledger.publish()
    ask = "fetch('v1/service-periods?model=ranker').then((response) => response.json())"
    pages.browser.wait(ask + ".then((page) => page.undeployed_periods[0]?.replicas === 2)")
    pages.open("model/ranker", "behind the alias best in production", "only observed on up to 2 replicas at north")
    pages.expect("#periods td .mark", *["proof"] * 4)


def observed_stop(pages: Pages, ledger: Ledger) -> None:
    """The stop of the last replica is shown beside the refusal, which stays."""
    ledger.record("deployer", "deploy start", endpoint="north", version="ranker/1")
    ledger.record("deployer", "deploy activate", endpoint="north", root="c")
    ledger.record("officer", "quarantine", version="ranker/1", cause="safety")
    ask = "fetch('v1/service-periods?model=ranker').then((response) => response.json())"
    for replica, text in ("one", "still observed running"), ("two", "observed stopped since"):
        ledger.record("deployer", "observe", "--stopped", endpoint="north", replica=replica)
        ledger.publish()
        pages.browser.wait(ask + f".then((page) => page.items[0]?.observations.startsWith('{text}'))")
        for page in "live", "model/ranker", "":
            pages.open(page, text[1:], "Must not run")  # the first letter may be a capital


def main() -> None:
    if CHROMIUM is None:
        print("skipped: there is no Chromium")
        sys.exit(77)
    with tempfile.TemporaryDirectory(prefix="tally-timeline.") as folder:
        ledger = Ledger(Path(folder))
        try:
            set_up(ledger)
            make_history(ledger)
            with ledger.console() as url, Browser() as browser:
                browser.look(1200, 5000)  # everything is in view, and therefore loads
                browser.load(url + "#/model/scorer")
                browser.click("#use-local")
                browser.wait("document.querySelector('main .mark.proven')")
                pages = Pages(browser)
                rolled_back_original(pages, ledger)
                periods(pages)
                sentences(pages)
                policy_in_force(pages, ledger)
                monitoring(pages)
                undone_releases(pages, ledger)
                undeployed_periods(pages, ledger)
                observed_stop(pages, ledger)
                changed_period(pages)
                complaints = [text for text in browser.complaints if "status of 503" not in text]  # a slow first start
                check(not complaints, f"the pages complain: {complaints}")
        finally:
            ledger.stop()


if __name__ == "__main__":
    main()
