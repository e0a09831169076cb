#!/usr/bin/env python3
"""Tests the console's review page in Chromium: its content, hostile texts, documents, and a console that lies."""

import hashlib
import json
import os
import random
import shutil
import sys
import tempfile
import urllib.error
import urllib.request
from decimal import Decimal, localcontext
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import console_diff, console_markdown, ed25519_vectors
from runner.browser import CHROMIUM, Browser
from runner.console import console
from support import SOURCE, Cluster, check, good, run

PEOPLE = (
    "admin:admin admin2:admin author:author evaluator:evaluator approver:approver approver2:approver deployer:deployer"
)
RULES = """
  - id: 3000
    require: scorer_thresholds
    events: [stage.transitioned]
    clauses:
      - evidence:
          kind: quality
          min_samples: 1000
          metrics:
            - {name: auc, at_least: 0.8, max_drop: 0.01}
            - {name: rate, max_gap: 0.05}
"""
MARKUP = "<img src=planted onerror=window.planted=1>"
HOSTILE = (
    f"{MARKUP}\n\n<script>window.planted=1</script>\n\n[a](javascript:window.planted=1) [b](//localhost/planted) "
    "<javascript:window.planted=1> [c](data:text/html,planted) ![&#x202e;d](planted.png) \u202eevil &#x202e;\u2066\n"
)
CARD = (
    "---\nlicense: mit\n---\n# Scorer\n\nAn introduction.\n\n## Intended use\n\n"
    "Scores *loans* &amp; leases.\n\n- one\n- two\n\n"
    "| Size | Rank |\n|---|--:|\n| small | 8 |\n\n```\n<b>code</b>\n```\n\n[The paper](https://localhost/paper)\n\n"
    + HOSTILE
)


class Story:
    """Version 1 is live. Version 2 was rejected once, has one vote, and misses two thresholds."""

    def __init__(self, cluster):
        self.folder = Path(cluster.dir)
        self.key, self.publish = cluster.key, cluster.wait
        self.store = self.folder / "documents"
        self.store.mkdir()
        os.environ.update(cluster.env, TALLY_DOCUMENTS=str(self.store))
        self.tally(
            "admin", "environment register --environment=production --kind=production --with=" + self.key("admin2")
        )
        self.tally("admin", "endpoint register --endpoint=north --environment=production --kind=online")
        self.tally("admin", "principal name --principal=approver", "--name=" + MARKUP)
        self.tally("admin", "principal name --principal=approver2", "--name=Model risk officer")
        for kind, name, licence in (
            ("base", "tiny", "mit"),
            ("dataset", "old", "cc0-1.0"),
            ("dataset", "new", "cc-by-4.0"),
        ):
            self.tally(
                "author",
                f"{kind} register --{kind}={name} --licence={licence}",
                self.write(f"{name}/file", name).parent,
            )
        self.tally("author", "model create --model=scorer --owner=author --risk-tier=low", "--name=" + MARKUP)
        self.version(1, "old", "auc,,0.9\nrate,Frauen,0.75\nrate,Männer,0.8\n")  # a gap of exactly the limit
        self.tally("author", "request --version=scorer/1 --environment=production")
        self.tally("approver", "approve --version=scorer/1")
        self.tally("deployer", "promote --version=scorer/1 --environment=production")
        self.tally("deployer", "deploy start --endpoint=north --version=scorer/1")
        self.tally("deployer", "deploy activate --endpoint=north --root=v1")
        self.version(2, "new", f"auc,,0.85\n{MARKUP},,1\nrate,Frauen,0.7\nrate,Männer,0.8\nrate,x\u202ey,0.72\n")
        self.tally(
            "evaluator",
            "assess --version=scorer/2 --tier=low --substantial-modification=no",
            f"--report={self.write('risk.md', '# Risks' + chr(10) + HOSTILE)}",
        )
        for kind, content in (
            ("binary", "%PDF-1.7"),
            ("huge", "x" * (1 << 20) + "y"),
            ("long", "word\n" * 20000),
            ("lost", "lost"),
            ("damaged", "damaged"),
            ("nested", "# a\n" + ">" * 30000),
        ):
            self.tally(
                "author", f"annotate --subject=model/scorer/version/2 --kind={kind} --file={self.write(kind, content)}"
            )
        self.request("A first attempt.")
        self.tally("approver2", "reject --version=scorer/2 --cause=fairness", "--comment=Explain the **gap**.")
        self.tally(
            "author",
            "change request --request=fresh --model=scorer --kind=new-data",
            f"--rationale={self.write('why.md', 'The old data has aged.')}",
        )
        self.request("Fewer errors. " + HOSTILE, "--change=fresh")
        self.tally("approver", "approve --version=scorer/2", "--comment=Looks fine. " + HOSTILE)

    def tally(self, who, line, *more):
        return good("tally", *line.split(), *more, "--key=" + self.key(who), "--ack=committed", cwd=self.folder)

    def write(self, name, text):
        path = self.folder / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return path

    def version(self, number, data, metrics):
        good(SOURCE + "/cluster/sample-adapter", self.folder / f"v{number}", number)
        config = self.folder / f"v{number}/adapter_config.json"
        config.write_text(json.dumps(json.loads(config.read_text()) | {"lora_alpha": 16 * number}))
        self.write(f"v{number}/README.md", CARD)
        self.tally("author", f"register --model=scorer --version={number} --base=tiny --trained-on={data} v{number}")
        report = self.write("result.csv", "metric,group,value\n" + metrics)
        self.tally(
            "evaluator",
            f"evaluate --version=scorer/{number} --category=quality --suite=s --tests=tiny --result=passed",
            f"--report={report}",
            "--samples=1200",
            f"--measured-model={MARKUP} (warning: the name of the base, not of this version)",
        )

    def request(self, reason, *more):
        self.tally("author", "request --version=scorer/2 --environment=production", "--reason=" + reason, *more)

    def stored(self, content):
        [path] = [path for path in self.store.rglob("*") if path.is_file() and path.read_bytes() == content.encode()]
        return path


