#!/usr/bin/env python3
"""The pages about models show the ledger's own answers, never a plain green for a version with a setback, and users'
text as text. A headless Chromium reads them; then responses are changed on their way, and the pages have to notice."""

import contextlib
import csv
import json
import shutil
import sys
import tempfile
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import CHROMIUM, Browser
from support import SOURCE, check

sys.path.insert(0, SOURCE + "/cluster")
from demo_ledger import Ledger
from demo_ledger.ledger import policy

ROLES = {"admin": "admin", "admin2": "admin", "author": "author", "tester": "evaluator", "officer": "approver"}
HTML = "<img src=x onerror=alert(1)><b>{}</b>"
NAME = "Risk &amp; &lt;b&gt;"  # the ledger refuses a name with angle brackets
OLD_VERSIONS = 16  # with the other versions, more than one page


def register(ledger, number, base="small", data="old", model="scorer", **more):
    folder = ledger.folder / f"v{number}"
    shutil.copytree(ledger.folder / "sample", folder)
    weights = folder / "adapter_model.safetensors"
    weights.write_bytes(weights.read_bytes()[:-4] + bytes([number, 0, 0, 0]))
    (folder / "README.md").write_text(f"# Card\n\n{HTML.format(number)}\n")
    ledger.record("author", "register", folder, model=model, version=str(number), base=base, trained_on=data, **more)


def evaluate(ledger, number, rows):
    # Versions that behave differently must not have the same report, so blank lines tell the reports apart.
    report = ledger.write(f"results{number}.csv", "metric,group,value\n" + rows + "\n" * number)
    options = {"category": "quality", "suite": "holdout", "tests": "p", "result": "passed", "report": report}
    ledger.record("tester", "evaluate", version=f"scorer/{number}", **options)


def request(ledger, number):
    ledger.record("author", "request", version=f"scorer/{number}", environment="production", reason=HTML.format("why"))


def deploy(ledger, number):
    request(ledger, number)
    ledger.record("officer", "approve", version=f"scorer/{number}")
    ledger.record("deployer", "promote", version=f"scorer/{number}", environment="production")
    ledger.record("deployer", "deploy start", endpoint="north", version=f"scorer/{number}")
    ledger.record("deployer", "deploy activate", endpoint="north", root=f"v{number}")


def make_history(ledger):
    """1 had an incident at its endpoint, 2 is live, 3 was rolled back, 4 rejected, 5 waits, 6 is in quarantine."""
    ledger.record("admin", "principal name", principal="officer", name=NAME)
    ledger.record("admin admin2", "environment register", environment="production", kind="production")
    ledger.record("admin", "endpoint register", endpoint="north", environment="production", kind="online")
    for kind, name, licence in (
        ("base", "small", "mit"),
        ("base", "large", "apache-2.0"),
        ("dataset", "old", "cc-by-4.0"),
    ):
        ledger.record(
            "author", f"{kind} register", f"--{kind}={name}", ledger.write(f"{name}/x", name).parent, licence=licence
        )
    ledger.record("author", "dataset register", ledger.write("new/x", "new").parent, dataset="new", licence="cc-by-4.0")
    ledger.record("author", "model create", model="scorer", name=HTML.format("title"), owner="author", risk_tier="low")
    ledger.record("author", "model create", model="scorer-b", owner="author", risk_tier="high")
    ledger.record(
        "author", "annotate", subject="model/scorer", kind="purpose", file=ledger.write("p", HTML.format("use"))
    )
    ledger.run(SOURCE + "/cluster/sample-adapter", ledger.folder / "sample")
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda number: register(ledger, number), range(100, 100 + OLD_VERSIONS)))
    for number in 1, 2, 3, 4, 6:
        register(ledger, number)
    register(ledger, 5, "large", "old,new", authors="admin2")
    for number in 1, 2, 3:
        evaluate(ledger, number, "auc,,0.8\nloss,,0.3\nrate,young,0.5\nrate,old,0.6\n")
    evaluate(ledger, 5, "auc,,0.85\nrate,young,0.58\nrate,old,0.6\n")
    deploy(ledger, 1)
    ledger.record("officer", "incident open", incident="slow", severity="low", kind="outage", about="endpoint/north")
    ledger.record("officer", "incident close", incident="slow", resolution="fixed", report="p")
    ledger.record("officer", "incident open", incident="other", severity="low", kind="harm", about="model/scorer-b")
    deploy(ledger, 2)
    deploy(ledger, 3)
    ledger.record("deployer", "deploy rollback", endpoint="north", cause="safety", comment=HTML.format("50% a/b"))
    request(ledger, 4)
    ledger.record("officer", "reject", version="scorer/4", cause="fairness")
    request(ledger, 5)
    ledger.tally("approve", f"--key={ledger.keys}/author", "--ack=committed", version="scorer/5", allowed=(16,))
    ledger.record("officer", "quarantine", version="scorer/6", cause="privacy")
    for name in "export", "next":
        ledger.write(f"{name}/common.csv", "common")
        ledger.record("author", "dataset register", ledger.write(f"{name}/own.csv", name).parent, dataset=name)
    ledger.record("author", "dataset quarantine", dataset="next", cause="privacy")
    ledger.publish()


