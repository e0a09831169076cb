#!/usr/bin/env python3
"""Tests that two people with passkeys take an incident from its opening to its closing in Chromium, without a shell.

It also tests the ids of incidents in commands, and that every subject's page shows its open incidents.

test_incident_page.py [FOLDER]: keep pictures of the pages there"""

import base64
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
from runner.serving_story import record, serve_version
from support import check, good, run

HOST = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9"
URL = "http://localhost:7700/"
PAGE = "subject/incident%2FINC-2026-0042"
DESCRIPTION = "Card numbers were found in the <b>export</b>."
SERVING = "[data-version='model/scorer/version/2']"
REPORTS = {name: f"The report about the {name}.\n" for name in ("cause", "weights", "data", "closure")}


def newest(kind):
    return json.loads(good("tally", "log", "--fresh", "--json", f"--type={kind}").out.splitlines()[-1])["event"]


def is_stored(text):
    name = hashlib.sha256(text.encode()).hexdigest()
    return any(name[2:] in path.name for path in Path(os.environ["TALLY_DOCUMENTS"]).rglob("*"))


def reason():
    return run("tally", "check", "--environment=production", "--json", "v2").json().get("reason")


def set_up():
    """Version 2 is live after version 1. It was trained on the data set loans, like version 0, which never served."""
    for name in "loans", "cards":
        Path(name).mkdir()
        Path(name, "rows.csv").write_text(f"{name},repaid\n1,1\n", encoding="utf-8")
        record(f"dataset register --key=alice --dataset={name} --licence=MIT {name}")
    record("dataset register --key=alice --dataset=copy --licence=MIT loans")
    record("register --key=alice --model=scorer --version=0 --base=tiny-llama --trained-on=loans adapter")
    serve_version(1, "north")
    serve_version(2, inputs="--trained-on=loans")
    record("deploy start --key=carol --endpoint=north --version=scorer/2")
    record("deploy activate --key=carol --endpoint=north --root=v2")
    for name, text in REPORTS.items():
        Path(name + ".txt").write_text(text, encoding="utf-8")


def become(person, principal):
    person.visit("cosign", "#pending-file")  # A dialog remembers its signer when it closes.
    person.browser.ask(f"localStorage.setItem('tally.me', '{principal}')")


def set_time(person, value):
    """Fill in when the incident occurred, and return whether the form accepts that."""
    return person.browser.ask(f"""[document.getElementById('occurred')].every((input) => {{
        input.value = '{value}';
        input.dispatchEvent(new Event('input'));
        return input.checkValidity();
    }})""")


def sign(person, button, *texts, second=False, **form):
    """Press a button of the open page, fill in its form, read the statement and sign."""
    person.click(button)
    person.step("form")
    for name, value in form.items():
        if name == "report":
            person.browser.choose(name, value + ".txt")
        elif name in {"reason", "incident"}:
            person.type("#" + name, value)
        elif name == "occurred":
            check(not set_time(person, "2999-01-01T00:00"), "a time in the future is accepted")
            check(set_time(person, value), "a time in the past is refused")
        else:
            person.select("#" + name, value)
    person.click("#continue")
    if second:
        person.step("second-signer")
        person.select("#second-signer", "second")
        person.click("#continue")
    person.step("confirm", *texts)
    check("report" not in form or not is_stored(REPORTS[form["report"]]), "a report is stored before it is signed")
    person.click("#sign")
    person.step("pass-on" if second else "allowed")


def act(person, button, *texts, **form):
    person.visit(PAGE, button)
    sign(person, button, *texts, **form)


def look(person, name):
    for form, width in (("wide", 1200), ("phone", 390)) if person.pictures else ():
        person.browser.look(width, 900)
        person.browser.picture(f"{person.pictures}/page-{name}-{form}.png")
    person.browser.look(1200, 900)