def visit(browser, path="scorer/2/production"):
    """Build the page again, and wait until it is loaded and verified."""
    browser.ask(f"""{{ history.replaceState(null, '', {json.dumps("#/review/" + path)});
        document.querySelector('main').replaceChildren(); dispatchEvent(new Event('hashchange')); }}""")
    browser.wait("document.querySelector('main h1') && !document.querySelector('#review-status .checking')")


def shows(browser, selector, *texts):
    for text in texts:
        browser.wait(
            f"[...document.querySelectorAll({json.dumps(selector)})]"
            f".some((one) => one.innerText.replace(/\\s+/g, ' ').includes({json.dumps(text)}))"
        )


def count(browser, selector):
    return browser.ask(f"document.querySelectorAll({json.dumps(selector)}).length")


def unfold(browser):
    browser.ask("document.querySelectorAll('main details').forEach((one) => { one.open = true; })")
    browser.wait("[...document.querySelectorAll('.folded')].every((one) => one.querySelector('.document'))")


def content(browser):
    visit(browser)
    shows(browser, "#review-status", "complete")
    shows(browser, ".page-header .badge", "Open")  # it has its votes, but cannot be promoted
    shows(browser, "#about-model", "Scores loans & leases.")
    shows(browser, "#summary", "Fewer errors.", "The old data has aged.")
    shows(
        browser,
        ".review-concerns .danger",
        "misses 2 thresholds",
        "auc is 0.85, and was 0.9. Threshold: drop at most 0.01",
    )
    shows(
        browser,
        "tr.missed",
        "auc 0.85 0.9 \u22120.05 worse at least 0.8 Met drop at most 0.01 Missed",
        "rate between groups 0.1 0.05 +0.05 worse gap at most 0.05 Missed",
    )
    shows(browser, ".evaluation", "at least 1000 Met", "on 1,200 samples", "Measured model: " + MARKUP)
    shows(browser, ".review-concerns", "The result of s may be about another model")
    label = browser.ask("document.querySelector('.chart svg').getAttribute('aria-label')")
    check(label == "rate ranges from 0.7 for Frauen to 0.8 for Männer. The gap exceeds the limit of 0.05.", label)
    check(
        [count(browser, f".chart svg .{kind}") for kind in ("own", "miss", "other", "band")] == [2, 1, 2, 1],
        "the chart's marks",
    )
    shows(browser, "#changes", "tiny Base model mit", "cc-by-4.0", "Alpha 16 \u2192 32")
    shows(browser, "#changes tr:has(.added)", "new")
    shows(browser, "#changes tr:has(.removed)", "old")
    shows(browser, "#diff", "Changes from version 1", "Different weights", "2 changed, 1 unchanged", "lora_alpha")
    shows(browser, ".review-concerns", "rejected a request for this version in production")
    shows(
        browser,
        "#discussion",
        "Model risk officer (approver2) rejected the request for production, with the cause fairness",
    )
    shows(browser, "#discussion .comment strong", "gap")
    shows(browser, "#decision", "The policy still needs", "Approve\u2026", "Reject\u2026")
    shows(browser, "#model-card", "README.md of the artifact")
    for selector, text in (
        ("h4", "Intended use"),
        ("li", "two"),
        ("td", "small"),
        ("pre", "<b>code</b>"),
        ("p", "The paper (localhost)"),
    ):
        shows(browser, "#model-card .markdown " + selector, text)
    check(not browser.complaints, f"the browser complains: {browser.complaints}")
    browser.look(390, 800)
    check(browser.ask("document.documentElement.scrollWidth") <= 390, "the page is wider than a phone")
    buttons, evidence = (
        browser.ask(f"document.querySelector('{selector}').getBoundingClientRect().top")
        for selector in ("[data-action=approve]", "#diff")
    )
    check(evidence < buttons, "on a phone, the buttons precede the change")
    browser.look(1200, 900)