class Pages:
    def __init__(self, browser):
        self.browser = browser

    def open(self, page, *texts):
        self.browser.ask(f"location.hash = {json.dumps('#/' + page)}")
        self.browser.wait("document.body.dataset.page === location.hash")
        self.settle(*texts)

    def settle(self, *texts):
        self.browser.wait("!document.querySelector('[aria-busy], main .loading, main .mark.checking')")
        self.browser.shows(*texts, within="main")
        check(not self.texts("main img, main script, main .mark.bad"), "markup became an element, or a mark is red")

    def texts(self, selector):
        return self.browser.ask(f"[...document.querySelectorAll({json.dumps(selector)})].map((one) => one.textContent)")

    def state(self, number):
        return f"#versions tr:has(th a[href$='/version/{number}']) .state"

    @contextlib.contextmanager
    def fetching(self, part, expression):
        """Answer the requests whose address has this part with an expression, which may use `url` and `real`."""
        self.browser.ask("window.real = fetch")
        self.browser.ask(f"fetch = async (url) => url.includes('{part}') ? {expression} : real(url)")
        yield
        self.browser.ask("fetch = real")

    def failing(self, part, error, detail):
        body = json.dumps({"detail": detail, "error": error}, separators=(",", ":"))
        return self.fetching(part, f"new Response({json.dumps(body)}, {{status: 503}})")

    def download(self, kind):
        self.browser.ask("window.saved = null; URL.createObjectURL = (blob) => ((saved = blob), 'javascript:')")
        self.browser.ask("HTMLAnchorElement.prototype.click = () => {}")
        self.browser.click(f".page-header button:nth-child({1 if kind == 'csv' else 2})")
        self.browser.wait("saved")
        encoding = "utf-16le" if kind == "csv" else "utf-8"
        text = f"saved.arrayBuffer().then((bytes) => new TextDecoder('{encoding}').decode(bytes))"
        return self.browser.ask("delete HTMLAnchorElement.prototype.click; " + text)


