#!/usr/bin/env python3
"""Goal: the console tells an ordinary past from a stop, lists only real tasks, and names every event for its readers.

Method: each version of one model ends in another way, and Chromium reads the pages and the dialog of a stop.
"""

import json
import os
import random
import re
import shutil
import sys
from datetime import UTC, datetime
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import CHROMIUM, Browser
from runner.console import console
from runner.http_api import sandbox
from runner.passkeys import Authenticator, enrol, localhost
from runner.person import Person
from runner.serving_story import record
from support import SOURCE, check, good

URL = "http://localhost:7700/"
PRODUCTION = "--environment=production"
SETTLED = "!document.querySelector('[aria-busy], main .loading, main progress')"
RED = "main .callout.danger, main .badge.danger"


def records(subject):
    return [json.loads(line) for line in good("tally", "log", "--json", f"--subject={subject}").out.splitlines()]


def register(name, weights=None, model="scorer"):
    folder = f"v{name}"
    shutil.copytree(f"v{weights}" if weights else "adapter", folder)
    if weights:
        Path(folder, "NOTICE").write_text("A copy.\n", encoding="utf-8")
    else:
        file = next(Path(folder).glob("*.safetensors"))
        file.write_bytes(file.read_bytes()[:-4] + bytes([0, len(list(Path().glob("v*"))), 0, 60]))
    record(f"register --key=alice --model={model} --version={name} --base=base/tiny-llama {folder}")


def approve(name, voter="bob", weights=None):
    register(name, weights)
    for command in "request --key=alice", f"approve --key={voter}", "promote --key=carol":
        record(f"{command} scorer/{name} {PRODUCTION}")


def deploy(name):
    record(f"deploy start --key=carol --endpoint=north --version=scorer/{name}")
    record(f"deploy activate --key=carol --endpoint=north --root=v{name}")


def make_history():
    """A version's name says what became of it."""
    record(f"endpoint register --kind=online --key=alice --endpoint=north {PRODUCTION}")
    for name in "replaced", "live", "unsafe", "withdrawn", "spare", "urgent":
        approve(name)
    approve("twin", weights="live")  # a stop of those weights reaches it
    for name in "late", "retested", "rejected":
        approve(name)
    approve("gated")
    deploy("gated")
    report = "observe --key=carol --endpoint=north --root=vgated --method=files --replica=pod"
    record(report)
    record("retire --key=alice scorer/gated --cause=age")
    record(f"{report} --stopped")
    deploy("late")
    record("retire --key=alice scorer/late --cause=replaced")
    deploy("retested")
    record("role grant --key=alice --with=bob --principal=carol --role=evaluator")
    test = "scorer/retested --category=quality --suite=s --tests=vlate/adapter_config.json --tool=x"
    record(f"evaluate --key=carol {test} --result=failed")
    record(f"evaluate --key=carol {test} --result=passed")
    record(f"request --key=alice scorer/rejected {PRODUCTION}")
    record(f"reject --key=bob scorer/rejected {PRODUCTION} --cause=evidence")
    record("override --key=bob --with=carol --subject=model/scorer/version/rejected --file=vlate/adapter_config.json")
    deploy("replaced")
    deploy("live")
    record(f"withdraw --key=bob scorer/withdrawn --approval {PRODUCTION}")
    record("incident open --key=carol --incident=night --severity=high --kind=outage")
    emergency = "--actions=quarantine --expires=1h --uses-max=1 --review-due=1d"
    record(f"breakglass open --key=carol --incident=night {PRODUCTION} {emergency}")
    record("quarantine --key=carol scorer/urgent --cause=safety --emergency=night")
    for name in "new", "abandoned":
        register(name)
        record(f"request --key=alice scorer/{name} {PRODUCTION}")
    good("tally", "keygen", "dave", "--out=dave")
    record("principal register --key=alice --with=bob --principal=dave --kind=human")
    record("key enrol --key=alice --with=bob --principal=dave --public-key=dave.pub")
    record("role grant --key=alice --with=bob --principal=dave --role=approver")
    approve("forged", "dave")
    vote = records("model/scorer/version/forged")[-2]["index"]
    ends = {"replaced": "replaced", "unsafe": "safety", "withdrawn": "age", "forged": "replaced", "abandoned": "age"}
    ends |= {"retested": "replaced", "rejected": "age"}
    for name, cause in ends.items():
        record(f"retire --key=alice scorer/{name} --cause={cause}")
    record(f"key revoke --key=alice --with=bob --principal=dave --public-key=dave.pub --compromised-since={vote}")


