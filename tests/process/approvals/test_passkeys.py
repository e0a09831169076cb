#!/usr/bin/env python3
"""Goal: a person without a shell or a key file gets a passkey, adds a second one and replaces a lost one. Every
verifier accepts what the passkeys signed, and the ledger refuses what a hostile page obtains from them. Method:
Chromium with virtual authenticators follows the invitations. Without Chromium the test is skipped.

test_passkeys.py [FOLDER]: keep pictures of the pages there"""

import json
import os
import pathlib
import random
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from runner import passkeys
from runner.browser import CHROMIUM, Browser
from runner.console import console
from support import SOURCE, Cluster, check, good, run

PEOPLE = "admin:admin admin2:admin author:author evaluator:evaluator deployer:deployer"
URL = "http://localhost:7700/"
INVALID, MALFORMED, DENIED, SIGNERS = 1, 2, 16, 25  # lib/include/tally/err.h


def tally(who, *words, status=0):
    done = run("tally", *words, "--key=keys/" + who)
    check(done.status == status, f"{words}: exit {done.status}\n{done.text}")
    return done


def administer(*words, consent="", status=0):
    return tally("admin", *words, "--with=keys/admin2" + (consent and "," + consent), status=status)


def make_ledger():
    os.mkdir("base")
    pathlib.Path("base/weights").write_text("weights\n")
    administer("environment", "register", "--environment=production", "--kind=production")
    administer("principal", "register", "--principal=officer", "--kind=human")
    administer("role", "grant", "--principal=officer", "--role=approver")
    tally("author", "base", "register", "--base=tiny", "base")
    tally("author", "model", "create", "--model=scorer", "--owner=author", "--risk-tier=low")
    for n in 1, 2:
        good(SOURCE + "/cluster/sample-adapter", f"v{n}")
        pathlib.Path(f"v{n}/README.md").write_text(f"version {n}\n")
        tally("author", "register", "--model=scorer", f"--version={n}", "--base=base/tiny", f"v{n}")
        options = "--category=quality --suite=s --tests=base --result=passed".split()
        tally("evaluator", "evaluate", f"--version=scorer/{n}", *options)


class Page:
    def __init__(self, browser, pictures):
        self.browser, self.pictures = browser, pictures

    def load(self, url):
        self.browser.load(url)
        self.browser.wait("document.body?.dataset.ready || document.body?.dataset.page !== undefined")

    def open(self, route):
        """Builds a page of the loaded console again."""
        self.browser.ask(f"""delete document.body.dataset.page; history.replaceState(null, '', '#/{route}');
            dispatchEvent(new Event('hashchange'))""")
        self.browser.wait(f"document.body.dataset.page === '#/{route}' && !document.querySelector('[aria-busy]')")

    def rebuild(self, selector):
        """Clicks a control after which the console builds the page again."""
        self.browser.ask("delete document.body.dataset.page")
        self.browser.click(selector)
        self.browser.wait("document.body.dataset.page && !document.querySelector('[aria-busy], dialog')")

    def saved(self, action):
        """The text of the file that a JavaScript statement makes the page save."""
        return self.browser.ask(f"""new Promise((resolve) => {{
            URL.createObjectURL = (blob) => (resolve(blob.text()), '');
            HTMLAnchorElement.prototype.click = () => {{}};
            {action} }})""")

    def picture(self, name):
        for look, width, dark in (("wide", 1200, False), ("phone", 390, True)) if self.pictures else ():
            self.browser.look(width, 800, dark)
            self.browser.picture(f"{self.pictures}/{name}-{look}.png")


def shown(path):
    return good("tally", "key", "show", "--json", path).json()


def enrol(path, principal="officer", **more):
    return administer("key", "enrol", "--principal=" + principal, "--public-key=" + path, **more)


