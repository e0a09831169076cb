#!/usr/bin/env python3
"""Goal: no severity and no offered action in the console depends on the wording of a sentence.

Method: the same history is recorded twice, with the normal programs and with those that scramble their sentences
(tests/support/scramble). Chromium visits the same pages and dialogs of both consoles, and their outlines must be equal.
"""

import contextlib
import json
import os
import random
import re
import shutil
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import CHROMIUM, Browser
from runner.console import console
from runner.http_api import sandbox
from runner.passkeys import Authenticator, enrol, localhost
from runner.person import Person
from runner.serving_story import record, serve_version
from support import BIN, check, until

URL = "http://localhost:7700/"
SCRAMBLED = re.compile("~[b-t]{20}~")
PRODUCTION = "--environment=production"
# Counts the requests that have no response yet.
COUNTER = """{
    const send = fetch;
    window.unanswered = 0;
    window.fetch = (...request) => (unanswered++, send(...request).finally(() => unanswered--));
}"""
LOADING = "unanswered > 0 || document.querySelector('[aria-busy], main .loading, .mark.checking')"
# Each coloured part, control and heading, with the words that the console itself has chosen for it.
OUTLINE = """[...document.querySelectorAll(
    '.callout, .badge, .checklist li, .warnings li, .no, [data-action], [data-withheld], .choices button, ' +
    'h2, h3, h4, .mark.bad, .items .quiet, .state .note')]
  .filter((one) => (document.querySelector('dialog') ?? document.querySelector('main')).contains(one))
  .map((one) => {
    const worded = one.matches('.callout') ? one.querySelector('.callout-title')
        : one.matches('li') ? one.querySelector('b') : one.matches('.no, .note:not([data-withheld])') ? null : one;
    const words = one.matches('.quiet') ? one.textContent.split(' ')[0] : worded?.textContent;
    return [one.className, one.dataset.action, words].filter(Boolean).join(' | ');
  })"""


def register(number: int, inputs: str = "") -> None:
    folder = f"v{number}"
    shutil.copytree("adapter", folder)
    weights = next(Path(folder).glob("*.safetensors"))
    weights.write_bytes(weights.read_bytes()[:-4] + bytes([0, number, 0, 60]))
    record(f"register --key=alice --model=scorer --version={number} --base=base/tiny-llama {inputs} {folder}")


def make_history() -> None:
    """Version 1 serves with an incident, and 2 in quarantine. 3 waits with warnings, 4 is stopped, and 5 is new."""
    Path("loans").mkdir()
    Path("loans/rows.csv").write_text("1,2\n", encoding="utf-8")
    record("dataset register --key=alice --dataset=loans --licence=MIT loans")
    serve_version(1, "north", inputs="--trained-on=loans")
    serve_version(2, "south")
    record("quarantine --key=bob --version=scorer/2 --cause=safety")
    record("incident open --key=alice --incident=leak --severity=low --kind=harm --about=dataset/loans")
    register(3, "--trained-on=loans")
    for result in "failed", "passed":
        record(f"evaluate --key=alice scorer/3 --category=quality --suite=s --tests=policy.yaml --result={result}")
    register(4)
    register(5)
    for number in 3, 4:
        record(f"request --key=alice --version=scorer/{number} {PRODUCTION}")
    record("ask --key=carol --version=scorer/3 --comment=Consent?")
    record("quarantine --key=bob --version=scorer/4 --cause=safety")


