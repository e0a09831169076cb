#!/usr/bin/env python3
"""Tests that a risk officer can do a week's work in Chromium, with only a passkey.

test_officer_week.py [FOLDER]: keep pictures of the dialogs there"""

import hashlib
import json
import os
import random
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import CHROMIUM, Browser
from runner.console import console
from runner.http_api import sandbox
from runner.passkeys import Authenticator, enrol, localhost
from runner.person import Person
from runner.serving_story import record
from support import check, good, run

HOST = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9"
URL = "http://localhost:7700/"
VERSION, DATA = "subject/model%2Fscorer%2Fversion%2F1", "subject/dataset%2Floans"
REVIEW = "review/scorer/1/production"
REPORT = b"The gap between the groups is within the limit.\n"


def newest(kind):
    lines = good("tally", "log", "--fresh", "--json", f"--type={kind}").out.splitlines()
    event = json.loads(lines[-1])["event"]["event"]
    check(event["actor"] == "principal/officer", event)
    return event[kind.replace(".", "_")]


def answer():
    return run("tally", "check", "--environment=production", "--json", "adapter").json()


def decide(person, page, action, *texts, second_signer=None, **form):
    """Press a button, fill in its form if it has one, read the statement and sign."""
    person.visit(page, f"[data-action={action}]")
    person.click(f"[data-action={action}]")
    if form:
        person.step("form")
        for name, value in form.items():
            if name == "report":
                person.browser.choose(name, value)
            elif name in {"reason", "incident", "records"}:
                person.type(f"#{name}", value)
            else:
                person.select("#" + name.replace("_", "-"), value)
        person.click("#continue")
    if second_signer:
        person.step("second-signer")
        person.select("#second-signer", second_signer)
        person.click("#continue")
    person.step("confirm", *texts, *(["cannot withdraw your signature"] if second_signer else []))
    person.click("#sign")
    if second_signer:
        person.step("pass-on")
        person.save("[data-action=save-pending]", "second.pending")
        good("tally", "sign", "--key=" + second_signer, "second.pending")
        person.open_file("second.pending")
        person.browser.shows(*texts, within="main")  # the second signer reads the same
        person.click("[data-action=submit]")
    person.step("allowed")


def assess_approve_and_promote(person):
    texts = "assess scorer 1 as medium risk, and as no substantial", "report.txt"
    decide(person, VERSION, "assess", *texts, tier="medium", modified="no", report="report.txt")
    check(newest("risk.assessed")["report_digest"] == hashlib.sha256(REPORT).hexdigest(), "another report is named")
    result = "--category=quality --report=sample-results/adapter.json --result=passed"
    record(f"evaluate --key=alice --version=scorer/1 {result}")
    record("request --key=alice --version=scorer/1 --environment=production")
    record("approve --key=bob --version=scorer/1")
    decide(person, REVIEW, "approve", "approve scorer 1 for production")
    check(not answer()["approved"], "the version may run before its promotion")
    decide(person, REVIEW, "promote", "You, officer, promote scorer 1 for production.", "2 votes")
    check(answer()["approved"], answer())


def handle_an_incident(person):
    texts = "open the incident 2026-17 about dataset/loans", 'severity "high"', "A complaint."
    form = {"incident": "2026-17", "severity": "high", "kind": "privacy", "reason": "A complaint."}
    decide(person, DATA, "open-incident", *texts, **form)
    check(newest("incident.opened")["kind"] == "INCIDENT_KIND_PRIVACY", "the incident has another kind")
    person.visit(DATA, "[data-action=open-incident]")
    person.sees("main", "used-by", "Used by", "scorer 1")
    decide(person, VERSION, "quarantine", "as part of the incident 2026-17", cause="safety", incident="2026-17")
    check(answer()["reason"] == "quarantined", answer())
    texts = "release scorer 1", "by officer on grounds of safety"
    decide(person, VERSION, "release", *texts, report="report.txt", second_signer="bob")
    check(answer()["reason"] != "quarantined", answer())
    page, text = "subject/incident%2F2026-17", 'close the incident 2026-17 with the resolution "rolled back"'
    decide(person, page, "close-incident", text, resolution="rolled back", report="report.txt")
    check(newest("incident.closed")["resolution"] == "INCIDENT_RESOLUTION_ROLLED_BACK", "another resolution")


