#!/usr/bin/env python3
"""Tests that an approver can do the whole job in Chromium, with a virtual authenticator and real mouse clicks.

The first part follows one day: a notification, its link, an approval, the promotion and a yes that verifies offline.
The other parts try the other decisions, the ways in which one can fail, and a console whose responses are changed.

test_decide.py [FOLDER]: keep pictures of the dialogs there"""

import base64
import contextlib
import json
import os
import random
import re
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import CHROMIUM, Browser
from runner.console import console
from runner.http_api import Client, sandbox
from runner.passkeys import EDDSA, ES256, Authenticator, enrol, localhost
from runner.person import Person
from runner.serving_story import serve_version
from support import check, good, run, until

HOST = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9"
URL = "http://localhost:7700/"
MARKUP = "<img src=x onerror=alert(1)> <b>gap</b> of 4 %\nnaïve"
LIFETIME = """
  - {id: 2901, require: lifetime, events: [stage.transitioned], environments: [production],
     clauses: [{valid_for: 200d}]}
"""
# Some password managers add their prompt to the page. This one notes what can be used at the next prompt.
PASSWORD_MANAGER = """navigator.credentials.get = (options) => {
    delete navigator.credentials.get;
    const takesFocus = (element) => (element.focus(), document.activeElement === element);
    const own = document.body.appendChild(document.createElement('button'));
    window.usable = { manager: takesFocus(own), page: takesFocus(document.querySelector('nav a')),
        event: document.querySelector('dialog .statement').checkVisibility() };
    own.remove();
    return navigator.credentials.get(options);
}, null"""


def tally(line, *more, status=0):
    result = run("tally", *line.split(), *more)
    check(result.status == status, f"{line}: expected status {status}, got {result.status}:\n{result.text}")
    return result


def events(kind, version):
    """The records of this type about a version of the model scorer."""
    lines = tally(f"log --fresh --json --type={kind} --subject=model/scorer/version/{version}").out.splitlines()
    return [json.loads(line)["event"] for line in lines]


def root_of(folder):
    return tally(f"adapter root --json {folder}").json()["manifest_root"]


def request_version(number):
    folder = f"v{number}"
    shutil.copytree("adapter", folder)
    weights = next(Path(folder).glob("*.safetensors"))
    weights.write_bytes(weights.read_bytes()[:-4] + bytes([0, number, 0, 60]))  # a finding follows equal weights
    tally(f"register --key=alice --model=scorer --version={number} --base=base/tiny-llama --ack=committed {folder}")
    tally(f"request --key=alice --version=scorer/{number} --environment=production --expires=1d --ack=committed")