def texts(person, selector):
    return person.browser.ask(f"[...document.querySelectorAll({json.dumps(selector)})].map((one) => one.textContent)")


def visit(person, page, *expected):
    person.visit(page, "main h1")
    person.browser.wait(SETTLED)
    person.browser.shows(*expected, within="main")


def ordinary_end(person):
    visit(person, "model/scorer/version/replaced", "Replaced by scorer live", "Retired for replacement")
    first = ["Was it recorded and approved?", "Where did it serve?", "May it run now?"]
    check(texts(person, "main h2")[:3] == first, f"the page begins with {texts(person, 'main h2')}")
    person.browser.shows("It was approved for production on", "Now it may not run anywhere.", within="#approved")
    facts = texts(person, "#approved dd:not(:has(.note:not(.when))), #approved dd > bdi")
    check(facts == ["Bob (bob)", "one approver, not an author", "Carol (carol)"], f"the approval has {facts}")
    check(not texts(person, RED + ", main .badge.success"), "an ordinary end is red, or a past approval is green")
    visit(person, "model/scorer/version/live", "Now it may run only in production.")
    visit(person, "model/scorer/version/new", "It has not been approved.", "Waiting for 1 vote")
    check(not texts(person, RED), "a version that waits for votes is red")


def other_ends(person):
    for name, title, label in (
        ("unsafe", "Retired for safety", "Retired for safety"),
        ("withdrawn", "Approval withdrawn", "Retired for age \u00b7 approval withdrawn"),
        ("forged", "An approval rests on a compromised key", "Retired for replacement \u00b7 key compromised"),
        ("urgent", "An emergency was cited to stop this version", "Quarantined"),
    ):
        visit(person, f"model/scorer/version/{name}", title, "Now it may not run anywhere.")
        check(title in texts(person, ".callout.danger .callout-title"), f"the end of {name} is not red")
        person.browser.shows(label, within="#states [data-environment=production] .badge.danger")
    visit(person, "model/scorer/version/forged")
    person.browser.shows("This approval rests on a compromised key.", within="#approved .no")
    visit(person, "model/scorer")
    person.browser.shows("Retired for replacement", within="#versions tr:has(th a[href$='/replaced']) .badge.neutral")
    person.browser.shows("key compromised", within="#versions tr:has(th a[href$='/forged']) .badge.danger")
    person.browser.call("Network.setBlockedURLs", urls=["*/api/version-stops*"])
    visit(person, "model/scorer/version/forged", "The stops of this version could not be read")
    check(not texts(person, "#states .badge.neutral"), "a retirement is ordinary although its stops are unknown")
    person.browser.call("Network.setBlockedURLs", urls=[])


def past_exceptions(person):
    """The page has the exceptions of the version's pack, even if they have ended."""
    for name, words in (
        ("gated", "the control worked within a minute"),
        ("rejected", "A finding against scorer rejected was overridden"),
        ("retested", "It failed a test after an approval"),
        ("rejected", "A request for its approval was rejected"),
    ):
        visit(person, f"model/scorer/version/{name}")
        check(any(words in text for text in texts(person, "main .callout.warning")), f"{name} lacks '{words}'")
    visit(person, "model/scorer/version/late")
    person.browser.shows("It was still in service at north after its retirement", within="main .callout.danger")


def archived_model(person):
    record("model create --key=alice --model=old --owner=alice --risk-tier=low")
    register("old", model="old")
    for command in "request --key=alice", "approve --key=bob", "promote --key=carol":
        record(f"{command} old/old {PRODUCTION}")
    record("retire --key=alice old/old --cause=age")
    record("model archive --key=alice old --cause=unused")
    visit(person, "model/old/version/old", "Retired for age")
    check(not texts(person, RED), "archiving a model turns an ordinary retirement red")


def stop_dialog(person):
    def confirm():
        visit(person, "model/scorer/version/live")
        person.click("[data-action=quarantine]")
        person.step("form")
        person.select("#cause", "safety")
        person.click("#continue")
        person.step("confirm")

    confirm()
    person.browser.shows("These versions of scorer may still run afterwards", within="dialog")
    kept = texts(person, ".other-versions li")
    check(kept == ["scorer spare in production, not serving"], f"the versions that keep their yes are {kept}")
    person.browser.call("Network.setBlockedURLs", urls=["*/v1/inventory*"])
    confirm()
    person.browser.shows("It is not known which other versions of scorer may run", "Sign with passkey", within="dialog")
    person.browser.call("Network.setBlockedURLs", urls=[])