def inventory(pages):
    browser = pages.browser

    def listed(page, *texts):
        pages.open(page, *texts)
        return browser.ask("[...document.querySelectorAll('.entry')].map((one) => one.dataset.model)")

    facts = HTML.format("title"), HTML.format("use"), "in production since", NAME, "(mit)", "(cc-by-4.0)", "Quality"
    totals = ["2", "1", "0", "1", "1"]  # the version that was rolled back needs no action
    check(listed("inventory", "Version 2 at north", "unverified") == ["scorer", "scorer-b"], "a model is missing")
    check(pages.texts(".totals b") == totals, f"the totals are {pages.texts('.totals b')}")
    check(not pages.texts(".model-details:not([hidden])"), "details are unfolded from the start")
    browser.click("[data-model=scorer] .unfold")
    pages.settle(*facts)
    check("1 open incident" in pages.texts("[data-model=scorer-b].flagged-warning .badge"), "an incident has no flag")
    states = pages.texts(".entry .state > .badge")
    check(states == ["Rolled back", "Approved", "Approved"], f"states: {states}")
    with browser.spoilt("/v1/inventory", lambda body: body.replace(b'"may_run":true', b'"may_run":false')):
        pages.open("inventory/show=serving")
        check(pages.texts(".entry tr.danger .badge") == ["Must not run"], "a no that serves does not stand out")
        check(pages.texts(".model-row .badge.solid") == ["Must not run"], "only the details show a no")
    with pages.failing("attention=true", "E_QUORUM", "no node answers"):
        pages.open("inventory/show=idle")
        check(pages.texts(".totals b") == [*totals[:-1], "Unknown"], "a failed count looks like a number")
    pages.open("inventory/on=2020-01-01", "at the end of 2020-01-01", "had no model")
    check(listed("models/r-b") == listed("inventory/show=incidents") == ["scorer-b"], "the filter keeps another model")
    check(listed("inventory/owner=tester", "No model matches") == [], "the owner is ignored")
    check(listed("inventory/owner=nobody", "principal/nobody") == [], "an unknown owner is ignored")
    check(listed("inventory/show=nothing", "could not be read") == [], "an unknown filter is ignored")
    pages.open("inventory/on=2026-02-30", "is not a date")
    pages.open("inventory")
    browser.ask("{ const form = document.querySelector('.filters'); form.tier.value = 'low'; form.requestSubmit(); }")
    browser.wait("location.hash === '#/inventory/tier=low'")
    pages.settle("1 model matches")
    rows = list(csv.DictReader(pages.download("csv").splitlines(), delimiter="\t"))
    check({row["model"] for row in rows} == {"model/scorer"}, f"the CSV file ignores the filter: {rows}")
    with pages.fetching("v1/inventory", "real(url.replace(/limit=\\d+/, 'limit=1'))"):
        check(listed("inventory", "Showing the first 1 of 2") == ["scorer"], "the first page")
        check(pages.texts(".totals b") == totals, "the totals cover only one page")
        whole = json.loads(pages.download("json"))
        check((len(whole["items"]), whole["next"]) == (2, None), "the JSON file has only one page")
        browser.click("#inventory .paged > .row button")
        browser.wait("document.activeElement.textContent === 'scorer-b'")
    with (
        pages.failing("v1/inventory", "E_BUSY", "the server is verifying its copy of the log"),
        browser.spoilt("api/mirror", lambda _: b'{"verified": 25, "copied": 100}'),
    ):
        browser.ask("location.hash = '#/inventory/tier=high'")
        browser.wait("document.querySelector('#inventory progress')?.value === 0.25")
        browser.click(".meanwhile summary")
        browser.shows("scorer-b", within=".meanwhile")
    pages.settle("1 model matches")


def incident_list(pages):
    expected = {
        "": ["other", "slow"],
        "/show=open": ["other"],
        "/show=closed": ["slow"],
        "/name=NORTH": ["slow"],
        "/kind=harm": ["other"],
        "/severity=high": [],
    }
    for address, names in expected.items():
        pages.open("incidents" + address)
        check(pages.texts("#incident-list tbody th a") == names, f"#/incidents{address} does not list {names}")
    pages.open("incidents/show=nothing", "unknown filter")
    with pages.failing("api/log", "E_QUORUM", "no node answers"):
        pages.open("incidents/show=open", "could not be loaded")