def first_passkey(page, device, address):
    browser = page.browser
    page.load(f"http://{address}:7700/#/enrol/officer")
    page.browser.shows("Passkeys do not work at an IP address")
    page.load(URL + "#/enrol/Officer")
    page.browser.shows("This invitation is incomplete")

    # A console that names another ledger gets a file that this ledger's administrator cannot enrol.
    with browser.spoilt("api/record", lambda body: re.sub(rb'("leaf_hash":\s*")\w{8}', rb"\g<1>00000000", body)):
        passkeys.create(browser, URL, "officer", "elsewhere.pub")
    check("created for ledger 00000000" in enrol("elsewhere.pub", status=INVALID).text, "another ledger")

    page.open("enrol/officer")
    page.picture("invitation")
    device.call("setResponseOverrideBits", isBadUV=True)
    page.browser.click("#create")
    page.browser.shows("its test failed", "did not verify its user")
    page.picture("failed")
    device.call("setResponseOverrideBits")
    credentials = len(device.call("getCredentials")["credentials"])
    page.browser.click("#create")
    page.browser.shows("Your passkey is created")
    check(len(device.call("getCredentials")["credentials"]) == credentials, "the second attempt made another passkey")
    page.picture("created")

    page.load(URL + "#/passkeys")  # the file outlasts the tab
    page.browser.shows("waiting to be enrolled")
    text = page.saved("document.querySelector('#waiting button').click()")
    pathlib.Path("first.pub").write_text(text.replace("\n", "\r\n"))  # as a mail program may leave it
    page.browser.shows(shown("first.pub")["code"])
    check(shown("first.pub")["type"] == "passkey-es256" and shown("first.pub")["backup_eligible"], "the key's kind")

    check("created for the principal officer" in enrol("first.pub", "author", status=INVALID).text, "another person")
    pathlib.Path("renamed.pub").write_text(text.replace("name officer", "name author"))
    check("trial signature is invalid" in enrol("renamed.pub", "author", status=MALFORMED).text, "a changed name")
    pathlib.Path("bare.pub").write_text("".join(text.splitlines(keepends=True)[:3]))
    check("only names a passkey" in enrol("bare.pub", status=INVALID).text, "a file without a trial")
    enrol("first.pub")


def approve(page, version):
    """Returns the receipt of the approval."""
    tally("author", "request", f"--version=scorer/{version}", "--environment=production")
    page.open("passkeys")
    page.browser.ask("""Promise.all([loaded('sign/actions.js'),
        fetch('api/pending').then((found) => found.json())]).then(
        ([{voteButtons}, {requests}]) => document.getElementById('main').append(
            voteButtons(requests[0], async () => ({outdated: false}))))""")
    page.browser.click("[data-action=approve]")
    page.browser.click("#sign")
    page.browser.wait("document.querySelector('dialog[data-step=allowed]')")
    path = pathlib.Path(f"approval-{version}.tlog-proof")
    path.write_text(page.saved("document.querySelector('[data-action=save-receipt]').click()"))
    page.rebuild("#close-dialog")
    tally("deployer", "promote", f"--version=scorer/{version}", "--environment=production")
    return str(path)


def only(devices, chosen):
    """The person touches only this device."""
    for device in devices:
        device.call("setAutomaticPresenceSimulation", enabled=device is chosen)


def consent(page, path, old):
    """Enrols a further passkey, to which the key of the file `old` consents in the browser."""
    out = path + ".tlog-proof"
    words = "key", "enrol", "--principal=officer", "--public-key=" + path, "--out=" + out
    check("co-signing page" in administer(*words, consent=old, status=SIGNERS).text, "where the person signs")
    page.open("cosign")
    page.browser.choose("pending-file", out + ".pending")
    page.browser.shows(shown(path)["code"])
    page.picture("consent")
    page.browser.click("[data-action=cosign]")
    page.browser.click("#sign")
    page.browser.wait("document.querySelector('dialog[data-step=allowed]')")
    page.rebuild("#close-dialog")
    administer(*words, consent=old)  # the administrator's command now finds the record
    check(os.path.exists(out) and not os.path.exists(out + ".pending"), "the administrator has no receipt")


