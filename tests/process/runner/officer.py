"""The person who approves in an installation: with a passkey in Chromium, or else with a key file."""

import base64
import contextlib
import hashlib
from collections.abc import Iterator
from pathlib import Path

from runner import passkeys
from runner.browser import CHROMIUM, Browser
from runner.installation import ADMINS, Installation, tally
from runner.person import Person
from support import check, good, run

URL = "https://localhost:7700/"
SIGNERS = 25  # lib/include/tally/err.h


class Officer:
    """Approves on the command line."""

    def __init__(self) -> None:
        """Register the principal, and enrol its key."""
        tally(f"principal register {ADMINS} --principal=officer --kind=human --ack=committed")
        tally(f"role grant {ADMINS} --principal=officer --role=approver --ack=committed")
        self.enrol()

    def enrol(self) -> None:
        """Enrol the first key."""
        tally("keygen --name=officer --out=officer")
        tally(f"key enrol {ADMINS} --principal=officer --public-key=officer.pub")

    def approve(self, version: str, reason: str) -> None:
        """Approve a version of the model scorer, whose request gives this reason."""
        pending = good("env", "TALLY_KEY=officer", "tally", "pending")  # The key gives access to the documents.
        check(reason in pending.out, f"the request lacks its reason: {pending.text}")
        tally(f"approve --key=officer --version=scorer/{version}")

    def follow_link(self) -> None:
        """Open a new access link."""

    def take_trust(self) -> None:
        """Use the administrators' trust file from now on."""

    def replace_passkey(self) -> None:
        """Move to a new device."""
        print("skipped: the replacement of the passkey")


class BrowsingOfficer(Officer):
    """Approves in one browser, whose storage lasts."""

    def __init__(self, browser: Browser) -> None:
        """Let the person into the console, and enrol a passkey."""
        self.browser, self.person = browser, Person(browser, None)
        self.device = passkeys.Authenticator(browser)
        self.follow_link()
        self.take_trust()
        super().__init__()

    def enrol(self) -> None:
        """Follow "Enrol passkeys" in guides/keys.md."""
        passkeys.enrol(self.browser, URL, "officer", ["alice", "bob"], "officer.pub")

    def follow_link(self) -> None:
        """Open a new access link."""
        link = tally(f"console link --key=alice --for=officer --until=1d --scope=all {URL}").out.strip()
        self.person.load(link, "#trust-box *")

    def take_trust(self) -> None:
        """Choose the file, so that the browser does not depend on the server's copy."""
        self.person.load(URL, "#trust-box button")
        self.browser.ask("""[...document.querySelectorAll('#trust-box button')]
            .find((one) => one.textContent === 'stop using it')?.click()""")
        self.browser.choose("trust", "ledger.trust")
        self.browser.wait("document.getElementById('marks')")

    def approve(self, version: str, reason: str) -> None:
        """Follow "Vote on a request" in guides/console.md."""
        person, prompts = self.person, self.device.prompts()
        person.load(f"{URL}#/review/scorer/{version}/production", "[data-action=approve]")
        person.sees("main", "review", reason)
        person.click("[data-action=approve]")
        person.step("confirm", f"approve scorer {version} for production")
        person.click("#sign")
        person.step("allowed")
        check(self.device.prompts() > prompts, "the passkey has not signed")
        failure = self.browser.ask("document.getElementById('failure').textContent")
        check(not failure, f"the console reports a failure: {failure}")

    def replace_passkey(self) -> None:
        """Add a second passkey and revoke the first, as in guides/keys.md."""
        old, new = self.device, passkeys.Authenticator(self.browser, "usb")
        old.call("setAutomaticPresenceSimulation", enabled=False)
        passkeys.create(self.browser, URL, "officer", "spare.pub")
        new.call("setAutomaticPresenceSimulation", enabled=False)
        old.call("setAutomaticPresenceSimulation", enabled=True)
        enrol = "key enrol --key=alice --with=bob,officer.pub --principal=officer --public-key=spare.pub --out=spare"
        waiting = run("tally", *enrol.split())
        check(waiting.status == SIGNERS, waiting.text)
        self.person.open_file("spare.pending")
        self.person.click("[data-action=cosign]")
        self.person.step("confirm")
        self.person.click("#sign")
        self.person.step("allowed")
        tally(enrol)
        tally(f"key revoke {ADMINS} --principal=officer --public-key=officer.pub")
        Path("spare.pub").rename("officer.pub")
        old.remove()
        new.call("setAutomaticPresenceSimulation", enabled=True)
        self.device = new


@contextlib.contextmanager
def officer_of(system: Installation) -> Iterator[Officer]:
    """Yield the approver, with a browser if there is one."""
    if CHROMIUM is None:
        print("skipped: the browser and its passkey, because there is no Chromium; a key file approves instead")
        yield Officer()
        return
    public = good("openssl", "x509", "-in", "web-ca.crt", "-noout", "-pubkey").out
    authority = hashlib.sha256(base64.b64decode("".join(public.splitlines()[1:-1]))).digest()
    trusted = "--ignore-certificate-errors-spki-list=" + base64.b64encode(authority).decode()
    with Browser(passkeys.localhost(system.host), trusted) as browser:
        yield BrowsingOfficer(browser)