def badge(pages):
    """The badge counts what this browser verified for the page, and folds no failure away."""
    browser = pages.browser

    def says(page, tone, label):
        pages.open(page)
        browser.shows(label, within=f"#trust-box details:not([open]) .badge.{tone}")

    says("incidents", "success", "3 records verified")
    says("inventory", "neutral", "As the server reports it")
    says("record/1", "success", "1 record verified")
    browser.ask("loaded('receipts.js').then(({ useTrust }) => useTrust('local'))")  # it forgets the receipts
    with pages.failing("api/receipt", "E_QUORUM", "no node answers"):
        says("incidents", "warning", "3 of 3 records unverified")
    with browser.spoilt("/api/log", lambda body: body.replace(b"SEVERITY_LOW", b"SEVERITY_HIGH")):
        browser.ask("location.hash = '#/incidents/show=closed'")
        browser.shows("1 of 2 records failed verification", "Do not decide anything", within="#trust-box")
    says("incidents", "danger", "Verification failed")
    browser.click("#failure button")
    says("incidents", "success", "3 records verified")


def used_by(pages):
    browser = pages.browser
    pages.open("subject/dataset%2Fold", f"{OLD_VERSIONS + 6} versions use this, and 1 is serving", "Live at north")
    check(pages.texts("#used-by tbody th a")[0] == "scorer 2", "the serving version is not the first")
    check("Rolled back" in pages.texts("#used-by .badge.danger"), "a rollback is not shown")
    check(pages.texts("#lineage .cut") and pages.texts(".lineage a.in-use[href$='version%2F2']"), "the graph")
    check("scorer 2 was trained on old" in pages.texts(".relations li"), "the graph has no text")
    with pages.failing("v1/impact", "E_QUORUM", "no node answers"):
        browser.click("#used-by .paged button")
        pages.settle("This list is incomplete", "No node answers")
    browser.click("#used-by .callout button")
    browser.wait(f"document.querySelectorAll('#used-by tbody tr').length === {OLD_VERSIONS + 6}")
    with pages.failing("v1/impact", "E_QUORUM", "no node answers"):
        pages.open("subject/base%2Flarge", "could not be read")
    browser.click("#used-by .callout button")
    pages.settle("1 version uses this, and none is serving", "scorer 5")
    pages.open("model/scorer/version/5", "No registered version uses this.")
    check({"large", "old", "new"} <= set(pages.texts(".lineage text")) and not pages.texts(".cut"), "the inputs")


def versions(pages):
    pages.open("model/scorer", HTML.format("use"), "Waiting for 1 vote", "Rejected by " + NAME)
    expected = {
        1: "Approved \u00b7 past incident",
        2: "Approved",
        3: "Rolled back",
        4: "Rejected",
        5: "Not approved",
        6: "Quarantined",
    }
    found = {number: pages.texts(pages.state(number) + " > .badge")[0] for number in expected}
    check(found == expected, f"states: {found}")
    check(len(pages.texts("#versions .badge.success")) == len(pages.texts(pages.state(2) + " .success")) == 1, "green")
    check(pages.texts(pages.state(5) + " a[href='#/review/scorer/5/production']"), "no link to the review")
    check({"large", "new", "scorer 5"} <= set(pages.texts(".lineage text")), "the graph lacks an input")
    check(len(pages.texts("#versions tbody tr")) == 20, "the first page has another length")
    pages.browser.click("#versions .paged button")
    pages.settle()
    check(len(set(pages.texts("#versions tbody th"))) == OLD_VERSIONS + 6, "a version is missing")
    pages.open("model/scorer/incidents", "Incident slow", "scorer 2 was restored", HTML.format("50% a/b"))
    check(pages.texts("main h2") == ["Incident slow", "Rollbacks"], "an incident of another model is listed")
    pages.open("model/missing", "no model with this name")