def renew(person):
    texts = "request approval of scorer 1 for production", "An evaluation of scorer 1", "The yearly review."
    decide(person, VERSION, "renew", *texts, reason="The yearly review.")
    check("The yearly review." in good("tally", "pending").out, "the request lacks its reason")
    record("approve --key=bob --version=scorer/1")
    record("promote --key=carol --version=scorer/1 --environment=production")


def withdraw_the_data(person):
    text = "consent is withdrawn for part of the data set loans (3 data records)"
    decide(person, DATA, "withdraw-data", text, scope="Part", records="3")
    check(answer()["reason"] == "data_withdrawn", answer())


def approve_a_recipe(person):
    record("policy publish --key=alice --with=bob --policy=pipeline --delay=0s")
    record("principal register --key=alice --with=bob --principal=trainer --kind=service")
    record("principal update --key=alice --with=bob --principal=trainer --responsible=alice")
    Path("train").mkdir()
    Path("train/train.py").write_text("pass\n", encoding="utf-8")
    record("code register --key=alice --code=train train")
    suite = {"category": "quality", "suite": "holdout", "tests": "report.txt"}
    terms = {"models": ["scorer-*"], "environment": "production", "service": "trainer", "expires": "30d"}
    terms |= {"bases": ["tiny-llama"], "code": ["train"], "data": ["loans"]}
    terms["suites"] = [suite | {"metrics": [{"name": "auc", "at_least": 0.8}]}]
    Path("recipe.yaml").write_text(json.dumps(terms), encoding="utf-8")
    record("recipe propose --key=alice --recipe=nightly --file=recipe.yaml")
    decide(person, "subject/recipe%2Fnightly", "approve-recipe", "approve the recipe nightly", "must be at least 0.8")
    newest("recipe.approved")


def suspend_a_person(person):
    record("principal register --key=alice --with=bob --principal=leaver --kind=human")
    record("role grant --key=alice --with=bob --principal=officer --role=admin")
    text = "suspend leaver on grounds of departure"
    decide(person, "subject/principal%2Fleaver", "suspend", text, cause="departure")
    check(newest("principal.suspended")["cause"] == "SUSPENSION_CAUSE_DEPARTURE", "another cause")


def export_the_inventory(person):
    person.visit("inventory", "#download")
    person.browser.ask("[...document.querySelectorAll('button')].find((b) => b.textContent === 'Download CSV').click()")
    person.browser.shows("has started", within="#download")
    text = person.browser.ask("seen.saved.at(-1).arrayBuffer().then((csv) => new TextDecoder('utf-16le').decode(csv))")
    check(text.startswith("as_of_utc\tmodel\t") and "scorer" in text, "the inventory for Excel lacks the model")


def main():
    if CHROMIUM is None:
        print("skipped: there is no Chromium")
        sys.exit(77)
    pictures = str(Path(sys.argv[1]).resolve()) if len(sys.argv) > 1 else None
    with (
        sandbox(),
        console(f"{HOST}:7700", f"http://{HOST}:7700/", "--documents=" + os.environ["TALLY_DOCUMENTS"]),
        Browser(localhost(HOST)) as browser,
    ):
        Authenticator(browser)
        person = Person(browser, pictures)
        record("principal register --key=alice --with=bob --principal=officer --kind=human")
        enrol(browser, URL, "officer", ["alice", "bob"], "officer.pub")
        for role in "approver", "author", "deployer", "evaluator":
            record(f"role grant --key=alice --with=bob --principal=officer --role={role}")
        Path("report.txt").write_bytes(REPORT)
        Path("loans").mkdir()
        Path("loans/rows.csv").write_text("income,repaid\n1,1\n", encoding="utf-8")
        record("dataset register --key=alice --dataset=loans --licence=MIT loans")
        record("register --key=alice --model=scorer --version=1 --base=base/tiny-llama --trained-on=loans adapter")
        person.load(URL, "#trust-box *")
        browser.choose("trust", os.environ["TALLY_TRUST"])
        browser.wait("document.getElementById('marks')")
        assess_approve_and_promote(person)
        handle_an_incident(person)
        renew(person)
        approve_a_recipe(person)
        withdraw_the_data(person)
        suspend_a_person(person)
        export_the_inventory(person)
        thrown = [text for text in browser.complaints if "Failed to load resource" not in text]
        check(not thrown, f"the browser complains: {thrown}")


main()