def open_and_contain(person):
    person.visit("subject/dataset%2Floans", "[data-action=open-incident]")
    form = {"incident": "INC-2026-0042", "severity": "high", "kind": "privacy", "reason": DESCRIPTION}
    person.browser.call("Emulation.setTimezoneOverride", timezoneId="Asia/Tokyo")
    texts = "open the incident inc-2026-0042", "occurred at 2024-03-01 12:30:00 UTC"
    sign(person, "[data-action=open-incident]", *texts, occurred="2024-03-01T12:30", **form)
    person.visit("incidents", "#incident-list .mark.proven")
    person.browser.shows("inc-2026-0042", "2024-03-01 12:30", within="#incident-list")
    person.visit(PAGE, "[data-version='model/scorer/version/0']")
    person.browser.shows(DESCRIPTION, within="#description")
    order = person.browser.ask("[...document.querySelectorAll('[data-version]')].map((row) => row.dataset.version)")
    check(order == ["model/scorer/version/2", "model/scorer/version/0"], f"the affected versions are {order}")
    look(person, "open")
    roles_decide_the_buttons(person)

    act(person, SERVING + " [data-action=quarantine]", "as part of the incident inc-2026-0042", cause="privacy")
    check(reason() == "quarantined", reason())
    act(person, "[data-action=roll-back]", "replaces scorer 2 with scorer 1", cause="safety", reason="Back to 1.")
    check(" scorer/1 " in good("tally", "status").out, "the rollback has not happened")
    act(person, "[data-action=quarantine-data]", "quarantine the data set loans", "inc-2026-0042", cause="privacy")
    act(person, "[data-action=update-incident]", 'the severity "low"', status="contained", severity="low")
    person.visit(PAGE, ".page-header a.mark.proven")
    person.wait("#data-sets td .mark.proven, #data-sets td .mark.checking")
    person.wait("td [data-action=quarantine-data]")  # a further quarantine can have another cause
    record("incident update --key=bob --incident=inc-2026-0042 --severity=serious --status=contained")  # unseen
    kept = '"contained" and the severity "serious"'
    sign(person, "[data-action=attach-report]", "attach a report", kept, report="cause")
    check(is_stored(REPORTS["cause"]), "the attached report is not stored")


def release(person, where, report, text):
    act(person, where + " [data-action=release]", text, second=True, report=report)
    become(person, "second")
    person.visit(PAGE, "#waiting a.primary")
    person.browser.shows(text, REPORTS[report].strip(), within="#waiting")
    look(person, "waiting")
    with person.browser.spoilt("/v1/documents", lambda body: body.replace(b"report", b"forged")):
        person.click("#waiting a.primary")
        person.browser.shows("This document was altered", within="#signed-report")
    person.visit(person.browser.ask("location.hash.slice(2)"), "[data-action=cosign]")
    person.browser.shows(REPORTS[report].strip(), within="#signed-report")
    check("Ask the first signer" not in person.browser.ask("document.body.innerText"), "she must ask for the report")
    look(person, "cosign")
    person.click("[data-action=cosign]")
    person.step("confirm", text)
    person.click("#sign")
    person.step("allowed")
    become(person, "first")


def roles_decide_the_buttons(person):
    become(person, "second")
    person.visit(PAGE, "[data-withheld=deploy-rollback]")
    person.wait("[data-action=update-incident]")
    check(not person.browser.ask("Boolean(document.querySelector('[data-action=roll-back]'))"), "a denied button")
    become(person, "first")


def close(person):
    act(person, "[data-action=close-incident]", "close the incident", resolution="rolled back", report="closure")
    person.visit(PAGE, "#timeline li")
    deeds = person.browser.ask("[...document.querySelectorAll('#timeline li b')].map((one) => one.textContent)")
    expected = "opened,quarantined,rolled back,quarantined,updated,updated,attached,released,released,closed"
    check(deeds == expected.split(","), f"the timeline is {deeds}")
    text = person.browser.ask("document.querySelector('main').innerText")
    check("does not name" not in text and "north from scorer 2 to scorer 1" in text, text)
    check(not person.browser.ask("document.querySelectorAll('main [data-action]').length"), "a button remains")
    look(person, "closed")
    person.visit("subject/dataset%2Floans", "[data-action=open-incident]")
    check(not person.browser.ask("Boolean(document.getElementById('open-incidents'))"), "a closed incident is shown")


def every_subject_shows_its_incidents(person):
    record("code register --key=alice --code=train cards")
    subjects = "base/tiny-llama code/train dataset/loans endpoint/north environment/production principal/bob"
    for number, about in enumerate([*subjects.split(), "model/scorer", "model/scorer/version/0"]):
        record(f"incident open --key=bob --incident=Case-{number} --severity=low --kind=harm --about={about}")
        person.visit(about if about == "model/scorer" else "subject/" + about.replace("/", "%2F"), "h1")
        person.browser.shows(f"case-{number}", within="main > .callout.warning, #open-incidents")
    person.visit("subject/dataset%2Fcopy", "#open-incidents")
    person.browser.shows("An incident is open", "case-2", "about loans", within="#open-incidents")
    record("incident update --key=bob --incident=case-2 --severity=high --status=contained")
    person.visit("subject/dataset%2Fcopy", "#open-incidents .mark.proven ~ .mark.proven")  # the severity has a proof