def people_and_recipes(pages, ledger):
    events, clause = "[recipe.proposed, recipe.approved, recipe.withdrawn]", "{actor_role: [approver, author]}"
    rule = f"  - {{id: 9900, permit: recipes, events: {events}, clauses: [{clause}]}}\n"
    file = ledger.write("recipes.yaml", policy() + rule)
    ledger.record("admin admin2", "policy publish", policy="demo", file=file)
    grant = {"role": "author", "scope": "model/scorer", "expires": "30d"}
    ledger.record("admin admin2", "role grant", principal="tester", **grant)
    ledger.record("admin admin2", "principal register", principal="trainer", kind="service")
    ledger.record("author", "code register", ledger.write("code/x", "code").parent, code="train")
    limits = [{"name": "auc", "at_least": 0.8, "max_drop": -0.01}, {"name": "rate", "group": "a=<b>", "at_most": 0}]
    terms = {"models": ["scorer-*"], "environment": "production", "service": "trainer", "expires": "30d"}
    terms |= {"bases": ["small"], "code": ["train"], "data": ["old"]}
    terms["named_data"] = {"names": ["{model}.*"], "registered_by": ["trainer"]}
    terms["suites"] = [{"category": "quality", "suite": "holdout", "tests": "p", "metrics": limits}]
    file = ledger.write("recipe.yaml", json.dumps(terms))
    ledger.record("author", "recipe propose", recipe="nightly", file=file)
    ledger.publish()
    sentences = (
        "trainer can get versions approved for production",
        "up to the risk tier low",
        "begins with scorer-",
        "begins with {model}.",
        "choose its own training data",
        "auc must be at least 0.8.",
        "auc must be at least 0.01 above the value of the version in use.",
        "rate of the group a=<b> must be at most 0.",
    )
    pages.open("subject/recipe%2Fnightly", *sentences, "Nobody has approved")
    pages.browser.shows("small", "train", "old", within="#terms")
    check(pages.texts("#terms .mark.proven") and pages.texts(".page-header .badge") == ["Proposed"], "the proposal")
    ledger.record("officer", "recipe approve", recipe="nightly")
    ledger.publish()
    pages.open("subject/principal%2Ftester", "Active", "ed25519", "unverified")
    roles = {row.split("Held")[0][:20] for row in pages.texts("#roles tbody tr")}
    check(roles == {"evaluatorAll subject", "authormodel/scorer20"}, f"roles: {roles}")
    pages.open("subject/recipe%2Fnightly", "1 approval recorded")
    ledger.record("admin", "principal suspend", principal="tester", cause="investigation")
    ledger.record("author", "recipe withdraw", recipe="nightly")
    ledger.publish()
    pages.open("subject/principal%2Ftester", "The roles cannot be used", "Held, but not usable")
    check(not pages.texts("#standing .badge.success"), "a suspended person has a green badge")
    pages.open("subject/principal%2Ftrainer", "Service", "This principal has no role.")
    pages.open("subject/recipe%2Fnightly", "approves no further versions", "Withdrawn by")
    check([NAME in text for text in pages.texts("#approvals li")] == [True], "the approver is not named")


def purpose_after_compromise(pages, ledger):
    ledger.record("officer", "annotate", subject="model/scorer", kind="purpose", file=ledger.write("q", "Forged use"))
    index = json.loads(ledger.tally("log", "--json", subject="model/scorer").splitlines()[-1])["index"]
    ledger.publish()
    pages.open("model/scorer", "Forged use")
    key = ledger.keys / "officer.pub"
    ledger.record("admin admin2", "key revoke", principal="officer", public_key=key, compromised_since=str(index))
    ledger.publish()
    pages.open("inventory/show=serving", HTML.format("use"))
    pages.open("model/scorer", HTML.format("use"), f"The purpose in record {index} is ignored")
    check("Forged use" not in pages.texts("main")[0], "the page shows a purpose from a compromised key")


def history(pages):
    def listed(filters):
        pages.open("model/scorer/history/" + filters)
        return pages.texts(".history > li > div > span:first-child")

    check(len(listed("kind=deployments")) == 7, "three deployments and a rollback are not listed")
    check(len(listed("kind=deployments/version=1")) == 2, "version 1 has a rollout and an activation")
    pages.settle("deployer activated a deployment at north: scorer 1 went live.")
    (denied,) = listed("outcome=denied")
    check(denied.startswith("author tried to approve version 5 for production. The ledger denied it"), denied)
    check(len(listed("person=tester")) == 4, "the tester has four records")
    pages.open("model/scorer/history/kind=incidents")
    pages.browser.ask("""{ const form = document.querySelector('.filters'); form.elements.text.value = '50% A/b';
                           form.requestSubmit(); }""")
    pages.browser.wait("location.hash.endsWith('/text=50%25%20A%2Fb')")
    pages.settle("rolled back")
    pages.browser.ask("dispatchEvent(new Event('hashchange'))")
    pages.browser.wait("document.body.dataset.page === location.hash")
    pages.settle("rolled back")
    check(len(pages.texts(".history > li")) == 1, "the address does not restore the filter")