def hostile_text(browser):
    unfold(browser)
    shows(browser, ".chart table", "Männer 0.8 0.8 0", "x%E2%80%AEy")
    for place in (
        "#summary .document",
        "#about-model dd:first-of-type > bdi",
        "#model-card",
        "#assessments .document",
        "#discussion .comment",
        ".metrics th",
        "#evaluations .document",
        "#decision .votes",
    ):
        shows(browser, place, MARKUP)
    shows(
        browser,
        "#model-card",
        "<script>window.planted=1</script>",
        "[a](javascript:window.planted=1)",
        "image, not loaded",
    )
    check(count(browser, "main :is(img, script, iframe, object, style, [onerror])") == 0, "markup became an element")
    links = browser.ask("[...document.querySelectorAll('main a')].map((one) => one.getAttribute('href'))")
    check([link for link in links if not link.startswith("#/")] == ["https://localhost/paper"], links)
    check(
        not set(browser.ask("document.body.outerHTML")) & set("\u202e\u2066"), "a bidirectional control is on the page"
    )
    check(not browser.ask("window.planted"), "a script ran")


def documents(browser, story):
    shows(browser, "[data-state=binary]", "not text (8 bytes)")
    shows(browser, "[data-state=large]", "too large to show (1.0 MB)")
    shows(browser, "[data-state=text]", "only the beginning of 100.0 kB", ">>>>")
    browser.ask(
        "URL.createObjectURL = (blob) => { window.saved = blob; return '#'; };"
        "HTMLAnchorElement.prototype.click = () => {};"
        "document.querySelector('[data-state=large] button').click()"
    )
    browser.wait(f"window.saved?.size === {(1 << 20) + 1}")
    story.stored("lost").unlink()
    story.stored("damaged").write_text("forged")
    reason = json.loads(
        good(
            "tally", "log", "--json", "--subject=model/scorer/version/2", "--type=approval.requested"
        ).out.splitlines()[0]
    )
    subject = "--subject=model/scorer/version/2"
    kept = story.stored("A first attempt.")
    story.tally(
        "author",
        f"erase request {subject} --target={reason['event']['event_hash']} --ground=consent-withdrawn --due=30d",
    )
    approvers = f"{story.key('approver')},{story.key('approver2')}"
    story.tally("author", f"erase execute {subject} --method=destroyed --with={approvers}")
    story.publish()
    check(not kept.exists(), "the erased document is still stored")
    with browser.spoilt("v1/documents/" + hashed("%PDF-1.7"), lambda body: body + b"forged"):
        visit(browser)
        unfold(browser)
    for state, text in (
        ("missing", "does not have"),
        ("damaged", "in the document store"),
        ("erased", "was erased"),
        ("altered", "console sent"),
    ):
        shows(browser, f"[data-state={state}]", text)
    check("forged" not in browser.ask("document.body.textContent"), "an altered document is shown")