def an_edition_shows_the_incident_of_a_far_source(person):
    """The page does not ask about each edition in turn."""
    source, editions = "loans", 12
    for number in range(editions):
        record(f"dataset register --key=alice --dataset=week{number} --derived-from={source} {number + 1:064x}")
        source = f"week{number}"
    person.browser.ask("performance.clearResourceTimings()")
    person.visit(f"subject/dataset%2F{source}", "#open-incidents")
    person.browser.shows("case-2", "about loans", within="#open-incidents")
    urls = person.browser.ask("performance.getEntriesByType('resource').map((one) => one.name)")
    check(0 < sum("dataset.registered" in url for url in urls) < editions, urls)


def an_overridden_quarantine_can_be_repeated(person):
    record("dataset quarantine --dataset=loans --key=alice --cause=safety")
    record("override --subject=dataset/loans --key=bob --with=carol --file=cause.txt")
    person.visit("subject/dataset%2Floans", "[data-action=quarantine-data]")
    sign(person, "[data-action=quarantine-data]", "quarantine the data set loans", cause="privacy")


def states_and_effects(person):
    """Version 3 is the first at its endpoint, version 4 is only approved, and version 5 has the weights of 4."""
    serve_version(3, "south")
    serve_version(4)
    Path("v4/README.md").write_text("Another card.\n", encoding="utf-8")
    record("register --key=alice --model=scorer --version=5 --base=tiny-llama v4")
    record("incident open --key=bob --incident=all --severity=high --kind=harm --about=model/scorer")
    first, approved, copy = (f"[data-version='model/scorer/version/{number}']" for number in "345")
    person.visit("subject/incident%2Fall", first + " [data-no-rollback]")
    check(not person.browser.ask(f'document.querySelectorAll("{first} [data-action=roll-back]").length'), "a button")
    person.browser.shows("Approved", "Not serving in production", within=approved)
    person.browser.shows("Not approved", within=copy)
    look(person, "states")
    person.click("[data-version='model/scorer/version/1'] [data-action=roll-back]")
    person.step("form")
    target = person.browser.ask("[document.getElementById('target')].map((one) => [one.value, one.textContent])[0]")
    check(not target[0] and "scorer 2 (was rolled back here)" in target[1], f"the unsafe version is proposed: {target}")
    person.browser.ask("document.querySelector('dialog').close()")
    person.browser.wait("!document.querySelector('dialog')")  # the page removes it in a later task
    person.click(approved + " [data-action=quarantine]")
    person.step("form")
    person.select("#cause", "safety")
    person.click("#continue")
    person.step("confirm", "Effects on versions", "scorer 4 is approved for production")
    text = person.browser.ask("document.querySelector('dialog .effects').innerText")
    check("what you intend" not in text and "model/scorer" not in text, text)
    person.click("#sign")
    person.step("allowed")
    person.visit("subject/incident%2Fall", copy)
    person.browser.shows("Quarantined", within=copy)


def a_closed_incident_affects_no_later_version(person):
    record("incident open --key=bob --incident=there --severity=low --kind=harm --about=environment/production")
    record("incident close --key=bob --with=carol --incident=there --resolution=fixed --report=cause.txt")
    serve_version(6, "west", inputs="--trained-on=loans")
    record("model create --key=alice --model=twin --owner=alice --risk-tier=low")
    record("register --key=alice --model=twin --version=1 --base=tiny-llama v6")
    for incident, earlier in ("all", 3), ("there", 3), ("inc-2026-0042", 0):
        person.visit("subject/incident%2F" + incident, f"[data-version='model/scorer/version/{earlier}']")
        shown = person.browser.ask("[...document.querySelectorAll('[data-version]')].map((row) => row.dataset.version)")
        check("model/scorer/version/6" not in shown, f"{incident} affects {shown}")


def unread_periods_are_reported(person):
    person.browser.call("Network.enable")
    person.browser.call("Network.setBlockedURLs", urls=["*service-periods*"])
    person.visit("subject/incident%2Fthere", "#affected")
    person.browser.shows("This list may be incomplete", within="#affected")
    person.browser.call("Network.setBlockedURLs", urls=[])