def comparison(pages):
    pages.open("compare/scorer/2/5", "+0.05", "loss", "apache-2.0", "2 changed")
    added = pages.texts("#changes tr:has(.added) td:nth-child(2)")
    check(added == ["Base model", "Training data"], f"added: {added}")
    check(pages.texts("#metrics .chart"), "the groups have no chart")
    pages.open("compare/scorer/2/99", 'has no version "99"')


def version_page(pages):
    browser = pages.browser
    pages.open("subject/model%2Fscorer%2Fversion%2F3", "all of them are listed here", "Download evidence pack")
    check(pages.texts("[data-action=quarantine]") and not pages.texts("#states .success"), "the page of version 3")

    def without_record(body):
        page = json.loads(body)
        page["records"] = [row for row in page["records"] if row["record"]["event"]["type"] != "approval.rejected"]
        return json.dumps(page).encode()

    with browser.spoilt("/api/records", without_record):
        pages.open("model/scorer/version/4", "This history is incomplete.")
    with browser.spoilt("/v1/documents", lambda body: body.replace(b"50%", b"99%")):
        pages.open("model/scorer/incidents", "This document was altered")
    with browser.spoilt("/api/states", lambda body: body.replace(b'"approved":true', b'"approved":false')):
        pages.open("model/scorer/version/2", "is serving in production, but must not run")
    with browser.spoilt("/api/records", lambda body: body.replace(b"FAULT_SAFETY", b"FAULT_HEALTH")):
        browser.ask("location.hash = '#/model/scorer/incidents'")
        browser.wait("document.querySelector('main .mark.bad')")


def named_authors(pages):
    """A name that its owner did not sign is shown as the registrant's statement."""
    for page in "model/scorer/version/5", "review/scorer/5/production":
        pages.open(page, "Further authors", "admin2, as author states (not signed by this author)")
    pages.open("model/scorer/version/4", "Base model")
    check("Further authors" not in pages.texts("main")[0], "a version that names nobody has further authors")


def data_evidence(pages, ledger):
    pages.open("subject/dataset%2Fold", "No check, document or signature counts")
    for name in "gx-failed", "dbt-passed", "dbt-failed", "dbt-run", "gx-passed":
        ledger.record("tester", "attest", f"{SOURCE}/tests/results/data_checks/{name}.json", subject="dataset/new")
    ledger.record("tester", "attest", ledger.write("sheet", "New data"), subject="dataset/new", kind="data-sheet")
    ledger.publish()
    pages.open("subject/dataset%2Fnew", "Quality check dbt")
    titles = [title.split(".")[0] for title in pages.texts("#evidence h3")]
    shown = list(zip(titles, pages.texts("#evidence .badge"), strict=True))
    expected = [
        ("Quality check dbt", "Failed"),
        ("Data sheet", "Unsigned"),
        ("Quality check customers", "Passed"),
        ("Quality check dbt", "Inconclusive"),
        ("Quality check dbt", "Passed"),
    ]
    check(shown == expected, shown)
    pages.open("review/scorer/5/production", "failed the check dbt", "Data sheet")
    badges = pages.texts(".input-evidence .badge")
    check(sorted(badges) == sorted(result for _, result in expected), "the review differs")
    listed = json.loads(ledger.tally("show", "dataset/new", "--json"))["evidence"]
    failure = next(one["event"] for one in listed if one["result"] == "failed")
    reason = ledger.write("reason", "The test had a flaw")
    ledger.record("officer officer2", "override", subject="dataset/new", event=failure, file=reason)
    ledger.publish()
    pages.open("subject/dataset%2Fnew", "Quality check dbt")
    check("Failed" not in pages.texts("#evidence .badge"), "the page lists an overridden failure")