def hashed(text):
    return hashlib.sha256(text.encode()).hexdigest()


def only_concern(concern):
    """Return a change that replaces the listed concerns, which must not remove those that follow from records."""

    def change(body):
        review = json.loads(body)
        for request in review["requests"]:
            request["concerns"] = [concern]
        return json.dumps(review).encode()

    return change


def lies(browser):
    def without(marker):
        return lambda body: b"\n".join(line for line in body.split(b"\n") if marker not in line)

    def replace(old, new):
        return lambda body: body.replace(old, new)

    def earlier(body):  # a record's time precedes those of its event
        return b"\n".join(line.replace(b'"time_ms":1', b'"time_ms":', 1) for line in body.split(b"\n"))

    def in_diffs(change):  # of the review, and of the query that repeats a contradicted diff
        return lambda body: change(body) if b'"changes"' in body else body

    visit(browser)
    shows(browser, "#review-status", "complete", "as of 20")
    facts = good("tally", "pending", "--json", "--version=scorer/2").json()["requests"][0]
    root, vote = facts["facts"]["manifest_root"].encode(), facts["approvals"][0]["event"].encode()
    for change, message in (
        (replace(b'"0.85"', b'"0.95"'), "reported 0.95"),
        (replace(b'"1200"', b'"9000"'), "reported 9000"),
        (replace(b'"missed"', b'"met"'), "meets the"),
    ):
        with browser.spoilt("api/review", change):
            visit(browser)
        shows(browser, ".review-concerns", message, "misses 2 thresholds", "auc is 0.85")
        shows(browser, "#review-status", "verification failed")
    invented = {"kind": "of_a_later_release", "severity": "danger", "text": "a new concern"}
    with browser.spoilt("api/review", only_concern(invented)):
        visit(browser)
    shows(browser, ".review-concerns .danger", "A new concern", "misses 2 thresholds")
    shows(browser, ".review-concerns .warning", "may be about another model", "Earlier decisions against")
    for route, change, message in (
        ("api/review", replace(root, b"0" * 64), "another artifact"),
        ("api/review", replace(vote, b"0" * 64), "an approval that no record has"),
        ("api/", in_diffs(replace(b"adapter_config.json", b"other.json")), "the changed file adapter_config.json"),
        ("api/fresh-log", replace(b'"value":{"value":1}', b'"value":{"value":2}'), "differs from the signed record"),
        (
            "api/fresh-log",
            replace(b'"type":"approval.rejected"', b'"type":"hold.placed"'),
            "signed record has approval.rejected",
        ),
        ("api/fresh-log", earlier, "reported time"),
        ("api/fresh-log", without(b"approval.rejected"), "missing from this list"),
    ):
        with browser.spoilt(route, change):
            visit(browser)
            shows(browser, "#review-status", "verification failed", message[1:])
            shows(browser, "#failure", "Verification failed in this browser")
        browser.ask("document.querySelector('#failure button').click()")
        check(count(browser, "#decision [data-action]") == 0, f"the buttons remain after the lie: {message}")