def an_attributed_input_gives_no_warning(person):
    """The model twin has the weights of version 6, but does not declare its data."""
    row = "[data-version='model/twin/version/1']"
    person.visit("subject/incident%2Fcase-2", row)
    person.browser.shows("gives it no warning", within=row)
    look(person, "attributed")


def long_lists_are_whole(person):
    """A model has more versions than one page of the list, and all of them use one data set."""
    record("model create --key=alice --model=many --owner=alice --risk-tier=low")
    Path("wide").mkdir()
    Path("wide/rows.csv").write_text("wide\n1\n", encoding="utf-8")
    record("dataset register --key=alice --dataset=wide --licence=MIT wide")
    for number in range(1, 23):
        hosted = f"--hosted=openai:ft:m:a::n{number}"
        record(f"register --key=alice many/{number} --base=tiny-llama --trained-on=wide {hosted}")
    for name, about in ("of-model", "model/many"), ("of-data", "dataset/wide"):
        record(f"incident open --key=bob --incident={name} --severity=low --kind=harm --about={about}")
        person.visit("subject/incident%2F" + name, "#affected")
        person.browser.shows("This list has 22 versions", within="#affected")


def a_stop_survives_its_incident_id():
    record("incident open --key=bob --incident=incident/INC-7 --severity=low --kind=harm")
    opening = newest("incident.opened")["event_hash"]
    for text, named in ("Inc-7", True), ("INC 7", False), ("inc-8", False), ("x" * 300, False):
        option = "--incident=" + text
        said = good("tally", "quarantine", "scorer/0", "--key=bob", "--cause=safety", option, "--ack=committed").text
        payload = newest("version.quarantined")["event"]["version_quarantined"]
        check(payload.get("incident") == ("incident/inc-7" if named else None), payload)
        check(("names no incident" in said) != named, said)
        command = "dataset quarantine --dataset=cards --key=alice --cause=safety --ack=committed"
        good("tally", *command.split(), option)
        refs = newest("dataset.quarantined")["event"].get("refs", [])
        check([ref["event_hash"] for ref in refs] == [opening] * named, refs)
        record("release scorer/0 --key=bob --with=carol --report=cause.txt")
        record("dataset release --dataset=cards --key=alice --with=bob,carol --report=cause.txt")


def an_unnamed_report_is_refused(person):
    """A report is stored only with a signed event that names it."""
    content = base64.b64encode(b"Another text.").decode()
    status = person.browser.ask(f"""loaded('sign/submit.js').then(async ({{post}}) => {{
        const batch = JSON.parse(seen.batches.at(-1));
        return (await post('batches', {{...batch, documents: [{{content: '{content}'}}]}})).status;
    }})""")
    check(status == 400 and not is_stored("Another text."), f"a document that no event names got the status {status}")  # noqa: PLR2004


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
        set_up()
        Authenticator(browser)
        person = Person(browser, pictures)
        for name, roles in ("second", ["approver"]), ("first", ["approver", "author", "deployer"]):
            record(f"principal register --key=alice --with=bob --principal={name} --kind=human")
            enrol(browser, URL, name, ["alice", "bob"], name + ".pub")
            for role in roles:
                record(f"role grant --key=alice --with=bob --principal={name} --role={role}")
        person.load(URL, "#trust-box *")
        browser.choose("trust", os.environ["TALLY_TRUST"])
        browser.wait("document.getElementById('marks')")
        open_and_contain(person)
        an_unnamed_report_is_refused(person)
        release(person, SERVING, "weights", "release scorer 2")
        release(person, "#data-sets", "data", "release the data set loans")
        check(reason() not in {"quarantined", "data_quarantined"}, reason())
        close(person)
        states_and_effects(person)
        record("incident close --key=bob --with=carol --incident=all --resolution=fixed --report=cause.txt")
        a_closed_incident_affects_no_later_version(person)
        unread_periods_are_reported(person)
        every_subject_shows_its_incidents(person)
        an_attributed_input_gives_no_warning(person)
        an_edition_shows_the_incident_of_a_far_source(person)
        a_stop_survives_its_incident_id()
        an_overridden_quarantine_can_be_repeated(person)
        long_lists_are_whole(person)
        thrown = [text for text in browser.complaints if "Failed to load resource" not in text]
        check(not thrown, f"the browser complains: {thrown}")


main()