def tasks(person):
    begun = datetime.fromtimestamp(records("model/scorer")[0]["time_ms"] / 1000, UTC).isoformat()

    def with_stuck(body):
        inbox = json.loads(body)
        (request,) = inbox["requests"]
        request |= {"again": True, "why": "the request expired", "time": datetime.now(UTC).isoformat()}
        given_up = request | {"version": "model/scorer/version/old", "expires": "2020-01-01T00:00:00Z"}
        ancient = request | {"version": "model/scorer/version/ancient", "time": "2020-01-01T00:00:00Z"}
        # Newer versions were approved after the first version was requested, but only for production.
        first = request | {"version": "model/scorer/version/replaced", "time": begun}
        inbox["stuck"] += [request, given_up, ancient, first, first | {"environment": "staging"}]
        return json.dumps(inbox).encode()

    def with_expiry(body):
        deadline = {"what": "approval", "subject": "model/scorer/version/live", "environment": "production"}
        return json.dumps({"deadlines": [deadline | {"due_ms": json.loads(body)["deadlines"][0]["due_ms"]}]}).encode()

    stuck = good("tally", "pending", "--all", "--json").json()["stuck"]
    check([one["version"] for one in stuck] == ["model/scorer/version/abandoned"], f"the stuck requests are {stuck}")
    visit(person, "", "Emergency review is due: night")
    check(not texts(person, "#stuck, #tasks"), "the overview repeats a task, or lists a retired version's request")
    with person.browser.spoilt("/api/inbox", with_stuck):
        visit(person, "", "Requests that must be made again")
    listed = texts(person, "#stuck h3")
    check(listed == ["scorer new for production", "scorer replaced for staging"], f"the tasks are {listed}")
    check(not texts(person, "#stuck .command"), "a request needs the command line")
    with person.browser.spoilt("/api/deadlines", with_expiry):
        visit(person, "", "Approval expires: scorer live")
    person.click("#deadlines [data-action=renew]")
    person.step("form", "Renew the approval of scorer live for production")
    record("quarantine --key=bob scorer/live --cause=safety")
    visit(person, "", "Quarantined: scorer live at north", "Review the quarantine")
    visit(person, "inventory/name=scorer", "Open the version")


def wrong_clock(person):
    """The browser's clock does not make a deadline overdue."""
    person.browser.ask("window.realNow = Date.now; Date.now = () => realNow() + 10 * 86400000")
    visit(person, "", "Emergency review is due: night")
    check(not texts(person, "#deadlines .badge.danger"), "the browser's clock decides what is overdue")
    person.browser.ask("Date.now = realNow")


def event_names(person):
    schema = Path(SOURCE, "proto/event.proto").read_text(encoding="utf-8")
    payloads = re.findall(r"(\w+) = \d+", schema.partition("oneof payload {")[2].partition("}")[0])
    unnamed = person.browser.ask(f"""Promise.all([loaded('ui/event-names.js'), loaded('ui/proof.js')]).then(
        ([{{hasEventName}}, {{typeOf}}]) =>
            {json.dumps(payloads)}.filter((chosen) => !hasEventName(typeOf({{chosen}}))))""")
    check(payloads and not unnamed, f"these types of events have no name: {unnamed}")
    visit(person, "ledger", "Vote to approve", "Approval (promotion)", "Emergency opened")
    check(not re.search("(?i)breakglass|transitioned|approval granted", texts(person, "main")[0]), "a type is a name")
    promotion = records("model/scorer/version/spare")[-1]["index"]
    visit(person, f"record/{promotion}", "Approval (promotion) stage.transitioned")


def main():
    if CHROMIUM is None:
        print("skipped: there is no Chromium")
        sys.exit(77)
    host = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9"
    with (
        sandbox(),
        console(f"{host}:7700", f"http://{host}:7700/", "--documents=" + os.environ["TALLY_DOCUMENTS"]),
        Browser(localhost(host)) as browser,
    ):
        Authenticator(browser)
        person = Person(browser, None)
        browser.look(1200, 8000)  # parts of a page are loaded only once they are in view
        record("principal register --key=alice --with=bob --principal=officer --kind=human")
        enrol(browser, URL, "officer", ["alice", "bob"], "officer.pub")
        for role in "approver", "author":
            record(f"role grant --key=alice --with=bob --principal=officer --role={role}")
        make_history()
        person.load(URL, "#trust-box *")
        browser.choose("trust", os.environ["TALLY_TRUST"])
        browser.wait("document.getElementById('marks')")
        browser.ask("loaded('sign/identity.js').then(({remember}) => remember('officer'))")
        for part in ordinary_end, other_ends, past_exceptions, event_names, stop_dialog, tasks, wrong_clock:
            part(person)
        archived_model(person)


main()