def data_sets(pages):
    pages.open("subject/dataset%2Fexport", "Inherited findings", "Quarantine")
    check(pages.texts("#inherited a") == ["next"], f"inherited from {pages.texts('#inherited a')}")
    pages.open("subject/dataset%2Fnext", "Quarantined")
    check(not pages.texts("#inherited"), "a data set inherits from itself")


def get(url):
    try:
        with urllib.request.urlopen(url, timeout=60) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def queries(url):
    bad = ["records?limit=201", "records?to=x", "records?type=nothing", "records?related=1", "records?subject=A"]
    for query in [*bad, "records?type=" + "model.created," * 33, "states?version=model/scorer", "version", "inherited"]:
        check(get(f"{url}api/{query}")[0] == 400, f"{query} is not refused")
    check(get(url + "api/version?version=model/scorer/version/99")[0] == 404, "a missing version")


def live_in_the_past(url: str) -> None:
    """Versions 1, 2 and 3 replaced each other at north, and version 3 was then rolled back."""

    def live(bound: str) -> list[str]:
        versions = json.loads(get(f"{url}api/live-then?endpoint=endpoint/north&{bound}")[1])["versions"]
        return [version.removeprefix("model/scorer/version/") for version in versions]

    query = "records?subject=endpoint/north&type=deployment.activated,deployment.rolled_back"
    changes = [row["record"] for row in reversed(json.loads(get(f"{url}api/{query}")[1])["records"])]
    before = [live(f"to={record['index']}") for record in changes]
    check(before == [[], ["1"], ["2"], ["3"]], f"before each change, {before} were live")
    after = [live(f"time_ms={record['time_ms']}") for record in changes]
    check(after == [["1"], ["2"], ["3"], ["2"]], f"at the time of each change, {after} were live")
    check(get(url + "api/live-then?endpoint=model/scorer")[0] == 400, "a model is taken for an endpoint")


def incidents_at_an_endpoint(pages: Pages, ledger: Ledger, url: str) -> None:
    """Each incident concerns what was live at its opening, on its own page and in the model's history."""

    def incident(name: str) -> None:
        ledger.record("officer", "incident open", incident=name, severity="low", kind="outage", about="endpoint/north")

    incident("restored")
    incident("unchanged")
    ledger.record("deployer", "deploy start", endpoint="north", version="scorer/1")
    ledger.record("deployer", "deploy activate", "--add", endpoint="north", root="v1")
    incident("both")
    ledger.publish()
    rows = json.loads(get(f"{url}api/records?subject=model/scorer&related=1&type=incident.opened")[1])["records"]
    concerns = {row["record"]["event"]["event"]["subject"]: row["concerns"] for row in rows}
    for name, below in ("slow", "/version/1"), ("restored", "/version/2"), ("unchanged", "/version/2"), ("both", ""):
        check(concerns[f"incident/{name}"] == f"model/scorer{below}", f"the incidents concern {concerns}")
    pages.open("subject/incident%2Fslow", "scorer 1", "It was live at the endpoint")


def incidents(ledger, url):
    """The history has the incidents of inputs and environments, like the report of the model's changes."""
    for name, about in ("leak", "dataset/new"), ("heat", "environment/production"), ("unused", "dataset/export"):
        ledger.record("officer", "incident open", incident=name, severity="low", kind="harm", about=about)
    ledger.record("officer", "incident close", incident="leak", resolution="fixed", report="p")
    ledger.publish()

    def listed(subject):
        page = json.loads(get(f"{url}api/records?subject={subject}&related=1&type=incident.opened,incident.closed")[1])
        check("partial" not in page, f"the list of {subject} is partial")
        return sorted(row["record"]["event"]["event"]["subject"].removeprefix("incident/") for row in page["records"])

    rows = json.loads(ledger.tally("report changes", "--json", model="scorer"))["rows"]
    reported = sorted(row["subject"].removeprefix("incident/") for row in rows if row["event"].startswith("incident."))
    check(listed("model/scorer") == reported == ["heat", "leak", "leak", "slow", "slow"], f"the report has {reported}")
    check(listed("model/scorer/version/5") == ["leak", "leak"], "the incidents of a version's inputs")
    check(listed("model/scorer-b") == ["other"], "another model has them too")