@contextlib.contextmanager
def notifier(name, types):
    """Run `tally notify`, which appends these types of message about the model scorer to the file `name`."""
    Path(name).touch()
    target = {
        "name": name,
        "command": ["/bin/sh", "-c", 'cat >> "$0"', str(Path(name).resolve())],
        "types": types,
        "subjects": ["model/scorer"],
        "start": "beginning",
    }
    Path("notify.yaml").write_text(json.dumps({"state": "notify-state", "console": URL, "targets": [target]}))
    with subprocess.Popen(["tally", "notify", "--config=notify.yaml"], stdin=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.terminate()


def messages(name):
    found, text = [], Path(name).read_text(encoding="utf-8")
    with contextlib.suppress(ValueError):  # the end, or a message that is still being written
        while True:
            message, end = json.JSONDecoder().raw_decode(text)
            found.append(message)
            text = text[end:].lstrip()
    return found


def the_whole_day(person, device):
    with notifier("inbox", ["request"]):
        request_version(1)
        [message] = until(lambda: messages("inbox"), "the notifier delivers the request")
    check("principal/officer" in message["data"]["waiting_for"], message)
    no = run("tally", "check", "--environment=production", "v1")
    check(no.status != 0, f"the version may run before its approval: {no.text}")
    root = root_of("v1")

    person.browser.ask("localStorage.clear()")
    answered = device.prompts()
    person.load(message["link"], "[data-action=approve]")
    person.click("[data-action=approve]")
    person.step("who", "no trust file yet", "officer", "validator")
    person.click("[data-principal=officer] button")
    person.step("confirm", "You, officer, approve scorer 1 for production.")
    person.sees(".effects", "no-effects", "changes nothing for any serving artifact")
    person.sees("dialog", "lifetime", "The policy requires the approval to expire after 200 days, counted from")
    check(person.browser.ask("!document.querySelector('dialog .every-field').open"), "the fields are not folded")
    person.browser.ask("document.querySelector('dialog .every-field').open = true")  # not a click that a decision needs
    person.sees("dialog .decoded", "fields", root, "MEANING_APPROVE")
    signed_hash = person.browser.ask("document.querySelector('.statement > .note code').textContent")
    check(person.count("prompts") == 0, "a prompt came before the event was shown")
    person.browser.ask(PASSWORD_MANAGER)
    person.click("#sign")
    person.step("allowed", "The policy needs nothing more for production")
    usable = person.browser.ask("({...usable, modal: document.querySelector('dialog').matches(':modal')})")
    check(usable == {"manager": True, "page": False, "event": True, "modal": True}, f"during the prompt: {usable}")
    effort = person.count("clicks"), person.count("prompts"), device.prompts() - answered
    check(effort == (3, 1, 1), f"clicks, prompts and signatures from the link to the approval: {effort}")

    person.save("[data-action=save-receipt]", "vote.tlog-proof")
    check(signed_hash in tally("verify --json vote.tlog-proof").out, "the receipt is of another event than was shown")
    person.close()
    person.wait("[data-action=withdraw]")
    check(not person.browser.ask("document.getElementById('use-local')"), "the page still asks for a trust file")
    tally("promote --key=carol --version=scorer/1 --environment=production")
    tally("check --environment=production --out=yes.tlog-proof v1")
    offline = {name: value for name, value in os.environ.items() if name != "TALLY_CLUSTER"}
    words = ["tally", "verify", "yes.tlog-proof", "--environment=production", "v1"]
    proven = subprocess.run(words, env=offline, capture_output=True, text=True, check=False)
    check(proven.returncode == 0 and "officer" in proven.stdout, proven)

    tally("report pack --version=scorer/1 --out=pack --from-log=" + os.environ["TALLY_CLUSTER"])
    proven = subprocess.run(["tally", "verify", "pack"], env=offline, capture_output=True, text=True, check=False)
    page = Path("pack/evidence.html").read_text(encoding="utf-8")
    check(proven.returncode == 0 and "by passkey (user verified" in page, proven)
    refused = run("tally", "cluster", "transfer", "n1", "--key=officer.pub")
    check(refused.status != 0 and "officer.pub" in refused.text, f"a transfer with a passkey: {refused.text}")


def the_encoding_is_that_of_the_command_line(person):
    """With a co-signer who is absent, a command leaves its event in a .pending file and records nothing.

    Alice may not quarantine, so that also holds for her revocation."""
    tally("approve --key=bob --version=scorer/2 --ack=committed")
    [request] = [
        one for one in tally("pending --all --json").json()["requests"] if one["version"].endswith("scorer/version/2")
    ]
    cases = {
        "approve --key=carol": "approval(request)",
        "reject --key=bob --cause=evidence": "rejection(request, 'REJECTION_CAUSE_EVIDENCE')",
        "withdraw --key=bob": "withdrawal(request, request.approvals[0])",
        "quarantine --key=bob --cause=licence": "finding('quarantine', subject, 'QUARANTINE_CAUSE_LICENCE', '')",
        "revoke --key=alice --cause=age --incident=i1": "finding('revoke', subject, 'END_CAUSE_AGE', 'i1')",
    }
    for line, intent in cases.items():
        name = line.split()[0]
        made = run("tally", *line.split(), "--version=scorer/2", "--with=officer.pub", f"--out={name}")
        check(Path(f"{name}.pending").exists(), made.text)
        file = list(Path(f"{name}.pending").read_bytes())
        ours = person.browser.ask(f"""(async (request, file) => {{
            const modules = ['sign/intents', 'sign/pending', 'receipts'].map((name) => loaded(`${{name}}.js`));
            const [[intents, pending, receipts], subject] = [await Promise.all(modules), request.version];
            const [types, {{ledger}}] = [receipts.schemaNow(), receipts.trustNow()];
            const theirs = await pending.readPending(types, ledger, file);
            const {{event_id, claimed_time_ms, actor, required_signers}} = theirs.event;
            const {{fields}} = await intents.{intent};
            const event = {{...fields, event_id, claimed_time_ms, actor, required_signers}};
            const built = await pending.buildEvent(types, ledger, event);
            return [...pending.writePending(types, {{...built, signatures: theirs.signatures}})];
        }})({json.dumps(request)}, Uint8Array.from({file}))""")
        check(ours == file, f"{name}: the page has {bytes(ours).hex()}, but the command {bytes(file).hex()}")
    tally("withdraw --key=bob --version=scorer/2 --ack=committed")

    # The genesis and the evaluations have the wire types that decisions lack: fixed64, negative numbers and lists.
    indexes = [0] + [
        json.loads(line)["index"] for line in tally("log --fresh --json --type=evaluation.recorded").out.splitlines()
    ]
    same = person.browser.ask(f"""(async () => {{
        const {{writeMessage}} = await loaded('sign/encoder.js');
        const {{receiptOf, schemaNow}} = await loaded('receipts.js');
        const same = (type, message, bytes) => writeMessage(schemaNow(), type, message).join() === bytes.join();
        const found = await Promise.all({indexes}.map((index) => receiptOf({{index}})));
        return found.map(({{event, record, extra}}) =>
            same('Event', event, record.event.event) && same('Record', record, extra.record));
    }})()""")
    check(len(same) > 1 and all(same), f"decoding and encoding records {indexes} keeps their bytes: {same}")


def edit_json(change):
    def edit(body):
        found = json.loads(body)
        change(found)
        return json.dumps(found).encode()

    return edit


def a_lying_console_gets_no_signature(person):
    shown, other = root_of("v2"), root_of("v1")
    registration = tally("get --fresh --subject=model/scorer/version/1 --json").json()["event_hash"]

    def in_draft(old, new):
        def change(draft):
            event = base64.b64decode(draft["event"])
            check(old in event, f"the draft lacks {old!r}")
            draft["event"] = base64.b64encode(event.replace(old, new) if old else event + new).decode()

        return edit_json(change)

    def refused(why, button="[data-action=approve]"):
        person.click(button)
        person.step("failed", "Your browser refuses to sign", why)
        check(not person.browser.ask("document.getElementById('sign')"), "the page offers to sign")
        check(person.count("prompts") == 0 and person.count("batches") == [], "something was signed or sent")
        person.close()

    ledger = bytes.fromhex(events("version.registered", 2)[0]["event"]["ledger_id"])
    lies = [
        ("v1/drafts", in_draft(bytes.fromhex(shown), bytes.fromhex(other)), "is not the event that your browser built"),
        ("v1/drafts", in_draft(ledger, bytes(reversed(ledger))), "for another ledger"),
        ("v1/drafts", in_draft(b"", b"\xc0\x3e\x01"), "has no field 1000"),
        ("v1/drafts", in_draft(b"\x08\x01\x12\x20", b"\x08\x81\x00\x12\x20"), "shortest encoding"),
        (
            "v1/drafts",
            edit_json(lambda draft: draft["salts"][0].update(salt="00" * 32)),
            "is not the event that your browser built",
        ),
        ("api/subject", edit_json(lambda subject: subject.update(event_hash=registration)), "contradict"),
    ]
    person.review(2)
    person.type("#comment", "The salt of this comment is checked.")
    for path, lie, why in lies:
        with person.browser.spoilt(path, lie):
            refused(why)

    # A browser without a trust file shows what the console says. First that is another artifact in every response, and
    # then only a false detail of the evidence. The console withholds its diff, which would expose the first lie early.
    def spoil(lie):
        return lambda body: b"" if re.match(rb'\s*{\s*"from"', body) else re.sub(*lie, body)

    for lie in (shown.encode(), other.encode()), (rb'"rank": *[0-9]+', b'"rank":99'):
        person.browser.ask("loaded('receipts.js').then(({useTrust}) => useTrust(null))")
        with person.browser.spoilt("api/", spoil(lie)):
            person.review(2)
            person.browser.wait("document.getElementById('review-status').innerText.includes('unverified')")
        person.click("[data-action=approve]")
        person.step("trust")
        refused("signed record", "#continue")


def failures_end_clearly(person, device):
    person.review(2)
    person.type("#comment", MARKUP)
    person.click("[data-action=approve]", times=2)
    person.step("confirm", MARKUP)
    check(person.browser.ask("document.querySelectorAll('dialog').length") == 1, "a double click opened two dialogs")
    check(not person.browser.ask("document.querySelector('dialog img, blockquote b')"), "a comment became markup")

    device.call("setUserVerified", isUserVerified=False)
    person.click("#sign")
    person.step("unsigned", "Nothing was signed")
    check(person.count("batches") == [], "a cancelled prompt sent something")
    device.call("setUserVerified", isUserVerified=True)

    # The event is recorded, but the console answers with the valid receipt of another one.
    other = Path("vote.tlog-proof").read_text(encoding="utf-8")
    with person.browser.spoilt("v1/batches", edit_json(lambda found: found["outcomes"][0].update(receipt=other))):
        person.click("#sign", times=2)
        person.step("unknown", "the receipt of another event")
    person.click("#send-again")
    person.step("allowed")
    sent = person.count("batches")
    check(
        person.count("prompts") == 2 and len(sent) == 3 and len(set(sent)) == 1, f"other bytes were sent again: {sent}"
    )
    [vote] = [one["event"] for one in events("approval.granted", 2) if one["event"]["actor"] == "principal/officer"]
    check(tally("documents get", vote["commitments"][0]["hash"]).out == MARKUP, "the store lacks the comment")
    person.close()

    person.click("[data-action=withdraw]")
    person.step("form")
    person.click("#continue")
    person.step("confirm", "withdraw")
    person.click("#sign")
    person.step("allowed", "What the policy still needs for production")
    person.close()

    person.click("[data-action=approve]")
    person.step("confirm")
    person.browser.ask("window.now = Date.now; Date.now = () => now() + 2 * 86400000")
    person.click("#sign")
    person.step("expired", "This request has expired")
    check(person.count("prompts") == 3, "an expired request caused a prompt")
    person.browser.ask("Date.now = now")

    # The request closes while the dialog is open.
    person.review(2)
    person.click("[data-action=approve]")
    person.step("confirm")
    tally("reject --key=bob --version=scorer/2 --cause=quality --ack=committed")
    person.click("#sign")
    person.step("denied", "has no effect", "request")


def reject(person):
    person.review(2)
    person.click("[data-action=reject]")
    person.step("form")
    person.click("#continue")
    check(person.browser.ask("document.querySelector('dialog').dataset.step") == "form", "a rejection needs no cause")
    person.select("#cause", "fairness")
    person.type("#reason", "The gap between the groups is too large.")
    person.click("#continue")
    person.step("confirm", "reject the request for scorer 2 on grounds of fairness", "The gap between the groups")
    person.click("#sign")
    person.step("allowed")
    last = events("approval.rejected", 2)[-1]["event"]
    check(
        (last["actor"], last["approval_rejected"]["cause"]) == ("principal/officer", "REJECTION_CAUSE_FAIRNESS"), last
    )


def close_the_request_of_another(person):
    tally("request --key=alice --version=scorer/2 --environment=production --ack=committed")
    person.review(2)
    person.click("[data-action=close-request]")
    person.step("confirm", "This is no rejection.")
    person.click("#sign")
    person.step("allowed")
    last, request = events("approval.withdrawn", 2)[-1]["event"], events("approval.requested", 2)[-1]["event_hash"]
    check((last["actor"], last["approval_withdrawn"]["withdrawn"]) == ("principal/officer", request), last)
    check(not tally("pending --all --version=scorer/2 --json").json()["requests"], "the request is still open")


def ask_and_answer(person):
    """An approver asks in the browser, the author answers with a command, and each is notified."""
    tally("request --key=alice --version=scorer/2 --environment=production --ack=committed")
    person.review(2)
    person.type("#question", MARKUP + "\x1b[2J\u202e?")
    person.wait("#question-file")
    person.select("#question-file", "adapter_config.json")
    person.click("[data-action=ask]")
    person.step("confirm", "ask a question about scorer 2, concerning the file adapter_config.json", "not a vote")
    person.click("#sign")
    person.step("allowed", "has recorded the comment")
    person.review(2)
    person.sees(".review-concerns", "unanswered", "1 question has no answer yet")
    person.browser.ask("loaded('sign/identity.js').then(({remember}) => remember('alice'))")
    person.visit("", "#asked")
    person.sees("#asked", "questions-for-you", "scorer 2 for production", "1 unanswered question")
    person.browser.ask("loaded('sign/identity.js').then(({remember}) => remember('officer'))")

    shown = tally("pending --key=alice").out
    check("unanswered, by principal/officer" in shown and "tally answer scorer/2" in shown, shown)
    check("<b>gap</b>" in shown and not re.search("[\x1b\u202e]", shown), shown)
    check("the text is missing" in run("tally", "answer", "--key=alice", "--version=scorer/2").text, "no text")
    tally("answer --key=alice --version=scorer/2 --ack=committed", "--comment=It is within the limit of 5 %.")
    [request] = tally("pending --version=scorer/2 --json").json()["requests"]
    question, answer = request["discussion"]
    check(question["answered"] and answer["answers"] == question["event"] and request["unanswered"] == 0, request)
    check(request["approvals"] == [] and answer["comment"]["text"].startswith("It is within"), request)

    person.review(2)
    person.click("#questions summary")
    person.type(f"#reply-{question['index']}", "Thank you.")
    person.click("[data-action=answer]")
    person.step("confirm", "reply to a question about scorer 2")
    person.click("#sign")
    person.step("allowed")
    person.review(2)
    person.browser.shows("Thank you.", within="#questions")
    person.browser.ask("document.getElementById('questions').scrollIntoView({block: 'center'})")
    person.sees("#questions", "thread", "asked about adapter_config.json", "within the limit")
    check(not person.browser.ask("document.querySelector('#questions img')"), "a question became markup")

    with notifier("discussion", ["question", "answer"]):
        until(lambda: len(messages("discussion")) == 3, "the notifier delivers the discussion")
    told = [(one["type"], one["data"]["waiting_for"]) for one in messages("discussion")]
    alice = ["principal/alice"]
    check(told == [("question", alice), ("answer", ["principal/officer"]), ("answer", alice)], told)
    check(all(one["link"].endswith("#/review/scorer/2/production") for one in messages("discussion")), "the links")
    tally("report pack --version=scorer/2 --out=discussed --from-log=" + os.environ["TALLY_CLUSTER"])
    page = re.sub("<[^>]*>", "", Path("discussed/evidence.html").read_text(encoding="utf-8"))
    check("asked a question about a request" in page and "replied to a question" in page, "the evidence page")


def start_finding(person, action, version):
    person.visit(f"subject/model%2Fscorer%2Fversion%2F{version}", f"[data-action={action}]")
    person.click(f"[data-action={action}]")
    person.step("form")
    person.select("#cause", "safety")
    person.type("#reason", MARKUP)
    person.click("#continue")


def cosign(person, outcome):
    person.click("[data-action=cosign]")
    person.step("confirm", "agree with")
    person.click("#sign")
    person.step(outcome)


def reason_of(folder):
    return run("tally", "check", "--environment=production", "--json", folder).json()["reason"]


def quarantine_and_revoke(person):
    role = "--key=alice --with=bob --principal=officer --role=approver"
    person.visit("subject/model%2Fscorer%2Fversion%2F1", "[data-action=revoke]")
    person.click("[data-action=revoke]")
    person.step("form")
    tally(f"role revoke {role}")  # after the page has offered the button
    person.select("#cause", "safety")
    person.click("#continue")
    person.step("foreseen", "The ledger would deny this", "Nobody can sign this with you", "ask an administrator")
    check(person.count("prompts") == 0, "a foreseen denial caused a prompt")
    tally(f"role grant {role}")

    start_finding(person, "revoke", 1)
    person.step("confirm", "You, officer, quarantine scorer 1 on grounds of safety.", "first sign a quarantine")
    person.click("#sign")
    person.step("quarantined", "in quarantine now", "tally release scorer/1")
    check(reason_of("v1") == "quarantined", "the quarantine has no effect")

    start_finding(person, "revoke", 1)  # a new revocation has its own quarantine
    person.step("confirm", "first sign a quarantine")
    person.click("#sign")
    person.step("quarantined", "in quarantine now")
    person.click("#continue")
    person.step("second-signer")
    options = person.browser.ask("[...document.getElementById('second-signer').options].map((one) => one.text)")
    offered = [text.split(",")[0] for text in options[1:]]
    check(offered == ["Bob (bob)", "Carol (carol)", "validator"], f"not the other approvers: {options}")
    person.select("#second-signer", "validator")
    person.click("#continue")
    person.step("confirm", "You, officer, revoke scorer 1 permanently")
    person.click("#sign")
    person.step("pass-on", "still needs the signature of validator", "It is on their overview", "in quarantine now")
    person.save("[data-action=save-comment]", "comment.txt")
    person.save("[data-action=save-salt]", "comment.txt.salt")
    link = person.browser.ask("document.getElementById('cosign-link').value")
    check(events("version.revoked", 1) == [], "one signature was enough to revoke")
    person.visit("", "#unsigned")
    check(not person.browser.ask("document.getElementById('to-sign')"), "the first signer is asked to sign")
    person.browser.ask("localStorage.clear()")
    person.visit("", "#who option[value=validator]")
    person.select("#who", "validator")
    person.browser.ask("document.getElementById('who').dispatchEvent(new Event('change'))")
    person.wait("#to-sign")
    person.sees("#to-sign", "overview", "Waiting for your signature", "officer proposes to revoke scorer 1")
    check(person.browser.ask("document.querySelector('#to-sign .button').href") == link, "the overview's link differs")
    person.browser.ask("localStorage.clear()")
    person.load(link, "#accept-trust")
    person.click("#accept-trust button")
    person.wait(".statement")
    person.sees("main", "cosign", "officer proposes to revoke scorer 1", MARKUP, "Sign as validator")
    cosign(person, "allowed")
    check(reason_of("v1") == "revoked", "the revocation has no effect")
    commitment = events("version.revoked", 1)[0]["event"]["commitments"][0]["hash"]
    check(tally("documents get", commitment).out == MARKUP, "the comment did not travel in the link")
    tally("documents add --documents=other-store comment.txt")
    check(tally("documents get --documents=other-store", commitment).out == MARKUP, "the saved comment differs")
    person.visit(link.split("#/")[1], ".statement")
    person.sees("main", "recorded", "This event is already recorded")
    person.visit("", "h1")
    check(not person.browser.ask("document.querySelector('#to-sign, #unsigned')"), "a recorded event still waits")


def a_stop_needs_no_dry_run_and_no_store(person):
    person.browser.ask("loaded('sign/identity.js').then(({remember}) => remember('officer'))")
    unknown = edit_json(lambda draft: draft["expected"].update(verdict="unknown", effects={"known": False}))
    unforeseen = edit_json(lambda draft: draft.update(companions=[], expected={"verdict": "unknown"}))
    with person.browser.spoilt("v1/drafts", unforeseen):
        start_finding(person, "revoke", 3)
        person.step("second-signer", "The dry run failed", "Alice")
    person.close()
    store = Path(os.environ["TALLY_DOCUMENTS"])
    store.rename("moved-store")
    with person.browser.spoilt("v1/drafts", unknown):
        start_finding(person, "quarantine", 3)
        person.step("confirm", "The effects on serving artifacts are unknown")
    person.click("#sign")
    person.step("allowed", "The comment is not stored")
    person.save("[data-action=save-comment]", "kept.txt")
    person.save("[data-action=save-salt]", "kept.txt.salt")
    Path("moved-store").rename(store)
    tally("documents add kept.txt")
    commitment = events("version.quarantined", 3)[-1]["event"]["commitments"][0]["hash"]
    check(tally("documents get", commitment).out == MARKUP, "the kept comment differs")


def files_pass_between_the_page_and_the_command_line(person):
    # From the command line through the page, and back for a third signature.
    line = "revoke --key=bob --version=scorer/2 --cause=age --with=officer.pub,carol.pub --out=three"
    run("tally", *line.split())
    person.open_file("three.pending")
    cosign(person, "pass-on")
    person.save("[data-action=save-pending]", "from-page.pending")
    tally("sign --key=carol from-page.pending")

    file = Path("from-page.pending").read_bytes()
    signature = file.rindex(b"\x1a\x40") + 2
    damaged = {
        "it is not a .pending file": b"tally-pending v2" + file[16:],
        "does not verify": file.replace(b"scorer/version/2", b"scorer/version/1"),
        "has no field 15": file + b"\x78\x01",
        "middle of a field": file[: signature + 8],
    }
    for why, content in damaged.items():
        Path("damaged.pending").write_bytes(content)
        person.open_file("damaged.pending")
        person.sees("main", "damaged", "cannot be signed", why[1:])

    person.open_file("from-page.pending")
    person.click("[data-action=submit]")
    person.step("allowed")
    check(len(events("version.revoked", 2)[0]["signers"]) == 3, "the revocation lacks a signature")

    # The first is a vote for a request that has since ended, and no passkey may sign the second.
    run("tally", *"role grant --key=alice --with=bob,officer.pub --principal=carol --role=auditor --out=role".split())
    for name, why in ("approve.pending", "request"), ("role.pending", "passkey"):
        person.open_file(name)
        person.sees(".cosign .callout", "outdated", "The ledger would deny this", why)
        check(not person.browser.ask("document.querySelector('[data-action=cosign]')"), "the page offers to sign")


def post_file(path):
    body = {"pending": base64.b64encode(Path(path).read_bytes()).decode()}
    return Client(f"{HOST}:7700").ask("/v1/signature-requests", body).json()


def a_batch_is_shown_whole_and_no_passkey_signs_it(person):
    tally("keygen --name=p7f3 --out=p7f3")
    line = "principal onboard --key=alice --with=bob.pub --principal=p7f3 --public-key=p7f3.pub"
    tally(line, "--roles=approver,deployer,admin", status=25)
    [path] = Path().glob("p7f3.*.pending")
    acts = "Register p7f3", "Enrol a new key for p7f3", "the role approver", "the role deployer", "the role admin"
    person.open_file(path.name)
    person.sees("main", "batch-file", *acts, ".pending --key=YOUR-KEY")
    entry = post_file(path)
    person.visit("", "#unsigned")
    person.sees("#unsigned", "batch-listed", "proposes 5 events", *acts)
    person.click("#unsigned .button")
    person.wait("#batch")
    person.sees("main", "batch", *acts, f"tally sign {entry['event_hash']} --key=YOUR-KEY")
    check(not person.browser.ask("document.querySelector('[data-action=cosign]')"), "the page offers a passkey")
    Path("altered.pending").write_bytes(path.read_bytes().replace(b"deployer", b"auditors"))
    person.open_file("altered.pending")
    person.sees("main", "altered", "cannot be signed", "does not verify")
    tally("sign --key=bob", path.name)
    tally(line, "--roles=approver,deployer,admin")


def a_signature_at_the_same_time_is_not_lost(person):
    request_version(4)
    run("tally", *"revoke --key=bob --version=scorer/4 --cause=age --with=officer.pub,carol.pub --out=race".split())
    person.open_file("race.pending")
    tally("sign --key=carol race.pending")
    post_file("race.pending")
    cosign(person, "allowed")
    check(len(events("version.revoked", 4)[0]["signers"]) == 3, "the revocation lacks a signature")


def a_dropped_decision_stays_on_the_overview(person):
    person.close()  # this makes the console remember its last signer
    person.browser.ask("localStorage.setItem('tally.me', 'alice')")
    line = "principal register --key=alice --principal=lapse --kind=human"
    tally(line, "--with=bob.pub", "--out=lapse", status=25)
    entry = post_file("lapse.pending")
    person.visit("", "#unsigned")
    person.click("[data-action=withdraw-signature]")
    person.step("drop", "can still be completed")
    person.click("#confirm-drop")
    person.step("refused", f"tally sign {entry['event_hash']} --withdraw")  # this console does not know its reader
    tally(line, "--with=bob")
    person.visit("", "#dropped")
    person.sees("#dropped", "dropped", "has not taken effect", "would deny")


def effects_come_before_the_prompt(person):
    def shows(selector, *texts):
        person.sees(selector, "effects", *texts)
        check("changes nothing" not in person.browser.ask("document.querySelector('.effects').innerText"), texts)
        check(person.count("prompts") == 0, "a prompt came before the effects")

    def with_effects(change, selector, *texts):
        def edit(draft):
            if draft["expected"]["effects"]["known"]:  # the dry run of a button has no effects
                change(draft["expected"])

        with person.browser.spoilt("v1/drafts", edit_json(edit)):
            start_finding(person, "quarantine", 3)
            person.step("confirm")
        shows(selector, *texts)

    def many(expected):
        effects = expected["effects"]
        [item, other] = effects["items"]
        warnings = [{"type": kind, "text": MARKUP + "\u202e"} for kind in ("reused_report", "missed_other_tests")]
        warned = item | {"after": item["before"] | {"warnings": warnings}}
        effects.update(items=[other | {"effect": "stops", "after": None}, *6 * [warned]], total=300, refused=0)
        expected["remarks"] = ["a remark on " + MARKUP]

    serve_version(3, "north", "south")
    person.browser.ask("loaded('sign/identity.js').then(({remember}) => remember('officer'))")
    stops = "2 serving artifacts must not run", "scorer 3, live at north (production)", "live at south", "Must not run"
    with_effects(lambda _: None, "dialog .effects .callout.danger", *stops)

    unknown = {"known": False, "complete": False, "total": None, "refused": None, "items": None}
    for change in lambda expected: expected.update(effects=unknown), lambda expected: expected.pop("effects"):
        with_effects(change, "dialog .effects .callout.warning", "are unknown")
    partial = {"known": True, "complete": False, "total": 0, "refused": 0, "items": []}
    with_effects(lambda expected: expected.update(effects=partial), "dialog .effects .callout", "not fully known")
    texts = "stops at least 1 serving", "<img src=x", "reused report", "limit missed", "Show 2 more", "omits 293"
    with_effects(many, "dialog .effects .callout.danger", *texts)
    shows("dialog .effects .callout.warning", "may not do what you intend", "a remark on <img")
    markup = person.browser.ask("document.querySelector('.effects').innerHTML")
    check("<img" not in markup and "\u202e" not in markup, "a warning did not stay inert text")

    run("tally", *"revoke --key=bob --version=scorer/3 --cause=age --with=officer.pub --out=live".split())
    Path("harmless.txt").write_text("It is harmless.", encoding="utf-8")
    tally("release --key=bob --with=carol --version=scorer/3 --report=harmless.txt")  # of the revocation's quarantine
    person.open_file("live.pending")
    shows("main .effects .callout.danger", *stops)
    tally("deploy retire --key=carol --endpoint=south --ack=committed")  # after the page was built
    person.click("[data-action=cosign]")
    person.step("confirm")
    person.sees("dialog .effects .callout.danger", "effects", "1 serving artifact must not run", "live at north")
    check(person.count("prompts") == 0, "a prompt came before the effects")


def a_person_without_a_passkey_gets_the_command(person):
    person.browser.ask("loaded('sign/identity.js').then(({remember}) => remember('bob'))")
    tally("request --key=alice --version=assistant/1 --environment=production --ack=committed")
    person.visit("review/assistant/1/production", "[data-action=approve]")
    person.click("[data-action=approve]")
    person.step("no-passkey", "has no passkey", "invitation link", "tally approve --key=bob --version=assistant/1")
    person.close()
    with person.browser.spoilt("v1/openapi.json", edit_json(lambda api: api["paths"].pop("/v1/batches"))):
        person.click("[data-action=approve]")
        person.step("read-only", "tally approve --key=bob")


def other_sites_cannot_post():
    for headers in ({"Origin": "http://elsewhere.example"}, {"Sec-Fetch-Site": "cross-site"}):
        connection = Client(f"{HOST}:7700").connection
        connection.request("POST", "/v1/batches", "{}", {"Content-Type": "application/json", **headers})
        check(connection.getresponse().status == 403, f"a request with {headers} was accepted")
        connection.close()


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
        device, person = Authenticator(browser), Person(browser, pictures)
        for name, algorithm in ("officer", ES256), ("validator", EDDSA):
            tally(f"principal register --key=alice --with=bob --principal={name} --kind=human --ack=committed")
            enrol(browser, URL, name, ["alice", "bob"], f"{name}.pub", algorithm)
            tally(f"role grant --key=alice --with=bob --principal={name} --role=approver --ack=committed")
        tally(
            "incident open --key=alice --incident=i1 --severity=high --kind=harm --report=policy.yaml --ack=committed"
        )
        Path("lifetime.yaml").write_text(Path("policy.yaml").read_text(encoding="utf-8") + LIFETIME, encoding="utf-8")
        tally("policy publish --key=alice --with=bob --policy=sandbox --file=lifetime.yaml --ack=committed")
        the_whole_day(person, device)
        request_version(2)
        the_encoding_is_that_of_the_command_line(person)
        a_lying_console_gets_no_signature(person)
        failures_end_clearly(person, device)
        close_the_request_of_another(person)
        ask_and_answer(person)
        reject(person)
        quarantine_and_revoke(person)
        files_pass_between_the_page_and_the_command_line(person)
        effects_come_before_the_prompt(person)
        a_person_without_a_passkey_gets_the_command(person)
        a_stop_needs_no_dry_run_and_no_store(person)
        a_batch_is_shown_whole_and_no_passkey_signs_it(person)
        a_signature_at_the_same_time_is_not_lost(person)
        a_dropped_decision_stays_on_the_overview(person)
        other_sites_cannot_post()
        good("tally", "audit")
        thrown = [text for text in browser.complaints if "Failed to load resource" not in text]
        check(not thrown, f"the browser complains: {thrown}")


main()