def second_passkey(page, laptop):
    page.open("enrol/officer")
    page.browser.click("#create")
    page.browser.shows("already holds one of your passkeys")
    spare = passkeys.Authenticator(page.browser, "usb")
    only([laptop, spare], spare)
    passkeys.create(page.browser, URL, "officer", "second.pub", passkeys.EDDSA)
    check(shown("second.pub")["type"] == "passkey-ed25519", "the second key's kind")
    check("key_unasked" in enrol("second.pub", status=DENIED).text, "administrators alone add a key")
    only([laptop, spare], laptop)
    consent(page, "second.pub", "first.pub")
    return spare


def lose(page, laptop, spare):
    """The laptop is lost, and with it all that its browser remembered. Returns a receipt and the phone."""
    browser = page.browser
    laptop.remove()
    only([spare], spare)
    browser.ask("localStorage.clear()")
    page.load(URL + "#/passkeys")
    page.rebuild("#use-local")
    browser.ask("principal.value = 'officer'; principal.dispatchEvent(new Event('change'))")
    browser.wait("document.querySelectorAll('#keys tbody tr').length === 2")
    receipt = approve(page, 2)  # the page finds out which of the two passkeys is at hand

    administer("key", "revoke", "--principal=officer", "--public-key=" + shown("first.pub")["key_id"])
    page.open("passkeys")
    page.browser.shows("Revoked", "In use here")
    pathlib.Path("spare.pub").write_text(page.saved("document.querySelector('#keys tbody button').click()"))
    phone = passkeys.Authenticator(browser)
    only([spare, phone], phone)
    passkeys.create(browser, URL, "officer", "third.pub", passkeys.RS256)
    check(shown("third.pub")["type"] == "passkey-rs256", "the third key's kind")
    only([spare, phone], spare)
    consent(page, "third.pub", "spare.pub")
    page.open("passkeys")
    page.browser.shows(shown("third.pub")["code"])
    browser.wait("document.querySelectorAll('#keys .mark.proven').length === 3")
    page.picture("passkeys")
    only([spare, phone], phone)
    return receipt, phone


def without_passkey(page):
    """The root keys stand in for a person who has lost every passkey, and a key file is rotated to a passkey."""
    page.browser.call("WebAuthn.disable")
    passkeys.Authenticator(page.browser)
    passkeys.create(page.browser, URL, "officer", "fourth.pub")
    tally("root", "key", "enrol", "--as-root", "--principal=officer", "--public-key=fourth.pub")
    passkeys.create(page.browser, URL, "evaluator", "rotated.pub")
    tally("evaluator", "key", "rotate", "--principal=evaluator", "--public-key=rotated.pub")
    page.open("passkeys")
    page.browser.shows(shown("rotated.pub")["code"], "In use here")


def public_key_sources(page):
    """Each algorithm's key is the same from getPublicKey() and, if that fails, from the attestation object."""
    script = pathlib.Path(SOURCE, "tests/process/runner/key_sources.js").read_text()
    found = page.browser.ask(script)
    check(found == {"4": [-7, -8], "5": [-7, -8, -257], "types": [2, 3, 4]}, f"the sources of public keys: {found}")