def chain(ledger: Ledger, url: str) -> None:
    """In a chain of versions, an incident counts if it was open while any version had its input."""

    def incident(name: str, about: str) -> None:
        ledger.record("officer", "incident open", incident=name, severity="low", kind="harm", about=about)
        ledger.record("officer", "incident close", incident=name, resolution="fixed", report="p")

    ledger.record("author", "model create", model="chain", owner="author", risk_tier="low")
    for day in range(4):
        data = f"day{day}"
        ledger.record("author", "dataset register", ledger.write(f"{data}/x", data).parent, dataset=data)
        if day == 1:
            incident("before-use", f"dataset/{data}")
        sources = {"merges": f"chain/{49 + day}", "kind": "adapter"} if day else {}
        register(ledger, 50 + day, data=data, model="chain", **sources)
        if day in (0, 2):
            incident(data, f"dataset/{data}")
    ledger.publish()
    page = json.loads(get(f"{url}api/records?subject=model/chain&related=1&type=incident.opened")[1])
    listed = [row["record"]["event"]["event"]["subject"] for row in page["records"]]
    check(listed == ["incident/day2", "incident/day0"], f"the chain has the incidents {listed}")

    def graph(route: str, number: int) -> dict:
        return json.loads(get(f"{url}{route}?subject=model/chain/version/{number}")[1])["graph"]

    check(graph("api/lineage", 53) == graph("v1/impact", 53), "the graphs of a version without users differ")
    nodes = {node["id"] for node in graph("api/lineage", 51)["nodes"]}
    check("dataset/day0" in nodes and "model/chain/version/52" not in nodes, f"the inputs are {nodes}")


def indirect_incidents(pages):
    pages.open("model/scorer", "An incident is open", "about production")
    pages.open("model/scorer/history/kind=incidents", "leak about new")
    with pages.browser.spoilt("/api/records", lambda body: body.replace(b'"next"', b'"partial":true,"next"')):
        pages.open("model/scorer/incidents", "Incidents may be missing")


def main():
    if CHROMIUM is None:
        print("skipped: there is no Chromium")
        sys.exit(77)
    with tempfile.TemporaryDirectory(prefix="tally-models.") as folder:
        ledger = Ledger(Path(folder))
        try:
            ledger.start(ROLES | {"deployer": "deployer", "officer2": "approver"})
            make_history(ledger)
            with ledger.console() as url, Browser() as browser:
                queries(url)
                live_in_the_past(url)
                browser.look(1200, 4000)  # everything is in view, and therefore loads
                browser.call("Page.navigate", url=url + "#/model/scorer")
                browser.click("#use-local")
                browser.wait("document.querySelector('main .mark.proven')")
                for part in inventory, incident_list, badge:
                    part(Pages(browser))
                for part in used_by, versions, history, comparison, data_sets, version_page, named_authors:
                    part(Pages(browser))
                data_evidence(Pages(browser), ledger)
                incidents(ledger, url)
                indirect_incidents(Pages(browser))
                incidents_at_an_endpoint(Pages(browser), ledger, url)
                people_and_recipes(Pages(browser), ledger)
                chain(ledger, url)
                purpose_after_compromise(Pages(browser), ledger)
                # Version 99, a bad date, an unknown owner, and a slow first start.
                expected = "api/version", "2026-02-30", "owner=nobody", "status of 503"
                complaints = [text for text in browser.complaints if not any(part in text for part in expected)]
                check(not complaints, f"the pages complain: {complaints}")
        finally:
            ledger.stop()


if __name__ == "__main__":
    main()