@contextlib.contextmanager
def world(programs: str) -> Iterator[Person]:
    """Start a ledger, its console and a browser. `officer` is an approver, and `guest` has no role."""
    os.environ["PATH"] = programs + os.pathsep + os.environ["PATH"]
    host = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9"
    with (
        sandbox(),
        console(f"{host}:7700", f"http://{host}:7700/", "--documents=" + os.environ["TALLY_DOCUMENTS"]),
        Browser(localhost(host)) as browser,
    ):
        Authenticator(browser)
        person = Person(browser, None)
        browser.look(1200, 8000)  # parts of a page are loaded only once they are in view
        browser.call("Page.addScriptToEvaluateOnNewDocument", source=COUNTER)
        for name in "guest", "officer":
            record(f"principal register --key=alice --with=bob --principal={name} --kind=human")
            enrol(browser, URL, name, ["alice", "bob"], f"{name}.pub")
        record("role grant --key=alice --with=bob --principal=officer --role=approver")
        make_history()
        person.load(URL, "#trust-box *")
        browser.choose("trust", os.environ["TALLY_TRUST"])
        browser.wait("document.getElementById('marks')")
        yield person


def outline(person: Person) -> list[str]:
    person.browser.wait(f"!({LOADING})")
    return list(person.browser.ask(OUTLINE))


def compare(people: list[Person], name: str, go: Callable[[Person], None], *expected: str) -> None:
    """Both outlines must become equal, and must have lines that match these regular expressions."""
    outlines: list[list[str]] = []

    def agree() -> bool:
        outlines[:] = [outline(person) for person in people]
        has_all = all(any(re.search(pattern, line) for line in outlines[0]) for pattern in expected)
        return has_all and outlines[0] == outlines[1]

    for person in people:
        go(person)
    try:
        until(agree, f"{name} has the same outline with scrambled sentences, and has {expected}", 30)
    except SystemExit:
        print(json.dumps(outlines, indent=1))
        raise


def page(principal: str, address: str) -> Callable[[Person], None]:
    def go(person: Person) -> None:
        person.browser.ask(f"loaded('sign/identity.js').then(({{remember}}) => remember('{principal}'))")
        person.visit(address, "main h1")

    return go


def version(number: int) -> str:
    return f"subject/model%2Fscorer%2Fversion%2F{number}"


def vote(person: Person) -> None:
    page("officer", "review/scorer/3/production")(person)
    person.click("[data-action=approve]")
    person.step("confirm")


def quarantine(number: int) -> Callable[[Person], None]:
    def go(person: Person) -> None:
        page("officer", version(number))(person)
        person.click("[data-action=quarantine]")
        person.step("form")
        person.select("#cause", "safety")
        person.click("#continue")
        person.step("confirm")

    return go


def pages(people: list[Person]) -> None:
    for principal, address, *expected in (
        ("officer", "", "badge danger.*Must not run", "quiet . Since", "badge warning.*Incident"),
        ("officer", "model/scorer", "badge warning.*open incident", "Waiting for 1 vote"),
        ("officer", "subject/incident%2Fleak", "badge warning.*open incident"),
        ("officer", "subject/endpoint%2Fnorth", "callout.*incident"),
        ("officer", version(5), "badge neutral.*Not approved", "quarantine"),
        ("officer", "review/scorer/3/production", "1 incident is open", "passed after misses", "1 more vote"),
        ("officer", "review/scorer/4/production", "^no$", "Earlier decisions"),
        ("guest", "review/scorer/3/production", "withheld . Approve: only for people who have the approver"),
        ("guest", version(1), "withheld . Quarantine: only for people who have the approver"),
    ):
        compare(people, f"#/{address} for {principal}", page(principal, address), *expected)


def dialogs(people: list[Person]) -> None:
    compare(people, "a vote", vote, "callout warning . A node reports", "1 question has no answer")
    plain, scrambled = (SCRAMBLED.search(person.browser.ask("document.body.textContent")) for person in people)
    check(scrambled and not plain, "the second console, and only that, must show scrambled sentences")
    compare(people, "a stop of what serves", quarantine(1), "callout danger . .*must not run")
    compare(people, "a stop of a request", quarantine(3), "callout (info|warning) . Effects on versions")


def main() -> None:
    if CHROMIUM is None:
        print("skipped: there is no Chromium")
        sys.exit(77)
    with world(BIN) as plain, world(os.path.join(BIN, "..", "scrambled", "bin")) as scrambled:
        pages([plain, scrambled])
        dialogs([plain, scrambled])


main()
