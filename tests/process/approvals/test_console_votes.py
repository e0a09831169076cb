#!/usr/bin/env python3
"""Tests what a voter sees in Chromium: the change first, fresh warnings, and only buttons that she may use.

test_console_votes.py [FOLDER]: keep pictures there"""

import os
import random
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import CHROMIUM, Browser
from runner.console import console
from runner.http_api import sandbox
from runner.passkeys import Authenticator, enrol, localhost
from runner.person import Person
from runner.serving_story import record
from support import check

HOST = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9"
URL = "http://localhost:7700/"
REVIEW, VERSION = "review/scorer/1/production", "subject/model%2Fscorer%2Fversion%2F1"
ROLE = "--key=alice --with=bob --principal=officer --role="
PERMIT = """
  - id: 3999
    permit: privacy_stops
    events: [dataset.quarantined]
    clauses:
      - actor_role: [deployer]
      - field: {name: cause, one_of: [privacy]}
"""
# Makes the requests whose address contains window.broken fail, and those with window.stalled hang.
FAULTS = """{
    const send = fetch;
    window.asked = [];
    window.fetch = (url, options) => asked.push(String(url)) && String(url).includes(window.stalled)
        ? new Promise(() => {})
        : String(url).includes(window.broken) ? Promise.resolve(new Response('busy', {status: 503}))
        : send(url, options);
}"""


def offers(person, page, buttons=(), withheld=()):
    """The page has these buttons, and notes in place of these commands."""
    person.visit(page, "h1")
    for command in withheld:
        person.wait(f"[data-withheld={command}]")
    for action in buttons:
        person.wait(f"[data-action={action}]")


def without_a_role(person):
    offers(person, REVIEW, withheld=("approve", "reject", "withdraw", "ask"))
    person.sees("#decision", "no-role", "Approve: only for people who have the approver")
    check(person.browser.ask("!document.querySelector('main form, #decision [data-action]')"), "a button is left")
    offers(person, "subject/dataset%2Floans", withheld=("dataset-withdraw", "incident-open"))
    offers(person, "subject/incident%2Fi", withheld=("incident-close",))
    offers(person, "subject/principal%2Fcarol", withheld=("principal-suspend",))
    offers(person, "subject/model%2Fscorer%2Fversion%2F2", withheld=("release",))
    offers(person, VERSION, withheld=("quarantine", "revoke", "assess", "incident-open"))
    person.sees("main", "version", "Quarantine: only for people who have the approver")
    with person.browser.spoilt("v1/drafts", lambda body: re.sub(rb'"effect": ?', b'"unknown":', body)):
        offers(person, VERSION, buttons=("quarantine",))  # the server could not fetch the rule that denies it
    for fault in "broken", "stalled":
        person.browser.ask(f"window.{fault} = 'v1/drafts'")
        offers(person, VERSION, buttons=("quarantine", "revoke"))
        person.browser.ask(f"delete window.{fault}")
    person.browser.ask("loaded('sign/identity.js').then(({remember}) => remember(''))")
    offers(person, REVIEW, buttons=("approve", "reject"))
    person.browser.ask("loaded('sign/identity.js').then(({remember}) => remember('officer'))")


def results_first(person):
    offers(person, REVIEW, buttons=("approve", "reject", "ask"))
    person.sees("#diff", "review", "adapter_config.json")
    check(not person.browser.ask("window.asked.some((url) => url.startsWith('api/diff'))"), "a second diff is computed")
    person.browser.click("#marks")
    person.browser.shows("States, warnings and lists are as the server reports them", within="#trust-box")
    person.browser.click("#marks")
    warning = person.browser.ask(r"""loaded('ui/state.js').then(({warningList}) => warningList(
        ['other_base', 'incident'].map((type) => ({type, text: '<i>a\u202eb'}))).textContent)""")
    check(warning.count("<i>a\ufffdb") == 2, f"a user's text can reorder a warning: {warning!r}")

    def top(selector):
        return person.browser.ask(f"document.querySelector('{selector}').getBoundingClientRect().top")

    for width in 390, 1200:
        person.browser.look(width, 900)
        check(top("#evaluations") < top("#summary") < top("#diff") < top("#about-model"), "the order of the cards")
        check(width > 390 or top("#diff") < top("[data-action=approve]"), "on a phone, the buttons come first")


def fresh_concerns(person):
    """The question and the incident follow the loading of the page."""
    record("ask --key=carol --version=scorer/1 --comment=Consent?")
    record("incident open --key=alice --incident=j --severity=high --kind=harm --about=model/scorer/version/1")
    texts = "1 question has no answer yet", "Consent?", "A node reports", "incident"
    person.click("[data-action=approve]")
    person.step("confirm", *texts)
    person.close()

    person.browser.ask("window.stalled = 'api/review'")
    person.click("[data-action=reject]")
    person.step("form")
    person.select("#cause", "safety")
    person.click("#continue")
    person.step("confirm", "The warnings and the open questions are unknown", "Sign with passkey")
    person.browser.ask("delete window.stalled")

    record("approve --key=bob --version=scorer/1")
    offers(person, REVIEW, withheld=("promote",))
    record(f"role grant {ROLE}deployer")
    offers(person, REVIEW, buttons=("promote",))
    person.click("[data-action=promote]")
    person.step("confirm", *texts)


def one_permit_is_enough(person):
    """She lacks the role of one rule, but another rule lets her stop the data for a cause that the form asks for."""
    offers(person, "subject/dataset%2Floans", withheld=("dataset-quarantine",))
    Path("wider.yaml").write_text(Path("policy.yaml").read_text(encoding="utf-8") + PERMIT, encoding="utf-8")
    record("policy publish --key=alice --with=bob --policy=sandbox --file=wider.yaml")
    offers(person, "subject/dataset%2Floans", buttons=("quarantine-data",), withheld=("dataset-withdraw",))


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
        browser.call("Page.addScriptToEvaluateOnNewDocument", source=FAULTS)
        record("principal register --key=alice --with=bob --principal=officer --kind=human")
        enrol(browser, URL, "officer", ["alice", "bob"], "officer.pub")
        Path("loans").mkdir()
        Path("loans/system.txt").write_text("Be brief.\n", encoding="utf-8")
        record("dataset register --key=alice --dataset=loans --licence=MIT loans")
        record("register --key=alice --model=scorer --version=1 --base=base/tiny-llama adapter")
        Path("loans/system.txt").write_text("Be kind.\n", encoding="utf-8")
        record("register --key=alice --model=scorer --version=2 --prompts-for=scorer/1 loans")
        record("quarantine --key=bob --version=scorer/2 --cause=safety")
        record("incident open --key=alice --incident=i --severity=low --kind=harm --about=dataset/loans")
        record("request --key=alice --version=scorer/1 --environment=production --reason=Better.")
        person.load(URL, "#trust-box *")
        browser.choose("trust", os.environ["TALLY_TRUST"])
        browser.wait("document.getElementById('marks')")
        browser.ask("loaded('sign/identity.js').then(({remember}) => remember('officer'))")
        without_a_role(person)
        record(f"role grant {ROLE}approver")
        offers(person, VERSION, buttons=("quarantine", "revoke"), withheld=("assess",))  # revoking needs two
        record("revoke --key=bob --with=carol --version=scorer/2 --cause=safety")
        offers(person, "subject/model%2Fscorer%2Fversion%2F2", buttons=("revoke",))  # others may reach further
        results_first(person)
        fresh_concerns(person)
        one_permit_is_enough(person)
        thrown = [text for text in browser.complaints if "Failed to load resource" not in text]
        check(not thrown, f"the browser complains: {thrown}")


main()