def never_ready(browser):
    """The request has all of its approvals but misses thresholds, so no page may say that only promotion remains."""
    (request,) = browser.ask("fetch('api/pending').then((response) => response.json())")["requests"]
    check(request["ready"] and any(request["policy_lacks"]), f"the request is in another state: {request}")
    for page, text in (
        ("", "Unmet requirement"),
        ("model/scorer", "Requirements not met"),
        ("model/scorer/version/2", "Requirements not met"),
        ("review/scorer/2/production", "The policy still needs"),
    ):
        browser.ask(f"location.hash = '#/{page}'")
        browser.wait("document.body.dataset.page === location.hash")
        browser.ask("document.getElementById('versions')?.scrollIntoView()")  # rows load when they are in view
        shows(browser, "main", text)
        shown = browser.ask("document.querySelector('main').innerText")
        for claim in "Ready to promote", "can be promoted", "Waiting for promotion", "needs nothing more":
            check(claim not in shown, f"the page '{page}' says '{claim}'")


def closed_requests(browser, story):
    story.request("A repetition keeps the request and its votes.")
    visit(browser)
    shows(browser, "#decision", "The policy still needs")
    check(count(browser, "#decision [data-action]") > 0, "a repeated request has no buttons")
    browser.ask("loaded('sign/identity.js').then(({ remember }) => remember('approver'))")
    visit(browser, "scorer/1/production")
    shows(browser, "#decision", "was approved for production, and promoted by deployer", "Withdraw my vote")
    shows(browser, "#evaluations", "auc 0.9")
    visit(browser, "scorer/1/staging")
    shows(browser, "#decision", "Nobody has requested approval of this version for staging")
    for path in "scorer/9/production", "scorer/%3Cb%3E":
        visit(browser, path)
        shows(browser, "main h1", "This version is not registered")
    story.tally("approver2", "reject --version=scorer/2 --cause=quality")
    visit(browser)
    shows(browser, "#decision", "was rejected by Model risk officer (approver2)", "with the cause quality")
    shows(browser, "#evaluations", "auc 0.85 0.9")
    story.request("Again.")
    story.request("And again.")
    story.tally("author", "withdraw --version=scorer/2 --environment=production")
    visit(browser)
    shows(browser, "#decision", "was withdrawn by author")
    check(count(browser, "[data-action]:not([data-action=request])") == 0, "a withdrawn request has buttons")
    ask = ["tally", "request", "--version=scorer/2", "--environment=production", "--key=" + story.key("author")]
    # On a busy machine, a request can expire before it is recorded.
    check(any(run(*ask, "--ack=committed", f"--expires={2**n}s").status == 0 for n in range(6)), "no request")
    while not good("tally", "pending", "--json", "--version=scorer/2").json()["stuck"]:
        browser.receive(0.3)
    visit(browser)
    shows(browser, "#decision", "The request expired on")


def shared_artifact(browser, story):
    """A version has the results of another version with the same artifact."""
    story.tally("author", "register --model=scorer --version=3 --base=tiny --trained-on=old v1")
    story.tally("author", "request --version=scorer/3 --environment=production")
    story.publish()
    visit(browser, "scorer/3/production")
    shows(browser, "#review-status", "complete")
    shows(browser, "#evaluations", "rate between groups 0.05 0.05 0 gap at most 0.05 Met")
    shows(browser, "#diff", "This is the same artifact as scorer 1.")


def results_of_others(browser, story):
    """A result of a copy is named as such, and one that does not count does not replace the one that does."""
    shutil.copytree(story.folder / "v1", story.folder / "copy")
    story.write("copy/README.md", "Another card.")
    story.tally("author", "register --model=scorer --version=4 --base=tiny --trained-on=old copy")
    evaluate = "evaluate --version=scorer/4 --category=quality --suite=s --tests=tiny --result="
    story.tally("evaluator", evaluate + "inconclusive --metrics=auc=0.99")
    story.tally("author", "request --version=scorer/4 --environment=production")
    story.publish()
    visit(browser, "scorer/4/production")
    shows(browser, "#review-status", "complete")
    shows(browser, "#evaluations", "a copy with the same behaviour", "because it is inconclusive", "at least 0.8 Met")
    story.tally("evaluator", evaluate + "measured --metrics=auc=0.5")
    story.tally("author", "request --version=scorer/4 --environment=production")
    story.publish()
    visit(browser, "scorer/4/production")
    shows(browser, ".review-concerns", "This version failed s")
    shows(browser, "#other-results", "Inconclusive with auc 0.99", "Failed with auc 0.5")
    shows(browser, "#discussion", "recorded a result of s that counts as failed")