def hostile_page(page, device):
    """A page signs without the checks of passkey.js. Only the unchanged signature gets a version quarantined."""
    browser = page.browser
    script = pathlib.Path(SOURCE, "tests/process/runner/hostile_page.js").read_text()

    def attempt(name):
        return browser.ask(f"hostile.submit({json.dumps(name)})")

    def refused(name, reason):
        found = attempt(name)
        check(found["status"] == 400 and reason in found["body"]["detail"], f"{name}: {found}")

    page.load("http://localhost:7701/#/passkeys")  # another origin, although the browser lets it use the passkey
    browser.ask(script)
    refused("unchanged", "origin")

    page.load(URL + "#/passkeys")
    browser.ask(script)
    for bits, reason in ({"isBadUV": True}, "verify the user"), ({"isBadUP": True}, "present"):
        device.call("setResponseOverrideBits", **bits)
        refused("unchanged", reason)
    device.call("setResponseOverrideBits")
    refused("other challenge", "challenge")
    refused("two events", "one event")
    for name in "signature", "authenticator_data", "client_data", "event":
        refused("changed " + name, "")
    found = attempt("rotation")
    check("passkey_forbidden" in json.dumps(found["body"]), f"a rotation by a passkey: {found}")
    check(not good("tally", "log", "--fresh", "--type=version.quarantined").out, "a refused event was recorded")
    check(attempt("unchanged")["status"] == 200, "the unchanged event was refused too")
    browser.complaints[:] = [text for text in browser.complaints if "/v1/batches" not in text]


def quarantine_receipt():
    index = good("tally", "log", "--fresh", "--json", "--type=version.quarantined").json()["index"]
    good("tally", "prove", f"--index={index}", "--out=quarantine.tlog-proof")
    return "quarantine.tlog-proof"


def all_agree(page, cluster, receipts):
    cluster.ledger()  # the nodes have the same records
    good("tally", "audit", "--from-log=" + cluster.env["TALLY_CLUSTER"])
    good("tally", "console", "--save-verifier=verifier.html")
    texts = {}
    for receipt, (kind, algorithm, flag) in receipts.items():
        verified = good("tally", "verify", "--json", "--proof=" + receipt).json()
        check([signer["key_type"] for signer in verified["signers"]] == [kind], f"the signers of {receipt}")
        texts[receipt] = f"a passkey ({algorithm}) at http://localhost:7700", "verified the user (UV)", flag
        page.open(f"record/{verified['index']}")
        page.browser.shows(*texts[receipt])
    page.picture("record")
    page.load(f"file://{os.path.abspath('verifier.html')}")
    for receipt in receipts:
        page.browser.choose("files", receipt, cluster.env["TALLY_TRUST"])
        page.browser.shows("Verified.", *texts[receipt])


def main():
    if CHROMIUM is None:
        print("skipped: there is no Chromium")
        sys.exit(77)
    pictures = os.path.abspath(sys.argv[1]) if len(sys.argv) > 1 else None
    address = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9"
    with Cluster(options=["--policy=small", "--people=" + PEOPLE]) as cluster:
        os.environ.update(cluster.env)
        os.chdir(cluster.dir)
        make_ledger()
        with (
            console(address + ":7700", f"http://{address}:7700/"),
            console(address + ":7701", f"http://{address}:7701/"),
            Browser(passkeys.localhost(address)) as browser,
        ):
            page = Page(browser, pictures)
            browser.look(1200, 800)
            laptop = passkeys.Authenticator(browser, synced=True)
            first_passkey(page, laptop, address)
            page.rebuild("#use-local")
            receipts = {approve(page, 1): ("passkey-es256", "ES256", "(BE)")}
            spare = second_passkey(page, laptop)
            receipt, phone = lose(page, laptop, spare)
            receipts[receipt] = "passkey-ed25519", "Ed25519", "(no BE)"
            hostile_page(page, phone)
            receipts[quarantine_receipt()] = "passkey-rs256", "RS256", "(no BE)"
            without_passkey(page)
            public_key_sources(page)
            all_agree(page, cluster, receipts)
            expected = "pubKeyCredParams is missing", "api/receipt?event"  # the co-signing page looks for a record
            complaints = [text for text in browser.complaints if not any(part in text for part in expected)]
            check(not complaints, f"the browser complains: {complaints}")
    print("passkeys were enrolled and replaced, and all verifiers accept only what they properly signed")


main()