def diff(browser, story, url):
    console_diff.under_node(story, url, console_diff.register(story))
    console_diff.in_browser(browser)
    story.tally("author", "request --version=scorer/6 --environment=production")
    story.publish()
    [texts] = [path for path in story.store.rglob("*") if path.is_file() and b"Always give" in path.read_bytes()]
    texts.write_text("forged")
    visit(browser, "scorer/6/production")
    shows(browser, "#diff", "Cannot show this file of version 6: the stored copy does not match")
    shows(browser, ".review-concerns", "This page cannot show what changes in")
    shows(browser, "#review-status", "complete")


def unfilled_card(browser, story):
    shutil.copytree(story.folder / "v1", story.folder / "unfilled")
    story.write("unfilled/README.md", "# Model Card for Model ID\n\n" + "[More Information Needed]\n\n" * 3)
    story.tally("author", "register --model=scorer --version=7 --base=tiny --trained-on=old unfilled")
    story.tally("author", "request --version=scorer/7 --environment=production")
    story.publish()
    visit(browser, "scorer/7/production")
    shows(browser, "#model-card summary", "a template with unfilled sections")
    shows(browser, "#diff", "Same weights")


def prompts_only(browser, story):
    """The files of the version on which the prompts run stay in use."""
    story.write("prompts/system_prompt.txt", "Be brief.\n")
    story.tally("author", "register --model=scorer --version=8 --prompts-for=scorer/1 prompts")
    story.tally("author", "register --model=scorer --version=20 --prompts-for=scorer/2 prompts")
    story.write("prompts/system_prompt.txt", "Be kind.\n")
    story.tally("author", "register --model=scorer --version=21 --prompts-for=scorer/1 prompts")
    story.publish()
    for pair, *texts in (
        ("1/8", "1 added, 3 inherited from version 1", "Be brief."),
        ("8/2", "Different weights", "Be brief.", "run on different artifacts"),
        ("8/21", "Be kind."),
        ("8/20", "scorer 2 replaces scorer 1", "The prompts themselves do not differ", "Changes in what it runs on"),
        ("2/8", "scorer 1 replaces scorer 2", "Be brief.", "Changes in what it runs on"),
        ("8/1", "1 removed"),
    ):
        browser.ask(f"location.hash = '#/compare/scorer/{pair}'")
        shows(browser, "#diff", *texts)
        browser.wait(console_diff.VERIFIED)


def hosted(browser, story):
    story.tally("author", "register --model=scorer --version=10 --base=tiny --hosted=openai:ft:m:a_b::c")
    story.publish()
    for pair, text in ("1/10", "the provider's word"), ("10/1", "New weights"):
        browser.ask(f"location.hash = '#/compare/scorer/{pair}'")
        shows(browser, "#diff", text, "openai:ft:m:a_b::c")
        browser.wait(console_diff.VERIFIED)


def arithmetic(browser):
    """The browser's decimals agree with Python's."""
    draw = random.Random(1)
    pairs = [
        [
            f"{draw.randint(-(10 ** draw.randint(0, 18)), 10 ** draw.randint(0, 18))}e{draw.randint(-25, 8)}"
            for _ in "ab"
        ]
        for _ in range(500)
    ]
    found = browser.ask(
        f"loaded('ui/decimals.js').then((d) => {json.dumps(pairs)}"
        ".map((two) => [d.subtract(...two), d.compare(...two)]))"
    )
    with localcontext() as context:
        context.prec = 100
        for (a, b), (difference, order) in zip(pairs, found, strict=True):
            check(
                (Decimal(difference), order) == (Decimal(a) - Decimal(b), Decimal(a).compare(Decimal(b))),
                f"{a} - {b} = {difference}",
            )
    check(
        browser.ask("loaded('ui/decimals.js').then((d) => d.compare('-1e2000000000', '0.5'))") == -1,
        "a huge exponent",
    )


def short_names(browser):
    """A threshold for acc finds acc,none in either version, so the node's baseline is no lie."""

    def rows(name, value):
        metric = {"name": name, "value": {"value": value}}
        payload = {"category": "CATEGORY_QUALITY", "suite": "s", "suite_digest": "00", "metrics": [metric]}
        return [{"allowed": True, "type": "evaluation.recorded", "judged": {"deciding": True}, "payload": payload}]

    for own, other, told in (
        ("acc", "acc,none", {"name": "acc", "value": "8", "outcome": "met"}),
        ("acc,none", "acc", {"name": "acc,none", "value": "8", "outcome": "met"}),
        ("f1", "acc,none", {"name": "acc", "outcome": "lacking"}),
    ):
        limit = {"category": "quality", "suite": "s", "threshold": "max_drop", "limit": "1", "value_in_use": "9"}
        arguments = json.dumps([rows(own, 8), rows(other, 9), [limit | told]])
        script = f"loaded('pages/evaluations.js').then((e) => e.evaluationsOf(...{arguments}))"
        found = browser.ask(script)[0]["metrics"][0]
        check("fault" not in found and found["value_in_use"] == "9", f"{own} against {other}: {found}")


def withheld(browser, story, address):
    """$TALLY_DOCUMENTS alone publishes nothing, and a store is not served to anonymous readers of other machines."""
    with console(address, f"http://{address}/"):
        browser.call("Page.navigate", url=f"http://{address}/#/review/scorer/2/production")
        shows(browser, "#model-card", "This console shows no documents")
        check("Model risk officer" not in browser.ask("document.body.textContent"), "a name is shown")
        try:
            urllib.request.urlopen(f"http://{address}/v1/documents/{hashed('%PDF-1.7')}", timeout=30).close()
            check(False, "a document is served without --documents")
        except urllib.error.HTTPError as error:
            check(error.code == 404, error)
    done = run(
        "tally", "console", f"--listen={address}", f"--documents={story.store}", "--public-url=https://localhost/"
    )
    check(done.status == 1 and "add --links-by" in done.text, done.text)


def main():
    if not CHROMIUM:
        print("skipped: Chromium is not installed")
        sys.exit(77)
    address = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9:7700"
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as policy:
        policy.write(Path(SOURCE, "tools/policies/small.yaml").read_text() + RULES)
        policy.flush()
        with (
            Cluster(nodes=1, options=[f"--policy={policy.name}", "--people=" + PEOPLE]) as cluster,
            Browser() as browser,
        ):
            story = Story(cluster)
            cluster.wait()
            with console(address, f"http://{address}/", f"--documents={story.store}"):
                browser.look(1200, 900)
                browser.call("Page.navigate", url=f"http://{address}/#/review/scorer/2/production")
                shows(browser, "#review-status", "unverified")
                browser.click("#use-local")
                never_ready(browser)
                shows(browser, "#review-status", "complete")
                content(browser)
                hostile_text(browser)
                documents(browser, story)
                lies(browser)
                shared_artifact(browser, story)
                closed_requests(browser, story)
                results_of_others(browser, story)
                diff(browser, story, f"http://{address}/")
                unfilled_card(browser, story)
                prompts_only(browser, story)
                hosted(browser, story)
                arithmetic(browser)
                short_names(browser)
                console_markdown.check_in(browser)
                ed25519_vectors.check_in(browser)
            withheld(browser, story, address.replace(":7700", ":7701"))
            strays = [
                url for url in browser.requests if "planted" in url or not url.startswith(f"http://{address[:-1]}")
            ]
            check(not strays, f"the page requested {strays}")


main()
